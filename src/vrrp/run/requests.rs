//! The FIFO through which hb_standby and hb_takeover reach the daemon, and the file in which a standby survives a
//! restart. Both are in /run.

use ha_base::paths;
use ha_base::status::vrrp::Request;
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
    standbys: Vec<String>,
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
            standbys: text.lines().map(str::to_owned).collect(),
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

    pub fn standbys(&self) -> &[String] {
        &self.standbys
    }

    /// Records the instances that are in standby, if they have changed.
    pub fn save(&mut self, standbys: Vec<String>) {
        if standbys == self.standbys {
            return;
        }
        let path = self.path.with_extension("standby");
        let text: String = standbys.iter().map(|name| format!("{name}\n")).collect();
        let saved: io::Result<()> = match text.is_empty() {
            true => fs::remove_file(&path),
            false => put_note(&path, text.as_bytes(), 0o644).map(drop),
        };
        if let Err(e) = saved {
            log::warn!(
                "cannot write {}, so a restart will forget the standby: {e}",
                path.display()
            );
        }
        self.standbys = standbys;
    }

    pub fn close(&mut self) {
        if self.fifo.take().is_some() {
            let _ = fs::remove_file(&self.path);
        }
    }
}
