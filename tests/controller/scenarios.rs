//! Particular faults, injected throughout the operations that they interrupt.

use crate::cluster::Cluster;
use crate::site::{Part, Site};
use crate::step::Step::{self, *};
use crate::step::Who::*;
use crate::world::Role;
use ha_crm_model::controller::ToolRequest;
use ha_crm_model::fencing::Order;

/// Three nodes and one resource that prefers node0, and otherwise node2.
fn site(rsc: &'static str, on_fail: &str, properties: &[(&'static str, &'static str)]) -> Site {
    let mut site = Site::new(3);
    site.add(rsc, on_fail, "");
    site.prefer(rsc, 0, 100);
    site.prefer(rsc, 2, 50);
    site.properties.extend(properties.iter().copied());
    site
}

/// Takes each step when the cluster is at rest.
fn after(site: &Site, seed: u64, steps: &[Step]) -> Cluster {
    let mut cluster = Cluster::running(site.clone(), seed).unwrap();
    crate::start_tracing();
    for step in steps {
        cluster.take(*step);
        cluster
            .settle()
            .unwrap_or_else(|why| panic!("seed {seed}, after {step:?} of {steps:?}: {why:?}"));
    }
    cluster
}

/// Moves a resource to node1, and takes the steps at every eighth event of that move, or as `HA_TEST_STRIDE` says. The
/// resource must end up running.
fn interrupt_move(site: &Site, steps: &[Step], check: impl Fn(&Cluster) -> bool) {
    let rsc = site.resources[0];
    let length = after(site, 1, &[Move(rsc, 1)]).events - after(site, 1, &[]).events;
    let stride = std::env::var("HA_TEST_STRIDE").map_or(8, |n| n.parse().expect("a number"));
    for events in (0..length).step_by(stride) {
        let mut cluster = after(site, 1, &[]);
        let delays = [0, events].into_iter().chain(std::iter::repeat(0));
        let schedule: Vec<_> = delays.zip([Move(rsc, 1)].iter().chain(steps).copied()).collect();
        cluster.follow(&schedule);
        assert_eq!(cluster.settle(), Ok(()), "{schedule:?}");
        assert_eq!(cluster.world.nodes_of(rsc, Role::Running).len(), 1, "{schedule:?}");
        assert!(check(&cluster), "{schedule:?}: {:?}", cluster.world.outages);
    }
}

#[test]
fn a_refresh_for_the_absent_node_releases_its_lock() {
    let mut cluster = after(&site("fs", "restart", &[("shutdown-lock", "true")]), 1, &[]);
    cluster.kept_off.extend([0]);
    for (step, nodes) in [
        (Reboot(Node(0)), &[][..]),
        (Refresh(None), &[]),
        (Refresh(Some(Node(0))), &[2]),
    ] {
        cluster.take(step);
        cluster.settle().unwrap();
        assert_eq!(cluster.world.nodes_of("fs", Role::Running), nodes, "{step:?}");
    }
}

#[test]
fn a_locked_resource_waits_for_its_node_and_then_runs_only_there() {
    let mut cluster = after(
        &site("fs", "restart", &[("shutdown-lock", "true")]),
        1,
        &[Reboot(Node(0))],
    );
    assert_eq!(cluster.world.nodes_of("fs", Role::Running), [0]);
    assert_eq!(cluster.world.outages, ["fs stop on node0"]);
    let nodes = cluster.controller(1).unwrap().cib().section("nodes").unwrap();
    assert!(
        nodes.children.len() == 3 && !nodes.to_bare().contains("shutdown-lock"),
        "{nodes}"
    );
    cluster.recover().unwrap();
}

#[test]
fn a_node_that_is_fenced_for_a_failed_stop_during_its_shutdown_keeps_no_lock() {
    let mut cluster = after(&site("fs", "restart", &[("shutdown-lock", "true")]), 1, &[]);
    cluster.kept_off.extend([0]);
    cluster.take(AgentFails("stop", false));
    cluster.take(Reboot(Node(0)));
    cluster.settle().unwrap();
    assert_eq!(cluster.world.nodes_of("fs", Role::Running), [2]);
}

#[test]
fn a_node_that_loses_power_during_its_shutdown_keeps_no_lock() {
    for has_fencing in ["true", "false"] {
        let site = Site::new(3)
            .with_properties(&[("shutdown-lock", "true"), ("stonith-enabled", has_fencing)])
            .with_resources(&[("fs", "restart", ""), ("ip", "restart", ""), ("app", "restart", "")])
            .with_parts(&[Part::Group])
            .with_preferences(&[("g", 0, 100), ("g", 2, 50)]);
        let mut cluster = after(&site, 1, &[]);
        cluster.kept_off.extend([0]);
        cluster.take(Reboot(Node(0)));
        let has_begun = |cluster: &Cluster| cluster.world.nodes_of("ip", Role::Running).is_empty();
        assert!(cluster.run_until(60_000, has_begun));
        cluster.take(PowerOff(Node(0)));
        cluster.settle().unwrap();
        for rsc in ["fs", "ip", "app"] {
            assert_eq!(
                cluster.world.nodes_of(rsc, Role::Running),
                [2],
                "{rsc}, fencing {has_fencing}"
            );
        }
    }
}

#[test]
fn fencing_by_the_operator_ends_the_locks_of_a_node() {
    for asker in [1, 2] {
        let mut cluster = after(&site("fs", "restart", &[("shutdown-lock", "true")]), 1, &[]);
        cluster.kept_off.extend([0]);
        cluster.take(Reboot(Node(0)));
        cluster.settle().unwrap();
        let [node, action, client] = ["node0", "off", "stonith_admin"].map(str::to_owned);
        cluster.ask(asker, ToolRequest::Fence(Order { node, action, client }));
        assert!(cluster.run_until(60_000, |c| c.waiting_tools(asker) == 0));
        cluster.settle().unwrap();
        assert_eq!(cluster.world.nodes_of("fs", Role::Running), [2], "asked on node{asker}");
    }
}

#[test]
fn a_node_that_is_isolated_during_the_shutdown_of_another_keeps_its_locks() {
    for has_fencing in ["true", "false"] {
        let site = Site::new(4)
            .with_properties(&[("shutdown-lock", "true"), ("stonith-enabled", has_fencing)])
            .with_resources(&[("fs", "restart", "")])
            .with_preferences(&[("fs", 0, 100)]);
        let mut cluster = after(&site, 1, &[]);
        cluster.kept_off.extend([0]);
        cluster.take(Reboot(Node(0)));
        let lock = |cluster: &Cluster| {
            let nodes = cluster.controller(1).unwrap().cib().section("nodes").unwrap();
            nodes.to_bare().contains("shutdown-lock")
        };
        assert!(cluster.run_until(60_000, lock));
        cluster.take(Isolate(Node(1)));
        cluster.settle().unwrap();
        assert!(lock(&cluster), "fencing {has_fencing}");
        cluster.take(Heal);
        cluster.settle().unwrap();
        assert_eq!(cluster.world.nodes_of("fs", Role::Running), [], "fencing {has_fencing}");
    }
}

#[test]
fn a_member_that_is_deleted_from_the_cib_keeps_its_resource() {
    for step in [DeleteNode(Node(0)), DeleteState(Node(0))] {
        let mut cluster = after(&site("fs", "restart", &[]), 1, &[step]);
        assert_eq!(
            (&*cluster.world.outages, &*cluster.fenced),
            (&[][..], &[][..]),
            "{step:?}"
        );
        cluster.recover().unwrap();
    }
}

#[test]
fn a_migration_that_loses_a_node_leaves_one_copy() {
    for who in [Node(0), Node(1), Node(2)] {
        for fault in [PowerOff(who), Isolate(who)] {
            interrupt_move(&site("vm1", "restart", &[]), &[Unmove("vm1"), fault], |_| true);
        }
    }
}

#[test]
fn a_migration_that_loses_a_daemon_or_a_history_leaves_one_copy() {
    let each = |who| [KillCrmd(who, 50), KillLrmd(who), Refresh(Some(who))];
    for fault in [
        each(Node(0)),
        each(Node(1)),
        [KillCrmd(Dc, 50), KillEveryCrmd, Refresh(None)],
    ]
    .concat()
    {
        interrupt_move(&site("vm1", "restart", &[]), &[fault, Unmove("vm1")], |_| true);
    }
}

#[test]
fn neither_a_new_plan_nor_a_new_dc_restarts_a_migrating_resource() {
    for step in [Unmove("vm1"), Standby(Node(1), true), KillCrmd(Dc, 50)] {
        interrupt_move(&site("vm1", "restart", &[]), &[step], |cluster| {
            cluster.world.outages.is_empty()
        });
    }
}

#[test]
fn a_start_that_outlives_its_dc_is_not_repeated_elsewhere() {
    interrupt_move(&site("fs", "restart", &[]), &[Unmove("fs"), KillCrmd(Dc, 0)], |_| true);
}

#[test]
fn a_node_does_not_leave_before_it_has_been_probed() {
    for events in 0..20 {
        let mut cluster = after(&site("fs", "restart", &[]), events, &[]);
        cluster.follow(&[(0, Refresh(None)), (events, Reboot(Node(0)))]);
        cluster.settle().unwrap();
        assert!(
            cluster.world.outages.contains(&"fs stop on node0".to_owned()),
            "after {events} events"
        );
    }
}

#[test]
fn a_failure_that_the_lease_has_detected_outlasts_crmd() {
    for (on_fail, nodes) in [("block", &[][..]), ("stop", &[]), ("standby", &[2])] {
        for (seed, restart) in (0..12).zip([KillCrmd(Node(0), 50), KillEveryCrmd].into_iter().cycle()) {
            let mut cluster = after(&site("ip", on_fail, &[]), seed, &[]);
            cluster.take(Crash("ip"));
            cluster.run_until(3000, |_| false);
            cluster.take(restart);
            cluster.settle().unwrap();
            assert_eq!(
                cluster.world.nodes_of("ip", Role::Running),
                nodes,
                "{on_fail}, seed {seed}"
            );
        }
    }
}

#[test]
fn a_restart_of_crmd_neither_fences_its_node_nor_moves_a_resource() {
    for (seed, fencing) in (0..20).zip(["true", "false"].into_iter().cycle()) {
        let site = site("fs", "restart", &[("stonith-enabled", fencing)]);
        let cluster = after(&site, seed, &[KillCrmd(Node(0), 1000)]);
        assert_eq!(
            (&*cluster.world.outages, &*cluster.fenced),
            (&[][..], &[][..]),
            "seed {seed}"
        );
    }
}

#[test]
fn a_request_outlives_the_core_of_heartbeat_at_either_end() {
    let refresh = || ToolRequest::Cleanup {
        rsc: None,
        node: None,
        only_failed: false,
    };
    for (victim, events) in (0..3).flat_map(|victim| (0..8).map(move |events| (victim, events))) {
        for request in [|| ToolRequest::Idle, refresh] {
            let mut cluster = after(&site("fs", "restart", &[]), events, &[]);
            (0..3).for_each(|node| cluster.ask(node, request()));
            cluster.follow(&[(events, KillCore(Node(victim)))]);
            cluster.settle().unwrap();
            let waiting = [0, 1, 2].map(|node| cluster.waiting_tools(node));
            assert_eq!(waiting, [0; 3], "{:?}, node{victim}, {events} events", request());
        }
    }
}

#[test]
fn a_deleted_resource_is_stopped_although_lrmd_dies() {
    for events in 0..12 {
        let mut cluster = after(&site("fs", "restart", &[]), events, &[]);
        cluster.follow(&[(0, Delete("fs")), (events, KillLrmd(Node(0)))]);
        cluster.settle().unwrap();
        assert_eq!(cluster.world.nodes_of("fs", Role::Running), [], "after {events} events");
    }
}

#[test]
fn a_cleared_history_is_probed_even_without_startup_probes() {
    let mut site = site("fs", "restart", &[("enable-startup-probes", "false")]);
    site.stickiness = 1000;
    for step in [Refresh(None), KillLrmd(Node(1))] {
        let cluster = after(&site, 1, &[Move("fs", 1), Unmove("fs"), step]);
        assert_eq!(cluster.world.nodes_of("fs", Role::Running), [1], "{step:?}");
    }
}

#[test]
fn a_new_dc_does_not_stop_what_depends_on_a_migrating_resource() {
    let mut site = site("vm1", "restart", &[]);
    site.add("vm2", "restart", "");
    site.objects.push("group both vm1 vm2".to_owned());
    site.objects.retain(|line| !line.starts_with("location"));
    site.prefer("both", 0, 100);
    interrupt_move(&site, &[KillCrmd(Dc, 50)], |cluster| cluster.world.outages.is_empty());
}

#[test]
fn a_target_that_returns_before_it_is_fenced_stops_what_it_has_received() {
    let site = site("vm1", "restart", &[]);
    for events in 0..15 {
        let mut cluster = after(&site, 1, &[]);
        cluster.device_failures = 1000;
        cluster.follow(&[(0, Move("vm1", 1)), (events, Isolate(Node(1)))]);
        cluster.run_until(30_000, |_| false);
        assert_eq!(cluster.recover(), Ok(()), "after {events} events");
    }
}

#[test]
fn a_new_crmd_does_not_recover_an_old_failure_again() {
    let steps = [AgentFails("migrate_to", false), Move("vm1", 1), Unmove("vm1")];
    let mut cluster = after(&site("vm1", "restart", &[]), 1, &steps);
    assert!(cluster.world.has_failures);
    cluster.world.outages.clear();
    cluster.take(KillCrmd(Node(0), 50));
    cluster.settle().unwrap();
    assert_eq!(cluster.world.outages, [""; 0]);
}

#[test]
fn a_policy_that_cannot_decide_does_not_keep_a_resource_moving() {
    let mut site = Site::new(3);
    site.properties.insert("placement-strategy", "balanced");
    site.add("vm1", "restart", "priority=5");
    ["vm2", "fs", "app"]
        .into_iter()
        .for_each(|rsc| site.add(rsc, "restart", ""));
    let lines = [
        "group g fs app",
        "location never g -inf: node0",
        "colocation apart -inf: vm2 vm1",
    ];
    site.objects.extend(lines.map(str::to_owned));
    for (rsc, node, score) in [("vm1", 0, 71), ("vm1", 2, 8), ("st", 1, 106)] {
        site.prefer(rsc, node, score);
    }
    after(&site, 1, &[Standby(Node(1), true), Standby(Node(1), false)]);
}

#[test]
fn a_blocked_instance_keeps_its_node_to_itself() {
    let mut site = Site::new(3);
    site.add("db", "block", "");
    site.objects
        .push("clone dbs db meta promotable=true promoted-max=0".to_owned());
    for seed in 0..4 {
        let cluster = after(&site, seed, &[Crash("db"), KillEveryCrmd]);
        assert_eq!(cluster.world.nodes_of("db", Role::Running).len(), 2, "seed {seed}");
        assert_eq!(cluster.world.outages, [""; 0], "seed {seed}");
    }
}

#[test]
fn no_master_replaces_one_whose_dependent_cannot_be_stopped() {
    let mut site = site("web", "restart", &[("stonith-enabled", "false")]);
    site.add("db", "restart", "");
    let lines = [
        "clone dbs db meta promotable=true notify=true",
        "order first Mandatory: dbs:promote web:start",
        "colocation on-db inf: web dbs:Promoted",
    ];
    site.objects.extend(lines.map(str::to_owned));
    let master = after(&site, 1, &[]).world.nodes_of("db", Role::Promoted);
    let cluster = after(&site, 1, &[AgentFails("stop", false), Move("web", 1)]);
    assert!(cluster.world.has_failures);
    assert_eq!(cluster.world.nodes_of("db", Role::Promoted), master);
}

/// Two nodes with a witness and no fence device. The resource prefers node0.
fn witnessed(rsc: &'static str, properties: &[(&'static str, &'static str)]) -> Site {
    let mut site = Site::new(2);
    site.add(rsc, "restart", "");
    site.prefer(rsc, 0, 100);
    site.properties.extend(properties.iter().copied());
    site.protect(10, false)
}

#[test]
fn with_a_witness_a_machine_survives_the_isolation_of_either_end_of_its_migration() {
    for stonith in ["true", "false"] {
        let site = witnessed("vm1", &[("stonith-enabled", stonith)]);
        for node in [0, 1] {
            interrupt_move(&site, &[Isolate(Node(node))], |_| true);
        }
    }
}

#[test]
fn with_a_witness_an_isolated_target_that_has_forgotten_the_migration_keeps_no_copy() {
    let site = witnessed("vm1", &[]);
    for restart_after in (0..14_000).step_by(1000) {
        let mut cluster = after(&site, 1, &[]);
        cluster.copying_takes = 15_000;
        cluster.take(Move("vm1", 1));
        cluster.run_until(500, |_| false);
        cluster.take(Isolate(Node(1)));
        cluster.run_until(restart_after, |_| false);
        cluster.take(KillCrmd(Node(1), 50));
        assert_eq!(cluster.settle(), Ok(()), "after {restart_after} ms");
        assert_eq!(cluster.world.nodes_of("vm1", Role::Running), [0]);
    }
}

#[test]
fn with_a_witness_each_node_is_reset_once_for_a_resource_until_a_cleanup() {
    let fails = AgentFails("stop", false);
    #[rustfmt::skip]
    let table: [(&[Step], &[usize]); 6] = [
        (&[fails, ChangeParameter("fs")],                                                     &[0]),
        (&[fails, Disable("fs", true)],                                                       &[]),
        (&[Standby(Node(1), true), fails, ChangeParameter("fs")],                             &[]),
        (&[WitnessOff, fails, ChangeParameter("fs")],                                         &[]),
        (&[fails, ChangeParameter("fs"), fails, ChangeParameter("fs")],                       &[0]),
        (&[fails, ChangeParameter("fs"), Cleanup, fails, ChangeParameter("fs")],              &[0, 0]),
    ];
    for (steps, resets) in table {
        assert_eq!(after(&witnessed("fs", &[]), 1, steps).self_resets, resets, "{steps:?}");
    }
}

#[test]
fn with_a_witness_the_loss_of_the_standby_stops_nothing() {
    for property in ["stonith-enabled", "startup-fencing", "enable-startup-probes"] {
        for step in [
            PowerOff(Node(1)),
            Isolate(Node(1)),
            Split(Node(1)),
            Reboot(Node(1)),
            KillHeartbeat(Node(1)),
        ] {
            let cluster = after(&witnessed("fs", &[(property, "false")]), 1, &[step]);
            assert_eq!(cluster.world.outages, [""; 0], "{property}=false, {step:?}");
        }
    }
}

#[test]
fn with_a_witness_a_resource_that_stops_during_a_partition_starts_again_on_its_node() {
    let site = Site::new(2)
        .with_resources(&[("fs", "restart", ""), ("ip", "restart", ""), ("app", "restart", "")])
        .with_resources(&[("web", "restart", "")])
        .with_parts(&[Part::Group])
        .with_preferences(&[("g", 0, 50), ("web", 1, 50)])
        .protect(10, false);
    let app = Some(Owner("app"));
    let schedules: [&[Step]; 4] = [
        &[Disable("app", true), Disable("app", false)],
        &[Break("app", app), Repair("app", "start", app), Cleanup],
        &[Break("app", app), Repair("app", "start", app), Refresh(None)],
        &[ChangeParameter("app")],
    ];
    for steps in schedules {
        let mut cluster = after(&site, 1, &[Split(Node(0))]);
        cluster.console = Some(0);
        for step in steps {
            cluster.take(*step);
            cluster.settle().unwrap();
        }
        assert_eq!(cluster.world.nodes_of("app", Role::Running), [0], "{steps:?}");
        assert_eq!(cluster.world.nodes_of("web", Role::Running), [1], "{steps:?}");
        cluster.recover().unwrap();
    }
}

#[test]
fn a_dead_node_that_held_nothing_prevents_neither_a_move_nor_a_failover() {
    let with_devices = Site::new(3)
        .with_resources(&[("fs", "restart", "")])
        .with_preferences(&[("fs", 0, 50)]);
    let with_quorum = with_devices.clone().protect(10, false);
    let with_both = with_devices.clone().protect(10, true);
    for site in [with_devices, with_quorum, with_both] {
        for idle in [1, 2] {
            let mut cluster = after(&site, 1, &[Destroy(Node(idle)), Move("fs", 3 - idle)]);
            assert_eq!(cluster.world.nodes_of("fs", Role::Running), [3 - idle]);
            cluster.take(AgentFails("start", false));
            cluster.take(Crash("fs"));
            cluster.settle().unwrap();
            assert_eq!(cluster.world.nodes_of("fs", Role::Running), [0]);
        }
    }
}

#[test]
fn with_a_witness_a_node_is_reset_when_a_resource_that_is_stuck_holds_up_another() {
    let mut site = witnessed("fs", &[]);
    site.add("app", "restart", "");
    site.objects.push("group g fs app".to_owned());
    site.prefer("g", 0, 100);
    let steps = [AgentFails("stop", false), Disable("app", true), Standby(Node(0), true)];
    assert_eq!(after(&site, 1, &steps[..2]).self_resets, []);
    assert_eq!(after(&site, 1, &steps).world.nodes_of("fs", Role::Running), [1]);
}

#[test]
fn with_a_witness_an_isolated_node_in_maintenance_is_not_taken_over_after_its_peer_has_restarted() {
    for restart in [RestartHeartbeat(Node(1)), Reboot(Node(1)), Reset(Node(1))] {
        let steps = [NodeMaintenance(Node(0), true), Isolate(Node(0)), restart];
        let mut cluster = after(&witnessed("fs", &[]), 1, &steps);
        assert_eq!(cluster.world.nodes_of("fs", Role::Running), [0], "{restart:?}");
        cluster.take(Confirm(Node(1), 1));
        cluster.settle().unwrap();
        assert_eq!(cluster.world.nodes_of("fs", Role::Running), [1], "{restart:?}");
    }
}

#[test]
fn a_monitor_whose_failure_is_ignored_runs_again_after_maintenance() {
    let maintenance = |on| NodeMaintenance(Node(0), on);
    let steps = [Crash("fs"), maintenance(true), maintenance(false)];
    let cluster = after(&site("fs", "ignore", &[]), 1, &steps);
    let status = cluster.controller(0).unwrap().cib().status();
    assert!(status.walk().any(|entry| entry.id() == "fs_monitor_9000"), "{status}");
}

#[test]
fn a_resource_that_only_its_monitor_has_detected_is_still_shown_in_maintenance() {
    let site = witnessed("vm1", &[]);
    for events in 0..12 {
        let mut cluster = after(&site, 1, &[]);
        cluster.follow(&[
            (0, Move("vm1", 1)),
            (events, Isolate(Node(0))),
            (1, Unmanage("vm1", true)),
        ]);
        cluster.settle().unwrap();
        cluster.take(Switch("maintenance-mode", true));
        cluster.settle().unwrap();
        assert_eq!(cluster.recover(), Ok(()), "after {events} events");
    }
}

#[test]
fn have_watchdog_does_not_stand_in_for_the_quorum_protocol() {
    let properties = [
        ("have-watchdog", "true"),
        ("cluster-infrastructure", "Heartbeat"),
        ("stonith-enabled", "false"),
    ];
    let cluster = after(&site("fs", "restart", &properties), 1, &[]);
    let cib = cluster.controller(0).unwrap().cib();
    assert_eq!(cib.property("have-watchdog"), None);
}

/// An action may be blocked on a cluster file system until the lost node has been fenced.
#[test]
fn fencing_does_not_wait_for_a_running_action() {
    let mut plain = Site::new(5);
    plain.add("fs", "restart", "");
    plain.objects.push("op_defaults timeout=900s".to_owned());
    let with = |name, value| {
        let mut site = plain.clone();
        site.properties.insert(name, value);
        site
    };
    let protected = plain.clone().protect(10, true);
    for site in [with("batch-limit", "1"), with("concurrent-fencing", "true"), protected] {
        // The DC is among the lost nodes, runs the action, or does neither.
        for (busy, count, failures) in [(0, 1, 0), (3, 1, 0), (4, 2, 0), (2, 2, 0), (0, 1, 20), (3, 1, 20)] {
            if failures > 0 && site.stop_within.is_some() {
                continue;
            }
            let mut site = site.clone();
            site.prefer("fs", busy, 100);
            let mut cluster = after(&site, 1, &[Disable("fs", true)]);
            (cluster.starting_takes, cluster.device_failures) = (150_000, failures);
            cluster.take(Disable("fs", false));
            assert!(cluster.run_until(60_000, |c| c.world.role("fs", busy) == Role::Running));
            cluster.starting_takes = 0;
            let mut lost: Vec<usize> = (1..=count).map(|n| (busy + n) % 5).collect();
            lost.iter().for_each(|node| cluster.take(Isolate(Node(*node))));
            cluster.run_until(120_000, |_| false);
            lost.sort();
            cluster.fenced.sort();
            assert_eq!(cluster.fenced, lost, "{failures} failures, {site:?}");
            cluster.run_until(60_000, |_| false);
            cluster.recover().unwrap();
        }
    }
}

/// dlm_controld asks for fencing before heartbeat has noticed the failure, or while the DC is dealing with it.
#[test]
fn a_tool_and_the_dc_share_one_fencing_operation() {
    for (lost, asker) in (0..3).flat_map(|lost| [(lost, (lost + 1) % 3), (lost, (lost + 2) % 3)]) {
        for (delay, pause) in [(0, 0), (3, 500), (4, 0), (20, 0), (20, 15_000)] {
            let mut site = site("fs", "restart", &[]);
            site.objects[0] += &format!(" pcmk_delay_base={delay}s");
            let mut cluster = after(&site, pause, &[]);
            cluster.take(Isolate(Node(lost)));
            cluster.run_until(pause, |_| false);
            let [node, action, client] = [&*format!("node{lost}"), "reboot", "dlm"].map(str::to_owned);
            cluster.ask(asker, ToolRequest::Fence(Order { node, action, client }));
            cluster.run_until(60_000, |_| false);
            assert_eq!(
                cluster.fenced,
                [lost],
                "node{asker} asks after {pause} ms, delay {delay} s"
            );
            assert_eq!(cluster.waiting_tools(asker), 0);
            cluster.recover().unwrap();
        }
    }
}

/// The result cannot be recorded until there is a new DC, whose first plan may come earlier.
#[test]
fn a_dc_that_was_fenced_for_a_tool_is_not_fenced_by_its_successor() {
    for seed in 0..20 {
        let mut cluster = after(&site("fs", "restart", &[]), seed, &[]);
        cluster.take(PowerOff(Dc));
        let lost = (0..3).find(|node| cluster.controller(*node).is_none()).unwrap();
        cluster.run_until(2000, |_| false);
        let [node, action, client] = [&*format!("node{lost}"), "off", "dlm"].map(str::to_owned);
        cluster.ask(
            usize::from(lost == 0),
            ToolRequest::Fence(Order { node, action, client }),
        );
        cluster.run_until(20_000, |_| false);
        assert_eq!(cluster.fenced, [lost], "seed {seed}");
    }
}

#[test]
fn a_delayed_fencing_continues_without_quorum_if_the_policy_is_to_ignore_that() {
    let mut site = Site::new(2);
    site.objects[0] += " pcmk_delay_base=20s";
    let mut cluster = after(&site, 1, &[]);
    cluster.take(PowerOff(Node(1)));
    let [node, action, client] = ["node1", "off", "dlm"].map(str::to_owned);
    cluster.ask(0, ToolRequest::Fence(Order { node, action, client }));
    cluster.run_until(19_000, |_| false);
    assert_eq!(cluster.waiting_tools(0), 1, "the request was cancelled");
    assert!(cluster.run_until(10_000, |c| c.waiting_tools(0) == 0));
}

#[test]
fn fencings_that_fail_in_turn_do_not_keep_the_dc_from_planning() {
    let mut site = Site::new(5);
    site.objects[0] += " pcmk_delay_base=\"node1:3s;node2:5s\"";
    site.add("fs", "restart", "");
    site.prefer("fs", 0, 100);
    site.properties.insert("concurrent-fencing", "true");
    let mut cluster = after(&site, 1, &[]);
    cluster.device_failures = u64::MAX;
    cluster.follow(&[(0, PowerOff(Node(1))), (0, PowerOff(Node(2)))]);
    cluster.run_until(30_000, |_| false);
    cluster.take(Disable("fs", true));
    assert!(cluster.run_until(60_000, |c| c.world.role("fs", 0) == Role::Stopped));
}

#[test]
fn a_node_that_was_confirmed_to_be_off_can_fence_once_it_is_back() {
    let mut cluster = after(&Site::new(2), 1, &[]);
    cluster.ask(0, ToolRequest::Confirmed { node: "node1".into() });
    let [node, action, client] = ["node0", "off", "test"].map(str::to_owned);
    cluster.ask(0, ToolRequest::Fence(Order { node, action, client }));
    assert!(cluster.run_until(20_000, |c| c.fenced == [0]));
}

#[test]
fn a_block_outlasts_lrmd_until_a_cleanup_or_another_on_fail() {
    for release in [Cleanup, Restore] {
        let mut cluster = after(
            &site("fs", "block", &[]),
            1,
            &[Crash("fs"), KillLrmd(Node(0)), KillLrmd(Node(0))],
        );
        assert_eq!(cluster.world.nodes_of("fs", Role::Running), []);
        cluster.site = site("fs", "restart", &[]);
        cluster.take(release);
        cluster.settle().unwrap();
        assert_eq!(cluster.world.nodes_of("fs", Role::Running), [0], "{release:?}");
    }
}

#[test]
fn the_return_of_a_preferred_node_restarts_no_instance_of_a_clone() {
    let mut site = site("disk", "restart", &[]);
    site.objects.retain(|line| !line.starts_with("location"));
    site.objects.push("clone disks disk".to_owned());
    site.prefer("disks", 0, 100);
    assert_eq!(after(&site, 1, &[Reset(Node(0))]).world.outages, [""; 0]);
}
