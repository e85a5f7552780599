//! Fencing on one node, as a pure state machine.
//!
//! A *request* from the DC or a tool is offered to each member in turn (`requests`). That member runs an *operation*:
//! it calls the devices, reports to all nodes, and records the result in the CIB (`operations`).
//!
//! A *life* of a node is one run of its crmd. A node is recorded as fenced only if a device that controls it has
//! succeeded after its current life began. A node that learns that its current life was fenced stops or resets itself.

use super::messages::{FenceMessage, Order};
use super::operations::Operation;
use super::requests::Request;
use super::{BY_CONFIRMATION, Fenced, State, note};
use crate::agents::protocol::Fencing;
use crate::cib::{Cib, Edit};
use crate::membership::View;
use crate::policy::input::WithoutQuorum;
use crate::policy::nodes;
use crate::policy::plan::UNFENCE;
use ha_base::ids::NodeName;
use ha_base::msg::Message;
use ha_base::time::{Duration, Instant, Now};
use std::collections::{BTreeMap, VecDeque};

/// The length of the history.
const REMEMBERED: usize = 50;

/// The originator of a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Requester {
    /// An action of the DC's transition.
    Transition {
        number: u64,
        id: usize,
    },
    Tool(u64),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Event {
    Timer,
    Request(Requester, Order),
    /// A message that [`Fencer::is_for_it`] accepts.
    Message {
        from: NodeName,
        message: Message,
    },
    /// The answer to [`Action::Ask`].
    Answered {
        id: u64,
        result: Result<String, String>,
    },
    /// The answer to [`Action::Record`].
    Recorded {
        id: u64,
        good: bool,
    },
    /// The quorum protocol or an administrator has established that a node is down.
    Confirmed {
        node: String,
        client: String,
    },
    View(View),
    /// The view has become active.
    Active,
    /// A tool clears the history of a node, or of all nodes for `*`.
    Forget(String),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Action {
    /// Send to one crmd, or to all.
    Send {
        to: Option<NodeName>,
        message: Message,
    },
    /// Pass a request to a device.
    Ask(Fencing),
    /// End the agent of that request. It is still answered.
    Cancel {
        id: u64,
    },
    /// Submit a change of the CIB.
    Record {
        id: u64,
        edits: Vec<Edit>,
    },
    /// Cancel that change if it has not been committed yet.
    Withdraw {
        id: u64,
    },
    /// End the shutdown locks of a fenced node. That changes the configuration, which must not delay the record.
    Unlock(String),
    Answer {
        to: Requester,
        good: bool,
    },
    /// An operation of any member has succeeded or failed.
    Ended(Fenced),
    /// This node has been fenced and is still running.
    React(Reaction),
}

/// The property `fence-reaction`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reaction {
    /// Leave the cluster and stop all resources.
    Stop,
    /// Reset the machine.
    Panic,
}

#[derive(Debug)]
pub struct Fencer {
    pub(super) me: NodeName,
    pub(super) keepalive: Duration,
    pub(super) deadtime: Duration,
    pub(super) seed: u64,
    pub(super) now: Now,
    pub(super) view: Option<View>,
    /// The DC of the last view in which this node was not alone.
    pub(super) shared_dc: Option<NodeName>,
    /// The life of each node when it was last in a view with this one.
    pub(super) lives: BTreeMap<NodeName, u64>,
    pub(super) history: Vec<Fenced>,
    pub(super) requests: Vec<Request>,
    pub(super) operations: Vec<Operation>,
    pub(super) is_fenced: bool,
    last_id: u64,
    /// Messages to this node itself.
    inbox: VecDeque<FenceMessage>,
    pub(super) out: Vec<Action>,
}

impl Fencer {
    /// `seed` varies the random delays of devices.
    pub fn new(now: Now, me: NodeName, keepalive: Duration, deadtime: Duration, seed: u64) -> Self {
        Self {
            me,
            keepalive,
            deadtime,
            seed,
            now,
            view: None,
            shared_dc: None,
            lives: BTreeMap::new(),
            history: Vec::new(),
            requests: Vec::new(),
            operations: Vec::new(),
            is_fenced: false,
            // Ids must not repeat those of an earlier life, whose replies may still arrive.
            last_id: now.wall.0.saturating_mul(1000),
            inbox: VecDeque::new(),
            out: Vec::new(),
        }
    }

    pub fn is_for_it(message: &Message) -> bool {
        FenceMessage::decode(message).is_some()
    }

    pub fn history(&self) -> &[Fenced] {
        &self.history
    }

    /// Whether a device has fenced the last known life of a node.
    pub fn was_fenced(&self, node: &NodeName) -> bool {
        let is_done = |f: &Fenced| f.state == State::Good && f.life.is_some();
        self.fencings_of(node).any(is_done)
    }

    /// The attempts to switch off the last known life of a node. A record without a life counts for any.
    pub(super) fn fencings_of<'a>(&'a self, node: &'a NodeName) -> impl Iterator<Item = &'a Fenced> {
        let life = self.lives.get(node).copied();
        let is_meant =
            move |f: &&Fenced| f.node.eq_ignore_ascii_case(node.as_str()) && (f.life.is_none() || f.life == life);
        self.history
            .iter()
            .filter(|f| f.action != UNFENCE && f.client != BY_CONFIRMATION)
            .filter(is_meant)
    }

    pub fn deadline(&self) -> Instant {
        let requests = self.requests.iter().map(Request::deadline);
        let all = requests.chain(self.operations.iter().map(Operation::deadline));
        all.min().unwrap_or(Instant::NEVER)
    }

    pub fn handle(&mut self, now: Now, cib: &Cib, event: Event) -> Vec<Action> {
        self.now = now;
        match event {
            Event::Timer => {}
            Event::Request(requester, order) => self.request(requester, order),
            Event::Message { from, message } => {
                if let Some(message) = FenceMessage::decode(&message) {
                    self.receive(cib, &from, message);
                }
            }
            Event::Answered { id, result } => self.device_answered(id, &result),
            Event::Recorded { id, good } => self.recorded(id, good),
            Event::Confirmed { node, client } => self.report_confirmation(node, client),
            Event::View(view) => self.view_changed(cib, view),
            Event::Active => self.repeat_history(),
            Event::Forget(node) => self.send(None, FenceMessage::Forget(node)),
        }
        loop {
            self.expire_requests();
            self.advance_operations(cib);
            let Some(message) = self.inbox.pop_front() else { break };
            self.receive(cib, &self.me.clone(), message);
        }
        if self.was_fenced(&self.me) && !std::mem::replace(&mut self.is_fenced, true) {
            let panics = cib
                .property("fence-reaction")
                .is_some_and(|r| r.eq_ignore_ascii_case("panic"));
            self.out
                .push(Action::React(if panics { Reaction::Panic } else { Reaction::Stop }));
        }
        std::mem::take(&mut self.out)
    }

    pub(super) fn next_id(&mut self) -> u64 {
        self.last_id = self.last_id.saturating_add(1).max(self.now.wall.0.saturating_mul(1000));
        self.last_id
    }

    pub(super) fn members(&self) -> &[NodeName] {
        self.view.as_ref().map_or(&[], |view| &view.members)
    }

    pub(super) fn member(&self, name: &str) -> Option<&NodeName> {
        self.members().iter().find(|m| m.as_str().eq_ignore_ascii_case(name))
    }

    pub(super) fn dc(&self) -> Option<&NodeName> {
        self.view.as_ref().map(|view| &view.dc)
    }

    /// Sends a message to one node or to all, including this one.
    pub(super) fn send(&mut self, to: Option<&NodeName>, message: FenceMessage) {
        if to != Some(&self.me) {
            let (to, message) = (to.cloned(), message.encode());
            self.out.push(Action::Send { to, message });
        }
        if to.is_none_or(|to| *to == self.me) {
            self.inbox.push_back(message);
        }
    }

    fn receive(&mut self, cib: &Cib, from: &NodeName, message: FenceMessage) {
        let is_member = *from == self.me || self.members().contains(from);
        match message {
            // A node outside the partition must learn that it was fenced, too.
            FenceMessage::Report(fenced) if is_member || fenced.state == State::Good => {
                self.executor_has_begun(&fenced);
                // The history is ordered by number, and the clocks of the nodes cannot order it.
                self.last_id = self.last_id.max(fenced.number);
                let is_awaited =
                    |f: &Fenced| (&f.by, f.number, &f.state) == (&fenced.by, fenced.number, &State::Pending);
                if fenced.state != State::Pending && self.history.iter().any(is_awaited) {
                    self.out.push(Action::Ended(fenced.clone()));
                }
                note(&mut self.history, fenced, REMEMBERED);
            }
            _ if !is_member => {}
            FenceMessage::Report(_) => {}
            FenceMessage::Order(order, ticket) => self.ordered(cib, from, order, ticket),
            FenceMessage::Reply { ticket, good } => self.executor_replied(from, &ticket, good),
            FenceMessage::Forget(node) => {
                let is_meant = |f: &Fenced| node == "*" || f.node.eq_ignore_ascii_case(&node);
                self.history.retain(|f| f.state == State::Pending || !is_meant(f));
            }
        }
    }

    /// The entry names no life, because a node that has stopped its resources in time may rejoin with the same one.
    fn report_confirmation(&mut self, node: String, client: String) {
        let fenced = Fenced {
            node,
            life: None,
            action: "reboot".to_owned(),
            by: self.me.to_string(),
            number: self.next_id(),
            client,
            at: self.now.wall,
            state: State::Good,
        };
        self.out.push(Action::Ended(fenced.clone()));
        self.send(None, FenceMessage::Report(fenced));
    }

    fn view_changed(&mut self, cib: &Cib, view: View) {
        self.lives
            .extend(view.members.iter().cloned().zip(view.lives.iter().copied()));
        if view.members.len() > 1 {
            self.shared_dc = Some(view.dc.clone());
        }
        let had_quorum = self.view.replace(view.clone()).is_some_and(|old| old.quorum);
        let lost = view.lost.iter().map(|lost| &lost.node);
        // These nodes will never report the result of their pending operations.
        let gone: Vec<&NodeName> = lost.chain(&view.joined).filter(|node| **node != self.me).collect();
        for fenced in &mut self.history {
            if fenced.state == State::Pending && gone.iter().any(|node| fenced.by == node.as_str()) {
                fenced.state = State::Failed(format!("node {} was lost during the operation", fenced.by));
                self.out.push(Action::Ended(fenced.clone()));
            }
        }
        self.review_requests(&view, &gone);
        let needs_quorum =
            self.is_fenced || nodes::settings(cib, self.now.wall).without_quorum != WithoutQuorum::Ignore;
        self.review_operations(&view, needs_quorum && had_quorum && !view.quorum);
    }

    /// Resends the history, because newly joined nodes lack it. They may include the new DC, which may itself have been
    /// fenced.
    fn repeat_history(&mut self) {
        let is_dc = self.dc() == Some(&self.me);
        for fenced in self.history.clone() {
            if is_dc || fenced.state == State::Good {
                self.send(None, FenceMessage::Report(fenced));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ha_base::time::Wall;

    #[test]
    fn an_operation_supersedes_the_failures_reported_before_it_whatever_the_clocks_say() {
        let [me, other]: [NodeName; 2] = ["n1", "n2"].map(|name| name.parse().unwrap());
        let (mono, wall) = (Instant::default(), Wall(100));
        let (now, cib) = (Now { mono, wall }, Cib::empty());
        // The other node's clock shows the same second, or is ahead.
        for number in [100_009, 900_000] {
            let mut fencer = Fencer::new(now, me.clone(), Duration::from_millis(100), Duration::from_secs(1), 1);
            let view = View {
                number: 1,
                members: vec![me.clone(), other.clone()],
                lives: vec![1, 1],
                dc: me.clone(),
                quorum: true,
                joined: Vec::new(),
                lost: Vec::new(),
            };
            fencer.handle(now, &cib, Event::View(view));
            let failure = Fenced {
                node: "n3".into(),
                life: None,
                action: "reboot".into(),
                by: other.to_string(),
                number,
                client: "first".into(),
                at: wall,
                state: State::Failed(String::new()),
            };
            let (from, message) = (other.clone(), FenceMessage::Report(failure).encode());
            fencer.handle(now, &cib, Event::Message { from, message });
            let [node, action, client] = ["n3", "reboot", "second"].map(str::to_owned);
            let order = Order { node, action, client };
            fencer.handle(now, &cib, Event::Request(Requester::Tool(1), order));
            let open = crate::fencing::open(fencer.history()).map(|f| &*f.client);
            assert_eq!(open.collect::<Vec<_>>(), ["second"], "{number}");
        }
    }
}
