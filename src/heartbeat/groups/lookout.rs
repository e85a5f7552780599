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

use super::cables::Cables;
use super::gate::{self, Intent};
use super::group::Group;
use super::inquiry::Inquiries;
use super::manager::{GroupOrder, Groups, Phase};
use super::task::Task;
use super::tickle::Connections;
use crate::transitions::Kind;
use crate::view::Notice;
use ha_base::ids::NodeName;
use ha_base::problem::IN_STATE;
use ha_base::sorted::{Map, Set};
use ha_base::time::{Duration, Instant, Now};
use ha_base::wire::Mac;
use std::collections::VecDeque;
use std::net::{IpAddr, SocketAddr};

/// The two endpoints of a TCP connection, ours first.
pub type Ends = (SocketAddr, SocketAddr);

/// A request to the lookout process. Addresses are written as in haresources.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum AddressRequest {
    /// Watch these addresses. `held` are on this node, and `all` are in haresources. With `connections`, also report
    /// the connections to the held addresses.
    Watch {
        held: Vec<String>,
        all: Vec<String>,
        connections: bool,
    },
    /// Probe whether another host answers for these addresses. The reply is an [`AddressEvent::Answered`].
    Whether {
        number: u64,
        addresses: Vec<String>,
    },
    Announce {
        addresses: Vec<String>,
    },
    /// Log it when one of these nodes sends to a UDP port that is not among `ports`.
    Search {
        nodes: Vec<NodeName>,
        ports: Vec<u32>,
    },
    /// Send tickle ACKs, so that the clients notice that these connections are gone.
    Tickle {
        connections: Vec<Ends>,
    },
}

/// A report from the lookout process.
#[derive(Clone, PartialEq, Eq, Debug)]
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
    Dark { interfaces: Vec<String> },
    /// The haresources addresses whose interface is down or has no carrier, each with its interface. Sent when the list
    /// changes. `down` lists the interfaces that are administratively down.
    Stranded {
        addresses: Vec<(String, String)>,
        down: Vec<String>,
    },
    /// The interfaces of the haresources addresses. Sent when the list changes. `unplugged` means that none has a
    /// carrier.
    Cards { macs: Vec<Mac>, unplugged: bool },
    /// The established connections to the held addresses. Sent when the list changes.
    Connections { connections: Vec<Ends> },
}

/// This many losses within `LOSSES_WITHIN` mean that something on this machine is removing the address.
const MOST_LOSSES: usize = 5;
const LOSSES_WITHIN: Duration = Duration::from_secs(60);
/// The delay before restoring such an address if there is no failover target.
const AGAIN_EVERY: Duration = Duration::from_secs(1);
/// The interval between log lines about another host that claims an address.
const SAY_EVERY: Duration = Duration::from_secs(1);
/// The interval between such events in `cl_status`.
const NOTE_EVERY: Duration = Duration::from_secs(60);
/// The interval between probes that check whether the other host still has the address.
const DOUBT_EVERY: Duration = Duration::from_secs(5);
/// The number of that probe. Nothing waits for its result.
pub const DOUBT: u64 = 0;
/// If the other host sends no announcement for this long, it is assumed to have released the address.
const CLAIMED_FOR: Duration = Duration::from_secs(15);
/// How long the status shows such an announcement. A claim that persists is renewed after each [`DOUBT_EVERY`].
const CLAIM_SHOWN_FOR: Duration = Duration::from_secs(8);

#[derive(Debug, Default)]
struct Claimed {
    said_at: Option<Instant>,
    noted_at: Option<Instant>,
    /// Announcements that were not logged yet.
    times: u64,
    /// The first and last announcement, with the host and the interface.
    seen: Option<Seen>,
}

#[derive(Debug)]
struct Seen {
    first: Instant,
    last: Instant,
    mac: Mac,
    /// ` (eth0)`
    place: String,
}

impl Claimed {
    fn saw(&mut self, now: Instant, mac: Mac, interface: Option<&str>) {
        let before = self.seen.take().filter(|s| now - s.last <= CLAIMED_FOR);
        let place = interface.map(|name| format!(" ({name})"));
        self.seen = Some(Seen {
            first: before.as_ref().map_or(now, |s| s.first),
            last: now,
            mac,
            place: place.or(before.map(|s| s.place)).unwrap_or_default(),
        });
    }
}

#[derive(Debug, Default)]
pub(super) struct Lookout {
    /// The last [`AddressRequest::Watch`].
    told: Option<(Vec<String>, Vec<String>, bool)>,
    /// The MAC addresses from the last [`AddressEvent::Cards`], separated by spaces.
    pub macs: String,
    pub unplugged: bool,
    /// The addresses of the crm on this node. They are announced and defended like those of the groups.
    of_clients: Vec<String>,
    pub inquiries: Inquiries,
    pub connections: Connections,
    /// Addresses that have disappeared and have not been restored yet.
    lost: Set<String>,
    /// For each group, the times of its recent address losses.
    losses: Map<String, VecDeque<Instant>>,
    /// For each group, when an address was last restored.
    set_at: Map<String, Instant>,
    claimed: Map<String, Claimed>,
    /// Addresses that another host answered for at takeover, and when to probe them again.
    doubted: Map<String, Instant>,
    pub cables: Cables,
    /// Announce all addresses once this node is sure that it owns them.
    announce: bool,
    counts: Counts,
}

#[derive(Debug, Default)]
struct Counts {
    lost: u64,
    restored: u64,
    foreign: u64,
}

impl Groups {
    /// Handles an event from the lookout process.
    pub fn sighted(&mut self, now: Now, seen: AddressEvent) {
        self.set_time(now);
        self.touch();
        match seen {
            AddressEvent::Began => {
                self.lookout.told = None;
            }
            AddressEvent::Answered { number: DOUBT, answers } => {
                for (address, mac) in answers {
                    self.lookout
                        .claimed
                        .entry(address)
                        .or_default()
                        .saw(now.mono, mac, None);
                }
            }
            AddressEvent::Answered { number, answers } => self.answered(number, answers),
            AddressEvent::Lost { address } => self.address_lost(address),
            AddressEvent::Foreign {
                address,
                mac,
                interface,
                times,
            } => self.address_claimed(&address, mac, &interface, times),
            AddressEvent::LinkUp { interface } => {
                log::info!("interface {interface} is up again; announcing the virtual IPs");
                self.lookout.announce = true;
                let may_be_on_it = |address: &str| {
                    address.split('/').nth(2).is_none_or(|name| {
                        name.starts_with(|c: char| c.is_ascii_digit()) || name.split(':').next() == Some(&interface)
                    })
                };
                for group in &mut self.groups {
                    let is_affected = group.addresses_set().any(may_be_on_it);
                    group.link_returned |= is_affected;
                }
            }
            AddressEvent::NewMac { interface } => {
                log::info!("interface {interface}: its MAC address has changed; announcing the virtual IPs");
                self.lookout.announce = true;
            }
            AddressEvent::Dark { interfaces } => self.lookout.cables.set_dark(now.mono, interfaces),
            AddressEvent::Stranded { addresses, down } => self.lookout.cables.set_stranded(now.mono, addresses, down),
            AddressEvent::Cards { macs, unplugged } => {
                self.lookout.macs = macs.iter().map(Mac::to_string).collect::<Vec<_>>().join(" ");
                self.lookout.unplugged = unplugged;
            }
            AddressEvent::Connections { connections } => self.connections_seen(connections),
        }
    }

    pub(super) fn watch_for_clients(&mut self, addresses: &[IpAddr]) {
        let addresses: Vec<String> = addresses.iter().map(IpAddr::to_string).collect();
        if addresses != self.lookout.of_clients {
            self.lookout.of_clients = addresses;
            self.touch();
        }
    }

    /// Announces all held addresses, since another machine may have announced them.
    pub(super) fn announce_all(&mut self) {
        self.lookout.announce = true;
    }

    /// Whether every live peer has reported its groups, or has had time to. A group that no peer claims is then ours.
    fn is_sure(&self) -> bool {
        self.phase == Phase::Serving
            && !self.is_withdrawn()
            && self.peers.values().all(|p| !p.alive || self.is_known(p))
    }

    /// The group that has this address up.
    fn group_with(&self, address: &str) -> Option<usize> {
        self.groups.iter().position(|g| g.addresses_set().any(|a| a == address))
    }

    pub(super) fn check_addresses(&mut self) {
        self.tell_lookout();
        for address in std::mem::take(&mut self.lookout.lost) {
            self.set_lost_again(address);
        }
        for i in 0..self.groups.len() {
            if self.groups[i].link_returned
                && let Ok(permit) = gate::permit(self, &self.groups[i], Intent::Restore)
            {
                self.groups[i].check_after_link_returned(permit, &mut self.scripts);
            }
        }
        if !self.is_sure() {
            return;
        }
        self.ask_about_doubted();
        if std::mem::take(&mut self.lookout.announce) {
            let free = self.groups.iter().filter(|g| g.is_running() && !g.place.contested);
            let mut addresses: Vec<String> = free.flat_map(Group::addresses_set).map(str::to_owned).collect();
            addresses.extend_from_slice(&self.lookout.of_clients);
            if !addresses.is_empty() {
                let ask = AddressRequest::Announce { addresses };
                self.orders.push(GroupOrder::Do(Task::Lookout { ask }));
            }
        }
    }

    /// Schedules probes for an address that was taken over although another host answered. That host may never send an
    /// announcement.
    pub(super) fn doubt(&mut self, answers: &[(String, Mac)]) {
        let now = self.clock.now();
        for (address, mac) in answers {
            self.lookout
                .claimed
                .entry(address.clone())
                .or_default()
                .saw(now, *mac, None);
            self.lookout.doubted.insert(address.clone(), now + DOUBT_EVERY);
        }
    }

    fn ask_about_doubted(&mut self) {
        let now = self.clock.now();
        let claimed = &self.lookout.claimed;
        let is_ours = |address: &String| {
            self.groups
                .iter()
                .any(|g| g.is_wanted_here() && g.addresses().any(|a| a == address))
        };
        let lasts = |address: &String| {
            let seen = claimed.get(address).and_then(|c| c.seen.as_ref());
            seen.is_some_and(|s| now - s.last <= CLAIMED_FOR)
        };
        let kept: Vec<String> = self
            .lookout
            .doubted
            .keys()
            .filter(|a| lasts(a) && is_ours(a))
            .cloned()
            .collect();
        self.lookout.doubted.retain(|address, _| kept.contains(address));
        let due = self
            .lookout
            .doubted
            .iter_mut()
            .filter(|(_, at)| self.clock.has_passed(**at));
        let addresses: Vec<String> = due
            .map(|(address, at)| {
                *at = now + DOUBT_EVERY;
                address.clone()
            })
            .collect();
        if !addresses.is_empty() {
            let ask = AddressRequest::Whether {
                number: DOUBT,
                addresses,
            };
            self.orders.push(GroupOrder::Do(Task::Lookout { ask }));
        }
    }

    fn tell_lookout(&mut self) {
        let of_clients = || self.lookout.of_clients.iter().map(String::as_str);
        let held = || self.groups.iter().flat_map(Group::addresses_set).chain(of_clients());
        let all = || self.groups.iter().flat_map(Group::addresses);
        let connections = self.lookout.connections.wanted();
        if self
            .lookout
            .told
            .as_ref()
            .is_some_and(|told| held().eq(&told.0) && all().eq(&told.1) && connections == told.2)
        {
            return;
        }
        let held: Vec<String> = held().map(str::to_owned).collect();
        let all: Vec<String> = all().map(str::to_owned).collect();
        self.lookout.told = Some((held.clone(), all.clone(), connections));
        self.lookout.lost.retain(|a| held.contains(a));
        let doubted = &self.lookout.doubted;
        self.lookout
            .claimed
            .retain(|a, _| held.contains(a) || doubted.contains_key(a));
        let ask = AddressRequest::Watch { held, all, connections };
        self.orders.push(GroupOrder::Do(Task::Lookout { ask }));
    }

    /// Records that an address has disappeared from this node. Both the lookout and the master process detect this, and
    /// the first report counts.
    pub(super) fn address_lost(&mut self, address: String) {
        // An address that is being stopped is expected to disappear, and one that is being started has yet to appear.
        let Some(i) = self.group_with(&address) else {
            return;
        };
        let now = self.clock.now();
        // The lookout process repeats a loss when it gets a new list. After a stall, we removed the address ourselves.
        if self.lookout.lost.contains(&address) || self.is_withdrawn() {
            return;
        }
        self.lookout.counts.lost += 1;
        let losses = self.lookout.losses.entry(self.groups[i].key().to_string()).or_default();
        losses.push_back(now);
        while losses.len() > MOST_LOSSES + 1 || losses.front().is_some_and(|at| now - *at > LOSSES_WITHIN) {
            losses.pop_front();
        }
        let key = self.groups[i].key().clone();
        self.note(
            true,
            Kind::Group,
            &key,
            format!("its address {address} was removed from this node"),
        );
        self.lookout.lost.insert(address);
    }

    fn set_lost_again(&mut self, address: String) {
        let now = self.clock.now();
        let Some(i) = self.group_with(&address) else { return };
        let Ok(permit) = gate::permit(self, &self.groups[i], Intent::Restore) else {
            self.lookout.lost.insert(address);
            return;
        };
        let key = self.groups[i].key().to_string();
        let losses = self.lookout.losses.entry(key.clone()).or_default();
        if losses.len() > MOST_LOSSES {
            let set_at = self.lookout.set_at.get(&key).copied();
            if self.other_node_for(self.groups[i].key()).is_some() {
                self.lookout.losses.remove(&key);
                self.hand_over_lost(i, &address);
            } else if set_at.is_some_and(|at| !self.clock.has_passed(at + AGAIN_EVERY)) {
                self.lookout.lost.insert(address);
                return;
            }
        }
        if self.groups[i].is_idle() {
            self.lookout.set_at.insert(key, now);
            self.groups[i].restore(permit, &mut self.scripts, &address);
        } else {
            // The group's scripts are running. The address is restored afterwards.
            self.lookout.lost.insert(address);
        }
    }

    /// Hands the group over to another node. Until then, its address is restored here.
    fn hand_over_lost(&mut self, i: usize, address: &str) {
        let key = self.groups[i].key().clone();
        log::error!(
            "CRIT: group {key}: its address {address} was removed from this node more than {MOST_LOSSES} times in {} \
             s; failing over. Check what else manages addresses on this node",
            LOSSES_WITHIN.as_secs()
        );
        let (set, all) = self.whole_set(i);
        // Heartbeat 3.0.6 takes whole sets only.
        let hb3 = self.peers.values().any(|p| p.can_serve() && p.is_hb3());
        let keys = if hb3 { all } else { vec![key] };
        self.request(set, keys, None, None, "its address keeps being removed from this node");
    }

    fn address_claimed(&mut self, address: &str, mac: Mac, interface: &str, times: u64) {
        let now = self.clock.now();
        // The lookout process may not know yet that we have handed the address over.
        let of_client = self.lookout.of_clients.iter().any(|a| a == address);
        if !of_client && self.group_with(address).is_none() {
            return;
        }
        self.lookout.counts.foreign += times;
        let claimed = self.lookout.claimed.entry(address.to_owned()).or_default();
        claimed.times = claimed.times.saturating_add(times);
        claimed.saw(now, mac, Some(interface));
        let due = |at: Option<Instant>, every| at.is_none_or(|at| now - at >= every);
        let (say, note) = (due(claimed.said_at, SAY_EVERY), due(claimed.noted_at, NOTE_EVERY));
        let times = claimed.times;
        if say {
            claimed.said_at = Some(now);
            claimed.times = 0;
        }
        if note {
            claimed.noted_at = Some(now);
        }
        let sure = self.is_sure();
        let owner = self
            .group_with(address)
            .filter(|i| sure && !self.groups[*i].place.contested);
        // Only the host that had the address first answers each announcement, because clients would flap if both did.
        // The crm does not record who was first, so its addresses are defended only once a minute.
        let answers = owner.is_some() && !self.lookout.doubted.contains_key(address) || of_client && sure && note;
        if say {
            let what = if answers { "; announcing it as ours" } else { "" };
            log::error!(
                target: IN_STATE, "CRIT: address {address}: also claimed by MAC address {mac} on {interface} \
                 (claims: {times}){what}"
            );
        }
        if let Some(i) = owner.filter(|_| note) {
            let key = self.groups[i].key().clone();
            self.note(
                true,
                Kind::Group,
                &key,
                format!("the host with MAC address {mac} claims {address}"),
            );
        }
        if answers {
            let addresses = vec![address.to_owned()];
            let ask = AddressRequest::Announce { addresses };
            self.orders.push(GroupOrder::Do(Task::Lookout { ask }));
        }
    }

    /// The held addresses that another host claims.
    pub fn claimed_elsewhere(&self, now: Instant) -> Vec<Notice> {
        let claimed = self.lookout.claimed.iter();
        let seen = claimed.filter_map(|(address, c)| Some((address, c.seen.as_ref()?)));
        seen.filter(|(_, s)| now - s.last <= CLAIM_SHOWN_FOR)
            .map(|(address, s)| Notice {
                bad: true,
                text: format!(
                    "address {address} is also in use on another host, with MAC address {}{}; remove it from that host",
                    s.mac, s.place
                ),
                since: Some(now - s.first),
            })
            .collect()
    }

    pub(super) fn address_restored(&mut self) {
        self.lookout.counts.restored += 1;
    }

    pub fn lookout_counts(&self) -> impl Iterator<Item = (&'static str, u64)> {
        [
            ("addresses_lost", self.lookout.counts.lost),
            ("addresses_restored", self.lookout.counts.restored),
            ("foreign_announcements", self.lookout.counts.foreign),
            ("answered_takeovers", self.lookout.inquiries.taken),
        ]
        .into_iter()
    }
}
