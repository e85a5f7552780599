//! Unfinished live migrations, and what they mean for the state of their resources.
//!
//! `migrate_to` runs on the source and changes the target, so neither node's history can be trusted to show that it has
//! happened. A plan therefore records each migration in the status before it begins, outside the nodes' histories. Until
//! a plan has completed the migration or stopped the resource on the target, the resource may be running there.

use super::graph::{Act, Graph, Kind};
use super::history::State;
use super::input::{Input, NodeIndex, ResourceIndex, Role, Verb};
use super::migration::Move;
use super::plan::{Action, Task, What};
use crate::cib::{Cib, Edit, Element};
use crate::protection::CANNOT_START;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

/// The name of a record in the status section.
pub const RECORD: &str = "migration";

/// A migration that a record or the source's history shows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Migration {
    source: NodeIndex,
    is_recorded: bool,
    stage: Stage,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Stage {
    /// The source is running `migrate_to` and will report the result.
    Sending,
    /// The resource may be running on the target, although the target's history does not show that.
    InDoubt,
    /// The same, but the target must be fenced instead of being stopped.
    TargetLost,
    /// The histories are sufficient.
    Over,
}

/// The edit that records a migration from `source`, or removes the record.
pub fn edit(input: &Input, r: ResourceIndex, target: NodeIndex, source: Option<NodeIndex>) -> Edit {
    let (rsc, target) = (&input.resources[r].plain, &input.nodes[target].uname);
    let (section, xml) = (
        "status".to_owned(),
        Element::new(RECORD).with("id", format!("{rsc}-to-{target}")),
    );
    match source {
        Some(source) => Edit::Modify {
            section,
            xml: xml
                .with("rsc", rsc)
                .with("source", &input.nodes[source].uname)
                .with("target", target),
            or_create: true,
        },
        None => Edit::Delete { section, xml },
    }
}

/// The resources with a recorded migration to this node.
pub fn incoming<'a>(cib: &'a Cib, node: &'a str) -> impl Iterator<Item = &'a str> {
    let is_target = |record: &&Element| record.get("target").is_some_and(|name| name.eq_ignore_ascii_case(node));
    // No plan removes the record of a deleted node.
    let has_source = |record: &&Element| {
        let mut nodes = cib.section("nodes").into_iter().flat_map(|nodes| &nodes.children);
        nodes.any(|node| node.get("uname") == record.get("source"))
    };
    (cib.status().children_named(RECORD).filter(is_target).filter(has_source)).filter_map(|record| record.get("rsc"))
}

/// Reconciles the source's and the target's history of each migration.
pub(super) fn settle(cib: &Cib, input: &Input, state: &mut State) {
    let mut found = BTreeMap::new();
    for ((r, source), here) in &mut state.on {
        let Some(sent) = &here.sent else { continue };
        match input.node(&sent.target).filter(|target| target != source) {
            Some(target) => drop(found.insert((*r, target), (*source, false))),
            // The target is unknown, so the only recovery is a restart.
            None => here.failed |= here.role != Role::Stopped,
        }
    }
    let read = |record: &Element| {
        let (source, target) = (input.node(record.get("source")?)?, input.node(record.get("target")?)?);
        Some(((input.resource(record.get("rsc")?)?, target), (source, true)))
    };
    found.extend(cib.status().children_named(RECORD).filter_map(read));
    for ((r, target), (source, is_recorded)) in found {
        let stage = reconcile(input, state, r, (source, target), is_recorded);
        state.migrations.insert(
            (r, target),
            Migration {
                source,
                is_recorded,
                stage,
            },
        );
    }
}

fn reconcile(
    input: &Input,
    state: &mut State,
    r: ResourceIndex,
    route: (NodeIndex, NodeIndex),
    is_recorded: bool,
) -> Stage {
    let (source, target) = route;
    let on = |n| state.on.get(&(r, n)).cloned().unwrap_or_default();
    let (mut here, mut there) = (on(source), on(target));
    let is_reachable = |n: NodeIndex| input.nodes[n].online && !input.nodes[n].unclean;
    let is_healthy = |n: NodeIndex| is_reachable(n) && !on(n).failed;
    let is_here = here.role != Role::Stopped;
    let is_sending = is_here && here.pending.as_deref() == Some("migrate_to");
    let is_sent = is_here && here.sent.is_some() && !is_sending && !here.failed;
    // The clocks of two nodes may differ, so times count only where there is no record.
    let is_superseded = here.sent.as_ref().is_some_and(|sent| match is_here {
        true => !is_recorded && there.since > sent.at,
        false => !is_recorded && (there.newest >= sent.at || !there.known),
    });
    let stage = if is_sending && is_reachable(source) && !here.failed {
        Stage::Sending
    } else if there.role != Role::Stopped {
        if is_sent && !there.failed {
            (here.role, here.left_over) = (Role::Stopped, true);
        }
        Stage::Over
    } else if is_here && here.sent.is_none() && !here.failed && is_reachable(source) {
        // The migration has not begun.
        Stage::Over
    } else if !is_here && state.running_on(r).into_iter().any(is_healthy) {
        // An administrator, or a DC of an earlier version, has dealt with it.
        Stage::Over
    } else if input.nodes[target].unclean && !is_superseded {
        (there.role, there.known, here.failed) = (Role::Started, true, is_here);
        Stage::TargetLost
    } else if !is_reachable(target) || is_superseded {
        here.failed |= is_here;
        Stage::Over
    } else {
        // Such a target would never be allowed to complete the migration.
        let is_sent = is_sent && !input.nodes[target].transient.contains_key(CANNOT_START);
        (there.role, there.failed) = (Role::Started, !is_sent && (is_here || is_recorded));
        there.known = true;
        state.moving.extend(is_sent.then_some((r, route)));
        Stage::InDoubt
    };
    for (n, now) in [(source, here), (target, there)] {
        if now != Default::default() {
            state.on.insert((r, n), now);
        }
    }
    stage
}

pub(super) fn is_in_doubt(state: &State, r: ResourceIndex, target: NodeIndex) -> bool {
    state
        .migrations
        .get(&(r, target))
        .is_some_and(|m| m.stage == Stage::InDoubt)
}

fn sending(state: &State) -> impl Iterator<Item = (ResourceIndex, NodeIndex, NodeIndex)> {
    let all = state.migrations.iter().filter(|(_, m)| m.stage == Stage::Sending);
    all.map(|(&(r, target), m)| (r, m.source, target))
}

/// The state to plan with, in which each running `migrate_to` has succeeded. See [`withhold`].
pub(super) fn anticipate(state: &State) -> Cow<'_, State> {
    let mut next = Cow::Borrowed(state);
    for (r, source, target) in sending(state) {
        let next = next.to_mut();
        next.on.entry((r, source)).or_default().pending = None;
        next.on.entry((r, target)).or_default().role = Role::Started;
        next.moving.insert(r, (source, target));
    }
    next
}

/// Removes the actions that must wait for a later plan. A resource waits for the result of a running `migrate_to`, and
/// does not migrate back to a node before the stop that concludes its departure from there.
pub(super) fn withhold(state: &State, moves: &[Move], actions: &mut Vec<Action>) {
    let is_return = |m: &&Move| state.on.get(&(m.rsc, m.target)).is_some_and(|there| there.left_over);
    let returns: BTreeSet<_> = moves.iter().filter(is_return).map(|m| (m.rsc, m.target)).collect();
    let awaited: BTreeSet<_> = sending(state)
        .map(|(r, ..)| r)
        .chain(returns.iter().map(|(r, _)| *r))
        .collect();
    // The new index of each action.
    let mut kept: Vec<Option<usize>> = Vec::new();
    for Action { what, after } in std::mem::take(actions) {
        let after = match &what {
            What::Run {
                rsc,
                node,
                task: Task::Stop,
            } if returns.contains(&(*rsc, *node)) => Some(Vec::new()),
            What::Run { rsc, task, .. } if awaited.contains(rsc) && *task != Task::Probe => None,
            _ => after.iter().map(|a| kept[*a]).collect(),
        };
        kept.push(after.is_some().then_some(actions.len()));
        actions.extend(after.map(|after| Action { what, after }));
    }
}

/// Adds the acts that write and remove the records. The graph must be settled, and contain the steps of `moves`.
pub(super) fn add(input: &Input, state: &State, graph: &mut Graph, moves: &[Move]) {
    let change =
        |graph: &mut Graph, r, target, source| graph.add(Act::required(Kind::Migration(source), Some(r), Some(target)));
    let done = |graph: &Graph, r, kind, n| graph.find(r, kind, n).filter(|act| graph.acts[*act].is_done());
    // For each resource, the acts that must precede anything that starts it.
    let mut removals: Vec<(ResourceIndex, usize)> = Vec::new();
    for (
        &(r, target),
        &Migration {
            source,
            is_recorded,
            stage,
        },
    ) in &state.migrations
    {
        let stops = [source, target].map(|n| done(graph, r, Kind::Do(Verb::Stop), n));
        if !is_recorded && stage != Stage::Over {
            let record = change(graph, r, target, Some(source));
            let arrival = done(graph, r, Kind::MigrateFrom(source), target);
            let fence = graph.on_node(Kind::Fence, source);
            stops
                .into_iter()
                .chain([arrival, fence])
                .flatten()
                .for_each(|step| graph.edge(record, step, 0));
        }
        match (stage, stops) {
            // A new migration to the same target takes over the record.
            _ if moves.iter().any(|m| (m.rsc, m.target) == (r, target)) => {}
            (Stage::Over, _) if is_recorded => removals.push((r, change(graph, r, target, None))),
            (Stage::TargetLost, _) => {
                if let Some(fence) = graph.on_node(Kind::Fence, target) {
                    let removal = change(graph, r, target, None);
                    graph.edge(fence, removal, 0);
                    removals.push((r, removal));
                }
            }
            (Stage::InDoubt, [on_source, Some(on_target)]) => {
                // The resource can arrive until the source has stopped sending it.
                let fence = graph.on_node(Kind::Fence, source);
                on_source
                    .into_iter()
                    .chain(fence)
                    .for_each(|end| graph.edge(end, on_target, 0));
                let is_quiet =
                    !input.nodes[source].unclean && (on_source.is_some() || state.role(r, source) == Role::Stopped);
                if is_quiet || fence.is_some() {
                    let removal = change(graph, r, target, None);
                    graph.edge(on_target, removal, 0);
                    removals.push((r, removal));
                }
            }
            (Stage::Over | Stage::InDoubt | Stage::Sending, _) => {}
        }
    }
    for &(r, removal) in &removals {
        graph
            .of(r, Verb::Start)
            .into_iter()
            .for_each(|start| graph.edge(removal, start, 0));
    }
    for m in moves {
        if let Some(departure) = done(graph, m.rsc, Kind::MigrateTo(m.target), m.source) {
            let record = change(graph, m.rsc, m.target, Some(m.source));
            removals
                .iter()
                .filter(|(r, _)| *r == m.rsc)
                .for_each(|(_, removal)| graph.edge(*removal, record, 0));
            graph.edge(record, departure, 0);
        }
        if let Some(arrival) = done(graph, m.rsc, Kind::MigrateFrom(m.source), m.target) {
            let removal = change(graph, m.rsc, m.target, None);
            graph.edge(arrival, removal, 0);
        }
    }
}
