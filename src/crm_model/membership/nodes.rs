//! The members of a partition. Each node broadcasts which nodes it receives from, and relays their broadcasts.
//!
//! Two nodes are connected if each receives from the other. Every node thus knows the connectivity of its
//! neighbourhood, computes its set ([`super::partition`]) and proposes it under a number. When all members propose the
//! same set, with the same lives and number, the first member names the DC and the set becomes the view.
//!
//! Information about unreachable nodes may be stale. That is harmless, because a set lies within one neighbourhood,
//! where the information is current.

use super::mark;
use super::outsiders::Report;
use super::partition::{self, Set, members};
use super::state_fields::{Row, features, read_features, read_set, row_text, rows};
use super::types::{Configured, Settings};
use ha_base::ids::NodeName;
use ha_base::msg::{Message, Value};
use ha_base::time::{Duration, Instant};
use std::cmp::Reverse;

/// The type of the broadcast message.
pub(super) const STATE: &str = "crm-state";
/// crmds that started within this time count as equally old, and the one with the higher name becomes the DC.
const SAME_AGE: Duration = Duration::from_secs(15);
/// A crmd that is silent for deadtime plus this counts as hung, and its node as unreachable.
const HANGS: Duration = Duration::from_millis(1500);
/// The minimum interval between broadcasts, which coalesces simultaneous changes.
const GAP: Duration = Duration::from_millis(10);
/// A reachable node is excluded from the set only after two keepalive intervals plus this. Nodes that lose the same
/// third node notice it up to one interval apart, and in between their set appears to be split.
const HOLD: Duration = Duration::from_millis(300);
/// Every node must show its partition within deadtime plus three seconds.
const LONGEST_HOLD: Duration = Duration::from_secs(2);
/// A starting node waits for the others for deadtime plus this.
const SETTLE: Duration = Duration::from_secs(1);

/// A proposed view: its number, and its members with their lives. A life is one run of a node's crmd.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Proposal {
    pub number: u64,
    pub members: Vec<(usize, u64)>,
}

#[derive(Debug)]
struct Peer {
    name: NodeName,
    uuid: Option<String>,
    /// Whether heartbeat considers the node alive. `None` until heartbeat has reported it.
    alive: Option<bool>,
    client: Option<bool>,
    /// When a message last arrived from its crmd.
    told: Option<Instant>,
    row: Option<Row>,
    /// The node's proposal, as received directly from it.
    proposal: Option<Proposal>,
    /// Whether the node is in a view.
    in_view: bool,
    is_dc: bool,
    is_busy: bool,
    born: Instant,
    features: (u64, u64, u64),
    /// The DC that it names for its proposal.
    names: Option<usize>,
}

impl Peer {
    fn new(node: Configured) -> Self {
        Self {
            name: node.name,
            uuid: node.uuid,
            alive: None,
            client: None,
            told: None,
            row: None,
            proposal: None,
            in_view: false,
            is_dc: false,
            is_busy: false,
            born: Instant::NEVER,
            features: (0, 0, 0),
            names: None,
        }
    }
}

/// A set on which all its members have agreed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Agreed {
    pub proposal: Proposal,
    pub dc: usize,
}

#[derive(Debug)]
pub(super) struct Nodes {
    me: usize,
    life: u64,
    seq: u64,
    peers: Vec<Peer>,
    silence: Duration,
    every: Duration,
    settled_at: Instant,
    hold: Duration,
    /// The time since which the new set would exclude a member that is still reachable.
    torn_at: Option<Instant>,
    highest: u64,
    mine: Option<Proposal>,
    /// The DC that this node, as the first member, has named for `mine`.
    named: Option<usize>,
    agreed: Option<Agreed>,
    leaving: bool,
    is_isolated: bool,
    /// This node is the DC of a view without quorum, and may still be stopping resources.
    is_busy: bool,
    heard: Set,
    told_at: Option<Instant>,
    tell_at: Instant,
}

impl Nodes {
    pub fn new(
        me: &NodeName,
        uuid: &str,
        nodes: Vec<Configured>,
        settings: &Settings,
        highest: u64,
        now: Instant,
    ) -> Self {
        let mut peers: Vec<_> = nodes.into_iter().map(Peer::new).collect();
        let at = match peers.iter().position(|p| p.name == *me) {
            Some(at) => at,
            // A node that is not in ha.cf forms a partition of its own.
            None => {
                peers.push(Peer::new(Configured {
                    name: me.clone(),
                    uuid: None,
                }));
                peers.len() - 1
            }
        };
        peers[at].uuid = Some(uuid.to_owned());
        peers[at].born = now;
        peers[at].features = features();
        Self {
            me: at,
            life: settings.life,
            seq: 0,
            peers,
            silence: settings.deadtime + HANGS,
            every: (settings.deadtime / 4).clamp(Duration::from_millis(100), Duration::from_secs(1)),
            settled_at: now + settings.deadtime + SETTLE,
            hold: (2 * settings.keepalive + HOLD).min(LONGEST_HOLD),
            torn_at: None,
            highest,
            mine: None,
            named: None,
            agreed: None,
            leaving: false,
            is_isolated: false,
            is_busy: false,
            heard: 0,
            told_at: None,
            tell_at: now,
        }
    }

    pub fn me(&self) -> usize {
        self.me
    }

    pub fn count(&self) -> usize {
        self.peers.len()
    }

    pub fn name(&self, node: usize) -> &NodeName {
        &self.peers[node].name
    }

    pub fn uuid(&self, node: usize) -> Option<&str> {
        self.peers[node].uuid.as_deref()
    }

    pub fn find(&self, name: &NodeName) -> Option<usize> {
        self.peers.iter().position(|p| p.name == *name)
    }

    pub fn is_alive(&self, node: usize) -> bool {
        node == self.me || self.peers[node].alive == Some(true)
    }

    /// Whether the node is alive but its crmd is dead or hung, so that its resources may still be running.
    pub fn is_headless(&self, now: Instant, node: usize) -> bool {
        let peer = &self.peers[node];
        let silent = peer.told.is_none_or(|at| now - at > self.silence);
        self.is_alive(node) && (peer.client == Some(false) || silent)
    }

    pub fn has_left(&self, node: usize) -> bool {
        self.peers[node].row.is_some_and(|r| r.left)
    }

    /// The longest silence that the other nodes tolerate before they continue without this one.
    pub fn silence(&self) -> Duration {
        self.silence
    }

    /// Applies the new node list from ha.cf. All state stored by position is discarded, and relearned within one
    /// keepalive interval.
    pub fn configure(&mut self, nodes: Vec<Configured>) -> bool {
        let same = nodes.len() == self.peers.len() && nodes.iter().zip(&self.peers).all(|(n, p)| n.name == p.name);
        if same {
            for (node, peer) in nodes.into_iter().zip(&mut self.peers) {
                peer.uuid = peer.uuid.take().or(node.uuid);
            }
            return false;
        }
        let name = self.peers[self.me].name.clone();
        let mut old = std::mem::take(&mut self.peers);
        let mut take = |node: &NodeName| old.iter().position(|p| p.name == *node).map(|at| old.swap_remove(at));
        for node in nodes {
            let peer = match take(&node.name) {
                Some(me) if me.name == name => me,
                Some(known) => Peer {
                    alive: known.alive,
                    client: known.client,
                    ..Peer::new(Configured {
                        uuid: known.uuid.or(node.uuid.clone()),
                        ..node
                    })
                },
                None => Peer::new(node),
            };
            self.peers.push(peer);
        }
        self.peers.extend(take(&name));
        self.me = self.find(&name).expect("the node is listed or was just added");
        self.mine = None;
        self.agreed = None;
        self.named = None;
        self.heard = 0;
        true
    }

    pub fn node_heard(&mut self, node: usize, alive: bool) {
        self.peers[node].alive = Some(alive);
        if !alive {
            self.peers[node].told = None;
        }
    }

    pub fn client_of(&mut self, now: Instant, node: usize, there: bool) {
        self.peers[node].client = Some(there);
        if there {
            // It knows nothing about us yet.
            self.hurry(now);
        } else {
            self.peers[node].told = None;
        }
    }

    /// Any message from a crmd shows that it is alive.
    pub fn spoke(&mut self, now: Instant, node: usize) {
        self.peers[node].told = Some(now);
        self.peers[node].client = Some(true);
    }

    pub fn leave(&mut self, now: Instant) {
        self.leaving = true;
        self.hurry(now);
    }

    /// Handles a suspension of this process. The other nodes have dropped it, and its information about them is stale.
    pub fn slept(&mut self, now: Instant) {
        for peer in &mut self.peers {
            peer.told = None;
        }
        self.hurry(now);
    }

    fn hurry(&mut self, now: Instant) {
        let soonest = self.told_at.map_or(now, |at| now.max(at + GAP));
        self.tell_at = self.tell_at.min(soonest);
    }

    /// Handles another node's broadcast.
    pub fn told(&mut self, now: Instant, from: usize, message: &Message) {
        let rows = rows(message);
        let places: Vec<Option<usize>> = rows.iter().map(|(name, _)| self.find(name)).collect();
        let ours = |set: Set| -> Set {
            let known = members(set).filter_map(|i| *places.get(i)?);
            known.fold(0, |set, i| set | 1 << i)
        };
        let life_of = |node: usize| {
            let at = places.iter().position(|p| *p == Some(node))?;
            rows[at].1.map(|r| r.life)
        };
        let mut news = false;
        for (&place, (_, row)) in places.iter().zip(&rows) {
            let (Some(node), Some(row)) = (place, row) else {
                continue;
            };
            let row = Row {
                hears: ours(row.hears),
                ..*row
            };
            if node == self.me {
                // Another node knows a later life of ours, so the clock must have been set back.
                if (row.life, row.seq) > (self.life, self.seq) {
                    self.life = row.life.saturating_add(1);
                    self.seq = 0;
                    news = true;
                }
                continue;
            }
            let known = self.peers[node].row;
            if known.is_none_or(|k| (row.life, row.seq) > (k.life, k.seq)) {
                news |= known.is_none_or(|k| Row { seq: row.seq, ..k } != row);
                self.peers[node].row = Some(row);
            }
        }
        if news {
            self.hurry(now);
        }
        let Some(row) = self.peers[from].row.filter(|r| Some(r.life) == message.dec("life")) else {
            return;
        };
        if message.dec("telling") != Some(row.seq) {
            return;
        }
        let of_a_view = |name: &str| message.dec(name).filter(|n| mark::is_view(*n)).unwrap_or(0);
        let number = of_a_view("number");
        self.highest = self.highest.max(number).max(of_a_view("highest"));
        let set: Vec<_> = members(ours(read_set(message, "set"))).collect();
        let lives: Option<Vec<_>> = set.iter().map(|n| Some((*n, life_of(*n)?))).collect();
        let names = message
            .get("dc")
            .and_then(|n| n.parse().ok())
            .and_then(|n| self.find(&n));
        let peer = &mut self.peers[from];
        peer.proposal = lives
            .filter(|l| !l.is_empty())
            .map(|members| Proposal { number, members });
        peer.names = names;
        peer.in_view = message.get("in") == Some("1");
        peer.is_dc = message.get("sits") == Some("1");
        peer.is_busy = message.get("busy") == Some("1");
        peer.uuid = message.get("uuid").map(str::to_owned).or(peer.uuid.take());
        // Convert its age in milliseconds to a start time on our clock. The error is at most the transit time.
        peer.born = message.dec("age").map_or(Instant::NEVER, |age| {
            Instant::from_millis(now.as_millis().saturating_sub(age))
        });
        peer.features = message.get("features").and_then(read_features).unwrap_or((0, 0, 0));
    }

    /// Recomputes the partition. Returns `Some` if all members agree on a new view.
    pub fn check(&mut self, now: Instant, is_dc: bool) -> Option<Agreed> {
        let heard = (0..self.peers.len()).filter(|n| self.hears(now, *n));
        let heard = heard.fold(0, |set: Set, n| set | 1 << n);
        let mut changed = heard != self.heard;
        self.heard = heard;
        changed |= self.propose(now);
        if self.named.is_none() && self.is_first() && self.all_propose() {
            self.named = Some(self.elect(is_dc));
            changed = true;
        }
        let new = self.outcome().filter(|a| self.agreed.as_ref() != Some(a));
        if let Some(new) = &new {
            self.agreed = Some(new.clone());
            changed = true;
        }
        if changed {
            self.hurry(now);
        }
        new
    }

    pub fn is_isolated(&self) -> bool {
        self.is_isolated
    }

    pub fn set_isolated(&mut self, is_isolated: bool) {
        self.is_isolated = is_isolated;
    }

    pub fn set_busy(&mut self, now: Instant, is_busy: bool) {
        if std::mem::replace(&mut self.is_busy, is_busy) != is_busy {
            self.hurry(now);
        }
    }

    /// The reports of the nodes that this one receives from.
    pub fn reports(&self) -> Vec<Report> {
        let report = |node: usize| {
            let (peer, row) = (&self.peers[node], self.peers[node].row?);
            Some(Report {
                node,
                life: row.life,
                in_view: peer.in_view,
                hears_us: row.hears >> self.me & 1 == 1,
                is_busy: peer.is_busy,
            })
        };
        members(self.heard).filter_map(report).collect()
    }

    /// Those of them whose version is too old for a mixed cluster.
    pub fn outdated(&self) -> impl Iterator<Item = &NodeName> {
        let is_outdated = |node: &usize| self.peers[*node].row.is_some_and(|row| row.is_incumbent.is_none());
        members(self.heard).filter(is_outdated).map(|node| self.name(node))
    }

    fn hears(&self, now: Instant, node: usize) -> bool {
        let peer = &self.peers[node];
        node != self.me
            && !self.is_isolated
            && peer.alive != Some(false)
            && peer.client != Some(false)
            && peer.told.is_some_and(|at| now - at <= self.silence)
            && peer.row.is_some_and(|r| !r.left)
    }

    /// For each node, the nodes that it is connected to in both directions.
    fn mutual(&self) -> Vec<Set> {
        let hears: Vec<Set> = (0..self.peers.len())
            .map(|n| match self.peers[n].row {
                _ if n == self.me => self.heard,
                Some(row) if !row.left => row.hears,
                _ => 0,
            })
            .collect();
        let both = |a: usize, b: usize| b < hears.len() && hears[b] >> a & 1 == 1;
        let of = |a: usize| {
            members(hears[a])
                .filter(move |b| both(a, *b))
                .fold(0, |set, b| set | 1 << b)
        };
        (0..hears.len()).map(of).collect()
    }

    fn is_incumbent(&self) -> bool {
        let members = self.agreed.as_ref().map_or(0, |agreed| agreed.proposal.members.len());
        members * 2 > self.peers.len()
    }

    /// All nodes must compute the same sets, so there are no incumbents if a connected node does not know of them.
    fn incumbents(&self, mutual: &[Set]) -> Set {
        let mut incumbents = Set::from(self.is_incumbent()) << self.me;
        for node in (0..self.peers.len()).filter(|node| *node != self.me && mutual[*node] != 0) {
            match self.peers[node].row.and_then(|row| row.is_incumbent) {
                Some(is_incumbent) => incumbents |= Set::from(is_incumbent) << node,
                None => return 0,
            }
        }
        incumbents
    }

    fn propose(&mut self, now: Instant) -> bool {
        let before = self.mine.clone();
        let mutual = self.mutual();
        if self.leaving || !self.is_settled(now, mutual[self.me]) {
            self.mine = None;
            return before.is_some();
        }
        let set = partition::set_of(self.me, &mutual, self.incumbents(&mutual));
        if self.is_torn(now, set, mutual[self.me]) {
            return false;
        }
        let life = |n: usize| {
            let told = self.peers[n].row.map_or(0, |r| r.life);
            (n, if n == self.me { self.life } else { told })
        };
        let wanted: Vec<_> = members(set).map(life).collect();
        let mut number = match &before {
            Some(mine) if mine.members == wanted => mine.number,
            _ => self.highest + 1,
        };
        for (n, _) in &wanted {
            if let Some(theirs) = self.peers[*n].proposal.as_ref().filter(|p| p.members == wanted) {
                number = number.max(theirs.number);
            }
        }
        self.highest = self.highest.max(number);
        self.mine = Some(Proposal {
            number,
            members: wanted,
        });
        if self.mine == before {
            return false;
        }
        self.named = None;
        true
    }

    /// Whether the new set would exclude a reachable member, and has not done so for long enough to be trusted.
    fn is_torn(&mut self, now: Instant, set: Set, mutual: Set) -> bool {
        let agreed = self.agreed.iter().flat_map(|a| &a.proposal.members);
        // A crmd that has just restarted does not receive from the others yet.
        let has_restarted =
            |n: usize, life| self.heard >> n & 1 == 1 && self.peers[n].row.is_some_and(|r| r.life != life);
        let mut missing = agreed.filter(|(n, _)| set >> n & 1 == 0);
        let omitted = missing.any(|&(n, life)| mutual >> n & 1 == 1 || has_restarted(n, life));
        if !omitted {
            self.torn_at = None;
            return false;
        }
        now - *self.torn_at.get_or_insert(now) < self.hold
    }

    /// A starting node proposes nothing until it knows the state of every other node. If a view already exists, it does
    /// not wait for nodes without a crmd.
    fn is_settled(&mut self, now: Instant, mutual: Set) -> bool {
        let in_view = members(mutual).any(|n| self.peers[n].in_view);
        let known = |n: usize| {
            let peer = &self.peers[n];
            let gone = peer.alive == Some(false) || in_view && peer.client == Some(false);
            n == self.me || mutual >> n & 1 == 1 || gone
        };
        if now >= self.settled_at || (0..self.peers.len()).all(known) {
            self.settled_at = Instant::default();
            return true;
        }
        false
    }

    fn is_first(&self) -> bool {
        self.mine.as_ref().is_some_and(|m| m.members[0].0 == self.me)
    }

    fn all_propose(&self) -> bool {
        let Some(mine) = &self.mine else { return false };
        let others = mine.members.iter().filter(|(n, _)| *n != self.me);
        others
            .clone()
            .all(|(n, _)| self.peers[*n].proposal.as_ref() == Some(mine))
    }

    fn outcome(&self) -> Option<Agreed> {
        if !self.all_propose() {
            return None;
        }
        let mine = self.mine.as_ref()?;
        let first = mine.members[0].0;
        let dc = if first == self.me {
            self.named
        } else {
            self.peers[first].names
        }?;
        mine.members.iter().any(|(n, _)| *n == dc).then(|| Agreed {
            proposal: mine.clone(),
            dc,
        })
    }

    /// Elects the DC. A sitting DC is kept. With none or several, the criteria are the oldest feature set, the longest
    /// uptime and the highest name.
    fn elect(&self, is_dc: bool) -> usize {
        let all: Vec<usize> = self
            .mine
            .iter()
            .flat_map(|m| m.members.iter().map(|(n, _)| *n))
            .collect();
        let is_dc_now = |n: usize| if n == self.me { is_dc } else { self.peers[n].is_dc };
        let any = all.iter().any(|n| is_dc_now(*n));
        let mut left: Vec<usize> = all.into_iter().filter(|n| !any || is_dc_now(*n)).collect();
        let oldest = left.iter().map(|n| self.peers[*n].features).min();
        left.retain(|n| Some(self.peers[*n].features) == oldest);
        let born = left.iter().map(|n| self.peers[*n].born).min().unwrap_or_default();
        left.retain(|n| self.peers[*n].born - born <= SAME_AGE);
        left.sort_by_key(|n| Reverse(&self.peers[*n].name));
        left[0]
    }

    /// Whether no reachable node still lists this one as a member.
    pub fn is_let_go(&self) -> bool {
        let counts = |n: usize| {
            let proposal = self.peers[n].proposal.as_ref();
            proposal.is_some_and(|p| p.members.iter().any(|(n, _)| *n == self.me))
        };
        !members(self.heard).any(counts)
    }

    /// This node's broadcast, if it is due.
    pub fn tell(&mut self, now: Instant, in_view: bool, is_dc: bool) -> Option<Message> {
        if now < self.tell_at {
            return None;
        }
        self.told_at = Some(now);
        self.tell_at = now + self.every;
        self.seq += 1;
        let born = self.peers[self.me].born;
        let (a, b, c) = features();
        let mut message = Message::new(STATE)
            .with("life", self.life.to_string())
            // Heartbeat uses the field name `seq` itself.
            .with("telling", self.seq.to_string())
            .with("uuid", self.peers[self.me].uuid.as_deref().unwrap_or_default())
            .with("age", (now - born).as_millis().to_string())
            .with("features", format!("{a}.{b}.{c}"))
            .with("highest", self.highest.to_string())
            .with("in", if in_view { "1" } else { "0" })
            .with("sits", if is_dc { "1" } else { "0" });
        if self.is_busy || self.mine.as_ref() != self.agreed.as_ref().map(|a| &a.proposal) {
            message.set("busy", "1");
        }
        if let Some(mine) = &self.mine {
            let set = mine.members.iter().fold(0, |set: Set, (n, _)| set | 1 << n);
            message.set("number", mine.number.to_string());
            message.set("set", format!("{set:x}"));
        }
        if let Some(named) = self.named {
            message.set("dc", self.peers[named].name.as_str());
        }
        for (n, peer) in self.peers.iter().enumerate() {
            let row = match peer.row {
                _ if n == self.me => Row {
                    life: self.life,
                    seq: self.seq,
                    hears: self.heard,
                    left: self.leaving,
                    is_incumbent: Some(self.is_incumbent()),
                },
                Some(row) => row,
                None => {
                    message.push("row", Value::from(peer.name.as_str()));
                    continue;
                }
            };
            message.push("row", Value::from(row_text(&peer.name, row)));
        }
        Some(message)
    }

    pub fn deadline(&self, now: Instant) -> Instant {
        let silent = members(self.heard).filter_map(|n| self.peers[n].told.map(|at| at + self.silence));
        let silent = silent.min().unwrap_or(Instant::NEVER);
        // The first instant at which the timeout has expired.
        let silent = silent + Duration::from_millis(1);
        let settled = if self.settled_at > now {
            self.settled_at
        } else {
            Instant::NEVER
        };
        let torn = self.torn_at.map(|at| at + self.hold).filter(|at| *at > now);
        self.tell_at
            .min(silent)
            .min(settled)
            .min(torn.unwrap_or(Instant::NEVER))
    }
}
