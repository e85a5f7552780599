//! Compares parameter digests to detect resources whose definition has changed since they were started.

use super::entry::{Entry, PENDING};
use super::history::OnNode;
use super::input::{Input, NodeIndex, Operation, Primitive, ResourceIndex, Role};
use super::unpack::Pairs;
use crate::agents::operation::digest_of;
use crate::cib::Element;
use std::collections::{BTreeMap, BTreeSet};

/// Compares a running resource with its configuration.
pub(super) fn compare(
    input: &Input,
    r: ResourceIndex,
    node: NodeIndex,
    primitive: &Primitive,
    entries: &[Entry],
    here: &mut OnNode,
) {
    if here.role == Role::Stopped || input.resources[r].orphan || !input.nodes[node].is_maintained() {
        return;
    }
    let params = primitive.params_on(node);
    // A promotion replaces the entry of the start.
    let is_start = |e: &Entry| ["start", "promote", "migrate_from"].contains(&&*e.operation);
    let last_start = entries.iter().rposition(is_start);
    for (i, e) in entries.iter().enumerate() {
        // A pending start is checked too, because it uses the parameters from the time of the request.
        let pending = e.status == PENDING && e.operation != "start";
        if last_start.is_some_and(|s| i < s) || pending {
            continue;
        }
        let recurring = !e.interval.is_zero();
        if !recurring && !e.is_probe() && !is_start(e) {
            continue;
        }
        let operation = primitive
            .operations
            .iter()
            .find(|o| o.name == e.operation && o.interval == e.interval);
        if recurring && operation.is_none() {
            continue;
        }
        let all = op_digest(input, params, operation, recurring);
        if e.digest.as_deref() == Some(&*all) || differs_only_by_mask(primitive, params, operation, e) {
            continue;
        }
        if recurring {
            here.changed_monitors.insert((e.operation.clone(), e.interval));
        } else if e.status != PENDING && only_reloads(params, operation, e) {
            here.reloads = true;
        } else {
            here.changed = true;
        }
    }
}

/// Whether the agent in a node's history for a resource differs from the configured one.
pub(super) fn is_other_agent(primitive: &Primitive, history: &Element) -> bool {
    let said = |name: &str| history.get(name).unwrap_or_default();
    // Very old histories do not record the agent.
    let known = history.get("class").is_some() && history.get("type").is_some();
    let same = [
        ("class", &primitive.class),
        ("provider", &primitive.provider),
        ("type", &primitive.kind),
    ];
    known && same.iter().any(|(name, is)| said(name) != **is)
}

/// Whether an entry's parameters differ from the configured ones.
pub(super) fn is_other(input: &Input, r: ResourceIndex, n: NodeIndex, e: &Entry) -> bool {
    let Some(primitive) = input.primitive(r) else {
        return false;
    };
    let op = primitive
        .operations
        .iter()
        .find(|o| o.name == e.operation && o.interval == e.interval);
    e.digest
        .as_deref()
        .is_some_and(|d| *d != *op_digest(input, primitive.params_on(n), op, !e.interval.is_zero()))
}

/// Whether the private parameters are masked, as in a file from `crm_report`, and all others are unchanged.
fn differs_only_by_mask(primitive: &Primitive, params: &Pairs, operation: Option<&Operation>, e: &Entry) -> bool {
    let Some(digest) = &e.secure_digest else { return false };
    let private: BTreeSet<&str> = e
        .secure_params
        .as_deref()
        .unwrap_or("passwd password user")
        .split_whitespace()
        .collect();
    let all = || params.iter().chain(operation.into_iter().flat_map(|o| &o.params));
    // The fencer's own parameters are never passed to the agent.
    let of_fencer = |name: &str| primitive.class == "stonith" && (name.starts_with("pcmk_") || name == "provides");
    let public = all().filter(|(name, _)| !private.contains(name.as_str()) && !of_fencer(name));
    let public: BTreeMap<&str, &str> = public.map(|(n, v)| (n.as_str(), v.as_str())).collect();
    all().any(|(_, value)| value == "****") && *digest == digest_of(public.into_iter())
}

/// Whether the agent can reload the changed parameters without a restart.
fn only_reloads(params: &Pairs, operation: Option<&Operation>, e: &Entry) -> bool {
    let (Some(names), Some(digest)) = (&e.force_restart, &e.restart_digest) else {
        return false;
    };
    let names: BTreeSet<&str> = names.split_whitespace().collect();
    let all = params.iter().chain(operation.into_iter().flat_map(|o| &o.params));
    let mut kept: BTreeMap<&str, &str> = all.map(|(n, v)| (n.as_str(), v.as_str())).collect();
    kept.retain(|name, _| names.contains(name));
    *digest == digest_of(kept.into_iter())
}

/// The digest of an operation's parameters, sorted by name, as the CIB specifies it. For a recurring operation, it
/// includes the timeout.
pub fn op_digest(input: &Input, params: &Pairs, operation: Option<&Operation>, recurring: bool) -> String {
    let mut all: BTreeMap<&str, String> = params.iter().map(|(n, v)| (&**n, v.clone())).collect();
    if let Some(operation) = operation {
        for (name, value) in &operation.params {
            all.insert(name, value.clone());
        }
    }
    if recurring {
        let timeout = operation
            .and_then(|o| o.timeout)
            .unwrap_or(input.settings.default_timeout);
        all.insert("CRM_meta_timeout", timeout.as_millis().to_string());
    }
    digest_of(all.iter().map(|(n, v)| (*n, v.as_str())))
}
