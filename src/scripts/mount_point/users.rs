//! The processes that use the files beneath a mount point.

use super::table::Location;
use super::{mounts_of, read_lossy};
use ha_base::sorted::Map;
use ha_sys::mounts;
use std::fmt;
use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The tables of network sockets, each with the state of a socket that is waiting for clients.
const LISTENING: [(&str, &str); 4] = [("tcp", "0A"), ("tcp6", "0A"), ("udp", "07"), ("udp6", "07")];
/// heartbeat may have its log in the directory.
const DAEMON: &str = "heartbeatd";

/// A process that works in the directory, or has a file there open for writing.
#[derive(Debug)]
pub struct User {
    pub pid: u32,
    /// The name of such a file, as the process sees it.
    pub written: Option<PathBuf>,
    /// The inodes of its sockets.
    sockets: Vec<String>,
}

/// The ID of a mount, and the path under which it shows the directory.
type View = (u64, PathBuf);

/// Omits heartbeat's daemon, and this process with its ancestors.
pub(super) fn of(directory: &Location) -> io::Result<Vec<User>> {
    let views_of = |process: &str| -> Vec<View> {
        let mounts = mounts_of(process).unwrap_or_default().into_iter();
        mounts.filter_map(|m| Some((m.id, m.view_of(directory)?))).collect()
    };
    let namespace_of = |process: &str| fs::read_link(format!("/proc/{process}/ns/mnt")).unwrap_or_default();
    let mut namespaces = Map::new();
    namespaces.insert(namespace_of("self"), views_of("self"));
    let ancestors: Vec<u32> = std::iter::successors(Some(std::process::id()), |pid| parent(*pid)).collect();
    let mut users = Vec::new();
    for entry in fs::read_dir("/proc")? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        let Ok(pid) = name.parse() else { continue };
        let views = namespaces.entry(namespace_of(&name)).or_insert_with(|| views_of(&name));
        if !views.is_empty() && !ancestors.contains(&pid) {
            users.extend(User::examine(pid, views).filter(|user| !user.is_daemon()));
        }
    }
    Ok(users)
}

/// A field of /proc/PID/stat, counted from the one after the name.
fn stat_field(pid: u32, position: usize) -> Option<u32> {
    let text = read_lossy(&format!("/proc/{pid}/stat")).ok()?;
    text.rsplit_once(") ")?.1.split(' ').nth(position)?.parse().ok()
}

fn parent(pid: u32) -> Option<u32> {
    stat_field(pid, 1).filter(|parent| *parent != 0)
}

impl User {
    fn examine(pid: u32, views: &[View]) -> Option<Self> {
        // The path is tested first, because any access to another file could hang.
        let is_inside = |link: &Path, target: &Path| {
            let mut matching = views.iter().filter(|(_, path)| target.starts_with(path));
            matching.any(|(id, _)| mounts::id_of(link).is_ok_and(|found| found == *id))
        };
        let mut user = Self {
            pid,
            written: None,
            sockets: Vec::new(),
        };
        for descriptor in fs::read_dir(format!("/proc/{pid}/fd")).ok()?.flatten() {
            let link = descriptor.path();
            let Ok(target) = fs::read_link(&link) else { continue };
            let is_writable = || descriptor.metadata().is_ok_and(|about| about.mode() & 0o200 != 0);
            if let Some(inode) = target.to_str().and_then(|text| text.strip_prefix("socket:[")) {
                user.sockets.push(inode.trim_end_matches(']').to_owned());
            } else if is_inside(&link, &target) && is_writable() {
                user.written = Some(target);
            }
        }
        let cwd = PathBuf::from(format!("/proc/{pid}/cwd"));
        let works_there = fs::read_link(&cwd).is_ok_and(|target| is_inside(&cwd, &target));
        (works_there || user.written.is_some()).then_some(user)
    }

    fn is_daemon(&self) -> bool {
        let program = fs::read_link(format!("/proc/{}/exe", self.pid)).unwrap_or_default();
        // The name has a suffix after an upgrade.
        let name = program.file_name().unwrap_or_default();
        name.to_string_lossy().starts_with(DAEMON)
    }

    /// An administrator's shell or editor is not a server.
    pub fn is_server(&self) -> bool {
        let has_terminal = stat_field(self.pid, 4) != Some(0);
        (self.written.is_some() && !has_terminal) || self.is_listening()
    }

    fn is_listening(&self) -> bool {
        let is_listed = |(protocol, waiting): (&str, &str)| {
            let table = read_lossy(&format!("/proc/{}/net/{protocol}", self.pid)).unwrap_or_default();
            table
                .lines()
                .any(|line| match line.split_whitespace().collect::<Vec<_>>()[..] {
                    [_, _, _, state, _, _, _, _, _, inode, ..] => {
                        state == waiting && self.sockets.iter().any(|s| s == inode)
                    }
                    _ => false,
                })
        };
        !self.sockets.is_empty() && LISTENING.into_iter().any(is_listed)
    }

    pub fn name(&self) -> String {
        ha_base::text::line(
            read_lossy(&format!("/proc/{}/comm", self.pid))
                .unwrap_or_default()
                .trim(),
        )
        .to_string()
    }
}

impl fmt::Display for User {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} (pid {})", self.name(), self.pid)
    }
}
