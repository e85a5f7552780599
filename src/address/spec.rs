//! The address syntax of haresources: `IP[/MASK[/INTERFACE[/BROADCAST]]]`, `IP/MASK/BROADCAST`, and for IPv6,
//! `ADDRESS[/PREFIX[/INTERFACE]]`. This module is pure.

use ha_base::wire::route::{Address, Extras, VRRP_PROTOCOL};
use ha_conf::haresources::AddressFields;
use std::fmt;
use std::net::{IpAddr, Ipv4Addr};
use std::str::FromStr;

/// An address as configured. [`super::place`] derives the omitted parts.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Spec {
    pub ip: IpAddr,
    pub prefix: Option<u8>,
    pub interface: Option<String>,
    pub broadcast: Option<Ipv4Addr>,
    /// The part of the label after the colon (the OCF parameter `iflabel`). If it is omitted, a number is chosen.
    pub label: Option<String>,
    pub style: Style,
}

/// How a [`Spec`] is interpreted.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Style {
    /// As by `IPaddr`. A host has each address only once, and the label and broadcast address have defaults.
    Derived,
    /// As by ip(8). Other interfaces may have the same address, the label is complete, and there are no defaults.
    Literal(Extras),
}

/// The error for an invalid address specification.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum BadSpec {
    Address(String),
    /// An address that cannot be assigned: 0.0.0.0, 255.255.255.255 or a multicast address.
    Unusable(IpAddr),
    Mask {
        ip: IpAddr,
        mask: String,
    },
    Interface {
        ip: IpAddr,
        interface: String,
    },
    Broadcast {
        ip: IpAddr,
        broadcast: String,
    },
}

impl fmt::Display for BadSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Address(text) => write!(f, "\"{text}\" is not an IP address"),
            Self::Unusable(ip) => write!(f, "{ip} cannot be assigned to an interface"),
            Self::Mask { ip, mask } if ip.is_ipv4() => {
                write!(
                    f,
                    "{ip}: \"{mask}\" is not a mask (expected 1 to 32, or e.g. 255.255.255.0)"
                )
            }
            Self::Mask { ip, mask } => write!(f, "{ip}: \"{mask}\" is not a prefix length (expected 1 to 128)"),
            Self::Interface { ip, interface } => {
                write!(
                    f,
                    "{ip}: invalid interface name \"{interface}\" (expected 1 to 15 characters)"
                )
            }
            Self::Broadcast { ip, broadcast } => write!(f, "{ip}: \"{broadcast}\" is not a broadcast address"),
        }
    }
}

/// The maximum length of an interface name or label: IFNAMSIZ without the terminating NUL.
pub const NAME_MAX: usize = 15;

impl From<IpAddr> for Spec {
    fn from(ip: IpAddr) -> Self {
        Self {
            ip,
            prefix: None,
            interface: None,
            broadcast: None,
            label: None,
            style: Style::Derived,
        }
    }
}

impl Spec {
    pub(super) fn is_literal(&self) -> bool {
        self.style != Style::Derived
    }

    /// Adds the settings that every request for the address must repeat, because the kernel would reset them.
    pub(super) fn complete(&self, address: &mut Address) {
        if let Style::Literal(extras) = self.style {
            address.flags |= extras.flags;
            (address.preferred, address.protocol) = (extras.preferred, VRRP_PROTOCOL);
        }
    }

    /// Builds a specification from separate parts, as OCF supplies them. An empty string means that the part is
    /// omitted.
    pub fn from_parts(ip: &str, mask: &str, interface: &str, broadcast: &str) -> Result<Self, BadSpec> {
        let ip: IpAddr = ip.parse().map_err(|_| BadSpec::Address(ip.to_owned()))?;
        if ip.is_unspecified() || ip.is_multicast() || ip == Ipv4Addr::BROADCAST {
            return Err(BadSpec::Unusable(ip));
        }
        let given = |text: &str| !text.is_empty();
        let prefix = if given(mask) {
            Some(prefix(ip, mask).ok_or_else(|| BadSpec::Mask {
                ip,
                mask: mask.to_owned(),
            })?)
        } else {
            None
        };
        let bad_broadcast = || BadSpec::Broadcast {
            ip,
            broadcast: broadcast.to_owned(),
        };
        // As in ip(8), `+` is the last address of the subnet, which is the default, and `-` is the first.
        let broadcast = match (broadcast, ip, prefix) {
            ("" | "+", ..) => None,
            ("-", IpAddr::V4(ip), Some(prefix)) => Some(Ipv4Addr::from(u32::from(ip) & (u32::MAX << (32 - prefix)))),
            (_, IpAddr::V4(_), _) => Some(broadcast.parse().map_err(|_| bad_broadcast())?),
            (_, IpAddr::V6(_), _) => return Err(bad_broadcast()),
        };
        let bad_interface = || BadSpec::Interface {
            ip,
            interface: interface.to_owned(),
        };
        let (name, alias) = interface.split_once(':').unwrap_or((interface, ""));
        // As in heartbeat 3.0.6, an alias number as in `eth0:5` is ignored, and a free one is chosen later.
        let is_label = !alias.bytes().all(|b| b.is_ascii_digit()) && is_interface_name(interface);
        let label = is_label.then(|| alias.to_owned());
        let interface = match given(interface) {
            true if is_interface_name(name) => Some(name.to_owned()),
            true => return Err(bad_interface()),
            false => None,
        };
        Ok(Self {
            ip,
            prefix,
            interface,
            broadcast,
            label,
            style: Style::Derived,
        })
    }
}

fn is_interface_name(name: &str) -> bool {
    (1..=NAME_MAX).contains(&name.len())
        && name.bytes().all(|b| b.is_ascii_graphic() && b != b'/')
        && !matches!(name, "." | "..")
}

fn prefix(ip: IpAddr, text: &str) -> Option<u8> {
    let most = if ip.is_ipv4() { 32 } else { 128 };
    if let Ok(mask) = text.parse::<Ipv4Addr>() {
        let bits = u32::from(mask);
        // The mask must be contiguous.
        let ones = bits.leading_ones();
        return (ip.is_ipv4() && ones >= 1 && bits.count_ones() == ones).then_some(ones as u8);
    }
    // `parse` would accept "+24".
    let digits = text.bytes().all(|b| b.is_ascii_digit());
    text.parse().ok().filter(|n| digits && (1..=most).contains(n))
}

impl FromStr for Spec {
    type Err = BadSpec;
    fn from_str(text: &str) -> Result<Self, BadSpec> {
        let AddressFields {
            ip,
            mask,
            interface,
            broadcast,
            ..
        } = AddressFields::of(text);
        Self::from_parts(ip, mask, interface, broadcast)
    }
}

impl fmt::Display for Spec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.ip)?;
        let prefix = self.prefix.map(|p| p.to_string()).unwrap_or_default();
        match (&self.interface, self.broadcast) {
            (None, None) if prefix.is_empty() => Ok(()),
            (None, None) => write!(f, "/{prefix}"),
            (Some(interface), None) => write!(f, "/{prefix}/{interface}"),
            (None, Some(broadcast)) => write!(f, "/{prefix}/{broadcast}"),
            (Some(interface), Some(broadcast)) => write!(f, "/{prefix}/{interface}/{broadcast}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn specifications_of_haresources() {
        #[rustfmt::skip]
        let table = [
            // text                                       prefix     interface     broadcast
            ("10.66.0.240",                               Some((None,      "",     ""))),
            ("10.66.0.240/24",                            Some((Some(24),  "",     ""))),
            ("10.66.0.240/255.255.255.0",                 Some((Some(24),  "",     ""))),
            ("192.168.8.240/19/eth0/192.168.31.251",      Some((Some(19),  "eth0", "192.168.31.251"))),
            ("10.66.0.240/24/10.66.0.255",                Some((Some(24),  "",     "10.66.0.255"))),
            ("10.66.0.240/24/eth0:5",                     Some((Some(24),  "eth0", ""))),
            ("10.66.0.240//eth0",                         Some((None,      "eth0", ""))),
            ("10.66.0.240/32",                            Some((Some(32),  "",     ""))),
            ("10.66.0.240/1",                             Some((Some(1),   "",     ""))),
            ("10.66.0.240/24/fifteen-letters",            Some((Some(24),  "fifteen-letters", ""))),
            ("2001:db8::9",                               Some((None,      "",     ""))),
            ("2001:db8::9/64",                            Some((Some(64),  "",     ""))),
            ("2001:db8::9/128/eth0",                      Some((Some(128), "eth0", ""))),
            ("2001:db8::9/64/0weird",                     Some((Some(64),  "0weird", ""))),
            // These were run with the scripts of heartbeat 3.0.6.
            ("10.66.0.240/",                              Some((None,      "",     ""))),
            ("10.66.0.240//24",                           Some((Some(24),  "",     ""))),
            ("10.66.0.240/24//",                          Some((Some(24),  "",     ""))),
            ("10.66.0.240/24/eth0/",                      Some((Some(24),  "eth0", ""))),
            ("10.66.0.240/24//eth0",                      Some((Some(24),  "eth0", ""))),
            ("10.66.0.240/24/eth0:",                      Some((Some(24),  "eth0", ""))),
            ("10.66.0.240/24/eth0:web",                   Some((Some(24),  "eth0", ""))),
            ("10.66.0.240/24/eth0/+",                     Some((Some(24),  "eth0", ""))),
            ("10.66.0.240/24/eth0/-",                     Some((Some(24),  "eth0", "10.66.0.0"))),
            ("10.66.0.240/24/eth0//10.66.0.255",          Some((Some(24),  "eth0", "10.66.0.255"))),
            ("10.66.0.240/24/eth0/10.66.0.255/more",      Some((Some(24),  "eth0", "10.66.0.255"))),
            ("10.66.0.240/24/10.66.0.255/eth0",           Some((Some(24),  "",     "10.66.0.255"))),
            ("2001:db8::9/64//eth0",                      Some((Some(64),  "eth0", ""))),
            ("2001:db8::9//eth0",                         Some((None,      "eth0", ""))),
            ("2001:db8::9/64/eth0/x",                     Some((Some(64),  "eth0", ""))),
            ("",                                          None),
            ("10.66.0",                                   None),
            ("10.66.0.256",                               None),
            ("0.0.0.0",                                   None),
            ("224.0.0.1/24",                              None),
            ("255.255.255.255",                           None),
            ("ff02::1/64/eth0",                           None),
            ("10.66.0.240/0",                             None),
            ("10.66.0.240/33",                            None),
            ("10.66.0.240/+24",                           None),
            ("10.66.0.240/255.0.255.0",                   None),
            ("10.66.0.240/0.0.0.0",                       None),
            ("10.66.0.240/eth0",                          None),
            ("10.66.0.240/24/sixteen-letters-",           None),
            ("10.66.0.240/24/eth0/nonsense",              None),
            ("2001:db8::9/129",                           None),
            ("2001:db8::9/255.255.255.0",                 None),
        ];
        for (text, expected) in table {
            let got = text.parse::<Spec>();
            let fields = got.as_ref().ok().map(|s| {
                let broadcast = s.broadcast.map(|b| b.to_string()).unwrap_or_default();
                (s.prefix, s.interface.clone().unwrap_or_default(), broadcast)
            });
            let expected = expected.map(|(p, i, b)| (p, i.to_owned(), b.to_owned()));
            assert_eq!(fields, expected, "{text}: {got:?}");
        }
    }

    #[test]
    fn errors_name_the_object_and_the_expected_form() {
        let table = [
            (
                "10.0.0.9/99",
                "10.0.0.9: \"99\" is not a mask (expected 1 to 32, or e.g. 255.255.255.0)",
            ),
            ("web", "\"web\" is not an IP address"),
        ];
        for (text, sentence) in table {
            assert_eq!(text.parse::<Spec>().expect_err(text).to_string(), sentence);
        }
    }

    fn any_spec() -> impl Strategy<Value = Spec> {
        let interface = proptest::option::of("[a-z][a-z0-9.-]{0,14}");
        let four = (
            1u8..224,
            any::<[u8; 3]>(),
            proptest::option::of(1u8..=32),
            proptest::option::of((0..0xff00_0000u32).prop_map(Ipv4Addr::from)),
        )
            .prop_map(|(a, [b, c, d], prefix, broadcast)| (IpAddr::from([a, b, c, d]), prefix, broadcast));
        let six = (any::<[u8; 15]>(), proptest::option::of(1u8..=128)).prop_map(|(rest, prefix)| {
            let mut bytes = [0x20; 16];
            bytes[1..].copy_from_slice(&rest);
            (IpAddr::from(bytes), prefix, None)
        });
        (prop_oneof![four, six], interface).prop_map(|((ip, prefix, broadcast), interface)| Spec {
            ip,
            prefix,
            interface,
            broadcast,
            label: None,
            style: Style::Derived,
        })
    }

    proptest! {
        #[test]
        fn what_is_printed_is_read_back(spec in any_spec()) {
            prop_assert_eq!(spec.to_string().parse(), Ok(spec));
        }

        #[test]
        fn any_text_is_taken_without_a_panic(text in "[0-9a-f:./eth]{0,40}|.*") {
            let _ = text.parse::<Spec>();
        }
    }
}
