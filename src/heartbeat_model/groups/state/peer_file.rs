//! The haresources file of a peer, according to its last message.

use super::cluster::Cluster;
use super::group::Group;
use super::hb3::Ability;
use super::layout::{Layout, ResourceId};
use super::peer::Peer;
use ha_base::ids::ResourceName;
use ha_base::sorted::Set;
use ha_base::time::Instant;

#[derive(Debug, Default)]
pub struct PeerFile {
    pub digest: String,
    /// The digest of a valid file on its disk that it has not loaded.
    pub edit: Option<String>,
    /// The digests of its lines.
    pub lines: Set<String>,
    pub(crate) layout: Layout,
    pub rank: u64,
    /// It has a resource that our file lacks.
    pub has_dropped: bool,
    /// The nodes have been out of contact since the peer last ran only what our file lists.
    pub was_out_of_contact: bool,
    /// When they were last out of contact.
    pub out_of_contact_at: Option<Instant>,
    /// Since when we have been waiting for the peer to confirm our file.
    pub unconfirmed: Option<Instant>,
}

impl PeerFile {
    /// Whether the peer has the file with this digest, in force or on its disk.
    pub fn has(&self, digest: &str) -> bool {
        self.digest == digest || self.edit.as_deref() == Some(digest)
    }
}

pub(crate) fn has_other_file(cluster: &Cluster, peer: &Peer) -> bool {
    peer.alive && peer.can(Ability::ShareState) && !peer.file.digest.is_empty() && peer.file.digest != cluster.digest
}

/// The other names under which a peer's file has the group's resources. A resource of several groups says nothing.
pub(crate) fn other_names<'a>(peer: &'a Peer, group: &'a Group) -> impl Iterator<Item = &'a ResourceName> {
    let only_group = |resource| {
        let mut keys = peer.file.layout.listed.groups_of(ResourceId::of(resource));
        let first = keys.next();
        if keys.next().is_none() { first } else { None }
    };
    let keys = group.listed_resources().iter().filter_map(only_group);
    keys.filter(|key| *key != group.key())
}
