//! Recomputes the priorities and faults of the instances, and moves them into and out of the FAULT state.

use super::running::State;
use super::tracking::{self, Source, Verdict, judge};
use super::{Action, Change, Machine, Role};
use crate::conf::{Group, Tracked};
use ha_base::time::Instant;

impl Machine {
    /// Call this after any input of a priority or a fault has changed.
    pub(super) fn judge_all(&mut self, now: Instant, out: &mut Vec<Action>) {
        for running in &mut self.running {
            running.routine = None;
            running.usual = None;
        }
        self.note_sources(now, out);
        if now < self.begins {
            return;
        }
        let mut open = Vec::new();
        for n in 0..self.running.len() {
            let verdict = self.verdict(n);
            open.push(verdict.open);
            self.record(n, verdict);
        }
        for n in 0..self.running.len() {
            self.update_priority(n, out);
        }
        for n in 0..self.running.len() {
            self.update_state(now, n, &open, out);
        }
    }

    pub(super) fn group_of(&self, n: usize) -> Option<&Group> {
        let name = &self.config.instances[n].name;
        self.config.groups.iter().find(|g| g.members.contains(name))
    }

    fn tracked(&self, n: usize) -> impl Iterator<Item = &Tracked> {
        let of_group = self.group_of(n).map_or(&[][..], |g| &g.tracked);
        tracking::combined(&self.config.instances[n].tracked, of_group)
    }

    fn has_unread_file(&self, n: usize) -> bool {
        let mut sources = self.tracked(n).map(tracking::source);
        sources.any(|source| matches!(source, Source::File(_)) && self.statuses.get(&source).is_none())
    }

    fn verdict(&self, n: usize) -> Verdict {
        let i = &self.config.instances[n];
        let mut verdict = judge(self.tracked(n), &self.statuses);
        let mut of_interfaces = self.interface_faults(n);
        // Avoid duplicates, because `track_interface` may list the same interface.
        of_interfaces.retain(|fault| !verdict.faults.contains(fault));
        verdict.faults.extend(of_interfaces);
        if let Some(vmac) = i.vmac.as_ref().filter(|v| !self.interfaces.contains_key(&v.name)) {
            verdict.faults.push(format!("cannot create interface {}", vmac.name));
        }
        verdict
    }

    fn record(&mut self, n: usize, verdict: Verdict) {
        if verdict.adjustment < self.running[n].adjustment {
            self.end_raises(n);
        }
        let running = &mut self.running[n];
        self.changed |= running.faults != verdict.faults
            || running.failing != verdict.failing
            || running.missing != verdict.missing;
        running.adjustment = verdict.adjustment;
        running.tracked_priority = tracking::priority(&self.config.instances[n], verdict.adjustment);
        running.loss = u8::try_from(verdict.loss).unwrap_or(u8::MAX);
        running.faults = verdict.faults;
        running.failing = verdict.failing;
        running.missing = verdict.missing;
    }

    fn update_priority(&mut self, n: usize, out: &mut Vec<Action>) {
        let priority = self.effective_priority(n);
        let i = &self.config.instances[n];
        let running = &mut self.running[n];
        if priority == running.priority {
            return;
        }
        self.changed = true;
        log::info!(
            "({}) Changing effective priority from {} to {priority}",
            i.name,
            running.priority
        );
        let before = running.skew(i);
        running.priority = priority;
        let after = running.skew(i);
        if let State::Backup { until, .. } = &mut running.state {
            *until = Instant::from_millis((*until + after).as_millis().saturating_sub(before.as_millis() as u64));
        }
        let is_master = matches!(running.state, State::Master { .. });
        let of_group = self.group_of(n).and_then(|g| g.notify.priority_changes);
        let is_wanted = i.notify.priority_changes.or(of_group);
        if is_wanted.unwrap_or(self.config.global.priority_changes) {
            out.push(self.notice(n, Change::Priority { is_master }));
        }
    }

    /// `open` tells for each instance whether it is waiting for a first result.
    fn update_state(&mut self, now: Instant, n: usize, open: &[bool], out: &mut Vec<Action>) {
        let together = self.together(n);
        let fault = together.iter().find_map(|m| self.running[*m].faults.first().cloned());
        let waits = together.iter().any(|m| open[*m]);
        match (self.running[n].state, fault) {
            (State::Fault, Some(_)) => {}
            // The notification includes the priority.
            (State::Waiting, Some(_)) if together.iter().any(|m| self.has_unread_file(*m)) => {}
            (State::Waiting | State::Backup { .. } | State::Master { .. }, Some(why)) => {
                log::info!("({}) Entering FAULT STATE: {why}", self.config.instances[n].name);
                if self.running[n].role() == Some(Role::Master) {
                    self.note_link_loss(now, n);
                }
                self.leave(n, true, out);
                self.running[n].state = State::Fault;
                self.running[n].master = None;
                self.tell(n, Role::Fault, out);
            }
            (State::Waiting, None) if !waits && together.iter().all(|m| self.running[*m].priority == 255) => {
                self.announce_source(n, out);
                self.be_master(now, n, out);
            }
            (State::Waiting | State::Fault, None) if !waits => {
                self.announce_source(n, out);
                self.be_backup(now, n, out);
            }
            (State::Waiting | State::Fault | State::Backup { .. } | State::Master { .. }, None) => {}
        }
    }
}
