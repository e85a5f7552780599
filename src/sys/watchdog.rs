//! The watchdog device, which resets the machine unless it is written to regularly.

use nix::errno::Errno;
use nix::fcntl::{OFlag, open};
use nix::sys::stat::{Mode, SFlag, fstat, major, minor};
use std::fs;
use std::io;
use std::os::fd::{AsRawFd, BorrowedFd, OwnedFd};
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::{Path, PathBuf};

/// `_IOWR('W', 6, int)` from linux/watchdog.h.
const WDIOC_SETTIMEOUT: u32 = 0xC004_5706;

/// `_IOR('W', 0, struct watchdog_info)` and `_IOR('W', 7, int)`. Neither feeds the device.
const WDIOC_GETSUPPORT: u32 = 0x8028_5700;
const WDIOC_GETTIMEOUT: u32 = 0x8004_5707;
const WDIOF_MAGICCLOSE: u32 = 0x0100;

/// `_IOR('W', 4, int)`, and its two commands.
const WDIOC_SETOPTIONS: u32 = 0x8004_5704;
const WDIOS_DISABLECARD: libc::c_int = 1;
const WDIOS_ENABLECARD: libc::c_int = 2;

/// Opens the device, which starts the watchdog. If a FIFO is used in place of a device, it is opened for reading and
/// writing so that it needs no reader.
pub fn open_device(path: &Path) -> io::Result<OwnedFd> {
    let flags = OFlag::O_NONBLOCK | OFlag::O_CLOEXEC | OFlag::O_NOCTTY;
    match open(path, flags | OFlag::O_WRONLY, Mode::empty()) {
        Ok(fd) => {
            let kind = SFlag::from_bits_truncate(fstat(&fd)?.st_mode) & SFlag::S_IFMT;
            if kind == SFlag::S_IFIFO {
                return Ok(open(path, flags | OFlag::O_RDWR, Mode::empty())?);
            }
            Ok(fd)
        }
        Err(Errno::ENXIO) => Ok(open(path, flags | OFlag::O_RDWR, Mode::empty())?),
        Err(e) => Err(e.into()),
    }
}

/// Returns the device's sysfs directory, or `None` if the path is not a character device.
fn described(device: &Path) -> Option<PathBuf> {
    let device = fs::metadata(device).ok().filter(|d| d.file_type().is_char_device())?;
    match (major(device.rdev()), minor(device.rdev())) {
        // /dev/watchdog is the legacy name of the first device. ipmi_watchdog has only that name.
        (10, 130) => ["/sys/class/watchdog/watchdog0", "/sys/module/ipmi_watchdog/parameters"]
            .iter()
            .find_map(|directory| fs::canonicalize(directory).ok()),
        (major, minor) => fs::canonicalize(format!("/sys/dev/char/{major}:{minor}")).ok(),
    }
}

/// Whether both paths refer to the same device. A watchdog can be open only once at a time.
pub fn is_same(a: &Path, b: &Path) -> bool {
    let real = |path: &Path| described(path).or_else(|| path.canonicalize().ok());
    a == b || real(a).is_some_and(|a| Some(a) == real(b))
}

/// Whether the watchdog cannot be stopped once it has been opened (nowayout).
pub fn has_nowayout(device: &Path) -> bool {
    described(device)
        .is_some_and(|d| fs::read_to_string(d.join("nowayout")).is_ok_and(|text| matches!(text.trim(), "1" | "Y")))
}

/// Sets the timeout, and returns the value that the device actually uses.
pub fn set_timeout(fd: BorrowedFd<'_>, seconds: i32) -> io::Result<i32> {
    let mut value: libc::c_int = seconds;
    // SAFETY: the call reads and writes one int, which outlives it.
    let result = unsafe { libc::ioctl(fd.as_raw_fd(), WDIOC_SETTIMEOUT as _, &raw mut value) };
    if result < 0 {
        return Err(io::Error::last_os_error());
    }
    Ok(value)
}

/// Starts or stops the timer of an open device. Feeding a stopped device does not start it.
pub fn set_running(fd: BorrowedFd<'_>, is_running: bool) -> io::Result<()> {
    let command = if is_running {
        WDIOS_ENABLECARD
    } else {
        WDIOS_DISABLECARD
    };
    // SAFETY: the call reads one int, which outlives it.
    let result = unsafe { libc::ioctl(fd.as_raw_fd(), WDIOC_SETOPTIONS as _, &raw const command) };
    if result < 0 {
        return Err(io::Error::last_os_error());
    }
    Ok(())
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Description {
    /// The driver's name for the device.
    pub identity: String,
    pub timeout_s: i32,
    /// The device keeps running when it is closed without a `V`.
    pub has_magic_close: bool,
}

impl Description {
    /// `info` is a `struct watchdog_info`.
    fn new(info: [u32; 10], timeout_s: i32) -> Self {
        let bytes = info[2..].iter().flat_map(|word| word.to_ne_bytes());
        let name: Vec<u8> = bytes.take_while(|byte| *byte != 0).collect();
        let identity = String::from_utf8_lossy(&name).into_owned();
        Self {
            // ipmi_watchdog implements magic close, but reports no options.
            has_magic_close: info[0] & WDIOF_MAGICCLOSE != 0 || identity == "IPMI",
            identity,
            timeout_s,
        }
    }
}

pub fn describe(fd: BorrowedFd<'_>) -> io::Result<Description> {
    let mut info = [0u32; 10];
    let mut seconds: libc::c_int = 0;
    // SAFETY: the first call writes a `struct watchdog_info` of 40 bytes, and the second writes one int.
    let has_failed = unsafe {
        libc::ioctl(fd.as_raw_fd(), WDIOC_GETSUPPORT as _, info.as_mut_ptr()) < 0
            || libc::ioctl(fd.as_raw_fd(), WDIOC_GETTIMEOUT as _, &raw mut seconds) < 0
    };
    if has_failed {
        return Err(io::Error::last_os_error());
    }
    Ok(Description::new(info, seconds))
}

/// Writes one byte without blocking.
pub fn write(fd: BorrowedFd<'_>, byte: u8) -> io::Result<()> {
    match nix::unistd::write(fd, &[byte]) {
        Ok(_) => Ok(()),
        Err(e) => Err(e.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_ipmi_watchdog_has_magic_close_although_it_does_not_say_so() {
        for (options, name, expected) in [(0, b"IPMI", true), (0, b"w836", false), (0x8180, b"Soft", true)] {
            let mut info = [0; 10];
            (info[0], info[2]) = (options, u32::from_ne_bytes(*name));
            let description = Description::new(info, 3);
            assert_eq!(
                (description.identity.as_bytes(), description.has_magic_close),
                (&name[..], expected)
            );
        }
    }
}
