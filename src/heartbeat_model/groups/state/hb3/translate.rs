//! Turns the messages and the sets of a heartbeat 3.0.6 node into claims.

use super::bridge::{Event, Report, Scope};
use crate::groups::state::cluster::Cluster;
use crate::groups::state::peer::{Claim, ClaimState, Peer};
use crate::groups::state::set::Set;
use ha_base::ids::{Generation, NodeName, Seq};
use ha_base::msg::{Message, fields};

/// Records what a message without claims implies. Returns false if the message must be ignored.
pub fn hear(cluster: &mut Cluster, from: &NodeName, number: (Generation, Seq), message: &Message) -> bool {
    let now = cluster.clock.now();
    let Some(peer) = cluster.peers.get_mut(from) else {
        return false;
    };
    let Some(bridge) = peer.dialect.bridge_mut() else {
        return true;
    };
    match (message.kind(), message.get(fields::INFO)) {
        // It will report what it holds once it receives our heartbeats.
        ("starting", _) => {
            bridge.note(now, Event::Starts);
            (peer.has_reported, peer.silent_since) = (false, now);
        }
        ("shutdone", _) => {
            bridge.note(now, Event::Emptied);
            peer.forget_claims();
            peer.has_reported = true;
        }
        ("ask_resources", Some("done")) => bridge.note(now, Event::ReleaseOver),
        ("resource", info) => {
            bridge.note_info(number, info);
            let scope = match (info, message.get(fields::RTYPE)) {
                (Some("mach_down"), _) => Scope::Takeover,
                (_, Some("full")) => Scope::Full,
                (_, _) => Scope::Additional,
            };
            let set = message.get(fields::RSC_HOLD).and_then(Set::parse);
            // A retransmitted message describes a past state.
            let Some(set) = set.filter(|_| number > peer.newest) else {
                return false;
            };
            let stable = message.get(fields::ISSTABLE).map_or(peer.stable, |word| word == "1");
            bridge.read(now, Report { number, scope, set }, [peer.stable, stable]);
            if scope != Scope::Takeover {
                peer.newest = number;
            }
            peer.leaving = info == Some("shutdown");
            if peer.leaving && !peer.has_reported {
                // It reports `none` before it runs its stop scripts, and it may have had any group.
                for group in cluster.groups.iter().filter(|group| !group.is_wanted_here()) {
                    let state = ClaimState::Stopping;
                    let stamp = cluster.clock.wall().0;
                    peer.claims.insert(group.key().clone(), Claim { state, stamp });
                }
            }
            // `mach_down` says neither whether it holds `local` nor whether it is stable.
            peer.has_reported |= scope != Scope::Takeover || stable;
            derive_claims(cluster, from, |_| stable);
        }
        _ => {}
    }
    true
}

/// The node claims every group in the sets that it holds or has been given. It keeps the groups that it is releasing
/// until it sends `done` or `shutdone`, or is stable after the move has ended. During the move, it also calls itself
/// stable if it answers one of our reports.
fn derive_claims(cluster: &mut Cluster, node: &NodeName, is_stable: impl Fn(&Peer) -> bool) {
    let Some(peer) = cluster.peers.get_mut(node) else {
        return;
    };
    let Some(bridge) = peer.dialect.bridge() else { return };
    let (set, given, has_released) = (
        bridge.reported(),
        bridge.given(),
        is_stable(peer) && !bridge.is_giving(),
    );
    peer.claims_text = None;
    for group in &cluster.groups {
        let (key, is_local) = (group.key(), group.spec.node == *node);
        let state = match peer.claims.get(key) {
            _ if set.holds(is_local) => ClaimState::Running,
            _ if given.holds(is_local) => ClaimState::Starting,
            Some(_) if !has_released => ClaimState::Stopping,
            Some(_) | None => {
                peer.claims.remove(key);
                continue;
            }
        };
        let stamp = peer.claims.get(key).map_or(cluster.clock.wall().0, |claim| claim.stamp);
        peer.claims.insert(key.clone(), Claim { state, stamp });
    }
}

/// We have released our `set` for the node.
pub fn gave(cluster: &mut Cluster, to: &NodeName, set: Set) {
    if let Some(bridge) = cluster.peers.get_mut(to).and_then(|peer| peer.dialect.bridge_mut()) {
        bridge.give(set.mirrored());
        derive_claims(cluster, to, |peer| peer.stable);
    }
}

/// The previous core has told the node to release its `set`, so it may be stopping those groups.
pub fn inherit_release(cluster: &mut Cluster, from: &NodeName, set: Set) {
    let Some(peer) = cluster.peers.get_mut(from) else {
        return;
    };
    peer.dialect.note(cluster.clock.now(), Event::Inherited(set));
    for group in cluster
        .groups
        .iter()
        .filter(|g| g.is_stopped() && set.holds(g.spec.node == *from))
    {
        let (state, stamp) = (ClaimState::Stopping, cluster.clock.wall().0);
        peer.claims.insert(group.key().clone(), Claim { state, stamp });
    }
}

/// The node has released its `set` for us. It regards all groups of that set as ours from now on.
pub fn took(cluster: &mut Cluster, from: &NodeName, set: Set) {
    let Some(peer) = cluster.peers.get_mut(from) else {
        return;
    };
    let Some(bridge) = peer.dialect.bridge_mut() else {
        return;
    };
    bridge.take(set);
    for group in &mut cluster.groups {
        if set.mirrored().holds(group.spec.node == cluster.me) {
            peer.claims.remove(group.key());
            group.adopt(&mut cluster.scripts, &format!("{from} handed it over"));
        }
    }
}
