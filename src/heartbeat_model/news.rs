//! Passes message layer events to the transition list and to clients.

use super::Daemon;
use crate::api::Class;
use crate::groups::report;
use crate::messaging::{ClusterEvent, NodeStatus, ping};
use crate::transitions::{Kind, Transition};
use ha_base::ids::{MediumId, NodeName};
use ha_base::msg::request::{self};
use ha_base::msg::{Message, Value, fields};
use ha_base::time::Now;

impl Daemon {
    /// Updates the transition list for `cl_status status`.
    pub(super) fn note(&mut self, now: Now, up: &ClusterEvent) {
        let good =
            |kind, subject: &dyn ToString, text: &str| Transition::good(now.wall, kind, subject.to_string(), text);
        let bad = |kind, subject: &dyn ToString, text: &str| Transition::bad(now.wall, kind, subject.to_string(), text);
        let transition = match up {
            ClusterEvent::Message { .. } | ClusterEvent::Aside { .. } | ClusterEvent::Overdue { .. } => return,
            // A ping node has one link, whose state duplicates the node's status.
            ClusterEvent::Link { node, .. } if self.messaging.ping_info(node).is_some() => return,
            // After a clean shutdown, silence is expected.
            ClusterEvent::Status {
                node,
                status: NodeStatus::Dead,
            }
            | ClusterEvent::Link { node, up: false, .. }
                if report::node(&self.groups, node).stopped.is_some() =>
            {
                return;
            }
            ClusterEvent::Status { node, status } => match status {
                NodeStatus::Dead if self.messaging.ping_info(node).is_some() => {
                    bad(Kind::Node, node, "is not responding")
                }
                NodeStatus::Ping => good(Kind::Node, node, "answers"),
                NodeStatus::Dead => bad(Kind::Node, node, "is dead"),
                NodeStatus::Init | NodeStatus::Up => good(Kind::Node, node, "is starting"),
                NodeStatus::Active => good(Kind::Node, node, "is active"),
            },
            ClusterEvent::Returned { node } => bad(
                Kind::Node,
                node,
                "is reachable again: the network was down, not the node",
            ),
            ClusterEvent::Restarted { node } => good(Kind::Node, node, "was restarted"),
            ClusterEvent::Joined { node } => good(Kind::Node, node, "was added to the cluster"),
            ClusterEvent::Left { node } => good(Kind::Node, node, "was removed from the cluster"),
            ClusterEvent::Link { node, link, up } => {
                let subject = format!("{link} to {node}");
                match up {
                    true => good(Kind::Link, &subject, "is up"),
                    false => bad(Kind::Link, &subject, "is dead"),
                }
            }
            ClusterEvent::Woke { asleep } => {
                let text = format!(
                    "stalled for {} ms (suspended, or starved of CPU time)",
                    asleep.as_millis()
                );
                bad(Kind::Node, self.messaging.me(), &text)
            }
        };
        self.transitions.add(transition);
    }

    pub(super) fn note_medium(&mut self, now: Now, medium: MediumId, bad: bool, text: String) {
        let Some((kind, link, _)) = self.messaging.media().nth(medium.0) else {
            return;
        };
        let subject = format!("{kind} {link}");
        self.transitions.add(Transition {
            bad,
            ..Transition::good(now.wall, Kind::Medium, subject, text)
        });
    }

    /// Publishes a message layer event to the clients. `is_news` is false for heartbeats and for repeated claims.
    pub(super) fn publish(&mut self, now: Now, event: ClusterEvent, is_news: bool) {
        let event = match event {
            ClusterEvent::Message { from, message, .. } if message.kind() == request::QUERY_CSTATUS => {
                // A flood of queries must not use up our sequence numbers. The requester gets no reply, and asks again.
                if from != *self.messaging.me()
                    && self.messaging.room_for_clients(now) > 0
                    && let Some(answer) = self.clients.answer_query(&message)
                {
                    self.messaging.send(now, answer);
                }
                return;
            }
            _ if self.clients.is_empty() => {
                self.changed.clear();
                return;
            }
            event => event,
        };
        match event {
            ClusterEvent::Message { from, message, .. }
                if from == *self.messaging.me() && !self.is_for_me(&message) => {}
            ClusterEvent::Message {
                from,
                generation,
                seq,
                message,
            } => match message.kind() {
                request::CLSTAT => self.order.hold(from, generation, seq, message),
                "status" if self.changed.remove(&from) => self.tell_clients(now, &message),
                _ if is_news => self.tell_clients(now, &message),
                _ => {
                    let answers = self.clients.publish_as(Class::NoChange, &message);
                    self.answer(now, answers);
                }
            },
            ClusterEvent::Status {
                node,
                status: NodeStatus::Dead,
            } => self.tell_status(now, &node, NodeStatus::Dead.as_str()),
            ClusterEvent::Status { node, .. } => drop(self.changed.insert(node)),
            ClusterEvent::Link { node, link, up } => {
                let message = Message::new("ifstat")
                    .with(fields::NODE, node.as_str())
                    .with(fields::IFNAME, link.as_str())
                    .with(fields::STATUS, if up { "up" } else { "dead" });
                self.tell_clients(now, &message);
            }
            ClusterEvent::Left { node } => {
                let message = Message::new("delnode").with(fields::NODE, node.as_str());
                self.tell_clients(now, &message);
            }
            ClusterEvent::Joined { .. }
            | ClusterEvent::Returned { .. }
            | ClusterEvent::Restarted { .. }
            | ClusterEvent::Woke { .. }
            | ClusterEvent::Aside { .. }
            | ClusterEvent::Overdue { .. } => {}
        }
    }

    /// Publishes the joins and leaves that had to wait for earlier messages, and the status changes that no message has
    /// reported.
    pub(super) fn publish_late(&mut self, now: Now) {
        if !self.order.is_empty() {
            let messaging = &self.messaging;
            let ready = self
                .order
                .release(|node, generation, seq| messaging.misses_before(node, generation, seq));
            for message in ready {
                self.tell_clients(now, &message);
            }
        }
        while let Some(node) = self.changed.pop_first() {
            if let Some(status) = self.messaging.nodes().iter().find(|n| n.name == node).map(|n| n.status) {
                self.tell_status(now, &node, status.as_str());
            }
        }
    }

    fn tell_status(&mut self, now: Now, node: &NodeName, status: &str) {
        let message = match self.messaging.ping_info(node) {
            // The contents of its echo reply.
            Some(info) if status == NodeStatus::Ping.as_str() => Message::new(ping::NS_STATUS)
                .with(fields::STATUS, ping::ALIVE)
                .with(fields::INFO, info)
                .with(fields::SRC, node.as_str())
                .with(fields::TS, Value::hex(now.wall.0)),
            ping_info => {
                let notice = Message::new("status")
                    .with(fields::SEQ, "1")
                    .with(fields::TS, Value::hex(now.wall.0))
                    .with(fields::SRC, node.as_str())
                    .with(fields::STATUS, status);
                match ping_info {
                    Some(_) => notice.with(fields::INFO, ping::ALIVE),
                    None => notice,
                }
            }
        };
        self.tell_clients(now, &message);
    }
}
