//! A path that drops large packets without an ICMP error, as a tunnel with a small MTU does.

use crate::cluster::{Cluster, Setup};
use crate::crm::{Crm, TWO, stays};
use std::time::Duration;

/// The length includes the IP header.
pub fn drop_above(c: &Cluster, nodes: &[&str], length: u32) {
    let rules = format!(
        "nft 'add table netdev path; add chain netdev path in {{ type filter hook ingress device eth0 priority 0; }};
        add rule netdev path in meta length > {length} drop'"
    );
    nodes.iter().for_each(|node| drop(c.shell(node, &rules).good("nft")));
}

fn wait_diagnosis(c: &Cluster, node: &str) {
    let status = || c.run(node, &["cl_status", "status"]).out;
    c.wait("the status names the MTU", || status().contains("MTU"));
}

#[test]
fn crmd_survives_and_even_restarts_while_its_messages_are_lost() {
    let Some(crm) = Crm::started("large-crm", &TWO) else {
        return;
    };
    let c = &crm.c;
    crm.property("node1", "no-quorum-policy", "ignore");
    drop_above(c, &TWO, 900);
    let load = "seq 100 | sed 's/.*/primitive r& ocf:pacemaker:Dummy meta target-role=Stopped/' | crm configure";
    let _loading = c.spawn("node1", &["sh", "-c", load]);
    wait_diagnosis(c, "node1");
    c.wait_log("node1", "all clients are now paused");
    c.shell("node1", "kill -9 $(pgrep -x crmd)").good("kill");
    let answers = || c.run("node1", &["crm_node", "-n"]).code == Some(0);
    c.wait("the new crmd answers", answers);
    let pid = || c.shell("node1", "pgrep -x crmd").out;
    let first = pid();
    stays("crmd keeps answering", Duration::from_secs(12), || {
        answers() && pid() == first
    });
    TWO.iter()
        .for_each(|node| drop(c.shell(node, "nft delete table netdev path").good("nft")));
    crm.wait_partition(&TWO, true);
    assert!(!crm.logs().contains("did not answer"), "{}", crm.logs());
}

#[test]
fn with_haresources_the_status_names_the_cause_and_nothing_starts_twice() {
    let lines: String = (100..160).map(|n| format!("hello 10.77.0.{n}\n")).collect();
    let Some(c) = Setup::haresources(&lines).make("large-groups") else {
        return;
    };
    let count = |node| {
        c.shell(node, "ip -o -4 address | grep -c ' 10.77.0.1[0-5][0-9]/'")
            .out
            .trim()
            .to_owned()
    };
    ["hello", "web"].iter().for_each(|node| c.start(node));
    c.wait("the addresses are up", || count("hello") == "60");
    c.stop("web");
    drop_above(&c, &["hello", "web"], 900);
    c.start("web");
    wait_diagnosis(&c, "hello");
    assert_eq!([count("hello"), count("web")], ["60", "0"]);
}

#[test]
fn sixty_groups_move_in_datagrams_of_1200_bytes() {
    let lines: String = (100..160).map(|n| format!("hello 10.77.0.{n}\n")).collect();
    let Some(c) = Setup::haresources(&lines).make("large-move") else {
        return;
    };
    let nodes = ["hello", "web"];
    drop_above(&c, &nodes, 1228);
    nodes.iter().for_each(|node| c.start(node));
    c.stable(&nodes);
    c.run("hello", &["hb_standby"]).good("hb_standby");
    c.stable(&nodes);
    assert_eq!(c.owners("hello", "10.77.0.159"), ["web"]);
}

#[test]
fn the_crm_joins_and_moves_a_master_on_a_path_with_an_mtu_of_1280() {
    let Some(crm) = Crm::started("large-join", &TWO) else {
        return;
    };
    let c = &crm.c;
    drop_above(c, &TWO, 1280);
    crm.property("node1", "no-quorum-policy", "ignore");
    let text = "primitive db ocf:pacemaker:Stateful op monitor interval=5s role=Promoted\nms dbs db meta notify=true";
    c.shell("node1", &format!("echo '{text}' | crm -w configure load update -"))
        .good("crm");
    for (restarted, other) in [("node2", "node1"), ("node1", "node2")] {
        c.stop(restarted);
        c.start(restarted);
        crm.wait_runs("db", &TWO);
        c.shell(restarted, &format!("crm node standby {other}")).good("crm");
        let places = || c.shell(other, "crm_resource -W -r db").out;
        c.wait("the master has moved", || {
            places().contains(&format!("{restarted} Master"))
        });
        c.shell(restarted, &format!("crm -w node online {other}")).good("crm");
    }
}
