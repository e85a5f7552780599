//! The problems of `witness` and `quorum on`.

use super::Found;
use ha_base::status::quorum::{Awaited, Quorum};
use ha_base::status::{NodeState, ProblemKind as Kind, Status};

/// The reason for a reset is listed as a problem for this long after the start.
const RESET_LISTED_FOR_MS: u64 = 3_600_000;

pub(super) fn quorum(status: &Status, found: &mut Found) {
    let Some(quorum) = &status.quorum else { return };
    let name = if quorum.witness.is_some() { "witness" } else { "quorum" };
    let mut bad = |kind, text| found.bad(kind, text, None);
    if let Some(why) = &quorum.self_fencing {
        bad(Kind::NoQuorum, format!("this node is SELF-FENCING because {why}"));
    }
    settings(quorum, name, &mut bad);
    if !status.active || !quorum.enforced {
        return;
    }
    for node in status
        .members()
        .filter(|n| n.name != status.node && n.status != NodeState::Dead)
    {
        if !quorum.peers.iter().any(|peer| peer.node == node.name) {
            let text = format!("node {} is not a voter yet, so it gets no resources", node.name);
            bad(Kind::Protection, text);
        }
    }
    for peer in quorum.peers.iter().filter(|peer| peer.confirmed_off) {
        let text = format!(
            "OVERRIDE: node {} was confirmed to be off, so its vote is not needed; keep it off until it can reach this node",
            peer.node
        );
        bad(Kind::Protection, text);
    }
    if let Some(witness) = quorum.witness.as_ref().filter(|w| w.shared) {
        let whom = if witness.refuses { "this node" } else { "another node" };
        let text = format!(
            "witness {} refuses {whom}: witness.key is used by two clusters, or with two lists of nodes; each cluster needs its own key",
            witness.host
        );
        bad(Kind::Protection, text);
    }
    if quorum.awaits_settings {
        let text = "this node starts nothing until the cluster uses its watchdogs, because it has a service, or a virtual IP \
            without a lease (see the log); each node needs a watchdog line, and must be running or confirmed to be off \
            (meatclient -c NODE)";
        bad(Kind::Protection, text.to_owned());
    }
    if let Some(why) = &quorum.watchdog_fault {
        bad(
            Kind::Protection,
            format!(
                "this node cannot start resources, because the watchdog is unusable: {why}; correct that and run heartbeat -r"
            ),
        );
    }
    if let Some(witness) = quorum.witness.as_ref().filter(|w| !w.responds) {
        let effect = match &quorum.essential[..] {
            [peer] => format!("if {peer} or this node fails now, all resources stop"),
            _ => "is hb_witness running there, with this cluster's key and an open UDP port?".to_owned(),
        };
        bad(
            Kind::Protection,
            format!("witness {} is not responding: {effect}", witness.host),
        );
    } else if !quorum.essential.is_empty() {
        let voters = quorum.essential.join(" or ");
        bad(
            Kind::Protection,
            format!("no spare vote: if {voters} fails now, all resources stop"),
        );
    }
    for awaited in &quorum.awaited {
        bad(Kind::NoQuorum, waiting(quorum, awaited));
    }
    let has_waited = |node: &&String| {
        let mut nodes = status.members();
        nodes.any(|n| n.name == **node && n.status == NodeState::Active && n.since_ms >= status.deadtime_ms)
    };
    for node in quorum.unconfirmed.iter().filter(has_waited) {
        bad(
            Kind::Protection,
            format!(
                "{name} NOT IN FORCE on node {node}, which has no usable watchdog or is in maintenance; see the status there"
            ),
        );
    }
    for node in &quorum.unaware {
        let text = format!(
            "node {node} does not know of the unmanaged resources here, so stopping heartbeat would reset this node; if {node} is powered off, run meatclient -c {node}"
        );
        found.warning(Kind::Protection, text, None);
    }
    let resources = status.crm.iter().flat_map(|crm| &crm.resources);
    for resource in resources.filter(|r| r.slowest_ms > quorum.stop_within_ms) {
        let text = format!(
            "resource {} took {} s to start or stop, but stop_within is {} s: a loss of quorum could reset its node; raise stop_within",
            resource.id,
            resource.slowest_ms / 1000,
            quorum.stop_within_ms / 1000
        );
        found.warning(Kind::Protection, text, None);
    }
    let is_recent = status
        .members()
        .any(|n| n.name == status.node && n.since_ms < RESET_LISTED_FOR_MS);
    if let Some(why) = quorum.last_reset.as_ref().filter(|_| is_recent) {
        found.warning(
            Kind::Fencing,
            format!("this node was reset while self-fencing because {why}"),
            None,
        );
    }
}

fn settings(quorum: &Quorum, name: &str, bad: &mut impl FnMut(Kind, String)) {
    const WHICH: &str = "(deadtime, stop_within, watchdog, witness, witness.key or nodes)";
    for node in &quorum.different {
        let text = match quorum.enforced {
            true => format!(
                "node {node} obeys different settings {WHICH}, or runs an older heartbeat; give all nodes the same, and reload"
            ),
            false => format!("{name} NOT IN FORCE: node {node} has different settings {WHICH}, or an older heartbeat"),
        };
        bad(Kind::Protection, text);
    }
    // That has its own message.
    if quorum.awaits_settings {
        return;
    }
    let pending: Vec<&str> = (quorum.pending.iter().filter(|node| !quorum.different.contains(node)))
        .map(String::as_str)
        .collect();
    let text = match (quorum.outdated, pending.join(", ")) {
        (false, nodes) if nodes.is_empty() => return,
        (true, nodes) if nodes.is_empty() => {
            format!("the new {name} settings are not in force yet: they are being stored on each node")
        }
        (true, nodes) => format!(
            "the previous {name} settings stay in force until ha.cf has the same ones {WHICH} on {nodes}, or such a node is fenced by a majority or confirmed to be off"
        ),
        (false, nodes) => {
            format!("ha.cf has other {name} settings {WHICH} on {nodes}; they come into force when all nodes have them")
        }
    };
    bad(Kind::Protection, text);
}

fn waiting(quorum: &Quorum, awaited: &Awaited) -> String {
    let node = &awaited.node;
    let remedy = format!("if {node} is powered off, run meatclient -c {node}");
    let peer = quorum.peers.iter().find(|peer| peer.node == *node);
    match (awaited.fenced_in_ms, peer.and_then(|peer| peer.in_contact.as_ref())) {
        (_, None) if quorum.marked => {
            format!("waiting for node {node}, which may be running without the witness; {remedy}")
        }
        (Some(ms), _) => format!(
            "waiting for node {node} to self-fence: takeover possible in {} s",
            ms.div_ceil(1000)
        ),
        (None, Some(who)) => format!(
            "node {node} is {}, but {who} is in contact with it: no resources are taken over",
            if quorum.different.contains(node) {
                "not voting"
            } else {
                "unreachable"
            }
        ),
        (None, None) if peer.is_some_and(|peer| !peer.self_fences) => {
            format!("node {node} is unreachable and may not self-fence: no resources are taken over; {remedy}")
        }
        (None, None) if quorum.lease => {
            format!(
                "node {node} is unreachable, but other voters may be in contact with it: no resources are taken over"
            )
        }
        (None, None) if quorum.witness.is_some() => {
            format!("NO QUORUM: neither node {node} nor the witness responds; {remedy}")
        }
        (None, None) => format!("NO QUORUM: node {node} does not respond; {remedy}"),
    }
}
