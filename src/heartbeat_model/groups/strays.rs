//! Detects services that are running here although another node has their group, for example because they were also
//! started at boot. Two copies of a database would write the same data, so this node checks when it starts serving and
//! whenever a peer has taken a group.
//!
//! A check counts as one of the group's scripts, which run one at a time. It may hang, so a group that returns to this
//! node cancels it.

use super::cluster::Cluster;
use super::group::{ADDRESS_SCRIPTS, Group};
use ha_base::ids::{JobId, ResourceName};
use ha_base::sorted::{Map, Set};
use ha_base::status::{Notice, millis};
use ha_base::time::{Duration, Instant};
use ha_conf::ResourceSpec;
use ha_scripts::job::{Exit, Outcome, Verb};
use ha_scripts::status::{says_running, says_stopped};
use std::collections::VecDeque;

/// Scripts may still be running briefly after a move.
const CHECK_AFTER: Duration = Duration::from_secs(3);
/// The interval at which a stray service is checked again, until it has stopped.
const CHECK_AGAIN: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub struct StrayCheck {
    pub job: JobId,
    pub resource: ResourceName,
    pub group: ResourceName,
}

#[derive(Debug, Default)]
pub(super) struct Strays {
    /// The groups to check, by key, and when.
    due: Map<ResourceName, Instant>,
    /// The resources of these groups that have yet to be checked. They are checked one at a time, as when a group
    /// starts.
    waiting: VecDeque<(ResourceName, ResourceSpec)>,
    /// When each stray resource was found, by group and resource.
    found: Map<(ResourceName, ResourceName), Instant>,
}

impl Strays {
    /// Schedules a check, because a peer has taken the group or this node has just started.
    pub(super) fn schedule(&mut self, cluster: &Cluster, key: ResourceName) {
        let at = cluster.clock.now() + CHECK_AFTER;
        self.due.insert(key, at);
    }

    pub(super) fn check(&mut self, cluster: &mut Cluster) {
        let now = cluster.clock.now();
        let due: Set<ResourceName> = self
            .due
            .iter()
            .filter(|(_, at)| cluster.clock.has_passed(**at))
            .map(|(key, _)| key.clone())
            .collect();
        for key in due {
            if self.waiting.iter().any(|(of, _)| *of == key) {
                // Its last services are checked first.
                self.due.insert(key, now + CHECK_AFTER);
                continue;
            }
            self.due.remove(&key);
            let Some(group) = cluster.groups.iter().find(|g| *g.key() == key && is_elsewhere(g)) else {
                self.found.retain(|(of, _), _| *of != key);
                continue;
            };
            let services: Vec<_> = group.resources().filter(|r| is_lone(cluster, r)).cloned().collect();
            let known = |name: &ResourceName| services.iter().any(|r| r.name == *name);
            self.found.retain(|(of, name), _| *of != key || known(name));
            let services = services.into_iter().map(|r| (key.clone(), r));
            self.waiting.extend(services);
        }
        self.check_next(cluster);
    }

    fn check_next(&mut self, cluster: &mut Cluster) {
        while cluster.scripts.stray_check.is_none() {
            let Some((key, resource)) = self.waiting.pop_front() else {
                return;
            };
            if !cluster.groups.iter().any(|g| *g.key() == key && is_elsewhere(g)) {
                continue;
            }
            let job = cluster.scripts.order(&resource, Verb::Status);
            cluster.scripts.stray_check = Some(StrayCheck {
                job,
                resource: resource.name,
                group: key,
            });
        }
    }

    /// Returns true if the script was one of these checks.
    pub(super) fn job_ended(&mut self, cluster: &mut Cluster, job: JobId, outcome: &Outcome) -> bool {
        let Some(check) = cluster.scripts.stray_check.take_if(|check| check.job == job) else {
            return false;
        };
        for group in cluster.groups.iter_mut().filter(|g| g.waits_for(job)) {
            group.job_ended(&mut cluster.scripts, outcome, false, false);
        }
        let asked = (check.group, check.resource);
        let now = cluster.clock.now();
        let elsewhere = cluster.groups.iter().any(|g| *g.key() == asked.0 && is_elsewhere(g));
        let is_down = matches!(outcome.exit, Exit::Code(code) if says_stopped(code, &outcome.output));
        let runs = says_running(&outcome.exit, &outcome.output);
        if !elsewhere || is_down || (!runs && !self.found.contains_key(&asked)) {
            self.found.remove(&asked);
            return true;
        }
        self.due.insert(asked.0.clone(), now + CHECK_AGAIN);
        if !self.found.contains_key(&asked) {
            let (group, resource) = &asked;
            log::warn!("group {group}: {resource} is also running on this node; {REMEDY}");
            self.found.insert(asked, now);
        }
        true
    }

    pub fn notices(&self, cluster: &Cluster, now: Instant) -> Vec<Notice> {
        let elsewhere = |key: &ResourceName| cluster.groups.iter().any(|g| g.key() == key && is_elsewhere(g));
        let found = self.found.iter().filter(|((key, _), _)| elsewhere(key));
        found
            .map(|((key, resource), since)| {
                let group = cluster.groups.iter().find(|g| g.key() == key);
                let server = group
                    .and_then(|g| g.place.server.as_ref())
                    .map_or("another node", |n| n.as_str());
                Notice {
                    bad: true,
                    text: format!(
                        "{resource} is running both on this node and on {server}, which has its group; {REMEDY}"
                    ),
                    since_ms: Some(millis(now - *since)),
                }
            })
            .collect()
    }
}

const REMEDY: &str = "stop it here, and disable it at boot (systemctl disable, update-rc.d remove)";

/// Whether the group is stopped here and served by another node.
fn is_elsewhere(group: &Group) -> bool {
    group.is_stopped() && group.place.unserved.is_none()
}

/// Whether the resource belongs to none of this node's groups. SCSI disks are exempt, because they appear at every
/// boot.
fn is_lone(cluster: &Cluster, resource: &ResourceSpec) -> bool {
    let script = resource.script.as_str();
    let is_shared = |g: &Group| {
        !g.is_stopped()
            && g.resources()
                .chain(g.listed_resources())
                .any(|r| r.name == resource.name)
    };
    !ADDRESS_SCRIPTS.contains(&script) && script != "LinuxSCSI" && !cluster.groups.iter().any(is_shared)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::tests::fixtures::*;

    #[test]
    fn a_stray_is_reported_from_a_running_status_until_a_stopped_one() {
        let [running, stopped] = [(0, "running"), (3, "stopped")].map(|(code, text)| outcome(Exit::Code(code), text));
        let hangs = outcome(Exit::TimedOut, "");
        for (statuses, is_reported) in [
            (&[&stopped][..], false),
            (&[&hangs], false),
            (&[&running], true),
            (&[&running, &hangs], true),
            (&[&running, &stopped], false),
        ] {
            let (mut cluster, mut strays) = (cluster("b 10.0.0.1 db\n"), Strays::default());
            cluster.groups[0].place.unserved = None;
            strays.schedule(&cluster, cluster.groups[0].key().clone());
            for (status, ms) in statuses.iter().zip([3_000, 13_000]) {
                cluster.set_time(at(ms));
                strays.check(&mut cluster);
                let (job, command) = cluster.scripts.orders.remove(0);
                assert_eq!((command.resource.name.as_str(), command.verb), ("db", Verb::Status));
                assert!(strays.job_ended(&mut cluster, job, status));
            }
            assert_eq!(
                strays.notices(&cluster, at(13_000).mono).len(),
                usize::from(is_reported),
                "{statuses:?}"
            );
        }
    }
}
