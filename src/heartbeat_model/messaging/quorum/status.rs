//! The state of the protocol as the status shows it.

use super::record::{Guard, Waiver};
use super::{Peer, Quorum, Settings};
use ha_base::status::quorum as shown;
use ha_base::time::Instant;
use ha_base::wire::witness::{Conflict, Wish};

/// The status of a node whose `dissenters` keep the settings in ha.cf from coming into force.
pub fn not_in_force(settings: &Settings, dissenters: Vec<String>) -> shown::Quorum {
    shown::Quorum {
        stop_within_ms: settings.stop_within.as_millis() as u64,
        fencing_delay_ms: settings.delay.as_millis() as u64,
        witness: settings.witness.as_ref().map(|witness| shown::Witness {
            host: witness.host.clone(),
            ..shown::Witness::default()
        }),
        different: dissenters,
        ..shown::Quorum::default()
    }
}

impl Quorum {
    pub fn witness_responds(&self, now: Instant) -> bool {
        self.witness.as_ref().is_some_and(|link| now < link.responds_until())
    }

    pub fn status(&self, now: Instant) -> shown::Quorum {
        // While this node has its leave marker, the peer may be running under its waiver, and would not self-fence.
        let unconfirmed =
            self.peer_names(|peer| peer.is_heard(now) && !peer.is_different && !peer.flags.would_self_fence);
        let witness = self.witness_status(now);
        let essential = self.essential_voters(now, witness.as_ref());
        let peers = self.peers.iter().map(|peer| shown::Peer {
            node: peer.name.to_string(),
            in_contact: self.in_contact(now, peer),
            self_fences: peer.self_fences(),
            confirmed_off: peer.is_confirmed,
        });
        let has_unmanaged = self.holdings.unmanaged_since > 0 && self.record.guard == Guard::Protected;
        shown::Quorum {
            enforced: true,
            in_force: self.would_self_fence()
                && !self.is_marked
                && unconfirmed.is_empty()
                && self.peers.iter().all(Peer::self_fences),
            lease: self.record.has_lease(now),
            self_fencing: self.self_fencing.as_ref().map(|state| state.reason.clone()),
            awaits_settings: self.awaits_settings,
            stop_within_ms: self.settings().stop_within.as_millis() as u64,
            fencing_delay_ms: self.settings().delay.as_millis() as u64,
            witness,
            peers: peers.collect(),
            different: self.peer_names(|peer| peer.is_different && (peer.is_unreliable || peer.is_heard(now))),
            unconfirmed,
            watchdog: self.watchdog.as_ref().and_then(|watchdog| watchdog.device.clone()),
            watchdog_fault: self.watchdog_fault().cloned(),
            marked: self.is_marked,
            waiver: self.record.waiver != Waiver::None,
            awaited: self.awaited_peers(now),
            essential,
            unaware: self.peer_names(|peer| has_unmanaged && !peer.is_heard(now) && !self.is_released_by(now, peer)),
            last_reset: self.last_reset.clone(),
            ..shown::Quorum::default()
        }
    }

    fn peer_names(&self, is_selected: impl Fn(&Peer) -> bool) -> Vec<String> {
        self.peers
            .iter()
            .filter(|peer| is_selected(peer))
            .map(|peer| peer.name.to_string())
            .collect()
    }

    fn witness_status(&self, now: Instant) -> Option<shown::Witness> {
        let settings = self.settings().witness.as_ref()?;
        let responds = self.witness_responds(now);
        let conflict = match &self.witness {
            Some(link) if responds => link.conflict,
            _ => Conflict::None,
        };
        Some(shown::Witness {
            host: settings.host.clone(),
            responds,
            hears_peer: self.peer_wish(now).is_some(),
            shared: conflict != Conflict::None,
            refuses: conflict == Conflict::Refused,
        })
    }

    /// The voters whose failure would end this node's lease.
    fn essential_voters(&self, now: Instant, witness: Option<&shown::Witness>) -> Vec<String> {
        let mut voters = self.peer_names(|peer| peer.keeps_voting(now));
        if let Some(witness) = witness
            && witness.responds
            && !witness.refuses
        {
            voters.push(witness.host.clone());
        }
        if voters.len() == self.votes_needed() && self.record.waiver == Waiver::None {
            voters
        } else {
            Vec::new()
        }
    }

    /// The peers that have neither voted nor been fenced.
    fn awaited_peers(&self, now: Instant) -> Vec<shown::Awaited> {
        if !self.asks() {
            return Vec::new();
        }
        self.peers
            .iter()
            .filter(|peer| peer.vote(now).is_none() && !self.is_out_of_service(now, peer))
            .map(|peer| shown::Awaited {
                node: peer.name.to_string(),
                fenced_in_ms: self.fenced_at(now, peer).map(|at| (at - now).as_millis() as u64),
            })
            .collect()
    }

    /// When a peer will count as fenced if nothing changes.
    fn fenced_at(&self, now: Instant, peer: &Peer) -> Option<Instant> {
        if !peer.has_expired(Instant::NEVER) {
            return None;
        }
        if let Some(link) = &self.witness {
            let asks_for_votes = link.peer_wish(now).is_some_and(|wish| wish != Wish::Probe);
            if asks_for_votes || !self.witness_responds(now) {
                return None;
            }
            Some(peer.promised_until.max(link.peer_expires))
        } else if self.record.has_lease(now) && now < peer.promised_until {
            Some(peer.promised_until)
        } else {
            None
        }
    }
}
