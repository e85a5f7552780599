//! DRBD fencing with a witness, or with dopd. A client on the owner commits numbered rows, and reports each one through the
//! console, which survives a power failure.

use crate::guest::{Cable, Model};
use crate::host_witness::{HostWitness, KEY};
use crate::lab::{Lab, file_system};
use crate::replication::refused;
use std::collections::BTreeSet;

const FENCING: &str = "global { usage-count no; }
common {
  disk { fencing resource-and-stonith; }
  handlers { fence-peer \"/usr/lib/heartbeat/drbdctl fence-peer\"; }
}
";
const DOPD: &str = "global { usage-count no; }
common {
  disk { fencing resource-only; }
  handlers { outdate-peer \"/usr/lib/heartbeat/drbd-peer-outdater -t 15\"; }
}
";
const NO_FENCING: &str = "global { usage-count no; }\n";

/// A row is its node's name, its boot and a number.
const CLIENT: &str = r#"#!/bin/sh
echo $$ >/tmp/client
n=0
boot=$(cut -c 1-8 /proc/sys/kernel/random/boot_id)
while sleep 0.3; do
	n=$((n + 1))
	if echo "$boot-$n" | dd of=/mnt/data/rows oflag=append conv=notrunc,fsync status=none 2>/dev/null; then
		echo "acknowledged $boot-$n." | tee -a /tmp/acknowledged >/dev/console
	fi
done
"#;

const CIB: &str = "property stonith-enabled=false\nop_defaults timeout=120s\n\
    primitive disk ocf:heartbeat:drbd params drbd_resource=r0 \
    op monitor role=Master interval=9s op monitor role=Slave interval=10s\n\
    ms disks disk meta notify=true\n\
    primitive fs heartbeat:Filesystem params 1=/dev/drbd0 2=/mnt 3=ext4\n\
    colocation on_disk inf: fs disks:Master\norder after_disk inf: disks:promote fs:start\n\
    location home disks rule $role=Master 10: #uname eq node1\nrsc_defaults resource-stickiness=100\n";

const IN_SYNC: &str = "grep 'cs:Connected .* ds:UpToDate/UpToDate' /proc/drbd";
const HAS_DATA: &str = "test -d /mnt/data";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Manager {
    Haresources,
    Crm,
}

struct Site {
    lab: Lab,
    acknowledged: BTreeSet<String>,
    _witness: Option<HostWitness>,
}

impl Site {
    fn new(manager: Manager, common: &str) -> Option<Self> {
        let witness = HostWitness::start();
        let directives = format!("{}\nwatchdog /dev/watchdog", witness.directive());
        let mut site = Self::start(manager, common, &directives, Some(witness))?;
        for n in [1, 2] {
            site.lab.until(
                n,
                "the protection is in force",
                "cl_status status --prometheus | grep 'quorum_redundant 1'",
            );
        }
        Some(site)
    }

    /// node1 is the owner.
    fn start(manager: Manager, common: &str, directives: &str, witness: Option<HostWitness>) -> Option<Self> {
        let mut ha_cf = format!("bcast eth0\n{directives}");
        let mut groups = format!("node1 drbddisk::r0 {}", file_system());
        if manager == Manager::Crm {
            ha_cf += "\ncrm on\nstop_within 20";
            groups.clear();
        }
        let files = [
            ("/etc/ha.d/witness.key", 0o600, KEY),
            ("/etc/drbd.d/global_common.conf", 0o644, common),
            ("/root/client", 0o755, CLIENT),
            ("/root/crm", 0o644, CIB),
        ];
        let mut lab = Lab::cluster_of(Model::WITH_HOST, "fencing", &ha_cf, &groups, &files)?;
        lab.new_r0();
        lab.good(
            1,
            "drbdadm primary r0 && mkdir -p /tmp/new/data && mkfs.ext4 -q -d /tmp/new /dev/drbd0 && drbdadm secondary r0",
        );
        lab.start_heartbeat();
        if manager == Manager::Crm {
            lab.until(1, "both have joined", "crm_mon -s");
            lab.good(1, "crm configure load update /root/crm");
        }
        let mut site = Self {
            lab,
            acknowledged: BTreeSet::new(),
            _witness: witness,
        };
        for n in [1, 2] {
            site.start_client(n);
        }
        site.await_mirror();
        site.await_commit(1);
        Some(site)
    }

    fn start_client(&mut self, n: usize) {
        self.lab.good(n, "setsid /root/client </dev/null >/dev/null 2>&1 &");
    }

    /// Waits for a row that was begun after this call.
    fn await_commit(&mut self, n: usize) {
        self.lab.good(n, ": >/tmp/acknowledged");
        self.lab
            .until(n, "rows are committed", "[ $(wc -l </tmp/acknowledged) -ge 2 ]");
    }

    fn read_console(&mut self, n: usize) {
        let console = self.lab.whole_console(n);
        let rows = console.split("acknowledged ").skip(1);
        let complete = rows.filter_map(|rest| rest.lines().next()?.trim_end().strip_suffix('.'));
        self.acknowledged.extend(complete.map(str::to_owned));
    }

    fn boot(&mut self, n: usize) {
        self.read_console(n);
        self.lab.switch_on(&[n]);
        self.lab.heartbeat(n);
        self.start_client(n);
    }

    /// Drops what the machine sends. The carrier stays, as it does when a switch fails.
    fn mute(&mut self, n: usize, cards: &[u8]) {
        for card in cards {
            self.lab
                .good(n, &format!("tc qdisc add dev eth{card} root netem loss 100%"));
        }
    }

    fn unmute(&mut self, n: usize) {
        self.lab
            .run(n, "for card in 0 1 2; do tc qdisc del dev eth$card root; done");
    }

    /// Both machines still reach the witness.
    fn separate(&mut self) {
        self.mute(1, &[0, 1]);
        self.mute(2, &[0, 1]);
    }

    /// Node `n` must be committing rows.
    fn missing_rows(&mut self, n: usize) -> Vec<String> {
        self.await_commit(n);
        self.read_console(1);
        self.read_console(2);
        assert!(self.acknowledged.len() >= 2, "the console shows no rows");
        let stored = self.lab.good(n, "cat /mnt/data/rows");
        let stored: BTreeSet<&str> = stored.lines().collect();
        let missing = self.acknowledged.iter().filter(|row| !stored.contains(row.as_str()));
        missing.cloned().collect()
    }

    #[track_caller]
    fn expect_all_rows(&mut self, n: usize) {
        let missing = self.missing_rows(n);
        assert!(missing.is_empty(), "rows {missing:?} are lost\n{}", self.lab.state());
    }

    /// Also waits until each node has heard that from the other.
    fn await_mirror(&mut self) {
        for n in [1, 2] {
            self.lab.until(
                n,
                "the disks are in sync",
                &format!("{IN_SYNC} && cl_status status --prometheus | grep -c 'drbd_in_sync.* 1' | grep -x 2"),
            );
        }
    }

    fn await_owner(&mut self) -> usize {
        self.lab.until_either("a node has the data", HAS_DATA);
        if self.lab.run(1, HAS_DATA).code == 0 { 1 } else { 2 }
    }

    fn expect_no_promotion(&mut self, n: usize) {
        let is_promoted = "timeout 25 sh -c 'until grep Primary /proc/drbd; do sleep 1; done'";
        assert_ne!(self.lab.run(n, is_promoted).code, 0, "{}", self.lab.state());
    }

    /// node2 has had its chance to take over, and reports why it has not.
    fn expect_bar(&mut self, why: &str) {
        let is_explained = format!("cl_status status --json | grep '{why}[^\"]*drbdctl accept-loss r0'");
        self.lab
            .until(2, "it has decided", &format!("{is_explained} || {HAS_DATA}"));
        let promote = "! grep -q cs:Connected /proc/drbd && drbdadm primary r0 || grep ro:Primary /proc/drbd";
        let is_promoted = self.lab.run(2, promote).code == 0;
        assert!(!is_promoted, "the old disk was promoted\n{}", self.lab.state());
        assert_eq!(self.lab.run(2, "cl_status check").code, 2);
    }
}

/// The standby is cut off, the owner commits alone and dies, and the standby returns.
fn lose_standby_then_owner(site: &mut Site) {
    site.separate();
    site.mute(2, &[2]);
    site.await_commit(1);
    site.lab.power_off(1);
    site.unmute(2);
}

#[test]
fn a_standby_that_was_cut_off_stays_down_until_the_loss_is_accepted() {
    let Some(mut site) = Site::new(Manager::Haresources, FENCING) else {
        return;
    };
    let report = site.lab.good(1, "heartbeat -t; cl_status status");
    assert!(!report.contains("can lose"), "{report}");
    for (edit, warning) in [
        ("s,/usr/lib/,/opt/,", "/opt/heartbeat/drbdctl does not exist"),
        ("s/disk {/net {/", "drbdadm rejects its configuration"),
        (
            "s/resource-and-stonith/resource-only/",
            "disk { fencing resource-and-stonith; }",
        ),
    ] {
        let file = "/etc/drbd.d/global_common.conf";
        let order = format!("cp {file} /tmp/good; sed -i '{edit}' {file}; heartbeat -t; cp /tmp/good {file}");
        let report = site.lab.good(2, &order);
        assert!(report.contains(warning), "{report}");
    }
    lose_standby_then_owner(&mut site);
    site.expect_bar("while they were out of contact");
    refused(&mut site.lab, 2, "hb_takeover --force", "drbdctl accept-loss r0");
    site.lab.good(2, "drbdctl accept-loss r0");
    assert!(!site.missing_rows(2).is_empty());
}

#[test]
#[ignore = "long: it emulates two machines"]
fn without_fencing_the_same_faults_lose_rows_and_heartbeat_t_has_said_so() {
    let Some(mut site) = Site::new(Manager::Haresources, NO_FENCING) else {
        return;
    };
    let report = site.lab.good(1, "heartbeat -t");
    for line in FENCING.lines().skip(2).take(2) {
        assert!(report.contains(line.trim()), "{report}");
    }
    lose_standby_then_owner(&mut site);
    assert!(!site.missing_rows(2).is_empty());
}

#[test]
#[ignore = "long: it emulates two machines"]
fn a_site_with_dopd_keeps_working_and_is_told_what_it_lacks() {
    let directives = "respawn root /usr/lib/heartbeat/dopd\napiauth dopd uid=root";
    let Some(mut site) = Site::start(Manager::Haresources, DOPD, directives, None) else {
        return;
    };
    let report = site.lab.good(1, "heartbeat -t");
    for line in FENCING.lines().skip(2).take(2).chain(["witness"]) {
        assert!(report.contains(line.trim()), "{report}");
    }
    site.lab.good(1, "hb_standby");
    site.expect_all_rows(2);
    site.await_mirror();
    site.lab.power_off(2);
    site.expect_all_rows(1);
    site.boot(2);
    site.await_mirror();

    site.lab.cable(1, Cable::Crossover, false);
    site.lab
        .until(2, "dopd has marked the disk", "grep ds:Outdated/ /proc/drbd");
    site.await_commit(1);
    site.lab.power_off(1);
    site.lab
        .until(2, "node1 is dead", "cl_status nodestatus node1 | grep dead");
    site.expect_no_promotion(2);
    site.boot(1);
    site.await_mirror();
    let owner = site.await_owner();
    site.expect_all_rows(owner);
}

#[test]
#[ignore = "long: it emulates two machines"]
fn an_owner_that_is_isolated_or_loses_power_is_replaced_and_resynchronizes() {
    let Some(mut site) = Site::new(Manager::Haresources, FENCING) else {
        return;
    };
    site.mute(1, &[2]);
    site.separate();
    site.lab.until_off(1);
    site.unmute(2);
    site.expect_all_rows(2);
    site.boot(1);
    site.await_mirror();

    site.lab.power_off(2);
    site.expect_all_rows(1);
    site.boot(2);
    site.await_mirror();
    site.lab.good(1, "hb_standby");
    site.expect_all_rows(2);
}

fn an_old_disk_waits_for_the_owner(manager: Manager, fault: fn(&mut Site), why: &str) {
    let Some(mut site) = Site::new(manager, FENCING) else {
        return;
    };
    fault(&mut site);
    site.expect_bar(why);
    site.boot(1);
    site.await_mirror();
    let owner = site.await_owner();
    site.expect_all_rows(owner);
}

fn cut_replication_then_owner(site: &mut Site) {
    site.lab.cable(1, Cable::Crossover, false);
    site.await_commit(1);
    refused(&mut site.lab, 2, "drbdctl accept-loss r0", "it is primary on node1");
    site.lab.power_off(1);
}

fn power_off_standby_then_owner(site: &mut Site) {
    site.lab.power_off(2);
    site.await_commit(1);
    site.lab.power_off(1);
    site.boot(2);
}

#[test]
#[ignore = "long: it emulates two machines"]
fn a_standby_that_has_lost_the_replication_waits_for_the_owner() {
    an_old_disk_waits_for_the_owner(Manager::Haresources, cut_replication_then_owner, "has continued alone");
}

#[test]
#[ignore = "long: it emulates two machines"]
fn a_standby_that_was_off_waits_for_the_owner() {
    an_old_disk_waits_for_the_owner(
        Manager::Haresources,
        power_off_standby_then_owner,
        "since it was brought up",
    );
}

#[test]
#[ignore = "long: it emulates two machines"]
fn the_crm_waits_for_the_owner_after_a_cut_of_the_replication() {
    an_old_disk_waits_for_the_owner(Manager::Crm, cut_replication_then_owner, "may lack acknowledged writes");
}

#[test]
#[ignore = "long: it emulates two machines"]
fn the_crm_fails_over_to_a_current_disk_and_to_an_old_one_only_on_command() {
    let Some(mut site) = Site::new(Manager::Crm, FENCING) else {
        return;
    };
    site.lab.good(1, "crm node standby node1");
    site.expect_all_rows(2);
    site.lab.good(1, "crm node online node1");
    site.await_mirror();
    site.lab.power_off(2);
    site.expect_all_rows(1);
    site.boot(2);
    site.await_mirror();

    site.separate();
    site.await_commit(1);
    site.lab.power_off(1);
    site.expect_bar("may lack acknowledged writes");
    site.lab.good(2, "drbdctl accept-loss r0");
    assert!(!site.missing_rows(2).is_empty());
}

/// DRBD itself calls the old disk up to date, and would promote either node.
fn an_old_disk_is_not_used_through_a_diskless_peer(manager: Manager, stop: &str, start: &str) {
    let Some(mut site) = Site::new(manager, FENCING) else {
        return;
    };
    site.lab.power_off(2);
    site.await_commit(1);
    site.lab.good(1, stop);
    site.lab.until(1, "it is demoted", "grep ro:Secondary/ /proc/drbd");
    site.lab.good(1, "drbdadm detach r0 && rm /dev/vda");
    site.boot(2);
    site.lab
        .until(2, "it is connected", "grep ds:UpToDate/Diskless /proc/drbd");
    site.lab.good(1, start);
    site.expect_bar("may lack acknowledged writes");
    site.expect_no_promotion(2);
    site.lab.good(2, "drbdctl accept-loss r0");
    site.await_commit(2);
    site.lab.power_off(1);
    assert!(!site.missing_rows(2).is_empty());
}

#[test]
#[ignore = "long: it emulates two machines"]
fn an_old_disk_is_not_used_when_the_owner_is_diskless() {
    an_old_disk_is_not_used_through_a_diskless_peer(Manager::Haresources, "heartbeat -k", "heartbeat");
}

#[test]
#[ignore = "long: it emulates two machines"]
fn the_crm_does_not_use_an_old_disk_when_the_owner_is_diskless() {
    let (stop, start) = (
        "crm resource demote disks",
        "crm_resource -r disks --meta -d target-role",
    );
    an_old_disk_is_not_used_through_a_diskless_peer(Manager::Crm, stop, start);
}

#[test]
#[ignore = "long: it emulates two machines"]
fn the_standby_serves_after_the_disk_of_the_owner_has_failed() {
    let Some(mut site) = Site::new(Manager::Haresources, FENCING) else {
        return;
    };
    site.lab.good(1, "drbdadm detach r0");
    site.await_commit(1);
    site.lab.good(1, "heartbeat -k");
    site.expect_all_rows(2);
    site.lab.good(2, "heartbeat -k && heartbeat");
    site.expect_all_rows(2);
}

/// Drops each TCP segment that begins with DRBD's packet P_STATE, by which a sync target reports that it is up to date.
const DROP_STATE: &str = "tc qdisc add dev eth1 root handle 1: prio bands 4 && tc qdisc add dev eth1 parent 1:4 netem loss 100% && \
    tc filter add dev eth1 parent 1: protocol ip u32 match u32 0x8620ec20 0xffffffff at 52 match u16 0xe 0xffff at 58 flowid 1:4";

/// node2 resynchronizes the primary, and misses the end. DRBD would then promote it without asking the handler.
fn a_source_that_misses_the_end_loses_no_rows(before_the_end: fn(&mut Site), after_the_cut: fn(&mut Site)) {
    let Some(mut site) = Site::new(Manager::Haresources, FENCING) else {
        return;
    };
    site.lab.good(2, "tc qdisc add dev eth1 root netem rate 8mbit");
    site.lab.good(1, "drbdadm invalidate r0 && drbdadm pause-sync r0");
    let has_seen_both = "cl_status status --prometheus | grep -c 'drbd_in_sync.* 0' | grep -x 2";
    site.lab.until(1, "the resynchronization is known", has_seen_both);
    before_the_end(&mut site);
    // A write could share its segment with the packet that has to be dropped.
    site.lab.good(1, "kill -STOP $(cat /tmp/client); sleep 1");
    site.lab.good(1, "drbdadm resume-sync r0");
    site.lab.until(2, "it has resumed", "grep cs:SyncSource /proc/drbd");
    site.lab.good(1, DROP_STATE);
    site.unmute(2);
    site.lab.until(1, "it has ended", "grep ds:UpToDate/ /proc/drbd");
    site.lab.cable(1, Cable::Crossover, false);
    let is_promotable = "grep -E 'cs:WFConnection .* ds:UpToDate/(Inconsistent|Outdated)' /proc/drbd";
    site.lab.until(2, "it has missed the end", is_promotable);
    after_the_cut(&mut site);
    site.lab.good(1, "kill -CONT $(cat /tmp/client)");

    let awaits_a_row = ": >/tmp/acknowledged; timeout 45 sh -c 'until [ -s /tmp/acknowledged ]; do sleep 1; done'";
    site.lab.run(1, awaits_a_row);
    site.lab.power_off(1);
    site.boot(2);
    site.lab.until(
        2,
        "it has decided",
        &format!("{HAS_DATA} || meatclient -w -c node1 </dev/null"),
    );
    site.expect_all_rows(2);
}

#[test]
#[ignore = "long: it emulates two machines"]
fn a_source_that_has_shut_down_loses_no_rows_by_missing_the_end() {
    a_source_that_misses_the_end_loses_no_rows(
        |site| drop(site.lab.good(2, "heartbeat -k")),
        |site| site.lab.power_off(2),
    );
}

#[test]
#[ignore = "long: it emulates two machines"]
fn a_restart_on_the_target_loses_no_rows_after_the_source_has_missed_the_end() {
    a_source_that_misses_the_end_loses_no_rows(
        |_| (),
        |site| {
            site.lab.power_off(2);
            let core = "$(ps -o pid,user | awk '/hacluste/ { print $1 }')";
            site.lab.good(1, &format!("kill -9 {core}"));
        },
    );
}

#[test]
#[ignore = "long: it emulates two machines"]
fn a_source_can_be_switched_off_as_soon_as_it_has_handed_over() {
    let Some(mut site) = Site::new(Manager::Haresources, FENCING) else {
        return;
    };
    site.lab.good(2, "drbdadm invalidate r0");
    site.lab
        .until(2, "a survey has seen it", "test -e /run/heartbeat.target.r0");
    site.lab.good(1, "heartbeat -k");
    site.lab.until(
        2,
        "it is primary",
        "grep 'ro:Primary/Secondary ds:UpToDate/UpToDate' /proc/drbd",
    );
    site.lab.power_off(1);
    site.expect_all_rows(2);
}
