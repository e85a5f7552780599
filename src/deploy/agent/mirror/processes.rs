//! Which processes use the disk and the directory.

use crate::agent::store::at;
use crate::mirror::facts::Usage;
use ha_heartbeat::check::unmirrored::TRANSIENT;
use ha_scripts::mount_point::MountPoint;
use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

struct OpenFile {
    path: PathBuf,
    is_writable: bool,
}

fn others() -> impl Iterator<Item = u32> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    pids.filter(|pid| *pid != std::process::id())
}

fn open_files(pid: u32) -> impl Iterator<Item = OpenFile> {
    let descriptors = fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
    descriptors.filter_map(|descriptor| {
        Some(OpenFile {
            path: fs::read_link(descriptor.path()).ok()?,
            is_writable: descriptor.metadata().ok()?.mode() & 0o200 != 0,
        })
    })
}

/// A virtual machine or a database may use a device without claiming it.
pub fn have_open(device: &Path) -> bool {
    others().flat_map(open_files).any(|file| file.path == device)
}

pub fn refuse_writers(directory: &Path) -> Result<(), String> {
    let users = MountPoint::find(directory).and_then(|point| point.users());
    for user in users.map_err(at(directory))? {
        if let Some(file) = &user.written {
            return Err(format!(
                "{user} is writing to {}; stop it, or name its service with --service",
                file.display()
            ));
        }
    }
    Ok(())
}

/// The instances of a template count too, because Debian's postgresql.service has no processes of its own.
fn belongs_to(pid: u32, resources: &[String]) -> bool {
    let groups = fs::read_to_string(format!("/proc/{pid}/cgroup")).unwrap_or_default();
    let mut units = resources
        .iter()
        .filter_map(|resource| resource.strip_prefix("systemd::"));
    units.any(|unit| {
        let name = unit.trim_end_matches(".service");
        groups.contains(&format!("/{name}.service")) || groups.contains(&format!("/{name}@"))
    })
}

/// Where the running units keep their data. A database works in its data directory, even if it has no file open.
pub fn usage(resources: &[String], directory: &Path) -> Usage {
    let mut places = BTreeSet::new();
    for pid in others().filter(|pid| belongs_to(*pid, resources)) {
        let working = fs::read_link(format!("/proc/{pid}/cwd")).ok();
        places.extend(working.filter(|path| fs::metadata(path).is_ok_and(|about| about.uid() != 0)));
        for file in open_files(pid).filter(|file| file.is_writable && file.path.is_file()) {
            places.extend(file.path.parent().map(Path::to_owned));
        }
    }
    let mut usage = Usage::default();
    for place in places {
        if place.starts_with(directory) {
            usage.is_inside = true;
        } else {
            let known = usage.outside.iter().map(String::as_str);
            if !known.chain(TRANSIENT).any(|above| place.starts_with(above)) {
                usage.outside.push(place.display().to_string());
            }
        }
    }
    usage
}
