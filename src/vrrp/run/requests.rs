//! The FIFO through which hb_standby and hb_takeover reach the daemon, and the file in which their effect survives a
//! restart. Both are in /run.

use crate::machine::Switch;
use ha_base::paths;
use ha_ipc::vrrp_status::Request;
use ha_sys::fifo;
use ha_sys::files::put_note;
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
    switches: Vec<(String, Switch)>,
}

impl Requests {
    pub fn open(configuration: &Path) -> Self {
        let path = fifo_path(configuration);
        let fifo = fifo::make_ours(&path, 0o600, None);
        let text = fs::read_to_string(path.with_extension("switches")).unwrap_or_default();
        let switch = |line: &str| {
            let (word, name) = line.split_once(' ')?;
            let switch = if word == "standby" {
                Switch::Standby
            } else {
                Switch::Raised(word.parse().ok()?)
            };
            Some((name.to_owned(), switch))
        };
        Self {
            fifo: fifo
                .inspect_err(|e| log::warn!("cannot create FIFO {}: {e}", path.display()))
                .ok(),
            switches: text.lines().filter_map(switch).collect(),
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

    pub fn switches(&self) -> &[(String, Switch)] {
        &self.switches
    }

    /// Records the switches, if they have changed.
    pub fn save(&mut self, switches: Vec<(String, Switch)>) {
        if switches == self.switches {
            return;
        }
        let line = |(name, switch): &(String, Switch)| match switch {
            Switch::Standby => format!("standby {name}\n"),
            Switch::Raised(to) => format!("{to} {name}\n"),
        };
        let (path, text) = (
            self.path.with_extension("switches"),
            switches.iter().map(line).collect::<String>(),
        );
        let saved: io::Result<()> = match text.is_empty() {
            true => fs::remove_file(&path),
            false => put_note(&path, text.as_bytes(), 0o644).map(drop),
        };
        if let Err(e) = saved {
            log::warn!(
                "cannot write {}, so a restart will forget the last switchover: {e}",
                path.display()
            );
        }
        self.switches = switches;
    }

    pub fn close(&mut self) {
        if self.fifo.take().is_some() {
            let _ = fs::remove_file(&self.path);
        }
    }
}
