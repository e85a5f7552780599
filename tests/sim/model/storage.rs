//! The *storage* invariant: a service is not started without the storage that it needs ([`super::layout`]), and that storage
//! is not started or stopped beneath it.
//!
//! A service may start without its storage only in these cases:
//!
//! * The administrator has moved its line away from the storage with `--force`.
//! * The storage was lost after a script had found it up for this start. No check can close that gap.
//! * The node is still following an earlier file, and the service has the storage of that file.

use super::evidence::{Check, Evidence};
use super::history::History;
use super::layout::{Layout, Line, Member, Role, is_storage};
use super::machine::instance;
use super::violation::{Invariant, Violation};
use super::world::World;
use ha_base::ids::ResourceName;
use ha_base::time::Instant;
use ha_scripts::job::{Command, Exit, Outcome, Verb};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Default)]
struct Node {
    /// When a script last found each instance of storage up, unless a later one has not.
    seen_up: BTreeMap<ResourceName, Instant>,
    /// When each instance was last started.
    last_started: BTreeMap<ResourceName, Instant>,
    /// The earlier versions of the file whose storage has not been replaced yet.
    old_versions: BTreeSet<usize>,
    /// Each running service, with the storage on which it was started.
    users: BTreeMap<ResourceName, Vec<ResourceName>>,
}

#[derive(Debug)]
pub struct Storage {
    nodes: Vec<Node>,
    has_had_incident: bool,
}

fn storage_of<'a>(line: &'a Line, user: &'a Member) -> impl Iterator<Item = &'a Member> {
    line.needs_of(user).filter(|member| member.role.is_storage())
}

impl Storage {
    pub fn new(nodes: usize) -> Self {
        Self {
            nodes: (0..nodes).map(|_| Node::default()).collect(),
            has_had_incident: false,
        }
    }

    pub fn note_incident(&mut self) {
        self.has_had_incident = true;
    }

    /// The node is about to load another version of the file.
    pub fn file_changes(&mut self, world: &World, node: usize) {
        let machine = &world.machines[node];
        if machine.held.is_empty() {
            self.nodes[node].old_versions.clear();
        } else {
            self.nodes[node].old_versions.insert(machine.loaded);
        }
    }

    pub fn script_ended(&mut self, world: &World, node: usize, command: &Command, outcome: &Outcome) {
        let resource = instance(&command.resource.name);
        if !is_storage(resource.as_str()) || matches!(outcome.exit, Exit::NotStarted(_)) {
            return;
        }
        if world.machines[node].runs(&resource) {
            self.nodes[node].seen_up.insert(resource, world.now);
        } else {
            self.nodes[node].seen_up.remove(&resource);
        }
    }

    pub fn script_begins(
        &mut self,
        world: &World,
        history: &History,
        node: usize,
        command: &Command,
        evidence: &mut Evidence,
    ) -> Result<(), Violation> {
        let name = &command.resource.name;
        let resource = instance(name);
        let is_running = world.machines[node].runs(&resource);
        match command.verb {
            Verb::Start if !is_running => {
                let result = self.check_start(world, history, node, name, evidence);
                self.nodes[node].last_started.insert(resource, world.now);
                result.and(self.check_mount(world, node, name))
            }
            Verb::Stop if is_running && is_storage(name.as_str()) => self.check_unmount(world, node, &resource),
            Verb::Start | Verb::Stop | Verb::Status => Ok(()),
        }
    }

    fn check_unmount(&self, world: &World, node: usize, storage: &ResourceName) -> Result<(), Violation> {
        let layout = world.layout(node);
        let is_listed = layout.members().any(|(_, member)| member.instance == *storage);
        for (user, used) in self.nodes[node]
            .users
            .iter()
            .filter(|(user, _)| world.machines[node].runs(user))
        {
            let lines: Vec<_> = layout
                .members()
                .filter(|(_, member)| member.instance == *user)
                .collect();
            let needs_it =
                |(line, member): &(&Line, &Member)| storage_of(line, member).any(|needed| needed.instance == *storage);
            // A service on several lines of one family uses the storage of all of them.
            let is_in_one_family = lines.iter().all(|(line, _)| line.family == lines[0].0.family);
            let is_used = if lines.len() > 1 {
                is_in_one_family && lines.iter().any(needs_it)
            } else {
                // An edit may have declared that the service does not need it.
                used.contains(storage) && (!is_listed || lines.iter().all(needs_it))
            };
            if is_used {
                let what = format!("n{} has {user} running at the stop of {storage}", node + 1);
                return Err(Invariant::StorageInUse.violated(what));
            }
        }
        Ok(())
    }

    fn check_mount(&mut self, world: &World, node: usize, storage: &ResourceName) -> Result<(), Violation> {
        let layout = world.layout(node);
        if !is_storage(storage.as_str()) || layout.find(storage).next().is_none() {
            return Ok(());
        }
        let old_versions = &mut self.nodes[node].old_versions;
        old_versions.retain(|version| world.layouts.versions[*version].find(storage).next().is_some());
        let is_old = old_versions.iter().map(|version| &world.layouts.versions[*version]);
        let layouts: Vec<&Layout> = is_old.chain([layout]).collect();
        let always_needs = |user: &ResourceName| {
            layouts.iter().all(|layout| {
                let mut members = layout.find(user).peekable();
                let is_in_one_family = members
                    .peek()
                    .is_some_and(|(first, _)| layout.find(user).all(|(line, _)| line.family == first.family));
                is_in_one_family
                    && members.any(|(line, member)| storage_of(line, member).any(|needed| needed.name == *storage))
            })
        };
        let mut running = layout
            .members()
            .filter(|(_, member)| world.machines[node].runs(&member.instance));
        match running.find(|(_, member)| always_needs(&member.name)) {
            Some((_, user)) => {
                let what = format!("n{} has {} running at the start of {storage}", node + 1, user.name);
                Err(Invariant::StorageInUse.violated(what))
            }
            None => Ok(()),
        }
    }

    fn check_start(
        &mut self,
        world: &World,
        history: &History,
        node: usize,
        name: &ResourceName,
        evidence: &mut Evidence,
    ) -> Result<(), Violation> {
        let machine = &world.machines[node];
        let old_layouts = self.nodes[node]
            .old_versions
            .iter()
            .map(|version| &world.layouts.versions[*version]);
        let mut missing = None;
        let mut used = Vec::new();
        // For a service on several lines, the start of the other lines' storage shows whether that was missing.
        for layout in [world.layout(node)].into_iter().chain(old_layouts) {
            for (line, user) in layout.find(name) {
                let is_excused = |storage: &Member| {
                    is_waived(world, history, node, (layout, line), storage)
                        || self.is_loss_unseen(world, node, user, storage)
                };
                let mut absent = storage_of(line, user).filter(|storage| !machine.runs(&storage.instance));
                let Some(storage) = absent.find(|storage| !is_excused(storage)) else {
                    used.extend(storage_of(line, user).map(|storage| storage.instance.clone()));
                    if self.has_had_incident && !used.is_empty() {
                        evidence.judged.insert(Check::Storage);
                    }
                    used.retain(|storage| machine.runs(storage));
                    self.nodes[node].users.insert(user.instance.clone(), used);
                    return Ok(());
                };
                missing = missing.or(Some(storage));
            }
        }
        self.nodes[node].users.remove(&instance(name));
        let Some(storage) = missing else { return Ok(()) };
        let invariant = match storage.role {
            Role::KnownStorage => Invariant::WithoutStorage,
            _ => Invariant::WithoutOwnMount,
        };
        Err(invariant.violated(format!("n{} starts {name} without {}", node + 1, storage.name)))
    }

    fn is_loss_unseen(&self, world: &World, node: usize, user: &Member, storage: &Member) -> bool {
        let state = &self.nodes[node];
        let Some(seen_up) = state.seen_up.get(&storage.instance) else {
            return false;
        };
        if !world.machines[node].occupies(&storage.instance) {
            return false;
        }
        // Nothing tells the daemon to check a site's own script before it restarts a service.
        if storage.role == Role::OwnMount {
            return true;
        }
        let is_for_this_start = state
            .last_started
            .get(&user.instance)
            .is_none_or(|used| used <= seen_up);
        is_for_this_start && world.now <= *seen_up + world.config.resource_timeout * 2
    }
}

fn is_waived(
    world: &World,
    history: &History,
    node: usize,
    (layout, line): (&Layout, &Line),
    storage: &Member,
) -> bool {
    let Some((provider, _)) = layout
        .find(&storage.key)
        .next()
        .filter(|(provider, _)| provider.id != line.id)
    else {
        return false;
    };
    let is_named = layout
        .tied_to(line)
        .iter()
        .any(|other| other.id != provider.id && history.of(other).is_forced);
    is_named && !world.machines[node].serves(provider)
}
