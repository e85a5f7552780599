//! One or two ordinary incidents on the real programs. A node serves if it answers on the virtual IP and its `db` is writing.

use crate::cluster::{Cluster, Setup, VIP};
use crate::crm::stays;
use crate::witness::{status, wait_problem};
use std::time::Duration;

const PAIR: [&str; 2] = ["a", "b"];
/// Longer than deadtime and the wait for a ready node together.
const LONG: Duration = Duration::from_secs(5);

/// `db` fails its start while /run/no-start exists, and its stop while /run/no-stop does. It ignores its arguments.
fn started(test: &str, nodes: &[&'static str], more: &str, haresources: &str) -> Option<Cluster> {
    let setup = Setup {
        nodes: nodes.to_vec(),
        media: "bcast eth0 eth1\n".to_owned(),
        more: format!("resource_timeout 10\n{more}\n"),
        haresources: haresources.to_owned(),
        ..Setup::failback("off")
    };
    let c = setup.make(&format!("incident-{test}"))?;
    c.writer("db");
    c.monitor_status();
    for node in nodes {
        let script = std::fs::read_to_string(c.lab.files(node).ha_d().join("resource.d/db")).expect("the script");
        let script = script.replace(
            "case $1 in",
            "for verb; do :; done\n[ -e /run/no-$verb ] && exit 1\ncase $verb in",
        );
        c.lab.script(node, "ha.d/resource.d/db", &script).expect("written");
        c.lab
            .write(node, "ha.d/monitors", "* status every=1s\n")
            .expect("written");
        c.start(node);
    }
    c.all_active(nodes);
    wait_served(&c, "a");
    c.stable(nodes);
    Some(c)
}

#[track_caller]
fn wait_served(c: &Cluster, node: &str) {
    c.wait_writers("db", &[node]);
    c.wait_owner(&c.watch(VIP), node, 0);
}

fn crash(c: &Cluster, node: &str) {
    c.shell(node, "kill -9 $(cat /run/db.pid)").good("kill");
}

fn has_vip(c: &Cluster, node: &str) -> bool {
    c.shell(node, "ip -o addr").out.contains(&format!(" {VIP}/"))
}

#[test]
fn after_the_idle_node_of_three_has_died_the_others_move_and_fail_over() {
    let quorum = "quorum on\nstop_within 4";
    let Some(c) = started("idle", &["a", "b", "c"], quorum, &format!("a {VIP} db\n")) else {
        return;
    };
    c.lab.power_off("c").expect("off");
    c.wait("a knows that c is dead", || c.node_status("a", "c") == "dead");
    // The lease of c has to run out first.
    c.wait("the move is accepted", || c.run("a", &["hb_standby"]).code == Some(0));
    wait_served(&c, "b");
    c.shell("b", "touch /run/no-start").good("touch");
    crash(&c, "b");
    wait_served(&c, "a");
    assert_eq!(c.turns("db"), ["a", "b", "a"]);
}

#[test]
fn a_node_whose_master_is_blocked_is_given_nothing() {
    let Some(c) = started("stall", &PAIR, "", &format!("a {VIP}\na db\n")) else {
        return;
    };
    let master = c.processes("b", "master control process")[0].to_string();
    c.run("b", &["kill", "-STOP", &master]).good("kill");
    assert_eq!(c.run("a", &["hb_standby"]).code, Some(1));
    wait_problem(&c, "a", "its master process is not responding");
    assert!(has_vip(&c, "a"));
    assert_eq!(c.turns("db"), ["a"]);
    c.run("b", &["kill", "-CONT", &master]).good("kill");
    c.wait("b is ready again", || {
        let problems = status(&c, "a").problems;
        !problems.iter().any(|problem| problem.text.contains("not responding"))
    });
    c.run("a", &["hb_standby"]).good("hb_standby");
    wait_served(&c, "b");
}

#[test]
fn the_restart_of_a_node_in_standby_does_not_delay_the_retries_on_its_peer() {
    let Some(c) = started("retry", &PAIR, "", &format!("a {VIP} db\n")) else {
        return;
    };
    c.shell("b", "touch /run/no-start").good("touch");
    c.run("a", &["hb_maintenance", "standby", "--force"]);
    c.wait_log("b", "Giving up resources due to failure");
    c.stop("a");
    c.wait("b knows that a has left", || c.node_status("b", "a") == "dead");
    c.start("a");
    c.all_active(&PAIR);
    c.shell("b", "rm /run/no-start").good("rm");
    c.wait_within(Duration::from_secs(55), "b retries", || c.turns("db") == ["a", "b"]);
    wait_served(&c, "b");
}

#[test]
fn a_line_with_new_arguments_fails_over_with_its_family() {
    let Some(c) = started("arguments", &PAIR, "", &format!("a {VIP}\na db::old\n")) else {
        return;
    };
    c.shell("a", "touch /run/no-start").good("touch");
    for node in ["b", "a"] {
        let edited = format!("a {VIP}\na db::new\n");
        c.lab.write(node, "ha.d/haresources", &edited).expect("written");
        c.reload(node);
    }
    wait_served(&c, "b");
}

#[test]
fn a_replacement_is_completed_when_its_stop_works_again() {
    let Some(c) = started("replacement", &PAIR, "", &format!("a {VIP} db::old\n")) else {
        return;
    };
    let before = crate::witness::writer(&c, "a", "db");
    c.shell("a", "touch /run/no-stop").good("touch");
    for node in ["b", "a"] {
        let edited = format!("a {VIP} db::new\n");
        c.lab.write(node, "ha.d/haresources", &edited).expect("written");
        c.reload(node);
    }
    c.wait_log("a", "cannot be stopped");
    wait_served(&c, "a");
    c.shell("a", "rm /run/no-stop").good("rm");
    c.wait("db has been restarted", || {
        crate::witness::writer(&c, "a", "db") != before
    });
    wait_served(&c, "a");
    c.run("a", &["hb_standby"]).good("hb_standby");
    wait_served(&c, "b");
}

#[test]
fn a_blocked_group_regains_its_address() {
    let Some(c) = started("blocked", &PAIR, "", &format!("a {VIP} db\n")) else {
        return;
    };
    c.shell("a", "touch /run/no-stop").good("touch");
    let repair = format!("hb_msg hb_repair group={VIP} restarts=0");
    c.shell("a", &repair).good("hb_msg");
    c.wait_log("a", "this node keeps the group");
    c.wait("the address is there", || has_vip(&c, "a"));
    c.shell("a", &format!("ip addr del {VIP}/24 dev eth0")).good("ip");
    c.wait("the address is back", || has_vip(&c, "a"));
    wait_served(&c, "a");
    c.shell("a", "rm /run/no-stop").good("rm");
    wait_served(&c, "b");
}

#[test]
fn a_node_that_has_lost_its_own_address_hands_over() {
    let Some(c) = started("flush", &PAIR, "", &format!("a {VIP}/24/eth0 db\n")) else {
        return;
    };
    c.shell("a", "ip -4 addr flush dev eth0").good("ip");
    wait_problem(&c, "a", "interface eth0 has lost the node's own address");
    wait_served(&c, "b");
    assert_eq!(c.run("b", &["hb_standby"]).code, Some(1));
    c.shell("a", "ip addr add 10.77.0.1/24 brd + dev eth0").good("ip");
    c.wait("a is ready again", || c.run("b", &["hb_standby"]).code == Some(0));
    wait_served(&c, "a");
}

#[test]
fn restoring_an_address_does_not_bring_its_interface_up() {
    let Some(c) = started("down", &PAIR, "", &format!("a {VIP}/24/eth0 db\n")) else {
        return;
    };
    c.stop("b");
    c.shell("a", &format!("ip link set eth0 down; ip addr del {VIP}/24 dev eth0"))
        .good("ip");
    c.wait_log("a", "has disappeared from this node");
    stays("the interface is down", LONG, || {
        c.shell("a", "ip -o link show dev eth0 up").out.is_empty()
    });
    c.shell("a", "ip link set eth0 up").good("ip");
    wait_served(&c, "a");
}
