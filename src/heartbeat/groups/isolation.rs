//! A node that has evidence of being cut off starts no groups. If it has just lost its last peer, it also releases the groups
//! that it holds, because that peer is probably taking them over. It takes back those that are free when it is connected again.

use super::group::{ADDRESS_SCRIPTS, Group, NextOwner};
use super::manager::{Groups, Phase};
use super::takeover::HEARD_WITHIN;
use ha_base::ids::ResourceName;
use ha_base::time::{Duration, Instant, Now};

/// Evidence that arrives within this time after the last peer was declared dead belongs to the same event.
const SAME_EVENT: Duration = Duration::from_secs(1);
/// A shorter isolation may be only a ping node that drops or limits its replies.
const INTERMITTENT: Duration = Duration::from_secs(10);

/// The evidence that this node is cut off.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Isolation {
    /// No peer and no ping node responds.
    pub no_ping: bool,
    /// Every service interface and every heartbeat interface is down or has no carrier.
    pub no_carrier: bool,
}

#[derive(Debug, Default)]
pub(super) struct IsolationState {
    evidence: Isolation,
    /// The directive `isolated_takeover`.
    pub takes_over: bool,
    pub ignores_carrier: bool,
    release_until: Instant,
    /// When the isolation last began or ended.
    changed_at: Instant,
    /// How long this node has waited for its peers between short periods of isolation. The waits add up, so that a
    /// ping node that answers only now and then cannot postpone a takeover indefinitely.
    listened: Duration,
    /// The groups that this node held when it lost a peer. Those that it took from that peer are not released.
    held: Vec<ResourceName>,
}

impl Groups {
    /// Call this before [`Groups::settle`].
    pub fn set_isolation(&mut self, now: Now, evidence: Isolation) {
        let was_isolated = self.isolation_reason().is_some();
        let before = std::mem::replace(&mut self.isolation.evidence, evidence);
        if before == evidence {
            return;
        }
        self.touch();
        let is_isolated = self.isolation_reason().is_some();
        let state = &mut self.isolation;
        if is_isolated != was_isolated {
            let lasted = now.mono - std::mem::replace(&mut state.changed_at, now.mono);
            state.listened = match was_isolated {
                false if lasted < HEARD_WITHIN * 2 => state.listened + lasted,
                true if lasted < INTERMITTENT => state.listened,
                _ => Duration::ZERO,
            };
        }
        if before.no_carrier {
            state.listened = Duration::ZERO;
        }
        if !is_isolated && (was_isolated || before.no_carrier) {
            // A ping node may answer before the peers do. Give them time to report what they are running.
            let rest = HEARD_WITHIN.saturating_sub(state.listened);
            self.hold_off = self.hold_off.max(now.mono + rest);
        }
    }

    /// Why this node must not start a group that no other node claims.
    pub(super) fn isolation_reason(&self) -> Option<&'static str> {
        let Isolation { no_ping, no_carrier } = self.isolation.evidence;
        if no_ping && !self.isolation.takes_over {
            Some("this node is isolated: it can reach neither a peer nor a ping node (isolated_takeover)")
        } else if no_carrier && !self.isolation.ignores_carrier && self.order.len() > 1 {
            Some("all service and heartbeat interfaces of this node are down or have no carrier")
        } else {
            None
        }
    }

    /// A peer that could have taken over has died.
    pub(super) fn note_lost_peer(&mut self) {
        self.isolation.release_until = self.clock.now() + self.deadtime.min(SAME_EVENT);
        self.isolation.listened = Duration::ZERO;
        let held = self.groups.iter().filter(|g| g.is_wanted_here());
        self.isolation.held = held.map(|g| g.key().clone()).collect();
    }

    pub(super) fn release_if_isolated(&mut self) {
        let is_alone = !self.peers.values().any(|p| p.alive);
        // With fencing, the other side resets this node before it starts anything.
        if self.clock.now() >= self.isolation.release_until
            || self.phase != Phase::Serving
            || !is_alone
            || self.unheard().is_some()
        {
            return;
        }
        let Some(why) = self.isolation_reason() else { return };
        // `waking` has dropped the addresses, and restores them faster than a start would.
        let has_no_addresses = self.waking.is_some();
        let is_running = |g: &Group| {
            let mut scripts = g.spec.resources.iter().map(|r| r.script.as_str());
            g.is_wanted_here()
                && self.isolation.held.contains(g.key())
                && !(has_no_addresses && scripts.all(|script| ADDRESS_SCRIPTS.contains(&script)))
        };
        for group in self.groups.iter_mut().filter(|g| is_running(g)) {
            group.release(&mut self.scripts, why);
            group.next_owner = Some(NextOwner::ThisNode);
            group.wants_failback = group.spec.node == self.me;
        }
    }

    /// Ends the reservation of a group that another node has claimed, or that this node cannot take back.
    pub(super) fn end_reservations(&mut self) {
        for group in self.groups.iter_mut().filter(|g| g.is_reserved_for(&self.me)) {
            let cannot_start = group.unready.is_some() || group.held_back || self.phase != Phase::Serving;
            let mut peers = self.peers.values().filter(|p| p.alive && p.told);
            // heartbeat 3.0.6 ignores reservations.
            if peers.any(|p| {
                let claim = p.claims.get(group.key());
                cannot_start || p.is_hb3() || claim.is_some_and(|c| c.holds() || c.is_moving())
            }) {
                group.moving = None;
            }
        }
    }
}
