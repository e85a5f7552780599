//! The sites of `sites.txt` run with heartbeat 3.0.6 and with this version. No client may wait much longer here or see
//! more restarts, unless 3.0.6 has started its service unsafely. `misses.txt` lists where that is not yet true.
//!
//! `HA_TEST_SITES=NAME,NAME` selects sites for the long form.

mod journal;
mod judge;
mod recorder;
mod run;
mod scripts;
mod site;

use crate::bed::{BOUND, possible, skipped};
use crate::wait;
use run::{Event, Patience};
use site::Site;
use std::collections::BTreeSet;
use std::sync::Mutex;
use std::thread;
use std::time::Duration;

/// More labs would compete for the CPU, which slows down the shell scripts of 3.0.6 and so favours this version.
const TRIALS_AT_ONCE: u32 = 16;
const STAGGER: Duration = Duration::from_millis(1500);

#[derive(Clone, Copy)]
struct Form {
    patience: Patience,
    judges_waits: bool,
}

/// The events that run one after the other in a new lab of each version.
struct Trial<'a> {
    site: &'a Site,
    events: Vec<Event>,
}

/// The results of a trial.
#[derive(Default)]
struct Findings {
    /// The measurements, and the journals of every cell with a miss.
    report: String,
    failures: Vec<String>,
    /// Failures that a slow machine can cause.
    delays: Vec<String>,
}

fn sites() -> Vec<Site> {
    site::parse(include_str!("sites.txt"))
}

fn trials(site: &Site) -> Vec<Trial<'_>> {
    let mut lists = vec![vec![Event::PowerFailure, Event::Failback], vec![Event::Standby]];
    for resource in site.resources().filter(|resource| resource.can_break) {
        lists.push(vec![Event::Broken(resource.name.clone())]);
    }
    lists.into_iter().map(|events| Trial { site, events }).collect()
}

fn known_misses() -> impl Iterator<Item = &'static str> {
    let lines = include_str!("misses.txt").lines();
    lines.filter(|line| !line.is_empty() && !line.starts_with('#'))
}

impl Findings {
    fn add(&mut self, cell: &str, verdict: &judge::Verdict, form: Form) {
        for row in &verdict.rows {
            self.report += &format!("ROW {cell:32} {row}\n");
        }
        for exception in &verdict.exceptions {
            self.report += &format!("EXCEPTION {cell}: with 3.0.6, {exception}\n");
        }
        for miss in &verdict.misses {
            self.report += &format!("MISS {cell} {miss}\n");
        }
        let prefix = format!("{cell} ");
        let known = known_misses().filter_map(|line| line.strip_prefix(&prefix));
        let known: BTreeSet<String> = known.map(str::to_owned).collect();
        for miss in known.symmetric_difference(&verdict.misses) {
            let mut text = format!("{cell} {miss}: a new miss");
            if known.contains(miss) {
                text = format!("{cell} {miss}: no longer a miss; remove it from misses.txt");
            }
            match miss.rsplit(' ').next() {
                Some("wait") if !form.judges_waits => {}
                Some("wait" | "unserved") => self.delays.push(text),
                _ => self.failures.push(text),
            }
        }
    }
}

fn check(trial: &Trial<'_>, form: Form) -> Findings {
    let results = thread::scope(|s| {
        let run = |is_hb3| s.spawn(move || run::run(trial.site, &trial.events, form.patience, is_hb3));
        [false, true].map(run).map(|thread| thread.join())
    });
    let [ours, theirs] = results.map(|ended| ended.unwrap_or_else(|panic| std::panic::resume_unwind(panic)));
    let mut findings = Findings::default();
    for (i, event) in trial.events.iter().enumerate() {
        let verdict = judge::judge(trial.site, event, &ours.journals[i], &theirs.journals[i]);
        findings.add(&format!("{} {event}", trial.site.name), &verdict, form);
        if !verdict.misses.is_empty() {
            findings.report += &format!("  this version:\n{}  3.0.6:\n{}", ours.journals[i], theirs.journals[i]);
        }
    }
    if !findings.failures.is_empty() || !findings.delays.is_empty() {
        findings.report += &ours.logs;
    }
    findings
}

fn check_all(trials: &[Trial<'_>], form: Form) {
    if let Err(why) = possible() {
        return skipped(&format!("tests with heartbeat 3.0.6: {why}"));
    }
    let queue = Mutex::new(trials.iter());
    let next = || queue.lock().expect("no panic").next();
    let total = Mutex::new(Findings::default());
    wait::in_parallel((0..TRIALS_AT_ONCE).take(trials.len()), |worker| {
        thread::sleep(STAGGER * worker);
        while let Some(trial) = next() {
            let mut findings = check(trial, form);
            // The runner repeats the short form after a timeout, but not the long one.
            if form.judges_waits && findings.failures.is_empty() && !findings.delays.is_empty() {
                println!("repeating after: {}", findings.delays.join("; "));
                findings = check(trial, form);
            }
            print!("{}", findings.report);
            let mut total = total.lock().expect("no panic");
            total.failures.extend(findings.failures);
            total.delays.extend(findings.delays);
        }
    });
    let total = total.into_inner().expect("no panic");
    let delays = total.delays.join("\n");
    assert!(total.failures.is_empty(), "{}\n{delays}", total.failures.join("\n"));
    if !delays.is_empty() {
        wait::timed_out("the service of heartbeat 3.0.6", BOUND, &delays);
    }
}

#[test]
fn three_sites_are_served_with_no_more_restarts_than_with_hb3() {
    let sites = sites();
    let trial = |name: &str, event| Trial {
        site: sites.iter().find(|site| site.name == name).expect("a site"),
        events: vec![event],
    };
    let trials = [
        trial("web-db", Event::Broken("web".into())),
        trial("volumes", Event::Broken("r0".into())),
        trial("target", Event::Standby),
    ];
    let patience = Patience {
        quiet: Duration::from_secs(2),
        retries: Duration::from_secs(15),
    };
    let form = Form {
        patience,
        judges_waits: false,
    };
    check_all(&trials, form);
}

#[test]
#[ignore = "long: every site and event, with measured waits"]
fn every_site_is_served_as_well_as_with_hb3() {
    let mut sites = sites();
    if let Ok(names) = std::env::var("HA_TEST_SITES") {
        let names: Vec<&str> = names.split(',').collect();
        sites.retain(|site| names.contains(&site.name.as_str()));
        assert_eq!(sites.len(), names.len(), "HA_TEST_SITES names an unknown site");
    }
    let patience = Patience {
        quiet: Duration::from_secs(5),
        retries: Duration::from_secs(60),
    };
    let form = Form {
        patience,
        judges_waits: true,
    };
    check_all(&sites.iter().flat_map(trials).collect::<Vec<_>>(), form);
}

#[test]
fn every_known_miss_names_a_cell() {
    let mut cells = Vec::new();
    for trial in sites().iter().flat_map(trials) {
        cells.extend(trial.events.iter().map(|event| format!("{} {event} ", trial.site.name)));
    }
    for miss in known_misses() {
        assert!(cells.iter().any(|cell| miss.starts_with(cell)), "{miss}");
    }
}
