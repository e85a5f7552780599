//! The current time, and the earliest deadline that is still to come.
//!
//! A rule that depends on time asks [`Clock::has_passed`], which also schedules the next evaluation. A deadline is
//! therefore written once, and cannot be missing from the timer.

use ha_base::time::{Instant, Now, Wall};
use std::cell::Cell;

#[derive(Debug)]
pub struct Clock {
    now: Now,
    next_deadline: Cell<Instant>,
}

impl Clock {
    pub fn new(now: Now) -> Self {
        let next_deadline = Cell::new(Instant::NEVER);
        Self { now, next_deadline }
    }

    pub fn now(&self) -> Instant {
        self.now.mono
    }

    pub fn wall(&self) -> Wall {
        self.now.wall
    }

    pub fn has_passed(&self, at: Instant) -> bool {
        if at > self.now.mono {
            self.next_deadline.set(self.next_deadline.get().min(at));
        }
        at <= self.now.mono
    }

    /// The earliest future time that has been asked about.
    pub fn next_deadline(&self) -> Instant {
        self.next_deadline.get()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_earliest_future_deadline_is_remembered() {
        let at = Instant::from_millis;
        let clock = Clock::new(Now {
            mono: at(100),
            wall: Wall(0),
        });
        #[rustfmt::skip]
        let table = [
            // asked  has passed  next deadline
            (99,      true,       Instant::NEVER),
            (100,     true,       Instant::NEVER),
            (300,     false,      at(300)),
            (200,     false,      at(200)),
            (250,     false,      at(200)),
        ];
        for (asked, has_passed, next) in table {
            assert_eq!((clock.has_passed(at(asked)), clock.next_deadline()), (has_passed, next));
        }
    }
}
