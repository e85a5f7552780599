//! Tells faults from the effects of planned work.

use ha_base::status::{GroupState, NodeState, Problem, ProblemKind as Kind, Severity, Status};
use ha_base::time::Duration;

/// Clients are waiting meanwhile.
const MOVE: Cause = Cause::Work(Duration::from_secs(5 * 60));
const REBOOT_OR_EDIT: Cause = Cause::Work(Duration::from_secs(30 * 60));

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Cause {
    Fault,
    /// It explains the problem for this long.
    Work(Duration),
    /// The administrator has asked for this state.
    Intent,
}

pub(super) fn cause(problem: &Problem, status: &Status) -> Cause {
    match problem.kind {
        Kind::Maintenance => Cause::Intent,
        // It is only a warning if the node is in standby.
        Kind::NodeStopped if problem.severity == Severity::Warning => Cause::Intent,
        Kind::ServiceInTransition => MOVE,
        Kind::ServiceDown if is_moving(status) => MOVE,
        Kind::NodeStopped | Kind::Configuration | Kind::CheckPending => REBOOT_OR_EDIT,
        // If a fault has made it necessary, that was a problem of its own.
        Kind::Resynchronization => REBOOT_OR_EDIT,
        Kind::Replication if is_rebooting(status) => REBOOT_OR_EDIT,
        Kind::NotReady | Kind::Replication if status.members().any(|node| status.is_in_standby(node)) => REBOOT_OR_EDIT,
        Kind::Protection
            if status
                .quorum
                .iter()
                .flat_map(|quorum| &quorum.witness)
                .any(|w| !w.responds) =>
        {
            Cause::Fault
        }
        Kind::Network | Kind::Node | Kind::NoQuorum | Kind::Other | Kind::Protection if is_rebooting(status) => {
            REBOOT_OR_EDIT
        }
        _ => Cause::Fault,
    }
}

/// If a fault has caused the move, that is a problem of its own.
pub(super) fn is_moving(status: &Status) -> bool {
    let mut places = status.crm.iter().flat_map(|crm| &crm.resources).flat_map(|r| &r.on);
    let mut states = status.groups.iter().filter_map(|group| group.owner_state);
    places.any(|place| place.changing)
        || states.any(|state| matches!(state, GroupState::Starting | GroupState::Stopping))
}

fn is_rebooting(status: &Status) -> bool {
    status
        .members()
        .any(|node| node.stopped.is_some() || matches!(node.status, NodeState::Init | NodeState::Up))
}
