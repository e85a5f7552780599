//! A standby that is cut off must not start what the owner still runs, and an owner stops only if it surely is cut off.

use crate::model::plan::Config;
use crate::model::{Fault, Sim};
use crate::retries::expect;
use crate::unheard::settled;
use ha_base::ids::MediumId;
use ha_base::time::Duration;
use ha_heartbeat_model::Event;

#[test]
fn an_isolated_standby_of_three_nodes_starts_nothing() {
    for seed in 0..20 {
        let config = Config {
            ping: true,
            strict: true,
            groups: vec![(0, &["10.0.0.1", "db"])],
            ..Config::slow(3)
        };
        let mut sim = Sim::new(seed, crate::model::Plan::new(config, Vec::new()));
        // The heartbeats of the nodes are out of step, so the owner is not always the last one heard.
        for node in 0..3 {
            sim.fault(Fault::Start(node));
            sim.run_for(Duration::from_millis(600)).unwrap();
        }
        sim.run_for(Duration::from_millis(60_000 + seed * 100)).unwrap();
        sim.fault(Fault::MediumBreaks { net: 0, node: 1 });
        sim.run_for(Duration::from_secs(60))
            .unwrap_or_else(|why| panic!("{why}"));
        assert_eq!(sim.running_on("db"), [0]);
    }
}

#[test]
fn a_standby_stays_isolated_when_its_link_returns_for_a_moment() {
    for seed in 0..10 {
        let config = Config {
            ping: true,
            strict: true,
            groups: vec![(0, &["10.0.0.1", "db"])],
            ..Config::slow(2)
        };
        let mut sim = settled(seed, config);
        for _ in 0..3 {
            sim.fault(Fault::MediumBreaks { net: 0, node: 1 });
            crate::unheard::run(&mut sim, 30_000 + seed * 100);
            sim.fault(Fault::MediumRecovers { net: 0, node: 1 });
            crate::unheard::run(&mut sim, 300);
        }
    }
}

/// The group has no virtual IP, so no probe would reveal its owner.
#[test]
fn a_standby_starts_nothing_if_the_ping_node_answers_before_the_owner() {
    let config = Config {
        ping: true,
        strict: true,
        groups: vec![(0, &["db"])],
        keepalive: Duration::from_millis(300),
        ..Config::slow(2)
    };
    let (net, from, to) = (None, 1, 0);
    for seed in 0..10 {
        let mut sim = settled(seed, config.clone());
        sim.fault(Fault::MediumBreaks { net: 0, node: 1 });
        crate::unheard::run(&mut sim, 30_000 + seed * 200);
        // Stray replies during the outage must not use up the wait.
        for _ in 0..3 {
            sim.fault(Fault::Cut { net, from, to });
            sim.fault(Fault::Cut {
                net,
                from: to,
                to: from,
            });
            sim.fault(Fault::MediumRecovers { net: 0, node: 1 });
            crate::unheard::run(&mut sim, 300);
            sim.fault(Fault::MediumBreaks { net: 0, node: 1 });
            sim.fault(Fault::Reconnect {
                net,
                from: to,
                to: from,
            });
            crate::unheard::run(&mut sim, 30_000);
        }
        // The switch passes the standby's pings one second before its heartbeats.
        sim.fault(Fault::Cut { net, from, to });
        sim.fault(Fault::MediumRecovers { net: 0, node: 1 });
        crate::unheard::run(&mut sim, 1000);
        sim.fault(Fault::Reconnect { net, from, to });
        crate::unheard::run(&mut sim, 30_000);
        assert_eq!(sim.acquisitions(1), 0, "seed {seed}");
    }
}

#[test]
fn a_ping_node_that_answers_only_sometimes_does_not_prevent_the_failover() {
    let config = Config {
        ping: true,
        groups: vec![(0, &["db"])],
        keepalive: Duration::from_millis(100),
        ..Config::slow(2)
    };
    let mut sim = settled(1, config);
    sim.fault(Fault::PowerOff(0));
    for _ in 0..20 {
        sim.fault(Fault::MediumBreaks { net: 0, node: 1 });
        crate::unheard::run(&mut sim, 700);
        sim.fault(Fault::MediumRecovers { net: 0, node: 1 });
        crate::unheard::run(&mut sim, 300);
    }
    assert_eq!(sim.running_on("db"), [1]);
}

fn owner_with_ping(seed: u64, nets: usize, group: &'static [&'static str]) -> Sim {
    let config = Config {
        nets,
        ping: true,
        auto_failback: "off",
        groups: vec![(0, group)],
        keepalive: Duration::from_millis(500),
        ..Config::slow(2)
    };
    settled(seed, config)
}

fn set_ping_loss(sim: &mut Sim, loss: u8, then_millis: u64) {
    sim.fault(Fault::PingLoss { node: 0, loss });
    crate::unheard::run(sim, then_millis);
}

/// Deadtime and deadping are 10 s.
#[test]
fn the_owner_stops_only_if_the_ping_node_was_lost_with_the_peer_and_for_deadping() {
    for (after, lasts, stops) in [
        (0, 12, true),
        (0, 9, false),
        (3, 60, false),
        (8, 4, false),
        (10, 60, false),
    ] {
        let mut sim = owner_with_ping(1, 1, &["10.0.0.1", "db"]);
        sim.fault(Fault::PowerOff(1));
        crate::unheard::run(&mut sim, after * 1000);
        set_ping_loss(&mut sim, 100, lasts * 1000);
        set_ping_loss(&mut sim, 0, 20_000);
        assert_eq!(sim.stops() > 0, stops, "{after} s after the peer, for {lasts} s");
        assert_eq!(sim.serving("db"), [0]);
    }
}

#[test]
fn a_crash_of_the_standby_stops_nothing_if_the_ping_node_drops_requests() {
    for seed in 0..20 {
        let mut sim = owner_with_ping(seed, 1, &["10.0.0.1", "db"]);
        sim.fault(Fault::PowerOff(1));
        set_ping_loss(&mut sim, 60, 60_000);
        assert_eq!(sim.stops(), 0, "seed {seed}");
    }
}

#[test]
fn a_node_that_has_removed_its_route_to_the_ping_node_serves_again() {
    let mut sim = owner_with_ping(2, 2, &["10.0.0.1", "db"]);
    sim.fault(Fault::PowerOff(1));
    set_ping_loss(&mut sim, 100, 12_000);
    assert_eq!(sim.serving("db"), []);
    let (medium, why) = (MediumId(2), "Network is unreachable".to_owned());
    sim.event(0, Event::MediumBroken { medium, why });
    expect(&mut sim, 3, "db", &[0]);
}

#[test]
fn an_owner_that_lost_its_route_before_it_released_the_group_stays_isolated() {
    let mut sim = owner_with_ping(5, 1, &["db"]);
    sim.fault(Fault::MediumBreaks { net: 0, node: 0 });
    let (medium, why) = (MediumId(1), "Network is unreachable".to_owned());
    sim.event(0, Event::MediumBroken { medium, why });
    expect(&mut sim, 60, "db", &[1]);
}

#[test]
fn an_owner_that_loses_its_last_cable_some_time_after_its_peer_stops() {
    let config = Config {
        groups: vec![(0, &["10.0.0.1", "db"])],
        keepalive: Duration::from_millis(500),
        ..Config::slow(2)
    };
    let mut sim = settled(6, config);
    for (net, from, to) in [(None, 0, 1), (None, 1, 0)] {
        sim.fault(Fault::Cut { net, from, to });
    }
    crate::unheard::run(&mut sim, 7_000);
    sim.fault(Fault::Unplug(0));
    expect(&mut sim, 5, "db", &[1]);
}

#[test]
fn a_standby_that_has_lost_its_route_to_the_ping_node_is_isolated() {
    let mut sim = owner_with_ping(3, 1, &["db"]);
    sim.fault(Fault::MediumBreaks { net: 0, node: 1 });
    let (medium, why) = (MediumId(1), "Network is unreachable".to_owned());
    sim.event(1, Event::MediumBroken { medium, why });
    expect(&mut sim, 60, "db", &[0]);
}

#[test]
fn an_address_is_not_restored_while_the_ping_node_is_silent() {
    let mut sim = owner_with_ping(4, 1, &["10.0.0.1"]);
    sim.fault(Fault::Unplug(0));
    expect(&mut sim, 20, "10.0.0.1", &[1]);
    for (net, from, to) in [(None, 0, 1), (None, 1, 0)] {
        sim.fault(Fault::Cut { net, from, to });
    }
    set_ping_loss(&mut sim, 100, 0);
    sim.fault(Fault::Plug(0));
    expect(&mut sim, 20, "10.0.0.1", &[1]);
}

#[test]
fn an_owner_that_was_isolated_serves_again_although_its_standby_has_died() {
    let config = Config {
        groups: vec![(0, &["10.0.0.1", "db"])],
        ping: true,
        strict: true,
        quorum: true,
        ..Config::slow(2)
    };
    let mut sim = settled(1, config);
    sim.fault(Fault::PingLoss { node: 0, loss: 100 });
    sim.fault(Fault::Breakdown(1));
    expect(&mut sim, 30, "db", &[]);
    sim.fault(Fault::PingLoss { node: 0, loss: 0 });
    expect(&mut sim, 120, "db", &[0]);
}
