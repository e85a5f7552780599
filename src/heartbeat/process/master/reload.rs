//! Reads the files again, and applies them to the master's own parts, which include the watchdog.

use super::{Master, begin};
use crate::process::link::ToCore;
use crate::process::watchdog::Watchdog;
use crate::process::{logger, quorum_files};
use crate::supervisor::{Child, Input};
use crate::{check, media};
use ha_base::problem::Condition;
use ha_conf::HaCf;
use ha_ipc::log_pipe;
use ha_scripts::environment;
use ha_sys::watchdog::is_same;

impl Master {
    /// Handles SIGHUP by reading, checking and comparing the files. If a file is invalid, the running configuration is
    /// kept.
    pub(super) fn reload(&mut self) {
        log::info!("reload: reading the files");
        for condition in [Condition::ReloadRefused, Condition::ForgottenGroup] {
            condition.clear("");
        }
        let checkpoint = self.supervisor.checkpoint();
        let (me, running) = (checkpoint.me.clone(), &checkpoint.configuration.texts);
        let loaded = check::load(&me);
        let usable = loaded.is_usable();
        if usable {
            Condition::Configuration.clear("");
        }
        for complaint in &loaded.complaints {
            let target = if usable { complaint.target() } else { String::new() };
            log::warn!(target: &target, "reload: {complaint}");
        }
        let refusal = check::stops_all(running.has_groups(), &loaded);
        let Some(cf) = loaded.cf.filter(|_| usable) else {
            log::error!(target: &Condition::ReloadRefused.raise(""), "reload: the files have errors; keeping the running configuration");
            return;
        };
        let refusal = refusal.map(|r| r.to_string());
        if let Some(refusal) = refusal.or_else(|| quorum_files::refusal(&self.cf, &cf).map(str::to_owned)) {
            log::error!(target: &Condition::ReloadRefused.raise(""), "reload: {refusal}; keeping the running configuration");
            return;
        }
        let has_changed = loaded.texts != *running;
        let (configuration, clients) = (begin::configuration(&cf, loaded.texts), cf.clients.clone());
        let types = configuration.rc_scripts.clone();
        let env = environment::script_env(&cf, &me);
        self.rc.reload(types.clone(), env.clone(), cf.resource_timeout);
        self.children.tell_core(&ToCore::Scripts { types });
        if has_changed {
            log::info!("reload: the files have changed");
            self.orders.set_env(environment::resource_env(&cf, &me));
            self.fences.set_env(env);
            self.apply(cf);
        } else {
            log::info!("Configuration unchanged.");
        }
        if has_changed || (self.watchdog.is_err() && self.cf.watchdog.is_some()) {
            Condition::Watchdog.clear("");
            self.watch();
            self.report_watchdog();
        }
        self.feed(Input::Reload { configuration, clients });
        if has_changed {
            self.publish_files();
        }
    }

    fn apply(&mut self, mut cf: HaCf) {
        for condition in [Condition::UnlistedSource, Condition::NoPingNodes] {
            condition.clear("");
        }
        self.log_places.put(logger::places(&cf));
        for old in &self.cf.media {
            if !cf.media.iter().any(|new| new.kind == old.kind) {
                media::release(old);
            }
        }
        self.leases.lock().reload(&mut cf);
        log::set_max_level(log_pipe::filter(cf.debug));
        self.cf = cf;
    }

    /// Call this whenever a core has been given the configuration.
    pub(super) fn publish_files(&mut self) {
        self.edits.hurry();
        let haresources = &self.supervisor.checkpoint().configuration.texts.haresources;
        self.run_files
            .write_haresources((!self.cf.crm).then(|| haresources.clone()));
    }

    /// Opens, changes or releases the watchdog according to ha.cf.
    pub(super) fn watch(&mut self) {
        let new = match (&mut self.watchdog, &self.cf.watchdog) {
            (Ok(same), Some(path)) if is_same(&same.path, path) => {
                same.path.clone_from(path);
                // Setting the timeout also feeds the device.
                let record = quorum_files::record();
                if !record.needs_watchdog() || record.has_lease(ha_sys::now()) {
                    same.set_limit(self.cf.deadtime);
                }
                return;
            }
            (Err(_), None) => return,
            (Ok(_), None) => Err("it has not been opened".to_owned()),
            (_, Some(path)) => Watchdog::open(path, self.cf.deadtime).map_err(|e| {
                log::error!(
                    target: &Condition::Watchdog.raise(""), "watchdog {} cannot be opened ({e}); this machine will not be reset if heartbeat hangs",
                    path.display()
                );
                format!("cannot open {}: {e}", path.display())
            }),
        };
        let old = std::mem::replace(&mut self.watchdog, new);
        self.share_watchdog(Child::Core);
        self.share_watchdog(Child::Heir);
        if let Ok(old) = old {
            old.disarm();
        }
    }

    pub(super) fn share_watchdog(&mut self, child: Child) {
        let copy = self.watchdog.as_ref().ok().and_then(|w| w.copy().ok());
        self.children.share_watchdog(child, copy);
    }

    /// Tells the core whether the watchdog is fit for self-fencing.
    pub(super) fn report_watchdog(&mut self) {
        let fault = match &self.watchdog {
            Ok(watchdog) => watchdog.fault(self.cf.deadtime),
            Err(why) => Some(why.clone()),
        };
        self.children.tell_core(&ToCore::WatchdogFault { fault });
    }

    /// A watchdog that is already open has kept running, and resets the machine itself.
    pub(super) fn reset_unless_leased(&self) {
        if self.watchdog.is_err() {
            self.quorum.reset_unless_leased(&self.cf);
        }
    }
}
