//! Utilization: which nodes have the capacity for a resource and those colocated with it.

use super::input::{NodeIndex, Placement, ResourceIndex, Shape};
use super::managed::current;
use super::place::Placer;
use crate::cib::Score;
use std::cmp::{Ordering, Reverse};
use std::collections::BTreeMap;

type Amounts = BTreeMap<String, i64>;

impl Placer<'_> {
    pub(super) fn counts_capacity(&self) -> bool {
        self.input.settings.placement != Placement::Default
    }

    fn left(&self, n: NodeIndex, what: &str) -> i64 {
        let has = self.input.nodes[n].capacity.get(what).copied().unwrap_or(0);
        has - self.used[n].get(what).copied().unwrap_or(0)
    }

    fn has_room(&self, n: NodeIndex, for_it: &Amounts) -> bool {
        for_it.iter().all(|(what, amount)| self.left(n, what) >= *amount)
    }

    /// A primitive and all unplaced primitives that must run on the same node. A clone counts as one instance.
    fn together(&self, r: ResourceIndex) -> Vec<ResourceIndex> {
        let input = self.input;
        let mut found = vec![r];
        let mut at = 0;
        while let Some(&here) = found.get(at) {
            at += 1;
            let primaries = self.this_with[here].iter().map(|i| (*i, self.colocations[*i].with));
            let dependents = self.with_this[here].iter().map(|i| (*i, self.colocations[*i].rsc));
            let is_clone = |r: ResourceIndex| matches!(input.resources[r].shape, Shape::Clone(_));
            // A resource that depends on a clone can use another instance.
            let dependents = dependents.filter(|(_, other)| !is_clone(here) || is_clone(*other));
            for (i, other) in primaries.chain(dependents) {
                let c = &self.colocations[i];
                if c.score != Score::INFINITY || c.rsc_role.is_some() || c.with_role.is_some() {
                    continue;
                }
                let parts = match input.children(other).first() {
                    Some(_) if is_clone(other) && (self.assigned[other].is_some() || other == input.top(r)) => continue,
                    Some(instance) if is_clone(other) => [vec![other], input.primitives(*instance)].concat(),
                    Some(_) | None => input.primitives(other),
                };
                for p in parts {
                    if self.assigned[p].is_none() && !found.contains(&p) {
                        found.push(p);
                    }
                }
            }
        }
        found
    }

    /// Bans a primitive from nodes that lack the capacity for it and the resources colocated with it. If all nodes do,
    /// only the primitive itself has to fit, and the node with the most free capacity is returned as the preferred one.
    pub(super) fn keep_off_full_nodes(&mut self, r: ResourceIndex) -> Option<NodeIndex> {
        if !self.counts_capacity() {
            return None;
        }
        let mut all = Amounts::new();
        for one in self.together(r) {
            for (what, amount) in &self.input.resources[one].utilization {
                *all.entry(what.clone()).or_default() += amount;
            }
        }
        let usable =
            |n: &NodeIndex| self.input.nodes[*n].is_usable() && self.scores[r][*n].is_some_and(|s| s >= Score::ZERO);
        let any = self.used.indices().filter(usable).any(|n| self.has_room(n, &all));
        let current = current(self.input, self.state, r);
        let by_room = |a: &NodeIndex, b: &NodeIndex| {
            self.roomier(*a, *b)
                .then((Some(*b) == current).cmp(&(Some(*a) == current)))
        };
        let roomiest = self.used.indices().filter(usable).min_by(by_room);
        let own = &self.input.resources[r].utilization;
        let full: Vec<NodeIndex> = self
            .used
            .indices()
            .filter(|n| !self.has_room(*n, if any { &all } else { own }))
            .collect();
        for n in full {
            if let Some(score) = &mut self.scores[r][n] {
                *score = Score::BANNED;
            }
        }
        roomiest.filter(|_| !any)
    }

    pub(super) fn take_room(&mut self, r: ResourceIndex, n: NodeIndex, takes: bool) {
        for (what, amount) in &self.input.resources[r].utilization {
            *self.used[n].entry(what.clone()).or_default() += if takes { *amount } else { -amount };
        }
    }

    /// Breaks a tie between two nodes with the same score, before their names are compared.
    pub(super) fn freer(&self, a: NodeIndex, b: NodeIndex) -> Ordering {
        let by_load = self.load[a].cmp(&self.load[b]);
        match self.input.settings.placement {
            Placement::Default | Placement::Utilization => by_load,
            Placement::Minimal => Ordering::Equal,
            Placement::Balanced => self.roomier(a, b).then(by_load),
        }
    }

    /// Compares nodes by the number of utilization attributes in which each has more free capacity.
    fn roomier(&self, a: NodeIndex, b: NodeIndex) -> Ordering {
        let names = |n: NodeIndex| self.input.nodes[n].capacity.keys();
        let all: std::collections::BTreeSet<&String> = names(a).chain(names(b)).collect();
        let more = |a: NodeIndex, b: NodeIndex| all.iter().filter(|w| self.left(a, w) > self.left(b, w)).count();
        more(b, a).cmp(&more(a, b))
    }

    /// Sorts the resources by their claim to scarce capacity: priority, then the score on the current node, then the
    /// scores on all nodes, usable nodes first.
    pub(super) fn in_order_of_need(&self, order: &mut [ResourceIndex]) {
        let input = self.input;
        let mut nodes: Vec<NodeIndex> = input.nodes.indices().collect();
        let unusable = |n: &NodeIndex| !input.nodes[*n].is_usable();
        nodes.sort_by(|a, b| unusable(a).cmp(&unusable(b)).then_with(|| self.freer(*a, *b)));
        order.sort_by_cached_key(|r| {
            let scores = self.scores_with_primaries(*r);
            let score = |n: NodeIndex| Reverse(scores[n].unwrap_or(Score::BANNED));
            let current = input
                .primitives(*r)
                .into_iter()
                .filter_map(|p| current(input, self.state, p))
                .min();
            (
                Reverse(input.resources[*r].priority),
                current.map_or(Reverse(Score::BANNED), score),
                nodes.iter().copied().map(score).collect::<Vec<_>>(),
            )
        });
    }
}
