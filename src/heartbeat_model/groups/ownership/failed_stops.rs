//! The rule for a stop that has failed. The first case that applies decides:
//!
//! 1. If the move was optional, it is undone.
//! 2. If another node can take over safely, this node is reset ([`Resets`]).
//! 3. Otherwise the stop is retried, and the interrupted work continues when it succeeds. Meanwhile this node serves what it
//!    can. If that requires the stuck resource, the stop is undone, and its cause leads to another attempt after a pause.
//!
//! The family stays with the stuck resource. A node that is shutting down hands over the lines that are not tied to it.

use crate::groups::execution::member::{Actual, Member};
use crate::groups::protection::fencing::Fencing;
use crate::groups::protection::resets::{self, Resets};
use crate::groups::selection::{needs, siblings};
use crate::groups::state::cluster::{Cluster, Phase};
use crate::groups::state::families;
use crate::groups::state::group::{Group, Motive, Provider, Rivalry};
use crate::groups::state::peer::ClaimState;
use ha_base::ids::ResourceName;
use ha_base::status::{Problem, ProblemKind, millis};
use ha_base::time::{Duration, Instant};
use ha_conf::ResourceSpec;
use ha_conf::haresources::Role;

/// The status says what is going to happen to a stop that takes longer than this.
const SLOW_STOP: Duration = Duration::from_secs(5);

/// The gate allows starts for the blocked groups that are `permitted`.
pub(crate) fn resolve(cluster: &mut Cluster, resets: &mut Resets, fencing: &Fencing, permitted: &[ResourceName]) {
    for i in 0..cluster.groups.len() {
        limit_stop(cluster, i);
        if !cluster.groups[i].is_blocked() {
            if cluster.groups[i].is_releasing() && !is_served_elsewhere(cluster, &cluster.groups[i]) {
                cluster.groups[i].end_yielding();
            }
            cluster.groups[i].watch_undone_stop(&cluster.clock);
            continue;
        }
        let group = &mut cluster.groups[i];
        group.recheck_storage();
        let is_removed = |member: &Member| !group.listed_resources().contains(&member.spec);
        if resets::has_never_run(group) && group.stopping_member().is_some_and(is_removed) {
            group.forget_stuck_resource();
        }
        group.unblock_if_stopped(cluster.clock.now());
        let group = &cluster.groups[i];
        if is_rivalled(cluster, group) || cluster.phase != Phase::Serving {
            cluster.groups[i].motive = Motive::Fault;
        } else if group.motive.is_optional() && may_serve(cluster, group, permitted) && can_undo(group) {
            undo(cluster, i);
        }
    }
    resets.decide(cluster, fencing);
    for i in 0..cluster.groups.len() {
        if cluster.groups[i].is_blocked() {
            let group = &cluster.groups[i];
            let is_doomed = resets.is_due() || resets.would_reset(cluster, fencing, group);
            note_rivals(cluster, i, is_doomed);
            let may_serve = !is_doomed && may_serve(cluster, &cluster.groups[i], permitted);
            serve_and_retry(cluster, i, may_serve);
        }
    }
    if cluster.phase == Phase::Stopping {
        release_the_rest(cluster);
    }
}

/// A script is terminated early only if it has hung before, or if that lets an unplanned move be undone.
fn limit_stop(cluster: &mut Cluster, i: usize) {
    let group = &cluster.groups[i];
    let is_limited = group.stop_times.has_hung || group.motive == Motive::Preference;
    let limit = is_limited.then(|| resets::short_limit(cluster, group)).flatten();
    cluster.groups[i].stop_times.limit = limit;
}

/// Whether a live peer claims a line of the group's family that this node has too.
fn is_rivalled(cluster: &Cluster, group: &Group) -> bool {
    let is_on_peer = |line: &Group| cluster.peers.values().any(|peer| peer.alive && peer.holds(line.key()));
    let family = families::family_of(cluster, group);
    families::members(cluster, &family).any(|line| !line.is_stopped() && is_on_peer(line))
}

fn is_served_elsewhere(cluster: &Cluster, group: &Group) -> bool {
    let live_peers = cluster.peers.values().filter(|peer| peer.alive);
    let mut claims = live_peers.filter_map(|peer| peer.claims.get(group.key()));
    claims.any(|claim| matches!(claim.state, ClaimState::Starting | ClaimState::Running))
}

/// Whether the stuck resource is only what lies beneath the family's file systems, which have all been unmounted.
fn has_lost_storage(cluster: &Cluster, group: &Group) -> bool {
    let family = families::family_of(cluster, group);
    let members = families::members(cluster, &family).flat_map(|line| line.members().all());
    let mut mounts = members.filter(|member| member.spec.script == "Filesystem").peekable();
    group
        .stopping_member()
        .is_some_and(|member| member.role == Role::Storage)
        && mounts.peek().is_some()
        && mounts.all(|member| !member.may_be_up())
}

/// A peer normally yields to a blocked group. That is of no use if this node is about to be reset, or has lost the storage.
fn note_rivals(cluster: &mut Cluster, i: usize, is_doomed: bool) {
    let group = &cluster.groups[i];
    let is_rivalled = is_rivalled(cluster, group);
    let may_be_rivalled = is_rivalled || cluster.peers.values().any(|peer| !peer.has_reported && !peer.leaving);
    let serves_nothing = has_lost_storage(cluster, group) && group.addresses_maybe_up().count() == 0;
    let rivalry = if serves_nothing && is_served_elsewhere(cluster, group) {
        Rivalry::HasYielded
    } else if may_be_rivalled && (is_doomed || has_lost_storage(cluster, group)) {
        Rivalry::Yields
    } else {
        Rivalry::Keeps
    };
    let group = &mut cluster.groups[i];
    group.place.contested &= is_rivalled;
    if let Some(stuck) = group.stuck_mut() {
        stuck.is_rivalled = is_rivalled;
        stuck.rivalry = rivalry;
    }
}

fn may_serve(cluster: &Cluster, group: &Group, permitted: &[ResourceName]) -> bool {
    permitted.contains(group.key()) && !is_rivalled(cluster, group)
}

/// Nothing is started that a reload has removed, or that the next attempt at the removal would stop again.
fn can_undo(group: &Group) -> bool {
    let Some(stuck) = group.stuck() else { return false };
    let change = group.change();
    let can_stay = |resource: &ResourceSpec| {
        resource.name == stuck.resource && !stuck.is_release() && !group.removed && !change.would_interrupt()
    };
    !group.is_in_script() && change.outgoing().all(can_stay)
}

/// Whether a service that cannot be stopped has lost its storage, so that clients must not reach it.
fn serves_without_storage(cluster: &Cluster, group: &Group) -> bool {
    let Some(stuck) = group.stuck() else { return false };
    let is_lost = |member: &Member| member.role == Role::Storage && member.actual == Actual::Down;
    let earlier = group.members().all().iter();
    let mut earlier = earlier.take_while(|member| member.spec.name != stuck.resource);
    let has_failed = |provider: &Provider| {
        let line = &cluster.groups[provider.line];
        line.trouble.as_ref().is_some_and(|trouble| trouble.is_in_storage)
    };
    group.may_answer() && (stuck.has_bad_storage || earlier.any(is_lost) || group.providers.iter().any(has_failed))
}

/// Whether a service may be down that could run if the stuck resource stayed.
fn keeps_service_down(cluster: &Cluster, i: usize) -> bool {
    let is_down = |member: &Member| match member.role {
        Role::Service => !member.is_stuck,
        Role::Storage => !member.may_be_up(),
        Role::Address | Role::Notification => false,
    };
    let depends_on_it = |line: &Group| line.providers.iter().any(|provider| provider.line == i);
    cluster.groups[i].members().all().iter().any(is_down) || cluster.groups.iter().any(depends_on_it)
}

fn serve_and_retry(cluster: &mut Cluster, i: usize, may_serve: bool) {
    let group = &cluster.groups[i];
    let Some(stuck) = group.stuck() else { return };
    let is_serving = cluster.phase == Phase::Serving;
    let is_unsafe = serves_without_storage(cluster, group) || (stuck.is_rivalled && stuck.rivalry != Rivalry::Keeps);
    // A start that has failed is not repeated without a pause.
    let is_due = || {
        group
            .undone
            .as_ref()
            .is_none_or(|undone| cluster.clock.has_passed(undone.stays_until))
    };
    // Undoing the stop would start such a service again, so a shutdown might never end.
    let may_be_ending = |member: &Member| member.role == Role::Service && member.actual != Actual::Up;
    let is_left_to_end = !is_serving && group.stopping_member().is_some_and(may_be_ending);
    let is_useful = (stuck.was_working() && is_serving)
        || (keeps_service_down(cluster, i) && !group.is_paused && !is_left_to_end && is_due());
    if is_useful && may_serve && !is_unsafe && can_undo(group) {
        return undo(cluster, i);
    }
    if may_serve && !stuck.has_gathered {
        keep_siblings(cluster, i);
        if cluster.groups[i].may_answer() && !is_unsafe {
            cluster.groups[i].restore_addresses();
        }
    }
    let group = &mut cluster.groups[i];
    let is_left_alone = may_serve && is_serving && group.is_paused;
    if is_unsafe {
        group.remove_addresses();
    }
    if let Some(stuck) = group.stuck_mut() {
        stuck.has_gathered = may_serve;
        stuck.is_fresh = false;
    }
    if !is_left_alone {
        group.retry_stop(&cluster.clock);
    }
}

fn undo(cluster: &mut Cluster, i: usize) {
    keep_siblings(cluster, i);
    let group = &mut cluster.groups[i];
    group.place.contested = false;
    group.undo_stop(cluster.clock.now(), cluster.phase != Phase::Serving);
    cluster.touch();
}

/// The lines that a node does not hand over although it is shutting down: those that dependencies or a shared service tie to
/// the blocked one, directly or not. A line of addresses may lead to any sibling.
fn tied_lines(cluster: &Cluster, blocked: &Group) -> Vec<ResourceName> {
    let family = families::family_of(cluster, blocked);
    let mut keys = vec![blocked.key().clone()];
    loop {
        needs::add_tied_lines(cluster, &mut keys, 0);
        let (tied, others): (Vec<&Group>, Vec<&Group>) =
            families::members(cluster, &family).partition(|line| keys.contains(line.key()));
        let is_tied = |resource: &ResourceSpec| {
            let mut resources = tied.iter().flat_map(|line| line.resources());
            Role::of(resource).has_dependencies() && resources.any(|other| other == resource)
        };
        match others.iter().find(|line| line.resources().any(is_tied)) {
            Some(sharing) => keys.push(sharing.key().clone()),
            None => break,
        }
    }
    let addresses = families::members(cluster, &family).filter(|line| !line.spec.has_service());
    keys.extend(addresses.map(|line| line.key().clone()));
    keys
}

fn keep_siblings(cluster: &mut Cluster, i: usize) {
    let blocked = &cluster.groups[i];
    if !blocked.takes_turns() {
        return;
    }
    let why = format!("group {} cannot be stopped", blocked.key());
    let node = blocked.position.family.clone();
    let tied = (cluster.phase == Phase::Stopping).then(|| tied_lines(cluster, blocked));
    let mut needed: Vec<usize> = blocked.providers.iter().map(|provider| provider.line).collect();
    let graph = &cluster.graph;
    let stuck = blocked.stuck().and_then(|stuck| graph.find(i, &stuck.resource));
    needed.extend(
        stuck
            .into_iter()
            .flat_map(|id| graph.twins(id))
            .filter_map(|twin| twin.line),
    );
    for (j, line) in cluster.groups.iter_mut().enumerate() {
        if line.position.family == node && tied.as_ref().is_none_or(|tied| tied.contains(line.key())) {
            line.cancel_release(cluster.clock.now(), &why, needed.contains(&j));
        }
    }
}

/// Whether a released line keeps its claim, because it may yet have to stay with a blocked sibling.
pub(crate) fn may_stay(cluster: &Cluster, line: &Group) -> bool {
    let is_undecided = |other: &Group| {
        let is_open = other
            .stuck()
            .is_some_and(|stuck| !stuck.has_gathered && (!stuck.is_rivalled || stuck.rivalry == Rivalry::Keeps));
        is_open && other.position.family == line.position.family
    };
    line.can_stay() && line.takes_turns() && cluster.groups.iter().any(is_undecided)
}

/// Continues a shutdown with the lines that have stayed for a failed stop.
fn release_the_rest(cluster: &mut Cluster) {
    for i in 0..cluster.groups.len() {
        let line = &cluster.groups[i];
        let may_have_stayed = line.takes_turns() || line.spec.has_service();
        if may_have_stayed && line.is_wanted_here() && !siblings::is_stuck(cluster, line) {
            cluster.groups[i].release(&mut cluster.scripts, super::shutdown::WHY);
        }
    }
}

fn seconds_until(now: Instant, at: Instant) -> u128 {
    (at - now).as_millis().div_ceil(1000)
}

/// What happens next to a stop that has failed or is taking long, and when.
pub(crate) fn outlook(
    cluster: &Cluster,
    resets: &Resets,
    fencing: &Fencing,
    group: &Group,
    now: Instant,
) -> Option<String> {
    let resource = &group.stopping_member()?.spec.name;
    if resets.is_due() || cluster.is_self_fencing() {
        return Some(format!("this node is being reset unless {resource} stops"));
    }
    if let Some(stuck) = group.stuck() {
        return Some(if group.is_in_script() {
            "retrying the stop now".to_owned()
        } else if now > stuck.retry_at && group.is_paused {
            "the stop is retried when the group is resumed".to_owned()
        } else {
            format!("retrying the stop in {} s", seconds_until(now, stuck.retry_at))
        });
    }
    let since = group.stop_times.stopping_since;
    if now < since + SLOW_STOP {
        return None;
    }
    let timeout_at = since
        + group
            .stop_times
            .limit
            .unwrap_or(cluster.scripts.limit)
            .min(cluster.scripts.limit);
    let (at, result) = if group.motive.is_optional() {
        (timeout_at, "the move is undone")
    } else if resets.would_reset(cluster, fencing, group) {
        let hung_at = resets::hung_at(cluster, group).unwrap_or(timeout_at);
        let self_fencing = cluster.stop_within().unwrap_or_default();
        (hung_at.min(timeout_at) + self_fencing, "this node is reset")
    } else {
        (timeout_at, "the stop counts as failed")
    };
    let how = group.failed_attempt().map(|how| format!(" (its stop {how})"));
    let how = how.unwrap_or_default();
    Some(format!(
        "{resource} has been stopping for {} s{how}; {result} in {} s at the latest",
        (now - since).as_secs(),
        seconds_until(now, at)
    ))
}

/// A warning for each group that is still on its node because its stop has failed.
pub(crate) fn notices(cluster: &Cluster, now: Instant) -> impl Iterator<Item = Problem> {
    let notice = move |group| notice_here(cluster, group, now).or_else(|| notice_of_peer(cluster, group));
    cluster.groups.iter().filter_map(notice)
}

fn notice_here(cluster: &Cluster, group: &Group, now: Instant) -> Option<Problem> {
    let undone = group.undone.as_ref().filter(|_| group.is_wanted_here())?;
    let pause = seconds_until(now, undone.spared_until);
    let key = group.key();
    let next = if undone.was_optional && group.stop_times.has_hung {
        "fix the cause, or raise stop_within and resource_timeout if it is only slow, then move it again".to_owned()
    } else if undone.was_optional {
        format!("fix the cause, then move it again or run hb_monitor --clear {key}")
    } else if cluster.phase == Phase::Stopping {
        format!("the shutdown continues in {pause} s")
    } else if pause > 0 {
        format!("it can fail over again in {pause} s, or after hb_monitor --clear {key}")
    } else {
        format!("fix the cause, then run hb_monitor --clear {key}")
    };
    let text = format!("group {} stays on this node: {}", group.key(), undone.why);
    Some(failed_stop(group, text).remedy(next).since(millis(now - undone.at)))
}

fn notice_of_peer(cluster: &Cluster, group: &Group) -> Option<Problem> {
    let owner = cluster.peers.values().find(|peer| peer.runs(group))?;
    let reason = owner.reason(group).filter(|reason| reason.was_kept == Some(true))?;
    let text = format!("group {} stays on node {}: {}", group.key(), owner.name, reason.why);
    Some(failed_stop(group, text).on(&owner.name))
}

fn failed_stop(group: &Group, text: String) -> Problem {
    Problem::warning(ProblemKind::RecordedFailure, format!("{} stop", group.key()), text)
}
