//! The decisions of crmd, as one state machine.
//!
//! The controller connects four machines: [`Membership`] (the members, the DC and the CIB), the DC's scheduler (`dc`),
//! the fencer (`fence`), and the executor of this node's operations (`local_executor`). The output of each goes into one
//! queue and is handled in order, so no machine is entered again while its output is being handled.
//!
//! * `types`: events and actions; `changes`: this node's changes to the CIB; `views`: changes of the view and the CIB
//! * `planning`: when the DC plans, and its commands; `watch`: the status changes that concern it
//! * `operations`: the input and output of the executor; `results`: history records of its results;
//!   `addresses`: the virtual IPs that it holds; `expiry`: those that have disappeared
//! * `peers`, `messages`: orders and replies between crmds
//! * `quorum`: grants and self-fencing under `witness` or `quorum on`
//! * `tools`: requests of tools; `cleanup`, `cleanup_report`: those that change histories
//! * `node_attributes`: transient attributes, which may be dampened (`attributes`) or `private`
//! * `shutdown`: the clean shutdown of this node

mod addresses;
mod attributes;
mod changes;
mod cleanup;
mod cleanup_report;
mod dc;
mod expiry;
mod fence;
mod local_executor;
mod messages;
mod node_attributes;
mod operations;
mod peers;
mod planning;
mod private;
mod quorum;
mod results;
mod shutdown;
mod tools;
mod types;
mod views;
mod watch;

pub use local_executor::LocalExecutor;
pub(crate) use shutdown::{MAX_ESCALATION, configured_escalation};
pub use types::{Action, Event, Setup, Tool, ToolRequest};

use crate::cib::Cib;
use crate::fencing::machine as fencing;
use crate::membership::{self, Membership};
use crate::protocol::Cluster;
use crate::transition::Command;
use changes::Submitter;
use ha_base::ids::NodeName;
use ha_base::msg::Message;
use ha_base::time::{Instant, Now};
use local_executor::Out;
use shutdown::Shutdown;
use std::collections::VecDeque;

/// The client name with which crmd signs on to heartbeat.
pub const NAME: &str = "crmd";

/// The output of one of the machines.
#[derive(Debug)]
enum Work {
    Membership(membership::Action),
    Fencing(fencing::Action),
    /// A command of the transition with this number.
    Transition(u64, Command),
    Executor(Out),
    /// A message from this crmd to itself.
    Message(Message),
}

#[derive(Debug)]
pub struct Controller {
    me: NodeName,
    uuid: String,
    date: fn(u64) -> String,
    membership: Membership,
    local: LocalExecutor,
    losses: expiry::Losses,
    planning: planning::Planning,
    fence: fence::Fence,
    quorum: quorum::Quorum,
    tools: tools::Waiting,
    attributes: attributes::Attributes,
    private: private::Private,
    changes: changes::Changes,
    shutdown: Shutdown,
    /// This node has agreed on the CIB with its peers. Until then, its copy may be stale.
    has_joined: bool,
    now: Now,
    last_id: u64,
    queue: VecDeque<Work>,
    out: Vec<Action>,
}

impl Controller {
    pub fn new(now: Now, setup: Setup) -> Self {
        let Setup {
            me,
            uuid,
            nodes,
            settings,
            cib,
            mark,
            seed,
            date,
        } = setup;
        let cib = membership::own_facts::of_file(&cib);
        let mut controller = Self {
            local: LocalExecutor::new(&uuid, me.as_str(), &cib),
            membership: Membership::new(&me, &uuid, nodes, settings, cib, mark, now.mono),
            losses: expiry::Losses::new(settings.deadtime),
            planning: planning::Planning::new(seed),
            fence: fence::Fence::new(now, me.clone(), &settings, seed),
            quorum: quorum::Quorum::default(),
            tools: tools::Waiting::default(),
            attributes: attributes::Attributes::default(),
            private: private::Private::default(),
            changes: changes::Changes::default(),
            shutdown: Shutdown::No,
            has_joined: false,
            me,
            uuid,
            date,
            now,
            last_id: 0,
            queue: VecDeque::new(),
            out: Vec::new(),
        };
        controller.report_history();
        controller
    }

    pub fn handle(&mut self, now: Now, event: Event) -> Vec<Action> {
        self.losses.follow_clock(self.now.mono, now.mono);
        self.now = now;
        match event {
            Event::Tick => self.tick(),
            Event::NodeHeard { node, alive } => self.feed(membership::Event::NodeHeard { node, alive }),
            Event::CrmdStarted(node) => {
                self.feed(membership::Event::ClientOf { node, there: true });
                self.repeat_requests();
            }
            Event::Message { from, message } => self.receive(from, message),
            Event::Standing(standing) => self.take_standing(standing),
            Event::Reconnected(nodes) => {
                self.quorum.protection.reconnected();
                self.feed(membership::Event::Nodes(nodes));
                self.repeat_requests();
            }
            Event::Stored { token, good: true } => self.feed(membership::Event::Stored { token }),
            Event::Stored { token, good: false } => self.feed(membership::Event::NotStored { token }),
            Event::Lrm(event) => self.lrm_event(event),
            Event::AddressLost { rsc, has_expired } => self.address_lost(&rsc, has_expired),
            Event::HadQuorum => self.feed(membership::Event::HadQuorum),
            Event::KnownDown(nodes) => self.feed(membership::Event::KnownDown(nodes)),
            Event::Probe { rsc } => self.probe_again(&rsc),
            Event::Attribute(attribute) => self.write_attribute(&self.me.to_string(), &attribute, Submitter::Internal),
            Event::Tool { tool, acl, request } => self.request(tool, acl.as_ref(), request),
            Event::ToolGone(client) => self.tools.forget(client),
            Event::Shutdown => self.begin_shutdown(),
        }
        self.drain();
        std::mem::take(&mut self.out)
    }

    /// When the next [`Event::Tick`] is due if no other event arrives.
    pub fn deadline(&self) -> Instant {
        let timers = self.membership.deadline().min(self.fence.deadline());
        let others = self.attributes.deadline().min(self.shutdown_deadline());
        timers.min(others).min(self.plan_deadline()).min(self.losses.deadline())
    }

    /// Each stage acts on the complete results of those before it.
    fn tick(&mut self) {
        let stages = [
            Self::run_timers,
            Self::follow_quorum_mode,
            Self::publish_standing,
            Self::advance_losses,
            Self::plan,
            Self::obtain_grant,
            Self::report_idle,
            Self::advance_shutdown,
        ];
        for stage in stages {
            stage(self);
            self.drain();
        }
    }

    fn run_timers(&mut self) {
        let now = self.now.mono;
        self.write_dampened();
        if now >= self.membership.deadline() {
            self.feed(membership::Event::Timer);
        }
        if now >= self.fence.machine.deadline() {
            self.feed_fencer(fencing::Event::Timer);
        }
        self.send_device_requests();
    }

    fn drain(&mut self) {
        while let Some(work) = self.queue.pop_front() {
            match work {
                Work::Membership(action) => self.membership_action(action),
                Work::Fencing(action) => self.fencing_action(action),
                Work::Transition(number, command) => self.command(number, command),
                Work::Executor(out) => self.executor_result(out),
                Work::Message(message) => self.peer_message(&self.me.clone(), &message),
            }
        }
    }

    fn feed(&mut self, event: membership::Event) {
        let actions = self.membership.handle(self.now.mono, event);
        self.queue.extend(actions.into_iter().map(Work::Membership));
    }

    fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    pub fn cib(&self) -> &Cib {
        self.membership.cib()
    }

    pub fn executor(&self) -> &LocalExecutor {
        &self.local
    }

    pub fn fencing_history(&self) -> &[crate::fencing::Fenced] {
        self.fence.machine.history()
    }

    pub fn has_joined(&self) -> bool {
        self.has_joined
    }

    /// Whether this node is in a view that accepts changes.
    pub fn is_active(&self) -> bool {
        self.membership.is_active()
    }

    pub fn cluster(&self) -> Cluster {
        let mut members: Vec<String> = self.membership.members().iter().map(ToString::to_string).collect();
        members.sort();
        let state = match (&self.planning.dc, self.is_active()) {
            (_, false) if members.is_empty() => "S_STARTING",
            (_, false) => "S_INTEGRATION",
            (Some(dc), true) => dc.state(),
            (None, true) => "S_NOT_DC",
        };
        Cluster {
            node: self.me.to_string(),
            uuid: self.uuid.clone(),
            dc: self.membership.dc().map(ToString::to_string),
            quorum: (self.quorum.protection.standing()).map_or(self.membership.has_quorum(), |s| s.has_lease),
            members,
            state: state.to_owned(),
            version: self.cib().version(),
        }
    }
}
