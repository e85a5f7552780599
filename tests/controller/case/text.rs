//! The written form of a case: a line with `nodes=N seed=N`, a line for each feature, and a line for each step. A step
//! begins with `+N`, the number of events by which it follows the previous step.

use super::Case;
use crate::feature::Feature;
use crate::schedules::text::{Notation, Plain, field};
use crate::site::{Part, Setting, node_name};
use crate::step::{Step, Who};
use crate::written_form;
use std::fmt::{self, Debug, Display};
use std::str::FromStr;

/// A name or a list of names, with commas in place of spaces.
struct Text;

impl Notation<&'static str> for Text {
    fn write(value: &&'static str) -> String {
        value.replace(' ', ",")
    }

    fn read(word: &str) -> Option<&'static str> {
        Some(word.replace(',', " ").leak())
    }
}

/// The name of a variant.
struct Variant;

fn find_variant<T: Copy + Debug>(all: &[T], word: &str) -> Option<T> {
    all.iter().copied().find(|variant| format!("{variant:?}") == word)
}

impl Notation<Part> for Variant {
    fn write(value: &Part) -> String {
        format!("{value:?}")
    }

    fn read(word: &str) -> Option<Part> {
        use Part::*;
        find_variant(
            &[
                Group,
                GroupAvoidsNode0,
                Disks,
                Database,
                MachinesApart,
                MachinesInOrder,
                Service,
                Chain,
                DatabaseAddress,
                Targets,
            ],
            word,
        )
    }
}

impl Notation<Setting> for Variant {
    fn write(value: &Setting) -> String {
        format!("{value:?}")
    }

    fn read(word: &str) -> Option<Setting> {
        use Setting::*;
        find_variant(&[Original, LongerDeadtime, LongerStop, OtherKey, Off], word)
    }
}

/// `node1`, `Owner:fs`, `Dc` and so on, or `all`.
struct Node;

impl Notation<Who> for Node {
    fn write(value: &Who) -> String {
        match value {
            Who::Node(node) => node_name(*node),
            Who::Owner(rsc) => format!("Owner:{rsc}"),
            Who::Dc | Who::Busy | Who::Source | Who::Target => format!("{value:?}"),
        }
    }

    fn read(word: &str) -> Option<Who> {
        if let Some(number) = word.strip_prefix("node") {
            number.parse().ok().map(Who::Node)
        } else if let Some(rsc) = word.strip_prefix("Owner:") {
            Text::read(rsc).map(Who::Owner)
        } else {
            find_variant(&[Who::Dc, Who::Busy, Who::Source, Who::Target], word)
        }
    }
}

impl Notation<Option<Who>> for Node {
    fn write(value: &Option<Who>) -> String {
        value.as_ref().map_or("all".to_owned(), Self::write)
    }

    fn read(word: &str) -> Option<Option<Who>> {
        if word == "all" {
            Some(None)
        } else {
            Self::read(word).map(Some)
        }
    }
}

/// A number, or `unlimited`.
struct Lasting;

impl Notation<Option<u64>> for Lasting {
    fn write(value: &Option<u64>) -> String {
        value.map_or("unlimited".to_owned(), |seconds| seconds.to_string())
    }

    fn read(word: &str) -> Option<Option<u64>> {
        if word == "unlimited" {
            Some(None)
        } else {
            word.parse().ok().map(Some)
        }
    }
}

written_form!(Feature:
    Property { name: Text, value: Text },
    Resource { rsc: Text, on_fail: Text, meta: Text },
    Part(part: Variant),
    Prefer { rsc: Text, node: Plain, score: Plain },
    Stickiness(score: Plain),
    NeedsStorage,
    CanReload,
    QuorumProtocol { stop_within: Plain, keeps_device: Plain },
);

written_form!(Step:
    Rest,
    End,
    Destroy(node: Node),
    Return,
    PowerOff(node: Node),
    Reset(node: Node),
    KillCrmd(node: Node, ms: Plain),
    KillEveryCrmd,
    KillLrmd(node: Node),
    StallCrmd(node: Node, ms: Plain),
    StallLrmd(node: Node, ms: Plain),
    Isolate(node: Node),
    Cut(from: Node, to: Plain),
    Reconnect,
    Heal,
    DeviceFails,
    AgentFails(op: Text, acts: Plain),
    AgentHangs(op: Text, acts: Plain),
    StopsFail(rsc: Text, node: Node, seconds: Lasting),
    StopsHang(rsc: Text, node: Node, seconds: Lasting),
    Crash(rsc: Text),
    Expire,
    Reboot(node: Node),
    Move(rsc: Text, further: Plain),
    Unmove(rsc: Text),
    Cleanup,
    Refresh(node: Node),
    Standby(node: Node, on: Plain),
    NodeMaintenance(node: Node, on: Plain),
    Switch(name: Text, on: Plain),
    Disable(rsc: Text, on: Plain),
    ChangeParameter(rsc: Text),
    ChangeInstance(rsc: Text),
    Tune(rsc: Text),
    Delete(rsc: Text),
    DeleteNode(node: Node),
    DeleteState(node: Node),
    Restore,
    RestoreAll,
    Shutdown(node: Node),
    PowerOn(node: Node),
    Unplug(node: Node),
    PlugIn(node: Node),
    Freeze(node: Node),
    Thaw(node: Node),
    KillDaemon(node: Node),
    Break(rsc: Text, node: Node),
    DiskHangs(rsc: Text, node: Node),
    Repair(rsc: Text, op: Text, node: Node),
    WitnessOn,
    MoveFrom(rsc: Text, node: Node),
    TestMove(rsc: Text),
    TestFailover(rsc: Text),
    Split(node: Node),
    CutWitness(node: Node),
    WitnessOff,
    KillCore(node: Node),
    KillHeartbeat(node: Node),
    RestartHeartbeat(node: Node),
    LoseWatchdog(node: Node),
    Set(node: Node, setting: Variant, reloads: Plain),
    SetEverywhere(setting: Variant),
    Confirm(by: Node, further: Plain),
    Unmanage(rsc: Text, on: Plain),
    Terminate(node: Node),
);

impl Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "nodes={} seed={}", self.nodes, self.seed)?;
        for feature in &self.features {
            writeln!(f, "{feature}")?;
        }
        for (events, step) in &self.steps {
            writeln!(f, "+{events} {step}")?;
        }
        Ok(())
    }
}

impl FromStr for Case {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut lines = text.lines();
        let mut head = lines.next().unwrap_or_default().split_whitespace();
        let mut case = Self {
            nodes: field::<_, Plain>(&mut head, "nodes")?,
            seed: field::<_, Plain>(&mut head, "seed")?,
            features: Vec::new(),
            steps: Vec::new(),
        };
        for line in lines {
            match line.strip_prefix('+').and_then(|rest| rest.split_once(' ')) {
                Some((events, step)) => {
                    let events = events.parse().map_err(|_| format!("invalid number \"{events}\""))?;
                    case.steps.push((events, step.parse()?));
                }
                None => case.features.push(line.parse()?),
            }
        }
        Ok(case)
    }
}

#[test]
fn a_case_can_be_read_from_its_written_form() {
    for case in (0..500).map(crate::generator::generate) {
        assert_eq!(case.to_string().parse(), Ok(case));
    }
}
