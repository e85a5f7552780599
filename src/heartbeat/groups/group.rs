//! One group and its scripts: acquired left to right, released right to left, one script at a time.

mod addresses;
mod stopping;

use super::peer::{Claim, ClaimState};
use super::readiness::Unready;
use crate::base::ids::{JobId, NodeName, ResourceName};
use crate::base::time::{Duration, Instant, Now, Wall};
use crate::conf::GroupSpec;
use crate::scripts::job::{Command, Exit, Outcome, Verb};
use crate::scripts::status::{is_starved, says_nothing, says_running, says_stopped};

/// Pause between two tries of a stop, as in heartbeat 3.0.6.
const STOP_AGAIN: Duration = Duration::from_secs(1);
/// Characters of what a script said last, in messages about it.
const LONGEST_LINE: usize = 200;
/// `status` that has not answered after this time counts as no answer.
const STATUS_LIMIT: Duration = Duration::from_secs(20);
/// An interface that is made anew is away for a moment: the node may have the group again after that time.
const WITHOUT_INTERFACE: Duration = Duration::from_secs(60);
/// Scripts that hold an address: their `start` on a running one announces it again.
pub const ADDRESS_SCRIPTS: [&str; 3] = ["IPaddr", "IPaddr2", "IPv6addr"];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Step {
    /// `status` before `start`: what runs already is not started again.
    Check,
    Start,
    Stop,
    /// `status` after a `stop` that failed: is it really still there?
    CheckStopped,
    /// `start` of a running address, so that its neighbours hear of it again.
    Announce,
    /// `start` of an address that went away by itself.
    SetAgain,
    /// `status` of what stands behind such an address: routes, rules or tunnels may have gone with it.
    LookBehind,
    /// `start` of what has gone with it.
    StartAgain,
}

impl Step {
    fn verb(self) -> Verb {
        match self {
            Self::Check | Self::CheckStopped | Self::LookBehind => Verb::Status,
            Self::Start | Self::Announce | Self::SetAgain | Self::StartAgain => Verb::Start,
            Self::Stop => Verb::Stop,
        }
    }

    /// The script of this step may bring something up that was down.
    fn starts(self) -> bool {
        match self {
            Self::Start | Self::Announce | Self::SetAgain | Self::StartAgain => true,
            Self::Check | Self::Stop | Self::CheckStopped | Self::LookBehind => false,
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
struct Busy {
    step: Step,
    /// Index of the resource.
    at: usize,
    /// `None` while waiting for `retry`, or until something may be started again.
    job: Option<JobId>,
    retry: Instant,
    tries: u32,
    /// The group is released as soon as the running script has ended.
    unwanted: bool,
    /// The reason when the group is released because it does not work here.
    failure: Option<String>,
    /// The first resource of a restart in place. Those before it run on.
    restart: Option<usize>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum State {
    Stopped,
    Busy(Busy),
    Running,
    Blocked,
}

/// The result of the scripts of a group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Done {
    Acquired,
    /// The group could not be started here and is released again.
    Failed {
        why: String,
    },
    Released,
    /// A part of the group was restarted in place.
    Restarted,
    /// A restart in place failed. The group stays as it is, since no other node can have it.
    Limping {
        why: String,
    },
    /// An address that had gone is there again.
    Restored,
    /// A stop script fails and the resource is still there.
    Blocked {
        why: String,
    },
}

/// Scripts that groups have ordered, with the current time and the time limit.
#[derive(Debug)]
pub struct ScriptQueue {
    pub now: Now,
    pub limit: Duration,
    pub next_job: u64,
    /// Nothing is started, since this node slept and does not know yet what the others have.
    pub no_starts: bool,
    pub orders: Vec<(JobId, Command)>,
}

impl ScriptQueue {
    pub(super) fn order(&mut self, command: Command) -> JobId {
        self.next_job += 1;
        let job = JobId(self.next_job);
        self.orders.push((job, command));
        job
    }
}

#[derive(Debug)]
pub struct Group {
    pub spec: GroupSpec,
    state: State,
    /// When `state` last changed.
    pub since: Instant,
    pub unready: Option<Unready>,
    /// This node has just become ready for it, and it prefers this node.
    pub homesick: bool,
    /// A command has moved it away from this node.
    pub sent_away: bool,
    /// The node that was seen to serve it last.
    pub server: Option<NodeName>,
    /// When the last node stopped serving it; `None` while one has it running.
    pub unserved: Option<Instant>,
    /// When the present claim was made. `place::keeper` compares it.
    stamp: u64,
    /// The node that the group was released for, and how long we wait until that node claims it.
    pub moving: Option<(NodeName, Instant)>,
    pub failures: u32,
    /// When the group failed here.
    pub failed_at: Option<Instant>,
    /// It failed in a takeover from this node. If that was only cut off, the cut may have been the cause.
    pub failed_without: Option<NodeName>,
    /// The time after which `failed_at` is forgotten.
    pub forget_after: Option<Duration>,
    /// Moments of repairs in place, the oldest first.
    pub repairs: Vec<Instant>,
    /// Why the group does not work here, while it is handed over to a node of 3.0.6. After the move it counts as failed
    /// here.
    pub condemned: Option<String>,
    /// The reason of the last repair that was asked for and not done.
    pub unrepaired: Option<String>,
    /// When and why the group last failed here.
    pub failure: Option<(Wall, String)>,
    /// The last thing that happened to the group here, and why.
    pub last: String,
    /// Why the present script could not be run. It is tried again.
    pub hindered: Option<String>,
    /// The other node that had the group last. None while this node has it.
    pub had_by: Option<NodeName>,
    /// Another node claims the group too.
    pub contested: bool,
    /// A living peer claimed the group at the last look.
    pub claimed: bool,
    /// When the last such claim was dropped. A third node may have the group since.
    pub passed_on: Option<Instant>,
    /// Legacy mode: how long we wait for the answer of the node that has the group.
    pub asking: Option<Instant>,
    /// Legacy mode: the node that is told when the group is released.
    pub asked_by: Option<NodeName>,
    /// The group as haresources has it since a reload. It holds from the next start on.
    pub next_spec: Option<GroupSpec>,
    /// haresources no longer has the group. It is forgotten when it is stopped.
    pub removed: bool,
    /// The group ran here before heartbeat was started again. Any of its resources may be up until it is acquired or
    /// stopped.
    adopting: bool,
    /// When the kernel has dropped the addresses of the group, which nobody renews. The other nodes may have it from then
    /// on.
    lost: Option<Instant>,
    /// The moment of `lost` has come.
    offered: bool,
}

impl Group {
    pub fn new(spec: GroupSpec, now: Instant) -> Self {
        Self {
            spec,
            state: State::Stopped,
            since: now,
            unserved: Some(now),
            server: None,
            unready: None,
            sent_away: false,
            homesick: false,
            stamp: 0,
            moving: None,
            failures: 0,
            failed_at: None,
            failed_without: None,
            forget_after: None,
            repairs: Vec::new(),
            condemned: None,
            unrepaired: None,
            failure: None,
            last: String::new(),
            hindered: None,
            had_by: None,
            contested: false,
            claimed: false,
            passed_on: None,
            asking: None,
            asked_by: None,
            next_spec: None,
            removed: false,
            adopting: false,
            lost: None,
            offered: false,
        }
    }

    pub fn key(&self) -> &ResourceName {
        self.spec.key()
    }

    /// Starts what does not run yet. Only from `stopped`.
    pub fn acquire(&mut self, scripts: &mut ScriptQueue, why: &str) {
        if self.state != State::Stopped {
            return;
        }
        log::info!("group {}: acquiring it ({why})", self.key());
        self.last = format!("acquired: {why}");
        self.moving = None;
        self.unready = None;
        self.sent_away = false;
        self.homesick = false;
        self.stamp = scripts.now.wall.0;
        self.begin(scripts, 0);
    }

    /// Takes up a group that ran here before heartbeat was started again.
    pub fn adopt(&mut self, scripts: &mut ScriptQueue) {
        self.adopting = true;
        self.acquire(scripts, "it ran here before heartbeat was started again");
    }

    /// The last resource that may be up, when the scripts got as far as `at`.
    fn last_begun(&self, at: usize) -> usize {
        if self.adopting {
            self.spec.resources.len() - 1
        } else {
            at
        }
    }

    /// Stops everything, after the script that runs now.
    pub fn release(&mut self, scripts: &mut ScriptQueue, why: &str) {
        match &mut self.state {
            State::Stopped => return,
            State::Busy(busy) => match busy.step {
                // A restart in place becomes a stop of the whole group.
                Step::Stop | Step::CheckStopped if busy.restart.is_some() => busy.restart = None,
                Step::Stop | Step::CheckStopped => return,
                Step::Check | Step::Start | Step::Announce | Step::SetAgain | Step::LookBehind | Step::StartAgain => {
                    if busy.unwanted {
                        return;
                    }
                    busy.unwanted = true;
                    self.go_on(scripts);
                }
            },
            State::Running | State::Blocked => {
                let last = self.spec.resources.len() - 1;
                self.go(scripts, Step::Stop, last, None);
            }
        }
        log::info!("group {}: releasing it ({why})", self.key());
        self.last = format!("released: {why}");
    }

    /// Announces the addresses of a running group again.
    pub fn announce(&mut self, scripts: &mut ScriptQueue) {
        if self.state == State::Running
            && let Some(at) = self.address_after(0)
        {
            self.go(scripts, Step::Announce, at, None);
        }
    }

    /// Starts a resource that does not run yet. An address is started without asking for its status first: `start` on a
    /// running one does no harm, and each further script would be time without the address.
    fn begin(&mut self, scripts: &mut ScriptQueue, at: usize) {
        let is_address = ADDRESS_SCRIPTS.contains(&self.spec.resources[at].script.as_str());
        let step = if is_address && !self.adopting {
            Step::Start
        } else {
            Step::Check
        };
        self.go(scripts, step, at, None);
    }

    fn address_after(&self, from: usize) -> Option<usize> {
        (from..self.spec.resources.len()).find(|i| ADDRESS_SCRIPTS.contains(&self.spec.resources[*i].script.as_str()))
    }

    fn go(&mut self, scripts: &mut ScriptQueue, step: Step, at: usize, failure: Option<String>) {
        // A group that another node claims too is only looked at until one of both has let go.
        let held = step.starts() && (scripts.no_starts || (self.adopting && self.contested));
        let job = (!held).then(|| self.order(scripts, step, at));
        self.state = State::Busy(Busy {
            step,
            at,
            job,
            retry: Instant::NEVER,
            tries: 0,
            unwanted: false,
            failure,
            restart: None,
        });
        self.hindered = None;
        self.since = scripts.now.mono;
    }

    /// Stops and starts the resources of a running group from `from` on. Those before it run on.
    pub fn restart(&mut self, scripts: &mut ScriptQueue, from: usize, why: &str) {
        if self.state != State::Running {
            return;
        }
        log::warn!(
            "group {}: restarting {} in place ({why})",
            self.key(),
            self.spec.resources[from].name
        );
        self.last = format!("restarted in place: {why}");
        let last = self.spec.resources.len() - 1;
        self.go_restarting(scripts, Step::Stop, last, Some(from));
    }

    fn go_restarting(&mut self, scripts: &mut ScriptQueue, step: Step, at: usize, from: Option<usize>) {
        self.go(scripts, step, at, None);
        if let State::Busy(busy) = &mut self.state {
            busy.restart = from;
        }
    }

    /// Stops a running group that does not work here, so that another node can have it.
    pub fn give_up(&mut self, scripts: &mut ScriptQueue, why: String) {
        if self.state != State::Running {
            return;
        }
        log::error!("CRIT: group {}: Giving up resources due to failure: {why}", self.key());
        self.last = format!("giving up: {why}");
        let last = self.spec.resources.len() - 1;
        self.go(scripts, Step::Stop, last, Some(why));
    }

    /// Begins the step that was held back while nothing might be started. A group that is no longer wanted here is stopped.
    pub fn go_on(&mut self, scripts: &mut ScriptQueue) {
        let State::Busy(busy) = &self.state else { return };
        // A start that could not run is repeated by `timer`, after its pause.
        let pauses = busy.retry != Instant::NEVER && !busy.unwanted;
        if busy.job.is_some() || !busy.step.starts() || pauses {
            return;
        }
        let (step, at, failure, restart) = (busy.step, busy.at, busy.failure.clone(), busy.restart);
        if busy.unwanted {
            return self.go(scripts, Step::Stop, self.last_up(step, at), failure);
        }
        self.go(scripts, step, at, failure);
        if let State::Busy(busy) = &mut self.state {
            busy.restart = restart;
        }
    }

    /// The resource at which a stop begins that takes the place of this step.
    fn last_up(&self, step: Step, at: usize) -> usize {
        match step {
            Step::Announce | Step::SetAgain | Step::LookBehind | Step::StartAgain => self.spec.resources.len() - 1,
            Step::Check | Step::Start | Step::Stop | Step::CheckStopped => self.last_begun(at),
        }
    }

    fn order(&self, scripts: &mut ScriptQueue, step: Step, at: usize) -> JobId {
        let verb = step.verb();
        scripts.order(Command {
            resource: self.spec.resources[at].clone(),
            verb,
            limit: match verb {
                Verb::Status => STATUS_LIMIT.min(scripts.limit),
                Verb::Start | Verb::Stop => scripts.limit,
            },
        })
    }

    fn settle(&mut self, now: Instant, state: State) {
        if matches!(state, State::Stopped | State::Blocked) {
            self.lost = None;
            self.offered = false;
        }
        self.hindered = None;
        self.state = state;
        self.since = now;
    }

    /// When `timer` is due.
    pub fn deadline(&self) -> Instant {
        let offer = self.lost.filter(|_| !self.offered).unwrap_or(Instant::NEVER);
        match &self.state {
            State::Busy(busy) => busy.retry.min(offer),
            State::Stopped | State::Running | State::Blocked => offer,
        }
    }

    /// Repeats a stop whose pause is over.
    pub fn timer(&mut self, scripts: &mut ScriptQueue) {
        if self.lost.is_some_and(|until| until <= scripts.now.mono) && !self.offered {
            log::error!(
                "group {}: the kernel has dropped its addresses; another node may have it",
                self.key()
            );
            self.offered = true;
        }
        let State::Busy(busy) = &self.state else { return };
        if busy.retry > scripts.now.mono {
            return;
        }
        if busy.step.starts() && (scripts.no_starts || self.contested) {
            // `go_on` begins it.
            if let State::Busy(busy) = &mut self.state {
                busy.retry = Instant::NEVER;
            }
            return;
        }
        let job = self.order(scripts, busy.step, busy.at);
        if let State::Busy(busy) = &mut self.state {
            busy.job = Some(job);
            busy.retry = Instant::NEVER;
        }
    }

    pub fn waits_for(&self, job: JobId) -> bool {
        matches!(&self.state, State::Busy(busy) if busy.job == Some(job))
    }

    /// Takes the next step after a script of this group has ended. With `patient` a stop that fails is repeated without end.
    /// With `alone` no other node could have the group.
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
            Step::Check | Step::Start | Step::Announce | Step::SetAgain | Step::LookBehind | Step::StartAgain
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
                    "CRIT: group {}: {why}; no other node can have the group, what runs of it stays up",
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
            Step::SetAgain if ok => self.look_behind(scripts, busy.at),
            // It may run all the same: some old scripts fail to start what runs, and have a wrong status.
            Step::StartAgain => {
                if !ok {
                    log::error!(
                        "group {}: start of {resource}, which had gone with the address, {}; going on",
                        self.key(),
                        how(outcome)
                    );
                }
                self.look_behind(scripts, busy.at)
            }
            Step::LookBehind => {
                let is_down =
                    |code| says_stopped(code, &outcome.output) && !says_nothing(&outcome.exit, &outcome.output);
                if !matches!(outcome.exit, Exit::Code(code) if is_down(code)) {
                    return self.look_behind(scripts, busy.at);
                }
                log::warn!(
                    "group {}: {resource} has gone with the address; starting it again",
                    self.key()
                );
                self.go(scripts, Step::StartAgain, busy.at, None);
                None
            }
            Step::SetAgain => {
                let why = format!("start of {resource}, which had gone, {}", how(outcome));
                self.forget_after = Some(WITHOUT_INTERFACE);
                self.give_back(scripts, self.spec.resources.len() - 1, why)
            }
            Step::Stop => self.stop_ended(scripts, &busy, outcome),
            Step::CheckStopped => self.stop_checked(scripts, &busy, outcome, patient),
        }
    }

    /// The machine had no process, memory or descriptor for a script that was to start something, or to look before that.
    /// Another node has the group then; without one it is tried again.
    fn not_begun(&mut self, scripts: &mut ScriptQueue, busy: Busy, outcome: &Outcome, alone: bool) -> Option<Done> {
        let resource = &self.spec.resources[busy.at].name;
        let why = format!("{} of {resource} {}", busy.step.verb().as_str(), how(outcome));
        if alone {
            log::error!(
                "group {}: {why}; trying again, since no other node can have it",
                self.key()
            );
            self.try_again(scripts.now.mono, busy, why);
            return None;
        }
        let script_ran = busy.step == Step::Start && !matches!(outcome.exit, Exit::NotStarted(_));
        if self.adopting || script_ran || busy.step == Step::SetAgain {
            return self.give_back(scripts, self.last_up(busy.step, busy.at), why);
        }
        log::error!("CRIT: group {}: Giving up resources due to failure: {why}", self.key());
        self.last = format!("giving up: {why}");
        // Nothing of this resource was begun. Its stop would have to wait until the machine has processes again.
        let begun = Busy {
            failure: Some(why),
            restart: None,
            ..busy
        };
        self.previous_resource(scripts, &begun)
    }

    fn try_again(&mut self, now: Instant, busy: Busy, why: String) {
        self.hindered = Some(why);
        self.state = State::Busy(Busy {
            job: None,
            retry: now + STOP_AGAIN,
            ..busy
        });
    }

    /// After an address was set again: looks at what stands behind `at` in the line.
    fn look_behind(&mut self, scripts: &mut ScriptQueue, at: usize) -> Option<Done> {
        let is_address = |i: &usize| ADDRESS_SCRIPTS.contains(&self.spec.resources[*i].script.as_str());
        let next = (at + 1..self.spec.resources.len()).find(|i| !is_address(i));
        if let Some(next) = next {
            self.go(scripts, Step::LookBehind, next, None);
            return None;
        }
        self.settle(scripts.now.mono, State::Running);
        Some(Done::Restored)
    }

    fn next_resource(&mut self, scripts: &mut ScriptQueue, busy: &Busy) -> Option<Done> {
        let next = busy.at + 1;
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
            self.settle(scripts.now.mono, State::Running);
            return Some(Done::Restarted);
        }
        log::info!("group {}: acquired", self.key());
        self.failures = 0;
        self.adopting = false;
        self.settle(scripts.now.mono, State::Running);
        Some(Done::Acquired)
    }

    fn previous_resource(&mut self, scripts: &mut ScriptQueue, busy: &Busy) -> Option<Done> {
        if busy.restart == Some(busy.at) {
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

    /// Stops again what was begun, after a start that failed.
    fn give_back(&mut self, scripts: &mut ScriptQueue, at: usize, why: String) -> Option<Done> {
        log::error!("CRIT: group {}: Giving up resources due to failure: {why}", self.key());
        self.last = format!("giving up: {why}");
        self.go(scripts, Step::Stop, self.last_begun(at), Some(why));
        None
    }

    /// The claim that we tell the other nodes.
    pub fn claim(&self) -> Option<Claim> {
        let state = match &self.state {
            State::Busy(_) if self.offered => ClaimState::Failed,
            State::Busy(busy) => match busy.step {
                Step::Check | Step::Start if busy.unwanted => ClaimState::Stopping,
                Step::Check | Step::Start => ClaimState::Starting,
                Step::Announce | Step::SetAgain | Step::LookBehind | Step::StartAgain => match busy.unwanted {
                    true => ClaimState::Stopping,
                    false => ClaimState::Running,
                },
                // A restart in place: the group goes to no other node.
                Step::Stop | Step::CheckStopped if busy.restart.is_some() => ClaimState::Starting,
                Step::Stop | Step::CheckStopped => ClaimState::Stopping,
            },
            State::Running => ClaimState::Running,
            State::Blocked => ClaimState::Blocked,
            State::Stopped => match (&self.moving, self.failed_at, &self.unready) {
                (Some((to, _)), ..) => ClaimState::Moving(to.clone()),
                (None, Some(_), _) => ClaimState::Failed,
                (None, None, Some(unready)) => {
                    return Some(Claim {
                        state: ClaimState::Failed,
                        stamp: unready.since.0,
                    });
                }
                (None, None, None) => return None,
            },
        };
        Some(Claim {
            state,
            stamp: self.stamp,
        })
    }

    pub fn is_stopped(&self) -> bool {
        self.state == State::Stopped
    }

    pub fn is_running(&self) -> bool {
        self.claim().is_some_and(|c| c.state == ClaimState::Running)
    }

    /// The group runs, and none of its scripts is at work.
    pub fn is_idle(&self) -> bool {
        self.state == State::Running
    }

    /// Scripts of the group are at work, or about to be.
    pub fn is_busy(&self) -> bool {
        matches!(self.state, State::Busy(_))
    }

    /// The group is starting or running here, and not about to be stopped.
    pub fn is_wanted_here(&self) -> bool {
        self.wanted_claim().is_some()
    }

    /// The claim of a group that is wanted here.
    pub fn wanted_claim(&self) -> Option<Claim> {
        self.claim()
            .filter(|c| matches!(c.state, ClaimState::Starting | ClaimState::Running))
    }

    pub fn forget_failures(&mut self) {
        self.failures = 0;
        self.failed_at = None;
        self.failed_without = None;
        self.forget_after = None;
        self.repairs.clear();
        self.condemned = None;
        self.unrepaired = None;
    }

    /// When the failure here is forgotten by itself.
    pub fn forgotten_at(&self) -> Instant {
        match (self.failed_at, self.forget_after) {
            (Some(at), Some(after)) => at + after,
            (None, _) | (_, None) => Instant::NEVER,
        }
    }

    /// The word for `cl_status`.
    pub fn word(&self) -> &'static str {
        match self.claim().map(|c| c.state) {
            None | Some(ClaimState::Moving(_)) => "stopped",
            Some(ClaimState::Starting) => "starting",
            Some(ClaimState::Running) => "running",
            Some(ClaimState::Stopping) => "stopping",
            Some(ClaimState::Blocked) => "blocked",
            Some(ClaimState::Failed) => "failed",
        }
    }
}

/// Neither the exit status nor the words of such a script say anything of the service.
fn was_kept_from_running(outcome: &Outcome) -> bool {
    matches!(outcome.exit, Exit::NotStarted(_)) || is_starved(&outcome.output)
}

fn how(outcome: &Outcome) -> String {
    if was_kept_from_running(outcome) && !matches!(outcome.exit, Exit::NotStarted(_)) {
        return "could not run its commands for want of processes, memory or descriptors".to_owned();
    }
    match &outcome.exit {
        Exit::Code(code) => {
            let last = outcome.output.lines().map(str::trim).rfind(|line| !line.is_empty());
            let said = last.map_or(String::new(), |line| {
                format!(": {}", line.chars().take(LONGEST_LINE).collect::<String>())
            });
            format!(
                "failed with exit code {code} after {} ms{said}",
                outcome.took.as_millis()
            )
        }
        Exit::Signal(signal) => format!("was killed by signal {signal}"),
        Exit::TimedOut => format!("took longer than {} s and was killed", outcome.took.as_secs()),
        Exit::CannotRun(why) | Exit::NotStarted(why) => format!("could not be run: {why}"),
    }
}

#[cfg(test)]
mod tests;
