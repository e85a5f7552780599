//! An edit of haresources that is on disk, but has not been reloaded.
//!
//! Heartbeat 3.0.6 reads the file whenever a group starts or stops, so its administrators start a new resource manually, add
//! it to all files, and never reload. If a peer has the same file, a node therefore loads a family's new lines before that
//! family leaves or arrives. A file that only this node has may be unfinished, and only a shutdown uses it.

use super::storage;
use crate::groups::state::cluster::{Cluster, Phase};
use crate::groups::state::group::Group;
use crate::groups::state::peer::Peer;
use crate::groups::state::task::Task;
use ha_base::ids::NodeName;
use ha_base::sorted::Set;
use ha_conf::haresources::{changed_families, digest, partial_edit};
use ha_conf::{GroupSpec, Haresources, ResourceSpec};

/// Extension field: the digest of the sender's edit.
pub(crate) const EDITED: &str = "hb_edited";

#[derive(Debug)]
pub(crate) struct Edit {
    pub file: Haresources,
    pub digest: String,
    /// The preferred nodes whose lines it changes.
    families: Set<NodeName>,
    /// The master has been asked to load it.
    pub is_requested: bool,
}

fn loaded_lines(cluster: &Cluster) -> Vec<GroupSpec> {
    let listed = cluster.families.iter().flat_map(|family| family.iter());
    listed.map(|i| cluster.groups[*i].spec.clone()).collect()
}

fn lines_of<'a>(cluster: &'a Cluster, node: &'a NodeName) -> impl Iterator<Item = &'a Group> + Clone {
    cluster
        .groups
        .iter()
        .filter(move |line| !line.removed && line.spec.node == *node)
}

impl Edit {
    /// Returns `None` if this is the loaded file.
    pub fn of(cluster: &Cluster, file: Haresources) -> Option<Self> {
        let digest = digest(&file);
        if digest == cluster.digest {
            return None;
        }
        Some(Self {
            families: changed_families(&loaded_lines(cluster), &file.groups),
            file,
            digest,
            is_requested: false,
        })
    }

    fn is_on(&self, peer: &Peer) -> bool {
        peer.file.has(&self.digest)
    }

    fn is_shared(&self, cluster: &Cluster) -> bool {
        cluster.peers.values().any(|peer| self.is_on(peer))
    }

    /// Why a command must not move the selected lines now.
    pub fn objection(&self, cluster: &Cluster, selects: impl Fn(&Group) -> bool, takes: bool) -> Option<&'static str> {
        let is_at_source = |line: &Group| line.is_stopped() == takes;
        let moves = |line: &Group| selects(line) && is_at_source(line);
        let stays = |line: &Group| !selects(line) && line.place.unserved.is_none();
        for node in self.families.iter().filter(|node| lines_of(cluster, node).any(moves)) {
            if !self.is_shared(cluster) && self.adds_storage(cluster, node) {
                return Some("only this node's haresources has the new storage; run ha_propagate first");
            }
            if self.is_shared(cluster) && lines_of(cluster, node).any(stays) {
                return Some("an edit of haresources may change its dependencies; run ha_propagate first");
            }
        }
        None
    }

    fn adds_storage(&self, cluster: &Cluster, node: &NodeName) -> bool {
        let old: Set<String> = lines_of(cluster, node)
            .flat_map(Group::resources)
            .map(ResourceSpec::instance)
            .collect();
        let lines = self.file.groups.iter().filter(|line| line.node == *node);
        let mut resources = lines.flat_map(|line| &line.resources);
        resources.any(|resource| resource.is_storage() && !old.contains(&resource.instance()))
    }

    /// The task that has to precede any further script. `is_offered` says whether a peer is handing over lines that prefer
    /// a node.
    pub fn due_task(
        &self,
        cluster: &Cluster,
        may_take_over: bool,
        is_offered: impl Fn(&NodeName) -> bool,
    ) -> Option<Task> {
        if cluster.phase != Phase::Stopping && !self.is_shared(cluster) {
            return None;
        }
        let may_take_over = may_take_over && cluster.phase == Phase::Serving;
        let is_due = |node: &&NodeName| {
            lines_of(cluster, node).any(Group::is_releasing)
                || is_offered(node)
                || (may_take_over && self.is_lost(cluster, node))
        };
        let due: Set<NodeName> = self.families.iter().filter(is_due).cloned().collect();
        if due.is_empty() {
            return None;
        }
        Some(Task::LoadEdit {
            digest: self.digest.clone(),
            part: partial_edit(&loaded_lines(cluster), &self.file.groups, &due),
        })
    }

    /// Whether the family has lost an owner that had the edit.
    fn is_lost(&self, cluster: &Cluster, node: &NodeName) -> bool {
        let mut lines = lines_of(cluster, node).peekable();
        if lines.peek().is_some() {
            return lines.any(|line| self.has_lost_owner(cluster, line));
        }
        // Only a peer that had loaded the edit can have run a family that is new.
        let is_gone = |peer: &Peer| !peer.alive || peer.stopped_at.is_some();
        cluster
            .peers
            .values()
            .any(|peer| is_gone(peer) && peer.file.digest == self.digest)
    }

    /// A retry is not a takeover, and uses the loaded file.
    fn has_lost_owner(&self, cluster: &Cluster, line: &Group) -> bool {
        let server = line.place.server.as_ref().filter(|_| !line.place.needs_retry);
        let owner = storage::missing(cluster, line).map(|(owner, _)| owner);
        let owner = owner.or(server.and_then(|node| cluster.peers.get(node)));
        line.is_stopped()
            && owner.is_some_and(|peer| self.is_on(peer))
            && !cluster.peers.values().any(|peer| peer.alive && peer.holds(line.key()))
    }
}
