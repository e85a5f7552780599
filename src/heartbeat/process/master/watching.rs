//! Keeps the right watchdog open, with the right timeout.

use super::Master;
use crate::messaging::quorum::WatchdogState;
use crate::process::link::ToCore;
use crate::process::quorum_files;
use crate::process::watchdog::Watchdog;
use crate::supervisor::Child;
use ha_base::problem::Condition;
use ha_base::time::Duration;
use ha_sys::watchdog::{has_nowayout, is_same};
use std::path::Path;

impl Master {
    /// Follows ha.cf and the quorum settings in force, and tells the core whether the device is fit for self-fencing.
    pub(super) fn watch(&mut self) {
        Condition::Watchdog.clear("");
        let timeout = self.quorum.watchdog_timeout(&self.cf);
        // Setting the timeout also feeds the device.
        let record = quorum_files::record();
        if let Ok(watchdog) = &self.watchdog
            && (!record.needs_watchdog() || record.has_lease(ha_sys::now()))
        {
            watchdog.set_limit(timeout);
        }
        match (&mut self.watchdog, self.cf.watchdog.clone()) {
            (Ok(same), Some(path)) if is_same(&same.path, &path) => same.path = path,
            (_, Some(path)) => self.open_watchdog(&path, timeout),
            (Ok(_), None) if self.quorum.agreed_timeout().is_some() => {}
            (_, None) => self.replace_watchdog(Err("ha.cf has no watchdog line".to_owned())),
        }
        let state = match &self.watchdog {
            Ok(watchdog) => watchdog.state(timeout),
            Err(why) => WatchdogState {
                device: None,
                fault: Some(why.clone()),
            },
        };
        self.children.tell_core(&ToCore::WatchdogIs { state });
        self.quorum.note_watchdog(&self.cf, self.watchdog.is_ok());
    }

    /// A device that is open is given up only for one that is at least as good, or that cannot be disarmed again.
    fn open_watchdog(&mut self, path: &Path, timeout: Duration) {
        let new = Watchdog::open(path, timeout).map_err(|e| format!("cannot open {}: {e}", path.display()));
        let fault = |watchdog: &Watchdog| watchdog.state(timeout).fault;
        let worse = match (&self.watchdog, &new) {
            (Ok(old), Err(why)) => Some((old, why.clone())),
            (Ok(old), Ok(new)) if fault(old).is_none() && !has_nowayout(path) => fault(new).map(|why| (old, why)),
            (Ok(_), Ok(_)) | (Err(_), _) => None,
        };
        if let Some((old, why)) = worse {
            log::error!(target: &Condition::Watchdog.raise(""), "watchdog: {why}; continuing with {}", old.path.display());
            return new.into_iter().for_each(Watchdog::disarm);
        }
        if let Err(why) = &new {
            log::error!(target: &Condition::Watchdog.raise(""), "watchdog: {why}; this machine will not be reset if heartbeat hangs");
        }
        self.replace_watchdog(new);
    }

    fn replace_watchdog(&mut self, new: Result<Watchdog, String>) {
        let old = std::mem::replace(&mut self.watchdog, new);
        if old.is_ok() || self.watchdog.is_ok() {
            self.share_watchdog(Child::Core);
            self.share_watchdog(Child::Heir);
        }
        old.into_iter().for_each(Watchdog::disarm);
    }

    pub(super) fn share_watchdog(&mut self, child: Child) {
        let copy = self.watchdog.as_ref().ok().and_then(|w| w.copy().ok());
        self.children.share_watchdog(child, copy);
    }

    /// A watchdog that is already open has kept running, and resets the machine itself.
    pub(super) fn reset_unless_leased(&self) {
        if self.watchdog.is_err() {
            self.quorum.reset_unless_leased(&self.cf);
        }
    }
}
