//! The state of a group's service interfaces.

use super::fitness::Fitness;
use ha_base::link_health::LinkHealth;
use ha_base::time::Instant;

#[derive(Debug, Default)]
pub struct Carrier {
    pub health: LinkHealth,
    pub fitness: Fitness,
    /// The fitness that a forced move has accepted. It is no reason to move the group again.
    pub accepted: Fitness,
    /// The group is handed over at this time, unless the link returns or no other node is fitter.
    pub hand_over_at: Option<Instant>,
}

impl Carrier {
    pub(crate) fn fitness(&self) -> Fitness {
        self.fitness
    }

    /// The group is being moved here in spite of its present faults, as far as they are no worse than `worst`.
    pub(crate) fn accept(&mut self, worst: Fitness) {
        self.accepted = self.fitness.min(worst);
    }

    /// The group does not fail back to this node before this time.
    pub(crate) fn stable_from(&self) -> Instant {
        self.health.stable_from()
    }
}
