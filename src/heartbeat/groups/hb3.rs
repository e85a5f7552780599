//! Interoperation with heartbeat 3.0.6 peers: their messages, what they mean, and the workarounds that they need.
//!
//! 3.0.6 has no claims. It reports which of its two sets it holds, `local` (the groups that prefer it) and `foreign`.
//! It does so when its work *begins*, except as the taker of a move, when it reports only after its last script. It
//! takes only whole sets, and silently ignores requests while it is not stable.
//!
//! A node is assumed to run 3.0.6 until it sends claims. Other files also make exceptions for it, where they call
//! [`Peer::is_hb3`].

use super::cluster::{GroupOrder, Phase};
use super::group::Group;
use super::manager::Groups;
use super::peer::{Claim, ClaimState, Hears, Peer, Speaks};
use super::set::Set;
use ha_base::ids::{Generation, NodeName, ResourceName, Seq};
use ha_base::msg::{Message, fields};
use ha_base::problem::IN_STATE;
use ha_base::time::{Duration, Instant};
use ha_conf::AutoFailback;

/// A 3.0.6 node that has been stable for this long without taking an unowned group will never take it.
const TAKES_WITHIN: Duration = Duration::from_secs(3);
/// A 3.0.6 node that has been stable for this long without failing back to a newly started node has missed the
/// failback.
const GIVES_WITHIN: Duration = Duration::from_secs(5);
/// A 3.0.6 node that returns after a partition releases everything after 2 s, or later if its scripts are running then.
const GIVES_UP_WITHIN: Duration = Duration::from_secs(6);
/// How long this node delays its exit for a 3.0.6 node that is still taking over. That node never returns groups that
/// it takes from a node that restarts in the meantime. Two 3.0.6 nodes never hit this, because their shutdown takes 3
/// s.
const TAKES_ALL_WITHIN: Duration = Duration::from_secs(6);
/// How long a shutdown waits for a 3.0.6 node that is releasing groups for us. If it learns of our exit in the
/// meantime, it takes over the groups that it is stopping and claims them permanently.
const RELEASES_WITHIN: Duration = Duration::from_secs(20);
/// A 3.0.6 node that has not reported the end of its initial acquisition after this long is no longer waited for.
/// After a reload, it never reports that.
const ACQUIRES_WITHIN: Duration = Duration::from_secs(20);
/// A 3.0.6 node that cancels this many failbacks is stuck in an earlier move, for an hour.
const FAILBACKS: u32 = 3;

/// The state that a heartbeat 3.0.6 node has reported.
#[derive(Debug, Default)]
pub struct Hb3 {
    /// The sets that it holds, from its own point of view.
    set: Set,
    /// The sets that we have released for it, and that it has not reported yet. It is starting their groups.
    given: Set,
    /// When `set` or its stability last changed.
    calm_since: Instant,
    /// The node has returned after a partition, and until this time it may release everything and restart, regardless
    /// of ownership. If it has not done so by then, it never lost our heartbeats.
    gives_up: Option<Instant>,
    /// The node has finished taking over everything.
    has_all: bool,
    /// The sequence number of the message that reported this. That message adds `foreign`, and says nothing about
    /// `local`.
    took_over: (Generation, Seq),
    /// When it was last asked what it holds.
    asked_at: Instant,
    /// Our shutdown waits for its `done` until this time.
    releases_until: Instant,
    /// The node has sent `starting`, and has not been stable since.
    is_starting: bool,
    /// Until this time, a child process may be acquiring the groups that prefer the node. Its final report replaces
    /// the node's record of what it holds, so a move that ends at the same moment is forgotten while its groups run.
    acquires_until: Instant,
}

impl Peer {
    /// Whether the peer runs heartbeat 3.0.6, as far as is known.
    pub fn is_hb3(&self) -> bool {
        matches!(self.speaks, Speaks::Hb3(_))
    }

    fn hb3(&self) -> Option<&Hb3> {
        match &self.speaks {
            Speaks::Hb3(hb3) => Some(hb3),
            Speaks::Claims => None,
        }
    }

    fn hb3_mut(&mut self) -> Option<&mut Hb3> {
        match &mut self.speaks {
            Speaks::Hb3(hb3) => Some(hb3),
            Speaks::Claims => None,
        }
    }

    /// The peer has restarted, possibly with a different implementation.
    pub fn forget_program(&mut self) {
        (self.hears, self.incomplete) = (Hears::Us, false);
        self.leased_at.clear();
        match &mut self.speaks {
            Speaks::Hb3(hb3) => (hb3.gives_up, hb3.given) = (None, Set::NONE),
            Speaks::Claims => self.speaks = Speaks::default(),
        }
    }

    /// Handles `starting`. The peer will report what it holds once it receives our heartbeats.
    pub fn hb3_starts(&mut self, now: Instant) {
        let Some(hb3) = self.hb3_mut() else { return };
        (hb3.gives_up, hb3.calm_since) = (None, now);
        (hb3.is_starting, hb3.acquires_until) = (true, Instant::default());
        (self.has_reported, self.silent_since) = (false, now);
    }

    /// Handles `shutdone`. The peer has released everything.
    pub fn hb3_left(&mut self) {
        if self.is_hb3() {
            self.hb3_has_nothing();
            self.forget_claims();
            self.has_reported = true;
        }
    }

    pub fn hb3_has_nothing(&mut self) {
        if let Some(hb3) = self.hb3_mut() {
            (hb3.set, hb3.given, hb3.gives_up) = (Set::NONE, Set::NONE, None);
        }
    }

    /// The peer has also seen us return, so it will release everything.
    pub fn hb3_returned(&mut self, now: Instant) {
        if let Some(hb3) = self.hb3_mut() {
            hb3.gives_up = Some(now + GIVES_UP_WITHIN);
        }
    }

    /// The peer is dead, so it will not release anything.
    pub fn hb3_died(&mut self) {
        if let Some(hb3) = self.hb3_mut() {
            hb3.gives_up = None;
        }
    }

    /// Handles the `done` of a move.
    pub fn hb3_is_done(&mut self) {
        if let Some(hb3) = self.hb3_mut() {
            hb3.releases_until = Instant::default();
        }
    }

    /// The set that we have released for the peer and that it has not reported yet, as seen from this node.
    pub fn unreported(&self) -> Option<Set> {
        self.hb3().map(|c| c.given.mirrored()).filter(|set| *set != Set::NONE)
    }

    /// Whether the peer has reported holding any set.
    pub fn may_hold_a_set(&self) -> bool {
        self.hb3().is_some_and(|c| c.set != Set::NONE)
    }

    /// Whether the peer is about to release everything.
    pub fn gives_up(&self) -> bool {
        self.hb3().is_some_and(|c| c.gives_up.is_some())
    }
}

/// With `auto_failback on`, the groups that prefer this node are requested once after startup, and again after each
/// conflict.
#[derive(Debug)]
pub(super) struct Failback {
    /// All groups have been requested, or arrived without a request.
    over: bool,
    called_off: u32,
}

impl Failback {
    pub fn new(over: bool) -> Self {
        Self { over, called_off: 0 }
    }

    /// 3.0.6 attempts a failback only once, so request it again.
    pub fn was_called_off(&mut self) {
        self.called_off += 1;
        self.over &= self.called_off >= FAILBACKS;
    }
}

impl Groups {
    /// Handles `resource`. Returns false if the message must be ignored.
    pub(super) fn hb3_tells(&mut self, from: &NodeName, number: (Generation, Seq), message: &Message) -> bool {
        let now = self.cluster.clock.now();
        let info = message.get(fields::INFO);
        // A giver begins only once, so this holds even if the message is late.
        self.moves.giver_says(from, number, info == Some("standby"));
        let Some(peer) = self.cluster.peers.get_mut(from) else {
            return false;
        };
        if let Some(hb3) = peer.hb3_mut().filter(|_| info == Some("req_our_resources()")) {
            (hb3.is_starting, hb3.acquires_until) = (false, Instant::default());
        }
        // A retransmitted message describes a past state.
        if number <= peer.newest {
            return false;
        }
        let took_over = info == Some("mach_down");
        if !took_over {
            peer.newest = number;
        }
        let was_stable = peer.stable;
        if let Some(stable) = message.get(fields::ISSTABLE) {
            peer.stable = stable == "1";
        }
        let Some(set) = message.get(fields::RSC_HOLD).and_then(Set::parse) else {
            return false;
        };
        let stable = peer.stable;
        let Some(hb3) = peer.hb3_mut() else {
            return false;
        };
        let had = hb3.set;
        hb3.set = match message.get(fields::RTYPE) {
            Some("full") => set,
            _ if set == Set::NONE => Set::NONE,
            _ => had.with(set),
        };
        if took_over {
            (hb3.has_all, hb3.took_over) = (true, number.max(hb3.took_over));
        }
        hb3.set.foreign |= number < hb3.took_over;
        hb3.given = hb3.given.without(hb3.set);
        if stable && std::mem::take(&mut hb3.is_starting) && hb3.set.local {
            hb3.acquires_until = now + ACQUIRES_WITHIN;
        }
        if stable != was_stable || hb3.set != had {
            hb3.calm_since = now;
        }
        peer.has_reported = true;
        peer.leaving = info == Some("shutdown");
        self.claims_of_hb3(from);
        true
    }

    /// A 3.0.6 node claims every group in the sets that it holds or has been given. It keeps the groups that it is
    /// releasing until it sends `done` or `shutdone`, or is stable after the move has ended. During the move, it also
    /// calls itself stable if it answers one of our reports.
    fn claims_of_hb3(&mut self, from: &NodeName) {
        let stamp = self.cluster.clock.wall().0;
        let is_giving = self.moves.giver_at_work() == Some(from);
        let Some(peer) = self.cluster.peers.get_mut(from) else {
            return;
        };
        let Some((set, given)) = peer.hb3().map(|c| (c.set, c.given)) else {
            return;
        };
        peer.claims_text = None;
        for group in &self.cluster.groups {
            let key = group.key();
            let is_local = group.spec.node == *from;
            if set.with(given).holds(is_local) {
                let state = match set.holds(is_local) {
                    true => ClaimState::Running,
                    false => ClaimState::Starting,
                };
                let stamp = peer.claims.get(key).map_or(stamp, |claim| claim.stamp);
                peer.claims.insert(key.clone(), Claim { state, stamp });
            } else if peer.stable && !is_giving {
                peer.claims.remove(key);
            } else if let Some(claim) = peer.claims.get_mut(key) {
                claim.state = ClaimState::Stopping;
            }
        }
    }

    /// Asks silent 3.0.6 nodes what they hold. A node that started while isolated from us reported that before we could
    /// receive it, and repeats it only to a node that becomes stable, so we announce that we are stable.
    pub(super) fn ask_silent_hb3_nodes(&mut self) {
        let now = self.cluster.clock.now();
        let patience = self.cluster.patience();
        let mut silent = false;
        for peer in self
            .cluster
            .peers
            .values_mut()
            .filter(|p| p.alive && p.active && !p.has_reported)
        {
            let since = peer.silent_since;
            let Some(hb3) = peer.hb3_mut() else { continue };
            if self.cluster.clock.has_passed(since.max(hb3.asked_at) + patience) {
                hb3.asked_at = now;
                silent = true;
            }
        }
        if !silent || self.cluster.mode == AutoFailback::Legacy {
            return;
        }
        self.announcer().say_stable(false);
        // Our scripts may hang for a long time, while both nodes run the other groups.
        if !self.moves.is_under_way() {
            self.announcer().say_stable(true);
        }
    }

    /// Whether the peer would silently ignore a request, because it is not stable or does not know that we are, or
    /// would forget the result.
    pub(super) fn hb3_is_in_flux(&self) -> bool {
        let mut able = self.cluster.peers.values().filter(|p| p.can_serve() && p.is_hb3());
        let is_unstable = able.any(|p| p.has_reported && !(p.stable && self.announced.is_stable()));
        (self.cluster.mode != AutoFailback::Legacy && is_unstable) || self.hb3_is_acquiring()
    }

    /// Whether the peer may still start the groups that prefer it, even if it gives them up now.
    pub(super) fn hb3_is_acquiring(&self) -> bool {
        let able = self.cluster.peers.values().filter(|p| p.can_serve() && p.has_reported);
        let acquires = |hb3: &Hb3| !self.cluster.clock.has_passed(hb3.acquires_until);
        self.cluster.mode != AutoFailback::Legacy && able.filter_map(Peer::hb3).any(acquires)
    }

    /// Whether the peer has been stable for so long that it will not take an unowned group.
    pub(super) fn leaves_orphans(&self, peer: &Peer) -> bool {
        let idle = |c: &Hb3| self.cluster.clock.has_passed(c.calm_since + TAKES_WITHIN);
        self.cluster.mode != AutoFailback::Legacy && peer.has_reported && peer.stable && peer.hb3().is_some_and(idle)
    }

    /// Called when our shutdown begins, possibly after we have told the peer to release groups.
    pub(super) fn let_hb3_finish(&mut self) {
        let giver = self
            .moves
            .giver_at_work()
            .and_then(|name| self.cluster.peers.get_mut(name));
        if let Some(hb3) = giver.and_then(Peer::hb3_mut) {
            hb3.releases_until = self.cluster.clock.now() + RELEASES_WITHIN;
        }
    }

    pub(super) fn hb3_still_releases(&self) -> bool {
        let mut hb3_nodes = self
            .cluster
            .peers
            .values()
            .filter(|p| p.can_serve())
            .filter_map(Peer::hb3);
        hb3_nodes.any(|hb3| !self.cluster.clock.has_passed(hb3.releases_until))
    }

    /// We are shutting down, so the peer is about to take over everything.
    pub(super) fn hb3_will_take_all(&mut self) {
        for hb3 in self.cluster.peers.values_mut().filter_map(Peer::hb3_mut) {
            hb3.has_all = false;
        }
    }

    /// Whether the peer is still taking over, and the wait that began at `since` has not timed out.
    pub(super) fn hb3_still_takes(&self, since: Instant, until: Instant) -> bool {
        let takes = |p: &Peer| p.can_serve() && p.has_reported && p.hb3().is_some_and(|c| !c.has_all);
        self.cluster.mode != AutoFailback::Legacy
            && until < since + TAKES_ALL_WITHIN
            && self.cluster.peers.values().any(takes)
    }

    /// If only the peer's packets were lost, it has not noticed a partition, and keeps its groups.
    pub(super) fn no_longer_wait_for_hb3_nodes(&mut self) {
        for peer in self.cluster.peers.values_mut().filter(|p| p.stable) {
            let Some(hb3) = peer.hb3_mut() else { continue };
            if hb3.gives_up.is_some_and(|at| self.cluster.clock.has_passed(at)) {
                hb3.gives_up = None;
                log::warn!(
                    "node {} kept receiving this node's heartbeats during a one-way outage, so it keeps its resources",
                    peer.name
                );
            }
        }
    }

    /// In legacy mode, 3.0.6 takes the groups that prefer it as soon as it is active. It requests them first only if it
    /// already knows that we are active. We request the groups that prefer us, because it may have started alone.
    pub(super) fn let_legacy_have_its_own(&mut self, node: &NodeName) {
        for group in self.cluster.groups.iter().filter(|g| g.spec.node == self.cluster.me) {
            let ask = Message::new("ip-request").with(fields::IPADDR, group.key().as_str());
            self.cluster.orders.push(GroupOrder::Send(ask));
        }
        for group in self
            .cluster
            .groups
            .iter_mut()
            .filter(|g| g.spec.node == *node && g.is_wanted_here())
        {
            group.release(
                &mut self.cluster.scripts,
                &format!("node {node} is reclaiming its groups in legacy mode"),
            );
        }
    }

    /// The set that contains group `i`, as seen from this node, and this node's groups in that set. 3.0.6 takes only
    /// whole sets.
    pub(super) fn whole_set(&self, i: usize) -> (Set, Vec<ResourceName>) {
        let set = match self.cluster.groups[i].spec.node == self.cluster.me {
            true => Set::LOCAL,
            false => Set::FOREIGN,
        };
        (
            set,
            self.cluster.keys_held(|g| set.holds(g.spec.node == self.cluster.me)),
        )
    }

    /// Handles a failed start of group `i`. A peer running this implementation notices and tries the group itself.
    /// 3.0.6 is given the whole set, as its own scripts do after a 30 s delay. The set can come back in the same way.
    pub(super) fn failed_with_hb3_peer(&mut self, i: usize) {
        let able = |p: &&Peer| p.can_serve() && p.is_hb3() && p.has_reported;
        let to = self.cluster.peers.values().find(able).map(|p| p.name.clone());
        self.cluster.groups[i].place.is_unoffered = to.is_none();
        let Some(to) = to else { return };
        if self.cluster.phase != Phase::Serving || self.cluster.mode == AutoFailback::Legacy {
            return;
        }
        let failed = self.cluster.groups[i].key().clone();
        let (set, mut keys) = self.whole_set(i);
        log::info!(
            "group {failed}: asking node {to} (heartbeat 3.0.6) to take our {} resources",
            set.as_str()
        );
        keys.push(failed);
        self.request(set, keys, Some(to), None, "it cannot be started here");
    }

    /// Handles the starts that failed before the 3.0.6 peer had reported its groups.
    pub(super) fn offer_earlier_failures(&mut self) {
        for i in 0..self.cluster.groups.len() {
            let group = &mut self.cluster.groups[i];
            if std::mem::take(&mut group.place.is_unoffered)
                && group.has_failed()
                && group.is_stopped()
                && !self.cluster.peers.values().any(|p| p.holds(group.key()))
            {
                self.failed_with_hb3_peer(i);
            }
        }
    }

    /// Hands over group `i`, which is running but does not work here. Unlike a failed start, this uses the standby
    /// protocol, so 3.0.6 never sees an unowned group.
    pub(super) fn give_to_hb3(&mut self, i: usize, to: NodeName, why: String) {
        let group = &mut self.cluster.groups[i];
        log::error!(target: IN_STATE, "CRIT: group {}: Giving up resources due to failure: {why}", group.key());
        group.failures.set_pending(Some(why));
        let (set, keys) = self.whole_set(i);
        self.request(set, keys, Some(to), None, "it has failed on this node");
    }

    /// We have released our `set`. The peer now starts all of its groups, including those that were not running here.
    pub(super) fn released_for_hb3(&mut self, to: &NodeName, set: Set) {
        if let Some(hb3) = self.cluster.peers.get_mut(to).and_then(Peer::hb3_mut) {
            hb3.given = hb3.given.with(set.mirrored());
            self.claims_of_hb3(to);
        }
    }

    /// The peer has given us its set `mirrored`. It now holds nothing of that set, whatever it last reported.
    pub(super) fn take_from_hb3(&mut self, from: &NodeName, mirrored: Set) {
        let Some(peer) = self.cluster.peers.get_mut(from) else {
            return;
        };
        let Some(hb3) = peer.hb3_mut() else { return };
        let released = mirrored.mirrored();
        (hb3.set, hb3.given) = (hb3.set.without(released), hb3.given.without(released));
        for group in &mut self.cluster.groups {
            if mirrored.holds(group.spec.node == self.cluster.me) {
                peer.claims.remove(group.key());
                group.adopt(&mut self.cluster.scripts, &format!("{from} handed it over"));
            }
        }
    }

    /// With `auto_failback on`, 3.0.6 fails back to a starting node automatically, unless that node starts during the
    /// takeover. In that case, request the groups once.
    pub(super) fn request_failback(&mut self) {
        if self.failback.over || self.cluster.mode != AutoFailback::On {
            return;
        }
        let mine = |g: &&Group| g.spec.node == self.cluster.me;
        let with = |p: &Peer| {
            let hb3 = p.hb3().filter(|_| p.can_serve() && p.has_reported && p.stable)?;
            let holds = self.cluster.groups.iter().filter(mine).any(|g| p.holds(g.key()));
            holds.then(|| (p.name.clone(), hb3.calm_since))
        };
        match self.cluster.peers.values().find_map(with) {
            None => {
                // All groups are here, so nothing more will arrive.
                self.failback.over = self.cluster.groups.iter().filter(mine).all(Group::is_running);
            }
            Some((name, calm_since))
                if self.cluster.clock.has_passed(calm_since + GIVES_WITHIN) && !self.moves.is_under_way() =>
            {
                log::info!("node {name} has not returned the groups that prefer this node; requesting them");
                self.failback.over = true;
                self.takeover_command(Set::LOCAL, None, None);
            }
            Some(_) => {}
        }
    }
}
