//! Addresses: their kernel leases, and the replies to the probes of the lookout process.

use super::{ASKED, Sim, What};
use crate::model::machine::Machine;
use crate::model::plan::is_on_side_link;
use ha_base::ids::ResourceName;
use ha_base::time::{Duration, Instant};
use ha_base::wire::Mac;
use ha_conf::lease::Lease;
use ha_heartbeat_model::Event;
use ha_heartbeat_model::groups::lease::{Found, Leased};
use ha_heartbeat_model::groups::lookout::{AddressEvent, AddressRequest};
use std::net::IpAddr;

impl Sim {
    /// Every reachable node that has the address replies.
    pub(super) fn lookout(&mut self, node: usize, ask: AddressRequest) {
        let life = self.machines[node].life;
        if let AddressRequest::Watch { all, .. } = &ask {
            self.machines[node].watched.clone_from(all);
            self.report_interface(node);
        }
        let AddressRequest::Whether { number, addresses } = ask else {
            return;
        };
        self.inquiries += 1;
        let has =
            |m: &Machine, a: &String| m.powered && m.resources.iter().any(|(name, r)| name.as_str() == a && r.occupied);
        let is_attached = |node: usize| !self.net.unplugged[node] && !self.net.is_filtered(node);
        let answers = addresses.into_iter().filter_map(|a| {
            let other = (0..self.machines.len())
                .filter(|i| *i != node && is_attached(*i) && is_attached(node))
                .find(|i| self.net.best_loss(node, *i).is_some() && has(&self.machines[*i], &a))?;
            Some((a, Mac([2, 0, 0, 0, 0, other as u8])))
        });
        let answers = answers.collect();
        let seen = AddressEvent::Answered { number, answers };
        self.push(self.now + ASKED, What::Observed { node, life, seen });
    }

    /// Sets the carrier of the first network's interface, and that of the side link.
    pub(super) fn set_carrier(&mut self, node: usize, main: Option<bool>, side: Option<bool>) {
        let had_contact = (0..self.machines.len()).all(|peer| peer == node || self.net.best_loss(node, peer).is_some());
        let (net, m) = (&mut self.net, &mut self.machines[node]);
        let before = (net.unplugged[node], net.side_unplugged[node]);
        let after = (
            main.map_or(before.0, |is_up| !is_up),
            side.map_or(before.1, |is_up| !is_up),
        );
        (net.unplugged[node], net.side_unplugged[node]) = after;
        if before == (false, false) {
            m.dark_since = self.now;
        }
        // A node that has heard no peer for a while cannot know for how long they have not heard it.
        if after.0 && !had_contact {
            m.dark_since = Instant::default();
        }
        if before != after {
            self.report_interface(node);
        }
    }

    fn report_interface(&mut self, node: usize) {
        let (life, watched) = (self.machines[node].life, &self.machines[node].watched);
        let links = [
            ("eth0", self.net.unplugged[node]),
            ("eth9", self.net.side_unplugged[node]),
        ];
        let interfaces: Vec<String> = (links.iter().filter(|(_, is_dark)| *is_dark))
            .map(|(name, _)| (*name).to_owned())
            .collect();
        let stranded = |address: &String| {
            let (name, is_dark) = links[usize::from(is_on_side_link(address))];
            is_dark.then(|| (address.clone(), name.to_owned()))
        };
        let addresses: Vec<_> = watched.iter().filter_map(stranded).collect();
        let unplugged = self.net.unplugged[node] && addresses.len() == watched.len();
        let interface = |address: &String| links[usize::from(is_on_side_link(address))].0.to_owned();
        let placed = watched
            .iter()
            .map(|address| (address.clone(), interface(address)))
            .collect();
        let macs = vec![Mac([2, 0, 0, 0, 0, node as u8])];
        for seen in [
            AddressEvent::NoCarrier { interfaces },
            AddressEvent::Stranded {
                addresses,
                down: Vec::new(),
                bare: Vec::new(),
            },
            AddressEvent::Placed { addresses: placed },
            AddressEvent::Cards { macs, unplugged },
        ] {
            self.push(self.now, What::Observed { node, life, seen });
        }
    }

    /// The master renews the leases. Without a lease filter, renewal fails if less than a second is left.
    pub(super) fn renew(&mut self, node: usize, number: u64, at: Instant, addresses: Vec<Leased>) -> Event {
        let age = self.clock(node).mono - at;
        let mut found = Vec::new();
        for address in addresses {
            let name: ResourceName = address
                .to_string()
                .parse()
                .expect("addresses of the simulator are resources");
            // A failed start may have had no effect.
            let may_appear = self.machines[node].is_in_script(&name);
            let resource = self.machines[node]
                .resources
                .get(&name)
                .filter(|r| (r.occupied || r.lease.is_some()) && (r.runs || may_appear));
            let state = match resource.map(|r| r.lease) {
                Some(Some(until)) if until > self.now + Duration::from_secs(1) || self.lease_filter(node).is_some() => {
                    self.set_lease(node, &name, age);
                    Found::Renewed
                }
                Some(None) => Found::Permanent,
                Some(Some(_)) | None => Found::Gone,
            };
            found.push((address, state));
        }
        Event::Renewed { number, found }
    }

    pub(super) fn drop_now(&mut self, node: usize, addresses: &[String]) {
        for address in addresses {
            let name: ResourceName = address.parse().expect("addresses of the simulator are resources");
            if let Some(resource) = self.machines[node].resources.get_mut(&name) {
                resource.vanish();
            }
        }
        self.watch.changed();
    }

    fn lease(&self, node: usize) -> Option<Lease> {
        let m = &self.machines[node];
        self.files[&m.variant].0[node].lease().filter(|_| !m.hb3)
    }

    /// By how much the master shortens the lifetime of an address that it adds now. `None` if it refuses the start.
    pub(super) fn shortening(&self, node: usize) -> Option<Duration> {
        let Some(Lease { lifetime, .. }) = self.lease(node) else {
            return Some(Duration::ZERO);
        };
        let allowed = self.machines[node]
            .quorum
            .record
            .address_lifetime(self.clock(node).mono, lifetime);
        if allowed.is_zero() {
            None
        } else {
            Some(lifetime - allowed)
        }
    }

    /// How long an address remains after its lease filter has closed.
    pub(super) fn lease_filter(&self, node: usize) -> Option<Duration> {
        self.lease(node)
            .and_then(|lease| Some(lease.lifetime - lease.lease_filter?))
    }

    /// Starts a new lease for an address, counted from `age` ago, if its node uses leases.
    pub(super) fn set_lease(&mut self, node: usize, resource: &ResourceName, age: Duration) {
        let is_address = resource.as_str().parse::<IpAddr>().is_ok();
        let (Some(lease), true) = (self.lease(node), is_address) else {
            return;
        };
        let Some(there) = self.machines[node].resources.get_mut(resource) else {
            return;
        };
        let until = self.now + lease.served().saturating_sub(age);
        there.lease = Some(until);
        if !std::mem::replace(&mut there.occupied, true) {
            self.watch.changed();
        }
        if there
            .checked_at
            .is_none_or(|at| lease.lease_filter.is_some() && at > until)
        {
            self.watch_lease(node, resource, until);
        }
    }

    /// The kernel expires a lease 50 to 806 ms late (measured on Linux 6.18), never early. A lease filter is on time.
    pub(super) fn watch_lease(&mut self, node: usize, resource: &ResourceName, until: Instant) {
        let at = match self.lease_filter(node) {
            Some(_) => until,
            None => until + Duration::from_millis(50 + self.lateness.below(757)),
        };
        if let Some(there) = self.machines[node].resources.get_mut(resource) {
            there.checked_at = Some(at);
        }
        let resource = resource.clone();
        self.push(at, What::LeaseEnds { node, resource });
    }

    pub(super) fn lease_ends(&mut self, node: usize, name: &ResourceName) {
        // The machine may have been power-cycled meanwhile.
        let (now, lease_filter) = (self.now, self.lease_filter(node));
        let resources = &mut self.machines[node].resources;
        let Some(resource) = resources.get_mut(name).filter(|r| r.checked_at == Some(now)) else {
            return;
        };
        resource.checked_at = None;
        match (resource.lease, lease_filter) {
            (Some(until), _) if until > now => self.watch_lease(node, name, until),
            (Some(_), Some(kept)) if resource.occupied => {
                (resource.occupied, resource.lease) = (false, Some(now + kept));
                self.watch_lease(node, name, now + kept);
                self.trace
                    .note(now, Some(node), format!("the lease filter of {name} closes"));
                self.watch.changed();
            }
            (Some(_), _) => {
                resource.vanish();
                self.trace.note(now, Some(node), format!("the kernel drops {name}"));
                self.watch.changed();
            }
            (None, _) => {}
        }
    }
}
