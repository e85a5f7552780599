//! crmd's controller with the real policy, membership and fencing, judged by where the resources really run.
//!
//! The simulator has no failing disks, heartbeat never stalls, and the clocks differ by less
//! than `failure-timeout`. In step.rs, `may_reset` lists the permitted causes of a reset. In generator/steps.rs,
//! `is_covered` omits the faults whose protection a property has turned off. The excuses for a service that is down
//! are in judge/progress.rs, and those for a stop in judge/harm.rs. A known fault is not an excuse, but an entry in
//! tests/known_failures.txt.
//!
//! A failing schedule is shrunk, and printed in the form of such an entry. [`one_schedule`] replays it.

mod case;
mod cluster;
mod damaged;
mod documents;
mod execution;
mod feature;
mod generator;
mod intent;
mod judge;
mod network;
mod ordinary;
#[path = "../membership/random.rs"]
mod random;
#[rustfmt::skip]
mod regressions;
mod scenarios;
#[path = "../schedules/mod.rs"]
mod schedules;
mod site;
mod step;
mod two_nodes;
mod violation;
mod world;

use case::Case;
use ha_crm_model::language::daemons::DAEMONS;
use judge::{Check, Coverage};
use schedules::{Schedule, known, search};
use std::cell::Cell;

thread_local! {
    static IS_TRACING: Cell<bool> = const { Cell::new(false) };
    /// The time and the node of the controller that is running.
    static CALLER: Cell<(u64, usize)> = const { Cell::new((0, 0)) };
}

struct Logger;

impl log::Log for Logger {
    fn enabled(&self, _: &log::Metadata<'_>) -> bool {
        IS_TRACING.get()
    }

    fn log(&self, record: &log::Record<'_>) {
        let (now, node) = CALLER.get();
        trace(now, node, &format!("crmd: {}", record.args()));
    }

    fn flush(&self) {}
}

/// Prints the logs from here on, if `HA_TEST_LOG` is set.
fn start_tracing() {
    if std::env::var_os("HA_TEST_LOG").is_some() {
        // Another test may have set the logger.
        let _ = log::set_logger(&Logger);
        log::set_max_level(log::LevelFilter::Info);
        IS_TRACING.set(true);
    }
}

fn log_as(now: u64, node: usize) {
    CALLER.set((now, node));
}

/// `node` is `usize::MAX` for a step of the schedule.
fn trace(now: u64, node: usize, text: &str) {
    match node {
        _ if !IS_TRACING.get() => {}
        usize::MAX => println!("{now} ====== {text}"),
        _ => println!("{now} {} {text}", site::node_name(node)),
    }
}

fn save_input(now: u64, text: &str) {
    if let Some(directory) = IS_TRACING.get().then(|| std::env::var("HA_TEST_INPUTS").ok()).flatten() {
        std::fs::write(format!("{directory}/{now}.xml"), text).expect("HA_TEST_INPUTS names a directory");
    }
}

#[test]
fn random_schedules_keep_resources_unique_and_running() {
    check("crm", (0..170).step_by(2), Check::TakeoverOnTwoNodesAfterFencing);
}

#[test]
fn the_quorum_protocol_holds_whatever_the_operator_does() {
    check("crm-quorum", (81..150).step_by(2), Check::TakeoverWithWitness);
}

/// Each check must be judged in a minimum percentage of the schedules. The `takeover` depends on the kind of site.
fn check(name: &str, seeds: impl Iterator<Item = u64> + Send, takeover: Check) {
    let coverage = run_seeds(name, seeds);
    for (check, percent) in [
        (Check::Progress, 80),
        (Check::NoHarm, 80),
        (takeover, 10),
        (Check::ProgressAfterHealing, 2),
        (Check::LastingStopFailure, 2),
        (Check::Timeout, 2),
    ] {
        assert!(coverage.percent(check) >= percent, "{check:?} is judged too rarely");
    }
}

fn run_seeds(name: &str, seeds: impl Iterator<Item = u64> + Send) -> Coverage {
    let results = search::run::<Case>(seeds);
    let coverage = Coverage::new(results.count, &results.evidence);
    coverage.print(name);
    results.conclude();
    coverage
}

#[test]
fn the_known_failures_still_occur() {
    known::check_all::<Case>();
}

/// Each paragraph of the file has the name of a former known failure in brackets, followed by its schedule.
#[test]
fn the_fixed_failures_pass() {
    for paragraph in include_str!("fixed.txt").split("\n\n") {
        let (name, text) = paragraph.split_once('\n').unwrap();
        let case: Case = text.parse().unwrap();
        for variation in 0..10 {
            if let Err(failure) = case.varied(variation).run() {
                panic!("{name}, variation {variation}: {}", failure.report);
            }
        }
    }
}

#[test]
#[ignore = "long: runs the seeds that SIM_FIRST, SIM_COUNT and SIM_SECONDS select"]
fn selected_seeds() {
    run_seeds("crm", search::selected_seeds());
}

/// `SIM_SCHEDULE` is a seed, the name of a known failure, or a file with an entry. `SIM_VARIATION` selects other delays.
/// `HA_TEST_LOG=1` prints the nodes' logs, and `HA_TEST_INPUTS=DIRECTORY` then saves the input of each plan for crm_simulate.
#[test]
#[ignore = "a tool: replays the schedule that SIM_SCHEDULE selects"]
fn one_schedule() {
    let wanted = std::env::var("SIM_SCHEDULE").expect("SIM_SCHEDULE selects a schedule");
    let case = known::select::<Case>(&wanted).varied(schedules::variable("SIM_VARIATION").unwrap_or(0));
    println!("\n{case}");
    start_tracing();
    trace(0, usize::MAX, &case.site().text());
    if let Err(failure) = case.run() {
        panic!("{}: {}", failure.violation, failure.report);
    }
}

#[test]
fn every_property_that_can_change_a_decision_is_tried() {
    let inert = [
        "pe-input-series-max",
        "cluster-name",
        "cluster-infrastructure",
        "dc-version",
        "enable-acl",
    ];
    let daemons = DAEMONS.iter().filter(|(daemon, _)| *daemon != "pacemaker-fenced");
    for (name, ..) in daemons.flat_map(|(_, settings)| *settings) {
        // The scores of the health colours only feed node-health-strategy.
        let is_tried = site::PROPERTIES.iter().any(|(tried, _)| tried == name) || site::SWITCHES.contains(name);
        assert!(
            is_tried || inert.contains(name) || name.starts_with("node-health-"),
            "{name}"
        );
    }
}
