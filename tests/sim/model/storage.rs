//! The *storage* invariant: a service is not started without its disk, and the disk is not started or stopped beneath it.
//!
//! The script `disk` is storage. The services that follow it need it, both on its line and on the later lines with the
//! same preferred node. The daemon cannot know that this script is storage, so a later line may start without it if its
//! line has failed on that node, or has failed and is paused, or if a command has named a line. None of that applies to
//! [`KNOWN_DISK`].

use super::evidence::{Check, Evidence};
use super::machine::{Machine, script_of};
use super::plan::{Config, Fault, is_address};
use super::world::World;
use ha_base::ids::ResourceName;
use ha_scripts::job::{Command, Exit, Outcome, Verb};
use std::collections::{BTreeMap, BTreeSet};

const DISK: &str = "disk";
/// The same, but the daemon knows that it is storage.
pub const KNOWN_DISK: &str = "Filesystem";

pub fn is_storage(resource: &str) -> bool {
    [DISK, KNOWN_DISK].contains(&script_of(resource))
}

fn lists_storage(file: &str) -> bool {
    file.split_whitespace().any(is_storage)
}

/// Where haresources has the disk that a service needs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Need {
    SameLine,
    EarlierLine,
}

fn need(config: &Config, variant: usize, service: &str) -> Option<Need> {
    if is_address(service) || is_storage(service) {
        return None;
    }
    let file = config.haresources(variant);
    let mut disk = None;
    for (number, line) in file.lines().enumerate() {
        let (node, resources) = line.split_once(' ')?;
        for script in resources.split(' ').map(script_of) {
            if is_storage(script) {
                disk = Some((number, node));
            } else if script == script_of(service) {
                return match disk? {
                    (disk_line, _) if disk_line == number => Some(Need::SameLine),
                    (_, disk_node) if disk_node == node && !config.is_independent => Some(Need::EarlierLine),
                    _ => None,
                };
            }
        }
    }
    None
}

fn changes_a_preferred_node(config: &Config) -> bool {
    let mut nodes = BTreeMap::new();
    config.files.iter().flat_map(|file| file.lines()).any(|line| {
        let mut words = line.split(' ');
        let node = words.next();
        nodes.insert(words.next(), node).is_some_and(|old| old != node)
    })
}

/// Whether an earlier file has the service without a disk. That file stays in force while a start is under way, and while
/// the nodes disagree.
fn was_without_disk(config: &Config, variant: usize, service: &str) -> bool {
    let mut earlier = config.files.iter().enumerate().take(variant);
    earlier.any(|(old, file)| file.contains(script_of(service)) && need(config, old, service).is_none())
}

/// Whether the node holds the resource in a group that its file no longer has.
fn is_on_removed_line(config: &Config, machine: &Machine, resource: &str) -> bool {
    let file = config.haresources(machine.variant);
    let is_key = |name: &ResourceName| file.lines().any(|line| line.split(' ').nth(1) == Some(name.as_str()));
    let mut groups = machine.held.iter().map(|group| &group.resources);
    groups.any(|group| group.iter().any(|r| r.as_str() == resource) && !is_key(&group[0]))
}

fn running(machine: &Machine) -> impl Iterator<Item = &str> {
    machine
        .occupied()
        .filter(|name| machine.runs(name))
        .map(|name| name.as_str())
}

#[derive(Debug, Default)]
pub struct Storage {
    is_configured: bool,
    has_had_incident: bool,
    /// The administrator may have moved a single line, or made siblings of lines that were running apart.
    may_separate: bool,
    /// The nodes on which the line of the disk has failed since the disk last started there.
    failed_on: BTreeSet<usize>,
    /// The last file under which a start of the disk has ended, while all nodes had that file.
    applied: Option<usize>,
    /// The nodes and services that were started on a disk, and have needed it in every file since.
    users: BTreeSet<(usize, String)>,
}

impl Storage {
    pub fn new(config: &Config) -> Self {
        Self {
            is_configured: (0..=config.files.len()).any(|variant| lists_storage(&config.haresources(variant))),
            may_separate: changes_a_preferred_node(config),
            ..Self::default()
        }
    }

    pub fn fault(&mut self, fault: &Fault) {
        self.has_had_incident |= !matches!(fault, Fault::Start(_));
        self.may_separate |= matches!(fault, Fault::Move { .. });
    }

    pub fn script_ended(&mut self, world: &World, node: usize, command: &Command, outcome: &Outcome) {
        let name = command.resource.name.as_str();
        let variant = world.machines[node].variant;
        if command.verb == Verb::Start && is_storage(name) && world.machines.iter().all(|m| m.variant == variant) {
            self.applied = Some(variant);
        }
        if outcome.exit == Exit::Code(0) {
            if command.verb == Verb::Start && is_storage(name) {
                self.failed_on.remove(&node);
            }
        } else if world
            .config
            .groups
            .iter()
            .any(|(_, line)| line.contains(&DISK) && line.contains(&name))
        {
            self.failed_on.insert(node);
        }
    }

    fn may_start_without_disk(&self, world: &World, node: usize, need: Need, has_disk: bool) -> bool {
        let machine = &world.machines[node];
        let is_idle = |name: &ResourceName| !machine.is_at_work_on(std::slice::from_ref(name));
        let has_crashed = !has_disk
            && machine
                .occupied()
                .any(|name| is_storage(name.as_str()) && is_idle(name));
        let is_known = world.config.haresources(machine.variant).contains(KNOWN_DISK);
        let disk = DISK.parse().expect("a resource of ours");
        let is_kept_down =
            !self.failed_on.is_empty() && world.is_paused(node, &disk) && !world.machines.iter().any(|m| m.runs(&disk));
        let has_failed = self.failed_on.contains(&node) || is_kept_down;
        need == Need::EarlierLine && ((self.may_separate && !is_known) || has_crashed || has_failed)
    }

    pub fn allow_separation(&mut self) {
        self.may_separate = true;
    }

    pub fn script_begins(
        &mut self,
        world: &World,
        node: usize,
        command: &Command,
        evidence: &mut Evidence,
    ) -> Result<(), String> {
        if !self.is_configured {
            return Ok(());
        }
        let machine = &world.machines[node];
        let name = command.resource.name.as_str();
        let has_disk = running(machine).any(is_storage);
        let need_of = |service: &str| need(world.config, machine.variant, service);
        let changes_disk = is_storage(name) && command.verb == if has_disk { Verb::Stop } else { Verb::Start };
        let is_disk_listed = lists_storage(&world.config.haresources(machine.variant));
        self.users
            .retain(|(at, service)| *at != node || !is_disk_listed || need_of(service).is_some());
        let is_endangered = |service: &&str| {
            if has_disk {
                self.users.contains(&(node, script_of(service).to_owned()))
            } else {
                let follows_old_file = is_on_removed_line(world.config, machine, name)
                    && was_without_disk(world.config, machine.variant, service);
                need_of(service).is_some() && !follows_old_file
            }
        };
        if changes_disk && let Some(service) = running(machine).find(is_endangered) {
            let verb = command.verb.as_str();
            return Err(format!("n{} has {service} running at the {verb} of {name}", node + 1));
        }
        if command.verb != Verb::Start || machine.runs(&command.resource.name) {
            return Ok(());
        }
        let user = (node, script_of(name).to_owned());
        self.users.remove(&user);
        let Some(need) = need_of(name) else { return Ok(()) };
        if self.applied != Some(machine.variant) && was_without_disk(world.config, machine.variant, name) {
            return Ok(());
        }
        self.users.insert(user);
        let is_excused = self.may_start_without_disk(world, node, need, has_disk);
        if !has_disk && !is_excused {
            return Err(format!("n{} starts {name} without its disk", node + 1));
        }
        if self.has_had_incident && !is_excused {
            evidence.judged.insert(Check::Storage);
        }
        Ok(())
    }
}
