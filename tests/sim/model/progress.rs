//! The *progress* invariant: if a live node could serve a group, and safety does not forbid it, the group is served.
//!
//! A group is *served* if all its resources run on one node, and no node in contact with it has better links for it. It
//! must have an *owner*, a node that has begun to start it or an earlier line,
//! within [`Progress::patience`] of the last fault, unless its
//! scripts fail. It must be served within that time and the duration of the scripts. After a script has failed, the longest
//! pause between retries is added, unless a node has been lost since.
//!
//! A line that has failed is retried where its family is, as long as that stops no later line more than a few times. The
//! family has to move for it only to a node where none of its lines has ever failed.
//!
//! The clock stands still while a fencing device is at work, while a script hangs, and while a node is joining.
//!
//! Safety forbids a start on an isolated node, without a majority under the quorum protocol, and while a stop has failed.

use super::harm::MAX_DISRUPTIVE;
use super::machine::Machine;
use super::plan::{Config, Fault};
use super::storage::KNOWN_DISK;
use super::world::{self, World};
use ha_base::ids::ResourceName;
use ha_base::time::{Duration, Instant};
use ha_scripts::job::{Command, Verb};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The longest pause between the attempts of one node, according to heartbeat(8).
const LONGEST_PAUSE: Duration = Duration::from_secs(300);
/// The time that hb_monitor needs to notice a failure and to use up its restarts, with [`super::plan::MONITORS`].
const REPAIRED_WITHIN: Duration = Duration::from_secs(30);

/// The pause after a failed request to a fencing device.
const DEVICE_RETRY: Duration = Duration::from_secs(5);

#[derive(Debug)]
struct Group {
    resources: Vec<ResourceName>,
    /// The resources of the groups that move with it, and its own.
    family: Vec<ResourceName>,
    /// Those of the later lines.
    followers: Vec<ResourceName>,
    /// The nodes on which a line of the family has failed.
    doubtful: BTreeSet<usize>,
    /// The group's own failures on all nodes since it was last served.
    failures: u32,
    /// The time of the first of them.
    failing_since: Instant,
    /// The time that has counted towards each limit, while that applies.
    unowned_for: Option<Duration>,
    unserved_for: Option<Duration>,
    /// One of the group's scripts has failed since it was last up.
    has_failed: bool,
    /// It has failed on some node, or a command may have forced it to where it is.
    may_stay_degraded: bool,
    /// A retry may have to wait for its pause.
    may_pause: bool,
    /// So may a move to a better node, because the group or a sibling has failed.
    move_may_pause: bool,
    /// The resources of the family whose stop has failed, and which may still be on that node.
    stuck_on: Vec<(usize, ResourceName)>,
}

#[derive(Debug)]
pub struct Progress {
    groups: Vec<Group>,
    /// Set with the quorum protocol.
    pub fencing_delay: Option<Duration>,
    checked_at: Instant,
    /// The clock stands still until this time.
    waits_until: Instant,
    /// When each node last fenced each other node successfully.
    fenced_at: BTreeMap<(usize, usize), Range<Instant>>,
    /// How often a running time limit has been met.
    pub recoveries: u64,
}

impl Progress {
    pub fn new(config: &Config) -> Self {
        let all: Vec<Vec<ResourceName>> = world::groups(config).collect();
        let group = |g: usize| Group {
            resources: all[g].clone(),
            family: config.family(g).flat_map(|sibling| all[sibling].clone()).collect(),
            followers: config
                .family(g)
                .filter(|sibling| *sibling > g)
                .flat_map(|later| all[later].clone())
                .collect(),
            doubtful: BTreeSet::new(),
            failures: 0,
            failing_since: Instant::default(),
            unowned_for: None,
            unserved_for: None,
            has_failed: false,
            may_stay_degraded: false,
            may_pause: false,
            move_may_pause: false,
            stuck_on: Vec::new(),
        };
        Self {
            groups: (0..all.len()).map(group).collect(),
            fencing_delay: None,
            checked_at: Instant::default(),
            waits_until: Instant::default(),
            fenced_at: BTreeMap::new(),
            recoveries: 0,
        }
    }

    /// Restarts the time limits.
    pub fn restart(&mut self) {
        for group in &mut self.groups {
            (group.unowned_for, group.unserved_for) = (None, None);
        }
    }

    /// Whether some time limit is running.
    pub fn is_pending(&self) -> bool {
        self.groups
            .iter()
            .any(|group| group.unowned_for.is_some() || group.unserved_for.is_some())
    }

    fn advance(&mut self, now: Instant) {
        let elapsed = now - self.checked_at.max(self.waits_until).min(now);
        self.checked_at = now;
        for group in &mut self.groups {
            for time in [&mut group.unowned_for, &mut group.unserved_for].into_iter().flatten() {
                *time += elapsed;
            }
        }
    }

    pub fn wait_until(&mut self, now: Instant, end: Instant) {
        self.advance(now);
        self.waits_until = self.waits_until.max(end);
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

    pub fn force(&mut self) {
        self.groups.iter_mut().for_each(|group| group.may_stay_degraded = true);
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
        if let Fault::StatusFails(node) | Fault::MasterStalls(node) = *fault {
            for group in 0..self.groups.len() {
                self.note_failure(node, &self.groups[group].resources[0].clone());
            }
        }
        if let Fault::Sick { group, .. } | Fault::Crash { group } = *fault {
            let key = self.groups[group].resources[0].clone();
            for node in world.nodes().filter(|node| world.machines[*node].occupies(&key)) {
                self.note_failure(node, &key);
            }
        }
        // The survivors of a loss make an immediate attempt, if they notice it.
        if let Fault::PowerOff(lost) | Fault::Breakdown(lost) | Fault::Stop(lost) = *fault
            && world
                .nodes()
                .all(|i| world.is_able(i) && (i == lost || world.net.best_loss(i, lost) == Some(0)))
        {
            for group in &mut self.groups {
                (group.may_pause, group.move_may_pause) = (false, false);
            }
        }
    }

    pub fn script_failed(&mut self, world: &World, node: usize, command: &Command) {
        let name = &command.resource.name;
        // A reload adds this resource to the last group.
        let group = match name.as_str() {
            "extra" => self.groups.last_mut(),
            _ => self.groups.iter_mut().find(|g| g.resources.contains(name)),
        };
        if let Some(group) = group {
            group.has_failed = true;
            // An attempt that fails by chance has met the limit, and is followed by another pause.
            if command.verb == Verb::Start && !world.machines[node].cannot_start(name) {
                group.unserved_for = None;
            }
            let key = group.resources[0].clone();
            self.note_failure(node, &key);
            for line in self
                .groups
                .iter_mut()
                .filter(|g| command.verb == Verb::Stop && g.family.contains(&key))
            {
                line.stuck_on.push((node, name.clone()));
            }
            // The siblings wait for their turn, and for a stop that is being retried.
            for sibling in self
                .groups
                .iter_mut()
                .filter(|g| g.family.contains(&key) && g.resources[0] != key)
            {
                sibling.unowned_for = None;
                if command.verb == Verb::Stop {
                    sibling.unserved_for = None;
                }
            }
        }
    }

    /// The siblings of a group that has failed do not move without it.
    fn note_failure(&mut self, node: usize, key: &ResourceName) {
        for group in self.groups.iter_mut().filter(|g| g.family.contains(key)) {
            group.may_stay_degraded = true;
            group.may_pause |= group.resources[0] == *key;
            group.move_may_pause = true;
            group.doubtful.insert(node);
            if group.failures == 0 {
                group.failing_since = self.checked_at;
            }
            group.failures += u32::from(group.resources[0] == *key);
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

    /// Returns the time of the next check, or the violation.
    pub fn check(&mut self, world: &World) -> Result<Instant, String> {
        let config = world.config;
        self.advance(world.now);
        for machine in world.machines.iter().filter(|m| m.listens() && !m.active) {
            let (_, _, initdead) = config.timers(machine.settings);
            self.wait_until(world.now, machine.started_at + initdead);
        }
        if let Some(delay) = world.fencing_delay()
            && let Some(earlier) = self.fencing_delay.replace(delay)
        {
            // The votes that were given under a longer delay still count.
            self.wait_until(world.now, world.now + earlier.saturating_sub(delay));
        }
        let patience = self.patience(world);
        let scripts = config.script.1 * 12 * config.nodes as u32 + REPAIRED_WITHIN;
        let is_allowed = (!config.quorum || world.has_clear_majority())
            && world.nodes().any(|node| can_take(world, node))
            && world.machines.iter().all(|m| !m.powered || m.can_run_scripts());
        let mut due = Instant::NEVER;
        for (g, group) in self.groups.iter_mut().enumerate() {
            let key = group.resources[0].clone();
            let is_removed = world.nodes().any(|node| world.has_removed(node, g));
            // Our daemon trusts the claim of a 3.0.6 node.
            let is_untrue = world.machines.iter().any(|m| m.is_stuck_with(&key));
            let is_wanted = is_allowed && !is_removed && !is_untrue && !group.is_left_alone(world);
            let is_unowned = group.lacks_owner(world);
            let is_unserved = group.lacks_service(world);
            let is_up = world.machines.iter().any(|m| group.resources.iter().all(|r| m.runs(r)));
            let has_found_owner = group.unowned_for.is_some() && world.machines.iter().any(|m| m.occupies(&key));
            let is_served_again = group.unserved_for.is_some() && is_up && !is_unserved;
            if is_served_again && !group.has_failed {
                group.failures = 0;
            }
            if has_found_owner || is_served_again {
                self.recoveries += 1;
            }
            let may_pause = group.may_pause || (is_up && group.move_may_pause);
            let pause = if may_pause { LONGEST_PAUSE } else { Duration::ZERO };
            for (time, applies, limit, what) in [
                (&mut group.unowned_for, is_unowned, patience, "has had no owner"),
                (
                    &mut group.unserved_for,
                    is_unserved,
                    patience + scripts + pause,
                    "has not been served",
                ),
            ] {
                if !is_wanted || !applies {
                    *time = None;
                    continue;
                }
                let time = *time.get_or_insert_default();
                if time >= limit {
                    return Err(format!("group {key} {what} for {} ms", time.as_millis()));
                }
                due = due.min(world.now.max(self.waits_until) + (limit - time));
            }
        }
        Ok(due)
    }
}

fn can_take(world: &World, node: usize) -> bool {
    // 3.0.6 can take indefinitely to shut down.
    let is_leaving = world.machines[node].hb3 && world.machines[node].is_stopping();
    let lacks_votes = world.config.quorum && world.net.is_mute(node);
    world.is_able(node) && !world.is_in_standby(node) && !is_leaving && !lacks_votes
}

impl Group {
    /// A paused group is not repaired or retried, but it fails over. A line waits for known storage.
    fn is_left_alone(&self, world: &World) -> bool {
        let key = &self.resources[0];
        let is_paused = world.machines.iter().any(|m| m.has_paused(key));
        let mut earlier = self.family.iter().take_while(|r| *r != key);
        let lacks_storage = earlier.any(|r| r.as_str() == KNOWN_DISK && !world.machines.iter().any(|m| m.runs(r)));
        let has_waited = !self.doubtful.is_empty();
        lacks_storage
            || (is_paused && (self.has_failed || has_waited || world.machines.iter().any(|m| m.occupies(key))))
    }

    fn lacks_owner(&mut self, world: &World) -> bool {
        let earlier = &self.family[..self.family.len() - self.followers.len() - self.resources.len()];
        let is_in_line = |m: &Machine| earlier.iter().any(|r| m.occupies(r)) && m.is_at_work_on(&self.family);
        let is_owned = world
            .machines
            .iter()
            .any(|m| m.occupies(&self.resources[0]) || is_in_line(m));
        // A node on the other side of a partition may still be pausing between its attempts.
        let is_seen_by_all =
            |i| (world.nodes()).all(|j| j == i || !world.machines[j].listens() || world.net.best_loss(i, j).is_some());
        let is_up = |i: usize| self.resources.iter().all(|r| world.machines[i].runs(r)) && is_seen_by_all(i);
        let has_recovered = self.stuck_on.is_empty() && world.nodes().any(is_up);
        self.has_failed &= !has_recovered || world.machines.iter().any(|m| m.is_at_work_on(&self.resources));
        !is_owned && !self.has_failed && self.stuck_on.is_empty()
    }

    fn lacks_service(&mut self, world: &World) -> bool {
        let (config, resources) = (world.config, &self.resources);
        let may_have = |i: usize| resources.iter().any(|r| world.machines[i].occupies(r));
        self.stuck_on.retain(|(i, name)| world.machines[*i].occupies(name));
        // Without hb_monitor, a failed restart is not noticed again. Beside 3.0.6, that also holds for the peer.
        let is_limping = (config.monitors.is_empty() || !config.hb3.is_empty()) && world.nodes().any(may_have);
        let can_start =
            |i: &usize| can_take(world, *i) && !resources.iter().any(|r| world.machines[*i].cannot_start(r));
        let mut candidates = world.nodes().filter(can_start).filter(|_| config.start_fails <= 20);
        let servers = || (world.nodes()).filter(|i| resources.iter().all(|r| world.machines[*i].runs(r)));
        let is_needed = |i| match servers().next() {
            None => !(is_limping && (self.may_pause || self.has_failed)) && self.may_be_tried_on(world, i),
            Some(_) => servers().all(|server| self.is_better(world, i, server)),
        };
        self.stuck_on.is_empty() && candidates.any(is_needed)
    }

    fn may_be_tried_on(&self, world: &World, node: usize) -> bool {
        let siblings = || self.family.iter().filter(|r| !self.resources.contains(r));
        let is_host = |node: usize| siblings().any(|r| world.machines[node].occupies(r));
        if self.failures == 0 {
            return true;
        }
        if siblings().any(|r| world.machines.iter().any(|m| m.has_paused(r))) {
            return false;
        }
        if is_host(node) {
            // A daemon that has started since then cannot know how often the later lines have been stopped.
            let is_newcomer = world.machines[node].started_at > self.failing_since;
            let attempts = if is_newcomer { 2 } else { MAX_DISRUPTIVE };
            return self.failures < attempts || !self.followers.iter().any(|r| world.machines[node].runs(r));
        }
        let is_promising = !self.doubtful.contains(&node) && world.dark_addresses(node, &self.family).0 == 0;
        is_promising || !world.nodes().any(is_host)
    }

    /// Whether the group has to move from `server` to `node`.
    fn is_better(&self, world: &World, node: usize, server: usize) -> bool {
        let (net, owner) = (world.net, &world.machines[server]);
        if node == server || !owner.listens() || owner.hb3 || net.best_loss(node, server) != Some(0) {
            return false;
        }
        // The family would come back.
        if self.family.iter().any(|r| world.machines[node].cannot_start(r)) {
            return false;
        }
        let (ours, all) = world.dark_addresses(server, &self.family);
        let (theirs, _) = world.dark_addresses(node, &self.family);
        let has_ipfail = world.config.ipfail && !world.machines[node].hb3;
        // A group that is served in part is not put at risk, and stays where ipfail has put it.
        let is_worth_it = ours == all || !(self.may_stay_degraded || has_ipfail);
        (theirs < ours && is_worth_it) || (has_ipfail && net.ping_loss[server] == 100 && (theirs < all || all == 0))
    }
}
