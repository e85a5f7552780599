//! Evidence that this node is cut off from the network, as opposed to its peers being dead.

use super::layer::Messaging;
use super::node::Node;
use ha_base::ids::NodeName;
use ha_base::time::Instant;
use ha_conf::ha_cf::{MediumKind, MediumSpec};
use std::net::IpAddr;

impl Messaging {
    /// No link to the other nodes can work. A serial line has no state, so it counts as working.
    pub fn has_no_working_link(&self, is_dead: impl Fn(&str) -> bool) -> bool {
        let mut media = self.media.iter().filter(|m| m.ping.is_none());
        media.all(|m| m.broken.is_some() || (!m.serial && is_dead(m.link.as_str())))
    }

    /// This node is isolated if it receives from no other node, and none of the conclusive ping nodes, of which there must
    /// be at least one, has answered the last two pings. Returns the time of their last reply in that case.
    ///
    /// `serves` recognises the addresses in haresources. `has_removed_route` says whether this node may itself have removed
    /// a route since the given time. It could then never find out that the ping node is reachable again.
    pub fn isolated_since(
        &self,
        now: Instant,
        serves: impl Fn(IpAddr) -> bool,
        has_removed_route: impl Fn(Instant) -> bool,
    ) -> Option<Instant> {
        let others = || self.nodes.iter().filter(|n| n.name != self.me && !n.is_ping());
        // After a partition, the other nodes are not all declared dead at the same moment.
        let is_heard = |n: &Node| !n.is_dead() && n.heard.is_some_and(|at| now - at < n.dt / 2);
        if others().next().is_none() || others().any(is_heard) {
            return None;
        }
        // Fast path: this runs for every packet, and usually all ping nodes are answering.
        let is_silent = |answered: Instant| now - answered > self.cf.keepalive * 2;
        if !self.media.iter().filter_map(|m| m.answered).any(is_silent) {
            return None;
        }
        let alone_since = others().filter_map(|n| n.heard_steadily.or(n.heard)).max();
        let media = self.cf.media.iter().zip(&self.media);
        let last_reply = media.filter_map(|(spec, medium)| {
            let answered = medium.answered?;
            let cannot_ask = medium.broken.is_some() && has_removed_route(answered);
            (!cannot_ask && self.tells(spec, (answered, medium.answered_from), alone_since, &serves))
                .then_some(answered)
        });
        last_reply.max().filter(|answered| is_silent(*answered))
    }

    /// The peer whose latest packets came from this address.
    pub fn node_at(&self, source: IpAddr) -> Option<NodeName> {
        let is_there = |n: &&Node| n.name != self.me && n.sources.values().any(|s| *s == source);
        self.nodes.iter().find(is_there).map(|n| n.name.clone())
    }

    /// Whether the silence of a ping node indicates isolation. It does not if the ping node may have failed along with
    /// a peer, because it is that peer or a virtual IP, or if it was already silent while a peer was still reachable.
    fn tells(
        &self,
        spec: &MediumSpec,
        (answered, from): (Instant, Option<IpAddr>),
        alone_since: Option<Instant>,
        serves: &impl Fn(IpAddr) -> bool,
    ) -> bool {
        let MediumKind::Ping { host, .. } = &spec.kind else {
            return false;
        };
        let is_target = |m: &MediumSpec| match &m.kind {
            MediumKind::Ucast { to, .. } | MediumKind::Ucast6 { to, .. } => to == host,
            _ => false,
        };
        let ip = host.parse().ok().or(from);
        let moves = ip.is_some_and(|ip| self.node_at(ip).is_some() || serves(ip));
        let was_silent = alone_since.is_some_and(|heard| answered + self.cf.deadping < heard);
        !moves && !was_silent && !self.cf.media.iter().any(is_target)
    }
}
