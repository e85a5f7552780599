//! The core process's media, indexed by their position in ha.cf. Each is being opened by the master, open, or broken.

use crate::media::{Opened, Packet, Port, Room};
use crate::messaging::PacketVerdict;
use crate::messaging::guard::FilterOrder;
use ha_base::ids::{MediumId, NodeName};
use ha_base::sorted::Map;
use ha_base::time::{Duration, Instant};
use ha_conf::{MediumKind, MediumSpec};
use ha_sys::poll::{Want, wait};
use ha_sys::udp;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::os::fd::OwnedFd;

/// The maximum number of packets per read.
const PACKETS_PER_TURN: usize = 64;
/// A live node gets a packet through within this many deadtimes, even with packet loss.
const LEARNING: u32 = 2;
/// The initial delay before reopening a broken medium. It is short, because our own restart frees the port quickly.
const FIRST_RETRY: Duration = Duration::from_millis(100);
const RETRY: Duration = Duration::from_secs(1);
const SOON: u32 = 5;
/// How long a destination is assumed to be another host. If it has become local, the only effect is a needless packet.
const REMOTE_FOR: Duration = Duration::from_secs(60);

#[derive(Debug)]
enum Slot {
    /// Requested from the master.
    Opening,
    Open(Port),
    /// To be requested again.
    Broken {
        retry: Instant,
    },
}

#[derive(Debug)]
struct Medium {
    spec: MediumSpec,
    slot: Slot,
    /// The number of failed attempts to open it.
    tries: u32,
    /// Whether its destination is an address of this host, and until when that is assumed.
    is_own: bool,
    is_own_until: Instant,
}

impl Medium {
    fn new(spec: MediumSpec) -> Self {
        Self {
            spec,
            slot: Slot::Opening,
            tries: 0,
            is_own: false,
            is_own_until: Instant::default(),
        }
    }
}

#[derive(Debug)]
pub(super) struct Ports {
    media: Vec<Medium>,
    deadtime: Duration,
    /// The receive buffer that all ports share.
    room: Room,
    /// The addresses of nodes that no ucast line names. Each gets a copy of what is sent on that medium.
    moved: Map<(NodeName, MediumId), SocketAddr>,
}

/// One batch of packets from a medium.
#[derive(Debug)]
pub(super) struct Batch {
    pub packets: Vec<Packet>,
    /// Everything that arrived before the given time has been read.
    pub last: bool,
}

/// The interface of a ucast line, and whether it uses IPv6.
fn one_to_one(kind: &MediumKind) -> Option<(&str, bool)> {
    match kind {
        MediumKind::Ucast { dev, .. } => Some((dev, false)),
        MediumKind::Ucast6 { dev, .. } => Some((dev, true)),
        _ => None,
    }
}

impl Ports {
    pub fn new(specs: &[MediumSpec], deadtime: Duration) -> Self {
        Self {
            media: specs.iter().cloned().map(Medium::new).collect(),
            deadtime,
            room: Room::default(),
            moved: Map::new(),
        }
    }

    fn port(&mut self, medium: MediumId) -> Option<&mut Port> {
        match &mut self.media.get_mut(medium.0)?.slot {
            Slot::Open(port) => Some(port),
            Slot::Opening | Slot::Broken { .. } => None,
        }
    }

    fn open(&self) -> impl Iterator<Item = (MediumId, &Port)> {
        self.media.iter().enumerate().filter_map(|(i, m)| match &m.slot {
            Slot::Open(port) => Some((MediumId(i), port)),
            Slot::Opening | Slot::Broken { .. } => None,
        })
    }

    /// The media that are neither open nor broken yet. Ping nodes are not waited for.
    pub fn awaited(&self) -> impl Iterator<Item = MediumId> {
        let awaited = |m: &Medium| matches!(m.slot, Slot::Opening) && !m.spec.is_ping();
        let media = self.media.iter().enumerate();
        media.filter(move |(_, m)| awaited(m)).map(|(i, _)| MediumId(i))
    }

    /// Returns false for a request from before a reload gave the number to another medium.
    pub fn is_meant(&self, medium: MediumId, what: &str) -> bool {
        self.media.get(medium.0).is_some_and(|m| m.spec.whole() == what)
    }

    /// The media that carry heartbeats, which excludes those of ping nodes.
    pub fn of_nodes(&self) -> impl Iterator<Item = MediumId> {
        let media = self.media.iter().enumerate();
        media.filter(|(_, m)| !m.spec.is_ping()).map(|(i, _)| MediumId(i))
    }

    /// Returns the reason if the opened medium is unusable.
    pub fn opened(&mut self, medium: MediumId, to: Option<SocketAddr>, fd: Option<OwnedFd>) -> Option<String> {
        let learning = self.deadtime * LEARNING;
        let (Some(m), Some(fd)) = (self.media.get_mut(medium.0), fd) else {
            return None;
        };
        match Port::new(&m.spec, Opened { fd, to }) {
            Ok(port) => {
                m.slot = Slot::Open(port.guarded(&m.spec, learning));
                m.tries = 0;
                None
            }
            Err(e) => {
                self.broken(medium);
                Some(e.to_string())
            }
        }
    }

    pub fn broken(&mut self, medium: MediumId) {
        let Some(m) = self.media.get_mut(medium.0) else {
            return;
        };
        m.tries += 1;
        let pause = if m.tries <= SOON { FIRST_RETRY } else { RETRY };
        m.slot = Slot::Broken {
            retry: ha_sys::now() + pause,
        };
    }

    /// Returns the broken media that are due for a retry, and marks them as requested.
    pub fn try_again(&mut self, now: Instant) -> Vec<MediumId> {
        let mut due = Vec::new();
        for (i, m) in self.media.iter_mut().enumerate() {
            if matches!(m.slot, Slot::Broken { retry } if now >= retry) {
                m.slot = Slot::Opening;
                due.push(MediumId(i));
            }
        }
        due
    }

    /// The open media and the events to wait for, in the same order.
    pub fn wants(&self) -> (Vec<MediumId>, Vec<Want<'_>>) {
        self.open()
            .map(|(medium, port)| {
                let want = Want {
                    fd: port.fd(),
                    write: port.wants_write(),
                };
                (medium, want)
            })
            .unzip()
    }

    /// The open media that are readable now.
    pub fn readable(&self) -> io::Result<Vec<MediumId>> {
        let (open, wants): (Vec<_>, Vec<_>) = self.open().map(|(m, port)| (m, Want::read(port.fd()))).unzip();
        let ready = wait(&wants, ha_sys::now())?;
        Ok(open
            .into_iter()
            .zip(ready)
            .filter(|(_, r)| r.read)
            .map(|(m, _)| m)
            .collect())
    }

    /// When work is next due without any input.
    pub fn deadline(&self) -> Instant {
        let due = self.media.iter().map(|m| match &m.slot {
            Slot::Open(port) => port.deadline(),
            Slot::Broken { retry } => *retry,
            Slot::Opening => Instant::NEVER,
        });
        due.min().unwrap_or(Instant::NEVER)
    }

    pub fn are_flooded(&self) -> bool {
        self.open().any(|(_, port)| port.is_flooded())
    }

    /// Reads one batch of the packets that arrived on this medium before `began`, and possibly later ones. Returns
    /// `None` if the medium is not open.
    pub fn receive(&mut self, medium: MediumId, began: Instant) -> io::Result<Option<Batch>> {
        let Some(Slot::Open(port)) = self.media.get_mut(medium.0).map(|m| &mut m.slot) else {
            return Ok(None);
        };
        let packets = port.receive(&mut self.room, PACKETS_PER_TURN)?;
        let newest = packets.last().map_or(began, |p| p.at);
        let last = port.is_read_up_to(began) || newest > began;
        Ok(Some(Batch { packets, last }))
    }

    /// Records the verdict on a packet from `from`. A reload may have removed the medium in the meantime.
    pub fn judged(&mut self, medium: MediumId, now: Instant, from: Option<IpAddr>, verdict: PacketVerdict) {
        if let Some(port) = self.port(medium) {
            port.judged(now, from, verdict);
        }
    }

    pub fn send(&mut self, medium: MediumId, bytes: &[u8]) -> io::Result<()> {
        let moved: Vec<SocketAddr> = self
            .moved
            .iter()
            .filter(|((_, m), _)| *m == medium)
            .map(|(_, to)| *to)
            .collect();
        self.port(medium).map_or(Ok(()), |port| {
            moved.into_iter().for_each(|to| port.send_also(bytes, to));
            port.send(bytes)
        })
    }

    /// Whether this is the ucast line for this node itself, and sending on it would show nothing that another line does not.
    pub fn is_redundant(&mut self, now: Instant, medium: MediumId) -> bool {
        let Some(to) = self.port(medium).and_then(|port| port.to()) else {
            return false;
        };
        let own = &mut self.media[medium.0];
        if one_to_one(&own.spec.kind).is_some() && now >= own.is_own_until {
            // The kernel chooses a local address as its own source.
            own.is_own = udp::source_for(to).is_ok_and(|source| source == to.ip());
            own.is_own_until = now + if own.is_own { self.deadtime / 2 } else { REMOTE_FOR };
        }
        let own = &self.media[medium.0];
        let tests_interface = |other: &Medium| {
            !other.is_own
                && matches!(other.slot, Slot::Open(_))
                && one_to_one(&other.spec.kind) == one_to_one(&own.spec.kind)
        };
        own.is_own && self.media.iter().any(tests_interface) && !self.moved.keys().any(|(_, used)| *used == medium)
    }

    /// Where to reply to a sender at `from` that is not in the ucast lines for its interface.
    pub fn unnamed(&self, medium: MediumId, from: IpAddr) -> Option<SocketAddr> {
        let here = one_to_one(&self.media.get(medium.0)?.spec.kind)?;
        let shares_port = |m: &&Medium| one_to_one(&m.spec.kind) == Some(here);
        let mut named = self.media.iter().filter(shares_port).map(|m| match &m.slot {
            Slot::Open(port) => port.to(),
            Slot::Opening | Slot::Broken { .. } => None,
        });
        // A medium that is not open may name the sender.
        let is_named = named.any(|to| to.is_none_or(|to| to.ip() == from));
        // The socket is bound to its interface, so a link-local address needs no zone.
        (!is_named).then(|| SocketAddr::new(from, self.media[medium.0].spec.port))
    }

    /// Returns true if the address is new.
    pub fn answer_at(&mut self, node: NodeName, medium: MediumId, to: SocketAddr) -> bool {
        self.moved.insert((node, medium), to) != Some(to)
    }

    pub fn flush(&mut self, medium: MediumId) -> io::Result<()> {
        self.port(medium).map_or(Ok(()), Port::flush)
    }

    /// A flood is logged once when it begins and once when it ends.
    pub fn mind_floods(&mut self, medium: MediumId) {
        let Some(port) = self.port(medium) else { return };
        let was_shut = port.is_flooded();
        let Some((order, done)) = port.mind_floods(ha_sys::now()) else {
            return;
        };
        let link = self.media[medium.0].spec.link();
        match (order, done) {
            (_, Err(e)) => log::warn!("link {link}: flooded, and the kernel rejected the packet filter: {e}"),
            (FilterOrder::Shut { .. }, Ok(())) if was_shut => {}
            (FilterOrder::Shut { .. }, Ok(())) => log::warn!(
                "link {link}: flooded with bad packets; until the flood ends, the kernel drops malformed packets and \
                 packets from unknown hosts, and not all of them are counted"
            ),
            (FilterOrder::Open, Ok(())) => log::info!("link {link}: the flood is over; packet filter removed"),
        }
    }

    /// Applies a new ha.cf, keeping the ports of unchanged lines. Returns the numbers of the media to request.
    pub fn follow(&mut self, specs: &[MediumSpec], deadtime: Duration) -> Vec<MediumId> {
        self.deadtime = deadtime;
        self.moved.clear();
        let mut old = std::mem::take(&mut self.media);
        let mut fresh = Vec::new();
        for (i, spec) in specs.iter().enumerate() {
            let stays =
                |m: &Medium| m.spec.kind == spec.kind && m.spec.port == spec.port && !matches!(m.slot, Slot::Opening);
            let medium = match old.iter().position(stays) {
                Some(at) => Medium {
                    spec: spec.clone(),
                    ..old.swap_remove(at)
                },
                None => {
                    fresh.push(MediumId(i));
                    Medium::new(spec.clone())
                }
            };
            self.media.push(medium);
        }
        fresh
    }
}
