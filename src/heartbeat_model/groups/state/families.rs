//! The *families*: the groups that prefer the same node. With `independent_groups on`, every group is a family of its own.

use super::cluster::Cluster;
use super::group::{Group, Position, find_dependencies};
use crate::groups::execution::sequencer::Ordering;
use ha_base::ids::NodeName;
use ha_base::sorted::{self, Map};
use std::rc::Rc;

/// The positions of a family's groups, in the order of haresources.
pub(crate) type Family = Rc<[usize]>;

/// Divides the listed groups into families. Call this after the groups have been given their lines.
pub(crate) fn find_families(cluster: &mut Cluster) {
    let mut families = divide(cluster, |group| &group.spec.node);
    let old_families = divide(cluster, |group| &group.position.family);
    for group in &mut cluster.groups {
        group.ordering = Ordering::None;
    }
    for family in families.iter().chain(&old_families) {
        if family.len() == 1 || !members(cluster, family).any(has_service) {
            continue;
        }
        for i in family {
            let group = &mut cluster.groups[*i];
            group.ordering = if has_service(group) {
                Ordering::WithAll
            } else {
                Ordering::WithServices
            };
        }
    }
    for family in &mut families {
        family.retain(|i| !cluster.groups[*i].removed);
    }
    for family in &families {
        let disks: Rc<[String]> = members(cluster, family)
            .flat_map(Group::drbd_resources)
            .map(str::to_owned)
            .collect();
        for i in family {
            cluster.groups[*i].family_disks = Rc::clone(&disks);
        }
    }
    families.retain(|family| !family.is_empty());
    sorted::sort_by_key(&mut families, |family| family[0]);
    cluster.families = families.into_iter().map(Family::from).collect();
    cluster.graph = find_dependencies(&mut cluster.groups, cluster.has_old_order, &cluster.line_rules);
}

/// Adopts the order of the loaded file when the stops of a reload are complete.
pub(crate) fn end_old_order(cluster: &mut Cluster) {
    let is_stopping = |group: &Group| group.is_releasing() || group.change().outgoing().next().is_some();
    if !cluster.has_old_order || cluster.groups.iter().any(is_stopping) {
        return;
    }
    cluster.has_old_order = false;
    for group in &mut cluster.groups {
        group.position = Position::of(&group.spec);
    }
    find_families(cluster);
}

fn divide(cluster: &Cluster, node_of: fn(&Group) -> &NodeName) -> Vec<Vec<usize>> {
    let mut families: Map<(&NodeName, usize), Vec<usize>> = Map::new();
    for (i, group) in cluster.groups.iter().enumerate() {
        let own = if cluster.line_rules.are_independent { i } else { 0 };
        families.entry((node_of(group), own)).or_default().push(i);
    }
    families.values().cloned().collect()
}

/// This includes a service that a reload has yet to stop.
fn has_service(group: &Group) -> bool {
    group.spec.has_service() || group.resources().any(|resource| resource.address().is_none())
}

pub(crate) fn members<'a>(cluster: &'a Cluster, family: &'a [usize]) -> impl Iterator<Item = &'a Group> + Clone {
    family.iter().map(|i| &cluster.groups[*i])
}

/// The listed siblings of a group, and the group itself.
pub(crate) fn family_of(cluster: &Cluster, group: &Group) -> Family {
    let is_theirs = |family: &&Family| cluster.groups[family[0]].spec.node == group.spec.node;
    if cluster.line_rules.are_independent || group.removed {
        cluster.group_index(Some(group.key().as_str())).into_iter().collect()
    } else {
        cluster.families.iter().find(is_theirs).cloned().unwrap_or_default()
    }
}

/// The selected groups, in lists that move as one.
pub(crate) fn together(cluster: &Cluster, is_selected: impl Fn(&Group) -> bool) -> Vec<Vec<&Group>> {
    let listed = cluster.families.iter().map(|family| members(cluster, family).collect());
    let removed = cluster.groups.iter().filter(|g| g.removed).map(|g| vec![g]);
    let mut lists: Vec<Vec<&Group>> = listed.chain(removed).collect();
    lists.iter_mut().for_each(|list| list.retain(|g| is_selected(g)));
    lists.retain(|list| !list.is_empty());
    lists
}
