//! Reads the UUID of a file system from its device.

use super::tools::output_of;
use crate::groups::inspection::Uuid;

/// `device` is written as in haresources. A network file system has no UUID, and a DRBD secondary cannot be read.
pub(super) fn read(device: &str) -> Option<Uuid> {
    let tag = match device.split_at_checked(2) {
        Some(("-L", label)) => format!("LABEL={label}"),
        Some(("-U", uuid)) => format!("UUID={uuid}"),
        _ => device.to_owned(),
    };
    // findfs returns a path as it is.
    let path = output_of("/sbin/findfs", &[&tag])?;
    let uuid = output_of("/sbin/blkid", &["-p", "-s", "UUID", "-o", "value", "--", path.trim()])?;
    let (device, uuid) = (device.to_owned(), uuid.trim().to_owned());
    (!uuid.is_empty()).then_some(Uuid { device, uuid })
}
