//! hb_standby, hb_takeover and hb_maintenance, with hb_vrrp or keepalived as the peer.

use crate::host::Host;
use crate::keywords::instance;
use crate::pair::{BOUND, KINDS, NODES, Pair, Program, built, keepalived};
use crate::wait::in_parallel;
use ha::lab::Inside;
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
        ("hb_takeover --vrrp G", 1, 2),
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

/// Two nodes with the priorities 101 and 100, and a check with weight 2 that fails while /run/fail exists.
fn weighted(node: usize) -> String {
    let check = "vrrp_script web {\nscript \"/usr/bin/test ! -e /run/fail\"\ninterval 1\ntimeout 30\nweight 2\n}\n";
    let file = KINDS[0].file(node, "track_script {\nweb\n}");
    check.to_owned() + &file.replace("priority 150", "priority 101")
}

#[track_caller]
fn succeeds(pair: &Pair, node: usize, command: &str) -> String {
    let said = pair.shell(node, &format!("{command} 2>&1; echo status $?"));
    assert!(said.ends_with("status 0\n"), "{command}: {said}");
    said
}

fn weighted_pair(name: &str) -> Option<(Pair, [Inside; 2])> {
    let pair = Pair::up(name, [Program::Ours; 2])?;
    let daemons = [0, 1].map(|node| {
        pair.shell(node, "rm -f /etc/ha.d/ha.cf");
        let daemon = pair.start(node, &weighted(node));
        pair.owner(0, ADDRESS);
        daemon
    });
    pair.wait("the backup hears the master", || {
        pair.shell(1, "cl_status status").contains("the master is")
    });
    Some((pair, daemons))
}

#[test]
fn a_weighted_check_still_fails_over_after_moves() {
    let cases: [(&[(usize, &str)], usize); 3] = [
        (&[(1, "hb_takeover"), (0, "hb_takeover")], 0),
        (&[(0, "hb_standby"), (1, "hb_standby")], 0),
        (&[(0, "hb_standby")], 1),
    ];
    in_parallel(cases.into_iter().enumerate(), |(n, (commands, master))| {
        let Some((pair, _daemons)) = weighted_pair(&format!("weighted-{n}")) else {
            return;
        };
        for (node, command) in commands {
            succeeds(&pair, *node, command);
        }
        pair.owner(master, ADDRESS);
        pair.shell(master, "touch /run/fail");
        pair.owner(1 - master, ADDRESS);
    });
}

#[test]
fn a_backup_whose_weighted_check_fails_is_not_well() {
    let Some((pair, _daemons)) = weighted_pair("unready") else {
        return;
    };
    pair.shell(1, "touch /run/fail");
    pair.wait("the warning", || {
        let said = pair.shell(1, "cl_status check");
        said.starts_with("WARNING") && said.contains("not ready for a failover: its script web is failing")
    });
}

#[test]
fn a_lasting_standby_survives_a_reboot_and_is_in_the_status() {
    let Some((pair, [mut first, mut second])) = weighted_pair("lasting") else {
        return;
    };
    succeeds(&pair, 0, "hb_maintenance standby");
    pair.owner(1, ADDRESS);
    pair.signal(0, "TERM");
    first.wait().expect("it ends");
    pair.shell(0, "rm -f /run/hb_vrrp*");
    let _first = pair.start(0, &weighted(0));
    pair.wait("the status says so", || {
        pair.shell(0, "cl_status status").contains("failover is off")
    });
    assert_eq!(pair.shell(0, "hb_maintenance"), "standby node1\n");
    assert!(pair.shell(0, "hb_takeover 2>&1").contains("hb_maintenance online"));
    let said = pair.shell(1, "hb_maintenance standby 2>&1; echo status $?");
    assert!(said.ends_with("the standby was cancelled\nstatus 1\n"), "{said}");
    assert!(pair.has(1, ADDRESS) && !pair.has(0, ADDRESS));
    assert!(
        pair.shell(0, "cat /var/log/k.log")
            .contains("this host is in standby, and takes nothing over")
    );
    pair.signal(1, "TERM");
    second.wait().expect("it ends");
    pair.wait("the log says why the address is gone", || {
        pair.shell(0, "cat /var/log/k.log").contains("does not take over")
    });
    succeeds(&pair, 0, "hb_maintenance online --vrrp");
    pair.owner(0, ADDRESS);
    assert_eq!(pair.shell(0, "hb_maintenance; ls $HA_VARLIB | grep hb_vrrp"), "");
}

#[test]
fn a_backup_that_lacks_a_weighted_process_is_not_well() {
    let Some(pair) = Pair::up("processless", [Program::Ours; 2]) else {
        return;
    };
    let _daemons = [0, 1].map(|node| {
        pair.shell(node, "rm -f /etc/ha.d/ha.cf");
        let tracked = weighted(node).replace("track_script", "track_process {\nproxy\n}\ntrack_script");
        let daemon = pair.start(
            node,
            &format!("vrrp_track_process proxy {{\nprocess absent\nweight 30\n}}\n{tracked}"),
        );
        pair.owner(0, ADDRESS);
        daemon
    });
    pair.wait("the warning", || {
        (pair.shell(1, "cl_status check")).contains("not ready for a failover: its process proxy has too few")
    });
}
