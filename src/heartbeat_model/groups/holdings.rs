//! What this node holds, in the terms of `resource` messages and `cl_status rscstatus`: a set, and whether it is stable.

use super::cluster::{Cluster, Phase};
use super::group::Group;
use super::hb3::Ability;
use super::moves::Moves;
use super::peer::{Claim, Peer};
use super::set::Set;

/// The set that we announce. It includes a failed group until its move begins, because 3.0.6 logs an error if both
/// nodes are stable and a set has no owner.
pub(super) fn announced_set(cluster: &Cluster, moves: &Moves) -> Set {
    set_of(cluster, |g| {
        g.is_wanted_here() || (g.has_failed() && moves.is_queued(g.key()))
    })
}

fn set_of(cluster: &Cluster, is_held: impl Fn(&Group) -> bool) -> Set {
    if !matches!(cluster.phase, Phase::Waiting | Phase::Serving) {
        return Set::NONE;
    }
    let holds = |local: bool| {
        let mut members = cluster
            .groups
            .iter()
            .filter(|g| cluster.is_local(g) == local)
            .peekable();
        match members.peek() {
            None => cluster.empty.holds(local),
            Some(_) => members.any(&is_held),
        }
    };
    let (local, foreign) = (holds(true), holds(false));
    Set { local, foreign }
}

/// No group is being moved or about to be.
pub(super) fn is_stable(cluster: &Cluster, moves: &Moves) -> bool {
    let is_settled = |g: &Group| !g.is_busy() || g.is_running();
    // A node with many groups releases them in batches when it shuts down.
    let still_gives =
        |p: &Peer| p.alive && p.leaving && p.can(Ability::ReadUpdates) && p.claims.values().any(Claim::holds);
    cluster.phase == Phase::Serving
        && !moves.is_under_way()
        && cluster.groups.iter().all(is_settled)
        && !cluster.peers.values().any(still_gives)
}

/// The word for `cl_status rscstatus`.
pub(super) fn word(cluster: &Cluster, moves: &Moves) -> &'static str {
    match is_stable(cluster, moves) {
        true => set_of(cluster, Group::is_wanted_here).as_str(),
        false => "transition",
    }
}
