//! The taker's side of a planned move. It answers `me` with `other` once its master has shown that it can run scripts, and
//! sends `done` when everything is running.

use super::MOVE_WITHIN;
use crate::groups::selection::needs;
use crate::groups::state::cluster::Cluster;
use crate::groups::state::fitness::Fitness;
use crate::groups::state::hb3::{self, Ability, Event};
use crate::groups::state::master;
use crate::groups::state::peer::{Claim, ClaimState, Peer};
use crate::groups::state::say::{Say, names};
use crate::groups::state::set::Set;
use crate::transitions::Kind;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::time::Instant;
use std::ops::ControlFlow::{self, Break, Continue};

#[derive(Debug)]
pub struct Taking {
    from: NodeName,
    /// As seen from the giver.
    set: Set,
    keys: Vec<ResourceName>,
    /// `other` has been sent.
    has_answered: bool,
    /// The giver has released everything.
    is_acquiring: bool,
    until: Instant,
}

impl Taking {
    /// Handles `me`. `accepts` is the fitness that the move accepts on this node.
    pub fn accept(
        cluster: &mut Cluster,
        from: &NodeName,
        set: Set,
        accepts: Fitness,
        is_named: impl Fn(&ResourceName) -> bool,
    ) -> Self {
        let mut keys = Vec::new();
        let has_returned_all = cluster.keys_held(|g| g.spec.node == *from).is_empty();
        if let Some(peer) = cluster.peers.get_mut(from) {
            // If its failback is complete, the groups that it gives now should stay here.
            peer.failback_due &= !has_returned_all;
            for group in cluster
                .groups
                .iter_mut()
                .filter(|g| is_named(g.key()) && peer.holds(g.key()))
            {
                if set.mirrored().holds(group.spec.node == cluster.me) {
                    group.failures.forget();
                    group.carrier.accept(accepts);
                    keys.push(group.key().clone());
                }
            }
        }
        master::ping(cluster);
        let name = set.as_str();
        log::info!("standby: node {from} is handing over its {name} resources; ready to take them");
        let text = format!("node {from} is handing it over to this node");
        cluster.note(false, Kind::Move, &names(&keys), text);
        Self {
            from: from.clone(),
            set,
            keys,
            has_answered: false,
            is_acquiring: false,
            until: cluster.clock.now() + MOVE_WITHIN,
        }
    }

    /// Continues the move of a previous core.
    pub fn resume(cluster: &Cluster, from: &NodeName, set: Set, is_acquiring: bool) -> Self {
        let members = cluster.groups.iter().filter(|g| set.holds(g.spec.node == *from));
        Self {
            from: from.clone(),
            set,
            keys: members.map(|g| g.key().clone()).collect(),
            has_answered: true,
            is_acquiring,
            until: cluster.clock.now() + MOVE_WITHIN,
        }
    }

    pub fn set(&self) -> Set {
        self.set
    }

    pub fn giver(&self) -> &NodeName {
        &self.from
    }

    pub fn keys_mut(&mut self) -> &mut Vec<ResourceName> {
        &mut self.keys
    }

    pub fn includes(&self, key: &ResourceName) -> bool {
        self.keys.contains(key)
    }

    pub fn is_acquiring(&self) -> bool {
        self.is_acquiring
    }

    /// Handles the master's reply.
    pub fn answer(&mut self) -> Option<Say> {
        let had_answered = std::mem::replace(&mut self.has_answered, true);
        (!had_answered).then(|| self.say("other"))
    }

    fn say(&self, step: &'static str) -> Say {
        let (set, to, keys, accepts) = (self.set, self.from.clone(), Vec::new(), Fitness::Ready);
        Say::Standby {
            step,
            set,
            to,
            keys,
            accepts,
            waives_storage: false,
        }
    }

    pub fn waive_storage(&self, cluster: &mut Cluster) {
        needs::waive(cluster, &self.keys);
    }

    /// Handles the giver's `done`.
    pub fn acquire(&mut self, cluster: &mut Cluster) {
        self.is_acquiring = true;
        cluster.empty = cluster.empty.with(self.set.mirrored());
        hb3::took(cluster, &self.from, self.set);
        // A request that names only a set may have covered more groups than the peer has released.
        let is_released = |key: &&ResourceName| cluster.peers.get(&self.from).is_none_or(|peer| !peer.holds(key));
        let keys = names(self.keys.iter().filter(is_released));
        log::info!("standby: acquire {keys} resources of {}", self.from);
    }

    /// Breaks, with the last message if there is one, when the move is over.
    pub fn proceed(&self, cluster: &mut Cluster) -> ControlFlow<Option<Say>> {
        let from = &self.from;
        if cluster.clock.has_passed(self.until) {
            log::warn!("standby: node {from} did not finish releasing its resources; abandoning the move");
            return Break(None);
        }
        if hb3::has_cancelled_release(cluster, from) {
            log::info!("standby: node {from} cancelled its move");
            if self.set.foreign {
                hb3::note(cluster, from, Event::CancelledFailback);
            }
            return Break(None);
        }
        let claim = |key| cluster.peers.get(from).and_then(|peer| peer.claims.get(key));
        let is_settled = |key| {
            let is_offered = claim(key).is_some_and(|claim| claim.is_for(&cluster.me));
            (cluster.group(key)).is_none_or(|g| !(g.is_busy() || is_offered && g.is_stopped() && !g.has_failed()))
        };
        if !self.is_acquiring || !self.keys.iter().all(is_settled) {
            return Continue(());
        }
        let text = format!("the move from node {from} is complete");
        log::info!("standby: {text}");
        cluster.note(false, Kind::Move, &names(&self.keys), text);
        Break(Some(self.say("done")))
    }

    /// Whether the giver's claims show that it is stable and hands nothing to us.
    pub fn is_abandoned(&self, cluster: &Cluster) -> bool {
        let is_given = |claim: &Claim| claim.is_for(&cluster.me) || claim.state == ClaimState::Stopping;
        let is_idle = |p: &Peer| p.stable && p.can(Ability::SendClaims) && !p.claims.values().any(is_given);
        !self.is_acquiring && cluster.peers.get(&self.from).is_some_and(is_idle)
    }
}
