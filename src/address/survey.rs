//! A cache of the kernel's interfaces, addresses and routes. Dumping them for each address would take quadratic time.

use super::Held;
use super::place::Labels;
use super::{Spec, as_listed};
use ha_base::sorted::{self, Set};
use ha_base::wire::route::{Address, DUPLICATE, Family, Link, Route};
use ha_sys::netlink::{NamespaceLock, Netlink};
use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

/// How long to wait for the lock that stops concurrent starts from choosing the same label. A label is not worth a
/// longer delay.
const LABEL_PATIENCE: Duration = Duration::from_millis(200);

/// A snapshot that reflects only its own changes, so it should be kept for no more than a few milliseconds.
#[derive(Debug)]
pub struct Survey<'a> {
    pub(super) netlink: &'a mut Netlink,
    links: Option<Vec<Link>>,
    /// Indexed by family: IPv4, then IPv6.
    addresses: [Option<Vec<Address>>; 2],
    routes: [Option<Vec<Route>>; 2],
    labels: Option<Labels>,
    alone: Option<NamespaceLock>,
    /// Addresses that have no connections.
    pub(super) idle: Set<IpAddr>,
    /// Interfaces on which `promote_secondaries` has been enabled.
    pub(super) keeping: Set<u32>,
    /// Whether the routes that expired leases took with them have been restored.
    pub(super) has_restored: bool,
}

fn known<T>(list: &mut Option<Vec<T>>, ask: impl FnOnce() -> io::Result<Vec<T>>) -> io::Result<&mut Vec<T>> {
    let all = list.take().map_or_else(ask, Ok)?;
    Ok(list.insert(all))
}

impl<'a> Survey<'a> {
    pub fn new(netlink: &'a mut Netlink) -> Self {
        Self {
            netlink,
            links: None,
            addresses: [None, None],
            routes: [None, None],
            labels: None,
            alone: None,
            idle: Set::new(),
            keeping: Set::new(),
            has_restored: false,
        }
    }

    /// Looks up the connections of several addresses at once before they are removed. An individual lookup takes ten
    /// times as long as the removal itself.
    pub fn expect_stops(&mut self, addresses: &Set<IpAddr>) {
        if addresses.len() > 1 {
            self.idle = super::sockets::idle(addresses);
        }
    }

    /// Clears the cache, after a change that affects more than one address.
    pub fn forget(&mut self) {
        (self.links, self.addresses, self.routes, self.labels) = Default::default();
    }

    /// Clears the cached routes, after an address has brought a new network.
    pub(super) fn forget_routes(&mut self) {
        self.routes = Default::default();
    }

    /// Takes the lock that prevents other heartbeat programs from adding an address or removing a primary address.
    pub(super) fn lock(&mut self) {
        if self.alone.is_none() {
            self.alone = Some(NamespaceLock::take(LABEL_PATIENCE));
            self.forget();
        }
    }

    /// Returns the sorted addresses in the family of `ip`.
    pub(super) fn addresses(&mut self, ip: IpAddr) -> io::Result<&[Address]> {
        let all = known(&mut self.addresses[usize::from(ip.is_ipv6())], || {
            let mut all = self.netlink.addresses(Family::of(ip))?;
            sorted::sort_by_key(&mut all, |a| a.ip);
            Ok(all)
        })?;
        Ok(all)
    }

    pub(super) fn came(&mut self, address: Address) {
        if let Some(all) = &mut self.addresses[usize::from(address.ip.is_ipv6())] {
            all.insert(all.partition_point(|a| a.ip <= address.ip), address);
        }
    }

    pub(super) fn went(&mut self, address: &Address) {
        self.labels = None;
        if let Some(all) = &mut self.addresses[usize::from(address.ip.is_ipv6())] {
            all.retain(|a| (a.ip, a.prefix, a.index) != (address.ip, address.prefix, address.index));
        }
    }

    pub(super) fn labels(&mut self) -> io::Result<&mut Labels> {
        let labels = match self.labels.take() {
            Some(labels) => labels,
            None => Labels::of(self.addresses(Ipv4Addr::UNSPECIFIED.into())?),
        };
        Ok(self.labels.insert(labels))
    }

    pub(super) fn links(&mut self) -> io::Result<&[Link]> {
        Ok(known(&mut self.links, || self.netlink.links())?)
    }

    /// Returns the interfaces and routes. The routes are omitted if `spec` does not need them, because there is one for
    /// every address.
    pub(super) fn links_and_routes(&mut self, spec: &Spec) -> io::Result<(&[Link], &[Route])> {
        let links = known(&mut self.links, || self.netlink.links())?;
        if spec.interface.is_some() && spec.prefix.is_some() {
            return Ok((links, &[]));
        }
        let ip = spec.ip;
        let routes = known(&mut self.routes[usize::from(ip.is_ipv6())], || {
            let mut routes = self.netlink.routes(Family::of(ip))?;
            routes.retain(|r| r.unicast);
            Ok(routes)
        })?;
        Ok((links, routes))
    }

    /// Returns all instances of the address, including those that failed duplicate address detection. The loopback
    /// interface is skipped unless `spec` names it, because real servers behind a load balancer have the virtual IP
    /// there without serving it on the network.
    pub(super) fn all(&mut self, spec: &Spec) -> io::Result<Vec<Held>> {
        let all = self.addresses(spec.ip)?;
        let there = all[all.partition_point(|a| a.ip < spec.ip)..all.partition_point(|a| a.ip <= spec.ip)].to_vec();
        if there.is_empty() {
            return Ok(Vec::new());
        }
        let links = self.links()?;
        let only = as_listed(spec, links).interface.filter(|_| spec.is_literal());
        let held = there.into_iter().filter_map(|address| {
            let link = links.iter().find(|l| l.index == address.index)?.clone();
            Some(Held { address, link })
        });
        // An interface may have one IPv4 address with several prefix lengths.
        let prefix = spec.prefix.filter(|_| spec.is_literal() && spec.ip.is_ipv4());
        Ok(held
            .filter(|h| prefix.is_none_or(|prefix| prefix == h.address.prefix))
            .filter(|h| only.as_ref().is_none_or(|name| *name == h.link.name))
            .filter(|h| !h.link.is_loopback() || spec.interface.as_ref() == Some(&h.link.name))
            .collect())
    }

    /// Finds a usable instance of the address on this host, preferring the configured interface.
    pub fn find(&mut self, spec: &Spec) -> io::Result<Option<Held>> {
        let used = self.all(spec)?.into_iter().filter(|h| h.address.flags & DUPLICATE == 0);
        Ok(used.min_by_key(|h| spec.interface.as_ref() != Some(&h.link.name)))
    }
}
