//! Hands over large numbers of addresses in batches. If all were released together, each address would be down until
//! all earlier ones had been added on the peer.

use super::group::Group;
use super::manager::Groups;
use super::peer::{ClaimState, Peer};
use ha_base::ids::ResourceName;
use ha_base::time::{Duration, Instant};

/// The batch size. The master process adds this many addresses in about a millisecond.
const ABREAST: usize = 16;
/// The maximum number of batches. Each batch costs a scan of all groups and addresses on both nodes, so beyond this
/// limit the batches grow instead.
const MOST_ROWS: usize = 16;
/// How long a shutdown waits for the peers to take one batch. After a timeout, it does not wait again.
const ROW_WITHIN: Duration = Duration::from_secs(1);

/// The address-only groups of a handover or shutdown. Groups with scripts are released in parallel, independently of
/// the batches.
#[derive(Debug, Default)]
pub(super) struct BatchedRelease {
    waiting: Vec<ResourceName>,
    abreast: usize,
    on_the_way: Vec<ResourceName>,
    /// When the current batch was released.
    since: Instant,
    /// The reason, for the log.
    why: String,
}

impl BatchedRelease {
    pub fn has_left(&self) -> bool {
        self.waiting.is_empty()
    }

    /// When a shutdown stops waiting for the current batch.
    fn overdue_at(&self) -> Instant {
        if self.has_left() {
            Instant::NEVER
        } else {
            self.since + ROW_WITHIN
        }
    }
}

fn abreast(all: usize) -> usize {
    all.div_ceil(MOST_ROWS).max(ABREAST)
}

impl Groups {
    /// Releases the groups that need not wait. A 3.0.6 peer starts only after all groups have been released.
    pub(super) fn line_up(&mut self, keys: Vec<ResourceName>, why: String) -> BatchedRelease {
        let in_turns = keys.len() > ABREAST && !self.has_hb3_peer() && self.peers.values().any(Peer::can_serve);
        let is_addresses = |g: &Group| g.resources().all(|r| r.address().is_some());
        let (waiting, immediate): (Vec<_>, Vec<_>) = keys
            .into_iter()
            .partition(|key| in_turns && self.group(key).is_some_and(is_addresses));
        self.release_all(&immediate, &why);
        BatchedRelease {
            abreast: abreast(waiting.len()),
            waiting,
            on_the_way: Vec::new(),
            since: self.clock.now(),
            why,
        }
    }

    /// Releases the next batch once the previous one has been taken over, or no longer can be.
    pub(super) fn proceed(&mut self, batched_release: &mut BatchedRelease) {
        let is_on_the_way = |key: &ResourceName| {
            let mut theirs = self
                .peers
                .values()
                .filter(|p| p.alive)
                .filter_map(|p| p.claims.get(key));
            self.group(key).is_some_and(|g| g.is_busy() || g.place.moving.is_some())
                || theirs.any(|c| c.state == ClaimState::Starting)
        };
        if batched_release.on_the_way.iter().any(is_on_the_way) {
            return;
        }
        // Go backwards, because removing the first address of a subnet makes the kernel rebuild the routes of all the
        // others.
        batched_release.on_the_way = batched_release
            .waiting
            .split_off(batched_release.waiting.len().saturating_sub(batched_release.abreast));
        batched_release.since = self.clock.now();
        self.release_all(&batched_release.on_the_way, &batched_release.why);
    }

    pub(super) fn go_on_with_stop(&mut self) {
        let mut last = std::mem::take(&mut self.last_batched_release);
        if self.clock.has_passed(last.overdue_at()) {
            self.release_all(&last.waiting, &last.why);
        } else {
            self.proceed(&mut last);
            self.last_batched_release = last;
        }
    }

    fn release_all(&mut self, keys: &[ResourceName], why: &str) {
        for key in keys {
            if let Some(i) = self.group_index(Some(key.as_str())) {
                self.groups[i].release(&mut self.scripts, why);
            }
        }
    }

    fn group(&self, key: &ResourceName) -> Option<&Group> {
        self.groups.get(self.group_index(Some(key.as_str()))?)
    }
}

#[cfg(test)]
mod tests {
    use super::abreast;

    #[test]
    fn more_groups_make_batches_larger_not_more_numerous() {
        for (all, wide, rows) in [(17, 16, 2), (256, 16, 16), (257, 17, 16), (1000, 63, 16)] {
            assert_eq!((abreast(all), all.div_ceil(abreast(all))), (wide, rows), "{all}");
        }
    }
}
