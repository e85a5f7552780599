//! The one way in which a family leaves this node for a failure, a lost link or a reunion. Commands and failbacks
//! use the messages of heartbeat 3.0.6 instead; see [`super::moves`].
//!
//! Nothing is stopped before the other nodes have answered. The fault that has caused the move may have taken one of them too,
//! and that is not declared dead before deadtime. The family would be down meanwhile, and would then return. A node
//! answers only when it knows whether its master can run scripts.

use crate::groups::state::cluster::Cluster;
use crate::groups::state::families;
use crate::groups::state::group::{Group, Motive};
use crate::groups::state::hb3::Ability;
use crate::groups::state::peer::Peer;
use crate::groups::state::place::{HEARD_WITHIN, NextOwner};
use ha_base::ids::NodeName;

/// Releases the lines for the node `to`. Returns false while an answer is missing. The caller then repeats its decision.
pub(crate) fn release_for(cluster: &mut Cluster, lines: &[usize], to: &NodeName, motive: Motive, why: &str) -> bool {
    if !have_peers_answered(cluster) {
        return false;
    }
    for i in lines {
        let line = &mut cluster.groups[*i];
        if !line.is_stopped() {
            line.plan_release(motive);
            line.release(&mut cluster.scripts, why);
            line.place.departure.next_owner = Some(NextOwner::Peer(to.clone()));
        }
    }
    true
}

/// Whether the line's scripts wait for those answers, so that its family can still be stopped in order.
pub(crate) fn is_pending(cluster: &Cluster, line: &Group) -> bool {
    line.takes_turns()
        && cluster.peers.values().any(|peer| peer.alive && peer.is_probed)
        && families::members(cluster, &families::family_of(cluster, line)).any(Group::is_giving_up)
}

/// Probes the peers whose last answer is too old. A third node counts too, because a claim may need its confirmation.
fn have_peers_answered(cluster: &mut Cluster) -> bool {
    let now = cluster.clock.now();
    let has_answered = |peer: &Peer| !peer.is_probed && peer.answered_at.is_some_and(|at| now < at + HEARD_WITHIN);
    let is_awaited = |peer: &&Peer| peer.is_able() && peer.can(Ability::SendClaims) && !has_answered(peer);
    let awaited = cluster.peers.values().filter(is_awaited);
    let awaited: Vec<NodeName> = awaited.map(|peer| peer.name.clone()).collect();
    for node in &awaited {
        cluster.probe(node);
    }
    awaited.is_empty()
}
