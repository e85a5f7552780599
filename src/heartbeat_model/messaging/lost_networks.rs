//! Which of two nodes has lost a network, when their link on it is dead and another link still works. A third host decides:
//! the witness, or else another node.

use super::layer::Messaging;
use super::node::{Link, Node};
use ha_base::ids::LinkName;
use ha_base::msg::Message;
use ha_base::time::Instant;

/// The heartbeat field of a node that has a dead link to a live peer, but still reaches the third host.
pub(super) const CONNECTED: &str = "hb_connected";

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

    fn silent_links(&self) -> impl Iterator<Item = &LinkName> {
        self.network_links()
            .filter(|link| !self.live_peers().any(|peer| is_up(peer, link)))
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
        let has_dead_link = self
            .live_peers()
            .any(|peer| self.network_links().any(|link| !is_up(peer, link)));
        if has_dead_link && self.reaches_third_host(now) == Some(true) {
            heartbeat.set(CONNECTED, "1");
        }
    }

    /// The interfaces on which this node hears no peer, if the fault is known to be its own.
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
