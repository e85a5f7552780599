//! Changing the resources of a group after a reload, while the rest of it keeps running.

use super::outcome::how;
use super::{Busy, Done, Group, Permit, ScriptQueue, State, Step};
use ha_base::ids::ResourceName;
use ha_conf::{GroupSpec, ResourceSpec};
use ha_scripts::job::{Exit, Outcome};
use ha_scripts::status::says_running;

impl Group {
    /// Applies the group's line from a reloaded haresources.
    pub fn redefine(&mut self, spec: GroupSpec) {
        self.edited |= self.removed || spec.node != self.spec.node || spec.resources != self.listed_resources();
        self.removed = false;
        self.interrupted.retain(|r| spec.resources.contains(r));
        // A failed step is retried. The list must not change while a script is running.
        if self.is_idle()
            && let Some((failed, _)) = self.change_failure.take()
            && spec.resources.contains(&failed)
        {
            self.spec.resources.retain(|r| *r != failed);
        }
        if self.is_stopped() || spec.resources == self.spec.resources {
            (self.spec, self.next_spec) = (spec, None);
        } else {
            (self.spec.node, self.spec.line) = (spec.node.clone(), spec.line);
            self.next_spec = Some(spec);
        }
    }

    /// The resources that haresources lists for this group.
    pub fn listed_resources(&self) -> &[ResourceSpec] {
        match &self.next_spec {
            _ if self.removed => &[],
            Some(next) => &next.resources,
            None => &self.spec.resources,
        }
    }

    /// The resources that may be running in this group although haresources no longer lists them in it.
    pub fn outgoing_resources(&self) -> impl Iterator<Item = &ResourceSpec> {
        let changes = self.removed || self.next_spec.is_some();
        let resources = self.spec.resources.iter();
        resources.filter(move |r| changes && !self.listed_resources().contains(r))
    }

    /// The resources that haresources lists for this group, and that it has not started yet.
    pub fn incoming_resources(&self) -> impl Iterator<Item = &ResourceSpec> {
        self.listed_resources()
            .iter()
            .filter(|r| !self.spec.resources.contains(r))
    }

    /// Divides the resources into those that keep running and those to be stopped. What follows an outgoing resource in the
    /// line may depend on it, so that is stopped too, and started again as incoming. Removing an address stops nothing else.
    fn divide(&self) -> (Vec<ResourceSpec>, Vec<ResourceSpec>) {
        let (mut stay, mut stop, mut depends) = (Vec::new(), Vec::new(), false);
        for resource in &self.spec.resources {
            let is_outgoing = !self.listed_resources().contains(resource);
            depends |= is_outgoing && resource.address().is_none();
            if is_outgoing || (depends && resource.address().is_none()) {
                stop.push(resource.clone());
            } else {
                stay.push(resource.clone());
            }
        }
        (stay, stop)
    }

    /// True if [`Self::stop_outgoing`] would stop resources that are still listed.
    pub fn would_interrupt(&self) -> bool {
        self.divide().1.iter().any(|r| self.listed_resources().contains(r))
    }

    /// Stops the outgoing resources of an idle group.
    pub fn stop_outgoing(&mut self, scripts: &mut ScriptQueue) {
        let (stay, stop) = self.divide();
        let kept = stay.len();
        self.spec.resources = [stay, stop].concat();
        self.shrink(scripts, kept);
    }

    /// Stops the resources after the first `kept`.
    pub(super) fn shrink(&mut self, scripts: &mut ScriptQueue, kept: usize) {
        let stop = &self.spec.resources[kept..];
        let listed = stop.iter().filter(|r| self.listed_resources().contains(r));
        self.interrupted.extend(listed.cloned().collect::<Vec<_>>());
        let names: Vec<&str> = stop.iter().map(|r| r.name.as_str()).collect();
        log::info!(
            "group {}: its line has changed; stopping {}",
            self.key(),
            names.join(", ")
        );
        self.shrinking = true;
        self.go_restarting(scripts, Step::Stop, self.spec.resources.len() - 1, Some(kept));
    }

    /// Ends [`Self::stop_outgoing`]. `kept` resources are still running.
    pub(super) fn outgoing_stopped(&mut self, scripts: &ScriptQueue, kept: usize) -> Option<Done> {
        // Another reload may have restored the line in the meantime.
        self.next_spec.get_or_insert_with(|| self.spec.clone());
        self.spec.resources.truncate(kept);
        self.settle(scripts.now.mono, State::Running);
        Some(Done::Changed)
    }

    /// Gives up stopping an outgoing resource, so that the rest of the group keeps its addresses. Returns `None` if this
    /// is another kind of stop, or if listed services are down already.
    pub(super) fn outgoing_stuck(&mut self, scripts: &ScriptQueue, busy: &Busy, why: &str) -> Option<Done> {
        if !self.shrinking || busy.restart.is_none() || !self.interrupted.is_empty() {
            return None;
        }
        log::error!("group {}: cannot remove a resource: {why}", self.key());
        self.change_failure = Some((self.spec.resources[busy.at].clone(), why.to_owned()));
        self.outgoing_stopped(scripts, busy.at + 1)
    }

    /// Starts the first incoming resource of an idle group that has no outgoing ones. If there is none, the change is complete.
    pub fn start_incoming(&mut self, _: Permit, scripts: &mut ScriptQueue) {
        let Some(resource) = self.incoming_resources().next().cloned() else {
            if let Some(next) = self.next_spec.take() {
                self.spec = next;
            }
            return;
        };
        log::info!("group {}: its line has changed; adding {}", self.key(), resource.name);
        let is_present = |r: &&ResourceSpec| **r == resource || self.spec.resources.contains(r);
        let resources: Vec<ResourceSpec> = self.listed_resources().iter().filter(is_present).cloned().collect();
        let at = resources.iter().position(|r| *r == resource).unwrap_or(0);
        self.spec.resources = resources;
        self.go(scripts, Step::CheckNew, at, None);
    }

    /// Handles the completion of a script from [`Self::start_incoming`]. A failure does not take down the running
    /// resources, unless it prevents an interrupted resource from being restarted.
    pub(super) fn incoming_ended(&mut self, scripts: &mut ScriptQueue, busy: &Busy, outcome: &Outcome) -> Option<Done> {
        let resource = self.spec.resources[busy.at].clone();
        if busy.step == Step::CheckNew {
            // `start` is what gives an existing address its lease.
            if resource.address().is_some() || !says_running(&outcome.exit, &outcome.output) {
                self.go(scripts, Step::StartNew, busy.at, None);
                return None;
            }
        } else if outcome.exit != Exit::Code(0) {
            let why = format!("start of {} {}", resource.name, how(outcome));
            if !self.interrupted.is_empty() {
                self.settle(scripts.now.mono, State::Running);
                self.give_up(scripts, why);
                return None;
            }
            log::error!("group {}: cannot add a resource: {why}", self.key());
            self.change_failure = Some((resource.clone(), why));
            // A service may have started in part, and is stopped with the group. A missing address would fail the group.
            if resource.address().is_some() {
                self.next_spec.get_or_insert_with(|| self.spec.clone());
                self.spec.resources.remove(busy.at);
            }
        }
        self.interrupted.retain(|r| *r != resource);
        self.settle(scripts.now.mono, State::Running);
        Some(Done::Changed)
    }

    pub fn is_restarting(&self) -> bool {
        matches!(&self.state, State::Busy(busy) if busy.restart.is_some() && !self.shrinking)
    }

    /// True if the group has started this resource, and has not begun to stop it.
    pub fn uses(&self, name: &ResourceName) -> bool {
        let started = match &self.state {
            State::Stopped => 0,
            State::Running | State::Blocked | State::Leftover => self.spec.resources.len(),
            State::Busy(busy) => match busy.step {
                Step::Check | Step::Start | Step::Stop | Step::CheckStopped => busy.at,
                Step::Announce
                | Step::SetAgain
                | Step::CheckRest
                | Step::StartAgain
                | Step::CheckNew
                | Step::StartNew => self.spec.resources.len(),
            },
        };
        self.spec.resources[..started].iter().any(|r| r.name == *name)
    }
}
