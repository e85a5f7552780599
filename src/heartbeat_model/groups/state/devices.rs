//! The devices of the file systems in haresources. A device may have another name on each node, but a node that has missed a
//! change of device would serve old data. Two names therefore count as one device only if both nodes have read the same UUID
//! from them. A disk is read only while the names differ.

use super::inspection;
use ha_base::sorted::Map;
use ha_base::text::digest;
use ha_conf::ResourceSpec;

/// Extension field: `DIRECTORY DEVICE UUID` for each file system, all as digests.
pub(crate) const DEVICES: &str = "hb_devices";
const UNREAD: &str = "?";
const UNREADABLE: &str = "-";

/// A directory and the name of its device.
type Mount = (String, String);

#[derive(Clone, PartialEq, Eq, Debug)]
enum Uuid {
    Unread,
    Unreadable,
    Known(String),
}

/// How a device compares with a peer's for the same directory, from best to worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Likeness {
    Same,
    /// One of them cannot be read.
    Unknown,
    /// One of them is about to be read.
    Pending,
    Different,
}

/// The file systems of one node.
#[derive(PartialEq, Eq, Debug, Default)]
pub struct Devices(Map<Mount, Uuid>);

fn mount(resource: &ResourceSpec) -> Option<Mount> {
    resource.directory()?;
    let name = resource.device().unwrap_or(resource.name.as_str());
    Some((digest(&resource.identity()), digest(name)))
}

impl Devices {
    pub fn of<'a>(resources: impl Iterator<Item = &'a ResourceSpec>, uuids: &[inspection::Uuid]) -> Self {
        let entry = |resource: &ResourceSpec| {
            let uuid = match uuids.iter().find(|found| resource.device() == Some(&found.device)) {
                Some(found) if !found.uuid.is_empty() => Uuid::Known(digest(&found.uuid)),
                None if resource.device().is_some() => Uuid::Unread,
                Some(_) | None => Uuid::Unreadable,
            };
            Some((mount(resource)?, uuid))
        };
        Self(resources.filter_map(entry).collect())
    }

    /// The value of [`DEVICES`].
    pub fn field(&self) -> String {
        let entry = |((directory, name), uuid): (&Mount, &Uuid)| match uuid {
            Uuid::Unread => format!("{directory} {name} {UNREAD}"),
            Uuid::Unreadable => format!("{directory} {name} {UNREADABLE}"),
            Uuid::Known(uuid) => format!("{directory} {name} {uuid}"),
        };
        self.0.iter().map(entry).collect::<Vec<_>>().join(" ")
    }

    /// Takes a peer's field, and returns true if anything has changed. The UUID of a disk that the peer can no longer read is
    /// kept, because that is when it is needed.
    pub fn read(&mut self, field: &str) -> bool {
        let words: Vec<&str> = field.split_ascii_whitespace().collect();
        let entry = |words: &[&str]| {
            let mount = (words[0].to_owned(), words[1].to_owned());
            let uuid = match (words[2], self.0.get(&mount)) {
                (UNREAD | UNREADABLE, Some(known @ Uuid::Known(_))) => known.clone(),
                (UNREAD, _) => Uuid::Unread,
                (UNREADABLE, _) => Uuid::Unreadable,
                (uuid, _) => Uuid::Known(uuid.to_owned()),
            };
            (mount, uuid)
        };
        let new = Self(words.chunks_exact(3).map(entry).collect());
        std::mem::replace(self, new) != *self
    }

    /// The UUIDs of the devices that this list has for the directory, unless one of them has the same name.
    fn other_names(&self, mount: &Mount) -> Vec<&Uuid> {
        if self.0.contains_key(mount) {
            return Vec::new();
        }
        let others = self.0.iter().filter(|((directory, _), _)| *directory == mount.0);
        others.map(|(_, uuid)| uuid).collect()
    }

    pub fn has_other_name_for(&self, resource: &ResourceSpec) -> bool {
        mount(resource).is_some_and(|mount| !self.other_names(&mount).is_empty())
    }

    fn compare_mount(&self, theirs: &Self, mount: &Mount) -> Likeness {
        let with = |their: &Uuid| match (self.0.get(mount).unwrap_or(&Uuid::Unread), their) {
            (Uuid::Known(our), Uuid::Known(their)) if our == their => Likeness::Same,
            (Uuid::Known(_), Uuid::Known(_)) => Likeness::Different,
            (Uuid::Unreadable, _) | (_, Uuid::Unreadable) => Likeness::Unknown,
            (Uuid::Unread, _) | (_, Uuid::Unread) => Likeness::Pending,
        };
        let all = theirs.other_names(mount).into_iter().map(with);
        all.min().unwrap_or(Likeness::Same)
    }

    pub fn compare(&self, theirs: &Self, resource: &ResourceSpec) -> Likeness {
        mount(resource).map_or(Likeness::Same, |mount| self.compare_mount(theirs, &mount))
    }

    /// Whether any of our devices may hold another file system than the peer's.
    pub fn differ(&self, theirs: &Self) -> bool {
        (self.0.keys()).any(|mount| self.compare_mount(theirs, mount) != Likeness::Same)
    }
}
