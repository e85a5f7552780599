//! The versions of haresources: that of this node, and those of a peer according to its last message.

use super::cluster::Cluster;
use super::devices::Devices;
use super::hb3::Ability;
use super::peer::Peer;
use ha_base::ids::ResourceName;
use ha_base::sorted::{self, Map, Set};
use ha_base::time::Instant;
use ha_conf::{GroupSpec, Haresources, haresources};

/// What the nodes compare.
#[derive(Debug, Default)]
pub struct Version {
    /// The digest of the text.
    pub digest: String,
    /// Version 0.5.0 sends none.
    pub shape: Option<String>,
    /// The digests of the lines, sorted.
    pub lines: Vec<String>,
}

impl Version {
    pub fn of(file: &Haresources) -> Self {
        let mut lines: Vec<String> = file.groups.iter().map(haresources::line_digest).collect();
        sorted::sort(&mut lines);
        Self {
            digest: haresources::digest(file),
            shape: Some(haresources::shape(file)),
            lines,
        }
    }

    pub fn has_line(&self, line: &GroupSpec) -> bool {
        self.lines.binary_search(&haresources::line_digest(line)).is_ok()
    }

    pub fn has_shape_of(&self, ours: &Self) -> bool {
        match self.shape {
            Some(_) => self.shape == ours.shape,
            None => self.digest == ours.digest || (!self.lines.is_empty() && self.lines == ours.lines),
        }
    }
}

/// Storage that a service needs in a peer's file.
#[derive(PartialEq, Eq, Debug)]
pub struct Need {
    pub service: String,
    pub storage: String,
}

#[derive(Debug, Default)]
pub struct PeerFile {
    pub loaded: Version,
    /// A valid file on its disk that it has not loaded.
    pub edit: Option<Version>,
    /// A reload has asked for that edit.
    pub is_reloading: bool,
    /// Its names for the groups that have other names in our file.
    pub names: Map<ResourceName, ResourceName>,
    /// See [`crate::groups::configuration::removals`].
    pub withheld: Set<String>,
    /// See [`crate::groups::configuration::storage`].
    pub needs: Vec<Need>,
    pub devices: Devices,
    /// It has seen another node use a different device.
    pub is_superseded: bool,
    /// When either node last loaded another file.
    pub changed_at: Instant,
    /// Since the shapes were last the same, either node may have started something without the other's knowledge.
    pub may_overlap: bool,
}

impl PeerFile {
    /// Whether the peer has this shape, loaded or on its disk.
    pub fn has(&self, version: &Version) -> bool {
        self.loaded.has_shape_of(version) || self.edit.as_ref().is_some_and(|edit| edit.has_shape_of(version))
    }
}

/// Heartbeat 3.0.6 sends no shape, and counts as agreeing.
pub(crate) fn reports_file(peer: &Peer) -> bool {
    peer.can(Ability::ShareState) && !peer.file.loaded.digest.is_empty()
}

/// Whether the peer's daemon is running, and has not completed a shutdown.
pub(crate) fn is_live(peer: &Peer) -> bool {
    peer.alive && peer.stopped_at.is_none()
}

pub(crate) fn has_other_shape(cluster: &Cluster, peer: &Peer) -> bool {
    is_live(peer) && reports_file(peer) && !peer.file.loaded.has_shape_of(&cluster.file)
}

/// Whether the peer's groups may return to it, as far as its file is concerned.
pub(crate) fn may_fail_back_to(cluster: &Cluster, peer: &Peer) -> bool {
    !has_other_shape(cluster, peer) && !cluster.devices.differ(&peer.file.devices)
}
