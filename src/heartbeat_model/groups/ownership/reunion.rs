//! A line that was started without its family joins it once that is running on another node.
//!
//! This happens if an older disk has kept its siblings down, or if two nodes have each started a part of the family. Lines
//! that a move has separated stay apart. A line waits while its node is requesting groups, because it might cross its family.

use super::handover;
use super::moves::Moves;
use crate::groups::selection::{placement, replication, siblings};
use crate::groups::state::cluster::Cluster;
use crate::groups::state::disks::Lag;
use crate::groups::state::families;
use crate::groups::state::fitness::Fitness;
use crate::groups::state::group::{Group, Motive};
use crate::groups::state::hb3::Ability;
use crate::groups::state::peer_file::has_other_shape;
use crate::groups::state::place::Candidate;
use ha_base::ids::NodeName;
use ha_conf::ResourceSpec;

pub(crate) fn join_families(cluster: &mut Cluster, moves: &Moves) {
    if !cluster.groups.iter().any(|line| line.place.arrival.awaits_family) {
        return;
    }
    for family in cluster.families.clone() {
        let lines: Vec<&Group> = families::members(cluster, &family).collect();
        let is_moved = |line: &&Group| moves.includes(line.key());
        if lines.iter().all(|line| line.is_running()) || lines.iter().any(is_moved) {
            family
                .iter()
                .for_each(|i| cluster.groups[*i].place.arrival.awaits_family = false);
        } else if !moves.is_requesting()
            && let Some(host) = host_to_join(cluster, &lines)
        {
            let why = format!("the other groups of its preferred node are on node {host}");
            handover::release_for(cluster, &family, &host, Motive::Preference, &why);
        }
    }
}

/// The peer that has the family, if it is ready for the lines of this node and all of those are waiting for it.
fn host_to_join(cluster: &Cluster, lines: &[&Group]) -> Option<NodeName> {
    let ours: Vec<&Group> = lines.iter().copied().filter(|line| !line.is_stopped()).collect();
    let is_free =
        |line: &&Group| line.place.arrival.awaits_family && line.is_idle() && !line.is_paused && !line.place.contested;
    if ours.is_empty() || !ours.iter().all(is_free) || siblings::is_stuck(cluster, ours[0]) {
        return None;
    }
    let peer = cluster.peers.get(&host(cluster, lines)?)?;
    let is_at_rest = |line: &&Group| !peer.holds(line.key()) || peer.runs(line);
    let accepts = |line: &&Group| {
        let has_data = match line.drbd_resources().next() {
            Some(_) => replication::lag::of_peer(cluster, peer, line) <= Lag::Dependent,
            None => !replication::is_behind(&peer.disks.replicas, line),
        };
        has_data && Fitness::of_peer(peer, line.key()) == Fitness::Ready
    };
    let is_ready = peer.can_serve()
        && peer.can(Ability::ReadClaims)
        && cluster.is_informed_by(peer)
        && !has_other_shape(cluster, peer)
        && lines.iter().all(is_at_rest)
        && ours.iter().all(accepts);
    is_ready.then(|| peer.name.clone())
}

/// A line with DRBD is the hardest to move, and then one with other storage.
fn host(cluster: &Cluster, lines: &[&Group]) -> Option<NodeName> {
    let host_of = |is_anchor: fn(&ResourceSpec) -> bool| {
        let anchors = lines
            .iter()
            .copied()
            .filter(|line| line.spec.resources.iter().any(is_anchor));
        placement::host(cluster, &anchors.collect::<Vec<_>>())
    };
    let of_drbd = host_of(|resource| resource.drbd_resource().is_some());
    match of_drbd
        .or_else(|| host_of(ResourceSpec::is_storage))
        .or_else(|| host_of(|_| true))?
    {
        Candidate::Node(node) => Some(node),
        Candidate::Undecided | Candidate::None => None,
    }
}
