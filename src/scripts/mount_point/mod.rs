//! The files *beneath* a mount point, which a mount hides. Whatever is written to them is missing after a failover.
//!
//! * [`table`]: mount tables; `users`: the processes that use those files.

pub mod table;
mod users;

pub use users::{User, is_named_like_a_log};

use ha_sys::mounts::{self, Uncovered};
use std::fs;
use std::io::{self, ErrorKind::Unsupported};
use std::path::{Path, PathBuf};
use table::{Location, Mount};

#[derive(Debug)]
pub struct MountPoint {
    /// It contains no symbolic link.
    path: PathBuf,
    location: Location,
    mounts: Vec<Mount>,
}

/// The directory beneath a mount point. Its siblings can be reached through the same path.
#[derive(Debug)]
pub struct Beneath {
    pub path: PathBuf,
    _view: Option<Uncovered>,
}

fn read_lossy(path: &str) -> io::Result<String> {
    Ok(String::from_utf8_lossy(&fs::read(path)?).into_owned())
}

fn mounts_of(process: &str) -> io::Result<Vec<Mount>> {
    Ok(table::parse(&read_lossy(&format!("/proc/{process}/mountinfo"))?))
}

/// The directories on which something is mounted.
pub fn all() -> io::Result<Vec<PathBuf>> {
    Ok(mounts_of("self")?.into_iter().map(|mount| mount.point).collect())
}

/// A mounted file system that two machines must not use at once.
#[derive(Debug)]
pub struct Disk {
    pub device: String,
    pub point: PathBuf,
}

pub fn disks() -> Vec<Disk> {
    let disk = |Mount { disk, point, .. }| Some(Disk { device: disk?, point });
    mounts_of("self").into_iter().flatten().filter_map(disk).collect()
}

impl MountPoint {
    /// The error is [`Unsupported`] if no later attempt can succeed either, as in a chroot.
    pub fn find(directory: &Path) -> io::Result<Self> {
        let path = directory.canonicalize()?;
        let id = mounts::id_of(path.parent().ok_or(Unsupported)?)?;
        let mounts = mounts_of("self")?;
        let location = mounts
            .iter()
            .find(|mount| mount.id == id)
            .and_then(|mount| mount.locate(&path));
        Ok(Self {
            location: location.ok_or_else(|| io::Error::new(Unsupported, "its parent is not in the mount table"))?,
            path,
            mounts,
        })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    pub fn users(&self) -> io::Result<Vec<User>> {
        users::of(&self.location)
    }

    /// The directories on which any of the files are mounted.
    pub fn bind_mounts(&self) -> impl Iterator<Item = &Path> {
        let binds = self.mounts.iter().filter(|mount| mount.is_from(&self.location));
        binds.map(|mount| mount.point.as_path())
    }

    pub fn is_covered(&self) -> bool {
        self.mounts.iter().any(|mount| mount.point == self.path)
    }

    /// Gives access to the files, even while something is mounted over them.
    pub fn beneath(&self) -> io::Result<Beneath> {
        let (Some(parent), Some(name), true) = (self.path.parent(), self.path.file_name(), self.is_covered()) else {
            return Ok(Beneath {
                path: self.path.clone(),
                _view: None,
            });
        };
        let view = Uncovered::open(parent)?;
        Ok(Beneath {
            path: view.path().join(name),
            _view: Some(view),
        })
    }
}
