//! Adds a [`Symptom`] to a violation of progress or harm. This excuses nothing.

use crate::cluster::Cluster;
use crate::violation::{Symptom, Violation};

#[derive(Debug, Default)]
pub struct Symptoms {
    /// A probe has found a resource running since the last disturbance.
    pub has_probe_succeeded: bool,
}

impl Cluster {
    fn is_change_interrupted(&self) -> bool {
        let serving = self.serving_nodes();
        serving.len() < self.site.nodes && serving.iter().any(|node| self.voters[*node].is_changing_settings())
    }

    fn has_outsider_with_lease(&self) -> bool {
        let serving = self.serving_nodes();
        (0..self.site.nodes)
            .filter(|node| !serving.contains(node))
            .any(|node| self.voters[node].standing().is_some_and(|standing| standing.has_lease))
    }

    pub(super) fn diagnose_delay(&self, violation: Violation) -> Violation {
        violation.with_first(&[
            (self.is_change_interrupted(), Symptom::LossDuringChangeOfSettings),
            (self.has_outsider_with_lease(), Symptom::OutsiderWithLease),
        ])
    }

    pub(super) fn diagnose_stop(&self, rsc: &str, node: usize) -> Violation {
        Violation::StoppedWithoutCause((rsc.to_owned(), node))
            .with_first(&[(self.is_change_interrupted(), Symptom::LossDuringChangeOfSettings)])
    }

    pub(super) fn diagnose_restart(&self, rsc: &'static str, node: usize) -> Violation {
        let is_unstable =
            self.observer.symptoms.has_probe_succeeded || self.site.properties.contains_key("placement-strategy");
        Violation::RestartedWithoutCause((rsc.to_owned(), node))
            .with_first(&[(self.site.stickiness == 0 && is_unstable, Symptom::UndoneMove)])
    }
}
