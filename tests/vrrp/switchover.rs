//! hb_standby and hb_takeover, with hb_vrrp or keepalived as the peer.

use crate::host::Host;
use crate::keywords::instance;
use crate::pair::{BOUND, KINDS, NODES, Pair, Program, built, keepalived};
use crate::wait::in_parallel;
use ha::lab::watch::Watcher;

const ADDRESS: &str = "10.77.0.100";

fn switches(peer: Program, more: &str) {
    let Some(pair) = Pair::up(&format!("switch-{peer:?}-{more}"), [Program::Ours, peer]) else {
        return;
    };
    pair.shell(0, "rm -f /etc/ha.d/ha.cf");
    let file = |node| KINDS[0].file(node, more);
    let mut first = pair.start(0, &file(0));
    pair.owner(0, ADDRESS);
    let _second = pair.start(1, &file(1));
    pair.wait("there is a backup", || {
        pair.lab.log(NODES[1]).contains("Entering BACKUP STATE")
    });
    let client = pair.lab.watch(crate::pair::VIP).expect("the client watches");
    assert!(client.wait_for_owner(NODES[0], 0, BOUND));
    // Returns the longest time for which the client got no answer.
    let moves = |command: &str, to: usize| {
        let since = Watcher::now();
        let said = pair.shell(0, &format!("{command} 2>&1; echo status $?"));
        assert!(said.ends_with("status 0\n"), "{command}: {said}");
        pair.owner(to, ADDRESS);
        assert!(client.wait_for_owner(NODES[to], Watcher::now(), BOUND));
        client.longest_gap(since).map_or(0, |gap| gap.to - gap.from)
    };
    let shows = |text: &str| pair.shell(0, "cl_status status").contains(text);
    let mut lost = vec![moves("hb_standby", 1)];

    // The standby outlasts a restart, and the time in which this node would preempt.
    pair.signal(0, "TERM");
    first.wait().expect("it ends");
    let _first = pair.start(0, &file(0));
    pair.wait("it hears the master", || shows("the master is"));
    pair.shell(0, "sleep 5");
    assert!(shows("V is in standby") && !pair.has(0, ADDRESS));

    lost.push(moves(&format!("hb_takeover {ADDRESS}"), 0));
    assert!(!shows("undo with"));
    let by_stop = moves("kill $(cat /etc/ha.d/k.pid)", 1);
    assert!(
        lost.iter().all(|gap| *gap <= by_stop),
        "{lost:?} us against {by_stop} us for a stop"
    );
}

#[test]
fn a_switchover_loses_no_more_probes_than_a_clean_stop() {
    if let Err(why) = keepalived() {
        return println!("SKIPPED: a switchover beside keepalived: {why}");
    }
    let cases = [
        (Program::Ours, ""),
        (Program::Keepalived, ""),
        (Program::Keepalived, "nopreempt"),
    ];
    in_parallel(cases, |(peer, more)| switches(peer, more));
}

#[test]
fn a_sync_group_is_taken_from_a_keepalived_with_a_higher_priority_and_fails_back() {
    if let Err(why) = keepalived() {
        return println!("SKIPPED: a switchover beside keepalived: {why}");
    }
    let Some(pair) = Pair::up("switch-group", [Program::Keepalived, Program::Ours]) else {
        return;
    };
    let file = |node| {
        let first = KINDS[2].file(node, "");
        let second = first
            .replace(" V ", " W ")
            .replace("id 51", "id 52")
            .replace("0.100", "0.101");
        format!("vrrp_sync_group G {{\ngroup {{\nV\nW\n}}\n}}\n{first}{second}")
    };
    let _first = pair.start(0, &file(0));
    pair.owner(0, ADDRESS);
    let _second = pair.start(1, &file(1));
    let count = |text: &str| pair.shell(1, "cl_status status").matches(text).count();
    pair.wait("it hears the master", || count("the master is") == 2);
    for (command, owner, raised) in [
        ("hb_takeover --vrrp V", 1, 2),
        ("hb_standby --vrrp W", 0, 0),
        ("hb_takeover --vrrp", 1, 2),
        ("hb_standby --vrrp failback", 0, 0),
    ] {
        let said = pair.shell(1, &format!("{command} 2>&1; echo status $?"));
        assert!(said.ends_with("status 0\n"), "{command}: {said}");
        assert!(said.contains("V: ") && said.contains("W: "), "{command}: {said}");
        pair.owner(owner, ADDRESS);
        pair.owner(owner, "10.77.0.101");
        assert_eq!(count("has a raised priority"), raised, "{command}");
    }
}

#[test]
fn a_master_without_a_backup_keeps_its_address() {
    let Some(host) = Host::with(&instance(9, "")) else {
        return;
    };
    host.shell("keepalived --lease on -nlG -f /run/keepalived.conf >>log 2>&1 & pid=$!");
    host.wait("it is master", || {
        host.read("hb_vrrp.status").contains(r#""state":"MASTER""#)
    });
    let said = host.shell(&format!("{} --vrrp; echo status $?", built("hb_standby").display()));
    assert!(
        said.ends_with("V9: no other router took over, so it stays on this host\nstatus 1\n"),
        "{said}"
    );
    assert!(host.has("10.0.0.9") && !host.read("log").contains("removed"));
}
