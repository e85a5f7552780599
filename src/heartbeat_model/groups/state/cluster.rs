//! The cluster as this node knows it: its groups, its peers and the time. Every part of the resource manager works on
//! this, and keeps the rest of its state to itself.

use super::common_settings::CommonSettings;
use super::devices::Devices;
use super::disks::Disks;
use super::families::{self, Family};
use super::group::Group;
use super::hb3::Ability;
use super::inspection::Inspection;
use super::marks::{Marks, Replica};
use super::master::Master;
use super::pace::Pace;
use super::peer::{ClaimState, Peer};
use super::peer_file::Version;
use super::service_files;
use super::set::Set;
use super::task::Task;
use crate::groups::execution::clock::Clock;
use crate::groups::execution::scripts::ScriptQueue;
use crate::groups::execution::sequencer::graph::Graph;
use crate::messaging::ASKS_FOR;
use crate::transitions::{Kind, Transition};
use ha_base::ids::{NodeName, ResourceName};
use ha_base::msg::Message;
use ha_base::quorum::Standing;
use ha_base::sorted::{self, Map};
use ha_base::time::{Duration, Instant, Now};
use ha_conf::haresources::{self, LineRules};
use ha_conf::{AutoFailback, HaCf};
use std::sync::Arc;

/// The interval at which we repeat our claims, for peers that missed a message.
pub(crate) const TELL_EVERY: Duration = Duration::from_secs(2);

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
pub(crate) enum Phase {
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

#[derive(Debug)]
pub(crate) struct Cluster {
    pub me: NodeName,
    pub clock: Clock,
    pub pace: Pace,
    pub has_crm: bool,
    pub mode: AutoFailback,
    pub deadtime: Duration,
    pub deadping: Duration,
    initdead: Duration,
    pub phase: Phase,
    /// When this node became active.
    pub serving_since: Instant,
    /// `None` unless the quorum protocol is in force.
    pub standing: Option<Standing>,
    pub master: Master,
    pub marks: Replica,
    /// See [`crate::groups::ownership::stored_pauses`]. It is `None` once that text has been used.
    pub stored_pauses: Option<String>,
    /// [`crate::groups::ownership::maintenance::apply`] derives this from the marks.
    pub is_in_standby: bool,
    /// This node is about to reset itself for a failed stop, without the quorum protocol.
    pub is_resetting: bool,
    /// The number of split brains that this process has learnt of.
    pub split_brains: u64,
    pub settings: CommonSettings,
    pub inspection: Arc<Inspection>,
    /// See [`crate::report::shared`].
    pub problems_field: Arc<str>,
    pub service_files: service_files::Tree,
    /// The part of them that is sent with the claims.
    pub service_files_field: Arc<str>,
    pub disks: Disks,
    /// All normal nodes in the order of ha.cf.
    pub order: Vec<NodeName>,
    pub peers: Map<NodeName, Peer>,
    /// In the order of haresources.
    pub groups: Vec<Group>,
    pub line_rules: LineRules,
    /// See [`super::group::Position`].
    pub has_old_order: bool,
    /// Every listed group is in one of these.
    pub families: Vec<Family>,
    pub graph: Graph,
    /// The haresources that lists them.
    pub file: Version,
    pub devices: Devices,
    /// The index of each group, by key.
    index: Map<String, usize>,
    /// The index of each listed group, by [`haresources::line_identities`].
    identities: Map<String, usize>,
    /// The sets that contain no groups, and that we hold only nominally.
    pub empty: Set,
    /// When our claims are next sent.
    pub tell_at: Instant,
    /// That message prompts the nodes that have not reported or are being probed.
    pub asks: bool,
    pub scripts: ScriptQueue,
    pub orders: Vec<GroupOrder>,
    /// Recent events, kept until they have been added to the status.
    notes: Vec<Transition>,
}

impl Cluster {
    pub fn new(now: Now, me: NodeName, cf: &HaCf) -> Self {
        let mut cluster = Self {
            me,
            clock: Clock::new(now),
            pace: Pace::default(),
            has_crm: cf.crm,
            mode: cf.auto_failback,
            deadtime: cf.deadtime,
            deadping: cf.deadping,
            initdead: cf.initdead,
            phase: Phase::Waiting,
            serving_since: now.mono,
            standing: None,
            master: Master::default(),
            marks: Replica::of(Marks::default()),
            stored_pauses: None,
            is_in_standby: false,
            is_resetting: false,
            split_brains: 0,
            settings: CommonSettings::default(),
            inspection: Arc::default(),
            problems_field: Arc::default(),
            service_files: Default::default(),
            service_files_field: Arc::default(),
            disks: Disks::default(),
            order: Vec::new(),
            peers: Map::new(),
            groups: Vec::new(),
            line_rules: cf.line_rules(),
            has_old_order: false,
            families: Vec::new(),
            graph: Graph::default(),
            file: Version::default(),
            devices: Devices::default(),
            identities: Map::new(),
            index: Map::new(),
            empty: Set::NONE,
            tell_at: now.mono + TELL_EVERY,
            asks: false,
            scripts: ScriptQueue::default(),
            orders: Vec::new(),
            notes: Vec::new(),
        };
        cluster.set_time(now);
        cluster.configure(cf);
        cluster
    }

    pub fn configure(&mut self, cf: &HaCf) {
        (self.mode, self.deadtime, self.initdead) = (cf.auto_failback, cf.deadtime, cf.initdead);
        if self.line_rules.are_independent != cf.independent_groups {
            // The peers place the lines by the old rule until they learn of this.
            self.ask_again(|peer| peer.can(Ability::SendClaims));
        }
        self.line_rules = cf.line_rules();
        self.deadping = cf.deadping;
        self.settings.configure(cf);
        self.scripts.limit = cf.resource_timeout;
        // Only the message layer removes a node.
        let unlisted = self.order.iter().filter(|node| !cf.normal_nodes().any(|n| n == *node));
        self.order = cf.normal_nodes().chain(unlisted).cloned().collect();
        self.set_peers();
    }

    pub fn set_peers(&mut self) {
        let (me, order) = (self.me.clone(), self.order.clone());
        self.peers.retain(|name, _| order.contains(name));
        for name in order.iter().filter(|n| **n != me) {
            self.peers
                .entry(name.clone())
                .or_insert_with(|| Peer::new(name.clone()));
        }
    }

    pub fn set_standing(&mut self, standing: Option<Standing>) {
        self.standing = standing;
        self.scripts.needs_grants = self.standing.is_some();
        for peer in self.peers.values_mut() {
            let is_able = |s: &Standing| s.peer(peer.name.as_str()).is_some_and(|p| p.is_ready && !p.is_fenced);
            peer.is_barred = !self.standing.as_ref().is_none_or(is_able);
        }
    }

    pub fn set_time(&mut self, now: Now) {
        (self.clock, self.scripts.now) = (Clock::new(now), now);
    }

    /// Records an event that may affect the placement of groups.
    pub fn touch(&mut self) {
        self.pace.touch();
    }

    /// Ends the pause between evaluations, for an isolated event that addresses are waiting for.
    pub fn hurry(&mut self) {
        self.pace.hurry();
    }

    pub fn group_index(&self, key: Option<&str>) -> Option<usize> {
        self.index.get(key?).copied()
    }

    /// The listed group that another node may call by this name.
    pub fn listed_as(&self, name: &str) -> Option<usize> {
        let exact = self.index.get(name).filter(|i| !self.groups[**i].removed);
        let by_identity = || self.identities.get(&haresources::resource(name).ok()?.identity());
        exact.or_else(by_identity).copied()
    }

    pub fn group(&self, key: &ResourceName) -> Option<&Group> {
        self.groups.get(self.group_index(Some(key.as_str()))?)
    }

    /// Whether the group prefers this node, and so belongs to its set `local`.
    pub fn is_local(&self, group: &Group) -> bool {
        group.spec.node == self.me
    }

    /// The group that has this address up.
    pub fn group_with(&self, address: &str) -> Option<usize> {
        self.groups.iter().position(|g| g.addresses_set().any(|a| a == address))
    }

    pub fn keys_held(&self, which: impl Fn(&Group) -> bool) -> Vec<ResourceName> {
        self.groups
            .iter()
            .filter(|g| g.is_wanted_here() && !g.removed && which(g))
            .map(|g| g.key().clone())
            .collect()
    }

    /// The nodes that haresources prefers for a group.
    pub fn preferred_nodes(&self) -> Vec<NodeName> {
        let mut nodes: Vec<NodeName> = self.groups.iter().map(|g| g.spec.node.clone()).collect();
        sorted::sort(&mut nodes);
        nodes.dedup();
        nodes
    }

    /// Call this after adding or removing groups.
    pub fn make_index(&mut self) {
        let places = self.groups.iter().enumerate().rev();
        self.index = places.map(|(i, g)| (g.key().to_string(), i)).collect();
        let listed = self.groups.iter().filter(|g| !g.removed).map(|g| &g.spec);
        self.identities = haresources::line_identities(listed).into_iter().zip(0..).collect();
        families::find_families(self);
    }

    /// Removed groups are at the end of the list, so the listed ones keep their order. A reload can remove a thousand
    /// groups, and rebuilding the index for each of them would delay the heartbeat.
    pub fn forget_removed_group(&mut self, i: usize) {
        let gone = self.groups.swap_remove(i);
        self.graph.swap_remove_line(i);
        self.index.remove(gone.key().as_str());
        if let Some(moved) = self.groups.get(i) {
            self.index.insert(moved.key().to_string(), i);
        }
    }

    pub fn has_live_peer(&self) -> bool {
        self.peers.values().any(|p| p.alive)
    }

    /// Whether every live peer has the ability.
    pub fn all_can(&self, ability: Ability) -> bool {
        self.peers.values().all(|p| !p.alive || p.can(ability))
    }

    /// Whether every peer that may be given groups has the ability.
    pub fn takers_can(&self, ability: Ability) -> bool {
        self.peers.values().all(|p| !p.can_serve() || p.can(ability))
    }

    /// Whether the peer ever reports its groups. In legacy mode, only claims do that. Heartbeat 3.0.6 sends none, but it
    /// supports only two nodes, so in a larger cluster a peer's first claims are awaited too.
    pub fn expects_report(&self, peer: &Peer) -> bool {
        self.mode != AutoFailback::Legacy || peer.can(Ability::SendClaims) || self.order.len() > 2
    }

    /// Whether we know what the peer holds, and would learn that it has taken a group.
    pub fn is_informed_by(&self, peer: &Peer) -> bool {
        peer.has_reported && self.expects_report(peer)
    }

    /// Whether the end of a move is acknowledged, and a changed set is reported at once, as heartbeat 3.0.6 does. With
    /// more than two nodes that would be quadratic, and the claims carry the same information.
    pub fn announces_sets(&self) -> bool {
        self.order.len() <= 2 || !self.all_can(Ability::SendClaims)
    }

    /// Whether the node has reported its groups, or has had time to. Even a node that is not active yet may hold groups,
    /// because it can have inherited them.
    pub fn is_known(&self, peer: &Peer) -> bool {
        peer.has_reported || self.clock.has_passed(peer.silent_since + self.tells_within())
    }

    /// The time within which a node has either reported its groups or been declared dead. It may have been cut
    /// off just before it would have reported.
    fn tells_within(&self) -> Duration {
        self.patience().max(TELL_EVERY + self.deadtime)
    }

    /// How long a node is given to report its groups.
    pub fn patience(&self) -> Duration {
        self.deadtime.max(TELL_EVERY * 2)
    }

    /// Whether the node is a candidate for unowned groups. A starting node is waited for until it has either become
    /// active or been declared dead. If it were skipped earlier, it might start the same groups.
    pub fn will_serve(&self, peer: &Peer) -> bool {
        let joins_by = peer.silent_since + self.initdead.max(self.deadtime) + ASKS_FOR + self.deadtime;
        let is_joining = peer.alive && !peer.active && !peer.leaving && !peer.is_in_standby;
        peer.can_serve() || (is_joining && !self.clock.has_passed(joins_by))
    }

    /// The peer that has released the group for this node.
    pub fn giver_of(&self, group: &Group) -> Option<&NodeName> {
        let gives = |p: &&Peer| p.alive && p.claims.get(group.key()).is_some_and(|c| c.is_for(&self.me));
        self.peers.values().find(gives).map(|p| &p.name)
    }

    /// Forgets that a peer has released group `i` for this node, which would otherwise accept it again at once.
    pub fn decline_handover(&mut self, i: usize) {
        let key = self.groups[i].key();
        for peer in self.peers.values_mut() {
            if peer.claims.get(key).is_some_and(|claim| claim.is_for(&self.me)) {
                peer.claims.remove(key);
            }
        }
    }

    /// Asks these nodes to report their groups again, and waits until they do.
    pub fn ask_again(&mut self, whom: impl Fn(&Peer) -> bool) {
        let now = self.clock.now();
        for peer in self.peers.values_mut().filter(|p| p.alive && whom(p)) {
            peer.has_reported = false;
            peer.silent_since = now;
            self.asks = true;
        }
        self.tell_at = now;
    }

    /// A node has joined or left, so every group that has failed gets an immediate attempt.
    pub fn end_pauses(&mut self) {
        let now = self.clock.now();
        self.groups.iter_mut().for_each(|group| group.failures.end_pause(now));
    }

    /// Waits until the nodes where a group failed have reported their groups again. They may also have cleared that
    /// failure, and be starting the group right now.
    pub fn ask_whether_forgotten(&mut self) {
        self.ask_again(|p| p.can(Ability::SendClaims) && p.claims.values().any(|c| c.state == ClaimState::Failed));
    }

    /// Asks a node to repeat its claims now. Until it does, further calls send nothing.
    pub fn probe(&mut self, node: &NodeName) {
        if let Some(peer) = self.peers.get_mut(node).filter(|p| !p.is_probed) {
            peer.is_probed = true;
            self.asks = true;
            self.tell_at = self.clock.now();
        }
    }

    /// Logs that the groups of a dead node are free.
    pub fn acquiring_from(&mut self, node: &NodeName) {
        if self.peers.get(node).is_some_and(|p| p.leaving) {
            log::info!("Dead node {node} gave up resources.");
        } else if self.phase == Phase::Serving {
            log::info!("Resources being acquired from {node}.");
            self.empty.foreign = true;
        }
    }

    /// Whether an unreachable peer is asking the witness for its vote.
    pub fn has_rival(&self) -> bool {
        self.standing.as_ref().is_some_and(|s| s.has_rival) && !self.has_live_peer()
    }

    pub fn is_self_fencing(&self) -> bool {
        self.standing.as_ref().is_some_and(|s| s.is_self_fencing)
    }

    /// The time after which this node is reset while it is self-fencing, if it can be reset.
    pub fn stop_within(&self) -> Option<Duration> {
        let millis = self.standing.as_ref()?.stop_within_ms;
        if millis == 0 {
            None
        } else {
            Some(Duration::from_millis(millis))
        }
    }

    pub fn has_self_fenced(&self, node: &NodeName) -> bool {
        self.standing
            .as_ref()
            .is_some_and(|s| s.has_lease && s.is_fenced(node.as_str()))
    }

    pub fn task(&mut self, task: Task) {
        self.orders.push(GroupOrder::Do(task));
    }

    pub fn send(&mut self, message: Message) {
        self.orders.push(GroupOrder::Send(message));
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

    pub fn note(&mut self, bad: bool, kind: Kind, subject: &impl ToString, text: String) {
        let transition = Transition::good(self.clock.wall(), kind, subject.to_string(), text);
        let here = kind == Kind::Group && !bad;
        let runs = self
            .group_index(Some(&transition.subject))
            .is_some_and(|i| self.groups[i].is_running());
        let owner = (here && runs).then(|| self.me.clone());
        self.add_note(Transition {
            bad,
            owner,
            ..transition
        });
    }

    pub fn note_owner(&mut self, key: &ResourceName, node: &NodeName) {
        let transition = Transition::good(self.clock.wall(), Kind::Group, key, format!("is running on {node}"));
        let owner = Some(node.clone());
        self.add_note(Transition { owner, ..transition });
    }

    fn add_note(&mut self, transition: Transition) {
        if let (Some(owner), Some(i)) = (&transition.owner, self.group_index(Some(&transition.subject))) {
            self.groups[i].place.noted_owner = Some(owner.clone());
        }
        self.notes.push(transition);
    }

    pub fn take_transitions(&mut self) -> Vec<Transition> {
        std::mem::take(&mut self.notes)
    }
}
