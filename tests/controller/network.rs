//! Heartbeat, as far as crmd can observe it: which nodes are alive, and messages in order. A message that meets a cut
//! link is retransmitted, unless the receiver has declared its sender dead by the time that the link returns.

use crate::random::Random;
use ha_base::msg::Message;
use std::collections::VecDeque;

pub const KEEPALIVE: u64 = 1000;
pub const DEADTIME: u64 = 4000;

#[derive(Clone, Debug)]
pub enum Packet {
    Message(Message),
    CrmdStarted,
}

/// One direction between two nodes.
#[derive(Debug, Default)]
pub struct Link {
    pub is_cut: bool,
    /// Whether the receiver considers the sender alive.
    pub is_alive: bool,
    last_heartbeat: u64,
    /// Each packet with its earliest time of arrival.
    packets: VecDeque<(u64, Packet)>,
}

impl Link {
    pub fn send(&mut self, now: u64, random: &mut Random, packet: Packet) {
        // A packet that is lost is retransmitted a little later.
        let delay = if random.below(200) == 0 {
            random.below(KEEPALIVE)
        } else {
            random.below(4)
        };
        if self.is_alive || !self.is_cut {
            self.packets.push_back((now + 1 + delay, packet));
        }
    }

    pub fn next_arrival(&self) -> Option<u64> {
        self.packets.front().filter(|_| !self.is_cut).map(|(at, _)| *at)
    }

    pub fn receive(&mut self) -> Packet {
        self.packets.pop_front().expect("a packet has arrived").1
    }

    /// The sender dies, so its last packets may never leave it.
    pub fn lose_last(&mut self, random: &mut Random) {
        self.packets
            .truncate(random.below(self.packets.len() as u64 + 1) as usize);
    }

    /// The packets on their way are acknowledged, but never reach crmd.
    pub fn lose_all(&mut self) {
        self.packets.clear();
    }

    /// The receiver boots.
    pub fn reset(&mut self, now: u64) {
        (self.is_alive, self.last_heartbeat) = (true, now);
        self.packets.clear();
    }

    /// One keepalive interval has passed. Returns the sender's new status if it has changed.
    pub fn heartbeat(&mut self, now: u64, is_powered: bool) -> Option<bool> {
        if is_powered && !self.is_cut {
            self.last_heartbeat = now;
        }
        let is_alive = now - self.last_heartbeat < DEADTIME;
        if !is_alive {
            self.packets.clear();
        }
        (std::mem::replace(&mut self.is_alive, is_alive) != is_alive).then_some(is_alive)
    }
}
