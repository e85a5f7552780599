//! What the nodes report about their haresources. The fields travel with the claims, so a claim is always read together with
//! the shape under which it was made.

use super::comparison::Comparisons;
use super::edit::Edit;
use super::removals::{ALL, Removals, WITHHELD};
use super::storage::{self, NEEDS};
use crate::event::EditedFile;
use crate::groups::state::cluster::{Cluster, Phase};
use crate::groups::state::devices::{DEVICES, Devices};
use crate::groups::state::group::Group;
use crate::groups::state::hb3::Ability;
use crate::groups::state::peer::{Hears, Peer};
use crate::groups::state::peer_file::{Version, has_other_shape, is_live, reports_file};
use crate::groups::state::task::Task;
use ha_base::ids::NodeName;
use ha_base::msg::Message;
use ha_base::problem::IN_STATE;
use ha_base::{sorted, text};
use ha_conf::ResourceSpec;

/// Extension field: the digest of the sender's haresources.
pub(crate) const DIGEST: &str = "hb_digest";
/// Extension field: a short digest of each haresources line, separated by spaces.
pub(crate) const LINES: &str = "hb_lines";
/// Extension field: the digest of its shape.
const SHAPE: &str = "hb_shape";
/// Extension fields: the same digests for a valid file on the sender's disk that it has not loaded.
const EDITED: &str = "hb_edited";
const EDITED_SHAPE: &str = "hb_edited_shape";
/// Extension field: a reload has asked for that file.
const RELOADING: &str = "hb_reloading";
/// Extension field: see [`storage::is_superseded`].
const SUPERSEDED: &str = "hb_superseded";
/// Optional fields are omitted if they would make the message longer than this.
pub(crate) const MAX_MESSAGE: usize = 60_000;

/// This node's side of the exchange.
#[derive(Debug, Default)]
pub(crate) struct Files {
    pub removals: Removals,
    pub comparisons: Comparisons,
    pub edit: Option<Edit>,
    /// The devices whose UUIDs the master has been asked for.
    identified: Vec<String>,
    /// Counts the changes of the loaded file, of its UUIDs and of the edit.
    revision: u64,
    /// A reload is not complete, or the shapes differ.
    unsettled: bool,
}

impl Files {
    /// Call this when the groups have been given their lines.
    pub(crate) fn load(&mut self, cluster: &mut Cluster, version: Version) {
        let old = std::mem::replace(&mut cluster.file, version);
        self.list_devices(cluster);
        // A resource that could not be added is tried again, even if the file is the same.
        self.unsettled = true;
        if old.digest.is_empty() || old.digest == cluster.file.digest {
            return;
        }
        self.edit = self.edit.take().and_then(|edit| Edit::of(cluster, edit.on_disk));
        self.revision += 1;
        for peer in cluster.peers.values_mut() {
            peer.file.changed_at = cluster.clock.now();
        }
        // Their claims may have the names of the old file.
        cluster.ask_again(|peer| peer.can(Ability::SendClaims));
    }

    /// Call this when the file or the UUIDs have changed.
    pub(crate) fn list_devices(&mut self, cluster: &mut Cluster) {
        let devices = Devices::of(listed_resources(cluster), &cluster.inspection.uuids);
        if devices != cluster.devices {
            cluster.devices = devices;
            self.revision += 1;
            self.unsettled = true;
        }
        self.ask_for_uuids(cluster);
    }

    fn ask_for_uuids(&mut self, cluster: &mut Cluster) {
        let has_two_names = |resource: &&ResourceSpec| {
            (cluster.peers.values()).any(|peer| peer.file.devices.has_other_name_for(resource))
        };
        let resources = listed_resources(cluster).filter(has_two_names);
        let devices: Vec<String> = resources.filter_map(ResourceSpec::device).map(str::to_owned).collect();
        if devices != self.identified {
            self.identified.clone_from(&devices);
            cluster.task(Task::Identify { devices });
        }
    }

    pub(crate) fn set_edit(&mut self, cluster: &Cluster, on_disk: Option<EditedFile>) {
        if self.edit.as_ref().map(|edit| &edit.on_disk) != on_disk.as_ref() {
            self.edit = on_disk.and_then(|on_disk| Edit::of(cluster, on_disk));
            self.revision += 1;
            self.unsettled = true;
        }
    }

    /// The claims are sent whenever this changes.
    pub(crate) fn summary(&self, cluster: &Cluster) -> (u64, bool, Option<String>, String) {
        (
            self.revision,
            self.unsettled && storage::is_superseded(cluster),
            self.removals.field(cluster),
            storage::write(cluster, self.edit.as_ref()),
        )
    }

    pub(crate) fn is_unsettled(&self) -> bool {
        self.unsettled
    }

    pub(crate) fn unsettle(&mut self) {
        self.unsettled = true;
    }

    /// Determines whether the reload is complete.
    pub(crate) fn review(&mut self, cluster: &Cluster) {
        let is_changing = |peer: &Peer| {
            has_other_shape(cluster, peer)
                || (peer.alive && !peer.file.withheld.is_empty())
                || cluster.devices.differ(&peer.file.devices)
        };
        let is_pending = |line: &Group| line.change().is_pending() || line.held_back.is_some();
        self.unsettled = self.removals.is_pending()
            || cluster.groups.iter().any(is_pending)
            || cluster.peers.values().any(is_changing);
    }

    /// Adds the fields to a message that has [`LINES`]. `used` is the size of its other large fields.
    pub(crate) fn add_to(&self, cluster: &Cluster, message: &mut Message, used: usize) {
        self.comparisons.add_to(cluster, message);
        let mut room = MAX_MESSAGE.saturating_sub(used);
        write_version(message, (DIGEST, SHAPE), &cluster.file);
        if let Some(edit) = &self.edit {
            write_version(message, (EDITED, EDITED_SHAPE), &edit.version);
            if edit.is_requested() {
                message.set(RELOADING, "1");
            }
        }
        if let Some(keys) = self.removals.field(cluster) {
            let keys = if keys.len() <= room { keys.as_str() } else { ALL };
            room = room.saturating_sub(keys.len());
            message.set(WITHHELD, keys);
        }
        if storage::is_superseded(cluster) {
            message.set(SUPERSEDED, "1");
        }
        let devices = cluster.devices.field();
        if !devices.is_empty() && devices.len() <= room {
            room -= devices.len();
            message.set(DEVICES, devices);
        }
        let needs = storage::write(cluster, self.edit.as_ref());
        if !needs.is_empty() && needs.len() <= room {
            message.set(NEEDS, needs);
        }
    }

    /// Reads the fields of a message that has the sender's claims.
    pub(crate) fn read(&mut self, cluster: &mut Cluster, from: &NodeName, message: &Message) {
        self.comparisons.read(cluster, from, message);
        let Some(mut loaded) = read_version(message, (DIGEST, SHAPE)) else {
            return;
        };
        let Some(peer) = cluster.peers.get_mut(from) else {
            return;
        };
        let file = &mut peer.file;
        let is_new = file.loaded.digest != loaded.digest || file.loaded.shape != loaded.shape;
        if is_new {
            let lines = message.get(LINES).unwrap_or_default().split_ascii_whitespace();
            loaded.lines = lines.map(str::to_owned).collect();
            sorted::sort(&mut loaded.lines);
            // A node that is shutting down loads its edit.
            if file.edit.as_ref().is_none_or(|edit| edit.digest != loaded.digest) {
                file.needs.clear();
            }
            file.loaded = loaded;
            file.changed_at = cluster.clock.now();
        }
        file.edit = read_version(message, (EDITED, EDITED_SHAPE));
        file.is_reloading = message.get(RELOADING).is_some();
        let withheld = message.get(WITHHELD).unwrap_or_default().split_ascii_whitespace();
        file.withheld = withheld.map(str::to_owned).collect();
        let devices_have_changed = file.devices.read(message.get(DEVICES).unwrap_or_default());
        file.is_superseded = message.get(SUPERSEDED).is_some();
        let has_our_shape = file.loaded.has_shape_of(&cluster.file);
        if has_our_shape && file.edit.is_none() {
            file.needs.clear();
        }
        storage::read(message.get(NEEDS).unwrap_or_default(), &mut file.needs);
        self.unsettled |= !has_our_shape || devices_have_changed || !file.withheld.is_empty() || !file.needs.is_empty();
        let has_theirs = self.edit.as_ref().is_some_and(|edit| file.has(&edit.version));
        if is_new && !has_theirs && !file.has(&cluster.file) {
            log::error!(target: IN_STATE, "haresources: differs from the copy on node {from}; \
                run `ha_propagate haresources` on the node with the correct file");
            for line in cluster
                .peers
                .get(from)
                .map_or(Vec::new(), |peer| differences(cluster, peer))
            {
                log::error!(target: IN_STATE, "{line}");
            }
        }
        if devices_have_changed {
            self.ask_for_uuids(cluster);
        }
    }

    /// Whether a reload on any node is waiting for this node, or else for that peer, to get the new file.
    pub(crate) fn is_awaited_on(&self, cluster: &Cluster, peer: Option<&Peer>) -> bool {
        let ours = self.edit.as_ref();
        let lacks = |version: &Version| match peer {
            Some(peer) => is_live(peer) && reports_file(peer) && !peer.file.has(version),
            None => {
                !version.has_shape_of(&cluster.file) && !ours.is_some_and(|edit| version.has_shape_of(&edit.version))
            }
        };
        let reloading = cluster
            .peers
            .values()
            .filter(|other| is_live(other) && other.file.is_reloading);
        reloading.filter_map(|other| other.file.edit.as_ref()).any(lacks)
            || ours
                .zip(peer)
                .is_some_and(|(edit, peer)| edit.is_requested() && edit.awaits(peer))
    }
}

fn listed_resources(cluster: &Cluster) -> impl Iterator<Item = &ResourceSpec> {
    cluster.groups.iter().flat_map(Group::listed_resources)
}

fn write_version(message: &mut Message, (digest, shape): (&str, &str), version: &Version) {
    message.set(digest, version.digest.as_str());
    message.set(shape, version.shape.as_deref().unwrap_or_default());
}

fn read_version(message: &Message, (digest, shape): (&str, &str)) -> Option<Version> {
    Some(Version {
        digest: message.get(digest)?.to_owned(),
        shape: message.get(shape).map(str::to_owned),
        lines: Vec::new(),
    })
}

/// How the file of a peer with another shape differs from ours.
pub(crate) fn differences(cluster: &Cluster, peer: &Peer) -> Vec<String> {
    let (node, theirs) = (&peer.name, &peer.file.loaded.lines);
    let mut found = Vec::new();
    for line in cluster
        .groups
        .iter()
        .filter(|line| !line.removed)
        .map(|line| &line.spec)
    {
        if !peer.file.loaded.has_line(line) {
            let (number, text) = (line.line, line.canonical());
            found.push(format!("haresources:{number}: node {node} does not have \"{text}\""));
        }
    }
    if found.is_empty() {
        found.push(match theirs.len().saturating_sub(cluster.file.lines.len()) {
            0 => format!("haresources: node {node} has the same lines in a different order"),
            more => format!(
                "haresources: node {node} has {} than this node",
                text::count(more, "more line")
            ),
        });
    }
    found
}

/// Records for each peer whether it may have what this node has, under another name.
///
/// That cannot happen while two nodes with groups hear each other, because neither starts anything beside another shape.
pub(crate) fn note_contact(cluster: &mut Cluster, is_withdrawn: bool) {
    // A new core has not heard its peers yet, but they have not missed it unless it is late.
    if cluster.phase == Phase::Waiting && !is_withdrawn {
        return;
    }
    for peer in cluster.peers.values_mut() {
        let is_in_contact = peer.alive && peer.hears == Hears::Us && !is_withdrawn;
        let file = &mut peer.file;
        if !is_in_contact {
            file.may_overlap = true;
        } else if !file.loaded.has_shape_of(&cluster.file) {
            file.may_overlap |= cluster.groups.iter().all(Group::is_stopped);
        } else if peer.has_reported && file.withheld.is_empty() {
            file.may_overlap = false;
        }
    }
}
