//! After a reload, a group stops what its line has lost, and then starts what it has gained. The rest keeps running.
//!
//! The work that remains is always the difference between the members and the line. No plan is stored, so a second reload or a new
//! process simply continues from the members.

use super::{Group, Motive, Permit, Release, ScriptQueue, State, is_service};
use crate::groups::execution::member::{Cause, Member, Task};
use crate::groups::execution::members::Members;
use ha_base::time::Instant;
use ha_conf::haresources::Role;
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

    /// For each resource, whether [`Group::stop_outgoing`] stops it. What depends on an outgoing resource is stopped too,
    /// and started again.
    fn stops(self) -> impl Iterator<Item = bool> {
        let mut follows = false;
        self.members.resources().map(move |resource| {
            let is_outgoing = !self.listed.contains(resource);
            let has_dependencies = Role::of(resource).has_dependencies();
            follows |= is_outgoing && has_dependencies;
            is_outgoing || (follows && has_dependencies)
        })
    }

    /// True if [`Group::stop_outgoing`] would stop resources that are still listed.
    pub fn would_interrupt(self) -> bool {
        self.stops().filter(|stops| *stops).count() > self.outgoing().count()
    }
}

impl Group {
    pub fn differs_from(&self, spec: &GroupSpec) -> bool {
        self.removed || spec.node != self.spec.node || spec.resources != self.spec.resources
    }

    /// Applies the group's line from a reloaded haresources.
    pub fn redefine(&mut self, spec: GroupSpec) {
        let is_edited = self.differs_from(&spec);
        self.removed = false;
        // A reload moves nothing.
        self.place.departure.sent_away |= spec.node != self.spec.node && self.is_stopped();
        if self.is_wanted_here() {
            self.members.relist(&spec.resources);
        }
        if self.is_stopped() {
            self.members = Members::down(&spec.resources);
        }
        // What has failed is tried again.
        self.change_failure = None;
        self.stop_times.has_hung &= !(is_edited && self.is_wanted_here());
        let was_shrinking = self.is_blocked() && self.is_meant_to_keep_running() && self.change().is_pending();
        self.spec = spec;
        // The edit has been reverted, so the failed stop is undone like that of a move.
        if was_shrinking && self.change().outgoing().next().is_none() {
            self.motive = Motive::Command;
        }
    }

    /// Claims a new line whose family is leaving, so that [`Self::release_additions`] covers it.
    pub fn join_release(&mut self, now: Instant) {
        self.last = "released: its family is leaving".to_owned();
        self.enter(now, State::Releasing(Release::default()));
    }

    /// Extends a release to the selected resources of the line, because they may have been started manually.
    pub fn release_additions(&mut self, is_new: impl Fn(&ResourceSpec) -> bool) {
        if self.is_releasing() && !self.removed {
            self.members.stop_additions(&self.spec.resources, is_new);
        }
    }

    /// The resources that haresources lists for this group.
    pub fn listed_resources(&self) -> &[ResourceSpec] {
        if self.removed { &[] } else { &self.spec.resources }
    }

    pub fn change(&self) -> Change<'_> {
        Change {
            members: &self.members,
            listed: self.listed_resources(),
        }
    }

    pub(super) fn note_failed_removal(&mut self, now: Instant, resource: ResourceSpec, why: String) {
        self.change_failure = Some((resource, why));
        self.failures.record_failed_removal(now);
    }

    /// Whether the group keeps running with a resource that a reload could not stop.
    pub fn has_failed_removal(&self) -> bool {
        self.change_failure.is_some() && self.change().outgoing().next().is_some()
    }

    /// The resource that a reload could not start, if it is all that keeps the change from continuing.
    pub fn failed_addition(&self) -> Option<&ResourceSpec> {
        let (resource, _) = self.change_failure.as_ref()?;
        (self.is_wanted_here() && !self.has_failed_removal()).then_some(resource)
    }

    /// Whether the group is running without a resource whose start has failed.
    pub fn has_failed_start(&self) -> bool {
        self.failed_addition().is_some() || self.failed_resources().next().is_some()
    }

    /// Whether a reload has yet to start a resource in this running group.
    pub fn awaits_addition(&self) -> bool {
        self.is_wanted_here() && self.change_failure.is_none() && self.change().incoming().next().is_some()
    }

    /// Whether a reload may take its next step. The group's other tasks may be waiting for that.
    pub fn can_change(&self) -> bool {
        let is_in_step = |task: Task| task.stops() || task.cause() == Some(Cause::Addition);
        self.is_wanted_here()
            && self.awaited_grant().is_none()
            && !self.is_in_script()
            && !self.members.has_task(is_in_step)
    }

    /// Stops the outgoing resources.
    pub fn stop_outgoing(&mut self, scripts: &ScriptQueue) {
        let stops: Vec<bool> = self.change().stops().collect();
        let change = self.change();
        let is_replacement =
            |new: &&ResourceSpec| is_service(new) && change.outgoing().any(|old| old.script == new.script);
        self.members.replacements = change
            .incoming()
            .filter(is_replacement)
            .map(|new| new.name.clone())
            .collect();
        self.shrink(scripts, |at| stops[at]);
    }

    pub(super) fn shrink(&mut self, scripts: &ScriptQueue, is_selected: impl Fn(usize) -> bool) {
        let selected = self.resources().enumerate().filter(|(at, _)| is_selected(*at));
        let names: Vec<&str> = selected.map(|(_, r)| r.name.as_str()).collect();
        log::info!(
            "group {}: its line has changed; stopping {}",
            self.key(),
            names.join(", ")
        );
        self.members.shrink(&self.spec.resources, is_selected);
        if self.is_leftover() {
            self.enter(scripts.now.mono, State::Running);
        }
    }

    /// Starts the first incoming resource of a group that has no outgoing ones. If there is none, the change is complete.
    pub fn start_incoming(&mut self, _: Permit, scripts: &ScriptQueue) {
        if let Some(resource) = self.change().incoming().next() {
            log::info!("group {}: its line has changed; adding {}", self.key(), resource.name);
        }
        self.members.extend(&self.spec.resources);
        self.members.doubted_at = scripts.now.mono;
    }

    /// Whether a listed service is down, and waits for the replacement of a resource or for its first start.
    fn has_waiting_service(&self) -> bool {
        self.members.all().iter().any(|member| {
            let cause = member.task.filter(|task| !task.stops()).and_then(Task::cause);
            let is_waiting = matches!(cause, Some(Cause::Replacement | Cause::Acquire));
            is_waiting && member.role.has_dependencies() && self.spec.resources.contains(&member.spec)
        })
    }

    /// Whether this addition is the line's only service, and was running under other arguments.
    pub(super) fn is_replaced_service(&self, added: &ResourceSpec) -> bool {
        let is_other_service = |member: &Member| member.role == Role::Service && member.has_run();
        self.members.replacements.contains(&added.name) && !self.members.all().iter().any(is_other_service)
    }

    /// Whether the group cannot run without a resource that a reload adds, because its services rely on that, or on an
    /// addition that has to follow it.
    pub(super) fn is_indispensable(&self, added: &ResourceSpec) -> bool {
        let is_new_storage =
            |resource: &&ResourceSpec| resource.is_storage() && self.change().incoming().any(|new| new == *resource);
        let later = self.spec.resources.iter().skip_while(|resource| *resource != added);
        let mut on_new_storage = later.skip_while(|resource| !is_new_storage(resource));
        on_new_storage.any(|resource| Role::of(resource) == Role::Service) || self.has_waiting_service()
    }

    /// Whether the group can keep running although a stop that a reload has planned for this member keeps failing.
    /// That is pointless if the line's only service is waiting to be replaced, or if a service is waiting for an addition.
    pub(super) fn can_keep_unremoved(&self, at: usize) -> bool {
        let task = self.members.all()[at].task;
        let is_for_reload = matches!(task, Some(Task::Stop | Task::Restart(Cause::Replacement)));
        let is_kept_service =
            |member: &Member| member.role == Role::Service && self.spec.resources.contains(&member.spec);
        self.is_wanted_here()
            && is_for_reload
            && (self.members.replacements.is_empty() || self.members.all().iter().any(is_kept_service))
            && self.change().outgoing().next().is_some()
            && !(self.has_waiting_service() && self.change().incoming().next().is_some())
    }
}
