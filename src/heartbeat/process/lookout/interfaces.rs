//! The current interfaces and addresses of this machine, and changes to those that we watch.

use super::own_addresses::OwnAddresses;
use crate::groups::lookout::AddressEvent;
use ha_address::place::find_interface;
use ha_address::{Spec, as_listed};
use ha_base::sorted::{self, Map, Set};
use ha_base::wire::Mac;
use ha_base::wire::route::{Address, DUPLICATE, Family, Link, Reply};
use ha_sys::netlink::Netlink;
use std::io;
use std::net::IpAddr;

/// The location of a held address, by interface index.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum HeldAt {
    /// Not checked yet.
    Unknown,
    Here(u32),
    /// The address was removed when its interface was brought down. It is checked again when the interface is up.
    Down(u32),
    /// The loss has been reported.
    Gone,
}

/// A machine has few physical links.
const MOST_INTERFACES: usize = 64;

#[derive(Debug)]
struct Held {
    spec: Spec,
    place: HeldAt,
}

#[derive(Debug)]
pub(super) struct Interfaces {
    netlink: Netlink,
    links: Vec<Link>,
    held: Map<String, Held>,
    all: Map<String, Spec>,
    /// The interface that each address in `all` is on or belongs to.
    placements: Map<String, u32>,
    own_addresses: OwnAddresses,
    /// The last report about the interfaces, if the recipient has had one.
    sent: Vec<AddressEvent>,
    /// The addresses are known. An earlier report would wrongly say that none of them is stranded.
    is_set: bool,
}

impl Interfaces {
    pub fn new() -> io::Result<Self> {
        Ok(Self {
            netlink: Netlink::open()?,
            links: Vec::new(),
            held: Map::new(),
            all: Map::new(),
            placements: Map::new(),
            own_addresses: OwnAddresses::default(),
            sent: Vec::new(),
            is_set: false,
        })
    }

    /// Sets the addresses to watch. Anything that is not an address cannot have been added by us.
    pub fn set(&mut self, held: &[String], all: &[String]) {
        let spec = |word: &String| Some((word.clone(), word.parse::<Spec>().ok()?));
        self.sent.clear();
        self.is_set = true;
        self.all = all.iter().filter_map(spec).collect();
        let mut before = std::mem::take(&mut self.held);
        for (word, spec) in held.iter().filter_map(spec) {
            // Report a lost address again if the core still holds it, because the core may have been replaced.
            let place = before.remove(&word).map(|h| h.place).filter(|p| *p != HeldAt::Gone);
            let place = place.unwrap_or(HeldAt::Unknown);
            self.held.insert(word, Held { spec, place });
        }
    }

    /// Whether this notification is urgent, because a held address was removed or an interface changed.
    pub fn concerns_held(&self, replies: &[Reply]) -> bool {
        replies.iter().any(|reply| match reply {
            Reply::AddressGone(a) | Reply::Address(a) => self.held.values().any(|h| h.spec.ip == a.ip),
            Reply::Link(_) | Reply::LinkGone(_) => false,
            Reply::Route(_) | Reply::Done | Reply::Ended(_) | Reply::Other => false,
        })
    }

    /// Whether the notification only confirms that held addresses are unchanged, as each lease renewal does.
    pub fn knows(&self, replies: &[Reply]) -> bool {
        replies.iter().all(|reply| match reply {
            Reply::Address(a) => self.held.values().filter(|held| held.spec.ip == a.ip).any(|held| {
                let found = where_is(std::slice::from_ref(a), &self.links, &held.spec);
                found.is_some_and(|index| held.place == HeldAt::Here(index))
            }),
            Reply::AddressGone(_) | Reply::Link(_) | Reply::LinkGone(_) | Reply::Route(_) => false,
            Reply::Done | Reply::Ended(_) | Reply::Other => false,
        })
    }

    /// Scans everything, and reports the changes to held addresses.
    pub fn check(&mut self) -> io::Result<Vec<AddressEvent>> {
        let mut events = Vec::new();
        let links = self.netlink.links()?;
        let mut addresses = Vec::new();
        let mut routes = Vec::new();
        for family in [Family::V4, Family::V6] {
            let is_in_family = |spec: &Spec| Family::of(spec.ip) == family;
            if self
                .all
                .values()
                .chain(self.held.values().map(|h| &h.spec))
                .any(is_in_family)
            {
                addresses.extend(self.netlink.addresses(family)?);
            }
            // Routes are needed only to find the interface of an address that does not name one.
            if self.all.values().any(|s| is_in_family(s) && s.interface.is_none()) {
                routes.extend(self.netlink.routes(family)?);
            }
        }
        sorted::sort_by_key(&mut addresses, |a| a.ip);
        // The kernel has a route of its own for each address.
        routes.retain(|r| r.unicast);
        for (word, held) in &mut self.held {
            let found = where_is(&addresses, &links, &held.spec);
            let link = |index| links.iter().find(|l: &&Link| l.index == index);
            held.place = match (held.place, found) {
                (_, Some(index)) => HeldAt::Here(index),
                (HeldAt::Gone, None) => HeldAt::Gone,
                (HeldAt::Here(index) | HeldAt::Down(index), None) if link(index).is_some_and(|l| !l.is_up()) => {
                    HeldAt::Down(index)
                }
                (HeldAt::Unknown | HeldAt::Here(_) | HeldAt::Down(_), None) => {
                    events.push(AddressEvent::Lost { address: word.clone() });
                    HeldAt::Gone
                }
            };
        }
        events.extend(links.iter().filter_map(|link| self.news_of(link)));
        let specs = self.all.values().chain(self.held.values().map(|held| &held.spec));
        let virtual_ips = specs.map(|spec| spec.ip).collect();
        self.own_addresses
            .update(&addresses, &virtual_ips, !self.held.is_empty());
        let previous = std::mem::take(&mut self.placements);
        let is_down = |index: &u32| links.iter().any(|l| l.index == *index && !l.is_up());
        for (word, spec) in &self.all {
            // An interface that is down has no routes.
            let down = match self.held.get(word).map(|held| held.place) {
                Some(HeldAt::Down(index)) => Some(index),
                Some(HeldAt::Unknown | HeldAt::Here(_) | HeldAt::Gone) | None => None,
            };
            let is_unusable = |index: &u32| is_down(index) || self.own_addresses.are_lost(*index, spec.ip);
            let placement = where_is(&addresses, &links, spec)
                .or(down)
                .or_else(|| find_interface(&as_listed(spec, &links), &links, &routes, &addresses))
                .or_else(|| previous.get(word).copied().filter(is_unusable));
            if let Some(index) = placement {
                self.placements.insert(word.clone(), index);
            }
        }
        self.links = links;
        if !self.is_set {
            return Ok(events);
        }
        let state = vec![self.without_carrier(), self.stranded(), self.cards(), self.placed()];
        events.extend(state.iter().filter(|event| !self.sent.contains(event)).cloned());
        self.sent = state;
        Ok(events)
    }

    /// The changes since the last scan to an interface with a held address, if they require an announcement.
    fn news_of(&self, link: &Link) -> Option<AddressEvent> {
        let old = self.links.iter().find(|old| old.index == link.index)?;
        let interface = link.name.clone();
        let news = match (old.is_running(), link.is_running()) {
            (false, true) => AddressEvent::LinkUp { interface },
            (true, true) if old.mac != link.mac => AddressEvent::NewMac { interface },
            _ => return None,
        };
        let is_ours = self.held.values().any(|h| h.place == HeldAt::Here(link.index));
        is_ours.then_some(news)
    }

    fn without_carrier(&self) -> AddressEvent {
        let lacks_carrier = |l: &&Link| l.is_up() && !l.is_running() && !l.is_loopback();
        let links = self.links.iter().filter(lacks_carrier).take(MOST_INTERFACES);
        let interfaces = links.map(|l| l.name.clone()).collect();
        AddressEvent::NoCarrier { interfaces }
    }

    fn stranded(&self) -> AddressEvent {
        let dead: Vec<&Link> = self.links.iter().filter(|l| l.is_dead(&self.links)).collect();
        let bare_link = |(word, index): (&String, &u32)| {
            let is_bare = self
                .all
                .get(word)
                .is_some_and(|spec| self.own_addresses.are_lost(*index, spec.ip));
            self.links
                .iter()
                .find(|l| is_bare && l.index == *index && !l.is_dead(&self.links))
        };
        let stranded = |(word, index): (&String, &u32)| {
            let link = dead
                .iter()
                .copied()
                .find(|l| l.index == *index)
                .or_else(|| bare_link((word, index)))?;
            Some((word.clone(), link.name.clone()))
        };
        let bare: Set<String> = self
            .placements
            .iter()
            .filter_map(bare_link)
            .map(|l| l.name.clone())
            .collect();
        let homeless = self.all.iter().filter(|(word, _)| !self.placements.contains_key(*word));
        let missing = homeless.filter_map(|(word, spec)| Some((word.clone(), spec.interface.clone()?)));
        let addresses = self
            .placements
            .iter()
            .filter_map(stranded)
            .chain(missing.clone())
            .collect();
        let is_used = |l: &&&Link| self.placements.values().any(|index| *index == l.index);
        let down = dead
            .iter()
            .filter(|l| !l.is_up())
            .filter(is_used)
            .map(|l| l.name.clone())
            .chain(missing.map(|(_, name)| name).collect::<Set<_>>())
            .collect();
        AddressEvent::Stranded {
            addresses,
            down,
            bare: bare.into_iter().collect(),
        }
    }

    fn placed(&self) -> AddressEvent {
        let mut addresses = Vec::new();
        for (word, index) in &self.placements {
            if let Some(link) = self.links.iter().find(|link| link.index == *index) {
                addresses.push((word.clone(), link.name.clone()));
            }
        }
        AddressEvent::Placed { addresses }
    }

    fn cards(&self) -> AddressEvent {
        let is_used = |l: &&Link| self.placements.values().any(|index| *index == l.index);
        let placements = || self.links.iter().filter(is_used);
        let mut macs: Vec<Mac> = placements().filter_map(|l| l.mac).collect();
        // A VLAN shares the MAC address of its parent.
        macs.dedup();
        macs.truncate(MOST_INTERFACES);
        let unplugged = if self.all.is_empty() {
            // Without virtual IPs, the clients may use any interface.
            !self.links.iter().any(|link| link.is_running() && !link.is_loopback())
        } else {
            !self.placements.is_empty() && placements().all(|l| l.is_dead(&self.links))
        };
        AddressEvent::Cards { macs, unplugged }
    }

    /// An interface that has neighbours, and its MAC address.
    pub fn link(&self, index: u32) -> Option<(&Link, Mac)> {
        let link = self.links.iter().find(|l| l.index == index && l.has_neighbours())?;
        Some((link, link.mac?))
    }

    pub fn is_own(&self, mac: Mac) -> bool {
        self.links.iter().any(|l| l.mac == Some(mac))
    }

    /// Every address we know, and the interface it belongs to.
    pub fn placements(&self) -> impl Iterator<Item = (&str, IpAddr, u32)> {
        let placement = |(word, spec): (&'_ String, &'_ Spec)| self.placements.get(word).map(|index| (spec.ip, *index));
        self.all
            .iter()
            .filter_map(move |(word, spec)| placement((word, spec)).map(|(ip, index)| (word.as_str(), ip, index)))
    }

    /// The held addresses that are here, and the interface they are on.
    pub fn held(&self) -> impl Iterator<Item = (&str, IpAddr, u32)> {
        self.held.iter().filter_map(|(word, held)| match held.place {
            HeldAt::Here(index) => Some((word.as_str(), held.spec.ip, index)),
            HeldAt::Unknown | HeldAt::Down(_) | HeldAt::Gone => None,
        })
    }

    /// The held addresses according to the kernel right now, because a lost address must not be announced.
    pub fn still_held(&mut self) -> Set<(IpAddr, u32)> {
        let held: Set<_> = self.held().map(|(_, ip, index)| (ip, index)).collect();
        let there = [Family::V4, Family::V6].map(|family| self.netlink.addresses(family).unwrap_or_default());
        let used = there.iter().flatten().filter(|a| a.flags & DUPLICATE == 0);
        used.map(|a| (a.ip, a.index))
            .filter(|place| held.contains(place))
            .collect()
    }
}

/// Locates an address as [`ha_address::find`] does, ignoring the copy that a load balancer's real server has.
/// `addresses` must be sorted.
fn where_is(addresses: &[Address], links: &[Link], spec: &Spec) -> Option<u32> {
    let wanted = spec.interface.as_deref();
    let serves = |a: &&Address| {
        let link = links.iter().find(|l| l.index == a.index);
        a.flags & DUPLICATE == 0 && link.is_some_and(|l| !l.is_loopback() || wanted == Some(l.name.as_str()))
    };
    let first = addresses.partition_point(|a| a.ip < spec.ip);
    addresses[first..]
        .iter()
        .take_while(|a| a.ip == spec.ip)
        .find(serves)
        .map(|a| a.index)
}
