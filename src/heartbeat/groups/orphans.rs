//! Unowned groups: which node starts them. [`super::gate`] says when.

use super::contact::CutOff;
use super::gate::{self, Intent, Obstacle};
use super::group::Group;
use super::manager::{Groups, MOVING_FOR, TELL_EVERY};
use super::peer::{Claim, ClaimState, Peer};
use super::place;
use crate::messaging::ASKS_FOR;
use ha_base::ids::NodeName;
use ha_base::time::Duration;

const LEFT_RUNNING: &str = "a previous heartbeat process left it running";

impl Groups {
    /// Ends a released group's reservation when its taker has it or cannot take it, or on timeout.
    pub(super) fn end_moves(&mut self) {
        let now = self.clock.now();
        for group in &mut self.groups {
            let Some((to, until)) = &group.place.moving else {
                continue;
            };
            let over = match self.peers.get(to) {
                Some(peer) => {
                    // A node that is only unready also claims `failed`, but it accepts a group that is released for it.
                    let declines = peer.failed(group.key()) && !peer.unready.contains(group.key());
                    // A taker whose core has been replaced is not active yet, but may be starting the group.
                    peer.holds(group.key()) || declines || !peer.alive || peer.leaving || peer.is_barred
                }
                None => *to != self.me,
            };
            if over {
                group.place.moving = None;
            } else if self.clock.has_passed(*until) {
                log::warn!(
                    "group {}: node {to} did not take it within {} s",
                    group.key(),
                    MOVING_FOR.as_secs()
                );
                // The taker may still be about to start the group, and must learn of this before any other node does.
                group.place.transit.postpone(now + self.deadtime);
                group.place.moving = None;
            }
        }
    }

    /// Records which claims were dropped, in clusters where a third node may have taken the group.
    pub(super) fn watch_claims(&mut self) {
        if self.order.len() < 3 {
            return;
        }
        let now = self.clock.now();
        for group in &mut self.groups {
            let claimed = self
                .peers
                .values()
                .any(|p| p.alive && (p.holds(group.key()) || p.claims.get(group.key()).is_some_and(|c| c.is_moving())));
            group.place.transit.watch(now, claimed);
        }
    }

    /// Starts the groups that were released for this node, and the unowned groups for which it is the first candidate.
    pub(super) fn start_groups(&mut self) {
        if self.fencing_obstacle().is_some() || self.contact.isolation().is_some() {
            self.lookout.inquiries.forget();
        }
        for i in 0..self.groups.len() {
            let group = &self.groups[i];
            if !(group.is_stopped() || group.is_leftover()) || group.removed {
                continue;
            }
            match self.giver_of(group).cloned() {
                None => self.start_orphan(i),
                Some(giver) => {
                    if let Ok(permit) = gate::permit(self, group, Intent::Handover) {
                        let why = format!("node {giver} is handing it over");
                        self.groups[i].place.had_by = Some(giver);
                        self.groups[i].acquire(permit, &mut self.scripts, &why);
                    }
                }
            }
        }
        self.put_question();
    }

    /// The peer that has released the group for this node.
    pub(super) fn giver_of(&self, group: &Group) -> Option<&NodeName> {
        let is_for_me = |claim: &Claim| matches!(&claim.state, ClaimState::Moving(to) if *to == self.me);
        let gives = |p: &&Peer| p.alive && p.claims.get(group.key()).is_some_and(is_for_me);
        self.peers.values().find(gives).map(|p| &p.name)
    }

    fn start_orphan(&mut self, i: usize) {
        let group = &self.groups[i];
        match gate::permit(self, group, Intent::Orphan) {
            // heartbeat 3.0.6 ignores our claims, and may be starting the group at this moment.
            Ok(_) | Err(Obstacle::Probe(_))
                if group.is_leftover() && self.peers.values().any(|p| p.can_serve() && p.is_hb3()) =>
            {
                self.groups[i].release(&mut self.scripts, LEFT_RUNNING);
            }
            Ok(permit) => {
                let why = self.why_orphan(group);
                self.end_probe(i);
                self.groups[i].failures.retry();
                self.groups[i].acquire(permit, &mut self.scripts, &why);
            }
            Err(Obstacle::Probe(probe)) => self.pursue_probe(i, probe),
            Err(cause @ Obstacle::CutOff(CutOff::NoPing | CutOff::NoCarrier)) => {
                self.not_taken(i, cause);
            }
            Err(_) => {}
        }
    }

    fn why_orphan(&self, group: &Group) -> String {
        let failed_on = self.peers.values().find(|p| p.alive && p.failed(group.key()));
        match (&group.place.had_by, failed_on) {
            _ if group.is_leftover() => LEFT_RUNNING.to_owned(),
            _ if group.place.is_reserved_for(&self.me) => {
                "this node released it while isolated, and no other node has it".to_owned()
            }
            _ if group.has_failed() => "no node could start it; trying again".to_owned(),
            (Some(node), _) if self.peers.get(node).is_some_and(|p| !p.alive) => {
                format!("its previous owner, node {node}, is dead")
            }
            (_, Some(peer)) => format!("it failed on node {}", peer.name),
            (_, None) if group.spec.node == self.me => "no node has it and this is its preferred node".to_owned(),
            (_, None) => "no node has it".to_owned(),
        }
    }

    /// Whether the node has reported its groups, or has had time to. Even a node that is not active yet may hold groups,
    /// because it can have inherited them.
    pub(super) fn is_known(&self, peer: &Peer) -> bool {
        peer.told || self.clock.has_passed(peer.silent_since + self.tells_within())
    }

    /// The time within which a node has either reported its groups or been declared dead. It may have been cut
    /// off just before it would have reported.
    pub(super) fn tells_within(&self) -> Duration {
        self.patience().max(TELL_EVERY + self.deadtime)
    }

    /// How long a node is given to report its groups.
    pub(super) fn patience(&self) -> Duration {
        self.deadtime.max(TELL_EVERY * 2)
    }

    /// Whether the node is a candidate for unowned groups. A starting node is waited for until it has either become
    /// active or been declared dead. If it were skipped earlier, it might start the same groups.
    pub(super) fn will_serve(&self, peer: &Peer) -> bool {
        let joins_by = peer.silent_since + self.initdead.max(self.deadtime) + ASKS_FOR + self.deadtime;
        peer.can_serve() || (peer.alive && !peer.active && !peer.leaving && !self.clock.has_passed(joins_by))
    }

    /// The node that is to start an unowned group. A retry after failures on all nodes is known only to the node that
    /// makes it.
    pub(super) fn first_candidate(&self, group: &Group) -> Option<&NodeName> {
        if group.is_leftover() || group.place.is_reserved_for(&self.me) {
            return Some(&self.me);
        }
        let key = group.key();
        // Whether the group failed there, or that node is merely not ready for it.
        let state = |n: &NodeName| match self.peers.get(n) {
            None => (group.has_failed(), group.unready.is_some()),
            Some(p) => (p.failed(key) && !p.unready.contains(key), p.unready.contains(key)),
        };
        let candidates = |with_unready: bool, with_failed: bool| -> Vec<&NodeName> {
            let able = |n: &NodeName| match self.peers.get(n) {
                None => true,
                Some(p) => self.will_serve(p) && !self.leaves_orphans(p) && !self.has_regrouped(p, group),
            };
            let fits = |n: &NodeName| {
                let (failed, unready) = state(n);
                (with_unready || !unready) && (with_failed || !failed)
            };
            self.order.iter().filter(|n| able(n) && fits(n)).collect()
        };
        let chosen = match place::choose(&group.spec.node, &candidates(false, false)) {
            None if self.takes_unready(group) => place::choose(&group.spec.node, &candidates(true, false)),
            chosen => chosen,
        };
        let may_retry = || {
            !self.moves.is_queued(key)
                && group.failures.may_retry(&self.clock)
                && place::choose(&group.spec.node, &candidates(true, true)) == Some(&self.me)
        };
        chosen.or_else(|| may_retry().then_some(&self.me))
    }
}
