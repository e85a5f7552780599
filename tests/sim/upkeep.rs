//! A node keeps a running group whole: after a conflict, a failed addition, a missing interface or a crash of its daemon.

use crate::model::plan::{ALL_KILLED, Config, MONITORS};
use crate::model::{Fault, Sim};
use crate::retries::expect;
use crate::unheard::{run, settled};
use ha_base::time::Duration;

fn config(groups: &'static [&'static str]) -> Config {
    Config {
        groups: vec![(0, groups)],
        ..Config::slow(2)
    }
}

fn set_partition(sim: &mut Sim, is_cut: bool) {
    for (net, from, to) in [(None, 0, 1), (None, 1, 0)] {
        sim.fault(if is_cut {
            Fault::Cut { net, from, to }
        } else {
            Fault::Reconnect { net, from, to }
        });
    }
}

/// `float` stands for an address that a cloud routes to the node that started it last.
#[test]
fn the_node_that_keeps_a_group_starts_what_the_other_has_taken_from_it() {
    type Outage = fn(&mut Sim, bool);
    let stall: Outage = |sim, begins| sim.fault(if begins { Fault::Freeze(0) } else { Fault::Thaw(0) });
    for (outage, peer_fails) in [(set_partition as Outage, false), (stall, false), (stall, true)] {
        let mut sim = settled(1, config(&["float", "web"]));
        outage(&mut sim, true);
        expect(&mut sim, 20, "float", &[0, 1]);
        sim.lose_resource(0, "float");
        if peer_fails {
            sim.fault(Fault::PowerOff(1));
        }
        let starts = sim.starts();
        outage(&mut sim, false);
        expect(&mut sim, 15, "float", &[0]);
        assert_eq!(sim.starts(), starts + 2, "web is restarted with it");
    }
}

#[test]
fn a_service_that_cannot_be_started_after_a_conflict_fails_over() {
    let mut sim = settled(2, config(&["float", "web"]));
    set_partition(&mut sim, true);
    run(&mut sim, 20_000);
    let (node, group, fails) = (0, 0, true);
    sim.fault(Fault::Unstartable { node, group, fails });
    sim.lose_resource(0, "web");
    set_partition(&mut sim, false);
    expect(&mut sim, 15, "web", &[1]);
}

#[test]
fn a_failed_addition_is_retried_alone_while_the_rest_is_monitored() {
    for line in ["n1 10.0.0.1 db web mail\n", "n1 10.0.0.1 db mail web\n"] {
        let config = Config {
            strict: true,
            files: vec!["n1 10.0.0.1 db web\n".to_owned(), line.to_owned()],
            monitors: MONITORS,
            ..config(&["10.0.0.1", "db", "web"])
        };
        let mut sim = settled(3, config);
        (0..2).for_each(|node| sim.set_unstartable(node, Some("mail")));
        // web is stopped for the first attempt if it follows.
        let is_inserted = line.ends_with("web\n");
        let stops = sim.stops() + if is_inserted { 1 } else { 0 };
        sim.fault(Fault::Reload(1));
        expect(&mut sim, 900, "web", &[0]);
        assert_eq!(sim.stops(), stops, "{}", sim.report(line));
        for resource in ["web", "db"] {
            sim.lose_resource(0, resource);
            expect(&mut sim, 200, resource, &[0]);
        }
        sim.set_unstartable(0, None);
        if is_inserted {
            sim.fault(Fault::ClearFailures);
        }
        expect(&mut sim, 310, "mail", &[0]);
        assert_eq!((sim.acquisitions(0), sim.acquisitions(1)), (1, 0));
        assert_eq!(sim.status(0).groups[0].change_failure, None, "{line}");
    }
}

#[test]
fn an_address_that_cannot_be_added_for_a_moment_moves_nothing() {
    for (seconds, owner) in [(1, 0), (8, 0), (12, 1)] {
        let mut sim = settled(4, config(&["10.0.0.1", "db"]));
        let stops = sim.stops();
        sim.set_unstartable(0, Some("10.0.0.1"));
        let (node, group, seen) = (0, 0, true);
        sim.fault(Fault::AddressDeleted { node, group, seen });
        run(&mut sim, seconds * 1000);
        sim.set_unstartable(0, None);
        expect(&mut sim, 2, "10.0.0.1", &[owner]);
        assert_eq!(sim.stops() == stops, owner == 0, "{seconds} s");
    }
}

#[test]
fn a_group_is_still_repaired_while_one_of_its_addresses_cannot_be_added() {
    let config = Config {
        monitors: MONITORS,
        ..config(&["10.0.0.1", "10.0.0.2", "db"])
    };
    let mut sim = settled(7, config);
    sim.fault(Fault::PowerOff(1));
    sim.set_unstartable(0, Some("10.0.0.2"));
    sim.lose_resource(0, "10.0.0.2");
    expect(&mut sim, 60, "db", &[0]);
    assert_eq!(sim.stops(), 0);
    for resource in ["10.0.0.1", "db"] {
        sim.lose_resource(0, resource);
        expect(&mut sim, 15, resource, &[0]);
    }
}

#[test]
fn losing_many_addresses_at_once_is_one_loss_of_each() {
    let addresses = &[
        "10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4", "10.0.0.5", "10.0.0.6", "10.0.0.7",
    ];
    let config = Config {
        auto_failback: "off",
        ..config(addresses)
    };
    let mut sim = settled(5, config);
    addresses.iter().for_each(|address| sim.lose_resource(0, address));
    expect(&mut sim, 10, "10.0.0.7", &[0]);
}

#[test]
fn the_only_node_keeps_its_address_when_its_daemon_is_restarted_after_a_crash() {
    let config = Config {
        initdead: Duration::from_secs(120),
        ..config(&["10.0.0.1", "db"])
    };
    let mut sim = settled(6, config);
    sim.fault(Fault::PowerOff(1));
    run(&mut sim, 20_000);
    let (node, back_after) = (0, ALL_KILLED);
    sim.fault(Fault::DaemonDies { node, back_after });
    run(&mut sim, 1_000);
    sim.fault(Fault::Start(0));
    (0..150).for_each(|_| expect(&mut sim, 1, "10.0.0.1", &[0]));
}
