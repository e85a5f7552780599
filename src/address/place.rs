//! Derives an address's interface, prefix and broadcast address from the host's interfaces and routes. This module is
//! pure.

use super::spec::{NAME_MAX, Spec};
use ha_base::sorted::{Map, Set};
use ha_base::wire::route::{Address, Link, MAIN_TABLE, Route};
use std::cmp::Reverse;
use std::fmt;
use std::net::{IpAddr, Ipv4Addr};

/// The interface, prefix and broadcast address, with omitted values filled in.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Place {
    pub link: Link,
    pub prefix: u8,
    pub broadcast: Option<Ipv4Addr>,
}

/// The reason why an address cannot be placed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum NoPlace {
    UnknownInterface(String),
    /// `down` lists the interfaces that are down, and therefore have no routes.
    NoRoute {
        ip: IpAddr,
        down: Vec<String>,
    },
    NoRouteOn {
        ip: IpAddr,
        interface: String,
    },
    Down(String),
}

impl fmt::Display for NoPlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::UnknownInterface(name) => write!(f, "{name}: unknown interface"),
            Self::Down(name) => write!(f, "interface {name} is down; bring it up"),
            Self::NoRoute { ip, down } => {
                write!(f, "{ip}: no matching route; use {ip}/MASK/INTERFACE in haresources")?;
                match down.is_empty() {
                    true => Ok(()),
                    false => write!(f, ", or bring its interface up (down: {})", down.join(" ")),
                }
            }
            Self::NoRouteOn { ip, interface } => {
                write!(
                    f,
                    "{ip}: no matching route on {interface}; use {ip}/MASK/{interface} in haresources"
                )
            }
        }
    }
}

/// Whether `a` and `b` share their first `prefix` bits.
pub fn same_network(a: IpAddr, b: IpAddr, prefix: u8) -> bool {
    let prefix = u32::from(prefix);
    match (a, b) {
        (IpAddr::V4(a), IpAddr::V4(b)) => (u32::from(a) ^ u32::from(b)).leading_zeros() >= prefix.min(32),
        (IpAddr::V6(a), IpAddr::V6(b)) => (u128::from(a) ^ u128::from(b)).leading_zeros() >= prefix.min(128),
        _ => false,
    }
}

/// Selects the route that determines the placement. As in heartbeat 3.0.6, this is the longest matching prefix in the
/// main table. The networks of VRF interfaces, which have their own tables, are considered next. Routes with a carrier
/// and directly connected networks are preferred. A gateway route, such as the default route, is used only if the mask
/// was specified, because its prefix length does not describe a local subnet.
fn best_route<'a>(spec: &Spec, index: Option<u32>, routes: &'a [Route]) -> Option<&'a Route> {
    routes
        .iter()
        .filter(|r| (r.table == MAIN_TABLE || r.connected) && r.unicast)
        .filter(|r| same_network(r.destination, spec.ip, r.prefix))
        .filter(|r| r.index.is_some() && (index.is_none() || r.index == index))
        .filter(|r| spec.prefix.is_some() || !r.gateway && r.prefix > 0)
        .min_by_key(|r| {
            let elsewhere = r.table != MAIN_TABLE;
            (r.gateway, elsewhere, r.link_down, Reverse(r.prefix), r.metric)
        })
}

pub fn find_place(spec: &Spec, links: &[Link], routes: &[Route]) -> Result<Place, NoPlace> {
    let given = match &spec.interface {
        Some(name) => Some(
            links
                .iter()
                .find(|l| l.name == *name)
                .ok_or_else(|| NoPlace::UnknownInterface(name.clone()))?,
        ),
        None => None,
    };
    let route = best_route(spec, given.map(|l| l.index), routes);
    let routed = || links.iter().find(|l| route.is_some_and(|r| r.index == Some(l.index)));
    let link = given.or_else(routed).ok_or_else(|| {
        let down = links.iter().filter(|l| !l.is_up() && l.has_neighbours());
        let down = down.map(|l| l.name.clone()).collect();
        NoPlace::NoRoute { ip: spec.ip, down }
    })?;
    let prefix = spec.prefix.or_else(|| route.map(|r| r.prefix)).ok_or_else(|| {
        let (ip, interface) = (spec.ip, link.name.clone());
        match link.is_up() {
            true => NoPlace::NoRouteOn { ip, interface },
            false => NoPlace::Down(interface),
        }
    })?;
    Ok(Place {
        link: link.clone(),
        prefix,
        broadcast: match spec.ip {
            // Use an explicit broadcast address even if it does not match the mask.
            IpAddr::V4(_) if spec.broadcast.is_some() => spec.broadcast,
            // /31 and /32 networks (RFC 3021) and the loopback interface have no broadcast address.
            IpAddr::V4(ip) if prefix <= 30 && !link.is_loopback() => {
                Some(Ipv4Addr::from(u32::from(ip) | u32::MAX >> prefix))
            }
            _ => None,
        },
    })
}

/// The interface that an address would be on, even if that interface is down and so has no routes.
pub fn find_interface(spec: &Spec, links: &[Link], routes: &[Route], addresses: &[Address]) -> Option<u32> {
    if let Some(name) = &spec.interface {
        return links.iter().find(|l| l.name == *name).map(|l| l.index);
    }
    let route = best_route(spec, None, routes);
    let is_down = |index| links.iter().any(|l| l.index == index && !l.is_up());
    let mut neighbours = addresses.iter().filter(|a| same_network(a.ip, spec.ip, a.prefix));
    let direct = route.filter(|r| !r.gateway).and_then(|r| r.index);
    direct
        .or_else(|| neighbours.find(|a| is_down(a.index)).map(|a| a.index))
        .or_else(|| route?.index)
}

/// The address labels in use.
#[derive(Debug)]
pub struct Labels {
    taken: Set<String>,
    /// For each interface, the lowest alias number that may be free.
    next: Map<String, usize>,
}

impl Labels {
    pub fn of(addresses: &[Address]) -> Self {
        Self {
            taken: addresses.iter().filter_map(|a| a.label.clone()).collect(),
            next: Map::new(),
        }
    }

    /// Chooses the label under which `ifconfig` shows the address: `wanted` if given, or else the first free `eth0:N`.
    /// If the label is too long for the kernel, it is returned as the error.
    pub fn choose(&mut self, interface: &str, wanted: Option<&str>) -> Result<String, String> {
        let next = self.next.entry(interface.to_owned()).or_default();
        let label = match wanted {
            Some(suffix) => format!("{interface}:{suffix}"),
            None => loop {
                let label = format!("{interface}:{next}");
                *next += 1;
                if !self.taken.contains(&label) {
                    break label;
                }
            },
        };
        self.taken.insert(label.clone());
        if label.len() <= NAME_MAX { Ok(label) } else { Err(label) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ha_base::wire::Mac;

    fn link(index: u32, name: &str) -> Link {
        Link {
            kind: ha_base::wire::route::LinkKind::Other,
            master: None,
            index,
            name: name.to_owned(),
            mac: None,
            flags: if name == "lo" { 9 } else { 1 },
        }
    }

    fn route(network: &str, index: u32) -> Route {
        let (ip, prefix) = network.split_once('/').expect("test data");
        Route {
            table: MAIN_TABLE,
            destination: ip.parse().expect("test data"),
            prefix: prefix.parse().expect("test data"),
            index: Some(index),
            gateway: false,
            metric: 0,
            link_down: false,
            unicast: true,
            connected: true,
            expires: None,
        }
    }

    fn via(network: &str, index: u32) -> Route {
        Route {
            gateway: true,
            connected: false,
            ..route(network, index)
        }
    }

    #[test]
    fn an_interface_that_is_down_is_named() {
        let down = |index, name, mac| Link {
            flags: 0,
            mac,
            ..link(index, name)
        };
        let links = [
            link(2, "eth0"),
            down(3, "eth1", Some(Mac([2; 6]))),
            down(4, "sit0", None),
        ];
        let why = |text: &str| find_place(&text.parse().unwrap(), &links, &[]).unwrap_err().to_string();
        assert!(why("10.0.0.9").ends_with(", or bring its interface up (down: eth1)"));
        assert_eq!(why("10.0.0.9//eth1"), "interface eth1 is down; bring it up");
    }

    #[test]
    fn places() {
        let links = [link(1, "lo"), link(2, "eth0"), link(3, "eth1"), link(4, "eth2")];
        let routes = [
            via("0.0.0.0/0", 2),
            route("10.66.0.0/24", 2),
            route("10.66.0.0/16", 3),
            via("10.99.0.0/16", 3),
            // With two interfaces in one network, the one with the better metric or with a carrier is chosen.
            Route {
                metric: 100,
                ..route("172.16.0.0/24", 2)
            },
            Route {
                metric: 50,
                ..route("172.16.0.0/24", 3)
            },
            Route {
                link_down: true,
                ..route("172.17.0.0/24", 2)
            },
            Route {
                metric: 50,
                ..route("172.17.0.0/16", 3)
            },
            Route {
                unicast: false,
                ..route("172.18.0.0/24", 2)
            },
            // Policy routing: routes in a custom table do not affect the placement of an address.
            Route {
                table: 100,
                connected: false,
                ..route("172.19.0.0/24", 2)
            },
            // eth2 is in a VRF, so its networks may overlap those of another interface.
            Route {
                table: 10,
                ..route("172.21.0.0/24", 4)
            },
            Route {
                table: 10,
                ..route("10.66.0.0/25", 4)
            },
            Route {
                index: None,
                ..route("172.20.0.0/24", 2)
            },
            via("::/0", 2),
            route("2001:db8::/64", 4),
        ];
        #[rustfmt::skip]
        let table = [
            ("10.66.0.240",                        Ok(("eth0", 24, "10.66.0.255"))),
            ("10.66.1.240",                        Ok(("eth1", 16, "10.66.255.255"))),
            ("10.66.0.240/28",                     Ok(("eth0", 28, "10.66.0.255"))),
            ("10.66.0.240/19/eth0/10.66.31.251",   Ok(("eth0", 19, "10.66.31.251"))),
            ("10.66.0.240/24/10.66.0.250",         Ok(("eth0", 24, "10.66.0.250"))),
            ("10.66.0.240//eth1",                  Ok(("eth1", 16, "10.66.255.255"))),
            ("10.66.0.240/31",                     Ok(("eth0", 31, ""))),
            ("10.66.0.240/30",                     Ok(("eth0", 30, "10.66.0.243"))),
            ("127.0.0.9/8/lo",                     Ok(("lo", 8, ""))),
            ("192.168.7.9/24/eth2",                Ok(("eth2", 24, "192.168.7.255"))),
            ("192.168.7.9/24",                     Ok(("eth0", 24, "192.168.7.255"))),
            ("10.99.0.9/24",                       Ok(("eth1", 24, "10.99.0.255"))),
            ("172.16.0.9",                         Ok(("eth1", 24, "172.16.0.255"))),
            ("172.17.0.9",                         Ok(("eth1", 16, "172.17.255.255"))),
            ("172.21.0.9",                         Ok(("eth2", 24, "172.21.0.255"))),
            ("10.66.0.9//eth2",                    Ok(("eth2", 25, "10.66.0.127"))),
            ("2001:db8::9",                        Ok(("eth2", 64, ""))),
            ("2001:db8::9/128/eth0",               Ok(("eth0", 128, ""))),
            ("192.168.7.9",      Err("192.168.7.9: no matching route; use 192.168.7.9/MASK/INTERFACE in haresources")),
            ("10.99.0.9",        Err("10.99.0.9: no matching route; use 10.99.0.9/MASK/INTERFACE in haresources")),
            ("172.18.0.9",       Err("172.18.0.9: no matching route; use 172.18.0.9/MASK/INTERFACE in haresources")),
            ("172.19.0.9",       Err("172.19.0.9: no matching route; use 172.19.0.9/MASK/INTERFACE in haresources")),
            ("172.20.0.9",       Err("172.20.0.9: no matching route; use 172.20.0.9/MASK/INTERFACE in haresources")),
            ("fd00::9",          Err("fd00::9: no matching route; use fd00::9/MASK/INTERFACE in haresources")),
            ("10.66.0.240/24/eth9",                Err("eth9: unknown interface")),
            ("10.67.0.240//eth2", Err("10.67.0.240: no matching route on eth2; use 10.67.0.240/MASK/eth2 in haresources")),
        ];
        for (text, expected) in table {
            let spec: Spec = text.parse().expect(text);
            let got = find_place(&spec, &links, &routes).map_err(|e| e.to_string()).map(|p| {
                let broadcast = p.broadcast.map(|b| b.to_string()).unwrap_or_default();
                (p.link.name, p.prefix, broadcast)
            });
            let expected = expected.map(|(i, p, b)| (i.to_owned(), p, b.to_owned()));
            assert_eq!(got, expected.map_err(str::to_owned), "{text}");
        }
        let behind_router: Spec = "10.99.0.9/24".parse().expect("test data");
        assert!(find_place(&behind_router, &links, &[]).is_err(), "no route at all");
    }

    #[test]
    fn labels() {
        let labelled = |label: &str| Address {
            index: 2,
            ip: Ipv4Addr::LOCALHOST.into(),
            peer: None,
            prefix: 24,
            broadcast: None,
            label: Some(label.to_owned()),
            flags: 0,
            scope: 0,
            valid: None,
            created: 0,
            preferred: None,
            protocol: 0,
        };
        let taken = ["eth0", "eth0:0", "eth0:2", "eth1:1"].map(labelled);
        #[rustfmt::skip]
        let table = [
            ("eth0",            None,             Ok("eth0:1")),
            ("eth1",            None,             Ok("eth1:0")),
            ("eth0",            Some("web"),      Ok("eth0:web")),
            ("eth0",            Some("3"),        Ok("eth0:3")),
            ("eth0",            None,             Ok("eth0:4")),
            ("thirteen-char",   None,             Ok("thirteen-char:0")),
            ("fourteen-chars",  None,             Err("fourteen-chars:0")),
            ("eth0",            Some("elevenchars"), Err("eth0:elevenchars")),
        ];
        let mut labels = Labels::of(&taken);
        for (interface, wanted, expected) in table {
            let got = labels.choose(interface, wanted);
            assert_eq!(
                got,
                expected.map(str::to_owned).map_err(str::to_owned),
                "{interface} {wanted:?}"
            );
        }
    }
}
