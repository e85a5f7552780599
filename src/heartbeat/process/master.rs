//! The master process, which runs as root and parses no packets. It opens media, runs scripts, and connects the pure
//! [`Supervisor`] to the other processes.
//!
//! * `begin`: startup; `supervision`: the supervisor's orders; `messages`: the children's messages; `reload`: SIGHUP
//! * `children`: the core, heir and lookout processes; `clients`: the `respawn` programs
//! * `orders`: resource scripts and addresses; `media`: sockets and serial lines; `quorum`: self-fencing
//! * `watching`: the watchdog; `resets`: what the next boot learns about a reset
//! * `run_files`: the lists in /run; `edit_watch`: files that were edited and not reloaded
//! * `file_watch`: the configuration files of the services
//! * `inspector`: whether a failover to this node would work; `drbd`: the state of the replication

mod begin;
mod children;
mod clients;
mod drbd;
mod edit_watch;
mod file_watch;
mod inspector;
mod marks_file;
mod media;
mod messages;
mod orders;
mod own_mounts;
mod quorum;
mod reload;
mod resets;
mod run_files;
mod supervision;
mod watching;

use self::begin::Beginning;
use self::children::Children;
use self::clients::ClientProcesses;
use self::edit_watch::EditWatch;
use self::file_watch::{FileWatch, Reading};
use self::inspector::Inspector;
use self::orders::Orders;
use self::quorum::QuorumFiles;
use self::resets::Note;
use self::run_files::RunFiles;
use super::file_faults::FileFaults;
use super::lease_thread::LeaseThread;
use super::link::ToCore;
use super::node_files::NodeFiles;
use super::state_writer::StateWriter;
use super::status_file::StatusFile;
use super::watchdog::Watchdog;
use super::{lease, log_problems, quorum_files, systemd};
use crate::check;
use crate::messaging::quorum::record::Guard;
use crate::supervisor::{Child, Input, Supervisor};
use ha_base::paths;
use ha_base::time::{Duration, Instant};
use ha_conf::HaCf;
use ha_ipc::log_pipe::{self, NewPlaces};
use ha_ipc::{pid_file, place};
use ha_scripts::fence::Fences;
use ha_scripts::rc::RcScripts;
use ha_sys::mark::Mark;
use ha_sys::pair::End;
use ha_sys::poll::{Want, wait};
use ha_sys::process;
use ha_sys::signals::{SignalEvent, Signals};
use ha_sys::slate::Slate;
use std::fs;
use std::io;
use std::os::fd::OwnedFd;
use std::sync::Arc;

/// How long the master waits for a process or a thread that is about to finish.
const PAUSE: Duration = Duration::from_secs(1);
/// The interval between checks of the free space and of the routes.
const DISKS_EVERY: Duration = Duration::from_secs(10);

struct Master {
    supervisor: Supervisor,
    /// The saved checkpoint. The heir process has the same descriptor.
    slate: Slate,
    /// The ha.cf of the checkpoint.
    cf: HaCf,
    signals: Signals,
    /// Held for the lifetime of this process.
    _lock: fs::File,
    children: Children,
    clients: ClientProcesses,
    orders: Orders,
    leases: LeaseThread,
    fences: Fences,
    rc: RcScripts,
    /// The device, or why there is none.
    watchdog: Result<Watchdog, String>,
    quorum: QuorumFiles,
    /// The time of the last heartbeat, for the next core.
    last_heartbeat: Mark,
    /// The command and registration FIFOs, and the same two for clients that look in `/var/lib/heartbeat`.
    fifos: [OwnedFd; 4],
    log_pipe: OwnedFd,
    log_places: NewPlaces,
    state_writer: Arc<StateWriter>,
    run_files: RunFiles,
    node_files: NodeFiles,
    /// `None` when its thread could not be started.
    status_file: Option<StatusFile>,
    file_faults: Arc<FileFaults>,
    /// The faults last reported to the core.
    sent_faults: Vec<String>,
    /// When to check the disks.
    disks_at: Instant,
    edits: EditWatch,
    service_files: FileWatch,
    inspector: Inspector,
    /// The descriptor on which the `heartbeat` command waits for our startup result.
    ready: Option<End>,
    done: bool,
}

/// Becomes the master. An error is reported to the waiting command, or else to the log.
pub fn run() -> io::Result<()> {
    process::usual_umask();
    let mut beginning = Beginning::read()?;
    let mut ready = beginning.ready.take();
    let mut master = beginning.begin().inspect_err(|e| {
        if let Some(ready) = &mut ready {
            ready.send(format!("error {e}").into_bytes(), None);
        }
        check::refusals::note_failed_start(&e.to_string());
    })?;
    master.ready = ready;
    master.feed(Input::Disowned(master.orders.disowned()));
    while !master.done {
        master.turn()?;
    }
    master.end();
    Ok(())
}

impl Master {
    /// One iteration: wait, read all input, and do what is due.
    fn turn(&mut self) -> io::Result<()> {
        let (children, links): (Vec<Child>, Vec<Want<'_>>) = self.children.wants().unzip();
        let ready = wait(&self.wants(links), self.deadline())?;
        if ready[0].read {
            self.read_signals();
        }
        for (child, ready) in children.into_iter().zip(&ready[1..]) {
            if let Some(link) = self.children.link(child).filter(|_| ready.write) {
                link.flush();
            }
            if ready.read {
                self.read_child(child);
            }
        }
        self.orders.report_ended(&self.leases, &mut self.children);
        for (job, outcome) in self.fences.tick(ha_sys::now()) {
            self.children.tell_core(&ToCore::Ended { job, outcome });
        }
        self.feed(Input::Disowned(self.orders.disowned()));
        self.feed(Input::Timer);
        self.run_orders();
        self.rc.tick(ha_sys::now());
        for (pid, exit) in self.clients.take_exits() {
            self.feed(Input::ClientExited(pid, exit));
        }
        self.children.kill_the_hung();
        self.check_files();
        let texts = &self.supervisor.checkpoint().configuration.texts;
        if let Some((Reading { entries, number }, has_changed)) = self.service_files.tick(texts, self.cf.crm) {
            if has_changed && !entries.is_empty() {
                // The files may name another data directory.
                self.inspector.run_soon();
            }
            self.children.tell_core(&ToCore::ServiceFiles { entries, number });
        }
        self.inspector
            .tick(&self.cf, &self.supervisor.checkpoint().me, &self.children);
        Ok(())
    }

    fn deadline(&self) -> Instant {
        let deadlines = [
            self.supervisor.deadline(),
            self.orders.deadline(),
            self.clients.deadline(),
            self.fences.deadline(),
            self.rc.deadline(),
            self.edits.deadline(),
            self.service_files.deadline(),
            self.inspector.deadline(),
        ];
        deadlines.into_iter().fold(self.disks_at, Instant::min)
    }

    /// Signals and the children's `links` come first, in the order that `turn` expects. The others only need to wake the
    /// master.
    fn wants<'a>(&'a self, links: Vec<Want<'a>>) -> Vec<Want<'a>> {
        let mut wants = vec![Want::read(self.signals.fd())];
        wants.extend(links);
        let fds = self.orders.fds().chain(self.clients.fds());
        let fds = fds.chain(self.rc.fds()).chain(self.fences.fds());
        wants.extend(fds.chain(log_problems::fd()).map(Want::read));
        wants.extend(self.edits.want());
        wants.extend(self.service_files.want());
        wants
    }

    /// Addresses come first, because clients are waiting for them. A start after all processes were killed must know
    /// about everything that does not expire, so the held groups are written before running a script or adding an
    /// address without a lease.
    fn run_orders(&mut self) {
        let lifetime = self.cf.lease().map(|lease| lease.lifetime);
        if lifetime.is_none() {
            self.run_files.update(self.supervisor.checkpoint());
        }
        self.orders
            .run_addresses(lifetime, &self.quorum, &self.leases, &mut self.children);
        self.run_files.update(self.supervisor.checkpoint());
        self.orders.start_scripts(&mut self.children);
    }

    /// The writer threads detect the faults, and the core reports them.
    fn check_files(&mut self) {
        let now = ha_sys::now();
        if now >= self.disks_at {
            self.disks_at = now + DISKS_EVERY;
            systemd::lives();
            self.follow_routes();
            let logs = self.cf.logfile.iter().chain(&self.cf.debugfile).cloned().collect();
            self.state_writer.inspect(vec![paths::state(), paths::run()], logs);
        }
        if let Some(rows) = log_problems::news() {
            self.children.tell_core(&ToCore::Logged { rows: rows.clone() });
            self.feed(Input::Logged(rows));
        }
        if let Some(faults) = self.file_faults.list()
            && faults != self.sent_faults
        {
            self.children.tell_core(&ToCore::FileFaults { faults: faults.clone() });
            self.sent_faults = faults;
        }
        let loaded = &self.supervisor.checkpoint().configuration.texts;
        if self.edits.check(&self.state_writer, loaded, &self.cf) {
            self.children.tell_core(&self.edits.report(&self.cf));
        }
    }

    fn read_signals(&mut self) {
        while let Some(asked) = self.signals.take() {
            match asked {
                SignalEvent::Stop => {
                    log::info!("Heartbeat shutdown in progress. ({})", std::process::id());
                    self.feed(Input::Stop);
                }
                SignalEvent::Reload => self.reload(),
                SignalEvent::Usr1 => self.debug(self.cf.debug.saturating_add(1)),
                SignalEvent::Usr2 => self.debug(self.cf.debug.saturating_sub(1)),
                // Child exits are detected on their own descriptors.
                SignalEvent::Child => {}
            }
        }
    }

    fn debug(&mut self, level: u8) {
        self.cf.debug = level;
        log::set_max_level(log_pipe::filter(level));
        log::info!("debug now set to {level}");
        self.children.tell_core(&ToCore::Debug { more: level > 0 });
    }

    /// Exits cleanly. The heir process is ended first, so that it does not take over.
    fn end(mut self) {
        systemd::ends();
        for child in [Child::Heir, Child::Lookout, Child::Core] {
            self.children.reap(child);
        }
        self.leases.finish();
        lease::clear();
        let record = quorum_files::record();
        let is_guarded = record.needs_watchdog();
        // Otherwise the next daemon must know that resources may be running.
        if record.guard == Guard::Idle {
            quorum_files::remove();
        }
        let checkpoint = self.supervisor.checkpoint();
        match self.watchdog {
            Ok(watchdog) if (checkpoint.groups.held.is_empty() || record.is_for_addresses) && !is_guarded => {
                watchdog.disarm();
                resets::leave(&self.state_writer, Note::Nothing);
            }
            Ok(watchdog) => {
                log::error!(
                    "CRIT: watchdog {}: left armed because resources were not released; it will reset this machine",
                    watchdog.path.display()
                );
                if record.guard == Guard::Protected {
                    let reason = "heartbeat was stopped while resources were running".to_owned();
                    resets::leave(&self.state_writer, Note::SelfFencing(reason));
                }
            }
            Err(_) => {}
        }
        self.node_files.finish(PAUSE);
        self.cf.media.iter().for_each(crate::media::release);
        place::remove();
        if let Some(file) = &self.status_file {
            file.end();
        }
        self.run_files.remove(checkpoint);
        pid_file::remove();
    }
}
