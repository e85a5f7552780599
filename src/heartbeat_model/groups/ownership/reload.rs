//! Applies an edited haresources to the groups of this node, resource by resource.
//!
//! A running group first stops the resources that have left it, and then starts the new ones. A resource that moves to
//! another group is stopped with its old group and started with the new one. [`crate::groups::configuration::files`] says when that is safe.

use super::moves::Moves;
use crate::groups::configuration::files::{Digests, Files};
use crate::groups::execution::sequencer::Wait;
use crate::groups::selection::needs;
use crate::groups::state::cluster::Cluster;
use crate::groups::state::families;
use crate::groups::state::group::{Group, is_service};
use crate::groups::state::layout::ResourceId;
use crate::groups::state::obstacle::{Obstacle, Permit};
use crate::groups::state::peer_file::has_other_file;
use crate::groups::state::place::{HEARD_WITHIN, NextOwner};
use crate::groups::state::readiness::{self, Cause};
use ha_base::ids::{NodeName, ResourceName};
use ha_base::sorted::Set;
use ha_base::status::{Problem, ProblemKind};
use ha_base::time::{Duration, Instant};
use ha_conf::{GroupSpec, Haresources};

const REMOVED: &str = "it is no longer in haresources";

/// Gives the groups their new lines.
pub(crate) fn begin(cluster: &mut Cluster, files: &mut Files, haresources: Haresources) {
    let digests = Digests::of(&haresources);
    let keys: Set<&ResourceName> = haresources.groups.iter().map(GroupSpec::key).collect();
    let vanished: Vec<Vanished> = cluster
        .groups
        .iter()
        .filter(|g| !keys.contains(g.key()))
        .filter_map(Vanished::of)
        .collect();
    match_groups(cluster, haresources, |spec, now| {
        let mut group = Group::new(spec, now);
        group.edited = true;
        let ids: Vec<ResourceId> = group.spec.resources.iter().map(ResourceId::of).collect();
        let mut candidates = vanished.iter().filter(|old| old.spec.node == group.spec.node);
        let renamed = candidates.clone().find(|old| old.has_any(&ids));
        let predecessor = renamed.or_else(|| candidates.find(|old| old.has_script_of(&group.spec)));
        group.place.is_new = predecessor.is_none();
        if let Some(old) = predecessor {
            group.place.next_owner = Some(NextOwner::Peer(old.server.clone()));
            group.place.sent_away = old.sent_away;
        }
        group
    });
    files.load(cluster, digests);
    let mut forgotten = false;
    for i in 0..cluster.groups.len() {
        if keeps_failures(cluster, &cluster.groups[i]) {
            cluster.groups[i].failures.end_pause(cluster.clock.now());
        } else {
            forgotten |= cluster.groups[i].failures.forget();
        }
    }
    if forgotten {
        cluster.ask_whether_forgotten();
    }
}

/// A reload must not stop or move running lines for an unchanged one that is down.
fn keeps_failures(cluster: &Cluster, group: &Group) -> bool {
    if group.is_kept_down() {
        return true;
    }
    let is_down = group.has_failed() && group.place.unserved.is_some();
    let family = families::family_of(cluster, group);
    is_down && !group.edited && families::members(cluster, &family).any(|line| line.place.unserved.is_none())
}

/// A line whose first resource is edited becomes a new group, but stays where it is. This is such a line before the edit.
struct Vanished {
    spec: GroupSpec,
    resources: Vec<ResourceId>,
    server: NodeName,
    sent_away: bool,
}

impl Vanished {
    fn of(group: &Group) -> Option<Self> {
        Some(Self {
            server: group.place.server.clone()?,
            spec: group.spec.clone(),
            resources: group.resources().map(ResourceId::of).collect(),
            sent_away: group.place.sent_away,
        })
    }

    fn has_any(&self, ids: &[ResourceId]) -> bool {
        ids.iter().any(|id| self.resources.contains(id))
    }

    /// Whether `new` begins with the same service, but with other arguments.
    fn has_script_of(&self, new: &GroupSpec) -> bool {
        is_service(&new.resources[0]) && self.spec.resources[0].script == new.resources[0].script
    }
}

/// Gives each line to the group with its key. Groups without a line remain until they are stopped.
pub(crate) fn match_groups(
    cluster: &mut Cluster,
    haresources: Haresources,
    new_group: impl Fn(GroupSpec, Instant) -> Group,
) {
    release_outdated_arrivals(cluster, &haresources);
    let mut old = std::mem::take(&mut cluster.groups);
    cluster.has_old_order = true;
    for spec in haresources.groups {
        cluster
            .groups
            .push(match old.iter().position(|g| g.key() == spec.key()) {
                Some(i) => {
                    let mut group = old.swap_remove(i);
                    group.redefine(spec);
                    group
                }
                None => new_group(spec, cluster.clock.now()),
            });
    }
    for mut gone in old.into_iter().filter(|g| !g.is_stopped()) {
        gone.removed = true;
        cluster.groups.push(gone);
    }
    cluster.make_index();
    for gone in cluster.groups.iter_mut().filter(|g| g.removed && !g.is_wanted_here()) {
        gone.release(&mut cluster.scripts, REMOVED);
    }
}

/// A line that the edit changes may be waiting for one that this node does not hold, and that the new file may lack. It is
/// acquired again in its new form.
fn release_outdated_arrivals(cluster: &mut Cluster, haresources: &Haresources) {
    for i in 0..cluster.groups.len() {
        let group = &cluster.groups[i];
        let lacks_provider = group
            .providers
            .iter()
            .any(|provider| cluster.groups[provider.line].is_stopped());
        let is_unchanged = || {
            haresources
                .groups
                .iter()
                .any(|new| new.resources == group.spec.resources)
        };
        if group.wait.is_some() && lacks_provider && !is_unchanged() {
            cluster.groups[i].release(&mut cluster.scripts, "its line has changed");
        }
    }
}

pub(crate) fn hold_back(cluster: &mut Cluster, i: usize, obstacle: Option<Obstacle>) {
    cluster.groups[i].held_back.clone_from(&obstacle);
    match obstacle {
        Some(Obstacle::FileConflict(why)) if cluster.groups[i].is_leftover() => {
            cluster.groups[i].release(&mut cluster.scripts, &why)
        }
        Some(Obstacle::FileConflict(why)) => set_conflict(cluster, i, Some(why)),
        Some(_) | None => set_conflict(cluster, i, None),
    }
}

/// Sets or clears the reason why a stopped group conflicts with the haresources of another node.
fn set_conflict(cluster: &mut Cluster, i: usize, why: Option<String>) {
    match why {
        Some(why) => readiness::set(cluster, i, Cause::Files, &why),
        None if cluster.groups[i].unready.is_some() => {
            // Of two nodes whose files have become the same, the one that reloaded waits for the other's confirmation.
            let agreed = cluster.order.len() == 2 && !cluster.peers.values().any(|p| has_other_file(cluster, p));
            readiness::clear(
                cluster,
                i,
                Cause::Files,
                if agreed { Duration::ZERO } else { HEARD_WITHIN },
            );
        }
        None => {}
    }
}

/// Whether the loaded file has a resource that has yet to be started in its line.
pub(crate) fn has_additions(cluster: &Cluster) -> bool {
    let is_new = |line: &Group| line.is_stopped() && line.place.server.is_none();
    cluster.groups.iter().any(|line| is_new(line) || line.awaits_addition())
}

/// Releases a group without a line, unless its replacement could not be started yet.
pub(crate) fn release_removed(cluster: &mut Cluster, files: &Files, i: usize) {
    let group = &mut cluster.groups[i];
    if group.is_wanted_here() && !files.awaits_other_node() {
        group.release(&mut cluster.scripts, REMOVED);
    }
}

/// Releases the groups without a line that are waiting for a resource which has been removed too.
pub(crate) fn release_removed_followers(cluster: &mut Cluster) {
    for i in 0..cluster.groups.len() {
        let group = &cluster.groups[i];
        if let Some(Wait::Dependency(resource)) = &group.wait
            && group.removed
            && !cluster
                .groups
                .iter()
                .any(|line| line.listed_resources().contains(resource))
        {
            cluster.groups[i].release(&mut cluster.scripts, REMOVED);
        }
    }
}

/// Whether a group that is held here is ready for the next step towards its new line. A removal that has failed is
/// repeated only if that interrupts no service.
pub(crate) fn is_changeable(cluster: &Cluster, moves: &Moves, i: usize) -> bool {
    let group = &cluster.groups[i];
    // A queued move does not count, because the move before it may be waiting for this change.
    let is_disturbed = group.place.contested || moves.taker_of(group.key()).is_some();
    let is_due = group.change_failure.is_none()
        || (group.has_failed_removal()
            && group.failures.is_retry_in_place_due(&cluster.clock)
            && !needs::have_working_user(cluster, group, group.change().outgoing()));
    group.change().is_pending() && group.can_change() && is_due && !is_disturbed
}

/// Stops the resources that have left the group's line, or else starts the new ones.
pub(crate) fn change(cluster: &mut Cluster, files: &Files, i: usize, permit: Result<Permit, Obstacle>) {
    let group = &cluster.groups[i];
    let has_followers = needs::dependents(cluster, group, group.change().outgoing())
        .next()
        .is_some();
    // The other node may be waiting for a resource that has only moved to another line.
    let is_regrouping = matches!(permit, Err(Obstacle::FileConflict(_))) && !files.awaits_other_node();
    let is_replacement = group.awaits_addition() && !is_regrouping;
    let would_interrupt = has_followers || is_replacement || group.change().would_interrupt();
    let group = &mut cluster.groups[i];
    if group.change().outgoing().next().is_some() {
        // The reload may be waiting for this very stop.
        let can_resume = matches!(permit, Ok(_) | Err(Obstacle::Reloading));
        if can_resume || !would_interrupt {
            group.stop_outgoing(&cluster.scripts);
        }
    } else if let Ok(permit) = permit {
        group.start_incoming(permit, &cluster.scripts);
    }
}

/// The running groups whose new lines cannot be applied.
pub(crate) fn unapplied_lines(cluster: &Cluster, files: &Files) -> Vec<Problem> {
    let notice = |group: &Group| {
        let problem = |why: &str| {
            let text = format!("group {}: its new line is not fully applied: {why}", group.key());
            Problem::bad(ProblemKind::Other, format!("{} line", group.key()), text)
        };
        match (&group.change_failure, group.change().is_pending() && !group.removed) {
            (Some((_, why)), _) => Some(problem(why).remedy("fix the cause, then run hb_monitor --clear")),
            (None, false) => None,
            (None, true) => match files.obstacle(cluster, group, group.change().incoming())? {
                Obstacle::FileConflict(why) => {
                    Some(problem(&why).remedy("run `ha_propagate haresources` on the node with the correct file"))
                }
                _ => None,
            },
        }
    };
    cluster.groups.iter().filter_map(notice).collect()
}
