//! The acts of each individual resource: the steps to its assigned node and role, and cleanup.

use super::containers;
use super::freeze;
use super::graph::{Act, CHAIN, Graph, IMPLIES_FIRST_OF_MASTER, IMPLIES_THEN, KEEPS, Kind, RESTART, RUNNABLE};
use super::history::State;
use super::input::{Input, MultipleActive, NodeIndex, Requires, ResourceIndex, Role, Shape, Verb, WithoutQuorum};
use super::managed::{counts_on, current, is_blocked, is_left_alone, keepable_copies};
use super::migration::{self, Move};
use super::place::Places;
use std::collections::BTreeSet;

pub(super) struct Steps<'a> {
    pub input: &'a Input,
    pub state: &'a State,
    pub places: &'a Places,
    pub graph: Graph,
    /// Resources that allow live migration but cannot use it in this plan.
    pub cold: &'a BTreeSet<ResourceIndex>,
    pub moves: Vec<Move>,
}

/// Whether a node may be fenced. This requires a device and, unless the node is a member or quorum is ignored, quorum.
pub fn may_fence(input: &Input, n: NodeIndex) -> bool {
    let settings = &input.settings;
    let entitled = settings.acts_for_cluster() || input.nodes[n].online;
    settings.fencing && settings.can_fence && entitled
}

impl Steps<'_> {
    pub fn fencing(&mut self) {
        let input = self.input;
        // Fencing only serves the recovery of resources.
        if input.resources.indices().all(|r| is_left_alone(input, self.state, r)) {
            return;
        }
        for (n, node) in input.nodes.indexed() {
            if node.unclean && !node.ping && may_fence(input, n) {
                let act = Act::required(Kind::Fence, None, Some(n));
                self.graph.add(act);
            }
        }
    }

    /// Adds the acts of a primitive, stops before starts.
    pub fn primitive(&mut self, r: ResourceIndex) {
        let (input, state) = (self.input, self.state);
        let rsc = &input.resources[r];
        let moves = migration::of(input, state, self.places, r).filter(|_| !self.cold.contains(&r));
        let chosen = self.places.node[r];
        let kept = chosen.filter(|n| keepable_copies(input, state, r).contains(n));
        let only = moves.map(|m| m.source).or(kept);
        let running = only.map_or_else(|| state.running_on(r), |n| vec![n]);
        self.moves.extend(moves);
        let now: Vec<(NodeIndex, Role)> = running.iter().map(|n| (*n, state.role(r, *n))).collect();
        let role = now.iter().map(|(_, role)| *role).max().unwrap_or_default();
        let next = if chosen.is_some() {
            self.places.role[r]
        } else {
            Role::Stopped
        };
        let blocked = now.iter().any(|(n, _)| state.on[&(r, *n)].blocked);
        let managed = self.places.managed(input, state, r);
        let here = |n: &NodeIndex| state.on.get(&(r, *n));
        let failed = now.iter().any(|(n, _)| here(n).is_some_and(|h| h.failed));
        let changed = now.iter().any(|(n, _)| here(n).is_some_and(|h| h.changed)) && managed;
        let counts = |n: &&NodeIndex| counts_on(input, r, **n);
        let current = only.or(current(input, state, r));
        let moving = chosen.is_some_and(|n| current.is_some_and(|c| c != n));
        let many = running.iter().filter(counts).count() > 1;
        // A master whose next role is plain Started can only get there by a restart.
        let overdone = role == Role::Master && next == Role::Started;
        // An earlier DC has ordered it, and the resource's dependents and prerequisites must wait for the result.
        let is_in = |op| {
            now.iter()
                .any(|(n, _)| here(n).is_some_and(|h| h.pending.as_deref() == Some(op)))
        };
        let is_broken_inside = containers::must_restart(input, state, r);
        let need_stop = is_in("stop") || is_broken_inside || moving || many || failed || changed || blocked || overdone;
        let keeps = (role <= next || overdone || changed) && role != Role::Stopped && !blocked;
        let why = if changed && !failed && !moving {
            "resource definition change"
        } else {
            ""
        };
        let again =
            role == Role::Master && (is_in("demote") || now.iter().any(|(n, _)| here(n).is_some_and(|h| h.again)));
        if role == Role::Master {
            let must = need_stop || next != Role::Master || again;
            for (n, _) in now.iter().filter(|(_, role)| *role == Role::Master) {
                self.act(r, Verb::Demote, Some(*n), role, must, why);
            }
        }
        let must_stop = need_stop || next == Role::Stopped;
        for n in &running {
            let why = if next == Role::Stopped {
                "node availability"
            } else {
                why
            };
            self.act(r, Verb::Stop, Some(*n), role, must_stop, why);
        }
        let starting = chosen
            .and_then(|n| here(&n))
            .is_some_and(|h| h.pending.as_deref() == Some("start"));
        let starts = next != Role::Stopped && (role == Role::Stopped || keeps);
        let only_stops = many && rsc.multiple_active == MultipleActive::StopOnly;
        let must_start = starts && !only_stops && (need_stop || role == Role::Stopped);
        // Without a node, the start is unrunnable and blocks its dependents.
        let place = chosen.filter(|_| next != Role::Stopped && !blocked && !only_stops);
        let start = self.act(r, Verb::Start, place, role, must_start, why);
        self.graph.acts[start].again = starting && starts && managed;
        // Dependents of the clone ignore a master that moves and becomes a slave, and the stop of a surplus instance.
        self.graph.acts[start].unheeded = role == Role::Master && next == Role::Slave && moving;
        for stop in self.graph.of(r, Verb::Stop) {
            self.graph.acts[stop].unheeded = input.is_surplus(r);
        }
        if input.is_promotable(r) {
            let becomes = next == Role::Master;
            let must = becomes && (role != Role::Master || need_stop || again);
            self.act(r, Verb::Promote, chosen.filter(|_| becomes), role, must, why);
        }
        self.own_order(r);
        for verb in [Verb::Stop, Verb::Start] {
            for act in self.graph.of(r, verb) {
                self.graph.acts[act].live = moves.is_some();
            }
        }
        // Stopping an unexpected copy, or the remains of a migration, does not interrupt the resource.
        let left = state
            .on
            .range((r, NodeIndex::MIN)..=(r, NodeIndex::MAX))
            .filter(|((_, n), h)| h.left_over || kept.is_some_and(|k| k != *n) && h.role != Role::Stopped);
        for n in left.map(|((_, n), _)| *n).collect::<Vec<_>>() {
            let stop = self.act(r, Verb::Stop, Some(n), Role::Started, true, "");
            (self.graph.acts[stop].live, self.graph.acts[stop].left_over) = (true, true);
            if place == Some(n) || kept.is_some() {
                self.graph.edge(stop, start, if kept.is_some() { CHAIN } else { 0 });
            }
        }
        for n in running
            .iter()
            .filter(|n| chosen == Some(**n) && here(n).is_some_and(|h| h.reloads))
        {
            let mut act = Act::new(Kind::Reload, Some(r), Some(*n));
            act.optional = changed || failed || !managed;
            self.graph.add(act);
        }
    }

    fn act(
        &mut self,
        r: ResourceIndex,
        verb: Verb,
        node: Option<NodeIndex>,
        role: Role,
        must: bool,
        why: &str,
    ) -> usize {
        let mut act = Act::new(Kind::Do(verb), Some(r), node);
        let managed = self.places.managed(self.input, self.state, r);
        let stopping = matches!(verb, Verb::Stop | Verb::Demote);
        act.role = role;
        act.managed = managed;
        // Maintenance of the other node of a migration does not release what the resource needs on this one.
        let is_in_transit = self.state.migrations.keys().any(|(migrating, _)| *migrating == r);
        act.blocked = is_blocked(self.input, self.state, r) || !managed && is_in_transit && stopping;
        // An unmanaged resource is neither started nor stopped.
        act.optional = !must || !managed;
        why.clone_into(&mut act.why);
        let (runnable, reason) = self.can(r, verb, node, role);
        act.runnable = runnable;
        if !runnable {
            reason.clone_into(&mut act.why);
        }
        if !managed && stopping {
            act.runnable = false;
            "unmanaged".clone_into(&mut act.why);
        }
        // Fencing a dead node implies that its resources are stopped.
        if stopping
            && managed
            && let Some(fence) = node.and_then(|n| self.graph.on_node(Kind::Fence, n))
        {
            act.gone = true;
            act.runnable = true;
            let i = self.graph.add(act);
            self.graph.edge(fence, i, 0);
            return i;
        }
        self.graph.add(act)
    }

    fn can(&self, r: ResourceIndex, verb: Verb, node: Option<NodeIndex>, role: Role) -> (bool, &'static str) {
        let input = self.input;
        let Some(n) = node else {
            return (false, "node availability");
        };
        let node = &input.nodes[n];
        if !node.online && !node.pending {
            return (false, "node availability");
        }
        if node.pending {
            return (false, "node pending");
        }
        let free = input.resources[r].requires == Requires::Nothing;
        if matches!(verb, Verb::Stop | Verb::Demote) || input.settings.quorate || free {
            return (true, "");
        }
        let held = role.max(freeze::may_regain(input, r, n));
        match input.settings.without_quorum {
            WithoutQuorum::Stop => (false, "no quorum"),
            // A running member of a master/slave set continues as a slave.
            WithoutQuorum::Demote if role >= Role::Slave => (true, ""),
            WithoutQuorum::Demote => (false, "no quorum"),
            WithoutQuorum::Suicide => (false, "no quorum"),
            WithoutQuorum::Freeze if held == Role::Stopped || self.places.role[r] > held || self.is_changed(r) => {
                (false, "quorum freeze")
            }
            WithoutQuorum::Freeze if freeze::is_contested(input, self.state, r) => (false, "quorum freeze"),
            WithoutQuorum::Freeze | WithoutQuorum::Ignore => (true, ""),
        }
    }

    /// Whether the parameters have changed since the start, so that a restart would start something new.
    fn is_changed(&self, r: ResourceIndex) -> bool {
        let running = self.state.running_on(r);
        running.iter().any(|n| self.state.on[&(r, *n)].changed)
    }

    /// The order of the steps of one resource.
    fn own_order(&mut self, r: ResourceIndex) {
        for (earlier, later, bits) in [
            (Verb::Stop, Verb::Start, IMPLIES_THEN | RESTART),
            (Verb::Demote, Verb::Stop, IMPLIES_FIRST_OF_MASTER | KEEPS),
            (Verb::Start, Verb::Promote, RUNNABLE | IMPLIES_THEN),
            (Verb::Demote, Verb::Promote, 0),
        ] {
            for e in self.graph.of(r, earlier) {
                for l in self.graph.of(r, later) {
                    self.graph.edge(e, l, bits);
                }
            }
        }
    }

    /// Adds one collective act per verb for a group or clone.
    pub fn collective(&mut self, r: ResourceIndex) {
        let input = self.input;
        let is_clone = match &input.resources[r].shape {
            Shape::Primitive(_) => return,
            Shape::Group(_) => false,
            Shape::Clone(_) => true,
        };
        let primitives = input.primitives(r);
        let role = primitives
            .iter()
            .map(|p| self.state.strongest(*p))
            .max()
            .unwrap_or_default();
        for verb in [Verb::Stop, Verb::Start, Verb::Demote, Verb::Promote] {
            let mut act = Act::new(Kind::All(verb), Some(r), None);
            act.role = role;
            let mark = self.graph.add(act);
            let members = input.children(r).iter().flat_map(|c| self.graph.of(*c, verb)).collect();
            self.graph.collect(mark, members, is_clone);
        }
    }

    /// Cleans up the history of removed resources, and expired failures.
    pub fn housekeeping(&mut self) {
        let (input, state) = (self.input, self.state);
        for (r, rsc) in input.resources.indexed().filter(|(_, r)| r.orphan) {
            let failed = state.running_on(r).iter().any(|n| state.on[&(r, *n)].failed);
            if !self.places.managed(input, state, r) || failed {
                continue;
            }
            for (n, node) in input.nodes.indexed() {
                if node.is_maintained() && state.traces.contains(&(rsc.plain.clone(), n)) {
                    let act = Act::required(Kind::Forget, Some(r), Some(n));
                    let forget = self.graph.add(act);
                    for stop in self.graph.of(r, Verb::Stop) {
                        self.graph.edge(stop, forget, 0);
                    }
                }
            }
        }
        for &(r, n, waits) in &state.lock_changes {
            let act = Act::required(Kind::Lock(waits), Some(r), Some(n));
            let lock = self.graph.add(act);
            for stop in self.graph.of(r, Verb::Stop) {
                self.graph.edge(lock, stop, 0);
            }
        }
        for &(r, n) in &state.replaced {
            if self.places.managed(input, state, r) {
                let act = Act::required(Kind::Forget, Some(r), Some(n));
                let forget = self.graph.add(act);
                for stop in self.graph.of(r, Verb::Stop) {
                    self.graph.edge(stop, forget, 0);
                }
                for start in self.graph.of(r, Verb::Start) {
                    self.graph.edge(forget, start, 0);
                }
            }
        }
        for (n, node) in input.nodes.indexed() {
            if !node.shutting_down || !node.online || node.ping || node.unclean {
                continue;
            }
            let act = Act::required(Kind::Shutdown, None, Some(n));
            let shutdown = self.graph.add(act);
            for r in input.resources.indices() {
                // A probe may find something to stop.
                if let Some(probe) = self.graph.find(r, Kind::Probe, n) {
                    self.graph.edge(probe, shutdown, 0);
                }
                for stop in self.graph.of(r, Verb::Stop) {
                    // A shutdown does not wait for an unmanaged resource, unless a failure has blocked it.
                    let failed = is_blocked(input, state, r) && !input.resources[r].maintenance;
                    let waits = self.graph.acts[stop].managed || failed;
                    if self.graph.acts[stop].node == Some(n) && waits {
                        self.graph.edge(stop, shutdown, RUNNABLE);
                    }
                }
            }
        }
        for &(r, n) in &state.clear {
            if input.nodes[n].online && !input.nodes[n].unclean && self.places.managed(input, state, r) {
                let act = Act::required(Kind::ClearFailCount, Some(r), Some(n));
                let clear = self.graph.add(act);
                for start in self.graph.of(r, Verb::Start) {
                    self.graph.edge(clear, start, 0);
                }
            }
        }
    }
}
