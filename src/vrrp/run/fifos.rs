//! The FIFOs that receive a line for each state change, and the programs that read them.

use super::call::Lifetime;
use super::commands::NO_TIMEOUT;
use super::files::Outlet;
use crate::conf::Fifo;
use ha_base::ids::JobId;
use ha_base::time::{Duration, Instant};
use ha_scripts::runner::Jobs;
use ha_sys::fifo::{self, Access};
use ha_sys::poll::{Want, wait};
use std::fs::{self, File, Permissions};
use std::io;
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::fs::{PermissionsExt, fchown};
use std::path::Path;

/// At shutdown, the time that readers get for the last lines, and then again to exit.
const READERS_WITHIN: Duration = Duration::from_secs(1);

struct Open {
    outlet: Outlet,
    file: File,
    /// Whether hb_vrrp has created the FIFO, and therefore removes it.
    is_ours: bool,
    reader: Option<JobId>,
}

pub struct Fifos {
    open: Vec<Open>,
    readers: Jobs,
    last: u64,
}

impl Fifos {
    pub fn new() -> Self {
        Self {
            open: Vec::new(),
            readers: Jobs::new(Vec::new(), Vec::new()),
            last: 0,
        }
    }

    pub fn fds(&self) -> Vec<BorrowedFd<'_>> {
        self.readers.fds()
    }

    pub fn deadline(&self) -> Instant {
        self.readers.deadline()
    }

    /// Logs the output of the readers, and reaps them.
    pub fn turn(&mut self, now: Instant) {
        for ended in self.readers.tick(now) {
            // The next reload starts it again.
            self.open
                .iter_mut()
                .for_each(|open| _ = open.reader.take_if(|job| *job == ended.job));
        }
    }

    pub fn write(&self, wants: impl Fn(&Fifo) -> bool, line: &str) {
        for open in self.open.iter().filter(|open| wants(&open.outlet.fifo)) {
            if let Err(e) = fifo::write(open.file.as_fd(), line.as_bytes()) {
                log::warn!("FIFO {}: dropped a line: {e}", open.outlet.fifo.path);
            }
        }
    }

    /// Applies a new configuration. A FIFO with the same reader stays open, so that the reader sees no end-of-file and
    /// lines are buffered for a late one.
    pub fn adopt(&mut self, now: Instant, outlets: &[Outlet]) {
        let is_same = |a: &Outlet, b: &Outlet| (&a.fifo.path, &a.reader) == (&b.fifo.path, &b.reader);
        let all = std::mem::take(&mut self.open).into_iter();
        let (mut kept, old): (Vec<Open>, _) =
            all.partition(|open| open.exists() && outlets.iter().any(|new| is_same(&open.outlet, new)));
        old.into_iter().for_each(|open| self.close(now, open));
        for outlet in outlets {
            let open = match kept.iter().position(|open| is_same(&open.outlet, outlet)) {
                Some(at) => Ok(kept.remove(at)),
                None => Open::new(outlet),
            };
            match open {
                Ok(mut open) => {
                    open.outlet.clone_from(outlet);
                    if let Err(e) = open.grant() {
                        log::warn!("FIFO {}: cannot grant access to its reader: {e}", outlet.fifo.path);
                    }
                    open.reader = open.reader.or_else(|| self.start_reader(now, outlet));
                    self.open.push(open);
                }
                Err(e) => log::warn!("cannot create FIFO {}: {e}", outlet.fifo.path),
            }
        }
    }

    fn start_reader(&mut self, now: Instant, outlet: &Outlet) -> Option<JobId> {
        let (call, path) = (outlet.reader.as_ref()?.with_lifetime(Lifetime::Tied), &outlet.fifo.path);
        let program = call.job(format!("reader of {path}"), std::slice::from_ref(path), NO_TIMEOUT);
        self.last += 1;
        self.readers.start_program(now, JobId(self.last), program);
        Some(JobId(self.last))
    }

    fn close(&mut self, now: Instant, open: Open) {
        if let Some(job) = open.reader {
            self.readers.terminate(now, job);
        }
        if open.is_ours && open.exists() {
            let _ = fs::remove_file(&open.outlet.fifo.path);
        }
    }

    /// Ends the readers, and removes the FIFOs. This blocks.
    pub fn end(&mut self) {
        self.wait_for_readers();
        self.adopt(ha_sys::now(), &[]);
        self.wait_for_readers();
    }

    fn wait_for_readers(&mut self) {
        let until = ha_sys::now() + READERS_WITHIN;
        while self.readers.running() > 0 && ha_sys::now() < until {
            let wants: Vec<Want<'_>> = self.fds().into_iter().map(Want::read).collect();
            if wait(&wants, self.deadline().min(until)).is_err() {
                return;
            }
            self.turn(ha_sys::now());
        }
    }
}

impl Open {
    fn new(outlet: &Outlet) -> io::Result<Self> {
        let path = Path::new(&outlet.fifo.path);
        let is_ours = match fifo::make(path, 0o600) {
            Err(e) if e.kind() == io::ErrorKind::AlreadyExists => false,
            made => made.map(|()| true)?,
        };
        Ok(Self {
            outlet: outlet.clone(),
            file: fifo::open_fifo(path, Access::Both)?.0.into(),
            is_ours,
            reader: None,
        })
    }

    fn exists(&self) -> bool {
        fifo::facts(self.file.as_fd()).map_or(true, |facts| facts.links > 0)
    }

    /// Sets the owner and mode. A FIFO that existed before is left alone, unless its reader or owner is configured.
    fn grant(&self) -> io::Result<()> {
        let Outlet {
            fifo,
            reader,
            owner,
            mode,
        } = &self.outlet;
        let has_user = !fifo.owner.is_empty() || reader.as_ref().is_some_and(|call| call.user.is_some());
        if self.is_ours {
            self.file.set_permissions(Permissions::from_mode(*mode))?;
        }
        match owner.filter(|_| self.is_ours || has_user) {
            Some((user, group)) => fchown(&self.file, Some(user), self.is_ours.then_some(group)),
            None => Ok(()),
        }
    }
}
