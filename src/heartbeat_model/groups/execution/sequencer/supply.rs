//! Whether the dependencies of a resource are up on this node.
//!
//! A need is waived only by `--force`. During a reload, a resource is not needed before it has replaced its predecessor, nor is
//! a service on the same line that has never started.

use super::{Held, Presence, Sequencer};
use crate::groups::execution::member::{Cause, Task};
use ha_conf::ResourceSpec;
use ha_conf::haresources::Role;

#[derive(Clone, Copy)]
enum Supply<'a> {
    Up(Held<'a>),
    Waived,
    /// A script is due for it, or its line is about to be acquired.
    Coming,
    Missing,
}

impl<'a> Sequencer<'a> {
    /// The storage on which the resource would be started, or else the first dependency that it has to wait for.
    pub(super) fn supplies(&self, user: Held<'a>) -> Result<Vec<Held<'a>>, &'a ResourceSpec> {
        let items = &self.graph.items;
        let mut storage = Vec::new();
        let Some(id) = user.item else { return Ok(storage) };
        let begins_line = user.member.task.and_then(Task::cause) == Some(Cause::Acquire) && !user.member.has_run();
        let is_down = |need: &&usize| matches!(self.supply(id, **need), Supply::Coming | Supply::Missing);
        if begins_line && let Some(need) = items[id].awaits.iter().find(is_down) {
            return Err(&items[*need].resource);
        }
        if !items[id].role.has_dependencies() {
            return Ok(storage);
        }
        if let Some(need) = self.awaited_by_twin(user, id) {
            return Err(&items[need].resource);
        }
        for &twin in items[id].twins.iter().filter(|twin| self.is_started_with(user, **twin)) {
            for &need in &items[twin].needs {
                match self.supply(twin, need) {
                    Supply::Up(held) if held.member.role == Role::Storage => storage.push(held),
                    Supply::Up(_) | Supply::Waived => {}
                    // The failure of one line does not keep a shared resource from serving the others.
                    Supply::Missing if twin != id => {}
                    Supply::Coming | Supply::Missing => return Err(&items[need].resource),
                }
            }
        }
        Ok(storage)
    }

    /// What a shared resource has to wait for on its other lines, even if it is not started for them: a dependency that is
    /// being stopped or restarted, or the first retry of a sibling.
    fn awaited_by_twin(&self, user: Held, id: usize) -> Option<usize> {
        let items = &self.graph.items;
        for &twin in items[id].twins.iter().filter(|twin| **twin != id) {
            let Some(number) = items[twin].line else { continue };
            let is_sibling = self.are_siblings(user.line, number);
            let is_here = self.locate(twin).is_some() || !items[twin].is_listed;
            let is_awaited = |need: &usize| {
                let task = self.locate(*need).and_then(|held| held.member.task);
                let is_restarting = task.is_some_and(|task| task.stops() || task == Task::Start(Cause::Repair));
                let would_stop_it = is_sibling || items[*need].stops_for_all_families(&items[twin]);
                let is_retried = is_sibling && self.lines[number].awaits_retry;
                (is_here && is_restarting && would_stop_it)
                    || (is_retried && !self.twins(*need).any(|held| held.member.is_settled()))
            };
            if let Some(need) = items[twin].needs.iter().copied().find(is_awaited) {
                return Some(need);
            }
        }
        None
    }

    /// Whether the start of a resource also serves this item of it, because its line is a sibling that is wanted here.
    fn is_started_with(&self, user: Held, twin: usize) -> bool {
        let Some(number) = self.graph.items[twin].line else {
            return false;
        };
        let line = &self.lines[number];
        let is_wanted = matches!(line.presence, Presence::Acquiring | Presence::Running) || line.is_expected;
        is_wanted && self.are_siblings(user.line, number)
    }

    fn supply(&self, user: usize, need: usize) -> Supply<'a> {
        let is_changing = |twin: Held| {
            let is_to_start = matches!(
                twin.member.task,
                Some(Task::Start(_) | Task::Repeat(_) | Task::Restart(_))
            );
            is_to_start || !twin.member.is_kept() && twin.member.script.is_some() || self.is_doomed(twin)
        };
        if self.twins(need).any(is_changing) {
            return Supply::Coming;
        }
        let is_up = |twin: &Held| twin.member.is_settled() && self.lines[twin.line].presence != Presence::Leftover;
        if let Some(twin) = self.twins(need).find(is_up) {
            return Supply::Up(twin);
        }
        let held = self.locate(need);
        if held.is_some_and(|held| held.member.task.is_some()) {
            return Supply::Coming;
        }
        if self.is_waived(user, need, held) {
            return Supply::Waived;
        }
        match self.graph.items[need].line {
            Some(line) if self.lines[line].is_expected => Supply::Coming,
            Some(_) | None => Supply::Missing,
        }
    }

    fn is_doomed(&self, held: Held) -> bool {
        held.item.is_some_and(|id| self.is_doomed[id])
    }

    /// `need` is down, and no script is due for it.
    fn is_waived(&self, user: usize, need: usize, held: Option<Held>) -> bool {
        let item = &self.graph.items[need];
        if !item.is_listed && !held.is_some_and(|held| held.member.may_be_up()) {
            return self.graph.items[user].is_listed;
        }
        let (Some(line), Some(user_line)) = (item.line, self.graph.items[user].line) else {
            return false;
        };
        let may_be_storage = item.role == Role::Storage || line != user_line;
        let line = &self.lines[line];
        if (self.is_added)(&item.resource) && self.has_old_dependencies(user) {
            return true;
        }
        let is_added = held.is_some_and(|held| held.member.is_added());
        match line.presence {
            Presence::Absent => !line.is_expected && self.lines[user_line].waived.contains(line.key),
            Presence::Leftover | Presence::Releasing | Presence::Blocked => false,
            Presence::Acquiring | Presence::Running => !may_be_storage && !is_added && !line.is_changing,
        }
    }

    /// Whether the resource still has everything that a reload is waiting to replace. It then follows the old file.
    fn has_old_dependencies(&self, user: usize) -> bool {
        let items = &self.graph.items;
        let relations = items[user].needs.iter().chain(&items[user].awaits);
        let mut old = relations.filter(|need| !items[**need].is_listed).peekable();
        old.peek().is_some() && old.all(|need| self.locate(*need).is_some_and(|held| held.member.is_settled()))
    }
}
