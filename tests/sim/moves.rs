//! Planned moves: commands that name one group, and takers that take whole sets.

use crate::model::{Config, Fault, Sim};
use crate::unheard::{run, settled};
use ha_base::status::GroupState;
use ha_base::time::Duration;
use ha_heartbeat_model::groups::Set;

fn fail_starts(sim: &mut Sim, start_fails: u64) {
    let stop_fails = 0;
    sim.fault(Fault::Scripts {
        start_fails,
        stop_fails,
    });
}

/// The keys in the taker's log of moves.
fn moved_to(sim: &Sim, node: usize) -> Vec<String> {
    let status = sim.status(node);
    let moves = status
        .transitions
        .iter()
        .filter(|t| t.text.ends_with("is handing it over to this node"));
    moves.map(|t| t.subject.clone()).collect()
}

#[test]
fn moving_one_group_keeps_the_failure_records_of_the_others() {
    let to_second_node = |group, takes| Fault::Move {
        node: usize::from(takes),
        group,
        takes,
    };
    for (nodes, takes) in [(2, false), (2, true), (3, false), (3, true)] {
        let config = Config {
            auto_failback: "off",
            groups: vec![(0, &["web", "10.0.0.1"]), (0, &["db", "10.0.0.2"])],
            strict: true,
            ..Config::slow(nodes)
        };
        let mut sim = settled(1, config);
        fail_starts(&mut sim, 1000);
        sim.fault(to_second_node(1, takes));
        while !sim.running_on("db").contains(&1) {
            run(&mut sim, 1);
        }
        fail_starts(&mut sim, 0);
        run(&mut sim, 40_000);
        assert_eq!(sim.status(1).groups[1].here, GroupState::Failed, "{}", sim.report("db"));
        sim.fault(to_second_node(0, takes));
        run(&mut sim, 10_000);
        assert_eq!(sim.running_on("web"), [1]);
        assert_eq!(sim.status(1).groups[1].here, GroupState::Failed, "{}", sim.report("db"));
        assert_eq!(moved_to(&sim, 1), ["db", "web"]);
    }
}

#[test]
fn req_resource_does_not_start_a_group_that_is_being_handed_over() {
    let config = Config {
        auto_failback: "off",
        groups: vec![(0, &["db"])],
        strict: true,
        ..Config::slow(3)
    };
    for node in [0, 2] {
        let mut sim = settled(1, config.clone());
        sim.fault(Fault::Weather {
            loss: 0,
            repeats: 0,
            delay: Duration::from_millis(50),
            jitter: Duration::ZERO,
        });
        let (group, takes) = (0, false);
        sim.fault(Fault::Move { node: 0, group, takes });
        for _ in 0..200 {
            sim.fault(Fault::Request { node, group });
            run(&mut sim, 5);
        }
        run(&mut sim, 10_000);
        assert_eq!(sim.running_on("db"), [1]);
    }
}

/// 3.0.6 starts nothing until the last group has stopped, which takes longer than the reservation of the first.
#[test]
fn a_group_that_waits_for_the_rest_of_its_set_is_not_started_here_again() {
    let config = Config {
        auto_failback: "off",
        groups: vec![(0, &["web"]), (0, &["disk", "fs", "db", "cache", "app"])],
        script: (Duration::from_secs(7), Duration::from_secs(8)),
        hb3: &[1],
        strict: true,
        ..Config::slow(2)
    };
    for command in [Fault::Standby(0, Set::LOCAL), Fault::Takeover(1, Set::FOREIGN)] {
        let mut sim = Sim::started(1, config.clone());
        run(&mut sim, 200_000);
        assert_eq!((sim.running_on("app"), sim.acquisitions(0)), (vec![0], 2));
        sim.fault(command);
        run(&mut sim, 200_000);
        assert_eq!((sim.running_on("web"), sim.running_on("app")), (vec![1], vec![1]));
        assert_eq!(sim.acquisitions(0), 2);
    }
}

#[test]
fn a_takeover_on_an_unplugged_node_is_not_carried_out_when_its_cable_returns() {
    let mut sim = settled(1, Config::slow(2));
    sim.fault(Fault::Unplug(1));
    run(&mut sim, 60_000);
    sim.fault(Fault::Takeover(1, Set::ALL));
    run(&mut sim, 600_000);
    sim.fault(Fault::Plug(1));
    run(&mut sim, 60_000);
    assert_eq!(sim.serving("db"), [0]);
}
