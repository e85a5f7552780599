//! The plan: the actions that bring the cluster to the desired state, each with its prerequisites.

use super::graph::{Act, Graph, Kind};
use super::history::State;
use super::input::{Input, NodeIndex, ResourceIndex, Shape, Verb};
use super::migration::{self, Move};
use super::orders::Orders;
use super::place::{Places, place};
use super::steps::Steps;
use super::{fencing, freeze, migration_log, notify, probes, schedule};
use ha_base::time::Duration;
use std::collections::BTreeSet;

/// All decisions for one CIB.
#[derive(Clone, Debug)]
pub struct Plan {
    pub places: Places,
    /// The per-resource steps shown in the summary.
    pub steps: Vec<Step>,
    /// In an order that allows sequential execution.
    pub actions: Vec<Action>,
    pub complaints: Vec<String>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Action {
    pub what: What,
    /// The prerequisites, as indices into [`Plan::actions`]. All are lower than this action's index.
    pub after: Vec<usize>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum What {
    /// Runs an agent operation on a node.
    Run {
        rsc: ResourceIndex,
        node: NodeIndex,
        task: Task,
    },
    /// The resource's node is gone, so the stop or demotion is implied.
    Gone {
        rsc: ResourceIndex,
        node: NodeIndex,
        verb: Verb,
    },
    /// A pseudo action that others wait for, such as `web_start_0`.
    Mark(String),
    Fence {
        node: NodeIndex,
        action: String,
    },
    /// Sets or removes a transient node attribute that later plans read.
    Attribute {
        node: NodeIndex,
        name: String,
        value: Option<String>,
    },
    /// Records a migration from `source` to `target`, or removes the record.
    Migration {
        rsc: ResourceIndex,
        source: Option<NodeIndex>,
        target: NodeIndex,
    },
    /// Allows the node to shut down.
    Shutdown(NodeIndex),
    ClearFailCount {
        rsc: ResourceIndex,
        node: NodeIndex,
    },
    /// Sets or clears a resource's shutdown lock on a node.
    Lock {
        rsc: ResourceIndex,
        node: NodeIndex,
        waits: bool,
    },
    /// Deletes a resource's history on a node.
    Forget {
        rsc: ResourceIndex,
        node: NodeIndex,
    },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Task {
    /// The initial check of a resource's state on a node.
    Probe,
    Stop,
    Start,
    Demote,
    Promote,
    Monitor(Duration),
    Cancel(Duration),
    /// Applies new parameters without a restart, if the agent supports it.
    Reload,
    /// Live migration to or from the given node.
    MigrateTo(NodeIndex),
    MigrateFrom(NodeIndex),
    Notify {
        after: bool,
        verb: Verb,
    },
}

/// A planned step of a resource, including steps that are blocked.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Step {
    pub rsc: ResourceIndex,
    pub verb: Verb,
    pub node: Option<NodeIndex>,
    /// Whether the step is required, and whether it is runnable.
    pub required: bool,
    pub possible: bool,
    /// Part of a live migration.
    pub live: bool,
    pub why: String,
}

pub fn plan(input: &Input, state: &State) -> Plan {
    let state = &*migration_log::anticipate(state);
    let places = place(input, state);
    // Plan every permitted live migration, and replan without those that prove impossible.
    let mut cold = BTreeSet::new();
    let (mut graph, mut moves) = loop {
        let (graph, moves) = settled(input, state, &places, &cold);
        let stranded = migration::stranded(input, &graph, &moves);
        if stranded.is_empty() {
            break (graph, moves);
        }
        cold.extend(stranded);
    };
    // In a ring of migrations, the resource that was placed last does not wait for room.
    moves.sort_by_cached_key(|m| places.order.iter().position(|top| *top == input.top(m.rsc)));
    migration::add(&mut graph, &moves);
    migration_log::add(input, state, &mut graph, &moves);
    no_reload_on_the_way_out(&mut graph);
    notify::add(input, state, &places, &mut graph);
    probes::order(input, &mut graph);
    freeze::record(input, state, &mut graph);
    let mut complaints = input.complaints.clone();
    let steps = summary(&graph);
    let mut actions = schedule::sorted(input, &graph, &mut complaints);
    migration_log::withhold(state, &moves, &mut actions);
    Plan {
        places,
        steps,
        actions,
        complaints,
    }
}

/// The fencing action that unfences a node.
pub const UNFENCE: &str = "on";
/// Node attribute: the time of unfencing, in seconds since 1970. It is removed when the node leaves.
pub const UNFENCED: &str = "#node-unfenced";

/// Drops the reload of a resource that stops anyway, because its next start uses the new parameters.
fn no_reload_on_the_way_out(graph: &mut Graph) {
    let reloads = (0..graph.acts.len()).filter(|a| graph.acts[*a].kind == Kind::Reload);
    for reload in reloads.collect::<Vec<_>>() {
        let rsc = graph.acts[reload].rsc.unwrap_or(ResourceIndex::MIN);
        if graph.of(rsc, Verb::Stop).iter().any(|stop| graph.acts[*stop].is_done()) {
            graph.acts[reload].optional = true;
        }
    }
}

/// Builds the graph of all acts and propagates their flags.
fn settled(input: &Input, state: &State, places: &Places, cold: &BTreeSet<ResourceIndex>) -> (Graph, Vec<Move>) {
    let mut steps = Steps {
        input,
        state,
        places,
        graph: Graph::default(),
        cold,
        moves: Vec::new(),
    };
    steps.fencing();
    for r in input.resources.indices().rev() {
        match input.resources[r].shape {
            Shape::Primitive(_) => steps.primitive(r),
            Shape::Group(_) | Shape::Clone(_) => steps.collective(r),
        }
    }
    steps.probes();
    for r in input.resources.indices() {
        steps.monitors(r);
    }
    steps.housekeeping();
    let Steps { mut graph, moves, .. } = steps;
    let orders = Orders { input, state, places };
    orders.collectives(&mut graph);
    orders.colocations(&mut graph);
    orders.apart(&mut graph);
    orders.room(&mut graph);
    orders.constraints(&mut graph);
    fencing::order(input, state, &mut graph);
    fencing::unfence_again(input, state, &mut graph);
    graph.settle(&|act| name(input, act));
    fencing::unfence_new_nodes(input, &mut graph);
    (graph, moves)
}

pub(super) fn name(input: &Input, act: &Act) -> String {
    let id = act.rsc.map_or("", |r| &*input.resources[r].id);
    match act.kind {
        Kind::Do(verb) => format!("{id} {}", verb.as_str()),
        Kind::All(verb) => format!("{id} {}", done(verb)),
        Kind::AnyOf(i) => format!("one-or-more:{}", input.orders[i].id),
        _ => id.to_owned(),
    }
}

pub(super) fn done(verb: Verb) -> &'static str {
    match verb {
        Verb::Start => "running",
        Verb::Stop => "stopped",
        Verb::Promote => "promoted",
        Verb::Demote => "demoted",
    }
}

fn summary(graph: &Graph) -> Vec<Step> {
    let of = |act: &Act| {
        let Kind::Do(verb) = act.kind else { return None };
        Some(Step {
            rsc: act.rsc?,
            verb,
            node: act.node,
            required: !act.optional,
            possible: act.runnable,
            live: act.live,
            why: act.why.clone(),
        })
    };
    graph.acts.iter().filter_map(of).collect()
}

/// The action for an act, or `None` if the act only joins edges.
pub(super) fn what(act: &Act, input: &Input) -> Option<What> {
    let rsc = act.rsc.unwrap_or(ResourceIndex::MIN);
    let node = act.node.unwrap_or(NodeIndex::MIN);
    let run = |task| What::Run { rsc, node, task };
    Some(match act.kind {
        Kind::Do(verb) if act.gone => What::Gone { rsc, node, verb },
        Kind::Do(Verb::Start) => run(Task::Start),
        Kind::Do(Verb::Stop) => run(Task::Stop),
        Kind::Do(Verb::Promote) => run(Task::Promote),
        Kind::Do(Verb::Demote) => run(Task::Demote),
        Kind::All(verb) => What::Mark(format!("{}_{}_0", input.resources[rsc].id, verb.as_str())),
        Kind::AnyOf(_) | Kind::Idle(_) | Kind::Probed | Kind::Recorded => return None,
        Kind::Room => What::Mark(format!("load_stopped_{}", input.nodes[node].uname)),
        Kind::Reload => run(Task::Reload),
        Kind::MigrateTo(target) => run(Task::MigrateTo(target)),
        Kind::MigrateFrom(source) => run(Task::MigrateFrom(source)),
        Kind::Migration(source) => What::Migration {
            rsc,
            source,
            target: node,
        },
        Kind::Probe => run(Task::Probe),
        Kind::Monitor(interval) => run(Task::Monitor(interval)),
        Kind::Cancel(interval) => run(Task::Cancel(interval)),
        Kind::Notify(after, verb) => run(Task::Notify { after, verb }),
        Kind::Fence => What::Fence {
            node,
            action: input.settings.fence_action.clone(),
        },
        Kind::Unfence => What::Fence {
            node,
            action: UNFENCE.to_owned(),
        },
        Kind::RecordDevices => What::Attribute {
            node,
            name: fencing::DEVICE_DIGESTS.to_owned(),
            value: Some(fencing::device_digests(input)),
        },
        Kind::Recovery(role) => {
            let (name, value) = freeze::attribute(input, rsc, role);
            What::Attribute { node, name, value }
        }
        Kind::Shutdown => What::Shutdown(node),
        Kind::ClearFailCount => What::ClearFailCount { rsc, node },
        Kind::Lock(waits) => What::Lock { rsc, node, waits },
        Kind::Forget => What::Forget { rsc, node },
    })
}
