//! The clients from `respawn` and `failfast` lines. They are started in order once this node is active, restarted when
//! they exit, and stopped in reverse order at the very end of a shutdown.
//!
//! They outlive the master. `respawn_file` records each pid before the client starts, and the next master adopts these
//! processes. It monitors them, but cannot get their exit status, because they are not its children. Having the kernel
//! kill them with the master would be simpler, but would stop ipfail or the resource manager just when the cluster is
//! in trouble.

use super::client;
use super::link::ClientLaunch;
use super::respawn_file::{self, Entry};
use super::respawn_rules::{Next, PANIC, PAUSE, Pace};
use super::role::{CLIENT_TITLE, ROLE};
use super::state_writer::StateWriter;
use crate::view::ClientReport;
use ha_base::paths;
use ha_base::problem::IN_STATE;
use ha_base::record::Record;
use ha_base::time::{Duration, Instant};
use ha_conf::ha_cf::ClientLine;
use ha_scripts::status::is_starved;
use ha_scripts::time_limit::TimeLimit;
use ha_sys::pair::{End, Got, pair};
use ha_sys::program::{self, Program};
use ha_sys::{process, reboot};
use std::io;
use std::os::fd::{AsFd, BorrowedFd};
use std::path::PathBuf;
use std::sync::Arc;

/// The delay between SIGTERM and SIGKILL for a client that is no longer in ha.cf. heartbeat 3.0.6 waits an hour.
const UNKNOWN_PATIENCE: Duration = Duration::from_secs(10);

#[derive(Debug)]
enum State {
    /// To be started at this time.
    Waiting {
        until: Instant,
    },
    /// `link` stays open until the client itself is running.
    Running {
        process: Program,
        link: Option<End>,
    },
    /// The client has reported that it has nothing to do.
    Done,
    GivenUp,
}

#[derive(Debug)]
struct Client {
    line: ClientLine,
    /// The resolved path of the program.
    program: PathBuf,
    state: State,
    since: Instant,
    restarts: u64,
    pace: Pace,
    /// How it last exited, or why it could not be started.
    last: String,
    /// The last start failed before the client was executed.
    refused: bool,
    /// It was started by a previous master.
    adopted: bool,
}

/// A client that is being stopped.
#[derive(Debug)]
struct Leaving {
    process: Program,
    /// The prefix of its log lines.
    title: String,
    program: PathBuf,
    limit: TimeLimit,
}

#[derive(Debug)]
pub struct Programs {
    list: Vec<Client>,
    /// The clients whose lines were removed, and the one that is being stopped.
    leaving: Vec<Leaving>,
    env: Vec<(String, String)>,
    /// The node is active.
    begun: bool,
    stopping: bool,
    changed: bool,
    state_writer: Arc<StateWriter>,
}

/// The line as written in ha.cf.
fn words(line: &ClientLine) -> String {
    let directive = if line.failfast { "failfast" } else { "respawn" };
    let mut text = format!("{directive} {} {}", line.user, line.program.display());
    for arg in &line.args {
        text += " ";
        text += arg;
    }
    text
}

impl Programs {
    /// `found` are an earlier master's clients. Those still in ha.cf are adopted, and the others are stopped.
    pub fn new(
        now: Instant,
        lines: &[ClientLine],
        env: Vec<(String, String)>,
        found: Vec<Entry>,
        state_writer: Arc<StateWriter>,
    ) -> Self {
        let mut programs = Self {
            list: Vec::new(),
            leaving: Vec::new(),
            env,
            begun: false,
            stopping: false,
            changed: true,
            state_writer,
        };
        programs.list = lines.iter().map(|line| Client::new(now, line)).collect();
        for entry in found {
            programs.take_over(now, entry);
        }
        programs
    }

    fn take_over(&mut self, now: Instant, entry: Entry) {
        let fits = |c: &&mut Client| !c.adopted && words(&c.line) == entry.line;
        let place = self.list.iter_mut().find(fits);
        let Some((pid, started)) = entry.process else {
            if let Some(client) = place {
                client.state = State::Done;
                client.adopted = true;
                client.since = entry.began;
                client.last = "it asked not to be restarted".to_owned();
            }
            return;
        };
        let Some(process) = Program::adopt(pid, started) else {
            return;
        };
        match place {
            Some(client) => {
                log::info!("client {}: still running [pid {pid}]", client.line.program.display());
                client.state = State::Running { process, link: None };
                client.adopted = true;
                client.since = entry.began;
                client.restarts = entry.restarts;
                client.pace = entry.pace;
            }
            None => {
                let name = entry.line.split(' ').nth(2).unwrap_or_default().to_owned();
                log::info!("client {name} is running [pid {pid}], but is no longer in ha.cf; stopping it");
                self.leaving
                    .push(Leaving::new(now, process, &name, (&name).into(), UNKNOWN_PATIENCE));
            }
        }
    }

    /// Starts running clients, now that this node is active.
    pub fn begin(&mut self) {
        self.begun = true;
    }

    /// Applies a new ha.cf. Removed clients are stopped, new ones are started, and the others are left alone. A client
    /// that was no longer being restarted gets another chance.
    pub fn reload(&mut self, now: Instant, lines: &[ClientLine], env: Vec<(String, String)>) {
        self.env = env;
        self.changed = true;
        let mut old = std::mem::take(&mut self.list);
        for line in lines {
            match old.iter().position(|c| words(&c.line) == words(line)) {
                Some(at) => {
                    let mut kept = old.remove(at);
                    kept.line = line.clone();
                    if let State::GivenUp = kept.state {
                        kept = Client::new(now, line);
                    }
                    self.list.push(kept);
                }
                None => self.list.push(Client::new(now, line)),
            }
        }
        for gone in old.into_iter().rev() {
            if let State::Running { process, .. } = gone.state {
                log::info!(
                    "client {}: no longer in ha.cf, stopping it",
                    gone.line.program.display()
                );
                let name = gone.line.program.display().to_string();
                self.leaving
                    .push(Leaving::new(now, process, &name, gone.program, gone.line.patience));
            }
        }
        self.write();
    }

    /// Stops the running clients in reverse order, and starts no more.
    pub fn stop(&mut self) {
        self.stopping = true;
    }

    /// Whether every client has exited or been abandoned.
    pub fn are_stopped(&self) -> bool {
        self.stopping && !self.any_runs()
    }

    pub fn any_runs(&self) -> bool {
        let runs = |c: &Client| matches!(c.state, State::Running { .. });
        !self.leaving.is_empty() || self.list.iter().any(runs)
    }

    pub fn fds(&self) -> Vec<BorrowedFd<'_>> {
        let mut fds: Vec<BorrowedFd<'_>> = self.leaving.iter().map(|l| l.process.fd()).collect();
        for client in &self.list {
            if let State::Running { process, link } = &client.state {
                fds.push(process.fd());
                fds.extend(link.as_ref().map(End::fd));
            }
        }
        fds
    }

    pub fn deadline(&self) -> Instant {
        let mut at = Instant::NEVER;
        for leaving in &self.leaving {
            at = at.min(leaving.limit.deadline());
        }
        if self.begun && !self.stopping {
            for client in &self.list {
                match client.state {
                    State::Waiting { until } if !self.is_leaving(client) => at = at.min(until),
                    State::Waiting { .. } | State::Running { .. } | State::Done | State::GivenUp => {}
                }
            }
        }
        at
    }

    /// Reaps exited clients, and starts and stops those that are due. Never blocks. Returns true if the report has
    /// changed.
    pub fn tick(&mut self, now: Instant) -> bool {
        for i in 0..self.list.len() {
            self.inspect(now, i);
        }
        self.leaving.retain_mut(|leaving| leaving.is_still_there(now));
        if self.stopping {
            self.stop_next(now);
        } else if self.begun {
            for i in 0..self.list.len() {
                if matches!(self.list[i].state, State::Waiting { until } if now >= until)
                    && !self.is_leaving(&self.list[i])
                {
                    self.start(now, i);
                }
            }
        }
        std::mem::take(&mut self.changed)
    }

    /// Whether an old copy with different arguments is still running.
    fn is_leaving(&self, client: &Client) -> bool {
        self.leaving.iter().any(|l| l.program == client.program)
    }

    fn stop_next(&mut self, now: Instant) {
        if !self.leaving.is_empty() {
            return;
        }
        let last = self.list.iter_mut().rev().find_map(|client| {
            let State::Running { .. } = client.state else {
                return None;
            };
            let state = std::mem::replace(&mut client.state, State::Done);
            client.since = now;
            client.last = "heartbeat is stopping".to_owned();
            match state {
                State::Running { process, .. } => Some((client, process)),
                State::Waiting { .. } | State::Done | State::GivenUp => None,
            }
        });
        if let Some((client, process)) = last {
            let name = client.line.program.display().to_string();
            log::info!("client {name}: stopping it [pid {}]", process.pid());
            self.leaving.push(Leaving::new(
                now,
                process,
                &name,
                client.program.clone(),
                client.line.patience,
            ));
            self.changed = true;
        }
    }

    fn inspect(&mut self, now: Instant, i: usize) {
        let client = &mut self.list[i];
        let name = client.line.program.display().to_string();
        let State::Running { process, link } = &mut client.state else {
            return;
        };
        // Check for the exit first, so that the link already holds the launcher's last message.
        let ended = process.ended(false);
        if let Some(end) = link {
            match end.receive() {
                Ok(Got::Message { bytes, .. }) => {
                    let why = String::from_utf8_lossy(&bytes).into_owned();
                    log::error!("client {name} cannot be started: {why}");
                    client.last = why;
                    client.refused = true;
                }
                Ok(Got::Nothing) => {}
                Ok(Got::Closed) | Err(_) => *link = None,
            }
        }
        let Some(end) = ended else { return };
        let pid = process.pid();
        let ran = now - client.since;
        // The reason for the failed start is more informative than the launcher's exit status.
        let never_began = link.is_some() || client.refused;
        let how = match end {
            program::End::Code(code) => format!("exited with return code {code}"),
            program::End::Signal(signal) => format!("was killed by signal {signal}"),
            program::End::Skipped => {
                "exited with unknown status, because a previous master process started it".to_owned()
            }
        };
        log::warn!("Managed {name} process {pid} {how}.");
        let failfast = client.line.failfast && !never_began && !self.stopping;
        if !never_began {
            client.last = how;
        }
        client.since = now;
        client.adopted = false;
        let panics = end == program::End::Code(PANIC) && client.program.ends_with("crmd");
        // Running out of processes is not the client's fault, so keep restarting it.
        let next = match never_began && is_starved(&client.last) {
            true => Next::Start { after: PAUSE },
            false => client.pace.ended(failfast || panics, end, ran),
        };
        match next {
            // The launcher's exit status is not the client's.
            Next::Never if !never_began => {
                log::info!("client {name} asked not to be restarted");
                client.state = State::Done;
            }
            Next::Start { after } => {
                let pause = if after.is_zero() { "" } else { " in a second" };
                log::error!("Respawning client \"{name}\"{pause}");
                client.restarts += 1;
                client.state = State::Waiting { until: now + after };
            }
            Next::Never | Next::GiveUp => {
                log::error!(
                    target: IN_STATE, "Client \"{name}\" respawning too fast; no longer restarting it. Fix it, then restart it with `heartbeat -r`"
                );
                client.state = State::GivenUp;
            }
            Next::Reboot => {
                log::error!("CRIT: Rebooting system.  Reason: {name}");
                // The line goes through a pipe to a thread, so give it a moment to reach the disk.
                std::thread::sleep(Duration::from_millis(100));
                let why = reboot::now();
                log::error!("CRIT: client {name}: cannot reboot this machine ({why}); restarting the client");
                client.restarts += 1;
                client.state = State::Waiting { until: now + PAUSE };
            }
        }
        self.write();
    }

    fn start(&mut self, now: Instant, i: usize) {
        let client = &mut self.list[i];
        let name = client.line.program.display().to_string();
        client.since = now;
        client.refused = false;
        match spawn() {
            Ok((process, link)) => {
                log::info!(
                    "Starting \"{}\" as {} (pid {})",
                    command(client),
                    client.line.user,
                    process.pid()
                );
                client.state = State::Running {
                    process,
                    link: Some(link),
                };
            }
            Err(e) => {
                log::error!("client {name} cannot be started ({e}); trying again");
                client.last = e.to_string();
                client.state = State::Waiting { until: now + PAUSE };
                self.changed = true;
                return;
            }
        }
        self.write();
        let client = &mut self.list[i];
        let order = ClientLaunch {
            user: client.line.user.clone(),
            program: client.program.clone(),
            command: command(client),
            env: self.env.clone(),
        };
        if let State::Running { link: Some(link), .. } = &mut client.state {
            link.send(order.encode(), None);
        }
    }

    /// Saves the clients for the next master. After a clean shutdown, it records only that all have exited.
    fn write(&mut self) {
        self.changed = true;
        let entries: Vec<Entry> = self.list.iter().filter_map(Client::entry).collect();
        self.state_writer.write("client programs", paths::respawned(), move || {
            respawn_file::write(&entries).inspect_err(|e| {
                let file = paths::respawned();
                log::error!(
                    target: IN_STATE, "{} cannot be written ({e}); a new master process would start a second copy of each client",
                    file.display()
                );
            })
        });
    }

    /// For `cl_status status`.
    pub fn report(&self) -> Vec<ClientReport> {
        let report = |c: &Client| ClientReport {
            user: c.line.user.clone(),
            command: words(&c.line).splitn(3, ' ').nth(2).unwrap_or_default().to_owned(),
            failfast: c.line.failfast,
            state: match &c.state {
                State::Waiting { .. } => "waiting",
                State::Running { .. } => "running",
                State::Done if self.stopping => "stopped",
                State::Done => "done",
                State::GivenUp => "given up",
            }
            .to_owned(),
            pid: match &c.state {
                State::Running { process, .. } => process.pid(),
                State::Waiting { .. } | State::Done | State::GivenUp => 0,
            },
            since: c.since,
            restarts: c.restarts,
            last: c.last.clone(),
        };
        self.list.iter().map(report).collect()
    }
}

/// The shell command. As in heartbeat 3.0.6, arguments may contain quotes and redirections.
fn command(client: &Client) -> String {
    let mut text = client.program.display().to_string();
    if client
        .program
        .to_string_lossy()
        .contains(|c: char| !(c.is_ascii_alphanumeric() || "/._-+@:".contains(c)))
    {
        text = format!("'{}'", text.replace('\'', "'\\''"));
    }
    for arg in &client.line.args {
        text += " ";
        text += arg;
    }
    text
}

fn spawn() -> io::Result<(Program, End)> {
    let (ours, theirs) = pair()?;
    let env = [(ROLE, client::ROLE_NAME.to_owned())];
    let child = process::spawn_own(CLIENT_TITLE, &env, &[theirs.as_fd()], true)?;
    Ok((Program::own(child)?, End::new(ours)))
}

impl Client {
    fn new(now: Instant, line: &ClientLine) -> Self {
        Self {
            line: line.clone(),
            program: paths::program(&line.program),
            state: State::Waiting { until: now },
            since: now,
            restarts: 0,
            pace: Pace::default(),
            last: String::new(),
            refused: false,
            adopted: false,
        }
    }

    fn entry(&self) -> Option<Entry> {
        let process = match &self.state {
            State::Running { process, .. } => Some((process.pid(), program::started_at(process.pid())?)),
            State::Done | State::GivenUp => None,
            State::Waiting { .. } => return None,
        };
        Some(Entry {
            process,
            began: self.since,
            restarts: self.restarts,
            pace: self.pace,
            line: words(&self.line),
        })
    }
}

impl Leaving {
    fn new(now: Instant, process: Program, name: &str, program: PathBuf, patience: Duration) -> Self {
        Self {
            limit: TimeLimit::end(now, &process, patience),
            title: format!("client {name}"),
            process,
            program,
        }
    }

    fn is_still_there(&mut self, now: Instant) -> bool {
        if self.process.ended(true).is_some() {
            log::info!("{}: stopped [pid {}]", self.title, self.process.pid());
            return false;
        }
        !self.limit.enforce(now, &self.title, &self.process)
    }
}
