//! The written form of faults and invariants.

use crate::model::Invariant;
use crate::model::defect::{Defect, DiskFault};
use crate::model::plan::{Fault, QuorumEdit, Victim};
use crate::schedules::text::{Notation, Plain};
use crate::written_form;
use ha_base::time::Duration;
use ha_heartbeat_model::groups::Set;

/// `n1` is node 0.
pub struct Node;

impl Notation<usize> for Node {
    fn write(node: &usize) -> String {
        format!("n{}", node + 1)
    }

    fn read(word: &str) -> Option<usize> {
        word.strip_prefix('n')?.parse::<usize>().ok()?.checked_sub(1)
    }
}

/// The number of a network, or `all`.
struct Nets;

impl Notation<Option<usize>> for Nets {
    fn write(net: &Option<usize>) -> String {
        net.map_or_else(|| "all".to_owned(), |net| net.to_string())
    }

    fn read(word: &str) -> Option<Option<usize>> {
        if word == "all" {
            Some(None)
        } else {
            word.parse().ok().map(Some)
        }
    }
}

/// Seconds, as in `41.5s`.
pub struct Seconds;

impl Notation<Duration> for Seconds {
    fn write(time: &Duration) -> String {
        format!("{}s", time.as_millis() as f64 / 1000.0)
    }

    fn read(word: &str) -> Option<Duration> {
        let seconds: f64 = word.strip_suffix('s')?.parse().ok()?;
        (seconds >= 0.0).then(|| Duration::from_millis((seconds * 1000.0).round() as u64))
    }
}

struct Groups;

impl Notation<Set> for Groups {
    fn write(set: &Set) -> String {
        set.as_str().to_owned()
    }

    fn read(word: &str) -> Option<Set> {
        Set::parse(word)
    }
}

written_form!(Invariant:
    Twice, WithoutStorage, PausedStorage, LostRows, Unprotected, WithoutOwnMount, StorageInUse, Unserved, Apart, Immovable, SilentStatus, NeedlessStop,
    NeedlessReset, PausedStart, FalseAlarm, Unsettled, Core, Conduct, Unexpected,
);
written_form!(Victim: Master, Core, Heir);
written_form!(Defect: StartFails, StopFails, StopHangs, StopIsSlow, Hangs, HasNoStatus);
written_form!(DiskFault: Fails, Hangs, IsFull);
written_form!(QuorumEdit:
    Original, HalfDeadtime, SlowTimers, LongStop, OtherKey, WithoutLastNode, LastNodeAsReplacement, Off,
);

written_form!(Fault:
    Cut { net: Nets, from: Node, to: Node },
    Reconnect { net: Nets, from: Node, to: Node },
    Weather { loss: Plain, repeats: Plain, delay: Seconds, jitter: Seconds },
    MediumBreaks { net: Plain, node: Node },
    MediumRecovers { net: Plain, node: Node },
    Unplug(node: Node),
    Plug(node: Node),
    Filter { node: Node, outbound: Plain, is_cut: Plain },
    Replication { is_cut: Plain },
    SideLink { node: Node, is_dark: Plain },
    PingLoss { node: Node, loss: Plain },
    WitnessOff,
    WitnessOn,
    WitnessCut { node: Node, requests: Plain, is_cut: Plain },
    Freeze(node: Node),
    Thaw(node: Node),
    PowerOff(node: Node),
    Breakdown(node: Node),
    Return(node: Node),
    MasterStalls(node: Node),
    MasterResumes(node: Node),
    StatusFails(node: Node),
    StatusRecovers(node: Node),
    ForksFail(node: Node),
    ForksRecover(node: Node),
    EnterStandby { by: Node, node: Node },
    LeaveStandby { by: Node, node: Node },
    Pause { by: Node, group: Plain },
    Resume { by: Node, group: Plain },
    ManualStop { group: Plain },
    DaemonDies { node: Node, back_after: Seconds },
    Kill { node: Node, victim: Plain, steps: Plain },
    Stop(node: Node),
    Start(node: Node),
    Standby(node: Node, set: Groups),
    Sick { node: Node, group: Plain, restarts: Plain },
    Crash { group: Plain },
    Unstartable { node: Node, group: Plain, fails: Plain },
    Defect { node: Node, script: Plain, defect: Plain, is_present: Plain },
    DataDisk { node: Node, script: Plain, fault: Plain, is_present: Plain },
    Dies { script: Plain },
    DiesOn { node: Node, script: Plain },
    Takeover(node: Node, set: Groups),
    Move { node: Node, group: Plain, takes: Plain },
    ForcedMove { node: Node, group: Plain, takes: Plain },
    Request { node: Node, group: Plain },
    AddressDeleted { node: Node, group: Plain, seen: Plain },
    Reload(variant: Plain),
    ReloadOne(node: Node, variant: Plain),
    Edit(node: Node, variant: Plain),
    Scripts { start_fails: Plain, stop_fails: Plain },
    Device { fails: Plain },
    Confirm { by: Node, node: Node },
    Override { by: Node, node: Node },
    Settings { node: Node, edit: Plain, reloads: Plain },
    WatchdogDies(node: Node),
    ClockStep { node: Node, seconds: Plain },
    StateLost(node: Node),
    DiskFails(node: Node),
    DiskRecovers(node: Node),
    Repair,
    ClearFailures,
    Expect { node: Node, script: Plain },
);
