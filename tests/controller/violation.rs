//! The ways in which a run can fail.

use crate::site::Rule;
use crate::world::{Place, Role};

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Violation {
    RunsTwice {
        rsc: String,
        nodes: Vec<usize>,
    },
    /// It runs twice after every crmd and the source's lrmd have died during its migration.
    ForgottenMigration(String),
    StartedWhileBlocked(Place),
    /// The same after first lrmd and then crmd have died on its node.
    ForgottenBlock(Place),
    StartedWhereBanned(Place),
    StartedWithout {
        place: Place,
        needed: &'static str,
    },
    TakenFromUnder {
        place: Place,
        dependent: &'static str,
    },
    /// An action has missed the running instance, because its parameters name another one. `first` is the first
    /// operation that had those parameters.
    WrongInstance {
        place: Place,
        first: String,
    },
    FalseSplitBrainAlarm(String),
    /// It could run, and its time limit has passed. A clone's instance has a node.
    StaysDown {
        rsc: &'static str,
        node: Option<usize>,
    },
    /// It is disabled or its node is in standby, and its time limit has passed.
    StaysUp(Place),
    StoppedWithoutCause(Place),
    /// It was allowed to move, but has started again on the same node.
    RestartedWithoutCause(Place),
    /// An outage that has the symptoms of a known fault.
    KnownHarm(KnownFault),
    ChangedInMaintenance(Place),
    /// None of the steps can be a reason for this outage.
    OutageWithoutFault(String),
    FencedWithoutCause(usize),
    /// Its peer has fenced it without having met it since booting.
    FencedByNewcomer(usize),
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
}

/// The violations that random schedules set aside. Each has a scenario in [`crate::known_faults`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum KnownFault {
    /// After a cleared history, a probe or a stop looks only for the instance that is configured now.
    ProbeWithNewParameters,
    /// A migration takes the place of the restart that new parameters require.
    MigrationWithNewParameters,
    ForgottenBlock,
    /// Without stickiness, a move is undone after a probe, or because a `placement-strategy` decides otherwise.
    UndoneMove,
    /// A resource makes room for a rival that cannot start until its node has been fenced.
    StopForLostRival,
    /// A node that dies while it is joining divides the other nodes.
    SplitByJoiningNode,
    /// A node that is lost during a change of the quorum settings is never fenced. The others may lose their leases.
    LossDuringChangeOfSettings,
    /// The run ends here, whereas it continues after the others.
    ForgottenMigration,
}

impl Violation {
    pub fn known_fault(&self) -> Option<KnownFault> {
        match self {
            Self::KnownHarm(fault) => Some(*fault),
            Self::ForgottenBlock(_) => Some(KnownFault::ForgottenBlock),
            Self::ForgottenMigration(_) => Some(KnownFault::ForgottenMigration),
            Self::WrongInstance { first, .. } => match first.as_str() {
                "migration" => Some(KnownFault::MigrationWithNewParameters),
                "probe" | "cleanup" => Some(KnownFault::ProbeWithNewParameters),
                _ => None,
            },
            _ => None,
        }
    }
}
