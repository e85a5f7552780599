//! Atomic file updates, and queries about files, users and interfaces.

use ha_base::sorted::Map;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::ifaddrs::getifaddrs;
use nix::net::if_::InterfaceFlags;
use nix::unistd::{Group, User, geteuid};
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Write};
use std::net::Ipv4Addr;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// The effective user ID of this process.
pub fn own_user() -> u32 {
    geteuid().as_raw()
}

/// Looks up a user ID by name. This may block on a name service.
pub fn user_id(name: &str) -> Option<u32> {
    User::from_name(name).ok().flatten().map(|u| u.uid.as_raw())
}

/// Looks up the IDs of a user's groups, beginning with the primary one. This may block on a name service.
pub fn group_ids(user: &str) -> Option<Vec<u32>> {
    let primary = User::from_name(user).ok()??.gid;
    let all = nix::unistd::getgrouplist(&std::ffi::CString::new(user).ok()?, primary).ok()?;
    let others = all.into_iter().filter(|id| *id != primary);
    Some([primary].into_iter().chain(others).map(u32::from).collect())
}

/// Looks up a user name by ID. This may block on a name service.
pub fn user_name(id: u32) -> Option<String> {
    User::from_uid(id.into()).ok().flatten().map(|u| u.name)
}

/// Looks up a group name by ID. This may block on a name service.
pub fn group_name(id: u32) -> Option<String> {
    Group::from_gid(id.into()).ok().flatten().map(|g| g.name)
}

/// Looks up a group's ID and listed members. This may block on a name service.
pub fn group(name: &str) -> Option<(u32, Vec<String>)> {
    let group = Group::from_name(name).ok().flatten()?;
    Some((group.gid.as_raw(), group.mem))
}

/// The host name, as printed by `uname -n`.
pub fn host_name() -> io::Result<String> {
    let name = nix::sys::utsname::uname()?;
    Ok(name.nodename().to_string_lossy().into_owned())
}

/// An interface in the current network namespace.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Interface {
    pub up: bool,
    /// The first IPv4 broadcast address on the interface.
    pub broadcast: Option<Ipv4Addr>,
}

/// Returns all interfaces by name. Address labels such as `eth0:0` have their own entries.
pub fn interfaces() -> io::Result<Map<String, Interface>> {
    let mut all: Map<String, Interface> = Map::new();
    for address in getifaddrs()? {
        let entry = all.entry(address.interface_name).or_default();
        entry.up |= address.flags.contains(InterfaceFlags::IFF_UP);
        if address.flags.contains(InterfaceFlags::IFF_BROADCAST) && entry.broadcast.is_none() {
            entry.broadcast = address
                .broadcast
                .as_ref()
                .and_then(|b| b.as_sockaddr_in())
                .map(|b| b.ip());
        }
    }
    Ok(all)
}

/// Resolves an alternative interface name, such as `enp0s3` for `eth0`, to the primary name.
pub fn interface_name(name: &str) -> Option<String> {
    interface_at(nix::net::if_::if_nametoindex(name).ok()?)
}

pub fn interface_at(index: u32) -> Option<String> {
    Some(
        nix::net::if_::if_indextoname(index)
            .ok()?
            .to_string_lossy()
            .into_owned(),
    )
}

/// Creates an anonymous in-memory file, positioned at its start, that can be passed to another process.
pub fn in_memory(name: &str, content: &[u8]) -> io::Result<std::os::fd::OwnedFd> {
    use std::io::Seek;
    let fd = nix::sys::memfd::memfd_create(name, nix::sys::memfd::MFdFlags::MFD_CLOEXEC)?;
    let mut file = File::from(fd);
    file.write_all(content)?;
    file.rewind()?;
    Ok(file.into())
}

/// Reads a regular file of at most `longest` bytes, unless the path leads to another file than the `expected` one by now.
pub fn read_same(path: &Path, expected: &fs::Metadata, longest: u64) -> io::Result<Vec<u8>> {
    let flags = libc::O_NOFOLLOW | libc::O_NONBLOCK;
    let file = File::options().read(true).custom_flags(flags).open(path)?;
    let about = file.metadata()?;
    if (about.dev(), about.ino()) != (expected.dev(), expected.ino()) {
        return Err(io::Error::other("it has been replaced meanwhile"));
    }
    if !about.is_file() || about.len() > longest {
        return Err(io::Error::other(format!(
            "not a regular file of at most {longest} bytes"
        )));
    }
    let mut bytes = Vec::new();
    file.take(longest).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Opens a directory, without following a symbolic link in its place.
pub fn open_directory(path: &Path) -> io::Result<File> {
    let flags = libc::O_NOFOLLOW | libc::O_DIRECTORY;
    File::options().read(true).custom_flags(flags).open(path)
}

/// Returns the path of an open file, or an empty path if it is unknown.
pub fn path_of(fd: std::os::fd::BorrowedFd<'_>) -> PathBuf {
    use std::os::fd::AsRawFd;
    fs::read_link(format!("/proc/self/fd/{}", fd.as_raw_fd())).unwrap_or_default()
}

/// Widens a C integer that has 32 bits on some targets and 64 on others.
pub(crate) fn wide(number: impl Into<u64>) -> u64 {
    number.into()
}

/// Returns the total and used space of a mounted file system, in KiB.
pub fn space(mount_point: &Path) -> io::Result<(u64, u64)> {
    let about = nix::sys::statvfs::statvfs(mount_point)?;
    let kib = |blocks| wide(blocks).saturating_mul(wide(about.fragment_size())) / 1024;
    Ok((
        kib(about.blocks()),
        kib(about.blocks().saturating_sub(about.blocks_free())),
    ))
}

/// Writes a file without syncing it, and sets its mode even if it already exists.
pub fn write_as(path: &Path, content: &[u8], mode: u32) -> io::Result<()> {
    let mut file = OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(true)
        .mode(mode)
        .open(path)?;
    file.set_permissions(std::os::unix::fs::PermissionsExt::from_mode(mode))?;
    file.write_all(content)
}

/// Sets the mode of a file, regardless of the umask.
pub fn set_mode(path: &Path, mode: u32) -> io::Result<()> {
    fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(mode))
}

/// Creates a file for this user and the members of `group`. If the group is missing or cannot be assigned, only the
/// owner has access.
pub fn write_for_group(path: &Path, content: &[u8], group: Option<u32>) -> io::Result<()> {
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
    file.write_all(content)?;
    if group.is_some_and(|gid| std::os::unix::fs::fchown(&file, None, Some(gid)).is_ok()) {
        file.set_permissions(std::os::unix::fs::PermissionsExt::from_mode(0o640))?;
    }
    file.sync_all()
}

/// Fills `bytes` with cryptographically secure random data.
pub fn random(bytes: &mut [u8]) -> io::Result<()> {
    File::open("/dev/urandom")?.read_exact(bytes)
}

/// Creates a close-on-exec pipe with a blocking read end and a non-blocking write end.
pub fn pipe() -> io::Result<(std::os::fd::OwnedFd, std::os::fd::OwnedFd)> {
    use nix::fcntl::{FcntlArg, OFlag, fcntl};
    let (read, write) = nix::unistd::pipe2(OFlag::O_CLOEXEC)?;
    fcntl(&write, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
    Ok((read, write))
}

/// Like [`pipe`], but with room for 1 MiB instead of 64 KiB if the kernel allows it. Pages are allocated as needed.
pub fn large_pipe() -> io::Result<(std::os::fd::OwnedFd, std::os::fd::OwnedFd)> {
    let (read, write) = pipe()?;
    let _ = fcntl(&write, FcntlArg::F_SETPIPE_SZ(1 << 20));
    Ok((read, write))
}

/// Writes a file atomically: readers see either the old or the new contents, even after a power failure. If `overwrite`
/// is false and the file exists, fails with `AlreadyExists`.
pub fn put(path: &Path, content: &[u8], mode: u32, overwrite: bool) -> io::Result<()> {
    put_quickly(path, content, mode, overwrite, true)?;
    File::open(directory_of(path))?.sync_all()
}

/// Overwrites a file of the same length in place, which works even on a full disk.
pub fn put_over(path: &Path, content: &[u8]) -> io::Result<()> {
    let mut file = OpenOptions::new().write(true).open(path)?;
    if file.metadata()?.len() != content.len() as u64 {
        return Err(io::ErrorKind::InvalidInput.into());
    }
    file.write_all(content)?;
    file.sync_all()
}

/// Like [`put`], for a file that tells a successor process what is running. The file is never empty, so it always has a
/// block that can be overwritten in place if the disk is full.
pub fn put_legacy(path: &Path, content: &[u8], mode: u32) -> io::Result<()> {
    const BLOCK: usize = 4096;
    let mut text = if content.is_empty() { b"\n" } else { content }.to_vec();
    let Err(full) = put(path, &text, mode, true) else {
        return Ok(());
    };
    if full.kind() != io::ErrorKind::StorageFull {
        return Err(full);
    }
    let mut file = OpenOptions::new().write(true).open(path)?;
    let length = usize::try_from(file.metadata()?.len()).unwrap_or(0);
    if text.len() > length.next_multiple_of(BLOCK) {
        return Err(full);
    }
    // Pad with empty lines to cover the old contents. A single write cannot be left incomplete by a kill.
    text.resize(text.len().max(length), b'\n');
    file.write_all(&text)?;
    file.sync_data()
}

/// Writes a small, non-durable file for other processes, such as a PID file, lock or marker. This is safe in a
/// directory that other users can write to, because it does not follow links or write to a regular file that another
/// user created. If the path is a device or FIFO, writes to it without replacing it and returns false.
pub fn put_note(path: &Path, content: &[u8], mode: u32) -> io::Result<bool> {
    match fs::symlink_metadata(path) {
        Ok(about) if !about.is_file() && !about.is_symlink() => {
            let flags = (OFlag::O_NOFOLLOW | OFlag::O_NONBLOCK | OFlag::O_NOCTTY).bits();
            let mut file = OpenOptions::new().write(true).custom_flags(flags).open(path)?;
            file.write_all(content).map(|()| false)
        }
        Ok(_) | Err(_) => put_quickly(path, content, mode, true, false).map(|()| true),
    }
}

/// Reads a small file from a possibly untrusted directory. Accepts only regular files, does not follow links, and does
/// not block if the path is a FIFO. Fails with `InvalidData` unless the file contains short text.
pub fn read_note(path: &Path) -> io::Result<String> {
    read_plain(path, 4096)
}

/// Takes a write lock on a file. It lasts until the result is dropped, whatever other descriptors are closed.
pub fn write_lock(path: &Path) -> io::Result<File> {
    let flags = (OFlag::O_NOFOLLOW | OFlag::O_NONBLOCK).bits();
    let file = OpenOptions::new().write(true).custom_flags(flags).open(path)?;
    fcntl(&file, FcntlArg::F_OFD_SETLK(&whole_file(libc::F_WRLCK)))?;
    Ok(file)
}

fn whole_file(kind: libc::c_int) -> libc::flock {
    // SAFETY: the structure contains only integers. Zeros select the whole file.
    let mut lock: libc::flock = unsafe { std::mem::zeroed() };
    lock.l_type = kind as _;
    lock
}

/// The process that has a write lock on the file. No lock is taken. The ID is not positive if it is unknown.
pub fn write_lock_holder(path: &Path) -> Option<i32> {
    let file = OpenOptions::new()
        .read(true)
        .custom_flags(OFlag::O_NONBLOCK.bits())
        .open(path)
        .ok()?;
    let mut lock = whole_file(libc::F_RDLCK);
    fcntl(&file, FcntlArg::F_GETLK(&mut lock)).ok()?;
    if lock.l_type == libc::F_UNLCK as libc::c_short {
        None
    } else {
        Some(lock.l_pid)
    }
}

/// Like `read_note`, for a file of at most `longest` bytes.
pub fn read_plain(path: &Path, longest: u64) -> io::Result<String> {
    let flags = (OFlag::O_NOFOLLOW | OFlag::O_NONBLOCK | OFlag::O_NOCTTY).bits();
    let file = OpenOptions::new().read(true).custom_flags(flags).open(path)?;
    let about = file.metadata()?;
    if !about.is_file() || about.len() > longest {
        return Err(io::Error::new(
            io::ErrorKind::InvalidData,
            "it is not a small regular file",
        ));
    }
    let mut text = String::new();
    file.take(longest).read_to_string(&mut text)?;
    Ok(text)
}

fn directory_of(path: &Path) -> &Path {
    match path.parent() {
        Some(dir) if !dir.as_os_str().is_empty() => dir,
        _ => Path::new("."),
    }
}

fn put_quickly(path: &Path, content: &[u8], mode: u32, overwrite: bool, durable: bool) -> io::Result<()> {
    let dir = directory_of(path);
    let name = path.file_name().ok_or(io::ErrorKind::InvalidInput)?;
    let (fresh, mut file) = fresh_file(dir, &name.to_string_lossy(), mode)?;
    let written = (|| {
        file.write_all(content)?;
        // The umask may have cleared some of the requested bits.
        file.set_permissions(std::os::unix::fs::PermissionsExt::from_mode(mode))?;
        if durable {
            file.sync_all()?;
        }
        if overwrite {
            return fs::rename(&fresh, path);
        }
        // Unlike a rename, a link fails if the target exists.
        fs::hard_link(&fresh, path)
    })();
    if written.is_err() || !overwrite {
        let _ = fs::remove_file(&fresh);
    }
    written
}

/// Removes the temporary files left by an interrupted [`put`]. Call this at startup, from the only process that writes
/// `path`. Errors are ignored, because the next start tries again.
pub fn sweep(path: &Path) {
    let (Some(dir), Some(name)) = (path.parent(), path.file_name()) else {
        return;
    };
    let begin = format!(".{}.", name.to_string_lossy());
    for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
        let name = entry.file_name();
        let tail = name.to_str().and_then(|n| n.strip_prefix(&begin)).unwrap_or("");
        if tail.len() == 16 && tail.bytes().all(|b| b.is_ascii_hexdigit()) {
            let _ = fs::remove_file(entry.path());
        }
    }
}

/// Creates a temporary file with a unique name in `dir`.
fn fresh_file(dir: &Path, name: &str, mode: u32) -> io::Result<(PathBuf, File)> {
    for _ in 0..16 {
        let mut tail = [0; 8];
        random(&mut tail)?;
        let fresh = dir.join(format!(".{name}.{:016x}", u64::from_ne_bytes(tail)));
        match OpenOptions::new().write(true).create_new(true).mode(mode).open(&fresh) {
            Err(e) if e.kind() == io::ErrorKind::AlreadyExists => {}
            other => return other.map(|file| (fresh, file)),
        }
    }
    Err(io::ErrorKind::AlreadyExists.into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn a_large_pipe_buffers_a_burst_of_log_lines_and_never_blocks_the_writer() {
        let (_read, write) = large_pipe().unwrap();
        let mut write = File::from(write);
        let lines = std::iter::repeat_with(|| write.write(&[b'x'; 120]));
        let accepted = lines.take_while(Result::is_ok).count();
        assert!(accepted >= 4000, "{accepted}");
    }

    #[test]
    fn a_file_is_put_whole_and_not_over_another_unless_asked() {
        let dir = std::env::temp_dir().join(format!("ha-files-{}", std::process::id()));
        fs::create_dir(&dir).unwrap();
        let path = dir.join("keys");
        put(&path, b"one", 0o600, false).unwrap();
        assert_eq!(
            put(&path, b"two", 0o600, false).unwrap_err().kind(),
            io::ErrorKind::AlreadyExists
        );
        assert_eq!(fs::read(&path).unwrap(), b"one");
        put(&path, b"two", 0o640, true).unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"two");
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o640);
        assert_eq!(fs::read_dir(&dir).unwrap().count(), 1, "no rest of a try is left");
        for name in [
            ".keys.0123456789abcdef",
            ".keys.0123456789abcde",
            ".other.0123456789abcdef",
        ] {
            fs::write(dir.join(name), "").unwrap();
        }
        sweep(&path);
        assert_eq!(
            fs::read_dir(&dir).unwrap().count(),
            3,
            "the rest of a try, and nothing else"
        );
        fs::remove_dir_all(&dir).unwrap();
    }

    #[test]
    fn a_note_follows_no_link_and_a_reader_of_one_never_waits() {
        let dir = std::env::temp_dir().join(format!("ha-notes-{}", std::process::id()));
        fs::create_dir(&dir).unwrap();
        let (note, secret, fifo) = (dir.join("note"), dir.join("secret"), dir.join("fifo"));
        fs::write(&secret, "of root").unwrap();
        std::os::unix::fs::symlink(&secret, &note).unwrap();
        assert!(read_note(&note).is_err(), "a link is not read");
        assert!(put_note(&note, b"7\n", 0o644).unwrap());
        assert_eq!(fs::read_to_string(&secret).unwrap(), "of root");
        assert_eq!(read_note(&note).unwrap(), "7\n");
        assert_eq!(fs::metadata(&note).unwrap().permissions().mode() & 0o777, 0o644);
        assert!(!put_note(Path::new("/dev/null"), b"7\n", 0o644).unwrap());
        assert!(!fs::metadata("/dev/null").unwrap().is_file());
        crate::fifo::make(&fifo, 0o600).unwrap();
        assert_eq!(read_note(&fifo).unwrap_err().kind(), io::ErrorKind::InvalidData);
        fs::write(&secret, "x".repeat(4097)).unwrap();
        assert_eq!(read_note(&secret).unwrap_err().kind(), io::ErrorKind::InvalidData);
        fs::remove_dir_all(&dir).unwrap();
    }

    #[test]
    fn the_machine_answers() {
        assert_eq!(user_id("root"), Some(0));
        assert_eq!(user_id("no-such-user-here"), None);
        assert!(!host_name().unwrap().is_empty());
        assert!(interfaces().unwrap().contains_key("lo"));
    }
}
