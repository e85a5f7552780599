//! What the next core or daemon learns about the groups, and how it continues.
//!
//! A held group is inherited with the resources that may be running, whatever haresources says by then. The difference
//! is applied like a reload.
//!
//! After all processes were killed, any time may have passed. The groups are then *leftovers*, which are claimed without
//! starting anything. If another node has taken one over, it is stopped here. Otherwise this node acquires it again.

use super::cluster::Cluster;
use super::group::Group;
use super::set::Set;
use super::{hb3, reload, replication, split_brain};
use ha_base::ids::{NodeName, ResourceName};
use ha_base::record;
use ha_base::sorted::{self, Map};
use ha_base::time::{Duration, Instant};
use ha_conf::{GroupSpec, Haresources, haresources};

/// This keeps the inheritance within one message. A failure that is forgotten costs one more attempt.
const MOST_FAILURES: usize = 256;

record! {
    /// What this node was doing with a held group.
    pub enum Goal {
        Run,
        /// Stopping the resources after the first `kept`, because of a reload.
        Shrink { kept: usize },
        Stop,
        /// The group is a leftover.
        Undecided,
    }
}

record! {
    pub struct HeldGroup {
        /// The resources that may be running, in order. The first is the key.
        pub resources: Vec<ResourceName>,
        pub goal: Goal,
        /// The preferred node under which the group was started. It is not known for a leftover.
        pub family: Option<NodeName>,
        /// A resource that a reload could not start or stop, and why.
        pub change_failure: Option<(ResourceName, String)>,
    }
}

record! {
    /// A group that has failed on this node, and is stopped.
    pub struct FailedGroup {
        pub key: ResourceName,
        pub at: Instant,
        /// The same time in seconds since 1970.
        pub wall: u64,
        pub why: String,
        pub count: u32,
        pub forget_after: Option<Duration>,
    }
}

record! {
    /// What this node is doing in a move.
    pub enum Stage {
        Releasing,
        Awaiting,
        Acquiring,
    }
}

record! {
    /// An accepted move with a peer that sends no claims. Nothing but its `done` messages can end such a move.
    pub struct OpenMove {
        pub peer: NodeName,
        /// As seen from the giver.
        pub set: Set,
        pub stage: Stage,
    }
}

record! {
    #[derive(Default)]
    pub struct Inheritance {
        pub held: Vec<HeldGroup>,
        pub failed: Vec<FailedGroup>,
        /// The sets that were released for a peer that is still starting them, and cannot tell a new core.
        pub unreported: Vec<(NodeName, Set)>,
        pub open_move: Option<OpenMove>,
        /// The groups that prefer this node, and that a command has moved to another.
        pub sent_away: Vec<ResourceName>,
        /// The groups for which this node has reset itself. This list also survives a boot.
        pub reset_for: Vec<ResourceName>,
        /// The text of the [`super::marks`], which survive a boot too.
        pub marks: String,
        /// So do the leads on DRBD resources.
        pub drbd_leads: String,
    }
}

impl HeldGroup {
    pub fn leftover(resources: Vec<ResourceName>) -> Self {
        Self {
            resources,
            goal: Goal::Undecided,
            family: None,
            change_failure: None,
        }
    }
}

/// Stops the leftovers that a live node holds or is handing over.
pub(super) fn stop_leftovers(cluster: &mut Cluster) {
    let leftovers = cluster.groups.iter().filter(|g| g.is_leftover());
    let pairs = leftovers.flat_map(|g| cluster.peers.values().filter(|p| p.runs(g)).map(move |p| (g, p)));
    let overlaps = pairs
        .filter_map(|(g, p)| split_brain::overlap(cluster, g, p, true))
        .collect();
    split_brain::record(cluster, overlaps);
    for group in cluster.groups.iter_mut().filter(|g| g.is_leftover()) {
        if let Some(owner) = cluster
            .peers
            .values()
            .find(|p| p.alive && p.holds_or_gives(group.key()))
        {
            let why = format!(
                "a previous heartbeat process left it running, and node {} has it",
                owner.name
            );
            group.release(&mut cluster.scripts, &why);
        }
    }
}

/// The preferred node of each held group. A leftover that is no longer listed counts as a sibling of its neighbour.
fn guess_families(cluster: &Cluster, inheritance: &Inheritance, file: &Haresources) -> Vec<NodeName> {
    let nodes: Map<&ResourceName, &NodeName> = file.groups.iter().map(|spec| (spec.key(), &spec.node)).collect();
    let node_of = |held: &HeldGroup| nodes.get(held.resources.first()?).copied();
    let mut node = inheritance.held.iter().rev().find_map(node_of).unwrap_or(&cluster.me);
    let mut families = Vec::new();
    for held in inheritance.held.iter().rev() {
        node = held.family.as_ref().or(node_of(held)).unwrap_or(node);
        families.push(node.clone());
    }
    families.reverse();
    families
}

/// Sets up the groups of a new daemon.
pub(super) fn inherit(cluster: &mut Cluster, inheritance: &Inheritance, haresources: Haresources) {
    let now = cluster.scripts.now;
    let families = guess_families(cluster, inheritance, &haresources);
    for (line, (held, node)) in inheritance.held.iter().zip(families).enumerate() {
        let resources = held.resources.iter().map(|name| haresources::resource(name.as_str()));
        let resources: Vec<_> = resources.flatten().collect();
        if !resources.is_empty() {
            cluster
                .groups
                .push(Group::leftover(GroupSpec { node, resources, line }, now));
        }
    }
    reload::match_groups(cluster, haresources, Group::new);
    for held in &inheritance.held {
        if let Some(i) = cluster.group_index(held.resources.first().map(ResourceName::as_str)) {
            cluster.groups[i].resume(&mut cluster.scripts, held);
        }
    }
    for failed in &inheritance.failed {
        if let Some(i) = cluster.group_index(Some(failed.key.as_str())) {
            cluster.groups[i].inherit_failure(failed);
        }
    }
    if !inheritance.sent_away.is_empty() {
        for group in cluster.groups.iter_mut().filter(|g| g.spec.node == cluster.me) {
            group.place.sent_away = inheritance.sent_away.contains(group.key());
            // The peers will not offer the others; see `messages::NO_FAILBACK`.
            group.place.wants_failback = !group.place.sent_away && group.is_stopped() && !group.has_failed();
        }
    }
    replication::restore(cluster, &inheritance.drbd_leads);
    for (node, set) in &inheritance.unreported {
        hb3::gave(cluster, node, *set);
    }
}

pub(super) fn sent_away(cluster: &Cluster) -> impl Iterator<Item = &Group> {
    let own = cluster.groups.iter().filter(|g| g.spec.node == cluster.me);
    own.filter(|g| g.place.sent_away && !g.is_wanted_here())
}

/// What a successor would inherit now.
pub(super) fn current(cluster: &Cluster, open_move: Option<OpenMove>, reset_for: &[ResourceName]) -> Inheritance {
    let mut groups: Vec<&Group> = cluster.groups.iter().collect();
    if cluster.has_old_order {
        sorted::sort_by(&mut groups, |a, b| a.position.cmp(&b.position));
    }
    Inheritance {
        held: groups.into_iter().filter_map(Group::as_held).collect(),
        // A failure that has yet to be offered to a peer is not inherited.
        failed: (cluster.groups.iter())
            .filter(|g| g.is_stopped() && !g.place.is_unoffered)
            .filter_map(|g| g.failures.bequeath(g.key()))
            .take(MOST_FAILURES)
            .collect(),
        unreported: (cluster.peers.values())
            .filter_map(|p| p.dialect.unreported().map(|set| (p.name.clone(), set)))
            .collect(),
        open_move,
        sent_away: sent_away(cluster).map(|g| g.key().clone()).collect(),
        reset_for: reset_for.to_vec(),
        drbd_leads: replication::stored(cluster),
        marks: cluster.marks.text().to_owned(),
    }
}
