//! Random schedules from the [`crate::generator`]. tests/README.md explains how to run more of them, and how to replay one.

use crate::generator::Schedule;
use crate::generator::site::Feature;
use crate::model::Sim;
use crate::model::evidence::{Check, Tally};
use crate::schedules::search::{self, Results};
use crate::schedules::{Schedule as _, known};
use std::ops::Range;

/// The checks that a run must judge in some percentage of its schedules.
const COVERAGE: [(Check, usize); 9] = [
    (Check::NeverTwice, 60),
    (Check::Progress, 80),
    (Check::NoHarm, 80),
    (Check::NoHarmOnReturn, 30),
    (Check::Storage, 50),
    (Check::TakeoverWithWitness, 10),
    (Check::TakeoverWithQuorum, 3),
    (Check::TakeoverAfterFencing, 5),
    (Check::Pause, 1),
];

/// The most failures that known entries may explain in one range of the fixed seeds.
const MOST_EXPLAINED: usize = 6;

/// Lets a scenario pass through a known failure, by ignoring its invariant. This fails once the entry has been removed.
pub fn tolerate(sim: &mut Sim, known_failure: &str) {
    let entry = known::entry::<Schedule>(known_failure);
    sim.findings.tolerated.push(entry.violation.parse().unwrap());
}

fn conclude(title: &str, results: &Results<Schedule>) -> Tally {
    let mut tally = Tally::default();
    results.evidence.iter().for_each(|evidence| tally.add(evidence));
    tally.print(title);
    results.conclude();
    tally
}

/// The fixed seeds are divided among several tests, so that they run beside other work.
fn judge(seeds: Range<u64>) {
    let title = format!("seeds {seeds:?}");
    let results = search::run(seeds);
    let tally = conclude(&title, &results);
    assert!(
        results.explained() <= MOST_EXPLAINED,
        "the known failures may be hiding a new one"
    );
    for (check, percent) in COVERAGE {
        assert!(tally.percent(check) >= percent, "{check:?} is judged too rarely");
    }
}

#[test]
fn invariants_hold_in_the_first_random_schedules() {
    judge(0..300);
}

#[test]
fn invariants_hold_in_further_random_schedules() {
    judge(300..600);
}

#[test]
fn the_known_failures_still_fail() {
    known::check_all::<Schedule>();
}

/// Most events do not affect the groups, so the daemon skips their evaluation. Forcing it must produce no actions.
#[test]
fn skipped_group_evaluations_are_not_needed() {
    for seed in 0..30 {
        if let (_, Err(failure)) = Schedule::generate(seed).simulate(|config| config.doubtful = true) {
            assert!(failure.violation != "Conduct", "{}", failure.report);
        }
    }
}

/// Split brain is allowed in a partition without fencing. The checker must detect it once the plan is made strict.
#[test]
fn the_checker_detects_split_brain() {
    let text = "line n1 10.0.0.1 db\nat 40s for 30s: Cut net=all from=n1 to=n2; Cut net=all from=n2 to=n1";
    let schedule: Schedule = text.parse().unwrap();
    assert_eq!(schedule.simulate(|_| ()).1, Ok(()));
    let (_, result) = schedule.simulate(|config| config.strict = true);
    assert_eq!(result.unwrap_err().violation, "Twice");
}

#[test]
fn a_schedule_reads_back_as_printed() {
    for seed in 0..2000 {
        let schedule = Schedule::generate(seed);
        assert_eq!(schedule.to_string().parse(), Ok(schedule));
    }
    for bad in [
        "",
        "line n3 db",
        "line n1 db\nat 5: Repair",
        "line n1 db\nat 5s: Stop",
        "line n1 db\nfeatures Any",
    ] {
        assert!(bad.parse::<Schedule>().is_err(), "{bad}");
    }
}

#[test]
fn the_generator_has_what_sites_have() {
    let schedules: Vec<Schedule> = (0..2000).map(Schedule::generate).collect();
    let percent = |has: &dyn Fn(&Schedule) -> bool| schedules.iter().filter(|schedule| has(schedule)).count() / 20;
    let with_text = |text: &str| percent(&|schedule| schedule.to_string().contains(text));
    assert!(percent(&|schedule| schedule.site.files[0].has_known_storage()) >= 50);
    assert!(percent(&|schedule| schedule.site.has(Feature::DrbdFencing)) >= 2);
    for text in [
        "10.0.0.1 drbddisk::r0 Filesystem::a db",
        "web\nline n1 Filesystem",
        "nfs\nline n1",
    ] {
        assert!(with_text(text) >= 1, "{text}");
    }
    let faults = [
        "StopFails",
        "StopHangs",
        "StopIsSlow",
        "DataDiskFails",
        "DataDiskHangs",
        "DataDiskIsFull",
        "Filter",
        "WitnessCut",
    ];
    for fault in faults {
        for action in ["Pause", "Reload", "Move"] {
            let has_both = |schedule: &Schedule| {
                [fault, action]
                    .iter()
                    .all(|name| schedule.ingredients().contains(*name))
            };
            assert!(schedules.iter().any(has_both), "{fault} never meets {action}");
        }
    }
}

#[test]
fn shrinking_keeps_only_what_the_failure_needs() {
    let has = |schedule: &Schedule, name: &str| schedule.ingredients().contains(name);
    let mut fails =
        |schedule: &Schedule| has(schedule, "StopFails") && has(schedule, "Quorum") && schedule.site.has_script("db");
    let whole = (0..)
        .map(Schedule::generate)
        .find(|schedule| fails(schedule) && schedule.incidents.len() > 5);
    let small = whole.unwrap().shrunk(&mut fails);
    assert_eq!(Vec::from_iter(small.ingredients()), ["Quorum", "StopFails"], "{small}");
    assert_eq!(
        (small.incidents.len(), small.site.files[0].resources().count()),
        (1, 1),
        "{small}"
    );
}

#[test]
#[ignore = "long: runs the seeds that SIM_FIRST, SIM_COUNT and SIM_SECONDS select"]
fn selected_seeds() {
    conclude("selected seeds", &search::run(search::selected_seeds()));
}

#[test]
#[ignore = "a tool: runs the schedule in SIM_SCHEDULE, with the daemons' logs if SIM_LOG is set, and shrinks it if SIM_SHRINK is"]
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
    let schedule: Schedule = known::select(&std::env::var("SIM_SCHEDULE").expect("SIM_SCHEDULE is set"));
    let schedule = schedule.varied(crate::schedules::variable("SIM_VARIATION").unwrap_or(0));
    eprint!("{schedule}");
    match schedule.simulate(|_| ()) {
        (sim, Ok(())) => eprintln!("{} steps, hash {:x}{}", sim.steps(), sim.hash(), sim.state()),
        (_, Err(failure)) if std::env::var_os("SIM_SHRINK").is_some() => {
            let (small, failure) = search::shrink(&schedule, failure);
            let needs = known::needs_of(&small, &failure);
            panic!("{}needs: {needs}", known::draft("shrunk", &[], &small, &failure));
        }
        (_, Err(failure)) => panic!("{}", failure.report),
    }
}
