//! Unowned groups: which node starts them, and when it knows enough to do so.

use super::contact::CutOff;
use super::manager::{Groups, MAX_FAILURES, MOVING_FOR, PASSED_ON, RETRY_AFTER, TELL_EVERY};
use super::peer::{ClaimState, Peer};
use super::place;
use crate::messaging::ASKS_FOR;
use ha_base::ids::NodeName;
use ha_base::time::{Duration, Instant};
use ha_conf::AutoFailback;

impl Groups {
    /// Ends a released group's reservation when its taker has it or cannot take it, or on timeout.
    pub(super) fn end_moves(&mut self) {
        let now = self.clock.now();
        for group in &mut self.groups {
            let Some((to, until)) = &group.moving else { continue };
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
                group.moving = None;
            } else if self.clock.has_passed(*until) {
                log::warn!(
                    "group {}: node {to} did not take it within {} s",
                    group.key(),
                    MOVING_FOR.as_secs()
                );
                // The taker may still be about to start the group, and must learn of this before any other node does.
                self.hold_off = self.hold_off.max(now + self.deadtime);
                group.moving = None;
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
            if group.claimed && !claimed {
                group.passed_on = Some(now);
            }
            group.claimed = claimed;
        }
    }

    /// Starts the groups that were released for this node, and the unowned groups for which it is the first candidate.
    pub(super) fn start_groups(&mut self, caught_up: &dyn Fn(&NodeName) -> bool) {
        if !self.may_start(caught_up) {
            return;
        }
        let blocked = self.fencing_blocks();
        if blocked {
            self.lookout.inquiries.forget();
        }
        for i in 0..self.groups.len() {
            let group = &self.groups[i];
            if !(group.is_stopped() || group.is_leftover())
                || (group.moving.is_some() && !group.is_reserved_for(&self.me))
                || group.removed
                || group.held_back
            {
                continue;
            }
            let key = group.key();
            let given = self
                .peers
                .values()
                .find_map(|p| match p.claims.get(key).map(|c| &c.state) {
                    Some(ClaimState::Moving(to)) if p.alive => Some((p.name.clone(), *to == self.me)),
                    _ => None,
                });
            // A dead node keeps its claims until it is fenced.
            if self.peers.values().any(|p| p.holds(key)) {
                continue;
            }
            if let Some((from, for_me)) = given {
                if for_me && group.failed_at.is_none() && !blocked {
                    self.groups[i].had_by = Some(from.clone());
                    self.groups[i].acquire(&mut self.scripts, &format!("node {from} is handing it over"));
                }
                continue;
            }
            let is_asking = self.groups[i].asking.is_some_and(|until| !self.clock.has_passed(until));
            if blocked
                || !self.clock.has_passed(self.hold_off)
                || is_asking
                || self.contact.state(&self.clock) == Some(CutOff::Listening)
            {
                continue;
            }
            if self.groups[i].passed_on.is_some_and(|at| self.may_have_gone_on(at)) {
                continue;
            }
            self.groups[i].asking = None;
            if self.groups[i].is_leftover() {
                self.resume_leftover(i);
            } else if self.groups[i].is_reserved_for(&self.me) {
                self.take_orphan(i, "this node released it while isolated, and no other node has it");
            } else {
                self.start_orphan(i);
            }
        }
        self.put_question();
    }

    /// Whether a peer may have taken the group whose claim was dropped at that time, because the peer has been silent
    /// since or its message is in transit.
    fn may_have_gone_on(&self, dropped: Instant) -> bool {
        let silent = |p: &Peer| p.alive && p.active && !p.is_hb3() && p.said_at <= dropped;
        !self.clock.has_passed(dropped + PASSED_ON) || self.peers.values().any(silent)
    }

    /// Whether all the information needed to place an unowned group is available.
    pub(super) fn may_start(&self, caught_up: &dyn Fn(&NodeName) -> bool) -> bool {
        let never_reports = |p: &Peer| self.mode == AutoFailback::Legacy && p.is_hb3();
        let mut live = self
            .peers
            .values()
            .filter(|p| p.alive && !self.has_self_fenced(&p.name));
        live.all(|p| (never_reports(p) || self.is_known(p)) && caught_up(&p.name) && !p.incomplete)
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

    /// How long an active node is given to report its groups.
    pub(super) fn patience(&self) -> Duration {
        self.deadtime.max(TELL_EVERY * 2)
    }

    /// How long to wait for a starting node. By then, it has either become active or been declared dead. A node that is
    /// skipped earlier may be starting the same groups on the other side of a partition.
    pub(super) fn joins_within(&self) -> Duration {
        self.initdead.max(self.deadtime) + ASKS_FOR + self.deadtime
    }

    fn start_orphan(&mut self, i: usize) {
        let group = &self.groups[i];
        let key = group.key();
        let joining = |p: &Peer| {
            p.alive && !p.active && !p.leaving && !self.clock.has_passed(p.silent_since + self.joins_within())
        };
        // Whether the group failed there, or that node is merely not ready for it.
        let state = |n: &NodeName| match self.peers.get(n) {
            None => (group.failed_at.is_some(), group.unready.is_some()),
            Some(p) => (p.failed(key) && !p.unready.contains(key), p.unready.contains(key)),
        };
        let candidates = |with_unready: bool, with_failed: bool| -> Vec<&NodeName> {
            let able = |n: &NodeName| match self.peers.get(n) {
                None => true,
                Some(p) => (p.can_serve() || joining(p)) && !self.leaves_orphans(p) && !self.has_regrouped(p, group),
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
        if chosen == Some(&self.me) {
            let failed_on = self.peers.values().find(|p| p.alive && p.failed(key));
            let why = match (&group.had_by, failed_on) {
                (Some(node), _) if self.peers.get(node).is_some_and(|p| !p.alive) => {
                    format!("its previous owner, node {node}, is dead")
                }
                (_, Some(peer)) => format!("it failed on node {}", peer.name),
                (_, None) if group.spec.node == self.me => "no node has it and this is its preferred node".to_owned(),
                (_, None) => "no node has it".to_owned(),
            };
            self.take_orphan(i, &why);
        } else if chosen.is_none()
            && group.failures < MAX_FAILURES
            && !self.moves.is_queued(key)
            && group
                .failed_at
                .is_some_and(|at| self.clock.has_passed(at + RETRY_AFTER))
            && place::choose(&group.spec.node, &candidates(true, true)) == Some(&self.me)
        {
            self.take_orphan(i, "no node could start it; trying again");
        }
    }
}
