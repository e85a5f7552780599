//! The messages of ipfail, which are those of heartbeat 3.0.6. [`Dialogue`] translates between them and [`Ipfail`].

use super::{Action, Event, Ipfail, Settings};
use crate::groups::Set;
use crate::groups::fitness::{ACCEPTS, Fitness};
use crate::groups::messages::{ABORT_GIVEUP, YOU_ARE_DEAD};
use ha_base::msg::request;
use ha_base::msg::{Message, fields};
use ha_base::sorted::Map;
use ha_base::time::Instant;

/// Its client name, which is the same on every node.
pub const NAME: &str = "ipfail";

const NUM_PING_NODES: &str = "num_ping_nodes";
const NUM_PING: &str = "num_ping";
/// Extension field: the names of the sender's ping nodes.
const PING_NODES: &str = "hb_ping_nodes";
const ASK_RESOURCES: &str = "ask_resources";
const CLIENT_STATUS: &str = "hbapi-clstat";
const PING: &str = "ping";
const DEAD: &str = "dead";

/// One node's ipfail. Each method returns the messages to send. Those without `dest` are for the local daemon.
#[derive(Debug)]
pub struct Dialogue {
    machine: Ipfail,
    me: String,
    other: String,
    /// The ping nodes, and whether each responds, or `None` if that is not known yet.
    pings: Map<String, Option<bool>>,
    /// The ping nodes that our last count was taken from.
    announced: Vec<String>,
    /// The peer's ping nodes, if it has named them.
    theirs: Option<Vec<String>>,
}

/// The nodes of a two-node cluster.
#[derive(Debug)]
pub struct Nodes {
    pub other: String,
    /// The name and the status of each ping node.
    pub pings: Vec<(String, String)>,
}

impl Dialogue {
    /// `holds` is the `rsc_hold` of the reply to `getrsc`.
    pub fn begin(now: Instant, me: &str, settings: Settings, holds: &str, nodes: Nodes) -> (Self, Vec<Message>) {
        let mut dialogue = Self {
            machine: Ipfail::new(settings),
            me: me.to_owned(),
            other: String::new(),
            pings: Map::new(),
            announced: Vec::new(),
            theirs: None,
        };
        // In `transition`, the set is known only when the move completes.
        let (set, moving) = (Set::parse(holds).unwrap_or(Set::NONE), holds == "transition");
        let mut out = dialogue.event(now, Event::Holds { set, moving });
        out.extend(dialogue.set_nodes(now, nodes));
        // The peer replies if it is running.
        out.extend(dialogue.event(now, Event::Partner { online: true }));
        (dialogue, out)
    }

    pub fn set_nodes(&mut self, now: Instant, nodes: Nodes) -> Vec<Message> {
        self.other = nodes.other;
        let pings = nodes.pings.into_iter();
        self.pings = pings.map(|(name, status)| (name, is_alive(&status))).collect();
        self.count(now)
    }

    /// Whether the message shows that a reload has changed the nodes.
    pub fn is_about_new_node(&self, message: &Message) -> bool {
        let src = message.get(fields::SRC).unwrap_or("");
        is_status(message) && src != self.me && src != self.other && !self.pings.contains_key(src)
    }

    pub fn message(&mut self, now: Instant, message: &Message) -> Vec<Message> {
        let src = message.get(fields::SRC).unwrap_or("");
        let status = message.get(fields::STATUS).unwrap_or("");
        if let Some(known) = self.pings.get_mut(src).filter(|_| is_status(message)) {
            *known = is_alive(status).or(*known);
            return self.count(now);
        }
        let mut out = Vec::new();
        if src == self.other && [NUM_PING_NODES, YOU_ARE_DEAD, ABORT_GIVEUP].contains(&message.kind()) {
            let names = message.get(PING_NODES).map(str::split_ascii_whitespace);
            self.theirs = names.map(|names| names.map(str::to_owned).collect());
            out = self.count(now);
        }
        let event = match message.kind() {
            request::ANSWER => {
                let why = message.get(fields::INFO).unwrap_or("");
                log::error!("heartbeat refused a message: {why}");
                None
            }
            "resource" if src == self.me => message.get(fields::RSC_HOLD).and_then(Set::parse).map(|set| {
                let moving = message.get(fields::ISSTABLE) == Some("0");
                Event::Holds { set, moving }
            }),
            _ if src != self.other => None,
            _ if is_status(message) => Some(Event::Partner { online: status != DEAD }),
            CLIENT_STATUS if message.get(fields::FROM_ID) == Some(NAME) => Some(Event::Partner {
                online: status == "join",
            }),
            NUM_PING_NODES => {
                (message.dec(NUM_PING)).map(|n| Event::Told(usize::try_from(n).unwrap_or(usize::MAX - 1)))
            }
            YOU_ARE_DEAD => Some(Event::Worse),
            ABORT_GIVEUP => Some(Event::Equal),
            _ => None,
        };
        out.extend(event.into_iter().flat_map(|event| self.event(now, event)));
        out
    }

    /// When [`Self::timer`] is next due.
    pub fn deadline(&self) -> Instant {
        self.machine.deadline()
    }

    pub fn timer(&mut self, now: Instant) -> Vec<Message> {
        self.event(now, Event::Timer)
    }

    /// No count is sent until the state of every ping node is known, because a starting node has had no replies yet.
    ///
    /// While a ping node is being added or removed, one node has all those of the other, and does not count the rest. If
    /// each has some of its own, such as its local gateway, all are counted.
    fn count(&mut self, now: Instant) -> Vec<Message> {
        if self.pings.values().any(Option::is_none) {
            return Vec::new();
        }
        let common = (self.theirs.as_ref()).filter(|theirs| theirs.iter().all(|name| self.pings.contains_key(name)));
        let counts = |name| common.is_none_or(|common| common.contains(name));
        let alive = (self.pings.iter()).filter(|(name, alive)| **alive == Some(true) && counts(*name));
        let (alive, is_new_list) = (alive.count(), !self.pings.keys().eq(&self.announced));
        self.announced = self.pings.keys().cloned().collect();
        self.event(
            now,
            if is_new_list {
                Event::NewPings(alive)
            } else {
                Event::Pings(alive)
            },
        )
    }

    fn event(&mut self, now: Instant, event: Event) -> Vec<Message> {
        let actions = self.machine.handle(now, event);
        actions.into_iter().map(|action| self.write(action)).collect()
    }

    fn write(&self, action: Action) -> Message {
        let to_peer = |kind| {
            let message = Message::new(kind).with(fields::DEST, self.other.as_str());
            message.with(PING_NODES, self.announced.join(" "))
        };
        let give_up =
            |set: Set| (Message::new(ASK_RESOURCES).with(fields::RSC_HOLD, set.as_str())).with(fields::INFO, "me");
        match action {
            Action::Tell(n) => to_peer(NUM_PING_NODES).with(NUM_PING, n.to_string()),
            Action::TellWorse => to_peer(YOU_ARE_DEAD),
            Action::TellEqual => to_peer(ABORT_GIVEUP),
            // Clients probably cannot reach this node, so even a doubtful peer is a better place.
            Action::GiveUp(Set::ALL) => give_up(Set::ALL).with(ACCEPTS, Fitness::Doubtful.to_string()),
            Action::GiveUp(set) => give_up(set),
        }
    }
}

fn is_status(message: &Message) -> bool {
    matches!(message.kind(), "status" | "NS_st")
}

/// `None` while it is not known yet.
fn is_alive(status: &str) -> Option<bool> {
    match status {
        PING => Some(true),
        DEAD => Some(false),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ha_base::time::Duration;

    /// A ping node whose name is in capitals is dead.
    fn nodes(me: usize, pings: &str) -> Nodes {
        let ping = |name: char| {
            let status = if name.is_lowercase() { PING } else { DEAD };
            (name.to_ascii_lowercase().to_string(), status.to_owned())
        };
        let (other, pings) = ((1 - me).to_string(), pings.chars().map(ping).collect());
        Nodes { other, pings }
    }

    /// Both nodes hold groups, and begin with the ping node `p`. Returns the nodes that give up within a minute of a change.
    fn losers(changes: &[(usize, &str)]) -> Vec<usize> {
        let settings = Settings {
            keepalive: Duration::from_secs(1),
            deadping: Duration::from_secs(5),
            fails_back: false,
        };
        let (mut now, mut mail, mut losers) = (Instant::default(), Vec::new(), Vec::new());
        let mut pair = [0, 1].map(|me| {
            let (dialogue, out) = Dialogue::begin(now, &me.to_string(), settings, "local", nodes(me, "p"));
            mail.push((me, out));
            dialogue
        });
        for &(me, pings) in [(0, "p")].iter().chain(changes) {
            mail.push((me, pair[me].set_nodes(now, nodes(me, pings))));
            for _ in 0..600 {
                now += Duration::from_millis(100);
                for (from, messages) in std::mem::take(&mut mail) {
                    for message in messages {
                        match message.kind() {
                            ASK_RESOURCES => losers.push(from),
                            _ => mail.push((
                                1 - from,
                                pair[1 - from].message(now, &message.with(fields::SRC, from.to_string())),
                            )),
                        }
                    }
                }
                mail.extend([0, 1].map(|me| (me, pair[me].timer(now))));
            }
        }
        losers.dedup();
        losers
    }

    #[test]
    fn a_ping_node_counts_once_both_nodes_have_it() {
        type Change = (usize, &'static str);
        #[rustfmt::skip]
        let table: [(&[Change], &[usize]); 7] = [
            (&[(1, "pq")],                                 &[]),
            (&[(1, "pq"), (0, "pq")],                      &[]),
            (&[(1, "pq"), (0, "pq"), (1, "p"), (0, "p")],  &[]),
            (&[(1, "pq"), (0, "pq"), (0, "pQ")],           &[0]),
            (&[(1, "pq"), (0, "pq"), (1, "pQ")],           &[1]),
            (&[(1, "pq"), (1, "Pq")],                      &[1]),
            // Each node has its own gateway.
            (&[(1, "q"), (1, "Q")],                        &[1]),
        ];
        for (changes, want) in table {
            assert_eq!(losers(changes), want, "{changes:?}");
        }
    }
}
