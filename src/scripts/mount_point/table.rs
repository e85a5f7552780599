//! A mount table, and the paths under which it shows a given directory.

use std::path::{Path, PathBuf};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Mount {
    pub id: u64,
    /// What is mounted.
    pub source: Location,
    pub point: PathBuf,
    /// The device or the ZFS dataset, unless it is a network or virtual file system.
    pub disk: Option<String>,
}

/// A directory or a file, independent of any mount.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Location {
    /// `MAJOR:MINOR`
    device: String,
    /// The path from the root of the file system.
    path: PathBuf,
}

/// Parses /proc/PID/mountinfo.
pub fn parse(text: &str) -> Vec<Mount> {
    let mount = |line: &str| match line.split(' ').collect::<Vec<_>>()[..] {
        [id, _, device, root, point, ..] => Some(Mount {
            id: id.parse().ok()?,
            source: Location {
                device: device.to_owned(),
                path: unescape(root),
            },
            point: unescape(point),
            disk: disk(line),
        }),
        _ => None,
    };
    text.lines().filter_map(mount).collect()
}

fn disk(line: &str) -> Option<String> {
    let mut words = line.split_once(" - ")?.1.split(' ');
    let (kind, source) = (words.next()?, words.next()?);
    (source.starts_with("/dev/") || kind == "zfs").then(|| source.to_owned())
}

/// Decodes a path in a mount table or in fstab.
pub fn unescape(field: &str) -> PathBuf {
    let escapes = [("\\040", " "), ("\\011", "\t"), ("\\012", "\n"), ("\\134", "\\")];
    let replace = |text: String, (escape, character)| text.replace(escape, character);
    escapes.into_iter().fold(field.to_owned(), replace).into()
}

impl Mount {
    /// The location of a path below the mount point.
    pub fn locate(&self, path: &Path) -> Option<Location> {
        Some(Location {
            device: self.source.device.clone(),
            path: self.source.path.join(path.strip_prefix(&self.point).ok()?),
        })
    }

    /// Whether this is a bind mount of the directory, or of something in it.
    pub fn is_from(&self, directory: &Location) -> bool {
        self.source.device == directory.device && self.source.path.starts_with(&directory.path)
    }

    /// The path under which this mount shows the directory, or a part of it.
    pub fn view_of(&self, directory: &Location) -> Option<PathBuf> {
        if self.is_from(directory) {
            return Some(self.point.clone());
        }
        let rest = directory.path.strip_prefix(&self.source.path).ok()?;
        (self.source.device == directory.device).then(|| self.point.join(rest))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_is_found_through_bind_mounts_but_not_by_its_name() {
        let host = &parse("20 1 8:2 / /srv rw - ext4 /dev/sda2 rw")[0];
        let directory = host.locate(Path::new("/srv/my data")).unwrap();
        #[rustfmt::skip]
        let table = [
            // device, root, mount point           view                    is from the directory
            (r"8:2 / /srv",                        Some("/srv/my data"),   false),
            (r"8:2 / /host",                       Some("/host/my data"),  false),
            (r"8:2 /my\040data /var/lib/mysql",    Some("/var/lib/mysql"), true),
            (r"8:2 /my\040data/users /export",     Some("/export"),        true),
            (r"8:2 /my\040data.original /mnt",     None,                   false),
            (r"147:0 / /srv/my\040data",           None,                   false),
            (r"0:50 / /",                          None,                   false),
        ];
        for (fields, view, is_from) in table {
            let mount = &parse(&format!("30 1 {fields} rw - ext4 x rw"))[0];
            assert_eq!(mount.view_of(&directory), view.map(PathBuf::from), "{fields}");
            assert_eq!(mount.is_from(&directory), is_from, "{fields}");
        }
    }
}
