//! Handles the messages and the deaths of the master's children.

use super::quorum::QuorumFiles;
use super::resets::{self, Note};
use super::{Master, drbd, marks_file, media};
use crate::check;
use crate::groups::Task;
use crate::groups::lookout::AddressEvent;
use crate::media::routes;
use crate::messaging::quorum::agreement::Agreement;
use crate::process::link::{ToCore, ToMaster};
use crate::process::{access, node_files};
use crate::supervisor::{Child, FromCore, Input};
use ha_address::Spec;
use ha_base::record::Record;
use ha_sys::pair::Got;

impl Master {
    pub(super) fn read_child(&mut self, child: Child) {
        loop {
            let bytes = match self.children.receive(child) {
                Got::Message { bytes, .. } => bytes,
                Got::Nothing => return,
                Got::Closed => return self.child_died(child),
            };
            let handled = match child {
                Child::Core => ToMaster::decode(&bytes).map(|said| self.core_said(said)),
                Child::Lookout => AddressEvent::decode(&bytes).map(|seen| self.lookout_saw(seen)),
                Child::Heir => None,
            };
            if handled.is_none() {
                log::error!("master: unknown message from the {} process; ignored", child.as_str());
            }
        }
    }

    fn child_died(&mut self, child: Child) {
        let Some(status) = self.children.reap(child) else {
            return;
        };
        if child == Child::Core {
            self.fail_start(&format!("the core process exited immediately ({status}); see the log"));
            self.leases.finish();
            // The next core does not wait for this core's requests.
            self.fences.forget(ha_sys::now());
            self.orders.disown();
            self.feed(Input::Disowned(self.orders.disowned()));
        }
        if !self.done {
            self.feed(Input::Died(child, status));
        }
    }

    fn lookout_saw(&mut self, seen: AddressEvent) {
        // Another host claims the address, so the core decides whether to keep announcing it.
        if let AddressEvent::Foreign { address, .. } = &seen
            && let Ok(spec) = address.parse::<Spec>()
        {
            self.orders.be_silent(spec.ip);
        }
        self.children.tell_core(&ToCore::Observed { seen });
    }

    fn core_said(&mut self, said: ToMaster) {
        match said {
            ToMaster::Ready { working, broken } => self.core_ready(working, &broken),
            ToMaster::Open { medium } => {
                self.follow_routes();
                if let Some(spec) = self.cf.media.get(medium.0) {
                    media::open(medium, spec.clone(), &mut self.children);
                }
            }
            ToMaster::Do { task } => self.carry_out(task),
            ToMaster::Wake { pair, pid, signal } => access::wake(&pair, pid, signal),
            ToMaster::Status { text } => {
                if let Some(file) = &self.status_file {
                    file.put(text);
                }
            }
            ToMaster::Notice { kind, fields } => self.rc.push(&kind, fields),
            // The core is exposed to the network, so validate its messages.
            ToMaster::Nodes { table } if !node_files::is_good(&table) => {
                log::error!("master: invalid node list from the core process; not saving it");
            }
            ToMaster::Nodes { table } => {
                self.node_files.write(table.clone());
                self.feed(Input::Core(FromCore::Nodes(table)));
            }
            ToMaster::LookUpWitness => {
                let (pid, link) = (self.children.pid(Child::Core), self.children.link_to_core());
                self.quorum.look_up_witness(&self.cf, pid, link);
            }
            ToMaster::Mark { is_marked } => self.quorum.mark(is_marked, self.children.link_to_core()),
            ToMaster::Store { agreement } => {
                let parsed = Agreement::parse(&agreement, &self.supervisor.checkpoint().me);
                if self.quorum.store(parsed) {
                    self.watch();
                    self.children.tell_core(&ToCore::Stored { agreement });
                }
            }
            ToMaster::Reset => self.quorum.reset_if_self_fencing(),
            ToMaster::Explain { reason } => {
                resets::leave(
                    &self.state_writer,
                    reason.map_or(Note::WatchdogIsArmed, Note::SelfFencing),
                );
            }
            ToMaster::NeedGeneration { above } => self.feed(Input::Core(FromCore::NeedGeneration(above))),
            ToMaster::Active => self.feed(Input::Core(FromCore::Active)),
            ToMaster::Released => self.feed(Input::Core(FromCore::Released)),
            ToMaster::Stopped => self.feed(Input::Core(FromCore::Stopped)),
        }
    }

    fn carry_out(&mut self, task: Task) {
        match task {
            Task::Run { job, command } => self.feed(Input::Core(FromCore::Run(job, command))),
            Task::Remember { groups } => {
                if groups.reset_for != self.supervisor.checkpoint().groups.reset_for {
                    resets::store_culprits(&self.state_writer, &groups.reset_for);
                }
                if groups.marks != self.supervisor.checkpoint().groups.marks {
                    marks_file::store(&self.state_writer, &groups.marks);
                }
                if groups.pauses != self.supervisor.checkpoint().groups.pauses {
                    marks_file::store_pauses(&self.state_writer, &groups.pauses);
                }
                if groups.drbd_leads != self.supervisor.checkpoint().groups.drbd_leads {
                    drbd::store_leads(&self.state_writer, groups.drbd_leads.clone());
                }
                self.feed(Input::Core(FromCore::Remember(groups)));
            }
            Task::LoadEdit { digest } => self.load_edit(&digest),
            Task::Identify { devices } => self.inspector.identify(devices),
            Task::Compare { number } => self.service_files.compare(number),
            Task::Replace { pid } => self.feed(Input::Core(FromCore::Replace(pid))),
            Task::Abort { job } => {
                self.orders.abort(job);
                self.fences.abort(ha_sys::now(), job);
            }
            Task::Reset => QuorumFiles::reset_for_fencing(&self.cf),
            Task::Fence { job, command } => self.fences.order(ha_sys::now(), &self.cf.fencing, job, command),
            Task::Survey {
                job,
                names,
                to_bring_up,
                with_settings,
                limit,
            } => self
                .orders
                .start_program(job, drbd::survey(names, &to_bring_up, with_settings, limit)),
            // These use a separate link.
            Task::Renew { .. } | Task::Keep { .. } => {}
            Task::Drop { addresses } => self.orders.drop_addresses(&self.leases, addresses),
            Task::Ping => self.children.tell_core(&ToCore::Pong),
            Task::Lookout { ask } => self.children.ask_lookout(&ask),
        }
    }

    fn core_ready(&mut self, working: usize, broken: &[String]) {
        let can_start = working > 0 || routes::is_awaited(&self.cf);
        if can_start || self.watchdog.is_ok() {
            self.reset_unless_leased();
            self.watch();
        }
        self.publish_files();
        let Some(mut ready) = self.ready.take() else { return };
        if !can_start {
            let why = format!(
                "no medium is working:\n{}",
                broken.iter().map(|b| format!("{b}\n")).collect::<String>()
            );
            check::refusals::note_failed_start(why.trim_end());
            ready.send(format!("error {why}").into_bytes(), None);
            return self.feed(Input::Stop);
        }
        check::refusals::note_start();
        let warnings: String = broken.iter().map(|b| format!("{b} (will keep retrying)\n")).collect();
        ready.send(format!("ok {warnings}").into_bytes(), None);
    }

    /// A core that fails while the `heartbeat` command is waiting for it is not replaced.
    pub(super) fn fail_start(&mut self, why: &str) {
        if let Some(mut ready) = self.ready.take() {
            ready.send(format!("error {why}").into_bytes(), None);
            self.done = true;
        }
    }
}
