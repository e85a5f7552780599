//! Which of two nodes has lost a network, when their link on it is dead and another link still works. A third host decides:
//! the witness, or else another node.

use super::layer::Messaging;
use super::node::{Link, Node};
use ha_base::ids::LinkName;
use ha_base::msg::Message;
use ha_base::time::Instant;

/// The heartbeat field of a node that reaches the third host.
pub(super) const CONNECTED: &str = "hb_connected";
/// A heartbeat field with `NODE/LINK` for each link on which the sender is not receiving from a live peer.
pub(super) const MISSED: &str = "hb_missed";

fn is_up(node: &Node, link: &LinkName) -> bool {
    matches!(node.links.get(link), Some(Link::Up { .. }))
}

impl Messaging {
    fn live_peers(&self) -> impl Iterator<Item = &Node> {
        self.nodes
            .iter()
            .filter(|node| node.name != self.me && !node.is_ping() && !node.is_dead() && node.heard.is_some())
    }

    fn network_links(&self) -> impl Iterator<Item = &LinkName> {
        self.media
            .iter()
            .filter(|medium| medium.ping.is_none() && !medium.serial)
            .map(|medium| &medium.link)
    }

    /// The links on which this node hears no peer, or no peer hears it. A peer's link is assumed to have the same name.
    fn silent_links(&self) -> impl Iterator<Item = &LinkName> {
        self.network_links().filter(|link| {
            let name = format!("{}/{link}", self.me);
            let misses_us = |peer: &Node| peer.missed.split(' ').any(|missed| missed == name);
            !self.live_peers().any(|peer| is_up(peer, link)) || self.live_peers().all(misses_us)
        })
    }

    /// `None` if there is no third host.
    fn reaches_third_host(&self, now: Instant) -> Option<bool> {
        if let Some(quorum) = self.quorum()
            && quorum.terms().settings.witness.is_some()
        {
            Some(quorum.witness_responds(now))
        } else if self.live_peers().count() > 1 {
            Some(self.silent_links().next().is_none())
        } else {
            None
        }
    }

    pub(super) fn add_connectivity(&self, now: Instant, heartbeat: &mut Message) {
        let Some(is_connected) = self.reaches_third_host(now) else {
            return;
        };
        if is_connected {
            heartbeat.set(CONNECTED, "1");
        }
        let mut missed = Vec::new();
        for peer in self.live_peers() {
            let links = self.network_links().filter(|link| !is_up(peer, link));
            missed.extend(links.map(|link| format!("{}/{link}", peer.name)));
        }
        missed.dedup();
        if !missed.is_empty() {
            heartbeat.set(MISSED, missed.join(" "));
        }
    }

    /// The interfaces on which this node is in contact with no peer, if the fault is known to be its own.
    pub fn lost_networks(&self, now: Instant) -> Vec<String> {
        let mut lost = Vec::new();
        if self.live_peers().any(|peer| peer.is_connected) && self.reaches_third_host(now) == Some(false) {
            for link in self.silent_links().map(ToString::to_string) {
                if !lost.contains(&link) {
                    lost.push(link);
                }
            }
        }
        lost
    }
}
