//! The invariants, which are checked after every step.
//!
//! 1. *No resource runs twice* on connected nodes for longer than they need to detect it, which takes one successful
//!    message from the peer ([`patience`]). Time during which a script of the group or of a sibling is running does not
//!    count, because a release takes as long as the stop script.
//! 2. A group that can be served is served ([`super::progress`]), and is not stopped without a cause ([`super::harm`]).
//! 3. The message rate stays below a limit, and a machine never runs two scripts of one group at the same time.
//! 4. A machine whose daemon is dead or frozen keeps an address for at most one lease, plus one second of kernel delay.
//! 5. With a 3.0.6 node, the first two limits are extended by the time it needs to release its resources and restart
//!    after a partition. It is not required to run one script per group at a time, or to lose its addresses when it
//!    dies. If it permanently claims a group that it does not hold (having taken the group over while releasing it),
//!    our daemon trusts the claim and starts nothing.
//! 6. In a `strict` plan no resource is up on two nodes, even for a moment, and no split brain is reported.
//! 7. With the quorum protocol, a connected majority runs every group within the fencing delay and two deadtimes.
//! 8. In a chained plan, a machine never has a group without the earlier groups that prefer the same node.
//! 9. A service has its disk ([`super::storage`]), and a paused group is left alone ([`super::pause`]).

use super::evidence::{Check, Evidence};
use super::harm::Harm;
use super::machine::{Machine, script_of};
use super::net::Net;
use super::pause::{self, Pause};
use super::plan::{Config, Fault};
use super::progress::Progress;
use super::storage::Storage;
use super::world::{self, World};
use ha_base::ids::ResourceName;
use ha_base::time::{Duration, Instant};
use ha_scripts::job::{Command, Exit, Outcome, Verb};

/// Nodes announce their groups at least this often (`heartbeat_model::groups::cluster::TELL_EVERY`).
const TELL_EVERY: Duration = Duration::from_secs(2);
/// The limit on messages (heartbeats, claims and retransmissions) per node, medium and window. More is a storm.
const WINDOW: Duration = Duration::from_secs(10);
const MAX_MESSAGES: u64 = 2000;

/// How long two nodes may take to learn that both hold a group. After a silence, the first heartbeat revives the peer
/// and triggers our announcement. Any message may be lost, so this allows for more consecutive losses than a test will
/// ever see.
fn patience(config: &Config, loss: u8) -> Duration {
    if loss == 0 {
        return config.deadtime;
    }
    let mut tries = 1;
    let mut all_lost = f64::from(loss) / 100.0;
    let one = all_lost;
    // Accept a probability of one in 10^10.
    while all_lost > 1e-10 && tries < 100 {
        all_lost *= one;
        tries += 1;
    }
    let heartbeat = config.keepalive.max(TELL_EVERY);
    heartbeat * tries * 2 + Duration::from_secs(1)
}

/// The additional time for a 3.0.6 node, which does not detect conflicts itself. After a partition it releases its
/// groups in 2 s, unless it is waiting for its peer (10 s) or running scripts, which it does sequentially. The
/// remainder covers its polling and the messages in flight. Our daemon releases any group that 3.0.6 keeps.
fn hb3_lets_go(config: &Config) -> Duration {
    match config.hb3 {
        [] => Duration::ZERO,
        _ => Duration::from_secs(15) + config.script.1 * 12,
    }
}

#[derive(Clone, Debug)]
struct Group {
    resources: Vec<ResourceName>,
    /// For each pair of nodes: since when both have held the group while connected and running none of its scripts, and
    /// the loss between them.
    double: Vec<Option<(Instant, u8)>>,
}

#[derive(Debug)]
pub struct Watch {
    groups: Vec<Group>,
    dirty: bool,
    /// When an invariant will be violated unless something changes.
    due: Instant,
    window_ends: Instant,
    pub progress: Progress,
    pub harm: Harm,
    storage: Storage,
    pause: Pause,
    pub evidence: Evidence,
}

impl Watch {
    pub fn new(config: &Config) -> Self {
        let group = |resources: &[&str]| Group {
            resources: resources
                .iter()
                .map(|r| r.parse().expect("a resource of ours"))
                .collect(),
            double: vec![None; config.nodes * config.nodes],
        };
        let mut groups: Vec<Group> = config.groups.iter().map(|(_, r)| group(r)).collect();
        if let Some(last) = groups.last_mut() {
            // Some variants of haresources add a resource to the last group.
            last.resources.push("extra".parse().expect("a resource of ours"));
        }
        Self {
            groups,
            dirty: true,
            due: Instant::default(),
            window_ends: Instant::default(),
            progress: Progress::new(config),
            harm: Harm::new(config),
            storage: Storage::new(config),
            pause: Pause::default(),
            evidence: Evidence::default(),
        }
    }

    /// Notes a change in the resources, the running daemons or the connectivity.
    pub fn changed(&mut self) {
        self.dirty = true;
    }

    /// Call this before the fault takes effect.
    pub fn fault(&mut self, world: &World, fault: &Fault) {
        self.changed();
        self.progress.fault(world, fault);
        self.harm.note_causes(world);
        self.harm.fault(world, fault);
        self.storage.fault(fault);
        self.pause.allow_retry();
    }

    pub fn daemon_starts(&mut self, world: &World, node: usize) {
        self.changed();
        self.harm.allow_attempts();
        self.pause.daemon_starts(world, node);
    }

    /// A test has sent a command of its own.
    pub fn command(&mut self, now: Instant) {
        self.harm.command(now, |_, _| true);
        self.storage.allow_separation();
        self.pause.allow_retry();
    }

    pub fn script_begins(&mut self, world: &World, node: usize, command: &Command) -> Result<(), String> {
        let machine = &world.machines[node];
        let resource = &command.resource.name;
        if machine.hb3 {
            return Ok(());
        }
        if let Some(why) = self.concurrent_script(node, machine, command) {
            return Err(why);
        }
        self.storage.script_begins(world, node, command, &mut self.evidence)?;
        if !world.config.files.is_empty() {
            return Ok(());
        }
        if command.verb == Verb::Stop || machine.is_stopped_manually(resource) {
            self.harm.note_causes(world);
        }
        match command.verb {
            Verb::Stop if !self.harm.is_excused(world, node, resource) => {
                Err(format!("n{} stops {resource} without a cause", node + 1))
            }
            Verb::Start => self.pause.start_begins(world, &self.harm, node, resource),
            Verb::Stop | Verb::Status => Ok(()),
        }
    }

    pub fn script_ended(&mut self, world: &World, node: usize, command: &Command, outcome: &Outcome) {
        let resource = &command.resource.name;
        let has_failed = outcome.exit != Exit::Code(0);
        self.changed();
        self.storage.script_ended(world, node, command, outcome);
        // A start begins with `status`, and fails if that cannot be run.
        let is_given_up = matches!(outcome.exit, Exit::NotStarted(_));
        if has_failed && (command.verb != Verb::Status || is_given_up) {
            self.progress.script_failed(world, node, command);
        }
        if (command.verb == Verb::Start || is_given_up) && world.config.files.is_empty() {
            self.harm.start_ended(world, node, resource, has_failed);
            if has_failed {
                self.pause.start_failed(world, node, resource);
            }
        }
    }

    fn group_of(&self, resource: &ResourceName) -> Option<usize> {
        self.groups.iter().position(|g| g.resources.contains(resource))
    }

    fn concurrent_script(&self, node: usize, machine: &Machine, command: &Command) -> Option<String> {
        let g = self.group_of(&command.resource.name)?;
        let busy = machine
            .scripts
            .values()
            .find(|s| self.groups[g].resources.contains(&s.command.resource.name))?;
        Some(format!(
            "node {}: {} {} begins while {} {} of the same group runs",
            node + 1,
            command.resource.name,
            command.verb.as_str(),
            busy.command.resource.name,
            busy.command.verb.as_str()
        ))
    }

    pub fn check(&mut self, now: Instant, config: &Config, machines: &mut [Machine], net: &Net) -> Option<String> {
        if now >= self.window_ends {
            self.window_ends = now + WINDOW;
            for (i, m) in machines.iter_mut().enumerate() {
                let sent = std::mem::take(&mut m.sent);
                if sent > MAX_MESSAGES * config.nets as u64 {
                    return Some(format!("node {} sent {sent} messages in {} s", i + 1, WINDOW.as_secs()));
                }
            }
        }
        if !self.dirty && now < self.due {
            return None;
        }
        self.dirty = false;
        self.due = Instant::NEVER;
        for (i, m) in machines.iter().enumerate() {
            if let Some(why) = self.lease_outlived(i, now, config, m) {
                return Some(why);
            }
        }
        if let Some(why) = config.is_chained.then(|| out_of_order(config, machines)).flatten() {
            return Some(why);
        }
        if let Some(record) = machines
            .iter()
            .find_map(|m| m.marks.split_brains.first())
            .filter(|_| config.strict)
        {
            return Some(format!("a false alarm: {record}"));
        }
        if config.strict || !config.files.is_empty() {
            self.evidence.judged.insert(Check::NeverTwice);
        }
        if !config.files.is_empty() {
            return resource_twice(machines);
        }
        if let Some(why) = (0..self.groups.len()).find_map(|g| self.two_owners(g, now, config, machines, net)) {
            return Some(why);
        }
        let world = World {
            now,
            config,
            machines,
            net,
        };
        self.harm.note_causes(&world);
        if pause::is_judged(&world, &self.harm) {
            self.evidence.judged.insert(Check::Pause);
        }
        self.progress
            .check(&world)
            .map(|due| self.due = self.due.min(due))
            .err()
    }

    fn lease_outlived(&mut self, i: usize, now: Instant, config: &Config, m: &Machine) -> Option<String> {
        let silent = m.silent?.max(m.script_ended_at);
        let (name, _) = m.resources.iter().find(|(_, r)| r.occupied && r.lease.is_some())?;
        // The lease is deadtime minus one second, and the kernel is at most one second late.
        let end = silent + config.deadtime;
        if now > end {
            return Some(format!(
                "n{} has {name}, though its daemon does nothing since {} ms",
                i + 1,
                silent.as_millis()
            ));
        }
        self.due = self.due.min(end + Duration::from_millis(1));
        None
    }

    fn two_owners(
        &mut self,
        g: usize,
        now: Instant,
        config: &Config,
        machines: &[Machine],
        net: &Net,
    ) -> Option<String> {
        let at_work =
            |m: &Machine| !m.can_run_scripts() || config.family(g).any(|g| m.is_at_work_on(&self.groups[g].resources));
        let is_at_work: Vec<bool> = machines.iter().map(at_work).collect();
        let group = &mut self.groups[g];
        let key = &group.resources[0];
        for a in 0..machines.len() {
            for b in a + 1..machines.len() {
                let pair = a * machines.len() + b;
                let (ma, mb) = (&machines[a], &machines[b]);
                let twice = group.resources.iter().find(|r| ma.occupies(r) && mb.occupies(r));
                let (both, key) = (twice.is_some(), twice.unwrap_or(key));
                if both && config.strict {
                    return Some(format!("{key} is up on n{} and n{} at once", a + 1, b + 1));
                }
                let loss = net.best_loss(a, b).filter(|_| {
                    both && ma.listens() && mb.listens() && ma.active && mb.active && !is_at_work[a] && !is_at_work[b]
                });
                let Some(loss) = loss else {
                    group.double[pair] = None;
                    continue;
                };
                // When the loss changes, a new limit starts. Less loss means a shorter limit.
                let since = match group.double[pair] {
                    Some((since, before)) if before == loss => since,
                    Some(_) | None => now,
                };
                group.double[pair] = Some((since, loss));
                let end = since + patience(config, loss) + hb3_lets_go(config);
                if now >= end {
                    return Some(format!(
                        "{key} is up on n{} and n{}, which hear each other, since {} ms",
                        a + 1,
                        b + 1,
                        since.as_millis()
                    ));
                }
                self.due = self.due.min(end);
            }
        }
        None
    }
}

fn out_of_order(config: &Config, machines: &[Machine]) -> Option<String> {
    let groups: Vec<Vec<ResourceName>> = world::groups(config).collect();
    let lacks = |m: &Machine, g: usize| {
        let present = groups[g].iter().find(|r| m.occupies(r))?;
        let earlier = config.family(g).filter(|earlier| *earlier < g);
        let missing = earlier.flat_map(|earlier| &groups[earlier]).find(|r| !m.runs(r))?;
        Some(format!("has {present} without {missing}"))
    };
    let check = |(i, m)| Some(format!("n{} {}", i + 1, (0..groups.len()).find_map(|g| lacks(m, g))?));
    machines.iter().enumerate().find_map(check)
}

fn resource_twice(machines: &[Machine]) -> Option<String> {
    let mut seen = std::collections::BTreeMap::new();
    for (i, machine) in machines.iter().enumerate() {
        for name in machine.occupied() {
            if let Some(other) = seen.insert(script_of(name.as_str()), i) {
                return Some(format!("{name} is running on n{} and n{} at once", other + 1, i + 1));
            }
        }
    }
    None
}
