//! Handles message layer events: nodes joining, leaving, returning and sending messages.

use super::addresses::tickle;
use super::exchange::changes;
use super::exchange::messages::{self, ABORT_GIVEUP, YOU_ARE_DEAD, is_ours};
use super::manager::Groups;
use super::ownership::{carrier, inheritance, legacy, maintenance, repair, split_brain};
use super::protection::cut_off;
use super::protection::lease::Found;
use super::state::cluster::Phase;
use super::state::contact::CutOff;
use super::state::group::{DueCheck, Group, is_address_script};
use super::state::hb3::{Ability, Event};
use super::state::marks::{MARKS, Marks};
use super::state::master;
use super::state::peer::Hears;
use super::state::say::Say;
use super::state::task::Leased;
use crate::messaging::quorum::record::Record;
use crate::messaging::{ClusterEvent, NodeStatus};
use ha_base::ids::{Generation, NodeName, Seq};
use ha_base::msg::request::field;
use ha_base::msg::{Message, fields};
use ha_base::quorum::Standing;
use ha_base::time::{Duration, Instant, Now};
use ha_conf::AutoFailback;
use std::net::IpAddr;

/// A lookout process that has not reported after this time is not waited for.
const LOOKOUT_WITHIN: Duration = Duration::from_secs(2);

impl Groups {
    /// Handles a message layer event.
    pub fn up(&mut self, now: Now, up: &ClusterEvent) {
        self.cluster.set_time(now);
        if !matches!(up, ClusterEvent::Message { from, message, .. } if *from == self.cluster.me || !is_ours(message.kind()))
        {
            self.cluster.touch();
        }
        match up {
            ClusterEvent::Status { node, status } if *node == self.cluster.me => {
                if *status == NodeStatus::Active && self.cluster.phase == Phase::Waiting {
                    self.serve_by = Some(now.mono + LOOKOUT_WITHIN);
                    carrier::check(
                        &mut self.cluster,
                        &self.cables,
                        &self.contact,
                        &self.fencing,
                        &mut self.moves,
                    );
                    self.serve_when_ready();
                }
            }
            ClusterEvent::Status {
                node,
                status: NodeStatus::Dead,
            } => {
                if !self.cluster.order.contains(node) {
                    self.cluster.disks.ping_lost_at = Some(now.mono - self.cluster.deadping);
                }
                self.cluster.hurry();
                self.peer_died(node);
            }
            ClusterEvent::Status { node, status } => {
                let Some(peer) = self.cluster.peers.get_mut(node) else {
                    return;
                };
                let active = *status == NodeStatus::Active;
                let fresh = !peer.alive;
                if fresh && peer.died_at.is_some() {
                    peer.returned_at = Some(now.mono);
                }
                if !peer.alive || peer.active != active {
                    peer.silent_since = now.mono;
                }
                // Its claims may not have arrived yet, but heartbeat 3.0.6 cannot take part in the quorum protocol.
                let may_be_hb3 = !peer.can(Ability::ReadClaims) && self.cluster.standing.is_none();
                let joins = active && !peer.active && may_be_hb3;
                peer.alive = true;
                peer.active = active;
                if joins && self.cluster.mode == AutoFailback::Legacy && self.cluster.phase == Phase::Serving {
                    legacy::make_way_for(&mut self.cluster, node);
                }
                if fresh && self.cluster.phase == Phase::Waiting {
                    self.cluster.tell_at = now.mono;
                }
                self.fencing.heard(&mut self.cluster, node, fresh);
            }
            ClusterEvent::Restarted { node } => {
                if let Some(peer) = self.cluster.peers.get_mut(node) {
                    // Its claims remain valid until it sends new ones, because it may have restarted with its groups
                    // still running.
                    peer.has_reported = false;
                    peer.dialect.note(now.mono, Event::Restarted);
                    (peer.hears, peer.incomplete) = (Hears::Us, false);
                    peer.leased_at.clear();
                    peer.stable = false;
                    peer.has_fewer_ping_nodes = false;
                    (peer.leaving, peer.stopped_at) = (false, None);
                    peer.silent_since = now.mono;
                }
                for group in &mut self.cluster.groups {
                    group.failures.peer_restarted(node);
                }
                self.fencing.heard(&mut self.cluster, node, true);
                self.cancel_move(node, "it has restarted");
            }
            ClusterEvent::Returned { node } => {
                split_brain::peer_returned(&mut self.cluster, node, self.contact.withdrawal().is_some());
                if let Some(peer) = self.cluster.peers.get_mut(node) {
                    peer.has_reported = false;
                    peer.silent_since = now.mono;
                    peer.dialect.note(now.mono, Event::Returned);
                }
                self.cluster.tell_at = now.mono;
                self.cluster.end_pauses();
                self.lookout.announce_all();
                // The peer may have started the groups, and released them again.
                let has_service = |g: &&mut Group| !g.resources().all(is_address_script);
                for group in self.cluster.groups.iter_mut().filter(has_service) {
                    group.plan_check(DueCheck::Reclaim);
                }
            }
            ClusterEvent::Joined { node } => {
                if !self.cluster.order.contains(node) {
                    self.cluster.order.push(node.clone());
                    self.cluster.set_peers();
                }
            }
            ClusterEvent::Left { node } => {
                self.cancel_move(node, "it was deleted");
                self.fencing.forget(node);
                self.cluster.order.retain(|n| n != node);
                self.cluster.set_peers();
            }
            ClusterEvent::Woke { asleep } => {
                cut_off::stalled(&mut self.cluster, &mut self.contact, &mut self.leases, *asleep);
                self.lookout.announce_all();
            }
            ClusterEvent::Message {
                from,
                generation,
                seq,
                message,
            } => {
                self.fencing.heard(&mut self.cluster, from, false);
                self.message(from, (*generation, *seq), message);
            }
            ClusterEvent::Aside { from, message } if message.kind() == tickle::KIND => {
                self.connections.received(&self.cluster, from, message)
            }
            ClusterEvent::Aside { .. } => {}
            ClusterEvent::Overdue { node } => self.inquiries.ask_ahead(&mut self.cluster, node),
            ClusterEvent::Link { .. } => {}
        }
    }

    /// Handles a message from a peer. Our own messages also arrive here, and are ignored.
    fn message(&mut self, from: &NodeName, number: (Generation, Seq), message: &Message) {
        let (cluster, kind) = (&mut self.cluster, message.kind());
        if kind == MARKS {
            let marks = message.get(field::JSON).and_then(Marks::parse);
            return maintenance::merge(cluster, marks.unwrap_or_default());
        }
        if kind == YOU_ARE_DEAD || kind == ABORT_GIVEUP {
            return messages::follow_ipfail(cluster, from, kind);
        }
        if !is_ours(kind) {
            return;
        }
        let message = &*messages::with_our_names(cluster, from, message);
        if !messages::take_claims(cluster, &mut self.files, from, number, message) {
            return;
        }
        let mut say = None;
        match kind {
            "starting" => say = messages::peer_starts(cluster, from, message),
            "resource" | "hb_claims" => {
                let say = messages::peer_reports(cluster, from, message);
                self.say(say);
                self.moves.peer_reported(&mut self.cluster, from);
            }
            "ask_resources" => say = self.moves.message(cluster, &self.fencing, (from, number), message),
            changes::KIND => changes::take(cluster, from, number, message, self.moves.is_releasing()),
            "shutdone" => {
                messages::peer_left(cluster, from);
                self.cancel_move(from, "it has stopped");
            }
            "hb_takeover" => self.moves.peer_wants(cluster, self.files.edit.as_ref(), from, message),
            "ip-request" => say = legacy::requested(cluster, from, message),
            "ip-request-resp" => legacy::replied(cluster, message),
            repair::CLEAR if message.get(fields::DEST) == Some(cluster.me.as_str()) => {
                repair::clear(cluster, &mut self.quorum.resets, message)
            }
            "stonith" => self.fencing.stonith_message(cluster, from, message),
            _ => {}
        }
        self.say(say);
    }

    fn cancel_move(&mut self, node: &NodeName, why: &str) {
        let say = self.moves.cancel_with(&mut self.cluster, node, why);
        self.say(say);
    }

    /// Called when a heartbeat is sent. `of_clients` are the addresses that were added for clients rather than groups.
    pub fn heartbeat(&mut self, now: Now, of_clients: &[IpAddr], record: &Record) {
        self.cluster.set_time(now);
        self.lookout.set_client_addresses(&mut self.cluster, of_clients);
        master::watch(&mut self.cluster);
        if !self.is_withdrawn() {
            self.leases.renew(&mut self.cluster, now, of_clients, record);
        }
    }

    /// Handles the master's reply to a ping.
    pub fn master_replied(&mut self, now: Now) {
        self.cluster.set_time(now);
        master::replied(&mut self.cluster);
        let say = self.moves.master_replied();
        self.say(say);
    }

    /// Handles the master's reply to a renewal.
    pub fn renewed(&mut self, now: Now, number: u64, found: Vec<(Leased, Found)>) {
        self.cluster.set_time(now);
        for address in self.leases.answered(&mut self.cluster, number, found) {
            self.address_lost(address);
        }
    }

    /// Whether this node must send no packets; see [`super::protection::lease`].
    pub fn awaits_fencing(&self) -> bool {
        // Only the reply to a renewal ends the silence, and a node that has withdrawn asks for none.
        self.leases.awaits_fencing && !self.is_withdrawn()
    }

    /// Acts on an overdue reply of the master. Returns true if this node has given up its resources. Call this after
    /// reading the master's messages.
    pub fn check_leases(&mut self, now: Now) -> bool {
        self.cluster.set_time(now);
        if self.fencing.has_devices
            && self.cluster.standing.is_none()
            && self.cluster.groups.iter().any(Group::may_outlast_leases)
        {
            self.leases.await_fencing_if_overdue(now, self.cluster.deadtime);
            if self.awaits_fencing() {
                // The master would reset the peer only when it resumes, and the peer may be silent for the same reason.
                self.fencing.no_resets_until = now.mono + self.cluster.deadtime;
            }
            return false;
        }
        let Some(until) = self.leases.give_up_if_overdue(now, self.cluster.deadtime) else {
            return false;
        };
        self.cluster.touch();
        if self.cluster.stop_within().is_some() {
            return true;
        }
        // Under the quorum protocol, the master refuses a start that was waiting for it.
        let is_protected = self.cluster.standing.is_some();
        for group in &mut self.cluster.groups {
            let can_be_left = group.addresses_maybe_up().next().is_some()
                || group.has_started_nothing()
                || (is_protected && !group.is_stopped());
            // Abandoning a group for a second time would postpone the takeover.
            if (can_be_left && !group.is_abandoned()) || group.is_claimed_again() {
                group.lose(&mut self.cluster.scripts, until);
            }
        }
        true
    }

    /// Call this before [`Groups::settle`].
    pub fn set_standing(&mut self, now: Now, standing: Option<Standing>) {
        if standing != self.cluster.standing {
            self.cluster.set_time(now);
            self.cluster.touch();
            self.cluster.hurry();
            self.cluster.set_standing(standing);
            self.fencing.follow_quorum(&self.cluster);
        }
    }

    /// Call this before [`Groups::settle`].
    pub fn set_lost_networks(&mut self, now: Now, interfaces: &[String]) {
        self.cables.set_lost_networks(now.mono, interfaces);
        self.cluster.touch();
    }

    /// Whether everything that may be running here would expire without this daemon.
    pub fn has_only_leases(&self) -> bool {
        let mut held = self.cluster.groups.iter().filter(|group| !group.is_stopped());
        !self.leases.has_permanent && held.all(|group| group.resources().all(is_address_script))
    }

    /// `starting` tells the peers which groups this node is ready for, so it waits for the state of the interfaces.
    pub(super) fn serve_when_ready(&mut self) {
        let Some(by) = self.serve_by else { return };
        let is_known =
            self.cables.are_known() || self.cluster.groups.iter().flat_map(Group::addresses).next().is_none();
        if is_known || self.cluster.clock.has_passed(by) {
            self.serve_by = None;
            if self.cluster.phase == Phase::Waiting {
                self.serve();
            }
        }
    }

    fn serve(&mut self) {
        self.cluster.phase = Phase::Serving;
        self.cluster.serving_since = self.cluster.clock.now();
        self.cluster.tell_at = self.cluster.clock.now();
        // A set without any group is "held" by the node that it is local to, as in heartbeat 3.0.6.
        self.cluster.empty.local = true;
        if self.cluster.mode != AutoFailback::Legacy {
            let mut message = Message::new("starting");
            if inheritance::sent_away(&self.cluster).next().is_some() {
                message.set(messages::NO_FAILBACK, "1");
            }
            self.say(Say::Message(message));
        } else {
            legacy::request_local_groups(&mut self.cluster);
        }
    }

    fn peer_died(&mut self, node: &NodeName) {
        // Do this first, because the node's claims decide whether it must be fenced.
        let due = self.fencing.died(&mut self.cluster, node);
        let Some(peer) = self.cluster.peers.get_mut(node) else {
            return;
        };
        // A standby can be ended on the other side of a partition.
        let could_take_over = peer.is_able();
        let is_in_standby = peer.is_in_standby;
        peer.alive = false;
        peer.died_at = Some(self.cluster.clock.wall());
        peer.active = false;
        peer.has_reported = false;
        let leaving = peer.leaving;
        for group in &mut self.cluster.groups {
            if !leaving && peer.holds(group.key()) {
                group.place.had_by = Some(node.clone());
            }
        }
        if !due {
            peer.forget_claims();
            peer.dialect.note(self.cluster.clock.now(), Event::Emptied);
        }
        peer.failback_due = false;
        peer.dialect.note(self.cluster.clock.now(), Event::Died);
        for group in &mut self.cluster.groups {
            group.place.transit.peer_died();
        }
        self.cluster.end_pauses();
        if !due {
            self.cluster.acquiring_from(node);
        }
        self.cancel_move(node, "it is dead");
        cut_off::withdraw_if_unplugged(
            &mut self.cluster,
            &mut self.contact,
            &mut self.leases,
            &self.cables,
            &self.fencing,
        );
        if could_take_over {
            self.contact.peer_died();
            self.isolation.peer_died(&self.cluster, is_in_standby);
        }
    }

    /// Call this before [`Groups::settle`]. `last_echo` is the last reply of the ping nodes, if their silence is evidence.
    pub fn set_isolation(&mut self, now: Now, last_echo: Option<Instant>, no_carrier: bool) {
        let evidence = self.isolation.weigh(&self.cluster, now.mono, last_echo, no_carrier);
        if self.contact.set_isolation(now.mono, evidence) {
            self.cluster.touch();
        }
    }

    /// Whether this node has removed addresses or stopped a group since this time.
    pub fn has_released_since(&self, since: Instant) -> bool {
        self.is_withdrawn() || (self.cluster.groups.iter()).any(|g| !g.is_wanted_here() && g.since >= since)
    }

    /// Call this first in a daemon that replaces another, with the time since its predecessor's last heartbeat. Returns
    /// true if the peers may have taken over.
    pub fn was_silent(&mut self, now: Now, silent: Duration) -> bool {
        if silent < self.cluster.deadtime {
            return false;
        }
        self.cluster.set_time(now);
        self.cluster.touch();
        cut_off::stalled(&mut self.cluster, &mut self.contact, &mut self.leases, silent);
        true
    }

    pub fn is_withdrawn(&self) -> bool {
        self.contact.withdrawal().is_some()
    }

    pub fn has_abandoned(&self) -> bool {
        self.cluster.groups.iter().any(Group::is_abandoned)
    }

    pub fn must_catch_up(&self) -> bool {
        self.contact.withdrawal() == Some(CutOff::Stalled)
    }

    /// Records that all queued messages have been read, so any further message was sent after we resumed.
    pub fn caught_up(&mut self, now: Now) {
        self.cluster.set_time(now);
        self.cluster.touch();
        if self.is_withdrawn() {
            self.contact.caught_up();
            self.cluster.ask_again(|_| true);
        }
    }
}
