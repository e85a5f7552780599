//! The `vrrp_instance` block.

use super::balance::Sync;
use super::tree::Statement;
use super::{
    Address, Complaints, Config, Notify, Route, SECOND, SourceLine, Tracked, Vmac, Weight, address, route, values, vmac,
};
use ha_base::time::Duration;
use std::fmt;
use std::net::IpAddr;

/// The maximum number of addresses in an advert. The count is one byte, and the advert must fit in one frame.
const MOST_V4: usize = 255;
const MOST_V6: usize = 90;

/// The authentication method. Only the first 8 bytes of a password are used.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Authentication {
    None,
    Pass([u8; 8]),
    Ah([u8; 8]),
}

impl fmt::Debug for Authentication {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::None => "None",
            Self::Pass(_) => "Pass",
            Self::Ah(_) => "Ah",
        })
    }
}

/// The schedule for address announcements.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Announcing {
    pub repeat: u32,
    /// The delay before the second set of announcements.
    pub delay: Duration,
    pub refresh: Option<Duration>,
    pub refresh_repeat: u32,
    /// The settings used after an advert from a lower-priority master. They default to the global `repeat` and `delay`.
    pub lower_repeat: Option<u32>,
    pub lower_delay: Option<Duration>,
}

impl Default for Announcing {
    fn default() -> Self {
        Self {
            repeat: 5,
            delay: Duration::from_secs(5),
            refresh: None,
            refresh_repeat: 1,
            lower_repeat: None,
            lower_delay: None,
        }
    }
}

impl Announcing {
    /// Applies the statement if it is an announcement keyword, and returns whether it was.
    pub(super) fn read(&mut self, word: &str, s: &Statement, complaints: &mut Complaints) -> bool {
        const DAY: i64 = 86_400;
        let mut seconds = || s.number(0..=DAY, complaints).map(|n| Duration::from_secs(n as u64));
        match word {
            "garp_master_delay" => self.delay = seconds().unwrap_or(self.delay),
            "garp_lower_prio_delay" => self.lower_delay = seconds().or(self.lower_delay),
            "garp_master_refresh" => self.refresh = seconds().or(self.refresh).filter(|d| !d.is_zero()),
            "garp_master_repeat" => self.repeat = times(s, complaints).unwrap_or(self.repeat),
            "garp_lower_prio_repeat" => self.lower_repeat = times(s, complaints).or(self.lower_repeat),
            "garp_master_refresh_repeat" => self.refresh_repeat = times(s, complaints).unwrap_or(self.refresh_repeat),
            "min_garp" => (self.repeat, self.delay) = (1, Duration::ZERO),
            _ => return false,
        }
        true
    }
}

fn times(s: &Statement, complaints: &mut Complaints) -> Option<u32> {
    s.number(0..=100, complaints).map(|n| n as u32)
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Instance {
    pub place: SourceLine,
    pub name: String,
    pub interface: String,
    pub vmac: Option<Vmac>,
    /// `virtual_router_id`
    pub id: u8,
    pub priority: u8,
    /// `state MASTER`
    pub wants_master: bool,
    pub version: u8,
    pub interval: Duration,
    pub authentication: Authentication,
    /// The addresses listed in adverts.
    pub addresses: Vec<Address>,
    pub excluded: Vec<Address>,
    /// The routes to add while the instance is master.
    pub routes: Vec<Route>,
    pub preempt: bool,
    pub preempt_delay: Duration,
    pub tracked: Vec<Tracked>,
    /// The `dev` interfaces of addresses and routes that lack `no_track`. The instance cannot be master without them.
    pub devices: Vec<String>,
    /// Cleared by `dont_track_primary`.
    pub track_interface: bool,
    pub source: Option<IpAddr>,
    /// The unicast peers. If this is empty, adverts are sent to `group`.
    pub peers: Vec<IpAddr>,
    pub group: IpAddr,
    pub unicast_ttl: Option<u8>,
    pub announcing: Announcing,
    pub answer_lower: bool,
    pub answer_higher: bool,
    pub down_adverts: u32,
    pub check_unicast_source: bool,
    pub skip_check_addresses: bool,
    /// `v3_checksum_as_v2`
    pub plain_checksum: bool,
    /// The accept mode; see [`Instance::drops_packets`].
    pub accept: bool,
    pub strict: bool,
    pub notify: Notify,
}

impl Instance {
    pub fn is_v6(&self) -> bool {
        self.group.is_ipv6()
    }

    /// Whether the addresses serve only as gateways. The address owner always accepts packets.
    pub fn drops_packets(&self) -> bool {
        !self.accept && self.priority < 255
    }

    /// The interface on which adverts are sent.
    pub fn speaks_on(&self) -> &str {
        self.vmac
            .as_ref()
            .filter(|v| v.speaks)
            .map_or(&self.interface, |v| &v.name)
    }

    /// The addresses listed in adverts.
    pub fn advertised(&self) -> Vec<IpAddr> {
        self.addresses.iter().map(|a| a.ip).collect()
    }
}

/// An instance that has been parsed but not validated.
struct Draft {
    instance: Instance,
    interface: Option<String>,
    id: Option<u8>,
    version: Option<u8>,
    group: Option<IpAddr>,
    native_v6: bool,
    priority: Option<u8>,
    accept: Option<bool>,
    /// `no_virtual_ipaddress`
    needs_no_address: bool,
    /// `unicast_fault_no_peer`
    needs_peers: bool,
    /// A keyword without which the instance would behave wrongly.
    unsupported: Option<Statement>,
    /// `lvs_sync_daemon_interface`
    sync: Option<String>,
    use_vmac: Option<Statement>,
    xmit_base: bool,
}

pub(super) fn read(block: &Statement, config: &mut Config, complaints: &mut Complaints) {
    let name = block.word(0).unwrap_or("").to_owned();
    if name.is_empty() {
        return complaints.error(&block.place, "vrrp_instance: missing name; the instance is disabled");
    }
    if config.instances.iter().any(|i| i.name == name) {
        let what = format!("({name}) duplicate instance name; this instance is disabled");
        return complaints.error(&block.place, what);
    }
    let global = &config.global;
    let mut draft = Draft {
        instance: Instance {
            place: block.place.clone(),
            name,
            interface: String::new(),
            vmac: None,
            id: 0,
            priority: 100,
            wants_master: false,
            version: 2,
            interval: SECOND,
            authentication: Authentication::None,
            addresses: Vec::new(),
            excluded: Vec::new(),
            routes: Vec::new(),
            preempt: true,
            preempt_delay: Duration::ZERO,
            tracked: Vec::new(),
            devices: Vec::new(),
            track_interface: true,
            source: None,
            peers: Vec::new(),
            group: global.group4.into(),
            unicast_ttl: None,
            announcing: Announcing {
                lower_repeat: global.announcing.lower_repeat.or(Some(global.announcing.repeat)),
                lower_delay: global.announcing.lower_delay.or(Some(global.announcing.delay)),
                ..global.announcing
            },
            answer_lower: global.answer_lower,
            answer_higher: global.answer_higher,
            down_adverts: global.down_adverts,
            check_unicast_source: global.check_unicast_source,
            skip_check_addresses: global.skip_check_addresses,
            plain_checksum: global.plain_checksum,
            accept: true,
            strict: global.strict,
            notify: Notify::default(),
        },
        interface: None,
        id: None,
        version: global.version,
        group: None,
        native_v6: false,
        priority: None,
        accept: None,
        needs_no_address: false,
        needs_peers: false,
        unsupported: None,
        sync: None,
        use_vmac: None,
        xmit_base: false,
    };
    for s in block.block.iter().flatten() {
        draft.word(s, complaints);
    }
    if let Some(s) = &draft.unsupported {
        let word = format!("({}) {}", draft.instance.name, s.words[0]);
        return complaints.unsupported(&s.place, &word, "the instance is disabled");
    }
    let groups = (global.group4.into(), global.group6.into());
    let sync = draft.sync.take();
    let (use_vmac, xmit_base) = (draft.use_vmac.take(), draft.xmit_base && !draft.instance.strict);
    let mut instance = draft.finish(groups, complaints);
    if let (Some(s), Some(i)) = (&use_vmac, &mut instance) {
        vmac::read(s, xmit_base, i, &config.instances, complaints);
    }
    if let (None, Some(i), Some(interface)) = (&config.global.sync, &instance, sync) {
        config.global.sync = Some(Sync {
            place: i.place.clone(),
            interface,
            instance: Some(i.name.clone()),
            id: Some(0),
        });
    }
    config.instances.extend(instance);
}

impl Draft {
    fn word(&mut self, s: &Statement, complaints: &mut Complaints) {
        let i = &mut self.instance;
        if ["virtual_ipaddress", "virtual_ipaddress_excluded", "virtual_routes"].contains(&s.words[0].as_str()) {
            i.devices.extend(s.entries().iter().filter_map(device));
        }
        match s.words[0].as_str() {
            "state" => match s.word(0) {
                Some("MASTER") => i.wants_master = true,
                Some("BACKUP") => i.wants_master = false,
                other => complaints.warn(
                    &s.place,
                    format!(
                        "state: invalid value \"{}\" (expected MASTER or BACKUP); using BACKUP",
                        other.unwrap_or("")
                    ),
                ),
            },
            "interface" => self.interface = s.interface(complaints),
            "lvs_sync_daemon_interface" => self.sync = s.interface(complaints),
            "virtual_router_id" => self.id = s.number(1..=255, complaints).map(|n| n as u8),
            "priority" => self.priority = Some(s.number(1..=255, complaints).map_or(100, |n| n as u8)),
            "advert_int" => i.interval = s.seconds(0.01, 255.0, complaints).unwrap_or(SECOND),
            "version" => self.version = s.number(2..=3, complaints).map(|n| n as u8),
            "authentication" => i.authentication = authentication(s, complaints),
            "virtual_ipaddress" => take(s, &mut i.addresses, complaints),
            "virtual_ipaddress_excluded" => take(s, &mut i.excluded, complaints),
            "virtual_routes" | "virtual_rules" => route::read(s, &mut i.routes, complaints),
            "nopreempt" => i.preempt = false,
            "preempt" => i.preempt = true,
            "preempt_delay" => i.preempt_delay = s.seconds(0.0, 1000.0, complaints).unwrap_or(Duration::ZERO),
            "dont_track_primary" => i.track_interface = false,
            "mcast_src_ip" | "unicast_src_ip" => i.source = s.ip(complaints).or(i.source),
            "mcast_dst_ip" => self.group = s.ip(complaints).filter(IpAddr::is_multicast),
            "unicast_peer" => {
                for entry in s.entries() {
                    match values::host_address(&entry.words[0]) {
                        Some(ip) => i.peers.push(ip),
                        None => {
                            let what = format!("unicast_peer: \"{}\" is not an IP address; ignored", entry.words[0]);
                            complaints.warn(&entry.place, what);
                        }
                    }
                    if entry.words.len() > 1 {
                        complaints.not_obeyed(&entry.place, &format!("unicast_peer: {}", entry.words[1]));
                    }
                }
            }
            "unicast_ttl" => i.unicast_ttl = s.number(0..=255, complaints).map(|n| n as u8),
            "v3_checksum_as_v2" => i.plain_checksum = s.switch(complaints).unwrap_or(true),
            "check_unicast_src" => i.check_unicast_source = true,
            "skip_check_adv_addr" => i.skip_check_addresses = s.switch(complaints).unwrap_or(true),
            "lower_prio_no_advert" => i.answer_lower = !s.switch(complaints).unwrap_or(true),
            "higher_prio_send_advert" => i.answer_higher = s.switch(complaints).unwrap_or(true),
            "down_timer_adverts" => i.down_adverts = s.number(1..=100, complaints).map_or(3, |n| n as u32),
            "strict_mode" => i.strict = s.switch(complaints).unwrap_or(true),
            "use_vmac" => self.use_vmac = Some(s.clone()),
            "vmac_xmit_base" => self.xmit_base = true,
            "native_ipv6" => self.native_v6 = true,
            "accept" => self.accept = Some(true),
            "no_accept" => self.accept = Some(false),
            "no_virtual_ipaddress" => self.needs_no_address = true,
            "unicast_fault_no_peer" => self.needs_peers = true,
            "track_bfd" | "vrf" => {
                complaints.unsupported_instances.push(i.name.clone());
                self.unsupported = Some(s.clone());
            }
            // hb_vrrp always behaves this way.
            "promote_secondaries" => {}
            // Tuning that changes nothing here.
            "kernel_rx_buf_size" | "linkbeat_use_polling" | "debug" => {}
            word if super::track::read(word, s, &mut i.tracked, complaints) => {}
            word if i.notify.read(word, s, complaints) => {}
            word if i.announcing.read(word, s, complaints) => {}
            word @ ("garp_extra_if" | "old_unicast_checksum") => complaints.not_done(&s.place, word),
            word @ ("track_src_ip" | "use_ipvlan" | "use_vmac_addr") => complaints.not_obeyed(&s.place, word),
            word => complaints.unknown(&s.place, word, "vrrp_instance"),
        }
    }

    /// Validates the instance, and corrects missing or conflicting settings as keepalived does. Returns `None` if it
    /// cannot run.
    fn finish(self, groups: (IpAddr, IpAddr), complaints: &mut Complaints) -> Option<Instance> {
        let mut i = self.instance;
        let (place, name) = (i.place.clone(), i.name.clone());
        let mut say = |what: &str| complaints.warn(&place, format!("({name}) {what}"));
        let first = i.addresses.first().map(|a| a.ip).or(i.peers.first().copied());
        let v6 = self.native_v6 || first.is_some_and(|ip| ip.is_ipv6());
        let before = i.addresses.len();
        i.addresses.retain(|a| a.ip.is_ipv6() == v6);
        if i.addresses.len() < before {
            say(
                "virtual_ipaddress mixes IPv4 and IPv6; addresses that differ in family from the first are ignored, \
                 so move them to virtual_ipaddress_excluded",
            );
        }
        let most = if v6 { MOST_V6 } else { MOST_V4 };
        if i.addresses.len() > most {
            let surplus = i.addresses.split_off(most);
            i.excluded.extend(surplus);
            say(&format!(
                "an advert holds at most {most} addresses; the rest are added but not advertised"
            ));
        }
        i.version = if v6 { 3 } else { self.version.unwrap_or(2) };
        i.group = self.group.unwrap_or(if v6 { groups.1 } else { groups.0 });
        if i.group.is_ipv6() != v6 {
            say("mcast_dst_ip is not in the address family of the virtual IPs; ignored");
            i.group = if v6 { groups.1 } else { groups.0 };
        }
        let peers = i.peers.len();
        i.peers.retain(|p| p.is_ipv6() == v6);
        if i.peers.len() < peers {
            say("a unicast_peer is not in the address family of the virtual IPs; ignored");
        }
        if i.source.is_some_and(|s| s.is_ipv6() != v6) {
            say("the source address is not in the address family of the virtual IPs; ignored");
            i.source = None;
        }
        if i.version == 3 && i.authentication != Authentication::None {
            say("VRRP version 3 has no authentication; ignored");
            i.authentication = Authentication::None;
        }
        if i.version == 2 && i.interval.subsec_nanos() != 0 {
            i.interval = Duration::from_secs((i.interval.as_secs_f64().round() as u64).max(1));
            say("advert_int must be a whole number of seconds in VRRP version 2; rounded");
        }
        if i.version == 3 && i.interval > Duration::from_millis(40_950) {
            i.interval = Duration::from_millis(40_950);
            say("advert_int is limited to 40.95 in VRRP version 3; using 40.95");
        }
        // As in keepalived, an initial master without a priority is the address owner.
        i.priority = self.priority.unwrap_or(if i.wants_master { 255 } else { 100 });
        i.accept = self.accept.unwrap_or(!i.strict || i.priority == 255);
        if i.strict {
            if self.xmit_base {
                say("strict mode does not allow vmac_xmit_base; ignored");
            }
            make_strict(&mut i, &mut say);
        }
        // keepalived starts such an instance as a backup, so `nopreempt` and `preempt_delay` apply.
        i.wants_master &= !matches!(i.authentication, Authentication::Ah(_));
        let waits_in_keepalived = i.priority == 255 && !i.wants_master;
        i.wants_master |= i.priority == 255;
        if i.wants_master && !i.preempt {
            say("nopreempt requires state BACKUP; ignored");
            i.preempt = true;
        }
        if i.wants_master && !i.preempt_delay.is_zero() {
            say("preempt_delay requires state BACKUP; ignored");
            i.preempt_delay = Duration::ZERO;
        }
        if waits_in_keepalived {
            let difference = "with priority 255, it becomes master immediately, whereas keepalived waits as a backup";
            complaints.note(&place, format!("({name}) {difference}"));
        }
        let own = self.interface.clone();
        i.tracked
            .retain(|t| !matches!(t, Tracked::Interface(name, Weight { .. }) if Some(name) == own.as_ref()));
        let is_used = |name: &String| {
            let mut addresses = i.addresses.iter().chain(&i.excluded);
            addresses.any(|a| a.interface.as_ref() == Some(name)) || i.routes.iter().any(|r| r.words.contains(name))
        };
        // As in keepalived, `dont_track_primary` does not apply to routes.
        let has_route = |name: &String| i.routes.iter().any(|r| r.device.as_ref() == Some(name));
        i.devices.retain(|name| match Some(name) == own.as_ref() {
            true => !i.track_interface && has_route(name),
            false => is_used(name),
        });
        ha_base::sorted::sort(&mut i.devices);
        i.devices.dedup();
        // These interfaces cause a fault, whatever their weight.
        i.tracked
            .retain(|t| !matches!(t, Tracked::Interface(name, _) if i.devices.contains(name)));
        if i.addresses.is_empty() && !self.needs_no_address {
            complaints.warn(
                &place,
                format!("({name}) has no virtual_ipaddress; a state change only runs its notify scripts"),
            );
        }
        let missing = match (&self.interface, self.id) {
            (None, _) => "interface",
            _ if self.needs_peers && i.peers.is_empty() => "unicast_peer",
            (_, None) => "virtual_router_id",
            (Some(interface), Some(id)) => {
                (i.interface, i.id) = (interface.clone(), id);
                return Some(i);
            }
        };
        complaints.error(
            &place,
            format!("({name}) {missing} is missing: the instance is disabled"),
        );
        None
    }
}

/// Disables the extensions that the RFCs do not allow, as keepalived 2.2.7 does.
fn make_strict(i: &mut Instance, say: &mut impl FnMut(&str)) {
    let is_owner = i.priority == 255;
    let forbids_accept = i.version == 2 && !is_owner;
    for (is_set, word) in [
        (i.authentication != Authentication::None, "authentication"),
        (!i.preempt_delay.is_zero(), "preempt_delay"),
        (i.wants_master && !is_owner, "state MASTER with a priority below 255"),
        (i.accept && forbids_accept, "accept in VRRP version 2"),
        (i.answer_higher, "higher_prio_send_advert"),
    ] {
        if is_set {
            say(&format!("strict mode does not allow {word}; ignored"));
        }
    }
    i.authentication = Authentication::None;
    i.preempt_delay = Duration::ZERO;
    i.wants_master = is_owner;
    i.accept &= !forbids_accept;
    (i.answer_lower, i.answer_higher) = (false, false);
    i.announcing.lower_repeat = Some(0);
}

/// Returns the interface that an address or route makes its instance depend on. Multipath routes have none.
pub(super) fn device(entry: &Statement) -> Option<String> {
    let is_tracked = !entry.words.iter().any(|w| w == "no_track" || w == "nexthop");
    let mut from_dev = entry.words.iter().skip_while(|w| *w != "dev" && *w != "oif");
    from_dev.nth(1).filter(|_| is_tracked).cloned()
}

/// Parses `static_ipaddress`.
pub(super) fn fixed(s: &Statement, config: &mut Config, complaints: &mut Complaints) {
    for entry in s.entries().iter().filter(|e| e.words.iter().any(|w| w == "no_track")) {
        complaints.not_done(&entry.place, &format!("{}: no_track", entry.words[0]));
    }
    take(s, &mut config.static_addresses, complaints);
    for address in &mut config.static_addresses {
        address
            .interface
            .get_or_insert_with(|| config.global.default_interface.clone());
    }
}

fn take(s: &Statement, into: &mut Vec<Address>, complaints: &mut Complaints) {
    for entry in s.entries() {
        let Some(address) = address::read(&entry, complaints) else {
            continue;
        };
        if into
            .iter()
            .any(|a| a.ip == address.ip && is_on_same_interface(a, &address))
        {
            complaints.warn(
                &entry.place,
                format!("{} is listed twice; the duplicate is ignored", address.ip),
            );
        } else {
            into.push(address);
        }
    }
}

/// An address without `dev` may turn out to be on any interface.
fn is_on_same_interface(a: &Address, b: &Address) -> bool {
    a.interface.is_none() || b.interface.is_none() || a.interface == b.interface
}

fn authentication(block: &Statement, complaints: &mut Complaints) -> Authentication {
    let (mut ah, mut password) = (false, None);
    for s in block.block.iter().flatten() {
        match (s.words[0].as_str(), s.word(0)) {
            ("auth_type", Some("AH")) => ah = true,
            ("auth_type", Some("PASS")) => ah = false,
            ("auth_type", other) => complaints.warn(
                &s.place,
                format!(
                    "auth_type: invalid value \"{}\" (expected PASS or AH); using PASS",
                    other.unwrap_or("")
                ),
            ),
            ("auth_pass", Some(text)) if !text.is_empty() => {
                let mut bytes = [0; 8];
                let used = text.len().min(8);
                bytes[..used].copy_from_slice(&text.as_bytes()[..used]);
                if text.len() > 8 {
                    complaints.warn(&s.place, "auth_pass: only the first 8 characters are used");
                }
                password = Some(bytes);
            }
            ("auth_pass", _) => complaints.warn(&s.place, "auth_pass: the password is missing"),
            (word, _) => complaints.unknown(&s.place, word, "authentication"),
        }
    }
    match (password, ah) {
        (Some(password), true) => Authentication::Ah(password),
        (Some(password), false) => Authentication::Pass(password),
        (None, _) => {
            complaints.warn(
                &block.place,
                "authentication without a password: packets are not signed",
            );
            Authentication::None
        }
    }
}

/// Of two instances that are indistinguishable on the network, keeps only the first.
pub(super) fn distinct(config: &mut Config, complaints: &mut Complaints) {
    let mut kept: Vec<Instance> = Vec::new();
    for i in std::mem::take(&mut config.instances) {
        let same = |k: &&Instance| {
            let road = |i: &Instance| (i.interface.clone(), i.id, i.is_v6(), i.group);
            // Instances with disjoint unicast peers are distinguishable.
            let shared = k.peers.is_empty() && i.peers.is_empty() || k.peers.iter().any(|p| i.peers.contains(p));
            road(k) == road(&i) && shared
        };
        match kept.iter().find(same) {
            Some(k) => complaints.error(
                &i.place,
                format!(
                    "({}) virtual_router_id {} is already used by {} on {}: the instance is disabled",
                    i.name, i.id, k.name, i.interface
                ),
            ),
            None => kept.push(i),
        }
    }
    config.instances = kept;
}
