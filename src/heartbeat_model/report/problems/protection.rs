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
    for node in &quorum.different {
        let text = format!(
            "{name} NOT IN FORCE: node {node} has different settings (deadtime, stop_within, witness, witness.key or nodes), \
             or an older heartbeat"
        );
        bad(Kind::Protection, text);
    }
    if !status.active {
        return;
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
            [peer] if quorum.enforced => format!("if {peer} or this node fails now, all resources stop"),
            _ => "is hb_witness running there, with this cluster's key and an open UDP port?".to_owned(),
        };
        bad(
            Kind::Protection,
            format!("witness {} is not responding: {effect}", witness.host),
        );
    } else if quorum.enforced && !quorum.essential.is_empty() {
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
    for node in quorum.unconfirmed.iter().filter(has_waited).filter(|_| quorum.enforced) {
        bad(
            Kind::Protection,
            format!("{name} NOT IN FORCE on node {node}; see the status there"),
        );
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

fn waiting(quorum: &Quorum, awaited: &Awaited) -> String {
    let node = &awaited.node;
    let remedy = format!("if {node} is powered off, run meatclient -c {node}");
    match (awaited.fenced_in_ms, &quorum.witness) {
        _ if quorum.marked => format!(
            "waiting for node {node}, which may be running without the witness or with other settings; {remedy}"
        ),
        (Some(ms), _) => format!(
            "waiting for node {node} to self-fence: takeover possible in {} s",
            ms.div_ceil(1000)
        ),
        (None, Some(witness)) if witness.hears_peer => {
            format!("node {node} is unreachable, but the witness is in contact with it: no resources are taken over")
        }
        (None, Some(_)) => format!("NO QUORUM: neither node {node} nor the witness responds; {remedy}"),
        (None, None) if quorum.lease => {
            format!("node {node} is unreachable, but other nodes are in contact with it: no resources are taken over")
        }
        (None, None) => format!("NO QUORUM: node {node} does not respond"),
    }
}
