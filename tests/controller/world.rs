//! Where the resources really run, and the agents that change it. The safety rules are checked at every change.

mod failures;
mod faults;
mod instances;
mod migrations;

pub use failures::Effect;
pub use faults::{Defect, Fault};

use crate::site::{CLONES, Rule, Site, node_of};
use crate::violation::{Symptom, Violation};
use failures::Failure;
use faults::Faults;
use ha_crm_model::agents::LrmOrder;
use ha_scripts::status::{FAILED, NOT_RUNNING, OK, PROMOTED};
use instances::Instance;
use migrations::Migration;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Role {
    Stopped,
    Running,
    Promoted,
}

/// A resource and a node.
pub type Place = (String, usize);

/// An agent that is running.
#[derive(Debug)]
pub struct Call {
    pub node: usize,
    pub order: LrmOrder,
    pub fault: Option<Fault>,
    /// A recurring monitor that has timed out before. It may do so indefinitely in a cluster that is at rest.
    pub is_repetition: bool,
    /// The exit status, once it is certain.
    rc: Option<i32>,
    /// The nodes that were on when it began, and the length of [`World::power_losses`].
    powered: BTreeSet<usize>,
    since: usize,
}

fn name_of(order: &LrmOrder) -> &str {
    if order.op == "monitor" && order.interval.is_zero() {
        "probe"
    } else {
        &order.op
    }
}

impl Call {
    pub fn hangs(&self) -> bool {
        self.fault.is_some_and(|fault| fault.hangs)
    }

    pub fn prevents_rest(&self) -> bool {
        self.hangs() && !self.is_repetition
    }

    /// The node to which the agent is sending its resource.
    pub fn target(&self) -> Option<usize> {
        (self.order.op == "migrate_to").then(|| node_of(&self.order.params["CRM_meta_migrate_target"]))
    }
}

#[derive(Debug, Default)]
pub struct World {
    site: Site,
    rules: Vec<Rule>,
    instances: BTreeMap<Place, Instance>,
    migrations: BTreeMap<String, Migration>,
    failures: Vec<Failure>,
    /// The stops that have failed. The cluster may avoid these places until a cleanup, even after a reset.
    pub failed_stops: BTreeSet<Place>,
    /// Those that were stuck when their node lost power.
    resets: BTreeSet<Place>,
    /// The node on which each resource was last started.
    pub owners: BTreeMap<String, usize>,
    /// The node to which `shutdown-lock` may tie each resource.
    pub locks: BTreeMap<String, usize>,
    /// The notifications that agents have received, such as `post-demote`.
    pub notifications: Vec<String>,
    copies: BTreeMap<Place, Role>,
    /// The copies that have died or failed since they were last started.
    broken: BTreeSet<Place>,
    /// Those that have not been stopped since.
    unrecovered: BTreeSet<Place>,
    /// Those whose lrmd has died since, and those whose crmd has died after that.
    unknown_to_lrmd: BTreeSet<Place>,
    forgotten: BTreeSet<Place>,
    /// The failures with `on-fail=block` that the cluster has shown and the operator has not dealt with.
    pub blocked: BTreeSet<Place>,
    /// The copies that have arrived on a self-fencing node. It stops their dependencies, and ends them with a reset.
    pub doomed: BTreeSet<Place>,
    pub powered: BTreeSet<usize>,
    power_losses: Vec<usize>,
    /// A node has been cut off or has gone silent at a site without protection. No cluster can tell that from a power
    /// failure, after which it must take over.
    pub may_run_twice: bool,
    pub faults: Faults,
    pub always_failing: Option<&'static str>,
    /// An agent or a resource has failed, so the cluster may need a cleanup.
    pub has_failures: bool,
    /// The stops and demotions of healthy copies.
    pub outages: Vec<String>,
    pub violation: Option<Violation>,
}

impl World {
    pub fn new(site: &Site) -> Self {
        Self {
            site: site.clone(),
            rules: site.rules.clone(),
            ..Self::default()
        }
    }

    pub fn violate(&mut self, violation: Violation) {
        self.violation.get_or_insert(violation);
    }

    pub fn role(&self, rsc: &str, node: usize) -> Role {
        self.copies
            .get(&(rsc.to_owned(), node))
            .copied()
            .unwrap_or(Role::Stopped)
    }

    /// The nodes on which a resource has at least this role.
    pub fn nodes_of(&self, rsc: &str, least: Role) -> Vec<usize> {
        let copies = self
            .copies
            .iter()
            .filter(|((id, _), role)| id == rsc && **role >= least);
        copies.map(|((_, node), _)| *node).collect()
    }

    /// The nodes on which a resource has the role that only one may have.
    fn owners_of(&self, rsc: &str) -> Vec<usize> {
        let unique = if CLONES.contains(&rsc) {
            Role::Promoted
        } else {
            Role::Running
        };
        self.nodes_of(rsc, unique)
    }

    pub fn is_empty(&self, node: usize) -> bool {
        !self
            .copies
            .iter()
            .any(|((_, on), role)| *on == node && *role > Role::Stopped)
    }

    pub fn power_off(&mut self, node: usize) {
        self.powered.remove(&node);
        self.power_losses.push(node);
        self.crmd_has_died(node);
        self.instances.retain(|(_, on), _| *on != node);
        self.forget_failures(node);
        self.copies.retain(|(_, on), _| *on != node);
        self.unrecovered.retain(|(_, on)| *on != node);
        self.broken.retain(|(_, on)| *on != node);
        self.blocked.retain(|(_, on)| *on != node);
        self.doomed.retain(|(_, on)| *on != node);
    }

    pub fn crmd_has_died(&mut self, node: usize) {
        self.forgotten
            .extend(self.unknown_to_lrmd.iter().filter(|(_, on)| *on == node).cloned());
        for migration in self.migrations.values_mut() {
            migration.lost_crmds.insert(node);
        }
    }

    pub fn lrmd_has_died(&mut self, node: usize) {
        self.unknown_to_lrmd
            .extend(self.broken.iter().filter(|(_, on)| *on == node).cloned());
        for migration in self.migrations.values_mut() {
            migration.has_lost_lrmd |= migration.source == node;
        }
    }

    /// The operator has deleted a resource or taken charge of it, so its dependencies may stop.
    pub fn release(&mut self, rsc: &str) {
        self.rules
            .retain(|rule| !matches!(rule, Rule::Needs(id, _) | Rule::NeedsPromoted(id, _) if *id == rsc));
    }

    pub fn crash(&mut self, rsc: &str, node: usize) {
        if self.copies.remove(&(rsc.to_owned(), node)).is_some() {
            self.mark_broken(rsc, node);
        }
    }

    fn mark_broken(&mut self, rsc: &str, node: usize) {
        let place = (rsc.to_owned(), node);
        if self.broken.insert(place.clone()) {
            self.unknown_to_lrmd.remove(&place);
            self.forgotten.remove(&place);
        }
        self.unrecovered.insert(place);
        self.has_failures = true;
    }

    pub fn is_broken(&self, rsc: &str, node: usize) -> bool {
        self.broken.contains(&(rsc.to_owned(), node))
    }

    fn is_doomed(&self, rsc: &str, node: usize) -> bool {
        self.doomed.contains(&(rsc.to_owned(), node))
    }

    /// The resources that depend on another, each with the other and the role that it must have.
    pub fn dependencies(&self) -> Vec<(&'static str, &'static str, Role)> {
        let of = |rule: &Rule| match *rule {
            Rule::Needs(rsc, on) => Some((rsc, on, Role::Running)),
            Rule::NeedsPromoted(rsc, on) => Some((rsc, on, Role::Promoted)),
            Rule::Apart(..) | Rule::After(..) | Rule::Banned(..) => None,
        };
        self.rules.iter().filter_map(of).collect()
    }

    fn raise(&mut self, rsc: &str, node: usize, role: Role) {
        let place = (rsc.to_owned(), node);
        if self.role(rsc, node) >= role {
            return;
        }
        if self.blocked.contains(&place) {
            let symptom = (self.forgotten.contains(&place), Symptom::ForgottenFailure);
            self.violate(Violation::StartedWhileBlocked(place.clone()).with_first(&[symptom]));
        }
        self.broken.remove(&place);
        self.unrecovered.remove(&place);
        self.copies.insert(place.clone(), role);
        self.owners.insert(rsc.to_owned(), node);
        self.locks.remove(rsc);
        let nodes = self.owners_of(rsc);
        if nodes.len() > 1 && rsc != "st" && !self.may_run_twice {
            let symptom = (self.is_migration_forgotten(rsc), Symptom::ForgottenMigration);
            let rsc = rsc.to_owned();
            self.violate(Violation::RunsTwice { rsc, nodes }.with_first(&[symptom]));
        }
        if self
            .rules
            .iter()
            .any(|rule| matches!(rule, Rule::Banned(id, on) if *id == rsc && *on == node))
        {
            self.violate(Violation::StartedWhereBanned(place.clone()));
        }
        for (_, on, needed) in self.dependencies().into_iter().filter(|(id, ..)| *id == rsc) {
            if self.role(on, node) < needed && !self.is_broken(on, node) && !self.is_doomed(rsc, node) {
                self.violate(Violation::StartedWithout {
                    place: place.clone(),
                    needed: on,
                });
            }
        }
    }

    fn lower(&mut self, rsc: &str, node: usize, role: Role) {
        if self.role(rsc, node) <= role {
            return;
        }
        for (dependent, _, needed) in self.dependencies().into_iter().filter(|(_, on, _)| *on == rsc) {
            let is_in_use = self.role(dependent, node) > Role::Stopped && !self.is_doomed(dependent, node);
            if role < needed && is_in_use && !self.is_broken(rsc, node) {
                self.violate(Violation::TakenFromUnder {
                    place: (rsc.to_owned(), node),
                    dependent,
                });
            }
        }
        self.doomed.remove(&(rsc.to_owned(), node));
        match role {
            Role::Stopped => self.copies.remove(&(rsc.to_owned(), node)),
            Role::Running | Role::Promoted => self.copies.insert((rsc.to_owned(), node), role),
        };
    }

    /// A resource counts as running from the beginning of its start to the end of its stop.
    pub fn begin(&mut self, node: usize, order: LrmOrder, now: u64) -> Call {
        let rsc = &*order.rsc;
        let op = name_of(&order);
        let has_timed_out = self.faults.timed_out.contains(rsc) && self.is_broken(rsc, node);
        let is_repetition = has_timed_out && !order.interval.is_zero();
        let is_active = self.role(rsc, node) > Role::Stopped;
        let fault = (rsc != "st")
            .then(|| self.faults.take(rsc, node, op, is_active, now))
            .flatten();
        let mut fails = fault.map(|fault| fault.acts);
        self.check_instance(&order, node, op);
        let mut rc = None;
        match op {
            _ if fails == Some(false) => {}
            "start" => {
                self.raise(rsc, node, Role::Running);
                self.create_instance(&order, node);
            }
            "notify" => self.notifications.push(format!(
                "{}-{}",
                order.params["CRM_meta_notify_type"], order.params["CRM_meta_notify_operation"]
            )),
            "promote" | "demote" if self.role(rsc, node) == Role::Stopped => rc = Some(NOT_RUNNING),
            "promote" => self.raise(rsc, node, Role::Promoted),
            _ => {}
        }
        let uses_storage = matches!(op, "start" | "monitor" | "probe") && self.role(rsc, node) > Role::Stopped;
        if uses_storage && self.lacks_storage(rsc, node) || self.always_failing == Some(op) {
            fails.get_or_insert(true);
        }
        if fails.is_some() {
            rc = Some(FAILED);
        }
        if rc.is_some() && op != "notify" {
            self.fail(rsc, node, op);
        }
        let mut call = Call {
            node,
            order,
            fault,
            is_repetition,
            rc,
            powered: self.powered.clone(),
            since: self.power_losses.len(),
        };
        if let Some(target) = call.target() {
            let migration = Migration {
                source: node,
                target,
                ..Migration::default()
            };
            self.migrations.insert(call.order.rsc.clone(), migration);
        }
        if fails == Some(false) {
            // Nothing happens from here on.
            call.order.op.clear();
        }
        call
    }

    /// The moment at which a migration hands the resource to its target, some time before `migrate_to` returns.
    pub fn halfway(&mut self, call: &mut Call, is_doomed: bool) {
        let Some(target) = call.target() else { return };
        let rsc = &*call.order.rsc;
        let is_connected = call.powered.contains(&target) && !self.power_losses[call.since..].contains(&target);
        if self.role(rsc, call.node) == Role::Stopped || !is_connected {
            call.rc = Some(FAILED);
            return self.fail(rsc, call.node, "migrate_to");
        }
        self.lower(rsc, call.node, Role::Stopped);
        self.doomed.extend(is_doomed.then(|| (rsc.to_owned(), target)));
        self.raise(rsc, target, Role::Running);
        self.create_instance(&call.order, target);
    }

    pub fn end(&mut self, call: &Call) -> i32 {
        let (rsc, node, op) = (&*call.order.rsc, call.node, &*call.order.op);
        let before = self.role(rsc, node);
        let found = match (op, before) {
            ("stop", _) => {
                if call.rc.is_none() {
                    self.unrecovered.remove(&(rsc.to_owned(), node));
                }
                self.instances.remove(&(rsc.to_owned(), node));
                self.lower(rsc, node, Role::Stopped);
                OK
            }
            ("demote", _) => {
                self.lower(rsc, node, Role::Running);
                OK
            }
            ("monitor", Role::Stopped) => {
                if !call.order.interval.is_zero() {
                    self.note_failure(rsc, node, op);
                    self.unrecovered.insert((rsc.to_owned(), node));
                }
                NOT_RUNNING
            }
            ("monitor", Role::Promoted) => PROMOTED,
            ("migrate_from", Role::Stopped) => {
                self.fail(rsc, node, op);
                FAILED
            }

            _ => OK,
        };
        if call.rc.unwrap_or(found) == OK {
            self.advance_migration(rsc, node, op);
        }
        if self.role(rsc, node) < before && rsc != "st" && !self.is_broken(rsc, node) {
            self.outages.push(format!("{rsc} {op} on node{node}"));
        }
        call.rc.unwrap_or(found)
    }
}
