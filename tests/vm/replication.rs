//! The status reports a DRBD that is not mirroring, and no planned move goes to the older disk.

use crate::guest::Cable;
use crate::lab::{Lab, file_system};

const STOP: &str = "heartbeat -k";

fn until_both_report(lab: &mut Lab, pattern: &str) {
    for n in [1, 2] {
        lab.until(n, pattern, &format!("cl_status status --json | grep -E '{pattern}'"));
    }
}

#[track_caller]
pub fn refused(lab: &mut Lab, n: usize, command: &str, reason: &str) {
    let answer = lab.run(n, command);
    assert!(
        answer.code == 1 && answer.text.contains(reason),
        "{command}: {answer:?}\n{}",
        lab.state()
    );
}

fn commit(lab: &mut Lab, n: usize, row: u32) {
    lab.good(n, &format!("echo {row} >>/mnt/rows && sync"));
}

#[track_caller]
fn expect_rows(lab: &mut Lab, n: usize, rows: &str) {
    lab.until_serving(n);
    assert_eq!(lab.good(n, "echo $(cat /mnt/rows)").trim(), rows);
}

/// Nothing but heartbeat brings DRBD up. node1 is the owner, and row 1 is on both disks.
fn cluster(name: &str) -> Option<Lab> {
    let groups = format!("node1 10.77.0.100 drbddisk::r0 {}", file_system());
    let mut lab = Lab::cluster(name, "bcast eth0", &groups, &[])?;
    lab.new_r0();
    lab.new_file_system();
    for n in [1, 2] {
        lab.good(n, "drbdadm down r0");
    }
    lab.start_heartbeat();
    lab.until_serving(1);
    lab.good(2, "drbdctl wait --timeout 120 r0");
    commit(&mut lab, 1, 1);
    Some(lab)
}

#[test]
fn no_planned_move_loses_a_row_while_the_replication_is_cut() {
    let Some(mut lab) = cluster("older-disk") else { return };
    // DRBD notices this cut only when the file system is unmounted.
    lab.cable(1, Cable::Crossover, false);
    refused(&mut lab, 1, "echo 2 >>/mnt/rows; hb_standby", "node2 has older data");
    expect_rows(&mut lab, 1, "1 2");
    until_both_report(&mut lab, "r0 is NOT MIRRORED, and node2 has older data");
    assert_eq!(lab.run(2, "cl_status check").code, 2);
    lab.good(
        2,
        r#"cl_status status --prometheus | grep -Fx 'heartbeat_drbd_in_sync{node="node1",resource="r0"} 0'"#,
    );
    refused(&mut lab, 1, "hb_standby", "refused: DRBD r0 is not connected");
    refused(&mut lab, 2, "hb_takeover", "node2 has older data");
    refused(&mut lab, 1, "hb_maintenance standby", "is not up to date on node2");

    lab.good(1, STOP);
    lab.until(
        2,
        "it waits",
        "cl_status status --json | grep 'node node1 has newer data on DRBD r0'",
    );
    lab.heartbeat(1);
    expect_rows(&mut lab, 1, "1 2");

    lab.good(1, "dd if=/dev/zero of=/mnt/big bs=1M count=20 && sync");
    // The nodes exchange this setting when they connect.
    for n in [1, 2] {
        lab.good(n, "drbdadm disk-options --c-max-rate=250k r0");
    }
    lab.cable(1, Cable::Crossover, true);
    until_both_report(&mut lab, "r0 is resynchronizing to node2 .[0-9.]+% done");
    let shows_progress = "cl_status status | grep -E 'node2 +Secondary +SyncTarget [0-9.]+%'";
    lab.until(1, "the table shows the progress", shows_progress);
    refused(&mut lab, 1, "hb_standby", "not up to date on node2");
    lab.good(2, "drbdadm disk-options --c-max-rate=100M r0");
    lab.good(1, "drbdctl wait r0 && hb_maintenance standby");
    expect_rows(&mut lab, 2, "1 2");
}

#[test]
#[ignore = "long: it emulates two machines"]
fn a_verification_that_finds_a_difference_is_reported_until_the_repair() {
    let Some(mut lab) = cluster("verify") else { return };
    for n in [1, 2] {
        lab.good(
            n,
            "sed -i 's/net {/& verify-alg sha1;/' /etc/drbd.d/r0.res && drbdadm adjust r0",
        );
    }
    lab.good(2, "echo damage | dd of=/dev/vda bs=1M seek=20 conv=notrunc,fsync");
    lab.good(1, "drbdadm verify r0");
    until_both_report(&mut lab, "the disks of DRBD r0 DIFFER");
    lab.good(
        1,
        r#"cl_status status --prometheus | grep 'drbd_in_sync{node="node1".* 0'"#,
    );
    lab.until(1, "the verification has ended", "grep cs:Connected /proc/drbd");
    lab.good(1, "drbdadm disconnect r0 && drbdadm connect r0");
    for n in [1, 2] {
        lab.until(
            n,
            "it is repaired",
            "cl_status status --prometheus | grep -c 'drbd_in_sync.* 1' | grep -x 2",
        );
    }
    lab.good(2, "! dd if=/dev/vda bs=1M skip=20 count=1 iflag=direct | grep damage");
}

#[test]
#[ignore = "long: it emulates two machines"]
fn after_a_split_brain_a_restart_of_both_nodes_returns_to_the_newer_disk() {
    let Some(mut lab) = cluster("split-restart") else {
        return;
    };
    lab.good(2, "drbdadm disconnect r0");
    commit(&mut lab, 1, 2);
    lab.good(2, "hb_takeover --force");
    expect_rows(&mut lab, 2, "1");
    commit(&mut lab, 2, 3);
    for n in [1, 2] {
        lab.good(n, &format!("{STOP} && drbdadm down r0"));
    }
    lab.start_heartbeat();
    expect_rows(&mut lab, 2, "1 3");
    until_both_report(
        &mut lab,
        "node1 has older data: r0 is StandAlone.*run drbdctl recover r0",
    );
    lab.good(2, "drbdctl recover r0 --victim node1 && hb_standby");
    expect_rows(&mut lab, 1, "1 3");
}

#[test]
#[ignore = "long: it emulates two machines"]
fn a_late_disk_is_brought_up_and_a_failed_one_can_be_left() {
    let Some(mut lab) = cluster("late-disk") else { return };
    lab.good(2, &format!("{STOP} && drbdadm down r0 && mv /dev/vda /dev/later"));
    lab.heartbeat(2);
    commit(&mut lab, 1, 2);
    until_both_report(&mut lab, "r0 is down on node2");
    lab.good(2, "! /etc/ha.d/resource.d/drbddisk r0 start && mv /dev/later /dev/vda");
    lab.good(1, "drbdctl wait --timeout 120 r0 && drbdadm detach r0");
    commit(&mut lab, 1, 3);
    until_both_report(&mut lab, "the disk on node1 is Diskless");
    lab.good(1, "hb_standby");
    expect_rows(&mut lab, 2, "1 2 3");
    refused(&mut lab, 1, "hb_takeover", "not up to date on node1");
}
