//! dlm_stonith with the real corosync, and the warnings about cluster file systems. The lab has no DLM, so the tests make
//! dlm_controld's requests themselves. `tests/guests/shared-storage` runs the real one.

use crate::cluster::{Cluster, skipped};
use crate::crm::fencing::{PLUGIN, break_devices, equip, external, fence_calls, install, is_off};
use crate::crm::order::configure;
use crate::crm::{Crm, THREE, TWO, stays};
use crate::witness::{self, Mode, status, wait_problem};
use ha::lab::Inside;
use std::time::Duration;

/// The IDs count down from 9. The second node has only an address.
fn write_corosync_conf(c: &Cluster, on: &str, nodes: &[&str], token: u32) {
    let entry = |(i, node): (usize, &&str)| {
        let hosts = c.run(on, &["getent", "ahostsv4", node]).good("getent");
        let address = hosts.split(' ').next().expect("an address");
        let name = if i == 1 {
            String::new()
        } else {
            format!("name: {node}\n")
        };
        format!("node {{\n{name}nodeid: {}\nring0_addr: {address}\n}}\n", 9 - i)
    };
    let list: String = nodes.iter().enumerate().map(entry).collect();
    let text = format!(
        "totem {{\nversion: 2\ncluster_name: lab\ntransport: udpu\ntoken: {token}\n}}\nnodelist {{\n{list}}}\n\
         quorum {{\nprovider: corosync_votequorum\ntwo_node: 1\n}}\n\
         system {{\nsched_rr: no\nmove_to_root_cgroup: no\nstate_dir: /run\n}}\n"
    );
    std::fs::create_dir_all(c.lab.files(on).root.join("corosync")).expect("a directory");
    c.lab.write(on, "corosync/corosync.conf", &text).expect("written");
}

fn start_corosync(c: &Cluster, on: &str, nodes: &[&str]) -> bool {
    if !std::path::Path::new("/usr/sbin/corosync").exists() || !ha::sys::process::is_root() {
        skipped("tests of dlm_stonith: they need corosync and root");
        return false;
    }
    write_corosync_conf(c, on, nodes, 1000);
    let script = "mount -t tmpfs shm /dev/shm && corosync -c $HA_DIR/../corosync/corosync.conf";
    c.shell(on, script).good("corosync");
    c.wait("corosync responds", || {
        c.run(on, &["/usr/sbin/corosync-cmapctl"]).code == Some(0)
    });
    true
}

fn request(c: &Cluster, on: &str, id: u32, failed: u64) -> Inside {
    c.spawn(
        on,
        &[
            "sh",
            "-c",
            &format!("printf 'fail_time={failed}\\nnode={id}\\n' | dlm_stonith"),
        ],
    )
}

fn a_moment_ago() -> u64 {
    ha::sys::wall().0 - 1
}

fn succeeds(mut helper: Inside) -> bool {
    helper.wait().expect("it exits").success()
}

#[test]
fn the_helper_fences_the_node_with_that_id_once_for_each_failure() {
    let Some(crm) = external("dlm-once") else { return };
    if !start_corosync(&crm.c, "node1", &THREE) {
        return;
    }
    // Only the loaded configuration counts.
    write_corosync_conf(&crm.c, "node1", &["node1", "node3", "node2"], 1000);
    crm.property("node1", "stonith-action", "off");
    for failures in 1..=2 {
        let earlier = ha::sys::wall().0;
        crm.c.wait("a second has passed", || a_moment_ago() >= earlier);
        let failed = a_moment_ago();
        for _ in 0..2 {
            assert!(succeeds(request(&crm.c, "node1", 8, failed)) && is_off(&crm, "node2"));
            crm.wait_partition(&["node1", "node3"], true);
            crm.wait_idle("node1");
            assert_eq!(fence_calls(&crm), vec!["off node2"; failures], "{}", crm.logs());
        }
        crm.c.start("node2");
        crm.wait_partition(&THREE, true);
    }
}

#[test]
fn the_helper_waits_until_a_node_that_cannot_be_fenced_is_confirmed_to_be_off() {
    let Some(crm) = external("dlm-confirm") else { return };
    if !start_corosync(&crm.c, "node1", &THREE) {
        return;
    }
    break_devices(&crm, true);
    crm.c.lab.power_off("node3").expect("off");
    let [mut known, mut unknown] = [7, 3].map(|id| request(&crm.c, "node1", id, a_moment_ago()));
    crm.c.wait_log("node1", "the DLM is blocked until node 7 is fenced");
    crm.c
        .wait_log("node1", "until node 3 is fenced: corosync-cmapctl shows no node");
    crm.wait_partition(&TWO, true);
    assert!(known.child.try_wait().unwrap().is_none());
    crm.c.shell("node2", "stonith_admin --confirm node3").good("confirm");
    assert!(succeeds(known));
    assert!(unknown.child.try_wait().unwrap().is_none());
    // Another survivor must get the request.
    crm.c.stop("node1");
    assert!(!succeeds(unknown));
}

/// sbd returns long after the reset, so the node can be back and fail again in the meantime.
#[test]
fn the_helper_does_not_rely_on_a_fencing_that_began_before_the_node_returned() {
    let Some(crm) = external("dlm-late") else { return };
    if !start_corosync(&crm.c, "node1", &THREE) {
        return;
    }
    let hold = crm.c.lab.plan.directory.join("hold");
    let slow = format!("@OFF@ \"$2\"; while [ -e {} ]; do sleep 0.1; done", hold.display());
    install(&crm, &[("lab", &PLUGIN.replace("@OFF@ \"$2\"", &slow))]);
    std::fs::write(&hold, "").expect("written");
    let _first = crm.c.spawn("node1", &["stonith_admin", "--reboot", "node2"]);
    crm.wait_partition(&["node1", "node3"], true);
    crm.c.start("node2");
    crm.wait_partition(&THREE, true);
    let mut helper = request(&crm.c, "node1", 8, ha::sys::wall().0);
    stays("the helper waits", Duration::from_secs(2), || {
        helper.child.try_wait().unwrap().is_none()
    });
    std::fs::remove_file(hold).expect("removed");
    assert!(succeeds(helper) && is_off(&crm, "node2"), "{}", crm.logs());
}

#[test]
fn a_node_that_has_lost_the_witness_does_not_fence_the_survivor() {
    let nodes = ["a", "b"];
    let Some(c) = witness::started("dlm", Mode::Crm, &nodes) else {
        return;
    };
    let crm = Crm {
        c,
        nodes: nodes.to_vec(),
    };
    if !nodes.iter().all(|node| start_corosync(&crm.c, node, &nodes)) {
        return;
    }
    equip(&crm);
    let device = "crm -w configure primitive power stonith:external/lab params hostlist='a b' pcmk_delay_base=a:3s";
    crm.c.shell("a", device).good("configure");
    crm.c.lab.cut_node("a").expect("cut");
    let _loser = request(&crm.c, "a", 8, a_moment_ago());
    assert!(succeeds(request(&crm.c, "b", 9, a_moment_ago())), "{}", crm.logs());
    crm.c.wait_writers("db", &["b"]);
    assert_eq!(fence_calls(&crm), ["reset a"]);
}

#[test]
fn crm_verify_and_the_status_follow_the_dangerous_settings() {
    let Some(crm) = Crm::started("dlm-warnings", &TWO) else {
        return;
    };
    let expect = |texts: &[&str]| {
        let said = crm.c.run("node1", &["crm_verify", "-L"]);
        assert_eq!(
            (said.code, said.err.lines().count()),
            (Some(0), texts.len()),
            "{said:?}"
        );
        for text in texts {
            assert!(said.err.contains(text), "{said:?}");
            wait_problem(&crm.c, "node1", text);
        }
    };
    crm.property("node1", "no-quorum-policy", "ignore");
    crm.property("node1", "stop-all-resources", "true");
    crm.property("node1", "enable-startup-probes", "false");
    crm.create(
        "node1",
        "resources",
        &["<primitive id='dlm' class='ocf' provider='pacemaker' type='controld'/>"],
    );
    expect(&["set stonith-enabled=true", "corosync.conf"]);
    equip(&crm);
    configure(
        &crm,
        "primitive power stonith:external/lab params hostlist=\"node1 node2\"\nproperty stonith-enabled=true",
    );
    write_corosync_conf(&crm.c, "node1", &["node1"], 3000);
    expect(&[
        "pcmk_delay_base",
        "raise deadtime in ha.cf",
        "corosync.conf (node1) and ha.cf (node1 node2)",
    ]);
    crm.c
        .shell("node1", "crm resource param power set pcmk_delay_base node1:5s")
        .good("the remedy");
    write_corosync_conf(&crm.c, "node1", &TWO, 400);
    expect(&[]);
    crm.c
        .wait("the warnings are gone", || status(&crm.c, "node1").reported.is_empty());
}
