//! Which files and attributes a copy to the mirror would leave behind.

use std::path::Path;

/// A link to root's files in these directories leads to a part of the system, which every node has.
const SYSTEM: [&str; 19] = [
    "/bin",
    "/boot",
    "/dev",
    "/etc",
    "/lib",
    "/lib64",
    "/proc",
    "/run",
    "/sbin",
    "/sys",
    "/tmp",
    "/usr",
    "/var/cache",
    "/var/log",
    "/var/run",
    "/var/tmp",
    "/usr/local/bin",
    "/usr/local/lib",
    "/usr/local/share",
];
/// The prefixes of the extended attributes that ext4 can store.
const STORABLE: [&str; 4] = ["user.", "trusted.", "security.", "system.posix_acl_"];
/// ext4 keeps a file's attributes in one block, which also has a header.
const ATTRIBUTE_BYTES: usize = 4096 - 36;
const ENTRY_BYTES: usize = 16;

pub fn is_in_system(path: &Path) -> bool {
    let is_local = path.starts_with("/usr/local");
    let mut directories = SYSTEM
        .iter()
        .filter(|directory| is_local == directory.starts_with("/usr/local"));
    directories.any(|directory| path.starts_with(directory))
}

/// What ext4 needs for the extended attributes of one file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Attributes {
    Fit,
    /// The feature ea_inode, which stores the values separately.
    NeedInodes,
    /// Why it cannot store them.
    Lost(String),
}

/// Takes the name of each attribute, and the length of its value.
pub fn judge_attributes(all: &[(String, usize)]) -> Attributes {
    let is_storable = |name: &str| STORABLE.iter().any(|prefix| name.starts_with(prefix));
    if let Some((name, _)) = all.iter().find(|(name, _)| !is_storable(name)) {
        return Attributes::Lost(format!("the attribute {name}"));
    }
    let names: usize = all
        .iter()
        .map(|(name, _)| ENTRY_BYTES + name.len().next_multiple_of(4))
        .sum();
    let values = all.iter().map(|(_, length)| length.next_multiple_of(4));
    // Only a value that is nearly as large as a block is certain to be stored separately.
    let (large, small): (Vec<usize>, Vec<usize>) = values.partition(|length| *length > ATTRIBUTE_BYTES - 32);
    if names + small.iter().sum::<usize>() > ATTRIBUTE_BYTES {
        Attributes::Lost(format!("its {} extended attributes", all.len()))
    } else if large.is_empty() {
        Attributes::Fit
    } else {
        Attributes::NeedInodes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_directories_of_the_system_are_on_every_node() {
        for path in [
            "/etc/ssl/private/key",
            "/usr/share/zoneinfo",
            "/usr/local/bin/python3",
            "/dev/null",
        ] {
            assert!(is_in_system(Path::new(path)), "{path}");
        }
        for path in [
            "/mnt/big/uploads",
            "/var/lib/app",
            "/usr/local/pgsql/wal",
            "/etcetera",
            "/opt/data",
        ] {
            assert!(!is_in_system(Path::new(path)), "{path}");
        }
    }

    #[test]
    fn attributes_are_kept_or_named() {
        let judge = |name: &str, length, count| judge_attributes(&vec![(name.to_owned(), length); count]);
        assert_eq!(judge("user.a", 0, 0), Attributes::Fit);
        assert_eq!(judge("security.selinux", 3000, 1), Attributes::Fit);
        assert_eq!(judge("user.DosStream", 6000, 2), Attributes::NeedInodes);
        assert!(matches!(judge("user.a", 3000, 2), Attributes::Lost(_)));
        assert!(matches!(judge("user.a", 0, 200), Attributes::Lost(_)));
        assert!(matches!(judge("system.nfs4_acl", 80, 1), Attributes::Lost(_)));
    }
}
