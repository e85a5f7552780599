//! A group's next step after one of its scripts has finished.

use super::{ADDRESS_SCRIPTS, Busy, Done, Group, Permit, ScriptQueue, State, Step};
use ha_base::problem::IN_STATE;
use ha_base::time::{Duration, Instant};
use ha_base::{secret, text};
use ha_scripts::job::{Exit, Outcome};
use ha_scripts::status::{is_starved, says_nothing, says_running, says_stopped};

/// The delay between stop attempts, as in heartbeat 3.0.6.
const STOP_AGAIN: Duration = Duration::from_secs(1);
/// The maximum number of characters of a script's last output line that are quoted in messages.
const LONGEST_LINE: usize = 200;
/// A recreated interface is briefly absent, so the node may take the group again after this time.
const WITHOUT_INTERFACE: Duration = Duration::from_secs(60);

impl Group {
    /// Takes the next step after one of this group's scripts has finished. With `patient`, a failing stop is retried
    /// indefinitely. `alone` means that there is no failover target.
    pub fn job_ended(
        &mut self,
        scripts: &mut ScriptQueue,
        outcome: &Outcome,
        patient: bool,
        alone: bool,
    ) -> Option<Done> {
        let State::Busy(busy) = self.state.clone() else {
            return None;
        };
        let now = scripts.now.mono;
        let resource = self.spec.resources[busy.at].name.clone();
        let ok = outcome.exit == Exit::Code(0);
        match busy.step {
            Step::Check
            | Step::Start
            | Step::Announce
            | Step::SetAgain
            | Step::CheckRest
            | Step::StartAgain
            | Step::CheckNew
            | Step::StartNew
                if busy.unwanted =>
            {
                let from = self.last_up(busy.step, busy.at);
                self.go(scripts, Step::Stop, from, busy.failure);
                None
            }
            Step::Check | Step::Start | Step::SetAgain if !ok && was_kept_from_running(outcome) => {
                self.not_begun(scripts, busy, outcome, alone)
            }
            Step::Check => {
                if let Exit::CannotRun(why) = &outcome.exit {
                    return self.give_back(scripts, busy.at, format!("{resource}: {why}"));
                }
                if says_running(&outcome.exit, &outcome.output) {
                    self.next_resource(scripts, &busy)
                } else {
                    self.go(scripts, Step::Start, busy.at, None);
                    None
                }
            }
            Step::Start if ok => self.next_resource(scripts, &busy),
            Step::Start if busy.restart.is_some() && alone => {
                let why = format!("start of {resource} {}", how(outcome));
                log::error!(
                    target: IN_STATE, "CRIT: group {}: {why}; no failover target, so its running resources stay up",
                    self.key()
                );
                self.last = format!("restart in place failed: {why}");
                self.settle(now, State::Running);
                Some(Done::Limping { why })
            }
            Step::Start => self.give_back(scripts, busy.at, format!("start of {resource} {}", how(outcome))),
            Step::Announce => {
                match self.address_after(busy.at + 1) {
                    Some(at) => self.go(scripts, Step::Announce, at, None),
                    None => self.settle(now, State::Running),
                }
                None
            }
            Step::SetAgain if ok => {
                self.address_restored = true;
                self.check_rest(scripts, busy.at)
            }
            // The resource may be running anyway. Some old scripts fail to start a running service and also report the
            // wrong status.
            Step::StartAgain => {
                if !ok {
                    log::error!(
                        "group {}: start of {resource}, which was lost with the address, {}; continuing",
                        self.key(),
                        how(outcome)
                    );
                }
                self.check_rest(scripts, busy.at)
            }
            Step::CheckRest => {
                let is_down =
                    |code| says_stopped(code, &outcome.output) && !says_nothing(&outcome.exit, &outcome.output);
                if !matches!(outcome.exit, Exit::Code(code) if is_down(code)) {
                    return self.check_rest(scripts, busy.at);
                }
                log::warn!(
                    "group {}: {resource} was lost with the address; restarting it",
                    self.key()
                );
                self.go(scripts, Step::StartAgain, busy.at, None);
                None
            }
            Step::SetAgain => {
                let why = format!("start of {resource}, which was lost, {}", how(outcome));
                self.forget_after = Some(WITHOUT_INTERFACE);
                self.give_back(scripts, self.spec.resources.len() - 1, why)
            }
            Step::CheckNew | Step::StartNew => self.incoming_ended(scripts, &busy, outcome),
            Step::Stop => self.stop_ended(scripts, &busy, outcome),
            Step::CheckStopped => self.stop_checked(scripts, &busy, outcome, patient),
        }
    }

    /// Handles a start or status script that ran out of processes, memory or file descriptors. The group fails over if
    /// possible, and otherwise the script is retried.
    fn not_begun(&mut self, scripts: &mut ScriptQueue, busy: Busy, outcome: &Outcome, alone: bool) -> Option<Done> {
        let resource = &self.spec.resources[busy.at].name;
        let why = format!("{} of {resource} {}", busy.step.verb().as_str(), how(outcome));
        if alone {
            log::error!(
                "group {}: {why}; no failover target, so retrying on this node",
                self.key()
            );
            self.try_again(scripts.now.mono, busy, why);
            return None;
        }
        let script_ran = busy.step == Step::Start && !matches!(outcome.exit, Exit::NotStarted(_));
        if self.adopting || script_ran || busy.step == Step::SetAgain {
            return self.give_back(scripts, self.last_up(busy.step, busy.at), why);
        }
        log::error!(target: IN_STATE, "CRIT: group {}: Giving up resources due to failure: {why}", self.key());
        self.last = format!("giving up: {why}");
        // This resource was never started, and stopping it would have to wait until processes are available again.
        let begun = Busy {
            failure: Some(why),
            restart: None,
            ..busy
        };
        self.previous_resource(scripts, &begun)
    }

    pub(super) fn try_again(&mut self, now: Instant, busy: Busy, why: String) {
        self.hindered = Some(why);
        self.state = State::Busy(Busy {
            job: None,
            retry: now + STOP_AGAIN,
            ..busy
        });
    }

    /// The kernel removes the routes of an interface that goes down, even if its addresses stay. Starts again what
    /// follows the first address and reports that it has stopped.
    pub fn check_after_link_returned(&mut self, _: Permit, scripts: &mut ScriptQueue) {
        if self.is_busy() {
            return;
        }
        self.link_returned = false;
        let Some(at) = self.address_after(0).filter(|_| self.is_idle()) else {
            return;
        };
        if self.spec.resources[at..]
            .iter()
            .any(|r| !ADDRESS_SCRIPTS.contains(&r.script.as_str()))
        {
            self.address_restored = false;
            self.check_rest(scripts, at);
        }
    }

    /// Checks the resources that follow `at`, after an address has been restored.
    fn check_rest(&mut self, scripts: &mut ScriptQueue, at: usize) -> Option<Done> {
        let is_address = |i: &usize| ADDRESS_SCRIPTS.contains(&self.spec.resources[*i].script.as_str());
        let next = (at + 1..self.spec.resources.len()).find(|i| !is_address(i));
        if let Some(next) = next {
            self.go(scripts, Step::CheckRest, next, None);
            return None;
        }
        self.settle(scripts.now.mono, State::Running);
        let restored = std::mem::take(&mut self.address_restored);
        Some(if restored { Done::Restored } else { Done::Changed })
    }

    fn next_resource(&mut self, scripts: &mut ScriptQueue, busy: &Busy) -> Option<Done> {
        // An adoption does not retry what a reload could not start, because a second failure would stop the group.
        let failed = self
            .change_failure
            .as_ref()
            .filter(|_| self.adopting)
            .map(|(resource, _)| resource);
        let next = busy.at + 1 + usize::from(failed.is_some() && failed == self.spec.resources.get(busy.at + 1));
        self.grant.confirmed = self.grant.confirmed.max(next);
        if next < self.spec.resources.len() {
            match busy.restart {
                // A restart has just stopped it, so its status is known.
                Some(_) => self.go_restarting(scripts, Step::Start, next, busy.restart),
                None => self.begin(scripts, next),
            }
            return None;
        }
        if busy.restart.is_some() {
            log::info!("group {}: restarted in place", self.key());
            self.change_failure = None;
            self.settle(scripts.now.mono, State::Running);
            return Some(Done::Restarted);
        }
        log::info!("group {}: acquired", self.key());
        self.failures = 0;
        self.adopting = false;
        self.settle(scripts.now.mono, State::Running);
        Some(Done::Acquired)
    }

    pub(super) fn previous_resource(&mut self, scripts: &mut ScriptQueue, busy: &Busy) -> Option<Done> {
        if busy.restart == Some(busy.at) {
            if self.shrinking {
                return self.outgoing_stopped(scripts, busy.at);
            }
            self.go_restarting(scripts, Step::Start, busy.at, busy.restart);
            return None;
        }
        if busy.at > 0 {
            self.go(scripts, Step::Stop, busy.at - 1, busy.failure.clone());
            if let State::Busy(next) = &mut self.state {
                next.restart = busy.restart;
            }
            return None;
        }
        log::info!("group {}: released", self.key());
        self.adopting = false;
        self.settle(scripts.now.mono, State::Stopped);
        match busy.failure.clone() {
            Some(why) => {
                self.failures += 1;
                self.failed_at = Some(scripts.now.mono);
                // The stamp tells the other nodes when it failed.
                self.stamp = scripts.now.wall.0;
                self.failure = Some((scripts.now.wall, why.clone()));
                self.last = format!("failed: {why}");
                Some(Done::Failed { why })
            }
            None => {
                if let Some(why) = self.condemned.take() {
                    self.failed_at = Some(scripts.now.mono);
                    self.failure = Some((scripts.now.wall, why));
                }
                Some(Done::Released)
            }
        }
    }

    /// Stops the resources that were started before a start failed.
    fn give_back(&mut self, scripts: &mut ScriptQueue, at: usize, why: String) -> Option<Done> {
        log::error!(target: IN_STATE, "CRIT: group {}: Giving up resources due to failure: {why}", self.key());
        self.last = format!("giving up: {why}");
        self.go(scripts, Step::Stop, self.last_begun(at), Some(why));
        None
    }
}

/// Neither the exit status nor the output of such a script says anything about the service.
pub(super) fn was_kept_from_running(outcome: &Outcome) -> bool {
    matches!(outcome.exit, Exit::NotStarted(_)) || is_starved(&outcome.output)
}

pub(super) fn how(outcome: &Outcome) -> String {
    if was_kept_from_running(outcome) && !matches!(outcome.exit, Exit::NotStarted(_)) {
        return "could not run its commands: out of processes, memory or file descriptors".to_owned();
    }
    match &outcome.exit {
        Exit::Code(code) => {
            let last = outcome.output.lines().map(str::trim).rfind(|line| !line.is_empty());
            let said = last.map_or(String::new(), |line| {
                let line = secret::scrub(&text::line(line));
                format!(": {}", line.chars().take(LONGEST_LINE).collect::<String>())
            });
            format!(
                "failed with exit code {code} after {} ms{said}",
                outcome.took.as_millis()
            )
        }
        Exit::Signal(signal) => format!("was killed by signal {signal}"),
        Exit::TimedOut => format!("timed out after {} s and was killed", outcome.took.as_secs()),
        Exit::CannotRun(why) | Exit::NotStarted(why) => format!("could not be run: {why}"),
    }
}
