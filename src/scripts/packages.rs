//! The package managers. Repairs wait while dpkg or rpm is at work, because a package's scripts stop a service
//! before they replace its files.

use ha_base::sorted::Map;
use ha_base::time::{Duration, Instant};
use ha_sys::files;
use md5::{Digest, Md5};
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

const LONGEST_WAIT: Duration = Duration::from_secs(10 * 60);
const DPKG_LOCKS: [&str; 2] = ["/var/lib/dpkg/lock", "/var/lib/dpkg/lock-frontend"];
const DPKG_STATUS: &str = "/var/lib/dpkg/status";
const RPM_LOCKS: [&str; 2] = ["/var/lib/rpm/.rpm.lock", "/usr/lib/sysimage/rpm/.rpm.lock"];
/// The beginnings of the names of programs that also hold dpkg's locks while they download, or wait at a prompt.
const FRONT_ENDS: [&str; 4] = ["apt", "unattended-upgr", "packagekitd", "synaptic"];
/// Such a program may run dpkg once to unpack a package, and again this much later to configure it.
const BETWEEN_RUNS: Duration = Duration::from_secs(60);

fn is_front_end(pid: i32) -> bool {
    let name = fs::read_to_string(format!("/proc/{pid}/comm")).unwrap_or_default();
    FRONT_ENDS.iter().any(|front_end| name.starts_with(front_end))
}

fn has_dpkg_just_run() -> bool {
    let changed = fs::metadata(DPKG_STATUS).and_then(|status| status.modified());
    changed.is_ok_and(|at| at.elapsed().is_ok_and(|age| age < BETWEEN_RUNS))
}

/// The package manager that is changing this host's packages.
pub fn busy_manager() -> Option<&'static str> {
    // A holder with the ID 0 is outside this PID namespace. A node of a lab sees the locks of its host in that way.
    let holder = |lock: &&str| files::write_lock_holder(Path::new(lock)).filter(|pid| *pid != 0);
    if DPKG_LOCKS
        .iter()
        .filter_map(holder)
        .any(|pid| !is_front_end(pid) || has_dpkg_just_run())
    {
        Some("dpkg")
    } else if RPM_LOCKS.iter().find_map(holder).is_some() {
        Some("rpm")
    } else {
        None
    }
}

/// Each line has a path and its MD5 sum.
fn dpkg_conffiles() -> io::Result<Output> {
    Command::new("dpkg-query")
        .args(["-W", "-f", "${Conffiles}\\n"])
        .output()
}

/// Those of these [`packaged`] files that differ from the package's version.
pub fn edited(files: &[PathBuf]) -> Vec<&PathBuf> {
    if files.is_empty() {
        return Vec::new();
    }
    let text = |ended: Output| String::from_utf8_lossy(&ended.stdout).into_owned();
    if let Ok(listing) = dpkg_conffiles().map(text) {
        let line_for = |file: &PathBuf| {
            let sum = Md5::digest(fs::read(file).unwrap_or_default());
            let digits: String = sum.iter().map(|byte| format!("{byte:02x}")).collect();
            format!(" {} {digits}", file.display())
        };
        return files.iter().filter(|file| !listing.contains(&line_for(file))).collect();
    }
    let mut rpm = Command::new("rpm");
    let report = rpm.args(["-V", "--nodeps", "--noscripts", "-f"]).args(files).output();
    let report = report.map(text).unwrap_or_default();
    // The third character of a line is about the digest.
    let changed = report.lines().filter(|line| line.get(2..3) == Some("5"));
    let changed: Vec<&Path> = changed
        .filter_map(|line| line.split(' ').next_back())
        .map(Path::new)
        .collect();
    files.iter().filter(|file| changed.contains(&file.as_path())).collect()
}

/// Those of these files in /etc that belong to a package.
pub fn packaged(files: &[PathBuf]) -> Vec<&PathBuf> {
    if !files.iter().any(|file| file.starts_with("/etc")) {
        return Vec::new();
    }
    let listing = dpkg_conffiles().or_else(|_| Command::new("rpm").arg("-qfl").args(files).output());
    let listing = listing.map(|ended| ended.stdout).unwrap_or_default();
    let listing = String::from_utf8_lossy(&listing);
    let known: Vec<&Path> = listing
        .lines()
        .filter_map(|line| line.split_whitespace().next())
        .map(Path::new)
        .collect();
    files.iter().filter(|file| known.contains(&file.as_path())).collect()
}

/// The resources whose repairs have been postponed, and since when.
#[derive(Debug, Default)]
pub struct Postponed(Map<String, Instant>);

impl Postponed {
    /// Call this for each failed check, with the [`busy_manager`]. Returns the text for the status if the repair must wait.
    pub fn postpone(&mut self, now: Instant, resource: &str, manager: Option<&str>) -> Option<String> {
        let manager = manager?;
        let since = *self.0.entry(resource.to_owned()).or_insert(now);
        if now - since >= LONGEST_WAIT {
            return None;
        }
        let minutes = LONGEST_WAIT.as_secs() / 60;
        Some(format!(
            "the repair is waiting for the package manager ({manager}), for at most {minutes} minutes"
        ))
    }

    /// Call this when the resource works again or has been stopped. Returns false if no repair was postponed.
    pub fn end(&mut self, resource: &str) -> bool {
        self.0.remove(resource).is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_outage_waits_for_a_limited_time() {
        let mut postponed = Postponed::default();
        #[rustfmt::skip]
        let table = [
            // seconds, resource, manager, waits
            (0,   "db",  None,         false),
            (10,  "db",  Some("dpkg"), true),
            (609, "db",  Some("dpkg"), true),
            (610, "db",  Some("dpkg"), false),
            (610, "web", Some("dpkg"), true),
            (611, "web", None,         false),
        ];
        for (seconds, resource, manager, waits) in table {
            let text = postponed.postpone(Instant::from_millis(seconds * 1000), resource, manager);
            assert_eq!(text.is_some(), waits, "{seconds} s, {resource}");
        }
        assert!(postponed.end("db"));
        assert!(
            postponed
                .postpone(Instant::from_millis(700_000), "db", Some("rpm"))
                .is_some()
        );
    }
}
