//! Checking free disk space, testing writes, and correcting file ownership.

use crate::files::wide;
use nix::fcntl::OFlag;
use nix::sys::statvfs::{FsFlags, statvfs};
use std::fs::{self, OpenOptions};
use std::io::{self, Read, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileTypeExt, MetadataExt, OpenOptionsExt, chown, fchown};
use std::path::Path;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Room {
    /// The number of bytes available to unprivileged users.
    pub free: u64,
    pub size: u64,
    pub read_only: bool,
}

/// Returns the space on the file system that contains `path`. Blocks if the disk hangs.
pub fn room(path: &Path) -> io::Result<Room> {
    let about = statvfs(path)?;
    let bytes = |blocks| wide(blocks).saturating_mul(wide(about.fragment_size()));
    Ok(Room {
        free: bytes(about.blocks_available()),
        size: bytes(about.blocks()),
        read_only: about.flags().contains(FsFlags::ST_RDONLY),
    })
}

/// Creates a file without a name in the directory, and waits until a block of it is on the disk. Where such files are not
/// supported, it is called `name` for a moment.
pub fn write_durably(directory: &Path, name: &str) -> io::Result<()> {
    let mut options = OpenOptions::new();
    options.write(true).mode(0o600);
    let mut file = match options.clone().custom_flags(libc::O_TMPFILE).open(directory) {
        Err(e) if e.raw_os_error() == Some(libc::EOPNOTSUPP) => {
            let path = directory.join(name);
            // An earlier attempt may have been killed.
            let _ = fs::remove_file(&path);
            let file = options.create_new(true).open(&path)?;
            fs::remove_file(&path)?;
            file
        }
        other => other?,
    };
    // Some file systems store nothing for a block of zeros.
    file.write_all(&[b'x'; 4096])?;
    file.sync_all()
}

/// Whether the error of [`write_durably`] is a fault of the file system or its disk.
pub fn is_write_fault(error: &io::Error) -> bool {
    const FAULTS: [i32; 8] = [
        libc::EROFS,
        libc::EIO,
        libc::ESTALE,
        libc::EUCLEAN,
        libc::EBADMSG,
        libc::ENOTCONN,
        libc::ENXIO,
        libc::ENODEV,
    ];
    error.raw_os_error().is_some_and(|number| FAULTS.contains(&number))
}

/// Changes the owner of a file if `fits` accepts its first bytes, and returns whether the owner changed. Symbolic links
/// are not followed and hard-linked files are skipped, so that a user who can write to the directory cannot obtain
/// other users' files.
pub fn give(path: &Path, uid: u32, gid: u32, fits: impl FnOnce(&[u8]) -> bool) -> io::Result<bool> {
    let flags = OFlag::O_NOFOLLOW | OFlag::O_NONBLOCK | OFlag::O_NOCTTY;
    let mut file = OpenOptions::new().read(true).custom_flags(flags.bits()).open(path)?;
    let about = file.metadata()?;
    if !about.is_file() || about.nlink() != 1 || about.uid() == uid {
        return Ok(false);
    }
    let mut begin = [0; 64];
    let length = file.read(&mut begin)?;
    if !fits(&begin[..length]) {
        return Ok(false);
    }
    fchown(&file, Some(uid), Some(gid))?;
    Ok(true)
}

/// Sets the owner, group and mode of a directory or socket. A failure to set the owner is reported after the mode has
/// been set.
///
/// Anything else is refused, and so is a symbolic link in a directory that another user can write to, because that user
/// could obtain any file.
pub fn hand_over(path: &Path, uid: Option<u32>, gid: Option<u32>, mode: u32) -> io::Result<()> {
    let parent = fs::metadata(path.parent().unwrap_or(path))?;
    let is_trusted = [0, crate::files::own_user()].contains(&parent.uid()) && parent.mode() & 0o022 == 0;
    let flags = OFlag::O_PATH | if is_trusted { OFlag::empty() } else { OFlag::O_NOFOLLOW };
    let file = OpenOptions::new().read(true).custom_flags(flags.bits()).open(path)?;
    let about = file.metadata()?;
    if !(about.is_dir() || about.file_type().is_socket() && about.nlink() == 1) {
        return Err(io::Error::other(
            "it is a file, or a link that another user can replace",
        ));
    }
    // fchown and fchmod do not accept an O_PATH descriptor, and a socket cannot be opened without that flag.
    let opened = format!("/proc/self/fd/{}", file.as_raw_fd());
    let owned = chown(&opened, uid, gid);
    crate::files::set_mode(Path::new(&opened), mode).and(owned)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::symlink;

    #[test]
    fn a_link_is_followed_only_where_no_other_user_could_have_made_it() {
        let top = std::env::temp_dir().join(format!("ha-hand-over-{}", std::process::id()));
        let (target, link) = (top.join("target"), top.join("link"));
        fs::create_dir_all(&target).unwrap();
        symlink(&target, &link).unwrap();
        for (parent, is_followed) in [(0o777, false), (0o755, true)] {
            crate::files::set_mode(&top, parent).unwrap();
            assert_eq!(hand_over(&link, None, None, 0o701).is_ok(), is_followed);
            assert_eq!(fs::metadata(&target).unwrap().mode() & 0o777 == 0o701, is_followed);
        }
        fs::remove_dir_all(top).unwrap();
    }

    #[test]
    fn free_disk_space_is_reported() {
        let room = room(&std::env::temp_dir()).unwrap();
        assert!(room.size > 0 && room.free <= room.size && !room.read_only, "{room:?}");
        assert!(super::room(Path::new("/no/such/place")).is_err());
    }

    #[test]
    fn only_a_file_with_one_link_changes_owner() {
        if !crate::process::is_root() {
            return;
        }
        let dir = std::env::temp_dir().join(format!("ha-disk-{}", std::process::id()));
        fs::create_dir_all(&dir).unwrap();
        let path = |name: &str| dir.join(name);
        for name in ["one", "two", "target"] {
            fs::write(path(name), "x").unwrap();
        }
        fs::hard_link(path("two"), path("two too")).unwrap();
        symlink(path("target"), path("link")).unwrap();
        let given = |path: &Path| give(path, 12, 13, |text| text == b"x");
        assert!(
            !give(&path("one"), 12, 13, |_| false).unwrap(),
            "its content does not fit"
        );
        assert!(given(&path("one")).unwrap());
        assert!(!given(&path("one")).unwrap(), "it is theirs");
        assert!(!given(&path("two")).unwrap());
        assert!(given(&path("link")).is_err());
        assert!(!given(&dir).unwrap());
        let owner = |name: &str| fs::metadata(path(name)).map(|m| (m.uid(), m.gid())).unwrap();
        assert_eq!((owner("one"), owner("two").0, owner("target").0), ((12, 13), 0, 0));
        fs::remove_dir_all(&dir).unwrap();
    }
}
