//! crmd's controller with the real policy, membership and fencing, judged by where the resources really run.
//!
//! The simulator has no failing disks or agents that time out, heartbeat never stalls, and the clocks differ by less
//! than `failure-timeout`. In schedule.rs, `may_reset` lists the permitted causes of a reset, and `is_covered` omits
//! the faults whose protection a property has turned off. The excuses for a service that is down are in
//! judge/progress.rs, and those for a stop in judge/harm.rs.
//!
//! A failing schedule is identified by its seed, and is printed without the steps that do not matter.
//! `HA_TEST_SEED=… HA_TEST_COUNT=1 HA_TEST_LOG=1` reruns that short form with the nodes' logs. With
//! `HA_TEST_INPUTS=DIRECTORY`, it also saves the input of each plan for crm_simulate.

mod cluster;
mod execution;
mod intent;
mod judge;
mod known_faults;
mod network;
#[path = "../membership/random.rs"]
mod random;
#[rustfmt::skip]
mod regressions;
mod scenarios;
mod schedule;
mod site;
mod two_nodes;
mod violation;
mod world;

use ha_crm_model::language::daemons::DAEMONS;
use judge::{Check, Coverage};
use random::{Random, seeds};
use schedule::{Schedule, Step};
use site::Site;
use std::cell::Cell;
use std::mem::discriminant;
use violation::Violation;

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

/// Removes the steps without which the schedule still fails in the same way.
fn shrink(site: &Site, seed: u64, mut schedule: Schedule, violation: &Violation) -> Schedule {
    for at in (0..schedule.len()).rev() {
        let mut shorter = schedule.clone();
        // Only a quiet period makes it certain that a destroyed node has been fenced.
        if shorter.remove(at).1 == Step::Rest {
            continue;
        }
        let result = judge::run_random(site, seed, &shorter, &mut Coverage::default());
        if result.is_err_and(|other| discriminant(&other) == discriminant(violation)) {
            schedule = shorter;
        }
    }
    schedule
}

#[test]
fn random_schedules_keep_resources_unique_and_running() {
    check("crm", generate, 100, Check::TakeoverOnTwoNodesAfterFencing);
}

#[test]
fn the_quorum_protocol_holds_whatever_the_operator_does() {
    check("crm-quorum", generate_protected, 40, Check::TakeoverWithWitness);
}

fn generate(seed: u64) -> (Site, Schedule) {
    let mut random = Random::new(seed);
    let nodes = [2, 2, 3, 3, 3, 4][random.below(6) as usize];
    let site = Site::generate(nodes, &mut random);
    let schedule = schedule::generate(&mut random, &site);
    (site, schedule)
}

fn generate_protected(seed: u64) -> (Site, Schedule) {
    let mut random = Random::new(seed);
    let nodes = [2, 2, 2, 3, 3, 4][random.below(6) as usize];
    let stop_within = if random.chance(50) { site::AMPLE } else { 10 };
    let site = Site::generate(nodes, &mut random).protect(stop_within, random.chance(25));
    let schedule = schedule::generate(&mut random, &site);
    (site, schedule)
}

/// Shrinking takes many runs, so only the first few failures are shrunk.
const MAX_SHRUNK: u64 = 3;

/// At least a tenth of the schedules must judge the `takeover`.
fn check(name: &str, generate: fn(u64) -> (Site, Schedule), usual_count: u64, takeover: Check) {
    let mut coverage = Coverage::default();
    let mut failures = 0;
    for seed in seeds(usual_count) {
        let (site, mut schedule) = generate(seed);
        let Err(mut violation) = judge::run_random(&site, seed, &schedule, &mut coverage) else {
            continue;
        };
        failures += 1;
        if failures <= MAX_SHRUNK {
            schedule = shrink(&site, seed, schedule, &violation);
            start_tracing();
            trace(0, usize::MAX, &site.text());
            violation = judge::run_random(&site, seed, &schedule, &mut Coverage::default())
                .expect_err("the simulation is deterministic");
            IS_TRACING.set(false);
        }
        println!(
            "FAILED seed {seed}: {violation:?}; {} nodes, {:?}, {:?}, {schedule:?}",
            site.nodes, site.stop_within, site.properties
        );
    }
    coverage.print(name);
    assert_eq!(failures, 0);
    if coverage.schedules >= usual_count {
        for (check, percent) in [(Check::Progress, 80), (Check::NoHarm, 80), (takeover, 10)] {
            assert!(
                100 * coverage.count(check) >= percent * coverage.schedules,
                "{check:?} is judged too rarely"
            );
        }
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
