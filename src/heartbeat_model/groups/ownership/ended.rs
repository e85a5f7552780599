//! What follows when a group has reached its goal: the record of that, and the choice of its next node.

use super::counts::Counts;
use super::moves::Moves;
use super::{failover, legacy};
use crate::groups::protection::fencing::Fencing;
use crate::groups::selection::candidates;
use crate::groups::selection::replication::lag;
use crate::groups::state::cluster::{Cluster, Phase};
use crate::groups::state::disks::Lag;
use crate::groups::state::families;
use crate::groups::state::group::{Done, Group};
use crate::groups::state::hb3::Ability;
use crate::groups::state::health::Trouble;
use crate::groups::state::place::{MOVING_FOR, NextOwner};
use crate::groups::state::say::Say;
use crate::transitions::Kind;
use ha_base::ids::NodeName;
use ha_base::time::Instant;

/// Counts the result, and adds it to the recent events.
pub(crate) fn record(cluster: &mut Cluster, counts: &mut Counts, i: usize, done: &Done) {
    let group = &mut cluster.groups[i];
    group.stop_times.goal_reached(matches!(done, Done::Released));
    match done {
        Done::Limping { why } | Done::Blocked { why } => {
            Trouble::report(&mut group.trouble, cluster.clock.wall(), why, false)
        }
        Done::Restarted => drop(group.trouble.take_if(|trouble| !trouble.awaits_check)),
        Done::Acquired => group.trouble = None,
        Done::Released | Done::Failed { .. } | Done::Changed | Done::Restored | Done::NotRestored { .. } => {}
    }
    let (bad, text) = match done {
        Done::Acquired => {
            counts.acquisitions += 1;
            group.place.failovers += u64::from(std::mem::take(&mut group.place.arrival.is_failover));
            counts.takeovers += u64::from(group.place.had_by.take().is_some());
            (false, format!("is running here, {}", group.last))
        }
        Done::Released => {
            counts.releases += 1;
            (false, group.last.clone())
        }
        Done::Failed { why } => {
            counts.failures += 1;
            (true, format!("failed here: {why}"))
        }
        Done::Restarted => {
            counts.restarts += 1;
            (true, group.last.clone())
        }
        Done::Limping { why } => (true, format!("has failed here, and there is no failover target: {why}")),
        Done::Changed | Done::NotRestored { .. } => return,
        Done::Restored => (false, "its address was restored".to_owned()),
        Done::Blocked { why } => (true, format!("is stuck here: {why}")),
    };
    let key = group.key().clone();
    cluster.note(bad, Kind::Group, &key, text);
}

/// Records which node a group was released for.
pub(crate) fn released(cluster: &mut Cluster, moves: &Moves, i: usize) -> Option<Say> {
    let until = cluster.clock.now() + MOVING_FOR;
    let successor = candidates::after_release(cluster, &cluster.groups[i]).map(|p| p.name.clone());
    let to = match (cluster.phase, cluster.groups[i].place.departure.next_owner.take()) {
        (Phase::Stopping, _) | (_, Some(NextOwner::Peer(_))) => successor,
        (_, Some(NextOwner::ThisNode)) => Some(cluster.me.clone()),
        // The move itself reserves a set, for as long as it takes.
        (_, _) if moves.taker_of_set(cluster, &cluster.groups[i]).is_some() => None,
        (_, None | Some(NextOwner::WithSiblings)) => moves.taker_of(cluster.groups[i].key()).cloned(),
    };
    let asker = cluster.groups[i].place.departure.asked_by.take();
    let to = asker.clone().or(to).and_then(|to| lag::confirm_taker(cluster, i, to));
    let until_taken = |to: &NodeName| if *to == cluster.me { Instant::NEVER } else { until };
    let group = &mut cluster.groups[i];
    group.place.departure.moving = to.map(|to| (to.clone(), until_taken(&to)));
    group.place.departure.accepted_lag = Lag::None;
    Some(legacy::reply(group, &asker?, true))
}

/// Puts this node last in the order of the retries.
pub(crate) fn date_failure(cluster: &mut Cluster, i: usize) {
    let (now, has_rival) = (cluster.clock.now(), cluster.has_rival());
    let family = families::family_of(cluster, &cluster.groups[i]);
    let newest_of = |line: &Group| cluster.peers.values().filter_map(|p| p.failure(line.key())).max();
    let newest = families::members(cluster, &family).filter_map(newest_of).max();
    let group = &mut cluster.groups[i];
    // That node cannot see the failure, and gets its turn only if this one leaves the witness to it.
    if has_rival {
        group.failures.count_retry(now);
    }
    if let Some(newest) = newest {
        group.date_failure_after(newest);
    }
}

/// Names the successor of a group that has failed here. Otherwise the other nodes would wait in case a third node has it.
pub(crate) fn pass_on_failed(cluster: &mut Cluster, fencing: &Fencing, i: usize) {
    let key = cluster.groups[i].key();
    let is_free = !cluster.peers.values().any(|p| p.holds(key));
    let is_single = families::family_of(cluster, &cluster.groups[i]).len() == 1;
    if cluster.order.len() > 2
        && is_free
        && cluster.all_can(Ability::ReadClaims)
        && !cluster.groups[i].is_paused
        && (cluster.groups[i].place.departure.next_owner.is_some() || is_single)
        && !failover::is_alone(cluster, fencing, &cluster.groups[i])
    {
        let until = cluster.clock.now() + MOVING_FOR;
        cluster.groups[i].place.departure.moving = candidates::after_release(cluster, &cluster.groups[i])
            .map(|p| p.name.clone())
            .map(|to| (to, until));
    }
    cluster.groups[i].place.departure.next_owner = None;
}
