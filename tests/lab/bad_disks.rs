//! The default check of a file system that is full, refuses writes, stalls or hangs. Both nodes can reach its loop device.

use crate::cluster::{Cluster, Setup, skipped};
use crate::scripts::disks::{Controller, Disk};
use std::time::Duration;

const NODES: [&str; 2] = ["hello", "web"];
/// Like a database, it needs space to start.
const SERVICE: &str = r#"#!/bin/sh
case $1 in
start) echo start >>/run/starts; fallocate -l 4M /run/data/log && rm /run/data/log && touch /run/up ;;
stop) rm -f /run/up ;;
status) if [ -e /run/up ]; then echo running; else echo stopped; exit 3; fi ;;
esac
"#;
/// Unlike `status`, it has to wait for the disk.
const WRITES: &str = "* script every=500ms timeout=2s /bin/dd if=/dev/zero of=/run/data/probe count=1 conv=fsync\n";

struct Site {
    c: Cluster,
    disk: Disk,
}

impl Site {
    fn new(test: &str, disk: impl FnOnce() -> Option<Disk>, layout: &str, checks: &str) -> Option<Self> {
        if !ha::sys::process::is_root() {
            skipped("tests with bad disks: they need root");
            return None;
        }
        let disk = disk()?;
        let filesystem = format!("Filesystem::{}::/run/data::ext4", disk.device);
        let setup = Setup {
            haresources: layout.replace("FS", &filesystem),
            more: "respawn root /usr/lib/heartbeat/hb_monitor\n".to_owned(),
            ..Setup::failback("off")
        };
        let c = setup.make(test)?;
        let monitors = format!("* status every=500ms\n* repair grace=200ms\n{checks}");
        for node in NODES {
            c.lab.script(node, "ha.d/resource.d/db", SERVICE).expect("a script");
            c.lab.write(node, "ha.d/monitors", &monitors).expect("written");
            c.start(node);
        }
        c.all_active(&NODES);
        c.stable(&NODES);
        let site = Self { c, disk };
        site.wait_for_service("hello");
        Some(site)
    }

    fn holds(&self, node: &str, script: &str) -> bool {
        self.c.shell(node, script).code == Some(0)
    }

    #[track_caller]
    fn wait_for_service(&self, node: &str) {
        let works = "test -e /run/up && grep ' /run/data ' /proc/self/mounts && touch /run/data/row";
        self.c.wait(&format!("{node} is serving"), || self.holds(node, works));
    }

    #[track_caller]
    fn wait_for_status(&self, node: &str, words: &str) {
        let shows = || self.c.run(node, &["cl_status", "status"]).out.contains(words);
        self.c.wait_within(Duration::from_secs(90), words, shows);
    }

    #[track_caller]
    fn expect_no_move(&self) {
        assert!(!self.holds("web", "test -e /run/starts"), "{}", self.c.lab.logs());
    }

    fn starts(&self) -> usize {
        self.c.shell("hello", "cat /run/starts").out.lines().count()
    }
}

const ONE_LINE: &str = "hello 10.77.0.100 FS db\n";

#[test]
fn a_file_system_that_refuses_writes_fails_over_or_is_mounted_again() {
    let Some(site) = Site::new("refused-writes", Disk::ext4, ONE_LINE, "") else {
        return;
    };
    site.c.shell("hello", "mount -o remount,abort /run/data").good("abort");
    site.wait_for_service("web");
    site.wait_for_status("web", "a write was refused");
    // It has failed on the only other node.
    site.c.shell("web", "mount -o remount,ro /run/data").good("remount");
    site.wait_for_service("web");
    assert_eq!(site.c.shell("web", "ls -A /run/data").out, "lost+found\nrow\n");
    assert_eq!(site.starts(), 1);
}

#[test]
fn a_full_file_system_is_named_and_stays_mounted_until_there_is_room() {
    let layouts = [
        ("full-disk", ONE_LINE),
        ("full-sibling", "hello FS\nhello 10.77.0.100 db\n"),
    ];
    crate::wait::in_parallel(layouts, |(name, layout)| {
        let Some(site) = Site::new(name, Disk::ext4, layout, "") else {
            return;
        };
        let leave = |kib| {
            format!("fallocate -l $(($(df -k --output=avail /run/data | tail -n 1) - {kib}))K /run/data/big{kib}")
        };
        site.c.shell("hello", &leave(1500)).good("fallocate");
        site.wait_for_status("hello", "/run/data is almost full");
        let fill = "cat /dev/zero >/run/data/big; rm /run/up";
        site.c.shell("hello", fill).good("fill");
        site.wait_for_status("web", "/run/data is full, and stays mounted");
        site.c.wait("the restarts are used up", || site.starts() >= 4);
        crate::crm::stays("it is mounted", Duration::from_secs(2), || {
            site.holds("hello", "test -e /run/data/big")
        });
        assert!(site.holds("hello", "rm /run/data/big*"));
        site.wait_for_service("hello");
        site.expect_no_move();

        // A node that takes over does not send it back.
        let said = site.c.shell("hello", "cat /dev/zero >/run/data/big; hb_standby");
        assert!(
            said.code != Some(0) && said.err.contains("could not start"),
            "{}{}",
            said.out,
            said.err
        );
        site.wait_for_status("web", "/run/data is full, and stays mounted");
        assert!(site.holds("web", "rm /run/data/big"));
        site.wait_for_service("web");
    });
}

#[test]
fn a_lack_of_inodes_is_reported() {
    let few = || Disk::with(32, &["mkfs.ext4", "-q", "-F", "-N", "200"]);
    let Some(site) = Site::new("few-inodes", few, ONE_LINE, "") else {
        return;
    };
    let fill = "cd /run/data; n=0; while touch $n; do n=$((n + 1)); done";
    site.c.shell("hello", fill).good("touch");
    for node in NODES {
        site.wait_for_status(node, "is full (0 % of its inodes are free)");
        assert!(site.c.run(node, &["cl_status", "check"]).out.starts_with("CRITICAL"));
    }
    assert!(site.holds("hello", "rm /run/data/[0-9]*"));
    site.c.wait("the problem has ended on the peer", || {
        !site.c.run("web", &["cl_status", "status"]).out.contains("is full")
    });
    site.expect_no_move();
}

#[test]
fn a_frozen_file_system_is_a_problem_on_both_nodes_and_is_not_blamed_on_its_disk() {
    let Some(site) = Site::new("frozen", Disk::ext4, ONE_LINE, "") else {
        return;
    };
    site.c.shell("hello", "fsfreeze --freeze /run/data").good("fsfreeze");
    let thaw = "(sleep 100; fsfreeze --unfreeze /run/data) >/dev/null 2>&1 &";
    site.c.shell("hello", thaw).good("a safeguard");
    site.wait_for_status(
        "web",
        "/run/data is not completing writes: the file system may be frozen",
    );
    site.c.shell("hello", "fsfreeze --unfreeze /run/data").good("fsfreeze");
    site.wait_for_service("hello");
    assert_eq!(site.starts(), 1);
    site.expect_no_move();
}

#[test]
fn a_stall_is_a_warning_and_only_a_hang_fails_over() {
    let Some(controller) = Controller::new("hung-disk") else {
        return;
    };
    let Some(site) = Site::new("hung-disk", || controller.disk(), ONE_LINE, WRITES) else {
        return;
    };
    let stall = controller.stall();
    site.wait_for_status("hello", "/run/data is slow to complete writes");
    let writers = site
        .c
        .shell("hello", "grep -lsz '^HA_MONITOR_WRITE=' /proc/[0-9]*/environ");
    assert_eq!(writers.out.lines().count(), 1);
    drop(stall);
    site.wait_for_service("hello");
    let is_well = || {
        !site
            .c
            .run("hello", &["cl_status", "status"])
            .out
            .contains("/run/data is")
    };
    site.c.wait("the warning has gone", is_well);
    assert_eq!(site.starts(), 1, "{}", site.c.lab.logs());
    site.expect_no_move();

    let stall = controller.stall();
    let name = site.disk.device.trim_start_matches("/dev/");
    site.wait_for_status("web", &format!("the disk {name} has stopped completing writes"));
    // Nothing can reset the owner, so the failover has to wait for its unmount.
    site.expect_no_move();
    drop(stall);
    site.wait_for_service("web");
    assert_eq!(site.c.node_status("web", "hello"), "active");
}
