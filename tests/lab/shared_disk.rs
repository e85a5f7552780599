//! A service on an ext4 file system that both nodes can mount. The kernel's mount tables and the service's own file are the
//! judges.

use crate::cluster::{Cluster, Setup, VIP, skipped};
use crate::scripts::disks::Disk;
use crate::wait;
use std::time::Duration;

const NODES: [&str; 2] = ["hello", "web"];
const TWO_LINES: &str = "hello FS\nhello VIP db\n";

/// Each start adds a row with the node's name. The process keeps its directory busy, and works without the disk too.
const DB: &str = r#"#!/bin/sh
runs() { [ -e /run/db.pid ] && [ -e /proc/$(cat /run/db.pid)/cwd ]; }
[ ! -e /run/cannot-$1 ] || exit 1
case $1 in
start)
	cd /run/data && uname -n >>rows || exit 1
	setsid sleep 600 </dev/null >/dev/null 2>&1 &
	echo $! >/run/db.pid ;;
stop) while runs; do kill $(cat /run/db.pid); sleep 0.02; done; rm -f /run/db.pid ;;
status) if runs; then echo running; else echo stopped; exit 3; fi ;;
esac
"#;

struct Site {
    cluster: Cluster,
    disk: Disk,
}

impl Site {
    /// The disk is not attached yet, and heartbeat is not running.
    fn new(test: &str, file: &str) -> Option<Self> {
        if !ha::sys::process::is_root() {
            skipped("tests with a shared disk: they need root");
            return None;
        }
        let disk = Disk::ext4()?;
        let cluster = Setup::failback("off").make(&format!("disk-{test}"))?;
        let site = Self { cluster, disk };
        for node in NODES {
            site.cluster
                .lab
                .script(node, "ha.d/resource.d/db", DB)
                .expect("a script");
            site.run(node, "mkdir /run/data");
            site.write(node, file);
        }
        Some(site)
    }

    fn started(test: &str, file: &str) -> Option<Self> {
        let site = Self::new(test, file)?;
        site.attach();
        site.start();
        site.expect_rows("hello", 1);
        Some(site)
    }

    fn attach(&self) {
        for node in NODES {
            self.run(node, &format!("ln -s {} /run/disk", self.disk.device));
        }
    }

    fn start(&self) {
        NODES.iter().for_each(|node| self.cluster.start(node));
    }

    #[track_caller]
    fn run(&self, node: &str, script: &str) -> String {
        self.cluster.shell(node, script).good(script)
    }

    /// `FS` stands for the file system, and `VIP` for the address.
    fn write(&self, node: &str, file: &str) {
        let text = file
            .replace("FS", "Filesystem::/run/disk::/run/data::ext4")
            .replace("VIP", &VIP.to_string());
        self.cluster
            .lab
            .write(node, "ha.d/haresources", &text)
            .expect("written");
    }

    fn nodes_where(&self, condition: &str) -> Vec<&'static str> {
        NODES
            .into_iter()
            .filter(|node| self.cluster.shell(node, condition).code == Some(0))
            .collect()
    }

    fn mounts(&self) -> Vec<&'static str> {
        self.nodes_where("mountpoint -q /run/data")
    }

    /// Waits until the service on this node is using the disk, and has added the given row. Nothing may run elsewhere.
    #[track_caller]
    fn expect_rows(&self, node: &str, count: usize) {
        let condition = format!(
            "mountpoint -q /run/data && [ /proc/$(cat /run/db.pid)/cwd -ef /run/data ] && [ $(wc -l </run/data/rows) = {count} ]"
        );
        self.cluster.wait(&format!("{node} has written row {count}"), || {
            self.cluster.shell(node, &condition).code == Some(0)
        });
        assert_eq!(self.mounts(), [node]);
        assert_eq!(self.nodes_where("[ -e /run/db.pid ]"), [node]);
        self.cluster.stable(&[node]);
    }

    /// The rows that were written beneath the mount points.
    fn lost_rows(&self) -> usize {
        let script = "unshare -m sh -c 'umount -l /run/data; touch /run/data/rows; cat /run/data/rows'";
        NODES.iter().map(|node| self.run(node, script).lines().count()).sum()
    }

    fn wait_failures(&self) {
        for node in NODES {
            self.cluster.wait(&format!("a start fails on {node}"), || {
                self.cluster.counter(node, "failures") > 0
            });
        }
    }
}

#[test]
fn a_service_waits_for_a_late_disk() {
    let Some(site) = Site::new("late", TWO_LINES) else {
        return;
    };
    site.start();
    site.wait_failures();
    site.attach();
    site.cluster.wait("the disk is mounted", || !site.mounts().is_empty());
    site.expect_rows(site.mounts()[0], 1);
    assert_eq!(site.lost_rows(), 0);
}

#[test]
fn an_undone_standby_returns_the_disk_with_its_service() {
    let Some(site) = Site::started("undone", TWO_LINES) else {
        return;
    };
    site.run("web", "touch /run/cannot-start");
    site.run("hello", "! hb_maintenance standby");
    site.expect_rows("hello", 2);
    assert_eq!(site.lost_rows(), 0);
}

#[test]
fn a_crashed_service_fails_over_with_its_disk() {
    let Some(site) = Site::new("crash", TWO_LINES) else {
        return;
    };
    site.cluster.monitor_status();
    site.run("hello", "echo '* status every=500ms' >${HA_DIR:-/etc/ha.d}/monitors");
    site.attach();
    site.start();
    site.expect_rows("hello", 1);
    site.run("hello", "touch /run/cannot-start; kill $(cat /run/db.pid)");
    site.expect_rows("web", 2);
    assert_eq!(site.lost_rows(), 0);
}

#[test]
fn a_shutdown_keeps_the_disk_while_its_service_cannot_be_stopped() {
    let Some(site) = Site::started("stuck", TWO_LINES) else {
        return;
    };
    site.run("hello", "touch /run/cannot-stop; kill $(cat /run/heartbeat.pid)");
    // This is longer than the ten attempts to stop the service.
    let moved = wait::poll(Duration::from_secs(13), Duration::from_secs(1), || {
        (site.mounts() != ["hello"]).then_some(())
    });
    assert!(moved.is_none(), "{}", site.cluster.lab.logs());
    site.run("hello", "rm /run/cannot-stop");
    site.expect_rows("web", 2);
}

#[test]
fn a_service_is_restarted_only_on_the_disk_that_a_reload_inserts() {
    let Some(site) = Site::new("insert", "hello VIP db\n") else {
        return;
    };
    site.start();
    site.cluster
        .wait("the service runs without a disk", || site.lost_rows() == 1);
    for node in ["web", "hello"] {
        site.write(node, "hello VIP FS db\n");
        site.run(node, "kill -HUP $(cat /run/heartbeat.pid)");
    }
    site.wait_failures();
    site.attach();
    site.cluster.wait("the disk is mounted", || !site.mounts().is_empty());
    site.expect_rows(site.mounts()[0], 1);
    assert_eq!(site.lost_rows(), 1);
}

#[test]
fn the_disk_of_a_paused_group_is_left_to_the_administrator() {
    let Some(site) = Site::new("paused", "hello VIP FS db\n") else {
        return;
    };
    site.attach();
    for node in NODES {
        site.run(node, "touch /run/cannot-start");
    }
    site.start();
    site.wait_failures();
    site.run("hello", "hb_maintenance pause db");
    site.cluster.wait("the last attempt has ended", || {
        site.nodes_where("cl_status status | grep -q 'the group is paused'") == NODES
    });
    site.run("web", "mount /run/disk /run/data");
    site.run("hello", "rm /run/cannot-start");
    // This is longer than the pause before the first retry.
    let retried = wait::poll(Duration::from_secs(10), Duration::from_secs(1), || {
        (site.mounts() != ["web"]).then_some(())
    });
    assert!(retried.is_none(), "{}", site.cluster.lab.logs());
    site.run("hello", "hb_maintenance resume db");
    site.expect_rows("hello", 1);
}
