//! Generates a configuration, and the steps that both managers go through.
//!
//! The resources form one chain, and no two nodes have the same score, so that neither timing nor ties decide anything.
//! `a` comes first. It may have `b` in its group, and the group of `x` and `y` may depend on it.

use crate::bed::NODES;
use crate::random::Random;

/// The operation timeout of a case in which an agent hangs.
pub const SHORT_TIMEOUT_SECONDS: u64 = 4;

/// Consecutive seeds go through all combinations of these.
const ACTIONS: [&str; 10] = [
    "notify",
    "demote",
    "monitor",
    "start",
    "stop",
    "promote",
    "probe",
    "reload-agent",
    "migrate_to",
    "migrate_from",
];
const RESULTS: [&str; 3] = ["1", "timeout", "3"];

type Name = &'static str;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Fault {
    pub node: Name,
    pub rsc: Name,
    pub action: Name,
    pub result: Name,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Step {
    Load,
    /// Nothing happens, apart from the fault.
    Wait,
    /// The resource dies on the first node that runs it.
    Crash(Name),
    Standby(Name),
    /// Ends every standby, and boots the nodes that are off.
    Return,
    /// The last node gets the highest promotion score.
    Switch,
    /// Gives a parameter of a resource a new value.
    Change(Name, Name),
    Disable(Name),
    Maintenance(bool),
    /// Removes the group of `x` and `y` while it is running.
    Delete,
    Refresh(Name),
    ShutDown(Name),
    PowerOff(Name),
    /// The nodes lose their gateway one after the other, within the dampening of the attribute `pingd`.
    LoseGateway,
}

#[derive(Debug)]
pub struct Case {
    pub name: String,
    pub nodes: usize,
    pub configuration: String,
    pub steps: Vec<(Step, Option<Fault>)>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Shape {
    Single,
    Migratable,
    Clone,
    Promotable,
}

#[derive(Clone, Copy, Debug)]
pub struct Site {
    pub nodes: usize,
    pub shape: Shape,
    pub is_group: bool,
    pub has_dependents: bool,
    pub notifies: bool,
    pub on_fail: Name,
    pub defaults: Name,
    pub timeout: u64,
}

fn pick<T: Copy>(random: &mut Random, all: &[T]) -> T {
    all[random.below(all.len() as u64) as usize]
}

impl Site {
    /// Returns a site in which `action` can occur.
    fn generate(random: &mut Random, action: &str, result: &str) -> Self {
        let shape = match action {
            "promote" | "demote" => Shape::Promotable,
            "migrate_to" | "migrate_from" => Shape::Migratable,
            "notify" => pick(random, &[Shape::Clone, Shape::Promotable, Shape::Promotable]),
            _ => pick(
                random,
                &[Shape::Single, Shape::Clone, Shape::Promotable, Shape::Promotable],
            ),
        };
        Self {
            nodes: pick(random, &[2, 2, 3]),
            shape,
            is_group: shape == Shape::Single || shape == Shape::Clone && random.chance(40),
            has_dependents: shape != Shape::Migratable && random.chance(70),
            notifies: action == "notify" || random.chance(75),
            on_fail: pick(random, &["restart", "restart", "restart", "restart", "stop", "standby"]),
            defaults: pick(
                random,
                &[
                    "resource-stickiness=1",
                    "resource-stickiness=5000",
                    "migration-threshold=1",
                ],
            ),
            timeout: if result == "timeout" { SHORT_TIMEOUT_SECONDS } else { 20 },
        }
    }

    fn primitives(&self) -> Vec<Name> {
        let mut all = vec!["a"];
        if self.is_group {
            all.push("b");
        }
        if self.has_dependents {
            all.extend(["x", "y"]);
        }
        all
    }

    fn primitive(&self, rsc: &str) -> String {
        let monitor = format!("op monitor interval=1s on-fail={}", self.on_fail);
        let rest = match (rsc, self.shape) {
            ("a", Shape::Promotable) => format!("{monitor} role=Promoted op monitor interval=1100ms role=Unpromoted"),
            ("a", Shape::Migratable) => format!("meta allow-migrate=true {monitor}"),
            _ => monitor,
        };
        format!("primitive {rsc} ocf:test:Recorder params dir=0 tuning=0 {rest}")
    }

    pub fn configuration(&self) -> String {
        let is_promotable = self.shape == Shape::Promotable;
        let mut lines: Vec<String> = self.primitives().iter().map(|rsc| self.primitive(rsc)).collect();
        let mut first = "a";
        if self.is_group {
            lines.push("group ab a b".to_owned());
            first = "ab";
        }
        if is_promotable || self.shape == Shape::Clone {
            // With less stickiness, Pacemaker plans to swap instances; see tests/policy/README.md.
            lines.push(format!(
                "clone set {first} meta promotable={is_promotable} notify={} interleave=true resource-stickiness=500",
                self.notifies
            ));
            first = "set";
        }
        if self.has_dependents {
            let role = if is_promotable { ":Promoted" } else { "" };
            let action = if is_promotable { "promote" } else { "start" };
            lines.push("group xy x y".to_owned());
            lines.push(format!("colocation together inf: xy {first}{role}"));
            lines.push(format!("order in-turn Mandatory: {first}:{action} xy:start"));
        }
        let placed = match self.shape {
            Shape::Single | Shape::Migratable => Some(first),
            Shape::Clone if self.has_dependents => Some("xy"),
            Shape::Clone | Shape::Promotable => None,
        };
        if let Some(rsc) = placed {
            lines.push(format!("location connected {rsc} rule pingd: defined pingd"));
            lines.push(format!("location first {rsc} 200: node1"));
            lines.push(format!("location second {rsc} 100: node2"));
        }
        lines.push(format!("rsc_defaults {}", self.defaults));
        lines.push(format!("op_defaults timeout={}s", self.timeout));
        // Without this, Pacemaker plans once before a fail count has reached the CIB, and once after.
        lines.push("property transition-delay=500ms\n".to_owned());
        lines.join("\n")
    }

    /// A step in which the action fails, as long as the resources are where they first started.
    fn provoke(&self, random: &mut Random, action: Name, result: Name) -> (Step, Fault) {
        let any = pick(random, &self.primitives());
        let leave = pick(random, &[Step::Standby("node1"), Step::ShutDown("node1")]);
        let lose = pick(random, &[leave, Step::PowerOff("node1")]);
        let restart = Step::Change("a", "dir");
        let (step, node, rsc) = match action {
            "probe" => (pick(random, &[Step::Load, Step::Refresh(any)]), "node1", any),
            "monitor" => (Step::Wait, "node1", any),
            "start" => (pick(random, &[Step::Load, Step::Change(any, "dir")]), "node1", any),
            "stop" => (
                pick(random, &[leave, Step::Disable(any), Step::Crash(any)]),
                "node1",
                any,
            ),
            "promote" => pick(random, &[(Step::Load, "node1", "a"), (lose, "node2", "a")]),
            "demote" => (pick(random, &[leave, Step::Switch, restart]), "node1", "a"),
            "notify" => (pick(random, &[lose, Step::Crash("a"), restart]), "node2", "a"),
            "reload-agent" => (Step::Change(any, "tuning"), "node1", any),
            "migrate_to" => (leave, "node1", "a"),
            _ => (leave, "node2", "a"),
        };
        (
            step,
            Fault {
                node,
                rsc,
                action,
                result,
            },
        )
    }

    fn any_step(&self, random: &mut Random) -> Step {
        let rsc = pick(random, &self.primitives());
        // Of three nodes, the DC stays, because the managers may elect different successors.
        let node = pick(random, &NODES[..2]);
        let of_shape = if self.shape == Shape::Promotable {
            Step::Switch
        } else {
            Step::LoseGateway
        };
        #[rustfmt::skip]
        let steps = [
            Step::Crash("a"), Step::Crash(rsc), Step::Standby(node), Step::Change("a", "dir"), Step::Change(rsc, "dir"),
            Step::Change(rsc, "tuning"), Step::Refresh(rsc), Step::ShutDown(node), Step::PowerOff(node), of_shape,
        ];
        pick(random, &steps)
    }
}

/// New parameters clear a resource's failures. That interrupts the plan at a point that depends on timing.
fn is_race(earlier: &[(Step, Option<Fault>)], step: Step) -> bool {
    let Step::Change(rsc, _) = step else { return false };
    earlier.iter().any(|(step, fault)| {
        [Step::Crash(rsc), Step::Change(rsc, "dir")].contains(step) || fault.is_some_and(|fault| fault.rsc == rsc)
    })
}

pub fn generate(seed: u64) -> Case {
    let mut random = Random::new(seed);
    let action = ACTIONS[seed as usize % ACTIONS.len()];
    let result = RESULTS[seed as usize % RESULTS.len()];
    let site = Site::generate(&mut random, action, result);
    let (step, fault) = site.provoke(&mut random, action, result);
    let mut steps = vec![(step, Some(fault))];
    if step != Step::Load {
        steps.insert(0, (Step::Load, None));
    }
    for _ in 0..2 {
        let (last, fault) = steps[steps.len() - 1];
        let is_fenced = fault.is_some_and(|fault| fault.action == "stop");
        if is_fenced || matches!(last, Step::Standby(_) | Step::ShutDown(_) | Step::PowerOff(_)) {
            steps.push((Step::Return, None));
        }
        let mut candidates = std::iter::repeat_with(|| site.any_step(&mut random));
        let step = candidates.find(|step| !is_race(&steps, *step)).unwrap();
        steps.push((step, None));
    }
    if site.has_dependents && random.chance(20) {
        steps.push((Step::Delete, None));
    }
    Case {
        name: format!("seed{seed}"),
        nodes: site.nodes,
        configuration: site.configuration(),
        steps,
    }
}
