//! When a node resets itself for a group that it cannot stop: only if the quorum protocol or a fencing device lets another
//! node take the group over, and not again until the group has worked here or an administrator clears that.

use crate::groups::protection::fencing::Fencing;
use crate::groups::selection::candidates;
use crate::groups::selection::replication::lag;
use crate::groups::state::cluster::{Cluster, Phase};
use crate::groups::state::disks::Lag;
use crate::groups::state::families;
use crate::groups::state::fitness::Fitness;
use crate::groups::state::group::{Group, Motive, Provider, is_service};
use crate::groups::state::health::{Symptom, Trouble};
use crate::groups::state::peer::Peer;
use crate::groups::state::task::Task;
use ha_base::ids::ResourceName;
use ha_base::problem::IN_STATE;
use ha_base::quorum::UNPLANNED_STOP;
use ha_base::status::{Problem, ProblemKind};
use ha_base::time::{Duration, Instant};

/// A service whose check has timed out has used up most of that time.
const STOP_AFTER_TIMEOUT: Duration = Duration::from_secs(20);
/// A stop has to write, so it cannot succeed while the disk is hung.
const STOP_ON_HUNG_DISK: Duration = Duration::from_secs(1);
/// A group that has worked here for this long is not in a cycle of resets.
const WORKING_FOR: Duration = Duration::from_secs(60);
/// The time before a reset in which the master stores the culprits, and the peers learn of it.
const STORED_WITHIN: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(crate) struct Resets {
    /// The groups for which this node has been reset, or is about to be.
    culprits: Vec<ResourceName>,
    /// The one that it is self-fencing for.
    current: Option<ResourceName>,
    /// Without the quorum protocol, when the reset for that one is ordered.
    reset_at: Option<Instant>,
}

fn could_run_elsewhere(cluster: &Cluster, group: &Group) -> bool {
    let is_able = |peer: &Peer| {
        let has_failed = |provider: &Provider| peer.failure(cluster.groups[provider.line].key()).is_some();
        cluster.is_informed_by(peer) && !group.providers.iter().any(has_failed)
    };
    let has_timed_out = |line: &Group| {
        let symptom = line.trouble.as_ref().map(|trouble| trouble.symptom);
        matches!(symptom, Some(Symptom::Timeout | Symptom::HungDisk))
    };
    let is_silent = |line: &Group| {
        let mut providers = line.providers.iter().map(|provider| &cluster.groups[provider.line]);
        has_timed_out(line) || providers.any(has_timed_out)
    };
    // A recorded failure of the peer counts only if the reset would interrupt something.
    let is_serving = |line: &Group| {
        (line.may_answer() || (line.is_running() && line.spec.node != group.spec.node)) && !is_silent(line)
    };
    let is_last_resort = |_: &Peer, fitness: Fitness| fitness <= Fitness::Doubtful;
    let has_target = || {
        candidates::failover_target(cluster, group).is_some_and(is_able)
            || (!cluster.groups.iter().any(is_serving)
                && candidates::best(cluster, &[group], Lag::Dependent, is_last_resort).is_some())
    };
    let is_spare = cluster.standing.as_ref().is_none_or(|standing| !standing.is_essential);
    let has_only_copy = |line: &Group| !line.is_stopped() && lag::needs_this_machine(cluster, line);
    !group.removed && !cluster.groups.iter().any(has_only_copy) && (cluster.has_rival() || (is_spare && has_target()))
}

fn resetting_peers(cluster: &Cluster) -> impl Iterator<Item = &Peer> {
    cluster.peers.values().filter(|peer| peer.alive && peer.is_resetting)
}

/// Whether the stop is for a change of another line, and its failure keeps nothing down.
fn is_harmless(cluster: &Cluster, group: &Group) -> bool {
    let family = families::family_of(cluster, group);
    let is_well = |line: &Group| line.is_stopped() || line.is_meant_to_keep_running();
    group.is_meant_to_keep_running() && families::members(cluster, &family).all(is_well)
}

/// A resource that has not run since it was configured is protecting no data, and would probably fail on a peer too. A reset is
/// still worth it if the clients cannot reach this node, or if the script hangs.
pub(crate) fn has_never_run(group: &Group) -> bool {
    let Some(member) = group.stopping_member() else {
        return false;
    };
    let is_new = group.place.is_new || group.place.server.is_none() || !member.is_added();
    is_new && !member.has_run() && !group.stop_times.has_hung && group.carrier.fitness() == Fitness::Ready
}

/// A service that is still starting has not failed.
fn troubles<'a>(cluster: &'a Cluster, family: &'a [usize]) -> impl Iterator<Item = &'a Trouble> {
    let all = families::members(cluster, family).filter_map(|line| line.trouble.as_ref());
    all.filter(|trouble| !trouble.is_starting())
}

/// Whether an administrator has asked for the group's stop. A line may also be stopped for another that it depends on.
fn is_planned(cluster: &Cluster, group: &Group) -> bool {
    let is_asked_for = |line: &Group| {
        !line.is_stopped() && (line.motive == Motive::Command || line.change().outgoing().next().is_some())
    };
    let is_ordered = cluster.phase == Phase::Stopping
        || is_asked_for(group)
        || (!group.is_releasing() && cluster.groups.iter().any(is_asked_for));
    // The later lines are stopped first, and may use the same disk.
    let family = families::family_of(cluster, group);
    is_ordered && !group.stop_times.has_self_fenced && troubles(cluster, &family).next().is_none()
}

/// The time after which a stop counts as hung although its script is still running. A planned one has `resource_timeout`,
/// and so does one on an overloaded machine.
pub(crate) fn short_limit(cluster: &Cluster, group: &Group) -> Option<Duration> {
    let family = families::family_of(cluster, group);
    let has = |symptom| troubles(cluster, &family).any(|trouble| trouble.symptom == symptom);
    let has_timed_out = has(Symptom::Timeout);
    // Without `stop_within`, nothing says how long a healthy service may take to stop.
    let may_be_slow = cluster.standing.is_none() && group.was_serving() && !has_timed_out;
    if (is_planned(cluster, group) || may_be_slow || has(Symptom::Overload)) && !group.stop_times.has_hung {
        return None;
    }
    let least = if has_timed_out {
        STOP_AFTER_TIMEOUT
    } else {
        UNPLANNED_STOP
    };
    let stop_within = cluster.stop_within().unwrap_or_default();
    Some(least.max(stop_within).max(group.stop_times.last_release * 2))
}

/// When the stop in progress counts as hung.
pub(crate) fn hung_at(cluster: &Cluster, group: &Group) -> Option<Instant> {
    group.stopping_member()?;
    let family = families::family_of(cluster, group);
    let limit = match troubles(cluster, &family).any(|trouble| trouble.symptom == Symptom::HungDisk) {
        true => STOP_ON_HUNG_DISK,
        false => short_limit(cluster, group)?,
    };
    Some(group.stop_times.stopping_since + limit)
}

fn is_hung(cluster: &Cluster, group: &Group) -> bool {
    hung_at(cluster, group).is_some_and(|at| cluster.clock.has_passed(at))
}

/// Warns of the families whose last release was too slow for self-fencing. Their lines stop one after another.
pub(crate) fn slow_releases(cluster: &Cluster) -> Vec<Problem> {
    let mut notices = Vec::new();
    let Some(stop_within) = cluster.stop_within() else {
        return notices;
    };
    for family in &cluster.families {
        let lines = || families::members(cluster, family).filter(|line| line.resources().any(is_service));
        let took: Duration = lines().map(|line| line.stop_times.last_release).sum();
        if took > stop_within
            && let Some(slowest) = lines().max_by_key(|line| line.stop_times.last_release)
        {
            let text = format!(
                "the last release of {} took {} s, but stop_within is {} s: a loss of quorum could reset this node",
                slowest.key(),
                took.as_millis().div_ceil(1000),
                stop_within.as_secs()
            );
            let object = format!("{} release", cluster.groups[family[0]].key());
            notices.push(Problem::warning(ProblemKind::Protection, object, text).remedy("raise stop_within"));
        }
    }
    notices
}

impl Resets {
    /// In a new daemon, these groups count as failed, so that a peer is not reset in the hope that this node does better.
    pub fn inherit(cluster: &mut Cluster, culprits: &[ResourceName], is_replacement: bool) -> Self {
        let now = cluster.scripts.now;
        for group in cluster.groups.iter_mut().filter(|g| culprits.contains(g.key())) {
            if !is_replacement && group.is_stopped() {
                group.failures.record(now, "it could not be stopped".to_owned());
                group.date_failure_after(now.wall.0);
                group.place.departure.sent_away = true;
            }
        }
        Self {
            culprits: culprits.to_vec(),
            ..Self::default()
        }
    }

    /// Whether this node is reset if the group's stop fails.
    pub fn would_reset(&self, cluster: &Cluster, fencing: &Fencing, group: &Group) -> bool {
        let is_protected = match cluster.standing {
            Some(_) => cluster.stop_within().is_some(),
            // Of two nodes that want to reset themselves, the first by name does.
            None => fencing.has_devices && resetting_peers(cluster).all(|peer| peer.name > cluster.me),
        };
        let is_left_alone = group.is_paused && cluster.phase == Phase::Serving;
        is_protected
            && !group.motive.is_optional()
            && !is_left_alone
            && !is_harmless(cluster, group)
            && group.claim().is_some_and(|claim| claim.holds())
            && (!self.culprits.contains(group.key()) || self.current.as_ref() == Some(group.key()))
            && (!has_never_run(group) || (!group.is_blocked() && is_hung(cluster, group)))
            && could_run_elsewhere(cluster, group)
    }

    /// Whether a reset is imminent.
    pub fn is_due(&self) -> bool {
        self.current.is_some()
    }

    pub fn decide(&mut self, cluster: &mut Cluster, fencing: &Fencing) {
        let has_recovered = |group: &Group| {
            let is_working = group.is_running() && group.trouble.is_none() && group.undone.is_none();
            let was_released = group.is_stopped() && !group.stop_times.last_release.is_zero();
            was_released || (is_working && cluster.clock.has_passed(group.since + WORKING_FOR))
        };
        (self.culprits).retain(|key| !cluster.group(key).is_some_and(has_recovered));
        let is_in_vain = |group: &Group| self.reset_at.is_some() && !self.would_reset(cluster, fencing, group);
        let is_over = |key| (cluster.group(key)).is_none_or(|group| !group.may_be_running() || is_in_vain(group));
        if self.current.as_ref().is_some_and(is_over)
            && let Some(key) = self.current.take()
        {
            if self.reset_at.is_some() {
                log::warn!("group {key}: the reset of this node is cancelled");
            }
            self.clear(Some(key.as_str()));
            (self.reset_at, cluster.is_resetting) = (None, false);
        }
        let is_due = |at: &mut Instant| cluster.clock.has_passed(*at) && resetting_peers(cluster).next().is_none();
        if self.reset_at.take_if(is_due).is_some() {
            cluster.task(Task::Reset);
        }
        if self.current.is_some() || cluster.is_self_fencing() {
            return;
        }
        let is_culprit = |group: &Group| {
            (group.cannot_stop() || is_hung(cluster, group)) && self.would_reset(cluster, fencing, group)
        };
        let Some(i) = cluster.groups.iter().position(is_culprit) else {
            return;
        };
        let now = cluster.clock.now();
        let group = &mut cluster.groups[i];
        // An older failure is confirmed first, because the administrator may have repaired the resource.
        let is_retrying = group.is_in_script() && group.stop_times.has_hung;
        if let Some(stuck) = group.stuck_mut()
            && !stuck.is_fresh
            && !is_retrying
        {
            stuck.retry_at = now;
            return;
        }
        self.current = Some(group.key().clone());
        self.culprits.push(group.key().clone());
        if cluster.standing.is_none() {
            log::error!(
                target: IN_STATE, "CRIT: group {} cannot be stopped; resetting this node so that another can take over",
                group.key()
            );
            (self.reset_at, cluster.is_resetting) = (Some(now + STORED_WITHIN), true);
            cluster.touch();
        }
    }

    /// The reason to self-fence, if there is one.
    pub fn fault(&self) -> Option<String> {
        Some(format!("{} cannot be stopped", self.current.as_ref()?))
    }

    /// Allows another reset for this group, or for all.
    pub fn clear(&mut self, only: Option<&str>) {
        (self.culprits).retain(|key| only.is_some_and(|only| *key != *only));
    }

    pub fn culprits(&self) -> &[ResourceName] {
        &self.culprits
    }

    pub fn notices<'a>(&'a self, cluster: &'a Cluster) -> impl Iterator<Item = Problem> + 'a {
        let is_past = |key: &&ResourceName| self.current.as_ref() != Some(key) && cluster.group(key).is_some();
        self.culprits.iter().filter(is_past).map(|key| {
            let text = format!(
                "this node was reset because {key} could not be stopped, and is not reset for it again until it has worked here"
            );
            Problem::warning(ProblemKind::RecordedFailure, format!("{key} reset"), text)
                .remedy(format!("fix the cause, then run hb_monitor --clear {key}"))
        })
    }
}
