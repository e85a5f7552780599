//! The state of the protocol as the status shows it.

use super::record::{Guard, Waiver};
use super::{Peer, Quorum};
use ha_base::status::quorum as shown;
use ha_base::time::Instant;
use ha_base::wire::witness::Wish;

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
        let witness = self.witness.as_ref().zip(self.settings.witness.as_ref());
        let witness = witness.map(|(link, settings)| shown::Witness {
            host: settings.host.clone(),
            responds: self.witness_responds(now),
            hears_peer: link.peer_wish(now).is_some(),
        });
        let mut voters = names(&|p| p.vote(now).is_some());
        voters.extend(witness.iter().filter(|w| w.responds).map(|w| w.host.clone()));
        let waiver = self.record.waiver != Waiver::None;
        let is_awaited =
            |p: &&Peer| self.is_enforced() && self.asks() && p.vote(now).is_none() && !self.is_fenced(now, p);
        let awaited = self.peers.iter().filter(is_awaited).map(|peer| shown::Awaited {
            node: peer.name.to_string(),
            fenced_in_ms: self.fenced_at(now, peer).map(|at| (at - now).as_millis() as u64),
        });
        shown::Quorum {
            enforced: self.is_enforced(),
            in_force: self.confirms() && unconfirmed.is_empty(),
            lease: self.record.has_lease(now),
            self_fencing: (self.record.guard == Guard::SelfFencing).then(|| self.reason.clone()),
            stop_within_ms: self.settings.stop_within.as_millis() as u64,
            fencing_delay_ms: self.settings.delay.as_millis() as u64,
            witness,
            different: names(&|p| p.is_different),
            unconfirmed,
            watchdog_fault: self.watchdog_fault.clone(),
            marked: self.is_marked,
            waiver,
            awaited: awaited.collect(),
            essential: match voters.len() == self.votes_needed() && !waiver {
                true => voters,
                false => Vec::new(),
            },
            last_reset: self.last_reset.clone(),
        }
    }

    /// When a peer will count as fenced if nothing changes.
    fn fenced_at(&self, now: Instant, peer: &Peer) -> Option<Instant> {
        match &self.witness {
            Some(link) => {
                let expires = now < link.responds_until() && link.peer_wish(now).is_none_or(|wish| wish == Wish::Probe);
                expires.then_some(peer.promised_until.max(link.peer_expires))
            }
            None => (self.record.has_lease(now) && now < peer.promised_until).then_some(peer.promised_until),
        }
    }
}
