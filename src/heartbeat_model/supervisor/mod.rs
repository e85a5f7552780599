//! The master's decisions, as a pure state machine: which processes run, and what a replacement inherits.
//!
//! * [`checkpoint`]: all state that outlives a process
//! * [`restarts`]: when the core, heir and lookout processes are started
//! * [`clients`]: the programs from `respawn` lines
//! * `scripts`: scripts that outlive the core that asked for them
//!
//! Any one process may die at any time. [`Order::Save`] therefore precedes every order that follows from a change of
//! the checkpoint. `process::master` carries the orders out in the daemon, and the simulator does so in tests.

pub mod checkpoint;
pub mod clients;
pub mod restarts;
mod scripts;
#[cfg(test)]
mod tests;

pub use checkpoint::{Checkpoint, Circumstances, Configuration};
pub use restarts::Child;

use self::clients::{ClientOrder, Clients, Exit, Process};
use self::scripts::ScriptOrder;
use crate::groups::inheritance::Inheritance;
use crate::messaging::Table;
use ha_base::ids::{Generation, JobId, ResourceName};
use ha_base::problem::{Condition, EVENT};
use ha_base::raised::Row;
use ha_base::text::count;
use ha_base::time::{Duration, Instant, Now};
use ha_conf::ha_cf::ClientLine;
use ha_scripts::job::Command;
use std::ops::Range;

/// The timeout for a hung shutdown, as in heartbeat 3.0.6.
const STOP_WITHIN: Duration = Duration::from_secs(3600);

#[derive(Clone, Debug)]
pub enum Input {
    /// [`Supervisor::deadline`] has been reached. An early or repeated input does nothing.
    Timer,
    /// SIGTERM.
    Stop,
    /// A reload has read these files and found them valid. `clients` are the `respawn` lines in them.
    Reload {
        configuration: Configuration,
        clients: Vec<ClientLine>,
    },
    /// The result of [`Order::Start`].
    Started(Child, Result<(), String>),
    /// A child has exited with this status. All its messages have been read.
    Died(Child, String),
    /// The result of [`Order::Reserve`]. It is empty if the disk has failed.
    Reserved(Range<u64>),
    /// The resources for which scripts of an earlier core or master are still running.
    Disowned(Vec<ResourceName>),
    /// The result of [`ClientOrder::Start`].
    ClientStarted(usize, Result<Process, String>),
    ClientExited(u32, Exit),
    /// The problems that are known only from the log have changed.
    Logged(Vec<Row>),
    Core(FromCore),
}

/// The messages from the core that concern supervision.
#[derive(Clone, Debug)]
pub enum FromCore {
    Run(JobId, Command),
    Remember(Inheritance),
    Nodes(Table),
    /// A peer has already seen this generation.
    NeedGeneration(Generation),
    Active,
    /// The client with this pid has stalled.
    Replace(u32),
    /// A clean shutdown has released all groups.
    Released,
    /// The core is about to exit after [`Order::EndCore`].
    Stopped,
}

/// Work for the master, to be carried out in sequence.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Order {
    /// Store the checkpoint where the heir process finds it.
    Save,
    Start(Child),
    /// Reserve generations above this one on disk.
    Reserve(Generation),
    /// Send the checkpoint to the new core.
    BeginCore {
        is_replacement: bool,
    },
    /// Send the checkpoint's configuration to the core.
    ReloadCore,
    RaiseGeneration(Generation),
    StopCore,
    /// Tell the core to exit, now that the clients have.
    EndCore,
    Run(JobId, Command),
    Client(ClientOrder),
    /// Send the state of the clients to the core.
    ReportClients,
    /// End all children and exit. No order follows.
    Exit,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Core {
    /// No core has been given the checkpoint. One that is starting will get all changes with it.
    Absent,
    Running,
    /// It has released everything, and keeps sending heartbeats until the clients have exited.
    Released,
    Ending,
    Stopped,
}

#[derive(Debug)]
pub struct Supervisor {
    checkpoint: Checkpoint,
    is_saved: bool,
    core: Core,
    scripts: ScriptOrder,
    orders: Vec<Order>,
}

impl Supervisor {
    /// Begins with a new checkpoint, or with that of a master that has died, and with it all its children. The first
    /// input returns the first orders.
    pub fn new(now: Instant, mut checkpoint: Checkpoint) -> Self {
        for child in Child::ALL {
            checkpoint.children.died(now, child);
        }
        Self {
            orders: checkpoint.clients.take_over(now).map(Order::Client).collect(),
            checkpoint,
            is_saved: false,
            core: Core::Absent,
            scripts: ScriptOrder::default(),
        }
    }

    pub fn checkpoint(&self) -> &Checkpoint {
        &self.checkpoint
    }

    pub fn deadline(&self) -> Instant {
        let Checkpoint { children, clients, .. } = &self.checkpoint;
        children.deadline().min(clients.deadline()).min(self.gives_up_at())
    }

    pub fn handle(&mut self, now: Now, input: Input) -> Vec<Order> {
        if self.core == Core::Stopped {
            return Vec::new();
        }
        match input {
            Input::Timer => {}
            Input::Stop => {
                self.change().stopping.get_or_insert(now.mono);
                self.tell_core(Order::StopCore);
            }
            Input::Reload { configuration, clients } => self.reload(now.mono, configuration, &clients),
            Input::Started(child, result) => self.started(now, child, result),
            Input::Died(child, status) => self.died(now.mono, child, &status),
            Input::Reserved(reserved) => {
                self.change().reserved = reserved;
                self.use_generation(now);
            }
            Input::Disowned(resources) => {
                let file = &self.checkpoint.configuration.texts.haresources;
                self.scripts.set_disowned(resources, file);
            }
            Input::ClientStarted(at, result) => self.change_clients().started(now.mono, at, result),
            Input::ClientExited(pid, exit) => {
                let order = self.change_clients().exited(now.mono, pid, exit);
                self.orders.extend(order.map(Order::Client));
            }
            Input::Logged(rows) => self.change().problems = rows,
            Input::Core(message) => self.hear_core(now, message),
        }
        if now.mono >= self.gives_up_at() {
            let held = self.checkpoint.groups.held.iter();
            let keys: Vec<_> = held.filter_map(|group| group.resources.first()).collect();
            log::error!(
                "CRIT: stopping took longer than an hour; giving up with resources still held: {keys:?}; \
                 stop them manually before another node starts them"
            );
            self.core = Core::Stopped;
        }
        match self.core {
            Core::Stopped => self.orders.push(Order::Exit),
            Core::Absent | Core::Running | Core::Released | Core::Ending => self.order_what_is_due(now.mono),
        }
        let save = (!std::mem::replace(&mut self.is_saved, true)).then_some(Order::Save);
        save.into_iter().chain(self.orders.drain(..)).collect()
    }

    fn change(&mut self) -> &mut Checkpoint {
        self.is_saved = false;
        &mut self.checkpoint
    }

    fn change_clients(&mut self) -> &mut Clients {
        self.tell_core(Order::ReportClients);
        &mut self.change().clients
    }

    fn tell_core(&mut self, order: Order) {
        if self.core != Core::Absent && !self.orders.contains(&order) {
            self.orders.push(order);
        }
    }

    fn gives_up_at(&self) -> Instant {
        self.checkpoint
            .stopping
            .map_or(Instant::NEVER, |since| since + STOP_WITHIN)
    }

    fn order_what_is_due(&mut self, now: Instant) {
        while let Some(child) = self.checkpoint.children.take_due(now) {
            self.is_saved = false;
            self.orders.push(Order::Start(child));
        }
        let scripts = self.scripts.take_ready();
        self.orders
            .extend(scripts.map(|(job, command)| Order::Run(job, command)));
        while let Some(order) = self.checkpoint.clients.take_due(now) {
            self.change_clients();
            self.orders.push(Order::Client(order));
        }
        if self.core == Core::Released && !self.checkpoint.clients.any_runs() {
            self.core = Core::Ending;
            self.orders.push(Order::EndCore);
        }
    }

    fn reload(&mut self, now: Instant, configuration: Configuration, clients: &[ClientLine]) {
        if configuration.texts != self.checkpoint.configuration.texts {
            self.scripts.set_file(&configuration.texts.haresources);
            // The core forgets these too, unless it dies first.
            self.change().groups.failed.clear();
            self.tell_core(Order::ReloadCore);
        } else if configuration.interfaces != self.checkpoint.configuration.interfaces {
            self.tell_core(Order::ReloadCore);
        }
        self.change().configuration = configuration;
        let stops = self.change_clients().reload(now, clients);
        self.orders.extend(stops.into_iter().map(Order::Client));
    }

    fn started(&mut self, now: Now, child: Child, result: Result<(), String>) {
        match (child, result) {
            (Child::Core, Ok(())) => self.next_generation(now),
            (Child::Heir, Ok(())) => Condition::NoHeir.clear(""),
            (Child::Lookout, Ok(())) => {}
            (child, Err(why)) => {
                self.change().children.died(now.mono, child);
                match child {
                    Child::Core => log::error!("cannot start the core process ({why}); retrying"),
                    Child::Heir => log::error!(
                        target: &Condition::NoHeir.raise(""), "cannot start the heir process ({why}); the master will not be replaced if it dies"
                    ),
                    Child::Lookout => {
                        log::error!("cannot start the lookout process ({why}); removed addresses will not be detected")
                    }
                }
            }
        }
    }

    fn died(&mut self, now: Instant, child: Child, status: &str) {
        let delay = match self.change().children.died(now, child) {
            Duration::ZERO => String::new(),
            delay => format!(" in {} ms", delay.as_millis()),
        };
        match child {
            Child::Core => {
                self.core = Core::Absent;
                self.scripts.forget();
                let held = count(self.checkpoint.groups.held.len(), "held group");
                log::error!("the core process died ({status}); restarting it{delay}, with {held}");
            }
            Child::Heir => log::warn!(target: EVENT, "the heir process died ({status}); restarting it{delay}"),
            Child::Lookout => log::warn!(target: EVENT, "the lookout process died ({status}); restarting it{delay}"),
        }
    }

    fn hear_core(&mut self, now: Now, message: FromCore) {
        match message {
            FromCore::Run(job, command) => self.scripts.add(job, command),
            FromCore::Remember(groups) => self.change().groups = groups,
            FromCore::Nodes(table) => self.change().nodes = table,
            FromCore::NeedGeneration(above) => {
                if Some(above) >= self.checkpoint.generation && above.is_possible(now.wall.0) {
                    let checkpoint = self.change();
                    (checkpoint.generation, checkpoint.reserved) = (Some(above), 0..0);
                    self.next_generation(now);
                }
            }
            FromCore::Replace(pid) => self.orders.extend(self.checkpoint.clients.kill(pid).map(Order::Client)),
            FromCore::Active if self.checkpoint.stopping.is_some() => {}
            FromCore::Active => self.change_clients().begin(),
            FromCore::Released => {
                self.core = Core::Released;
                self.change_clients().stop();
            }
            FromCore::Stopped => {
                log::info!("Heartbeat shutdown complete.");
                self.core = Core::Stopped;
            }
        }
    }

    /// The disk is needed only when the reserved generations have been used up.
    fn next_generation(&mut self, now: Now) {
        match self.checkpoint.reserved.is_empty() {
            true => self.orders.push(Order::Reserve(self.last_generation())),
            false => self.use_generation(now),
        }
    }

    fn last_generation(&self) -> Generation {
        self.checkpoint.generation.unwrap_or(Generation(0))
    }

    /// Gives the core its next generation. A new core gets it with the checkpoint.
    fn use_generation(&mut self, now: Now) {
        let unwritten = self.last_generation().unwritten_after(now.wall.0);
        let checkpoint = self.change();
        let generation = checkpoint.reserved.next().map_or(unwritten, Generation);
        let is_replacement = checkpoint.generation.replace(generation).is_some();
        if self.core != Core::Absent {
            return self.orders.push(Order::RaiseGeneration(generation));
        }
        self.core = Core::Running;
        self.orders
            .extend([Order::BeginCore { is_replacement }, Order::ReportClients]);
        self.orders.extend(self.checkpoint.stopping.map(|_| Order::StopCore));
    }
}
