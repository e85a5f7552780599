//! The *no harm* invariant: a running resource is stopped only for a [`Reason`]. If that is only a reason to move, the
//! resource must not simply start again where it was.

use super::history::{COMMAND_WITHIN, History};
use super::layout::{Layout, Line, Role, is_known_storage};
use super::plan::Fault;
use super::program::Program;
use super::violation::{Invariant, Violation};
use super::world::World;
use ha_base::ids::ResourceName;
use ha_base::time::{Duration, Instant};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Reason {
    /// The administrator has asked for a move, a standby, a shutdown or a repair.
    Command,
    /// The line does not work on this node, or the node may not keep it.
    Fault,
    /// Known storage that the line needs has to be stopped or started.
    Storage,
    /// So does something else that it needs.
    Provider,
    /// The family has a reason to be on another node.
    Move,
}

const REASONS: [Reason; 5] = [
    Reason::Command,
    Reason::Fault,
    Reason::Storage,
    Reason::Provider,
    Reason::Move,
];

/// One line on one node.
#[derive(Clone, Debug, Default)]
struct Place {
    /// Whether each reason applied at the last check.
    applies: [bool; REASONS.len()],
    /// When each last did.
    applied_at: [Option<Instant>; REASONS.len()],
    commanded_at: Option<Instant>,
    /// It has been complete here, or has failed or begun to stop, since it was last absent.
    is_past_start: bool,
}

impl Place {
    fn is_commanded(&self, now: Instant) -> bool {
        self.commanded_at.is_some_and(|at| now < at + COMMAND_WITHIN)
    }
}

#[derive(Debug)]
pub struct Harm {
    /// Per line and node.
    places: Vec<Vec<Place>>,
    /// The nodes and resources that were stopped only for a move, which nothing has disturbed since.
    moving: Vec<(usize, ResourceName)>,
}

impl Harm {
    pub fn new(line_count: usize, nodes: usize) -> Self {
        Self {
            places: vec![vec![Place::default(); nodes]; line_count],
            moving: Vec::new(),
        }
    }

    /// Notes a command that may stop any line on the selected nodes.
    pub fn command(&mut self, now: Instant, concerns: impl Fn(usize) -> bool) {
        self.disturb_moves();
        for nodes in &mut self.places {
            for (_, place) in nodes.iter_mut().enumerate().filter(|(node, _)| concerns(*node)) {
                place.commanded_at = Some(now);
            }
        }
    }

    /// Notes a command for a line of the first file. It concerns the lines that are tied to that one too.
    fn command_for(&mut self, world: &World, group: usize) {
        let first = &world.layouts.versions[0].lines[group].members[0];
        for layout in &world.layouts.versions {
            // An edit may have changed its options.
            let named = layout.members().filter(|(_, member)| member.instance == first.instance);
            let tied = named.flat_map(|(line, _)| layout.tied_to(line));
            for line in tied.flat_map(|line| layout.addresses_of(line).chain([line])) {
                for place in &mut self.places[line.id] {
                    place.commanded_at = Some(world.now);
                }
            }
        }
    }

    /// Something has happened that may keep a move from completing.
    pub fn disturb_moves(&mut self) {
        self.moving.clear();
    }

    pub fn fault(&mut self, world: &World, fault: &Fault) {
        self.disturb_moves();
        match *fault {
            Fault::Standby(giver, _) | Fault::EnterStandby { node: giver, .. } => {
                self.command(world.now, |node| node == giver)
            }
            Fault::Takeover(taker, _) => self.command(world.now, |node| node != taker),
            Fault::Move { group, .. } | Fault::ForcedMove { group, .. } | Fault::Sick { group, .. } => {
                self.command_for(world, group)
            }
            _ => {}
        }
    }

    pub fn note_failure(&mut self, now: Instant, node: usize, line: &Line, is_start: bool) {
        self.moving.retain(|(from, _)| is_start && *from == node);
        let place = &mut self.places[line.id][node];
        place.is_past_start = true;
        place.applied_at[Reason::Fault as usize] = Some(now);
    }

    /// Call this after every change, and before the ping node's reply ends a silence.
    pub fn note_reasons(&mut self, world: &World, history: &History) {
        for node in world.nodes() {
            let machine = &world.machines[node];
            let layout = world.layout(node);
            let is_node_commanded = machine.is_stopping() || world.is_in_standby(node);
            let is_node_faulty = must_release_all(world, node);
            // A stop that has been decided waits until scripts can be run, and for the scripts before it.
            let is_slow = |other: usize| world.machines[other].has_slow_script(world.now, world.config);
            let is_delayed = !machine.can_run_scripts() || !machine.scripts.is_empty() || world.nodes().any(is_slow);
            let mut family_moves = vec![None; layout.lines.len()];
            for line in &layout.lines {
                let place = &mut self.places[line.id][node];
                if !machine.has_part_of(line) {
                    place.is_past_start &= machine.is_at_work_on(line);
                } else if machine.serves(line) {
                    place.is_past_start = true;
                }
            }
            for line in &layout.lines {
                let place = &self.places[line.id][node];
                let is_commanded = place.is_commanded(world.now);
                let is_contested = || world.nodes().any(|rival| may_claim(world, rival, line, node));
                let may_move = *family_moves[line.family[0]]
                    .get_or_insert_with(|| self.has_reason_to_move(world, history, node, layout, line));
                let applies = [
                    is_node_commanded || is_commanded,
                    is_node_faulty || self.is_unhealthy(world, node, line) || is_contested(),
                    self.has_changing_provider(world, history, node, line, true),
                    self.has_changing_provider(world, history, node, line, false),
                    may_move,
                ];
                let place = &mut self.places[line.id][node];
                for (i, applies) in applies.into_iter().enumerate() {
                    let is_pending = is_delayed && place.applied_at[i].is_some_and(|at| world.now <= at + delay(world));
                    if std::mem::replace(&mut place.applies[i], applies || is_pending) || applies || is_pending {
                        place.applied_at[i] = Some(world.now);
                    }
                }
            }
        }
    }

    /// A line that is merely still starting is healthy.
    fn is_unhealthy(&self, world: &World, node: usize, line: &Line) -> bool {
        let machine = &world.machines[node];
        if !machine.has_part_of(line) {
            return false;
        }
        let is_paused = machine.has_paused(line.key());
        let is_good = |instance: &ResourceName| {
            machine.passes_check(instance) || (is_paused && machine.is_stopped_manually(instance))
        };
        let mut members = line.members.iter().map(|member| &member.instance);
        if self.places[line.id][node].is_past_start {
            return !members.all(is_good);
        }
        let last_begun = line
            .members
            .iter()
            .rposition(|member| machine.occupies(&member.instance) && !member.is_shared);
        let mut begun = members.take(last_begun.map_or(0, |at| at + 1));
        begun.any(|instance| !is_good(instance) && !machine.is_in_script(instance))
    }

    /// Whether a line that this one needs is being started here, or has a reason to be stopped.
    fn has_changing_provider(
        &self,
        world: &World,
        history: &History,
        node: usize,
        line: &Line,
        is_storage: bool,
    ) -> bool {
        let machine = &world.machines[node];
        world.layout(node).providers(line).any(|provider| {
            // An automatic retry must not stop a service that `--force` has started without its provider.
            let is_retry = history.of(provider).failed_starts.contains(&node);
            if provider.has(Role::KnownStorage) != is_storage || (is_retry && !is_storage) {
                return false;
            }
            let is_starting = machine.is_at_work_on(provider) && !machine.serves(provider);
            let place = &self.places[provider.id][node];
            let has_reason = place.applies[Reason::Command as usize] || place.applies[Reason::Fault as usize];
            is_starting || (machine.has_part_of(provider) && has_reason)
        })
    }

    fn has_reason_to_move(&self, world: &World, history: &History, node: usize, layout: &Layout, line: &Line) -> bool {
        let (config, machine) = (world.config, &world.machines[node]);
        if config.auto_failback != "off" && line.preferred != node && world.machines[line.preferred].daemon.is_some() {
            return true;
        }
        let (_, deadtime, _) = config.timers(machine.settings);
        if world.now - machine.dark_since >= deadtime / 2 && world.dark_addresses(node, layout.family(line)).0 > 0 {
            return true;
        }
        // Only another attempt can show whether a node has been repaired. It is due wherever it stops no healthy service.
        let mut members = layout.family(line).flat_map(|sibling| &sibling.members);
        let has_healthy_service = members.any(|member| member.role == Role::Service && machine.works(&member.instance));
        layout.family(line).any(|sibling| {
            let record = history.of(sibling);
            let is_broken = record.failed_starts.contains(&node) || self.is_unhealthy(world, node, sibling);
            let may_work = |other: usize| {
                let is_worth_trying = !record.failed_starts.contains(&other) || !has_healthy_service;
                other != node && world.machines[other].daemon.is_some() && is_worth_trying
            };
            let is_held = machine.has_part_of(sibling) || machine.is_at_work_on(sibling);
            let is_commanded = self.places[sibling.id][node].is_commanded(world.now);
            let is_reported = is_held && is_commanded && record.has_single_report;
            let is_contested = is_held && world.nodes().any(|rival| may_claim(world, rival, sibling, node));
            // The progress invariant demands that the family is reunited.
            let is_apart = !is_held
                && !layout.family(line).any(|line| history.of(line).is_named())
                && world.machines.iter().any(|other| other.serves(sibling));
            ((is_broken || is_reported) && world.nodes().any(may_work)) || is_contested || is_apart
        })
    }

    fn has_reason(&self, world: &World, node: usize, line: &Line, reason: Reason, since: Instant) -> bool {
        let is_recent = |line: &Line| {
            let at = self.places[line.id][node].applied_at[reason as usize];
            at.is_some_and(|at| since <= at + delay(world))
        };
        // A move to 3.0.6 takes all lines of a preferred node.
        let mut set = world
            .layout(node)
            .lines
            .iter()
            .filter(|other| other.preferred == line.preferred);
        is_recent(line) || (!world.config.hb3.is_empty() && set.any(is_recent))
    }

    fn is_excused_by(&self, world: &World, node: usize, resource: &ResourceName, reasons: &[Reason]) -> bool {
        let mut lines = world.layout(node).find(resource);
        lines.any(|(line, _)| {
            reasons
                .iter()
                .any(|reason| self.has_reason(world, node, line, *reason, world.now))
        })
    }

    pub fn is_excused(&self, world: &World, node: usize, resource: &ResourceName) -> bool {
        self.is_excused_by(world, node, resource, &REASONS)
    }

    /// Whether an administrator has asked for the stop of a resource.
    pub fn is_planned(&self, world: &World, node: usize, resource: &ResourceName) -> bool {
        self.is_excused_by(world, node, resource, &[Reason::Command])
            || world.layout(node).find(resource).next().is_none()
    }

    pub fn stop_begins(
        &mut self,
        world: &World,
        history: &History,
        node: usize,
        resource: &ResourceName,
    ) -> Result<(), Violation> {
        use Reason::*;
        let Some((line, member)) = world.layout(node).find(resource).next() else {
            return Ok(());
        };
        self.note_reasons(world, history);
        self.places[line.id][node].is_past_start = true;
        if !world.machines[node].works(&member.instance) || history.is_edited(world, node, resource) {
            return Ok(());
        }
        let is_paused_storage = member.role == Role::KnownStorage && world.is_paused(node, resource);
        let (invariant, reasons): (_, &[Reason]) = if is_paused_storage {
            (Invariant::PausedStorage, &[Command, Fault, Storage])
        } else {
            (Invariant::NeedlessStop, &[Command, Fault, Storage, Provider])
        };
        if self.is_excused_by(world, node, resource, reasons) || self.has_changing_sharer(world, node, resource) {
            return Ok(());
        }
        if !self.is_excused_by(world, node, resource, &[Move]) {
            let state = if is_paused_storage { ", which is paused," } else { "" };
            return Err(invariant.violated(format!("n{} stops {resource}{state} without a reason", node + 1)));
        }
        let has_clear_path = |other: usize| other == node || world.net.best_loss(node, other) == Some(0);
        if world.nodes().all(has_clear_path) {
            self.moving.push((node, resource.clone()));
        }
        Ok(())
    }

    /// Whether the resource needs, by rule 4, something on another line that has a reason to stop. A family moves as one, so
    /// that reason counts only for a line of another family.
    fn has_changing_sharer(&self, world: &World, node: usize, resource: &ResourceName) -> bool {
        let layout = world.layout(node);
        let is_changing = |line: &Line, other: &Line| {
            let counts = |reason: &&Reason| **reason != Reason::Move || other.family != line.family;
            let has_reason = |reason: &Reason| self.has_reason(world, node, other, *reason, world.now);
            let mut lines = layout.providers(other).chain([other]);
            lines.any(|line| world.machines[node].has_part_of(line)) && REASONS.iter().filter(counts).any(has_reason)
        };
        let mut lines = layout.find(resource);
        !world.is_paused(node, resource)
            && lines.any(|(line, member)| layout.sharers(line, member).any(|other| is_changing(line, other)))
    }

    pub fn script_begins_elsewhere(&mut self, node: usize) {
        self.moving.retain(|(from, _)| *from == node);
    }

    /// A start in a family shows that the family is not moving after all.
    pub fn start_begins(&mut self, world: &World, node: usize, resource: &ResourceName) -> Result<(), Violation> {
        let layout = world.layout(node);
        let is_paused_storage_here = |stopped: &ResourceName| {
            let mut family = layout.find(stopped).flat_map(|(line, _)| layout.family(line));
            let is_sibling = family.any(|line| line.member(resource).is_some_and(|member| !member.is_shared));
            is_sibling && is_known_storage(stopped.as_str()) && world.is_paused(node, stopped)
        };
        let mut stopped = self
            .moving
            .iter()
            .filter(|(from, _)| *from == node)
            .map(|(_, name)| name);
        let violation = if let Some(storage) = stopped.clone().find(|name| is_paused_storage_here(name)) {
            Invariant::PausedStorage.violated(format!("n{} has stopped the paused {storage} for {resource}", node + 1))
        } else if stopped.any(|name| name == resource) {
            Invariant::NeedlessStop.violated(format!("n{} has restarted {resource} without a reason", node + 1))
        } else {
            return Ok(());
        };
        self.disturb_moves();
        Err(violation)
    }

    /// Whether our daemon has been serving some line since this time, without any reason to stop it.
    pub fn is_judged_since(&mut self, world: &World, history: &History, since: Instant) -> bool {
        self.note_reasons(world, history);
        let is_judged = |node: usize, line: &Line| {
            let has_reason = |reason: &Reason| self.has_reason(world, node, line, *reason, since);
            world.machines[node].serves(line) && !REASONS.iter().any(has_reason)
        };
        let mut ours = world
            .nodes()
            .filter(|node| !world.machines[*node].hb3 && world.machines[*node].listens());
        ours.any(|node| world.layout(node).lines.iter().any(|line| is_judged(node, line)))
    }
}

/// How long a reason lasts after its cause, because a node may act on old news. A move to 3.0.6 also waits for that node.
fn delay(world: &World) -> Duration {
    world.deadtime() * 2 + Duration::from_secs(5) + world.config.hb3_restarts_within()
}

/// Whether the node is cut off, may have lost its votes, or cannot do its work.
fn must_release_all(world: &World, node: usize) -> bool {
    let (config, machine) = (world.config, &world.machines[node]);
    let (_, deadtime, _) = config.timers(machine.settings);
    // The node's clock may be fast.
    let has_lasted = |since: Instant| world.now - since >= deadtime * 98 / 100;
    // A node that hears no peer either cannot tell whether another has taken over.
    let is_alone = world
        .nodes()
        .all(|other| other == node || !world.machines[other].listens());
    let is_unplugged = world.net.unplugged[node] && (is_alone || world.now - machine.dark_since >= deadtime / 2);
    let has_lost_ping = config.ping && has_lasted(machine.echoed_at);
    let has_hung_master = machine.stall.as_ref().is_some_and(|stall| has_lasted(stall.since));
    // A new process that cannot run scripts does not know whether the groups that it has inherited are working.
    let cannot_verify = machine.forks_fail && world.now <= machine.started_at + config.initdead;
    // Heartbeat 3.0.6 may have begun to take over while all processes were dead, and does not say so.
    let may_be_replaced = !config.hb3.is_empty() && !machine.active;
    // A node that cannot stop one resource has to give up all of them for its reset.
    let may_reset = machine.excused_at.is_some_and(|at| world.now < at + COMMAND_WITHIN);
    let lacks_votes = || may_reset || !world.has_majority(node, None) || !world.is_agreed();
    is_unplugged
        || has_lost_ping
        || has_hung_master
        || cannot_verify
        || may_be_replaced
        || world.has_lost_network(node)
        || (config.quorum && lacks_votes())
}

/// Whether the node `rival` may be claiming a line that `owner` has.
fn may_claim(world: &World, rival: usize, line: &Line, owner: usize) -> bool {
    if rival == owner {
        return false;
    }
    let machine = &world.machines[rival];
    if machine.has_part_of(line) {
        return true;
    }
    // Without a working master, a claim leaves no trace on the machine.
    let has_just_died = machine.daemon.is_none() && machine.silent == Some(world.now);
    if (machine.stall.is_some() || has_just_died) && world.net.best_loss(rival, owner) != Some(0) {
        return true;
    }
    // The line may be waiting for its turn.
    let is_at_work = !machine.scripts.is_empty();
    if machine
        .held
        .iter()
        .any(|held| held.resources.first() == Some(line.key()))
    {
        return is_at_work || !machine.listens() || !machine.can_run_scripts();
    }
    let hb3 = machine.daemon.as_ref().and_then(Program::hb3);
    hb3.is_some_and(|hb3| is_at_work || hb3.claims(line.key()) == Some(true))
}
