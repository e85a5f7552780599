//! Under the quorum protocol, a failed stop resets a node only if another node could then run the resource or one that
//! waits for it, and only once until a cleanup. Otherwise the resource is blocked.
//!
//! Without that protocol, the first reset is unconditional, and every further one needs such a node.
//!
//! A reset erases the node's failures. Its record keeps the resource from returning there while another node can run it.

use super::history::State;
use super::input::{Input, NodeIndex, OnFail, ResourceIndex, Role, Verb};
use super::links::{NO_LINK, dead_links};
use super::place::place_with;
use super::plan::plan;
use super::record::LAST_FAILURE;
use crate::cib::{Edit, Element};
use crate::protection::{SURVIVORS, Survivors};
use std::collections::BTreeSet;

/// The prefix of a permanent node attribute. The rest of its name is a resource for which the node has been reset.
pub const RESET_FOR: &str = "hb-reset-for-";

/// The resources for which a node has been reset.
pub fn culprits(input: &Input, n: NodeIndex) -> impl Iterator<Item = &str> {
    let names = input.nodes[n].attributes.keys();
    names.filter_map(|name| name.strip_prefix(RESET_FOR))
}

fn was_reset(input: &Input, r: ResourceIndex, n: NodeIndex) -> bool {
    culprits(input, n).any(|id| id == input.resources[r].plain)
}

/// Whether a failed stop resets the node only if [`decide`] finds that useful.
pub(super) fn must_help(input: &Input, r: ResourceIndex, n: NodeIndex) -> bool {
    input.settings.is_protected || was_reset(input, r, n)
}

/// Whether the node has had the one reset that the quorum protocol allows for a resource.
fn is_exempt(input: &Input, r: ResourceIndex, n: NodeIndex) -> bool {
    input.settings.is_protected && was_reset(input, r, n)
}

/// The resources that should not start on a node, because it has been reset for them.
pub(super) fn avoided(input: &Input, state: &State) -> Vec<(ResourceIndex, NodeIndex)> {
    let mut places = Vec::new();
    for n in input.nodes.indices() {
        for id in culprits(input, n) {
            let is_meant = |r: &ResourceIndex| input.resources[*r].plain == id && input.clone_of(*r).is_none();
            let culprit = input.resources.indices().find(is_meant);
            places.extend(culprit.filter(|r| state.role(*r, n) == Role::Stopped).map(|r| (r, n)));
        }
    }
    places
}

/// Finds the first node with a blocked stop whose reset would help, and marks it unclean. `read` derives the state from an
/// input, and `state` is its result for this one.
pub(super) fn decide(input: &mut Input, state: State, read: impl Fn(&mut Input) -> State) -> State {
    for &(r, n) in &state.stuck {
        let survivors = match input.settings.is_protected {
            true => (input.nodes[n].transient.get(SURVIVORS)).and_then(|word| Survivors::parse(word)),
            false => Some(Survivors::Partition),
        };
        let Some(survivors) = survivors.filter(|_| !input.nodes[n].unclean && !is_exempt(input, r, n)) else {
            continue;
        };
        let mut fenced = input.clone();
        fenced.nodes[n].unclean = true;
        let after = read(&mut fenced);
        let world = with_quorum(fenced.clone(), survivors);
        let mut waiting = held_up(input, &state, r, n).chain([r]);
        if waiting.any(|r| could_run_elsewhere(&world, &after, r, n)) {
            *input = fenced;
            return after;
        }
    }
    state
}

/// Whether a node's status has a failure or a lost link. Otherwise none of its stops is urgent.
pub fn shows_fault(node_state: &Element) -> bool {
    let is_fault = |e: &Element| e.id().ends_with(LAST_FAILURE) || e.get("name") == Some(NO_LINK);
    node_state.walk().any(is_fault)
}

/// Whether a fault is the reason why the resource is being stopped on the node, and a reset would follow if that stop failed.
pub fn is_urgent_stop(input: &Input, state: &State, (r, n): (ResourceIndex, NodeIndex), survivors: Survivors) -> bool {
    let Some(primitive) = input.primitive(r) else {
        return false;
    };
    let has_failed = |member: &ResourceIndex| state.on.get(&(*member, n)).is_some_and(|here| here.failed);
    let has_lost_link = input.nodes[n].transient.get(NO_LINK).is_some_and(|ids| !ids.is_empty());
    let mut stops = primitive.operations.iter().filter(|operation| operation.name == "stop");
    let fences = input.settings.stonith && stops.all(|stop| matches!(stop.on_fail, None | Some(OnFail::Fence)));
    if !fences || was_reset(input, r, n) || !(has_lost_link || input.primitives(input.top(r)).iter().any(has_failed)) {
        return false;
    }
    let mut fenced = input.clone();
    fenced.nodes[n].unclean = true;
    could_run_elsewhere(&with_quorum(fenced, survivors), state, r, n)
}

/// The primitives that should stop on a node, but cannot. Those that would merely follow the stuck one do not count.
fn held_up(
    input: &Input,
    state: &State,
    stuck: ResourceIndex,
    n: NodeIndex,
) -> impl Iterator<Item = ResourceIndex> + use<> {
    let mut state = state.clone();
    state.not_stopped.remove(&(stuck, n));
    state.banned.remove(&(input.resources[stuck].plain.clone(), n));
    let mut steps = plan(input, &state).steps;
    steps.retain(|s| s.verb == Verb::Stop && s.node == Some(n) && s.required && !s.possible);
    steps.retain(|s| input.primitive(s.rsc).is_some());
    steps.into_iter().map(|step| step.rsc)
}

/// The input as the survivors would have it.
fn with_quorum(mut input: Input, survivors: Survivors) -> Input {
    input.settings.quorate = true;
    for n in input
        .nodes
        .indices()
        .filter(|_| survivors == Survivors::Rival)
        .collect::<Vec<_>>()
    {
        let node = &mut input.nodes[n];
        if !node.online {
            (node.online, node.unclean) = (true, false);
        }
    }
    input
}

fn could_run_elsewhere(input: &Input, state: &State, r: ResourceIndex, n: NodeIndex) -> bool {
    let rsc = &input.resources[r];
    let mut copies = input.primitives(input.top(r));
    copies.retain(|copy| input.resources[*copy].plain == rsc.plain);
    let tried = input.nodes.indices().filter(|m| is_exempt(input, r, *m));
    // A node that has lost the clients' network gains nothing from the reset, and would give the resource back.
    let dead = dead_links(input).into_iter();
    let unplugged = dead.filter_map(|(other, m)| (input.top(other) == input.top(r)).then_some(m));
    let useless = tried.chain(unplugged);
    let bans: Vec<_> = useless
        .flat_map(|m| copies.iter().map(move |copy| (*copy, m)))
        .collect();
    let places = place_with(input, state, &bans);
    let runs = |copy: &ResourceIndex| places.node[*copy].is_some_and(|m| m != n) && places.managed(input, state, *copy);
    copies.iter().any(runs)
}

/// Records that a node is being reset for those of the `failed_stops` that are its own.
pub fn record_all(input: &Input, failed_stops: &BTreeSet<(ResourceIndex, NodeIndex)>, n: NodeIndex) -> Vec<Edit> {
    if !input.settings.acts_for_cluster() {
        return Vec::new();
    }
    let new = failed_stops
        .iter()
        .filter(|(r, on)| *on == n && !was_reset(input, *r, n));
    new.map(|(r, _)| record(input, n, &input.resources[*r].plain)).collect()
}

fn record(input: &Input, n: NodeIndex, rsc: &str) -> Edit {
    let id = &input.nodes[n].id;
    let pair = Element::new("nvpair")
        .with("id", format!("nodes-{id}-{RESET_FOR}{rsc}"))
        .with("name", format!("{RESET_FOR}{rsc}"))
        .with("value", input.settings.now.0.to_string());
    let set = Element::new("instance_attributes").with("id", format!("nodes-{id}"));
    Edit::Modify {
        section: "nodes".to_owned(),
        xml: Element::new("node").with("id", id).holding(set.holding(pair)),
        or_create: false,
    }
}

/// Removes that record. `nodes` is the section of the CIB, in which an editor may have changed the id.
pub fn forget(nodes: &Element, node_id: &str, rsc: &str) -> Vec<Edit> {
    let of_node = nodes.children.iter().filter(|node| node.id() == node_id);
    let is_it = |e: &&Element| e.get("name").and_then(|name| name.strip_prefix(RESET_FOR)) == Some(rsc);
    let delete = |e: &Element| Edit::Delete {
        section: "nodes".to_owned(),
        xml: Element::new("nvpair").with("id", e.id()),
    };
    of_node.flat_map(Element::walk).filter(is_it).map(delete).collect()
}
