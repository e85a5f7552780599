//! The FIFO through which hb_standby, hb_takeover and hb_maintenance reach the daemon, and the files that keep a standby.
//!
//! `hb_vrrp_ID.standby` in /run has a line for each instance that hb_standby has moved away: its name, a tab, and the
//! priority of the master. Version 0.3.0 wrote only the name. The empty file `hb_vrrp_ID.maintenance` in the state
//! directory exists while the whole host is in standby.

use crate::machine::Standbys;
use ha_base::paths;
use ha_base::status::vrrp::Request;
use ha_sys::fifo;
use ha_sys::files::{put, put_note};
use md5::{Digest, Md5};
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

/// The capacity of a FIFO. A command writes all its lines at once, so a read of this size ends with a whole line.
const CAPACITY: usize = 64 << 10;

/// Several daemons may run on one host, each with its own configuration file.
pub fn fifo_path(configuration: &Path) -> PathBuf {
    let digest = Md5::digest(configuration.as_os_str().as_bytes());
    let id: String = digest[..4].iter().map(|b| format!("{b:02x}")).collect();
    paths::run().join(format!("hb_vrrp_{id}.fifo"))
}

pub struct Requests {
    path: PathBuf,
    fifo: Option<OwnedFd>,
    standbys: Standbys,
}

impl Requests {
    pub fn open(configuration: &Path) -> Self {
        let path = fifo_path(configuration);
        let fifo = fifo::make_ours(&path, 0o600, None);
        let text = fs::read_to_string(path.with_extension("standby")).unwrap_or_default();
        Self {
            fifo: fifo
                .inspect_err(|e| log::warn!("cannot create FIFO {}: {e}", path.display()))
                .ok(),
            standbys: Standbys {
                of_host: maintenance_path(&path).exists(),
                of_instances: text.lines().map(parse_line).collect(),
            },
            path,
        }
    }

    pub fn fd(&self) -> Option<BorrowedFd<'_>> {
        self.fifo.as_ref().map(AsFd::as_fd)
    }

    /// Returns the pending requests.
    pub fn read(&self) -> Vec<Request> {
        let mut bytes = vec![0; CAPACITY];
        let length = self.fd().and_then(|fd| fifo::read(fd, &mut bytes).ok()).unwrap_or(0);
        String::from_utf8_lossy(&bytes[..length])
            .lines()
            .filter_map(Request::parse)
            .collect()
    }

    pub fn standbys(&self) -> &Standbys {
        &self.standbys
    }

    /// Records the standbys, if they have changed.
    pub fn save(&mut self, standbys: Standbys) {
        if standbys.of_instances != self.standbys.of_instances {
            let path = self.path.with_extension("standby");
            let lines = standbys.of_instances.iter();
            let text: String = lines.map(|(name, master)| format!("{name}\t{master}\n")).collect();
            if text.is_empty() {
                report(&path, fs::remove_file(&path));
            } else {
                report(&path, put_note(&path, text.as_bytes(), 0o644).map(drop));
            }
        }
        if standbys.of_host != self.standbys.of_host {
            let path = maintenance_path(&self.path);
            if standbys.of_host {
                report(
                    &path,
                    fs::create_dir_all(paths::state()).and_then(|()| put(&path, b"", 0o644, true)),
                );
            } else {
                report(
                    &path,
                    fs::remove_file(&path).and_then(|()| fs::File::open(paths::state())?.sync_all()),
                );
            }
        }
        self.standbys = standbys;
    }

    pub fn close(&mut self) {
        if self.fifo.take().is_some() {
            let _ = fs::remove_file(&self.path);
        }
    }
}

fn maintenance_path(fifo: &Path) -> PathBuf {
    let path = paths::state().join(fifo.file_name().unwrap_or_default());
    path.with_extension("maintenance")
}

fn parse_line(line: &str) -> (String, u8) {
    let with_priority = line
        .rsplit_once('\t')
        .and_then(|(name, master)| Some((name, master.parse().ok()?)));
    let (name, master) = with_priority.unwrap_or((line, 1));
    (name.to_owned(), master)
}

fn report(path: &Path, saved: io::Result<()>) {
    if let Err(e) = saved {
        log::error!(
            "cannot update {}, so a restart will undo this change of the standby: {e}",
            path.display()
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_of_version_0_3_0_is_a_standby_whose_master_is_not_known_yet() {
        assert_eq!(parse_line("web 2"), ("web 2".to_owned(), 1));
        assert_eq!(parse_line("web 2\t102"), ("web 2".to_owned(), 102));
    }
}
