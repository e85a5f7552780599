//! The devices of the file systems in haresources. A device may have another name on each node, but a node that has missed a
//! change of device would serve old data. Two names therefore count as one device only if both nodes have read the same UUID
//! from them. A disk is read only while the names differ.

use super::inspection::Uuid;
use super::say::words;
use ha_base::sorted::Map;
use ha_base::text::digest;
use ha_conf::ResourceSpec;

/// Extension field: `DIRECTORY DEVICE UUID` for each file system, all as digests.
pub(crate) const DEVICES: &str = "hb_devices";
const UNKNOWN: &str = "-";

/// A directory and the name of its device.
type Mount = (String, String);

/// The file systems of one node, each with its UUID.
#[derive(PartialEq, Eq, Debug, Default)]
pub struct Devices(Map<Mount, Option<String>>);

fn mount(resource: &ResourceSpec) -> Option<Mount> {
    resource.directory()?;
    let name = resource.device().unwrap_or(resource.name.as_str());
    Some((digest(&resource.identity()), digest(name)))
}

impl Devices {
    pub fn of<'a>(resources: impl Iterator<Item = &'a ResourceSpec>, uuids: &[Uuid]) -> Self {
        let entry = |resource: &ResourceSpec| {
            let found = uuids.iter().find(|found| resource.device() == Some(&found.device));
            Some((mount(resource)?, found.map(|found| digest(&found.uuid))))
        };
        Self(resources.filter_map(entry).collect())
    }

    /// The value of [`DEVICES`].
    pub fn field(&self) -> String {
        let entries = self.0.iter();
        words(entries.flat_map(|((directory, name), uuid)| [directory, name, uuid.as_deref().unwrap_or(UNKNOWN)]))
    }

    /// Takes a peer's field, and returns true if anything has changed. The UUID of a disk that the peer can no longer read is
    /// kept, because that is when it is needed.
    pub fn read(&mut self, field: &str) -> bool {
        let words: Vec<&str> = field.split_ascii_whitespace().collect();
        let entry = |words: &[&str]| {
            let mount = (words[0].to_owned(), words[1].to_owned());
            let uuid = (words[2] != UNKNOWN).then(|| words[2].to_owned());
            let uuid = uuid.or_else(|| self.0.get(&mount)?.clone());
            (mount, uuid)
        };
        let new = Self(words.chunks_exact(3).map(entry).collect());
        std::mem::replace(self, new) != *self
    }

    /// The UUIDs of the devices that this list has for the directory, unless one of them has the same name.
    fn other_names(&self, mount: &Mount) -> Vec<&Option<String>> {
        if self.0.contains_key(mount) {
            return Vec::new();
        }
        let others = self.0.iter().filter(|((directory, _), _)| *directory == mount.0);
        others.map(|(_, uuid)| uuid).collect()
    }

    pub fn has_other_name_for(&self, resource: &ResourceSpec) -> bool {
        mount(resource).is_some_and(|mount| !self.other_names(&mount).is_empty())
    }

    fn differs(&self, theirs: &Self, mount: &Mount) -> bool {
        let others = theirs.other_names(mount);
        let ours = self.0.get(mount).filter(|uuid| uuid.is_some());
        !others.is_empty() && !ours.is_some_and(|uuid| others.contains(&uuid))
    }

    /// Whether one of our resources may be another file system than the peer has for its directory.
    pub fn differs_for(&self, theirs: &Self, resource: &ResourceSpec) -> bool {
        mount(resource).is_some_and(|mount| self.differs(theirs, &mount))
    }

    /// Whether any of them may be.
    pub fn differ(&self, theirs: &Self) -> bool {
        self.0.keys().any(|mount| self.differs(theirs, mount))
    }
}
