use super::*;
use crate::sample::sample;
use ha_base::status::{Failure, GroupState, LinkState, Notice, ProgramState, Reported};

fn texts(change: impl FnOnce(&mut Status)) -> Vec<String> {
    let found = sample(change).problems.into_iter();
    found.map(|p| format!("{}: {}", p.severity.as_str(), p.text)).collect()
}

fn calm(status: &mut Status) {
    status.nodes[1].status = NodeState::Active;
    status.nodes[1].links.pop();
    status.nodes[1].links[0].packets_missed = 4;
    status.nodes[1].haresources_differ.clear();
    status.media[1].broken = None;
    status.groups[0].failed.clear();
}

fn trouble(status: &mut Status, node: &str, why: &str) {
    status.groups[0].trouble = Some(Failure {
        node: node.into(),
        time: status.time,
        why: Some(why.to_owned()),
        unready: false,
    });
}

fn on_peer(status: &mut Status, state: GroupState, seconds: u64) {
    let group = &mut status.groups[0];
    (group.owners, group.owner_state) = (vec!["n2".into()], Some(state));
    group.unserved_ms = Some(seconds * 1000);
}

#[test]
fn each_problem_is_reported_once() {
    type Change = fn(&mut Status);
    #[rustfmt::skip]
    let table: &[(Change, &[&str])] = &[
        (|_| {}, &[]),
        (|v| v.nodes[1].status = NodeState::Dead, &["bad: node n2 is DEAD"]),
        (|v| { v.nodes[1].status = NodeState::Dead; v.nodes[1].ever_heard = Some(false); },
            &["bad: node n2 is DEAD: no heartbeat received since startup; check that heartbeat is running there, \
               and that the UDP ports match and are open"]),
        (|v| v.nodes[1].status = NodeState::Up, &["warning: node n2 is starting (up)"]),
        (|v| { v.nodes[1].status = NodeState::Up; v.nodes[1].since_ms = 19_000; }, &[]),
        (|v| { v.nodes[1].status = NodeState::Init; v.nodes[1].ever_heard = Some(false); v.active = false; }, &[]),
        (|v| v.noticed.push(Notice { text: "link eth0: no carrier".into(), bad: true, ..Notice::default() }),
            &["bad: link eth0: no carrier"]),
        (|v| v.nodes[2].status = NodeState::Dead, &["bad: ping node 10.0.0.254 is not responding"]),
        (|v| v.nodes[1].links[0].status = LinkState::Dead, &["bad: link eth0 to node n2 is DEAD"]),
        (|v| v.nodes[0].links[0].status = LinkState::Dead, &[]),
        (|v| { v.nodes[1].status = NodeState::Dead; v.nodes[1].links[0].status = LinkState::Dead; }, &["bad: node n2 is DEAD"]),
        (|v| { v.media[0].broken = Some("gone".into()); v.nodes[1].links[0].status = LinkState::Dead; },
            &["bad: medium bcast eth0 is BROKEN: gone"]),
        (|v| v.nodes[1].links[0].packets_missed = 5,
            &["warning: link eth0 from node n2 is losing packets: 5 of the last 100"]),
        (|v| v.groups[0].owners.clear(), &["bad: resource IPaddr::10.0.0.1 is NOT RUNNING on any node"]),
        (|v| { v.groups[0].owners.clear(); v.groups[0].obstacle = Some("heartbeat is stopping".into()); },
         &["bad: resource IPaddr::10.0.0.1 is NOT RUNNING on any node: heartbeat is stopping"]),
        (|v| { v.groups[0].owners.clear(); v.active = false; }, &[]),
        (|v| v.groups[0].owners.push("n2".into()),
            &["bad: resource IPaddr::10.0.0.1 is running on SEVERAL nodes: n1, n2"]),
        (|v| v.reported.push(Reported { client: "crmd".into(), text: "the disk is full".into(), bad: true, ..Reported::default() }),
            &["bad: crmd: the disk is full"]),
        (|v| { v.groups[0].here = GroupState::Blocked; trouble(v, "n1", "web cannot be stopped"); },
            &["bad: resource IPaddr::10.0.0.1 is stuck on n1: web cannot be stopped"]),
        (|v| v.groups[0].here = GroupState::Starting, &["warning: resource IPaddr::10.0.0.1 is starting on n1"]),
        (|v| { on_peer(v, GroupState::Running, 0); trouble(v, "n2", "status: exit code 3"); },
            &["bad: resource IPaddr::10.0.0.1 is NOT WORKING on n2: status: exit code 3"]),
        (|v| { trouble(v, "n1", "start of db failed"); v.groups[0].obstacle = Some("a retry would stop app".into()); },
            &["bad: resource IPaddr::10.0.0.1 is NOT WORKING on n1: start of db failed; a retry would stop app"]),
        (|v| on_peer(v, GroupState::Blocked, 0), &["bad: resource IPaddr::10.0.0.1 is stuck on n2"]),
        (|v| on_peer(v, GroupState::Stopping, 4), &[]),
        (|v| on_peer(v, GroupState::Stopping, 5),
            &["bad: resource IPaddr::10.0.0.1 is NOT AVAILABLE: it is still stopping on n2"]),
        (|v| v.clients[0].state = ProgramState::Waiting, &[]),
        (|v| { v.clients[0].state = ProgramState::Waiting; v.clients[0].last = "exited with return code 1".into(); },
            &["warning: program /usr/lib/heartbeat/ipfail keeps exiting: exited with return code 1; restarting \
               it, see the log for the cause"]),
        (|v| v.nodes[1].same_uuid_as = Some("n1".into()),
            &["bad: node n2 has the uuid of node n1: one of them is a COPY of the other machine; stop heartbeat on the \
               copy, remove its hb_uuid, and start it again"]),
        (|v| v.file_faults = vec!["/run is on a disk that is full".to_owned()], &["bad: /run is on a disk that is full"]),
        (|v| v.nodes[1].haresources_differ.push("haresources:3: node n2 does not have \"x\"".into()),
            &["warning: haresources:3: node n2 does not have \"x\"; run ha_propagate on the node with the correct files; \
            until then, a move needs --force and takes all groups"]),
    ];
    for (i, (change, want)) in table.iter().enumerate() {
        let got = texts(|status| {
            calm(status);
            change(status);
        });
        assert_eq!(got, *want, "row {i}");
    }
}

#[test]
fn a_failure_of_one_node_is_no_outage_and_the_owner_is_named_first() {
    let got = texts(|status| {
        let failed = status.groups[0].failed.clone();
        calm(status);
        status.groups[0].failed = failed;
    });
    assert_eq!(
        got,
        [
            "warning: IPaddr::10.0.0.1 is running on n1, but failed on n2: see the log of n2; run hb_takeover IPaddr::10.0.0.1 on n2 to \
             retry"
        ]
    );
}

#[test]
fn a_recorded_failure_reports_the_actual_state_on_the_new_owner() {
    for (state, start) in [
        (GroupState::Running, "is running on n2, but failed"),
        (GroupState::Starting, "is starting on n2, but failed"),
        (GroupState::Blocked, "failed"),
    ] {
        let got = texts(|status| {
            let failed = status.groups[0].failed.clone();
            calm(status);
            on_peer(status, state, 0);
            status.groups[0].failed = failed;
        });
        let start = format!("warning: IPaddr::10.0.0.1 {start} on ");
        assert!(got.iter().any(|text| text.starts_with(&start)), "{got:?}");
    }
}

#[test]
fn the_worst_comes_first() {
    let got = texts(|status| status.nodes[1].status = NodeState::Up);
    assert!(
        got[0].starts_with("bad: medium") || got[0].starts_with("bad: link"),
        "{got:?}"
    );
    assert!(got.last().unwrap().starts_with("warning: "), "{got:?}");
}

#[test]
fn the_stages_of_an_outage_share_a_key() {
    type Change = fn(&mut Status);
    let stages: [Change; 5] = [
        |v| v.groups[0].owners.clear(),
        |v| v.groups[0].here = GroupState::Starting,
        |v| trouble(v, "n1", "12:00:01 cannot connect"),
        |v| on_peer(v, GroupState::Blocked, 0),
        |v| on_peer(v, GroupState::Stopping, 5),
    ];
    for stage in stages {
        let status = sample(|status| {
            calm(status);
            stage(status);
        });
        let keys: Vec<&str> = status.problems.iter().map(|problem| problem.key.as_str()).collect();
        assert_eq!(keys, ["outage::IPaddr::10.0.0.1"]);
    }
}

#[test]
fn findings_with_one_key_are_one_problem_with_one_remedy() {
    let got = texts(|status| {
        calm(status);
        status.nodes[1].settings_differ = vec!["deadtime differs".into()];
        status.nodes[1].scripts_differ = vec!["web differs".into()];
    });
    assert_eq!(
        got,
        ["warning: deadtime differs; web differs; run ha_propagate on the node with the correct files"]
    );
}
