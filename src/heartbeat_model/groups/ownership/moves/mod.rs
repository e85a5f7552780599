//! Planned moves (standby, takeover and failback), using the four messages of heartbeat 3.0.6: `me` (the giver asks),
//! `other` (the taker is ready), `done` (everything is released), `done` (everything is running).
//!
//! A [`Move`] names its groups. For a taker that cannot move single groups, it grows to whole sets when it begins. Each node
//! takes part in one move at a time, and queues the others. A takeover asks the owner to begin a move.

mod failback;
mod giving;
mod request;
mod restarts;
mod standby;
mod takeover;
mod taking;
#[cfg(test)]
mod tests;

use super::by_name::{GROUPS, selects};
use super::new_lines::NewLines;
use crate::groups::configuration::edit::Edit;
use crate::groups::protection::fencing::Fencing;
use crate::groups::selection::needs;
use crate::groups::state::bequest::{OpenMove, Stage};
use crate::groups::state::cluster::{Cluster, Phase};
use crate::groups::state::disks::Lag;
use crate::groups::state::fitness::Fitness;
use crate::groups::state::group::Group;
use crate::groups::state::hb3::{self, Ability, Event};
use crate::groups::state::peer::Peer;
use crate::groups::state::peer_file::{has_other_shape, reports_file};
use crate::groups::state::say::{Say, TO};
use crate::groups::state::set::Set;
use giving::Giving;
use ha_base::ids::{Generation, NodeName, ResourceName, Seq};
use ha_base::msg::{Message, fields};
use ha_base::problem::IN_STATE;
use ha_base::time::{Duration, Instant};
use ha_conf::AutoFailback;
use std::collections::VecDeque;
use std::ops::ControlFlow::{Break, Continue};
use takeover::Takeovers;
use taking::Taking;

pub(crate) use request::{Progress, Request, refusal};
pub(crate) use restarts::restarts;

/// A field of `hb_takeover`: the siblings of the listed groups are wanted too.
const WHOLE: &str = "hb_families";
/// A field of `hb_takeover`: no administrator has asked for it.
const FAILBACK: &str = "hb_failback";
/// A field of `hb_takeover` and of a standby request: the listed groups may be separated from their storage.
pub(crate) const WAIVES_STORAGE: &str = "hb_waives_storage";
/// The timeout for a move, as in heartbeat 3.0.6. Scripts may be slow.
const MOVE_WITHIN: Duration = Duration::from_secs(3600);
/// How long a move waits for a taker that is busy with a move of its own.
const CALM_WITHIN: Duration = Duration::from_secs(20);
/// How long a peer's requests are ignored after a move has been undone.
const UNDONE_FOR: Duration = Duration::from_secs(20);
/// The delay before retrying a move that was not requested.
const AUTOMATIC_AGAIN: Duration = Duration::from_secs(5);
/// The delay before repeating a request for a failback that the owner has refused.
const FAILBACK_AGAIN: Duration = Duration::from_secs(300);

/// Groups that this node is to give away.
#[derive(Debug)]
struct Move {
    keys: Vec<ResourceName>,
    /// By default, each group goes to its successor.
    to: Option<NodeName>,
    request: Request,
    why: String,
}

#[derive(Debug, Default)]
enum Role {
    #[default]
    Idle,
    Giving(Giving),
    Taking(Taking),
}

#[derive(Debug, Default)]
pub(crate) struct Moves {
    role: Role,
    /// Each move has the time at which it begins even if its taker is busy.
    queue: VecDeque<(Move, Instant)>,
    takeovers: Takeovers,
    automatic_at: Instant,
    failback_at: Instant,
}

impl Moves {
    /// Whether this node is currently giving or taking groups.
    pub fn is_under_way(&self) -> bool {
        self.partner().is_some()
    }

    /// Whether the current move takes the group away from its siblings, because a command has named it.
    pub fn separates(&self, key: &ResourceName) -> bool {
        matches!(&self.role, Role::Giving(giving) if giving.separates(key))
    }

    /// The node that this one is currently giving groups to, or taking groups from.
    pub fn partner(&self) -> Option<&NodeName> {
        match &self.role {
            Role::Idle => None,
            Role::Giving(giving) => Some(giving.taker()),
            Role::Taking(taking) => Some(taking.giver()),
        }
    }

    /// Whether a peer that reports no file is handing over a set that includes the lines which prefer this node.
    pub fn is_offered(&self, cluster: &Cluster, preferred: &NodeName) -> bool {
        let Role::Taking(taking) = &self.role else { return false };
        taking.set().holds(preferred == taking.giver()) && !cluster.peers.get(taking.giver()).is_some_and(reports_file)
    }

    /// Extends the moves to the lines that a reload has added to them.
    pub fn add_new_lines(&mut self, cluster: &Cluster, new_lines: &NewLines) {
        let current = match &mut self.role {
            Role::Idle => None,
            Role::Giving(giving) => Some(giving.keys_mut()),
            Role::Taking(taking) => Some(taking.keys_mut()),
        };
        let queued = self.queue.iter_mut().map(|(queued, _)| &mut queued.keys);
        for keys in queued.chain(current).chain(self.takeovers.awaited_mut()) {
            new_lines.add_to(cluster, keys);
        }
    }

    fn is_busy(&self) -> bool {
        self.is_under_way() || !self.queue.is_empty()
    }

    /// Whether our scripts are releasing groups for a move.
    pub fn is_releasing(&self) -> bool {
        matches!(&self.role, Role::Giving(giving) if giving.is_releasing())
    }

    /// Whether this group is leaving, or is about to.
    pub fn takes_away(&self, key: &ResourceName) -> bool {
        self.taker_of(key).is_some() || self.is_queued(key)
    }

    /// Whether this group is part of the current move.
    pub fn includes(&self, key: &ResourceName) -> bool {
        self.taker_of(key).is_some() || matches!(&self.role, Role::Taking(taking) if taking.includes(key))
    }

    /// Whether a move of this group is waiting to begin.
    pub fn is_queued(&self, key: &ResourceName) -> bool {
        self.queue.iter().any(|(queued, _)| queued.keys.contains(key))
    }

    /// The node that this group is being given to.
    pub fn taker_of(&self, key: &ResourceName) -> Option<&NodeName> {
        match &self.role {
            Role::Giving(giving) if giving.includes(key) => Some(giving.taker()),
            Role::Giving(_) | Role::Taking(_) | Role::Idle => None,
        }
    }

    /// The node that is being given the whole set of this group.
    pub fn taker_of_set(&self, cluster: &Cluster, group: &Group) -> Option<&NodeName> {
        match &self.role {
            Role::Giving(giving) if giving.reserves(cluster, group) => Some(giving.taker()),
            Role::Giving(_) | Role::Taking(_) | Role::Idle => None,
        }
    }

    /// The move that a new core must complete. Any other is abandoned, and the claims then show what remains to be done.
    pub fn open_move(&self, cluster: &Cluster) -> Option<OpenMove> {
        let (set, stage) = match &self.role {
            Role::Giving(giving) if giving.is_releasing() => (giving.set(), Stage::Releasing),
            Role::Taking(taking) if taking.is_acquiring() => (taking.set(), Stage::Acquiring),
            Role::Taking(taking) => (taking.set(), Stage::Awaiting),
            Role::Giving(_) | Role::Idle => return None,
        };
        let peer = cluster.peers.get(self.partner()?)?;
        let (sends_claims, peer) = (peer.can(Ability::SendClaims), peer.name.clone());
        (!sends_claims).then_some(OpenMove { peer, set, stage })
    }

    pub fn resume(&mut self, cluster: &mut Cluster, OpenMove { peer, set, stage }: &OpenMove) {
        if !cluster.peers.contains_key(peer) {
            return;
        }
        if *stage == Stage::Awaiting {
            hb3::inherit_release(cluster, peer, *set);
        }
        self.role = match stage {
            Stage::Releasing => Role::Giving(Giving::resume(cluster, peer, *set)),
            Stage::Awaiting | Stage::Acquiring => {
                Role::Taking(Taking::resume(cluster, peer, *set, *stage == Stage::Acquiring))
            }
        };
    }

    /// Handles `hb_standby`. `by` is the command or client.
    pub fn standby(&mut self, cluster: &mut Cluster, fencing: &Fencing, request: Request, by: &str) {
        if let Some(why) = refusal(cluster, fencing) {
            log::warn!("standby request refused: {why}");
            return request.report(cluster, Progress::Refused, why, None, None);
        }
        if request.is_command {
            self.takeovers
                .replace(cluster, &request, matches!(self.role, Role::Taking(_)));
        }
        let mut keys = Vec::new();
        let is_arriving = |group: &Group| {
            request.is_command && matches!(&self.role, Role::Taking(taking) if taking.includes(group.key()))
        };
        let is_ours = |group: &Group| !group.is_stopped() || is_arriving(group);
        for group in (cluster.groups.iter_mut()).filter(|g| is_ours(g) && request.selects(&cluster.me, g)) {
            group.place.departure.sent_away = true;
            keys.push(group.key().clone());
        }
        log::info!("{} wants to go standby [{}]", cluster.me, request.set.as_str());
        let (to, why) = (None, by.to_owned());
        self.enqueue(cluster, Move { keys, to, request, why });
    }

    /// Handles `hb_takeover`.
    pub fn takeover(&mut self, cluster: &mut Cluster, fencing: &Fencing, request: Request) {
        // Legacy mode has no moves, but needs a way to do without a node that has newer data.
        if cluster.mode == AutoFailback::Legacy && request.seize_older_data(cluster) {
            return request.report(cluster, Progress::Done, "starting with the older data", None, None);
        }
        if let Some(why) = refusal(cluster, fencing) {
            log::warn!("takeover request refused: {why}");
            return request.report(cluster, Progress::Refused, why, None, None);
        }
        log::info!("{} wants to take over [{}]", cluster.me, request.set.as_str());
        if request.is_command {
            self.replace_queued_standbys(cluster, &request);
        }
        self.takeovers.add(cluster, request, self.is_busy());
    }

    /// Keeps the queued commands from giving away what a newer one asks for.
    fn replace_queued_standbys(&mut self, cluster: &mut Cluster, newer: &Request) {
        for (mut queued, by) in std::mem::take(&mut self.queue) {
            if !queued.request.yield_to(cluster, newer) {
                queued.request.report_replacement(cluster);
                continue;
            }
            if queued.request.is_command {
                let is_taken_back =
                    |key: &ResourceName| cluster.group(key).is_some_and(|g| newer.selects(&cluster.me, g));
                queued.keys.retain(|key| !is_taken_back(key));
            }
            self.queue.push_back((queued, by));
        }
    }

    /// Whether a takeover by this node is in progress or queued.
    pub fn is_requesting(&self) -> bool {
        !self.takeovers.is_empty()
    }

    /// The groups that this node has requested, and that have not arrived.
    pub fn awaited(&self) -> &[ResourceName] {
        self.takeovers.awaited()
    }

    /// Handles `hb_takeover` from a peer.
    pub fn peer_wants(&mut self, cluster: &mut Cluster, edit: Option<&Edit>, from: &NodeName, message: &Message) {
        let is_possible = cluster.mode != AutoFailback::Legacy && cluster.phase == Phase::Serving;
        let Some(set) = Set::of_takeover(message).filter(|_| is_possible) else {
            return;
        };
        let is_on_its_way = |key: &ResourceName| {
            let brings = |(queued, _): &(Move, _)| queued.to.as_ref() == Some(from) && queued.keys.contains(key);
            self.taker_of(key) == Some(from) || self.queue.iter().any(brings)
        };
        // The set is named from the requester's point of view, so its local groups are those that prefer it.
        let is_named = selects(message);
        let mut keys =
            cluster.keys_held(|g| set.holds(g.spec.node == *from) && is_named(g.key()) && !is_on_its_way(g.key()));
        let accepts = Fitness::accepted_by(message);
        if cluster
            .peers
            .get(from)
            .is_some_and(|peer| has_other_shape(cluster, peer))
        {
            keys = cluster.keys_held(|g| accepts == Fitness::Dark && !is_on_its_way(g.key()));
        }
        // The requester may be heartbeat 3.0.6.
        if message.get(WAIVES_STORAGE).is_none() {
            needs::add_tied_lines(cluster, &mut keys, 0);
            keys.retain(|key| cluster.group(key).is_some_and(|g| !g.is_stopped()) && !is_on_its_way(key));
        }
        // The request is repeated until the move is complete.
        let has_just_stayed = |group: &Group| {
            let undone = group.undone.as_ref();
            undone.is_some_and(|undone| !cluster.clock.has_passed(undone.at + UNDONE_FOR))
        };
        if keys.iter().filter_map(|key| cluster.group(key)).any(has_just_stayed) {
            return;
        }
        let edit = edit.filter(|_| accepts != Fitness::Dark);
        if let Some(why) = edit.and_then(|edit| edit.objection(cluster, |g| keys.contains(g.key()), false)) {
            log::warn!("node {from}: its takeover request is refused: {why}");
            return;
        }
        for group in cluster.groups.iter_mut().filter(|g| keys.contains(g.key())) {
            group.place.departure.sent_away = true;
        }
        if !keys.is_empty() {
            let why = format!("node {from} requested it with hb_takeover");
            let to = Some(from.clone());
            let request = Request {
                accepted_lag: Lag::accepted_by(message),
                is_failback: message.get(FAILBACK).is_some(),
                may_separate: message.get(GROUPS).is_some() && message.get(WHOLE).is_none(),
                ..Request::of_set(covering_set(cluster, &keys))
            };
            self.enqueue(cluster, Move { keys, to, request, why });
        }
    }

    /// Queues a move that a fault has made necessary.
    pub fn give(
        &mut self,
        cluster: &mut Cluster,
        keys: Vec<ResourceName>,
        to: Option<NodeName>,
        accepted_lag: Lag,
        why: &str,
    ) {
        for group in cluster.groups.iter_mut().filter(|group| keys.contains(group.key())) {
            group.place.departure.sent_away = true;
        }
        let request = Request {
            accepted_lag,
            is_failover: true,
            ..Request::of_set(covering_set(cluster, &keys))
        };
        let why = why.to_owned();
        self.enqueue(cluster, Move { keys, to, request, why });
    }

    /// Hands over group `i`, which is running but does not work here, to a node that would not take it if it were merely
    /// released.
    pub fn give_failing(&mut self, cluster: &mut Cluster, i: usize, to: NodeName, why: String) {
        let group = &mut cluster.groups[i];
        log::error!(target: IN_STATE, "CRIT: group {}: Giving up resources due to failure: {why}", group.key());
        group.failures.set_pending(Some(why));
        let keys = vec![group.key().clone()];
        self.give(cluster, keys, Some(to), Lag::Dependent, "it has failed on this node");
    }

    /// Offers group `i`, which could not be started, to a peer that does not notice that by itself. The scripts of
    /// heartbeat 3.0.6 do the same after 30 s.
    pub fn offer_failed(&mut self, cluster: &mut Cluster, i: usize) {
        let must_be_asked = |p: &&Peer| p.can_serve() && p.has_reported && !p.can(Ability::ReadClaims);
        let to = cluster.peers.values().find(must_be_asked).map(|p| p.name.clone());
        cluster.groups[i].failures.set_unoffered(to.is_none());
        if to.is_some() && cluster.phase == Phase::Serving && cluster.mode != AutoFailback::Legacy {
            let keys = vec![cluster.groups[i].key().clone()];
            self.give(cluster, keys, to, Lag::Dependent, "it cannot be started here");
        }
    }

    /// Handles the starts that failed before such a peer had reported its groups.
    pub fn offer_earlier_failures(&mut self, cluster: &mut Cluster) {
        for i in 0..cluster.groups.len() {
            let group = &mut cluster.groups[i];
            let is_unoffered = group.failures.is_unoffered();
            group.failures.set_unoffered(false);
            if is_unoffered && group.is_stopped() && !cluster.peers.values().any(|p| p.holds(group.key())) {
                self.offer_failed(cluster, i);
            }
        }
    }

    /// Requests the groups that prefer this node. A request that has had no effect is repeated only after a long pause.
    pub fn fail_back_when_ready(&mut self, cluster: &mut Cluster, fencing: &Fencing) {
        if self.is_busy() || self.is_requesting() {
            return;
        }
        match failback::to_this_node(cluster, fencing) {
            None => self.failback_at = Instant::default(),
            Some(request) if cluster.clock.has_passed(self.failback_at) => {
                self.failback_at = cluster.clock.now() + FAILBACK_AGAIN;
                self.takeover(cluster, fencing, request);
            }
            Some(_) => {}
        }
    }

    fn enqueue(&mut self, cluster: &mut Cluster, new: Move) {
        let is_same =
            |(old, _): &(Move, _)| old.keys == new.keys && old.to == new.to && old.request.id == new.request.id;
        if self.queue.iter().any(is_same) {
            return;
        }
        if self.is_busy() {
            let (me, why) = (cluster.me.clone(), "another move is in progress");
            (new.request).report(cluster, Progress::Queued, why, Some(&me), new.to.as_ref());
        }
        self.queue.push_back((new, cluster.clock.now() + CALM_WITHIN));
    }

    /// Begins the next queued move, or else the one that a standby or a failback calls for.
    pub fn begin_next(&mut self, cluster: &mut Cluster, we_said_stable: bool) -> Option<Say> {
        while !self.is_under_way() {
            let next = match self.queue.front() {
                Some((_, by)) if !cluster.clock.has_passed(*by) && !hb3::accepts_standby(cluster, we_said_stable) => {
                    None
                }
                Some(_) => self.queue.pop_front(),
                None if self.takeovers.is_empty() && cluster.clock.has_passed(self.automatic_at) => {
                    let automatic = standby::next(cluster).or_else(|| failback::to_peer(cluster))?;
                    self.automatic_at = cluster.clock.now() + AUTOMATIC_AGAIN;
                    Some((automatic, cluster.clock.now()))
                }
                None => None,
            };
            let (next, by) = next?;
            if let Some((giving, rest)) = Giving::begin(cluster, next) {
                let is_covered = |other: &Move| {
                    other.to.as_ref() == Some(giving.taker()) && other.keys.iter().all(|key| giving.includes(key))
                };
                (self.queue).retain(|(other, _)| other.request.id.is_some() || !is_covered(other));
                rest.into_iter().for_each(|rest| self.queue.push_front((rest, by)));
                self.role = Role::Giving(giving);
                return self.go_on_giving(cluster);
            }
        }
        None
    }

    pub fn go_on_giving(&mut self, cluster: &mut Cluster) -> Option<Say> {
        let Role::Giving(giving) = &mut self.role else {
            return None;
        };
        match giving.proceed(cluster) {
            Continue(say) => say,
            Break(result) => {
                let cancellation = giving.cancellation(cluster);
                let report = self.end(cluster, result);
                cancellation.or(report)
            }
        }
    }

    pub fn go_on_taking(&mut self, cluster: &mut Cluster) -> Option<Say> {
        self.takeovers.proceed(cluster, self.is_busy());
        let Role::Taking(taking) = &self.role else { return None };
        let say = taking.proceed(cluster).break_value()?;
        self.end(cluster, Ok(()));
        say
    }

    /// Ends the current move. The result is reported only by the giver.
    fn end(&mut self, cluster: &mut Cluster, result: Result<(), String>) -> Option<Say> {
        match std::mem::take(&mut self.role) {
            Role::Idle => None,
            Role::Giving(giving) => {
                giving.end(cluster, result);
                Some(Say::Report(None))
            }
            Role::Taking(taking) => {
                hb3::note(cluster, taking.giver(), Event::ReleaseOver);
                self.takeovers.move_ended(cluster, taking.giver());
                None
            }
        }
    }

    /// Handles `ask_resources` from a peer.
    pub fn message(
        &mut self,
        cluster: &mut Cluster,
        fencing: &Fencing,
        (from, number): (&NodeName, (Generation, Seq)),
        message: &Message,
    ) -> Option<Say> {
        let is_for_me = message.get(TO).is_none_or(|to| to == cluster.me.as_str());
        let is_partner = self.partner() == Some(from);
        let set = Set::of_message(message).filter(|_| is_for_me && (is_partner || cluster.phase == Phase::Serving))?;
        match (message.get(fields::INFO), &mut self.role) {
            _ if cluster.mode == AutoFailback::Legacy => {
                log::info!("Standby mode only implemented when auto_failback is on or off");
            }
            (Some("me"), _) if fencing.obstacle(cluster).is_some() => log::warn!(
                "node {from}: not answering its standby request, because a node that may also have the groups has not been fenced yet"
            ),
            (Some("me"), _) => {
                if self.make_way(cluster, from) {
                    hb3::note(cluster, from, Event::Accepted(number));
                    let accepts = Fitness::accepted_by(message).max(self.takeovers.accepts());
                    let taking = Taking::accept(cluster, from, set, accepts, selects(message));
                    if message.get(WAIVES_STORAGE).is_some() {
                        taking.waive_storage(cluster);
                    }
                    self.takeovers.report_move(cluster, Progress::Releasing, from);
                    self.role = Role::Taking(taking);
                }
            }
            (Some("other"), Role::Giving(giving)) if is_partner => return giving.release(cluster),
            (Some("done"), Role::Giving(giving)) if is_partner => giving.taker_is_done(),
            (Some("done"), Role::Taking(taking)) if is_partner && !taking.is_acquiring() => {
                taking.acquire(cluster);
                self.takeovers.report_move(cluster, Progress::Acquiring, from);
            }
            (Some("other" | "done"), _) => {}
            (other, _) => log::warn!("node {from}: unknown standby message {other:?}; ignored"),
        }
        None
    }

    /// The master has shown that it can run scripts.
    pub fn master_replied(&mut self) -> Option<Say> {
        match &mut self.role {
            Role::Taking(taking) => taking.answer(),
            Role::Giving(_) | Role::Idle => None,
        }
    }

    /// Returns true if the peer's standby request can be accepted now. If both nodes ask simultaneously, the one with the
    /// lower name gives first, and the other queues its move again.
    fn make_way(&mut self, cluster: &mut Cluster, from: &NodeName) -> bool {
        let it_waits = cluster.me < *from && cluster.peers.get(from).is_some_and(|p| p.can(Ability::Negotiate));
        let can_accept = match &self.role {
            Role::Idle => true,
            Role::Giving(giving) => giving.taker() == from && giving.is_asking() && !it_waits,
            Role::Taking(taking) => {
                taking.giver() == from && !taking.is_acquiring() && !hb3::has_begun_release(cluster, from)
            }
        };
        if !can_accept {
            log::info!("node {from}: its standby request is queued until the current move completes");
        } else if let Role::Giving(giving) = std::mem::take(&mut self.role) {
            self.queue.push_front((giving.postpone(cluster), cluster.clock.now()));
        }
        can_accept
    }

    /// Ends a move whose giver reports that it hands nothing to us.
    pub fn peer_reported(&mut self, cluster: &mut Cluster, from: &NodeName) {
        if matches!(&self.role, Role::Taking(taking) if taking.giver() == from && taking.is_abandoned(cluster)) {
            log::info!("standby: node {from} cancelled its move");
            self.end(cluster, Ok(()));
        }
    }

    /// Cancels the move with a node that has died or restarted.
    pub fn cancel_with(&mut self, cluster: &mut Cluster, node: &NodeName, why: &str) -> Option<Say> {
        match self.role {
            _ if self.partner() != Some(node) => return None,
            Role::Giving(_) => log::warn!("Cancelling pending standby operation with node {node}: {why}"),
            Role::Taking(_) | Role::Idle => log::warn!("Cancelling pending standby operation of node {node}: {why}"),
        }
        self.end(cluster, Err(format!("node {node}: {why}")))
    }

    /// Cancels all moves, and reports the reason to the waiting commands.
    pub fn cancel_all(&mut self, cluster: &mut Cluster, why: &str) {
        for (queued, _) in std::mem::take(&mut self.queue) {
            queued.request.report(cluster, Progress::Failed, why, None, None);
        }
        if let Role::Giving(giving) = std::mem::take(&mut self.role) {
            giving.abandon(cluster, why);
        }
        self.takeovers.cancel(cluster, why);
    }
}

/// The smallest set that covers the groups.
fn covering_set(cluster: &Cluster, keys: &[ResourceName]) -> Set {
    let groups = keys.iter().filter_map(|key| cluster.group(key));
    let sets = groups.map(|g| if cluster.is_local(g) { Set::LOCAL } else { Set::FOREIGN });
    sets.fold(Set::NONE, Set::with)
}
