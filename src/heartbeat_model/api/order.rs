//! Joins and leaves of clients on other nodes, in the order in which they happened.
//!
//! A retransmitted message arrives after its successors. That is usually harmless, but a join that overtakes the
//! preceding leave would make a client think that its peer is gone. A join or leave therefore waits until no earlier
//! message is missing.

use ha_base::ids::{Generation, NodeName, Seq};
use ha_base::msg::Message;
use ha_base::sorted::Map;
use std::sync::Arc;

/// The maximum number of sequence numbers that can be missing from a peer.
const MOST: usize = 500;

/// The waiting messages.
#[derive(Debug, Default)]
pub struct ClientEventQueue {
    waiting: Map<(NodeName, Generation, Seq), Arc<Message>>,
}

impl ClientEventQueue {
    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub fn hold(&mut self, from: NodeName, generation: Generation, seq: Seq, message: Arc<Message>) {
        self.waiting.insert((from, generation, seq), message);
    }

    /// Returns the messages that no longer have a missing predecessor, oldest first for each node. `misses` reports
    /// whether an earlier message from this node and generation may still arrive. None will from a dead node or an
    /// earlier generation.
    pub fn release(&mut self, misses: impl Fn(&NodeName, Generation, Seq) -> bool) -> Vec<Arc<Message>> {
        let mut out = Vec::new();
        while self.waiting.len() > MOST {
            out.extend(self.waiting.pop_first().map(|(_, message)| message));
        }
        self.waiting.retain(|(node, generation, seq), message| {
            let wait = misses(node, *generation, *seq);
            if !wait {
                out.push(Arc::clone(message));
            }
            wait
        });
        out
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_comes_after_a_gap_waits_for_it_and_nodes_do_not_wait_for_each_other() {
        let mut order = ClientEventQueue::default();
        let mut hold = |node: &str, generation, seq| {
            let message = Message::new(&format!("{node}{generation}.{seq}"));
            order.hold(node.parse().unwrap(), Generation(generation), Seq(seq), message.into());
        };
        hold("b", 1, 9);
        hold("b", 1, 7);
        hold("c", 1, 20);
        hold("b", 2, 3);
        let mut release = |missing_of_b: u64| -> Vec<String> {
            let misses = |n: &NodeName, g: Generation, s: Seq| *n == *"b" && g == Generation(1) && missing_of_b < s.0;
            order.release(misses).iter().map(|m| m.kind().to_owned()).collect()
        };
        assert_eq!(release(5), ["b2.3", "c1.20"]);
        assert_eq!(release(8), ["b1.7"]);
        assert_eq!(release(9), ["b1.9"]);
        assert_eq!(release(0), Vec::<String>::new());
    }

    #[test]
    fn a_missing_number_does_not_cause_an_unbounded_backlog() {
        let mut order = ClientEventQueue::default();
        for n in 0..=MOST as u64 {
            order.hold(
                "b".parse().unwrap(),
                Generation(1),
                Seq(n),
                Message::new(&n.to_string()).into(),
            );
        }
        let out = order.release(|_, _, _| true);
        assert_eq!(out.iter().map(|m| m.kind()).collect::<Vec<_>>(), ["0"]);
        assert!(!order.is_empty());
    }
}
