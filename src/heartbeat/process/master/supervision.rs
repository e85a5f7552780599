//! Carries out the orders of the [`crate::supervisor::Supervisor`].

use super::{Master, clients};
use crate::check;
use crate::process::link::ToCore;
use crate::process::lookout::link::Begin;
use crate::process::state;
use crate::supervisor::clients::ClientOrder;
use crate::supervisor::{Child, Circumstances, Input, Order};
use ha_base::ids::Generation;
use ha_base::paths;
use ha_base::record::Record;
use ha_scripts::environment;
use ha_sys::files;
use std::io;
use std::ops::Range;
use std::os::fd::AsFd;

impl Master {
    pub(super) fn feed(&mut self, input: Input) {
        for order in self.supervisor.handle(ha_sys::clock(), input) {
            if !self.done {
                self.perform(order);
            }
        }
    }

    fn perform(&mut self, order: Order) {
        let checkpoint = self.supervisor.checkpoint();
        match order {
            Order::Save => {
                if let Err(e) = self.slate.write(&checkpoint.encode()) {
                    log::error!(
                        "cannot save the checkpoint ({e}); the heir process would take over with an older one. \
                         Free some memory, then run heartbeat -r"
                    );
                }
                self.run_files.mark_stale();
            }
            Order::Start(child) => {
                let result = self.start(child).map_err(|e| e.to_string());
                if let (Child::Core, Err(why)) = (child, &result) {
                    self.fail_start(&format!("cannot start the core process ({why})"));
                }
                self.feed(Input::Started(child, result));
            }
            Order::Reserve(used) => self.feed(Input::Reserved(self.reserve(used))),
            Order::BeginCore { is_replacement } => self.begin_core(is_replacement),
            Order::ReloadCore => self.children.tell_core(&ToCore::Reload {
                configuration: checkpoint.configuration.clone(),
                has_lease_filter: self.cf.has_lease_filter,
            }),
            Order::RaiseGeneration(generation) => self.children.tell_core(&ToCore::Generation { generation }),
            Order::StopCore => self.children.tell_core(&ToCore::Stop),
            Order::EndCore => self.children.tell_core(&ToCore::End),
            Order::Run(job, command) => self.orders.add(job, command),
            Order::Client(order) => self.perform_for_client(order),
            Order::ReportClients => {
                let clients = checkpoint.clients.report();
                self.children.tell_core(&ToCore::Clients { clients });
            }
            Order::Exit => self.done = true,
        }
    }

    fn start(&mut self, child: Child) -> io::Result<()> {
        let priority = self.cf.realtime.then_some(self.cf.rtprio);
        match child {
            Child::Core => {
                let [fifo, register, old_fifo, old_register] = self.fifos.each_ref().map(AsFd::as_fd);
                let fds = [
                    fifo,
                    register,
                    self.log_pipe.as_fd(),
                    self.last_heartbeat.fd(),
                    old_fifo,
                    old_register,
                    self.leases.for_core(),
                    self.quorum.lease(),
                ];
                self.children.spawn(child, &fds, priority)?;
            }
            Child::Heir => {
                let fds = [self.slate.fd(), self.last_heartbeat.fd()];
                self.children.spawn(child, &fds, priority)?;
                self.share_watchdog(child);
                self.children.leave_outputs_to_heir(self.orders.outputs());
            }
            Child::Lookout => {
                // It raises its priority itself, so that loading it takes no CPU time from the core.
                self.children.spawn(child, &[self.log_pipe.as_fd()], None)?;
                let (me, debug) = (self.supervisor.checkpoint().me.clone(), self.cf.debug);
                if let Some(link) = self.children.link(child) {
                    link.send(Begin { me, debug, priority }.encode(), None);
                }
            }
        }
        Ok(())
    }

    /// The disk may hang, and the held groups cannot wait for it.
    fn reserve(&self, used: Generation) -> Range<u64> {
        let reserved = self
            .state_writer
            .ask("generation", move || state::next_generations(used));
        let reserved = reserved.unwrap_or_else(|| Err(io::Error::other("the disk is not responding")));
        self.file_faults.note(&paths::generation(), &reserved);
        let file = paths::generation();
        reserved
            .inspect_err(|e| log::error!("{} cannot be written: {e}; continuing without it", file.display()))
            .unwrap_or_default()
    }

    fn begin_core(&mut self, is_replacement: bool) {
        let checkpoint = self.supervisor.checkpoint();
        let mut seed = ha_sys::now().as_millis().to_ne_bytes();
        // The seed only spreads delays, so the time will do.
        let _ = files::random(&mut seed);
        self.children.tell_core(&ToCore::Begin {
            checkpoint: Box::new(checkpoint.clone()),
            circumstances: Circumstances {
                is_replacement,
                seed: u64::from_ne_bytes(seed),
                has_lease_filter: self.cf.has_lease_filter,
                is_marked: self.quorum.is_marked(),
                agreement: self.quorum.agreement_text(),
            },
        });
        if !is_replacement {
            let groups = check::monitors::for_standby(&checkpoint.configuration.texts, &checkpoint.me);
            self.children.tell_core(&ToCore::Unchecked { groups });
        }
        let (types, rows) = (checkpoint.configuration.rc_scripts.clone(), checkpoint.problems.clone());
        self.children.tell_core(&ToCore::Scripts { types });
        self.children.tell_core(&ToCore::Logged { rows });
        if let (Some(pid), Some(generation)) = (self.children.pid(Child::Core), checkpoint.generation) {
            log::info!("core process {pid} started, generation {generation}");
        }
        self.sent_faults = Vec::new();
        self.share_watchdog(Child::Core);
    }

    fn perform_for_client(&mut self, order: ClientOrder) {
        match order {
            ClientOrder::Start { at, line } => {
                let result = self.clients.spawn().map_err(|e| e.to_string());
                self.feed(Input::ClientStarted(at, result.clone()));
                if let Ok(process) = result {
                    let checkpoint = self.supervisor.checkpoint();
                    self.run_files.update(checkpoint);
                    let env = if line.program.ends_with("hb_notify") {
                        environment::hook_env(&self.cf, &checkpoint.me)
                    } else {
                        environment::script_env(&self.cf, &checkpoint.me)
                    };
                    self.clients.launch(process, &line, env);
                }
            }
            ClientOrder::Adopt(process, line) => self.clients.adopt(process, &line),
            ClientOrder::Stop(process, line) => self.clients.stop(process, &line),
            ClientOrder::Reboot(line) => clients::reboot(&line),
        }
    }
}
