//! The rest of a lab keeps working while a node is being powered on or off, which takes long on a busy machine.

use crate::{BOUND, VIP, address, options, up, wait};
use ha::lab::Watcher;
use std::fs::{self, File};
use std::io::Write;
use std::process::Command;
use std::thread;

fn shell(script: &str) {
    let status = Command::new("sh").args(["-c", script]).status().unwrap();
    assert!(status.success(), "{script}");
}

#[test]
fn frames_pass_and_watchdogs_fire_while_a_node_is_being_removed() {
    let mut options = options("slow-off");
    options.witness = true;
    let Some(lab) = up(&options) else { return };
    let watcher = lab.watch(VIP).unwrap();
    address(&lab, "add", "node1");
    address(&lab, "add", "node2");
    wait::until("both answer", BOUND, || watcher.owners().len() == 2);
    let script = "echo sleeping >/var/log/own; exec sleep 1000";
    let sleeper = lab.spawn("node2", &["sh", "-c", script]).unwrap();
    wait::until("it sleeps", BOUND, || lab.log("node2").contains("sleeping"));
    // A node is not gone until all its processes have been reaped, and this one's parent is outside the node.
    shell(&format!("kill -STOP {}", sleeper.child.id()));
    let state = || fs::read_to_string(format!("/proc/{}/status", sleeper.child.id())).unwrap();
    wait::until("its parent has stopped", BOUND, || state().contains("T (stopped)"));
    thread::scope(|scope| {
        let removal = scope.spawn(|| lab.power_off("node2"));
        let frames_pass = watcher.wait_for_owner("node1", Watcher::now(), BOUND);
        fs::write(lab.files("node1").watchdog(), "0\n").unwrap();
        let watchdog_fires = watcher.wait_for_no_owner(Watcher::now(), BOUND);
        let was_in_progress = !removal.is_finished();
        shell(&format!("kill -CONT {}", sleeper.child.id()));
        assert!(frames_pass);
        assert!(watchdog_fires);
        assert!(was_in_progress);
        removal.join().unwrap().unwrap();
    });
    assert!(lab.was_reset("node1").unwrap());
    lab.power_on("node1").unwrap();
}

#[test]
fn frames_pass_while_a_node_is_booting() {
    let Some(lab) = up(&options("slow-on")) else { return };
    let watcher = lab.watch(VIP).unwrap();
    address(&lab, "add", "node1");
    wait::until("node1 answers", BOUND, || watcher.owners() == ["node1"]);
    lab.power_off("node2").unwrap();
    // A booting node reads the plan, and waits if that is a FIFO.
    let path = lab.plan.directory.join("plan");
    let plan = fs::read(&path).unwrap();
    shell(&format!("rm '{0}' && mkfifo '{0}'", path.display()));
    thread::scope(|scope| {
        let boot = scope.spawn(|| lab.power_on("node2"));
        let mut fifo = File::create(&path).unwrap();
        let frames_pass = watcher.wait_for_owner("node1", Watcher::now(), BOUND);
        fifo.write_all(&plan).unwrap();
        drop(fifo);
        assert!(frames_pass);
        boot.join().unwrap().unwrap();
    });
}
