//! One group and its scripts. Resources are started left to right and stopped right to left, one script at a time.

mod addresses;
mod change;
mod claim;
mod grant;
mod inheritance;
mod outcome;
mod stopping;

use self::grant::Grant;
use super::carrier::Carrier;
use super::clock::Clock;
use super::gate::{Obstacle, Permit};
use super::health::Trouble;
use super::readiness::Unready;
use super::strays::StrayCheck;
use ha_base::ids::{JobId, NodeName, ResourceName};
use ha_base::problem::IN_STATE;
use ha_base::time::{Duration, Instant, Now, Wall};
use ha_conf::{GroupSpec, ResourceSpec};
use ha_scripts::job::{Command, Verb};

/// The timeout for `status`.
const STATUS_LIMIT: Duration = Duration::from_secs(20);
/// Scripts that manage an address. Running `start` on an existing address announces it again.
pub const ADDRESS_SCRIPTS: [&str; 3] = ["IPaddr", "IPaddr2", "IPv6addr"];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Step {
    /// `status` before `start`, so that a running resource is not started again.
    Check,
    Start,
    Stop,
    /// `status` after a failed `stop`, to see whether the resource is really still running.
    CheckStopped,
    /// `start` on an existing address, to announce it to the neighbours again.
    Announce,
    /// `start` on an address that has disappeared.
    SetAgain,
    /// `status` of the resources after such an address, because routes, rules or tunnels may have been lost with it.
    CheckRest,
    /// `start` of a resource that was lost with the address.
    StartAgain,
    /// `status` of a resource that a reload has added to the running group.
    CheckNew,
    /// `start` of such a resource.
    StartNew,
}

impl Step {
    fn verb(self) -> Verb {
        match self {
            Self::Check | Self::CheckStopped | Self::CheckRest | Self::CheckNew => Verb::Status,
            Self::Start | Self::Announce | Self::SetAgain | Self::StartAgain | Self::StartNew => Verb::Start,
            Self::Stop => Verb::Stop,
        }
    }

    /// Whether this step's script may start something that was down.
    fn starts(self) -> bool {
        match self {
            Self::Start | Self::Announce | Self::SetAgain | Self::StartAgain | Self::StartNew => true,
            Self::Check | Self::Stop | Self::CheckStopped | Self::CheckRest | Self::CheckNew => false,
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
struct Busy {
    step: Step,
    /// Index of the resource.
    at: usize,
    /// The running script: that of `step`, or a cancelled [`StrayCheck`] that precedes it. `None` while waiting for
    /// `retry`, or for a permit.
    job: Option<JobId>,
    retry: Instant,
    tries: u32,
    /// The group is released as soon as the running script has finished.
    unwanted: bool,
    /// The reason, if the group is being released because it does not work here.
    failure: Option<String>,
    /// The first resource of a restart in place. The resources before it keep running.
    restart: Option<usize>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum State {
    Stopped,
    Busy(Busy),
    Running,
    Blocked,
    /// A daemon that was killed held the group, so any of its resources may still be running.
    Leftover,
}

/// The result of a group's scripts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Done {
    Acquired,
    /// The group could not be started here, and has been released again.
    Failed {
        why: String,
    },
    Released,
    /// Part of the group was restarted in place.
    Restarted,
    /// A restart in place failed. The group is left as it is, because there is no failover target.
    Limping {
        why: String,
    },
    /// A lost address has been restored.
    Restored,
    /// A step of the change after a reload, or a check after a link returned, is complete.
    Changed,
    /// A stop script keeps failing, and the resource is still running.
    Blocked {
        why: String,
    },
}

/// The node for which a group is reserved once it has been released.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NextOwner {
    /// The best other node that is ready.
    Successor,
    /// This node, unless another one has taken the group over.
    ThisNode,
}

/// The scripts that groups have requested, with the current time and the timeout.
#[derive(Debug)]
pub struct ScriptQueue {
    pub now: Now,
    pub limit: Duration,
    pub next_job: u64,
    /// The quorum protocol is enforced.
    pub needs_grants: bool,
    /// The round of the latest claim that needed a grant.
    pub round: u64,
    /// The running `status` of a service whose group is on another node.
    pub stray_check: Option<StrayCheck>,
    pub aborts: Vec<JobId>,
    pub orders: Vec<(JobId, Command)>,
}

impl ScriptQueue {
    pub(super) fn order(&mut self, command: Command) -> JobId {
        self.next_job += 1;
        let job = JobId(self.next_job);
        self.orders.push((job, command));
        job
    }

    /// Aborts the check for a stray copy of any of these resources, and returns its job.
    fn cancel_stray_check(&mut self, resources: &[ResourceSpec]) -> Option<JobId> {
        let check = self.stray_check.as_ref();
        let job = check.filter(|c| resources.iter().any(|r| r.name == c.resource))?.job;
        self.aborts.push(job);
        Some(job)
    }
}

#[derive(Debug)]
pub struct Group {
    pub spec: GroupSpec,
    state: State,
    /// When `state` last changed.
    pub since: Instant,
    pub unready: Option<Unready>,
    pub carrier: Carrier,
    pub next_owner: Option<NextOwner>,
    /// The group prefers this node, which has just become ready for it.
    pub wants_failback: bool,
    /// A command has moved the group away from this node.
    pub sent_away: bool,
    /// The node that was last seen serving the group.
    pub server: Option<NodeName>,
    /// When the last node stopped serving the group, or `None` while a node is running it.
    pub unserved: Option<Instant>,
    /// When the current claim was made. `place::keeper` compares it.
    stamp: u64,
    /// The node that the group was released for, and the deadline for that node to claim it.
    pub moving: Option<(NodeName, Instant)>,
    pub failures: u32,
    /// When the group failed here.
    pub failed_at: Option<Instant>,
    /// The group failed here, and has not been offered to a 3.0.6 peer yet.
    pub is_unoffered: bool,
    /// The group failed here during a takeover from this node. If that node was merely unreachable, the partition may
    /// have been the cause.
    pub failed_without: Option<NodeName>,
    /// How long until `failed_at` expires.
    pub forget_after: Option<Duration>,
    /// The times of restarts in place, oldest first.
    pub repairs: Vec<Instant>,
    /// Why the group does not work here, while it is being handed over to a 3.0.6 node. After the move, it is recorded
    /// as failed here.
    pub condemned: Option<String>,
    /// The reason for the last repair request that was not carried out.
    pub unrepaired: Option<String>,
    pub trouble: Option<Trouble>,
    /// When and why the group last failed here.
    pub failure: Option<(Wall, String)>,
    /// The last event for the group on this node, and its reason.
    pub last: String,
    /// Why the current script could not be run. It will be retried.
    pub hindered: Option<String>,
    /// The peer that last had the group, or `None` while this node has it.
    pub had_by: Option<NodeName>,
    /// Another node also claims the group.
    pub contested: bool,
    /// A live peer claimed the group at the last evaluation.
    pub claimed: bool,
    /// When the last such claim was dropped. A third node may have taken the group since.
    pub passed_on: Option<Instant>,
    /// Until this time, another node may still assume that the group is for it to start.
    pub not_before: Instant,
    /// Legacy mode: the deadline for the reply from the node that has the group.
    pub asking: Option<Instant>,
    /// Legacy mode: the node to notify when the group has been released.
    pub asked_by: Option<NodeName>,
    /// The group's line after a reload, until `spec` has been changed to match it.
    pub next_spec: Option<GroupSpec>,
    /// A reload has changed the line, and not all peers have confirmed that yet.
    pub edited: bool,
    /// Why one of the resources of this stopped group may be running in another group.
    pub held_back: Option<Obstacle>,
    /// A resource that could not be started or stopped after a reload, and why.
    pub change_failure: Option<(ResourceSpec, String)>,
    /// The interface of one of its addresses was down, and the resources after that address have yet to be checked.
    pub link_returned: bool,
    /// The current check of those resources follows the loss of the address itself.
    address_restored: bool,
    /// Resources that were stopped only because an outgoing one precedes them, and have not been started again.
    interrupted: Vec<ResourceSpec>,
    /// The current restart in place only stops resources.
    shrinking: bool,
    /// The group is no longer in haresources, and is discarded once it has stopped.
    pub removed: bool,
    /// The group was running here before heartbeat restarted. Any of its resources may be up until it is acquired or
    /// stopped.
    adopting: bool,
    /// When the group's unrenewed leases expire in the kernel. Other nodes may take the group from then on.
    lost: Option<Instant>,
    /// The time in `lost` has passed.
    offered: bool,
    grant: Grant,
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
            carrier: Carrier::default(),
            next_owner: None,
            sent_away: false,
            wants_failback: false,
            stamp: 0,
            moving: None,
            failures: 0,
            failed_at: None,
            is_unoffered: false,
            failed_without: None,
            forget_after: None,
            repairs: Vec::new(),
            condemned: None,
            unrepaired: None,
            trouble: None,
            failure: None,
            last: String::new(),
            hindered: None,
            had_by: None,
            contested: false,
            claimed: false,
            passed_on: None,
            not_before: now,
            asking: None,
            asked_by: None,
            next_spec: None,
            edited: false,
            held_back: None,
            change_failure: None,
            link_returned: false,
            address_restored: false,
            interrupted: Vec::new(),
            shrinking: false,
            removed: false,
            adopting: false,
            lost: None,
            offered: false,
            grant: Grant::default(),
        }
    }

    pub fn key(&self) -> &ResourceName {
        self.spec.key()
    }

    /// Starts the resources that are not running yet. Does nothing unless the group is stopped or a leftover.
    pub fn acquire(&mut self, _: Permit, scripts: &mut ScriptQueue, why: &str) {
        self.adopt(scripts, why);
    }

    /// The same for a group that the other nodes already regard as ours, so that it cannot be refused. Its start
    /// scripts still need permits.
    pub fn adopt(&mut self, scripts: &mut ScriptQueue, why: &str) {
        match self.state {
            State::Stopped => {}
            State::Leftover => self.adopting = true,
            State::Busy(_) | State::Running | State::Blocked => return,
        }
        log::info!("group {}: acquiring it ({why})", self.key());
        self.last = format!("acquired: {why}");
        self.moving = None;
        self.next_owner = None;
        self.unready = None;
        self.sent_away = false;
        self.wants_failback = false;
        self.stamp = scripts.now.wall.0;
        self.request_grant(scripts);
        self.begin(scripts, 0);
    }

    /// The last resource that may be up if the scripts got as far as `at`.
    fn last_begun(&self, at: usize) -> usize {
        if self.adopting {
            self.spec.resources.len() - 1
        } else {
            at
        }
    }

    /// Stops all resources, after the current script has finished.
    pub fn release(&mut self, scripts: &mut ScriptQueue, why: &str) {
        match &mut self.state {
            State::Stopped => return,
            State::Busy(busy) => match busy.step {
                // A restart in place becomes a stop of the whole group.
                Step::Stop | Step::CheckStopped if busy.restart.is_some() => busy.restart = None,
                Step::Stop | Step::CheckStopped => return,
                Step::Check
                | Step::Start
                | Step::Announce
                | Step::SetAgain
                | Step::CheckRest
                | Step::StartAgain
                | Step::CheckNew
                | Step::StartNew => {
                    if busy.unwanted {
                        return;
                    }
                    busy.unwanted = true;
                    self.stop_if_unwanted(scripts);
                }
            },
            State::Running | State::Blocked | State::Leftover => {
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

    /// Starts a resource that is not running yet. An address is started without a status check, because `start` is
    /// harmless on an existing address and every extra script adds downtime.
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
        let held = step.starts() || (self.grant.awaited.is_some() && step != Step::Stop);
        let check = match self.state {
            State::Stopped => scripts.cancel_stray_check(&self.spec.resources),
            State::Busy(_) | State::Running | State::Blocked | State::Leftover => None,
        };
        let job = check.or_else(|| (!held).then(|| self.order(scripts, step, at)));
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

    /// Restarts the resources of a running group, beginning at `from`. The resources before it keep running.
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
        self.shrinking = false;
        let last = self.spec.resources.len() - 1;
        self.go_restarting(scripts, Step::Stop, last, Some(from));
    }

    fn go_restarting(&mut self, scripts: &mut ScriptQueue, step: Step, at: usize, from: Option<usize>) {
        self.go(scripts, step, at, None);
        if let State::Busy(busy) = &mut self.state {
            busy.restart = from;
        }
    }

    /// Stops a running group that does not work here, so that another node can take it.
    pub fn give_up(&mut self, scripts: &mut ScriptQueue, why: String) {
        if self.state != State::Running {
            return;
        }
        log::error!(target: IN_STATE, "CRIT: group {}: Giving up resources due to failure: {why}", self.key());
        self.last = format!("giving up: {why}");
        let last = self.spec.resources.len() - 1;
        self.go(scripts, Step::Stop, last, Some(why));
    }

    /// Whether the next script waits only for a permit. Every start script does.
    pub fn awaits_permit(&self) -> bool {
        matches!(&self.state, State::Busy(busy) if busy.job.is_none() && busy.retry == Instant::NEVER)
    }

    /// Orders the script that has been waiting for this permit.
    pub fn run_next(&mut self, _: Permit, scripts: &mut ScriptQueue) {
        self.run_step(scripts);
    }

    fn run_step(&mut self, scripts: &mut ScriptQueue) {
        let State::Busy(Busy { step, at, .. }) = self.state else {
            return;
        };
        let job = self.order(scripts, step, at);
        if let State::Busy(busy) = &mut self.state {
            busy.job = Some(job);
        }
    }

    /// Stops a group that is no longer wanted here, unless it has to wait for a running script.
    fn stop_if_unwanted(&mut self, scripts: &mut ScriptQueue) {
        if let State::Busy(busy) = &self.state
            && busy.unwanted
            && busy.job.is_none()
            && !matches!(busy.step, Step::Stop | Step::CheckStopped)
        {
            self.go(
                scripts,
                Step::Stop,
                self.last_up(busy.step, busy.at),
                busy.failure.clone(),
            );
        }
    }

    /// Ends the wait for this check, if it has delayed a step.
    pub fn stray_check_ended(&mut self, scripts: &mut ScriptQueue, job: JobId) {
        if let State::Busy(busy) = &mut self.state
            && busy.job.take_if(|running| *running == job).is_some()
        {
            self.stop_if_unwanted(scripts);
        }
    }

    /// The resource at which a stop would begin if it replaced this step.
    fn last_up(&self, step: Step, at: usize) -> usize {
        match step {
            Step::Announce | Step::SetAgain | Step::CheckRest | Step::StartAgain | Step::CheckNew | Step::StartNew => {
                self.spec.resources.len() - 1
            }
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
        if state == State::Stopped {
            self.grant = Grant::default();
        }
        if matches!(state, State::Stopped | State::Blocked) {
            self.lost = None;
            self.offered = false;
            self.change_failure = None;
            self.interrupted.clear();
            self.trouble = None;
        }
        self.hindered = None;
        self.state = state;
        self.since = now;
    }

    /// Retries a script whose delay has expired.
    pub fn timer(&mut self, scripts: &mut ScriptQueue, clock: &Clock) {
        if !self.offered && self.lost.is_some_and(|until| clock.has_passed(until)) {
            log::error!(
                "group {}: the kernel has dropped its addresses; another node may have it",
                self.key()
            );
            self.offered = true;
        }
        let State::Busy(busy) = &mut self.state else { return };
        if clock.has_passed(busy.retry) {
            busy.retry = Instant::NEVER;
            if !busy.step.starts() {
                self.run_step(scripts);
            }
        }
    }

    pub fn waits_for(&self, job: JobId) -> bool {
        matches!(&self.state, State::Busy(busy) if busy.job == Some(job))
    }

    pub fn is_stopped(&self) -> bool {
        self.state == State::Stopped
    }

    /// Whether the group is running and none of its scripts is in progress.
    pub fn is_idle(&self) -> bool {
        self.state == State::Running
    }

    /// Whether any of the group's scripts is in progress or pending.
    pub fn is_busy(&self) -> bool {
        matches!(self.state, State::Busy(_))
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

    /// When the failure on this node expires.
    pub fn forgotten_at(&self) -> Instant {
        match (self.failed_at, self.forget_after) {
            (Some(at), Some(after)) => at + after,
            (None, _) | (_, None) => Instant::NEVER,
        }
    }
}

#[cfg(test)]
mod tests;
