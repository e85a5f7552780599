//! The votes that this node and one other node give each other.

use super::ballot::{Ballot, Entry, Flags};
use ha_base::ids::NodeName;
use ha_base::quorum::Report;
use ha_base::time::{Duration, Instant};
use ha_base::wire::witness::Stamp;

/// What a peer's heartbeat shows about its settings.
#[derive(Clone, Copy, Debug)]
pub(super) enum Heartbeat {
    NoBallot,
    SameSettings(Flags),
    OtherSettings(Flags),
}

/// A peer's vote for this node, and the statements that are valid for as long as it is.
#[derive(Debug)]
pub(super) struct Vote {
    pub until: Instant,
    pub report: Report,
    /// What the peer reports about each node.
    pub entries: Vec<Entry>,
}

#[derive(Debug)]
pub(super) struct Peer {
    pub name: NodeName,
    /// Its position among the nodes.
    pub index: usize,
    /// Its last heartbeat had other settings, or none. A node that was never heard counts as configured alike.
    pub is_different: bool,
    /// According to its last heartbeat, it may run resources without a lease under these settings.
    pub is_unreliable: bool,
    /// It is a party to a change of the settings, which this node stored at this time.
    pub party_since: Option<Instant>,
    /// False during a change to which it is not a party.
    pub is_eligible: bool,
    /// The administrator has confirmed that it is off.
    pub is_confirmed: bool,
    /// Its last heartbeat was the last step of a clean shutdown, and this node has had a lease ever since.
    pub has_retired: bool,
    pub heard_until: Instant,
    /// The peer's newest stamp that this node may ever have quoted is not younger than this.
    pub heard_at: Instant,
    /// See [`super::parting`].
    pub watched_until: Instant,
    pub flags: Flags,
    /// Its latest stamp and round, and whether this node has voted for them.
    stamp: Stamp,
    round: u64,
    is_voted: bool,
    pub promised_until: Instant,
    vote: Option<Vote>,
    /// Urgent requests that contain nothing new are not answered before this time.
    answer_from: Instant,
}

impl Peer {
    pub fn new(name: NodeName, index: usize, now: Instant, delay: Duration) -> Self {
        Self {
            name,
            index,
            is_different: false,
            is_unreliable: false,
            party_since: None,
            is_eligible: true,
            is_confirmed: false,
            has_retired: false,
            heard_until: Instant::default(),
            heard_at: now,
            watched_until: Instant::default(),
            flags: Flags::default(),
            stamp: Stamp::default(),
            round: 0,
            is_voted: false,
            promised_until: now + delay,
            vote: None,
            answer_from: Instant::default(),
        }
    }

    pub fn vote(&self, now: Instant) -> Option<&Vote> {
        self.vote.as_ref().filter(|vote| now < vote.until)
    }

    /// A peer that has left has a valid vote for a while, but no longer asks for one.
    pub fn keeps_voting(&self, now: Instant) -> bool {
        self.vote(now).is_some() && self.flags.asks
    }

    /// The round of this node in the peer's last vote, even if that is no longer valid.
    pub fn voted_round(&self) -> Option<u64> {
        self.vote.as_ref().map(|vote| vote.report.round)
    }

    pub fn promise(&mut self, until: Instant) {
        self.promised_until = self.promised_until.max(until);
    }

    pub fn watch(&mut self, until: Instant) {
        self.watched_until = self.watched_until.max(until);
    }

    pub fn has_expired(&self, now: Instant) -> bool {
        now >= self.promised_until && !self.is_unreliable && self.party_since.is_none()
    }

    pub fn is_heard(&self, now: Instant) -> bool {
        now < self.heard_until
    }

    /// Whether the peer could vote in this round, but has no valid vote for it.
    pub fn owes_vote(&self, now: Instant, round: u64) -> bool {
        let has_voted = self.vote(now).is_some_and(|vote| vote.report.round >= round);
        self.is_heard(now) && !self.is_different && !has_voted
    }

    /// Whether this node can rely on the peer to self-fence.
    pub fn self_fences(&self) -> bool {
        !self.is_unreliable && (self.party_since.is_none() || self.is_confirmed)
    }

    pub fn take_heartbeat(&mut self, heard_until: Instant, heartbeat: Heartbeat, has_witness: bool) {
        self.heard_until = heard_until;
        self.has_retired = false;
        self.is_different = !matches!(heartbeat, Heartbeat::SameSettings(_));
        self.is_unreliable = match heartbeat {
            Heartbeat::NoBallot => true,
            Heartbeat::SameSettings(flags) => flags.holds && !flags.would_self_fence,
            // An empty node is outvoted by a majority of the nodes, but one of two could get a vote from its own witness.
            Heartbeat::OtherSettings(flags) => has_witness || flags.holds || !flags.would_self_fence,
        };
    }

    /// Takes the peer's vote for the stamp in `own_entry`.
    pub fn take_vote(&mut self, ballot: &Ballot, own_entry: &Entry, lease: Duration) {
        self.vote = Some(Vote {
            until: own_entry.stamp.at + lease,
            report: Report {
                round: own_entry.round,
                holds: ballot.flags.holds,
                digest: ballot.digest,
            },
            entries: ballot.entries.clone(),
        });
    }

    /// Notes the peer's stamp, and whether this node votes for it. Returns true if the answer is due immediately.
    pub fn take_request(&mut self, now: Instant, ballot: &Ballot, gives_vote: bool, pause: Duration) -> bool {
        let is_new = ballot.stamp.life != self.stamp.life || ballot.round != self.round || gives_vote != self.is_voted;
        self.stamp = ballot.stamp;
        self.round = ballot.round;
        self.is_voted = gives_vote;
        self.flags = ballot.flags;
        let must_answer = ballot.flags.is_urgent && (is_new || now >= self.answer_from);
        if must_answer {
            self.answer_from = now + pause;
        }
        must_answer
    }

    pub fn entry(&self, now: Instant) -> Entry {
        Entry {
            stamp: self.stamp,
            round: self.round,
            is_vote: self.is_voted && self.is_eligible,
            is_expired: self.has_expired(now),
            is_heard: self.is_heard(now),
        }
    }
}
