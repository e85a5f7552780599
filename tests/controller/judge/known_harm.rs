//! Recognizes the needless stops that are known faults, by what has happened in the world.

use super::limits::Disturbance;
use crate::cluster::Cluster;
use crate::network::KEEPALIVE;
use crate::violation::{KnownFault, Violation};
use std::collections::BTreeMap;

#[derive(Debug, Default)]
pub struct Symptoms {
    /// A probe has found a resource running since the last disturbance.
    pub has_probe_succeeded: bool,
    pub crmd_started_at: BTreeMap<usize, u64>,
    /// The idle time until which a failed join may have effects.
    failed_join_until: u64,
}

impl Cluster {
    pub fn note_end_of_crmd(&mut self, node: usize) {
        let symptoms = &mut self.observer.symptoms;
        if self.site.nodes > 2
            && symptoms
                .crmd_started_at
                .remove(&node)
                .is_some_and(|at| self.now < at + KEEPALIVE)
        {
            symptoms.failed_join_until = self.observer.idle + Disturbance::Membership.reaction_time();
        }
    }

    /// See [`KnownFault::LossDuringChangeOfSettings`].
    pub(super) fn is_change_interrupted(&self) -> bool {
        let serving = self.serving_nodes();
        serving.len() < self.site.nodes && serving.iter().any(|node| self.voters[*node].is_changing_settings())
    }

    pub(super) fn classify_stop(&self, rsc: &str, node: usize) -> Violation {
        let symptoms = &self.observer.symptoms;
        if self.is_change_interrupted() {
            Violation::KnownHarm(KnownFault::LossDuringChangeOfSettings)
        } else if self.observer.idle < symptoms.failed_join_until {
            Violation::KnownHarm(KnownFault::SplitByJoiningNode)
        } else {
            Violation::StoppedWithoutCause((rsc.to_owned(), node))
        }
    }

    pub(super) fn classify_restart(&self, rsc: &'static str, node: usize) -> Violation {
        let symptoms = &self.observer.symptoms;
        let was_frozen = self.site.stop_within.is_some() && self.serving_nodes().len() < self.site.nodes;
        let is_unstable = symptoms.has_probe_succeeded || self.site.properties.contains_key("placement-strategy");
        if self.site.stickiness == 0 && is_unstable {
            Violation::KnownHarm(KnownFault::UndoneMove)
        } else if was_frozen && self.site.has_rivals(&[rsc]) {
            Violation::KnownHarm(KnownFault::StopForLostRival)
        } else if self.observer.idle < symptoms.failed_join_until {
            Violation::KnownHarm(KnownFault::SplitByJoiningNode)
        } else {
            Violation::RestartedWithoutCause((rsc.to_owned(), node))
        }
    }
}
