//! Tracks this host's interfaces for the state machine.

use crate::machine::Interface;
use ha_base::wire::Mac;
use ha_base::wire::route::{Address, DUPLICATE, Family, Link, Reply, TENTATIVE};
use ha_sys::netlink::{Netlink, News, Notifications};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, Ipv6Addr};
use std::os::fd::BorrowedFd;

#[derive(Debug)]
pub struct Interfaces {
    netlink: Netlink,
    news: News,
    links: Vec<Link>,
    known: BTreeMap<String, Interface>,
    /// The virtual IPs, which are never used as source addresses.
    ours: BTreeSet<IpAddr>,
}

/// The changes reported by the kernel.
#[derive(Debug, Default)]
pub struct Changes {
    /// The virtual IPs that were deleted, with the interface index.
    pub gone: BTreeSet<(u32, IpAddr)>,
    /// Whether notifications were lost, so that anything may have changed.
    pub lost: bool,
    /// Whether any interface has changed.
    pub interfaces: bool,
}

impl Interfaces {
    pub fn new() -> io::Result<Self> {
        // Subscribe before the first dump, so that a concurrent change is reported twice rather than missed.
        let news = News::without_leases()?;
        Ok(Self {
            netlink: Netlink::open()?,
            news,
            links: Vec::new(),
            known: BTreeMap::new(),
            ours: BTreeSet::new(),
        })
    }

    pub fn fd(&self) -> BorrowedFd<'_> {
        self.news.fd()
    }

    pub fn link(&self, name: &str) -> Option<&Link> {
        self.links.iter().find(|l| l.name == name)
    }

    pub fn link_local(&self, name: &str) -> Option<Ipv6Addr> {
        self.known.get(name)?.link_local()
    }

    pub fn is_own(&self, mac: Mac) -> bool {
        self.links.iter().any(|l| l.mac == Some(mac))
    }

    /// Returns the host's addresses that meet a condition.
    pub fn addresses(&mut self, is_wanted: fn(&Address) -> bool) -> io::Result<BTreeSet<IpAddr>> {
        let mut all = self.netlink.addresses(Family::V4)?;
        all.extend(self.netlink.addresses(Family::V6)?);
        Ok(all.into_iter().filter(is_wanted).map(|a| a.ip).collect())
    }

    pub fn set_ours(&mut self, ours: BTreeSet<IpAddr>) {
        self.ours = ours;
    }

    pub fn refresh(&mut self) -> io::Result<BTreeMap<String, Interface>> {
        self.links = self.netlink.links()?;
        let mut found = BTreeMap::new();
        let (v4, v6) = (self.netlink.addresses(Family::V4)?, self.netlink.addresses(Family::V6)?);
        for link in &self.links {
            let all = v4.iter().chain(&v6).filter(|a| a.index == link.index);
            let usable = all.filter(|a| a.flags & (DUPLICATE | TENTATIVE) == 0 && !self.ours.contains(&a.ip));
            let interface = Interface {
                up: link.is_up() && link.is_running(),
                mac: link.mac,
                addresses: usable.map(|a| a.ip).collect(),
            };
            found.insert(link.name.clone(), interface);
        }
        self.known.clone_from(&found);
        Ok(found)
    }

    /// Reads the pending notifications.
    pub fn changes(&mut self) -> io::Result<Changes> {
        let (mut changes, mut probe) = (Changes::default(), false);
        for _ in 0..64 {
            let told = match self.news.read()? {
                Notifications::Nothing => break,
                Notifications::Lost => {
                    (probe, changes.lost) = (true, true);
                    continue;
                }
                Notifications::Of(told) => told,
            };
            for reply in told {
                match reply {
                    Reply::AddressGone(a) if self.ours.contains(&a.ip) => {
                        changes.gone.insert((a.index, a.ip));
                    }
                    // Ignore lease renewals.
                    Reply::Address(a) if self.ours.contains(&a.ip) => {}
                    Reply::AddressGone(_) | Reply::Address(_) | Reply::Link(_) | Reply::LinkGone(_) => probe = true,
                    Reply::Route(_) | Reply::Done | Reply::Ended(_) | Reply::Other => {}
                }
            }
        }
        if probe {
            let before = self.known.clone();
            changes.interfaces = self.refresh()? != before;
        }
        Ok(changes)
    }
}
