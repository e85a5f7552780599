//! The DC's entries about the nodes: `node_state` elements, and configuration entries for new nodes.

use crate::cib::document::VALIDATE_WITH;
use crate::cib::{Cib, Edit, Element};
use crate::policy::migration_log::RECORD as MIGRATION;
use std::collections::BTreeSet;

/// A node as the DC sees it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Seen {
    pub name: String,
    pub uuid: String,
    pub member: bool,
    /// Heartbeat considers it alive.
    pub alive: bool,
    /// The node shut down cleanly, after stopping its resources.
    pub left: bool,
    /// All members know that the node is down.
    pub is_down_for_all: bool,
    /// History and attributes that the node brings from another partition.
    pub report: Option<Element>,
}

/// This node's report when it joins: its history, the transient attributes that were set since its crmd started, and
/// the migrations to it. The CIB that is chosen for the view may have none of these.
pub(super) fn report(cib: &Cib, uuid: &str, history: Option<&Element>, in_cib: bool) -> Element {
    let mut report = Element::new("report");
    let state = cib.status().children.iter().find(|s| s.id() == uuid).filter(|_| in_cib);
    if let Some(attributes) = state.and_then(|s| s.child("transient_attributes")) {
        report.children.push(attributes.clone());
    }
    report
        .children
        .extend(state.and_then(|s| s.child("lrm")).or(history).cloned());
    let is_to_here = |record: &&Element| {
        let names = state.and_then(|s| s.get("uname")).zip(record.get("target"));
        names.is_some_and(|(name, target)| name.eq_ignore_ascii_case(target))
    };
    let migrations = cib.status().children_named(MIGRATION).filter(is_to_here);
    report.children.extend(migrations.cloned());
    report
}

/// The ids of the nodes that are recorded as fenced or shut down.
pub(super) fn down(cib: &Cib) -> BTreeSet<String> {
    let states = cib.status().children.iter();
    let down = states.filter(|state| state.get("expected") == Some("down"));
    down.map(|state| state.id().to_owned()).collect()
}

/// The edits that bring the CIB in line with these nodes. Redundant edits are harmless.
pub(super) fn edits(cib: &Cib, nodes: &[Seen]) -> Vec<Edit> {
    let mut edits = vec![];
    for node in nodes {
        let known = cib.status().children.iter().any(|s| s.id() == node.uuid);
        // Without a state, an absent node counts as never seen. A node that has been removed must stay so.
        let needs_state = node.member || (node.is_down_for_all && has_entry(cib, &node.uuid));
        if !known && !needs_state {
            continue;
        }
        match &node.report {
            Some(report) => edits.extend(replace(attributes(node), report)),
            None if node.member => edits.push(modify(attributes(node))),
            None => edits.extend([delete("transient_attributes", &node.uuid), modify(attributes(node))]),
        }
        edits.extend(entry(cib, node));
    }
    edits
}

/// The edits that replace a node's state with `state` and the contents of its report.
pub(super) fn replace(mut state: Element, report: &Element) -> Vec<Edit> {
    let migrations: Vec<Element>;
    (migrations, state.children) = report.children.iter().cloned().partition(|e| e.name == MIGRATION);
    let mut edits = vec![delete("node_state", state.id()), modify(state)];
    edits.extend(migrations.into_iter().map(modify));
    edits
}

fn delete(name: &str, id: &str) -> Edit {
    Edit::Delete {
        section: "status".to_owned(),
        xml: Element::new(name).with("id", id),
    }
}

fn modify(xml: Element) -> Edit {
    Edit::Modify {
        section: "status".to_owned(),
        xml,
        or_create: true,
    }
}

/// Whether a member has lost its state or its entry in the `nodes` section.
pub(super) fn is_missing(cib: &Cib, uuid: &str) -> bool {
    let is_joined = |state: &Element| state.id() == uuid && state.get("join").is_some();
    !cib.status().children.iter().any(is_joined) || !has_entry(cib, uuid)
}

fn has_entry(cib: &Cib, uuid: &str) -> bool {
    let is_in = |nodes: &Element| nodes.children_named("node").any(|e| e.id() == uuid);
    cib.section("nodes").is_none_or(is_in)
}

fn attributes(node: &Seen) -> Element {
    let state = Element::new("node_state")
        .with("id", &node.uuid)
        .with("uname", &node.name);
    let state = state.with("ha", if node.alive || node.member { "active" } else { "dead" });
    if node.member {
        state
            .with("in_ccm", "true")
            .with("crmd", "online")
            .with("join", "member")
            .with("expected", "member")
            .with("shutdown", 0)
    } else {
        let state = state
            .with("in_ccm", "false")
            .with("crmd", "offline")
            .with("join", "down");
        if node.left || node.is_down_for_all {
            state.with("expected", "down")
        } else {
            state
        }
    }
}

/// A member's entry in the `nodes` section. An entry with the same name and a different uuid comes from before a
/// reinstallation, or from another installation's file. The member inherits its settings. An entry with the same uuid
/// and a different name is renamed, because the DC addresses its orders by name.
fn entry(cib: &Cib, node: &Seen) -> Vec<Edit> {
    let section = || "nodes".to_owned();
    let Some(entries) = cib.section("nodes").filter(|_| node.member) else {
        return vec![];
    };
    let of_node = |e: &&Element| e.get("uname").is_some_and(|u| u.eq_ignore_ascii_case(&node.name));
    let others = entries.children_named("node").filter(of_node);
    let others: Vec<&Element> = others.filter(|e| e.id() != node.uuid).collect();
    let mut edits: Vec<_> = others
        .iter()
        .map(|e| Edit::Delete {
            section: section(),
            xml: Element::new("node").with("id", e.id()),
        })
        .collect();
    let mut xml = Element::new("node").with("id", &node.uuid).with("uname", &node.name);
    let own = entries.children_named("node").find(|e| e.id() == node.uuid);
    if own.is_some_and(|own| !of_node(&own)) {
        edits.push(Edit::Modify {
            section: section(),
            xml,
            or_create: false,
        });
    } else if own.is_none() {
        // The current schema no longer has this type.
        if cib.root().get("validate-with") != Some(VALIDATE_WITH) {
            xml.set("type", "normal");
        }
        if let Some(before) = others.first() {
            xml.children.clone_from(&before.children);
        }
        edits.push(Edit::Create {
            section: section(),
            xml,
        });
    }
    edits
}
