//! The clock and the event queue. Events are processed one at a time, and the invariants are checked after each.

pub(super) mod clients;
mod devices;
mod faults;
mod fence_peer;
mod leases;
mod master;
mod questions;
mod quorum;
mod scripts;
pub(super) mod stall;

use self::quorum::{drifted, undrifted};
use super::defect::Defect;
use super::drbd::Drbd;
use super::layout::{Layouts, OWN_MOUNT};
use super::machine::Machine;
use super::net::Net;
use super::plan::{Config, Fault, Plan, Victim};
use super::program::Program;
use super::trace::{Line, Trace};
use super::violation::{Finding, Findings, Invariant, Violation};
use super::watch::Watch;
use super::world::World;
use ha_base::ids::{JobId, MediumId, NodeName, ResourceName};
use ha_base::status::drbd::Verdict;
use ha_base::time::{Duration, Instant, Now, Wall};
use ha_conf::{HaCf, Haresources, ha_cf, haresources};
use ha_heartbeat_model::groups::Task;
use ha_heartbeat_model::groups::lookout::AddressEvent;
use ha_heartbeat_model::messaging::random::Random;
use ha_heartbeat_model::supervisor::{Child, FromCore, Input};
use ha_heartbeat_model::{Action, Daemon, Event};
use ha_scripts::job::Outcome;
use std::collections::{BTreeMap, BinaryHeap};
use std::path::Path;
use std::sync::Arc;

/// A daemon whose timer is immediately due more than this many times in a row is spinning.
const MAX_TIMERS: usize = 20;

/// The time that the lookout process needs to probe the network.
const ASKED: Duration = Duration::from_millis(8);
/// The wall clock when a simulation begins.
const BEGIN: u64 = 1_700_000_000;

/// A node on which a group has failed is tried again after this time.
const SICK_FOR: Duration = Duration::from_secs(20);

#[derive(Debug)]
enum What {
    Packet {
        to: usize,
        medium: MediumId,
        bytes: Arc<[u8]>,
    },
    ScriptEnds {
        node: usize,
        number: u64,
    },
    /// A STONITH device powers off a machine.
    FenceHits {
        node: usize,
    },
    /// The fenced machine boots.
    Boots {
        node: usize,
        life: u64,
    },
    JobEnds {
        node: usize,
        life: u64,
        job: JobId,
        outcome: Outcome,
    },
    Observed {
        node: usize,
        life: u64,
        seen: AddressEvent,
    },
    Client {
        node: usize,
        life: u64,
        input: clients::Input,
    },
    Fault(Fault),
    /// The handlers of frozen DRBD primaries repeat their requests.
    FencePeer,
    /// A packet between a node and the witness.
    Witness {
        node: usize,
        is_request: bool,
        packet: Box<[u8]>,
    },
    Watchdog {
        node: usize,
    },
    /// The kernel removes an address unless its lease was renewed.
    LeaseEnds {
        node: usize,
        resource: ResourceName,
    },
    /// The master carries out the core's order.
    Reset {
        node: usize,
        life: u64,
    },
    /// A new core has loaded, unless another fault has hit it meanwhile.
    CoreLoaded {
        node: usize,
        life: u64,
    },
    /// The core and the heir process notice that the master has died.
    Succession {
        node: usize,
    },
    MasterTimer {
        node: usize,
    },
}

#[derive(Debug)]
struct Next {
    at: Instant,
    number: u64,
    what: What,
}

impl PartialEq for Next {
    fn eq(&self, other: &Self) -> bool {
        self.number == other.number
    }
}
impl Eq for Next {}
impl PartialOrd for Next {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}
impl Ord for Next {
    /// The heap pops the greatest entry, so this order puts the earliest first, and breaks ties by insertion order.
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (other.at, other.number).cmp(&(self.at, self.number))
    }
}

/// A cluster under simulation.
#[derive(Debug)]
pub struct Sim {
    seed: u64,
    pub config: Config,
    pub(super) now: Instant,
    random: Random,
    /// The kernel's delay in expiring leases. It has its own generator, so that existing seeds keep their schedules.
    lateness: Random,
    queue: BinaryHeap<Next>,
    numbers: u64,
    pub net: Net,
    pub machines: Vec<Machine>,
    pub(super) names: Vec<NodeName>,
    files: BTreeMap<usize, (Vec<HaCf>, Haresources)>,
    pub layouts: Layouts,
    /// The number of reloads. Each changes a comment, because a master ignores files that have not changed.
    reloads: u64,
    pub trace: Trace,
    pub watch: Watch,
    pub findings: Findings,
    recording: Option<Vec<(MediumId, Arc<[u8]>)>>,
    steps: u64,
    starts: u64,
    fencings: u64,
    /// When the last request to reset a node ends.
    pub device_busy_until: Instant,
    inquiries: usize,
    /// For each script, the number of stops of an active resource.
    stops: BTreeMap<String, u64>,
    resets: u64,
    kills: u64,
    saves: u64,
    /// It replicates through the first network.
    pub drbd: Option<Drbd>,
    /// The daemon's answer to the fence-peer handler that is running.
    verdict: Option<Verdict>,
    witness: Option<ha_witness::Witness>,
}

impl Sim {
    pub fn new(seed: u64, plan: Plan) -> Self {
        let config = plan.config;
        let mut random = Random::new(seed);
        let names: Vec<NodeName> = (0..config.nodes)
            .map(|i| Config::node_name(i).parse().expect("n1, n2, … are node names"))
            .collect();
        let files: BTreeMap<_, _> = (0..6)
            .map(|variant| {
                let cfs = names
                    .iter()
                    .enumerate()
                    .map(|(node, me)| {
                        let mut cf = ha_cf::parse(Path::new("ha.cf"), &config.ha_cf(node, variant), me)
                            .value
                            .expect("the configuration of the simulator is good");
                        for witness in cf.quorum.iter_mut().flat_map(|quorum| &mut quorum.witness) {
                            witness.key = Some(ha_base::wire::witness::Key::new(&quorum::KEY));
                        }
                        HaCf {
                            has_lease_filter: config.has_lease_filter,
                            own_scripts: vec![OWN_MOUNT.to_owned()],
                            ..cf
                        }
                    })
                    .collect();
                let text = config.haresources(variant);
                let groups = haresources::parse(Path::new("haresources"), &text, &names)
                    .value
                    .expect("the groups of the simulator are good");
                (variant, (cfs, groups))
            })
            .collect();
        let texts = files
            .iter()
            .map(|(variant, (_, file))| (config.haresources(*variant), file));
        let layouts = Layouts::new(texts, &names, config.is_independent);
        let mut sim = Self {
            seed,
            now: Instant::from_millis(0),
            net: Net::new(config.nets, config.nodes),
            machines: (0..config.nodes)
                .map(|i| Machine::new(config.hb3.contains(&i), random.below(5) as i64))
                .collect(),
            names,
            files,
            reloads: 0,
            trace: Trace::new(config.keeps_trace),
            watch: Watch::new(&config, &layouts),
            layouts,
            random,
            lateness: Random::new(seed ^ 0x1ea5e),
            queue: BinaryHeap::new(),
            numbers: 0,
            findings: Findings::default(),
            recording: None,
            config,
            steps: 0,
            starts: 0,
            fencings: 0,
            device_busy_until: Instant::default(),
            inquiries: 0,
            stops: BTreeMap::new(),
            resets: 0,
            kills: 0,
            saves: 0,
            drbd: None,
            verdict: None,
            witness: None,
        };
        for (machine, drift) in sim.machines.iter_mut().zip(&sim.config.drift) {
            machine.drift = *drift;
        }
        sim.watch.progress.fencing_delay = sim.quorum().map(|quorum| quorum.delay);
        sim.start_witness();
        for (at, fault) in plan.faults {
            sim.at(at, fault);
        }
        sim
    }

    /// Starts all nodes at the same time.
    pub fn started(seed: u64, config: Config) -> Self {
        let nodes = config.nodes;
        let mut sim = Self::new(seed, Plan::new(config, Vec::new()));
        for i in 0..nodes {
            sim.at(sim.now, Fault::Start(i));
        }
        sim
    }

    pub fn now(&self) -> Instant {
        self.now
    }

    /// The hash of the trace, which is the same for the same seed.
    pub fn hash(&self) -> u64 {
        self.trace.hash()
    }

    /// The number of events so far.
    pub fn steps(&self) -> u64 {
        self.steps
    }

    pub fn stops(&self) -> u64 {
        self.stops.values().sum()
    }

    pub fn stops_of(&self, script: &str) -> u64 {
        self.stops.get(script).copied().unwrap_or(0)
    }

    /// The number of resets by watchdogs.
    pub fn resets(&self) -> u64 {
        self.resets
    }

    pub fn heal(&mut self) {
        self.net.heal();
    }

    /// Starts recording all packets, like an eavesdropper who does not have the key.
    pub fn record(&mut self) {
        self.recording = Some(Vec::new());
    }

    /// The recorded packets and their media, in order.
    pub fn recorded(&self) -> &[(MediumId, Arc<[u8]>)] {
        self.recording.as_deref().unwrap_or_default()
    }

    /// Injects a packet into a node's network. It arrives in the next step.
    pub fn inject(&mut self, to: usize, medium: MediumId, bytes: Arc<[u8]>) {
        self.push(self.now, What::Packet { to, medium, bytes });
    }

    /// From now on this resource cannot be stopped on any machine.
    pub fn refuse_to_stop(&mut self, resource: &str) {
        for node in 0..self.machines.len() {
            self.set_unstoppable(node, Some(resource));
        }
    }

    pub fn set_unstoppable(&mut self, node: usize, resource: Option<&str>) {
        self.machines[node].defects.set_only(resource, Defect::StopFails);
        self.watch.upset();
    }

    pub fn set_stop_time(&mut self, node: usize, time: Duration) {
        self.machines[node].stop_time = Some(time);
    }

    /// From now on only this resource cannot be started on the node.
    pub fn set_unstartable(&mut self, node: usize, resource: Option<&str>) {
        self.machines[node].defects.set_only(resource, Defect::StartFails);
        self.watch.upset();
    }

    /// A resource is started without the daemon, as at boot.
    pub fn start_manually(&mut self, node: usize, resource: &str) {
        let name = resource.parse().expect("a resource of ours");
        let state = self.machines[node].resources.entry(name).or_default();
        state.runs = true;
    }

    /// Whether `status` would find the resource, even if no daemon has started it.
    pub fn has_copy(&self, node: usize, resource: &str) -> bool {
        let mut resources = self.machines[node].resources.iter();
        resources.any(|(name, state)| name.as_str() == resource && state.runs)
    }

    /// The administrator stops a resource without the daemon.
    pub fn lose_resource(&mut self, node: usize, resource: &str) {
        let name = resource.parse().expect("a resource of ours");
        let state = self.machines[node].resources.entry(name).or_default();
        state.vanish();
        state.is_stopped_manually = true;
        self.watch.changed();
    }

    /// Delivers an event from a local program or from the network to a node.
    pub fn event(&mut self, node: usize, event: Event) {
        if let Event::Local { message } = &event {
            let is_forced = message.get("hb_accepts").is_some();
            self.observe(|watch, world| watch.command(world, is_forced));
        }
        self.handle(node, event);
        self.check();
    }

    pub fn synchronize_clocks(&mut self) {
        self.machines.iter_mut().for_each(|m| m.skew = 0);
    }

    /// Schedules a fault for the given time.
    pub fn at(&mut self, at: Instant, fault: Fault) {
        self.push(at, What::Fault(fault));
    }

    /// Schedules a fault for the next step.
    pub fn fault(&mut self, fault: Fault) {
        self.at(self.now, fault);
    }

    fn push(&mut self, at: Instant, what: What) {
        self.numbers += 1;
        self.queue.push(Next {
            at,
            number: self.numbers,
            what,
        });
    }

    /// Runs until `end`, or until an invariant is violated.
    pub fn run_until(&mut self, end: Instant) -> Result<(), String> {
        while self.findings.fatal.is_none() {
            let queued = self.queue.peek().map_or(Instant::NEVER, |n| n.at);
            let (node, wake) = self
                .machines
                .iter()
                .enumerate()
                .map(|(i, m)| (i, if m.frozen { Instant::NEVER } else { m.wake }))
                .min_by_key(|(_, wake)| *wake)
                .unwrap_or((0, Instant::NEVER));
            let next = queued.min(wake);
            if next > end {
                self.now = end;
                self.check();
                break;
            }
            self.now = self.now.max(next);
            self.steps += 1;
            if queued <= wake {
                let next = self.queue.pop().expect("it was just looked at");
                self.happen(next.what);
            } else {
                self.handle(node, Event::Timer);
            }
            self.check();
        }
        match &self.findings.fatal {
            Some(finding) => Err(finding.report.clone()),
            None => Ok(()),
        }
    }

    pub fn run_for(&mut self, time: Duration) -> Result<(), String> {
        self.run_until(self.now + time)
    }

    fn check(&mut self) {
        self.advance_drbd();
        if self.config.keeps_trace {
            self.trace_resources();
        }
        if self.watch.is_due(self.now) {
            for violation in self.observe(Watch::check) {
                self.found(violation);
            }
        }
    }

    fn trace_resources(&mut self) {
        for (node, machine) in self.machines.iter_mut().enumerate() {
            if !machine.occupied().eq(&machine.traced) {
                machine.traced = machine.occupied().cloned().collect();
                let line = Line::Occupies(machine.traced.clone());
                self.trace.add(self.now, Some(node), line);
            }
        }
    }

    pub fn found(&mut self, violation: Violation) {
        if self.findings.place_for(violation.invariant).is_some() {
            let finding = Finding {
                report: self.report(&format!("{:?}: {}", violation.invariant, violation.what)),
                at: self.now,
                violation,
            };
            if let Some(place) = self.findings.place_for(finding.violation.invariant) {
                *place = Some(finding);
            }
        }
    }

    fn broken(&mut self, invariant: Invariant, what: String) {
        self.found(invariant.violated(what));
    }

    fn clock(&self, node: usize) -> Now {
        Now {
            mono: drifted(self.now, self.machines[node].drift),
            wall: Wall((BEGIN + self.now.as_millis() / 1000).saturating_add_signed(self.machines[node].skew)),
        }
    }

    /// Passes an event to a daemon as the driver does, and then fires its timer as long as that is due.
    fn handle(&mut self, node: usize, event: Event) {
        let now = self.clock(node);
        if self.machines[node].frozen {
            match event {
                Event::Received { .. } | Event::Timer => {}
                other => self.machines[node].waiting.push(other),
            }
            return;
        }
        self.turn(node, |daemon| daemon.handle(now, event));
    }

    /// A packet for a daemon that is not frozen.
    fn receive(&mut self, node: usize, medium: MediumId, bytes: &[u8]) {
        let now = self.clock(node);
        if self.config.keeps_trace {
            self.trace.add(self.now, Some(node), Line::Received(bytes.into()));
        }
        self.turn(node, |daemon| daemon.receive(now, medium, bytes));
    }

    fn turn(&mut self, node: usize, event: impl FnOnce(&mut Program) -> Vec<Action>) {
        let now = self.clock(node);
        let drift = self.machines[node].drift;
        let Some(daemon) = &mut self.machines[node].daemon else {
            return;
        };
        log::trace!("---- {} at {} ms", self.names[node], self.now.as_millis());
        let mut actions = event(daemon);
        // The driver occasionally fires the timer early, which must have no effect. The choice does not use the shared
        // generator, so that the number of idle wake-ups has no influence on the rest of the run.
        let is_chosen = Random::new(self.seed ^ self.now.as_millis()).below(16) == 0;
        let mut spurious = self.config.early_timers && is_chosen;
        for turn in 0.. {
            let wake = undrifted(daemon.deadline(), drift);
            if wake > self.now && !std::mem::take(&mut spurious) {
                self.machines[node].wake = wake;
                break;
            }
            actions.extend(daemon.handle(now, Event::Timer));
            if turn > MAX_TIMERS {
                let why = format!("{} wants its timer again and again", self.names[node]);
                self.broken(Invariant::Conduct, why);
                break;
            }
        }
        self.after(node, actions);
        let m = &self.machines[node];
        if m.packets.is_empty() && m.ours().is_some_and(Daemon::must_catch_up) {
            self.handle(node, Event::CaughtUp);
        }
    }

    fn after(&mut self, node: usize, mut actions: Vec<Action>) {
        self.feed_after_heartbeat(node);
        if self.machines[node].is_leaving && self.machines[node].ours().is_some_and(Daemon::has_left) {
            actions.push(Action::Stopped);
        }
        let mut answers = Vec::new();
        if let Some(daemon) = &self.machines[node].daemon {
            let active = daemon.is_active();
            let broken_invariant = daemon.ours().and_then(Daemon::broken_invariant);
            let mistaken = daemon.ours().is_some_and(|d| d.idle_errors() > 0);
            if active != self.machines[node].active {
                self.machines[node].active = active;
                self.watch.changed();
                self.tell_clients(node, clients::Input::Begin);
                answers.extend(self.tell_master(node, FromCore::Active));
            }
            if let Some(what) = broken_invariant {
                self.broken(Invariant::Core, format!("{}: {what}", self.names[node]));
            }
            if mistaken {
                self.broken(
                    Invariant::Conduct,
                    format!("{} skipped a group evaluation that was needed", self.names[node]),
                );
            }
        }
        for action in actions {
            if self.dies_now(node, Victim::Core) {
                return;
            }
            self.trace.action(self.now, node, &action);
            match action {
                Action::Send { medium, bytes } => self.send(node, medium, bytes),
                Action::Do(task) => answers.extend(self.send_task(node, task)),
                Action::Quorum(action) => answers.extend(self.perform_for_quorum(node, action)),
                Action::Stopped => {
                    let is_leaving = self.machines[node].is_leaving;
                    let message = if is_leaving {
                        FromCore::Stopped
                    } else {
                        FromCore::Released
                    };
                    answers.extend(self.tell_master(node, message));
                }
                Action::Reply { client, message } if client == fence_peer::HANDLER => self.tell_handler(&message),
                Action::Reply { client, message } => self.tell_clients(node, clients::Input::Message(client, message)),
                Action::Signal { .. } | Action::DropClient { .. } | Action::MediaChanged | Action::Notice { .. } => {}
                Action::NeedGeneration { above } => {
                    answers.extend(self.tell_master(node, FromCore::NeedGeneration(above)));
                }
                Action::RememberNodes { table } => {
                    self.saves += 1;
                    self.machines[node].nodes = table.clone();
                    answers.extend(self.tell_master(node, FromCore::Nodes(table)));
                }
            }
        }
        for answer in answers {
            self.answer(node, answer);
        }
    }

    /// Performs a task as the master would, and returns the immediate replies.
    fn carry_out(&mut self, node: usize, task: Task) -> Vec<Event> {
        match task {
            Task::Run { job, command } => return self.tell_master(node, FromCore::Run(job, command)),
            Task::Abort { job } => self.abort_script(node, job),
            Task::Reset => self.reset_for_fencing(node),
            Task::Fence { job, command } => self.fence(node, job, &command),
            Task::Survey { job, to_bring_up, .. } => self.survey(node, job, !to_bring_up.is_empty()),
            Task::Remember { groups } => return self.tell_master(node, FromCore::Remember(groups)),
            Task::LoadEdit { digest } => return self.load_edit(node, &digest),
            Task::Identify { devices } => return vec![master::identify(devices)],
            Task::Renew { number, at, addresses } => return vec![self.renew(node, number, at, addresses)],
            Task::Ping => return vec![Event::Pong],
            Task::Replace { .. } => unreachable!("the clients of the simulator have no processes"),
            Task::Compare { .. } => unreachable!("the services of the simulator have no files"),
            Task::Keep { .. } => unreachable!("no client of the simulator has addresses"),
            Task::Drop { addresses } => self.drop_now(node, &addresses),
            Task::Lookout { ask } => self.lookout(node, ask),
        }
        Vec::new()
    }

    /// Delivers the master's reply in the same turn. It draws no random number, so existing seeds keep their schedules.
    fn answer(&mut self, node: usize, event: Event) {
        let now = self.clock(node);
        let m = &mut self.machines[node];
        let Some(daemon) = &mut m.daemon else { return };
        let actions = daemon.handle(now, event);
        m.wake = undrifted(daemon.deadline(), m.drift);
        self.after(node, actions);
    }

    fn send(&mut self, from: usize, medium: MediumId, bytes: Arc<[u8]>) {
        self.machines[from].sent += 1;
        if let Some(all) = &mut self.recording {
            all.push((medium, bytes.clone()));
        }
        if medium.0 >= self.net.nets() {
            self.echo(from, medium, bytes);
            return;
        }
        for to in 0..self.machines.len() {
            for at in self
                .net
                .arrivals(&mut self.random, self.now, medium.0, from, to)
                .into_iter()
                .flatten()
            {
                let bytes = bytes.clone();
                self.push(at, What::Packet { to, medium, bytes });
            }
        }
    }

    /// Shows the invariants the true state of the cluster.
    pub fn observe<T>(&mut self, look: impl FnOnce(&mut Watch, &World) -> T) -> T {
        let world = World {
            now: self.now,
            config: &self.config,
            layouts: &self.layouts,
            machines: &self.machines,
            net: &self.net,
            drbd: self.drbd.as_ref(),
        };
        look(&mut self.watch, &world)
    }

    fn happen(&mut self, what: What) {
        match what {
            What::FenceHits { node } => {
                self.trace.add(self.now, Some(node), Line::Fenced);
                if self.machines[node].powered {
                    self.watch.upset();
                }
                self.machines[node].power_off();
                self.watch.changed();
                let life = self.machines[node].life;
                let boot = Duration::from_millis(10_000 + self.random.below(60_000));
                self.push(self.now + boot, What::Boots { node, life });
            }
            What::Boots { node, life } => {
                if self.machines[node].life == life {
                    self.suffer(Fault::Start(node));
                }
            }
            What::JobEnds {
                node,
                life,
                job,
                outcome,
            } => {
                if self.machines[node].life == life {
                    self.send_result(node, Event::JobEnded { job, outcome });
                }
            }
            What::Packet { to, medium, bytes } => {
                let m = &mut self.machines[to];
                let net = if medium.0 < self.net.nets() { medium.0 } else { 0 };
                if m.daemon.is_none() || self.net.is_broken(net, to) {
                } else if m.frozen {
                    m.packet(medium, bytes);
                } else {
                    self.receive(to, medium, &bytes);
                }
            }
            What::Observed { node, life, seen } => {
                let m = &mut self.machines[node];
                let event = Event::Observed { seen };
                match m.frozen {
                    _ if m.life != life => {}
                    true => m.waiting.push(event),
                    false => self.answer(node, event),
                }
            }
            What::Client { node, life, input } => {
                if self.machines[node].life == life {
                    self.run_clients(node, input);
                }
            }
            What::ScriptEnds { node, number } => self.end_script(node, number),
            What::Witness {
                node,
                is_request,
                packet,
            } => self.deliver(node, is_request, &packet),
            What::Reset { node, life } if self.machines[node].life == life && self.machines[node].stall.is_none() => {
                self.judge_and_reset(node)
            }
            What::Reset { .. } => {}
            What::Watchdog { node } => self.check_watchdog(node),
            What::LeaseEnds { node, resource } => self.lease_ends(node, &resource),
            What::CoreLoaded { node, life } => {
                if self.machines[node].life == life {
                    self.signal_master(node, Input::Started(Child::Core, Ok(())));
                }
            }
            What::Succession { node } => self.succeed_master(node),
            What::MasterTimer { node } => self.signal_master(node, Input::Timer),
            What::FencePeer => self.run_primary_handlers(),
            What::Fault(fault) => {
                self.trace.add(self.now, None, Line::Fault(fault.clone()));
                self.observe(|watch, world| watch.fault(world, &fault));
                self.suffer(fault);
            }
        }
    }
}
