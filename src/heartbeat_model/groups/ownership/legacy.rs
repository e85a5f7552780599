//! `auto_failback legacy`: a starting node requests each group that prefers it with `ip-request`. The node that has the
//! group releases it and replies.

use crate::groups::selection::replication::lag;
use crate::groups::state::cluster::{Cluster, GroupOrder};
use crate::groups::state::disks::Lag;
use crate::groups::state::families;
use crate::groups::state::group::{Group, Motive};
use crate::groups::state::hb3::Ability;
use crate::groups::state::peer_file::may_fail_back_to;
use crate::groups::state::say::Say;
use ha_base::ids::NodeName;
use ha_base::msg::{Message, fields};
use ha_base::time::Duration;

/// The timeout for the reply.
const ASK_FOR: Duration = Duration::from_secs(5);

fn request_of(group: &Group) -> GroupOrder {
    GroupOrder::Send(Message::new("ip-request").with(fields::IPADDR, group.key().as_str()))
}

/// Called when this node becomes active.
pub(crate) fn request_local_groups(cluster: &mut Cluster) {
    let (until, is_alone) = (cluster.clock.now() + ASK_FOR, !cluster.has_live_peer());
    for i in 0..cluster.groups.len() {
        // After a reset for a failed stop, this node would refuse the family once it had been stopped.
        let family = families::family_of(cluster, &cluster.groups[i]);
        let has_failed = families::members(cluster, &family).any(Group::has_failed);
        let group = &mut cluster.groups[i];
        if group.spec.node != cluster.me || is_alone || has_failed {
            continue;
        }
        // A group that was resumed here may have been taken over meanwhile, so it is asked for as well.
        let until = (group.is_stopped() || group.is_leftover()).then_some(until);
        group.place.transit.await_reply(until);
        cluster.orders.push(request_of(group));
    }
}

/// A node that cannot read our claims takes the groups that prefer it as soon as it is active. It requests them first
/// only if it already knows that we are active. We request the groups that prefer us, because it may have started alone.
pub(crate) fn make_way_for(cluster: &mut Cluster, node: &NodeName) {
    for group in &mut cluster.groups {
        if group.spec.node == cluster.me {
            cluster.orders.push(request_of(group));
        } else if group.spec.node == *node && group.is_wanted_here() {
            let why = format!("node {node} is reclaiming its groups in legacy mode");
            group.release(&mut cluster.scripts, &why);
        }
    }
}

/// Handles `ip-request`. The reply waits until the group is stopped.
pub(crate) fn requested(cluster: &mut Cluster, from: &NodeName, message: &Message) -> Option<Say> {
    let i = cluster.group_index(message.get(fields::IPADDR))?;
    let group = &cluster.groups[i];
    // A node that cannot read our claims would start the group anyway.
    let can_wait = cluster
        .peers
        .get(from)
        .is_some_and(|peer| peer.can(Ability::ReadClaims));
    let differs = cluster
        .peers
        .get(from)
        .is_some_and(|peer| !may_fail_back_to(cluster, peer));
    if can_wait && group.is_wanted_here() && (differs || group.takes_turns() || !group.family_disks.is_empty()) {
        // The lines are requested one by one, but must stop in order.
        for j in families::family_of(cluster, group).iter() {
            cluster.groups[*j].place.promised_to = Some(from.clone());
        }
        return None;
    }
    give(cluster, i, from)
}

/// Releases the requested groups once the requester has current DRBD disks and a current haresources.
pub(crate) fn keep_promises(cluster: &mut Cluster) {
    for i in 0..cluster.groups.len() {
        let Some(node) = cluster.groups[i].place.promised_to.take() else {
            continue;
        };
        let group = &cluster.groups[i];
        let Some(peer) = cluster.peers.get(&node).filter(|peer| peer.alive && !peer.leaving) else {
            continue;
        };
        if !group.is_wanted_here() {
            continue;
        }
        if lag::of_peer(cluster, peer, group) == Lag::None && may_fail_back_to(cluster, peer) {
            give(cluster, i, &node);
        } else {
            cluster.groups[i].place.promised_to = Some(node);
        }
    }
}

fn give(cluster: &mut Cluster, i: usize, from: &NodeName) -> Option<Say> {
    let can_wait = cluster
        .peers
        .get(from)
        .is_some_and(|peer| peer.can(Ability::ReadClaims));
    let group = &mut cluster.groups[i];
    let was_here = group.is_wanted_here();
    if was_here && can_wait {
        group.plan_release(Motive::Preference);
    }
    if was_here || group.is_leftover() {
        group.release(&mut cluster.scripts, &format!("node {from} requested it (ip-request)"));
    }
    if !group.is_stopped() {
        group.place.departure.asked_by = Some(from.clone());
    }
    group.is_stopped().then(|| reply(group, from, was_here))
}

pub(crate) fn reply(group: &Group, to: &NodeName, was_here: bool) -> Say {
    Say::Message(
        Message::new("ip-request-resp")
            .with(fields::DEST, to.as_str())
            .with(fields::IPADDR, group.key().as_str())
            .with(fields::WEOWN, if was_here { "yes" } else { "no" })
            .with(fields::OK, "OK"),
    )
}

/// Handles `ip-request-resp`.
pub(crate) fn replied(cluster: &mut Cluster, message: &Message) {
    // "Not mine" says nothing about a third node, which may have the group and be about to answer.
    let is_final = message.get(fields::WEOWN) == Some("yes") || cluster.peers.values().filter(|p| p.alive).count() < 2;
    if let Some(i) = cluster.group_index(message.get(fields::IPADDR))
        && is_final
        && message.get(fields::OK) == Some("OK")
    {
        cluster.groups[i].place.transit.await_reply(None);
    }
}
