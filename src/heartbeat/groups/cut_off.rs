//! What a node that is cut off ([`super::contact`]) does with the groups that it holds.
//!
//! After a stall, or while it is unplugged, it *withdraws*: it removes its addresses, and asks the peers for their groups
//! again. Its claims date from the time that it resumed, so with `auto_failback off`, a peer that took over has the older
//! claim. A daemon that replaces one that had sent no heartbeat for a deadtime counts as stalled.
//!
//! If it is isolated when it loses its last peer, it releases its groups, because that peer is probably taking them over.
//! It takes back those that are free when it is in contact again.

use super::cluster::Phase;
use super::contact::{CutOff, Isolation};
use super::group::{ADDRESS_SCRIPTS, Group};
use super::manager::Groups;
use super::place::NextOwner;
use ha_base::ids::ResourceName;
use ha_base::time::{Duration, Instant, Now};
use ha_conf::HaCf;

/// Evidence that arrives within this time after the last peer was declared dead belongs to the same event.
const SAME_EVENT: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct IsolationPolicy {
    /// The evidence that counts under `isolated_takeover`.
    counts: Isolation,
    release_until: Instant,
    /// The groups that this node held when it lost a peer. Those that it took from that peer are not released.
    held: Vec<ResourceName>,
}

impl IsolationPolicy {
    pub fn configure(&mut self, cf: &HaCf) {
        self.counts = Isolation {
            no_ping: !cf.isolated_takeover,
            no_carrier: !cf.serves_without_carrier,
        };
    }
}

impl Groups {
    /// Call this before [`Groups::settle`].
    pub fn set_isolation(&mut self, now: Now, evidence: Isolation) {
        let counted = Isolation {
            no_ping: evidence.no_ping && self.isolation.counts.no_ping,
            no_carrier: evidence.no_carrier && self.isolation.counts.no_carrier && self.cluster.order.len() > 1,
        };
        if self.contact.set_isolation(now.mono, counted) {
            self.cluster.touch();
        }
    }

    pub(super) fn stalled(&mut self, asleep: Duration) {
        self.leases.forget_renewals();
        if self.cluster.order.len() < 2 {
            return;
        }
        log::warn!(
            "node {}: resumed after {} ms; its groups may have failed over, so waiting for the peers before serving them again",
            self.cluster.me,
            asleep.as_millis()
        );
        self.contact.stalled(self.cluster.clock.now(), self.cluster.deadtime);
        self.withdraw();
    }

    /// Call this first in a daemon that replaces another, with the time since its predecessor's last heartbeat. Returns
    /// true if the peers may have taken over.
    pub fn was_silent(&mut self, now: Now, silent: Duration) -> bool {
        if silent < self.cluster.deadtime {
            return false;
        }
        self.cluster.set_time(now);
        self.cluster.touch();
        self.stalled(silent);
        true
    }

    pub fn is_withdrawn(&self) -> bool {
        self.contact.withdrawal().is_some()
    }

    pub fn must_catch_up(&self) -> bool {
        self.contact.withdrawal() == Some(CutOff::Stalled)
    }

    /// Records that all queued messages have been read, so any further message was sent after we resumed.
    pub fn caught_up(&mut self, now: Now) {
        self.cluster.set_time(now);
        self.cluster.touch();
        if self.is_withdrawn() {
            self.contact.caught_up();
            self.cluster.ask_again(|_| true);
        }
    }

    fn is_unplugged(&self) -> bool {
        self.cables.are_unplugged() && !self.cluster.has_live_peer()
    }

    /// Called after a peer has died. If we are unplugged, clients cannot reach our addresses, and the peers have taken
    /// them over unless they fence first.
    pub(super) fn withdraw_if_unplugged(&mut self) {
        let holds = self.cluster.groups.iter().any(|g| g.addresses_up().next().is_some());
        if self.cluster.phase == Phase::Serving
            && holds
            && self.is_unplugged()
            && self.fencing.unheard(&self.cluster).is_none()
            && !self.is_withdrawn()
        {
            log::info!(
                "node {}: no peer is reachable, and the interfaces are down or unplugged; removing the addresses until the link returns",
                self.cluster.me
            );
            self.contact.unplugged();
            self.withdraw();
        }
    }

    pub(super) fn check_cable(&mut self) {
        if self.contact.withdrawal() == Some(CutOff::Unplugged) && !self.is_unplugged() {
            self.contact.plugged_in(self.cluster.clock.now(), self.cluster.deadtime);
            self.withdraw();
        }
    }

    fn withdraw(&mut self) {
        self.leases.drop_addresses(&mut self.cluster);
        for group in &mut self.cluster.groups {
            group.renew_claim(self.cluster.clock.wall());
        }
        self.cluster.ask_again(|_| true);
    }

    pub(super) fn must_stay_withdrawn(&self) -> bool {
        let all_reported = self.cluster.peers.values().all(|p| p.alive && p.has_reported);
        self.contact.must_wait(&self.cluster.clock, all_reported)
    }

    /// Restores and announces the addresses of the groups that no other node claims.
    pub(super) fn serve_again(&mut self) {
        if !self.contact.resume() {
            return;
        }
        log::info!(
            "node {}: resumed; serving the groups that no other node has",
            self.cluster.me
        );
        for group in self.cluster.groups.iter_mut().filter(|g| !g.place.contested) {
            group.announce(&mut self.cluster.scripts);
        }
    }

    /// A peer that could have taken over has died.
    pub(super) fn note_lost_peer(&mut self) {
        self.contact.peer_died();
        self.isolation.release_until = self.cluster.clock.now() + self.cluster.deadtime.min(SAME_EVENT);
        let held = self.cluster.groups.iter().filter(|g| g.is_wanted_here());
        self.isolation.held = held.map(|g| g.key().clone()).collect();
    }

    pub(super) fn release_if_isolated(&mut self) {
        let Some(cause) = self.contact.isolation() else { return };
        // With fencing, the other side resets this node before it starts anything.
        if self.cluster.clock.has_passed(self.isolation.release_until)
            || self.cluster.phase != Phase::Serving
            || self.cluster.has_live_peer()
            || self.fencing.unheard(&self.cluster).is_some()
        {
            return;
        }
        // Withdrawn addresses are restored faster than a start would add them.
        let has_no_addresses = self.is_withdrawn();
        let is_running = |g: &Group| {
            let mut scripts = g.resources().map(|r| r.script.as_str());
            g.is_wanted_here()
                && self.isolation.held.contains(g.key())
                && !(has_no_addresses && scripts.all(|script| ADDRESS_SCRIPTS.contains(&script)))
        };
        for group in self.cluster.groups.iter_mut().filter(|g| is_running(g)) {
            group.release(&mut self.cluster.scripts, &cause.to_string());
            group.place.next_owner = Some(NextOwner::ThisNode);
            group.place.wants_failback = group.spec.node == self.cluster.me;
        }
    }
}
