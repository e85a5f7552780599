//! ha_propagate over real ssh. Whatever goes wrong, the service's process keeps writing.

use crate::cluster::{Cluster, Setup, VIP};
use crate::crm::{Crm, THREE, TWO};
use crate::ssh::{self, admin, assert_fails, files};
use crate::witness::{self, Mode, status, wait_problem, writer};

/// Runs the test in a cluster whose service `db` is on node1, and checks that nothing has disturbed it.
fn with_cluster(name: &str, test: impl FnOnce(&Cluster)) {
    let setup = Setup {
        nodes: TWO.to_vec(),
        deadtime: "3",
        more: "respawn root /usr/lib/heartbeat/hb_monitor\n".into(),
        haresources: format!("node1 {VIP} db\n"),
        ..Setup::default()
    };
    let Some(c) = setup
        .make(&format!("propagate-{name}"))
        .and_then(|c| ssh::serve(c, &TWO))
    else {
        return;
    };
    c.writer("db");
    c.recorder("cache");
    for node in TWO {
        c.lab
            .write(node, "ha.d/monitors", "* status every=5s\n")
            .expect("written");
        c.start(node);
    }
    c.stable(&TWO);
    c.wait_writers("db", &["node1"]);
    let before = writer(&c, "node1", "db");
    test(&c);
    c.wait_writers("db", &["node1"]);
    assert_eq!(
        (writer(&c, "node1", "db"), c.turns("db")),
        (before, vec!["node1".to_owned()])
    );
    assert_eq!(c.counter("node1", "deaths"), 0);
}

fn edit(c: &Cluster, node: &str, script: &str) {
    c.shell(node, &format!("cd $HA_DIR && {script}")).good("the edit");
}

#[test]
fn a_change_is_shown_and_then_applied_with_the_owner_last() {
    with_cluster("apply", |c| {
        edit(
            c,
            "node2",
            r"sed -i 's/db/db cache/' haresources; chmod 666 haresources; printf '# $(touch /run/code) \351\r\n' >>ha.cf",
        );
        edit(c, "node1", "mv ha.cf real && ln -s real ha.cf");
        let before = files(c, "node1");
        let plan = admin(c, "node2", "ha_propagate --dry-run").good("the dry run");
        let steps = "node2: reload\n  node1: update ha.cf, haresources, and reload\n  start cache in group";
        assert!(
            plan.contains("+ node1 10.77.0.100 db cache") && plan.contains(steps),
            "{plan}"
        );
        assert_eq!(files(c, "node1"), before);
        admin(c, "node2", "ha_propagate").good("ha_propagate");
        assert_eq!(c.calls("node1"), ["cache start"]);
        assert_eq!(files(c, "node1"), files(c, "node2").replace(" 666", " 644"));
        edit(
            c,
            "node1",
            "test -L ha.cf && test ! -e /run/code && grep -q 'db$' previous/haresources",
        );
        assert!(admin(c, "node1", "ha_propagate").good("again").contains("already"));
    });
}

#[test]
fn a_fault_on_one_node_changes_no_node() {
    with_cluster("faults", |c| {
        edit(c, "node1", "sed -i 's/db/db cache/' haresources");
        let before = TWO.map(|node| files(c, node));
        let fill = "cp -a . /run/copy && mount -t tmpfs -o size=4m tmpfs . && cd $HA_DIR && cp -a /run/copy/. . && ! cat /dev/zero >full";
        let through_ssh = |script: &str| format!("$HA_SSH node2 'cd $HA_DIR && {script}'");
        #[rustfmt::skip]
        let table = [
            ("mv resource.d/cache . && ln -s nothing resource.d/cache", "mv cache resource.d", "node2: ", "cache"),
            (fill, "rm full", "node2: ", "No space left"),
            ("touch previous", "rm previous", "node2: restored", "node1: unchanged"),
        ];
        let remote = || admin(c, "node1", &through_ssh("cat haresources; ls -A")).good("ssh");
        let old = remote();
        for (fault, repair, first, second) in table {
            admin(c, "node1", &through_ssh(fault)).good(fault);
            assert_fails(admin(c, "node1", "ha_propagate"), 1, &[first, second]);
            admin(c, "node1", &through_ssh(repair)).good(repair);
            assert_eq!(remote(), old);
        }
        edit(c, "node2", "kill $(cat /run/sshd.pid)");
        assert_fails(admin(c, "node1", "ha_propagate"), 3, &["--skip node2"]);
        assert_fails(
            admin(c, "node1", "ha_propagate --skip node2"),
            1,
            &["node node2 is running"],
        );
        assert_eq!((TWO.map(|node| files(c, node)), c.calls("node1")), (before, Vec::new()));
    });
}

#[test]
fn a_resource_that_fails_to_start_is_removed_again_and_the_edit_is_set_aside() {
    with_cluster("undo", |c| {
        c.recorder_in("ha.d/resource.d", "broken", "[ $verb != start ] || exit 1");
        for line in ["node1 10.77.0.100 db broken", r"node1 10.77.0.100 db\nnode2 broken"] {
            let before = TWO.map(|node| files(c, node));
            edit(c, "node1", &format!("printf '{line}\\n' >haresources"));
            let words = ["broken", "node2: restored", "previous/haresources"];
            assert_fails(admin(c, "node1", "ha_propagate"), 1, &words);
            edit(c, "node1", "grep broken previous/haresources");
            assert_eq!(TWO.map(|node| files(c, node)), before);
            c.wait("the old line is in effect", || {
                TWO.iter()
                    .all(|node| status(c, node).groups.iter().map(|g| g.resources.len()).eq([2]))
            });
        }
    });
}

/// Like ssh, but sends a signal to the process group of its caller before or after a given request.
const INTERRUPTER: &str = r#"#!/bin/sh
n=0
step() {
	n=$((n + 1))
	if [ $n = "$STEP" ] && mkdir /run/interrupted 2>/dev/null; then sleep 0.02; kill -s "$SIGNAL" 0; fi
}
while read -r line; do
	step
	printf '%s\n' "$line"
	step
done | "$@"
"#;

#[test]
fn an_interruption_at_any_step_leaves_whole_files_and_a_second_run_completes_the_change() {
    with_cluster("interrupt", |c| {
        c.lab.script("node1", "ha.d/interrupt", INTERRUPTER).expect("written");
        let mut restorations = 0;
        for signal in ["INT", "KILL"] {
            for step in 1.. {
                edit(
                    c,
                    "node1",
                    &format!(
                        "rm -rf /run/interrupted; echo 'env {signal}{step}=1' >>ha.cf; sed -i 's/db$/db cache/; t; s/ cache//' haresources"
                    ),
                );
                let [new, old] = TWO.map(|node| files(c, node));
                let said = admin(
                    c,
                    "node1",
                    &format!("SIGNAL={signal} STEP={step} HA_SSH=\"$HA_DIR/interrupt $HA_SSH\" setsid -w ha_propagate"),
                );
                TWO.iter()
                    .for_each(|node| edit(c, node, "flock /run/heartbeat.propagate true"));
                let found = files(c, "node2");
                let is_allowed = match signal {
                    "INT" => found == *if said.out.contains("applied") { &new } else { &old },
                    _ => found == old || found == new,
                };
                assert!(
                    is_allowed && files(c, "node1") == new,
                    "{signal} {step}: {}{}{found}",
                    said.out,
                    said.err
                );
                restorations += usize::from(said.err.contains("node2: restored"));
                admin(c, "node1", "ha_propagate").good("the second run");
                assert_eq!(files(c, "node2"), new);
                if said.out.contains("applied") {
                    break;
                }
            }
        }
        assert!(restorations >= 2, "{restorations}");
    });
}

#[test]
fn a_key_is_replaced_only_by_the_steps_of_a_rotation() {
    with_cluster("keys", |c| {
        let (old, new) = ("1 sha1 key-of-the-lab", format!("2 xchacha20 {}", "9f86d081".repeat(8)));
        let propagate = |text: String| admin(c, "node1", &format!("echo '{text}' >$HA_DIR/authkeys && ha_propagate"));
        assert_fails(propagate(format!("auth 2\n{new}")), 1, &["KEY ROTATION"]);
        for text in [
            format!("auth 1\n{old}\n{new}"),
            format!("auth 2\n{old}\n{new}"),
            format!("auth 2\n{new}"),
        ] {
            assert!(!propagate(text).good("a step").contains("9f86"));
        }
        assert!(files(c, "node2").ends_with(&format!("authkeys 600\nauth 2\n{new}\n")));
    });
}

#[test]
fn settings_that_differ_are_reported_until_they_are_propagated() {
    with_cluster("differ", |c| {
        edit(
            c,
            "node2",
            "sed -i 's/^deadtime .*/deadtime 2500ms/; s/failback on/failback off/' ha.cf; sed -i s/5s/9s/ monitors; heartbeat -r",
        );
        for text in [
            "deadtime is 3000ms here, but node node2 has 2500ms",
            "auto_failback is on here",
            "different checks",
        ] {
            wait_problem(c, "node1", text);
        }
        admin(c, "node1", "ha_propagate").good("ha_propagate");
        c.wait("all is well", || status(c, "node1").problems.is_empty());
    });
}

#[test]
fn a_witness_key_is_replaced_only_if_the_witness_has_it() {
    let nodes = ["a", "b"];
    let Some(c) = witness::started("propagate", Mode::Haresources, &nodes).and_then(|c| ssh::serve(c, &nodes)) else {
        return;
    };
    let before = writer(&c, "a", "db");
    let propagate = || admin(&c, "a", "ha_propagate");
    assert!(propagate().good("a new lab").contains("already"));
    edit(&c, "a", "echo '# a comment' | tee -a haresources witness.key");
    propagate().good("ha_propagate");
    assert!(propagate().good("again").contains("already"));
    edit(&c, "a", "hb_keygen --witness --force");
    assert_fails(propagate(), 1, &["no reply from UDP port"]);
    witness::assert_undisturbed(&c, &before);
}

#[test]
fn a_node_that_is_added_joins_the_running_crm() {
    let Some(c) = Crm::make("propagate-crm", &THREE).and_then(|crm| ssh::serve(crm.c, &THREE)) else {
        return;
    };
    let crm = Crm {
        c,
        nodes: THREE.to_vec(),
    };
    for node in TWO {
        edit(
            &crm.c,
            node,
            "cp ha.cf three && sed -i '/^node node3/d; s/ node3//' ha.cf",
        );
        crm.c.start(node);
    }
    crm.wait_partition(&TWO, true);
    edit(&crm.c, "node3", "rm ha.cf authkeys");
    edit(&crm.c, "node1", "mv three ha.cf");
    admin(&crm.c, "node1", "ha_propagate").good("ha_propagate");
    crm.c.start("node3");
    crm.wait_partition(&THREE, true);
}

#[test]
fn a_node_keeps_its_own_name_for_an_interface() {
    with_cluster("names", |c| {
        edit(c, "node2", "sed -i 's,0.100,&/24/eth0,' haresources && heartbeat -r");
        let before = files(c, "node2");
        assert_fails(
            admin(c, "node1", "ha_propagate"),
            1,
            &["10.77.0.100/24/eth0, which would be replaced"],
        );
        assert_eq!(files(c, "node2"), before);
    });
}

#[test]
fn an_address_that_is_in_use_and_an_edit_that_is_not_named_are_refused() {
    with_cluster("doubts", |c| {
        edit(c, "node1", "sed -i s/0.100/0.200/ haresources");
        assert_fails(admin(c, "node1", "ha_propagate"), 1, &["answers for 10.77.0.200"]);
        assert_fails(
            admin(c, "node1", "ha_propagate monitors"),
            1,
            &["also apply its edited haresources"],
        );
    });
}

#[test]
fn a_wrong_check_restarts_nothing_and_is_withdrawn() {
    with_cluster("check", |c| {
        let before = TWO.map(|node| files(c, node));
        for node in TWO {
            edit(
                c,
                node,
                "printf '* tcp every=200ms 8080\n* repair grace=0\n' >>monitors",
            );
            wait_problem(c, node, "has never passed");
            let monitor = status(c, node).clients[0].pid;
            edit(c, node, &format!("kill -9 {monitor}"));
            assert_fails(
                admin(c, node, "ha_propagate"),
                1,
                &["monitors:2", "8080", "previous/monitors"],
            );
            assert_eq!(TWO.map(|node| files(c, node)), before);
            edit(c, node, "grep 8080 previous/monitors");
            c.wait("the old checks are back", || {
                TWO.iter().all(|node| !has_problem(c, node, "check"))
            });
        }
        // The standby learns from the owner that a check works. In a lab, each node has another HA_DIR.
        for node in TWO {
            edit(
                c,
                node,
                "echo '#!/bin/sh' >check; chmod +x check; ln -s $HA_DIR /run/ha.d",
            );
        }
        edit(
            c,
            "node1",
            r"printf '* script every=200ms /run/ha.d/check\n* repair grace=0\n' >>monitors",
        );
        admin(c, "node1", "ha_propagate").good("a working check");
        c.wait("the check is accepted", || {
            TWO.iter().all(|node| !has_problem(c, node, "check"))
        });
        for node in ["node2", "node1"] {
            edit(c, node, "echo false >>check");
            assert_fails(admin(c, node, "ha_propagate"), 1, &["has never passed"]);
            edit(c, node, "sed -i /false/d check");
            c.wait("the old script has run", || {
                !has_problem(c, "node1", "has never passed")
            });
        }
    });
}

fn has_problem(c: &Cluster, node: &str, words: &str) -> bool {
    status(c, node)
        .problems
        .iter()
        .any(|problem| problem.text.contains(words))
}

#[test]
fn the_scripts_of_the_site_are_compared_and_copied_and_other_files_stay() {
    with_cluster("scripts", |c| {
        const OTHERS: &str = "resource.d/Delay resource.d/app.conf resource.d/linked ipmi.cfg";
        edit(
            c,
            "node2",
            "touch /run/own; ln -s /run/own resource.d/linked; echo 2 >resource.d/extra; chmod -x resource.d/db; heartbeat -r",
        );
        wait_problem(c, "node1", "node2 is not ready for a failover: script db");
        for node in TWO {
            edit(
                c,
                node,
                &format!("echo '# only {node}' | tee -a resource.d/cache {OTHERS}; chmod +x ipmi.cfg; heartbeat -r"),
            );
        }
        for node in TWO {
            wait_problem(c, node, "resource.d/cache: node");
        }
        edit(
            c,
            "node1",
            r#"printf '#!/bin/sh\n[ $1 = stop ]\n' >resource.d/new; chmod 750 resource.d/new; echo 'node2 new' >>haresources"#,
        );
        assert_fails(admin(c, "node1", "ha_propagate"), 1, &["node2: restored"]);
        edit(
            c,
            "node2",
            "test ! -e resource.d/new && grep 'only node2' resource.d/cache",
        );

        edit(c, "node1", "grep -v esac resource.d/cache >resource.d/new");
        assert_fails(
            admin(c, "node1", "ha_propagate"),
            1,
            &["nothing was changed", "Syntax error"],
        );

        edit(
            c,
            "node1",
            "cat resource.d/cache >resource.d/new; mkdir -m 700 private; install -g daemon /dev/null private/db.sh",
        );
        edit(c, "node1", "echo '# . private/db.sh' >>resource.d/cache; heartbeat -r");
        wait_problem(c, "node1", "private/db.sh: node node2 lacks this script");
        wait_problem(c, "node2", "node node1 uses a script that this node lacks");
        admin(c, "node1", "ha_propagate").good("ha_propagate");
        edit(
            c,
            "node2",
            &format!("! grep 'only node1' {OTHERS} && grep 'only node1' resource.d/cache && test -e resource.d/extra"),
        );
        edit(
            c,
            "node2",
            "test $(stat -c %a resource.d/new) = 750 && grep 'only node2' previous/resource.d/cache",
        );
        edit(
            c,
            "node2",
            "test $(stat -c %a private) = 700 && test $(stat -c %G private/db.sh) = daemon",
        );
        let has_only_the_packaged_script = |node: &&str| {
            let problems = status(c, node).problems;
            let about_scripts: Vec<_> = problems.iter().filter(|p| p.text.contains("script")).collect();
            matches!(about_scripts[..], [only] if only.text.starts_with("resource.d/Delay: this packaged script"))
        };
        c.wait("the site's scripts are the same", || {
            TWO.iter().all(has_only_the_packaged_script)
        });
    });
}
