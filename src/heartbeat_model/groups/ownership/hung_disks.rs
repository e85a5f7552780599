//! A family leaves a hung disk whatever it is doing, because its starts and stops would only wait for their timeouts.

use super::moves::Moves;
use super::{failover, repair};
use crate::groups::selection::siblings;
use crate::groups::state::cluster::Cluster;
use crate::groups::state::families;
use crate::groups::state::group::Motive;

/// The disk of line `i` is hung. Without a target, the line stays as it is, so that reads may still work.
pub(super) fn leave(cluster: &mut Cluster, moves: &mut Moves, i: usize, has_target: bool, why: String) {
    let line = &cluster.groups[i];
    if line.is_wanted_here() && siblings::is_staying(cluster, line) && !moves.takes_away(line.key()) {
        if !has_target {
            return failover::seek_target(cluster, i);
        }
        repair::fail_over(cluster, moves, i, why);
    }
    for j in families::family_of(cluster, &cluster.groups[i]).iter() {
        let line = &mut cluster.groups[*j];
        // A planned move must not be undone.
        line.motive = Motive::Fault;
        if has_target {
            line.abort_start(&mut cluster.scripts);
        }
    }
}
