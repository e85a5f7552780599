//! The one word that describes each resource in every view. It follows from the resource's problems.

use super::problems::{down, parts, unknown_nodes};
use super::view::View;
use crate::policy::input::ResourceIndex;
use ha_base::status::{ProblemKind as Kind, ServiceState};

/// `top` is not a member of another resource.
pub fn of(view: &View<'_>, top: ResourceIndex) -> ServiceState {
    let parts = parts(view, top);
    let unknown = unknown_nodes(view, &[]);
    let problems = parts.iter().filter_map(|part| down(view, *part, &unknown));
    let kinds: Vec<Kind> = problems.map(|(problem, _)| problem.kind).collect();
    let is_stopping = view.input.primitives(top).into_iter().any(|r| {
        let mut places = view.state.running_on(r).into_iter().map(|n| &view.state.on[&(r, n)]);
        places.any(|here| here.pending.as_deref() == Some("stop"))
    });
    let active = parts.iter().filter(|part| view.is_active(**part)).count();
    match kinds[..] {
        _ if kinds.contains(&Kind::ServiceDuplicated) => ServiceState::Duplicated,
        _ if kinds.contains(&Kind::ServiceBlocked) => ServiceState::Blocked,
        _ if kinds.contains(&Kind::ServiceUnknown) => ServiceState::Unknown,
        _ if kinds.contains(&Kind::ServiceFailing) => ServiceState::Failing,
        _ if kinds.contains(&Kind::ServiceInTransition) => ServiceState::Starting,
        _ if is_stopping => ServiceState::Stopping,
        [_, ..] if active > 0 => ServiceState::PartlyDown,
        [_, ..] => ServiceState::Down,
        [] if active == 0 => ServiceState::Stopped,
        [] if active < parts.len() => ServiceState::PartlyStopped,
        [] => ServiceState::Running,
    }
}
