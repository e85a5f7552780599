//! Unfinished live migrations, and what they mean for the state of their resources.
//!
//! `migrate_to` runs on the source and changes the target, so neither node's history can be trusted to show that it has
//! happened. A plan therefore records each migration in the status before it begins, outside the nodes' histories. Until
//! a plan has completed the migration or stopped the resource on the target, the resource may be running there.

use super::graph::{Act, Graph, Kind};
use super::history::{OnNode, State};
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

/// A migration whose stage has yet to be determined.
#[derive(Clone, Copy, Debug)]
struct Departure {
    source: NodeIndex,
    is_recorded: bool,
}

/// The edit that records a migration from `source`, or removes the record.
pub fn edit(input: &Input, resource: ResourceIndex, target: NodeIndex, source: Option<NodeIndex>) -> Edit {
    let name = &input.resources[resource].plain;
    let target = &input.nodes[target].uname;
    let section = "status".to_owned();
    let xml = Element::new(RECORD).with("id", format!("{name}-to-{target}"));
    match source {
        Some(source) => Edit::Modify {
            section,
            xml: xml
                .with("rsc", name)
                .with("source", &input.nodes[source].uname)
                .with("target", target),
            or_create: true,
        },
        None => Edit::Delete { section, xml },
    }
}

/// The resources with a recorded migration to this node.
pub fn incoming<'a>(cib: &'a Cib, node: &'a str) -> impl Iterator<Item = &'a str> {
    cib.status()
        .children_named(RECORD)
        .filter(move |record| record.get("target").is_some_and(|name| name.eq_ignore_ascii_case(node)))
        // No plan removes the record of a deleted node.
        .filter(move |record| source_exists(cib, record))
        .filter_map(|record| record.get("rsc"))
}

fn source_exists(cib: &Cib, record: &Element) -> bool {
    let Some(nodes) = cib.section("nodes") else {
        return false;
    };
    nodes
        .children
        .iter()
        .any(|node| node.get("uname") == record.get("source"))
}

/// Reconciles the source's and the target's history of each migration.
pub(super) fn settle(cib: &Cib, input: &Input, state: &mut State) {
    let mut departures = BTreeMap::new();
    for (&(resource, source), on_source) in &mut state.on {
        let Some(sent) = &on_source.sent else { continue };
        if let Some(target) = input.node(&sent.target)
            && target != source
        {
            let departure = Departure {
                source,
                is_recorded: false,
            };
            departures.insert((resource, target), departure);
        } else if on_source.role != Role::Stopped {
            // The target is unknown, so the only recovery is a restart.
            on_source.failed = true;
        }
    }
    for record in cib.status().children_named(RECORD) {
        if let Some(resource) = record.get("rsc").and_then(|id| input.resource(id))
            && let Some(source) = record.get("source").and_then(|name| input.node(name))
            && let Some(target) = record.get("target").and_then(|name| input.node(name))
        {
            let departure = Departure {
                source,
                is_recorded: true,
            };
            departures.insert((resource, target), departure);
        }
    }
    for ((resource, target), departure) in departures {
        let migration = Migration {
            source: departure.source,
            is_recorded: departure.is_recorded,
            stage: reconcile(input, state, resource, target, departure),
        };
        state.migrations.insert((resource, target), migration);
    }
}

fn is_reachable(input: &Input, node: NodeIndex) -> bool {
    input.nodes[node].online && !input.nodes[node].unclean
}

fn has_healthy_copy(input: &Input, state: &State, resource: ResourceIndex) -> bool {
    state.running_on(resource).into_iter().any(|node| {
        let has_failed = state.on.get(&(resource, node)).is_some_and(|on_node| on_node.failed);
        is_reachable(input, node) && !has_failed
    })
}

/// Whether the target's history makes the source's `migrate_to` obsolete.
fn target_supersedes(on_source: &OnNode, on_target: &OnNode) -> bool {
    let Some(sent) = &on_source.sent else { return false };
    if on_source.role == Role::Stopped {
        on_target.newest >= sent.at || !on_target.known
    } else {
        on_target.since > sent.at
    }
}

/// Determines the stage of a migration, and corrects the state of the resource on both nodes.
fn reconcile(
    input: &Input,
    state: &mut State,
    resource: ResourceIndex,
    target: NodeIndex,
    departure: Departure,
) -> Stage {
    let Departure { source, is_recorded } = departure;
    let mut on_source = state.on.get(&(resource, source)).cloned().unwrap_or_default();
    let mut on_target = state.on.get(&(resource, target)).cloned().unwrap_or_default();
    let is_on_source = on_source.role != Role::Stopped;
    let is_healthy_on_source = is_on_source && !on_source.failed;
    let is_sending = on_source.pending.as_deref() == Some("migrate_to");
    let is_sent = is_healthy_on_source && on_source.sent.is_some() && !is_sending;
    // The clocks of two nodes may differ, so times count only where there is no record.
    let is_superseded = !is_recorded && target_supersedes(&on_source, &on_target);

    let stage = if is_healthy_on_source && is_sending && is_reachable(input, source) {
        Stage::Sending
    } else if on_target.role != Role::Stopped {
        if is_sent && !on_target.failed {
            on_source.role = Role::Stopped;
            on_source.left_over = true;
        }
        Stage::Over
    } else if is_healthy_on_source && on_source.sent.is_none() && is_reachable(input, source) {
        // The migration has not begun.
        Stage::Over
    } else if !is_on_source && has_healthy_copy(input, state, resource) {
        // An administrator, or a DC of an earlier version, has dealt with it.
        Stage::Over
    } else if input.nodes[target].unclean && !is_superseded {
        on_target.role = Role::Started;
        on_target.known = true;
        on_source.failed = is_on_source;
        Stage::TargetLost
    } else if !is_reachable(input, target) || is_superseded {
        on_source.failed |= is_on_source;
        Stage::Over
    } else {
        // A target that cannot start resources would never be allowed to complete the migration.
        let can_complete = is_sent && !input.nodes[target].transient.contains_key(CANNOT_START);
        on_target.role = Role::Started;
        on_target.known = true;
        on_target.failed = !can_complete && (is_on_source || is_recorded);
        if can_complete {
            state.moving.insert(resource, (source, target));
        }
        Stage::InDoubt
    };

    if on_source != OnNode::default() {
        state.on.insert((resource, source), on_source);
    }
    if on_target != OnNode::default() {
        state.on.insert((resource, target), on_target);
    }
    stage
}

pub(super) fn is_in_doubt(state: &State, resource: ResourceIndex, target: NodeIndex) -> bool {
    state
        .migrations
        .get(&(resource, target))
        .is_some_and(|migration| migration.stage == Stage::InDoubt)
}

/// The resource, source and target of each running `migrate_to`.
fn sending(state: &State) -> impl Iterator<Item = (ResourceIndex, NodeIndex, NodeIndex)> {
    state
        .migrations
        .iter()
        .filter(|(_, migration)| migration.stage == Stage::Sending)
        .map(|(&(resource, target), migration)| (resource, migration.source, target))
}

/// The state to plan with, in which each running `migrate_to` has succeeded. See [`withhold`].
pub(super) fn anticipate(state: &State) -> Cow<'_, State> {
    let mut next = Cow::Borrowed(state);
    for (resource, source, target) in sending(state) {
        let next = next.to_mut();
        next.on.entry((resource, source)).or_default().pending = None;
        next.on.entry((resource, target)).or_default().role = Role::Started;
        next.moving.insert(resource, (source, target));
    }
    next
}

/// Removes the actions that must wait for a later plan. A resource waits for the result of a running `migrate_to`, and
/// does not migrate back to a node before the stop that concludes its departure from there.
pub(super) fn withhold(state: &State, moves: &[Move], actions: &mut Vec<Action>) {
    let mut awaited: BTreeSet<ResourceIndex> = sending(state).map(|(resource, ..)| resource).collect();
    let mut returns = BTreeSet::new();
    for planned in moves {
        let destination = (planned.rsc, planned.target);
        if state.on.get(&destination).is_some_and(|on_target| on_target.left_over) {
            returns.insert(destination);
            awaited.insert(planned.rsc);
        }
    }

    // The new index of each action, or `None` if it is withheld.
    let mut new_indices: Vec<Option<usize>> = Vec::new();
    for Action { what, after } in std::mem::take(actions) {
        let after: Option<Vec<usize>> = match &what {
            What::Run {
                rsc,
                node,
                task: Task::Stop,
            } if returns.contains(&(*rsc, *node)) => Some(Vec::new()),
            What::Run { rsc, task, .. } if awaited.contains(rsc) && *task != Task::Probe => None,
            // An action that depends on a withheld action is withheld too.
            _ => after.iter().map(|earlier| new_indices[*earlier]).collect(),
        };
        if let Some(after) = after {
            new_indices.push(Some(actions.len()));
            actions.push(Action { what, after });
        } else {
            new_indices.push(None);
        }
    }
}

/// Adds the acts that write and remove the records. The graph must be settled, and contain the steps of `moves`.
pub(super) fn add(input: &Input, state: &State, graph: &mut Graph, moves: &[Move]) {
    // For each resource, the acts that must precede anything that starts it.
    let mut removals: Vec<(ResourceIndex, usize)> = Vec::new();
    for (&(resource, target), migration) in &state.migrations {
        if !migration.is_recorded && migration.stage != Stage::Over {
            add_missing_record(graph, resource, migration.source, target);
        }
        // A new migration to the same target takes over the record.
        if moves
            .iter()
            .any(|planned| planned.rsc == resource && planned.target == target)
        {
            continue;
        }
        let removal = match migration.stage {
            Stage::Over if migration.is_recorded => Some(add_removal(graph, resource, target)),
            Stage::TargetLost => remove_after_fencing(graph, resource, target),
            Stage::InDoubt => remove_after_stop(input, state, graph, resource, migration.source, target),
            Stage::Over | Stage::Sending => None,
        };
        if let Some(removal) = removal {
            removals.push((resource, removal));
        }
    }
    for &(resource, removal) in &removals {
        for start in graph.of(resource, Verb::Start) {
            graph.edge(removal, start, 0);
        }
    }
    for planned in moves {
        record_move(graph, planned, &removals);
    }
}

/// Finds an act that the plan will carry out.
fn find_planned(graph: &Graph, resource: ResourceIndex, kind: Kind, node: NodeIndex) -> Option<usize> {
    graph
        .find(resource, kind, node)
        .filter(|act| graph.acts[*act].is_done())
}

fn add_record(graph: &mut Graph, resource: ResourceIndex, source: NodeIndex, target: NodeIndex) -> usize {
    let kind = Kind::Migration(Some(source));
    graph.add(Act::required(kind, Some(resource), Some(target)))
}

fn add_removal(graph: &mut Graph, resource: ResourceIndex, target: NodeIndex) -> usize {
    graph.add(Act::required(Kind::Migration(None), Some(resource), Some(target)))
}

/// Records a migration that only the source's history shows, before any act that changes the histories.
fn add_missing_record(graph: &mut Graph, resource: ResourceIndex, source: NodeIndex, target: NodeIndex) {
    let record = add_record(graph, resource, source, target);
    let later_acts = [
        find_planned(graph, resource, Kind::Do(Verb::Stop), source),
        find_planned(graph, resource, Kind::Do(Verb::Stop), target),
        find_planned(graph, resource, Kind::MigrateFrom(source), target),
        graph.on_node(Kind::Fence, source),
    ];
    for act in later_acts.into_iter().flatten() {
        graph.edge(record, act, 0);
    }
}

/// Removes the record after the target has been fenced. Returns the removal, if the plan allows one.
fn remove_after_fencing(graph: &mut Graph, resource: ResourceIndex, target: NodeIndex) -> Option<usize> {
    let fence = graph.on_node(Kind::Fence, target)?;
    let removal = add_removal(graph, resource, target);
    graph.edge(fence, removal, 0);
    Some(removal)
}

/// Removes the record after the resource has been stopped on the target. Returns the removal, if the plan allows one.
fn remove_after_stop(
    input: &Input,
    state: &State,
    graph: &mut Graph,
    resource: ResourceIndex,
    source: NodeIndex,
    target: NodeIndex,
) -> Option<usize> {
    let target_stop = find_planned(graph, resource, Kind::Do(Verb::Stop), target)?;
    let source_stop = find_planned(graph, resource, Kind::Do(Verb::Stop), source);
    let source_fence = graph.on_node(Kind::Fence, source);
    // The resource can arrive until the source has stopped sending it.
    if let Some(stop) = source_stop {
        graph.edge(stop, target_stop, 0);
    }
    if let Some(fence) = source_fence {
        graph.edge(fence, target_stop, 0);
    }
    let stays_on_source = source_stop.is_none() && state.role(resource, source) != Role::Stopped;
    let may_still_send = input.nodes[source].unclean || stays_on_source;
    if may_still_send && source_fence.is_none() {
        return None;
    }
    let removal = add_removal(graph, resource, target);
    graph.edge(target_stop, removal, 0);
    Some(removal)
}

/// Writes the record of a planned migration before `migrate_to`, and removes it after `migrate_from`.
fn record_move(graph: &mut Graph, planned: &Move, removals: &[(ResourceIndex, usize)]) {
    if let Some(departure) = find_planned(graph, planned.rsc, Kind::MigrateTo(planned.target), planned.source) {
        let record = add_record(graph, planned.rsc, planned.source, planned.target);
        for &(resource, removal) in removals {
            if resource == planned.rsc {
                graph.edge(removal, record, 0);
            }
        }
        graph.edge(record, departure, 0);
    }
    if let Some(arrival) = find_planned(graph, planned.rsc, Kind::MigrateFrom(planned.source), planned.target) {
        let removal = add_removal(graph, planned.rsc, planned.target);
        graph.edge(arrival, removal, 0);
    }
}
