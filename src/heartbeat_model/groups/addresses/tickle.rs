//! Shares the connections to virtual IPs with the peers, so that the next owner can send tickle ACKs to the clients.
//!
//! A client whose connection died with a node waits for its timeouts. The new owner of the address therefore sends each
//! known client a segment that matches no connection. The client replies, the new owner's kernel resets the unknown
//! connection, and the client reconnects.
//!
//! The list is sent in `NS_hb_conns`, an unsequenced message that is not sent over serial lines. It is repeated
//! periodically, so a lost message does no harm. Because peers are not trusted, the list is bounded, and only
//! connections to the addresses of the peer's own groups are kept.

use crate::groups::state::cluster::{Cluster, GroupOrder};
use crate::groups::state::group::Group;
use crate::groups::state::hb3::Ability;
use crate::groups::state::task::{AddressRequest, Ends, Task};
use ha_base::ids::NodeName;
use ha_base::msg::Message;
use ha_base::sorted::Map;
use ha_base::time::{Duration, Instant};
use ha_conf::HaCf;
use std::net::{IpAddr, SocketAddr};

/// The message type.
pub const KIND: &str = "NS_hb_conns";
const LIST: &str = "hb_conns";
const PART: &str = "hb_part";
const PARTS: &str = "hb_parts";

/// The maximum number of connections that a node reports, taken in address order.
pub const MOST: usize = 512;
/// The number of connections per message, about 4 KiB.
const IN_PART: usize = 128;
const MOST_PARTS: usize = MOST / IN_PART;
/// The delay before a changed list is sent.
const SEND_AFTER: Duration = Duration::from_secs(2);
/// The interval at which an unchanged list is repeated, in case a message was lost or a peer is new.
const REPEAT_EVERY: Duration = Duration::from_secs(10);

#[derive(Debug, Default)]
pub(crate) struct Connections {
    /// `tickle` in ha.cf
    on: bool,
    /// This node's connections.
    ours: Vec<Ends>,
    changed: bool,
    sent_at: Option<Instant>,
    /// The connections that the peers have reported, by part of their list.
    theirs: Map<NodeName, Vec<Vec<Ends>>>,
}

/// Formats `OURS=THEIRS` entries, separated by spaces.
pub(crate) fn write(list: &[Ends]) -> String {
    let words: Vec<String> = list.iter().map(|(ours, theirs)| format!("{ours}={theirs}")).collect();
    words.join(" ")
}

/// Parses the valid entries of a list, at most `IN_PART`.
pub(crate) fn read(text: &str) -> Vec<Ends> {
    let ends = |word: &str| -> Option<Ends> {
        let (ours, theirs) = word.split_once('=')?;
        let (ours, theirs): (SocketAddr, SocketAddr) = (ours.parse().ok()?, theirs.parse().ok()?);
        let good = ours.is_ipv4() == theirs.is_ipv4() && ours.port() != 0 && is_a_client(theirs);
        good.then_some((ours, theirs))
    };
    text.split_ascii_whitespace().take(IN_PART).filter_map(ends).collect()
}

/// Whether the endpoint is a single remote host. Segments are never sent to several hosts or to port 0.
fn is_a_client(end: SocketAddr) -> bool {
    let many = match end.ip() {
        IpAddr::V4(ip) => ip.is_broadcast() || ip.is_link_local(),
        // A link-local address is unusable without its interface.
        IpAddr::V6(ip) => ip.is_unicast_link_local() || ip.to_ipv4_mapped().is_some(),
    };
    let ip = end.ip();
    end.port() != 0 && !many && !ip.is_multicast() && !ip.is_unspecified() && !ip.is_loopback()
}

/// Extracts the IP address from a haresources word.
fn ip_of(word: &str) -> Option<IpAddr> {
    word.split('/').next()?.parse().ok()
}

impl Connections {
    pub fn configure(&mut self, cf: &HaCf) {
        self.on = cf.tickle;
    }

    pub fn is_on(&self) -> bool {
        self.on
    }

    fn due(&self) -> Instant {
        let pause = if self.changed { SEND_AFTER } else { REPEAT_EVERY };
        match self.sent_at {
            _ if !self.on || (self.ours.is_empty() && !self.changed) => Instant::NEVER,
            None => Instant::default(),
            Some(at) => at + pause,
        }
    }

    pub(crate) fn seen(&mut self, mut list: Vec<Ends>) {
        list.truncate(MOST);
        let connections = &mut *self;
        connections.changed |= connections.ours != list;
        connections.ours = list;
    }

    pub(crate) fn share(&mut self, cluster: &mut Cluster) {
        let now = cluster.clock.now();
        let heard = cluster.peers.values().any(|p| p.alive && p.can(Ability::ShareState));
        let connections = &mut *self;
        if !heard || !cluster.clock.has_passed(connections.due()) {
            return;
        }
        connections.sent_at = Some(now);
        connections.changed = false;
        let parts: Vec<&[Ends]> = match connections.ours.is_empty() {
            true => vec![&[]],
            false => connections.ours.chunks(IN_PART).collect(),
        };
        for (n, part) in parts.iter().enumerate() {
            let message = Message::new(KIND)
                .with(PART, n.to_string())
                .with(PARTS, parts.len().to_string())
                .with(LIST, write(part));
            cluster.orders.push(GroupOrder::SendAside(message));
        }
    }

    /// Handles one part of a peer's list.
    pub fn received(&mut self, cluster: &Cluster, from: &NodeName, message: &Message) {
        if !self.on {
            return;
        }
        let (Some(n), Some(parts), Some(list)) = (message.dec(PART), message.dec(PARTS), message.get(LIST)) else {
            return;
        };
        let (Ok(n), Ok(parts)) = (usize::try_from(n), usize::try_from(parts)) else {
            return;
        };
        let Some(peer) = cluster.peers.get(from) else {
            return;
        };
        if parts == 0 || parts > MOST_PARTS || n >= parts {
            return;
        }
        // Only connections to groups that the node has are kept.
        let groups = cluster.groups.iter().filter(|g| peer.holds(g.key()));
        let known: Vec<IpAddr> = groups.flat_map(Group::addresses).filter_map(ip_of).collect();
        let mut list = read(list);
        list.retain(|(ours, theirs)| known.contains(&ours.ip()) && !known.contains(&theirs.ip()));
        log::debug!(
            "node {from} reports {} to its addresses",
            ha_base::text::count(list.len(), "connection")
        );
        let theirs = self.theirs.entry(from.clone()).or_default();
        theirs.resize(parts, Vec::new());
        theirs[n] = list;
    }

    /// Sends tickle ACKs to the clients that the previous owner of group `i` reported, now that it is running here.
    pub(crate) fn tickle(&mut self, cluster: &mut Cluster, i: usize, last: Option<&NodeName>) {
        if !self.on {
            return;
        }
        let known: Vec<IpAddr> = cluster.groups[i].addresses().filter_map(ip_of).collect();
        let Some(theirs) = last.and_then(|node| self.theirs.get_mut(node)) else {
            return;
        };
        let mut connections = Vec::new();
        for part in theirs {
            connections.extend(part.extract_if(.., |(ours, _)| known.contains(&ours.ip())));
        }
        if connections.is_empty() {
            return;
        }
        log::info!(
            "group {}: sending tickle ACKs for {} that node {} had",
            cluster.groups[i].key(),
            ha_base::text::count(connections.len(), "connection"),
            last.map_or("", |n| n.as_str())
        );
        let ask = AddressRequest::Tickle { connections };
        cluster.task(Task::Lookout { ask });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn a_list_round_trips_and_non_clients_are_omitted() {
        let list: Vec<Ends> = [
            ("10.0.0.9:80", "10.0.0.1:4000"),
            ("[2001:db8::9]:80", "[2001:db8::1]:5"),
        ]
        .map(|(a, b)| (a.parse().unwrap(), b.parse().unwrap()))
        .to_vec();
        assert_eq!(read(&write(&list)), list);
        #[rustfmt::skip]
        let table = [
            "", "x", "10.0.0.9:80", "10.0.0.9:80=", "10.0.0.9:0=10.0.0.1:4000", "10.0.0.9:80=10.0.0.1:0",
            "10.0.0.9:80=255.255.255.255:9", "10.0.0.9:80=224.0.0.1:9", "10.0.0.9:80=127.0.0.1:9", "10.0.0.9:80=0.0.0.0:9",
            "10.0.0.9:80=[2001:db8::1]:9", "[2001:db8::9]:80=[ff02::1]:9", "[2001:db8::9]:80=[::1]:9",
            "[2001:db8::9]:80=[fe80::1]:9", "[2001:db8::9]:80=[::ffff:10.0.0.1]:9", "10.0.0.9:80=169.254.1.1:9",
        ];
        for text in table {
            assert_eq!(read(text), [], "{text}");
        }
        let flood: Vec<String> = (1..60_000).map(|p| format!("10.0.0.9:80=10.0.0.1:{p}")).collect();
        assert_eq!(read(&flood.join(" ")).len(), IN_PART);
    }

    proptest! {
        #[test]
        fn any_text_is_read_without_a_panic(text in "[0-9.:=\\[\\] a-f]{0,80}|.*") {
            let _ = read(&text);
        }
    }
}
