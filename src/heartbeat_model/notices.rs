//! Selects the messages and changes for the rc.d scripts. They are the ones that heartbeat 3.0.6 queues, except the
//! types that this daemon handles itself. Only types that have a script are passed on.

use crate::messaging::{ClusterEvent, Messaging};
use ha_base::msg::{Message, fields};
use ha_base::sorted::Set;

/// The 3.0.6 scripts that move resources. They are not run, because the daemon does that itself.
pub const OWN_WORK: [&str; 4] = ["ask_resources", "hb_takeover", "ip-request", "ip-request-resp"];
/// `HA_OSTATUS`: the status of this node.
const OWN_STATUS: &str = "OSTATUS";

/// A longer value is of no use to a script.
const LONGEST: usize = 4096;

/// The message types that have a script.
#[derive(Debug, Default)]
pub struct Notices {
    types: Set<String>,
}

impl Notices {
    pub fn listen_to(&mut self, types: Vec<String>) {
        self.types = types.into_iter().filter(|t| !OWN_WORK.contains(&t.as_str())).collect();
    }

    /// The message for the script, if the event has one.
    pub fn of(&self, up: &ClusterEvent, messaging: &Messaging) -> Option<Message> {
        if self.types.is_empty() {
            return None;
        }
        let change = |kind, name, value: &str| self.types.contains(kind).then(|| Message::new(kind).with(name, value));
        let message = match up {
            ClusterEvent::Status { node, status } if node != messaging.me() => {
                change("status", fields::SRC, node.as_str())?.with(fields::STATUS, status.as_str())
            }
            ClusterEvent::Link { node, link, up } => change("ifstat", fields::NODE, node.as_str())?
                .with(fields::IFNAME, link.as_str())
                .with(fields::STATUS, if *up { "up" } else { "dead" }),
            // A heartbeat that changes the status is handled above.
            ClusterEvent::Message { message, .. }
                if !["status", "ifstat"].contains(&message.kind())
                    && self.types.contains(&message.kind().to_ascii_lowercase()) =>
            {
                text_of(message)
            }
            ClusterEvent::Left { node } => change("delnode", fields::NODE, node.as_str())?,
            ClusterEvent::Status { .. }
            | ClusterEvent::Aside { .. }
            | ClusterEvent::Message { .. }
            | ClusterEvent::Returned { .. }
            | ClusterEvent::Restarted { .. }
            | ClusterEvent::Joined { .. }
            | ClusterEvent::Woke { .. }
            | ClusterEvent::Overdue { .. } => return None,
        };
        Some(message.with(OWN_STATUS, messaging.status().as_str()))
    }
}

/// The text fields, excluding the signature.
fn text_of(message: &Message) -> Message {
    let mut text = Message::new(message.kind());
    for field in message.fields() {
        if let Some(value) = message.get(&field.name)
            && value.len() <= LONGEST
            && !["t", "auth"].contains(&&*field.name)
        {
            text.set(&field.name, value);
        }
    }
    text
}
