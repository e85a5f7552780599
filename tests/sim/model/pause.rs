//! The *pause* invariant: a paused group is not repaired in place, and is not retried after a failed start.

use super::harm::Harm;
use super::plan::is_address;
use super::violation::{Invariant, Violation};
use super::world::World;
use ha_base::ids::ResourceName;

#[derive(Debug, Default)]
pub struct Pause {
    /// The nodes and paused resources whose start has failed since the last fault or command.
    failed: Vec<(usize, ResourceName)>,
}

impl Pause {
    /// A move or a failover starts even a paused group.
    pub fn allow_retry(&mut self) {
        self.failed.clear();
    }

    /// A node that has booted knows only the failures that a peer reports.
    pub fn daemon_starts(&mut self, world: &World, node: usize) {
        let is_informant =
            |peer: usize| peer != node && world.machines[peer].listens() && world.net.best_loss(node, peer).is_some();
        if !world.nodes().any(is_informant) {
            self.failed.retain(|(at, _)| *at != node);
        }
    }

    pub fn start_failed(&mut self, world: &World, node: usize, resource: &ResourceName) {
        // A lost address is restored despite a pause, with several attempts.
        let is_restored = is_address(resource.as_str()) && world.machines[node].cannot_start(resource);
        if world.is_paused(node, resource) && !is_restored {
            self.failed.push((node, resource.clone()));
        }
    }

    pub fn start_begins(
        &self,
        world: &World,
        harm: &Harm,
        node: usize,
        resource: &ResourceName,
    ) -> Result<(), Violation> {
        let violation = |verb: &str| {
            let what = format!("n{} {verb} {resource} although it is paused", node + 1);
            Err(Invariant::PausedStart.violated(what))
        };
        let machine = &world.machines[node];
        let lines = || world.layout(node).find(resource).map(|(line, _)| line);
        // A line that is not paused must be retried, unless a paused one has the resource on this node too.
        let is_for_other_line = lines().any(|line| !machine.has_paused(line.key()))
            && !lines().any(|line| machine.has_paused(line.key()) && machine.has_part_of(line));
        if !world.is_paused(node, resource) || is_for_other_line {
            return Ok(());
        }
        if is_left_down(world, harm, node, resource) {
            return violation("starts");
        }
        // A retry of the group would follow a stop. An address that is still there is only being announced or restored.
        let is_kept = is_address(resource.as_str()) && world.machines[node].occupies(resource);
        if !is_kept && self.failed.contains(&(node, resource.clone())) {
            return violation("retries");
        }
        Ok(())
    }
}

/// Whether the administrator has stopped the resource, and its line has had no reason to leave the node since.
fn is_left_down(world: &World, harm: &Harm, node: usize, resource: &ResourceName) -> bool {
    let machine = &world.machines[node];
    let mut lines = world.layout(node).find(resource);
    let has_stayed = lines.any(|(line, member)| !member.is_shared && machine.has_part_of(line));
    has_stayed && machine.is_stopped_manually(resource) && !harm.is_excused(world, node, resource)
}

/// Whether some start would violate the invariant now.
pub fn is_judged(world: &World, harm: &Harm) -> bool {
    world.nodes().any(|node| {
        let stopped = world.machines[node]
            .resources
            .iter()
            .filter(|(_, state)| state.is_stopped_manually);
        let mut paused = stopped.filter(|(name, _)| world.is_paused(node, name));
        paused.any(|(name, _)| is_left_down(world, harm, node, name))
    })
}
