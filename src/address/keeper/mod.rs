//! The address keeper, which holds the virtual IPs of haresources, the crm and hb_vrrp.
//!
//! It caches the addresses and follows the kernel's notifications, so that a renewal normally needs no dump. Renewing a
//! missing address would re-create it. The notifications are therefore read both before and after a renewal, and an
//! address that expired in between is removed again, because another node may own it by now.

mod guard;
mod news;
mod order;
mod schedule;

use crate::around::keep_others;
use crate::hold::seconds;
use crate::lease_filter::LeaseFilter;
use crate::{Added, Error, Held, Spec, Survey, add_in, prefix_route, remove_in};
use guard::Guard;
use ha_base::problem::EVENT;
use ha_base::sorted::Set;
use ha_base::time::{Duration, Instant};
use ha_base::wire::route::Address;
use ha_conf::lease::Lease;
use ha_sys::netlink::{Netlink, News};
use schedule::{Presence, Step, Timers};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::{fmt, io};

/// An address to renew.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Wanted {
    pub spec: Spec,
    /// Whether it gets a lease even if it was added as a permanent address, for example by a resource agent.
    pub adopt: bool,
}

/// The result of a renewal.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Renewal {
    Renewed,
    /// The address is missing, for example because its lease expired. It was not added again.
    Gone,
    /// The address has no lease.
    Permanent,
}

/// Leases that expired before they were renewed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Late {
    pub by: Duration,
    /// The duration of the renewal, if the kernel rather than the daemon was slow.
    pub kernel: Option<Duration>,
}

impl fmt::Display for Late {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "the leases of virtual IPs expired {} ms before their renewal, because ",
            self.by.as_millis()
        )?;
        match self.kernel {
            Some(took) => write!(f, "the renewal took {} ms in the kernel", took.as_millis()),
            None => f.write_str("the daemon did not run in time"),
        }
    }
}

#[derive(Debug, Default)]
struct Entry {
    /// `None` if the address is missing. Its creation time is 0 until it has been looked up.
    address: Option<Address>,
    /// The kernel's state may differ from `address`.
    is_stale: bool,
    /// The kernel has reported its deletion since it was looked up.
    was_deleted: bool,
    /// `None` unless the last renewal gave it a lease.
    timers: Option<Timers>,
}

impl Entry {
    fn presence(&self) -> Presence {
        match self.address.as_ref().map(|address| address.valid) {
            None => Presence::Missing,
            Some(None) => Presence::Permanent,
            Some(Some(_)) => Presence::Leased,
        }
    }
}

#[derive(Debug)]
pub struct Keeper {
    netlink: Netlink,
    news: News,
    entries: BTreeMap<Spec, Entry>,
    guard: Guard,
    /// The interfaces and subnets of virtual IPs from which the host's primary address was deleted.
    former_primaries: Set<(u32, (u32, u8))>,
    /// The host's addresses that have returned there as secondary addresses.
    demoted: Vec<Address>,
    /// The duration of the last renewal.
    took: Duration,
    late: Option<Late>,
}

fn entries_of(entries: &mut BTreeMap<Spec, Entry>, ip: IpAddr) -> impl Iterator<Item = (&Spec, &mut Entry)> {
    entries
        .range_mut(Spec::from(ip)..)
        .take_while(move |(spec, _)| spec.ip == ip)
}

/// Removes an address from the interface with this index, which may have been renamed since `spec` was written.
fn remove_from(survey: &mut Survey<'_>, spec: &Spec, index: Option<u32>) -> Result<Vec<Held>, Error> {
    let link = survey
        .links()?
        .iter()
        .find(|link| Some(link.index) == index && spec.interface.is_some());
    let current = Spec {
        interface: link.map(|link| link.name.clone()).or_else(|| spec.interface.clone()),
        ..spec.clone()
    };
    remove_in(survey, &current)
}

impl Keeper {
    pub fn new() -> io::Result<Self> {
        Ok(Self {
            news: News::without_leases()?,
            netlink: Netlink::open()?,
            entries: BTreeMap::new(),
            guard: Guard::default(),
            former_primaries: Set::new(),
            demoted: Vec::new(),
            took: Duration::ZERO,
            late: None,
        })
    }

    /// Sets the filter for sub-second leases. `None` removes the tables of the current one.
    pub fn set_filter(&mut self, filter: Option<LeaseFilter>) -> io::Result<()> {
        self.guard.replace(filter)
    }

    pub fn has_filter(&self) -> bool {
        self.guard.is_on()
    }

    /// Adds an address. A sub-second lease begins with the next [`Self::renew`].
    pub fn add(&mut self, survey: &mut Survey<'_>, spec: &Spec, lease: Option<Lease>) -> Result<Added, Error> {
        let added = add_in(survey, spec, lease.map(|lease| lease.lifetime))?;
        let entry = Entry {
            address: Some(added.held.address.clone()),
            timers: lease.map(|lease| Timers::new(lease, Some(ha_sys::now()))),
            ..Entry::default()
        };
        self.entries.insert(spec.clone(), entry);
        Ok(added)
    }

    /// Begins the sub-second lease of addresses that `IPaddr` has just added.
    pub fn guard(&mut self, addresses: &[IpAddr], open: Duration) {
        self.guard.open(addresses, open, Duration::ZERO);
    }

    /// Removes an address, and returns where it was.
    pub fn remove(&mut self, survey: &mut Survey<'_>, spec: &Spec) -> Result<Vec<Held>, Error> {
        let known = self.entries.remove(spec).and_then(|entry| entry.address);
        let index = known.as_ref().map(|address| address.index);
        let removed = match remove_from(survey, spec, index) {
            // The kernel cannot list its tables, but the address must not remain on two nodes.
            Err(Error::Kernel(_)) if known.is_some_and(|address| self.netlink.delete(&address).is_ok()) => Vec::new(),
            result => result?,
        };
        if entries_of(&mut self.entries, spec.ip).next().is_none() {
            self.guard.release(&[spec.ip]);
        }
        Ok(removed)
    }

    /// Stops keeping addresses that were removed or are to stay permanent.
    pub fn forget(&mut self, addresses: &[IpAddr]) {
        let sorted: Set<&IpAddr> = addresses.iter().collect();
        self.entries.retain(|spec, _| !sorted.contains(&spec.ip));
        self.guard.release(addresses);
    }

    /// Stops keeping all other addresses. Their lifetimes are left to expire.
    pub fn retain(&mut self, wanted: &[Wanted]) {
        let specs: Set<&Spec> = wanted.iter().map(|w| &w.spec).collect();
        self.entries.retain(|spec, _| specs.contains(spec));
        let ips: Set<IpAddr> = specs.iter().map(|spec| spec.ip).collect();
        let others: Vec<IpAddr> = self.guard.guarded().filter(|ip| !ips.contains(ip)).collect();
        self.guard.release(&others);
    }

    /// The addresses that were present at their last renewal.
    pub fn held(&self) -> impl Iterator<Item = &Address> {
        self.entries.values().filter_map(|entry| entry.address.as_ref())
    }

    /// Returns the longest expiry since the last call.
    pub fn take_late(&mut self) -> Option<Late> {
        self.late.take()
    }

    /// Gives the addresses a lease that begins at `since`, or makes them permanent. Missing addresses are not added.
    pub fn renew(&mut self, wanted: &[Wanted], lease: Option<Lease>, since: Instant) -> Result<Vec<Renewal>, Error> {
        self.renew_while(wanted, lease, since, |_| ())
    }

    /// `meanwhile` lets tests simulate a pause between the check and the renewal.
    pub(crate) fn renew_while(
        &mut self,
        wanted: &[Wanted],
        lease: Option<Lease>,
        since: Instant,
        meanwhile: impl Fn(&Address),
    ) -> Result<Vec<Renewal>, Error> {
        let begun = ha_sys::now();
        self.read_news()?;
        self.restore_order()?;
        self.look_up(wanted)?;
        let before: Vec<Option<Timers>> = wanted.iter().map(|w| self.entries[&w.spec].timers).collect();
        let result = self.extend(wanted, lease, since, meanwhile);
        if result.is_err() {
            for w in wanted {
                self.entries.insert(w.spec.clone(), Entry::default());
            }
        }
        let now = ha_sys::now();
        let slowest = std::mem::replace(&mut self.took, now - begun).max(self.took);
        let by = before.iter().flatten().map(|timers| timers.overdue(now)).max();
        if let Some(by) = by.filter(|by| *by > self.late.map_or(Duration::ZERO, |late| late.by)) {
            let kernel = Some(slowest).filter(|took| *took >= by);
            self.late = Some(Late { by, kernel });
        }
        result?;
        let result = |w: &Wanted| match self.entries[&w.spec].presence() {
            Presence::Missing => Renewal::Gone,
            Presence::Permanent => Renewal::Permanent,
            Presence::Leased => Renewal::Renewed,
        };
        Ok(wanted.iter().map(result).collect())
    }

    fn extend(
        &mut self,
        wanted: &[Wanted],
        lease: Option<Lease>,
        since: Instant,
        meanwhile: impl Fn(&Address),
    ) -> Result<(), Error> {
        let age = ha_sys::now() - since;
        let mut survey = Survey::new(&mut self.netlink);
        let (mut changed, mut opened) = (Vec::new(), Vec::new());
        for Wanted { spec, adopt } in wanted {
            let entry = self.entries.get_mut(spec).expect("the address was looked up earlier");
            let step = schedule::step(entry.presence(), lease, *adopt || entry.timers.is_some());
            let (Some(address), Step::Adopt(lease) | Step::Extend(lease)) = (&mut entry.address, step) else {
                entry.timers = None;
                if let (Some(address), Step::MakePermanent) = (&mut entry.address, step) {
                    address.valid = None;
                    changed.push((spec, address.clone()));
                }
                continue;
            };
            let valid = seconds(spec.ip, Some(schedule::lifetime(lease, age)))?;
            if step == Step::Adopt(lease) {
                // Without promotion, the kernel would delete the subnet's other addresses when the lease expires.
                let is_safe = |held: Held| spec.ip.is_ipv6() || keep_others(&held.link.name).is_ok();
                if !survey.find(spec)?.is_some_and(is_safe) {
                    continue;
                }
                if entry.timers.take().is_some() && !adopt {
                    log::warn!(target: EVENT, "address {spec}: another program removed its lease; restored it");
                }
                address.valid = valid;
                prefix_route::adjust(&mut survey, address, false)?;
            }
            let due = entry
                .timers
                .get_or_insert(Timers::new(lease, None))
                .advance(lease, since);
            if due.lifetime {
                address.valid = valid;
                prefix_route::yield_to_router(&mut survey, address);
                changed.push((spec, address.clone()));
            }
            opened.extend(due.filter.then_some(spec.ip));
        }
        drop(survey);
        match lease.and_then(|lease| lease.lease_filter) {
            Some(open) => self.guard.open(&opened, open, ha_sys::now() - since),
            None if self.guard.is_on() => self
                .guard
                .release(&changed.iter().map(|(spec, _)| spec.ip).collect::<Vec<_>>()),
            None => {}
        }
        changed.iter().for_each(|(_, address)| meanwhile(address));
        self.send(changed)
    }

    /// Sets the lifetimes, and deletes any address that this has re-created.
    fn send(&mut self, mut changed: Vec<(&Spec, Address)>) -> Result<(), Error> {
        if changed.is_empty() {
            return Ok(());
        }
        changed.iter_mut().for_each(|(spec, address)| spec.complete(address));
        let (specs, addresses): (Vec<&Spec>, Vec<Address>) = changed.into_iter().unzip();
        let mut sent = self.netlink.renew_many(&addresses);
        let has_failed = sent.is_err();
        self.read_news()?;
        let (mut survey, mut recreated) = (Survey::new(&mut self.netlink), Vec::new());
        for (spec, old) in specs.into_iter().zip(addresses) {
            let Some(entry) = self.entries.get_mut(spec).filter(|e| e.is_stale || has_failed) else {
                continue;
            };
            let found = survey.find(spec)?.map(|held| held.address);
            let is_known = old.created != 0 || entry.was_deleted;
            if found.as_ref().is_none_or(|new| is_known && new.created != old.created) {
                recreated.extend(found);
                *entry = Entry::default();
                // The kernel refuses an address whose interface has been deleted.
                sent = Ok(());
            }
        }
        drop(survey);
        recreated.iter().try_for_each(|address| self.netlink.delete(address))?;
        Ok(sent?)
    }
}
