//! Machines that run the real controller and lrmd's real executor, on a virtual network and clock.

mod crmd;
mod lrmd;
mod stalls;
pub mod voting;

use crate::judge::{Disturbance, Observer};
use crate::network::{KEEPALIVE, Link, Packet};
use crate::random::Random;
use crate::site::{Site, node_name};
use crate::trace;
use crate::world::{Call, World};
use ha_base::ids::{JobId, NodeName};
use ha_base::quorum::Standing;
use ha_base::time::{Instant, Now, Wall};
use ha_crm_model::agents::executor::{self, Executor};
use ha_crm_model::agents::protocol::{Fencing, LrmEvent, Request};
use ha_crm_model::cib::Cib;
use ha_crm_model::controller::{Controller, Event};
use ha_crm_model::membership::Mark;
use ha_witness::Witness;
use std::collections::{BTreeMap, BTreeSet};
use voting::{Input, Voter};

/// Identifies one run of a process, or one connection between crmd and lrmd.
type Life = u64;

struct Crmd {
    life: Life,
    controller: Controller,
    tick_at: u64,
    connection: Option<Life>,
    /// Whether heartbeat renews the lease of `ip`.
    has_lease: bool,
    /// Whether it has reported that `ip` has no link, and when it looks at the link again.
    has_reported_link: bool,
    link_due: u64,
    /// The number of tools that are waiting for an answer.
    waiting_tools: usize,
    /// The events that are waiting for the end of a stall.
    backlog: Option<Vec<Event>>,
}

/// What crmd has left in /run for its replacement.
#[derive(Default)]
struct Memory {
    had_quorum: bool,
    down_nodes: BTreeSet<NodeName>,
}

#[derive(Default)]
struct Machine {
    /// `None` while the power is off.
    boot: Option<Life>,
    crmd: Option<Crmd>,
    lrmd: Option<(Life, Executor)>,
    /// The running agents, each with the lrmd that started it.
    agents: BTreeMap<u64, (Life, JobId, Call)>,
    /// The number of requests on which the fence device is working.
    fencings: usize,
    /// The events that are waiting for the end of lrmd's stall.
    lrmd_backlog: Option<Vec<executor::Event>>,
    frozen: Option<stalls::Frozen>,
    /// Heartbeat has been killed, and nothing starts it again.
    is_daemon_dead: bool,
    disk: Option<(Cib, Mark)>,
    /// The seconds by which its wall clock is ahead. `failure-timeout` requires this to be less than the timeout.
    skew: u64,
    memory: Memory,
    /// What follows the shutdown that is in progress.
    then: Option<Then>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Then {
    Reboot,
    /// Only heartbeat is started again.
    Restart,
}

/// Something that happens on a machine, unless it has lost power in the meantime.
enum Due {
    Heartbeat,
    StartCrmd,
    StartLrmd,
    Connect(Life),
    ToLrmd(Life, Request),
    FromLrmd(Life, LrmEvent),
    Written(Life, u64, Box<Cib>, Mark),
    Halfway(u64),
    AgentEnds(u64),
    DeviceActs(Life, Fencing),
    Vote(Input),
    Wake,
    Watchdog,
    Standing(Life, Option<Standing>),
    StartHeartbeat,
    ResumeCrmd(Life),
    ResumeLrmd(Life),
    /// The kernel kills a stalled lrmd.
    ExpireLrmd(Life),
    /// This happens only if the power is off.
    Boot,
}

pub struct Cluster {
    pub site: Site,
    pub world: World,
    pub observer: Observer,
    pub random: Random,
    pub now: u64,
    /// Counts everything except idle traffic, so that a fault can be injected at any such event.
    pub events: u64,
    pub last_event_at: u64,
    /// The nodes of the most recent one-shot operation and of the most recent migration.
    pub busy: usize,
    pub migration: [usize; 2],
    /// The milliseconds for which each migration copies memory before it hands the resource over.
    pub copying_takes: u64,
    /// The milliseconds that are added to each start.
    pub starting_takes: u64,
    /// The nodes that devices have switched off, other than those that the operator was keeping off.
    pub fenced: Vec<usize>,
    /// The nodes that the quorum protocol has reset, other than the targets of migrations.
    pub self_resets: Vec<usize>,
    /// The node on which the operator works, unless that is left to chance.
    pub console: Option<usize>,
    pub voters: Vec<Voter>,
    pub witness: Option<Witness>,
    /// The last loss of `ip` was the expiry of its lease.
    pub has_lease_expired: bool,
    /// The number of requests that the device will fail.
    pub device_failures: u64,
    /// The nodes that stay off after a shutdown or a fencing.
    pub kept_off: BTreeSet<usize>,
    /// Those among them whose hardware has failed.
    pub destroyed: BTreeSet<usize>,
    /// The nodes that the operator has confirmed to be off.
    pub confirmed: BTreeSet<usize>,
    /// The nodes that reach no other, and those that cannot reach the clients.
    pub isolated: BTreeSet<usize>,
    pub unplugged: BTreeSet<usize>,
    machines: Vec<Machine>,
    /// By sender and receiver.
    pub links: BTreeMap<(usize, usize), Link>,
    queue: BTreeMap<(u64, u64), (usize, Option<Life>, Due)>,
    /// When the last entry of each kind is due on each machine, for those that must stay in order.
    last_due: BTreeMap<(usize, u8), u64>,
    last_number: u64,
}

impl Cluster {
    /// All machines boot with an empty CIB.
    pub fn new(site: Site, seed: u64) -> Self {
        let (nodes, mut random) = (site.nodes, Random::new(seed));
        let machine = |_| Machine {
            skew: random.below(2) * random.below(20),
            ..Machine::default()
        };
        let pairs = (0..nodes).flat_map(|a| (0..nodes).map(move |b| (a, b)));
        let mut cluster = Self {
            machines: (0..nodes).map(machine).collect(),
            links: pairs
                .filter(|(a, b)| a != b)
                .map(|pair| (pair, Link::default()))
                .collect(),
            world: World::new(&site),
            observer: Observer::default(),
            destroyed: BTreeSet::new(),
            confirmed: BTreeSet::new(),
            site,
            random,
            now: 1_000_000,
            events: 0,
            last_event_at: 1_000_000,
            busy: 0,
            migration: [0, 1],
            copying_takes: 0,
            starting_takes: 0,
            fenced: Vec::new(),
            self_resets: Vec::new(),
            voters: (0..nodes).map(|_| Voter::default()).collect(),
            console: None,
            witness: None,
            has_lease_expired: false,
            device_failures: 0,
            kept_off: BTreeSet::new(),
            isolated: BTreeSet::new(),
            unplugged: BTreeSet::new(),
            queue: BTreeMap::new(),
            last_due: BTreeMap::new(),
            last_number: 0,
        };
        cluster.start_witness();
        (0..nodes).for_each(|node| cluster.boot(node));
        cluster
    }

    fn number(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
    }

    /// Schedules something up to `most` milliseconds from now.
    fn soon(&mut self, node: usize, most: u64, due: Due) {
        let mut at = self.now + self.random.below(most + 1);
        let channel = match due {
            Due::ToLrmd(..) | Due::Connect(_) => Some(0),
            Due::FromLrmd(..) => Some(1),
            Due::Written(..) => Some(2),
            Due::Vote(Input::Holdings(_) | Input::Leave) => Some(3),
            Due::Standing(..) => Some(4),
            Due::Vote(Input::Packet(_)) => Some(5),
            _ => None,
        };
        if let Some(channel) = channel {
            let last = self.last_due.entry((node, channel)).or_default();
            *last = at.max(*last);
            at = *last;
        }
        self.at(at, node, due);
    }

    fn at(&mut self, at: u64, node: usize, due: Due) {
        let key = (at, self.number());
        self.queue.insert(key, (node, self.machines[node].boot, due));
    }

    fn count_event(&mut self) {
        self.events += 1;
        self.last_event_at = self.now;
    }

    pub fn clock(&self, node: usize) -> Now {
        Now {
            mono: Instant::from_millis(self.now),
            wall: Wall(1_800_000_000 + self.now / 1000 + self.machines[node].skew),
        }
    }

    pub fn controller(&self, node: usize) -> Option<&Controller> {
        self.machines[node].crmd.as_ref().map(|crmd| &crmd.controller)
    }

    pub fn is_shutting_down(&self) -> bool {
        let mut running = self.machines.iter().filter(|machine| machine.frozen.is_none());
        running.any(|machine| machine.then.is_some())
    }

    pub fn is_leaving(&self, node: usize) -> bool {
        self.machines[node].then.is_some()
    }

    /// The nodes that are waiting for a fence device.
    pub fn fencing_nodes(&self) -> Vec<usize> {
        (0..self.site.nodes)
            .filter(|node| self.machines[*node].fencings > 0)
            .collect()
    }

    pub fn is_agent_hanging(&self) -> bool {
        // An agent on a frozen node does not even time out.
        let thawed = self.machines.iter().filter(|machine| machine.frozen.is_none());
        let mut agents = thawed.flat_map(|machine| machine.agents.values());
        agents.any(|(.., call)| call.prevents_rest())
    }

    /// Whether a one-shot agent or a fence device is at work, an agent is hanging, or a daemon is stalled.
    pub fn is_working(&self) -> bool {
        self.machines.iter().any(|machine| {
            machine.fencings > 0
                || machine.is_stalled()
                || machine
                    .agents
                    .values()
                    .any(|(.., call)| call.order.interval.is_zero() || call.hangs())
        })
    }

    /// Runs until the condition holds, a rule is violated or `limit` milliseconds have passed. Returns the condition.
    pub fn run_until(&mut self, limit: u64, done: impl Fn(&Self) -> bool) -> bool {
        let until = self.now + limit;
        while self.world.violation.is_none() && !done(self) && self.now < until {
            self.step(until);
        }
        done(self)
    }

    fn step(&mut self, until: u64) {
        let packet = self
            .links
            .iter()
            .filter_map(|(pair, link)| Some((link.next_arrival()?, *pair)))
            .min();
        let machines = || self.machines.iter().enumerate();
        let tick = machines()
            .filter_map(|(n, m)| Some((m.crmd.as_ref()?.tick_at, n)))
            .min();
        let timer = machines()
            .filter(|(_, m)| m.lrmd_backlog.is_none())
            .filter_map(|(n, m)| Some((m.lrmd.as_ref()?.1.deadline().as_millis(), n)))
            .min();
        let due = self.queue.first_key_value().map(|((at, _), _)| *at);
        let times = [due, packet.map(|p| p.0), timer.map(|t| t.0), tick.map(|t| t.0)];
        let before = self.now;
        self.now = times.into_iter().flatten().fold(until, u64::min).max(self.now);
        self.observe(self.now - before);
        let now = self.now;
        if due.is_some_and(|at| at <= now) {
            let (node, boot, due) = self.queue.pop_first().expect("it is due").1;
            if self.machines[node].boot == boot {
                self.happen(node, due);
            }
        } else if let Some((_, (from, to))) = packet.filter(|p| p.0 <= now) {
            self.deliver(from, to);
        } else if let Some((_, node)) = timer.filter(|t| t.0 <= now) {
            self.feed_lrmd(node, executor::Event::Timer);
        } else if let Some((_, node)) = tick.filter(|t| t.0 <= now) {
            self.renew_lease(node);
            self.report_link(node);
            self.feed(node, Event::Tick);
        }
    }

    fn happen(&mut self, node: usize, due: Due) {
        if let Some(frozen) = &mut self.machines[node].frozen
            && !matches!(due, Due::Watchdog)
        {
            return frozen.postpone(due);
        }
        let crmd = self.machines[node].crmd.as_ref();
        let (life, connection) = (crmd.map(|c| c.life), crmd.and_then(|c| c.connection));
        match due {
            Due::Boot => self.boot(node),
            Due::Heartbeat => self.heartbeat(node),
            Due::StartCrmd if life.is_none() && self.has_heartbeat(node) => self.start_crmd(node),
            Due::StartLrmd if self.machines[node].lrmd.is_none() && self.has_heartbeat(node) => self.start_lrmd(node),
            Due::StartHeartbeat => self.start_daemons(node),
            Due::Vote(input) => self.vote(node, input),
            Due::ResumeCrmd(of) => self.resume_crmd(node, of),
            Due::ResumeLrmd(of) => self.resume_lrmd(node, of),
            Due::ExpireLrmd(of) => self.expire_lrmd(node, of),
            Due::Wake => self.wake(node),
            Due::Watchdog => self.check_watchdog(node),
            Due::Standing(of, standing) if life == Some(of) => self.feed(node, Event::Standing(standing)),
            Due::StartCrmd | Due::StartLrmd | Due::Standing(..) => {}
            Due::Connect(of) if life == Some(of) => self.connect(node, of),
            Due::ToLrmd(to, request) if self.machines[node].lrmd.as_ref().is_some_and(|l| l.0 == to) => {
                self.lrmd_request(node, request);
            }
            Due::FromLrmd(of, event) if life == Some(of) => {
                self.count_event();
                if event == LrmEvent::Gone {
                    self.at(self.now + 500, node, Due::Connect(of));
                }
                self.lrm_event(node, event);
            }
            Due::Written(of, token, cib, mark) if life == Some(of) => {
                self.machines[node].disk = Some((Cib::from_element(cib.stored()).expect("a CIB"), mark));
                self.feed(node, Event::Stored { token, good: true });
            }
            Due::Halfway(id) => {
                let call = &mut self.machines[node].agents.get_mut(&id).expect("it is running").2;
                let is_doomed = call.target().is_some_and(|node| self.voters[node].is_self_fencing());
                self.world.halfway(call, is_doomed);
                self.count_event();
            }
            Due::AgentEnds(id) => self.agent_ends(node, id),
            Due::DeviceActs(of, request) => self.device_acts(node, connection == Some(of), &request),
            Due::Connect(_) | Due::ToLrmd(..) | Due::FromLrmd(..) | Due::Written(..) => {}
        }
    }

    pub fn boot(&mut self, node: usize) {
        if self.machines[node].boot.is_some() || self.kept_off.contains(&node) {
            return;
        }
        trace(self.now, node, "boots");
        self.machines[node].boot = Some(self.number());
        self.world.powered.insert(node);
        self.soon(node, KEEPALIVE, Due::Heartbeat);
        self.start_daemons(node);
    }

    /// Copies a CIB to every node, and boots them all again.
    pub fn restart_with(&mut self, cib: &Cib) {
        for node in 0..self.site.nodes {
            self.power_off(node);
            self.machines[node].disk = Some((cib.clone(), Mark::default()));
        }
        (0..self.site.nodes).for_each(|node| self.boot(node));
    }

    fn has_heartbeat(&self, node: usize) -> bool {
        let machine = &self.machines[node];
        let is_running = machine.boot.is_some() && machine.frozen.is_none() && !machine.is_daemon_dead;
        is_running && (self.site.stop_within.is_none() || self.voters[node].is_running())
    }

    fn start_daemons(&mut self, node: usize) {
        self.machines[node].then = None;
        if !self.start_heartbeat(node) {
            return;
        }
        for (_, link) in self.links.iter_mut().filter(|((_, to), _)| *to == node) {
            link.reset(self.now);
        }
        self.soon(node, 300, Due::StartLrmd);
        self.soon(node, 300, Due::StartCrmd);
        self.count_event();
    }

    fn heartbeat_has_stopped(&mut self, node: usize) {
        if self.machines[node].then != Some(Then::Restart) {
            return self.reset(node);
        }
        trace(self.now, node, "heartbeat has stopped");
        self.machines[node].lrmd = None;
        self.world.lrmd_has_died(node);
        self.world.crmd_has_died(node);
        self.disturb(Disturbance::Membership);
        self.soon(node, 20_000, Due::StartHeartbeat);
        self.count_event();
    }

    pub fn power_off(&mut self, node: usize) {
        self.voters[node].power_off();
        trace(self.now, node, "loses power");
        self.lose_last_packets(node);
        let machine = &mut self.machines[node];
        *machine = Machine {
            disk: machine.disk.take(),
            skew: machine.skew,
            ..Machine::default()
        };
        self.world.power_off(node);
        self.observer.acquainted.remove(&node);
        self.note_loss_of_memory(node);
        self.disturb(Disturbance::Membership);
        self.count_event();
    }

    pub fn reset(&mut self, node: usize) {
        self.power_off(node);
        let at = self.now + 1000 + self.random.below(12_000);
        self.at(at, node, Due::Boot);
    }

    fn lose_last_packets(&mut self, node: usize) {
        for (_, link) in self.links.iter_mut().filter(|((from, _), _)| *from == node) {
            link.lose_last(&mut self.random);
        }
    }

    fn heartbeat(&mut self, node: usize) {
        self.at(self.now + KEEPALIVE, node, Due::Heartbeat);
        for peer in (0..self.site.nodes).filter(|peer| *peer != node) {
            let is_sending = self.has_heartbeat(peer);
            let link = self.links.get_mut(&(peer, node)).expect("a link");
            if let Some(alive) = link.heartbeat(self.now, is_sending) {
                self.count_event();
                self.feed(
                    node,
                    Event::NodeHeard {
                        node: node_name(peer).parse().unwrap(),
                        alive,
                    },
                );
            }
        }
    }

    fn send(&mut self, from: usize, to: Option<usize>, packet: &Packet) {
        for ((sender, receiver), link) in &mut self.links {
            if *sender == from && to.is_none_or(|to| to == *receiver) {
                link.send(self.now, &mut self.random, packet.clone());
            }
        }
    }

    fn deliver(&mut self, from: usize, to: usize) {
        let packet = self.links.get_mut(&(from, to)).expect("a link").receive();
        let from = node_name(from).parse().unwrap();
        match packet {
            Packet::CrmdStarted => self.feed(to, Event::CrmdStarted(from)),
            Packet::Message(message) => {
                if message.kind() != "crm-state" {
                    self.count_event();
                }
                self.feed(to, Event::Message { from, message });
            }
        }
    }
}
