//! Expected failures. Each test asserts that a fault still occurs. After its fix, assert the opposite in
//! [`crate::scenarios`], and remove its [`KnownFault`] if it has one.

use crate::cluster::Cluster;
use crate::judge::run;
use crate::schedule::Step::*;
use crate::schedule::Who::*;
use crate::site::Part::*;
use crate::site::{Setting, Site};
use crate::violation::{KnownFault, Violation};
use crate::world::Role;
use ha_base::time::Duration;
use ha_crm_model::controller::ToolRequest;
use ha_crm_model::protocol::Attribute;

fn single(rsc: &'static str) -> Site {
    Site::new(2)
        .with_resources(&[(rsc, "restart", "")])
        .with_stickiness(100)
}

fn database() -> Site {
    single("db")
        .with_resources(&[("web", "restart", "")])
        .with_parts(&[Database])
}

fn running(site: Site) -> Cluster {
    let mut cluster = Cluster::running(site, 1).unwrap();
    cluster.observer.is_on = true;
    cluster
}

/// Issue 83. The old instance keeps running beside the new one.
#[test]
fn a_clone_is_stopped_with_its_new_parameters() {
    for (meta, culprit) in [("notify=true", "notify"), ("promotable=true", "demote")] {
        let mut site = single("db");
        site.objects.push(format!("clone dbs db meta {meta}"));
        let result = run(&site, 1, &[(0, ChangeInstance("db"))]);
        assert!(
            matches!(&result, Err(Violation::WrongInstance { first, .. }) if first == culprit),
            "{result:?}"
        );
    }
}

/// Issue 83, whose comparison with Pacemaker decides whether this is a fault or a limit.
#[test]
fn a_probe_after_a_change_of_parameters_misses_the_old_instance() {
    let steps = [
        (0, Switch("maintenance-mode", true)),
        (100, ChangeInstance("fs")),
        (100, Refresh(None)),
    ];
    let result = run(&single("fs"), 1, &steps);
    assert!(
        matches!(&result, Err(Violation::WrongInstance { first, .. }) if first == "probe"),
        "{result:?}"
    );
}

/// Issue 83. The resource is not restarted, and the agent is asked to migrate an instance that does not exist.
#[test]
fn a_resource_migrates_with_its_new_parameters() {
    let steps = [
        (0, Switch("maintenance-mode", true)),
        (100, ChangeInstance("vm1")),
        (100, Move("vm1", 1)),
        (100, Switch("maintenance-mode", false)),
    ];
    let result = run(&single("vm1"), 1, &steps);
    assert!(
        matches!(&result, Err(Violation::WrongInstance { first, .. }) if first == "migration"),
        "{result:?}"
    );
}

/// Issue 83. Only the two daemons of a node remember its failures.
#[test]
fn a_block_is_lifted_if_first_lrmd_and_then_crmd_dies() {
    let site = Site::new(2)
        .with_resources(&[("fs", "block", "")])
        .with_preferences(&[("fs", 0, 100)]);
    let steps = [
        (0, Crash("fs")),
        (1000, KillLrmd(Node(0))),
        (1000, KillCrmd(Node(0), 50)),
    ];
    assert_eq!(
        run(&site, 1, &steps),
        Err(Violation::ForgottenBlock(("fs".to_owned(), 0)))
    );
}

/// Issue 83. lrmd does not record with a probe which parameters can be reloaded. cluster/lrmd.rs copies that rule.
#[test]
fn a_resource_that_has_been_probed_is_restarted_instead_of_reloaded() {
    let mut site = single("fs").with_preferences(&[("fs", 0, 100)]);
    site.can_reload = true;
    assert_eq!(run(&site, 1, &[(0, Tune("fs"))]), Ok(()));
    assert_eq!(
        run(&site, 1, &[(0, Refresh(None)), (1000, Tune("fs"))]),
        Err(Violation::KnownHarm(KnownFault::RestartInsteadOfReload))
    );
}

/// Issue 83. Without stickiness, a resource that has not been probed does not count as load.
#[test]
fn a_missing_history_restarts_an_unrelated_resource() {
    let site = Site::new(2)
        .with_properties(&[("enable-startup-probes", "false"), ("placement-strategy", "balanced")])
        .with_resources(&[
            ("vm1", "restart", ""),
            ("fs", "restart", ""),
            ("ip", "restart", ""),
            ("app", "restart", "priority=5"),
            ("disk", "restart", "priority=5"),
        ])
        .with_parts(&[Group, Disks])
        .with_preferences(&[("disks", 1, 168), ("st", 0, 12)]);
    let steps = [
        (0, Destroy(Owner("ip"))),
        (0, Rest),
        (0, Return),
        (0, Rest),
        (577, KillLrmd(Node(0))),
    ];
    assert_eq!(
        run(&site, 543, &steps),
        Err(Violation::KnownHarm(KnownFault::UndoneMove))
    );
}

/// Issue 83. The demotion replaces the history entry that showed the recovery.
#[test]
fn a_demoted_instance_is_restarted_for_an_old_failure() {
    let steps = [
        (0, AgentFails("promote", true)),
        (0, Move("web", 1)),
        (0, Rest),
        (0, Move("web", 1)),
    ];
    assert_eq!(
        run(&database(), 1, &steps),
        Err(Violation::KnownHarm(KnownFault::SecondRecovery))
    );
}

/// Issue 84. The survivor waits for the lost node to complete the change.
#[test]
fn an_owner_that_dies_during_a_change_of_the_quorum_settings_is_not_taken_over() {
    let steps = [(0, SetEverywhere(Setting::LongerDeadtime)), (0, Destroy(Owner("fs")))];
    assert_eq!(
        run(&single("fs").protect(10, false), 1, &steps),
        Err(Violation::KnownHarm(KnownFault::LossDuringChangeOfSettings))
    );
}

/// Issue 84. vm2 is down for the whole fencing delay, and then starts where it was.
#[test]
fn a_resource_stops_for_a_rival_that_cannot_start_yet() {
    let site = Site::new(3)
        .with_resources(&[("vm1", "restart", ""), ("vm2", "restart", "")])
        .with_parts(&[MachinesApart])
        .with_preferences(&[("vm1", 0, 500), ("vm1", 1, 100), ("vm2", 1, 200)])
        .with_stickiness(1000)
        .protect(10, false);
    assert_eq!(
        run(&site, 1, &[(0, Destroy(Node(0)))]),
        Err(Violation::KnownHarm(KnownFault::StopForLostRival))
    );
}

/// Issue 84. A node reboots so quickly that it is fenced while it joins. The other two then lose quorum.
#[test]
fn a_node_that_dies_while_joining_makes_the_others_stop_their_resources() {
    let site = Site::new(3)
        .with_resources(&[("fs", "restart", ""), ("app", "restart", "")])
        .with_stickiness(100);
    let expected = Err(Violation::KnownHarm(KnownFault::SplitByJoiningNode));
    // About one run in forty has that timing.
    assert!((24..300).any(|seed| run(&site, seed, &[(0, Reset(Node(0)))]) == expected));
}

/// Issue 83. The result of a notification should be ignored.
#[test]
fn a_notification_that_keeps_failing_prevents_a_promotion() {
    let mut cluster = running(database());
    cluster.world.always_failing = Some("notify");
    let result = cluster.judge(&[(0, Destroy(Owner("web")))]);
    assert_eq!(result, Err(Violation::StaysDown { rsc: "web", node: None }));
}

/// Issue 83. A database agent resets its replication in that notification.
#[test]
fn no_notification_follows_a_failed_demotion() {
    let mut cluster = running(database());
    let master = cluster.world.nodes_of("db", Role::Promoted)[0];
    cluster.take(AgentFails("demote", true));
    cluster.take(Standby(Node(master), true));
    cluster.rest().unwrap();
    let received = &cluster.world.notifications;
    assert!(received.contains(&"pre-demote".to_owned()));
    assert!(!received.contains(&"post-demote".to_owned()));
}

/// Issue 83. Both nodes lose their gateway within `dampen`, so their values should be written together.
#[test]
fn dampening_does_not_keep_a_resource_from_moving() {
    let mut site = single("fs");
    site.objects
        .push("location connected fs rule pingd: defined pingd".to_owned());
    let mut cluster = running(site);
    let owner = cluster.world.owners["fs"];
    for (value, expected) in [
        ("1000", None),
        ("0", Some(Violation::StoppedWithoutCause(("fs".to_owned(), owner)))),
    ] {
        for node in [owner, 1 - owner] {
            let attribute = Attribute {
                name: "pingd".to_owned(),
                value: Some(value.to_owned()),
                dampen: Duration::from_secs(15),
                ..Attribute::default()
            };
            cluster.ask(node, ToolRequest::Attribute(attribute));
            cluster.run_until(4000, |_| false);
        }
        cluster.run_until(30_000, |_| false);
        assert_eq!(cluster.world.violation, expected);
    }
}

/// Every crmd and the source's lrmd die during a migration, and the agent completes it. crmd(8) states this limit.
#[test]
#[rustfmt::skip]
fn a_migration_that_every_process_has_forgotten_ends_with_two_copies() {
    let site = Site::new(3)
        .with_properties(&[("shutdown-escalation", "2min")])
        .with_resources(&[
            ("vm1", "restart", ""), ("fs", "restart", ""), ("ip", "restart", ""),
            ("app", "block", "migration-threshold=2 failure-timeout=30s"), ("vm2", "restart", "priority=5"),
        ])
        .with_parts(&[Group, GroupAvoidsNode0, MachinesApart, MachinesInOrder])
        .with_preferences(&[("vm2", 0, 20)]);
    let steps = [
        (0, Move("vm1", 2)), (12, Move("fs", 2)), (0, Move("vm1", 1)), (4, DeviceFails), (5, KillLrmd(Node(1))),
        (8, KillEveryCrmd),
    ];
    assert_eq!(run(&site, 3938, &steps), Err(Violation::ForgottenMigration("vm1".to_owned())));
}
