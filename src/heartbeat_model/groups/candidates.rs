//! Which node would start a group. Like the gate, these functions have no side effects.

use super::cluster::Cluster;
use super::fencing::Fencing;
use super::files::has_regrouped;
use super::group::Group;
use super::manager::Groups;
use super::peer::Peer;
use super::{hb3, place, readiness};
use ha_base::ids::NodeName;

/// The node that is to start an unowned group. A retry after failures on all nodes is known only to the node that makes it.
pub(super) fn first<'a>(groups: &'a Groups, group: &Group) -> Option<&'a NodeName> {
    let (cluster, key) = (&groups.cluster, group.key());
    if group.is_leftover() || group.place.is_reserved_for(&cluster.me) {
        return Some(&cluster.me);
    }
    let is_able =
        |p: &Peer| cluster.will_serve(p) && !hb3::leaves_orphans(cluster, p) && !has_regrouped(cluster, p, group);
    let choose = |with_unready: bool, with_failed: bool| {
        let fits = |failed: bool, unready: bool| (with_unready || !unready) && (with_failed || !failed);
        let is_candidate = |node: &&NodeName| match cluster.peers.get(*node) {
            None => fits(group.has_failed(), group.unready.is_some()),
            // A peer that is merely not ready also claims that the group has failed.
            Some(p) => is_able(p) && fits(p.failed(key) && !p.unready.contains(key), p.unready.contains(key)),
        };
        place::choose(
            &group.spec.node,
            &cluster.order.iter().filter(is_candidate).collect::<Vec<_>>(),
        )
    };
    let may_retry = || {
        !groups.moves.is_queued(key)
            && group.failures.may_retry(&cluster.clock)
            && choose(true, true) == Some(&cluster.me)
    };
    choose(false, false)
        .or_else(|| readiness::takes_unready(cluster, group).then(|| choose(true, false))?)
        .or_else(|| may_retry().then_some(&cluster.me))
}

/// The node that gets a group if this node releases it: its preferred node, or else the first that can serve it.
pub(super) fn successor<'a>(cluster: &'a Cluster, group: &Group) -> Option<&'a Peer> {
    let is_able = |p: &Peer| p.can_serve() && !p.failed(group.key()) && !has_regrouped(cluster, p, group);
    let able = (cluster.order.iter()).filter(|node| cluster.peers.get(*node).is_some_and(is_able));
    cluster
        .peers
        .get(place::choose(&group.spec.node, &able.collect::<Vec<_>>())?)
}

/// Whether a group currently has no failover target.
pub(super) fn is_alone(cluster: &Cluster, fencing: &Fencing, group: &Group) -> bool {
    let takes = |p: &Peer| p.has_reported && cluster.expects_report(p);
    let has_taker = successor(cluster, group).is_some_and(takes) && fencing.obstacle(cluster).is_none();
    // An unreachable peer gets the group through the witness if this node holds nothing else.
    let has_rival = cluster.enforced().is_some_and(|s| s.has_rival)
        && !cluster.has_live_peer()
        && cluster.groups.iter().all(|g| g.key() == group.key() || g.is_stopped());
    !has_taker && !has_rival
}
