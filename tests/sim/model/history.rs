//! What has happened to each line, as far as a cluster could have learned it. Several invariants depend on that.

use super::layout::{Layout, Line, Member, Role};
use super::plan::Fault;
use super::world::World;
use ha_base::ids::ResourceName;
use ha_base::time::{Duration, Instant};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// A command may have to wait for other moves.
pub const COMMAND_WITHIN: Duration = Duration::from_secs(120);

#[derive(Clone, Debug, Default)]
pub struct Record {
    /// The nodes on which a start has failed since the line was last complete, and since the administrator's last retry.
    pub failed_starts: BTreeSet<usize>,
    /// The nodes on which it has ever failed in any way.
    pub doubtful: BTreeSet<usize>,
    /// It has failed in some way since it was last complete.
    pub is_failing: bool,
    /// How often one of its resources has ended by itself.
    pub crashes: u32,
    /// A check that does not run again has reported it.
    pub has_single_report: bool,
    /// The times of its first and its last failure.
    pub failures: Option<Range<Instant>>,
    /// When a command last named it, unless its family has been together since.
    named_at: Option<Instant>,
    /// Such a command had `--force`.
    pub is_forced: bool,
    /// The node on which that command has left the line, as long as it stays there.
    pub forced_to: Option<usize>,
}

impl Record {
    pub fn is_named(&self) -> bool {
        self.named_at.is_some()
    }
}

#[derive(Debug)]
pub struct History {
    lines: Vec<Record>,
    /// The versions of haresources that have been loaded since one was last in force everywhere.
    versions: BTreeSet<usize>,
    /// More than one version has been loaded.
    pub has_edit: bool,
    /// The node whose DRBD may have been primary without a connection while it had the right to write.
    pub lone_writer: Option<usize>,
    /// The node that last ran each service, and the version of haresources that it had.
    last_owners: BTreeMap<ResourceName, (usize, usize)>,
}

impl History {
    pub fn new(line_count: usize) -> Self {
        Self {
            lines: vec![Record::default(); line_count],
            versions: BTreeSet::new(),
            has_edit: false,
            lone_writer: None,
            last_owners: BTreeMap::new(),
        }
    }

    pub fn has_failing_line(&self) -> bool {
        self.lines.iter().any(|line| line.is_failing)
    }

    pub fn of(&self, line: &Line) -> &Record {
        &self.lines[line.id]
    }

    /// The versions of haresources that may still have an effect.
    pub fn layouts<'a>(&self, world: &World<'a>) -> impl Iterator<Item = &'a Layout> {
        let layouts = world.layouts;
        self.versions.iter().map(move |version| &layouts.versions[*version])
    }

    /// Whether an edit that is still being applied affects a resource.
    pub fn is_edited(&self, world: &World, node: usize, resource: &ResourceName) -> bool {
        let loaded = world.layout(node);
        self.layouts(world).any(|other| !other.agrees_on(loaded, resource))
    }

    /// Whether the node's file lacks known storage that the last owner of one of the line's services had, and still lists.
    pub fn lacks_owners_storage(&self, world: &World, node: usize, line: &Line) -> bool {
        let is_listed = |storage: &Member| {
            world
                .layout(node)
                .members()
                .any(|(_, own)| own.instance == storage.instance)
        };
        line.members.iter().any(|service| {
            let Some(&(owner, version)) = self.last_owners.get(&service.instance) else {
                return false;
            };
            let machine = &world.machines[owner];
            let on_disk = machine
                .edited
                .map(|variant| world.layouts.version_of(&world.config.haresources(variant)));
            if owner == node || machine.loaded != version || on_disk == Some(world.machines[node].loaded) {
                return false;
            }
            let theirs = world.layouts.versions[version].members();
            let users = theirs.filter(|(_, member)| member.instance == service.instance);
            let mut needed = users.flat_map(|(line, user)| line.needs_of(user));
            needed.any(|storage| storage.role == Role::KnownStorage && !is_listed(storage))
        })
    }

    /// Call this before the fault takes effect.
    pub fn fault(&mut self, world: &World, fault: &Fault) {
        match *fault {
            Fault::Move { group, .. } => self.name(world.now, &world.layouts.versions[0].lines[group], false),
            Fault::ForcedMove { group, .. } => self.name(world.now, &world.layouts.versions[0].lines[group], true),
            _ => {}
        }
        if fault.asks_for_retry() {
            self.allow_retries();
        }
    }

    pub fn name(&mut self, now: Instant, line: &Line, is_forced: bool) {
        self.lines[line.id].named_at = Some(now);
        self.lines[line.id].is_forced |= is_forced;
    }

    pub fn allow_retries(&mut self) {
        self.lines.iter_mut().for_each(|line| line.failed_starts.clear());
    }

    /// A reboot may have cured the node.
    pub fn daemon_starts(&mut self, node: usize) {
        for line in &mut self.lines {
            line.failed_starts.remove(&node);
        }
    }

    pub fn note_failure(&mut self, world: &World, node: usize, line: &Line, is_start: bool) {
        let record = &mut self.lines[line.id];
        record.doubtful.insert(node);
        record.is_failing = true;
        record.failures.get_or_insert(world.now..world.now).end = world.now;
        if is_start {
            record.failed_starts.insert(node);
        }
    }

    pub fn note_crash(&mut self, line: &Line) {
        self.lines[line.id].crashes += 1;
    }

    pub fn doubt(&mut self, node: usize, line: &Line) {
        self.lines[line.id].doubtful.insert(node);
    }

    pub fn note_single_report(&mut self, line: &Line) {
        self.lines[line.id].has_single_report = true;
    }

    /// Call this after every change.
    pub fn update(&mut self, world: &World) {
        for node in world.nodes().filter(|node| world.machines[*node].powered) {
            let machine = &world.machines[node];
            self.versions.insert(machine.loaded);
            let layout = world.layout(node);
            for line in &layout.lines {
                if self.has_edit && machine.daemon.is_some() && machine.has_part_of(line) {
                    for member in line.members.iter().filter(|member| !member.role.is_storage()) {
                        self.last_owners.insert(member.instance.clone(), (node, machine.loaded));
                    }
                }
                let is_old = self.of(line).named_at.is_some_and(|at| world.now > at + COMMAND_WITHIN);
                if is_old && layout.family(line).all(|line| machine.serves(line)) && world.is_idle() {
                    let record = &mut self.lines[line.id];
                    record.named_at = None;
                    record.forced_to = std::mem::take(&mut record.is_forced).then_some(node);
                }
                if self.of(line).forced_to == Some(node) && !machine.has_part_of(line) {
                    self.lines[line.id].forced_to = None;
                }
                let is_over = self.of(line).failures.as_ref().is_some_and(|at| at.end < world.now);
                if self.of(line).is_failing && is_over && machine.serves(line) && !machine.is_at_work_on(line) {
                    let is_seen = |other: usize| !world.machines[other].listens() || world.are_in_contact(node, other);
                    // A node on the other side of a partition still knows only its own failures.
                    if world.nodes().all(is_seen) && !machine.has_defect_in(line) {
                        self.lines[line.id].is_failing = false;
                        self.lines[line.id].failed_starts.clear();
                    }
                }
            }
        }
        if let Some(drbd) = world.drbd {
            let may_write =
                |node: &usize| drbd.is_primary(*node) && (!world.config.quorum || world.has_majority(*node, None));
            // A standby without votes cannot tell whether its peer has them.
            let last = drbd.last_primary();
            let unobserved = (drbd.has_fencing && !world.has_majority(1 - last, None)).then_some(last);
            let writer = (0..2).find(may_write).or(unobserved).or(self.lone_writer);
            self.lone_writer = writer.filter(|_| !drbd.is_connected());
        }
        if self.versions.len() > 1 {
            self.has_edit = true;
            if is_applied(world) {
                self.versions = BTreeSet::from([world.machines[0].loaded]);
            }
        }
    }
}

/// Whether all nodes have the same file, and exactly its resources are running.
fn is_applied(world: &World) -> bool {
    let layout = world.layout(0);
    let is_listed = |instance: &ResourceName| layout.members().any(|(_, member)| member.instance == *instance);
    let is_current = |held: &Vec<ResourceName>| {
        let mut lines = layout.lines.iter();
        lines.any(|line| line.members.iter().map(|member| &member.name).eq(held))
    };
    let is_served = |line: &Line| world.machines.iter().any(|machine| machine.serves(line));
    layout.lines.iter().all(is_served)
        && world.machines.iter().all(|machine| {
            machine.loaded == world.machines[0].loaded
                && machine.scripts.is_empty()
                && machine.occupied().all(is_listed)
                && machine.held.iter().all(|held| is_current(&held.resources))
        })
}
