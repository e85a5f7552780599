//! Fencing: a dead node is powered off before any group that it may hold is started here.
//!
//! * A node whose fencing is *due* keeps its claims. Nothing is started on this node, because the silent node may have
//!   started anything. Moves are refused until it is fenced.
//! * Fencing is due for a node that has been silent since this daemon started, or that died without a clean shutdown.
//!   Fencing that happened before this daemon started does not count.
//! * A node that held nothing is no obstacle while every group is on a live node, or is moving between two of them. It can
//!   take only an unowned group, so its fencing is due when there is one, or immediately if a device has a `delay`.
//! * Fencing is complete when a device reports success, another node reports it (`stonith` with `OK`), or an operator
//!   confirms it (meatclient). After a failure, the devices are retried in order, indefinitely.
//! * If the node responds before that, its fencing is cancelled and the agent is ended. Nothing is started until it has
//!   reported its groups. If a group then has two owners, one of them stops it as usual.
//! * If no device can reset a node, its groups are taken over without fencing.
//!
//! * Each node reports which nodes are silent. A node that is named in such a report starts nothing, because the
//!   reporter cannot receive its claims, and may have fenced it and be about to take its groups.
//!
//! Two nodes that lose contact fence each other simultaneously, and the faster one wins.

mod devices;

use crate::groups::execution::clock::Clock;
use crate::groups::state::cluster::{Cluster, Phase};
use crate::groups::state::group::Group;
use crate::groups::state::hb3::{self, Ability};
use crate::groups::state::obstacle::Obstacle;
use crate::groups::state::peer::{Claim, ClaimState, Peer};
use crate::groups::state::task::Task;
use ha_base::ids::{JobId, NodeName};
use ha_base::msg::{Message, fields};
use ha_base::problem::IN_STATE;
use ha_base::sorted::Map;
use ha_base::status::{self, FencingState};
use ha_base::time::{Duration, Instant};
use ha_conf::{FenceDevice, FenceKind, HaCf};
use ha_scripts::job::{Exit, FenceVerb, Outcome};

/// The delay after all devices have failed, as in heartbeat 3.0.6.
const RETRY: Duration = Duration::from_secs(5);
/// The interval between device health checks, as in heartbeat 3.0.6.
const CHECK_EVERY: Duration = Duration::from_secs(3600);
/// The interval between operator reminders, and between log lines for a repeated failure.
const REMIND: Duration = Duration::from_secs(60);
/// The reset timeout. Machines with slow management controllers need almost a minute.
const RESET_WITHIN: Duration = Duration::from_secs(60);
const ASK_WITHIN: Duration = Duration::from_secs(20);
/// A reason must fit on one line.
const LONGEST_REASON: usize = 200;

#[derive(Debug)]
struct Device {
    spec: FenceDevice,
    /// The nodes that the device can reset, or `None` until the device has reported them.
    hosts: Option<Vec<String>>,
    ask_at: Instant,
    inspect: Instant,
    job: Option<(JobId, FenceVerb)>,
    /// The reason why the last check of the device failed.
    fault: Option<String>,
}

impl Device {
    fn new(spec: &FenceDevice, now: Instant) -> Self {
        let no_check = spec.kind == FenceKind::Meatware;
        Self {
            spec: spec.clone(),
            hosts: spec.hosts(),
            ask_at: now,
            inspect: if no_check { Instant::NEVER } else { now },
            job: None,
            fault: None,
        }
    }

    fn covers(&self, node: &NodeName) -> Option<bool> {
        let hosts = self.hosts.as_ref()?;
        Some(hosts.iter().any(|h| h.eq_ignore_ascii_case(node.as_str())))
    }
}

#[derive(Debug)]
enum State {
    /// The node has been silent since this daemon started, but may be running anyway.
    Unheard,
    Alive,
    /// The node is responding again, or for the first time, and has not yet reported its groups.
    Unreported,
    /// The node held nothing when it died. It is fenced only before starting a group that it may have started since.
    Idle,
    Due(Due),
    Free(Free),
}

#[derive(Debug)]
struct Due {
    since: Instant,
    remind_at: Instant,
    step: Step,
}

#[derive(Debug)]
enum Step {
    /// Waiting until this time, after which the first device is tried again.
    Pause(Instant),
    Running {
        job: JobId,
        device: usize,
    },
}

/// Why a silent node need not be fenced.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Free {
    Fenced,
    /// The node shut down cleanly.
    Unneeded,
    NoDevice,
}

#[derive(Debug)]
struct Node {
    state: State,
    /// Failed attempts since the node last responded.
    failures: u32,
    last: String,
    /// Another node has reset it, and it has been silent since.
    reset_by_other: bool,
}

impl Node {
    fn new() -> Self {
        Self {
            state: State::Unheard,
            failures: 0,
            last: String::new(),
            reset_by_other: false,
        }
    }
}

#[derive(Debug, Default)]
pub struct Fencing {
    devices: Vec<Device>,
    nodes: Map<NodeName, Node>,
    /// A delay decides which node survives a partition. It has an effect only if the owner fences an idle peer too.
    fences_idle: bool,
    /// This node or another one has a device.
    pub(crate) has_devices: bool,
    pub(crate) no_resets_until: Instant,
    /// The quorum protocol is enforced. It acts as a device for every node, and real devices are tried only after it.
    is_self_fencing: bool,
    done: u64,
    failed: u64,
}

impl Fencing {
    /// Forgets a node that is no longer a member, even if it has yet to be fenced.
    pub(crate) fn forget(&mut self, name: &NodeName) {
        self.nodes.remove(name);
    }

    /// Whether a device can reset the node. `None` while that is not known.
    fn covers(&self, node: &NodeName) -> Option<bool> {
        if self.is_self_fencing || self.devices.iter().any(|d| d.covers(node) == Some(true)) {
            return Some(true);
        }
        self.devices.iter().all(|d| d.hosts.is_some()).then_some(false)
    }

    fn asks_people(&self, node: &NodeName) -> bool {
        let person = |d: &Device| d.spec.kind == FenceKind::Meatware && d.covers(node) == Some(true);
        self.devices.iter().any(person)
    }

    /// A node that may hold groups without our knowledge, and that a device can reset.
    fn unfenced(&self) -> Option<&NodeName> {
        let blocks = |(name, node): &(&NodeName, &Node)| match node.state {
            State::Due(_) => true,
            State::Unheard | State::Unreported => self.covers(name) != Some(false),
            State::Alive | State::Idle | State::Free(_) => false,
        };
        self.nodes.iter().find(blocks).map(|(name, _)| name)
    }

    /// Whether this dead node would be fenced if one of its addresses still answered.
    pub(crate) fn would_fence(&self, name: &NodeName) -> bool {
        let is_spared = |n: &Node| matches!(n.state, State::Free(Free::Fenced) | State::Alive | State::Unreported);
        self.covers(name) == Some(true) && !self.nodes.get(name).is_none_or(is_spared)
    }

    pub(crate) fn fence_for_answer(&mut self, now: Instant, name: &NodeName) {
        if let Some(node) = self.nodes.get_mut(name).filter(|n| !matches!(n.state, State::Due(_))) {
            log::warn!("node {name} must be fenced, because one of its addresses is still answering");
            node.due(now);
        }
    }

    /// The numbers of successes and failures.
    pub fn counts(&self) -> (u64, u64) {
        (self.done, self.failed)
    }

    /// Applies the devices from ha.cf, preserving the state of the nodes.
    pub(crate) fn configure(&mut self, cluster: &Cluster, cf: &HaCf) {
        let (now, specs) = (cluster.clock.now(), &cf.fencing);
        self.fences_idle = cf.fencing_has_delay;
        self.has_devices = cf.has_fencing;
        for name in cf.normal_nodes().filter(|name| **name != cluster.me) {
            self.nodes.entry(name.clone()).or_insert_with(Node::new);
        }
        let same = self.devices.iter().map(|d| &d.spec).eq(specs);
        // Query a device that has a parameter file again, because the file may have changed.
        if same && specs.iter().all(|d| d.hosts().is_some()) {
            return;
        }
        self.devices = specs.iter().map(|d| Device::new(d, now)).collect();
        for node in self.nodes.values_mut() {
            if let State::Due(due) = &mut node.state {
                due.step = Step::Pause(now);
            }
        }
    }

    /// Records that a node has responded. `fresh` means that it was previously dead or unknown.
    pub(crate) fn heard(&mut self, cluster: &mut Cluster, name: &NodeName, fresh: bool) {
        // A node that was added at run time can be fenced once it has been seen.
        if fresh && cluster.peers.contains_key(name) {
            self.nodes.entry(name.clone()).or_insert_with(Node::new);
        }
        let Some(node) = self.nodes.get_mut(name) else {
            return;
        };
        node.reset_by_other = false;
        if !fresh {
            return;
        }
        if let State::Due(due) = &node.state {
            log::warn!("node {name} is responding again; fencing cancelled");
            if let Step::Running { job, .. } = due.step {
                log::warn!(
                    "node {name}: ending the fence agent; a command that has reached the device may still reset the node"
                );
                cluster.task(Task::Abort { job });
            }
        }
        node.state = State::Unreported;
        node.failures = 0;
    }

    /// Records that a node has died. Returns true if it must be fenced before its groups are taken over.
    pub(crate) fn died(&mut self, cluster: &mut Cluster, name: &NodeName) -> bool {
        let now = cluster.clock.now();
        let nothing = self.holds_nothing(cluster, name);
        let left = nothing && cluster.peers.get(name).is_none_or(|p| p.leaving);
        let idle = nothing && all_are_held(cluster, name) && !self.fences_idle;
        let covered = self.covers(name);
        let configured = !self.devices.is_empty();
        let Some(node) = self.nodes.get_mut(name) else {
            return false;
        };
        if let State::Due(_) = node.state {
            return true;
        }
        let stopping = !matches!(cluster.phase, Phase::Waiting | Phase::Serving);
        if left || idle || stopping {
            node.state = if left || stopping {
                State::Free(Free::Unneeded)
            } else {
                State::Idle
            };
            if !stopping {
                say_unfenced(cluster, name, "unneeded");
            }
            return false;
        }
        if std::mem::take(&mut node.reset_by_other) {
            log::info!("node {name}: fenced by another node");
            node.state = State::Free(Free::Fenced);
            ask_what_was_passed_on(cluster);
            return false;
        }
        if covered == Some(false) {
            self.cannot_be_fenced(cluster, name, configured);
            return false;
        }
        node.due(now);
        log::warn!("node {name} must be fenced before its groups are taken over");
        true
    }

    /// Whether the node has reported that it holds nothing.
    fn holds_nothing(&self, cluster: &Cluster, name: &NodeName) -> bool {
        let Some(peer) = cluster.peers.get(name) else {
            return true;
        };
        let node = self.nodes.get(name);
        let heard = node.is_some_and(|n| !matches!(n.state, State::Unheard));
        let is_known = heard && peer.has_reported && !peer.dialect.may_hold_more();
        is_known && !peer.claims.values().any(Claim::holds)
    }

    /// Schedules the fencing of idle nodes when a group loses its owner or gains a resource, because one of them may have
    /// started that.
    fn wake_idle(&mut self, cluster: &Cluster) {
        let now = cluster.clock.now();
        let idle = |n: &Node| matches!(n.state, State::Idle);
        let names = self.nodes.iter().filter(|(_, n)| idle(n));
        let names: Vec<NodeName> = names.map(|(name, _)| name.clone()).collect();
        for name in names {
            if (!all_are_held(cluster, &name) || cluster.groups.iter().any(Group::awaits_addition))
                && let Some(node) = self.nodes.get_mut(&name)
            {
                log::warn!("node {name} must be fenced before a resource without an owner is started");
                node.due(now);
            }
        }
    }

    /// The nodes that are silent here, to be reported to the peers. Empty in a cluster without fencing.
    pub(crate) fn unheard(&self, cluster: &Cluster) -> Option<String> {
        if self.devices.is_empty() {
            return None;
        }
        let names: Vec<&str> = cluster
            .peers
            .values()
            .filter(|p| !p.alive)
            .map(|p| p.name.as_str())
            .collect();
        (!names.is_empty()).then(|| names.join(" "))
    }

    fn cannot_be_fenced(&mut self, cluster: &mut Cluster, name: &NodeName, configured: bool) {
        if let Some(node) = self.nodes.get_mut(name) {
            node.state = State::Free(Free::NoDevice);
        }
        if configured {
            log::error!("CRIT: node {name}: no STONITH device on this node can reset it.");
            say_stonith(cluster, name, "badhost");
        } else {
            log::warn!("No STONITH device configured.");
            say_unfenced(cluster, name, "n_stnth");
        }
        log::warn!("Shared disks are not protected.");
    }

    /// Handles a peer's report that it has fenced a third node.
    pub(crate) fn stonith_message(&mut self, cluster: &mut Cluster, from: &NodeName, message: &Message) {
        let (Some(name), Some(result)) = (message.get(fields::NODE), message.get(fields::RESULT)) else {
            return;
        };
        log::info!("node {from} reports the result of fencing node {name}: {result}");
        if result != "OK" {
            return;
        }
        if name == cluster.me.as_str() {
            log::error!("CRIT: node {from} wrongly reports that it has reset this node; check its STONITH device");
            return;
        }
        let Some(name) = cluster.peers.keys().find(|n| n.as_str() == name).cloned() else {
            return;
        };
        let Some(node) = self.nodes.get_mut(&name) else {
            return;
        };
        match node.state {
            State::Due(_) | State::Unheard | State::Idle => self.fenced(cluster, &name, &format!("node {from}"), false),
            State::Alive | State::Unreported => node.reset_by_other = true,
            State::Free(_) => {}
        }
    }

    /// Handles an operator's confirmation that a node is off. The error explains why it was rejected.
    pub(crate) fn confirmed(&mut self, cluster: &mut Cluster, name: &str) -> Result<(), String> {
        let Some(name) = cluster
            .peers
            .keys()
            .find(|n| n.as_str().eq_ignore_ascii_case(name))
            .cloned()
        else {
            return Err(format!("node {name} is not in ha.cf, or is the local node"));
        };
        if !matches!(self.nodes.get(&name).map(|n| &n.state), Some(State::Due(_))) {
            return Err(format!("node {name} is not waiting to be fenced"));
        }
        self.fenced(cluster, &name, "an operator (meatclient)", true);
        Ok(())
    }

    fn fenced(&mut self, cluster: &mut Cluster, name: &NodeName, by: &str, tell: bool) {
        if let Some(node) = self.nodes.get_mut(name) {
            node.state = State::Free(Free::Fenced);
            node.last = format!("done by {by}");
        }
        log::info!("node {name}: fenced by {by}");
        if tell {
            self.done += 1;
            say_stonith(cluster, name, "OK");
        }
        ask_what_was_passed_on(cluster);
        free(cluster, name);
    }

    /// Why this node must not take any group, if a node that it cannot reach may hold it.
    pub(crate) fn obstacle(&self, cluster: &Cluster) -> Option<Obstacle> {
        if cluster.standing.as_ref().is_some_and(|standing| !standing.is_ready()) {
            return Some(Obstacle::Quorum);
        }
        // With the quorum protocol, a device is not used against a node that has its lease.
        let may_fence_us = |peer: &&Peer| peer.alive && peer.may_fence_us && !self.is_self_fencing;
        match cluster.peers.values().find(may_fence_us) {
            Some(peer) => Some(Obstacle::NotHeardBy(peer.name.clone())),
            None => self.unfenced().cloned().map(Obstacle::Unfenced),
        }
    }

    /// Queries and checks the devices, and resets the nodes that are due.
    pub(crate) fn proceed(&mut self, cluster: &mut Cluster) {
        self.ask_devices(cluster);
        let patience = cluster.deadtime.max(Duration::from_secs(4));
        for (name, node) in &mut self.nodes {
            let Some(peer) = cluster.peers.get(name) else {
                continue;
            };
            // A 3.0.6 node in legacy mode never reports its groups.
            let is_silent = || peer.active && cluster.clock.has_passed(peer.silent_since + patience);
            if matches!(node.state, State::Unreported) && peer.alive && (peer.has_reported || is_silent()) {
                node.state = State::Alive;
            }
        }
        if cluster.phase != Phase::Serving {
            return;
        }
        self.wake_idle(cluster);
        let due: Vec<NodeName> = self
            .nodes
            .iter()
            .filter(|(_, n)| matches!(&n.state, State::Due(_)))
            .map(|(name, _)| name.clone())
            .collect();
        for name in due {
            if self.covers(&name) == Some(false) {
                let configured = !self.devices.is_empty();
                self.cannot_be_fenced(cluster, &name, configured);
                free(cluster, &name);
                continue;
            }
            if self.is_self_fencing {
                self.await_self_fencing(cluster, &name);
                continue;
            }
            // A node that will not take over must not reset one that may be serving.
            if cluster.is_in_standby && !cluster.peers.values().any(|p| p.can_serve()) {
                continue;
            }
            if !cluster.clock.has_passed(self.no_resets_until) {
                continue;
            }
            self.remind(cluster, &name);
            if self.nodes.get(&name).is_some_and(|n| n.has_paused(&cluster.clock)) {
                self.try_from(cluster, &name, 0);
            }
        }
    }

    /// Handles the completion of a job. Returns true if it was a fencing job.
    pub(crate) fn job_ended(&mut self, cluster: &mut Cluster, job: JobId, outcome: &Outcome) -> bool {
        if let Some(i) = self.devices.iter().position(|d| d.job.is_some_and(|(j, _)| j == job)) {
            self.device_answered(cluster, i, outcome);
            return true;
        }
        let running = |n: &Node| match &n.state {
            State::Due(Due {
                step: Step::Running { job: j, device },
                ..
            }) if *j == job => Some(*device),
            _ => None,
        };
        let Some((name, device)) = self
            .nodes
            .iter()
            .find_map(|(name, n)| running(n).map(|device| (name.clone(), device)))
        else {
            return false;
        };
        let title = self.devices.get(device).map_or_else(String::new, |d| d.spec.title());
        if outcome.exit == Exit::Code(0) {
            // Scripts look for this heartbeat 3.0.6 log line.
            log::info!("node {name} now reset.");
            self.fenced(cluster, &name, &title, true);
            return true;
        }
        let why = format!("{title}: {}", reason(outcome));
        self.failed += 1;
        say_stonith(cluster, &name, "bad");
        if let Some(node) = self.nodes.get_mut(&name) {
            node.failures = node.failures.saturating_add(1);
            if node.failures <= 2 {
                log::error!(target: IN_STATE, "STONITH of {name} failed.  Retrying... ({why})");
            }
            node.last = why;
        }
        self.try_from(cluster, &name, device + 1);
        true
    }

    /// `None` for a node that no device can reset.
    pub fn status(&self, name: &NodeName) -> Option<status::Fencing> {
        let node = self.nodes.get(name)?;
        // The status of the quorum protocol covers a node that no real device can reset.
        let has_device = self.devices.iter().any(|d| d.covers(name) != Some(false));
        if !has_device {
            return None;
        }
        let fault = || {
            let mut faults = self.devices.iter().filter(|d| d.covers(name) != Some(false));
            faults.find_map(|d| Some(format!("{}: {}", d.spec.title(), d.fault.as_ref()?)))
        };
        let (state, last) = match &node.state {
            State::Unheard | State::Unreported | State::Alive => (FencingState::Ready, fault().unwrap_or_default()),
            State::Due(_) if node.failures > 0 => (FencingState::Failed, node.last.clone()),
            State::Due(Due {
                step: Step::Running { .. },
                ..
            }) => (FencingState::Running, String::new()),
            State::Due(_) => (FencingState::Needed, fault().unwrap_or_default()),
            State::Free(Free::Fenced) => (FencingState::Done, node.last.clone()),
            State::Idle | State::Free(Free::Unneeded | Free::NoDevice) => (FencingState::Unneeded, String::new()),
        };
        let people = matches!(node.state, State::Due(_)) && self.asks_people(name);
        Some(status::Fencing {
            state,
            failures: node.failures.into(),
            last,
            todo: people.then(|| format!("power off {name}, then run: meatclient -c {name}")),
        })
    }
}

impl Node {
    fn due(&mut self, now: Instant) {
        self.failures = 0;
        self.last.clear();
        self.state = State::Due(Due {
            since: now,
            remind_at: now,
            step: Step::Pause(now),
        });
    }

    fn has_paused(&self, clock: &Clock) -> bool {
        matches!(&self.state, State::Due(Due { step: Step::Pause(until), .. }) if clock.has_passed(*until))
    }
}

/// Why a device failed: its program's exit status and last line of output.
fn reason(outcome: &Outcome) -> String {
    let how = match &outcome.exit {
        Exit::Code(code) => format!("exit code {code}"),
        Exit::Signal(n) => format!("killed by signal {n}"),
        Exit::TimedOut => format!("timed out after {} s", outcome.took.as_secs()),
        Exit::CannotRun(why) | Exit::NotStarted(why) => why.clone(),
    };
    let said = outcome.last_words();
    let text = match said {
        Some(line) => format!("{how}: {line}"),
        None => how,
    };
    let clean = ha_base::secret::scrub(&ha_base::text::line(&text));
    clean.chars().take(LONGEST_REASON).collect()
}

/// Whether every group is on another live node, or is moving between two such nodes.
fn all_are_held(cluster: &Cluster, but: &NodeName) -> bool {
    cluster.groups.iter().all(|g| {
        let ours = g.claim();
        let theirs = cluster.peers.values().filter(|p| p.alive && p.name != *but);
        let mut claims = theirs.filter_map(|p| p.claims.get(g.key())).chain(ours.as_ref());
        claims.any(|c| match &c.state {
            ClaimState::Moving(to) => to != but,
            ClaimState::Starting | ClaimState::Running | ClaimState::Stopping | ClaimState::Blocked => true,
            ClaimState::Failed => false,
        })
    })
}

/// Only the first node logs a warning that would be identical on all nodes.
fn say_unfenced(cluster: &mut Cluster, name: &NodeName, result: &str) {
    let speaks = |n: &&NodeName| {
        *n != name
            && cluster
                .peers
                .get(*n)
                .is_none_or(|p| p.can_serve() && p.can(Ability::Negotiate))
    };
    if cluster.order.iter().find(speaks) == Some(&cluster.me) {
        say_stonith(cluster, name, result);
    }
}

fn say_stonith(cluster: &mut Cluster, name: &NodeName, result: &str) {
    let message = Message::new("stonith")
        .with(fields::NODE, name.as_str())
        .with(fields::RESULT, result);
    cluster.send(message);
}

/// Waits until the peers have reported their groups again. The fenced node may have handed groups to one of them
/// while both were unreachable from here.
fn ask_what_was_passed_on(cluster: &mut Cluster) {
    if cluster.order.len() > 2 {
        cluster.ask_again(|p| p.active && p.can(Ability::SendClaims));
    }
}

/// Discards a dead node's claims, so that its groups are taken over.
fn free(cluster: &mut Cluster, name: &NodeName) {
    if let Some(peer) = cluster.peers.get_mut(name) {
        peer.forget_claims();
        peer.dialect.note(cluster.clock.now(), hb3::Event::Emptied);
    }
    cluster.acquiring_from(name);
    cluster.touch();
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::tests::fixtures::*;

    #[test]
    fn a_dead_node_is_fenced_if_it_may_hold_a_group_and_a_device_can_reset_it() {
        const DEVICE: &str = "stonith_host * meatware a b\n";
        #[rustfmt::skip]
        let table = [
            // devices  claims of b      b has left  the group is here  due    takeovers wait
            (DEVICE,    "web running 1", false,      false,             true,  true),
            (DEVICE,    "",              false,      false,             true,  true),
            (DEVICE,    "",              false,      true,              false, false),
            (DEVICE,    "",              true,       false,             false, false),
            ("",        "web running 1", false,      false,             false, false),
        ];
        for (row, (devices, claims, has_left, is_here, is_due, waits)) in table.into_iter().enumerate() {
            let (mut cluster, mut fencing, b) = (cluster("a web\n"), Fencing::default(), node("b"));
            fencing.configure(&cluster, &ha_cf(devices));
            fencing.heard(&mut cluster, &b, true);
            b_claims(&mut cluster, claims);
            cluster.peers.get_mut(&b).unwrap().leaving = has_left;
            if is_here {
                run(&mut cluster, 0);
            }
            assert_eq!(fencing.died(&mut cluster, &b), is_due, "row {row}");
            assert_eq!(fencing.obstacle(&cluster).is_some(), waits, "row {row}");
            assert_eq!(fencing.confirmed(&mut cluster, "B").is_ok(), is_due, "row {row}");
        }
    }
}
