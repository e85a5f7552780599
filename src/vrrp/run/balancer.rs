//! Keeps IPVS in sync with the virtual servers. If the module is unavailable, the rest of hb_vrrp still runs.

use crate::conf::Global;
use crate::machine;
use ha_base::sorted::Map;
use ha_base::wire::ipvs::{Change, Daemon, Role, Table, changes};
use ha_sys::ipvs::Ipvs;
use std::io;
use std::process::{Command, Stdio};

#[derive(Debug, Default)]
pub struct Balancer {
    /// `None` until first use, or if IPVS is unavailable.
    kernel: Option<Ipvs>,
    /// Whether the absence of IPVS has been logged.
    missing: bool,
    /// The table that has been applied to the kernel.
    table: Table,
    /// The running synchronization daemons.
    sync: Vec<(Role, Daemon)>,
    /// The timeouts that have been set.
    timeouts: [u32; 3],
    /// The last state of each instance.
    roles: Map<String, machine::Role>,
}

/// Opens IPVS, loading the module if necessary.
fn open() -> io::Result<Ipvs> {
    match Ipvs::open() {
        Err(e) if e.kind() == io::ErrorKind::NotFound => {
            let nothing = Stdio::null;
            let mut load = Command::new("modprobe");
            load.args(["-q", "ip_vs"])
                .stdin(nothing())
                .stdout(nothing())
                .stderr(nothing());
            let _ = load.status();
            Ipvs::open()
        }
        opened => opened,
    }
}

impl Balancer {
    pub fn balance(&mut self, table: Table, global: &Global) {
        if !table.is_empty() {
            self.begin(&table, global.flush);
        }
        self.follow(table);
    }

    /// Applies the global settings, at startup and after a reload.
    pub fn configure(&mut self, global: &Global) {
        self.follow_roles(global);
        if self.kernel.is_some() && std::mem::replace(&mut self.timeouts, global.timeouts) != global.timeouts {
            self.order(&Change::Timeouts(global.timeouts));
        }
    }

    pub fn rename(&mut self, renamed: &Map<String, String>) {
        let roles = renamed
            .iter()
            .filter_map(|(old, new)| Some((new.clone(), self.roles.remove(old)?)));
        let roles: Vec<_> = roles.collect();
        self.roles.extend(roles);
    }

    pub fn entered(&mut self, instance: &str, role: machine::Role, global: &Global) {
        self.roles.insert(instance.to_owned(), role);
        self.follow_roles(global);
    }

    /// Updates `lvs_sync_daemon` to match the state of its instance.
    fn follow_roles(&mut self, global: &Global) {
        let Some(sync) = &global.sync else {
            return self.synchronise(Vec::new());
        };
        let roles: &[Role] = match sync.instance.as_ref().map(|name| self.roles.get(name)) {
            None => &[Role::Sends, Role::Receives],
            Some(Some(machine::Role::Master)) => &[Role::Sends],
            Some(Some(machine::Role::Backup | machine::Role::Fault)) => &[Role::Receives],
            Some(Some(machine::Role::Stop | machine::Role::Deleted) | None) => &[],
        };
        let daemon = Daemon {
            interface: sync.interface.clone(),
            id: sync.id.unwrap_or(0),
        };
        if !roles.is_empty() {
            self.begin(&Table::new(), global.flush);
        }
        self.synchronise(roles.iter().map(|role| (*role, daemon.clone())).collect());
    }

    pub fn end(&mut self, keep_servers: bool) {
        self.synchronise(Vec::new());
        if !keep_servers {
            self.follow(Table::new());
        }
    }

    /// Opens IPVS on first use. Existing services that match the configuration
    /// are adopted, so that a restart breaks no connections. With `flush`, all other services are removed.
    fn begin(&mut self, wanted: &Table, flush: bool) {
        if self.kernel.is_some() || self.missing {
            return;
        }
        let opened = open().and_then(|mut kernel| {
            let table = kernel.table()?;
            Ok((kernel, table))
        });
        match opened {
            Ok((kernel, mut table)) => {
                table.retain(|name, _| flush || wanted.contains_key(name));
                (self.kernel, self.table) = (Some(kernel), table);
            }
            Err(e) => {
                self.missing = true;
                log::warn!(
                    "virtual servers: connections are not balanced, because the kernel has no IPVS (module ip_vs): \
                     {e}; checks and notify scripts still run"
                );
            }
        }
    }

    /// Applies a change. Returns false if the kernel rejects it.
    fn order(&mut self, change: &Change) -> bool {
        let Some(Err(e)) = self.kernel.as_mut().map(|kernel| kernel.order(change)) else {
            return true;
        };
        let what = match change {
            Change::NewService(name, s) | Change::SetService(name, s) => {
                format!("{name} with scheduler {}", s.scheduler)
            }
            Change::DeleteService(name) => format!("removal of {name}"),
            Change::NewServer(name, at, _) | Change::SetServer(name, at, _) => format!("{name}: server {at}"),
            Change::DeleteServer(name, at) => format!("{name}: removal of server {at}"),
            Change::Begin(_, daemon) => format!("starting the sync daemon on {}", daemon.interface),
            Change::End(_, daemon) => format!("stopping the sync daemon on {}", daemon.interface),
            Change::Timeouts(_) => "lvs_timeouts".to_owned(),
        };
        log::warn!("virtual servers: the kernel rejected {what}: {e}");
        false
    }

    fn follow(&mut self, wanted: Table) {
        let mut all_done = true;
        for change in changes(&self.table, &wanted) {
            all_done &= self.order(&change);
        }
        // After a failure, reread the kernel's table so that the next update starts from the real state.
        let known = self
            .kernel
            .as_mut()
            .filter(|_| !all_done)
            .and_then(|kernel| kernel.table().ok());
        let ours = |mut table: Table| {
            table.retain(|name, _| wanted.contains_key(name) || self.table.contains_key(name));
            table
        };
        self.table = known.map(ours).unwrap_or(wanted);
    }

    /// Replaces the synchronization daemons.
    fn synchronise(&mut self, wanted: Vec<(Role, Daemon)>) {
        if wanted == self.sync {
            return;
        }
        if let (Some(kernel), [], [(_, daemon), ..]) = (&mut self.kernel, &self.sync[..], &wanted[..]) {
            // Stop the daemons of a killed process. This fails if there are none.
            for role in [Role::Sends, Role::Receives] {
                let _ = kernel.order(&Change::End(role, daemon.clone()));
            }
        }
        for (role, daemon) in std::mem::replace(&mut self.sync, wanted.clone()) {
            self.order(&Change::End(role, daemon));
        }
        for (role, daemon) in wanted {
            self.order(&Change::Begin(role, daemon));
        }
    }
}
