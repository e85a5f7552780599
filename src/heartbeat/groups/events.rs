//! Handles message layer events: nodes joining, leaving, returning and sending messages.

use super::group::Group;
use super::manager::{GroupOrder, Groups, Phase};
use super::messages::is_ours;
use super::tickle;
use crate::messaging::{ClusterEvent, NodeStatus};
use ha_base::ids::NodeName;
use ha_base::msg::Message;
use ha_base::time::{Duration, Now};
use ha_conf::AutoFailback;

/// A lookout process that has not reported after this time is not waited for.
const LOOKOUT_WITHIN: Duration = Duration::from_secs(2);

impl Groups {
    /// Handles a message layer event.
    pub fn up(&mut self, now: Now, up: &ClusterEvent) {
        self.set_time(now);
        if !matches!(up, ClusterEvent::Message { from, message, .. } if *from == self.me || !is_ours(message.kind())) {
            self.touch();
        }
        match up {
            ClusterEvent::Status { node, status } if *node == self.me => {
                if *status == NodeStatus::Active && self.phase == Phase::Waiting {
                    self.serve_by = Some(now.mono + LOOKOUT_WITHIN);
                    self.check_carriers();
                    self.serve_when_ready();
                }
            }
            ClusterEvent::Status {
                node,
                status: NodeStatus::Dead,
            } => {
                self.hurry();
                self.peer_died(node);
            }
            ClusterEvent::Status { node, status } => {
                let Some(peer) = self.peers.get_mut(node) else { return };
                let active = *status == NodeStatus::Active;
                let fresh = !peer.alive;
                if !peer.alive || peer.active != active {
                    peer.silent_since = now.mono;
                }
                let joins = active && !peer.active && peer.is_hb3();
                peer.alive = true;
                peer.active = active;
                if joins && self.mode == AutoFailback::Legacy && self.phase == Phase::Serving {
                    self.let_legacy_have_its_own(node);
                }
                if fresh && self.phase == Phase::Waiting {
                    self.tell_at = now.mono;
                }
                self.fencing_heard(node, fresh);
            }
            ClusterEvent::Restarted { node } => {
                if let Some(peer) = self.peers.get_mut(node) {
                    // Its claims remain valid until it sends new ones, because it may have restarted with its groups
                    // still running.
                    peer.told = false;
                    peer.forget_program();
                    peer.stable = false;
                    peer.leaving = false;
                    peer.silent_since = now.mono;
                }
                for group in &mut self.groups {
                    group.failures.peer_restarted(node);
                }
                self.fencing_heard(node, true);
                self.cancel_with(node, "it has restarted");
            }
            ClusterEvent::Returned { node } => {
                if let Some(peer) = self.peers.get_mut(node) {
                    peer.told = false;
                    peer.silent_since = now.mono;
                    peer.hb3_returned(now.mono);
                }
                self.tell_at = now.mono;
                self.announce_all();
            }
            ClusterEvent::Joined { node } => {
                if !self.order.contains(node) {
                    self.order.push(node.clone());
                    self.set_peers();
                }
            }
            ClusterEvent::Left { node } => {
                self.cancel_with(node, "it was deleted");
                self.fencing.forget(node);
                self.order.retain(|n| n != node);
                self.set_peers();
            }
            ClusterEvent::Woke { asleep } => {
                self.stalled(*asleep);
                self.announce_all();
            }
            ClusterEvent::Message {
                from,
                generation,
                seq,
                message,
            } => {
                self.fencing_heard(from, false);
                self.message(from, (*generation, *seq), message);
            }
            ClusterEvent::Aside { from, message } if message.kind() == tickle::KIND => {
                self.connections_told(from, message)
            }
            ClusterEvent::Aside { .. } => {}
            ClusterEvent::Overdue { node } => self.ask_ahead(node),
            ClusterEvent::Link { .. } => {}
        }
    }

    /// `starting` tells the peers which groups this node is ready for, so it waits for the state of the interfaces.
    pub(super) fn serve_when_ready(&mut self) {
        let Some(by) = self.serve_by else { return };
        let is_known = self.lookout.cables.are_known || self.groups.iter().flat_map(Group::addresses).next().is_none();
        if is_known || self.clock.has_passed(by) {
            self.serve_by = None;
            if self.phase == Phase::Waiting {
                self.serve();
            }
        }
    }

    fn serve(&mut self) {
        self.phase = Phase::Serving;
        self.serving_since = self.clock.now();
        self.tell_at = self.clock.now();
        // A set without any group is "held" by the node that it is local to, as in heartbeat 3.0.6.
        self.empty.local = true;
        if self.mode != AutoFailback::Legacy {
            let starting = self.with_claims(Message::new("starting"));
            self.orders.push(GroupOrder::Send(starting));
        } else {
            self.ask_for_local_groups();
        }
    }

    fn peer_died(&mut self, node: &NodeName) {
        // Do this first, because the node's claims decide whether it must be fenced.
        let due = self.fencing_died(node);
        let Some(peer) = self.peers.get_mut(node) else { return };
        let could_take_over = peer.can_serve();
        peer.alive = false;
        peer.active = false;
        peer.told = false;
        let leaving = peer.leaving;
        for group in &mut self.groups {
            if !leaving && peer.holds(group.key()) {
                group.place.had_by = Some(node.clone());
            }
        }
        if !due {
            peer.forget_claims();
            peer.hb3_has_nothing();
        }
        peer.failback_due = false;
        peer.hb3_died();
        for group in &mut self.groups {
            group.place.transit.peer_died();
        }
        if !due {
            self.acquiring_from(node);
        }
        self.cancel_with(node, "it is dead");
        self.withdraw_if_unplugged();
        if could_take_over {
            self.note_lost_peer();
        }
    }

    pub(super) fn acquiring_from(&mut self, node: &NodeName) {
        if self.peers.get(node).is_some_and(|p| p.leaving) {
            log::info!("Dead node {node} gave up resources.");
        } else if self.phase == Phase::Serving {
            log::info!("Resources being acquired from {node}.");
            self.empty.foreign = true;
        }
    }
}
