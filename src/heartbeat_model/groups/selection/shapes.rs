//! Two shapes of haresources, after a boot or a partition. Only one is in force, and a node with the other is a last resort.
//!
//! The claims do not show whether groups of two shapes overlap. A node therefore starts nothing while a node with another shape
//! holds anything. If none does, only the nodes with the shape in force may start. That is the shape of the node with the best
//! [`Rank`], which every node derives from the same claims.

use super::replication;
use crate::groups::configuration::files::Files;
use crate::groups::configuration::storage;
use crate::groups::state::cluster::{Cluster, Phase};
use crate::groups::state::fitness::Fitness;
use crate::groups::state::group::Group;
use crate::groups::state::obstacle::Obstacle;
use crate::groups::state::peer::{Claim, ClaimState, Peer};
use crate::groups::state::peer_file::{has_other_shape, is_live};
use ha_base::ids::NodeName;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Duty {
    /// It cannot stop a group.
    Stuck,
    Serving,
    /// A group has been released for it.
    Taking,
    Stopping,
    Idle,
    /// It would start nothing.
    Unable,
}

/// The lowest is the best. Idle nodes take turns as they do for a line that fails everywhere.
#[derive(PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Rank {
    duty: Duty,
    last_failure: Option<u64>,
    position: Option<usize>,
}

fn rank(cluster: &Cluster, node: &NodeName, claims: &[Claim], is_able: bool) -> Rank {
    let is_taking = cluster
        .groups
        .iter()
        .any(|line| line.is_stopped() && line.place.is_reserved_for(node))
        || live_peers(cluster).any(|peer| peer.claims.values().any(|claim| claim.is_for(node)));
    let is_behind =
        |line: &Group| !line.family_disks.is_empty() && replication::is_behind(replication::on(cluster, node), line);
    let without_groups = if !is_able || cluster.groups.iter().any(is_behind) {
        Duty::Unable
    } else if is_taking {
        Duty::Taking
    } else {
        Duty::Idle
    };
    let duties = claims.iter().filter_map(|claim| match claim.state {
        ClaimState::Blocked => Some(Duty::Stuck),
        ClaimState::Starting | ClaimState::Running => Some(Duty::Serving),
        ClaimState::Stopping => Some(Duty::Stopping),
        ClaimState::Moving(_) | ClaimState::Failed => None,
    });
    let duty = duties.fold(without_groups, Duty::min);
    let failures = claims
        .iter()
        .filter(|claim| claim.state == ClaimState::Failed && duty == Duty::Idle);
    Rank {
        duty,
        last_failure: failures.map(|claim| claim.stamp).max(),
        position: cluster.order.iter().position(|other| other == node),
    }
}

fn live_peers(cluster: &Cluster) -> impl Iterator<Item = &Peer> {
    cluster.peers.values().filter(|peer| is_live(peer))
}

fn own_rank(cluster: &Cluster) -> Rank {
    let claims: Vec<Claim> = cluster.groups.iter().filter_map(Group::claim).collect();
    let is_able = matches!(cluster.phase, Phase::Waiting | Phase::Serving)
        && !cluster.is_in_standby
        && !cluster.groups.iter().any(|line| Fitness::here(line) == Fitness::Barred);
    rank(cluster, &cluster.me, &claims, is_able)
}

fn peer_rank(cluster: &Cluster, peer: &Peer) -> Rank {
    let claims: Vec<Claim> = peer.claims.values().cloned().collect();
    let is_able = cluster.will_serve(peer)
        && !peer.file.loaded.lines.is_empty()
        && !peer
            .claims
            .keys()
            .any(|key| Fitness::of_peer(peer, key) == Fitness::Barred);
    rank(cluster, &peer.name, &claims, is_able)
}

/// The peer whose shape is in force, unless ours is.
pub(crate) fn prevailing(cluster: &Cluster) -> Option<&Peer> {
    live_peers(cluster).find(|peer| has_other_shape(cluster, peer))?;
    let first = live_peers(cluster).min_by_key(|peer| peer_rank(cluster, peer))?;
    (has_other_shape(cluster, first) && peer_rank(cluster, first) < own_rank(cluster)).then_some(first)
}

/// Whether the difference from a peer's shape is about to end, because either node has the other's file on disk.
pub(crate) fn is_converging(cluster: &Cluster, files: &Files, peer: &Peer) -> bool {
    let is_loading_theirs = files
        .edit
        .as_ref()
        .is_some_and(|edit| peer.file.loaded.has_shape_of(&edit.version));
    let is_recent = !cluster.clock.has_passed(peer.file.changed_at + cluster.patience());
    (is_loading_theirs || peer.file.has(&cluster.file)) && (is_recent || peer.claims.values().any(Claim::holds))
}

/// What keeps this node from starting anything new.
pub(crate) fn obstacle(cluster: &Cluster, files: &Files) -> Option<Obstacle> {
    let others = || live_peers(cluster).filter(|peer| has_other_shape(cluster, peer));
    if others().any(|peer| is_converging(cluster, files, peer)) {
        return Some(Obstacle::Reloading);
    }
    let holder = others().find(|peer| peer.claims.values().any(Claim::holds));
    let peer = holder.or_else(|| prevailing(cluster))?;
    Some(Obstacle::OtherShape(peer.name.clone()))
}

/// What else keeps it from starting anything new for this line.
pub(crate) fn obstacle_of_line(cluster: &Cluster, files: &Files, line: &Group) -> Option<Obstacle> {
    if let Some((owner, obstacle)) = storage::missing(cluster, line) {
        let is_on_disk = files.edit.as_ref().is_some_and(|edit| edit.is_on(owner));
        return Some(if is_on_disk { Obstacle::Reloading } else { obstacle });
    }
    files.removals.withhold(cluster, line).then_some(Obstacle::Reloading)
}

/// Whether a peer could start these lines, as far as the shapes are concerned. One with another shape can do so only if their
/// families are all that any node is serving.
pub(crate) fn can_take(cluster: &Cluster, peer: &Peer, lines: &[&Group]) -> bool {
    if !has_other_shape(cluster, peer) {
        return true;
    }
    let moves = |line: &Group| {
        let is_sibling = |other: &&Group| !cluster.line_rules.are_independent && other.spec.node == line.spec.node;
        lines.iter().any(|other| other.key() == line.key() || is_sibling(other))
    };
    let is_in_the_way = |other: &Peer| !has_other_shape(cluster, other) && other.claims.values().any(Claim::holds);
    cluster.groups.iter().all(|line| !line.is_wanted_here() || moves(line)) && !live_peers(cluster).any(is_in_the_way)
}

/// Whether every peer that can serve has another shape, and there is one.
pub(crate) fn has_only_last_resorts(cluster: &Cluster) -> bool {
    let mut takers = cluster.peers.values().filter(|peer| peer.can_serve()).peekable();
    takers.peek().is_some() && takers.all(|peer| has_other_shape(cluster, peer))
}
