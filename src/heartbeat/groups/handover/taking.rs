//! The taker's side of a planned move. It answers `me` with `other`, and sends `done` when everything is running.

use super::{ANSWER_WITHIN, MOVE_WITHIN, Moves, Request, Step, names};
use crate::groups::manager::Groups;
use crate::groups::peer::ClaimState;
use crate::groups::set::Set;
use crate::transitions::Kind;
use ha_base::ids::{Generation, NodeName, ResourceName, Seq};
use ha_base::time::{Duration, Instant};

/// The time within which a 3.0.6 node that got no reply cancels its move and the cancellation arrives.
const CALLS_OFF_WITHIN: Duration = Duration::from_secs(5);

/// A move in which this node takes groups from a peer.
#[derive(Debug)]
pub(super) struct Taking {
    pub from: NodeName,
    /// The set, as seen from the giver.
    set: Set,
    keys: Vec<ResourceName>,
    /// The sequence number of the giver's request. Older messages belong to another move.
    asked: (Generation, Seq),
    /// The giver has released everything.
    begun: bool,
    /// A 3.0.6 giver has announced that it is releasing the groups.
    releases: bool,
    /// Without that announcement, a 3.0.6 giver has timed out by this time, or never waited because it ignored its own
    /// request.
    answer_by: Instant,
    until: Instant,
}

impl Moves {
    /// The node that was told to release groups for us and has not finished.
    pub fn giver_at_work(&self) -> Option<&NodeName> {
        self.taking.as_ref().filter(|t| !t.begun).map(|t| &t.from)
    }

    /// Records whether a 3.0.6 giver has announced that it is releasing the groups that we are to take.
    pub fn giver_says(&mut self, from: &NodeName, number: (Generation, Seq), releases: bool) {
        if let Some(taking) = self.taking.as_mut().filter(|t| t.from == *from && t.asked < number) {
            taking.releases |= releases;
        }
    }
}

impl Groups {
    pub(super) fn peer_gives(
        &mut self,
        from: &NodeName,
        asked: (Generation, Seq),
        set: Set,
        is_named: &dyn Fn(&ResourceName) -> bool,
    ) {
        if self.fencing.obstacle(&self.cluster).is_some() {
            log::warn!(
                "node {from}: not answering its standby request, because a node that may also have the groups has not been fenced yet"
            );
            return;
        }
        if let Some(h) = &self.moves.handover {
            // If both nodes ask simultaneously, the one with the lower name gives first. A 3.0.6 node never waits.
            let both = h.to == *from && matches!(h.step, Step::Asked { .. });
            if !both || (self.cluster.me < *from && !self.cluster.peers[from].is_hb3()) {
                log::info!("node {from}: its standby request is queued until this node's request completes");
                return;
            }
            let h = self.moves.handover.take().expect("the handover was just checked");
            self.tell_phase(
                &h.reqid,
                "queued",
                "the peer's standby request takes precedence",
                None,
                None,
                h.set,
            );
            self.moves.queue.push_front(Request {
                set: h.set,
                keys: h.keys,
                to: None,
                reqid: h.reqid,
                why: "hb_standby".to_owned(),
                begin_by: self.cluster.clock.now(),
            });
        }
        let mirrored = set.mirrored();
        match &self.moves.taking {
            // A 3.0.6 node that is already releasing ignores its own second request, but not our reply to it.
            Some(t) if t.from != *from || t.begun || t.releases => {
                log::info!("node {from}: its standby request is queued until the current move completes");
                return;
            }
            Some(_) | None => {}
        }
        // Its failback is complete, so the groups that it gives now should stay here.
        let all_returned = self.cluster.keys_held(|g| g.spec.node == *from).is_empty();
        if let Some(peer) = self.cluster.peers.get_mut(from).filter(|_| all_returned) {
            peer.failback_due = false;
        }
        let me = self.cluster.me.clone();
        let peer = &self.cluster.peers[from];
        let keys: Vec<ResourceName> = self
            .cluster
            .groups
            .iter()
            .filter(|g| mirrored.holds(g.spec.node == me) && is_named(g.key()) && peer.holds(g.key()))
            .map(|g| g.key().clone())
            .collect();
        log::info!(
            "standby: node {from} is handing over its {} resources; ready to take them",
            set.as_str()
        );
        for key in &keys {
            if let Some(i) = self.cluster.group_index(Some(key.as_str())) {
                self.cluster.groups[i].failures.forget();
            }
        }
        self.cluster.note(
            false,
            Kind::Move,
            &names(&keys),
            format!("node {from} is handing it over to this node"),
        );
        self.moves.taking = Some(Taking {
            from: from.clone(),
            set,
            keys,
            asked,
            begun: false,
            releases: false,
            answer_by: self.cluster.clock.now() + ANSWER_WITHIN + CALLS_OFF_WITHIN,
            until: self.cluster.clock.now() + MOVE_WITHIN,
        });
        self.wanted_phase("releasing", from);
        self.say_standby(set, "other", Some(from), &[]);
    }

    pub(super) fn giver_has_released(&mut self, from: &NodeName) {
        let Some(t) = &mut self.moves.taking else { return };
        if t.from != *from || t.begun {
            return;
        }
        t.begun = true;
        let (mut keys, mirrored) = (t.keys.clone(), t.set.mirrored());
        self.cluster.empty.local |= mirrored.local;
        self.cluster.empty.foreign |= mirrored.foreign;
        self.take_from_hb3(from, mirrored);
        // A request that names only a set may have covered more groups than the peer has released.
        let peer = self.cluster.peers.get(from).filter(|peer| !peer.is_hb3());
        keys.retain(|key| peer.is_none_or(|peer| !peer.holds(key)));
        log::info!("standby: acquire {} resources of {from}", names(&keys));
        self.wanted_phase("acquiring", from);
    }

    pub(in crate::groups) fn go_on_with_taking(&mut self) {
        self.go_on_with_wanted();
        let Some(t) = &self.moves.taking else { return };
        if self.cluster.clock.has_passed(t.until) {
            log::warn!(
                "standby: node {} did not finish releasing its resources; abandoning the move",
                t.from
            );
            self.end_taking();
            return;
        }
        let peer = &self.cluster.peers[&t.from];
        if !t.begun {
            if peer.is_hb3() && !t.releases && self.cluster.clock.has_passed(t.answer_by) {
                log::info!("standby: node {} cancelled its move", t.from);
                if t.set.foreign {
                    self.failback.was_called_off();
                }
                self.end_taking();
            }
            return;
        }
        let settled = |k: &ResourceName| {
            let still_coming =
                matches!(peer.claims.get(k).map(|c| &c.state), Some(ClaimState::Moving(to)) if *to == self.cluster.me);
            match self.cluster.group_index(Some(k.as_str())) {
                None => true,
                Some(i) => {
                    let group = &self.cluster.groups[i];
                    let to_come = still_coming && group.is_stopped() && !group.has_failed();
                    !group.is_busy() && !to_come
                }
            }
        };
        if t.keys.iter().all(settled) {
            let (from, set) = (t.from.clone(), t.set);
            log::info!("standby: the move from node {from} is complete");
            let text = format!("the move from node {from} is complete");
            let keys = names(&t.keys);
            self.cluster.note(false, Kind::Move, &keys, text);
            self.end_taking();
            self.say_standby(set, "done", Some(&from), &[]);
        }
    }

    /// Ends a move whose giver is stable and does not hand anything to us.
    pub(in crate::groups) fn giver_is_done(&mut self, from: &NodeName) {
        let Some(t) = &self.moves.taking else { return };
        let peer = &self.cluster.peers[from];
        let giving = peer
            .claims
            .values()
            .any(|c| c.state == ClaimState::Moving(self.cluster.me.clone()) || c.state == ClaimState::Stopping);
        if t.from == *from && !t.begun && !peer.is_hb3() && !giving {
            log::info!("standby: node {from} cancelled its move");
            self.end_taking();
        }
    }

    pub(super) fn end_taking(&mut self) {
        self.moves.taking = None;
        self.wanted_move_over();
    }
}
