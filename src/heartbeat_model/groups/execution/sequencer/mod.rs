//! The sequencer: the one function that decides which scripts run next on this node. It sees the resources of all lines,
//! their dependencies and their states, and changes nothing.
//!
//! 1. Stop the last resource that is unwanted, or that depends on one that must change (`stops`).
//! 2. Otherwise, start the first wanted resource whose dependencies are up on this node (`starts`, `supply`).
//!
//! The lines of a family take turns, in the orders that [`ha_conf::haresources::dependencies`] gives, but only a need makes
//! one line disturb another. A paused or blocked resource freezes what it depends on, and nothing else, but a pause does not hold up a release. Families meet only in a resource that
//! several of them list, which keeps running while any of its lines wants it.

pub mod graph;
mod starts;
mod stops;
mod supply;

use self::graph::Graph;
use super::member::Member;
use super::members::Members;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::sorted::Map;
use ha_conf::ResourceSpec;

/// The number of probes that run at the same time.
const MAX_PROBES: usize = 8;

/// What ownership has decided for a line on this node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Presence {
    Absent,
    /// It may be running, but it is undecided whether this node keeps it.
    Leftover,
    Acquiring,
    Running,
    Releasing,
    Blocked,
}

/// The siblings with which a line takes turns.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ordering {
    None,
    /// The line has only addresses, and runs in parallel with others of its kind.
    WithServices,
    WithAll,
}

/// A line as the sequencer sees it.
#[derive(Debug)]
pub struct Line<'a> {
    pub key: &'a ResourceName,
    pub presence: Presence,
    pub members: &'a Members,
    pub ordering: Ordering,
    pub family: &'a NodeName,
    /// The family in which it was started. That differs only during a reload.
    pub old_family: &'a NodeName,
    /// This node is about to acquire it.
    pub is_expected: bool,
    /// None of its resources may be stopped for another one.
    pub is_frozen: bool,
    /// A sibling is blocked, and it is undecided whether this line stays with it.
    pub may_stay: bool,
    /// It has a script, or may not begin one yet.
    pub is_in_script: bool,
    pub may_check: bool,
    /// The gate allows its next start.
    pub may_start: bool,
    /// A reload is going to add the resources that it lacks.
    pub is_changing: bool,
    /// It has failed, and a shared service waits for its quick retry.
    pub awaits_retry: bool,
    /// The lines on other nodes without which it may start.
    pub waived: &'a [ResourceName],
    /// A copy of one of its services is being stopped here, although this node does not hold the line.
    pub has_stray: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Action {
    /// Find out whether the resource is running before its turn.
    Probe,
    Check,
    /// Check storage for a service that is about to start.
    Confirm,
    Start,
    /// If the resource's line wants it, it is started again afterwards.
    Stop,
    /// The line gives the resource up without a script, because another line still uses it.
    Leave,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Step {
    pub line: usize,
    pub member: usize,
    pub action: Action,
}

/// What keeps a line from its next task for longer than one script.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Wait {
    /// This earlier line is being started.
    Turn(ResourceName),
    /// This resource is not up here.
    Dependency(ResourceSpec),
    /// This paused or blocked line would have to be stopped.
    Frozen(ResourceName),
}

#[derive(Debug, Default)]
pub struct Decisions {
    /// At most one for each line.
    pub steps: Vec<Step>,
    pub waits: Vec<(usize, Wait)>,
    /// The released lines that may drop their claims. They do so together, so the next owner gets the whole family at once,
    /// and starts nothing while a part of it is still running here.
    pub released: Vec<usize>,
}

/// `is_added` says whether an unfinished edit has added a resource to the cluster.
pub fn decide(graph: &Graph, lines: &[Line], is_added: &dyn Fn(&ResourceSpec) -> bool) -> Decisions {
    let mut sequencer = Sequencer::new(graph, lines, is_added);
    sequencer.plan_stops();
    sequencer.plan_starts();
    sequencer.decisions
}

/// A member of a line that this node holds.
#[derive(Clone, Copy)]
struct Held<'a> {
    line: usize,
    at: usize,
    member: &'a Member,
    /// A resource that is repeated on its line has no item of its own, and no dependencies.
    item: Option<usize>,
}

struct Sequencer<'a> {
    graph: &'a Graph,
    lines: &'a [Line<'a>],
    is_added: &'a dyn Fn(&ResourceSpec) -> bool,
    /// The items that are going to be stopped for one that they depend on.
    is_doomed: Vec<bool>,
    /// The lines that have a script, and the resources that do. A resource is marked at its first item.
    is_line_busy: Vec<bool>,
    is_resource_busy: Vec<bool>,
    probes: usize,
    decisions: Decisions,
}

impl<'a> Sequencer<'a> {
    fn new(graph: &'a Graph, lines: &'a [Line<'a>], is_added: &'a dyn Fn(&ResourceSpec) -> bool) -> Self {
        let mut sequencer = Self {
            graph,
            lines,
            is_added,
            is_doomed: vec![false; graph.items.len()],
            is_line_busy: lines.iter().map(|line| line.is_in_script).collect(),
            is_resource_busy: vec![false; graph.items.len()],
            probes: 0,
            decisions: Decisions::default(),
        };
        for (number, line) in lines.iter().enumerate().filter(|(_, line)| line.is_in_script) {
            if let Some(at) = line.members.current() {
                let held = sequencer.held(number, at);
                sequencer.occupy(held);
                sequencer.probes += usize::from(held.member.needs_probe);
            }
        }
        sequencer
    }

    fn held(&self, line: usize, at: usize) -> Held<'a> {
        let members = self.lines[line].members;
        let member = &members.all()[at];
        let is_first = members.position(&member.spec.name) == Some(at);
        let item = if is_first {
            self.graph.find(line, &member.spec.name)
        } else {
            None
        };
        Held { line, at, member, item }
    }

    /// The member for an item, if this node holds its line and the line has that resource.
    fn locate(&self, id: usize) -> Option<Held<'a>> {
        let item = &self.graph.items[id];
        let line = item.line?;
        let Line { presence, members, .. } = self.lines[line];
        if presence == Presence::Absent {
            return None;
        }
        let at = members.position(&item.resource.name)?;
        Some(Held {
            line,
            at,
            member: &members.all()[at],
            item: Some(id),
        })
    }

    /// The resource of an item on all lines that this node holds.
    fn twins(&self, id: usize) -> impl Iterator<Item = Held<'a>> {
        self.graph.items[id].twins.iter().filter_map(|twin| self.locate(*twin))
    }

    fn are_siblings(&self, one: usize, other: usize) -> bool {
        let line = &self.lines[one];
        one == other || (line.ordering != Ordering::None && line.family == self.lines[other].family)
    }

    /// The next member of each line that has a task.
    fn heads(&self) -> Vec<Held<'a>> {
        let heads = self.lines.iter().enumerate();
        let heads = heads.filter_map(|(number, line)| Some(self.held(number, line.members.next()?)));
        heads.collect()
    }

    fn is_busy(&self, held: Held) -> bool {
        let is_resource_busy = |id: usize| self.is_resource_busy[self.graph.items[id].twins[0]];
        self.is_line_busy[held.line] || held.item.is_some_and(is_resource_busy)
    }

    fn occupy(&mut self, held: Held) {
        self.is_line_busy[held.line] = true;
        if let Some(id) = held.item {
            self.is_resource_busy[self.graph.items[id].twins[0]] = true;
        }
    }

    /// Adds a step, unless its line or its resource has a script already.
    fn order(&mut self, held: Held, action: Action) {
        let is_status = matches!(action, Action::Probe | Action::Check | Action::Confirm);
        if self.is_busy(held) || (is_status && !self.lines[held.line].may_check) {
            return;
        }
        if action == Action::Probe {
            if self.probes >= MAX_PROBES {
                return;
            }
            self.probes += 1;
        }
        self.occupy(held);
        self.decisions.steps.push(Step {
            line: held.line,
            member: held.at,
            action,
        });
    }
}

/// For each family, the lines that precede the current one and are not finished.
#[derive(Default)]
struct Queue<'a> {
    first: Map<&'a NodeName, usize>,
    first_with_service: Map<&'a NodeName, usize>,
}

impl<'a> Queue<'a> {
    fn add(&mut self, family: &'a NodeName, number: usize, ordering: Ordering) {
        if ordering != Ordering::None {
            self.first.entry(family).or_insert(number);
        }
        if ordering == Ordering::WithAll {
            self.first_with_service.entry(family).or_insert(number);
        }
    }

    /// The line that such a line has to wait for.
    fn ahead_of(&self, family: &'a NodeName, ordering: Ordering) -> Option<usize> {
        match ordering {
            Ordering::None => None,
            Ordering::WithServices => self.first_with_service.get(&family).copied(),
            Ordering::WithAll => self.first.get(&family).copied(),
        }
    }
}
