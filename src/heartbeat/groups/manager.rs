//! The state machine: its state, its events, and the evaluation of all groups after each event.

use super::batched_release::BatchedRelease;
use super::clock::Clock;
use super::contact::Contact;
use super::cut_off::IsolationPolicy;
use super::fencing::Fencing;
use super::files::Files;
use super::group::Group;
use super::handover::Moves;
use super::hb3::Failback;
use super::inheritance::Inheritance;
use super::lease::Leases;
use super::lookout::Lookout;
use super::messages::{Announced, Digests};
use super::pace::Pace;
use super::peer::Peer;
use super::quorum::QuorumState;
use super::report::Notes;
use super::scripts::ScriptQueue;
use super::set::Set;
use super::shared::SharedResources;
use super::strays::Strays;
use super::task::Task;
use ha_base::ids::NodeName;
use ha_base::msg::Message;
use ha_base::sorted::{self, Map};
use ha_base::time::{Duration, Instant, Now};
use ha_conf::{AutoFailback, HaCf, Haresources};

/// The interval at which we repeat our claims, for peers that missed a message.
pub(super) const TELL_EVERY: Duration = Duration::from_secs(2);
/// How long a released group is reserved for its target node.
pub(super) const MOVING_FOR: Duration = Duration::from_secs(10);
/// How long we keep running after `shutdone` for peers that need a retransmission, as in heartbeat 3.0.6.
const LINGER: Duration = Duration::from_secs(1);

/// An order from the resource manager to its driver. Orders are carried out in sequence.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum GroupOrder {
    Send(Message),
    /// A message without a sequence number. It is neither sent over serial lines nor retransmitted.
    SendAside(Message),
    /// A message for local clients only.
    Tell(Message),
    /// Work for the master process.
    Do(Task),
    /// The clean shutdown is complete.
    Stopped,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Phase {
    /// This node is not `active` yet.
    Waiting,
    Serving,
    /// Releasing everything.
    Stopping,
    /// Everything is released, and `shutdone` has been sent. We wait until `until`, or until all groups have an owner.
    Leaving {
        since: Instant,
        until: Instant,
    },
    Stopped,
}

/// The v1 resource manager of one node.
#[derive(Debug)]
pub struct Groups {
    pub(super) me: NodeName,
    pub(super) clock: Clock,
    pub(super) mode: AutoFailback,
    pub(super) has_crm: bool,
    /// All normal nodes in the order of ha.cf.
    pub(super) order: Vec<NodeName>,
    pub(super) deadtime: Duration,
    pub(super) initdead: Duration,
    /// In the order of haresources.
    pub(super) groups: Vec<Group>,
    /// The index of each group, by key.
    pub(super) index: Map<String, usize>,
    pub(super) peers: Map<NodeName, Peer>,
    pub(super) fencing: Fencing,
    pub(super) phase: Phase,
    pub(super) scripts: ScriptQueue,
    pub(super) moves: Moves,
    /// The groups that a clean shutdown has yet to release.
    pub(super) last_batched_release: BatchedRelease,
    /// The heartbeat 3.0.6 sets that contain no groups, and that we hold only nominally.
    pub(super) empty: Set,
    pub(super) digests: Digests,
    pub(super) files: Files,
    pub(super) shared: SharedResources,
    pub(super) told: Announced,
    pub(super) tell_at: Instant,
    pub(super) failback: Failback,
    /// What the master process has last been asked to save.
    pub(super) remembered: Inheritance,
    pub(super) orders: Vec<GroupOrder>,
    pub(super) counts: Counts,
    pub(super) notes: Notes,
    pace: Pace,
    /// If set, no evaluation is skipped, and those that unexpectedly find work are counted.
    idle_errors: Option<u64>,
    pub(super) leases: Leases,
    pub(super) lookout: Lookout,
    pub(super) isolation: IsolationPolicy,
    pub(super) contact: Contact,
    pub(super) strays: Strays,
    pub(super) quorum: QuorumState,
    /// When this node became active.
    pub(super) serving_since: Instant,
    /// This node is active, and waits for the state of its interfaces until this time at the latest.
    pub(super) serve_by: Option<Instant>,
}

/// Counters of group events on this node.
#[derive(Debug, Default)]
pub(super) struct Counts {
    pub(super) acquisitions: u64,
    pub(super) takeovers: u64,
    pub(super) releases: u64,
    pub(super) failures: u64,
    pub(super) restarts: u64,
}

impl Groups {
    pub fn new(
        now: Now,
        me: NodeName,
        cf: &HaCf,
        haresources: Haresources,
        is_replacement: bool,
        inheritance: Inheritance,
    ) -> Self {
        let mut groups = Self {
            me,
            clock: Clock::new(now),
            mode: cf.auto_failback,
            has_crm: cf.crm,
            order: cf.normal_nodes().cloned().collect(),
            deadtime: cf.deadtime,
            initdead: cf.initdead,
            groups: Vec::new(),
            index: Map::new(),
            peers: Map::new(),
            fencing: Fencing::default(),
            phase: Phase::Waiting,
            scripts: ScriptQueue {
                now,
                limit: cf.resource_timeout,
                ..ScriptQueue::default()
            },
            moves: Moves::default(),
            last_batched_release: BatchedRelease::default(),
            empty: Set::NONE,
            digests: Digests::of(&haresources),
            files: Files::default(),
            shared: SharedResources::default(),
            told: Announced::default(),
            tell_at: now.mono + TELL_EVERY,
            failback: Failback::new(is_replacement),
            remembered: Inheritance::default(),
            orders: Vec::new(),
            counts: Counts::default(),
            notes: Notes::default(),
            pace: Pace::default(),
            idle_errors: None,
            leases: Leases::default(),
            lookout: Lookout::default(),
            isolation: IsolationPolicy::default(),
            contact: Contact::default(),
            strays: Strays::default(),
            quorum: QuorumState::default(),
            serving_since: now.mono,
            serve_by: None,
        };
        groups.set_lease(cf.lease());
        groups.set_takeovers(cf);
        groups.set_peers();
        groups.set_fencing(cf);
        groups.inherit(inheritance, haresources);
        groups.file_loaded(now, None);
        groups
    }

    /// Call this after adding or removing groups.
    pub(super) fn make_index(&mut self) {
        let places = self.groups.iter().enumerate().rev();
        self.index = places.map(|(i, g)| (g.key().to_string(), i)).collect();
    }

    pub(super) fn set_time(&mut self, now: Now) {
        (self.clock, self.scripts.now) = (Clock::new(now), now);
    }

    /// Records an event that may affect the placement of groups.
    pub(super) fn touch(&mut self) {
        self.pace.touch();
    }

    /// Ends the pause between evaluations, for an isolated event that addresses are waiting for.
    pub(super) fn hurry(&mut self) {
        self.pace.hurry();
    }

    /// The nodes that haresources prefers for a group.
    pub fn preferred_nodes(&self) -> Vec<NodeName> {
        let mut nodes: Vec<NodeName> = self.groups.iter().map(|g| g.spec.node.clone()).collect();
        sorted::sort(&mut nodes);
        nodes.dedup();
        nodes
    }

    pub(super) fn set_peers(&mut self) {
        let (me, order) = (self.me.clone(), self.order.clone());
        self.peers.retain(|name, _| order.contains(name));
        for name in order.iter().filter(|n| **n != me) {
            self.peers
                .entry(name.clone())
                .or_insert_with(|| Peer::new(name.clone()));
        }
    }

    pub(super) fn set_takeovers(&mut self, cf: &HaCf) {
        self.lookout.inquiries.policy = cf.if_answered;
        self.lookout.inquiries.deadtime = cf.deadtime;
        self.isolation.configure(cf);
        self.lookout.connections.on = cf.tickle;
    }

    /// Handles SIGTERM by releasing everything. `GroupOrder::Stopped` follows.
    pub fn stop(&mut self, now: Now) {
        self.set_time(now);
        self.touch();
        match self.phase {
            Phase::Stopping | Phase::Leaving { .. } | Phase::Stopped => return,
            Phase::Waiting | Phase::Serving => {}
        }
        log::info!("node {}: stopping; releasing all groups", self.me);
        self.let_hb3_finish();
        self.end_all_moves("heartbeat is stopping");
        self.phase = Phase::Stopping;
        self.empty = Set::NONE;
        let held = self
            .groups
            .iter()
            .filter(|g| !g.is_stopped())
            .map(|g| g.key().clone())
            .collect();
        self.last_batched_release = self.line_up(held, "heartbeat is stopping".to_owned());
        self.tell(Some("shutdown"));
    }

    /// Evaluates even when idle, for the simulator. [`Self::idle_errors`] counts the evaluations that turned out to be
    /// needed.
    pub fn doubt_idle(&mut self) {
        self.idle_errors = Some(0);
    }

    pub fn idle_errors(&self) -> u64 {
        self.idle_errors.unwrap_or(0)
    }

    /// Moves every group towards its proper state. Call this after every event. `caught_up` reports whether no message
    /// from a node is known to be missing.
    pub fn settle(&mut self, now: Now, caught_up: &dyn Fn(&NodeName) -> bool) {
        self.set_time(now);
        while self.order_shared_scripts() {}
        for peer in self.peers.values_mut().filter(|p| p.has_gap == caught_up(&p.name)) {
            peer.has_gap = !peer.has_gap;
            self.pace.touch();
        }
        if now.mono < self.pace.due() {
            return self.skip_evaluation(now);
        }
        while now.mono >= self.pace.due() {
            self.pace.begin(now.mono, self.groups.len());
            self.evaluate(now);
            while self.order_shared_scripts() {
                self.evaluate(now);
            }
            self.pace.end(self.clock.next_deadline());
            if !self.orders.is_empty() || !self.scripts.orders.is_empty() {
                return self.touch();
            }
            if self.pace.is_at_rest() {
                return;
            }
        }
    }

    fn skip_evaluation(&mut self, now: Now) {
        if !self.scripts.orders.is_empty() {
            self.remember();
        }
        if let Some(errors) = self.idle_errors.filter(|_| self.pace.is_at_rest()) {
            // A lease that is due may be among them already.
            let before = (self.orders.len(), self.scripts.orders.len());
            self.evaluate(now);
            self.idle_errors = Some(errors + u64::from(before != (self.orders.len(), self.scripts.orders.len())));
        }
    }

    fn evaluate(&mut self, now: Now) {
        self.set_time(now);
        for group in &mut self.groups {
            group.timer(&mut self.scripts, &self.clock);
        }
        self.forget_in_time();
        self.forget_after_cut();
        self.check_cable();
        self.check_carriers();
        self.check_readiness();
        self.release_if_isolated();
        self.end_reservations();
        self.end_moves();
        self.serve_when_ready();
        self.stop_leftovers();
        self.obey_quorum();
        match self.phase {
            Phase::Waiting => {
                self.go_on_with_fencing();
                // An inherited group is claimed before this node is active.
                if !self.must_stay_withdrawn() {
                    self.resolve_conflicts();
                    self.serve_again();
                }
            }
            Phase::Stopped => {}
            Phase::Serving if self.must_stay_withdrawn() => {}
            Phase::Serving => {
                self.go_on_with_fencing();
                self.watch_claims();
                self.no_longer_wait_for_hb3_nodes();
                self.resolve_conflicts();
                self.serve_again();
                self.apply_file();
                self.start_groups();
                self.go_on_with_handover();
                self.go_on_with_taking();
                self.request_failback();
                self.offer_earlier_failures();
                self.begin_next_move();
                self.ask_silent_hb3_nodes();
                self.tell_connections();
                self.find_strays();
            }
            Phase::Stopping => {
                self.go_on_with_stop();
                if self.groups.iter().all(Group::is_stopped) && !self.hb3_still_releases() {
                    log::info!("All HA resources relinquished.");
                    let shutdone = self.with_claims(Message::new("shutdone").with("st", "dead"));
                    self.orders.push(GroupOrder::Send(shutdone));
                    self.hb3_will_take_all();
                    self.phase = Phase::Leaving {
                        since: now.mono,
                        until: now.mono + LINGER,
                    };
                }
            }
            Phase::Leaving { since, until } => {
                let all_found = self.groups.iter().all(|g| g.place.moving.is_none());
                let alone = !self.peers.values().any(|p| p.alive);
                if alone || (all_found && !self.has_hb3_peer()) {
                    self.phase = Phase::Stopped;
                    self.orders.push(GroupOrder::Stopped);
                } else if self.clock.has_passed(until) {
                    if self.hb3_still_takes(since, until) {
                        self.phase = Phase::Leaving {
                            since,
                            until: until + LINGER / 2,
                        };
                    } else {
                        self.phase = Phase::Stopped;
                        self.orders.push(GroupOrder::Stopped);
                    }
                }
            }
        }
        self.note_unserved();
        self.check_addresses();
        (0..self.groups.len()).for_each(|i| self.run_next_script(i));
        self.tell_if_due();
        self.note_holdings();
        self.remember();
    }

    /// When `Timer` is next due.
    pub fn deadline(&self) -> Instant {
        self.pace.due().min(self.answer_due())
    }

    pub fn take_orders(&mut self) -> Vec<GroupOrder> {
        for (job, command) in std::mem::take(&mut self.scripts.orders) {
            self.orders.push(GroupOrder::Do(Task::Run { job, command }));
        }
        let aborts = self.scripts.aborts.drain(..);
        self.orders
            .extend(aborts.map(|job| GroupOrder::Do(Task::Abort { job })));
        std::mem::take(&mut self.orders)
    }

    pub(super) fn next_tell(&self) -> Instant {
        self.clock.now() + TELL_EVERY
    }
}
