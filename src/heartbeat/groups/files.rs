//! Keeps a resource from running twice while the nodes have different haresources files, as they do during an edit.
//!
//! * After a node has loaded a file, it acts on changed lines only when its peers have confirmed that they know about it.
//! * A resource is not started while a peer holds it in another group.
//! * If no node holds it, the nodes with the most recently loaded file start it.
//!
//! A resource that one file lists in two groups is meant to run in both, and is exempt.

use super::gate::Obstacle;
use super::group::Group;
use super::layout::{Layout, ResourceId};
use super::manager::Groups;
use super::peer::{Claim, Peer};
use ha_base::ids::{NodeName, ResourceName};
use ha_base::msg::Message;
use ha_base::secret;
use ha_base::sorted::Set;
use ha_base::time::{Instant, Now};
use ha_conf::ResourceSpec;

/// Extension field: the sender's rank, followed by `NODE=DIGEST` for each peer's file as the sender knows it.
const FILES: &str = "hb_files";
/// Extension field: the sender's [`Layout`].
pub(super) const LAYOUT: &str = "hb_layout";
/// Digits of a digest in [`FILES`].
const SHORT_DIGEST: usize = 8;
/// Optional fields are omitted if they would make the message longer than this.
pub(super) const MAX_MESSAGE: usize = 60_000;

/// This node's side of the exchange.
#[derive(Debug, Default)]
pub(super) struct Files {
    pub layout: Layout,
    /// Orders the files by age: when this one was loaded, in seconds, but always after any file known at that time.
    rank: u64,
    /// Counts the changes of everything that [`Groups::add_files`] sends.
    pub revision: u64,
    /// A reload is not complete, or the files differ.
    pub unsettled: bool,
}

/// The haresources file of a peer, according to its last message.
#[derive(Debug, Default)]
pub struct PeerFile {
    digest: String,
    /// The digests of its lines.
    lines: Set<String>,
    layout: Layout,
    rank: u64,
    /// Since when we have been waiting for the peer to confirm our file. Older releases never do.
    unconfirmed: Option<Instant>,
}

impl Groups {
    /// Records that this node has loaded another file. `old_digest` is that of the previous one.
    pub(super) fn file_loaded(&mut self, now: Now, old_digest: Option<&str>) {
        let newest = self.peers.values().map(|p| p.file.rank).fold(self.files.rank, u64::max);
        self.files.rank = now.wall.0.max(newest.saturating_add(1));
        for peer in self.peers.values_mut().filter(|p| !p.is_hb3()) {
            peer.file.unconfirmed = Some(now.mono);
            // An older release sends no layout, but we know the file that it has.
            if old_digest == Some(&peer.file.digest) {
                peer.file.layout.listed.clone_from(&self.files.layout.listed);
            }
        }
        self.files.layout = Layout::of(&self.groups);
        self.files.revision += 1;
        self.files.unsettled = true;
    }

    /// To be called when a group may have lost resources or disappeared.
    pub(super) fn update_layout(&mut self) {
        if !self.files.layout.outgoing.is_empty() {
            let layout = Layout::of(&self.groups);
            self.files.revision += u64::from(layout != self.files.layout);
            self.files.layout = layout;
        }
    }

    pub(super) fn has_other_file(&self, peer: &Peer) -> bool {
        peer.alive && !peer.is_hb3() && !peer.file.digest.is_empty() && peer.file.digest != self.digests.file
    }

    /// Adds our layout to a message if a peer needs it. `used` is the size of its other large fields.
    pub(super) fn add_files(&self, message: &mut Message, used: usize) {
        if self.files.layout.outgoing.is_empty() && !self.peers.values().any(|p| self.has_other_file(p)) {
            return;
        }
        let known = self.peers.values().filter(|p| p.alive && !p.is_hb3());
        let known: String = known
            .map(|p| format!(" {}", confirmation(&p.name, &p.file.digest)))
            .collect();
        let layout = self.files.layout.write();
        if used + known.len() + layout.len() <= MAX_MESSAGE {
            message.set(LAYOUT, layout);
        }
        if used + known.len() <= MAX_MESSAGE {
            message.set(FILES, format!("{:x}{known}", self.files.rank));
        }
    }

    /// Reads the information about the sender's file from a message.
    pub(super) fn take_files(&mut self, from: &NodeName, digest: &str, lines: &str, message: &Message) {
        let Some(peer) = self.peers.get_mut(from) else { return };
        let (file, same) = (&mut peer.file, digest == self.digests.file);
        if file.digest != digest {
            // The peer is waiting for our confirmation, unless this is its first message and the files are the same.
            self.files.revision += u64::from(!same || !file.digest.is_empty());
            *file = PeerFile {
                digest: digest.to_owned(),
                lines: lines.split_ascii_whitespace().map(str::to_owned).collect(),
                unconfirmed: Some(self.clock.now()),
                ..PeerFile::default()
            };
        }
        let confirmed = match message.get(FILES) {
            None => same,
            Some(files) => {
                let mut words = files.split_ascii_whitespace();
                file.rank = words.next().and_then(|w| u64::from_str_radix(w, 16).ok()).unwrap_or(0);
                let ours = confirmation(&self.me, &self.digests.file);
                words.any(|word| word == ours)
            }
        };
        if confirmed {
            file.unconfirmed = None;
        }
        match message.get(LAYOUT).and_then(Layout::read) {
            Some(layout) => file.layout = layout,
            None if same => file.layout = Layout::default(),
            None => {}
        }
        // Nodes with the same file must have the same rank.
        if same && file.rank > self.files.rank {
            self.files.rank = file.rank;
            self.files.revision += 1;
        }
        self.files.unsettled |= !same || !file.layout.outgoing.is_empty();
    }

    /// When the wait for a peer's confirmation ends.
    fn confirmed_by(&self, peer: &Peer) -> Option<Instant> {
        let since = peer.file.unconfirmed.filter(|_| peer.alive && !peer.is_hb3())?;
        Some(since.max(self.serving_since) + self.patience())
    }

    /// The peers whose confirmation we are waiting for.
    pub(super) fn unconfirmed_peers(&self) -> impl Iterator<Item = &Peer> {
        let waits = |p: &&Peer| self.confirmed_by(p).is_some_and(|at| !self.clock.has_passed(at));
        self.peers.values().filter(waits)
    }

    /// Returns what keeps these resources from being started as part of `group`.
    pub(super) fn file_obstacle<'a>(
        &self,
        group: &Group,
        resources: impl Iterator<Item = &'a ResourceSpec>,
    ) -> Option<Obstacle> {
        let lacks_line = |p: &Peer| {
            self.digests
                .of_line(group.spec.line)
                .is_some_and(|d| !p.file.lines.contains(d))
        };
        let mut transient = self.unconfirmed_peers().any(|p| group.edited || lacks_line(p));
        // The two lines may prefer different nodes, each of which would start the group.
        let (key, key_id) = (group.key(), ResourceId::of(&group.spec.resources[0]));
        let redefines =
            |p: &&Peer| self.leaves_start_to(p, key) && lacks_line(p) && p.file.layout.listed.contains(key_id, key);
        let is_moving = |p: &Peer| p.alive && p.claims.get(key).is_some_and(Claim::is_moving);
        if let Some(peer) = self.peers.values().find(redefines)
            && !self.peers.values().any(is_moving)
        {
            let why = format!(
                "node {} has a newer haresources with a different line for it",
                peer.name
            );
            return Some(Obstacle::FileConflict(why));
        }
        for resource in resources {
            let id = ResourceId::of(resource);
            transient |= self.files.layout.outgoing.groups_of(id).next().is_some();
            for peer in self.peers.values().filter(|p| p.alive) {
                let Some(other) = self.rival(peer, group.key(), id) else {
                    continue;
                };
                if self.has_other_file(peer) {
                    return Some(Obstacle::FileConflict(format!(
                        "{} is in group {other} on node {}, which has a different haresources",
                        secret::hide(resource.name.as_str()),
                        peer.name
                    )));
                }
                transient = true;
            }
        }
        transient.then_some(Obstacle::Reloading)
    }

    /// Another group in which `peer` runs a resource of our group `key`, or is entitled to start it.
    fn rival<'a>(&self, peer: &'a Peer, key: &ResourceName, id: ResourceId) -> Option<&'a ResourceName> {
        let theirs = &peer.file.layout;
        let is_rival = |other: &&ResourceName| !self.files.layout.listed.contains(id, other);
        let has = |other: &ResourceName| peer.claims.get(other).is_some_and(|c| c.holds() || c.is_moving());
        let mut listed = theirs.listed.groups_of(id).filter(is_rival);
        let mut outgoing = theirs.outgoing.groups_of(id).filter(is_rival);
        outgoing.find(|other| has(other)).or_else(|| {
            listed.find(|other| !theirs.listed.contains(id, key) && (has(other) || self.leaves_start_to(peer, other)))
        })
    }

    /// True if no node holds the group `key`, and it is for `peer` to start it, because its file is newer than ours.
    fn leaves_start_to(&self, peer: &Peer, key: &ResourceName) -> bool {
        let is_newer = (peer.file.rank, &peer.file.digest) > (self.files.rank, &self.digests.file);
        self.has_other_file(peer) && is_newer && self.will_serve(peer) && !peer.failed(key) && !self.is_held(key)
    }

    fn is_held(&self, key: &ResourceName) -> bool {
        let here = self
            .group_index(Some(key.as_str()))
            .is_some_and(|i| !self.groups[i].is_stopped());
        here || self.peers.values().any(|p| p.alive && p.holds(key))
    }

    /// True if a peer's file has resources of this group, but not the group. Waiting for that peer to start the group
    /// would leave the resources down.
    pub(super) fn has_regrouped(&self, peer: &Peer, group: &Group) -> bool {
        if !self.has_other_file(peer) {
            return false;
        }
        let listed = &peer.file.layout.listed;
        let mut ids = group.resources().map(ResourceId::of);
        let has_group = listed.contains(ResourceId::of(&group.spec.resources[0]), group.key());
        !has_group && ids.any(|id| listed.groups_of(id).next().is_some())
    }
}

impl PeerFile {
    /// True while the peer is stopping resources that have left their groups.
    pub(super) fn is_changing(&self) -> bool {
        !self.layout.outgoing.is_empty()
    }
}

fn confirmation(node: &NodeName, digest: &str) -> String {
    format!("{node}={}", digest.get(..SHORT_DIGEST).unwrap_or(digest))
}
