//! Decides whether the thread that runs the scripts is hung on a disk or a name service.
//!
//! Only the time in which the observing thread ran is counted, so a pause of the whole process or machine is no hang.

use ha_base::time::{Duration, Instant};

/// The longest interval between two observations, unless the observer is paused.
pub const OBSERVE_EVERY: Duration = Duration::from_secs(1);
const PATIENCE: Duration = Duration::from_secs(10);

#[derive(Debug, Default)]
pub struct Stall {
    observed: Instant,
    due: Instant,
    /// For how long the thread has been seen to be behind `due`.
    overdue: Duration,
}

impl Stall {
    /// Returns whether the thread hangs. `due` is when its next iteration is due, or when the current one began.
    pub fn observe(&mut self, now: Instant, due: Instant) -> bool {
        if due == self.due && now > due {
            self.overdue += (now - self.observed).min(OBSERVE_EVERY);
        } else {
            self.overdue = Duration::ZERO;
        }
        self.observed = now;
        self.due = due;
        self.overdue >= PATIENCE
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_observed_time_counts() {
        let first_hang = |seconds: Vec<u64>| {
            let mut stall = Stall::default();
            let due = Instant::from_millis(500);
            seconds
                .into_iter()
                .find(|s| stall.observe(Instant::from_millis(s * 1000), due))
        };
        assert_eq!(first_hang((0..20).collect()), Some(10));
        assert_eq!(first_hang(vec![0, 3600, 3601]), None);
        assert_eq!(first_hang([0].into_iter().chain(100..120).collect()), Some(109));
    }
}
