//! Groups that two nodes claim: one node keeps such a group, the other stops it.

use super::cluster::Cluster;
use super::contact::Contact;
use super::hb3::{self, Ability, Event, Stance};
use super::peer::{ClaimState, Hears};
use super::{place, replication, siblings, split_brain};
use ha_base::problem::IN_STATE;
use ha_conf::AutoFailback;

/// Stops each group that another node also claims and is entitled to keep.
pub(super) fn resolve(cluster: &mut Cluster, contact: &Contact) {
    let (mut overlaps, is_withdrawn) = (Vec::new(), contact.withdrawal().is_some());
    let fails_back = cluster.mode != AutoFailback::Off;
    let mut lost = Vec::new();
    let mut is_repeat_useful = false;
    let is_enforced = cluster.standing.is_some();
    let heard_by_no_peer = cluster.peers.values().all(|p| !p.alive || p.hears != Hears::Us);
    for i in 0..cluster.groups.len() {
        let Some(mine) = cluster.groups[i].claim().filter(|_| cluster.groups[i].is_wanted_here()) else {
            cluster.groups[i].place.contested &= !cluster.groups[i].is_stopped();
            continue;
        };
        let (key, preferred) = (cluster.groups[i].key(), &cluster.groups[i].spec.node);
        let mut contested = false;
        let mut lost_to = None;
        let mut unheard = false;
        for peer in cluster.peers.values().filter(|p| p.alive && p.has_reported) {
            let Some(theirs) = peer.claims.get(key).filter(|c| c.holds()) else {
                continue;
            };
            // A claim that still awaits its grant runs nothing, and yields to a running group.
            let awaits_grant = cluster.groups[i].awaited_grant().is_some();
            if is_enforced && !awaits_grant && theirs.state == ClaimState::Starting {
                continue;
            }
            if awaits_grant && theirs.state == ClaimState::Running {
                lost_to = Some(peer.name.clone());
                continue;
            }
            contested |= !awaits_grant;
            if !cluster.groups[i].place.contested {
                overlaps.extend(split_brain::overlap(cluster, &cluster.groups[i], peer, is_withdrawn));
            }
            is_repeat_useful |= peer.can(Ability::ReadClaims);
            // A node that is not receiving our heartbeats cannot yield. If it receives from no node while others
            // receive from us, it is the faulty one.
            let cannot_know = match peer.hears {
                Hears::Us => false,
                Hears::OthersOnly => true,
                Hears::NoNode => heard_by_no_peer,
            };
            let it_keeps = match peer.dialect.stance() {
                Stance::Keeps => true,
                Stance::Releases => false,
                Stance::Negotiates => {
                    let fails_back =
                        fails_back && !replication::is_preferred_suspect(cluster, peer, &cluster.groups[i]);
                    *place::keeper(preferred, fails_back, (&cluster.me, &mine), (&peer.name, theirs)) != cluster.me
                }
            };
            if (cannot_know || it_keeps) && theirs.state != ClaimState::Stopping {
                lost_to = Some(peer.name.clone());
                unheard |= cannot_know;
            }
        }
        let group = &mut cluster.groups[i];
        if contested && !group.place.contested {
            let key = group.key();
            log::error!(target: IN_STATE, "CRIT: group {key}: Both machines own our resources! (this node and another one)");
        }
        if let Some(other) = lost_to {
            let why = if unheard {
                "is not receiving this node's heartbeats"
            } else {
                "is keeping it"
            };
            group.release(&mut cluster.scripts, &format!("node {other} also has it and {why}"));
            group.place.wants_failback = unheard && group.spec.node == cluster.me;
            if group.spec.node == cluster.me {
                hb3::note(cluster, &other, Event::WonConflict);
            }
            lost.push(i);
        } else if group.place.contested && !contested {
            log::info!(
                "group {}: this node is the only owner again; announcing its addresses and checking its services",
                group.key()
            );
            group.reclaim(&mut cluster.scripts);
        }
        cluster.groups[i].place.contested = contested;
    }
    for i in lost {
        siblings::release_later_lines(cluster, i);
    }
    split_brain::record(cluster, overlaps);
    if is_repeat_useful {
        // The peer may have missed our last message.
        cluster.tell_at = cluster.tell_at.min(cluster.clock.now() + cluster.deadtime / 4);
    }
}
