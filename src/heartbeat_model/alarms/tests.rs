use super::*;
use crate::report::problems;
use ha_base::status::crm::{self, Crm, FailCount, Place, Resource, Role};
use ha_base::status::drbd;
use ha_base::status::quorum::{Peer, Quorum, Witness};
use ha_base::status::{Failure, Group, GroupState, Node, NodeState, Severity};

fn quorum_with_b() -> Quorum {
    Quorum {
        enforced: true,
        lease: true,
        peers: vec![Peer {
            node: "b".into(),
            ..Peer::default()
        }],
        ..Quorum::default()
    }
}

/// The status on node a. Unless one of the `facts` says otherwise, node b runs the service db. The details
/// of its failures vary with the `second`.
fn status(facts: &str, has_crm: bool, second: u64) -> Status {
    let has = |fact| facts.split(' ').any(|word| word == fact);
    let node = |name: &str| Node {
        name: name.into(),
        status: NodeState::Active,
        ..Node::default()
    };
    let mut status = Status {
        node: "a".into(),
        active: true,
        deadtime_ms: 5000,
        nodes: vec![node("a"), node("b")],
        ..Status::default()
    };
    // A node receives no heartbeats from itself.
    status.nodes[0].ever_heard = Some(false);
    status.time = if has("months") { 9_000_000 } else { 0 };
    let peer = &mut status.nodes[1];
    if has("dead") || has("stopped") {
        peer.status = NodeState::Dead;
    }
    peer.stopped = has("stopped").then_some(0);
    peer.ever_heard = Some(!has("unheard"));
    peer.standby = has("standby").then_some(0);
    peer.faults
        .extend(has("unready").then(|| "no such unit\nBcc: x".to_owned()));
    let owner = if has("moved") || has("failover") || has("starting") {
        "a"
    } else {
        "b"
    };
    if has_crm {
        let place = Place {
            node: owner.into(),
            role: Role::Started,
            failed: false,
            changing: has("starting"),
        };
        status.crm = Some(Crm {
            dc: Some("a".into()),
            nodes: vec![crm::Node::default()],
            resources: vec![Resource {
                id: "db".into(),
                wanted: true,
                on: vec![place],
                fail_counts: vec![FailCount {
                    node: "b".into(),
                    count: has("failed").into(),
                }],
                ..Resource::default()
            }],
            ..Crm::default()
        });
    } else {
        let state = if has("starting") {
            GroupState::Starting
        } else {
            GroupState::Running
        };
        status.groups.push(Group {
            key: "db".into(),
            owners: vec![owner.into()],
            here: state,
            owner_state: Some(state),
            failovers: has("failover").into(),
            ..Group::default()
        });
    }
    for (fact, state, done_permille) in [
        ("cut", drbd::State::Connecting, None),
        ("resync", drbd::State::Source, Some(5)),
    ] {
        if has(fact) {
            status.nodes[0].drbd.push(drbd::Replica {
                done_permille,
                ..drbd::Replica::new("r0", state)
            });
        }
    }
    if has("diskless") {
        status.nodes[0].drbd.push(drbd::Replica {
            primary: true,
            disk: "Diskless".into(),
            ..drbd::Replica::new("r0", drbd::State::Connecting)
        });
    }
    let reports = [
        (
            "doubtful",
            Problem::warning(ProblemKind::NotReady, "db", "db may not start"),
        ),
        (
            "unplugged",
            Problem::bad(ProblemKind::ServiceUnreachable, "eth0", "clients cannot reach it"),
        ),
        ("down", Problem::bad(ProblemKind::ServiceDown, "db", "db is down")),
        (
            "filling",
            Problem::warning(ProblemKind::Disk, "/srv", "/srv is almost full"),
        ),
        (
            "crowded",
            Problem::warning(ProblemKind::Other, Problem::OMITTED, "more problems"),
        ),
        ("full", Problem::bad(ProblemKind::Disk, "/srv", "/srv is full")),
    ];
    let reports = reports.into_iter().filter(|(fact, _)| has(fact));
    status
        .reported
        .extend(reports.map(|(_, problem)| problem.reported(None)));
    if has("failing") && has_crm {
        let problem = Problem::bad(
            ProblemKind::ServiceFailing,
            "db",
            format!("db is NOT WORKING at t{second}"),
        );
        status.reported.push(problem.reported(None));
    } else if has("failing") {
        status.groups[0].trouble = Some(Failure {
            why: Some(format!("t{second}: cannot connect")),
            ..Failure::default()
        });
    }
    if has("paused") {
        status.groups.iter_mut().for_each(|group| group.paused = Some(0));
        status.crm.iter_mut().for_each(|crm| crm.resources[0].paused = true);
    }
    if has("differing") {
        status.nodes[1].service_files_differ = vec!["/etc/db differs".into()];
        status.groups.push(Group {
            key: "Filesystem::server:/db::/db".into(),
            resources: vec!["Filesystem::server:/db::/db".into()],
            owners: vec!["b".into()],
            owner_state: Some(GroupState::Running),
            ..Group::default()
        });
    }
    if has("stray") {
        status
            .noticed
            .push(Problem::bad(ProblemKind::ServiceDuplicated, "db", "db runs twice").notice());
    }
    if has("unwitnessed") {
        status.quorum = Some(Quorum {
            witness: Some(Witness::default()),
            essential: Vec::from_iter((!has("stopped")).then(|| "b".to_owned())),
            ..quorum_with_b()
        });
    }
    // Only the crm has maintenance, for the cluster or for a node. The node then does not self-fence.
    if let Some(crm) = &mut status.crm {
        crm.maintenance = has("maintenance");
        crm.nodes[0].name = "b".into();
        crm.nodes[0].maintenance = has("serviced");
    }
    if has("unguarded") || (has_crm && (has("maintenance") || has("serviced"))) {
        status.nodes[1].since_ms = status.deadtime_ms;
        status.quorum = Some(Quorum {
            unconfirmed: vec!["b".into()],
            ..quorum_with_b()
        });
    }
    status.problems = problems::problems(&status);
    status
}

#[test]
fn faults_and_failovers_are_announced_and_planned_work_is_not() {
    const FAILOVER: &str = "failover: db is now running on a";
    #[rustfmt::skip]
    let table: &[(&str, &[&str])] = &[
        // seconds and facts of each phase; the subjects
        ("6 dead, 60 well",                                        &[]),
        ("20 dead, 30 dead starting, 30 dead failover, 30 failover", &["problem: node b is DEAD", FAILOVER, "resolved: node b is DEAD"]),
        ("20 dead, 4 well, 20 dead",                               &["problem: node b is DEAD"]),
        ("2 failed, 60 failed starting, 20 failed failover",       &[FAILOVER]),
        ("60 failed, 20 failed moved",                             &[]),
        ("200 standby starting, 600 standby unready moved, 9000 standby stopped moved, 60 well", &[]),
        ("600 stopped moved, 60 moved",                            &[]),
        ("600 stopped moved cut, 600 moved resync, 60 moved",      &[]),
        ("20 cut",                                                 &["problem: DRBD r0 is NOT MIRRORED"]),
        ("2000 resync",                                            &["problem: DRBD r0 is resynchronizing"]),
        ("2000 stopped moved",                                     &["problem: node b was stopped"]),
        ("600 standby unwitnessed cut, 60 well",                   &[]),
        ("2000 standby unwitnessed",                               &["problem: witness"]),
        ("200 stopped unplugged, 60 well",                         &[]),
        ("400 stopped unplugged",                                  &["clients cannot reach"]),
        ("20 unplugged",                                           &["clients cannot reach"]),
        ("20 standby down",                                        &["db is down"]),
        ("20 dead unheard",                                        &["no heartbeat received since startup"]),
        ("600 dead unheard unwitnessed, 60 well",                  &[]),
        ("20 months standby, 20 months standby cut",               &["node b is in standby", "problem: DRBD r0 is NOT MIRRORED"]),
        ("20 standby differing, 20 well",                          &[]),
        ("90000 standby, 20 standby cut",                          &["node b is in standby", "problem: DRBD r0 is NOT MIRRORED"]),
        ("90000 standby, 600 standby stopped cut, 60 standby",     &["node b is in standby"]),
        ("80000 paused, 20 well",                                  &[]),
        ("90000 paused, 20 well",                                  &["problem: ", "resolved: "]),
        ("2000 maintenance, 60 well, 2000 serviced, 60 well",      &[]),
        ("400 starting down",                                      &["db is down"]),
        ("20 dead, 60 down",                                       &["problem: node b is DEAD", "db is down"]),
        ("60 standby dead",                                        &["problem: node b is DEAD"]),
        ("20 unready",                                             &["problem: node b is not ready for a failover: no such unit?Bcc"]),
        ("20 dead, 60 hung",                                       &["problem: node b is DEAD", "problem: hung"]),
        // A condition is one problem, whatever its text and its stage.
        ("100 failing, 20 well",                                   &["problem: ", "resolved: "]),
        ("20 failing, 30 starting down, 20 down, 20 failing",      &["NOT WORKING"]),
        ("6 down, 6 starting down, 6 down",                        &["db is down"]),
        ("20 cut, 60 resync, 20 well",                             &["problem: DRBD r0 is NOT MIRRORED", "resolved: DRBD r0 is NOT MIRRORED"]),
        ("20 unwitnessed, 60 unwitnessed stopped, 60 unwitnessed", &["problem: witness"]),
        ("20 filling, 20 full, 20 filling, 20 full, 20 well",      &["is almost full", "/srv is full", "resolved: "]),
        // What cannot be observed is not resolved.
        ("20 unready, 600 stopped moved, 20 unready moved",        &["problem: node b is not ready"]),
        ("20 unready, 600 stopped moved, 70 moved",                &["problem: node b is not ready", "resolved: node b is not ready"]),
        ("20 filling, 60 crowded, 20 filling",                     &["is almost full", "more problems", "resolved: : more problems"]),
        ("20 doubtful, 60 down, 20 doubtful",                      &["db may not start", "db is down", "resolved: : db is down"]),
        ("20 failing, 600 paused, 20 failing",                     &["NOT WORKING"]),
        ("20 unguarded, 60 unguarded maintenance, 20 unguarded",   &["problem: quorum NOT IN FORCE on node b"]),
        // Planned work delays no danger to data.
        ("20 standby stopped moved diskless",                      &["NO USABLE DISK"]),
        ("20 differing",                                           &["/etc/db differs"]),
        ("20 stopped moved stray",                                 &["db runs twice"]),
    ];
    for has_crm in [false, true] {
        for (phases, expected) in table {
            let mut alarms = Alarms::default();
            let mut now = Instant::default();
            let mut subjects = Vec::new();
            for phase in format!("2 well, {phases}").split(", ") {
                let (seconds, facts) = phase.split_once(' ').unwrap();
                for _ in 0..seconds.parse().unwrap() {
                    now += Duration::from_secs(1);
                    let answer = if facts == "hung" {
                        Err(facts.to_owned())
                    } else {
                        Ok(status(facts, has_crm, (now - Instant::default()).as_secs()))
                    };
                    subjects.extend(alarms.observe(now, 0, "a", answer).map(|n| n.subject));
                }
            }
            let is_as_expected =
                subjects.len() == expected.len() && subjects.iter().zip(*expected).all(|(s, e)| s.contains(e));
            assert!(is_as_expected, "{phases}, crm {has_crm}: {subjects:?}");
        }
    }
}

/// Returns the notifications of a status that has these problems for an hour, and then none.
fn notifications(problems: &[Problem]) -> Vec<Notification> {
    let mut alarms = Alarms::default();
    let observe = |second: u64| {
        let mut status = status("well", false, 0);
        status.problems = if second < 3600 { problems.to_vec() } else { Vec::new() };
        alarms.observe(Instant::from_millis(second * 1000), second, "a", Ok(status))
    };
    (0..3700).step_by(2).filter_map(observe).collect()
}

#[test]
fn every_kind_is_announced_and_resolved_with_its_key() {
    const SILENT: [ProblemKind; 3] = [
        ProblemKind::Maintenance,
        ProblemKind::VrrpSwitched,
        ProblemKind::Notification,
    ];
    for kind in ProblemKind::ALL {
        let problem = Problem::bad(*kind, "roof", "the roof leaks");
        let sent = notifications(std::slice::from_ref(&problem));
        let changes = sent.iter().flat_map(|notification| &notification.changes);
        let events: Vec<_> = changes.map(|change| (change.event, change.key.clone())).collect();
        let pair = [Event::Problem, Event::Resolved].map(|event| (event, Some(problem.key.clone())));
        assert_eq!(events, if SILENT.contains(kind) { &[][..] } else { &pair }, "{kind}");
    }
}

#[test]
fn many_long_problems_are_all_sent_in_messages_that_fit_into_the_environment() {
    const LONGEST_VARIABLE: usize = 128 * 1024;
    let long = "\u{1f4a5}".repeat(5000);
    let problem = |n| Problem::bad(ProblemKind::Disk, format!("{long}{n}"), &long);
    let sent = notifications(&(0..50).map(problem).collect::<Vec<_>>());
    assert!(
        sent.iter()
            .all(|n| n.for_webhook().to_string().len() < LONGEST_VARIABLE)
    );
    let changes = sent.iter().flat_map(|notification| &notification.changes);
    let distinct: sorted::Set<_> = changes.map(|change| (change.event, change.key.clone())).collect();
    assert_eq!(distinct.len(), 100);
}

#[test]
fn the_output_of_a_check_mentions_no_user_of_a_chat_service() {
    let output = "<!channel> <@U1> @all _@here_ <https://x|y> [y](https://x), see postgresql@15";
    let sent = notifications(&[Problem::new(true, ProblemKind::ServiceFailing, "db", output)]);
    let json = sent[0].for_webhook();
    let text = json.get("text").text();
    for markup in ["<", "@all", "@here", "]("] {
        assert!(!text.contains(markup), "{text}");
    }
    assert!(text.contains("postgresql@15"));
    assert_eq!((sent[0].severity, &*sent[0].changes[0].text), (Severity::Bad, output));
}
