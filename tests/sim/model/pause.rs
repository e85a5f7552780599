//! The *pause* invariant: a paused group is not repaired in place, and is not retried after a failed start.

use super::harm::Harm;
use super::plan::is_address;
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

    pub fn start_begins(&self, world: &World, harm: &Harm, node: usize, resource: &ResourceName) -> Result<(), String> {
        if !world.is_paused(node, resource) {
            return Ok(());
        }
        if world.machines[node].is_stopped_manually(resource) && !harm.is_excused(world, node, resource) {
            return Err(format!("n{} starts {resource} although it is paused", node + 1));
        }
        // A retry of the group would follow a stop. An address that is still there is only being announced or restored.
        let is_kept = is_address(resource.as_str()) && world.machines[node].occupies(resource);
        if !is_kept && self.failed.contains(&(node, resource.clone())) {
            return Err(format!("n{} retries {resource} although it is paused", node + 1));
        }
        Ok(())
    }
}

/// Whether some start would violate the invariant now.
pub fn is_judged(world: &World, harm: &Harm) -> bool {
    world.nodes().any(|node| {
        let mut resources = world.machines[node].resources.iter();
        resources.any(|(name, state)| {
            state.is_stopped_manually && world.is_paused(node, name) && !harm.is_excused(world, node, name)
        })
    })
}
