//! The membership state machine, which turns events into actions.

use super::change::{Change, Recent};
use super::dc::Coordinator;
use super::fragments::Fetch;
use super::mark::{Mark, epochs};
use super::member::{AGAIN, Member};
use super::node_state;
use super::nodes::{self, Agreed, Nodes};
use super::outsiders::Outsiders;
use super::quorum::Quorum;
use super::submit::Pending;
use super::types::{Action, Configured, Event, Lost, Settings, View};
use crate::cib::{Cib, Element, document};
use ha_base::ids::NodeName;
use ha_base::msg::{Message, Value};
use ha_base::time::{Duration, Instant};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// How long a departing node waits for the others to notice.
const FAREWELL: Duration = Duration::from_secs(2);

/// This node's current view.
#[derive(Debug)]
pub(super) struct Current {
    pub id: u64,
    pub number: u64,
    pub lives: Vec<(usize, u64)>,
    pub members: Vec<usize>,
    pub dc: usize,
    pub quorum: Quorum,
    /// Enough members have stored this view's number, so no later view with quorum can reuse it.
    pub durable: bool,
    pub since: Instant,
    pub member: Member,
    pub coordinator: Option<Coordinator>,
}

#[derive(Debug)]
pub struct Membership {
    pub(super) nodes: Nodes,
    pub(super) settings: Settings,
    pub(super) uuid: String,
    pub(super) cib: Cib,
    pub(super) recent: Recent,
    pub(super) mark: Mark,
    pub(super) view: Option<Current>,
    /// The last view in which this node had the same CIB as the other members.
    pub(super) lineage: Option<u64>,
    /// The first commit of that view was applied here, so this node's history is in the CIB.
    pub(super) complete: bool,
    /// The previous view had quorum.
    pub(super) had_quorum: bool,
    pub(super) has_ever_had_quorum: bool,
    /// The nodes that the next crmd would consider down.
    pub(super) remembered_down: BTreeSet<NodeName>,
    /// For each node, when it was last in a view with this one.
    pub(super) together: BTreeMap<NodeName, Instant>,
    pub(super) started: Instant,
    /// Whether the view is active and accepts changes.
    pub(super) active: bool,
    /// This node's `lrm` element, for the first view.
    pub(super) history: Option<Element>,
    /// This node's report for the next view, kept until a view that includes it becomes active.
    pub(super) own: Option<Element>,
    /// On the DC: the file that preserves its own CIB, if another member's was chosen.
    pub(super) gave_way: Option<String>,
    pub(super) now: Instant,
    pub(super) out: Vec<Action>,
    pub(super) pending: VecDeque<Pending>,
    pub(super) number: u64,
    pub(super) fetches: BTreeMap<(usize, String), Fetch>,
    early: BTreeMap<usize, Message>,
    inside: VecDeque<Message>,
    token: u64,
    /// The highest token whose state is on disk.
    pub(super) written: u64,
    /// The highest token whose state could not be written.
    pub(super) failed: u64,
    /// The state that was last submitted for writing.
    stored: (String, Mark),
    outsiders: Outsiders,
    leave_by: Option<Instant>,
    woken: bool,
}

impl Membership {
    /// The prefix of the message types to pass in as [`Event::Message`].
    pub const KIND: &str = "crm-";

    pub fn new(
        me: &NodeName,
        uuid: &str,
        nodes: Vec<Configured>,
        settings: Settings,
        cib: Cib,
        mark: Mark,
        now: Instant,
    ) -> Self {
        let stored = (Self::essence(&cib), mark.clone());
        Self {
            nodes: Nodes::new(me, uuid, nodes, &settings, mark.view, now),
            settings,
            uuid: uuid.to_owned(),
            cib,
            recent: Recent::new(mark.recent.clone()),
            mark,
            view: None,
            lineage: None,
            complete: false,
            had_quorum: false,
            has_ever_had_quorum: false,
            remembered_down: BTreeSet::new(),
            together: BTreeMap::new(),
            started: now,
            active: false,
            history: None,
            own: None,
            gave_way: None,
            now,
            out: vec![],
            pending: VecDeque::new(),
            number: 0,
            fetches: BTreeMap::new(),
            early: BTreeMap::new(),
            inside: VecDeque::new(),
            token: 0,
            written: 0,
            failed: 0,
            stored,
            outsiders: Outsiders::default(),
            leave_by: None,
            woken: false,
        }
    }

    pub fn cib(&self) -> &Cib {
        &self.cib
    }

    /// Empty before the first view.
    pub fn members(&self) -> Vec<NodeName> {
        let members = self.view.iter().flat_map(|v| v.members.iter());
        members.map(|n| self.nodes.name(*n).clone()).collect()
    }

    /// Whether the node is in ha.cf, but not in this node's partition.
    pub fn is_absent(&self, node: &NodeName) -> bool {
        self.nodes.find(node).is_some() && !self.members().contains(node)
    }

    pub fn dc(&self) -> Option<&NodeName> {
        self.view.as_ref().map(|v| self.nodes.name(v.dc))
    }

    pub fn is_dc(&self) -> bool {
        self.view.as_ref().is_some_and(|v| v.dc == self.nodes.me())
    }

    pub fn has_quorum(&self) -> bool {
        self.quorum() != Quorum::Lacking
    }

    pub(super) fn quorum(&self) -> Quorum {
        self.view.as_ref().map_or(Quorum::Lacking, |v| v.quorum)
    }

    /// Whether the view is active: the members have the same CIB, and changes are accepted.
    pub fn is_active(&self) -> bool {
        self.active && self.view.as_ref().is_some_and(|v| v.member.is_following())
    }

    /// The nodes that this one receives from, but that have dropped it and may take over its resources.
    pub fn deaf_nodes(&self) -> impl Iterator<Item = &NodeName> {
        self.outsiders.deaf(self.now).map(|node| self.nodes.name(node))
    }

    /// The nodes that have left this view and are still stopping their resources.
    pub fn awaited(&self) -> impl Iterator<Item = &NodeName> {
        self.outsiders.awaited().map(|node| self.nodes.name(node))
    }

    pub fn outdated_nodes(&self) -> impl Iterator<Item = &NodeName> {
        self.nodes.outdated()
    }

    pub fn handle(&mut self, now: Instant, event: Event) -> Vec<Action> {
        if self.woken && now - self.now > self.nodes.silence() {
            let slept = (now - self.now).as_millis();
            self.say(
                log::Level::Warn,
                format!("crmd was stalled for {slept} ms and was dropped by the other nodes; rejoining"),
            );
            self.nodes.slept(now);
        }
        self.woken = true;
        self.now = now;
        match event {
            Event::Timer => {}
            Event::NodeHeard { node, alive } => {
                if let Some(n) = self.other(&node) {
                    self.nodes.node_heard(n, alive);
                }
            }
            Event::ClientOf { node, there } => {
                if let Some(n) = self.other(&node) {
                    self.nodes.client_of(now, n, there);
                }
            }
            Event::Message { from, fields } => {
                if let Some(n) = self.other(&from) {
                    self.nodes.spoke(now, n);
                    self.receive(now, n, fields);
                }
            }
            Event::Submit {
                id,
                edits,
                origin,
                written,
            } => {
                let change = Change {
                    edits,
                    origin,
                    written,
                    seen: None,
                };
                self.submit(now, Some(id), change);
            }
            Event::Stored { token } => {
                self.written = self.written.max(token);
                self.on_stored(now);
            }
            Event::NotStored { token } => {
                self.failed = self.failed.max(token);
                self.on_stored(now);
            }
            Event::History { lrm } => self.learn_history(now, lrm),
            Event::Nodes(nodes) => {
                if self.nodes.configure(nodes) {
                    self.outsiders = Outsiders::default();
                    self.leave_view(now);
                }
            }
            Event::Withdraw { id } => self.withdraw(id),
            Event::Isolate => {
                self.nodes.set_isolated(true);
                // A node that is alone already gets no new view.
                if self.review_quorum() {
                    self.publish_quorum();
                }
            }
            Event::Rejoin => self.nodes.set_isolated(false),
            Event::HadQuorum => self.has_ever_had_quorum = true,
            Event::KnownDown(nodes) => self.remembered_down = nodes,
            Event::Idle => self.nodes.set_busy(now, false),
            Event::Leave => {
                self.leave_by.get_or_insert(now + FAREWELL);
                self.nodes.leave(now);
                self.leave_view(now);
            }
        }
        self.settle(now);
        std::mem::take(&mut self.out)
    }

    /// When the next [`Event::Timer`] is due.
    pub fn deadline(&self) -> Instant {
        let mut at = self.nodes.deadline(self.now);
        if let Some(view) = &self.view {
            at = at.min(view.member.ack_at);
            if !view.member.is_following() {
                at = at.min(view.member.again_at);
            }
            at = at.min(view.coordinator.as_ref().map_or(Instant::NEVER, Coordinator::deadline));
        }
        if self.fetches.values().any(Fetch::is_wanted) || !self.pending.is_empty() {
            at = at.min(self.now + AGAIN / 2);
        }
        at.min(self.leave_by.unwrap_or(Instant::NEVER))
    }

    fn other(&self, name: &NodeName) -> Option<usize> {
        self.nodes.find(name).filter(|n| *n != self.nodes.me())
    }

    pub(super) fn say(&mut self, level: log::Level, text: impl Into<String>) {
        let text = text.into();
        self.out.push(Action::Log { level, text });
    }

    /// Processes all consequences of the last event.
    fn settle(&mut self, now: Instant) {
        loop {
            while let Some(message) = self.inside.pop_front() {
                self.take(now, self.nodes.me(), message);
            }
            let is_dc = self.is_dc();
            let agreed = self.nodes.check(now, is_dc);
            self.outsiders.update(now, self.nodes.reports(), self.nodes.silence());
            match agreed {
                Some(agreed) => self.install(now, &agreed),
                None => break,
            }
        }
        self.repeat_as_member(now);
        self.repeat_as_dc(now);
        self.repeat_fetches(now);
        self.send_pending(now);
        self.give_up(now);
        while let Some(message) = self.inside.pop_front() {
            self.take(now, self.nodes.me(), message);
        }
        self.activate_as_dc();
        if self.is_active() && self.has_quorum() && !std::mem::replace(&mut self.has_ever_had_quorum, true) {
            self.out.push(Action::FirstQuorum);
        }
        if let Some(members) = self.view.as_ref().map(|view| view.members.clone()) {
            self.remember_down_nodes(&members);
        }
        let (in_view, is_dc) = (self.view.is_some(), self.is_dc());
        if let Some(message) = self.nodes.tell(now, in_view, is_dc) {
            self.out.push(Action::Send { to: None, message });
        }
        if self.leave_by.is_some_and(|by| now >= by || self.nodes.is_let_go()) {
            self.leave_by = None;
            self.out.push(Action::Left);
        }
    }

    fn receive(&mut self, now: Instant, from: usize, message: Message) {
        if message.kind() == nodes::STATE {
            return self.nodes.told(now, from, &message);
        }
        // Another node may install the view before we do, so keep its claim until then.
        if message.kind() == "crm-claim" && message.hex("view") != self.view.as_ref().map(|v| v.id) {
            self.early.insert(from, message);
            return;
        }
        self.take(now, from, message);
    }

    /// Dispatches a message from a member of this view.
    fn take(&mut self, now: Instant, from: usize, message: Message) {
        let Some(view) = &self.view else { return };
        if message.hex("view") != Some(view.id) || !view.members.contains(&from) {
            return;
        }
        let of_dc = from == view.dc;
        match message.kind() {
            "crm-claim" => self.on_claim(now, from, &message),
            "crm-sync" if of_dc => self.on_sync(now, message),
            "crm-synced" => self.on_synced(now, from, &message),
            "crm-commit" if of_dc => self.on_commit(now, message),
            "crm-ack" => self.on_ack(now, from, &message),
            "crm-resync" => self.on_resync(now, from),
            "crm-submit" => self.on_submit(now, from, &message),
            "crm-done" if of_dc => self.on_done(&message),
            "crm-pull" => self.on_pull(from, &message),
            "crm-blob" => self.on_blob(now, from, &message),
            _ => {}
        }
    }

    fn install(&mut self, now: Instant, agreed: &Agreed) {
        let before = self.view.take();
        self.end_view(now, before.as_ref());
        let lives = agreed.proposal.members.clone();
        let members: Vec<usize> = lives.iter().map(|(n, _)| *n).collect();
        self.remember_down_nodes(&members);
        let quorum = self.quorum_of(members.len());
        let old: Vec<(usize, u64)> = before.as_ref().map(|b| b.lives.clone()).unwrap_or_default();
        let names = |nodes: &[usize]| nodes.iter().map(|n| self.nodes.name(*n).clone()).collect::<Vec<_>>();
        let joined: Vec<usize> = lives.iter().filter(|m| !old.contains(m)).map(|(n, _)| *n).collect();
        let lost = old
            .iter()
            .map(|(n, _)| *n)
            .filter(|n| !members.contains(n))
            .map(|n| Lost {
                node: self.nodes.name(n).clone(),
                clean: self.nodes.has_left(n),
                alive: self.nodes.is_alive(n),
            });
        let view = View {
            number: agreed.proposal.number,
            members: names(&members),
            lives: lives.iter().map(|(_, life)| *life).collect(),
            dc: self.nodes.name(agreed.dc).clone(),
            quorum: quorum != Quorum::Lacking,
            joined: names(&joined),
            lost: lost.collect(),
        };
        self.log_view(&view);
        let lost = old.iter().map(|(n, _)| *n);
        self.outsiders.view_changed(now, &members, lost);
        self.nodes
            .set_busy(now, agreed.dc == self.nodes.me() && quorum != Quorum::Exclusive);
        let id = self.view_id(&agreed.proposal.members, agreed.proposal.number);
        let candidate = self.candidate(now, &members);
        let mut message = Message::new("crm-claim").with("view", Value::hex(id));
        candidate.write_to(&mut message);
        self.had_quorum = view.quorum;
        let is_dc = agreed.dc == self.nodes.me();
        self.view = Some(Current {
            id,
            number: agreed.proposal.number,
            lives,
            members,
            dc: agreed.dc,
            quorum,
            durable: true,
            since: now,
            member: Member::new(message.clone(), now),
            coordinator: is_dc.then(|| Coordinator::new(now)),
        });
        self.out.push(Action::View(view));
        self.tell_dc(message);
        for (from, message) in std::mem::take(&mut self.early) {
            self.take(now, from, message);
        }
    }

    fn log_view(&mut self, view: &View) {
        let list = |names: &[NodeName]| names.iter().map(NodeName::as_str).collect::<Vec<_>>().join(" ");
        let quorum = if view.quorum { "with" } else { "WITHOUT" };
        let (number, members, dc) = (view.number, list(&view.members), &view.dc);
        self.say(
            log::Level::Info,
            format!("partition {quorum} quorum: {members}; the DC is {dc} (view {number})"),
        );
        for lost in &view.lost {
            let why = match (lost.clean, lost.alive) {
                (true, _) => "has left",
                (false, true) => "has left the partition, but is still sending heartbeats",
                (false, false) => "is lost",
            };
            self.say(log::Level::Warn, format!("node {} {why}", lost.node));
        }
    }

    /// Saves the state that the next view needs from this one.
    fn end_view(&mut self, now: Instant, view: Option<&Current>) {
        self.fetches.clear();
        self.inside.clear();
        self.gave_way = None;
        for pending in &mut self.pending {
            pending.sent = None;
        }
        let Some(view) = view else { return };
        for n in &view.members {
            self.together.insert(self.nodes.name(*n).clone(), now);
        }
        let report = match self.active {
            true => node_state::report(&self.cib, &self.uuid, self.history.as_ref(), true),
            false => self.own_report(),
        };
        // A change that only another member has received is not applied again after the report has replaced it.
        self.own = Some(self.with_own_changes(report));
        self.active = false;
    }

    /// Leaves the view without entering a new one, because ha.cf has changed or this node is stopping.
    fn leave_view(&mut self, now: Instant) {
        let before = self.view.take();
        self.end_view(now, before.as_ref());
        self.early.clear();
        self.together.clear();
    }

    /// The id of a view, which is the same on all its members and unique among views.
    fn view_id(&self, lives: &[(usize, u64)], number: u64) -> u64 {
        // FNV-1a
        let mut hash: u64 = 0xcbf2_9ce4_8422_2325;
        let mut add = |bytes: &[u8]| {
            for byte in bytes {
                hash = (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
            }
        };
        add(&number.to_be_bytes());
        for (n, life) in lives {
            add(self.nodes.name(*n).as_str().as_bytes());
            add(&life.to_be_bytes());
        }
        hash
    }

    fn learn_history(&mut self, now: Instant, lrm: Element) {
        if self.active {
            let state = Element::new("node_state").with("id", &self.uuid);
            let section = || "status".to_owned();
            let named = lrm.clone();
            let edits = vec![
                crate::cib::Edit::Delete {
                    section: section(),
                    xml: Element::new("lrm").with("id", &self.uuid),
                },
                crate::cib::Edit::Modify {
                    section: section(),
                    xml: state.holding(named),
                    or_create: true,
                },
            ];
            let change = Change {
                edits,
                ..Change::default()
            };
            self.submit(now, None, change);
        }
        self.own = None;
        self.history = Some(lrm);
    }

    // Sending.

    /// A new message that carries the id of this view.
    pub(super) fn message(&self, kind: &str) -> Message {
        let id = self.view.as_ref().map_or(0, |v| v.id);
        Message::new(kind).with("view", Value::hex(id))
    }

    pub(super) fn post(&mut self, to: usize, message: Message) {
        if to == self.nodes.me() {
            self.inside.push_back(message);
            return;
        }
        let to = Some(self.nodes.name(to).clone());
        self.out.push(Action::Send { to, message });
    }

    pub(super) fn tell_dc(&mut self, message: Message) {
        if let Some(dc) = self.view.as_ref().map(|v| v.dc) {
            self.post(dc, message);
        }
    }

    /// Sends a message to all other members.
    pub(super) fn post_others(&mut self, message: &Message) {
        let Some(view) = &self.view else { return };
        let others: Vec<usize> = view.members.iter().copied().filter(|n| *n != self.nodes.me()).collect();
        match others[..] {
            [] => {}
            [one] => self.post(one, message.clone()),
            // Non-members ignore the broadcast.
            _ => self.out.push(Action::Send {
                to: None,
                message: message.clone(),
            }),
        }
    }

    pub(super) fn post_all(&mut self, message: Message) {
        self.post_others(&message);
        self.inside.push_back(message);
    }

    // Storage.

    fn essence(cib: &Cib) -> String {
        format!("{:?} {}", epochs(cib.version()), document::digest(cib.configuration()))
    }

    /// Submits the CIB and the mark for writing. Returns the token that confirms the write.
    pub(super) fn store(&mut self) -> u64 {
        self.token += 1;
        self.stored = (Self::essence(&self.cib), self.mark.clone());
        self.out.push(Action::Store {
            token: self.token,
            cib: Box::new(self.cib.clone()),
            mark: self.mark.clone(),
        });
        self.token
    }

    /// The token that will confirm that the CIB and the mark are on disk, or `None` if they already are.
    pub(super) fn store_if_new(&mut self) -> Option<u64> {
        if self.stored.1 != self.mark || self.stored.0 != Self::essence(&self.cib) {
            return Some(self.store());
        }
        (self.written < self.token).then_some(self.token)
    }

    /// The number of members that must store a change before it counts as committed. Every partition with quorum then
    /// includes one of them.
    pub(super) fn disks_needed(&self) -> usize {
        let members = self.view.as_ref().map_or(0, |v| v.members.len());
        members.min(self.nodes.count().div_ceil(2))
    }
}
