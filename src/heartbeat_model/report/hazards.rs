//! Why a command would cause a reset or an outage under the quorum protocol, and what to do instead.

use ha_base::status::{GroupState, NodeState, Status};

/// For a stop of heartbeat on this node.
pub fn of_stop(status: &Status) -> Option<String> {
    let quorum = status.quorum.as_ref().filter(|quorum| quorum.enforced)?;
    if let Some(node) = quorum.unaware.first() {
        return Some(format!(
            "this node would be reset, because node {node} does not know of its unmanaged resources; manage them again, or if {node} is powered off, run meatclient -c {node} first"
        ));
    }
    // One of two nodes leaves its peer a waiver.
    if quorum.witness.is_some() || quorum.essential.is_empty() {
        return None;
    }
    let is_owner = |node: &String| {
        let mut groups = status.groups.iter().filter(|g| g.owners.contains(node));
        let managed = status.crm.iter().filter(|crm| !crm.maintenance);
        let mut places = managed.flat_map(|crm| &crm.resources).flat_map(|r| &r.on);
        groups.any(|g| g.owner_state != Some(GroupState::Stopping)) || places.any(|p| p.node.eq_ignore_ascii_case(node))
    };
    let others = (status.members()).filter(|node| node.name != status.node && node.status == NodeState::Active);
    let owners: Vec<&str> = others.filter(|n| is_owner(&n.name)).map(|n| &*n.name).collect();
    let nodes = owners.join(" and ");
    let remedy = match is_owner(&status.node) {
        true => "stop the resources first".to_owned(),
        false => format!("stop heartbeat on {nodes} first"),
    };
    (!owners.is_empty()).then(|| format!("{nodes} would lose quorum and self-fence; start another node, or {remedy}"))
}
