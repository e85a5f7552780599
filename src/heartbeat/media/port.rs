//! Non-blocking reading and writing of the media in the core's loop.

use super::Opened;
use super::framer::Framer;
use super::queue::Queue;
use crate::messaging::PacketVerdict;
use crate::messaging::guard::{FilterOrder, Guard};
use ha_base::msg::message::MAX_MESSAGE;
use ha_base::time::{Duration, Instant};
use ha_base::wire::{guard, icmp};
use ha_conf::{MediumKind, MediumSpec};
use ha_sys::udp::{self, Room, Trouble, trouble};
use ha_sys::{icmp as raw, tty};
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};

/// One read of a serial line: 0.2 s at 19200 baud.
const SERIAL_READ: usize = 512;

/// One received message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Packet {
    pub bytes: Vec<u8>,
    /// The arrival time. For datagrams it comes from the kernel, and for serial lines it is when the read completed.
    pub at: Instant,
    /// The sender's address, if the medium has addresses.
    pub from: Option<IpAddr>,
    /// The local address to which an IPv4 ping node has replied.
    pub echoed_to: Option<IpAddr>,
}

/// An open medium in the core's loop.
#[derive(Debug)]
pub struct Port {
    fd: OwnedFd,
    way: Way,
    dropped: u64,
    /// The queue was empty at this time, so anything read later arrived later, even if the wall clock has jumped.
    clear: Instant,
    guard: Option<Guard>,
    /// An error that occurred after packets had been read. It is returned by the next call.
    broken: Option<io::Error>,
}

#[derive(Debug)]
enum Way {
    Datagrams {
        to: SocketAddr,
        /// For bcast only: our address from which `to` was computed. If it is removed from the interface, the kernel
        /// would keep sending to `to`, where no node is listening. With it as the source address, the send fails
        /// instead.
        from: Option<Ipv4Addr>,
    },
    /// Each message goes out in an echo request and comes back in the reply.
    Echo {
        to: SocketAddr,
        id: u16,
        seq: u16,
    },
    Line {
        framer: Box<Framer>,
        queue: Queue,
    },
}

impl Port {
    pub fn new(spec: &MediumSpec, opened: Opened) -> io::Result<Self> {
        let way = match (&spec.kind, opened.to) {
            (MediumKind::Serial { .. }, _) => {
                let (framer, queue) = (Box::default(), Queue::default());
                Way::Line { framer, queue }
            }
            (MediumKind::Bcast { dev }, Some(to)) => Way::Datagrams {
                to,
                from: Some(source(dev, to)?),
            },
            (MediumKind::Ping { .. }, Some(mut to)) => {
                let id = to.port();
                // On a raw IPv6 socket, the port would be interpreted as the protocol.
                to.set_port(0);
                Way::Echo { to, id, seq: 0 }
            }
            (_, Some(to)) => Way::Datagrams { to, from: None },
            (_, None) => return Err(io::Error::other(format!("{} has no destination", spec.medium()))),
        };
        if !matches!(way, Way::Line { .. }) {
            udp::stamp_receipt(opened.fd.as_fd())?;
        }
        Ok(Self {
            fd: opened.fd,
            way,
            dropped: 0,
            clear: ha_sys::now(),
            guard: None,
            broken: None,
        })
    }

    /// Enables flood detection. A live node sends a packet within `learning`.
    pub fn guarded(mut self, spec: &MediumSpec, learning: Duration) -> Self {
        if let Way::Datagrams { to, .. } = &self.way {
            // Our own multicast and broadcast packets are looped back, which shows that the link is alive.
            let seed = match &spec.kind {
                MediumKind::Bcast { dev } | MediumKind::Mcast { dev, .. } => {
                    let found = udp::interface(dev).ok().flatten().and_then(|i| i.ipv4);
                    found.map(|(own, _)| own.into())
                }
                _ if to.ip().is_multicast() => udp::source_for(*to).ok(),
                _ => Some(to.ip()),
            };
            self.guard = Some(Guard::new(ha_sys::now(), seed, learning));
        }
        self
    }

    /// Records the verdict on a packet from this port.
    pub fn judged(&mut self, now: Instant, from: Option<IpAddr>, verdict: PacketVerdict) {
        if let (Some(guard), Some(from)) = (&mut self.guard, from) {
            guard.note(now, from, verdict);
        }
    }

    /// Installs or removes the flood filter, and reports any change.
    pub fn mind_floods(&mut self, now: Instant) -> Option<(FilterOrder, io::Result<()>)> {
        let order = self.guard.as_mut()?.order(now)?;
        let done = match &order {
            FilterOrder::Shut { sources, share } => {
                raw::attach_filter(self.fd.as_fd(), &guard::filter(sources.as_deref(), *share))
            }
            FilterOrder::Open => raw::detach_filter(self.fd.as_fd()),
        };
        Some((order, done))
    }

    /// When to call [`Self::mind_floods`] even if nothing arrives.
    pub fn deadline(&self) -> Instant {
        self.guard.as_ref().map_or(Instant::NEVER, Guard::deadline)
    }

    pub fn is_flooded(&self) -> bool {
        self.guard.as_ref().is_some_and(Guard::is_shut)
    }

    /// Whether everything that arrived before this time has been read.
    pub fn is_read_up_to(&self, moment: Instant) -> bool {
        self.clear >= moment
    }

    pub fn fd(&self) -> BorrowedFd<'_> {
        self.fd.as_fd()
    }

    /// Whether queued bytes are waiting for the descriptor (serial lines only).
    pub fn wants_write(&self) -> bool {
        match &self.way {
            Way::Datagrams { .. } | Way::Echo { .. } => false,
            Way::Line { queue, .. } => !queue.is_empty(),
        }
    }

    /// The number of messages that could not be sent or were received incomplete.
    pub fn dropped(&self) -> u64 {
        match &self.way {
            Way::Datagrams { .. } | Way::Echo { .. } => self.dropped,
            Way::Line { framer, queue } => self.dropped + queue.dropped() + framer.spoilt(),
        }
    }

    /// Reads at most `limit` waiting packets. A serial line also returns all messages that the last read completed, so
    /// that none is left in the buffer. An error means that the medium is broken and must be reopened.
    pub fn receive(&mut self, room: &mut Room, limit: usize) -> io::Result<Vec<Packet>> {
        if let Some(e) = self.broken.take() {
            return Err(e);
        }
        let mut out = Vec::new();
        // Limit the iterations separately, because empty datagrams, junk and transient errors yield no packets but must
        // not stall the loop.
        for _ in 0..limit {
            if out.len() >= limit {
                break;
            }
            let began = ha_sys::now();
            match self.receive_some(room, limit - out.len(), &mut out) {
                Ok(true) => {}
                Ok(false) => {
                    self.clear = began;
                    break;
                }
                Err(e) if out.is_empty() => return Err(e),
                Err(e) => {
                    self.broken = Some(e);
                    break;
                }
            }
        }
        Ok(out)
    }

    /// Returns false if nothing more is waiting.
    fn receive_some(&mut self, room: &mut Room, limit: usize, out: &mut Vec<Packet>) -> io::Result<bool> {
        match &mut self.way {
            Way::Datagrams { .. } | Way::Echo { .. } => match udp::receive(self.fd.as_fd(), room, limit) {
                Ok(more) => {
                    let now = ha_sys::now();
                    for (bytes, from, waited) in room.datagrams().filter(|(bytes, ..)| !bytes.is_empty()) {
                        let Some(message) = self.way.message(bytes) else {
                            continue;
                        };
                        let at = now.as_millis().saturating_sub(waited.as_millis() as u64);
                        out.push(Packet {
                            bytes: message.to_vec(),
                            at: Instant::from_millis(at).max(self.clear),
                            from,
                            echoed_to: self.way.echoed_to(bytes),
                        });
                    }
                    return Ok(more);
                }
                Err(e) => match trouble(&e) {
                    Trouble::Wait => return Ok(false),
                    Trouble::Lost => {}
                    Trouble::Broken => return Err(e),
                },
            },
            Way::Line { framer, .. } => {
                let mut buffer = [0; SERIAL_READ];
                match tty::read(self.fd.as_fd(), &mut buffer)? {
                    None => return Ok(false),
                    Some(n) => {
                        let at = ha_sys::now();
                        let packet = |bytes| Packet {
                            bytes,
                            at,
                            from: None,
                            echoed_to: None,
                        };
                        out.extend(framer.push(&buffer[..n]).into_iter().map(packet));
                    }
                }
            }
        }
        Ok(true)
    }

    /// Sends or queues one message. If the socket buffer is full, the message is dropped and counted. An error means
    /// that the medium is broken and must be reopened.
    pub fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        let sent = match &mut self.way {
            Way::Datagrams { to, from } => udp::send_to(self.fd.as_fd(), bytes, *to, *from),
            Way::Echo { to, id, seq } => {
                let request = icmp::echo_request(to.is_ipv6(), *id, *seq, bytes);
                *seq = seq.wrapping_add(1);
                udp::send_to(self.fd.as_fd(), &request, *to, None)
            }
            Way::Line { queue, .. } => {
                if bytes.len() > MAX_MESSAGE {
                    self.dropped += 1;
                    return Ok(());
                }
                queue.push(bytes);
                return self.flush();
            }
        };
        match sent {
            Err(e) if trouble(&e) == Trouble::Broken => Err(e),
            Err(_) => {
                self.dropped += 1;
                Ok(())
            }
            Ok(()) => Ok(()),
        }
    }

    /// The destination of datagrams.
    pub fn to(&self) -> Option<SocketAddr> {
        match &self.way {
            Way::Datagrams { to, .. } => Some(*to),
            Way::Echo { .. } | Way::Line { .. } => None,
        }
    }

    /// Sends the same message to another address. A failure is treated as packet loss.
    pub fn send_also(&mut self, bytes: &[u8], to: SocketAddr) {
        if udp::send_to(self.fd.as_fd(), bytes, to, None).is_err() {
            self.dropped += 1;
        }
    }

    /// Writes queued bytes when the descriptor is writable.
    pub fn flush(&mut self) -> io::Result<()> {
        let Way::Line { queue, .. } = &mut self.way else {
            return Ok(());
        };
        while !queue.is_empty() {
            match tty::write(self.fd.as_fd(), queue.front())? {
                0 => break,
                n => queue.written(n),
            }
        }
        Ok(())
    }
}

impl Way {
    /// A datagram's payload, or `None` if it is not a reply to us.
    fn message<'a>(&self, datagram: &'a [u8]) -> Option<&'a [u8]> {
        match self {
            Self::Echo { to, id, .. } => icmp::echo_reply(to.is_ipv6(), *id, datagram),
            Self::Datagrams { .. } | Self::Line { .. } => Some(datagram),
        }
    }

    fn echoed_to(&self, datagram: &[u8]) -> Option<IpAddr> {
        icmp::destination(datagram).filter(|_| matches!(self, Self::Echo { to, .. } if to.is_ipv4()))
    }
}

/// Our address on `dev` that broadcasts to `to`.
fn source(dev: &str, to: SocketAddr) -> io::Result<Ipv4Addr> {
    match udp::interface(dev)?.and_then(|found| found.ipv4) {
        Some((address, Some(broadcast))) if to.ip() == broadcast => Ok(address),
        _ => {
            let why = format!("broadcast address of interface {dev} is no longer {}", to.ip());
            Err(io::Error::new(io::ErrorKind::AddrNotAvailable, why))
        }
    }
}
