//! The order in which the crm calls its agents, checked with an agent that logs its calls.

use crate::crm::fencing::install;
use crate::crm::{Crm, TWO};

/// Each step takes 0.3 seconds, so that steps that are not ordered overlap. Like ocf:pacemaker:Stateful, the agent
/// changes its promotion score when it changes its role, which causes a new plan. A failure lasts until the next stop.
const AGENT: &str = r#"#!/bin/sh
id=${OCF_RESOURCE_INSTANCE%:*}
state=/run/$id.role
log() { echo "$(date +%s%N) $1 $2 $id" >>/run/agent.log; }
score() { [ -z "$OCF_RESKEY_CRM_meta_clone" ] || crm_master -l reboot -v "$1"; }
case $1 in
meta-data) echo '<resource-agent name="Stateful"><parameters/><actions/></resource-agent>'; exit 0 ;;
monitor)
    [ "${OCF_RESKEY_CRM_meta_interval:-0}" != 0 ] || sleep 0.2
    [ ! -e "/run/$id.failed" ] || exit 1
    [ -e "$state" ] || exit 7
    exit "$(cat "$state")" ;;
esac
log begin "$1"
case $1 in
start | demote) echo 0 >"$state"; score 5 ;;
promote) echo 8 >"$state"; score 10 ;;
stop)
    [ ! -e "/run/$id.failed" ] || attrd_updater -n "recovered-$id" -U 1
    rm -f "$state" "/run/$id.failed" ;;
esac
sleep 0.3
log end "$1"
"#;

/// Replaces ocf:pacemaker:Stateful with [`AGENT`] on all nodes.
pub fn install_agent(crm: &Crm) {
    for node in &crm.nodes {
        std::fs::write(crm.c.lab.files(node).run().join("agent"), AGENT).expect("the node's /run is writable");
        let script = "chmod 755 /run/agent && mount --bind /run/agent /usr/lib/ocf/resource.d/pacemaker/Stateful";
        crm.c.shell(node, script).good("installing the agent");
    }
}

pub fn configure(crm: &Crm, lines: &str) {
    let script = format!("crm configure <<'END'\n{lines}\ncommit\nEND\n");
    crm.c.shell("node1", &script).good(lines);
}

pub fn fail(crm: &Crm, node: &str, rsc: &str) {
    std::fs::write(crm.c.lab.files(node).run().join(format!("{rsc}.failed")), "").expect("the node's /run is writable");
}

/// The calls on all nodes in chronological order: `begin start mount node1`.
fn calls(crm: &Crm) -> Vec<String> {
    let mut all: Vec<(u128, String)> = Vec::new();
    for node in &crm.nodes {
        let log = std::fs::read_to_string(crm.c.lab.files(node).run().join("agent.log")).unwrap_or_default();
        for (time, call) in log.lines().filter_map(|line| line.split_once(' ')) {
            all.push((time.parse().expect("a timestamp"), format!("{call} {node}")));
        }
    }
    all.sort();
    all.into_iter().map(|(_, call)| call).collect()
}

pub fn forget_calls(crm: &Crm) {
    for node in &crm.nodes {
        let _ = std::fs::remove_file(crm.c.lab.files(node).run().join("agent.log"));
    }
}

#[track_caller]
pub fn wait_call(crm: &Crm, call: &str) {
    crm.c.wait(call, || calls(crm).iter().any(|c| c == call));
}

/// Waits for the last of the steps, and checks that each one ended before the next one began.
#[track_caller]
fn assert_sequence(crm: &Crm, steps: &[&str]) {
    wait_call(crm, &format!("end {}", steps[steps.len() - 1]));
    let calls = calls(crm);
    let at = |call: String| {
        let found = calls.iter().position(|c| *c == call);
        found.unwrap_or_else(|| panic!("no {call} in {calls:#?}"))
    };
    for pair in steps.windows(2) {
        let ordered = at(format!("end {}", pair[0])) < at(format!("begin {}", pair[1]));
        assert!(ordered, "{} must follow {}: {calls:#?}", pair[1], pair[0]);
    }
}

/// A two-node cluster that has reached its last call, with an empty log.
fn cluster(test: &str, configuration: &str, last_call: &str) -> Option<Crm> {
    let crm = Crm::started(test, &TWO)?;
    install_agent(&crm);
    configure(&crm, configuration);
    wait_call(&crm, last_call);
    crm.wait_idle("node1");
    forget_calls(&crm);
    Some(crm)
}

const MIRROR: &str = "primitive disk ocf:pacemaker:Stateful op monitor interval=1s role=Master
    ms mirror disk
    location preferred mirror rule $role=Master 50: #uname eq node1";

const SITE: &str = "primitive mount ocf:pacemaker:Stateful
    primitive server ocf:pacemaker:Stateful
    group site mount server
    location site-here site 50: node1";

#[test]
fn a_partly_disabled_group_waits_for_the_promotion() {
    let configuration = format!(
        "{MIRROR}
        primitive mount ocf:pacemaker:Stateful
        primitive server ocf:pacemaker:Stateful meta target-role=Stopped
        group site mount server
        colocation with inf: site mirror:Master
        order after inf: mirror:promote site:start"
    );
    let Some(crm) = cluster("crm-order-partial", &configuration, "end start mount node1") else {
        return;
    };
    crm.c.run("node1", &["crm", "node", "standby", "node1"]).good("standby");
    let steps = [
        "stop mount node1",
        "demote disk node1",
        "promote disk node2",
        "start mount node2",
    ];
    assert_sequence(&crm, &steps);
}

#[test]
fn a_cleanup_restarts_nothing() {
    let Some(crm) = cluster("crm-order-cleanup", SITE, "end start server node1") else {
        return;
    };
    crm.c
        .run("node1", &["crm", "resource", "refresh", "mount"])
        .good("refresh");
    crm.wait_runs("mount", &["node1"]);
    crm.wait_idle("node1");
    assert_eq!(calls(&crm), [""; 0]);
}

#[test]
fn a_group_stops_in_order_across_an_idle_member() {
    let Some(crm) = cluster("crm-order-idle", SITE, "end start server node1") else {
        return;
    };
    configure(
        &crm,
        "primitive cache ocf:pacemaker:Stateful
        modgroup site add cache after mount
        location leave site -inf: node1",
    );
    let steps = [
        "stop server node1",
        "stop mount node1",
        "start mount node2",
        "start cache node2",
    ];
    assert_sequence(&crm, &steps);
}

#[test]
fn a_failed_master_is_restarted_before_it_is_promoted_again() {
    let Some(crm) = cluster("crm-order-master", MIRROR, "end promote disk node1") else {
        return;
    };
    fail(&crm, "node1", "disk");
    let steps = [
        "demote disk node1",
        "stop disk node1",
        "start disk node1",
        "promote disk node1",
    ];
    assert_sequence(&crm, &steps);
}

/// Logs `on` in the format of [`AGENT`], with the disk that it was configured with.
const DEVICE: &str = r#"#!/bin/sh
while read -r line; do
    case $line in action=* | devices=*) eval "$line" ;; esac
done
[ "$action" = on ] || exit 0
for edge in begin end; do echo "$(date +%s%N) $edge unfence $devices" >>/run/agent.log; done
"#;

#[test]
fn a_changed_device_unfences_each_node_once_more() {
    let Some(crm) = Crm::started("crm-order-unfence", &TWO) else {
        return;
    };
    install(&crm, &[("fence_disk", DEVICE)]);
    install_agent(&crm);
    let device = |disk: &str| {
        format!("<instance_attributes id='p'><nvpair id='d' name='devices' value='{disk}'/></instance_attributes>")
    };
    let primitive =
        |inner: String| format!("<primitive id='disk' class='stonith' type='fence_disk'>{inner}</primitive>");
    let provides = "<meta_attributes id='m'><nvpair id='u' name='provides' value='unfencing'/></meta_attributes>";
    crm.create("node1", "resources", &[&primitive(device("sdb") + provides)]);
    crm.property("node1", "stonith-enabled", "true");
    configure(&crm, SITE);
    wait_call(&crm, "end start server node1");
    crm.wait_idle("node1");
    forget_calls(&crm);
    crm.modify("node1", "resources", &primitive(device("sdc")));
    assert_sequence(&crm, &["stop mount node1", "unfence sdc node1", "start mount node1"]);
    crm.wait_idle("node1");
    let mut calls = calls(&crm);
    calls.retain(|call| call.starts_with("end unfence"));
    calls.sort();
    assert_eq!(calls, ["end unfence sdc node1", "end unfence sdc node2"]);
}
