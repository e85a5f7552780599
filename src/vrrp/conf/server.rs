//! The `virtual_server` block and its real servers.

use super::balance::{self, Balance};
use super::checker::{self, Checker, Times};
use super::tree::Statement;
use super::{Command, Complaints, Config, SourceLine, ValueFile};
use ha_base::wire::ipvs::{Forwarding, Name};
use ha_conf::network_check::Tls;
use std::net::{IpAddr, SocketAddr};

/// A virtual server.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct VirtualServer {
    pub place: SourceLine,
    /// The name used in keepalived's log messages, such as `[192.168.0.204]:tcp:3306`.
    pub title: String,
    /// The minimum total weight of healthy servers.
    pub quorum: u32,
    pub hysteresis: u32,
    pub quorum_up: Option<Command>,
    pub quorum_down: Option<Command>,
    /// Whether servers are considered down until a check passes.
    pub alpha: bool,
    /// Whether all servers are reported as down at shutdown.
    pub omega: bool,
    /// `ha_suspend`: checks run only while this host has one of these addresses. If the list is empty, they always run.
    pub checked_with: Vec<IpAddr>,
    pub smtp_alert: Option<bool>,
    pub balance: Balance,
    pub servers: Vec<RealServer>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RealServer {
    pub title: String,
    pub address: SocketAddr,
    pub weight: u32,
    pub forwarding: Forwarding,
    pub inhibit: bool,
    /// The upper and lower connection thresholds, at which the server stops and resumes taking connections. 0 means no
    /// limit.
    pub most: u32,
    pub least: u32,
    pub notify_up: Option<Command>,
    pub notify_down: Option<Command>,
    pub smtp_alert: Option<bool>,
    pub checkers: Vec<Checker>,
}

/// keepalived keywords that hb_vrrp does not support.
const NOT_DONE: [&str; 6] = [
    "connect_timeout_ms",
    "delay",
    "fast_recovery",
    "flag-3",
    "hashed",
    "snmp_name",
];

pub(super) fn read(block: &Statement, config: &mut Config, complaints: &mut Complaints) {
    let (first, second) = (block.word(0).unwrap_or(""), block.word(1).unwrap_or("0"));
    let protocol = block.block.iter().flatten().find(|s| s.words[0] == "protocol");
    let protocol = protocol.and_then(|s| s.word(0)).unwrap_or("TCP").to_lowercase();
    let title = match first {
        "fwmark" => format!("FWM {second}"),
        "group" => format!("[{second}]:{protocol}"),
        ip => format!("[{ip}]:{protocol}:{second}"),
    };
    let mut draft = balance::Draft::new(block, config, complaints);
    let (mut quorum, mut hysteresis) = (1, 0);
    let (mut quorum_up, mut quorum_down) = (None, None);
    let (mut weight, mut omega, mut smtp_alert) = (1, false, None);
    let (mut times, mut host, mut suspend) = (Times::default(), None, None);
    for s in block.block.iter().flatten().filter(|s| s.words[0] != "real_server") {
        match s.words[0].as_str() {
            _ if times.read(s, complaints) || draft.word(s, complaints) => {}
            "quorum" => quorum = s.number(1..=1_000_000, complaints).map_or(1, |n| n as u32),
            "hysteresis" => hysteresis = s.number(0..=1_000_000, complaints).map_or(0, |n| n as u32),
            "quorum_up" => quorum_up = s.command(false, complaints),
            "quorum_down" => quorum_down = s.command(false, complaints),
            "weight" => weight = s.number(0..=65_535, complaints).map_or(1, |n| n as u32),
            "ha_suspend" => suspend = Some(s),
            "omega" => omega = true,
            "smtp_alert" => smtp_alert = s.switch(complaints),
            "virtualhost" => host = s.word(0).map(str::to_owned),
            word if NOT_DONE.contains(&word) => complaints.not_done(&s.place, word),
            word => complaints.unknown(&s.place, word, "virtual_server"),
        }
    }
    let lines = |word: &'static str| block.block.iter().flatten().filter(move |s| s.words[0] == word);
    let first_server = lines("real_server").find_map(|s| s.word(0)?.parse::<IpAddr>().ok());
    let mut balance = draft.finish(first_server.is_some_and(|ip| ip.is_ipv6()));
    if let (Some((at, own)), Some(s)) = (balance.sorry, lines("sorry_server").next_back()) {
        let reached = balance.reaches(s, at, own.unwrap_or(balance.forwarding), complaints);
        balance.sorry = Some((reached, own));
    }
    let defaults = Defaults {
        times,
        host,
        weight,
        tls: &config.tls,
        files: &config.files,
        protocol: &protocol,
        balance: &balance,
    };
    let servers = lines("real_server").filter_map(|s| real_server(s, &defaults, complaints));
    let servers: Vec<RealServer> = servers.collect();
    config.servers.push(VirtualServer {
        place: block.place.clone(),
        title,
        quorum,
        hysteresis,
        quorum_up,
        quorum_down,
        alpha: times.alpha,
        omega,
        smtp_alert,
        checked_with: suspend.map_or_else(Vec::new, |s| addresses(s, &balance, complaints)),
        balance,
        servers,
    });
}

/// Returns the addresses that `ha_suspend` depends on.
fn addresses(s: &Statement, balance: &Balance, complaints: &mut Complaints) -> Vec<IpAddr> {
    let all = balance.names.iter().filter_map(|name| match name {
        Name::At { address, .. } => Some(address.ip()),
        Name::Mark { .. } => None,
    });
    let all: Vec<IpAddr> = all.collect();
    if all.is_empty() {
        complaints.warn(
            &s.place,
            "ha_suspend: this virtual server has no address; its checks always run",
        );
    }
    all
}

/// The settings that real servers inherit from their virtual server.
struct Defaults<'p> {
    times: Times,
    host: Option<String>,
    weight: u32,
    tls: &'p Tls,
    files: &'p [ValueFile],
    protocol: &'p str,
    balance: &'p Balance,
}

fn real_server(block: &Statement, defaults: &Defaults<'_>, complaints: &mut Complaints) -> Option<RealServer> {
    let (mut times, mut host) = (defaults.times, defaults.host.clone());
    let ip = block.ip(complaints)?;
    let port = block.word(1).map_or(Some(0), |p| p.parse().ok());
    let Some(port) = port else {
        let what = format!(
            "real_server {ip}: invalid port \"{}\"; ignored",
            block.word(1).unwrap_or("")
        );
        complaints.warn(&block.place, what);
        return None;
    };
    let mut server = RealServer {
        title: String::new(),
        address: SocketAddr::new(ip, port),
        weight: defaults.weight,
        forwarding: defaults.balance.forwarding,
        inhibit: defaults.balance.inhibit,
        most: 0,
        least: 0,
        notify_up: None,
        notify_down: None,
        smtp_alert: None,
        checkers: Vec::new(),
    };
    let mut checks = Vec::new();
    for s in block.block.iter().flatten() {
        match s.words[0].as_str() {
            _ if times.read(s, complaints) => {}
            "weight" => server.weight = s.number(0..=65_535, complaints).map_or(1, |n| n as u32),
            "inhibit_on_failure" => server.inhibit = true,
            "uthreshold" => server.most = s.number(0..=i64::from(i32::MAX), complaints).map_or(0, |n| n as u32),
            "lthreshold" => server.least = s.number(0..=i64::from(i32::MAX), complaints).map_or(0, |n| n as u32),
            "lvs_method" => server.forwarding = balance::method(s, complaints).unwrap_or(server.forwarding),
            "notify_up" => server.notify_up = s.command(false, complaints),
            "notify_down" => server.notify_down = s.command(false, complaints),
            "smtp_alert" => server.smtp_alert = s.switch(complaints),
            "virtualhost" => host = s.word(0).map(str::to_owned),
            word if checker::BLOCKS.contains(&word) => checks.push(s),
            "FILE_CHECK" => server.checkers.extend(checker::file(s, defaults.files, complaints)),
            "BFD_CHECK" => complaints.warn(&s.place, "BFD_CHECK is not supported: the check is disabled"),
            word if NOT_DONE.contains(&word) => complaints.not_done(&s.place, word),
            word => complaints.unknown(&s.place, word, "real_server"),
        }
    }
    let written = server.address;
    server.address = defaults.balance.reaches(block, written, server.forwarding, complaints);
    server.title = format!("[{ip}]:{}:{}", defaults.protocol, server.address.port());
    let checked = if port == 0 { server.address } else { written };
    for s in checks {
        let more = checker::read(s, times, checked, host.as_deref(), defaults.tls, complaints);
        server.checkers.extend(more);
    }
    Some(server)
}
