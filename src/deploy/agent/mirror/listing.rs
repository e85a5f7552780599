//! Walks through a directory, and sums up what matters for its copy.

use super::directory::real_path;
use crate::agent::progress::Progress;
use crate::agent::store::at;
use crate::mirror::copying::{self, Attributes};
use crate::mirror::facts::Owner;
use ha_base::text;
use ha_sys::{attributes, files};
use std::collections::{BTreeSet, HashSet};
use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The number of files that are named for each kind of fault.
const MAX_SHOWN: usize = 5;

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

    pub fn line(self) -> String {
        format!("{} {}\n", self.entries, self.sum)
    }
}

#[derive(Debug, Default)]
pub struct Listing {
    pub bytes: u64,
    pub fingerprint: Fingerprint,
    users: BTreeSet<u32>,
    groups: BTreeSet<u32>,
    pub outward_links: Vec<String>,
    pub uncopyable: Vec<String>,
    pub has_large_attributes: bool,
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
        self.examine_attributes(path, &about)?;
        if about.is_dir() {
            return fs::read_dir(path)?.map(|entry| Ok(entry?.path())).collect();
        }
        if about.nlink() == 1 || self.linked.insert(about.ino()) {
            self.bytes += about.blocks() * 512;
        }
        if about.is_symlink() && self.outward_links.len() < MAX_SHOWN && leads_to_other_data(root, path) {
            self.outward_links.push(path.display().to_string());
        }
        Ok(Vec::new())
    }

    fn examine_attributes(&mut self, path: &Path, about: &Metadata) -> io::Result<()> {
        let mut lost = None;
        match copying::judge_attributes(&attributes::extended(path)?) {
            Attributes::Fit => {}
            Attributes::NeedInodes => self.has_large_attributes = true,
            Attributes::Lost(what) => {
                lost = Some(format!("{what}; see getfattr -d -m -, and remove what is not needed"))
            }
        }
        // A file that a server has leased cannot be opened without a delay.
        if (about.is_file() || about.is_dir()) && attributes::is_locked(path).unwrap_or(false) {
            lost = Some("the flag i or a; remove it with chattr, and set it again after the set-up".to_owned());
        }
        if let Some(what) = lost
            && self.uncopyable.len() < MAX_SHOWN
        {
            self.uncopyable
                .push(format!("{}: the copy cannot keep {what}", path.display()));
        }
        Ok(())
    }

    pub fn add_owners_of(&mut self, other: Self) {
        self.users.extend(other.users);
        self.groups.extend(other.groups);
    }

    /// An ID without a name means the same on every node.
    pub fn owners(&self) -> Vec<Owner> {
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

/// This finds a write-ahead log, a tablespace or a directory of uploads on another disk.
fn leads_to_other_data(root: &Path, link: &Path) -> bool {
    let Ok(target) = fs::canonicalize(link) else {
        return false;
    };
    if target.starts_with(root) || !(target.is_dir() || target.is_file()) {
        return false;
    }
    let entries = fs::read_dir(&target).into_iter().flatten().flatten();
    let mut all = entries.map(|entry| entry.metadata()).chain([fs::metadata(&target)]);
    !copying::is_in_system(&target) || all.any(|about| about.is_ok_and(|about| about.uid() != 0))
}
