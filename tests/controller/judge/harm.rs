//! The *no harm* check: a copy is stopped or demoted only for a cause that concerns it, and that has applied recently.

use super::coverage::Check;
use super::limits::{Disturbance, REACTION};
use crate::cluster::Cluster;
use crate::intent::Intent;
use crate::network::KEEPALIVE;
use crate::site::{CLONES, Rule, node_of};
use crate::violation::Violation;
use crate::world::{Effect, Role};
use std::collections::{BTreeMap, BTreeSet};

/// A resource on a node.
type Copy = (&'static str, usize);

/// All times are idle times.
#[derive(Debug, Default)]
pub struct Harm {
    /// Until when each copy may be stopped for any purpose.
    may_stop_until: BTreeMap<Copy, u64>,
    /// Until when each copy may be stopped in order to start on another node.
    may_move_until: BTreeMap<Copy, u64>,
    /// The resources that were stopped in order to move, each with its node and the number of disturbances by then.
    moving: BTreeMap<&'static str, (usize, u64)>,
    /// Until when each node may act because it was not in maintenance.
    may_act_until: BTreeMap<usize, u64>,
    /// The copies whose restart nothing would have excused since the last step.
    protected: BTreeSet<Copy>,
}

impl Cluster {
    fn copies(&self) -> Vec<Copy> {
        let mut copies = Vec::new();
        for &rsc in &self.site.resources {
            copies.extend(
                self.world
                    .nodes_of(rsc, Role::Running)
                    .into_iter()
                    .map(|node| (rsc, node)),
            );
        }
        copies
    }

    pub fn note_causes(&mut self) {
        if !self.observer.is_on {
            return;
        }
        let secure = self.secure_nodes();
        let idle = self.observer.idle;
        self.world.interrupt_migrations_outside(&secure);
        for node in 0..self.site.nodes {
            if self.intents().any(|intent| !intent.is_in_maintenance(node)) {
                self.observer.harm.may_act_until.insert(node, idle + REACTION);
            }
            // This also covers what the node starts before it has noticed its situation.
            if self.controller(node).is_some() && !secure.contains(&node) {
                for &rsc in &self.site.resources {
                    self.observer
                        .harm
                        .may_stop_until
                        .insert((rsc, node), idle + Disturbance::Membership.reaction_time());
                }
            }
        }
        for (rsc, node) in self.copies() {
            if let Some(cause) = self.cause_to_stop(rsc, node, &secure) {
                let until = self.observer.harm.may_stop_until.entry((rsc, node)).or_default();
                *until = (idle + cause.reaction_time()).max(*until);
                self.observer.harm.protected.remove(&(rsc, node));
            }
            if self.may_move(rsc, node) {
                self.observer.harm.may_move_until.insert((rsc, node), idle + REACTION);
            }
        }
    }

    /// The kind of cause determines for how long it excuses a stop after it has ended.
    fn cause_to_stop(&self, rsc: &'static str, node: usize, secure: &[usize]) -> Option<Disturbance> {
        if !secure.contains(&node) {
            return Some(Disturbance::Membership);
        }
        if self.world.has_effect(Effect::Evict, None, Some(node)) || self.world.is_unhealthy(rsc, node) {
            return Some(Disturbance::Resource);
        }
        if self.is_leaving(node) || self.intents().any(|intent| self.is_stop_ordered(intent, rsc, node)) {
            return Some(Disturbance::Operator);
        }
        if self.world.role(rsc, node) == Role::Promoted && self.observer.unscored.contains(&node) {
            return Some(Disturbance::Resource);
        }
        self.site.rules.iter().find_map(|rule| match *rule {
            Rule::Needs(id, on) | Rule::NeedsPromoted(id, on) if id == rsc => self.cause_to_stop(on, node, secure),
            Rule::After(id, first) if id == rsc => match self.world.nodes_of(first, Role::Running).first() {
                Some(&there) if !self.may_move(first, there) => self.cause_to_stop(first, there, secure),
                _ => Some(Disturbance::Operator),
            },
            _ => None,
        })
    }

    fn is_stop_ordered(&self, intent: &Intent, rsc: &str, node: usize) -> bool {
        if intent.standby.contains(&node) || !intent.wants(rsc) {
            return true;
        }
        let wanted = &intent.parameters[rsc];
        self.world
            .parameters(rsc, node)
            .is_some_and(|used| used.dir != wanted.dir || used.level != wanted.level)
    }

    /// Whether the resource's family may be better placed on another node.
    fn may_move(&self, rsc: &'static str, node: usize) -> bool {
        let family = self.site.family(rsc);
        // A failure can expire at any time.
        if family.iter().any(|member| self.world.has_failed(member, None)) || self.lacks_link(&family, node) {
            return true;
        }
        if self.observer.idle > self.observer.deadline {
            return false;
        }

        // Only the stickiness of its dependent holds a promotion in place.
        if rsc == "db" && self.world.role("web", node) == Role::Stopped {
            return true;
        }
        let is_moved = self
            .intents()
            .flat_map(|intent| &intent.moved)
            .any(|(moved, to)| *to != node && family.contains(&moved.as_str()));
        let is_attracted = self
            .world
            .powered
            .iter()
            .any(|other| *other != node && self.site.attraction(&family, node, *other) >= self.site.stickiness);
        self.site.has_rivals(&family) || is_moved || is_attracted
    }

    /// Whether a member is leaving, unreachable or unplugged. A move to it may have been ordered before the DC knew that.
    fn may_lose_target(&self) -> bool {
        let secure = self.secure_nodes();
        let mut members = secure
            .iter()
            .filter_map(|node| self.controller(*node))
            .flat_map(|c| c.cluster().members);
        let is_lost = |node: usize| !secure.contains(&node) || self.is_leaving(node) || self.unplugged.contains(&node);
        members.any(|name| is_lost(node_of(&name)))
    }

    /// Whether something that needs the copy has failed and is still down. The copy then serves no client, so no cluster
    /// could serve them better by leaving it running.
    fn is_under_failed_service(&self, rsc: &'static str, node: usize) -> bool {
        self.site.resources.iter().any(|other| {
            *other != rsc
                && self.site.prerequisites(other).contains(&rsc)
                && self.world.is_broken(other, node)
                && self.world.nodes_of(other, Role::Running).is_empty()
        })
    }

    /// Called before an agent begins a one-shot operation.
    pub fn check_harm(&mut self, rsc: &str, node: usize, op: &str) {
        let Some(&rsc) = self.site.resources.iter().find(|id| **id == rsc) else {
            return;
        };
        if !self.observer.is_on || op == "monitor" || op == "notify" {
            return;
        }
        self.note_causes();
        let idle = self.observer.idle;
        let may_turn_back = self.may_lose_target() || self.is_under_failed_service(rsc, node);
        let harm = &mut self.observer.harm;

        // The last step of a migration stops nothing, but without it the history would show the resource in transit.
        let ends_migration = op == "stop" && self.world.has_migrated_from(rsc, node);
        if harm.may_act_until.get(&node) < Some(&idle) && !ends_migration {
            self.world
                .violate(Violation::ChangedInMaintenance((rsc.to_owned(), node)));
        }
        let may_stop = harm.may_stop_until.get(&(rsc, node)) >= Some(&idle);
        let may_move = harm.may_move_until.get(&(rsc, node)) >= Some(&idle);
        // Only the promoted role of a clone can move.
        let is_movable = !CLONES.contains(&rsc) || op == "promote" || op == "demote";
        let departure = (node, self.observer.disturbances);
        match (op, self.world.role(rsc, node)) {
            ("stop", Role::Running) | ("stop" | "demote", Role::Promoted) if !may_stop => {
                if !may_move || !is_movable {
                    self.world.violate(self.diagnose_stop(rsc, node));
                } else if self.now > self.observer.reconsidered_at + KEEPALIVE && !may_turn_back {
                    // The newest score or change has reached the DC, so the move is final. An earlier order cannot be recalled.
                    harm.moving.insert(rsc, departure);
                }
            }
            ("start" | "promote", _) if is_movable => {
                let last_departure = harm.moving.remove(rsc);
                if last_departure == Some(departure) {
                    self.world.violate(self.diagnose_restart(rsc, node));
                }
            }
            _ => {}
        }
    }

    pub fn begin_harm_period(&mut self) {
        let mut copies = self.copies();
        copies.retain(|copy| self.observer.harm.may_stop_until.get(copy) < Some(&self.observer.idle));
        self.observer.harm.protected = copies.into_iter().collect();
    }

    /// Notes what could not have happened unnoticed during the quiet period that is ending.
    pub fn count_harm(&mut self, has_peer_returned: bool) {
        let copies = self.copies();
        let observer = &mut self.observer;
        if copies
            .iter()
            .any(|(_, node)| observer.harm.may_act_until.get(node) < Some(&observer.idle))
        {
            observer.judged.insert(Check::Maintenance);
        }
        // Such a site's restarts would be attributed to a known fault.
        let may_undo_moves = self.site.stickiness == 0 && self.site.properties.contains_key("placement-strategy");
        if observer.harm.protected.is_empty() || may_undo_moves {
            return;
        }
        observer.judged.insert(Check::NoHarm);
        if has_peer_returned {
            observer.judged.insert(Check::NoHarmOnReturn);
        }
        if self.site.stickiness == 0 {
            observer.judged.insert(Check::NoHarmWithoutStickiness);
        }
    }
}
