//! Adds, renews and removes the virtual IPs on this host.

use crate::conf::{Address, Config};
use crate::machine::lease;
use ha_address::keeper::Late;
use ha_address::lease_filter::{LeaseFilter, term};
use ha_address::{Added, Error, Keeper, Renewal, Spec, Style, Survey, Wanted};
use ha_base::problem::{Condition, EVENT};
use ha_base::sorted::Set;
use ha_base::time::{Duration, Instant};
use ha_base::wire::lease_filter::Term;
use ha_base::wire::route;
use ha_conf::lease::Lease;
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::net::IpAddr;
use std::path::Path;

/// Leases are disabled after this many late renewals within [`LATE_WITHIN`].
const MOST_LATE: usize = 3;
const LATE_WITHIN: Duration = Duration::from_secs(60);
/// Behind a lease filter, an address lifetime is this much longer, so that it is renewed only once a second.
const BEHIND_FILTER: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub struct Addresses {
    keeper: Keeper,
    /// The addresses that this process has added as a master, and the leases that their instances ask for.
    served: BTreeMap<Address, Lease>,
    leasing: bool,
    /// The name of the lease filter's tables.
    table: String,
    terms: Set<Term>,
    /// When leases were recently found to have expired.
    late: Vec<Instant>,
    /// The static addresses that hb_vrrp added.
    fixed: Set<IpAddr>,
    /// The addresses for which a failure has already been logged.
    refused: Set<Address>,
}

fn wanted(a: &Address) -> Wanted {
    let spec = spec(a);
    Wanted { spec, adopt: true }
}

fn spec(a: &Address) -> Spec {
    Spec {
        ip: a.ip,
        prefix: Some(a.prefix),
        interface: a.interface.clone(),
        broadcast: a.broadcast,
        label: a.label.clone(),
        style: Style::Literal(a.extras),
    }
}

impl Addresses {
    /// `fixed` contains the static addresses left by a killed process.
    pub fn new(leasing: bool, file: &Path, fixed: Set<IpAddr>) -> io::Result<Self> {
        // Several daemons may run on one host, each with its own file.
        let mut hasher = DefaultHasher::new();
        file.hash(&mut hasher);
        Ok(Self {
            keeper: Keeper::new()?,
            served: BTreeMap::new(),
            leasing,
            table: format!("hb_vrrp_{:08x}", hasher.finish() as u32),
            terms: Set::new(),
            late: Vec::new(),
            fixed,
            refused: Set::new(),
        })
    }

    /// Creates or removes the lease filter, as the instances require.
    pub fn follow(&mut self, config: &Config) {
        let leases = config.instances.iter().map(lease).filter(|_| self.leasing);
        let terms = leases.filter_map(|l| Some(term(l.lease_filter?, l.lifetime + BEHIND_FILTER)));
        let terms: Set<Term> = terms.collect();
        if terms.is_empty() {
            self.remove_filter();
        } else if terms != self.terms {
            let built =
                LeaseFilter::build(&self.table, terms.iter().map(|term| vec![*term]).collect()).inspect_err(|e| {
                    log::warn!("cannot use nftables ({e}); virtual IPs will outlive a killed hb_vrrp by 2 s or more");
                });
            let _ = self.keeper.set_filter(built.ok());
        }
        self.terms = terms;
    }

    pub fn remove_filter(&mut self) {
        // If this fails, the elements expire by themselves.
        let _ = self.keeper.set_filter(None);
    }

    /// Returns the lease that can be provided in place of the wanted one.
    fn granted(&self, wanted: Lease) -> Option<Lease> {
        self.leasing
            .then(|| match wanted.lease_filter.filter(|_| self.keeper.has_filter()) {
                Some(_) => Lease {
                    lifetime: wanted.lifetime + BEHIND_FILTER,
                    ..wanted
                },
                None => Lease {
                    lease_filter: None,
                    ..wanted
                },
            })
    }

    /// Renews the leases of all `addresses`. Adds those that are missing, and returns them.
    pub fn serve(&mut self, survey: &mut Survey<'_>, addresses: &[Address], lease: Lease) -> Vec<Address> {
        for a in addresses {
            self.served.get_mut(a).into_iter().for_each(|old| *old = lease);
        }
        if self.renew(addresses) {
            return Vec::new();
        }
        let mut fresh = Vec::new();
        for a in addresses {
            if self.served.contains_key(a) {
                continue;
            }
            let result = self.keeper.add(survey, &spec(a), self.granted(lease));
            if let Some(is_fresh) = self.report(a, result) {
                self.served.insert(a.clone(), lease);
                fresh.extend(is_fresh.then(|| a.clone()));
            }
        }
        self.renew(addresses);
        fresh
    }

    /// Logs the result of adding an address. If it succeeded, returns whether the address is new.
    fn report(&mut self, a: &Address, result: Result<Added, Error>) -> Option<bool> {
        match result {
            Ok(added) => {
                self.forget_refusal(a);
                if added.fresh {
                    log::info!("address {} set on {}", a.ip, added.held.link.name);
                }
                Some(added.fresh)
            }
            Err(e) => {
                if self.refused.insert(a.clone()) {
                    let target = Condition::AddressNotSet.raise(&a.ip.to_string());
                    log::error!(target: &target, "cannot add address {}: {e}", a.ip);
                }
                None
            }
        }
    }

    fn forget_refusal(&mut self, a: &Address) {
        if self.refused.remove(a) {
            Condition::AddressNotSet.clear(&a.ip.to_string());
        }
    }

    /// Renews addresses of one instance. Returns false if one of them needs [`Self::serve`].
    pub fn renew(&mut self, addresses: &[Address]) -> bool {
        let served: Vec<&Address> = addresses.iter().filter(|a| self.served.contains_key(a)).collect();
        let Some(lease) = served.first().map(|a| self.granted(self.served[a])) else {
            return addresses.is_empty();
        };
        let all: Vec<Wanted> = served.iter().copied().map(wanted).collect();
        // After an error, adding the addresses again logs the cause.
        let results = self.keeper.renew(&all, lease, ha_sys::now());
        let results = results.unwrap_or_else(|_| vec![Renewal::Gone; all.len()]);
        let mut is_complete = served.len() == addresses.len();
        for (a, _) in served.into_iter().zip(results).filter(|(_, r)| *r == Renewal::Gone) {
            self.served.remove(a);
            is_complete = false;
        }
        if let Some(late) = self.keeper.take_late() {
            self.note_late(late);
        }
        is_complete
    }

    /// A host that repeatedly cannot renew in time is better off without leases.
    fn note_late(&mut self, late: Late) {
        let now = ha_sys::now();
        // All instances notice the same delay.
        if self.late.last().is_some_and(|at| now - *at < Duration::from_secs(1)) {
            return;
        }
        self.late.retain(|at| now - *at < LATE_WITHIN);
        self.late.push(now);
        log::warn!(target: EVENT, "{late}");
        if self.late.len() >= MOST_LATE && std::mem::take(&mut self.leasing) {
            log::error!(
                target: &Condition::NoLeases.raise(""),
                "leases expired {MOST_LATE} times within a minute; virtual IPs are permanent until hb_vrrp is \
                 restarted. Set vrrp_rt_priority, or increase advert_int"
            );
            self.remove_filter();
        }
    }

    /// Updates the static addresses, which have no lease.
    pub fn fix(&mut self, survey: &mut Survey<'_>, before: &[Address], after: &[Address]) {
        let mut gone: Vec<Address> = before.iter().filter(|a| !after.contains(a)).cloned().collect();
        gone.retain(|a| self.fixed.contains(&a.ip));
        self.withdraw(survey, &gone);
        self.fixed
            .retain(|ip| gone.iter().all(|a| a.ip != *ip) || after.iter().any(|a| a.ip == *ip));
        for a in after.iter().filter(|a| !before.contains(a)) {
            if self.report(a, ha_address::add_in(survey, &spec(a), None)) == Some(true) {
                self.fixed.insert(a.ip);
            }
        }
    }

    /// The static and virtual addresses that hb_vrrp has added.
    pub fn added(&self) -> Set<IpAddr> {
        self.fixed.iter().copied().chain(self.held().map(|a| a.ip)).collect()
    }

    /// Removes the addresses in reverse order, so that the kernel need not promote secondary addresses.
    pub fn withdraw(&mut self, survey: &mut Survey<'_>, addresses: &[Address]) {
        for a in addresses.iter().rev() {
            self.served.remove(a);
            self.forget_refusal(a);
            match self.keeper.remove(survey, &spec(a)) {
                Ok(held) if held.is_empty() => {}
                Ok(_) => log::info!("address {} removed", a.ip),
                Err(e) => log::error!("cannot remove address {}: {e}", a.ip),
            }
        }
    }

    /// Makes the addresses permanent, so that they remain after hb_vrrp exits.
    pub fn keep(&mut self, addresses: &[Address]) {
        let all: Vec<Wanted> = addresses.iter().map(wanted).collect();
        if let Err(e) = self.keeper.renew(&all, None, ha_sys::now()) {
            log::error!("cannot maintain the addresses: {e}");
        }
    }

    /// Returns the addresses that this process serves as a master.
    pub fn held(&self) -> impl Iterator<Item = &route::Address> {
        self.keeper.held()
    }
}
