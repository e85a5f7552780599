//! Probes: the first check of a resource on a node, and what waits for its result.

use super::graph::{Act, Graph, Kind, RUNNABLE, WEAK};
use super::input::{Input, NodeIndex, PerResource, ResourceIndex, Role, Shape, Verb};
use super::steps::Steps;
use crate::cib::Score;
use std::collections::BTreeMap;

/// Delays every change to a set of related resources until all their probes have finished.
///
/// A plan assumes that an unprobed resource is stopped, so after a cleanup it restarts the resource's dependents. A
/// probe that finds the resource running aborts the transition, and nothing may have been stopped or started by then.
pub(super) fn order(input: &Input, graph: &mut Graph) {
    let family = families(input);
    let of = |graph: &Graph, wanted: fn(Kind) -> bool| -> Vec<(usize, ResourceIndex)> {
        let acts = graph
            .acts
            .iter()
            .enumerate()
            .filter(|(_, a)| a.is_done() && wanted(a.kind));
        acts.filter_map(|(i, a)| Some((i, family[a.rsc?]))).collect()
    };
    let mut barriers = BTreeMap::new();
    for (probe, family) in of(graph, |kind| kind == Kind::Probe) {
        let barrier = graph.add(Act::required(Kind::Probed, Some(family), None));
        barriers.insert(family, barrier);
        graph.edge(probe, barrier, WEAK);
    }
    let changes = |kind| {
        matches!(
            kind,
            Kind::Do(_)
                | Kind::Cancel(_)
                | Kind::Reload
                | Kind::MigrateTo(_)
                | Kind::MigrateFrom(_)
                | Kind::Migration(None)
        )
    };
    for (act, family) in of(graph, changes) {
        if let Some(barrier) = barriers.get(&family) {
            graph.edge(*barrier, act, 0);
        }
    }
}

/// Maps each resource to a representative of the resources linked to it by containment, order or anti-colocation.
fn families(input: &Input) -> PerResource<ResourceIndex> {
    let mut link: PerResource<ResourceIndex> = input.resources.indices().map(|r| input.top(r)).collect();
    let root = |link: &PerResource<ResourceIndex>, mut r: ResourceIndex| {
        while link[r] != r {
            r = link[r];
        }
        r
    };
    let ordered = input
        .orders
        .iter()
        .flat_map(|o| o.first.iter().map(|first| (*first, o.then)));
    let apart = input.colocations.iter().filter(|c| c.score == Score::BANNED);
    for (a, b) in ordered.chain(apart.map(|c| (c.rsc, c.with))) {
        let (a, b) = (root(&link, a), root(&link, b));
        link[a.max(b)] = a.min(b);
    }
    input.resources.indices().map(|r| root(&link, r)).collect()
}

impl Steps<'_> {
    /// Probes every resource on every node where its state is unknown. Without startup probes, this applies only where
    /// a history has been cleared or has expired.
    pub fn probes(&mut self) {
        let (input, state) = (self.input, self.state);
        // One probe per node covers all instances of an anonymous clone. Prefer the instance assigned to the node.
        let mut asked: BTreeMap<(&str, NodeIndex), (ResourceIndex, bool)> = BTreeMap::new();
        for (r, rsc) in input.resources.indexed() {
            if !matches!(rsc.shape, Shape::Primitive(_)) || rsc.orphan {
                continue;
            }
            for (n, node) in input.nodes.indexed() {
                let there = node.online && !node.ping && !node.unclean;
                let is_wanted = input.settings.probes || state.listed.contains(&(rsc.plain.clone(), n));
                if !there || !is_wanted || state.knows(&rsc.plain, n) || self.is_surplus(r, n) {
                    continue;
                }
                let belongs = self.places.node[r] == Some(n);
                let asked = asked.entry((&rsc.plain, n)).or_insert((r, belongs));
                if belongs && !asked.1 {
                    *asked = (r, true);
                }
            }
        }
        let mut probes: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        for ((plain, n), (r, _)) in asked {
            let mut act = Act::new(Kind::Probe, Some(r), Some(n));
            act.optional = false;
            act.runnable = !input.nodes[n].pending;
            probes.entry(plain).or_default().push(self.graph.add(act));
        }
        for (r, rsc) in input.resources.indexed() {
            // A running resource may continue and move even if a node cannot be probed.
            let bits = if state.running_on(r).is_empty() { RUNNABLE } else { 0 };
            for act in self.graph.of(r, Verb::Start) {
                for probe in probes.get(&*rsc.plain).into_iter().flatten() {
                    self.graph.edge(*probe, act, bits);
                }
            }
        }
    }

    /// Whether a node has a surplus instance of the resource's clone, whose missing members need no probe.
    fn is_surplus(&self, r: ResourceIndex, n: NodeIndex) -> bool {
        let Some((clone, clones)) = self.input.clone_of(r).filter(|(_, c)| !c.unique) else {
            return false;
        };
        let on = |n: NodeIndex, p: ResourceIndex| self.state.role(p, n) != Role::Stopped;
        let runs = |i: &ResourceIndex| self.input.primitives(*i).iter().any(|p| on(n, *p));
        let parts = self.input.primitives(clone);
        // A stopped group with a history here is also surplus if the preceding nodes run all allowed instances.
        let in_group = self.input.resources[r].parent != Some(clone);
        let left = |p: &ResourceIndex| self.state.traces.contains(&(self.input.resources[*p].plain.clone(), n));
        let before = self
            .input
            .nodes
            .indices()
            .take_while(|m| *m < n)
            .filter(|m| parts.iter().any(|p| on(*m, *p)))
            .count();
        clones.instances.iter().skip(clones.max).any(runs)
            || in_group && before >= clones.max && parts.iter().any(left) && !parts.iter().any(|p| on(n, *p))
    }
}
