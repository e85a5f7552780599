//! Ordering edges between acts, from constraints, group membership and the steps of clones.

use super::graph::{
    ASYMMETRIC, Act, Bits, CHAIN, COLOCATED, Graph, IMPLIES_FIRST, IMPLIES_THEN, KEEPS, Kind, RESTART, RUNNABLE, WEAK,
};
use super::history::State;
use super::input::{Input, NodeIndex, OrderConstraint, OrderKind, Placement, ResourceIndex, Role, Shape, Verb};
use super::place::Places;
use super::rules::truth;
use crate::cib::Score;
use std::collections::BTreeSet;

pub(super) struct Orders<'a> {
    pub input: &'a Input,
    pub state: &'a State,
    pub places: &'a Places,
}

impl Orders<'_> {
    /// The order within groups and clones.
    pub fn collectives(&self, graph: &mut Graph) {
        for (r, rsc) in self.input.resources.indexed() {
            let (sequence, up, down): (&[ResourceIndex], Bits, Bits) = match &rsc.shape {
                Shape::Primitive(_) => continue,
                Shape::Group(members) if truth(&rsc.meta, "ordered", true) || rsc.parent.is_some() => {
                    (members, IMPLIES_THEN | RUNNABLE, RESTART)
                }
                Shape::Clone(clones) if clones.ordered => (&clones.instances, WEAK, WEAK),
                Shape::Group(_) | Shape::Clone(_) => (&[], 0, 0),
            };
            for pair in sequence.windows(2) {
                self.pair(graph, pair[0], Verb::Start, pair[1], Verb::Start, CHAIN | up);
                self.pair(graph, pair[1], Verb::Stop, pair[0], Verb::Stop, CHAIN | down);
                if !self.input.is_promotable(r) {
                    continue;
                }
                self.pair(graph, pair[0], Verb::Promote, pair[1], Verb::Promote, CHAIN | up);
                self.pair(graph, pair[1], Verb::Demote, pair[0], Verb::Demote, CHAIN | down & WEAK);
            }
            self.successions(graph, r);
            let phases = [Verb::Demote, Verb::Stop, Verb::Start, Verb::Promote];
            for (i, first) in phases.iter().enumerate() {
                for then in &phases[i + 1..] {
                    self.pair(graph, r, *first, r, *then, 0);
                }
            }
        }
    }

    /// An instance of a clone does not take the place of one that cannot leave it, as a master or on a node.
    fn successions(&self, graph: &mut Graph, clone: ResourceIndex) {
        let Shape::Clone(clones) = &self.input.resources[clone].shape else {
            return;
        };
        let (all, state, places) = (self.input.primitives(clone), self.state, self.places);
        let with_roles = |now: bool, next: bool| {
            let has = move |r: &ResourceIndex| {
                (state.strongest(*r) == Role::Master, places.role[*r] == Role::Master) == (now, next)
            };
            all.iter().copied().filter(has)
        };
        for r in with_roles(true, false) {
            with_roles(false, true).for_each(|next| self.pair(graph, r, Verb::Demote, next, Verb::Promote, RUNNABLE));
        }
        let plain = |r: ResourceIndex| &self.input.resources[r].plain;
        for &r in all.iter().filter(|_| !clones.unique) {
            for n in state.running_on(r) {
                let is_next = |s: &&ResourceIndex| {
                    places.node[**s] == Some(n) && state.role(**s, n) == Role::Stopped && plain(**s) == plain(r)
                };
                for &next in all.iter().filter(is_next) {
                    let steps = graph
                        .find(r, Kind::Do(Verb::Stop), n)
                        .zip(graph.find(next, Kind::Do(Verb::Start), n));
                    steps
                        .into_iter()
                        .for_each(|(stop, start)| graph.edge(stop, start, RUNNABLE));
                }
            }
        }
    }

    fn pair(
        &self,
        graph: &mut Graph,
        first: ResourceIndex,
        before: Verb,
        then: ResourceIndex,
        after: Verb,
        bits: Bits,
    ) {
        let (firsts, thens) = (graph.of(first, before), graph.of(then, after));
        let has_both = !firsts.is_empty() && !thens.is_empty();
        if !has_both && bits & CHAIN == 0 {
            return;
        }
        let mut or_idle = |acts: Vec<usize>, r, verb| match acts.is_empty() {
            true => vec![graph.add(Act::new(Kind::Idle(verb), Some(r), None))],
            false => acts,
        };
        let (firsts, thens) = (or_idle(firsts, first, before), or_idle(thens, then, after));
        for &f in &firsts {
            for &t in &thens {
                graph.edge(f, t, if has_both { bits } else { CHAIN });
            }
        }
    }

    /// A resource cannot reach its colocated role if the primary cannot start or be promoted.
    pub fn colocations(&self, graph: &mut Graph) {
        let input = self.input;
        for c in input.colocations.iter().filter(|c| c.score == Score::INFINITY) {
            let verb = if c.rsc_role == Some(Role::Master) {
                Verb::Promote
            } else {
                Verb::Start
            };
            let with_master = c.with_role == Some(Role::Master) && input.is_promotable(c.with);
            let with = c.with;
            // A resource takes its node from a group, but starts independently of it.
            if matches!(input.resources[with].shape, Shape::Group(_)) {
                continue;
            }
            let promoted = |r: ResourceIndex| self.places.role[r] == Role::Master;
            if with_master && c.rsc_role.is_none() && !input.primitives(with).into_iter().any(promoted) {
                // In a colocation cycle, the dependent was placed before the roles were known.
                for start in input
                    .primitives(c.rsc)
                    .into_iter()
                    .flat_map(|r| graph.of(r, Verb::Start))
                    .collect::<Vec<_>>()
                {
                    graph.acts[start].runnable = false;
                    graph.acts[start].why = format!("colocation with {}", input.resources[with].id);
                }
            }
            for rsc in input.primitives(c.rsc) {
                self.pair(graph, with, Verb::Start, rsc, verb, COLOCATED);
                if with_master {
                    self.pair(graph, with, Verb::Promote, rsc, verb, COLOCATED);
                }
            }
        }
    }

    /// When capacity is limited, orders the stops on a node before its starts.
    pub fn room(&self, graph: &mut Graph) {
        if self.input.settings.placement == Placement::Default {
            return;
        }
        for n in self.input.nodes.indices() {
            let takes = self
                .input
                .resources
                .indices()
                .filter(|r| !self.input.resources[*r].utilization.is_empty());
            let of = |graph: &Graph, r: ResourceIndex, verb| graph.find(r, Kind::Do(verb), n);
            let all: Vec<_> = takes
                .map(|r| (of(graph, r, Verb::Stop), of(graph, r, Verb::Start)))
                .collect();
            if !all.iter().any(|(stop, _)| stop.is_some()) || !all.iter().any(|(_, start)| start.is_some()) {
                continue;
            }
            let act = Act::required(Kind::Room, None, Some(n));
            let room = graph.add(act);
            for (stop, start) in all {
                if let Some(stop) = stop {
                    // A migration may itself wait for something that starts on its source.
                    graph.edge(stop, room, if graph.acts[stop].live { WEAK } else { 0 });
                }
                if let Some(start) = start {
                    graph.edge(room, start, 0);
                }
            }
        }
    }

    /// If two resources must not share a node, one leaves its role before the other enters its own.
    pub fn apart(&self, graph: &mut Graph) {
        let leaving = |role| match role {
            Some(Role::Master) => &[Verb::Demote][..],
            Some(Role::Slave) => &[Verb::Stop, Verb::Promote],
            Some(Role::Started | Role::Stopped) | None => &[Verb::Stop],
        };
        for c in self.input.colocations.iter().filter(|c| c.score == Score::BANNED) {
            let (rsc, with) = ((c.rsc, c.rsc_role), (c.with, c.with_role));
            for ((leaves, old_role), (enters, new_role)) in [(rsc, with), (with, rsc)] {
                let firsts: Vec<usize> = leaving(old_role).iter().flat_map(|v| graph.of(leaves, *v)).collect();
                let thens: Vec<usize> = leaving(new_role)
                    .iter()
                    .flat_map(|v| graph.of(enters, v.inverse()))
                    .collect();
                for (first, then) in firsts.iter().flat_map(|f| thens.iter().map(move |t| (*f, *t))) {
                    // A group or clone is ordered as a whole, too, unless that leads to a cycle.
                    if graph.acts[first].node.is_none() || graph.acts[then].node.is_none() {
                        graph.edge(first, then, WEAK);
                    }
                    let entering = graph.parts(then);
                    for f in graph.parts(first) {
                        for &t in &entering {
                            if graph.acts[f].node == graph.acts[t].node || c.attribute.is_some() {
                                graph.edge(f, t, 0);
                            }
                        }
                    }
                }
            }
        }
    }

    pub fn constraints(&self, graph: &mut Graph) {
        // If several constraints order the same two steps, the first one wins.
        let mut seen = BTreeSet::new();
        for (i, order) in self.input.orders.iter().enumerate() {
            let restarts = |r: ResourceIndex| {
                self.input.resources[r]
                    .meta
                    .get("restart-type")
                    .is_some_and(|v| v == "restart")
            };
            let (bits, inverse) = match (order.kind, order.symmetrical, order.first_action) {
                (OrderKind::Optional, ..) if restarts(order.then) => (IMPLIES_THEN, IMPLIES_FIRST | KEEPS),
                (OrderKind::Optional | OrderKind::Serialize, ..) => (0, 0),
                (OrderKind::Mandatory, false, _) => (ASYMMETRIC, 0),
                (OrderKind::Mandatory, true, Verb::Start | Verb::Promote) => {
                    (IMPLIES_THEN | RUNNABLE, IMPLIES_FIRST | KEEPS)
                }
                (OrderKind::Mandatory, true, Verb::Stop | Verb::Demote) => {
                    (IMPLIES_THEN | KEEPS, IMPLIES_FIRST | KEEPS)
                }
            };
            if !order.all || order.least > 0 && order.first_action == Verb::Start {
                self.some_of(graph, i, order);
                continue;
            }
            for &first in &order.first {
                if seen.insert((first, order.first_action, order.then, order.then_action)) {
                    self.one(graph, first, order.first_action, order.then, order.then_action, bits);
                }
                if order.symmetrical {
                    let (before, after) = (order.then_action.inverse(), order.first_action.inverse());
                    // Only a stop or a demotion propagates to the dependents.
                    let going = matches!(after, Verb::Stop | Verb::Demote);
                    let inverse = if going { inverse } else { 0 };
                    if seen.insert((order.then, before, first, after)) {
                        self.one(graph, order.then, before, first, after, inverse);
                    }
                }
            }
        }
    }

    /// Orders a resource after a minimum number of its predecessors.
    fn some_of(&self, graph: &mut Graph, i: usize, order: &OrderConstraint) {
        let acts: Vec<usize> = order
            .first
            .iter()
            .flat_map(|f| {
                if order.least > 0 {
                    self.input.children(*f)
                } else {
                    std::slice::from_ref(f)
                }
            })
            .flat_map(|f| graph.of(*f, order.first_action))
            .collect();
        let mark = Act::required(Kind::AnyOf(i), None, None);
        let mark = graph.add(mark);
        for act in &acts {
            graph.edge(*act, mark, 0);
        }
        graph.collect(mark, acts, true);
        graph.acts[mark].least = order.least;
        for then in graph.of(order.then, order.then_action) {
            let bits = if order.kind == OrderKind::Mandatory {
                RUNNABLE
            } else {
                0
            };
            graph.edge(mark, then, bits);
        }
        if order.symmetrical {
            for &first in &order.first {
                self.one(
                    graph,
                    order.then,
                    order.then_action.inverse(),
                    first,
                    order.first_action.inverse(),
                    0,
                );
            }
        }
    }

    fn one(&self, graph: &mut Graph, first: ResourceIndex, before: Verb, then: ResourceIndex, after: Verb, bits: Bits) {
        let (first_is, then_is) = (self.input.clone_of(first), self.input.clone_of(then));
        let both = first_is.is_some_and(|(c, _)| c == first) && then_is.is_some_and(|(c, _)| c == then);
        let stopping = matches!(before, Verb::Stop | Verb::Demote);
        // Interleaving is a setting of the dependent clone, for stops as well as starts.
        let depends = if stopping { first_is } else { then_is };
        let bits = bits | CHAIN;
        if both && depends.is_some_and(|(_, c)| c.interleave) {
            self.pair(graph, first, before, then, after, CHAIN);
            self.interleaved(graph, first, before, then, after, bits);
        } else {
            self.pair(graph, first, before, then, after, bits);
        }
    }

    /// An instance's current node for a stop or demotion, or else its assigned node.
    fn node(&self, instance: ResourceIndex, down: bool) -> Option<NodeIndex> {
        let primitives = self.input.primitives(instance);
        match down {
            true => primitives
                .iter()
                .find_map(|p| self.state.running_on(*p).first().copied()),
            false => primitives.first().and_then(|p| self.places.node[*p]),
        }
    }

    fn interleaved(
        &self,
        graph: &mut Graph,
        first: ResourceIndex,
        before: Verb,
        then: ResourceIndex,
        after: Verb,
        bits: Bits,
    ) {
        let down = matches!(before, Verb::Stop | Verb::Demote);
        let firsts = self.input.children(first);
        for &t in self.input.children(then) {
            let node = self.node(t, down);
            let on_same_node = firsts.iter().find(|f| node.is_some() && self.node(**f, down) == node);
            match on_same_node {
                Some(f) => self.pair(graph, *f, before, t, after, bits),
                None if bits & RUNNABLE != 0 => {
                    for act in graph.of(t, after) {
                        graph.acts[act].runnable = false;
                        graph.acts[act].why =
                            format!("unrunnable {} {}", self.input.resources[first].id, before.as_str());
                        for m in graph.members(act).to_vec() {
                            graph.acts[m].runnable = false;
                        }
                    }
                    // The instance is no longer placed, so its monitor cancellations must not run either.
                    let parts = self.input.primitives(t).into_iter();
                    for act in parts.flat_map(|p| graph.all_of(p).to_vec()).collect::<Vec<_>>() {
                        if matches!(graph.acts[act].kind, Kind::Cancel(_)) {
                            graph.acts[act].runnable = false;
                        }
                    }
                }
                None => {}
            }
        }
    }
}
