//! The invariants, which are checked after every step.
//!
//! 1. No resource runs twice ([`super::copies`]). In a `strict` plan, no split brain is reported either.
//! 2. A line that can be served is served ([`super::progress`]), and is not stopped without a reason ([`super::harm`]).
//! 3. A service has its storage ([`super::storage`]), and a paused group is left alone ([`super::pause`]).
//! 4. A machine whose daemon is dead or frozen keeps an address for at most one lease, plus one second of kernel delay.
//! 5. With DRBD's fencing and a witness, no promotion loses an acknowledged write.
//! 6. The message rate stays below a limit, and a machine never runs two scripts of one group at the same time.
//! 7. In a chained plan, a machine never has a group without the earlier groups that prefer the same node.
//!
//! The scripts of a 3.0.6 node are not judged, and it keeps its addresses when it dies.

use super::copies::Copies;
use super::evidence::{Check, Evidence};
use super::harm::Harm;
use super::history::History;
use super::layout::{Layouts, Line};
use super::machine::{Machine, instance};
use super::pause::{self, Pause};
use super::plan::{Config, Fault};
use super::progress::Progress;
use super::storage::Storage;
use super::violation::{Invariant, Violation};
use super::world::World;
use ha_base::ids::ResourceName;
use ha_base::time::{Duration, Instant};
use ha_scripts::job::{Command, Exit, Outcome, Verb};

/// The limit on messages (heartbeats, claims and retransmissions) per node, medium and window. More is a storm.
const WINDOW: Duration = Duration::from_secs(10);
const MAX_MESSAGES: u64 = 2000;

#[derive(Debug)]
pub struct Watch {
    dirty: bool,
    /// When an invariant will be violated unless something changes.
    due: Instant,
    window_ends: Instant,
    /// The number of messages that each node had sent when the window began.
    sent: Vec<u64>,
    pub history: History,
    copies: Copies,
    pub progress: Progress,
    pub harm: Harm,
    pub storage: Storage,
    pause: Pause,
    pub evidence: Evidence,
}

impl Watch {
    pub fn new(config: &Config, layouts: &Layouts) -> Self {
        Self {
            dirty: true,
            due: Instant::default(),
            window_ends: Instant::default(),
            sent: vec![0; config.nodes],
            history: History::new(layouts.line_count()),
            copies: Copies::default(),
            progress: Progress::new(layouts.line_count()),
            harm: Harm::new(layouts.line_count(), config.nodes),
            storage: Storage::new(config.nodes),
            pause: Pause::default(),
            evidence: Evidence::default(),
        }
    }

    /// Notes a change in the resources, the running daemons or the connectivity.
    pub fn changed(&mut self) {
        self.dirty = true;
    }

    /// A machine has been reset, or a process has been killed, at a time that the plan does not list.
    pub fn upset(&mut self) {
        self.changed();
        self.progress.restart();
        self.harm.disturb_moves();
        self.pause.allow_retry();
    }

    pub fn note_reasons(&mut self, world: &World) {
        self.harm.note_reasons(world, &self.history);
    }

    /// Call this before the fault takes effect.
    pub fn fault(&mut self, world: &World, fault: &Fault) {
        if matches!(fault, Fault::Expect { .. }) {
            return;
        }
        self.changed();
        self.progress.fault(world, fault);
        self.note_reasons(world);
        self.history.fault(world, fault);
        self.harm.fault(world, fault);
        self.pause.allow_retry();
        if !matches!(fault, Fault::Start(_)) {
            self.storage.note_incident();
        }
        if let Fault::StatusFails(node) | Fault::MasterStalls(node) = *fault {
            for line in &world.layout(node).lines {
                self.line_fails(world, node, line, false, false);
            }
        }
    }

    pub fn daemon_starts(&mut self, world: &World, node: usize) {
        self.changed();
        self.history.daemon_starts(node);
        self.harm.disturb_moves();
        self.pause.daemon_starts(world, node);
    }

    /// A test has sent a command of its own.
    pub fn command(&mut self, world: &World, is_forced: bool) {
        self.harm.command(world.now, |_| true);
        self.history.allow_retries();
        self.pause.allow_retry();
        for line in world.layouts.versions.iter().flat_map(|layout| &layout.lines) {
            self.history.name(world.now, line, is_forced);
        }
    }

    /// A check has failed once, and does not run again.
    pub fn repair_is_requested(&mut self, world: &World, node: usize, key: &ResourceName) {
        for (line, _) in world.layout(node).find(key) {
            self.line_fails(world, node, line, false, false);
            self.history.note_single_report(line);
        }
    }

    /// A resource has failed without a script.
    pub fn resource_fails(&mut self, world: &World, node: usize, resource: &ResourceName) {
        for (line, _) in world
            .layout(node)
            .members()
            .filter(|(_, member)| member.instance == *resource)
        {
            self.line_fails(world, node, line, false, false);
            self.history.note_crash(line);
        }
    }

    fn line_fails(&mut self, world: &World, node: usize, line: &Line, is_start: bool, is_chance: bool) {
        self.changed();
        self.history.note_failure(world, node, line, is_start);
        self.harm.note_failure(world.now, node, line, is_start);
        self.progress.note_failure(line, is_chance);
    }

    /// Returns all violations, because the run may continue after some of them.
    pub fn script_begins(&mut self, world: &World, node: usize, command: &Command) -> Vec<Violation> {
        let resource = &command.resource.name;
        self.history.update(world);
        self.harm.script_begins_elsewhere(node);
        if world.machines[node].hb3 {
            return Vec::new();
        }
        let mut results = vec![
            self.storage
                .script_begins(world, &self.history, node, command, &mut self.evidence),
            check_overlap(world, node, command),
        ];
        match command.verb {
            Verb::Stop => results.push(self.harm.stop_begins(world, &self.history, node, resource)),
            Verb::Start => {
                if world.is_paused(node, resource) {
                    self.note_reasons(world);
                }
                results.push(self.pause.start_begins(world, &self.harm, node, resource));
                results.push(self.harm.start_begins(world, node, resource));
            }
            Verb::Status => {}
        }
        results.into_iter().filter_map(Result::err).collect()
    }

    pub fn slow_script(&mut self, world: &World, node: usize, command: &Command, end: Instant) {
        let is_planned = self.harm.is_planned(world, node, &command.resource.name);
        self.progress.slow_script(world, node, command, end, is_planned);
        // A reset may end the script before it has a result.
        if world.machines[node].hangs(&command.resource.name) {
            for (line, _) in world.layout(node).find(&command.resource.name) {
                self.history.doubt(node, line);
            }
        }
    }

    pub fn script_ended(&mut self, world: &World, node: usize, command: &Command, outcome: &Outcome) {
        let (machine, resource) = (&world.machines[node], &command.resource.name);
        self.changed();
        self.storage.script_ended(world, node, command, outcome);
        // A start begins with `status`, and fails if that cannot be run.
        let is_start = command.verb == Verb::Start
            || (command.verb == Verb::Status && matches!(outcome.exit, Exit::NotStarted(_)));
        if outcome.exit == Exit::Code(0) || (!is_start && command.verb == Verb::Status) {
            return;
        }
        let is_chance = machine.can_run_scripts() && !machine.has_defect(resource, command.verb);
        for layout in &world.layouts.versions {
            for (line, _) in layout.find(resource) {
                self.line_fails(world, node, line, is_start, is_chance);
            }
        }
        if is_start {
            self.pause.start_failed(world, node, resource);
        }
    }

    pub fn is_due(&self, now: Instant) -> bool {
        self.dirty || now >= self.due.min(self.window_ends)
    }

    pub fn check(&mut self, world: &World) -> Vec<Violation> {
        // Some reasons for a stop expire without any event.
        self.dirty |= world.now >= self.window_ends;
        let mut results = vec![self.check_rate(world)];
        if self.dirty || world.now >= self.due {
            self.dirty = false;
            self.history.update(world);
            self.note_reasons(world);
            if world.config.strict {
                self.evidence.judged.insert(Check::NeverTwice);
            }
            if pause::is_judged(world, &self.harm) {
                self.evidence.judged.insert(Check::Pause);
            }
            let limits = [
                self.copies.check(world),
                check_leases(world),
                self.progress.check(world, &self.history),
            ];
            self.due = limits.iter().flatten().copied().min().unwrap_or(Instant::NEVER);
            results.extend(limits.map(|limit| limit.map(drop)));
            results.extend([check_rows(world), check_alarms(world), check_chain(world)]);
        }
        results.into_iter().filter_map(Result::err).collect()
    }

    fn check_rate(&mut self, world: &World) -> Result<(), Violation> {
        if world.now < self.window_ends {
            return Ok(());
        }
        self.window_ends = world.now + WINDOW;
        for (node, machine) in world.machines.iter().enumerate() {
            let sent = machine.sent - std::mem::replace(&mut self.sent[node], machine.sent);
            if sent > MAX_MESSAGES * world.config.nets as u64 {
                let what = format!("n{} sent {sent} messages in {} s", node + 1, WINDOW.as_secs());
                return Err(Invariant::Conduct.violated(what));
            }
        }
        Ok(())
    }
}

fn check_overlap(world: &World, node: usize, command: &Command) -> Result<(), Violation> {
    let name = &command.resource.name;
    let is_on_one_line = |other: &ResourceName| {
        world.layouts.versions.iter().all(|layout| {
            let mut lines = layout.find(name).filter(|(_, member)| !member.is_shared);
            lines.any(|(line, _)| line.member(other).is_some_and(|member| !member.is_shared))
        })
    };
    let mut running = world.machines[node].scripts.values().map(|script| &script.command);
    match running.find(|other| is_on_one_line(&other.resource.name)) {
        Some(other) => Err(Invariant::Conduct.violated(format!(
            "n{}: {name} {} begins while {} {} of the same group runs",
            node + 1,
            command.verb.as_str(),
            other.resource.name,
            other.verb.as_str()
        ))),
        None => Ok(()),
    }
}

/// Returns the time of the next check.
fn check_leases(world: &World) -> Result<Instant, Violation> {
    let mut due = Instant::NEVER;
    for (node, machine) in world.machines.iter().enumerate() {
        let Some(silent) = machine.silent.map(|at| at.max(machine.script_ended_at)) else {
            continue;
        };
        let Some((name, _)) = machine.resources.iter().find(|(_, r)| r.occupied && r.lease.is_some()) else {
            continue;
        };
        // The lease is deadtime minus one second, and the kernel is at most one second late.
        let end = silent + world.config.deadtime;
        if world.now > end {
            let since = silent.as_millis();
            let what = format!(
                "n{} has {name}, although its daemon has done nothing since {since} ms",
                node + 1
            );
            return Err(Invariant::Unprotected.violated(what));
        }
        due = due.min(end + Duration::from_millis(1));
    }
    Ok(due)
}

fn check_rows(world: &World) -> Result<(), Violation> {
    match world.drbd {
        Some(drbd) if drbd.losses > 0 && drbd.has_fencing && world.config.must_keep_rows => {
            Err(Invariant::LostRows.violated("a disk without the latest writes was promoted".to_owned()))
        }
        Some(_) | None => Ok(()),
    }
}

fn check_alarms(world: &World) -> Result<(), Violation> {
    match world.machines.iter().find_map(|m| m.marks.split_brains.first()) {
        Some(record) if world.config.strict => Err(Invariant::FalseAlarm.violated(format!("a false alarm: {record}"))),
        Some(_) | None => Ok(()),
    }
}

fn check_chain(world: &World) -> Result<(), Violation> {
    let layout = &world.layouts.versions[0];
    let lacks = |machine: &Machine, line: &Line| {
        let present = line.members.iter().find(|member| machine.occupies(&member.instance))?;
        let earlier = layout.family(line).take_while(|earlier| earlier.id != line.id);
        let earlier = earlier.flat_map(|earlier| &earlier.members);
        let mut needed = earlier.filter(|member| member.role.is_storage());
        let missing = needed.find(|member| !machine.runs(&instance(&member.name)))?;
        Some(format!("has {} without {}", present.name, missing.name))
    };
    for (node, machine) in world.machines.iter().enumerate().filter(|_| world.config.is_chained) {
        if let Some(what) = layout.lines.iter().find_map(|line| lacks(machine, line)) {
            return Err(Invariant::WithoutOwnMount.violated(format!("n{} {what}", node + 1)));
        }
    }
    Ok(())
}
