use super::check::SKIPPED_AGAIN;
use super::*;
use ha_conf::{haresources, monitors};
use proptest::prelude::*;
use std::path::Path;

const KEY: &str = "10.0.0.1";

fn checks(lines: &str) -> Checks {
    Checks::new(&parse(lines), 0, Trials::default())
}

fn parse(lines: &str) -> Monitors {
    let groups = haresources::parse(
        Path::new("haresources"),
        "a 10.0.0.1 systemd::nginx\na 10.0.0.2 mysql\n",
        &[],
    );
    let parsed = monitors::parse(Path::new("monitors"), lines, groups.value.as_ref());
    parsed.value.expect("good lines")
}

fn at(ms: u64) -> Instant {
    Instant::from_millis(ms)
}

fn failed(why: &str) -> Result<(), Failure> {
    let (symptom, why) = (Symptom::Failure, why.to_owned());
    Err(Failure { symptom, why })
}

fn group(runs: bool) -> Event {
    Event::Group {
        key: KEY.parse().unwrap(),
        presence: if runs { Presence::Running } else { Presence::Absent },
    }
}

/// Simulates one check from the start of its group. Each run takes no time, and its result is the next character of
/// `runs` (`+` passes, `-` fails). Returns the times of the runs and of the repairs.
fn simulate(line: &str, runs: &str) -> (Vec<u64>, Vec<u64>) {
    let mut checks = checks(line);
    assert_eq!(checks.handle(at(0), Event::Timer), [], "at rest");
    assert_eq!(checks.deadline(), Instant::NEVER);
    assert_eq!(checks.handle(at(1000), group(true)), []);
    let (mut began, mut repairs) = (Vec::new(), Vec::new());
    for result in runs.chars() {
        let now = checks.deadline();
        assert_eq!(
            checks.handle(at(now.as_millis() - 1), Event::Timer),
            [],
            "not before it is due"
        );
        let [Action::Begin { check, run }] = checks.handle(now, Event::Timer)[..] else {
            panic!("nothing begins at {now:?}");
        };
        assert_eq!(checks.handle(now, Event::Timer), [], "once");
        began.push(now.as_millis() - 1000);
        let result = if result == '+' { Ok(()) } else { failed("no") };
        let mut actions = checks.handle(now, Event::Ended { check, run, result });
        actions.retain(|a| !matches!(a, Action::Healthy { .. }));
        repairs.extend(actions.iter().map(|_| now.as_millis() - 1000));
        assert!(actions.iter().all(|a| matches!(a, Action::Repair { .. })));
    }
    (began, repairs)
}

#[test]
fn rise_fall_and_retries() {
    #[rustfmt::skip]
    let table = [
        // line (every 10 s, pause 1 s)                        runs      began                              repairs
        ("10.0.0.1 tcp 80",                                    "++",     vec![5000, 15_000],                vec![]),
        ("10.0.0.1 tcp 80",                                    "+-+-",   vec![5000, 15_000, 25_000, 35_000], vec![15_000, 35_000]),
        ("10.0.0.1 tcp 80",                                    "---",    vec![5000, 15_000, 25_000],        vec![5000, 15_000, 25_000]),
        ("10.0.0.1 tcp fall=2 80",                             "-+--",   vec![5000, 15_000, 25_000, 35_000], vec![35_000]),
        ("10.0.0.1 tcp fall=2 rise=2 80",                      "-+-",    vec![5000, 15_000, 25_000],        vec![25_000]),
        ("10.0.0.1 tcp fall=2 rise=2 80",                      "-++-",   vec![5000, 15_000, 25_000, 35_000], vec![]),
        ("10.0.0.1 tcp retries=2 80",                          "--+-",   vec![5000, 6000, 7000, 15_000],    vec![]),
        ("10.0.0.1 tcp retries=2 80",                          "---+",   vec![5000, 6000, 7000, 15_000],    vec![7000]),
        ("10.0.0.1 tcp retries=1 every=500ms 80",              "--+",    vec![5000, 6000, 6000],            vec![6000]),
        ("10.0.0.1 tcp 80\n10.0.0.1 repair grace=0",           "++",     vec![0, 10_000],                   vec![]),
    ];
    for (line, runs, began, repairs) in table {
        assert_eq!(simulate(line, runs), (began, repairs), "{line}: {runs}");
    }
}

#[test]
fn a_repair_says_what_where_and_by_which_rule() {
    let mut checks =
        checks("10.0.0.1 http every=2s from=10.0.0.1 http://10.0.0.1/ok\n10.0.0.1 repair restarts=1 grace=0\n");
    checks.handle(at(0), group(true));
    checks.handle(at(0), Event::Timer);
    let result = failed("status 500");
    let actions = checks.handle(
        at(9),
        Event::Ended {
            check: 0,
            run: 1,
            result,
        },
    );
    let [
        Action::Repair {
            key,
            from,
            rule,
            failure,
            ..
        },
    ] = actions.as_slice()
    else {
        panic!("{actions:?}")
    };
    assert_eq!((key.as_str(), from.as_str(), rule.restarts), (KEY, KEY, 1));
    assert_eq!(failure.why, "http://10.0.0.1:80/ok: status 500");
    assert_eq!(checks.deadline(), at(2000), "the interval counts from the begin");
}

#[test]
fn a_group_that_leaves_cancels_its_running_checks() {
    let mut checks = checks("10.0.0.1 tcp 80\n10.0.0.1 repair grace=0\n10.0.0.2 tcp 81\n");
    checks.handle(at(0), group(true));
    assert_eq!(checks.handle(at(0), Event::Timer), [Action::Begin { check: 0, run: 1 }]);
    assert_eq!(checks.handle(at(1), group(true)), [], "nothing new");
    assert_eq!(checks.handle(at(5), group(false)), [Action::Drop { check: 0 }]);
    assert_eq!(checks.deadline(), Instant::NEVER);
    checks.handle(at(6), group(true));
    assert_eq!(checks.handle(at(6), Event::Timer), [Action::Begin { check: 0, run: 2 }]);
    let late = |run| Event::Ended {
        check: 0,
        run,
        result: failed("late"),
    };
    assert_eq!(checks.handle(at(7), late(1)), [], "of the time before");
    assert_eq!(checks.handle(at(7), late(2)).len(), 1);
    assert_eq!(checks.handle(at(7), late(2)), [], "it ended already");
}

#[test]
fn two_checks_that_detect_the_same_failure_request_one_repair() {
    let mut checks = checks("10.0.0.1 tcp 80\n10.0.0.1 tcp 81\n10.0.0.1 repair grace=0\n");
    checks.handle(at(0), group(true));
    checks.handle(at(0), Event::Timer);
    let bad = |check, run| Event::Ended {
        check,
        run,
        result: failed("no"),
    };
    assert_eq!(checks.handle(at(1), bad(0, 1)).len(), 1);
    assert_eq!(checks.handle(at(2), bad(1, 2)), []);
    // No repair has happened, so the next failed run requests it again.
    checks.handle(at(10_000), Event::Timer);
    assert_eq!(checks.handle(at(10_001), bad(1, 4)).len(), 1);
}

proptest! {
    /// For any sequence of events: a group that is not running here is neither checked nor repaired, runs of a check
    /// never overlap, and a running group always has something pending.
    #[test]
    fn any_order_of_events(steps in proptest::collection::vec((0..5u8, 0..4000u64, any::<bool>()), 1..120)) {
        let mut checks = checks("10.0.0.1 tcp every=1s retries=1 pause=200ms 80\n10.0.0.1 tcp every=3s fall=2 rise=2 81\n");
        let (mut now, mut runs) = (0, false);
        let mut running: Vec<(usize, u64)> = Vec::new();
        for (what, ms, flag) in steps {
            now += ms;
            let event = match what {
                0 => { runs = flag; group(flag) }
                1 | 2 => Event::Timer,
                _ => match running.pop() {
                    Some((check, run)) => {
                        let result = if flag { Ok(()) } else { failed("no") };
                        Event::Ended { check, run, result }
                    }
                    None => Event::Ended { check: 0, run: 0, result: failed("no run") },
                },
            };
            for action in checks.handle(at(now), event) {
                match action {
                    Action::Begin { check, run } => {
                        prop_assert!(runs);
                        prop_assert!(running.iter().all(|(c, _)| *c != check), "it runs already");
                        running.push((check, run));
                    }
                    Action::Drop { check } => running.retain(|(c, _)| *c != check),
                    Action::Repair { .. } | Action::Healthy { .. } => prop_assert!(runs),
                    other => prop_assert!(false, "there is no standby check or disk: {other:?}"),
                }
            }
            prop_assert!(!runs || !running.is_empty() || checks.deadline() < Instant::NEVER);
            prop_assert!(runs || checks.deadline() == Instant::NEVER);
        }
    }
}

#[test]
fn a_check_that_could_not_run_says_nothing_about_the_service() {
    let mut checks = checks("10.0.0.1 tcp 80");
    checks.handle(at(0), group(true));
    for _ in 0..100 {
        let now = checks.deadline();
        let [Action::Begin { check, run }] = checks.handle(now, Event::Timer)[..] else {
            panic!("nothing begins at {now:?}");
        };
        assert_eq!(checks.handle(now, Event::Skipped { check, run }), []);
        assert_eq!(checks.deadline(), now + SKIPPED_AGAIN);
    }
    let now = checks.deadline();
    let [Action::Begin { check, run }] = checks.handle(now, Event::Timer)[..] else {
        panic!("nothing begins");
    };
    let result = failed("refused");
    let actions = checks.handle(now, Event::Ended { check, run, result });
    assert!(matches!(actions[..], [Action::Repair { .. }]), "{actions:?}");
}

#[test]
fn a_check_that_is_new_to_a_running_group_repairs_nothing_until_it_has_passed() {
    #[rustfmt::skip]
    let edits = [
        // line                       group was running, results, repairs
        ("tcp 80",                    false, "---",    true),
        ("tcp 8080",                  true,  "------", false),
        ("tcp 8080",                  false, "------", false),
        ("tcp 80",                    true,  "---",    true),
        ("tcp fall=2 80",             true,  "---",    true),
        ("tcp timeout=10ms 80",       true,  "------", false),
        ("script /bin/check a",       true,  "-+---",  true),
        ("script /bin/check b",       true,  "------", false),
        ("script /bin/check a",       true,  "---",    true),
    ];
    let mut record = trials::Record::default();
    for (line, was_running, results, repairs) in edits {
        let monitors = parse(&format!("{KEY} {}\n", line.replacen(' ', " retries=0 ", 1)));
        let running = Vec::from_iter(was_running.then(|| KEY.parse().unwrap()));
        let mut checks = Checks::new(&monitors, 0, Trials::new(record, &monitors, line.to_owned(), &running));
        checks.handle(at(0), group(true));
        let mut actions = Vec::new();
        for result in results.chars() {
            let now = checks.deadline();
            let [Action::Begin { check, run }] = checks.handle(now, Event::Timer)[..] else {
                panic!("{line}: nothing begins");
            };
            let result = if result == '+' { Ok(()) } else { failed("no") };
            actions.extend(checks.handle(now, Event::Ended { check, run, result }));
        }
        assert_eq!(!actions.is_empty(), repairs, "{line}");
        assert_eq!(checks.problems().is_empty(), repairs, "{line}");
        record = checks.trials.record().clone();
    }
}

#[test]
fn a_unit_is_checked_at_once_but_fails_within_its_grace_only_after_it_has_passed() {
    #[rustfmt::skip]
    let table = [
        // runs    began                      repairs
        ("--",     vec![0, 5000],             vec![5000]),
        ("+-",     vec![0, 1000],             vec![1000]),
    ];
    for (runs, began, repairs) in table {
        assert_eq!(simulate("* status every=1s systemd", runs), (began, repairs), "{runs}");
    }
}

#[test]
fn a_check_is_judged_although_a_unit_of_its_family_is_always_being_checked() {
    let mut checks = checks("* status every=1s systemd\n10.0.0.2 tcp 80\n* repair grace=0\n");
    let key = "10.0.0.2".parse().unwrap();
    checks.handle(
        at(0),
        Event::Group {
            key,
            presence: Presence::Running,
        },
    );
    checks.handle(at(0), group(true));
    checks.handle(at(0), Event::Timer);
    let fails = |check, run| Event::Ended {
        check,
        run,
        result: failed("no"),
    };
    assert_eq!(checks.handle(at(1), fails(1, 2)), []);
    assert_eq!(checks.handle(at(2000), fails(0, 1)).len(), 2);
}

#[test]
fn a_new_check_that_says_starting_is_rejected_only_after_a_while() {
    let monitors = parse("10.0.0.1 script starting=1 /bin/ready\n");
    let trials = Trials::new(trials::Record::default(), &monitors, "new".to_owned(), &[]);
    let mut checks = Checks::new(&monitors, 0, trials);
    checks.handle(at(0), group(true));
    for (run, (ms, kind)) in (1..).zip([(0, ProblemKind::CheckPending), (100_000, ProblemKind::CheckRejected)]) {
        checks.handle(at(ms), Event::Timer);
        let (symptom, why) = (Symptom::Starting, String::new());
        let result = Err(Failure { symptom, why });
        assert_eq!(checks.handle(at(ms), Event::Ended { check: 0, run, result }), []);
        assert_eq!(checks.problems()[0].kind, kind);
    }
}

/// Answers each run with `result`, and returns the seconds at which they began.
fn runs_until(checks: &mut Checks, seconds: u64, result: impl Fn(usize, u64) -> Event) -> Vec<u64> {
    let mut began = Vec::new();
    for second in 0..seconds {
        for action in checks.handle(at(second * 1000), Event::Timer) {
            let Action::Begin { check, run } = action else {
                panic!("{action:?}")
            };
            began.push(second);
            assert_eq!(checks.handle(at(second * 1000), result(check, run)), []);
        }
    }
    began
}

#[test]
fn a_broken_check_is_reported_and_repeated_with_a_growing_pause() {
    let mut checks = checks("10.0.0.1 script every=1s /bin/check\n* repair grace=0\n");
    checks.handle(at(0), group(true));
    let why = "not found".to_owned();
    let began = runs_until(&mut checks, 1000, |check, run| Event::Unable {
        check,
        run,
        why: why.clone(),
    });
    assert_eq!(began, [0, 1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 812]);
    let [problem] = &checks.problems()[..] else {
        panic!("one problem")
    };
    assert!(!problem.bad && problem.text.ends_with("repairs nothing: not found"));
    checks.handle(at(2_000_000), Event::Timer);
    let (check, run, result) = (0, checks.runs(), Ok(()));
    checks.handle(at(2_000_000), Event::Ended { check, run, result });
    assert_eq!(checks.problems(), []);
}

#[test]
fn checks_that_cannot_be_started_are_a_serious_problem_once_that_has_lasted() {
    for (seconds, problems) in [(20, 0), (30, 1)] {
        let mut checks = checks("10.0.0.1 script /bin/a\n10.0.0.1 script /bin/b\n* repair grace=0\n");
        checks.handle(at(0), group(true));
        runs_until(&mut checks, seconds, |check, run| Event::Skipped { check, run });
        assert_eq!(checks.problems().iter().filter(|problem| problem.bad).count(), problems);
    }
}

#[test]
fn a_disk_that_recovers_during_a_start_is_no_longer_hung() {
    let groups = haresources::parse(
        Path::new("haresources"),
        "a 10.0.0.1 Filesystem::/dev/sda::/data\n",
        &[],
    );
    let monitors = monitors::parse(Path::new("monitors"), "* status Filesystem\n", groups.value.as_ref());
    let mut checks = Checks::new(&monitors.value.unwrap(), 0, Trials::default());
    let (key, presence) = (KEY.parse().unwrap(), Presence::Changing);
    checks.handle(at(0), Event::Group { key, presence });
    let mut symptoms = Vec::new();
    for second in 1..60 {
        let view = progress::View {
            disk: Some(Default::default()),
            is_probe_pending: second < 40,
            ..Default::default()
        };
        for action in checks.handle(at(second * 1000), Event::Examined { check: 0, view }) {
            let Action::Repair { failure, .. } = action else {
                panic!("{action:?}")
            };
            symptoms.push((second, failure.symptom));
        }
    }
    assert_eq!(symptoms, [(33, Symptom::HungDisk), (40, Symptom::Starting)]);
}
