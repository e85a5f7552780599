//! Which resource belongs to which group on a node.
//!
//! Claims name groups by their keys. That is enough while all nodes have the same haresources. While the files differ, the
//! same resource can belong to different groups, so the nodes also exchange their layouts.

use super::group::Group;
use crc::{CRC_32_ISO_HDLC, Crc};
use ha_base::ids::ResourceName;
use ha_base::sorted::{Map, Set};
use ha_conf::ResourceSpec;
use std::fmt::{self, Write};

/// What must not run twice: an IP address however it is written, or else a script with its arguments. It is a checksum,
/// because arguments can be long and can contain passwords.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct ResourceId(u32);

impl ResourceId {
    pub fn of(resource: &ResourceSpec) -> Self {
        match resource.address() {
            Some(ip) => Self::of_text(&ip.to_string()),
            None => Self::of_text(resource.name.as_str()),
        }
    }

    /// The same for any options.
    pub fn of_instance(resource: &ResourceSpec) -> Self {
        Self::of_text(&resource.instance())
    }

    fn of_text(text: &str) -> Self {
        const CRC: Crc<u32> = Crc::<u32>::new(&CRC_32_ISO_HDLC);
        Self(CRC.checksum(text.as_bytes()))
    }

    pub fn parse(word: &str) -> Option<Self> {
        u32::from_str_radix(word, 16).ok().map(Self)
    }

    /// Reads a list that is separated by spaces.
    pub fn read_all(text: &str) -> Set<Self> {
        text.split_ascii_whitespace().filter_map(Self::parse).collect()
    }
}

impl fmt::Display for ResourceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:x}", self.0)
    }
}

/// For each resource, the keys of its groups.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Members(Map<ResourceId, Set<ResourceName>>);

impl Members {
    pub fn groups_of(&self, id: ResourceId) -> impl Iterator<Item = &ResourceName> {
        self.0.get(&id).into_iter().flatten()
    }

    pub fn contains(&self, id: ResourceId, key: &ResourceName) -> bool {
        self.0.get(&id).is_some_and(|keys| keys.contains(key))
    }

    pub fn has(&self, id: ResourceId) -> bool {
        self.0.contains_key(&id)
    }

    pub fn ids(&self) -> impl Iterator<Item = ResourceId> {
        self.0.keys().copied()
    }

    /// The groups that have a resource which `other` lacks.
    pub fn groups_beyond<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = &'a ResourceName> {
        self.0
            .iter()
            .filter(|(id, _)| !other.has(**id))
            .flat_map(|(_, keys)| keys)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn insert(&mut self, id: ResourceId, key: &ResourceName) {
        self.0.entry(id).or_default().insert(key.clone());
    }

    /// Appends ` SIGNKEY ID,ID,...` for each group.
    fn write(&self, sign: char, out: &mut String) {
        let mut by_key: Map<&ResourceName, Vec<String>> = Map::new();
        for (id, keys) in &self.0 {
            for key in keys {
                by_key.entry(key).or_default().push(id.to_string());
            }
        }
        for (key, ids) in by_key {
            let _ = write!(out, " {sign}{key} {}", ids.join(","));
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Layout {
    /// The groups as haresources defines them.
    pub listed: Members,
    /// Resources that may still be running in a group from which a reload has removed them.
    pub outgoing: Members,
}

impl Layout {
    pub fn of(groups: &[Group]) -> Self {
        let mut layout = Self::default();
        for group in groups {
            for resource in group.listed_resources() {
                layout.listed.insert(ResourceId::of(resource), group.key());
            }
            for resource in group.change().outgoing() {
                layout.outgoing.insert(ResourceId::of(resource), group.key());
            }
        }
        layout
    }

    /// `+KEY ID,ID,...` for each listed group, and `-KEY ID,ID,...` for outgoing resources.
    pub fn write(&self) -> String {
        let mut text = String::new();
        self.listed.write('+', &mut text);
        self.outgoing.write('-', &mut text);
        text.trim_start().to_owned()
    }

    pub fn read(text: &str) -> Option<Self> {
        let mut layout = Self::default();
        let words: Vec<&str> = text.split_ascii_whitespace().collect();
        for pair in words.chunks(2) {
            let [key, ids] = pair else { return None };
            let (members, key) = match key.split_at_checked(1)? {
                ("+", key) => (&mut layout.listed, key),
                ("-", key) => (&mut layout.outgoing, key),
                _ => return None,
            };
            let key = key.parse().ok()?;
            for id in ids.split(',') {
                members.insert(ResourceId::parse(id)?, &key);
            }
        }
        Some(layout)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ha_base::time::Instant;
    use proptest::prelude::*;

    fn groups(text: &str) -> Vec<Group> {
        let file = ha_conf::haresources::parse("haresources".as_ref(), text, &[])
            .value
            .unwrap();
        file.groups
            .into_iter()
            .map(|spec| Group::new(spec, Instant::default()))
            .collect()
    }

    #[test]
    fn a_layout_is_read_as_it_was_written() {
        let mut layout = Layout::of(&groups("a 10.0.0.1 web db\nb 10.0.0.2 web\n"));
        layout.outgoing.insert(ResourceId(7), &"mail".parse().unwrap());
        assert_eq!(Layout::read(&layout.write()), Some(layout));
        assert_eq!(Layout::read(""), Some(Layout::default()));
        for bad in ["+a", "a 1", "+ 1", "+a 1,", "+a xyz", "\u{e4} 1"] {
            assert_eq!(Layout::read(bad), None, "{bad}");
        }
    }

    #[test]
    fn an_address_is_the_same_resource_however_it_is_written() {
        let id = |word: &str| ResourceId::of(&groups(&format!("a {word}\n"))[0].spec.resources[0]);
        for word in ["10.0.0.1/16", "IPaddr2::10.0.0.1/24/eth1", "OCF::IPaddr2::ip=10.0.0.1"] {
            assert_eq!(id(word), id("10.0.0.1"), "{word}");
        }
        assert_ne!(id("10.0.0.2"), id("10.0.0.1"));
        assert_ne!(id("drbddisk::r0"), id("drbddisk::r1"));
    }

    proptest! {
        #[test]
        fn any_text_is_read_without_panic(text in ".*") {
            let _ = Layout::read(&text);
        }
    }
}
