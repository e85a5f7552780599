//! Addresses that have disappeared from this node while their groups were running.

use crate::groups::execution::clock::Clock;
use crate::groups::state::cables::Cables;
use crate::groups::state::cluster::Cluster;
use crate::groups::state::group::Group;
use crate::transitions::Kind;
use ha_base::sorted::{Map, Set};
use ha_base::time::{Duration, Instant};
use std::collections::VecDeque;

/// More losses than this within `LOSSES_WITHIN` mean that something on this machine is removing the address.
pub const MOST_LOSSES: usize = 5;
pub const LOSSES_WITHIN: Duration = Duration::from_secs(60);
/// The delay before restoring such an address if there is no failover target, and before repeating a failed attempt.
const AGAIN_EVERY: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(crate) struct Losses {
    /// The addresses that have not been restored yet.
    missing: Set<String>,
    /// For each address, the times of its recent losses.
    recent: Map<String, VecDeque<Instant>>,
    /// For each address, when it was last restored.
    restored_at: Map<String, Instant>,
    /// The addresses that could not be added again, and since when.
    failing: Map<String, Instant>,
}

impl Losses {
    /// Both the lookout and the master process detect a loss, and the former repeats it when it gets a new list. Returns
    /// true for the first report.
    pub fn record(&mut self, cluster: &mut Cluster, address: String) -> bool {
        // An address that is being stopped is expected to disappear, and one that is being started has yet to appear.
        let Some(i) = cluster
            .group_with(&address)
            .filter(|_| !self.missing.contains(&address))
        else {
            return false;
        };
        let (now, key) = (cluster.clock.now(), cluster.groups[i].key().clone());
        let recent = self.recent.entry(address.clone()).or_default();
        recent.push_back(now);
        while recent.len() > MOST_LOSSES + 1 || recent.front().is_some_and(|at| now - *at > LOSSES_WITHIN) {
            recent.pop_front();
        }
        log::error!("group {key}: address {address} has disappeared from this node; restoring it");
        let text = format!("its address {address} was removed from this node");
        cluster.note(true, Kind::Group, &key, text);
        self.missing.insert(address)
    }

    /// The addresses that are still to be restored.
    pub fn missing(&mut self, cluster: &Cluster) -> Vec<String> {
        self.missing.retain(|address| cluster.group_with(address).is_some());
        self.failing.retain(|address, _| {
            cluster
                .groups
                .iter()
                .any(|g| g.addresses_up().any(|own| own == address))
        });
        self.missing.iter().cloned().collect()
    }

    pub fn are_frequent(&self, address: &String) -> bool {
        self.recent
            .get(address)
            .is_some_and(|recent| recent.len() > MOST_LOSSES)
    }

    /// Its group is failing over because of these losses.
    pub fn forget(&mut self, address: &String) {
        self.recent.remove(address);
    }

    pub fn must_pause(&self, clock: &Clock, address: &String) -> bool {
        (self.are_frequent(address) || self.failing.contains_key(address))
            && (self.restored_at.get(address)).is_some_and(|at| !clock.has_passed(*at + AGAIN_EVERY))
    }

    pub fn is_missing(&self, address: &str) -> bool {
        self.missing.contains(address)
    }

    /// Records a failed attempt. Returns true if it was the first.
    pub fn not_restored(&mut self, now: Instant, address: String) -> bool {
        let is_first = !self.failing.contains_key(&address);
        self.failing.entry(address.clone()).or_insert(now);
        self.missing.insert(address);
        is_first
    }

    /// Forgets the failed attempts for those of the group's addresses that are no longer missing.
    pub fn restored(&mut self, group: &Group) {
        let is_back = |address: &str| group.addresses().any(|own| own == address) && !self.missing.contains(address);
        self.failing.retain(|address, _| !is_back(address));
    }

    /// Whether the group waits for the interface of a lost address, as it would for a lost carrier. A VLAN or a bond that is
    /// being recreated is absent for a moment, and then has no route for a moment.
    pub fn awaits_interface(&self, cluster: &Cluster, cables: &Cables, group: &Group) -> bool {
        let mut failing = group.addresses().filter_map(|address| self.failing.get(address));
        cables.fault(group.addresses()).is_some()
            || failing.all(|since| cluster.clock.now() < *since + cluster.deadtime)
    }

    pub fn restoring(&mut self, now: Instant, address: &String) {
        self.restored_at.insert(address.clone(), now);
        self.missing.remove(address);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::tests::fixtures::*;

    #[test]
    fn six_losses_within_a_minute_are_frequent() {
        for (times, interval, are_frequent) in [(5, 1_000, false), (6, 12_000, true), (6, 12_001, false)] {
            let (mut cluster, mut losses) = (cluster("a 10.0.0.1\n"), Losses::default());
            let address = "10.0.0.1".to_owned();
            assert!(!losses.record(&mut cluster, address.clone()), "the group is stopped");
            run(&mut cluster, 0);
            for n in 0..times {
                cluster.set_time(at(n * interval));
                assert!(losses.record(&mut cluster, address.clone()));
                assert!(!losses.record(&mut cluster, address.clone()), "the same loss");
                losses.restoring(cluster.clock.now(), &address);
            }
            assert_eq!(
                losses.must_pause(&cluster.clock, &address),
                are_frequent,
                "{times} every {interval} ms"
            );
        }
    }
}
