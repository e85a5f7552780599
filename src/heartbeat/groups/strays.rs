//! Detects services that are running here although another node has their group, for example because they were also
//! started at boot. Two copies of a database would write the same data, so this node checks when it starts serving and
//! whenever a peer has taken a group.
//!
//! A check counts as one of the group's scripts, which run one at a time. It may hang, so a group that returns to this
//! node cancels it.

use super::group::{ADDRESS_SCRIPTS, Group};
use super::manager::Groups;
use crate::view::Notice;
use ha_base::ids::{JobId, ResourceName};
use ha_base::sorted::{Map, Set};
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

impl Groups {
    /// Schedules a check, because a peer has taken the group or this node has just started.
    pub(super) fn find_strays_of(&mut self, key: ResourceName) {
        let at = self.clock.now() + CHECK_AFTER;
        self.strays.due.insert(key, at);
    }

    pub(super) fn find_strays(&mut self) {
        let now = self.clock.now();
        let due: Set<ResourceName> = self
            .strays
            .due
            .iter()
            .filter(|(_, at)| self.clock.has_passed(**at))
            .map(|(key, _)| key.clone())
            .collect();
        for key in due {
            if self.strays.waiting.iter().any(|(of, _)| *of == key) {
                // Its last services are checked first.
                self.strays.due.insert(key, now + CHECK_AFTER);
                continue;
            }
            self.strays.due.remove(&key);
            let Some(group) = self.groups.iter().find(|g| *g.key() == key && is_elsewhere(g)) else {
                self.strays.found.retain(|(of, _), _| *of != key);
                continue;
            };
            let services: Vec<_> = group.resources().filter(|r| self.is_lone(r)).cloned().collect();
            let known = |name: &ResourceName| services.iter().any(|r| r.name == *name);
            self.strays.found.retain(|(of, name), _| *of != key || known(name));
            let services = services.into_iter().map(|r| (key.clone(), r));
            self.strays.waiting.extend(services);
        }
        self.ask_next_stray();
    }

    fn ask_next_stray(&mut self) {
        while self.scripts.stray_check.is_none() {
            let Some((key, resource)) = self.strays.waiting.pop_front() else {
                return;
            };
            if !self.groups.iter().any(|g| *g.key() == key && is_elsewhere(g)) {
                continue;
            }
            let job = self.scripts.order(&resource, Verb::Status);
            self.scripts.stray_check = Some(StrayCheck {
                job,
                resource: resource.name,
                group: key,
            });
        }
    }

    /// Whether the resource belongs to none of this node's groups. SCSI disks are exempt, because they appear at every
    /// boot.
    fn is_lone(&self, resource: &ResourceSpec) -> bool {
        let script = resource.script.as_str();
        let is_shared = |g: &Group| {
            !g.is_stopped()
                && g.resources()
                    .chain(g.listed_resources())
                    .any(|r| r.name == resource.name)
        };
        !ADDRESS_SCRIPTS.contains(&script) && script != "LinuxSCSI" && !self.groups.iter().any(is_shared)
    }

    /// Returns true if the script was one of these checks.
    pub(super) fn stray_ended(&mut self, job: JobId, outcome: &Outcome) -> bool {
        let Some(check) = self.scripts.stray_check.take_if(|check| check.job == job) else {
            return false;
        };
        for group in self.groups.iter_mut().filter(|g| g.waits_for(job)) {
            group.job_ended(&mut self.scripts, outcome, false, false);
        }
        let asked = (check.group, check.resource);
        let now = self.clock.now();
        let elsewhere = self.groups.iter().any(|g| *g.key() == asked.0 && is_elsewhere(g));
        let is_down = matches!(outcome.exit, Exit::Code(code) if says_stopped(code, &outcome.output));
        let runs = says_running(&outcome.exit, &outcome.output);
        if !elsewhere || is_down || (!runs && !self.strays.found.contains_key(&asked)) {
            self.strays.found.remove(&asked);
            return true;
        }
        self.strays.due.insert(asked.0.clone(), now + CHECK_AGAIN);
        if !self.strays.found.contains_key(&asked) {
            let (group, resource) = &asked;
            log::warn!("group {group}: {resource} is also running on this node; {REMEDY}");
            self.strays.found.insert(asked, now);
        }
        true
    }

    pub fn strays(&self, now: Instant) -> Vec<Notice> {
        let elsewhere = |key: &ResourceName| self.groups.iter().any(|g| g.key() == key && is_elsewhere(g));
        let found = self.strays.found.iter().filter(|((key, _), _)| elsewhere(key));
        found
            .map(|((key, resource), since)| {
                let group = self.groups.iter().find(|g| g.key() == key);
                let server = group
                    .and_then(|g| g.place.server.as_ref())
                    .map_or("another node", |n| n.as_str());
                Notice {
                    bad: true,
                    text: format!(
                        "{resource} is running both on this node and on {server}, which has its group; {REMEDY}"
                    ),
                    since: Some(now - *since),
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
