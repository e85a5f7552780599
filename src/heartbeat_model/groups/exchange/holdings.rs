//! What this node holds, in the terms of `resource` messages and `cl_status rscstatus`: a set, and whether it is stable.

use crate::groups::ownership::moves::Moves;
use crate::groups::state::cluster::{Cluster, Phase};
use crate::groups::state::group::Group;
use crate::groups::state::hb3::Ability;
use crate::groups::state::peer::{Claim, Peer};
use crate::groups::state::set::Set;

const TRANSITION: &str = "transition";

/// The set that we announce. It includes a failed group until its move begins, because 3.0.6 logs an error if both
/// nodes are stable and a set has no owner.
pub(crate) fn announced_set(cluster: &Cluster, moves: &Moves) -> Set {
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
pub(crate) fn is_stable(cluster: &Cluster, moves: &Moves) -> bool {
    // The release of an abandoned group may never end, and the other nodes do not wait for it.
    let is_settled = |g: &Group| !g.is_busy() || g.is_running() || (g.is_abandoned() && g.claims_failure());
    // A node with many groups releases them in batches when it shuts down.
    let still_gives =
        |p: &Peer| p.alive && p.leaving && p.can(Ability::ReadUpdates) && p.claims.values().any(Claim::holds);
    cluster.phase == Phase::Serving
        && !moves.is_under_way()
        && cluster.groups.iter().all(is_settled)
        && !cluster.peers.values().any(still_gives)
}

/// The sets that this node owns, even if they are empty. Clients such as ipfail continue from this word with our
/// `resource` messages.
pub(crate) fn sets_word(cluster: &Cluster, moves: &Moves) -> &'static str {
    if !is_stable(cluster, moves) {
        return TRANSITION;
    }
    set_of(cluster, Group::is_wanted_here).as_str()
}

/// The word for `cl_status rscstatus`.
pub(crate) fn word(cluster: &Cluster, moves: &Moves) -> &'static str {
    if !is_stable(cluster, moves) {
        return TRANSITION;
    }
    shown_set(cluster).as_str()
}

/// Scripts recognize the active node by `all` and the standby by `none`, so the owner of an empty set matters only if
/// there are no groups.
fn shown_set(cluster: &Cluster) -> Set {
    if cluster.groups.is_empty() {
        return cluster.empty;
    }
    if cluster.groups.iter().all(Group::is_wanted_here) {
        return Set::ALL;
    }
    let holds = |local: bool| {
        cluster
            .groups
            .iter()
            .any(|g| g.is_wanted_here() && cluster.is_local(g) == local)
    };
    Set {
        local: holds(true),
        foreign: holds(false),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::tests::fixtures;

    #[test]
    fn an_empty_set_is_announced_but_not_shown() {
        #[rustfmt::skip]
        let table = [
            // lines            running  empty sets    shown      announced
            ("a web\n",         1,       Set::NONE,    "all",     "local"),
            ("a web\n",         0,       Set::FOREIGN, "none",    "foreign"),
            ("b web\n",         0,       Set::LOCAL,   "none",    "local"),
            ("b web\n",         1,       Set::NONE,    "all",     "foreign"),
            ("a web\na mail\n", 1,       Set::FOREIGN, "local",   "all"),
            ("b web\na mail\n", 1,       Set::NONE,    "foreign", "foreign"),
            ("",                0,       Set::LOCAL,   "local",   "local"),
        ];
        for (lines, running, empty, shown, announced) in table {
            let mut cluster = fixtures::cluster(lines);
            cluster.empty = empty;
            for i in 0..running {
                fixtures::run(&mut cluster, i);
            }
            assert_eq!(shown_set(&cluster).as_str(), shown, "{lines}");
            assert_eq!(set_of(&cluster, Group::is_wanted_here).as_str(), announced, "{lines}");
        }
    }
}
