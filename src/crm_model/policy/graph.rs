//! The graph of all potential actions. It determines which are required, which are unrunnable, and how that affects the
//! actions that depend on them.
//!
//! Each action starts with the flags that its own resource implies. The edges then propagate the flags until nothing
//! changes. Flags are only ever cleared, which guarantees termination.

use super::input::{NodeIndex, ResourceIndex, Role, Verb};
use ha_base::time::Duration;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The meaning of an edge. An edge without any bit only orders its two acts.
pub(super) type Bits = u16;

/// If the first is executed, so is the second.
pub(super) const IMPLIES_THEN: Bits = 1;
/// If the second is executed, so is the first.
pub(super) const IMPLIES_FIRST: Bits = 2;
/// The second is runnable only if the first is.
pub(super) const RUNNABLE: Bits = 4;
/// Links the stop and start of one resource: a required start forces a stop, and a resource that cannot start stays
/// stopped.
pub(super) const RESTART: Bits = 8;
/// The second must not be executed unless the first is runnable, with no effect in the other direction.
pub(super) const ASYMMETRIC: Bits = 16;
/// Like [`IMPLIES_FIRST`], but only if the second's resource is a master.
pub(super) const IMPLIES_FIRST_OF_MASTER: Bits = 32;

/// The second is colocated with the first and does not start if the first is required but unrunnable. Implies no order.
pub(super) const COLOCATED: Bits = 64;
/// The second is blocked while the first cannot be stopped, because it or a dependent has failed.
pub(super) const KEEPS: Bits = 128;
/// The order also holds across an act that is not executed: if B is idle, A before B before C puts A before C.
pub(super) const CHAIN: Bits = 256;
/// The order is silently dropped if it is part of a cycle.
pub(super) const WEAK: Bits = 512;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Kind {
    Do(Verb),
    /// A collective act for all members of a group or clone.
    All(Verb),
    /// A placeholder for a step that a primitive does not have, so that ordering passes through it.
    Idle(Verb),
    /// Runnable as soon as one of its predecessors is.
    AnyOf(usize),
    /// All required stops on a node have finished.
    Room,
    /// Applies new parameters without a restart.
    Reload,
    /// Live migration to or from the given node.
    MigrateTo(NodeIndex),
    MigrateFrom(NodeIndex),
    /// Records a migration from the given node, or removes the record.
    Migration(Option<NodeIndex>),
    Probe,
    /// The probes of a set of related resources have finished.
    Probed,
    Monitor(Duration),
    Cancel(Duration),
    Fence,
    /// The fencing devices restore a node's access.
    Unfence,
    /// Records which devices unfenced a node.
    RecordDevices,
    /// Records the role that a resource may regain in a frozen partition.
    Recovery(Role),
    /// All recoveries are recorded.
    Recorded,
    Shutdown,
    ClearFailCount,
    /// Sets or clears a resource's shutdown lock on a node.
    Lock(bool),
    Forget,
    Notify(bool, Verb),
}

#[derive(Clone, Debug)]
pub(super) struct Act {
    pub kind: Kind,
    pub rsc: Option<ResourceIndex>,
    pub node: Option<NodeIndex>,
    pub optional: bool,
    pub runnable: bool,
    /// Executed even if optional, because it was started and no result has arrived.
    pub again: bool,
    /// There is no node to execute it, so it counts as done.
    pub gone: bool,
    /// Part of a live migration, for which other resources need not stop.
    pub live: bool,
    /// The stop of a surplus copy of a resource, which does not restart the rest of its group.
    pub left_over: bool,
    /// Ignored by acts that wait for its clone.
    pub unheeded: bool,
    /// The current role of its resource.
    pub role: Role,
    pub managed: bool,
    /// Its resource has a failure that only the administrator can clear.
    pub blocked: bool,
    /// A stop or demotion that is impossible because of a blocked dependent.
    kept: bool,
    pub why: String,
    /// The acts, besides its members, that a collective act ends with: its notifications.
    pub epilogue: Vec<usize>,
    members: Vec<usize>,
    within: Vec<usize>,
    /// For a clone: one runnable member is sufficient.
    any: bool,
    /// The minimum number of runnable members, if greater than one.
    pub least: usize,
}

impl Act {
    pub fn new(kind: Kind, rsc: Option<ResourceIndex>, node: Option<NodeIndex>) -> Self {
        Self {
            kind,
            rsc,
            node,
            optional: true,
            runnable: true,
            again: false,
            gone: false,
            live: false,
            left_over: false,
            unheeded: false,
            role: Role::Stopped,
            managed: true,
            blocked: false,
            kept: false,
            why: String::new(),
            epilogue: Vec::new(),
            members: Vec::new(),
            within: Vec::new(),
            any: false,
            least: 0,
        }
    }

    pub fn required(kind: Kind, rsc: Option<ResourceIndex>, node: Option<NodeIndex>) -> Self {
        Self {
            optional: false,
            ..Self::new(kind, rsc, node)
        }
    }

    pub fn is_done(&self) -> bool {
        (!self.optional || self.again) && self.runnable
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Edge {
    pub first: usize,
    pub then: usize,
    pub bits: Bits,
}

#[derive(Debug, Default)]
pub(super) struct Graph {
    pub acts: Vec<Act>,
    pub edges: Vec<Edge>,
    index: BTreeMap<(Option<ResourceIndex>, Kind, Option<NodeIndex>), usize>,
    /// The acts of each resource, in creation order.
    of: BTreeMap<ResourceIndex, Vec<usize>>,
}

impl Graph {
    pub fn add(&mut self, act: Act) -> usize {
        let key = (act.rsc, act.kind, act.node);
        if let Some(i) = self.index.get(&key) {
            return *i;
        }
        let i = self.acts.len();
        self.index.insert(key, i);
        if let Some(r) = act.rsc {
            self.of.entry(r).or_default().push(i);
        }
        self.acts.push(act);
        i
    }

    pub fn find(&self, rsc: ResourceIndex, kind: Kind, node: NodeIndex) -> Option<usize> {
        self.index.get(&(Some(rsc), kind, Some(node))).copied()
    }

    /// An act that concerns a whole node.
    pub fn on_node(&self, kind: Kind, node: NodeIndex) -> Option<usize> {
        self.index.get(&(None, kind, Some(node))).copied()
    }

    pub fn all_of(&self, rsc: ResourceIndex) -> &[usize] {
        self.of.get(&rsc).map_or(&[], |v| v)
    }

    /// A resource's acts for a verb: a primitive's acts on all nodes, or the single act of a collective.
    pub fn of(&self, rsc: ResourceIndex, verb: Verb) -> Vec<usize> {
        let fits = |i: &usize| matches!(self.acts[*i].kind, Kind::Do(v) | Kind::All(v) if v == verb);
        self.all_of(rsc).iter().copied().filter(fits).collect()
    }

    pub fn edge(&mut self, first: usize, then: usize, bits: Bits) {
        if first != then {
            self.edges.push(Edge { first, then, bits });
        }
    }

    /// Sets the members of a collective act. With `any` (a clone), one runnable member is sufficient; a group needs
    /// all.
    pub fn collect(&mut self, mark: usize, members: Vec<usize>, any: bool) {
        for m in &members {
            self.acts[*m].within.push(mark);
        }
        self.acts[mark].any = any;
        self.acts[mark].members = members;
    }

    pub fn members(&self, mark: usize) -> &[usize] {
        &self.acts[mark].members
    }

    /// Propagates the flags until nothing changes.
    pub fn settle(&mut self, name: &dyn Fn(&Act) -> String) {
        let mut near: Vec<Vec<usize>> = vec![Vec::new(); self.acts.len()];
        for (e, edge) in self.edges.iter().enumerate() {
            near[edge.first].push(e);
            near[edge.then].push(e);
        }
        let mut changed: VecDeque<usize> = VecDeque::new();
        for i in 0..self.acts.len() {
            self.refresh(i, &mut changed);
        }
        changed.clear();
        let mut waiting: VecDeque<usize> = (0..self.edges.len()).collect();
        let mut queued = vec![true; self.edges.len()];
        loop {
            while let Some(i) = changed.pop_front() {
                for mark in self.acts[i].within.clone() {
                    self.refresh(mark, &mut changed);
                }
                // Also requeue the edges of its collectives, whose effect on a node depends on their members there.
                for act in self.with_marks(i) {
                    for &e in &near[act] {
                        if !queued[e] {
                            queued[e] = true;
                            waiting.push_back(e);
                        }
                    }
                }
            }
            let Some(e) = waiting.pop_front() else { return };
            queued[e] = false;
            self.apply(self.edges[e], name, &mut changed);
        }
    }

    /// Recomputes a collective's flags from its members.
    fn refresh(&mut self, mark: usize, changed: &mut VecDeque<usize>) {
        if !matches!(self.acts[mark].kind, Kind::All(_) | Kind::AnyOf(_)) {
            return;
        }
        let members = std::mem::take(&mut self.acts[mark].members);
        let can = |i: &usize| self.acts[*i].runnable;
        let runnable = match self.acts[mark].any {
            true => members.iter().filter(|i| can(i)).count() >= self.acts[mark].least.max(1),
            false => members.iter().all(can),
        };
        let optional = members.iter().all(|i| self.acts[*i].optional);
        let act = &mut self.acts[mark];
        act.members = members;
        let before = (act.optional, act.runnable);
        act.runnable &= runnable;
        act.optional &= optional;
        if (act.optional, act.runnable) != before {
            changed.push_back(mark);
        }
    }

    fn require(&mut self, i: usize, why: &str, changed: &mut VecDeque<usize>) {
        let act = &mut self.acts[i];
        if !act.optional {
            return;
        }
        act.optional = false;
        if act.why.is_empty() {
            why.clone_into(&mut act.why);
        }
        changed.push_back(i);
    }

    /// Requires an act and all of its members, even if some were already required.
    fn require_all(&mut self, i: usize, why: &str, changed: &mut VecDeque<usize>) {
        self.require(i, why, changed);
        if matches!(self.acts[i].kind, Kind::All(_)) {
            let any = self.acts[i].any;
            for m in self.acts[i].members.clone() {
                if !any || self.parts(m).iter().any(|p| self.acts[*p].runnable) {
                    self.require_all(m, why, changed);
                }
            }
        }
    }

    /// Whether an act is required from the viewpoint of an act on `node`. For a clone, only the instance on that node
    /// counts, and never an unplaced one.
    fn matters(&self, i: usize, node: Option<NodeIndex>) -> bool {
        let act = &self.acts[i];
        match act.kind {
            Kind::All(_) if act.any => self.is_required_on(i, node),
            _ => !act.optional && !self.is_live(i),
        }
    }

    /// Whether all of its required steps are live migrations.
    fn is_live(&self, i: usize) -> bool {
        let act = &self.acts[i];
        match act.kind {
            Kind::All(_) => {
                let members = || act.members.iter().copied();
                members().any(|m| self.is_live(m)) && members().all(|m| self.acts[m].optional || self.is_live(m))
            }
            _ => act.live,
        }
    }

    /// An act and the collectives that it is part of.
    pub fn with_marks(&self, i: usize) -> Vec<usize> {
        let mut out = vec![i];
        let mut at = 0;
        while let Some(here) = out.get(at) {
            out.extend(&self.acts[*here].within);
            at += 1;
        }
        out
    }

    /// The leaf acts of a collective.
    pub fn parts(&self, i: usize) -> Vec<usize> {
        match self.acts[i].kind {
            Kind::All(_) => self.acts[i].members.iter().flat_map(|m| self.parts(*m)).collect(),
            _ => vec![i],
        }
    }

    /// Like `matters`, from the viewpoint of act `other`. A group's act counts on the nodes of its members.
    fn matters_to(&self, i: usize, other: usize) -> bool {
        let act = &self.acts[other];
        match act.kind {
            Kind::All(_) if !act.any => {
                let nodes: BTreeSet<NodeIndex> = act.members.iter().filter_map(|m| self.acts[*m].node).collect();
                nodes.is_empty() && self.matters(i, None) || nodes.iter().any(|n| self.matters(i, Some(*n)))
            }
            _ => self.matters(i, act.node),
        }
    }

    fn is_required_on(&self, i: usize, node: Option<NodeIndex>) -> bool {
        let act = &self.acts[i];
        match act.kind {
            Kind::All(_) => act.members.iter().any(|m| self.is_required_on(*m, node)),
            _ => !act.optional && !act.unheeded && act.node.is_some() && (node.is_none() || act.node == node),
        }
    }

    fn forbid(&mut self, i: usize, why: &str, changed: &mut VecDeque<usize>) {
        let act = &mut self.acts[i];
        if act.runnable {
            act.runnable = false;
            why.clone_into(&mut act.why);
            changed.push_back(i);
        }
        // Forbid all members, even if one was already unrunnable.
        if matches!(act.kind, Kind::All(_)) {
            for m in act.members.clone() {
                self.forbid(m, why, changed);
            }
        }
    }

    fn apply(&mut self, edge: Edge, name: &dyn Fn(&Act) -> String, changed: &mut VecDeque<usize>) {
        let Edge { first, then, bits } = edge;
        let has = |bit: Bits| bits & bit != 0;
        let unrunnable = |g: &Self| format!("unrunnable {}", name(&g.acts[first]));
        let required = |g: &Self, i: usize| format!("required {}", name(&g.acts[i]));
        if has(ASYMMETRIC) && !self.acts[first].runnable {
            let why = unrunnable(self);
            for part in self.parts(then) {
                if !self.already(part) {
                    self.require(part, &why, changed);
                    self.forbid(part, &why, changed);
                }
            }
        }
        let of_master = has(IMPLIES_FIRST_OF_MASTER) && self.acts[then].role == Role::Master;
        let spared = self.acts[first].optional;
        if (has(IMPLIES_FIRST) || of_master) && spared && self.matters_to(then, first) {
            let why = required(self, then);
            self.require(first, &why, changed);
            if !self.acts[first].any {
                self.require_all(first, &why, changed);
            }
        }
        let open = self.acts[then].runnable || matches!(self.acts[then].kind, Kind::All(_));
        if has(RUNNABLE) && open && !self.acts[first].runnable {
            let why = unrunnable(self);
            self.forbid(then, &why, changed);
        }
        if has(KEEPS) && self.acts[then].runnable && self.is_stuck(first) {
            for part in self.parts(then).into_iter().chain([then]) {
                self.acts[part].kept = true;
            }
            let why = unrunnable(self);
            self.forbid(then, &why, changed);
        }
        if has(COLOCATED) && self.acts[then].runnable && self.acts[then].managed && self.is_unreachable(first) {
            let why = format!("colocation with {}", name(&self.acts[first]));
            self.forbid(then, &why, changed);
        }
        let spared = self.acts[then].optional || matches!(self.acts[then].kind, Kind::All(_));
        if has(IMPLIES_THEN) && spared && self.matters_to(first, then) {
            let why = required(self, first);
            self.require_all(then, &why, changed);
        }
        if has(RESTART) {
            let (f, t) = (&self.acts[first], &self.acts[then]);
            let (cannot, must) = (!t.runnable && t.managed && f.rsc == t.rsc, !t.optional && !t.left_over);
            if (cannot || must) && f.optional {
                let why = t.why.clone();
                self.require(first, &why, changed);
            }
            let f = &self.acts[first];
            if (cannot || must) && !f.optional && !f.runnable {
                let why = f.why.clone();
                // A member that stays for an unmanaged one still needs whatever its group depends on.
                self.acts[then].kept |= !f.managed && self.acts[then].managed && self.acts[then].runnable;
                self.forbid(then, &why, changed);
            }
        }
    }

    /// Whether a failure or a dependent prevents a stop or demotion. A group is stuck if one of its members is.
    fn is_stuck(&self, i: usize) -> bool {
        let act = &self.acts[i];
        let has_stuck_member = || !act.any && act.members.iter().any(|member| self.is_stuck(*member));
        !act.runnable && (act.blocked || act.kept && !act.optional || has_stuck_member())
    }

    /// Whether no part of a start or promotion is possible. An active resource that has no step planned does not count.
    fn is_unreachable(&self, i: usize) -> bool {
        let parts = self.parts(i);
        let mut parts = parts.iter().map(|p| &self.acts[*p]);
        parts.clone().all(|p| !p.runnable) && parts.any(|p| p.node.is_some() || p.role == Role::Stopped)
    }

    /// Whether the act is a start of a running resource or a stop of a stopped one. Ordering does not apply to these.
    fn already(&self, then: usize) -> bool {
        let act = &self.acts[then];
        let runs = act.role != Role::Stopped;
        let verb = match act.kind {
            Kind::Do(v) | Kind::All(v) => Some(v),
            _ => None,
        };
        act.optional && (runs && verb == Some(Verb::Start) || !runs && verb == Some(Verb::Stop))
    }
}
