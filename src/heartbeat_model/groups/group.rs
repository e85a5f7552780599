//! One group on this node: a list of resources, and a goal for them.
//!
//! * `members`: the state of each resource, and the order of the scripts
//! * `starting`, `stopping`: what the result of a script means; `job`: the attempts for one resource
//! * `progress`: running the scripts until the goal is reached
//! * `change`: the goals of a reload
//! * `order`: what the group does for the order of the lines; `storage`: what it knows about its disks
//! * `claim`, `inheritance`: the group as the other nodes and the next process see it

mod change;
mod claim;
mod inheritance;
mod job;
mod members;
mod order;
mod progress;
mod starting;
mod stop_times;
mod stopping;
mod storage;

pub use self::storage::may_use_storage;

use self::job::Job;
use self::members::Members;
use super::carrier::Carrier;
use super::clock::Clock;
use super::failures::Failures;
use super::gate::{Obstacle, Permit};
use super::health::Trouble;
use super::place::{NextOwner, Placement};
use super::readiness::Unready;
use super::scripts::ScriptQueue;
use super::turns::{Ordering, Position};
use ha_base::ids::ResourceName;
use ha_base::problem::IN_STATE;
use ha_base::time::{Instant, Now};
use ha_conf::{GroupSpec, ResourceSpec};
use std::rc::Rc;

/// Scripts that manage an address. Running `start` on an existing address announces it again.
pub const ADDRESS_SCRIPTS: [&str; 3] = ["IPaddr", "IPaddr2", "IPv6addr"];

pub fn is_address_script(resource: &ResourceSpec) -> bool {
    ADDRESS_SCRIPTS.contains(&resource.script.as_str())
}

/// Whether a `start` of the resource only repeats an announcement to the neighbours, if it is running already.
fn announces(resource: &ResourceSpec) -> bool {
    is_address_script(resource) || resource.script == "SendArp"
}

/// Whether the resources that follow this one may depend on it, and it on those that precede it. This includes storage.
pub fn is_service(resource: &ResourceSpec) -> bool {
    !announces(resource) && resource.address().is_none()
}

/// The address that such a script manages, as written in haresources.
fn leased_address(resource: &ResourceSpec) -> Option<&str> {
    let address = resource.args.first().filter(|_| is_address_script(resource));
    address.map(String::as_str)
}

/// What the group's scripts are running for. It decides what a failure means, and what the group claims meanwhile.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Goal {
    Acquire,
    /// With a reason, the group counts as failed on this node afterwards.
    Release(Option<String>),
    /// Stop some resources and start them again.
    Restart,
    /// Stop the resources that a reload has removed, and the services that follow them.
    Shrink,
    /// Start a resource that a reload has added.
    Extend,
    /// Stop the services while one on an earlier line is started or stopped, and then start them again.
    MakeWay,
    /// Add an address that has disappeared, and then do the same as [`Goal::Recheck`].
    Restore,
    /// Start the services that were lost with an address or a link, such as routes and tunnels.
    Recheck,
    /// Another node may have had the group, and taken over what is kept outside the nodes: neighbours' ARP caches, a
    /// cloud's routes, DNS records, disk reservations. Announce the addresses, and start the services that are down.
    Reclaim,
}

/// A check of a running group that waits for the gate, or for the group's scripts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum DueCheck {
    /// The interface of an address was down, and the kernel has removed its routes.
    AfterLinkReturned,
    /// See [`Goal::Reclaim`].
    Reclaim,
}

#[derive(Debug)]
enum State {
    Stopped,
    Busy(Goal, Job),
    Running,
    /// A resource cannot be stopped.
    Blocked,
    /// A daemon that was killed held the group, so any of its resources may still be running.
    Leftover,
}

/// The leases of the group's addresses.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum AddressLease {
    Renewed,
    /// The kernel removes the addresses by this time.
    Expiring(Instant),
    /// Other nodes may take the group.
    Expired,
    /// The group was given up, but the master is running scripts again. Other nodes wait until its services have stopped,
    /// or until the master stalls again. The addresses are not renewed, because another node may have them.
    Resumed,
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
    /// A lost address cannot be added yet. The rest of the group keeps running.
    NotRestored {
        address: String,
        why: String,
    },
    /// A step of the change after a reload, or a check after a link returned, is complete.
    Changed,
    /// A stop script keeps failing, and the resource is still running.
    Blocked {
        why: String,
    },
}

#[derive(Debug)]
pub struct Group {
    /// The group's line in haresources. After a reload, the members may differ from it for a while.
    pub spec: GroupSpec,
    members: Members,
    state: State,
    /// When `state` last changed.
    pub since: Instant,
    pub unready: Option<Unready>,
    pub carrier: Carrier,
    pub stop_times: stop_times::StopTimes,
    pub place: Placement,
    pub failures: Failures,
    /// When the current claim was made. `place::keeper` compares it.
    stamp: u64,
    pub trouble: Option<Trouble>,
    /// A resource has been left down since the group came here. Unlike `trouble`, no command clears this.
    has_limped: bool,
    /// The last event for the group on this node, and its reason.
    pub last: String,
    /// A reload has changed the line, and not all peers have confirmed that yet.
    pub edited: bool,
    /// Why one of the resources of this stopped group may be running in another group.
    pub held_back: Option<Obstacle>,
    /// A resource that could not be started or stopped after a reload, and why.
    pub change_failure: Option<(ResourceSpec, String)>,
    due_check: Option<DueCheck>,
    /// That check waits until this time.
    check_from: Instant,
    /// The group is no longer in haresources, and is discarded once it has stopped.
    pub removed: bool,
    /// [`super::maintenance::apply`] derives this from the marks.
    pub is_paused: bool,
    pub ordering: Ordering,
    pub position: Position,
    /// The positions of the earlier lines whose storage it needs.
    pub providers: Vec<usize>,
    storage_checks: storage::Checks,
    /// The DRBD resources of this line and its siblings.
    pub family_disks: Rc<[String]>,
    lease: AddressLease,
    /// The round and the time of a claim that the quorum protocol has not granted yet.
    awaited_grant: Option<(u64, Instant)>,
}

impl Group {
    pub fn new(spec: GroupSpec, now: Instant) -> Self {
        Self {
            members: Members::down(&spec.resources),
            position: Position::of(&spec),
            spec,
            state: State::Stopped,
            since: now,
            unready: None,
            carrier: Carrier::default(),
            stop_times: stop_times::StopTimes::default(),
            place: Placement {
                unserved: Some(now),
                next_owner: Some(NextOwner::WithSiblings),
                ..Placement::default()
            },
            failures: Failures::default(),
            stamp: 0,
            trouble: None,
            has_limped: false,
            last: String::new(),
            edited: false,
            held_back: None,
            change_failure: None,
            due_check: None,
            check_from: now,
            removed: false,
            is_paused: false,
            ordering: Ordering::None,
            providers: Vec::new(),
            storage_checks: storage::Checks::default(),
            family_disks: Rc::default(),
            lease: AddressLease::Renewed,
            awaited_grant: None,
        }
    }

    pub fn key(&self) -> &ResourceName {
        self.spec.key()
    }

    /// The resources that start and stop with the group, in order.
    pub fn resources(&self) -> impl Iterator<Item = &ResourceSpec> + Clone {
        self.members.resources()
    }

    /// Starts the resources that are not running yet. Does nothing unless the group is stopped or a leftover.
    pub fn acquire(&mut self, _: Permit, scripts: &mut ScriptQueue, why: &str) {
        self.adopt(scripts, why);
    }

    /// The same for a group that the other nodes already regard as ours, so that it cannot be refused. Its start
    /// scripts still need permits.
    pub fn adopt(&mut self, scripts: &mut ScriptQueue, why: &str) {
        if !self.is_stopped() && !self.is_leftover() {
            return;
        }
        log::info!("group {}: acquiring it ({why})", self.key());
        self.last = format!("acquired: {why}");
        self.place.claimed(self.is_stopped().then_some(scripts.now.mono));
        self.failures.begin_attempt(scripts.now.mono);
        self.unready = None;
        self.stamp = scripts.now.wall.0;
        scripts.round += u64::from(scripts.needs_grants);
        self.awaited_grant = scripts.needs_grants.then_some((scripts.round, scripts.now.mono));
        // What a reload could not start is not tried again, because a second failure would stop the group.
        let failed = self.change_failure.as_ref().map(|(resource, _)| resource);
        self.members.start_all(failed);
        self.pursue(scripts, Goal::Acquire);
    }

    /// Stops all resources, after the current script has finished.
    pub fn release(&mut self, scripts: &mut ScriptQueue, why: &str) {
        if !matches!(self.state, State::Stopped | State::Busy(Goal::Release(_), _)) {
            log::info!("group {}: releasing it ({why})", self.key());
            self.last = format!("released: {why}");
            self.stop_all(scripts, None);
        }
    }

    /// Stops whatever has been started here manually while the group was down. The claim keeps the other nodes waiting.
    pub fn clean_up(&mut self, scripts: &mut ScriptQueue) {
        if self.is_stopped() && self.spec.resources.iter().any(is_service) {
            self.last = "released: its services may have been started manually during its pause".to_owned();
            self.members.probe_all();
            self.pursue(scripts, Goal::Release(None));
        }
    }

    /// Stops a group that does not work here, so that another node can take it. The result is immediate only if nothing
    /// has been started.
    pub fn give_up(&mut self, scripts: &mut ScriptQueue, why: String) -> Option<Done> {
        log::error!(target: IN_STATE, "CRIT: group {}: Giving up resources due to failure: {why}", self.key());
        self.last = format!("giving up: {why}");
        self.stop_all(scripts, Some(why))
    }

    /// Abandons the group because the master process, which renews its addresses and runs its scripts, is not
    /// responding. The leases expire at `until`. The resources are stopped once the master responds again.
    pub fn lose(&mut self, scripts: &mut ScriptQueue, until: Instant) {
        let why = "its addresses were not renewed".to_owned();
        self.last = format!("giving up: {why}");
        self.lease = AddressLease::Expiring(until);
        if !matches!(self.state, State::Busy(Goal::Release(Some(_)), _)) {
            self.stop_all(scripts, Some(why));
        }
    }

    pub fn note_master_is_back(&mut self) {
        if self.is_abandoned() && self.resources().any(is_service) {
            self.lease = AddressLease::Resumed;
        }
    }

    /// Whether the group is abandoned, but is claimed for as long as the master responds.
    pub fn is_claimed_again(&self) -> bool {
        self.lease == AddressLease::Resumed
    }

    fn stop_all(&mut self, scripts: &mut ScriptQueue, failure: Option<String>) -> Option<Done> {
        self.members.stop(|_| true);
        if let State::Busy(goal, job) = &mut self.state
            && (self.members.is_stopping() || job.supersede())
        {
            *goal = Goal::Release(failure);
            return None;
        }
        self.pursue(scripts, Goal::Release(failure))
    }

    /// Restarts the resources of an idle group, beginning at position `from`. The resources before it keep running.
    pub fn restart(&mut self, scripts: &mut ScriptQueue, from: usize, why: &str) {
        let Some(first) = self.resources().nth(from).filter(|_| self.is_idle()) else {
            return;
        };
        log::warn!("group {}: restarting {} in place ({why})", self.key(), first.name);
        self.last = format!("restarted in place: {why}");
        self.members.restart(from);
        self.pursue(scripts, Goal::Restart);
    }

    /// Requests a check of a group that is starting or running here.
    pub fn plan_check(&mut self, check: DueCheck) {
        if self.is_wanted_here() {
            self.due_check = self.due_check.max(Some(check));
        }
    }

    pub fn is_check_due(&self, clock: &Clock) -> bool {
        self.due_check.is_some() && self.is_idle() && clock.has_passed(self.check_from)
    }

    pub fn run_due_check(&mut self, _: Permit, scripts: &mut ScriptQueue) {
        self.check(scripts);
    }

    /// Begins [`Goal::Reclaim`] now if the group is idle, and otherwise later. Its start scripts still need permits.
    pub fn reclaim(&mut self, scripts: &mut ScriptQueue) {
        self.plan_check(DueCheck::Reclaim);
        self.check(scripts);
    }

    fn check(&mut self, scripts: &mut ScriptQueue) {
        let is_idle = self.is_idle();
        match self.due_check.take_if(|_| is_idle) {
            Some(DueCheck::AfterLinkReturned) => self.maintain(scripts, Goal::Recheck, Members::recheck),
            Some(DueCheck::Reclaim) => self.maintain(scripts, Goal::Reclaim, Members::reclaim),
            None => {}
        }
    }

    /// Restores an address that has disappeared from an idle group.
    pub fn restore(&mut self, _: Permit, scripts: &mut ScriptQueue, address: &str) {
        self.maintain(scripts, Goal::Restore, |members| members.restore(address));
    }

    /// Pursues a goal if the group is idle, and `mark` finds something to do.
    fn maintain(&mut self, scripts: &mut ScriptQueue, goal: Goal, mark: impl FnOnce(&mut Members)) {
        if self.is_idle() {
            mark(&mut self.members);
            if self.members.next_job().is_some() {
                self.pursue(scripts, goal);
            }
        }
    }

    pub fn is_stopped(&self) -> bool {
        matches!(self.state, State::Stopped)
    }

    pub fn is_leftover(&self) -> bool {
        matches!(self.state, State::Leftover)
    }

    /// Whether the group is running and none of its scripts is in progress.
    pub fn is_idle(&self) -> bool {
        matches!(self.state, State::Running)
    }

    /// Whether any of the group's scripts is in progress or pending.
    pub fn is_busy(&self) -> bool {
        matches!(self.state, State::Busy(..))
    }

    pub fn is_acquiring(&self) -> bool {
        matches!(self.state, State::Busy(Goal::Acquire, _))
    }

    /// Whether the group is being acquired, but may be up on this node already.
    pub fn is_adopting(&self) -> bool {
        self.is_acquiring() && self.place.claimed_at.is_none() && self.members.have_run().next().is_some()
    }

    pub fn is_releasing(&self) -> bool {
        matches!(self.state, State::Busy(Goal::Release(_), _))
    }

    /// Whether the group is being released because it does not work here.
    pub fn is_giving_up(&self) -> bool {
        matches!(self.state, State::Busy(Goal::Release(Some(_)), _)) && self.lease == AddressLease::Renewed
    }

    /// Whether its addresses were left to expire, and the master has yet to confirm their stop.
    pub fn is_abandoned(&self) -> bool {
        !self.is_stopped() && self.lease != AddressLease::Renewed
    }

    pub fn is_blocked(&self) -> bool {
        matches!(self.state, State::Blocked)
    }

    /// Repeats a peer's failure of a paused group, so that the group stays down when that peer is restarted too.
    pub fn keep_down(&mut self, now: Now) {
        if self.is_stopped() && !self.has_failed() {
            let why = "it was down when it was paused";
            self.failures.record_hearsay(now, why.to_owned());
            self.place.needs_retry = true;
            self.stamp = now.wall.0;
            self.last = format!("failed: {why}");
        }
    }

    /// Whether a pause keeps the group down.
    pub fn is_kept_down(&self) -> bool {
        self.is_paused && self.place.needs_retry && self.is_stopped()
    }

    pub fn takes_turns(&self) -> bool {
        self.ordering != Ordering::None
    }

    /// Whether the group is being released, and a resource has yet to be stopped.
    pub fn has_stops_left(&self) -> bool {
        self.is_releasing() && self.members.next_job().is_some()
    }

    pub fn is_restarting(&self) -> bool {
        matches!(self.state, State::Busy(Goal::Restart, _)) && !self.is_making_way()
    }

    /// Whether the current script stops or starts a service only because of an earlier one.
    pub fn is_making_way(&self) -> bool {
        self.members.is_next_interrupted() && !self.is_releasing()
    }

    pub fn is_restoring(&self) -> bool {
        matches!(self.state, State::Busy(Goal::Restore, _))
    }

    /// True if the group has started this resource, and has not begun to stop it.
    pub fn uses(&self, name: &ResourceName) -> bool {
        self.members.uses(name)
    }

    /// The group's addresses, as written in haresources.
    pub fn addresses(&self) -> impl Iterator<Item = &str> {
        self.resources().filter_map(leased_address)
    }

    /// The addresses that may be on this machine.
    pub fn addresses_maybe_up(&self) -> impl Iterator<Item = &str> {
        self.members.maybe_up().filter_map(leased_address)
    }

    /// The addresses whose leases are to be renewed. A leftover's address that has not expired is still ours, because no
    /// peer can have declared this node dead yet. A renewal never adds an address.
    pub fn addresses_up(&self) -> impl Iterator<Item = &str> {
        let is_held = self.is_idle() || self.is_busy() || self.is_leftover();
        self.leased(self.members.kept().take_while(move |_| is_held))
    }

    /// The addresses that are present according to their scripts.
    pub fn addresses_set(&self) -> impl Iterator<Item = &str> {
        let is_served = self.is_idle() || self.is_busy();
        self.leased(self.members.expected().take_while(move |_| is_served))
    }

    fn leased<'a>(&self, resources: impl Iterator<Item = &'a ResourceSpec>) -> impl Iterator<Item = &'a str> {
        let is_renewed = self.lease == AddressLease::Renewed;
        resources.take_while(move |_| is_renewed).filter_map(leased_address)
    }

    /// Whether the group could outlast its leases if the master hangs: it has a service, or a script that may be a start.
    pub fn may_outlast_leases(&self) -> bool {
        let has_service = self.resources().any(|resource| leased_address(resource).is_none());
        let may_start = self.job().and_then(Job::script).is_some() && !self.members.is_stopping();
        !self.is_stopped() && (has_service || may_start)
    }

    pub fn has_failed(&self) -> bool {
        self.failures.current().is_some()
    }
}

#[cfg(test)]
mod random_tests;
#[cfg(test)]
mod tests;
