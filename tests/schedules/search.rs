//! Runs seeds on all CPUs, and sorts their failures by cause.
//!
//! A known failure explains that of a random schedule only if each of its ingredients is essential there. The first one is
//! then removed, and the rest of the schedule is judged as usual. An entry also explains the seeds that it lists. Any other
//! failure is shrunk, and grouped with those that have the same ingredients.

use super::known::{self, Entry};
use super::{Failure, Schedule, parallel, variable};
use std::collections::BTreeMap;
use std::time::{Duration, Instant, SystemTime};

/// The maximum number of runs spent on shrinking one schedule.
const MAX_SHRINK_RUNS: usize = 400;

/// The failures that have the same violation and the same ingredients after shrinking.
#[derive(Debug)]
struct Group<S> {
    seeds: Vec<u64>,
    example: S,
    failure: Failure,
}

#[derive(Debug)]
pub struct Results<S: Schedule> {
    pub count: u64,
    /// That of each schedule that has passed, if necessary without the ingredients of known failures.
    pub evidence: Vec<S::Evidence>,
    /// The seeds that each entry has explained.
    known: BTreeMap<String, Vec<u64>>,
    unknown: BTreeMap<String, Group<S>>,
}

/// What has become of one seed.
struct Outcome<S: Schedule> {
    explained_by: Vec<String>,
    rest: Rest<S>,
}

/// The result of a schedule after the ingredients of known failures have been removed.
enum Rest<S: Schedule> {
    Passed(S::Evidence),
    /// An entry records the failure of this seed.
    Recorded,
    Failed(S, Failure),
}

pub fn shrink<S: Schedule>(schedule: &S, failure: Failure) -> (S, Failure) {
    let mut runs = 0;
    let small = schedule.shrunk(&mut |simpler| {
        runs += 1;
        runs <= MAX_SHRINK_RUNS && simpler.run().is_err_and(|other| other.violation == failure.violation)
    });
    let failure = small.run().err().unwrap_or(failure);
    (small, failure)
}

/// The entry that explains a failure, or else the shrunk schedule. Shrinking also separates several causes.
fn explain<'a, S: Schedule>(
    schedule: &S,
    failure: Failure,
    entries: &'a [Entry<S>],
) -> Result<&'a Entry<S>, (S, Failure)> {
    if let Some(entry) = entries.iter().find(|entry| entry.explains(schedule, &failure)) {
        return Ok(entry);
    }
    let (small, failure) = shrink(schedule, failure);
    let makes_headway = |entry: &Entry<S>| entry.remove_cause(schedule).ingredients() != schedule.ingredients();
    let found = entries
        .iter()
        .find(|entry| entry.explains(&small, &failure) && makes_headway(entry));
    found.ok_or((small, failure))
}

fn judge<S: Schedule>(seed: u64, entries: &[Entry<S>]) -> Outcome<S> {
    let mut explained_by = Vec::new();
    let mut schedule = S::generate(seed);
    let rest = loop {
        let failure = match schedule.run() {
            Ok(evidence) => break Rest::Passed(evidence),
            Err(failure) => failure,
        };
        if let Some(entry) = entries.iter().find(|entry| entry.records(seed, &failure)) {
            explained_by.push(entry.name.clone());
            break Rest::Recorded;
        }
        match explain(&schedule, failure, entries) {
            Err((small, failure)) => break Rest::Failed(small, failure),
            Ok(entry) => {
                explained_by.push(entry.name.clone());
                schedule = entry.remove_cause(&schedule);
            }
        }
    };
    Outcome { explained_by, rest }
}

impl<S: Schedule> Results<S> {
    fn add(&mut self, seed: u64, outcome: Outcome<S>) {
        self.count += 1;
        for name in outcome.explained_by {
            self.known.entry(name).or_default().push(seed);
        }
        match outcome.rest {
            Rest::Passed(evidence) => self.evidence.push(evidence),
            Rest::Recorded => {}
            Rest::Failed(example, failure) => {
                let ingredients: Vec<String> = example.ingredients().into_iter().collect();
                let title = format!("{} with {}", failure.violation, ingredients.join(" "));
                eprintln!("FAILED: seed {seed}: {title}: {}", failure.summary);
                let name = format!("{}-{seed}", S::SIMULATOR);
                known::save("target/seeds", &name, &[seed], &example, &failure);
                let seeds = Vec::new();
                let group = self.unknown.entry(title).or_insert(Group {
                    seeds,
                    example,
                    failure,
                });
                group.seeds.push(seed);
            }
        }
    }

    /// The number of failures that known entries have explained.
    pub fn explained(&self) -> usize {
        self.known.values().map(Vec::len).sum()
    }

    /// Prints the failures by cause, and panics if some are not known.
    pub fn conclude(&self) {
        let simulator = S::SIMULATOR;
        for (name, seeds) in &self.known {
            let first = seeds.iter().min().expect("an entry is counted with a seed");
            let (failed, count) = (seeds.len(), self.count);
            println!("KNOWN: {simulator}: {name}: {failed} of {count} schedules, first seed {first}");
        }
        let mut groups: Vec<_> = self.unknown.iter().collect();
        groups.sort_by_key(|(_, group)| std::cmp::Reverse(group.seeds.len()));
        for (title, group) in &groups {
            println!("\nNEW: {title}");
            print!("{}", known::draft("new", &group.seeds, &group.example, &group.failure));
        }
        let failed: usize = groups.iter().map(|(_, group)| group.seeds.len()).sum();
        println!("{simulator}: {} schedules, {failed} with a new failure", self.count);
        if let Some((_, group)) = groups.first() {
            panic!("{}\nThe shrunk schedules are in target/seeds.", group.failure.report);
        }
    }
}

pub fn run<S: Schedule>(seeds: impl Iterator<Item = u64> + Send) -> Results<S> {
    let entries = known::entries::<S>();
    let mut results = Results {
        count: 0,
        evidence: Vec::new(),
        known: BTreeMap::new(),
        unknown: BTreeMap::new(),
    };
    let work = |seed| (seed, judge(seed, &entries));
    parallel(seeds, work, |(seed, outcome)| results.add(seed, outcome));
    results
}

/// At most `SIM_COUNT` seeds, for at most `SIM_SECONDS`. They begin at `SIM_FIRST`, or else at a number that is derived
/// from the time, so that no earlier run has used them.
pub fn selected_seeds() -> impl Iterator<Item = u64> + Send {
    let now = SystemTime::UNIX_EPOCH.elapsed().expect("the clock is set");
    let first = variable("SIM_FIRST").unwrap_or(now.as_secs() * 1000);
    let end = variable("SIM_SECONDS").map(|seconds| Instant::now() + Duration::from_secs(seconds));
    let count = variable("SIM_COUNT").unwrap_or(if end.is_some() { u64::MAX } else { 1000 });
    println!("the first seed is {first}");
    (first..first.saturating_add(count)).take_while(move |_| end.is_none_or(|end| Instant::now() < end))
}
