//! The services that a move is going to restart, for the command that asks for it.

use crate::groups::execution::kinds::service_name;
use crate::groups::execution::sequencer::graph::Item;
use crate::groups::state::cluster::Cluster;
use crate::groups::state::group::Group;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::sorted;
use ha_conf::haresources::Role;

fn owner<'a>(cluster: &'a Cluster, line: &Group) -> Option<&'a NodeName> {
    if line.is_wanted_here() {
        return Some(&cluster.me);
    }
    let peer = cluster
        .peers
        .values()
        .find(|peer| peer.alive && peer.holds(line.key()))?;
    Some(&peer.name)
}

/// The names of the services that are stopped when `group` moves to `to`, in the order of haresources: its own, and those
/// that stay on either node but depend on one of its resources. `moves` selects all lines of the move.
pub fn restarts<'a>(
    cluster: &'a Cluster,
    group: &Group,
    to: &NodeName,
    moves: &dyn Fn(&Group) -> bool,
) -> Vec<&'a str> {
    let graph = &cluster.graph;
    let Some(line) = cluster.group_index(Some(group.key().as_str())) else {
        return Vec::new();
    };
    let line_of = |item: &Item| item.line.map(|line| &cluster.groups[line]);
    let stays_on = |item: &Item, node: &NodeName| {
        line_of(item).is_some_and(|line| !moves(line) && owner(cluster, line) == Some(node))
    };
    let is_sibling =
        |item: &Item| line_of(item).is_some_and(|line| line.takes_turns() && line.spec.node == group.spec.node);
    let from = owner(cluster, group);
    let mut stopped = Vec::new();
    for (node, is_giver) in from.map(|from| (from, true)).into_iter().chain([(to, false)]) {
        let is_kept = |id: &usize| graph.twins(*id).any(|twin| stays_on(twin, node));
        let changing: Vec<usize> = graph.of_line(line).filter(|id| !is_kept(id)).collect();
        let is_disturbed = |provider: &Item, user: usize| {
            let is_for_others = graph.twins(user).any(|twin| stays_on(twin, node) && !is_sibling(twin));
            let is_own = provider.line != Some(line) || !is_for_others;
            is_own || (is_giver && provider.stops_for_all_families(&graph.items[user]))
        };
        let users = graph.users_of(changing.clone(), is_disturbed);
        stopped.extend(users.into_iter().filter(|id| stays_on(&graph.items[*id], node)));
        if is_giver {
            stopped.extend(changing);
        }
    }
    sorted::sort(&mut stopped);
    let mut names = Vec::new();
    for item in stopped.into_iter().map(|id| &graph.items[id]) {
        if let (Role::Service, Some(name)) = (item.role, service_name(&item.resource))
            && !names.contains(&name)
        {
            names.push(name);
        }
    }
    names
}

/// The same for all lines of a move, separated by spaces.
pub fn all_restarts(cluster: &Cluster, keys: &[ResourceName], to: &NodeName) -> String {
    let moves = |line: &Group| keys.contains(line.key());
    let mut names = Vec::new();
    for group in cluster
        .groups
        .iter()
        .filter(|line| line.spec.has_service() && moves(line))
    {
        for name in restarts(cluster, group, to, &moves) {
            if !names.contains(&name) {
                names.push(name);
            }
        }
    }
    names.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::tests::fixtures::*;

    #[test]
    fn a_move_restarts_its_own_services_and_those_that_depend_on_its_resources() {
        #[rustfmt::skip]
        let table = [
            // file                                                  on b        moves       restarts
            ("a 10.0.0.1 web MailTo\na 10.0.0.2 db\n",               "",         "10.0.0.1", "web"),
            ("a LVM nfs 10.0.0.1\na ZFS nfs 10.0.0.2\n",             "",         "ZFS",      "nfs"),
            ("a LVM nfs mon 10.0.0.1\nb ZFS nfs 10.0.0.2\n",         "",         "ZFS",      "nfs mon"),
            ("a 10.0.0.1 apache\nb 10.0.0.2 apache\n",               "",         "10.0.0.2", ""),
            ("a 10.0.0.1 LVM db\na 10.0.0.2 web\n",                  "10.0.0.2", "10.0.0.1", "db web"),
            ("a 10.0.0.1 apache\nb 10.0.0.2 LVM\nb 10.0.0.3 cron\n", "10.0.0.3", "10.0.0.1", "apache"),
        ];
        for (file, on_peer, moving, expected) in table {
            let mut cluster = cluster(file);
            for i in 0..cluster.groups.len() {
                if cluster.groups[i].key().as_str() == on_peer {
                    b_claims(&mut cluster, &format!("{on_peer} running 1"));
                } else {
                    run(&mut cluster, i);
                }
            }
            let found = all_restarts(&cluster, &[moving.parse().unwrap()], &node("b"));
            assert_eq!(found, expected, "{file}");
        }
    }
}
