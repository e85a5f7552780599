//! A group is unowned only when no live node claims it and no reservation covers it.
//!
//! A reservation ends when its node claims the group, cannot take it, or lets the time pass, so no group waits forever. A third
//! node's claim may still be in transit when another is dropped, so that moment is recorded too.

use crate::groups::selection::siblings;
use crate::groups::state::cluster::{Cluster, Phase};
use crate::groups::state::group::Group;
use crate::groups::state::hb3::Ability;
use crate::groups::state::peer::{ClaimState, Peer};
use crate::groups::state::place::MOVING_FOR;

pub(crate) const LEFT_RUNNING: &str = "a previous heartbeat process left it running";

/// Ends a released group's reservation when its taker has it or cannot take it, or on timeout.
pub(crate) fn end_moves(cluster: &mut Cluster) {
    let now = cluster.clock.now();
    for group in &mut cluster.groups {
        let Some((to, until)) = &group.place.departure.moving else {
            continue;
        };
        let over = match cluster.peers.get(to) {
            Some(peer) => {
                // A node that is only unready also claims `failed`, but it accepts a group that is released for it.
                let declines = peer.failure(group.key()).is_some();
                // A taker whose core has been replaced is not active yet, but may be starting the group.
                peer.holds(group.key())
                    || declines
                    || !peer.alive
                    || peer.leaving
                    || peer.is_barred
                    || peer.is_in_standby
            }
            None => *to != cluster.me,
        };
        if over {
            group.place.departure.moving = None;
        } else if cluster.clock.has_passed(*until) {
            log::warn!(
                "group {}: node {to} did not take it within {} s",
                group.key(),
                MOVING_FOR.as_secs()
            );
            // The taker may still be about to start the group, and must learn of this before any other node does.
            group.place.transit.postpone(now + cluster.deadtime);
            group.place.departure.moving = None;
        }
    }
}

/// Ends the reservation of a group that this node cannot take back, or if another node has claimed it or its family.
pub(crate) fn end_reservations(cluster: &mut Cluster) {
    for i in 0..cluster.groups.len() {
        if !cluster.groups[i].place.is_reserved_for(&cluster.me) {
            continue;
        }
        let is_left_behind = siblings::is_only_elsewhere(cluster, &cluster.groups[i]);
        let group = &mut cluster.groups[i];
        let cannot_start = group.unready.is_some() || group.held_back.is_some() || cluster.phase != Phase::Serving;
        let mut peers = cluster.peers.values().filter(|p| p.alive && p.has_reported);
        if peers.any(|p| cannot_start || is_left_behind || !p.can(Ability::ReadClaims) || p.holds_or_gives(group.key()))
        {
            group.place.departure.moving = None;
        }
    }
}

/// Records which claims were dropped, in clusters where a third node may have taken the group.
pub(crate) fn watch_claims(cluster: &mut Cluster) {
    if cluster.order.len() < 3 {
        return;
    }
    let now = cluster.clock.now();
    for group in &mut cluster.groups {
        let claimed = cluster.peers.values().any(|p| p.alive && p.holds_or_gives(group.key()));
        group.place.transit.watch(now, claimed);
    }
}

/// The reason for starting an unowned group, for the log.
pub(crate) fn why_orphan(cluster: &Cluster, group: &Group) -> String {
    let failed_on = cluster.peers.values().find(|p| p.alive && p.failed(group.key()));
    match (&group.place.had_by, failed_on) {
        _ if group.is_leftover() => LEFT_RUNNING.to_owned(),
        _ if group.place.is_reserved_for(&cluster.me) => {
            "this node released it, and no other node has taken it".to_owned()
        }
        _ if group.has_failed() => "no node could start it; trying again".to_owned(),
        (Some(node), _) if cluster.peers.get(node).is_some_and(|p| !p.alive) => {
            format!("its previous owner, node {node}, is dead")
        }
        (_, Some(peer)) => format!("it failed on node {}", peer.name),
        (_, None) if group.spec.node == cluster.me => "no node has it and this is its preferred node".to_owned(),
        (_, None) => "no node has it".to_owned(),
    }
}

/// Records which node serves each group, and returns true if another node has begun to serve one. An attempt to start
/// an unserved group does not count as serving it.
pub(crate) fn note_servers(cluster: &mut Cluster) -> bool {
    let now = cluster.clock.now();
    let mut has_moved = false;
    let mut unreported = Vec::new();
    for group in &mut cluster.groups {
        let runs_there = |p: &Peer| {
            let starts = p
                .claims
                .get(group.key())
                .is_some_and(|c| c.state == ClaimState::Starting);
            p.alive && p.holds(group.key()) && !starts
        };
        let server = match group.is_running() {
            true => Some(cluster.me.clone()),
            false => cluster.peers.values().find(|p| runs_there(p)).map(|p| p.name.clone()),
        };
        let is_served = group.is_running() || cluster.peers.values().any(|p| p.runs(group));
        if is_served && group.is_stopped() {
            group.failures.end_pause(now);
            group.failures.end_series();
            group.place.departure.next_owner = None;
        }
        if is_served {
            group.place.is_new &= group.has_failed_start();
            group.place.needs_retry = false;
        }
        group.place.unserved = group.place.unserved.or(Some(now)).filter(|_| !is_served);
        if server.as_ref().is_some_and(|s| *s != cluster.me) && group.place.server != server {
            has_moved = true;
        }
        // No claim changes on the node that keeps a contested group, and heartbeat 3.0.6 sends none.
        let mut runners = (cluster.peers.values().filter(|p| p.runs(group)).map(|p| &p.name))
            .chain(group.is_running().then_some(&cluster.me));
        if let (Some(only), None) = (runners.next(), runners.next())
            && group.place.noted_owner.as_ref() != Some(only)
        {
            unreported.push((group.key().clone(), only.clone()));
        }
        if server.is_some() {
            group.place.server = server;
        }
    }
    unreported.iter().for_each(|(key, node)| cluster.note_owner(key, node));
    has_moved
}
