//! Master/slave sets: promotion scores from agents and constraints, and the choice of masters.

use super::clones;
use super::freeze;
use super::input::{Clones, Colocation, Input, Location, NodeIndex, ResourceIndex, Role, Shape, Target, WithoutQuorum};
use super::managed::is_managed;
use super::place::{Placer, Scores};
use super::tickets;
use super::wishes::{Wishes, factor};
use crate::cib::Score;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// Whether a node's promotion score applies to this instance: the instance is or may be on the node, and is not banned.
fn counts(placer: &Placer<'_>, r: ResourceIndex, n: NodeIndex) -> bool {
    let (input, state) = (placer.input, placer.state);
    let knows = |r: ResourceIndex, n: NodeIndex| {
        state
            .on
            .get(&(r, n))
            .is_some_and(|h| h.known || h.role != Role::Stopped)
    };
    let allowed = placer.scores[r][n].is_some_and(|s| s >= Score::ZERO);
    let same_plain = |i: &ResourceIndex| input.resources[*i].plain == input.resources[r].plain;
    let nothing_known = !input.nodes.indices().any(|m| knows(r, m));
    let meant = match input.clone_of(r) {
        Some((_, clones)) if !clones.unique => {
            let mut all = clones
                .instances
                .iter()
                .flat_map(|i| input.primitives(*i))
                .filter(same_plain);
            match all.find(|i| state.role(*i, n) != Role::Stopped) {
                Some(active) => active == r,
                None => state.knows(&input.resources[r].plain, n),
            }
        }
        _ => false,
    };
    allowed && (meant || nothing_known || knows(r, n))
}

/// The promotion score that the agents set for a node with crm_master.
fn said_score(placer: &Placer<'_>, instance: ResourceIndex, n: NodeIndex) -> Option<Score> {
    let of_one = |r: ResourceIndex| {
        if !counts(placer, r, n) {
            return None;
        }
        let rsc = &placer.input.resources[r];
        let attributes = &placer.input.nodes[n].attributes;
        let by_name = |id: &str| attributes.get(&format!("master-{id}")).and_then(|v| Score::parse(v));
        let numbered = placer.state.numbered.get(&(rsc.plain.clone(), n));
        let old = numbered.and_then(|id| by_name(id));
        old.or_else(|| by_name(&rsc.plain)).or_else(|| by_name(&rsc.id))
    };
    let scores: Vec<Score> = placer
        .input
        .primitives(instance)
        .into_iter()
        .filter_map(of_one)
        .collect();
    let sum = scores.iter().fold(Score::ZERO, |sum, s| sum + *s);
    (!scores.is_empty()).then_some(sum)
}

/// An instance's highest promotion score on any usable node. Zero for a group, whose placement ignores these scores.
pub(super) fn best_said(placer: &Placer<'_>, instance: ResourceIndex) -> Score {
    let input = placer.input;
    if !input.is_promotable(instance) || input.primitive(instance).is_none() {
        return Score::ZERO;
    }
    let nodes = input.nodes.indices().filter(|n| input.nodes[*n].is_usable());
    let said = nodes.filter_map(|n| said_score(placer, instance, n)).max();
    said.unwrap_or_default().max(Score::ZERO)
}

/// Makes instances prefer the nodes on which they would be promoted.
pub(super) fn add_promotion_scores(placer: &mut Placer<'_>, clones: &Clones) {
    for &i in &clones.instances {
        // The placement of a group ignores promotion scores.
        if !matches!(placer.input.resources[i].shape, Shape::Primitive(_)) {
            continue;
        }
        let head = i;
        for n in placer.input.nodes.indices() {
            let open = placer.scores[head][n].is_some_and(|s| s >= Score::ZERO) && placer.input.nodes[n].is_usable();
            if let Some(score) = said_score(placer, i, n)
                && open
                && score > Score::ZERO
            {
                placer.add(head, n, score);
            }
        }
    }
}

pub(super) fn promote(placer: &mut Placer<'_>, clone: ResourceIndex, clones: &Clones, max: usize, per_node: usize) {
    let input = placer.input;
    let Wanted { own, by_node } = wanted(placer, clone, clones);
    let place = |placer: &Placer<'_>, i: ResourceIndex| placer.assigned[head(input, i)].flatten();
    let was = |i: ResourceIndex| {
        let roles = input.primitives(i).into_iter().map(|p| placer.state.strongest(p));
        roles.max().unwrap_or_default()
    };
    let (mut order, others): (Vec<ResourceIndex>, Vec<ResourceIndex>) =
        placer.turns[clone].iter().partition(|i| own.contains_key(*i));
    let rank = |i: ResourceIndex| match own[&i] {
        own if own < Score::ZERO => Some(own),
        _ => place(placer, i).and_then(|n| by_node[n]),
    };
    // Between equal ranks, a healthy instance precedes one that has failed or is not running yet.
    let is_weak =
        |i: ResourceIndex| clones::current(placer, i).map_or((true, false), |n| (false, clones::failed(placer, i, n)));
    // Otherwise an instance that cannot be promoted would have a working master demoted again and again.
    let suits_dependents = |i: ResourceIndex| rank(i) >= Some(own[&i]);
    let has_master = order
        .iter()
        .any(|i| was(*i) == Role::Master && !is_weak(*i).1 && suits_dependents(*i));
    let yields = |i: ResourceIndex| {
        let is_challenger = has_master && was(i) != Role::Master && rank(i) != Some(Score::INFINITY);
        is_challenger && place(placer, i).is_some_and(|n| has_failed_promotion(placer, i, n))
    };
    order.sort_by_key(|i| {
        (
            yields(*i),
            Reverse(rank(*i)),
            Reverse(was(*i)),
            Reverse(own[i]),
            is_weak(*i),
            *i,
        )
    });
    placer.turns[clone] = order.iter().chain(&others).copied().collect();
    let mut promoted: BTreeMap<NodeIndex, usize> = BTreeMap::new();
    let state = placer.state;
    let tended = |i: &ResourceIndex| input.primitives(*i).iter().any(|p| is_managed(input, state, *p));
    let (order, left_alone): (Vec<ResourceIndex>, Vec<ResourceIndex>) = order.into_iter().partition(tended);
    // Unmanaged masters keep their role, and are counted before any other instance is promoted.
    for i in left_alone.into_iter().filter(|i| was(*i) == Role::Master) {
        if let Some(n) = place(placer, i).filter(|_| is_complete(placer, i)) {
            *promoted.entry(n).or_default() += 1;
        }
    }
    // An incomplete group is not a master, whatever roles its members have, and is monitored as a slave.
    for &i in clones.instances.iter().filter(|i| !tended(i)) {
        if !is_complete(placer, i) {
            for p in input.primitives(i) {
                placer.role[p] = placer.role[p].min(Role::Slave);
            }
        }
    }
    // A master that cannot be demoted counts: its node has not joined yet, or it is a surplus instance and unmanaged.
    let stays = |i: &ResourceIndex| input.is_surplus(*i) && !tended(i);
    let pending = |i: &ResourceIndex| clones::current(placer, *i).is_some_and(|n| input.nodes[n].pending);
    let out_of_reach = clones
        .instances
        .iter()
        .filter(|i| was(**i) == Role::Master && (pending(i) || stays(i)))
        .count();
    // One that may be a master and cannot be stopped prevents a promotion, but does not displace a working master.
    let may_be_master = |i: &&ResourceIndex| {
        let is_stuck = |p: &ResourceIndex| {
            let mut places = state.running_on(*p).into_iter().map(|n| &state.on[&(*p, n)]);
            places.any(|here| here.may_be_master && (here.blocked || !tended(i)))
        };
        was(**i) != Role::Master && input.primitives(**i).iter().any(is_stuck)
    };
    let doubtful = clones.instances.iter().filter(may_be_master).count();
    for i in order {
        let Some(n) = place(placer, i) else { continue };
        let out_of_reach = out_of_reach + if was(i) == Role::Master { 0 } else { doubtful };
        let frozen =
            freeze::is_frozen(input) && was(i).max(freeze::may_regain(input, head(input, i), n)) != Role::Master;
        let room = promoted.get(&n).is_none_or(|here| *here < per_node)
            && promoted.values().sum::<usize>() + out_of_reach < max;
        let unfit = input
            .primitives(i)
            .iter()
            .any(|p| placer.state.on.get(&(*p, n)).is_some_and(|h| h.unfit));
        let willing = !unfit
            && input
                .primitives(i)
                .iter()
                .all(|p| input.resources[*p].target == Target::Any)
            && own[&i].min(by_node[n].unwrap_or_default()) >= Score::ZERO;
        let demoted = !input.settings.quorate && input.settings.without_quorum == WithoutQuorum::Demote;
        let able = is_complete(placer, i) && input.nodes[n].is_usable() && !frozen && !demoted;
        if room && willing && able {
            *promoted.entry(n).or_default() += 1;
            for p in input.primitives(i) {
                placer.role[p] = Role::Master;
            }
        }
    }
}

fn has_failed_promotion(placer: &Placer<'_>, instance: ResourceIndex, n: NodeIndex) -> bool {
    let input = placer.input;
    input.primitives(instance).into_iter().any(|p| {
        let count = format!("fail-count-{}#promote_0", input.resources[p].plain);
        input.nodes[n].transient.get(&count).is_some_and(|value| value != "0")
    })
}

/// The primitive that determines an instance's placement: the instance itself, or the first member of its group.
pub(super) fn head(input: &Input, instance: ResourceIndex) -> ResourceIndex {
    input.primitives(instance).first().copied().unwrap_or(instance)
}

/// A group can be promoted only if all members are placed and none has a negative priority or is an unmanaged slave.
fn is_complete(placer: &Placer<'_>, instance: ResourceIndex) -> bool {
    let (input, state) = (placer.input, placer.state);
    let members = input.primitives(instance);
    let fit = |p: &ResourceIndex| match is_managed(input, state, *p) {
        true => input.resources[*p].priority >= Score::ZERO,
        false => state.strongest(*p) == Role::Master,
    };
    members.iter().all(|p| placer.assigned[*p].flatten().is_some())
        && (members == [instance] || members.iter().all(fit))
}

/// The promotion preference of each placed instance.
struct Wanted {
    /// The instance's own score. An instance with a negative score is never promoted.
    own: BTreeMap<ResourceIndex, Score>,
    /// Includes the placement score and the preferences of resources colocated with the master.
    by_node: Scores,
}

fn wanted(placer: &mut Placer<'_>, clone: ResourceIndex, clones: &Clones) -> Wanted {
    let input = placer.input;
    let mut by_node: Scores = input.nodes.filled(None);
    let mut own = BTreeMap::new();
    for &i in &clones.instances {
        let Some(n) = placer.assigned[head(input, i)].flatten() else {
            continue;
        };
        // Without a score from the agent, only a constraint can cause a promotion.
        let mut score = said_score(placer, i, n).unwrap_or(Score::new(-1));
        let is_fixed =
            |p: &ResourceIndex| !is_managed(input, placer.state, *p) && placer.state.role(*p, n) == Role::Master;
        if input.primitives(i).iter().any(is_fixed) {
            // An unmanaged master keeps its role regardless of scores.
            score = Score::INFINITY;
        }
        if !tickets::may_promote(input, clone) {
            score = Score::BANNED;
        }
        let here = |l: &&Location| l.of_master && l.rsc == clone && l.node == n;
        for location in input.locations.iter().filter(here) {
            score = score + location.score;
        }
        // The promotion score of a group ignores these colocations.
        let heeds = matches!(input.resources[i].shape, Shape::Primitive(_));
        for k in placer.this_with[clone].clone().into_iter().filter(|_| heeds) {
            let c = placer.colocations[k].clone();
            if c.rsc_role.is_some() && clones::passes_on(input, clones, c.score) {
                score = score + promotion_with(placer, &c, n);
            }
        }
        placer.promotion.push((i, n, score));
        own.insert(i, score);
        let with_place = placer.scores[clone][n].unwrap_or_default() + score;
        by_node[n] = Some(by_node[n].map_or(with_place, |w| w.max(with_place)));
    }
    for k in placer.this_with[clone].clone() {
        let c = placer.colocations[k].clone();
        if c.rsc_role == Some(Role::Master) {
            placer.hear(
                c.with,
                &mut by_node,
                c.attribute.as_deref(),
                factor(c.score),
                Wishes::All,
            );
        }
    }
    for k in placer.with_this[clone].clone() {
        let c = placer.colocations[k].clone();
        if c.with_role == Some(Role::Master) {
            let factor = factor(c.score);
            placer.hear(c.rsc, &mut by_node, c.attribute.as_deref(), factor, Wishes::Positive);
        }
    }
    Wanted { own, by_node }
}

/// The contribution of a colocation of the master role to the promotion score on `n`.
fn promotion_with(placer: &mut Placer<'_>, c: &Colocation, n: NodeIndex) -> Score {
    placer.assign(c.with);
    // In a mutual colocation, the other resource is waiting for this decision, and will follow it.
    if placer.assigned[c.with].is_none() {
        return Score::ZERO;
    }
    let input = placer.input;
    let with_clone = matches!(input.resources[c.with].shape, Shape::Clone(_));
    let there = input.primitives(c.with).into_iter().any(|r| {
        let role_fits = c.with_role.is_none_or(|role| placer.role[r] == role);
        placer.assigned[r].flatten() == Some(n) && role_fits
    });
    match there {
        // Any instance will do, so the constraint favours no node.
        true if with_clone && c.with_role.is_none() && c.score == Score::INFINITY => Score::ZERO,
        true if c.rsc_role == Some(Role::Slave) => -c.score,
        true => c.score,
        false if c.score == Score::INFINITY && c.rsc_role == Some(Role::Master) => Score::BANNED,
        false => Score::ZERO,
    }
}
