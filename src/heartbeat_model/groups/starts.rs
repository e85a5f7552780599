//! Starts groups, and runs their scripts. [`super::placement`] says where, and [`super::gate`] says when.

use super::cluster::{Cluster, Phase};
use super::contact::CutOff;
use super::gate::{self, Intent, Obstacle, Permit};
use super::group::{Done, Group, is_service};
use super::hb3::Ability;
use super::manager::Groups;
use super::moves::Moves;
use super::orphans::{LEFT_RUNNING, why_orphan};
use super::replication::survey::Deferred;
use super::scripts::was_kept_from_running;
use super::turns::{self, Ordering, Turns};
use super::{ended, failover, maintenance, placement, reload, repair, siblings, storage};
use ha_base::ids::JobId;
use ha_base::time::Now;
use ha_scripts::job::{Exit, Outcome, Verb};

/// The number of lines whose services are probed at the same time.
const MAX_PROBES: usize = 8;

fn acquire(cluster: &mut Cluster, moves: &Moves, i: usize, permit: Permit, why: &str) {
    siblings::prepare_arrival(cluster, i);
    failover::note_old_failure(cluster, i);
    let group = &mut cluster.groups[i];
    let previous = group.place.server.as_ref().and_then(|node| cluster.peers.get(node));
    group.place.is_failover = previous.is_some_and(|p| !p.leaving && moves.partner() != Some(&p.name));
    if group.has_failed() || cluster.peers.values().any(|p| p.failure(group.key()).is_some()) {
        group.failures.count_retry(cluster.clock.now());
    }
    group.acquire(permit, &mut cluster.scripts, why);
}

impl Groups {
    /// False while this node is isolated, or another one has to be fenced first.
    fn may_take_over(&self) -> bool {
        self.fencing.obstacle(&self.cluster).is_none() && self.contact.isolation().is_none()
    }

    /// Takes the next steps of a reload, and holds back the groups that must not be started yet.
    pub(super) fn apply_file(&mut self) {
        if !self.files.is_unsettled() {
            return;
        }
        self.files.update_layout(&mut self.cluster);
        maintenance::pass_on_pauses(&mut self.cluster);
        reload::release_removed_followers(&mut self.cluster);
        let confirmed = self.files.unconfirmed_peers(&self.cluster).next().is_none();
        // Nothing is stopped for a replacement that could not be started.
        let is_due = confirmed && (self.may_take_over() || !reload::has_additions(&self.cluster));
        for i in 0..self.cluster.groups.len() {
            let group = &self.cluster.groups[i];
            if group.is_leftover() && group.change().outgoing().next().is_some() {
                self.cluster.groups[i].release(&mut self.cluster.scripts, "its line has changed");
            } else if group.is_stopped() || group.is_leftover() {
                let obstacle = self.files.obstacle(&self.cluster, group, group.resources());
                reload::hold_back(&mut self.cluster, i, obstacle);
            } else if is_due && group.removed {
                reload::release_removed(&mut self.cluster, &self.files, i);
            } else if is_due && reload::is_changeable(&self.cluster, &self.moves, i) {
                let permit = gate::permit(self, &self.cluster.groups[i], Intent::Extend);
                reload::change(&mut self.cluster, &self.files, i, permit);
            }
            self.cluster.groups[i].edited &= !confirmed;
        }
        self.files.review(&self.cluster, confirmed);
    }

    /// Starts the groups that were released for this node, and the unowned groups for which it is the first candidate.
    pub(super) fn start_groups(&mut self) {
        if !self.may_take_over() {
            self.inquiries.forget();
        }
        failover::follow_failures(&mut self.cluster, &self.fencing, &self.moves);
        storage::end_waivers(&mut self.cluster, &self.moves);
        siblings::note_missing_lines(&mut self.cluster);
        placement::decide(&mut self.cluster, &self.files);
        for i in 0..self.cluster.groups.len() {
            let group = &self.cluster.groups[i];
            if !(group.is_stopped() || group.is_leftover()) || group.removed {
                continue;
            }
            match self.cluster.giver_of(group).cloned() {
                None => self.start_orphan(i),
                Some(giver) => {
                    if let Ok(permit) = gate::permit(self, group, Intent::Handover) {
                        let why = format!("node {giver} is handing it over");
                        self.cluster.groups[i].place.had_by = Some(giver);
                        acquire(&mut self.cluster, &self.moves, i, permit, &why);
                    }
                }
            }
        }
        storage::release_stranded_lines(&mut self.cluster);
        self.inquiries.put_question(&mut self.cluster);
    }

    fn start_orphan(&mut self, i: usize) {
        let group = &self.cluster.groups[i];
        match gate::permit(self, group, Intent::Orphan) {
            // A peer that cannot read our claims may be starting the group at this moment.
            Ok(_) | Err(Obstacle::Probe(_)) if group.is_leftover() && !self.cluster.takers_can(Ability::ReadClaims) => {
                self.cluster.groups[i].release(&mut self.cluster.scripts, LEFT_RUNNING);
            }
            Ok(permit) => {
                let why = why_orphan(&self.cluster, group);
                let in_use = self.inquiries.end(&mut self.cluster, i);
                self.counts.answered_takeovers += u64::from(!in_use.is_empty());
                self.duplicates.suspect(self.cluster.clock.now(), &in_use);
                if !siblings::leave_to_host(&mut self.cluster, i) {
                    acquire(&mut self.cluster, &self.moves, i, permit, &why);
                }
            }
            Err(Obstacle::Probe(probe)) => self.inquiries.pursue(&mut self.cluster, &mut self.fencing, i, probe),
            Err(cause @ Obstacle::CutOff(CutOff::NoPing | CutOff::NoCarrier)) => {
                self.inquiries.not_taken(&mut self.cluster, i, cause);
            }
            // A lost node that held nothing is fenced only once a group has no owner.
            Err(Obstacle::Unfenced(_)) if group.place.is_reserved_for(&self.cluster.me) => {
                self.cluster.groups[i].place.moving = None;
            }
            Err(_) => {}
        }
    }

    /// Orders the scripts that have been waiting for their turn or for the gate.
    pub(super) fn run_due_scripts(&mut self) {
        storage::confirm(&mut self.cluster, &self.files);
        if self.cluster.groups.iter().any(Group::awaits_turn) {
            self.take_turns();
        }
        (0..self.cluster.groups.len()).for_each(|i| self.run_next_script(i));
    }

    /// The old line stays in force while the new one conflicts with the file of another node. That is unsafe if its
    /// services were stopped for one that is moving into it from another line.
    fn skip_outdated_starts(&mut self, i: usize) {
        let group = &self.cluster.groups[i];
        if !group.has_outdated_start() {
            return;
        }
        let obstacle = self.files.obstacle(&self.cluster, group, group.change().incoming());
        let is_moving_in = |resource| is_service(resource) && !self.files.is_added(resource);
        let needs_new_line = group.is_making_way() && group.change().incoming().any(is_moving_in);
        if matches!(obstacle, Some(Obstacle::FileConflict(_))) && !needs_new_line {
            return;
        }
        self.cluster.touch();
        if let Some(done) = self.cluster.groups[i].skip_outdated_starts(&mut self.cluster.scripts) {
            self.goal_reached(i, done, false);
        }
    }

    fn take_turns(&mut self) {
        if self.files.is_unsettled() {
            (0..self.cluster.groups.len()).for_each(|i| self.skip_outdated_starts(i));
        }
        self.cluster.groups.iter_mut().for_each(Group::keep_paused_storage);
        let turns = Turns::of(self);
        turns.clear_the_way(self);
        let mut ready = Vec::new();
        let mut probes = self
            .cluster
            .groups
            .iter()
            .filter(|group| group.is_probing() && !group.awaits_turn())
            .count();
        for (i, group) in self.cluster.groups.iter().enumerate() {
            if group.is_probing() && probes >= MAX_PROBES {
                continue;
            }
            let needs_permit = matches!(group.next_verb(), Some(Verb::Start | Verb::Status));
            if group.awaits_turn()
                && turns.allow(group)
                && (!needs_permit || gate::permit(self, group, Intent::Script).is_ok())
            {
                probes += usize::from(group.is_probing());
                ready.push(i);
            }
        }
        // A removed group is discarded when it has stopped, which moves a later one.
        for i in ready.into_iter().rev() {
            if let Some(done) = self.cluster.groups[i].take_turn(&mut self.cluster.scripts) {
                self.cluster.touch();
                self.goal_reached(i, done, false);
            }
        }
    }

    fn run_next_script(&mut self, i: usize) {
        if self.cluster.groups[i].awaits_permit()
            && let Ok(permit) = gate::permit(self, &self.cluster.groups[i], Intent::Script)
        {
            self.cluster.groups[i].run_next(permit, &mut self.cluster.scripts);
        }
    }

    /// Handles the completion of a script.
    pub fn job_ended(&mut self, now: Now, job: JobId, outcome: &Outcome) {
        self.cluster.set_time(now);
        self.cluster.touch();
        self.shared.job_ended(job);
        if self.strays.job_ended(&mut self.cluster, job, outcome)
            || self.fencing.job_ended(&mut self.cluster, job, outcome)
            || self.surveys.job_ended(&mut self.cluster, job, outcome)
            || (self.cluster.groups.iter_mut()).any(|group| group.blocked_check_ended(now.mono, job, outcome))
        {
            return;
        }
        if self
            .cluster
            .groups
            .iter()
            .any(|group| !group.family_disks.is_empty() && group.waits_for(job) && group.changes_drbd_role())
        {
            self.surveys
                .defer(&self.cluster, Deferred::Result(job, outcome.clone()));
        } else {
            self.script_ended(job, outcome);
        }
    }

    pub(super) fn script_ended(&mut self, job: JobId, outcome: &Outcome) {
        self.cluster.groups.iter_mut().for_each(Group::note_master_is_back);
        let patient = matches!(self.cluster.phase, Phase::Stopping);
        let Some(i) = self.cluster.groups.iter().position(|g| g.waits_for(job)) else {
            log::debug!("job {job}: its result is no longer needed");
            return;
        };
        let group = &self.cluster.groups[i];
        let waits = group.is_restoring() && self.losses.awaits_interface(&self.cluster, &self.cables, group);
        // The search for a target visits the whole family, and only a failure needs it.
        let is_start = group.next_verb() == Some(Verb::Start);
        let has_failed = (is_start && outcome.exit != Exit::Code(0)) || was_kept_from_running(outcome);
        let alone = waits || (has_failed && failover::is_alone(&self.cluster, &self.fencing, group));
        let done = self.cluster.groups[i].job_ended(&mut self.cluster.scripts, outcome, patient, alone);
        if self.is_withdrawn() {
            // A start that was in progress may have added an address.
            self.leases.drop_addresses(&mut self.cluster);
        }
        if self.cluster.groups[i].ordering == Ordering::WithAll {
            self.cluster.hurry();
        }
        match done {
            Some(done) => self.goal_reached(i, done, waits),
            None => self.run_next_script(i),
        }
    }

    /// `waits` means that the interface of an address is missing, and is being waited for.
    fn goal_reached(&mut self, i: usize, done: Done, waits: bool) {
        if !self.cluster.groups.iter().any(Group::is_busy) {
            self.cluster.hurry();
        }
        let last = self.cluster.groups[i].place.had_by.clone();
        ended::record(&mut self.cluster, &mut self.counts, i, &done);
        match done {
            Done::Acquired => {
                self.connections.tickle(&mut self.cluster, i, last.as_ref());
                siblings::retry_later_lines(&mut self.cluster, i);
            }
            Done::Restored => {
                self.counts.addresses_restored += 1;
                self.losses.restored(&self.cluster.groups[i]);
            }
            Done::NotRestored { address, why } => {
                if self.losses.not_restored(self.cluster.clock.now(), address) {
                    log::error!(
                        "group {}: {why}; trying to restore the address every second",
                        self.cluster.groups[i].key()
                    );
                }
                if !waits {
                    failover::seek_target(&mut self.cluster, i);
                }
            }
            Done::Released => {
                let say = ended::released(&mut self.cluster, &self.moves, i);
                self.say(say);
            }
            Done::Failed { .. } => {
                ended::date_failure(&mut self.cluster, i);
                repair::note_whether_cut_off(&mut self.cluster, i);
                self.moves.offer_failed(&mut self.cluster, i);
                ended::pass_on_failed(&mut self.cluster, &self.fencing, i);
            }
            Done::Changed => self.files.unsettle(),
            Done::Limping { .. } => failover::seek_target(&mut self.cluster, i),
            Done::Blocked { .. } => turns::stay_with(&mut self.cluster, i),
            Done::Restarted => {}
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
}
