//! What a replacement master or core takes over, judged by the files that the services write.

use crate::cluster::{Cluster, Setup, VIP};
use crate::crm::stays;
use std::time::Duration;

const NODES: [&str; 2] = ["hello", "web"];
const MASTER: &str = "master control process";
const CORE: &str = "core process";

/// Both nodes are running, and hello has `db`, whose stop takes this many seconds.
fn started(test: &str, haresources: &str, stop: &str) -> Option<Cluster> {
    let setup = Setup {
        haresources: haresources.to_owned(),
        ..Setup::failback("off")
    };
    let c = setup.make(test)?;
    c.writer("www");
    c.slow_writer("db", stop);
    c.slow_writer("cache", stop);
    NODES.iter().for_each(|node| c.start(node));
    c.all_active(&NODES);
    c.stable(&NODES);
    c.wait_writers("db", &["hello"]);
    Some(c)
}

fn write_on_both(c: &Cluster, file: &str, text: &str) {
    for node in NODES {
        c.lab.write(node, file, text).expect("written");
    }
}

fn status(c: &Cluster) -> String {
    c.run("hello", &["cl_status", "status"]).out
}

#[test]
fn the_heir_keeps_the_loaded_key_when_authkeys_has_been_edited() {
    let Some(c) = started("inherit-key", "hello db\n", "0") else {
        return;
    };
    let edit = "printf 'auth 1\\n1 sha1 not-loaded-yet\\n' >$HA_DIR/authkeys";
    NODES.iter().for_each(|node| drop(c.shell(node, edit).good("edit")));
    c.replace_process("hello", MASTER);
    stays("db has one writer", Duration::from_secs(5), || {
        c.turns("db") == ["hello"]
    });
    c.all_active(&NODES);
    c.wait("the edit is reported", || status(&c).contains("authkeys"));
}

#[test]
fn a_service_that_was_removed_before_the_master_died_is_stopped_by_the_reload() {
    let Some(c) = started("inherit-edit", &format!("hello {VIP} www db\n"), "0") else {
        return;
    };
    write_on_both(&c, "ha.d/haresources", &format!("hello {VIP} www\n"));
    c.replace_process("hello", MASTER);
    c.stable(&NODES);
    c.wait_writers("db", &["hello"]);
    NODES.iter().for_each(|node| drop(c.reload(node).good("reload")));
    c.wait_writers("db", &[]);
    c.wait_writers("www", &["hello"]);
}

#[test]
fn the_heir_takes_over_without_the_files_and_still_reports_a_refused_reload() {
    let Some(c) = started("inherit-gone", &format!("hello {VIP} db\n"), "0") else {
        return;
    };
    let master = c.processes("hello", MASTER)[0];
    let script = format!("cd $HA_DIR; rm ha.cf haresources; echo other >nodeinfo; kill -HUP {master}");
    c.shell("hello", &script).good("a reload");
    let is_reported = || {
        c.status("hello")
            .to_string()
            .contains("keeping the running configuration")
    };
    c.wait("the refusal is reported", is_reported);
    c.replace_process("hello", MASTER);
    c.all_active(&NODES);
    c.wait("the refusal is still reported", is_reported);
    c.wait_writers("db", &["hello"]);
    assert_eq!(c.turns("db"), ["hello"]);
}

#[test]
fn a_process_that_dies_during_a_reload_leaves_no_service_behind() {
    crate::wait::in_parallel([("core", CORE), ("master", MASTER)], |(name, victim)| {
        let old = format!("hello {VIP} www db cache\n");
        let Some(c) = started(&format!("inherit-reload-{name}"), &old, "3") else {
            return;
        };
        c.wait_writers("cache", &["hello"]);
        write_on_both(&c, "ha.d/haresources", &format!("hello {VIP} www\nweb db\n"));
        // `heartbeat -r` would wait until the change is complete.
        for node in NODES {
            c.shell(node, "kill -HUP $(cat /run/heartbeat.pid)").good("a reload");
        }
        c.wait_log("hello", "its line has changed; stopping db, cache");
        c.replace_process("hello", victim);
        c.wait_writers("db", &["web"]);
        c.wait_writers("cache", &[]);
        assert_eq!(c.turns("db"), ["hello", "web"]);
        assert!(!c.log("hello").contains("resource www stop"), "{}", c.log("hello"));
    });
}
