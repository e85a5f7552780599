//! What a reload adds to a family that is moving. It moves too, and whatever the administrator has already started of it is
//! stopped first.

use crate::groups::state::cluster::{Cluster, Phase};
use crate::groups::state::group::Group;
use crate::groups::state::resource_id::ResourceId;
use ha_base::ids::ResourceName;
use ha_base::sorted::{Map, Set};
use ha_conf::{Haresources, ResourceSpec};
use std::rc::Rc;

#[derive(Debug)]
struct NewLine {
    key: ResourceName,
    /// The old lines that it follows: those that it replaces, or else its family, or else all.
    leaders: Rc<[ResourceName]>,
}

#[derive(Debug)]
pub(crate) struct NewLines {
    lines: Vec<NewLine>,
    /// The resources of the old file.
    known: Set<ResourceId>,
    scripts: Vec<ResourceSpec>,
}

/// A resource with other options is still the old one, and is stopped in its turn.
fn is_same_instance(old: &ResourceSpec, new: &ResourceSpec) -> bool {
    let directories = old.directory().zip(new.directory());
    old.instance() == new.instance() && directories.is_none_or(|(old, new)| old == new)
}

fn keys_of<'a>(lines: impl IntoIterator<Item = &'a Group>) -> Option<Rc<[ResourceName]>> {
    let keys: Rc<[ResourceName]> = lines.into_iter().map(Group::key).cloned().collect();
    if keys.is_empty() { None } else { Some(keys) }
}

impl NewLines {
    /// Call this before the groups are given the lines of `file`.
    pub fn of(cluster: &Cluster, file: &Haresources) -> Self {
        let listed: Set<&ResourceName> = file.groups.iter().map(|line| line.key()).collect();
        let vanished: Vec<&Group> = cluster
            .groups
            .iter()
            .filter(|old| !listed.contains(old.key()))
            .collect();
        let mut families = Map::new();
        let mut lines = Vec::new();
        for new in file.groups.iter().filter(|line| cluster.group(line.key()).is_none()) {
            let family = families.entry(&new.node).or_insert_with(|| {
                let siblings = keys_of(cluster.groups.iter().filter(|old| old.spec.node == new.node));
                siblings.or_else(|| keys_of(&cluster.groups)).unwrap_or_default()
            });
            let is_replaced = |old: &&Group| old.resources().any(|resource| new.resources.contains(resource));
            let replaced = keys_of(vanished.iter().copied().filter(is_replaced));
            lines.push(NewLine {
                key: new.key().clone(),
                leaders: replaced.unwrap_or_else(|| Rc::clone(family)),
            });
        }
        let resources = cluster.groups.iter().flat_map(Group::resources);
        let known = resources.clone().map(ResourceId::of).collect();
        let scripts = resources
            .filter(|resource| resource.address().is_none())
            .cloned()
            .collect();
        Self { lines, known, scripts }
    }

    /// Adds a line to the keys of a move if its leaders are among them, apart from those that are down.
    pub fn add_to(&self, cluster: &Cluster, keys: &mut Vec<ResourceName>) {
        let moving: Set<ResourceName> = keys.iter().cloned().collect();
        let moves = |key: &ResourceName| moving.contains(key);
        let stays = |key: &ResourceName| !moves(key) && cluster.group(key).is_some_and(|g| g.place.unserved.is_none());
        for line in &self.lines {
            if line.leaders.iter().any(moves) && !line.leaders.iter().any(stays) {
                keys.push(line.key.clone());
            }
        }
    }

    /// Extends the releases on this node to the new resources.
    pub fn join_releases(&self, cluster: &mut Cluster) {
        let is_stopping = cluster.phase == Phase::Stopping;
        if !is_stopping && !cluster.groups.iter().any(Group::is_releasing) {
            return;
        }
        let is_new = |resource: &ResourceSpec| {
            !self.known.contains(&ResourceId::of(resource))
                && !self.scripts.iter().any(|old| is_same_instance(old, resource))
        };
        for line in &self.lines {
            let mut leaders = line.leaders.iter().filter_map(|key| cluster.group(key));
            if !leaders.clone().any(Group::is_wanted_here)
                && let Some(leader) = leaders.find(|leader| leader.is_releasing())
                && let Some(i) = cluster.group_index(Some(line.key.as_str()))
            {
                let next_owner = leader.place.departure.next_owner.clone();
                let sent_away = leader.place.departure.sent_away;
                let group = &mut cluster.groups[i];
                group.join_release(cluster.scripts.now.mono);
                group.place.departure.next_owner = next_owner;
                group.place.departure.sent_away = sent_away;
            } else if let Some(i) = cluster.group_index(Some(line.key.as_str()))
                && is_stopping
                && cluster.is_local(&cluster.groups[i])
            {
                cluster.groups[i].join_release(cluster.scripts.now.mono);
            }
        }
        for group in &mut cluster.groups {
            group.release_additions(is_new);
        }
    }
}
