//! A command's request to move groups, and the progress that is reported to the command.

use super::restarts::all_restarts;
use crate::groups::configuration::storage;
use crate::groups::ownership::by_name::RESTARTS;
use crate::groups::protection::fencing::Fencing;
use crate::groups::selection::replication::{self, lag, leads};
use crate::groups::state::cluster::{Cluster, GroupOrder, Phase};
use crate::groups::state::disks::Lag;
use crate::groups::state::fitness::Fitness;
use crate::groups::state::group::{Group, Motive};
use crate::groups::state::obstacle::Obstacle;
use crate::groups::state::set::Set;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::msg::request::field;
use ha_base::msg::{Message, fields};
use ha_conf::AutoFailback;

#[derive(Clone, Debug)]
pub struct Request {
    /// Identifies the command, if one is waiting.
    pub id: Option<String>,
    /// An administrator has given it on this node. It does not come from ipfail, a peer or a failback.
    pub is_command: bool,
    /// As seen from this node.
    pub set: Set,
    /// The groups that were selected by name, in place of the set.
    pub named: Option<Vec<ResourceName>>,
    /// An administrator has named them, so their siblings stay behind.
    pub may_separate: bool,
    /// The administrator has also given `--force`, so they may be separated from what they depend on.
    pub waives_storage: bool,
    /// The worst fitness that the taker may have, however fit the owner is.
    pub accepts: Fitness,
    pub accepted_lag: Lag,
    /// A fault is the cause. Only the giver knows that.
    pub is_failover: bool,
    /// `auto_failback on` is the cause.
    pub is_failback: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Progress {
    Refused,
    Queued,
    Asked,
    Releasing,
    Acquiring,
    Done,
    Failed,
}

impl Request {
    pub fn of_set(set: Set) -> Self {
        let (id, named, accepts) = (None, None, Fitness::Ready);
        Self {
            id,
            is_command: false,
            set,
            named,
            accepts,
            accepted_lag: Lag::None,
            may_separate: false,
            waives_storage: false,
            is_failover: false,
            is_failback: false,
        }
    }

    pub fn of_failback(keys: Vec<ResourceName>) -> Self {
        Self {
            named: Some(keys),
            is_failback: true,
            ..Self::of_set(Set::ALL)
        }
    }

    /// Removes the groups of a newer command from this one. Returns false if that has taken the last of them.
    pub fn yield_to(&mut self, cluster: &Cluster, newer: &Self) -> bool {
        let selected = cluster.groups.iter().filter(|group| self.selects(&cluster.me, group));
        let (lost, kept): (Vec<_>, Vec<_>) = selected.partition(|group| newer.selects(&cluster.me, group));
        if !self.is_command || lost.is_empty() {
            return true;
        }
        if self.named.is_none() && newer.named.is_none() {
            self.set = self.set.without(newer.set);
        } else {
            self.named = Some(kept.iter().map(|group| group.key().clone()).collect());
        }
        !kept.is_empty()
    }

    pub fn report_replacement(&self, cluster: &mut Cluster) {
        let why = "a newer command has replaced this one before it began";
        log::info!("queued move [{}]: {why}", self.set.as_str());
        self.report(cluster, Progress::Failed, why, None, None);
    }

    /// Tells the command which services its move of these groups is going to restart.
    pub fn report_restarts(&self, cluster: &mut Cluster, keys: &[ResourceName], taker: &NodeName) {
        let Some(id) = &self.id else { return };
        let services = all_restarts(cluster, keys, taker);
        if !services.is_empty() {
            let message = Message::new(RESTARTS)
                .with(field::REQID, id.as_str())
                .with(fields::INFO, services);
            cluster.orders.push(GroupOrder::Tell(message));
        }
    }

    pub fn motive(&self) -> Motive {
        if self.is_failover {
            Motive::Fault
        } else if self.is_failback {
            Motive::Preference
        } else {
            Motive::Command
        }
    }

    /// Only `--force` makes a command accept a node without a link.
    pub fn is_forced(&self) -> bool {
        self.accepts == Fitness::Dark
    }

    pub fn selects(&self, me: &NodeName, group: &Group) -> bool {
        match &self.named {
            Some(keys) => keys.contains(group.key()),
            None => self.set.holds(group.spec.node == *me),
        }
    }

    /// Why this node does not take a group that another node is serving, if it is less fit than that node.
    pub fn objection(&self, cluster: &Cluster, group: &Group) -> Option<String> {
        if cluster.is_in_standby {
            return Some(Obstacle::Standby.to_string());
        }
        if let Some(why) = self.objection_to_disk(cluster, group) {
            return Some(why);
        }
        if group.place.unserved.is_some() && !self.is_forced() && storage::missing(cluster, group).is_some() {
            return group.held_back.as_ref().map(Obstacle::to_string);
        }
        if let Some(why @ Obstacle::OtherShape(_)) = &group.held_back
            && !self.is_forced()
        {
            return Some(format!(
                "{why}; run ha_propagate, or use --force to move all groups anyway"
            ));
        }
        let unready = group.unready.as_ref().filter(|_| group.place.unserved.is_none())?;
        let owners = cluster.peers.values().filter(|p| p.runs(group));
        let worst = owners
            .map(|p| Fitness::of_peer(p, group.key()))
            .fold(self.accepts, Fitness::max);
        match Fitness::after_clearing(group) {
            Fitness::Barred => Some(unready.why().to_owned()),
            here => (here > worst).then(|| format!("{}; use --force to move it anyway", unready.why())),
        }
    }

    /// Returns true if older data was the obstacle for a group, and the request accepts that.
    pub fn seize_older_data(&self, cluster: &mut Cluster) -> bool {
        let is_forced = |cluster: &Cluster, group: &Group| {
            self.accepted_lag == Lag::Older
                && self.selects(&cluster.me, group)
                && self.objection(cluster, group).is_none()
        };
        leads::seize(cluster, is_forced)
    }

    fn objection_to_disk(&self, cluster: &Cluster, group: &Group) -> Option<String> {
        let owner = cluster
            .peers
            .values()
            .find(|peer| peer.alive && peer.holds(group.key()));
        let theirs = owner.map(|owner| owner.disks.replicas.as_slice()).unwrap_or_default();
        let (lag, resource) = lag::between(theirs, &cluster.disks.replicas, group);
        if lag <= self.accepted_lag || group.is_wanted_here() {
            return None;
        }
        let is_barred = replication::fencing::barred(cluster, group).is_some();
        if owner.is_some() || (lag == Lag::Unusable && !is_barred) {
            return lag::explain((lag, resource), &cluster.me);
        }
        replication::older_disk(cluster, group).map(|obstacle| obstacle.to_string())
    }

    pub fn report(
        &self,
        cluster: &mut Cluster,
        progress: Progress,
        info: &str,
        giver: Option<&NodeName>,
        taker: Option<&NodeName>,
    ) {
        let Some(id) = &self.id else { return };
        let phase = match progress {
            Progress::Refused => "refused",
            Progress::Queued => "queued",
            Progress::Asked => "asked",
            Progress::Releasing => "releasing",
            Progress::Acquiring => "acquiring",
            Progress::Done => "done",
            Progress::Failed => "failed",
        };
        let message = Message::new("hb_phase")
            .with(field::REQID, id.as_str())
            .with(field::PHASE, phase)
            .with(fields::INFO, info)
            .with("giver", giver.map_or("", NodeName::as_str))
            .with("taker", taker.map_or("", NodeName::as_str))
            .with(fields::RSC_HOLD, self.set.as_str());
        cluster.orders.push(GroupOrder::Tell(message));
    }
}

/// Returns the reason why a move cannot begin now, if any.
pub fn refusal(cluster: &Cluster, fencing: &Fencing) -> Option<&'static str> {
    Some(match cluster.phase {
        _ if cluster.has_crm => "the crm manages the resources; use crm node standby, or crm resource move",
        Phase::Waiting => "this node is not active yet",
        Phase::Stopping | Phase::Leaving { .. } | Phase::Stopped => "heartbeat is stopping",
        Phase::Serving if cluster.mode == AutoFailback::Legacy => {
            "standby needs \"auto_failback on\" or \"off\" in ha.cf (it is legacy, or not set)"
        }
        Phase::Serving if cluster.standing.as_ref().is_some_and(|standing| !standing.may_start) => {
            "this node has no quorum lease or no usable watchdog; see cl_status status"
        }
        Phase::Serving if fencing.obstacle(cluster).is_some() => {
            "a dead node has not been fenced yet; see cl_status status"
        }
        Phase::Serving => return None,
    })
}
