//! crmd's controller with the real policy, membership and fencing, judged by where the resources really run.
//!
//! The simulator has no stalled processes or failing disks, and its clocks differ by less than `failure-timeout`. In
//! schedule.rs, `may_reset` lists the permitted causes of a reset, and `is_covered` omits the faults whose protection
//! a property has turned off.
//!
//! A failing schedule is identified by its seed, and is printed without the steps that do not matter.
//! `HA_TEST_SEED=… HA_TEST_COUNT=1 HA_TEST_LOG=1` reruns that short form with the nodes' logs. With
//! `HA_TEST_INPUTS=DIRECTORY`, it also saves the input of each plan for crm_simulate.

mod cluster;
mod judge;
mod network;
#[path = "../membership/random.rs"]
mod random;
#[rustfmt::skip]
mod regressions;
mod scenarios;
mod schedule;
mod site;
mod world;

use ha_crm_model::language::daemons::DAEMONS;
use random::{Random, seeds};
use schedule::Schedule;
use site::Site;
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

/// Removes the steps without which the schedule still fails.
fn shrink(site: &Site, seed: u64, mut schedule: Schedule) -> Schedule {
    for at in (0..schedule.len()).rev() {
        let mut shorter = schedule.clone();
        shorter.remove(at);
        if judge::run(site, seed, &shorter).is_err() {
            schedule = shorter;
        }
    }
    schedule
}

/// The limit of migrations that crmd(8) states. It is written down in [`regressions`].
const BEYOND_THE_LIMIT: u64 = 3938;

#[test]
fn random_schedules_keep_resources_unique_and_running() {
    check(generate, seeds(100).filter(|seed| *seed != BEYOND_THE_LIMIT));
}

#[test]
fn the_quorum_protocol_holds_whatever_the_operator_does() {
    check(generate_protected, seeds(40));
}

fn generate(seed: u64) -> (Site, Schedule) {
    let mut random = Random::new(seed);
    let nodes = [2, 3, 3, 3, 4][random.below(5) as usize];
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

fn check(generate: fn(u64) -> (Site, Schedule), seeds: impl IntoIterator<Item = u64>) {
    let mut failures = 0;
    for seed in seeds {
        let (site, schedule) = generate(seed);
        if judge::run(&site, seed, &schedule).is_ok() {
            continue;
        }
        let schedule = shrink(&site, seed, schedule);
        start_tracing();
        trace(0, usize::MAX, &site.text());
        let why = judge::run(&site, seed, &schedule).expect_err("the simulation is deterministic");
        IS_TRACING.set(false);
        println!(
            "FAILED seed {seed}: {why}; {} nodes, {:?}, {:?}, {schedule:?}",
            site.nodes, site.stop_within, site.properties
        );
        failures += 1;
    }
    assert_eq!(failures, 0);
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
