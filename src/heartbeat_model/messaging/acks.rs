//! Sending and receiving acknowledgements. They free the sender's history, unblock its clients, and show that its
//! packets arrive. Between our own nodes, heartbeats carry those that are not urgent.

use super::layer::Messaging;
use ha_base::ids::Seq;
use ha_base::msg::{Message, Value, fields};
use ha_base::time::Now;

/// Our extension to `NS_ackmsg`: the generation whose numbers are acknowledged. Heartbeat 3.0.6 does not send it.
const ACK_LIFE: &str = "hb_life";
/// In `NS_ackmsg`: the sender reads [`CARRIED`].
const READS_CARRIED: &str = "hb_carry";
/// In a heartbeat: acknowledgements as `NODE:GENERATION:NUMBER`, separated by spaces. The numbers are hexadecimal.
const CARRIED: &str = "hb_acks";

/// How and when to acknowledge the messages of one generation of a peer.
#[derive(Debug, Default)]
pub(super) struct Acks {
    reads_carried: bool,
    /// Our next heartbeat must carry an acknowledgement.
    is_due: bool,
    /// Its clients have sent something since the last acknowledgement, and may be waiting for the next.
    is_urgent: bool,
}

impl Messaging {
    /// Acknowledges every tenth sequence number, so that the peer can free its history and keep its clients going.
    pub(super) fn acknowledge(&mut self, now: Now, i: usize, seq: Seq, message: &Message) {
        let node = &mut self.nodes[i];
        node.acks.is_urgent |= message.get(fields::FROM_ID).is_some();
        if !node.speaks_protocol || seq.0 % 10 != node.ack_digit {
            return;
        }
        let is_urgent = std::mem::take(&mut node.acks.is_urgent) || node.acks.is_due;
        node.acks.is_due = node.acks.reads_carried && !is_urgent && !self.probing.never;
        if !node.acks.is_due {
            self.acknowledge_all(now, i);
        }
    }

    pub(super) fn add_acknowledgements(&mut self, heartbeat: &mut Message) {
        let mut all = Vec::new();
        for node in &mut self.nodes {
            if std::mem::take(&mut node.acks.is_due)
                && let Some((generation, ack)) = node.generation.zip(node.window.gap_free())
            {
                all.push(format!("{}:{:x}:{:x}", node.name, generation.0, ack.0));
            }
        }
        if !all.is_empty() {
            heartbeat.set(CARRIED, all.join(" "));
        }
    }

    pub(super) fn take_carried_acknowledgement(&mut self, now: Now, i: usize, heartbeat: &Message) {
        let Some(all) = heartbeat.get(CARRIED) else { return };
        self.nodes[i].ours = Some(true);
        self.nodes[i].acks.reads_carried = true;
        let own = all.split(' ').find_map(|entry| {
            let mut parts = entry.rsplitn(3, ':');
            let mut number = || u64::from_str_radix(parts.next()?, 16).ok();
            let (ack, generation) = (number()?, number()?);
            (generation == self.generation.0 && self.me == *parts.next()?).then_some(Seq(ack))
        });
        if let Some(acked) = own {
            self.note_acknowledgement(now, i, acked);
        }
    }

    /// Acknowledges the highest gap-free number that ends in our digit. Also called when a gap closes, because a sender
    /// that is waiting for it sends only heartbeats.
    pub(super) fn acknowledge_all(&mut self, now: Now, i: usize) {
        let node = &self.nodes[i];
        if !node.speaks_protocol {
            return;
        }
        let Some(gap_free) = node.window.gap_free() else { return };
        let behind = (gap_free.0 % 10 + 10 - node.ack_digit) % 10;
        if let Some(ack) = gap_free.0.checked_sub(behind).filter(|n| *n > 0) {
            let message = self.acknowledgement(i, ack);
            self.send_unnumbered(now, message);
        }
    }

    /// The message that acknowledges everything from node `i` up to `ack`.
    pub(super) fn acknowledgement(&self, i: usize, ack: u64) -> Message {
        let node = &self.nodes[i];
        let message = Message::new("NS_ackmsg")
            .with(fields::DEST, node.name.as_str())
            .with(fields::ACKSEQ, Value::hex(ack));
        if self.probing.never {
            return message;
        }
        message
            .with(ACK_LIFE, Value::hex(node.generation.map_or(0, |g| g.0)))
            .with(READS_CARRIED, "1")
    }

    pub(super) fn take_acknowledgement(&mut self, now: Now, i: usize, message: &Message) {
        self.nodes[i].ours = Some(message.get(ACK_LIFE).is_some());
        self.nodes[i].acks.reads_carried = message.get(READS_CARRIED).is_some();
        // The acknowledgement is for an earlier generation of this node.
        if message.hex(ACK_LIFE).is_some_and(|life| life != self.generation.0) {
            return self.counters.add("stale_packets");
        }
        if let Some(acked) = message.hex(fields::ACKSEQ) {
            self.note_acknowledgement(now, i, Seq(acked));
        }
    }

    fn note_acknowledgement(&mut self, now: Now, i: usize, acked: Seq) {
        if acked > self.history.newest() {
            return;
        }
        let node = &mut self.nodes[i];
        if acked > self.recent.before {
            node.answered_at = Some(now.mono);
        }
        node.acked = node.acked.max(acked);
        node.acked_at = now.mono;
        self.release_history(now.mono);
    }
}
