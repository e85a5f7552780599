//! How the next core or daemon continues with the groups.
//!
//! A held group is inherited with the resources that may be running, whatever haresources says by then. The difference
//! is applied like a reload.
//!
//! After all processes were killed, any time may have passed. The groups are then *leftovers*, which are claimed without
//! starting anything. If another node has taken one over, it is stopped here. Otherwise this node acquires it again.

use super::{reload, split_brain, stored_pauses};
use crate::groups::selection::replication;
use crate::groups::state::cluster::Cluster;
use crate::groups::state::group::Group;
use crate::groups::state::hb3;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::sorted::{self, Map};
use ha_conf::{GroupSpec, Haresources, haresources};

pub use crate::groups::state::bequest::{FailedGroup, Goal, HeldGroup, Inheritance, OpenMove, Stage};

/// This keeps the inheritance within one message. A failure that is forgotten costs one more attempt.
const MOST_FAILURES: usize = 256;

/// Stops the leftovers that a live node holds or is handing over.
pub(crate) fn stop_leftovers(cluster: &mut Cluster) {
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
pub(crate) fn inherit(cluster: &mut Cluster, inheritance: &Inheritance, haresources: Haresources) {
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
    for group in &mut cluster.groups {
        group.place.departure.sent_away |= inheritance.sent_away.contains(group.key());
    }
    replication::restore(cluster, &inheritance.drbd_leads);
    for (node, set) in &inheritance.unreported {
        hb3::gave(cluster, node, *set);
    }
}

pub(crate) fn sent_away(cluster: &Cluster) -> impl Iterator<Item = &Group> {
    let own = cluster.groups.iter().filter(|g| g.spec.node == cluster.me);
    own.filter(|g| g.place.departure.sent_away && !g.is_wanted_here())
}

/// What a successor would inherit now.
pub(crate) fn current(cluster: &Cluster, open_move: Option<OpenMove>, reset_for: &[ResourceName]) -> Inheritance {
    let mut groups: Vec<&Group> = cluster.groups.iter().collect();
    if cluster.has_old_order {
        sorted::sort_by(&mut groups, |a, b| a.position.cmp(&b.position));
    }
    Inheritance {
        held: groups.into_iter().filter_map(Group::as_held).collect(),
        failed: (cluster.groups.iter())
            .filter(|g| g.is_stopped())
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
        pauses: stored_pauses::text(cluster),
    }
}
