//! Which node starts the lines that no node holds. All nodes must agree on that without asking each other, so it depends only
//! on the claims.
//!
//! A line goes to the node that holds its family. If there is none, one node is chosen for the whole family. Only the
//! nodes with our shape of haresources count. Beside a peer that places single lines, every line counts as a family.

use super::replication;
use crate::groups::state::cluster::Cluster;
use crate::groups::state::fitness::Fitness;
use crate::groups::state::group::Group;
use crate::groups::state::hb3::{self, Ability};
use crate::groups::state::peer::{Claim, ClaimState, Peer};
use crate::groups::state::peer_file::has_other_shape;
use crate::groups::state::place::{self, Candidate};
use crate::groups::state::{common_settings, families, readiness};
use ha_base::ids::NodeName;
use ha_base::time::Instant;

/// How much the other lines may rely on this one. If a family is running apart, its unowned lines join the highest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Weight {
    Addresses,
    /// Any script might provide storage.
    Service,
    Storage,
}

impl Weight {
    pub fn of(line: &Group) -> Self {
        if line.ends_with_storage() {
            Self::Storage
        } else if line.spec.has_service() {
            Self::Service
        } else {
            Self::Addresses
        }
    }
}

/// Records the candidate of every unowned line.
pub(crate) fn decide(cluster: &mut Cluster) {
    let places_families = cluster
        .peers
        .values()
        .all(|peer| !peer.alive || common_settings::places_families(peer));
    let mut decisions = Vec::new();
    for family in &cluster.families {
        let mut unowned = family
            .iter()
            .copied()
            .filter(|i| is_unowned(cluster, &cluster.groups[*i]))
            .peekable();
        let Some(first) = unowned.peek().map(|i| &cluster.groups[*i]) else {
            continue;
        };
        if places_families {
            let lines: Vec<&Group> = families::members(cluster, family).collect();
            let candidate = place_together(cluster, first, &lines);
            decisions.extend(unowned.map(|i| (i, candidate.clone())));
        } else {
            decisions.extend(unowned.map(|i| (i, choose(cluster, &cluster.groups[i], &[&cluster.groups[i]]))));
        }
    }
    for group in &mut cluster.groups {
        group.place.candidate = Candidate::Undecided;
    }
    for (i, mut candidate) in decisions {
        let line = &cluster.groups[i];
        if candidate == Candidate::None && !line.family_disks.is_empty() {
            let can_go_ahead =
                |node: &NodeName| replication::can_go_ahead(cluster, replication::on(cluster, node), line);
            candidate = choose_among(cluster, line, &[line], |node| {
                has_older_disk(cluster, node, line) && can_go_ahead(node)
            });
        }
        cluster.groups[i].place.candidate = candidate;
    }
}

fn place_together(cluster: &Cluster, unowned: &Group, lines: &[&Group]) -> Candidate {
    match host(cluster, lines) {
        Some(Candidate::Node(node)) if has_older_disk(cluster, &node, unowned) => choose(cluster, unowned, lines),
        Some(candidate) => candidate,
        None => choose(cluster, unowned, lines),
    }
}

fn has_older_disk(cluster: &Cluster, node: &NodeName, line: &Group) -> bool {
    !line.family_disks.is_empty() && replication::is_behind(replication::on(cluster, node), line)
}

pub(crate) fn is_unowned(cluster: &Cluster, line: &Group) -> bool {
    line.is_stopped() && !cluster.peers.values().any(|peer| peer.alive && peer.holds(line.key()))
}

/// Whether a peer may be starting the line, and its claim has not arrived yet.
pub(crate) fn is_in_transit(cluster: &Cluster, line: &Group) -> bool {
    line.place
        .transit
        .is_pending(&cluster.clock, |since| has_silent_peer(cluster, since))
}

/// Whether a peer that could start groups has sent no claims since the given time.
fn has_silent_peer(cluster: &Cluster, since: Instant) -> bool {
    cluster.peers.values().any(|peer| {
        let is_serving = peer.alive && peer.active && !peer.leaving;
        is_serving && peer.can(Ability::SendClaims) && peer.newest_at <= since
    })
}

/// The claims of the live nodes, except failures.
fn claims<'a>(cluster: &'a Cluster, line: &'a Group) -> impl Iterator<Item = (&'a NodeName, Claim)> {
    let ours = line.claim().map(|claim| (&cluster.me, claim));
    let peers = cluster.peers.values().filter(|peer| peer.alive);
    let theirs = peers.filter_map(|peer| Some((&peer.name, peer.claims.get(line.key())?.clone())));
    ours.into_iter()
        .chain(theirs)
        .filter(|(_, claim)| claim.state != ClaimState::Failed)
}

/// The node that holds the family, if there is one. Of several, that is the one with the first line of the highest [`Weight`].
pub(crate) fn host(cluster: &Cluster, lines: &[&Group]) -> Option<Candidate> {
    // A node that is shutting down starts nothing more, however long a failed stop keeps it.
    let is_stuck = |peer: &Peer| {
        let mut claims = peer.claims.values();
        claims.any(|claim| claim.state == ClaimState::Blocked)
            || peer.reasons.iter().any(|why| why.was_kept == Some(true))
    };
    let is_stuck_leaver = |node: &NodeName| {
        cluster
            .peers
            .get(node)
            .is_some_and(|peer| peer.leaving && is_stuck(peer))
    };
    let mut host: Option<(Weight, &NodeName)> = None;
    for line in lines {
        let mut holder = None;
        let mut is_moving = false;
        for (node, claim) in claims(cluster, line).filter(|(node, claim)| claim.is_moving() || !is_stuck_leaver(node)) {
            if claim.is_for(&cluster.me) && line.place.missing_line.is_some() {
                // The other nodes are waiting for this one, which has to retry the earlier line first.
                holder = holder.or(Some(&cluster.me));
            } else if claim.is_moving() {
                is_moving = true;
            } else if claim.state == ClaimState::Stopping || holder.is_some() {
                return Some(Candidate::Undecided);
            } else {
                holder = Some(node);
            }
        }
        if holder.is_none() && (is_moving || is_in_transit(cluster, line)) {
            return Some(Candidate::Undecided);
        }
        if let Some(node) = holder
            && host.is_none_or(|(weight, _)| weight < Weight::of(line))
        {
            host = Some((Weight::of(line), node));
        }
    }
    host.map(|(_, node)| Candidate::Node(node.clone()))
}

/// What a node's claims say about lines that it does not hold.
#[derive(Debug)]
struct Record<'a> {
    node: &'a NodeName,
    /// The stamp of the newest failure.
    failure: Option<u64>,
    is_ready: bool,
    /// It will start none of the lines.
    is_barred: bool,
    /// It takes its turn in the retries.
    retries: bool,
}

fn own_record<'a>(cluster: &'a Cluster, lines: &[&Group]) -> Record<'a> {
    let failed = lines
        .iter()
        .filter(|line| line.claims_failure() && !line.is_merely_unready());
    let is_barred = |line: &&Group| Fitness::here(line) == Fitness::Barred;
    Record {
        node: &cluster.me,
        failure: failed.filter_map(|line| line.claim()).map(|claim| claim.stamp).max(),
        is_ready: !lines.iter().any(|line| line.is_merely_unready()),
        is_barred: lines.iter().all(is_barred),
        retries: !lines.iter().any(is_barred),
    }
}

fn peer_record<'a>(peer: &'a Peer, lines: &[&Group]) -> Record<'a> {
    let is_barred = |line: &&Group| Fitness::of_peer(peer, line.key()) == Fitness::Barred;
    Record {
        node: &peer.name,
        failure: lines.iter().filter_map(|line| peer.failure(line.key())).max(),
        is_ready: !lines.iter().any(|line| peer.unready.contains(line.key())),
        is_barred: lines.iter().all(is_barred),
        retries: peer.fitness.is_some() && !lines.iter().any(is_barred),
    }
}

/// Chooses a ready node, or else an unready one, or else the node whose failure is oldest. That turn passes only when its
/// holder has failed again, so two nodes never think that they have it. `unowned` is one of the `lines`.
fn choose(cluster: &Cluster, unowned: &Group, lines: &[&Group]) -> Candidate {
    choose_among(cluster, unowned, lines, |node| !has_older_disk(cluster, node, unowned))
}

fn choose_among(
    cluster: &Cluster,
    unowned: &Group,
    lines: &[&Group],
    has_disks: impl Fn(&NodeName) -> bool,
) -> Candidate {
    let mut records = Vec::new();
    for node in cluster.order.iter().filter(|node| has_disks(node)) {
        let Some(peer) = cluster.peers.get(node) else {
            records.push(own_record(cluster, lines));
            continue;
        };
        let is_able = cluster.will_serve(peer) && !hb3::leaves_orphans(cluster, peer);
        if is_able && !has_other_shape(cluster, peer) {
            records.push(peer_record(peer, lines));
        }
    }
    records.retain(|record| !record.is_barred);
    let without_failure = |is_ready: bool| {
        let matching = records
            .iter()
            .filter(|record| record.failure.is_none() && record.is_ready == is_ready);
        let nodes: Vec<&NodeName> = matching.map(|record| record.node).collect();
        place::choose(&unowned.spec.node, &nodes)
    };
    if let Some(node) = without_failure(true) {
        return Candidate::Node(node.clone());
    }
    if let Some(node) = without_failure(false) {
        if readiness::takes_unready(cluster, unowned) {
            return Candidate::Node(node.clone());
        }
        return Candidate::None;
    }
    let oldest = records
        .iter()
        .filter(|record| record.retries)
        .min_by_key(|record| (record.failure, record.node));
    oldest.map_or(Candidate::None, |record| Candidate::Node(record.node.clone()))
}
