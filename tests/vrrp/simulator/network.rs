//! The simulated nodes, their network and their clock.

use super::original::Original;
use ha::base::status::vrrp::{self, Request, Verb};
use ha::time::Instant;
use ha::vrrp::conf::{self, Config, Site};
use ha::vrrp::machine::tracking::{Source, Status};
use ha::vrrp::machine::{Action, Again, Change, Event, Interface, Machine, Notice, Role, Standbys};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{IpAddr, Ipv4Addr};
use std::path::Path;

/// The maximum packet delay, in milliseconds.
pub const DELAY: u64 = 10;

/// xorshift64*. The same seed gives the same schedule.
pub struct Random(u64);

impl Random {
    pub fn new(seed: u64) -> Self {
        Self(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1)
    }

    pub fn below(&mut self, n: u64) -> u64 {
        self.0 ^= self.0 >> 12;
        self.0 ^= self.0 << 25;
        self.0 ^= self.0 >> 27;
        (self.0.wrapping_mul(0x2545_f491_4f6c_dd1d) >> 33) % n
    }
}

enum Program {
    Ours { machine: Box<Machine>, is_master: bool },
    Theirs(Box<Original>),
}

pub struct Node {
    pub config: Config,
    pub own: IpAddr,
    ours: bool,
    /// `None` if the program is not running.
    program: Option<Program>,
    frozen: bool,
    /// The packets that arrived while the node was frozen.
    inbox: VecDeque<Vec<u8>>,
    /// Whether the script `check` is failing.
    pub is_failing: bool,
    /// What a restart keeps.
    standbys: Standbys,
}

#[derive(Clone, Copy, Debug)]
pub enum Fault {
    Cut(usize, usize),
    Heal(usize, usize),
    Crash(usize),
    Stop(usize),
    Start(usize),
    Freeze(usize),
    Thaw(usize),
    Request(usize, Verb),
    /// Whether the node's script fails from now on.
    Failing(usize, bool),
}

enum Happening {
    Packet { from: usize, to: usize, bytes: Vec<u8> },
    Fault(Fault),
}

pub struct Network {
    pub random: Random,
    pub nodes: Vec<Node>,
    cuts: BTreeSet<(usize, usize)>,
    coming: BTreeMap<(u64, u64), Happening>,
    count: u64,
    pub trace: Vec<String>,
    pub now: u64,
}

fn pair(a: usize, b: usize) -> (usize, usize) {
    (a.min(b), a.max(b))
}

fn sends(actions: Vec<Action>, is_master: &mut bool) -> Vec<Vec<u8>> {
    let mut packets = Vec::new();
    for action in actions {
        match action {
            Action::Send { packet, .. } => packets.push(packet),
            Action::Serve { .. } => *is_master = true,
            Action::Withdraw { .. } => *is_master = false,
            Action::Tell(Notice {
                change: Change::Entered(role),
                ..
            }) => assert_eq!(*is_master, role == Role::Master, "told what is not so"),
            Action::Announce { .. } | Action::Tell(_) => {}
        }
    }
    packets
}

/// Adverts that a master has repeated.
struct Repeated(Vec<Vec<u8>>);

impl Again for Repeated {
    fn send(&mut self, _: &str, _: IpAddr, packet: &[u8]) {
        self.0.push(packet.to_vec());
    }

    fn renew(&mut self, _: &[conf::Address]) -> bool {
        true
    }

    fn now(&self) -> Instant {
        Instant::default()
    }
}

impl Node {
    pub fn new(n: usize, text: &str, ours: bool) -> Self {
        Self {
            config: config(text),
            own: Ipv4Addr::new(10, 0, 0, n as u8 + 1).into(),
            ours,
            program: None,
            frozen: false,
            inbox: VecDeque::new(),
            is_failing: false,
            standbys: Standbys::default(),
        }
    }

    /// The priority that the file gives the node in its current health.
    pub fn configured_priority(&self) -> u8 {
        let weight = self.config.scripts.first().map_or(0, |script| script.weight.value);
        let adjustment = if self.is_failing { weight.min(0) } else { weight.max(0) };
        (i32::from(self.config.instances[0].priority) + adjustment) as u8
    }

    pub fn status(&self) -> Vec<vrrp::Instance> {
        match &self.program {
            Some(Program::Ours { machine, .. }) => machine.status(),
            Some(Program::Theirs(_)) | None => Vec::new(),
        }
    }

    fn run_check(&mut self, now: Instant) -> Vec<Vec<u8>> {
        let priority = self.configured_priority();
        match &mut self.program {
            Some(Program::Ours { machine, is_master }) => {
                let source = Source::Script("check".to_owned());
                let status = if self.is_failing { Status::Bad } else { Status::Good };
                sends(machine.handle(now, Event::Status { source, status }), is_master)
            }
            Some(Program::Theirs(original)) => {
                original.set_priority(priority);
                Vec::new()
            }
            None => Vec::new(),
        }
    }

    pub fn start(&mut self, now: Instant) -> Vec<Vec<u8>> {
        let Config { instances, .. } = &self.config;
        if !self.ours {
            self.program = Some(Program::Theirs(Box::new(Original::new(
                now,
                instances[0].clone(),
                self.own,
            ))));
            return self.run_check(now);
        }
        let (mut machine, mut is_master) = (Machine::new(now, self.config.clone()), false);
        machine.restore(&self.standbys);
        let eth0 = Interface {
            up: true,
            mac: None,
            addresses: vec![self.own],
        };
        let interfaces = BTreeMap::from([("eth0".to_owned(), eth0)]);
        let packets = sends(machine.handle(now, Event::Interfaces(interfaces)), &mut is_master);
        let machine = Box::new(machine);
        self.program = Some(Program::Ours { machine, is_master });
        [packets, self.run_check(now)].concat()
    }

    fn stop(&mut self) -> Vec<Vec<u8>> {
        match self.program.take() {
            Some(Program::Ours {
                mut machine,
                mut is_master,
            }) => {
                self.standbys = machine.standbys();
                sends(machine.stop(), &mut is_master)
            }
            Some(Program::Theirs(mut original)) => original.stop().into_iter().collect(),
            None => Vec::new(),
        }
    }

    /// Handles a packet, or the timer.
    fn turn(&mut self, now: Instant, bytes: Option<&[u8]>) -> Vec<Vec<u8>> {
        match &mut self.program {
            Some(Program::Ours { machine, is_master }) => {
                let interface = "eth0";
                if bytes.is_some_and(|bytes| machine.hear_again(now, interface, bytes)) {
                    return Vec::new();
                }
                let event = bytes.map_or(Event::Timer, |bytes| Event::Packet { interface, bytes });
                let mut repeated = Repeated(Vec::new());
                if bytes.is_none() {
                    machine.repeat(now, &mut repeated);
                }
                [repeated.0, sends(machine.handle(now, event), is_master)].concat()
            }
            Some(Program::Theirs(original)) => match bytes {
                Some(bytes) => original.packet(now, bytes).into_iter().collect(),
                None => original.timer(now).into_iter().collect(),
            },
            None => Vec::new(),
        }
    }

    pub fn deadline(&self) -> u64 {
        match &self.program {
            Some(Program::Ours { machine, .. }) if !self.frozen => machine.deadline().as_millis(),
            Some(Program::Theirs(original)) if !self.frozen => original.due.as_millis(),
            Some(_) | None => u64::MAX,
        }
    }

    pub fn is_master(&self) -> bool {
        match &self.program {
            Some(Program::Ours { is_master, .. }) => *is_master,
            Some(Program::Theirs(original)) => original.is_master,
            None => false,
        }
    }
}

impl Network {
    pub fn new(random: Random, nodes: Vec<Node>) -> Self {
        Self {
            random,
            nodes,
            cuts: BTreeSet::new(),
            coming: BTreeMap::new(),
            count: 0,
            trace: Vec::new(),
            now: 0,
        }
    }

    pub fn schedule(&mut self, at: u64, fault: Fault) {
        self.plan(at, Happening::Fault(fault));
    }

    /// Runs the next event. Returns false if there is none before `end`.
    pub fn advance(&mut self, end: u64) -> bool {
        let due = self.nodes.iter().map(Node::deadline).min().unwrap_or(u64::MAX);
        let coming = self.coming.keys().next().map_or(u64::MAX, |(at, _)| *at);
        // After a freeze, a timer may be long overdue.
        let now = due.min(coming).max(self.now);
        self.now = now.min(end);
        if now >= end {
            return false;
        }
        if coming <= due {
            let (_, what) = self.coming.pop_first().expect("it is there");
            self.step(now, what);
        } else {
            let n = self
                .nodes
                .iter()
                .position(|n| n.deadline() == due)
                .expect("it is one of them");
            let packets = self.nodes[n].turn(Instant::from_millis(now), None);
            self.send(now, n, packets);
        }
        true
    }

    pub fn masters(&self) -> Vec<usize> {
        (0..self.nodes.len()).filter(|n| self.nodes[*n].is_master()).collect()
    }

    fn plan(&mut self, at: u64, what: Happening) {
        self.count += 1;
        self.coming.insert((at, self.count), what);
    }

    fn send(&mut self, now: u64, from: usize, packets: Vec<Vec<u8>>) {
        for bytes in packets {
            for to in (0..self.nodes.len()).filter(|to| *to != from) {
                let at = now + 1 + self.random.below(DELAY);
                let bytes = bytes.clone();
                self.plan(at, Happening::Packet { from, to, bytes });
            }
        }
    }

    fn fault(&mut self, now: u64, fault: Fault) {
        self.trace.push(format!("{now} {fault:?}"));
        let at = Instant::from_millis(now);
        match fault {
            Fault::Cut(a, b) => drop(self.cuts.insert(pair(a, b))),
            Fault::Heal(a, b) => drop(self.cuts.remove(&pair(a, b))),
            Fault::Crash(n) => self.nodes[n].program = None,
            Fault::Stop(n) => {
                let packets = self.nodes[n].stop();
                self.send(now, n, packets);
            }
            Fault::Start(n) => {
                if self.nodes[n].program.is_none() {
                    let packets = self.nodes[n].start(at);
                    self.send(now, n, packets);
                }
            }
            Fault::Request(n, verb) => {
                let (id, is_dry, instance) = (now, false, "V".to_owned());
                let requests = [Request {
                    id,
                    verb,
                    is_dry,
                    instance,
                }];
                if let Node {
                    program: Some(Program::Ours { machine, is_master }),
                    frozen: false,
                    ..
                } = &mut self.nodes[n]
                {
                    let packets = sends(machine.handle(at, Event::Requests(&requests)), is_master);
                    self.send(now, n, packets);
                }
            }
            Fault::Failing(n, is_failing) => {
                self.nodes[n].is_failing = is_failing;
                let packets = self.nodes[n].run_check(at);
                self.send(now, n, packets);
            }
            Fault::Freeze(n) => self.nodes[n].frozen = true,
            Fault::Thaw(n) => {
                self.nodes[n].frozen = false;
                while let Some(bytes) = self.nodes[n].inbox.pop_front() {
                    let packets = self.nodes[n].turn(at, Some(&bytes));
                    self.send(now, n, packets);
                }
            }
        }
    }

    /// The pairs of masters that can currently reach each other.
    pub fn rivals(&self) -> BTreeSet<(usize, usize)> {
        let masters: Vec<usize> = (0..self.nodes.len())
            .filter(|n| self.nodes[*n].is_master() && !self.nodes[*n].frozen)
            .collect();
        let pairs = masters.iter().flat_map(|a| masters.iter().map(|b| (*a, *b)));
        pairs.filter(|(a, b)| a < b && !self.cuts.contains(&(*a, *b))).collect()
    }

    fn step(&mut self, now: u64, what: Happening) {
        match what {
            Happening::Fault(fault) => self.fault(now, fault),
            Happening::Packet { from, to, bytes } => {
                let node = &mut self.nodes[to];
                if self.cuts.contains(&pair(from, to)) || node.program.is_none() {
                } else if node.frozen {
                    node.inbox.push_back(bytes);
                } else {
                    let packets = node.turn(Instant::from_millis(now), Some(&bytes));
                    self.send(now, to, packets);
                }
            }
        }
    }
}

fn config(text: &str) -> Config {
    let site = Site {
        id: "",
        include: &mut |_, _| Vec::new(),
    };
    conf::parse(Path::new("k"), text, site).0
}
