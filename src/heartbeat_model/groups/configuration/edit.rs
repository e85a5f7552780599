//! An edit of haresources that is on disk, but has not been reloaded.
//!
//! Heartbeat 3.0.6 reads the file whenever a group starts or stops, so its administrators start a new resource manually, add
//! it to all files, and never reload. If a peer has the same file, a node therefore loads it before an edited family leaves
//! or arrives. A file that only this node has may be unfinished, and is never used.

use super::storage;
use crate::groups::state::cluster::{Cluster, Phase};
use crate::groups::state::families;
use crate::groups::state::group::Group;
use crate::groups::state::peer::Peer;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::sorted::{Map, Set};
use ha_conf::haresources::digest;
use ha_conf::{GroupSpec, Haresources, ResourceSpec};

/// Extension field: the digest of the sender's edit.
pub(crate) const EDITED: &str = "hb_edited";

#[derive(Debug)]
pub(crate) struct Edit {
    pub digest: String,
    /// The preferred nodes whose lines it changes.
    families: Set<NodeName>,
    /// The master has been asked to load it.
    pub is_requested: bool,
}

fn by_family<'a>(lines: impl Iterator<Item = &'a GroupSpec>) -> Map<&'a NodeName, Vec<&'a [ResourceSpec]>> {
    let mut families: Map<_, Vec<_>> = Map::new();
    for line in lines {
        families.entry(&line.node).or_default().push(line.resources.as_slice());
    }
    families
}

impl Edit {
    /// Returns `None` if this is the loaded file.
    pub fn of(cluster: &Cluster, file: &Haresources) -> Option<Self> {
        let digest = digest(file);
        if digest == cluster.digest {
            return None;
        }
        let listed = cluster.families.iter().flat_map(|family| family.iter());
        let old = by_family(listed.map(|i| &cluster.groups[*i].spec));
        let new = by_family(file.groups.iter());
        let changed = old
            .keys()
            .chain(new.keys())
            .filter(|node| old.get(*node) != new.get(*node));
        Some(Self {
            digest,
            families: changed.map(|node| (*node).clone()).collect(),
            is_requested: false,
        })
    }

    fn is_on(&self, peer: &Peer) -> bool {
        peer.file.has(&self.digest)
    }

    fn changes(&self, line: &Group) -> bool {
        !line.removed && self.families.contains(&line.spec.node)
    }

    fn is_shared(&self, cluster: &Cluster) -> bool {
        cluster.peers.values().any(|peer| self.is_on(peer))
    }

    /// Whether a move of these lines would load the edit, and divide a family whose dependencies it may change.
    pub fn is_divided_by(&self, cluster: &Cluster, keys: &[ResourceName]) -> bool {
        let stays = |line: &Group| line.place.unserved.is_none() && !keys.contains(line.key());
        let divides = |line: &Group| {
            self.changes(line) && families::members(cluster, &families::family_of(cluster, line)).any(stays)
        };
        self.is_shared(cluster) && keys.iter().filter_map(|key| cluster.group(key)).any(divides)
    }

    /// Whether the edit has to be loaded before any further script. `is_offered` says whether a peer is handing over lines
    /// that prefer a node.
    pub fn is_due(&self, cluster: &Cluster, may_take_over: bool, is_offered: impl Fn(&NodeName) -> bool) -> bool {
        if !self.is_shared(cluster) {
            return false;
        }
        let mut lines = cluster.groups.iter().filter(|line| self.changes(line));
        if lines.clone().any(Group::is_releasing) || self.families.iter().any(is_offered) {
            return true;
        }
        if cluster.phase != Phase::Serving || !may_take_over {
            return false;
        }
        lines.any(|line| self.has_lost_owner(cluster, line)) || self.has_lost_unknown_family(cluster)
    }

    /// A retry is not a takeover, and uses the loaded file.
    fn has_lost_owner(&self, cluster: &Cluster, line: &Group) -> bool {
        let server = line.place.server.as_ref().filter(|_| !line.place.needs_retry);
        let owner = storage::owner_with_more(cluster, line).or(server.and_then(|node| cluster.peers.get(node)));
        line.is_stopped()
            && owner.is_some_and(|peer| self.is_on(peer))
            && !cluster.peers.values().any(|peer| peer.alive && peer.holds(line.key()))
    }

    /// Whether a peer that is gone had loaded a family of which the loaded file has no line.
    fn has_lost_unknown_family(&self, cluster: &Cluster) -> bool {
        let is_unknown = |node: &NodeName| cluster.groups.iter().all(|line| line.spec.node != *node);
        let is_gone = |peer: &Peer| (!peer.alive || peer.stopped_at.is_some()) && peer.file.digest == self.digest;
        cluster.peers.values().any(is_gone) && self.families.iter().any(is_unknown)
    }
}
