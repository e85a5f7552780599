//! The dependencies between the groups, which are computed when they are given their lines.

use super::Group;
use crate::groups::execution::sequencer::graph::{Graph, Version};
use ha_base::sorted::{self, Map};
use ha_conf::GroupSpec;
use ha_conf::haresources::Role;

/// What a line needs from an earlier one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Bond {
    /// The line has no service, but its addresses may lead to the storage of the earlier one.
    Address,
    Service,
    Storage,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Provider {
    /// The position of the earlier line among the groups.
    pub line: usize,
    pub bond: Bond,
}

/// Gives each group its providers according to the loaded file, and returns the graph for the sequencer. With
/// `has_old_order`, that also covers the lines as they were started.
pub fn find_dependencies(groups: &mut [Group], has_old_order: bool, are_independent: bool) -> Graph {
    let mut listed = Version::default();
    for (i, group) in groups.iter().enumerate().filter(|(_, group)| !group.removed) {
        listed.lines.push(group.spec.clone());
        listed.groups.push(i);
    }
    let graph = Graph::new(groups.len(), &listed, &Version::default(), are_independent);
    for (i, group) in groups.iter_mut().enumerate() {
        group.providers = providers(&graph, i);
    }
    if !has_old_order {
        return graph;
    }
    Graph::new(groups.len(), &listed, &as_started(groups), are_independent)
}

fn as_started(groups: &[Group]) -> Version {
    let mut held: Vec<usize> = (0..groups.len()).filter(|i| !groups[*i].is_stopped()).collect();
    sorted::sort_by(&mut held, |a, b| groups[*a].position.cmp(&groups[*b].position));
    let line = |i: &usize| GroupSpec {
        node: groups[*i].position.family.clone(),
        resources: groups[*i].resources().cloned().collect(),
        line: groups[*i].position.line,
    };
    Version {
        lines: held.iter().map(line).collect(),
        groups: held,
    }
}

/// The earlier lines that a line needs, except for resources that it has itself.
fn providers(graph: &Graph, line: usize) -> Vec<Provider> {
    let mut bonds: Map<usize, Bond> = Map::new();
    let items = || graph.of_line(line).map(|id| &graph.items[id]);
    let has_service = items().any(|item| item.role.has_dependencies());
    for need in items().flat_map(|item| item.needs.iter().chain(&item.awaits)) {
        let need = &graph.items[*need];
        let (Some(provider), None) = (need.line, graph.find(line, &need.resource.name)) else {
            continue;
        };
        let bond = match need.role {
            _ if !has_service => Bond::Address,
            Role::Storage => Bond::Storage,
            Role::Service | Role::Address | Role::Notification => Bond::Service,
        };
        let strongest = bonds.entry(provider).or_insert(bond);
        *strongest = bond.max(*strongest);
    }
    bonds.into_iter().map(|(line, bond)| Provider { line, bond }).collect()
}
