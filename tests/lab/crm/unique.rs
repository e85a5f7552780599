//! A resource runs on one node, even if its migration is interrupted or its node reboots under `shutdown-lock`. The
//! simulator in `tests/controller` tries these faults at every event.

use crate::cluster::VIP;
use crate::crm::fencing::{external, is_off};
use crate::crm::{Crm, THREE};
use ha::lab::Watcher;

/// The machine runs on each node that has a file in `@HOSTS@`. It reaches its target long before `migrate_to` returns.
const HYPERVISOR: &str = r#"#!/bin/sh
here=@HOSTS@/$(uname -n)
case $1 in
start) touch "$here" ;;
stop) rm -f "$here" ;;
monitor) [ -e "$here" ] || exit 7 ;;
migrate_from) [ -e "$here" ] ;;
migrate_to) mv "$here" "@HOSTS@/$OCF_RESKEY_CRM_meta_migrate_target" && sleep 15 ;;
meta-data) echo '<resource-agent name="Stateful"><parameters/><actions/></resource-agent>' ;;
*) exit 3 ;;
esac
"#;

fn prefer(crm: &Crm, rsc: &str, node: &str, score: &str) {
    let location = format!("<rsc_location id='{rsc}-{node}' rsc='{rsc}' node='{node}' score='{score}'/>");
    crm.create("node2", "constraints", &[&location]);
}

#[test]
fn a_machine_whose_source_fails_during_its_migration_is_stopped_on_the_target() {
    const AGENT: &str = "/usr/lib/ocf/resource.d/pacemaker/Stateful";
    let Some(crm) = external("crm-migration") else { return };
    let directory = crm.c.lab.plan.directory.join("hosts-of-vm");
    std::fs::create_dir(&directory).expect("a directory");
    let agent = crm.c.lab.plan.directory.join("hypervisor");
    std::fs::write(&agent, HYPERVISOR.replace("@HOSTS@", &directory.display().to_string())).expect("written");
    for node in THREE {
        let script = format!("chmod 755 {0} && mount --bind {0} {AGENT}", agent.display());
        crm.c.shell(node, &script).good("install the agent");
    }
    let hosts = || {
        THREE
            .into_iter()
            .filter(|node| directory.join(node).exists())
            .collect::<Vec<_>>()
    };
    let vm = "<primitive id='vm' class='ocf' provider='pacemaker' type='Stateful'><meta_attributes id='vm-m'>\
              <nvpair id='vm-a' name='allow-migrate' value='true'/></meta_attributes></primitive>";
    crm.create("node2", "resources", &[vm]);
    crm.wait_idle("node2");
    let source = hosts()[0];
    let others: Vec<&str> = THREE.into_iter().filter(|node| *node != source).collect();
    let (target, spare) = (others[0], others[1]);
    prefer(&crm, "vm", target, "100");
    crm.c.wait("it reaches the target", || hosts() == [target]);
    prefer(&crm, "vm", spare, "200");
    crm.c.lab.freeze(source).expect("frozen");
    crm.c.wait("it starts on the third node", || hosts().contains(&spare));
    assert_eq!(hosts(), [spare]);
    assert!(is_off(&crm, source));
    crm.wait_runs_seen(spare, "vm", &[spare]);
}

#[test]
fn a_locked_address_returns_to_its_node_and_to_no_other() {
    let Some(crm) = external("crm-locked") else { return };
    crm.property("node2", "shutdown-lock", "true");
    let holder = crm.holders()[0];
    let watcher = crm.c.watch(VIP);
    crm.c.wait_owner(&watcher, holder, 0);
    let since = Watcher::now();
    crm.c.stop(holder);
    crm.c.start(holder);
    crm.wait_partition(&THREE, true);
    crm.wait_holders(&[holder]);
    crm.wait_idle(holder);
    let cib = crm.cib(holder).expect("a CIB");
    let nodes = cib.section("nodes").expect("the section");
    assert!(
        nodes.children.len() == 3 && !nodes.to_bare().contains("shutdown-lock"),
        "{nodes}"
    );
    assert_eq!(crm.holders(), [holder]);
    assert!(watcher.timeline().owners(since).iter().all(|node| node == holder));
}
