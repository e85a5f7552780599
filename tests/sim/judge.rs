//! Random fault schedules on two to eight nodes. tests/run simulates a few hundred, and `tests/run long` many more.
//!
//! For [`a_hundred_thousand_schedules`], `SIM_COUNT` is the number of schedules and `SIM_FIRST` the first one. `SIM_KIND` restricts them to one kind, and
//! `SIM_ENOUGH` limits the number of failures. A failing schedule is shrunk and printed as one line. The following
//! command reruns it, with the daemons' logs if `SIM_LOG` is set:
//!
//! `SIM_SCHEDULE='17 3 fenced: 4 7/2' cargo test --release -p ha-heartbeat-model --test sim -- --ignored --nocapture one_schedule`
//!
//! A number stands for other faults after any change to the generator. To keep a failure as a test, write its faults
//! down in `regressions`.

use crate::model::Schedule;
use crate::model::plan::Kind;
use std::sync::atomic::{AtomicU64, Ordering};

/// Runs these schedules on all CPUs, and returns the failures, shrunk as far as possible.
fn run_schedules(numbers: std::ops::Range<u64>, only: Option<Kind>, enough: usize) -> Vec<String> {
    let next = AtomicU64::new(numbers.start);
    let work = || {
        let mut bad = Vec::new();
        loop {
            let n = next.fetch_add(1, Ordering::Relaxed);
            if n >= numbers.end || bad.len() >= enough {
                return bad;
            }
            if n.is_multiple_of(1000) && n > numbers.start {
                eprintln!("{n} schedules were begun");
            }
            let schedule = only.map_or_else(|| Schedule::number(n), |kind| Schedule::of_kind(n, kind));
            if schedule.run().is_err() {
                let small = schedule.shrunk(|s| s.run().is_err());
                let why = small.run().err().unwrap_or_default();
                eprintln!(
                    "FAILED: \"{schedule}\", smaller \"{small}\": {}",
                    why.lines().next().unwrap_or("")
                );
                bad.push(format!("{why}\n{}", small.describe()));
            }
        }
    };
    let threads = std::thread::available_parallelism().map_or(1, |n| n.get());
    std::thread::scope(|scope| {
        let running: Vec<_> = (0..threads).map(|_| scope.spawn(work)).collect();
        running.into_iter().flat_map(|t| t.join().unwrap()).collect()
    })
}

/// Every 200 consecutive schedules cover each combination of kind and cluster size.
#[test]
fn invariants_hold_in_random_schedules() {
    let bad = run_schedules(0..400, None, 1);
    assert!(bad.is_empty(), "{}", bad.join("\n\n"));
}

#[test]
fn invariants_hold_with_short_leases() {
    let bad = run_schedules(0..100, Some(Kind::Fast), 1);
    assert!(bad.is_empty(), "{}", bad.join("\n\n"));
}

#[test]
fn invariants_hold_with_pulled_cables_and_one_way_cuts() {
    let bad = run_schedules(0..100, Some(Kind::Links), 1);
    assert!(bad.is_empty(), "{}", bad.join("\n\n"));
}

#[test]
fn nothing_runs_twice_with_a_witness_or_quorum() {
    let bad = run_schedules(0..200, Some(Kind::Quorum), 1);
    assert!(bad.is_empty(), "{}", bad.join("\n\n"));
}

#[test]
fn nothing_runs_twice_when_the_quorum_settings_are_edited() {
    let bad = run_schedules(0..200, Some(Kind::Operator), 1);
    assert!(bad.is_empty(), "{}", bad.join("\n\n"));
}

#[test]
fn invariants_hold_when_processes_are_killed_at_any_step() {
    let bad = run_schedules(0..150, Some(Kind::Processes), 1);
    assert!(bad.is_empty(), "{}", bad.join("\n\n"));
}

#[test]
fn groups_are_served_during_lasting_faults() {
    let bad = run_schedules(0..100, Some(Kind::Lasting), 1);
    assert!(bad.is_empty(), "{}", bad.join("\n\n"));
}

/// Most events do not affect the groups, so the daemon skips their evaluation. Forcing it must produce no actions.
#[test]
fn skipped_group_evaluations_are_not_needed() {
    for n in (0..400).step_by(7) {
        if let Err(why) = Schedule::number(n).run_with(|config| config.doubtful = true) {
            panic!("{why}");
        }
    }
}

/// Split brain is allowed in a partition without fencing. The checker must detect it once the plan is made strict.
#[test]
fn the_checker_detects_split_brain() {
    let cut = |s: &&Schedule| s.describe().contains("Cut {") && s.kind == Kind::Anything;
    let all: Vec<Schedule> = (0..40).map(Schedule::number).collect();
    let seen = all
        .iter()
        .filter(cut)
        .filter_map(|s| s.run_with(|config| config.strict = true).err());
    let seen: Vec<String> = seen.collect();
    assert!(seen.len() > 5, "{}", seen.len());
    assert!(seen.iter().all(|why| why.contains("at once")), "{}", seen.join("\n"));
}

pub fn number(name: &str, otherwise: u64) -> u64 {
    std::env::var(name)
        .ok()
        .and_then(|n| n.parse().ok())
        .unwrap_or(otherwise)
}

#[test]
#[ignore = "long: hours of CPU time"]
fn a_hundred_thousand_schedules() {
    let first = number("SIM_FIRST", 0);
    let count = number("SIM_COUNT", 100_000);
    let only = std::env::var("SIM_KIND").ok();
    let only = only.map(|word| {
        Kind::parse(&word).expect(
            "SIM_KIND is anything, planned, fenced, classic, fast, links, quorum, operator, processes or lasting",
        )
    });
    let bad = run_schedules(first..first + count, only, number("SIM_ENOUGH", 20) as usize);
    assert!(bad.is_empty(), "{}", bad.join("\n\n"));
    eprintln!("{count} schedules, all promises kept");
}

#[test]
#[ignore = "a tool: runs the schedule in SIM_SCHEDULE"]
fn one_schedule() {
    struct Print;
    impl log::Log for Print {
        fn enabled(&self, _: &log::Metadata<'_>) -> bool {
            true
        }
        fn log(&self, record: &log::Record<'_>) {
            eprintln!("{} {}", record.level(), record.args());
        }
        fn flush(&self) {}
    }
    if std::env::var_os("SIM_LOG").is_some() {
        log::set_logger(&Print).unwrap();
        log::set_max_level(log::LevelFilter::Trace);
    }
    let text = std::env::var("SIM_SCHEDULE").expect("SIM_SCHEDULE says which");
    let schedule: Schedule = text.parse().unwrap();
    eprint!("{}", schedule.describe());
    match schedule.run() {
        Ok(sim) => eprintln!("{} steps, hash {:x}{}", sim.steps(), sim.hash(), sim.state()),
        Err(why) => panic!("{why}"),
    }
}
