//! The transition from `init` to `active`. Every node must be seen or declared dead, and a live one must confirm the
//! member list.

use super::layer::Messaging;
use super::node::{Node, NodeStatus};
use super::table::JOINED;
use ha_base::msg::{Message, fields};
use ha_base::status::{Awaited, millis};
use ha_base::time::{Duration, Instant, Now};
use ha_conf::Autojoin;

/// The retry interval for an unanswered `reqnodes`, as in heartbeat 3.0.6.
const ASK_EVERY: Duration = Duration::from_secs(1);
/// Startup continues after this many unanswered requests. Heartbeat 3.0.6 waits indefinitely, so one broken peer keeps
/// a healthy node out of service.
const MAX_QUESTIONS: u32 = 5;
/// The maximum time until a node is active, once all others have been seen or declared dead.
pub const ASKS_FOR: Duration = ASK_EVERY.saturating_mul(MAX_QUESTIONS);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Phase {
    /// Waiting until every configured node has been seen or declared dead.
    Listening,
    /// Waiting for the reply to `reqnodes`.
    Asking {
        questions: u32,
        again: Instant,
    },
    Active,
}

impl Phase {
    pub fn deadline(self) -> Instant {
        match self {
            Self::Asking { again, .. } => again,
            Self::Listening | Self::Active => Instant::NEVER,
        }
    }
}

impl Messaging {
    pub(super) fn advance_phase(&mut self, now: Now) {
        match self.phase {
            Phase::Listening => {
                if self
                    .nodes
                    .iter()
                    .all(|n| n.name == self.me || n.is_ping() || n.heard.is_some() || n.is_dead())
                {
                    self.ask_for_nodes(now, 0);
                }
            }
            Phase::Asking { questions, again } if now.mono >= again => {
                if questions < MAX_QUESTIONS {
                    self.ask_for_nodes(now, questions);
                } else {
                    log::warn!("no node answered reqnodes after {questions} attempts; continuing without a reply");
                    self.activate(now);
                }
            }
            Phase::Asking { .. } | Phase::Active => {}
        }
    }

    /// The nodes that this node is waiting for before it becomes active.
    pub fn awaited(&self, now: Instant) -> Option<Awaited> {
        if self.phase != Phase::Listening {
            return None;
        }
        let unheard = |n: &&Node| n.name != self.me && !n.is_ping() && n.heard.is_none() && !n.is_dead();
        Some(Awaited {
            nodes: self.nodes.iter().filter(unheard).map(|n| n.name.to_string()).collect(),
            at_most_ms: millis(self.started + self.cf.initdead.max(self.cf.deadtime) - now),
        })
    }

    fn ask_for_nodes(&mut self, now: Now, questions: u32) {
        let live: Vec<_> = self
            .nodes
            .iter()
            .filter(|n| n.name != self.me && !n.is_dead() && n.heard.is_some() && n.speaks_protocol)
            .map(|n| n.name.clone())
            .collect();
        match live.get(questions as usize % live.len().max(1)) {
            None => self.activate(now),
            Some(name) => {
                self.phase = Phase::Asking {
                    questions: questions + 1,
                    again: now.mono + ASK_EVERY,
                };
                self.send(now, Message::new("reqnodes").with(fields::DEST, name.as_str()));
            }
        }
    }

    fn activate(&mut self, now: Now) {
        self.phase = Phase::Active;
        log::info!("Comm_now_up(): node {} is active", self.me);
        self.set_status(now, NodeStatus::Active);
    }

    /// Answers `reqnodes` with our node list. `dest` comes first, as in 3.0.6.
    pub(super) fn answer_reqnodes(&mut self, now: Now, who: usize) {
        let normal = self.nodes.iter().filter(|n| !n.is_ping());
        let list: String = normal.map(|n| format!("{} ", n.name)).collect();
        let joined = self.joined_names();
        let answer = Message::default()
            .with(fields::DEST, self.nodes[who].name.as_str())
            .with(fields::TYPE, "repnodes")
            .with(fields::NODELIST, list)
            .with(fields::DELNODELIST, self.deleted_names());
        let answer = match joined.is_empty() {
            true => answer,
            false => answer.with(JOINED, joined),
        };
        self.send(now, answer);
    }

    /// Handles the reply to our `reqnodes`. Heartbeat 3.0.6 removes the nodes that the list lacks; here ha.cf decides,
    /// and any difference is logged.
    pub(super) fn take_repnodes(&mut self, now: Now, message: &Message, who: usize) {
        let from = self.nodes[who].name.clone();
        self.catch_up(now, &from, message);
        let theirs: Vec<&str> = message
            .get(fields::NODELIST)
            .unwrap_or("")
            .split_ascii_whitespace()
            .collect();
        let normal = self.nodes.iter().filter(|n| !n.is_ping());
        let ours: Vec<&str> = normal.map(|n| n.name.as_str()).collect();
        let same = theirs.len() == ours.len() && theirs.iter().all(|n| ours.contains(n));
        if !same && self.cf.autojoin == Autojoin::None {
            log::error!(
                "node {}: its ha.cf lists the nodes \"{}\", but the local ha.cf lists \"{}\"; make the node lines the same",
                from,
                theirs.join(" "),
                ours.join(" ")
            );
        }
        if let Phase::Asking { .. } = self.phase {
            self.activate(now);
        }
    }
}
