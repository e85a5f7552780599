//! Edits of haresources in a running cluster, judged by the files that the services write.

use crate::cluster::{Cluster, Setup};
use std::net::Ipv4Addr;

const NODES: [&str; 2] = ["hello", "web"];

fn started(test: &str, haresources: &str) -> Option<Cluster> {
    let setup = Setup {
        haresources: haresources.to_owned(),
        ..Setup::failback("off")
    };
    let c = setup.make(test)?;
    c.writer("www");
    c.writer("db");
    for node in NODES {
        c.start(node);
    }
    c.all_active(&NODES);
    c.stable(&NODES);
    Some(c)
}

/// Edits and reloads the nodes in this order, and leaves the first one time to act too early.
fn edit(c: &Cluster, order: [&str; 2], haresources: &str) {
    let reloads = || NODES.map(|node| c.log(node).matches("the new configuration is in effect").count());
    let before = reloads();
    for node in order {
        c.lab.write(node, "ha.d/haresources", haresources).expect("written");
        c.reload(node).good("reload");
    }
    c.wait("the file is in force", || {
        reloads().iter().zip(before).all(|(now, before)| *now > before)
    });
    c.stable(&NODES);
}

/// Waits until the service has one writer, and checks that it has changed nodes at most once, so never had two.
#[track_caller]
fn runs_once(c: &Cluster, service: &str, key: &str, turns_before: usize) {
    let owners = c.owners("hello", key);
    c.wait_writers(service, &[&owners[0]]);
    assert!(c.turns(service).len() <= turns_before + 1, "{:?}", c.turns(service));
}

fn both_orders(test: impl Fn([&'static str; 2]) + Sync) {
    crate::wait::in_parallel([["hello", "web"], ["web", "hello"]], test);
}

#[test]
fn a_service_survives_a_change_of_its_address() {
    both_orders(|order| {
        let Some(c) = started(&format!("edit-ip-{}", order[0]), "hello 10.77.0.100 www\n") else {
            return;
        };
        edit(&c, order, "hello 10.77.0.101 www\n");
        c.wait_writers("www", &["hello"]);
        assert_eq!(c.turns("www"), ["hello"]);
        c.wait_owner(&c.watch(Ipv4Addr::new(10, 77, 0, 101)), "hello", 0);
        assert!(!c.shell("hello", "ip -4 addr").out.contains("10.77.0.100"));
    });
}

#[test]
fn a_moved_group_does_not_run_twice_when_its_address_changes() {
    both_orders(|order| {
        let Some(c) = started(&format!("edit-moved-{}", order[0]), "hello 10.77.0.100 www db\n") else {
            return;
        };
        c.wait_writers("db", &["hello"]);
        c.run("hello", &["hb_standby"]).good("hb_standby");
        c.wait_writers("db", &["web"]);
        edit(&c, order, "hello 10.77.0.101 www db\n");
        runs_once(&c, "db", "10.77.0.101", 2);
        runs_once(&c, "www", "10.77.0.101", 2);
    });
}

#[test]
fn a_line_is_split_and_joined_without_running_a_service_twice() {
    both_orders(|order| {
        let whole = "hello 10.77.0.100 www db\n";
        let Some(c) = started(&format!("edit-split-{}", order[0]), whole) else {
            return;
        };
        c.wait_writers("db", &["hello"]);
        edit(&c, order, "hello 10.77.0.100 www\nweb 10.77.0.101 db\n");
        runs_once(&c, "db", "10.77.0.101", 1);
        let turns = c.turns("db").len();
        edit(&c, order, whole);
        runs_once(&c, "db", "10.77.0.100", turns);
        assert_eq!(c.turns("www"), ["hello"]);
        assert!(!c.log("hello").contains("resource www stop"), "{}", c.log("hello"));
    });
}

#[test]
fn an_added_service_moves_with_its_group() {
    let Some(c) = started("edit-add", "hello 10.77.0.100 www\n") else {
        return;
    };
    c.shell("hello", "$HA_DIR/resource.d/db start").good("a manual start");
    edit(&c, NODES, "hello 10.77.0.100 www db\n");
    c.run("hello", &["hb_standby"]).good("hb_standby");
    c.wait_writers("db", &["web"]);
    assert_eq!(c.turns("db"), ["hello", "web"]);
}

#[test]
fn an_added_service_that_cannot_start_is_reported_and_stops_nothing() {
    let Some(c) = started("edit-bad", "hello 10.77.0.100 www\n") else {
        return;
    };
    c.recorder_in("ha.d/resource.d", "broken", "[ $verb != start ] || exit 1");
    for node in NODES {
        let line = "hello 10.77.0.100 www broken db\n";
        c.lab.write(node, "ha.d/haresources", line).expect("written");
    }
    assert_eq!(c.reload("hello").code, Some(1));
    c.wait("the status names the resource", || {
        let status = c.run("hello", &["cl_status", "status"]).out;
        status.contains("its new line is not fully applied: start of broken failed")
    });
    c.wait_writers("www", &["hello"]);
    assert_eq!((c.turns("www").len(), c.turns("db").len()), (1, 0));
    edit(&c, NODES, "hello 10.77.0.100 www db\n");
    c.wait_writers("db", &["hello"]);
}

#[test]
fn a_service_of_two_groups_runs_while_either_is_on_the_node() {
    let Some(c) = started("edit-shared", "hello 10.77.0.100 www\nweb 10.77.0.101 www\n") else {
        return;
    };
    c.run("web", &["hb_standby"]).good("hb_standby");
    c.wait_writers("www", &["hello"]);
    c.run("hello", &["hb_standby", "foreign"]).good("hb_standby");
    c.stable(&NODES);
    c.wait_writers("www", &["hello", "web"]);
    c.stop("hello");
    c.wait_writers("www", &["web"]);
}

#[test]
fn a_service_survives_a_change_of_its_ipv6_address() {
    let Some(c) = started("edit-ipv6", "hello IPv6addr::2001:db8:0:0:0:0:0:50/64/eth0 www\n") else {
        return;
    };
    edit(
        &c,
        ["web", "hello"],
        "hello IPv6addr::2001:db8:0:0:0:0:0:60/64/eth0 www\n",
    );
    c.wait_writers("www", &["hello"]);
    let addresses = c.shell("hello", "ip -6 addr").out;
    assert!(
        addresses.contains("2001:db8::60/") && !addresses.contains("2001:db8::50/"),
        "{addresses}"
    );
}

#[test]
fn an_edit_is_reported_until_it_is_reloaded_and_the_reload_says_what_it_does() {
    let Some(c) = started("edit-report", "hello 10.77.0.100 www\n") else {
        return;
    };
    let warns = |node| {
        c.run(node, &["cl_status", "status"])
            .out
            .contains("haresources has been edited but not reloaded")
    };
    let edit = |node| {
        c.lab
            .write(node, "ha.d/haresources", "hello 10.77.0.100 www db\n")
            .expect("written");
        c.wait("the status warns", || warns(node));
    };
    edit("hello");
    let check = c.run("hello", &[&c.program("heartbeat"), "-t"]).good("heartbeat -t");
    assert!(
        check.contains("a reload would:\n  start db in group 10.77.0.100\nheartbeat: configuration OK"),
        "{check}"
    );
    let standby = c.run("hello", &["hb_standby"]);
    assert!(standby.err.contains("edited but not reloaded"), "{standby:?}");
    edit("web");
    let reload = c.reload("web").good("reload");
    assert!(reload.contains("  start db in group 10.77.0.100\n"), "{reload}");
    c.wait_writers("db", &["web"]);
    c.wait("the warnings end", || !NODES.into_iter().any(warns));
}

#[test]
fn a_reload_names_the_node_that_lacks_the_file_and_waits_for_it() {
    let Some(c) = started("edit-wait", "hello 10.77.0.100 www\n") else {
        return;
    };
    let write = |node| {
        c.lab
            .write(node, "ha.d/haresources", "hello 10.77.0.100 db\n")
            .expect("written")
    };
    write("hello");
    let reload = c.reload("hello").good("reload");
    assert!(reload.contains("the new haresources is not on web"), "{reload}");
    let is_named = |node| {
        c.run(node, &["cl_status", "status"])
            .out
            .contains("waiting for node web")
    };
    c.wait("both nodes name it", || NODES.into_iter().all(is_named));
    c.run("hello", &["hb_standby"]).good("hb_standby");
    c.wait_writers("www", &["web"]);
    assert!(c.turns("db").is_empty());
    write("web");
    c.wait_writers("db", &["web"]);
    c.wait_writers("www", &[]);
    c.wait("the warnings end", || !NODES.into_iter().any(is_named));
    c.run("web", &["hb_standby"]).good("hb_standby");
    c.wait_writers("db", &["hello"]);
}

/// Starts `db` manually on a node, and adds it to both files without a reload.
fn with_forgotten_reload(test: &str, old: &str, new: &str, node: &str) -> Option<Cluster> {
    let c = started(test, old)?;
    c.shell(node, "$HA_DIR/resource.d/db start").good("a manual start");
    for node in NODES {
        c.lab.write(node, "ha.d/haresources", new).expect("written");
        c.wait("the edit is noticed", || {
            c.run(node, &["cl_status", "status"])
                .out
                .contains("edited but not reloaded")
        });
    }
    c.wait_writers("db", &[node]);
    Some(c)
}

#[test]
fn a_service_that_is_added_to_a_lone_address_moves_without_a_reload() {
    let Some(c) = with_forgotten_reload("edit-first", "hello 10.77.0.100\n", "hello 10.77.0.100 db\n", "hello") else {
        return;
    };
    c.stop("hello");
    c.wait_writers("db", &["web"]);
    assert_eq!(c.turns("db"), ["hello", "web"]);
}

#[test]
fn the_first_line_of_a_node_is_taken_over_without_a_reload() {
    let old = "hello 10.77.0.100 www\n";
    let Some(c) = with_forgotten_reload("edit-line", old, &format!("{old}web 10.77.0.101 db\n"), "web") else {
        return;
    };
    let standby = c.run("web", &["hb_standby"]);
    assert!(
        standby.code == Some(1) && standby.err.contains("have not been loaded"),
        "{standby:?}"
    );
    c.lab.power_off("web").expect("off");
    c.wait_writers("db", &["hello"]);
    assert_eq!(
        (c.turns("db"), c.turns("www").len()),
        (vec!["web".to_owned(), "hello".to_owned()], 1)
    );
}
