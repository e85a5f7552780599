//! The messages of ipfail, which are those of heartbeat 3.0.6. [`Dialogue`] translates between them and [`Ipfail`].

use super::{Action, Event, Ipfail, Settings};
use crate::groups::Set;
use ha_base::msg::request;
use ha_base::msg::{Message, fields};
use ha_base::sorted::Map;
use ha_base::time::Instant;

/// Its client name, which is the same on every node.
pub const NAME: &str = "ipfail";

const NUM_PING_NODES: &str = "num_ping_nodes";
const NUM_PING: &str = "num_ping";
const YOU_ARE_DEAD: &str = "you_are_dead";
const ABORT_GIVEUP: &str = "abort_giveup";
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
}

/// The nodes of a two-node cluster.
#[derive(Debug)]
pub struct Nodes {
    pub other: String,
    /// The name and the status of each ping node.
    pub pings: Vec<(String, String)>,
}

impl Dialogue {
    /// `holds` is the word of `cl_status rscstatus`.
    pub fn begin(now: Instant, me: &str, settings: Settings, holds: &str, nodes: Nodes) -> (Self, Vec<Message>) {
        let mut dialogue = Self {
            machine: Ipfail::new(settings),
            me: me.to_owned(),
            other: String::new(),
            pings: Map::new(),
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
        event.map(|event| self.event(now, event)).unwrap_or_default()
    }

    /// When [`Self::timer`] is next due.
    pub fn deadline(&self) -> Instant {
        self.machine.deadline()
    }

    pub fn timer(&mut self, now: Instant) -> Vec<Message> {
        self.event(now, Event::Timer)
    }

    /// No count is sent until the state of every ping node is known, because a starting node has had no replies yet.
    fn count(&mut self, now: Instant) -> Vec<Message> {
        let alive: Option<Vec<bool>> = self.pings.values().copied().collect();
        match alive {
            Some(alive) => self.event(now, Event::Pings(alive.into_iter().filter(|a| *a).count())),
            None => Vec::new(),
        }
    }

    fn event(&mut self, now: Instant, event: Event) -> Vec<Message> {
        let actions = self.machine.handle(now, event);
        actions.into_iter().map(|action| self.write(action)).collect()
    }

    fn write(&self, action: Action) -> Message {
        let to_peer = |kind| Message::new(kind).with(fields::DEST, self.other.as_str());
        match action {
            Action::Tell(n) => to_peer(NUM_PING_NODES).with(NUM_PING, n.to_string()),
            Action::TellWorse => to_peer(YOU_ARE_DEAD),
            Action::TellEqual => to_peer(ABORT_GIVEUP),
            Action::GiveUp(set) => Message::new(ASK_RESOURCES)
                .with(fields::RSC_HOLD, set.as_str())
                .with(fields::INFO, "me"),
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
