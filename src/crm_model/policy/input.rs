//! The input of the policy engine: the nodes, resources and constraints of a CIB, with their settings resolved.

use super::rules::About;
use crate::cib::Score;
use ha_base::time::{Duration, Wall};
use std::collections::BTreeMap;

pub use super::index::{NodeIndex, PerNode, PerResource, ResourceIndex};

#[derive(Clone, Debug)]
pub struct Input {
    pub settings: Settings,
    /// Sorted by name.
    pub nodes: PerNode<Node>,
    /// Groups, clones, their members and instances, each once; parents before their children.
    pub resources: PerResource<Resource>,
    /// The top-level resources in configuration order, followed by orphans.
    pub tops: Vec<ResourceIndex>,
    pub locations: Vec<Location>,
    pub colocations: Vec<Colocation>,
    pub orders: Vec<OrderConstraint>,
    pub tickets: Vec<Ticket>,
    /// The resources inside each container.
    pub(super) contents: BTreeMap<ResourceIndex, Vec<ResourceIndex>>,
    /// Non-fatal configuration problems.
    pub complaints: Vec<String>,
    /// The lookup table for [`Input::resource`].
    pub(super) names: BTreeMap<String, ResourceIndex>,
}

/// The cluster properties that the policy engine uses.
#[derive(Clone, Debug)]
pub struct Settings {
    pub now: Wall,
    pub quorate: bool,
    pub without_quorum: WithoutQuorum,
    /// A lost node may be running resources until it is fenced, by a device or by the quorum protocol.
    pub fencing: bool,
    /// `stonith-enabled`: devices are used, and a failure may cause the fencing of a member.
    pub stonith: bool,
    /// How long resources wait for a node that was shut down. Zero means indefinitely.
    pub shutdown_lock: Option<Duration>,
    pub placement: Placement,
    /// Whether a fencing device is configured, or the nodes self-fence.
    pub can_fence: bool,
    /// Whether the quorum protocol of heartbeat is enforced.
    pub is_protected: bool,
    /// Whether a device requires nodes to be unfenced: `provides=unfencing`.
    pub unfences: bool,
    pub fence_action: String,
    /// Several nodes may be fenced at the same time.
    pub concurrent_fencing: bool,
    pub startup_fencing: bool,
    pub symmetric: bool,
    pub maintenance: bool,
    pub start_failure_is_fatal: bool,
    pub probes: bool,
    pub stop_all: bool,
    pub stop_orphans: bool,
    pub cancel_orphan_actions: bool,
    pub default_timeout: Duration,
    /// The feature set, which affects the agents' environment and the digests.
    pub feature_set: String,
}

impl Settings {
    /// Whether this partition may act for the cluster. Any other makes no edit of its own, because its CIB would then be the
    /// newest, and would replace that of the majority.
    pub fn acts_for_cluster(&self) -> bool {
        self.quorate || self.without_quorum == WithoutQuorum::Ignore
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WithoutQuorum {
    Stop,
    Freeze,
    Ignore,
    /// Demote masters and stop everything else.
    Demote,
    Suicide,
}

/// How to choose between nodes with the same score.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Placement {
    /// Fewest resources, ignoring capacity.
    Default,
    /// Fewest resources, among the nodes with enough capacity.
    Utilization,
    /// The first node with enough capacity.
    Minimal,
    /// The node with the most free capacity.
    Balanced,
}

#[derive(Clone, Debug, Default)]
pub struct Node {
    pub id: String,
    pub uname: String,
    pub ping: bool,
    /// A member whose crmd is running and has joined.
    pub online: bool,
    /// A member that has not joined yet.
    pub pending: bool,
    /// Lost unexpectedly, or running a resource that cannot be stopped.
    pub unclean: bool,
    /// Why it is unclean.
    pub lost: &'static str,
    /// It has left the cluster without completing a shutdown. Without fencing, that does not make it unclean.
    pub vanished: bool,
    /// Whether the node has ever been seen.
    pub seen: bool,
    /// Whether the node is the DC.
    pub dc: bool,
    pub standby: bool,
    /// In standby because of an operation's on-fail setting.
    pub standby_on_fail: bool,
    pub maintenance: bool,
    pub shutting_down: bool,
    /// The node's utilization capacity.
    pub capacity: BTreeMap<String, i64>,
    /// Transient attributes override permanent ones.
    pub attributes: BTreeMap<String, String>,
    /// Only the attributes from the status, such as fail counts and promotion scores.
    pub transient: BTreeMap<String, String>,
}

impl Node {
    /// Whether the node can run resources.
    pub fn is_usable(&self) -> bool {
        self.online
            && !self.pending
            && !self.ping
            && !self.unclean
            && !self.standby
            && !self.maintenance
            && !self.shutting_down
    }
}

impl Node {
    /// Whether the node's resources are compared with the configuration. They are not while the cluster cannot act on
    /// them.
    pub fn is_maintained(&self) -> bool {
        self.is_usable() || self.maintenance && self.online
    }
}

#[derive(Clone, Debug)]
pub struct Resource {
    /// Includes the instance number: `drbd:1`.
    pub id: String,
    /// The id in the history, constraints and environment. It has no instance number unless the clone is globally
    /// unique.
    pub plain: String,
    pub parent: Option<ResourceIndex>,
    pub shape: Shape,
    pub meta: BTreeMap<String, String>,
    /// Exists only in the history.
    pub orphan: bool,
    pub managed: bool,
    pub maintenance: bool,
    pub stickiness: Score,
    pub priority: Score,
    /// The capacity that it uses on a node.
    pub utilization: BTreeMap<String, i64>,
    /// The number of failures that bans it from a node, or `None` for no limit.
    pub migration_threshold: Option<u32>,
    pub failure_timeout: Duration,
    pub requires: Requires,
    /// A node must be unfenced before any action of this resource runs there.
    pub unfenced: bool,
    pub target: Target,
    pub multiple_active: MultipleActive,
}

#[derive(Clone, Debug)]
pub enum Shape {
    Primitive(Primitive),
    Group(Vec<ResourceIndex>),
    Clone(Clones),
}

#[derive(Clone, Debug, Default)]
pub struct Primitive {
    pub class: String,
    pub provider: String,
    pub kind: String,
    /// The parameters that apply regardless of the node. See [`Primitive::params_on`].
    pub params: BTreeMap<String, String>,
    /// The complete parameters for each node on which a rule changes them.
    pub local_params: BTreeMap<NodeIndex, BTreeMap<String, String>>,
    pub operations: Vec<Operation>,
}

impl Primitive {
    pub fn params_on(&self, n: NodeIndex) -> &BTreeMap<String, String> {
        self.local_params.get(&n).unwrap_or(&self.params)
    }

    /// `ocf:heartbeat:IPaddr`, `lsb:httpd`.
    pub fn agent(&self) -> String {
        match &*self.provider {
            "" => format!("{}:{}", self.class, self.kind),
            provider => format!("{}:{provider}:{}", self.class, self.kind),
        }
    }
}

#[derive(Clone, Debug)]
pub struct Clones {
    pub instances: Vec<ResourceIndex>,
    pub max: usize,
    pub per_node: usize,
    /// The number of instances that must run before resources ordered after the clone can start.
    pub min: usize,
    pub unique: bool,
    pub interleave: bool,
    pub ordered: bool,
    pub notify: bool,
    /// For a master/slave set, the maximum number of masters in total and per node.
    pub promotable: Option<(usize, usize)>,
}

#[derive(Clone, Debug, Default)]
pub struct Operation {
    pub name: String,
    pub interval: Duration,
    pub timeout: Option<Duration>,
    pub role: Option<Role>,
    pub on_fail: Option<OnFail>,
    pub enabled: bool,
    pub start_delay: Duration,
    /// Agent parameters for this operation only, such as OCF_CHECK_LEVEL.
    pub params: BTreeMap<String, String>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub enum Role {
    #[default]
    Stopped,
    /// A running primitive. [`Role::Slave`] in a master/slave set also counts as started.
    Started,
    Slave,
    Master,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum OnFail {
    Ignore,
    /// Demote, then promote again.
    Demote,
    Restart,
    RestartContainer,
    Block,
    Stop,
    Migrate,
    Standby,
    Fence,
}

/// What a resource needs before it may start.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Requires {
    Nothing,
    Quorum,
    /// All lost nodes must have been fenced.
    Fencing,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Target {
    /// The highest possible role: started or promoted.
    Any,
    Stopped,
    Slave,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MultipleActive {
    StopStart,
    StopOnly,
    /// Keep a healthy copy on the assigned node, and stop the others.
    StopUnexpected,
    Block,
}

/// One score for a resource on a node.
#[derive(Clone, Debug)]
pub struct Location {
    pub id: String,
    pub rsc: ResourceIndex,
    pub node: NodeIndex,
    pub score: Score,
    /// Affects promotion only, not placement.
    pub of_master: bool,
}

/// Places `rsc` with `with`.
#[derive(Clone, Debug)]
pub struct Colocation {
    pub id: String,
    pub rsc: ResourceIndex,
    pub rsc_role: Option<Role>,
    pub with: ResourceIndex,
    pub with_role: Option<Role>,
    pub score: Score,
    pub attribute: Option<String>,
}

#[derive(Clone, Debug)]
pub struct OrderConstraint {
    pub id: String,
    /// One of these is sufficient, unless `all` is set.
    pub first: Vec<ResourceIndex>,
    pub first_action: Verb,
    pub then: ResourceIndex,
    pub then_action: Verb,
    /// The number of instances of the first resource, a clone, that the second needs. 0 uses the clone's own minimum.
    pub least: usize,
    pub kind: OrderKind,
    pub symmetrical: bool,
    pub all: bool,
}

/// `rsc` runs, or is promoted, only while the site holds the ticket.
#[derive(Clone, Debug)]
pub struct Ticket {
    pub id: String,
    pub ticket: String,
    pub rsc: ResourceIndex,
    /// The role that needs the ticket; `None` for any role.
    pub role: Option<Role>,
    pub lost: LostTicket,
    pub right: Right,
}

/// The state of a ticket at this site.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Right {
    Held,
    /// Granted, but to be released cleanly.
    Standby,
    /// Not granted, or unknown.
    Missing,
}

/// What happens to a running resource when its ticket is revoked.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LostTicket {
    Stop,
    Demote,
    Freeze,
    Fence,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OrderKind {
    Mandatory,
    Optional,
    Serialize,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Verb {
    Start,
    Stop,
    Promote,
    Demote,
}

impl Verb {
    pub fn inverse(self) -> Self {
        match self {
            Self::Start => Self::Stop,
            Self::Stop => Self::Start,
            Self::Promote => Self::Demote,
            Self::Demote => Self::Promote,
        }
    }

    pub fn as_str(self) -> &'static str {
        match self {
            Self::Start => "start",
            Self::Stop => "stop",
            Self::Promote => "promote",
            Self::Demote => "demote",
        }
    }
}

impl Input {
    /// Finds a node by its name, ignoring case, or by its id.
    pub fn node(&self, id_or_name: &str) -> Option<NodeIndex> {
        let named = self.nodes.position(|n| n.uname.eq_ignore_ascii_case(id_or_name));
        named.or_else(|| self.nodes.position(|n| n.id == id_or_name))
    }

    /// Finds a resource by its configured id. For an instance, that is the id of the clone's child.
    pub fn resource(&self, id: &str) -> Option<ResourceIndex> {
        self.names.get(id).copied()
    }

    /// Builds the name table once all resources are unpacked. An id takes precedence over a history id, and the first
    /// match wins.
    pub(super) fn index(&mut self) {
        for (r, rsc) in self.resources.indexed().rev() {
            self.names.insert(rsc.plain.clone(), r);
        }
        for (r, rsc) in self.resources.indexed().rev() {
            self.names.insert(rsc.id.clone(), r);
        }
    }

    /// Gives every primitive the parameters that it has on this node.
    #[must_use]
    pub fn seen_from(mut self, node: &str) -> Self {
        let Some(n) = self.node(node) else { return self };
        for rsc in &mut self.resources {
            if let Shape::Primitive(primitive) = &mut rsc.shape {
                primitive.params = primitive.params_on(n).clone();
            }
        }
        self
    }

    pub fn children(&self, r: ResourceIndex) -> &[ResourceIndex] {
        match &self.resources[r].shape {
            Shape::Primitive(_) => &[],
            Shape::Group(members) => members,
            Shape::Clone(clones) => &clones.instances,
        }
    }

    /// The primitives in a resource, in order. A primitive yields itself.
    pub fn primitives(&self, r: ResourceIndex) -> Vec<ResourceIndex> {
        match &self.resources[r].shape {
            Shape::Primitive(_) => vec![r],
            Shape::Group(_) | Shape::Clone(_) => self.children(r).iter().flat_map(|c| self.primitives(*c)).collect(),
        }
    }

    /// The top-level resource that contains this one.
    pub fn top(&self, r: ResourceIndex) -> ResourceIndex {
        self.resources[r].parent.map_or(r, |p| self.top(p))
    }

    /// The resource itself if it is a clone, or else the clone that contains it.
    pub fn clone_of(&self, r: ResourceIndex) -> Option<(ResourceIndex, &Clones)> {
        match &self.resources[r].shape {
            Shape::Clone(clones) => Some((r, clones)),
            _ => self.clone_of(self.resources[r].parent?),
        }
    }

    /// Whether the resource is, or belongs to, a clone instance in excess of clone-max.
    pub fn is_surplus(&self, r: ResourceIndex) -> bool {
        let Some((_, clones)) = self.clone_of(r).filter(|(_, c)| !c.unique) else {
            return false;
        };
        let mut surplus = clones.instances.iter().skip(clones.max);
        surplus.any(|i| *i == r || self.resources[r].parent == Some(*i))
    }

    /// Whether an instance on an unclean node gives up its place in the clone before the node is fenced.
    pub(super) fn replaces_lost(&self, clones: &Clones) -> bool {
        let mut primitives = clones.instances.iter().take(1).flat_map(|i| self.primitives(*i));
        let independent = primitives.all(|p| self.resources[p].requires != Requires::Fencing);
        independent && !clones.unique && clones.max != self.nodes.len()
    }

    pub fn may_migrate(&self, r: ResourceIndex) -> bool {
        let rsc = &self.resources[r];
        super::rules::truth(&rsc.meta, "allow-migrate", false) && !rsc.orphan && self.clone_of(r).is_none()
    }

    /// Whether it is, or is in, a master/slave set.
    pub fn is_promotable(&self, r: ResourceIndex) -> bool {
        self.clone_of(r).is_some_and(|(_, c)| c.promotable.is_some())
    }

    /// The resource as seen by rules on a node.
    pub fn about(&self, r: ResourceIndex, n: NodeIndex) -> About<'_> {
        static NONE: BTreeMap<String, String> = BTreeMap::new();
        let primitive = self.primitive(r);
        About {
            class: primitive.map_or("", |p| &p.class),
            provider: primitive.map_or("", |p| &p.provider),
            kind: primitive.map_or("", |p| &p.kind),
            params: primitive.map_or(&NONE, |p| p.params_on(n)),
            meta: &self.resources[r].meta,
        }
    }

    pub fn primitive(&self, r: ResourceIndex) -> Option<&Primitive> {
        match &self.resources[r].shape {
            Shape::Primitive(primitive) => Some(primitive),
            Shape::Group(_) | Shape::Clone(_) => None,
        }
    }
}
