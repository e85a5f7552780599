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
use peer::{Heartbeat, Peer};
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
    /// The record as it was last stored.
    stored_record: Record,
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
    sent_at: Instant,
    sent_flags: Flags,
    must_send: bool,
    out: Vec<QuorumAction>,
}

/// The interval at which unanswered requests are repeated.
fn retry_interval(lease: Duration) -> Duration {
    (lease / 20).max(Duration::from_millis(4))
}

fn has_bit(bits: u128, position: usize) -> bool {
    (bits >> position) & 1 == 1
}

impl Quorum {
    pub(super) fn new(now: Instant, terms: Terms, me: &Identity, inherited: &Inherited) -> Self {
        let settings = &terms.settings;
        let index = settings.nodes.iter().position(|node| *node == me.name).unwrap_or(0);
        let mut record = inherited.record;
        if record.settings != terms.checksum {
            record.settings = terms.checksum;
            record.waiver = Waiver::None;
            record.confirmed = 0;
            record.unreliable = 0;
            for name in inherited.agreement.iter().flat_map(|agreement| &agreement.unreliable) {
                if let Some(position) = settings.nodes.iter().position(|node| node == name) {
                    record.unreliable |= 1 << position;
                }
            }
        }

        let mut peers = Vec::new();
        for (position, name) in settings.nodes.iter().enumerate() {
            if position == index {
                continue;
            }
            let mut peer = Peer::new(name.clone(), position, now + settings.delay);
            peer.is_confirmed = record.waiver == Waiver::Manual || has_bit(record.confirmed, position);
            peer.is_unreliable = has_bit(record.unreliable, position);
            peers.push(peer);
        }

        Self {
            index,
            life: me.life,
            peers,
            witness: WitnessLink::new(now, settings, index == 1, Asker::new(&me.uuid, &settings.nodes)),
            holdings: Holdings {
                runs: record.guard != Guard::Idle,
                is_unmanaged: record.guard == Guard::Unprotected,
                ..Holdings::default()
            },
            record,
            stored_record: inherited.record,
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
            sent_at: now,
            sent_flags: Flags::default(),
            must_send: false,
            out: Vec::new(),
            terms,
        }
    }

    /// Continues under other settings. No peer counts on this node to self-fence, so a lease lasts until they have voted.
    pub(super) fn with_terms(self, now: Instant, terms: Terms, me: &Identity) -> Self {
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
                peer.promised_until = old.promised_until;
                peer.heard_until = old.heard_until;
                peer.is_confirmed = old.is_confirmed;
            }
        }
        new.holdings = self.holdings;
        new.leaving = self.leaving;
        new.stored_record = self.stored_record;
        new.out = self.out;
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
            let is_party = change.is_some_and(|change| change.parties.contains(&peer.name));
            peer.party_since = if is_party { Some(now) } else { None };
            peer.is_eligible = change.is_none() || is_party;
        }
    }

    /// Whether each party has voted since it could have heard of this node's goal.
    pub(super) fn parties_have_voted(&self, now: Instant) -> bool {
        let lease = self.settings().lease;
        for peer in &self.peers {
            let Some(since) = peer.party_since else { continue };
            let has_voted = peer.vote(now).is_some_and(|vote| vote.until > since + lease);
            if !has_voted && !self.is_absent(now, peer) {
                return false;
            }
        }
        true
    }

    /// The peers that might start resources.
    pub(super) fn present(&self, now: Instant) -> impl Iterator<Item = &NodeName> {
        self.peers
            .iter()
            .filter(move |peer| !self.is_absent(now, peer))
            .map(|peer| &peer.name)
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

    fn would_self_fence(&self) -> bool {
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
        let is_known_off = peer.is_confirmed || self.record.waiver != Waiver::None;
        if is_known_off && !peer.is_unreliable {
            return true;
        }
        peer.has_expired(now) && self.expired_promises(now, peer) >= self.votes_needed()
    }

    /// The number of other voters that report that their promise to the peer has expired.
    fn expired_promises(&self, now: Instant, peer: &Peer) -> usize {
        let by_nodes = self
            .peers
            .iter()
            .filter(|voter| voter.index != peer.index)
            .filter_map(|voter| voter.vote(now))
            .filter(|vote| vote.entries[peer.index].is_expired)
            .count();
        let by_witness = self
            .witness
            .as_ref()
            .is_some_and(|witness| now < witness.peer_expired_until);
        by_nodes + usize::from(by_witness)
    }

    /// What the peer is currently asking of the witness, if that is known.
    fn peer_wish(&self, now: Instant) -> Option<Wish> {
        self.witness.as_ref()?.peer_wish(now)
    }

    fn hears_any_peer(&self, now: Instant) -> bool {
        self.peers.iter().any(|peer| peer.is_heard(now))
    }

    /// Who has been in contact with the peer within the last lease time.
    fn in_contact(&self, now: Instant, peer: &Peer) -> Option<String> {
        if peer.is_heard(now) {
            return Some("this node".to_owned());
        }
        if self.peer_wish(now).is_some() {
            return Some("the witness".to_owned());
        }
        for voter in &self.peers {
            if voter.vote(now).is_some_and(|vote| vote.entries[peer.index].is_heard) {
                return Some(format!("node {}", voter.name));
            }
        }
        None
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
            has_rival: self.peer_wish(now) == Some(Wish::VoteIfFree),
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
        let has_witness = self.has_witness();
        let node_count = self.settings().nodes.len();
        let Some(peer) = self.peers.iter_mut().find(|peer| peer.name == *from) else {
            return;
        };
        if peer.is_unreliable {
            peer.promise(now + delay);
        }

        let Some(ballot) = field.and_then(Ballot::parse) else {
            peer.take_heartbeat(now + lease, Heartbeat::NoBallot, has_witness);
            self.update(now);
            return;
        };
        if ballot.settings != self.terms.checksum || ballot.entries.len() != node_count {
            peer.take_heartbeat(now + lease, Heartbeat::OtherSettings(ballot.flags), has_witness);
            self.update(now);
            return;
        }
        peer.take_heartbeat(now + lease, Heartbeat::SameSettings(ballot.flags), has_witness);

        let own_entry = ballot.entries[self.index];
        // A fresh quote shows that the heartbeat is not a replay, and that the peer hears this node.
        let is_fresh = own_entry.stamp.is_fresh(self.life, now, lease);
        if is_fresh && own_entry.is_vote {
            peer.take_vote(&ballot, &own_entry, lease);
            // A peer that is leaving still votes. It stays marked until this node votes for it, so its goodbye stands.
            if peer.is_confirmed || ballot.flags.asks {
                self.record.waiver = Waiver::None;
            }
            peer.is_confirmed = false;
            if self.leaving == Leaving::No && self.is_marked {
                self.is_marked = false;
                // Until now, the peer may have been running under its waiver.
                peer.promise(now + delay);
                self.out.push(QuorumAction::Mark(false));
            }
        }
        if is_fresh && ballot.flags.says_goodbye && has_witness {
            self.record.waiver = Waiver::Goodbye;
            peer.is_confirmed = false;
        }

        let may_vote = peer.is_eligible && self.record.waiver == Waiver::None;
        let gives_vote = is_fresh && ballot.flags.asks && may_vote;
        if gives_vote {
            peer.promise(now + delay);
        }
        self.must_send |= peer.take_request(now, &ballot, gives_vote, retry_interval(lease));
        if is_fresh && ballot.flags.has_waiver && matches!(self.leaving, Leaving::Goodbye { .. }) {
            self.leaving.finish();
        }
        self.update(now);
    }

    pub fn hear_witness(&mut self, now: Instant, packet: &[u8]) {
        let Some(witness) = &mut self.witness else { return };
        witness.receive(now, self.life, packet);
        if self.record.waiver == Waiver::Manual && witness.peer_wish(now).is_some() {
            for peer in &mut self.peers {
                peer.is_confirmed = false;
            }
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
        let position = self
            .peers
            .iter()
            .position(|peer| peer.name.as_str().eq_ignore_ascii_case(name))?;
        if let Some(voter) = self.in_contact(now, &self.peers[position]) {
            return Some(Err(format!("{voter} is in contact with it")));
        }
        let peer = &mut self.peers[position];
        peer.is_confirmed = true;
        peer.is_unreliable = false;
        if self.is_marked {
            self.is_marked = false;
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
        let is_alone = self.record.waiver != Waiver::None || !self.hears_any_peer(now);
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
            self.leaving = Leaving::Goodbye { until };
            self.must_send = true;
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

    /// Copies the state of the peers into the record.
    fn record_peers(&mut self) {
        self.record.confirmed = 0;
        self.record.unreliable = 0;
        for peer in &self.peers {
            self.record.confirmed |= u128::from(peer.is_confirmed) << peer.index;
            self.record.unreliable |= u128::from(peer.is_unreliable) << peer.index;
        }
        if self.peers.iter().all(|peer| peer.is_confirmed) {
            self.record.waiver = Waiver::Manual;
        } else if self.record.waiver == Waiver::Manual {
            self.record.waiver = Waiver::None;
        }
    }

    /// Extends the lease to the last moment at which a majority of the votes is valid.
    fn extend_lease(&mut self, now: Instant) {
        let needed = self.votes_needed();
        if self.is_self_fencing() || needed == 0 {
            return;
        }
        let mut expiries: Vec<Instant> = self
            .peers
            .iter()
            .filter_map(|peer| peer.vote(now))
            .map(|vote| vote.until)
            .collect();
        if let Some(witness) = &self.witness {
            expiries.push(witness.vote_until);
        }
        sorted::sort_by(&mut expiries, |a, b| b.cmp(a));
        if let Some(&until) = expiries.get(needed - 1) {
            self.record.until = self.record.until.max(until);
        }
    }

    /// Whether the peer knows that it must not take over this node's unmanaged resources. A live peer must have voted in the
    /// current round, and a silent peer at any time since the resources became unmanaged.
    fn is_released_by(&self, now: Instant, peer: &Peer) -> bool {
        let needed = if peer.is_heard(now) {
            self.holdings.round
        } else {
            self.holdings.unmanaged_since
        };
        peer.voted_round().is_some_and(|round| round >= needed) || self.is_absent(now, peer)
    }

    fn is_released(&self, now: Instant) -> bool {
        self.holdings.is_unmanaged && self.peers.iter().all(|peer| self.is_released_by(now, peer))
    }

    /// Counts the votes, and moves to the state that follows from them and from the holdings.
    fn update(&mut self, now: Instant) {
        self.record_peers();
        self.extend_lease(now);
        self.update_guard(now);
        if matches!(self.leaving, Leaving::Abandoning { .. }) && self.record.guard != Guard::Protected {
            self.leaving.finish();
        }
        let wish = self.wish(now);
        if let Some(witness) = &mut self.witness {
            witness.set_wish(now, wish);
        }
    }

    fn update_guard(&mut self, now: Instant) {
        if self.is_self_fencing() {
            self.continue_self_fencing(now);
        } else if !self.holdings.runs {
            self.record.guard = Guard::Idle;
        } else if let Some(fault) = self.holdings.fault.clone() {
            self.record.until = now;
            self.self_fence(fault);
        } else if self.record.guard == Guard::Protected && !self.is_released(now) {
            self.check_clock(now);
        } else if self.record.has_lease(now) && !self.holdings.is_unmanaged {
            self.record.guard = Guard::Protected;
        } else {
            self.record.guard = Guard::Unprotected;
        }
    }

    fn continue_self_fencing(&mut self, now: Instant) {
        if !self.holdings.runs {
            log::warn!(target: EVENT, "self-fencing is complete: all resources have stopped");
            self.record.guard = Guard::Idle;
            self.reset_at = Instant::NEVER;
            self.out.push(QuorumAction::Explain(None));
        } else if now >= self.reset_at {
            self.reset_at = Instant::NEVER;
            self.out.push(QuorumAction::Reset);
        }
    }

    /// Whether the peers must answer before their next regular heartbeat, whatever the lease.
    fn needs_prompt_reply(&self) -> bool {
        if matches!(self.leaving, Leaving::Goodbye { .. } | Leaving::Abandoning { .. }) {
            return true;
        }
        let is_changing = self.peers.iter().any(|peer| peer.party_since.is_some());
        self.asks() && (self.holdings.claims || is_changing)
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
    fn renewal_due(&self) -> Instant {
        let half = (self.settings().lease / 2).as_millis() as u64;
        Instant::from_millis(self.record.until.as_millis().saturating_sub(half))
    }

    fn flags(&self, now: Instant) -> Flags {
        let lacks_vote = self.peers.iter().any(|peer| peer.owes_vote(now, self.holdings.round));
        let needs_votes = now >= self.renewal_due() || lacks_vote;
        let says_goodbye = self.leaving.says_goodbye();
        Flags {
            asks: self.asks(),
            is_urgent: says_goodbye || self.needs_prompt_reply() || (self.asks() && needs_votes),
            holds: self.holds(),
            is_ready: self.standing(now).is_ready(),
            would_self_fence: self.would_self_fence(),
            says_goodbye,
            has_waiver: self.record.waiver == Waiver::Goodbye,
            is_changing: false,
        }
    }

    /// The field for a heartbeat that is sent now.
    pub(super) fn ballot(&mut self, now: Instant) -> String {
        let mut entries: Vec<Entry> = self.peers.iter().map(|peer| peer.entry(now)).collect();
        entries.insert(self.index, Entry::default());
        self.sent_flags = self.flags(now);
        self.sent_at = now;
        self.must_send = false;
        let ballot = Ballot {
            settings: self.record.settings,
            flags: self.sent_flags,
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
        if self.must_send {
            return now;
        }
        if !self.hears_any_peer(now) {
            return Instant::NEVER;
        }
        let has_changed = self.sent_flags.is_ready != self.standing(now).is_ready()
            || self.sent_flags.would_self_fence != self.would_self_fence();
        let retry_at = self.sent_at + retry_interval(self.settings().lease);
        if has_changed {
            now
        } else if self.needs_prompt_reply() {
            retry_at
        } else if self.asks() && now < self.record.until {
            retry_at.max(self.renewal_due())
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
        if let Some(witness) = &mut self.witness
            && now >= witness.ask_at
        {
            self.out.push(QuorumAction::ToWitness(witness.ask(stamp)));
        }
    }

    /// The next time at which something must be sent, or the standing changes without an event.
    pub(super) fn deadline(&self, now: Instant) -> Instant {
        let mut deadline = self.ballot_due(now).min(self.leaving.ends_at()).min(self.reset_at);
        if let Some(witness) = &self.witness {
            deadline = deadline.min(witness.ask_at);
        }
        self.expiries(now).filter(|at| *at > now).fold(deadline, Instant::min)
    }

    /// The times at which the lease, a promise or a vote expires, or a voter counts as silent. Some may have passed.
    fn expiries(&self, now: Instant) -> impl Iterator<Item = Instant> {
        let of_peers = self.peers.iter().flat_map(move |peer| {
            let vote_until = peer.vote(now).map_or(now, |vote| vote.until);
            [peer.promised_until, peer.heard_until, vote_until]
        });
        let of_witness = self
            .witness
            .iter()
            .flat_map(|witness| [witness.peer_expired_until, witness.responds_until()]);
        of_peers.chain(of_witness).chain([self.record.until, self.yields_until])
    }

    pub(super) fn take_actions(&mut self) -> Vec<QuorumAction> {
        if self.stored_record != self.record {
            self.stored_record = self.record;
            self.out.insert(0, QuorumAction::Keep(self.record));
        }
        std::mem::take(&mut self.out)
    }
}
