//! Groups under `witness` or `quorum on`. A group is claimed first, and is started only when the quorum protocol grants the
//! claim. A node that is self-fencing releases everything.

use super::resets::Resets;
use crate::groups::selection::replication::fencing;
use crate::groups::state::cluster::{Cluster, Phase};
use crate::groups::state::group::Group;
use crate::groups::state::obstacle::Obstacle;
use crate::groups::state::peer::{Claim, Peer};
use crate::groups::state::peer_file::has_other_shape;
use ha_base::ids::ResourceName;
use ha_base::quorum::{Holdings, Report};

pub(crate) const SELF_FENCING: &str = "this node is self-fencing";

#[derive(Debug, Default)]
pub(crate) struct QuorumState {
    holdings: Option<Holdings>,
    pub resets: Resets,
}

/// A checksum of a set of groups, in any order.
fn checksum<'a>(keys: impl Iterator<Item = &'a ResourceName>) -> u64 {
    keys.map(hash_key).fold(0, u64::wrapping_add)
}

/// FNV-1a, and a final mix so that sums of similar keys do not collide.
fn hash_key(key: &ResourceName) -> u64 {
    let mut hash: u64 = 0xcbf2_9ce4_8422_2325;
    for byte in key.as_str().bytes() {
        hash = (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
    }
    (hash ^ (hash >> 32))
        .wrapping_mul(0x9e37_79b9_7f4a_7c15)
        .rotate_left(29)
}

/// The checksum of the groups that the peer holds according to its claims.
fn claims_checksum(peer: &Peer) -> u64 {
    let held = peer.claims.iter().filter(|(_, claim)| claim.holds());
    checksum(held.map(|(key, _)| peer.file.names.get(key).unwrap_or(key)))
}

/// Whether the report of node `name` shows that it does not hold the group. Each peer comes with its [`claims_checksum`].
fn is_free_on(peers: &[(&Peer, u64)], name: &str, report: &Report, key: &ResourceName) -> bool {
    if !report.holds {
        return true;
    }
    peers
        .iter()
        .any(|(peer, checksum)| peer.name == *name && *checksum == report.digest && !peer.holds(key))
}

fn held_groups(cluster: &Cluster) -> impl Iterator<Item = &Group> {
    cluster
        .groups
        .iter()
        .filter(|group| group.claim().is_some_and(|claim| claim.holds()))
}

fn would_start(cluster: &Cluster, group: &Group) -> bool {
    let is_free = group.held_back.is_none() && group.place.missing_line.is_none() && !group.is_kept_down();
    // Until a rival appears, the vote serves to learn that the peer is fenced.
    let must_yield = cluster.has_rival() && fencing::barred(cluster, group).is_some();
    is_free && !must_yield && (!group.has_failed() || group.failures.is_retry_due(&cluster.clock))
}

impl QuorumState {
    pub(crate) fn obey(&mut self, cluster: &mut Cluster) {
        if cluster.is_self_fencing() {
            self_fence(cluster);
            return;
        }
        if !cluster.groups.iter().any(|group| group.awaited_grant().is_some()) {
            return;
        }
        yield_to_other_shapes(cluster);
        let peers: Vec<(&Peer, u64)> = cluster
            .peers
            .values()
            .map(|peer| (peer, claims_checksum(peer)))
            .collect();
        for group in &mut cluster.groups {
            let Some((round, since)) = group.awaited_grant() else {
                continue;
            };
            let is_granted = match &cluster.standing {
                Some(standing) => standing.grants(round, |name, report| is_free_on(&peers, name, report, group.key())),
                None => true,
            };
            if is_granted {
                group.grant();
            } else if cluster.clock.has_passed(since + cluster.deadtime) {
                // Two nodes that cannot reach each other would otherwise block each other with their claims.
                group.release(&mut cluster.scripts, &Obstacle::NoGrant.to_string());
            }
        }
    }

    pub(crate) fn take_holdings(&mut self) -> Option<Holdings> {
        self.holdings.take()
    }

    pub(crate) fn note_holdings(&mut self, cluster: &Cluster, is_isolated: bool, is_unplugged: bool) {
        if cluster.standing.is_none() {
            return;
        }
        let is_available = cluster.phase == Phase::Serving && !is_isolated && !cluster.is_in_standby;
        self.holdings = Some(Holdings {
            runs: held_groups(cluster).any(Group::may_be_running),
            claims: held_groups(cluster).any(|group| !group.may_be_running() || group.awaited_grant().is_some()),
            digest: checksum(held_groups(cluster).map(Group::key)),
            round: cluster.scripts.round,
            is_eager: is_available && cluster.groups.iter().any(|group| would_start(cluster, group)),
            is_unreachable: is_unplugged,
            has_abandoned: cluster.groups.iter().any(Group::is_abandoned),
            fault: self.resets.fault(),
            ..Holdings::default()
        });
    }
}

/// A grant shows only that no peer holds a group of the same name. A peer with another shape may have claimed the same
/// resources under another name at the same moment.
fn yield_to_other_shapes(cluster: &mut Cluster) {
    let is_rival = |peer: &&Peer| has_other_shape(cluster, peer) && peer.claims.values().any(Claim::holds);
    let Some(rival) = cluster.peers.values().find(is_rival) else {
        return;
    };
    let why = Obstacle::OtherShape(rival.name.clone()).to_string();
    for group in &mut cluster.groups {
        if group.awaited_grant().is_some() && !group.may_be_running() {
            group.release(&mut cluster.scripts, &why);
        }
    }
}

fn self_fence(cluster: &mut Cluster) {
    for group in cluster.groups.iter_mut().filter(|group| !group.is_stopped()) {
        group.stop_times.has_self_fenced = true;
        group.abort_start(&mut cluster.scripts);
        group.release(&mut cluster.scripts, SELF_FENCING);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::state::obstacle::Permit;
    use crate::groups::tests::fixtures::*;
    use ha_base::quorum::{PeerStanding, Standing};

    #[test]
    fn a_claim_is_granted_when_the_peer_has_seen_it_and_holds_what_this_node_believes() {
        let sum = |key: &str| checksum([key.parse().unwrap()].iter());
        #[rustfmt::skip]
        let table = [
            // claims of b      its round, holds, checksum   time    state here, is granted
            ("",                (1, false, 0),               0,      ("starting", true)),
            ("",                (0, false, 0),               0,      ("starting", false)),
            ("mail running 1",  (1, true,  sum("mail")),     0,      ("starting", true)),
            ("mail running 1",  (1, true,  sum("web")),      0,      ("starting", false)),
            ("web running 1",   (1, true,  sum("web")),      4_999,  ("starting", false)),
            ("web running 1",   (1, true,  sum("web")),      5_000,  ("stopping", false)),
        ];
        for (row, (claims, (round, holds, digest), ms, want)) in table.into_iter().enumerate() {
            let mut cluster = cluster("a web\nb mail\n");
            let b = PeerStanding {
                name: "b".to_owned(),
                is_fenced: false,
                is_ready: true,
                report: Some(Report { round, holds, digest }),
            };
            cluster.set_standing(Some(Standing {
                round: 1,
                runs: false,
                has_lease: true,
                may_start: true,
                is_self_fencing: false,
                stop_within_ms: 3000,
                has_rival: false,
                is_essential: false,
                peers: vec![b],
            }));
            b_claims(&mut cluster, claims);
            cluster.groups[0].acquire(Permit::unchecked(), &mut cluster.scripts, "test");
            cluster.set_time(at(ms));
            QuorumState::default().obey(&mut cluster);
            let group = &cluster.groups[0];
            assert_eq!((word(group), group.may_be_running()), want, "row {row}");
        }
    }
}
