//! A server that was started outside its unit, as by `pg_ctl start`, is a copy of that unit.
//!
//! systemd does not know it. It is recognized by what it has in common with the unit's last main process: the program, and the
//! working directory, which for a database is its data directory. It must also be waiting for clients.

use super::family::{Family, HEARTBEAT};
use super::systemctl::Systemd;
use crate::descriptors;
use crate::status::OUTSIDE_ITS_UNIT;
use ha_sys::files::{put_note, read_note};
use ha_sys::process;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

fn note(family: &Family) -> PathBuf {
    ha_base::paths::run().join("heartbeat/servers").join(&family.named().id)
}

fn program(pid: u32) -> Option<String> {
    let path = fs::read_link(format!("/proc/{pid}/exe")).ok()?;
    // An upgrade may have replaced it.
    Some(path.to_str()?.trim_end_matches(" (deleted)").to_owned())
}

/// `PROGRAM DIRECTORY`. Most daemons work in the root directory, which identifies nothing.
fn identity(pid: u32) -> Option<String> {
    let directory = fs::read_link(format!("/proc/{pid}/cwd")).ok()?;
    (directory != Path::new("/")).then_some(format!("{} {}", program(pid)?, directory.display()))
}

/// Errors are ignored, because any user may query a unit.
pub fn remember(family: &Family) {
    let identities: Vec<String> = family.main_processes().filter_map(identity).collect();
    let (path, text) = (note(family), identities.join("\n"));
    if !text.is_empty() && !read_note(&path).is_ok_and(|known| known == text) {
        let _ = path.parent().map(fs::create_dir_all);
        let _ = put_note(&path, text.as_bytes(), 0o644);
    }
}

/// A container may have the same path for another directory.
fn shares_our_files(pid: u32) -> bool {
    let link = PathBuf::from(format!("/proc/{pid}/cwd"));
    let inode = |path: &Path| path.metadata().ok().map(|about| (about.dev(), about.ino()));
    fs::read_link(&link).is_ok_and(|directory| inode(&directory) == inode(&link))
}

/// Several services may run the same interpreter in one directory.
fn has_its_own_unit(systemd: Systemd, pid: u32) -> bool {
    let groups = fs::read_to_string(format!("/proc/{pid}/cgroup")).unwrap_or_default();
    let Some(id) = groups.split(['/', '\n']).find(|name| name.ends_with(".service")) else {
        return false;
    };
    let main = systemd.show(&[id]).ok().and_then(|units| units[0].main_process);
    id != HEARTBEAT && main.is_none_or(|main| program(main) == program(pid))
}

pub fn find(systemd: Systemd, family: &Family) -> Vec<u32> {
    let Ok(known) = read_note(&note(family)) else {
        return Vec::new();
    };
    let is_stray = |pid: &u32| {
        identity(*pid).is_some_and(|identity| known.lines().any(|line| line == identity))
            && shares_our_files(*pid)
            && family.members.iter().all(|unit| !unit.left_over.contains(pid))
            && !descriptors::listeners(*pid, *pid).is_empty()
            && !has_its_own_unit(systemd, *pid)
    };
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    pids.filter(is_stray).collect()
}

/// After SIGTERM, PostgreSQL would wait for its clients to disconnect.
pub fn ask_to_stop(pid: u32) {
    let is_postgresql = program(pid).is_some_and(|path| path.ends_with("/postgres"));
    let _ = match is_postgresql {
        true => process::interrupt(pid),
        false => process::signal(pid, false),
    };
}

pub fn describe(family: &Family, pid: u32) -> String {
    format!("the server of {} {OUTSIDE_ITS_UNIT} (PID {pid})", family.named().id)
}
