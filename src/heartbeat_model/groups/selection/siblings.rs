//! *Siblings* are the groups that prefer the same node. Heartbeat 3.0.6 never separates them, so a line may depend on the
//! lines before it. They form a *family*, which shares the state of its links and moves as one. [`crate::groups::execution::sequencer`] orders
//! their scripts. With `independent_groups on`, every group is a family of its own.
//!
//! [`super::placement`] starts a line where its family is, and [`crate::groups::ownership::failover`] moves the family for a line that fails.
//! Only a command that names a line separates it from its siblings.

use super::placement::Weight;
use super::replication;
use crate::groups::execution::sequencer::Ordering;
use crate::groups::state::cluster::{Cluster, Phase};
use crate::groups::state::families::{Family, family_of, members};
use crate::groups::state::group::Group;
use crate::groups::state::hb3::Ability;
use crate::groups::state::obstacle::Obstacle;
use crate::groups::state::peer::{Hears, Peer};
use crate::groups::state::peer_file::has_other_shape;
use crate::groups::state::place::{MOVING_FOR, NextOwner};
use crate::groups::state::say::names;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::sorted::Map;
use ha_base::status::{Problem, ProblemKind};
use std::cmp::Reverse;

/// Whether a failed stop keeps the group's family on this node for now.
pub(crate) fn is_stuck(cluster: &Cluster, group: &Group) -> bool {
    let stays = |line: &Group| {
        let undone = line.undone.as_ref();
        undone.is_some_and(|undone| !cluster.clock.has_passed(undone.stays_until))
    };
    let is_sibling = |line: &Group| group.takes_turns() && line.spec.node == group.spec.node;
    let mut lines = cluster.groups.iter();
    stays(group) || (group.takes_turns() && lines.any(|line| is_sibling(line) && (line.is_blocked() || stays(line))))
}

/// Whether this node has to keep the group working. A failed stop can delay a shutdown indefinitely.
pub(crate) fn is_staying(cluster: &Cluster, group: &Group) -> bool {
    cluster.phase == Phase::Serving || (cluster.phase == Phase::Stopping && is_stuck(cluster, group))
}

/// Whether a live peer holds a line of the group's family, and this node keeps none.
pub(crate) fn is_only_elsewhere(cluster: &Cluster, group: &Group) -> bool {
    let family = family_of(cluster, group);
    let is_elsewhere = |line: &Group| cluster.peers.values().any(|peer| peer.alive && peer.holds(line.key()));
    members(cluster, &family).any(is_elsewhere) && !members(cluster, &family).any(Group::is_wanted_here)
}

/// Group `i` is about to be acquired. If it is the first of its family, the lines that have failed here are tried with it.
pub(crate) fn prepare_arrival(cluster: &mut Cluster, i: usize) {
    let family = family_of(cluster, &cluster.groups[i]);
    if cluster.groups[i].takes_turns() && members(cluster, &family).all(Group::is_stopped) {
        end_pauses(cluster, &family);
    }
}

/// Group `i` has been started here. The later siblings that are down may have failed for lack of it.
pub(crate) fn retry_later_lines(cluster: &mut Cluster, i: usize) {
    if cluster.groups[i].takes_turns() {
        let family = family_of(cluster, &cluster.groups[i]);
        end_pauses(cluster, &family[family.partition_point(|j| *j <= i)..]);
    }
}

fn end_pauses(cluster: &mut Cluster, lines: &[usize]) {
    for i in lines {
        let line = &mut cluster.groups[*i];
        if line.has_failed() {
            line.failures.end_pause(cluster.clock.now());
        }
    }
}

/// Group `i` has been lost to another node. The later lines may rely on it, so they follow.
pub(crate) fn release_later_lines(cluster: &mut Cluster, i: usize) {
    let lost = &cluster.groups[i];
    if lost.ordering != Ordering::WithAll {
        return;
    }
    let why = format!("it follows group {}", lost.key());
    for j in family_of(cluster, lost).iter().filter(|j| **j > i) {
        if cluster.groups[*j].is_wanted_here() {
            cluster.groups[*j].release(&mut cluster.scripts, &why);
        }
    }
}

/// For a line that this daemon has not seen running: the peer that has its siblings, or else had its resources.
fn host<'a>(cluster: &'a Cluster, group: &Group) -> Option<&'a Peer> {
    let mut host = match group.place.departure.next_owner.as_ref()? {
        NextOwner::Peer(node) => cluster.peers.get(node),
        NextOwner::WithSiblings => None,
        NextOwner::ThisNode => return None,
    };
    let holder_of = |line: &Group| cluster.peers.values().find(|p| p.alive && p.holds(line.key()));
    let family = family_of(cluster, group);
    let held = members(cluster, &family).filter(|line| !line.is_stopped() || holder_of(line).is_some());
    if let Some(sibling) = held.min_by_key(|line| Reverse(Weight::of(line))) {
        if !sibling.is_stopped() {
            return None;
        }
        host = holder_of(sibling);
    }
    let host = host.filter(|p| !replication::is_behind(&p.disks.replicas, group));
    host.filter(|p| p.can_serve() && p.hears == Hears::Us && p.can(Ability::ReadClaims) && !group.is_leftover())
}

/// Why an unowned group waits until it can be started together with its siblings. This node has requested the
/// `awaited` groups.
pub(crate) fn obstacle(cluster: &Cluster, awaited: &[ResourceName], group: &Group) -> Option<Obstacle> {
    let is_leaving = |g: &Group| g.spec.node == group.spec.node && cluster.peers.values().any(|p| p.holds(g.key()));
    let mut awaited = awaited.iter().filter_map(|key| cluster.group(key));
    // A later line that has arrived waits for this one, and the next move waits for that line.
    let is_waiting = |g: &Group| g.is_acquiring() && g.spec.node == group.spec.node && g.spec.line > group.spec.line;
    if !cluster.line_rules.are_independent && awaited.any(is_leaving) && !cluster.groups.iter().any(is_waiting) {
        return Some(Obstacle::SiblingsMoving);
    }
    None
}

/// This node is entitled to start the new line `i`. If it has a [`host`], it is reserved for that peer instead, but only once.
/// The nodes need not agree on that. Returns true if it was reserved.
pub(crate) fn leave_to_host(cluster: &mut Cluster, i: usize) -> bool {
    let group = &cluster.groups[i];
    let Some(peer) = host(cluster, group).filter(|peer| !peer.failed(group.key()) && !has_other_shape(cluster, peer))
    else {
        return false;
    };
    let node = peer.name.clone();
    log::info!("group {}: leaving this new line to node {node}", group.key());
    let place = &mut cluster.groups[i].place;
    place.departure.moving = Some((node, cluster.clock.now() + MOVING_FOR));
    place.departure.next_owner = None;
    true
}

/// One warning for each family whose groups are running on several nodes, and are not moving.
pub(crate) fn notices(cluster: &Cluster) -> Vec<Problem> {
    let notice = |family: &Family| {
        let mut places: Map<&NodeName, Vec<_>> = Map::new();
        for group in members(cluster, family) {
            let theirs = || cluster.peers.values().find(|p| p.runs(group)).map(|p| &p.name);
            match group.is_running().then_some(&cluster.me).or_else(theirs) {
                Some(node) => places.entry(node).or_default().push(group.key()),
                None if group.claims_failure() => {}
                None => return None,
            }
        }
        let place = |(node, keys): (&&NodeName, &Vec<_>)| format!("{} on {node}", names(keys.iter().copied()));
        (places.len() > 1).then(|| {
            let node = &cluster.groups[family[0]].spec.node;
            let places = places.iter().map(place).collect::<Vec<_>>().join("; ");
            let text = format!("the groups that prefer {node} are running apart ({places})");
            Problem::warning(ProblemKind::Other, format!("{node} family"), text)
                .remedy("move them to one node, or set \"independent_groups on\"")
        })
    };
    cluster
        .families
        .iter()
        .filter(|f| f.len() > 1)
        .filter_map(notice)
        .collect()
}
