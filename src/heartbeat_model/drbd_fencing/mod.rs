//! Answers DRBD's fence-peer handler, so that a primary acknowledges a write alone only when its peer can no longer be promoted
//! without that write. `tests/witness/data.pml` is the model. If you change a rule, change the model first.
//!
//! DRBD suspends the writes of a primary that has lost its peer, and refuses to promote a disconnected disk, until the handler
//! succeeds. It then stores the result in its metadata, so nothing is stored here or on the witness.
//!
//! * Each heartbeat carries the node's *stance*. Before a node continues alone, it announces that, and waits until the peer has
//!   answered, or until it has outlived the contact; see [`crate::messaging::quorum::parting`].
//! * A standby is promoted only if the peer's last stance was not "alone", and the peer has either confirmed that or has been
//!   watched until it was fenced. Otherwise the disk is *barred*. So is one that has not been connected since it was attached.
//! * A primary that has lost its clients together with its peer stays frozen and self-fences, so that the peer can take over.
//! * A cut at the very end of a resynchronization leaves the source promotable. While the surveys cannot rule that out, the
//!   target continues alone only if the source has said that it is no longer alone.

mod peers;
mod resource;
mod stance;

use crate::Daemon;
use ha_base::ids::NodeName;
use ha_base::problem::{EVENT, IN_STATE};
use ha_base::sorted::Map;
use ha_base::status::drbd::Verdict;
use ha_base::time::{Instant, Now};
use resource::{Question, Resource};

/// Requests for further resources are refused.
const MAX_RESOURCES: usize = 256;

#[derive(Debug, Default)]
pub(crate) struct DrbdFencing {
    resources: Map<String, Resource>,
}

impl DrbdFencing {
    fn resource(&mut self, name: &str) -> Option<&mut Resource> {
        if !self.resources.contains_key(name) && self.resources.len() < MAX_RESOURCES {
            self.resources.insert(name.to_owned(), Resource::default());
        }
        self.resources.get_mut(name)
    }

    fn hear(&mut self, now: Instant, node: &NodeName, field: &str) {
        let stances = stance::parse(field);
        for name in stances.keys() {
            self.resource(name);
        }
        for (name, resource) in self.resources.iter_mut() {
            resource.peers.hear(now, node, stances.get(name.as_str()).copied());
        }
    }

    fn stances(&self) -> String {
        let known = self.resources.iter().filter_map(|(name, r)| Some((name, r.stance()?)));
        stance::field(known)
    }
}

impl Daemon {
    /// Follows the surveys and the peers, updates this node's stances, and tells the groups which disks are barred.
    pub(crate) fn fence_drbd(&mut self, now: Now) {
        self.take_peer_stances(now);
        let quorum = self.messaging.quorum();
        let (surveyed_at, replicas) = self.groups.last_survey();
        let mut bars = Vec::new();
        for replica in replicas {
            let mut bar = None;
            if let Some(resource) = self.drbd_fencing.resource(&replica.resource) {
                resource.follow(surveyed_at, replica);
                bar = resource.bar(now.mono, replica, quorum);
            }
            bars.push(bar);
        }
        for resource in self.drbd_fencing.resources.values_mut() {
            resource.expire(now.mono, quorum);
        }
        self.news += u64::from(self.groups.set_bars(now, &bars));
        self.messaging.set_stances(now, self.drbd_fencing.stances());
    }

    fn take_peer_stances(&mut self, now: Now) {
        let heard = std::mem::take(&mut self.messaging.heard_stances);
        for (node, field) in &heard {
            self.drbd_fencing.hear(now.mono, node, field);
        }
        let Some(quorum) = self.messaging.quorum_mut() else {
            return;
        };
        for resource in self.drbd_fencing.resources.values_mut() {
            resource.peers.resolve_doubts(quorum);
            // A vote for the restarted peer would hide the time of its last one before the restart.
            if !heard.is_empty() && resource.peers.has_doubt() {
                quorum.ask_witness(now.mono);
            }
        }
    }

    /// The handler repeats its request until the verdict is no longer pending.
    pub(crate) fn answer_handler(&mut self, now: Now, name: &str, is_primary: bool) -> Verdict {
        // Only crmd knows where its addresses are, but the witness belongs in the clients' network.
        let is_stranded = if self.messaging.cf().crm {
            !self.lost_networks.is_empty()
        } else {
            self.groups.is_stranded(name)
        };
        let question = Question {
            is_primary,
            quorum: self.messaging.quorum(),
            next_stamp: self.messaging.next_stamp(now.mono),
            is_stranded,
        };
        let Some(resource) = self.drbd_fencing.resource(name) else {
            return Verdict::Refused;
        };
        let verdict = resource.answer(now.mono, question);
        let deadtime = self.messaging.cf().deadtime;
        if resource.stranded_since().is_some_and(|at| now.mono >= at + deadtime) {
            let reason = format!("it has lost both the clients' network and the peer of DRBD {name}");
            self.with_quorum(|quorum| quorum.condemn(now.mono, &reason));
        }
        match verdict {
            Verdict::Granted => log::warn!(target: EVENT, "DRBD {name}: continuing without its peer"),
            Verdict::Refused => {
                log::warn!(target: IN_STATE, "DRBD {name}: promotion without its peer refused; see cl_status status");
            }
            Verdict::Pending => {}
        }
        verdict
    }
}
