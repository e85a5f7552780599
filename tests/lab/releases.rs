//! Rolling upgrades from the last release in every mode, and upgrades with a full stop from each release.
//! `tests/interop/releases` builds the old programs.

use crate::cluster::{Cluster, Setup, VIP, skipped};
use crate::crm::{Crm, TWO, stays};
use crate::witness::{self, Mode, WITNESS};
use crate::witness_operator::wait_in_force;
use ha::lab::{Config, verbs, vrrp};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The programs of one version.
struct Version(PathBuf);

impl Version {
    fn current() -> Self {
        Self(Path::new(env!("CARGO_BIN_EXE_heartbeat")).with_file_name(""))
    }

    /// Each released commit that has this program.
    fn released(program: &str) -> Vec<(&'static str, Self)> {
        let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("target/releases");
        let lines = include_str!("../interop/releases.txt").lines();
        let commits = lines.map(|line| line.split_once(' ').expect("a commit and its version").0);
        let mut all: Vec<_> = commits.map(|commit| (commit, Self(directory.join(commit)))).collect();
        if !all.iter().all(|(_, version)| version.0.exists()) {
            skipped("upgrade tests: run tests/interop/releases");
        }
        all.retain(|(_, version)| version.0.join(program).exists());
        all
    }

    /// The last release, which can share a cluster with today's programs.
    fn supported(program: &str) -> Option<(&'static str, Self)> {
        Self::released(program).pop()
    }

    fn script(&self, line: &str) -> String {
        format!("export HA_LIBDIR={0} PATH={0}:$PATH; {line}", self.0.display())
    }

    /// Runs a shell command with this version's programs.
    fn run(&self, c: &Cluster, node: &str, line: &str) -> String {
        let said = c.shell(node, &self.script(line));
        assert_eq!(
            said.code,
            Some(0),
            "{}: {line}: {said:?}\n{}",
            self.0.display(),
            c.lab.logs()
        );
        said.out
    }

    fn wait_prints(&self, c: &Cluster, node: &str, line: &str, text: &str) {
        c.wait(&format!("{node}: {line} prints {text}"), || {
            c.shell(node, &self.script(line)).out.contains(text)
        });
    }

    /// Starts a daemon, and checks that its process runs this version.
    fn start(&self, c: &Cluster, node: &str, line: &str, daemon: &str) {
        self.run(c, node, line);
        let path = self.0.join(daemon).canonicalize().unwrap();
        self.wait_prints(c, node, "readlink /proc/[0-9]*/exe", &path.display().to_string());
    }

    fn start_vrrp(&self, c: &Cluster, node: &str) {
        let file = c.lab.plan.vrrp_file(node).unwrap();
        let line = format!("hb_vrrp -f {} -G -g /var/log/hb_vrrp", file.display());
        self.start(c, node, &line, "hb_vrrp");
    }
}

fn wait_holder(c: &Cluster, address: Ipv4Addr, holder: &str) {
    let has = |node: &&&str| {
        c.run(node, &["ip", "-o", "address"])
            .out
            .contains(&format!(" {address}/"))
    };
    c.wait_place(&address.to_string(), &[holder], || {
        Some(TWO.iter().filter(has).map(|node| (*node).to_owned()).collect())
    });
}

#[test]
#[ignore = "needs the released commits; see tests/README.md"]
fn haresources_upgrades_one_node_at_a_time() {
    let new = Version::current();
    let Some((commit, old)) = Version::supported("heartbeat") else {
        return;
    };
    let setup = Setup {
        nodes: TWO.to_vec(),
        auto_failback: "off",
        ..Setup::haresources(&format!("node1 {VIP}\n"))
    };
    let Some(c) = setup.make(&format!("from-{commit}")) else {
        return;
    };
    let settle = |first: &Version, second: &Version| {
        for (version, node, peer) in [(first, "node1", "node2"), (second, "node2", "node1")] {
            version.wait_prints(&c, node, &format!("cl_status nodestatus {peer}"), "active");
            version.wait_prints(&c, node, "cl_status rscstatus | grep -v transition", "\n");
        }
    };
    TWO.iter()
        .for_each(|node| old.start(&c, node, "heartbeat", "heartbeat"));
    settle(&old, &old);
    wait_holder(&c, VIP, "node1");

    // Today's commands work with the old daemon, as they must after the package has been upgraded.
    new.wait_prints(&c, "node2", "cl_status nodestatus node1", "active");
    new.run(&c, "node2", "heartbeat -k");
    new.start(&c, "node2", "heartbeat", "heartbeat");
    for (version, from, to) in [(&old, "node1", "node2"), (&new, "node2", "node1")] {
        settle(&old, &new);
        version.run(&c, from, "hb_standby");
        wait_holder(&c, VIP, to);
    }

    // Each version takes over from the other after a power failure.
    for (version, failed, survivor) in [(&old, "node1", "node2"), (&new, "node2", "node1")] {
        settle(&old, &new);
        c.lab.power_off(failed).unwrap();
        c.lab.power_on(failed).unwrap();
        wait_holder(&c, VIP, survivor);
        version.start(&c, failed, "heartbeat", "heartbeat");
    }
    settle(&old, &new);
    old.run(&c, "node1", "heartbeat -k");
    wait_holder(&c, VIP, "node2");
    new.start(&c, "node1", "heartbeat", "heartbeat");
    settle(&new, &new);
}

#[test]
#[ignore = "needs the released commits; see tests/README.md"]
fn the_crm_upgrades_one_node_at_a_time() {
    let new = Version::current();
    let Some((commit, old)) = Version::supported("crmd") else {
        return;
    };
    let Some(Crm { c, .. }) = Crm::make(&format!("crm-from-{commit}"), &TWO) else {
        return;
    };
    let both_online = || new.wait_prints(&c, "node2", "crm_mon -1", "Online: [ node1 node2 ]");
    TWO.iter().for_each(|node| old.start(&c, node, "heartbeat", "crmd"));
    old.wait_prints(&c, "node2", "crm_mon -1", "Online: [ node1 node2 ]");
    let configure = format!(
        "crm configure property stonith-enabled=false no-quorum-policy=ignore && \
             crm configure primitive vip IPaddr2 params ip={VIP} cidr_netmask=24 nic=eth0 op monitor interval=2s && \
             crm configure location home vip 50: node1"
    );
    old.run(&c, "node1", &configure);
    wait_holder(&c, VIP, "node1");

    // The node that stays up is the DC, so each version coordinates the other.
    for (version, restarted, dc) in [(&new, "node2", "node1"), (&old, "node1", "node2")] {
        version.run(&c, restarted, "heartbeat -k");
        wait_holder(&c, VIP, dc);
        version.start(&c, restarted, "heartbeat", "crmd");
        both_online();
        new.wait_prints(&c, "node2", "crmadmin -D", dc);
        old.run(&c, "node1", "crm node standby node1");
        wait_holder(&c, VIP, "node2");
        new.run(&c, "node2", "crm node online node1");
        wait_holder(&c, VIP, "node1");
        // Today's tools also work with the old crmd.
        new.run(
            &c,
            "node1",
            &format!("crm configure rsc_defaults priority={}", &dc[4..]),
        );
        new.run(
            &c,
            "node2",
            &format!("(echo '# {dc}'; crm configure show home) | crm configure load update -"),
        );
        let [first, second] =
            [(&old, "node1"), (&new, "node2")].map(|(v, n)| v.run(&c, n, "cibadmin -Q -o rsc_defaults"));
        assert!(
            first == second && first.contains(&format!("value=\"{}\"", &dc[4..])),
            "{first}{second}"
        );
    }
}

#[test]
#[ignore = "needs the released commits; see tests/README.md"]
fn hb_vrrp_upgrades_one_node_at_a_time() {
    let new = Version::current();
    let Some((commit, old)) = Version::supported("hb_vrrp") else {
        return;
    };
    let routers = Config::Vrrp(vrrp::routers(&[], 2).unwrap());
    let Some(c) = Cluster::of(&format!("vrrp-from-{commit}"), routers, false) else {
        return;
    };
    let address = verbs::first_address(&c.lab).unwrap();
    for (master, backup) in [(&old, &new), (&new, &old)] {
        backup.start_vrrp(&c, "node2");
        wait_holder(&c, address, "node2");
        master.start_vrrp(&c, "node1");
        wait_holder(&c, address, "node1");
        c.stop("node1");
        wait_holder(&c, address, "node2");
        c.stop("node2");
    }
}

#[test]
#[ignore = "needs the released commits; see tests/README.md"]
fn a_cluster_with_a_witness_upgrades_one_host_at_a_time() {
    let new = Version::current();
    let Some((commit, old)) = Version::supported("hb_witness") else {
        return;
    };
    for is_witness_first in [false, true] {
        let test = format!("from-{commit}-{is_witness_first}");
        let Some(c) = witness::cluster(&test, Mode::Haresources, &["a", "b"]) else {
            return;
        };
        let start_witness = |version: &Version| {
            c.lab.stop(WITNESS).unwrap();
            let line = "hb_witness </dev/null >/dev/null 2>&1 & echo $! >/run/hb_witness.pid";
            version.start(&c, WITNESS, line, "hb_witness");
        };
        let is_redundant = || {
            for node in ["a", "b"] {
                let line = "cl_status status --prometheus | grep -c -e 'in_force 1' -e 'quorum_redundant 1'";
                new.wait_prints(&c, node, line, "2");
            }
        };
        start_witness(if is_witness_first { &new } else { &old });
        ["a", "b"]
            .iter()
            .for_each(|node| old.start(&c, node, "heartbeat", "heartbeat"));
        witness::assert_turns(&c, &["a"]);
        is_redundant();
        new.run(&c, "b", "heartbeat -k");
        new.start(&c, "b", "heartbeat", "heartbeat");
        // The settings change while the versions differ, first on the new node and then on the old one.
        for (first, second, change) in [("b", "a", "4/5"), ("a", "b", "5/4")] {
            is_redundant();
            for node in [first, second] {
                new.run(
                    &c,
                    node,
                    &format!("sed -i '/^stop_within/s/{change}/' $HA_DIR/ha.cf; heartbeat -r"),
                );
            }
            wait_in_force(&c, "b");
        }
        // Each version takes over from the other, by the witness's vote.
        for (owner, turns) in [("a", &["a", "b"][..]), ("b", &["a", "b", "a"])] {
            is_redundant();
            c.lab.cut_node(owner).unwrap();
            witness::assert_turns(&c, turns);
            c.lab.heal().unwrap();
        }
        is_redundant();
        new.run(&c, "a", "heartbeat -k");
        new.start(&c, "a", "heartbeat", "heartbeat");
        start_witness(&new);
        is_redundant();
        witness::assert_turns(&c, &["a", "b", "a", "b"]);
    }
}

/// The claims of so many lines are longer than one fragment.
#[test]
#[ignore = "needs the released commits; see tests/README.md"]
fn a_large_family_stays_together_beside_the_last_release() {
    let new = Version::current();
    let Some((commit, old)) = Version::supported("heartbeat") else {
        return;
    };
    let addresses: String = (101..160).map(|n| format!("node1 10.77.0.{n}\n")).collect();
    let setup = Setup {
        nodes: TWO.to_vec(),
        auto_failback: "off",
        ..Setup::haresources(&format!("node1 disk\nnode1 {VIP} db\n{addresses}"))
    };
    let Some(c) = setup.make(&format!("family-{commit}")) else {
        return;
    };
    c.writer("disk");
    c.writer("db");
    old.start(&c, "node1", "heartbeat", "heartbeat");
    new.start(&c, "node2", "heartbeat", "heartbeat");
    let expect_on = |node: &str| {
        c.wait_writers("disk", &[node]);
        c.wait_writers("db", &[node]);
        wait_holder(&c, Ipv4Addr::new(10, 77, 0, 159), node);
        c.stable(&[node]);
    };
    expect_on("node1");
    let turns = [(&old, "node1", "node2"), (&new, "node2", "node1")];
    for (version, from, to) in turns {
        c.stable(&TWO);
        version.run(&c, from, "hb_standby");
        expect_on(to);
    }
    for (version, failed, survivor) in turns {
        c.all_active(&TWO);
        c.lab.power_off(failed).unwrap();
        c.lab.power_on(failed).unwrap();
        expect_on(survivor);
        version.start(&c, failed, "heartbeat", "heartbeat");
    }
}

/// Both nodes serve during the partition, because nothing protects this cluster. One of them must yield afterwards.
#[test]
#[ignore = "needs the released commits; see tests/README.md"]
fn an_outdated_peer_is_named_and_leaves_no_second_copy() {
    let new = Version::current();
    let mut outdated = Version::released("heartbeat");
    outdated.pop();
    for (commit, old) in outdated {
        let setup = Setup {
            nodes: TWO.to_vec(),
            auto_failback: "on",
            ..Setup::haresources(&format!("node2 {VIP} db\n"))
        };
        let Some(c) = setup.make(&format!("outdated-{commit}")) else {
            return;
        };
        c.writer("db");
        old.start(&c, "node1", "heartbeat", "heartbeat");
        new.start(&c, "node2", "heartbeat", "heartbeat");
        c.wait_writers("db", &["node2"]);
        new.wait_prints(
            &c,
            "node2",
            "cl_status status",
            "node node1 runs a version older than 0.5.0",
        );
        assert_eq!(c.turns("db"), ["node2"], "{commit}");

        c.lab.cut_node("node1").unwrap();
        c.wait_writers("db", &TWO);
        c.lab.heal().unwrap();
        let count = || {
            TWO.iter()
                .filter(|node| c.shell(node, "kill -0 $(cat /run/db.pid)").code == Some(0))
                .count()
        };
        c.wait("one copy remains", || count() == 1);
        stays("no second copy returns", Duration::from_secs(5), || count() <= 1);
    }
}

#[test]
#[ignore = "needs the released commits; see tests/README.md"]
fn the_identity_and_the_cib_of_each_release_are_read() {
    let new = Version::current();
    let supported = Version::supported("crmd").map(|(commit, _)| commit);
    for (commit, old) in Version::released("crmd") {
        let Some(Crm { c, .. }) = Crm::make(&format!("cib-of-{commit}"), &TWO) else {
            return;
        };
        let stored = |file: &str| std::fs::read(c.lab.files("node1").state().join(file)).unwrap();
        let generation = || -> u64 {
            String::from_utf8_lossy(&stored("hb_generation"))
                .trim()
                .parse()
                .unwrap()
        };
        TWO.iter().for_each(|node| old.start(&c, node, "heartbeat", "crmd"));
        old.wait_prints(&c, "node2", "crm_mon -1", "Online: [ node1 node2 ]");
        let configure = format!(
            "crm configure property stonith-enabled=false no-quorum-policy=ignore && \
             crm configure primitive vip IPaddr2 params ip={VIP} cidr_netmask=24 nic=eth0 op monitor interval=2s && \
             crm configure location home vip 50: node1"
        );
        old.run(&c, "node1", &configure);
        wait_holder(&c, VIP, "node1");
        let resources = "cibadmin -Q -o resources; cibadmin -Q -o constraints";
        let configuration = old.run(&c, "node1", resources);
        let (uuid, earlier) = (stored("hb_uuid"), generation());

        old.run(&c, "node2", "heartbeat -k");
        new.start(&c, "node2", "heartbeat", "crmd");
        if supported != Some(commit) {
            new.wait_prints(
                &c,
                "node2",
                "cl_status status",
                "node node1 runs a version older than 0.5.0",
            );
        }
        new.run(&c, "node2", "heartbeat -k");
        old.run(&c, "node1", "heartbeat -k");
        let simulate = "for f in $HA_VARLIB/pengine/pe-input-*; do [ ! -e $f ] || crm_simulate -SQ -x $f || exit; done";
        TWO.iter().for_each(|node| drop(new.run(&c, node, simulate)));
        new.start(&c, "node1", "heartbeat", "crmd");
        wait_holder(&c, VIP, "node1");
        assert_eq!(new.run(&c, "node1", resources), configuration, "{commit}");
        assert!(stored("hb_uuid") == uuid && generation() > earlier, "{commit}");
    }
}

/// The reboot empties `/run`, so today's daemons have only the files in `/var/lib/heartbeat`.
#[test]
#[ignore = "needs the released commits; see tests/README.md"]
fn what_each_release_has_stored_is_obeyed_after_a_reboot() {
    let new = Version::current();
    for (commit, old) in Version::released("hb_maintenance") {
        let setup = Setup {
            nodes: TWO.to_vec(),
            auto_failback: "on",
            ..Setup::haresources(&format!("node1 {VIP} db\n"))
        };
        let Some(c) = setup.make(&format!("stored-{commit}")) else {
            return;
        };
        c.writer("db");
        for node in TWO {
            old.start(&c, node, "heartbeat", "heartbeat");
        }
        c.wait_writers("db", &["node1"]);
        c.stable(&TWO);
        old.run(&c, "node1", "hb_maintenance standby");
        c.wait_writers("db", &["node2"]);
        old.run(&c, "node2", "hb_maintenance pause db");
        for node in TWO {
            old.run(&c, node, "heartbeat -k");
            c.lab.power_off(node).unwrap();
            c.lab.power_on(node).unwrap();
        }

        for node in TWO {
            new.start(&c, node, "heartbeat", "heartbeat");
        }
        c.wait_writers("db", &["node2"]);
        c.stable(&TWO);
        let marks = new.run(&c, "node1", "hb_maintenance");
        assert!(
            marks.contains("standby") && marks.contains("paused"),
            "{commit}: {marks}"
        );
        let timeline = new.run(&c, "node1", "hb_report --timeline");
        let old_event = format!("group {VIP}: released");
        assert!(timeline.contains(&old_event), "{commit}: {timeline}");

        new.run(&c, "node1", "hb_maintenance resume db && hb_maintenance online");
        c.wait_writers("db", &["node1"]);
    }
}

#[test]
#[ignore = "needs the released commits; see tests/README.md"]
fn a_standby_of_each_released_hb_vrrp_survives_the_upgrade() {
    let new = Version::current();
    for (commit, old) in Version::released("hb_maintenance") {
        let routers = Config::Vrrp(vrrp::routers(&[], 2).unwrap());
        let Some(c) = Cluster::of(&format!("vrrp-standby-{commit}"), routers, false) else {
            return;
        };
        if !old.run(&c, "node1", "hb_maintenance --help").contains("--vrrp") {
            continue;
        }
        let address = verbs::first_address(&c.lab).unwrap();
        for node in TWO {
            old.start_vrrp(&c, node);
        }
        wait_holder(&c, address, "node1");
        old.run(&c, "node1", "hb_maintenance --vrrp standby");
        wait_holder(&c, address, "node2");
        c.stop("node1");
        new.start_vrrp(&c, "node1");
        new.wait_prints(&c, "node1", "hb_maintenance --vrrp", "standby");
        stays("the address stays away", Duration::from_secs(5), || {
            !c.run("node1", &["ip", "-o", "address"])
                .out
                .contains(&format!(" {address}/"))
        });
        new.run(&c, "node1", "hb_maintenance --vrrp online");
        wait_holder(&c, address, "node1");
    }
}
