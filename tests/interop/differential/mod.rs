//! The differential test: generated sites and faults run on two nodes with heartbeat 3.0.6, and on two with this version.
//! An HTTP client must never see a line down for longer here, apart from [`MARGIN`] and the safety rules of
//! hb_migrate(7). The inherited [`commands`] must give the same answers.
//!
//! `HA_TEST_SEED` is the first site, and `HA_TEST_COUNT` the number of sites, which all run in parallel.

mod calls;
mod client;
mod commands;
mod run;
mod site;
mod spellings;

use crate::bed::{possible, skipped};
use crate::wait;
use run::{Outcome, Phase, Step};
use site::{Fault, Site};
use std::ops::Range;
use std::thread;
use std::time::Duration;

/// The scripts of one move, which 3.0.6 may not make, and the client's ARP retransmission.
const MARGIN: Duration = Duration::from_secs(3);
/// The restart of the services that follow an edited resource.
const RESTART: Duration = Duration::from_secs(2);
const UNLIMITED: Duration = Duration::MAX;

/// A safety rule, and the additional downtime that it allows in the steps that provoke it.
struct Rule {
    title: &'static str,
    steps: &'static [(Step, Duration)],
}

/// No step provokes the rules that need lost messages or a witness.
const RULES: [Rule; 7] = [
    Rule {
        title: "Isolation",
        steps: &[
            (Step::Fault(Fault::PingAndPeerLost), UNLIMITED),
            // The node listens for its peers before it starts anything.
            (Step::Repair(Fault::PingAndPeerLost), Duration::from_secs(2)),
        ],
    },
    Rule {
        title: "Expired addresses",
        // The lease ends at most deadtime before the takeover.
        steps: &[(Step::Fault(Fault::DaemonKilled), Duration::from_secs(3))],
    },
    Rule {
        title: "Unknown owner",
        steps: &[],
    },
    Rule {
        title: "Edited haresources",
        // Heartbeat 3.0.6 does not apply an edit to a running group. Here, it waits until both nodes have the file.
        steps: &[
            (Step::Fault(Fault::MountOptionAdded), UNLIMITED),
            (Step::Repair(Fault::MountOptionAdded), RESTART),
            (Step::Fault(Fault::StorageInserted), RESTART),
            (Step::Repair(Fault::StorageInserted), RESTART),
        ],
    },
    Rule {
        title: "Failed start",
        // On a broken node, the later services fail too.
        steps: &[],
    },
    Rule {
        title: "Failed stop",
        // Later lines are already down while the stop is retried.
        steps: &[(Step::Fault(Fault::StandbyAfterCrash), Duration::from_secs(10))],
    },
    Rule {
        title: "Quorum",
        steps: &[],
    },
];

fn seeds() -> Range<u64> {
    let number = |name: &str, default: u64| std::env::var(name).map_or(default, |text| text.parse().expect("a number"));
    let first = number("HA_TEST_SEED", 0);
    first..first + number("HA_TEST_COUNT", 1)
}

fn allowance(step: Step) -> Duration {
    let excuses = RULES
        .iter()
        .flat_map(|rule| rule.steps)
        .filter(|(provoking, _)| *provoking == step);
    excuses.fold(MARGIN, |sum, (_, time)| sum.saturating_add(*time))
}

/// Returns the number of downtimes that were compared, and those that were too long. A line is not compared if an earlier
/// incident has left it on the struck node with only one of the versions.
fn compare(ours: &[Phase], theirs: &[Phase]) -> (usize, Vec<String>) {
    let (mut compared, mut worse) = (0, Vec::new());
    for (our, their) in ours.iter().zip(theirs) {
        let lines = our.lines.iter().zip(&their.lines).enumerate();
        for (i, ((_, here), (_, there))) in lines.filter(|(_, (a, b))| a.0 == b.0) {
            compared += 1;
            if *here > there.saturating_add(allowance(our.step)) {
                worse.push(format!(
                    "{:?}: line {i} was down for {here:.1?}, with 3.0.6 for {there:.1?}",
                    our.step
                ));
            }
        }
    }
    if ours.len() < theirs.len() {
        worse.push(format!("no recovery before {:?}", theirs[ours.len()].step));
    }
    (compared, worse)
}

fn table(ours: &[Phase], theirs: &[Phase]) -> String {
    let times = |phase: &Phase| {
        phase
            .lines
            .iter()
            .map(|(_, down)| format!(" {:.1}", down.as_secs_f64()))
            .collect()
    };
    let row = |(a, b): (&Phase, &Phase)| {
        let [here, there]: [String; 2] = [a, b].map(times);
        format!("  {:?}:{here}; 3.0.6:{there}\n", a.step)
    };
    ours.iter().zip(theirs).map(row).collect()
}

/// Returns the description of a failure.
fn check(seed: u64) -> Option<String> {
    let site = &Site::new(seed);
    let [ours, theirs]: [Outcome; 2] = thread::scope(|s| {
        let runs = [false, true].map(|is_hb3| s.spawn(move || run::run(site, is_hb3)));
        runs.map(|run| run.join().expect("the site ran"))
    });
    let (compared, mut worse) = compare(&ours.phases, &theirs.phases);
    let has_empty_set = site.lines.iter().all(|line| line.node == 0);
    for (our, their) in ours.phases.iter().zip(&theirs.phases) {
        for difference in commands::differences(&our.survey, &their.survey, has_empty_set) {
            worse.push(format!("{:?}: {difference}", our.step));
        }
    }
    println!(
        "site {seed}: {compared} comparisons\n{}",
        table(&ours.phases, &theirs.phases)
    );
    assert!(
        theirs.phases.len() > 1,
        "3.0.6 never served site {seed}\n{}",
        theirs.logs
    );
    let files = format!("{}{}", site.ha_cf(), site.haresources());
    assert!(
        ours.violations.is_empty(),
        "VIOLATION: site {seed}: {}\n{site:?}\n{files}{}",
        ours.violations.join("; "),
        ours.logs
    );
    (!worse.is_empty()).then(|| format!("site {seed}: {}\n{site:?}\n{files}{}", worse.join("; "), ours.logs))
}

#[test]
fn generated_sites_are_never_down_for_longer_than_with_hb3() {
    if let Err(why) = possible() {
        return skipped(&format!("tests with heartbeat 3.0.6: {why}"));
    }
    let failures: Vec<String> = thread::scope(|s| {
        let start = |seed| {
            // Heartbeat 3.0.6 needs much CPU time to start.
            thread::sleep(Duration::from_secs(1));
            s.spawn(move || check(seed))
        };
        let checks: Vec<_> = seeds().map(start).collect();
        checks
            .into_iter()
            .filter_map(|check| check.join().expect("the site ran"))
            .collect()
    });
    // A stalled machine can cause this too, so the runner repeats the same sites once.
    if !failures.is_empty() {
        wait::timed_out(
            "the downtime and the answers of heartbeat 3.0.6",
            MARGIN,
            &failures.join("\n"),
        );
    }
}

#[test]
fn the_manual_lists_the_same_safety_rules() {
    let page = include_str!("../../../man/hb_migrate.7");
    let section = page
        .split(".Ss Safety rules that can prolong an outage\n")
        .nth(1)
        .expect("the section");
    let lines = section.lines().take_while(|line| *line != ".El");
    let titles: Vec<&str> = lines.filter_map(|line| line.strip_prefix(".It ")).collect();
    assert_eq!(titles, RULES.map(|rule| rule.title));
}

#[test]
fn only_a_listed_rule_excuses_a_longer_outage() {
    let phase = |step, is_struck, seconds| Phase {
        step,
        lines: vec![(is_struck, Duration::from_secs(seconds))],
        survey: commands::Survey::default(),
    };
    for (fault, is_struck, seconds, expected) in [
        (Fault::PowerOff, true, 4, (1, 0)),
        (Fault::PowerOff, true, 5, (1, 1)),
        (Fault::PowerOff, false, 5, (0, 0)),
        (Fault::DaemonKilled, true, 7, (1, 0)),
        (Fault::DaemonKilled, true, 8, (1, 1)),
        (Fault::PingAndPeerLost, true, 13, (1, 0)),
    ] {
        let step = Step::Fault(fault);
        let (compared, worse) = compare(&[phase(step, is_struck, seconds)], &[phase(step, true, 1)]);
        assert_eq!((compared, worse.len()), expected, "{fault:?}, {seconds} s");
    }
    assert_eq!(compare(&[], &[phase(Step::Boot, true, 1)]).1.len(), 1);
}
