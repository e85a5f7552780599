//! The file with the quorum lease. The master opens it, and the core writes it through that descriptor.

use crate::messaging::quorum::record::Record;
use ha_base::paths;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{FileExt, OpenOptionsExt};

pub fn open() -> io::Result<File> {
    let path = paths::quorum_lease();
    let file = File::options()
        .create(true)
        .truncate(false)
        .read(true)
        .write(true)
        .mode(0o600)
        .open(&path);
    let file = file.map_err(|e| io::Error::new(e.kind(), format!("{}: {e}", path.display())))?;
    if file.metadata()?.len() == 0 {
        // This allocates the block, so that later writes succeed on a full file system.
        let _ = write(&file, &Record::default());
    }
    Ok(file)
}

pub fn write(file: &File, record: &Record) -> io::Result<()> {
    file.write_all_at(record.to_text().as_bytes(), 0)
}

pub fn read(file: &File) -> Record {
    let mut bytes = [0; Record::LENGTH];
    let mut read = || {
        let length = file.read_at(&mut bytes, 0).ok()?;
        Record::parse(std::str::from_utf8(&bytes[..length]).ok()?, ha_sys::from_boot_time)
    };
    // A read that overlaps a write may see parts of two records.
    read().or_else(&mut read).unwrap_or_default()
}

pub fn record() -> Record {
    File::open(paths::quorum_lease()).map_or_else(|_| Record::default(), |file| read(&file))
}

pub fn remove() {
    let _ = fs::remove_file(paths::quorum_lease());
}
