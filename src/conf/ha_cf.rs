//! The ha.cf parser. Each line holds one directive.
//!
//! `directives` lists the known directives. `reader` processes each line and applies individual words (`draft`) or
//! whole lines (`whole_line`) to a draft configuration. `values` parses single words. `whole` performs the checks that
//! need the whole file, such as deadtime against keepalive, the local node's entry, and the order of lines.

mod directives;
mod draft;
pub mod fencing;
mod lenient;
pub mod quorum;
mod reader;
mod values;
mod whole;
mod whole_line;

pub use directives::{DIRECTIVES, Directive, Effect, Shape};
pub use fencing::{FenceDevice, FenceKind, FenceParameters};

pub use quorum::{Quorum, Witness};

use super::access::{Accounts, ApiAuth};
use super::{Complaints, Parsed};
use crate::haresources::LineRules;
use ha_base::ids::{LinkName, NodeName};
use ha_base::record;
use ha_base::time::Duration;
use std::fmt;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum AutoFailback {
    On,
    Off,
    /// The default, as in heartbeat 3.0.6.
    #[default]
    Legacy,
}

impl AutoFailback {
    /// Accepts `legacy` and all boolean spellings, as heartbeat 3.0.6 does.
    pub fn parse(word: &str) -> Option<Self> {
        match (word, values::boolean(word)) {
            ("legacy", _) => Some(Self::Legacy),
            (_, Ok(true)) => Some(Self::On),
            (_, Ok(false)) => Some(Self::Off),
            (_, Err(_)) => None,
        }
    }
}

/// What to do if another host still responds on an address that is about to be taken over.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum IfAnswered {
    /// Fence the previous owner if possible, then take over.
    #[default]
    Fence,
    /// Take over without probing, as heartbeat 3.0.6 does.
    On,
    /// Postpone the takeover until no host responds.
    Off,
}

impl IfAnswered {
    pub fn parse(word: &str) -> Option<Self> {
        match (word, values::boolean(word)) {
            ("fence", _) => Some(Self::Fence),
            (_, Ok(true)) => Some(Self::On),
            (_, Ok(false)) => Some(Self::Off),
            (_, Err(_)) => None,
        }
    }
}

/// Which nodes may join without a `node` line.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Autojoin {
    #[default]
    None,
    /// Other nodes only. The local node needs a `node` line.
    Other,
    /// All nodes, including the local node.
    Any,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NodeKind {
    Normal,
    Ping,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NodeSpec {
    pub name: NodeName,
    pub kind: NodeKind,
    /// The line number in ha.cf.
    pub line: usize,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum MediumKind {
    Bcast {
        dev: String,
    },
    /// `to` is the address or host name as written. The master resolves names at startup; the core never does.
    Ucast {
        dev: String,
        to: String,
    },
    Mcast {
        dev: String,
        group: Ipv4Addr,
        port: u16,
        ttl: u8,
        loopback: bool,
    },
    Ucast6 {
        dev: String,
        to: String,
    },
    Mcast6 {
        dev: String,
        group: std::net::Ipv6Addr,
        port: u16,
        hops: u8,
        loopback: bool,
    },
    Serial {
        device: PathBuf,
        baud: u32,
    },
    /// One host to ping. Each host in a `ping_group` is a separate medium, but they share one node and one link.
    Ping {
        node: NodeName,
        /// The address or host name as written.
        host: String,
        v6: bool,
        group: bool,
    },
}

impl MediumKind {
    /// The interface and the destination of a `ucast` or `ucast6` line.
    pub fn unicast(&self) -> Option<(&str, &str)> {
        match self {
            Self::Ucast { dev, to } | Self::Ucast6 { dev, to } => Some((dev, to)),
            _ => None,
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MediumSpec {
    pub kind: MediumKind,
    /// The route chooses the interface of this `ucast` line. `dev` is empty until [`HaCf::set_interfaces`] supplies it.
    pub is_routed: bool,
    /// The UDP port in effect at this line. Serial media ignore it, and mcast media have their own port.
    pub port: u16,
    pub line: usize,
}

impl MediumSpec {
    /// The link name as in heartbeat 3.0.6: the interface, the device path, or the name of the ping node.
    pub fn link(&self) -> LinkName {
        let name = match &self.kind {
            MediumKind::Ucast { dev, to } | MediumKind::Ucast6 { dev, to } if dev.is_empty() => to.clone(),
            MediumKind::Bcast { dev }
            | MediumKind::Ucast { dev, .. }
            | MediumKind::Mcast { dev, .. }
            | MediumKind::Ucast6 { dev, .. }
            | MediumKind::Mcast6 { dev, .. } => dev.clone(),
            MediumKind::Serial { device, .. } => device.display().to_string(),
            MediumKind::Ping { node, group: true, .. } => node.to_string(),
            MediumKind::Ping { host, .. } => host.clone(),
        };
        name.parse().expect("the ha.cf parser accepts only valid link names")
    }

    /// The ha.cf keyword, such as `bcast` or `ucast`.
    pub fn medium(&self) -> &'static str {
        match self.kind {
            MediumKind::Bcast { .. } => "bcast",
            MediumKind::Ucast { .. } => "ucast",
            MediumKind::Mcast { .. } => "mcast",
            MediumKind::Ucast6 { .. } => "ucast6",
            MediumKind::Mcast6 { .. } => "mcast6",
            MediumKind::Serial { .. } => "serial",
            MediumKind::Ping { group: true, .. } => "ping_group",
            MediumKind::Ping { v6: true, .. } => "ping6",
            MediumKind::Ping { .. } => "ping",
        }
    }

    /// Whether this is a ping medium. It carries no cluster messages, so a cluster needs at least one other medium.
    pub fn is_ping(&self) -> bool {
        matches!(self.kind, MediumKind::Ping { .. })
    }

    /// A description of the destination that is unique among the media in a file.
    pub fn whole(&self) -> String {
        format!("{:?} {}", self.kind, self.port)
    }

    /// Whether this is a serial line. Serial lines use the classic format, and all other media use netstrings.
    pub fn is_serial(&self) -> bool {
        matches!(self.kind, MediumKind::Serial { .. })
    }
}

/// A `respawn` or `failfast` line.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClientLine {
    pub failfast: bool,
    pub user: String,
    pub program: PathBuf,
    pub args: Vec<String>,
    pub line: usize,
    /// The time between SIGTERM and SIGKILL when the program is stopped.
    pub patience: Duration,
}

/// The line as written in ha.cf, with whitespace normalized.
impl fmt::Display for ClientLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let directive = if self.failfast { "failfast" } else { "respawn" };
        write!(f, "{directive} {} {}", self.user, self.program.display())?;
        self.args.iter().try_for_each(|arg| write!(f, " {arg}"))
    }
}

record!(for struct ClientLine { failfast, user, program, args, line, patience });

/// The parsed ha.cf, with defaults applied.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HaCf {
    /// Normal and ping nodes, in file order.
    pub nodes: Vec<NodeSpec>,
    pub media: Vec<MediumSpec>,
    pub keepalive: Duration,
    pub deadtime: Duration,
    pub warntime: Duration,
    pub initdead: Duration,
    pub deadping: Duration,
    pub max_rexmit_delay: Duration,
    pub hopfudge: u8,
    pub auto_failback: AutoFailback,
    /// `msgfmt netstring`, which omits the inner `auth` field.
    pub msgfmt_netstring: bool,
    pub logfile: Option<PathBuf>,
    pub debugfile: Option<PathBuf>,
    pub logfacility: Option<String>,
    pub syslogmsgfmt: bool,
    pub debug: u8,
    pub realtime: bool,
    pub rtprio: u8,
    pub autojoin: Autojoin,
    /// The line number of `autojoin`, or 0 if it is absent.
    pub autojoin_line: usize,
    /// Whether the crm manages the resources, in which case haresources is not used.
    pub crm: bool,
    /// `uuidfrom nodename`
    pub uuid_from_name: bool,
    /// Extension: the timeout for start and stop scripts.
    pub resource_timeout: Duration,
    /// Extension: whether addresses have a kernel lease. `vip_lease off` disables it.
    pub vip_lease: bool,
    /// Extension: `takeover_if_vip_answers`.
    pub if_answered: IfAnswered,
    /// Not a directive: whether the master has created the nf_tables rules for short leases.
    pub has_lease_filter: bool,
    /// Not a directive: every resource in haresources is an address that gets a lifetime from the start.
    pub has_only_addresses: bool,
    /// Not a directive: the scripts that the site has put into resource.d.
    pub own_scripts: Vec<String>,
    /// Extension: whether this node may start unowned groups when it can reach neither a peer nor a ping node.
    pub isolated_takeover: bool,
    /// `isolated_takeover on` is written in the file, so it also applies to a node whose interfaces are all dead.
    pub serves_without_carrier: bool,
    /// Extension: whether to send peers the list of connections to virtual IPs, so that they can notify clients after a
    /// failover.
    pub tickle: bool,
    /// Extension: groups with the same preferred node start, stop and move without regard to each other.
    pub independent_groups: bool,
    pub watchdog: Option<PathBuf>,
    /// Extension: `witness` or `quorum on`.
    pub quorum: Option<Quorum>,
    pub clients: Vec<ClientLine>,
    /// The client authorization rules, including the defaults.
    pub apiauth: Vec<ApiAuth>,
    /// The IDs for the names in `apiauth`. The parser leaves this to a process that can perform lookups.
    pub accounts: Accounts,
    /// The `stonith` and `stonith_host` lines that apply to this node.
    pub fencing: Vec<FenceDevice>,
    /// Some node has a fencing device.
    pub has_fencing: bool,
    /// A `stonith_host` line of some node has a `delay` parameter.
    pub fencing_has_delay: bool,
    /// `env NAME=VALUE`
    pub env: Vec<(String, String)>,
    /// All single-valued directives as written, including defaults, in alphabetical order. They are used for
    /// `cl_status hbparameter` and for the `HA_name` variables passed to scripts.
    pub parameters: Vec<(String, String)>,
}

impl HaCf {
    pub fn line_rules(&self) -> LineRules {
        LineRules {
            are_independent: self.independent_groups,
            own_scripts: self.own_scripts.clone(),
        }
    }

    /// The interface and the destination of each medium that [is routed](MediumSpec::is_routed).
    pub fn routed(&self) -> impl Iterator<Item = (&str, &str)> {
        self.media
            .iter()
            .filter(|m| m.is_routed)
            .filter_map(|m| m.kind.unicast())
    }

    /// Takes one name for each of those media.
    pub fn set_interfaces(&mut self, names: &[String]) {
        for (medium, name) in self.media.iter_mut().filter(|m| m.is_routed).zip(names) {
            if let MediumKind::Ucast { dev, .. } | MediumKind::Ucast6 { dev, .. } = &mut medium.kind {
                dev.clone_from(name);
            }
        }
    }

    /// Returns an error message if `autojoin` is enabled and there are groups. As in heartbeat 3.0.6, the two conflict,
    /// because the haresources of a node that joins automatically has not been compared with ours.
    pub fn autojoin_conflict(&self, haresources: &super::Haresources) -> Option<&'static str> {
        (self.autojoin != Autojoin::None && !haresources.groups.is_empty()).then_some(
            "R1 style resource management conflicts with autojoin set: use `autojoin none` with a node line for each \
             node, or remove all groups from haresources",
        )
    }

    pub fn normal_nodes(&self) -> impl Iterator<Item = &NodeName> {
        self.nodes
            .iter()
            .filter(|n| n.kind == NodeKind::Normal)
            .map(|n| &n.name)
    }
}

/// The defaults: the directive, its value as `getparm` shows it, and the origin of that value. The parser applies these
/// first. `whole` derives warntime, initdead and deadping from deadtime.
pub const DEFAULTS: &[(&str, &str, &str)] = &[
    ("auto_failback", "legacy", "heartbeat 3.0.6"),
    ("autojoin", "none", "heartbeat 3.0.6"),
    ("baud", "19200", "heartbeat 3.0.6"),
    ("cluster", "linux-ha", "heartbeat 3.0.6"),
    ("compression_threshold", "2", "heartbeat 3.0.6"),
    ("conn_logd_time", "60", "heartbeat 3.0.6"),
    ("coredumps", "true", "heartbeat 3.0.6"),
    ("crm", "false", "heartbeat 3.0.6"),
    ("deadtime", "30000ms", "heartbeat 3.0.6"),
    ("debug", "0", "heartbeat 3.0.6"),
    ("hbgenmethod", "file", "heartbeat 3.0.6"),
    ("hopfudge", "1", "heartbeat 3.0.6"),
    ("independent_groups", "off", "heartbeat 3.0.6"),
    ("keepalive", "1000ms", "heartbeat 3.0.6"),
    ("log_badpack", "true", "heartbeat 3.0.6"),
    ("max_rexmit_delay", "250", "heartbeat 3.0.6"),
    ("memreserve", "6500", "heartbeat 3.0.6"),
    ("msgfmt", "classic", "heartbeat 3.0.6"),
    ("normalpoll", "true", "heartbeat 3.0.6"),
    ("realtime", "true", "heartbeat 3.0.6"),
    ("resource_timeout", "300", "not in heartbeat 3.0.6"),
    ("rtprio", "1", "heartbeat 3.0.6"),
    ("syslogmsgfmt", "true", "heartbeat 3.0.6"),
    ("takeover_if_vip_answers", "fence", "not in heartbeat 3.0.6"),
    ("tickle", "off", "not in heartbeat 3.0.6"),
    ("traditional_compression", "no", "heartbeat 3.0.6"),
    ("udpport", "694", "heartbeat 3.0.6"),
    ("uuidfrom", "file", "heartbeat 3.0.6"),
    ("vip_lease", "on", "not in heartbeat 3.0.6"),
];

/// Parses ha.cf for node `me`, and reports all errors with their line numbers.
pub fn parse(file: &Path, text: &str, me: &NodeName) -> Parsed<HaCf> {
    let mut bad = Complaints::about(file);
    let draft = reader::read(text, &mut bad);
    let cf = whole::finish(draft, me, &mut bad);
    bad.finish(|| Some(cf))
}

#[cfg(test)]
mod tests;
