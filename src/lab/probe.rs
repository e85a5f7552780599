//! Probes an address every millisecond from the client's network namespace.
//!
//! Each probe is an ARP probe (RFC 5227) with the sender address 0.0.0.0, so it does not affect the nodes' ARP caches.
//! The probe's number is encoded in the sender MAC address field, which the reply echoes.

use super::plan::Plan;
use super::timeline::{Micros, Pending};
use ha_base::time::Instant;
use ha_base::wire::icmp;
use ha_sys::ethernet::ArpSocket;
use ha_sys::namespace::now_micros;
use ha_sys::poll::{Want, wait};
use std::io;
use std::net::{Ipv4Addr, Ipv6Addr};
use std::os::fd::BorrowedFd;

/// The reply timeout. A reply normally takes about 100 µs, but can take much longer on a busy machine.
const PATIENCE: Micros = 100_000;

/// The prefix of the probe's sender MAC address. It is locally administered and is not used by any node.
const MARK: [u8; 2] = [0x02, 0x68];

/// Builds a broadcast ARP probe.
pub(super) fn question(mac: [u8; 6], number: u32, address: Ipv4Addr) -> Vec<u8> {
    let mut out = Vec::with_capacity(42);
    out.extend([0xff; 6]);
    out.extend(mac);
    out.extend([0x08, 0x06]);
    out.extend([0, 1, 0x08, 0, 6, 4, 0, 1]); // Ethernet, IPv4, address lengths, request
    out.extend(MARK);
    out.extend(number.to_be_bytes());
    out.extend([0; 4]); // sender address 0.0.0.0
    out.extend([0; 6]);
    out.extend(address.octets());
    out
}

/// Parses a reply for `address`, and returns the probe number and the responder's MAC address.
pub(super) fn answer(frame: &[u8], address: Ipv4Addr) -> Option<(u32, [u8; 6])> {
    let arp = frame.get(14..42)?;
    let is_answer = frame[12..14] == [0x08, 0x06] && arp[6..8] == [0, 2];
    if !is_answer || arp[14..18] != address.octets() || arp[18..20] != MARK {
        return None;
    }
    let number = u32::from_be_bytes(arp[20..24].try_into().ok()?);
    Some((number, arp[8..14].try_into().ok()?))
}

/// The source of IPv6 probes. Its neighbour entry on the nodes changes with every probe.
const ASKER: Ipv6Addr = Ipv6Addr::new(0xfe80, 0, 0, 0, 0, 0, 0, 0x68);

/// Builds a neighbour solicitation. The reply is sent to its link-layer address option, which has the number.
pub(super) fn solicitation(mac: [u8; 6], number: u32, address: Ipv6Addr) -> Vec<u8> {
    let [.., a, b, c] = address.octets();
    let group = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 1, 0xff00 | u16::from(a), u16::from_be_bytes([b, c]));
    let ends = [ASKER.octets(), group.octets()].concat();
    let mut icmp = vec![135, 0, 0, 0, 0, 0, 0, 0];
    icmp.extend(address.octets());
    icmp.extend([1, 1]); // source link-layer address, 8 bytes
    icmp.extend(MARK);
    icmp.extend(number.to_be_bytes());
    let length = icmp.len() as u8;
    let sum = icmp::checksum(&[&ends[..], &[0, 0, 0, length, 0, 0, 0, 58], &icmp].concat());
    icmp[2..4].copy_from_slice(&sum.to_be_bytes());
    let header = [0x86, 0xdd, 0x60, 0, 0, 0, 0, length, 58, 255]; // IPv6, ICMPv6, hop limit
    [&[0x33, 0x33, 0xff, a, b, c][..], &mac, &header, &ends, &icmp].concat()
}

/// Parses a neighbour advertisement for `address`, like [`answer`].
pub(super) fn advertisement(frame: &[u8], address: Ipv6Addr) -> Option<(u32, [u8; 6])> {
    let icmp = frame.get(54..78)?;
    let is_answer = frame[12..14] == [0x86, 0xdd] && frame[20] == 58 && icmp[0] == 136;
    if !is_answer || icmp[8..] != address.octets() || frame[..2] != MARK {
        return None;
    }
    let number = u32::from_be_bytes(frame[2..6].try_into().ok()?);
    Some((number, frame[6..12].try_into().ok()?))
}

/// The result of one probe. Results are reported in the order in which the probes were sent.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Probe {
    pub at: Micros,
    /// The nodes that replied.
    pub owners: Vec<String>,
}

/// Sends a probe every `interval` until `tell` returns false, `until` is reached, or `end` becomes readable.
///
/// Fails if the interface disappears because the lab has been shut down.
pub fn run(
    socket: &ArpSocket,
    plan: &Plan,
    address: Ipv4Addr,
    interval: Micros,
    until: Micros,
    end: Option<BorrowedFd<'_>>,
    mut tell: impl FnMut(Probe) -> bool,
) -> io::Result<()> {
    let mut pending = Pending::new(PATIENCE);
    let mut buffer = [0; 2048];
    let mut next = now_micros();
    // Replies are read after the next probe. Their arrival time is not used, so they need no wakeup of their own.
    let wants = Vec::from_iter(end.map(Want::read));
    loop {
        let now = now_micros();
        if now >= next && now < until {
            socket.write(&question(socket.mac, pending.ask(now), address));
            next = if now - next > 20 * interval { now } else { next } + interval;
        }
        while let Some(frame) = socket.read(&mut buffer)? {
            if let Some((number, mac)) = answer(frame, address) {
                let stranger = || mac.map(|b| format!("{b:02x}")).join(":");
                pending.answer(number, &plan.owner_of(mac).map_or_else(stranger, str::to_owned));
            }
        }
        while let Some((at, owners)) = pending.settled(now) {
            if !tell(Probe { at, owners }) {
                return Ok(());
            }
        }
        if now >= until.saturating_add(PATIENCE) {
            return Ok(());
        }
        let ready = wait(&wants, Instant::from_millis(next.div_ceil(1000)))?;
        if ready.first().is_some_and(|r| r.read) {
            return Ok(());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replies_are_distinguished_from_other_frames() {
        let vip = Ipv4Addr::new(10, 77, 0, 100);
        let node = [2, 0x77, 0, 0, 0, 1];
        let asked = question([2, 0x77, 0, 0, 0, 200], 0x0102_0304, vip);
        assert_eq!(asked.len(), 42);
        assert_eq!(answer(&asked, vip), None, "a question is none");
        // The kernel's reply swaps sender and target.
        let mut reply = asked.clone();
        reply[0..6].copy_from_slice(&asked[22..28]);
        reply[6..12].copy_from_slice(&node);
        reply[21] = 2;
        reply[22..28].copy_from_slice(&node);
        reply[28..32].copy_from_slice(&vip.octets());
        reply[32..38].copy_from_slice(&asked[22..28]);
        reply[38..42].copy_from_slice(&[0; 4]);
        assert_eq!(answer(&reply, vip), Some((0x0102_0304, node)));
        assert_eq!(answer(&reply, Ipv4Addr::new(10, 77, 0, 101)), None, "another address");
        for length in 0..reply.len() {
            assert_eq!(answer(&reply[..length], vip), None, "cut off at {length}");
        }
        reply[32] = 4;
        assert_eq!(answer(&reply, vip), None, "a reply to another host");
    }
}
