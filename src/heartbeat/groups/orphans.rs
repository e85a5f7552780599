//! Starting unowned and released groups. [`super::candidates`] says where, and [`super::gate`] says when.

use super::cluster::{Cluster, Phase};
use super::contact::CutOff;
use super::gate::{self, Intent, Obstacle};
use super::group::Group;
use super::hb3::Ability;
use super::manager::{Groups, MOVING_FOR};

const LEFT_RUNNING: &str = "a previous heartbeat process left it running";

/// Ends a released group's reservation when its taker has it or cannot take it, or on timeout.
pub(super) fn end_moves(cluster: &mut Cluster) {
    let now = cluster.clock.now();
    for group in &mut cluster.groups {
        let Some((to, until)) = &group.place.moving else {
            continue;
        };
        let over = match cluster.peers.get(to) {
            Some(peer) => {
                // A node that is only unready also claims `failed`, but it accepts a group that is released for it.
                let declines = peer.failed(group.key()) && !peer.unready.contains(group.key());
                // A taker whose core has been replaced is not active yet, but may be starting the group.
                peer.holds(group.key()) || declines || !peer.alive || peer.leaving || peer.is_barred
            }
            None => *to != cluster.me,
        };
        if over {
            group.place.moving = None;
        } else if cluster.clock.has_passed(*until) {
            log::warn!(
                "group {}: node {to} did not take it within {} s",
                group.key(),
                MOVING_FOR.as_secs()
            );
            // The taker may still be about to start the group, and must learn of this before any other node does.
            group.place.transit.postpone(now + cluster.deadtime);
            group.place.moving = None;
        }
    }
}

/// Ends the reservation of a group that another node has claimed, or that this node cannot take back.
pub(super) fn end_reservations(cluster: &mut Cluster) {
    for group in cluster
        .groups
        .iter_mut()
        .filter(|g| g.place.is_reserved_for(&cluster.me))
    {
        let cannot_start = group.unready.is_some() || group.held_back.is_some() || cluster.phase != Phase::Serving;
        let mut peers = cluster.peers.values().filter(|p| p.alive && p.has_reported);
        if peers.any(|p| cannot_start || !p.can(Ability::ReadClaims) || p.holds_or_gives(group.key())) {
            group.place.moving = None;
        }
    }
}

/// Records which claims were dropped, in clusters where a third node may have taken the group.
pub(super) fn watch_claims(cluster: &mut Cluster) {
    if cluster.order.len() < 3 {
        return;
    }
    let now = cluster.clock.now();
    for group in &mut cluster.groups {
        let claimed = cluster.peers.values().any(|p| p.alive && p.holds_or_gives(group.key()));
        group.place.transit.watch(now, claimed);
    }
}

fn why_orphan(cluster: &Cluster, group: &Group) -> String {
    let failed_on = cluster.peers.values().find(|p| p.alive && p.failed(group.key()));
    match (&group.place.had_by, failed_on) {
        _ if group.is_leftover() => LEFT_RUNNING.to_owned(),
        _ if group.place.is_reserved_for(&cluster.me) => {
            "this node released it while isolated, and no other node has it".to_owned()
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

impl Groups {
    /// Starts the groups that were released for this node, and the unowned groups for which it is the first candidate.
    pub(super) fn start_groups(&mut self) {
        if self.fencing.obstacle(&self.cluster).is_some() || self.contact.isolation().is_some() {
            self.inquiries.forget();
        }
        for i in 0..self.cluster.groups.len() {
            let group = &self.cluster.groups[i];
            if !(group.is_stopped() || group.is_leftover()) || group.removed {
                continue;
            }
            match self.cluster.giver_of(group).cloned() {
                None => self.start_orphan(i),
                Some(giver) => {
                    if let Ok(permit) = gate::permit(self, group, Intent::Handover) {
                        let why = format!("node {giver} is handing it over");
                        self.cluster.groups[i].place.had_by = Some(giver);
                        self.cluster.groups[i].acquire(permit, &mut self.cluster.scripts, &why);
                    }
                }
            }
        }
        self.inquiries.put_question(&mut self.cluster);
    }

    fn start_orphan(&mut self, i: usize) {
        let group = &self.cluster.groups[i];
        match gate::permit(self, group, Intent::Orphan) {
            // A peer that cannot read our claims may be starting the group at this moment.
            Ok(_) | Err(Obstacle::Probe(_)) if group.is_leftover() && !self.cluster.takers_can(Ability::ReadClaims) => {
                self.cluster.groups[i].release(&mut self.cluster.scripts, LEFT_RUNNING);
            }
            Ok(permit) => {
                let why = why_orphan(&self.cluster, group);
                let in_use = self.inquiries.end(&mut self.cluster, i);
                self.counts.answered_takeovers += u64::from(!in_use.is_empty());
                self.duplicates.suspect(self.cluster.clock.now(), &in_use);
                self.cluster.groups[i].failures.retry();
                self.cluster.groups[i].acquire(permit, &mut self.cluster.scripts, &why);
            }
            Err(Obstacle::Probe(probe)) => self.inquiries.pursue(&mut self.cluster, &mut self.fencing, i, probe),
            Err(cause @ Obstacle::CutOff(CutOff::NoPing | CutOff::NoCarrier)) => {
                self.inquiries.not_taken(&mut self.cluster, i, cause);
            }
            Err(_) => {}
        }
    }
}
