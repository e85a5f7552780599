//! Script completion: the effect on the group, and the choice of its next node.

use super::gate::{self, Intent};
use super::group::{Done, Group};
use super::manager::{Groups, MOVING_FOR, Phase};
use super::place::{self, NextOwner};
use crate::transitions::Kind;
use ha_base::ids::{JobId, NodeName};
use ha_base::time::{Instant, Now};
use ha_scripts::job::Outcome;

impl Groups {
    /// Handles the completion of a script.
    pub fn job_ended(&mut self, now: Now, job: JobId, outcome: &Outcome) {
        self.set_time(now);
        self.touch();
        self.shared.job_ended(job);
        if self.stray_ended(job, outcome) || self.fencing_ended(job, outcome) {
            return;
        }
        let patient = matches!(self.phase, Phase::Stopping);
        let Some(i) = self.groups.iter().position(|g| g.waits_for(job)) else {
            log::debug!("job {job}: its result is no longer needed");
            return;
        };
        let alone = self.is_alone(i);
        let done = self.groups[i].job_ended(&mut self.scripts, outcome, patient, alone);
        if self.is_withdrawn() {
            // A start that was in progress may have added an address.
            self.drop_addresses();
        }
        let Some(done) = done else {
            return self.run_next_script(i);
        };
        if !self.groups.iter().any(Group::is_busy) {
            self.hurry();
        }
        let last = self.groups[i].place.had_by.clone();
        self.note_done(i, &done);
        match done {
            Done::Acquired => self.tickle(i, last.as_ref()),
            Done::Restored => self.address_restored(),
            Done::Released => self.released(i),
            Done::Failed { .. } => {
                self.note_whether_cut_off(i);
                self.failed_with_hb3_peer(i);
                self.pass_on_failed(i);
            }
            Done::Changed => self.files.unsettled = true,
            Done::Restarted | Done::Limping { .. } | Done::Blocked { .. } => {}
        }
        if self.groups[i].removed && self.groups[i].is_stopped() {
            self.forget_removed_group(i);
        }
    }

    pub(super) fn run_next_script(&mut self, i: usize) {
        if self.groups[i].awaits_permit()
            && let Ok(permit) = gate::permit(self, &self.groups[i], Intent::Script)
        {
            self.groups[i].run_next(permit, &mut self.scripts);
        }
    }

    /// Removed groups are at the end of the list, so the listed ones keep their order. A reload can remove a thousand
    /// groups, and rebuilding the index for each of them would delay the heartbeat.
    fn forget_removed_group(&mut self, i: usize) {
        let gone = self.groups.swap_remove(i);
        self.index.remove(gone.key().as_str());
        if let Some(moved) = self.groups.get(i) {
            self.index.insert(moved.key().to_string(), i);
        }
    }

    fn note_done(&mut self, i: usize, done: &Done) {
        let group = &mut self.groups[i];
        match done {
            Done::Limping { why } | Done::Blocked { why } => group.set_trouble(self.clock.wall(), why, false),
            Done::Restarted => drop(group.trouble.take_if(|trouble| !trouble.awaits_check)),
            Done::Acquired => group.trouble = None,
            Done::Released | Done::Failed { .. } | Done::Changed | Done::Restored => {}
        }
        let (bad, text) = match done {
            Done::Acquired => {
                self.counts.acquisitions += 1;
                self.counts.takeovers += u64::from(group.place.had_by.take().is_some());
                (false, format!("is running here, {}", group.last))
            }
            Done::Released => {
                self.counts.releases += 1;
                (false, group.last.clone())
            }
            Done::Failed { why } => {
                self.counts.failures += 1;
                (true, format!("failed here: {why}"))
            }
            Done::Restarted => {
                self.counts.restarts += 1;
                (true, group.last.clone())
            }
            Done::Limping { why } => (true, format!("has failed here, and there is no failover target: {why}")),
            Done::Changed => return,
            Done::Restored => (false, "its address was restored".to_owned()),
            Done::Blocked { why } => (true, format!("is stuck here: {why}")),
        };
        let key = group.key().clone();
        self.note(bad, Kind::Group, &key, text);
    }

    /// Records which node a group was released for.
    fn released(&mut self, i: usize) {
        let until = self.clock.now() + MOVING_FOR;
        let to = match (self.phase, self.groups[i].place.next_owner.take()) {
            (Phase::Stopping, _) | (_, Some(NextOwner::Successor)) => self.successor(i),
            (_, Some(NextOwner::ThisNode)) => Some(self.me.clone()),
            (_, None) => self.moves.taker_of(self.groups[i].key()).cloned(),
        };
        let until_taken = |to: &NodeName| if *to == self.me { Instant::NEVER } else { until };
        self.groups[i].place.moving = to.map(|to| (to.clone(), until_taken(&to)));
        if let Some(asker) = self.groups[i].place.asked_by.take() {
            self.groups[i].place.moving = Some((asker.clone(), until));
            self.answer_ip_request(&asker, i, true);
        }
    }

    /// Names the successor of a group that has failed here. Otherwise the other nodes would wait in case a third node has it.
    fn pass_on_failed(&mut self, i: usize) {
        let key = self.groups[i].key();
        let is_free = !self.peers.values().any(|p| p.holds(key));
        if self.order.len() > 2 && is_free && !self.has_hb3_peer() && !self.is_alone(i) {
            let until = self.clock.now() + MOVING_FOR;
            self.groups[i].place.moving = self.successor(i).map(|to| (to, until));
        }
    }

    /// The node that will start group `i` if we release it.
    fn successor(&self, i: usize) -> Option<NodeName> {
        let group = &self.groups[i];
        let able: Vec<&NodeName> = self
            .order
            .iter()
            .filter(|n| {
                self.peers
                    .get(*n)
                    .is_some_and(|p| p.can_serve() && !p.failed(group.key()) && !self.has_regrouped(p, group))
            })
            .collect();
        place::choose(&group.spec.node, &able).cloned()
    }
}
