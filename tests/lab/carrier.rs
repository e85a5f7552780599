//! Service interfaces that are down or have no carrier, and owners that are cut off, judged by the file that the
//! service writes.

use crate::cluster::{Cluster, Setup, VIP};
use crate::crm::stays;
use std::time::Duration;

const NODES: [&str; 2] = ["hello", "web"];
/// Longer than deadtime and the wait for a ready node together.
const LONG: Duration = Duration::from_secs(5);

/// Makes eth0 the only port of br0. Setting eth0 down then takes the carrier from br0.
pub const BRIDGE: &str = "a=$(ip -o -4 addr show eth0 | awk '{print $4}'); ip addr flush eth0; ip link add br0 type bridge; \
                      ip link set eth0 master br0; ip addr add $a brd + dev br0; ip link set br0 up";

/// `db` runs on hello. The heartbeats use br0, and eth1 too if `second_link` is set.
fn bridged(test: &str, second_link: bool, auto_failback: &'static str) -> Option<Cluster> {
    let setup = Setup {
        haresources: format!("hello {VIP} db\n"),
        media: if second_link {
            "bcast eth0 eth1\n"
        } else {
            "bcast eth0\n"
        }
        .to_owned(),
        ..Setup::failback(auto_failback)
    };
    let c = setup.make(test)?;
    c.change_ha_cf("bcast eth0", "bcast br0");
    for node in NODES {
        c.shell(node, BRIDGE).good("a bridge");
    }
    Some(running(c))
}

fn running(c: Cluster) -> Cluster {
    c.writer("db");
    NODES.iter().for_each(|node| c.start(node));
    c.all_active(&NODES);
    c.wait_writers("db", &["hello"]);
    c
}

fn set_eth0(c: &Cluster, node: &str, state: &str) {
    c.run(node, &["ip", "link", "set", "eth0", state]).good("ip");
}

#[test]
fn a_node_without_a_carrier_gets_the_group_neither_by_failback_nor_by_command() {
    let Some(c) = bridged("carrier-failback", true, "on") else {
        return;
    };
    c.stop("hello");
    set_eth0(&c, "hello", "down");
    c.start("hello");
    c.all_active(&NODES);
    c.stable(&NODES);
    let dry_run = c.run("web", &["hb_standby", "--dry-run"]);
    assert!(
        dry_run.out.contains("no other node is active and able"),
        "{dry_run:?}\n{}",
        c.lab.logs()
    );
    assert_eq!(c.run("web", &["hb_standby"]).code, Some(1));
    let takeover = c.run("hello", &["hb_takeover"]);
    assert!(takeover.err.contains("interface br0 has no carrier"), "{takeover:?}");
    c.wait_writers("db", &["web"]);
    assert_eq!(c.turns("db"), ["hello", "web"]);
    set_eth0(&c, "hello", "up");
    c.wait_writers("db", &["hello"]);
}

#[test]
fn an_owner_whose_interface_is_down_hands_over_unless_no_node_is_ready() {
    let setup = Setup {
        haresources: format!("hello db {VIP}\n"),
        media: "bcast eth0 eth1\n".into(),
        ..Setup::failback("off")
    };
    let Some(c) = setup.make("carrier-owner").map(running) else {
        return;
    };
    set_eth0(&c, "web", "down");
    set_eth0(&c, "hello", "down");
    stays("nothing moves", LONG, || c.turns("db") == ["hello"]);
    set_eth0(&c, "web", "up");
    c.wait_writers("db", &["web"]);
    assert_eq!(c.turns("db"), ["hello", "web"]);
    c.wait_owner(&c.watch(VIP), "web", 0);
}

#[test]
fn with_one_link_the_node_whose_cable_is_pulled_runs_nothing() {
    let Some(c) = bridged("carrier-single", false, "off") else {
        return;
    };
    set_eth0(&c, "web", "down");
    c.wait_log("web", "all service and heartbeat interfaces of this node are down");
    set_eth0(&c, "web", "up");
    c.all_active(&NODES);
    stays("the standby starts nothing", LONG / 2, || c.turns("db") == ["hello"]);
    set_eth0(&c, "hello", "down");
    c.wait_writers("db", &["web"]);
}

#[test]
fn an_empty_bridge_does_not_make_a_node_unready() {
    let Some(c) = Setup::default().make("carrier-empty") else {
        return;
    };
    let bridge = "ip link add virbr0 up type bridge && ip link add vm up master virbr0 type veth && ip link del vm";
    for node in NODES {
        c.shell(node, bridge).good("ip");
        c.lab
            .write(node, "ha.d/haresources", "hello 10.5.0.9/24/virbr0 db\n")
            .expect("written");
    }
    let c = running(c);
    c.run("hello", &["hb_standby"]).good("hb_standby");
    c.wait_writers("db", &["web"]);
}

#[test]
fn an_owner_that_is_cut_off_stops_its_service_and_takes_it_back_if_it_is_free() {
    let setup = Setup {
        haresources: format!("hello {VIP} db\n"),
        ping: vec!["10.77.0.250".parse().expect("an address")],
        more: "ping 10.77.0.250\n".into(),
        ..Setup::failback("off")
    };
    let Some(c) = setup.make("isolated-owner").map(running) else {
        return;
    };
    c.lab.cut_node("hello").expect("cut");
    c.wait_writers("db", &["web"]);
    c.lab.heal().expect("healed");
    c.all_active(&NODES);
    c.stable(&NODES);
    let turns = c.turns("db").len();
    c.lab.cut("*", "*").expect("cut");
    c.wait_writers("db", &[]);
    c.lab.heal().expect("healed");
    c.wait_writers("db", &["web"]);
    assert_eq!(c.turns("db").len(), turns);
}

#[test]
fn an_interface_that_only_the_start_sets_up_is_no_fault_but_a_deleted_one_is() {
    let Some(c) = Setup::haresources("hello 10.5.0.9/24/eth5 db\n").make("carrier-unused") else {
        return;
    };
    for node in NODES {
        c.shell(node, "ip address flush dev eth5 && ip link set eth5 down")
            .good("ip");
    }
    let c = running(c);
    c.stable(&NODES);
    c.run("hello", &["hb_standby"]).good("hb_standby");
    c.wait_writers("db", &["web"]);
    std::thread::sleep(Duration::from_secs(3));
    c.shell("hello", "ip link del eth5").good("ip");
    c.wait("hello is not ready", || {
        c.run("web", &["hb_standby", "--dry-run"]).out.contains("no other node")
    });
}

#[test]
fn a_core_that_was_backlogged_learns_that_the_carrier_is_gone() {
    let setup = Setup {
        nodes: vec!["hello"],
        deadtime: "30s",
        ..Setup::haresources(&format!("hello {VIP}\n"))
    };
    let Some(c) = setup.make("carrier-backlog") else {
        return;
    };
    c.change_ha_cf("bcast eth0", "bcast br0");
    c.shell("hello", BRIDGE).good("a bridge");
    c.start("hello");
    c.stable(&["hello"]);
    let signal = |signal: &str, title: &str| {
        let pid = c.processes("hello", title)[0].to_string();
        c.run("hello", &["kill", signal, &pid]).good("kill");
    };
    signal("-STOP", "core process");
    // The files of these reloads fill the socket to the core.
    for round in 1..=16 {
        let text = format!("hello {VIP}\n{}", format!("# comment {round:09}\n").repeat(4500));
        c.lab.write("hello", "ha.d/haresources", &text).expect("written");
        signal("-HUP", "master control process");
        c.wait("the reload is accepted", || {
            c.log("hello").matches("reload: the files have changed").count() == round
        });
    }
    set_eth0(&c, "hello", "down");
    // The kernel delays a change of carrier by up to a second.
    std::thread::sleep(Duration::from_secs(2));
    signal("-CONT", "core process");
    c.wait("the status reports the carrier", || {
        c.run("hello", &["cl_status", "status"]).out.contains("no carrier")
    });
}

#[test]
fn a_standby_whose_interface_is_down_holds_back_although_haresources_has_no_address() {
    let Some(c) = Setup::haresources("hello db\n").make("carrier-no-address") else {
        return;
    };
    let c = running(c);
    set_eth0(&c, "web", "down");
    c.wait("web misses hello", || c.node_status("web", "hello") == "dead");
    let refusal = c.run("web", &["hb_takeover", "--force"]);
    assert!(
        refusal.code == Some(1) && refusal.err.contains("are down or have no carrier"),
        "{refusal:?}"
    );
    stays("db runs only on hello", LONG, || c.turns("db") == ["hello"]);
}

/// The carrier of a direct cable is lost when the peer loses power.
#[test]
fn a_standby_with_another_working_interface_takes_over_although_haresources_has_no_address() {
    let setup = Setup {
        media: "bcast eth0 eth1\n".to_owned(),
        ..Setup::haresources("hello db\n")
    };
    let Some(c) = setup.make("carrier-direct-cable") else {
        return;
    };
    c.change_ha_cf("bcast eth0 eth1", "bcast eth0");
    c.shell("web", "ip addr flush eth1")
        .good("a link that only a script would configure");
    let c = running(c);
    set_eth0(&c, "web", "down");
    c.lab.power_off("hello").expect("off");
    c.wait_writers("db", &["web"]);
}
