//! The extended attributes and the flags of files. Symbolic links are not followed.

use nix::errno::Errno;
use std::ffi::{CStr, CString};
use std::fs::OpenOptions;
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

/// The name of each extended attribute, and the length of its value.
pub fn extended(path: &Path) -> io::Result<Vec<(String, usize)>> {
    let path = CString::new(path.as_os_str().as_bytes())?;
    let list = |names: &mut [u8]| {
        // SAFETY: the path ends with a NUL, and the kernel writes at most the given length.
        Errno::result(unsafe { libc::llistxattr(path.as_ptr(), names.as_mut_ptr().cast(), names.len()) })
    };
    let mut names = match list(&mut []) {
        Ok(0) | Err(Errno::EOPNOTSUPP) => return Ok(Vec::new()),
        length => vec![0; 2 * length? as usize],
    };
    let length = list(&mut names)?;
    let mut all = Vec::new();
    for name in names[..length as usize].split_inclusive(|byte| *byte == 0) {
        let name = CStr::from_bytes_with_nul(name).map_err(io::Error::other)?;
        // SAFETY: both strings end with a NUL, and nothing is written for a length of 0.
        match Errno::result(unsafe { libc::lgetxattr(path.as_ptr(), name.as_ptr(), std::ptr::null_mut(), 0) }) {
            Err(Errno::ENODATA) => {}
            length => all.push((name.to_string_lossy().into_owned(), length? as usize)),
        }
    }
    Ok(all)
}

/// Whether chattr has made a regular file or a directory immutable or append-only.
pub fn is_locked(path: &Path) -> io::Result<bool> {
    const IMMUTABLE: libc::c_int = 0x10;
    const APPEND_ONLY: libc::c_int = 0x20;
    let mut options = OpenOptions::new();
    let options = options.read(true).custom_flags(libc::O_NOFOLLOW | libc::O_NONBLOCK);
    let file = options.open(path)?;
    let mut flags: libc::c_int = 0;
    // SAFETY: the kernel writes one int. The request fails on a file system without such flags.
    let result = unsafe { libc::ioctl(file.as_raw_fd(), libc::FS_IOC_GETFLAGS, &raw mut flags) };
    Ok(result == 0 && flags & (IMMUTABLE | APPEND_ONLY) != 0)
}
