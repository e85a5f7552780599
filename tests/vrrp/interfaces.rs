//! Faults of a master's interface: it is unplugged, set down, flushed, renamed or recreated.

use crate::pair::{KINDS, Kind, Pair, Program};
use crate::wait::in_parallel;

/// Creates the instance's interface. Unlike a physical one, it can be deleted.
fn make(node: usize) -> String {
    format!(
        "ip link add lan link eth0 up arp on type macvlan mode bridge && {}",
        addresses(node)
    )
}

fn addresses(node: usize) -> String {
    let own = node + 1;
    format!("ip address add 10.77.0.{own}/24 dev lan && ip address replace fe80::{own}/64 dev lan nodad")
}

/// A flush can fail if the program removes one of the addresses at the same moment.
const FLUSH: &str = "{ ip address flush dev lan || ip address flush dev lan; }";

fn faults_and_repairs(kind: Kind) {
    let Some(pair) = Pair::up(&format!("interfaces-{}", kind.name), [Program::Ours; 2]) else {
        return;
    };
    let run = |node, script: &str| {
        assert_eq!(
            pair.shell(node, &format!("{script} && echo done")),
            "done\n",
            "{script}"
        )
    };
    let _programs = [0, 1].map(|node| {
        // The parent interface must not answer for the addresses of this one.
        run(
            node,
            &format!(
                "ip address flush dev eth0 && ip link set eth0 arp off && {}",
                make(node)
            ),
        );
        pair.start(node, &kind.file(node, "").replace("interface eth0", "interface lan"))
    });
    let address = kind.address();
    pair.owner(0, address);
    #[rustfmt::skip]
    let table = [
        ("ip link set eth0 down",                      "ip link set eth0 up".to_owned()),
        ("ip link set lan down",                       "ip link set lan up".to_owned()),
        ("ip link set lan down name other",            "ip link set other name lan && ip link set lan up".to_owned()),
        (FLUSH,                                        addresses(0)),
        ("ip link delete lan",                         make(0)),
    ];
    for (fault, repair) in table {
        for (script, owner) in [(fault, 1), (&repair, 0)] {
            println!("{}: {script}", kind.name);
            run(0, script);
            pair.owner(owner, address);
        }
    }
}

#[test]
fn the_address_leaves_an_interface_that_fails_and_returns_when_it_is_repaired() {
    // Authentication is irrelevant here.
    let kinds = KINDS
        .into_iter()
        .filter(|k| ["v3", "v6", "quarter", "vmac"].contains(&k.name));
    in_parallel(kinds, faults_and_repairs);
}

#[test]
fn clients_hear_of_a_new_hardware_address() {
    const NEW: &str = "02:77:00:00:00:99";
    let Some(pair) = Pair::up("new-mac", [Program::Ours; 2]) else {
        return;
    };
    let _program = pair.start(0, &KINDS[0].file(0, "garp_master_delay 0"));
    pair.owner(0, "10.77.0.100");
    // With this neighbour entry, the other node does not resolve the address again by itself.
    pair.shell(
        1,
        "ip neigh replace 10.77.0.100 dev eth0 lladdr 02:77:00:00:00:01 nud stale",
    );
    pair.shell(0, &format!("ip link set eth0 address {NEW}"));
    pair.wait("the other node knows it", || {
        pair.shell(1, "ip neigh show 10.77.0.100").contains(NEW)
    });
}

/// keepalived 2.2.7 behaves the same. The configuration refers to one interface by its alternative name.
#[test]
fn a_master_gives_way_while_the_interface_of_an_address_or_a_route_is_down() {
    let Some(pair) = Pair::up("devices", [Program::Ours; 2]) else {
        return;
    };
    let more = "virtual_ipaddress_excluded {\n10.5.0.9/24 dev other\n10.7.0.9/24 dev eth7 no_track\n}\n\
                virtual_routes {\n10.9.0.0/24 dev eth6\n10.10.0.0/24 dev eth7 no_track\n}\n\
                version 3\nadvert_int 0.25";
    let _programs = [0, 1].map(|node| {
        let cables = "for n in 5 6 7; do ip link add eth$n up type veth peer name plug$n; done";
        pair.shell(node, &format!("{cables}; ip link set plug5 up; ip link set plug6 up"));
        pair.shell(node, "ip link property add dev eth5 altname other");
        pair.start(node, &KINDS[0].file(node, more))
    });
    pair.owner(0, "10.5.0.9");
    for end in ["plug5", "eth5", "plug6"] {
        for (state, owner) in [("down", 1), ("up", 0)] {
            pair.shell(0, &format!("ip link set {end} {state}"));
            pair.owner(owner, "10.5.0.9");
        }
    }
}

#[test]
fn an_interface_that_the_administrator_has_set_down_stays_down() {
    let Some(pair) = Pair::up("stays-down", [Program::Ours; 2]) else {
        return;
    };
    // The kernel removes an IPv6 address when its interface goes down.
    let fixed = "static_ipaddress {\n2001:db8::1/64 dev eth0\n}\n";
    let _program = pair.start(0, &format!("{fixed}{}", KINDS[0].file(0, "")));
    pair.owner(0, "10.77.0.100");
    pair.shell(0, "ip link set eth0 down");
    pair.wait("its own address is set again", || pair.has(0, "2001:db8::1"));
    pair.wait("the service address is gone", || !pair.has(0, "10.77.0.100"));
    assert_eq!(pair.shell(0, "ip link show dev eth0 up"), "");
}
