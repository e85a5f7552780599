use super::*;
use crate::groups::execution::clock::Clock;
use crate::groups::execution::stray_step::{Action, Step};
use crate::groups::state::peer::ClaimState;
use crate::groups::tests::fixtures::advance;
use ha_base::ids::JobId;
use ha_base::time::{Duration, Now};
use ha_scripts::job::{Exit, Outcome, Verb};

fn group(words: &[&str]) -> Group {
    let resources = words
        .iter()
        .map(|w| ResourceSpec {
            name: w.parse().unwrap(),
            script: (*w).to_owned(),
            args: (*w == "IPaddr").then(|| "10.0.0.9".to_owned()).into_iter().collect(),
        })
        .collect();
    Group::new(
        GroupSpec {
            node: "a".parse().unwrap(),
            resources,
            line: 1,
        },
        Instant::default(),
    )
}

fn scripts() -> ScriptQueue {
    ScriptQueue {
        limit: Duration::from_secs(300),
        ..ScriptQueue::default()
    }
}

fn alone(is_alone: bool) -> Circumstances {
    Circumstances {
        is_alone,
        ..Circumstances::default()
    }
}

/// Advances to the group's next deadline. Returns false if it has none.
fn wait(g: &mut Group, b: &mut ScriptQueue) -> bool {
    let clock = Clock::new(b.now);
    g.timer(b, &clock);
    if clock.next_deadline() == Instant::NEVER {
        return false;
    }
    b.now.mono = clock.next_deadline();
    g.timer(b, &Clock::new(b.now));
    advance(g, b);
    true
}

/// Runs a group against mock scripts. `fails` lists each `RESOURCE VERB` that exits with status 1. Returns the calls in
/// order.
fn simulate(g: &mut Group, b: &mut ScriptQueue, fails: &[&str]) -> (Vec<String>, Option<Done>) {
    simulate_alone(g, b, fails, false)
}

fn simulate_alone(g: &mut Group, b: &mut ScriptQueue, fails: &[&str], is_alone: bool) -> (Vec<String>, Option<Done>) {
    let (mut seen, mut done) = (Vec::new(), None);
    for _ in 0..200 {
        done = advance(g, b).or(done);
        let orders = std::mem::take(&mut b.orders);
        if orders.is_empty() {
            if !wait(g, b) {
                break;
            }
            continue;
        }
        for (job, command) in orders {
            assert!(g.waits_for(job));
            let line = format!("{} {}", command.resource.name, command.verb.as_str());
            let failed = fails.contains(&line.as_str());
            let down = if command.verb == Verb::Status { 3 } else { 0 };
            let output = match (command.verb, failed) {
                (Verb::Status, true) => "running",
                (Verb::Status, false) => "stopped",
                _ => "",
            };
            seen.push(line);
            let outcome = Outcome {
                exit: Exit::Code(if failed { 1 } else { down }),
                output: output.into(),
                took: Duration::ZERO,
            };
            done = g.job_ended(b, &outcome, alone(is_alone)).or(done);
        }
    }
    (seen, done)
}

#[test]
fn s2_03_resources_start_left_to_right_and_stop_right_to_left() {
    let (mut g, mut b) = (group(&["ip", "web"]), scripts());
    g.acquire(Permit::unchecked(), &mut b, "test");
    let (seen, done) = simulate(&mut g, &mut b, &[]);
    assert_eq!(seen, ["ip status", "web status", "ip start", "web status", "web start"]);
    assert_eq!(done, Some(Done::Acquired));
    g.release(&mut b, "test");
    let (seen, done) = simulate(&mut g, &mut b, &[]);
    assert_eq!(seen, ["web stop", "ip stop"]);
    assert_eq!((done, g.claim()), (Some(Done::Released), None));
}

#[test]
fn no_script_begins_until_a_cancelled_stray_check_has_ended() {
    type Meanwhile = fn(&mut Group, &mut ScriptQueue);
    const STARTS: [&str; 5] = ["ip status", "web status", "ip start", "web status", "web start"];
    #[rustfmt::skip]
    let table: [(bool, Meanwhile, &[&str]); 4] = [
        // needs a grant, meanwhile             seen afterwards
        (false, |_, _| {},                      &STARTS),
        (false, |g, b| g.release(b, "test"),    &[]),
        (true,  |_, _| {},                      &[]),
        (true,  |g, _| g.grant(),               &STARTS),
    ];
    for (row, (needs_grants, meanwhile, want)) in table.into_iter().enumerate() {
        let (mut g, mut b) = (group(&["ip", "web"]), scripts());
        let job = JobId(99);
        b.stray_script = Some((job, Step::new(g.key(), &g.spec.resources[1], Action::Poll)));
        b.needs_grants = needs_grants;
        g.acquire(Permit::unchecked(), &mut b, "test");
        meanwhile(&mut g, &mut b);
        advance(&mut g, &mut b);
        assert_eq!((&b.aborts[..], &b.orders[..]), (&[job][..], &[][..]), "row {row}");
        b.stray_script = None;
        assert!(g.waits_for(job));
        let killed = Outcome {
            exit: Exit::Signal(15),
            output: "running".into(),
            took: Duration::ZERO,
        };
        g.job_ended(&mut b, &killed, alone(false));
        assert_eq!(simulate(&mut g, &mut b, &[]).0, want, "row {row}");
    }
}

fn running(words: &[&str]) -> (Group, ScriptQueue) {
    let (mut g, mut b) = (group(words), scripts());
    g.acquire(Permit::unchecked(), &mut b, "test");
    assert_eq!(simulate(&mut g, &mut b, &[]).1, Some(Done::Acquired));
    (g, b)
}

/// When the group's failure expires.
fn expiry(g: &Group) -> Instant {
    let clock = Clock::new(Now::default());
    assert!(!g.failures.has_expired(&clock));
    clock.next_deadline()
}

fn state(g: &Group) -> Option<ClaimState> {
    g.claim().map(|c| c.state)
}

#[test]
fn a_restart_in_place_leaves_earlier_resources_alone() {
    #[rustfmt::skip]
    let table: [(usize, &[&str], &[&str]); 4] = [
        // from  fails  seen
        (2, &[], &["mail stop", "mail start"]),
        (1, &[], &["mail stop", "web stop", "web start", "mail start"]),
        (0, &[], &["mail stop", "web stop", "ip stop", "ip start", "web start", "mail start"]),
        // A dead service may fail to stop.
        (2, &["mail stop"], &["mail stop", "mail status", "mail stop", "mail status", "mail start"]),
    ];
    for (from, fails, want) in table {
        let (mut g, mut b) = running(&["ip", "web", "mail"]);
        g.restart(&mut b, from, "test");
        assert_eq!(
            state(&g),
            Some(ClaimState::Starting),
            "the group is not moving to another node"
        );
        let (seen, done) = simulate(&mut g, &mut b, fails);
        assert_eq!(
            (seen, done),
            (want.iter().map(|s| (*s).to_owned()).collect(), Some(Done::Restarted)),
            "{from}"
        );
        assert_eq!(state(&g), Some(ClaimState::Running));
    }
}

#[test]
fn a_failed_restart_releases_the_group_unless_there_is_no_failover_target() {
    let (mut g, mut b) = running(&["ip", "web", "mail"]);
    g.restart(&mut b, 1, "test");
    let (seen, done) = simulate(&mut g, &mut b, &["web start"]);
    assert_eq!(seen, ["mail stop", "web stop", "web start", "web stop", "ip stop"]);
    assert!(matches!(done, Some(Done::Failed { .. })), "{done:?}");
    assert_eq!(state(&g), Some(ClaimState::Failed));

    let (mut g, mut b) = running(&["ip", "web", "mail"]);
    g.restart(&mut b, 1, "test");
    let (seen, done) = simulate_alone(&mut g, &mut b, &["web start"], true);
    assert_eq!(seen, ["mail stop", "web stop", "web start"]);
    assert!(matches!(done, Some(Done::Limping { .. })), "{done:?}");
    assert_eq!(state(&g), Some(ClaimState::Running));
    // The next restart may succeed.
    g.restart(&mut b, 1, "test");
    let (seen, done) = simulate_alone(&mut g, &mut b, &[], true);
    assert_eq!(seen, ["mail stop", "web stop", "web start", "mail start"]);
    assert_eq!(done, Some(Done::Restarted));
}

#[test]
fn a_release_in_the_middle_of_a_restart_stops_everything() {
    // The release is requested while the script with this index is running.
    for (number, want) in [
        (0, vec!["mail stop", "web stop", "ip stop"]),
        (1, vec!["mail stop", "web stop", "ip stop"]),
        (2, vec!["mail stop", "web stop", "web start", "web stop", "ip stop"]),
        (
            3,
            vec![
                "mail stop",
                "web stop",
                "web start",
                "mail start",
                "mail stop",
                "web stop",
                "ip stop",
            ],
        ),
    ] {
        let (mut g, mut b) = running(&["ip", "web", "mail"]);
        g.restart(&mut b, 1, "test");
        advance(&mut g, &mut b);
        let mut seen = Vec::new();
        for _ in 0..number {
            let (job, command) = b.orders.remove(0);
            seen.push(format!("{} {}", command.resource.name, command.verb.as_str()));
            let outcome = Outcome {
                exit: Exit::Code(0),
                output: String::new(),
                took: Duration::ZERO,
            };
            assert!(g.waits_for(job));
            assert_eq!(g.job_ended(&mut b, &outcome, alone(false)), None);
            advance(&mut g, &mut b);
        }
        g.release(&mut b, "test");
        assert_eq!(state(&g), Some(ClaimState::Stopping));
        let (rest, done) = simulate(&mut g, &mut b, &[]);
        seen.extend(rest);
        assert_eq!(
            (seen, done),
            (want.iter().map(|s| (*s).to_owned()).collect(), Some(Done::Released)),
            "{number}"
        );
        assert_eq!(state(&g), None);
    }
}

#[test]
fn an_abandoned_group_is_stopped_and_marked_failed_here() {
    let (mut g, mut b) = running(&["ip", "web"]);
    g.give_up(&mut b, "no answer".to_owned());
    assert_eq!(state(&g), Some(ClaimState::Stopping));
    let (seen, done) = simulate(&mut g, &mut b, &[]);
    assert_eq!(seen, ["web stop", "ip stop"]);
    assert_eq!(
        done,
        Some(Done::Failed {
            why: "no answer".to_owned()
        })
    );
    assert_eq!((state(&g), expiry(&g)), (Some(ClaimState::Failed), Instant::NEVER));
    g.failures.expire_after(Some(Duration::from_secs(60)));
    assert_eq!(expiry(&g), g.since + Duration::from_secs(60));
    g.failures.forget();
    assert_eq!(state(&g), None);
}

#[test]
fn a_group_whose_lost_address_cannot_be_set_again_is_released() {
    let (mut g, mut b) = running(&["IPaddr", "web"]);
    g.restore(Permit::unchecked(), &mut b, "10.0.0.9");
    let (seen, done) = simulate(&mut g, &mut b, &["IPaddr start"]);
    assert_eq!(seen, ["IPaddr start", "web stop", "IPaddr stop"]);
    assert!(matches!(done, Some(Done::Failed { .. })));
}

#[test]
fn what_runs_already_is_not_started_again() {
    let (mut g, mut b) = (group(&["ip", "web"]), scripts());
    g.acquire(Permit::unchecked(), &mut b, "test");
    let (seen, _) = simulate(&mut g, &mut b, &["ip status"]);
    assert_eq!(seen, ["ip status", "web status", "web start"]);
}

#[test]
fn a_failed_start_gives_the_group_back() {
    let (mut g, mut b) = (group(&["ip", "web", "mail"]), scripts());
    g.acquire(Permit::unchecked(), &mut b, "test");
    let (seen, done) = simulate(&mut g, &mut b, &["web start"]);
    assert_eq!(
        seen,
        [
            "ip status",
            "web status",
            "mail status",
            "ip start",
            "web status",
            "web start",
            "web stop",
            "ip stop"
        ]
    );
    assert!(matches!(done, Some(Done::Failed { .. })));
    assert_eq!(g.claim().map(|c| c.state), Some(ClaimState::Failed));
}

#[test]
fn a_start_that_is_no_longer_wanted_is_not_begun() {
    let (mut g, mut b) = (group(&["ip", "web"]), scripts());
    g.acquire(Permit::unchecked(), &mut b, "test");
    advance(&mut g, &mut b);
    g.release(&mut b, "changed our mind");
    assert_eq!(g.claim().map(|c| c.state), Some(ClaimState::Stopping));
    let (seen, done) = simulate(&mut g, &mut b, &[]);
    assert_eq!(seen, ["ip status", "ip stop"]);
    assert_eq!(done, Some(Done::Released));
}

fn adopt(group: &mut Group, scripts: &mut ScriptQueue) {
    *group = Group::leftover(group.spec.clone(), scripts.now);
    group.acquire(Permit::unchecked(), scripts, "it ran before");
}

#[test]
fn a_group_that_ran_before_is_stopped_from_its_last_resource() {
    let (mut g, mut b) = (group(&["ip", "web", "mail"]), scripts());
    adopt(&mut g, &mut b);
    advance(&mut g, &mut b);
    g.release(&mut b, "another node keeps it");
    let (seen, done) = simulate(&mut g, &mut b, &["ip status"]);
    assert_eq!(seen, ["ip status", "mail stop", "web stop", "ip stop"]);
    assert_eq!(done, Some(Done::Released));
    adopt(&mut g, &mut b);
    let (seen, _) = simulate(&mut g, &mut b, &["ip start"]);
    assert_eq!(
        seen,
        [
            "ip status",
            "web status",
            "mail status",
            "ip start",
            "mail stop",
            "web stop",
            "ip stop"
        ]
    );
}

#[test]
fn a_failed_stop_is_over_when_status_says_so_and_else_tried_ten_times() {
    #[rustfmt::skip]
    let table = [
        // status                                          stops  blocked
        (Exit::Code(3), "",                                    2, false),
        (Exit::Code(7), "",                                    2, false),
        (Exit::Code(3), "Usage: web start|stop",              10, false),
        (Exit::CannotRun("no script".into()), "",              1, false),
        // Old scripts always exit with status 0, and some always print "stopped".
        (Exit::Code(0), "web is stopped",                     10, false),
        (Exit::Code(1), "",                                   10, false),
        (Exit::Code(0), "web is running",                     10, true),
        (Exit::Code(1), "web: no answer",                     10, false),
        (Exit::TimedOut, "",                                  10, true),
        (Exit::Signal(9), "",                                 10, false),
    ];
    for (exit, output, want_stops, want_blocked) in table {
        let (mut g, mut b) = running(&["web"]);
        g.release(&mut b, "test");
        let (mut stops, mut done) = (0, None);
        while done.is_none() {
            stops += 1;
            let (next, _) = answer(&mut g, &mut b, (Exit::Code(1), ""), false);
            assert_eq!(next, Some("web status".into()));
            done = answer(&mut g, &mut b, (exit.clone(), output), false).1;
        }
        assert_eq!(stops, want_stops, "{exit:?} {output}");
        assert_eq!(
            matches!(done, Some(Done::Blocked { .. })),
            want_blocked,
            "{exit:?} {output}: {done:?}"
        );
        assert_eq!(
            crate::groups::tests::fixtures::word(&g),
            if want_blocked { "blocked" } else { "stopped" }
        );
    }
}

/// Completes the most recently requested script. Returns the next request, made immediately or after a pause.
fn answer(
    g: &mut Group,
    b: &mut ScriptQueue,
    (exit, output): (Exit, &str),
    is_alone: bool,
) -> (Option<String>, Option<Done>) {
    let outcome = Outcome {
        exit,
        output: output.into(),
        took: Duration::ZERO,
    };
    advance(g, b);
    b.orders.clear();
    let done = g.job_ended(b, &outcome, alone(is_alone));
    advance(g, b);
    if b.orders.is_empty() {
        wait(g, b);
    }
    let next = b.orders.last();
    let next = next.map(|(_, c)| format!("{} {}", c.resource.name, c.verb.as_str()));
    (next, done)
}

#[test]
fn a_stop_that_could_not_run_releases_nothing_however_long_that_lasts() {
    let not_started = || (Exit::NotStarted("Resource temporarily unavailable".into()), "");
    let starved = || (Exit::Code(2), "db: 12: Cannot fork");
    for hindered in [not_started, starved] {
        let (mut g, mut b) = running(&["ip", "web"]);
        g.release(&mut b, "test");
        for n in 0..100 {
            assert_eq!(
                answer(&mut g, &mut b, hindered(), false),
                (Some("web stop".into()), None),
                "{n}"
            );
            assert_eq!(state(&g), Some(ClaimState::Stopping));
            let why = g.last_event();
            assert!(why.starts_with("stop of web could not"), "{why}");
        }
        assert_eq!(
            answer(&mut g, &mut b, (Exit::Code(0), ""), false),
            (Some("ip stop".into()), None)
        );
        assert_eq!(g.last_event(), "released: test");
        assert_eq!(
            answer(&mut g, &mut b, (Exit::Code(0), ""), false),
            (None, Some(Done::Released))
        );
    }
}

#[test]
fn a_stop_whose_commands_could_not_run_must_be_confirmed_by_status() {
    let (mut g, mut b) = running(&["web"]);
    g.release(&mut b, "test");
    let said_done = || (Exit::Code(0), "web: fork: retry: Resource temporarily unavailable");
    assert_eq!(
        answer(&mut g, &mut b, said_done(), false),
        (Some("web status".into()), None)
    );
    assert_eq!(
        answer(&mut g, &mut b, (Exit::Code(3), "fork: no"), false),
        (Some("web status".into()), None)
    );
    assert_eq!(
        answer(&mut g, &mut b, (Exit::Code(0), "running"), false),
        (Some("web stop".into()), None)
    );
    assert_eq!(
        answer(&mut g, &mut b, said_done(), false),
        (Some("web status".into()), None)
    );
    let down = (Exit::Code(3), "stopped");
    assert_eq!(answer(&mut g, &mut b, down, false), (None, Some(Done::Released)));
}

#[test]
fn a_start_that_could_not_run_goes_to_the_other_node_or_is_tried_again() {
    let not_started = || (Exit::NotStarted("no process".into()), "");
    // With a peer, only the resources whose start was attempted are stopped.
    let (mut g, mut b) = (group(&["ip", "web"]), scripts());
    g.acquire(Permit::unchecked(), &mut b, "test");
    answer(&mut g, &mut b, (Exit::Code(3), ""), false);
    answer(&mut g, &mut b, (Exit::Code(3), ""), false);
    assert_eq!(
        answer(&mut g, &mut b, (Exit::Code(0), ""), false).0,
        Some("web status".into())
    );
    assert_eq!(
        answer(&mut g, &mut b, not_started(), false),
        (Some("ip stop".into()), None)
    );
    let (next, done) = answer(&mut g, &mut b, (Exit::Code(0), ""), false);
    assert_eq!(next, None);
    assert!(matches!(done, Some(Done::Failed { .. })), "{done:?}");

    // Resources that ran earlier may still be running, so all of them are stopped.
    let (mut g, mut b) = (group(&["ip", "web"]), scripts());
    adopt(&mut g, &mut b);
    assert_eq!(
        answer(&mut g, &mut b, not_started(), false),
        (Some("web stop".into()), None)
    );

    // Without a peer, the group retries until the machine can run scripts again.
    let (mut g, mut b) = (group(&["web"]), scripts());
    g.acquire(Permit::unchecked(), &mut b, "test");
    for n in 0..100 {
        assert_eq!(
            answer(&mut g, &mut b, not_started(), true),
            (Some("web status".into()), None),
            "{n}"
        );
    }
    assert_eq!(
        answer(&mut g, &mut b, (Exit::Code(3), ""), true).0,
        Some("web start".into())
    );
    assert_eq!(
        answer(&mut g, &mut b, not_started(), true),
        (Some("web start".into()), None)
    );
    // Each pass over the groups resumes postponed work, but does not cut a retry delay short.
    let failed = Outcome {
        exit: Exit::NotStarted("no process".into()),
        output: String::new(),
        took: Duration::ZERO,
    };
    b.orders.clear();
    g.job_ended(&mut b, &failed, alone(true));
    advance(&mut g, &mut b);
    assert!(b.orders.is_empty() && g.last_event().starts_with("start of web could not"));
    b.now.mono += Duration::from_secs(1);
    let clock = Clock::new(b.now);
    g.timer(&mut b, &clock);
    assert!(b.orders.is_empty(), "a repeated start needs another permit");
    advance(&mut g, &mut b);
    assert_eq!(b.orders.len(), 1);
    assert_eq!(
        answer(&mut g, &mut b, (Exit::Code(0), ""), true),
        (None, Some(Done::Acquired))
    );
}

fn names<'a>(resources: impl Iterator<Item = &'a ResourceSpec>) -> String {
    resources.map(|r| r.name.as_str()).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_stop_that_fails_during_a_reload_leaves_the_group_running() {
    #[rustfmt::skip]
    let table = [
        // new line            stuck   claim                resources afterwards
        (&["ip", "db", "web"][..], "mail", ClaimState::Running, "ip db web mail"),
        (&["ip", "web"],       "mail", ClaimState::Running, "ip db web mail"),
        (&["ip", "web"],       "web",  ClaimState::Running, "ip db web"),
        (&["ip", "web"],       "db",   ClaimState::Running, "ip db web"),
        (&["ip"],              "db",   ClaimState::Running, "ip db"),
    ];
    for (line, stuck, claim, resources) in table {
        let (mut g, mut b) = running(&["ip", "db", "web", "mail"]);
        g.redefine(group(line).spec);
        g.stop_outgoing(&b);
        simulate(&mut g, &mut b, &[&format!("{stuck} stop"), &format!("{stuck} status")]);
        assert_eq!(
            (state(&g), names(g.resources()).as_str()),
            (Some(claim), resources),
            "{line:?} {stuck}"
        );
    }
}

/// The lookout process would report such an address as lost.
#[test]
fn an_inherited_address_is_not_watched_while_its_group_is_being_stopped() {
    let mut b = scripts();
    let mut g = Group::leftover(group(&["IPaddr", "web"]).spec, b.now);
    g.release(&mut b, "another node has it");
    assert_eq!((g.addresses_set().count(), g.addresses_maybe_up().count()), (0, 1));

    let (mut g, mut b) = running(&["IPaddr", "web"]);
    g.release(&mut b, "test");
    assert_eq!(g.addresses_set().count(), 1);
}

#[test]
fn under_the_quorum_protocol_a_missing_script_does_not_count_as_the_stop_of_what_has_run() {
    type History = fn(&mut ScriptQueue) -> Group;
    let inherited: History = |b| Group::leftover(group(&["ip", "web"]).spec, b.now);
    let added: History = |b| {
        let mut g = running(&["ip"]).0;
        g.redefine(group(&["ip", "web"]).spec);
        g.start_incoming(Permit::unchecked(), b);
        simulate(&mut g, b, &[]);
        g
    };
    let limping: History = |b| {
        let mut g = running(&["ip", "web"]).0;
        g.restart(b, 1, "test");
        simulate_alone(&mut g, b, &["web start"], true);
        g
    };
    let never_started: History = |b| {
        let mut g = group(&["web"]);
        g.acquire(Permit::unchecked(), b, "test");
        g
    };
    for (history, is_blocked) in [
        (inherited, true),
        (added, true),
        (limping, true),
        (never_started, false),
    ] {
        let mut b = scripts();
        b.needs_grants = true;
        let mut g = history(&mut b);
        g.release(&mut b, "test");
        let missing = (Exit::CannotRun("no script".into()), "");
        assert_eq!(answer(&mut g, &mut b, missing, false).0, None);
        assert_eq!((g.is_blocked(), g.is_stopped()), (is_blocked, !is_blocked));
    }
}

#[test]
fn a_resource_that_a_reload_failed_to_start_or_stop_is_checked_again_and_never_forgotten() {
    for (before, after, fails) in [
        (&["ip"][..], &["ip", "web"][..], &["web start"][..]),
        (&["ip", "web"], &["ip"], &["web stop", "web status"]),
    ] {
        for is_released in [false, true] {
            let (mut g, mut b) = running(before);
            g.redefine(group(after).spec);
            match g.change().outgoing().count() {
                0 => g.start_incoming(Permit::unchecked(), &b),
                _ => g.stop_outgoing(&b),
            }
            simulate(&mut g, &mut b, fails);
            g.redefine(group(&["ip", "web"]).spec);
            assert!(g.change().is_pending() && g.change_failure.is_none());
            let want = if is_released {
                g.release(&mut b, "test");
                ["web stop", "ip stop"]
            } else {
                g.start_incoming(Permit::unchecked(), &b);
                ["web status", "web start"]
            };
            assert_eq!(simulate(&mut g, &mut b, &[]).0, want, "{fails:?}");
            assert!(!g.change().is_pending());
        }
    }
}

#[test]
fn a_failed_addition_fails_the_group_only_while_an_interrupted_service_is_listed() {
    for (added, line_meanwhile, claim) in [
        (&["ip", "new", "web"][..], &["ip", "new", "web"][..], ClaimState::Failed),
        (&["ip", "new", "web"], &["ip", "new"], ClaimState::Running),
    ] {
        let (mut g, mut b) = running(&["ip", "db", "web"]);
        g.redefine(group(added).spec);
        g.stop_outgoing(&b);
        simulate(&mut g, &mut b, &[]);
        g.start_incoming(Permit::unchecked(), &b);
        g.redefine(group(line_meanwhile).spec);
        simulate(&mut g, &mut b, &["new start", "web start"]);
        assert_eq!(state(&g), Some(claim), "{added:?} {line_meanwhile:?}");
    }
}

#[test]
fn a_service_that_cannot_restart_after_a_removal_fails_the_group() {
    let (mut g, mut b) = running(&["ip", "db", "web"]);
    g.redefine(group(&["ip", "web"]).spec);
    g.stop_outgoing(&b);
    let (seen, _) = simulate(&mut g, &mut b, &["web start"]);
    assert_eq!(seen, ["web stop", "db stop", "web start", "web stop", "ip stop"]);
    assert_eq!(state(&g), Some(ClaimState::Failed));
}

#[test]
fn a_resource_that_is_listed_twice_keeps_its_first_place_and_is_started_again() {
    let (mut g, mut b) = running(&["web", "db", "web"]);
    g.redefine(group(&["web", "web"]).spec);
    g.stop_outgoing(&b);
    assert_eq!(simulate(&mut g, &mut b, &[]).0, ["web stop", "db stop", "web start"]);
    assert_eq!(names(g.resources()), "web web");
    assert!(!g.change().is_pending());
}

#[test]
fn a_shared_resource_stays_in_use_while_an_inherited_group_is_being_checked() {
    let (mut g, mut b) = (group(&["ip", "nfs"]), scripts());
    let nfs = "nfs".parse().unwrap();
    g.acquire(Permit::unchecked(), &mut b, "test");
    assert!(!g.uses(&nfs));
    adopt(&mut g, &mut b);
    assert!(g.uses(&nfs));
}
