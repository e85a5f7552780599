//! Unfinished live migrations, and what they mean for the state of their resources.
//!
//! `migrate_to` runs on the source and changes the target, so neither node's history can be trusted to show that it has
//! happened. A plan therefore records each migration in the status before it begins, outside the nodes' histories. Until
//! a plan has completed the migration or stopped the resource on the target, the resource may be running there.

use super::graph::{Act, Graph, Kind};
use super::history::State;
use super::input::{Input, NodeIndex, ResourceIndex, Role, Verb};
use super::migration::Move;
use crate::cib::{Cib, Edit, Element};
use std::borrow::Cow;
use std::collections::BTreeMap;

const RECORD: &str = "migration";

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
    } else if is_here && here.sent.is_none() && is_reachable(source) {
        // The migration has not begun.
        Stage::Over
    } else if !is_reachable(target) || is_superseded {
        here.failed |= is_here;
        Stage::Over
    } else {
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

/// The state to plan with. A resource that is being sent is left alone on both nodes until the result arrives.
pub(super) fn awaiting_results(state: &State) -> Cow<'_, State> {
    let mut state = Cow::Borrowed(state);
    for ((r, target), migration) in state.migrations.clone() {
        for n in [migration.source, target]
            .into_iter()
            .filter(|_| migration.stage == Stage::Sending)
        {
            let here = state.to_mut().on.entry((r, n)).or_default();
            (here.role, here.blocked) = (Role::Started, true);
        }
    }
    state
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
            stops
                .into_iter()
                .chain([arrival])
                .flatten()
                .for_each(|step| graph.edge(record, step, 0));
        }
        match (stage, stops) {
            (Stage::Over, _) if is_recorded => removals.push((r, change(graph, r, target, None))),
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
