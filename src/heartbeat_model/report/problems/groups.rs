//! The problems of haresources groups.

use crate::report::problems::{Found, because};
use ha_base::status::{Failure, Group, GroupState, Problem, ProblemKind as Kind, Retry, Status};

pub(super) fn group(status: &Status, group: &Group, found: &mut Found) {
    let key = &group.key;
    let since = group.unserved_ms.unwrap_or(group.since_ms);
    match &group.owners[..] {
        // Until this node is active, it does not know the owners.
        [] if !status.active => {}
        [] if !status.unreachable.is_empty() => {
            let nodes = status.unreachable.join(" or ");
            let text = format!("resource {key} may be running on {nodes}, which is unreachable");
            found.add(Problem::bad(Kind::ServiceUnknown, key, text).since(since));
        }
        [] => {
            let why = because(group.obstacle.as_deref());
            let text = format!("resource {key} is NOT RUNNING on any node{why}");
            let problem = Problem::bad(Kind::ServiceDown, key, text).since(since);
            found.add(retry(group).into_iter().fold(problem, Problem::remedy));
        }
        [owner] => owned(status, group, owner).into_iter().for_each(|p| found.add(p)),
        several => {
            let text = format!("resource {key} is running on SEVERAL nodes: {}", several.join(", "));
            found.add(Problem::bad(Kind::ServiceDuplicated, key, text).since(group.since_ms));
        }
    }
    if let Some(at) = group.paused {
        let text =
            format!("resource {key} is paused: it is neither checked nor repaired until hb_maintenance resume {key}");
        found.add(Problem::warning(Kind::Maintenance, key, text).since(status.ago(at)));
    }
    for failure in &group.failed {
        let problem = failed_on(status, group, failure);
        found.add(problem.on(&failure.node).since(status.ago(failure.time)));
    }
}

fn retry(group: &Group) -> Option<String> {
    let Retry { node, in_ms } = group.retry.as_ref()?;
    Some(format!(
        "the next attempt is in {} s, or run hb_monitor --clear {} on {node} to try now",
        in_ms.div_ceil(1000),
        group.key
    ))
}

fn state_on(owner: &str, status: &Status, group: &Group) -> GroupState {
    if owner == status.node {
        group.here
    } else {
        group.owner_state.unwrap_or(GroupState::Running)
    }
}

fn owned(status: &Status, group: &Group, owner: &str) -> Option<Problem> {
    let key = &group.key;
    let state = state_on(owner, status, group);
    let why = because(group.trouble.as_ref().and_then(|t| t.why.as_deref()));
    let waits = because(group.obstacle.as_deref());
    let since = group.trouble.as_ref().map(|t| status.ago(t.time)).or(group.unserved_ms);
    let failing = |kind, words| {
        let problem = Problem::bad(kind, key, format!("resource {key} is {words} on {owner}{why}")).since(since);
        (group.obstacle.iter().cloned().chain(retry(group))).fold(problem, Problem::remedy)
    };
    Some(match (state, &group.trouble) {
        (GroupState::Blocked, _) => failing(Kind::ServiceBlocked, "stuck"),
        (_, Some(trouble)) if trouble.unready => failing(Kind::ServiceFailing, "NOT AVAILABLE"),
        (_, Some(_)) => failing(Kind::ServiceFailing, "NOT WORKING"),
        (GroupState::Running, None) => return None,
        // Clients cannot tell a slow start or stop from an outage.
        _ if since.is_some_and(|ms| ms >= status.deadtime_ms) && status.active => {
            let text = format!("resource {key} is NOT AVAILABLE: it is still {state} on {owner}{waits}");
            Problem::bad(Kind::ServiceInTransition, key, text).since(since)
        }
        _ if owner == status.node => {
            let text = format!("resource {key} is {state} on {owner}{waits}");
            Problem::warning(Kind::ServiceInTransition, key, text).since(group.since_ms)
        }
        _ => return None,
    })
}

/// Names the owner first, because a failure on one node is not an outage while another node runs the group.
fn failed_on(status: &Status, group: &Group, failure: &Failure) -> Problem {
    let key = &group.key;
    let node = &failure.node;
    let why = failure.why.clone().unwrap_or_else(|| format!("see the log of {node}"));
    let served = match &group.owners[..] {
        [owner] if group.trouble.is_none() => match state_on(owner, status, group) {
            state @ (GroupState::Running | GroupState::Starting) => format!("is {state} on {owner}, but "),
            _ => String::new(),
        },
        _ => String::new(),
    };
    if failure.unready {
        return Problem::warning(
            Kind::NotReady,
            key,
            format!("{key} {served}could not run on {node}: {why}"),
        );
    }
    // A takeover would part the group from the others that prefer its node.
    let is_sibling = |other: &Group| other.key != *key && other.preferred == group.preferred;
    let remedy = if !status.independent_groups && status.groups.iter().any(is_sibling) {
        format!("fix the cause, then run hb_monitor --clear {key} on {node}")
    } else {
        format!("run hb_takeover {key} on {node} to retry")
    };
    Problem::warning(
        Kind::RecordedFailure,
        key,
        format!("{key} {served}failed on {node}: {why}"),
    )
    .remedy(remedy)
}
