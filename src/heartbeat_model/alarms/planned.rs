//! Tells faults from the effects of planned work.

use ha_base::sorted::Map;
use ha_base::status::{GroupState, Node, NodeState, Problem, ProblemKind as Kind, Severity, Status};
use ha_base::time::{Duration, Instant};

/// Clients are waiting meanwhile.
const INTERRUPTION: Duration = Duration::from_secs(5 * 60);
const WORK: Duration = Duration::from_secs(30 * 60);
/// A node that stays in standby or off for longer than this is simply not in use.
const LONGEST_WORK: Duration = Duration::from_secs(24 * 60 * 60);

/// Something in the status that shows an administrator at work.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Sign {
    MaintenanceMode,
    Standby(String),
    NotStarted(String),
}

/// When each of the current signs appeared.
#[derive(Debug, Default)]
pub(super) struct PlannedWork(Map<Sign, Instant>);

impl PlannedWork {
    pub fn observe(&mut self, now: Instant, status: &Status) {
        let since = |sign| {
            let known = self.0.get(&sign).copied();
            (sign, known.unwrap_or(now))
        };
        self.0 = signs(status).into_iter().map(since).collect();
    }

    /// Whether planned work explains a problem that began at `first_seen`.
    pub fn explains(&self, now: Instant, problem: &Problem, first_seen: Instant, status: &Status) -> bool {
        let is_recent = |since: &Instant| now - *since < LONGEST_WORK;
        let is_at_work = self.0.values().any(is_recent);
        let limit = match problem.kind {
            _ if problem.urgent => return false,
            // The administrator has asked for it, but may have forgotten it. Its age survives a restart of hb_notify.
            Kind::Maintenance if Duration::from_millis(problem.since_ms.unwrap_or(0)) >= LONGEST_WORK => return false,
            Kind::Maintenance => LONGEST_WORK,
            Kind::VrrpSwitched => return true,
            // It is only a warning if the node is in standby.
            Kind::NodeStopped if problem.severity == Severity::Warning => return true,
            Kind::ServiceInTransition => INTERRUPTION,
            Kind::ServiceDown if is_moving(status) => INTERRUPTION,
            Kind::ServiceUnreachable if is_at_work => INTERRUPTION,
            // Maintenance mode is the way to prepare for a partition, which looks like the failure of a node.
            Kind::NodeDead | Kind::ServiceUnknown if self.0.get(&Sign::MaintenanceMode).is_some_and(is_recent) => {
                INTERRUPTION
            }
            Kind::NodeStopped | Kind::Configuration | Kind::CheckPending => WORK,
            // If a fault has made it necessary, that was a problem of its own.
            Kind::Resynchronization => WORK,
            Kind::NotReady | Kind::VrrpFault if status.is_in_vrrp_standby() => WORK,
            kind if is_lost_redundancy(kind) && is_at_work => WORK,
            _ => return false,
        };
        now - first_seen < limit
    }
}

fn signs(status: &Status) -> Vec<Sign> {
    // Without that protection, a node that has never been heard may be running the same services.
    let is_protected = status.quorum.as_ref().is_some_and(|quorum| quorum.enforced);
    let is_unheard = |node: &Node| node.ever_heard == Some(false) && node.name != status.node;
    // These times survive a restart of hb_notify.
    let is_old = |time: Option<u64>| time.is_some_and(|at| Duration::from_millis(status.ago(at)) >= LONGEST_WORK);
    let mut signs = Vec::new();
    if status.crm.as_ref().is_some_and(|crm| crm.maintenance) {
        signs.push(Sign::MaintenanceMode);
    }
    for node in status.members() {
        if status.is_in_standby(node) && !is_old(node.standby) {
            signs.push(Sign::Standby(node.name.clone()));
        }
        let is_starting = matches!(node.status, NodeState::Init | NodeState::Up);
        if (node.stopped.is_some() && !is_old(node.stopped)) || is_starting || (is_protected && is_unheard(node)) {
            signs.push(Sign::NotStarted(node.name.clone()));
        }
    }
    signs
}

fn is_lost_redundancy(kind: Kind) -> bool {
    matches!(
        kind,
        Kind::Network | Kind::Node | Kind::NoQuorum | Kind::NotReady | Kind::Protection | Kind::Replication
    )
}

/// If a fault has caused the move, that is a problem of its own.
pub(super) fn is_moving(status: &Status) -> bool {
    let mut places = status.crm.iter().flat_map(|crm| &crm.resources).flat_map(|r| &r.on);
    let mut states = status.groups.iter().filter_map(|group| group.owner_state);
    places.any(|place| place.changing)
        || states.any(|state| matches!(state, GroupState::Starting | GroupState::Stopping))
}
