//! The message layer's part in the quorum protocol: it owns the state machines, and its heartbeats carry their fields.

use super::layer::Messaging;
use super::quorum::agreement::{Agreement, Terms};
use super::quorum::change::{self, Negotiation, Position, Step};
use super::quorum::proposal::{self, Proposal};
use super::quorum::record::{Guard, Record};
use super::quorum::{FIELD, Identity, Inherited, Quorum, QuorumAction, WatchdogState};
use ha_base::ids::NodeName;
use ha_base::msg::Message;
use ha_base::status::quorum as shown;
use ha_base::time::{Duration, Instant, Now};
use ha_conf::ha_cf::quorum::watchdog_timeout;

#[derive(Debug, Default)]
pub(super) struct Voting {
    /// Present while settings are in force.
    quorum: Option<Quorum>,
    negotiation: Negotiation,
    proposal: Proposal,
    /// The field about a change in the last heartbeat.
    sent: Option<String>,
    watchdog: Option<WatchdogState>,
    out: Vec<QuorumAction>,
}

impl Messaging {
    pub fn quorum(&self) -> Option<&Quorum> {
        self.voting.quorum.as_ref()
    }

    pub fn quorum_mut(&mut self) -> Option<&mut Quorum> {
        self.voting.quorum.as_mut()
    }

    fn identity(&mut self) -> Identity {
        Identity {
            name: self.me.clone(),
            uuid: self.uuid,
            // The generation makes the life unique even if the seed is not.
            life: self.random.draw() ^ self.generation.0,
        }
    }

    pub(super) fn begin_voting(&mut self, now: Instant, inherited: &Inherited) {
        let agreed = inherited.agreement.as_ref();
        let terms = agreed.map(|agreement| agreement.in_force(inherited.record.settings).clone());
        self.voting.negotiation = Negotiation::new(agreed.cloned());
        self.set_only_addresses(self.cf.has_only_addresses);
        if let Some(terms) = terms.or_else(|| self.voting.negotiation.wanted.clone()) {
            let quorum = Quorum::new(now, terms, &self.identity(), inherited);
            self.install(now, quorum);
        } else if inherited.record != Record::default() {
            self.voting.out.push(QuorumAction::Keep(Record::default()));
        }
        self.voting.sent = self.change_field();
    }

    /// Call this when `cf` has changed.
    pub(super) fn propose_settings(&mut self) {
        self.voting.negotiation.wanted = self
            .voting
            .proposal
            .terms(&self.cf, self.voting.negotiation.agreement());
    }

    /// Records whether everything that this node runs or may start is a leased address.
    pub fn set_only_addresses(&mut self, has_only_addresses: bool) {
        if self.voting.proposal.report(&self.me, has_only_addresses) {
            self.propose_settings();
        }
    }

    fn install(&mut self, now: Instant, mut quorum: Quorum) {
        let negotiation = &self.voting.negotiation;
        let terms = quorum.terms().clone();
        quorum.set_watchdog(self.voting.watchdog.clone());
        let change = negotiation.agreement().and_then(|agreement| agreement.change.as_ref());
        quorum.set_change(now, change);
        quorum.distrust(|node| negotiation.differs(now, node, &terms));
        self.voting.quorum = Some(quorum);
    }

    /// Takes the steps of a change that have become possible.
    pub fn negotiate(&mut self, now: Instant) {
        while let Some(step) = self.voting.negotiation.step(now, self.voting.quorum.as_ref()) {
            match step {
                Step::Store(agreement) => self.voting.out.push(QuorumAction::Store(agreement)),
                Step::Obey(terms) => self.obey(now, terms.map(|terms| *terms)),
            }
        }
        if let Some(quorum) = &mut self.voting.quorum {
            let has_address_terms =
                quorum.terms().settings.is_for_addresses() || self.voting.negotiation.has_address_terms();
            quorum.awaits_settings = has_address_terms && !self.voting.proposal.has_only_addresses(&self.me);
        }
    }

    fn obey(&mut self, now: Instant, terms: Option<Terms>) {
        let old = self.voting.quorum.take();
        let Some(terms) = terms else {
            log::info!("quorum: the protocol is not in force");
            self.voting.out.push(QuorumAction::Keep(Record::default()));
            return;
        };
        log::info!("quorum: the settings in ha.cf are in force");
        let me = self.identity();
        let quorum = match old {
            Some(old) => old.with_terms(now, terms, &me),
            None => {
                // Anything may be running until the resource manager has reported.
                let mut inherited = Inherited::default();
                inherited.record.guard = Guard::Unprotected;
                Quorum::new(now, terms, &me, &inherited)
            }
        };
        self.install(now, quorum);
    }

    /// The answer to [`QuorumAction::Store`].
    pub fn agreement_stored(&mut self, now: Instant, agreement: Option<Box<Agreement>>) {
        if !self.voting.negotiation.stored(agreement) {
            return;
        }
        self.propose_settings();
        match (self.voting.negotiation.agreement(), &mut self.voting.quorum) {
            (Some(agreement), Some(quorum)) => quorum.set_change(now, agreement.change.as_ref()),
            _ => self.obey(now, None),
        }
    }

    /// Handles the newest heartbeat of a node.
    pub(super) fn take_ballot(&mut self, now: Instant, from: &NodeName, heartbeat: &Message) {
        if *from == self.me {
            return;
        }
        if self
            .voting
            .proposal
            .report(from, heartbeat.get(proposal::FIELD).is_some())
        {
            self.propose_settings();
        }
        let position = Position::read(heartbeat.get(FIELD), heartbeat.get(change::FIELD));
        self.voting.negotiation.hear(from, position, now + self.cf.deadtime);
        if let Some(quorum) = &mut self.voting.quorum {
            quorum.hear(now, from, heartbeat.get(FIELD));
        }
    }

    fn change_field(&self) -> Option<String> {
        self.voting.negotiation.field(self.quorum())
    }

    pub(super) fn add_ballot(&mut self, now: Instant, heartbeat: &mut Message) {
        if let Some(quorum) = self.quorum_mut() {
            heartbeat.set(FIELD, quorum.ballot(now));
        }
        if self.has_voters() && self.voting.proposal.has_only_addresses(&self.me) {
            heartbeat.set(proposal::FIELD, "1");
        }
        self.voting.sent = self.change_field();
        if let Some(field) = &self.voting.sent {
            heartbeat.set(change::FIELD, field.as_str());
        }
    }

    pub fn set_watchdog(&mut self, watchdog: WatchdogState) {
        if let Some(quorum) = &mut self.voting.quorum {
            quorum.set_watchdog(Some(watchdog.clone()));
        }
        self.voting.watchdog = Some(watchdog);
    }

    /// The timeout that the master gives the watchdog.
    fn watchdog_timeout(&self) -> Duration {
        match self.voting.negotiation.agreement() {
            Some(agreement) => agreement.watchdog(),
            None => watchdog_timeout(self.cf.deadtime),
        }
    }

    /// Under the protocol, the watchdog runs only while other nodes rely on it.
    pub fn needs_watchdog(&self) -> bool {
        self.quorum().is_none_or(|quorum| quorum.record().needs_watchdog())
    }

    pub fn may_feed(&self, now: Instant) -> bool {
        self.quorum()
            .is_none_or(|quorum| quorum.may_feed(now, self.watchdog_timeout()))
    }

    /// Each heartbeat feeds the watchdog, and the keepalive in ha.cf may be too long for the settings in force.
    fn feeding_due(&self) -> Instant {
        let timeout = self.watchdog_timeout();
        if timeout < watchdog_timeout(self.cf.deadtime) {
            self.last_heartbeat + timeout / 4
        } else {
            Instant::NEVER
        }
    }

    pub(super) fn voting_due(&self) -> Instant {
        let of_quorum = self
            .quorum()
            .map_or(Instant::NEVER, |quorum| quorum.deadline(self.last_turn));
        of_quorum
            .min(self.voting.negotiation.deadline())
            .min(self.feeding_due())
    }

    /// Also sends an extra heartbeat if the protocol needs one.
    pub fn take_quorum_actions(&mut self, now: Now) -> Vec<QuorumAction> {
        let ballot_due = self
            .quorum()
            .map_or(Instant::NEVER, |quorum| quorum.ballot_due(now.mono));
        if now.mono >= ballot_due.min(self.feeding_due()) || self.voting.sent != self.change_field() {
            self.heartbeat(now);
        }
        let mut actions = std::mem::take(&mut self.voting.out);
        if let Some(quorum) = self.quorum_mut() {
            actions.extend(quorum.take_actions());
        }
        actions
    }

    /// Whether the protocol is configured or in force.
    pub(super) fn has_voters(&self) -> bool {
        self.cf.quorum.is_some() || self.quorum().is_some()
    }

    pub fn quorum_status(&self, now: Instant) -> Option<shown::Quorum> {
        let negotiation = &self.voting.negotiation;
        let Some(quorum) = self.quorum() else {
            let dissenters = negotiation.dissenters().map(ToString::to_string).collect();
            return Some(super::quorum::not_in_force(self.cf.quorum.as_ref()?, dissenters));
        };
        let is_outdated = negotiation.wanted.as_ref() != Some(quorum.terms());
        let mut pending = self.pending_nodes(now, quorum.present(now), is_outdated);
        if pending.is_empty() {
            // The new settings may lack a majority without the nodes that they add.
            let listed = self.cf.quorum.iter().flat_map(|settings| &settings.nodes);
            pending = self.pending_nodes(now, listed.filter(|node| **node != self.me), is_outdated);
        }
        Some(shown::Quorum {
            outdated: is_outdated,
            pending,
            ..quorum.status(now)
        })
    }

    /// Those of `nodes` that are not known to have the same settings in ha.cf. A dead node matters only if this node's
    /// settings have yet to come into force.
    fn pending_nodes<'a>(
        &self,
        now: Instant,
        nodes: impl Iterator<Item = &'a NodeName>,
        is_outdated: bool,
    ) -> Vec<String> {
        let negotiation = &self.voting.negotiation;
        nodes
            .filter(|node| !negotiation.wants_the_same(now, node))
            .filter(|node| is_outdated || negotiation.is_alive(now, node))
            .map(ToString::to_string)
            .collect()
    }
}
