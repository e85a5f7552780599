//! The state of each resource on each node according to the status section: role, failures, probes and recurring
//! operations.

pub use super::definition::op_digest;
use super::definition::{is_other, is_other_agent};
pub use super::entry::{Entry, PENDING};
use super::entry::{Outcome, outcome};
pub use super::failures::fail_count;
use super::failures::has_expired;
use super::input::{Input, NodeIndex, OnFail, ResourceIndex, Role, Shape};
use super::migration_log::{self, Migration};
use super::replay::{Verdict, replay};
use super::tickets;
use super::{containers, locks, managed, resets};
use crate::cib::{Cib, Element, Score};
use ha_base::time::{Duration, Wall};
use std::collections::{BTreeMap, BTreeSet};

/// The state derived from the operation history, by resource and node. Resources are primitives, and each clone
/// instance has its own entry.
#[derive(Clone, Debug, Default)]
pub struct State {
    pub on: BTreeMap<(ResourceIndex, NodeIndex), OnNode>,
    /// Where a resource's state is known, so that no probe is needed. Keyed by history id.
    pub known: BTreeSet<(String, NodeIndex)>,
    /// An instance's numbered id in an old-style history, such as `drbd:1`.
    pub numbered: BTreeMap<(String, NodeIndex), String>,
    /// Where a resource has any history entry.
    pub traces: BTreeSet<(String, NodeIndex)>,
    /// Where a resource has a history, even an empty one.
    pub listed: BTreeSet<(String, NodeIndex)>,
    /// Nodes from which failures have banned a resource, with the reason. Keyed by history id.
    pub banned: BTreeMap<(String, NodeIndex), &'static str>,
    /// Where a resource or clone instance failed to stop.
    pub not_stopped: BTreeSet<(ResourceIndex, NodeIndex)>,
    /// Where such a resource is blocked, unless [`resets`] decides to fence the node.
    pub stuck: BTreeSet<(ResourceIndex, NodeIndex)>,
    /// Resources that a failure has banned from all nodes.
    pub stopped_everywhere: BTreeSet<ResourceIndex>,
    pub failures: Vec<Failure>,
    /// Fail counts to clear, because they have expired or the resource's definition has changed.
    pub clear: BTreeSet<(ResourceIndex, NodeIndex)>,
    /// Resources that are waiting for a node to return (shutdown-lock).
    pub locked: BTreeMap<ResourceIndex, NodeIndex>,
    /// Shutdown locks to set or clear.
    pub lock_changes: Vec<(ResourceIndex, NodeIndex, bool)>,
    /// Shutdown locks that Pacemaker recorded in a history, with their start times. Keyed by history id.
    pub locks: BTreeMap<(String, NodeIndex), Wall>,
    /// The migrations that the status shows, by resource and target.
    pub migrations: BTreeMap<(ResourceIndex, NodeIndex), Migration>,
    /// Those that only need `migrate_from` to complete, with their source and target.
    pub moving: BTreeMap<ResourceIndex, (NodeIndex, NodeIndex)>,
    /// Where the history refers to a different agent than the configured one.
    pub replaced: BTreeSet<(ResourceIndex, NodeIndex)>,
}

/// One resource on one node.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct OnNode {
    /// Whether the history shows if it is running there.
    pub known: bool,
    pub role: Role,
    /// Failed, and must be stopped before it may start again.
    pub failed: bool,
    /// The most severe response that its failures still require.
    pub on_fail: Option<OnFail>,
    /// The cluster must not act on it.
    pub blocked: bool,
    /// Failed, but the failure is ignored (on-fail=ignore).
    pub ignored: bool,
    /// Active monitors, by name and interval.
    pub recurring: BTreeSet<(String, Duration)>,
    /// Active monitors whose parameters have changed.
    pub changed_monitors: BTreeSet<(String, Duration)>,
    /// Its parameters have changed since it was started.
    pub changed: bool,
    /// Its parameters have changed, and the agent can reload them.
    pub reloads: bool,
    /// The live migration that has begun here since the last start.
    pub sent: Option<Sent>,
    /// It has migrated away and still needs a stop here.
    pub left_over: bool,
    /// Its promotion or master monitor failed, so it must be demoted and promoted again.
    pub again: bool,
    /// Its demotion or its probe failed, and no later operation has succeeded.
    pub may_be_master: bool,
    /// Its promotion failed, so another instance should become master.
    pub unfit: bool,
    /// The time of its last state change.
    pub since: Wall,
    /// The time of its newest history entry.
    pub newest: Wall,
    /// An action that is still in progress.
    pub pending: Option<String>,
}

/// A `migrate_to` operation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Sent {
    /// Empty if the target is unknown.
    pub target: String,
    pub at: Wall,
    pub has_failed: bool,
}

/// A failed action, as the status shows it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure {
    pub rsc: String,
    pub node: NodeIndex,
    pub operation: String,
    pub interval: Duration,
    pub call: i64,
    pub rc: i32,
    pub status: i32,
    pub at: Wall,
    pub took: Duration,
    pub reason: String,
}

impl State {
    pub fn role(&self, r: ResourceIndex, n: NodeIndex) -> Role {
        self.on.get(&(r, n)).map_or(Role::Stopped, |h| h.role)
    }

    /// The resource's highest role on any node.
    pub fn strongest(&self, r: ResourceIndex) -> Role {
        let here = self.on.range((r, NodeIndex::MIN)..=(r, NodeIndex::MAX));
        here.map(|(_, h)| h.role).max().unwrap_or_default()
    }

    /// Whether a resource's state on a node is known.
    pub fn knows(&self, plain: &str, n: NodeIndex) -> bool {
        self.known.contains(&(plain.to_owned(), n))
    }

    /// The nodes on which a primitive is running, in index order.
    pub fn running_on(&self, r: ResourceIndex) -> Vec<NodeIndex> {
        let here = self.on.range((r, NodeIndex::MIN)..=(r, NodeIndex::MAX));
        here.filter(|(_, h)| h.role != Role::Stopped)
            .map(|((_, n), _)| *n)
            .collect()
    }
}

pub fn read(cib: &Cib, input: &mut Input) -> State {
    let state = read_status(cib, input);
    resets::decide(input, state, |input| read_status(cib, input))
}

fn read_status(cib: &Cib, input: &mut Input) -> State {
    let mut reader = Reader {
        state: State::default(),
        // For an anonymous clone, the instance that each node's history belongs to.
        instances: BTreeMap::new(),
        old: BTreeSet::new(),
    };
    for node_state in cib.status().children_named("node_state") {
        let Some(node) = input.node(node_state.get("uname").unwrap_or(node_state.id())) else {
            continue;
        };
        let lrm = node_state.child("lrm").and_then(|l| l.child("lrm_resources"));
        // An offline node's resources count only if they may still be running.
        if !input.nodes[node].online && !input.settings.fencing {
            continue;
        }
        for rsc in lrm.iter().flat_map(|l| l.children_named("lrm_resource")) {
            reader.resource(input, node, rsc);
        }
    }
    reader.fail_counts(input);
    migration_log::settle(cib, input, &mut reader.state);
    locks::find(input, &mut reader.state);
    tickets::enforce(input, &mut reader.state);
    reader.state
}

struct Reader {
    state: State,
    instances: BTreeMap<(ResourceIndex, NodeIndex), Vec<ResourceIndex>>,
    /// Where a history entry is older than its resource's failure-timeout.
    old: BTreeSet<(ResourceIndex, NodeIndex)>,
}

impl Reader {
    fn resource(&mut self, input: &mut Input, node: NodeIndex, rsc: &Element) {
        let mut entries: Vec<Entry> = rsc.children_named("lrm_rsc_op").map(Entry::read).collect();
        // A pending operation is the most recent one. A recurring monitor keeps its call id.
        entries.sort_by_key(|e| (e.status == PENDING, e.call, e.at));
        let id = rsc.id();
        let Some(pattern) = input
            .resource(id)
            .or_else(|| input.resource(id.split(':').next().unwrap_or(id)))
        else {
            return;
        };
        // Groups and clones have no history, so such an entry is an error or predates the configuration.
        let Some(primitive) = input.primitive(pattern) else {
            return;
        };
        let plain = input.resources[pattern].plain.clone();
        if let Some(since) = rsc.get("shutdown-lock").and_then(|v| v.parse().ok()).filter(|t| *t > 0) {
            self.state.locks.insert((plain.clone(), node), Wall(since));
        }
        // In an anonymous clone, what other nodes have reported for `pattern` is about other instances.
        let left_alone = match input.clone_of(pattern) {
            Some((_, clones)) if !clones.unique => managed::is_left_alone(input, &State::default(), pattern),
            _ => managed::is_left_alone(input, &self.state, pattern),
        };
        let (mut here, verdicts) = replay(input, pattern, primitive, node, &entries, left_alone);
        self.state.listed.insert((plain.clone(), node));
        if !entries.is_empty() {
            self.state.traces.insert((plain.clone(), node));
        }
        if here.known {
            self.state.known.insert((plain.clone(), node));
        }
        let active = here.role != Role::Stopped || here.pending.is_some();
        let r = self.instance(input, pattern, node, active);
        // Old versions of Pacemaker keep several numbered histories of an anonymous clone on one node.
        if !active && self.state.role(r, node) != Role::Stopped {
            return;
        }
        if id != plain {
            self.state.numbered.insert((plain.clone(), node), id.to_owned());
        }
        let timeout = input.resources[r].failure_timeout.as_secs();
        if entries
            .iter()
            .any(|e| input.settings.now.0 >= e.at.0.saturating_add(timeout))
        {
            self.old.insert((r, node));
        }
        if !input.resources[r].orphan && is_other_agent(primitive, rsc) && input.nodes[node].is_maintained() {
            here.changed |= here.role != Role::Stopped;
            self.state.replaced.insert((r, node));
        }
        // A failure under an old definition does not apply to the current one.
        if let Some(last) = rsc
            .children_named("lrm_rsc_op")
            .find(|e| e.id().ends_with("_last_failure_0"))
        {
            let entry = Entry::read(last);
            let operation = [(&*entry.operation, entry.interval)].into_iter();
            let failed = !matches!(outcome(&entry), Outcome::Good | Outcome::Pending)
                && !has_expired(input, pattern, entry.at, operation);
            if failed && ["start", "monitor"].contains(&&*entry.operation) && is_other(input, pattern, node, &entry) {
                self.state.clear.insert((r, node));
            }
        }
        let (managed, fencing) = (input.resources[r].managed, input.settings.fencing);
        for verdict in verdicts {
            match verdict {
                Verdict::Failed(failure) => self.state.failures.push(*failure),
                Verdict::Banned(why) => {
                    self.state.banned.insert((plain.clone(), node), why);
                }
                Verdict::NotStopped => {
                    self.state.not_stopped.insert((r, node));
                }
                Verdict::Nowhere => {
                    self.state.stopped_everywhere.insert(r);
                }
                Verdict::Standby => {
                    input.nodes[node].standby = true;
                    input.nodes[node].standby_on_fail = true;
                }
                Verdict::Stuck => {
                    self.state.stuck.insert((r, node));
                }
                Verdict::Fence if input.settings.stonith => input.nodes[node].unclean = true,
                Verdict::Fence => {}
            }
        }
        // The node appears to have shut down cleanly, but left a resource active.
        let at = &mut input.nodes[node];
        if fencing && managed && here.role != Role::Stopped && !at.online && !at.maintenance && !at.unclean {
            at.unclean = true;
            at.lost = "resources may still be active there";
        }
        self.state.on.insert((r, node), here);
    }

    /// The clone instance that a node's history for `pattern` belongs to.
    fn instance(&mut self, input: &Input, pattern: ResourceIndex, node: NodeIndex, active: bool) -> ResourceIndex {
        let Some((clone, clones)) = input.clone_of(pattern) else {
            return pattern;
        };
        if clones.unique {
            return pattern;
        }
        let taken: BTreeSet<ResourceIndex> = self
            .instances
            .iter()
            .filter(|((c, _), _)| *c == clone)
            .flat_map(|(_, instances)| instances.iter().copied())
            .collect();
        let member = |instance: ResourceIndex| {
            let mut within = input.primitives(instance).into_iter();
            within
                .find(|r| input.resources[*r].plain == input.resources[pattern].plain)
                .unwrap_or(pattern)
        };
        let on_node = self.instances.entry((clone, node)).or_default();
        // A second active history on the same node belongs to another instance.
        let vacant = |i: &&ResourceIndex| !active || self.state.role(member(**i), node) == Role::Stopped;
        if let Some(instance) = on_node.iter().find(vacant) {
            return member(*instance);
        }
        let surplus = !on_node.is_empty() || input.nodes[node].unclean && input.replaces_lost(clones);
        let (first, rest) = clones.instances.split_at(if surplus {
            clones.max.min(clones.instances.len())
        } else {
            0
        });
        let free = rest.iter().chain(first).find(|i| !taken.contains(i));
        let instance = free.copied().unwrap_or(clones.instances[0]);
        if active {
            on_node.push(instance);
        }
        member(instance)
    }

    /// Bans resources from the nodes on which their fail count has reached the threshold.
    fn fail_counts(&mut self, input: &Input) {
        for (r, rsc) in input.resources.indexed() {
            if !matches!(rsc.shape, Shape::Primitive(_)) {
                continue;
            }
            for n in input.nodes.indices() {
                let inside = containers::contents(input, r).iter();
                let (count, last) = inside
                    .map(|inner| fail_count(input, &input.resources[*inner].plain, n))
                    .fold(fail_count(input, &rsc.plain, n), |a, b| (a.0 + b.0, a.1.max(b.1)));
                // A resource that failed with different parameters may retry with the current ones.
                if count == Score::ZERO || self.state.clear.contains(&(r, n)) {
                    continue;
                }
                let failures = &self.state.failures;
                let here = failures.iter().filter(|f| f.node == n && f.rsc == rsc.plain);
                if has_expired(input, r, last, here.map(|f| (&*f.operation, f.interval))) {
                    // Clear an expired fail count only once a history entry has reached the same age.
                    if self.old.contains(&(r, n)) && fail_count(input, &rsc.plain, n).0 != Score::ZERO {
                        self.state.clear.insert((r, n));
                    }
                    continue;
                }
                let limit = rsc
                    .migration_threshold
                    .map_or(Score::INFINITY, |t| Score::new(i64::from(t)));
                let ignored = self.state.on.get(&(r, n)).is_some_and(|h| h.ignored);
                if count >= limit && !ignored {
                    self.state.banned.insert((rsc.plain.clone(), n), "migration-threshold");
                }
            }
        }
    }
}
