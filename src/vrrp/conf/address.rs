//! The entries of `virtual_ipaddress` and `static_ipaddress`.

use super::Complaints;
use super::tree::Statement;
use super::values::is_interface;
use ha_base::wire::route::{AUTO_JOIN, Extras, HOME, MANAGE_TEMPORARY, NO_PREFIX_ROUTE};
use std::net::{IpAddr, Ipv4Addr};

/// A virtual IP address.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Address {
    pub ip: IpAddr,
    pub prefix: u8,
    pub interface: Option<String>,
    pub broadcast: Option<Ipv4Addr>,
    pub label: Option<String>,
    pub extras: Extras,
}

impl From<IpAddr> for Address {
    fn from(ip: IpAddr) -> Self {
        Self {
            ip,
            prefix: longest_prefix(ip),
            interface: None,
            broadcast: None,
            label: None,
            extras: Extras::default(),
        }
    }
}

fn longest_prefix(ip: IpAddr) -> u8 {
    if ip.is_ipv4() { 32 } else { 128 }
}

/// Parses `IP[/PREFIX]`.
fn network(word: &str, entry: &Statement, complaints: &mut Complaints) -> Option<Address> {
    let (ip, mask) = word.split_once('/').map_or((word, None), |(ip, mask)| (ip, Some(mask)));
    let Ok(ip) = ip.parse::<IpAddr>() else {
        complaints.warn(&entry.place, format!("\"{word}\" is not an IP address; ignored"));
        return None;
    };
    let mut address = Address::from(ip);
    if let Some(mask) = mask {
        let most = address.prefix;
        address.prefix = prefix(ip, mask).unwrap_or_else(|| {
            let what = format!("{ip}: \"{mask}\" is not a prefix length from 1 to {most}; using {most}");
            complaints.warn(&entry.place, what);
            most
        });
    }
    Some(address)
}

/// Parses an address and its options.
pub(super) fn read(entry: &Statement, complaints: &mut Complaints) -> Option<Address> {
    let mut address = network(&entry.words[0], entry, complaints)?;
    let mut rest = entry.words[1..].iter().map(String::as_str);
    while let Some(word) = rest.next() {
        let has_value = [
            "dev",
            "brd",
            "broadcast",
            "label",
            "scope",
            "peer",
            "preferred_lft",
            "track_group",
        ]
        .contains(&word);
        let value = if has_value { rest.next() } else { None };
        address.option(word, value.unwrap_or(""), entry, complaints);
    }
    let Address { ip, prefix, extras, .. } = &address;
    if matches!(ip, IpAddr::V6(ip) if !ip.is_unicast_link_local()) && *prefix < 128 && extras.preferred.is_none() {
        let difference = "unlike with keepalived, it is not the source of this host's connections";
        complaints.note(
            &entry.place,
            format!("{ip}: {difference}; add preferred_lft forever if it should be"),
        );
    }
    Some(address)
}

impl Address {
    fn option(&mut self, word: &str, value: &str, entry: &Statement, complaints: &mut Complaints) {
        let (ip, place) = (self.ip, &entry.place);
        match (word, value) {
            ("dev", name) if is_interface(name) => self.interface = Some(name.to_owned()),
            ("dev", _) => complaints.warn(place, format!("{ip}: dev: missing interface name")),
            ("brd" | "broadcast", "-") => {}
            ("brd" | "broadcast", "+") => {
                if let (IpAddr::V4(ip), ..31) = (ip, self.prefix) {
                    self.broadcast = Some(Ipv4Addr::from_bits(ip.to_bits() | u32::MAX >> self.prefix));
                }
            }
            ("brd" | "broadcast", _) => match value.parse() {
                Ok(broadcast) => self.broadcast = Some(broadcast),
                Err(_) => complaints.warn(place, format!("{ip}: brd: missing broadcast address")),
            },
            ("label", _) if (1..16).contains(&value.len()) => self.label = Some(value.to_owned()),
            ("label", _) => complaints.warn(place, format!("{ip}: label must have 1 to 15 characters; ignored")),
            // The kernel derives the scope of an IPv6 address from the address.
            ("scope", _) if ip.is_ipv6() => {}
            ("scope", _) => match scope(value) {
                Some(scope) => self.extras.scope = Some(scope),
                None => complaints.warn(
                    place,
                    format!("{ip}: invalid scope \"{value}\" (expected e.g. link); ignored"),
                ),
            },
            ("peer", _) => match network(value, entry, complaints) {
                Some(peer) if peer.ip.is_ipv4() == ip.is_ipv4() => {
                    (self.extras.peer, self.prefix) = (Some(peer.ip), peer.prefix)
                }
                Some(_) => complaints.warn(place, format!("{ip}: the peer has another address family; ignored")),
                None => {}
            },
            ("preferred_lft", "forever") => self.extras.preferred = Some(u32::MAX),
            ("preferred_lft", _) => match value.parse() {
                Ok(seconds) => self.extras.preferred = Some(seconds),
                Err(_) => complaints.warn(
                    place,
                    format!("{ip}: invalid preferred_lft \"{value}\" (expected seconds or forever); ignored"),
                ),
            },
            ("home", _) => self.extras.flags |= HOME,
            ("mngtmpaddr", _) if self.prefix == 64 => self.extras.flags |= MANAGE_TEMPORARY,
            ("mngtmpaddr", _) => {
                complaints.warn(place, format!("{ip}: mngtmpaddr needs the prefix length 64; ignored"))
            }
            ("noprefixroute", _) => self.extras.flags |= NO_PREFIX_ROUTE,
            ("autojoin", _) if ip.is_multicast() => self.extras.flags |= AUTO_JOIN,
            ("autojoin", _) => complaints.warn(place, format!("{ip}: autojoin needs a multicast address; ignored")),
            // The instance parser handles this.
            ("no_track", _) => {}
            ("-nodad", _) => complaints.not_done(place, &format!("{ip}: {word}")),
            ("track_group" | "use_vmac", _) => complaints.not_obeyed(place, &format!("{ip}: {word}")),
            _ => complaints.unknown(place, word, "an address"),
        }
    }
}

fn scope(word: &str) -> Option<u8> {
    match word {
        "global" | "universe" => Some(0),
        "site" => Some(200),
        "link" => Some(253),
        "host" => Some(254),
        "nowhere" => Some(255),
        number => number.parse().ok(),
    }
}

fn prefix(ip: IpAddr, text: &str) -> Option<u8> {
    if let (IpAddr::V4(_), Ok(mask)) = (ip, text.parse::<Ipv4Addr>()) {
        let ones = mask.to_bits().leading_ones();
        return (ones >= 1 && mask.to_bits().count_ones() == ones).then_some(ones as u8);
    }
    text.parse().ok().filter(|n| (1..=longest_prefix(ip)).contains(n))
}
