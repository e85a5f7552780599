//! This node's view of one node: its status, links and sequence numbers.

use super::relay::Relayed;
use super::tally::Tally;
use super::window::Window;
use ha_base::ids::MediumId;
use ha_base::ids::{Generation, LinkName, NodeName, Seq};
use ha_base::sorted::Map;
use ha_base::time::{Duration, Instant};
use ha_conf::ha_cf::NodeKind;
use ha_conf::hostcache::DEFAULT_WEIGHT;
use std::collections::VecDeque;
use std::net::IpAddr;
use std::sync::Arc;

/// The values of the `st` field.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum NodeStatus {
    /// Never seen, or just started.
    Init,
    /// The daemon is running but not ready.
    Up,
    /// Full member.
    Active,
    Dead,
    /// A ping node that is answering.
    Ping,
}

impl NodeStatus {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Init => "init",
            Self::Up => "up",
            Self::Active => "active",
            Self::Dead => "dead",
            Self::Ping => super::ping::ALIVE,
        }
    }

    /// Parses the status that a cluster node announces. Only ha.cf can make a node a ping node.
    pub fn parse(word: &str) -> Option<Self> {
        match word {
            "init" => Some(Self::Init),
            "up" => Some(Self::Up),
            "active" => Some(Self::Active),
            "dead" => Some(Self::Dead),
            _ => None,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Link {
    Dead,
    Up { heard: Instant },
}

/// The time of a link's last state change, and the node's packet counts on it.
#[derive(Clone, Debug, Default)]
pub struct LinkFigures {
    pub since: Instant,
    pub tally: Tally,
}

#[derive(Debug)]
pub struct Node {
    pub name: NodeName,
    pub kind: NodeKind,
    pub uuid: Option<[u8; 16]>,
    pub status: NodeStatus,
    /// The last status that it announced before it was declared dead.
    pub said: NodeStatus,
    pub since: Instant,
    /// `None` until the first authentic message.
    pub generation: Option<Generation>,
    /// The newest numbers that our previous process saw from it. Anything up to these is a replay.
    pub past: Option<(Generation, Seq)>,
    pub window: Window,
    /// The raw packet with the newest sequence number, so that its copies need not be verified and parsed again.
    pub newest: Vec<u8>,
    /// A bit for each medium on which that packet has arrived. A second copy on the same medium may be a replay.
    pub newest_by: u64,
    /// The highest sequence number that each medium has delivered, and its generation.
    newest_on: Map<MediumId, (Option<Generation>, Seq)>,
    /// The source address of its latest packet on each link.
    pub sources: Map<LinkName, IpAddr>,
    /// The most recent requests sent to a ping node, oldest first.
    pub questions: VecDeque<Arc<[u8]>>,
    /// The time of its last status message, or of a later message on a serial line; `None` before the first.
    pub heard: Option<Instant>,
    /// The time of its last status message after it had been alive long enough for the ping nodes to answer too.
    pub heard_steadily: Option<Instant>,
    /// The sequence number of its last status message.
    pub last_heartbeat: Seq,
    /// Whether the upper layers have been told that its deadtime is about to expire.
    pub overdue: bool,
    /// Until this time, probing for its late heartbeat is left to other nodes.
    pub left_to_others: Instant,
    /// Its announced deadtime, or ours until it has announced one.
    pub dt: Duration,
    pub links: Map<LinkName, Link>,
    /// Statistics for `links`. A link that has never been up may have none.
    pub figures: Map<LinkName, LinkFigures>,
    /// Its packet counts over all links.
    pub tally: Tally,
    /// The longest interval between its heartbeats since it last started or was declared dead.
    pub longest_interval: Duration,
    /// Its status messages carry `protocol`, so it supports node list exchange and acknowledgements.
    pub speaks_protocol: bool,
    /// Its latest heartbeat says that it reassembles fragments.
    pub reads_fragments: bool,
    /// Its latest heartbeat has [`super::lost_networks::CONNECTED`].
    pub is_connected: bool,
    /// Its [`super::lost_networks::MISSED`].
    pub missed: String,
    /// The DRBD stances in its latest heartbeat.
    pub stances: String,
    pub has_sent_stances: bool,
    /// We acknowledge its sequence numbers that end in this digit.
    pub ack_digit: u64,
    pub(super) acks: super::acks::Acks,
    pub late_beats: u64,
    /// Messages found missing since its last status, for diagnosing a late heartbeat.
    pub lost_since_status: u64,
    /// Its current generation has sent a heartbeat.
    pub sending: bool,
    /// Its current generation replaced one that had not been declared dead, for example after one of its processes was
    /// killed.
    pub succeeded: bool,
    pub weight: i32,
    pub site: String,
    /// It is not in ha.cf, but joined through autojoin or hb_addnode.
    pub joined: bool,
    /// Whether its current generation acknowledges in our format rather than 3.0.6's. `None` before its first
    /// acknowledgement.
    pub ours: Option<bool>,
    /// Its latest message was signed with all the keys in its authkeys. If so, a message signed only with a key that is
    /// not active here cannot be its own.
    pub by_all_keys: bool,
    /// Its clock minus our monotonic clock, in seconds, according to its latest message.
    pub clock: Option<i64>,
    /// When it last acknowledged a message that we had just sent.
    pub answered_at: Option<Instant>,
    /// The times of its first and last probe since it stopped receiving from us.
    pub probed: Option<(Instant, Instant)>,
    /// The interval between its last two heartbeats, if that exceeded warntime.
    pub late_interval: Option<Duration>,
    /// It has acknowledged everything up to this number.
    pub acked: Seq,
    /// The time of its last acknowledgement, or when it began counting.
    pub acked_at: Instant,
    pub(super) relayed: Relayed,
}

impl Node {
    pub fn new(name: NodeName, kind: NodeKind, now: Instant, dt: Duration, digit: u64) -> Self {
        Self {
            name,
            kind,
            uuid: None,
            status: NodeStatus::Init,
            said: NodeStatus::Init,
            since: now,
            generation: None,
            past: None,
            window: Window::default(),
            newest: Vec::new(),
            newest_by: 0,
            newest_on: Map::new(),
            sources: Map::new(),
            questions: VecDeque::new(),
            heard: None,
            heard_steadily: None,
            last_heartbeat: Seq(0),
            overdue: false,
            left_to_others: Instant::default(),
            dt,
            links: Map::new(),
            figures: Map::new(),
            tally: Tally::default(),
            longest_interval: Duration::ZERO,
            speaks_protocol: false,
            reads_fragments: false,
            is_connected: false,
            missed: String::new(),
            stances: String::new(),
            has_sent_stances: false,
            ack_digit: digit,
            acks: super::acks::Acks::default(),
            late_beats: 0,
            lost_since_status: 0,
            sending: false,
            succeeded: false,
            weight: DEFAULT_WEIGHT,
            site: String::new(),
            joined: false,
            ours: None,
            by_all_keys: false,
            clock: None,
            answered_at: None,
            probed: None,
            late_interval: None,
            acked: Seq(0),
            acked_at: now,
            relayed: Relayed::default(),
        }
    }

    /// Whether this is a ping node, which is not a cluster member.
    pub fn is_ping(&self) -> bool {
        self.kind == NodeKind::Ping
    }

    /// The statistics of a link, created on first use.
    pub fn figures_of(&mut self, link: &LinkName, now: Instant) -> &mut LinkFigures {
        if !self.figures.contains_key(link) {
            let fresh = LinkFigures {
                since: now,
                tally: Tally::default(),
            };
            self.figures.insert(link.clone(), fresh);
        }
        self.figures.get_mut(link).expect("the entry was just inserted")
    }

    /// Resets the statistics when the node restarts or returns after being declared dead.
    pub fn begin_figures(&mut self) {
        self.longest_interval = Duration::ZERO;
        self.tally.restart();
        for figures in self.figures.values_mut() {
            figures.tally.restart();
        }
    }

    pub fn note_on(&mut self, medium: MediumId, seq: Seq) {
        let newest = self.newest_on.entry(medium).or_insert((self.generation, seq));
        *newest = (self.generation, seq).max(*newest);
    }

    /// Whether a packet is recent, and newer than all that this medium has delivered.
    pub fn is_first_on(&self, medium: MediumId, seq: Seq) -> bool {
        let is_recent = self
            .window
            .last()
            .is_some_and(|last| last.0.saturating_sub(seq.0) <= super::window::MAX_GAP);
        is_recent
            && !self.is_dead()
            && self
                .newest_on
                .get(&medium)
                .is_none_or(|newest| (self.generation, seq) > *newest)
    }

    /// The counter for a packet with an old number. A live node repeats its last message unasked, and another medium
    /// may deliver the next one first, so a medium's newest packet is only a duplicate.
    pub fn old_counter(&self, medium: MediumId, generation: Generation, seq: Seq) -> &'static str {
        if !self.is_dead() && self.newest_on.get(&medium) == Some(&(Some(generation), seq)) {
            "duplicates"
        } else {
            "stale_packets"
        }
    }

    pub fn is_dead(&self) -> bool {
        self.status == NodeStatus::Dead
    }

    /// The highest generation that this process or its predecessor has seen from the node. Lower ones are permanently
    /// stale.
    pub fn newest_life(&self) -> Option<Generation> {
        self.generation.max(self.past.map(|(generation, _)| generation))
    }

    /// Its newest generation and sequence number, which our next process must know.
    pub fn heard_up_to(&self) -> Option<(Generation, Seq)> {
        let now = self.generation.zip(self.window.last());
        now.max(self.past)
    }

    /// When the node will be declared dead unless a heartbeat arrives.
    pub fn deadline(&self, start: Instant, initdead: Duration) -> Instant {
        match (self.status, self.heard) {
            (NodeStatus::Dead, _) => Instant::NEVER,
            (_, Some(heard)) => heard + self.dt,
            // Startup does not wait for a ping node, so initdead does not apply.
            (_, None) if self.is_ping() => self.since + self.dt,
            (_, None) => start + initdead,
        }
    }
}
