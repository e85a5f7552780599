//! The clients from `respawn` and `failfast` lines. They are started in order once this node is active, restarted when
//! they exit, and stopped in reverse order at the very end of a shutdown. The limits are those of heartbeat 3.0.6.
//!
//! They outlive the master. The next master monitors them, but cannot get their exit status, because they are not its
//! children. Having the kernel kill them with the master would stop ipfail or the resource manager just when the
//! cluster is in trouble.

use crate::ClientReport;
use ha_base::problem::IN_STATE;
use ha_base::record;
use ha_base::status::ProgramState;
use ha_base::time::{Duration, Instant};
use ha_conf::ha_cf::ClientLine;
use ha_scripts::status::is_starved;

/// An exit within this time after the start counts as fast.
const FAST: Duration = Duration::from_secs(30);
/// The delay before a restart after a fast exit.
const PAUSE: Duration = Duration::from_secs(1);
/// After more than this many consecutive fast exits, the client is not restarted.
const MOST_FAST: u32 = 10;
/// The exit status with which a client reports that it has nothing to do here.
const NOT_AGAIN: i32 = 100;
/// The exit status with which crmd requests a reset of the machine (`fence-reaction=panic`).
const PANIC: i32 = 255;

record! {
    /// A process. Its start time, in ticks since boot, guards against the reuse of its pid.
    #[derive(Copy)]
    pub struct Process {
        pub pid: u32,
        pub started: u64,
    }
}

record! {
    pub enum State {
        Waiting { until: Instant },
        /// The master is creating its process.
        Starting,
        Running { process: Process },
        /// The client has reported that it has nothing to do, or heartbeat is stopping.
        Done,
        GivenUp,
    }
}

record! {
    pub struct Client {
        pub line: ClientLine,
        pub state: State,
        pub since: Instant,
        pub restarts: u64,
        /// The number of consecutive fast exits.
        pub fast: u32,
        /// How it last exited, or why it could not be started.
        pub last: String,
    }
}

/// How a client's process has ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Exit {
    Code(i32),
    Signal(i32),
    /// A previous master started it.
    Unknown,
    /// The program was never executed, for this reason.
    NotStarted(String),
}

/// Work for the master.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ClientOrder {
    /// Create the process of the client at this index and report it. The program itself may be executed only after that.
    Start {
        at: usize,
        line: ClientLine,
    },
    /// Monitor a process that a previous master started.
    Adopt(Process, ClientLine),
    Stop(Process, ClientLine),
    /// Reboot the machine, because of this client.
    Reboot(ClientLine),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Phase {
    /// The node is not active yet.
    #[default]
    Waiting,
    Running,
    Stopping,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Clients {
    /// In the order of ha.cf.
    list: Vec<Client>,
    /// The clients that have been told to stop.
    leaving: Vec<Client>,
    phase: Phase,
}

record!(for enum Phase { Waiting, Running, Stopping });
record!(for struct Clients { list, leaving, phase });

impl Client {
    pub fn new(now: Instant, line: ClientLine) -> Self {
        Self {
            line,
            state: State::Waiting { until: now },
            since: now,
            restarts: 0,
            fast: 0,
            last: String::new(),
        }
    }

    pub fn process(&self) -> Option<Process> {
        match self.state {
            State::Running { process } => Some(process),
            State::Waiting { .. } | State::Starting | State::Done | State::GivenUp => None,
        }
    }

    fn stop_order(&self) -> Option<ClientOrder> {
        Some(ClientOrder::Stop(self.process()?, self.line.clone()))
    }

    /// Applies the restart policy. Returns true if the machine must be rebooted.
    fn exited(&mut self, now: Instant, pid: u32, exit: Exit, is_stopping: bool) -> bool {
        let name = self.line.program.display();
        let ran = now - std::mem::replace(&mut self.since, now);
        self.last = match &exit {
            Exit::Code(code) => format!("exited with return code {code}"),
            Exit::Signal(signal) => format!("was killed by signal {signal}"),
            Exit::Unknown => "exited with unknown status, because a previous master process started it".to_owned(),
            Exit::NotStarted(why) => why.clone(),
        };
        match exit {
            Exit::NotStarted(_) => log::error!("client {name} cannot be started: {}", self.last),
            Exit::Code(_) | Exit::Signal(_) | Exit::Unknown => {
                log::warn!("Managed {name} process {pid} {}.", self.last)
            }
        }
        let is_fatal = self.line.failfast && !is_stopping;
        let reboots = match &exit {
            Exit::Code(NOT_AGAIN) => {
                log::info!("client {name} asked not to be restarted");
                self.state = State::Done;
                return false;
            }
            Exit::Code(PANIC) if self.line.program.ends_with("crmd") => true,
            Exit::Code(0) | Exit::Unknown | Exit::NotStarted(_) => false,
            Exit::Code(_) | Exit::Signal(_) => is_fatal,
        };
        // Running out of processes is not the client's fault, and a reboot may fail.
        let is_excused = reboots || matches!(&exit, Exit::NotStarted(why) if is_starved(why));
        if !is_excused {
            self.fast = if ran < FAST { self.fast + 1 } else { 0 };
        }
        if self.fast > MOST_FAST {
            log::error!(
                target: IN_STATE, "Client \"{name}\" respawning too fast; no longer restarting it. Fix it, then restart it with `heartbeat -r`"
            );
            self.state = State::GivenUp;
            return false;
        }
        let pauses = is_excused || self.fast > 0;
        if !reboots {
            log::error!(
                "Respawning client \"{name}\"{}",
                if pauses { " in a second" } else { "" }
            );
        }
        self.restarts += 1;
        let until = if pauses { now + PAUSE } else { now };
        self.state = State::Waiting { until };
        reboots
    }
}

impl Clients {
    /// `found` are the running clients of a daemon that was killed. Those that are not in `lines` will be stopped.
    pub fn new(now: Instant, lines: &[ClientLine], found: Vec<Client>) -> Self {
        let mut clients = Self {
            list: found,
            ..Self::default()
        };
        clients.reload(now, lines);
        clients
    }

    /// All clients that have a line or a process.
    pub fn all(&self) -> impl Iterator<Item = &Client> {
        self.list.iter().chain(&self.leaving)
    }

    /// What a new master must do to take the running clients over.
    pub(super) fn take_over(&mut self, now: Instant) -> impl Iterator<Item = ClientOrder> {
        // A process that was not recorded exits without executing the program.
        for client in self.list.iter_mut().filter(|client| client.state == State::Starting) {
            client.state = State::Waiting { until: now };
        }
        let adoptions = self
            .all()
            .filter_map(|c| Some(ClientOrder::Adopt(c.process()?, c.line.clone())));
        adoptions.chain(self.leaving.iter().filter_map(Client::stop_order))
    }

    /// Starts running clients, now that this node is active.
    pub(super) fn begin(&mut self) {
        if self.phase == Phase::Waiting {
            self.phase = Phase::Running;
        }
    }

    /// Stops the running clients in reverse order, and starts no more.
    pub(super) fn stop(&mut self) {
        self.phase = Phase::Stopping;
    }

    /// Applies a new ha.cf. Removed clients are stopped, new ones are started, and the others are left alone. A client
    /// that was no longer being restarted gets another chance.
    pub(super) fn reload(&mut self, now: Instant, lines: &[ClientLine]) -> Vec<ClientOrder> {
        let mut old = std::mem::take(&mut self.list);
        for line in lines.iter().cloned() {
            let kept = old.iter().position(|c| c.line.to_string() == line.to_string());
            self.list.push(match kept.map(|at| old.remove(at)) {
                Some(kept) if kept.state != State::GivenUp => Client { line, ..kept },
                Some(_) | None => Client::new(now, line),
            });
        }
        old.retain(|gone| gone.process().is_some());
        for gone in &old {
            log::info!(
                "client {}: no longer in ha.cf, stopping it",
                gone.line.program.display()
            );
        }
        let orders = old.iter().rev().filter_map(Client::stop_order).collect();
        self.leaving.extend(old);
        orders
    }

    /// Takes the result of [`ClientOrder::Start`].
    pub(super) fn started(&mut self, now: Instant, at: usize, result: Result<Process, String>) {
        let Some(client) = self.list.get_mut(at) else { return };
        client.since = now;
        match result {
            Ok(process) => client.state = State::Running { process },
            Err(why) => {
                let name = client.line.program.display();
                log::error!("client {name} cannot be started ({why}); trying again");
                (client.state, client.last) = (State::Waiting { until: now + PAUSE }, why);
            }
        }
    }

    pub(super) fn exited(&mut self, now: Instant, pid: u32, exit: Exit) -> Option<ClientOrder> {
        let is_it = |client: &Client| client.process().is_some_and(|process| process.pid == pid);
        self.leaving.retain(|client| !is_it(client));
        let client = self.list.iter_mut().find(|client| is_it(client))?;
        let reboots = client.exited(now, pid, exit, self.phase == Phase::Stopping);
        reboots.then(|| ClientOrder::Reboot(client.line.clone()))
    }

    /// The client is restarted as after any other exit.
    pub(super) fn kill(&self, pid: u32) -> Option<ClientOrder> {
        let client = (self.list.iter()).find(|client| client.process().is_some_and(|process| process.pid == pid))?;
        let line = ClientLine {
            patience: Duration::ZERO,
            ..client.line.clone()
        };
        Some(ClientOrder::Stop(client.process()?, line))
    }

    /// Returns the next start or stop that is due.
    pub(super) fn take_due(&mut self, now: Instant) -> Option<ClientOrder> {
        if self.phase == Phase::Stopping && self.leaving.is_empty() {
            let client = self.list.iter_mut().rfind(|client| client.process().is_some())?;
            let (order, name) = (client.stop_order(), client.line.program.display());
            log::info!("client {name}: stopping it [pid {}]", client.process()?.pid);
            self.leaving.push(client.clone());
            (client.state, client.since) = (State::Done, now);
            client.last = "heartbeat is stopping".to_owned();
            return order;
        }
        let at = self.list.iter().position(|client| self.start_time(client) <= now)?;
        self.list[at].state = State::Starting;
        let line = self.list[at].line.clone();
        Some(ClientOrder::Start { at, line })
    }

    /// A client waits while an old copy with different arguments is still running.
    fn start_time(&self, client: &Client) -> Instant {
        let is_copy = |old: &Client| old.line.program.file_name() == client.line.program.file_name();
        match client.state {
            State::Waiting { until } if self.phase == Phase::Running && !self.leaving.iter().any(is_copy) => until,
            State::Waiting { .. } | State::Starting | State::Running { .. } | State::Done | State::GivenUp => {
                Instant::NEVER
            }
        }
    }

    pub(super) fn deadline(&self) -> Instant {
        let times = self.list.iter().map(|client| self.start_time(client));
        times.min().unwrap_or(Instant::NEVER)
    }

    pub fn any_runs(&self) -> bool {
        self.all().any(|client| client.process().is_some())
    }

    /// For `cl_status status`.
    pub fn report(&self) -> Vec<ClientReport> {
        let report = |c: &Client| ClientReport {
            user: c.line.user.clone(),
            // The arguments may be secret.
            command: c.line.program.display().to_string(),
            failfast: c.line.failfast,
            state: match &c.state {
                State::Waiting { .. } | State::Starting => ProgramState::Waiting,
                State::Running { .. } => ProgramState::Running,
                State::Done if self.phase == Phase::Stopping => ProgramState::Stopped,
                State::Done => ProgramState::Done,
                State::GivenUp => ProgramState::GivenUp,
            },
            pid: c.process().map_or(0, |process| process.pid),
            since: c.since,
            restarts: c.restarts,
            last: c.last.clone(),
        };
        self.list.iter().map(report).collect()
    }
}

#[cfg(test)]
mod tests;
