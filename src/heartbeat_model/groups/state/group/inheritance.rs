//! A group as the next core or daemon inherits it. See [`crate::groups::ownership::inheritance`].

use super::{Group, Motive, ScriptQueue, State};
use crate::groups::execution::member::{Cause, Task};
use crate::groups::execution::members::Members;
use crate::groups::state::bequest::{self, FailedGroup, HeldGroup};
use crate::groups::state::failures::Failures;
use ha_base::time::Now;
use ha_conf::GroupSpec;

impl Group {
    /// A group that an earlier process held. It stays claimed until it is acquired or released.
    pub fn leftover(spec: GroupSpec, now: Now) -> Self {
        Self {
            members: Members::inherited(&spec.resources),
            state: State::Leftover,
            stamp: now.wall.0,
            last: "a previous heartbeat process did not stop it".to_owned(),
            ..Self::new(spec, now.mono)
        }
    }

    /// Continues what the previous core was doing with this leftover. A stop is never turned into a start, because
    /// another node may have been told that it is complete.
    pub fn resume(&mut self, scripts: &mut ScriptQueue, held: &HeldGroup) {
        if !self.is_leftover() {
            return;
        }
        self.change_failure = held.change_failure.as_ref().and_then(|(name, why)| {
            let resource = self.resources().find(|r| r.name == *name)?;
            Some((resource.clone(), why.clone()))
        });
        match held.goal {
            bequest::Goal::Run => self.adopt(scripts, "it was running here before heartbeat restarted"),
            bequest::Goal::Arrive { claimed_at } => {
                self.adopt(scripts, "it was being started before heartbeat restarted");
                self.place.arrival.claimed_at = Some(claimed_at);
            }
            bequest::Goal::Shrink { kept } if (1..self.resources().count()).contains(&kept) => {
                self.last = "acquired: it was running here before heartbeat restarted".to_owned();
                self.shrink(scripts, |at| at >= kept);
            }
            bequest::Goal::Shrink { .. } | bequest::Goal::Stop => {
                self.release(scripts, "it was being released before heartbeat restarted")
            }
            bequest::Goal::Move { is_commanded } => {
                self.release(scripts, "it was being moved before heartbeat restarted");
                self.motive = if is_commanded {
                    Motive::Command
                } else {
                    Motive::Preference
                };
            }
            bequest::Goal::Undecided => {}
        }
    }

    pub fn as_held(&self) -> Option<HeldGroup> {
        if !self.may_be_running() {
            return None;
        }
        let mut resources: Vec<_> = self.resources().map(|r| r.name.clone()).collect();
        let is_for_reload = |task| matches!(task, Task::Stop | Task::Restart(Cause::Replacement));
        let goal = match &self.state {
            State::Leftover => bequest::Goal::Undecided,
            State::Releasing(_) if self.motive.is_optional() => bequest::Goal::Move {
                is_commanded: self.motive == Motive::Command,
            },
            _ if !self.is_wanted_here() => bequest::Goal::Stop,
            State::Running if self.members.has_task(is_for_reload) => {
                let lists = self.members.by_fate();
                let kept = lists[0].len();
                resources = lists.concat();
                bequest::Goal::Shrink { kept }
            }
            State::Acquiring if self.is_paused => match self.place.arrival.claimed_at {
                Some(claimed_at) => bequest::Goal::Arrive { claimed_at },
                None => bequest::Goal::Run,
            },
            _ => bequest::Goal::Run,
        };
        Some(HeldGroup {
            resources,
            goal,
            family: Some(self.position.family.clone()),
            change_failure: (self.change_failure.as_ref()).map(|(resource, why)| (resource.name.clone(), why.clone())),
        })
    }

    pub fn inherit_failure(&mut self, failed: &FailedGroup) {
        self.failures = Failures::inherited(failed);
        self.place.needs_retry = true;
        self.place.departure.sent_away = true;
        (self.stamp, self.last) = (failed.wall, format!("failed: {}", failed.why));
    }
}
