//! Reactions to what the lookout process observes about our virtual IPs, locally and on the network.
//!
//! The lookout process (`heartbeat::process::lookout`) monitors the kernel and the network segment, and sends probes
//! and announcements, but makes no decisions. It reports with an [`AddressEvent`], and is instructed with an
//! [`AddressRequest`].
//!
//! * An address that disappears from this node is restored immediately. The same applies if the master finds it missing
//!   during a lease renewal (`lease`).
//! * An address that another host may have announced is announced again: after such an announcement, after a link
//!   failure, and after a peer or this node has been absent.
//! * A group whose address is removed repeatedly fails over to another node.
//!
//! This node acts only while it is sure that it owns the group, which requires that every live peer has reported its
//! groups.

use super::addresses::duplicates::{Announcement, RECHECK};
use super::addresses::losses::{LOSSES_WITHIN, MOST_LOSSES};
use super::gate::{self, Intent};
use super::manager::Groups;
use super::selection::candidates;
use super::state::cluster::{Cluster, Phase};
use super::state::disks::Lag;
use super::state::families;
use super::state::fitness::Fitness;
use super::state::group::{DueCheck, Group};
use super::state::task::Task;
use ha_base::record;
use ha_base::time::Now;
use ha_base::wire::Mac;
use ha_conf::haresources::AddressFields;
use std::net::IpAddr;

pub use super::state::task::{AddressRequest, Ends};

record! {
    /// A report from the lookout process.
    pub enum AddressEvent {
        /// The lookout process has just started, and is not watching anything yet.
        Began,
        /// The host that answered for each address. Unanswered addresses are omitted.
        Answered { number: u64, answers: Vec<(String, Mac)> },
        /// A held address has disappeared from this node.
        Lost { address: String },
        /// Another host claims a held address. `times` counts its announcements since the last such event.
        Foreign {
            address: String,
            mac: Mac,
            interface: String,
            times: u64,
        },
        /// An interface with a held address is up again.
        LinkUp { interface: String },
        /// The interface's MAC address has changed, as can happen when a bridge or bond gains a port.
        NewMac { interface: String },
        /// The interfaces that are up but have no carrier. Sent when the list changes.
        NoCarrier { interfaces: Vec<String> },
        /// The haresources addresses whose interface cannot serve them, each with its interface. Sent when the list changes.
        /// `down` lists the interfaces that are administratively down, and `bare` those that have lost the node's own address.
        /// The others have no carrier.
        Stranded {
            addresses: Vec<(String, String)>,
            down: Vec<String>,
            bare: Vec<String>,
        },
        /// Each haresources address with its interface. Sent when the list changes.
        Placed { addresses: Vec<(String, String)> },
        /// The interfaces of the haresources addresses. Sent when the list changes. `unplugged` means that none has a
        /// carrier.
        Cards { macs: Vec<Mac>, unplugged: bool },
        /// The established connections to the held addresses. Sent when the list changes.
        Connections { connections: Vec<Ends> },
    }
}

/// What the lookout process has been asked to watch and to announce.
#[derive(Debug, Default)]
pub(super) struct Lookout {
    /// The last [`AddressRequest::Watch`].
    watched: Option<(Vec<String>, Vec<String>, bool)>,
    /// The addresses of the crm on this node. They are announced and defended like those of the groups.
    of_clients: Vec<String>,
    /// Announce all addresses once this node is sure that it owns them.
    must_announce: bool,
}

impl Lookout {
    pub fn set_client_addresses(&mut self, cluster: &mut Cluster, addresses: &[IpAddr]) {
        let addresses: Vec<String> = addresses.iter().map(IpAddr::to_string).collect();
        if addresses != self.of_clients {
            self.of_clients = addresses;
            cluster.touch();
        }
    }

    /// Announces all held addresses, since another machine may have announced them.
    pub fn announce_all(&mut self) {
        self.must_announce = true;
    }

    fn announce_if_due(&mut self, cluster: &mut Cluster) {
        if !std::mem::take(&mut self.must_announce) {
            return;
        }
        let free = cluster.groups.iter().filter(|g| g.is_running() && !g.place.contested);
        let mut addresses: Vec<String> = free.flat_map(Group::addresses_set).map(str::to_owned).collect();
        addresses.extend_from_slice(&self.of_clients);
        if !addresses.is_empty() {
            let ask = AddressRequest::Announce { addresses };
            cluster.task(Task::Lookout { ask });
        }
    }

    /// Tells the lookout process what to watch, if that has changed. Returns the held addresses in that case.
    fn watch(&mut self, cluster: &mut Cluster, connections: bool) -> Option<&[String]> {
        let of_clients = || self.of_clients.iter().map(String::as_str);
        let held = || cluster.groups.iter().flat_map(Group::addresses_set).chain(of_clients());
        let all = || cluster.groups.iter().flat_map(Group::addresses);
        if (self.watched.as_ref()).is_some_and(|old| held().eq(&old.0) && all().eq(&old.1) && connections == old.2) {
            return None;
        }
        let held: Vec<String> = held().map(str::to_owned).collect();
        let all: Vec<String> = all().map(str::to_owned).collect();
        let watched = self.watched.insert((held.clone(), all.clone(), connections));
        let ask = AddressRequest::Watch { held, all, connections };
        cluster.task(Task::Lookout { ask });
        Some(&watched.0)
    }
}

impl Groups {
    /// Handles an event from the lookout process.
    pub fn observed(&mut self, now: Now, seen: AddressEvent) {
        self.cluster.set_time(now);
        self.cluster.touch();
        match seen {
            AddressEvent::Began => self.lookout.watched = None,
            AddressEvent::Answered {
                number: RECHECK,
                answers,
            } => self.duplicates.answered(now.mono, &answers),
            AddressEvent::Answered { number, answers } => self.inquiries.answered(&mut self.cluster, number, answers),
            AddressEvent::Lost { address } => self.address_lost(address),
            AddressEvent::Foreign {
                address,
                mac,
                interface,
                times,
            } => {
                let (of_client, sure) = (self.lookout.of_clients.contains(&address), self.is_sure());
                // The lookout process may not know yet that we have handed the address over.
                if of_client || self.cluster.group_with(&address).is_some() {
                    self.counts.foreign_announcements += times;
                    let announcement = Announcement {
                        address,
                        mac,
                        interface,
                        times,
                    };
                    self.duplicates
                        .announced(&mut self.cluster, &announcement, of_client, sure);
                }
            }
            AddressEvent::LinkUp { interface } => {
                log::info!("interface {interface} is up again; announcing the virtual IPs");
                self.lookout.announce_all();
                let may_be_on_it =
                    |address: &str| AddressFields::of(address).device().is_none_or(|name| name == interface);
                for group in &mut self.cluster.groups {
                    if group.addresses_set().any(may_be_on_it) {
                        group.plan_check(DueCheck::AfterLinkReturned);
                    }
                }
            }
            AddressEvent::NewMac { interface } => {
                log::info!("interface {interface}: its MAC address has changed; announcing the virtual IPs");
                self.lookout.announce_all();
            }
            AddressEvent::NoCarrier { interfaces } => self.cables.set_without_carrier(now.mono, interfaces),
            AddressEvent::Stranded { addresses, down, bare } => {
                self.cables.set_stranded(now.mono, addresses, down, bare)
            }
            AddressEvent::Placed { addresses } => self.cables.set_interfaces(now.mono, addresses),
            AddressEvent::Cards { macs, unplugged } => self.cables.set_cards(&macs, unplugged),
            AddressEvent::Connections { connections } => self.connections.seen(connections),
        }
    }

    /// Whether every live peer has reported its groups, or has had time to. A group that no peer claims is then ours.
    fn is_sure(&self) -> bool {
        self.cluster.phase == Phase::Serving
            && !self.is_withdrawn()
            && self
                .cluster
                .peers
                .values()
                .all(|p| !p.alive || self.cluster.is_known(p))
    }

    pub(super) fn address_lost(&mut self, address: String) {
        // After a stall, we removed the address ourselves.
        if !self.is_withdrawn() && self.losses.record(&mut self.cluster, address) {
            self.counts.addresses_lost += 1;
        }
    }

    pub(super) fn check_addresses(&mut self) {
        if let Some(held) = self.lookout.watch(&mut self.cluster, self.connections.is_on()) {
            self.duplicates.retain(held);
        }
        for address in self.losses.missing(&self.cluster) {
            self.restore(&address);
        }
        for i in 0..self.cluster.groups.len() {
            if self.cluster.groups[i].is_check_due(&self.cluster.clock)
                && let Ok(permit) = gate::permit(self, &self.cluster.groups[i], Intent::Restore)
            {
                self.cluster.groups[i].run_due_check(permit, &mut self.cluster.scripts);
            }
        }
        if self.is_sure() {
            self.duplicates.recheck(&mut self.cluster);
            self.lookout.announce_if_due(&mut self.cluster);
        }
    }

    fn restore(&mut self, address: &String) {
        let Some(i) = self.cluster.group_with(address) else {
            return;
        };
        let group = &self.cluster.groups[i];
        let Ok(permit) = gate::permit(self, group, Intent::Restore) else {
            return;
        };
        if self.losses.are_frequent(address) && !group.is_blocked() {
            self.hand_over_lost(i, address);
        }
        // If the group's scripts are running, the address is restored afterwards.
        if !self.losses.must_pause(&self.cluster.clock, address) && !self.cluster.groups[i].has_work() {
            self.losses.restoring(self.cluster.clock.now(), address);
            self.cluster.groups[i].restore(permit, &mut self.cluster.scripts, address);
        }
    }

    /// Hands the group and its siblings over if there is a taker. Until then, the address is restored here.
    fn hand_over_lost(&mut self, i: usize, address: &String) {
        let family = families::family_of(&self.cluster, &self.cluster.groups[i]);
        let held = families::members(&self.cluster, &family).filter(|g| g.is_wanted_here());
        let held: Vec<&Group> = held.collect();
        if candidates::successor(&self.cluster, &held, Fitness::Ready, Lag::Dependent).is_none() {
            return;
        }
        let keys = held.iter().map(|g| g.key().clone()).collect();
        self.losses.forget(address);
        let key = self.cluster.groups[i].key().clone();
        log::error!(
            "CRIT: group {key}: its address {address} was removed from this node more than {MOST_LOSSES} times in {} \
             s; failing over. Check what else manages addresses on this node",
            LOSSES_WITHIN.as_secs()
        );
        self.moves.give(
            &mut self.cluster,
            keys,
            None,
            Lag::Dependent,
            "its address keeps being removed from this node",
        );
    }
}
