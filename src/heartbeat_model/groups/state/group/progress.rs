//! Runs the scripts that the sequencer has chosen for a group, one at a time, and acts on their results.
//!
//! The state changes only in `Group::enter`, which also ends whatever belonged to the previous state.

use super::{AddressLease, Done, DueCheck, Group, Motive, Permit, ScriptQueue, State};
use crate::groups::execution::clock::Clock;
use crate::groups::execution::job::Job;
use crate::groups::execution::member::{Actual, Cause, Fault, Finding, Member, Script, Task};
use crate::groups::execution::members::Members;
use crate::groups::execution::occupants;
use crate::groups::execution::sequencer::{Action, Step};
use crate::groups::execution::starting;
use crate::groups::execution::stopping::{self, Complaint, Stop};
use ha_base::ids::{JobId, ResourceName};
use ha_base::problem::IN_STATE;
use ha_base::time::{Duration, Instant, Now};
use ha_conf::ResourceSpec;
use ha_conf::haresources::Role;
use ha_scripts::facts;
use ha_scripts::job::{Exit, Outcome, Verb};
use ha_scripts::status::{has_reliable_status, says_nothing, says_running};

/// The delay before a check that has had no answer is repeated.
const CHECK_AGAIN: Duration = Duration::from_secs(30);

/// What the rest of the cluster means for the result of a script.
#[derive(Clone, Copy, Debug, Default)]
pub struct Circumstances {
    /// The group is not to fail over.
    pub is_alone: bool,
    /// Another line needs something that this group has up, or prevents its release.
    pub is_needed: bool,
}

impl Group {
    /// A start needs the permit, and is skipped without one.
    pub fn take_step(&mut self, scripts: &mut ScriptQueue, step: Step, permit: Option<Permit>) {
        let at = step.member;
        let member = &self.members.all()[at];
        let name = &member.spec.name;
        match step.action {
            Action::Probe => self.begin(scripts, at, Script::Probe),
            Action::Check => self.begin(scripts, at, Script::Check),
            Action::Confirm => {
                self.members.at(at).task = Some(Task::Check(Cause::Confirmation));
                self.begin(scripts, at, Script::Check);
            }
            Action::Start if permit.is_some() => self.begin(scripts, at, Script::Start),
            Action::Start => {}
            Action::Stop => {
                if !member.task.is_some_and(Task::stops) {
                    let purpose = if member.is_occupied {
                        "to end a server beneath its mount point"
                    } else {
                        "for a resource that it depends on"
                    };
                    log::info!("group {}: stopping {name} {purpose}", self.key());
                    self.interrupt(at);
                }
                self.begin(scripts, at, Script::Stop);
            }
            Action::Leave => {
                log::info!("resource {name}: not stopped, because another group still uses it");
                self.member_stopped(scripts.now.mono, at);
            }
        }
    }

    fn interrupt(&mut self, at: usize) {
        let cause = match self.state {
            State::Acquiring => Some(Cause::Acquire),
            State::Restarting | State::Running => Some(Cause::Interruption),
            State::Stopped | State::Leftover | State::Releasing(_) | State::Blocked(_) => None,
        };
        self.members.at(at).interrupt(cause);
    }

    fn member_stopped(&mut self, now: Instant, at: usize) {
        self.members.doubted_at = now;
        self.members.at(at).note(Finding::Stopped, now);
        if self.is_wanted_here() {
            let had_failed = self.has_failed_removal();
            self.members.drop_unlisted(&self.spec.resources);
            if had_failed && !self.has_failed_removal() {
                self.change_failure = None;
            }
        }
    }

    /// Another line has stopped a resource that this one has too.
    pub fn note_shared_stop(&mut self, now: Instant, name: &ResourceName) {
        if let Some(at) = self.members.position(name)
            && self.members.all()[at].may_be_up()
        {
            self.interrupt(at);
            self.member_stopped(now, at);
        }
    }

    /// Another line has started a resource that this one has too.
    pub fn note_shared_start(&mut self, now: Instant, name: &ResourceName) {
        if let Some(at) = self.members.position(name)
            && matches!(self.members.all()[at].task, Some(Task::Check(_) | Task::Start(_)))
            && self.awaited_grant.is_none()
        {
            self.members.at(at).note(Finding::Running, now);
        }
    }

    fn begin(&mut self, scripts: &mut ScriptQueue, at: usize, script: Script) {
        let member = self.members.at(at);
        member.begin(script);
        let verb = match script {
            Script::Probe | Script::Check => Verb::Status,
            Script::Start => Verb::Start,
            Script::Stop => Verb::Stop,
        };
        let mut job = Job::new(
            if verb == Verb::Start && member.role == Role::Address && member.has_run() {
                scripts.order_restoration(&member.spec)
            } else {
                scripts.order_within(&member.spec, verb, self.stop_times.limit)
            },
        );
        match &mut self.state {
            State::Blocked(stuck) if script == Script::Stop && stuck.resource == member.spec.name => {
                job.stopping = std::mem::take(&mut stuck.stopping)
            }
            _ if script == Script::Stop => self.stop_times.stopping_since = scripts.now.mono,
            _ => {}
        }
        self.job = Some(job);
        self.stop_times.script_ordered(scripts.now.mono, verb);
        if !self.is_blocked() {
            self.since = scripts.now.mono;
        }
    }

    /// Orders the next script of a stop that has not succeeded yet.
    fn continue_stop(&mut self, scripts: &mut ScriptQueue) {
        if let (Some(job), Some(at)) = (&mut self.job, self.members.current()) {
            let verb = job.stopping.verb();
            job.try_again(scripts.order_within(&self.members.all()[at].spec, verb, self.stop_times.limit));
            self.stop_times.script_ordered(scripts.now.mono, verb);
        }
    }

    /// The member whose script is in progress.
    pub fn current(&self) -> Option<&Member> {
        self.members.current().map(|at| &self.members.all()[at])
    }

    /// Whether a script is running, or is about to be repeated.
    pub fn is_in_script(&self) -> bool {
        self.job.is_some()
    }

    pub fn waits_for(&self, script: JobId) -> bool {
        self.job.as_ref().and_then(Job::script) == Some(script)
    }

    /// Whether the current script promotes or demotes DRBD.
    pub fn changes_drbd_role(&self) -> bool {
        self.current().is_some_and(|member| {
            matches!(member.script, Some(Script::Start | Script::Stop)) && member.spec.drbd_resource().is_some()
        })
    }

    /// Terminates a running start or status script, because the stop cannot begin before it has ended.
    pub fn abort_start(&mut self, scripts: &mut ScriptQueue) {
        let is_for_stop = |member: &Member| member.script == Some(Script::Probe) && member.task == Some(Task::Stop);
        let is_needed = self.members.is_stopping() || self.current().is_some_and(is_for_stop);
        if let Some(job) = &mut self.job
            && !is_needed
        {
            scripts.aborts.extend(job.abort());
        }
    }

    pub fn timer(&mut self, scripts: &mut ScriptQueue, clock: &Clock) {
        if matches!(self.lease, AddressLease::Expiring(until) if clock.has_passed(until)) {
            log::error!(
                "group {}: the kernel has dropped its addresses; another node may have it",
                self.key()
            );
            self.lease = AddressLease::Expired;
        }
        if self.job.as_ref().is_some_and(|job| job.is_pause_over(clock)) {
            if self.members.is_stopping() {
                self.continue_stop(scripts);
            } else {
                self.job = None;
            }
        }
    }

    /// Whether the current script may have left a server running beneath a mount point.
    pub fn may_have_left_occupant(&self, outcome: &Outcome) -> bool {
        let script = self.current().zip(self.job.as_ref());
        script.is_some_and(|(member, job)| occupants::may_remain(member, job.stopping.verb(), outcome))
    }

    /// Acts on the result of this group's script.
    pub fn job_ended(&mut self, scripts: &mut ScriptQueue, outcome: &Outcome, around: Circumstances) -> Option<Done> {
        let is_wanted = self.job.as_ref()?.has_wanted_result();
        self.stop_times.script_ended(scripts.now.mono);
        let Some(at) = self.members.current() else {
            return self.end_job(scripts.now);
        };
        let may_be_occupied = self.may_have_left_occupant(outcome);
        let member = self.members.at(at);
        if is_wanted && may_be_occupied {
            let verdict = occupants::verdict(member, outcome, around.is_alone);
            return self.follow(scripts, at, verdict);
        }
        // A stop clears this only by succeeding.
        if member.script != Some(Script::Stop) {
            member.is_occupied = facts::occupant(&outcome.output).is_some();
        }
        match member.script? {
            _ if !is_wanted => {
                // It may have been a start.
                member.note_complaint(Verb::Start, Complaint::of(outcome));
                member.script = None;
                self.end_job(scripts.now)
            }
            Script::Probe => {
                let is_usage = outcome.output.to_ascii_lowercase().contains("usage");
                member.probed_at = scripts.now.mono;
                member.end_probe(starting::finding(outcome), outcome.exit == Exit::Code(0) && !is_usage);
                self.end_job(scripts.now)
            }
            Script::Check => self.start_ended(scripts, at, Verb::Status, outcome, around),
            Script::Start => self.start_ended(scripts, at, Verb::Start, outcome, around),
            Script::Stop => self.stop_ended(scripts, at, outcome),
        }
    }

    fn end_job(&mut self, now: Now) -> Option<Done> {
        self.job = None;
        self.hindrance = None;
        if self.is_wanted_here() {
            self.members.drop_unlisted(&self.spec.resources);
        }
        match self.state {
            State::Running if !self.is_busy() => Some(Done::Changed),
            State::Releasing(_) if !self.takes_turns() && self.members.next().is_none() => Some(self.end_release(now)),
            _ => self.end_start(now.mono),
        }
    }

    /// In a paused group that was here already, the administrator may have stopped a service on purpose.
    fn leaves_alone(&self, cause: Cause, resource: &ResourceSpec) -> bool {
        let is_routine = match cause {
            Cause::Acquire | Cause::Confirmation | Cause::Recheck | Cause::Reclaim | Cause::Restore => true,
            Cause::Repair | Cause::Retry | Cause::Interruption | Cause::Replacement | Cause::Addition => false,
        };
        self.is_frozen() && is_routine && resource.address().is_none()
    }

    /// Whether a later resource of the line, which depends on this one, may be about to start.
    fn has_waiting_user(&self, member: &Member) -> bool {
        let mut later = self
            .members
            .all()
            .iter()
            .skip_while(|other| other.spec != member.spec)
            .skip(1);
        member.role.has_dependencies() && later.any(|user| user.role.has_dependencies() && user.task.is_some())
    }

    fn judge_start(&self, member: &Member, verb: Verb, outcome: &Outcome, around: Circumstances) -> starting::Verdict {
        let cause = member.task.and_then(Task::cause).unwrap_or(Cause::Repair);
        let finding = starting::finding(outcome);
        if verb == Verb::Status {
            // If the script of some storage has no such action, its last start is all that can be known.
            let has_no_status = says_nothing(&outcome.exit, &outcome.output) && member.actual == Actual::Up;
            // Less proof is needed for a resource that this node has started.
            let is_still_up = member.has_run() && cause != Cause::Retry && finding != Finding::Running;
            if (cause == Cause::Confirmation && has_no_status)
                || (is_still_up && says_running(&outcome.exit, &outcome.output))
            {
                return starting::Verdict::Continue(Finding::Running);
            }
            if self.leaves_alone(cause, &member.spec) {
                return starting::Verdict::Continue(match finding {
                    Finding::Running => Finding::Running,
                    _ if finding == Finding::Lost || cause == Cause::Confirmation => Finding::LeftDown,
                    _ => Finding::Nothing,
                });
            }
        }
        match starting::verdict(cause, &member.spec, verb, outcome, around.is_alone) {
            starting::Verdict::Ignore(_) if self.has_waiting_user(member) => {
                starting::verdict(Cause::Repair, &member.spec, verb, outcome, around.is_alone)
            }
            starting::Verdict::GiveUp(_, why) if around.is_alone && around.is_needed => starting::Verdict::Limp(why),
            starting::Verdict::NotAdded(why)
                if self.is_indispensable(&member.spec)
                    || (!around.is_alone && self.is_replaced_service(&member.spec)) =>
            {
                starting::Verdict::GiveUp(Finding::Nothing, why)
            }
            verdict => verdict,
        }
    }

    fn start_ended(
        &mut self,
        scripts: &mut ScriptQueue,
        at: usize,
        verb: Verb,
        outcome: &Outcome,
        around: Circumstances,
    ) -> Option<Done> {
        self.members.at(at).note_complaint(verb, Complaint::of(outcome));
        let mut verdict = self.judge_start(&self.members.all()[at], verb, outcome, around);
        if verdict == starting::Verdict::Continue(Finding::Lost) && self.accept_late_stop(scripts.now.mono, at) {
            verdict = starting::Verdict::Continue(Finding::LeftDown);
        }
        self.follow(scripts, at, verdict)
    }

    fn follow(&mut self, scripts: &mut ScriptQueue, at: usize, verdict: starting::Verdict) -> Option<Done> {
        let member = &self.members.all()[at];
        let cause = member.task.and_then(Task::cause);
        let resource = member.spec.clone();
        let key = self.spec.key().clone();
        let name = &resource.name;
        let now = scripts.now.mono;
        match verdict {
            starting::Verdict::Continue(finding) => {
                self.members.at(at).note(finding, now);
                match (finding, cause) {
                    (Finding::Lost, Some(Cause::Recheck)) => {
                        log::warn!("group {key}: {name} was lost with the address; restarting it");
                    }
                    (Finding::Running, Some(Cause::Addition)) if self.failed_addition() == Some(&resource) => {
                        self.change_failure = None;
                        self.failures.end_series();
                    }
                    (Finding::Running, Some(Cause::Restore)) => {
                        self.end_job(scripts.now);
                        return Some(Done::Restored);
                    }
                    _ => {}
                }
            }
            starting::Verdict::CheckAgain => {
                self.due_check = Some((DueCheck::Reclaim, now + CHECK_AGAIN));
                self.members.at(at).note(Finding::Nothing, now);
            }
            starting::Verdict::Restart(why) => {
                let member = self.members.at(at);
                member.note(Finding::Nothing, now);
                if member.actual == Actual::Up {
                    log::info!("group {key}: {why}, but it may be running already; continuing");
                } else {
                    let from = self.resources().position(|other| *other == resource).unwrap_or(0);
                    self.begin_restart(now, from, &why);
                }
            }
            starting::Verdict::NotRestored(why) => {
                self.members.at(at).note(Finding::Nothing, now);
                self.members.cancel_tasks(|task| task.cause() == Some(Cause::Recheck));
                self.end_job(scripts.now);
                let address = resource.args.into_iter().next()?;
                return Some(Done::NotRestored { address, why });
            }
            starting::Verdict::Ignore(how) => {
                log::error!("group {key}: start of {name}, which was lost with the address, {how}; continuing");
                self.members.at(at).note(Finding::Nothing, now);
            }
            starting::Verdict::NotAdded(why) => {
                log::error!("group {key}: cannot add a resource: {why}");
                self.members.at(at).note(Finding::Nothing, now);
                // It may have started in part. A service is stopped with the group, but a missing address would fail the group.
                if resource.address().is_some() {
                    self.members.at(at).task = Some(Task::Stop);
                }
                self.change_failure = Some((resource, why));
                self.failures.record_in_place(now);
            }
            starting::Verdict::Retry(why) => {
                log::error!("group {key}: {why}; no failover target, so retrying on this node");
                self.members.at(at).script = None;
                self.pause(now, why);
                return None;
            }
            starting::Verdict::GiveUp(finding, why) => {
                self.members.at(at).note(finding, now);
                self.job = None;
                self.give_up(scripts, why);
            }
            starting::Verdict::Limp(why) => return Some(self.limp(now, at, why)),
        }
        self.end_job(scripts.now)
    }

    /// Keeps what is up, and leaves the rest to a retry.
    fn limp(&mut self, now: Instant, failed: usize, why: String) -> Done {
        log::error!(
            target: IN_STATE, "CRIT: group {}: {why}; no failover target, so its running resources stay up",
            self.key()
        );
        self.last = format!("start in place failed: {why}");
        self.members.abandon();
        let member = self.members.at(failed);
        member.actual = Actual::Unknown;
        member.fault = Some(Fault::StartFailed);
        self.failures.record_in_place(now);
        self.job = None;
        self.enter(now, State::Running);
        Done::Limping { why }
    }

    fn stop_ended(&mut self, scripts: &mut ScriptQueue, at: usize, outcome: &Outcome) -> Option<Done> {
        let member = &self.members.all()[at];
        let stop = Stop {
            group: self.spec.key(),
            resource: &member.spec.name,
            past: member.past(),
            must_confirm: scripts.needs_grants,
            has_reliable_status: has_reliable_status(&member.spec),
            is_storage: member.role == Role::Storage,
            limit: scripts.limit,
        };
        self.stop_times.has_hung |= outcome.exit == Exit::TimedOut;
        let now = scripts.now.mono;
        match self.job.as_mut()?.stopping.script_ended(&stop, outcome) {
            stopping::Verdict::Stopped => {
                self.member_stopped(now, at);
                return self.end_job(scripts.now);
            }
            stopping::Verdict::Verify => self.continue_stop(scripts),
            stopping::Verdict::Retry(why) => self.pause(now, why),
            // The rest of the line is still serving, so it must remain open to repairs and failovers.
            stopping::Verdict::Stuck { why, .. } if self.can_keep_unremoved(at) => {
                log::error!("group {}: cannot remove a resource: {why}", self.key());
                self.members.cancel_tasks(Task::stops);
                let member = self.members.at(at);
                member.script = None;
                member.is_added = false;
                let resource = member.spec.clone();
                self.note_failed_removal(now, resource, why);
                return self.end_job(scripts.now);
            }
            stopping::Verdict::Stuck { why, is_running } => return self.block(now, at, why, is_running),
        }
        None
    }

    fn pause(&mut self, now: Instant, why: String) {
        if let Some(job) = &mut self.job {
            job.pause(now);
            self.hindrance = Some(why);
        }
    }

    /// Completes an acquisition or a restart that has no task left.
    pub fn end_start(&mut self, now: Instant) -> Option<Done> {
        let done = match self.state {
            _ if self.job.is_some() || self.members.next().is_some() => return None,
            State::Acquiring => {
                log::info!("group {}: acquired", self.key());
                Done::Acquired
            }
            State::Restarting => {
                log::info!("group {}: restarted in place", self.key());
                self.change_failure = None;
                Done::Restarted
            }
            State::Stopped | State::Leftover | State::Running | State::Releasing(_) | State::Blocked(_) => return None,
        };
        self.failures.end_series();
        self.members.forget_failed_stops();
        self.enter(now, State::Running);
        Some(done)
    }

    /// Completes a release that has no task left.
    pub fn end_release(&mut self, now: Now) -> Done {
        log::info!("group {}: released", self.key());
        let failure = match &mut self.state {
            State::Releasing(release) => release.failure.take(),
            _ => None,
        };
        self.enter(now.mono, State::Stopped);
        self.members = Members::down(&self.spec.resources);
        self.awaited_grant = None;
        self.forget_undone_stop();
        let Some(why) = failure else {
            self.failures.released(now);
            return Done::Released;
        };
        self.failures.record(now, why.clone());
        self.place.needs_retry = true;
        self.place.departure.sent_away = true;
        // The stamp tells the other nodes when it failed.
        self.stamp = now.wall.0;
        self.last = format!("failed: {why}");
        Done::Failed { why }
    }

    pub(super) fn enter(&mut self, now: Instant, state: State) {
        if matches!(state, State::Stopped | State::Blocked(_)) {
            self.lease = AddressLease::Renewed;
            self.change_failure = None;
            self.trouble = None;
            self.due_check = None;
        }
        if !matches!(state, State::Releasing(_) | State::Blocked(_)) {
            self.motive = Motive::Fault;
        }
        if self.job.is_none() {
            self.hindrance = None;
            self.since = now;
        }
        self.wait = None;
        if self.is_stopped() || matches!(state, State::Acquiring) {
            self.is_only_cleaned = matches!(state, State::Releasing(_));
        }
        self.state = state;
    }
}
