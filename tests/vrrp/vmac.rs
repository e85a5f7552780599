//! `use_vmac`, as seen by a client and by the administrator.

use crate::pair::{KINDS, Kind, NODES, Pair, Program};
use crate::wait::in_parallel;
use ha::lab::CLIENT;

const STATE: &str = "ip -br link; cd /proc/sys/net/ipv4/conf/eth0; cat arp_ignore arp_announce";

fn story(kind: Kind, address: &str, name: &str, mac: &str) {
    let Some(pair) = Pair::up(&format!("client-{}", kind.name), [Program::Ours; 2]) else {
        return;
    };
    let client = |script: &str| {
        let output = pair.lab.exec(CLIENT, &["sh", "-c", script]).expect("hb_lab runs");
        String::from_utf8_lossy(&output.stdout).into_owned()
    };
    let served_by = |node: usize| {
        pair.owner(node, address);
        pair.wait("the owner's kernel answers the client", || {
            client(&format!("hb_lab __ask {address} 80 2>&1")).contains("refused")
        });
        let known = client(&format!("ip neighbour show {address}"));
        assert!(known.contains(mac), "{known}");
        pair.wait("the other node's interface is not up", || {
            !pair.shell(1 - node, "ip link show up").contains(mac)
        });
    };
    client("ip address add 2001:db8::200/64 dev eth0");
    pair.shell(0, "echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter");
    let file = |node| kind.file(node, "version 3\nadvert_int 0.5");
    let mut first = pair.start(0, &file(0));
    served_by(0);
    let before = pair.shell(1, STATE);
    let mut second = pair.start(1, &file(1));
    pair.shell(0, &format!("ip link delete {name}"));
    served_by(0);
    pair.signal(0, "KILL");
    first.wait().expect("it ends");
    served_by(1);
    // The node finds its old interface, and the master receives an advert from its own MAC address.
    let _first = pair.start(0, &file(0));
    served_by(0);
    pair.signal(1, "TERM");
    second.wait().expect("it ends");
    assert_eq!(pair.shell(1, STATE), before);
    let log = pair.lab.log(NODES[1]);
    assert!(!log.contains("cannot"), "{log}");
}

#[test]
fn a_client_sees_one_mac_address_whichever_node_is_master() {
    let cases = [
        (KINDS[7], "10.77.0.100", "vrrp.51", "00:00:5e:00:01:33"),
        (KINDS[8], "2001:db8::100", "vrrp6.51", "00:00:5e:00:02:33"),
    ];
    in_parallel(cases, |(kind, address, interface, mac)| {
        story(kind, address, interface, mac)
    });
}

#[test]
fn another_interface_of_that_name_is_left_alone() {
    let Some(pair) = Pair::up("taken", [Program::Ours; 2]) else {
        return;
    };
    pair.shell(0, "ip link add link eth0 name taken type macvlan");
    let _first = pair.start(0, &KINDS[6].file(0, "use_vmac taken"));
    pair.wait("the status says why", || {
        pair.shell(0, "cl_status status")
            .contains("cannot create interface taken")
    });
    pair.shell(0, "ip link set taken name other");
    pair.owner(0, "10.77.0.100");
    pair.lab
        .write(NODES[0], "ha.d/keepalived.conf", &KINDS[6].file(0, ""))
        .expect("a file");
    pair.signal(0, "HUP");
    pair.wait("the address is on eth0", || {
        pair.shell(0, "ip address show dev eth0").contains("10.77.0.100/")
    });
    pair.wait("its own macvlan is deleted", || {
        !pair.shell(0, "ip link").contains("taken@")
    });
    let links = pair.shell(0, "ip link");
    assert!(links.contains("other@"), "{links}");
}

/// With this metric, which NetworkManager uses, the route through the macvlan is the preferred one.
#[test]
fn a_master_with_strict_reverse_path_filtering_yields_to_a_higher_priority() {
    let Some(pair) = Pair::up("rp-filter", [Program::Ours; 2]) else {
        return;
    };
    pair.shell(
        1,
        "ip address change 10.77.0.2/24 dev eth0 metric 100; echo 1 >/proc/sys/net/ipv4/conf/eth0/rp_filter",
    );
    let file = |node| KINDS[7].file(node, "version 3\nadvert_int 0.5");
    let mut lower = pair.start(1, &file(1));
    pair.owner(1, "10.77.0.100");
    let _higher = pair.start(0, &file(0));
    pair.owner(0, "10.77.0.100");
    pair.signal(1, "TERM");
    lower.wait().expect("it ends");
    assert_eq!(
        pair.shell(1, "cd /proc/sys/net/ipv4/conf/eth0; cat rp_filter accept_local"),
        "1\n0\n"
    );
}

/// The example in RFC 9568, section 4.1: the virtual IP is the first node's own address.
#[test]
fn a_backup_yields_to_the_returning_address_owner() {
    let run = |kind: Kind| {
        let Some(pair) = Pair::up(&format!("owner-{}", kind.name), [Program::Ours; 2]) else {
            return;
        };
        let file = |node, more| {
            kind.file(node, &format!("version 3\nadvert_int 0.5\n{more}"))
                .replace("0.100/", "0.1/")
        };
        let _backup = pair.start(1, &file(1, ""));
        pair.wait("the backup has taken over", || pair.has(1, "10.77.0.1"));
        let _owner = pair.start(0, &file(0, "priority 255"));
        pair.owner(0, "10.77.0.1");
    };
    in_parallel([KINDS[2], KINDS[7]], run);
}
