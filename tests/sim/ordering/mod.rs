//! Ordering cases as text: a haresources file, some events, and every script that the nodes run for them.
//!
//! A case in the `.txt` files of this directory has a title in brackets, a schedule of the [`crate::generator`], a line of
//! dashes, and the calls from the first event on. It may also have these lines:
//!
//! * `stray NODE RESOURCE`: the resource has been started manually, just before the first event.
//! * `until TIME`: the end of the run. By default, that is 30 s after the last event.
//!
//! After a change of the daemon, run this test with `SIM_REWRITE=1`, and review the difference.

use crate::generator::Schedule;
use crate::generator::incident::Incident;
use crate::generator::notation::{Node, Seconds};
use crate::model::Sim;
use crate::model::trace::{Entry, Line};
use crate::schedules::text::Notation;
use ha_base::time::{Duration, Instant};
use ha_scripts::job::{Exit, Verb};
use std::fmt::Write;
use std::path::Path;

const FILES: [&str; 7] = [
    "table",
    "failures",
    "shared",
    "commands",
    "edits",
    "forgotten",
    "shapes",
];
const SEPARATOR: &str = "----\n";
const SCRIPT_TIME: Duration = Duration::from_millis(20);
const RUNS_ON_FOR: Duration = Duration::from_secs(30);
/// The calls of one node are listed on one line until there is a gap this long.
const GAP: Duration = Duration::from_secs(1);

struct Case {
    schedule: Schedule,
    strays: Vec<(usize, String)>,
    until: Option<Instant>,
}

fn parse(text: &str) -> Case {
    let mut schedule = String::new();
    let mut strays = Vec::new();
    let mut until = None;
    for line in text.lines().filter(|line| !line.starts_with(['[', '#'])) {
        match line.split(' ').collect::<Vec<_>>()[..] {
            ["stray", node, resource] => strays.push((Node::read(node).unwrap(), resource.to_owned())),
            ["until", time] => until = Some(Instant::default() + Seconds::read(time).unwrap()),
            _ => writeln!(schedule, "{line}").unwrap(),
        }
    }
    Case {
        schedule: schedule.parse().unwrap(),
        strays,
        until,
    }
}

/// Returns the finished run, and the time of its first event.
fn simulate(case: &Case) -> (Sim, Instant) {
    let mut sim = case.schedule.prepare(|config| {
        config.script = (SCRIPT_TIME, SCRIPT_TIME);
        config.keeps_trace = true;
    });
    sim.findings.seeks_worse = true;
    let faults = case.schedule.incidents.iter().flat_map(Incident::timed_faults);
    let times: Vec<Instant> = faults.map(|(at, _)| at).collect();
    let first = *times.iter().min().expect("a case has an event");
    let last = *times.iter().max().expect("a case has an event");
    sim.run_until(first - SCRIPT_TIME).unwrap();
    for (node, resource) in &case.strays {
        sim.start_manually(*node, resource);
    }
    // The findings have the reason for an early end.
    let _ = sim.run_until(case.until.unwrap_or(last + RUNS_ON_FOR));
    (sim, first)
}

/// A script that has ended, as in `start db`. A failed start or stop is marked.
fn call(entry: &Entry) -> Option<String> {
    let Line::Ended(name, verb, exit) = &entry.line else {
        return None;
    };
    let has_failed = *verb != Verb::Status && *exit != Exit::Code(0);
    let mark = if has_failed { " FAILS" } else { "" };
    Some(format!("{} {name}{mark}", verb.as_str()))
}

fn record(case: &Case) -> String {
    let (sim, first) = simulate(case);
    let mut lines: Vec<String> = Vec::new();
    let mut previous: Option<&Entry> = None;
    for entry in sim.trace.entries().filter(|entry| entry.at >= first) {
        let Some(call) = call(entry) else { continue };
        if previous.is_some_and(|previous| previous.node == entry.node && entry.at < previous.at + GAP) {
            write!(lines.last_mut().unwrap(), ", {call}").unwrap();
        } else {
            let node = Node::write(&entry.node.unwrap());
            lines.push(format!("{}s {node}: {call}", entry.at.as_millis() / 1000));
        }
        previous = Some(entry);
    }
    for finding in [&sim.findings.first_tolerated, &sim.findings.fatal]
        .into_iter()
        .flatten()
    {
        lines.push(format!("VIOLATION: {}", finding.violation.what));
    }
    lines.iter().map(|line| format!("{line}\n")).collect()
}

#[test]
fn the_nodes_run_exactly_the_recorded_scripts() {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/sim/ordering");
    let mut differences = String::new();
    for name in FILES {
        let path = directory.join(name).with_extension("txt");
        let mut cases = Vec::new();
        for case in std::fs::read_to_string(&path).unwrap().split("\n\n") {
            let case = format!("{}\n", case.trim_end());
            let (input, expected) = case.split_once(SEPARATOR).expect("a case has a line of dashes");
            let found = record(&parse(input));
            if found != expected {
                write!(differences, "\n{input}expected:\n{expected}found:\n{found}").unwrap();
            }
            cases.push(format!("{input}{SEPARATOR}{found}"));
        }
        if std::env::var_os("SIM_REWRITE").is_some() {
            std::fs::write(path, cases.join("\n")).unwrap();
        }
    }
    assert!(differences.is_empty(), "{differences}");
}
