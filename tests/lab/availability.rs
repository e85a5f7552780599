//! Situations in which a healthy node must go on serving, judged by the client and by the file that the service writes.

use crate::cluster::{Cluster, Setup, VIP};
use crate::crm::stays;
use std::time::Duration;

const NODES: [&str; 2] = ["hello", "web"];
const ROUTER: &str = "10.77.0.250";
/// More than twice the deadtime.
const LONG: Duration = Duration::from_secs(4);
/// Replaces the lab's interface with one that loses its carrier when `far` is set down.
const SIDE_LINK: &str = "ip link del vlan7; ip link add vlan7 up type veth peer name far; ip link set far up";
const SIDE_VIP: &str = "10.88.0.5/24/vlan7";

fn setup(resources: &str) -> Setup {
    Setup {
        haresources: format!("hello {resources}\n"),
        media: "bcast eth1\n".into(),
        ..Setup::failback("off")
    }
}

fn with_ping(resources: &str, more: &str) -> Setup {
    Setup {
        ping: [ROUTER, "10.77.0.251"].map(|h| h.parse().expect("an address")).to_vec(),
        more: format!("ping {ROUTER}\n{more}"),
        ..setup(resources)
    }
}

/// Runs the shell command on both nodes, and starts them. `db` then runs on hello.
fn started(test: &str, setup: &Setup, command: &str) -> Option<Cluster> {
    let c = setup.make(test)?;
    c.writer("db");
    c.recorder_in(
        "ha.d/resource.d",
        "mail",
        "[ $verb != start ] || [ -e /run/mail.works ] || exit 1",
    );
    for node in NODES {
        c.shell(node, command).good("the preparation");
        c.start(node);
    }
    c.all_active(&NODES);
    c.wait_writers("db", &["hello"]);
    Some(c)
}

fn monitored(test: &str) -> Option<Cluster> {
    let setup = Setup {
        more: "respawn root /usr/lib/heartbeat/hb_monitor\n".into(),
        ..setup(&format!("{VIP} db"))
    };
    let monitors = "printf '* status every=300ms\\n* repair grace=100ms\\n' >${HA_DIR:-/etc/ha.d}/monitors";
    started(test, &setup, monitors)
}

fn db_stops(c: &Cluster) -> usize {
    c.log("hello").matches("resource db stop").count()
}

#[test]
fn the_last_node_takes_over_although_the_group_has_failed_there() {
    let Some(c) = started("last-node", &setup(&format!("{VIP} db mail")), "touch /run/mail.works") else {
        return;
    };
    c.stable(&NODES);
    c.shell("web", "rm /run/mail.works").good("rm");
    assert_eq!(c.run("hello", &["hb_standby"]).code, Some(1));
    c.wait_writers("db", &["hello"]);
    c.stable(&NODES);
    let refused = c.run("hello", &["hb_standby"]);
    assert!(
        refused.err.contains("has failed on node web: start of mail"),
        "{refused:?}"
    );
    c.shell("web", "touch /run/mail.works").good("touch");
    c.lab.power_off("hello").expect("off");
    c.wait_owner(&c.watch(VIP), "web", 0);
    c.wait("mail runs", || {
        c.calls("web").last().is_some_and(|call| call == "mail start")
    });
}

#[test]
fn a_dark_side_link_bars_a_node_only_while_the_owner_is_better_off() {
    let Some(c) = started("dark-side", &setup(&format!("{VIP} {SIDE_VIP} db")), SIDE_LINK) else {
        return;
    };
    c.shell("web", "ip link set far down").good("ip");
    c.wait("hello knows", || {
        c.run("hello", &["hb_standby", "--dry-run"]).out.contains("would stay")
    });
    for (node, command) in [("hello", "hb_standby"), ("web", "hb_takeover")] {
        let refused = c.run(node, &[command]);
        let says = |text| refused.err.contains(text);
        assert!(says("interface vlan7 has no carrier") && says("--force"), "{refused:?}");
    }
    c.run("hello", &["hb_standby", "--force"]).good("hb_standby");
    c.wait_writers("db", &["web"]);
    stays("the move lasts", LONG, || c.turns("db") == ["hello", "web"]);
    c.shell("hello", "ip link set far down").good("ip");
    c.shell("web", "ip link set eth0 down").good("ip");
    c.wait_writers("db", &["hello"]);
    c.wait_owner(&c.watch(VIP), "hello", 0);
}

#[test]
fn a_ping_node_that_is_reached_only_through_the_virtual_ip_is_no_reason_to_stop() {
    let setup = with_ping(&format!("{VIP}/24/eth0 db"), "");
    let Some(c) = started("ping-by-vip", &setup, "ip addr flush eth0") else {
        return;
    };
    c.wait("the router answers", || c.node_status("hello", ROUTER) == "ping");
    c.lab.cut("hello", ROUTER).expect("cut");
    c.lab.power_off("web").expect("off");
    stays("db keeps running", LONG, || db_stops(&c) == 0);
    c.wait_owner(&c.watch(VIP), "hello", 0);
    c.wait_writers("db", &["hello"]);
}

#[test]
fn adding_a_ping_node_to_the_standby_first_moves_nothing() {
    let setup = with_ping(
        &format!("{VIP} db"),
        "apiauth ipfail uid=root\nrespawn root /usr/lib/heartbeat/ipfail\n",
    );
    let Some(c) = started("more-pings", &setup, "true") else {
        return;
    };
    c.wait_log("hello", "both nodes reach the same number of ping nodes");
    c.change_ha_cf(&format!("ping {ROUTER}"), &format!("ping {ROUTER} 10.77.0.251"));
    for node in ["web", "hello"] {
        c.reload(node).good("reload");
        stays("nothing moves", LONG, || c.turns("db") == ["hello"]);
    }
    c.lab.cut("hello", "10.77.0.251").expect("cut");
    c.wait_writers("db", &["web"]);
}

#[test]
fn a_failed_addition_is_reported_and_does_not_take_a_monitored_group_down() {
    let Some(c) = monitored("failed-addition") else { return };
    let line = format!("hello {VIP} db mail\n");
    for node in ["web", "hello"] {
        c.lab.write(node, "ha.d/haresources", &line).expect("written");
    }
    let reload = c.reload("hello");
    assert!(
        reload.code == Some(1) && reload.out.contains("start of mail failed"),
        "{reload:?}"
    );
    c.wait_log("hello", "status of mail");
    stays("db keeps running", LONG, || db_stops(&c) == 0);
    c.shell("hello", "touch /run/mail.works").good("touch");
    c.wait_within(Duration::from_secs(60), "mail is retried", || {
        c.calls("hello") == ["mail start"]
    });
    assert_eq!((db_stops(&c), c.turns("db")), (0, vec!["hello".to_owned()]));
}

#[test]
fn an_edit_that_has_not_been_reloaded_changes_nothing_for_other_programs() {
    let Some(c) = monitored("unloaded-edit") else { return };
    let line = format!("hello {VIP}/24 db mail\n");
    c.lab.write("hello", "ha.d/haresources", &line).expect("written");
    let keys = c.run("hello", &[&c.program("ResourceManager"), "listkeys", "hello"]);
    assert_eq!(keys.good("listkeys").trim(), VIP.to_string());
    // hb_monitor looks at its files every 5 s.
    std::thread::sleep(Duration::from_secs(6));
    c.shell("hello", "kill -9 $(cat /run/db.pid); rm /run/db.pid")
        .good("kill");
    c.wait("db is restarted", || c.counter("hello", "restarts") == 1);
    c.wait_writers("db", &["hello"]);
}

/// `float` stands for an address that a cloud routes to the node that started it last.
#[test]
fn the_node_that_keeps_a_group_after_a_partition_takes_back_its_floating_address() {
    let Some(c) = setup("float db").make("floating") else {
        return;
    };
    let route = c.lab.plan.directory.join("route");
    for node in NODES {
        let file = route.display();
        let script = format!(
            "#!/bin/sh\ncase $1 in\nstart) echo {node} >{file} ;;\nstatus) grep -qs {node} {file} && echo running ;;\nesac\n"
        );
        c.lab.script(node, "ha.d/resource.d/float", &script).expect("a script");
    }
    c.writer("db");
    NODES.iter().for_each(|node| c.start(node));
    c.all_active(&NODES);
    let leads_to = |node: &str| std::fs::read_to_string(&route).is_ok_and(|text| text.trim() == node);
    c.wait("hello has it", || leads_to("hello"));
    c.lab.cut("hello", "web").expect("cut");
    c.wait("web has taken it", || leads_to("web"));
    // Otherwise hello would take this for a one-way failure, and give way.
    c.wait("hello has lost its peer", || c.node_status("hello", "web") == "dead");
    c.lab.heal().expect("healed");
    c.wait("hello has it again", || leads_to("hello"));
    c.wait_writers("db", &["hello"]);
    assert_eq!(db_stops(&c), 1, "db follows it, and is restarted");
}

#[test]
fn an_interface_that_is_recreated_moves_nothing() {
    let setup = Setup {
        deadtime: "4",
        ..setup(&format!("IPaddr::{SIDE_VIP}/ db"))
    };
    let Some(c) = started("recreated", &setup, SIDE_LINK) else {
        return;
    };
    c.shell("hello", &format!("ip link del vlan7; sleep 1; {SIDE_LINK}"))
        .good("ip");
    c.wait("the address is back", || {
        c.shell("hello", "ip addr show vlan7").out.contains("10.88.0.5/24")
    });
    stays("db keeps running", LONG, || db_stops(&c) == 0);
    c.shell("hello", "ip link del vlan7").good("ip");
    c.wait_writers("db", &["web"]);
    c.shell("hello", SIDE_LINK).good("ip");
    c.wait("hello takes it back", || c.run("web", &["hb_standby"]).code == Some(0));
    c.wait_writers("db", &["hello"]);
}

#[test]
fn the_only_node_keeps_its_address_when_its_daemon_is_restarted_after_a_crash() {
    let setup = Setup {
        deadtime: "6",
        ..setup(&format!("{VIP} db"))
    };
    let Some(c) = started("crash-alone", &setup, "true") else {
        return;
    };
    c.lab.power_off("web").expect("off");
    c.change_ha_cf("initdead", "initdead 60\n#");
    c.lab.kill("hello").expect("killed");
    c.start("hello");
    let has_address = || c.shell("hello", "ip addr show eth0").out.contains(&VIP.to_string());
    stays("the address outlives its first lease", LONG * 2, has_address);
}
