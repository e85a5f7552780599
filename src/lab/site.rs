//! Extracts the nodes, interfaces and addresses that a site's ha.cf and haresources require. This module is pure.
//!
//! It is not a full parser. It reads only the words that it needs, and leaves validation to `heartbeat -t`.

use ha_conf::ha_cf::{DIRECTIVES, Shape};
use std::net::{IpAddr, Ipv4Addr};

/// A virtual IP from haresources.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Service {
    pub address: IpAddr,
    pub prefix: Option<u8>,
    pub link: Option<String>,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Site {
    pub nodes: Vec<String>,
    /// The interfaces, in order of first mention.
    pub links: Vec<String>,
    /// The interface of the default route. The default is eth0.
    pub first_link: Option<String>,
    /// The addresses in `ucast` lines. They are assigned to the nodes, unless they are virtual IPs.
    pub unicast: Vec<(String, Ipv4Addr)>,
    /// The addresses that the configuration requires, by node index and interface. The client's index follows the last
    /// node's.
    pub own: Vec<(usize, String, IpAddr)>,
    /// Ping nodes that the client answers for.
    pub ping: Vec<Ipv4Addr>,
    /// Ping nodes that are separate hosts.
    pub hosts: Vec<IpAddr>,
    pub serial: bool,
    pub services: Vec<Service>,
}

pub(super) fn push_new<T: PartialEq>(list: &mut Vec<T>, item: T) {
    if !list.contains(&item) {
        list.push(item);
    }
}

/// Splits a line as the daemon does. In most directives of ha.cf, a comma also separates words.
pub(super) fn words(line: &str) -> Vec<&str> {
    let text = line.split('#').next().unwrap_or("");
    let is_separator = |c: char| c.is_ascii_whitespace() || c == ',';
    let all: Vec<&str> = text.split(is_separator).filter(|word| !word.is_empty()).collect();
    match DIRECTIVES
        .iter()
        .any(|d| all.first() == Some(&d.name) && d.shape != Shape::Line)
    {
        true => all,
        false => text.trim_start_matches(is_separator).split_ascii_whitespace().collect(),
    }
}

pub(super) fn is_off(word: &str) -> bool {
    ["off", "no", "n", "false", "0"].contains(&word.to_ascii_lowercase().as_str())
}

fn are_neighbors(a: IpAddr, b: IpAddr) -> bool {
    match (a, b) {
        (IpAddr::V4(a), IpAddr::V4(b)) => a.octets()[..3] == b.octets()[..3],
        (IpAddr::V6(a), IpAddr::V6(b)) => a.segments()[..4] == b.segments()[..4],
        _ => false,
    }
}

impl Site {
    pub fn read(ha_cf: &str, haresources: &str) -> Self {
        let mut site = Self::default();
        let mut routed = Vec::new();
        for line in ha_cf.lines() {
            match words(line)[..] {
                ["node", ref names @ ..] => names.iter().for_each(|n| push_new(&mut site.nodes, (*n).to_owned())),
                ["bcast", ref links @ ..] => links.iter().for_each(|l| push_new(&mut site.links, (*l).to_owned())),
                ["mcast" | "mcast6", link, ..] => push_new(&mut site.links, link.to_owned()),
                ["ucast" | "ucast6", address] => routed.extend(address.parse::<IpAddr>()),
                ["ucast", link, address] => {
                    push_new(&mut site.links, link.to_owned());
                    if let Ok(address) = address.parse() {
                        push_new(&mut site.unicast, (link.to_owned(), address));
                    }
                }
                ["ping", ref hosts @ ..] | ["ping_group", _, ref hosts @ ..] => {
                    for host in hosts.iter().filter_map(|h| h.parse().ok()) {
                        push_new(&mut site.ping, host);
                    }
                }
                ["serial", ..] => site.serial = true,
                _ => {}
            }
        }
        let joined = haresources.replace("\\\n", " ");
        for line in joined.lines() {
            let words = line.split('#').next().unwrap_or("").split_ascii_whitespace();
            site.services.extend(words.skip(1).filter_map(service));
        }
        site.add_routed(&routed);
        for service in &site.services {
            if let Some(link) = &service.link {
                push_new(&mut site.links, link.clone());
            }
            // A ucast line that targets a virtual IP reaches no node until the group starts. Do not hide that by
            // assigning it.
            site.unicast.retain(|(_, own)| IpAddr::V4(*own) != service.address);
        }
        site
    }

    /// Gives each network of the `ucast` lines without an interface its own link, and its n-th address to the n-th node.
    fn add_routed(&mut self, addresses: &[IpAddr]) {
        let mut networks: Vec<&[IpAddr]> = addresses.chunks(self.nodes.len().max(1)).collect();
        // The virtual IPs are on eth0.
        networks.sort_by_key(|network| !self.services.iter().any(|s| are_neighbors(s.address, network[0])));
        for (i, network) in networks.into_iter().enumerate() {
            let link = format!("eth{i}");
            for (node, address) in network.iter().enumerate() {
                self.own.push((node, link.clone(), *address));
            }
            push_new(&mut self.links, link);
        }
    }
}

/// Parses `192.168.8.240/19/eth0/192.168.31.255`, `IPv6addr::fd00::1/64/eth1` or `OCF::IPaddr2::ip=10.0.0.1::nic=eth1`.
pub(super) fn service(word: &str) -> Option<Service> {
    let (script, arguments) = match word.split_once("::") {
        Some((script, arguments)) if by_place(word).is_none() => (script, arguments),
        _ => ("", word),
    };
    match script {
        "" | "IPaddr" | "IPaddr2" | "IPv6addr" => by_place(arguments),
        "OCF" => by_name(arguments),
        _ => None,
    }
}

pub(super) fn by_place(argument: &str) -> Option<Service> {
    let mut parts = argument.split('/');
    let address: IpAddr = parts.next()?.parse().ok()?;
    let longest = if address.is_ipv4() { 32 } else { 128 };
    let mut found = Service {
        address,
        prefix: None,
        link: None,
    };
    for part in parts {
        if let Some(prefix) = part.parse::<u8>().ok().filter(|p| (1..=longest).contains(p)) {
            found.prefix = Some(prefix);
        } else if let Ok(mask) = part.parse::<Ipv4Addr>() {
            // A dotted quad in the prefix position is a netmask. In a later position, it is the broadcast address.
            if found.prefix.is_none() && found.link.is_none() {
                found.prefix = u8::try_from(mask.to_bits().leading_ones()).ok();
            }
        } else if !part.is_empty() {
            found.link = part.split(':').next().map(str::to_owned);
        }
    }
    Some(found)
}

/// Parses `heartbeat:IPaddr2::ip=10.0.0.1::nic=eth1::cidr_netmask=24`. An IPv6 value may itself contain `::`.
fn by_name(words: &str) -> Option<Service> {
    let (agent, parameters) = words.split_once("::")?;
    let agent = agent.rsplit(':').next().unwrap_or(agent);
    if !agent.starts_with("IP") {
        return None;
    }
    let value = |name: &str| {
        let from = parameters.match_indices(name).find(|(at, _)| {
            let before = &parameters[..*at];
            before.is_empty() || before.ends_with("::")
        })?;
        let rest = &parameters[from.0 + name.len()..];
        let end = rest.match_indices("::").find(|(at, _)| rest[at + 2..].contains('='));
        Some(end.map_or(rest, |(at, _)| &rest[..at]))
    };
    let address = value("ip=").or_else(|| value("ipv6addr="))?;
    let mut found = by_place(address)?;
    found.prefix = value("cidr_netmask=").and_then(|p| p.parse().ok()).or(found.prefix);
    found.link = value("nic=").map(str::to_owned).or(found.link);
    Some(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_interfaces_the_network_of_the_virtual_ip_becomes_eth0() {
        let ha_cf = "node a b\nucast 10.9.0.1\nucast 10.9.0.2\nucast 10.1.0.1\nucast 10.1.0.2\n";
        let site = Site::read(ha_cf, "a 10.1.0.100\n");
        let own: Vec<String> = site
            .own
            .iter()
            .map(|(node, link, ip)| format!("{node} {link} {ip}"))
            .collect();
        assert_eq!(
            own,
            [
                "0 eth0 10.1.0.1",
                "1 eth0 10.1.0.2",
                "0 eth1 10.9.0.1",
                "1 eth1 10.9.0.2"
            ]
        );
    }

    #[test]
    fn a_sites_files() {
        let site = Site::read(
            "keepalive 2\nbcast eth0 eth1 # both\nucast eth2 192.168.5.1\nucast eth2 192.168.5.2\nserial /dev/ttyS0\n\
             ping 192.168.31.251\nping_group gw 10.0.0.1 10.0.0.2\nnode hello world\nnode\n#node x\n",
            "hello 192.168.8.240/19/eth0/192.168.31.251 httpd \\\n  IPaddr::172.16.70.11\nworld Filesystem::/dev/x::/mnt\n",
        );
        assert_eq!(site.nodes, ["hello", "world"]);
        assert_eq!(site.links, ["eth0", "eth1", "eth2"]);
        assert_eq!(site.unicast.len(), 2);
        assert_eq!(site.ping.len(), 3);
        assert!(site.serial);
        assert_eq!(site.services.len(), 2);
    }

    #[test]
    fn a_virtual_ip_is_not_a_nodes_own_address() {
        let site = Site::read(
            "ucast eth0 10.0.0.100\nucast eth0 10.0.0.2\nnode a b\n",
            "a 10.0.0.100/24/eth0 web\n",
        );
        assert_eq!(site.unicast, [("eth0".to_owned(), Ipv4Addr::new(10, 0, 0, 2))]);
    }

    #[test]
    fn addresses_of_haresources() {
        let it = |address: &str, prefix, link: Option<&str>| {
            Some(Service {
                address: address.parse().unwrap(),
                prefix,
                link: link.map(str::to_owned),
            })
        };
        let table = [
            ("10.0.0.1", it("10.0.0.1", None, None)),
            ("10.0.0.1/24", it("10.0.0.1", Some(24), None)),
            ("10.0.0.1/24/eth0:3", it("10.0.0.1", Some(24), Some("eth0"))),
            ("10.0.0.1/24/eth1/10.0.0.255", it("10.0.0.1", Some(24), Some("eth1"))),
            ("10.0.0.1/255.255.0.0", it("10.0.0.1", Some(16), None)),
            ("IPaddr2::10.0.0.1/24/eth0", it("10.0.0.1", Some(24), Some("eth0"))),
            ("IPv6addr::fd00::1/64/eth1", it("fd00::1", Some(64), Some("eth1"))),
            ("IPv6addr::fd00::1", it("fd00::1", None, None)),
            ("fd00::1/64/eth1", it("fd00::1", Some(64), Some("eth1"))),
            (
                "OCF::heartbeat:IPaddr2::ip=10.0.0.1::nic=eth1::cidr_netmask=24",
                it("10.0.0.1", Some(24), Some("eth1")),
            ),
            ("OCF::IPaddr2::nic=eth1::ip=fd00::1", it("fd00::1", None, Some("eth1"))),
            (
                "OCF::IPv6addr::ipv6addr=fd00::1/64/eth1",
                it("fd00::1", Some(64), Some("eth1")),
            ),
            ("OCF::nginx::ip=10.0.0.1", None),
            ("Other::10.0.0.1", None),
            ("httpd", None),
            ("IPaddr::", None),
        ];
        for (word, wanted) in table {
            assert_eq!(service(word), wanted, "{word}");
        }
    }
}
