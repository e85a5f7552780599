//! A node that was restored from a backup or a snapshot reuses old generations and sequence numbers, so its peers drop
//! its packets as replays. They send it the newest numbers that they know, and it continues with a higher generation.
//!
//! A replayed notice has no effect, because a node acts only on numbers that are ahead of its own.

use super::layer::Messaging;
use ha_base::ids::{Generation, Seq};
use ha_base::msg::{Message, Value, fields};
use ha_base::time::{Instant, Now};

pub(super) const KIND: &str = "NS_hb_outdated";
const GENERATION: &str = "hb_life";
const SEQ: &str = "hb_seq";

#[derive(Debug, Default)]
pub(super) struct Restored {
    /// No notice is sent before this time.
    send_from: Instant,
    /// No notice is acted on before this time.
    accept_from: Instant,
    /// A peer knows this generation, so ours must become higher.
    outdated: Option<Generation>,
}

impl Messaging {
    /// Node `i` has sent a packet with old numbers. If the node is alive, the packet is a replay or comes from a clone.
    pub(super) fn tell_outdated(&mut self, now: Now, i: usize) {
        let node = &self.nodes[i];
        let is_silent = node.is_dead() || node.heard.is_none();
        if !is_silent || self.probing.never || now.mono < self.restored.send_from {
            return;
        }
        let Some((generation, seq)) = node.heard_up_to() else {
            return;
        };
        self.restored.send_from = now.mono + self.cf.keepalive / 2;
        let notice = Message::new(KIND)
            .with(fields::NODE, node.name.as_str())
            .with(GENERATION, Value::hex(generation.0))
            .with(SEQ, Value::hex(seq.0));
        self.send_unnumbered(now, notice);
    }

    pub(super) fn take_outdated(&mut self, now: Now, from: usize, notice: &Message) {
        let (Some(generation), Some(seq)) = (notice.hex(GENERATION).map(Generation), notice.hex(SEQ).map(Seq)) else {
            return;
        };
        if notice.get(fields::NODE) == Some(self.me.as_str())
            && (generation, seq) > (self.generation, self.history.newest())
            && generation.is_possible(now.wall.0)
            && now.mono >= self.restored.accept_from
        {
            log::info!(
                "node {} has seen generation {generation} of this node, which was probably restored from a backup; \
                 switching to a higher generation",
                self.nodes[from].name
            );
            self.restored.accept_from = now.mono + self.cf.deadtime;
            self.restored.outdated = Some(generation);
        }
    }

    /// The generation that ours must exceed. The driver answers with [`Self::set_generation`].
    pub fn take_outdated_generation(&mut self) -> Option<Generation> {
        self.restored.outdated.take()
    }

    pub fn set_generation(&mut self, now: Now, generation: Generation) {
        if generation > self.generation {
            self.generation = generation;
            self.heartbeat(now);
        }
    }
}
