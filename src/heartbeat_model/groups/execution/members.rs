//! The resources of a line on this node, and the tasks that the line gives them. A line works through its tasks one at a
//! time: first the stops from right to left, and then everything else from left to right. [`super::sequencer`]
//! decides when, and what has to happen first.

use super::kinds::{announces, is_address_script, leased_address};
use super::member::{Actual, Cause, Fault, Member, Script, Task};
use ha_base::ids::ResourceName;
use ha_base::time::Instant;
use ha_conf::ResourceSpec;
use ha_conf::haresources::Role;

#[derive(Debug)]
pub struct Members {
    all: Vec<Member>,
    /// What the scripts found before this time does not show that storage is up for the line's next start.
    pub doubted_at: Instant,
    /// The services that a reload has stopped in order to give them other arguments, by their new names.
    pub replacements: Vec<ResourceName>,
}

impl Members {
    fn new(resources: &[ResourceSpec], actual: Actual) -> Self {
        Self {
            all: resources.iter().map(|spec| Member::new(spec, actual)).collect(),
            doubted_at: Instant::default(),
            replacements: Vec::new(),
        }
    }

    pub fn down(resources: &[ResourceSpec]) -> Self {
        Self::new(resources, Actual::Down)
    }

    /// The resources that an earlier process held.
    pub fn inherited(resources: &[ResourceSpec]) -> Self {
        Self::new(resources, Actual::Unknown)
    }

    pub fn all(&self) -> &[Member] {
        &self.all
    }

    pub fn at(&mut self, at: usize) -> &mut Member {
        &mut self.all[at]
    }

    pub fn position(&self, name: &ResourceName) -> Option<usize> {
        self.all.iter().position(|member| member.spec.name == *name)
    }

    /// The position of the member whose task is next.
    pub fn next(&self) -> Option<usize> {
        let last_stop = self.all.iter().rposition(|m| m.task.is_some_and(Task::stops));
        last_stop.or_else(|| self.all.iter().position(|m| m.task.is_some()))
    }

    /// The position of the member whose script is in progress.
    pub fn current(&self) -> Option<usize> {
        self.all.iter().position(|member| member.script.is_some())
    }

    pub fn is_stopping(&self) -> bool {
        self.all.iter().any(|member| member.script == Some(Script::Stop))
    }

    pub fn has_task(&self, is_selected: impl Fn(Task) -> bool) -> bool {
        self.all.iter().any(|member| member.task.is_some_and(&is_selected))
    }

    fn managed(&mut self) -> impl Iterator<Item = &mut Member> {
        self.all.iter_mut().filter(|member| member.is_managed())
    }

    /// Plans the start of everything, except what a reload has `failed` on. A new address gets no `status`, because `start`
    /// is harmless on an existing address and every extra script adds downtime.
    pub fn start_all(&mut self, failed: Option<&ResourceSpec>) {
        for member in self.managed() {
            if Some(&member.spec) == failed {
                member.is_added = false;
                continue;
            }
            member.fault = None;
            member.needs_probe = member.role.has_dependencies();
            member.task = Some(if member.script == Some(Script::Stop) {
                Task::Restart(Cause::Acquire)
            } else if !member.may_be_up() && is_address_script(&member.spec) {
                Task::Start(Cause::Acquire)
            } else {
                Task::Check(Cause::Acquire)
            });
        }
    }

    /// Plans the stop of everything that may be up, and cancels all other tasks.
    pub fn stop_all(&mut self) {
        for member in &mut self.all {
            member.needs_probe = false;
            member.task = member.may_be_up().then_some(Task::Stop);
        }
    }

    /// Plans the stop of every service that a probe finds running.
    pub fn stop_if_running(&mut self) {
        for member in self.all.iter_mut().filter(|member| member.role != Role::Address) {
            member.needs_probe = true;
            member.task = Some(Task::Stop);
        }
    }

    /// Plans the stop of the selected resources of `line` if a probe finds them running. They are added where necessary.
    pub fn stop_additions(&mut self, line: &[ResourceSpec], is_selected: impl Fn(&ResourceSpec) -> bool) {
        let mut next = 0;
        for spec in line {
            let mut at = self.position(&spec.name);
            if is_selected(spec) {
                if at.is_none() {
                    self.all.insert(next, Member::addition(spec));
                }
                let member = &mut self.all[*at.get_or_insert(next)];
                member.needs_probe = true;
                member.task = Some(Task::Stop);
            }
            next = at.map_or(next, |at| at + 1);
        }
    }

    /// Plans a restart from this position in [`Self::resources`], or from an earlier resource whose start has failed.
    pub fn restart(&mut self, from: usize) {
        let mut has_begun = false;
        for (at, member) in self.managed().enumerate() {
            has_begun |= at >= from || member.fault == Some(Fault::StartFailed);
            if has_begun {
                member.fault = None;
                member.task = Some(if member.may_be_up() {
                    Task::Restart(Cause::Repair)
                } else {
                    Task::Start(Cause::Repair)
                });
            }
        }
    }

    /// The resources whose start has failed, and those that have been left down since.
    pub fn failed(&self) -> impl Iterator<Item = &ResourceSpec> {
        let has_failure = self.all.iter().any(|member| member.fault == Some(Fault::StartFailed));
        self.select(move |member| has_failure && member.fault.is_some())
    }

    /// Plans another attempt for those resources. It begins with a check, because the administrator may have started them.
    pub fn retry(&mut self) {
        for member in &mut self.all {
            let cause = match member.fault.take() {
                Some(Fault::StartFailed) if member.role == Role::Service => Cause::Retry,
                Some(Fault::StartFailed | Fault::LeftDown) => Cause::Repair,
                None => continue,
            };
            member.needs_probe = member.role.has_dependencies();
            member.task = Some(Task::Check(cause));
        }
    }

    /// Forgets which resources were left down, so that the next check covers them. The administrator may have fixed them.
    pub fn forget_faults(&mut self) {
        for member in &mut self.all {
            if member.fault.take().is_some() {
                member.actual = Actual::Unknown;
            }
        }
    }

    /// Plans another `start` for the resources that announce an address, and a check for the others.
    pub fn reclaim(&mut self) {
        for member in self.all.iter_mut().filter(|member| member.is_in_service()) {
            member.task = Some(if announces(&member.spec) {
                Task::Start(Cause::Reclaim)
            } else {
                Task::Check(Cause::Reclaim)
            });
        }
    }

    /// Plans the start of an address that has disappeared, and a check of the services that may have been lost with it.
    pub fn restore(&mut self, address: &str) {
        if let Some(at) = self.all.iter().position(|m| leased_address(&m.spec) == Some(address)) {
            self.all[at].actual = Actual::Unknown;
            self.all[at].task = Some(Task::Start(Cause::Restore));
            self.check_services_after(at);
        }
    }

    /// Plans a check of the services that may have been lost with any address.
    pub fn recheck(&mut self) {
        if let Some(at) = self.all.iter().position(|m| is_address_script(&m.spec)) {
            self.check_services_after(at);
        }
    }

    fn check_services_after(&mut self, at: usize) {
        for member in &mut self.all[at..] {
            if member.is_in_service() && !is_address_script(&member.spec) {
                member.task = Some(Task::Check(Cause::Recheck));
            }
        }
    }

    pub fn cancel_tasks(&mut self, is_selected: impl Fn(Task) -> bool) {
        for member in &mut self.all {
            member.task.take_if(|task| is_selected(*task));
        }
    }

    /// Cancels all tasks after a failure. The administrator may start anything now, so a later stop covers everything.
    pub fn abandon(&mut self) {
        for member in &mut self.all {
            member.task = None;
            member.script = None;
            member.needs_probe = false;
            if member.is_managed() && member.actual != Actual::Up {
                member.actual = Actual::Unknown;
                member.fault = member.fault.or(Some(Fault::LeftDown));
            }
        }
    }

    /// Cancels all tasks because the stop of one resource has failed. Nothing may be started on that resource.
    pub fn block(&mut self, stuck: usize) {
        for member in &mut self.all {
            member.task = None;
            member.script = None;
            member.needs_probe = false;
        }
        self.all[stuck].fault = Some(Fault::LeftDown);
        self.all[stuck].is_stuck = true;
    }

    pub fn forget_failed_stops(&mut self) {
        self.all.iter_mut().for_each(|member| member.is_stuck = false);
    }

    /// Plans a `start` of the addresses, which adds or announces them.
    pub fn restore_addresses(&mut self) {
        for member in self.managed().filter(|member| is_address_script(&member.spec)) {
            if member.fault.is_none() && member.task.is_none() {
                member.task = Some(Task::Start(Cause::Reclaim));
            }
        }
    }

    pub fn remove_addresses(&mut self) {
        for member in self.managed().filter(|member| is_address_script(&member.spec)) {
            if member.fault.is_none() && member.script.is_none() && member.may_be_up() {
                member.task = Some(Task::Stop);
            }
        }
    }

    pub fn confirm_storage_before(&mut self, at: usize) {
        for member in &mut self.all[..at] {
            if member.role == Role::Storage && member.may_be_up() {
                member.task = Some(Task::Check(Cause::Confirmation));
            }
        }
    }

    pub fn check_one(&mut self, at: usize) {
        let member = &mut self.all[at];
        if member.is_in_service() {
            member.task = Some(Task::Check(Cause::Reclaim));
        }
    }

    /// Plans the stop of the selected positions in [`Self::resources`] for a reload. The `listed` ones are started again.
    pub fn shrink(&mut self, listed: &[ResourceSpec], is_selected: impl Fn(usize) -> bool) {
        for (_, member) in self.managed().enumerate().filter(|(at, _)| is_selected(*at)) {
            if !listed.contains(&member.spec) {
                member.needs_probe = false;
                member.task = member.may_be_up().then_some(Task::Stop);
            } else if member.may_serve() {
                member.interrupt(Some(Cause::Replacement));
            }
        }
        self.drop_unlisted(listed);
    }

    /// Call this when a reload has changed the line. A resource that the previous one is removing has to be added again,
    /// and one that it has stopped for a replacement stays down if it is no longer listed.
    pub fn relist(&mut self, listed: &[ResourceSpec]) {
        for member in &mut self.all {
            if member.task == Some(Task::Stop) && member.fault.is_none() && listed.contains(&member.spec) {
                member.is_added = false;
            }
            let is_waiting = member.task == Some(Task::Start(Cause::Replacement)) && member.script.is_none();
            if is_waiting && !listed.contains(&member.spec) {
                member.task = None;
            }
        }
        self.drop_unlisted(listed);
    }

    /// Drops what is no longer `listed`, is down, and is not going to be started under the old line.
    pub fn drop_unlisted(&mut self, listed: &[ResourceSpec]) {
        self.all.retain(|member| {
            let is_at_work = member.script.is_some() || (member.is_added && member.task.is_some());
            member.may_be_up() || is_at_work || listed.contains(&member.spec)
        });
    }

    /// Adopts the order of `line`, and plans the addition of the first of its resources that is missing. Every member must
    /// be in `line`.
    pub fn extend(&mut self, line: &[ResourceSpec]) {
        let mut old = std::mem::take(&mut self.all);
        let mut first = Some(Task::Check(Cause::Addition));
        for spec in line {
            let mut member = match old.iter().position(|member| member.spec == *spec) {
                Some(at) => old.remove(at),
                None => Member::addition(spec),
            };
            if !member.is_added {
                member.task = first.take();
                member.needs_probe = !member.may_be_up() && member.role.has_dependencies();
            }
            self.all.push(member);
        }
    }

    fn select(&self, keeps: impl Fn(&Member) -> bool + Clone) -> impl Iterator<Item = &ResourceSpec> + Clone {
        self.all.iter().filter(move |m| keeps(m)).map(|m| &m.spec)
    }

    /// The resources that start and stop with the group.
    pub fn resources(&self) -> impl Iterator<Item = &ResourceSpec> + Clone {
        self.select(Member::is_managed)
    }

    /// The same, without those whose addition is incomplete.
    pub fn added(&self) -> impl Iterator<Item = &ResourceSpec> {
        self.select(Member::is_added)
    }

    /// [`Self::resources`] in two lists: those that stay up, and those that are stopped or are going to be.
    pub fn by_fate(&self) -> [Vec<ResourceName>; 2] {
        let stays = |m: &Member| m.may_be_up() && !m.task.is_some_and(Task::stops);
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
        self.select(|m| m.is_kept() && m.fault.is_none() && (m.actual == Actual::Up || m.task.is_none()))
    }

    /// The resources that have been running, and are not known to have stopped since.
    pub fn have_run(&self) -> impl Iterator<Item = &ResourceName> {
        self.select(Member::has_run).map(|r| &r.name)
    }

    /// Whether the resource has been running, and its stop has not begun.
    pub fn uses(&self, name: &ResourceName) -> bool {
        self.select(|m| m.has_run() && m.is_kept()).any(|r| r.name == *name)
    }

    /// The resource, and what it needs on this line.
    pub fn up_to(&self, name: &ResourceName) -> impl Iterator<Item = &Member> {
        let count = self.position(name).map_or(self.all.len(), |at| at + 1);
        self.all[..count].iter().filter(|member| member.role.has_dependencies())
    }
}
