//! Recovery under `no-quorum-policy=freeze`.
//!
//! A frozen partition may restart what it is running, but may not start anything else. Between the stop and the start
//! of a restart, the history does not distinguish the two cases. A plan therefore records each restart in a transient
//! node attribute before it begins, so that the next plan can finish it.
//!
//! Under the quorum protocol, no lost node can start such a resource for as long as its node runs anything. Every stop is
//! therefore recorded, and the record lasts until the node is empty or the partition is no longer frozen.

use super::graph::{Act, Graph, Kind};
use super::history::State;
use super::input::{Input, NodeIndex, Requires, ResourceIndex, Role, Verb, WithoutQuorum};
use std::collections::BTreeMap;

/// Followed by a resource's id. The value is the role that the resource may regain on the node.
const PREFIX: &str = "#recovering-";

pub(super) fn is_frozen(input: &Input) -> bool {
    !input.settings.quorate && input.settings.without_quorum == WithoutQuorum::Freeze
}

/// Whether a primitive may not start on a node, because the frozen partition is neither running nor recovering it.
pub(super) fn forbids_start(input: &Input, state: &State, r: ResourceIndex, n: NodeIndex) -> bool {
    let is_held = || state.running_on(r).iter().any(|n| input.nodes[*n].online);
    is_frozen(input)
        && input.primitive(r).is_some()
        && input.resources[r].requires != Requires::Nothing
        && !is_held()
        && may_regain(input, r, n) == Role::Stopped
}

/// Under the quorum protocol, a frozen partition recovers only what no lost node can be running.
pub(super) fn is_contested(input: &Input, state: &State, r: ResourceIndex) -> bool {
    let is_unique = input.clone_of(r).is_none() && input.primitive(r).is_some();
    let mut lost = (input.nodes.indexed()).filter(|(_, node)| node.unclean && !node.online);
    let is_healthy = (state.running_on(r).iter()).any(|n| !state.on[&(r, *n)].failed);
    input.settings.is_protected
        && is_unique
        && !is_healthy
        && !input.nodes.indices().any(|n| recorded(input, r, n) != Role::Stopped)
        && lost.any(|(n, _)| !state.knows(&input.resources[r].plain, n))
}

/// Under that protocol, a node that runs nothing gets no grant until the lost nodes are fenced.
pub(super) fn lacks_grant(input: &Input, state: &State, n: NodeIndex) -> bool {
    let runs = || (state.on.iter()).any(|((_, on), here)| *on == n && here.role != Role::Stopped);
    let recovers = || input.nodes[n].transient.keys().any(|name| name.starts_with(PREFIX));
    input.settings.is_protected && is_frozen(input) && !runs() && !recovers()
}

/// Whether a node keeps its grant. An empty one must not claim another, because its peer could then take nothing over.
fn may_run_services(input: &Input, state: &State, n: NodeIndex) -> bool {
    let is_service = |r: &ResourceIndex| input.primitive(*r).is_some_and(|p| p.class != "stonith");
    let may_run = |r| state.role(r, n) != Role::Stopped || !state.knows(&input.resources[r].plain, n);
    input.resources.indices().filter(is_service).any(may_run)
}

/// The role that a primitive may regain on a node after this plan has stopped or demoted it there.
fn role_to_keep(input: &Input, state: &State, r: ResourceIndex, n: NodeIndex) -> Option<Role> {
    let here = state.on.get(&(r, n))?;
    let is_only_here = state.running_on(r) == [n] && !state.migrations.keys().any(|(migrating, _)| *migrating == r);
    let is_certain = input.settings.is_protected && is_only_here && !is_contested(input, state, r);
    // A failed instance may only be assumed to be a master.
    let is_master = here.role == Role::Master && !here.failed;
    is_certain.then_some(if is_master { Role::Master } else { Role::Slave })
}

/// The attribute that records a recovery to a role. For [`Role::Stopped`], the attribute is removed.
pub(super) fn attribute(input: &Input, r: ResourceIndex, role: Role) -> (String, Option<String>) {
    let value = match role {
        Role::Stopped => None,
        Role::Started | Role::Slave => Some("Started"),
        Role::Master => Some("Promoted"),
    };
    (
        format!("{PREFIX}{}", input.resources[r].plain),
        value.map(str::to_owned),
    )
}

fn recorded(input: &Input, r: ResourceIndex, n: NodeIndex) -> Role {
    let node = &input.nodes[n];
    match node.transient.get(&attribute(input, r, Role::Stopped).0) {
        Some(role) if node.online && role == "Promoted" => Role::Master,
        Some(_) if node.online => Role::Slave,
        Some(_) | None => Role::Stopped,
    }
}

/// The highest role that an interrupted recovery allows a primitive to regain on a node.
pub(super) fn may_regain(input: &Input, r: ResourceIndex, n: NodeIndex) -> Role {
    match input.clone_of(r) {
        Some(_) => recorded(input, r, n),
        None => input
            .nodes
            .indices()
            .map(|n| recorded(input, r, n))
            .max()
            .unwrap_or_default(),
    }
}

/// Records the recoveries of this plan, and removes the records of those that are over. The graph must be settled.
pub(super) fn record(input: &Input, state: &State, graph: &mut Graph) {
    let mut wanted: BTreeMap<(&str, NodeIndex), (ResourceIndex, Role)> = BTreeMap::new();
    for (n, node) in input.nodes.indexed() {
        let is_kept = input.settings.is_protected && is_frozen(input) && may_run_services(input, state, n);
        let role = |r| if is_kept { recorded(input, r, n) } else { Role::Stopped };
        for id in node.transient.keys().filter_map(|name| name.strip_prefix(PREFIX)) {
            wanted.extend(input.resource(id).map(|r| ((id, n), (r, role(r)))));
        }
    }
    for act in graph.acts.iter().filter(|a| is_frozen(input) && a.is_done()) {
        let (Some(r), Some(n)) = (act.rsc, act.node) else {
            continue;
        };
        let role = match act.kind {
            Kind::Do(Verb::Start) => Some(Role::Slave),
            Kind::Do(Verb::Promote) => Some(Role::Master),
            Kind::Do(Verb::Stop | Verb::Demote) => role_to_keep(input, state, r, n),
            _ => None,
        };
        let Some(role) = role else { continue };
        let entry = wanted.entry((&input.resources[r].plain, n)).or_insert((r, role));
        *entry = (r, role.max(entry.1));
    }
    let changes = wanted
        .into_iter()
        .filter(|((_, n), (r, role))| recorded(input, *r, *n) != *role);
    let updates: Vec<usize> = changes
        .map(|((_, n), (r, role))| graph.add(Act::required(Kind::Recovery(role), Some(r), Some(n))))
        .collect();
    if updates.is_empty() {
        return;
    }
    // Writing an attribute causes a new plan, so no step may run until all records are written.
    let recorded = graph.add(Act::required(Kind::Recorded, None, None));
    for update in updates {
        graph.edge(update, recorded, 0);
    }
    for step in 0..graph.acts.len() {
        if matches!(graph.acts[step].kind, Kind::Do(_) | Kind::MigrateTo(_)) {
            graph.edge(recorded, step, 0);
        }
    }
}
