//! The moves that empty a node in standby. A group without a taker keeps running.

use super::{Move, Request};
use crate::groups::selection::{candidates, siblings};
use crate::groups::state::cluster::Cluster;
use crate::groups::state::disks::Lag;
use crate::groups::state::families;
use crate::groups::state::fitness::Fitness;
use crate::groups::state::group::Group;
use crate::groups::state::set::Set;

pub fn next(cluster: &Cluster) -> Option<Move> {
    if !cluster.is_in_standby {
        return None;
    }
    let mut lists = families::together(cluster, |g| g.is_wanted_here() && !g.removed);
    lists.retain(|groups| {
        let taker = candidates::successor(cluster, groups, Fitness::Ready, Lag::None);
        // Another attempt would interrupt the services again.
        let was_undone = |group: &&Group| group.undone.as_ref().is_some_and(|undone| undone.was_optional);
        !siblings::is_stuck(cluster, groups[0])
            && !groups.iter().any(was_undone)
            && taker.is_some_and(|peer| peer.has_reported && !cluster.marks.standbys_differ_on(peer))
    });
    let keys: Vec<_> = lists.iter().flatten().map(|g| g.key().clone()).collect();
    let (to, request, why) = (None, Request::of_set(Set::ALL), "this node is in standby".to_owned());
    (!keys.is_empty()).then_some(Move { keys, to, request, why })
}
