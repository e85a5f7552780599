//! DRBD's own crm handlers prevent the promotion of a node with outdated data.

use crate::guest::Cable;
use crate::lab::Lab;

const CONFIGURATION: &str = "property stonith-enabled=false no-quorum-policy=ignore\nop_defaults timeout=120s\n\
    primitive disk ocf:heartbeat:drbd params drbd_resource=r0\nms disks disk meta notify=true\n\
    location home disks rule $role=Master 50000: #uname eq node1\n";
const CONSTRAINT: &str = "cibadmin -Q -o constraints | grep drbd-fence-by-handler-r0-disks";

/// `ending` is the suffix of the handlers' names. `told` has variables for them in addition to those that DRBD 8.4
/// sets.
fn old_data_are_not_promoted(ending: &str, told: [&str; 2]) {
    let common = format!(
        "global {{ usage-count no; }}\ncommon {{ disk {{ fencing resource-only; }} handlers {{\n\
         fence-peer \"{} /usr/lib/drbd/crm-fence-peer.{ending}\";\n\
         after-resync-target \"{} /root/crm-unfence-peer.{ending}\"; }} }}\n",
        told[0], told[1]
    );
    let files = [
        ("/etc/drbd.d/global_common.conf", 0o644, &*common),
        ("/root/crm", 0o644, CONFIGURATION),
    ];
    let Some(mut lab) = Lab::cluster("fence-peer", "bcast eth0\ncrm on", "", &files) else {
        return;
    };
    for n in [1, 2] {
        lab.good(
            n,
            &format!("ln -s /usr/lib/drbd/crm-fence-peer.{ending} /root/crm-unfence-peer.{ending}"),
        );
        lab.good(n, "syslogd -O /var/log/ha-log");
    }
    lab.new_r0();
    lab.start_heartbeat();
    lab.until(1, "both have joined", "crm_mon -s");
    lab.good(1, "crm configure load update /root/crm");
    lab.until(
        1,
        "node1 is promoted",
        "grep ro:Primary/Secondary /proc/drbd && crm_resource --wait",
    );
    lab.cable(1, Cable::Crossover, false);
    lab.until(
        1,
        "the handler has answered",
        "sleep 1; grep ds:UpToDate/Outdated /proc/drbd",
    );
    lab.good(2, CONSTRAINT);
    for n in [1, 2] {
        lab.until(
            n,
            "the cut is reported",
            "cl_status status | grep 'DRBD r0 is NOT MIRRORED'",
        );
    }
    lab.good(1, "echo newest | dd of=/dev/drbd0 conv=fsync");
    lab.good(1, "crm_resource -B --master -r disks -N node1 && crm_resource --wait");
    lab.good(1, "grep ro:Secondary/ /proc/drbd");
    // node2 considers its data up to date and has a score, so only the constraint prevents its promotion.
    lab.good(
        2,
        "grep 'ro:Secondary/Unknown ds:UpToDate' /proc/drbd && [ $(crm_master -r disk -Gq) -gt 0 ]",
    );
    lab.good(2, "! crm_resource -o -N node2 | grep promote");
    lab.cable(1, Cable::Crossover, true);
    lab.until(
        2,
        "node2 is promoted after the resync",
        "sleep 1; grep 'ro:Primary/Secondary ds:UpToDate/UpToDate' /proc/drbd",
    );
    lab.good(2, &format!("! {CONSTRAINT} && [ $(head -c 6 /dev/drbd0) = newest ]"));
}

#[test]
#[ignore = "a long run: tests/README.md"]
fn the_handler_of_8_places_and_removes_its_constraint() {
    old_data_are_not_promoted("sh", ["", ""]);
}

#[test]
#[ignore = "a long run: tests/README.md"]
fn the_handler_of_9_places_and_removes_its_constraint() {
    let told = |me: u8, good: u8| {
        format!(
            "DRBD_NODE_ID_0=node1 DRBD_NODE_ID_1=node2 \
             DRBD_MY_NODE_ID={me} DRBD_PEER_NODE_ID={} UP_TO_DATE_NODES=0x{good:08x}",
            1 - me
        )
    };
    old_data_are_not_promoted("9.sh", [&told(0, 1), &told(1, 3)]);
}
