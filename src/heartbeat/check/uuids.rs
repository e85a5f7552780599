//! Reads the UUID of a file system from its device.

use super::tools::output_of;
use crate::groups::inspection::Uuid;
use std::fs;

/// `device` is written as in haresources. A network file system has no UUID, and a DRBD secondary cannot be read.
pub(super) fn read(device: &str) -> Uuid {
    let uuid = match probe(device) {
        // A copy that was made with dd has the UUID of its original, so only the name tells them apart.
        Some(uuid) if disks_with(&uuid) > 1 => format!("{uuid} {device}"),
        uuid => uuid.unwrap_or_default(),
    };
    let device = device.to_owned();
    Uuid { device, uuid }
}

fn probe(device: &str) -> Option<String> {
    let tag = match device.split_at_checked(2) {
        Some(("-L", label)) => format!("LABEL={label}"),
        Some(("-U", uuid)) => format!("UUID={uuid}"),
        _ => device.to_owned(),
    };
    // findfs returns a path as it is.
    let path = output_of("/sbin/findfs", &[&tag])?;
    let uuid = output_of("/sbin/blkid", &["-p", "-s", "UUID", "-o", "value", "--", path.trim()])?;
    Some(uuid.trim().to_owned()).filter(|uuid| !uuid.is_empty())
}

/// The paths of a multipath device, and the members of an array, are held by that device and do not count.
fn disks_with(uuid: &str) -> usize {
    let list = output_of(
        "/sbin/blkid",
        &["-c", "/dev/null", "-o", "device", "-t", &format!("UUID={uuid}")],
    );
    let is_held = |path: &str| {
        let kernel_name = fs::canonicalize(path).ok()?.file_name()?.display().to_string();
        fs::read_dir(format!("/sys/class/block/{kernel_name}/holders"))
            .ok()?
            .next()
    };
    list.unwrap_or_default()
        .lines()
        .filter(|path| is_held(path).is_none())
        .count()
}
