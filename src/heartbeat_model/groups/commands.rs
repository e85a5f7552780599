//! Local requests to the resource manager from scripts, tools and clients, and the replies.

use super::configuration::drift;
use super::configuration::files::Files;
use super::gate::{self, Intent};
use super::manager::Groups;
use super::ownership::by_name::{self, DRY, MOVE};
use super::ownership::moves::{Progress, Request};
use super::ownership::{full_disks, maintenance, repair, split_brain};
use super::selection::replication::lag;
use super::selection::replication::survey::Deferred;
use super::state::cluster::Cluster;
use super::state::disks::Lag;
use super::state::fitness::Fitness;
use super::state::group::Group;
use super::state::set::Set;
use super::state::{health, readiness};
use ha_base::json::{Json, Typed};
use ha_base::msg::request::field;
use ha_base::msg::{Message, fields};
use ha_base::status::{SPLIT_BRAIN, SplitBrain};
use ha_base::time::Now;

impl Groups {
    /// Handles a message from a local script or command. Returns `Some` if the message should be sent on unchanged.
    pub fn local(&mut self, now: Now, message: Message) -> Option<Message> {
        self.cluster.set_time(now);
        self.cluster.touch();
        let is_move = matches!(
            (message.kind(), message.get(fields::INFO)),
            ("ask_resources", Some("me")) | ("hb_takeover" | MOVE, _)
        );
        if !is_move {
            return self.obey(message);
        }
        let is_compared =
            message.get(fields::FROM_ID) != Some("ipfail") && Fitness::accepted_by(&message) < Fitness::Dark;
        let command = match is_compared {
            true => self.files.comparisons.defer(&mut self.cluster, message)?,
            false => message,
        };
        self.obey_after_survey(command);
        None
    }

    pub(super) fn obey_after_survey(&mut self, command: Message) {
        if self.surveys.can_defer_command() {
            self.surveys.defer(&self.cluster, Deferred::Command(command));
        } else {
            self.obey(command);
        }
    }

    pub(super) fn obey(&mut self, message: Message) -> Option<Message> {
        let is_failover = message.get(fields::FROM_ID) == Some("ipfail");
        let accepted_lag = if is_failover {
            lag::after_network_loss(
                &self.cluster,
                self.cluster.groups.iter(),
                self.cluster.disks.ping_lost_at,
            )
        } else {
            Lag::accepted_by(&message)
        };
        let request = |set| Request {
            id: message.get(field::REQID).map(str::to_owned),
            is_command: !is_failover,
            accepts: Fitness::accepted_by(&message),
            accepted_lag,
            is_failover,
            ..Request::of_set(set)
        };
        let (cluster, fencing) = (&mut self.cluster, &self.fencing);
        let isolation = self.contact.isolation();
        let is_for_me = message.get(fields::DEST).map(|to| to == cluster.me.as_str());
        match (message.kind(), message.get(fields::INFO), Set::of_message(&message)) {
            ("ask_resources" | "hb_takeover", _, None) => {
                request(Set::NONE).report(cluster, Progress::Refused, "unknown resource set", None, None);
            }
            ("hb_takeover", ..) | (MOVE, Some("takeover"), _) if isolation.is_some() => {
                let why =
                    isolation.map(|cause| format!("{cause}; repair that, or set \"isolated_takeover on\" and reload"));
                let why = why.unwrap_or_default();
                request(Set::NONE).report(cluster, Progress::Refused, &why, None, None);
            }
            ("ask_resources", Some("me"), Some(set)) => {
                // A client such as ipfail, or else the command.
                let by = message.get(fields::FROM_ID).unwrap_or("hb_standby");
                let request = unless_edited(cluster, &self.files, request(set), false)?;
                self.moves.standby(cluster, fencing, request, by);
            }
            ("hb_takeover", _, Some(set)) => {
                let request = request(Set::of_takeover(&message).unwrap_or(set));
                let request = unless_edited(cluster, &self.files, request, true)?;
                self.moves.takeover(cluster, fencing, request);
            }
            (MOVE, direction, Some(set)) => {
                let takes = direction == Some("takeover");
                let request = by_name::resolve(cluster, request(set), &message, takes)?;
                let request = unless_edited(cluster, &self.files, request, takes)?;
                match (message.get(DRY), takes) {
                    (Some(_), _) => by_name::tell_plan(cluster, fencing, &request, takes),
                    (None, true) => self.moves.takeover(cluster, fencing, request),
                    (None, false) => self.moves.standby(cluster, fencing, request, "hb_standby"),
                }
            }
            // req_resource: acquire one group, if no node has it.
            ("ip-request-resp", ..) if is_for_me == Some(true) => {
                let i = cluster.group_index(message.get(fields::IPADDR))?;
                self.acquire_if_free(i, "requested by req_resource");
            }
            // A manual mach_down has started these groups. This node now owns them, unless another node has them.
            ("resource", Some("mach_down"), _) => {
                for i in 0..cluster.groups.len() {
                    if !self.cluster.is_local(&self.cluster.groups[i]) {
                        self.acquire_if_free(i, "mach_down was run manually");
                    }
                }
            }
            // meatclient: an operator has powered off a node.
            ("meatware", ..) => {
                if let Err(why) = self.fencing.confirmed(cluster, message.get(fields::NODE).unwrap_or("")) {
                    log::warn!("meatclient: {why}; request ignored");
                }
            }
            // The checks fail because this node has removed its addresses.
            (repair::REPAIR, ..) if self.contact.withdrawal().is_some() => {}
            (repair::REPAIR, ..) => repair::repair(cluster, fencing, &mut self.moves, &self.losses, &message),
            (maintenance::COMMAND, ..) => maintenance::command(cluster, &request(Set::NONE), &message),
            (SPLIT_BRAIN, ..) => {
                let json = Json::parse(message.get(field::JSON)?).ok()?;
                split_brain::record(cluster, vec![SplitBrain::from_json(&json)]);
            }
            (full_disks::ROOM, ..) => full_disks::reported(cluster, &message),
            (readiness::READY, ..) => readiness::reported(cluster, &message),
            (health::HEALTHY, ..) => {
                self.strays.set_checked(cluster, &message);
                health::healthy(cluster, &message);
            }
            (repair::CLEAR, ..) if is_for_me != Some(false) => {
                repair::clear(cluster, &mut self.quorum.resets, &message)
            }
            _ => return Some(message),
        }
        None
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
}

/// Refuses a command that does not agree with an edit of haresources which has not been reloaded, or that would change the
/// configuration of a service.
fn unless_edited(cluster: &mut Cluster, files: &Files, request: Request, takes: bool) -> Option<Request> {
    if !request.is_command || request.is_forced() {
        return Some(request);
    }
    let selects = |line: &Group| request.selects(&cluster.me, line);
    let of_edit = files
        .edit
        .as_ref()
        .and_then(|edit| edit.objection(cluster, selects, takes));
    let objection = of_edit.map(str::to_owned);
    let Some(why) = objection.or_else(|| drift::objection_to_command(cluster, selects, takes)) else {
        return Some(request);
    };
    request.report(cluster, Progress::Refused, &why, None, None);
    None
}
