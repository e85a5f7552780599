//! When a heartbeat 3.0.6 node can be relied on. For any other peer, nothing here is a reason to wait or to act.

use super::bridge::{Bridge, Event};
use crate::groups::state::cluster::Cluster;
use crate::groups::state::group::Group;
use crate::groups::state::peer::Peer;
use ha_base::ids::NodeName;
use ha_base::time::Duration;
use ha_conf::AutoFailback;

/// How long this node delays its exit for a node that is still taking over. That node never returns groups that it takes
/// from a node that restarts in the meantime. Two 3.0.6 nodes never hit this, because their shutdown takes 3 s.
const TAKES_ALL_WITHIN: Duration = Duration::from_secs(6);

/// The nodes that serve and have reported their sets. In legacy mode, there are no such reports and no planned moves.
fn serving(cluster: &Cluster) -> impl Iterator<Item = (&Peer, &Bridge)> {
    let counts = |p: &&Peer| p.can_serve() && p.has_reported && cluster.mode != AutoFailback::Legacy;
    (cluster.peers.values().filter(counts)).filter_map(|p| Some((p, p.dialect.bridge()?)))
}

fn bridge_of<'a>(cluster: &'a Cluster, node: &NodeName) -> Option<&'a Bridge> {
    cluster.peers.get(node)?.dialect.bridge()
}

/// Whether a takeover can be requested now. A node that is still starting would forget the result.
pub fn accepts_takeover(cluster: &Cluster) -> bool {
    !serving(cluster).any(|(_, bridge)| bridge.is_acquiring(&cluster.clock))
}

/// Whether a standby can be requested now. A node ignores it unless it is stable and has been told that we are. Before
/// its first report, it may also turn out to have more abilities.
pub fn accepts_standby(cluster: &Cluster, we_said_stable: bool) -> bool {
    let is_unknown = |p: &Peer| p.can_serve() && !p.has_reported && p.dialect.bridge().is_some();
    !cluster.peers.values().any(is_unknown)
        && serving(cluster).all(|(peer, _)| peer.stable && we_said_stable)
        && accepts_takeover(cluster)
}

pub fn accepts_failback(peer: &Peer) -> bool {
    peer.dialect.bridge().is_none() || peer.stable
}

/// Whether the peer has been stable for so long that it will not take an unowned group.
pub fn leaves_orphans(cluster: &Cluster, peer: &Peer) -> bool {
    serving(cluster).any(|(p, bridge)| p.name == peer.name && p.stable && bridge.has_stopped_taking(&cluster.clock))
}

/// Whether the giver is releasing its groups. It then ignores its own second request, but not our reply to it.
pub fn has_begun_release(cluster: &Cluster, giver: &NodeName) -> bool {
    bridge_of(cluster, giver).is_some_and(Bridge::has_begun_release)
}

/// A giver does not announce that it has cancelled a move.
pub fn has_cancelled_release(cluster: &Cluster, giver: &NodeName) -> bool {
    bridge_of(cluster, giver).is_some_and(|bridge| bridge.has_cancelled_release(&cluster.clock))
}

/// Whether our shutdown must wait for a node that is releasing groups for us. If it learnt of our exit in the meantime, it
/// would take over the groups that it is stopping, and leave them down.
pub fn delays_shutdown(cluster: &Cluster) -> bool {
    let mut bridges = (cluster.peers.values().filter(|p| p.can_serve())).filter_map(|p| p.dialect.bridge());
    bridges.any(|bridge| bridge.will_be_done(&cluster.clock))
}

/// Whether our exit must wait longer for a node that is still taking over.
pub fn delays_exit(cluster: &Cluster, waited: Duration) -> bool {
    waited < TAKES_ALL_WITHIN && serving(cluster).any(|(_, bridge)| !bridge.has_taken_all())
}

/// If only a node's own packets were lost, it has not noticed a partition, and keeps its groups.
pub fn end_waits(cluster: &mut Cluster) {
    for peer in cluster.peers.values_mut().filter(|p| p.stable) {
        if (peer.dialect.bridge_mut()).is_some_and(|bridge| bridge.stops_giving_up(&cluster.clock)) {
            log::warn!(
                "node {} kept receiving this node's heartbeats during a one-way outage, so it keeps its resources",
                peer.name
            );
        }
    }
}

/// Whether a silent node must be told that we have become stable. A node that started while it was isolated from us has
/// reported its sets before we could receive them, and repeats them only then.
pub fn is_prompt_due(cluster: &mut Cluster) -> bool {
    let (interval, mut is_due) = (cluster.patience(), false);
    for peer in (cluster.peers.values_mut()).filter(|p| p.alive && p.active && !p.has_reported) {
        if let Some(bridge) = peer.dialect.bridge_mut() {
            is_due |= bridge.is_prompt_due(&cluster.clock, peer.silent_since, interval);
        }
    }
    is_due && cluster.mode != AutoFailback::Legacy
}

/// Returns true once if our set `local` must be requested. With `auto_failback on`, 3.0.6 returns it to a starting node
/// by itself, unless that node starts during the takeover.
pub fn has_missed_failback(cluster: &mut Cluster, is_moving: bool) -> bool {
    let mut bridges = cluster.peers.values().filter_map(|p| p.dialect.bridge());
    if cluster.mode != AutoFailback::On || !bridges.any(Bridge::is_failback_due) {
        return false;
    }
    let local = || cluster.groups.iter().filter(|g| cluster.is_local(g));
    let owes =
        |(p, bridge): &(&Peer, &Bridge)| bridge.is_failback_due() && p.stable && local().any(|g| p.holds(g.key()));
    let has_missed = match serving(cluster).find(owes) {
        Some((peer, bridge)) if bridge.has_stopped_giving(&cluster.clock) && !is_moving => {
            let name = &peer.name;
            log::info!("node {name} has not returned the groups that prefer this node; requesting them");
            true
        }
        None if local().all(Group::is_running) => false,
        Some(_) | None => return false,
    };
    super::note_for_all(cluster, Event::FailbackOver);
    has_missed
}
