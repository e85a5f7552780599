//! The place of fencing, unfencing and node shutdown in the graph.

use super::definition::op_digest;
use super::graph::{Act, Graph, IMPLIES_THEN, Kind, WEAK};
use super::history::State;
use super::input::{Input, NodeIndex, Requires, ResourceIndex, Verb};
use super::nodes::provides_unfencing;
use super::plan::UNFENCED;

/// A transient node attribute: the definitions of the devices that last unfenced the node.
pub(super) const DEVICE_DIGESTS: &str = "#digests-all";

/// Orders fencing before the starts that depend on it, and the DC's own departure after all others.
pub(super) fn order(input: &Input, state: &State, graph: &mut Graph) {
    let of_nodes = |graph: &Graph, kind| -> Vec<(NodeIndex, usize)> {
        let all = input.nodes.indices().filter_map(|n| Some((n, graph.on_node(kind, n)?)));
        all.collect()
    };
    let (mut fences, shutdowns) = (of_nodes(graph, Kind::Fence), of_nodes(graph, Kind::Shutdown));
    fences.sort_by_key(|(n, _)| input.nodes[*n].dc);
    if !input.settings.concurrent_fencing {
        for pair in fences.windows(2) {
            graph.edge(pair[0].1, pair[1].1, 0);
        }
    }
    for (of_dc, of_others) in [(&fences, &fences), (&shutdowns, &fences), (&shutdowns, &shutdowns)] {
        for (_, last) in of_dc.iter().filter(|(n, _)| input.nodes[*n].dc) {
            for (_, other) in of_others {
                graph.edge(*other, *last, 0);
            }
        }
    }
    for &(n, fence) in &fences {
        for (r, rsc) in input.resources.indexed().filter(|(r, _)| input.primitive(*r).is_some()) {
            // The rest of its group or clone must not stop under a member that may still be active.
            if rsc.requires == Requires::Fencing
                && graph
                    .find(r, Kind::Do(Verb::Stop), n)
                    .is_some_and(|s| !graph.acts[s].optional)
            {
                for stop in graph.of(input.top(r), Verb::Stop) {
                    graph.edge(fence, stop, 0);
                }
            }
            let waits = match rsc.requires {
                Requires::Fencing => true,
                // It may be active there unless the history shows otherwise.
                Requires::Quorum => !state.knows(&rsc.plain, n),
                Requires::Nothing => false,
            };
            for verb in [Verb::Start, Verb::Promote].into_iter().filter(|_| waits) {
                for act in graph.of(r, verb) {
                    graph.edge(fence, act, 0);
                }
            }
        }
    }
}

/// The devices that provide unfencing, each with its entry in [`DEVICE_DIGESTS`].
fn devices(input: &Input) -> impl Iterator<Item = (ResourceIndex, String)> {
    input.resources.indexed().filter_map(|(r, rsc)| {
        let device = input.primitive(r).filter(|p| p.class == "stonith" && !rsc.orphan)?;
        let provides = rsc.meta.get("provides").or(device.params.get("provides"))?;
        let digest = op_digest(input, &device.params, None, false);
        provides_unfencing(provides).then(|| (r, format!("{}:{}:{digest}", rsc.plain, device.kind)))
    })
}

/// The value of [`DEVICE_DIGESTS`] for a node that is unfenced now.
pub(super) fn device_digests(input: &Input) -> String {
    let mut entries: Vec<String> = devices(input).map(|(_, entry)| entry + ",").collect();
    entries.dedup();
    entries.concat()
}

fn is_unfenced(input: &Input, n: NodeIndex) -> bool {
    let since = input.nodes[n].attributes.get(UNFENCED);
    since.and_then(|v| v.parse::<u64>().ok()).is_some_and(|s| s > 0)
}

/// Whether a device was added or redefined since it unfenced a node.
fn is_outdated(input: &Input, state: &State, n: NodeIndex) -> bool {
    let redefined = |r: ResourceIndex| state.running_on(r).iter().any(|m| state.on[&(r, *m)].changed);
    devices(input).any(|(r, entry)| match input.nodes[n].attributes.get(DEVICE_DIGESTS) {
        Some(digests) => !digests.split(',').any(|d| d == entry),
        None => redefined(r),
    })
}

/// Unfences a node again after a device has changed, and restarts the resources there that require unfencing.
pub(super) fn unfence_again(input: &Input, state: &State, graph: &mut Graph) {
    let settings = &input.settings;
    if !settings.stonith || !settings.unfences || settings.maintenance {
        return;
    }
    for (n, node) in input.nodes.indexed() {
        if !node.is_usable() || !is_unfenced(input, n) || !is_outdated(input, state, n) {
            continue;
        }
        let unfence = add_unfence(graph, n);
        for r in input.resources.indices().filter(|r| input.resources[*r].unfenced) {
            if let Some(stop) = graph.find(r, Kind::Do(Verb::Stop), n) {
                graph.edge(stop, unfence, WEAK);
            }
            if let Some(start) = graph.find(r, Kind::Do(Verb::Start), n) {
                let restarts = graph.acts[start].managed && input.primitive(r).is_some_and(|p| p.class != "stonith");
                graph.edge(unfence, start, if restarts { IMPLIES_THEN } else { 0 });
            }
        }
    }
}

/// Unfences a node before the first action there that requires it. The graph must be settled.
pub(super) fn unfence_new_nodes(input: &Input, graph: &mut Graph) {
    for (n, node) in input.nodes.indexed() {
        if !node.online || node.pending || is_unfenced(input, n) {
            continue;
        }
        let needs_it = |a: &Act| {
            let kind = matches!(a.kind, Kind::Probe | Kind::Do(Verb::Start | Verb::Promote));
            kind && a.node == Some(n) && a.is_done() && a.rsc.is_some_and(|r| input.resources[r].unfenced)
        };
        let waiting: Vec<usize> = (0..graph.acts.len()).filter(|a| needs_it(&graph.acts[*a])).collect();
        if waiting.is_empty() {
            continue;
        }
        let unfence = add_unfence(graph, n);
        for act in waiting {
            graph.edge(unfence, act, 0);
        }
    }
}

/// Adds the unfencing of a node and the update of its [`DEVICE_DIGESTS`]. Returns the former.
fn add_unfence(graph: &mut Graph, n: NodeIndex) -> usize {
    let unfence = graph.add(Act::required(Kind::Unfence, None, Some(n)));
    let record = graph.add(Act::required(Kind::RecordDevices, None, Some(n)));
    graph.edge(unfence, record, 0);
    unfence
}
