//! Recognises the events that leave the status unchanged, so that an idle node neither renders it nor wakes its clients.

use crate::messaging::ClusterEvent;
use ha_base::ids::NodeName;
use ha_base::msg::{Field, Message, fields};
use std::sync::Arc;

/// The latest claims of each node, which it repeats every few seconds.
#[derive(Debug, Default)]
pub(crate) struct Repeats(Vec<(NodeName, Arc<Message>)>);

impl Repeats {
    /// Whether this event may change the status.
    pub fn is_news(&mut self, event: &ClusterEvent) -> bool {
        match event {
            ClusterEvent::Message { from, message, .. } => match message.kind() {
                "status" => false,
                "resource" | "hb_claims" => !self.is_repeat(from, message),
                _ => {
                    // Other messages carry claims too, so the same ones may undo a change.
                    self.0.retain(|(node, _)| node != from);
                    true
                }
            },
            ClusterEvent::Aside { .. } | ClusterEvent::Overdue { .. } => false,
            ClusterEvent::Status { .. }
            | ClusterEvent::Returned { .. }
            | ClusterEvent::Restarted { .. }
            | ClusterEvent::Link { .. }
            | ClusterEvent::Joined { .. }
            | ClusterEvent::Left { .. }
            | ClusterEvent::Woke { .. } => {
                // The stored claims may have been discarded, so that the same ones are new again.
                self.forget();
                true
            }
        }
    }

    /// Makes the next claims of every node news.
    pub fn forget(&mut self) {
        self.0.clear();
    }

    fn is_repeat(&mut self, from: &NodeName, message: &Arc<Message>) -> bool {
        match self.0.iter_mut().find(|(node, _)| node == from) {
            Some((_, latest)) => {
                let previous = std::mem::replace(latest, message.clone());
                content(&previous).eq(content(message))
            }
            None => {
                self.0.push((from.clone(), message.clone()));
                false
            }
        }
    }
}

fn content(message: &Message) -> impl Iterator<Item = &Field> {
    let varies = [fields::SEQ, fields::TS, fields::LOAD];
    message.fields().iter().filter(move |f| !varies.contains(&&*f.name))
}
