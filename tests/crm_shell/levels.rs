//! Commands that scripts use to change objects and inspect the past, and the `cluster`, `history` and `options` levels.

use super::Bed;

#[test]
fn a_program_changes_objects() {
    let bed = Bed::new("filter");
    bed.well(&[
        "configure",
        "primitive",
        "web",
        "lsb:httpd",
        "params",
        "a=1",
        "op",
        "monitor",
        "interval=10s",
    ]);
    bed.well(&[
        "configure",
        "filter",
        "sed '/web/s/10s/20s/; $aprimitive more lsb:httpd'",
    ]);
    let shown = bed.well(&["configure", "show", "web", "more"]);
    assert_eq!(
        shown,
        "primitive more lsb:httpd\nprimitive web lsb:httpd \\\n\tparams a=1 \\\n\top monitor interval=20s\n"
    );
    bed.well(&["configure", "filter", "sed d", "more"]);
    let before = bed.text();
    #[rustfmt::skip]
    let table: [(&[&str], &str); 5] = [
        (&["sed d"],                  "printed nothing; use \"erase\" to remove all objects"),
        (&["false"],                  "false failed (exit status: 1); nothing was changed"),
        (&["sed s/httpd//", "web"],   "line 1, column 15: expected an agent"),
        (&["sed d", "nosuch"],        "object nosuch does not exist"),
        (&["sed d", "busy"],          "this would stop all running resources (busy)"),
    ];
    for (words, expected) in table {
        let ran = bed.crm(&[&["configure", "filter"], words].concat());
        assert!(ran.code == 1 && ran.err.contains(expected), "{words:?}: {ran:?}");
        assert_eq!(bed.text(), before, "{words:?}");
    }
}

#[test]
fn a_copy_is_made_again_compared_and_left() {
    let bed = Bed::new("again");
    bed.well(&["cib", "new", "trial"]);
    bed.well(&["-c", "trial", "configure", "property", "p=1"]);
    bed.well(&["configure", "primitive", "x", "lsb:httpd"]);
    let told = bed.well(&["cib", "diff", "trial"]);
    assert_eq!(
        told,
        "- primitive x lsb:httpd\n+ property cib-bootstrap-options: \\\n+ \tp=1\n"
    );
    assert_eq!(bed.well(&["-c", "trial", "cib", "diff"]), told);
    let ran = bed.crm(&["cib", "new", "trial"]);
    assert!(ran.code == 1 && ran.err.contains("already exists"), "{ran:?}");
    for again in [&["new", "trial", "force"][..], &["reset", "trial"]] {
        bed.well(&["-c", "trial", "configure", "property", "p=1"]);
        bed.well(&[&["cib"], again].concat());
        assert_eq!(bed.well(&["cib", "diff", "trial"]), "", "{again:?}");
    }
}

/// The transitions that this node computed as DC are in its pengine directory.
#[test]
fn a_plan_of_the_past_is_shown() {
    let bed = Bed::new("history");
    let ran = bed.crm(&["history", "transition"]);
    assert!(
        ran.code == 1 && ran.err.contains("this node has not computed any transitions yet"),
        "{ran:?}"
    );
    let directory = bed.dir.join("state/pengine");
    std::fs::create_dir_all(&directory).unwrap();
    std::fs::write(directory.join("pe-input-7.xml"), bed.text()).unwrap();
    bed.well(&["configure", "primitive", "x", "lsb:httpd"]);
    bed.well(&["configure", "property", "stonith-enabled=false"]);
    std::fs::write(directory.join("pe-input-8.xml"), bed.text()).unwrap();
    let listed = bed.well(&["history", "peinputs"]);
    assert!(listed.starts_with("7\n8 "), "{listed}");
    let planned = bed.well(&["history", "transition"]);
    assert!(planned.contains("x_start_0") || planned.contains("Start"), "{planned}");
    assert!(!bed.well(&["history", "transition", "7"]).contains("lsb:httpd"));
    assert!(!bed.well(&["history", "show", "7"]).contains("primitive x"));
    let new = "+ primitive x lsb:httpd\n+ property cib-bootstrap-options: \\\n+ \tstonith-enabled=false\n";
    assert_eq!(bed.well(&["history", "diff", "7", "8"]), new);
    assert_eq!(bed.well(&["history", "diff", "8"]), "");
    assert_eq!(bed.crm(&["history", "show", "9"]).code, 1);
}

#[test]
fn settings_last_as_long_as_the_shell() {
    let bed = Bed::new("options");
    let ran = bed.fed(
        &[],
        "options\nwait yes\noutput uppercase\nshow\nup\nconfigure show busy\n",
    );
    assert_eq!(ran.code, 0, "{ran:?}");
    assert!(
        ran.out.starts_with("output uppercase\nwait yes\neditor vi\n"),
        "{ran:?}"
    );
    assert!(ran.out.ends_with("PRIMITIVE busy lsb:apache2\n"), "{ran:?}");
    let ran = bed.crm(&["options", "wait", "yes"]);
    assert!(ran.code == 1 && ran.err.contains("use crm -w"), "{ran:?}");
}

#[test]
fn heartbeat_of_this_node_is_started_by_its_script() {
    let bed = Bed::new("cluster");
    bed.program(
        "init.d/heartbeat",
        "#!/bin/sh\necho \"heartbeat $1\"\n[ \"$1\" != restart ]\n",
    );
    assert_eq!(bed.well(&["cluster", "start"]), "heartbeat start\n");
    assert_eq!(bed.well(&["cluster", "stop"]), "heartbeat stop\n");
    #[rustfmt::skip]
    let table: [(&[&str], &str); 4] = [
        (&["restart"],               "failed (exit status: 1)"),
        (&["start", "node2"],        "affects only the local node"),
        (&["status"],                "heartbeat is not running on this node"),
        (&["wait_for_startup", "0"], "the cluster has no DC after 0 s"),
    ];
    for (words, expected) in table {
        let ran = bed.crm(&[&["cluster"], words].concat());
        assert!(ran.code == 1 && ran.err.contains(expected), "{words:?}: {ran:?}");
    }
}

#[test]
fn an_unsupported_command_is_refused_with_its_alternative() {
    let bed = Bed::new("elsewhere");
    #[rustfmt::skip]
    let table: [(&[&str], &str); 5] = [
        (&["corosync", "status"],              "ERROR: corosync: heartbeat does not use corosync; configure nodes and links in ha.cf(5)\n"),
        (&["configure", "user", "joe"],        "ERROR: configure.user: use acl_target USER ROLE\n"),
        (&["cluster", "join"],                 "hb_operations(7)"),
        (&["history", "limit"],                "use hb_report(8) to select times and nodes"),
        (&["options", "sort-elements", "no"],  "this shell has no such setting"),
    ];
    for (words, expected) in table {
        let ran = bed.crm(words);
        assert!(ran.code == 1 && ran.err.contains(expected), "{words:?}: {ran:?}");
    }
}

#[test]
fn an_agent_is_traced() {
    let bed = Bed::new("trace");
    bed.well(&[
        "-F",
        "configure",
        "primitive",
        "vip",
        "IPaddr2",
        "params",
        "ip=10.0.0.1",
        "op",
        "monitor",
        "interval=10s",
    ]);
    let before = bed.well(&["configure", "show", "vip"]);
    let said = bed.well(&["resource", "trace", "vip", "monitor"]);
    assert!(
        said.contains("vip monitor will be traced from its next run") && said.contains("/trace_ra"),
        "{said}"
    );
    assert!(bed.well(&["configure", "show", "vip"]).contains("op_params trace_ra=1"));
    let said = bed.well(&["resource", "trace", "vip", "start"]);
    assert!(said.contains("this restarts it if it is running"), "{said}");
    bed.well(&["resource", "untrace", "vip"]);
    assert_eq!(bed.well(&["configure", "show", "vip"]), before);
    let ran = bed.crm(&["resource", "trace", "busy"]);
    assert!(ran.code == 1 && ran.err.contains("busy is of class lsb"), "{ran:?}");
}

/// Another shell's `rename` leaves the old ids behind.
#[test]
fn a_resource_is_stopped_and_set_although_another_one_has_the_ids_that_its_sets_would_have() {
    let bed = Bed::new("ids");
    bed.well(&[
        "configure",
        "primitive",
        "old",
        "lsb:httpd",
        "meta",
        "$id=x-meta_attributes",
        "a=1",
    ]);
    bed.well(&["configure", "primitive", "x", "lsb:httpd"]);
    bed.well(&["resource", "meta", "x", "set", "b", "2"]);
    bed.well(&["resource", "stop", "x"]);
    let shown = bed.well(&["configure", "show", "x"]);
    assert_eq!(shown, "primitive x lsb:httpd \\\n\tmeta b=2 target-role=Stopped\n");
    bed.well(&["configure", "primitive", "y", "lsb:httpd"]);
    bed.well(&["configure", "tag", "both", "x", "y"]);
    bed.well(&["resource", "start", "both"]);
    assert_eq!(bed.text().matches("name=\"target-role\" value=\"Started\"").count(), 2);
}

#[test]
fn a_restart_leaves_what_is_stopped_in_a_group_as_it_is() {
    let bed = Bed::new("restart");
    bed.well(&[
        "configure",
        "primitive",
        "x",
        "lsb:httpd",
        "meta",
        "target-role=Stopped",
    ]);
    bed.well(&["-F", "configure", "group", "g", "busy", "x"]);
    bed.well(&["resource", "restart", "g"]);
    assert!(bed.well(&["configure", "show", "x"]).contains("target-role=Stopped"));
    assert!(bed.well(&["configure", "show", "g"]).contains("target-role=Started"));
    assert_eq!(bed.crm(&["resource", "restart", "x"]).code, 1);
    bed.well(&["resource", "start", "g"]);
    assert!(!bed.well(&["configure", "show", "x"]).contains("Stopped"));
}

#[test]
fn maintenance_is_switched_for_the_cluster_or_for_one_resource() {
    let bed = Bed::new("maintenance-level");
    bed.well(&["configure", "primitive", "www", "lsb:apache2"]);
    for (words, expected) in [
        (&["maintenance", "on"][..], "maintenance-mode=true"),
        (&["maintenance", "off"], "maintenance-mode=false"),
        (&["maintenance", "on", "www"], "maintenance=true"),
        (&["maintenance", "off", "www"], "maintenance=false"),
    ] {
        bed.well(words);
        assert!(
            bed.well(&["configure", "show"]).replace('"', "").contains(expected),
            "{words:?}"
        );
    }
    assert_ne!(bed.crm(&["maintenance", "on", "missing"]).code, 0);
}

#[test]
fn quotes_around_the_value_of_an_argument_are_removed() {
    for (argument, value) in [
        ("nic=\"eth1\"", "eth1"),
        ("nic='eth1'", "eth1"),
        ("\"nic=eth1\"", "eth1"),
        ("nic=\"\"", ""),
        ("nic=a b", "a b"),
        ("nic=it's", "it's"),
        ("nic=a\\b", "a\\b"),
    ] {
        let bed = Bed::new("quoted-argument");
        let vip = ["configure", "primitive", "v", "IPaddr2", "params", "ip=10.0.0.1"];
        bed.well(&[&vip[..], &[argument, "op", "monitor", "interval=\"5s\""]].concat());
        assert_eq!(bed.well(&["resource", "param", "v", "show", "nic"]).trim_end(), value);
    }
}
