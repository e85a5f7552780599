//! The services' own configuration files, edited packaged scripts, and what lies beneath or outside a mirror.

use crate::cluster::{Cluster, Setup, VIP};
use crate::crm::TWO;
use crate::ssh::{self, admin, assert_fails};
use crate::witness::{status, wait_problem};

/// Runs `prepare` on both nodes, and starts them with this line for node1.
fn cluster(name: &str, resources: &str, prepare: &str) -> Option<Cluster> {
    let setup = Setup {
        nodes: TWO.to_vec(),
        deadtime: "3",
        haresources: format!("node1 {VIP} {resources}\n"),
        ..Setup::failback("on")
    };
    let c = setup.make(&format!("service-files-{name}"))?;
    c.recorder("postgresql");
    for node in TWO {
        c.shell(node, &format!("set -e; {prepare}")).good(prepare);
    }
    let c = ssh::serve(c, &TWO)?;
    TWO.iter().for_each(|node| c.start(node));
    c.stable(&TWO);
    Some(c)
}

#[track_caller]
fn wait_agreed(c: &Cluster) {
    let is_quiet = |node: &&str| {
        let nodes = status(c, node).nodes;
        nodes.iter().all(|n| {
            n.service_files_differ.is_empty() && n.packaged_scripts_differ.is_empty() && n.unmirrored.is_empty()
        })
    };
    c.wait("the nodes agree", || TWO.iter().all(is_quiet));
}

const LISTED: &str = r"mkdir -p /run/app/15/conf.d; cd /run/app; echo a >15/hba; echo secret >key; chmod 600 key; uname -n >local
    printf '/run/app\r\n!/run/app/local\r\n' >$HA_DIR/service-files";
const CONTENTS: &str =
    "cd /run/app; find . ! -name local ! -name '*~' -printf '%p %y %m %u %l\n' | sort; cat */hba key";

#[test]
fn a_difference_holds_back_every_planned_move_until_one_command_has_removed_it() {
    let Some(c) = cluster("listed", "postgresql", LISTED) else {
        return;
    };
    c.shell("node2", "echo b >>/run/app/15/hba; touch /run/app/15/hba~")
        .good("the edit");
    for node in TWO {
        wait_problem(&c, node, "/run/app/15/hba; run ha_propagate /run/app on");
    }
    for (node, command) in [
        ("node1", "hb_standby"),
        ("node2", "hb_takeover"),
        ("node1", "hb_maintenance standby"),
    ] {
        assert_fails(c.shell(node, command), 1, &["/run/app/15/hba", "--force"]);
    }
    assert_eq!(c.calls("node1"), ["postgresql start"]);
    let plain = admin(&c, "node1", "ha_propagate");
    assert!(
        plain.err.contains("node2: /run/app differs") && !plain.out.contains("already"),
        "{plain:?}"
    );

    let upgrade = "cd /run/app; cp -a 15 17; rm -r 15; chown -R daemon 17; ln -s 17 current; echo new-secret >key";
    c.shell("node1", upgrade).good("the upgrade");
    wait_problem(&c, "node2", "/run/app/17 (only there)");
    let output = admin(&c, "node1", "ha_propagate /run/app/").good("ha_propagate");
    assert!(!output.contains("secret"), "{output}");
    assert_eq!(c.shell("node2", CONTENTS).out, c.shell("node1", CONTENTS).out);
    let kept = "cat /run/app/local $HA_DIR/previous/run/app/key $HA_DIR/previous/run/app/15/hba";
    assert_eq!(c.shell("node2", kept).out, "node2\nsecret\na\nb\n");
    wait_agreed(&c);
    c.run("node1", &["hb_standby"]).good("hb_standby");
    for path in ["/run/app/local", "/etc/passwd"] {
        assert_fails(
            admin(&c, "node1", &format!("ha_propagate {path}")),
            1,
            &["not among the files"],
        );
    }
}

#[test]
fn a_copy_removes_and_overwrites_nothing_else() {
    let Some(c) = cluster("careful", "postgresql", LISTED) else {
        return;
    };
    let copy = |path: &str| admin(&c, "node1", &format!("ha_propagate {path}"));
    c.shell(
        "node2",
        "mkdir /run/other; echo kept >/run/other/x; ln -s /run/other /run/app/extra",
    )
    .good("a link");
    for round in ["1", "2"] {
        c.shell(
            "node1",
            &format!("mkdir -p /run/app/extra; echo {round} >/run/app/extra/x"),
        )
        .good("the edit");
        copy("/run/app").good("ha_propagate");
    }
    assert_eq!(c.shell("node2", "cat /run/other/x /run/app/extra/x").out, "kept\n2\n");

    // Neither a large file nor an excluded one that only one node has is an obstacle.
    let large = "truncate -s 2M /run/app/large; echo '!/run/app/15/conf.d/own' >>$HA_DIR/service-files";
    TWO.iter().for_each(|node| drop(c.shell(node, large).good(large)));
    c.shell("node1", "touch /run/app/15/conf.d/own").good("touch");
    assert!(copy("/run/app").good("ha_propagate").contains("already"));
    wait_agreed(&c);

    let on_peer = |script: &str| admin(&c, "node1", &format!("$HA_SSH node2 '{script}'")).good(script);
    c.shell("node1", "mkdir /run/app/data").good("mkdir");
    on_peer("mkdir /run/app/data && mount -t tmpfs none /run/app/data && touch /run/app/data/rows");
    assert_fails(
        copy("/run/app"),
        4,
        &["would be removed from the file system at /run/app/data"],
    );
    on_peer("test -e /run/app/data/rows && umount /run/app/data");

    c.shell("node1", "rm -r /run/app").good("rm");
    assert_fails(copy("/run/app"), 1, &["does not exist here"]);
    assert_fails(copy("/run/app --force"), 4, &["it contains /run/app/local"]);
    c.shell("node2", "test -e /run/app/local && test -e /run/app/key")
        .good("the files");
}

#[test]
fn a_difference_delays_a_failback_but_never_a_failover() {
    let Some(c) = cluster("failback", "postgresql", LISTED) else {
        return;
    };
    c.shell("node2", "echo b >>/run/app/15/hba").good("the edit");
    wait_problem(&c, "node1", "/run/app/15/hba");
    c.stop("node1");
    c.wait("the failover", || {
        c.calls("node2").contains(&"postgresql start".to_owned())
    });
    c.start("node1");
    wait_problem(&c, "node1", "/run/app/15/hba");
    c.stable(&TWO);
    assert_eq!(c.owners("node2", &VIP.to_string()), ["node2"]);
    admin(&c, "node2", "ha_propagate /run/app").good("ha_propagate");
    c.wait("the failback", || c.owners("node2", &VIP.to_string()) == ["node1"]);
    c.shell("node1", "echo c >>/run/app/15/hba").good("the edit");
    wait_problem(&c, "node1", "/run/app/15/hba");
    c.run("node1", &["hb_standby", "--force"]).good("--force");
}

/// Large files take longer to read than the command takes to arrive.
#[test]
fn a_move_waits_for_the_comparison_of_an_edit_on_either_node() {
    let prepare = format!("{LISTED}; for n in $(seq 16); do truncate -s 1M large$n; done; uname -n >key");
    let Some(c) = cluster("overtaken", "postgresql", &prepare) else {
        return;
    };
    wait_problem(&c, "node1", "/run/app/key");
    c.shell("node1", "echo node2 >/run/app/key").good("the correction");
    wait_agreed(&c);
    for (editor, node, command) in [
        ("node1", "node1", "hb_standby"),
        ("node2", "node1", "hb_standby"),
        ("node1", "node2", "hb_takeover"),
        ("node1", "node1", "hb_maintenance standby"),
    ] {
        let file = c.lab.files(editor).run().join("app/15/hba");
        std::fs::write(&file, "b\n").expect("the edit");
        assert_fails(c.shell(node, command), 1, &["/run/app"]);
        std::fs::write(&file, "a\n").expect("the correction");
        wait_agreed(&c);
    }
    assert!(c.calls("node2").is_empty());
    c.shell("node1", "hb_standby").good("the move");
}

#[test]
fn an_edited_packaged_script_is_noticed_and_copied_if_it_is_named() {
    let prepare = format!(
        "install -D {}/ha.d/rc.d/status $HA_DIR/rc.d/status",
        env!("CARGO_MANIFEST_DIR")
    );
    let Some(c) = cluster("packaged", "postgresql", &prepare) else {
        return;
    };
    c.shell("node2", "echo 'logger hook' >>$HA_DIR/rc.d/status && heartbeat -R")
        .good("the edit");
    for node in TWO {
        wait_problem(&c, node, "rc.d/status: this packaged script has been edited");
        let said = admin(&c, node, "ha_propagate");
        assert!(said.err.contains("run ha_propagate rc.d/status"), "{said:?}");
    }
    admin(&c, "node2", "ha_propagate rc.d/status").good("ha_propagate");
    c.shell(
        "node1",
        "grep -q hook $HA_DIR/rc.d/status && test -x $HA_DIR/rc.d/status && heartbeat -R",
    )
    .good("the copy");
    wait_agreed(&c);
}

/// The resource file and the directories are as version 0.4.0 left them. A tmpfs is mounted in place of DRBD.
#[test]
fn the_files_of_a_mirrored_database_are_watched_without_any_setting() {
    let prepare = "mount -t tmpfs none /etc/drbd.d; echo '# hb_setup: /run/data 0a-0b' >/etc/drbd.d/r0.res
        mount -t tmpfs none /etc/postgresql; mkdir -p /etc/postgresql/15/main /run/data/main/.ssh
        uname -n >/run/data/main/rows; touch /run/data/main/.ssh/authorized_keys
        echo \"data_directory = '/run/data/main'\" >/etc/postgresql/15/main/postgresql.conf";
    let Some(c) = cluster("mirror", "Filesystem::tmpfs::/run/data::tmpfs postgresql", prepare) else {
        return;
    };
    c.shell("node1", "echo current >/run/data/rows").good("a write");
    for node in TWO {
        wait_problem(&c, "node2", &format!("run hb_setup --put-aside on {node}"));
        let output = c.run(node, &["hb_setup", "--put-aside"]).good("--put-aside");
        assert!(output.contains("/run/data.original"), "{output}");
        assert_eq!(c.shell(node, "cat /run/data.original/main/rows").out.trim(), node);
    }
    assert_eq!(
        TWO.map(|node| c.shell(node, "find /run/data -type f").out),
        ["/run/data/rows\n", "/run/data/main/.ssh/authorized_keys\n"]
    );
    c.shell(
        "node2",
        "touch /run/data/new && hb_setup --put-aside && test -e /run/data.original.2/new",
    )
    .good("again");

    // Without its line, node1 would see no files of PostgreSQL below /etc.
    let edit = "cd $HA_DIR; cp haresources /run/lines; sed -i 's/ Filesystem.*//' haresources";
    let listed = "echo /etc/hostname >$HA_DIR/service-files";
    TWO.iter().for_each(|node| drop(c.shell(node, listed).good(listed)));
    c.shell("node1", edit).good(edit);
    assert_fails(
        admin(&c, "node1", "ha_propagate /etc"),
        1,
        &["node2 compares /etc/postgresql"],
    );
    c.shell("node1", "cp /run/lines $HA_DIR/haresources").good("cp");

    let set = |directory: &str| format!("pg_conftool 15 main set data_directory {directory}");
    c.shell("node1", &set("/run/data/restored")).good("the edit");
    wait_problem(&c, "node1", "postgresql.conf");
    assert_fails(c.shell("node1", "hb_standby"), 1, &["/etc/postgresql"]);
    for node in TWO {
        c.shell(node, &set("/srv/restored")).good("the edit");
    }
    wait_problem(
        &c,
        "node2",
        "node node1: postgresql keeps data in /srv/restored, which is not on the mirror",
    );
    assert_fails(c.shell("node1", "hb_standby"), 1, &["not on the mirror"]);
    c.shell("node1", &set("/run/data/restored")).good("the edit");
    admin(&c, "node1", "ha_propagate /etc/postgresql").good("ha_propagate");
    wait_agreed(&c);
    assert!(
        status(&c, "node1")
            .nodes
            .iter()
            .all(|node| node.hidden_files.is_empty())
    );
    assert_eq!(c.calls("node1"), ["postgresql start"]);

    let local_disk = "mkdir /run/data/restored && mount -t tmpfs none /run/data/restored && heartbeat -R";
    c.shell("node1", local_disk).good(local_disk);
    wait_problem(&c, "node2", "keeps data in /run/data/restored");
}
