//! Examines the disk, without writing to it.

use super::{directory, drbd, processes};
use crate::agent::{holds_within, run};
use crate::mirror::contents::{self, Contents, Evidence, Metadata, SUPERBLOCK, Signature};
use crate::mirror::facts::{Disk, Order};
use crate::mirror::{MIB, size};
use ha_base::time::Duration;
use ha_sys::block::{self, Device};
use std::fs;
use std::io;
use std::os::unix::fs::FileTypeExt;
use std::path::Path;

/// Other programs, such as udev's, claim a device for a moment.
const BUSY_FOR: Duration = Duration::from_secs(2);

/// An error says why the device must not be used.
pub fn examine(order: &Order) -> Result<Disk, String> {
    inspect(order).map_err(|why| format!("{}: {why}", order.device))
}

fn unreadable(error: io::Error) -> String {
    format!("cannot be read: {error}")
}

fn inspect(order: &Order) -> Result<Disk, String> {
    let path = Path::new(&order.device);
    if !fs::metadata(path).is_ok_and(|about| about.file_type().is_block_device()) {
        return Err("not a block device; see lsblk".to_owned());
    }
    let device = Device::open(path).map_err(unreadable)?;
    let attributes = device.attributes().map_err(unreadable)?;
    if fs::read_to_string(attributes.join("ro")).is_ok_and(|flag| flag.trim() == "1") {
        return Err("it is read-only; use another disk".to_owned());
    }
    let bytes = device.bytes().map_err(unreadable)?;
    if bytes < MIB {
        return Err("it is too small; use another disk".to_owned());
    }
    let superblock = device.read(contents::superblock_offset(bytes), SUPERBLOCK as usize);
    let metadata = Metadata::parse(&superblock.map_err(unreadable)?);
    let own = order
        .definition
        .as_ref()
        .filter(|definition| drbd::is_saved(definition));
    let is_attached = || own.is_some_and(|own| attributes.join(format!("holders/drbd{}", own.number)).exists());
    let contents = match metadata {
        Some(metadata) if is_attached() => metadata.contents(),
        None if is_attached() => return Err("its size has changed; run drbdadm resize".to_owned()),
        Some(_) | None => {
            if let Some(own) = own
                && has_backing_device(own.number)
            {
                return Err(format!("{} is using another disk; specify that one", own.name()));
            }
            refuse_if_in_use(path)?;
            let evidence = Evidence {
                metadata,
                signatures: &signatures(&order.device)?,
                uuid: order.definition.as_ref().map(|definition| &*definition.uuid),
                is_defined: own.is_some(),
            };
            identify(&device, bytes, &evidence)?
        }
    };
    Ok(Disk {
        bytes,
        contents,
        mirrored_bytes: metadata.map_or(0, |metadata| metadata.mirrored_bytes),
        node_id: metadata.and_then(|metadata| metadata.node_id),
    })
}

fn has_backing_device(minor: u64) -> bool {
    fs::read_dir(format!("/sys/block/drbd{minor}/slaves")).is_ok_and(|mut devices| devices.next().is_some())
}

fn refuse_if_in_use(path: &Path) -> Result<(), String> {
    let real = fs::canonicalize(path).map_err(unreadable)?;
    let is_free = || block::is_claimed(path).is_ok_and(|is_claimed| !is_claimed) && !processes::have_open(&real);
    if !holds_within(BUSY_FOR, &is_free) {
        return Err("it is in use; see lsblk and fuser, or use another disk".to_owned());
    }
    let is_named = |entry: &Vec<String>| fs::canonicalize(&entry[0]).is_ok_and(|source| source == real);
    if directory::table("/etc/fstab").iter().any(is_named) {
        return Err("it is listed in /etc/fstab; remove that line, or use another disk".to_owned());
    }
    Ok(())
}

fn signatures(device: &str) -> Result<Vec<Signature>, String> {
    let listing = run("wipefs", &["--no-act", "--noheadings", "--output", "TYPE,UUID", device])?;
    let mut all = Vec::new();
    for line in listing.lines() {
        let mut words = line.split_whitespace().map(str::to_owned);
        all.push(Signature {
            kind: words.next().unwrap_or_default(),
            uuid: words.next().unwrap_or_default(),
        });
    }
    Ok(all)
}

fn identify(device: &Device, bytes: u64, evidence: &Evidence<'_>) -> Result<Contents, String> {
    let contents = evidence.judge()?;
    if contents == Contents::Blank {
        let zeros = vec![0; MIB as usize];
        for offset in contents::pieces(bytes) {
            if device.read(offset, zeros.len()).map_err(unreadable)? != zeros {
                return Err(contents::foreign(&format!("unknown data at offset {}", size(offset))));
            }
        }
    }
    Ok(contents)
}
