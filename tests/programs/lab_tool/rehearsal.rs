//! `hb_lab up -c DIR`, run from the command line: what is replaced, and that the result still fails over.

use crate::host::{Host, names, passages, source};
use crate::{run, wait};
use ha::lab::Lab;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

/// Far longer than a start and a failover with the timers of hb_setup.
const BOUND: Duration = Duration::from_secs(120);
const HA_CF: &str = "keepalive 100ms\ndeadtime 2\ninitdead 10\nbcast eth0\nauto_failback on\nnode node1 node2\n";

fn until(lab: &Lab, node: &str, script: &str) {
    if !wait::holds_within(BOUND, || {
        lab.exec(node, &["sh", "-c", script]).unwrap().status.success()
    }) {
        wait::timed_out(&format!("{node}: {script}"), BOUND, &lab.logs());
    }
}

fn started(lab: &Lab, node: &str) -> Vec<String> {
    names(&lab.files(node).run().join("stubs"))
}

fn serves(lab: &Lab, node: &str, stubs: usize) {
    let script = format!("ip addr | grep -F 192.168.1.100/ && [ $(ls /run/stubs | wc -l) = {stubs} ]");
    until(lab, node, &script);
}

#[test]
fn the_readmes_files_are_repaired_moved_and_fail_over() {
    let Some(host) = Host::new("readme") else { return };
    for file in ["ha.cf", "haresources", "monitors"] {
        host.write(
            &format!("ha.d/{file}"),
            &passages("README.md", &format!("```{file}\n"), "```"),
        );
    }
    let lab = host.start("up -c ha.d", &["stub: systemd::nginx\n"]);
    serves(&lab, "node1", 1);
    let disks = "for d in /dev/*; do test ! -b $d || exit; done; test /etc/init.d -ef $HA_INITDIR";
    run(&lab, "node1", &["sh", "-c", disks]);
    until(&lab, "node1", "cl_status check");
    run(&lab, "node1", &["rm", "/run/stubs/systemd::nginx"]);
    serves(&lab, "node1", 1);
    until(&lab, "node1", "hb_standby");
    serves(&lab, "node2", 1);
    assert!(started(&lab, "node1").is_empty());
    host.hb_lab("off node2");
    serves(&lab, "node1", 1);
    assert!(lab.log("node1").contains("systemd"), "{}", lab.logs());
}

#[test]
fn the_tutorials_files_fail_over_with_a_witness() {
    let Some(host) = Host::new("tutorial") else { return };
    let page = "man/hb_tutorial.7";
    for (file, end) in [("ha.cf", "node2#"), ("haresources", "node2#"), ("monitors", ".Ed")] {
        let text = passages(page, &format!("node2# cat /etc/ha.d/{file}\n"), end);
        host.write(&format!("ha.d/{file}"), &text);
    }
    let listed = [
        "stub: drbddisk::r0",
        "stub: Filesystem::",
        "stub: systemd::",
        "running hb_witness",
    ];
    let lab = host.start("up -c ha.d", &listed);
    serves(&lab, "node1", 3);
    until(&lab, "node2", "cl_status check");
    assert!(started(&lab, "node2").is_empty());
    host.hb_lab("off node1");
    serves(&lab, "node2", 3);
}

/// A site that reaches the host in many ways.
fn far_reaching(test: &str) -> Option<Host> {
    let host = Host::new(test)?;
    let more = "logfile HOST/ran.log\nrespawn root HOST/daemon\nrespawn root /usr/lib/heartbeat/hb_monitor\n";
    host.write("ha.d/ha.cf", &format!("\u{feff}watchdog,HOST/dog\r\n{HA_CF}{more}"));
    host.write(
        "ha.d/haresources",
        "node1 own Filesystem2::/a copy wrapper linked systemd::a 192.168.1.100\n",
    );
    host.write("ha.d/monitors", "* script on=both HOST/check now\nown tcp 80\n");
    for file in [
        "daemon",
        "check",
        "service",
        "ha.d/resource.d/own",
        "ha.d/resource.d/Filesystem2",
        "ha.d/rc.d/hook",
    ] {
        host.program(file, "");
    }
    host.program("ha.d/resource.d/copy", "usage_of \"Raid1 FILE DEVICE\"");
    host.program("ha.d/resource.d/wrapper", ". /etc/ha.d/resource.d/hto-mapfuncs");
    symlink(host.root.join("service"), host.root.join("ha.d/resource.d/linked")).unwrap();
    Some(host)
}

#[test]
fn only_the_sites_own_scripts_reach_the_host() {
    let Some(host) = far_reaching("harmless") else { return };
    let listed = [
        "disabled in ha.cf: watchdog",
        "disabled in ha.cf: respawn root HOST/daemon",
        "replaced: logfile HOST/ran.log",
        "replaced: own tcp 80",
        "runs for real: own\n",
        "runs for real: rc.d/hook\n",
        "--real",
    ];
    let lab = host.start("up -c ha.d", &listed);
    serves(&lab, "node1", 5);
    until(&lab, "node1", "cl_status check");
    assert_eq!(host.traces(), ["ran.own"]);
}

#[test]
fn an_option_runs_the_real_programs() {
    let Some(host) = far_reaching("real") else { return };
    let lab = host.start(
        "up --real -c ha.d",
        &["disabled in ha.cf: watchdog", "stub: systemd::a"],
    );
    let all = [
        "Filesystem2",
        "check",
        "copy",
        "daemon",
        "linked",
        "log",
        "own",
        "wrapper",
    ];
    wait::until("all have run", BOUND, || {
        host.traces() == all.map(|name| format!("ran.{name}"))
    });
    serves(&lab, "node1", 1);
}

/// A reload can add any of them.
#[test]
fn unused_supplied_scripts_and_init_scripts_are_stubs_too() {
    let Some(host) = Host::new("supplied") else { return };
    host.write("ha.d/ha.cf", HA_CF);
    host.write(
        "ha.d/haresources",
        "node1 192.168.1.100 no-such-script OCF::no-such-agent::a=1\n",
    );
    let copied = Command::new("cp")
        .arg("-r")
        .args([source("ha.d/resource.d"), host.root.join("ha.d")])
        .status();
    assert!(copied.unwrap().success());
    let listed = [
        "stub: no-such-script (not installed on this machine)",
        "stub: OCF::no-such-agent",
    ];
    let lab = host.start("up -c ha.d", &listed);
    let real = |directory: PathBuf| {
        let mut all = names(&directory);
        all.retain(|name| !fs::read_to_string(directory.join(name)).is_ok_and(|text| text.contains("/run/stubs")));
        all.join(" ")
    };
    assert_eq!(
        real(lab.files("node1").ha_d().join("resource.d")),
        ".real Delay IPaddr IPaddr2 IPsrcaddr IPv6addr README SendArp functions hto-mapfuncs queries"
    );
    assert_eq!(real(lab.files("node1").init_d()).replace("heartbeat", ""), "");
    serves(&lab, "node1", 2);
    let agent = "$HA_DIR/resource.d/OCF heartbeat:IPaddr2 no-such-instance start";
    assert!(
        !lab.exec("node1", &["sh", "-c", agent]).unwrap().status.success(),
        "addresses are real"
    );
}

#[test]
fn ipfail_may_sign_on_in_the_lab_of_a_user() {
    let Some(host) = Host::new("user-ipfail") else { return };
    let ipfail = "ping 10.77.0.250\nrespawn hacluster /usr/lib/heartbeat/ipfail\napiauth ipfail uid=hacluster\n";
    host.write("ha.d/ha.cf", &format!("{HA_CF}{ipfail}"));
    host.write("ha.d/haresources", "node1 10.77.0.100\n");
    let output = host.as_user(
        "hb_lab up -c ha.d && hb_lab start node1 && hb_lab start node2 && hb_lab watch --for 3
         cat labs/lab/node1/log/*; hb_lab down",
    );
    let log = String::from_utf8_lossy(&output.stdout);
    assert!(
        log.contains("ipfail\" as root") && !log.contains("refused"),
        "{output:?}"
    );
}
