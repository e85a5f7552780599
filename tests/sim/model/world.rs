//! The true state of the machines and networks, as the invariants see it. No daemon's opinion is used here.

use super::machine::Machine;
use super::net::Net;
use super::plan::{Config, QuorumEdit, is_on_side_link};
use ha_base::ids::ResourceName;
use ha_base::time::Instant;

#[derive(Clone, Copy, Debug)]
pub struct World<'a> {
    pub now: Instant,
    pub config: &'a Config,
    pub machines: &'a [Machine],
    pub net: &'a Net,
}

impl World<'_> {
    pub fn nodes(&self) -> std::ops::Range<usize> {
        0..self.machines.len()
    }

    /// Whether the node's daemon works, and the node has no reason to consider itself isolated.
    pub fn is_able(&self, node: usize) -> bool {
        let (m, net) = (&self.machines[node], self.net);
        let is_cut_off =
            net.unplugged[node] || (self.config.ping && (net.is_broken(0, node) || net.ping_loss[node] > 0));
        m.listens() && m.active && !is_cut_off
    }

    /// How many of the addresses among these resources have no link on the node, and how many addresses there are.
    pub fn dark_addresses(&self, node: usize, resources: &[ResourceName]) -> (usize, usize) {
        let addresses = || resources.iter().filter(|r| r.as_str().starts_with("10."));
        let is_dark = |address: &&ResourceName| match is_on_side_link(address.as_str()) {
            true => self.net.side_unplugged[node],
            false => self.net.unplugged[node],
        };
        (addresses().filter(is_dark).count(), addresses().count())
    }

    /// Whether a majority of the voters is fully connected without loss, and no other node can get a vote.
    pub fn has_clear_majority(&self) -> bool {
        let (machines, net) = (self.machines, self.net);
        let heard: Vec<usize> = (self.nodes())
            .filter(|i| machines[*i].listens() && !net.is_mute(*i))
            .collect();
        let is_connected = |a: &usize| heard.iter().all(|b| a == b || net.best_loss(*a, *b) == Some(0));
        let has_votes = match heard[..] {
            [only] if machines.len() == 2 => net.witness_loss(only) == Some(0) && !machines[only].quorum.is_marked,
            _ => heard.len() * 2 > machines.len(),
        };
        // The time limits are those of the original settings.
        let is_original = |m: &Machine| {
            let first = &machines[0].quorum.agreement;
            m.settings == QuorumEdit::Original
                && m.quorum.agreement.as_ref().is_none_or(|agreement| {
                    let settings = &agreement.terms.settings;
                    agreement.change.is_none()
                        && first.as_ref().is_none_or(|first| first == agreement)
                        && (settings.lease, settings.stop_within, settings.nodes.len())
                            == (self.config.deadtime, settings.watchdog, machines.len())
                })
        };
        has_votes
            && machines.iter().all(is_original)
            && heard
                .iter()
                .all(|i| is_connected(i) && machines[*i].active && !net.unplugged[*i])
    }
}

/// The resources of each group that every variant of haresources has.
pub fn groups(config: &Config) -> impl Iterator<Item = Vec<ResourceName>> {
    let names = |line: &[&str]| line.iter().map(|r| r.parse().expect("a resource of ours")).collect();
    config.groups.iter().map(move |(_, line)| names(line))
}
