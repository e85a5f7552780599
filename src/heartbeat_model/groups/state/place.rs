//! Where a group is and where it is going, and the two decisions about it: which node starts it when none has it, and
//! which node keeps it when two have it.
//!
//! What belongs to one move is in [`Departure`] or [`Arrival`]. A new claim replaces both, so no move affects the next.

use super::disks::Lag;
use super::peer::{Claim, ClaimState};
use crate::groups::execution::clock::Clock;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::time::{Duration, Instant};

/// How long a released group is reserved for its target node.
pub const MOVING_FOR: Duration = Duration::from_secs(10);
/// How long an unowned group waits after this node has become able to start it. The peers still assume that it cannot,
/// and may be about to start the group themselves.
pub const HEARD_WITHIN: Duration = Duration::from_secs(2);
/// How long a third node's claim may be in transit after a live node has dropped its own. After this time, the third
/// node has sent another message, or a gap in its sequence numbers has been detected.
const PASSED_ON: Duration = Duration::from_millis(2500);

/// The node for which a group is reserved once it has been released, or that is to get a new line.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum NextOwner {
    /// That node, if it is still suitable by then.
    Peer(NodeName),
    /// The node that has the group's siblings.
    WithSiblings,
    /// This node, unless another one has taken the group over.
    ThisNode,
}

/// The node that is to start an unowned group.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum Candidate {
    Node(NodeName),
    /// A sibling is between two nodes.
    Undecided,
    #[default]
    None,
}

/// Where the group is to go from here. All of it ends when this node claims the group again.
#[derive(Debug, Default)]
pub struct Departure {
    pub next_owner: Option<NextOwner>,
    /// The node that the group was released for, and the deadline for that node to claim it.
    pub moving: Option<(NodeName, Instant)>,
    /// Legacy mode: the node to notify when the group has been released.
    pub asked_by: Option<NodeName>,
    /// What the release accepts of the next owner's disk.
    pub accepted_lag: Lag,
    /// A command, a failure or an edit has left the group on another node, so it does not fail back.
    pub sent_away: bool,
    /// hb_takeover has asked for the group to come back.
    pub is_requested: bool,
}

/// How the group came to this node. Each claim begins a new one.
#[derive(Debug, Default)]
pub struct Arrival {
    /// When this node claimed the group. A new process may not know that.
    pub claimed_at: Option<Instant>,
    /// A fault has caused it, and it has not been counted yet.
    pub is_failover: bool,
    /// The group was unowned, and this node has not had its whole family since.
    pub awaits_family: bool,
}

/// What this node knows about the location of a group. The group's scripts do not depend on it.
#[derive(Debug, Default)]
pub struct Placement {
    pub arrival: Arrival,
    pub departure: Departure,
    /// The peer that last had the group, or `None` while this node has it.
    pub had_by: Option<NodeName>,
    /// The node that was last seen serving the group.
    pub server: Option<NodeName>,
    /// The owner according to the recent events.
    pub noted_owner: Option<NodeName>,
    /// The moves to or from this node that a fault has caused. Each is counted on one node.
    pub failovers: u64,
    /// When the last node stopped serving the group, or `None` while a node is running it.
    pub unserved: Option<Instant>,
    /// Another node also claims the group.
    pub contested: bool,
    /// Legacy mode: the node that has requested the group, and gets it when its disk is up to date.
    pub promised_to: Option<NodeName>,
    /// A reload has added the line, and it has not run yet.
    pub is_new: bool,
    /// The group is down, and a start on this node would be a retry rather than a failover.
    pub needs_retry: bool,
    /// The failed line for which this one stays down.
    pub missing_line: Option<ResourceName>,
    /// The earlier lines on other nodes from which this one has been separated on purpose.
    pub waived: Vec<ResourceName>,
    pub candidate: Candidate,
    pub transit: Transit,
}

impl Placement {
    /// This node has claimed the group.
    pub fn claimed(&mut self, claimed_at: Option<Instant>) {
        self.departure = Departure::default();
        self.arrival = Arrival {
            claimed_at,
            ..Arrival::default()
        };
    }

    pub fn is_reserved_for(&self, node: &NodeName) -> bool {
        self.departure.moving.as_ref().is_some_and(|(to, _)| to == node)
    }
}

/// The reasons to believe that a peer is starting an unowned group, although its claim has not arrived.
#[derive(Debug, Default)]
pub struct Transit {
    /// Until this time, another node may still assume that the group is for it to start. This follows an expired
    /// reservation, a cleared failure, and the end of this node's unreadiness.
    not_before: Instant,
    /// Legacy mode: the deadline for the reply from the node that has the group.
    reply_by: Option<Instant>,
    /// A live peer claimed the group at the last evaluation.
    is_claimed: bool,
    /// When the last such claim was dropped. A third node may have taken the group since.
    dropped_at: Option<Instant>,
}

impl Transit {
    pub fn postpone(&mut self, until: Instant) {
        self.not_before = self.not_before.max(until);
    }

    pub fn await_reply(&mut self, until: Option<Instant>) {
        self.reply_by = until;
    }

    pub fn watch(&mut self, now: Instant, is_claimed: bool) {
        if std::mem::replace(&mut self.is_claimed, is_claimed) && !is_claimed {
            self.dropped_at = Some(now);
        }
    }

    /// A dead node has not handed over any group.
    pub fn peer_died(&mut self) {
        self.is_claimed = false;
    }

    /// `is_silent_since` says whether a peer that could have taken the group has sent no claims after a given time.
    pub fn is_pending(&self, clock: &Clock, is_silent_since: impl Fn(Instant) -> bool) -> bool {
        let is_ahead = |until| !clock.has_passed(until);
        is_ahead(self.not_before)
            || self.reply_by.is_some_and(is_ahead)
            || (self.dropped_at).is_some_and(|at| is_ahead(at + PASSED_ON) || is_silent_since(at))
    }
}

/// Chooses the node that starts an unowned group: the preferred node if it is able to, or else the first able node.
/// `able` is in ha.cf order.
pub fn choose<'a>(preferred: &NodeName, able: &[&'a NodeName]) -> Option<&'a NodeName> {
    able.iter().find(|n| **n == preferred).or_else(|| able.first()).copied()
}

/// Chooses which of two claimants keeps a group. In order of priority: a node that cannot stop it, the `favourite`, the
/// older claim, the lower name. Both nodes compare the same facts, so they agree.
pub fn keeper<'a>(favourite: Option<&NodeName>, a: (&'a NodeName, &Claim), b: (&'a NodeName, &Claim)) -> &'a NodeName {
    let rank = |(name, claim): (&'a NodeName, &Claim)| {
        let blocked = claim.state == ClaimState::Blocked;
        (!blocked, favourite != Some(name), claim.stamp, name)
    };
    if rank(a) <= rank(b) { a.0 } else { b.0 }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::tests::fixtures::at;

    #[test]
    fn orphans_go_to_their_preferred_node_or_the_first_eligible_one() {
        let [a, b, c]: [NodeName; 3] = ["a", "b", "c"].map(|n| n.parse().unwrap());
        #[rustfmt::skip]
        let table = [
            // preferred  able          chosen
            (&a, vec![&a, &b], Some(&a)),
            (&b, vec![&a, &b], Some(&b)),
            (&c, vec![&a, &b], Some(&a)),
            (&c, vec![],       None),
        ];
        for (preferred, able, want) in table {
            assert_eq!(choose(preferred, &able), want, "{preferred} {able:?}");
        }
    }

    #[test]
    fn a_claim_may_be_in_transit_after_a_live_peer_has_dropped_its_own() {
        type Events = fn(&mut Transit);
        #[rustfmt::skip]
        let table: [(Events, bool, u64, bool); 6] = [
            // after the claim                                   third node silent, time, pending
            (|t| t.watch(at(0).mono, true),                      true,  0,     false),
            (|t| t.watch(at(0).mono, false),                     false, 2_499, true),
            (|t| t.watch(at(0).mono, false),                     false, 2_500, false),
            (|t| t.watch(at(0).mono, false),                     true,  9_000, true),
            (|t| { t.peer_died(); t.watch(at(0).mono, false) },  true,  0,     false),
            (|t| { t.postpone(at(9).mono); t.postpone(at(5).mono) }, false, 8, true),
        ];
        for (row, (events, is_silent, ms, is_pending)) in table.into_iter().enumerate() {
            let mut transit = Transit::default();
            transit.watch(at(0).mono, true);
            events(&mut transit);
            assert_eq!(
                transit.is_pending(&Clock::new(at(ms)), |_| is_silent),
                is_pending,
                "row {row}"
            );
        }
    }

    #[test]
    fn both_nodes_agree_on_which_one_keeps_a_group() {
        let [a, b]: [NodeName; 2] = ["a", "b"].map(|n| n.parse().unwrap());
        let claim = |state, stamp| Claim { state, stamp };
        use ClaimState::{Blocked, Running, Starting};
        #[rustfmt::skip]
        let table = [
            // preferred home   a's claim            b's claim            keeper
            (&b, true,  claim(Running, 5),   claim(Running, 9),   &b),
            (&b, false, claim(Running, 5),   claim(Running, 9),   &a),
            (&b, false, claim(Running, 9),   claim(Starting, 5),  &b),
            (&a, false, claim(Running, 5),   claim(Running, 5),   &a),
            (&b, true,  claim(Blocked, 9),   claim(Running, 5),   &a),
        ];
        for (preferred, preferred_node, ca, cb, want) in table {
            assert_eq!(
                keeper(preferred_node.then_some(preferred), (&a, &ca), (&b, &cb)),
                want,
                "{ca:?} {cb:?}"
            );
            assert_eq!(
                keeper(preferred_node.then_some(preferred), (&b, &cb), (&a, &ca)),
                want,
                "{ca:?} {cb:?} asked by b"
            );
        }
    }
}
