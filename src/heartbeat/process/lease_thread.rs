//! The master's lease renewal thread, which has its own link to the core. The main thread may block on a disk or on
//! starting a script for longer than a short lease lasts.

use super::lease::Leases;
use super::link::{ToCore, ToMaster};
use super::say;
use crate::groups::Task;
use ha_base::record::Record;
use ha_base::time::Instant;
use ha_sys::pair::{End, Got, pair};
use ha_sys::poll::{Want, wait};
use ha_sys::process;
use std::io;
use std::os::fd::BorrowedFd;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The stack is small, because it is locked into memory like everything else.
const STACK: usize = 256 * 1024;

#[derive(Debug)]
pub struct LeaseThread {
    leases: Arc<Mutex<Leases>>,
    /// The thread's end of the link.
    ours: End,
    for_cores: End,
}

impl LeaseThread {
    pub fn start(leases: Leases, priority: Option<u8>) -> io::Result<Self> {
        let (ours, theirs) = pair()?;
        let (ours, leases) = (End::new(ours), Arc::new(Mutex::new(leases)));
        let (mut link, shared) = (ours.try_clone()?, Arc::clone(&leases));
        process::urgent_thread("leases", STACK, priority, move || {
            // After an error, the core detects and logs the missing reply.
            while wait(&[Want::read(link.fd())], Instant::NEVER).map_or(true, |ready| !ready[0].hangup) {
                answer(&mut link, &mut lock(&shared));
            }
        })?;
        Ok(Self {
            leases,
            ours,
            for_cores: End::new(theirs),
        })
    }

    pub fn lock(&self) -> MutexGuard<'_, Leases> {
        lock(&self.leases)
    }

    /// Call this before reporting a stop, for the reason given in [`ha_address::renewal_lock`].
    pub fn wait_for_renewal(&self) {
        drop(self.lock());
    }

    /// Carries out the last requests of a core that has exited, and discards the replies.
    pub fn finish(&mut self) {
        let mut leases = lock(&self.leases);
        while answer(&mut self.ours, &mut leases) {}
        while let Ok(Got::Message { .. }) = self.for_cores.receive() {}
    }

    pub fn for_core(&self) -> BorrowedFd<'_> {
        self.for_cores.fd()
    }
}

fn lock(leases: &Mutex<Leases>) -> MutexGuard<'_, Leases> {
    leases.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns false if there was no request.
fn answer(link: &mut End, leases: &mut Leases) -> bool {
    let Ok(Got::Message { bytes, .. }) = link.receive() else {
        return false;
    };
    let Some(ToMaster::Do { task }) = ToMaster::decode(&bytes) else {
        return true;
    };
    let (number, found) = match task {
        Task::Renew { number, at, addresses } => (number, leases.renew(at, addresses)),
        Task::Keep { number, addresses } => {
            leases.keep(&addresses);
            (number, Some(Vec::new()))
        }
        Task::Run { .. }
        | Task::Abort { .. }
        | Task::Reset
        | Task::Fence { .. }
        | Task::Survey { .. }
        | Task::Remember { .. }
        | Task::LoadEdit { .. }
        | Task::Identify { .. }
        | Task::Compare { .. }
        | Task::Replace { .. }
        | Task::Drop { .. }
        | Task::Ping
        | Task::Lookout { .. } => {
            return true;
        }
    };
    if let Some(found) = found {
        say::to_core(link, &ToCore::Renewed { number, found }, None);
    }
    true
}
