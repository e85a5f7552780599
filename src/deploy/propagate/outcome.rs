//! What a node's status says about a change that all nodes have loaded.

use ha_base::status::{Group, GroupState, ProblemKind, Status};

/// Ordered so that the greatest value is that of the cluster.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Outcome {
    Done,
    /// The nodes have yet to agree, or differ in files that were not copied.
    Differing,
    /// Why the change has not taken effect.
    Waiting(String),
    /// Scripts are running.
    Working,
    Failed(String),
    GroupFailed(String),
    CheckRejected(String),
}

/// The nodes examine themselves shortly after a reload.
pub fn of_inspections(status: &Status) -> Outcome {
    if status
        .members()
        .all(|node| node.scripts_differ.is_empty() && node.faults.is_empty())
    {
        Outcome::Done
    } else {
        Outcome::Differing
    }
}

pub fn has_monitor(status: &Status) -> bool {
    status
        .clients
        .iter()
        .any(|program| program.command.ends_with("hb_monitor"))
}

pub fn rejected_check(status: &Status) -> Option<String> {
    let problem = status
        .reported
        .iter()
        .find(|problem| problem.kind == ProblemKind::CheckRejected)?;
    Some(format!("{}: {}", status.node, problem.text))
}

/// Whether the checks of the file with this digest work.
pub fn of_checks(digest: &str, status: &Status) -> Outcome {
    if !has_monitor(status) {
        Outcome::Done
    } else if status.monitors.as_deref().unwrap_or_default() != digest {
        Outcome::Differing
    } else if let Some(why) = rejected_check(status) {
        Outcome::CheckRejected(why)
    } else if status
        .reported
        .iter()
        .any(|problem| problem.kind == ProblemKind::CheckPending)
    {
        Outcome::Working
    } else {
        Outcome::Done
    }
}

/// A fault that a group had before its line was changed does not count.
pub fn of(before: &[Group], status: &Status) -> Outcome {
    let of_group = |group: &Group| {
        let old = before.iter().find(|old| old.key == group.key);
        let is_down = group.unserved_ms.is_some();
        let failure = group
            .failed
            .iter()
            .find(|f| is_down && !f.unready && group.owners.is_empty());
        let failure = failure.map(|f| (&f.node, f.why.as_deref().unwrap_or("see its log")));
        match group
            .change_failure
            .as_deref()
            .map(|why| (&status.node, why))
            .or(failure)
        {
            _ if group.changing => Outcome::Working,
            _ if old
                .is_some_and(|old| old.resources == group.resources && old.change_failure == group.change_failure) =>
            {
                Outcome::Done
            }
            Some(_) if old.is_some_and(|old| old.unserved_ms.is_some()) => Outcome::Done,
            Some((node, why)) => Outcome::GroupFailed(format!("{node}: group {}: {why}", group.key)),
            None if matches!(group.owner_state, Some(GroupState::Starting | GroupState::Stopping)) => Outcome::Working,
            None if is_down => Outcome::Waiting(format!(
                "{} is not running: {}",
                group.key,
                group.obstacle.as_deref().unwrap_or("see cl_status status")
            )),
            None => Outcome::Done,
        }
    };
    let differs = (status.members())
        .any(|n| n.is_running() && (n.lacks_edit || !n.haresources_differ.is_empty() || !n.settings_differ.is_empty()));
    let agreement = match &status.quorum {
        Some(quorum) if quorum.outdated => {
            Outcome::Waiting("the new quorum settings are not in force; see cl_status status".to_owned())
        }
        Some(quorum) if !quorum.in_force => Outcome::Differing,
        _ if differs || !status.active => Outcome::Differing,
        _ => Outcome::Done,
    };
    status.groups.iter().map(of_group).fold(agreement, Outcome::max)
}
