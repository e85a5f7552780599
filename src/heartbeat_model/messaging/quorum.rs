//! The quorum protocol, which prevents two writers without a fencing device. hb_quorum(7) describes it, and
//! `tests/witness/model.pml` is its model. If you change a rule, change the model first.
//!
//! * A voter that votes for a node's stamp *promises* not to declare that node expired for the fencing delay. A voter that
//!   has just started assumes that it has made such a promise to every node.
//! * A node has a *lease* while a majority has voted for stamps that it made less than deadtime ago.
//! * If the lease of a node with resources expires, the node *self-fences*: it stops them, or is reset. The votes of
//!   all nodes that are not fenced cancel the reset. Leased addresses alone need no reset, because they expire with the lease.
//! * A node counts another as *fenced* when its own promise and those of a majority have expired. A promise does not expire
//!   while its node may not self-fence under these settings.
//! * One of two nodes that shuts down cleanly stores a *leave marker* and says goodbye. That gives its peer a *waiver*.
//! * One of three or more nodes *retires* instead. While a peer keeps its lease, the retired node's next daemon needs that
//!   peer's vote to start anything, so the peer need not wait for it.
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
pub mod parting;
mod peer;
pub(super) mod proposal;
pub mod record;
mod self_fencing;
mod status;
mod witness;

pub(super) use status::not_in_force;

use agreement::{Agreement, Change, Terms};
use ballot::{Ballot, Entry, Flags};
use ha_base::ids::NodeName;
use ha_base::quorum::{Holdings, PeerStanding, Standing};
use ha_base::sorted;
use ha_base::time::{Duration, Instant};
use ha_base::wire::witness::{Asker, SIZE, Stamp, Wish};
use ha_conf::ha_cf::Quorum as Settings;
use leaving::Leaving;
use peer::{Heartbeat, Peer};
use record::{Guard, Record, Waiver};
use self_fencing::SelfFencing;
use witness::WitnessLink;

/// The heartbeat field with the ballot.
pub(super) const FIELD: &str = "hb_vote";
const SHORTEST_RETRY: Duration = Duration::from_millis(4);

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
    self_fencing: Option<SelfFencing>,
    /// This node has a service, but the settings are still those for addresses alone.
    pub(super) awaits_settings: bool,
    is_shutting_down: bool,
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
    (lease / 20).max(SHORTEST_RETRY)
}

fn has_bit(bits: u128, position: usize) -> bool {
    (bits >> position) & 1 == 1
}

impl Quorum {
    pub(super) fn new(now: Instant, terms: Terms, me: &Identity, inherited: &Inherited) -> Self {
        let settings = &terms.settings;
        let index = settings.nodes.iter().position(|node| *node == me.name).unwrap_or(0);
        let mut record = inherited.record;
        record.is_for_addresses = settings.is_for_addresses();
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
            let mut peer = Peer::new(name.clone(), position, now, settings.delay);
            peer.is_confirmed = record.waiver == Waiver::Manual || has_bit(record.confirmed, position);
            peer.is_unreliable = has_bit(record.unreliable, position);
            peers.push(peer);
        }

        let mut quorum = Self {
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
            self_fencing: None,
            awaits_settings: false,
            is_shutting_down: false,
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
        };
        if record.guard == Guard::SelfFencing {
            quorum.self_fencing = Some(quorum.final_self_fencing("the previous core process had started self-fencing"));
        }
        quorum
    }

    /// Whether this node needs no votes, and would need none under `terms`.
    pub(super) fn keeps_waiver(&self, terms: &Terms) -> bool {
        let has_same_voters =
            terms.settings.nodes == self.settings().nodes && terms.settings.witness == self.settings().witness;
        self.record.waiver != Waiver::None && self.record.is_for_addresses && has_same_voters
    }

    /// Continues under other settings. No peer counts on this node to self-fence, so a lease lasts until they have voted.
    pub(super) fn with_terms(self, now: Instant, terms: Terms, me: &Identity) -> Self {
        let keeps_waiver = self.keeps_waiver(&terms);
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
        if keeps_waiver {
            new.record.waiver = self.record.waiver;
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
        new.is_shutting_down = self.is_shutting_down;
        new.stored_record = self.stored_record;
        new.out = self.out;
        new.update(now);
        new
    }

    pub fn terms(&self) -> &Terms {
        &self.terms
    }

    pub fn record(&self) -> Record {
        self.record
    }

    fn settings(&self) -> &Settings {
        &self.terms.settings
    }

    fn has_witness(&self) -> bool {
        self.settings().witness.is_some()
    }

    /// Marks the peers that are known to obey other settings.
    pub(super) fn distrust(&mut self, differs: impl Fn(&NodeName) -> bool) {
        // The last heartbeats of a peer that has left say nothing about resources.
        if self.record.waiver != Waiver::None {
            return;
        }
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
        if self.record.is_for_addresses {
            return None;
        }
        self.watchdog.as_ref()?.fault.as_ref()
    }

    /// Whether something would end the resources of this node if its daemon died.
    fn can_protect(&self) -> bool {
        self.watchdog.is_some()
            && self.watchdog_fault().is_none()
            && !self.awaits_settings
            && !self.holdings.has_abandoned
    }

    fn would_self_fence(&self) -> bool {
        let may_outlast_lease = self.awaits_settings && self.record.is_for_addresses && self.holdings.runs;
        self.record.guard != Guard::Unprotected
            && !self.holdings.is_unmanaged
            && self.watchdog_fault().is_none()
            && !may_outlast_lease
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

    /// Whether this node sends its heartbeats right after those of `name`, so that the votes in them are as fresh as possible.
    pub(super) fn follows(&self, name: &NodeName) -> bool {
        !self.holds() && self.peers.iter().any(|peer| peer.name == *name && peer.flags.holds)
    }

    fn is_fenced(&self, now: Instant, peer: &Peer) -> bool {
        let is_known_off = peer.is_confirmed || self.record.waiver != Waiver::None;
        if is_known_off && !peer.is_unreliable {
            return true;
        }
        peer.has_expired(now) && self.expired_promises(now, peer) >= self.votes_needed()
    }

    /// Whether this node can start resources without a report from the peer.
    fn is_out_of_service(&self, now: Instant, peer: &Peer) -> bool {
        let has_retired = peer.has_retired && peer.party_since.is_none() && self.has_lease(now);
        has_retired || self.is_fenced(now, peer)
    }

    /// The number of other voters that report that their promise to the peer has expired.
    ///
    /// A report counts only if it was made after the end of this node's last vote for the peer, which otherwise may have
    /// had a lease throughout. Only the delay for addresses is so short that an earlier report can still be valid.
    fn expired_promises(&self, now: Instant, peer: &Peer) -> usize {
        let Settings { lease, delay, .. } = *self.settings();
        let counts =
            |until: Instant| now < until && until + delay.saturating_sub(lease) / 2 >= peer.promised_until + lease;
        let by_nodes = self
            .peers
            .iter()
            .filter(|voter| voter.index != peer.index)
            .filter_map(|voter| voter.vote(now))
            .filter(|vote| vote.entries[peer.index].is_expired && counts(vote.until))
            .count();
        let by_witness = self
            .witness
            .as_ref()
            .is_some_and(|witness| counts(witness.peer_expired_until));
        by_nodes + usize::from(by_witness)
    }

    /// What the peer is currently asking of the witness, if that is known.
    fn peer_wish(&self, now: Instant) -> Option<Wish> {
        self.witness.as_ref()?.peer_wish(now)
    }

    /// If the peer does not say so itself, it is assumed to reach the witness if this node does.
    fn peer_reaches_witness(&self, now: Instant) -> bool {
        // When the witness fails, the peer may notice that up to half a lease later than this node.
        let lease = self.settings().lease;
        let noticed_by = self.witness.as_ref().map(|link| link.responds_until() + lease / 2);
        match self.peers.first().filter(|peer| peer.is_heard(now)) {
            Some(peer) if peer.flags.reaches_witness && noticed_by.is_some_and(|at| peer.heard_until > at + lease) => {
                true
            }
            Some(peer) if peer.flags.misses_witness => false,
            Some(_) | None => self.witness_responds(now),
        }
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
            is_fenced: self.is_out_of_service(now, peer),
            is_ready: peer.flags.is_ready,
            report: peer.vote(now).map(|vote| vote.report.clone()),
        });
        let voters = self.peers.iter().filter(|peer| peer.keeps_voting(now)).count();
        Standing {
            round: self.holdings.round,
            runs: self.holdings.runs,
            has_lease,
            may_start: has_lease && !self.is_marked && self.can_protect() && self.leaving == Leaving::No,
            is_self_fencing: self.self_fencing.as_ref().is_some_and(|state| now >= state.stop_at),
            stop_within_ms: self.settings().stop_within.as_millis() as u64,
            has_rival: self.peer_wish(now) == Some(Wish::VoteIfFree),
            is_essential: voters + usize::from(self.peer_reaches_witness(now)) <= self.votes_needed(),
            peers: peers.collect(),
        }
    }

    /// Whether a watchdog with this timeout may be fed at this moment.
    pub(super) fn may_feed(&self, now: Instant, timeout: Duration) -> bool {
        let grace = self.settings().stop_within.saturating_sub(timeout);
        !self.record.needs_watchdog() || self.record.has_lease(now) || now < self.record.until + grace
    }

    pub fn set_holdings(&mut self, now: Instant, holdings: Holdings) {
        let is_peer_gone = self.witness_responds(now) && self.peer_wish(now).is_none() && !self.hears_any_peer(now);
        if self.holdings.runs && !holdings.runs && !is_peer_gone {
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
        let grace = self.grace();
        let has_witness = self.has_witness();
        let node_count = self.settings().nodes.len();
        let Some(peer) = self.peers.iter_mut().find(|peer| peer.name == *from) else {
            return;
        };
        peer.heard_at = now;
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
        if own_entry.stamp.life == self.life {
            peer.watch(own_entry.stamp.at.min(now) + grace + delay);
        }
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
        peer.has_retired = is_fresh && ballot.flags.has_retired && !peer.is_unreliable;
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

    fn extend_lease(&mut self, now: Instant) {
        if !self.is_self_fencing() {
            self.record.until = self.record.until.max(self.majority_until(now));
        }
    }

    /// The last moment at which a majority of the votes is valid.
    fn majority_until(&self, now: Instant) -> Instant {
        let Some(last_needed) = self.votes_needed().checked_sub(1) else {
            return Instant::default();
        };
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
        expiries.get(last_needed).copied().unwrap_or_default()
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
        if !self.has_lease(now) {
            self.peers.iter_mut().for_each(|peer| peer.has_retired = false);
        }
        self.extend_lease(now);
        self.keep_watch(now);
        self.update_guard(now);
        self.continue_leaving(now);
        let wish = self.wish(now);
        if let Some(witness) = &mut self.witness {
            witness.set_wish(now, wish);
            for peer in self.peers.iter().filter(|peer| now < peer.promised_until) {
                witness.ask_at = witness.ask_at.min(peer.promised_until);
            }
        }
    }

    fn update_guard(&mut self, now: Instant) {
        if self.is_self_fencing() {
            self.continue_self_fencing(now);
        } else if !self.holdings.runs {
            self.record.guard = Guard::Idle;
        } else if let Some(fault) = self.holdings.fault.clone() {
            self.self_fence_for(now, &fault);
        } else if self.record.guard == Guard::Protected && !self.is_released(now) {
            self.check_clock(now);
        } else if self.record.has_lease(now) && !self.holdings.is_unmanaged {
            self.record.guard = Guard::Protected;
        } else {
            self.record.guard = Guard::Unprotected;
        }
    }

    /// Whether the peers must answer before their next regular heartbeat, whatever the lease.
    fn needs_prompt_reply(&self, now: Instant) -> bool {
        if self.seeks_cancellation(now) || matches!(self.leaving, Leaving::Goodbye { .. } | Leaving::Abandoning { .. })
        {
            return true;
        }
        let is_changing = self.peers.iter().any(|peer| peer.party_since.is_some());
        self.asks() && (self.holdings.claims || is_changing)
    }

    /// A node that would not use a vote does not ask for it, because the witness's promise would block the peer.
    fn wish(&self, now: Instant) -> Wish {
        let would_start = self.holdings.is_eager && !self.is_marked && self.can_protect();
        if self.seeks_cancellation(now) && !self.hears_any_peer(now) {
            Wish::VoteIfFree
        } else if !self.asks() || self.holdings.is_unreachable {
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
            asks: self.asks() || self.seeks_cancellation(now),
            is_urgent: says_goodbye || self.needs_prompt_reply(now) || (self.asks() && needs_votes),
            holds: self.holds(),
            is_ready: self.standing(now).is_ready(),
            would_self_fence: self.would_self_fence(),
            says_goodbye,
            has_waiver: self.record.waiver == Waiver::Goodbye,
            is_shutting_down: self.is_shutting_down,
            has_retired: self.leaving.is_final() && !self.holds() && !self.has_witness(),
            reaches_witness: self.witness_responds(now),
            misses_witness: self.has_witness() && !self.witness_responds(now),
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
            || self.sent_flags.would_self_fence != self.would_self_fence()
            || self.sent_flags.asks != self.flags(now).asks;
        let retry_at = self.sent_at + retry_interval(self.settings().lease);
        if has_changed {
            now
        } else if self.needs_prompt_reply(now) {
            retry_at
        } else if self.asks() && now < self.record.until {
            // The last attempts are closer together, so that little of the lease goes unused.
            let halfway = self.sent_at + ((self.record.until - self.sent_at) / 2).max(SHORTEST_RETRY);
            retry_at.min(halfway).max(self.renewal_due())
        } else {
            Instant::NEVER
        }
    }

    pub(super) fn timer(&mut self, now: Instant) {
        self.update(now);
        if now >= self.leaving.ends_at() {
            self.leaving.finish();
        }
        let stamp = self.stamp(now);
        if let Some(witness) = &mut self.witness
            && now >= witness.ask_at
        {
            self.out.push(QuorumAction::ToWitness(witness.ask(stamp)));
        }
    }

    /// The next time at which something must be sent, or the standing changes without an event.
    pub(super) fn deadline(&self, now: Instant) -> Instant {
        let mut deadline = self.ballot_due(now).min(self.leaving.ends_at());
        if let Some(state) = &self.self_fencing {
            deadline = deadline.min(if now < state.stop_at {
                state.stop_at
            } else {
                state.reset_at
            });
        }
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
