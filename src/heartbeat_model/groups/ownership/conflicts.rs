//! Of two nodes that claim a group, one keeps it and the other stops it.
//!
//! Each node decides alone, from the two claims. That is enough because both apply the same order to the same facts, and each
//! repeats its claims until the conflict has ended. A node whose peer cannot see its claims, or may decide otherwise, yields.

use super::split_brain;
use crate::groups::configuration::files::Files;
use crate::groups::selection::{replication, shapes, siblings};
use crate::groups::state::cluster::Cluster;
use crate::groups::state::contact::Contact;
use crate::groups::state::group::{Group, Rivalry};
use crate::groups::state::hb3::{self, Ability, Event, Stance};
use crate::groups::state::peer::{Claim, ClaimState, Hears, Peer};
use crate::groups::state::{common_settings, families, peer_file, place};
use ha_base::ids::NodeName;
use ha_base::problem::IN_STATE;
use ha_conf::{AutoFailback, ResourceSpec};

/// Whether the claimant has the line, and is not giving it up.
fn is_kept(claim: &Claim) -> bool {
    claim.holds() && claim.state != ClaimState::Stopping
}

fn is_blocked_on(peer: &Peer, line: &Group) -> bool {
    let claim = peer.claims.get(line.key());
    claim.is_some_and(|claim| claim.state == ClaimState::Blocked)
}

/// Why a line decides the conflicts of its family, in order of priority.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Reason {
    /// A node cannot stop the line, and therefore cannot stop the lines before it either.
    Blocked,
    StorageOnOne,
    StorageOnBoth,
    /// The start may only be queued, and may fail as it has on the other node.
    StorageStartingOnOne,
    Service,
}

fn reason(peer: &Peer, line: &Group) -> Option<Reason> {
    if !line.spec.has_service() {
        return None;
    }
    if line.stuck().is_some_and(|stuck| stuck.rivalry == Rivalry::Keeps) || is_blocked_on(peer, line) {
        return Some(Reason::Blocked);
    }
    let mine = line.claim().filter(is_kept);
    let theirs = peer.claims.get(line.key()).filter(|claim| is_kept(claim));
    let storage = match (mine.as_ref(), theirs) {
        (None, None) => return None,
        (Some(_), Some(_)) => Reason::StorageOnBoth,
        (Some(claim), None) | (None, Some(claim)) if claim.state == ClaimState::Running => Reason::StorageOnOne,
        (Some(_), None) | (None, Some(_)) => Reason::StorageStartingOnOne,
    };
    if line.spec.resources.iter().any(ResourceSpec::is_storage) {
        Some(storage)
    } else {
        Some(Reason::Service)
    }
}

/// The line whose claims decide a conflict. Siblings may rely on each other, so one node has to keep them all.
fn deciding_line<'a>(cluster: &'a Cluster, peer: &Peer, group: &'a Group) -> &'a Group {
    let has_same_rule = common_settings::places_families(peer) && !peer_file::has_other_shape(cluster, peer);
    if is_blocked_on(peer, group) || !has_same_rule || !group.takes_turns() {
        return group;
    }
    let family = families::family_of(cluster, group);
    let lines = family.iter().map(|i| &cluster.groups[*i]);
    let ranked = lines.filter_map(|line| Some((reason(peer, line)?, line)));
    let first = ranked.min_by_key(|(reason, _)| *reason);
    first.map_or(group, |(_, line)| line)
}

/// The node that is serving the line's family while the other is still starting it. Both nodes get the same result.
fn only_server<'a>(cluster: &'a Cluster, peer: &'a Peer, line: &Group) -> Option<&'a NodeName> {
    if !peer.can(Ability::Negotiate) {
        return None;
    }
    let family = families::family_of(cluster, line);
    let mut lines = vec![line];
    if !peer_file::has_other_shape(cluster, peer) {
        lines.extend(families::members(cluster, &family));
    }
    let is_starting = |claim: &Claim| claim.state == ClaimState::Starting;
    let starts_here = lines
        .iter()
        .filter_map(|line| line.claim())
        .any(|claim| is_starting(&claim));
    let starts_there = lines
        .iter()
        .filter_map(|line| peer.claims.get(line.key()))
        .any(is_starting);
    match (starts_here, starts_there) {
        (true, false) => Some(&peer.name),
        (false, true) => Some(&cluster.me),
        (true, true) | (false, false) => None,
    }
}

fn peer_keeps(cluster: &Cluster, peer: &Peer, line: &Group) -> bool {
    let Some(theirs) = peer.claims.get(line.key()).filter(|claim| is_kept(claim)) else {
        return false;
    };
    let Some(mine) = line.claim().filter(is_kept) else {
        return true;
    };
    // Its rule for this may differ from ours, and then both nodes might keep the line.
    if common_settings::is_outdated(peer) {
        return true;
    }
    // Another form of the line may prefer another node.
    let is_disputed = peer_file::has_other_shape(cluster, peer);
    let fails_back =
        cluster.mode != AutoFailback::Off && !is_disputed && !replication::is_preferred_suspect(cluster, peer, line);
    let favourite = only_server(cluster, peer, line).or(fails_back.then_some(&line.spec.node));
    *place::keeper(favourite, (&cluster.me, &mine), (&peer.name, theirs)) != cluster.me
}

/// A node that is not receiving our heartbeats cannot yield. If it receives from no node while others receive from us, it
/// is the faulty one.
fn cannot_know(cluster: &Cluster, peer: &Peer) -> bool {
    match peer.hears {
        Hears::Us => false,
        Hears::OthersOnly => true,
        Hears::NoNode => cluster.peers.values().all(|p| !p.alive || p.hears != Hears::Us),
    }
}

/// Whether this node has to stop a line because, after a split brain, the peer may have its resources under another name.
///
/// Of two shapes, the one that is not in force yields everything. A node that has stalled, or whose peer cannot know about it,
/// yields the lines that differ. A peer that has since loaded our shape stops what that no longer lists, unless it cannot.
fn overlapping_lines(cluster: &Cluster, files: &Files, peer: &Peer, is_withdrawn: bool) -> Vec<usize> {
    let is_rival = is_rival_shape(cluster, files, peer);
    let must_yield = is_withdrawn || cannot_know(cluster, peer);
    let yields_all = is_rival && peer.hears == Hears::Us && shapes::prevailing(cluster).is_some();
    let is_stuck = peer.claims.values().any(|claim| claim.state == ClaimState::Blocked);
    let yields = |line: &Group| {
        let is_safe = || peer.file.loaded.has_line(&line.spec) && !peer.holds(line.key());
        yields_all
            || (is_rival && must_yield && !is_safe())
            || (is_stuck && peer.file.withheld.contains(line.key().as_str()))
    };
    let lines = cluster.groups.iter().enumerate();
    lines
        .filter(|(_, line)| line.is_wanted_here() && yields(line))
        .map(|(i, _)| i)
        .collect()
}

fn resolve_files(cluster: &mut Cluster, files: &Files, is_withdrawn: bool) {
    let mut lost = Vec::new();
    for peer in cluster.peers.values().filter(|peer| may_overlap(cluster, peer)) {
        for i in overlapping_lines(cluster, files, peer, is_withdrawn) {
            let line = &cluster.groups[i];
            let is_unknown = |key| peer.holds(key) && cluster.group(key).is_none();
            let is_suspect = peer.holds(line.key()) || peer.claims.keys().any(is_unknown);
            let overlap = is_suspect.then(|| split_brain::of_renamed(cluster, line, peer));
            lost.push((i, overlap, peer.name.clone()));
        }
    }
    let mut overlaps = Vec::new();
    for (i, overlap, node) in lost {
        let why = format!("node {node} may also have its resources, in a group of another haresources");
        cluster.groups[i].release(&mut cluster.scripts, &why);
        siblings::release_later_lines(cluster, i);
        overlaps.extend(overlap);
    }
    split_brain::record(cluster, overlaps);
}

/// The quorum protocol lets only one side of a partition start anything.
fn may_overlap(cluster: &Cluster, peer: &Peer) -> bool {
    peer.alive && peer.file.may_overlap && cluster.standing.is_none()
}

fn is_rival_shape(cluster: &Cluster, files: &Files, peer: &Peer) -> bool {
    peer_file::has_other_shape(cluster, peer)
        && peer.claims.values().any(is_kept)
        && !shapes::is_converging(cluster, files, peer)
}

/// Stops each group that another node also claims and is entitled to keep.
pub(crate) fn resolve(cluster: &mut Cluster, files: &Files, contact: &Contact) {
    let (mut overlaps, is_withdrawn) = (Vec::new(), contact.withdrawal().is_some());
    resolve_files(cluster, files, is_withdrawn);
    let mut lost = Vec::new();
    let mut is_repeat_useful = false;
    let is_enforced = cluster.standing.is_some();
    for i in 0..cluster.groups.len() {
        if !cluster.groups[i].is_wanted_here() {
            cluster.groups[i].place.contested &= !cluster.groups[i].is_stopped();
            continue;
        }
        let key = cluster.groups[i].key();
        let mut contested = false;
        let mut lost_to = None;
        let mut unheard = false;
        for peer in cluster.peers.values().filter(|p| p.alive && p.has_reported) {
            let Some(theirs) = peer.claims.get(key).filter(|c| c.holds()) else {
                continue;
            };
            // A claim that still awaits its grant runs nothing, and yields to a running group.
            let awaits_grant = cluster.groups[i].awaited_grant().is_some();
            if is_enforced && !awaits_grant && theirs.state == ClaimState::Starting {
                continue;
            }
            if awaits_grant && theirs.state == ClaimState::Running {
                lost_to = Some(peer.name.clone());
                continue;
            }
            contested |= !awaits_grant;
            if !cluster.groups[i].place.contested {
                overlaps.extend(split_brain::overlap(cluster, &cluster.groups[i], peer, is_withdrawn));
            }
            is_repeat_useful |= peer.can(Ability::ReadClaims);
            let cannot_know = cannot_know(cluster, peer);
            let decider = deciding_line(cluster, peer, &cluster.groups[i]);
            let it_keeps = match peer.dialect.stance() {
                Stance::Keeps => true,
                Stance::Releases => false,
                Stance::Negotiates if may_overlap(cluster, peer) && is_rival_shape(cluster, files, peer) => false,
                Stance::Negotiates => peer_keeps(cluster, peer, decider),
            };
            let is_leaving = theirs.state == ClaimState::Stopping && !is_blocked_on(peer, decider);
            if (cannot_know || it_keeps) && !is_leaving {
                lost_to = Some(peer.name.clone());
                unheard |= cannot_know;
            }
        }
        let group = &mut cluster.groups[i];
        if contested && !group.place.contested {
            let key = group.key();
            log::error!(target: IN_STATE, "CRIT: group {key}: Both machines own our resources! (this node and another one)");
        }
        if let Some(other) = lost_to {
            let why = if unheard {
                "is not receiving this node's heartbeats"
            } else {
                "is keeping it"
            };
            group.release(&mut cluster.scripts, &format!("node {other} also has it and {why}"));
            if group.spec.node == cluster.me {
                hb3::note(cluster, &other, Event::WonConflict);
            }
            lost.push(i);
        } else if group.place.contested && !contested {
            log::info!(
                "group {}: this node is the only owner again; announcing its addresses and checking its services",
                group.key()
            );
            group.reclaim(&mut cluster.scripts);
        }
        cluster.groups[i].place.contested = contested;
    }
    for i in lost {
        siblings::release_later_lines(cluster, i);
    }
    split_brain::record(cluster, overlaps);
    if is_repeat_useful {
        // The peer may have missed our last message.
        cluster.tell_at = cluster.tell_at.min(cluster.clock.now() + cluster.deadtime / 4);
    }
}
