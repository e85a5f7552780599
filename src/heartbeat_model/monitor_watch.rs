//! Notices that hb_monitor has stopped working although its process exists. It makes a request every few seconds.

use crate::ClientReport;
use ha_base::status::{Problem, ProblemKind, ProgramState};
use ha_base::time::{Duration, Instant};

/// The name of the program, and that under which it signs on.
pub const CLIENT: &str = "hb_monitor";
/// A silence is a problem after the first of these times, and ends the process after the second.
const USUAL_SILENCE: Duration = Duration::from_secs(15);
const LONGEST_SILENCE: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub(crate) struct MonitorWatch {
    last_heartbeat: Instant,
    silence: Duration,
    /// It has been silent for too long. That lasts until it or its replacement is heard.
    has_stalled: bool,
}

impl MonitorWatch {
    pub fn heard(&mut self) {
        (self.silence, self.has_stalled) = (Duration::ZERO, false);
    }

    /// Returns the process that has to be replaced. The time in which this daemon did not run either does not count.
    pub fn heartbeat(&mut self, now: Instant, keepalive: Duration, programs: &[ClientReport]) -> Option<u32> {
        let passed = (now - std::mem::replace(&mut self.last_heartbeat, now)).min(keepalive);
        let is_it = |program: &&ClientReport| program.command.rsplit('/').next() == Some(CLIENT);
        let Some(program) = programs.iter().find(is_it) else {
            self.heard();
            return None;
        };
        if program.state != ProgramState::Running {
            self.silence = Duration::ZERO;
            return None;
        }
        self.silence += passed;
        // The last request may have come just before this heartbeat.
        self.has_stalled |= self.silence >= USUAL_SILENCE.max(keepalive * 2);
        if self.silence < LONGEST_SILENCE.max(keepalive * 2) {
            return None;
        }
        self.silence = Duration::ZERO;
        Some(program.pid)
    }

    pub fn problem(&self) -> Option<Problem> {
        let text = "the checks have stopped running, because hb_monitor is not responding; heartbeat will replace it";
        self.has_stalled
            .then(|| Problem::bad(ProblemKind::Program, CLIENT, text))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_time_in_which_the_daemon_runs_counts_as_silence() {
        let programs = [ClientReport {
            user: "root".to_owned(),
            command: "/usr/lib/heartbeat/hb_monitor".to_owned(),
            failfast: false,
            state: ProgramState::Running,
            pid: 7,
            since: Instant::default(),
            restarts: 0,
            last: String::new(),
        }];
        let mut watch = MonitorWatch::default();
        let mut heartbeat_at =
            |second: u64| watch.heartbeat(Instant::from_millis(second * 1000), Duration::from_secs(1), &programs);
        let replaced: Vec<u64> = (1..10)
            .chain(1000..1060)
            .filter(|second| heartbeat_at(*second) == Some(7))
            .collect();
        assert_eq!(replaced, [1020, 1050]);
        assert!(watch.problem().is_some());
        watch.heard();
        assert!(watch.problem().is_none());
    }
}
