//! The votes that this node and one other node give each other.

use super::ballot::{Ballot, Entry, Flags};
use ha_base::ids::NodeName;
use ha_base::quorum::Report;
use ha_base::time::{Duration, Instant};
use ha_base::wire::witness::Stamp;

/// A peer's vote for this node, and the statements that are valid for as long as it is.
#[derive(Debug)]
pub(super) struct Vote {
    pub until: Instant,
    pub report: Report,
    /// For each node, whether the peer's promise to it has expired.
    pub expired: Vec<bool>,
}

#[derive(Debug)]
pub(super) struct Peer {
    pub name: NodeName,
    /// Its position among the nodes.
    pub index: usize,
    /// Its last heartbeat had other settings, or none. A node that was never heard counts as configured alike.
    pub is_different: bool,
    /// It has heard that this node is changing its settings.
    pub knows_of_change: bool,
    pub heard_until: Instant,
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
    pub fn new(name: NodeName, index: usize, promised_until: Instant) -> Self {
        Self {
            name,
            index,
            is_different: false,
            knows_of_change: false,
            heard_until: Instant::default(),
            flags: Flags::default(),
            stamp: Stamp::default(),
            round: 0,
            is_voted: false,
            promised_until,
            vote: None,
            answer_from: Instant::default(),
        }
    }

    pub fn vote(&self, now: Instant) -> Option<&Vote> {
        self.vote.as_ref().filter(|vote| now < vote.until)
    }

    pub fn promise(&mut self, until: Instant) {
        self.promised_until = self.promised_until.max(until);
    }

    /// Takes the peer's vote for the stamp in `mine`.
    pub fn take_vote(&mut self, ballot: &Ballot, mine: &Entry, lease: Duration) {
        self.vote = Some(Vote {
            until: mine.stamp.at + lease,
            report: Report {
                round: mine.round,
                holds: ballot.flags.holds,
                digest: ballot.digest,
            },
            expired: ballot.entries.iter().map(|entry| entry.is_expired).collect(),
        });
    }

    /// Notes the peer's stamp, and whether this node votes for it. Returns true if the answer is due immediately.
    pub fn take_request(&mut self, now: Instant, ballot: &Ballot, votes: bool, pause: Duration) -> bool {
        let before = (self.stamp.life, self.round, self.is_voted);
        (self.stamp, self.round, self.is_voted) = (ballot.stamp, ballot.round, votes);
        self.flags = ballot.flags;
        let is_new = before != (self.stamp.life, self.round, self.is_voted);
        let answers = ballot.flags.is_urgent && (is_new || now >= self.answer_from);
        if answers {
            self.answer_from = now + pause;
        }
        answers
    }

    pub fn entry(&self, now: Instant) -> Entry {
        Entry {
            stamp: self.stamp,
            round: self.round,
            is_vote: self.is_voted,
            is_expired: now >= self.promised_until,
        }
    }
}
