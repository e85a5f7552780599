//! Compares this policy with Debian's crm_simulate: placement, actions and order. See README.md in this directory.
//!
//! | Option | Effect |
//! |---|---|
//! | `--seed N`, `--count N` | Use `count` seeds, starting at `seed`. The defaults are 1 and 2000. |
//! | `--show N` | Print the first N differences and save their CIBs. The default is 20. |
//! | `--out DIR` | Save those CIBs in DIR instead of the current directory. |
//! | `--shrink` | Reduce each of those CIBs to the elements that the difference needs. |
//! | `--keep DIR` | Save Pacemaker's results in DIR, in the format of the golden cases. |
//! | `--answers DIR` | Cache Pacemaker's results in DIR. |

mod debian;
mod events;
mod ours;
mod outcome;
mod random;
mod shrink;

use ha_crm_model::cib::Element;
use outcome::Outcome;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

struct Options {
    seed: u64,
    count: u64,
    show: usize,
    shrink: bool,
    out: PathBuf,
    keep: Option<PathBuf>,
    answers: Option<PathBuf>,
    files: Vec<PathBuf>,
}

fn options() -> Result<Options, String> {
    let mut o = Options {
        seed: 1,
        count: 2000,
        show: 20,
        shrink: false,
        out: ".".into(),
        keep: None,
        answers: None,
        files: Vec::new(),
    };
    let mut args = std::env::args().skip(1);
    while let Some(arg) = args.next() {
        let number = |args: &mut dyn Iterator<Item = String>| {
            args.next()
                .and_then(|v| v.parse::<u64>().ok())
                .ok_or(format!("{arg}: needs a number"))
        };
        match &*arg {
            "--seed" => o.seed = number(&mut args)?,
            "--count" => o.count = number(&mut args)?,
            "--show" => o.show = number(&mut args)? as usize,
            "--shrink" => o.shrink = true,
            "--out" => o.out = args.next().ok_or("--out: needs a directory")?.into(),
            "--answers" => o.answers = Some(args.next().ok_or("--answers: needs a directory")?.into()),
            "--keep" => o.keep = Some(args.next().ok_or("--keep: needs a directory")?.into()),
            file => o.files.push(file.into()),
        }
    }
    Ok(o)
}

fn main() -> ExitCode {
    let o = match options() {
        Ok(o) => o,
        Err(e) => {
            eprintln!("compare_policy: {e}");
            return ExitCode::from(2);
        }
    };
    if !Path::new(debian::PROGRAM).exists() {
        println!(
            "SKIPPED: {} not found (Debian package pacemaker-cli-utils)",
            debian::PROGRAM
        );
        return ExitCode::SUCCESS;
    }
    let mut run = Run::default();
    for file in &o.files {
        let text = std::fs::read_to_string(file).unwrap_or_else(|e| panic!("{}: {e}", file.display()));
        let cib = Element::parse(&text).unwrap_or_else(|e| panic!("{}: {e}", file.display()));
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        let name = name.trim_end_matches(".xml").trim_end_matches(".cib");
        if run.step(&o, name, &cib).is_none() {
            println!("{}: rejected by Debian's crm_simulate", file.display());
        }
    }
    if o.files.is_empty() {
        for seed in o.seed..o.seed + o.count {
            run.random(&o, seed);
        }
        println!("{}", run.cibs.text("CIBs, in every step"));
    }
    println!("{}", run.steps.text("steps"));
    println!(
        "{}",
        run.valid_steps
            .text("steps, without those in which Pacemaker exceeds an instance limit")
    );
    println!("{} with too many instances, {} rejected", run.doubled, run.rejected);
    ExitCode::SUCCESS
}

/// Whether placement, actions and order agree.
type Agreement = [bool; 3];

#[derive(Default)]
struct Tally {
    total: usize,
    same: [usize; 3],
}

impl Tally {
    fn add(&mut self, agreement: Agreement) {
        self.total += 1;
        for (count, same) in self.same.iter_mut().zip(agreement) {
            *count += usize::from(same);
        }
    }

    fn text(&self, what: &str) -> String {
        let [places, actions, order] = self.same.map(|n| 100.0 * n as f64 / self.total.max(1) as f64);
        let total = self.total;
        format!("{total} {what}: placement {places:.2} %, actions {actions:.2} %, order {order:.2} %")
    }
}

#[derive(Default)]
struct Run {
    cibs: Tally,
    steps: Tally,
    /// Without the differing steps in which Pacemaker exceeds clone-node-max or promoted-max.
    valid_steps: Tally,
    doubled: usize,
    rejected: usize,
    shown: usize,
}

impl Run {
    /// Compares a random CIB, and again after each of one to three events.
    fn random(&mut self, o: &Options, seed: u64) {
        let mut dice = random::Dice::new(seed + 5_000_000);
        let mut cib = random::cib(seed);
        // Validation takes more than half of crm_simulate's time. A sample is enough to check the generator.
        if !seed.is_multiple_of(50) {
            cib.set("validate-with", "none");
        }
        let mut all: Option<Agreement> = None;
        for step in 0..2 + dice.below(3) {
            if step > 0 {
                cib = events::next(&cib, &mut dice);
                cib.set("validate-with", "none");
            }
            let Some(same) = self.step(o, &format!("seed-{seed}.{step}"), &cib) else {
                break;
            };
            all = Some(std::array::from_fn(|i| same[i] && all.is_none_or(|all| all[i])));
        }
        if let Some(all) = all {
            self.cibs.add(all);
        }
    }

    fn step(&mut self, o: &Options, name: &str, cib: &Element) -> Option<Agreement> {
        let Some((ours, debian)) = both(o, cib) else {
            self.rejected += 1;
            return None;
        };
        let same = [
            ours.places == debian.places,
            ours.actions == debian.actions,
            ours.missing_order(&debian).is_empty(),
        ];
        self.steps.add(same);
        let exceeds = || !doubled(cib, &debian, &ours).is_empty() || debian::starts_twice(&cib.to_indented());
        let invalid = same != [true; 3] && exceeds();
        if !invalid {
            self.valid_steps.add(same);
        }
        if let Some(dir) = &o.keep {
            save(dir, &format!("{name}.actions"), &debian.to_text());
        }
        let doubled = doubled(cib, &ours, &debian);
        self.doubled += usize::from(!doubled.is_empty());
        if same != [true; 3] && (self.shown < o.show || !doubled.is_empty()) {
            self.shown += 1;
            report(o, name, cib, ours.differences(&debian));
            if invalid {
                println!("  Pacemaker exceeds an instance limit");
            }
            if !doubled.is_empty() {
                println!("  TOO MANY: {doubled}");
            }
        }
        Some(same)
    }
}

/// The outcomes of this policy and of Pacemaker, unless Pacemaker rejects the CIB.
fn both(o: &Options, cib: &Element) -> Option<(Outcome, Outcome)> {
    let debian = debian::outcome(&cib.to_indented(), o.answers.as_deref())?;
    Some((ours::outcome(cib), debian))
}

fn save(dir: &Path, name: &str, text: &str) -> PathBuf {
    let file = dir.join(name);
    std::fs::write(&file, text).unwrap_or_else(|e| panic!("{}: {e}", file.display()));
    file
}

/// Saves a CIB that differs, and prints the differences.
fn report(o: &Options, name: &str, cib: &Element, mut lines: Vec<String>) {
    let differences = |cib: &Element| both(o, cib).map(|(a, b)| a.differences(&b)).unwrap_or_default();
    let mut cib = cib.clone();
    if o.shrink {
        // Keep the most serious kind of the original differences, not another one that appears on the way.
        let kind = lines[0][..5].to_owned();
        lines.retain(|l| l.starts_with(&kind));
        cib = shrink::shrink(&cib, &|c| differences(c).iter().any(|l| lines.contains(l)));
        lines = differences(&cib);
    }
    let file = save(&o.out, &format!("{name}.cib.xml"), &cib.to_indented());
    println!("{}\n  {}", file.display(), lines.join("\n  "));
}

/// The resources that have more active or promoted instances in `one` than the configuration allows and than in `other`.
fn doubled(cib: &Element, one: &Outcome, other: &Outcome) -> String {
    let count = |o: &Outcome, rsc: &str, role: &str| {
        let all = o.places.iter().map(|p| p.split(' ').collect::<Vec<_>>());
        all.filter(|p| p[0] == rsc && (role.is_empty() || p[1] == role)).count()
    };
    let acts = |o: &Outcome, rsc: &str| -> Vec<String> {
        let all = o.actions.iter().filter(|a| a.split(' ').next() == Some(rsc));
        all.cloned().collect()
    };
    let most = |rsc: &str, role: &str| {
        let mut clones = cib.walk().filter(|e| e.name == "clone");
        let clone = clones.find(|c| c.walk().any(|e| e.id() == rsc));
        let (name, otherwise) = match role {
            "Promoted" => ("promoted-max", 1),
            _ => ("clone-max", usize::MAX),
        };
        let said = clone.and_then(|c| {
            c.walk()
                .find(|e| e.get("name") == Some(name))?
                .get("value")?
                .parse()
                .ok()
        });
        said.unwrap_or(if clone.is_some() { otherwise } else { 1 })
    };
    let mut out = Vec::new();
    for place in &one.places {
        let words: Vec<&str> = place.split(' ').collect();
        for role in ["", "Promoted"] {
            let (here, there) = (count(one, words[0], role), count(other, words[0], role));
            // If both plans have the same actions for the resource, the excess was already in the input.
            let same = acts(one, words[0]) == acts(other, words[0]);
            if here > most(words[0], role) && here > there && !same && !out.contains(&words[0]) {
                out.push(words[0]);
            }
        }
    }
    out.join(" ")
}
