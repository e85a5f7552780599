//! A group as the next core or daemon inherits it. See [`crate::groups::inheritance`].

use super::{Group, ScriptQueue, State};
use crate::groups::inheritance::{FailedGroup, Goal, HeldGroup};
use ha_base::time::{Now, Wall};
use ha_conf::GroupSpec;

impl Group {
    /// A group that an earlier process held. It stays claimed until it is acquired or released.
    pub fn leftover(spec: GroupSpec, now: Now) -> Self {
        Self {
            state: State::Leftover,
            stamp: now.wall.0,
            last: "a previous heartbeat process did not stop it".to_owned(),
            ..Self::new(spec, now.mono)
        }
    }

    pub fn is_leftover(&self) -> bool {
        self.state == State::Leftover
    }

    /// Continues what the previous core was doing with this leftover. A stop is never turned into a start, because
    /// another node may have been told that it is complete.
    pub fn resume(&mut self, scripts: &mut ScriptQueue, held: &HeldGroup) {
        if !self.is_leftover() {
            return;
        }
        self.change_failure = held.change_failure.as_ref().and_then(|(name, why)| {
            let resource = self.spec.resources.iter().find(|r| r.name == *name)?;
            Some((resource.clone(), why.clone()))
        });
        match held.goal {
            Goal::Run => self.adopt(scripts, "it was running here before heartbeat restarted"),
            Goal::Shrink { kept } if (1..self.spec.resources.len()).contains(&kept) => {
                self.last = "acquired: it was running here before heartbeat restarted".to_owned();
                self.grant.confirmed = self.spec.resources.len();
                self.shrink(scripts, kept);
            }
            Goal::Shrink { .. } | Goal::Stop => {
                self.release(scripts, "it was being released before heartbeat restarted")
            }
            Goal::Undecided => {}
        }
    }

    pub fn as_held(&self) -> Option<HeldGroup> {
        if !self.may_be_running() {
            return None;
        }
        let goal = match &self.state {
            State::Leftover => Goal::Undecided,
            _ if !self.is_wanted_here() => Goal::Stop,
            State::Busy(busy) if self.shrinking => busy.restart.map_or(Goal::Run, |kept| Goal::Shrink { kept }),
            State::Busy(_) | State::Running | State::Stopped | State::Blocked => Goal::Run,
        };
        Some(HeldGroup {
            resources: self.spec.resources.iter().map(|r| r.name.clone()).collect(),
            goal,
            change_failure: (self.change_failure.as_ref()).map(|(resource, why)| (resource.name.clone(), why.clone())),
        })
    }

    /// A failure that may have been caused by a partition, or that a 3.0.6 peer has yet to learn of, is not inherited.
    pub fn as_failed(&self) -> Option<FailedGroup> {
        let is_final = self.is_stopped() && self.failed_without.is_none() && !self.is_unoffered;
        let (at, (wall, why)) = self.failed_at.filter(|_| is_final).zip(self.failure.as_ref())?;
        Some(FailedGroup {
            key: self.key().clone(),
            at,
            wall: wall.0,
            why: why.clone(),
            count: self.failures,
            forget_after: self.forget_after,
        })
    }

    pub fn inherit_failure(&mut self, failed: &FailedGroup) {
        (self.failed_at, self.failures, self.forget_after) = (Some(failed.at), failed.count, failed.forget_after);
        (self.stamp, self.failure) = (failed.wall, Some((Wall(failed.wall), failed.why.clone())));
        self.last = format!("failed: {}", failed.why);
    }
}
