//! The ways in which a run can fail.

use crate::site::Rule;
use crate::world::{Place, Role};

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Violation {
    RunsTwice {
        rsc: String,
        nodes: Vec<usize>,
    },
    StartedWhileBlocked(Place),
    StartedWhereBanned(Place),
    StartedWithout {
        place: Place,
        needed: &'static str,
    },
    TakenFromUnder {
        place: Place,
        dependent: &'static str,
    },
    /// An action has missed the running instance, because its parameters name another one.
    WrongInstance(Place),
    FalseSplitBrainAlarm(String),
    /// It could run, and its time limit has passed. A clone's instance has a node.
    StaysDown {
        rsc: &'static str,
        node: Option<usize>,
    },
    /// The operator has moved it to a node that could run it, and its time limit has passed.
    NotMoved {
        rsc: &'static str,
        node: usize,
    },
    /// It is disabled or its node is in standby, and its time limit has passed.
    StaysUp(Place),
    StoppedWithoutCause(Place),
    /// It was allowed to move, but has started again on the same node.
    RestartedWithoutCause(Place),
    ChangedInMaintenance(Place),
    /// None of the steps can be a reason for this outage.
    OutageWithoutFault(String),
    FencedWithoutCause(usize),
    /// Its peer has fenced it without having met it since booting.
    FencedByNewcomer(usize),
    /// Every other node has witnessed its clean shutdown.
    FencedAfterShutdown(usize),
    ResetWithoutCause(usize),
    NeverAtRest,
    EndlessFencing,
    /// It has migrated to a self-fencing node, which has not been reset.
    SurvivesSelfFencing(Place),
    ToolUnanswered(usize),
    WrongStatus {
        on: usize,
        place: Place,
        shown: Role,
        is_shown_failed: bool,
        real: Role,
    },
    MissingAfterRepair {
        rsc: &'static str,
        nodes: Vec<usize>,
    },
    BrokenRule(Rule),
    With(Symptom, Box<Violation>),
}

/// A circumstance of a violation. It becomes part of the violation's name, so that a known failure does not explain
/// other faults that have the same effect.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Symptom {
    /// The operation was a probe, or a stop after a cleared history.
    ClearedHistory,
    /// The operation was part of a migration.
    Migration,
    /// First lrmd and then crmd have died on the node since the resource failed.
    ForgottenFailure,
    /// Every crmd and the source's lrmd have died during a migration.
    ForgottenMigration,
    /// The site has no stickiness, and either a probe has just found a resource or there is a `placement-strategy`.
    UndoneMove,
    /// A node is absent, and a change of the quorum settings is unfinished.
    LossDuringChangeOfSettings,
    /// A node outside the serving partition has a quorum lease.
    OutsiderWithLease,
}

impl Violation {
    /// Adds the first symptom whose condition is true.
    pub fn with_first(self, symptoms: &[(bool, Symptom)]) -> Self {
        match symptoms.iter().find(|(is_present, _)| *is_present) {
            Some((_, symptom)) => Self::With(*symptom, Box::new(self)),
            None => self,
        }
    }

    /// The word for the `violation:` line of a known failure.
    pub fn name(&self) -> String {
        match self {
            Self::With(symptom, violation) => format!("{}/{symptom:?}", violation.name()),
            _ => format!("{self:?}")
                .chars()
                .take_while(char::is_ascii_alphabetic)
                .collect(),
        }
    }
}
