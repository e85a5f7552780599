//! The resources of a group on this node: what is known about each, and which script it needs next.
//!
//! A goal marks the members that it concerns. [`Members::next_job`] turns the marks into scripts, one at a time: first
//! the stops from right to left, and then everything else from left to right.
//!
//! Order is dependency. Before a service is started, the services that follow it are probed, and those that are running
//! are *interrupted*: they are stopped, and started again afterwards. On a line with storage, that happens before the
//! addresses are added. Clients could otherwise write to a service that is running without its storage.

use super::stopping::{Complaint, Past};
use super::{announces, is_address_script, is_service, leased_address, may_use_storage};
use ha_base::ids::ResourceName;
use ha_base::time::Instant;
use ha_conf::ResourceSpec;
use ha_scripts::job::Verb;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Actual {
    /// This node has not begun to start it, or has stopped it.
    Down,
    /// It may have been started, but has not been seen running.
    Tried,
    /// The same, but all its scripts have reported that one and the same program is not installed.
    NotInstalled(Complaint),
    /// This node has not started it, but its `status` has succeeded without a known word.
    Suspected,
    /// It was running, and may still be.
    Unknown,
    Up,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Due {
    /// `status`, which shows whether a start is needed.
    Check,
    Start,
    /// A start of something that has been running, and whose `status` gives no clear answer.
    Repeat,
    Stop,
    /// Its stop has begun, and precedes every other script.
    Stopping,
}

/// Why a listed resource still has to be added to the running group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Addition {
    /// It is new, or a reload has failed to start or to stop it.
    Incomplete,
    /// It was stopped only because a reload removed a resource that precedes it.
    Suspended,
}

/// The `status` that shows whether a service is running before its turn.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Probe {
    Unneeded,
    /// It becomes due if an earlier service has to be started.
    Possible,
    Due,
}

/// Where the service is that waits for storage to be confirmed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum User {
    SameLine,
    OtherLine,
}

#[derive(Debug)]
struct Member {
    spec: ResourceSpec,
    actual: Actual,
    due: Option<Due>,
    addition: Option<Addition>,
    is_service: bool,
    probe: Probe,
    is_interrupted: bool,
    /// When a script last found it running.
    seen_at: Instant,
    checked_for: Option<User>,
}

impl Member {
    fn new(spec: &ResourceSpec, actual: Actual) -> Self {
        Self {
            spec: spec.clone(),
            actual,
            due: None,
            addition: None,
            is_service: is_service(spec),
            probe: Probe::Unneeded,
            is_interrupted: false,
            seen_at: Instant::default(),
            checked_for: None,
        }
    }

    fn allow_probe(&mut self) {
        if self.is_service {
            self.probe = Probe::Possible;
        }
    }

    /// Whether it is a service that may be using the resources before it.
    fn may_serve(&self) -> bool {
        let may_run = match self.due {
            Some(Due::Start) => false,
            Some(Due::Check) => self.has_run() || self.actual == Actual::Suspected,
            _ => self.may_be_up(),
        };
        self.is_service && may_run
    }

    /// Prepares for the start or the stop of an earlier service.
    fn make_way(&mut self, verb: Verb) {
        if matches!(self.due, Some(Due::Stop | Due::Stopping)) {
            return;
        }
        if verb == Verb::Start && self.probe != Probe::Unneeded {
            self.probe = Probe::Due;
        } else if self.may_serve() {
            self.probe = Probe::Unneeded;
            self.due = Some(Due::Stop);
            self.is_interrupted = true;
        }
    }

    fn end_interruption(&mut self) {
        self.probe = Probe::Unneeded;
        self.is_interrupted = false;
    }

    /// Cancels its probe, its restart after an earlier service, and an addition that has not begun.
    fn cancel_preparation(&mut self) {
        self.checked_for = None;
        self.end_interruption();
        if !self.is_managed() {
            self.due = None;
        }
    }

    fn may_be_up(&self) -> bool {
        self.actual != Actual::Down
    }

    fn is_confirmed(&self, since: Instant) -> bool {
        self.actual == Actual::Up && self.due.is_none() && self.seen_at >= since
    }

    fn has_run(&self) -> bool {
        matches!(self.actual, Actual::Unknown | Actual::Up)
    }

    /// False while it is down and waits for its addition. No other goal may start it.
    fn is_managed(&self) -> bool {
        self.may_be_up() || self.addition.is_none()
    }

    fn is_service_in(&self, line: &[ResourceSpec]) -> bool {
        self.spec.address().is_none() && line.contains(&self.spec)
    }

    fn is_in_service(&self) -> bool {
        self.may_be_up() && self.addition.is_none()
    }

    fn is_kept(&self) -> bool {
        self.may_be_up() && self.due != Some(Due::Stopping)
    }
}

/// What the scripts of the next job have shown.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Finding {
    Running,
    NeedsStart,
    /// It needs a start, and its status says clearly that it is not running.
    Lost,
    Stopped,
    /// The resource is stopped, and is to be started again.
    StoppedForRestart,
    /// Nothing is known, and the resource is left as it is.
    Nothing,
    /// It may be down, and is left as it is: the administrator has stopped it, or its stop has failed.
    LeftDown,
    /// No script could be run, so nothing was started.
    NeverBegun,
}

#[derive(Debug)]
pub struct Members(Vec<Member>);

impl Members {
    pub fn down(resources: &[ResourceSpec]) -> Self {
        Self(resources.iter().map(|r| Member::new(r, Actual::Down)).collect())
    }

    /// The resources that an earlier process held.
    pub fn inherited(resources: &[ResourceSpec]) -> Self {
        Self(resources.iter().map(|r| Member::new(r, Actual::Unknown)).collect())
    }

    fn next(&self) -> Option<usize> {
        let last = |due| self.0.iter().rposition(|m| m.due == Some(due));
        let first = || self.0.iter().position(|m| m.due.is_some());
        let probed = || self.0.iter().position(|m| m.probe == Probe::Due);
        let at = last(Due::Stopping)
            .or_else(probed)
            .or_else(|| last(Due::Stop))
            .or_else(first)?;
        let check = self
            .awaited_by(at)
            .filter(|later| self.0[*later].due == Some(Due::Check));
        Some(check.unwrap_or(at))
    }

    /// For an address that is to be added: the next service that is not known to be running, up to the last storage.
    fn awaited_by(&self, at: usize) -> Option<usize> {
        let member = &self.0[at];
        if member.is_service || member.has_run() || member.due != Some(Due::Start) {
            return None;
        }
        let last_storage = self.0.iter().rposition(|m| m.spec.is_storage())?;
        (at..=last_storage).find(|later| self.0[*later].is_service && self.0[*later].due.is_some())
    }

    /// The member for which the later services make way before the next job.
    fn disturber(&self) -> Option<usize> {
        let at = self.next()?;
        Some(self.awaited_by(at).unwrap_or(at))
    }

    pub fn next_job(&self) -> Option<(&ResourceSpec, Verb)> {
        let member = &self.0[self.next()?];
        if member.probe == Probe::Due {
            return Some((&member.spec, Verb::Status));
        }
        let verb = match member.due? {
            Due::Check => Verb::Status,
            Due::Start | Due::Repeat => Verb::Start,
            Due::Stop | Due::Stopping => Verb::Stop,
        };
        Some((&member.spec, verb))
    }

    pub fn is_probing(&self) -> bool {
        self.next().is_some_and(|at| self.0[at].probe == Probe::Due)
    }

    /// Whether the next job stops or starts a service only because of an earlier one.
    pub fn is_next_interrupted(&self) -> bool {
        self.next().is_some_and(|at| self.0[at].is_interrupted)
    }

    pub fn has_interrupted(&self) -> bool {
        self.0.iter().any(|m| m.is_interrupted)
    }

    /// The verb of the next job, if the services that follow have to be down for it.
    pub fn disturbance(&self) -> Option<Verb> {
        let member = &self.0[self.disturber()?];
        if !member.is_service || member.probe == Probe::Due {
            return None;
        }
        match member.due? {
            Due::Start => Some(Verb::Start),
            Due::Stop | Due::Stopping => Some(Verb::Stop),
            Due::Check | Due::Repeat => None,
        }
    }

    /// The resource for which they have to be down.
    pub fn disturbing_resource(&self) -> Option<&ResourceSpec> {
        self.disturbance().and(self.disturber()).map(|at| &self.0[at].spec)
    }

    /// The storage of the group that precedes the resource of the next job.
    pub fn storage_before_next(&self) -> impl Iterator<Item = &ResourceSpec> {
        let before = self.0[..self.next().unwrap_or(0)].iter();
        before
            .filter(|m| m.is_managed() && m.spec.is_storage())
            .map(|m| &m.spec)
    }

    /// If the next job starts something that may use storage, marks the storage before it for a check, unless that has been
    /// confirmed since the given time.
    pub fn check_storage_first(&mut self, since: Instant) {
        let is_user = matches!(self.next_job(), Some((resource, Verb::Start)) if may_use_storage(resource));
        if !is_user {
            return;
        }
        let at = self.next().unwrap_or(0);
        for member in &mut self.0[..at] {
            if member.is_managed() && member.spec.is_storage() && !member.is_confirmed(since) {
                member.due = Some(Due::Check);
                member.checked_for = Some(User::SameLine);
            }
        }
    }

    /// The service for which the next job checks or starts storage, if that is its purpose.
    pub fn next_checked_for(&self) -> Option<User> {
        self.0[self.next()?].checked_for
    }

    /// Marks the storage for a check on behalf of another line.
    pub fn check_storage(&mut self) {
        for member in self.0.iter_mut().filter(|m| m.is_in_service() && m.spec.is_storage()) {
            member.due = Some(Due::Check);
            member.checked_for = Some(User::OtherLine);
        }
    }

    /// Notes that a script has found the resource of the next job running.
    pub fn confirm_next(&mut self, now: Instant) {
        if let Some(at) = self.next() {
            self.0[at].seen_at = now;
        }
    }

    /// Notes the result of a `status` that is not one of the jobs.
    pub fn note_status(&mut self, resource: &ResourceSpec, is_up: bool, now: Instant) {
        for member in self.0.iter_mut().filter(|m| m.spec == *resource) {
            if is_up {
                member.seen_at = now;
            } else {
                member.actual = Actual::Unknown;
            }
        }
    }

    /// Whether a script has found the resource running since the given time, and no other script is due for it.
    pub fn is_confirmed(&self, resource: &ResourceSpec, since: Instant) -> bool {
        self.select(move |m| m.is_confirmed(since)).any(|r| r == resource)
    }

    /// When a script last found the resource running, if it still counts as up.
    pub fn seen_at(&self, resource: &ResourceSpec) -> Option<Instant> {
        let member = self.0.iter().find(|m| m.actual == Actual::Up && m.spec == *resource)?;
        Some(member.seen_at)
    }

    pub fn has_run_storage(&self) -> bool {
        self.select(Member::has_run).any(ResourceSpec::is_storage)
    }

    /// Cancels the stops for an earlier service that have not begun. These members are checked instead.
    pub fn cancel_interruptions(&mut self) {
        for member in &mut self.0 {
            if member.probe == Probe::Due {
                member.probe = Probe::Unneeded;
            }
            if member.is_interrupted && member.due == Some(Due::Stop) {
                member.end_interruption();
                member.due = Some(Due::Check);
            }
        }
    }

    /// If the next job starts a service, marks those that follow it.
    pub fn prepare_start(&mut self) {
        if let Some(at) = self.disturber()
            && self.disturbance() == Some(Verb::Start)
        {
            for member in &mut self.0[at + 1..] {
                member.make_way(Verb::Start);
            }
        }
    }

    /// Marks all services, because one on an earlier line is to be started or stopped.
    pub fn make_way(&mut self, verb: Verb) {
        for member in &mut self.0 {
            member.make_way(verb);
        }
    }

    /// Marks every service for a probe, and so for a stop if it is running.
    pub fn probe_all(&mut self) {
        self.0.iter_mut().for_each(Member::allow_probe);
        self.make_way(Verb::Start);
    }

    pub fn may_serve(&self) -> bool {
        self.0.iter().any(Member::may_serve)
    }

    pub fn has_unprobed(&self) -> bool {
        self.0.iter().any(|m| m.probe != Probe::Unneeded)
    }

    /// Without its storage, a stopped service often gives no clear answer, and fails to stop. So an unclear answer leads to
    /// a stop only if the service has been running, or if `status` has succeeded, which LSB defines as running.
    pub fn end_probe(&mut self, finding: Finding, has_succeeded: bool) {
        let Some(at) = self.next() else { return };
        let member = &mut self.0[at];
        member.probe = Probe::Unneeded;
        if finding == Finding::Running {
            member.actual = Actual::Up;
        } else if finding == Finding::Lost && member.has_run() {
            member.actual = Actual::Tried;
        } else if finding == Finding::NeedsStart && has_succeeded && !member.has_run() {
            member.actual = Actual::Suspected;
        }
        member.make_way(Verb::Start);
    }

    /// Begins the next job. From now on, its resource has to be stopped with the group.
    pub fn begin_job(&mut self) -> Option<Verb> {
        let at = self.next()?;
        let member = &mut self.0[at];
        if member.due == Some(Due::Stop) {
            member.due = Some(Due::Stopping);
        } else if !member.may_be_up() && member.probe != Probe::Due {
            member.actual = Actual::Tried;
        }
        self.next_job().map(|(_, verb)| verb)
    }

    /// Notes whether the `status` or `start` of the next job has reported a program that is not installed.
    pub fn note_complaint(&mut self, verb: Verb, complaint: Option<Complaint>) {
        let Some(at) = self.next() else { return };
        let actual = &mut self.0[at].actual;
        *actual = match (*actual, complaint) {
            (Actual::Tried, Some(first)) if verb == Verb::Status => Actual::NotInstalled(first),
            (Actual::NotInstalled(first), _) if complaint != Some(first) => Actual::Tried,
            (unchanged, _) => unchanged,
        };
    }

    /// What is known about the resource of the next job.
    pub fn past(&self) -> Past {
        match self.next().map(|at| self.0[at].actual) {
            Some(Actual::NotInstalled(complaint)) => Past::NotInstalled(complaint),
            Some(Actual::Unknown | Actual::Up) => Past::HasRun,
            Some(Actual::Suspected) => Past::Suspected,
            Some(Actual::Down | Actual::Tried) | None => Past::Tried,
        }
    }

    pub fn end_job(&mut self, finding: Finding) {
        let Some(at) = self.next() else { return };
        let member = &mut self.0[at];
        member.probe = Probe::Unneeded;
        // A failure to add it must not become a failure of the restart.
        if finding == Finding::StoppedForRestart && member.addition.is_some() {
            member.actual = Actual::Down;
            member.due = None;
            member.end_interruption();
            return;
        }
        if finding != Finding::StoppedForRestart {
            member.end_interruption();
        }
        (member.actual, member.due) = match finding {
            Finding::Running => (Actual::Up, None),
            Finding::NeedsStart if member.has_run() => (member.actual, Some(Due::Repeat)),
            Finding::Lost if member.has_run() => (Actual::Unknown, Some(Due::Start)),
            Finding::NeedsStart | Finding::Lost => (member.actual, Some(Due::Start)),
            Finding::LeftDown => (Actual::Unknown, None),
            Finding::Stopped => (Actual::Down, None),
            Finding::StoppedForRestart => (Actual::Down, Some(Due::Start)),
            Finding::NeverBegun if !member.has_run() => (Actual::Down, None),
            Finding::NeverBegun | Finding::Nothing => (member.actual, None),
        };
        member.checked_for = member.due.and(member.checked_for);
        if matches!(
            finding,
            Finding::Running | Finding::Stopped | Finding::StoppedForRestart
        ) {
            member.addition = None;
        }
    }

    /// Marks everything for a start, except what a reload has `failed` on. A new address gets no `status`, because
    /// `start` is harmless on an existing address and every extra script adds downtime.
    pub fn start_all(&mut self, failed: Option<&ResourceSpec>) {
        for member in &mut self.0 {
            if Some(&member.spec) == failed {
                member.addition = Some(Addition::Incomplete);
                continue;
            }
            member.allow_probe();
            let is_new_address = member.actual == Actual::Down && is_address_script(&member.spec);
            member.due = Some(if is_new_address { Due::Start } else { Due::Check });
        }
    }

    /// Marks the selected positions in [`Self::resources`] for a stop, and cancels all other work.
    pub fn stop(&mut self, is_selected: impl Fn(usize) -> bool) {
        self.0.iter_mut().for_each(Member::cancel_preparation);
        for (at, member) in self.0.iter_mut().filter(|m| m.is_managed()).enumerate() {
            member.due = match member.due {
                Some(Due::Stopping) => Some(Due::Stopping),
                _ => (is_selected(at) && member.may_be_up()).then_some(Due::Stop),
            };
        }
    }

    /// The same for a restart, which also starts the services that are interrupted.
    pub fn restart(&mut self, from: usize) {
        self.stop(|at| at >= from);
        for member in self.0.iter_mut().filter(|m| m.is_managed() && !m.may_be_up()) {
            member.due = Some(Due::Start);
        }
    }

    /// Marks the resources that announce an address for another `start`, and the others for a check.
    pub fn reclaim(&mut self) {
        for member in self.0.iter_mut().filter(|m| m.is_in_service()) {
            member.due = Some(if announces(&member.spec) {
                Due::Start
            } else {
                Due::Check
            });
        }
    }

    /// The position in [`Self::resources`] of the resource that has the next job, unless that was last seen running.
    pub fn position_of_lost(&self) -> Option<usize> {
        let at = self.next().filter(|at| self.0[*at].actual != Actual::Up)?;
        Some(self.0[..at].iter().filter(|m| m.is_managed()).count())
    }

    /// Marks an address that has disappeared for a start, and the services that may depend on it for a check.
    pub fn restore(&mut self, address: &str) {
        if let Some(at) = self.0.iter().position(|m| leased_address(&m.spec) == Some(address)) {
            (self.0[at].actual, self.0[at].due) = (Actual::Unknown, Some(Due::Start));
            self.check_services_after(at);
        }
    }

    /// Marks the services that may depend on any address for a check.
    pub fn recheck(&mut self) {
        if let Some(at) = self.0.iter().position(|m| is_address_script(&m.spec)) {
            self.check_services_after(at);
        }
    }

    fn check_services_after(&mut self, at: usize) {
        let is_service = |m: &&mut Member| m.is_in_service() && !is_address_script(&m.spec);
        for member in self.0[at..].iter_mut().filter(is_service) {
            member.due = Some(Due::Check);
        }
    }

    /// Adopts the order of `line`, and marks the first of its resources that has yet to be added. Every member must be
    /// in `line`.
    pub fn extend(&mut self, line: &[ResourceSpec]) {
        let mut old = std::mem::take(&mut self.0);
        let mut first = Some(Due::Check);
        for spec in line {
            let mut member = match old.iter().position(|m| m.spec == *spec) {
                Some(at) => old.remove(at),
                None => Member {
                    addition: Some(Addition::Incomplete),
                    ..Member::new(spec, Actual::Down)
                },
            };
            member.due = member.addition.and_then(|_| first.take());
            if !member.is_managed() {
                member.allow_probe();
            }
            self.0.push(member);
        }
    }

    /// Whether a reload has stopped one of the `listed` services, and has not started it again.
    pub fn has_suspended(&self, listed: &[ResourceSpec]) -> bool {
        let was_stopped = |m: &&Member| match m.addition {
            Some(addition) => addition == Addition::Suspended,
            None => !m.may_be_up() && !m.is_interrupted,
        };
        self.0.iter().filter(was_stopped).any(|m| m.is_service_in(listed))
    }

    /// Ends the stops of a reload. What has been stopped is dropped, except the `listed` services.
    pub fn shrink(&mut self, listed: &[ResourceSpec]) {
        self.0.retain(|m| m.may_be_up() || m.is_service_in(listed));
        for member in &mut self.0 {
            if member.due.take() == Some(Due::Stopping) {
                member.addition = Some(Addition::Incomplete);
            } else if !member.may_be_up() && member.addition.is_none() {
                member.addition = Some(Addition::Suspended);
            }
        }
    }

    /// Whether the next job only asks about something that has been running.
    pub fn is_verifying(&self) -> bool {
        self.next()
            .is_some_and(|at| self.0[at].due == Some(Due::Check) && self.0[at].has_run())
    }

    /// Whether the members have a resource that `line` lacks, or the next job lacks a service that precedes it there.
    pub fn is_outdated(&self, line: &[ResourceSpec]) -> bool {
        let Some((next, _)) = self.next_job() else { return false };
        let mut earlier = line.iter().take_while(|r| *r != next).filter(|r| is_service(r));
        self.resources().any(|r| !line.contains(r)) || earlier.any(|r| !self.added().any(|added| added == r))
    }

    /// Leaves the next start to the reload. A service that has died still needs its stop if the reload drops it.
    pub fn suspend_next(&mut self, listed: &[ResourceSpec]) {
        let Some(at) = self.next() else { return };
        let member = &mut self.0[at];
        member.end_interruption();
        let was_to_start = member.due.take() == Some(Due::Start);
        // The first member names the group, so it always counts as one of its resources.
        if (was_to_start && member.may_be_up()) || (at == 0 && !member.may_be_up()) {
            member.actual = Actual::Tried;
        }
        member.addition = member.addition.or(Some(Addition::Suspended));
        self.relist(listed);
    }

    /// Drops what is waiting for its addition, and is no longer `listed`. A probe may be in progress, and is completed.
    pub fn relist(&mut self, listed: &[ResourceSpec]) {
        self.0.retain_mut(|member| {
            if member.is_managed() || listed.contains(&member.spec) {
                return true;
            }
            member.due = None;
            member.probe == Probe::Due
        });
    }

    pub fn remove(&mut self, resource: &ResourceSpec) {
        self.0.retain(|m| m.spec != *resource);
    }

    /// Cancels all work after a failure. The administrator may start anything now, so a later stop covers everything.
    pub fn abandon(&mut self) {
        self.0.iter_mut().for_each(Member::cancel_preparation);
        for member in self.0.iter_mut().filter(|m| m.is_managed()) {
            member.due = None;
            if member.actual != Actual::Up {
                member.actual = Actual::Unknown;
            }
        }
    }

    fn select(&self, keeps: impl Fn(&Member) -> bool + Clone) -> impl Iterator<Item = &ResourceSpec> + Clone {
        self.0.iter().filter(move |m| keeps(m)).map(|m| &m.spec)
    }

    /// The resources that start and stop with the group.
    pub fn resources(&self) -> impl Iterator<Item = &ResourceSpec> + Clone {
        self.select(Member::is_managed)
    }

    /// The same, without those whose addition is incomplete.
    pub fn added(&self) -> impl Iterator<Item = &ResourceSpec> {
        self.select(|m| m.addition.is_none())
    }

    /// [`Self::resources`] in two lists: those that stay up, and those that are stopped or are going to be.
    pub fn by_fate(&self) -> [Vec<ResourceName>; 2] {
        let stays = |m: &Member| m.may_be_up() && !matches!(m.due, Some(Due::Stop | Due::Stopping));
        let names = |fate| {
            self.select(move |m| m.is_managed() && stays(m) == fate)
                .map(|r| r.name.clone())
        };
        [true, false].map(|fate| names(fate).collect())
    }

    /// The resources that may exist on this machine.
    pub fn maybe_up(&self) -> impl Iterator<Item = &ResourceSpec> {
        self.select(Member::may_be_up)
    }

    /// Those of them that must not disappear, because their stop has not begun.
    pub fn kept(&self) -> impl Iterator<Item = &ResourceSpec> {
        self.select(Member::is_kept)
    }

    /// Those of them whose absence would be a fault, because no script is about to find out.
    pub fn expected(&self) -> impl Iterator<Item = &ResourceSpec> {
        self.select(|m| m.is_kept() && (m.actual == Actual::Up || m.due.is_none()))
    }

    /// The resources that have been running, and are not known to have stopped since.
    pub fn have_run(&self) -> impl Iterator<Item = &ResourceName> {
        self.select(Member::has_run).map(|r| &r.name)
    }

    /// Whether the resource has been running, and its stop has not begun.
    pub fn uses(&self, name: &ResourceName) -> bool {
        self.select(|m| m.has_run() && m.is_kept()).any(|r| r.name == *name)
    }

    pub fn is_up(&self, resource: &ResourceSpec) -> bool {
        self.select(|m| m.actual == Actual::Up).any(|r| r == resource)
    }

    pub fn is_stopping(&self) -> bool {
        self.0.iter().any(|m| m.due == Some(Due::Stopping))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::tests::fixtures::*;

    const LINE: &str = "10.0.0.1 db 10.0.0.2 web";

    fn short(resource: &ResourceSpec) -> String {
        resource.name.as_str().replace("10.0.0.", "ip")
    }

    /// Runs at most `limit` jobs. Every `status` reports a stopped resource, and everything else succeeds.
    fn work(members: &mut Members, limit: usize) -> String {
        let mut jobs = Vec::new();
        while jobs.len() < limit
            && let Some(verb) = members.begin_job()
        {
            jobs.push(format!("{} {}", verb.as_str(), short(members.next_job().unwrap().0)));
            members.end_job(match verb {
                Verb::Status => Finding::NeedsStart,
                Verb::Start => Finding::Running,
                Verb::Stop => Finding::Stopped,
            });
        }
        jobs.join(", ")
    }

    fn running() -> Members {
        let mut members = Members::down(&resources(LINE));
        members.start_all(None);
        work(&mut members, usize::MAX);
        members
    }

    #[test]
    fn marks_become_stops_from_the_right_and_starts_from_the_left() {
        let down = || Members::down(&resources(LINE));
        let inherited = || Members::inherited(&resources("10.0.0.1 db web"));
        type Mark = fn(&mut Members);
        #[rustfmt::skip]
        let table: [(Members, Mark, &str); 10] = [
            (down(),      |m| m.start_all(None),         "start ip1, status db, start db, start ip2, status web, start web"),
            (inherited(), |m| m.start_all(resources("db").first()), "status ip1, start ip1, status web, start web"),
            (down(),      |m| m.stop(|_| true),       ""),
            (inherited(), |m| m.stop(|_| true),       "stop web, stop db, stop ip1"),
            (running(),   |m| m.stop(|at| at >= 2),   "stop web, stop ip2"),
            (running(),   Members::reclaim,              "start ip1, status db, start db, start ip2, status web, start web"),
            (running(),   |m| m.restore("10.0.0.2"),     "start ip2, status web, start web"),
            (running(),   Members::recheck,              "status db, start db, status web, start web"),
            (running(),   |m| m.extend(&resources("10.0.0.1 web a db b 10.0.0.2")), "status a, start a"),
            (down(),      |m| { m.abandon(); m.stop(|_| true) }, "stop web, stop ip2, stop db, stop ip1"),
        ];
        for (row, (mut members, mark, jobs)) in table.into_iter().enumerate() {
            mark(&mut members);
            assert_eq!(work(&mut members, usize::MAX), jobs, "row {row}");
        }
    }

    #[test]
    fn an_interrupted_start_is_undone_from_the_resource_that_it_had_reached() {
        for (jobs, expected, stops) in [
            (0, "", "stop ip1"),
            (1, "ip1", "stop db, stop ip1"),
            (2, "ip1", "stop db, stop ip1"),
            (3, "ip1 db", "stop ip2, stop db, stop ip1"),
        ] {
            let mut members = Members::down(&resources(LINE));
            members.start_all(None);
            work(&mut members, jobs);
            members.begin_job();
            members.stop(|_| true);
            assert_eq!(members.expected().map(short).collect::<Vec<_>>().join(" "), expected);
            assert_eq!(work(&mut members, usize::MAX), stops, "after {jobs} jobs");
        }
    }

    /// The jobs that acquire a line on a node where these resources are running already.
    fn acquisition(line: &str, running: &str) -> String {
        let running = resources(running);
        let mut members = Members::down(&resources(line));
        let mut jobs = Vec::new();
        members.start_all(None);
        while let Some(verb) = members.begin_job() {
            let resource = members.next_job().unwrap().0;
            jobs.push(format!("{} {}", verb.as_str(), short(resource)));
            let finding = match verb {
                Verb::Status if running.contains(resource) => Finding::Running,
                Verb::Status => Finding::Lost,
                Verb::Start => Finding::Running,
                Verb::Stop => Finding::StoppedForRestart,
            };
            if members.is_probing() {
                members.end_probe(finding, finding == Finding::Running);
            } else {
                members.end_job(finding);
            }
            members.prepare_start();
        }
        jobs.join(", ")
    }

    #[test]
    fn clients_cannot_reach_a_service_that_is_running_without_its_storage() {
        #[rustfmt::skip]
        let table = [
            ("10.0.0.1 LVM db",       "db",        "status LVM, status db, stop db, start ip1, start LVM, start db"),
            ("10.0.0.1 LVM db",       "LVM db",    "status LVM, start ip1, status db"),
            ("10.0.0.1 ICP LVM db",   "ICP db",    "status ICP, status LVM, status db, stop db, start ip1, start LVM, start db"),
            ("10.0.0.1 login LVM db", "db",        "status login, status LVM, status db, stop db, start ip1, start login, \
                                                    status LVM, start LVM, start db"),
            ("10.0.0.1 cache db",     "db",        "start ip1, status cache, status db, stop db, start cache, start db"),
        ];
        for (line, running, jobs) in table {
            assert_eq!(acquisition(line, running), jobs, "{line}");
        }
    }

    #[test]
    fn a_stop_that_has_begun_is_finished_first() {
        let mut members = running();
        members.stop(|at| at == 1);
        members.begin_job();
        members.stop(|_| true);
        assert_eq!((members.kept().count(), members.maybe_up().count()), (3, 4));
        assert_eq!(work(&mut members, usize::MAX), "stop db, stop web, stop ip2, stop ip1");
    }

    #[test]
    fn an_interrupted_service_is_started_only_as_an_addition() {
        let (mut members, line) = (running(), resources("10.0.0.1 10.0.0.2 web"));
        members.stop(|at| at % 2 == 1);
        work(&mut members, usize::MAX);
        members.shrink(&line);
        assert!(members.has_suspended(&line));
        members.recheck();
        assert_eq!(
            (work(&mut members, usize::MAX).as_str(), members.resources().count()),
            ("", 2)
        );
        members.extend(&line);
        assert_eq!(work(&mut members, usize::MAX), "status web, start web");
        assert!(!members.has_suspended(&line));
    }
}
