//! Follows a run for the checks of progress and harm. It draws no random numbers and schedules no events.

use super::coverage::Check;
use super::harm::Harm;
use super::limits::Disturbance;
use super::progress::Progress;
use super::symptoms::Symptoms;
use crate::cluster::Cluster;
use crate::intent::Intent;
use std::collections::{BTreeMap, BTreeSet};

/// The milliseconds between two checks.
const INTERVAL: u64 = 500;

#[derive(Debug, Default)]
pub struct Observer {
    /// The nodes that have been in a partition with another since they booted.
    pub acquainted: BTreeSet<usize>,
    /// The nodes that have shut down cleanly, and whose departure every running node has witnessed.
    pub known_down: BTreeSet<usize>,
    /// The last time at which a crmd was missing, stalled or cut off.
    pub incomplete_at: u64,
    pub is_on: bool,
    /// The idle time so far.
    pub idle: u64,
    /// The idle time by which the reactions to all disturbances must be complete.
    pub deadline: u64,
    /// The number of disturbances so far.
    pub disturbances: u64,
    checked_at: u64,
    pub intents: BTreeMap<usize, Intent>,
    /// The nodes that have begun a clean shutdown since the cluster was last complete and at rest.
    pub departed: BTreeSet<usize>,
    /// Likewise, the nodes that have been in maintenance, or have shut down with resources running.
    pub unfenceable: BTreeSet<usize>,
    /// Likewise, the nodes that a device has fenced.
    pub fenced: BTreeSet<usize>,
    /// A running node has been without quorum while another was destroyed.
    pub has_lost_quorum: bool,
    /// The nodes on which `db` has not set its promotion score since crmd started.
    pub unscored: BTreeSet<usize>,
    /// When it last set one, or a node last stored an operator's change. Either is a reason to abandon a move.
    pub reconsidered_at: u64,
    pub symptoms: Symptoms,
    pub progress: Progress,
    pub harm: Harm,
    pub judged: BTreeSet<Check>,
}

impl Cluster {
    pub fn disturb(&mut self, disturbance: Disturbance) {
        let mut limit = disturbance.limit(&self.site);
        // The resource may have to move to a node that cannot be told so, and that must wait for a fencing.
        if self.is_quorum_contested() {
            limit = limit.max(Disturbance::Membership.limit(&self.site));
        }
        let observer = &mut self.observer;
        observer.deadline = observer.deadline.max(observer.idle + limit);
        observer.disturbances += 1;
        observer.symptoms.has_probe_succeeded = false;
        self.world.interrupt_migrations();
        self.note_causes();
    }

    pub fn note_intent(&mut self, node: usize, intent: Intent) {
        if self.observer.intents.get(&node) != Some(&intent) {
            self.observer.intents.insert(node, intent);
            self.observer.reconsidered_at = self.now;
            self.note_absences();
            self.disturb(Disturbance::Operator);
        }
    }

    /// The configurations of the nodes that are on.
    pub fn intents(&self) -> impl Iterator<Item = &Intent> {
        self.world
            .powered
            .iter()
            .filter_map(|node| self.observer.intents.get(node))
    }

    /// Called when the clock has advanced, before the next event.
    pub fn observe(&mut self, elapsed: u64) {
        if !self.is_complete() {
            self.observer.incomplete_at = self.now;
        }
        if !self.observer.is_on || elapsed == 0 {
            return;
        }
        if !self.is_working() {
            self.observer.idle += elapsed;
        }
        if self.now >= self.observer.checked_at + INTERVAL {
            self.observer.checked_at = self.now;
            self.note_absences();
            self.note_causes();
            self.check_progress();
        }
    }

    fn note_absences(&mut self) {
        let secure = self.secure_nodes();
        self.observer.has_lost_quorum |=
            !self.destroyed.is_empty() && self.world.powered.iter().any(|node| !secure.contains(node));
        if secure.len() == self.site.nodes && !self.is_shutting_down() && self.now > self.last_event_at + 10_000 {
            self.observer.departed.clear();
            self.observer.unfenceable.clear();
            self.observer.fenced.clear();
        }
        for node in 0..self.site.nodes {
            if self.intents().any(|intent| intent.is_in_maintenance(node)) {
                self.observer.unfenceable.insert(node);
            }
        }
    }
}
