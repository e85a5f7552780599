//! Rare races that random schedules have found. The seed determines only the delays of the network and the agents.

use crate::cluster::Cluster;
use crate::execution::single;
use crate::judge::run;
use crate::step::Step::*;
use crate::step::Who::*;
use crate::site::Part::*;
use crate::site::Setting::*;
use crate::site::{AMPLE, Site};
use crate::world::Role;

#[test]
fn the_history_of_a_lost_node_counts_although_stonith_is_disabled() {
    let site = Site::new(3)
        .with_properties(&[
            ("enable-startup-probes", "false"), ("priority-fencing-delay", "5s"), ("stonith-action", "off"),
            ("stonith-enabled", "false"),
        ])
        .with_resources(&[
            ("vm1", "restart", ""), ("db", "restart", "migration-threshold=1"),
            ("web", "restart", "migration-threshold=1"),
        ])
        .with_parts(&[Database])
        .with_preferences(&[
            ("vm1", 0, 120), ("vm1", 1, 188), ("vm1", 2, 144), ("dbs", 0, 89), ("dbs", 1, 28), ("dbs", 2, 19),
        ])
        .with_stickiness(1000)
        .protect(10, false);
    let steps = [
        (0, Move("vm1", 2)), (0, Set(Source, LongerDeadtime, false)), (11, Isolate(Target)),
        (9, SetEverywhere(OtherKey)),
    ];
    assert_eq!(run(&site, 101, &steps), Ok(()));
}

#[test]
fn a_start_is_not_granted_after_the_dc_has_given_up_on_it() {
    let site = Site::new(2)
        .with_properties(&[("priority-fencing-delay", "5s"), ("stonith-enabled", "false"), ("stonith-timeout", "20s")])
        .with_resources(&[
            ("vm1", "restart", "migration-threshold=2 failure-timeout=30s"), ("fs", "block", ""),
            ("ip", "restart", "migration-threshold=2 failure-timeout=30s"), ("app", "restart", "migration-threshold=1"),
            ("vm2", "restart", "priority=5"),
        ])
        .with_parts(&[Group, MachinesInOrder])
        .with_preferences(&[("vm1", 1, 104), ("vm2", 0, 42)])
        .with_stickiness(1000)
        .protect(10, false);
    let steps = [
        (43, SetEverywhere(LongerStop)), (7, Set(Node(0), Off, true)), (3, WitnessOff), (3, AgentFails("start", false)),
        (6, Refresh(None)), (9, AgentFails("migrate_from", true)), (51, Reboot(Target)), (45, Crash("fs")),
    ];
    assert_eq!(run(&site, 766, &steps), Ok(()));
}

#[test]
fn a_frozen_partition_moves_nothing_to_a_node_that_gets_no_grant() {
    let site = Site::new(4)
        .with_properties(&[
            ("cluster-delay", "20s"), ("fence-reaction", "panic"), ("placement-strategy", "utilization"),
            ("priority-fencing-delay", "5s"), ("shutdown-escalation", "2min"), ("stonith-action", "off"),
            ("stonith-enabled", "false"),
        ])
        .with_resources(&[
            ("vm1", "block", "priority=5"), ("disk", "restart", ""), ("db", "block", ""), ("web", "restart", ""),
        ])
        .with_parts(&[Disks, Database])
        .with_preferences(&[("vm1", 2, 85), ("disks", 1, 113), ("dbs", 1, 124), ("dbs", 3, 35)])
        .with_stickiness(50)
        .protect(AMPLE, false);
    let steps = [
        (0, KillCrmd(Busy, 50)), (3, KillCrmd(Busy, 50)), (1483, Isolate(Node(1))), (68, Heal),
        (7, Standby(Busy, false)), (17, Reboot(Dc)), (17, Isolate(Node(3))), (29, Confirm(Node(2), 2)),
    ];
    assert_eq!(run(&site, 808, &steps), Ok(()));
}

#[test]
fn a_frozen_partition_restarts_a_resource_that_a_lost_node_has_not_probed() {
    let site = Site::new(2)
        .with_properties(&[
            ("cluster-delay", "20s"), ("cluster-recheck-interval", "15s"), ("enable-startup-probes", "false"),
            ("shutdown-escalation", "2min"),
        ])
        .with_resources(&[("vm1", "restart", ""), ("disk", "restart", "migration-threshold=1")])
        .with_parts(&[Disks])
        .with_preferences(&[("vm1", 1, 187)])
        .protect(AMPLE, false);
    let steps = [
        (0, Move("vm1", 1)), (0, Crash("disk")), (3, KillLrmd(Node(1))), (4, Switch("maintenance-mode", false)),
        (6, Cut(Node(0), 0)), (4, Split(Node(1))),
    ];
    assert_eq!(run(&site, 1286, &steps), Ok(()));
}

#[test]
fn a_start_on_a_node_without_a_watchdog_is_not_recorded_as_a_failure() {
    let site = Site::new(2)
        .with_properties(&[
            ("cluster-recheck-interval", "15s"), ("enable-startup-probes", "false"), ("shutdown-lock", "true"),
        ])
        .with_resources(&[
            ("vm1", "restart", ""), ("fs", "restart", "priority=5"), ("ip", "restart", "migration-threshold=1"),
            ("app", "fence", "priority=5"), ("disk", "block", ""),
        ])
        .with_parts(&[Group, Disks])
        .with_preferences(&[("disks", 0, 115)])
        .with_stickiness(1000)
        .protect(10, false);
    let steps = [
        (12, LoseWatchdog(Dc)), (22, Crash("app")), (1860, LoseWatchdog(Busy)), (15, Move("vm1", 1)),
        (22, KillLrmd(Busy)), (2, Move("vm1", 1)), (1248, Heal), (17, Split(Node(1))), (23, Split(Source)),
        (4, Move("vm1", 1)),
    ];
    assert_eq!(run(&site, 2439, &steps), Ok(()));
}

#[test]
fn a_deleted_resource_no_longer_counts_as_active() {
    let site = Site::new(4)
        .with_resources(&[
            ("vm1", "block", ""), ("fs", "restart", ""), ("ip", "restart", "priority=5"),
            ("app", "standby", "priority=5"), ("db", "restart", ""), ("web", "standby", ""),
        ])
        .with_parts(&[Group, GroupAvoidsNode0, Database])
        .with_preferences(&[
            ("vm1", 2, 154), ("vm1", 3, 156), ("g", 1, 56), ("g", 3, 15), ("dbs", 2, 193), ("dbs", 3, 37),
        ])
        .with_stickiness(50)
        .protect(AMPLE, false);
    let steps = [
        (19, Set(Node(2), OtherKey, true)), (28, Reboot(Busy)), (12, Delete("vm1")), (930, Split(Source)),
        (1, Isolate(Target)), (1267, Cut(Busy, 0)), (1559, Standby(Node(1), true)), (1955, Unmove("web")),
    ];
    assert_eq!(run(&site, 4665, &steps), Ok(()));
}

#[test]
fn a_failure_does_not_expire_repeatedly_while_its_resource_is_left_alone() {
    let site = Site::new(3)
        .with_properties(&[("fence-reaction", "panic"), ("shutdown-lock-limit", "10s")])
        .with_resources(&[
            ("vm1", "restart", "migration-threshold=2 failure-timeout=30s"), ("disk", "restart", "priority=5"),
            ("db", "standby", "priority=5"), ("web", "restart", ""), ("vm2", "stop", "priority=5"),
        ])
        .with_parts(&[Disks, Database])
        .with_preferences(&[("dbs", 1, 43), ("vm2", 2, 145)])
        .with_stickiness(50)
        .protect(10, false);
    let steps = [
        (0, Move("vm1", 2)), (28, NodeMaintenance(Dc, true)), (9, Refresh(Some(Target))), (4, Reboot(Node(2))),
    ];
    assert_eq!(run(&site, 4960, &steps), Ok(()));
}

#[test]
fn the_peers_of_an_isolated_node_in_maintenance_restart() {
    let site = Site::new(3)
        .with_properties(&[("fence-reaction", "panic"), ("stonith-action", "off")])
        .with_resources(&[
            ("vm1", "restart", ""), ("fs", "fence", ""), ("ip", "restart", ""), ("app", "restart", ""),
            ("disk", "restart", ""), ("db", "block", ""), ("web", "restart", ""),
        ])
        .with_parts(&[Group, Disks, Database])
        .with_preferences(&[
            ("vm1", 1, 25), ("vm1", 2, 135), ("dbs", 0, 20), ("web", 1, 190), ("web", 2, 187), ("st", 1, 61),
            ("st", 2, 38),
        ])
        .protect(AMPLE, true);
    let steps = [
        (1631, Terminate(Dc)), (1710, NodeMaintenance(Target, true)), (24, DeviceFails), (344, Unmanage("fs", true)),
        (32, RestartHeartbeat(Dc)), (24, RestartHeartbeat(Busy)), (2, KillCrmd(Target, 1000)),
        (22, Switch("maintenance-mode", true)), (1, KillHeartbeat(Source)), (16, Isolate(Node(1))), (1224, DeviceFails),
    ];
    assert_eq!(run(&site, 5480, &steps), Ok(()));
}

#[test]
fn a_frozen_partition_does_not_count_on_an_instance_on_a_lost_node() {
    let site = Site::new(3)
        .with_properties(&[
            ("cluster-recheck-interval", "15s"), ("node-health-strategy", "progressive"),
            ("shutdown-escalation", "2min"),
        ])
        .with_resources(&[("vm1", "restart", ""), ("disk", "restart", ""), ("vm2", "restart", "")])
        .with_parts(&[Disks, MachinesApart, MachinesInOrder])
        .with_preferences(&[("disks", 1, 6), ("vm2", 0, 132), ("vm2", 2, 6)])
        .with_stickiness(50)
        .protect(10, true);
    let steps = [
        (39, RestartHeartbeat(Source)), (61, Move("vm1", 1)), (1, Isolate(Target)), (4, Reset(Target)), (11, Heal),
        (31, RestartHeartbeat(Busy)), (24, Split(Node(0))),
    ];
    assert_eq!(run(&site, 5926, &steps), Ok(()));
}

#[test]
fn the_record_of_a_failure_does_not_keep_a_cancelled_monitor_active() {
    let site = Site::new(2)
        .with_properties(&[
            ("cluster-recheck-interval", "15s"), ("enable-startup-probes", "false"), ("stonith-enabled", "false"),
            ("symmetric-cluster", "false"),
        ])
        .with_resources(&[
            ("vm1", "restart", "priority=5"), ("fs", "block", "priority=5"), ("ip", "restart", "priority=5"),
            ("app", "standby", "migration-threshold=2 failure-timeout=30s"), ("db", "restart", ""),
            ("web", "restart", ""),
        ])
        .with_parts(&[Group, Database])
        .with_preferences(&[
            ("vm1", 0, 32), ("vm1", 1, 133), ("g", 0, 200), ("g", 1, 67), ("dbs", 0, 127), ("dbs", 1, 181),
            ("web", 0, 62), ("web", 1, 93),
        ])
        .with_stickiness(50)
        .protect(10, false);
    let steps = [
        (0, Move("vm1", 1)), (3, Crash("db")), (22, Unmove("vm1")), (2, KillLrmd(Source)), (7, Unmove("vm1")),
        (36, NodeMaintenance(Busy, true)), (7, Cut(Dc, 1)),
    ];
    assert_eq!(run(&site, 7437, &steps), Ok(()));
}

#[test]
fn a_failure_expires_while_its_recovery_is_blocked() {
    let site = Site::new(3)
        .with_properties(&[
            ("migration-limit", "1"), ("no-quorum-policy", "demote"), ("node-health-strategy", "migrate-on-red"),
            ("start-failure-is-fatal", "false"), ("startup-fencing", "false"), ("stonith-action", "off"),
            ("stonith-enabled", "false"),
        ])
        .with_resources(&[
            ("vm1", "restart", ""), ("db", "restart", "migration-threshold=2 failure-timeout=30s"),
            ("web", "restart", "migration-threshold=1"),
            ("vm2", "standby", "migration-threshold=2 failure-timeout=30s"),
        ])
        .with_parts(&[Database, MachinesApart, MachinesInOrder])
        .with_preferences(&[
            ("vm1", 0, 164), ("vm1", 1, 79), ("dbs", 2, 152), ("vm2", 0, 79), ("vm2", 1, 160), ("vm2", 2, 170),
        ])
        .protect(AMPLE, false);
    let steps = [
        (0, Heal), (31, AgentFails("stop", false)), (28, Unmove("vm1")), (29, Cleanup), (11, Crash("db")),
    ];
    assert_eq!(run(&site, 8677, &steps), Ok(()));
}

#[test]
fn a_target_that_has_completed_its_migration_stops_without_a_reset() {
    let site = Site::new(3)
        .with_properties(&[("batch-limit", "1")])
        .with_resources(&[("vm1", "restart", ""), ("vm2", "restart", "migration-threshold=2 failure-timeout=30s")])
        .with_preferences(&[("vm1", 2, 160)])
        .with_stickiness(1000)
        .protect(AMPLE, false);
    let steps = [
        (1185, Heal), (1413, LoseWatchdog(Dc)), (17, Heal), (1203, AgentFails("demote", true)), (27, Unmove("vm1")),
        (4, Split(Busy)), (21, Heal), (861, Unmove("vm1")), (6, Unmanage("vm1", false)), (15, Move("vm2", 1)),
        (28, Split(Busy)),
    ];
    assert_eq!(run(&site, 1457, &steps), Ok(()));
}

#[test]
fn the_target_of_a_migration_returns_without_a_watchdog() {
    let site = Site::new(2)
        .with_properties(&[("migration-limit", "1")])
        .with_resources(&[
            ("vm1", "restart", ""), ("fs", "restart", ""), ("ip", "restart", ""), ("app", "standby", ""),
            ("db", "block", "migration-threshold=1"), ("web", "restart", "migration-threshold=2 failure-timeout=30s"),
        ])
        .with_parts(&[Group, Database])
        .with_preferences(&[("web", 0, 160)])
        .protect(AMPLE, true);
    let steps = [
        (0, Move("vm1", 1)), (3, AgentFails("stop", false)), (22, LoseWatchdog(Busy)), (23, WitnessOff),
        (5, KillCore(Dc)),
    ];
    assert_eq!(run(&site, 11063, &steps), Ok(()));
}

#[test]
fn a_lost_node_that_has_just_joined_is_unclean_even_without_startup_fencing() {
    let site = Site::new(2)
        .with_properties(&[("node-health-strategy", "progressive"), ("startup-fencing", "false")])
        .with_resources(&[("vm1", "restart", ""), ("db", "fence", ""), ("web", "block", "")])
        .with_parts(&[Database])
        .with_preferences(&[("vm1", 1, 22), ("dbs", 1, 42), ("web", 0, 129)])
        .with_stickiness(1000)
        .protect(10, false);
    let steps = [
        (0, Move("vm1", 1)), (7, KillCrmd(Busy, 50)), (11, KillHeartbeat(Dc)), (4, Split(Source)),
        (3, KillCrmd(Node(0), 1000)), (1, Confirm(Target, 1)), (0, Set(Busy, Original, false)),
    ];
    assert_eq!(run(&site, 11873, &steps), Ok(()));
}

#[test]
fn only_a_recurring_monitor_has_detected_an_unmanaged_resource() {
    let site = Site::new(2)
        .with_properties(&[
            ("cluster-recheck-interval", "15s"), ("priority-fencing-delay", "5s"), ("shutdown-escalation", "2min"),
            ("symmetric-cluster", "false"),
        ])
        .with_resources(&[("vm1", "standby", "")])
        .with_preferences(&[("vm1", 0, 19), ("vm1", 1, 149)])
        .protect(AMPLE, false);
    let steps = [
        (0, Move("vm1", 1)), (6, Set(Node(0), Off, true)), (3, Isolate(Source)), (1, Unmanage("vm1", true)),
    ];
    assert_eq!(run(&site, 12194, &steps), Ok(()));
}

#[test]
fn lrmd_dies_before_it_has_stopped_a_deleted_resource() {
    let site = Site::new(2)
        .with_properties(&[
            ("batch-limit", "2"), ("migration-limit", "1"), ("startup-fencing", "false"), ("stonith-action", "off"),
            ("symmetric-cluster", "false"),
        ])
        .with_resources(&[
            ("vm1", "restart", ""), ("fs", "restart", ""), ("ip", "restart", "priority=5"), ("app", "restart", ""),
        ])
        .with_parts(&[Group])
        .with_preferences(&[("vm1", 0, 102), ("vm1", 1, 107), ("g", 0, 136), ("g", 1, 121)])
        .protect(AMPLE, false);
    let steps = [
        (60, Restore), (88, Delete("vm1")), (2, KillLrmd(Target)), (31, Isolate(Target)),
        (20, RestartHeartbeat(Source)), (1984, KillCore(Target)), (6, Standby(Target, true)), (9, Heal),
    ];
    assert_eq!(run(&site, 12619, &steps), Ok(()));
}

#[test]
fn a_shutdown_lock_ties_a_resource_to_a_node_that_its_rival_has_taken() {
    let site = Site::new(4)
        .with_properties(&[("shutdown-lock", "true"), ("stonith-action", "off")])
        .with_resources(&[
            ("vm1", "stop", ""), ("fs", "block", ""), ("ip", "restart", ""),
            ("app", "restart", "migration-threshold=2 failure-timeout=30s"), ("vm2", "block", ""),
        ])
        .with_parts(&[Group, GroupAvoidsNode0, MachinesApart, MachinesInOrder])
        .with_preferences(&[("vm1", 2, 58)])
        .with_stickiness(1000)
        .protect(10, true);
    let steps = [
        (0, Move("vm1", 3)), (36, KillCrmd(Source, 9000)), (19, Unmove("fs")), (2, KillCore(Target)), (2, KillLrmd(Dc)),
        (4, RestartHeartbeat(Target)), (23, Reboot(Node(0))), (13, Standby(Node(2), true)),
    ];
    assert_eq!(run(&site, 14318, &steps), Ok(()));
}

#[test]
fn a_probe_is_ordered_before_a_failure_has_been_reported() {
    let site = Site::new(3)
        .with_properties(&[
            ("shutdown-escalation", "2min"), ("start-failure-is-fatal", "false"), ("stonith-action", "off"),
        ])
        .with_resources(&[
            ("vm1", "restart", ""), ("disk", "block", "migration-threshold=2 failure-timeout=30s"),
            ("db", "restart", "migration-threshold=1"), ("web", "restart", ""),
            ("vm2", "restart", "migration-threshold=2 failure-timeout=30s"),
        ])
        .with_parts(&[Disks, Database])
        .with_preferences(&[
            ("vm1", 0, 106), ("vm1", 1, 32), ("vm1", 2, 68), ("disks", 2, 161), ("web", 1, 136), ("web", 2, 19),
            ("vm2", 1, 160), ("st", 2, 138),
        ])
        .with_stickiness(1000);
    let steps = [
        (0, Crash("disk")), (1387, KillCrmd(Target, 1000)), (1690, KillEveryCrmd), (932, Move("vm1", 2)),
        (5, KillEveryCrmd),
    ];
    assert_eq!(run(&site, 1747, &steps), Ok(()));
}

#[test]
fn a_node_in_maintenance_does_not_hide_the_failure_of_another_instance() {
    let site = Site::new(3)
        .with_properties(&[
            ("concurrent-fencing", "true"), ("no-quorum-policy", "ignore"), ("priority-fencing-delay", "5s"),
            ("stonith-enabled", "false"), ("stonith-timeout", "20s"), ("stop-orphan-resources", "false"),
            ("symmetric-cluster", "false"),
        ])
        .with_resources(&[
            ("vm1", "restart", "migration-threshold=2 failure-timeout=30s"), ("disk", "stop", ""),
            ("db", "restart", ""), ("web", "restart", ""), ("vm2", "restart", "migration-threshold=1"),
        ])
        .with_parts(&[Disks, Database, MachinesApart])
        .with_preferences(&[
            ("vm1", 0, 49), ("vm1", 1, 195), ("vm1", 2, 91), ("disks", 0, 125), ("disks", 1, 51), ("disks", 2, 139),
            ("dbs", 0, 46), ("dbs", 1, 186), ("dbs", 2, 37), ("web", 0, 44), ("web", 1, 12), ("web", 2, 111),
            ("vm2", 0, 152), ("vm2", 1, 26), ("vm2", 2, 33), ("st", 0, 173), ("st", 1, 122), ("st", 2, 51),
        ])
        .with_stickiness(1000);
    let steps = [
        (0, Move("vm1", 1)), (12, Switch("maintenance-mode", true)), (2, Move("vm1", 2)),
        (32, NodeMaintenance(Source, true)), (5, Move("vm1", 1)), (24, Cleanup), (8, AgentFails("promote", true)),
        (24, Crash("disk")), (13, KillLrmd(Source)), (4, Restore),
    ];
    assert_eq!(run(&site, 2974, &steps), Ok(()));
}

#[test]
fn a_master_that_cannot_be_demoted_is_not_restarted() {
    let site = Site::new(4)
        .with_properties(&[("stonith-enabled", "false")])
        .with_resources(&[
            ("vm1", "block", "priority=5"), ("fs", "restart", "migration-threshold=2 failure-timeout=30s"),
            ("ip", "stop", ""), ("app", "stop", ""), ("db", "fence", ""), ("web", "restart", ""), ("vm2", "stop", ""),
        ])
        .with_parts(&[Group, GroupAvoidsNode0, Database, MachinesApart, MachinesInOrder])
        .with_preferences(&[
            ("vm1", 0, 154), ("vm1", 1, 159), ("vm1", 2, 195), ("dbs", 2, 128), ("dbs", 3, 10), ("web", 0, 65),
            ("web", 1, 56), ("vm2", 2, 200), ("vm2", 3, 86),
        ])
        .with_stickiness(50);
    let steps = [
        (1200, AgentFails("stop", false)), (24, Move("vm1", 2)), (16, AgentFails("stop", true)),
        (13, ChangeParameter("db")), (1512, KillLrmd(Node(2))),
    ];
    assert_eq!(run(&site, 3322, &steps), Ok(()));
}

#[test]
fn a_change_without_effect_is_not_applied_again_after_a_later_change() {
    let site = Site::new(4)
        .with_properties(&[
            ("placement-strategy", "minimal"), ("priority-fencing-delay", "5s"), ("shutdown-lock", "true"),
        ])
        .with_resources(&[
            ("vm1", "restart", "priority=5"), ("fs", "fence", ""), ("ip", "restart", ""),
            ("app", "restart", "priority=5"), ("db", "restart", "migration-threshold=1"), ("web", "stop", ""),
            ("vm2", "restart", ""),
        ])
        .with_parts(&[Group, Database, MachinesInOrder])
        .with_preferences(&[
            ("vm1", 0, 156), ("vm1", 3, 62), ("g", 0, 97), ("g", 2, 65), ("dbs", 3, 159), ("web", 0, 151),
            ("vm2", 0, 196), ("vm2", 2, 158), ("st", 3, 170),
        ]);
    let steps = [
        (0, Move("vm1", 2)), (3, KillCrmd(Source, 1000)), (17, Restore), (16, Crash("ip")),
        (7, Standby(Node(0), false)), (3, DeviceFails), (4, Move("vm2", 3)), (21, Disable("app", true)),
        (14, KillCrmd(Target, 1000)),
    ];
    assert_eq!(run(&site, 6588, &steps), Ok(()));
}

#[test]
fn the_cib_of_a_rebooted_node_is_chosen_during_a_migration() {
    let site = Site::new(3)
        .with_properties(&[("enable-startup-probes", "false"), ("migration-limit", "1")])
        .with_resources(&[
            ("vm1", "restart", ""), ("fs", "restart", ""), ("ip", "block", "priority=5"),
            ("app", "restart", "priority=5"), ("disk", "restart", ""), ("vm2", "standby", "priority=5"),
        ])
        .with_parts(&[Group, Disks, MachinesApart])
        .with_preferences(&[
            ("vm1", 0, 154), ("vm1", 1, 193), ("vm1", 2, 19), ("g", 0, 61), ("disks", 1, 193), ("vm2", 1, 33),
            ("vm2", 2, 6), ("st", 1, 36), ("st", 2, 76),
        ])
        .with_stickiness(1000);
    let steps = [
        (1518, DeleteNode(Node(2))), (1, Crash("fs")), (401, DeleteNode(Busy)), (44, Reboot(Node(1))),
        (17, Isolate(Busy)), (17, Heal), (12, KillLrmd(Target)), (528, Refresh(Some(Dc))), (17, Unmove("fs")),
        (22, Reboot(Node(2))),
    ];
    assert_eq!(run(&site, 7630, &steps), Ok(()));
}

/// Both partitions are empty when the cut heals, and node0 gets the grant. The other DC's order reaches a member that
/// has already entered the joint view.
#[test]
fn a_start_that_was_planned_in_the_previous_view_gets_no_grant() {
    let site = Site::new(4)
        .with_properties(&[("enable-startup-probes", "false"), ("fence-reaction", "panic"), ("stonith-action", "off")])
        .with_resources(&[("vm1", "restart", "migration-threshold=2 failure-timeout=30s")])
        .with_preferences(&[("vm1", 1, 173)])
        .protect(10, false);
    let steps = [
        (0, Destroy(Owner("vm1"))), (0, Rest), (0, Return), (0, Rest), (98, Isolate(Source)), (163, ChangeParameter("vm1")),
        (19, Heal),
    ];
    // About one run in twenty has that timing.
    for seed in crate::random::seeds(30) {
        assert_eq!(run(&site, seed, &steps), Ok(()), "{seed}");
    }
}

/// The survivor is empty for a moment, but has no reason to leave the witness's vote to its dead peer.
#[test]
fn a_change_of_parameters_during_the_fencing_delay_does_not_postpone_the_takeover() {
    let site = single("fs")
        .with_resources(&[("app", "restart", "")])
        .with_preferences(&[("fs", 0, 50), ("app", 1, 50)])
        .protect(90, false);
    let steps = [(0, PowerOff(Node(0))), (1000, Cleanup), (1000, ChangeParameter("app"))];
    assert_eq!(run(&site, 1, &steps), Ok(()));
}

#[test]
fn a_change_of_the_view_does_not_cut_a_long_shutdown_short() {
    let site = Site::new(3).with_resources(&[("fs", "restart", "")]).with_preferences(&[("fs", 0, 50)]).protect(90, false);
    let steps = [(0, StallLrmd(Node(0), 45_000)), (0, RestartHeartbeat(Node(0))), (0, StallCrmd(Node(2), 35_000))];
    assert_eq!(run(&site, 1, &steps), Ok(()));
}

#[test]
fn a_crash_is_recovered_although_lrmd_has_stalled_for_good() {
    let steps = [(0, StallLrmd(Owner("app"), u64::MAX)), (0, Crash("app"))];
    assert_eq!(run(&single("app"), 1, &steps), Ok(()));
}

#[test]
fn a_resource_that_is_stopping_when_the_protocol_comes_into_force_is_held() {
    let site = single("vm1").with_preferences(&[("vm1", 0, 50)]).protect(90, false);
    let steps = [
        (0, RestartHeartbeat(Node(1))), (28, Set(Node(0), Off, true)), (37, Split(Dc)), (100, RestartHeartbeat(Node(0))),
    ];
    for seed in 0..40 {
        let result = run(&site, seed, &steps);
        assert!(!result.is_err_and(|violation| violation.name().starts_with("RunsTwice")), "{seed}");
    }
}

#[test]
fn no_second_master_is_promoted_beside_one_that_can_be_neither_demoted_nor_stopped() {
    let site = Site::new(2)
        .with_properties(&[("stonith-enabled", "false")])
        .with_resources(&[("db", "restart", ""), ("web", "restart", "")])
        .with_parts(&[Database]);
    let steps = [
        (0, AgentFails("demote", false)), (0, StopsHang("db", Some(Owner("db")), None)), (0, Reboot(Owner("db"))),
    ];
    assert_eq!(run(&site, 1, &steps), Ok(()));
}

#[test]
fn no_second_master_is_promoted_when_the_failed_demotion_expires_before_the_failed_stop() {
    let site = Site::new(2)
        .with_properties(&[("stonith-enabled", "false"), ("cluster-recheck-interval", "1s")])
        .with_resources(&[("db", "restart", "failure-timeout=30s"), ("web", "restart", "")])
        .with_parts(&[Database]);
    for seed in 0..10 {
        let mut cluster = Cluster::running(site.clone(), seed).unwrap();
        let master = cluster.world.nodes_of("db", Role::Promoted)[0];
        for step in [AgentFails("demote", false), StopsFail("db", Some(Node(master)), None), Standby(Node(master), true)] {
            cluster.take(step);
        }
        cluster.run_until(200_000, |_| false);
        assert_eq!(cluster.world.violation, None, "seed {seed}");
        // The next demotion succeeds, so the other node can be promoted safely.
        assert_eq!(cluster.world.nodes_of("db", Role::Promoted), [1 - master], "seed {seed}");
    }
}

#[test]
fn a_slave_that_cannot_be_stopped_prevents_no_promotion_although_it_has_once_failed_to_demote() {
    let site = Site::new(3)
        .with_properties(&[("stonith-enabled", "false")])
        .with_resources(&[("db", "restart", ""), ("web", "restart", "")])
        .with_parts(&[Database]);
    let steps = [
        AgentFails("demote", false), Standby(Node(0), true), Standby(Node(0), false), StopsHang("db", Some(Node(0)), None),
        Standby(Node(0), true), Standby(Node(1), true),
    ];
    let mut cluster = Cluster::running(site, 1).unwrap();
    assert_eq!(cluster.world.nodes_of("db", Role::Promoted), [0]);
    for step in steps {
        cluster.take(step);
        cluster.settle().unwrap();
    }
    assert_eq!(cluster.world.nodes_of("db", Role::Promoted), [2]);
}

#[test]
fn a_new_crmd_holds_a_deleted_resource_that_maintenance_mode_has_left_running() {
    let site = Site::new(3)
        .with_resources(&[("vm1", "restart", "")])
        .with_preferences(&[("vm1", 2, 100)])
        .protect(10, false);
    let steps = [
        (0, Isolate(Node(0))), (0, Rest), (0, Switch("maintenance-mode", true)), (0, Rest), (0, Delete("vm1")), (0, Rest),
        (0, KillCrmd(Node(2), 50)), (0, Rest),
    ];
    for seed in 0..20 {
        assert_eq!(run(&site, seed, &steps), Ok(()), "seed {seed}");
    }
}
