//! In how many schedules each check could have failed.

use crate::violation::KnownFault;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Check {
    /// A service was down during a quiet period, and had to run before the period could end.
    Progress,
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
    /// Maintenance was in force at the end of a quiet period.
    Maintenance,
    /// A step was taken while a failure had to keep a resource blocked.
    Block,
    /// No step before a quiet period would have excused a fencing, or a reset by the quorum protocol.
    NoFencing,
    NoReset,
    /// The run has reached the checks after the repair. Uniqueness and order are checked at every event before.
    Safety,
}

const NAMES: [(Check, &str); 15] = [
    (Check::Progress, "progress"),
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
    (Check::Safety, "safety and recovery"),
];

#[derive(Debug, Default)]
pub struct Coverage {
    pub schedules: u64,
    judged: BTreeMap<Check, u64>,
    set_aside: BTreeMap<KnownFault, u64>,
}

impl Coverage {
    pub fn add(&mut self, judged: &BTreeSet<Check>, set_aside: &BTreeSet<KnownFault>) {
        self.schedules += 1;
        for check in judged {
            *self.judged.entry(*check).or_default() += 1;
        }
        for fault in set_aside {
            *self.set_aside.entry(*fault).or_default() += 1;
        }
    }

    pub fn count(&self, check: Check) -> u64 {
        self.judged.get(&check).copied().unwrap_or(0)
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
        for (fault, count) in &self.set_aside {
            println!(
                "JUDGED: {test}: known fault {fault:?}: {count} of {} schedules",
                self.schedules
            );
        }
    }
}
