//! Sends requests and replies to other crmds, and handles theirs.

use super::changes::Submitter;
use super::dc::Dc;
use super::local_executor::Out;
use super::messages::{self, PeerOrder, Reply};
use super::{Action, Controller, Work};
use crate::fencing::machine::{self as fencing, Fencer};
use crate::membership::{self, Membership};
use crate::transition::operation::{Operation, RUN};
use ha_base::ids::NodeName;
use ha_base::msg::Message;

impl Controller {
    /// Sends a message to another node, or to all other nodes.
    pub(super) fn send(&mut self, to: Option<&NodeName>, message: Message) {
        let to = to.map(NodeName::to_string);
        self.out.push(Action::Send { to, message });
    }

    /// Sends a message to any node, including this one.
    pub(super) fn tell(&mut self, to: &NodeName, message: Message) {
        match *to == self.me {
            true => self.queue.push_back(Work::Message(message)),
            false => self.send(Some(to), message),
        }
    }

    pub(super) fn order(&mut self, operation: Operation) {
        if operation.node == self.me.as_str() {
            return self.run_if_permitted(operation);
        }
        let message = operation.to_message();
        self.out.push(Action::Send {
            to: Some(operation.node),
            message,
        });
    }

    pub(super) fn send_order(&mut self, node: &str, order: &PeerOrder, of: &Reply) {
        if let Ok(node) = node.parse() {
            self.tell(&node, order.to_message(of));
        }
    }

    /// Repeats all unanswered requests. They or their replies may have been lost whenever the view has changed, or any
    /// crmd has connected to heartbeat.
    pub(super) fn repeat_requests(&mut self) {
        self.with_dc(|dc, now, _| dc.repeat(now));
        for message in self.private.repeat(self.me.as_str()) {
            self.send(None, message);
        }
        self.repeat_cleanups();
        self.repeat_idle_queries();
    }

    pub(super) fn receive(&mut self, from: NodeName, message: Message) {
        if message.kind().starts_with(Membership::KIND) {
            self.feed(membership::Event::Message { from, fields: message });
        } else if Fencer::is_for_it(&message) {
            self.feed_fencer(fencing::Event::Message { from, message });
        } else {
            self.peer_message(&from, &message);
        }
    }

    /// Handles one of the [`messages`] from another crmd, or from this crmd to itself.
    pub(super) fn peer_message(&mut self, from: &NodeName, message: &Message) {
        if !self.membership.members().contains(from) {
            // The sender is in another partition, so it has no authority here.
            return;
        }
        let of_dc = self.membership.dc() == Some(from);
        match message.kind() {
            RUN if of_dc => match Operation::from_message(message, self.me.as_str()) {
                Some(operation) => self.run_if_permitted(operation),
                None => log::error!("cannot parse a request from node {from}; install the same version on all nodes"),
            },
            messages::PRIVATE => drop(self.private.hear(message)),
            messages::DAMPENED => self.attributes.hear(self.now.mono, message),
            messages::CANCEL | messages::FORGET => self.ordered(from, message),
            messages::RELEASE if of_dc => self.released(),
            messages::SELF_FENCE if of_dc => self.obey_fencing_order(),
            messages::DONE => Reply::from_message(message)
                .into_iter()
                .for_each(|reply| self.replied(&reply)),
            messages::IDLE => self
                .planning
                .idle_queries
                .extend(message.dec("id").map(|id| (from.clone(), id))),
            messages::IDLED => message.dec("id").into_iter().for_each(|id| self.idled(id)),
            _ => {}
        }
    }

    fn ordered(&mut self, from: &NodeName, message: &Message) {
        let Some((order, reply)) = PeerOrder::from_message(message) else {
            return;
        };
        let results = match order {
            PeerOrder::Cancel { rsc, interval } => self.local.cancel(self.membership.cib(), &rsc, interval),
            PeerOrder::Forget { rsc, failures } => {
                if self.quorum.protection.standing().is_some() {
                    self.note_active();
                }
                self.losses.forget(&rsc);
                self.local.forget(self.now.wall, self.membership.cib(), &rsc, failures)
            }
        };
        for out in results {
            match out {
                Out::Write(edits) => {
                    let (to, reply) = (from.clone(), reply.clone());
                    self.submit(edits, Submitter::Order { to, reply });
                }
                other => self.executor_result(other),
            }
        }
    }

    fn replied(&mut self, reply: &Reply) {
        if reply.number == 0 {
            return self.request_done(reply.id, reply.good);
        }
        // A reply may be for an earlier DC, whose transitions had the same numbers.
        if reply.run.is_empty() || Some(&*reply.run) == self.planning.dc.as_ref().map(Dc::run) {
            self.action_over(
                reply.number,
                usize::try_from(reply.id).unwrap_or(usize::MAX),
                reply.good,
            );
        }
    }
}
