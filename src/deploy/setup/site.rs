//! What hb_setup concludes from the facts about the nodes: their links, their faults and their files.

use super::timers::{self, Timers};
use crate::protocol::{Address, Facts, PORT, State, WATCHDOG};
use ha_address::place::same_network;
use ha_base::time::Duration;
use std::net::IpAddr;

#[derive(Debug)]
pub struct Node {
    pub state: State,
    pub facts: Facts,
}

/// A network, with the address of each node on it.
pub type Link = Vec<Address>;

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Protection {
    None,
    Witness(IpAddr),
    Quorum,
}

#[derive(Debug)]
pub struct Site {
    /// The first is the preferred node.
    pub nodes: Vec<Node>,
    pub vip: IpAddr,
    /// The virtual IP as written in haresources.
    pub resource: String,
    pub links: Vec<Link>,
    /// The longest time that the services of a node have taken to stop.
    pub measured_stop: Duration,
}

fn contains(network: &Address, ip: &str) -> bool {
    let pair = network.ip.parse().ok().zip(ip.parse().ok());
    pair.is_some_and(|(own, other)| same_network(own, other, network.prefix as u8))
}

impl Site {
    pub fn new(nodes: Vec<Node>, vip: IpAddr, resource: String) -> Self {
        let (mut links, shared) = (Vec::<Link>::new(), vip.to_string());
        for first in nodes[0].facts.addresses.iter().filter(|a| a.ip != shared) {
            let on = |node: &Node| {
                let all = node
                    .facts
                    .addresses
                    .iter()
                    .filter(|a| a.ip != shared && contains(first, &a.ip));
                all.min_by_key(|a| a.is_dynamic).cloned()
            };
            let Some(link) = nodes.iter().map(on).collect::<Option<Link>>() else {
                continue;
            };
            // The bridges of Docker and libvirt have the same address on every host.
            let is_private = link[1..].iter().any(|other| other.ip == link[0].ip);
            if !is_private && !links.iter().any(|known| known[0].interface == link[0].interface) {
                links.push(link);
            }
        }
        Self {
            nodes,
            vip,
            resource,
            links,
            measured_stop: Duration::ZERO,
        }
    }

    /// Drops the links on which a test packet was lost, and returns the reasons. Each node has a list of `sources`.
    pub fn keep_working_links(&mut self, sources: &[Vec<String>]) -> Vec<String> {
        let (nodes, mut reasons) = (&self.nodes, Vec::new());
        self.links.retain(|link| {
            let has_arrived = |from: usize, to: usize| {
                let mut own = nodes[from]
                    .facts
                    .addresses
                    .iter()
                    .filter(|a| a.interface == link[from].interface);
                from == to || own.any(|a| sources[to].contains(&a.ip))
            };
            let mut pairs = (0..link.len()).flat_map(|from| (0..link.len()).map(move |to| (from, to)));
            let lost = pairs.find(|(from, to)| !has_arrived(*from, *to));
            reasons.extend(lost.map(|(from, to)| {
                format!(
                    "{}: packets from {} do not arrive on {}; open UDP port {PORT} in the firewall",
                    nodes[to].state.name, link[from].ip, link[to].interface
                )
            }));
            lost.is_none()
        });
        reasons
    }

    /// Whether a running node already manages the resource.
    pub fn manages(&self, resource: &str) -> bool {
        let mut groups = self
            .nodes
            .iter()
            .flat_map(|node| &node.state.status)
            .flat_map(|status| &status.groups);
        groups.any(|group| {
            group
                .resources
                .iter()
                .any(|known| known.split('/').next() == resource.split('/').next())
        })
    }

    pub fn has_services(&self) -> bool {
        !self.nodes[0].facts.services.is_empty()
    }

    pub fn timers(&self) -> Timers {
        Timers::choose(&self.nodes, self.links.len()).allowing(self.measured_stop)
    }

    /// An address alone needs no watchdog. One that is available is named anyway, for services that are added later.
    pub fn names_watchdog(&self, protection: &Protection) -> bool {
        let is_named = self
            .nodes
            .iter()
            .any(|node| timers::existing(node, "watchdog").is_some());
        let is_available = self
            .nodes
            .iter()
            .all(|node| !node.facts.needs_softdog && !node.facts.watchdog_is_busy);
        *protection != Protection::None && (self.has_services() || is_named || is_available)
    }

    /// Why the cluster would not work.
    pub fn faults(&self, protection: &Protection) -> Vec<String> {
        let (mut all, vip) = (Vec::new(), self.vip.to_string());
        for (i, Node { state, facts }) in self.nodes.iter().enumerate() {
            let mut fault = |why: String| all.push(format!("{}: {why}", state.name));
            let has = |ip: &str| facts.addresses.iter().any(|a| a.ip == ip);
            if self.nodes[..i].iter().any(|other| other.state.name == state.name) {
                fault("two nodes have this name; change one with hostnamectl".to_owned());
            }
            match &facts.vip_answers {
                _ if self.manages(&self.resource) => {}
                _ if has(&vip) => fault(format!("it already has the address {vip}; choose an unused one")),
                Some(mac) => fault(format!(
                    "the host with MAC address {mac} answers for {vip}; choose an unused address"
                )),
                None if facts.addresses.iter().any(|a| contains(a, &vip)) || self.resource.matches('/').count() > 1 => {
                }
                None => fault(format!(
                    "{vip} is not in any of its networks; correct it, or write ADDRESS/PREFIX/INTERFACE"
                )),
            }
            if let (Some(why), None) = (&facts.port_fault, &state.status) {
                fault(format!("UDP port {PORT} is not available: {why}"));
            }
            for (service, first) in facts.services.iter().zip(&self.nodes[0].facts.services) {
                match &service.fault {
                    Some(why) => fault(format!(
                        "{}: {why}; install the service on every node",
                        service.resource
                    )),
                    None if service.resource == first.resource || first.fault.is_some() => {}
                    None => fault(format!(
                        "the service is {} here, but {} on the first node",
                        service.resource, first.resource
                    )),
                }
            }
            if self.names_watchdog(protection) && facts.watchdog_is_busy && state.status.is_none() {
                fault(format!(
                    "{WATCHDOG} is in use; disable sbd, the watchdog daemon or systemd's RuntimeWatchdogSec"
                ));
            }
            if matches!(protection, Protection::Witness(ip) if has(&ip.to_string())) {
                fault("it cannot be its own witness; use a third host".to_owned());
            }
        }
        all
    }

    pub fn warnings(&self, protection: &Protection) -> Vec<String> {
        let dynamic = self.links.iter().flatten().filter(|a| a.is_dynamic);
        let mut all: Vec<_> = dynamic
            .map(|a| format!("{} was assigned dynamically, and must never change.", a.ip))
            .collect();
        if self.links.len() == 1 {
            all.push(
                "The nodes share only one network, so a switch reboot disrupts the cluster. Add a second link."
                    .to_owned(),
            );
        }
        if !self.has_common_names() {
            all.push(
                "The interface names differ, so each node has its own ha.cf. Do not copy it between them.".to_owned(),
            );
        }
        if *protection == Protection::None {
            all.push(
                "Nothing prevents split brain. If the nodes lose contact, both run the service and answer for\n\
                 the address, which corrupts shared or replicated data. To prevent that, add --witness HOST."
                    .to_owned(),
            );
        }
        all
    }

    fn has_common_names(&self) -> bool {
        self.links
            .iter()
            .all(|link| link.iter().all(|a| a.interface == link[0].interface))
    }

    fn media(&self, node: usize) -> String {
        let line = |link: &Link, to: &Address| {
            let directive = if to.ip.contains(':') { "ucast6" } else { "ucast" };
            format!("{directive} {} {}\n", link[node].interface, to.ip)
        };
        self.links
            .iter()
            .flat_map(|link| link.iter().map(|to| line(link, to)))
            .collect()
    }

    pub fn consequences(&self, protection: &Protection) -> Option<String> {
        let [(name, text), ..] = self.texts(0, protection);
        let cf = ha_conf::ha_cf::parse(name.as_ref(), &text, &self.nodes[0].state.name.parse().ok()?).value?;
        Some(timers::consequences(&cf, self.has_services()))
    }

    /// The files of a node, except for the keys.
    pub fn texts(&self, node: usize, protection: &Protection) -> [(&'static str, String); 3] {
        let names: Vec<&str> = self.nodes.iter().map(|node| &*node.state.name).collect();
        let timers = self.timers();
        let self_fencing = |line: &str| {
            if !self.names_watchdog(protection) {
                return format!("# Add a watchdog line before you add a service; see hb_quorum(7).\n{line}\n");
            }
            format!(
                "# An isolated node stops its services in time, or is reset; see hb_quorum(7).\n{line}\nwatchdog {WATCHDOG}\nstop_within {}\n",
                timers::word(timers.stop_within)
            )
        };
        let protection = match protection {
            Protection::None => "# Nothing prevents split brain; see hb_quorum(7).\n".to_owned(),
            Protection::Witness(ip) => self_fencing(&format!("witness {ip}")),
            Protection::Quorum => self_fencing("quorum on"),
        };
        let advice = match self.has_common_names() {
            true => "After editing any file in this directory, run ha_propagate.",
            false => "Each node has its own. To copy the other files, name them: ha_propagate haresources",
        };
        let ha_cf = format!(
            "# See ha.cf(5). {advice}\n\
             node {}\n{}\
             keepalive {}\ndeadtime {}\ninitdead 30\nauto_failback off\n\
             respawn root {}\n{protection}",
            names.join(" "),
            self.media(node),
            timers::word(timers.keepalive),
            timers::word(timers.deadtime),
            self.nodes[node].facts.monitor
        );
        let services: String = self.nodes[0]
            .facts
            .services
            .iter()
            .map(|s| format!(" {}", s.resource))
            .collect();
        let haresources = format!(
            "# The preferred node, then the resources in start order; see haresources(5).\n{} {}{services}\n",
            names[0], self.resource
        );
        let monitors = "# Restart or move a service that fails; see monitors(5).\n* status every=5s\n";
        [
            ("ha.cf", ha_cf),
            ("haresources", haresources),
            ("monitors", monitors.to_owned()),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::Service;

    fn site(addresses: [&str; 2]) -> Site {
        let address = |text: &str| {
            let (interface, ip) = text.split_once('=').unwrap();
            Address {
                interface: interface.into(),
                ip: ip.into(),
                prefix: 24,
                is_dynamic: false,
            }
        };
        let node = |i: usize| Node {
            state: State {
                name: format!("node{}", i + 1),
                ..State::default()
            },
            facts: Facts {
                addresses: addresses[i].split(' ').map(address).collect(),
                services: vec![Service {
                    resource: "systemd::nginx".into(),
                    ..Service::default()
                }],
                monitor: "/usr/lib/heartbeat/hb_monitor".into(),
                ..Facts::default()
            },
        };
        Site::new(
            vec![node(0), node(1)],
            [192, 168, 1, 100].into(),
            "192.168.1.100".into(),
        )
    }

    #[test]
    fn each_shared_network_becomes_one_link() {
        let site = site([
            "eth0=192.168.1.100 eth0=192.168.1.11 docker0=172.17.0.1 eth1=10.0.1.1 eth0=fd00::1 eth2=fd77::1",
            "ens3=192.168.1.12 docker0=172.17.0.1 eth1=10.0.2.2 ens3=fd00::2 eth2=fd77::2",
        ]);
        assert_eq!(
            site.media(1),
            "ucast ens3 192.168.1.11\nucast ens3 192.168.1.12\nucast6 eth2 fd77::1\nucast6 eth2 fd77::2\n"
        );
    }

    #[test]
    fn the_timers_follow_from_the_links_the_hosts_and_the_stop() {
        const OLD: &str = "keepalive 500ms\ndeadtime 5\nstop_within 10\n";
        #[rustfmt::skip]
        let table = [
            // links, is physical, stop, has a service, existing ha.cf; survives, takes over
            (2, true,  1,  true,  "",  2, 11),
            (2, false, 1,  true,  "",  4, 18),
            (1, true,  1,  true,  "",  4, 18),
            (1, true,  20, true,  "",  4, 44),
            (1, true,  0,  false, "",  4, 6),
            (2, true,  1,  true,  OLD, 4, 22),
            (1, true,  1,  true,  "deadtime 8\nstop_within 14\n", 4, 26),
        ];
        for (links, is_physical, stop, has_service, ha_cf, survives, takeover) in table {
            let mut site = site(["eth0=192.168.1.11 eth1=10.0.0.1", "eth0=192.168.1.12 eth1=10.0.0.2"]);
            site.links.truncate(links);
            site.measured_stop = Duration::from_secs(stop);
            site.nodes[0].facts.is_physical = true;
            site.nodes[0].facts.services.truncate(usize::from(has_service));
            site.nodes[1].facts.is_physical = is_physical;
            site.nodes[1].state.on_disk.set_text("ha.cf", ha_cf);
            assert_eq!(
                site.consequences(&Protection::Witness([192, 168, 1, 13].into()))
                    .unwrap(),
                format!("The cluster survives {survives} s without a network; it takes over after {takeover} s.")
            );
        }
    }

    #[test]
    fn the_readme_shows_the_files_that_are_written() {
        let site = site(["eth0=192.168.1.11", "eth0=192.168.1.12"]);
        for (name, text) in site.texts(0, &Protection::Witness([192, 168, 1, 13].into())) {
            assert!(
                include_str!("../../../README.md").contains(&format!("```{name}\n{text}```")),
                "{text}"
            );
        }
    }
}
