//! Ping nodes: hosts outside the cluster that are pinged with each heartbeat, and count as alive while they answer.
//!
//! The echo request contains a complete signed message in the ping node's name, in the format of heartbeat 3.0.6, and
//! the reply returns it. A reply is accepted only if it matches a recent request of this process byte for byte, so it
//! cannot originate from another machine or an earlier process.

use super::layer::{ClusterEvent, Messaging, Packet};
use super::node::{Node, NodeStatus};
use ha_base::auth;
use ha_base::ids::{MediumId, NodeName};
use ha_base::msg::{Message, Value, fields};
use ha_base::time::{Instant, Now};
use log::Level;
use std::sync::Arc;

/// The number of distinct requests remembered. The text changes once per second, so a reply may be about 16 s late.
const QUESTIONS: usize = 16;

/// The `st` value of a ping node that answers, and the type of its status message.
pub const ALIVE: &str = "ping";
pub const NS_STATUS: &str = "NS_st";

impl Messaging {
    /// Sends one echo request to every ping node, along with our heartbeat.
    pub(super) fn ping(&mut self, now: Now) {
        for i in 0..self.nodes.len() {
            let Some(info) = self.ping_info(&self.nodes[i].name) else {
                continue;
            };
            let name = &self.nodes[i].name;
            let question = Message::new(NS_STATUS)
                .with(fields::STATUS, ALIVE)
                .with(fields::INFO, info)
                .with(fields::SRC, name.as_str())
                .with(fields::TS, Value::hex(now.wall.0));
            let bytes: Arc<[u8]> = auth::seal_netstring(&question, &self.keys, !self.cf.msgfmt_netstring).into();
            for (medium, m) in self.media.iter().enumerate() {
                if m.ping.as_ref() == Some(name) && m.broken.is_none() {
                    self.out.push(Packet {
                        medium: MediumId(medium),
                        bytes: bytes.clone(),
                    });
                }
            }
            let questions = &mut self.nodes[i].questions;
            if !questions.contains(&bytes) {
                if questions.len() == QUESTIONS {
                    questions.pop_front();
                }
                questions.push_back(bytes);
            }
        }
    }

    /// Handles the payload of an echo reply from this ping node.
    pub(super) fn hear_echo(&mut self, now: Now, medium: MediumId, node: &NodeName, packet: &[u8]) {
        let Some(i) = self.index(node) else { return };
        if !self.nodes[i].questions.iter().any(|q| **q == *packet) {
            // If a host is both a ping node and in a ping group, each socket receives the replies to both.
            let asked = |n: &Node| n.questions.iter().any(|q| **q == *packet);
            if self.nodes.iter().any(asked) {
                return;
            }
            match auth::open(packet, &self.keys) {
                Err(refusal) => self.refused(now.mono, medium, packet, &refusal),
                Ok(_) => self
                    .counters
                    .complain(now.mono, Level::Warn, "bad_packets_strange_echo", || {
                        format!("node {node}: dropped a reply that matches no recent ping")
                    }),
            }
            return;
        }
        self.media[medium.0].echoes.at = Some(now.mono);
        self.media[medium.0].echoes.from = self.source;
        self.link_heard(i, medium, now.mono);
        self.late_answer(now.mono, i);
        let node = &mut self.nodes[i];
        node.heard = Some(now.mono);
        if node.status != NodeStatus::Ping {
            log::info!("Status update for node {}: status {ALIVE}", node.name);
            node.status = NodeStatus::Ping;
            node.since = now.mono;
            self.events.push_back(ClusterEvent::Status {
                node: node.name.clone(),
                status: NodeStatus::Ping,
            });
        }
    }

    fn late_answer(&mut self, now: Instant, i: usize) {
        let node = &mut self.nodes[i];
        let Some(heard) = node.heard.filter(|_| !node.is_dead()) else {
            return;
        };
        let interval = now - heard;
        if interval <= self.cf.warntime {
            return;
        }
        node.late_beats += 1;
        let name = node.name.clone();
        self.counters.complain(now, Level::Warn, "late_heartbeats", || {
            format!(
                "Late heartbeat: Node {name}: interval {} ms (some pings were not answered)",
                interval.as_millis()
            )
        });
    }

    /// The `info` field of a ping node's messages, which gives its kind.
    pub fn ping_info(&self, node: &NodeName) -> Option<&'static str> {
        let medium = self.media.iter().find(|m| m.ping.as_ref() == Some(node));
        medium.map(|m| m.kind)
    }
}
