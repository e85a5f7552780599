//! Interfaces, addresses and routes, each asked of the kernel once: a list for each of many addresses would cost the square.

use super::Held;
use super::Spec;
use crate::base::wire::route::{Address, DUPLICATE, Family, Link, Route};
use crate::sys::netlink::{NamespaceLock, Netlink};
use std::io;
use std::net::IpAddr;
use std::time::Duration;

/// Two that start at the same time must not choose the same label. It is only a label: nobody waits longer for it.
const LABEL_PATIENCE: Duration = Duration::from_millis(200);

/// Good for some milliseconds: it knows of no change but its own.
#[derive(Debug)]
pub struct Survey<'a> {
    pub(super) netlink: &'a mut Netlink,
    links: Option<Vec<Link>>,
    /// Of IPv4 and of IPv6.
    addresses: [Option<Vec<Address>>; 2],
    routes: [Option<Vec<Route>>; 2],
    alone: Option<NamespaceLock>,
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
            alone: None,
        }
    }

    /// After a change of which more follows than one address.
    pub(super) fn forget(&mut self) {
        (self.links, self.addresses, self.routes) = Default::default();
    }

    /// From now on no other program of ours sets an address.
    pub(super) fn lock(&mut self) {
        if self.alone.is_none() {
            self.alone = Some(NamespaceLock::take(LABEL_PATIENCE));
            self.forget();
        }
    }

    /// Those of the family of `ip`.
    pub(super) fn addresses(&mut self, ip: IpAddr) -> io::Result<&mut Vec<Address>> {
        known(&mut self.addresses[usize::from(ip.is_ipv6())], || {
            self.netlink.addresses(Family::of(ip))
        })
    }

    pub(super) fn links_and_routes(&mut self, ip: IpAddr) -> io::Result<(&[Link], &[Route])> {
        let links = known(&mut self.links, || self.netlink.links())?;
        let routes = known(&mut self.routes[usize::from(ip.is_ipv6())], || {
            self.netlink.routes(Family::of(ip))
        })?;
        Ok((links, routes))
    }

    /// All places where the address is, except on the loopback interface unless `spec` names that: real servers behind a load
    /// balancer have the service address there and do not serve it to the segment. Addresses which the kernel does not use
    /// because it saw another machine with them are listed too.
    pub(super) fn all(&mut self, spec: &Spec) -> io::Result<Vec<Held>> {
        let there: Vec<Address> = self
            .addresses(spec.ip)?
            .iter()
            .filter(|a| a.ip == spec.ip)
            .cloned()
            .collect();
        if there.is_empty() {
            return Ok(Vec::new());
        }
        let links = known(&mut self.links, || self.netlink.links())?;
        let held = there.into_iter().filter_map(|address| {
            let link = links.iter().find(|l| l.index == address.index)?.clone();
            Some(Held { address, link })
        });
        Ok(held
            .filter(|h| !h.link.is_loopback() || spec.interface.as_ref() == Some(&h.link.name))
            .collect())
    }

    /// Where the address is, if this machine has it and uses it. The interface it should be on comes first.
    pub fn find(&mut self, spec: &Spec) -> io::Result<Option<Held>> {
        let used = self.all(spec)?.into_iter().filter(|h| h.address.flags & DUPLICATE == 0);
        Ok(used.min_by_key(|h| spec.interface.as_ref() != Some(&h.link.name)))
    }
}
