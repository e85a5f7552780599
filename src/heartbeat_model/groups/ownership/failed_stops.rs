//! The rule for a stop that has failed. The first case that applies decides:
//!
//! 1. If the move was optional, it is undone.
//! 2. If another node can take over safely, this node is reset ([`Resets`]).
//! 3. Otherwise the stop is retried, and the interrupted work continues when it succeeds. Meanwhile this node serves what it
//!    can. If that requires the stuck resource, the stop is undone, and its cause leads to another attempt after a pause.
//!
//! The family stays with the stuck resource. A node that is shutting down hands over the lines that are not tied to it.

use crate::groups::execution::member::Member;
use crate::groups::protection::fencing::Fencing;
use crate::groups::protection::resets::{self, Resets};
use crate::groups::selection::{needs, siblings};
use crate::groups::state::cluster::{Cluster, Phase};
use crate::groups::state::families;
use crate::groups::state::group::{Group, Motive};
use ha_base::ids::ResourceName;
use ha_base::status::{Notice, millis};
use ha_base::time::{Duration, Instant};
use ha_conf::haresources::Role;

/// The status says what is going to happen to a stop that takes longer than this.
const SLOW_STOP: Duration = Duration::from_secs(5);

/// The gate allows starts for the blocked groups that are `permitted`.
pub(crate) fn resolve(cluster: &mut Cluster, resets: &mut Resets, fencing: &Fencing, permitted: &[ResourceName]) {
    for i in 0..cluster.groups.len() {
        limit_stop(cluster, i);
        let group = &mut cluster.groups[i];
        if !group.is_blocked() {
            continue;
        }
        let is_removed = |member: &Member| !group.listed_resources().contains(&member.spec);
        if resets::has_never_run(group) && group.stopping_member().is_some_and(is_removed) {
            group.forget_stuck_resource();
        }
        group.unblock_if_stopped(cluster.clock.now());
        let group = &cluster.groups[i];
        if group.motive != Motive::Fault && can_undo(cluster, group, permitted) {
            undo(cluster, i);
        } else if is_rivalled(cluster, group) || cluster.phase != Phase::Serving {
            cluster.groups[i].motive = Motive::Fault;
        }
    }
    resets.decide(cluster, fencing);
    for i in 0..cluster.groups.len() {
        if cluster.groups[i].is_blocked() {
            let group = &cluster.groups[i];
            let is_doomed = resets.is_due() || resets.would_reset(cluster, fencing, group);
            note_rivals(cluster, i, is_doomed);
            serve_and_retry(cluster, i, if is_doomed { &[] } else { permitted });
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
    let yields = may_be_rivalled && (is_doomed || has_lost_storage(cluster, group));
    let group = &mut cluster.groups[i];
    group.place.contested &= is_rivalled;
    if let Some(stuck) = group.stuck_mut() {
        stuck.is_rivalled = is_rivalled;
        stuck.yields = yields;
    }
}

fn may_serve(cluster: &Cluster, group: &Group, permitted: &[ResourceName]) -> bool {
    permitted.contains(group.key()) && !is_rivalled(cluster, group)
}

fn can_undo(cluster: &Cluster, group: &Group, permitted: &[ResourceName]) -> bool {
    group.is_blocked()
        && !group.is_in_script()
        && cluster.phase == Phase::Serving
        && group.change().outgoing().next().is_none()
        && may_serve(cluster, group, permitted)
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

fn serve_and_retry(cluster: &mut Cluster, i: usize, permitted: &[ResourceName]) {
    let group = &cluster.groups[i];
    let Some(stuck) = group.stuck() else { return };
    let may_serve = may_serve(cluster, group, permitted);
    // A start that has failed is not repeated without a pause.
    let is_due = || {
        group
            .undone
            .as_ref()
            .is_none_or(|undone| cluster.clock.has_passed(undone.stays_until))
    };
    let is_useful = stuck.was_working() || (keeps_service_down(cluster, i) && !group.is_paused && is_due());
    if is_useful && can_undo(cluster, group, permitted) {
        return undo(cluster, i);
    }
    if may_serve && !stuck.has_gathered {
        gather(cluster, i);
    }
    let is_left_alone = may_serve && cluster.phase == Phase::Serving && cluster.groups[i].is_paused;
    let group = &mut cluster.groups[i];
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
    group.undo_stop(cluster.clock.now(), group.motive != Motive::Fault);
    cluster.touch();
}

/// Brings back the siblings of a blocked group, and its addresses if they may lead to a service.
fn gather(cluster: &mut Cluster, i: usize) {
    keep_siblings(cluster, i);
    if cluster.groups[i].may_answer() {
        cluster.groups[i].restore_addresses();
    }
}

/// The lines that a node does not hand over although it is shutting down. A line of addresses may lead to any sibling.
fn tied_lines(cluster: &Cluster, blocked: &Group) -> Vec<ResourceName> {
    let mut keys = vec![blocked.key().clone()];
    needs::add_tied_lines(cluster, &mut keys, 0);
    let family = families::family_of(cluster, blocked);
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
    for line in cluster.groups.iter_mut().filter(|line| line.position.family == node) {
        if tied.as_ref().is_none_or(|tied| tied.contains(line.key())) {
            line.cancel_release(cluster.clock.now(), &why);
        }
    }
}

/// Whether a released line keeps its claim, because it may yet have to stay with a blocked sibling.
pub(crate) fn may_stay(cluster: &Cluster, line: &Group) -> bool {
    let is_undecided = |other: &Group| {
        let is_open = other
            .stuck()
            .is_some_and(|stuck| !stuck.has_gathered && !stuck.is_rivalled);
        is_open && other.position.family == line.position.family
    };
    line.can_stay() && line.takes_turns() && cluster.groups.iter().any(is_undecided)
}

/// Continues a shutdown with the lines that have stayed for a failed stop.
fn release_the_rest(cluster: &mut Cluster) {
    for i in 0..cluster.groups.len() {
        let line = &cluster.groups[i];
        let is_blocked_sibling = |other: &Group| other.is_blocked() && other.position.family == line.position.family;
        if line.takes_turns() && line.is_wanted_here() && !cluster.groups.iter().any(is_blocked_sibling) {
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
    let (at, result) = if group.motive != Motive::Fault {
        (timeout_at, "the move is undone")
    } else if resets.would_reset(cluster, fencing, group) {
        let hung_at = resets::hung_at(cluster, group).unwrap_or(timeout_at);
        (hung_at.min(timeout_at), "this node is reset")
    } else {
        (timeout_at, "the script is terminated and retried")
    };
    Some(format!(
        "{resource} has been stopping for {} s; {result} in {} s at the latest",
        (now - since).as_secs(),
        seconds_until(now, at)
    ))
}

/// A warning for each group that is still here because its stop has failed.
pub(crate) fn notices(cluster: &Cluster, now: Instant) -> impl Iterator<Item = Notice> {
    cluster
        .groups
        .iter()
        .filter(|group| group.is_wanted_here())
        .filter_map(move |group| {
            let undone = group.undone.as_ref()?;
            let next = if undone.was_optional || !siblings::is_stuck(cluster, group) {
                "fix the cause, then move it again or run hb_monitor --clear".to_owned()
            } else {
                format!("it can fail over again in {} s", seconds_until(now, undone.stays_until))
            };
            Some(Notice {
                text: format!("group {} stays on this node: {}; {next}", group.key(), undone.why),
                bad: false,
                since_ms: Some(millis(now - undone.at)),
            })
        })
}
