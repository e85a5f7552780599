//! The PID files, which have the same names as keepalived's. All of them contain the same process ID.
//!
//! They keep a second daemon from starting. keepalived 2.2 reads them, and 2.3 tests their locks.

use super::Options;
use crate::conf::Config;
use ha_base::paths;
use ha_sys::files::{put, write_lock};
use std::fs;
use std::path::{Path, PathBuf};

#[derive(Debug)]
pub struct PidFiles {
    paths: Vec<PathBuf>,
    locks: Vec<fs::File>,
}

impl PidFiles {
    pub fn new(options: &Options, config: &Config) -> Self {
        let namespace = options.namespace.as_ref().or(config.namespace.as_ref());
        let has_directory = namespace.is_some() || config.daemon_name.is_some() || config.use_pid_dir;
        let defaults = if has_directory {
            let directory = paths::run()
                .join("keepalived")
                .join(namespace.map_or("", String::as_str));
            let suffix = config
                .daemon_name
                .as_ref()
                .map_or(String::new(), |name| format!("_{name}"));
            ["keepalived", "vrrp"].map(|name| directory.join(format!("{name}{suffix}.pid")))
        } else {
            ["keepalived.pid", "keepalived_vrrp.pid"].map(|name| paths::run().join(name))
        };
        let given = [&options.pid_file, &options.vrrp_pid_file];
        let both = given
            .into_iter()
            .zip(defaults)
            .map(|(given, default)| given.clone().unwrap_or(default));
        // keepalived documents the name above, but uses this one.
        let actual = (!has_directory && options.vrrp_pid_file.is_none()).then(|| paths::run().join("vrrp.pid"));
        Self {
            paths: both.chain(actual).chain(options.checkers_pid_file.clone()).collect(),
            locks: Vec::new(),
        }
    }

    /// Returns the PID in the files, if it belongs to a running hb_vrrp or keepalived.
    pub fn running(&self) -> Option<u32> {
        self.paths.iter().filter_map(|file| pid_in(file)).find(|pid| {
            let name = fs::read_to_string(format!("/proc/{pid}/comm")).unwrap_or_default();
            *pid != std::process::id() && ["hb_vrrp", "keepalived"].contains(&name.trim())
        })
    }

    /// Whether every file contains this PID.
    pub fn all_contain(&self, pid: u32) -> bool {
        self.paths.iter().all(|file| pid_in(file) == Some(pid))
    }

    pub fn write(&mut self) {
        for file in &self.paths {
            let directory = file
                .parent()
                .filter(|_| file.starts_with(paths::run().join("keepalived")));
            let written = directory
                .map_or(Ok(()), fs::create_dir_all)
                .and_then(|()| put(file, format!("{}\n", std::process::id()).as_bytes(), 0o644, true));
            match written.and_then(|()| write_lock(file)) {
                Ok(lock) => self.locks.push(lock),
                Err(e) => log::warn!("cannot write pid file {}: {e}", file.display()),
            }
        }
    }

    pub fn remove(&self) {
        for file in &self.paths {
            let _ = fs::remove_file(file);
        }
    }
}

fn pid_in(file: &Path) -> Option<u32> {
    fs::read_to_string(file).ok()?.trim().parse().ok()
}
