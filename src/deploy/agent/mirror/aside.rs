//! Moves the files beneath a mount point to a directory next to it, so that no service can be started on them.

use crate::agent::run;
use crate::agent::store::at;
use ha_scripts::mount_point::MountPoint;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{MetadataExt, chown};
use std::path::{Path, PathBuf};

fn with_suffix(directory: &Path, suffix: &str) -> PathBuf {
    let mut name = directory.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

fn suffixes() -> impl Iterator<Item = String> {
    std::iter::once(".original".to_owned()).chain((2..u32::MAX).map(|number| format!(".original.{number}")))
}

/// The directories to which files have been moved, oldest first.
pub fn existing(mount_point: &Path) -> impl Iterator<Item = PathBuf> {
    let all = suffixes().map(|suffix| with_suffix(mount_point, &suffix));
    all.take_while(|path| path.symlink_metadata().is_ok())
}

/// Returns the new directory, if there were any files. The mirror may be mounted.
pub fn put_aside(mount: &str) -> Result<Option<String>, String> {
    let mount = Path::new(mount);
    if !mount.exists() {
        return Ok(None);
    }
    let point = MountPoint::find(mount).map_err(at(mount))?;
    // Nothing would find such a server afterwards.
    if let Some(server) = point.users().map_err(at(mount))?.iter().find(|user| user.is_server()) {
        return Err(format!(
            "{server} is using the files beneath {}; stop it first",
            mount.display()
        ));
    }
    if let Some(target) = point.bind_mounts().next() {
        return Err(format!(
            "{} is mounted from beneath {}, so its files are not mirrored; unmount it, and see hb_setup(8)",
            target.display(),
            mount.display()
        ));
    }
    let beneath = point.beneath().map_err(at(mount))?;
    let suffix =
        move_entries(&beneath.path).map_err(|e| format!("cannot move the files beneath {}: {e}", mount.display()))?;
    Ok(suffix.map(|suffix| with_suffix(point.path(), &suffix).display().to_string()))
}

/// Returns the suffix of the new directory. An attempt that was interrupted is continued, so the files stay together.
fn move_entries(directory: &Path) -> io::Result<Option<String>> {
    let entries = fs::read_dir(directory)?.collect::<io::Result<Vec<_>>>()?;
    let partial = with_suffix(directory, ".original.partial");
    if entries.is_empty() && !partial.exists() {
        return Ok(None);
    }
    if !partial.exists() {
        fs::create_dir(&partial)?;
    }
    let about = fs::metadata(directory)?;
    chown(&partial, Some(about.uid()), Some(about.gid()))?;
    fs::set_permissions(&partial, about.permissions())?;
    for entry in entries {
        rename(&entry.path(), &partial.join(entry.file_name()))?;
    }
    let suffix = suffixes().nth(existing(directory).count()).unwrap_or_default();
    fs::rename(&partial, with_suffix(directory, &suffix))?;
    for changed in [
        directory.to_owned(),
        with_suffix(directory, &suffix),
        directory.join(".."),
    ] {
        File::open(changed)?.sync_all()?;
    }
    Ok(Some(suffix))
}

/// Nothing is ever replaced. The directory may be a btrfs subvolume, out of which files have to be copied.
fn rename(from: &Path, to: &Path) -> io::Result<()> {
    let mut to = to.to_owned();
    while to.symlink_metadata().is_ok() {
        to = with_suffix(&to, ".again");
    }
    match fs::rename(from, &to) {
        Err(e) if e.kind() == io::ErrorKind::CrossesDevices => {
            let moved = run("mv", &["--", &from.display().to_string(), &to.display().to_string()]);
            moved.map(drop).map_err(io::Error::other)
        }
        result => result,
    }
}
