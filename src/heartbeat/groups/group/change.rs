//! Changing the resources of a group after a reload, while the rest of it keeps running.

use super::members::Members;
use super::{Goal, Group, Permit, ScriptQueue};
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
        !self.members.resources().eq(self.listed)
    }

    /// The resources that may be running in this group although haresources no longer lists them in it.
    pub fn outgoing(self) -> impl Iterator<Item = &'a ResourceSpec> {
        self.members.resources().filter(move |r| !self.listed.contains(r))
    }

    /// The resources that haresources lists for this group, and that it has not started yet.
    pub fn incoming(self) -> impl Iterator<Item = &'a ResourceSpec> {
        let listed = self.listed.iter();
        listed.filter(move |listed| !self.members.resources().any(|r| r == *listed))
    }

    /// The resources that [`Group::stop_outgoing`] stops. A service that follows an outgoing one may depend on it, so it
    /// is stopped too, and started again as incoming. Removing an address stops nothing else.
    fn to_be_stopped(self) -> Vec<ResourceSpec> {
        let mut follows = false;
        let is_affected = |resource: &&ResourceSpec| {
            let is_outgoing = !self.listed.contains(resource);
            follows |= is_outgoing && resource.address().is_none();
            is_outgoing || (follows && resource.address().is_none())
        };
        self.members.resources().filter(is_affected).cloned().collect()
    }

    /// True if [`Group::stop_outgoing`] would stop resources that are still listed.
    pub fn would_interrupt(self) -> bool {
        self.to_be_stopped().iter().any(|r| self.listed.contains(r))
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
        } else if self.is_idle()
            && let Some((failed, _)) = self.change_failure.take()
            && spec.resources.contains(&failed)
        {
            // It is added again.
            self.members.remove(&failed);
        }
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

    /// Stops the outgoing resources of an idle group.
    pub fn stop_outgoing(&mut self, scripts: &mut ScriptQueue) {
        self.shrink(scripts, &self.change().to_be_stopped());
    }

    pub(super) fn shrink(&mut self, scripts: &mut ScriptQueue, resources: &[ResourceSpec]) {
        let names: Vec<&str> = resources.iter().map(|r| r.name.as_str()).collect();
        log::info!(
            "group {}: its line has changed; stopping {}",
            self.key(),
            names.join(", ")
        );
        self.members.stop(|_, r| resources.contains(r));
        self.pursue(scripts, Goal::Shrink);
    }

    /// Starts the first incoming resource of an idle group that has no outgoing ones. If there is none, the change is complete.
    pub fn start_incoming(&mut self, _: Permit, scripts: &mut ScriptQueue) {
        if let Some(resource) = self.change().incoming().next() {
            log::info!("group {}: its line has changed; adding {}", self.key(), resource.name);
        }
        let goal = match self.members.interrupts(&self.spec.resources) {
            true => Goal::Resume,
            false => Goal::Extend,
        };
        let line = self.spec.resources.clone();
        self.maintain(scripts, goal, |members| members.extend(&line));
    }
}
