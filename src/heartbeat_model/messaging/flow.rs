//! Flow control: limits what clients may send, so that they overrun neither the history nor a slow line.
//!
//! The daemon's own messages are never held back. Client messages wait in the clients' FIFOs.

use super::layer::Messaging;
use super::node::Node;
use ha_base::ids::Seq;
use ha_base::msg::{Message, classic, netstring};
use ha_base::time::{Instant, Now};

/// Clients are paused at this number of unacknowledged messages, as in heartbeat 3.0.6.
const MAX_UNACKED: u64 = 250;
/// The corresponding limit in bytes, which bounds the history when messages are large.
const MAX_UNACKED_BYTES: usize = 512 * 1024;
/// The largest datagram is 65507 bytes; the rest is for the fields that we add.
const LARGEST: usize = 60_000;
/// One client message may occupy a serial line for at most deadtime divided by this, or heartbeats would be late.
const PART_OF_DEADTIME: u64 = 8;
/// Clients may use the capacity of a serial line divided by this.
const PART_OF_LINE: u64 = 2;

/// Acknowledgements are at most sixteen sequence numbers apart, and heartbeats alone advance the numbers. A peer that
/// sends none for this many keepalive intervals plus deadtime no longer receives from us. It considers us dead, so we
/// do not wait for it.
const HEARTBEATS_TO_ACK: u32 = 20;

#[derive(Debug, Default)]
pub(super) struct Flow {
    /// Client bytes that the serial line has not had time to send yet.
    level: u64,
    at: Instant,
    paused: bool,
}

impl Messaging {
    /// How many messages clients may send now. 0 while a peer's acknowledgements lag behind.
    pub fn room_for_clients(&mut self, now: Now) -> usize {
        let unacked = match self.acked_by_all(now.mono) {
            Some(acked) => self.history.newest().0.saturating_sub(acked.0),
            // A peer may send no acknowledgements, so there is nothing to wait for.
            None => 0,
        };
        let bytes = self
            .history
            .bytes_after(self.acked_by_all(now.mono).unwrap_or(self.history.newest()));
        let mut room = MAX_UNACKED.saturating_sub(unacked);
        if bytes > MAX_UNACKED_BYTES || !self.line_is_free(now.mono) {
            room = 0;
        }
        let paused = unacked >= MAX_UNACKED || bytes > MAX_UNACKED_BYTES;
        if paused != self.flow.paused {
            self.flow.paused = paused;
            if paused {
                self.counters.complain(now.mono, log::Level::Warn, "client_pauses", || {
                    format!("all clients are now paused: {unacked} messages ({bytes} bytes) are not acknowledged yet")
                });
            } else {
                log::debug!("all clients are now resumed");
            }
        }
        room as usize
    }

    /// Sends a client's message to its counterparts on other nodes. The error explains why it cannot be sent.
    pub fn send_for_client(&mut self, now: Now, message: Message) -> Result<(), String> {
        let largest = self.largest_for_clients();
        let classic = classic::encode(&message);
        if classic.len() > largest {
            return Err(format!(
                "EMSGSIZE: the message is {} bytes, but the media limit client messages to {largest}",
                classic.len()
            ));
        }
        // Peers would request an undecodable message indefinitely.
        let netstring = netstring::encode(&message);
        let reads = classic::decode(&classic).is_ok_and(|m| m == message)
            && netstring::decode(&netstring).is_ok_and(|m| m.message == message);
        if !reads {
            return Err("EINVAL: the message's fields cannot be encoded".to_owned());
        }
        self.flow.level = self.flow.level.saturating_add(classic.len() as u64);
        let sent = self.send_numbered(now, message);
        self.note_tail(now.mono, sent);
        Ok(())
    }

    /// The highest number that all live peers have acknowledged. `None` if one of them does not send acknowledgements.
    fn acked_by_all(&self, now: Instant) -> Option<Seq> {
        let mut all = self.history.newest();
        for node in &self.nodes {
            if node.name == self.me || node.is_ping() || node.is_dead() || node.heard.is_none() {
                continue;
            }
            if !node.speaks_protocol {
                return None;
            }
            if self.hears_nothing(node, now) {
                continue;
            }
            all = all.min(node.acked);
        }
        Some(all)
    }

    /// Whether a live peer would have acknowledged something by now if it were receiving from us.
    pub(super) fn hears_nothing(&self, node: &Node, now: Instant) -> bool {
        let patience = self.cf.deadtime + self.cf.keepalive * HEARTBEATS_TO_ACK;
        node.speaks_protocol && now - node.acked_at > patience
    }

    /// After an acknowledgement, trims a large history of the messages that all peers have.
    pub(super) fn release_history(&mut self, now: Instant) {
        if let Some(acked) = self.acked_by_all(now) {
            self.history.release(acked);
        }
    }

    /// The rate of the slowest serial line, in message bytes per second.
    fn slowest_line(&self) -> Option<u64> {
        // Encrypted messages are sent in base64.
        self.line_rate()
            .map(|rate| if self.keys.encrypts() { rate * 3 / 4 } else { rate })
    }

    fn largest_for_clients(&self) -> usize {
        let deadtime = self.cf.deadtime.as_millis() as u64;
        match self.slowest_line() {
            Some(rate) => ((rate * deadtime / 1000 / PART_OF_DEADTIME) as usize).clamp(1024, LARGEST),
            None => LARGEST,
        }
    }

    /// Paces client traffic to the rate of the serial line. Without such a line, there is no limit.
    fn line_is_free(&mut self, now: Instant) -> bool {
        let Some(rate) = self.slowest_line() else {
            self.flow.level = 0;
            return true;
        };
        let rate = rate / PART_OF_LINE;
        let passed = (now - self.flow.at).as_millis() as u64;
        let gone = rate.saturating_mul(passed) / 1000;
        if gone > 0 {
            self.flow.level = self.flow.level.saturating_sub(gone);
            self.flow.at = now;
        }
        let keepalive = self.cf.keepalive.as_millis() as u64;
        self.flow.level <= rate * keepalive / 1000
    }
}
