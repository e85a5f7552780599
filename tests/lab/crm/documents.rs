//! Loading a whole document that has the running configuration interrupts no client.

use crate::cluster::VIP;
use crate::crm::{Crm, TWO, stays, vip};
use std::time::Duration;

/// Each script runs in a directory that has `saved.xml`, from a time at which the address was on the other node.
const LOADS: [&str; 7] = [
    "cibadmin --empty >new.xml
     crm configure save cluster.txt
     CIB_file=new.xml crm configure load update cluster.txt
     CIB_file=new.xml cibadmin --modify -X '<cib admin_epoch=\"1\"/>'
     cibadmin --replace --xml-file new.xml",
    "cibadmin -Q | sed 's/admin_epoch=\"1\"/admin_epoch=\"2\" hb-quorum=\"stop\"/' | cibadmin --replace -p",
    "cibadmin --modify -X '<cib have-quorum=\"0\" dc-uuid=\"1\" crm_feature_set=\"3.20.1\"/>'",
    "cibadmin --modify -X \"<cib>$(CIB_file=saved.xml cibadmin -Q -o status)</cib>\"",
    "! cibadmin --replace -o status --xml-file saved.xml",
    "crm configure property dc-version=3.0.0 cluster-infrastructure=corosync have-watchdog=true",
    "cibadmin --delete --xpath \"//nvpair[@name='dc-version']\"",
];

#[test]
fn a_document_does_not_change_what_the_cluster_knows_about_itself() {
    let Some(crm) = Crm::started("crm-documents", &TWO) else {
        return;
    };
    let c = &crm.c;
    crm.create("node1", "resources", &[&vip()]);
    crm.wait_holders(&["node1"]);
    crm.wait_idle("node1");
    c.shell("node1", "cibadmin -Q >/run/saved.xml && crm resource move vip node2")
        .good("the move");
    crm.wait_holders(&["node2"]);
    crm.wait_idle("node1");
    let watcher = c.watch(VIP);
    c.wait_owner(&watcher, "node2", 0);

    let facts = || {
        let cib = crm.cib("node1").expect("a CIB");
        let attributes = ["have-quorum", "dc-uuid", "crm_feature_set", "hb-quorum"].map(|name| cib.root().get(name));
        let properties = ["dc-version", "cluster-infrastructure", "have-watchdog"].map(|name| cib.property(name));
        format!("{attributes:?} {properties:?} {}", cib.status().to_indented())
    };
    c.wait("the monitor has run", || facts().contains("vip_monitor_2000"));
    let before = facts();
    for script in LOADS {
        c.shell("node1", &format!("set -e; cd /run\n{script}")).good(script);
        crm.wait_idle("node1");
        assert_eq!(facts(), before, "{script}");
        assert_eq!(crm.holders(), ["node2"], "{script}");
    }
    stays("the address stays", Duration::from_secs(1), || crm.has_vip("node2"));
    c.wait_owner(&watcher, "node2", ha::lab::Watcher::now());

    c.run("node1", &["cibadmin", "--erase", "--force"]).good("the erasure");
    // The erasure has enabled fencing, and nothing is stopped without a device.
    crm.property("node1", "stonith-enabled", "false");
    crm.wait_holders(&[]);
}
