//! Judges the outcome of a fault, and names the change that would cure it.

use super::cluster::{Check, Cluster, Fencing, Manager, Network};
use super::faults::{Fault, PAUSE};
use super::history::Outcome;
use std::time::Duration;

/// A shorter gap is not attributed to a fault that should be harmless.
const NOTICEABLE: Duration = Duration::from_millis(500);

ha_base::words! {
    /// In order of severity.
    pub enum Problem {
        Twice = "twice",
        /// A service did not come back.
        Down = "down",
        /// A node was reset, although the fault did not require that.
        Reset = "reset",
        /// There was downtime, although the fault did not affect the service.
        Interrupted = "interrupted",
        /// A planned move left the service where it was.
        Stayed = "stayed",
    }
}

/// The nodes that the cluster has reset.
pub fn resets(cluster: &Cluster, fault: &Fault, outcome: &Outcome) -> Vec<String> {
    let is_reset = |node: &&String| cluster.nodes.contains(node) && *fault != Fault::Power((*node).clone());
    outcome.off.iter().filter(is_reset).cloned().collect()
}

pub fn problem(cluster: &Cluster, fault: &Fault, outcome: &Outcome) -> Option<Problem> {
    let allowed_resets = match fault {
        Fault::Link { .. } | Fault::Isolation(_) | Fault::Partition(_) | Fault::Kill(_) => 1,
        // Only on-fail=fence causes this.
        Fault::Crash { .. } => 1,
        _ => 0,
    };
    if !outcome.twice.is_empty() {
        Some(Problem::Twice)
    } else if !outcome.still_down.is_empty() {
        Some(Problem::Down)
    } else if resets(cluster, fault, outcome).len() > allowed_resets {
        Some(Problem::Reset)
    } else if outcome.downtime > NOTICEABLE && should_be_harmless(cluster, fault, outcome) {
        Some(Problem::Interrupted)
    } else if matches!(fault, Fault::Move(node) if outcome.after.is_needed(node, &cluster.parts)) {
        Some(Problem::Stayed)
    } else {
        None
    }
}

fn should_be_harmless(cluster: &Cluster, fault: &Fault, outcome: &Outcome) -> bool {
    let is_for_heartbeats = |link: &str| cluster.network(link).is_none_or(Network::is_only_for_heartbeats);
    let is_needed = |node: &str| outcome.before.is_needed(node, &cluster.parts);
    match fault {
        Fault::Power(node) | Fault::Isolation(node) => !is_needed(node),
        Fault::Link { node, link } => !is_needed(node) || is_for_heartbeats(link),
        Fault::Switch(link) => is_for_heartbeats(link),
        Fault::Witness => true,
        Fault::Partition(_) | Fault::Pause(_) | Fault::Kill(_) | Fault::Crash { .. } | Fault::Move(_) => false,
    }
}

pub fn advice(cluster: &Cluster, fault: &Fault, problem: Problem) -> String {
    let specific = match (fault, cluster.manager) {
        (Fault::Crash { service, .. }, _) => for_crash(cluster, service),
        (_, Manager::Vrrp) => for_vrrp(cluster, fault),
        (_, Manager::Haresources | Manager::Crm) => {
            for_bans(cluster, fault, problem).or_else(|| for_heartbeat(cluster, fault, problem))
        }
    };
    let general = match cluster.manager {
        Manager::Crm => "Let every resource run on another node. crm_simulate(8) shows what prevents that.",
        Manager::Haresources | Manager::Vrrp => {
            "Repeat this fault in \"hb_lab up\", and read \"cl_status status\" there."
        }
    };
    specific.unwrap_or(general.to_owned())
}

fn for_crash(cluster: &Cluster, service: &str) -> Option<String> {
    let advice = match (cluster.part(service)?.check()?, cluster.manager) {
        (Check::Missing, Manager::Haresources) => {
            "Add \"* status\" to the file monitors, and \"respawn root /usr/lib/heartbeat/hb_monitor\" to ha.cf."
        }
        (Check::Missing, Manager::Crm) => return Some(format!("Add \"op monitor interval=10s\" to {service}.")),
        (Check::Missing, Manager::Vrrp) => "Its check is not tracked. Track it in the instance, without a weight.",
        (Check::Weighted(_), _) => {
            "Remove the weight of its check. A weight has no effect with nopreempt, or if it is too small."
        }
        (Check::Within(_), Manager::Crm) => return None,
        (Check::Within(_), _) => "Check it on every node, at least once a minute.",
    };
    Some(advice.to_owned())
}

fn for_vrrp(cluster: &Cluster, fault: &Fault) -> Option<String> {
    let link = fault.link()?;
    if cluster.network(link)?.is_only_for_heartbeats() {
        return Some(format!("Send the adverts on the clients' interface instead of {link}."));
    }
    Some(format!(
        "Track a vrrp_script with \"ping -c1 -I {link} HOST\", without a weight."
    ))
}

/// Applies if all nodes that could have taken over are banned.
fn for_bans(cluster: &Cluster, fault: &Fault, problem: Problem) -> Option<String> {
    let failed = fault.node()?;
    let ban = |node: &String| cluster.bans.iter().find(|(_, banned)| banned == node);
    let others = cluster.nodes.iter().filter(|node| *node != failed);
    let bans: Vec<_> = others.map(ban).collect::<Option<_>>()?;
    let (what, node) = bans.first()?;
    matches!(problem, Problem::Down | Problem::Stayed)
        .then(|| format!("Remove {what}, which keeps resources off {node}."))
}

fn for_heartbeat(cluster: &Cluster, fault: &Fault, problem: Problem) -> Option<String> {
    let add_quorum = match cluster.nodes.len() {
        2 => "Add a witness in the clients' network, and a watchdog; see hb_quorum(7).",
        _ => "Add \"quorum on\" and a watchdog to ha.cf; see hb_quorum(7).",
    };
    let network = fault.link().and_then(|link| cluster.network(link));
    let is_only_link = network.is_some_and(|network| network.has_heartbeats) && cluster.heartbeat_links() == 1;
    let clients = &cluster.networks[0].name;
    let advice = match (fault, problem) {
        (Fault::Pause(_), _) => format!("Raise deadtime to {} or more.", 2 * PAUSE.as_secs() + 1),
        (Fault::Move(_) | Fault::Witness, _) => return None,
        (Fault::Link { link, .. }, Problem::Down) if !is_only_link && network?.has_clients => {
            for_lost_clients(cluster, link, add_quorum)?
        }
        (Fault::Link { .. } | Fault::Switch(_), _) if is_only_link && !network?.has_clients => {
            format!("Add a heartbeat link on {clients} to ha.cf.")
        }
        (Fault::Switch(_), Problem::Reset | Problem::Down) if is_only_link => {
            "Add a second heartbeat link that does not use this switch.".to_owned()
        }
        (Fault::Power(_), Problem::Down) if !cluster.has_quorum => match cluster.fencing {
            Fencing::Onboard => format!("The fence device loses power with its node. {add_quorum}"),
            Fencing::Manual => format!("meatware waits for an operator. {add_quorum}"),
            Fencing::Kdump => format!("fence_kdump confirms only a kernel panic. {add_quorum}"),
            Fencing::None | Fencing::Network | Fencing::Storage => add_quorum.to_owned(),
        },
        (Fault::Power(_), Problem::Interrupted) if cluster.manager == Manager::Crm => {
            "Set resource-stickiness, and interleave=true on clones.".to_owned()
        }
        _ if !cluster.has_quorum => add_quorum.to_owned(),
        _ if cluster.has_witness() && !cluster.networks[0].has_witness => {
            format!("Move the witness to the clients' network, {clients}.")
        }
        _ => return None,
    };
    Some(advice)
}

/// The owner has lost the clients' network, but its peer still receives its heartbeats.
fn for_lost_clients(cluster: &Cluster, link: &str, add_quorum: &str) -> Option<String> {
    let network = cluster.network(link)?;
    let has_third_voter = network.has_witness || cluster.nodes.len() > 2;
    let ping = match cluster.manager {
        Manager::Crm => format!("a clone of ocf:pacemaker:ping for a host on {link}, with a location rule"),
        _ => format!("\"ping\" with a host on {link}, and \"respawn hacluster /usr/lib/heartbeat/ipfail\""),
    };
    let advice = match (has_third_voter, network.has_heartbeats) {
        (true, true) => return None,
        (true, false) => format!("Add a heartbeat link on {link} to ha.cf."),
        (false, true) if !cluster.has_quorum => format!("{add_quorum} Or add {ping}."),
        (false, _) => format!("Add {ping}."),
    };
    Some(advice)
}
