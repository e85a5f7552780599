//! The quorum protocol, which prevents two writers without a fencing device. hb_quorum(7) describes it, and
//! `tests/witness/model.pml` is its model. If you change a rule, change the model first.
//!
//! * A voter that votes for a node's stamp *promises* not to declare that node expired for the fencing delay. A voter that
//!   has just started assumes that it has made such a promise to every node.
//! * A node has a *lease* while a majority has voted for stamps that it made less than deadtime ago.
//! * If the lease of a node with resources expires, the node *self-fences*: it stops them, or is reset.
//! * A node counts another as *fenced* when its own promise and those of a majority have expired. A promise does not expire
//!   while its node may not self-fence under these settings.
//! * One of two nodes that shuts down cleanly stores a *leave marker* and says goodbye. That gives its peer a *waiver*.
//! * A node that the administrator has *confirmed* to be off is fenced, and is no voter, until it is known to be alive.
//!
//! Limits:
//! * A takeover needs one more deadtime if the owner can send but not receive.
//! * If a node fails during the milliseconds of a change of settings, nothing is taken over until it is confirmed or returns.
//! * Two nodes that shut down simultaneously wait for each other at the next start. So does a node whose peer crashed less
//!   than deadtime before the shutdown.
//! * A node that restarts before `hb_agreed` is written forgets that its peer has left unmanaged resources running.

pub mod agreement;
mod ballot;
pub(super) mod change;
mod leaving;
mod peer;
pub mod record;
mod status;
mod witness;

pub(super) use status::not_in_force;

use agreement::{Agreement, Change, Terms};
use ballot::{Ballot, Entry, Flags};
use ha_base::ids::NodeName;
use ha_base::problem::{EVENT, IN_STATE};
use ha_base::quorum::{Holdings, PeerStanding, Standing};
use ha_base::sorted;
use ha_base::time::{Duration, Instant};
use ha_base::wire::witness::{Asker, SIZE, Stamp, Wish};
use ha_conf::ha_cf::Quorum as Settings;
use leaving::Leaving;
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
    pub agreement: Option<Agreement>,
    pub is_marked: bool,
    pub last_reset: Option<String>,
}

/// This node, and its present core process.
#[derive(Debug)]
pub(super) struct Identity {
    pub name: NodeName,
    pub uuid: [u8; 16],
    pub life: u64,
}

ha_base::record! {
    pub struct WatchdogState {
        /// The device that is open, and its driver's name for it.
        pub device: Option<String>,
        /// Why the protocol cannot rely on it.
        pub fault: Option<String>,
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum QuorumAction {
    /// Must be stored before any other action of the same event is carried out.
    Keep(Record),
    ToWitness([u8; SIZE]),
    /// Store the leave marker, which is answered with [`Quorum::marked`], or remove it.
    Mark(bool),
    /// Store or remove the agreement. This is answered with [`crate::Event::Stored`].
    Store(Option<Box<Agreement>>),
    /// The time to stop is over. The watchdog is needed only if the daemon cannot do this.
    Reset,
    /// Store or remove the reason for self-fencing, for the next boot.
    Explain(Option<String>),
}

#[derive(Debug)]
pub struct Quorum {
    terms: Terms,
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
    /// When the machine is reset, unless that has already been ordered.
    reset_at: Instant,
    is_marked: bool,
    last_reset: Option<String>,
    /// `None` until the master has reported.
    watchdog: Option<WatchdogState>,
    leaving: Leaving,
    /// Until this time, an empty node only probes the witness, so that its promise expires and the peer can take over.
    yields_until: Instant,
    /// When the last ballot was sent, and its flags.
    sent: (Instant, Flags),
    must_send: bool,
    out: Vec<QuorumAction>,
}

/// The interval at which unanswered requests are repeated.
fn retry(lease: Duration) -> Duration {
    (lease / 20).max(Duration::from_millis(4))
}

impl Quorum {
    pub(super) fn new(now: Instant, terms: Terms, me: &Identity, inherited: &Inherited) -> Self {
        let settings = &terms.settings;
        let index = settings.nodes.iter().position(|node| *node == me.name).unwrap_or(0);
        let mut record = inherited.record;
        if std::mem::replace(&mut record.settings, terms.checksum) != terms.checksum {
            let stored = inherited.agreement.iter().flat_map(|agreement| &agreement.unreliable);
            let positions = stored.filter_map(|peer| settings.nodes.iter().position(|node| node == peer));
            record.unreliable = positions.fold(0, |bits, i| bits | 1 << i);
            (record.waiver, record.confirmed) = (Waiver::None, 0);
        }
        let others = settings.nodes.iter().enumerate().filter(|(i, _)| *i != index);
        let peers = others.map(|(i, name)| {
            let mut peer = Peer::new(name.clone(), i, now + settings.delay);
            peer.is_confirmed = record.waiver == Waiver::Manual || record.confirmed >> i & 1 == 1;
            peer.is_unreliable = record.unreliable >> i & 1 == 1;
            peer
        });
        Self {
            index,
            life: me.life,
            peers: peers.collect(),
            witness: WitnessLink::new(now, settings, index == 1, Asker::new(&me.uuid, &settings.nodes)),
            holdings: Holdings {
                runs: record.guard != Guard::Idle,
                is_unmanaged: record.guard == Guard::Unprotected,
                ..Holdings::default()
            },
            record,
            kept: inherited.record,
            reason: "the previous core process had started self-fencing".to_owned(),
            reset_at: match record.guard {
                Guard::SelfFencing => record.until + settings.stop_within,
                Guard::Idle | Guard::Unprotected | Guard::Protected => Instant::NEVER,
            },
            is_marked: inherited.is_marked && settings.witness.is_some(),
            last_reset: inherited.last_reset.clone(),
            watchdog: None,
            leaving: Leaving::No,
            yields_until: now + settings.delay,
            sent: (now, Flags::default()),
            must_send: false,
            out: Vec::new(),
            terms,
        }
    }

    /// Continues under other settings. No peer counts on this node to self-fence, so a lease lasts until they have voted.
    pub(super) fn under(self, now: Instant, terms: Terms, me: &Identity) -> Self {
        let inherited = Inherited {
            record: self.record,
            agreement: None,
            is_marked: self.is_marked,
            last_reset: self.last_reset,
        };
        let mut new = Self::new(now, terms, me, &inherited);
        if self.record.has_lease(now) {
            new.record.until = now + new.settings().lease;
        }
        for old in self.peers {
            if let Some(peer) = new.peers.iter_mut().find(|peer| peer.name == old.name) {
                (peer.promised_until, peer.heard_until) = (old.promised_until, old.heard_until);
                peer.is_confirmed = old.is_confirmed;
            }
        }
        (new.holdings, new.leaving, new.kept, new.out) = (self.holdings, self.leaving, self.kept, self.out);
        new.update(now);
        new
    }

    pub fn terms(&self) -> &Terms {
        &self.terms
    }

    fn settings(&self) -> &Settings {
        &self.terms.settings
    }

    fn has_witness(&self) -> bool {
        self.settings().witness.is_some()
    }

    /// Marks the peers that are known to obey other settings.
    pub(super) fn distrust(&mut self, differs: impl Fn(&NodeName) -> bool) {
        for peer in &mut self.peers {
            peer.is_unreliable |= differs(&peer.name);
        }
    }

    pub(super) fn unreliable(&self) -> impl Iterator<Item = &NodeName> {
        self.peers
            .iter()
            .filter(|peer| peer.is_unreliable)
            .map(|peer| &peer.name)
    }

    pub(super) fn set_change(&mut self, now: Instant, change: Option<&Change>) {
        let until = now + self.settings().delay;
        for peer in &mut self.peers {
            if peer.party_since.is_some() {
                peer.promise(until);
            }
            peer.party_since = change.filter(|change| change.parties.contains(&peer.name)).map(|_| now);
            peer.is_eligible = change.is_none() || peer.party_since.is_some();
        }
    }

    /// Whether each party has voted since it could have heard of this node's goal.
    pub(super) fn parties_have_voted(&self, now: Instant) -> bool {
        let lease = self.settings().lease;
        let has_voted = |p: &Peer| (p.party_since).is_none_or(|at| p.vote(now).is_some_and(|v| v.until > at + lease));
        self.peers.iter().all(|p| has_voted(p) || self.is_absent(now, p))
    }

    /// The peers that are not certain to start nothing.
    pub(super) fn present(&self, now: Instant) -> impl Iterator<Item = &NodeName> {
        let present = self.peers.iter().filter(move |peer| !self.is_absent(now, peer));
        present.map(|peer| &peer.name)
    }

    /// One of two nodes that is merely fenced can return and get the witness's vote, without meeting this node.
    fn is_absent(&self, now: Instant, peer: &Peer) -> bool {
        self.is_fenced(now, peer) && (!self.has_witness() || self.record.waiver != Waiver::None)
    }

    pub(super) fn has_lease(&self, now: Instant) -> bool {
        self.record.has_lease(now)
    }

    pub(super) fn is_self_fencing(&self) -> bool {
        self.record.guard == Guard::SelfFencing
    }

    fn watchdog_fault(&self) -> Option<&String> {
        self.watchdog.as_ref()?.fault.as_ref()
    }

    fn has_watchdog(&self) -> bool {
        self.watchdog.is_some() && self.watchdog_fault().is_none()
    }

    /// Whether this node would self-fence.
    fn confirms(&self) -> bool {
        self.record.guard != Guard::Unprotected && !self.holdings.is_unmanaged && self.watchdog_fault().is_none()
    }

    /// The votes that a majority needs besides this node's own.
    fn votes_needed(&self) -> usize {
        let voters = self.peers.iter().filter(|peer| !peer.is_confirmed).count() + usize::from(self.has_witness());
        voters.div_ceil(2)
    }

    fn asks(&self) -> bool {
        !self.is_self_fencing() && matches!(self.leaving, Leaving::No | Leaving::Abandoning { .. })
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
        let by_nodes = votes.filter(|vote| vote.entries[peer.index].is_expired).count();
        let by_witness = self.witness.iter().filter(|w| now < w.peer_expired_until).count();
        let is_excused = peer.is_confirmed || self.record.waiver != Waiver::None;
        (is_excused && !peer.is_unreliable) || (peer.has_expired(now) && by_nodes + by_witness >= self.votes_needed())
    }

    /// Who has been in contact with the peer within the last lease time.
    fn in_contact(&self, now: Instant, peer: &Peer) -> Option<String> {
        let hears_it = |other: &&Peer| other.vote(now).is_some_and(|vote| vote.entries[peer.index].is_heard);
        if now < peer.heard_until {
            Some("this node".to_owned())
        } else if self.witness.as_ref().is_some_and(|w| w.peer_wish(now).is_some()) {
            Some("the witness".to_owned())
        } else {
            self.peers
                .iter()
                .find(hears_it)
                .map(|other| format!("node {}", other.name))
        }
    }

    pub fn standing(&self, now: Instant) -> Standing {
        let has_lease = self.record.has_lease(now);
        let peers = self.peers.iter().map(|peer| PeerStanding {
            name: peer.name.to_string(),
            is_fenced: self.is_fenced(now, peer),
            is_ready: peer.flags.is_ready,
            report: peer.vote(now).map(|vote| vote.report.clone()),
        });
        let voters = self.peers.iter().filter(|peer| peer.vote(now).is_some()).count();
        Standing {
            round: self.holdings.round,
            runs: self.holdings.runs,
            has_lease,
            may_start: has_lease && !self.is_marked && self.has_watchdog() && self.leaving == Leaving::No,
            is_self_fencing: self.is_self_fencing(),
            has_rival: self.witness.as_ref().and_then(|w| w.peer_wish(now)) == Some(Wish::VoteIfFree),
            is_essential: voters + usize::from(self.witness_responds(now)) <= self.votes_needed(),
            peers: peers.collect(),
        }
    }

    /// Whether a watchdog with this timeout may be fed at this moment.
    pub(super) fn may_feed(&self, now: Instant, timeout: Duration) -> bool {
        let grace = self.settings().stop_within.saturating_sub(timeout);
        !self.record.needs_watchdog() || self.record.has_lease(now) || now < self.record.until + grace
    }

    pub fn set_holdings(&mut self, now: Instant, holdings: Holdings) {
        if self.holdings.runs && !holdings.runs {
            self.yields_until = now + self.settings().delay + self.settings().lease;
        }
        self.must_send |= holdings.round != self.holdings.round;
        self.holdings = holdings;
        self.update(now);
    }

    pub(super) fn set_watchdog(&mut self, watchdog: Option<WatchdogState>) {
        self.watchdog = watchdog;
    }

    /// Handles the newest heartbeat of a node.
    pub(super) fn hear(&mut self, now: Instant, from: &NodeName, field: Option<&str>) {
        let Settings { lease, delay, .. } = *self.settings();
        let (has_witness, count) = (self.has_witness(), self.settings().nodes.len());
        let Some(peer) = self.peers.iter_mut().find(|peer| peer.name == *from) else {
            return;
        };
        let ballot = field.and_then(Ballot::parse);
        let is_alike = |b: &Ballot| b.settings == self.terms.checksum && b.entries.len() == count;
        if peer.is_unreliable {
            peer.promise(now + delay);
        }
        peer.take_heartbeat(
            now + lease,
            ballot.as_ref().map(|b| (b.flags, is_alike(b))),
            has_witness,
        );
        let Some(ballot) = ballot.filter(is_alike) else {
            return self.update(now);
        };
        let mine = ballot.entries[self.index];
        // A fresh quote shows that the heartbeat is not a replay, and that the peer hears this node.
        let is_fresh = mine.stamp.is_fresh(self.life, now, lease);
        if is_fresh && mine.is_vote {
            peer.take_vote(&ballot, &mine, lease);
            // A peer that is leaving still votes. It stays marked until this node votes for it, so its goodbye stands.
            if std::mem::take(&mut peer.is_confirmed) || ballot.flags.asks {
                self.record.waiver = Waiver::None;
            }
            if self.leaving == Leaving::No && std::mem::take(&mut self.is_marked) {
                // Until now, the peer may have been running under its waiver.
                peer.promise(now + delay);
                self.out.push(QuorumAction::Mark(false));
            }
        }
        if is_fresh && ballot.flags.says_goodbye && has_witness {
            (self.record.waiver, peer.is_confirmed) = (Waiver::Goodbye, false);
        }
        let votes = is_fresh && ballot.flags.asks && peer.is_eligible && self.record.waiver == Waiver::None;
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
        let Some(witness) = &mut self.witness else { return };
        witness.receive(now, self.life, packet);
        if self.record.waiver == Waiver::Manual && witness.peer_wish(now).is_some() {
            self.peers.iter_mut().for_each(|peer| peer.is_confirmed = false);
            // This reply need not be a vote.
            if !self.is_self_fencing() {
                self.record.until = now + self.settings().lease;
            }
        }
        self.update(now);
    }

    /// The administrator confirms that a node is off, and will stay off until it can reach this node. Returns `None` if it
    /// is not a voter.
    pub fn confirm_off(&mut self, now: Instant, name: &str) -> Option<Result<(), String>> {
        let i = (self.peers.iter()).position(|peer| peer.name.as_str().eq_ignore_ascii_case(name))?;
        if let Some(who) = self.in_contact(now, &self.peers[i]) {
            return Some(Err(format!("{who} is in contact with it")));
        }
        (self.peers[i].is_confirmed, self.peers[i].is_unreliable) = (true, false);
        if std::mem::take(&mut self.is_marked) {
            self.out.push(QuorumAction::Mark(false));
        }
        self.update(now);
        Some(Ok(()))
    }

    /// Begins the last step of a clean shutdown.
    pub fn leave(&mut self, now: Instant) {
        if self.leaving != Leaving::No {
            return;
        }
        let until = now + LEAVE_WITHIN;
        // A peer whose vote has not arrived yet may already have given up its waiver.
        let is_alone = self.record.waiver != Waiver::None || self.peers.iter().all(|p| now >= p.heard_until);
        self.leaving = if self.holdings.is_unmanaged && self.record.guard == Guard::Protected {
            Leaving::Abandoning { until }
        } else if self.holds() || is_alone {
            Leaving::Left { after_goodbye: false }
        } else if self.has_witness() {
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

    /// Makes a node with resources self-fence despite its lease.
    pub fn condemn(&mut self, now: Instant, reason: &str) {
        if self.record.guard == Guard::Protected {
            self.record.until = now;
            self.self_fence(reason.to_owned());
        }
    }

    fn self_fence(&mut self, reason: String) {
        let seconds = self.settings().stop_within.as_secs();
        log::error!(
            target: IN_STATE,
            "CRIT: this node is self-fencing because {reason}; it will be reset unless all resources stop within {seconds} s"
        );
        self.record.guard = Guard::SelfFencing;
        self.reset_at = self.record.until + self.settings().stop_within;
        self.out.push(QuorumAction::Explain(Some(reason.clone())));
        self.reason = reason;
    }

    fn count_votes(&mut self, now: Instant) {
        let bits =
            |is_set: fn(&Peer) -> bool| (self.peers.iter()).fold(0, |bits, p| bits | u128::from(is_set(p)) << p.index);
        (self.record.confirmed, self.record.unreliable) = (bits(|p| p.is_confirmed), bits(|p| p.is_unreliable));
        if self.peers.iter().all(|peer| peer.is_confirmed) {
            self.record.waiver = Waiver::Manual;
        } else if self.record.waiver == Waiver::Manual {
            self.record.waiver = Waiver::None;
        }
        if self.is_self_fencing() {
            return;
        }
        let of_nodes = self.peers.iter().filter_map(|peer| Some(peer.vote(now)?.until));
        let mut votes: Vec<Instant> = of_nodes.chain(self.witness.iter().map(|w| w.vote_until)).collect();
        sorted::sort_by(&mut votes, |a, b| b.cmp(a));
        let last = self.votes_needed().checked_sub(1).and_then(|i| votes.get(i));
        self.record.until = self.record.until.max(last.copied().unwrap_or_default());
    }

    /// Whether the peer would not take over from this node once that has said that its resources are unmanaged. A live peer
    /// must have heard that, and a silent one must have known of the unmanaged resources.
    fn is_released_by(&self, now: Instant, peer: &Peer) -> bool {
        let needed = match now < peer.heard_until {
            true => self.holdings.round,
            false => self.holdings.unmanaged_since,
        };
        peer.voted_round().is_some_and(|round| round >= needed) || self.is_absent(now, peer)
    }

    fn is_released(&self, now: Instant) -> bool {
        self.holdings.is_unmanaged && self.peers.iter().all(|peer| self.is_released_by(now, peer))
    }

    /// Counts the votes, and moves to the state that follows from them and from the holdings.
    fn update(&mut self, now: Instant) {
        self.count_votes(now);
        match (self.record.guard, self.holdings.fault.clone()) {
            (Guard::SelfFencing, _) if self.holdings.runs => {
                if now >= self.reset_at {
                    self.reset_at = Instant::NEVER;
                    self.out.push(QuorumAction::Reset);
                }
            }
            (Guard::SelfFencing, _) => {
                log::warn!(target: EVENT, "self-fencing is complete: all resources have stopped");
                (self.record.guard, self.reset_at) = (Guard::Idle, Instant::NEVER);
                self.out.push(QuorumAction::Explain(None));
            }
            _ if !self.holdings.runs => self.record.guard = Guard::Idle,
            (_, Some(fault)) => {
                self.record.until = now;
                self.self_fence(fault);
            }
            (Guard::Protected, None) if !self.is_released(now) => self.check_clock(now),
            _ if self.record.has_lease(now) && !self.holdings.is_unmanaged => self.record.guard = Guard::Protected,
            _ => self.record.guard = Guard::Unprotected,
        }
        if matches!(self.leaving, Leaving::Abandoning { .. }) && self.record.guard != Guard::Protected {
            self.leaving.finish();
        }
        let wish = self.wish(now);
        if let Some(witness) = &mut self.witness {
            witness.set_wish(now, wish);
        }
    }

    /// Whether the peers must answer before their next regular heartbeat, whatever the lease.
    fn is_in_a_hurry(&self) -> bool {
        matches!(self.leaving, Leaving::Goodbye { .. } | Leaving::Abandoning { .. })
            || (self.asks() && (self.holdings.claims || self.peers.iter().any(|peer| peer.party_since.is_some())))
    }

    /// A node that would not use a vote does not ask for it, because the witness's promise would block the peer.
    fn wish(&self, now: Instant) -> Wish {
        let would_start = self.holdings.is_eager && !self.is_marked && self.has_watchdog();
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
        let half = (self.settings().lease / 2).as_millis() as u64;
        Instant::from_millis(self.record.until.as_millis().saturating_sub(half))
    }

    fn flags(&self, now: Instant) -> Flags {
        let is_behind = |peer: &Peer| {
            let is_current = peer.vote(now).is_some_and(|v| v.report.round >= self.holdings.round);
            now < peer.heard_until && !peer.is_different && !is_current
        };
        let needs_votes = now >= self.low_from() || self.peers.iter().any(is_behind);
        let says_goodbye = self.leaving.says_goodbye();
        Flags {
            asks: self.asks(),
            is_urgent: says_goodbye || self.is_in_a_hurry() || (self.asks() && needs_votes),
            holds: self.holds(),
            is_ready: self.standing(now).is_ready(),
            confirms: self.confirms(),
            says_goodbye,
            has_waiver: self.record.waiver == Waiver::Goodbye,
            is_changing: false,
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
        let again = self.sent.0 + retry(self.settings().lease);
        if self.must_send {
            now
        } else if self.peers.iter().all(|peer| now >= peer.heard_until) {
            Instant::NEVER
        } else if self.sent.1.is_ready != self.standing(now).is_ready() || self.sent.1.confirms != self.confirms() {
            now
        } else if self.is_in_a_hurry() {
            again
        } else if self.asks() && now < self.record.until {
            again.max(self.low_from())
        } else {
            Instant::NEVER
        }
    }

    pub(super) fn timer(&mut self, now: Instant) {
        if now >= self.leaving.ends_at() {
            self.leaving.finish();
        }
        self.update(now);
        let stamp = self.stamp(now);
        if let Some(witness) = self.witness.as_mut().filter(|w| now >= w.ask_at) {
            self.out.push(QuorumAction::ToWitness(witness.ask(stamp)));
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
        let sends =
            self.witness
                .iter()
                .map(|w| w.ask_at)
                .chain([self.ballot_due(now), self.leaving.ends_at(), self.reset_at]);
        changes.chain(sends).min().unwrap_or(Instant::NEVER)
    }

    pub(super) fn take_actions(&mut self) -> Vec<QuorumAction> {
        if std::mem::replace(&mut self.kept, self.record) != self.record {
            self.out.insert(0, QuorumAction::Keep(self.record));
        }
        std::mem::take(&mut self.out)
    }
}
