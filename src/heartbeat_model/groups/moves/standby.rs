//! The moves that empty a node in standby. A group without a taker keeps running.

use super::{Move, Request};
use crate::groups::cluster::Cluster;
use crate::groups::disks::Lag;
use crate::groups::fitness::Fitness;
use crate::groups::set::Set;
use crate::groups::{candidates, families, siblings};

pub fn next(cluster: &Cluster) -> Option<Move> {
    if !cluster.is_in_standby {
        return None;
    }
    let mut lists = families::together(cluster, |g| g.is_wanted_here() && !g.removed);
    lists.retain(|groups| {
        let taker = candidates::successor(cluster, groups, Fitness::Ready, Lag::None);
        !siblings::is_stuck(cluster, groups[0])
            && taker.is_some_and(|peer| peer.has_reported && !cluster.marks.standbys_differ_on(peer))
    });
    let keys: Vec<_> = lists.iter().flatten().map(|g| g.key().clone()).collect();
    let (to, request, why) = (None, Request::of_set(Set::ALL), "this node is in standby".to_owned());
    (!keys.is_empty()).then_some(Move { keys, to, request, why })
}
