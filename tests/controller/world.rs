//! Where the resources really run, and the agents that change it. The safety rules are checked at every change.

use crate::site::{CLONES, Rule, Site, node_of};
use ha_crm_model::agents::LrmOrder;
use ha_scripts::status::{FAILED, NOT_RUNNING, OK, PROMOTED};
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
    /// The exit status, once it is certain.
    rc: Option<i32>,
    /// The nodes that were on when it began, and the length of [`World::power_losses`].
    powered: BTreeSet<usize>,
    since: usize,
}

impl Call {
    /// The node to which the agent is sending its resource.
    pub fn target(&self) -> Option<usize> {
        (self.order.op == "migrate_to").then(|| node_of(&self.order.params["CRM_meta_migrate_target"]))
    }
}

#[derive(Debug, Default)]
pub struct World {
    rules: Vec<Rule>,
    copies: BTreeMap<Place, Role>,
    /// The copies that have died or failed since they were last started.
    broken: BTreeSet<Place>,
    /// The failures with `on-fail=block` that the cluster has shown and the operator has not dealt with.
    pub blocked: BTreeSet<Place>,
    /// The copies that have arrived on a self-fencing node. It stops their dependencies, and ends them with a reset.
    pub doomed: BTreeSet<Place>,
    pub powered: BTreeSet<usize>,
    power_losses: Vec<usize>,
    /// The operations whose next call fails, before or after it has had its effect.
    pub failing: Vec<(&'static str, bool)>,
    /// An agent or a resource has failed, so the cluster may need a cleanup.
    pub has_failures: bool,
    /// The stops and demotions of healthy copies.
    pub outages: Vec<String>,
    pub violation: Option<String>,
}

impl World {
    pub fn new(site: &Site) -> Self {
        Self {
            rules: site.rules.clone(),
            ..Self::default()
        }
    }

    pub fn violate(&mut self, what: String) {
        self.violation.get_or_insert(what);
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

    pub fn power_off(&mut self, node: usize) {
        self.powered.remove(&node);
        self.power_losses.push(node);
        self.copies.retain(|(_, on), _| *on != node);
        self.broken.retain(|(_, on)| *on != node);
        self.blocked.retain(|(_, on)| *on != node);
        self.doomed.retain(|(_, on)| *on != node);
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
        self.broken.insert((rsc.to_owned(), node));
        self.has_failures = true;
    }

    fn is_broken(&self, rsc: &str, node: usize) -> bool {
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
            Rule::Apart(..) | Rule::Banned(..) => None,
        };
        self.rules.iter().filter_map(of).collect()
    }

    fn raise(&mut self, rsc: &str, node: usize, role: Role) {
        let place = (rsc.to_owned(), node);
        if self.role(rsc, node) >= role {
            return;
        }
        if self.blocked.contains(&place) {
            self.violate(format!("{rsc} is started on node{node} although its failure blocks it"));
        }
        self.broken.remove(&place);
        self.copies.insert(place, role);
        let unique = if CLONES.contains(&rsc) {
            Role::Promoted
        } else {
            Role::Running
        };
        let nodes = self.nodes_of(rsc, unique);
        if nodes.len() > 1 && rsc != "st" {
            self.violate(format!("{rsc} runs twice, on the nodes {nodes:?}"));
        }
        if self
            .rules
            .iter()
            .any(|rule| matches!(rule, Rule::Banned(id, on) if *id == rsc && *on == node))
        {
            self.violate(format!("{rsc} is started on node{node}, from which it is banned"));
        }
        for (_, on, needed) in self.dependencies().into_iter().filter(|(id, ..)| *id == rsc) {
            if self.role(on, node) < needed && !self.is_broken(on, node) && !self.is_doomed(rsc, node) {
                self.violate(format!("{rsc} is started on node{node} without {on}"));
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
                self.violate(format!("{rsc} is taken from under {dependent} on node{node}"));
            }
        }
        self.doomed.remove(&(rsc.to_owned(), node));
        match role {
            Role::Stopped => self.copies.remove(&(rsc.to_owned(), node)),
            Role::Running | Role::Promoted => self.copies.insert((rsc.to_owned(), node), role),
        };
    }

    /// A resource counts as running from the beginning of its start to the end of its stop.
    pub fn begin(&mut self, node: usize, order: LrmOrder) -> Call {
        let (rsc, op) = (&*order.rsc, &*order.op);
        let is_it = |(name, _): &(&str, bool)| *name == op && rsc != "st";
        let fails = self.failing.iter().position(is_it).map(|at| self.failing.remove(at).1);
        let mut rc = None;
        match op {
            _ if fails == Some(false) => {}
            "start" => self.raise(rsc, node, Role::Running),
            "promote" | "demote" if self.role(rsc, node) == Role::Stopped => rc = Some(NOT_RUNNING),
            "promote" => self.raise(rsc, node, Role::Promoted),
            _ => {}
        }
        if fails.is_some() {
            self.mark_broken(rsc, node);
            rc = Some(FAILED);
        }
        let mut call = Call {
            node,
            order,
            rc,
            powered: self.powered.clone(),
            since: self.power_losses.len(),
        };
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
            return self.mark_broken(rsc, call.node);
        }
        self.lower(rsc, call.node, Role::Stopped);
        self.doomed.extend(is_doomed.then(|| (rsc.to_owned(), target)));
        self.raise(rsc, target, Role::Running);
    }

    pub fn end(&mut self, call: &Call) -> i32 {
        let (rsc, node, op) = (&*call.order.rsc, call.node, &*call.order.op);
        let before = self.role(rsc, node);
        let found = match (op, before) {
            ("stop", _) => {
                self.lower(rsc, node, Role::Stopped);
                OK
            }
            ("demote", _) => {
                self.lower(rsc, node, Role::Running);
                OK
            }
            ("monitor", Role::Stopped) => NOT_RUNNING,
            ("monitor", Role::Promoted) => PROMOTED,
            ("migrate_from", Role::Stopped) => {
                self.mark_broken(rsc, node);
                FAILED
            }
            _ => OK,
        };
        if self.role(rsc, node) < before && rsc != "st" && !self.is_broken(rsc, node) {
            self.outages.push(format!("{rsc} {op} on node{node}"));
        }
        call.rc.unwrap_or(found)
    }
}
