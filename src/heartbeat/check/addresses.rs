//! Checks how each address is used across all files and on this machine. Conflicting uses are reported with both lines.
//! Like heartbeat 3.0.6, the daemon starts with such files, but `heartbeat -t` rejects those that would disconnect a
//! machine from its network when a group moves.

use super::Files;
use super::read::complain;
use super::read::risk;
use crate::groups::group::ADDRESS_SCRIPTS;
use ha_address::place::{NoPlace, find_place};
use ha_address::{Spec, as_listed};
use ha_base::paths;
use ha_base::sorted::Set;
use ha_base::wire::route::{Address, Family, Link, Route};
use ha_conf::{Complaint, HaCf, Haresources, MediumKind, MediumSpec, ResourceSpec, Severity};
use ha_ipc::pid_file;
use ha_sys::netlink::Netlink;
use std::io;
use std::net::IpAddr;

/// This machine's network configuration.
#[derive(Debug, Default)]
struct Machine {
    links: Vec<Link>,
    addresses: Vec<Address>,
    routes: Vec<Route>,
    /// heartbeat is running, so virtual IPs may be present.
    serves: bool,
    /// The contents of /etc/hosts. Name servers are not queried.
    hosts: String,
}

impl Machine {
    fn check() -> io::Result<Self> {
        let mut netlink = Netlink::open()?;
        Ok(Self {
            routes: [netlink.routes(Family::V4)?, netlink.routes(Family::V6)?].concat(),
            ..Self::without_routes()?
        })
    }

    /// Listing the routes can be slow.
    fn without_routes() -> io::Result<Self> {
        let mut netlink = Netlink::open()?;
        Ok(Self {
            links: netlink.links()?,
            addresses: [netlink.addresses(Family::V4)?, netlink.addresses(Family::V6)?].concat(),
            routes: Vec::new(),
            serves: pid_file::running().is_some(),
            hosts: std::fs::read_to_string("/etc/hosts").unwrap_or_default(),
        })
    }

    /// Parses an address, or resolves a name from /etc/hosts.
    fn address_of(&self, host: &str) -> Option<IpAddr> {
        let named = |line: &&str| {
            let words = line.split('#').next().unwrap_or("").split_whitespace();
            words.skip(1).any(|name| name.eq_ignore_ascii_case(host))
        };
        let line = || self.hosts.lines().find(named)?.split_whitespace().next()?.parse().ok();
        host.parse().ok().or_else(line)
    }

    /// Why no host can have this address, if it denotes a whole network.
    fn of_a_network(&self, ip: IpAddr) -> Option<String> {
        // A load balancer's servers have the address on lo, alone in its network and with itself as broadcast address.
        let is_broadcast = |a: &&Address| a.broadcast.map(IpAddr::V4) == Some(ip) && a.ip != ip && a.prefix < 31;
        let address = self.addresses.iter().find(is_broadcast);
        let link = |a: &Address| self.links.iter().find(|l| l.index == a.index && !l.is_loopback());
        if let Some(link) = address.and_then(link) {
            return Some(format!("it is the broadcast address of {}", link.name));
        }
        let is_it = |r: &&Route| r.connected && r.destination == ip && r.prefix < 31 && ip.is_ipv4();
        let route = self.routes.iter().find(is_it)?;
        Some(format!("it is the network address of {ip}/{}", route.prefix))
    }

    /// The interface that has this address as its own: permanent and without a label.
    fn owns(&self, ip: IpAddr) -> Option<&str> {
        let address = self.addresses.iter().find(|a| a.ip == ip && a.valid.is_none())?;
        let link = self
            .links
            .iter()
            .find(|l| l.index == address.index && !l.is_loopback())?;
        let labelled = address.label.as_ref().is_some_and(|label| *label != link.name);
        (!labelled).then_some(&link.name)
    }

    /// Why an address that heartbeat has not added is a node's own. An administrator may have added a virtual IP manually, but
    /// that is not the first address of its interface.
    fn of_a_node(&self, cf: &HaCf, ip: IpAddr) -> Option<String> {
        if let Some(node) = cf
            .normal_nodes()
            .find(|node| self.address_of(node.as_str()) == Some(ip))
        {
            return Some(format!("/etc/hosts has it as the address of node {node}"));
        }
        let address = self.addresses.iter().find(|a| a.ip == ip)?;
        let is_rival =
            |a: &&Address| (a.index, a.scope, a.ip.is_ipv4()) == (address.index, address.scope, ip.is_ipv4());
        let first = self.addresses.iter().filter(is_rival).min_by_key(|a| a.created)?;
        let link = self
            .links
            .iter()
            .find(|l| l.index == address.index && !l.is_loopback())?;
        let is_own = first.ip == ip && address.label.as_ref().is_none_or(|label| *label == link.name);
        is_own.then(|| format!("it is the own address of {} on this machine", link.name))
    }
}

fn disconnects(ip: IpAddr, why: &str) -> String {
    format!(
        "address {ip}: {why}. A failover would remove it and disconnect the machine from its network; use an unassigned address"
    )
}

/// Refuses an edit that adds a node's own address to the `old` file.
pub(super) fn taken_from_a_node(cf: &HaCf, old: &Haresources, new: &Haresources) -> Option<Complaint> {
    let addresses = |file: &Haresources| -> Vec<(IpAddr, usize)> {
        let resources = file.groups.iter().flat_map(|g| g.resources.iter().map(|r| (r, g.line)));
        resources.filter_map(|(r, line)| Some((r.address()?, line))).collect()
    };
    let known: Set<IpAddr> = addresses(old).into_iter().map(|(ip, _)| ip).collect();
    let mut added = addresses(new);
    added.retain(|(ip, _)| !known.contains(ip));
    let machine = added.first().and_then(|_| Machine::without_routes().ok())?;
    added.into_iter().find_map(|(ip, line)| {
        Some(Complaint {
            message: disconnects(ip, &machine.of_a_node(cf, ip)?),
            file: paths::haresources(),
            line,
            severity: Severity::Error,
            is_risk: true,
        })
    })
}

/// Returns all findings. Errors are fatal only for `heartbeat -t`.
pub(super) fn misused(files: &Files, cf: &HaCf, groups: &Haresources) -> Vec<Complaint> {
    misused_on(files, cf, groups, &Machine::check().unwrap_or_default())
}

fn misused_on(files: &Files, cf: &HaCf, groups: &Haresources, machine: &Machine) -> Vec<Complaint> {
    let mut all = Vec::new();
    let mut targets = Vec::new();
    let mut pings = Vec::new();
    for medium in &cf.media {
        match &medium.kind {
            MediumKind::Ucast { to, .. } | MediumKind::Ucast6 { to, .. } => {
                targets.extend(machine.address_of(to).map(|ip| (ip, medium.line)));
            }
            MediumKind::Ping { host, .. } => pings.extend(machine.address_of(host).map(|ip| (ip, medium.line))),
            MediumKind::Bcast { .. }
            | MediumKind::Mcast { .. }
            | MediumKind::Mcast6 { .. }
            | MediumKind::Serial { .. } => {}
        }
    }
    let line_of = |list: &[(IpAddr, usize)], ip| list.iter().find(|(other, _)| *other == ip).map(|(_, line)| *line);
    let resources = groups
        .groups
        .iter()
        .flat_map(|g| g.resources.iter().map(|r| (g.line, r)));
    let services: Vec<(IpAddr, usize)> = resources
        .clone()
        .filter_map(|(line, r)| Some((r.address()?, line)))
        .collect();
    let names: Vec<_> = resources
        .clone()
        .filter(|(_, r)| r.address().is_some())
        .map(|(_, r)| &r.name)
        .collect();
    for (i, &(ip, line)) in services.iter().enumerate() {
        if let Some(why) = machine.of_a_network(ip) {
            let message = format!("address {ip}: {why}, so it cannot be assigned to a host; use a different address");
            risk(&mut all, &files.haresources, line, Severity::Error, message);
            continue;
        }
        // The parser already reports a name that appears on two lines.
        let same_name = |line| {
            groups
                .groups
                .iter()
                .any(|g| g.line == line && g.resources.iter().any(|r| names.get(i) == Some(&&r.name)))
        };
        if let Some((_, other)) = services[..i]
            .iter()
            .find(|(known, other)| *known == ip && !same_name(*other))
        {
            // Groups with the same preferred node stay together until one moves, so such a file may have worked so far.
            let preferred_node = |line: usize| groups.groups.iter().find(|g| g.line == line).map(|g| &g.node);
            let severity = match preferred_node(line) == preferred_node(*other) {
                true => Severity::Warning,
                false => Severity::Error,
            };
            let message = format!(
                "address {ip}: also used on line {other}; the two groups can run on different nodes, which would \
                 cause an address conflict"
            );
            risk(&mut all, &files.haresources, line, severity, message);
            continue;
        }
        let own = machine.owns(ip).filter(|_| !machine.serves);
        let why = match (line_of(&targets, ip), own) {
            (Some(target), _) => format!("ha.cf:{target} sends heartbeats to it, so it is a node's own address"),
            (None, Some(interface)) => format!("it is permanently assigned to {interface} on this machine"),
            (None, None) => continue,
        };
        risk(
            &mut all,
            &files.haresources,
            line,
            Severity::Error,
            disconnects(ip, &why),
        );
    }
    let is_own = |medium: &MediumSpec| {
        let mut on_its_line = targets.iter().filter(|(_, line)| *line == medium.line);
        on_its_line.any(|(ip, _)| machine.owns(*ip).is_some())
    };
    for medium in cf
        .media
        .iter()
        .filter(|m| is_own(m) && cf.normal_nodes().nth(1).is_some())
    {
        if cf
            .media
            .iter()
            .filter(|other| other.link() == medium.link())
            .all(is_own)
        {
            let message = format!(
                "{} {}: this is the local node's address, so no peer receives its heartbeats on this link; add a line \
                 with the peer's address",
                medium.medium(),
                medium.link()
            );
            complain(&mut all, &files.ha_cf, medium.line, Severity::Warning, message);
        }
    }
    for &(ip, line) in &pings {
        let why = match (line_of(&services, ip), line_of(&targets, ip), machine.owns(ip)) {
            (Some(service), ..) => format!("is a virtual IP (haresources:{service})"),
            (None, Some(target), _) => format!("is a cluster node (line {target})"),
            (None, None, Some(_)) => "is the local node".to_owned(),
            (None, None, None) => continue,
        };
        let message =
            format!("ping node {ip} {why}, so it cannot show whether this node is isolated; use the router's address");
        risk(&mut all, &files.ha_cf, line, Severity::Warning, message);
    }
    for (line, resource) in resources.filter(|(_, r)| ADDRESS_SCRIPTS.contains(&r.script.as_str())) {
        if let Err(why) = try_to_place(resource, machine) {
            let message = format!("{} cannot be added on this node: {why}", resource.name);
            complain(&mut all, &files.haresources, line, Severity::Warning, message);
        }
    }
    all
}

/// Checks for errors that would make a start fail.
fn try_to_place(resource: &ResourceSpec, machine: &Machine) -> Result<(), String> {
    let [word] = &resource.args[..] else {
        return Err(format!(
            "expected one argument, as in {}::ADDRESS/MASK/INTERFACE",
            resource.script
        ));
    };
    let spec = word.parse::<Spec>().map_err(|e| e.to_string())?;
    if machine.links.is_empty() {
        return Ok(());
    }
    match find_place(&as_listed(&spec, &machine.links), &machine.links, &machine.routes) {
        Ok(_) => Ok(()),
        Err(NoPlace::UnknownInterface(name)) => Err(format!("there is no interface {name} on this machine")),
        Err(why @ (NoPlace::NoRoute { .. } | NoPlace::NoRouteOn { .. } | NoPlace::Down(_))) => Err(why.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ha_conf::{ha_cf, haresources};
    use std::path::Path;

    const UP: u32 = 1;

    fn machine(serves: bool) -> Machine {
        let link = |index, name: &str| Link {
            kind: ha_base::wire::route::LinkKind::Other,
            master: None,
            index,
            name: name.to_owned(),
            mac: None,
            flags: UP,
        };
        let address = |ip: &str, label: &str, valid| Address {
            index: 2,
            ip: ip.parse().unwrap(),
            peer: None,
            prefix: 24,
            broadcast: Some("10.0.0.255".parse().unwrap()),
            label: Some(label.to_owned()),
            flags: 0,
            scope: 0,
            valid,
            created: 0,
            preferred: None,
            protocol: 0,
        };
        Machine {
            links: vec![link(2, "eth0")],
            addresses: vec![
                address("10.0.0.1", "eth0", None),
                address("10.0.0.60", "eth0:0", None),
                address("10.0.0.61", "eth0", Some(9)),
            ],
            routes: vec![Route {
                table: 254,
                destination: "10.0.0.0".parse().unwrap(),
                prefix: 24,
                index: Some(2),
                gateway: false,
                metric: 0,
                link_down: false,
                unicast: true,
                connected: true,
                expires: None,
            }],
            serves,
            hosts: "127.0.0.1 localhost\n10.0.0.2 other.example Other # the other node\n".to_owned(),
        }
    }

    #[test]
    fn an_address_with_two_uses_is_reported_with_both_lines() {
        #[rustfmt::skip]
        let table = [
            // ha.cf                                       haresources              runs   what is said
            ("bcast eth0",                                 "n1 10.0.0.50",          false, vec![]),
            ("bcast eth0",                                 "n1 10.0.0.1/24/eth0",   false, vec!["haresources:1 address 10.0.0.1: it is permanently assigned to eth0 on this machine"]),
            // A running heartbeat may have added the address itself.
            ("bcast eth0",                                 "n1 10.0.0.1/24/eth0",   true,  vec![]),
            ("bcast eth0",                                 "n1 10.0.0.60",          false, vec![]),
            ("bcast eth0",                                 "n1 10.0.0.61",          false, vec![]),
            ("ucast eth0 10.0.0.1\nucast eth0 10.0.0.2",   "n1 10.0.0.2 web",       true,  vec!["haresources:1 address 10.0.0.2: ha.cf:2 sends heartbeats to it"]),
            ("ucast eth0 10.0.0.2",                        "n1 OCF::IPaddr2::ip=10.0.0.2", true, vec!["haresources:1 address 10.0.0.2: ha.cf:1 sends heartbeats to it"]),
            ("ucast eth0 10.0.0.1",                        "n1 10.0.0.50",          true,  vec!["ha.cf:1 ucast eth0: this is the local node's address"]),
            ("ucast eth0 10.0.0.1\nbcast eth0",            "n1 10.0.0.50",          true,  vec![]),
            ("bcast eth0\nping 10.0.0.50",                 "n1 10.0.0.50",          true,  vec!["ha.cf:2 ping node 10.0.0.50 is a virtual IP (haresources:1)"]),
            ("ucast eth0 10.0.0.2\nping 10.0.0.2",         "n1 10.0.0.50",          true,  vec!["ha.cf:2 ping node 10.0.0.2 is a cluster node (line 1)"]),
            ("bcast eth0\nping_group g 10.0.0.1 10.0.0.9", "n1 10.0.0.50",          true,  vec!["ha.cf:2 ping node 10.0.0.1 is the local node"]),
            ("bcast eth0",                                 "n1 10.0.0.50/24/eth7",  true,  vec!["haresources:1 10.0.0.50/24/eth7 cannot be added on this node: there is no interface eth7"]),
            ("ucast eth0 10.0.0.2\nping other",             "n1 10.0.0.50",          true,  vec!["ha.cf:2 ping node 10.0.0.2 is a cluster node (line 1)"]),
            ("bcast eth0",                                 "n1 10.0.0.255/24/eth0", true,  vec!["haresources:1 address 10.0.0.255: it is the broadcast address of eth0"]),
            ("bcast eth0",                                 "n1 10.0.0.0/24/eth0",   true,  vec!["haresources:1 address 10.0.0.0: it is the network address of 10.0.0.0/24"]),
            ("bcast eth0",                                 "n1 10.0.0.50 web\nn2 IPaddr::10.0.0.50/24 db", true, vec!["haresources:2 address 10.0.0.50: also used on line 1"]),
            ("bcast eth0",                                 "n1 192.168.9.9",        true,  vec!["haresources:1 192.168.9.9 cannot be added on this node: 192.168.9.9: no matching route"]),
            ("bcast eth0",                                 "n1 IPaddr::10.0.0.50::24", true, vec!["haresources:1 IPaddr::10.0.0.50::24 cannot be added on this node: expected one argument"]),
            ("bcast eth0",                                 "n1 IPv6addr::web",      true,  vec!["haresources:1 IPv6addr::web cannot be added on this node: \"web\" is not an IP address"]),
        ];
        let me = "n1".parse().unwrap();
        for (cf, lines, runs, said) in table {
            let text = format!("{cf}\nauto_failback on\nlogfacility none\nnode n1 n2\n");
            let cf = ha_cf::parse(Path::new("ha.cf"), &text, &me).value.expect("a good file");
            let groups = haresources::parse(Path::new("haresources"), lines, &[]).value;
            let found = misused_on(&Files::installed(), &cf, &groups.expect("good groups"), &machine(runs));
            let shown: Vec<String> = found
                .iter()
                .map(|c| {
                    let file = c.file.file_name().unwrap().to_string_lossy().into_owned();
                    format!("{file}:{} {}", c.line, c.message)
                })
                .collect();
            assert_eq!(shown.len(), said.len(), "{lines}: {shown:?}");
            for (shown, said) in shown.iter().zip(said) {
                assert!(shown.starts_with(said), "{lines}: {shown}");
            }
        }
    }
}
