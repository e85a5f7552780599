//! A node claims a group for as long as any of its resources may be running there.
//!
//! The claim is derived from the group's state and is never stored, so the two cannot disagree. The exceptions are a group whose
//! leases have expired, and one that has yielded with nothing left that serves.

use super::{AddressLease, Group, Rivalry, State};
use crate::groups::execution::member::{Cause, Task};
use crate::groups::state::peer::{Claim, ClaimState};
use ha_base::time::{Instant, Wall};

fn is_interruption(task: Task) -> bool {
    task.stops() || matches!(task.cause(), Some(Cause::Interruption | Cause::Replacement))
}

impl Group {
    /// The claim that we send to the peers.
    pub fn claim(&self) -> Option<Claim> {
        let state = match &self.state {
            State::Releasing(release) if self.lease == AddressLease::Expired || release.has_yielded => {
                ClaimState::Failed
            }
            State::Releasing(_) => ClaimState::Stopping,
            // While a part of the group is down, it must not move to another node.
            State::Acquiring | State::Restarting => ClaimState::Starting,
            State::Running if self.wait.is_some() || self.members.has_task(is_interruption) => ClaimState::Starting,
            State::Running => ClaimState::Running,
            State::Blocked(stuck) => match stuck.rivalry {
                Rivalry::Keeps => ClaimState::Blocked,
                Rivalry::Yields => ClaimState::Stopping,
                Rivalry::HasYielded => ClaimState::Failed,
            },
            // This claim keeps other nodes from starting the group, and never displaces an owner.
            State::Leftover => ClaimState::Stopping,
            State::Stopped => match (&self.place.departure.moving, self.failures.current(), &self.unready) {
                (Some((to, _)), ..) => ClaimState::Moving(to.clone()),
                (None, Some(_), _) => ClaimState::Failed,
                (None, None, Some(unready)) => {
                    return Some(Claim {
                        state: ClaimState::Failed,
                        stamp: unready.since.0,
                    });
                }
                (None, None, None) => return None,
            },
        };
        Some(Claim {
            state,
            stamp: self.stamp,
        })
    }

    pub fn is_running(&self) -> bool {
        self.claim().is_some_and(|c| c.state == ClaimState::Running)
    }

    pub fn claims_failure(&self) -> bool {
        self.claim().is_some_and(|c| c.state == ClaimState::Failed)
    }

    /// The group has not failed here, although the claim says so.
    pub fn is_merely_unready(&self) -> bool {
        self.is_stopped() && !self.has_failed() && self.unready.is_some()
    }

    /// Dates a failure after those on the other nodes, whatever their clocks say.
    pub fn date_failure_after(&mut self, stamp: u64) {
        self.stamp = self.stamp.max(stamp.saturating_add(1));
    }

    /// The group is starting or running here, and not about to be stopped.
    pub fn is_wanted_here(&self) -> bool {
        matches!(self.state, State::Acquiring | State::Running | State::Restarting)
    }

    /// Gives the claim a later date, because another node may have held the group while this node was stalled.
    pub fn renew_claim(&mut self, from: Wall) {
        self.stamp = from.0;
    }

    /// The round and the time of a claim that the quorum protocol has yet to grant.
    pub fn awaited_grant(&self) -> Option<(u64, Instant)> {
        self.awaited_grant.filter(|_| self.is_wanted_here())
    }

    pub fn grant(&mut self) {
        self.awaited_grant = None;
    }

    /// False for a claim that was never granted.
    pub fn may_be_running(&self) -> bool {
        !self.is_stopped()
            && (self.awaited_grant.is_none() || self.members.have_run().next().is_some() || self.cannot_stop())
    }

    pub fn cannot_stop(&self) -> bool {
        self.is_blocked() || self.job.as_ref().is_some_and(|job| job.stopping.is_hopeless())
    }

    /// How the last attempt of the stop in progress has failed.
    pub fn failed_attempt(&self) -> Option<&str> {
        self.job.as_ref()?.stopping.failed_attempt()
    }

    /// Why the current script is being retried, or else the last event for the group on this node.
    pub fn last_event(&self) -> &String {
        self.hindrance.as_ref().unwrap_or(&self.last)
    }
}
