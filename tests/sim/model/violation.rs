//! The invariants by name, and what becomes of a run when one is violated.

use ha_base::time::Instant;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Invariant {
    /// A resource runs on two nodes.
    Twice,
    /// A service starts without storage that the daemon can recognize.
    WithoutStorage,
    /// Such storage is stopped for another line although it is paused.
    PausedStorage,
    /// DRBD promotes a disk that lacks acknowledged writes, despite its fencing and a witness.
    LostRows,
    /// An address outlives its lease, or a service starts without a watchdog.
    Unprotected,
    /// A service starts without a site's own mount script.
    WithoutOwnMount,
    /// Storage is started or stopped beneath a running service.
    StorageInUse,
    /// A line that could be served stays down.
    Unserved,
    /// The lines of a family stay on different nodes.
    Apart,
    /// A planned move that is sure to succeed is not carried out.
    Immovable,
    /// The status has no problem, although a line is down or could not fail over.
    SilentStatus,
    NeedlessStop,
    NeedlessReset,
    /// A paused service is started.
    PausedStart,
    FalseAlarm,
    /// The nodes disagree, or something is left over, after everything has been repaired.
    Unsettled,
    /// The daemon's own check of its state has failed.
    Core,
    /// The daemon panics, spins, floods the network, overlaps its scripts, or refuses a client.
    Conduct,
    /// A [`super::Fault::Expect`] is not met.
    Unexpected,
}

impl Invariant {
    /// Whether a violation can destroy data. It ends every run.
    pub fn protects_data(self) -> bool {
        use Invariant::*;
        matches!(self, Twice | WithoutStorage | PausedStorage | LostRows | Unprotected)
    }

    pub fn violated(self, what: String) -> Violation {
        Violation { invariant: self, what }
    }
}

#[derive(Clone, Debug)]
pub struct Violation {
    pub invariant: Invariant,
    pub what: String,
}

/// A violation, with the state of the cluster at that time.
#[derive(Clone, Debug)]
pub struct Finding {
    pub violation: Violation,
    pub at: Instant,
    pub report: String,
}

#[derive(Debug, Default)]
pub struct Findings {
    /// The run continues after a violation of these.
    pub tolerated: Vec<Invariant>,
    /// It continues after any violation that cannot destroy data, in case a worse one follows.
    pub seeks_worse: bool,
    pub first_tolerated: Option<Finding>,
    pub fatal: Option<Finding>,
}

impl Findings {
    /// The place for a new finding, unless an earlier one has taken it.
    pub fn place_for(&mut self, invariant: Invariant) -> Option<&mut Option<Finding>> {
        let may_continue = self.seeks_worse && !invariant.protects_data() && invariant != Invariant::Conduct;
        let place = if may_continue || self.tolerated.contains(&invariant) {
            &mut self.first_tolerated
        } else {
            &mut self.fatal
        };
        place.is_none().then_some(place)
    }
}
