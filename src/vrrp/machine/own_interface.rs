//! An instance's interfaces: its source address, and the interface faults that prevent it from being master.

use super::running::State;
use super::{Action, Machine, all};
use crate::conf::Address;
use ha_base::time::{Duration, Instant};
use ha_base::wire::Mac;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr};

/// The current state of an interface, excluding virtual IPs.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Interface {
    /// Whether the interface is up and has a carrier.
    pub up: bool,
    pub mac: Option<Mac>,
    pub addresses: Vec<IpAddr>,
}

impl Interface {
    fn v4(&self) -> Option<IpAddr> {
        self.addresses.iter().copied().find(IpAddr::is_ipv4)
    }

    /// Returns an IPv6 address, preferably the link-local one.
    fn v6(&self) -> Option<IpAddr> {
        let any = || self.addresses.iter().copied().find(IpAddr::is_ipv6);
        self.link_local().map(IpAddr::from).or_else(any)
    }

    pub fn link_local(&self) -> Option<Ipv6Addr> {
        self.addresses.iter().find_map(|ip| match ip {
            IpAddr::V6(ip) if ip.is_unicast_link_local() => Some(*ip),
            IpAddr::V4(_) | IpAddr::V6(_) => None,
        })
    }
}

/// What an instance remembers of its source address. A master rides out its loss for as long as a backup waits for an
/// advert, because a restart of the network configuration removes all addresses for a moment.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct SourceAddress {
    /// The last address of the interface.
    last: Option<IpAddr>,
    /// When the current loss becomes a fault.
    rides_until: Option<Instant>,
}

impl SourceAddress {
    pub fn ride_deadline(&self) -> Option<Instant> {
        self.rides_until
    }
}

/// A master whose link is down cannot hand over. If the link returns before a backup has timed out, the instance becomes
/// master again immediately, because the clients would otherwise wait for that timeout.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LinkLoss {
    /// Until when no backup can have taken over.
    unnoticed_until: Instant,
    /// Before this time, another loss means that the link is flapping, and a backup is the better master.
    flaps_until: Instant,
}

const FLAPS_WITHIN: Duration = Duration::from_secs(60);

impl LinkLoss {
    pub fn is_unnoticed(&self, now: Instant) -> bool {
        now < self.unnoticed_until
    }
}

impl Machine {
    /// Call this when master `n` enters the FAULT state.
    pub(super) fn note_link_loss(&mut self, now: Instant, n: usize) {
        let is_down = |m: &usize| {
            let i = &self.config.instances[*m];
            i.track_interface && self.interfaces.get(&i.interface).is_some_and(|at| !at.up)
        };
        let Some(silenced) = self.together(n).into_iter().find(is_down) else {
            self.running[n].link_loss.unnoticed_until = now;
            return;
        };
        let i = &self.config.instances[silenced];
        let is_flapping = now < self.running[n].link_loss.flaps_until;
        // The last advert may be one interval old.
        let intervals = if is_flapping {
            0
        } else {
            i.down_adverts.saturating_sub(1)
        };
        self.running[n].link_loss = LinkLoss {
            unnoticed_until: now + i.interval * intervals,
            flaps_until: now + FLAPS_WITHIN,
        };
    }

    /// Returns the source address of the instance's adverts.
    pub(super) fn source(&self, n: usize) -> Option<IpAddr> {
        let written = self.config.instances[n].source;
        written
            .or_else(|| self.first_address(n))
            .or(self.running[n].source.last)
    }

    fn first_address(&self, n: usize) -> Option<IpAddr> {
        let i = &self.config.instances[n];
        let interface = self.interfaces.get(&i.interface)?;
        if i.is_v6() { interface.v6() } else { interface.v4() }
    }

    pub(super) fn has(&self, ip: &IpAddr) -> bool {
        self.interfaces.values().any(|at| at.addresses.contains(ip))
    }

    pub(super) fn note_sources(&mut self, now: Instant, out: &mut Vec<Action>) {
        let written = self.config.instances.iter().filter_map(|i| i.source);
        self.had_sources = written
            .filter(|ip| self.has(ip) || self.had_sources.contains(ip))
            .collect();
        for n in 0..self.running.len() {
            let i = &self.config.instances[n];
            let before = self.running[n].source;
            let is_missing = self.missing_source(n).is_some();
            let is_master = matches!(self.running[n].state, State::Master { .. });
            let until = before.rides_until.unwrap_or(now + i.interval * i.down_adverts);
            let rides = is_missing && is_master && now < until;
            if rides && before.rides_until.is_none() {
                log::info!("({}) the source address is gone; waiting for it to return", i.name);
                self.prepare_for_link_loss(now, n, out);
            }
            self.running[n].source = SourceAddress {
                last: self.first_address(n).or(before.last),
                rides_until: rides.then_some(until),
            };
        }
    }

    /// ifdown removes the addresses just before it takes the link down, so this is the last chance to send priority 0. If
    /// the link stays up, the next advert follows before a backup acts on it.
    fn prepare_for_link_loss(&mut self, now: Instant, n: usize, out: &mut Vec<Action>) {
        const LONGEST: Duration = Duration::from_millis(100);
        let running = &mut self.running[n];
        let pause = (running.skew(&self.config.instances[n]) / 2).min(LONGEST);
        if let State::Master { advert, .. } = &mut running.state
            && !running.manual.is_leaving
        {
            *advert = now + pause;
            self.advertise(n, 0, out);
        }
    }

    /// Announces the source address of a unicast instance. The master may have cached another MAC address for it, or none,
    /// and its adverts would then not arrive before this host takes over.
    pub(super) fn announce_source(&self, n: usize, out: &mut Vec<Action>) {
        let i = &self.config.instances[n];
        let source = self.source(n).filter(|ip| !i.peers.is_empty() && self.has(ip));
        out.extend(source.map(|ip| Action::Announce {
            addresses: vec![Address {
                interface: Some(i.interface.clone()),
                ..ip.into()
            }],
            times: 1,
        }));
    }

    /// Announces addresses whose interface has a new MAC address. Clients would otherwise use the old one until their
    /// caches expire.
    pub(super) fn announce_new_macs(&self, before: &BTreeMap<String, Interface>, out: &mut Vec<Action>) {
        let has_new_mac = |name: &String| {
            let mac = |all: &BTreeMap<String, Interface>| all.get(name)?.mac;
            mac(before)
                .zip(mac(&self.interfaces))
                .is_some_and(|(old, new)| old != new)
        };
        for n in (0..self.running.len()).filter(|n| has_new_mac(&self.config.instances[*n].interface)) {
            self.announce_source(n, out);
        }
        for i in self.masters() {
            let addresses: Vec<Address> = all(i).filter(|a| a.interface.iter().any(has_new_mac)).collect();
            if !addresses.is_empty() {
                log::info!(
                    "({}) the MAC address of an interface changed; announcing the addresses again",
                    i.name
                );
                let times = i.announcing.repeat;
                out.push(Action::Announce { addresses, times });
            }
        }
    }

    /// Returns the faults in instance `n`'s own interface, and in those of its addresses and routes.
    pub(super) fn interface_faults(&self, n: usize) -> Vec<String> {
        // A `use_vmac` interface is up only on the master.
        let is_vmac = |name: &String| {
            self.config
                .instances
                .iter()
                .flat_map(|i| &i.vmac)
                .any(|v| v.name == *name)
        };
        let fault = |name: &String| match self.interfaces.get(name) {
            _ if is_vmac(name) => None,
            None => Some(format!("interface {name} does not exist")),
            Some(at) => (!at.up).then(|| format!("interface {name} is down")),
        };
        let of_devices = self.config.instances[n].devices.iter().filter_map(fault);
        self.own_fault(n).into_iter().chain(of_devices).collect()
    }

    fn own_fault(&self, n: usize) -> Option<String> {
        let i = &self.config.instances[n];
        match self.interfaces.get(&i.interface) {
            None => Some(format!("interface {} does not exist", i.interface)),
            Some(at) if !at.up && i.track_interface => Some(format!("interface {} is down", i.interface)),
            Some(_) if self.running[n].source.rides_until.is_some() => None,
            Some(_) => self.missing_source(n),
        }
    }

    /// Describes the lack of an address that the instance needs for its adverts.
    fn missing_source(&self, n: usize) -> Option<String> {
        let i = &self.config.instances[n];
        let family = if i.is_v6() { "IPv6" } else { "IPv4" };
        let is_bare = self.first_address(n).is_none();
        // Peers send to the source address, so an instance that loses it receives nothing. An address that was never
        // local may be translated by NAT.
        let is_lost = |ip: &IpAddr| !i.peers.is_empty() && !self.has(ip) && (is_bare || self.had_sources.contains(ip));
        match i.source {
            None if is_bare => Some(format!("interface {} has no {family} address", i.interface)),
            Some(ip) if is_lost(&ip) => Some(format!("unicast_src_ip {ip} is not on this machine")),
            None | Some(_) => None,
        }
    }
}
