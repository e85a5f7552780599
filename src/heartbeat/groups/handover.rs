//! Planned moves (standby, takeover and failback) using heartbeat 3.0.6's four-message protocol: `me` (the giver asks),
//! `other` (the taker is ready), `done` (everything is released), `done` (everything is running).
//!
//! Each node performs one move at a time, and queues further requests. This file implements the giver, and `taking` the
//! taker.

mod taking;

use super::announcer::Say;
use super::batched_release::BatchedRelease;
use super::by_name::selects;
use super::candidates;
use super::cluster::Phase;
use super::group::Group;
use super::manager::Groups;
use super::messages::TO;
use super::peer::{ClaimState, Peer};
use super::set::Set;
use super::takeover::Wanted;
use crate::transitions::Kind;
use ha_base::ids::{Generation, NodeName, ResourceName, Seq};
use ha_base::msg::{Message, fields};
use ha_base::time::{Duration, Instant};
use ha_conf::AutoFailback;
use std::collections::VecDeque;
use taking::Taking;

/// The timeout for the taker's reply, as in heartbeat 3.0.6.
const ANSWER_WITHIN: Duration = Duration::from_secs(10);
/// The delay before repeating a request to a peer that runs this implementation, in case the request was lost.
const ASK_AGAIN: Duration = Duration::from_secs(1);
/// The timeout for a move, as in heartbeat 3.0.6. Scripts may be slow.
const MOVE_WITHIN: Duration = Duration::from_secs(3600);
/// How long a move waits for a 3.0.6 node that is busy with a move of its own.
const CALM_WITHIN: Duration = Duration::from_secs(20);
/// The delay before retrying a failed failback.
const FAILBACK_AGAIN: Duration = Duration::from_secs(5);

/// A queued move.
#[derive(Debug)]
struct Request {
    set: Set,
    keys: Vec<ResourceName>,
    to: Option<NodeName>,
    /// The request ID of the originating command.
    reqid: Option<String>,
    why: String,
    /// The deadline for a 3.0.6 node to become stable.
    begin_by: Instant,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Step {
    /// `me` has been sent.
    Asked { again: Instant, until: Instant },
    /// `other` has arrived, and our scripts are running.
    Releasing { until: Instant },
    /// `done` has been sent, and the taker's scripts are running.
    Given { until: Instant },
}

/// A move in which this node gives groups to a peer.
#[derive(Debug)]
struct Handover {
    set: Set,
    keys: Vec<ResourceName>,
    to: NodeName,
    reqid: Option<String>,
    step: Step,
    /// The taker has sent `done`.
    taker_done: bool,
    batched_release: BatchedRelease,
}

/// This node's planned moves. One is in progress at a time, and the others are queued.
#[derive(Debug, Default)]
pub(super) struct Moves {
    handover: Option<Handover>,
    taking: Option<Taking>,
    queue: VecDeque<Request>,
    /// The requests from a local `hb_takeover`.
    pub(super) wanted: VecDeque<Wanted>,
    failback_at: Instant,
}

impl Moves {
    /// Whether this node is currently giving or taking groups.
    pub fn is_under_way(&self) -> bool {
        self.handover.is_some() || self.taking.is_some()
    }

    /// Whether this node is currently giving groups to the given node, or taking groups from it.
    pub fn involves(&self, node: &NodeName) -> bool {
        self.handover.as_ref().is_some_and(|h| h.to == *node) || self.taking.as_ref().is_some_and(|t| t.from == *node)
    }

    /// Whether a move is in progress or queued.
    pub fn is_any(&self) -> bool {
        self.is_under_way() || !self.queue.is_empty()
    }

    /// Whether our scripts are releasing groups for a handover.
    pub fn is_releasing(&self) -> bool {
        matches!(&self.handover, Some(h) if matches!(h.step, Step::Releasing { .. }))
    }

    /// Whether this group is leaving, or is about to.
    pub fn takes_away(&self, key: &ResourceName) -> bool {
        self.taker_of(key).is_some() || self.is_queued(key)
    }

    /// Whether a move of this group is waiting to begin.
    pub fn is_queued(&self, key: &ResourceName) -> bool {
        self.queue.iter().any(|r| r.keys.contains(key))
    }

    /// Whether this group is moving to the given node, or is about to.
    pub fn brings(&self, key: &ResourceName, to: &NodeName) -> bool {
        let queued = |r: &Request| r.to.as_ref() == Some(to) && r.keys.contains(key);
        self.taker_of(key) == Some(to) || self.queue.iter().any(queued)
    }

    /// The node that this group is being given to.
    pub fn taker_of(&self, key: &ResourceName) -> Option<&NodeName> {
        self.handover.as_ref().filter(|h| h.keys.contains(key)).map(|h| &h.to)
    }
}

impl Groups {
    /// Queues a move. It begins as soon as no other move is in progress.
    pub(super) fn request(
        &mut self,
        set: Set,
        keys: Vec<ResourceName>,
        to: Option<NodeName>,
        reqid: Option<String>,
        why: &str,
    ) {
        if self
            .moves
            .queue
            .iter()
            .any(|r| r.keys == keys && r.to == to && r.reqid == reqid)
        {
            return;
        }
        if self.moves.is_any() {
            self.tell_phase(
                &reqid,
                "queued",
                "another move is in progress",
                Some(&self.cluster.me.clone()),
                to.as_ref(),
                set,
            );
        }
        self.moves.queue.push_back(Request {
            set,
            keys,
            to,
            reqid,
            why: why.to_owned(),
            begin_by: self.cluster.clock.now() + CALM_WITHIN,
        });
    }

    /// Begins the next queued move, or the failback to a node that has joined.
    pub(super) fn begin_next_move(&mut self) {
        while !self.moves.is_under_way() {
            let waits = |r: &Request| !self.cluster.clock.has_passed(r.begin_by);
            if self.moves.queue.front().is_some_and(waits) && self.hb3_is_in_flux() {
                return;
            }
            let Some(request) = self.moves.queue.pop_front() else {
                break;
            };
            self.begin(request);
        }
        let now = self.cluster.clock.now();
        if self.moves.is_under_way()
            || !self.cluster.clock.has_passed(self.moves.failback_at)
            || !self.moves.wanted.is_empty()
        {
            return;
        }
        let due = |p: &&Peer| p.failback_due && p.can_serve() && p.has_reported && !p.has_gap;
        let due: Vec<NodeName> = self
            .cluster
            .peers
            .values()
            .filter(due)
            .map(|p| p.name.clone())
            .collect();
        for name in due {
            let peer = &self.cluster.peers[&name];
            // A 3.0.6 node refuses while it is not stable itself.
            if self.cluster.mode != AutoFailback::On || (peer.is_hb3() && !peer.stable) {
                return;
            }
            let keys = self.cluster.keys_held(|g| {
                g.spec.node == name && !peer.failed(g.key()) && !super::files::has_regrouped(&self.cluster, peer, g)
            });
            if keys.is_empty() {
                self.cluster
                    .peers
                    .get_mut(&name)
                    .expect("the group was found above")
                    .failback_due = false;
                continue;
            }
            self.moves.failback_at = now + FAILBACK_AGAIN;
            self.begin(Request {
                set: Set::FOREIGN,
                keys,
                to: Some(name),
                reqid: None,
                why: "auto_failback".to_owned(),
                begin_by: now,
            });
            return;
        }
    }

    fn begin(&mut self, mut request: Request) {
        let me = self.cluster.me.clone();
        let to_hb3 = request
            .to
            .as_ref()
            .and_then(|to| self.cluster.peers.get(to))
            .is_some_and(Peer::is_hb3);
        request.keys.retain(|k| {
            // A group that failed here is given to a 3.0.6 node only nominally.
            let given = |g: &Group| !g.is_stopped() || (to_hb3 && g.has_failed());
            self.cluster.group(k).is_some_and(given)
        });
        if request.keys.is_empty() {
            self.tell_phase(
                &request.reqid,
                "done",
                "none of the groups is on this node",
                Some(&me),
                None,
                request.set,
            );
            return;
        }
        let target = |g: &Groups, key: &ResourceName| match &request.to {
            Some(to) => g
                .cluster
                .peers
                .get(to)
                .is_some_and(|p| p.can_serve())
                .then(|| to.clone()),
            None => candidates::successor(&g.cluster, g.cluster.group(key)?).map(|p| p.name.clone()),
        };
        let Some(to) = request.keys.iter().find_map(|key| target(self, key)) else {
            let why = "no other node is active and able to take it";
            log::warn!("standby [{}] refused: {why}", request.set.as_str());
            self.tell_phase(&request.reqid, "refused", why, Some(&me), None, request.set);
            return;
        };
        let (keys, rest): (Vec<_>, Vec<_>) = request
            .keys
            .iter()
            .cloned()
            .partition(|k| target(self, k).as_ref() == Some(&to));
        let last_part = rest.is_empty();
        let (reqid, why) = (request.reqid.clone(), request.why.clone());
        if !last_part {
            // Groups for a different node follow in a separate move. The last move reports completion.
            self.moves.queue.push_front(Request { keys: rest, ..request });
        }
        let set = if last_part { request_set(self, &keys) } else { Set::ALL };
        log::info!(
            "standby [{}] ({}): asking node {to} to take {}",
            set.as_str(),
            why,
            names(&keys)
        );
        self.cluster.note(
            false,
            Kind::Move,
            &names(&keys),
            format!("asking node {to} to take it: {why}"),
        );
        self.tell_phase(&reqid, "asked", "", Some(&me), Some(&to), set);
        let now = self.cluster.clock.now();
        let step = Step::Asked {
            again: now,
            until: now + ANSWER_WITHIN,
        };
        self.moves.handover = Some(Handover {
            set,
            keys,
            to,
            reqid: reqid.filter(|_| last_part),
            step,
            taker_done: false,
            batched_release: BatchedRelease::default(),
        });
        self.go_on_with_handover();
    }

    pub(super) fn go_on_with_handover(&mut self) {
        let now = self.cluster.clock.now();
        let Some(h) = &mut self.moves.handover else { return };
        let (to, set) = (h.to.clone(), h.set);
        match h.step {
            Step::Asked { until, .. } if self.cluster.clock.has_passed(until) => {
                log::warn!("No reply to standby request of node {to}. Standby request cancelled.");
                self.end_handover(Err(format!(
                    "node {to} did not respond within {} s",
                    ANSWER_WITHIN.as_secs()
                )));
            }
            Step::Asked { again, until } if self.cluster.clock.has_passed(again) => {
                // A 3.0.6 node would treat a repeated request as a new one, and complain.
                let ours = self.cluster.peers.get(&to).is_some_and(|p| !p.is_hb3());
                h.step = Step::Asked {
                    again: if ours { now + ASK_AGAIN } else { Instant::NEVER },
                    until,
                };
                let keys = h.keys.clone();
                self.say_standby(set, "me", Some(&to), &keys);
            }
            Step::Asked { .. } => {}
            Step::Releasing { until } if self.cluster.clock.has_passed(until) => {
                self.end_handover(Err("stopping the resources took longer than an hour".to_owned()));
            }
            Step::Releasing { .. } if !h.batched_release.has_left() => h.batched_release.proceed(&mut self.cluster),
            Step::Releasing { until } => {
                let keys = h.keys.clone();
                // A group may have failed there and been acquired here again, while others are still being stopped.
                let released = |k: &ResourceName| {
                    self.cluster
                        .group(k)
                        .is_none_or(|g| g.is_stopped() || g.is_wanted_here())
                };
                if keys.iter().all(released) {
                    if let Some(h) = &mut self.moves.handover {
                        h.step = Step::Given { until };
                    }
                    self.say_standby(set, "done", Some(&to), &[]);
                    self.released_for_hb3(&to, set);
                } else if let Some(stuck) = keys
                    .iter()
                    .find(|k| self.cluster.group(k).is_some_and(|g| g.word() == "blocked"))
                {
                    self.end_handover(Err(format!("group {stuck} cannot be stopped here; see the log")));
                }
            }
            Step::Given { until } => {
                let Some(h) = &self.moves.handover else { return };
                let peer = self.cluster.peers.get(&to);
                let state = |k: &ResourceName| peer.and_then(|p| p.claims.get(k)).map(|c| c.state.clone());
                let ours = peer.is_some_and(|p| !p.is_hb3());
                let failed: Vec<&ResourceName> =
                    h.keys.iter().filter(|k| state(k) == Some(ClaimState::Failed)).collect();
                let all_run = h.keys.iter().all(|k| state(k) == Some(ClaimState::Running));
                // The taker did not take it, or the group was started here again.
                let over = h.keys.iter().all(|k| {
                    let moving = self.cluster.group(k).is_some_and(|g| g.place.moving.is_some());
                    !moving && !matches!(state(k), Some(ClaimState::Starting | ClaimState::Stopping))
                });
                let verdict = if all_run || (h.taker_done && !ours) {
                    Some(Ok(()))
                } else if !failed.is_empty() {
                    Some(Err(format!("node {to} could not start {}; see its log", names(failed))))
                } else if h.taker_done && h.keys.iter().all(|k| !matches!(state(k), Some(ClaimState::Starting))) {
                    Some(Err(format!("node {to} did not start everything")))
                } else if over && ours {
                    Some(Err(format!("node {to} does not have {}", names(&h.keys))))
                } else if self.cluster.clock.has_passed(until) {
                    Some(Err(format!("node {to} did not report within an hour")))
                } else {
                    None
                };
                if let Some(verdict) = verdict {
                    self.end_handover(verdict);
                }
            }
        }
    }

    fn end_handover(&mut self, verdict: Result<(), String>) {
        let Some(h) = self.moves.handover.take() else { return };
        let me = self.cluster.me.clone();
        match verdict {
            Ok(()) => {
                log::info!(
                    "Standby resource transfer completed: node {} has {}",
                    h.to,
                    names(&h.keys)
                );
                self.cluster.note(
                    false,
                    Kind::Move,
                    &names(&h.keys),
                    format!("done: node {} has it", h.to),
                );
                self.tell_phase(&h.reqid, "done", "", Some(&me), Some(&h.to), h.set);
            }
            Err(why) => {
                // hb_monitor repeats its request if the group still does not work.
                for group in self.cluster.groups.iter_mut().filter(|g| h.keys.contains(g.key())) {
                    group.failures.set_pending(None);
                }
                log::warn!("standby [{}] to node {} not completed: {why}", h.set.as_str(), h.to);
                self.cluster
                    .note(true, Kind::Move, &names(&h.keys), format!("not completed: {why}"));
                self.tell_phase(&h.reqid, "failed", &why, Some(&me), Some(&h.to), h.set);
            }
        }
        self.say(Say::Report(None));
    }

    fn say_standby(&mut self, set: Set, step: &'static str, to: Option<&NodeName>, keys: &[ResourceName]) {
        let (to, keys) = (to.cloned(), keys.to_vec());
        self.say(to.map(|to| Say::Standby { step, set, to, keys }));
    }

    /// Handles `ask_resources` from a peer.
    pub(super) fn standby_message(&mut self, from: &NodeName, number: (Generation, Seq), message: &Message) {
        if let (Some(peer), Some("done")) = (self.cluster.peers.get_mut(from), message.get(fields::INFO)) {
            peer.hb3_is_done();
        }
        if self.cluster.phase != Phase::Serving || message.get(TO).is_some_and(|to| to != self.cluster.me.as_str()) {
            return;
        }
        let Some(set) = message.get(fields::RSC_HOLD).map_or(Some(Set::ALL), Set::parse) else {
            return;
        };
        if self.cluster.mode == AutoFailback::Legacy {
            log::info!("Standby mode only implemented when auto_failback is on or off");
            return;
        }
        match message.get(fields::INFO) {
            Some("me") => self.peer_gives(from, number, set, &selects(message)),
            Some("other") => self.peer_is_ready(from),
            Some("done") => self.peer_is_done(from),
            other => log::warn!("node {from}: unknown standby message {other:?}; ignored"),
        }
    }

    fn peer_is_ready(&mut self, from: &NodeName) {
        let now = self.cluster.clock.now();
        let Some(h) = &mut self.moves.handover else { return };
        if h.to != *from || !matches!(h.step, Step::Asked { .. }) {
            return;
        }
        h.step = Step::Releasing {
            until: now + MOVE_WITHIN,
        };
        let (keys, set, reqid) = (h.keys.clone(), h.set, h.reqid.clone());
        log::info!("standby: {from} can take our {} resources", set.as_str());
        let me = self.cluster.me.clone();
        self.tell_phase(&reqid, "releasing", "", Some(&me), Some(from), set);
        if set.local {
            self.cluster.empty.local = false;
        }
        if set.foreign {
            self.cluster.empty.foreign = false;
        }
        let batched_release = BatchedRelease::begin(&mut self.cluster, keys, format!("handed over to {from}"));
        if let Some(h) = &mut self.moves.handover {
            h.batched_release = batched_release;
        }
        self.say(Say::Report(Some("standby")));
    }

    /// Handles `done`. The giver sends it when everything is released, and the taker when everything is running.
    fn peer_is_done(&mut self, from: &NodeName) {
        if let Some(h) = &mut self.moves.handover
            && h.to == *from
        {
            h.taker_done = true;
            return;
        }
        self.giver_has_released(from);
    }

    /// Cancels all moves, and reports the reason to the waiting commands.
    pub(super) fn end_all_moves(&mut self, why: &str) {
        for request in std::mem::take(&mut self.moves.queue) {
            self.tell_phase(&request.reqid, "failed", why, None, None, request.set);
        }
        if let Some(h) = self.moves.handover.take() {
            self.tell_phase(&h.reqid, "failed", why, None, Some(&h.to), h.set);
        }
        self.end_wanted(why);
        self.end_taking();
    }

    /// Cancels the moves involving a node that has died or restarted.
    pub(super) fn cancel_with(&mut self, node: &NodeName, why: &str) {
        if self.moves.handover.as_ref().is_some_and(|h| h.to == *node) {
            log::warn!("Cancelling pending standby operation with node {node}: {why}");
            self.end_handover(Err(format!("node {node}: {why}")));
        }
        if self.moves.taking.as_ref().is_some_and(|t| t.from == *node) {
            log::warn!("Cancelling pending standby operation of node {node}: {why}");
            self.end_taking();
        }
    }
}

/// The smallest set that covers the groups.
fn request_set(groups: &Groups, keys: &[ResourceName]) -> Set {
    let mut set = Set::NONE;
    for i in keys.iter().filter_map(|k| groups.cluster.group_index(Some(k.as_str()))) {
        if groups.cluster.groups[i].spec.node == groups.cluster.me {
            set.local = true;
        } else {
            set.foreign = true;
        }
    }
    set
}

/// Formats group names for the log.
pub(super) fn names<'a>(keys: impl IntoIterator<Item = &'a ResourceName>) -> String {
    const MOST: usize = 20;
    let mut keys = keys.into_iter().map(ResourceName::as_str);
    let first = keys.by_ref().take(MOST).collect::<Vec<_>>().join(", ");
    match keys.count() {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}
