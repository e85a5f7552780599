//! The daemon's logic as one pure state machine. It combines the message layer ([`crate::messaging`]), the resource
//! manager ([`crate::groups`]) and the client API ([`crate::api`]).
//!
//! * [`messaging`], [`groups`], [`api`]: the three parts; [`report`]: their state for display;
//! * [`transitions`]: recent events; `drbd_fencing`: when DRBD may continue without its peer;
//! * [`supervisor`]: a second state machine, which keeps the processes of the first running; [`texts`]: the files;
//! * [`ipfail`], [`checks`], [`alarms`]: the decisions of the client programs ipfail, hb_monitor and hb_notify;
//! * [`monitor_watch`]: whether hb_monitor is still working;
//! * `news`: events for clients and the transition list; `notices`: events for the rc.d scripts.
//!
//! It does no I/O. Every input is an [`Event`], and every output is an [`Action`]. The same code runs in the daemon
//! (`heartbeat::process::core`), in unit tests, and as one of several nodes in the simulator.

#![forbid(unsafe_code)]

pub mod alarms;
pub mod api;
pub mod checks;
mod drbd_fencing;
mod event;
pub mod groups;
pub mod ipfail;
pub mod messaging;
pub mod monitor_watch;
mod news;
mod notices;
mod repeats;
pub mod report;
mod settings;
pub mod supervisor;
pub mod texts;
pub mod transitions;
mod voting;

#[cfg(test)]
mod sample;
#[cfg(test)]
mod tests;

use crate::api::order::ClientEventQueue;
use crate::api::{Answer, Class, Clients, Context};
use crate::groups::lease::Found;
use crate::groups::lookout::AddressEvent;
use crate::groups::{GroupOrder, Groups, Task};
use crate::messaging::quorum::Quorum;
use crate::messaging::{Messaging, NodeStatus, PacketVerdict, Table};
use crate::report::findings::Findings;
use crate::transitions::{Kind, Transition, Transitions};
pub use event::{Action, ClientReport, EditedFile, Event};
use ha_base::ids::{ClientId, MediumId, NodeName};
use ha_base::msg::request::{self, Identity, field};
use ha_base::msg::{Message, fields};
use ha_base::quorum::Standing;
use ha_base::sorted::Set;
use ha_base::time::{Duration, Instant, Now};
use notices::Notices;
pub use settings::Settings;
use std::net::IpAddr;

/// No event needs nearly this many evaluations.
const MAX_ROUNDS: u32 = 10_000;

/// The state machine. `handle` consumes one event and returns the actions to carry out.
#[derive(Debug)]
pub struct Daemon {
    messaging: Messaging,
    groups: Groups,
    clients: Clients,
    drbd_fencing: drbd_fencing::DrbdFencing,
    /// Joins and leaves that are waiting for earlier lost messages.
    order: ClientEventQueue,
    /// The nodes whose new status has not been published to the clients.
    changed: Set<NodeName>,
    transitions: Transitions,
    programs: Vec<ClientReport>,
    monitor_watch: monitor_watch::MonitorWatch,
    outages: report::outages::Outages,
    file_faults: Vec<String>,
    open_problems: report::open::OpenProblems,
    findings: Findings,
    notices: Notices,
    /// What the resource manager has last been told by the quorum protocol.
    standing: Option<Standing>,
    lost_networks: Vec<String>,
    /// What the resource manager has last been told about the serial line.
    line_busy_until: Option<Instant>,
    /// The heartbeat count at the last lease renewal.
    heartbeats: u64,
    /// See [`Daemon::news`].
    news: u64,
    repeats: repeats::Repeats,
    /// Whether the witness was responding when the news were last counted.
    witness_responds: bool,
    out: Vec<Action>,
}

impl Daemon {
    pub fn new(now: Now, settings: Settings) -> (Self, Vec<Action>) {
        let messaging = Messaging::new(now, &settings);
        let groups = Groups::new(
            now,
            settings.me,
            &settings.cf,
            settings.haresources,
            settings.is_replacement,
            settings.groups,
        );
        let mut messaging = messaging;
        messaging.set_pinned(groups.preferred_nodes());
        let mut daemon = Self {
            messaging,
            groups,
            clients: Clients::default(),
            drbd_fencing: drbd_fencing::DrbdFencing::default(),
            order: ClientEventQueue::default(),
            changed: Set::new(),
            transitions: Transitions::default(),
            programs: Vec::new(),
            monitor_watch: monitor_watch::MonitorWatch::default(),
            outages: report::outages::Outages::default(),
            file_faults: Vec::new(),
            open_problems: report::open::OpenProblems::default(),
            findings: Findings::default(),
            notices: Notices::default(),
            standing: None,
            lost_networks: Vec::new(),
            line_busy_until: None,
            heartbeats: 0,
            news: 1,
            repeats: repeats::Repeats::default(),
            witness_responds: false,
            out: Vec::new(),
        };
        daemon.settle(now);
        let actions = std::mem::take(&mut daemon.out);
        (daemon, actions)
    }

    /// For a daemon that replaces another, sets how long its predecessor had sent no heartbeat. Call this immediately.
    pub fn was_silent(&mut self, now: Now, silent: Duration) -> Vec<Action> {
        if self.groups.was_silent(now, silent) {
            self.settle(now);
        }
        std::mem::take(&mut self.out)
    }

    /// See [`Groups::verify_idle`].
    pub fn verify_idle(&mut self) {
        self.groups.verify_idle();
    }

    pub fn idle_errors(&self) -> u64 {
        self.groups.idle_errors()
    }

    /// Describes an invariant of the groups that does not hold, for the simulator.
    pub fn broken_invariant(&self) -> Option<String> {
        self.groups.broken_invariant()
    }

    /// [`Event::Received`] without a buffer of its own.
    pub fn receive(&mut self, now: Now, medium: MediumId, bytes: &[u8]) -> Vec<Action> {
        self.receive_at(now, now.mono, medium, None, bytes)
    }

    /// The same, for a packet that arrived from `source` at `at` and is being read now.
    pub fn receive_at(
        &mut self,
        now: Now,
        at: Instant,
        medium: MediumId,
        source: Option<IpAddr>,
        bytes: &[u8],
    ) -> Vec<Action> {
        self.turn(now);
        self.messaging.receive_at(now, at, medium, source, bytes);
        self.settle(now);
        std::mem::take(&mut self.out)
    }

    /// Stands for a packet that this node would have sent to itself.
    pub fn note_own_link(&mut self, now: Instant, medium: MediumId) {
        self.messaging.note_own_link(now, medium);
    }

    /// Records the local address to which a ping node has replied.
    pub fn note_echo_destination(&mut self, medium: MediumId, to: IpAddr) {
        self.messaging.note_echo_destination(medium, self.groups.serves(to));
    }

    /// The node that sends from this address. A virtual IP identifies no node, because IPsrcaddr makes its current
    /// owner send from it.
    pub fn node_at(&self, source: IpAddr) -> Option<NodeName> {
        self.messaging.node_at(source).filter(|_| !self.groups.serves(source))
    }

    /// The verdict on the last packet received.
    pub fn verdict(&self) -> PacketVerdict {
        self.messaging.verdict()
    }

    pub fn handle(&mut self, now: Now, event: Event) -> Vec<Action> {
        self.turn(now);
        if is_news(&event) {
            self.news += 1;
        }
        match event {
            Event::Received { medium, bytes } => self.messaging.receive(now, medium, &bytes),
            Event::MediumBroken { medium, why } => {
                if self.messaging.medium_broken(medium, why.clone()) {
                    (self.messaging).forget_echoes_if(medium, |at| self.groups.has_released_since(at));
                    self.note_medium(now, medium, true, format!("is broken: {why}"));
                }
            }
            Event::MediumRestored { medium } => {
                if self.messaging.medium_restored(medium) {
                    self.note_medium(now, medium, false, "is working again".to_owned());
                }
            }
            Event::Local { message } if messaging::NODE_COMMANDS.contains(&message.kind()) => {
                self.node_command(now, &message);
            }
            Event::Local { message } if message.kind() == "meatware" && self.confirm_off(now, &message) => {}
            Event::Local { message } => {
                if let Some(message) = self.groups.local(now, message) {
                    self.messaging.send(now, message);
                }
            }
            Event::JobEnded { job, outcome } => self.groups.job_ended(now, job, &outcome),
            Event::Renewed { number, found } => self.groups.renewed(now, number, found),
            Event::Pong => self.groups.master_replied(now),
            Event::Observed { seen } => self.groups.observed(now, seen),
            Event::Request { client, who, message } => self.request(now, client, who, &message),
            Event::ClientGone { client, why } => {
                let left = self.clients.gone(client, why);
                self.answer(now, left);
            }
            Event::Load { line } => self.messaging.set_load(line),
            Event::Reload { cf, haresources, keys } => {
                self.groups.reload(now, &cf, haresources);
                if self.messaging.reconfigure(now, *cf, keys) {
                    self.out.push(Action::MediaChanged);
                }
                let text = "the new configuration is in effect";
                self.transitions.add(Transition::good(now.wall, Kind::Reload, "", text));
                self.messaging.set_pinned(self.groups.preferred_nodes());
            }
            Event::Programs { clients } => self.programs = clients,
            Event::FileFaults { faults } => self.file_faults = faults,
            Event::Edited { files, haresources } => {
                self.findings.edited = files;
                self.groups.set_edit(haresources);
            }
            Event::Inspected { inspection } => self.groups.set_inspection(inspection),
            Event::ServiceFiles { entries, number } => self.groups.set_service_files(entries, number),
            Event::Logged { rows } => self.findings.logged = rows,
            Event::Scripts { types } => self.notices.listen_to(types),
            Event::Generation { generation } => self.messaging.set_generation(now, generation),
            Event::FromWitness { bytes } => self.with_quorum(|quorum| quorum.hear_witness(now.mono, &bytes)),
            Event::Watchdog { state } => self.messaging.set_watchdog(state),
            Event::Stored { agreement } => self.messaging.agreement_stored(now.mono, agreement),
            Event::Leave => self.with_quorum(|quorum| quorum.leave(now.mono)),
            Event::Marked => self.with_quorum(|quorum| quorum.marked(now.mono)),
            Event::Stop => {
                self.with_quorum(Quorum::begin_shutdown);
                self.groups.stop(now);
            }
            Event::CaughtUp => self.groups.caught_up(now),
            Event::Timer => {
                self.messaging.timer(now);
                if self.groups.check_leases(now) {
                    self.with_quorum(|quorum| quorum.condemn(now.mono, "its master process is not responding"));
                }
            }
        }
        self.settle(now);
        std::mem::take(&mut self.out)
    }

    /// All components learn of a stall of this process before they handle the input that queued up during it.
    fn turn(&mut self, now: Now) {
        self.messaging.turn(now);
        self.lift(now);
    }

    /// Returns the actions that must immediately follow a stall. Call this after each wait, before reading anything.
    pub fn check_clock(&mut self, now: Now) -> Vec<Action> {
        self.turn(now);
        if self.must_catch_up() {
            self.settle(now);
        }
        std::mem::take(&mut self.out)
    }

    /// Returns true after a stall, until this node knows what its peers hold, and while it has abandoned addresses.
    pub fn is_withdrawn(&self) -> bool {
        self.groups.is_withdrawn() || self.groups.has_abandoned()
    }

    /// Returns true after a stall, until [`Event::CaughtUp`]. The sockets must be drained first.
    pub fn must_catch_up(&self) -> bool {
        self.groups.must_catch_up()
    }

    /// Passes message layer events to the groups, clients and scripts.
    fn lift(&mut self, now: Now) {
        while let Some(up) = self.messaging.next_event() {
            let is_news = self.repeats.is_news(&up);
            self.news += u64::from(is_news);
            self.note(now, &up);
            self.findings.note(&up);
            self.groups.up(now, &up);
            if let Some(message) = self.notices.of(&up, &self.messaging) {
                self.out.push(Action::Notice { message });
            }
            self.publish(now, up, is_news);
        }
    }

    /// Passes events up and orders down until nothing is left to do.
    fn settle(&mut self, now: Now) {
        if self.messaging.heartbeats() != self.heartbeats {
            self.heartbeats = self.messaging.heartbeats();
            let of_clients: Vec<IpAddr> = self.clients.addresses().collect();
            let record = self.messaging.quorum().map(Quorum::record).unwrap_or_default();
            self.groups.heartbeat(now, &of_clients, &record);
            self.messaging.follow_heartbeats(self.groups.renews());
            self.replace_stalled_monitor(now);
        }
        for round in 0.. {
            // The master replaces a core that ends, whereas an endless loop would use up the machine's memory.
            assert!(round < MAX_ROUNDS, "the groups do not settle");
            self.lift(now);
            self.retire_nodes(now);
            self.publish_late(now);
            self.share_standing(now);
            self.share_lost_networks(now);
            self.share_line_state(now);
            self.fence_drbd(now);
            let messaging = &self.messaging;
            let groups = &self.groups;
            let last_echo = messaging.isolated_since(now.mono, |ip| groups.serves(ip));
            let no_carrier = groups.cables().are_unplugged()
                && messaging.has_no_working_link(|name| groups.cables().is_faulty(name));
            self.groups.set_isolation(now, last_echo, no_carrier);
            let with_gaps: Vec<&NodeName> = messaging.with_gaps().collect();
            self.groups.settle(now, &|node| !with_gaps.contains(&node));
            for transition in self.groups.take_transitions() {
                self.transitions.add(transition);
            }
            let orders = self.groups.take_orders();
            if !self.share_holdings(now) && orders.is_empty() {
                break;
            }
            // Heartbeats trigger renewals and pings. A numbered message comes back as an event, which `lift` judges.
            let usual = |o: &GroupOrder| {
                matches!(
                    o,
                    GroupOrder::Do(Task::Renew { .. } | Task::Ping) | GroupOrder::SendAside(_) | GroupOrder::Send(_)
                )
            };
            self.news += u64::from(!orders.iter().all(usual));
            for order in orders {
                match order {
                    GroupOrder::Send(message) => self.messaging.send(now, message),
                    GroupOrder::SendAside(message) => self.messaging.send_aside(now, message),
                    GroupOrder::Tell(message) => self.tell_clients(now, &message),
                    GroupOrder::Do(task) => self.out.push(Action::Do(task)),
                    GroupOrder::Stopped => {
                        // The peers' newest sequence numbers let the next daemon recognize replayed packets.
                        let table = self.messaging.table();
                        self.out.push(Action::RememberNodes { table });
                        self.out.push(Action::Stopped);
                    }
                }
            }
        }
        self.take_quorum_actions(now);
        let packets = self.messaging.take_packets();
        if !self.groups.awaits_fencing() {
            self.out.extend(packets.into_iter().map(Action::from));
        }
        if let Some(above) = self.messaging.take_outdated_generation() {
            self.out.push(Action::NeedGeneration { above });
        }
        if let Some(table) = self.messaging.take_table(now.mono) {
            self.out.push(Action::RememberNodes { table });
        }
    }

    fn replace_stalled_monitor(&mut self, now: Now) {
        let keepalive = self.messaging.cf().keepalive;
        let stalled = self.monitor_watch.heartbeat(now.mono, keepalive, &self.programs);
        self.news += u64::from(self.monitor_watch.problem().is_some());
        let Some(pid) = stalled else { return };
        log::error!("hb_monitor is not responding, so the checks have stopped running; replacing it");
        // A process that is stuck in the kernel would keep the name.
        if let Some(client) = self.clients.named(monitor_watch::CLIENT) {
            let left = self.clients.gone(client, "stalled");
            self.answer(now, [Answer::Drop { client }].into_iter().chain(left));
        }
        self.out.push(Action::Do(Task::Replace { pid }));
    }

    fn share_line_state(&mut self, now: Now) {
        let busy_until = self.messaging.line_busy_until(now.mono);
        if busy_until != self.line_busy_until {
            self.line_busy_until = busy_until;
            self.groups.set_line_busy(busy_until);
        }
    }

    fn retire_nodes(&mut self, now: Now) {
        let idle = self
            .messaging
            .retiring()
            .filter(|node| self.groups.can_do_without(node));
        for node in idle.cloned().collect::<Vec<_>>() {
            self.messaging.retire(node);
            self.lift(now);
        }
    }

    /// Handles hb_addnode and similar commands. The result goes to the waiting command and to the log.
    fn node_command(&mut self, now: Now, message: &Message) {
        let (phase, info) = match self.messaging.node_command(now, message) {
            Ok(done) => {
                log::info!("{}: {done}", message.kind());
                ("done", done)
            }
            Err(why) => {
                log::warn!("{}: refused: {why}", message.kind());
                ("refused", why)
            }
        };
        if let Some(id) = message.get(field::REQID) {
            let event = Message::new("hb_phase")
                .with(field::REQID, id)
                .with(field::PHASE, phase)
                .with(fields::INFO, info);
            self.tell_clients(now, &event);
        }
    }

    fn is_for_me(&self, message: &Message) -> bool {
        message
            .get(fields::DEST)
            .is_none_or(|dest| dest.eq_ignore_ascii_case(self.messaging.me().as_str()))
    }

    fn tell_clients(&mut self, now: Now, message: &Message) {
        let answers = self.clients.publish(message);
        self.answer(now, answers);
    }

    fn request(&mut self, now: Now, client: ClientId, who: Identity, message: &Message) {
        if self.clients.named(monitor_watch::CLIENT) == Some(client) {
            self.monitor_watch.heard();
        }
        let is_report = message.get(field::REQTYPE) == Some(request::PROBLEM);
        let problems = is_report.then(|| self.clients.reported());
        let room = self.messaging.room_for_clients(now);
        let seen = self.clients.publish_as(Class::Request, message);
        let context = Context {
            me: self.messaging.me(),
            cf: self.messaging.cf(),
            nodes: self.messaging.nodes(),
            rsc_hold: groups::report::sets_word(&self.groups),
            rscstatus: groups::report::hold_word(&self.groups),
        };
        let answers = self.clients.request(now, client, who, message, &context, room);
        self.news += u64::from(problems.is_some_and(|before| before != self.clients.reported()));
        self.answer(now, seen);
        self.answer(now, answers);
        if message.get(field::CRM).is_some()
            && let Some(crm) = self.clients.crm(now.mono)
        {
            self.groups.follow_crm(&crm);
        }
        let reqtype = message.get(field::REQTYPE);
        // A client that begins to receive events has not seen any claims.
        if matches!(reqtype, Some(request::SIGNON | request::SETFILTER)) {
            self.repeats.forget();
        }
        if reqtype == Some(request::SIGNON) && message.get(fields::FROM_ID) == Some("crmd") {
            self.send_standing(now);
        }
    }

    fn answer(&mut self, now: Now, answers: impl IntoIterator<Item = Answer>) {
        for answer in answers {
            match answer {
                Answer::Reply { client, message } => self.out.push(Action::Reply { client, message }),
                Answer::Status { client } => {
                    let message = api::answers::status(&self.status(now));
                    self.out.push(Action::Reply { client, message });
                }
                Answer::Drop { client } => self.out.push(Action::DropClient { client }),
                Answer::Signal { client, pid, signal } => self.out.push(Action::Signal { client, pid, signal }),
                Answer::Keep { permanent } => self.groups.keep(&permanent),
                Answer::Hold { holdings } => self.with_quorum(|quorum| quorum.set_holdings(now.mono, holdings)),
                Answer::FenceDrbd {
                    client,
                    resource,
                    is_primary,
                } => {
                    let verdict = self.answer_handler(now, &resource, is_primary);
                    let message = api::answers::done(request::DRBD_FENCE).with(field::VERDICT, verdict.as_str());
                    self.out.push(Action::Reply { client, message });
                }
                Answer::Order { message } => drop(self.groups.local(now, message)),
                Answer::Send { client, message } => {
                    let kind = message.kind().to_owned();
                    if let (Err(why), Some(client)) = (self.messaging.send_for_client(now, message), client) {
                        log::warn!("refused client message \"{}\": {why}", kind.escape_debug());
                        let message = request::refusal(request::MESSAGE, &why).with(field::MSGTYPE, kind);
                        self.out.push(Action::Reply { client, message });
                    }
                }
            }
        }
    }

    /// How many messages named clients may submit now. It is 0 while a peer is behind with its acknowledgements.
    pub fn room_for_clients(&mut self, now: Now) -> usize {
        self.messaging.room_for_clients(now)
    }

    /// When [`Event::Timer`] is due next.
    pub fn deadline(&self) -> Instant {
        self.messaging.deadline().min(self.groups.deadline())
    }

    pub fn cf(&self) -> &ha_conf::HaCf {
        self.messaging.cf()
    }

    /// The node tables to save.
    pub fn table(&self) -> Table {
        self.messaging.table()
    }

    /// Whether this node is a full member, which may be given groups.
    pub fn is_active(&self) -> bool {
        self.messaging.status() == NodeStatus::Active
    }

    /// A counter that changes whenever the displayed state may have changed. Heartbeats do not change it.
    pub fn news(&self) -> u64 {
        self.news
    }

    /// How many heartbeats this node has sent. The watchdog is fed with each.
    pub fn heartbeats(&self) -> u64 {
        self.messaging.heartbeats()
    }
}

/// Whether the event may change the displayed state. Packets are assessed in `lift`, and timers by their actions.
fn is_news(event: &Event) -> bool {
    match event {
        Event::Received { .. } | Event::Load { .. } | Event::Timer | Event::CaughtUp => false,
        // A change of the standing is news in itself.
        Event::FromWitness { .. } | Event::Leave | Event::Marked | Event::Pong => false,
        Event::Request { .. } => false,
        // A client that has reported problems is a `respawn` client, whose exit is a change in itself.
        Event::ClientGone { .. } => false,
        Event::Renewed { found, .. } => found.iter().any(|(_, found)| *found != Found::Renewed),
        Event::Observed { seen } => !matches!(seen, AddressEvent::Connections { .. }),
        Event::MediumBroken { .. }
        | Event::MediumRestored { .. }
        | Event::Local { .. }
        | Event::JobEnded { .. }
        | Event::Reload { .. }
        | Event::Programs { .. }
        | Event::FileFaults { .. }
        | Event::Edited { .. }
        | Event::Inspected { .. }
        | Event::ServiceFiles { .. }
        | Event::Logged { .. }
        | Event::Scripts { .. }
        | Event::Generation { .. }
        | Event::Watchdog { .. }
        | Event::Stored { .. }
        | Event::Stop => true,
    }
}
