//! Describes the groups to the [`super::execution::sequencer`], carries out its decisions, and passes on the results of the scripts.

use super::execution::member::Script;
use super::execution::scripts::was_kept_from_running;
use super::execution::sequencer::{self, Action, Decisions, Line, Step};
use super::gate::{self, Intent};
use super::manager::Groups;
use super::ownership::failed_stops;
use super::ownership::failover;
use super::ownership::full_disks;
use super::ownership::handover;
use super::selection::needs;
use super::selection::replication::survey::Deferred;
use super::state::group::{Circumstances, Done, Group};
use super::state::obstacle::{Obstacle, Probe};
use ha_base::ids::{JobId, ResourceName};
use ha_base::time::Now;
use ha_conf::ResourceSpec;
use ha_scripts::job::{Exit, Outcome};

impl Groups {
    /// Orders the scripts that are due.
    pub(super) fn run_due_scripts(&mut self) {
        if self.awaits_edit() {
            return;
        }
        if !self.cluster.groups.iter().any(Group::has_work) {
            return self.cluster.groups.iter_mut().for_each(|group| group.wait = None);
        }
        let decisions = self.decide();
        let mut waits = vec![None; self.cluster.groups.len()];
        for (line, wait) in decisions.waits {
            waits[line] = Some(wait);
        }
        for (group, wait) in self.cluster.groups.iter_mut().zip(waits) {
            if group.wait != wait {
                group.wait = wait;
                self.cluster.pace.touch();
            }
        }
        for step in decisions.steps {
            self.take_step(step);
        }
        // A removed group is discarded when it has stopped, which moves a later one.
        for i in (0..self.cluster.groups.len()).rev() {
            let group = &mut self.cluster.groups[i];
            let done = if decisions.released.binary_search(&i).is_ok() {
                Some(group.end_release(self.cluster.scripts.now))
            } else {
                group.end_start(self.cluster.clock.now())
            };
            if let Some(done) = done {
                self.cluster.touch();
                self.goal_reached(i, done, false);
            }
        }
    }

    fn decide(&self) -> Decisions {
        let cluster = &self.cluster;
        let with_strays: Vec<&ResourceName> = self.strays.stopping(cluster).map(Group::key).collect();
        let describe = |group| Line {
            is_expected: self.is_expected(group),
            may_stay: failed_stops::may_stay(cluster, group),
            may_start: group.has_work() && gate::permit(self, group, Intent::Script).is_ok(),
            awaits_retry: group.takes_turns() && needs::delays_shared_service(cluster, group),
            has_stray: group.takes_turns() && with_strays.contains(&group.key()),
            is_in_script: group.is_in_script() || handover::is_pending(cluster, group),
            ..group.as_line()
        };
        let lines: Vec<Line> = cluster.groups.iter().map(describe).collect();
        sequencer::decide(&cluster.graph, &lines, &|resource| {
            self.files.removals.is_added(resource)
        })
    }

    /// Whether this node is about to acquire the group, so that its siblings should wait for it.
    fn is_expected(&self, group: &Group) -> bool {
        if !group.takes_turns() || !(group.is_stopped() || group.is_leftover()) {
            return false;
        }
        let intent = self
            .cluster
            .giver_of(group)
            .map_or(Intent::Orphan, |_| Intent::Handover);
        matches!(
            gate::permit(self, group, intent),
            Ok(_)
                | Err(Obstacle::Unreported(_)
                    | Obstacle::InTransit
                    | Obstacle::SiblingsMoving
                    | Obstacle::Probe(Probe::Needed | Probe::Pending | Probe::FenceFirst))
        )
    }

    fn take_step(&mut self, step: Step) {
        let permit = gate::permit(self, &self.cluster.groups[step.line], Intent::Script).ok();
        self.cluster.groups[step.line].take_step(&mut self.cluster.scripts, step, permit);
        // No result of a script is going to prompt the line's next step.
        if step.action == Action::Leave {
            self.cluster.touch();
            self.cluster.hurry();
        }
    }

    /// Handles the completion of a script.
    pub fn job_ended(&mut self, now: Now, job: JobId, outcome: &Outcome) {
        self.cluster.set_time(now);
        self.cluster.touch();
        if self.strays.job_ended(&mut self.cluster, job, outcome)
            || self.fencing.job_ended(&mut self.cluster, job, outcome)
            || self.surveys.job_ended(&mut self.cluster, job, outcome)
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
        let Some(i) = self.cluster.groups.iter().position(|g| g.waits_for(job)) else {
            log::debug!("job {job}: its result is no longer needed");
            return;
        };
        let group = &self.cluster.groups[i];
        let script = group
            .current()
            .and_then(|member| Some((member.spec.clone(), member.script?)));
        let waits = group.is_restoring() && self.losses.awaits_interface(&self.cluster, &self.cables, group);
        // The search for a target visits the whole family, and only a failure needs it.
        let is_start = matches!(script, Some((_, Script::Start)));
        let has_failed = (is_start && outcome.exit != Exit::Code(0))
            || matches!(outcome.exit, Exit::CannotRun(_))
            || was_kept_from_running(outcome)
            || group.may_have_left_occupant(outcome);
        let failed_start = script.as_ref().filter(|_| is_start && has_failed);
        let full_disk =
            failed_start.and_then(|(resource, _)| full_disks::blamed(&self.cluster, group, resource).cloned());
        let must_stay = full_disk.is_some();
        let circumstances = Circumstances {
            is_alone: waits || must_stay || (has_failed && failover::is_alone(&self.cluster, &self.fencing, group)),
            is_needed: must_stay || (has_failed && needs::is_needed(&self.cluster, i)),
        };
        let mut done = self.cluster.groups[i].job_ended(&mut self.cluster.scripts, outcome, circumstances);
        if let (Some(Done::Limping { why }), Some(disk)) = (&mut done, full_disk) {
            *why = full_disks::explain(&disk, why);
        }
        if let Some((resource, script)) = script {
            full_disks::script_ended(&mut self.cluster, &resource, outcome);
            self.share_result(i, &resource, script);
        }
        if self.is_withdrawn() {
            // A start that was in progress may have added an address.
            self.leases.drop_addresses(&mut self.cluster);
        }
        // No other result is coming that could share an evaluation with this one.
        if !self.cluster.groups.iter().any(Group::is_in_script) {
            self.cluster.hurry();
        }
        if let Some(done) = done {
            self.goal_reached(i, done, waits);
        }
    }

    /// Tells the other lines that have a resource what group `i` has just done with it.
    fn share_result(&mut self, i: usize, resource: &ResourceSpec, script: Script) {
        let cluster = &mut self.cluster;
        let Some(id) = cluster.graph.find(i, &resource.name) else {
            return;
        };
        let now = cluster.clock.now();
        let has_stopped = script == Script::Stop && !cluster.groups[i].may_have(resource);
        let has_started = script == Script::Start && cluster.groups[i].has_settled(resource);
        for twin in cluster.graph.items[id].twins.iter().filter(|twin| **twin != id) {
            let Some(line) = cluster.graph.items[*twin].line else {
                continue;
            };
            if has_stopped {
                cluster.groups[line].note_shared_stop(now, &resource.name);
            } else if has_started {
                cluster.groups[line].note_shared_start(now, &resource.name);
            }
        }
    }
}
