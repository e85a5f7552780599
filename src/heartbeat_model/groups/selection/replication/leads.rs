//! Which node has the lead on each resource, and whether this one is behind.

use super::{NOTICED_WITHIN, find, used_by};
use crate::groups::state::cluster::Cluster;
use crate::groups::state::group::Group;
use crate::groups::state::hb3::Ability;
use crate::groups::state::peer::Peer;
use crate::groups::state::place::HEARD_WITHIN;
use ha_base::problem::IN_STATE;
use ha_base::sorted::Set;
use ha_base::status::drbd::{Replica, State};

/// The groups that promote the resource.
fn users<'a>(cluster: &'a Cluster, replica: &'a Replica) -> impl Iterator<Item = &'a Group> {
    cluster
        .groups
        .iter()
        .filter(|group| group.drbd_resources().any(|name| replica.is_called(name)))
}

fn is_held(cluster: &Cluster, replica: &Replica) -> bool {
    users(cluster, replica).any(|group| !group.is_stopped())
}

fn highest_of_peers(cluster: &Cluster, resource: &str) -> u64 {
    let theirs = cluster
        .peers
        .values()
        .filter_map(|peer| find(&peer.disks.replicas, resource));
    theirs.map(|replica| replica.lead).max().unwrap_or(0)
}

/// The clock orders the leads of nodes that have not been in contact.
fn next_lead(cluster: &Cluster, resource: &str) -> u64 {
    highest_of_peers(cluster, resource)
        .saturating_add(1)
        .max(cluster.clock.wall().0)
}

fn set_lead(cluster: &mut Cluster, resource: &str, lead: u64) {
    cluster.disks.histories.entry(resource.to_owned()).or_default().lead = lead;
    for replica in cluster
        .disks
        .replicas
        .iter_mut()
        .filter(|replica| replica.resource == resource)
    {
        replica.lead = lead;
    }
}

/// Records the result of a survey.
pub(super) fn surveyed(cluster: &mut Cluster, mut replicas: Vec<Replica>) {
    for replica in &mut replicas {
        if let Some(old) = find(&cluster.disks.replicas, &replica.resource) {
            replica.behind = old.behind;
            replica.suspect = old.suspect;
            replica.barred = old.barred;
            log_change(old, replica);
            // Not every survey tries to bring it up.
            if replica.state == old.state && replica.error.is_none() {
                replica.error.clone_from(&old.error);
            }
        }
        if !cluster.has_crm {
            replica.lead = follow(cluster, replica);
        }
    }
    cluster.disks.replicas = replicas;
}

fn log_change(old: &Replica, new: &Replica) {
    let resource = &new.resource;
    if old.state == State::InSync && new.state != State::InSync {
        log::warn!(target: IN_STATE, "DRBD {resource}: no longer in sync ({}); see cl_status status", new.state);
    } else if old.state != State::InSync && new.state == State::InSync {
        log::info!("DRBD {resource}: in sync");
    }
}

/// Adds a new state to the history of a resource, and returns its lead.
fn follow(cluster: &mut Cluster, replica: &Replica) -> u64 {
    let is_held = is_held(cluster, replica);
    let is_in_use = replica.primary && is_held;
    let is_in_sync = replica.state == State::InSync;
    let next = next_lead(cluster, &replica.resource);
    let history = cluster.disks.histories.entry(replica.resource.clone()).or_default();
    if matches!(replica.state, State::Unknown | State::Pending) {
        return history.lead;
    }
    // The previous core may have died just after the demotion.
    let was_in_use = history.was_in_use.unwrap_or(is_held);
    let may_be_ahead = if replica.fenced {
        replica.alone
    } else {
        is_in_use || was_in_use || replica.state == State::Source
    };
    if is_in_sync || replica.state == State::Target {
        history.lead = 0;
    } else if history.lead == 0 && may_be_ahead && replica.is_up_to_date() {
        history.lead = next;
    }
    if history.in_sync_since.is_some() && !is_in_sync {
        history.parted_at = Some(cluster.clock.now());
    }
    if is_in_sync {
        history
            .suspected_at
            .take_if(|at| cluster.clock.now() >= *at + NOTICED_WITHIN);
    }
    history.in_sync_since = is_in_sync.then(|| history.in_sync_since.unwrap_or(cluster.clock.now()));
    history.was_in_use = Some(is_in_use);
    history.lead
}

fn reaches(cluster: &Cluster, ours: &Replica, peer: &Peer, theirs: &Replica) -> bool {
    // A peer that has left may be powered off before the resynchronization is complete.
    if !ours.state.is_connected() || (ours.state == State::Target && peer.disks.has_left) {
        return false;
    }
    // Our own DRBD may not have noticed yet that the connection is lost.
    theirs.state.is_connected() || cluster.clock.has_passed(peer.disks.leads_changed_at + NOTICED_WITHIN)
}

/// A peer that has newer data, which this node cannot reach.
pub(super) fn leader<'a>(cluster: &'a Cluster, ours: &Replica) -> Option<&'a Peer> {
    cluster.peers.values().find(|peer| {
        let theirs = find(&peer.disks.replicas, &ours.resource);
        theirs.is_some_and(|theirs| theirs.lead > ours.lead && !reaches(cluster, ours, peer, theirs))
    })
}

/// Derives this node's standing from the latest reports.
pub fn compare(cluster: &mut Cluster) {
    forget_departed(cluster);
    for i in 0..cluster.disks.replicas.len() {
        keep_lead(cluster, i);
        let ours = &cluster.disks.replicas[i];
        let is_behind = leader(cluster, ours).is_some() && !is_held(cluster, ours);
        if ours.behind && !is_behind {
            rejoin_placement(cluster);
        }
        let ours = &mut cluster.disks.replicas[i];
        let history = cluster.disks.histories.entry(ours.resource.clone()).or_default();
        if is_behind && !ours.behind {
            log::warn!(target: IN_STATE, "DRBD {}: another node has newer data, so this node will not start its groups; see cl_status status", ours.resource);
            history.suspected_at = Some(cluster.clock.now());
        }
        ours.behind = is_behind;
        ours.suspect = history.suspected_at.is_some();
    }
}

/// Drops the leads of dead nodes without fencing, and all others whose data has arrived here.
fn forget_departed(cluster: &mut Cluster) {
    for peer in cluster.peers.values_mut() {
        let disks = &mut peer.disks;
        if peer.leaving || peer.has_reported {
            disks.has_left = peer.leaving;
        }
        if !peer.alive && !disks.has_left {
            disks.replicas.retain(|theirs| theirs.fenced && theirs.lead > 0);
        }
        if disks.has_left || !peer.alive {
            disks.replicas.retain(|theirs| {
                let ours = find(&cluster.disks.replicas, &theirs.resource);
                let is_in_sync = ours.is_some_and(|ours| ours.state == State::InSync);
                !(is_in_sync && cluster.clock.has_passed(disks.leads_changed_at + NOTICED_WITHIN))
            });
        }
    }
}

/// After a split brain, the clients are using the data of the node that has kept the group.
fn keep_lead(cluster: &mut Cluster, i: usize) {
    let ours = &cluster.disks.replicas[i];
    let is_only_here = |group: &Group| {
        group.is_wanted_here() && !cluster.peers.values().any(|peer| peer.alive && peer.holds(group.key()))
    };
    let is_overtaken = ours.lead > 0 && ours.lead <= highest_of_peers(cluster, &ours.resource);
    if is_overtaken && ours.primary && users(cluster, ours).any(is_only_here) {
        let resource = ours.resource.clone();
        set_lead(cluster, &resource, next_lead(cluster, &resource));
    }
}

/// Another node may be starting the groups at this moment, since this one was behind.
pub fn rejoin_placement(cluster: &mut Cluster) {
    if !cluster.peers.values().any(|peer| peer.alive && !peer.leaving) {
        return;
    }
    for group in cluster.groups.iter_mut().filter(|group| !group.family_disks.is_empty()) {
        group.place.transit.postpone(cluster.clock.now() + HEARD_WITHIN);
    }
    cluster.ask_again(|peer| !peer.leaving && peer.can(Ability::SendClaims));
}

/// Group `i` has been released for an older disk on purpose. The two nodes are equal until one of them uses its disk.
pub(super) fn renounce(cluster: &mut Cluster, i: usize) {
    log::warn!(target: IN_STATE, "group {}: moving it without the writes since DRBD was disconnected; they remain on this disk", cluster.groups[i].key());
    for ours in used_by(&cluster.disks.replicas, &cluster.groups[i])
        .cloned()
        .collect::<Vec<_>>()
    {
        set_lead(
            cluster,
            &ours.resource,
            highest_of_peers(cluster, &ours.resource).min(ours.lead),
        );
    }
}

/// The administrator wants the selected groups to run on this node's older data. Returns true if that was the obstacle for one of them.
/// A group that has an owner is left to [`renounce`].
pub fn seize(cluster: &mut Cluster, is_forced: impl Fn(&Cluster, &Group) -> bool) -> bool {
    let is_wanted = |group: &&Group| {
        let has_owner = cluster.peers.values().any(|peer| peer.alive && peer.holds(group.key()));
        !has_owner && is_forced(cluster, group)
    };
    let used = cluster
        .groups
        .iter()
        .filter(is_wanted)
        .flat_map(|group| used_by(&cluster.disks.replicas, group));
    let resources: Set<String> = used
        .filter(|ours| ours.behind && ours.barred.is_none())
        .map(|ours| ours.resource.clone())
        .collect();
    for resource in &resources {
        log::warn!("DRBD {resource}: using this node's older data, because the takeover was forced");
        set_lead(cluster, resource, next_lead(cluster, resource));
        cluster.touch();
    }
    !resources.is_empty()
}
