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
        let names = |which: &dyn Fn(&Peer) -> bool| -> Vec<String> {
            self.peers
                .iter()
                .filter(|p| which(p))
                .map(|p| p.name.to_string())
                .collect()
        };
        let unconfirmed = names(&|p| now < p.heard_until && !p.is_different && !p.flags.confirms);
        let link = self.witness.as_ref().filter(|_| self.witness_responds(now));
        let conflict = link.map_or(Conflict::None, |link| link.conflict);
        let witness = self.settings().witness.as_ref().map(|settings| shown::Witness {
            host: settings.host.clone(),
            responds: link.is_some(),
            hears_peer: link.is_some_and(|link| link.peer_wish(now).is_some()),
            shared: conflict != Conflict::None,
            refuses: conflict == Conflict::Refused,
        });
        let mut voters = names(&|p| p.vote(now).is_some());
        voters.extend(
            witness
                .iter()
                .filter(|w| w.responds && !w.refuses)
                .map(|w| w.host.clone()),
        );
        let waiver = self.record.waiver != Waiver::None;
        let is_awaited = |p: &&Peer| self.asks() && p.vote(now).is_none() && !self.is_fenced(now, p);
        let awaited = self.peers.iter().filter(is_awaited).map(|peer| shown::Awaited {
            node: peer.name.to_string(),
            fenced_in_ms: self.fenced_at(now, peer).map(|at| (at - now).as_millis() as u64),
        });
        let self_fences = |p: &Peer| !p.is_unreliable && (p.party_since.is_none() || p.is_confirmed);
        let peers = self.peers.iter().map(|peer| shown::Peer {
            node: peer.name.to_string(),
            in_contact: self.in_contact(now, peer),
            self_fences: self_fences(peer),
            confirmed_off: peer.is_confirmed,
        });
        let has_unmanaged = self.holdings.unmanaged_since > 0 && self.record.guard == Guard::Protected;
        shown::Quorum {
            enforced: true,
            in_force: self.confirms() && unconfirmed.is_empty() && self.peers.iter().all(self_fences),
            lease: self.record.has_lease(now),
            self_fencing: self.is_self_fencing().then(|| self.reason.clone()),
            stop_within_ms: self.settings().stop_within.as_millis() as u64,
            fencing_delay_ms: self.settings().delay.as_millis() as u64,
            witness,
            peers: peers.collect(),
            different: names(&|p| p.is_different && (p.is_unreliable || now < p.heard_until)),
            unconfirmed,
            watchdog: self.watchdog.as_ref().and_then(|watchdog| watchdog.device.clone()),
            watchdog_fault: self.watchdog_fault().cloned(),
            marked: self.is_marked,
            waiver,
            awaited: awaited.collect(),
            essential: match voters.len() == self.votes_needed() && !waiver {
                true => voters,
                false => Vec::new(),
            },
            unaware: names(&|p| has_unmanaged && now >= p.heard_until && !self.is_released_by(now, p)),
            last_reset: self.last_reset.clone(),
            ..shown::Quorum::default()
        }
    }

    /// When a peer will count as fenced if nothing changes.
    fn fenced_at(&self, now: Instant, peer: &Peer) -> Option<Instant> {
        match &self.witness {
            _ if !peer.has_expired(Instant::NEVER) => None,
            Some(link) => {
                let expires = now < link.responds_until() && link.peer_wish(now).is_none_or(|wish| wish == Wish::Probe);
                expires.then_some(peer.promised_until.max(link.peer_expires))
            }
            None => (self.record.has_lease(now) && now < peer.promised_until).then_some(peer.promised_until),
        }
    }
}
