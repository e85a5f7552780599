//! A healthy cluster reports nothing, a failing one says why on every node, and commands claim only what they did.

use crate::cluster::{Cluster, Setup, VIP, skipped};
use crate::crm::{Crm, THREE, TWO, dummy, stays};
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

/// The counters that are not about errors.
const HARMLESS: [&str; 4] = ["acquisitions", "takeovers", "releases", "duplicates"];

fn check(c: &Cluster, node: &str) -> String {
    c.run(node, &["cl_status", "check"]).out
}

fn assert_healthy(c: &Cluster, nodes: &[&str]) {
    c.stable(nodes);
    std::thread::sleep(Duration::from_secs(3));
    for node in nodes {
        assert_eq!(check(c, node), "OK: all is well\n", "{node}");
        let status = c.status(node);
        for (name, count) in status.get("counters").members() {
            assert!(
                count.number() == 0 || HARMLESS.contains(&&**name),
                "{node}: {name} {count}\n{}",
                c.lab.logs()
            );
        }
        let mut links = status.get("nodes").items().iter().flat_map(|n| n.get("links").items());
        assert!(links.all(|link| link.get("packets_missed").number() == 0), "{status}");
    }
}

#[test]
fn healthy_clusters_of_every_shape_report_nothing() {
    #[rustfmt::skip]
    let shapes = [
        (&TWO[..],   "bcast eth0\nbcast eth1\n",                            false),
        (&TWO[..],   "ucast eth0 10.77.0.1\nucast eth0 10.77.0.2\n",        false),
        (&TWO[..],   "bcast eth0\nmcast eth1 225.0.0.1 694 1 0\nbaud 115200\nserial /dev/ttyS0\n", false),
        (&THREE[..], "bcast eth0\nbcast eth1\nmcast eth0 225.0.0.1 695 1 0\n", false),
        (&THREE[..], "bcast eth0\nbcast eth1\n",                            true),
    ];
    for (n, (nodes, media, has_crm)) in shapes.into_iter().enumerate() {
        let setup = Setup {
            nodes: nodes.to_vec(),
            deadtime: "3",
            auto_failback: "off",
            media: media.into(),
            serial: media.contains("serial"),
            more: if has_crm { "crm on\n" } else { "" }.into(),
            haresources: if has_crm {
                String::new()
            } else {
                format!("node1 {VIP}\n")
            },
            ..Setup::default()
        };
        let Some(c) = setup.started(&format!("healthy{n}")) else {
            return;
        };
        let crm = Crm {
            c,
            nodes: nodes.to_vec(),
        };
        if has_crm {
            crm.wait_partition(nodes, true);
            crm.property("node1", "stonith-enabled", "false");
            crm.create("node1", "resources", &[&dummy("d")]);
            crm.wait_idle("node1");
            crm.c.shell("node1", "crm node standby node1").good("standby");
        } else {
            crm.c
                .shell("node1", "hb_standby && hb_takeover && heartbeat -r")
                .good("moves");
        }
        assert_healthy(&crm.c, nodes);
        assert_valid_metrics(&crm.c, "node1");
    }
}

/// Runs promtool in the directory of the alert rules.
fn promtool(words: &[&str], input: &str) {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut command = Command::new(root.join("target/promtool/promtool"));
    let Ok(mut child) = command.args(words).current_dir(root).stdin(Stdio::piped()).spawn() else {
        return skipped("metrics and alert rules: tests/interop/promtool has not been run");
    };
    child
        .stdin
        .take()
        .expect("a pipe")
        .write_all(input.as_bytes())
        .expect("written");
    assert!(child.wait().expect("it ends").success(), "promtool {words:?}\n{input}");
}

fn assert_valid_metrics(c: &Cluster, node: &str) -> String {
    let page = c.run(node, &["cl_status", "status", "--prometheus"]).good("metrics");
    let samples = page.lines().filter(|line| !line.starts_with('#'));
    let mut series: Vec<&str> = samples.filter_map(|line| Some(line.rsplit_once(' ')?.0)).collect();
    series.sort_unstable();
    assert!(
        series.windows(2).all(|pair| pair[0] != pair[1]),
        "a duplicate series:\n{page}"
    );
    promtool(&["check", "metrics"], &page);
    page
}

#[test]
fn the_alert_rules_fire_when_they_should() {
    promtool(&["test", "rules", "tests/data/alert_tests.yml"], "");
}

#[test]
fn a_service_that_fails_everywhere_is_critical_on_every_node_until_it_works() {
    let setup = Setup {
        more: "respawn root /usr/lib/heartbeat/hb_monitor\n".into(),
        haresources: format!("hello {VIP} mail\n"),
        ..Setup::default()
    };
    let Some(c) = setup.make("down-everywhere") else { return };
    let script = "#!/bin/sh\ncase $1 in\nstart) if [ -e /run/broken ]; then echo 'the spool is full'; exit 1; fi; touch /run/mail ;;\n\
                  stop) rm -f /run/mail ;;\nstatus) if [ -e /run/mail ]; then echo running; else echo stopped; exit 3; fi ;;\nesac\n";
    for node in ["hello", "web"] {
        c.lab.script(node, "ha.d/resource.d/mail", script).expect("written");
        c.lab
            .write(node, "ha.d/monitors", "* status every=500ms\n* repair grace=200ms\n")
            .expect("written");
        c.start(node);
    }
    c.all_active(&["hello", "web"]);
    c.stable(&["hello", "web"]);
    c.shell("hello", "touch /run/broken; rm /run/mail").good("broken");
    c.wait("the standby knows why", || {
        check(&c, "web").contains("is running on web, but failed on hello: start of mail failed with exit code 1")
    });
    c.shell("web", "touch /run/broken; rm /run/mail").good("broken");
    let is_critical = |node| check(&c, node).starts_with("CRITICAL: resource 10.77.0.100 is NOT WORKING on web: ");
    c.wait("both nodes know", || is_critical("hello") && is_critical("web"));
    stays("it is critical", Duration::from_secs(3), || {
        is_critical("hello") && is_critical("web")
    });
    assert!(check(&c, "hello").contains("the spool is full"));
    assert!(assert_valid_metrics(&c, "hello").contains("heartbeat_group_working{group=\"10.77.0.100\"} 0"));

    c.shell("web", "rm /run/broken; touch /run/mail; hb_msg hb_clear dest=hello")
        .good("repaired");
    c.wait("it works, and the failure is cleared", || {
        !check(&c, "hello").contains("mail failed") && !is_critical("hello")
    });
}

#[test]
fn a_standby_node_is_a_warning_once_no_failover_target_is_left() {
    let Some(crm) = Crm::make("last-node", &THREE) else {
        return;
    };
    THREE.iter().for_each(|node| crm.c.start(node));
    crm.wait_partition(&THREE, true);
    crm.property("node1", "stonith-enabled", "false");
    crm.c
        .shell("node1", "crm node standby node2 && crm node standby node3")
        .good("standby");
    crm.c.wait("the warning", || {
        check(&crm.c, "node1").starts_with("WARNING: no failover target: node node2 is in standby")
    });
    crm.c.shell("node1", "crm node online node3").good("online");
    crm.c
        .wait("node3 can take over", || check(&crm.c, "node1").starts_with("OK"));
}

#[test]
fn every_stopped_resource_of_the_crm_has_a_reason() {
    let Some(crm) = Crm::make("why", &THREE) else { return };
    THREE.iter().for_each(|node| crm.c.start(node));
    crm.wait_partition(&THREE, true);
    crm.create("node1", "resources", &[&dummy("d")]);
    let says = |why: &str| {
        crm.c.wait(why, || {
            check(&crm.c, "node2").starts_with("CRITICAL") && check(&crm.c, "node2").contains(why)
        });
        assert!(crm.c.shell("node3", "crm_resource --why -r d").out.contains(why));
    };
    says("no fence device is configured (add a stonith resource, or run crm configure property stonith-enabled=false)");
    crm.create("node1", "constraints", &["<rsc_ticket id='t' rsc='d' ticket='site'/>"]);
    crm.property("node1", "stonith-enabled", "false");
    says("ticket site is not granted");
    crm.delete("node1", "constraints", "<rsc_ticket id='t'/>");
    crm.c.wait("it runs", || check(&crm.c, "node2").starts_with("OK"));

    let status = crm.c.run("node2", &["cl_status", "status"]).good("status");
    assert!(
        status.contains("DC, with quorum") && status.contains(" of 1 resources here"),
        "{status}"
    );
    let page = assert_valid_metrics(&crm.c, "node2");
    assert!(
        page.contains("heartbeat_crm_quorum 1") && page.contains("heartbeat_resource_running{resource=\"d\"} 1"),
        "{page}"
    );
    for command in ["hb_standby", "hb_takeover"] {
        let said = crm.c.run("node1", &[command]);
        assert!(
            said.code != Some(0) && said.err.contains("crm node standby"),
            "{command}: {}{}",
            said.out,
            said.err
        );
    }
}

#[test]
fn cluster_mon_runs_its_external_agent() {
    let Some(crm) = Crm::started("cluster-mon", &["node1"]) else {
        return;
    };
    let script = "#!/bin/sh\necho $CRM_notify_recipient $CRM_notify_node $CRM_notify_rsc $CRM_notify_task $CRM_notify_rc >>/run/notified\n";
    crm.c.lab.script("node1", "ha.d/notify", script).expect("written");
    let add = "crm configure property stonith-enabled=false; crm configure primitive mon ocf:pacemaker:ClusterMon params \
               htmlfile=/run/mon.html pidfile=/run/mon.pid extra_options='-E /etc/ha.d/notify -e admin'";
    crm.c.shell("node1", add).good("crm configure");
    crm.wait_runs("mon", &["node1"]);
    crm.c.wait("it has read the CIB", || {
        crm.c.shell("node1", "test -s /run/mon.html").code == Some(0)
    });
    crm.create("node1", "resources", &[&dummy("d")]);
    crm.c.wait("the agent is called", || {
        crm.c
            .shell("node1", "cat /run/notified")
            .out
            .contains("admin node1 d start 0\n")
    });
    let refusal = crm.c.run("node1", &["crm_mon", "--no-such-option"]).err;
    assert!(
        refusal.lines().count() == 1 && refusal.contains("--no-such-option"),
        "{refusal}"
    );
}

#[test]
fn a_crm_address_restarts_without_a_warning_and_a_hung_crmd_is_reported_on_its_node() {
    let setup = Setup {
        nodes: TWO.to_vec(),
        deadtime: "3",
        more: "crm on\n".into(),
        haresources: String::new(),
        ..Setup::default()
    };
    let Some(c) = setup.started("hung-crmd") else { return };
    let crm = Crm { c, nodes: TWO.to_vec() };
    crm.wait_partition(&TWO, true);
    crm.property("node1", "stonith-enabled", "false");
    crm.property("node1", "no-quorum-policy", "ignore");
    let c = &crm.c;
    let restart = format!(
        "crm -w configure primitive ip IPaddr params ip={VIP} && sleep 1 && crm -w resource stop ip && sleep 5 && \
         crm -w resource start ip"
    );
    c.shell("node1", &restart).good("restart");
    assert_healthy(c, &TWO);
    stays("an idle crmd keeps its report valid", Duration::from_secs(10), || {
        check(c, "node2").starts_with("OK") && c.status("node2").get("crm").get("resources").items().len() == 1
    });
    let status = c.status("node2");
    let mut clients = status.get("clients").items().iter();
    let crmd = clients.find(|client| client.get("command").text().contains("crmd"));
    let crmd = crmd.expect("crmd is a client").get("pid").number();
    c.shell("node2", &format!("kill -STOP {crmd}")).good("kill");
    c.wait("node2 reports it", || {
        check(c, "node2").contains("resource manager is not working")
    });
    c.shell("node2", &format!("kill -CONT {crmd}")).good("kill");
    c.wait("the report ends", || {
        !check(c, "node2").contains("resource manager is not working")
    });
}
