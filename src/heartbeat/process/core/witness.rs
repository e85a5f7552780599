//! The core's socket for the witness. The master resolves host names, because a name server may hang.

use ha_base::time::{Duration, Instant};
use ha_base::wire::witness::SIZE;
use ha_conf::ha_cf::Witness;
use ha_sys::poll::Want;
use ha_sys::udp;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::os::fd::AsFd;

/// The name of a witness that does not reply is looked up again at this interval.
const LOOK_UP_EVERY: Duration = Duration::from_secs(10);
/// This limits the work that a flood can cause in one turn.
const PACKETS_PER_TURN: usize = 64;

#[derive(Debug, Default)]
pub(super) struct WitnessSocket {
    /// The host and port of the settings in force.
    endpoint: Option<(String, u16)>,
    address: Option<IpAddr>,
    socket: Option<UdpSocket>,
    look_up_at: Instant,
}

impl WitnessSocket {
    pub fn follow(&mut self, witness: Option<&Witness>) {
        let wanted = witness.map(|witness| (&witness.host, witness.port));
        let current = self.endpoint.as_ref().map(|(host, port)| (host, *port));
        if wanted != current {
            *self = Self {
                address: witness.and_then(|witness| witness.host.parse().ok()),
                endpoint: witness.map(|witness| (witness.host.clone(), witness.port)),
                ..Self::default()
            };
        }
    }

    pub fn take_due_look_up(&mut self, now: Instant) -> bool {
        let Some((host, _)) = &self.endpoint else { return false };
        let is_due = now >= self.look_up_at && host.parse::<IpAddr>().is_err();
        if is_due {
            self.look_up_at = now + LOOK_UP_EVERY;
        }
        is_due
    }

    pub fn resolved(&mut self, host: &str, address: IpAddr) {
        if self.endpoint.as_ref().is_some_and(|(name, _)| name == host) && self.address != Some(address) {
            self.address = Some(address);
            self.socket = None;
        }
    }

    /// Errors are ignored: the request is repeated, and the status shows a witness that does not reply.
    pub fn send(&mut self, packet: &[u8]) {
        let Some(address) = self.address else { return };
        let Some((_, port)) = &self.endpoint else { return };
        if self.socket.is_none() {
            self.socket = udp::udp_socket(address.is_ipv6()).ok().map(UdpSocket::from);
        }
        if let Some(socket) = &self.socket {
            let _ = socket.send_to(packet, SocketAddr::new(address, *port));
        }
    }

    pub fn want(&self) -> Option<Want<'_>> {
        self.socket.as_ref().map(|socket| Want::read(socket.as_fd()))
    }

    pub fn receive(&mut self, now: Instant) -> Vec<Vec<u8>> {
        let Some(socket) = &self.socket else { return Vec::new() };
        let mut buffer = [0; SIZE + 1];
        let mut packets = Vec::new();
        for _ in 0..PACKETS_PER_TURN {
            let Ok(length) = socket.recv(&mut buffer) else { break };
            packets.push(buffer[..length].to_vec());
        }
        if !packets.is_empty() {
            self.look_up_at = now + LOOK_UP_EVERY;
        }
        packets
    }
}
