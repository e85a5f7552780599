//! Address leases on nodes that die, freeze or resume, with a keepalive of 2 s and a deadtime of 10 s.

use crate::model::plan::Config;
use crate::model::{Fault, Sim};
use ha_base::time::Duration;
use ha_heartbeat_model::groups::Set;

/// The interval at which the owners of the address are sampled.
const CHECK: Duration = Duration::from_millis(10);

fn started(seed: u64, nodes: usize, failback: &'static str) -> Sim {
    let mut config = Config::slow(nodes);
    config.auto_failback = failback;
    let mut sim = Sim::started(seed, config);
    run(
        &mut sim,
        Duration::from_secs(60) + Duration::from_millis(seed * 137 % 2000),
    );
    sim.check_settled().unwrap_or_else(|why| panic!("{why}"));
    sim
}

fn run(sim: &mut Sim, time: Duration) {
    sim.run_for(time).unwrap_or_else(|why| panic!("{why}"));
}

/// Runs for `time`, and returns how long the first group's address was on more than one node.
fn doubled(sim: &mut Sim, time: Duration) -> Duration {
    let end = sim.now() + time;
    let mut doubled = Duration::ZERO;
    while sim.now() < end {
        run(sim, CHECK);
        if sim.owners(0).len() > 1 {
            doubled += CHECK;
        }
    }
    doubled
}

#[test]
fn s2_10_all_processes_are_killed_and_the_kernel_drops_the_address_before_the_other_node_has_it() {
    for nodes in [2, 3] {
        for seed in 0..40 {
            let mut sim = started(seed, nodes, "on");
            let back_after = Duration::from_secs(1_000_000);
            sim.fault(Fault::DaemonDies { node: 0, back_after });
            let both = doubled(&mut sim, Duration::from_secs(20));
            assert_eq!(both, Duration::ZERO, "{}", sim.report("two had the address"));
            assert_eq!(sim.owners(0).len(), 1, "{}", sim.report("one has it"));
            assert_ne!(sim.owners(0), [0]);
        }
    }
}

#[test]
fn a_node_that_wakes_up_has_no_address_before_it_knows_what_the_others_have() {
    for (failback, expected_owner) in [("on", 0), ("off", 1)] {
        for seed in 0..40 {
            let mut sim = started(seed, 2, failback);
            sim.fault(Fault::Freeze(0));
            run(&mut sim, Duration::from_secs(30));
            assert_eq!(sim.owners(0), [1], "the other one has taken over");
            sim.fault(Fault::Thaw(0));
            let both = doubled(&mut sim, Duration::from_secs(30));
            assert_eq!(both, Duration::ZERO, "{}", sim.report("two had the address"));
            sim.check_settled().unwrap_or_else(|why| panic!("{why}"));
            assert_eq!(sim.owners(0), [expected_owner], "auto_failback {failback}");
        }
    }
}

#[test]
fn all_nodes_freeze_and_each_resumes_with_its_own_groups() {
    for seed in 0..20 {
        let mut sim = started(seed, 2, "off");
        let before = [sim.owners(0), sim.owners(1), sim.owners(2)];
        for node in [0, 1] {
            sim.fault(Fault::Freeze(node));
        }
        run(&mut sim, Duration::from_secs(30));
        for node in [0, 1] {
            sim.fault(Fault::Thaw(node));
        }
        let both = doubled(&mut sim, Duration::from_secs(30));
        assert_eq!(both, Duration::ZERO, "{}", sim.report("two had the address"));
        sim.check_settled().unwrap_or_else(|why| panic!("{why}"));
        assert_eq!([sim.owners(0), sim.owners(1), sim.owners(2)], before);
        assert_eq!(
            sim.acquisitions(0) + sim.acquisitions(1),
            3,
            "nothing was acquired again"
        );
    }
}

#[test]
fn a_node_that_wakes_up_alone_serves_again_after_one_deadtime() {
    let mut sim = started(3, 2, "on");
    sim.fault(Fault::PowerOff(1));
    run(&mut sim, Duration::from_secs(60));
    assert_eq!(sim.owners(1), [0]);
    sim.fault(Fault::Freeze(0));
    run(&mut sim, Duration::from_secs(30));
    assert_eq!(sim.owners(0), [0usize; 0], "the lease has ended");
    sim.fault(Fault::Thaw(0));
    run(&mut sim, Duration::from_millis(9_900));
    assert_eq!(sim.owners(0), [0usize; 0], "the other one may still be there");
    run(&mut sim, Duration::from_millis(1_000));
    assert_eq!(sim.owners(0), [0]);
}

/// The lookout process detects a deletion immediately, and the master when it renews the lease. The reaction is the
/// same.
#[test]
fn a_repeatedly_deleted_address_fails_over_whichever_process_detects_it() {
    for seen in [true, false] {
        let mut sim = started(5, 2, "on");
        for n in 1..=5 {
            sim.fault(Fault::AddressDeleted {
                node: 0,
                group: 0,
                seen,
            });
            run(&mut sim, Duration::from_secs(5));
            assert_eq!(sim.owners(0), [0], "set again, time {n}; seen by the lookout: {seen}");
        }
        sim.fault(Fault::AddressDeleted {
            node: 0,
            group: 0,
            seen,
        });
        run(&mut sim, Duration::from_secs(20));
        assert_eq!(sim.owners(0), [1], "the sixth in a minute; seen by the lookout: {seen}");
    }
}

/// The new daemon has addresses from the start, so it may synchronize its heartbeats with its peer before its first
/// timer.
#[test]
fn a_daemon_that_replaces_another_during_a_move_becomes_active() {
    for millis in (0..450).step_by(10) {
        let mut config = Config::fast(2);
        config.groups.truncate(1);
        let mut sim = Sim::started(millis, config);
        run(&mut sim, Duration::from_millis(10_000 + millis));
        sim.fault(Fault::Standby(0, Set::ALL));
        run(&mut sim, Duration::from_millis(5));
        let back_after = Duration::from_millis(5);
        sim.fault(Fault::DaemonDies { node: 0, back_after });
        run(&mut sim, Duration::from_secs(5));
        sim.check_settled().unwrap_or_else(|why| panic!("{why}"));
    }
}
