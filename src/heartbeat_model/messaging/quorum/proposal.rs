//! The settings that this node wants: those in ha.cf, or their form for a cluster of leased addresses alone.
//!
//! That form is wanted only if every voter reports that it has nothing else.

use super::agreement::{Agreement, Terms};
use ha_base::ids::NodeName;
use ha_base::sorted::Map;
use ha_conf::HaCf;

/// The heartbeat field of a node whose resources are all leased addresses.
pub(in crate::messaging) const FIELD: &str = "hb_leased";

#[derive(Debug, Default)]
pub struct Proposal {
    /// Whether each node, including this one, has only leased addresses.
    reports: Map<NodeName, bool>,
}

impl Proposal {
    /// Returns true if that is news.
    pub fn report(&mut self, node: &NodeName, has_only_addresses: bool) -> bool {
        let is_news = self.reports.get(node) != Some(&has_only_addresses);
        if is_news {
            self.reports.insert(node.clone(), has_only_addresses);
        }
        is_news
    }

    pub fn has_only_addresses(&self, node: &NodeName) -> bool {
        self.reports.get(node) == Some(&true)
    }

    /// A node that has not been heard is no reason for a change.
    pub fn terms(&self, cf: &HaCf, agreement: Option<&Agreement>) -> Option<Terms> {
        let settings = cf.quorum.as_ref()?;
        let assumed = agreement.is_none_or(|agreement| agreement.goal().settings.is_for_addresses());
        let is_leased = |node| self.reports.get(node).copied().unwrap_or(assumed);
        if cf.watchdog.is_none() || settings.nodes.iter().all(is_leased) {
            Some(Terms::of(&settings.for_addresses()))
        } else {
            Some(Terms::of(settings))
        }
    }
}
