//! The commands of hb_maintenance, and the effect of the [`crate::groups::state::marks`] that they set.
//!
//! A node in *standby* is given no group, and hands its own over as soon as there is a taker. The services of a *paused*
//! group are not started or restarted in place, and the group is neither retried nor failed back. Neither changes when a
//! group must be stopped, so fencing and the quorum protocol are not affected.

use super::moves::{Progress, Request};
use super::{by_name, split_brain};
use crate::groups::selection::placement;
use crate::groups::state::cluster::{Cluster, Phase};
use crate::groups::state::group::Group;
use crate::groups::state::marks::{self, Marks, Switch};
use crate::groups::state::peer::{Claim, ClaimState, Peer};
use crate::groups::state::place::HEARD_WITHIN;
use crate::transitions::Kind;
use ha_base::ids::NodeName;
use ha_base::msg::{Message, fields};
use ha_base::problem::Condition;
use ha_base::sorted::Map;
use ha_base::words;
use ha_conf::AutoFailback;

/// A local message. `info` is a [`Verb`], and [`OBJECT`] names the node or the group. The reply is a phase, whose `info`
/// is the object's proper name.
pub const COMMAND: &str = "hb_maintenance";
pub const OBJECT: &str = "object";
/// This keeps the marks within one message.
const MAX_PAUSED: usize = 64;

words! {
    pub enum Verb {
        Standby = "standby",
        Online = "online",
        Pause = "pause",
        Resume = "resume",
        Acknowledge = "acknowledge",
    }
}

/// The reason for a refusal if the version of a live peer would ignore the marks.
fn older_peer(cluster: &Cluster) -> Option<String> {
    for peer in cluster.peers.values() {
        let is_member = peer.alive && !peer.leaving && peer.has_reported;
        if is_member && marks::digests_of(peer).is_none() {
            return Some(format!("node {} runs an older heartbeat; upgrade it first", peer.name));
        }
    }
    None
}

/// Why no standby is in force. Another node would otherwise wait for the node in standby to start a group.
pub(crate) fn why_no_standby(cluster: &Cluster) -> Option<String> {
    match cluster.mode {
        AutoFailback::Legacy => Some("standby needs \"auto_failback on\" or \"off\" in ha.cf".to_owned()),
        AutoFailback::On | AutoFailback::Off => older_peer(cluster),
    }
}

pub(crate) fn command(cluster: &mut Cluster, request: &Request, message: &Message) {
    let Some(verb) = message.get(fields::INFO).and_then(Verb::parse) else {
        request.report(cluster, Progress::Refused, "unknown command", None, None);
        return;
    };
    let object = message.get(OBJECT).unwrap_or_default();
    match change(cluster, verb, object) {
        Ok((name, marks)) => {
            if verb == Verb::Acknowledge {
                Condition::Events.clear("");
            }
            merge(cluster, marks);
            request.report(cluster, Progress::Done, &name, None, None);
        }
        Err(why) => request.report(cluster, Progress::Refused, &why, None, None),
    }
}

fn why_refused(cluster: &Cluster, verb: Verb) -> Option<String> {
    match verb {
        Verb::Acknowledge | Verb::Online | Verb::Resume => None,
        Verb::Standby | Verb::Pause if cluster.has_crm => Some("the crm manages the resources".to_owned()),
        Verb::Standby => why_no_standby(cluster),
        Verb::Pause => {
            let paused = cluster.marks.get().paused.iter().filter(|switch| switch.on).count();
            if paused >= MAX_PAUSED {
                return Some(format!("at most {MAX_PAUSED} groups can be paused; resume one first"));
            }
            older_peer(cluster)
        }
    }
}

/// The proper name of the object, and the marks that the command adds.
fn change(cluster: &Cluster, verb: Verb, object: &str) -> Result<(String, Marks), String> {
    if let Some(reason) = why_refused(cluster, verb) {
        return Err(reason);
    }
    let old = cluster.marks.get();
    let name = match verb {
        Verb::Acknowledge => String::new(),
        // The object may have been removed from the configuration.
        Verb::Online if is_on(&old.standby, object) => object.to_owned(),
        Verb::Resume if is_on(&old.paused, object) => object.to_owned(),
        Verb::Standby | Verb::Online => {
            let node = cluster
                .order
                .iter()
                .find(|node| node.as_str().eq_ignore_ascii_case(object));
            node.ok_or_else(|| format!("{object}: no such node"))?.to_string()
        }
        Verb::Pause | Verb::Resume => {
            let key = by_name::find_one(cluster, object)?;
            pause_of(cluster, key.as_str()).map_or(key.to_string(), |pause| pause.name.clone())
        }
    };
    let now = cluster.clock.wall();
    let mut new = Marks::default();
    match verb {
        Verb::Standby | Verb::Online => {
            new.standby = vec![marks::turn(&old.standby, &name, verb == Verb::Standby, now)]
        }
        Verb::Pause | Verb::Resume => new.paused = vec![marks::turn(&old.paused, &name, verb == Verb::Pause, now)],
        Verb::Acknowledge => {
            new.split_brains.clone_from(&old.split_brains);
            for record in &mut new.split_brains {
                record.acknowledged = true;
            }
        }
    }
    Ok((name, new))
}

/// Adds the marks of a command, a peer or a conflict, and logs what is new.
pub(crate) fn merge(cluster: &mut Cluster, marks: Marks) {
    let Some(old) = cluster.marks.merge(marks) else { return };
    let new = cluster.marks.get().clone();
    for switch in changed_switches(&old.standby, &new.standby) {
        let text = if switch.on { "is in standby" } else { "is online again" };
        log_change(cluster, Kind::Node, switch, text);
    }
    for switch in changed_switches(&old.paused, &new.paused) {
        let text = if switch.on { "was paused" } else { "was resumed" };
        log_change(cluster, Kind::Group, switch, text);
    }
    split_brain::note_changes(cluster, &old.split_brains, &new.split_brains);
    apply(cluster);
}

/// A node that has just started knows only from its peers that a paused group is down. It repeats their failure, so that they
/// can be restarted too.
fn repeat_failures(cluster: &mut Cluster) {
    for i in 0..cluster.groups.len() {
        let group = &cluster.groups[i];
        if group.is_paused && group.place.unserved.is_some() {
            if group.place.server.is_none() && !group.place.departure.is_requested && is_reported_down(cluster, group) {
                cluster.groups[i].keep_down(cluster.scripts.now);
            }
        } else if group.failures.is_hearsay() {
            let group = &mut cluster.groups[i];
            group.failures.forget();
            group.place.transit.postpone(cluster.clock.now() + HEARD_WITHIN);
            cluster.ask_whether_forgotten();
        }
    }
}

/// Whether the group or a line that it needs has failed on a peer, and no node has it.
fn is_reported_down(cluster: &Cluster, group: &Group) -> bool {
    let is_down = |line: &Group| has_failed_elsewhere(&cluster.peers, line) && placement::is_unowned(cluster, line);
    let mut providers = group.providers.iter();
    is_down(group) || providers.any(|provider| is_down(&cluster.groups[provider.line]))
}

/// The pause of a group, which has the name that the group has on the node where it was paused.
pub(crate) fn pause_of<'a>(cluster: &'a Cluster, key: &str) -> Option<&'a Switch> {
    let is_meant = |name: &str| {
        let mut listed = cluster.listed_as(name).into_iter();
        name == key || listed.any(|i| cluster.groups[i].key().as_str() == key)
    };
    let mut pauses = cluster.marks.get().paused.iter();
    pauses.find(|pause| pause.on && is_meant(&pause.name))
}

fn is_on(switches: &[Switch], name: &str) -> bool {
    marks::since(switches, name).is_some()
}

fn changed_switches<'a>(old: &'a [Switch], new: &'a [Switch]) -> impl Iterator<Item = &'a Switch> {
    new.iter().filter(move |switch| switch.on != is_on(old, &switch.name))
}

fn log_change(cluster: &mut Cluster, kind: Kind, switch: &Switch, text: &str) {
    log::info!("{} {} {text} (hb_maintenance)", kind.as_str(), switch.name);
    cluster.note(false, kind, &switch.name, text.to_owned());
}

fn has_failed_elsewhere(peers: &Map<NodeName, Peer>, group: &Group) -> bool {
    peers.values().any(|peer| peer.failure(group.key()).is_some())
}

/// Derives the state of the nodes and the groups from the marks.
pub(crate) fn apply(cluster: &mut Cluster) {
    let marks = cluster.marks.get();
    if cluster.has_crm || (marks.standby.is_empty() && marks.paused.is_empty()) {
        return;
    }
    let pauses = marks.paused.iter().filter(|pause| pause.on);
    let lines = |pause: &Switch| [cluster.group_index(Some(&pause.name)), cluster.listed_as(&pause.name)];
    let paused: Vec<usize> = pauses.flat_map(lines).flatten().collect();
    let is_in_force = why_no_standby(cluster).is_none();
    for peer in cluster.peers.values_mut() {
        peer.is_in_standby = is_in_force && is_on(&marks.standby, peer.name.as_str());
    }
    let was_in_standby = cluster.is_in_standby;
    cluster.is_in_standby = is_in_force && is_on(&marks.standby, cluster.me.as_str());
    let is_back = was_in_standby && !cluster.is_in_standby;
    let mut resumed = Vec::new();
    for (i, group) in cluster.groups.iter_mut().enumerate() {
        let is_paused = paused.contains(&i);
        if cluster.is_in_standby != was_in_standby {
            group.clear_undone_stop(cluster.clock.now());
        }
        let is_resumed = group.is_paused && !is_paused;
        // A node that has not seen the group running cannot be witnessing its failover.
        let is_unexpected = !group.is_paused || (group.place.server.is_none() && !group.place.departure.is_requested);
        let is_failing = || group.place.missing_line.is_some() || has_failed_elsewhere(&cluster.peers, group);
        if is_paused && is_unexpected && group.place.unserved.is_some() && is_failing() {
            group.place.needs_retry = true;
        }
        group.is_paused = is_paused;
        if is_paused && group.is_running() {
            group.trouble = None;
        }
        if is_resumed {
            resumed.push(i);
        }
        group.place.departure.sent_away &= !is_back;
        if is_back || is_resumed {
            group.failures.end_pause(cluster.clock.now());
        }
    }
    for i in resumed {
        resume(cluster, i);
    }
    repeat_failures(cluster);
}

/// During the pause, the administrator may have stopped anything on the owner. If there was no owner, anything may have been
/// started on any node.
fn resume(cluster: &mut Cluster, i: usize) {
    if cluster.groups[i].is_wanted_here() {
        cluster.groups[i].plan_full_check(cluster.clock.now());
        return;
    }
    let group = &mut cluster.groups[i];
    let is_taken = |claim: &Claim| !matches!(claim.state, ClaimState::Failed | ClaimState::Stopping);
    let has_owner = cluster
        .peers
        .values()
        .any(|peer| peer.claims.get(group.key()).is_some_and(is_taken));
    let was_down = group.place.needs_retry || has_failed_elsewhere(&cluster.peers, group);
    if was_down && !has_owner && cluster.phase == Phase::Serving {
        group.clean_up(&mut cluster.scripts);
    }
}
