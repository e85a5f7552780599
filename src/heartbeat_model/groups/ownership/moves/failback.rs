//! The moves of `auto_failback on`. The owner returns the groups of a node that has joined. A node that has become ready
//! for a group later requests it.

use super::giving::is_blocked_for;
use super::{Move, Request, refusal};
use crate::groups::configuration::drift;
use crate::groups::configuration::files::keeps_away;
use crate::groups::protection::fencing::Fencing;
use crate::groups::selection::replication::lag;
use crate::groups::selection::{needs, siblings};
use crate::groups::state::cluster::Cluster;
use crate::groups::state::disks::Lag;
use crate::groups::state::families;
use crate::groups::state::group::Group;
use crate::groups::state::hb3::{self, Ability};
use crate::groups::state::peer::{Hears, Peer};
use crate::groups::state::peer_file::has_other_file;
use crate::groups::state::set::Set;
use ha_conf::AutoFailback;

/// Whether a line that would fail back to the peer has another form in its file.
fn awaits_reload(cluster: &Cluster, peer: &Peer) -> bool {
    let mut theirs = cluster
        .groups
        .iter()
        .filter(|g| g.spec.node == peer.name && g.is_wanted_here());
    theirs.any(|group| keeps_away(cluster, peer, group))
}

pub fn to_peer(cluster: &mut Cluster) -> Option<Move> {
    let is_due = |p: &&Peer| {
        p.failback_due && p.can_serve() && p.has_reported && !p.has_gap && !cluster.marks.standbys_differ_on(p)
    };
    let due = cluster
        .peers
        .values()
        .filter(is_due)
        .filter(|peer| !awaits_reload(cluster, peer));
    for to in due.map(|peer| peer.name.clone()).collect::<Vec<_>>() {
        let peer = cluster.peers.get(&to)?;
        if cluster.mode != AutoFailback::On
            || !hb3::accepts_failback(peer)
            || is_blocked_for(cluster, &peer.name, Set::FOREIGN)
        {
            return None;
        }
        let mut lists = families::together(cluster, |g| g.spec.node == to && g.is_wanted_here() && !g.removed);
        lists.retain(|groups| {
            !siblings::is_stuck(cluster, groups[0]) && !groups.iter().any(|g| g.is_paused || peer.failed(g.key()))
        });
        let must_wait = |groups: &mut Vec<&Group>| {
            lag::of_peer(cluster, peer, groups[0]) != Lag::None
                || needs::paused_dependent(cluster, groups).is_some()
                || drift::objection(cluster, peer, groups).is_some()
        };
        let is_postponed = lists.extract_if(.., must_wait).count() > 0;
        let keys: Vec<_> = lists.iter().flatten().map(|g| g.key().clone()).collect();
        if !keys.is_empty() {
            let request = Request {
                is_failback: true,
                ..Request::of_set(Set::FOREIGN)
            };
            let (to, why) = (Some(to), "auto_failback".to_owned());
            return Some(Move { keys, to, request, why });
        }
        cluster.peers.get_mut(&to)?.failback_due = is_postponed;
    }
    None
}

/// Whether every line of the group's family is either running or down. A failback would leave any other behind.
fn is_at_rest(cluster: &Cluster, group: &Group) -> bool {
    let family = families::family_of(cluster, group);
    families::members(cluster, &family).all(|line| {
        let is_changing = |peer: &Peer| peer.holds_or_gives(line.key()) && !peer.runs(line);
        !line.is_releasing() && line.place.moving.is_none() && !cluster.peers.values().any(is_changing)
    })
}

pub fn to_this_node(cluster: &mut Cluster, fencing: &Fencing) -> Option<Request> {
    // The owner of a group may not know yet that it prefers this node.
    let is_uninformed = |p: &Peer| {
        (p.alive && p.hears != Hears::Us) || has_other_file(cluster, p) || cluster.marks.standbys_differ_on(p)
    };
    if cluster.mode != AutoFailback::On
        || cluster.is_in_standby
        || !cluster.takers_can(Ability::MoveSingleGroups)
        || cluster.peers.values().any(is_uninformed)
        || refusal(cluster, fencing).is_some()
    {
        return None;
    }
    let is_away = |g: &Group| g.is_stopped() && cluster.peers.values().any(|peer| peer.runs(g));
    let is_ready = |g: &&Group| {
        !g.is_paused && g.unready.is_none() && !g.has_failed() && cluster.clock.has_passed(g.carrier.stable_from())
    };
    let wants_failback = |g: &Group| g.place.wants_failback && !g.place.joins_siblings;
    if !cluster.groups.iter().any(wants_failback) {
        return None;
    }
    let mut lists = families::together(cluster, is_away);
    lists.retain(|groups| is_at_rest(cluster, groups[0]) && !groups.iter().any(|g| g.place.sent_away));
    lists.retain(|groups| {
        let mut owners = cluster.peers.values().filter(|peer| peer.runs(groups[0]));
        owners.all(|owner| {
            let (lag, _) = lag::between(&owner.disks.replicas, &cluster.disks.replicas, groups[0]);
            lag == Lag::None && drift::objection(cluster, owner, groups).is_none()
        })
    });
    lists.retain(|groups| groups.iter().any(|g| wants_failback(g)) && groups.iter().all(is_ready));
    let keys: Vec<_> = lists.iter().flatten().map(|g| g.key().clone()).collect();
    for key in &keys {
        let i = cluster.group_index(Some(key.as_str()))?;
        cluster.groups[i].place.wants_failback = false;
    }
    (!keys.is_empty()).then(|| Request::of_failback(keys))
}
