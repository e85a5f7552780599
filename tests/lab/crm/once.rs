//! A single-instance resource never runs twice, despite failures, departing nodes, bans and alternative node names. The
//! agents come from resource-agents and Pacemaker.

use crate::cluster::VIP;
use crate::crm::{Crm, TWO, stays};
use ha::lab::Watcher;
use std::path::PathBuf;
use std::time::Duration;

/// Feeds lines to the crm shell on a node.
fn typed(crm: &Crm, node: &str, lines: &str) -> String {
    crm.c.shell(node, &format!("crm <<'END'\n{lines}\nEND\n")).good(lines)
}

fn file(crm: &Crm, node: &str, name: &str) -> PathBuf {
    crm.c.lab.files(node).run().join(name)
}

/// The nodes on which a `Dummy` resource is running, according to its state file.
fn places(crm: &Crm, rsc: &str) -> Vec<&'static str> {
    let there = |n: &&str| file(crm, n, &format!("Dummy-{rsc}.state")).exists();
    crm.nodes.iter().copied().filter(there).collect()
}

#[test]
fn a_demote_that_fails_with_on_fail_block_leaves_one_master() {
    let Some(crm) = Crm::started("crm-once-demote", &TWO) else {
        return;
    };
    // Pacemaker's agent, patched so that its demote can be made to fail.
    const AGENT: &str = "/usr/lib/ocf/resource.d/pacemaker/Stateful";
    for node in TWO {
        crm.c
            .shell(
                node,
                &format!(
                    "sed 's/^stateful_demote() {{/&\\n    [ -e \\/run\\/stuck ] \\&\\& return 1/' {AGENT} >/run/Stateful && \
                     grep -q stuck /run/Stateful && chmod 755 /run/Stateful && mount --bind /run/Stateful {AGENT}"
                ),
            )
            .good("another agent in its place");
    }
    typed(
        &crm,
        "node1",
        "configure\nprimitive st ocf:pacemaker:Stateful op monitor interval=1s role=Master op monitor interval=2s role=Slave \
         op demote interval=0 timeout=20s on-fail=block\nms ms_st st meta master-max=1\n\
         location home ms_st rule $role=Master 50: #uname eq node1\ncommit",
    );
    let masters = || -> Vec<&str> {
        let state = |n: &&str| std::fs::read_to_string(file(&crm, n, "Stateful-st.state")).unwrap_or_default();
        TWO.into_iter().filter(|n| state(n).trim() == "Promoted").collect()
    };
    crm.c.wait("node1 is master", || masters() == ["node1"]);
    crm.wait_idle("node1");
    crm.c.shell("node1", "touch /run/stuck").good("touch");
    typed(
        &crm,
        "node2",
        "configure\ndelete home\nlocation away ms_st rule $role=Master inf: #uname eq node2\ncommit",
    );
    crm.c.wait("the demote has failed", || {
        let shown = crm.c.run("node2", &["crm", "status"]).out;
        shown.contains("st_demote_0") || shown.contains("st:0_demote_0")
    });
    stays(
        "the one that is left is the only master",
        Duration::from_secs(5),
        || masters() == ["node1"],
    );
    crm.wait_idle("node2");
    // Once the problem is fixed, the other node is promoted.
    crm.c.shell("node1", "rm /run/stuck").good("rm");
    crm.c
        .run("node1", &["crm", "resource", "cleanup", "ms_st"])
        .good("cleanup");
    crm.c.wait("node2 is master", || {
        let now = masters();
        assert!(now.len() < 2, "{now:?}");
        now == ["node2"]
    });
}

#[test]
fn a_group_after_a_clone_stays_up_while_the_other_node_goes_and_comes() {
    let Some(crm) = Crm::started("crm-once-clone", &TWO) else {
        return;
    };
    typed(
        &crm,
        "node1",
        "configure\nproperty no-quorum-policy=ignore\nprimitive base ocf:pacemaker:Dummy op monitor interval=1s\n\
         primitive a ocf:pacemaker:Dummy op monitor interval=1s\nprimitive b ocf:pacemaker:Dummy op monitor interval=1s\ngroup g a b\nclone everywhere base\n\
         colocation with inf: g everywhere\norder after inf: everywhere g\nlocation home g 100: node1\ncommit",
    );
    crm.c.wait("all runs", || {
        places(&crm, "b") == ["node1"] && places(&crm, "base") == TWO
    });
    crm.wait_idle("node1");
    // Each start recreates the file.
    let started = |rsc: &str| {
        let file = file(&crm, "node1", &format!("Dummy-{rsc}.state"));
        std::fs::metadata(file).and_then(|m| m.created().or(m.modified())).ok()
    };
    let before = (started("a"), started("b"));
    assert!(before.0.is_some() && before.1.is_some());
    for how in ["stop", "standby", "power"] {
        match how {
            "stop" => crm.c.stop("node2"),
            "standby" => drop(crm.c.run("node1", &["crm", "node", "standby", "node2"]).good("standby")),
            _ => crm.c.lab.power_off("node2").expect("off"),
        }
        crm.c.wait("node2 has gone", || {
            crm.runs("node1", "base") == ["node1"] && (started("a"), started("b")) == before
        });
        crm.wait_idle("node1");
        match how {
            "standby" => drop(crm.c.run("node1", &["crm", "node", "online", "node2"]).good("online")),
            _ => crm.c.start("node2"),
        }
        crm.c.wait("node2 is back", || places(&crm, "base") == TWO);
        crm.wait_partition(&TWO, true);
        crm.wait_idle("node1");
        assert_eq!((started("a"), started("b")), before, "{how}: {}", crm.logs());
    }
}

#[test]
fn anticolocated_resources_never_share_a_node_while_nodes_leave_and_join() {
    let Some(crm) = Crm::started("crm-once-apart", &TWO) else {
        return;
    };
    typed(
        &crm,
        "node1",
        "configure\nproperty no-quorum-policy=ignore\nprimitive a ocf:pacemaker:Dummy op monitor interval=1s\n\
         primitive b ocf:pacemaker:Dummy op monitor interval=1s\ncolocation apart -inf: a b\ncommit",
    );
    let together = || {
        TWO.iter()
            .any(|n| places(&crm, "a").contains(n) && places(&crm, "b").contains(n))
    };
    let apart = |what: &str, running: usize| {
        crm.c.wait(what, || {
            assert!(!together(), "{what}: {}", crm.logs());
            places(&crm, "a").len() + places(&crm, "b").len() == running
        });
        stays(what, Duration::from_millis(1500), || !together());
    };
    apart("each has a node", 2);
    for node in TWO {
        crm.wait_idle("node1");
        crm.c.run("node1", &["crm", "node", "standby", node]).good("standby");
        apart("one node is left", 1);
        crm.c.run("node1", &["crm", "node", "online", node]).good("online");
        apart("each has a node again", 2);
    }
    crm.wait_idle("node1");
    crm.c.stop("node2");
    apart("node2 has stopped", 1);
    crm.c.start("node2");
    apart("each has a node at the end", 2);
}

#[test]
fn a_resource_without_its_ticket_does_not_run() {
    let Some(crm) = Crm::started("crm-once-ticket", &TWO) else {
        return;
    };
    typed(
        &crm,
        "node1",
        "configure\nprimitive a ocf:pacemaker:Dummy op monitor interval=1s\nprimitive free ocf:pacemaker:Dummy op monitor interval=1s\n\
         rsc_ticket right site: a loss-policy=stop\ncommit",
    );
    let ticket = |node: &str, words: &str| crm.c.shell(node, &format!("crm_ticket -t site {words}"));
    crm.c.wait("what needs none runs", || places(&crm, "free").len() == 1);
    crm.wait_idle("node1");
    stays("no ticket was ever granted", Duration::from_secs(2), || {
        places(&crm, "a").is_empty()
    });
    assert_eq!(ticket("node1", "-g").code, Some(4), "it is asked for with --force only");
    for (node, words, runs) in [
        ("node1", "-g --force", true),
        ("node2", "-s", false),
        ("node2", "-a", true),
        ("node1", "-r --force", false),
    ] {
        ticket(node, words).good(words);
        crm.c.wait(words, || places(&crm, "a").len() == usize::from(runs));
        crm.wait_idle("node1");
        stays(words, Duration::from_secs(1), || {
            places(&crm, "a").len() == usize::from(runs)
        });
    }
    // The ticket remains revoked when the DC changes and when a node leaves and rejoins.
    for node in TWO {
        crm.c.stop(node);
        crm.c.start(node);
        crm.wait_partition(&TWO, true);
        crm.wait_idle("node1");
        assert_eq!(places(&crm, "a"), [""; 0], "{node}");
    }
    ticket("node2", "-g --force").good("grant");
    crm.c.wait("it runs again", || places(&crm, "a").len() == 1);
}

/// A configuration as Pacemaker's shell saves it, with numeric IDs and with names as `uname -n` prints them.
const FROM_PACEMAKER: &str = "node 1: DB01 attributes rack=7
node 2: DB02
primitive vip IPaddr2 params ip=10.77.0.100 cidr_netmask=24 nic=eth0 op monitor interval=10s
location home vip 100: DB01
property cib-bootstrap-options: have-watchdog=false dc-version=2.1.5-a3f44794f94 cluster-infrastructure=corosync \
cluster-name=db stonith-enabled=false no-quorum-policy=ignore
rsc_defaults rsc-options: resource-stickiness=0
";

#[test]
fn machines_with_capitals_in_their_names_have_one_owner_through_standby_deletion_and_reinstallation() {
    const NODES: [&str; 2] = ["DB01", "DB02"];
    let Some(crm) = Crm::make("crm-once-capitals", &NODES) else {
        return;
    };
    for node in NODES {
        crm.c.start(node);
    }
    let online = |on: &str| {
        let shown = crm.c.run(on, &["crm", "status"]).out.to_ascii_lowercase();
        shown.contains("online: [ db01 db02 ]")
    };
    crm.c.wait("both are online", || NODES.iter().all(|n| online(n)));
    crm.c.wait("the DC has written its version", || {
        crm.c.run("DB01", &["cibadmin", "-Q"]).out.contains("dc-version")
    });
    let saved = file(&crm, "DB01", "saved");
    std::fs::write(&saved, FROM_PACEMAKER).expect("written");
    crm.c
        .shell("DB01", "crm configure load update /run/saved")
        .good("the file of Pacemaker's");
    let watcher = crm.c.watch(VIP);
    let begun = Watcher::now();
    let wait_on = |node: &str| crm.c.wait_owner(&watcher, node, Watcher::now());
    let run = |on: &str, line: &str| crm.c.shell(on, line);
    wait_on("DB01");
    let nodes = || {
        let shown = run("DB02", "crm configure show").good("show");
        shown.lines().filter(|l| l.starts_with("node ")).count()
    };
    assert_eq!(nodes(), 2, "a name in capitals is no other node");
    // Standby, by either name.
    for name in ["DB01", "db01"] {
        run("DB02", &format!("crm node standby {name}")).good("standby");
        wait_on("DB02");
        run("DB01", &format!("crm node online {name}")).good("online");
        wait_on("DB01");
    }
    // A live node cannot be deleted. A node that has left can be deleted, and can rejoin.
    for line in [
        "crm node delete DB01",
        "crm -F node delete db01",
        "crm_node -R DB01 --force",
    ] {
        assert_ne!(run("DB02", line).code, Some(0), "{line}");
    }
    crm.c.stop("DB02");
    crm.c.wait("DB02 is offline", || {
        run("DB01", "crm status")
            .out
            .to_ascii_lowercase()
            .contains("offline: [ db02 ]")
    });
    run("DB01", "crm node delete DB02").good("DB02 is deleted");
    assert_eq!(run("DB01", "crm configure show").out.matches("DB02").count(), 0);
    let reinstall = |node: &str| {
        let state = crm.c.lab.files(node).state();
        for name in ["hb_uuid", "hb_generation", "hostcache", "delhostcache", "hb_peers"] {
            let _ = std::fs::remove_file(state.join(name));
        }
        std::fs::remove_dir_all(state.join("crm")).expect("its CIB");
    };
    reinstall("DB02");
    crm.c.start("DB02");
    crm.c.wait("DB02 is back", || online("DB01") && online("DB02"));
    wait_on("DB01");
    // The other node gets a new disk and keeps its entry in the configuration.
    crm.c.stop("DB01");
    wait_on("DB02");
    reinstall("DB01");
    crm.c.start("DB01");
    crm.c.wait("DB01 is back", || online("DB01") && online("DB02"));
    wait_on("DB01");
    assert_eq!(nodes(), 2);
    let shown = run("DB01", "crm configure show DB01").good("show");
    assert!(shown.contains("rack=7"), "what was set of it stays: {shown}");
    watcher.settle();
    assert!(
        watcher.doubles(begun).is_empty(),
        "{:?}\n{}",
        watcher.doubles(begun),
        crm.logs()
    );
    println!("one owner at all times; longest gap {:?}", watcher.longest_gap(begun));
}
