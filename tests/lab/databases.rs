//! PostgreSQL on a shared ext4 file system, judged by the rows that survive, an open session and the kernel's mount table.

use crate::cluster::{Cluster, Setup, VIP, skipped};
use crate::scripts::disks::Disk;
use crate::witness::wait_problem;
use ha::lab::{CLIENT, Inside};
use std::path::Path;

const NODES: [&str; 2] = ["hello", "web"];
const PROGRAMS: &str = "/usr/lib/postgresql/15/bin";
const AS_OWNER: &str = "setpriv --reuid postgres --regid postgres --clear-groups";

struct Site {
    cluster: Cluster,
    disk: Disk,
}

impl Site {
    /// The disk has an empty table, and hello has a copy of it beneath the mount point, as after a migration.
    fn new(test: &str) -> Option<Self> {
        if !Path::new(PROGRAMS).exists() || !ha::sys::process::is_root() {
            skipped("tests with a database: they need root and PostgreSQL 15");
            return None;
        }
        let disk = Disk::with(96, &["mkfs.ext4", "-q", "-F"])?;
        let cluster = Setup::failback("off").make(test)?;
        // `status` answers like Debian's init script, without the word "running".
        let script = format!(
            r#"#!/bin/sh
ctl() {{ {AS_OWNER} {PROGRAMS}/pg_ctl -D /run/data/pg "$@"; }}
runs() {{ {PROGRAMS}/pg_isready -q -h 127.0.0.1 -U postgres; }}
cd /
case $1 in
start) ctl -l /run/data/pg/log -o "-h 0.0.0.0 -k '' -c dynamic_shared_memory_type=mmap" start ;;
stop) if runs; then ctl stop; fi ;;
status) if runs; then echo "15/main (port 5432): online"; else echo "15/main (port 5432): down"; exit 3; fi ;;
esac
"#
        );
        for node in NODES {
            cluster
                .lab
                .script(node, "ha.d/resource.d/database", &script)
                .expect("a script");
            cluster.shell(node, "mkdir /run/data").good("mkdir");
        }
        let prepare = format!(
            "set -e; cd /; install -d -o postgres /run/data/pg /run/new
             {AS_OWNER} {PROGRAMS}/initdb --no-sync --no-locale --wal-segsize=1 /run/data/pg
             echo 'host all all samenet trust' >>/run/data/pg/pg_hba.conf
             echo 'create table rows (n int)' | {AS_OWNER} {PROGRAMS}/postgres --single -D /run/data/pg postgres
             mount {} /run/new; cp -a /run/data/pg /run/new; umount /run/new",
            disk.device
        );
        cluster.shell("hello", &prepare).good("initdb");
        Some(Self { cluster, disk })
    }

    /// `FS` stands for the file system, and `VIP` for the address.
    fn write(&self, node: &str, file: &str) {
        let filesystem = format!("Filesystem::{}::/run/data::ext4", self.disk.device);
        let text = file.replace("FS", &filesystem).replace("VIP", &VIP.to_string());
        self.cluster
            .lab
            .write(node, "ha.d/haresources", &text)
            .expect("written");
    }

    fn mount(&self, node: &str) -> String {
        self.cluster.shell(node, "grep ' /run/data ' /proc/self/mounts").out
    }

    fn query(&self, node: &str, sql: &str) -> String {
        let command = format!("{PROGRAMS}/psql -qtA -h 127.0.0.1 -U postgres -c '{sql}'");
        self.cluster.shell(node, &command).out.trim().to_owned()
    }

    /// Waits until the node serves from the disk, and commits one more row.
    #[track_caller]
    fn add_row(&self, node: &str, total: usize) {
        self.cluster
            .wait("the disk is mounted", || !self.mount(node).is_empty());
        self.cluster
            .wait("the database answers", || self.query(node, "select 1") == "1");
        self.cluster.stable(&NODES);
        let count = self.query(
            node,
            "insert into rows values (1); select count(*) from rows where n = 1",
        );
        assert_eq!(count, total.to_string(), "{}", self.cluster.lab.logs());
    }

    /// A client inserts rows through the address during `event`. Afterwards, `owner` must have all that were acknowledged.
    #[track_caller]
    fn keeps_every_row(&self, owner: &str, event: impl FnOnce()) {
        let c = &self.cluster;
        let insert = format!(
            "until [ -e /run/enough ]; do
                 PGCONNECT_TIMEOUT=2 {PROGRAMS}/psql -qtA -h {VIP} -U postgres -c 'insert into rows values (7) returning n'
             done >/run/committed 2>/dev/null"
        );
        let mut client = c.spawn(CLIENT, &["sh", "-c", &insert]);
        c.wait("the client has a row", || {
            !c.shell(CLIENT, "cat /run/committed").out.is_empty()
        });
        event();
        c.shell(CLIENT, "touch /run/enough").good("touch");
        client.wait().expect("the client ends");
        let acknowledged = c.shell(CLIENT, "cat /run/committed").out.lines().count();
        let stored = self.query(owner, "select count(*) from rows where n = 7");
        let stored: usize = stored.parse().expect("a number");
        assert!(
            stored >= acknowledged,
            "{stored} of {acknowledged} rows\n{}",
            c.lab.logs()
        );
    }
}

/// A client's single connection to the address, which inserts numbered rows. It never reconnects.
struct Session<'a> {
    cluster: &'a Cluster,
    psql: Inside,
}

impl<'a> Session<'a> {
    fn open(cluster: &'a Cluster) -> Self {
        let script = format!(
            "n=0; until [ -e /run/enough ]; do n=$((n + 1)); echo \"insert into rows values ($n) returning n;\"; sleep 0.1; done |
             {PROGRAMS}/psql -qtA -v ON_ERROR_STOP=1 -h {VIP} -U postgres >/run/committed 2>/run/errors"
        );
        let psql = cluster.spawn(CLIENT, &["sh", "-c", &script]);
        Self { cluster, psql }
    }

    fn read(&self, file: &str) -> String {
        std::fs::read_to_string(self.cluster.lab.files(CLIENT).run().join(file)).unwrap_or_default()
    }

    /// Waits for more commits, which shows that the connection has survived the event.
    #[track_caller]
    fn survives(&self, event: &str) {
        let before = self.read("committed").lines().count();
        self.cluster.wait(&format!("commits after {event}"), || {
            assert_eq!(self.read("errors"), "", "after {event}\n{}", self.cluster.lab.logs());
            self.read("committed").lines().count() >= before + 5
        });
    }

    /// Returns the numbers of the committed rows.
    fn close(mut self) -> String {
        self.cluster.shell(CLIENT, "touch /run/enough").good("touch");
        let status = self.psql.wait().expect("psql ends");
        assert!(status.success(), "{}", self.read("errors"));
        self.read("committed")
    }
}

#[test]
fn a_session_survives_the_failure_edit_and_move_of_an_unrelated_line() {
    let Some(site) = Site::new("session") else { return };
    let c = &site.cluster;
    let write = |node, first_line| site.write(node, &format!("hello {first_line}\nhello FS database VIP\n"));
    let edit = |first_line| {
        NODES.iter().for_each(|node| write(node, first_line));
        NODES.map(|node| c.reload(node).code)
    };
    let count = |node, call| c.calls(node).iter().filter(|made| *made == call).count();
    let refusal = "if [ $verb = start ] && [ -e /run/broken ]; then exit 1; fi";
    c.recorder("www");
    c.recorder_in("ha.d/resource.d", "mail", refusal);
    c.monitor_status();
    for node in NODES {
        c.lab
            .write(node, "ha.d/monitors", "* status every=500ms\n")
            .expect("written");
        write(node, "10.77.0.101 www");
        c.start(node);
    }
    c.wait("the database answers", || site.query("hello", "select 1") == "1");
    c.stable(&NODES);
    let session = Session::open(c);
    session.survives("the start");

    c.shell("hello", "rm /run/www.started").good("the crash");
    c.wait("www is restarted", || count("hello", "www start") == 2);
    session.survives("a crash");

    c.shell("hello", "touch /run/broken").good("touch");
    assert_eq!(edit("10.77.0.101 www mail"), [Some(1), Some(0)]);
    session.survives("a failed start");
    c.shell("hello", "rm /run/broken").good("rm");
    c.wait("mail is retried", || count("hello", "mail start") == 1);
    session.survives("a retry");

    assert_eq!(edit("10.77.0.101 mail"), [Some(0), Some(0)]);
    c.wait("www is removed", || count("hello", "www stop") == 2);
    c.stable(&NODES);
    session.survives("an edit");

    c.run("hello", &["hb_standby", "10.77.0.101"]).good("hb_standby");
    c.wait("mail moves", || count("web", "mail start") == 1);
    c.stable(&NODES);
    session.survives("a move");
    c.run("hello", &["hb_takeover", "10.77.0.101"]).good("hb_takeover");
    c.wait("mail returns", || count("hello", "mail start") > 1);
    c.stable(&NODES);
    session.survives("the move back");

    // The rows must be on the disk, and not in the copy beneath the mount point.
    let committed = session.close();
    c.run("hello", &["hb_standby"]).good("hb_standby");
    c.wait("the database moves", || site.query("web", "select 1") == "1");
    assert_eq!(site.query("web", "select n from rows order by n"), committed.trim());
}

#[test]
fn every_row_survives_a_start_at_boot_moves_and_edits() {
    let Some(site) = Site::new("database") else { return };
    let c = &site.cluster;
    c.shell("hello", "${HA_DIR:-/etc/ha.d}/resource.d/database start")
        .good("the start at boot");
    for node in NODES {
        site.write(node, "hello FS\nhello VIP database\n");
        c.start(node);
    }
    site.add_row("hello", 1);
    c.run("hello", &["hb_standby"]).good("hb_standby");
    site.add_row("web", 2);

    // The idle node is reloaded first.
    for node in NODES {
        site.write(node, "hello FS::noatime\nhello VIP database\n");
        let report = c.reload(node).good("reload");
        assert!(report.contains("restart database"), "{report}");
        assert_eq!(site.mount("hello"), "");
    }
    c.wait("the new option", || site.mount("web").contains("noatime"));
    site.add_row("web", 3);

    c.run("web", &["hb_maintenance", "pause", "database"]).good("pause");
    site.write("web", "hello FS::noatime\nhello 10.77.0.101 database\n");
    assert!(c.reload("web").err.contains("hb_maintenance resume"));
    c.shell("web", "kill -HUP $(cat /run/heartbeat.pid)").good("kill");
    c.wait_log("web", "first; keeping the running configuration");

    site.write("web", "hello FS::noatime\nhello VIP database\n");
    c.stop("web");
    c.start("web");
    site.add_row("hello", 4);
}

/// The script does not know this server, as a unit does not know one that pg_ctl has started.
fn start_stray(c: &Cluster) {
    let script = format!(
        "cd /; sed -i 's|^runs() {{|& [ -e /run/known ] \\&\\&|; s|^start)|& touch /run/known;|' $HA_DIR/resource.d/database
         rm -f /run/known
         {AS_OWNER} {PROGRAMS}/pg_ctl -D /run/data/pg -l /dev/null -o \"-h 0.0.0.0 -k '' -c dynamic_shared_memory_type=mmap\" start"
    );
    c.shell("hello", &script).good("the stray start");
}

#[test]
fn a_server_beneath_the_mount_point_is_reported_and_never_gets_a_client() {
    // Delay gives the client time to reach a server that is still running when the address is added.
    let files = [
        "web VIP Delay::1::0 FS database\n",
        "web VIP Delay::1::0 LVM FS database\n",
        "web VIP Delay::1::0\nweb FS database\n",
    ];
    for (number, file) in files.into_iter().enumerate() {
        let Some(site) = Site::new(&format!("occupant-{number}")) else {
            return;
        };
        let c = &site.cluster;
        c.recorder("LVM");
        for node in NODES {
            site.write(node, file);
            c.start(node);
        }
        site.add_row("web", 1);
        start_stray(c);
        if number == 0 {
            // The standby polls soon after its start.
            c.stop("hello");
            assert_eq!(site.query("hello", "select 1"), "");
            start_stray(c);
            c.start("hello");
            wait_problem(c, "hello", ") is using /run/data on this node");
            wait_problem(c, "web", "a server is using /run/data on hello");
        }
        site.keeps_every_row("hello", || {
            c.run("hello", &["hb_takeover"]).good("hb_takeover");
        });
    }
}

/// The database runs on web. On hello there is a stray server, and the search for it fails while `condition` holds.
fn site_without_a_search(test: &str, file: &str, condition: &str) -> Option<Site> {
    let site = Site::new(test)?;
    let c = &site.cluster;
    for node in NODES {
        site.write(node, file);
        c.start(node);
    }
    site.add_row("web", 1);
    start_stray(c);
    let script = format!(
        r#"set -e; cd /run; touch real fails; mount --bind "$HA_LIBDIR/hb_fuser" real
           printf '%s\n' '#!/bin/sh' 'if {condition}; then kill -9 $$; fi' 'exec /run/real "$@"' >failing
           chmod +x failing; mount --bind failing "$HA_LIBDIR/hb_fuser""#
    );
    c.shell("hello", &script).good("the replacement of hb_fuser");
    Some(site)
}

fn takeover_without_a_search(test: &str, file: &str, condition: &str, owner: &str) {
    let Some(site) = site_without_a_search(test, file, condition) else {
        return;
    };
    let c = &site.cluster;
    site.keeps_every_row(owner, || {
        let said = c.run("hello", &["hb_takeover"]);
        assert_eq!(said.code == Some(0), owner == "hello", "{said:?}\n{}", c.lab.logs());
        site.add_row(owner, 2);
    });
}

#[test]
fn a_failed_search_for_servers_is_repeated_before_the_address_is_added() {
    let file = "web VIP Delay::1::0 FS database\n";
    takeover_without_a_search("search-once", file, "rm /run/fails 2>/dev/null", "hello");
}

#[test]
fn a_node_that_cannot_search_for_servers_leaves_the_group_to_its_peer() {
    takeover_without_a_search("search-line", "web VIP Delay::1::0 FS database\n", "true", "web");
}

#[test]
fn a_node_that_cannot_search_for_servers_adds_no_address_of_another_line() {
    takeover_without_a_search("search-lines", "web VIP Delay::1::0\nweb FS database\n", "true", "web");
}

#[test]
fn a_node_that_finds_a_server_but_cannot_stop_it_adds_no_address() {
    let is_stop = r#"[ "$1" = --all ]"#;
    takeover_without_a_search("search-stop", "web VIP Delay::1::0 FS database\n", is_stop, "web");
}

#[test]
fn a_failover_waits_until_the_search_for_servers_works_again() {
    let file = "web VIP Delay::1::0\nweb FS database\n";
    let Some(site) = site_without_a_search("search-alone", file, "[ -e /run/fails ]") else {
        return;
    };
    let c = &site.cluster;
    site.keeps_every_row("hello", || {
        c.lab.power_off("web").expect("off");
        c.wait_log("hello", "retrying on this node");
        c.shell("hello", "rm /run/fails").good("rm");
        c.wait("the disk is mounted", || !site.mount("hello").is_empty());
        c.wait("the database answers", || {
            site.query("hello", "select count(*) from rows where n = 1") == "1"
        });
    });
}
