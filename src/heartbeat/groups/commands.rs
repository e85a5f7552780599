//! Local requests to the resource manager from scripts, tools and clients, and the replies.

use super::by_name::MOVE;
use super::cluster::{GroupOrder, Phase};
use super::gate::{self, Intent};
use super::manager::Groups;
use super::set::Set;
use super::{health, readiness, repair};
use ha_base::ids::{NodeName, ResourceName};
use ha_base::msg::{Message, fields};
use ha_base::time::Now;
use ha_conf::AutoFailback;

/// Extension field: identifies a command's request, so that progress can be reported to the command.
const REQUEST: &str = "reqid";

impl Groups {
    /// Handles a message from a local script or command. Returns `Some` if the message should be sent on unchanged.
    pub fn local(&mut self, now: Now, message: Message) -> Option<Message> {
        self.cluster.set_time(now);
        self.cluster.touch();
        let id = message.get(REQUEST).map(str::to_owned);
        let set = message.get(fields::RSC_HOLD).map_or(Some(Set::ALL), Set::parse);
        match (message.kind(), message.get(fields::INFO), set) {
            ("ask_resources" | "hb_takeover", _, None) => {
                self.tell_phase(&id, "refused", "unknown resource set", None, None, Set::NONE);
                None
            }
            ("ask_resources", Some("me"), Some(set)) => {
                // A client such as ipfail, or else the command.
                let by = message.get(fields::FROM_ID).unwrap_or("hb_standby");
                self.standby_command(set, None, id, by);
                None
            }
            (MOVE, _, Some(set)) => {
                self.move_command(&message, set, id);
                None
            }
            // req_resource: acquire one group, if no node has it.
            ("ip-request-resp", _, _) if message.get(fields::DEST) == Some(self.cluster.me.as_str()) => {
                if let Some(i) = self.cluster.group_index(message.get(fields::IPADDR)) {
                    self.acquire_if_free(i, "requested by req_resource");
                }
                None
            }
            // A manual mach_down has started these groups. This node now owns them, unless another node has them.
            ("resource", Some("mach_down"), _) => {
                for i in 0..self.cluster.groups.len() {
                    if self.cluster.groups[i].spec.node != self.cluster.me {
                        self.acquire_if_free(i, "mach_down was run manually");
                    }
                }
                None
            }
            // meatclient: an operator has powered off a node.
            ("meatware", _, _) => {
                let name = message.get(fields::NODE).unwrap_or("");
                match self.fencing.confirmed(&mut self.cluster, name) {
                    Ok(()) => {}
                    Err(why) => log::warn!("meatclient: {why}; request ignored"),
                }
                None
            }
            (repair::REPAIR, _, _) => {
                self.repair(&message);
                None
            }
            (readiness::READY, _, _) => {
                readiness::reported(&mut self.cluster, &message);
                None
            }
            (health::HEALTHY, _, _) => {
                health::healthy(&mut self.cluster, &message);
                None
            }
            (repair::CLEAR, _, _)
                if message
                    .get(fields::DEST)
                    .is_none_or(|to| to == self.cluster.me.as_str()) =>
            {
                repair::clear(&mut self.cluster, &message);
                None
            }
            ("hb_takeover", _, Some(set)) => {
                let set = if message.get(fields::RSC_HOLD) == Some("failback") {
                    Set::LOCAL
                } else {
                    set
                };
                self.takeover_command(set, None, id);
                None
            }
            _ => Some(message),
        }
    }

    fn acquire_if_free(&mut self, i: usize, why: &str) {
        let group = &self.cluster.groups[i];
        match gate::permit(self, group, Intent::Manual) {
            Ok(permit) => {
                self.cluster.groups[i].failures.forget();
                self.cluster.groups[i].acquire(permit, &mut self.cluster.scripts, why);
            }
            Err(obstacle) => log::warn!("group {}: {why}, but {obstacle}; request ignored", group.key()),
        }
    }

    /// Returns the reason why a move cannot begin now, if any.
    pub(super) fn refusal(&self) -> Option<&'static str> {
        match (self.cluster.phase, self.cluster.mode) {
            _ if self.has_crm => Some("the crm manages the resources; use crm node standby, or crm resource move"),
            (Phase::Waiting, _) => Some("this node is not active yet"),
            (Phase::Stopping | Phase::Leaving { .. } | Phase::Stopped, _) => Some("heartbeat is stopping"),
            (Phase::Serving, AutoFailback::Legacy) => {
                Some("standby needs \"auto_failback on\" or \"off\" in ha.cf (it is legacy, or not set)")
            }
            (Phase::Serving, AutoFailback::On | AutoFailback::Off)
                if self.fencing.obstacle(&self.cluster).is_some() =>
            {
                Some("a dead node has not been fenced yet; see cl_status status")
            }
            (Phase::Serving, AutoFailback::On | AutoFailback::Off) => None,
        }
    }

    /// `named` restricts the move to those groups.
    pub(super) fn standby_command(&mut self, set: Set, named: Option<Vec<ResourceName>>, id: Option<String>, by: &str) {
        if let Some(why) = self.refusal() {
            log::warn!("standby request refused: {why}");
            self.tell_phase(&id, "refused", why, None, None, set);
            return;
        }
        let me = self.cluster.me.clone();
        let keys: Vec<ResourceName> = self
            .cluster
            .groups
            .iter()
            .filter(|g| !g.is_stopped() && self.is_meant(set, named.as_deref(), g.key(), &g.spec.node))
            .map(|g| g.key().clone())
            .collect();
        for group in self.cluster.groups.iter_mut().filter(|g| keys.contains(g.key())) {
            group.place.sent_away = true;
        }
        log::info!("{me} wants to go standby [{}]", set.as_str());
        self.request(set, keys, None, id, by);
    }

    /// Reports the progress of a move to the waiting command.
    pub(super) fn tell_phase(
        &mut self,
        id: &Option<String>,
        phase: &str,
        info: &str,
        giver: Option<&NodeName>,
        taker: Option<&NodeName>,
        set: Set,
    ) {
        let Some(id) = id else { return };
        let name = |n: Option<&NodeName>| n.map_or("", |n| n.as_str()).to_owned();
        let message = Message::new("hb_phase")
            .with(REQUEST, id.as_str())
            .with("phase", phase)
            .with(fields::INFO, info)
            .with("giver", name(giver))
            .with("taker", name(taker))
            .with(fields::RSC_HOLD, set.as_str());
        self.cluster.orders.push(GroupOrder::Tell(message));
    }
}
