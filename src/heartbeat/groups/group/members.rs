//! The resources of a group on this node: what is known about each, and which script it needs next.
//!
//! A goal marks the members that it concerns. [`Members::next_job`] turns the marks into scripts, one at a time: first
//! the stops from right to left, and then everything else from left to right.

use super::{is_address_script, leased_address};
use ha_base::ids::ResourceName;
use ha_conf::ResourceSpec;
use ha_scripts::job::Verb;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Actual {
    /// This node has not begun to start it, or has stopped it.
    Down,
    /// It was stopped only because a reload removed a resource that precedes it.
    Interrupted,
    /// It may have been started, but has not been seen running.
    Tried,
    /// It was running, and may still be.
    Unknown,
    Up,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Due {
    /// `status`, which shows whether a start is needed.
    Check,
    Start,
    Stop,
    /// Its stop has begun, and precedes every other script.
    Stopping,
}

#[derive(Debug)]
struct Member {
    spec: ResourceSpec,
    actual: Actual,
    due: Option<Due>,
}

impl Member {
    fn may_be_up(&self) -> bool {
        !matches!(self.actual, Actual::Down | Actual::Interrupted)
    }

    fn has_run(&self) -> bool {
        matches!(self.actual, Actual::Unknown | Actual::Up)
    }

    fn is_service_in(&self, line: &[ResourceSpec]) -> bool {
        self.spec.address().is_none() && line.contains(&self.spec)
    }

    fn is_kept(&self) -> bool {
        self.may_be_up() && self.due != Some(Due::Stopping)
    }

    fn is_in_use(&self) -> bool {
        self.is_kept() && (self.actual == Actual::Up || self.due.is_none())
    }
}

/// What the scripts of the next job have shown.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Finding {
    Running,
    NeedsStart,
    Stopped,
    /// The resource is stopped, and is to be started again.
    StoppedForRestart,
    /// Nothing is known, and the resource is left as it is.
    Nothing,
    /// No script could be run, so nothing was started.
    NeverBegun,
}

#[derive(Debug)]
pub struct Members(Vec<Member>);

impl Members {
    pub fn down(resources: &[ResourceSpec]) -> Self {
        Self::all(resources, Actual::Down)
    }

    /// The resources that an earlier process held.
    pub fn inherited(resources: &[ResourceSpec]) -> Self {
        Self::all(resources, Actual::Unknown)
    }

    fn all(resources: &[ResourceSpec], actual: Actual) -> Self {
        let member = |spec: &ResourceSpec| Member {
            spec: spec.clone(),
            actual,
            due: None,
        };
        Self(resources.iter().map(member).collect())
    }

    fn next(&self) -> Option<usize> {
        let last = |due| self.0.iter().rposition(|m| m.due == Some(due));
        let first = || self.0.iter().position(|m| m.due.is_some());
        last(Due::Stopping).or_else(|| last(Due::Stop)).or_else(first)
    }

    pub fn next_job(&self) -> Option<(&ResourceSpec, Verb)> {
        let member = &self.0[self.next()?];
        let verb = match member.due? {
            Due::Check => Verb::Status,
            Due::Start => Verb::Start,
            Due::Stop | Due::Stopping => Verb::Stop,
        };
        Some((&member.spec, verb))
    }

    /// Begins the next job. From now on, its resource has to be stopped with the group.
    pub fn begin_job(&mut self) -> Option<Verb> {
        let at = self.next()?;
        let member = &mut self.0[at];
        if member.due == Some(Due::Stop) {
            member.due = Some(Due::Stopping);
        } else if !member.may_be_up() {
            member.actual = Actual::Tried;
        }
        self.next_job().map(|(_, verb)| verb)
    }

    pub fn end_job(&mut self, finding: Finding) {
        let Some(at) = self.next() else { return };
        let member = &mut self.0[at];
        (member.actual, member.due) = match finding {
            Finding::Running => (Actual::Up, None),
            Finding::NeedsStart => (member.actual, Some(Due::Start)),
            Finding::Stopped => (Actual::Down, None),
            Finding::StoppedForRestart => (Actual::Down, Some(Due::Start)),
            Finding::NeverBegun if !member.has_run() => (Actual::Down, None),
            Finding::NeverBegun | Finding::Nothing => (member.actual, None),
        };
    }

    /// Marks everything for a start, except `skipped`. A new address gets no `status`, because `start` is harmless on an
    /// existing address and every extra script adds downtime.
    pub fn start_all(&mut self, skipped: Option<&ResourceSpec>) {
        for member in self.0.iter_mut().filter(|m| Some(&m.spec) != skipped) {
            let is_new_address = member.actual == Actual::Down && is_address_script(&member.spec);
            member.due = Some(if is_new_address { Due::Start } else { Due::Check });
        }
    }

    /// Marks the selected resources for a stop, and cancels all other work. The selector gets the position in
    /// [`Self::resources`].
    pub fn stop(&mut self, mut selects: impl FnMut(usize, &ResourceSpec) -> bool) {
        let members = self.0.iter_mut().filter(|m| m.actual != Actual::Interrupted);
        for (at, member) in members.enumerate() {
            let is_selected = selects(at, &member.spec);
            member.due = match member.due {
                Some(Due::Stopping) => Some(Due::Stopping),
                _ => (is_selected && member.may_be_up()).then_some(Due::Stop),
            };
        }
    }

    /// Marks the addresses for another `start`, which announces them.
    pub fn announce(&mut self) {
        for member in self
            .0
            .iter_mut()
            .filter(|m| m.may_be_up() && is_address_script(&m.spec))
        {
            member.due = Some(Due::Start);
        }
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
        let is_service = |m: &&mut Member| m.may_be_up() && !is_address_script(&m.spec);
        for member in self.0[at..].iter_mut().filter(is_service) {
            member.due = Some(Due::Check);
        }
    }

    /// Adopts the order of `line`, and marks the first of its resources that is missing here for a start. Every member
    /// must be in `line`.
    pub fn extend(&mut self, line: &[ResourceSpec]) {
        let old = std::mem::take(&mut self.0);
        let mut first = Some(Due::Check);
        for spec in line {
            let (actual, due) = match old.iter().find(|m| m.spec == *spec).map(|m| m.actual) {
                None if first.is_none() => continue,
                None => (Actual::Down, first.take()),
                Some(Actual::Interrupted) => (Actual::Interrupted, first.take()),
                Some(actual) => (actual, None),
            };
            let spec = spec.clone();
            self.0.push(Member { spec, actual, due });
        }
    }

    /// Whether one of the `listed` services has been stopped.
    pub fn interrupts(&self, listed: &[ResourceSpec]) -> bool {
        self.0.iter().any(|m| !m.may_be_up() && m.is_service_in(listed))
    }

    /// Cancels all work, and drops the resources that have been stopped unless they are `listed` services.
    pub fn shrink(&mut self, listed: &[ResourceSpec]) {
        self.0.retain(|m| m.may_be_up() || m.is_service_in(listed));
        for member in &mut self.0 {
            member.due = None;
            if !member.may_be_up() {
                member.actual = Actual::Interrupted;
            }
        }
    }

    /// Drops the interrupted resources that are no longer `listed`.
    pub fn relist(&mut self, listed: &[ResourceSpec]) {
        (self.0).retain(|m| m.actual != Actual::Interrupted || listed.contains(&m.spec));
    }

    pub fn remove(&mut self, resource: &ResourceSpec) {
        self.0.retain(|m| m.spec != *resource);
    }

    /// Cancels all work after a failure. The administrator may start anything now, so a later stop covers everything.
    pub fn abandon(&mut self) {
        for member in &mut self.0 {
            member.due = None;
            if member.actual == Actual::Down {
                member.actual = Actual::Tried;
            }
        }
    }

    fn select(&self, keeps: fn(&Member) -> bool) -> impl Iterator<Item = &ResourceSpec> + Clone {
        self.0.iter().filter(move |m| keeps(m)).map(|m| &m.spec)
    }

    /// The resources that start and stop with the group.
    pub fn resources(&self) -> impl Iterator<Item = &ResourceSpec> + Clone {
        self.select(|m| m.actual != Actual::Interrupted)
    }

    pub fn maybe_up(&self) -> impl Iterator<Item = &ResourceSpec> {
        self.select(Member::may_be_up)
    }

    /// The resources that may be up, and whose stop has not begun.
    pub fn kept(&self) -> impl Iterator<Item = &ResourceSpec> {
        self.select(Member::is_kept)
    }

    /// The same, without those that are waiting for a script and have not been seen running.
    pub fn in_use(&self) -> impl Iterator<Item = &ResourceSpec> {
        self.select(Member::is_in_use)
    }

    /// The resources that no stop has been planned for.
    pub fn staying(&self) -> impl Iterator<Item = &ResourceSpec> + Clone {
        self.select(|m| m.may_be_up() && !matches!(m.due, Some(Due::Stop | Due::Stopping)))
    }

    /// Whether the resource has been running, and is not known to have stopped since.
    pub fn has_run(&self, name: &ResourceName) -> bool {
        self.select(Member::has_run).any(|r| r.name == *name)
    }

    pub fn any_has_run(&self) -> bool {
        self.0.iter().any(Member::has_run)
    }

    pub fn is_stopping(&self) -> bool {
        self.0.iter().any(|m| m.due == Some(Due::Stopping))
    }
}
