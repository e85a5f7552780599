//! The failures that have happened, and what the configuration lets the cluster conclude from them.

use super::{Place, Role, World};
use crate::site::{CLONES, STORAGE};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Effect {
    Restart,
    /// The resource may not run on this node.
    Ban,
    /// It may not run on any node.
    Stop,
    /// It is left to the operator.
    Block,
    /// It cannot be stopped, and its node is reset only if another can then take over.
    Stuck,
    /// Nothing may run on this node.
    Evict,
}

#[derive(Debug)]
pub(super) struct Failure {
    rsc: String,
    node: usize,
    effect: Effect,
}

impl World {
    pub(super) fn fail(&mut self, rsc: &str, node: usize, op: &str) {
        self.mark_broken(rsc, node);
        self.note_failure(rsc, node, op);
    }

    /// A failure is reported to the cluster.
    pub fn note_failure(&mut self, rsc: &str, node: usize, op: &str) {
        let has_failed_before = op == "stop" && !self.failed_stops.insert((rsc.to_owned(), node));
        let has_fencing = !self.site.has("stonith-enabled", "false");
        let mut effects = match (op, self.site.on_fail[rsc].as_str()) {
            ("start", _) if !self.site.has("start-failure-is-fatal", "false") => vec![Effect::Ban],
            ("stop", _) if !has_fencing => vec![Effect::Block],
            ("stop", _) if self.site.stop_within.is_some() || has_failed_before => vec![Effect::Stuck, Effect::Evict],
            ("monitor", "block") => vec![Effect::Block],
            ("monitor", "fence") if !has_fencing => vec![Effect::Stop],
            ("monitor", "stop") => vec![Effect::Stop],
            ("stop", _) | ("monitor", "standby" | "fence") => vec![Effect::Evict],
            _ => vec![Effect::Restart],
        };
        let count = 1 + self.failures.iter().filter(|f| f.rsc == rsc && f.node == node).count();
        if self
            .site
            .thresholds
            .get(rsc)
            .is_some_and(|threshold| count >= *threshold)
        {
            effects.push(Effect::Ban);
        }
        for effect in effects {
            if effect == Effect::Restart || !self.has_effect(effect, Some(rsc), Some(node)) {
                self.failures.push(Failure {
                    rsc: rsc.to_owned(),
                    node,
                    effect,
                });
            }
        }
    }

    /// The operator has ordered the fencing of a node.
    pub fn condemn(&mut self, node: usize) {
        self.failures.push(Failure {
            rsc: String::new(),
            node,
            effect: Effect::Evict,
        });
    }

    pub(super) fn forget_failures(&mut self, node: usize) {
        for failure in self.failures.extract_if(.., |failure| failure.node == node) {
            if failure.effect == Effect::Stuck {
                self.resets.insert((failure.rsc, node));
            }
        }
    }

    /// A cleanup. It may come too early for a node that has yet to be reset.
    pub fn forget_resets(&mut self) {
        let failures = &self.failures;
        let is_due = |(rsc, node): &Place| {
            let mut evictions = failures.iter().filter(|failure| failure.effect == Effect::Evict);
            evictions.any(|failure| failure.rsc == *rsc && failure.node == *node)
        };
        self.failed_stops.retain(is_due);
        self.resets.clear();
    }

    /// The operator has cleared a failure, so the resource may run on the node again.
    pub(super) fn lift_ban(&mut self, rsc: &str, node: usize) {
        for failure in &mut self.failures {
            if failure.rsc == rsc && failure.node == node && failure.effect == Effect::Ban {
                failure.effect = Effect::Restart;
            }
        }
    }

    /// Whether the quorum protocol spares a node on which a resource is stuck, because the reset would repeat an attempt
    /// that has failed: this node has been reset for the resource before, or each of the `others` has. No cluster can tell
    /// that from an agent that is broken everywhere, for which it would stop every healthy service again and again.
    pub fn is_reset_futile(&self, rsc: &str, node: usize, others: &[usize]) -> bool {
        let was_reset = |node: &usize| self.resets.contains(&(rsc.to_owned(), *node));
        self.site.stop_within.is_some()
            && self.has_effect(Effect::Stuck, Some(rsc), Some(node))
            && (was_reset(&node) || others.iter().all(was_reset))
    }

    /// Except for a ban, an effect is assumed to last until its node loses power. `None` stands for any resource or node.
    pub fn has_effect(&self, effect: Effect, rsc: Option<&str>, node: Option<usize>) -> bool {
        self.failures
            .iter()
            .any(|f| f.effect == effect && rsc.is_none_or(|rsc| f.rsc == rsc) && node.is_none_or(|node| f.node == node))
    }

    pub fn has_failed(&self, rsc: &str, node: Option<usize>) -> bool {
        self.failures
            .iter()
            .any(|failure| failure.rsc == rsc && node.is_none_or(|node| failure.node == node))
    }

    pub(super) fn lacks_storage(&self, rsc: &str, node: usize) -> bool {
        let storage = STORAGE
            .iter()
            .find(|(service, storage)| *service == rsc && self.site.resources.contains(storage));
        self.site.needs_storage && storage.is_some_and(|(_, storage)| self.role(storage, node) == Role::Stopped)
    }

    pub fn is_unhealthy(&self, rsc: &str, node: usize) -> bool {
        // After a failed probe or monitor on another node, the resource may be active twice.
        let is_in_doubt = !CLONES.contains(&rsc) && self.unrecovered.iter().any(|(id, _)| id == rsc);
        is_in_doubt
            || self.may_run_twice && self.owners_of(rsc).len() > 1
            || self.role(rsc, node) == Role::Stopped
            || self.is_broken(rsc, node)
            || self
                .migrations
                .get(rsc)
                .is_some_and(|migration| migration.is_interrupted)
            || self.has_effect(Effect::Stop, Some(rsc), None)
            || self.has_effect(Effect::Ban, Some(rsc), Some(node))
    }

    /// Whether the resource is on a node, or has died or migrated there without a later stop.
    pub fn needs_stop(&self, rsc: &str, node: usize) -> bool {
        self.parameters(rsc, node).is_some()
            || self.unrecovered.contains(&(rsc.to_owned(), node))
            || self
                .migrations
                .get(rsc)
                .is_some_and(|m| m.source == node || m.target == node)
    }
}
