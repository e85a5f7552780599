//! Moves the files beneath a mount point to a directory next to it, so that no service can be started on them.

use crate::agent::store::at;
use crate::agent::{output_of, run};
use ha_scripts::mount_point::MountPoint;
use std::fs::{self, DirEntry, File};
use std::io;
use std::os::unix::fs::{MetadataExt, chown};
use std::path::{Path, PathBuf};
use std::process::Command;

/// The suffix of the new directory while files are being moved.
const PARTIAL: &str = ".original.partial";
const KEYS: &str = ".ssh";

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

/// Fails if the files are in use. Nothing would find such a server after they have been moved.
pub fn refuse_users(mount: &Path) -> Result<(), String> {
    let point = MountPoint::find(mount).map_err(at(mount))?;
    if let Some(server) = point.users().map_err(at(mount))?.iter().find(|user| user.is_server()) {
        return Err(format!(
            "{server} is using the files beneath {}; stop it first",
            mount.display()
        ));
    }
    let target = point.bind_mounts().next();
    target.map_or(Ok(()), |target| {
        Err(format!(
            "{} is mounted from beneath {}, so its files are not mirrored; unmount it, and see hb_setup(8)",
            target.display(),
            mount.display()
        ))
    })
}

/// Returns the new directory, if there were any files. The mirror may be mounted.
pub fn put_aside(mount: &str) -> Result<Option<String>, String> {
    let mount = Path::new(mount);
    if !mount.exists() {
        return Ok(None);
    }
    let point = MountPoint::find(mount).map_err(at(mount))?;
    let beneath = point.beneath().map_err(at(mount))?;
    let is_empty = entries(&beneath.path).map_err(at(mount))?.iter().all(is_for_logins);
    if is_empty && !with_suffix(&beneath.path, PARTIAL).exists() {
        return Ok(None);
    }
    refuse_users(mount)?;
    let suffix =
        move_entries(&beneath.path).map_err(|e| format!("cannot move the files beneath {}: {e}", mount.display()))?;
    Ok(Some(with_suffix(point.path(), &suffix).display().to_string()))
}

fn entries(directory: &Path) -> io::Result<Vec<DirEntry>> {
    fs::read_dir(directory)?.collect()
}

/// Whether [`restore_logins`] would put it back.
fn is_for_logins(entry: &DirEntry) -> bool {
    let is_keys = |entry: &DirEntry| entry.file_name() == KEYS;
    is_keys(entry) || entries(&entry.path()).is_ok_and(|all| matches!(&all[..], [only] if is_keys(only)))
}

/// The directory may be a home directory, or contain some, and their users must still be able to log in to a standby.
fn restore_logins(aside: &Path, directory: &Path) -> Result<(), String> {
    let entries = fs::read_dir(aside).map_err(at(aside))?.flatten();
    let subdirectories = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
    let homes = subdirectories
        .map(|entry| PathBuf::from(entry.file_name()))
        .chain([PathBuf::new()]);
    for keys in homes
        .map(|home| home.join(KEYS))
        .filter(|keys| aside.join(keys).is_dir())
    {
        let mut copy = Command::new("cp");
        copy.args(["-a", "--parents", "--"])
            .arg(keys)
            .arg(directory)
            .current_dir(aside);
        output_of("cp", copy.output())?;
    }
    Ok(())
}

/// Returns the suffix of the new directory. An attempt that was interrupted is continued, so the files stay together.
fn move_entries(directory: &Path) -> io::Result<String> {
    let partial = with_suffix(directory, PARTIAL);
    if !partial.exists() {
        fs::create_dir(&partial)?;
    }
    let about = fs::metadata(directory)?;
    chown(&partial, Some(about.uid()), Some(about.gid()))?;
    fs::set_permissions(&partial, about.permissions())?;
    for entry in entries(directory)? {
        rename(&entry.path(), &partial.join(entry.file_name()))?;
    }
    restore_logins(&partial, directory).map_err(io::Error::other)?;
    let suffix = suffixes().nth(existing(directory).count()).unwrap_or_default();
    fs::rename(&partial, with_suffix(directory, &suffix))?;
    for changed in [
        directory.to_owned(),
        with_suffix(directory, &suffix),
        directory.join(".."),
    ] {
        File::open(changed)?.sync_all()?;
    }
    Ok(suffix)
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
