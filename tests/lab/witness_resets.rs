//! Under `witness`, a node that has its lease is reset only if that can help, and the status explains every reset.

use crate::cluster::{Cluster, skipped};
use crate::crm::stays;
use crate::witness::{
    LONG, Mode, WITNESS, assert_turns, break_stop, cluster, in_both_modes, start, started, status, wait_problem,
    was_reset,
};
use ha::base::status::ProblemKind;
use std::process::Command;

in_both_modes!(
    a_new_service_that_is_not_installed_resets_no_node,
    a_running_service_whose_program_is_missing_is_not_taken_for_stopped,
    the_last_node_is_not_reset_for_a_failed_stop,
    a_node_whose_vote_is_needed_is_not_reset_for_a_failed_stop,
    a_node_is_reset_for_a_service_only_once_until_that_is_cleared,
    an_unreachable_owner_that_cannot_stop_is_reset_for_its_peer,
    three_nodes_stop_in_the_documented_order_without_a_reset,
);

const NODES: [&str; 2] = ["a", "b"];

fn add_service(c: &Cluster, mode: Mode, script: &str) {
    for node in NODES {
        let script = format!("#!/bin/sh\n{script}\n");
        c.lab.script(node, "ha.d/resource.d/app", &script).expect("written");
    }
    if mode == Mode::Crm {
        let text = "primitive app heartbeat:app\nlocation prefer-app app 100: a\n";
        c.shell("a", &format!("printf '{text}' | crm configure load update -"))
            .good("configure");
        return;
    }
    for node in NODES {
        c.lab.write(node, "ha.d/haresources", "a db\na app\n").expect("written");
        // It fails if the script does.
        c.reload(node);
    }
}

fn remove_program(c: &Cluster, node: &str) {
    let script = "#!/bin/sh\nexec /opt/db/bin/dbctl \"$1\"\n";
    c.lab.script(node, "ha.d/resource.d/db", script).expect("written");
}

fn wait_stuck(c: &Cluster, node: &str, service: &str) {
    wait_problem(c, node, &format!("resource {service} is stuck on {node}"));
}

/// Makes the cluster stop `db` on its node, and start it on the other if that is possible.
fn move_away(c: &Cluster, mode: Mode, node: &str) {
    let command = match mode {
        Mode::Haresources => "hb_msg hb_repair group=db restarts=0".to_owned(),
        Mode::Crm => format!("crm resource clear db; crm resource ban db {node}"),
    };
    c.shell(node, &format!("({command}) >/dev/null 2>&1 &"));
}

/// Makes the cluster restart `db` where it is.
fn restart(c: &Cluster, mode: Mode, node: &str) {
    let command = match mode {
        Mode::Haresources => "hb_msg hb_repair group=db restarts=3",
        Mode::Crm => "crm_resource --fail -r db -N $(uname -n)",
    };
    c.shell(node, command).good("restart");
}

fn boot(c: &Cluster, mode: Mode, node: &str) {
    c.start(node);
    c.all_active(&NODES);
    c.wait("both nodes are online", || {
        mode == Mode::Haresources || (status(c, node).crm).is_some_and(|crm| crm.nodes.iter().any(|n| n.online))
    });
}

fn a_new_service_that_is_not_installed_resets_no_node(mode: Mode) {
    let Some(c) = started("uninstalled", mode, &NODES) else {
        return;
    };
    add_service(&c, mode, "exec /opt/app/bin/appctl \"$1\"");
    wait_problem(&c, "a", "resource app is NOT RUNNING on any node");
    stays("no node is reset", LONG * 2, || {
        !was_reset(&c, "a") && !was_reset(&c, "b")
    });
    assert_turns(&c, &["a"]);
    let problems = status(&c, "a").problems;
    assert!(
        problems.iter().all(|p| p.kind != ProblemKind::ServiceBlocked),
        "{problems:?}"
    );
}

fn a_running_service_whose_program_is_missing_is_not_taken_for_stopped(mode: Mode) {
    let Some(c) = started("vanished", mode, &NODES) else {
        return;
    };
    remove_program(&c, "a");
    move_away(&c, mode, "a");
    c.wait("a is reset", || was_reset(&c, "a"));
    assert_turns(&c, &["a", "b"]);
}

#[test]
fn a_new_line_whose_script_is_broken_resets_no_node_and_can_be_removed() {
    let Some(c) = started("broken", Mode::Haresources, &NODES) else {
        return;
    };
    add_service(&c, Mode::Haresources, "if");
    wait_stuck(&c, "a", "app");
    stays("a is not reset", LONG, || !was_reset(&c, "a"));
    for node in NODES {
        c.lab.write(node, "ha.d/haresources", "a db\n").expect("written");
        c.reload(node);
    }
    c.wait("app is gone", || status(&c, "a").groups.len() == 1);
    assert_turns(&c, &["a"]);
    c.shell("a", "hb_standby").good("hb_standby");
    assert_turns(&c, &["a", "b"]);
}

#[test]
fn a_new_service_whose_script_is_broken_resets_only_the_first_node_of_the_crm() {
    let mode = Mode::Crm;
    let Some(c) = started("broken", mode, &NODES) else {
        return;
    };
    add_service(&c, mode, "if");
    c.wait("a is reset", || was_reset(&c, "a"));
    assert_turns(&c, &["a", "b"]);
    wait_stuck(&c, "b", "app");
    boot(&c, mode, "a");
    wait_problem(&c, "a", "was reset because app could not be stopped");
    stays("no node is reset", LONG, || !was_reset(&c, "a") && !was_reset(&c, "b"));
    assert_turns(&c, &["a", "b"]);
}

fn the_last_node_is_not_reset_for_a_failed_stop(mode: Mode) {
    let Some(c) = started("last", mode, &NODES) else {
        return;
    };
    c.stop("b");
    break_stop(&c, "a", "exit 1");
    restart(&c, mode, "a");
    wait_stuck(&c, "a", "db");
    stays("a is not reset", LONG, || !was_reset(&c, "a"));
    c.start("b");
    c.wait("a is reset once b could take over", || was_reset(&c, "a"));
    assert_turns(&c, &["a", "b"]);
}

fn a_node_whose_vote_is_needed_is_not_reset_for_a_failed_stop(mode: Mode) {
    let Some(c) = started("needed", mode, &NODES) else {
        return;
    };
    c.lab.power_off(WITNESS).expect("off");
    wait_problem(&c, "a", "is not responding");
    break_stop(&c, "a", "exit 1");
    restart(&c, mode, "a");
    wait_stuck(&c, "a", "db");
    stays("a is not reset", LONG, || !was_reset(&c, "a"));
    c.lab.power_on(WITNESS).expect("on");
    c.wait("a is reset once b could take over", || was_reset(&c, "a"));
    assert_turns(&c, &["a", "b"]);
}

#[test]
fn a_script_that_lacks_only_its_helpers_is_not_taken_for_one_that_is_not_installed() {
    let Some(c) = started("helpers", Mode::Haresources, &NODES) else {
        return;
    };
    let script = "case $1 in start) log_end_msg 0;; stop) killproc app;; status) status_of_proc app;; esac";
    add_service(&c, Mode::Haresources, script);
    wait_stuck(&c, "a", "app");
}

#[test]
fn a_service_that_was_left_running_is_not_taken_for_one_that_is_not_installed() {
    let Some(c) = started("upgraded", Mode::Crm, &NODES) else {
        return;
    };
    let maintenance = |value| format!("crm configure property maintenance-mode={value}");
    c.shell("a", &maintenance("true")).good("maintenance");
    c.stop("a");
    remove_program(&c, "a");
    boot(&c, Mode::Crm, "a");
    c.wait("maintenance has ended", || {
        c.shell("b", &maintenance("false")).code == Some(0)
    });
    c.wait("a is reset", || was_reset(&c, "a"));
    assert_turns(&c, &["a", "b"]);
}

#[test]
fn a_blocked_group_that_has_been_repaired_causes_no_reset() {
    let Some(c) = started("repaired", Mode::Haresources, &NODES) else {
        return;
    };
    c.stop("b");
    break_stop(&c, "a", "[ -e /run/repaired ] || exit 1");
    restart(&c, Mode::Haresources, "a");
    wait_stuck(&c, "a", "db");
    c.shell("a", "touch /run/repaired").good("repair");
    c.start("b");
    c.wait_log("a", "db has stopped");
    assert!(!c.log("a").contains("self-fencing"), "{}", c.lab.logs());
}

#[test]
fn a_cleanup_does_not_take_a_running_service_for_one_that_is_not_installed() {
    let Some(c) = started("reprobed", Mode::Crm, &NODES) else {
        return;
    };
    c.shell("a", "crm node standby b").good("standby");
    remove_program(&c, "a");
    wait_stuck(&c, "a", "db");
    c.shell("a", "crm resource cleanup db; crm node online b")
        .good("cleanup");
    c.wait("a is reset", || was_reset(&c, "a"));
    assert_turns(&c, &["a", "b"]);
}

fn a_node_is_reset_for_a_service_only_once_until_that_is_cleared(mode: Mode) {
    let Some(c) = started("once", mode, &NODES) else {
        return;
    };
    break_stop(&c, "a", "exit 1");
    move_away(&c, mode, "a");
    assert_turns(&c, &["a", "b"]);
    boot(&c, mode, "a");
    wait_problem(&c, "a", "while self-fencing because db cannot be stopped");
    // The node is still a failover target.
    c.stop("b");
    if mode == Mode::Crm {
        c.shell("a", "crm resource clear db").good("clear");
    }
    assert_turns(&c, &["a", "b", "a"]);
    boot(&c, mode, "b");
    restart(&c, mode, "a");
    wait_stuck(&c, "a", "db");
    stays("a is not reset again", LONG, || !was_reset(&c, "a"));
    match mode {
        Mode::Haresources => drop(c.shell("a", "hb_monitor --clear db").good("clear")),
        Mode::Crm => {
            c.shell("a", "crm resource cleanup db").good("cleanup");
            move_away(&c, mode, "a");
        }
    }
    c.wait("a is reset", || was_reset(&c, "a"));
    assert_turns(&c, &["a", "b", "a", "b"]);
}

fn an_unreachable_owner_that_cannot_stop_is_reset_for_its_peer(mode: Mode) {
    let Some(c) = started("rival", mode, &NODES) else {
        return;
    };
    break_stop(&c, "a", "exit 1");
    c.lab.cut("a", "b").expect("cut");
    wait_problem(&c, "a", "node b is unreachable, but the witness is in contact with it");
    restart(&c, mode, "a");
    c.wait("a is reset", || was_reset(&c, "a"));
    assert_turns(&c, &["a", "b"]);
}

#[test]
fn the_status_explains_a_reset_by_the_watchdog_but_not_a_clean_reboot() {
    const TEXT: &str = "this node has booted without a clean shutdown";
    let Some(c) = started("unexplained", Mode::Haresources, &NODES) else {
        return;
    };
    c.lab.freeze("a").expect("freeze");
    c.wait("a is reset", || was_reset(&c, "a"));
    c.start("a");
    wait_problem(&c, "a", TEXT);
    c.stop("a");
    c.lab.power_off("a").expect("off");
    boot(&c, Mode::Haresources, "a");
    let problems = status(&c, "a").problems;
    assert!(problems.iter().all(|p| !p.text.contains(TEXT)), "{problems:?}");
}

#[test]
fn the_status_warns_of_a_start_that_takes_longer_than_the_time_to_stop() {
    let Some(c) = started("slow", Mode::Crm, &NODES) else {
        return;
    };
    let script = "case $1 in start) sleep 5; touch /run/app;; stop) rm -f /run/app;; \
                  status) [ -e /run/app ] && echo running;; esac";
    add_service(&c, Mode::Crm, script);
    wait_problem(
        &c,
        "a",
        "resource app took 5 s to start or stop, but stop_within is 4 s",
    );
}

#[test]
fn fencing_by_the_quorum_protocol_is_in_the_history() {
    let Some(c) = started("history", Mode::Crm, &NODES) else {
        return;
    };
    c.lab.power_off("a").expect("off");
    assert_turns(&c, &["a", "b"]);
    let history = c.shell("b", "stonith_admin -H a").good("history");
    assert!(
        history.contains("successful") && history.contains("quorum"),
        "{history}"
    );
    c.wait("the status shows quorum", || {
        c.shell("b", "cl_status status").out.contains("DC, with quorum")
    });
    let said = c.shell("b", "crm_node -q; crm_mon -1").out;
    assert!(said.starts_with("1\n") && said.contains("with quorum"), "{said}");
    boot(&c, Mode::Crm, "a");
    c.stop("b");
    assert_turns(&c, &["a", "b", "a"]);
}

/// The DC waits for a monitor's first result, so the test isolates whichever node that is.
#[test]
fn self_fencing_does_not_wait_for_the_start_delay_of_a_monitor() {
    let Some(c) = started("start-delay", Mode::Crm, &NODES) else {
        return;
    };
    let dc = status(&c, "a").crm.and_then(|crm| crm.dc).expect("a DC");
    c.writer("app");
    let text = format!(
        "primitive app heartbeat:app op monitor interval=10s start-delay=100s\nlocation prefer-app app 100: {dc}\n"
    );
    c.shell("a", &format!("printf '{text}' | crm configure load update -"))
        .good("configure");
    c.wait_writers("app", &[&dc]);
    c.lab.cut_node(&dc).expect("cut");
    stays("the node stops its services in time", LONG, || !was_reset(&c, &dc));
    c.wait_log(&dc, "self-fencing is complete");
}

/// The state directory of node a is a small file system that outlasts its boots.
struct SmallDisk(std::path::PathBuf);

impl SmallDisk {
    fn start(test: &str) -> Option<(Self, Cluster)> {
        if !ha::sys::process::is_root() {
            skipped("tests with a full state directory: they need root");
            return None;
        }
        let disk = Self(std::env::temp_dir().join(format!("ha-{test}-{}", std::process::id())));
        std::fs::create_dir(&disk.0).expect("a directory");
        let mut mount = Command::new("mount");
        mount
            .args(["-t", "tmpfs", "-o", "size=1m,mode=755", "none"])
            .arg(&disk.0);
        assert!(mount.status().expect("mount").success());
        let c = cluster(test, Mode::Haresources, &NODES)?;
        c.lab.power_off("a").expect("off");
        let state = c.lab.files("a").state();
        std::fs::remove_dir_all(&state).expect("removed");
        std::os::unix::fs::symlink(&disk.0, &state).expect("a link");
        start(&c, Mode::Haresources, &NODES);
        Some((disk, c))
    }

    fn fill(&self) {
        assert!(std::fs::write(self.0.join("filler"), vec![1; 1 << 20]).is_err());
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        let _ = Command::new("umount").arg("-l").arg(&self.0).status();
        let _ = std::fs::remove_dir(&self.0);
    }
}

#[test]
fn a_node_with_a_full_disk_is_reset_only_once() {
    let Some((disk, c)) = SmallDisk::start("full") else {
        return;
    };
    disk.fill();
    break_stop(&c, "a", "exit 1");
    move_away(&c, Mode::Haresources, "a");
    assert_turns(&c, &["a", "b"]);
    boot(&c, Mode::Haresources, "a");
    wait_problem(&c, "a", "is not reset for it again");
    drop(disk);
}

#[test]
fn a_pause_is_stored_when_the_disk_has_room_again() {
    let Some((disk, c)) = SmallDisk::start("room") else {
        return;
    };
    disk.fill();
    c.shell("a", "hb_maintenance pause db");
    wait_problem(&c, "a", "hb_marks cannot be written");
    std::fs::remove_file(disk.0.join("filler")).expect("removed");
    c.wait("the files are written", || status(&c, "a").file_faults.is_empty());
    assert!(
        std::fs::read_to_string(disk.0.join("hb_marks"))
            .expect("the marks")
            .contains("db")
    );
    drop(disk);
}

fn three_nodes_stop_in_the_documented_order_without_a_reset(mode: Mode) {
    const THREE: [&str; 3] = ["a", "b", "c"];
    let Some(c) = started("in-order", mode, &THREE) else {
        return;
    };
    // This is longer than stop_within.
    break_stop(&c, "a", "sleep 8");
    for node in ["b", "c"] {
        c.shell(node, "hb_maintenance standby").good("the standby");
    }
    for node in THREE {
        c.shell(node, "heartbeat -k").good("the stop");
    }
    assert_eq!(THREE.map(|node| was_reset(&c, node)), [false; 3]);
    assert_eq!(c.turns("db"), ["a"]);
    THREE.iter().for_each(|node| c.start(node));
    c.wait_writers("db", &["a"]);
}
