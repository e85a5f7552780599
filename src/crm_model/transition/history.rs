//! Converts events on a node to edits of its status.

use crate::agents::operation::{ends_monitors, leaves_role_open};
use crate::cib::{Cib, Edit, Element, words};
use crate::policy::record::{LAST_FAILURE, Record, attribute};
use ha_base::time::Duration;
use std::collections::BTreeMap;

/// A node as identified in the status.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Node<'a> {
    pub id: &'a str,
    pub uname: &'a str,
}

const STATUS: &str = "status";

impl Node<'_> {
    fn state(self) -> Element {
        Element::new("node_state").with("id", self.id).with("uname", self.uname)
    }

    fn lrm(self, resource: Element) -> Element {
        let resources = Element::new("lrm_resources").holding(resource);
        Element::new("lrm").with("id", self.id).holding(resources)
    }

    fn history(self, resource: Element) -> Element {
        self.state().holding(self.lrm(resource))
    }

    /// Wraps an element in a path that selects the node by its id alone.
    fn path(self, within: Element) -> Element {
        Element::new("node_state").with("id", self.id).holding(within)
    }

    fn path_of_history(self, resource: Element) -> Element {
        let resources = Element::new("lrm_resources").holding(resource);
        self.path(Element::new("lrm").holding(resources))
    }
}

fn modify(xml: Element) -> Edit {
    Edit::Modify {
        section: STATUS.to_owned(),
        xml,
        or_create: true,
    }
}

fn delete(xml: Element) -> Edit {
    Edit::Delete {
        section: STATUS.to_owned(),
        xml,
    }
}

/// A node's `node_state` element.
pub fn state_of<'a>(cib: &'a Cib, node: Node<'_>) -> Option<&'a Element> {
    let mut states = cib.status().children_named("node_state");
    states.find(|s| s.id() == node.id)
}

/// A resource's history entries on a node.
pub fn lines_of<'a>(cib: &'a Cib, node: Node<'_>, rsc: &str) -> impl Iterator<Item = &'a Element> {
    let resources = state_of(cib, node).and_then(|s| s.child("lrm")?.child("lrm_resources"));
    let found = resources.and_then(|r| Some(&r.children[r.positions_of("lrm_resource", Some(rsc)).next()?]));
    found.into_iter().flat_map(|r| r.children_named("lrm_rsc_op"))
}

/// The transient attributes of a node.
pub fn attributes_of(cib: &Cib, node: Node<'_>) -> BTreeMap<String, String> {
    let sets = state_of(cib, node).and_then(|s| s.child("transient_attributes"));
    let sets = sets.into_iter().flat_map(|t| t.children_named("instance_attributes"));
    let pairs = sets.flat_map(|s| s.children_named("nvpair"));
    pairs
        .filter_map(|p| Some((p.get("name")?.to_owned(), p.get("value")?.to_owned())))
        .collect()
}

/// The edits that record a finished operation.
pub fn over(cib: &Cib, node: Node<'_>, record: &Record) -> Vec<Edit> {
    let id = final_id(record);
    let mut edits = vec![line(node, record, id.clone())];
    edits.extend(failure(cib, node, record));
    if pending_id(record) != id {
        edits.push(delete(line_at(node, &record.rsc, &pending_id(record))));
    }
    let demotion = demotion_id(&record.rsc);
    let is_doubtful = |l: &&Element| {
        let rc = l.get("rc-code").and_then(|rc| rc.parse().ok());
        l.get("operation")
            .zip(rc)
            .is_some_and(|(op, rc)| leaves_role_open(op, rc))
    };
    let has_failed_to_stop = record.operation == "stop" && record.is_failure();
    let last = || lines_of(cib, node, &record.rsc).filter(|l| l.id() == id || l.id() == demotion);
    if has_failed_to_stop && let Some(failed) = last().find(is_doubtful) {
        // Only this entry shows that the instance may still be a master.
        let mut kept = failed.clone();
        kept.set("id", demotion);
        edits.push(restored(node, record.resource().holding(kept)));
    } else if record.interval.is_zero() && id != demotion && last().any(|l| l.id() == demotion) {
        edits.push(delete(line_at(node, &record.rsc, &demotion)));
    }
    if ends_monitors(&record.operation) {
        let recurring = lines_of(cib, node, &record.rsc).filter(|l| l.get("interval").is_some_and(|i| i != "0"));
        let failure = last_failure_id(&record.rsc);
        let gone = recurring.filter(|l| l.id() != failure);
        edits.extend(gone.map(|line| delete(line_at(node, &record.rsc, line.id()))));
    }
    edits
}

/// The edits that keep a failure in the history and count it. There are none if the operation has not failed.
pub fn failure(cib: &Cib, node: Node<'_>, record: &Record) -> Vec<Edit> {
    if !record.is_failure() {
        return Vec::new();
    }
    let [count, last] = record.counters();
    let fatal = cib
        .property("start-failure-is-fatal")
        .and_then(words::truth)
        .unwrap_or(true);
    let mut edits = vec![line(node, record, last_failure_id(&record.rsc))];
    // As in Pacemaker, these do not count towards `migration-threshold`.
    if record.is_probe() || record.operation.starts_with("migrate_") {
        return edits;
    }
    if let Some(counted) = record.count(attributes_of(cib, node).get(&count).map(|v| &**v), fatal) {
        edits.push(set(node, &[(count, counted), (last, record.at.0.to_string())]));
    }
    edits
}

/// The edit that writes a single history entry.
pub fn line(node: Node<'_>, record: &Record, id: String) -> Edit {
    let mut resource = record.resource();
    resource.children.push(record.line(id, node.uname));
    modify(node.history(resource))
}

/// The edit that writes an `lrm_resource` element with its entries.
pub fn restored(node: Node<'_>, resource: Element) -> Edit {
    modify(node.history(resource))
}

/// While one of these operations is in progress, its entry stands beside the last one, which shows the role.
const KEEP_LAST: [&str; 3] = ["stop", "demote", "migrate_to"];

/// The id of the entry for an operation in progress.
pub fn pending_id(record: &Record) -> String {
    match KEEP_LAST.contains(&&*record.operation) {
        true => format!("{}_{}_0", record.rsc, record.operation),
        false => record.id(),
    }
}

/// The id of the entry for a finished operation. A successful demotion stays beside the last entry, which shows the
/// parameters of the running instance, and that it has recovered from earlier failures.
pub fn final_id(record: &Record) -> String {
    if record.operation == "demote" && !record.is_failure() {
        pending_id(record)
    } else {
        record.id()
    }
}

/// The id of the entry for a demotion. After a failed stop, it has the earlier result that has left the role open.
pub fn demotion_id(rsc: &str) -> String {
    format!("{rsc}_demote_0")
}

pub fn last_failure_id(rsc: &str) -> String {
    format!("{rsc}_{LAST_FAILURE}")
}

fn line_at(node: Node<'_>, rsc: &str, id: &str) -> Element {
    let line = Element::new("lrm_rsc_op").with("id", id);
    node.path_of_history(Element::new("lrm_resource").with("id", rsc).holding(line))
}

/// The edits that record a cancelled monitor.
pub fn cancelled(node: Node<'_>, rsc: &str, interval: Duration) -> Vec<Edit> {
    let id = format!("{rsc}_monitor_{}", interval.as_millis());
    vec![delete(line_at(node, rsc, &id))]
}

/// The edits that delete a resource's history on a node.
pub fn forgotten(node: Node<'_>, rsc: &str) -> Vec<Edit> {
    vec![delete(
        node.path_of_history(Element::new("lrm_resource").with("id", rsc)),
    )]
}

/// Like [`forgotten`], for a resource that may be running. Without startup probes, a missing history means that it is
/// stopped, so an empty one is left to request a probe.
pub fn cleared(cib: &Cib, node: Node<'_>, rsc: &str) -> Vec<Edit> {
    let mut edits = forgotten(node, rsc);
    if cib.property("enable-startup-probes").and_then(words::truth) == Some(false) {
        let id = rsc.split(':').next().unwrap_or(rsc);
        let mut configured = cib.section("resources").into_iter().flat_map(Element::walk);
        let empty = |primitive: &Element| {
            let copy = |e: Element, name| e.with_some(name, primitive.get(name));
            ["type", "class", "provider"]
                .into_iter()
                .fold(Element::new("lrm_resource").with("id", rsc), copy)
        };
        let primitive = configured.find(|e| e.name == "primitive" && e.id() == id);
        edits.extend(primitive.map(|primitive| modify(node.history(empty(primitive)))));
    }
    edits
}

/// Sets transient attributes of a node.
pub fn set(node: Node<'_>, values: &[(String, String)]) -> Edit {
    let mut pairs = Element::new("instance_attributes").with("id", format!("status-{}", node.id));
    for (name, value) in values {
        pairs.children.push(attribute(node.id, name, value));
    }
    let transient = Element::new("transient_attributes").with("id", node.id).holding(pairs);
    modify(node.state().holding(transient))
}

/// Deletes a transient attribute.
pub fn unset(node: Node<'_>, name: &str) -> Edit {
    let pair = Element::new("nvpair").with("name", name);
    let set = Element::new("instance_attributes").holding(pair);
    delete(node.path(Element::new("transient_attributes").holding(set)))
}

/// Deletes a resource's fail counts, failure times and last-failure history entry.
pub fn clear_counts(node_id: &str, attributes: &BTreeMap<String, String>, rsc: &str) -> Vec<Edit> {
    let node = Node { id: node_id, uname: "" };
    let counts = attributes.keys().filter(|name| is_count_of(name, rsc));
    let mut edits: Vec<Edit> = counts.map(|name| unset(node, name)).collect();
    edits.push(delete(line_at(node, rsc, &last_failure_id(rsc))));
    edits
}

fn is_count_of(name: &str, rsc: &str) -> bool {
    let rest = name.strip_prefix("fail-count-").or(name.strip_prefix("last-failure-"));
    let rest = rest.and_then(|r| r.strip_prefix(rsc));
    rest.is_some_and(|r| r.is_empty() || r.starts_with('#'))
}
