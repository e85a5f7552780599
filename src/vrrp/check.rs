//! Schedules a recurring script, and applies the rise and fall counts to its results.

use crate::machine::tracking::Status;
use ha_base::time::{Duration, Instant};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Check {
    interval: Duration,
    rise: u32,
    fall: u32,
    /// The last reported state.
    status: Option<Status>,
    /// The number of consecutive results that contradict that state.
    against: u32,
    /// The time of the next run, or `None` while the script is running.
    next: Option<Instant>,
    /// The start of the last run.
    began: Instant,
    /// Whether a run had no result, because a pause made it time out, and none has passed since.
    was_paused: bool,
}

impl Check {
    pub fn new(now: Instant, interval: Duration, rise: u32, fall: u32, init_fail: bool) -> Self {
        Self {
            interval,
            rise,
            fall,
            status: init_fail.then_some(Status::Unproven),
            against: 0,
            next: Some(now),
            began: now,
            was_paused: false,
        }
    }

    /// Applies a reloaded definition. The state stays, and the script is due unless it is running.
    pub fn edit(&mut self, now: Instant, interval: Duration, rise: u32, fall: u32) {
        (self.interval, self.rise, self.fall) = (interval, rise, fall);
        self.next = self.next.map(|_| now);
    }

    pub fn status(&self) -> Option<Status> {
        self.status
    }

    pub fn deadline(&self) -> Instant {
        self.next.unwrap_or(Instant::NEVER)
    }

    /// Returns whether the script is due, and if so marks it as running.
    pub fn begins(&mut self, now: Instant) -> bool {
        let is_due = self.next.take_if(|at| now >= *at).is_some();
        if is_due {
            self.began = now;
        }
        is_due
    }

    /// Reschedules a script that could not be started. This does not count as a result.
    pub fn did_not_run(&mut self, now: Instant) {
        self.next = Some(now + self.interval);
    }

    /// Handles a timeout of a run during which the daemon was paused, and returns whether the script is run again instead
    /// of having failed. That happens only once in a row, so that an overloaded host still notices a hung service.
    pub fn repeats_after_pause(&mut self, now: Instant) -> bool {
        let repeats = !self.was_paused;
        if repeats {
            self.was_paused = true;
            self.next = Some(now);
        }
        repeats
    }

    /// Records a result, and returns whether the state changed. The first result sets the state, unless it contradicts
    /// `init_fail`.
    pub fn ended(&mut self, now: Instant, good: bool) -> bool {
        self.next = Some(now.max(self.began + self.interval));
        self.was_paused &= !good;
        let result = Some(if good { Status::Good } else { Status::Bad });
        if self.status == result {
            self.against = 0;
            return false;
        }
        self.against += 1;
        let needed = match (self.status, good) {
            (None, _) | (Some(Status::Unproven), false) => 1,
            (Some(_), false) => self.fall,
            (Some(_), true) => self.rise,
        };
        if self.against < needed {
            return false;
        }
        (self.status, self.against) = (result, 0);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_take_effect_after_rise_and_fall() {
        let now = Instant::from_millis(0);
        let simulate = |start: bool, results: &str| -> String {
            let mut check = Check::new(now, Duration::from_secs(1), 2, 3, start);
            let told = results.chars().map(|c| match check.ended(now, c == '+') {
                true => {
                    if check.status() == Some(Status::Good) {
                        'U'
                    } else {
                        'D'
                    }
                }
                false => '.',
            });
            told.collect()
        };
        #[rustfmt::skip]
        let table = [
            (false, "+",         "U"),
            (false, "-",         "D"),
            (false, "+--+---+-++", "U.....D...U"),
            (true,  "+-++",        ".D.U"),
        ];
        for (start, results, told) in table {
            assert_eq!(simulate(start, results), told, "{results}");
        }
    }

    #[test]
    fn the_interval_counts_from_the_start_of_a_run_and_runs_do_not_overlap() {
        let at = Instant::from_millis;
        let mut check = Check::new(at(0), Duration::from_secs(2), 1, 1, false);
        assert!(check.begins(at(0)));
        check.ended(at(1500), true);
        assert!(!check.begins(at(1999)) && check.begins(at(2000)) && !check.begins(at(5000)));
        assert_eq!(check.deadline(), Instant::NEVER);
        check.ended(at(6000), true);
        assert_eq!(check.deadline(), at(6000));
    }
}
