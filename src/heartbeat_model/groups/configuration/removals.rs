//! Stop before start, across the cluster. What an edit adds may be the same disk or database as what it removes, on another
//! line or with other arguments.
//!
//! A node that may still be running a removed resource therefore *withholds* every line that has gained one, and no node starts
//! anything new for such a line. Only that node has to remember the old file. It names the lines in the same message as its new
//! shape, so no peer can see one without the other.

use crate::groups::state::cluster::Cluster;
use crate::groups::state::group::Group;
use crate::groups::state::peer_file::is_live;
use crate::groups::state::say::words;
use ha_base::ids::ResourceName;
use ha_base::sorted::Set;
use ha_conf::{Haresources, ResourceSpec};

/// Extension field: the lines that the sender withholds, or [`ALL`].
pub(crate) const WITHHELD: &str = "hb_withheld";
/// This replaces a list that is too long for the message.
pub(crate) const ALL: &str = "*";

#[derive(Debug, Default)]
pub(crate) struct Removals {
    /// The lines that have gained a resource since this node last ran only what its file lists.
    gaining: Set<ResourceName>,
    /// Those of the resources that no line had before.
    added: Set<ResourceName>,
}

fn has_outgoing(group: &Group) -> bool {
    group.change().outgoing().next().is_some()
}

impl Removals {
    /// A new daemon knows the old file only for the lines that it has inherited.
    pub fn inherit(cluster: &Cluster) -> Self {
        let may_gain = |line: &&Group| line.is_stopped() || line.change().incoming().next().is_some();
        Self {
            gaining: cluster
                .groups
                .iter()
                .filter(may_gain)
                .map(Group::key)
                .cloned()
                .collect(),
            added: Set::new(),
        }
    }

    /// Call this before the groups are given the lines of `file`.
    pub fn note_edit(&mut self, cluster: &Cluster, file: &Haresources) {
        let listed = cluster.groups.iter().flat_map(Group::listed_resources);
        let known: Set<&ResourceName> = listed.map(|resource| &resource.name).collect();
        for line in &file.groups {
            let old = cluster.group(line.key()).map_or(&[][..], Group::listed_resources);
            for resource in line.resources.iter().filter(|resource| !old.contains(resource)) {
                self.gaining.insert(line.key().clone());
                if !known.contains(&resource.name) {
                    self.added.insert(resource.name.clone());
                }
            }
        }
    }

    /// Forgets the old file once everything that it had has stopped here.
    pub fn update(&mut self, cluster: &Cluster) {
        if !cluster.groups.iter().any(has_outgoing) {
            *self = Self::default();
        }
    }

    pub fn is_pending(&self) -> bool {
        !self.gaining.is_empty()
    }

    pub fn is_added(&self, resource: &ResourceSpec) -> bool {
        self.added.contains(&resource.name)
    }

    /// The value of [`WITHHELD`]. A group that this node has abandoned does not keep the others from taking over.
    pub fn field(&self, cluster: &Cluster) -> Option<String> {
        let is_in_the_way = |line: &Group| has_outgoing(line) && line.claim().is_some_and(|claim| claim.holds());
        let is_withheld = self.is_pending() && cluster.groups.iter().any(is_in_the_way);
        is_withheld.then(|| words(self.gaining.iter().map(ResourceName::as_str)))
    }

    /// Whether any live node withholds the line.
    pub fn withhold(&self, cluster: &Cluster, line: &Group) -> bool {
        let mut lists = cluster
            .peers
            .values()
            .filter(|peer| is_live(peer))
            .map(|peer| &peer.file.withheld);
        self.gaining.contains(line.key()) || lists.any(|keys| keys.contains(line.key().as_str()) || keys.contains(ALL))
    }
}
