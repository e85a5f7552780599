//! The record of a group's failures on this node, which keeps the group from flapping.
//!
//! The record ranks this node below the others. If the group has failed everywhere, the
//! nodes retry in turn ([`crate::groups::selection::placement`]). Each pauses between its attempts, for longer each time, and a change of
//! circumstances ends the pause.
//!
//! The record is cleared by `hb_takeover`, `hb_monitor --clear`, a reload, its expiry time, a check that passes again, the end of the partition that
//! caused the failure, or an owner that cannot serve the group either.

use super::bequest::FailedGroup;
use crate::groups::execution::clock::Clock;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::time::{Duration, Instant, Now, Wall};
use ha_conf::Repair;

/// The time from the beginning of one attempt to the next. It doubles with each retry.
const FIRST_PAUSE: Duration = Duration::from_secs(8);
/// The same if a shared service is waiting for the result.
const SHORT_PAUSE: Duration = Duration::from_millis(500);
const LONGEST_PAUSE: Duration = Duration::from_secs(300);
/// The retries are no longer counted if none has been needed for this long.
const QUIET: Duration = Duration::from_secs(600);
/// A group that runs but fails its checks may still be of some use, so it waits this much longer for a doubtful node.
const WHILE_RUNNING: Duration = Duration::from_secs(60);

/// One failure. It ends with the next attempt.
#[derive(Debug)]
pub struct Failure {
    pub at: Now,
    pub why: String,
    /// It only repeats a peer's, for the duration of a pause.
    is_hearsay: bool,
    /// The previous owner, if that was unreachable. A partition may have been the cause.
    without: Option<NodeName>,
    /// The group has not been offered to a peer that cannot read our claims.
    is_unoffered: bool,
}

impl Failure {
    fn new(at: Now, why: String) -> Self {
        Self {
            at,
            why,
            is_hearsay: false,
            without: None,
            is_unoffered: false,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Series {
    #[default]
    None,
    /// The times of the first failure and of the last.
    Recent(Instant, Instant),
    /// It began before this process did.
    Old,
}

#[derive(Debug, Default)]
pub struct Failures {
    /// The failure that keeps the group away from this node.
    current: Option<Failure>,
    /// The recent attempts that followed a failure on any node.
    retries: u32,
    /// The failures on this node since the group last ran on any node.
    series: Series,
    /// This node has sent the group's siblings away because of it; see [`crate::groups::ownership::failover`].
    pub has_moved_family: bool,
    /// The end of the pause after the last attempt.
    due: Instant,
    /// The same for the starts that have failed while the group stayed here, and the time of the first.
    due_in_place: Instant,
    failing_in_place_since: Option<Instant>,
    expires_after: Option<Duration>,
    /// Why the group does not work here, while it is being handed over. It becomes the current failure after the move.
    pending: Option<String>,
    /// The times of restarts in place, oldest first.
    restarts: Vec<Instant>,
    /// When the rule allows the next one, if it has refused the last.
    restart_at: Option<Instant>,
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

    /// The same, but the pauses keep growing.
    pub fn forget_for_retry(&mut self) -> bool {
        let old = std::mem::take(self);
        self.retries = old.retries;
        self.due = old.due;
        self.series = old.series;
        self.has_moved_family = old.has_moved_family;
        old.current.is_some()
    }

    fn count_failure(&mut self, now: Instant) {
        self.series = match self.series {
            Series::None => Series::Recent(now, now),
            Series::Recent(first, _) => Series::Recent(first, now),
            Series::Old => Series::Old,
        };
    }

    pub fn end_series(&mut self) {
        self.series = Series::None;
        self.failing_in_place_since = None;
    }

    pub fn has_retried_twice(&self) -> bool {
        self.retries >= 2
    }

    /// The group's siblings have been through its first retries already.
    pub fn spare_siblings(&mut self) {
        self.series = Series::Old;
        self.has_moved_family = true;
    }

    /// When the group failed, if it has done so only once since it last ran.
    fn only_failure(&self) -> Option<Instant> {
        match self.series {
            Series::Recent(first, last) if first == last => Some(first),
            Series::None | Series::Recent(..) | Series::Old => None,
        }
    }

    pub fn hurry_first_retry(&mut self) {
        if let Some(at) = self.only_failure() {
            self.due = self.due.min(at + SHORT_PAUSE);
        }
    }

    /// Whether that retry has yet to take place.
    pub fn awaits_hurried_retry(&self, clock: &Clock) -> bool {
        self.only_failure().is_some_and(|at| !clock.has_passed(at + pause(1)))
    }

    /// The group has been released because it does not work here.
    pub fn record(&mut self, at: Now, why: String) {
        self.current = Some(Failure::new(at, why));
        self.count_failure(at.mono);
    }

    /// A start has failed in a group that stays on this node. The pause grows with the age of the failure, so that
    /// attempts that were brought forward do not lengthen it.
    pub fn record_in_place(&mut self, now: Instant) {
        let age = now - *self.failing_in_place_since.get_or_insert(now);
        self.due_in_place = now + (age + FIRST_PAUSE).min(LONGEST_PAUSE);
    }

    /// A reload could not stop a resource. The pause does not grow, because a peer may be waiting for that stop.
    pub fn record_failed_removal(&mut self, now: Instant) {
        self.due_in_place = now + FIRST_PAUSE;
    }

    pub fn retry_at(&self) -> Instant {
        self.due
    }

    pub fn retry_in_place_at(&self) -> Instant {
        self.due_in_place
    }

    pub fn restart_at(&self) -> Option<Instant> {
        self.restart_at
    }

    pub fn is_retry_in_place_due(&self, clock: &Clock) -> bool {
        clock.has_passed(self.due_in_place)
    }

    pub fn record_hearsay(&mut self, at: Now, why: String) {
        self.current = Some(Failure {
            is_hearsay: true,
            ..Failure::new(at, why)
        });
    }

    pub fn is_hearsay(&self) -> bool {
        self.current().is_some_and(|failure| failure.is_hearsay)
    }

    pub fn is_unoffered(&self) -> bool {
        self.current().is_some_and(|failure| failure.is_unoffered)
    }

    pub fn set_unoffered(&mut self, is_unoffered: bool) {
        if let Some(failure) = &mut self.current {
            failure.is_unoffered = is_unoffered;
        }
    }

    /// The group has been released for any other reason.
    pub fn released(&mut self, at: Now) {
        if let Some(why) = self.pending.take() {
            self.current = Some(Failure::new(at, why));
        }
    }

    pub fn set_pending(&mut self, why: Option<String>) {
        self.pending = why;
    }

    /// Call this before an attempt that follows a failure on any node.
    pub fn count_retry(&mut self, now: Instant) {
        self.forget_retries_if_quiet(now);
        self.retries = self.retries.saturating_add(1);
        self.due = self.next_attempt(now);
    }

    /// This node is acquiring the group.
    pub fn begin_attempt(&mut self, now: Instant) {
        self.forget_retries_if_quiet(now);
        self.current = None;
        self.due = self.next_attempt(now);
    }

    /// Attempts that were brought forward do not lengthen the pause, so it is limited by the age of the failure.
    fn next_attempt(&self, now: Instant) -> Instant {
        let longest = match self.series {
            Series::Recent(first, _) => now - first + pause(1),
            Series::None | Series::Old => LONGEST_PAUSE,
        };
        now + pause(self.retries).min(longest)
    }

    /// Call this before an attempt, and when a group that has been working fails a check or loses a link.
    pub fn forget_retries_if_quiet(&mut self, now: Instant) {
        if now >= self.due + QUIET {
            self.retries = 0;
            self.has_moved_family &= self.series != Series::None;
        }
    }

    /// The circumstances have changed, so the next attempt may have another result.
    pub fn end_pause(&mut self, now: Instant) {
        self.due = self.due.min(now);
        self.due_in_place = self.due_in_place.min(now);
    }

    /// Whether the group may be tried again, here or on another node where it has failed.
    pub fn is_retry_due(&self, clock: &Clock) -> bool {
        clock.has_passed(self.due)
    }

    /// The same for a group that is running here, but failing its checks.
    pub fn is_worth_a_risk(&self, clock: &Clock) -> bool {
        clock.has_passed(self.due + WHILE_RUNNING)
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
        if let Some(failure) = &mut self.current {
            failure.without = node;
        }
    }

    pub fn unreachable_owner(&self) -> Option<&NodeName> {
        self.current()?.without.as_ref()
    }

    /// The node really was dead, not merely unreachable.
    pub fn peer_restarted(&mut self, node: &NodeName) {
        if self.unreachable_owner() == Some(node) {
            self.set_unreachable_owner(None);
        }
    }

    /// Counts a restart in place, if the rule allows another one. The error is the number of recent restarts.
    pub fn restart(&mut self, now: Instant, rule: &Repair) -> Result<(), usize> {
        let is_recent = |at: &Instant| now - *at < rule.within;
        let recent = self.restarts.iter().filter(|at| is_recent(at)).count();
        if recent >= rule.restarts as usize {
            self.restart_at = self.restarts.iter().copied().find(is_recent).map(|at| at + rule.within);
            return Err(recent);
        }
        self.restart_at = None;
        self.restarts.retain(is_recent);
        self.restarts.push(now);
        (self.unrepaired, self.pending, self.expires_after) = (None, None, rule.forget);
        Ok(())
    }

    /// The cause of the restarts has been removed.
    pub fn forget_restarts(&mut self, now: Instant) {
        self.restarts.clear();
        self.restart_at = None;
        self.end_pause(now);
    }

    /// Records why a repair request was not carried out, or that it was. Returns true if that has changed.
    pub fn set_unrepaired(&mut self, why: Option<&str>) -> bool {
        std::mem::replace(&mut self.unrepaired, why.map(str::to_owned)).as_deref() != why
    }

    /// The record for the next core. Hearsay is not inherited, nor is a failure that a partition may have caused, or
    /// that has yet to be offered to a peer.
    pub fn bequeath(&self, key: &ResourceName) -> Option<FailedGroup> {
        let failure = self.current()?;
        if failure.without.is_some() || failure.is_hearsay || failure.is_unoffered {
            return None;
        }
        Some(FailedGroup {
            key: key.clone(),
            at: failure.at.mono,
            wall: failure.at.wall.0,
            why: failure.why.clone(),
            count: self.retries,
            forget_after: self.expires_after,
        })
    }

    pub fn inherited(failed: &FailedGroup) -> Self {
        let (mono, wall, why) = (failed.at, Wall(failed.wall), failed.why.clone());
        let at = Now { mono, wall };
        Self {
            current: Some(Failure::new(at, why)),
            retries: failed.count,
            series: Series::Old,
            has_moved_family: failed.count > 0,
            due: mono + pause(failed.count),
            expires_after: failed.forget_after,
            ..Self::default()
        }
    }
}

fn pause(retries: u32) -> Duration {
    FIRST_PAUSE
        .saturating_mul(2u32.saturating_pow(retries))
        .min(LONGEST_PAUSE)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::tests::fixtures::*;

    /// Retries as early as possible, and returns the seconds from `from` to the next retry.
    fn retry(failures: &mut Failures, from: u64) -> u64 {
        failures.count_retry(at(from * 1000).mono);
        failures.begin_attempt(at(from * 1000).mono);
        let is_due = |s: &u64| failures.is_retry_due(&Clock::new(at((from + s) * 1000)));
        (0..).find(is_due).unwrap()
    }

    #[test]
    fn retries_slow_down_without_ending() {
        let (mut failures, mut now) = (Failures::default(), 0);
        for want in [16, 32, 64, 128, 256].into_iter().chain([300; 100]) {
            assert_eq!(retry(&mut failures, now), want);
            now += want;
        }
        assert_eq!(retry(&mut failures, now + 600), 16, "after a quiet time");
    }

    #[test]
    fn the_pause_in_place_follows_the_age_of_the_failure() {
        for (failed_at, pause) in [
            (&[0][..], 8),
            (&[0, 8], 16),
            (&[0, 8, 24], 32),
            (&[0, 1, 2, 3, 4, 5], 13),
            (&[0, 1000], 300),
        ] {
            let mut failures = Failures::default();
            for second in failed_at {
                failures.record_in_place(at(second * 1000).mono);
            }
            let last = failed_at[failed_at.len() - 1];
            let is_due = |s: &u64| failures.is_retry_in_place_due(&Clock::new(at((last + s) * 1000)));
            assert_eq!((0..).find(is_due), Some(pause), "{failed_at:?}");
        }
    }

    #[test]
    fn what_ends_a_pause_and_what_shortens_the_next() {
        type Event = fn(&mut Failures);
        #[rustfmt::skip]
        let table: [(Event, bool, u64); 4] = [
            // after two retries            is due  next pause
            (|_| {},                        false,  64),
            (|f| f.end_pause(at(1).mono),   true,   64),
            (|f| _ = f.forget_for_retry(),  false,  64),
            (|f| _ = f.forget(),            true,   16),
        ];
        for (row, (event, is_due, next)) in table.into_iter().enumerate() {
            let mut failures = Failures::default();
            (0..2).for_each(|_| _ = retry(&mut failures, 0));
            event(&mut failures);
            assert_eq!(failures.is_retry_due(&Clock::new(at(1))), is_due, "row {row}");
            assert_eq!(retry(&mut failures, 1), next, "row {row}");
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
    fn a_partition_is_blamed_only_if_the_last_attempt_failed_during_one() {
        for (owner_was_unreachable, is_blamed) in [
            (&[true][..], true),
            (&[true, true], true),
            (&[false, true], true),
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
