//! Infers a site's networks from ha.cf and its addresses. The drill prints the result, because the files do not state it.

use crate::drill::cluster::Network;
use crate::plan::same_network;
use crate::site::Service;
use ha_conf::{HaCf, MediumKind};
use std::net::IpAddr;

#[derive(Debug, Default)]
struct Segment {
    network: Network,
    /// The site's addresses on this network, with their prefixes.
    known: Vec<(IpAddr, u8)>,
    /// Whether ha.cf leaves the interface to the routing table.
    is_routed: bool,
}

/// The first network has the first virtual IP.
#[derive(Debug, Default)]
pub(super) struct Networks(Vec<Segment>);

fn usual_prefix(address: IpAddr) -> u8 {
    if address.is_ipv4() { 24 } else { 64 }
}

/// The subnet of a virtual IP. A long prefix says nothing about its neighbours.
pub(super) fn subnet(service: &Service) -> (IpAddr, u8) {
    let usual = usual_prefix(service.address);
    (
        service.address,
        service.prefix.map_or(usual, |prefix| prefix.min(usual)),
    )
}

impl Networks {
    /// Also sets the link of each address.
    pub fn infer(cf: &HaCf, addresses: &mut [Service]) -> Self {
        let mut networks = Self::default();
        for service in addresses.iter() {
            if let Some(link) = &service.link {
                let index = networks.named(link);
                networks.0[index].known.push(subnet(service));
                networks.0[index].network.has_clients = true;
            }
        }
        networks.add_media(cf);
        let mut first = None;
        for service in addresses {
            let index = match &service.link {
                Some(link) => networks.named(link),
                None => networks
                    .near(subnet(service))
                    .unwrap_or_else(|| networks.likely(Some(service.address))),
            };
            let segment = &mut networks.0[index];
            segment.known.push(subnet(service));
            segment.network.has_clients = true;
            service.link = Some(segment.network.name.clone());
            first.get_or_insert(index);
        }
        let first = first.unwrap_or_else(|| networks.likely(None));
        networks.0[first].network.has_clients = true;
        networks.0[..=first].rotate_right(1);
        networks
    }

    fn add_media(&mut self, cf: &HaCf) {
        for medium in cf.media.iter().filter(|medium| !medium.is_routed) {
            let (dev, peer) = match &medium.kind {
                MediumKind::Bcast { dev } | MediumKind::Mcast { dev, .. } | MediumKind::Mcast6 { dev, .. } => {
                    (dev, None)
                }
                MediumKind::Ucast { dev, to } | MediumKind::Ucast6 { dev, to } => (dev, to.parse().ok()),
                MediumKind::Serial { .. } | MediumKind::Ping { .. } => continue,
            };
            let index = self.named(dev);
            self.0[index].network.has_heartbeats = true;
            self.0[index].known.extend(peer.map(|peer| (peer, usual_prefix(peer))));
        }
        // Lines without an interface list all nodes for one network, and then for the next.
        let routed: Vec<&str> = cf.routed().map(|(_, to)| to).collect();
        for hosts in routed.chunks(cf.normal_nodes().count()) {
            let peers = hosts.iter().filter_map(|host| host.parse().ok());
            let known: Vec<(IpAddr, u8)> = peers.map(|peer| (peer, usual_prefix(peer))).collect();
            let index = known
                .first()
                .and_then(|first| self.near(*first))
                .unwrap_or_else(|| self.unnamed());
            let segment = &mut self.0[index];
            segment.network.has_heartbeats = true;
            segment.is_routed = true;
            segment.known.extend(known);
        }
    }

    fn named(&mut self, interface: &str) -> usize {
        // An alias such as eth0:1 is not a network of its own.
        let name = interface.split(':').next().unwrap_or(interface);
        self.0
            .iter()
            .position(|segment| segment.network.name == name)
            .unwrap_or_else(|| {
                let mut segment = Segment::default();
                segment.network.name = name.to_owned();
                self.0.push(segment);
                self.0.len() - 1
            })
    }

    fn unnamed(&mut self) -> usize {
        let mut names = (0..).map(|number| format!("eth{number}"));
        let free = names.find(|name| self.0.iter().all(|segment| segment.network.name != *name));
        self.named(&free.unwrap_or_default())
    }

    fn near(&self, (address, prefix): (IpAddr, u8)) -> Option<usize> {
        let is_near = |(other, length): &(IpAddr, u8)| same_network(address, *other, prefix.min(*length));
        self.0.iter().position(|segment| segment.known.iter().any(is_near))
    }

    /// The network of the clients, if no subnet shows it. By convention, eth1 and higher are for heartbeats.
    fn likely(&mut self, address: Option<IpAddr>) -> usize {
        let is_possible = |segment: &Segment| {
            let is_same_family = |(other, _): &(IpAddr, u8)| address.is_some_and(|a| a.is_ipv4() == other.is_ipv4());
            let is_other_subnet = segment.known.iter().any(is_same_family);
            let is_dedicated = segment.network.name.starts_with("eth") && segment.network.name != "eth0";
            segment.is_routed || !(is_other_subnet || is_dedicated)
        };
        let with_clients = self.0.iter().position(|segment| segment.network.has_clients);
        with_clients
            .or_else(|| self.0.iter().position(is_possible))
            .unwrap_or_else(|| self.unnamed())
    }

    /// The network through which the nodes reach a host. By default, that is the first.
    pub fn of_host(&self, host: &str) -> usize {
        let address = host.parse().ok();
        address
            .and_then(|address| self.near((address, usual_prefix(address))))
            .unwrap_or(0)
    }

    pub fn list(&self) -> Vec<Network> {
        self.0.iter().map(|segment| segment.network.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;

    #[test]
    fn the_clients_are_found_on_the_right_network() {
        // A capital C marks the clients, and H the heartbeats.
        #[rustfmt::skip]
        let table = [
            ("bcast eth0",                                   "10.0.0.9",         "eth0 CH"),
            ("bcast ens18",                                  "10.0.0.9",         "ens18 CH"),
            ("bcast eth1",                                   "10.0.0.9",         "eth0 C, eth1 H"),
            ("bcast eth1 eth0",                              "10.0.0.9",         "eth0 CH, eth1 H"),
            ("bcast eth1",                                   "10.0.0.9/24/eth1", "eth1 CH"),
            ("bcast bond0",                                  "10.0.0.9/24/br0",  "br0 C, bond0 H"),
            ("ucast eth1 10.0.0.2",                          "10.0.0.9",         "eth1 CH"),
            ("ucast eth0 172.16.0.2",                        "10.0.0.9",         "eth1 C, eth0 H"),
            ("ucast eth0 10.0.1.2",                          "10.0.0.9/22",      "eth0 CH"),
            ("ucast eth0 10.0.0.2",                          "fd00::9",          "eth0 CH"),
            ("ucast eth0 b",                                 "10.0.0.9",         "eth0 CH"),
            ("ucast 10.0.1.1;ucast 10.0.1.2",                "10.0.0.9",         "eth0 CH"),
            ("ucast 10.0.0.1;ucast 10.0.0.2",                "10.0.0.9/24/ens3", "ens3 CH"),
            ("ucast 2.0.0.1;ucast 2.0.0.2;ucast 1.0.0.1;ucast 1.0.0.2", "1.0.0.9",          "eth1 CH, eth0 H"),
            ("serial /dev/ttyS0",                            "10.0.0.9",         "eth0 C"),
            ("bcast eth1",                                   "",                 "eth0 C, eth1 H"),
        ];
        for (media, address, expected) in table {
            let text = format!("node a b\n{}\n", media.replace(';', "\n"));
            let cf = ha_conf::ha_cf::parse(Path::new(""), &text, &"a".parse().unwrap())
                .value
                .unwrap();
            let mut addresses = Vec::from_iter(crate::site::service(address));
            let shown = |n: &Network| {
                let clients = if n.has_clients { "C" } else { "" };
                format!("{} {clients}{}", n.name, if n.has_heartbeats { "H" } else { "" })
            };
            let found: Vec<String> = Networks::infer(&cf, &mut addresses).list().iter().map(shown).collect();
            assert_eq!(found.join(", "), expected, "{media}, {address}");
        }
    }
}
