//! The peers' stances on one resource, and what they permit.

use super::stance::Stance;
use crate::messaging::quorum::Quorum;
use crate::messaging::quorum::parting::Parting;
use ha_base::ids::NodeName;
use ha_base::sorted::Map;
use ha_base::status::drbd::{Bar, NOTICED_WITHIN, Replica, State};
use ha_base::time::Instant;

/// A peer's last stance.
#[derive(Clone, Copy, Debug)]
struct Heard {
    stance: Stance,
    at: Instant,
    /// The watch that belongs to this stance. It is not prolonged during a doubt.
    watched_until: Instant,
    /// The peer's last heartbeat had no stance, so it may have continued alone before a restart made it forget that.
    is_in_doubt: bool,
}

#[derive(Debug, Default)]
pub struct Peers {
    heard: Map<NodeName, Heard>,
    in_sync_since: Option<Instant>,
    /// One of them has just resynchronized this node's disk, and may not know that it has finished.
    has_source: bool,
}

impl Peers {
    /// A new daemon has no stance until its DRBD is up, which may be never.
    pub fn hear(&mut self, now: Instant, node: &NodeName, stance: Option<Stance>) {
        if let Some(stance) = stance {
            let heard = Heard {
                stance,
                at: now,
                watched_until: Instant::default(),
                is_in_doubt: false,
            };
            self.heard.insert(node.clone(), heard);
        } else if let Some(heard) = self.heard.get_mut(node)
            && heard.stance != Stance::Alone
        {
            heard.stance = Stance::Standby;
            heard.at = now;
            heard.is_in_doubt = true;
        }
    }

    /// Keeps a doubtful stance only if the peer cannot have continued alone.
    pub fn resolve_doubts(&mut self, quorum: &Quorum) {
        let verdict = |heard: &Heard| quorum.has_returned_in_time(heard.watched_until, heard.at);
        self.heard
            .retain(|_, heard| !heard.is_in_doubt || verdict(heard) != Some(false));
        for (node, heard) in self.heard.iter_mut() {
            if !heard.is_in_doubt || verdict(heard) == Some(true) {
                heard.is_in_doubt = false;
                heard.watched_until = quorum.watched_until(node);
            }
        }
    }

    pub fn has_doubt(&self) -> bool {
        self.heard.values().any(|heard| heard.is_in_doubt)
    }

    /// Drops the stances that a survey at `at` has outdated, and those that have not been repeated during a lasting connection.
    pub fn follow(&mut self, at: Instant, replica: &Replica) {
        if replica.state != State::Unknown {
            self.has_source = replica.was_target;
        }
        if replica.state == State::Target && replica.primary {
            self.heard.retain(|_, heard| heard.stance == Stance::Alone);
        }
        if replica.state != State::InSync {
            self.in_sync_since = None;
            return;
        }
        let since = *self.in_sync_since.get_or_insert(at);
        self.heard.retain(|_, heard| at < since.max(heard.at) + NOTICED_WITHIN);
    }

    fn of(&self, node: &NodeName) -> Option<Stance> {
        self.heard.get(node).map(|heard| heard.stance)
    }

    fn is_any_alone(&self) -> bool {
        self.heard.values().any(|heard| heard.stance == Stance::Alone)
    }

    /// Why an up-to-date disk must not be promoted without a connection.
    pub fn bar(&self, now: Instant, quorum: Option<&Quorum>) -> Option<Bar> {
        if self.is_any_alone() {
            return Some(Bar::PeerAlone);
        }
        let quorum = quorum?;
        let is_watched = |(node, heard): (&NodeName, &Heard)| !heard.is_in_doubt && quorum.watches(now, node);
        if self.heard.is_empty() || !self.heard.iter().all(is_watched) {
            return Some(Bar::Unwatched);
        }
        None
    }

    /// Whether an announcement would only hold up a peer that is serving.
    pub fn has_live_primary(&self, partings: &[(NodeName, Parting)]) -> bool {
        let is_serving = |(node, parting): &(NodeName, Parting)| {
            self.of(node) == Some(Stance::Primary) && parting.is_heard && !parting.has_ended
        };
        partings.iter().any(is_serving)
    }

    /// A sync source that has missed the end of the resynchronization could be promoted without the handler, even after a boot.
    /// Only its own stance rules that out.
    pub fn allow_writes(&self, partings: &[(NodeName, Parting)]) -> bool {
        if self.has_source {
            return !self.heard.is_empty() && !self.is_any_alone();
        }
        let opposes = |(node, parting): &(NodeName, Parting)| self.of(node) == Some(Stance::Alone) && !parting.is_off;
        !partings.iter().any(opposes)
    }

    /// Whether every peer with a copy has confirmed its stance since the announcement, or has ended with it.
    pub fn allow_promotion(&self, partings: &[(NodeName, Parting)]) -> bool {
        let allows = |(node, parting): &(NodeName, Parting)| match self.of(node) {
            None => true,
            Some(Stance::Standby) => parting.has_answered || parting.has_ended,
            Some(Stance::Primary) => parting.has_ended,
            Some(Stance::Alone) => false,
        };
        partings.iter().all(allows)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_successful_survey_shows_that_no_source_is_in_doubt() {
        let mut peers = Peers::default();
        #[rustfmt::skip]
        let surveys = [
            // state            was_target  allows writes
            (State::Connecting, true,       false),
            (State::Unknown,    false,      false),
            (State::InSync,     false,      true),
            (State::Unknown,    false,      true),
        ];
        for (row, (state, was_target, expected)) in surveys.into_iter().enumerate() {
            let replica = Replica {
                was_target,
                ..Replica::new("r0", state)
            };
            peers.follow(Instant::default(), &replica);
            assert_eq!(peers.allow_writes(&[]), expected, "row {row}");
        }
    }

    #[test]
    fn a_peer_stays_alone_until_it_says_otherwise_or_a_connection_has_lasted() {
        let second = |n: u64| Instant::from_millis(n * 1000);
        let node: NodeName = "b".parse().unwrap();
        let mut peers = Peers::default();
        peers.hear(second(0), &node, Some(Stance::Alone));
        peers.hear(second(1), &node, None);
        for (at, is_in_sync, is_alone) in [
            (2, true, true),
            (31, false, true),
            (40, true, true),
            (69, true, true),
            (70, true, false),
        ] {
            let state = if is_in_sync { State::InSync } else { State::Connecting };
            peers.follow(second(at), &Replica::new("r0", state));
            assert_eq!(peers.is_any_alone(), is_alone, "{at} s");
        }
        peers.hear(second(71), &node, Some(Stance::Alone));
        peers.follow(second(100), &Replica::new("r0", State::InSync));
        assert!(peers.is_any_alone());
        peers.hear(second(101), &node, Some(Stance::Standby));
        assert!(!peers.is_any_alone());
    }
}
