//! Messages between resource managers. They are those of heartbeat 3.0.6, with our claims added.

use super::announcer::Say;
use super::changes;
use super::cluster::{GroupOrder, Phase};
use super::files::{DIGEST, LINES};
use super::manager::Groups;
use super::peer::{ClaimState, Claims, Hears, Speaks, read_claims};
use super::repair;
use super::set::Set;
use crate::transitions::Kind;
use ha_base::ids::{Generation, NodeName, ResourceName, Seq};
use ha_base::msg::{Message, fields};
use ha_base::problem::EVENT;
use ha_base::time::Duration;
use ha_conf::AutoFailback;

/// Extension field: the sender's claims. See `peer::write_claims`.
pub const CLAIMS: &str = "hb_groups";
/// The data that nodes exchange about all groups. Both its size and its frequency grow with the number of groups.
pub const OF_NODES: [&str; 6] = [
    CLAIMS,
    DIGEST,
    LINES,
    super::files::LAYOUT,
    changes::CHANGED,
    changes::DROPPED,
];
/// Extension field: the nodes whose heartbeats the sender receives.
pub(super) const HEARS: &str = "hb_hears";
/// Extension field: the sender's MAC addresses, if all its virtual IPs have a lease.
pub(super) const LEASED: &str = "hb_leased";
/// Extension field: the groups that the sender is not ready for. Its claims list them as failed.
pub(super) const UNREADY: &str = "hb_unready";
/// Extension field: the nodes that are silent at the sender, if it uses fencing.
pub(super) const UNHEARD: &str = "hb_unheard";
/// Extension field: the nodes that the sender is waiting for. They report their groups immediately.
pub(super) const AWAITS: &str = "hb_awaits";
/// Extension field: the target of a standby request, in a cluster of more than two nodes.
pub(super) const TO: &str = "hb_to";
/// The timeout for the reply to an `ip-request`, in legacy mode.
const ASK_FOR: Duration = Duration::from_secs(5);

/// Formats a list of names as the value of a field.
pub(super) fn words<'a>(names: impl Iterator<Item = &'a str>) -> String {
    names.collect::<Vec<_>>().join(" ")
}

/// Whether this message type is exchanged between resource managers.
pub(super) fn is_ours(kind: &str) -> bool {
    matches!(
        kind,
        "starting"
            | "resource"
            | "hb_claims"
            | "ask_resources"
            | "shutdone"
            | "hb_takeover"
            | "ip-request"
            | "ip-request-resp"
            | "stonith"
            | changes::KIND
            | repair::CLEAR
    )
}

impl Groups {
    /// Handles a message from a peer. Our own messages also arrive here, and are ignored.
    pub(super) fn message(&mut self, from: &NodeName, number: (Generation, Seq), message: &Message) {
        let kind = message.kind();
        if !is_ours(kind) || *from == self.cluster.me {
            return;
        }
        if !self.take_claims(from, number, message) {
            return;
        }
        match kind {
            "starting" => self.peer_starts(from),
            "resource" | "hb_claims" => self.peer_tells(from, number, message),
            "ask_resources" => self.standby_message(from, number, message),
            changes::KIND => self.take_changes(from, number, message),
            "shutdone" => self.peer_left(from),
            "hb_takeover" => self.peer_wants(from, message),
            "ip-request" => self.ip_request(from, message),
            "ip-request-resp" => self.ip_answer(message),
            repair::CLEAR if message.get(fields::DEST) == Some(self.cluster.me.as_str()) => {
                repair::clear(&mut self.cluster, message)
            }
            "stonith" => self.fencing.stonith_message(&mut self.cluster, from, message),
            _ => {}
        }
    }

    /// Records the sender's claims. Returns false if a newer message has already been received. The message must then
    /// be ignored, which is safe because this implementation repeats everything important.
    fn take_claims(&mut self, from: &NodeName, number: (Generation, Seq), message: &Message) -> bool {
        let Some(claims) = message.get(CLAIMS) else {
            return self.cluster.peers.contains_key(from);
        };
        let Some(peer) = self.cluster.peers.get_mut(from) else {
            return false;
        };
        if number <= peer.newest {
            return false;
        }
        if peer.claims_text.as_deref() != Some(claims) {
            let Some(read) = read_claims(claims) else {
                log::warn!(target: EVENT, "node {from}: cannot parse its claims; ignored");
                return false;
            };
            let before = std::mem::replace(&mut peer.claims, read.clone());
            peer.claims_text = Some(claims.to_owned());
            self.note_claims(from, &before, &read);
        }
        let Some(peer) = self.cluster.peers.get_mut(from) else {
            return false;
        };
        let unready = message.get(UNREADY).unwrap_or("").split_ascii_whitespace();
        peer.unready = unready.filter_map(|key| key.parse().ok()).collect();
        peer.take_reasons(message);
        peer.newest = number;
        peer.said_at = self.cluster.clock.now();
        peer.is_probed = false;
        let me = self.cluster.me.as_str();
        let names_us = |field| {
            message
                .get(field)
                .is_some_and(|names| names.split(' ').any(|n| n == me))
        };
        peer.may_fence_us = names_us(UNHEARD);
        if names_us(AWAITS) {
            self.cluster.tell_at = self.cluster.clock.now();
        }
        // Right after a partition or a stall, both nodes still report each other as silent.
        let had_time = peer.said_at - peer.silent_since >= self.cluster.deadtime / 2;
        peer.hears = match message.get(HEARS).filter(|_| had_time) {
            Some("") => Hears::NoNode,
            Some(names) if !names.split(' ').any(|n| n == me) => Hears::OthersOnly,
            Some(_) | None => Hears::Us,
        };
        peer.leased_at = message
            .get(LEASED)
            .unwrap_or("")
            .split_ascii_whitespace()
            .map(str::to_owned)
            .collect();
        peer.reads_changes = message.get(changes::READS).is_some();
        peer.incomplete = false;
        peer.speaks = Speaks::Claims;
        peer.has_reported = true;
        if message.get(fields::INFO) == Some("shutdown") {
            peer.leaving = true;
        }
        self.files.compare(&mut self.cluster, from, message);
        true
    }

    /// Records group events on another node, for `cl_status`.
    pub(super) fn note_claims(&mut self, from: &NodeName, before: &Claims, after: &Claims) {
        for (key, claim) in after {
            if before.get(key).is_some_and(|b| b.state == claim.state) {
                continue;
            }
            if claim.state == ClaimState::Running
                && let Some(i) = self.cluster.group_index(Some(key.as_str()))
            {
                self.cluster.groups[i].place.had_by = Some(from.clone());
            }
            let (bad, text) = match claim.state {
                ClaimState::Running => {
                    self.cluster.note_owner(key, from);
                    continue;
                }
                ClaimState::Failed => (true, format!("failed on {from}")),
                ClaimState::Blocked => (true, format!("is stuck on {from}: it cannot be stopped there")),
                ClaimState::Starting | ClaimState::Stopping | ClaimState::Moving(_) => continue,
            };
            self.cluster.note(bad, Kind::Group, key, text);
        }
    }

    fn peer_starts(&mut self, from: &NodeName) {
        let Some(peer) = self.cluster.peers.get_mut(from) else {
            return;
        };
        peer.leaving = false;
        peer.stable = false;
        peer.hb3_starts(self.cluster.clock.now());
        peer.failback_due = self.cluster.mode == AutoFailback::On;
        for group in &mut self.cluster.groups {
            group.failures.peer_started();
        }
        if self.cluster.phase == Phase::Serving {
            self.say(Say::Report(None));
        }
    }

    fn peer_tells(&mut self, from: &NodeName, number: (Generation, Seq), message: &Message) {
        let Some(peer) = self.cluster.peers.get_mut(from) else {
            return;
        };
        let was_stable = peer.stable;
        if peer.is_hb3() {
            if !self.hb3_tells(from, number, message) {
                return;
            }
        } else if let Some(stable) = message.get(fields::ISSTABLE) {
            peer.stable = stable == "1";
        }
        let Some(peer) = self.cluster.peers.get(from) else {
            return;
        };
        let (stable, set) = (peer.stable, message.get(fields::RSC_HOLD).and_then(Set::parse));
        if let Some(set) = set {
            if set.foreign {
                self.cluster.empty.local = false;
            }
            if set.local {
                self.cluster.empty.foreign = false;
            }
        }
        if stable && !was_stable && self.cluster.phase == Phase::Serving {
            log::info!("remote resource transition completed.");
            if self.cluster.announces_sets() {
                self.say(Say::Report(None));
            }
        }
        if stable {
            self.giver_is_done(from);
        }
    }

    fn peer_left(&mut self, from: &NodeName) {
        let Some(peer) = self.cluster.peers.get_mut(from) else {
            return;
        };
        log::info!("Received shutdown notice from '{from}'.");
        peer.leaving = true;
        peer.stable = true;
        peer.hb3_left();
        self.cluster.empty.foreign = self.cluster.phase == Phase::Serving;
        self.cancel_with(from, "it has stopped");
    }

    /// Hands over the groups that a peer has requested with `hb_takeover`, using the standby protocol.
    fn peer_wants(&mut self, from: &NodeName, message: &Message) {
        let set = message.get(fields::RSC_HOLD).map_or(Some(Set::ALL), Set::parse);
        let Some(set) = set else { return };
        if self.cluster.mode == AutoFailback::Legacy || self.cluster.phase != Phase::Serving {
            return;
        }
        // The set is named from the requester's point of view, so its local groups are those that prefer it.
        let set = if message.get(fields::RSC_HOLD) == Some("failback") {
            Set::LOCAL
        } else {
            set
        };
        // Skip a group that is already moving to that node.
        let on_its_way = |key: &ResourceName| self.moves.brings(key, from);
        let wanted = super::by_name::selects(message);
        let keys = self
            .cluster
            .keys_held(|g| set.holds(g.spec.node == *from) && wanted(g.key()) && !on_its_way(g.key()));
        if keys.is_empty() {
            return;
        }
        for group in self.cluster.groups.iter_mut().filter(|g| keys.contains(g.key())) {
            group.place.sent_away = true;
        }
        let mirrored = set.mirrored();
        self.request(
            mirrored,
            keys,
            Some(from.clone()),
            None,
            &format!("node {from} requested it with hb_takeover"),
        );
    }

    /// Requests each of our groups, in legacy mode. The node that has a group releases it and replies.
    pub(super) fn ask_for_local_groups(&mut self) {
        let any_peer_alive = self.cluster.has_live_peer();
        let until = self.cluster.clock.now() + ASK_FOR;
        for group in self
            .cluster
            .groups
            .iter_mut()
            .filter(|g| g.spec.node == self.cluster.me)
        {
            if any_peer_alive {
                // A group that was resumed here may have been taken over meanwhile, so it is asked for as well.
                let until = (group.is_stopped() || group.is_leftover()).then_some(until);
                group.place.transit.await_reply(until);
                let ask = Message::new("ip-request").with(fields::IPADDR, group.key().as_str());
                self.cluster.orders.push(GroupOrder::Send(ask));
            }
        }
    }

    fn ip_request(&mut self, from: &NodeName, message: &Message) {
        let Some(i) = self.cluster.group_index(message.get(fields::IPADDR)) else {
            return;
        };
        let group = &mut self.cluster.groups[i];
        let own = group.is_wanted_here();
        if own || group.is_leftover() {
            group.release(
                &mut self.cluster.scripts,
                &format!("node {from} requested it (ip-request)"),
            );
        }
        if self.cluster.groups[i].is_stopped() {
            self.answer_ip_request(from, i, own);
        } else {
            self.cluster.groups[i].place.asked_by = Some(from.clone());
        }
    }

    pub(super) fn answer_ip_request(&mut self, to: &NodeName, i: usize, own: bool) {
        let answer = Message::new("ip-request-resp")
            .with(fields::DEST, to.as_str())
            .with(fields::IPADDR, self.cluster.groups[i].key().as_str())
            .with(fields::WEOWN, if own { "yes" } else { "no" })
            .with(fields::OK, "OK");
        self.say(Say::Message(answer));
    }

    fn ip_answer(&mut self, message: &Message) {
        // "Not mine" says nothing about a third node, which may have the group and be about to answer.
        let others = self.cluster.peers.values().filter(|p| p.alive).count();
        let theirs = message.get(fields::WEOWN) == Some("yes");
        if message.get(fields::OK) != Some("OK") || (!theirs && others > 1) {
            return;
        }
        if let Some(i) = self.cluster.group_index(message.get(fields::IPADDR)) {
            self.cluster.groups[i].place.transit.await_reply(None);
        }
    }
}
