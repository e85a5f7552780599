//! The processes that use the files beneath a mount point.

use super::table::Location;
use super::{mounts_of, read_lossy};
use crate::descriptors;
use ha_base::sorted::Map;
use ha_sys::mounts;
use std::fmt;
use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

const DAEMON: &str = "heartbeatd";

/// A process that works in the directory, or has a file there open for writing.
#[derive(Debug)]
pub struct User {
    pub pid: u32,
    /// The name of such a file, as the process sees it.
    pub written: Option<PathBuf>,
    /// One of those files is not a log.
    writes_data: bool,
    works_there: bool,
}

/// The ID of a mount, and the path under which it shows the directory.
type View = (u64, PathBuf);

/// Omits heartbeat's daemon with its children, and this process with its ancestors.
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
            let is_foreign = |user: &User| !is_daemon(user.pid) && !parent(user.pid).is_some_and(is_daemon);
            users.extend(User::examine(pid, views).filter(is_foreign));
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

fn is_daemon(pid: u32) -> bool {
    let program = fs::read_link(format!("/proc/{pid}/exe")).unwrap_or_default();
    // The name has a suffix after an upgrade.
    let name = program.file_name().unwrap_or_default();
    name.to_string_lossy().starts_with(DAEMON)
}

pub fn is_named_like_a_log(path: &Path) -> bool {
    let path = path.to_string_lossy().to_ascii_lowercase();
    let mut words = path.split(|c: char| !c.is_ascii_alphabetic());
    path.ends_with(".out") || words.any(|word| ["log", "logs", "syslog"].contains(&word))
}

impl User {
    fn examine(pid: u32, views: &[View]) -> Option<Self> {
        // Returns the rest of the path. That is tested first, because any access to another file could hang.
        let inside = |link: &Path, target: &Path| {
            let mut matching = views
                .iter()
                .filter_map(|(id, path)| Some((*id, target.strip_prefix(path).ok()?)));
            let found = matching.find(|(id, _)| mounts::id_of(link).is_ok_and(|found| found == *id));
            found.map(|(_, rest)| rest.to_owned())
        };
        let cwd = PathBuf::from(format!("/proc/{pid}/cwd"));
        let mut user = Self {
            pid,
            written: None,
            writes_data: false,
            works_there: fs::read_link(&cwd).is_ok_and(|target| inside(&cwd, &target).is_some()),
        };
        for descriptor in fs::read_dir(format!("/proc/{pid}/fd")).ok()?.flatten() {
            let link = descriptor.path();
            let Ok(target) = fs::read_link(&link) else { continue };
            if let Some(rest) = inside(&link, &target)
                && let Ok(mode) = descriptor.metadata().map(|about| about.mode())
                && mode & 0o200 != 0
            {
                let is_readable = mode & 0o400 != 0;
                user.writes_data |= is_readable || !is_named_like_a_log(&rest);
                user.written = Some(target);
            }
        }
        (user.works_there || user.written.is_some()).then_some(user)
    }

    /// An administrator's shell or editor is not a server, and neither is a daemon that only has its log there.
    pub fn is_server(&self) -> bool {
        (self.writes_data && !self.has_terminal()) || ((self.writes_data || self.works_there) && self.is_listening())
    }

    /// This includes a server that is still starting, and a script that starts it again.
    pub fn may_become_server(&self) -> bool {
        self.is_server() || (self.works_there && !self.has_terminal())
    }

    fn has_terminal(&self) -> bool {
        stat_field(self.pid, 4) != Some(0)
    }

    fn is_listening(&self) -> bool {
        !descriptors::listeners(self.pid, self.pid).is_empty()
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
