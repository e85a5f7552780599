//! Resuming after the daemon or its machine has stalled for a deadtime or longer, during which a peer may have taken
//! over our groups.
//!
//! This node first removes its addresses. It then drains its sockets, reports the groups that it is still running, and
//! waits up to one deadtime for every peer to report its own. Only then does it start, serve and announce again. Its
//! claims date from the time that it resumed, so with `auto_failback off`, a peer that took over has the older claim.
//!
//! The same procedure applies when a daemon replaces one that had sent no heartbeat for a deadtime, for example because
//! its master was killed while all processes were stopped. It also applies to an unplugged node, until the link
//! returns.

use super::group::Group;
use super::lease::Found;
use super::manager::{GroupOrder, Groups, Phase};
use super::peer::Peer;
use super::task::Task;
use ha_base::time::{Duration, Instant, Now};

#[derive(Debug)]
pub(super) struct Waking {
    /// When the wait ends, even if some node has not reported yet.
    pub until: Instant,
    /// The sockets have been drained.
    caught_up: bool,
}

/// After the link returns, a live peer answers our probes within this time.
const ANSWERS_WITHIN: Duration = Duration::from_secs(1);

impl Groups {
    pub(super) fn woke(&mut self, asleep: Duration) {
        self.forget_renewals();
        if self.order.len() < 2 {
            return;
        }
        log::warn!(
            "node {}: resumed after {} ms; its groups may have failed over, so waiting for the peers before serving them again",
            self.me,
            asleep.as_millis()
        );
        self.stand_back(Waking {
            until: self.clock.now() + self.deadtime,
            caught_up: false,
        });
    }

    fn is_unplugged(&self) -> bool {
        self.lookout.unplugged && !self.peers.values().any(|p| p.alive)
    }

    /// Called after a peer has died. If we are unplugged, clients cannot reach our addresses, and the peers have taken
    /// them over unless they fence first.
    pub(super) fn let_go_if_unplugged(&mut self) {
        let holds = self.groups.iter().any(|g| g.addresses_up().next().is_some());
        if self.phase == Phase::Serving
            && holds
            && self.is_unplugged()
            && self.unheard().is_none()
            && self.waking.is_none()
        {
            log::info!(
                "node {}: no peer is reachable, and the interfaces are down or unplugged; removing the addresses until the link returns",
                self.me
            );
            self.stand_back(Waking {
                until: Instant::NEVER,
                caught_up: true,
            });
        }
    }

    pub(super) fn check_cable(&mut self) {
        if self.waking.as_ref().is_some_and(|w| w.until == Instant::NEVER) && !self.is_unplugged() {
            let until = self.clock.now() + self.deadtime.min(ANSWERS_WITHIN);
            self.stand_back(Waking { until, caught_up: true });
        }
    }

    fn stand_back(&mut self, waking: Waking) {
        self.waking = Some(waking);
        self.scripts.no_starts = true;
        self.drop_addresses();
        for group in &mut self.groups {
            group.slept(&self.scripts);
        }
        self.ask_again(|_| true);
    }

    /// Call this first in a daemon that replaces another, with the time since its predecessor's last heartbeat. Returns
    /// true if the peers may have taken over.
    pub fn was_silent(&mut self, now: Now, silent: Duration) -> bool {
        if silent < self.deadtime {
            return false;
        }
        self.set_time(now);
        self.touch();
        self.woke(silent);
        true
    }

    /// Asks these nodes to report their groups again, and waits until they do.
    pub(super) fn ask_again(&mut self, whom: impl Fn(&Peer) -> bool) {
        let now = self.clock.now();
        for peer in self.peers.values_mut().filter(|p| p.alive && whom(p)) {
            peer.told = false;
            peer.silent_since = now;
            self.told.asks = true;
        }
        self.tell_at = now;
    }

    /// Removes our addresses, except permanent ones that something else has added.
    pub(super) fn drop_addresses(&mut self) {
        let ours = |a: &&str| !(self.leases.length.is_some() && self.leases.found(a) == Some(Found::Permanent));
        let addresses: Vec<String> = self
            .groups
            .iter()
            .flat_map(Group::addresses_maybe_up)
            .filter(ours)
            .map(str::to_owned)
            .chain(self.leases.lent().map(|ip| ip.to_string()))
            .collect();
        if !addresses.is_empty() {
            self.forget_renewals();
            self.leases.forget_found();
            self.orders.push(GroupOrder::Do(Task::Drop { addresses }));
        }
    }

    pub fn stands_back(&self) -> bool {
        self.waking.is_some()
    }

    pub fn must_catch_up(&self) -> bool {
        self.waking.as_ref().is_some_and(|w| !w.caught_up)
    }

    /// Records that all queued messages have been read, so any further message was sent after we resumed.
    pub fn caught_up(&mut self, now: Now) {
        self.set_time(now);
        self.touch();
        let Some(waking) = &mut self.waking else { return };
        waking.caught_up = true;
        self.ask_again(|_| true);
    }

    pub(super) fn is_waking(&self) -> bool {
        let Some(waking) = &self.waking else { return false };
        let mut others = self.order.iter().filter(|n| **n != self.me);
        let told = others.all(|n| self.peers.get(n).is_some_and(|p| p.alive && p.told));
        !(waking.caught_up && told) && !self.clock.has_passed(waking.until)
    }

    /// Restores and announces the addresses of the groups that no other node claims.
    pub(super) fn serve_again(&mut self) {
        if self.waking.take().is_none() {
            return;
        }
        self.scripts.no_starts = false;
        log::info!("node {}: resumed; serving the groups that no other node has", self.me);
        for group in self.groups.iter_mut().filter(|g| !g.contested) {
            group.announce(&mut self.scripts);
        }
    }

    /// Ends the wait of a node that is not active yet and has no live peer. Its groups may keep running.
    pub(super) fn serve_again_alone(&mut self) {
        let alone = !self.peers.values().any(|p| p.alive);
        if self
            .waking
            .as_ref()
            .is_some_and(|w| alone && self.clock.has_passed(w.until))
        {
            self.serve_again();
            self.go_on_with_starts();
        }
    }

    /// Begins the starts that were postponed while this node was resuming. A group that another node also claims keeps
    /// waiting.
    pub(super) fn go_on_with_starts(&mut self) {
        for group in self.groups.iter_mut().filter(|g| !g.contested) {
            group.go_on(&mut self.scripts);
        }
    }
}
