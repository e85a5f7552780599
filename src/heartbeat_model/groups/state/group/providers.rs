//! The dependencies between the groups, which are computed when they are given their lines.

use super::Group;
use crate::groups::execution::sequencer::graph::{Graph, Version};
use ha_base::ids::ResourceName;
use ha_base::sorted::{self, Map};
use ha_conf::GroupSpec;
use ha_conf::haresources::LineRules;

/// An earlier line that a line needs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Provider {
    /// Its position among the groups.
    pub line: usize,
    /// The last of its resources that is needed. That one needs those before it.
    pub up_to: ResourceName,
    /// The later line has no service, but its addresses may lead to this storage.
    pub is_for_addresses: bool,
}

/// Gives each group its providers according to the loaded file, and returns the graph for the sequencer. With
/// `has_old_order`, that also covers the lines as they were started.
pub fn find_dependencies(groups: &mut [Group], has_old_order: bool, rules: &LineRules) -> Graph {
    let mut listed = Version::default();
    for (i, group) in groups.iter().enumerate().filter(|(_, group)| !group.removed) {
        listed.lines.push(group.spec.clone());
        listed.groups.push(i);
    }
    let graph = Graph::new(groups.len(), &listed, &Version::default(), rules);
    for (i, group) in groups.iter_mut().enumerate() {
        group.providers = providers(&graph, i);
    }
    if !has_old_order {
        return graph;
    }
    Graph::new(groups.len(), &listed, &as_started(groups), rules)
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
    let mut last_needs: Map<usize, usize> = Map::new();
    let items = || graph.of_line(line).map(|id| &graph.items[id]);
    let is_for_addresses = !items().any(|item| item.role.has_dependencies());
    for &id in items().flat_map(|item| item.needs.iter().chain(&item.awaits)) {
        let need = &graph.items[id];
        if let (Some(provider), None) = (need.line, graph.find(line, &need.resource.name)) {
            let last = last_needs.entry(provider).or_insert(id);
            *last = id.max(*last);
        }
    }
    let provider = |(line, id): (usize, usize)| Provider {
        line,
        up_to: graph.items[id].resource.name.clone(),
        is_for_addresses,
    };
    last_needs.into_iter().map(provider).collect()
}
