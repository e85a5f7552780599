//! Groups whose service interface is down or has no carrier on this node.
//!
//! The node is not ready for such a group. If it holds the group, it hands it over once another node has been fitter for
//! deadtime and still responds. After the link has returned, the automatic failback waits longer with each flap.

use super::cables::Cables;
use super::candidates;
use super::cluster::Cluster;
use super::contact::Contact;
use super::fencing::Fencing;
use super::fitness::Fitness;
use super::group::Group;
use super::hb3::Ability;
use super::moves::Moves;
use super::peer::Peer;
use super::place::HEARD_WITHIN;
use super::place::NextOwner;
use super::readiness::{self, Cause};
use super::repair;
use ha_base::flaps::Flaps;
use ha_base::time::{Duration, Instant};

/// A link that fails within this time after a group has stopped may have been taken down by the group's scripts.
const SETTLE: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
enum Link {
    #[default]
    Working,
    /// The group's scripts may have taken it down.
    Lost,
    /// It failed while no script of the group was running, so starting the group would not bring it back.
    Broken,
}

/// Whether the link was working before the group was first started here.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum FirstSeen {
    #[default]
    NotYet,
    WithoutGroup,
    WithGroup,
}

/// The state of a group's service interfaces.
#[derive(Debug, Default)]
pub struct Carrier {
    link: Link,
    first_seen: FirstSeen,
    fitness: Fitness,
    /// The fitness that a forced move has accepted. It is no reason to move the group again.
    accepted: Fitness,
    /// The group is handed over at this time, unless the link returns or no other node is fitter.
    hand_over_at: Option<Instant>,
    flaps: Flaps,
}

impl Carrier {
    pub(super) fn fitness(&self) -> Fitness {
        self.fitness
    }

    /// The group is being moved here in spite of its present faults, as far as they are no worse than `worst`.
    pub(super) fn accept(&mut self, worst: Fitness) {
        self.accepted = self.fitness.min(worst);
    }

    /// The group does not fail back to this node before this time.
    pub(super) fn stable_from(&self) -> Instant {
        self.flaps.stable_from()
    }
}

pub(super) fn check(cluster: &mut Cluster, cables: &Cables, contact: &Contact, fencing: &Fencing, moves: &mut Moves) {
    let now = cluster.clock.now();
    for i in 0..cluster.groups.len() {
        let group = &mut cluster.groups[i];
        let fault = cables.fault(group.addresses());
        match group.carrier.first_seen {
            FirstSeen::NotYet if !group.is_stopped() => group.carrier.first_seen = FirstSeen::WithGroup,
            FirstSeen::NotYet if fault.is_none() && cables.are_known() => {
                group.carrier.first_seen = FirstSeen::WithoutGroup
            }
            FirstSeen::NotYet | FirstSeen::WithoutGroup | FirstSeen::WithGroup => {}
        }
        let Some(fault) = fault else {
            if std::mem::take(&mut group.carrier.link) != Link::Working {
                group.carrier.hand_over_at = None;
                (group.carrier.fitness, group.carrier.accepted) = Default::default();
                group.carrier.flaps.link_returned(now, cluster.deadtime);
                readiness::clear(cluster, i, Cause::Link, HEARD_WITHIN);
            }
            continue;
        };
        let is_broken =
            group.is_idle() || group.is_restoring() || (group.is_stopped() && fault.since > group.since + SETTLE);
        group.carrier.link = (group.carrier.link).max(if is_broken { Link::Broken } else { Link::Lost });
        // IPaddr sets an interface up if the address names it.
        let needs_it_up = begins_with_address(group) && !fault.is_named;
        let is_independent =
            group.carrier.link == Link::Broken || group.carrier.first_seen == FirstSeen::WithoutGroup || needs_it_up;
        let script_may_set_it_up = fault.is_down && !is_independent;
        let is_excused = group.is_stopped() && script_may_set_it_up;
        let fitness = if is_excused {
            Fitness::Ready
        } else {
            cables.fitness(group.addresses())
        };
        if std::mem::replace(&mut group.carrier.fitness, fitness) != fitness && group.is_running() {
            group.failures.end_pause(now);
        }
        let is_expected = !group.is_stopped() || moves.is_under_way();
        group.carrier.accepted = group
            .carrier
            .accepted
            .min(if is_expected { fitness } else { Fitness::Ready });
        if group.is_stopped() && !is_excused {
            readiness::set(cluster, i, Cause::Link, &fault.to_string());
        }
        let group = &cluster.groups[i];
        let can_move = group.is_running()
            && fitness > group.carrier.accepted
            && !moves.takes_away(group.key())
            && contact.withdrawal().is_none()
            && fencing.obstacle(cluster).is_none()
            && fitter_node(cluster, group).is_some();
        let at = &mut cluster.groups[i].carrier.hand_over_at;
        *at = at.or(Some(now + cluster.deadtime)).filter(|_| can_move);
        if let Some(due) = at.take_if(|at| cluster.clock.has_passed(*at)) {
            hand_over(cluster, moves, i, due, &fault.to_string());
        }
    }
}

/// A node where the group has failed counts when a retry is due.
fn fitter_node<'a>(cluster: &'a Cluster, group: &Group) -> Option<&'a Peer> {
    candidates::best(cluster, group, |peer, fitness| {
        let may_try = || peer.fitness.is_some() && group.failures.is_retry_due(&cluster.clock);
        fitness < group.carrier.fitness
            && cluster.is_informed_by(peer)
            && (peer.failure(group.key()).is_none() || may_try())
    })
}

fn hand_over(cluster: &mut Cluster, moves: &mut Moves, i: usize, due: Instant, why: &str) {
    let Some(peer) = fitter_node(cluster, &cluster.groups[i]) else {
        return;
    };
    let (to, has_failed) = (peer.name.clone(), peer.failure(cluster.groups[i].key()).is_some());
    // The fault that took our link may have taken that node too, and it is not declared dead before deadtime.
    if has_failed || (peer.can(Ability::SendClaims) && peer.said_at < due) {
        if has_failed && !peer.is_probed {
            repair::ask_to_retry(cluster, i, &to);
        }
        cluster.groups[i].carrier.hand_over_at = Some(due);
        cluster.probe(&to);
        return;
    }
    log::warn!(
        "group {}: {why}; moving the group to node {to}",
        cluster.groups[i].key()
    );
    if cluster.peers.get(&to).is_some_and(|p| !p.can(Ability::ReadClaims)) {
        moves.give(cluster, vec![cluster.groups[i].key().clone()], Some(to), why);
    } else {
        cluster.groups[i].release(&mut cluster.scripts, why);
        cluster.groups[i].place.next_owner = Some(NextOwner::Successor);
    }
}

fn begins_with_address(group: &Group) -> bool {
    group.spec.resources.first().is_some_and(|r| r.address().is_some())
}
