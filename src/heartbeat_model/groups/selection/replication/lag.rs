//! Whether a move would take a group to an older disk.

use super::{NOTICED_WITHIN, find, leads, used_by};
use crate::groups::state::cluster::{Cluster, Phase};
use crate::groups::state::disks::Lag;
use crate::groups::state::group::Group;
use crate::groups::state::peer::Peer;
use ha_base::ids::NodeName;
use ha_base::status::drbd::{Replica, State};
use ha_base::time::Instant;

fn compare(owner: &Replica, taker: &Replica) -> Lag {
    let is_unknown = |replica: &Replica| matches!(replica.state, State::Unknown | State::Pending);
    if taker.is_unusable() || taker.barred.is_some() {
        Lag::Unusable
    } else if taker.behind || has_unmirrored_writes(owner) {
        Lag::Older
    } else if owner.state.is_disconnected() && !owner.is_up_to_date() {
        // The owner has no data to lose.
        Lag::None
    } else if owner.state.is_disconnected() || taker.state.is_disconnected() {
        Lag::Older
    } else if owner.state == State::Source || taker.state == State::Target {
        Lag::Dependent
    } else if is_unknown(owner) && is_unknown(taker) {
        Lag::Unknown
    } else {
        Lag::None
    }
}

fn has_unmirrored_writes(replica: &Replica) -> bool {
    replica.lead > 0 && !replica.state.is_connected()
}

/// The worst lag among the group's resources, and that resource. Heartbeat 3.0.6 reports no replicas.
pub fn between<'a>(owner: &'a [Replica], taker: &'a [Replica], group: &'a Group) -> (Lag, &'a str) {
    let unknown = Replica::default();
    let mut worst = (Lag::None, "");
    for Replica { resource, .. } in used_by(owner, group).chain(used_by(taker, group)) {
        let lag = compare(
            find(owner, resource).unwrap_or(&unknown),
            find(taker, resource).unwrap_or(&unknown),
        );
        worst = worst.max((lag, resource));
    }
    worst
}

pub fn of_peer(cluster: &Cluster, peer: &Peer, group: &Group) -> Lag {
    between(&cluster.disks.replicas, &peer.disks.replicas, group).0
}

/// The reason for refusing a move, with its remedy.
pub fn explain((lag, resource): (Lag, &str), taker: &NodeName) -> Option<String> {
    match lag {
        Lag::None => None,
        Lag::Unknown => Some(format!(
            "the state of DRBD {resource} is unknown; see drbdctl status {resource}"
        )),
        Lag::Dependent => Some(format!(
            "DRBD {resource} is not up to date on {taker}; see cl_status status"
        )),
        Lag::Unusable => Some(format!(
            "DRBD {resource} is not connected, and refuses to use the disk on {taker}; see hb_troubleshoot(7)"
        )),
        Lag::Older => Some(format!(
            "DRBD {resource} is not connected, so {taker} has older data; see cl_status status (--force would abandon the newer data)"
        )),
    }
}

/// The same for a move from this node.
pub fn objection(cluster: &Cluster, peer: &Peer, groups: &[&Group]) -> Option<String> {
    let lags = groups
        .iter()
        .map(|group| between(&cluster.disks.replicas, &peer.disks.replicas, group));
    explain(lags.max()?, &peer.name)
}

/// The lag that a failover of these groups accepts when this node has lost the clients' network at the given time. If the same
/// fault has ended the replication, those clients have written nothing since.
pub fn after_network_loss<'a>(
    cluster: &'a Cluster,
    groups: impl Iterator<Item = &'a Group>,
    lost_at: Option<Instant>,
) -> Lag {
    let is_same_fault = |parted_at| lost_at.is_some_and(|at| (at..=at + NOTICED_WITHIN).contains(&parted_at));
    let was_mirrored = |replica: &Replica| {
        let history = cluster.disks.histories.get(&replica.resource);
        replica.lead == 0 || history.and_then(|history| history.parted_at).is_some_and(is_same_fault)
    };
    if groups
        .flat_map(|group| used_by(&cluster.disks.replicas, group))
        .all(was_mirrored)
    {
        Lag::Older
    } else {
        Lag::Dependent
    }
}

/// Whether the group has data that only this node can reach.
pub fn is_only_here(cluster: &Cluster, group: &Group) -> bool {
    used_by(&cluster.disks.replicas, group).any(has_unmirrored_writes)
}

fn has_barred_peer(cluster: &Cluster, group: &Group) -> bool {
    used_by(&cluster.disks.replicas, group).any(|replica| replica.fenced && has_unmirrored_writes(replica))
}

/// Whether the peers would lack some of the group's data without this machine.
pub fn needs_this_machine(cluster: &Cluster, group: &Group) -> bool {
    used_by(&cluster.disks.replicas, group).any(|replica| replica.lead > 0 && replica.state != State::Partial)
}

/// Group `i` has been released for `taker`, but the connection may have been lost meanwhile. Returns the node that is to get it.
pub fn confirm_taker(cluster: &mut Cluster, i: usize, taker: NodeName) -> Option<NodeName> {
    if cluster.phase != Phase::Serving && needs_this_machine(cluster, &cluster.groups[i]) {
        None
    } else if taker == cluster.me || !is_only_here(cluster, &cluster.groups[i]) {
        Some(taker)
    } else if cluster.groups[i].place.departure.accepted_lag == Lag::Older
        && !has_barred_peer(cluster, &cluster.groups[i])
    {
        leads::renounce(cluster, i);
        Some(taker)
    } else {
        Some(cluster.me.clone())
    }
}
