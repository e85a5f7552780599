//! The problems of `witness` and `quorum on`, and of their absence.

use super::Found;
use ha_base::status::quorum::{Awaited, Quorum};
use ha_base::status::{Node, NodeState, Problem, ProblemKind as Kind, Status};

/// The reason for a reset is listed as a problem for this long after the start.
const RESET_LISTED_FOR_MS: u64 = 3_600_000;

/// The object of the problem of a node that cannot start resources for lack of a watchdog.
pub const WATCHDOG: &str = "watchdog";

pub(super) fn quorum(status: &Status, found: &mut Found) {
    let Some(quorum) = &status.quorum else { return };
    let name = if quorum.witness.is_some() { "witness" } else { "quorum" };
    let mut all = Vec::new();
    if let Some(why) = &quorum.self_fencing {
        let text = format!("this node is SELF-FENCING because {why}");
        all.push(Problem::bad(Kind::NoQuorum, "self-fencing", text).urgent());
    }
    settings(quorum, name, &mut all);
    if status.active && quorum.enforced {
        voters(status, quorum, &mut all);
        watchdogs(status, quorum, name, &mut all);
        votes(status, quorum, &mut all);
        resets(status, quorum, &mut all);
    }
    for problem in all {
        found.add(if problem.node.is_some() {
            problem
        } else {
            problem.on(&status.node)
        });
    }
}

/// DRBD has its own protection, and its own problems.
pub(super) fn shared_disk(status: &Status, found: &mut Found) {
    let is_protected = status.quorum.is_some() || status.members().any(|node| node.fencing.is_some());
    if is_protected || status.members().nth(1).is_none() || status.replicas().next().is_some() {
        return;
    }
    if let Some(why) = super::resources(status).find_map(|resource| resource.risk_without_fencing()) {
        found.add(Problem::warning(Kind::Configuration, "unprotected disk", why));
    }
}

fn voters(status: &Status, quorum: &Quorum, all: &mut Vec<Problem>) {
    for node in status
        .members()
        .filter(|n| n.name != status.node && n.status != NodeState::Dead)
    {
        if !quorum.peers.iter().any(|peer| peer.node == node.name) {
            let text = format!("node {} is not a voter yet, so it gets no resources", node.name);
            all.push(Problem::bad(Kind::Protection, "voter", text).on(&node.name));
        }
    }
    for peer in quorum.peers.iter().filter(|peer| peer.confirmed_off) {
        let text = format!(
            "OVERRIDE: node {} was confirmed to be off, so its vote is not needed",
            peer.node
        );
        let problem = Problem::bad(Kind::Protection, "override", text).on(&peer.node);
        all.push(problem.remedy("keep it off until it can reach this node"));
    }
    if let Some(witness) = quorum.witness.as_ref().filter(|w| w.shared) {
        let whom = if witness.refuses { "this node" } else { "another node" };
        let text = format!(
            "witness {} refuses {whom}: witness.key is used by two clusters, or with two lists of nodes",
            witness.host
        );
        let problem = Problem::bad(Kind::Protection, "witness key", text).urgent();
        all.push(problem.remedy("each cluster needs its own key"));
    }
}

fn watchdogs(status: &Status, quorum: &Quorum, name: &str, all: &mut Vec<Problem>) {
    if quorum.awaits_settings {
        let text = "this node starts nothing until the cluster uses its watchdogs, because it has a service, or a virtual IP \
            without a lease (see the log)";
        let remedy = "each node needs a watchdog line, and must be running or confirmed to be off (meatclient -c NODE)";
        all.push(Problem::bad(Kind::Protection, "settings", text).remedy(remedy));
    }
    if let Some(why) = &quorum.watchdog_fault {
        let text = format!("this node cannot start resources, because the watchdog is unusable: {why}");
        all.push(Problem::bad(Kind::Protection, WATCHDOG, text).remedy("correct that and run heartbeat -r"));
    }
    let has_waited = |node: &&String| {
        let mut nodes = status.members();
        nodes.any(|n| n.name == **node && n.status == NodeState::Active && n.since_ms >= status.deadtime_ms)
    };
    for node in quorum.unconfirmed.iter().filter(has_waited) {
        let problem = if status.is_in_maintenance(node) {
            let text = format!("{name} NOT IN FORCE on node {node} while it is in maintenance");
            Problem::warning(Kind::Maintenance, name, text)
        } else {
            let text = format!("{name} NOT IN FORCE on node {node}, which has no usable watchdog or is in maintenance");
            Problem::bad(Kind::Protection, WATCHDOG, text).remedy("see the status there")
        };
        all.push(problem.on(node));
    }
}

fn votes(status: &Status, quorum: &Quorum, all: &mut Vec<Problem>) {
    let silent_witness = quorum.witness.as_ref().filter(|w| !w.responds);
    if let Some(witness) = silent_witness {
        let effect = match &quorum.essential[..] {
            [peer] => format!("if {peer} or this node fails now, all resources stop"),
            _ => "is hb_witness running there, with this cluster's key and an open UDP port?".to_owned(),
        };
        let text = format!("witness {} is not responding: {effect}", witness.host);
        all.push(Problem::bad(Kind::Protection, "witness", text));
    }
    let is_only_the_witness = silent_witness.is_some() && status.members().all(Node::is_running);
    if !quorum.essential.is_empty() && !is_only_the_witness {
        let voters = quorum.essential.join(" or ");
        let text = format!("no spare vote: if {voters} fails now, all resources stop");
        all.push(Problem::bad(Kind::Protection, "votes", text));
    }
    all.extend(quorum.awaited.iter().map(|awaited| waiting(status, quorum, awaited)));
}

fn resets(status: &Status, quorum: &Quorum, all: &mut Vec<Problem>) {
    for node in &quorum.unaware {
        let text = format!(
            "node {node} does not know of the unmanaged resources here, so stopping heartbeat would reset this node"
        );
        let problem = Problem::warning(Kind::Protection, format!("{node} unaware"), text);
        all.push(problem.remedy(format!("if {node} is powered off, run meatclient -c {node}")));
    }
    let resources = status.crm.iter().flat_map(|crm| &crm.resources);
    for resource in resources.filter(|r| r.slowest_ms > quorum.stop_within_ms) {
        let text = format!(
            "resource {} took {} s to start or stop, but stop_within is {} s: a loss of quorum could reset its node",
            resource.id,
            resource.slowest_ms / 1000,
            quorum.stop_within_ms / 1000
        );
        let problem = Problem::warning(Kind::Protection, format!("{} release", resource.id), text);
        all.push(problem.remedy("raise stop_within"));
    }
    let is_recent = status
        .members()
        .any(|n| n.name == status.node && n.since_ms < RESET_LISTED_FOR_MS);
    if let Some(why) = quorum.last_reset.as_ref().filter(|_| is_recent) {
        let text = format!("this node was reset while self-fencing because {why}");
        all.push(Problem::warning(Kind::Fencing, "last reset", text));
    }
}

fn settings(quorum: &Quorum, name: &str, all: &mut Vec<Problem>) {
    const WHICH: &str = "(deadtime, stop_within, watchdog, witness, witness.key or nodes)";
    for node in &quorum.different {
        let problem = |text: String| Problem::bad(Kind::Protection, "settings", text).on(node);
        all.push(if quorum.enforced {
            problem(format!(
                "node {node} obeys different settings {WHICH}, or runs an older heartbeat"
            ))
            .remedy("give all nodes the same, and reload")
        } else {
            problem(format!(
                "{name} NOT IN FORCE: node {node} has different settings {WHICH}, or an older heartbeat"
            ))
        });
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
    all.push(Problem::bad(Kind::Protection, "settings", text));
}

fn waiting(status: &Status, quorum: &Quorum, awaited: &Awaited) -> Problem {
    let node = &awaited.node;
    let problem = |text: String| Problem::bad(Kind::NoQuorum, node, text);
    let unless_off = |text| problem(text).remedy(format!("if {node} is powered off, run meatclient -c {node}"));
    let peer = quorum.peers.iter().find(|peer| peer.node == *node);
    let is_in_standby = status.members().all(|n| !n.is_running() || status.is_in_standby(n));
    match (awaited.fenced_in_ms, peer.and_then(|peer| peer.in_contact.as_ref())) {
        (_, None) if quorum.marked => unless_off(format!(
            "waiting for node {node}, which may be running without the witness"
        )),
        (Some(_), _) if is_in_standby => {
            let text = format!("nothing is taken over from node {node}, because this node is in standby");
            problem(text).remedy("run hb_maintenance online")
        }
        (Some(0), _) => problem(format!(
            "node {node} has lost its quorum; this node takes over as soon as it can start a resource"
        )),
        (Some(ms), _) => problem(format!(
            "waiting for node {node} to self-fence: takeover possible in {} s",
            ms.div_ceil(1000)
        )),
        (None, Some(who)) => {
            let state = if quorum.different.contains(node) {
                "not voting"
            } else {
                "unreachable"
            };
            problem(format!(
                "node {node} is {state}, but {who} is in contact with it: no resources are taken over"
            ))
        }
        (None, None) if peer.is_some_and(|peer| !peer.self_fences) => unless_off(format!(
            "node {node} is unreachable and may not self-fence: no resources are taken over"
        )),
        (None, None) if quorum.lease => problem(format!(
            "node {node} is unreachable, but other voters may be in contact with it: no resources are taken over"
        )),
        (None, None) if quorum.witness.is_some() => {
            unless_off(format!("NO QUORUM: neither node {node} nor the witness responds"))
        }
        (None, None) => unless_off(format!("NO QUORUM: node {node} does not respond")),
    }
}
