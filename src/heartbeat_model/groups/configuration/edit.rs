//! When a haresources that is on disk comes into force.
//!
//! A node loads it once all live nodes have that shape, and either a reload has asked for it or a family that it changes is
//! about to move. The second case is for administrators of heartbeat 3.0.6, who start a new resource manually, add it to all
//! files, and never reload. The other nodes follow as soon as they see the new shape, so no vote is needed: whichever node
//! decides first, all load the same. A restarted node has loaded its file, and is followed in the same way.

use crate::event::EditedFile;
use crate::groups::state::cluster::{Cluster, Phase};
use crate::groups::state::group::Group;
use crate::groups::state::peer::{Claim, Peer};
use crate::groups::state::peer_file::{Version, is_live, reports_file};
use ha_base::ids::NodeName;
use ha_base::sorted::Set;
use ha_conf::{ResourceSpec, haresources};

#[derive(Debug)]
pub(crate) struct Edit {
    pub on_disk: EditedFile,
    pub version: Version,
    is_new_shape: bool,
    /// The digest of the loaded file.
    replaces: String,
    /// Each resource that needs one of its mounted file systems, with that file system.
    pub needs: Vec<(ResourceSpec, ResourceSpec)>,
    /// The preferred nodes whose lines it changes.
    families: Set<NodeName>,
    /// The peers for which the reload waits even after they are lost, so that a takeover does not use a file that they lacked.
    indispensable: Set<NodeName>,
    /// The master has been asked to load it.
    pub is_loading: bool,
}

fn lines_of<'a>(cluster: &'a Cluster, node: &'a NodeName) -> impl Iterator<Item = &'a Group> + Clone {
    cluster
        .groups
        .iter()
        .filter(move |line| !line.removed && line.spec.node == *node)
}

fn holds_groups(peer: &Peer) -> bool {
    peer.claims.values().any(Claim::holds)
}

impl Edit {
    /// Returns `None` if this is the loaded file.
    pub fn of(cluster: &Cluster, on_disk: EditedFile) -> Option<Self> {
        let version = Version::of(&on_disk.haresources);
        if version.digest == cluster.file.digest {
            return None;
        }
        let new = &on_disk.haresources.groups;
        let lines = cluster.groups.iter().map(|line| &line.spec).chain(new);
        let mut families: Set<NodeName> = lines.map(|line| line.node.clone()).collect();
        families.retain(|node| {
            let edited = new.iter().filter(|line| line.node == *node).map(|line| &line.resources);
            !lines_of(cluster, node).map(|line| &line.spec.resources).eq(edited)
        });
        let entries = haresources::dependencies(new, &cluster.line_rules);
        let mut needs = Vec::new();
        for (at, storage) in entries
            .iter()
            .enumerate()
            .filter(|(_, entry)| on_disk.mounted.contains(&entry.resource.name))
        {
            let mut users: Set<usize> = [at].into_iter().collect();
            for (i, entry) in entries.iter().enumerate() {
                if entry.needs.iter().any(|need| users.contains(need)) {
                    users.insert(i);
                    needs.push((entry.resource.clone(), storage.resource.clone()));
                }
            }
        }
        Some(Self {
            is_new_shape: !version.has_shape_of(&cluster.file),
            replaces: cluster.file.digest.clone(),
            needs,
            on_disk,
            version,
            families,
            indispensable: Set::new(),
            is_loading: false,
        })
    }

    pub fn is_requested(&self) -> bool {
        self.on_disk.reloads > 0
    }

    /// If an edit keeps the shape, a peer that has loaded our very text needs the same new text too.
    pub fn is_on(&self, peer: &Peer) -> bool {
        if !reports_file(peer) {
            true
        } else if !self.is_new_shape && peer.file.loaded.digest == self.replaces {
            peer.file
                .edit
                .as_ref()
                .is_some_and(|edit| edit.digest == self.version.digest)
        } else {
            peer.file.has(&self.version)
        }
    }

    /// Whether the edit has to wait for this peer.
    pub fn awaits(&self, peer: &Peer) -> bool {
        !self.is_on(peer) && (is_live(peer) || self.indispensable.contains(&peer.name))
    }

    fn is_everywhere(&self, cluster: &Cluster) -> bool {
        let is_unknown = |peer: &Peer| is_live(peer) && cluster.expects_report(peer) && !cluster.is_known(peer);
        !cluster.peers.values().any(|peer| is_unknown(peer) || self.awaits(peer))
    }

    /// Call this in every evaluation. New quorum settings need every node that has the old ones.
    pub fn note_peers(&mut self, cluster: &Cluster) {
        for peer in cluster.peers.values().filter(|peer| is_live(peer) && !peer.leaving) {
            if self.is_requested() && (holds_groups(peer) || self.on_disk.changes_quorum) {
                self.indispensable.insert(peer.name.clone());
            }
        }
    }

    /// Whether it has to be loaded before any further script. `is_offered` says whether heartbeat 3.0.6 is handing over the
    /// lines that prefer a node.
    pub fn is_due(&self, cluster: &Cluster, may_take_over: bool, is_offered: impl Fn(&NodeName) -> bool) -> bool {
        let is_leaving = |node: &NodeName| {
            lines_of(cluster, node).any(Group::is_releasing)
                || (cluster.phase == Phase::Stopping && *node == cluster.me)
        };
        if matches!(cluster.phase, Phase::Leaving { .. } | Phase::Stopped) {
            return false;
        }
        // A shutdown stops what has been started manually, even if no peer has the edit.
        if cluster.phase == Phase::Stopping && self.families.iter().any(is_leaving) {
            return true;
        }
        let has_loaded =
            |peer: &&Peer| self.is_new_shape && is_live(peer) && peer.file.loaded.has_shape_of(&self.version);
        let mut leaders = cluster.peers.values().filter(has_loaded);
        if leaders.clone().any(holds_groups) {
            return true;
        }
        // A lost node cannot agree to new quorum settings, and nothing would be started without them.
        let may_take_over = may_take_over && cluster.phase == Phase::Serving && !self.on_disk.changes_quorum;
        let moves = |node| is_leaving(node) || is_offered(node) || (may_take_over && self.is_lost(cluster, node));
        let is_wanted = self.is_requested() || leaders.next().is_some() || self.families.iter().any(moves);
        is_wanted && self.is_everywhere(cluster)
    }

    /// Whether the family has lost an owner that had the edit. A retry is not a takeover, and uses the loaded file.
    fn is_lost(&self, cluster: &Cluster, node: &NodeName) -> bool {
        let had_it = |peer: &Peer| !is_live(peer) && peer.file.has(&self.version);
        if lines_of(cluster, node).next().is_none() {
            let may_have_run_it = |peer: &Peer| peer.name == *node || peer.file.loaded.has_shape_of(&self.version);
            return cluster.peers.values().any(|peer| had_it(peer) && may_have_run_it(peer));
        }
        lines_of(cluster, node).any(|line| {
            let server = line.place.server.as_ref().filter(|_| !line.place.needs_retry);
            let owner = super::storage::missing(cluster, line).map(|(owner, _)| owner);
            let owner = owner.or(server.and_then(|node| cluster.peers.get(node)));
            line.is_stopped()
                && owner.is_some_and(|peer| self.is_on(peer))
                && !cluster.peers.values().any(|peer| peer.alive && peer.holds(line.key()))
        })
    }

    /// Why a command must not move the selected lines now.
    pub fn objection(&self, cluster: &Cluster, selects: impl Fn(&Group) -> bool, takes: bool) -> Option<&'static str> {
        let is_at_source = |line: &Group| line.is_stopped() == takes;
        let moves = |line: &Group| selects(line) && is_at_source(line);
        let stays = |line: &Group| !selects(line) && line.place.unserved.is_none();
        let is_shared = !cluster.peers.values().any(|peer| self.awaits(peer));
        for node in self.families.iter().filter(|node| lines_of(cluster, node).any(moves)) {
            if !is_shared && self.adds_storage(cluster, node) {
                return Some("only this node's haresources has the new storage; run ha_propagate first");
            }
            if is_shared && lines_of(cluster, node).any(stays) {
                return Some("an edit of haresources may change its dependencies; run ha_propagate first");
            }
        }
        let has_first_line = self.families.contains(&cluster.me) && lines_of(cluster, &cluster.me).next().is_none();
        if has_first_line && !takes && !cluster.groups.iter().any(moves) {
            return Some("the new lines of this node have not been loaded; run ha_propagate first");
        }
        None
    }

    fn adds_storage(&self, cluster: &Cluster, node: &NodeName) -> bool {
        let old: Set<String> = lines_of(cluster, node)
            .flat_map(Group::resources)
            .map(ResourceSpec::instance)
            .collect();
        let lines = self.on_disk.haresources.groups.iter().filter(|line| line.node == *node);
        let mut resources = lines.flat_map(|line| &line.resources);
        resources.any(|resource| resource.is_storage() && !old.contains(&resource.instance()))
    }
}
