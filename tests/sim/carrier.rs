//! Service interfaces without a carrier, and owners that are cut off from everything.

use crate::model::plan::{Config, MONITORS};
use crate::model::{Fault, Sim};
use crate::unheard::{run, settled};
use ha_heartbeat_model::groups::Set;

/// One group on n1. The heartbeats use the service network and `nets - 1` others. Deadtime is 10 s.
fn config(nodes: usize, nets: usize, auto_failback: &'static str) -> Config {
    Config {
        nets,
        auto_failback,
        strict: true,
        groups: vec![(0, &["10.0.0.1", "db"])],
        ..Config::slow(nodes)
    }
}

#[track_caller]
fn after(sim: &mut Sim, fault: Fault, seconds: u64, db_on: &[usize]) {
    let what = format!("{fault:?}");
    sim.fault(fault);
    run(sim, seconds * 1000);
    assert_eq!(sim.running_on("db"), db_on, "{}", sim.report(&what));
}

#[test]
fn an_owner_without_a_carrier_hands_over_after_deadtime() {
    for (nodes, mode, finally) in [
        (2, "on", 0),
        (2, "off", 1),
        (3, "on", 0),
        (2, "legacy", 1),
        (3, "legacy", 1),
    ] {
        let mut sim = settled(1, config(nodes, 2, mode));
        after(&mut sim, Fault::Unplug(0), 9, &[0]);
        after(&mut sim, Fault::Unplug(0), 2, &[1]);
        after(&mut sim, Fault::Plug(0), 60, &[finally]);
    }
}

#[test]
fn an_owner_without_a_carrier_hands_over_to_heartbeat_3() {
    let config = Config {
        hb3: &[1],
        ..config(2, 2, "off")
    };
    after(&mut settled(1, config), Fault::Unplug(0), 20, &[1]);
}

#[test]
fn an_owner_without_a_carrier_does_not_hand_over_to_a_node_that_has_just_died() {
    for seconds in 1..10 {
        let mut sim = settled(seconds, config(2, 2, "on"));
        let before = sim.acquisitions(0);
        after(&mut sim, Fault::Unplug(0), seconds, &[0]);
        after(&mut sim, Fault::PowerOff(1), 60, &[0]);
        after(&mut sim, Fault::Plug(0), 5, &[0]);
        assert_eq!(sim.acquisitions(0), before, "the peer died {seconds} s after the link");

        let mut sim = settled(seconds, config(3, 2, "on"));
        after(&mut sim, Fault::Unplug(0), seconds, &[0]);
        after(&mut sim, Fault::PowerOff(1), 12, &[2]);
    }
}

#[test]
fn a_node_without_a_carrier_is_not_given_the_group() {
    let mut sim = settled(2, config(2, 2, "on"));
    after(&mut sim, Fault::Stop(0), 20, &[1]);
    let starts = sim.starts();
    sim.fault(Fault::Unplug(0));
    after(&mut sim, Fault::Start(0), 60, &[1]);
    after(&mut sim, Fault::Standby(1, Set::ALL), 20, &[1]);
    after(&mut sim, Fault::Takeover(0, Set::ALL), 20, &[1]);
    assert_eq!(sim.starts(), starts);
    after(&mut sim, Fault::Plug(0), 60, &[0]);
}

#[test]
fn a_failover_skips_a_node_without_a_carrier() {
    let mut sim = settled(3, config(3, 2, "off"));
    sim.fault(Fault::Unplug(1));
    after(&mut sim, Fault::PowerOff(0), 11, &[2]);
}

#[test]
fn a_standby_whose_only_cable_is_pulled_starts_nothing() {
    for nodes in [2, 3] {
        let mut sim = settled(4, config(nodes, 1, "off"));
        after(&mut sim, Fault::Unplug(1), 120, &[0]);
        after(&mut sim, Fault::Plug(1), 60, &[0]);
        after(&mut sim, Fault::Standby(0, Set::ALL), 5, &[1]);
    }
}

#[test]
fn the_last_node_starts_the_group_when_its_carrier_returns() {
    let mut sim = settled(5, config(2, 1, "off"));
    sim.fault(Fault::Unplug(1));
    after(&mut sim, Fault::PowerOff(0), 60, &[]);
    after(&mut sim, Fault::Plug(1), 3, &[1]);
}

#[test]
fn nothing_moves_while_a_switch_reboots() {
    let mut sim = settled(6, config(2, 2, "on"));
    let starts = sim.starts();
    sim.fault(Fault::Unplug(0));
    after(&mut sim, Fault::Unplug(1), 120, &[0]);
    after(&mut sim, Fault::Plug(1), 5, &[0]);
    after(&mut sim, Fault::Plug(0), 60, &[0]);
    assert_eq!(sim.starts(), starts);
}

#[test]
fn a_flapping_link_does_not_bounce_the_group() {
    for (down, up, moves) in [(5, 5, 0), (12, 12, 1), (15, 30, 2)] {
        let mut sim = settled(7, config(2, 2, "on"));
        for _ in 0..10 {
            sim.fault(Fault::Unplug(0));
            run(&mut sim, down * 1000);
            sim.fault(Fault::Plug(0));
            run(&mut sim, up * 1000);
        }
        assert_eq!(sim.acquisitions(1), moves, "{down} s down, {up} s up");
        after(&mut sim, Fault::Plug(0), 600, &[0]);
    }
}

#[test]
fn an_owner_whose_only_cable_is_pulled_stops_its_services() {
    let config = Config {
        strict: false,
        ..config(2, 1, "off")
    };
    let mut sim = settled(8, config);
    after(&mut sim, Fault::Unplug(0), 13, &[1]);
    after(&mut sim, Fault::Plug(0), 60, &[1]);
}

/// With hb_monitor, the owner also must not try to repair the address that it has withdrawn.
#[test]
fn an_address_stays_where_it_is_served_when_its_former_owner_is_plugged_in_again() {
    for seed in 0..20 {
        let config = Config {
            groups: vec![(0, &["10.0.0.1"])],
            monitors: MONITORS,
            ..config(2, 1, "off")
        };
        let mut sim = settled(
            seed,
            Config {
                strict: false,
                ..config
            },
        );
        sim.fault(Fault::Unplug(0));
        run(&mut sim, 60_000 + seed * 50);
        assert_eq!(sim.stops(), 0, "seed {seed}");
        sim.fault(Fault::Plug(0));
        crate::retries::expect(&mut sim, 10, "10.0.0.1", &[1]);
        assert_eq!(sim.acquisitions(1), 1, "seed {seed}");
    }
}

fn with_ping(nodes: usize) -> Config {
    Config {
        ping: true,
        strict: false,
        ..config(nodes, 1, "off")
    }
}

#[test]
fn an_owner_that_loses_all_peers_and_ping_nodes_releases_its_groups() {
    for nodes in [2, 3] {
        let mut sim = settled(9, with_ping(nodes));
        after(&mut sim, Fault::MediumBreaks { net: 0, node: 0 }, 13, &[1]);
        after(&mut sim, Fault::MediumRecovers { net: 0, node: 0 }, 60, &[1]);
    }
}

#[test]
fn an_owner_that_was_cut_off_takes_back_what_is_still_free() {
    for seed in 0..10 {
        let config = Config {
            strict: true,
            ..with_ping(2)
        };
        let mut sim = settled(seed, config);
        after(&mut sim, Fault::Standby(0, Set::ALL), 5, &[1]);
        sim.fault(Fault::MediumBreaks { net: 0, node: 0 });
        after(&mut sim, Fault::MediumBreaks { net: 0, node: 1 }, 60, &[]);
        sim.fault(Fault::MediumRecovers { net: 0, node: 0 });
        after(&mut sim, Fault::MediumRecovers { net: 0, node: 1 }, 10, &[1]);
    }
}

#[test]
fn the_last_node_keeps_its_groups_when_the_ping_node_fails_later() {
    for gone in [Fault::PowerOff(1), Fault::Stop(1)] {
        let mut sim = settled(10, with_ping(2));
        after(&mut sim, gone, 60, &[0]);
        after(&mut sim, Fault::MediumBreaks { net: 0, node: 0 }, 60, &[0]);
    }
}
