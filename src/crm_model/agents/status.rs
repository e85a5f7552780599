//! The meaning of an agent's exit code, by class and operation.

use super::operation::Status;
use ha_scripts::agent::{Class, REASON};
use ha_scripts::status::{says_neither, says_not_installed, says_unknown};

/// Results of all classes are reported as OCF exit codes.
pub use ha_scripts::status::{
    BAD_ARGUMENTS, FAILED, NOT_CONFIGURED, NOT_INSTALLED, NOT_PERMITTED, NOT_RUNNING, OK, UNIMPLEMENTED,
};
/// Running but degraded; the second code is for a master.
pub const DEGRADED: i32 = 190;
pub const DEGRADED_MASTER: i32 = 191;
/// The code of an operation that has not finished.
pub const UNKNOWN: i32 = 193;

/// The kind of operation, which determines how the exit code is interpreted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OperationKind {
    /// A status check.
    Monitor,
    Other,
}

impl OperationKind {
    pub fn of(op: &str) -> Self {
        match op {
            "monitor" | "status" => Self::Monitor,
            _ => Self::Other,
        }
    }
}

/// Translates the exit code and output of an agent of any class to an OCF exit code.
pub fn of_exit(class: Class, asked: OperationKind, code: i32, output: &str) -> i32 {
    match (class, asked) {
        _ if is_status(class, asked) && (says_neither(code) || says_unknown(code, output)) => FAILED,
        (Class::Heartbeat, OperationKind::Monitor) if lrmd_says_running(output) => OK,
        (Class::Lsb | Class::Service | Class::Heartbeat, _) if says_not_installed(code, output) => NOT_INSTALLED,
        (Class::Ocf | Class::Stonith, _) | (Class::Heartbeat, OperationKind::Other) => code,
        (Class::Lsb | Class::Service, OperationKind::Monitor) => of_lsb_status(code),
        (Class::Lsb | Class::Service, OperationKind::Other) => match code {
            OK..=NOT_RUNNING => code,
            _ => FAILED,
        },
        (Class::Heartbeat, OperationKind::Monitor) => NOT_RUNNING,
        (Class::Systemd, _) => match code {
            OK | NOT_INSTALLED | NOT_RUNNING => code,
            _ => FAILED,
        },
    }
}

/// Whether the operation runs the `status` action of a script.
pub fn is_status(class: Class, asked: OperationKind) -> bool {
    matches!(class, Class::Lsb | Class::Service | Class::Heartbeat) && asked == OperationKind::Monitor
}

/// LSB status codes: 0 is running, 1 and 2 are dead with a stale pid or lock file, 3 is stopped. Any other code is a
/// failure.
fn of_lsb_status(code: i32) -> i32 {
    match code {
        0 => OK,
        1..=3 => NOT_RUNNING,
        _ => FAILED,
    }
}

/// Interprets the output of a haresources script as lrmd always has: `is not yet running` means stopped. The v1 manager
/// (`scripts::status::says_running`) takes it as running, like heartbeat 3.0.6.
fn lrmd_says_running(output: &str) -> bool {
    let lower = output.to_ascii_lowercase();
    let not_running = || {
        lower
            .split_once("not")
            .is_some_and(|(_, rest)| rest.contains("running"))
    };
    if lower.contains("stopped") || not_running() {
        return false;
    }
    lower.contains("running") || output.contains("OK")
}

/// Whether this class supports the operation. Unsupported operations are answered without calling the agent.
pub fn can(class: Class, op: &str) -> bool {
    match class {
        // The agent decides.
        Class::Ocf => true,
        Class::Lsb | Class::Service | Class::Heartbeat => [
            "start",
            "stop",
            "monitor",
            "status",
            "restart",
            "reload",
            "force-reload",
        ]
        .contains(&op),
        Class::Systemd => ["start", "stop", "monitor", "status", "restart", "reload"].contains(&op),
        Class::Stonith => ["start", "stop", "monitor", "status"].contains(&op),
    }
}

/// The result if the agent could not be executed.
pub fn of_missing() -> (i32, Status) {
    (NOT_INSTALLED, Status::NotInstalled)
}

/// The result of an agent that was killed on timeout, as Pacemaker 2.1.5 records it.
pub fn of_timeout() -> (i32, Status) {
    (FAILED, Status::TimedOut)
}

/// The result of an agent that was terminated by a signal.
pub fn of_signal() -> (i32, Status) {
    (FAILED, Status::Failed)
}

/// The maximum length of an exit reason, which is a single line.
const LONGEST_REASON: usize = 256;

/// The exit reason that the agent declared.
pub fn reason(output: &str) -> String {
    one_line(declared(output))
}

/// The declared exit reason, or else the last line of output. Init scripts and many agents declare none.
pub fn reason_of_failure(output: &str) -> String {
    one_line(declared(output).or_else(|| {
        output
            .lines()
            .rfind(|l| !l.trim().is_empty() && !ha_scripts::facts::is_fact(l))
    }))
}

fn declared(output: &str) -> Option<&str> {
    output.lines().rev().find_map(|l| l.trim().strip_prefix(REASON))
}

fn one_line(line: Option<&str>) -> String {
    readable(line.unwrap_or(""))
        .trim()
        .chars()
        .take(LONGEST_REASON)
        .collect()
}

/// Makes text safe for an XML attribute by replacing control characters other than newline and tab.
pub fn readable(text: &str) -> String {
    let clean = |c: char| match c {
        '\n' | '\t' => c,
        c if c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}') => '?',
        c => c,
    };
    text.chars().map(clean).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_whose_program_is_missing_is_not_installed() {
        for class in [Class::Lsb, Class::Service, Class::Heartbeat] {
            for asked in [OperationKind::Monitor, OperationKind::Other] {
                assert_eq!(of_exit(class, asked, 127, "ctl: not found"), NOT_INSTALLED);
                assert_ne!(of_exit(class, asked, 127, "failed to map segment"), NOT_INSTALLED);
            }
        }
    }

    #[test]
    fn exit_codes_by_class_and_question() {
        use OperationKind::{Monitor, Other};
        type Row = (Class, OperationKind, &'static [(i32, i32)]);
        #[rustfmt::skip]
        let table: &[Row] = &[
            // class            kind     exit code -> OCF code
            (Class::Ocf,        Monitor, &[(0, 0), (1, 1), (7, 7), (8, 8), (9, 9), (42, 42), (190, 190)]),
            (Class::Ocf,        Other,   &[(0, 0), (1, 1), (5, 5), (6, 6), (255, 255)]),
            (Class::Lsb,        Monitor, &[(0, 0), (1, 7), (2, 7), (3, 7), (4, 1), (5, 1), (127, 1), (150, 1)]),
            (Class::Service,    Monitor, &[(0, 0), (3, 7), (4, 1)]),
            (Class::Lsb,        Other,   &[(0, 0), (1, 1), (2, 2), (3, 3), (4, 4), (5, 5), (6, 6), (7, 7), (8, 1), (150, 1)]),
            (Class::Heartbeat,  Other,   &[(0, 0), (1, 1), (20, 20)]),
            (Class::Stonith,    Other,   &[(0, 0), (1, 1)]),
            (Class::Systemd,    Other,   &[(0, 0), (1, 1), (5, 5), (6, 1)]),
        ];
        for (class, asked, rows) in table {
            for (code, want) in *rows {
                assert_eq!(
                    of_exit(*class, *asked, *code, "running OK"),
                    *want,
                    "{class} {asked:?} {code}"
                );
            }
        }
    }

    #[test]
    fn the_output_of_a_script_decides_and_not_its_exit_code() {
        #[rustfmt::skip]
        let table = [
            ("running",                       0), ("Running",            0), ("RUNNING",     0), ("INFO:  Running OK", 0),
            ("OK",                            0), ("it is OK",           0), ("ok",          7), ("",              7),
            ("stopped",                       7), ("Stopped, was running", 7), ("not running", 7), ("is NOT yet running", 7),
            ("running, not bad",              0), ("no",                 7), ("down",        7), ("nothing runs; running", 7),
        ];
        for (output, want) in table {
            for code in [0, 1, 3] {
                assert_eq!(
                    of_exit(Class::Heartbeat, OperationKind::Monitor, code, output),
                    want,
                    "{output}"
                );
            }
        }
    }

    #[test]
    fn a_status_that_cannot_tell_does_not_mean_stopped() {
        for class in [Class::Lsb, Class::Service, Class::Heartbeat, Class::Systemd] {
            for (code, output) in [(4, ""), (150, "stopped"), (1, "Failed to connect to bus: No such file")] {
                assert_eq!(
                    of_exit(class, OperationKind::Monitor, code, output),
                    FAILED,
                    "{class} {code}"
                );
            }
        }
    }

    #[test]
    fn what_can_be_asked() {
        #[rustfmt::skip]
        let table = [
            (Class::Ocf, "promote", true), (Class::Ocf, "anything", true), (Class::Lsb, "start", true),
            (Class::Lsb, "monitor", true), (Class::Lsb, "promote", false), (Class::Heartbeat, "notify", false),
            (Class::Systemd, "force-reload", false), (Class::Stonith, "monitor", true), (Class::Stonith, "promote", false),
        ];
        for (class, op, want) in table {
            assert_eq!(can(class, op), want, "{class} {op}");
        }
    }

    #[test]
    fn reasons_are_one_line_of_the_output() {
        #[rustfmt::skip]
        let table = [
            ("",                                                          ""),
            ("nothing of the kind",                                       ""),
            ("x\nocf-exit-reason:first\nocf-exit-reason: the last \ny",   "the last"),
            ("ocf-exit-reason:bell \u{7} and \u{1b}[31m",                 "bell ? and ?[31m"),
        ];
        for (output, want) in table {
            assert_eq!(reason(output), want, "{output:?}");
        }
        assert_eq!(
            reason_of_failure("starting\nline 7: unknown word\n\n"),
            "line 7: unknown word"
        );
        assert_eq!(reason_of_failure("ocf-exit-reason:no disk\nbye"), "no disk");
        assert_eq!(
            reason(&format!("{REASON}{}", "ä".repeat(1000))).chars().count(),
            LONGEST_REASON
        );
    }
}
