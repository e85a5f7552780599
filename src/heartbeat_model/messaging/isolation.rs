//! Evidence that this node is cut off from the network, as opposed to its peers being dead.

use super::layer::Messaging;
use super::node::Node;
use ha_base::ids::{MediumId, NodeName};
use ha_base::time::Instant;
use ha_conf::ha_cf::{MediumKind, MediumSpec};
use std::net::IpAddr;

/// The replies of one ping node.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Echoes {
    /// The time and the source address of the last one. ha.cf may give only a host name.
    pub at: Option<Instant>,
    pub from: Option<IpAddr>,
    /// Whether all were addressed to virtual IPs. `None` until the driver has reported a destination.
    need_virtual_ip: Option<bool>,
}

impl Messaging {
    /// No link to the other nodes can work. A serial line has no state, so it counts as working.
    pub fn has_no_working_link(&self, is_dead: impl Fn(&str) -> bool) -> bool {
        let mut media = self.media.iter().filter(|m| m.ping.is_none());
        media.all(|m| m.broken.is_some() || (!m.serial && is_dead(m.link.as_str())))
    }

    /// Records whether an echo reply was addressed to a virtual IP.
    pub fn note_echo_destination(&mut self, medium: MediumId, is_virtual: bool) {
        if let Some(medium) = self.media.get_mut(medium.0) {
            *medium.echoes.need_virtual_ip.get_or_insert(true) &= is_virtual;
        }
    }

    /// Call this when a medium has just broken. If this node has itself removed the route to a ping node since its last
    /// reply, the silence means nothing, and this node could never see it end.
    pub fn forget_echoes_if(&mut self, medium: MediumId, has_removed_route: impl FnOnce(Instant) -> bool) {
        if let Some(medium) = self.media.get_mut(medium.0) {
            medium.echoes.at.take_if(|at| has_removed_route(*at));
        }
    }

    /// This node is isolated if it receives from no other node, and none of the conclusive ping nodes, of which there must
    /// be at least one, has answered the last two pings. Returns the time of their last reply in that case.
    /// `serves` recognises the addresses in haresources.
    pub fn isolated_since(&self, now: Instant, serves: impl Fn(IpAddr) -> bool) -> Option<Instant> {
        let others = || self.nodes.iter().filter(|n| n.name != self.me && !n.is_ping());
        // After a partition, the other nodes are not all declared dead at the same moment.
        let is_heard = |n: &Node| !n.is_dead() && n.heard.is_some_and(|at| now - at < n.dt / 2);
        if others().next().is_none() || others().any(is_heard) {
            return None;
        }
        // Fast path: this runs for every packet, and usually all ping nodes are answering.
        let is_silent = |answered: Instant| now - answered > self.cf.keepalive * 2;
        if !self.media.iter().filter_map(|m| m.echoes.at).any(is_silent) {
            return None;
        }
        let alone_since = others().filter_map(|n| n.heard_steadily.or(n.heard)).max();
        let media = self.cf.media.iter().zip(&self.media);
        let conclusive = media.filter(|(spec, medium)| self.tells(spec, medium.echoes, alone_since, &serves));
        let last_reply = conclusive.filter_map(|(_, medium)| medium.echoes.at).max();
        last_reply.filter(|at| is_silent(*at))
    }

    /// The peer whose latest packets came from this address.
    pub fn node_at(&self, source: IpAddr) -> Option<NodeName> {
        let is_there = |n: &&Node| n.name != self.me && n.sources.values().any(|s| *s == source);
        self.nodes.iter().find(is_there).map(|n| n.name.clone())
    }

    /// Whether the silence of a ping node indicates isolation. It does not if the ping node may have failed along with
    /// a peer, because it is that peer or a virtual IP, or if it was already silent while a peer was still reachable.
    /// Nor does it if it has only ever replied to virtual IPs, without which it may never reply again.
    fn tells(
        &self,
        spec: &MediumSpec,
        echoes: Echoes,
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
        let ip = host.parse().ok().or(echoes.from);
        let moves = ip.is_some_and(|ip| self.node_at(ip).is_some() || serves(ip));
        let was_silent =
            (echoes.at.zip(alone_since)).is_some_and(|(answered, heard)| answered + self.cf.deadping < heard);
        !moves && !was_silent && echoes.need_virtual_ip != Some(true) && !self.cf.media.iter().any(is_target)
    }
}
