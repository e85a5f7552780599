//! Adding, finding and removing virtual IPs.
//!
//! A **lease** is the address's valid lifetime in the kernel. If it is not renewed, because all heartbeat processes are
//! dead or frozen, the kernel removes the address. Removal is never early, and is up to 806 ms late (measured on Linux
//! 6.18).

use super::around::{Around, keep_others};
use super::place::{NoPlace, find_place, same_network};
use super::spec::{Spec, Style};
use super::survey::Survey;
use super::{own_routes, prefix_route};
use ha_base::wire::route::{Address, DEPRECATED, DUPLICATE, Existing, Extras, Link, NO_DUPLICATE_CHECK, SECONDARY};
use ha_sys::files::interface_name;
use ha_sys::netlink::Netlink;
use std::fmt;
use std::io;
use std::net::IpAddr;
use std::time::Duration;

/// An address and its interface.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Held {
    pub address: Address,
    pub link: Link,
}

/// The result of [`add`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Added {
    pub held: Held,
    /// False if the address already existed and only its lifetime was set.
    pub fresh: bool,
    /// Messages for the log.
    pub warnings: Vec<String>,
}

/// An error in adding, finding or removing an address.
#[derive(Debug)]
pub enum Error {
    NoPlace(NoPlace),
    Elsewhere {
        ip: IpAddr,
        has: String,
        wanted: String,
    },
    LeaseTooShort {
        ip: IpAddr,
        lease: Duration,
    },
    Refused {
        ip: IpAddr,
        verb: &'static str,
        interface: String,
        source: io::Error,
    },
    Kernel(io::Error),
}

impl From<io::Error> for Error {
    fn from(e: io::Error) -> Self {
        Self::Kernel(e)
    }
}

impl Error {
    /// Whether the operation failed for lack of privileges.
    pub fn is_permission(&self) -> bool {
        match self {
            Self::Refused { source, .. } | Self::Kernel(source) => source.kind() == io::ErrorKind::PermissionDenied,
            Self::NoPlace(_) | Self::Elsewhere { .. } | Self::LeaseTooShort { .. } => false,
        }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoPlace(e) => e.fmt(f),
            Self::Elsewhere { ip, has, wanted } => {
                write!(
                    f,
                    "{ip} already exists on {has} instead of {wanted}; stop it, or correct the interface"
                )
            }
            Self::LeaseTooShort { ip, lease } => {
                write!(
                    f,
                    "{ip}: a lease of {} ms is too short; the kernel counts in seconds",
                    lease.as_millis()
                )
            }
            Self::Refused {
                ip,
                verb,
                interface,
                source,
            } => write!(f, "{ip} cannot be {verb} {interface}: {source}"),
            Self::Kernel(e) => write!(f, "netlink: {e}"),
        }
    }
}

impl std::error::Error for Error {}

/// Calls [`Survey::find`] for a single address.
pub fn find(netlink: &mut Netlink, spec: &Spec) -> Result<Option<Held>, Error> {
    Ok(Survey::new(netlink).find(spec)?)
}

/// Converts a lease to whole seconds. It rounds down, because an address must not outlive its lease.
pub(super) fn seconds(ip: IpAddr, lease: Option<Duration>) -> Result<Option<u32>, Error> {
    lease
        .map(|lease| match u32::try_from(lease.as_secs()) {
            Ok(0) => Err(Error::LeaseTooShort { ip, lease }),
            // The kernel treats `u32::MAX` as infinite.
            Ok(s) => Ok(s.min(u32::MAX - 1)),
            Err(_) => Ok(u32::MAX - 1),
        })
        .transpose()
}

/// Replaces an alternative interface name with the primary name that the kernel lists.
pub fn as_listed(spec: &Spec, links: &[Link]) -> Spec {
    let is_other = |name: &&str| links.iter().all(|link| link.name != *name);
    let listed = spec.interface.as_deref().filter(is_other).and_then(interface_name);
    Spec {
        interface: listed.or_else(|| spec.interface.clone()),
        ..spec.clone()
    }
}

/// Adds the address, permanently or with the given `lease`. If it already exists, only its lifetime is updated.
pub fn add(netlink: &mut Netlink, spec: &Spec, lease: Option<Duration>) -> Result<Added, Error> {
    add_in(&mut Survey::new(netlink), spec, lease)
}

/// Like [`add`], for one of many addresses.
pub fn add_in(survey: &mut Survey<'_>, spec: &Spec, lease: Option<Duration>) -> Result<Added, Error> {
    let valid = seconds(spec.ip, lease)?;
    if spec.style == Style::Derived {
        survey.lock();
    }
    let spec = &as_listed(spec, survey.links()?);
    for unusable in survey.all(spec)?.iter().filter(|h| h.address.flags & DUPLICATE != 0) {
        survey.netlink.delete(&unusable.address)?;
        survey.forget();
    }
    if let Some(mut held) = survey.find(spec)? {
        if let Some(wanted) = spec.interface.as_ref().filter(|w| **w != held.link.name) {
            return Err(Error::Elsewhere {
                ip: spec.ip,
                has: held.link.name,
                wanted: wanted.clone(),
            });
        }
        // An address that is already permanent needs no change, and therefore no privileges.
        if held.address.valid.or(valid).is_some() {
            held.address.valid = valid;
            prefix_route::adjust(survey, &mut held.address, false)?;
            set(survey.netlink, &held, Existing::Renew)?;
        }
        return Ok(Added {
            held,
            fresh: false,
            warnings: Vec::new(),
        });
    }
    let (links, routes) = survey.links_and_routes(spec)?;
    let place = find_place(spec, links, routes).map_err(Error::NoPlace)?;

    let mut warnings = Vec::new();
    let label = if spec.ip.is_ipv6() {
        None
    } else if spec.is_literal() {
        spec.label.clone()
    } else {
        let label = survey.labels()?.choose(&place.link.name, spec.label.as_deref());
        label
            .map_err(|long| {
                warnings.push(format!(
                    "{}: the label {long} is longer than 15 characters; the address was added without a label, so ifconfig will not show it",
                    spec.ip
                ));
            })
            .ok()
    };
    let all = survey.addresses(spec.ip)?;
    let there = || all.iter().filter(|a| a.index == place.link.index);
    let is_first = there().next().is_none();
    let extras = match spec.style {
        Style::Derived => Extras::default(),
        Style::Literal(extras) => extras,
    };
    let network = extras.peer.unwrap_or(spec.ip);
    let sibling = there().find(|a| a.prefix == place.prefix && same_network(a.peer.unwrap_or(a.ip), network, a.prefix));
    let is_host = place.prefix == if spec.ip.is_ipv4() { 32 } else { 128 };
    let brings_network = sibling.is_none() && !is_host;
    let mut held = Held {
        address: Address {
            index: place.link.index,
            ip: spec.ip,
            peer: extras.peer,
            prefix: place.prefix,
            broadcast: match spec.style {
                Style::Derived => place.broadcast,
                Style::Literal(_) => spec.broadcast,
            },
            label,
            // Skip duplicate address detection, which would delay the address by a second. The peer is already known to
            // be gone.
            flags: match (spec.ip, sibling) {
                (IpAddr::V6(_), _) => NO_DUPLICATE_CHECK | DEPRECATED,
                (IpAddr::V4(_), Some(_)) => SECONDARY,
                (IpAddr::V4(_), None) => 0,
            },
            // All addresses in one IPv4 subnet of an interface must have the same scope.
            scope: sibling
                .filter(|a| a.ip.is_ipv4())
                .map_or(extras.scope.unwrap_or(0), |a| a.scope),
            valid,
            created: 0,
            preferred: None,
            protocol: 0,
        },
        link: place.link,
    };
    if spec.ip.is_ipv4() {
        if survey.keeping.insert(held.link.index) {
            warnings.extend(keep_others(&held.link.name).err());
        }
        if is_first && let Err(e) = own_routes::note(survey.netlink, &held.link) {
            warnings.push(format!(
                "{}: cannot record the routes through it ({e}); they will be lost with {} if heartbeat is killed",
                held.link.name, spec.ip
            ));
        }
    }
    prefix_route::adjust(survey, &mut held.address, true)?;
    spec.complete(&mut held.address);
    set(survey.netlink, &held, Existing::Refuse)?;
    survey.came(held.address.clone());
    if brings_network {
        survey.forget_routes();
    }
    Ok(Added {
        held,
        fresh: true,
        warnings,
    })
}

fn set(netlink: &mut Netlink, held: &Held, existing: Existing) -> Result<(), Error> {
    netlink.set(&held.address, existing).map_err(|source| Error::Refused {
        ip: held.address.ip,
        verb: "added to",
        interface: held.link.name.clone(),
        source,
    })
}

/// Removes the address from all interfaces, and returns where it was. A missing address is not an error.
pub fn remove(netlink: &mut Netlink, spec: &Spec) -> Result<Vec<Held>, Error> {
    remove_in(&mut Survey::new(netlink), spec)
}

/// Like [`remove`], for one of many addresses.
pub fn remove_in(survey: &mut Survey<'_>, spec: &Spec) -> Result<Vec<Held>, Error> {
    let everywhere = survey.all(spec)?;
    for held in &everywhere {
        let around = Around::of(survey, held)?;
        let netlink = &mut *survey.netlink;
        match netlink.delete(&held.address) {
            // The lease expired in the meantime.
            Err(e) if e.raw_os_error() == Some(EADDRNOTAVAIL) => {}
            result => result.map_err(|source| Error::Refused {
                ip: spec.ip,
                verb: "removed from",
                interface: held.link.name.clone(),
                source,
            })?,
        }
        match around {
            None => {
                survey.went(&held.address);
                if held.address.flags & SECONDARY == 0 {
                    survey.forget_routes();
                }
            }
            Some(around) => {
                around.put_back(netlink)?;
                own_routes::forget(netlink, &held.link)?;
                survey.forget();
            }
        }
    }
    if everywhere.is_empty() && !std::mem::replace(&mut survey.has_restored, true) {
        // The lease may have expired while this machine was suspended. Usually there is nothing to restore.
        let _ = own_routes::put_back_free();
    }
    Ok(everywhere)
}

/// The error that the kernel returns for an address that does not exist.
const EADDRNOTAVAIL: i32 = 99;
