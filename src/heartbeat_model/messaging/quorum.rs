//! The quorum protocol, which prevents two writers without a fencing device. hb_quorum(7) describes it, and
//! `tests/witness/model.pml` is its model. If you change a rule, change the model first.
//!
//! * A voter that votes for a node's stamp *promises* not to declare that node expired for the fencing delay. A voter that
//!   has just started assumes that it has made such a promise to every node.
//! * A node has a *lease* while a majority has voted for stamps that it made less than deadtime ago.
//! * If the lease of a node with resources expires, the node *self-fences*: it stops them, or its watchdog resets it.
//! * A node counts another as *fenced* when its own promise and those of a majority have expired.
//! * One of two nodes that shuts down cleanly stores a *leave marker* and says goodbye. That gives its peer a *waiver*.

mod ballot;
mod change;
mod peer;
pub mod record;
mod status;
mod witness;

use ballot::{Ballot, Entry, Flags};
use ha_base::ids::NodeName;
use ha_base::problem::IN_STATE;
use ha_base::quorum::{Holdings, PeerStanding, Standing};
use ha_base::sorted;
use ha_base::time::{Duration, Instant};
use ha_base::wire::witness::{SIZE, Stamp, Wish};
use ha_conf::ha_cf::Quorum as Settings;
use peer::Peer;
use record::{Guard, Record, Waiver};
use witness::WitnessLink;

/// The heartbeat field with the ballot.
pub(super) const FIELD: &str = "hb_vote";
/// How long a node that is shutting down waits for its disk, and then for its peers.
const LEAVE_WITHIN: Duration = Duration::from_secs(1);

/// What a new core learns from its predecessors.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Inherited {
    pub record: Record,
    pub is_marked: bool,
    pub last_reset: Option<String>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum QuorumAction {
    /// Must be stored before any other action of the same event is carried out.
    Keep(Record),
    ToWitness([u8; SIZE]),
    /// Store the leave marker, which is answered with [`Quorum::marked`], or remove it and record the settings as agreed.
    Mark(bool),
    /// Store or remove the reason for self-fencing, for the next boot.
    Explain(Option<String>),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Leaving {
    No,
    Marking {
        until: Instant,
    },
    Goodbye {
        until: Instant,
    },
    /// Still voting, for the nodes that are taking over.
    Lingering {
        until: Instant,
    },
    Left {
        /// A last heartbeat without the goodbye would make an older peer drop its waiver.
        after_goodbye: bool,
    },
}

impl Leaving {
    fn says_goodbye(self) -> bool {
        matches!(self, Self::Goodbye { .. } | Self::Left { after_goodbye: true })
    }

    fn finish(&mut self) {
        let after_goodbye = self.says_goodbye();
        *self = Self::Left { after_goodbye };
    }
}

#[derive(Debug)]
pub struct Quorum {
    settings: Settings,
    /// This node's position among the nodes.
    index: usize,
    life: u64,
    peers: Vec<Peer>,
    witness: Option<WitnessLink>,
    holdings: Holdings,
    record: Record,
    kept: Record,
    /// Why this node is self-fencing.
    reason: String,
    is_marked: bool,
    /// The peer has voted under these settings.
    is_agreed: bool,
    /// When a reload began to wait for the peers.
    changing_since: Option<Instant>,
    last_reset: Option<String>,
    watchdog_fault: Option<String>,
    leaving: Leaving,
    /// Until this time, an empty node only probes the witness, so that its promise expires and the peer can take over.
    yields_until: Instant,
    /// When the last ballot was sent, and its flags.
    sent: (Instant, Flags),
    must_send: bool,
    out: Vec<QuorumAction>,
}

/// A checksum of the settings that must be the same on all nodes.
pub fn checksum(settings: &Settings) -> u64 {
    static CRC: crc::Crc<u64, crc::NoTable> = crc::Crc::<u64, crc::NoTable>::new(&crc::CRC_64_XZ);
    let mut crc = CRC.digest();
    for time in [settings.lease, settings.stop_within, settings.delay] {
        crc.update(&time.as_millis().to_be_bytes());
    }
    for node in &settings.nodes {
        crc.update(format!("{node} ").as_bytes());
    }
    if let Some(witness) = &settings.witness {
        crc.update(format!("{} {}", witness.host, witness.port).as_bytes());
        crc.update(&witness.key.as_ref().map(|key| key.id()).unwrap_or_default());
    }
    crc.finalize()
}

/// The interval at which unanswered requests are repeated.
fn retry(lease: Duration) -> Duration {
    (lease / 20).max(Duration::from_millis(4))
}

impl Quorum {
    pub(super) fn new(now: Instant, settings: Settings, me: &NodeName, life: u64, inherited: Inherited) -> Self {
        let index = settings.nodes.iter().position(|node| node == me).unwrap_or(0);
        let others = settings.nodes.iter().enumerate().filter(|(i, _)| *i != index);
        let mut record = inherited.record;
        if record.settings != checksum(&settings) {
            record = Record {
                settings: checksum(&settings),
                guard: record.guard.min(Guard::Unprotected),
                ..Record::default()
            };
        }
        Self {
            index,
            life,
            peers: others
                .map(|(i, name)| Peer::new(name.clone(), i, now + settings.delay))
                .collect(),
            witness: WitnessLink::new(now, &settings, index == 1),
            holdings: Holdings {
                runs: record.guard != Guard::Idle,
                ..Holdings::default()
            },
            record,
            kept: inherited.record,
            reason: "the previous core process had started self-fencing".to_owned(),
            is_marked: inherited.is_marked && settings.witness.is_some(),
            is_agreed: false,
            changing_since: None,
            last_reset: inherited.last_reset,
            watchdog_fault: None,
            leaving: Leaving::No,
            yields_until: now + settings.delay,
            sent: (now, Flags::default()),
            must_send: false,
            out: Vec::new(),
            settings,
        }
    }

    fn is_enforced(&self) -> bool {
        !self.peers.iter().any(|peer| peer.is_different)
    }

    fn confirms(&self) -> bool {
        self.is_enforced() && self.record.guard != Guard::Unprotected && self.watchdog_fault.is_none()
    }

    /// The votes that a majority needs besides this node's own.
    fn votes_needed(&self) -> usize {
        (self.settings.nodes.len() + usize::from(self.settings.witness.is_some())) / 2
    }

    fn asks(&self) -> bool {
        self.record.guard != Guard::SelfFencing && self.leaving == Leaving::No
    }

    fn holds(&self) -> bool {
        self.holdings.runs || self.holdings.claims
    }

    fn is_fenced(&self, now: Instant, peer: &Peer) -> bool {
        let votes = self
            .peers
            .iter()
            .filter(|p| p.index != peer.index)
            .filter_map(|p| p.vote(now));
        let by_nodes = votes.filter(|vote| vote.expired[peer.index]).count();
        let by_witness = self.witness.iter().filter(|w| now < w.peer_expired_until).count();
        self.record.waiver != Waiver::None
            || (now >= peer.promised_until && by_nodes + by_witness >= self.votes_needed())
    }

    pub fn standing(&self, now: Instant) -> Standing {
        let has_lease = self.record.has_lease(now);
        let peers = self.peers.iter().map(|peer| PeerStanding {
            name: peer.name.to_string(),
            is_fenced: self.is_fenced(now, peer),
            is_ready: peer.flags.is_ready,
            report: peer.vote(now).map(|vote| vote.report.clone()),
        });
        Standing {
            is_enforced: self.is_enforced(),
            round: self.holdings.round,
            runs: self.holdings.runs,
            has_lease,
            may_start: has_lease && !self.is_marked && self.watchdog_fault.is_none() && self.leaving == Leaving::No,
            is_self_fencing: self.record.guard == Guard::SelfFencing,
            has_rival: self.witness.as_ref().and_then(|w| w.peer_wish(now)) == Some(Wish::VoteIfFree),
            peers: peers.collect(),
        }
    }

    /// Whether the watchdog may be fed at this moment.
    pub fn may_feed(&self, now: Instant) -> bool {
        let grace = self.settings.stop_within - self.settings.watchdog;
        !self.record.needs_watchdog() || self.record.has_lease(now) || now < self.record.until + grace
    }

    pub fn set_holdings(&mut self, now: Instant, holdings: Holdings) {
        if self.holdings.runs && !holdings.runs {
            self.yields_until = now + self.settings.delay + self.settings.lease;
        }
        self.must_send |= holdings.round != self.holdings.round;
        self.holdings = holdings;
        self.update(now);
    }

    pub fn set_watchdog_fault(&mut self, fault: Option<String>) {
        self.watchdog_fault = fault;
    }

    /// Handles the newest heartbeat of a node.
    pub(super) fn hear(&mut self, now: Instant, from: &NodeName, field: Option<&str>) {
        let Settings { lease, delay, .. } = self.settings;
        let Some(peer) = self.peers.iter_mut().find(|peer| peer.name == *from) else {
            return;
        };
        let is_alike = |b: &Ballot| b.settings == self.record.settings && b.entries.len() == self.settings.nodes.len();
        let ballot = field.and_then(Ballot::parse).filter(is_alike);
        peer.heard_until = now + lease;
        peer.is_different = ballot.is_none();
        let Some(ballot) = ballot else {
            self.record.waiver = Waiver::None;
            return self.update(now);
        };
        let mine = ballot.entries[self.index];
        // A fresh quote shows that the heartbeat is not a replay, and that the peer hears this node.
        let is_fresh = mine.stamp.is_fresh(self.life, now, lease);
        peer.is_different = is_fresh && ballot.flags.is_changing;
        peer.knows_of_change = is_fresh && self.changing_since.is_some_and(|since| mine.stamp.at > since);
        if is_fresh && mine.is_vote {
            peer.take_vote(&ballot, &mine, lease);
            // A peer that is leaving still votes. It stays marked until this node votes for it, so its goodbye stands.
            if ballot.flags.asks || self.record.waiver == Waiver::Manual {
                self.record.waiver = Waiver::None;
            }
            if self.leaving == Leaving::No && self.changing_since.is_none() {
                if std::mem::take(&mut self.is_marked) {
                    // Until now, the peer may have been running under its waiver.
                    peer.promise(now + delay);
                }
                if !std::mem::replace(&mut self.is_agreed, true) && self.witness.is_some() {
                    self.out.push(QuorumAction::Mark(false));
                }
            }
        }
        if is_fresh && ballot.flags.says_goodbye && self.witness.is_some() {
            self.record.waiver = Waiver::Goodbye;
        }
        let votes = is_fresh && ballot.flags.asks && self.record.waiver == Waiver::None;
        if votes {
            peer.promise(now + delay);
        }
        self.must_send |= peer.take_request(now, &ballot, votes, retry(lease));
        if is_fresh && ballot.flags.has_waiver && matches!(self.leaving, Leaving::Goodbye { .. }) {
            self.leaving.finish();
        }
        self.update(now);
    }

    pub fn hear_witness(&mut self, now: Instant, packet: &[u8]) {
        let is_vote = self.witness.as_mut().is_some_and(|w| w.receive(now, self.life, packet));
        if is_vote && self.record.waiver == Waiver::Manual {
            self.record.waiver = Waiver::None;
        }
        self.update(now);
    }

    /// The administrator confirms that a node is off, and will stay off until the nodes can reach each other.
    pub fn confirm_off(&mut self, now: Instant, name: &str) -> Result<(), &'static str> {
        let is_silent = |peer: &Peer| peer.name.as_str().eq_ignore_ascii_case(name) && now >= peer.heard_until;
        if self.witness.is_none() {
            return Err("with `quorum on`, only a majority of the nodes can declare a node fenced");
        }
        if !self.peers.iter().any(is_silent) {
            return Err("it is not a dead peer");
        }
        self.record.waiver = Waiver::Manual;
        if std::mem::take(&mut self.is_marked) {
            self.out.push(QuorumAction::Mark(false));
        }
        self.update(now);
        Ok(())
    }

    /// Begins the last step of a clean shutdown.
    pub fn leave(&mut self, now: Instant) {
        if self.leaving != Leaving::No {
            return;
        }
        let until = now + LEAVE_WITHIN;
        // A peer whose vote has not arrived yet may already have given up its waiver.
        let is_alone = self.record.waiver != Waiver::None || self.peers.iter().all(|p| now >= p.heard_until);
        self.leaving = if self.holds() || !self.is_enforced() || is_alone {
            Leaving::Left { after_goodbye: false }
        } else if self.witness.is_some() {
            self.out.push(QuorumAction::Mark(true));
            Leaving::Marking { until }
        } else {
            Leaving::Lingering { until }
        };
    }

    /// The leave marker is on disk.
    pub fn marked(&mut self, now: Instant) {
        if let Leaving::Marking { .. } = self.leaving {
            let until = now + LEAVE_WITHIN;
            (self.leaving, self.must_send) = (Leaving::Goodbye { until }, true);
        }
    }

    pub fn has_left(&self) -> bool {
        matches!(self.leaving, Leaving::Left { .. })
    }

    /// Detects an expired lease. Call this before any packet is handled, so that a late vote cannot hide the expiry.
    pub(super) fn check_clock(&mut self, now: Instant) {
        if self.record.guard == Guard::Protected && !self.record.has_lease(now) {
            self.self_fence("its quorum lease has expired".to_owned());
        }
    }

    fn self_fence(&mut self, reason: String) {
        let seconds = self.settings.stop_within.as_secs();
        log::error!(
            target: IN_STATE,
            "CRIT: this node is self-fencing because {reason}; it will be reset unless all resources stop within {seconds} s"
        );
        self.record.guard = Guard::SelfFencing;
        self.out.push(QuorumAction::Explain(Some(reason.clone())));
        self.reason = reason;
    }

    /// Counts the votes, and moves to the state that follows from them and from the holdings.
    fn update(&mut self, now: Instant) {
        if self.record.guard != Guard::SelfFencing {
            let of_nodes = self.peers.iter().filter_map(|peer| Some(peer.vote(now)?.until));
            let mut votes: Vec<Instant> = of_nodes.chain(self.witness.iter().map(|w| w.vote_until)).collect();
            sorted::sort_by(&mut votes, |a, b| b.cmp(a));
            let until = votes.get(self.votes_needed() - 1).copied().unwrap_or_default();
            self.record.until = self.record.until.max(until);
        }
        match (self.record.guard, self.holdings.fault.clone()) {
            (Guard::SelfFencing, _) if self.holdings.runs => {}
            (Guard::SelfFencing, _) => {
                log::info!("self-fencing is complete: all resources have stopped");
                self.record.guard = Guard::Idle;
                self.out.push(QuorumAction::Explain(None));
            }
            _ if !self.holdings.runs => self.record.guard = Guard::Idle,
            _ if !self.is_enforced() => self.record.guard = Guard::Unprotected,
            (_, Some(fault)) => {
                self.record.until = now;
                self.self_fence(fault);
            }
            _ if self.record.has_lease(now) => self.record.guard = Guard::Protected,
            (Guard::Protected, None) => self.check_clock(now),
            (Guard::Idle | Guard::Unprotected, None) => self.record.guard = Guard::Unprotected,
        }
        let wish = self.wish(now);
        if let Some(witness) = &mut self.witness {
            witness.set_wish(now, wish);
        }
    }

    /// A node that would not use a vote does not ask for it, because the witness's promise would block the peer.
    fn wish(&self, now: Instant) -> Wish {
        let would_start = self.holdings.is_eager && !self.is_marked && self.watchdog_fault.is_none();
        if !self.asks() || self.holdings.is_unreachable {
            Wish::Probe
        } else if self.holds() {
            Wish::Vote
        } else if would_start && now >= self.yields_until {
            Wish::VoteIfFree
        } else {
            Wish::Probe
        }
    }

    /// From this time on, the regular heartbeats do not suffice to keep the lease.
    fn low_from(&self) -> Instant {
        let half = (self.settings.lease / 2).as_millis() as u64;
        Instant::from_millis(self.record.until.as_millis().saturating_sub(half))
    }

    fn flags(&self, now: Instant) -> Flags {
        let is_behind = |peer: &Peer| {
            let is_current = peer.vote(now).is_some_and(|v| v.report.round >= self.holdings.round);
            now < peer.heard_until && !peer.is_different && !is_current
        };
        let needs_votes = self.holdings.claims || now >= self.low_from() || self.peers.iter().any(is_behind);
        let says_goodbye = self.leaving.says_goodbye();
        Flags {
            asks: self.asks(),
            is_urgent: says_goodbye || self.changing_since.is_some() || (self.asks() && needs_votes),
            holds: self.holds(),
            is_ready: self.standing(now).is_ready(),
            confirms: self.confirms(),
            says_goodbye,
            has_waiver: self.record.waiver == Waiver::Goodbye,
            is_changing: self.changing_since.is_some(),
        }
    }

    /// The field for a heartbeat that is sent now.
    pub(super) fn ballot(&mut self, now: Instant) -> String {
        let mut entries: Vec<Entry> = self.peers.iter().map(|peer| peer.entry(now)).collect();
        entries.insert(self.index, Entry::default());
        (self.sent, self.must_send) = ((now, self.flags(now)), false);
        let ballot = Ballot {
            settings: self.record.settings,
            flags: self.sent.1,
            digest: self.holdings.digest,
            stamp: self.stamp(now),
            round: self.holdings.round,
            entries,
        };
        ballot.to_string()
    }

    fn stamp(&self, at: Instant) -> Stamp {
        Stamp { life: self.life, at }
    }

    /// When an extra heartbeat is due.
    pub(super) fn ballot_due(&self, now: Instant) -> Instant {
        let again = self.sent.0 + retry(self.settings.lease);
        if self.must_send {
            now
        } else if !self
            .peers
            .iter()
            .any(|peer| now < peer.heard_until && !peer.is_different)
        {
            Instant::NEVER
        } else if self.sent.1.is_ready != self.standing(now).is_ready() {
            now
        } else if (self.holdings.claims && self.asks())
            || self.changing_since.is_some()
            || matches!(self.leaving, Leaving::Goodbye { .. })
        {
            again
        } else if self.asks() && now < self.record.until {
            again.max(self.low_from())
        } else {
            Instant::NEVER
        }
    }

    pub(super) fn timer(&mut self, now: Instant) {
        if now >= self.leaves_at() {
            self.leaving.finish();
        }
        self.update(now);
        let stamp = self.stamp(now);
        if let Some(witness) = self.witness.as_mut().filter(|w| now >= w.ask_at) {
            let request = witness.ask(stamp);
            // After a reload, it might reach another witness than the peer's.
            self.out.extend(
                self.changing_since
                    .is_none()
                    .then_some(QuorumAction::ToWitness(request)),
            );
        }
    }

    fn leaves_at(&self) -> Instant {
        match self.leaving {
            Leaving::Marking { until } | Leaving::Goodbye { until } | Leaving::Lingering { until } => until,
            Leaving::No | Leaving::Left { .. } => Instant::NEVER,
        }
    }

    /// The next time at which something must be sent, or the standing changes without an event.
    pub(super) fn deadline(&self, now: Instant) -> Instant {
        let of_peer = |peer: &Peer| {
            [
                peer.promised_until,
                peer.heard_until,
                peer.vote(now).map_or(now, |v| v.until),
            ]
        };
        let of_witness = |w: &WitnessLink| [w.peer_expired_until, w.responds_until()];
        let changes = self
            .peers
            .iter()
            .flat_map(of_peer)
            .chain(self.witness.iter().flat_map(of_witness));
        let changes = changes
            .chain([self.record.until, self.yields_until])
            .filter(|at| *at > now);
        let sends = self
            .witness
            .iter()
            .map(|w| w.ask_at)
            .chain([self.ballot_due(now), self.leaves_at()]);
        changes.chain(sends).min().unwrap_or(Instant::NEVER)
    }

    pub(super) fn take_actions(&mut self, now: Instant) -> Vec<QuorumAction> {
        let is_silent = self.record.waiver != Waiver::None || self.peers.iter().any(|peer| now >= peer.heard_until);
        self.record.is_locked = (self.is_enforced() && is_silent) || self.record.guard == Guard::SelfFencing;
        if std::mem::replace(&mut self.kept, self.record) != self.record {
            self.out.insert(0, QuorumAction::Keep(self.record));
        }
        std::mem::take(&mut self.out)
    }
}
