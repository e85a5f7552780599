//! Connects the quorum protocol to the resource manager, which is either the groups or crmd.

use crate::messaging::quorum::Quorum;
use crate::{Action, Daemon};
use ha_base::json::Typed;
use ha_base::msg::request::{self, field};
use ha_base::msg::{Message, fields};
use ha_base::time::{Instant, Now};
use ha_conf::ha_cf::Witness;

impl Daemon {
    pub fn needs_watchdog(&self) -> bool {
        self.messaging.needs_watchdog()
    }

    /// Whether the watchdog may be fed at this moment.
    pub fn may_feed(&self, now: Instant) -> bool {
        self.messaging.may_feed(now)
    }

    /// Whether [`crate::Event::Leave`] has been carried out, so that the process may exit.
    pub fn has_left(&self) -> bool {
        self.messaging.quorum().is_none_or(|quorum| quorum.has_left())
    }

    /// The witness of the settings that are in force.
    pub fn witness(&self) -> Option<&Witness> {
        self.messaging.quorum()?.terms().settings.witness.as_ref()
    }

    pub(crate) fn with_quorum(&mut self, change: impl FnOnce(&mut Quorum)) {
        if let Some(quorum) = self.messaging.quorum_mut() {
            change(quorum);
        }
    }

    /// Gives the resource manager the current standing.
    pub(crate) fn share_standing(&mut self, now: Now) {
        let cf = self.messaging.cf();
        let has_only_addresses = cf.quorum.is_some() && cf.has_only_addresses && self.groups.has_only_leases();
        self.messaging.set_only_addresses(has_only_addresses);
        self.messaging.negotiate(now.mono);
        let responds = self
            .messaging
            .quorum()
            .is_some_and(|quorum| quorum.witness_responds(now.mono));
        if responds != self.witness_responds {
            self.witness_responds = responds;
            self.news += 1;
        }
        let standing = self.messaging.quorum().map(|quorum| quorum.standing(now.mono));
        if standing == self.standing {
            return;
        }
        self.news += 1;
        self.standing.clone_from(&standing);
        self.groups.set_standing(now, standing);
        self.send_standing(now);
    }

    /// Tells the resource manager on which interfaces this node is cut off.
    pub(crate) fn share_lost_networks(&mut self, now: Now) {
        let lost = self.messaging.lost_networks(now.mono);
        if lost != self.lost_networks {
            self.news += 1;
            self.groups.set_lost_networks(now, &lost);
            self.lost_networks = lost;
            self.send_standing(now);
        }
    }

    pub(crate) fn send_standing(&mut self, now: Now) {
        if self.messaging.cf().crm {
            let event = Message::new(request::STANDING)
                .with(fields::TO_ID, "crmd")
                .with(field::JSON, self.standing.to_json().to_string())
                .with(field::LOST_NETWORKS, self.lost_networks.join(" "));
            self.tell_clients(now, &event);
        }
    }

    /// Gives the protocol the holdings of the groups. Returns true if that has changed the standing.
    pub(crate) fn share_holdings(&mut self, now: Now) -> bool {
        let Some(holdings) = self.groups.take_holdings() else {
            return false;
        };
        if self.messaging.cf().crm {
            return false;
        }
        let Some(quorum) = self.messaging.quorum_mut() else {
            return false;
        };
        quorum.set_holdings(now.mono, holdings);
        self.standing.as_ref() != Some(&quorum.standing(now.mono))
    }

    /// Handles meatclient. Returns false if the node is not a voter.
    pub(crate) fn confirm_off(&mut self, now: Now, message: &Message) -> bool {
        let name = message.get(fields::NODE).unwrap_or("");
        let Some(quorum) = self.messaging.quorum_mut() else {
            return false;
        };
        let Some(result) = quorum.confirm_off(now.mono, name) else {
            return false;
        };
        match result {
            Ok(()) => {
                log::info!("node {name}: confirmed to be off; continuing without its vote");
                // This also spares the node a reset by a device. It fails if none was due.
                let _ = self.groups.confirmed(name);
            }
            Err(why) => log::warn!("meatclient: confirmation for node {name} refused: {why}"),
        }
        true
    }

    /// The record comes first, because it must be stored before a script starts or a vote is sent.
    pub(crate) fn take_quorum_actions(&mut self, now: Now) {
        let actions = self.messaging.take_quorum_actions(now);
        self.out.splice(..0, actions.into_iter().map(Action::Quorum));
    }
}
