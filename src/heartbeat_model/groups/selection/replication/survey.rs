//! Has the master query DRBD regularly, and bring up the resources that have been down since this daemon started.
//!
//! A command to move groups waits for a new survey, and so does the result of a promotion or demotion. A released group is thus
//! offered to a peer only when it is known whether its last write was mirrored.

use super::{find, leads};
use crate::groups::execution::scripts::how;
use crate::groups::state::cluster::{Cluster, Phase};
use crate::groups::state::group::Group;
use crate::groups::state::task::Task;
use ha_base::ids::JobId;
use ha_base::json::{Json, Typed};
use ha_base::msg::Message;
use ha_base::sorted::Set;
use ha_base::status::drbd::{Replica, State, selects};
use ha_base::time::{Duration, Instant};
use ha_scripts::job::{Exit, Outcome};

const EVERY: Duration = Duration::from_secs(2);
/// The fencing settings take three more programs to query, and rarely change.
const SETTINGS_EVERY: Duration = Duration::from_secs(20);
const TIMEOUT: Duration = Duration::from_secs(10);
pub(super) const BRING_UP_WITHIN: Duration = Duration::from_secs(60);
/// The pause after a failed query or bring-up.
const RETRY_AFTER: Duration = Duration::from_secs(15);
/// This covers a peer's next survey, and is shorter than the timeout of the commands.
const COMMAND_WAITS: Duration = Duration::from_secs(4);
/// Further commands are judged by the last survey.
const MAX_WAITING: usize = 64;

#[derive(Debug)]
pub enum Deferred {
    Result(JobId, Outcome),
    Command(Message),
}

#[derive(Debug)]
struct Waiting {
    what: Deferred,
    since: Instant,
    /// The number of the survey that it needs.
    survey: u64,
}

#[derive(Debug)]
struct Running {
    job: JobId,
    names: Set<String>,
    to_bring_up: Vec<String>,
    with_settings: bool,
    began: Instant,
}

#[derive(Debug, Default)]
pub struct Surveys {
    /// The crm's resources are only watched, because its agent brings them up.
    pub of_crm: Vec<String>,
    names: Set<String>,
    /// The names that have not been seen up yet. The administrator may take the others down.
    never_up: Set<String>,
    running: Option<Running>,
    completed: u64,
    due: Instant,
    bring_up_at: Instant,
    settings_due: Instant,
    /// When the last completed survey began.
    pub last_began: Instant,
    waiting: Vec<Waiting>,
}

impl Surveys {
    pub fn can_defer_command(&self) -> bool {
        !self.names.is_empty() && self.waiting.len() < MAX_WAITING
    }

    pub fn defer(&mut self, cluster: &Cluster, what: Deferred) {
        self.waiting.push(Waiting {
            what,
            since: cluster.clock.now(),
            survey: self.completed + 1 + u64::from(self.running.is_some()),
        });
    }

    pub fn take_due(&mut self, cluster: &Cluster) -> Vec<Deferred> {
        let is_due = |waiting: &mut Waiting| {
            let is_surveyed = waiting.survey <= self.completed || self.names.is_empty();
            match waiting.what {
                Deferred::Result(..) => is_surveyed || cluster.is_self_fencing(),
                Deferred::Command(_) => {
                    (is_surveyed && peers_agree(cluster)) || cluster.clock.has_passed(waiting.since + COMMAND_WAITS)
                }
            }
        };
        self.waiting
            .extract_if(.., is_due)
            .map(|waiting| waiting.what)
            .collect()
    }

    /// A promotion must not run at the same time.
    pub fn is_bringing_up(&self, group: &Group) -> bool {
        let mut names = self.running.iter().flat_map(|running| &running.to_bring_up);
        names.any(|name| group.family_disks.iter().any(|own| selects(own, name)))
    }

    pub fn begin_if_due(&mut self, cluster: &mut Cluster) {
        self.follow_configuration(cluster);
        let has_ended = matches!(cluster.phase, Phase::Leaving { .. } | Phase::Stopped);
        if self.names.is_empty() || self.running.is_some() || has_ended {
            return;
        }
        let is_awaited = self.waiting.iter().any(|waiting| waiting.survey > self.completed);
        if !is_awaited && !cluster.clock.has_passed(self.due) {
            return;
        }
        let mut to_bring_up = Vec::new();
        if !is_awaited && cluster.clock.now() >= self.bring_up_at {
            to_bring_up.extend(self.never_up.iter().filter(|name| may_bring_up(cluster, name)).cloned());
        }
        let began = cluster.clock.now();
        let may_have_come_up = cluster.disks.replicas.iter().any(|replica| !replica.state.is_up());
        let with_settings = may_have_come_up || began >= self.settings_due;
        if with_settings {
            self.settings_due = began + SETTINGS_EVERY;
        }
        let job = cluster.scripts.new_job();
        cluster.task(Task::Survey {
            job,
            with_settings,
            names: self.names.iter().cloned().collect(),
            limit: if to_bring_up.is_empty() {
                TIMEOUT
            } else {
                BRING_UP_WITHIN
            },
            to_bring_up: to_bring_up.clone(),
        });
        self.running = Some(Running {
            job,
            names: self.names.clone(),
            to_bring_up,
            with_settings,
            began,
        });
    }

    fn follow_configuration(&mut self, cluster: &mut Cluster) {
        let with_disks = cluster.groups.iter().filter(|group| !group.family_disks.is_empty());
        let mut wanted: Set<String> = with_disks.flat_map(Group::drbd_resources).map(str::to_owned).collect();
        wanted.extend(self.of_crm.iter().cloned());
        if wanted == self.names {
            return;
        }
        let mut replicas = cluster.disks.replicas.clone();
        replicas.retain(|replica| wanted.iter().any(|name| replica.is_called(name)));
        for name in wanted.iter().filter(|name| !self.names.contains(*name)) {
            self.never_up.insert(name.clone());
            if find(&replicas, name).is_none() {
                replicas.push(Replica::new(name, State::Pending));
            }
        }
        leads::surveyed(cluster, replicas);
        self.never_up.retain(|name| wanted.iter().any(|own| selects(own, name)));
        self.names = wanted;
        self.due = cluster.clock.now();
        self.bring_up_at = self.due;
    }

    /// Returns false if the job is not a survey.
    pub fn job_ended(&mut self, cluster: &mut Cluster, job: JobId, outcome: &Outcome) -> bool {
        let Some(running) = self.running.take_if(|running| running.job == job) else {
            return false;
        };
        if running.names != self.names {
            return true;
        }
        let now = cluster.clock.now();
        self.completed += 1;
        self.last_began = running.began;
        if !running.to_bring_up.is_empty() {
            self.bring_up_at = now + RETRY_AFTER;
        }
        let mut replicas: Vec<Replica> = match (&outcome.exit, Json::parse(&outcome.output)) {
            (Exit::Code(0), Ok(json)) => {
                self.due = now + EVERY;
                Vec::from_json(&json)
            }
            _ => {
                self.due = now + RETRY_AFTER;
                let unknown = |old: &Replica| Replica {
                    error: Some(
                        outcome
                            .last_words()
                            .map_or_else(|| format!("drbdctl {}", how(outcome)), str::to_owned),
                    ),
                    ..Replica::new(&old.resource, State::Unknown)
                };
                cluster.disks.replicas.iter().map(unknown).collect()
            }
        };
        if !running.with_settings {
            keep_settings(&cluster.disks.replicas, &mut replicas);
        }
        let may_be_down = |replica: &&Replica| matches!(replica.state, State::Unknown | State::Undefined | State::Down);
        let was_never_up = |replica: &&Replica| self.never_up.iter().any(|name| replica.is_called(name));
        self.never_up = replicas
            .iter()
            .filter(may_be_down)
            .filter(was_never_up)
            .map(|replica| replica.resource.clone())
            .collect();
        leads::surveyed(cluster, replicas);
        true
    }
}

fn keep_settings(before: &[Replica], replicas: &mut [Replica]) {
    for replica in replicas {
        if let Some(old) = find(before, &replica.resource) {
            replica.fenced = old.fenced;
            replica.fencing_incomplete = old.fencing_incomplete;
        }
    }
}

/// On the owner, that is left to drbddisk.
fn may_bring_up(cluster: &Cluster, name: &str) -> bool {
    let mut replicas = cluster.disks.replicas.iter().filter(|replica| replica.is_called(name));
    let mut users = cluster
        .groups
        .iter()
        .filter(|group| group.drbd_resources().any(|own| selects(own, name)));
    !cluster.has_crm
        && cluster.phase != Phase::Stopping
        && replicas.any(|replica| matches!(replica.state, State::Pending | State::Down))
        && users.all(Group::is_stopped)
}

/// Whether the peers have also seen that the resources are connected, and which disks are up to date.
fn peers_agree(cluster: &Cluster) -> bool {
    let running = cluster.peers.values().filter(|peer| peer.alive && !peer.leaving);
    running.flat_map(|peer| &peer.disks.replicas).all(|theirs| {
        let expected = match find(&cluster.disks.replicas, &theirs.resource).map(|ours| ours.state) {
            Some(State::InSync) => State::InSync,
            Some(State::Target) => State::Source,
            Some(State::Source) => State::Target,
            _ => return true,
        };
        theirs.state == expected && !theirs.behind
    })
}
