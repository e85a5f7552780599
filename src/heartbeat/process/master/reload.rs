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
        let Some(mut cf) = loaded.cf.filter(|_| usable) else {
            log::error!(target: &Condition::ReloadRefused.raise(""), "reload: the files have errors; keeping the running configuration");
            return;
        };
        if let Some(refusal) = refusal {
            log::error!(target: &Condition::ReloadRefused.raise(""), "reload: {refusal}; keeping the running configuration");
            return;
        }
        let mut texts = loaded.texts;
        let held_back = check::edits::hold_back(running, &mut texts, &mut cf);
        let has_changed = texts != *running || cf.media != self.cf.media;
        let (configuration, clients) = (begin::configuration(&cf, texts), cf.clients.clone());
        let types = configuration.rc_scripts.clone();
        let env = environment::script_env(&cf, &me);
        self.rc.reload(types.clone(), env.clone(), cf.resource_timeout);
        self.children.tell_core(&ToCore::Scripts { types });
        if has_changed {
            log::info!("reload: the files have changed");
            self.orders.set_env(environment::resource_env(&cf, &me));
            self.fences.set_env(env);
            self.apply(cf);
        } else if held_back.is_none() {
            log::info!("Configuration unchanged.");
            self.inspector.run_now();
        }
        self.watch();
        self.feed(Input::Reload { configuration, clients });
        if held_back.is_some() {
            log::info!("reload: the new haresources takes effect when all running nodes have it");
        }
        self.edits.note_reload(held_back);
        self.children.tell_core(&self.edits.report(&self.cf));
        if has_changed {
            self.publish_files();
        }
        self.edits.hurry();
    }

    /// Loads the edited haresources when the core finds it due. The other files stay as they were loaded.
    pub(super) fn load_edit(&mut self, digest: &str) {
        let Some(file) = self.edits.haresources(digest) else {
            return self.children.tell_core(&self.edits.report(&self.cf));
        };
        log::info!("haresources: loading the edited file");
        let mut configuration = self.supervisor.checkpoint().configuration.clone();
        configuration.texts.haresources = file.text;
        configuration.texts.learn_secrets();
        configuration.has_only_addresses = file.has_only_addresses;
        configuration.own_scripts = check::site_scripts::of_resources();
        self.cf.has_only_addresses = file.has_only_addresses;
        self.edits.note_reload(None);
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
