//! Hands over large numbers of addresses in batches. If all were released together, each address would be down until
//! all earlier ones had been added on the peer.

use crate::groups::state::cluster::Cluster;
use crate::groups::state::group::Group;
use crate::groups::state::hb3::Ability;
use crate::groups::state::peer::{ClaimState, Peer};
use ha_base::ids::ResourceName;
use ha_base::time::{Duration, Instant};

/// The batch size. The master process adds this many addresses in about a millisecond.
const MIN_BATCH: usize = 16;
/// The maximum number of batches. Each batch costs a scan of all groups and addresses on both nodes, so beyond this
/// limit the batches grow instead.
const MAX_BATCHES: usize = 16;
/// How long a shutdown waits for the peers to take one batch. After a timeout, it does not wait again.
const BATCH_WITHIN: Duration = Duration::from_secs(1);

/// The address-only groups of a handover or shutdown. Groups with scripts, and their siblings, are released
/// independently of the batches.
#[derive(Debug, Default)]
pub(crate) struct BatchedRelease {
    waiting: Vec<ResourceName>,
    batch_size: usize,
    in_transit: Vec<ResourceName>,
    /// When the current batch was released.
    since: Instant,
    /// The reason, for the log.
    why: String,
}

fn release_all(cluster: &mut Cluster, keys: &[ResourceName], why: &str) {
    for key in keys {
        if let Some(i) = cluster.group_index(Some(key.as_str())) {
            cluster.groups[i].release(&mut cluster.scripts, why);
        }
    }
}

fn batch_size(all: usize) -> usize {
    all.div_ceil(MAX_BATCHES).max(MIN_BATCH)
}

impl BatchedRelease {
    pub fn has_left(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Releases the groups that need not wait. A peer that cannot read our claims starts only after the last one.
    pub fn begin(cluster: &mut Cluster, keys: Vec<ResourceName>, why: String) -> Self {
        let in_turns = keys.len() > MIN_BATCH
            && cluster.all_can(Ability::ReadClaims)
            && cluster.peers.values().any(Peer::can_serve);
        let is_addresses = |g: &Group| !g.takes_turns() && g.resources().all(|r| r.address().is_some());
        let (waiting, immediate): (Vec<_>, Vec<_>) = keys
            .into_iter()
            .partition(|key| in_turns && cluster.group(key).is_some_and(is_addresses));
        release_all(cluster, &immediate, &why);
        Self {
            batch_size: batch_size(waiting.len()),
            waiting,
            in_transit: Vec::new(),
            since: cluster.clock.now(),
            why,
        }
    }

    /// Releases the next batch once the previous one has been taken over, or no longer can be.
    pub fn proceed(&mut self, cluster: &mut Cluster) {
        let is_on_the_way = |key: &ResourceName| {
            let mut theirs = cluster
                .peers
                .values()
                .filter(|p| p.alive)
                .filter_map(|p| p.claims.get(key));
            cluster
                .group(key)
                .is_some_and(|g| g.is_busy() || g.place.departure.moving.is_some())
                || theirs.any(|c| c.state == ClaimState::Starting)
        };
        if self.in_transit.iter().any(is_on_the_way) {
            return;
        }
        // Go backwards, because removing the first address of a subnet makes the kernel rebuild the routes of all the
        // others.
        self.in_transit = self
            .waiting
            .split_off(self.waiting.len().saturating_sub(self.batch_size));
        self.since = cluster.clock.now();
        release_all(cluster, &self.in_transit, &self.why);
    }

    /// The same for a shutdown, which does not wait for a peer that is slow to take a batch.
    pub fn proceed_or_finish(&mut self, cluster: &mut Cluster) {
        if !self.has_left() && cluster.clock.has_passed(self.since + BATCH_WITHIN) {
            release_all(cluster, &std::mem::take(&mut self.waiting), &self.why);
        } else {
            self.proceed(cluster);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::batch_size;

    #[test]
    fn more_groups_make_batches_larger_not_more_numerous() {
        for (all, wide, rows) in [(17, 16, 2), (256, 16, 16), (257, 17, 16), (1000, 63, 16)] {
            assert_eq!((batch_size(all), all.div_ceil(batch_size(all))), (wide, rows), "{all}");
        }
    }
}
