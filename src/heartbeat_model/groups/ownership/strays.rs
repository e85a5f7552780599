//! *Strays* are resources that are running here although this node does not hold their group, for example because they were
//! also started at boot. Two copies of a database would write the same data. A server that uses the files beneath the mount
//! point of a file system, its *occupant*, counts as a stray of that resource.
//!
//! A standby polls the resources whose `status` is known to work, and tells its peers what it finds. Under the quorum
//! protocol, the owner is certain, so it also stops them. A shutdown stops every resource, as in heartbeat 3.0.6.
//!
//! The scripts run one at a time, in the reverse order of haresources. A group that comes to this node waits for its script.

use crate::groups::execution::scripts::how;
use crate::groups::execution::stray_step::{Action, Step};
use crate::groups::state::cluster::Cluster;
use crate::groups::state::families;
use crate::groups::state::group::{Circumstances, Group, is_address_script, is_service};
use crate::groups::state::peer::Peer;
use crate::groups::state::resource_id::ResourceId;
use crate::groups::state::say::words;
use ha_base::ids::{JobId, NodeName, ResourceName};
use ha_base::msg::Message;
use ha_base::problem::EVENT;
use ha_base::sorted::{Map, Set};
use ha_base::status::{Problem, ProblemKind, millis};
use ha_base::time::{Duration, Instant};
use ha_conf::monitors::Monitors;
use ha_conf::{CheckKind, ResourceSpec};
use ha_scripts::facts::{self, Process};
use ha_scripts::job::{Exit, Outcome};
use ha_scripts::status::{has_reliable_status, says_stopped, shows_a_copy};

/// Extension field: the [`ResourceId`]s of the sender's strays.
pub(crate) const STRAYS: &str = "hb_strays";
/// Extension field: the same for its occupants.
pub(crate) const OCCUPIED: &str = "hb_occupied";
/// A field of hb_monitor's message about all groups; see [`checked_scripts`].
pub const CHECKED: &str = "checked";
/// The maximum number of strays that the peers are told about.
const MAX_REPORTED: usize = 16;
/// Scripts may still be running briefly after a move.
const POLL_AFTER: Duration = Duration::from_secs(3);
const POLL_EVERY: Duration = Duration::from_secs(45);
/// The interval while there is a stray.
const POLL_AGAIN: Duration = Duration::from_secs(10);
const REMEDY: &str = "disable it at boot (systemctl disable, update-rc.d remove)";

/// The value of [`CHECKED`]. A `status` check in `monitors` shows that an old script implements that action.
pub fn checked_scripts(monitors: &Monitors) -> String {
    let mut ids = Vec::new();
    for check in monitors.groups.iter().flat_map(|group| &group.checks) {
        if let CheckKind::Status(resource) = &check.kind
            && !has_reliable_status(resource)
        {
            ids.push(ResourceId::of(resource).to_string());
        }
    }
    ids.join(" ")
}

#[derive(Debug)]
struct Found {
    poll: Step,
    since: Instant,
    occupant: Option<Process>,
}

#[derive(Debug, Default)]
pub(crate) struct Strays {
    checked: Set<ResourceId>,
    /// When the next round of polls begins.
    poll_at: Option<Instant>,
    /// The last of these is taken first.
    steps: Vec<Step>,
    found: Map<ResourceId, Found>,
    is_shutting_down: bool,
}

impl Strays {
    pub fn set_checked(&mut self, cluster: &Cluster, message: &Message) {
        if let Some(ids) = message.get(CHECKED) {
            self.checked = ResourceId::read_all(ids);
            self.poll_soon(cluster);
        }
    }

    pub fn poll_soon(&mut self, cluster: &Cluster) {
        self.poll_within(cluster, POLL_AFTER);
    }

    fn poll_within(&mut self, cluster: &Cluster, time: Duration) {
        let at = cluster.clock.now() + time;
        self.poll_at = Some(self.poll_at.map_or(at, |earlier| earlier.min(at)));
    }

    /// SCSI disks are exempt, because they appear at every boot.
    fn is_polled(&self, resource: &ResourceSpec) -> bool {
        if is_address_script(resource) || resource.script == "LinuxSCSI" {
            return false;
        }
        has_reliable_status(resource) || self.checked.contains(&ResourceId::of(resource))
    }

    pub fn poll(&mut self, cluster: &mut Cluster) {
        self.found.retain(|_, found| is_foreign(cluster, &found.poll));
        let is_idle = self.steps.is_empty() && cluster.scripts.stray_script.is_none();
        if is_idle && self.poll_at.is_some_and(|at| cluster.clock.has_passed(at)) {
            for group in &cluster.groups {
                for resource in group.resources() {
                    if self.is_polled(resource) {
                        self.steps.push(Step::new(group.key(), resource, Action::Poll));
                    }
                }
            }
            self.found
                .retain(|_, old| self.steps.iter().any(|step| step.resource == old.poll.resource));
            self.poll_at = Some(cluster.clock.now() + POLL_EVERY);
        }
        self.run_next(cluster);
    }

    /// Stops the resources of the groups that this node does not hold.
    pub fn shut_down(&mut self, cluster: &mut Cluster) {
        self.is_shutting_down = true;
        self.steps.clear();
        cluster.scripts.cancel_stray_script(|_| true);
        let held = cluster.groups.iter().filter(|group| !group.is_stopped());
        let mut covered: Set<ResourceId> = held.flat_map(Group::resources).map(ResourceId::of).collect();
        // A line that is waiting for a reload may name the very disk that its predecessor still has.
        let is_reloading = cluster
            .groups
            .iter()
            .any(|group| group.change().outgoing().next().is_some());
        for group in cluster.groups.iter().filter(|group| group.is_stopped()) {
            if is_reloading && group.place.unserved.is_some() {
                continue;
            }
            for resource in group.resources() {
                if covered.insert(ResourceId::of(resource)) {
                    self.steps.push(Step::new(group.key(), resource, Action::Stop));
                }
            }
        }
        self.run_next(cluster);
    }

    /// The groups that have a service which is about to be stopped.
    pub fn stopping<'a>(&'a self, cluster: &'a Cluster) -> impl Iterator<Item = &'a Group> {
        let current = cluster.scripts.stray_script.iter().map(|(_, step)| step);
        let stops = current
            .chain(&self.steps)
            .filter(|step| step.action != Action::Poll && is_service(&step.resource));
        stops.filter_map(|step| cluster.group(&step.group))
    }

    fn run_next(&mut self, cluster: &mut Cluster) {
        while cluster.scripts.stray_script.is_none() {
            let Some(step) = self.steps.pop() else { return };
            if self.is_shutting_down || is_foreign(cluster, &step) {
                let job = cluster.scripts.order(&step.resource, step.verb());
                cluster.scripts.stray_script = Some((job, step));
            }
        }
    }

    /// Returns true if the script was one of these.
    pub fn job_ended(&mut self, cluster: &mut Cluster, job: JobId, outcome: &Outcome) -> bool {
        let Some((_, step)) = cluster.scripts.stray_script.take_if(|(running, _)| *running == job) else {
            return false;
        };
        for group in cluster.groups.iter_mut().filter(|group| group.waits_for(job)) {
            group.job_ended(&mut cluster.scripts, outcome, Circumstances::default());
        }
        match step.action {
            Action::Poll => self.poll_ended(cluster, step, outcome),
            Action::Stop => self.stop_ended(step, outcome),
            Action::Verify if shows_a_copy(&outcome.exit, &outcome.output) => self.keep_dependencies(cluster, &step),
            Action::Verify => {}
        }
        self.run_next(cluster);
        true
    }

    fn poll_ended(&mut self, cluster: &Cluster, step: Step, outcome: &Outcome) {
        let id = ResourceId::of(&step.resource);
        let occupant = facts::occupant(&outcome.output);
        let is_copy = occupant.is_some() || shows_a_copy(&outcome.exit, &outcome.output);
        if !is_copy && matches!(outcome.exit, Exit::Code(code) if says_stopped(code, &outcome.output)) {
            self.found.remove(&id);
        }
        if self.is_shutting_down || !is_copy || !is_foreign(cluster, &step) {
            return;
        }
        self.poll_within(cluster, POLL_AGAIN);
        let stops = stops_for(cluster, &step);
        let known_since = self.found.get(&id).map(|found| found.since);
        if known_since.is_none() {
            let finding = match &occupant {
                Some(process) => occupation(&step.resource, Some(process), "this node"),
                None => format!("{} is also running on this node", step.resource.name),
            };
            let group = &step.group;
            if stops.is_empty() {
                log::warn!("group {group}: {finding}; stop it here, and {REMEDY}");
            } else {
                log::error!(target: EVENT, "group {group}: {finding}; stopping it. Check its data, and {REMEDY}");
            }
        }
        let found = Found {
            poll: step,
            since: known_since.unwrap_or(cluster.clock.now()),
            occupant,
        };
        self.found.insert(id, found);
        self.steps.extend(stops);
    }

    /// Many old scripts fail to stop a service that is not running.
    fn stop_ended(&mut self, step: Step, outcome: &Outcome) {
        if outcome.exit != Exit::Code(0) {
            log::info!("group {}: stop of {} {}", step.group, step.resource.name, how(outcome));
            self.steps.push(Step {
                action: Action::Verify,
                ..step
            });
        }
    }

    /// Cancels the stops of the resources that precede a stray which cannot be stopped.
    fn keep_dependencies(&mut self, cluster: &Cluster, stuck: &Step) {
        log::error!(
            "group {}: {} is still running on this node; stop it manually",
            stuck.group,
            stuck.resource.name
        );
        let Some(group) = cluster.group(&stuck.group) else {
            return;
        };
        let family = families::family_of(cluster, group);
        let keys: Set<&ResourceName> = families::members(cluster, &family).map(Group::key).collect();
        self.steps
            .retain(|step| step.action == Action::Poll || !keys.contains(&step.group));
    }

    /// [`STRAYS`] and [`OCCUPIED`], unless they are empty.
    pub fn fields(&self) -> Vec<(&'static str, String)> {
        let mut fields = Vec::new();
        for (name, is_occupied) in [(STRAYS, false), (OCCUPIED, true)] {
            let selected = self
                .found
                .iter()
                .filter(|(_, found)| found.occupant.is_some() == is_occupied);
            let ids: Vec<String> = selected.take(MAX_REPORTED).map(|(id, _)| id.to_string()).collect();
            if !ids.is_empty() {
                fields.push((name, words(ids.iter().map(String::as_str))));
            }
        }
        fields
    }

    pub fn notices(&self, cluster: &Cluster, now: Instant) -> Vec<Problem> {
        let mut notices = Vec::new();
        for Found { poll, since, occupant } in self.found.values() {
            let Some(group) = cluster.group(&poll.group) else {
                continue;
            };
            let finding = match occupant {
                Some(process) => occupation(&poll.resource, Some(process), "this node"),
                None => duplication(group, &poll.resource, "this node"),
            };
            notices.push(notice(&poll.resource, finding, "here").since(millis(now - *since)));
        }
        let has_strays = |peer: &&Peer| !peer.strays.is_empty() || !peer.occupied.is_empty();
        for peer in cluster
            .peers
            .values()
            .filter(|p| p.alive && !p.leaving)
            .filter(has_strays)
        {
            let node = peer.name.as_str();
            for group in &cluster.groups {
                for resource in group.resources() {
                    let finding = match ResourceId::of(resource) {
                        id if peer.strays.contains(&id) => duplication(group, resource, node),
                        id if peer.occupied.contains(&id) => occupation(resource, None, node),
                        _ => continue,
                    };
                    notices.push(notice(resource, finding, &format!("on {node}")).on(node));
                }
            }
        }
        notices
    }
}

fn duplication(group: &Group, resource: &ResourceSpec, node: &str) -> String {
    let name = &resource.name;
    let owner = group.place.server.as_ref().map_or("another node", NodeName::as_str);
    format!("{name} is running both on {node} and on {owner}, which has its group")
}

fn occupation(resource: &ResourceSpec, process: Option<&Process>, node: &str) -> String {
    let server = process.map_or("a server".to_owned(), |p| format!("{} (pid {})", p.name, p.pid));
    let directory = resource.mount_point().unwrap_or(resource.name.as_str());
    format!("{server} is using {directory} on {node}, where that file system is not mounted")
}

fn notice(resource: &ResourceSpec, finding: String, place: &str) -> Problem {
    Problem::bad(ProblemKind::ServiceDuplicated, &resource.name, finding)
        .remedy(format!("stop it {place}, and {REMEDY}"))
}

/// Whether another node serves the group, and no group on this node has the resource.
fn is_foreign(cluster: &Cluster, step: &Step) -> bool {
    let Some(group) = cluster.group(&step.group) else {
        return false;
    };
    let is_elsewhere = group.is_stopped() && group.place.unserved.is_none() && group.held_back.is_none();
    is_elsewhere && group.spec.resources.contains(&step.resource) && !is_used_here(cluster, &step.resource)
}

fn is_used_here(cluster: &Cluster, resource: &ResourceSpec) -> bool {
    let mut held = cluster.groups.iter().filter(|group| !group.is_stopped());
    held.any(|group| {
        group
            .resources()
            .chain(group.listed_resources())
            .any(|own| own == resource)
    })
}

/// The stops of a stray and of the services that follow it, or none if it is to be left running.
fn stops_for(cluster: &Cluster, stray: &Step) -> Vec<Step> {
    let Some(group) = cluster.group(&stray.group) else {
        return Vec::new();
    };
    if cluster.standing.is_none() || group.is_paused {
        return Vec::new();
    }
    let mut stops = vec![Step::new(group.key(), &stray.resource, Action::Stop)];
    if !is_service(&stray.resource) {
        return stops;
    }
    let family = families::family_of(cluster, group);
    let lines = families::members(cluster, &family).skip_while(|line| line.key() != group.key());
    let resources = lines.flat_map(|line| line.resources().map(move |resource| (line, resource)));
    let followers = resources
        .skip_while(|(_, resource)| **resource != stray.resource)
        .skip(1);
    for (line, resource) in followers.filter(|(_, resource)| is_service(resource)) {
        if line.is_paused || !line.is_stopped() {
            return Vec::new();
        }
        stops.push(Step::new(line.key(), resource, Action::Stop));
    }
    stops
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::tests::fixtures::*;
    use ha_scripts::job::Verb;

    #[test]
    fn a_stray_is_reported_from_a_running_status_until_a_stopped_one() {
        let [running, stopped] = [(0, "running"), (3, "stopped")].map(|(code, text)| outcome(Exit::Code(code), text));
        let hangs = outcome(Exit::TimedOut, "");
        for (statuses, is_reported) in [
            (&[&stopped][..], false),
            (&[&hangs], false),
            (&[&running], true),
            (&[&outcome(Exit::Code(0), "15/main (port 5432): online")], true),
            (&[&running, &hangs], true),
            (&[&running, &stopped], false),
        ] {
            let mut cluster = cluster("b 10.0.0.1 systemd::db\n");
            let mut strays = Strays::default();
            cluster.groups[0].place.unserved = None;
            strays.poll_soon(&cluster);
            for (status, ms) in statuses.iter().zip([3_000, 13_000]) {
                cluster.set_time(at(ms));
                strays.poll(&mut cluster);
                let (job, command) = cluster.scripts.orders.remove(0);
                assert_eq!(
                    (command.resource.name.as_str(), command.verb),
                    ("systemd::db", Verb::Status)
                );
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
