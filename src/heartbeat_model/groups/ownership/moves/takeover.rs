//! A local `hb_takeover`. The groups are requested from their owners as soon as no other move is in progress, and the
//! outcome is reported to the command. Commands are served in order of arrival, unless a newer hb_standby replaces them.

use super::{MOVE_WITHIN, Progress, Request, WAIVES_STORAGE, WHOLE};
use crate::groups::configuration::storage;
use crate::groups::ownership::by_name::GROUPS;
use crate::groups::selection::needs;
use crate::groups::state::cluster::Cluster;
use crate::groups::state::fitness::{ACCEPTS, Fitness};
use crate::groups::state::group::Group;
use crate::groups::state::hb3::{self, Ability};
use crate::groups::state::place::HEARD_WITHIN;
use crate::groups::state::say::{names, words};
use ha_base::ids::{NodeName, ResourceName};
use ha_base::msg::{Message, fields};
use ha_base::time::{Duration, Instant};
use std::collections::VecDeque;

/// The time within which the owner must begin the move.
const BEGIN_WITHIN: Duration = Duration::from_secs(30);
/// The delay before repeating the request. The peer may not have had the group yet.
const ASK_AGAIN: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Step {
    Asking {
        again: Instant,
    },
    /// The peer is releasing the groups, or our scripts are running.
    Begun {
        until: Instant,
    },
}

#[derive(Debug)]
struct Takeover {
    request: Request,
    /// The groups that have not arrived yet. A group counts as arrived even if another command moves it away again.
    keys: Vec<ResourceName>,
    step: Step,
    /// The takeover fails if no further group has arrived by this time.
    begin_by: Instant,
}

type Outcome = (Progress, String);

#[derive(Debug, Default)]
pub struct Takeovers {
    current: Option<Takeover>,
    queue: VecDeque<Request>,
}

fn report(cluster: &mut Cluster, request: &Request, progress: Progress, info: &str, giver: Option<&NodeName>) {
    let me = cluster.me.clone();
    request.report(cluster, progress, info, giver, Some(&me));
}

impl Takeovers {
    pub fn is_empty(&self) -> bool {
        self.current.is_none() && self.queue.is_empty()
    }

    /// The groups that the current takeover is waiting for.
    pub fn awaited(&self) -> &[ResourceName] {
        self.current.as_ref().map_or(&[], |takeover| &takeover.keys)
    }

    pub fn awaited_mut(&mut self) -> Option<&mut Vec<ResourceName>> {
        self.current.as_mut().map(|takeover| &mut takeover.keys)
    }

    /// The worst fitness that the current takeover accepts.
    pub fn accepts(&self) -> Fitness {
        self.current.as_ref().map_or(Fitness::Ready, |t| t.request.accepts)
    }

    /// `is_busy` says whether a move is in progress or queued.
    pub fn add(&mut self, cluster: &mut Cluster, request: Request, is_busy: bool) {
        if is_busy || !self.is_empty() {
            report(cluster, &request, Progress::Queued, "another move is in progress", None);
        } else if !hb3::accepts_takeover(cluster) {
            report(cluster, &request, Progress::Queued, "the peer is still starting", None);
        }
        self.queue.push_back(request);
    }

    /// Keeps the waiting commands from bringing back what a newer one gives away. `is_taking` says that a move to this node
    /// has begun.
    pub fn replace(&mut self, cluster: &mut Cluster, newer: &Request, is_taking: bool) {
        let mut replaced = Vec::new();
        if let Some(takeover) = &mut self.current
            && takeover.request.is_command
            && !is_taking
            && matches!(takeover.step, Step::Asking { .. })
        {
            let is_given_away = |key: &ResourceName| cluster.group(key).is_some_and(|g| newer.selects(&cluster.me, g));
            takeover.keys.retain(|key| !is_given_away(key));
            if !takeover.request.yield_to(cluster, newer) || takeover.keys.is_empty() {
                replaced.extend(self.current.take().map(|takeover| takeover.request));
            }
        }
        for mut request in std::mem::take(&mut self.queue) {
            if request.yield_to(cluster, newer) {
                self.queue.push_back(request);
            } else {
                replaced.push(request);
            }
        }
        replaced.iter().for_each(|request| request.report_replacement(cluster));
    }

    pub fn cancel(&mut self, cluster: &mut Cluster, why: &str) {
        let Self { current, queue } = std::mem::take(self);
        for request in current.map(|takeover| takeover.request).into_iter().chain(queue) {
            request.report(cluster, Progress::Failed, why, None, None);
        }
    }

    pub fn proceed(&mut self, cluster: &mut Cluster, is_busy: bool) {
        if let Some(takeover) = &mut self.current
            && let Some((progress, info)) = takeover.outcome(cluster)
        {
            report(cluster, &takeover.request, progress, &info, None);
            self.current = None;
        }
        if !is_busy {
            self.begin_next(cluster);
            self.current
                .iter_mut()
                .for_each(|takeover| takeover.ask_if_due(cluster));
        }
    }

    fn begin_next(&mut self, cluster: &mut Cluster) {
        while self.current.is_none() && !self.queue.is_empty() && hb3::accepts_takeover(cluster) {
            self.current = (self.queue.pop_front()).and_then(|request| Takeover::begin(cluster, request));
        }
    }

    /// Reports the progress of a move to this node.
    pub fn report_move(&mut self, cluster: &mut Cluster, progress: Progress, from: &NodeName) {
        if let Some(takeover) = &mut self.current {
            let until = cluster.clock.now() + MOVE_WITHIN;
            takeover.step = Step::Begun { until };
            report(cluster, &takeover.request, progress, "", Some(from));
        }
    }

    /// The groups that are still missing after a move are requested again, unless the giver could not stop them.
    pub fn move_ended(&mut self, cluster: &mut Cluster, giver: &NodeName) {
        if let Some(why) = self
            .current
            .as_ref()
            .and_then(|takeover| takeover.why_kept(cluster, giver))
            && let Some(takeover) = self.current.take()
        {
            report(cluster, &takeover.request, Progress::Failed, &why, Some(giver));
        }
        if let Some(takeover) = self.current.as_mut().filter(|t| matches!(t.step, Step::Begun { .. })) {
            let again = cluster.clock.now() + ASK_AGAIN;
            takeover.step = Step::Asking { again };
        }
    }
}

impl Takeover {
    /// Decides now which groups are wanted, because an earlier move may have changed that.
    fn begin(cluster: &mut Cluster, request: Request) -> Option<Self> {
        let mut selected = cluster.groups.iter().filter(|g| request.selects(&cluster.me, g));
        if let Some(why) = selected.find_map(|g| Some(format!("{}: {}", g.key(), request.objection(cluster, g)?))) {
            report(cluster, &request, Progress::Refused, &why, None);
            return None;
        }
        let (now, mut keys, mut has_forgotten) = (cluster.clock.now(), Vec::new(), false);
        for group in (cluster.groups.iter_mut()).filter(|g| request.selects(&cluster.me, g) && !g.is_wanted_here()) {
            if group.failures.forget() {
                has_forgotten = true;
                group.place.transit.postpone(now + HEARD_WITHIN);
            }
            if request.id.is_some() {
                group.place.departure.is_requested = true;
                group.place.needs_retry = false;
            }
            keys.push(group.key().clone());
        }
        for group in cluster.groups.iter_mut().filter(|g| request.selects(&cluster.me, g)) {
            if request.is_command && !group.is_paused && group.failed_resources().next().is_some() {
                group.retry(now);
                keys.push(group.key().clone());
            }
        }
        if request.is_forced() {
            for key in &keys {
                storage::do_without(cluster, key);
            }
        }
        if keys.is_empty() {
            report(cluster, &request, Progress::Done, "this node already has them", None);
            return None;
        }
        request.seize_older_data(cluster);
        if request.waives_storage {
            needs::waive(cluster, &keys);
        }
        if has_forgotten {
            cluster.ask_whether_forgotten();
        }
        let me = cluster.me.clone();
        request.report_restarts(cluster, &keys, &me);
        report(cluster, &request, Progress::Asked, "", None);
        Some(Self {
            request,
            keys,
            step: Step::Asking { again: now },
            begin_by: now + BEGIN_WITHIN,
        })
    }

    /// The reason that the giver reports for a group that it has kept after beginning to release it.
    fn why_kept(&self, cluster: &Cluster, giver: &NodeName) -> Option<String> {
        let peer = cluster.peers.get(giver).filter(|peer| peer.alive && peer.stable)?;
        let kept = self.keys.iter().filter(|key| peer.holds(key));
        let reason = kept
            .filter_map(|key| cluster.group(key))
            .find_map(|group| peer.reason(group))?;
        Some(format!("node {giver} keeps {}: {}", reason.key, reason.why))
    }

    /// Notes the groups that have arrived. Returns the outcome if the takeover is over.
    fn outcome(&mut self, cluster: &Cluster) -> Option<Outcome> {
        let before = self.keys.len();
        let has_failed = |group: &Group| group.has_failed() || group.failed_resources().next().is_some();
        self.keys
            .retain(|key| cluster.group(key).is_some_and(|g| !g.is_running() || has_failed(g)));
        if self.keys.len() < before {
            self.begin_by = cluster.clock.now() + BEGIN_WITHIN;
        }
        let failed = names((self.keys.iter()).filter(|key| cluster.group(key).is_some_and(has_failed)));
        let why = match self.step {
            _ if self.keys.is_empty() => return Some((Progress::Done, String::new())),
            _ if !failed.is_empty() => format!("{failed} could not be started here; see the log"),
            Step::Asking { .. } if cluster.clock.has_passed(self.begin_by) => {
                let seconds = BEGIN_WITHIN.as_secs();
                format!("the current owner did not begin the move within {seconds} s; see its log")
            }
            Step::Begun { until } if cluster.clock.has_passed(until) => {
                "starting the resources took longer than an hour".to_owned()
            }
            Step::Asking { .. } | Step::Begun { .. } => return None,
        };
        Some((Progress::Failed, why))
    }

    /// Requests the groups from their owners. Unowned groups are placed by the usual rule, which all nodes share.
    fn ask_if_due(&mut self, cluster: &mut Cluster) {
        if !matches!(self.step, Step::Asking { again } if cluster.clock.has_passed(again)) {
            return;
        }
        // A group that is moving to another node counts as held there, because that node may be starting it.
        let is_held = |key: &ResourceName| {
            cluster.peers.values().any(|p| p.alive && p.holds_or_gives(key))
                || cluster.group(key).is_some_and(|g| g.place.departure.moving.is_some())
        };
        let (now, asks) = (
            cluster.clock.now(),
            self.keys.iter().any(is_held) && hb3::accepts_takeover(cluster),
        );
        self.step = if (self.keys.iter()).all(|key| cluster.group(key).is_none_or(Group::is_wanted_here)) {
            let until = now + MOVE_WITHIN;
            Step::Begun { until }
        } else if asks && !cluster.all_can(Ability::Negotiate) {
            Step::Asking { again: Instant::NEVER }
        } else {
            Step::Asking { again: now + ASK_AGAIN }
        };
        if asks {
            let mut message = Message::new("hb_takeover")
                .with(fields::RSC_HOLD, self.request.set.as_str())
                .with(GROUPS, words(self.keys.iter().map(ResourceName::as_str)));
            if !self.request.may_separate {
                message.set(WHOLE, "1");
            }
            if self.request.is_failback {
                message.set(super::FAILBACK, "1");
            }
            if self.request.waives_storage {
                message.set(WAIVES_STORAGE, "1");
            }
            if self.request.accepts != Fitness::Ready {
                message.set(ACCEPTS, self.request.accepts.to_string());
            }
            cluster.send(message);
        }
    }
}
