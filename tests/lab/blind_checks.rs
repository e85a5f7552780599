//! Checks that cannot do their job are reported on every node, and repair nothing.

use crate::cluster::{Cluster, Setup, VIP};
use crate::crm::TWO;
use crate::witness::{status, wait_problem};
use std::time::Duration;

const SERVICE: &str = r#"#!/bin/sh
case $1 in
start) echo start >>/run/starts; touch /run/up ;;
stop) rm -f /run/up ;;
status) if [ -e /run/up ]; then echo running; else echo stopped; exit 3; fi ;;
esac
"#;
const MONITORS: &str = "* status every=500ms\n* repair grace=200ms\n";

fn started(test: &str, monitors: &str, prepare: &str) -> Option<Cluster> {
    let setup = Setup {
        nodes: TWO.to_vec(),
        deadtime: "3",
        more: "respawn root /usr/lib/heartbeat/hb_monitor\n".to_owned(),
        ..Setup::haresources(&format!("node1 {VIP} db\n"))
    };
    let c = setup.make(test)?;
    for node in TWO {
        c.lab.script(node, "ha.d/resource.d/db", SERVICE).expect("a script");
        c.lab.write(node, "ha.d/monitors", monitors).expect("written");
        c.shell(node, prepare).good("the preparation");
        c.start(node);
    }
    c.stable(&TWO);
    Some(c)
}

fn starts(c: &Cluster) -> usize {
    c.shell("node1", "cat /run/starts").out.lines().count()
}

fn shows(c: &Cluster, node: &str, words: &str) -> bool {
    status(c, node)
        .problems
        .iter()
        .any(|problem| problem.text.contains(words))
}

#[test]
fn a_stalled_hb_monitor_is_reported_and_replaced() {
    let Some(c) = started("stalled-monitor", MONITORS, ":") else {
        return;
    };
    c.wait_log("node1", "checks for 1 group");
    let pid = status(&c, "node1").clients[0].pid;
    c.shell("node1", &format!("kill -STOP {pid}; rm /run/up"))
        .good("the stall");
    wait_problem(&c, "node2", "node node1: the checks have stopped running");
    c.wait_within(Duration::from_secs(90), "the service is repaired", || starts(&c) == 2);
    assert_ne!(status(&c, "node1").clients[0].pid, pid);
    c.wait("the problem has ended", || {
        !shows(&c, "node2", "the checks have stopped running")
    });
    assert!(!c.log("node2").contains("hb_monitor is not responding"));
}

#[test]
fn a_node_without_any_checks_is_a_serious_problem_on_its_peer_too() {
    let prepare = "if [ $(uname -n) = node1 ]; then echo '* repair restarts=200' >>/etc/ha.d/monitors; fi";
    let Some(c) = started("no-checks", MONITORS, prepare) else {
        return;
    };
    wait_problem(&c, "node2", "node node1: hb_monitor: no checks are running");
    assert!(c.run("node2", &["cl_status", "check"]).out.starts_with("CRITICAL"));
    c.lab.write("node1", "ha.d/monitors", MONITORS).expect("written");
    c.wait("the problem has ended", || {
        TWO.iter().all(|node| !shows(&c, node, "no checks"))
    });
}

#[test]
fn a_check_whose_program_has_gone_repairs_nothing() {
    let monitors = format!("{MONITORS}{VIP} script every=500ms /run/check\n");
    let install = "printf '#!/bin/sh\\ntouch /run/checked\\n' >/run/check; chmod +x /run/check";
    let Some(c) = started("broken-check", &monitors, install) else {
        return;
    };
    c.wait("the check has passed", || {
        c.shell("node1", "test -e /run/checked").code == Some(0)
    });
    c.shell("node1", "sleep 1; rm /run/check").good("rm");
    wait_problem(&c, "node1", "the check script /run/check cannot do its job");
    c.shell("node1", install).good("the remedy");
    c.wait("the problem has ended", || !shows(&c, "node1", "cannot do its job"));
    assert_eq!(starts(&c), 1);
}

#[test]
fn a_standby_check_that_is_removed_no_longer_prevents_a_move() {
    let monitors = format!("{MONITORS}{VIP} script on=standby every=600s /bin/false\n");
    let Some(c) = started("removed-check", &monitors, ":") else {
        return;
    };
    wait_problem(&c, "node1", "script /bin/false");
    TWO.iter()
        .for_each(|node| c.lab.write(node, "ha.d/monitors", MONITORS).expect("written"));
    c.wait("the move succeeds", || c.run("node1", &["hb_standby"]).code == Some(0));
    assert_eq!(c.shell("node2", "test -e /run/up").code, Some(0));
}
