//! The one word that describes each group in every view.

use ha_base::status::{Group, GroupState, ServiceState, Status};

pub fn fill(status: &mut Status) {
    let is_known = status.active && status.unreachable.is_empty();
    for group in &mut status.groups {
        group.state = of(group, is_known);
    }
}

/// `is_known` says that no other node can have the group without this node's knowledge.
fn of(group: &Group, is_known: bool) -> ServiceState {
    match (group.owners.len(), group.owner_state, &group.trouble) {
        (0, ..) if is_known => ServiceState::Down,
        (0, ..) => ServiceState::Unknown,
        (2.., ..) => ServiceState::Duplicated,
        (_, Some(GroupState::Blocked), _) => ServiceState::Blocked,
        (.., Some(trouble)) if trouble.unready => ServiceState::Starting,
        (.., Some(_)) => ServiceState::Failing,
        (_, Some(GroupState::Starting), None) => ServiceState::Starting,
        (_, Some(GroupState::Stopping), None) => ServiceState::Stopping,
        (_, Some(GroupState::Running) | None, None) => ServiceState::Running,
        (_, Some(GroupState::Stopped | GroupState::Failed), None) => ServiceState::Down,
    }
}
