//! Examines the directory on which the mirror is mounted, and the original files in it.

use super::processes;
use crate::agent::progress::Progress;
use crate::agent::store::at;
use crate::mirror::definition::Definition;
use crate::mirror::facts::{Directory, Order, Owner};
use ha_base::{paths, text};
use ha_sys::files;
use std::collections::{BTreeSet, HashSet};
use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

const MAX_SHOWN_LINKS: usize = 5;

pub fn examine(order: &Order) -> Result<Directory, String> {
    let mount = &order.mount;
    let root = real_path(mount);
    if root.exists() && !root.is_dir() {
        return Err(format!("{mount} is not a directory"));
    }
    let needed = [paths::config(), paths::state(), paths::lib(), paths::run()];
    if let Some(path) = needed.iter().find(|path| path.starts_with(&root)) {
        return Err(format!(
            "{mount} contains {}, which each node needs; specify the service's own directory",
            path.display()
        ));
    }
    let is_mirror = is_mirror_mounted(order, &root)?;
    let listing = Listing::of(mount, &mut Progress::new())?;
    let record = order.definition.as_ref().map(record_path);
    let is_stale = |record: &PathBuf| fs::read_to_string(record).is_ok_and(|old| old != listing.fingerprint.line());
    let stale_record = record.filter(|record| !is_mirror && listing.bytes > 0 && is_stale(record));
    Ok(Directory {
        exists: root.exists(),
        is_mirror,
        usage: processes::usage(&order.services, &root),
        bytes: listing.bytes,
        owners: listing.owners(),
        outward_links: listing.outward_links,
        stale_record: stale_record.map(|path| path.display().to_string()),
    })
}

pub fn real_path(directory: &str) -> PathBuf {
    fs::canonicalize(directory).unwrap_or_else(|_| directory.into())
}

/// The entries of a file like fstab. Each has at least a source and a mount point.
pub fn table(path: &str) -> Vec<Vec<String>> {
    let text = ha_conf::saved::decode(&fs::read(path).unwrap_or_default());
    let entries = ha_heartbeat::check::edits::statements(&text).filter(|words| words.len() > 1);
    entries
        .map(|words| words.into_iter().map(str::to_owned).collect())
        .collect()
}

/// Fails if anything else is mounted on or below the directory, now or at boot.
fn is_mirror_mounted(order: &Order, root: &Path) -> Result<bool, String> {
    let is_inside = |entry: &Vec<String>| Path::new(&entry[1]).starts_with(root) || entry[1] == order.mount;
    let device = order.definition.as_ref().map(Definition::device);
    let mounted: Vec<_> = table("/proc/self/mounts").into_iter().filter(is_inside).collect();
    if mounted.iter().any(|entry| Some(&entry[0]) == device.as_ref()) {
        return Ok(true);
    }
    let at_boot = table("/etc/fstab").into_iter().filter(is_inside);
    match mounted.into_iter().chain(at_boot).next() {
        Some(entry) => Err(format!(
            "{} is a mount point; unmount it, remove it from /etc/fstab, and put its files in its place",
            entry[1]
        )),
        None => Ok(false),
    }
}

/// Changes when a file is written, added or removed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Fingerprint {
    entries: u64,
    /// The sum of the modification times in nanoseconds, and of the lengths.
    sum: u64,
}

impl Fingerprint {
    fn add(&mut self, about: &Metadata) {
        let time = (about.mtime() as u64).wrapping_mul(1_000_000_000);
        self.entries += 1;
        for term in [time, about.mtime_nsec() as u64, about.len()] {
            self.sum = self.sum.wrapping_add(term);
        }
    }

    fn line(self) -> String {
        format!("{} {}\n", self.entries, self.sum)
    }
}

#[derive(Debug, Default)]
pub struct Listing {
    pub bytes: u64,
    pub fingerprint: Fingerprint,
    users: BTreeSet<u32>,
    groups: BTreeSet<u32>,
    outward_links: Vec<String>,
    /// The inodes with several names that have been counted.
    linked: HashSet<u64>,
}

impl Listing {
    /// A missing directory is empty, and files may disappear meanwhile.
    pub fn of(directory: &str, progress: &mut Progress) -> Result<Self, String> {
        let root = real_path(directory);
        let mut listing = Self::default();
        let mut pending = vec![root.clone()];
        while let Some(path) = pending.pop() {
            progress.report(|| format!("examined {} in {directory}", text::count(listing.entries(), "file")))?;
            match listing.add(&root, &path) {
                Ok(children) => pending.extend(children),
                Err(e) if e.kind() == io::ErrorKind::NotFound => {}
                Err(e) => return Err(at(&path)(e)),
            }
        }
        Ok(listing)
    }

    fn entries(&self) -> usize {
        self.fingerprint.entries as usize
    }

    /// Returns the entries of a directory.
    fn add(&mut self, root: &Path, path: &Path) -> io::Result<Vec<PathBuf>> {
        let about = fs::symlink_metadata(path)?;
        self.fingerprint.add(&about);
        self.users.insert(about.uid());
        self.groups.insert(about.gid());
        if about.is_dir() {
            return fs::read_dir(path)?.map(|entry| Ok(entry?.path())).collect();
        }
        if about.nlink() == 1 || self.linked.insert(about.ino()) {
            self.bytes += about.blocks() * 512;
        }
        if about.is_symlink() && self.outward_links.len() < MAX_SHOWN_LINKS && leads_to_other_data(root, path) {
            self.outward_links.push(path.display().to_string());
        }
        Ok(Vec::new())
    }

    /// An ID without a name means the same on every node.
    fn owners(&self) -> Vec<Owner> {
        let users = self.users.iter().map(|id| (false, *id, files::user_name(*id)));
        let groups = self.groups.iter().map(|id| (true, *id, files::group_name(*id)));
        let mut owners = Vec::new();
        for (is_group, id, name) in users.chain(groups) {
            if let Some(name) = name {
                let id = Some(id.into());
                owners.push(Owner { is_group, name, id });
            }
        }
        owners
    }
}

/// This finds a write-ahead log or a tablespace on another disk. What belongs to root alone is part of the system.
fn leads_to_other_data(root: &Path, link: &Path) -> bool {
    let Ok(target) = fs::canonicalize(link) else {
        return false;
    };
    let entries = fs::read_dir(&target).into_iter().flatten().flatten();
    let mut all = entries.map(|entry| entry.metadata()).chain([fs::metadata(&target)]);
    !target.starts_with(root) && all.any(|about| about.is_ok_and(|about| about.uid() != 0))
}

/// Replaces the IDs with this node's.
pub fn look_up(mut owners: Vec<Owner>) -> Vec<Owner> {
    for owner in &mut owners {
        let id = if owner.is_group {
            files::group(&owner.name).map(|(id, _)| id)
        } else {
            files::user_id(&owner.name)
        };
        owner.id = id.map(u64::from);
    }
    owners
}

fn record_path(definition: &Definition) -> PathBuf {
    paths::state().join(format!("{}.original", definition.name()))
}

/// Lets a repetition notice that a service has used the original files again.
pub fn record(definition: &Definition, original: &Listing) -> Result<(), String> {
    let path = record_path(definition);
    fs::create_dir_all(paths::state()).map_err(at(&path))?;
    files::put(&path, original.fingerprint.line().as_bytes(), 0o644, true).map_err(at(&path))
}

/// For a node whose files are not being copied. An existing record is replaced only for a new mirror.
pub fn record_unused(order: &Order, definition: &Definition) -> Result<(), String> {
    let is_recorded = order.file_system_bytes == 0 && record_path(definition).exists();
    if is_recorded || is_mirror_mounted(order, &real_path(&order.mount))? {
        return Ok(());
    }
    record(definition, &Listing::of(&order.mount, &mut Progress::new())?)
}
