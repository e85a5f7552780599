//! A group's claim under the quorum protocol, from the request for a grant to the confirmed stop.

use super::stopping::MAX_STOPS;
use super::{Group, ScriptQueue, State, Step};
use ha_base::time::Instant;

#[derive(Debug, Default)]
pub(super) struct Grant {
    /// The round and the time of a claim that has not been granted.
    pub awaited: Option<(u64, Instant)>,
    /// The number of resources that have been confirmed to be running.
    pub confirmed: usize,
    /// A stop has timed out or could not be run, so its resource may still be running.
    pub has_failed_stop: bool,
    is_aborted: bool,
}

impl Group {
    pub(super) fn request_grant(&mut self, scripts: &mut ScriptQueue) {
        self.grant = Grant::default();
        if scripts.needs_grants {
            scripts.round += 1;
            self.grant.awaited = Some((scripts.round, scripts.now.mono));
        }
    }

    pub fn awaited_grant(&self) -> Option<(u64, Instant)> {
        self.grant.awaited.filter(|_| self.is_wanted_here())
    }

    pub fn grant(&mut self) {
        self.grant.awaited = None;
    }

    /// False for a claim that was never granted.
    pub fn may_be_running(&self) -> bool {
        !self.is_stopped() && (self.grant.awaited.is_none() || self.adopting || self.cannot_stop())
    }

    pub fn cannot_stop(&self) -> bool {
        match &self.state {
            State::Blocked => true,
            State::Busy(busy) => {
                matches!(busy.step, Step::Stop | Step::CheckStopped)
                    && (self.grant.has_failed_stop || busy.tries >= MAX_STOPS)
            }
            State::Stopped | State::Running | State::Leftover => false,
        }
    }

    /// Terminates a running start or status script, because the stop cannot begin before it has ended.
    pub fn abort_start(&mut self, scripts: &mut ScriptQueue) {
        if let State::Busy(busy) = &self.state
            && !matches!(busy.step, Step::Stop | Step::CheckStopped)
            && !std::mem::replace(&mut self.grant.is_aborted, true)
        {
            scripts.aborts.extend(busy.job);
        }
    }
}
