//! Enforces the timeout of a process: sends SIGTERM, later SIGKILL, and finally abandons the process.

use ha_base::time::{Duration, Instant};
use ha_sys::child::Child;
use ha_sys::program::Program;

/// The delay between SIGTERM and SIGKILL, which lets a script clean up.
pub const TERM_TO_KILL: Duration = Duration::from_secs(5);
/// The delay between SIGKILL and abandoning the process. A process that survives SIGKILL is stuck in the kernel, for
/// example on a dead disk or file server.
pub const KILL_TO_GIVE_UP: Duration = Duration::from_secs(2);

/// A process whose whole group can be signalled.
pub trait Process {
    fn pid(&self) -> u32;
    fn terminate(&self);
    fn kill(&self);
}

impl Process for Child {
    fn pid(&self) -> u32 {
        self.pid()
    }
    fn terminate(&self) {
        self.terminate();
    }
    fn kill(&self) {
        self.kill();
    }
}

impl Process for Program {
    fn pid(&self) -> u32 {
        self.pid()
    }
    fn terminate(&self) {
        self.terminate();
    }
    fn kill(&self) {
        self.kill();
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Step {
    InTime,
    Terminated,
    Killed,
}

/// The remaining time of a process, and the signals sent to it so far.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TimeLimit {
    /// `None` if the process was cancelled.
    limit: Option<Duration>,
    term_to_kill: Duration,
    step: Step,
    /// When the next step is due.
    next: Instant,
}

impl TimeLimit {
    /// The timeout of a process that started at `began`.
    pub fn new(began: Instant, limit: Duration) -> Self {
        Self {
            limit: Some(limit),
            term_to_kill: TERM_TO_KILL,
            step: Step::InTime,
            next: began + limit,
        }
    }

    /// Sends SIGTERM immediately, and schedules SIGKILL after `term_to_kill`.
    pub fn end(now: Instant, process: &impl Process, term_to_kill: Duration) -> Self {
        process.terminate();
        Self {
            limit: None,
            term_to_kill,
            step: Step::Terminated,
            next: now + term_to_kill,
        }
    }

    /// When [`Self::enforce`] is due.
    pub fn deadline(&self) -> Instant {
        self.next
    }

    /// Whether the process was ended with [`Self::end`].
    pub fn is_cancelled(&self) -> bool {
        self.limit.is_none()
    }

    /// Whether a signal has been sent.
    pub fn is_reached(&self) -> bool {
        self.step != Step::InTime
    }

    /// Sends any signal that is due. Returns true if the process has survived SIGKILL and must be abandoned.
    pub fn enforce(&mut self, now: Instant, title: &str, process: &impl Process) -> bool {
        if now < self.next {
            return false;
        }
        match self.step {
            Step::InTime => {
                let limit = self.limit.unwrap_or_default();
                log::warn!("{title} exceeded its timeout of {limit:?}, sending SIGTERM");
                process.terminate();
                (self.step, self.next) = (Step::Terminated, now + self.term_to_kill);
                false
            }
            Step::Terminated => {
                let waited = self.term_to_kill;
                log::warn!("{title}: still running {waited:?} after SIGTERM, sending SIGKILL");
                process.kill();
                (self.step, self.next) = (Step::Killed, now + KILL_TO_GIVE_UP);
                false
            }
            Step::Killed => {
                let pid = process.pid();
                log::error!(
                    "{title}: process {pid} survived SIGKILL (it is hung in the kernel); abandoning it. \
                     Check for an unresponsive disk or NFS server"
                );
                true
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::RefCell;

    #[derive(Default)]
    struct Deaf(RefCell<Vec<&'static str>>);

    impl Process for Deaf {
        fn pid(&self) -> u32 {
            7
        }
        fn terminate(&self) {
            self.0.borrow_mut().push("TERM");
        }
        fn kill(&self) {
            self.0.borrow_mut().push("KILL");
        }
    }

    #[test]
    fn a_process_gets_term_then_kill_and_is_abandoned() {
        let (second, tick) = (Duration::from_secs(1), Duration::from_millis(1));
        let began = Instant::from_millis(5);
        let mut limit = TimeLimit::new(began, second * 10);
        let process = Deaf::default();
        #[rustfmt::skip]
        let table = [
            // after                                             signals so far      abandoned
            (second * 10 - tick,                                 &[][..],            false),
            (second * 10,                                        &["TERM"][..],      false),
            (second * 10 + TERM_TO_KILL - tick,                  &["TERM"],          false),
            (second * 10 + TERM_TO_KILL,                         &["TERM", "KILL"],  false),
            (second * 10 + TERM_TO_KILL + KILL_TO_GIVE_UP - tick, &["TERM", "KILL"], false),
            (second * 10 + TERM_TO_KILL + KILL_TO_GIVE_UP,       &["TERM", "KILL"],  true),
        ];
        for (after, signals, given_up) in table {
            assert_eq!(limit.enforce(began + after, "x", &process), given_up, "{after:?}");
            assert_eq!(*process.0.borrow(), signals, "{after:?}");
            assert_eq!(limit.is_reached(), !signals.is_empty(), "{after:?}");
        }
    }

    #[test]
    fn a_terminated_process_gets_the_callers_grace_period() {
        let process = Deaf::default();
        let mut limit = TimeLimit::end(Instant::default(), &process, Duration::from_secs(60));
        assert_eq!(*process.0.borrow(), ["TERM"]);
        assert!(!limit.enforce(Instant::from_millis(59_999), "x", &process));
        assert_eq!(*process.0.borrow(), ["TERM"]);
        assert!(!limit.enforce(limit.deadline(), "x", &process));
        assert_eq!(*process.0.borrow(), ["TERM", "KILL"]);
    }
}
