//! What DRBD's fencing asks of the groups, and tells them.

use super::manager::Groups;
use super::selection::candidates;
use super::selection::replication::leads;
use super::state::disks::Lag;
use super::state::fitness::Fitness;
use super::state::group::Group;
use ha_base::status::drbd::{Bar, Replica, selects};
use ha_base::time::{Instant, Now};

impl Groups {
    /// The result of the last survey, and when that began.
    pub(crate) fn last_survey(&self) -> (Instant, &[Replica]) {
        (self.surveys.last_began, &self.cluster.disks.replicas)
    }

    /// Takes one value for each replica of the last survey. Returns true if any has changed.
    pub(crate) fn set_bars(&mut self, now: Now, bars: &[Option<Bar>]) -> bool {
        let mut has_changed = false;
        let mut is_lifted = false;
        for (replica, bar) in self.cluster.disks.replicas.iter_mut().zip(bars) {
            has_changed |= replica.barred != *bar;
            is_lifted |= replica.barred.is_some() && bar.is_none();
            replica.barred = *bar;
        }
        if has_changed {
            self.cluster.set_time(now);
            self.cluster.touch();
        }
        if is_lifted {
            leads::rejoin_placement(&mut self.cluster);
        }
        has_changed
    }

    /// Whether a group on this resource has lost its network here, and could run on a peer that has not.
    pub(crate) fn is_stranded(&self, resource: &str) -> bool {
        let is_dark = |group: &&Group| !group.is_stopped() && group.carrier.fitness() == Fitness::Dark;
        let uses_resource = |group: &&Group| group.family_disks.iter().any(|name| selects(name, resource));
        let has_target = |group| {
            candidates::best(&self.cluster, &[group], Lag::Older, |_, fitness| {
                fitness < Fitness::Dark
            })
            .is_some()
        };
        self.cluster
            .groups
            .iter()
            .filter(is_dark)
            .filter(uses_resource)
            .any(has_target)
    }
}
