//! Announces virtual IPs to the hosts on their networks, and listens for other hosts that claim them.

use super::interfaces::Interfaces;
use crate::conf::{Address, Config};
use ha_address::announce::Speaker;
use ha_base::sorted::{Map, Set};
use ha_base::time::Instant;
use ha_base::wire::ethernet::{ETHERTYPE_ARP, ETHERTYPE_IPV6};
use ha_base::wire::sight::{Sight, filter};
use ha_sys::packet::PacketSocket;
use std::net::IpAddr;
use std::os::fd::BorrowedFd;
use std::{io, thread};

/// The maximum number of frames to read at a time.
const BATCH_SIZE: usize = 64;

#[derive(Debug)]
struct Listener {
    socket: PacketSocket,
    addresses: Vec<IpAddr>,
}

/// The sockets stay open as long as possible, because closing one takes milliseconds.
#[derive(Debug)]
pub struct Neighbours {
    speaker: Speaker,
    /// By interface index and family.
    listeners: Map<(u32, bool), Listener>,
    /// Whether to log each announcement.
    detail: bool,
}

fn ethertype(v6: bool) -> u16 {
    if v6 { ETHERTYPE_IPV6 } else { ETHERTYPE_ARP }
}

impl Neighbours {
    pub fn new(detail: bool) -> Self {
        Self {
            speaker: Speaker::default(),
            listeners: Map::new(),
            detail,
        }
    }

    pub fn announce(&mut self, addresses: &[Address], times: u32, interfaces: &Interfaces) {
        for _ in 0..times {
            for a in addresses {
                if let Err(e) = self.announce_once(a, interfaces) {
                    log::debug!("cannot announce address {}: {e}", a.ip);
                }
            }
        }
    }

    fn announce_once(&mut self, a: &Address, interfaces: &Interfaces) -> io::Result<()> {
        let link = a.interface.as_deref().and_then(|name| interfaces.link(name));
        let Some(link) = link else { return Ok(()) };
        if self.speaker.announce(link, a.ip)? && self.detail {
            let what = match a.ip {
                IpAddr::V4(_) => "gratuitous ARP",
                IpAddr::V6(_) => "unsolicited Neighbour Advert",
            };
            log::info!("Sending {what} on {} for {}", link.name, a.ip);
        }
        Ok(())
    }

    /// Listens for other hosts' claims to the addresses, on their configured interfaces.
    pub fn follow(&mut self, config: &Config, interfaces: &Interfaces) {
        let mut wanted = Map::<(u32, bool), Vec<IpAddr>>::new();
        for i in &config.instances {
            for a in i.addresses.iter().chain(&i.excluded) {
                if let Some(link) = interfaces.link(a.interface.as_ref().unwrap_or(&i.interface)) {
                    wanted.entry((link.index, a.ip.is_ipv6())).or_default().push(a.ip);
                }
            }
        }
        let mut unused = std::mem::take(&mut self.listeners);
        for (place @ (index, v6), addresses) in wanted {
            let socket = match unused.remove(&place) {
                Some(old) if old.addresses == addresses => Ok(old.socket),
                Some(old) => old.socket.set_filter(&filter(v6, &addresses)).map(|()| old.socket),
                None => PacketSocket::listener(index, ethertype(v6), &filter(v6, &addresses)),
            };
            match socket {
                Ok(socket) => drop(self.listeners.insert(place, Listener { socket, addresses })),
                Err(e) => log::debug!("cannot listen for address conflicts on interface {index}: {e}"),
            }
        }
        if !unused.is_empty() {
            // If no thread can be started, the sockets are closed here.
            let _ = thread::Builder::new().spawn(move || drop(unused));
        }
    }

    pub fn fds(&self) -> impl Iterator<Item = BorrowedFd<'_>> {
        self.listeners.values().map(|listener| listener.socket.fd())
    }

    /// Returns the virtual IPs that other hosts have claimed, with the interface index. `ready` lists the readable
    /// sockets by their position in [`Self::fds`].
    pub fn claimed(&self, ready: &[usize], interfaces: &Interfaces) -> Set<(u32, IpAddr)> {
        let mut claimed = Set::new();
        for ((index, _), listener) in ready.iter().filter_map(|at| self.listeners.iter().nth(*at)) {
            let frames = std::iter::from_fn(|| listener.socket.receive(Instant::default()).ok()?);
            let sights = frames.take(BATCH_SIZE).filter_map(|frame| Sight::from_frame(&frame));
            claimed.extend(sights.filter(|s| !interfaces.is_own(s.mac)).map(|s| (*index, s.ip)));
        }
        claimed
    }
}
