//! The address probe that precedes the start of an unowned group. A host that still answers for the addresses may be a
//! node whose daemon is dead while its kernel is running, a node that has lost only its heartbeats, or an unrelated
//! host.
//!
//! Probing all addresses of a group takes a few milliseconds. The probe is skipped if the last owner has reported
//! releasing the group, so it does not slow down a planned move. It times out if the lookout process does not respond
//! within half a second. For a silent node, it is sent just before deadtime expires, so it does not slow down a
//! failover either.
//!
//! A node whose addresses have leases answers only while its daemon heartbeats. All its groups are left to it, including
//! those without an address.

use crate::groups::execution::clock::Clock;
use crate::groups::protection::fencing::Fencing;
use crate::groups::state::cluster::Cluster;
use crate::groups::state::group::Group;
use crate::groups::state::obstacle::{Obstacle, Probe};
use crate::groups::state::peer::Peer;
use crate::groups::state::place;
use crate::groups::state::task::{AddressRequest, Task};
use crate::transitions::Kind;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::problem::IN_STATE;
use ha_base::sorted::{Map, Set};
use ha_base::time::{Duration, Instant};
use ha_base::wire::Mac;
use ha_conf::{HaCf, IfAnswered};

/// The timeout for the lookout process's reply, after which that process is considered dead.
const ANSWER_WITHIN: Duration = Duration::from_millis(500);
/// How long a result remains valid, in case something else delays the start of the group.
const FRESH: Duration = Duration::from_secs(1);
/// The delay before probing again while an answer is blocking the start of the group.
const ASK_AGAIN: Duration = Duration::from_secs(1);
/// The interval between log lines that explain why a group is not being taken over.
const REMIND: Duration = Duration::from_secs(60);
/// A node that has answered for a leased address is considered dead after this many unanswered probes, because one may
/// be lost.
const SILENCES: u32 = 3;

#[derive(Debug)]
enum State {
    Asked { number: u64, until: Instant },
    Known { at: Instant, answers: Vec<(String, Mac)> },
}

#[derive(Debug, Default)]
pub(crate) struct Inquiries {
    policy: IfAnswered,
    deadtime: Duration,
    /// The number of the last probe, and the addresses for the next one.
    number: u64,
    next: Vec<String>,
    /// The nodes that have answered for a leased address, with the number of consecutive probes that they have missed
    /// since.
    live: Map<NodeName, u32>,
    groups: Map<ResourceName, State>,
    /// For each group, when and why it was last logged as not taken over.
    said: Map<ResourceName, (Instant, Obstacle)>,
}

enum Verdict<'a> {
    Ask,
    Wait,
    Silence,
    TimedOut,
    Answered(&'a [(String, Mac)]),
}

fn hosts(answers: &[(String, Mac)]) -> String {
    let each: Vec<String> = answers
        .iter()
        .map(|(address, mac)| format!("{address} at {mac}"))
        .collect();
    each.join(", ")
}

impl Inquiries {
    pub fn configure(&mut self, cf: &HaCf) {
        (self.policy, self.deadtime) = (cf.if_answered, cf.deadtime);
    }

    /// Discards the results, which are invalid after fencing or after this node has been isolated.
    pub fn forget(&mut self) {
        self.groups.clear();
    }

    /// The obstacle to show. While a probe is repeated, that is its previous result.
    pub fn shown(&self, key: &ResourceName, obstacle: Obstacle) -> Obstacle {
        match (&obstacle, self.said.get(key)) {
            (Obstacle::Probe(Probe::Needed | Probe::Pending), Some((_, last @ Obstacle::Probe(_)))) => last.clone(),
            _ => obstacle,
        }
    }

    /// A node with leases may answer once more when its last heartbeats were lost, so it is asked again soon.
    fn pause(&self) -> Duration {
        match self.policy {
            IfAnswered::Fence => (self.deadtime / 10).clamp(ASK_AGAIN / 50, ASK_AGAIN),
            IfAnswered::On | IfAnswered::Off => ASK_AGAIN,
        }
    }

    fn verdict(&self, clock: &Clock, key: &ResourceName) -> Verdict<'_> {
        match self.groups.get(key) {
            None => Verdict::Ask,
            Some(State::Asked { until, .. }) if !clock.has_passed(*until) => Verdict::Wait,
            Some(State::Asked { .. }) => Verdict::TimedOut,
            Some(State::Known { at, answers }) if answers.is_empty() && clock.now() - *at < FRESH => Verdict::Silence,
            Some(State::Known { at, answers }) if !clock.has_passed(*at + self.pause()) => Verdict::Answered(answers),
            Some(State::Known { .. }) => Verdict::Ask,
        }
    }

    /// Why the probe of an unowned group's addresses prevents its start, if it does.
    pub(crate) fn obstacle(&self, cluster: &Cluster, fencing: &Fencing, group: &Group) -> Option<Probe> {
        if !self.must_ask(cluster, group) {
            return None;
        }
        let inquiries = self;
        let owner = group.place.had_by.as_ref();
        // One answer counts for all groups of a node, because many of a thousand simultaneous answers are lost.
        let answers = owner.is_some_and(|node| inquiries.live.contains_key(node));
        // Fencing takes precedence if it is configured.
        let lives = answers && inquiries.policy == IfAnswered::Fence && fencing.unheard(cluster).is_none();
        let is_fenceable = |node| cluster.peers.get(node).is_some_and(|p| !p.alive) && fencing.would_fence(node);
        match (inquiries.verdict(&cluster.clock, group.key()), inquiries.policy) {
            (Verdict::Ask, _) => Some(Probe::Needed),
            (Verdict::Wait, _) => Some(Probe::Pending),
            _ if lives => Some(Probe::OwnerServes),
            (Verdict::Answered(_), IfAnswered::Off) => Some(Probe::InUse),
            (Verdict::Answered(_), IfAnswered::Fence) if owner.is_some_and(is_fenceable) => Some(Probe::FenceFirst),
            (Verdict::Answered(_) | Verdict::Silence | Verdict::TimedOut, _) => None,
        }
    }

    /// Takes the step that may remove this obstacle from group `i`.
    pub(crate) fn pursue(&mut self, cluster: &mut Cluster, fencing: &mut Fencing, i: usize, probe: Probe) {
        let key = cluster.groups[i].key().clone();
        let who = match self.verdict(&cluster.clock, &key) {
            Verdict::Answered(answers) => hosts(answers),
            _ => String::new(),
        };
        match probe {
            Probe::Needed => self.add_to_question(cluster, i),
            Probe::Pending => {}
            Probe::OwnerServes => self.leave_to_owner(cluster, i),
            Probe::InUse => {
                if self.not_taken(cluster, i, Obstacle::Probe(probe)) {
                    log::error!(target: IN_STATE, "CRIT: group {key}: addresses still in use: {who}");
                }
            }
            Probe::FenceFirst => {
                if let Some(owner) = &cluster.groups[i].place.had_by {
                    fencing.fence_for_answer(cluster.clock.now(), owner);
                }
                log::error!("CRIT: group {key}: another host answers for {who}; fencing the previous owner first");
                self.groups.remove(&key);
                fencing.proceed(cluster);
            }
        }
    }

    /// Group `i` is about to be started. Logs a warning unless the probe has shown that its addresses are free, and
    /// returns those that another host answers for.
    pub(crate) fn end(&mut self, cluster: &mut Cluster, i: usize) -> Vec<(String, Mac)> {
        let (key, mut in_use) = (cluster.groups[i].key().clone(), Vec::new());
        match self.verdict(&cluster.clock, &key) {
            _ if !self.must_ask(cluster, &cluster.groups[i]) => {}
            Verdict::TimedOut => log::warn!(
                "group {key}: the probe for its addresses did not finish within {} ms",
                ANSWER_WITHIN.as_millis()
            ),
            Verdict::Answered(answers) => {
                let who = hosts(answers);
                log::error!(
                    "CRIT: group {key}: another host answers for {who}, and no node can be fenced; \
                     taking over anyway, which causes an address conflict until that host releases it \
                     (takeover_if_vip_answers)"
                );
                let text = format!("taken over although another host answers for {who}");
                cluster.note(true, Kind::Group, &key, text);
                in_use = answers.to_vec();
            }
            Verdict::Ask | Verdict::Wait | Verdict::Silence => {}
        }
        self.groups.remove(&key);
        self.said.remove(&key);
        in_use
    }

    /// The deadtime of `node` has almost expired. Its successor probes now, so that the result is ready in time.
    pub(crate) fn ask_ahead(&mut self, cluster: &mut Cluster, node: &NodeName) {
        self.live.remove(node);
        if self.policy == IfAnswered::On {
            return;
        }
        for i in 0..cluster.groups.len() {
            let group = &cluster.groups[i];
            if group.is_stopped()
                && cluster.peers.get(node).is_some_and(|p| p.holds(group.key()))
                && !self.addresses_to_ask(cluster, group).is_empty()
                && is_next(cluster, group, node)
            {
                self.add_to_question(cluster, i);
            }
        }
        self.put_question(cluster);
    }

    /// The addresses whose answer shows that a group is still running. For a group without any, that is a leased address
    /// of another group of the same node.
    fn addresses_to_ask(&self, cluster: &Cluster, group: &Group) -> Vec<String> {
        let own: Vec<String> = group.addresses().map(str::to_owned).collect();
        let has_leases = |node| cluster.peers.get(node).is_some_and(|p| !p.leased_at.is_empty());
        if !own.is_empty() || self.policy != IfAnswered::Fence || !group.place.had_by.as_ref().is_some_and(has_leases) {
            return own;
        }
        let others = cluster
            .groups
            .iter()
            .filter(|g| g.place.had_by == group.place.had_by && g.is_stopped());
        others.flat_map(Group::addresses).take(1).map(str::to_owned).collect()
    }

    fn add_to_question(&mut self, cluster: &Cluster, i: usize) {
        let addresses = self.addresses_to_ask(cluster, &cluster.groups[i]);
        let (group, inquiries) = (&cluster.groups[i], &mut *self);
        let (number, until) = (inquiries.number + 1, cluster.clock.now() + ANSWER_WITHIN);
        inquiries
            .groups
            .insert(group.key().clone(), State::Asked { number, until });
        inquiries.next.extend(addresses);
    }

    /// Sends one probe for all groups of one evaluation.
    pub(crate) fn put_question(&mut self, cluster: &mut Cluster) {
        let inquiries = &mut *self;
        if inquiries.next.is_empty() {
            return;
        }
        inquiries.number += 1;
        let ask = AddressRequest::Whether {
            number: inquiries.number,
            addresses: std::mem::take(&mut inquiries.next),
        };
        cluster.task(Task::Lookout { ask });
    }

    pub(crate) fn answered(&mut self, cluster: &mut Cluster, number: u64, answers: Vec<(String, Mac)>) {
        if number == self.number {
            cluster.hurry();
        }
        let (at, inquiries) = (cluster.clock.now(), &mut *self);
        let all: Map<String, Mac> = answers.into_iter().collect();
        let mut asked = Set::new();
        for group in &cluster.groups {
            let is_asked = |state: &&mut State| matches!(state, State::Asked { number: n, .. } if *n == number);
            if let Some(state) = inquiries.groups.get_mut(group.key()).filter(is_asked) {
                let answers = group
                    .addresses()
                    .filter_map(|a| Some((a.to_owned(), *all.get(a)?)))
                    .collect();
                *state = State::Known { at, answers };
                asked.extend(&group.place.had_by);
            }
        }
        for peer in cluster.peers.values() {
            if all.values().any(|mac| peer.leased_at.contains(&mac.to_string())) {
                inquiries.live.insert(peer.name.clone(), 0);
            } else if let Some(silences) = inquiries.live.get_mut(&peer.name) {
                *silences += u32::from(asked.contains(&peer.name));
            }
        }
        inquiries.live.retain(|_, silences| *silences < SILENCES);
    }

    fn leave_to_owner(&mut self, cluster: &mut Cluster, i: usize) {
        self.not_taken(cluster, i, Obstacle::Probe(Probe::OwnerServes));
        let inquiries = &*self;
        let is_fresh = |at: &Instant| !cluster.clock.has_passed(*at + inquiries.pause());
        match inquiries.groups.get(cluster.groups[i].key()) {
            Some(State::Known { at, .. }) if is_fresh(at) => return,
            // The lookout process has not replied.
            Some(State::Asked { number, .. }) => self.answered(cluster, *number, Vec::new()),
            Some(State::Known { .. }) | None => {}
        }
        self.add_to_question(cluster, i);
    }

    /// A probe is needed unless the last owner has reported that it no longer has the group.
    fn must_ask(&self, cluster: &Cluster, group: &Group) -> bool {
        if self.policy == IfAnswered::On || self.addresses_to_ask(cluster, group).is_empty() {
            return false;
        }
        let last = group.place.had_by.as_ref().and_then(|node| cluster.peers.get(node));
        !last.is_some_and(|p| p.leaving || (p.alive && p.has_reported))
    }

    /// Logs why a group is not being taken over, at most once a minute. Returns true if it logged.
    pub(crate) fn not_taken(&mut self, cluster: &mut Cluster, i: usize, why: Obstacle) -> bool {
        let now = cluster.clock.now();
        let key = cluster.groups[i].key().clone();
        let said = &mut self.said;
        if said.get(&key).is_some_and(|(at, w)| *w == why && now - *at < REMIND) {
            return false;
        }
        said.insert(key.clone(), (now, why.clone()));
        log::error!("CRIT: group {key}: not taking over: {why}");
        cluster.groups[i].last = format!("not taken over: {why}");
        cluster.note(true, Kind::Group, &key, format!("is not taken over: {why}"));
        true
    }
}

/// Whether this node is the first candidate for `owner`'s group.
fn is_next(cluster: &Cluster, group: &Group, owner: &NodeName) -> bool {
    let is_able = |p: &Peer| p.name != *owner && p.can_serve() && !p.failed(group.key());
    let able = cluster
        .order
        .iter()
        .filter(|n| cluster.peers.get(*n).is_none_or(is_able));
    place::choose(&group.spec.node, &able.collect::<Vec<_>>()) == Some(&cluster.me)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::tests::fixtures::*;

    #[test]
    fn an_answer_prevents_a_takeover_according_to_the_policy_and_the_lease() {
        const MAC: Mac = Mac([2; 6]);
        #[rustfmt::skip]
        let table = [
            // policy           b has leases  reply               time  obstacle
            (IfAnswered::On,    false,        Some(&[MAC][..]),   0,    None),
            (IfAnswered::Off,   false,        Some(&[MAC]),       0,    Some(Probe::InUse)),
            (IfAnswered::Off,   false,        Some(&[MAC]),       1000, Some(Probe::Needed)),
            (IfAnswered::Off,   false,        Some(&[]),          999,  None),
            (IfAnswered::Off,   false,        None,               499,  Some(Probe::Pending)),
            (IfAnswered::Off,   false,        None,               500,  None),
            (IfAnswered::Fence, false,        Some(&[MAC]),       0,    None),
            (IfAnswered::Fence, true,         Some(&[MAC]),       0,    Some(Probe::OwnerServes)),
        ];
        for (row, (policy, has_leases, reply, ms, want)) in table.into_iter().enumerate() {
            let (mut cluster, mut fencing) = (cluster("b 10.0.0.1\n"), Fencing::default());
            let mut inquiries = Inquiries::default();
            (inquiries.policy, inquiries.deadtime) = (policy, cluster.deadtime);
            let b = cluster.peers.get_mut(&node("b")).unwrap();
            (b.alive, b.leased_at) = (false, has_leases.then(|| MAC.to_string()).into_iter().collect());
            cluster.groups[0].place.had_by = Some(node("b"));
            inquiries.pursue(&mut cluster, &mut fencing, 0, Probe::Needed);
            inquiries.put_question(&mut cluster);
            if let Some(hosts) = reply {
                let answers = hosts.iter().map(|mac| ("10.0.0.1".to_owned(), *mac));
                inquiries.answered(&mut cluster, 1, answers.collect());
            }
            cluster.set_time(at(ms));
            assert_eq!(
                inquiries.obstacle(&cluster, &fencing, &cluster.groups[0]),
                want,
                "row {row}"
            );
        }
    }
}
