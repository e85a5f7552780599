//! The *no harm* invariant: a resource of a healthy group is stopped only for a [`Cause`].

use super::plan::{Config, Fault};
use super::program::Program;
use super::storage::KNOWN_DISK;
use super::world::{self, World};
use ha_base::ids::ResourceName;
use ha_base::time::{Duration, Instant};

/// A command may have to wait for other moves, and a repair request for a script that hangs.
const COMMAND_WITHIN: Duration = Duration::from_secs(120);

/// Running lines are stopped for this many attempts to start a sibling, according to haresources(5).
pub const MAX_DISRUPTIVE: u32 = 4;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Cause {
    /// The administrator has asked for a move, a standby, a shutdown or a repair.
    Command,
    /// The group is not on its preferred node, which is running, and `auto_failback` is not off.
    Failback,
    /// Another node has the group too, or had it when its daemon stalled.
    Conflict,
    /// A resource of the group is down or fails its check, or has been removed from haresources.
    Unhealthy,
    /// A sibling has failed on this node, or an earlier line is being started there or has a cause to be stopped.
    Sibling,
    /// An interface of the group or of a sibling has had no carrier for half a deadtime.
    Link,
    /// The node receives from no peer on the first network, but may on another.
    LostNetwork,
    /// The ping node has been silent for `deadping`.
    Ping,
    /// The node is not sure of a majority, or has been unable to stop a resource.
    Quorum,
    /// The master has been stalled for a deadtime.
    HungMaster,
    /// A replacement process cannot run the scripts that verify the groups it has inherited.
    Shortage,
}

/// The commonest cause comes first: most nodes do not have most groups.
const CAUSES: [Cause; 11] = [
    Cause::Unhealthy,
    Cause::Command,
    Cause::Failback,
    Cause::Conflict,
    Cause::Sibling,
    Cause::Link,
    Cause::LostNetwork,
    Cause::Ping,
    Cause::Quorum,
    Cause::HungMaster,
    Cause::Shortage,
];

#[derive(Debug)]
pub struct Harm {
    groups: Vec<Vec<ResourceName>>,
    /// Per group and node: whether a cause applied at the last check, and when one last did.
    causes: Vec<Vec<(bool, Instant)>>,
    /// Per group and node: the last command that may stop it there.
    commanded_at: Vec<Vec<Option<Instant>>>,
    /// Per group and node: a start has failed, and the group has not been served since.
    has_failed: Vec<Vec<bool>>,
    /// Per group and node: the failed starts since then, or since the last fault, command or new daemon.
    attempts: Vec<Vec<u32>>,
}

impl Harm {
    pub fn new(config: &Config) -> Self {
        Self {
            groups: world::groups(config).collect(),
            causes: vec![vec![(true, Instant::default()); config.nodes]; config.groups.len()],
            commanded_at: vec![vec![None; config.nodes]; config.groups.len()],
            attempts: vec![vec![0; config.nodes]; config.groups.len()],
            has_failed: vec![vec![false; config.nodes]; config.groups.len()],
        }
    }

    /// Notes a command. `concerns` takes a group and a node.
    pub fn command(&mut self, now: Instant, concerns: impl Fn(usize, usize) -> bool) {
        self.allow_attempts();
        for (group, nodes) in self.commanded_at.iter_mut().enumerate() {
            for (node, at) in nodes.iter_mut().enumerate() {
                if concerns(group, node) {
                    *at = Some(now);
                }
            }
        }
    }

    pub fn allow_attempts(&mut self) {
        self.attempts.iter_mut().for_each(|nodes| nodes.fill(0));
    }

    pub fn fault(&mut self, world: &World, fault: &Fault) {
        self.allow_attempts();
        let now = world.now;
        match *fault {
            Fault::Standby(giver, _) => self.command(now, |_, node| node == giver),
            Fault::Takeover(taker, _) => self.command(now, |_, node| node != taker),
            Fault::Move { group, .. } if self.groups.iter().flatten().any(|r| r.as_str() == KNOWN_DISK) => {
                self.command(now, |g, _| world.config.family(group).any(|sibling| sibling == g))
            }
            Fault::Move { group, .. } => self.command(now, |g, _| g == group),
            Fault::Sick { group, .. } => {
                self.command(now, |g, _| world.config.family(group).any(|sibling| sibling == g))
            }
            _ => {}
        }
    }

    pub fn start_ended(&mut self, world: &World, node: usize, resource: &ResourceName, has_failed: bool) {
        // A reload adds one more resource to the last group.
        let found = self.groups.iter().position(|group| group.contains(resource));
        let group = found.unwrap_or(self.groups.len() - 1);
        if has_failed {
            self.has_failed[group][node] = true;
            self.attempts[group][node] += u32::from(world.machines[node].can_run_scripts());
        } else if self.groups[group].last() == Some(resource) {
            self.has_failed[group].fill(false);
            self.attempts[group].fill(0);
        }
        self.note_causes(world);
    }

    /// Whether the node `rival` may be claiming a group that `owner` has.
    fn may_claim(&self, world: &World, rival: usize, group: usize, owner: usize) -> bool {
        let machine = &world.machines[rival];
        let resources = &self.groups[group];
        if resources.iter().any(|r| machine.occupies(r)) {
            return true;
        }
        // Without a working master, a claim leaves no trace on the machine.
        let has_just_died = machine.daemon.is_none() && machine.silent == Some(world.now);
        if (machine.stall.is_some() || has_just_died) && world.net.best_loss(rival, owner) != Some(0) {
            return true;
        }
        let is_remembered = machine
            .held
            .iter()
            .any(|held| held.resources.first() == resources.first());
        // The group may be waiting for its turn.
        let is_at_work = world
            .config
            .family(group)
            .any(|g| machine.is_at_work_on(&self.groups[g]));
        if is_remembered {
            return is_at_work || !machine.listens() || !machine.can_run_scripts();
        }
        let hb3 = machine.daemon.as_ref().and_then(Program::hb3);
        hb3.is_some_and(|hb3| is_at_work || hb3.claims(&resources[0]) == Some(true))
    }

    fn disturbs(&self, world: &World, sibling: usize, group: usize, node: usize) -> bool {
        let machine = &world.machines[node];
        let line = &self.groups[sibling];
        if self.has_failed[sibling][node] {
            return self.attempts[sibling][node] <= MAX_DISRUPTIVE;
        }
        let is_at_work = machine.is_at_work_on(line);
        if !is_at_work && !line.iter().any(|r| machine.occupies(r)) {
            return false;
        }
        if sibling < group {
            return self.causes[sibling][node].0;
        }
        !is_at_work && !world.has_removed(node, sibling) && self.applies(world, Cause::Unhealthy, sibling, node)
    }

    fn applies(&self, world: &World, cause: Cause, g: usize, node: usize) -> bool {
        let (config, m, resources) = (world.config, &world.machines[node], &self.groups[g]);
        let (_, deadtime, _) = config.timers(m.settings);
        match cause {
            Cause::Command => {
                m.is_stopping()
                    || world.is_in_standby(node)
                    || self.commanded_at[g][node].is_some_and(|at| world.now < at + COMMAND_WITHIN)
            }
            Cause::Failback => {
                let preferred = config.groups[g].0;
                config.auto_failback != "off" && preferred != node && world.machines[preferred].daemon.is_some()
            }
            Cause::Conflict => world
                .nodes()
                .any(|other| other != node && self.may_claim(world, other, g, node)),
            Cause::Unhealthy => {
                let is_paused = m.has_paused(&resources[0]);
                let is_intact = resources
                    .iter()
                    .all(|r| m.passes_check(r) || (is_paused && m.is_stopped_manually(r)));
                // A reload adds one more resource to the last group.
                let has_failing_addition =
                    g + 1 == self.groups.len() && m.status_fails && m.occupied().any(|r| r.as_str() == "extra");
                !is_intact || has_failing_addition || world.has_removed(node, g)
            }
            Cause::Sibling => config
                .family(g)
                .any(|sibling| sibling != g && self.disturbs(world, sibling, g, node)),
            Cause::Link => {
                let is_dark = config
                    .family(g)
                    .any(|g| world.dark_addresses(node, &self.groups[g]).0 > 0);
                is_dark && world.now - m.dark_since >= deadtime / 2
            }
            Cause::LostNetwork => world.has_lost_network(node),
            // The node's clock may be fast.
            Cause::Ping => config.ping && world.now - m.echoed_at >= deadtime * 98 / 100,
            Cause::Quorum => {
                if !config.quorum {
                    return false;
                }
                let is_member = m.listens()
                    && m.active
                    && world.is_voter(node)
                    && !world.net.is_mute(node)
                    && world.has_clear_majority();
                !is_member || m.excused_at.is_some_and(|at| world.now < at + COMMAND_WITHIN)
            }
            Cause::Shortage => m.forks_fail && world.now <= m.started_at + config.initdead,
            Cause::HungMaster => m
                .stall
                .as_ref()
                .is_some_and(|stall| world.now - stall.since >= deadtime * 98 / 100),
        }
    }

    /// Call this after every change, and before the ping node's reply ends a silence.
    pub fn note_causes(&mut self, world: &World) {
        for g in 0..self.groups.len() {
            for node in world.nodes() {
                let applies = CAUSES.iter().any(|cause| self.applies(world, *cause, g, node));
                // A stop that has been decided waits until scripts can be run.
                let is_delayed = !world.machines[node].can_run_scripts()
                    && (self.causes[g][node].0 || world.now <= self.excused_until(world, g, node));
                let applies = applies || is_delayed;
                let (applied, at) = &mut self.causes[g][node];
                if std::mem::replace(applied, applies) || applies {
                    *at = world.now;
                }
            }
        }
    }

    /// The end of the time in which the known causes allow a stop.
    fn excused_until(&self, world: &World, group: usize, node: usize) -> Instant {
        let config = world.config;
        // A node may act on old news, and its current script may hang. A move to 3.0.6 waits, and takes whole sets.
        let delay = world.deadtime() * 2 + config.resource_timeout + config.hb3_restarts_within();
        let related = (0..self.groups.len()).filter(|other| {
            *other == group || (!config.hb3.is_empty() && config.groups[*other].0 == config.groups[group].0)
        });
        related.map(|g| self.causes[g][node].1).max().unwrap_or_default() + delay
    }

    pub fn is_excused(&self, world: &World, node: usize, resource: &ResourceName) -> bool {
        let group = self.groups.iter().position(|group| group.contains(resource));
        group.is_none_or(|group| world.now <= self.excused_until(world, group, node))
    }

    /// Whether our daemon has been serving some group since this time, without any excuse for stopping it.
    pub fn is_judged_since(&mut self, world: &World, since: Instant) -> bool {
        self.note_causes(world);
        let mut ours = world
            .nodes()
            .filter(|node| !world.machines[*node].hb3 && world.machines[*node].listens());
        ours.any(|node| (0..self.groups.len()).any(|group| self.excused_until(world, group, node) < since))
    }
}
