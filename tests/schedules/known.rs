//! The known failures. `tests/known_failures.txt` describes its own format.

use super::{Failure, Schedule};
use std::collections::BTreeSet;

/// The list is read at run time, so that an edit needs no build.
const LIST: &str = "tests/known_failures.txt";
/// A change to a daemon shifts the random delays of a run, so an entry has this many chances to fail.
const VARIATIONS: u64 = 50;

#[derive(Debug)]
pub struct Entry<S> {
    pub name: String,
    pub cause: String,
    pub violation: String,
    /// The ingredients of the random schedules that this entry can explain. Each inner list holds alternatives.
    needs: Vec<Vec<String>>,
    /// The seeds whose failures were shrunk to this entry.
    seeds: Vec<u64>,
    pub schedule: S,
}

impl<S: Schedule> Entry<S> {
    fn parse(name: &str, text: &str) -> Result<Option<Self>, String> {
        let field = |key: &str| {
            let value = text.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(": "));
            value.ok_or_else(|| format!("\"{key}:\" is missing"))
        };
        match field("simulator")? {
            simulator if simulator == S::SIMULATOR => {}
            "haresources" | "crm" => return Ok(None),
            other => return Err(format!("unknown simulator \"{other}\"")),
        }
        let needs = field("needs").unwrap_or_default().split_whitespace();
        let seeds = field("seeds").unwrap_or_default().split_whitespace();
        let seeds = seeds.map(|word| word.parse().map_err(|_| format!("\"{word}\" is not a seed")));
        let body: Vec<&str> = text.lines().filter_map(|line| line.strip_prefix("    ")).collect();
        Ok(Some(Self {
            name: name.to_owned(),
            cause: field("cause")?.to_owned(),
            violation: field("violation")?.to_owned(),
            needs: needs.map(|word| word.split('|').map(str::to_owned).collect()).collect(),
            seeds: seeds.collect::<Result<_, _>>()?,
            schedule: body.join("\n").parse()?,
        }))
    }

    fn has_needs(&self, ingredients: &BTreeSet<String>) -> bool {
        let is_present = |alternatives: &Vec<String>| alternatives.iter().any(|word| ingredients.contains(word));
        self.needs.iter().all(is_present)
    }

    /// Whether the schedule no longer has the entry's violation if any one of the needed ingredients is removed.
    fn depends_on_needs(&self, schedule: &S) -> bool {
        let is_essential = |alternatives: &Vec<String>| {
            let result = without(schedule, alternatives).run();
            !result.is_err_and(|failure| failure.violation == self.violation)
        };
        let is_removable =
            |alternatives: &&Vec<String>| !alternatives.iter().any(|word| S::FIXED.contains(&word.as_str()));
        self.has_needs(&schedule.ingredients()) && self.needs.iter().filter(is_removable).all(is_essential)
    }

    pub fn explains(&self, schedule: &S, failure: &Failure) -> bool {
        failure.violation == self.violation && !self.needs.is_empty() && self.depends_on_needs(schedule)
    }

    /// Whether this is the recorded failure of a seed.
    pub fn records(&self, seed: u64, failure: &Failure) -> bool {
        failure.violation == self.violation && self.seeds.contains(&seed)
    }

    /// What remains to be judged of a schedule whose failure this entry explains.
    pub fn remove_cause(&self, schedule: &S) -> S {
        without(schedule, &self.needs[0])
    }

    /// Checks that the entry still fails as recorded.
    fn check(&self) -> Result<(), String> {
        let mut other = None;
        for variation in 0..VARIATIONS {
            let Err(failure) = self.schedule.varied(variation).run() else {
                continue;
            };
            if failure.violation != self.violation {
                other = Some(failure);
            } else if self.depends_on_needs(&self.schedule.varied(variation)) {
                return Ok(());
            } else {
                return Err("its failure does not depend on every ingredient that \"needs:\" lists".to_owned());
            }
        }
        Err(match other {
            Some(failure) => format!("it now violates {}: {}", failure.violation, failure.summary),
            None => "it passes now; remove the entry, and keep its schedule as a regression test".to_owned(),
        })
    }
}

fn without<S: Schedule>(schedule: &S, ingredients: &[String]) -> S {
    ingredients
        .iter()
        .fold(schedule.clone(), |rest, word| rest.without(word))
}

fn parse<S: Schedule>(list: &str) -> Vec<Entry<S>> {
    let (mut entries, mut names) = (Vec::new(), BTreeSet::new());
    for text in list.split("\n[").skip(1) {
        let (name, text) = text.split_once("]\n").expect("an entry begins with [NAME]");
        assert!(names.insert(name), "{LIST}: two entries are named {name}");
        entries.extend(Entry::parse(name, text).unwrap_or_else(|why| panic!("{LIST}: {name}: {why}")));
    }
    entries
}

/// The path of a file in the source tree.
pub fn in_tree(path: &str) -> std::path::PathBuf {
    let package = std::path::Path::new(env!("CARGO_MANIFEST_DIR"));
    let root = package.ancestors().find(|directory| directory.join(LIST).exists());
    root.expect("the source tree has the list").join(path)
}

/// The entries of one simulator.
pub fn entries<S: Schedule>() -> Vec<Entry<S>> {
    parse(&std::fs::read_to_string(in_tree(LIST)).expect("the list is readable"))
}

pub fn entry<S: Schedule>(name: &str) -> Entry<S> {
    let found = entries().into_iter().find(|entry| entry.name == name);
    found.unwrap_or_else(|| panic!("{LIST} has no entry \"{name}\""))
}

/// Panics unless every entry of the simulator still fails.
pub fn check_all<S: Schedule>() {
    let complaint = |entry: &Entry<S>| Some(format!("{LIST}: {}: {}", entry.name, entry.check().err()?));
    let complaints: Vec<String> = entries().iter().filter_map(complaint).collect();
    assert!(complaints.is_empty(), "{}", complaints.join("\n"));
}

/// A failing schedule as an entry, whose name and cause have yet to be filled in.
pub fn draft<S: Schedule>(name: &str, seeds: &[u64], schedule: &S, failure: &Failure) -> String {
    let mut text = format!(
        "[{name}]\nsimulator: {}\ncause: {}\nviolation: {}\n",
        S::SIMULATOR,
        failure.summary,
        failure.violation
    );
    if !seeds.is_empty() {
        let words: Vec<String> = seeds.iter().map(u64::to_string).collect();
        text += &format!("seeds: {}\n", words.join(" "));
    }
    for line in schedule.to_string().lines() {
        text += &format!("    {line}\n");
    }
    text
}

/// The value of "needs:" for a failing schedule: the ingredients without which no variation has its violation.
pub fn needs_of<S: Schedule>(schedule: &S, failure: &Failure) -> String {
    let is_essential = |ingredient: &String| {
        let rest = schedule.without(ingredient);
        let fails = |variation| {
            rest.varied(variation)
                .run()
                .is_err_and(|other| other.violation == failure.violation)
        };
        !(0..VARIATIONS / 5).any(fails)
    };
    let needs: Vec<String> = schedule.ingredients().into_iter().filter(is_essential).collect();
    needs.join(" ")
}

/// Writes such an entry to a file in a directory of the source tree.
pub fn save<S: Schedule>(directory: &str, name: &str, seeds: &[u64], schedule: &S, failure: &Failure) {
    let path = in_tree(directory);
    std::fs::create_dir_all(&path)
        .and_then(|()| std::fs::write(path.join(name), draft(name, seeds, schedule, failure)))
        .unwrap_or_else(|error| panic!("{directory}: {error}"));
}

/// The schedule that `wanted` selects: a seed, the name of an entry, or a file with an entry.
pub fn select<S: Schedule>(wanted: &str) -> S {
    if let Ok(seed) = wanted.parse() {
        return S::generate(seed);
    }
    let Ok(text) = std::fs::read_to_string(in_tree(wanted)) else {
        return entry(wanted).schedule;
    };
    let found = parse(&format!("\n{text}")).into_iter().next();
    found
        .unwrap_or_else(|| panic!("{wanted} has no entry for this simulator"))
        .schedule
}
