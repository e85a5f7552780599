//! Decides when the groups are evaluated. Most events are heartbeats, which change nothing for them.

use ha_base::time::{Duration, Instant};

/// Each evaluation is followed by a pause of one millisecond per this many groups, so that one evaluation covers many
/// events.
const GROUPS_A_MILLISECOND: usize = 25;
/// The groups are at rest after this many evaluations without orders. A late rule of the first can enable an early rule
/// of the second.
const QUIET_EVALUATIONS: u8 = 2;

#[derive(Debug, Default)]
pub(crate) struct Pace {
    /// The evaluations since the last event, order or deadline.
    quiet: u8,
    next_deadline: Instant,
    pause_until: Instant,
}

impl Pace {
    /// Records an event that may affect the groups.
    pub fn touch(&mut self) {
        self.quiet = 0;
    }

    /// Ends the pause.
    pub fn hurry(&mut self) {
        self.pause_until = Instant::default();
    }

    pub fn is_at_rest(&self) -> bool {
        self.quiet >= QUIET_EVALUATIONS
    }

    /// The time of the next evaluation, unless an event occurs first.
    pub fn due(&self) -> Instant {
        match self.is_at_rest() {
            true => self.next_deadline.max(self.pause_until),
            false => self.pause_until,
        }
    }

    /// Records the start of an evaluation of this many groups.
    pub fn begin(&mut self, now: Instant, groups: usize) {
        self.quiet = if self.is_at_rest() { 1 } else { self.quiet + 1 };
        self.pause_until = now + Duration::from_millis((groups / GROUPS_A_MILLISECOND) as u64);
    }

    pub fn end(&mut self, next_deadline: Instant) {
        self.next_deadline = next_deadline;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The times of the evaluations after an event at 0 ms, with a deadline at 1000 ms.
    fn evaluations(groups: usize) -> Vec<u64> {
        let (mut pace, mut times) = (Pace::default(), Vec::new());
        let (mut now, deadline) = (Instant::default(), Instant::from_millis(1000));
        while pace.due() != Instant::NEVER {
            now = now.max(pace.due());
            times.push(now.as_millis());
            pace.begin(now, groups);
            pace.end(if now < deadline { deadline } else { Instant::NEVER });
        }
        times
    }

    #[test]
    fn an_event_and_a_deadline_each_cause_two_evaluations() {
        assert_eq!(evaluations(24), [0, 0, 1000, 1000]);
        assert_eq!(evaluations(1000), [0, 40, 1000, 1040]);
    }

    #[test]
    fn an_event_waits_for_the_pause_unless_it_is_urgent() {
        let mut pace = Pace::default();
        pace.begin(Instant::default(), 1000);
        pace.touch();
        assert_eq!(pace.due(), Instant::from_millis(40));
        pace.hurry();
        assert_eq!(pace.due(), Instant::default());
    }
}
