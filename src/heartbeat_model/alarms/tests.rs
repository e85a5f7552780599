use super::*;
use ha_base::status::crm::{self, Crm, FailCount, Place, Resource, Role};
use ha_base::status::drbd;
use ha_base::status::quorum::{Quorum, Witness};
use ha_base::status::{Group, GroupState, Node, NodeState, Reported};

/// The status on node a. Unless one of the `facts` says otherwise, node b runs the service db.
fn status(facts: &str, has_crm: bool) -> Status {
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
    let peer = &mut status.nodes[1];
    if has("dead") || has("stopped") {
        peer.status = NodeState::Dead;
    }
    peer.stopped = has("stopped").then_some(0);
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
    if has("down") {
        status.reported.push(Reported {
            text: "db is down".into(),
            bad: true,
            kind: ProblemKind::ServiceDown,
            ..Reported::default()
        });
    }
    if has("unwitnessed") {
        status.quorum = Some(Quorum {
            enforced: true,
            witness: Some(Witness::default()),
            ..Quorum::default()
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
        ("20 standby stopped moved unwitnessed",                   &["problem: witness"]),
        ("400 starting down",                                      &["db is down"]),
        ("20 dead, 60 down",                                       &["problem: node b is DEAD", "db is down"]),
        ("60 standby dead",                                        &["problem: node b is DEAD"]),
        ("20 unready",                                             &["problem: node b is not ready for a failover: no such unit?Bcc"]),
        ("20 dead, 60 hung",                                       &["problem: node b is DEAD", "problem: hung"]),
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
                        Ok(status(facts, has_crm))
                    };
                    subjects.extend(alarms.observe(now, 0, answer).map(|n| n.subject));
                }
            }
            let is_as_expected =
                subjects.len() == expected.len() && subjects.iter().zip(*expected).all(|(s, e)| s.contains(e));
            assert!(is_as_expected, "{phases}, crm {has_crm}: {subjects:?}");
        }
    }
}
