//! When a node that has its quorum lease resets itself for a group that it cannot stop: only if another node could then
//! run the group, and only once until an administrator clears that. Otherwise the group stays blocked.

use crate::groups::configuration::files;
use crate::groups::selection::candidates;
use crate::groups::selection::replication::lag;
use crate::groups::state::cluster::Cluster;
use crate::groups::state::families;
use crate::groups::state::group::{Group, is_service};
use ha_base::ids::ResourceName;
use ha_base::status::Notice;
use ha_base::time::Duration;

const UNPLANNED_STOP: Duration = Duration::from_secs(60);
/// A service whose check has timed out has used up most of that time.
const STOP_AFTER_TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Debug, Default)]
pub(crate) struct Resets {
    /// The groups for which this node has been reset, or is about to be.
    culprits: Vec<ResourceName>,
    /// The one that it is self-fencing for.
    current: Option<ResourceName>,
}

fn could_run_elsewhere(cluster: &Cluster, group: &Group) -> bool {
    let is_able = |peer| cluster.is_informed_by(peer) && files::lists(cluster, peer, group);
    let has_target = || candidates::failover_target(cluster, group).is_some_and(is_able);
    let is_spare = cluster.standing.as_ref().is_some_and(|standing| !standing.is_essential);
    !group.removed && !lag::needs_this_machine(cluster, group) && (cluster.has_rival() || (is_spare && has_target()))
}

/// An unplanned stop, for example on a hung disk, does not get all of `resource_timeout` while the clients are waiting.
fn is_hung(cluster: &Cluster, group: &Group, stop_within: Duration) -> bool {
    let Some(since) = group.stop_times.running_since else {
        return false;
    };
    // The later lines are stopped first, and may use the same disk.
    let family = families::family_of(cluster, group);
    let troubles = || families::members(cluster, &family).filter_map(|line| line.trouble.as_ref());
    let least = if troubles().any(|trouble| trouble.has_timed_out) {
        STOP_AFTER_TIMEOUT
    } else if group.stop_times.has_self_fenced || troubles().next().is_some() {
        UNPLANNED_STOP
    } else {
        return false;
    };
    let limit = least.max(stop_within).max(group.stop_times.last_release * 2);
    cluster.clock.has_passed(since + limit)
}

/// Warns of the families whose last release was too slow for self-fencing. Their lines stop one after another.
pub(crate) fn slow_releases(cluster: &Cluster) -> Vec<Notice> {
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
            notices.push(Notice {
                text: format!(
                    "the last release of {} took {} s, but stop_within is {} s: a loss of quorum could reset this node; raise stop_within",
                    slowest.key(),
                    took.as_millis().div_ceil(1000),
                    stop_within.as_secs()
                ),
                ..Notice::default()
            });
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
            }
        }
        Self {
            culprits: culprits.to_vec(),
            current: None,
        }
    }

    pub fn decide(&mut self, cluster: &mut Cluster) {
        let is_over = |key: &mut ResourceName| cluster.group(key).is_none_or(|g| !g.may_be_running());
        if let Some(key) = self.current.take_if(is_over) {
            self.clear(Some(key.as_str()));
        }
        if self.current.is_some() || cluster.is_self_fencing() {
            return;
        }
        let Some(stop_within) = cluster.stop_within() else {
            return;
        };
        let is_culprit = |g: &Group| {
            let is_stuck =
                (g.cannot_stop() || is_hung(cluster, g, stop_within)) && g.claim().is_some_and(|claim| claim.holds());
            is_stuck && !self.culprits.contains(g.key()) && could_run_elsewhere(cluster, g)
        };
        let Some(i) = cluster.groups.iter().position(is_culprit) else {
            return;
        };
        let group = &mut cluster.groups[i];
        if group.is_busy() {
            self.current = Some(group.key().clone());
            self.culprits.push(group.key().clone());
        } else {
            // The administrator may have repaired it since it was blocked.
            group.release(&mut cluster.scripts, "another node could run it");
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

    pub fn notices<'a>(&'a self, cluster: &'a Cluster) -> impl Iterator<Item = Notice> + 'a {
        let is_past = |key: &&ResourceName| self.current.as_ref() != Some(key) && cluster.group(key).is_some();
        self.culprits.iter().filter(is_past).map(|key| Notice {
            text: format!(
                "this node was reset because {key} could not be stopped, and is not reset for it again; fix the cause, then run hb_monitor --clear"
            ),
            ..Notice::default()
        })
    }
}
