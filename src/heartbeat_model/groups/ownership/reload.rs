//! Applies an edited haresources to the groups of this node, resource by resource.
//!
//! A running group first stops the resources that have left it, and then starts the new ones. A resource that moves to
//! another group is stopped with its old group and started with the new one. [`crate::groups::configuration::removals`]
//! says when that is safe.

use super::moves::Moves;
use super::stored_pauses;
use crate::groups::configuration::files::Files;
use crate::groups::execution::sequencer::Wait;
use crate::groups::selection::{needs, shapes};
use crate::groups::state::cluster::Cluster;
use crate::groups::state::families;
use crate::groups::state::group::{Group, is_service};
use crate::groups::state::obstacle::{Obstacle, Permit};
use crate::groups::state::peer_file::Version;
use crate::groups::state::place::{HEARD_WITHIN, NextOwner};
use crate::groups::state::readiness::{self, Cause};
use crate::groups::state::resource_id::ResourceId;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::sorted::Set;
use ha_base::status::{Problem, ProblemKind};
use ha_base::time::Instant;
use ha_conf::{GroupSpec, Haresources};

const REMOVED: &str = "it is no longer in haresources";

/// Gives the groups their new lines.
pub(crate) fn begin(cluster: &mut Cluster, files: &mut Files, haresources: Haresources) {
    let version = Version::of(&haresources);
    stored_pauses::note_before_edit(cluster);
    files.removals.note_edit(cluster, &haresources);
    let is_unchanged = |spec: &&GroupSpec| cluster.group(spec.key()).is_some_and(|old| !old.differs_from(spec));
    let unchanged = haresources.groups.iter().filter(is_unchanged);
    let unchanged: Set<ResourceName> = unchanged.map(GroupSpec::key).cloned().collect();
    let keys: Set<&ResourceName> = haresources.groups.iter().map(GroupSpec::key).collect();
    let vanished: Vec<Vanished> = cluster
        .groups
        .iter()
        .filter(|g| !keys.contains(g.key()))
        .filter_map(Vanished::of)
        .collect();
    match_groups(cluster, haresources, |spec, now| {
        let mut group = Group::new(spec, now);
        let ids: Vec<ResourceId> = group.spec.resources.iter().map(ResourceId::of).collect();
        let mut candidates = vanished.iter().filter(|old| old.spec.node == group.spec.node);
        let renamed = candidates.clone().find(|old| old.has_any(&ids));
        let predecessor = renamed.or_else(|| candidates.find(|old| old.has_script_of(&group.spec)));
        group.place.is_new = predecessor.is_none();
        if let Some(old) = predecessor {
            group.place.departure.next_owner = Some(NextOwner::Peer(old.server.clone()));
            group.place.departure.sent_away = old.sent_away;
        }
        group
    });
    files.load(cluster, version);
    let mut forgotten = false;
    for i in 0..cluster.groups.len() {
        if keeps_failures(cluster, &cluster.groups[i], &unchanged) {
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
fn keeps_failures(cluster: &Cluster, group: &Group, unchanged: &Set<ResourceName>) -> bool {
    if group.is_kept_down() {
        return true;
    }
    let is_down = group.has_failed() && group.place.unserved.is_some();
    let family = families::family_of(cluster, group);
    is_down
        && unchanged.contains(group.key())
        && families::members(cluster, &family).any(|line| line.place.unserved.is_none())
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
            sent_away: group.place.departure.sent_away,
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

/// Records why the files keep a stopped group or a leftover from starting. The peers cannot derive that storage is missing.
pub(crate) fn hold_back(cluster: &mut Cluster, i: usize, obstacle: Option<Obstacle>) {
    let group = &mut cluster.groups[i];
    group.held_back.clone_from(&obstacle);
    // An owner that now writes the line's first resource differently restarts it where it is.
    let owner = group.place.server.as_ref().and_then(|node| cluster.peers.get(node));
    if let Some(owner) = owner.filter(|peer| peer.file.withheld.contains(group.key().as_str())) {
        group.place.departure.next_owner = Some(NextOwner::Peer(owner.name.clone()));
    }
    match obstacle {
        Some(why) if group.is_leftover() && why != Obstacle::Reloading => {
            group.release(&mut cluster.scripts, &why.to_string())
        }
        Some(why @ (Obstacle::MissingStorage { .. } | Obstacle::OtherDevice { .. })) => {
            readiness::set(cluster, i, Cause::Files, &why.to_string())
        }
        Some(_) | None => readiness::clear(cluster, i, Cause::Files, HEARD_WITHIN),
    }
}

/// Whether the loaded file has a resource that has yet to be started in its line.
pub(crate) fn has_additions(cluster: &Cluster) -> bool {
    let is_new = |line: &Group| line.is_stopped() && line.place.server.is_none();
    cluster.groups.iter().any(|line| is_new(line) || line.awaits_addition())
}

/// Releases a group without a line.
pub(crate) fn release_removed(cluster: &mut Cluster, i: usize) {
    let group = &mut cluster.groups[i];
    if group.is_wanted_here() {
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
pub(crate) fn change(cluster: &mut Cluster, i: usize, permit: Result<Permit, Obstacle>) {
    let group = &cluster.groups[i];
    let has_followers = needs::dependents(cluster, group, group.change().outgoing())
        .next()
        .is_some();
    let would_interrupt = has_followers || group.awaits_addition() || group.change().would_interrupt();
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
        if let Some((_, why)) = &group.change_failure {
            return Some(problem(why).remedy(format!("fix the cause, then run hb_monitor --clear {}", group.key())));
        }
        if !group.is_wanted_here() || !group.change().is_pending() {
            return None;
        }
        if group.is_paused {
            return Some(problem("the group is paused").remedy("run hb_maintenance resume"));
        }
        let obstacle = shapes::obstacle(cluster, files).filter(|obstacle| *obstacle != Obstacle::Reloading)?;
        Some(problem(&obstacle.to_string()).remedy("run `ha_propagate haresources` on the node with the correct file"))
    };
    cluster.groups.iter().filter_map(notice).collect()
}
