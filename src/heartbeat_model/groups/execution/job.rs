//! The script that a group is waiting for, from the first attempt to the last.

use super::clock::Clock;
use super::stopping::Stopping;
use ha_base::ids::JobId;
use ha_base::time::{Duration, Instant};

/// The delay between attempts, as between the stops of heartbeat 3.0.6.
const PAUSE: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Attempt {
    Paused(Instant),
    Running(JobId),
    /// The group no longer wants the script. It waits for it, and ignores its result.
    Obsolete(JobId),
    /// The same, and it is being terminated.
    Aborted(JobId),
}

#[derive(Debug)]
pub struct Job {
    attempt: Attempt,
    pub stopping: Stopping,
}

impl Job {
    pub fn new(script: JobId) -> Self {
        Self {
            attempt: Attempt::Running(script),
            stopping: Stopping::default(),
        }
    }

    /// A job that waits until the script of a stray has ended.
    pub fn after(script: JobId) -> Self {
        Self {
            attempt: Attempt::Aborted(script),
            stopping: Stopping::default(),
        }
    }

    pub fn script(&self) -> Option<JobId> {
        match self.attempt {
            Attempt::Running(id) | Attempt::Obsolete(id) | Attempt::Aborted(id) => Some(id),
            Attempt::Paused(_) => None,
        }
    }

    pub fn try_again(&mut self, script: JobId) {
        self.attempt = Attempt::Running(script);
    }

    pub fn has_wanted_result(&self) -> bool {
        matches!(self.attempt, Attempt::Running(_))
    }

    pub fn pause(&mut self, now: Instant) {
        self.attempt = Attempt::Paused(now + PAUSE);
    }

    pub fn is_pause_over(&self, clock: &Clock) -> bool {
        matches!(self.attempt, Attempt::Paused(until) if clock.has_passed(until))
    }

    /// The group no longer wants the script. Returns true if that has yet to end.
    pub fn supersede(&mut self) -> bool {
        if let Attempt::Running(id) = self.attempt {
            self.attempt = Attempt::Obsolete(id);
        }
        self.script().is_some()
    }

    /// Returns the script that is to be terminated.
    pub fn abort(&mut self) -> Option<JobId> {
        let (Attempt::Running(id) | Attempt::Obsolete(id)) = self.attempt else {
            return None;
        };
        self.attempt = Attempt::Aborted(id);
        Some(id)
    }
}
