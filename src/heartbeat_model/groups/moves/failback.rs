//! The moves of `auto_failback on`. The owner returns the groups of a node that has joined. A node that has become ready
//! for a group later requests it.

use super::giving::is_blocked_for;
use super::{Move, Request, refusal};
use crate::groups::cluster::Cluster;
use crate::groups::fencing::Fencing;
use crate::groups::files::{has_other_file, has_regrouped};
use crate::groups::hb3::{self, Ability};
use crate::groups::peer::{Hears, Peer};
use crate::groups::set::Set;
use ha_conf::AutoFailback;

pub fn to_peer(cluster: &mut Cluster) -> Option<Move> {
    loop {
        let is_due = |p: &&Peer| p.failback_due && p.can_serve() && p.has_reported && !p.has_gap;
        let peer = cluster.peers.values().find(is_due)?;
        if cluster.mode != AutoFailback::On
            || !hb3::accepts_failback(peer)
            || is_blocked_for(cluster, &peer.name, Set::FOREIGN)
        {
            return None;
        }
        let to = peer.name.clone();
        let keys =
            cluster.keys_held(|g| g.spec.node == to && !peer.failed(g.key()) && !has_regrouped(cluster, peer, g));
        if !keys.is_empty() {
            let (to, request, why) = (Some(to), Request::of_set(Set::FOREIGN), "auto_failback".to_owned());
            return Some(Move { keys, to, request, why });
        }
        cluster.peers.get_mut(&to)?.failback_due = false;
    }
}

pub fn to_this_node(cluster: &mut Cluster, fencing: &Fencing) -> Option<Request> {
    // The owner of a group may not know yet that it prefers this node.
    let is_uninformed = |p: &Peer| (p.alive && p.hears != Hears::Us) || has_other_file(cluster, p);
    if cluster.mode != AutoFailback::On
        || !cluster.takers_can(Ability::MoveSingleGroups)
        || cluster.peers.values().any(is_uninformed)
        || refusal(cluster, fencing).is_some()
    {
        return None;
    }
    let mut keys = Vec::new();
    for group in cluster.groups.iter_mut().filter(|g| g.place.wants_failback) {
        let is_elsewhere = group.is_stopped() && group.place.unserved.is_none();
        if is_elsewhere && group.unready.is_none() && cluster.clock.has_passed(group.carrier.stable_from()) {
            group.place.wants_failback = false;
            keys.push(group.key().clone());
        }
    }
    let named = Some(Some(keys).filter(|keys| !keys.is_empty())?);
    Some(Request {
        named,
        ..Request::of_set(Set::ALL)
    })
}
