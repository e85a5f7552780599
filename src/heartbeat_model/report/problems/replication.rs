//! The problems of DRBD resources that are not mirrored, or whose fencing needs attention.

use crate::report::problems::{Found, because};
use ha_base::sorted::Map;
use ha_base::status::drbd::{Replica, State, percent};
use ha_base::status::{Node, ProblemKind as Kind, Status};

type Copies<'a> = [(&'a Node, &'a Replica)];

pub(super) fn drbd(status: &Status, found: &mut Found) {
    let mut resources: Map<&str, Vec<_>> = Map::new();
    for (node, replica) in status.replicas().filter(|(_, replica)| replica.state != State::Pending) {
        resources.entry(&replica.resource).or_default().push((node, replica));
    }
    for (resource, copies) in &resources {
        // If no node knows the resource, drbddisk either fails or is the site's own script.
        if copies.iter().any(|(_, replica)| replica.state != State::Undefined) {
            of_resource(status, resource, copies, found);
            of_fencing(status, resource, copies, found);
        }
    }
}

fn of_resource(status: &Status, resource: &str, copies: &Copies<'_>, found: &mut Found) {
    for (node, replica) in copies.iter().filter(|(_, replica)| replica.state == State::Unknown) {
        let why = because(replica.error.as_deref());
        let text = format!(
            "the state of DRBD {resource} on {} is unknown{why}; run drbdctl status there",
            node.name
        );
        found.warning(Kind::Replication, text, None);
    }
    if copies.iter().any(|(_, replica)| replica.differs) {
        let text = format!("a verification has found that the disks of DRBD {resource} DIFFER; see hb_troubleshoot(7)");
        found.add(true, Kind::Replication, text, None);
    }
    // A node that is down or undefined in spite of this has no disk in the resource.
    let has_mirror = copies.iter().any(|(_, replica)| replica.state == State::InSync);
    let is_faulty = |state| match state {
        State::Unknown | State::Pending | State::InSync => false,
        State::Undefined | State::Down => !has_mirror,
        State::StandAlone | State::Connecting | State::Target | State::Source | State::Partial => true,
    };
    let faulty = copies.iter().filter(|(_, replica)| is_faulty(replica.state));
    let Some((node, worst)) = faulty.min_by_key(|(_, replica)| replica.state) else {
        return;
    };
    if worst.connection.starts_with("PausedSync") {
        let text = format!(
            "the resynchronization of DRBD {resource} is paused; unless it is waiting for another one, run drbdadm resume-sync {resource}"
        );
        return found.warning(Kind::Resynchronization, text, None);
    }
    if let Some(permille) = worst.done_permille {
        let direction = if worst.state == State::Target { "to" } else { "from" };
        let progress = if permille > 0 {
            format!(" ({} done)", percent(permille))
        } else {
            String::new()
        };
        let text = format!(
            "DRBD {resource} is resynchronizing {direction} {}{progress}; keep both nodes running",
            node.name
        );
        return found.warning(Kind::Resynchronization, text, None);
    }
    let text = format!(
        "DRBD {resource} is NOT MIRRORED{}: {}",
        comparison(copies),
        cause(status, node, worst)
    );
    found.add(!is_planned(status), Kind::Replication, text, None);
}

fn of_fencing(status: &Status, resource: &str, copies: &Copies<'_>, found: &mut Found) {
    let up = || copies.iter().filter(|(_, replica)| replica.state.is_up());
    let is_fenced = up().any(|(_, replica)| replica.fenced);
    let lacks_votes = is_fenced && status.quorum.is_none();
    for (node, replica) in up() {
        let is_incomplete = replica.fencing_incomplete || (is_fenced && !replica.fenced);
        if is_incomplete || (lacks_votes && node.name == status.node) {
            let text = format!(
                "the fencing of DRBD {resource} is incomplete, so a failover can lose writes; run heartbeat -t on {}",
                node.name
            );
            found.warning(Kind::Protection, text, None);
        }
    }
    // A haresources group shows this as its obstacle.
    let is_usable = |replica: &Replica| replica.primary || replica.barred.is_none();
    if status.crm.is_some() && !up().any(|(_, replica)| is_usable(replica)) {
        for (node, bar) in up().filter_map(|(node, replica)| Some((node, replica.barred?))) {
            found.add(true, Kind::Replication, bar.explain(resource, &node.name), None);
        }
    }
}

fn comparison(copies: &Copies<'_>) -> String {
    if let Some((node, _)) = copies.iter().find(|(_, replica)| replica.frozen && replica.fenced) {
        return format!(
            ", and {} has SUSPENDED its writes (see hb_troubleshoot(7) if that lasts)",
            node.name
        );
    }
    if let Some((node, _)) = copies
        .iter()
        .find(|(_, replica)| replica.primary && replica.is_unusable())
    {
        return format!(", and the primary {} has NO USABLE DISK", node.name);
    }
    let Some((node, behind)) = copies.iter().find(|(_, replica)| replica.behind) else {
        return String::new();
    };
    match copies.iter().find(|(_, replica)| replica.lead > behind.lead) {
        Some((leader, _)) if behind.lead > 0 => {
            format!(", and the disks have diverged ({}'s was used last)", leader.name)
        }
        _ => format!(", and {} has older data", node.name),
    }
}

/// The crm stops DRBD on a node in standby.
fn is_planned(status: &Status) -> bool {
    status
        .members()
        .any(|node| status.is_in_standby(node) && (node.stopped.is_some() || status.crm.is_some()))
}

fn cause(status: &Status, node: &Node, replica: &Replica) -> String {
    let Replica { resource, disk, .. } = replica;
    let name = &node.name;
    let absent = status.members().find(|node| !node.is_running());
    match (replica.state, absent) {
        (State::Undefined, _) => {
            format!("{resource} is not configured on {name}; install drbd-utils and the resource's file there")
        }
        (State::Down, _) if status.crm.is_some() => format!("{resource} is down on {name}; see crm status"),
        (State::Down, _) => format!(
            "{resource} is down on {name}{}; run drbdadm adjust {resource} there",
            because(replica.error.as_deref())
        ),
        (State::StandAlone, _) => {
            format!("{resource} is StandAlone on {name}, possibly after a split brain; run drbdctl recover {resource}")
        }
        (State::Target, _) => format!("the disk on {name} is {disk}; see the kernel log there, and hb_troubleshoot(7)"),
        (State::Source, _) => format!("the peer of {name} has no up-to-date disk; see the kernel log there"),
        (_, Some(absent)) => format!("{resource} is not connected; bring {} back", absent.name),
        (_, None) => format!("{resource} is not connected; check the replication link and the firewall"),
    }
}
