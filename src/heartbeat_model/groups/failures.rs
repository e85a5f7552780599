//! The record of a group's failures on this node, which keeps the group from flapping.
//!
//! The record is cleared by `hb_takeover`, `hb_monitor --clear`, a reload, its expiry time, or the end of the partition
//! that caused the failure.

use super::clock::Clock;
use super::inheritance::FailedGroup;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::time::{Duration, Instant, Now, Wall};
use ha_conf::Repair;

/// The delay before retrying a group that no node could start, as in heartbeat 3.0.6.
const RETRY_AFTER: Duration = Duration::from_secs(30);
/// The maximum number of attempts for such a group. After that, it waits for a command, a reload or a joining node.
const MAX_ATTEMPTS: u32 = 3;

#[derive(Debug)]
pub struct Failure {
    pub at: Now,
    pub why: String,
}

#[derive(Debug, Default)]
pub struct Failures {
    /// The failure that keeps the group away from this node.
    current: Option<Failure>,
    /// The failed attempts since the last successful start.
    attempts: u32,
    expires_after: Option<Duration>,
    /// The node that was unreachable during every failed attempt. A partition may have been the cause.
    without: Option<NodeName>,
    /// Why the group does not work here, while it is being handed over. It becomes the current failure after the move.
    pending: Option<String>,
    /// The times of restarts in place, oldest first.
    restarts: Vec<Instant>,
    /// The reason for the last repair request that was not carried out.
    unrepaired: Option<String>,
}

impl Failures {
    pub fn current(&self) -> Option<&Failure> {
        self.current.as_ref()
    }

    /// Returns true if there was a current failure.
    pub fn forget(&mut self) -> bool {
        std::mem::take(self).current.is_some()
    }

    /// The group has been released because it does not work here.
    pub fn record(&mut self, at: Now, why: String) {
        self.attempts += 1;
        self.current = Some(Failure { at, why });
    }

    /// The group has been released for any other reason.
    pub fn released(&mut self, at: Now) {
        if let Some(why) = self.pending.take() {
            self.current = Some(Failure { at, why });
        }
    }

    pub fn set_pending(&mut self, why: Option<String>) {
        self.pending = why;
    }

    /// Whether this node may try again, if the group has failed on all nodes.
    pub fn may_retry(&self, clock: &Clock) -> bool {
        let has_waited = |failure: &Failure| clock.has_passed(failure.at.mono + RETRY_AFTER);
        self.attempts < MAX_ATTEMPTS && self.current.as_ref().is_some_and(has_waited)
    }

    pub fn retry(&mut self) {
        self.current = None;
    }

    pub fn started(&mut self) {
        (self.attempts, self.without) = (0, None);
    }

    /// A node that joins is a new chance for a group that no node could start.
    pub fn peer_started(&mut self) {
        if self.attempts >= MAX_ATTEMPTS {
            self.attempts = 0;
        }
    }

    pub fn expire_after(&mut self, time: Option<Duration>) {
        self.expires_after = time;
    }

    pub fn has_expired(&self, clock: &Clock) -> bool {
        let failure = self.current.as_ref().zip(self.expires_after);
        failure.is_some_and(|(failure, after)| clock.has_passed(failure.at.mono + after))
    }

    /// Records that the last attempt failed while the group's previous owner was unreachable, or that it did not.
    pub fn set_unreachable_owner(&mut self, node: Option<NodeName>) {
        self.without = node.filter(|_| self.attempts == 1 || self.without.is_some());
    }

    pub fn unreachable_owner(&self) -> Option<&NodeName> {
        self.without.as_ref()
    }

    /// The node really was dead, not merely unreachable.
    pub fn peer_restarted(&mut self, node: &NodeName) {
        self.without.take_if(|lost| lost == node);
    }

    /// Counts a restart in place, if the rule allows another one. The error is the number of recent restarts.
    pub fn restart(&mut self, now: Instant, rule: &Repair) -> Result<(), usize> {
        let is_recent = |at: &Instant| now - *at < rule.within;
        let recent = self.restarts.iter().filter(|at| is_recent(at)).count();
        if recent >= rule.restarts as usize {
            return Err(recent);
        }
        self.restarts.retain(is_recent);
        self.restarts.push(now);
        (self.unrepaired, self.pending, self.expires_after) = (None, None, rule.forget);
        Ok(())
    }

    /// Records why a repair request was not carried out, or that it was. Returns true if that has changed.
    pub fn set_unrepaired(&mut self, why: Option<&str>) -> bool {
        std::mem::replace(&mut self.unrepaired, why.map(str::to_owned)).as_deref() != why
    }

    /// The record for the next core. A failure that may have been caused by a partition is not inherited.
    pub fn bequeath(&self, key: &ResourceName) -> Option<FailedGroup> {
        let failure = self.current.as_ref().filter(|_| self.without.is_none())?;
        Some(FailedGroup {
            key: key.clone(),
            at: failure.at.mono,
            wall: failure.at.wall.0,
            why: failure.why.clone(),
            count: self.attempts,
            forget_after: self.expires_after,
        })
    }

    pub fn inherited(failed: &FailedGroup) -> Self {
        let (mono, wall, why) = (failed.at, Wall(failed.wall), failed.why.clone());
        let at = Now { mono, wall };
        Self {
            current: Some(Failure { at, why }),
            attempts: failed.count,
            expires_after: failed.forget_after,
            ..Self::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::tests::fixtures::*;

    /// A record of this many failed starts at time 0.
    fn failed(times: u32) -> Failures {
        let mut failures = Failures::default();
        (0..times).for_each(|_| failures.record(at(0), "broken".to_owned()));
        failures
    }

    #[test]
    fn a_group_is_retried_after_30_s_until_it_has_failed_three_times() {
        type Event = fn(&mut Failures);
        #[rustfmt::skip]
        let table: [(u32, Event, u64, bool); 6] = [
            // failures, then        time    may retry
            (0, |_| {},                 30_000, false),
            (1, |_| {},                 29_999, false),
            (2, |_| {},                 30_000, true),
            (3, |_| {},                 90_000, false),
            (3, Failures::peer_started, 30_000, true),
            (1, Failures::retry,        30_000, false),
        ];
        for (row, (times, event, ms, may_retry)) in table.into_iter().enumerate() {
            let mut failures = failed(times);
            event(&mut failures);
            assert_eq!(failures.may_retry(&Clock::new(at(ms))), may_retry, "row {row}");
        }
    }

    #[test]
    fn restarts_in_place_are_limited_within_a_sliding_window() {
        let rule = Repair {
            restarts: 2,
            within: Duration::from_secs(10),
            ..Repair::default()
        };
        let mut failures = Failures::default();
        for (ms, want) in [
            (0, Ok(())),
            (4_000, Ok(())),
            (9_999, Err(2)),
            (10_000, Ok(())),
            (13_999, Err(2)),
        ] {
            assert_eq!(failures.restart(at(ms).mono, &rule), want, "{ms}");
        }
    }

    #[test]
    fn a_partition_is_blamed_only_if_every_attempt_failed_during_one() {
        for (owner_was_unreachable, is_blamed) in [
            (&[true][..], true),
            (&[true, true], true),
            (&[false, true], false),
            (&[true, false], false),
        ] {
            let mut failures = Failures::default();
            for was_unreachable in owner_was_unreachable {
                failures.record(at(0), "broken".to_owned());
                failures.set_unreachable_owner(was_unreachable.then(|| node("b")));
            }
            let is_inherited = failures.bequeath(&"web".parse().unwrap()).is_some();
            assert_eq!(
                (failures.unreachable_owner().is_some(), is_inherited),
                (is_blamed, !is_blamed)
            );
        }
    }
}
