//! In how many schedules each check could have failed.

use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Check {
    /// A service was down during a quiet period, and had to run before the period could end.
    Progress,
    /// A link was cut in one direction only, or more than one partition could have had quorum.
    ProgressUnderPartialCut,
    /// The quiet period followed the final healing of the network.
    ProgressAfterHealing,
    /// A stop of the service, or of a related resource, had failed, and its fault had not ended.
    ProgressAfterLastingStopFailure,
    /// An agent of the service, or of a related resource, had timed out.
    ProgressAfterTimeout,
    /// That service had been on a node that was still lost at the end of the period.
    Takeover,
    TakeoverAfterFencing,
    TakeoverWithWitness,
    TakeoverOnTwoNodes,
    TakeoverOnTwoNodesAfterFencing,
    /// From a step to the end of the quiet period after it, nothing would have excused the restart of some copy.
    NoHarm,
    NoHarmOnReturn,
    NoHarmWithoutStickiness,
    /// A standby or a disabled resource required a stop during a quiet period.
    OrderedStop,
    /// A planned move had to be completed during a quiet period.
    Move,
    /// Maintenance was in force at the end of a quiet period.
    Maintenance,
    /// A step was taken while a failure had to keep a resource blocked.
    Block,
    /// No step before a quiet period would have excused a fencing, or a reset by the quorum protocol.
    NoFencing,
    NoReset,
    /// A stop has met a lasting fault, or an agent has timed out. Safety and recovery were judged after that.
    LastingStopFailure,
    Timeout,
    /// The run has reached the checks after the repair. Uniqueness and order are checked at every event before.
    Safety,
}

const NAMES: [(Check, &str); 22] = [
    (Check::Move, "planned move"),
    (Check::Progress, "progress"),
    (Check::ProgressUnderPartialCut, "progress under a partial cut"),
    (Check::ProgressAfterHealing, "progress after healing"),
    (
        Check::ProgressAfterLastingStopFailure,
        "progress after a lasting stop failure",
    ),
    (Check::ProgressAfterTimeout, "progress after an agent timeout"),
    (Check::Takeover, "takeover"),
    (Check::TakeoverAfterFencing, "takeover after fencing"),
    (Check::TakeoverWithWitness, "takeover with a witness"),
    (Check::TakeoverOnTwoNodes, "takeover on two nodes"),
    (
        Check::TakeoverOnTwoNodesAfterFencing,
        "takeover on two nodes after fencing",
    ),
    (Check::NoHarm, "no harm"),
    (Check::NoHarmOnReturn, "no harm when a peer returns"),
    (Check::NoHarmWithoutStickiness, "no harm without stickiness"),
    (Check::OrderedStop, "ordered stop"),
    (Check::Maintenance, "maintenance"),
    (Check::Block, "on-fail=block"),
    (Check::NoFencing, "no needless fencing"),
    (Check::NoReset, "no needless reset"),
    (Check::LastingStopFailure, "safety after a lasting stop failure"),
    (Check::Timeout, "safety after an agent timeout"),
    (Check::Safety, "safety and recovery"),
];

#[derive(Debug)]
pub struct Coverage {
    schedules: u64,
    judged: BTreeMap<Check, u64>,
}

impl Coverage {
    /// `evidence` has the checks of each schedule that has passed.
    pub fn new(schedules: u64, evidence: &[BTreeSet<Check>]) -> Self {
        let mut judged = BTreeMap::new();
        for check in evidence.iter().flatten() {
            *judged.entry(*check).or_default() += 1;
        }
        Self { schedules, judged }
    }

    fn count(&self, check: Check) -> u64 {
        self.judged.get(&check).copied().unwrap_or(0)
    }

    pub fn percent(&self, check: Check) -> u64 {
        100 * self.count(check) / self.schedules
    }

    pub fn print(&self, test: &str) {
        // The test harness may have left its line unfinished.
        println!();
        for (check, name) in NAMES {
            println!(
                "JUDGED: {test}: {name}: {} of {} schedules",
                self.count(check),
                self.schedules
            );
        }
    }
}
