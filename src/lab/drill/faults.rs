//! The faults of a drill.

use super::cluster::{Check, Cluster, Manager, SERIAL};
use super::history::State;
use ha_base::secret;
use std::time::Duration;

/// About as long as a snapshot or a live migration stops a virtual machine.
pub const PAUSE: Duration = Duration::from_secs(2);
/// Each crash takes a lab of its own.
const MOST_CRASHES: usize = 8;
/// A slower check is as bad as none.
const LONGEST_CHECK: Duration = Duration::from_secs(600);

/// The words for `--only` and for `kind` in JSON.
pub const KINDS: [&str; 10] = [
    "power",
    "link",
    "isolation",
    "partition",
    "switch",
    "pause",
    "kill",
    "crash",
    "witness",
    "move",
];

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Fault {
    Power(String),
    /// The link drops everything but keeps its carrier, which is harder to notice than a pulled cable.
    Link {
        node: String,
        link: String,
    },
    Isolation(String),
    /// The node loses its peers, but not the clients or the witness.
    Partition(String),
    /// All hosts on this network lose their carrier for a while.
    Switch(String),
    Pause(String),
    Kill(String),
    Crash {
        node: String,
        service: String,
    },
    Witness,
    Move(String),
}

impl Fault {
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Power(_) => "power",
            Self::Link { .. } => "link",
            Self::Isolation(_) => "isolation",
            Self::Partition(_) => "partition",
            Self::Switch(_) => "switch",
            Self::Pause(_) => "pause",
            Self::Kill(_) => "kill",
            Self::Crash { .. } => "crash",
            Self::Witness => "witness",
            Self::Move(_) => "move",
        }
    }

    pub fn node(&self) -> Option<&str> {
        match self {
            Self::Power(node)
            | Self::Link { node, .. }
            | Self::Isolation(node)
            | Self::Partition(node)
            | Self::Pause(node)
            | Self::Kill(node)
            | Self::Crash { node, .. }
            | Self::Move(node) => Some(node),
            Self::Switch(_) | Self::Witness => None,
        }
    }

    pub fn link(&self) -> Option<&str> {
        match self {
            Self::Link { link, .. } | Self::Switch(link) => Some(link),
            _ => None,
        }
    }

    pub fn service(&self) -> Option<&str> {
        match self {
            Self::Crash { service, .. } => Some(service),
            _ => None,
        }
    }

    pub fn title(&self, cluster: &Cluster) -> String {
        match self {
            Self::Power(node) => format!("{node} loses power"),
            Self::Link { node, link } => format!("{node} loses {link}"),
            Self::Isolation(node) => format!("{node} is isolated"),
            Self::Partition(node) => format!("{node} loses only its peers"),
            Self::Switch(link) => format!("switch of {link} is off for {} s", cluster.reaction.as_secs()),
            Self::Pause(node) => format!("{node} pauses for {} s", PAUSE.as_secs()),
            Self::Kill(node) => format!("daemons of {node} are killed"),
            Self::Crash { node, service } => format!("{} crashes on {node}", shortened(service)),
            Self::Witness => "witness loses power".to_owned(),
            Self::Move(node) => format!("planned move from {node}"),
        }
    }

    /// Zero for a fault that does not end by itself. A switch stays off until all timers have expired.
    pub fn duration(&self, cluster: &Cluster) -> Duration {
        match self {
            Self::Switch(_) => cluster.reaction,
            Self::Pause(_) => PAUSE,
            _ => Duration::ZERO,
        }
    }

    /// For how long the cluster is observed even if all seems well. A second owner may appear late.
    pub fn least_observation(&self, cluster: &Cluster) -> Duration {
        match self {
            Self::Crash { .. } | Self::Move(_) => Duration::ZERO,
            _ => cluster.reaction,
        }
    }

    /// For how long a service may be down before it counts as lost.
    pub fn patience(&self, cluster: &Cluster) -> Duration {
        let Self::Crash { service, .. } = self else {
            return 2 * cluster.reaction;
        };
        match cluster.part(service).and_then(|part| part.check()) {
            Some(Check::Within(within) | Check::Weighted(within)) => cluster.reaction + within.min(LONGEST_CHECK),
            Some(Check::Missing) | None => cluster.reaction,
        }
    }
}

/// Secrets are hidden first, because a shortened name may no longer show that it has one.
fn shortened(name: &str) -> String {
    const LONGEST: usize = 30;
    let name = secret::hide(name);
    if name.chars().count() <= LONGEST {
        return name.into_owned();
    }
    name.chars().take(LONGEST - 3).chain("...".chars()).collect()
}

/// Lists the faults for a cluster that is in `state` when it is healthy, and notes what they do not cover.
pub fn list(cluster: &mut Cluster, state: &State) -> Vec<Fault> {
    let owner = state.owner(&cluster.parts).unwrap_or(&cluster.nodes[0]).to_owned();
    let mut faults: Vec<Fault> = cluster.nodes.iter().cloned().map(Fault::Power).collect();
    // The loss of a node's only link is its isolation.
    if cluster.networks.len() > 1 || cluster.has_serial {
        for network in &cluster.networks {
            faults.extend(cluster.nodes.iter().map(|node| Fault::Link {
                node: node.clone(),
                link: network.name.clone(),
            }));
        }
    }
    if cluster.has_serial {
        faults.push(Fault::Link {
            node: cluster.nodes[0].clone(),
            link: SERIAL.to_owned(),
        });
    }
    faults.extend(cluster.nodes.iter().cloned().map(Fault::Isolation));
    if cluster.manager == Manager::Vrrp {
        cluster.leave_untested("blocked adverts, which always cause two masters with VRRP".to_owned());
    } else {
        faults.push(Fault::Partition(owner.clone()));
    }
    faults.extend(
        cluster
            .networks
            .iter()
            .map(|network| Fault::Switch(network.name.clone())),
    );
    faults.extend([Fault::Pause(owner.clone()), Fault::Kill(owner.clone())]);
    faults.extend(crashes(cluster, state, &owner));
    if cluster.has_witness() {
        faults.push(Fault::Witness);
    }
    faults.push(Fault::Move(owner));
    faults
}

fn crashes(cluster: &mut Cluster, state: &State, owner: &str) -> Vec<Fault> {
    let mut services: Vec<_> = cluster.parts.iter().filter(|part| part.check().is_some()).collect();
    services.sort_by_key(|service| service.check() != Some(Check::Missing));
    let mut faults = Vec::new();
    for service in services {
        let nodes = state.providers(service);
        let node = nodes.iter().find(|node| **node == owner).or(nodes.first());
        faults.extend(node.map(|node| Fault::Crash {
            node: (*node).to_owned(),
            service: service.name.clone(),
        }));
    }
    if faults.is_empty() {
        cluster.leave_untested(format!(
            "a crashed service, because there is none to simulate on {owner}"
        ));
    }
    if faults.len() > MOST_CRASHES {
        cluster.leave_untested(format!("the crashes of {} more services", faults.len() - MOST_CRASHES));
        faults.truncate(MOST_CRASHES);
    }
    faults
}
