//! Two to four machines on a virtual network and clock, some of them keepalived, with cuts, crashes, stops, freezes and
//! switchovers.

use crate::original::Original;
use ha::base::status::vrrp::{Request, Verb};
use ha::time::{Duration, Instant};
use ha::vrrp::conf::{self, Config, Site};
use ha::vrrp::machine::{Action, Again, Change, Event, Interface, Machine, Notice, Role};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{IpAddr, Ipv4Addr};
use std::path::Path;

const SCHEDULES: u64 = 2000;
/// The time at which faults end.
const FAULTS_UNTIL: u64 = 40_000;
/// The end of the run, which leaves time for all nodes to converge.
const END: u64 = 60_000;
/// The maximum packet delay, in milliseconds.
const DELAY: u64 = 10;

/// xorshift64*. The same seed gives the same schedule.
struct Random(u64);

impl Random {
    fn below(&mut self, n: u64) -> u64 {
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

struct Node {
    config: Config,
    own: IpAddr,
    ours: bool,
    /// `None` if the program is not running.
    program: Option<Program>,
    frozen: bool,
    /// The packets that arrived while the node was frozen.
    inbox: VecDeque<Vec<u8>>,
}

#[derive(Clone, Copy, Debug)]
enum Fault {
    Cut(usize, usize),
    Heal(usize, usize),
    Crash(usize),
    Stop(usize),
    Start(usize),
    Freeze(usize),
    Thaw(usize),
    Request(usize, Verb),
}

enum Happening {
    Packet { from: usize, to: usize, bytes: Vec<u8> },
    Fault(Fault),
}

struct Network {
    random: Random,
    nodes: Vec<Node>,
    cuts: BTreeSet<(usize, usize)>,
    coming: BTreeMap<(u64, u64), Happening>,
    count: u64,
    trace: Vec<String>,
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
    fn start(&mut self, now: Instant) -> Vec<Vec<u8>> {
        let Config { instances, .. } = &self.config;
        if !self.ours {
            self.program = Some(Program::Theirs(Box::new(Original::new(
                now,
                instances[0].clone(),
                self.own,
            ))));
            return Vec::new();
        }
        let (mut machine, mut is_master) = (Machine::new(now, self.config.clone()), false);
        let eth0 = Interface {
            up: true,
            mac: None,
            addresses: vec![self.own],
        };
        let interfaces = BTreeMap::from([("eth0".to_owned(), eth0)]);
        let packets = sends(machine.handle(now, Event::Interfaces(interfaces)), &mut is_master);
        let machine = Box::new(machine);
        self.program = Some(Program::Ours { machine, is_master });
        packets
    }

    fn stop(&mut self) -> Vec<Vec<u8>> {
        match self.program.take() {
            Some(Program::Ours {
                mut machine,
                mut is_master,
            }) => sends(machine.stop(), &mut is_master),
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

    fn deadline(&self) -> u64 {
        match &self.program {
            Some(Program::Ours { machine, .. }) if !self.frozen => machine.deadline().as_millis(),
            Some(Program::Theirs(original)) if !self.frozen => original.due.as_millis(),
            Some(_) | None => u64::MAX,
        }
    }

    fn is_master(&self) -> bool {
        match &self.program {
            Some(Program::Ours { is_master, .. }) => *is_master,
            Some(Program::Theirs(original)) => original.is_master,
            None => false,
        }
    }
}

impl Network {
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
    fn rivals(&self) -> BTreeSet<(usize, usize)> {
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

/// Runs one schedule, and returns a description of any failure.
fn run_schedule(seed: u64) -> Result<(), String> {
    let mut random = Random(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1);
    let count = 2 + random.below(3) as usize;
    let (kind, interval) = match random.below(5) {
        0 => ("version 3", 1000),
        1 => ("version 3\nadvert_int 0.25", 250),
        2 => ("authentication {\nauth_type AH\nauth_pass x\n}", 1000),
        3 => ("authentication {\nauth_pass x\n}", 1000),
        _ => ("", 1000),
    };
    let preempt = random.below(3) > 0;
    // At most one node runs the keepalived model, and at least one runs hb_vrrp.
    let original = random.below(count as u64 + 1) as usize;
    let nodes = (0..count).map(|n| {
        let priority = 100 + 50 * random.below(3);
        let more = if preempt { "" } else { "nopreempt" };
        let text = format!(
            "vrrp_instance V {{\ninterface eth0\nvirtual_router_id 1\npriority {priority}\n{kind}\n{more}\nvirtual_ipaddress {{\n10.0.0.99\n}}\n}}"
        );
        Node {
            config: config(&text),
            own: Ipv4Addr::new(10, 0, 0, n as u8 + 1).into(),
            ours: n != original,
            program: None,
            frozen: false,
            inbox: VecDeque::new(),
        }
    });
    let nodes: Vec<Node> = nodes.collect();
    let mut net = Network {
        random,
        nodes,
        cuts: BTreeSet::new(),
        coming: BTreeMap::new(),
        count: 0,
        trace: Vec::new(),
    };
    for n in 0..count {
        let at = net.random.below(3000);
        net.plan(at, Happening::Fault(Fault::Start(n)));
    }
    for _ in 0..net.random.below(8) {
        let (a, at) = (
            net.random.below(count as u64) as usize,
            net.random.below(FAULTS_UNTIL - 10_000),
        );
        let b = (a + 1 + net.random.below(count as u64 - 1) as usize) % count;
        let until = at + 1 + net.random.below(9_000);
        let (begin, end) = match net.random.below(4) {
            0 => (Fault::Cut(a, b), Fault::Heal(a, b)),
            1 => (Fault::Crash(a), Fault::Start(a)),
            2 => (Fault::Stop(a), Fault::Start(a)),
            _ => (Fault::Freeze(a), Fault::Thaw(a)),
        };
        net.plan(at, Happening::Fault(begin));
        net.plan(until, Happening::Fault(end));
    }
    for _ in 0..net.random.below(4) {
        let (n, at) = (net.random.below(count as u64) as usize, net.random.below(FAULTS_UNTIL));
        let request = Verb::ALL[net.random.below(3) as usize];
        net.plan(at, Happening::Fault(Fault::Request(n, request)));
    }
    // Overlapping faults may not all have been undone.
    for a in 0..count {
        net.plan(FAULTS_UNTIL, Happening::Fault(Fault::Thaw(a)));
        net.plan(FAULTS_UNTIL, Happening::Fault(Fault::Start(a)));
        net.plan(FAULTS_UNTIL, Happening::Fault(Fault::Request(a, Verb::Failback)));
        for b in a + 1..count {
            net.plan(FAULTS_UNTIL, Happening::Fault(Fault::Heal(a, b)));
        }
    }
    let mut since = BTreeMap::<(usize, usize), u64>::new();
    let failed = |net: &Network, what: String| Err(format!("seed {seed}: {what}\n{}", net.trace.join("\n")));
    let mut now = 0;
    loop {
        let due = net.nodes.iter().map(Node::deadline).min().unwrap_or(u64::MAX);
        let coming = net.coming.keys().next().map_or(u64::MAX, |(at, _)| *at);
        // After a freeze, a timer may be long overdue.
        now = due.min(coming).max(now);
        if now >= END {
            break;
        }
        if coming <= due {
            let (_, what) = net.coming.pop_first().expect("it is there");
            net.step(now, what);
        } else {
            let n = net
                .nodes
                .iter()
                .position(|n| n.deadline() == due)
                .expect("it is one of them");
            let packets = net.nodes[n].turn(Instant::from_millis(now), None);
            net.send(now, n, packets);
        }
        let rivals = net.rivals();
        since.retain(|pair, _| rivals.contains(pair));
        for (a, b) in rivals {
            let begun = *since.entry((a, b)).or_insert(now);
            if now - begun > interval + 2 * DELAY + 2 {
                return failed(
                    &net,
                    format!("{a} and {b} hear each other and are both master since {begun}, now it is {now}"),
                );
            }
        }
    }
    let masters: Vec<usize> = (0..count).filter(|n| net.nodes[*n].is_master()).collect();
    let strength = |n: &usize| (net.nodes[*n].config.instances[0].priority, net.nodes[*n].own);
    let strongest = (0..count).max_by_key(strength).expect("there are nodes");
    match masters[..] {
        // With equal priorities, the first master stays.
        [one] if !preempt || strength(&one).0 == strength(&strongest).0 => Ok(()),
        _ => failed(
            &net,
            format!("masters at the end: {masters:?}, the strongest is {strongest}"),
        ),
    }
}

#[test]
fn one_of_two_connected_masters_yields_within_an_interval() {
    let number = |name: &str| std::env::var(name).ok().and_then(|v| v.parse().ok());
    let (first, count) = (
        number("HA_TEST_SEED").unwrap_or(1),
        number("HA_TEST_COUNT").unwrap_or(SCHEDULES),
    );
    let failed: Vec<String> = (first..first + count)
        .filter_map(|seed| run_schedule(seed).err())
        .collect();
    assert!(
        failed.is_empty(),
        "{} of {count} schedules failed; the first: {}",
        failed.len(),
        failed[0]
    );
}

#[test]
fn a_backup_takes_over_after_three_intervals_and_its_skew() {
    // Priority 100: 3 s + 156/256 s, in whole milliseconds.
    let text = "vrrp_instance V {\ninterface eth0\nvirtual_router_id 1\nvirtual_ipaddress {\n10.0.0.99\n}\n}";
    let mut node = Node {
        config: config(text),
        own: Ipv4Addr::new(10, 0, 0, 1).into(),
        ours: true,
        program: None,
        frozen: false,
        inbox: VecDeque::new(),
    };
    node.start(Instant::from_millis(0));
    let patience = Duration::from_secs(3) + Duration::from_secs(1) * 156 / 256;
    assert_eq!(node.deadline(), patience.as_micros().div_ceil(1000) as u64);
}
