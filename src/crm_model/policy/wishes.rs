//! Colocation: how dependents influence the placement of their primary, and how that placement constrains them.

use super::clones;
use super::input::{Colocation, NodeIndex, ResourceIndex, Role, Shape};
use super::place::{Placer, Scores};
use crate::cib::Score;
use std::collections::BTreeSet;

/// How the scores of dependents are merged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Wishes {
    All,
    /// Ignore any contribution that would make an allowed node's score negative.
    Positive,
}

impl Placer<'_> {
    fn value(&self, n: NodeIndex, attribute: Option<&str>) -> Option<String> {
        match attribute {
            None | Some("#uname") => Some(self.input.nodes[n].uname.clone()),
            Some(name) => self.input.nodes[n].attributes.get(name).cloned(),
        }
    }

    /// Applies the colocation `c`, whose primary is already placed, to the scores of `r`.
    pub(super) fn go_with(&mut self, r: ResourceIndex, c: &Colocation) {
        // Roles are decided after placement, but two kinds of constraint also restrict the instance itself. Every
        // instance starts as a slave, and Pacemaker keeps all instances with a clone that one role depends on.
        let with_any_instance =
            c.score == Score::INFINITY && c.with_role.is_none() && self.input.clone_of(c.with).is_some();
        match c.rsc_role {
            Some(Role::Master) if with_any_instance => {
                let before = self.scores[r].clone();
                clones::go_with(self, r, c);
                if !self.any_left(&self.scores[r]) {
                    self.scores[r] = before;
                }
                return;
            }
            Some(Role::Slave) if with_any_instance || c.score == Score::BANNED => {}
            Some(_) => return,
            None => {}
        }
        let primary = match &self.input.resources[c.with].shape {
            Shape::Primitive(_) => Some(c.with),
            Shape::Group(members) if c.score == Score::INFINITY => members.last().copied(),
            Shape::Group(members) => members.first().copied(),
            Shape::Clone(_) => {
                clones::go_with(self, r, c);
                return;
            }
        };
        if let Some(primary) = primary {
            self.go_with_primitive(r, c, primary);
        }
    }

    pub(super) fn go_with_primitive(&mut self, r: ResourceIndex, c: &Colocation, primary: ResourceIndex) {
        let Some(place) = self.assigned[primary] else { return };
        if c.with_role.is_some_and(|role| role != self.role[primary]) {
            return;
        }
        let wanted = place.and_then(|n| self.value(n, c.attribute.as_deref()));
        let mut work = self.scores[r].clone();
        for (n, score) in work.indexed_mut() {
            let Some(old) = *score else { continue };
            *score = Some(match (&wanted, self.value(n, c.attribute.as_deref())) {
                (None, _) if c.score < Score::ZERO => old,
                (None, _) => old + -c.score,
                (Some(w), Some(v)) if *w == v => {
                    if c.score < Score::INFINITY {
                        old + c.score
                    } else {
                        old
                    }
                }
                (Some(_), _) if c.score >= Score::INFINITY => Score::BANNED,
                (Some(_), _) => old,
            });
        }
        if c.score.is_infinite() || self.any_left(&work) {
            self.scores[r] = work;
        }
    }

    /// Adds the scores of `who` and of its dependents to `work`, unless they leave no node.
    pub(super) fn hear(
        &mut self,
        who: ResourceIndex,
        work: &mut Scores,
        attribute: Option<&str>,
        factor: f64,
        wishes: Wishes,
    ) {
        self.hear_chain(who, work, attribute, factor, wishes, Vec::new());
    }

    /// `vetoed` are the nodes that an earlier resource of the chain cannot use. Its dependents do not raise them again.
    fn hear_chain(
        &mut self,
        who: ResourceIndex,
        work: &mut Scores,
        attribute: Option<&str>,
        factor: f64,
        wishes: Wishes,
        mut vetoed: Vec<NodeIndex>,
    ) {
        // The first member stands for a group, because each of the others depends on the one before it.
        let who = match &self.input.resources[who].shape {
            Shape::Group(members) => members.first().copied().unwrap_or(who),
            Shape::Primitive(_) | Shape::Clone(_) => who,
        };
        if self.merging[who] {
            return;
        }
        let mut sum = work.clone();
        self.add_wishes(&self.scores[who], &mut sum, attribute, factor);
        if wishes == Wishes::Positive {
            for (n, score) in sum.indexed_mut() {
                let turns_negative = *score < Some(Score::ZERO) && work[n] >= Some(Score::ZERO);
                if turns_negative || vetoed.contains(&n) {
                    *score = work[n].min(Some(Score::new(1)));
                    vetoed.push(n);
                }
            }
        }
        if !self.any_left(&sum) {
            return;
        }
        *work = sum;
        self.merging[who] = true;
        for i in self.with_this[who].clone() {
            let c = self.colocations[i].clone();
            // The dependents of a group count when the group is placed, not when its own primaries are.
            if (c.with == who || self.busy[c.with]) && !self.is_stranded_member(&c) {
                let factor = factor.signum() * self::factor(c.score);
                self.hear_chain(c.rsc, work, c.attribute.as_deref(), factor, wishes, vetoed.clone());
            }
        }
        self.merging[who] = false;
    }

    /// Whether the dependent is a later member of its primary's group, and can run on no node. It would level all scores.
    fn is_stranded_member(&self, c: &Colocation) -> bool {
        let group = self.input.resources[c.rsc].parent;
        group.is_some() && group == self.input.resources[c.with].parent && !self.any_left(&self.scores[c.rsc])
    }

    /// The scores of a resource plus those of everything that it is colocated with, directly or indirectly.
    pub(super) fn scores_with_primaries(&self, r: ResourceIndex) -> Scores {
        let last = match &self.input.resources[r].shape {
            Shape::Group(members) => members.last().copied().unwrap_or(r),
            Shape::Primitive(_) | Shape::Clone(_) => r,
        };
        let mut work = self.scores[last].clone();
        self.add_primaries(last, &mut work, 1.0, &mut BTreeSet::from([last]));
        work
    }

    fn add_primaries(&self, r: ResourceIndex, work: &mut Scores, sign: f64, seen: &mut BTreeSet<ResourceIndex>) {
        for c in self.this_with[r].iter().map(|i| &self.colocations[*i]) {
            let primary = match &self.input.resources[c.with].shape {
                Shape::Group(members) => members.first().copied().unwrap_or(c.with),
                Shape::Primitive(_) | Shape::Clone(_) => c.with,
            };
            if !seen.insert(primary) {
                continue;
            }
            let (factor, mut sum) = (sign * factor(c.score), work.clone());
            self.add_wishes(&self.scores[primary], &mut sum, c.attribute.as_deref(), factor);
            if self.any_left(&sum) {
                *work = sum;
                self.add_primaries(primary, work, factor.signum(), seen);
            }
        }
    }

    fn add_wishes(&self, from: &Scores, work: &mut Scores, attribute: Option<&str>, factor: f64) {
        for (n, score) in work.indexed_mut() {
            let Some(old) = *score else { continue };
            let usable = |m: &NodeIndex| self.input.nodes[*m].is_usable();
            let wish = match attribute {
                None | Some("#uname") => from[n].filter(|_| usable(&n)),
                attribute => {
                    // Use the best score among the nodes with the same attribute value.
                    let value = self.value(n, attribute);
                    let same = self
                        .input
                        .nodes
                        .indices()
                        .filter(|m| self.value(*m, attribute) == value);
                    same.filter(usable).filter_map(|m| from[m]).max()
                }
            };
            let wish = wish.unwrap_or(Score::BANNED);
            if factor < 0.0 && wish < Score::ZERO {
                continue; // One resource avoiding a node does not attract others to it.
            }
            *score = Some(old + scaled(wish, factor));
        }
    }
}

pub(super) fn factor(score: Score) -> f64 {
    f64::from(score.value()) / f64::from(Score::INFINITY.value())
}

/// Rounds the product, keeping a non-zero result at least 1 in magnitude.
fn scaled(wish: Score, factor: f64) -> Score {
    let exact = f64::from(wish.value()) * factor;
    // Scores are at most a million, so the conversion is lossless.
    #[expect(clippy::cast_possible_truncation)]
    let rounded = exact.round() as i64;
    match rounded {
        0 if exact > 0.0 => Score::new(1),
        0 if exact < 0.0 => Score::new(-1),
        rounded => Score::new(rounded),
    }
}
