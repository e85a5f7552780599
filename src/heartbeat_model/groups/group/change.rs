//! Changing the resources of a group after a reload, while the rest of it keeps running.

use super::members::Members;
use super::{Done, Goal, Group, Permit, ScriptQueue, State};
use ha_conf::{GroupSpec, ResourceSpec};

/// The difference between a group's resources and its line.
#[derive(Clone, Copy, Debug)]
pub struct Change<'a> {
    members: &'a Members,
    listed: &'a [ResourceSpec],
}

impl<'a> Change<'a> {
    /// Whether the group's resources differ from its line.
    pub fn is_pending(self) -> bool {
        !(self.members.resources().eq(self.listed) && self.members.added().eq(self.listed))
    }

    /// The resources that may be running in this group although haresources no longer lists them in it.
    pub fn outgoing(self) -> impl Iterator<Item = &'a ResourceSpec> {
        let is_pending = self.is_pending();
        (self.members.resources()).filter(move |r| is_pending && !self.listed.contains(r))
    }

    /// The resources that haresources lists for this group, and that it has not started yet.
    pub fn incoming(self) -> impl Iterator<Item = &'a ResourceSpec> {
        let listed = self.listed.iter();
        listed.filter(move |listed| !self.members.added().any(|r| r == *listed))
    }

    /// For each resource, whether [`Group::stop_outgoing`] stops it. A service that follows an outgoing one may depend on
    /// it, so it is stopped too, and started again as incoming. Removing an address stops nothing else.
    fn stops(self) -> impl Iterator<Item = bool> {
        let mut follows = false;
        self.members.resources().map(move |resource| {
            let is_outgoing = !self.listed.contains(resource);
            follows |= is_outgoing && resource.address().is_none();
            is_outgoing || (follows && resource.address().is_none())
        })
    }

    /// True if [`Group::stop_outgoing`] would stop resources that are still listed.
    pub fn would_interrupt(self) -> bool {
        self.stops().filter(|stops| *stops).count() > self.outgoing().count()
    }
}

impl Group {
    /// Applies the group's line from a reloaded haresources.
    pub fn redefine(&mut self, spec: GroupSpec) {
        self.edited |= self.removed || spec.node != self.spec.node || spec.resources != self.spec.resources;
        self.removed = false;
        self.members.relist(&spec.resources);
        if self.is_stopped() {
            self.members = Members::down(&spec.resources);
        }
        // What has failed is tried again.
        self.change_failure = None;
        self.spec = spec;
    }

    /// The resources that haresources lists for this group.
    pub fn listed_resources(&self) -> &[ResourceSpec] {
        if self.removed { &[] } else { &self.spec.resources }
    }

    pub fn change(&self) -> Change<'_> {
        let (members, listed) = (&self.members, self.listed_resources());
        Change { members, listed }
    }

    /// Whether the group keeps running with a resource that a reload could not stop.
    pub fn has_failed_removal(&self) -> bool {
        let Some((resource, _)) = &self.change_failure else {
            return false;
        };
        self.is_idle() && !self.listed_resources().contains(resource)
    }

    /// Whether a reload has yet to start a resource in this running group.
    pub fn awaits_addition(&self) -> bool {
        self.is_idle() && self.change_failure.is_none() && self.change().incoming().next().is_some()
    }

    /// Whether the group is waiting to start something according to its old line.
    pub fn has_outdated_start(&self) -> bool {
        let is_waiting = self.awaits_turn() && self.needs_earlier_lines() && self.awaited_grant().is_none();
        is_waiting && self.follows_old_line()
    }

    pub(super) fn follows_old_line(&self) -> bool {
        let is_changing = !self.removed && self.change_failure.is_none() && self.change().is_pending();
        is_changing && self.members.is_outdated(&self.spec.resources)
    }

    /// Leaves such starts to the reload. They might be waiting for a line that in turn waits for this group to change.
    pub fn skip_outdated_starts(&mut self, scripts: &mut ScriptQueue) -> Option<Done> {
        let State::Busy(goal, _) = &self.state else { return None };
        let goal = goal.clone();
        while self.has_outdated_start() {
            self.members.suspend_next(&self.spec.resources);
        }
        self.pursue(scripts, goal)
    }

    /// Stops the outgoing resources of an idle group.
    pub fn stop_outgoing(&mut self, scripts: &mut ScriptQueue) {
        let stops: Vec<bool> = self.change().stops().collect();
        self.shrink(scripts, |at| stops[at]);
    }

    pub(super) fn shrink(&mut self, scripts: &mut ScriptQueue, is_selected: impl Fn(usize) -> bool) {
        let selected = self.resources().enumerate().filter(|(at, _)| is_selected(*at));
        let names: Vec<&str> = selected.map(|(_, r)| r.name.as_str()).collect();
        log::info!(
            "group {}: its line has changed; stopping {}",
            self.key(),
            names.join(", ")
        );
        self.members.stop(is_selected);
        self.pursue(scripts, Goal::Shrink);
    }

    /// Starts the first incoming resource of an idle group that has no outgoing ones. If there is none, the change is complete.
    pub fn start_incoming(&mut self, _: Permit, scripts: &mut ScriptQueue) {
        if let Some(resource) = self.change().incoming().next() {
            log::info!("group {}: its line has changed; adding {}", self.key(), resource.name);
        }
        let line = self.spec.resources.clone();
        self.maintain(scripts, Goal::Extend, |members| members.extend(&line));
    }
}
