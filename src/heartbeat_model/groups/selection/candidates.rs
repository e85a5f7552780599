//! An owner gives its groups to the fittest peer that has current data, and in a planned move only to one that is as fit as itself.
//!
//! Only the owner decides, and its reservation tells the others, so the nodes need not agree on this choice. Like the gate, these
//! functions have no side effects.

use super::replication::lag;
use super::shapes;
use crate::groups::state::cluster::Cluster;
use crate::groups::state::disks::Lag;
use crate::groups::state::families;
use crate::groups::state::fitness::Fitness;
use crate::groups::state::group::Group;
use crate::groups::state::peer::Peer;
use crate::groups::state::peer_file::has_other_shape;
use crate::groups::state::place::NextOwner;

/// The fittest of the suitable peers for groups that move as one. Among equals, that is their preferred node, or else the
/// first. A peer with another haresources is a last resort.
pub(crate) fn best<'a>(
    cluster: &'a Cluster,
    groups: &[&Group],
    accepted_lag: Lag,
    is_suitable: impl Fn(&Peer, Fitness) -> bool,
) -> Option<&'a Peer> {
    let peers = cluster.order.iter().filter_map(|node| cluster.peers.get(node));
    let able = peers.filter(|p| p.can_serve() && shapes::can_take(cluster, p, groups));
    let current = able.filter(|p| groups.iter().all(|g| lag::of_peer(cluster, p, g) <= accepted_lag));
    let rated = current.filter_map(|p| Some((p, groups.iter().map(|g| Fitness::of_peer(p, g.key())).max()?)));
    let suitable = rated.filter(|(p, fitness)| *fitness != Fitness::Barred && is_suitable(p, *fitness));
    let best =
        suitable.min_by_key(|(p, fitness)| (has_other_shape(cluster, p), *fitness, p.name != groups[0].spec.node));
    best.map(|(peer, _)| peer)
}

/// The taker of a planned move. It is at least as fit as this node, or as the request `accepts`.
pub(crate) fn successor<'a>(
    cluster: &'a Cluster,
    groups: &[&Group],
    accepts: Fitness,
    accepted_lag: Lag,
) -> Option<&'a Peer> {
    let worst = groups.iter().map(|g| Fitness::here(g)).fold(accepts, Fitness::max);
    best(cluster, groups, accepted_lag, |_, fitness| fitness <= worst)
}

/// Why a planned move has no taker.
pub(crate) fn why_no_successor(cluster: &Cluster, groups: &[&Group]) -> String {
    const NONE: &str = "no other node is active and able to take it";
    if let Some(peer) = cluster
        .peers
        .values()
        .find(|p| p.can_serve() && has_other_shape(cluster, p))
    {
        let remedy = "run ha_propagate, or use --force to move all groups anyway";
        return format!("node {} has a different haresources; {remedy}", peer.name);
    }
    let mut able = cluster.peers.values().filter(|peer| peer.can_serve());
    if let Some(why) = able.find_map(|peer| lag::objection(cluster, peer, groups)) {
        return why;
    }
    let is_unfit = |p: &&Peer| p.can_serve() && groups.iter().any(|g| p.failed(g.key()));
    let (peer, remedy) = match best(cluster, groups, Lag::None, |_, _| true) {
        Some(peer) => (Some(peer), "; use --force to move it anyway"),
        None => (cluster.peers.values().find(is_unfit), ""),
    };
    let worst = |p| groups.iter().rev().max_by_key(|g| Fitness::of_peer(p, g.key()));
    let Some((peer, group)) = peer.and_then(|p| Some((p, worst(p)?))) else {
        let why = cluster.peers.values().find_map(why_unable);
        return why.map_or(NONE.to_owned(), |why| format!("{NONE}: {why}"));
    };
    let why = match (peer.failure(group.key()), peer.reason(group)) {
        (Some(_), Some(reason)) => format!("has failed on node {}: {}", peer.name, reason.why),
        (Some(_), None) => format!("has failed on node {}", peer.name),
        (None, reason) => format!("on node {}: {}", peer.name, reason.map_or("not ready", |r| &r.why)),
    };
    format!("{NONE}: {} {why}{remedy}", group.key())
}

/// Why a running peer takes no groups at all.
fn why_unable(peer: &Peer) -> Option<String> {
    let name = &peer.name;
    if peer.alive && peer.is_in_standby {
        return Some(format!("node {name} is in standby"));
    }
    (peer.alive && !peer.leaving && peer.is_barred)
        .then(|| format!("node {name} has no usable watchdog or no quorum lease; see cl_status status there"))
}

/// A service that is down gains from any node that can reach its data.
fn lag_of_failover(group: &Group) -> Lag {
    group.place.departure.accepted_lag.max(Lag::Dependent)
}

/// A node where the line has failed would decline it.
fn accepts(peer: &Peer, line: &Group) -> bool {
    Fitness::of_peer(peer, line.key()) < Fitness::Dark && peer.failure(line.key()).is_none()
}

/// The best node for a line, whatever becomes of its siblings.
fn for_line<'a>(cluster: &'a Cluster, line: &Group) -> Option<&'a Peer> {
    best(cluster, &[line], lag_of_failover(line), |peer, _| accepts(peer, line))
}

/// The node that a released group is reserved for.
pub(crate) fn after_release<'a>(cluster: &'a Cluster, group: &Group) -> Option<&'a Peer> {
    let is_chosen =
        |peer: &Peer| matches!(&group.place.departure.next_owner, Some(NextOwner::Peer(to)) if *to == peer.name);
    let lag = lag_of_failover(group);
    let chosen = best(cluster, &[group], lag, |peer, _| {
        is_chosen(peer) && accepts(peer, group)
    });
    if chosen.is_some() {
        return chosen;
    }
    let family = families::family_of(cluster, group);
    if family.len() < 2 || cluster.peers.len() < 2 {
        return for_line(cluster, group);
    }
    // The lines of a family must not choose different peers. A declined line follows the others as an orphan.
    let lines: Vec<&Group> = families::members(cluster, &family).collect();
    let accepts_all = |peer: &Peer, _| lines.iter().all(|line| accepts(peer, line));
    let peer = best(cluster, &lines, lag, accepts_all).or_else(|| best(cluster, &lines, lag, |_, _| true))?;
    accepts(peer, group).then_some(peer)
}

/// The node that would get a single group that does not work here.
pub(crate) fn failover_target<'a>(cluster: &'a Cluster, group: &Group) -> Option<&'a Peer> {
    let is_promising = |peer: &&Peer| {
        Fitness::of_peer(peer, group.key()) <= Fitness::ANY_DEGRADED || group.failures.is_worth_a_risk(&cluster.clock)
    };
    let target = after_release(cluster, group).or_else(|| for_line(cluster, group));
    target.filter(is_promising)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::state::hb3::Dialect;
    use crate::groups::state::peer::read_claims;
    use crate::groups::tests::fixtures::*;

    #[test]
    fn a_family_is_reserved_for_one_node_but_a_single_line_can_fail_over_to_another() {
        #[rustfmt::skip]
        let table = [
            // claims of b                claims of c    reservations             target of disk
            ("",                          "",            [Some("b"), Some("b")],  Some("b")),
            ("db failed 1",               "",            [Some("c"), Some("c")],  Some("c")),
            ("disk failed 1",             "db failed 1", [None, Some("b")],       Some("c")),
            ("db failed 1 disk failed 1", "db failed 1", [None, None],            Some("c")),
        ];
        for (of_b, of_c, reservations, target) in table {
            let mut cluster = Cluster::new(at(0), node("a"), &ha_cf("node c\n"));
            let lines = file("a disk\na db\n").groups;
            cluster.groups = lines.into_iter().map(|spec| Group::new(spec, at(0).mono)).collect();
            cluster.make_index();
            families::find_families(&mut cluster);
            for (name, claims) in [("b", of_b), ("c", of_c)] {
                let peer = cluster.peers.get_mut(&node(name)).unwrap();
                peer.alive = true;
                peer.active = true;
                peer.dialect = Dialect::CLAIMS;
                peer.fitness = Some(Default::default());
                peer.claims = read_claims(claims).unwrap();
            }
            let reserved = [0, 1].map(|i| after_release(&cluster, &cluster.groups[i]).map(|p| p.name.as_str()));
            assert_eq!(reserved, reservations, "{of_b}; {of_c}");
            let found = failover_target(&cluster, &cluster.groups[0]).map(|p| p.name.as_str());
            assert_eq!(found, target, "{of_b}; {of_c}");
        }
    }
}
