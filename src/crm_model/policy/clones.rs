//! Placement of clone instances, and colocation with clones.

use super::input::{Clones, Colocation, Input, NodeIndex, ResourceIndex, Role, Shape};
use super::managed::is_left_alone;
use super::masters::{add_promotion_scores, best_said, head, promote};
use super::place::{Placer, Scores};
use super::wishes::{Wishes, factor};
use crate::cib::Score;
use std::cmp::Reverse;
use std::collections::BTreeMap;

fn of<'a>(placer: &Placer<'a>, clone: ResourceIndex) -> &'a Clones {
    match &placer.input.resources[clone].shape {
        Shape::Clone(clones) => clones,
        Shape::Primitive(_) | Shape::Group(_) => unreachable!("only called for clones"),
    }
}

pub(super) fn assign(placer: &mut Placer<'_>, clone: ResourceIndex) {
    let clones = of(placer, clone);
    if clones.promotable.is_some() {
        add_promotion_scores(placer, clones);
    }
    for i in placer.this_with[clone].clone() {
        placer.assign(placer.colocations[i].with);
    }
    for i in placer.with_this[clone].clone() {
        let c = placer.colocations[i].clone();
        let mut work = placer.scores[clone].clone();
        placer.hear(
            c.rsc,
            &mut work,
            c.attribute.as_deref(),
            factor(c.score),
            Wishes::Positive,
        );
        placer.scores[clone] = work;
    }
    distribute(placer, clone, clones);
    placer.assigned[clone] = Some(clones.instances.iter().find_map(|i| placer.assigned[*i].flatten()));
    if let Some((max, per_node)) = clones.promotable {
        promote(placer, clone, clones, max, per_node);
    }
}

/// The node on which an instance is running, if any.
pub(super) fn current(placer: &Placer<'_>, instance: ResourceIndex) -> Option<NodeIndex> {
    let primitives = placer.input.primitives(instance);
    primitives
        .iter()
        .find_map(|r| placer.state.running_on(*r).first().copied())
}

pub(super) fn failed(placer: &Placer<'_>, instance: ResourceIndex, n: NodeIndex) -> bool {
    let primitives = placer.input.primitives(instance);
    primitives
        .iter()
        .any(|r| placer.state.on.get(&(*r, n)).is_some_and(|h| h.failed))
}

fn is_blocked(placer: &Placer<'_>, instance: ResourceIndex) -> bool {
    let state = placer.state;
    let at = |r: ResourceIndex| state.on.range((r, NodeIndex::MIN)..=(r, NodeIndex::MAX));
    let primitives = placer.input.primitives(instance);
    primitives.into_iter().any(|r| at(r).any(|(_, here)| here.blocked))
}

fn available(input: &Input) -> usize {
    input.nodes.iter().filter(|n| n.is_usable()).count()
}

/// Whether the instances inherit a colocation of their clone. An optional positive colocation is inherited only if
/// there are fewer instances than available nodes.
pub(super) fn passes_on(input: &Input, clones: &Clones, score: Score) -> bool {
    clones.max < available(input) || score < Score::ZERO || score == Score::INFINITY
}

/// Places as many instances as allowed, starting with the running ones on their current nodes.
fn distribute(placer: &mut Placer<'_>, clone: ResourceIndex, clones: &Clones) {
    let input = placer.input;
    // Surplus instances are not placed.
    let (within, surplus) = clones.instances.split_at(clones.max.min(clones.instances.len()));
    for &i in surplus {
        for p in input.primitives(i).into_iter().chain([i]) {
            placer.scores[p].fill(Some(Score::BANNED));
            placer.assigned[p] = Some(None);
        }
    }
    let mut order = within.to_vec();
    order.sort_by_cached_key(|i| {
        let runs = current(placer, *i);
        let score = runs.and_then(|n| placer.scores[*i][n]).filter(|s| *s >= Score::ZERO);
        // An instance that is banned from its node counts as stopped, and sorts after the stopped ones.
        let banned = runs.is_some() && score.is_none();
        let n = runs.filter(|_| !banned);
        let usable = n.is_some_and(|n| input.nodes[n].is_usable());
        let broken = n.is_some_and(|n| failed(placer, *i, n));
        let wanted = best_said(placer, *i);
        (banned, Reverse(wanted), n.is_none(), !usable, broken, *i)
    });
    placer.turns[clone] = order.iter().chain(surplus).copied().collect();
    let available = available(input);
    let all = clones.max < available;
    let evenly = clones
        .max
        .checked_div(available)
        .unwrap_or(1)
        .max(1)
        .min(clones.per_node);
    // A surplus instance that is unmanaged keeps running, and so counts against new starts.
    let stays =
        |i: &&ResourceIndex| current(placer, **i).is_some() && is_left_alone(input, placer.state, head(input, **i));
    let kept = surplus.iter().filter(stays).count();
    let mut counts: BTreeMap<NodeIndex, usize> = BTreeMap::new();
    let mut placed = 0;
    // An instance that prefers another node stays where it is if that node's own instance has filled it.
    loop {
        let before = placed;
        for &i in &order {
            if placed < clones.max
                && placer.assigned[i].is_none()
                && let Some(n) = current(placer, i)
                && (!failed(placer, i, n) || is_blocked(placer, i))
                && one(placer, clone, i, Some(n), all, evenly, &mut counts)
            {
                placed += 1;
            }
        }
        if placed == before {
            break;
        }
    }
    // If every node gets an instance anyway, moving one to a better node would only restart it here.
    if !all && !clones.unique && clones.per_node == 1 {
        for &i in &order {
            if placer.assigned[i].is_none()
                && let Some(n) = current(placer, i)
                && !failed(placer, i, n)
                && keep(placer, clone, i, n, &mut counts)
            {
                placed += 1;
            }
        }
    }
    for &i in &order {
        if placer.assigned[i].is_some() {
            continue;
        }
        let healthy = current(placer, i).is_some_and(|n| input.nodes[n].is_usable() && !failed(placer, i, n));
        if placed + if healthy { 0 } else { kept } >= clones.max {
            for p in input.primitives(i).into_iter().chain([i]) {
                placer.scores[p].fill(Some(Score::BANNED));
            }
            placer.assign_to(i, None);
        } else if one(placer, clone, i, None, all, clones.per_node, &mut counts) {
            placed += 1;
        }
    }
}

/// Places an instance on its current node, however other nodes score. Returns whether it may run there.
fn keep(
    placer: &mut Placer<'_>,
    clone: ResourceIndex,
    instance: ResourceIndex,
    node: NodeIndex,
    counts: &mut BTreeMap<NodeIndex, usize>,
) -> bool {
    let others = placer.input.nodes.indices().filter(|n| *n != node);
    let mut others_full = others.map(|n| (n, 1)).collect();
    let is_kept = !counts.contains_key(&node) && one(placer, clone, instance, Some(node), false, 1, &mut others_full);
    if is_kept {
        counts.insert(node, 1);
    }
    is_kept
}

/// Places one instance. Returns whether it got a node, which must be `prefer` if that is given.
fn one(
    placer: &mut Placer<'_>,
    clone: ResourceIndex,
    instance: ResourceIndex,
    prefer: Option<NodeIndex>,
    all: bool,
    limit: usize,
    counts: &mut BTreeMap<NodeIndex, usize>,
) -> bool {
    let input = placer.input;
    // An instance is placed through itself or, for a group, through its first member.
    let first = input.primitives(instance).first().copied().unwrap_or(instance);
    let last = input.primitives(instance).last().copied().unwrap_or(instance);
    let inherit = |placer: &mut Placer<'_>| {
        for i in placer.this_with[clone].clone() {
            if passes_on(input, of(placer, clone), placer.colocations[i].score) {
                placer.this_with[first].push(i);
            }
        }
        for i in placer.with_this[clone].clone() {
            if all || placer.colocations[i].score < Score::ZERO {
                placer.with_this[last].push(i);
            }
        }
    };
    let lists = (placer.this_with[first].clone(), placer.with_this[last].clone());
    let backup: Vec<(ResourceIndex, Scores)> = input
        .primitives(instance)
        .into_iter()
        .map(|r| (r, placer.scores[r].clone()))
        .collect();
    if let Some(n) = prefer
        && placer.scores[first][n].is_none_or(|s| s < Score::ZERO)
    {
        return false;
    }
    inherit(placer);
    for n in input.nodes.indices() {
        let full = counts.get(&n).copied().unwrap_or(0) >= limit;
        let closed = placer.scores[clone][n].is_none_or(|s| s < Score::ZERO) || !input.nodes[n].is_usable();
        if full || closed {
            placer.scores[first][n] = Some(Score::BANNED);
        }
    }
    placer.assign_to(instance, prefer);
    // Restore the lists, so that a retry does not inherit the clone's colocations twice.
    (placer.this_with[first], placer.with_this[last]) = lists;
    match (placer.assigned[first].flatten(), prefer) {
        (Some(n), Some(wanted)) if n != wanted => {
            placer.unassign(instance);
            for (r, scores) in backup {
                placer.scores[r] = scores;
            }
            false
        }
        (Some(n), _) => {
            *counts.entry(n).or_default() += 1;
            true
        }
        (None, Some(_)) => {
            placer.unassign(instance);
            for (r, scores) in backup {
                placer.scores[r] = scores;
            }
            false
        }
        (None, None) => false,
    }
}

/// Colocates a resource with a clone: with any instance, or with the instance on the same node.
pub(super) fn go_with(placer: &mut Placer<'_>, r: ResourceIndex, c: &Colocation) {
    let input = placer.input;
    let clones = of(placer, c.with);
    if placer.assigned[c.with].is_none() {
        return;
    }
    let fits = |placer: &Placer<'_>, i: ResourceIndex| {
        if is_blocked(placer, i) {
            return None;
        }
        let head = input.primitives(i).first().copied().unwrap_or(i);
        let node = placer.assigned[head].flatten()?;
        let role_fits = match c.with_role {
            Some(role) => placer.role[head] == role,
            None => placer.role[head] != Role::Stopped,
        };
        role_fits.then_some(node)
    };
    if let Some((_, own)) = input.clone_of(r)
        && own.interleave
    {
        // Choose the instance on the highest-scoring node that has one.
        let score = |n: NodeIndex| placer.scores[r][n].unwrap_or(Score::BANNED);
        let mut nodes: Vec<NodeIndex> = input
            .nodes
            .indices()
            .filter(|n| placer.scores[r][*n].is_some())
            .collect();
        nodes.sort_by_key(|n| (Reverse(score(*n)), placer.load[*n], *n));
        let on = |n: NodeIndex| {
            placer.turns[c.with]
                .iter()
                .copied()
                .find(|i| fits(placer, *i) == Some(n))
        };
        match nodes.into_iter().find_map(on) {
            Some(i) => {
                let head = input.primitives(i).first().copied().unwrap_or(i);
                placer.go_with_primitive(r, c, head);
            }
            None if c.score == Score::INFINITY => placer.scores[r].fill(Some(Score::BANNED)),
            None => {}
        }
        return;
    }
    if c.score == Score::INFINITY {
        let nodes: Vec<NodeIndex> = clones.instances.iter().filter_map(|i| fits(placer, *i)).collect();
        for (n, score) in placer.scores[r].indexed_mut() {
            if !nodes.contains(&n) && score.is_some() {
                *score = Some(Score::BANNED);
            }
        }
        return;
    }
    for i in placer.turns[c.with].clone() {
        let head = input.primitives(i).first().copied().unwrap_or(i);
        // An unplaced instance counts as stopped.
        placer.go_with_primitive(r, c, head);
    }
}
