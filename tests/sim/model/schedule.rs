//! Numbered fault schedules. The same number gives the same cluster and the same faults. A schedule that violates an
//! invariant is shrunk as long as it still fails, and is then printed as one line from which it can be rerun.

use super::cluster::Sim;
use super::draft::{Draft, Kind};
use super::plan::{Config, Plan};
use super::{ending, incident};
use ha_base::time::{Duration, Instant};
use std::fmt;
use std::str::FromStr;

/// Faults are frequent, because long idle periods find no bugs.
const EVERY: Duration = Duration::from_secs(20);
const UNTIL: Instant = Instant::from_millis(240_000);
/// The faults of [`Kind::Lasting`] are this many times further apart.
const SPARSE: u32 = 10;
/// The cluster sizes of twenty schedules. Large clusters are rare, because they cost as much as all others together.
const NODES: [usize; 20] = [2, 2, 2, 2, 2, 2, 2, 3, 3, 3, 3, 3, 3, 4, 4, 4, 5, 6, 7, 8];
/// The maximum number of runs spent on shrinking a failing schedule.
const MOST_TRIES: usize = 300;

/// An incident that remains after shrinking.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Kept {
    index: usize,
    /// How many times its duration has been halved.
    halvings: u32,
}

/// Prints as `SEED NODES KIND`, followed by `: INDEX/HALVINGS …` if only some of its incidents are kept.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Schedule {
    pub seed: u64,
    pub nodes: usize,
    pub kind: Kind,
    kept: Option<Vec<Kept>>,
}

impl Schedule {
    /// A schedule for two to eight nodes. Of every ten, four have no fencing, four have fencing, one has a heartbeat
    /// 3.0.6 peer, and one has only administrator actions.
    pub fn number(n: u64) -> Self {
        let kind = match n % 10 {
            0..4 => Kind::Anything,
            4 => Kind::Hb3,
            5..9 => Kind::Fenced,
            _ => Kind::Planned,
        };
        Self::of_kind(n, kind)
    }

    pub fn of_kind(n: u64, kind: Kind) -> Self {
        let nodes = match kind {
            Kind::Hb3 => 2,
            Kind::Links => 2 + (n % 4) as usize,
            Kind::Quorum | Kind::Operator => [2, 2, 2, 3, 2, 3, 2, 4, 2, 5][(n % 10) as usize],
            Kind::Lasting => [2, 2, 3][(n % 3) as usize],
            Kind::Fast | Kind::Processes => 2 + (n / 2 % 2) as usize,
            Kind::Anything | Kind::Planned | Kind::Fenced => NODES[(n / 10 % 20) as usize],
        };
        Self {
            seed: n,
            nodes,
            kind,
            kept: None,
        }
    }

    fn draft(&self) -> Draft {
        let factor = if self.kind == Kind::Lasting { SPARSE } else { 1 };
        let until = Instant::from_millis(UNTIL.as_millis() * u64::from(factor));
        Draft::random(
            self.seed,
            self.nodes,
            self.kind,
            EVERY * factor,
            until,
            incident::ALL_KINDS,
        )
    }

    fn kept_draft(&self) -> Draft {
        let mut draft = self.draft();
        if let Some(kept) = &self.kept {
            let all = std::mem::take(&mut draft.incidents);
            for k in kept {
                if let Some(mut incident) = all.get(k.index).cloned() {
                    incident.lasting /= 1 << k.halvings;
                    draft.incidents.push(incident);
                }
            }
        }
        draft
    }

    /// Lists the faults of the incidents, one per line. [`ending`] postpones the last ones, and adds its own.
    pub fn describe(&self) -> String {
        let draft = self.kept_draft();
        let mut lines = format!("{self}\n{:?}\n", draft.config);
        for (at, fault) in draft.faults() {
            lines += &format!("{:>12.3} {fault:?}\n", at.as_millis() as f64 / 1000.0);
        }
        lines
    }

    /// Runs the whole schedule: the incidents and the [`ending`].
    pub fn run(&self) -> Result<Sim, String> {
        self.run_with(|_| ())
    }

    /// The same with a modified configuration.
    pub fn run_with(&self, change: impl FnOnce(&mut Config)) -> Result<Sim, String> {
        let (sim, result) = self.simulate(change);
        result.map(|()| sim)
    }

    /// The same, but returns the cluster even if an invariant was violated.
    pub fn simulate(&self, change: impl FnOnce(&mut Config)) -> (Sim, Result<(), String>) {
        let mut draft = self.kept_draft();
        change(&mut draft.config);
        let mut faults = draft.faults();
        let late = faults.split_off(faults.partition_point(|(at, _)| *at < draft.until));
        let postponed = late.into_iter().map(|(_, fault)| fault).collect();
        let mut sim = Sim::new(self.seed, Plan::new(draft.config, faults));
        let result = sim
            .run_until(draft.until)
            .and_then(|()| ending::run(&mut sim, self.seed, self.kind, postponed));
        (sim, result.map_err(|why| format!("schedule \"{self}\": {why}")))
    }

    /// Removes faults and then shortens them, as long as the schedule still fails. The result may violate another
    /// invariant.
    #[must_use]
    pub fn shrunk(&self, fails: impl Fn(&Self) -> bool) -> Self {
        let mut tries = 0;
        let mut fails = |s: &Self| {
            tries += 1;
            tries <= MOST_TRIES && fails(s)
        };
        let all = self.draft().incidents.len();
        let whole = (0..all).map(|index| Kept { index, halvings: 0 }).collect();
        let mut best = self.kept.clone().unwrap_or(whole);
        let with = |kept: &[Kept]| Self {
            kept: Some(kept.to_vec()),
            ..self.clone()
        };
        let mut part = best.len().div_ceil(2);
        while part > 0 {
            let mut at = 0;
            let before = best.len();
            while at < best.len() {
                let mut fewer = best.clone();
                fewer.drain(at..(at + part).min(best.len()));
                if fails(&with(&fewer)) {
                    best = fewer;
                } else {
                    at += part;
                }
            }
            // If a single incident was removed, try again: others may have been needed only because of it.
            part = if part == 1 && best.len() < before { 1 } else { part / 2 };
        }
        for i in 0..best.len() {
            for _ in 0..6 {
                let mut shorter = best.clone();
                shorter[i].halvings += 1;
                if !fails(&with(&shorter)) {
                    break;
                }
                best = shorter;
            }
        }
        with(&best)
    }
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.seed, self.nodes, self.kind.as_str())?;
        let Some(kept) = &self.kept else { return Ok(()) };
        f.write_str(":")?;
        for k in kept {
            write!(f, " {}", k.index)?;
            if k.halvings > 0 {
                write!(f, "/{}", k.halvings)?;
            }
        }
        Ok(())
    }
}

impl FromStr for Schedule {
    type Err = String;
    fn from_str(text: &str) -> Result<Self, String> {
        let bad =
            || format!("\"{text}\" is not a schedule: SEED NODES KIND, then \": INDEX/HALVINGS …\" if not all of it");
        let (head, kept) = match text.split_once(':') {
            Some((head, kept)) => (head, Some(kept)),
            None => (text, None),
        };
        let words: Vec<&str> = head.split_ascii_whitespace().collect();
        let [seed, nodes, kind] = words[..] else {
            return Err(bad());
        };
        let kept = kept.map(|kept| {
            let one = |word: &str| {
                let (index, halvings) = word.split_once('/').unwrap_or((word, "0"));
                Some(Kept {
                    index: index.parse().ok()?,
                    halvings: halvings.parse().ok().filter(|n| *n < 32)?,
                })
            };
            kept.split_ascii_whitespace().map(one).collect::<Option<Vec<_>>>()
        });
        if kept == Some(None) {
            return Err(bad());
        }
        let kind = Kind::parse(kind).ok_or_else(bad)?;
        let most = if kind == Kind::Hb3 { 2 } else { 8 };
        Ok(Self {
            seed: seed.parse().map_err(|_| bad())?,
            nodes: nodes.parse().ok().filter(|n| (2..=most).contains(n)).ok_or_else(bad)?,
            kind,
            kept: kept.flatten(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_schedule_reads_back_as_printed() {
        for text in ["17 3 fenced", "4 2 classic: 1", "0 8 anything: 3 7/2", "5 2 planned:"] {
            let schedule: Schedule = text.parse().unwrap();
            assert_eq!(schedule.to_string(), text);
        }
        for bad in [
            "1 3 classic",
            "",
            "1 2",
            "1 2 any",
            "1 9 fenced",
            "1 2 fenced: x",
            "1 2 fenced: 1/99",
        ] {
            assert!(bad.parse::<Schedule>().is_err(), "{bad}");
        }
    }

    #[test]
    fn shrinking_removes_irrelevant_incidents() {
        let whole = Schedule::number(11);
        let n = whole.draft().incidents.len();
        assert!(n > 4, "{n}");
        // Fails if the second and the last incident both occur, and the last one lasts long enough.
        let fails = |s: &Schedule| {
            let kept = s.kept.clone().unwrap_or_default();
            let has = |i: usize| kept.iter().any(|k| k.index == i && k.halvings < 3);
            kept.iter().any(|k| k.index == 1) && has(n - 1)
        };
        let small = whole.shrunk(fails);
        let kept = small.kept.unwrap();
        let indices: Vec<usize> = kept.iter().map(|k| k.index).collect();
        assert_eq!((indices, kept[1].halvings), (vec![1, n - 1], 2));
    }
}
