//! Groups under `witness` or `quorum on`. A group is claimed first, and is started only when the quorum protocol grants the
//! claim. A node that is self-fencing releases everything.

use super::gate::Obstacle;
use super::group::Group;
use super::manager::{Groups, Phase};
use super::peer::Peer;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::quorum::{Holdings, Report, Standing};
use ha_base::time::Now;

#[derive(Debug, Default)]
pub(super) struct QuorumState {
    /// `None` unless the protocol is configured.
    standing: Option<Standing>,
    holdings: Option<Holdings>,
    /// The master did not answer. This is cleared when nothing is running any more.
    pub has_hung_master: bool,
}

/// A checksum of a set of groups, in any order.
fn checksum<'a>(keys: impl Iterator<Item = &'a ResourceName>) -> u64 {
    // FNV-1a, and a final mix so that sums of similar keys do not collide.
    let hash = |key: &ResourceName| {
        let step = |hash: u64, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
        let hash = key.as_str().bytes().fold(0xcbf2_9ce4_8422_2325, step);
        (hash ^ hash >> 32).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(29)
    };
    keys.map(hash).fold(0, u64::wrapping_add)
}

fn believed(peer: &Peer) -> u64 {
    checksum(
        peer.claims
            .iter()
            .filter(|(_, claim)| claim.holds())
            .map(|(key, _)| key),
    )
}

impl Groups {
    /// Call this before [`Groups::settle`].
    pub fn set_standing(&mut self, now: Now, standing: Option<Standing>) {
        if standing == self.quorum.standing {
            return;
        }
        self.set_time(now);
        self.quorum.standing = standing;
        self.touch();
        self.hurry();
        self.scripts.needs_grants = self.enforced().is_some();
        self.set_self_fencing(self.scripts.needs_grants);
        let enforced = self.quorum.standing.as_ref().filter(|s| s.is_enforced);
        for peer in self.peers.values_mut() {
            let mut standings = enforced.iter().flat_map(|s| &s.peers);
            peer.is_barred = standings.any(|p| peer.name == *p.name && (p.is_fenced || !p.is_ready));
        }
    }

    /// The holdings, if they have been determined since the last call.
    pub fn take_holdings(&mut self) -> Option<Holdings> {
        self.quorum.holdings.take()
    }

    pub(super) fn enforced(&self) -> Option<&Standing> {
        self.quorum.standing.as_ref().filter(|s| s.is_enforced)
    }

    pub(super) fn has_self_fenced(&self, node: &NodeName) -> bool {
        self.enforced()
            .is_some_and(|s| s.has_lease && s.is_fenced(node.as_str()))
    }

    /// Whether the unreachable peer would get group `i` through the witness if this node released it.
    pub(super) fn would_go_to_rival(&self, i: usize) -> bool {
        let is_the_only_one = self.groups.iter().enumerate().all(|(n, g)| n == i || g.is_stopped());
        self.enforced().is_some_and(|s| s.has_rival) && is_the_only_one && !self.peers.values().any(|p| p.alive)
    }

    pub(super) fn obey_quorum(&mut self) {
        if self.quorum.standing.as_ref().is_some_and(|s| s.is_self_fencing) {
            return self.self_fence();
        }
        if !self.groups.iter().any(|g| g.awaited_grant().is_some()) {
            return;
        }
        let enforced = self.quorum.standing.as_ref().filter(|s| s.is_enforced);
        let peers: Vec<(&Peer, u64)> = self.peers.values().map(|peer| (peer, believed(peer))).collect();
        for group in &mut self.groups {
            let Some((round, since)) = group.awaited_grant() else {
                continue;
            };
            let agrees = |name: &str, report: &Report| {
                let is_free =
                    |(p, sum): &(&Peer, u64)| p.name == *name && *sum == report.digest && !p.holds(group.key());
                !report.holds || peers.iter().any(is_free)
            };
            if enforced.is_none_or(|s| s.grants(round, agrees)) {
                group.grant();
            } else if self.clock.has_passed(since + self.deadtime) {
                // Two nodes that cannot reach each other would otherwise block each other with their claims.
                group.release(&mut self.scripts, &Obstacle::NoGrant.to_string());
            }
        }
    }

    fn self_fence(&mut self) {
        const WHY: &str = "this node is self-fencing";
        if self.phase == Phase::Serving {
            self.end_all_moves(WHY);
        }
        for group in self.groups.iter_mut().filter(|g| !g.is_stopped()) {
            group.abort_start(&mut self.scripts);
            group.release(&mut self.scripts, WHY);
            group.place.wants_failback = group.spec.node == self.me;
        }
    }

    pub(super) fn note_holdings(&mut self) {
        if self.quorum.standing.is_none() {
            return;
        }
        let held = || self.groups.iter().filter(|g| g.claim().is_some_and(|c| c.holds()));
        let runs = held().any(Group::may_be_running);
        self.quorum.has_hung_master &= runs;
        let would_start = |g: &Group| g.held_back.is_none() && (!g.has_failed() || g.failures.may_retry(&self.clock));
        let stuck = held()
            .find(|g| g.cannot_stop())
            .map(|g| format!("group {} cannot be stopped", g.key()));
        let hung = self
            .quorum
            .has_hung_master
            .then(|| "its master process is not responding".to_owned());
        self.quorum.holdings = Some(Holdings {
            runs,
            claims: held().any(|g| !g.may_be_running() || g.awaited_grant().is_some()),
            digest: checksum(held().map(Group::key)),
            round: self.scripts.round,
            is_eager: self.phase == Phase::Serving
                && self.contact.isolation().is_none()
                && self.groups.iter().any(would_start),
            is_unreachable: self.has_no_service_link(),
            fault: stuck.or(hung),
        });
    }
}
