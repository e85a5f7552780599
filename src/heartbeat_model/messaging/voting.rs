//! The message layer's part in the quorum protocol: it owns the state machine, and its heartbeats carry the ballots.

use super::layer::Messaging;
use super::quorum::record::{Guard, Record};
use super::quorum::{FIELD, Inherited, Quorum, QuorumAction};
use ha_base::ids::NodeName;
use ha_base::msg::Message;
use ha_base::time::{Instant, Now};

#[derive(Debug)]
pub(super) struct Voting {
    pub quorum: Option<Quorum>,
    watchdog_fault: Option<String>,
    /// The protocol has been switched off, and its record has not been cleared yet.
    has_ended: bool,
}

impl Default for Voting {
    fn default() -> Self {
        Self {
            quorum: None,
            watchdog_fault: Some("it has not been opened".to_owned()),
            has_ended: false,
        }
    }
}

impl Messaging {
    pub fn quorum(&self) -> Option<&Quorum> {
        self.voting.quorum.as_ref()
    }

    pub fn quorum_mut(&mut self) -> Option<&mut Quorum> {
        self.voting.quorum.as_mut()
    }

    /// Starts, changes or ends the protocol according to `cf`. `inherited` is `None` after a reload.
    pub(super) fn configure_quorum(&mut self, now: Instant, inherited: Option<Inherited>) {
        if let Some(old) = &mut self.voting.quorum
            && !old.announce(now, self.cf.quorum.as_ref())
        {
            return;
        }
        let old = self.voting.quorum.take();
        let Some(settings) = self.cf.quorum.clone() else {
            self.voting.has_ended |= old.is_some();
            return;
        };
        // The generation makes the life unique even if the seed is not.
        let life = self.random.draw() ^ self.generation.0;
        let mut quorum = match (old, inherited) {
            (Some(old), _) => old.reconfigured(now, settings, &self.me, life),
            (None, Some(inherited)) => Quorum::new(now, settings, &self.me, life, inherited),
            (None, None) => {
                // Anything may be running until the resource manager has reported.
                let mut inherited = Inherited::default();
                inherited.record.guard = Guard::Unprotected;
                Quorum::new(now, settings, &self.me, life, inherited).switched_on()
            }
        };
        quorum.set_watchdog_fault(self.voting.watchdog_fault.clone());
        self.voting.quorum = Some(quorum);
    }

    /// Handles the ballot in the newest heartbeat of a node.
    pub(super) fn take_ballot(&mut self, now: Instant, from: &NodeName, heartbeat: &Message) {
        let Some(quorum) = &mut self.voting.quorum else { return };
        quorum.hear(now, from, heartbeat.get(FIELD));
        if quorum.may_change() {
            self.configure_quorum(now, None);
        }
    }

    pub fn set_watchdog_fault(&mut self, fault: Option<String>) {
        if let Some(quorum) = &mut self.voting.quorum {
            quorum.set_watchdog_fault(fault.clone());
        }
        self.voting.watchdog_fault = fault;
    }

    /// Also sends an extra heartbeat if the protocol needs one.
    pub fn take_quorum_actions(&mut self, now: Now) -> Vec<QuorumAction> {
        if self
            .quorum()
            .is_some_and(|quorum| now.mono >= quorum.ballot_due(now.mono))
        {
            self.heartbeat(now);
        }
        match &mut self.voting.quorum {
            Some(quorum) => quorum.take_actions(now.mono),
            None if std::mem::take(&mut self.voting.has_ended) => vec![QuorumAction::Keep(Record::default())],
            None => Vec::new(),
        }
    }
}
