//! Keeps groups away from DRBD disks that lack their latest writes.
//!
//! DRBD calls a disconnected disk up to date, and after a split brain it cannot tell which disk the clients have used. So an
//! owner whose writes are not mirrored takes the *lead*, and keeps it until the disks are in sync. A node that cannot reach
//! the data of a higher lead is *behind*, and gets no family that uses it. Both facts are sent with the claims.
//!
//! The lead of a node that was stopped stays in force. That of a dead node does only if DRBD has our fencing.
//!
//! * `survey`: when DRBD is queried and brought up, and what waits for the answer
//! * `leads`: who has the lead, and who is behind; `formats`: the file
//! * `lag`: the consequences for a move; `fencing`: the disks that DRBD fencing has barred

pub(crate) mod fencing;
mod formats;
pub(crate) mod lag;
pub(crate) mod leads;
pub(crate) mod survey;

pub(crate) use formats::{restore, stored};

use super::needs;
use crate::groups::state::cluster::Cluster;
use crate::groups::state::group::Group;
use crate::groups::state::obstacle::Obstacle;
use crate::groups::state::peer::Peer;
use ha_base::ids::NodeName;
use ha_base::status::drbd::{NOTICED_WITHIN, Replica, State};

/// The replicas of this node or of a peer.
pub(crate) fn on<'a>(cluster: &'a Cluster, node: &NodeName) -> &'a [Replica] {
    cluster
        .peers
        .get(node)
        .map_or(&cluster.disks.replicas, |peer| &peer.disks.replicas)
}

fn find<'a>(replicas: &'a [Replica], resource: &str) -> Option<&'a Replica> {
    replicas.iter().find(|replica| replica.resource == resource)
}

/// The replicas that the group or its siblings use.
fn used_by<'a>(replicas: &'a [Replica], group: &'a Group) -> impl Iterator<Item = &'a Replica> {
    replicas
        .iter()
        .filter(|replica| group.family_disks.iter().any(|name| replica.is_called(name)))
}

/// Whether the node with these replicas refuses to start the group.
pub(crate) fn is_behind(replicas: &[Replica], group: &Group) -> bool {
    used_by(replicas, group).any(is_unusable)
}

fn is_unusable(replica: &Replica) -> bool {
    replica.behind || replica.barred.is_some()
}

/// Whether the line is a separate service that needs none of the disks on which that node is behind. It is then started
/// there if no node can have its whole family.
pub(crate) fn can_go_ahead(cluster: &Cluster, replicas: &[Replica], line: &Group) -> bool {
    let mut keys = vec![line.key().clone()];
    needs::add_tied_lines(cluster, &mut keys, 0);
    let is_older = |name: &str| {
        replicas
            .iter()
            .any(|replica| replica.is_called(name) && is_unusable(replica))
    };
    let mut tied = keys.iter().filter_map(|key| cluster.group(key));
    let is_complete =
        |line: &Group| (line.spec.has_service() && line.spec.has_address()) || line.spec.is_self_contained();
    tied.all(|line| is_complete(line) && !line.drbd_resources().any(is_older))
}

/// The obstacle on a node that is barred or behind.
pub(crate) fn older_disk(cluster: &Cluster, group: &Group) -> Option<Obstacle> {
    if let Some((replica, bar)) = fencing::barred(cluster, group) {
        return Some(Obstacle::BarredDisk {
            resource: replica.resource.clone(),
            bar,
        });
    }
    let ours = used_by(&cluster.disks.replicas, group).find(|replica| replica.behind)?;
    Some(Obstacle::OlderDisk {
        resource: ours.resource.clone(),
        leader: leads::leader(cluster, ours)?.name.clone(),
        is_usable: ours.is_up_to_date(),
    })
}

/// Whether a node that has just started has yet to query the group's resources. It may have the newer data.
pub(crate) fn is_pending(cluster: &Cluster, group: &Group) -> bool {
    let has_pending = |replicas| used_by(replicas, group).any(|replica| replica.state == State::Pending);
    let is_awaited = |peer: &Peer| peer.alive && !cluster.clock.has_passed(peer.silent_since + survey::BRING_UP_WITHIN);
    has_pending(&cluster.disks.replicas)
        || cluster
            .peers
            .values()
            .any(|peer| (has_pending(&peer.disks.replicas) && is_awaited(peer)) || is_bar_ending(cluster, peer, group))
}

/// The peer's next survey should show the connection that this node has seen. Its surveys may hang, so the wait is limited.
fn is_bar_ending(cluster: &Cluster, peer: &Peer, group: &Group) -> bool {
    let is_newly_in_sync = |theirs: &Replica| {
        let history = cluster.disks.histories.get(&theirs.resource);
        let since = history.and_then(|history| history.in_sync_since);
        since.is_some_and(|since| !cluster.clock.has_passed(since + NOTICED_WITHIN))
    };
    let mut barred = used_by(&peer.disks.replicas, group).filter(|theirs| theirs.barred.is_some());
    peer.can_serve() && barred.any(is_newly_in_sync)
}

/// Whether the group's preferred node may have missed writes before its conflict with the peer. Both nodes get the same result.
pub(crate) fn is_preferred_suspect(cluster: &Cluster, peer: &Peer, group: &Group) -> bool {
    let is_known_to_peer = used_by(&peer.disks.replicas, group).next().is_some();
    is_known_to_peer && used_by(on(cluster, &group.spec.node), group).any(|replica| replica.suspect)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::tests::fixtures::*;
    use ha_base::status::drbd::Bar;

    #[test]
    fn a_peer_whose_survey_hangs_is_awaited_for_a_limited_time() {
        let mut cluster = cluster("a drbddisk::r0 db\n");
        cluster.groups[0].family_disks = vec!["r0".to_owned()].into();
        let peer = cluster.peers.get_mut(&node("b")).unwrap();
        peer.alive = true;
        peer.active = true;
        peer.disks.replicas = vec![Replica {
            barred: Some(Bar::Unverified),
            ..Replica::new("r0", State::Connecting)
        }];
        for (ms, is_awaited) in [(1_000, true), (30_000, true), (31_000, false)] {
            cluster.set_time(at(ms));
            leads::surveyed(&mut cluster, vec![Replica::new("r0", State::InSync)]);
            assert_eq!(is_pending(&cluster, &cluster.groups[0]), is_awaited, "{ms}");
        }
    }
}
