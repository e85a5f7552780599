//! What hb_setup does with the two disks, or why it does nothing.

use super::contents::{Contents, usable_bytes};
use super::definition::{self, Definition, End};
use super::facts::{Directory, Owner, Saved, Storage};
use super::{MIB, size};

/// ext4 needs this much for its journal and tables, beyond a share of the data.
const OVERHEAD: u64 = 32 * MIB;

#[derive(Clone, Debug, Default)]
pub struct Node {
    pub name: String,
    pub storage: Storage,
    /// Its resource file.
    pub saved: Option<String>,
    /// Its addresses. DRBD gets the first.
    pub ips: Vec<String>,
    /// Its haresources has the mirror, which may therefore have been in service.
    pub is_configured: bool,
    /// heartbeat is running, and manages one of the services.
    pub may_start_services: bool,
    /// The IDs that it has for the owners of the other node's files.
    pub ids: Vec<Owner>,
}

#[derive(Debug)]
pub struct Situation<'a> {
    /// The first has the original data.
    pub nodes: &'a [Node; 2],
    pub definition: &'a Definition,
    pub device: &'a str,
    pub is_forced: bool,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Plan {
    /// The resource file of each node.
    pub texts: [String; 2],
    /// The size of the file system, if the first node has to make it and copy its data.
    pub file_system_bytes: Option<u64>,
}

/// The existing mirror for a directory. The nodes must agree on it.
pub fn find(saved: &[&[Saved]], mount: &str) -> Result<Option<Definition>, String> {
    let all = saved
        .iter()
        .flat_map(|files| files.iter().filter_map(Definition::parse));
    let mut all = all.filter(|definition| definition.mount == mount);
    let Some(first) = all.next() else { return Ok(None) };
    match all.find(|other| other.uuid != first.uuid || other.number != first.number) {
        Some(other) => Err(format!(
            "the nodes have different mirrors for {mount}; remove {} from the node whose disk is to be replaced",
            definition::path(other.number)
        )),
        None => Ok(Some(first)),
    }
}

impl Situation<'_> {
    pub fn plan(&self) -> Result<Plan, Vec<String>> {
        let mut faults = Vec::new();
        for node in self.nodes {
            faults.extend(node.storage.faults.iter().map(|why| format!("{}: {why}", node.name)));
        }
        if !faults.is_empty() {
            return Err(faults);
        }
        if self.nodes[0].storage.is_version_9 != self.nodes[1].storage.is_version_9 {
            faults.push("only one node has DRBD 9; install the same kernel module on both".to_owned());
        }
        let is_unused = |node: &Node| matches!(node.storage.disk.contents, Contents::Blank | Contents::Prepared);
        let needs_copy = self.nodes.iter().all(is_unused);
        if needs_copy {
            faults.extend(self.faults_of_copy());
        } else {
            faults.extend(self.faults_of_repetition());
        }
        for (node, other) in self.pairs() {
            let has_data = if needs_copy {
                node.name == self.nodes[0].name
            } else if self.is_served() {
                node.storage.directory.is_mirror
            } else {
                node.storage.disk.contents == Contents::Complete
            };
            if has_data {
                faults.extend(differing_ids(node, other));
            }
        }
        match self.texts() {
            Ok(texts) if faults.is_empty() => Ok(Plan {
                texts,
                file_system_bytes: needs_copy.then(|| self.file_system_bytes()),
            }),
            Ok(_) => Err(faults),
            Err(why) => Err([faults, vec![why]].concat()),
        }
    }

    fn pairs(&self) -> [(&Node, &Node); 2] {
        let [first, second] = self.nodes;
        [(first, second), (second, first)]
    }

    fn is_served(&self) -> bool {
        self.nodes.iter().any(|node| node.storage.directory.is_mirror)
    }

    /// The margin allows for differences between the versions of DRBD.
    fn file_system_bytes(&self) -> u64 {
        let [first, second] = self.nodes.each_ref().map(|node| usable_bytes(node.storage.disk.bytes));
        (first.min(second) / MIB).saturating_sub(1) * MIB
    }

    fn faults_of_copy(&self) -> Vec<String> {
        let [source, other] = self.nodes;
        let mount = &self.definition.mount;
        if let Some(node) = self.nodes.iter().find(|node| node.is_configured) {
            return vec![format!(
                "{}: haresources already uses {}, so the original in {mount} may be old, but neither {} has valid metadata; \
                 look for the current data first, and then see \"Starting again\" in hb_setup(8)",
                node.name,
                self.definition.name(),
                self.device
            )];
        }
        let mut faults = Vec::new();
        for node in self.nodes.iter().filter(|node| node.may_start_services) {
            faults.push(format!(
                "{}: heartbeat could start the services during the copy; remove them from haresources and run \
                 ha_propagate, or stop heartbeat on both nodes",
                node.name
            ));
        }
        let Directory { exists, usage, .. } = &source.storage.directory;
        if !exists {
            faults.push(format!(
                "{}: {mount} does not exist; correct --mount, or create it",
                source.name
            ));
        }
        if let Some(aside) = source.storage.directory.asides.last()
            && !source.storage.directory.has_originals
        {
            faults.push(format!(
                "{}: {mount} is empty, because its files have been moved to {aside}; put the data back, or if you want an \
                 empty mirror, rename that directory",
                source.name
            ));
        }
        if !usage.is_inside && !usage.outside.is_empty() {
            faults.push(format!(
                "{}: the services keep their data in {}, not in {mount}; correct --mount, or if you mean it, stop them first",
                source.name,
                usage.outside.join(", ")
            ));
        }
        let bytes = source.storage.directory.bytes;
        let needed = bytes + bytes / 8 + OVERHEAD;
        if self.file_system_bytes() < needed {
            faults.push(format!(
                "{} has room for {}, but {mount} on {} needs {}; use larger disks",
                self.device,
                size(self.file_system_bytes()),
                source.name,
                size(needed)
            ));
        }
        if other.storage.directory.bytes > 2 * bytes {
            faults.push(format!(
                "{mount} would be copied from {}, where it has {}, but it has {} on {}; name that node first, or move its \
                 files away",
                source.name,
                size(bytes),
                size(other.storage.directory.bytes),
                other.name
            ));
        }
        for link in &source.storage.directory.outward_links {
            faults.push(format!(
                "{}: {link} is a link to data that would not be mirrored; move that data into {mount}, or remove the \
                 link",
                source.name
            ));
        }
        let uncopyable = source.storage.directory.uncopyable.iter();
        faults.extend(uncopyable.map(|why| format!("{}: {why}", source.name)));
        faults
    }

    fn faults_of_repetition(&self) -> Vec<String> {
        let name = self.definition.name();
        let is_complete = |node: &Node| node.storage.disk.contents == Contents::Complete;
        if !self.nodes.iter().any(is_complete) {
            return vec![format!(
                "neither disk has a complete copy of {name}; bring back the disk from which it was being synchronized, or \
                 see \"Starting again\" in hb_setup(8)"
            )];
        }
        let mut faults = Vec::new();
        for (node, other) in self.pairs() {
            if node.storage.disk.contents == Contents::Blank {
                faults.extend(self.fault_of_replacement(node, other));
            }
            if !self.is_served()
                && let Some(record) = &node.storage.directory.stale_record
            {
                faults.push(format!(
                    "{}: {} has changed since the mirror was made, and the mirror lacks those changes; to put them aside, \
                     delete {record}; to serve them, see \"Starting again\" in hb_setup(8)",
                    node.name, self.definition.mount
                ));
            }
        }
        faults
    }

    /// DRBD would synchronize a new disk from any other, however old.
    fn fault_of_replacement(&self, new: &Node, survivor: &Node) -> Option<String> {
        let name = self.definition.name();
        if !survivor.storage.replica.as_ref().is_some_and(|replica| replica.alone) {
            return Some(format!(
                "{}: {name} may lack writes that only the former disk of {} had; let the service start there first, if \
                 necessary with drbdctl accept-loss {name}",
                survivor.name, new.name
            ));
        }
        let missing = (survivor.storage.disk.mirrored_bytes).saturating_sub(usable_bytes(new.storage.disk.bytes));
        if missing > 0 {
            return Some(format!(
                "{}: {} is {} too small for {name}; use a larger disk",
                new.name,
                self.device,
                size(missing)
            ));
        }
        None
    }

    /// The IDs that the disks have recorded, in which a complete disk has the last word.
    fn node_ids(&self) -> [Option<u64>; 2] {
        if !self.nodes[0].storage.is_version_9 {
            return [None, None];
        }
        let recorded = (0..2).filter(|i| self.nodes[*i].storage.disk.node_id.is_some());
        let leader = recorded.max_by_key(|i| self.nodes[*i].storage.disk.contents == Contents::Complete);
        let leader = leader.unwrap_or(0);
        let id = self.nodes[leader].storage.disk.node_id.unwrap_or(0);
        [0, 1].map(|i| Some(if i == leader { id } else { u64::from(id == 0) }))
    }

    /// An existing file is kept with any edits, as long as it describes these nodes and disks.
    fn texts(&self) -> Result<[String; 2], String> {
        let usable = self.nodes.each_ref().map(|node| {
            let has_node = |text: &str, node: &Node| {
                let mut ips = node.ips.iter();
                ips.any(|ip| self.definition.has_end(text, &node.storage.host_name, ip))
            };
            node.saved.as_ref().filter(|text| {
                !node.storage.is_file_rejected
                    && definition::has_disk(text, self.device)
                    && self.nodes.iter().all(|node| has_node(text, node))
            })
        });
        if !self.is_forced && (0..2).any(|i| self.nodes[i].saved.is_some() && usable[i].is_none()) {
            return Err(format!(
                "{} is invalid, or has other nodes, addresses or disks; correct it, or replace it with --force",
                definition::path(self.definition.number)
            ));
        }
        let ids = self.node_ids();
        let ends = [0, 1].map(|i| End {
            host: &self.nodes[i].storage.host_name,
            ip: &self.nodes[i].ips[0],
            id: ids[i],
        });
        let new = self
            .definition
            .text(self.device, &ends, self.nodes[0].storage.is_version_9);
        Ok([0, 1].map(|i| usable[i].or(usable[1 - i]).unwrap_or(&new).clone()))
    }
}

fn differing_ids(holder: &Node, other: &Node) -> Vec<String> {
    let mut faults = Vec::new();
    for (owner, found) in holder.storage.directory.owners.iter().zip(&other.ids) {
        if owner.id == found.id {
            continue;
        }
        let (kind, tool) = if owner.is_group {
            ("group", "groupmod")
        } else {
            ("user", "usermod")
        };
        let wanted = owner.id.unwrap_or_default();
        let remedy = match found.id {
            Some(id) => format!("not {id}; change it with {tool}, and give its files the new ID"),
            None => "but does not exist; create it".to_owned(),
        };
        faults.push(format!(
            "{}: the {kind} {} needs the ID {wanted} as on {}, {remedy}",
            other.name, owner.name, holder.name
        ));
    }
    faults
}
