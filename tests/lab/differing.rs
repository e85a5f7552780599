//! The two nodes have different haresources files.

use crate::cluster::{Setup, VIP};
use ha::lab::Watcher;

#[test]
fn s2_14_differing_haresources_are_named_on_both_nodes() {
    let Some(c) = Setup::haresources("hello 10.77.0.100\nhello first\n").make("s2-14") else {
        return;
    };
    c.recorder("first");
    c.recorder("second");
    c.lab
        .write(
            "web",
            "ha.d/haresources",
            "hello 10.77.0.100\n# a comment does not count\nhello second\n",
        )
        .expect("written");
    for node in ["hello", "web"] {
        c.start(node);
    }
    c.all_active(&["hello", "web"]);
    // Each node reports the line of its own file that the other node lacks.
    for (node, other, line, text) in [("hello", "web", 2, "first"), ("web", "hello", 3, "second")] {
        c.wait_log(node, &format!("haresources: differs from the copy on node {other}"));
        let named = format!("haresources:{line}: node {other} does not have \"hello {text}\"");
        c.wait_log(node, &named);
        let screen = c.run(node, &["cl_status", "status"]).good("cl_status");
        assert!(screen.contains(&format!("- {named}")), "{screen}");
        let status = c.status(node);
        let peers = status.get("nodes").items();
        let peer = peers
            .iter()
            .find(|n| n.get("name").text() == other)
            .expect("it is there");
        let told: Vec<&str> = peer
            .get("haresources_differ")
            .items()
            .iter()
            .map(|d| d.text())
            .collect();
        assert_eq!(told.len(), 1, "{told:?}");
        assert!(!screen.contains("10.77.0.100\" does"), "{screen}");
    }
    // The difference is logged once, not on every heartbeat.
    let times = |node: &str| c.log(node).matches("haresources: differs from").count();
    assert_eq!((times("hello"), times("web")), (1, 1));
    // The file of the first node in ha.cf is in force.
    c.wait("the common group runs on hello", || {
        c.owners("web", "10.77.0.100") == ["hello"]
    });
    c.wait("hello runs its own", || c.calls("hello") == ["first start"]);
    let standby = c.run("hello", &["hb_standby"]);
    assert!(
        standby.code == Some(1) && standby.err.contains("different haresources"),
        "{standby:?}"
    );
    c.lab
        .write("web", "ha.d/haresources", "hello 10.77.0.100\nhello first\n")
        .expect("written");
    for node in ["hello", "web"] {
        c.wait("the warning disappears", || {
            !c.run(node, &["cl_status", "status"]).out.contains("- haresources:")
        });
    }
    c.stable(&["hello", "web"]);
    assert_eq!(c.calls("hello"), ["first start"]);
}

#[test]
fn s2_14_extra_lines_are_reported_on_the_node_that_lacks_them() {
    let Some(c) = Setup::haresources("hello 10.77.0.100\n").make("s2-14-more") else {
        return;
    };
    c.recorder("more");
    c.lab
        .write("web", "ha.d/haresources", "hello 10.77.0.100\nweb more\n")
        .expect("written");
    for node in ["hello", "web"] {
        c.start(node);
    }
    c.wait_log("hello", "haresources: node web has 1 more line than this node");
    c.wait_log("web", "haresources:2: node hello does not have \"web more\"");
}

#[test]
fn lines_of_different_nodes_may_be_in_another_order() {
    let Some(c) = Setup::haresources("hello first\nhello second\nweb third\n").make("other-order") else {
        return;
    };
    ["first", "second", "third"].iter().for_each(|name| c.recorder(name));
    let write = |text| c.lab.write("web", "ha.d/haresources", text).expect("written");
    write("web third\nhello first\nhello second\n");
    ["hello", "web"].iter().for_each(|node| c.start(node));
    c.wait("all lines run", || c.calls("hello").len() + c.calls("web").len() == 3);
    c.stable(&["hello", "web"]);
    let complains = |node| {
        c.run(node, &["cl_status", "status"])
            .out
            .contains("in a different order")
    };
    assert!(!complains("hello") && !complains("web"));
    write("web third\nhello second\nhello first\n");
    c.stop("web");
    c.start("web");
    c.wait("the order within a family counts", || {
        complains("hello") && complains("web")
    });
}

#[test]
fn an_address_moves_and_fails_back_although_its_interface_has_two_names() {
    let Some(c) = Setup::haresources(&format!("hello {VIP}/24/eth0 www\n")).make("two-interfaces") else {
        return;
    };
    c.writer("www");
    for node in ["hello", "web"] {
        c.lab
            .write(node, "ha.d/monitors", &format!("{VIP}/24/eth0 status\n"))
            .expect("written");
    }
    let rename =
        "ip link set eth0 down && ip link set eth0 name em1 up && sed -i s/eth0/em1/ $HA_DIR/ha.cf $HA_DIR/haresources";
    c.shell("web", rename).good("the other name");
    c.run("web", &[&c.program("heartbeat"), "-t"]).good("the same monitors");
    let watcher = c.watch(VIP);
    let expect = |node, turns: usize| {
        c.wait_writers("www", &[node]);
        c.wait_owner(&watcher, node, Watcher::now());
        c.stable(&[node]);
        assert_eq!(c.turns("www").len(), turns);
    };
    ["hello", "web"].iter().for_each(|node| c.start(node));
    expect("hello", 1);
    c.run("hello", &["hb_standby"]).good("hb_standby");
    expect("web", 2);
    let screen = c.run("hello", &["cl_status", "status"]).out;
    assert!(
        !screen.contains("haresources") && !screen.contains("NOT RUNNING"),
        "{screen}"
    );
    c.run("hello", &["hb_maintenance", "pause", "www"]).good("the pause");
    c.wait("the owner knows of the pause", || {
        c.run("web", &["cl_status", "status"]).out.contains("(paused)")
    });
    c.run("web", &["hb_maintenance", "resume", "www"]).good("the resume");
    c.stop("hello");
    c.start("hello");
    expect("hello", 3);
}
