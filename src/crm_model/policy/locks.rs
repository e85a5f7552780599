//! shutdown-lock: the resources of a node that was shut down wait for its return, unless that node fails.

use super::history::State;
use super::input::{Input, Node, NodeIndex};
use crate::cib::{Edit, Element};
use ha_base::time::Wall;

/// A node attribute prefix, followed by the resource id. The value is the time at which the lock began.
pub const WAITS: &str = "shutdown-lock-";

fn has_failed(node: &Node) -> bool {
    node.vanished || node.unclean
}

pub(super) fn find(input: &Input, state: &mut State) {
    for (r, rsc) in input.resources.indexed() {
        let is_device = input.primitive(r).is_none_or(|p| p.class == "stonith");
        if is_device || input.clone_of(r).is_some() || rsc.orphan || !rsc.managed {
            continue;
        }
        let name = format!("{WAITS}{}", rsc.plain);
        let written: Vec<(NodeIndex, Wall)> = input
            .nodes
            .indices()
            .filter_map(|n| Some((n, Wall(input.nodes[n].attributes.get(&name)?.parse().ok()?))))
            .collect();
        let running = state.running_on(r);
        let waits = |since: Wall| match input.settings.shutdown_lock {
            None => false,
            Some(limit) => limit.is_zero() || input.settings.now.0 < since.0.saturating_add(limit.as_secs()),
        };
        let leaving = running
            .iter()
            .filter(|n| !has_failed(&input.nodes[**n]))
            .find(|n| input.nodes[**n].shutting_down && input.settings.shutdown_lock.is_some());
        if let Some(n) = leaving {
            state.locked.insert(r, *n);
        } else if running.is_empty() {
            let lines = state
                .locks
                .iter()
                .filter(|((id, _), _)| *id == rsc.plain)
                .map(|((_, n), since)| (*n, *since));
            let mut locks = written.iter().copied().chain(lines);
            let found = locks.find(|(n, since)| waits(*since) && !has_failed(&input.nodes[*n]));
            state.locked.extend(found.map(|(n, _)| (r, n)));
        }
        let now = state.locked.get(&r).copied();
        for (n, _) in &written {
            if now != Some(*n) && input.settings.acts_for_cluster() {
                state.lock_changes.push((r, *n, false));
            }
        }
        if let Some(n) = now.filter(|n| leaving == Some(n) && !written.iter().any(|(w, _)| w == n)) {
            state.lock_changes.push((r, n, true));
        }
    }
}

pub fn is_written(input: &Input, plain: &str, node: NodeIndex) -> bool {
    input.nodes[node].attributes.contains_key(&format!("{WAITS}{plain}"))
}

/// The edits that clear all locks of a node.
pub fn release_all(input: &Input, node: NodeIndex) -> Vec<Edit> {
    let names = input.nodes[node].attributes.keys();
    let resources = names.filter_map(|name| name.strip_prefix(WAITS));
    resources.map(|plain| edit(input, plain, node, false)).collect()
}

/// The edit that sets or clears a resource's lock on a node.
pub fn edit(input: &Input, plain: &str, node: NodeIndex, waits: bool) -> Edit {
    let (id, name) = (&input.nodes[node].id, format!("{WAITS}{plain}"));
    let (section, pair) = ("nodes".to_owned(), Element::new("nvpair").with("name", &name));
    if !waits {
        // The set may have any id. Locks on different nodes begin at different times.
        let xml = pair.with_some("value", input.nodes[node].attributes.get(&name));
        return Edit::Delete { section, xml };
    }
    let pair = pair
        .with("id", format!("nodes-{id}-{name}"))
        .with("value", input.settings.now.0);
    let set = Element::new("instance_attributes").with("id", format!("nodes-{id}"));
    Edit::Modify {
        section,
        xml: Element::new("node").with("id", id).holding(set.holding(pair)),
        or_create: true,
    }
}
