//! Script completion: the effect on the group, and the choice of its next node.

use super::candidates;
use super::cluster::Phase;
use super::gate::{self, Intent};
use super::group::{Done, Group};
use super::hb3::Ability;
use super::health::Trouble;
use super::manager::{Groups, MOVING_FOR};
use super::place::NextOwner;
use super::repair;
use crate::transitions::Kind;
use ha_base::ids::{JobId, NodeName};
use ha_base::time::{Instant, Now};
use ha_scripts::job::Outcome;

impl Groups {
    /// Handles the completion of a script.
    pub fn job_ended(&mut self, now: Now, job: JobId, outcome: &Outcome) {
        self.cluster.set_time(now);
        self.cluster.touch();
        self.shared.job_ended(job);
        if self.strays.job_ended(&mut self.cluster, job, outcome)
            || self.fencing.job_ended(&mut self.cluster, job, outcome)
        {
            return;
        }
        let patient = matches!(self.cluster.phase, Phase::Stopping);
        let Some(i) = self.cluster.groups.iter().position(|g| g.waits_for(job)) else {
            log::debug!("job {job}: its result is no longer needed");
            return;
        };
        let alone = candidates::is_alone(&self.cluster, &self.fencing, &self.cluster.groups[i]);
        let done = self.cluster.groups[i].job_ended(&mut self.cluster.scripts, outcome, patient, alone);
        if self.is_withdrawn() {
            // A start that was in progress may have added an address.
            self.leases.drop_addresses(&mut self.cluster);
        }
        let Some(done) = done else {
            return self.run_next_script(i);
        };
        if !self.cluster.groups.iter().any(Group::is_busy) {
            self.cluster.hurry();
        }
        let last = self.cluster.groups[i].place.had_by.clone();
        self.note_done(i, &done);
        match done {
            Done::Acquired => self.connections.tickle(&mut self.cluster, i, last.as_ref()),
            Done::Restored => self.counts.addresses_restored += 1,
            Done::Released => self.released(i),
            Done::Failed { .. } => {
                repair::note_whether_cut_off(&mut self.cluster, i);
                self.moves.offer_failed(&mut self.cluster, i);
                self.pass_on_failed(i);
            }
            Done::Changed => self.files.unsettle(),
            Done::Restarted | Done::Limping { .. } | Done::Blocked { .. } => {}
        }
        if self.cluster.groups[i].removed && self.cluster.groups[i].is_stopped() {
            self.cluster.forget_removed_group(i);
        }
    }

    /// Delays or skips the ordered scripts of shared resources. Returns true if it skipped one, which advances its group.
    pub(super) fn order_shared_scripts(&mut self) -> bool {
        let mut skipped = false;
        for (job, command) in self.shared.intercept(&mut self.cluster) {
            if let Some(outcome) = self.shared.admit(&mut self.cluster, job, command) {
                self.job_ended(self.cluster.scripts.now, job, &outcome);
                skipped = true;
            }
        }
        skipped
    }

    pub(super) fn run_next_script(&mut self, i: usize) {
        if self.cluster.groups[i].awaits_permit()
            && let Ok(permit) = gate::permit(self, &self.cluster.groups[i], Intent::Script)
        {
            self.cluster.groups[i].run_next(permit, &mut self.cluster.scripts);
        }
    }

    fn note_done(&mut self, i: usize, done: &Done) {
        let group = &mut self.cluster.groups[i];
        match done {
            Done::Limping { why } | Done::Blocked { why } => {
                Trouble::report(&mut group.trouble, self.cluster.clock.wall(), why, false)
            }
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
        self.cluster.note(bad, Kind::Group, &key, text);
    }

    /// Records which node a group was released for.
    fn released(&mut self, i: usize) {
        let until = self.cluster.clock.now() + MOVING_FOR;
        let to = match (self.cluster.phase, self.cluster.groups[i].place.next_owner.take()) {
            (Phase::Stopping, _) | (_, Some(NextOwner::Successor)) => {
                candidates::successor(&self.cluster, &self.cluster.groups[i]).map(|p| p.name.clone())
            }
            (_, Some(NextOwner::ThisNode)) => Some(self.cluster.me.clone()),
            (_, None) => self.moves.taker_of(self.cluster.groups[i].key()).cloned(),
        };
        let until_taken = |to: &NodeName| if *to == self.cluster.me { Instant::NEVER } else { until };
        self.cluster.groups[i].place.moving = to.map(|to| (to.clone(), until_taken(&to)));
        if let Some(asker) = self.cluster.groups[i].place.asked_by.take() {
            self.cluster.groups[i].place.moving = Some((asker.clone(), until));
            self.say(super::legacy::reply(&self.cluster.groups[i], &asker, true));
        }
    }

    /// Names the successor of a group that has failed here. Otherwise the other nodes would wait in case a third node has it.
    fn pass_on_failed(&mut self, i: usize) {
        let key = self.cluster.groups[i].key();
        let is_free = !self.cluster.peers.values().any(|p| p.holds(key));
        if self.cluster.order.len() > 2
            && is_free
            && self.cluster.all_can(Ability::ReadClaims)
            && !candidates::is_alone(&self.cluster, &self.fencing, &self.cluster.groups[i])
        {
            let until = self.cluster.clock.now() + MOVING_FOR;
            self.cluster.groups[i].place.moving = candidates::successor(&self.cluster, &self.cluster.groups[i])
                .map(|p| p.name.clone())
                .map(|to| (to, until));
        }
    }
}
