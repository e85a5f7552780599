//! The *shape* of haresources: what has to be the same on all nodes. A device or an interface may have another name on each.

use super::{AddressFields, GroupSpec, Haresources, ResourceSpec, hex};
use ha_base::sorted::{self, Map};
use sha1::{Digest, Sha1};

impl ResourceSpec {
    /// What this provides: an IP address, a mounted directory, or else whatever the script does with these arguments.
    pub fn identity(&self) -> String {
        if let Some(ip) = self.address() {
            return ip.to_string();
        }
        match self.directory().filter(|directory| directory.starts_with('/')) {
            Some(directory) => format!("{}/", directory.trim_end_matches('/')),
            None => self.name.to_string(),
        }
    }

    /// Whether `other` provides the same, but names another device or interface.
    pub fn has_other_device(&self, other: &Self) -> bool {
        let interface = |resource: &Self| Some(AddressFields::of(resource.args.first()?).device()?.to_owned());
        match self.address() {
            _ if self.identity() != other.identity() => false,
            Some(_) => interface(other).is_some() && interface(self) != interface(other),
            None => self.instance() != other.instance(),
        }
    }
}

/// What identifies each line on all nodes. That is the identity of its first resource, unless another line begins with the
/// same.
pub fn line_identities<'a>(lines: impl Iterator<Item = &'a GroupSpec>) -> Vec<String> {
    let lines: Vec<(&GroupSpec, String)> = lines.map(|line| (line, line.resources[0].identity())).collect();
    let mut counts: Map<&str, usize> = Map::new();
    for (_, identity) in &lines {
        *counts.entry(identity).or_default() += 1;
    }
    let unique = |(line, identity): &(&GroupSpec, String)| match counts.get(identity.as_str()) {
        Some(1) => identity.clone(),
        _ => line.key().to_string(),
    };
    lines.iter().map(unique).collect()
}

/// A digest of the shape. The order of two lines matters only if they prefer the same node.
pub fn shape(file: &Haresources) -> String {
    let mut lines: Vec<(&GroupSpec, String)> = file.groups.iter().zip(line_identities(file.groups.iter())).collect();
    sorted::sort_by_key(&mut lines, |(line, _)| (line.node.clone(), line.line));
    let mut sha = Sha1::new();
    for (line, first) in lines {
        let others: Vec<String> = line.resources[1..].iter().map(ResourceSpec::identity).collect();
        sha.update(format!("{} {first} {}\n", line.node, others.join(" ")));
    }
    hex(&sha.finalize()[..8])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::haresources::parse;

    #[test]
    fn only_the_names_of_devices_and_interfaces_and_the_order_of_families_may_differ() {
        #[rustfmt::skip]
        let table = [
            ("a 10.0.0.1/24/eth0 web",                 "a IPaddr2::10.0.0.1/24/em1 web",        true),
            ("a Filesystem::/dev/sdb::/d::ext4 db",    "a Filesystem::/dev/sdc::/d/::ext4 db",  true),
            ("a web, b db",                            "b db, a web",                           true),
            ("a web, a db",                            "a db, a web",                           false),
            ("a web",                                  "b web",                                 false),
            ("a web db",                               "a web, a db",                           false),
            ("a 10.0.0.1 web",                         "a 10.0.0.2 web",                        false),
            ("a ip Filesystem::/dev/sdb::/d",          "a ip Filesystem::/dev/sdb::/e",         false),
            ("a ip drbddisk::r0",                      "a ip drbddisk::r1",                     false),
            ("a Filesystem::x::/d, b Filesystem::y::/d", "a Filesystem::y::/d, b Filesystem::x::/d", false),
        ];
        for (one, other, is_same) in table {
            let of = |text: &str| shape(&parse("f".as_ref(), &text.replace(", ", "\n"), &[]).value.unwrap());
            assert_eq!(of(one) == of(other), is_same, "{one}; {other}");
        }
    }
}
