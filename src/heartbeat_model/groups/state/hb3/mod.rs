//! The adapter for heartbeat 3.0.6 peers. No code outside it can tell which implementation a peer runs.
//!
//! 3.0.6 has no claims. It reports which of its two sets it holds, `local` (the groups that prefer it) and `foreign`.
//! It does so when its work *begins*, except as the taker of a move, when it reports only after its last script. It
//! takes only whole sets, and silently ignores requests while it is not stable.
//!
//! The rest of the resource manager sees a peer's claims, which `translate` derives from the sets, and its
//! [`Ability`]s. `bridge` is the state of one such peer, and `timing` says when it can be relied on.
//!
//! A mixed cluster is a stage of an upgrade. If a new race with 3.0.6 is found, refuse the move rather than add a wait.

mod bridge;
mod timing;
mod translate;

use super::cluster::Cluster;
use super::set::Set;
use bridge::Bridge;
use ha_base::ids::NodeName;
use ha_base::time::Instant;

pub use bridge::Event;
pub(crate) use timing::*;
pub(crate) use translate::*;

/// What an implementation may be able to do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ability {
    /// It reports each group's state, including failures and reservations, periodically and on request.
    SendClaims,
    /// It respects our claims, and takes a group as soon as we have released it or it has failed here.
    ReadClaims,
    /// It gives and takes single groups rather than whole sets.
    MoveSingleGroups,
    /// It accepts a repeated request, and gives way by the shared rule when both nodes want the same.
    Negotiate,
    /// It compares haresources, and shares its clients' connections.
    ShareState,
    /// It reads updates to our claims ([`crate::groups::exchange::changes`]).
    ReadUpdates,
}

/// What a peer does about a group that this node also has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Stance {
    /// It follows [`super::place::keeper`].
    Negotiates,
    Keeps,
    Releases,
}

/// The language of a peer. A node is given no abilities until it has sent claims.
#[derive(Debug)]
pub struct Dialect(Speaks);

#[derive(Debug)]
enum Speaks {
    Sets(Bridge),
    Claims,
    ClaimsAndUpdates,
}

impl Default for Dialect {
    fn default() -> Self {
        Self(Speaks::Sets(Bridge::default()))
    }
}

impl Dialect {
    pub const CLAIMS: Self = Self(Speaks::Claims);
    pub const UPDATES: Self = Self(Speaks::ClaimsAndUpdates);

    pub fn can(&self, ability: Ability) -> bool {
        match self.0 {
            Speaks::Sets(_) => false,
            Speaks::Claims => ability != Ability::ReadUpdates,
            Speaks::ClaimsAndUpdates => true,
        }
    }

    /// 3.0.6 either never releases a group, or releases everything and announces that.
    pub fn stance(&self) -> Stance {
        match self.bridge() {
            None => Stance::Negotiates,
            Some(bridge) if bridge.will_release_all() => Stance::Releases,
            Some(_) => Stance::Keeps,
        }
    }

    pub fn note(&mut self, now: Instant, event: Event) {
        match self.bridge_mut() {
            Some(bridge) => bridge.note(now, event),
            // The node may now run a different implementation.
            None if event == Event::Restarted => *self = Self::default(),
            None => {}
        }
    }

    /// Whether the peer may hold something that is not in its claims, such as a group that our haresources lacks.
    pub fn may_hold_more(&self) -> bool {
        self.bridge().is_some_and(|bridge| bridge.reported() != Set::NONE)
    }

    /// The set that we have released for the peer and that it has not reported yet, as seen from this node.
    pub fn unreported(&self) -> Option<Set> {
        Some(self.bridge()?.given().mirrored()).filter(|set| *set != Set::NONE)
    }

    fn bridge(&self) -> Option<&Bridge> {
        match &self.0 {
            Speaks::Sets(bridge) => Some(bridge),
            Speaks::Claims | Speaks::ClaimsAndUpdates => None,
        }
    }

    fn bridge_mut(&mut self) -> Option<&mut Bridge> {
        match &mut self.0 {
            Speaks::Sets(bridge) => Some(bridge),
            Speaks::Claims | Speaks::ClaimsAndUpdates => None,
        }
    }
}

pub(crate) fn note(cluster: &mut Cluster, node: &NodeName, event: Event) {
    if let Some(peer) = cluster.peers.get_mut(node) {
        peer.dialect.note(cluster.clock.now(), event);
    }
}

pub(crate) fn note_for_all(cluster: &mut Cluster, event: Event) {
    for peer in cluster.peers.values_mut() {
        peer.dialect.note(cluster.clock.now(), event);
    }
}
