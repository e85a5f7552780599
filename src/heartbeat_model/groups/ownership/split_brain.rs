//! The record of groups that were on several nodes at once. The nodes resolve that within milliseconds, but the data may
//! have been damaged, so it stays in the [`crate::groups::state::marks`] until an administrator acknowledges it.

use super::maintenance;
use crate::groups::execution::kinds::service_name;
use crate::groups::state::cluster::Cluster;
use crate::groups::state::group::Group;
use crate::groups::state::hb3::Ability;
use crate::groups::state::marks::Marks;
use crate::groups::state::peer::{ClaimState, Peer};
use crate::transitions::Kind;
use ha_base::ids::NodeName;
use ha_base::problem::IN_STATE;
use ha_base::status::SplitBrain;
use ha_base::{secret, sorted};

/// The nodes notice the end of one split brain within this many seconds of each other.
const SAME_END: u64 = 2;

/// The overlap with a peer that also has the group, unless it cannot have done harm. A node that `is_withdrawn` has lost
/// its addresses, and dates its claims from its return.
pub(crate) fn overlap(cluster: &Cluster, group: &Group, peer: &Peer, is_withdrawn: bool) -> Option<SplitBrain> {
    let theirs = peer.claims.get(group.key());
    // This node claimed the group after it had seen the peer release it. A successor there is repeating the stops.
    let has_had_contact = !is_withdrawn && peer.returned_at < group.place.arrival.claimed_at;
    if has_had_contact && peer.can(Ability::SendClaims) && theirs?.state == ClaimState::Stopping {
        return None;
    }
    let (now, until) = (cluster.clock.now(), cluster.clock.wall().0);
    let ours = (group.place.arrival.claimed_at).map(|at| until.saturating_sub((now - at).as_secs()));
    let since = match peer.can(Ability::SendClaims) {
        true => Some(until.saturating_sub(peer.its_time.saturating_sub(theirs?.stamp))),
        false => peer.died_at.map(|at| at.0),
    };
    let since = since.max(ours).unwrap_or(until).min(until);
    // Under the quorum protocol, a claim in transition may never have been granted.
    let was_started = cluster.standing.is_none() || matches!(theirs?.state, ClaimState::Running | ClaimState::Blocked);
    let matters = group.resources().any(|r| service_name(r).is_some()) || (!is_withdrawn && until - since >= SAME_END);
    (was_started && matters && group.may_be_running()).then(|| SplitBrain {
        groups: vec![secret::hide(group.key().as_str()).into_owned()],
        nodes: vec![cluster.me.to_string(), peer.name.to_string()],
        since,
        until,
        ..SplitBrain::default()
    })
}

/// The overlap with a peer that has had the group's resources under another name since it was declared dead.
pub(crate) fn of_renamed(cluster: &Cluster, group: &Group, peer: &Peer) -> SplitBrain {
    let until = cluster.clock.wall().0;
    SplitBrain {
        groups: vec![secret::hide(group.key().as_str()).into_owned()],
        nodes: vec![cluster.me.to_string(), peer.name.to_string()],
        since: peer.died_at.map_or(until, |at| at.0.min(until)),
        until,
        ..SplitBrain::default()
    }
}

/// A peer without claims has taken all groups during a partition, and releases them before it reports any.
pub(crate) fn peer_returned(cluster: &mut Cluster, node: &NodeName, is_withdrawn: bool) {
    let Some(peer) = cluster
        .peers
        .get(node)
        .filter(|p| !p.can(Ability::SendClaims) && !p.leaving)
    else {
        return;
    };
    // It has restarted since it sent claims, and has not reported yet. Its next claims will show any overlap.
    if peer.claimed_in == Some(peer.newest.0) {
        return;
    }
    let held = cluster.groups.iter().filter(|group| group.is_running());
    let overlaps = held
        .filter_map(|group| overlap(cluster, group, peer, is_withdrawn))
        .collect();
    record(cluster, overlaps);
}

/// Records the overlaps that were found together.
pub(crate) fn record(cluster: &mut Cluster, overlaps: Vec<SplitBrain>) {
    if let Some(whole) = SplitBrain::of_all(overlaps) {
        let split_brains = vec![whole];
        maintenance::merge(
            cluster,
            Marks {
                split_brains,
                ..Marks::default()
            },
        );
    }
}

fn coincide(a: &SplitBrain, b: &SplitBrain) -> bool {
    a.since.max(b.since) <= a.until.min(b.until).saturating_add(SAME_END)
}

/// One entry for each incident, oldest first.
pub(crate) fn incidents(records: &[SplitBrain]) -> Vec<SplitBrain> {
    let mut all = records.to_vec();
    sorted::sort_by_key(&mut all, |record| record.since);
    all.dedup_by(|later, earlier| {
        let whole = coincide(earlier, later).then(|| SplitBrain::of_all(vec![earlier.clone(), later.clone()]));
        whole.flatten().map(|whole| *earlier = whole).is_some()
    });
    all
}

/// Logs and counts the incidents that are new to this node.
pub(crate) fn note_changes(cluster: &mut Cluster, old: &[SplitBrain], new: &[SplitBrain]) {
    for incident in incidents(new) {
        let was_open = old
            .iter()
            .any(|known| !known.acknowledged && coincide(known, &incident));
        let (groups, nodes) = (incident.groups.join(", "), incident.nodes.join(" and "));
        if incident.acknowledged && was_open {
            log::info!("the split brain of {groups} was acknowledged");
        } else if !incident.acknowledged && !was_open {
            log::error!(target: IN_STATE, "CRIT: split brain: {incident}");
            cluster.split_brains += 1;
            cluster.note(
                true,
                Kind::Group,
                &groups,
                format!("ran on {nodes} at once (split brain)"),
            );
        }
    }
}
