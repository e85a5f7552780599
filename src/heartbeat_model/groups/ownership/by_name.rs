//! Moves of individually named groups, and dry runs: `hb_standby web`, `hb_takeover --dry-run`.
//!
//! These use a separate message type, so that heartbeat 3.0.6 cannot misread them as a request to move everything.

use super::moves::{Progress, Request, refusal, restarts};
use crate::groups::execution::kinds::service_name;
use crate::groups::protection::fencing::Fencing;
use crate::groups::selection::{candidates, needs};
use crate::groups::state::cluster::{Cluster, GroupOrder};
use crate::groups::state::families;
use crate::groups::state::group::Group;
use crate::groups::state::hb3::Ability;
use crate::groups::state::say::names;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::json::{Json, object};
use ha_base::msg::Message;
use ha_base::msg::request::field;
use ha_base::sorted;

/// The message type. `info` is `standby` or `takeover`.
pub const MOVE: &str = "hb_move";
/// The field that lists the groups, separated by spaces. A peer names a group by its key, and a command may also use
/// any of its resources.
pub const GROUPS: &str = "hb_keys";
/// The field that requests a dry run. The reply is the phase [`PLANNED`], with the plan as JSON.
pub const DRY: &str = "hb_dry_run";
pub const PLANNED: &str = "planned";
/// The type of an event for a command. Its `info` lists the services that the move restarts, separated by spaces.
pub const RESTARTS: &str = "hb_restarts";

/// Whether a peer's request applies to a group. A request that names no groups applies to its whole set.
pub(crate) fn selects(request: &Message) -> impl Fn(&ResourceName) -> bool {
    let keys: Option<sorted::Set<&str>> = request.get(GROUPS).map(|keys| keys.split_ascii_whitespace().collect());
    move |key| keys.as_ref().is_none_or(|keys| keys.contains(key.as_str()))
}

/// Adds the groups that a command names to its request, or refuses the command.
pub(crate) fn resolve(cluster: &mut Cluster, request: Request, message: &Message, takes: bool) -> Option<Request> {
    let why = match message.get(GROUPS).map(|words| find(cluster, words)).transpose() {
        Ok(Some(_)) if !cluster.takers_can(Ability::MoveSingleGroups) => {
            "a heartbeat 3.0.6 node can take only whole sets; specify all, local or foreign".to_owned()
        }
        Ok(named) => {
            let left_behind = providers_left_behind(cluster, named.as_deref().unwrap_or_default(), takes);
            if left_behind.is_empty() || request.is_forced() {
                return Some(Request {
                    may_separate: named.is_some(),
                    waives_storage: !left_behind.is_empty(),
                    named,
                    ..request
                });
            }
            let lines = names(left_behind);
            format!("it depends on {lines}, which would stay behind; name that too, or use --force to start without it")
        }
        Err(why) => why,
    };
    request.report(cluster, Progress::Refused, &why, None, None);
    None
}

fn find(cluster: &Cluster, words: &str) -> Result<Vec<ResourceName>, String> {
    let mut keys = Vec::new();
    for word in words.split_ascii_whitespace() {
        let key = find_one(cluster, word)?;
        if !keys.contains(key) {
            keys.push(key.clone());
        }
    }
    let named = keys.len();
    needs::add_tied_lines(cluster, &mut keys, named);
    let mut added = keys[named..].iter().filter_map(|key| cluster.group(key));
    match added.find(|line| line.is_paused).map(Group::key) {
        Some(key) => Err(format!(
            "the paused group {key} would have to move too; resume it, or name it too"
        )),
        None => Ok(keys),
    }
}

/// The lines that the moving lines depend on, and would not find on their next node.
fn providers_left_behind<'a>(cluster: &'a Cluster, keys: &[ResourceName], takes: bool) -> Vec<&'a ResourceName> {
    let is_on_peer = |line: &Group| cluster.peers.values().any(|peer| peer.alive && peer.holds(line.key()));
    let is_at_target = |line: &Group| if takes { !line.is_stopped() } else { is_on_peer(line) };
    let mut lines = Vec::new();
    for line in keys
        .iter()
        .filter_map(|key| cluster.group(key))
        .filter(|line| line.is_stopped() == takes)
    {
        for provider in line.providers.iter().filter(|provider| !provider.is_for_addresses) {
            let provider = &cluster.groups[provider.line];
            if !keys.contains(provider.key()) && !is_at_target(provider) && !lines.contains(&provider.key()) {
                lines.push(provider.key());
            }
        }
    }
    lines
}

/// The group that has this key, or else this resource, or else this service.
pub(crate) fn find_one<'a>(cluster: &'a Cluster, word: &str) -> Result<&'a ResourceName, String> {
    let tests: [&dyn Fn(&&Group) -> bool; 3] = [
        &|g| g.key().as_str() == word,
        &|g| g.resources().any(|r| r.is_called(word)),
        &|g| g.resources().any(|r| service_name(r) == Some(word)),
    ];
    let matching = |test| cluster.groups.iter().filter(test).map(Group::key).collect::<Vec<_>>();
    match tests.into_iter().map(matching).find(|found| !found.is_empty()) {
        Some(found) if found.len() == 1 => Ok(found[0]),
        Some(found) => Err(format!(
            "{word} appears in several groups; specify one by its first resource ({})",
            names(found)
        )),
        None => {
            let all = names(cluster.groups.iter().map(Group::key));
            Err(format!(
                "wrong resources({word}): no such group (configured groups: {all})"
            ))
        }
    }
}

/// Answers a dry run of a takeover, or else of a standby.
pub(crate) fn tell_plan(cluster: &mut Cluster, fencing: &Fencing, request: &Request, takes: bool) {
    if let Some(why) = refusal(cluster, fencing) {
        return request.report(cluster, Progress::Refused, why, None, None);
    }
    let Some(id) = &request.id else { return };
    let mut takers = sorted::Map::new();
    for groups in families::together(cluster, |g| {
        !takes && g.is_wanted_here() && request.selects(&cluster.me, g)
    }) {
        let taker = candidates::successor(cluster, &groups, request.accepts, request.accepted_lag).map(|p| &p.name);
        let taker = taker.ok_or_else(|| candidates::why_no_successor(cluster, &groups));
        takers.extend(groups.iter().map(|g| (g.key(), taker.clone())));
    }
    let plan_for = |group: &Group| {
        let is_here = group.is_wanted_here();
        let holder = cluster.peers.values().find(|p| p.alive && p.holds(group.key()));
        let from = is_here.then_some(&cluster.me).or(holder.map(|p| &p.name));
        let to = match (takes, is_here) {
            (true, true) => Err("this node already has it".to_owned()),
            (true, false) => request.objection(cluster, group).map_or(Ok(&cluster.me), Err),
            (false, _) => (takers.get(group.key()).cloned()).unwrap_or(Err("this node does not have it".to_owned())),
        };
        let name = |node: Option<&NodeName>| node.map_or(Json::Null, |n| n.as_str().into());
        // When a whole set is requested, omit the unaffected groups.
        if to.is_err() && request.named.is_none() && (takes || !is_here) {
            return None;
        }
        let moves = |line: &Group| request.selects(&cluster.me, line) && line.is_wanted_here() != takes;
        let services = to
            .as_ref()
            .map(|to| restarts(cluster, group, to, &moves))
            .unwrap_or_default();
        Some(object([
            ("group", group.key().as_str().into()),
            ("from", name(from)),
            ("to", name(to.as_ref().ok().copied())),
            ("why", to.err().unwrap_or_default().as_str().into()),
            ("restarts", Json::List(services.into_iter().map(Json::from).collect())),
        ]))
    };
    let selected = cluster.groups.iter().filter(|g| request.selects(&cluster.me, g));
    let plan = Json::List(selected.filter_map(plan_for).collect());
    let answer = Message::new("hb_phase")
        .with(field::REQID, id.as_str())
        .with(field::PHASE, PLANNED)
        .with(field::JSON, plan.to_string());
    cluster.orders.push(GroupOrder::Tell(answer));
}
