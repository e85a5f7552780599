//! hb_report, and logged errors in the problem list.

use crate::cluster::{Cluster, Setup, VIP, skipped};
use crate::crm::Crm;
use crate::errors::must_say;

/// Creates a report and unpacks it into /var/log/r.
fn unpacked(c: &Cluster, command: &str) -> String {
    c.shell("hello", &format!("cd /var/log && {command} r && tar xvf r.tar"))
        .good(command)
}

#[track_caller]
fn assert_in_order(timeline: &str, steps: &[(&str, &str)]) {
    let mut lines = timeline.lines();
    for (node, words) in steps {
        let found = lines.any(|l| l.split_whitespace().nth(3) == Some(node) && l.contains(words));
        assert!(found, "{node}: {words}\n{timeline}");
    }
}

#[test]
fn a_report_has_all_nodes_that_are_heard_and_no_secrets() {
    let setup = Setup {
        nodes: vec!["hello", "web", "db"],
        more: "# root has geheim\n".into(),
        ..Setup::haresources(&format!("hello {VIP} page::password=geheim\n"))
    };
    let Some(c) = setup.make("report") else { return };
    c.recorder("page");
    setup.nodes.iter().for_each(|node| c.start(node));
    c.all_active(&setup.nodes);
    c.lab.loss("hello", "web", 10).expect("loss");
    let files = unpacked(&c, "hb_report");
    c.lab.heal().expect("healed");
    for node in &setup.nodes {
        for file in ["journal", "versions.txt", "status.txt", "ha.cf", "haresources"] {
            assert!(files.contains(&format!("r/{node}/{file}\n")), "{files}");
        }
    }
    let read = |file: &str| std::fs::read_to_string(c.lab.files("hello").log().join(file)).expect("it is there");
    assert_eq!(read("r/web/haresources"), format!("hello {VIP} page::password=***\n"));
    assert!(!read("r.tar").contains("geheim") && !read("r.tar").contains("key-of-the-lab"));
    for (words, code) in [("/var/log/r", 1), ("-n wbe", 2), ("-f 1m -t 2m", 2), ("-f noon", 2)] {
        assert_eq!(
            c.shell("hello", &format!("hb_report {words}")).code,
            Some(code),
            "{words}"
        );
    }
    let early = c.shell("web", "hb_report --timeline --at 1h").good("long ago");
    assert!(!early.contains("is active"), "{early}");

    c.lab.power_off("db").expect("off");
    c.wait("both have noted it", || {
        let said = c.shell("web", "hb_report --timeline");
        said.code == Some(3)
            && said.out.contains("db: NOT IN THIS REPORT: it is dead")
            && ["hello", "web  "]
                .iter()
                .all(|node| said.out.contains(&format!("{node}  PROBLEM: node db is DEAD")))
    });
    c.stop("web");
    let alone = c.shell("web", "hb_report --timeline");
    assert!(
        alone.code == Some(3) && alone.out.contains("Heartbeat shutdown complete"),
        "{alone:?}"
    );
}

#[test]
fn a_clock_that_is_a_day_behind_is_harmless_and_causes_precede_effects() {
    // The faketime command itself would wait for the daemon to exit.
    const BEHIND: &str =
        "LD_PRELOAD=$(faketime -m now printenv LD_PRELOAD) FAKETIME=-1d FAKETIME_DONT_FAKE_MONOTONIC=1";
    let Some(c) = Setup::failback("off").make("report-clock") else {
        return;
    };
    if c.shell("web", "command -v faketime").code != Some(0) {
        return skipped("a wrong clock: faketime is not installed");
    }
    // faketime names its files there after PIDs, which are not unique across labs.
    c.shell("web", "mount -t tmpfs tmpfs /dev/shm").good("mount");
    let script = format!("#!/bin/sh\n{BEHIND} {} --answer &\n", c.program("hb_report"));
    c.lab.script("web", "ha.d/rc.d/hb_report", &script).expect("a script");
    c.start("hello");
    c.stable(&["hello"]);
    c.shell("web", &format!("{BEHIND} heartbeat")).good("heartbeat");
    for node in ["hello", "web"] {
        must_say(&c, "a wrong clock", node, "ALL IS WELL");
    }
    for node in ["hello", "web"] {
        c.stable(&["hello", "web"]);
        c.run(node, &["hb_standby"]).good("hb_standby");
    }
    c.wait("the second acquisition is in the journal", || {
        let journal = std::fs::read(c.lab.files("hello").state().join("hb_journal")).unwrap_or_default();
        String::from_utf8_lossy(&journal)
            .matches("10.77.0.100: acquired")
            .count()
            >= 2
    });
    let timeline = c.shell("hello", "hb_report --timeline -f 10m").good("hb_report");
    assert!(timeline.contains("web: its clock differs by -86"), "{timeline}");
    let steps = [
        ("hello", "hello wants to go standby"),
        ("web", "acquired"),
        ("hello", "acquired"),
    ];
    assert_in_order(&timeline, &steps);
}

#[test]
fn a_report_comes_over_a_serial_line() {
    let setup = Setup {
        serial: true,
        media: "baud 115200\nserial /dev/ttyS0\n".into(),
        ..Setup::default()
    };
    let Some(c) = setup.started("report-serial") else {
        return;
    };
    let said = c.shell("hello", "hb_report --timeline");
    assert!(said.err.contains("serial line"), "{said:?}");
    assert_in_order(&said.good("hb_report"), &[("web", "node web is active")]);
}

#[test]
fn the_shell_reports_with_plans_and_names_what_is_misspelt() {
    let Some(crm) = Crm::started("report-crm", &["hello", "web"]) else {
        return;
    };
    let c = &crm.c;
    crm.property("hello", "site-password", "geheim");
    crm.create("hello", "resources", &[&crate::crm::vip()]);
    c.wait("the address is set", || crm.holders().len() == 1);
    let files = unpacked(c, "crm report -f 10m");
    for file in ["r/web/cib.xml", "r/web/crm_mon.txt", "/pe-input-"] {
        assert!(files.contains(file), "{files}");
    }
    assert_eq!(c.shell("hello", "grep -rl geheim /var/log/r").out, "");
    c.shell("hello", "crm_simulate -S -x /var/log/r/web/cib.xml")
        .good("a plan from the report");
    let lines = c.shell("web", "crm history resource vip").good("history");
    assert!(lines.contains("vip start") && !lines.contains("is active"), "{lines}");
    let lines = c.shell("web", "crm history log hello").good("history");
    assert!(
        lines.contains("node hello is active") && !lines.contains("node web is active"),
        "{lines}"
    );
    // The shell rejects these, so the cluster has nothing to report.
    for (words, name) in [
        ("configure primitive a ocf:heartbeat:IPadr", "IPadr"),
        ("resource stop vpi", "vpi"),
        ("node standby wbe", "wbe"),
        ("resouce status", "resouce"),
    ] {
        let said = c.shell("web", &format!("crm {words}"));
        assert!(said.code != Some(0) && said.err.contains(name), "{said:?}");
    }
    // The shell only warns about these.
    c.shell("web", "crm configure property no-qourum-policy=ignore")
        .good("a misspelt property");
    for node in ["hello", "web"] {
        must_say(c, "a misspelt property", node, "did you mean no-quorum-policy?");
    }
    c.shell(
        "web",
        "crm_attribute -D -n no-qourum-policy && crm configure property no-quorum-policy=ignore",
    )
    .good("the remedy");
    // Only the node that runs an agent reads its meta-data.
    let holder = crm.holders()[0];
    c.shell("web", "crm resource param vip set iflable x")
        .good("a misspelt parameter");
    must_say(
        c,
        "a misspelt parameter",
        holder,
        "no parameter iflable: did you mean iflabel?",
    );
    c.shell("web", "crm resource param vip delete iflable")
        .good("the remedy");
    must_say(c, "both are fixed", holder, "ALL IS WELL");
    c.lab.power_off("web").expect("off");
    let _drawing = c.spawn(
        "hello",
        &[
            "sh",
            "-c",
            "sleep 60 | script -qfc 'stty rows 40 cols 200; crm_mon' /var/log/screen",
        ],
    );
    c.wait("crm_mon shows the list of problems", || {
        c.shell("hello", "cat /var/log/screen")
            .out
            .contains("! node web is DEAD")
    });
}

#[test]
fn errors_of_the_log_are_problems_for_people_and_for_monitoring() {
    let Some(c) = Setup::default().started("logged") else {
        return;
    };
    let checked = |code, words: &str| {
        c.wait(words, || {
            let said = c.run("web", &["cl_status", "check"]);
            said.code == Some(code) && said.out.contains(words)
        });
    };
    checked(0, "OK: all is well");
    c.change_ha_cf("deadtime", "deadtme");
    c.reload("web");
    // After 200 ms, the warning about the edited file is listed first.
    checked(1, "log: reload: keeping the running configuration");
    c.change_ha_cf("deadtme", "deadtime");
    c.reload("web").good("reload");
    checked(0, "OK");
    for title in ["master", "core"] {
        c.shell("web", &format!("kill -9 {}", c.processes("web", title)[0]))
            .good("kill");
        checked(1, &format!("log: the {title} process died"));
    }
    let problems = c.status("web").get("problems").to_string();
    let log = c.log("web");
    let since = log.lines().skip_while(|l| !l.contains("the master process died"));
    for (_, error) in since.filter_map(|l| l.split_once("ERROR: ")) {
        assert!(problems.contains(error), "{error}: {problems}");
    }
    c.stop("hello");
    checked(2, "CRITICAL: node hello was stopped");
    c.stop("web");
    checked(2, "CRITICAL: heartbeat is not running");
}
