//! The options for creating a lab.

use super::files::{AUTHKEYS, Contents};
use super::rehearsal::{self, Note};
use super::vrrp::Router;
use ha_base::paths;
use std::io;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

/// The source of the nodes' ha.d.
#[derive(Clone, Debug)]
pub enum Config {
    /// A generated configuration, with a heartbeat interval of 100 ms and the given lines.
    Plain {
        /// Lines to append to the generated ha.cf.
        ha_cf: String,
        haresources: String,
    },
    /// The exact file contents. The nodes are taken from ha.cf.
    Texts {
        ha_cf: String,
        haresources: String,
        authkeys: String,
    },
    /// A copy of a site's ha.d; see [`rehearsal`].
    Site(PathBuf),
    /// No heartbeat configuration: the nodes run hb_vrrp.
    Vrrp(Vec<Router>),
}

impl Default for Config {
    fn default() -> Self {
        Self::Plain {
            ha_cf: String::new(),
            haresources: "node1 10.77.0.100\n".into(),
        }
    }
}

#[derive(Clone, Debug)]
pub struct Options {
    pub name: String,
    /// The node names for [`Config::Plain`]; other configurations define their own. The default is `node1` and `node2`.
    pub nodes: Vec<String>,
    pub config: Config,
    /// For [`Config::Site`]: whether to run the host's scripts and programs instead of stubs.
    pub real: bool,
    /// Whether to connect the first two nodes with a serial line.
    pub serial: bool,
    /// For [`Config::Plain`]: whether to use the cluster resource manager instead of haresources.
    pub crm: bool,
    /// Whether to use the quorum protocol even if ha.cf does not: with a witness for two nodes, and `quorum on` for more.
    pub witness: bool,
    /// The nodes that run heartbeat 3.0.6.
    pub hb3: Vec<String>,
    /// The directory of the unpacked 3.0.6 packages. For the default, see [`hb3::packages`](super::hb3::packages).
    pub packages: Option<PathBuf>,
    /// Ping nodes to create as separate hosts, each named by its address. The client answers for any other ping nodes
    /// in ha.cf.
    pub ping: Vec<IpAddr>,
    /// Whether to shut the lab down when this process exits for any reason, or when the [`Lab`](super::Lab) is dropped.
    pub owned: bool,
    /// The path of hb_lab. If `None`, it is this executable or is found near it.
    pub program: Option<PathBuf>,
}

impl Options {
    pub fn new(name: &str) -> Self {
        Self {
            name: name.into(),
            nodes: Vec::new(),
            config: Config::default(),
            real: false,
            serial: false,
            crm: false,
            witness: false,
            hb3: Vec::new(),
            packages: None,
            ping: Vec::new(),
            owned: true,
            program: None,
        }
    }
}

/// Returns the configuration files for all nodes. `programs` is the directory of the heartbeat binaries.
pub(super) fn contents(options: &Options, programs: &Path) -> io::Result<Contents> {
    match &options.config {
        Config::Plain { ha_cf, haresources } => {
            let mut nodes = options.nodes.clone();
            if nodes.is_empty() {
                nodes = vec!["node1".into(), "node2".into()];
            }
            let mut text = String::from(
                "logfile /var/log/ha-log\nkeepalive 100ms\nwarntime 300ms\ndeadtime 500ms\ninitdead 10\nudpport 694\n\
                 bcast eth0\nauto_failback on\n",
            );
            if options.serial {
                text.push_str("baud 19200\nserial /dev/ttyS0\n");
            }
            if options.crm {
                text.push_str("crm on\n");
            }
            text.push_str(&format!("node {}\n", nodes.join(" ")));
            for host in &options.ping {
                let directive = if host.is_ipv6() { "ping6" } else { "ping" };
                text.push_str(&format!("{directive} {host}\n"));
            }
            text.push_str(ha_cf);
            Ok(Contents {
                ha_cf: text,
                haresources: if options.crm {
                    String::new()
                } else {
                    haresources.clone()
                },
                authkeys: AUTHKEYS.into(),
                ..Contents::default()
            })
        }
        Config::Texts {
            ha_cf,
            haresources,
            authkeys,
        } => Ok(Contents {
            ha_cf: ha_cf.clone(),
            haresources: haresources.clone(),
            authkeys: authkeys.clone(),
            ..Contents::default()
        }),
        Config::Vrrp(routers) => {
            let has_file = routers.iter().any(|router| router.file.is_some());
            let note = has_file.then(|| Note::Real("any script that these files name".into()));
            Ok(Contents {
                notes: note.into_iter().collect(),
                ..Contents::default()
            })
        }
        Config::Site(dir) => {
            // Programs from the heartbeat 3.0.6 packages are visible only inside those nodes.
            let there = |program: &Path| {
                let ours = paths::packaged(program).map(|name| programs.join(name));
                program.exists() || ours.is_some_and(|p| p.exists()) || !options.hb3.is_empty()
            };
            rehearsal::read(dir, options.real, &there)
        }
    }
}
