//! Reading block devices.

use nix::fcntl::OFlag;
use std::fs::{File, OpenOptions};
use std::io::{self, Seek, SeekFrom};
use std::os::unix::fs::{FileExt, FileTypeExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// Offsets and lengths must be multiples of this.
pub const BLOCK: usize = 4096;

/// Reads bypass the page cache, which does not see the writes of a driver that is stacked on the device.
#[derive(Debug)]
pub struct Device(File);

impl Device {
    pub fn open(path: &Path) -> io::Result<Self> {
        open_with(path, OFlag::O_DIRECT).map(Self)
    }

    pub fn bytes(&self) -> io::Result<u64> {
        (&self.0).seek(SeekFrom::End(0))
    }

    pub fn read(&self, offset: u64, length: usize) -> io::Result<Vec<u8>> {
        let mut buffer = vec![0; length + BLOCK];
        let start = buffer.as_ptr().align_offset(BLOCK);
        let aligned = &mut buffer[start..start + length];
        self.0.read_exact_at(aligned, offset)?;
        Ok(aligned.to_vec())
    }

    /// Waits until the device has emptied its write cache.
    pub fn flush(&self) -> io::Result<()> {
        self.0.sync_data()
    }

    /// The device's directory in /sys.
    pub fn attributes(&self) -> io::Result<PathBuf> {
        let number = self.0.metadata()?.rdev();
        Ok(format!("/sys/dev/block/{}:{}", libc::major(number), libc::minor(number)).into())
    }
}

/// The major and minor number, if the path leads to a block device.
pub fn numbers(path: &Path) -> Option<(u32, u32)> {
    let about = std::fs::metadata(path)
        .ok()
        .filter(|about| about.file_type().is_block_device())?;
    Some((libc::major(about.rdev()), libc::minor(about.rdev())))
}

fn open_with(path: &Path, flag: OFlag) -> io::Result<File> {
    OpenOptions::new().read(true).custom_flags(flag.bits()).open(path)
}

/// Whether the device or one of its partitions is mounted in any namespace, is swap space, or has a driver stacked on it.
pub fn is_claimed(path: &Path) -> io::Result<bool> {
    match open_with(path, OFlag::O_EXCL) {
        Ok(_) => Ok(false),
        Err(e) if e.kind() == io::ErrorKind::ResourceBusy => Ok(true),
        Err(e) => Err(e),
    }
}
