//! The *progress* check: a service that can run does so within its time limit, and one that must stop does so too.

use super::coverage::Check;
use super::limits::REACTION;
use crate::cluster::Cluster;
use crate::intent::Intent;
use crate::site::{CLONES, Rule};
use crate::violation::Violation;
use crate::world::{Effect, Role};
use std::collections::BTreeMap;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Duty {
    Run(&'static str),
    RunOn(&'static str, usize),
    StopOn(&'static str, usize),
    MoveTo(&'static str, usize),
}

#[derive(Debug, Default)]
pub struct Progress {
    /// The duties that are not fulfilled, each with the idle time at which it arose.
    open: BTreeMap<Duty, u64>,
    /// Those that have been open since the last step, each with the node that had the resource before.
    seen: BTreeMap<Duty, Option<usize>>,
    /// The last step has moved this resource, and it must arrive on this node.
    pub destination: Option<(&'static str, usize)>,
}

impl Progress {
    pub fn is_pending(&self) -> bool {
        !self.open.is_empty()
    }

    pub fn begin_period(&mut self) {
        self.seen.clear();
    }
}

impl Cluster {
    pub fn check_progress(&mut self) {
        let serving = self.serving_nodes();
        let idle = self.observer.idle;
        let before = std::mem::take(&mut self.observer.progress.open);
        for duty in self.duties(&serving, false) {
            let since = before.get(&duty).copied().unwrap_or(idle);
            let owner = match duty {
                Duty::Run(rsc) => self.world.owners.get(rsc).copied(),
                Duty::RunOn(..) | Duty::StopOn(..) | Duty::MoveTo(..) => None,
            };
            self.observer.progress.open.insert(duty, since);
            self.observer.progress.seen.entry(duty).or_insert(owner);
            if idle <= self.observer.deadline.max(since + REACTION) {
                continue;
            }
            self.world.violate(self.diagnose_delay(match duty {
                Duty::Run(rsc) => Violation::StaysDown { rsc, node: None },
                Duty::RunOn(rsc, node) => Violation::StaysDown { rsc, node: Some(node) },
                Duty::StopOn(rsc, node) => Violation::StaysUp((rsc.to_owned(), node)),
                Duty::MoveTo(rsc, node) => Violation::NotMoved { rsc, node },
            }));
        }
    }

    /// Notes what the cluster had to do during the quiet period that is ending.
    pub fn count_progress(&mut self, has_healed: bool) {
        let serving = self.serving_nodes();
        for duty in self.duties(&serving, true) {
            let Some(&owner) = self.observer.progress.seen.get(&duty) else {
                continue;
            };
            self.observer.judged.insert(match duty {
                Duty::Run(_) | Duty::RunOn(..) => Check::Progress,
                Duty::StopOn(..) => Check::OrderedStop,
                Duty::MoveTo(..) => Check::Move,
            });
            if let Duty::Run(rsc) | Duty::RunOn(rsc, _) = duty {
                self.count_circumstances(rsc, has_healed);
            }
            if let Some(lost) = owner
                && !serving.contains(&lost)
            {
                let was_fenced = self.observer.fenced.contains(&lost);
                for (check, applies) in [
                    (Check::Takeover, true),
                    (Check::TakeoverAfterFencing, was_fenced),
                    (Check::TakeoverWithWitness, self.site.has_witness()),
                    (Check::TakeoverOnTwoNodes, self.site.nodes == 2),
                    (
                        Check::TakeoverOnTwoNodesAfterFencing,
                        self.site.nodes == 2 && was_fenced,
                    ),
                ] {
                    if applies {
                        self.observer.judged.insert(check);
                    }
                }
            }
        }
    }

    fn count_circumstances(&mut self, rsc: &'static str, has_healed: bool) {
        let family = self.site.family(rsc);
        let faults = &self.world.faults;
        for (check, applies) in [
            (Check::ProgressUnderPartialCut, self.is_cut_ambiguous()),
            (Check::ProgressAfterHealing, has_healed),
            (
                Check::ProgressAfterLastingStopFailure,
                family.iter().any(|member| faults.is_stop_failing(member, self.now)),
            ),
            (
                Check::ProgressAfterTimeout,
                family.iter().any(|member| faults.timed_out.contains(*member)),
            ),
        ] {
            if applies {
                self.observer.judged.insert(check);
            }
        }
    }

    /// The duties of the serving nodes that are fulfilled, or those that are not.
    fn duties(&self, serving: &[usize], fulfilled: bool) -> Vec<Duty> {
        let mut duties = Vec::new();
        if serving.is_empty() || self.awaits_absent_node(serving) {
            return duties;
        }
        let intent = &self.observer.intents[&serving[0]];
        for &rsc in &self.site.resources {
            if !CLONES.contains(&rsc) {
                duties.push(Duty::Run(rsc));
            }
            for &node in serving {
                if intent.standby.contains(&node) || intent.is_disabled(rsc) {
                    duties.push(Duty::StopOn(rsc, node));
                } else if CLONES.contains(&rsc) {
                    duties.push(Duty::RunOn(rsc, node));
                }
            }
        }
        duties.extend(
            self.observer
                .progress
                .destination
                .map(|(rsc, node)| Duty::MoveTo(rsc, node)),
        );
        duties
            .retain(|duty| self.is_fulfilled(*duty, serving) == fulfilled && self.is_possible(*duty, intent, serving));
        duties
    }

    fn is_fulfilled(&self, duty: Duty, serving: &[usize]) -> bool {
        match duty {
            Duty::Run(rsc) => {
                let nodes = self.world.nodes_of(rsc, Role::Running);
                let serves = |node: &usize| serving.contains(node) || self.may_serve(*node);
                nodes.iter().any(|node| serves(node) && !self.lacks_link(&[rsc], *node))
            }
            Duty::RunOn(rsc, node) | Duty::MoveTo(rsc, node) => self.world.role(rsc, node) > Role::Stopped,
            Duty::StopOn(rsc, node) => self.world.role(rsc, node) == Role::Stopped,
        }
    }

    fn is_possible(&self, duty: Duty, intent: &Intent, serving: &[usize]) -> bool {
        let (Duty::Run(rsc) | Duty::RunOn(rsc, _) | Duty::StopOn(rsc, _) | Duty::MoveTo(rsc, _)) = duty;
        let family = self.site.family(rsc);
        if family.iter().any(|member| self.is_left_alone(member, intent)) {
            return false;
        }
        if self.is_held_up(duty, &family, intent, serving) {
            return false;
        }
        let is_wanted = self
            .site
            .prerequisites(rsc)
            .iter()
            .all(|needed| intent.wants(needed) && !self.world.has_effect(Effect::Stop, Some(needed), None));
        match duty {
            Duty::StopOn(_, node) => !intent.is_in_maintenance(node) && intent.parameters.contains_key(rsc),
            Duty::RunOn(_, node) => is_wanted && self.is_eligible(&[rsc], node, intent),
            Duty::MoveTo(_, node) => is_wanted && self.can_receive(&family, node, intent, serving),
            Duty::Run(_) => {
                let mut eligible = serving.to_vec();
                eligible.retain(|node| self.is_eligible(&family, *node, intent));
                let needed = if self.site.has_rivals(&family) { 2 } else { 1 };
                is_wanted && eligible.len() >= needed && !self.may_be_locked(&family, &eligible)
            }
        }
    }

    /// Whether a failed stop prevents a duty. Only a reset can end the copy, and that
    /// is justified only if the other nodes can then take over.
    fn is_held_up(&self, duty: Duty, family: &[&'static str], intent: &Intent, serving: &[usize]) -> bool {
        let is_stuck = |node| {
            family
                .iter()
                .any(|rsc| self.world.has_effect(Effect::Stuck, Some(rsc), Some(node)))
        };
        let mut others = serving.to_vec();
        others.retain(|node| !is_stuck(*node));
        if others.len() == serving.len() {
            return false;
        }
        if matches!(duty, Duty::StopOn(..)) || !self.can_have_quorum(&others) {
            return true;
        }
        others.retain(|node| self.is_eligible(family, *node, intent));
        let is_spared = |node: &usize| family.iter().any(|rsc| self.world.is_reset_futile(rsc, *node, &others));
        serving.iter().any(is_spared)
    }

    /// Whether only the operator may start or stop a resource.
    fn is_left_alone(&self, rsc: &str, intent: &Intent) -> bool {
        let is_kept_orphan = !intent.parameters.contains_key(rsc) && self.site.has("stop-orphan-resources", "false");
        // A migration may have been ordered to or from any node, even if its agent has never run.
        let is_maintained = (0..self.site.nodes)
            .any(|node| intent.is_in_maintenance(node) && (rsc.starts_with("vm") || self.world.needs_stop(rsc, node)));
        intent.is_unmanaged(rsc)
            || is_kept_orphan
            || is_maintained
            || self.world.has_effect(Effect::Block, Some(rsc), None)
    }

    /// Whether `shutdown-lock` may tie a family to a node that cannot take it, or that a rival may have taken.
    fn may_be_locked(&self, family: &[&str], eligible: &[usize]) -> bool {
        let mut locks = family.iter().filter_map(|rsc| self.world.locks.get(*rsc));
        locks.any(|node| !eligible.contains(node) || self.site.has_rivals(family))
    }

    /// The next node to which an operator could move a resource that is running on `source`.
    pub fn target_for(&self, rsc: &'static str, source: usize) -> Option<usize> {
        let serving = self.serving_nodes();
        if self.world.role(rsc, source) == Role::Stopped || !serving.contains(&source) {
            return None;
        }
        let family = self.site.family(rsc);
        let mut others = (1..self.site.nodes).map(|further| (source + further) % self.site.nodes);
        others.find(|node| self.can_receive(&family, *node, &self.observer.intents[&source], &serving))
    }

    /// A healthy service need not be stopped for a node on which it has failed to stop, until the operator clears that.
    fn can_receive(&self, family: &[&'static str], node: usize, intent: &Intent, serving: &[usize]) -> bool {
        let has_failed = |rsc: &&str| self.world.failed_stops.contains(&(rsc.to_string(), node));
        serving.contains(&node) && self.is_eligible(family, node, intent) && !family.iter().any(has_failed)
    }

    /// Whether one of these resources is an address that clients could not reach on the node.
    pub(super) fn lacks_link(&self, resources: &[&str], node: usize) -> bool {
        self.unplugged.contains(&node) && resources.contains(&"ip")
    }

    /// Whether a node could start all of these resources.
    fn is_eligible(&self, resources: &[&'static str], node: usize, intent: &Intent) -> bool {
        let is_banned = resources.iter().any(|rsc| {
            self.site.rules.contains(&Rule::Banned(rsc, node))
                || self.world.has_effect(Effect::Ban, Some(rsc), Some(node))
        });
        !(is_banned
            || self.lacks_link(resources, node)
            || intent.standby.contains(&node)
            || intent.is_in_maintenance(node)
            || self.is_leaving(node)
            || self.has_odd_settings(node)
            || self.voters[node].lacks_watchdog
            || self.world.has_effect(Effect::Evict, None, Some(node)))
    }
}
