//! A group whose stop has failed. It keeps its claim, and retries that stop until it succeeds or
//! [`crate::groups::ownership::failed_stops`] undoes it.

use super::{Done, Group, State};
use crate::groups::execution::clock::Clock;
use crate::groups::execution::member::{Actual, Cause, Member, Script, Task};
use crate::groups::execution::stopping::Stopping;
use crate::groups::state::fitness::Fitness;
use ha_base::ids::ResourceName;
use ha_base::problem::IN_STATE;
use ha_base::time::{Duration, Instant};
use ha_conf::haresources::Role;

/// The pause before a retry doubles from the first of these to the second.
const FIRST_PAUSE: Duration = Duration::from_secs(2);
const LONGEST_PAUSE: Duration = Duration::from_secs(8);
/// After an undone stop, the group stays on this node for a time that doubles in the same way.
const FIRST_STAY: Duration = Duration::from_secs(8);
const LONGEST_STAY: Duration = Duration::from_secs(300);
/// That limit is much longer for the failover of a sibling, because each attempt interrupts a line that is serving.
const LONGEST_STAY_IN_SERVICE: Duration = Duration::from_secs(24 * 3600);
/// It is shorter while a shutdown is waiting.
const LONGEST_STAY_IN_SHUTDOWN: Duration = Duration::from_secs(60);
/// A resource may yet obey a stop that was undone, so it is checked at this interval.
const CHECK_EVERY: Duration = Duration::from_secs(5);

/// Why a group is being released.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Motive {
    /// The clients are probably waiting.
    Fault,
    /// It was working here, but a sibling has failed.
    Sibling,
    /// It was working here, and would only be better placed on another node.
    Preference,
    /// An administrator has asked for the move of a group that was working here.
    Command,
}

impl Motive {
    /// Whether the family can do without the move.
    pub fn is_optional(self) -> bool {
        matches!(self, Self::Preference | Self::Command)
    }
}

/// What follows when the resource has stopped.
#[derive(Debug)]
enum Sequel {
    Release(Option<String>),
    /// The group was being started or repaired.
    Start,
    /// The group was working, and the stop was for a reload or for another line.
    Continue,
}

/// What a blocked group's claim says to another node that has the group too.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Rivalry {
    Keeps,
    Yields,
    /// Nothing is left here that serves, so the other node need not wait.
    HasYielded,
}

#[derive(Debug)]
pub struct Stuck {
    pub resource: ResourceName,
    pub why: String,
    /// An attempt has just failed.
    pub is_fresh: bool,
    pub retry_at: Instant,
    /// Another node claims the family too.
    pub is_rivalled: bool,
    pub rivalry: Rivalry,
    /// A check has found the group's own storage failed, and no `status` has found it running since.
    pub has_bad_storage: bool,
    /// The siblings that stay with the group, and its addresses, have been started again.
    pub has_gathered: bool,
    pub(super) stopping: Stopping,
    pause: Duration,
    sequel: Sequel,
}

impl Stuck {
    pub fn is_release(&self) -> bool {
        matches!(self.sequel, Sequel::Release(_))
    }

    /// Whether the group was being released although it had not failed.
    pub fn was_working(&self) -> bool {
        matches!(self.sequel, Sequel::Release(None))
    }
}

/// The record of a failed stop after which the group was started again.
#[derive(Debug)]
pub struct Undone {
    pub why: String,
    pub at: Instant,
    /// No automatic move of the family begins before this time.
    pub stays_until: Instant,
    /// The line is not interrupted for the failover of a sibling before this time.
    pub spared_until: Instant,
    /// The move is not repeated.
    pub was_optional: bool,
    stay: Duration,
    /// The resource, if its `status` shows whether it is running.
    watched: Option<ResourceName>,
    check_at: Instant,
    /// It has stopped after all, and has been left down.
    has_stopped: bool,
    is_in_shutdown: bool,
}

impl Group {
    pub fn stuck(&self) -> Option<&Stuck> {
        match &self.state {
            State::Blocked(stuck) => Some(stuck),
            _ => None,
        }
    }

    pub fn stuck_mut(&mut self) -> Option<&mut Stuck> {
        match &mut self.state {
            State::Blocked(stuck) => Some(stuck),
            _ => None,
        }
    }

    /// Call this before a release that the group may be able to do without.
    pub fn plan_release(&mut self, motive: Motive) {
        let is_up = self.is_wanted_here() && !self.members.is_stopping();
        let is_working = is_up && self.trouble.is_none() && self.carrier.fitness() == Fitness::Ready;
        self.motive = if is_working { motive } else { Motive::Fault };
        self.stop_times.has_hung &= motive != Motive::Command;
    }

    /// The resource whose stop has failed or is in progress.
    pub fn stopping_member(&self) -> Option<&Member> {
        match self.stuck() {
            Some(stuck) => Some(&self.members.all()[self.members.position(&stuck.resource)?]),
            None => self.current().filter(|member| member.script == Some(Script::Stop)),
        }
    }

    /// Whether the group is being released although it was working, and the clients can reach this node.
    pub fn was_serving(&self) -> bool {
        self.motive != Motive::Fault && self.carrier.fitness() == Fitness::Ready
    }

    /// Whether the group has been working, and is neither being repaired nor released.
    pub fn is_meant_to_keep_running(&self) -> bool {
        match &self.state {
            State::Blocked(stuck) => matches!(stuck.sequel, Sequel::Continue),
            state => matches!(state, State::Running) && self.trouble.is_none(),
        }
    }

    /// Whether clients may still get answers from a service of the group.
    pub fn may_answer(&self) -> bool {
        let mut members = self.members.all().iter();
        members.any(|member| member.role == Role::Service && member.has_run())
    }

    /// The stop of the member `at` has failed. Returns `None` if that was a retry.
    pub(super) fn block(&mut self, now: Instant, at: usize, why: String, is_running: bool) -> Option<Done> {
        let stopping = self.job.take()?.stopping;
        if let Some(stuck) = self.stuck()
            && stuck.resource != self.members.all()[at].spec.name
        {
            log::warn!("group {}: {why}", self.key());
            self.members.block(at);
            return None;
        }
        let is_restoring = |member: &Member| member.task == Some(Task::Start(Cause::Reclaim));
        let was_restoring = self.members.all().iter().any(is_restoring);
        self.members.block(at);
        let member = self.members.at(at);
        if is_running {
            member.actual = Actual::Up;
        } else if member.has_run() {
            member.actual = Actual::Unknown;
        }
        let resource = member.spec.name.clone();
        // A resource whose `status` hangs too is not going to serve here.
        if self.stop_times.has_hung && !is_running {
            self.motive = Motive::Fault;
        }
        let sequel = match &mut self.state {
            State::Blocked(stuck) => {
                stuck.stopping = stopping;
                stuck.pause = (stuck.pause * 2).min(LONGEST_PAUSE);
                stuck.is_fresh = true;
                stuck.has_gathered &= !was_restoring;
                stuck.retry_at = now + stuck.pause;
                return None;
            }
            State::Releasing(release) => Sequel::Release(release.failure.take()),
            State::Running if self.trouble.is_none() => Sequel::Continue,
            State::Stopped | State::Leftover | State::Acquiring | State::Running | State::Restarting => Sequel::Start,
        };
        log::error!(
            target: IN_STATE, "CRIT: group {}: {why}; this node keeps the group so that no other node starts it",
            self.key()
        );
        self.last = format!("blocked: {why}");
        let stuck = Stuck {
            resource,
            why: why.clone(),
            is_fresh: true,
            retry_at: now + FIRST_PAUSE,
            is_rivalled: false,
            rivalry: Rivalry::Keeps,
            has_bad_storage: self.trouble.as_ref().is_some_and(|trouble| trouble.is_in_storage),
            has_gathered: false,
            stopping,
            pause: FIRST_PAUSE,
            sequel,
        };
        self.enter(now, State::Blocked(Box::new(stuck)));
        Some(Done::Blocked { why })
    }

    pub fn restore_addresses(&mut self) {
        self.members.restore_addresses();
    }

    pub fn remove_addresses(&mut self) {
        self.members.remove_addresses();
    }

    /// Plans the next attempt if it is due.
    pub fn retry_stop(&mut self, clock: &Clock) {
        if let Some(stuck) = self.stuck()
            && !self.has_work()
            && clock.has_passed(stuck.retry_at)
            && let Some(at) = self.members.position(&stuck.resource)
        {
            self.members.at(at).task = Some(Task::Stop);
        }
    }

    /// Checks storage that has failed after each attempt, until all of it has been found running.
    pub fn recheck_storage(&mut self) {
        let may_answer = self.may_answer();
        let State::Blocked(stuck) = &mut self.state else { return };
        if !stuck.has_bad_storage || !may_answer {
            return;
        }
        let is_in_use = |member: &&Member| member.role == Role::Storage && member.may_be_up();
        let mut storage = self.members.all().iter().filter(is_in_use);
        if storage.all(|member| member.seen_at() > Some(self.since)) {
            stuck.has_bad_storage = false;
            stuck.has_gathered = false;
        } else if stuck.is_fresh
            && let Some(at) = self.members.position(&stuck.resource)
        {
            self.members.confirm_storage_before(at);
        }
    }

    /// Takes a resource for stopped that has never run.
    pub fn forget_stuck_resource(&mut self) {
        if let Some(stuck) = self.stuck()
            && !self.is_in_script()
            && let Some(at) = self.members.position(&stuck.resource)
        {
            log::warn!(
                "group {}: {} has never run, and has been removed",
                self.key(),
                stuck.resource
            );
            self.members.at(at).actual = Actual::Down;
        }
    }

    /// Continues what the failed stop has interrupted, once the resource is down.
    pub fn unblock_if_stopped(&mut self, now: Instant) {
        if self.is_in_script() || self.stopping_member().is_some_and(Member::may_be_up) {
            return;
        }
        let State::Blocked(stuck) = &mut self.state else { return };
        let sequel = std::mem::replace(&mut stuck.sequel, Sequel::Start);
        let has_yielded = stuck.rivalry == Rivalry::HasYielded;
        self.last = format!("unblocked: {} has stopped", stuck.resource);
        log::info!("group {}: {}", self.key(), self.last);
        self.trouble = None;
        self.members.cancel_tasks(|_| true);
        match sequel {
            Sequel::Release(failure) => {
                self.stop_all(now, failure);
                if let State::Releasing(release) = &mut self.state {
                    release.has_yielded = has_yielded;
                }
            }
            Sequel::Start | Sequel::Continue if self.removed => self.stop_all(now, None),
            Sequel::Start | Sequel::Continue => {
                self.members.drop_unlisted(&self.spec.resources);
                self.start_all(now);
            }
        }
    }

    /// Claims the group again for the rest of a release.
    pub fn end_yielding(&mut self) {
        if let State::Releasing(release) = &mut self.state {
            release.has_yielded = false;
        }
    }

    /// Starts again what has been stopped. Call this between the retries.
    pub fn undo_stop(&mut self, now: Instant, is_leaving: bool) {
        let Some(stuck) = self.stuck() else { return };
        let why = stuck.why.clone();
        let is_watched = |member: &&Member| member.role == Role::Service && member.actual == Actual::Up;
        let watched = self
            .stopping_member()
            .filter(is_watched)
            .map(|member| member.spec.name.clone());
        let was_optional = self.motive.is_optional();
        let longest = if is_leaving {
            LONGEST_STAY_IN_SHUTDOWN
        } else if self.was_serving() {
            LONGEST_STAY_IN_SERVICE
        } else {
            LONGEST_STAY
        };
        log::warn!("group {}: starting it again on this node, because {why}", self.key());
        let earlier = self.undone.as_ref().filter(|_| !was_optional);
        let stay = earlier.map_or(FIRST_STAY, |undone| (undone.stay * 2).min(longest));
        self.last = format!("kept: {why}");
        let outgoing = self.change().outgoing().next().cloned();
        if let Some(resource) = outgoing {
            self.note_failed_removal(now, resource, why.clone());
        }
        self.undone = Some(Undone {
            why,
            at: now,
            stays_until: now + stay.min(LONGEST_STAY),
            spared_until: now + stay,
            was_optional,
            stay,
            watched,
            check_at: now + CHECK_EVERY,
            has_stopped: false,
            is_in_shutdown: is_leaving,
        });
        self.members.cancel_tasks(|_| true);
        self.place.claimed(Some(now));
        self.trouble = None;
        self.start_all(now);
    }

    /// Whether a restart from this resource would only repeat a stop that has just failed.
    pub fn has_just_failed_to_stop(&self, resource: &ResourceName, clock: &Clock) -> bool {
        let undone = self.undone.as_ref().filter(|undone| !undone.was_optional);
        let is_waiting = |undone: &Undone| undone.has_stopped || !clock.has_passed(undone.stays_until);
        undone.is_some_and(|undone| undone.watched.as_ref() == Some(resource) && is_waiting(undone))
    }

    /// Ends the stay on an administrator's command. A service that was left down for the release is started again.
    pub fn clear_undone_stop(&mut self, now: Instant) {
        if self.undone.take().is_some_and(|undone| undone.has_stopped) {
            self.last = "kept: its failed stop was cleared".to_owned();
            self.plan_full_check(now);
        }
    }

    /// The next stop is judged as if it were the first.
    pub fn forget_undone_stop(&mut self) {
        self.undone = None;
        self.stop_times.has_hung = false;
    }

    /// Whether the group is of no use on this node, so that its release is repeated once another node can take it.
    fn has_to_leave(&self) -> bool {
        self.undone.as_ref().is_some_and(|undone| undone.is_in_shutdown) || self.carrier.fitness() == Fitness::Dark
    }

    /// Plans the check of a service whose stop was undone, if it is due. If the service has stopped after all, it is
    /// started again, unless the group has to leave.
    pub fn watch_undone_stop(&mut self, clock: &Clock) {
        let may_check = self.is_idle() && !self.is_paused;
        let has_to_leave = self.has_to_leave();
        let Some(undone) = &mut self.undone else { return };
        if undone.has_stopped {
            if !has_to_leave {
                undone.has_stopped = false;
                undone.why = "its last stop took effect only after it had failed".to_owned();
                self.last = format!("kept: {}", undone.why);
                self.plan_full_check(clock.now());
            }
        } else if !may_check {
            undone.check_at = clock.now() + CHECK_EVERY;
        } else if clock.has_passed(undone.check_at)
            && let Some(at) = undone.watched.as_ref().and_then(|name| self.members.position(name))
        {
            undone.check_at = clock.now() + CHECK_EVERY;
            // If the service has ended, it may have lost its storage.
            self.members.doubted_at = clock.now();
            self.members.check_one(at);
        }
    }

    /// A `status` has found this resource stopped. Returns true if that is what a release has been waiting for.
    pub(super) fn accept_late_stop(&mut self, now: Instant, at: usize) -> bool {
        let has_to_leave = self.has_to_leave();
        let resource = &self.members.all()[at].spec.name;
        let is_awaited = |undone: &&mut Undone| has_to_leave && undone.watched.as_ref() == Some(resource);
        let Some(undone) = self.undone.as_mut().filter(is_awaited) else {
            return false;
        };
        log::info!("group {}: {resource} has stopped after all", self.spec.key());
        undone.why = format!("{resource} has stopped late, and stays down because the group has to leave");
        self.last = format!("kept: {}", undone.why);
        undone.has_stopped = true;
        undone.stays_until = now;
        true
    }
}
