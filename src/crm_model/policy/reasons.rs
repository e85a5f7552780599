//! Why the policy leaves a resource stopped. The placement records what first excluded each node, and the plan knows which
//! starts are impossible.

use super::history::State;
use super::input::{Input, NodeIndex, ResourceIndex, Right, Role, Target, Verb};
use super::place::Placer;
use super::plan::{Plan, What};
use crate::cib::Score;

/// What excluded a resource from a node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Bar {
    /// With `symmetric-cluster=false`, no constraint allows the node.
    NotAllowed,
    Location,
    DeadLink,
    CannotStart,
    Freeze,
    Ticket,
    /// It is waiting for a node that was shut down.
    Lock,
    Failure,
    Colocation {
        id: String,
        with: ResourceIndex,
    },
    /// The resources that must run with it cannot use the node.
    Dependents,
    Capacity,
}

impl Placer<'_> {
    /// Records `bar` for the nodes that have just been excluded.
    pub(super) fn note(&mut self, r: ResourceIndex, bar: impl Fn() -> Bar) {
        for n in self.input.nodes.indices() {
            match self.scores[r][n].is_some_and(|score| score >= Score::ZERO) {
                true => drop(self.bars.remove(&(r, n))),
                false => drop(self.bars.entry((r, n)).or_insert_with(&bar)),
            }
        }
    }

    pub(super) fn note_all(&mut self, bar: &Bar) {
        for r in self.input.resources.indices() {
            for n in self.input.nodes.indices() {
                let bar = match self.scores[r][n] {
                    Some(score) if score >= Score::ZERO => continue,
                    Some(_) => bar,
                    None => &Bar::NotAllowed,
                };
                self.bars.entry((r, n)).or_insert_with(|| bar.clone());
            }
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Reason {
    TargetRole,
    Maintenance,
    Unmanaged,
    FailedEverywhere,
    NoQuorum,
    /// No node can take it. See [`on_node`].
    NoNode,
    /// The node must be fenced before anything starts.
    AwaitsFencing(NodeIndex),
    /// The same, but `stonith-enabled` is set and there is no device.
    NoFenceDevice,
    /// Its start is impossible, for the reason that crm_simulate shows.
    Unrunnable(String),
    Starting(NodeIndex),
}

/// Why a node cannot take a primitive.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum NodeReason {
    Unavailable,
    /// The words that the history has for the ban.
    Failed(&'static str),
    Location(String),
    Ticket(String),
    Barred(Bar),
    /// The node has as many instances of the clone as it may.
    CloneLimit,
}

/// Returns at least one reason for a primitive that is not running.
pub fn of(input: &Input, state: &State, plan: &Plan, r: ResourceIndex) -> Vec<Reason> {
    let (rsc, settings) = (&input.resources[r], &input.settings);
    let start = plan.steps.iter().find(|s| (s.rsc, s.verb) == (r, Verb::Start));
    let starts_on = start.filter(|s| s.required && s.possible).and_then(|s| s.node);
    let is_maintained = settings.maintenance || rsc.maintenance;
    let lacks_device = settings.fencing && !settings.can_fence;
    let needs_quorum = !settings.acts_for_cluster();
    let general = [
        (rsc.target == Target::Stopped, Reason::TargetRole),
        (is_maintained, Reason::Maintenance),
        (!rsc.managed && !is_maintained && !lacks_device, Reason::Unmanaged),
        (lacks_device && starts_on.is_none(), Reason::NoFenceDevice),
        (state.stopped_everywhere.contains(&r), Reason::FailedEverywhere),
        (needs_quorum && starts_on.is_none(), Reason::NoQuorum),
    ];
    let general: Vec<Reason> = general
        .into_iter()
        .filter_map(|(holds, why)| holds.then_some(why))
        .collect();
    if !general.is_empty() {
        return general;
    }
    let fenced = plan.actions.iter().find_map(|action| match action.what {
        What::Fence { node, .. } if input.nodes[node].unclean => Some(node),
        _ => None,
    });
    vec![match (starts_on, fenced) {
        _ if plan.places.node[r].is_none() || plan.places.role[r] == Role::Stopped => Reason::NoNode,
        (_, Some(node)) => Reason::AwaitsFencing(node),
        (Some(node), None) => Reason::Starting(node),
        (None, None) => Reason::Unrunnable(start.map(|s| s.why.clone()).unwrap_or_default()),
    }]
}

/// Returns why node `n` cannot take a primitive, if it cannot.
pub fn on_node(input: &Input, state: &State, plan: &Plan, r: ResourceIndex, n: NodeIndex) -> Option<NodeReason> {
    let rsc = &input.resources[r];
    if let Some(why) = state.banned.get(&(rsc.plain.clone(), n)) {
        return Some(NodeReason::Failed(why));
    }
    if !input.nodes[n].is_usable() {
        return Some(NodeReason::Unavailable);
    }
    if plan.places.node[r].is_some() || rsc.target == Target::Stopped || !rsc.managed {
        return None;
    }
    let family: Vec<ResourceIndex> = std::iter::successors(Some(r), |r| input.resources[*r].parent).collect();
    let Some(bar) = family.iter().find_map(|r| plan.places.bars.get(&(*r, n))) else {
        return input.clone_of(r).map(|_| NodeReason::CloneLimit);
    };
    let named = match bar {
        Bar::Location => {
            let all = input.locations.iter();
            let bans = all.filter(|l| l.node == n && !l.of_master && family.contains(&l.rsc));
            bans.min_by_key(|l| l.score).map(|l| NodeReason::Location(l.id.clone()))
        }
        Bar::Ticket => {
            let mut missing = input.tickets.iter().filter(|t| t.right != Right::Held);
            missing
                .find(|t| family.contains(&t.rsc))
                .map(|t| NodeReason::Ticket(t.ticket.clone()))
        }
        _ => None,
    };
    Some(named.unwrap_or_else(|| NodeReason::Barred(bar.clone())))
}
