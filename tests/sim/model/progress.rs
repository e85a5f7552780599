//! The *progress* invariant: a line that a correct cluster would serve ([`super::demand`]) is served in time.
//!
//! Unless a script of its family has failed, some node must begin to start it within [`Progress::patience`] of the last
//! fault. It must be served within that time and the duration of the scripts. Nothing announces the end of a fault, so after
//! a failure the next attempt may wait for a time that grows with the age of the failure, unless a node has been lost since.
//!
//! The clock stands still while a fencing device is at work and while a node is joining. A script that hangs cannot be
//! told from a slow one, so the clock stands still for that too, but only once.

use super::demand::{Demand, can_take};
use super::history::History;
use super::layout::Line;
use super::plan::Fault;
use super::violation::{Invariant, Violation};
use super::world::World;
use ha_base::ids::ResourceName;
use ha_base::time::{Duration, Instant};
use ha_scripts::job::{Command, Verb};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The range of the pause before another attempt.
const SHORTEST_PAUSE: Duration = Duration::from_secs(20);
const LONGEST_PAUSE: Duration = Duration::from_secs(300);
/// The time that hb_monitor needs to notice a failure and to use up its restarts, with [`super::plan::MONITORS`].
const REPAIRED_WITHIN: Duration = Duration::from_secs(30);
/// The time for a stop that no administrator has asked for, if a reset could end it. The clients are already waiting.
const UNPLANNED_STOP: Duration = Duration::from_secs(60);
/// The pause after a failed request to a fencing device.
const DEVICE_RETRY: Duration = Duration::from_secs(5);

const LIMITS: [(Invariant, &str); 3] = [
    (Invariant::Unserved, "has had no owner"),
    (Invariant::Unserved, "has not been served"),
    (Invariant::Apart, "has been apart from its family"),
];

#[derive(Clone, Debug, Default)]
struct Timers {
    /// The time that has counted towards each of the [`LIMITS`], while that applies.
    elapsed: [Option<Duration>; 3],
    /// The line has failed, so its next attempt may have to wait.
    may_pause: bool,
}

#[derive(Debug)]
pub struct Progress {
    lines: Vec<Timers>,
    /// Set with the quorum protocol.
    pub fencing_delay: Option<Duration>,
    checked_at: Instant,
    /// The clock stands still until this time.
    waits_until: Instant,
    /// The scripts for which it has done so since the last fault.
    slow_scripts: BTreeSet<(usize, ResourceName, Verb)>,
    /// When each node last fenced each other node successfully.
    fenced_at: BTreeMap<(usize, usize), Range<Instant>>,
    /// How often a running time limit has been met.
    pub recoveries: u64,
}

impl Progress {
    pub fn new(line_count: usize) -> Self {
        Self {
            lines: vec![Timers::default(); line_count],
            fencing_delay: None,
            checked_at: Instant::default(),
            waits_until: Instant::default(),
            slow_scripts: BTreeSet::new(),
            fenced_at: BTreeMap::new(),
            recoveries: 0,
        }
    }

    /// Restarts the time limits.
    pub fn restart(&mut self) {
        self.slow_scripts.clear();
        for line in &mut self.lines {
            line.elapsed = [None; 3];
        }
    }

    /// Whether some time limit is running.
    pub fn is_pending(&self) -> bool {
        self.lines.iter().any(|line| line.elapsed != [None; 3])
    }

    fn advance(&mut self, now: Instant) {
        let elapsed = now - self.checked_at.max(self.waits_until).min(now);
        self.checked_at = now;
        for time in self.lines.iter_mut().flat_map(|line| &mut line.elapsed).flatten() {
            *time += elapsed;
        }
    }

    pub fn wait_until(&mut self, now: Instant, end: Instant) {
        self.advance(now);
        self.waits_until = self.waits_until.max(end);
    }

    /// A script takes until `end`, which is longer than usual.
    pub fn slow_script(&mut self, world: &World, node: usize, command: &Command, end: Instant, is_planned: bool) {
        let name = &command.resource.name;
        let is_chance = !world.machines[node].has_defect(name, command.verb);
        if !self.slow_scripts.insert((node, name.clone(), command.verb)) && !is_chance {
            return;
        }
        let has_taker = |taker: usize| taker != node && can_take(world, taker) && world.has_majority(taker, Some(node));
        let can_be_reset = world.config.quorum && world.nodes().any(has_taker);
        if command.verb == Verb::Stop && can_be_reset && !is_planned && world.machines[node].cannot_stop(name) {
            self.wait_until(world.now, end.min(world.now + UNPLANNED_STOP));
        } else {
            self.wait_until(world.now, end);
        }
    }

    /// Allows the time that the device takes, unless this daemon has already fenced the target.
    pub fn device_request(&mut self, world: &World, by: usize, target: Option<usize>, end: Instant, fails: bool) {
        if let Some(target) = target {
            let last_start = world.machines[by].started_at.max(world.machines[target].started_at);
            let fenced_at = self.fenced_at.get(&(by, target));
            if fenced_at.is_some_and(|at| last_start < at.start && at.end <= world.now)
                && world.machines[target].is_kept_off
            {
                return;
            }
            if !fails {
                self.fenced_at.insert((by, target), world.now..end);
            }
        }
        self.wait_until(world.now, if fails { end + DEVICE_RETRY } else { end });
    }

    pub fn has_fenced_since(&self, since: Instant) -> bool {
        self.fenced_at.values().any(|at| at.start >= since)
    }

    /// Call this before the fault takes effect.
    pub fn fault(&mut self, world: &World, fault: &Fault) {
        let is_harmless = match *fault {
            Fault::ClockStep { .. } | Fault::Device { .. } | Fault::Edit(..) => true,
            Fault::Start(node) | Fault::Return(node) => world.machines[node].daemon.is_some(),
            _ => false,
        };
        if !is_harmless {
            self.restart();
        }
        // The survivors of a loss have a reason for an immediate attempt, if they notice it.
        if let Fault::PowerOff(lost) | Fault::Breakdown(lost) | Fault::Stop(lost) = *fault
            && world
                .nodes()
                .all(|i| world.is_able(i) && (i == lost || world.net.best_loss(i, lost) == Some(0)))
        {
            self.lines.iter_mut().for_each(|line| line.may_pause = false);
        }
    }

    /// A failure by chance is a new fault, unlike one that a defect repeats.
    pub fn note_failure(&mut self, line: &Line, is_chance: bool) {
        self.lines[line.id].may_pause = true;
        if is_chance {
            self.restart();
        }
    }

    /// Allows for a dead node and a cancelled handover.
    fn patience(&self, world: &World) -> Duration {
        let config = world.config;
        let wait = self
            .fencing_delay
            .unwrap_or(Duration::from_secs(15) + config.hb3_restarts_within());
        wait + world.deadtime() * 2 + config.script.1 * 3
    }

    /// The time that the next attempt may wait, because the line or one that it has to wait for has failed.
    fn pause(&self, demand: Demand) -> Duration {
        let is_served = demand.servers().next().is_some();
        let lines: Vec<&Line> = if is_served || !demand.line.has_dependencies() {
            demand.layout.family(demand.line).collect()
        } else {
            demand.layout.tied_to(demand.line)
        };
        let failed = lines.iter().filter(|line| self.lines[line.id].may_pause);
        let ages = failed.filter_map(|line| demand.history.of(line).failures.as_ref().map(|at| at.end - at.start));
        ages.max()
            .map_or(Duration::ZERO, |age| (SHORTEST_PAUSE + age * 2).min(LONGEST_PAUSE))
    }

    fn allow_for_membership(&mut self, world: &World) {
        for machine in world.machines.iter().filter(|m| m.listens() && !m.active) {
            let (_, _, initdead) = world.config.timers(machine.settings);
            self.wait_until(world.now, machine.started_at + initdead);
        }
        if let Some(delay) = world.fencing_delay()
            && let Some(earlier) = self.fencing_delay.replace(delay)
        {
            // The votes that were given under a longer delay still count.
            self.wait_until(world.now, world.now + earlier.saturating_sub(delay));
        }
    }

    /// Returns the time of the next check.
    pub fn check(&mut self, world: &World, history: &History) -> Result<Instant, Violation> {
        self.advance(world.now);
        self.allow_for_membership(world);
        let Some(node) = world.nodes().find(|node| world.machines[*node].listens()) else {
            self.restart();
            return Ok(Instant::NEVER);
        };
        let layout = world.layout(node);
        let mut before: Vec<_> = self
            .lines
            .iter_mut()
            .map(|line| std::mem::take(&mut line.elapsed))
            .collect();
        let mut due = Instant::NEVER;
        for line in &layout.lines {
            let demand = Demand {
                world,
                history,
                layout,
                line,
            };
            due = due.min(self.check_line(demand, std::mem::take(&mut before[line.id]))?);
        }
        Ok(due)
    }

    fn check_line(&mut self, demand: Demand, before: [Option<Duration>; 3]) -> Result<Instant, Violation> {
        let Demand {
            world, layout, line, ..
        } = demand;
        let is_unserved = demand.is_unmet();
        let is_apart = !is_unserved && line.id == layout.lines[line.family[0]].id && demand.is_apart();
        if before[1].is_some() && !is_unserved && demand.servers().next().is_some() {
            self.recoveries += 1;
        }
        if !is_unserved && !is_apart {
            return Ok(Instant::NEVER);
        }
        let is_in_hand = |sibling: &Line| {
            let is_begun = |node: usize| {
                let machine = &world.machines[node];
                machine.is_at_work_on(sibling) || machine.has_defect_in(sibling) || !machine.can_run_scripts()
            };
            demand.history.of(sibling).is_failing || world.nodes().any(is_begun)
        };
        let is_unowned = is_unserved
            && !world.machines.iter().any(|machine| machine.has_part_of(line))
            && !layout.family(line).any(is_in_hand);
        let patience = self.patience(world);
        let resources = layout.family(line).map(|line| line.members.len()).sum::<usize>().min(8);
        let scripts = world.config.script.1 * (4 * resources.max(3) * world.config.nodes) as u32;
        let limit = patience + scripts + REPAIRED_WITHIN + self.pause(demand).max(repair_pause(demand));
        let limits = [(is_unowned, patience), (is_unserved, limit), (is_apart, limit)];
        let mut due = Instant::NEVER;
        for (i, (_, limit)) in limits.into_iter().enumerate().filter(|(_, (applies, _))| *applies) {
            let time = before[i].unwrap_or_default();
            if time >= limit {
                let (invariant, what) = LIMITS[i];
                return Err(invariant.violated(format!("group {} {what} for {} ms", line.key(), time.as_millis())));
            }
            self.lines[line.id].elapsed[i] = Some(time);
            due = due.min(world.now.max(self.waits_until) + (limit - time));
        }
        Ok(due)
    }
}

/// The site's own repair rule limits the restarts in place. If it has been used up and there is no other node, the line has to
/// wait for the end of its period.
fn repair_pause(demand: Demand) -> Duration {
    let rule = demand.world.config.repair_rule();
    if demand.history.of(demand.line).crashes > rule.restarts && demand.has_no_target() {
        return rule.within;
    }
    Duration::ZERO
}
