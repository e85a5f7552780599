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
use crate::model::draft::Kind;
use crate::model::evidence::{Check, Tally};
use std::sync::Mutex;

/// In a run of at least [`MIN_SAMPLE`] schedules, progress and no harm must each be judged in this percentage.
const MIN_JUDGED: usize = 80;
const MIN_SAMPLE: usize = 30;

/// Shrinks a failing schedule, and describes the result.
fn report(schedule: &Schedule) -> String {
    let small = schedule.shrunk(|s| s.run().is_err());
    let why = small.run().err().unwrap_or_default();
    eprintln!(
        "FAILED: \"{schedule}\", smaller \"{small}\": {}",
        why.lines().next().unwrap_or("")
    );
    format!("{why}\n{}", small.describe())
}

/// Runs the schedules on all CPUs, until `enough` of them have failed.
fn judge(title: &str, schedules: Vec<Schedule>, enough: usize) -> Tally {
    let queue = Mutex::new(schedules.iter());
    let tally = Mutex::new(Tally::default());
    let failures = Mutex::new(Vec::new());
    let threads = std::thread::available_parallelism().map_or(1, |n| n.get());
    std::thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                while failures.lock().unwrap().len() < enough {
                    let Some(schedule) = queue.lock().unwrap().next() else {
                        return;
                    };
                    if let Ok(sim) = schedule.run() {
                        tally.lock().unwrap().add(sim.evidence());
                    } else {
                        let failure = report(schedule);
                        failures.lock().unwrap().push(failure);
                    }
                }
            });
        }
    });
    let tally = tally.into_inner().unwrap();
    let failures = failures.into_inner().unwrap();
    tally.print(title);
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
    if schedules.len() >= MIN_SAMPLE {
        for check in [Check::Progress, Check::NoHarm] {
            assert!(tally.percent(check) >= MIN_JUDGED, "{check:?} is judged too rarely");
        }
    }
    tally
}

/// Runs the first schedules of a kind. At least a tenth of them must judge each of the `checks`.
fn judge_kind(kind: Kind, count: u64, checks: &[Check]) {
    let schedules = (0..count).map(|n| Schedule::of_kind(n, kind)).collect();
    let tally = judge(kind.as_str(), schedules, 1);
    for check in checks {
        assert!(tally.percent(*check) >= 10, "{check:?} is judged too rarely");
    }
}

/// Every third of 400 schedules covers each kind and each cluster size.
#[test]
fn invariants_hold_in_random_schedules() {
    judge("mixed", (0..400).step_by(3).map(Schedule::number).collect(), 1);
}

#[test]
fn invariants_hold_with_short_leases() {
    judge_kind(Kind::Fast, 30, &[Check::TakeoverAfterFencing]);
}

#[test]
fn invariants_hold_with_pulled_cables_and_one_way_cuts() {
    judge_kind(Kind::Links, 50, &[Check::NoHarmOnReturn]);
}

#[test]
fn nothing_runs_twice_with_a_witness_or_quorum() {
    judge_kind(
        Kind::Quorum,
        80,
        &[Check::TakeoverWithWitness, Check::TakeoverWithQuorum],
    );
}

#[test]
fn nothing_runs_twice_when_the_quorum_settings_are_edited() {
    judge_kind(Kind::Operator, 70, &[Check::TakeoverAfterQuorumEdit]);
}

#[test]
fn invariants_hold_when_processes_are_killed_at_any_step() {
    judge_kind(Kind::Processes, 70, &[Check::Storage]);
}

#[test]
fn groups_are_served_during_lasting_faults() {
    judge_kind(Kind::Lasting, 70, &[Check::Pause]);
}

/// Most events do not affect the groups, so the daemon skips their evaluation. Forcing it must produce no actions.
#[test]
fn skipped_group_evaluations_are_not_needed() {
    for n in (0..200).step_by(7) {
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
    let schedules = (first..first + count).map(|n| match only {
        Some(kind) => Schedule::of_kind(n, kind),
        None => Schedule::number(n),
    });
    judge(
        only.map_or("mixed", Kind::as_str),
        schedules.collect(),
        number("SIM_ENOUGH", 20) as usize,
    );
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
