//! The master's part in the quorum protocol: the files, the name of the witness, and the reset of a machine without a lease.

use super::resets::{self, Note};
use crate::messaging::quorum::agreement::{Agreement, Terms};
use crate::messaging::quorum::record::{Guard, Record as LeaseRecord};
use crate::process::file_faults::FileFaults;
use crate::process::link::ToCore;
use crate::process::quorum_files;
use crate::process::state_writer::StateWriter;
use ha_base::ids::NodeName;
use ha_base::paths;
use ha_base::record::Record;
use ha_base::time::Duration;
use ha_conf::HaCf;
use ha_conf::ha_cf::Witness;
use ha_conf::ha_cf::quorum::watchdog_timeout;
use ha_ipc::log_pipe;
use ha_sys::pair::End;
use ha_sys::{files, reboot};
use std::io;
use std::net::{IpAddr, ToSocketAddrs};
use std::os::fd::{AsFd, BorrowedFd};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

const RESOLVER_STACK: usize = 256 * 1024;
const MAX_AGREEMENT_SIZE: u64 = 128 * 1024;

#[derive(Debug)]
pub(super) struct QuorumFiles {
    lease: std::fs::File,
    is_marked: bool,
    /// The agreement that is on disk.
    agreement: Arc<Mutex<Option<Agreement>>>,
    /// The name and address of the witness, and the core that last asked for them.
    resolved: Arc<Mutex<Option<(String, IpAddr)>>>,
    resolved_for: Option<u32>,
    state_writer: Arc<StateWriter>,
    faults: Arc<FileFaults>,
}

impl QuorumFiles {
    pub fn open(me: &NodeName, cf: &HaCf, state_writer: Arc<StateWriter>, faults: Arc<FileFaults>) -> io::Result<Self> {
        let text = files::read_plain(&paths::agreed_settings(), MAX_AGREEMENT_SIZE).unwrap_or_default();
        let agreement = Agreement::parse(&text, me);
        let is_marked = match (&agreement, &cf.quorum) {
            (None, None) => {
                // On a frozen file system, even removing a file that does not exist blocks.
                for file in [paths::leave_marker(), paths::agreed_settings()] {
                    if has_booted() && file.exists() {
                        let _ = std::fs::remove_file(file);
                    }
                }
                false
            }
            // Version 0.2.0 stored only a checksum. A peer with those settings may be getting the votes of another witness.
            (None, Some(wanted)) if !text.is_empty() && text != format!("{:x}\n", Terms::of(wanted).checksum) => true,
            // If the disk cannot be read, assume that the marker exists.
            _ => paths::leave_marker().try_exists().unwrap_or(true),
        };
        Ok(Self {
            lease: quorum_files::open()?,
            is_marked,
            agreement: Arc::new(Mutex::new(agreement)),
            resolved: Arc::default(),
            resolved_for: None,
            state_writer,
            faults,
        })
    }

    pub fn lease(&self) -> BorrowedFd<'_> {
        self.lease.as_fd()
    }

    pub fn record(&self) -> LeaseRecord {
        quorum_files::read(&self.lease)
    }

    pub fn is_marked(&self) -> bool {
        self.is_marked
    }

    pub fn agreement_text(&self) -> String {
        lock(&self.agreement)
            .as_ref()
            .map(ToString::to_string)
            .unwrap_or_default()
    }

    /// The settings that the core obeys, or would obey.
    fn in_force(&self, cf: &HaCf) -> Option<Terms> {
        let recorded = self.record().settings;
        if let Some(agreement) = lock(&self.agreement).as_ref() {
            return Some(agreement.in_force(recorded).clone());
        }
        cf.quorum.as_ref().map(Terms::of)
    }

    /// The timeout that the agreement requires, if there is one.
    pub fn agreed_timeout(&self) -> Option<Duration> {
        lock(&self.agreement).as_ref().map(Agreement::watchdog)
    }

    pub fn watchdog_timeout(&self, cf: &HaCf) -> Duration {
        self.agreed_timeout().unwrap_or_else(|| watchdog_timeout(cf.deadtime))
    }

    /// Returns true if the agreement is on disk. Otherwise the core asks again.
    pub fn store(&mut self, agreement: Option<Agreement>) -> bool {
        if *lock(&self.agreement) != agreement {
            let file = paths::agreed_settings();
            let stored = self.agreement.clone();
            let new = agreement.clone();
            let faults = self.faults.clone();
            // A later attempt could store settings that the core no longer wants.
            self.state_writer.ask("agreed settings", move || {
                let result = put_or_remove(&file, new.as_ref().map(ToString::to_string), 0o600);
                faults.note(&file, &result);
                if result.is_ok() {
                    *lock(&stored) = new;
                }
            });
        }
        let is_stored = *lock(&self.agreement) == agreement;
        if is_stored && agreement.is_none() && self.is_marked {
            self.mark(false, None);
        }
        is_stored
    }

    /// Resets the machine if a previous daemon has left resources without a lease. Opening the watchdog would feed it.
    pub fn reset_unless_leased(&self, cf: &HaCf) {
        let settings = self.in_force(cf).map(|terms| terms.checksum);
        if !quorum_files::record().demands_reset(ha_sys::now(), settings) {
            return;
        }
        log::error!(
            "CRIT: a previous heartbeat process left resources without a quorum lease; resetting this node. \
             Never stop heartbeat with SIGKILL"
        );
        let reason = "heartbeat was killed and its quorum lease expired".to_owned();
        resets::leave(&self.state_writer, Note::SelfFencing(reason));
        Self::reset();
    }

    /// The core is exposed to the network, so its request alone does not reset the machine.
    pub fn reset_if_self_fencing(&self) {
        if self.record().guard == Guard::SelfFencing {
            log::error!(
                "CRIT: self-fencing has not stopped all resources in time; resetting this node. \
                 If they are merely slow, increase stop_within"
            );
            Self::reset();
        }
    }

    /// With a fencing device, the core can have any node reset anyway. If the reset fails, the device still ends this node.
    pub fn reset_for_fencing(cf: &HaCf) {
        if cf.has_fencing {
            log::error!("CRIT: Resource STOP failure. Reboot required!");
            Self::reset();
        }
    }

    fn reset() -> ! {
        log_pipe::settle(Duration::from_millis(100));
        let error = reboot::now();
        log::error!(
            "CRIT: cannot reset this node ({error}); exiting so that the watchdog does. \
             If it does not, power the node off"
        );
        log_pipe::settle(Duration::from_millis(100));
        std::process::exit(1);
    }

    /// `core` is notified when the marker is on disk.
    pub fn mark(&mut self, is_marked: bool, core: Option<End>) {
        self.is_marked = is_marked;
        let content = if is_marked {
            Some("This node has shut down cleanly. See hb_quorum(7).\n".to_owned())
        } else {
            None
        };
        let file = paths::leave_marker();
        let faults = self.faults.clone();
        let link = if is_marked { core } else { None };
        self.state_writer.ask("leave marker", move || {
            let result = put_or_remove(&file, content, 0o644);
            faults.note(&file, &result);
            if let Some(mut link) = link
                && result.is_ok()
            {
                link.send(ToCore::Marked.encode(), None);
            }
        });
    }

    /// Tells the next boot whether the protocol has relied on the watchdog. The reason for self-fencing is kept.
    pub fn note_watchdog(&self, cf: &HaCf, is_armed: bool) {
        let is_used = is_armed && self.in_force(cf).is_some();
        if self.record().guard != Guard::SelfFencing {
            let note = if is_used { Note::WatchdogIsArmed } else { Note::Nothing };
            resets::leave(&self.state_writer, note);
        }
    }

    /// Gives a new core the last address. A core that asks again has had no reply, and gets the next address of the name.
    pub fn look_up_witness(&mut self, cf: &HaCf, core: Option<u32>, link: Option<End>) {
        let witness = self.in_force(cf).and_then(|terms| terms.settings.witness);
        let Some(Witness { host, port, .. }) = witness else {
            return;
        };
        let Some(mut link) = link else { return };
        let is_new_core = self.resolved_for != core;
        self.resolved_for = core;
        let resolved = self.resolved.clone();
        let resolver = std::thread::Builder::new().stack_size(RESOLVER_STACK);
        // After any failure, the core asks again.
        let _ = resolver.spawn(move || {
            let last = lock(&resolved)
                .clone()
                .filter(|(name, _)| *name == host)
                .map(|(_, address)| address);
            let address = if is_new_core && last.is_some() {
                last
            } else {
                next_address(&host, port, last)
            };
            if let Some(address) = address {
                *lock(&resolved) = Some((host.clone(), address));
                link.send(ToCore::WitnessAt { host, address }.encode(), None);
            }
        });
    }
}

/// Resolves `host`, and returns the address that follows `last`, or else the first address.
fn next_address(host: &str, port: u16, last: Option<IpAddr>) -> Option<IpAddr> {
    let addresses: Vec<IpAddr> = (host, port).to_socket_addrs().ok()?.map(|socket| socket.ip()).collect();
    let next = match addresses.iter().position(|address| Some(*address) == last) {
        Some(position) => (position + 1) % addresses.len(),
        None => 0,
    };
    addresses.get(next).copied()
}

fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(super) fn put_or_remove(file: &std::path::Path, content: Option<String>, mode: u32) -> io::Result<()> {
    match content {
        Some(text) => files::put(file, text.as_bytes(), mode, true),
        None => match std::fs::remove_file(file) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            result => result,
        },
    }
}

/// The lease file does not survive a boot.
pub(super) fn has_booted() -> bool {
    !paths::quorum_lease().exists()
}
