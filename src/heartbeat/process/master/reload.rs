//! Reads the files again, and applies them to the master's own parts.

use super::{Master, begin};
use crate::process::link::ToCore;
use crate::process::logger;
use crate::supervisor::{Configuration, Input};
use crate::{check, media};
use ha_base::paths;
use ha_base::problem::Condition;
use ha_conf::{HaCf, haresources};
use ha_ipc::log_pipe;
use ha_scripts::environment;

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
        let old = haresources::parse(&paths::haresources(), &running.haresources, &[])
            .value
            .unwrap_or_default();
        let refusal = check::stops_all(running.has_groups(), &loaded)
            .or_else(|| check::edits::refusal(&old, &checkpoint.groups.marks, &loaded));
        let Some(cf) = loaded.cf.filter(|_| usable) else {
            log::error!(target: &Condition::ReloadRefused.raise(""), "reload: the files have errors; keeping the running configuration");
            return;
        };
        if let Some(refusal) = refusal {
            log::error!(target: &Condition::ReloadRefused.raise(""), "reload: {refusal}; keeping the running configuration");
            return;
        }
        let has_changed = loaded.texts != *running || cf.media != self.cf.media;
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
            self.inspector.run_now();
        }
        self.watch();
        self.feed(Input::Reload { configuration, clients });
        if has_changed {
            self.edits.forget();
            self.publish_files();
        }
    }

    /// Loads the edited haresources for a takeover or a move. The other files stay as they were loaded.
    pub(super) fn load_edit(&mut self, digest: &str, part: Option<String>) {
        let Some(text) = self.edits.haresources(digest) else {
            return self.children.tell_core(&self.edits.report());
        };
        log::warn!("haresources: loading the edited lines of the groups that are changing nodes");
        let mut configuration = self.supervisor.checkpoint().configuration.clone();
        configuration.texts.haresources = part.unwrap_or(text);
        configuration.texts.learn_secrets();
        configuration.own_scripts = check::site_scripts::of_resources();
        let clients = self.cf.clients.clone();
        self.feed(Input::Reload { configuration, clients });
        self.publish_files();
    }

    /// A network may be configured only after heartbeat has started, and an interface may be renamed.
    pub(super) fn follow_routes(&mut self) {
        let interfaces = media::routes::interfaces(&self.cf);
        let running = &self.supervisor.checkpoint().configuration;
        if interfaces == running.interfaces {
            return;
        }
        log::info!(
            "the routes have changed; the ucast lines now use {}",
            interfaces.join(" ")
        );
        self.cf.set_interfaces(&interfaces);
        let configuration = Configuration {
            interfaces,
            ..running.clone()
        };
        let clients = self.cf.clients.clone();
        self.feed(Input::Reload { configuration, clients });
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
        self.service_files.report_again();
        self.inspector.run_soon();
        let texts = &self.supervisor.checkpoint().configuration.texts;
        self.run_files.write_loaded(texts, self.cf.crm);
    }
}
