//! The record of a failure never keeps a group down.

use crate::model::plan::{Config, MONITORS};
use crate::model::{Fault, Sim};
use crate::unheard::{run, settled};
use ha_heartbeat_model::groups::Set;

/// One group on n1. Deadtime is 10 s.
fn config(nodes: usize) -> Config {
    Config {
        nets: 2,
        auto_failback: "off",
        strict: true,
        groups: vec![(0, &["10.0.0.1", "web"])],
        ..Config::slow(nodes)
    }
}

fn set_broken(sim: &mut Sim, nodes: &[usize], fails: bool) {
    for &node in nodes {
        sim.fault(Fault::Unstartable { node, group: 0, fails });
    }
}

#[track_caller]
pub fn expect(sim: &mut Sim, seconds: u64, resource: &str, nodes: &[usize]) {
    run(sim, seconds * 1000);
    assert_eq!(sim.serving(resource), nodes, "{}", sim.report(resource));
}

/// The group has failed on all nodes for an hour, has been repaired, and runs on n2.
fn repaired_long_ago(seed: u64, config: Config) -> Sim {
    let all: Vec<usize> = (0..config.nodes).collect();
    let mut sim = Sim::started(seed, config);
    set_broken(&mut sim, &all, true);
    run(&mut sim, 3_600_000);
    set_broken(&mut sim, &all, false);
    sim.fault(Fault::Takeover(1, Set::ALL));
    expect(&mut sim, 10, "web", &[1]);
    sim
}

#[test]
fn a_node_where_the_group_has_failed_takes_it_from_an_owner_that_cannot_serve_it() {
    for (fault, seconds) in [
        (Fault::PowerOff(1), 14),
        (Fault::Stop(1), 6),
        (Fault::Unplug(1), 12),
        (Fault::PingLoss { node: 1, loss: 100 }, 20),
    ] {
        for (nodes, mode) in [(2, "off"), (3, "on")] {
            let is_ping = matches!(fault, Fault::PingLoss { .. });
            if is_ping && nodes > 2 {
                continue;
            }
            let config = Config {
                auto_failback: mode,
                ping: is_ping,
                ipfail: is_ping,
                ..config(nodes)
            };
            let mut sim = repaired_long_ago(1, config);
            sim.fault(fault.clone());
            run(&mut sim, seconds * 1000);
            assert!(
                matches!(sim.serving("web")[..], [0] | [2]),
                "{}",
                sim.report(&format!("{fault:?}"))
            );
        }
    }
}

#[test]
fn a_witness_gives_its_vote_to_a_node_where_the_group_has_failed() {
    let config = Config {
        quorum: true,
        ..config(2)
    };
    let mut sim = repaired_long_ago(2, config);
    sim.fault(Fault::PowerOff(1));
    expect(&mut sim, 60, "web", &[0]);
}

#[test]
fn retries_go_round_all_nodes_whatever_their_clocks_say() {
    for (nodes, works_on, seconds) in [(2, 1, 0), (2, 0, 86_400), (2, 1, -86_400), (3, 2, 86_400), (3, 1, 0)] {
        let mut sim = Sim::started(3, config(nodes));
        sim.fault(Fault::ClockStep {
            node: works_on,
            seconds,
        });
        set_broken(&mut sim, &(0..nodes).collect::<Vec<_>>(), true);
        run(&mut sim, 15_000);
        set_broken(&mut sim, &[works_on], false);
        expect(&mut sim, 45, "web", &[works_on]);
    }
}

#[test]
fn retries_slow_down_to_one_per_node_in_five_minutes() {
    let mut sim = Sim::started(4, config(2));
    set_broken(&mut sim, &[0, 1], true);
    run(&mut sim, 3_600_000);
    let failures = |sim: &Sim| [0, 1].map(|node| sim.counter(node, "failures"));
    let before = failures(&sim);
    run(&mut sim, 3_000_000);
    assert_eq!(failures(&sim), before.map(|n| n + 10));
}

#[test]
fn a_link_that_returns_on_either_node_ends_the_pause() {
    for node in 0..2 {
        let mut sim = Sim::started(8, config(2));
        set_broken(&mut sim, &[0, 1], true);
        sim.fault(Fault::Unplug(node));
        run(&mut sim, 3_600_000);
        set_broken(&mut sim, &[node], false);
        sim.fault(Fault::Plug(node));
        expect(&mut sim, 5, "web", &[node]);
    }
}

#[test]
fn a_group_that_was_left_to_a_dying_peer_is_started_again_when_that_is_declared_dead() {
    let mut sim = settled(5, config(2));
    sim.fault(Fault::PowerOff(1));
    let (node, group, restarts) = (0, 0, 0);
    sim.fault(Fault::Sick { node, group, restarts });
    expect(&mut sim, 1, "web", &[]);
    expect(&mut sim, 11, "web", &[0]);
}

#[test]
fn a_service_that_keeps_crashing_returns_to_a_node_where_it_failed_long_ago() {
    let config = Config {
        monitors: MONITORS,
        ..config(2)
    };
    let mut sim = repaired_long_ago(6, config);
    run(&mut sim, 600_000);
    set_broken(&mut sim, &[1], true);
    sim.fault(Fault::Crash { group: 0 });
    expect(&mut sim, 15, "web", &[0]);
}

#[test]
fn a_service_that_crashes_everywhere_moves_less_and_less_often() {
    let config = Config {
        monitors: MONITORS,
        ..config(2)
    };
    let mut sim = settled(7, config);
    let mut moves_in_an_hour = || {
        let before = sim.acquisitions(0) + sim.acquisitions(1);
        for _ in 0..1200 {
            sim.fault(Fault::Crash { group: 0 });
            run(&mut sim, 3000);
        }
        sim.acquisitions(0) + sim.acquisitions(1) - before
    };
    let (first, second) = (moves_in_an_hour(), moves_in_an_hour());
    assert!(first > second && (5..=10).contains(&second), "{first}, {second}");
}
