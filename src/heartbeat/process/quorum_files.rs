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
        .open(&path)
        .map_err(|e| io::Error::new(e.kind(), format!("{}: {e}", path.display())))?;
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
    // A read that overlaps a write may see parts of two records.
    try_read(file).or_else(|| try_read(file)).unwrap_or_default()
}

fn try_read(file: &File) -> Option<Record> {
    let mut bytes = [0; Record::LENGTH];
    let length = file.read_at(&mut bytes, 0).ok()?;
    let text = std::str::from_utf8(&bytes[..length]).ok()?;
    Record::parse(text, ha_sys::from_boot_time)
}

pub fn record() -> Record {
    match File::open(paths::quorum_lease()) {
        Ok(file) => read(&file),
        Err(_) => Record::default(),
    }
}

pub fn remove() {
    let _ = fs::remove_file(paths::quorum_lease());
}
