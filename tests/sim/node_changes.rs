//! The third node is added to a running cluster or removed from it, and may have a group at that time.

use crate::model::plan::Victim;
use crate::model::{Config, Fault, Sim};
use crate::unheard::run;
use ha_base::msg::{Message, fields};
use ha_base::time::Duration;
use ha_heartbeat_model::Event;
use ha_heartbeat_model::groups::Set;

/// `db` is running on the third node, and each of its scripts takes three seconds.
fn three_nodes(fencing: &'static str) -> Sim {
    let config = Config {
        auto_failback: "off",
        groups: vec![(0, &["db"])],
        members: vec![3, 2],
        script: (Duration::from_secs(3), Duration::from_secs(3)),
        fencing,
        strict: true,
        ..Config::slow(3)
    };
    let mut sim = Sim::started(1, config);
    run(&mut sim, 30_000);
    sim.fault(Fault::Takeover(2, Set::ALL));
    run(&mut sim, 30_000);
    assert_eq!(sim.running_on("db"), [2]);
    sim
}

fn remove_third_node(sim: &mut Sim) {
    sim.fault(Fault::ReloadOne(0, 1));
    sim.fault(Fault::ReloadOne(1, 1));
}

#[track_caller]
fn assert_retired(sim: &Sim) {
    assert_eq!(sim.running_on("db"), [0], "{}", sim.report("db"));
    for node in [0, 1] {
        assert_eq!(
            sim.status(node).nodes.len(),
            2,
            "{}",
            sim.report("the node is still a member")
        );
    }
}

#[test]
fn a_node_is_removed_at_any_moment_of_its_standby_or_shutdown() {
    for leave in [Fault::Standby(2, Set::ALL), Fault::Stop(2)] {
        for millis in [0, 1, 2, 3, 1000, 3001, 3002, 3003, 3004, 3005, 5000] {
            let mut sim = three_nodes("");
            sim.fault(leave.clone());
            run(&mut sim, millis);
            remove_third_node(&mut sim);
            run(&mut sim, 30_000);
            assert_retired(&sim);
        }
    }
}

#[test]
fn a_removed_node_stays_a_member_while_it_has_a_group_and_is_fenced_if_it_hangs() {
    let mut sim = three_nodes("external/sim");
    remove_third_node(&mut sim);
    run(&mut sim, 60_000);
    assert_eq!(sim.running_on("db"), [2]);
    let notices = sim.status(0).noticed;
    assert!(
        notices.iter().any(|n| n.text.contains("n3 is no longer in ha.cf")),
        "{notices:?}"
    );
    sim.fault(Fault::Freeze(2));
    while sim.running_on("db") != [0] {
        run(&mut sim, 1000);
    }
    assert_retired(&sim);
}

#[test]
fn a_dead_node_that_cannot_be_fenced_is_removed_immediately() {
    let mut sim = three_nodes("external/sim");
    sim.fault(Fault::Device { fails: 1000 });
    sim.fault(Fault::PowerOff(2));
    run(&mut sim, 12_000);
    assert!(sim.running_on("db").is_empty());
    remove_third_node(&mut sim);
    run(&mut sim, 7000);
    assert_retired(&sim);
}

#[test]
fn a_replacement_core_completes_the_removal() {
    for victim in [Victim::Core, Victim::Master] {
        for steps in 1.. {
            let mut sim = three_nodes("");
            sim.fault(Fault::Standby(2, Set::ALL));
            run(&mut sim, 1000);
            remove_third_node(&mut sim);
            sim.fault(Fault::Kill { node: 0, victim, steps });
            run(&mut sim, 8000);
            if !sim.has_killed() {
                break;
            }
            run(&mut sim, 60_000);
            assert_retired(&sim);
        }
    }
}

fn node_command(sim: &mut Sim, kind: &str) {
    let message = Message::new(kind).with(fields::NODELIST, "n3");
    sim.event(0, Event::Local { message });
}

#[test]
fn a_node_that_was_added_with_hb_addnode_is_fenced() {
    let config = Config {
        auto_failback: "off",
        groups: vec![(0, &["db"])],
        members: vec![2],
        fencing: "external/sim",
        strict: true,
        ..Config::slow(3)
    };
    let mut sim = Sim::started(1, config);
    sim.fault(Fault::PowerOff(2));
    run(&mut sim, 30_000);
    node_command(&mut sim, "addnode");
    run(&mut sim, 30_000);
    for fault in [Fault::Start(2), Fault::Takeover(2, Set::ALL)] {
        sim.fault(fault);
        run(&mut sim, 30_000);
    }
    assert_eq!(sim.running_on("db"), [2]);
    sim.fault(Fault::Freeze(2));
    run(&mut sim, 120_000);
    assert_eq!(sim.running_on("db"), [0]);
}

#[test]
fn a_node_that_was_removed_with_hb_delnode_is_no_longer_waited_for() {
    let mut sim = three_nodes("external/sim");
    sim.fault(Fault::Device { fails: 1000 });
    sim.fault(Fault::PowerOff(2));
    run(&mut sim, 12_000);
    node_command(&mut sim, "delnode");
    run(&mut sim, 7000);
    assert_retired(&sim);
}
