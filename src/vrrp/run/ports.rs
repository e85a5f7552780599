//! The advert sockets: a receiver for each interface, family and protocol, and a sender for each interface and family.

use super::interfaces::Interfaces;
use crate::conf::{Authentication, Config, Instance};
use crate::packet;
use ha_base::sorted::{Map, Set};
use ha_sys::raw_ip::{RawIp, RawListener};
use std::io;
use std::net::IpAddr;
use std::os::fd::BorrowedFd;

/// The maximum number of packets to read at a time. Packets take precedence over timers, but a flood must not starve
/// them.
const BATCH_SIZE: usize = 64;
/// The maximum packet size in bytes.
pub const LONGEST: usize = 2048;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct PortKey {
    interface: String,
    /// The index distinguishes an interface that has been re-created with the same name.
    index: u32,
    v6: bool,
    protocol: u8,
}

#[derive(Debug)]
struct Port {
    listener: RawListener,
    groups: Set<IpAddr>,
}

#[derive(Debug)]
struct Speaker {
    interface: String,
    v6: bool,
    /// Opened on demand, because the interface may have been re-created.
    socket: Option<RawIp>,
    /// Whether the last send failed, and that has been logged.
    silent: bool,
}

#[derive(Debug, Default)]
pub struct Ports {
    open: Map<PortKey, Port>,
    speakers: Vec<Speaker>,
}

fn protocol(i: &Instance) -> u8 {
    match i.authentication {
        Authentication::Ah(_) => packet::AH,
        Authentication::None | Authentication::Pass(_) => packet::VRRP,
    }
}

impl Ports {
    /// Opens the sockets that the instances need on existing interfaces, and closes all others. Returns the last failure.
    pub fn follow(&mut self, config: &Config, interfaces: &Interfaces) -> Result<(), (String, io::Error)> {
        let mut wanted = Map::<PortKey, Set<IpAddr>>::new();
        for i in &config.instances {
            let Some(link) = interfaces.link(&i.interface) else {
                continue;
            };
            let place = PortKey {
                interface: i.interface.clone(),
                index: link.index,
                v6: i.is_v6(),
                protocol: protocol(i),
            };
            let groups = wanted.entry(place).or_default();
            if i.peers.is_empty() {
                groups.insert(i.group);
            }
        }
        self.speakers.iter_mut().for_each(|speaker| speaker.socket = None);
        self.open.retain(|place, port| wanted.get(place) == Some(&port.groups));
        let mut result = Ok(());
        for (place, groups) in wanted {
            if self.open.contains_key(&place) {
                continue;
            }
            match open(&place, groups) {
                Ok(port) => drop(self.open.insert(place, port)),
                Err(e) => result = Err((place.interface, e)),
            }
        }
        result
    }

    pub fn count(&self) -> usize {
        self.open.len()
    }

    pub fn fds(&self) -> impl Iterator<Item = BorrowedFd<'_>> {
        self.open.values().map(|port| port.listener.fd())
    }

    /// Returns the received packets and their interfaces. `ready` lists the readable sockets by their index in
    /// [`Ports::fds`].
    pub fn receive(&self, ready: &[usize]) -> Vec<(String, Vec<u8>)> {
        let mut buffer = [0; LONGEST];
        let mut got = Vec::new();
        for at in ready {
            let next = || {
                self.next(*at, &mut buffer)
                    .map(|(interface, bytes)| (interface.to_owned(), bytes.to_vec()))
            };
            got.extend(std::iter::from_fn(next).take(BATCH_SIZE));
        }
        got
    }

    /// Reads one packet from the socket at index `at`. Errors are ignored, because an interface that goes down causes
    /// one.
    #[inline(always)]
    pub fn next<'a>(&self, at: usize, buffer: &'a mut [u8; LONGEST]) -> Option<(&str, &'a [u8])> {
        let (place, port) = self.open.iter().nth(at)?;
        Some((&place.interface, port.listener.receive(buffer).ok()??))
    }

    #[inline(always)]
    pub fn send(&mut self, interface: &str, to: IpAddr, packet: &[u8]) {
        let v6 = to.is_ipv6();
        let known = self
            .speakers
            .iter()
            .position(|s| s.interface == interface && s.v6 == v6);
        let at = known.unwrap_or_else(|| {
            self.speakers.push(Speaker {
                interface: interface.to_owned(),
                v6,
                socket: None,
                silent: false,
            });
            self.speakers.len() - 1
        });
        let speaker = &mut self.speakers[at];
        let socket = speaker.socket.take().map_or_else(|| RawIp::on(interface, v6), Ok);
        let sent = socket.and_then(|socket| speaker.socket.insert(socket).send(packet, to));
        if let (Err(e), false) = (&sent, speaker.silent) {
            log::warn!("interface {interface}: cannot send adverts: {e}");
        }
        speaker.silent = sent.is_err();
    }
}

fn open(place: &PortKey, groups: Set<IpAddr>) -> io::Result<Port> {
    let listener = RawListener::open(&place.interface, place.v6, place.protocol)?;
    for group in &groups {
        listener.join(*group, place.index)?;
    }
    Ok(Port { listener, groups })
}
