//! Live migration: which resources move without a restart, and the order of the steps.

use super::containers;
use super::graph::{Act, CHAIN, COLOCATED, Edge, Graph, IMPLIES_THEN, Kind, WEAK};
use super::history::State;
use super::input::{Input, NodeIndex, ResourceIndex, Verb};
use super::managed::{is_blocked, is_managed};
use super::migration_log;
use super::place::Places;
use std::collections::{BTreeMap, BTreeSet};

/// A planned live migration.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Move {
    pub rsc: ResourceIndex,
    pub source: NodeIndex,
    pub target: NodeIndex,
    /// The source has already completed migrate_to.
    pub begun: bool,
}

/// The live migration that would bring a resource to its assigned node, if one is possible.
pub(super) fn of(input: &Input, state: &State, places: &Places, r: ResourceIndex) -> Option<Move> {
    let running = state.running_on(r);
    let target = places.node[r]?;
    let (source, begun) = match (state.moving.get(&r), &running[..]) {
        (Some((source, to)), _) if *to == target => (*source, true),
        // A resource that has not completed its arrival is not sent on.
        (None, [source]) if *source != target && !migration_log::is_in_doubt(state, r, *source) => (*source, false),
        _ => return None,
    };
    let node = &input.nodes[source];
    let here = &state.on[&(r, source)];
    let is_broken = here.failed || is_blocked(input, state, r) || containers::must_restart(input, state, r);
    let healthy = !is_broken && here.pending.is_none();
    let there = node.online && !node.unclean && !node.pending && input.nodes[target].is_usable();
    let willing = input.may_migrate(r);
    (willing && healthy && there && is_managed(input, state, r)).then_some(Move {
        rsc: r,
        source,
        target,
        begun,
    })
}

fn is_done(graph: &Graph, r: ResourceIndex, verb: Verb) -> bool {
    let acts = graph.of(r, verb);
    acts.iter().any(|a| graph.acts[*a].is_done() && !graph.acts[*a].live)
}

/// The ordering edges that lead to each act.
fn inputs(graph: &Graph) -> BTreeMap<usize, Vec<Edge>> {
    let mut inputs: BTreeMap<usize, Vec<Edge>> = BTreeMap::new();
    for edge in graph.edges.iter().filter(|e| e.bits & COLOCATED == 0) {
        inputs.entry(edge.then).or_default().push(*edge);
    }
    inputs
}

/// Whether an ordering constraint makes the start wait for something that in turn waits for the stop. An example is a
/// promotion that follows a demotion, which follows the stop.
fn needs_own_stop(graph: &Graph, inputs: &BTreeMap<usize, Vec<Edge>>, start: usize, stop: usize) -> bool {
    let before = |act: usize| {
        let edges = graph
            .with_marks(act)
            .into_iter()
            .filter_map(|a| inputs.get(&a))
            .flatten();
        edges.filter(|e| e.bits & WEAK == 0)
    };
    let executed = |e: &Edge| graph.parts(e.first).into_iter().filter(|p| graph.acts[*p].is_done());
    let constraints = before(start).filter(|e| e.bits & CHAIN != 0);
    // Another migration completes before its own stop.
    let mut open: Vec<usize> = constraints
        .flat_map(executed)
        .filter(|p| !graph.acts[*p].live)
        .collect();
    let mut seen = BTreeSet::new();
    while let Some(act) = open.pop() {
        if seen.insert(act) {
            open.extend(before(act).flat_map(executed));
        }
    }
    seen.contains(&stop)
}

/// The resources that cannot migrate after all, because a dependency restarts or they cannot start on the target.
pub(super) fn stranded(input: &Input, graph: &Graph, moves: &[Move]) -> BTreeSet<ResourceIndex> {
    let restarts = |r: ResourceIndex| {
        let of_one = |p: ResourceIndex| is_done(graph, p, Verb::Start) && is_done(graph, p, Verb::Stop);
        input.primitives(r).into_iter().any(of_one)
    };
    if moves.is_empty() {
        return BTreeSet::new();
    }
    let inputs = inputs(graph);
    let mut out = BTreeSet::new();
    for m in moves {
        let (Some(stop), Some(start)) = (
            graph.find(m.rsc, Kind::Do(Verb::Stop), m.source),
            graph.find(m.rsc, Kind::Do(Verb::Start), m.target),
        ) else {
            out.insert(m.rsc);
            continue;
        };
        let starts = graph.with_marks(start);
        let needs = |e: &&Edge| e.bits & IMPLIES_THEN != 0 && starts.contains(&e.then);
        let others = graph.edges.iter().filter(needs).filter_map(|e| graph.acts[e.first].rsc);
        let held_up = others.filter(|r| *r != m.rsc).any(restarts);
        if held_up
            || needs_own_stop(graph, &inputs, start, stop)
            || !graph.acts[start].is_done()
            || !graph.acts[stop].is_done()
        {
            out.insert(m.rsc);
        }
    }
    out
}

/// Orders the two steps of each migration before its stop. The start becomes a pseudo action.
pub(super) fn add(graph: &mut Graph, moves: &[Move]) {
    if moves.is_empty() {
        return;
    }
    let mut steps = Vec::new();
    for m in moves {
        let ends = (
            graph.find(m.rsc, Kind::Do(Verb::Stop), m.source),
            graph.find(m.rsc, Kind::Do(Verb::Start), m.target),
        );
        let (Some(stop), Some(start)) = ends else { continue };
        let mut add = |kind, node| {
            let act = Act::required(kind, Some(m.rsc), Some(node));
            graph.add(act)
        };
        let from = add(Kind::MigrateFrom(m.source), m.target);
        let first = if m.begun {
            from
        } else {
            add(Kind::MigrateTo(m.target), m.source)
        };
        graph.edge(first, from, 0);
        graph.edge(from, stop, 0);
        graph.acts[start].gone = true;
        steps.push((start, stop, first, from));
    }
    let arrivals: BTreeMap<usize, usize> = steps.iter().map(|(start, _, _, from)| (*start, *from)).collect();
    let inputs = inputs(graph);
    // The migration replaces both the stop and the start, so it waits for the prerequisites of both.
    for &(start, stop, first, from) in &steps {
        let replaced = [graph.with_marks(start), graph.with_marks(stop)].concat();
        for edge in replaced.iter().filter_map(|a| inputs.get(a)).flatten() {
            if replaced.contains(&edge.first) || edge.first == from {
                continue;
            }
            // Two resources that swap nodes cannot both wait for the other one to leave.
            let bits = if edge.bits & CHAIN == 0 { WEAK } else { CHAIN };
            let parts = graph.parts(edge.first);
            // A clone that only loses an instance has a start without any action, which follows its stop.
            let has_action = parts.iter().any(|p| graph.acts[*p].is_done());
            if has_action && !parts.iter().any(|p| graph.acts[*p].live) {
                graph.edge(edge.first, first, bits);
                continue;
            }
            for part in parts {
                match arrivals.get(&part) {
                    Some(arrival) => graph.edge(*arrival, first, bits),
                    // A dependent that migrates as well keeps running, and follows afterwards.
                    None if graph.acts[part].live && edge.bits & CHAIN != 0 => {}
                    None => graph.edge(part, first, bits),
                }
            }
        }
    }
}
