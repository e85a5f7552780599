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
    named: Option<(String, u16)>,
    address: Option<IpAddr>,
    socket: Option<UdpSocket>,
    look_up_at: Instant,
}

impl WitnessSocket {
    pub fn follow(&mut self, witness: Option<&Witness>) {
        if witness.map(|w| (&w.host, w.port)) != self.named.as_ref().map(|(host, port)| (host, *port)) {
            *self = Self {
                address: witness.and_then(|w| w.host.parse().ok()),
                named: witness.map(|w| (w.host.clone(), w.port)),
                ..Self::default()
            };
        }
    }

    pub fn take_due_look_up(&mut self, now: Instant) -> bool {
        let is_name = |(host, _): &(String, u16)| host.parse::<IpAddr>().is_err();
        let is_due = now >= self.look_up_at && self.named.as_ref().is_some_and(is_name);
        if is_due {
            self.look_up_at = now + LOOK_UP_EVERY;
        }
        is_due
    }

    pub fn resolved(&mut self, host: &str, address: IpAddr) {
        if self.named.as_ref().is_some_and(|(name, _)| name == host) && self.address != Some(address) {
            (self.address, self.socket) = (Some(address), None);
        }
    }

    /// Errors are ignored: the request is repeated, and the status shows a witness that does not reply.
    pub fn send(&mut self, packet: &[u8]) {
        let (Some(address), Some((_, port))) = (self.address, &self.named) else {
            return;
        };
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
        let next = || socket.recv(&mut buffer).ok().map(|length| buffer[..length].to_vec());
        let packets: Vec<Vec<u8>> = std::iter::from_fn(next).take(PACKETS_PER_TURN).collect();
        if !packets.is_empty() {
            self.look_up_at = now + LOOK_UP_EVERY;
        }
        packets
    }
}
