//! Debian's unmodified crmsh 4.4 configures and operates our cluster. It finds our tools by name.

use crate::cluster::skipped;
use crate::crm::{Crm, TWO};

#[test]
fn debians_crmsh_configures_moves_stops_and_cleans_up() {
    let crmsh = concat!(env!("CARGO_MANIFEST_DIR"), "/target/crmsh/crm");
    if !std::path::Path::new(crmsh).exists() {
        return skipped("crmsh is not there: tests/crm_shell/packages gets it");
    }
    let Some(crm) = Crm::started("crm-debian", &TWO) else {
        return;
    };
    let typed = |line: &str| {
        let said = crm.c.shell("node1", &format!("PATH=$PATH:/usr/sbin {crmsh} {line}"));
        assert_eq!(said.code, Some(0), "{line}: {said:?}");
        said.out
    };
    typed("configure property no-quorum-policy=ignore");
    typed("configure primitive d ocf:pacemaker:Dummy op monitor interval=5s");
    typed("configure primitive e ocf:pacemaker:Dummy");
    typed("configure group g d e meta resource-stickiness=1");
    crm.c.wait("it runs", || crm.runs("node1", "e").len() == 1);
    typed("resource move g node2");
    crm.wait_runs("e", &["node2"]);
    typed("resource clear g");
    typed("node standby node2");
    crm.wait_runs("e", &["node1"]);
    typed("node online node2");
    typed("resource stop g");
    crm.wait_runs("e", &[]);
    typed("resource cleanup g");
    typed("resource start g");
    crm.c.wait("it runs again", || crm.runs("node1", "e").len() == 1);
    let shown = typed("status");
    assert!(
        shown.contains("Online: [") && shown.contains("pacemaker:Dummy"),
        "{shown}"
    );
    typed("resource stop g");
    crm.wait_runs("d", &[]);
    crm.wait_idle("node1");
    typed("configure delete g d e");
    let shown = crm.c.run("node1", &["crm", "configure", "show"]).good("ours");
    assert!(
        !shown.contains("primitive") && shown.contains("no-quorum-policy=ignore"),
        "{shown}"
    );
}
