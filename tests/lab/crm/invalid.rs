//! A saved CIB with an error is copied to both nodes before their first start.

use crate::crm::fencing::{equip, fence_calls};
use crate::crm::{Crm, TWO, vip};
use ha::crm::cib::{Element, document};

const ERROR: &str = "element rsc_location: rsc refers to \"gone\", which does not exist";

/// Installs the file, checks that `heartbeat -t` reports it, and starts both nodes.
fn start(test: &str, has_digest: bool) -> Option<Crm> {
    let crm = Crm::make(test, &TWO)?;
    let c = &crm.c;
    equip(&crm);
    let cib = format!(
        "<cib epoch='9' admin_epoch='0' num_updates='0' have-quorum='1' validate-with='pacemaker-3.9'><configuration>\
         <nodes><node id='1' uname='node1'/><node id='2' uname='node2'/></nodes><resources>{}\
         <primitive id='f' class='stonith' type='external/lab'><instance_attributes id='p'>\
         <nvpair id='h' name='hostlist' value='node1 node2'/></instance_attributes></primitive></resources>\n\
         <constraints><rsc_location id='l' rsc='gone' node='node1' score='10'/>\
         <rsc_location id='home' rsc='vip' node='node1' score='10'/></constraints></configuration></cib>",
        vip()
    );
    for node in TWO {
        let directory = c.lab.files(node).state().join("crm");
        std::fs::create_dir_all(&directory).unwrap();
        std::fs::write(directory.join("cib.xml"), &cib).unwrap();
        if has_digest {
            let digest = document::digest(&Element::parse(&cib).unwrap());
            std::fs::write(directory.join("cib.xml.sig"), digest).unwrap();
        }
    }
    let test = c.run("node1", &["heartbeat", "-t"]);
    assert!(
        test.code != Some(0) && test.err.contains("cib.xml:2: ") && test.err.contains(ERROR),
        "{test:?}"
    );
    TWO.iter().for_each(|node| c.start(node));
    Some(crm)
}

#[test]
fn an_invalid_copy_is_set_aside_and_can_be_loaded_after_its_correction() {
    let Some(crm) = start("crm-invalid-copy", false) else {
        return;
    };
    let c = &crm.c;
    c.wait("the status names the element", || {
        c.run("node2", &["cl_status", "status"]).out.contains(ERROR)
    });
    crm.wait_idle("node2");
    assert!(!c.run("node2", &["cibadmin", "-Q"]).out.contains("vip"));

    let repair = "sed \"s|<rsc_location id='l'[^>]*>||\" $HA_VARLIB/crm/cib.auto.?????? | cibadmin -R -p";
    c.shell("node2", repair).good("the repair");
    crm.wait_holders(&["node1"]);
    assert_eq!(fence_calls(&crm), [""; 0]);
}

#[test]
fn an_invalid_cib_of_an_earlier_version_keeps_running_and_can_be_repaired() {
    let Some(crm) = start("crm-invalid", true) else { return };
    let c = &crm.c;
    crm.wait_holders(&["node1"]);
    c.wait_log("node1", &format!("cib.xml:2: {ERROR}"));
    let status = || c.run("node2", &["cl_status", "status"]).out;
    c.wait("the status names the element", || status().contains(ERROR));
    // Every recorded result raises the CIB's version, and a copy from before that is refused as older.
    c.wait("the monitor has run", || {
        c.run("node2", &["cibadmin", "-Q"]).out.contains("vip_monitor_2000")
    });
    crm.wait_idle("node2");

    let repair = "cibadmin -Q | sed '/\"gone\"/d' >/run/cib.xml && cibadmin -R -x /run/cib.xml";
    c.shell("node2", repair).good("the repair");
    c.wait("the problem ends", || !status().contains(ERROR));
    c.wait("the file is valid", || {
        c.run("node1", &["heartbeat", "-t"]).code == Some(0)
    });
    assert_eq!(fence_calls(&crm), [""; 0]);
}
