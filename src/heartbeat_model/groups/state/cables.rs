//! Interfaces that are down or have no carrier, as reported by the lookout process, or that are cut off from their network.

use ha_base::sorted::Map;
use ha_base::status::{Problem, ProblemKind, millis};
use ha_base::time::{Duration, Instant};
use ha_base::wire::Mac;
use ha_conf::haresources::AddressFields;
use std::fmt;

#[derive(Debug, Default)]
pub struct Cables {
    /// Interfaces that are up but have no carrier, and since when.
    without_carrier: Map<String, Instant>,
    /// Each virtual IP with its interface.
    interfaces: Vec<(String, String)>,
    /// Those whose interface is down, has no carrier, or is bare.
    unplugged: Vec<(String, String)>,
    /// The interfaces on which this node is cut off, whatever their carrier.
    lost_networks: Vec<String>,
    /// For each virtual IP whose interface has any of these faults: the interface, and since when.
    stranded: Map<String, (String, Instant)>,
    /// Those of their interfaces that are administratively down.
    down: Vec<String>,
    /// Those that have lost the node's own address.
    bare: Vec<String>,
    /// The lookout process has reported the state of the interfaces.
    are_known: bool,
    /// The MAC addresses of the interfaces with virtual IPs, separated by spaces.
    macs: String,
    /// None of those interfaces works.
    are_unplugged: bool,
}

/// An interface that cannot serve an address.
#[derive(Debug)]
pub struct LinkFault {
    interface: String,
    state: &'static str,
    /// It is administratively down or does not exist.
    pub is_down: bool,
    /// It has only lost the node's own address, so neighbours still reach the virtual IP.
    pub is_bare: bool,
    /// The address in haresources names the interface.
    pub is_named: bool,
    pub since: Instant,
}

impl fmt::Display for LinkFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "interface {} {}", self.interface, self.state)
    }
}

impl Cables {
    pub fn set_without_carrier(&mut self, now: Instant, interfaces: Vec<String>) {
        let since = |name: &String| self.without_carrier.get(name).copied().unwrap_or(now);
        self.without_carrier = interfaces.iter().map(|name| (name.clone(), since(name))).collect();
    }

    pub fn set_stranded(
        &mut self,
        now: Instant,
        addresses: Vec<(String, String)>,
        down: Vec<String>,
        bare: Vec<String>,
    ) {
        self.are_known = true;
        self.down = down;
        self.bare = bare;
        self.unplugged = addresses;
        self.find_stranded(now);
    }

    pub fn set_interfaces(&mut self, now: Instant, addresses: Vec<(String, String)>) {
        self.interfaces = addresses;
        self.find_stranded(now);
    }

    pub fn set_lost_networks(&mut self, now: Instant, interfaces: &[String]) {
        self.lost_networks = interfaces.to_vec();
        self.find_stranded(now);
    }

    /// The earliest time at which the fault may have begun. Only missing heartbeats reveal a lost network, whereas the kernel
    /// reports a lost carrier within a second.
    pub fn onset(&self, fault: &LinkFault, deadtime: Duration) -> Instant {
        if self.lost_networks.contains(&fault.interface) {
            fault.since - deadtime * 2
        } else {
            fault.since - Duration::from_secs(1)
        }
    }

    fn find_stranded(&mut self, now: Instant) {
        let cut_off = self
            .interfaces
            .iter()
            .filter(|(_, interface)| self.lost_networks.contains(interface));
        let before = std::mem::take(&mut self.stranded);
        for (address, interface) in cut_off.chain(&self.unplugged).cloned() {
            let since = before.get(&address).map_or(now, |(_, since)| *since);
            self.stranded.insert(address, (interface, since));
        }
    }

    pub fn set_cards(&mut self, macs: &[Mac], are_unplugged: bool) {
        self.macs = macs.iter().map(Mac::to_string).collect::<Vec<_>>().join(" ");
        self.are_unplugged = are_unplugged;
    }

    pub fn are_known(&self) -> bool {
        self.are_known
    }

    pub fn macs(&self) -> &str {
        &self.macs
    }

    /// Whether all interfaces with virtual IPs are faulty. Without virtual IPs, every interface counts.
    pub fn are_unplugged(&self) -> bool {
        self.are_unplugged
    }

    /// How long this interface has had no carrier.
    pub fn without_carrier_for(&self, interface: &str, now: Instant) -> Option<Duration> {
        self.without_carrier.get(interface).map(|since| now - *since)
    }

    pub fn is_faulty(&self, name: &str) -> bool {
        self.without_carrier.contains_key(name) || self.unplugged.iter().any(|(_, interface)| interface == name)
    }

    /// What is wrong with the interface of a stranded address, and the remedy.
    fn describe(&self, interface: &String) -> (&'static str, &'static str) {
        if self.down.contains(interface) {
            ("is down", "bring it up")
        } else if self.bare.contains(interface) {
            (
                "has lost the node's own address",
                "configure it again, or restart heartbeat if it needs none",
            )
        } else if self.is_faulty(interface) {
            ("has no carrier", "check the cable")
        } else {
            ("is cut off from its network", "check the switch port and the firewall")
        }
    }

    /// How many of these addresses have a faulty interface.
    pub(crate) fn count_dark<'a>(&self, addresses: impl Iterator<Item = &'a str>) -> usize {
        addresses
            .filter(|address| self.stranded.contains_key::<str>(address))
            .count()
    }

    /// The first faulty interface of these addresses.
    pub fn fault<'a>(&self, mut addresses: impl Iterator<Item = &'a str>) -> Option<LinkFault> {
        if self.stranded.is_empty() {
            return None;
        }
        let (address, (interface, since)) =
            addresses.find_map(|address| Some((address, self.stranded.get(address)?)))?;
        Some(LinkFault {
            interface: interface.clone(),
            state: self.describe(interface).0,
            is_down: self.down.contains(interface),
            is_bare: self.bare.contains(interface),
            is_named: AddressFields::of(address).device() == Some(interface),
            since: *since,
        })
    }

    /// Returns one notice for each faulty interface that these addresses use.
    pub fn notices<'a>(&self, now: Instant, addresses: impl Iterator<Item = &'a str>) -> Vec<Problem> {
        let mut found: Map<&String, (&str, Instant, usize)> = Map::new();
        for address in addresses {
            if let Some((interface, since)) = self.stranded.get(address) {
                found.entry(interface).or_insert((address, *since, 0)).2 += 1;
            }
        }
        let notice = |(interface, (first, since, count)): (&String, (&str, Instant, usize))| {
            let which = match count - 1 {
                0 => first.to_owned(),
                more => format!("{first} and {more} more"),
            };
            let (state, remedy) = self.describe(interface);
            let text = format!("interface {interface} {state}: clients cannot reach {which}");
            Problem::bad(ProblemKind::ServiceUnreachable, interface, text)
                .remedy(remedy)
                .since(millis(now - since))
        };
        found.into_iter().map(notice).collect()
    }
}
