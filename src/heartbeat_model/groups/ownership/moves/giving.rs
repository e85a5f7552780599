//! The giver's side of a planned move. It sends `me`, releases the groups after `other`, and sends `done`.
//!
//! Nothing is stopped before the taker has answered, so a refused move costs no outage. Each released group stays reserved for
//! the taker, so no third node starts it meanwhile.

use super::{MOVE_WITHIN, Move, Progress, Request, covering_set};
use crate::groups::ownership::batched_release::BatchedRelease;
use crate::groups::selection::replication::lag;
use crate::groups::selection::{candidates, needs, shapes};
use crate::groups::state::cluster::Cluster;
use crate::groups::state::disks::Lag;
use crate::groups::state::families;
use crate::groups::state::group::Group;
use crate::groups::state::hb3::{self, Ability};
use crate::groups::state::peer::ClaimState;
use crate::groups::state::peer_file::has_other_shape;
use crate::groups::state::say::{Say, names};
use crate::groups::state::set::Set;
use crate::transitions::Kind;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::sorted;
use ha_base::time::{Duration, Instant};
use std::ops::ControlFlow::{self, Break, Continue};

/// The timeout for the taker's reply, as in heartbeat 3.0.6.
const ANSWER_WITHIN: Duration = Duration::from_secs(10);
/// The delay before repeating the request, in case it was lost.
const ASK_AGAIN: Duration = Duration::from_secs(1);

#[derive(Debug)]
enum Step {
    Asking {
        again: Instant,
    },
    /// `other` has arrived, and our scripts are running.
    Releasing(BatchedRelease),
    /// `done` has been sent, and the taker's scripts are running.
    Given,
}

#[derive(Debug)]
pub struct Giving {
    keys: Vec<ResourceName>,
    to: NodeName,
    /// Its set is the one that is sent to the taker.
    request: Request,
    step: Step,
    until: Instant,
    /// The taker has sent `done`.
    is_taker_done: bool,
}

/// Such a node starts every group of the set, and only after `done`.
fn takes_whole_sets(cluster: &Cluster, node: &NodeName) -> bool {
    (cluster.peers.get(node)).is_some_and(|peer| !peer.can(Ability::MoveSingleGroups))
}

/// Adds the other groups that the taker will start along with these.
fn add_members(cluster: &Cluster, taker: &NodeName, set: Set, keys: &mut Vec<ResourceName>) {
    if takes_whole_sets(cluster, taker) {
        let known: sorted::Set<ResourceName> = keys.iter().cloned().collect();
        let members = cluster.groups.iter().filter(|g| set.holds(cluster.is_local(g)));
        keys.extend(members.map(Group::key).filter(|key| !known.contains(*key)).cloned());
    }
}

fn keys_in_order(lists: &[&Vec<&Group>]) -> Vec<ResourceName> {
    let mut groups: Vec<&Group> = lists.iter().copied().flatten().copied().collect();
    sorted::sort_by_key(&mut groups, |g| g.spec.line);
    groups.iter().map(|g| g.key().clone()).collect()
}

/// Adds the siblings that this node has acquired since the move was planned.
fn add_siblings(cluster: &Cluster, keys: &mut Vec<ResourceName>) {
    let known: sorted::Set<ResourceName> = keys.iter().cloned().collect();
    for lines in families::together(cluster, Group::is_wanted_here) {
        if lines.iter().any(|line| known.contains(line.key())) {
            keys.extend(
                lines
                    .iter()
                    .map(|line| line.key())
                    .filter(|key| !known.contains(*key))
                    .cloned(),
            );
        }
    }
}

/// Adds the blocked lines that follow these, because their stop has to be tried again first.
fn add_blocked_followers(cluster: &Cluster, keys: &mut Vec<ResourceName>) {
    for blocked in cluster.groups.iter().filter(|g| g.is_blocked() && g.takes_turns()) {
        let mut given = keys.iter().filter_map(|key| cluster.group(key));
        if given.any(|g| g.position.precedes(&blocked.position)) && !keys.contains(blocked.key()) {
            keys.push(blocked.key().clone());
        }
    }
}

/// Whether a blocked group keeps the whole set from moving. Only a command then tries to stop it again.
pub fn is_blocked_for(cluster: &Cluster, taker: &NodeName, set: Set) -> bool {
    takes_whole_sets(cluster, taker)
        && (cluster.groups.iter()).any(|g| set.holds(cluster.is_local(g)) && g.is_blocked())
}

impl Giving {
    /// Begins a move, unless there is nothing to give or no taker. Groups for a different node are returned as a further
    /// move, which reports the completion.
    pub fn begin(cluster: &mut Cluster, next: Move) -> Option<(Self, Option<Move>)> {
        let Move {
            keys,
            to,
            mut request,
            why,
        } = next;
        let (me, chosen) = (cluster.me.clone(), to.as_ref().and_then(|to| cluster.peers.get(to)));
        let must_be_told = |g: &Group| chosen.is_some_and(|p| !p.can(Ability::ReadClaims) && !p.holds(g.key()));
        let is_given = |g: &Group| !g.is_stopped() || (g.has_failed() && must_be_told(g));
        let keys: sorted::Set<ResourceName> = keys.into_iter().collect();
        let mut lists = families::together(cluster, |g| keys.contains(g.key()) && is_given(g));
        // A node with another shape takes all groups or none.
        let is_everything = cluster
            .groups
            .iter()
            .all(|g| !g.is_wanted_here() || keys.contains(g.key()));
        let accepts_other_shape = request.is_failover || (request.is_forced() && is_everything);
        if lists.len() > 1 && accepts_other_shape && shapes::has_only_last_resorts(cluster) {
            lists = vec![lists.concat()];
        }
        if !request.is_failover
            && let Some(paused) = needs::paused_dependent(cluster, &lists.concat())
        {
            let why = format!("the paused group {} would be stopped; resume it first", paused.key());
            log::warn!("standby [{}] refused: {why}", request.set.as_str());
            request.report(cluster, Progress::Refused, &why, Some(&me), None);
            return None;
        }
        let taker_of = |groups: &Vec<&Group>| {
            let is_current = |peer| {
                groups
                    .iter()
                    .all(|group| lag::of_peer(cluster, peer, group) <= request.accepted_lag)
            };
            let peer = match to {
                Some(_) => chosen.filter(|p| p.can_serve() && is_current(p))?,
                None => candidates::successor(cluster, groups, request.accepts, request.accepted_lag)
                    .filter(|peer| accepts_other_shape || !has_other_shape(cluster, peer))?,
            };
            (request.named.is_none() || peer.can(Ability::MoveSingleGroups)).then_some(&peer.name)
        };
        let Some(taker) = lists.iter().find_map(taker_of).cloned() else {
            let (progress, why) = match lists.first() {
                None => (Progress::Done, "none of the groups is on this node".to_owned()),
                Some(groups) => (Progress::Refused, candidates::why_no_successor(cluster, groups)),
            };
            if progress == Progress::Refused {
                log::warn!("standby [{}] refused: {why}", request.set.as_str());
            }
            request.report(cluster, progress, &why, Some(&me), None);
            return None;
        };
        let (given, others): (Vec<_>, Vec<_>) = lists.iter().partition(|groups| taker_of(groups) == Some(&taker));
        let [mut keys, others] = [given, others].map(|lists| keys_in_order(&lists));
        let rest = (!others.is_empty()).then(|| Move {
            keys: others,
            to,
            request: request.clone(),
            why: why.clone(),
        });
        request.set = rest.as_ref().map_or_else(|| covering_set(cluster, &keys), |_| Set::ALL);
        if request.id.is_none() && is_blocked_for(cluster, &taker, request.set) {
            let why = "a group of that set cannot be stopped here";
            log::warn!("standby [{}] refused: {why}", request.set.as_str());
            return None;
        }
        add_members(cluster, &taker, request.set, &mut keys);
        let (set, names) = (request.set.as_str(), names(&keys));
        log::info!("standby [{set}] ({why}): asking node {taker} to take {names}");
        cluster.note(
            false,
            Kind::Move,
            &names,
            format!("asking node {taker} to take it: {why}"),
        );
        request.report_restarts(cluster, &keys, &taker);
        request.report(cluster, Progress::Asked, "", Some(&me), Some(&taker));
        request.id.take_if(|_| rest.is_some());
        let now = cluster.clock.now();
        let giving = Self {
            keys,
            to: taker,
            request,
            step: Step::Asking { again: now },
            until: now + ANSWER_WITHIN,
            is_taker_done: false,
        };
        Some((giving, rest))
    }

    /// Continues the move of a previous core, whose groups are already stopping.
    pub fn resume(cluster: &Cluster, to: &NodeName, set: Set) -> Self {
        let mut keys = Vec::new();
        add_members(cluster, to, set, &mut keys);
        Self {
            keys,
            to: to.clone(),
            request: Request::of_set(set),
            step: Step::Releasing(BatchedRelease::default()),
            until: cluster.clock.now() + MOVE_WITHIN,
            is_taker_done: false,
        }
    }

    pub fn set(&self) -> Set {
        self.request.set
    }

    pub fn taker(&self) -> &NodeName {
        &self.to
    }

    pub fn keys_mut(&mut self) -> &mut Vec<ResourceName> {
        &mut self.keys
    }

    pub fn includes(&self, key: &ResourceName) -> bool {
        self.keys.contains(key)
    }

    pub fn separates(&self, key: &ResourceName) -> bool {
        self.request.may_separate && self.includes(key)
    }

    /// Whether the taker will start the group, whatever happens to it here in the meantime.
    pub fn reserves(&self, cluster: &Cluster, group: &Group) -> bool {
        let is_member = || self.request.set.holds(cluster.is_local(group)) || self.includes(group.key());
        !self.is_asking() && takes_whole_sets(cluster, &self.to) && is_member()
    }

    pub fn is_asking(&self) -> bool {
        matches!(self.step, Step::Asking { .. })
    }

    pub fn is_releasing(&self) -> bool {
        matches!(self.step, Step::Releasing(_))
    }

    /// Handles `other`.
    pub fn release(&mut self, cluster: &mut Cluster) -> Option<Say> {
        if !self.is_asking() {
            return None;
        }
        let (me, to, set) = (cluster.me.clone(), &self.to, self.request.set);
        log::info!("standby: {to} can take our {} resources", set.as_str());
        self.request
            .report(cluster, Progress::Releasing, "", Some(&me), Some(to));
        cluster.empty = cluster.empty.without(set);
        add_members(cluster, to, set, &mut self.keys);
        if !self.request.may_separate {
            add_siblings(cluster, &mut self.keys);
            add_blocked_followers(cluster, &mut self.keys);
        }
        for group in cluster.groups.iter_mut().filter(|group| !group.family_disks.is_empty()) {
            if self.includes(group.key()) {
                group.place.departure.accepted_lag = self.request.accepted_lag;
            }
        }
        for group in cluster.groups.iter_mut().filter(|group| self.includes(group.key())) {
            group.plan_release(self.request.motive());
            group.place.departure.sent_away |= self.request.is_command;
        }
        let batches = BatchedRelease::begin(cluster, self.keys.clone(), format!("handed over to {to}"));
        (self.step, self.until) = (Step::Releasing(batches), cluster.clock.now() + MOVE_WITHIN);
        Some(Say::Report(Some("standby")))
    }

    /// Handles `done`.
    pub fn taker_is_done(&mut self) {
        self.is_taker_done = true;
    }

    /// Takes the next step. Breaks with the result when the move is over.
    pub fn proceed(&mut self, cluster: &mut Cluster) -> ControlFlow<Result<(), String>, Option<Say>> {
        let (to, set, is_late) = (self.to.clone(), self.request.set, cluster.clock.has_passed(self.until));
        let mut given = self.keys.iter().filter_map(|key| cluster.group(key));
        if self.is_releasing()
            && let Some(stuck) = given.find_map(Group::stuck)
        {
            return Break(Err(stuck.why.clone()));
        }
        let (step, keys) = match &mut self.step {
            Step::Asking { .. } if is_late => {
                log::warn!("No reply to standby request of node {to}. Standby request cancelled.");
                let seconds = ANSWER_WITHIN.as_secs();
                return Break(Err(format!("node {to} did not respond within {seconds} s")));
            }
            Step::Asking { again } if cluster.clock.has_passed(*again) => {
                *again = match cluster.peers.get(&to).is_some_and(|p| p.can(Ability::Negotiate)) {
                    true => cluster.clock.now() + ASK_AGAIN,
                    false => Instant::NEVER,
                };
                ("me", self.keys.clone())
            }
            Step::Asking { .. } => return Continue(None),
            Step::Releasing(_) if is_late => {
                return Break(Err("stopping the resources took longer than an hour".to_owned()));
            }
            Step::Releasing(batches) if !batches.has_left() => {
                batches.proceed(cluster);
                return Continue(None);
            }
            Step::Releasing(_) => {
                let groups = || self.keys.iter().filter_map(|key| cluster.group(key));
                // A group may have failed there and been acquired here again, while others are still being stopped.
                if !groups().all(|g| g.is_stopped() || g.is_wanted_here()) {
                    return Continue(None);
                }
                if self.request.accepted_lag < Lag::Older && groups().any(|group| lag::is_only_here(cluster, group)) {
                    return Break(Err(format!(
                        "DRBD was disconnected during the move, so {to} has older data; restarting the resources here"
                    )));
                }
                // A reload may have removed or renamed a line meanwhile.
                self.keys.retain(|key| cluster.group(key).is_some());
                self.step = Step::Given;
                hb3::gave(cluster, &to, set);
                ("done", Vec::new())
            }
            Step::Given => {
                let timeout = || is_late.then(|| Err(format!("node {to} did not report within an hour")));
                return self.result(cluster).or_else(timeout).map_or(Continue(None), Break);
            }
        };
        let accepts = self.request.accepts;
        Continue(Some(Say::Standby {
            step,
            set,
            to,
            keys,
            accepts,
            waives_storage: self.request.waives_storage,
        }))
    }

    /// What the taker has done with the groups, once that is known.
    fn result(&self, cluster: &Cluster) -> Option<Result<(), String>> {
        let (to, keys, peer) = (&self.to, &self.keys, cluster.peers.get(&self.to));
        let state = |key: &ResourceName| peer.and_then(|p| p.claims.get(key)).map(|c| &c.state);
        let sends_claims = peer.is_some_and(|p| p.can(Ability::SendClaims));
        // A group that has failed keeps its claim if another one needs its storage.
        let is_failing = |key: &&ResourceName| {
            let reason = peer
                .zip(cluster.group(key))
                .and_then(|(peer, group)| peer.reason(group));
            let has_failed = reason.is_some_and(|reason| reason.failing.is_some() && reason.is_starting.is_none());
            state(key) == Some(&ClaimState::Running) && has_failed
        };
        if let Some(key) = keys.iter().find(is_failing) {
            return Some(Err(format!("node {to} could not start {key}; see its log")));
        }
        // Its groups may have other names.
        if let Some(peer) = peer.filter(|peer| has_other_shape(cluster, peer))
            && !peer.claims.is_empty()
            && peer.claims.values().all(|claim| claim.state == ClaimState::Running)
        {
            return Some(Ok(()));
        }
        if keys.iter().all(|k| state(k) == Some(&ClaimState::Running)) || (self.is_taker_done && !sends_claims) {
            return Some(Ok(()));
        }
        let failed = names(keys.iter().filter(|k| peer.is_some_and(|p| p.failure(k).is_some())));
        // The taker did not take it, or the group was started here again.
        let is_settled = |key: &ResourceName| {
            cluster.group(key).is_none_or(|g| g.place.departure.moving.is_none())
                && !matches!(state(key), Some(ClaimState::Starting | ClaimState::Stopping))
        };
        Some(Err(if !failed.is_empty() {
            format!("node {to} could not start {failed}; see its log")
        } else if self.is_taker_done && keys.iter().all(|k| state(k) != Some(&ClaimState::Starting)) {
            format!("node {to} did not start everything")
        } else if sends_claims && keys.iter().all(is_settled) {
            format!("node {to} does not have {}", names(keys))
        } else {
            return None;
        }))
    }

    /// What a taker that is waiting for the whole set must be sent if the move ends now.
    pub fn cancellation(&self, cluster: &Cluster) -> Option<Say> {
        (self.is_releasing() && takes_whole_sets(cluster, &self.to)).then(|| Say::Cancel(self.to.clone()))
    }

    pub fn end(self, cluster: &mut Cluster, result: Result<(), String>) {
        let (me, to, names) = (cluster.me.clone(), &self.to, names(&self.keys));
        let Err(why) = result else {
            log::info!("Standby resource transfer completed: node {to} has {names}");
            for group in cluster
                .groups
                .iter_mut()
                .filter(|g| self.request.is_failover && self.includes(g.key()))
            {
                group.place.failovers += 1;
            }
            cluster.note(false, Kind::Move, &names, format!("done: node {to} has it"));
            return self.request.report(cluster, Progress::Done, "", Some(&me), Some(to));
        };
        // hb_monitor repeats its request if the group still does not work.
        for group in cluster.groups.iter_mut().filter(|g| self.includes(g.key())) {
            group.failures.set_pending(None);
        }
        let set = self.request.set.as_str();
        log::warn!("standby [{set}] to node {to} not completed: {why}");
        cluster.note(true, Kind::Move, &names, format!("not completed: {why}"));
        self.request
            .report(cluster, Progress::Failed, &why, Some(&me), Some(to));
    }

    /// Ends the move because this node is stopping everything anyway.
    pub fn abandon(self, cluster: &mut Cluster, why: &str) {
        self.request
            .report(cluster, Progress::Failed, why, None, Some(&self.to));
    }

    /// Returns the move to the queue, in favour of the taker's own.
    pub fn postpone(self, cluster: &mut Cluster) -> Move {
        let Self { keys, request, .. } = self;
        let info = "the peer's standby request takes precedence";
        request.report(cluster, Progress::Queued, info, None, None);
        let (to, why) = (None, "hb_standby".to_owned());
        Move { keys, to, request, why }
    }
}
