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
use ha_base::status::drbd::{Replica, State};
use ha_base::time::Duration;

/// DRBD notices a lost connection within this time. With its default timers, it takes 11 s.
pub(crate) const NOTICED_WITHIN: Duration = Duration::from_secs(30);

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

/// The peer's next survey will show the connection that this node has seen.
fn is_bar_ending(cluster: &Cluster, peer: &Peer, group: &Group) -> bool {
    let is_in_sync = |theirs: &Replica| {
        find(&cluster.disks.replicas, &theirs.resource).is_some_and(|ours| ours.state == State::InSync)
    };
    peer.can_serve() && used_by(&peer.disks.replicas, group).any(|theirs| theirs.barred.is_some() && is_in_sync(theirs))
}

/// Whether the group's preferred node may have missed writes before its conflict with the peer. Both nodes get the same result.
pub(crate) fn is_preferred_suspect(cluster: &Cluster, peer: &Peer, group: &Group) -> bool {
    let is_known_to_peer = used_by(&peer.disks.replicas, group).next().is_some();
    is_known_to_peer && used_by(on(cluster, &group.spec.node), group).any(|replica| replica.suspect)
}
