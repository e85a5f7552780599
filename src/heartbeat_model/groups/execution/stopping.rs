//! Stopping one resource: the stop is retried until it succeeds or `status` reports that the resource is down.

use super::scripts::{how, was_kept_from_running};
use crc::{CRC_32_ISO_HDLC, Crc};
use ha_base::ids::ResourceName;
use ha_base::problem::{EVENT, IN_STATE};
use ha_base::time::Duration;
use ha_scripts::job::{Exit, Outcome, Verb};
use ha_scripts::status::{
    is_starved, may_be_running, says_down, says_not_installed, says_nothing, says_running, says_stopped,
};

/// The maximum number of stop attempts, like `HA_STOPRETRYMAX` in heartbeat 3.0.6.
const MAX_STOPS: u32 = 10;
/// No further attempts are made for known storage after this time. Its services are down, and its script has waited already.
const BUSY_STORAGE: Duration = Duration::from_secs(20);
/// What dash and bash print after the name of a program that they cannot run.
const SHELL_ERRORS: [&str; 4] = [
    ": command not found",
    ": not found",
    ": No such file or directory",
    ": Permission denied",
];

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    Stopped,
    /// `status` is run now.
    Verify,
    /// [`Stopping::verb`] is run after a pause.
    Retry(String),
    /// The stop has failed: its attempts are used up, or it has hung. `is_running` is false if `status` does not say whether
    /// the resource is.
    Stuck {
        why: String,
        is_running: bool,
    },
}

/// Identifies the program that a script reports as not installed. A script that lacks a different helper for each action
/// may well have started its service.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Complaint(u32);

impl Complaint {
    pub fn of(outcome: &Outcome) -> Option<Self> {
        const CRC: Crc<u32> = Crc::<u32>::new(&CRC_32_ISO_HDLC);
        let is_missing = matches!(outcome.exit, Exit::Code(code) if says_not_installed(code, &outcome.output));
        let program = |line: &'_ str| {
            let before = SHELL_ERRORS
                .iter()
                .find_map(|error| line.trim_end().strip_suffix(error))?;
            before.rsplit(": ").next().map(str::to_owned)
        };
        let named = outcome.output.lines().rev().find_map(program);
        is_missing.then(|| Self(CRC.checksum(named.unwrap_or_default().as_bytes())))
    }
}

/// What was known about a resource before its stop.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Past {
    NotInstalled(Complaint),
    Tried,
    /// It may never have run, because some scripts let every `status` succeed.
    Suspected,
    HasRun,
}

/// The stop that is being judged.
pub struct Stop<'a> {
    pub group: &'a ResourceName,
    pub resource: &'a ResourceName,
    pub past: Past,
    /// The quorum protocol is enforced, so a missing script is no proof that a resource that has run is down.
    pub must_confirm: bool,
    pub has_reliable_status: bool,
    pub is_storage: bool,
    /// `resource_timeout`, which also limits the sum of the attempts.
    pub limit: Duration,
}

#[derive(Debug, Default)]
pub struct Stopping {
    failures: u32,
    is_verifying: bool,
    /// The last stop has timed out or could not be run.
    is_hopeless: bool,
    /// The time that the failed attempts have taken.
    spent: Duration,
    /// How the last of them ended.
    how: String,
}

impl Stopping {
    /// The next script.
    pub fn verb(&self) -> Verb {
        if self.is_verifying { Verb::Status } else { Verb::Stop }
    }

    /// Whether the last stop has timed out or could not be run.
    pub fn is_hopeless(&self) -> bool {
        self.is_hopeless
    }

    pub fn failed_attempt(&self) -> Option<&str> {
        Some(self.how.as_str()).filter(|how| !how.is_empty())
    }

    fn is_used_up(&self, stop: &Stop) -> bool {
        let is_busy_storage = stop.is_storage && self.failures > 1 && self.spent >= BUSY_STORAGE;
        self.failures >= MAX_STOPS || self.is_hopeless || self.spent >= stop.limit || is_busy_storage
    }

    pub fn script_ended(&mut self, stop: &Stop, outcome: &Outcome) -> Verdict {
        match self.is_verifying {
            true => self.status_ended(stop, outcome),
            false => self.stop_ended(stop, outcome),
        }
    }

    fn stop_ended(&mut self, stop: &Stop, outcome: &Outcome) -> Verdict {
        let Stop { group, resource, .. } = stop;
        let is_unconfirmed =
            stop.must_confirm && stop.past == Past::HasRun && matches!(outcome.exit, Exit::CannotRun(_));
        self.is_hopeless = is_unconfirmed || outcome.exit == Exit::TimedOut;
        match &outcome.exit {
            Exit::Code(0) if !is_starved(&outcome.output) => return Verdict::Stopped,
            // The script reported success, although its commands could not be run.
            Exit::Code(0) => self.failures += u32::from(self.failures > 0),
            _ if was_kept_from_running(outcome) => return self.hindered(stop, outcome),
            _ if is_unconfirmed => {
                let why = format!("stop of {resource} {}", how(outcome));
                return Verdict::Stuck { why, is_running: false };
            }
            _ if Complaint::of(outcome).map(Past::NotInstalled) == Some(stop.past) => {
                log::info!("group {group}: {resource} is not installed, so there is nothing to stop");
                return Verdict::Stopped;
            }
            Exit::CannotRun(why) => {
                // Otherwise its start has failed for the same reason.
                let target = if stop.past == Past::HasRun { EVENT } else { IN_STATE };
                log::error!(target: target, "group {group}: {resource} cannot be stopped: {why}; continuing. \
                    Verify that it is not running");
                return Verdict::Stopped;
            }
            Exit::Code(_) | Exit::Signal(_) | Exit::TimedOut | Exit::NotStarted(_) => {
                self.failures = self.failures.saturating_add(1);
                self.spent += outcome.took;
                self.how = how(outcome);
                if self.failures <= MAX_STOPS {
                    log::warn!(
                        "group {group}: stop of {resource} {} (attempt {})",
                        self.how,
                        self.failures
                    );
                }
            }
        }
        self.is_verifying = true;
        Verdict::Verify
    }

    /// An LSB or OCF "not running" exit status is trusted after the second attempt, but an old script's text output only
    /// after the last. As in heartbeat 3.0.6, an old script that gives no answer then counts as stopped too.
    fn status_ended(&mut self, stop: &Stop, outcome: &Outcome) -> Verdict {
        if was_kept_from_running(outcome) {
            return self.hindered(stop, outcome);
        }
        let Stop { group, resource, .. } = stop;
        let was_last = self.failures >= MAX_STOPS;
        // Some scripts remove their pid file before the service has exited, and others have no `status` at all.
        let is_clear = |code| self.failures > 1 && says_down(code) && !says_nothing(&outcome.exit, &outcome.output);
        let needs_proof = stop.must_confirm || stop.has_reliable_status || self.is_hopeless;
        let is_down = match &outcome.exit {
            Exit::Code(code) if stop.past == Past::Suspected && !self.is_hopeless => {
                !may_be_running(*code, &outcome.output)
            }
            Exit::Code(code) if was_last && !needs_proof => !may_be_running(*code, &outcome.output),
            Exit::Signal(_) => was_last && !needs_proof,
            Exit::Code(code) => {
                says_stopped(*code, &outcome.output) && (was_last || self.failures == 0 || is_clear(*code))
            }
            Exit::CannotRun(_) => true,
            Exit::TimedOut | Exit::NotStarted(_) => false,
        };
        if is_down {
            if self.failures > 0 && stop.past != Past::Suspected {
                log::warn!(
                    target: EVENT, "group {group}: {resource} failed to stop but does not report that it is running, so its \
                     script is not LSB-compliant; continuing"
                );
            }
            return Verdict::Stopped;
        }
        self.is_verifying = false;
        self.failures = self.failures.max(1);
        if !self.is_used_up(stop) {
            return Verdict::Retry("it was not down after its stop action".to_owned());
        }
        let is_running = says_running(&outcome.exit, &outcome.output);
        let said = if is_running {
            "it is still running"
        } else {
            "it does not report that it has stopped"
        };
        let why = format!("{resource} cannot be stopped, and {said} (its stop {})", self.how);
        Verdict::Stuck { why, is_running }
    }

    fn hindered(&self, stop: &Stop, outcome: &Outcome) -> Verdict {
        let why = format!("{} of {} {}", self.verb().as_str(), stop.resource, how(outcome));
        log::error!(
            target: IN_STATE, "group {}: {why}; it may still be running, so this node keeps the group; retrying",
            stop.group
        );
        Verdict::Retry(why)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::tests::fixtures::outcome;

    #[test]
    fn only_an_old_script_without_quorum_is_taken_for_stopped_if_it_gives_no_answer() {
        use Exit::{Code, TimedOut};
        #[rustfmt::skip]
        let table = [
            // stop    status     output                   reliable quorum stopped
            (Code(1),  Code(1),   "Usage: app start|stop", false,   false, true),
            (Code(1),  Code(127), "lynx: not found",       false,   false, true),
            (Code(1),  Code(1),   "Usage: app start|stop", true,    false, false),
            (Code(1),  Code(1),   "Usage: app start|stop", false,   true,  false),
            (TimedOut, Code(1),   "Usage: app start|stop", false,   false, false),
            (Code(1),  Code(0),   "running",               false,   false, false),
            (Code(1),  Code(0),   "Uptime: 5 sec",         false,   false, false),
            (Code(1),  Code(4),   "",                      false,   false, false),
            (Code(1),  Code(150), "",                      false,   false, false),
            (Code(1),  TimedOut,  "",                      false,   false, false),
        ];
        let name = "app".parse().unwrap();
        for (row, (stop_exit, status_exit, output, has_reliable_status, must_confirm, is_stopped)) in
            table.into_iter().enumerate()
        {
            let stop = Stop {
                group: &name,
                resource: &name,
                past: Past::HasRun,
                must_confirm,
                has_reliable_status,
                is_storage: false,
                limit: Duration::from_secs(300),
            };
            let mut stopping = Stopping::default();
            for attempt in 1..=MAX_STOPS {
                stopping.script_ended(&stop, &outcome(stop_exit.clone(), ""));
                let verdict = stopping.script_ended(&stop, &outcome(status_exit.clone(), output));
                assert_eq!(
                    verdict == Verdict::Stopped,
                    is_stopped && attempt == MAX_STOPS,
                    "row {row}"
                );
            }
        }
    }

    #[test]
    fn complaints_are_equal_if_they_name_the_same_program() {
        let of = |output| Complaint::of(&outcome(Exit::Code(127), output));
        #[rustfmt::skip]
        let table = [
            ("Starting: app: 3: /opt/ctl: not found\nfailed", "Stopping: app: 9: /opt/ctl: not found",        true),
            ("app: line 3: ctl: command not found",           "app: line 9: ctl: command not found",          true),
            ("",                                              "",                                             true),
            ("app: 3: log_end_msg: not found",                "app: 9: killproc: not found",                  false),
            ("app is running\napp: 3: ctl: not found",        "app: 9: ctl: not found",                       false),
        ];
        for (one, other, is_same) in table {
            assert_eq!(of(one) == of(other), is_same, "{one}");
        }
    }
}
