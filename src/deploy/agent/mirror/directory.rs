//! Examines the directory on which the mirror is mounted, and the original files in it.

use super::listing::Listing;
use super::{aside, processes};
use crate::agent::progress::Progress;
use crate::agent::store::at;
use crate::mirror::definition::Definition;
use crate::mirror::facts::{Directory, Order, Owner};
use ha_base::paths;
use ha_heartbeat::check::mirrors;
use ha_scripts::mount_point::MountPoint;
use ha_scripts::mount_point::table::unescape;
use ha_sys::files;
use std::fs;
use std::path::{Path, PathBuf};

pub fn examine(order: &Order) -> Result<Directory, String> {
    let mount = &order.mount;
    let root = real_path(mount);
    if root.exists() && !root.is_dir() {
        return Err(format!("{mount} is not a directory"));
    }
    let needed = [paths::config(), paths::state(), paths::lib(), paths::run()];
    if let Some(path) = needed.iter().find(|path| path.starts_with(&root)) {
        return Err(format!(
            "{mount} contains {}, which each node needs; specify the service's own directory",
            path.display()
        ));
    }
    let is_mirror = is_mirror_mounted(order, &root)?;
    refuse_bind_mounts(&root)?;
    if !is_mirror {
        refuse_loop_devices(&root)?;
    }
    let mut listing = Listing::of(mount, &mut Progress::new())?;
    let asides: Vec<String> = aside::existing(&root).map(|path| path.display().to_string()).collect();
    if !is_mirror && order.definition.is_some() {
        for aside in &asides {
            listing.add_owners_of(Listing::of(aside, &mut Progress::new())?);
        }
    }
    let has_originals = mirrors::has_hidden_files(&root);
    let record = order.definition.as_ref().map(record_path);
    let is_stale = |record: &PathBuf| fs::read_to_string(record).is_ok_and(|old| old != listing.fingerprint.line());
    let stale_record = record.filter(|record| !is_mirror && has_originals && is_stale(record));
    Ok(Directory {
        exists: root.exists(),
        is_mirror,
        has_originals,
        asides,
        usage: processes::usage(&order.services, &root),
        bytes: listing.bytes,
        owners: listing.owners(),
        outward_links: listing.outward_links,
        uncopyable: listing.uncopyable,
        stale_record: stale_record.map(|path| path.display().to_string()),
    })
}

pub fn real_path(directory: &str) -> PathBuf {
    fs::canonicalize(directory).unwrap_or_else(|_| directory.into())
}

/// The entries of a file like fstab. Each has at least a source and a mount point.
pub fn table(path: &str) -> Vec<Vec<String>> {
    let text = ha_conf::saved::decode(&fs::read(path).unwrap_or_default());
    let entries = ha_heartbeat::check::edits::statements(&text).filter(|words| words.len() > 1);
    entries
        .map(|words| words.into_iter().map(str::to_owned).collect())
        .collect()
}

/// Fails if anything else is mounted on or below the directory, now or at boot.
fn is_mirror_mounted(order: &Order, root: &Path) -> Result<bool, String> {
    let is_inside = |entry: &Vec<String>| Path::new(&entry[1]).starts_with(root) || entry[1] == order.mount;
    let device = order.definition.as_ref().map(Definition::device);
    let mounted: Vec<_> = table("/proc/self/mounts").into_iter().filter(is_inside).collect();
    if mounted.iter().any(|entry| Some(&entry[0]) == device.as_ref()) {
        return Ok(true);
    }
    let at_boot = table("/etc/fstab").into_iter().filter(is_inside);
    match mounted.into_iter().chain(at_boot).next() {
        Some(entry) => Err(format!(
            "{} is a mount point; unmount it, remove it from /etc/fstab, and put its files in its place",
            entry[1]
        )),
        None => Ok(false),
    }
}

/// Fails if any of the original files are mounted elsewhere, now or at boot.
fn refuse_bind_mounts(root: &Path) -> Result<(), String> {
    let has_option = |entry: &[String], word| {
        entry
            .get(3)
            .is_some_and(|options| options.split(',').any(|o| o == word))
    };
    let is_from_inside = |entry: &Vec<String>| {
        let source = unescape(&entry[0]);
        source.canonicalize().unwrap_or(source).starts_with(root) && !has_option(entry, "noauto")
    };
    let mut targets: Vec<PathBuf> = Vec::new();
    if let Ok(point) = MountPoint::find(root) {
        targets.extend(point.bind_mounts().map(Path::to_owned));
    }
    let at_boot = table("/etc/fstab").into_iter().filter(is_from_inside);
    targets.extend(at_boot.map(|entry| unescape(&entry[1])));
    if let Some(target) = targets.first() {
        return Err(format!(
            "{0} is mounted from {1}, and would keep using the original files; unmount it, remove it from /etc/fstab, and \
             let the cluster mount it, for example with --service Filesystem::{1}/DIRECTORY::{0}::none::bind",
            target.display(),
            root.display()
        ));
    }
    Ok(())
}

/// For a directory on which the mirror is not mounted.
fn refuse_loop_devices(root: &Path) -> Result<(), String> {
    for device in fs::read_dir("/sys/block").into_iter().flatten().flatten() {
        let file = fs::read_to_string(device.path().join("loop/backing_file")).unwrap_or_default();
        if Path::new(file.trim_end()).starts_with(root) {
            return Err(format!(
                "/dev/{} is using {}, and would keep using the original; detach it, and let the cluster mount it",
                device.file_name().display(),
                file.trim_end()
            ));
        }
    }
    Ok(())
}

/// Replaces the IDs with this node's.
pub fn look_up(mut owners: Vec<Owner>) -> Vec<Owner> {
    for owner in &mut owners {
        let id = if owner.is_group {
            files::group(&owner.name).map(|(id, _)| id)
        } else {
            files::user_id(&owner.name)
        };
        owner.id = id.map(u64::from);
    }
    owners
}

fn record_path(definition: &Definition) -> PathBuf {
    paths::state().join(format!("{}.original", definition.name()))
}

/// Lets a repetition notice that a service has used the original files again.
pub fn record(definition: &Definition, original: &Listing) -> Result<(), String> {
    let path = record_path(definition);
    fs::create_dir_all(paths::state()).map_err(at(&path))?;
    files::put(&path, original.fingerprint.line().as_bytes(), 0o644, true).map_err(at(&path))
}

/// For a node whose files are not being copied. An existing record is replaced only for a new mirror.
pub fn record_unused(order: &Order, definition: &Definition) -> Result<(), String> {
    let is_recorded = order.file_system_bytes == 0 && record_path(definition).exists();
    if is_recorded || is_mirror_mounted(order, &real_path(&order.mount))? {
        return Ok(());
    }
    record(definition, &Listing::of(&order.mount, &mut Progress::new())?)
}
