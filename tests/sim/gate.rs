//! The gate of the group manager: what each rule keeps from starting, and the reason that the status shows.

use crate::model::trace::Line;
use crate::model::{Config, Fault, Sim};
use crate::unheard::{loss, run, settled};
use ha_base::time::{Duration, Instant};
use ha_scripts::job::Verb;

const SECOND: Duration = Duration::from_secs(1);

/// Two nodes with one group, which prefers the first and has no address.
fn pair() -> Config {
    Config {
        groups: vec![(0, &["disk", "db", "web"])],
        keeps_trace: true,
        ..Config::slow(2)
    }
}

fn cut(from: usize, to: usize) -> Fault {
    Fault::Cut { net: None, from, to }
}

/// When a node began these scripts.
fn times(sim: &Sim, node: usize, verb: Verb) -> Vec<Instant> {
    let entries = sim.trace.entries().filter(|entry| entry.node == Some(node));
    let scripts = entries.filter(|entry| matches!(entry.line, Line::Run(_, v, _) if v == verb));
    scripts.map(|entry| entry.at).collect()
}

#[test]
fn the_keeper_of_a_contested_group_starts_nothing_until_the_other_node_has_stopped() {
    let config = Config {
        keepalive: SECOND / 5,
        script: (SECOND * 2, SECOND * 2),
        ..pair()
    };
    let mut sim = settled(1, config);
    sim.fault(cut(0, 1));
    sim.fault(cut(1, 0));
    for node in 0..2 {
        sim.fault(Fault::PowerOff(node));
        sim.fault(Fault::Start(node));
    }
    while sim.running_on("disk").len() < 2 {
        run(&mut sim, 100);
    }
    sim.heal();
    run(&mut sim, 30_000);
    let (starts, stops) = (times(&sim, 0, Verb::Start), times(&sim, 1, Verb::Stop));
    assert_eq!((starts.len(), sim.running_on("db")), (6, vec![0]), "{}", sim.report(""));
    assert!(
        starts[4] >= stops[stops.len() - 1] + SECOND * 2,
        "{}",
        sim.report("db ran twice")
    );
}

#[test]
fn a_start_that_a_stall_has_interrupted_waits_for_the_silent_peer() {
    let config = Config {
        script: (SECOND, SECOND),
        ..pair()
    };
    let deadtime = config.deadtime;
    let mut sim = settled(1, config);
    sim.fault(Fault::PowerOff(0));
    run(&mut sim, 13_500);
    assert_eq!(times(&sim, 1, Verb::Start).len(), 1, "{}", sim.report(""));
    sim.fault(Fault::Freeze(1));
    run(&mut sim, 15_000);
    sim.fault(Fault::Thaw(1));
    let resumed = sim.now();
    run(&mut sim, 20_000);
    let starts = times(&sim, 1, Verb::Start);
    assert!(starts[1] >= resumed + deadtime, "{}", sim.report("it did not wait"));
    assert_eq!(sim.running_on("web"), [1]);
}

/// A node that has shut down still reports the group as reserved for its successor, until it is declared dead.
#[test]
fn a_reservation_is_void_once_its_taker_has_passed_the_group_on() {
    let config = Config {
        nodes: 3,
        resource_timeout: SECOND,
        ..pair()
    };
    let mut sim = settled(1, config);
    let scripts = |start_fails| Fault::Scripts {
        start_fails,
        stop_fails: 0,
    };
    sim.fault(scripts(1000));
    sim.fault(Fault::Stop(0));
    while times(&sim, 1, Verb::Start).is_empty() {
        run(&mut sim, 10);
    }
    sim.fault(scripts(0));
    run(&mut sim, 3_000);
    assert_eq!(sim.running_on("web"), [2], "{}", sim.report(""));
}

/// The owner is the first node, and the second one starts nothing.
#[test]
fn the_status_names_the_obstacle() {
    let off = || Fault::PowerOff(0);
    let broken = || Fault::MediumBreaks { net: 0, node: 1 };
    let start_fails = Fault::Scripts {
        start_fails: 1000,
        stop_fails: 0,
    };
    let with_witness = Config {
        quorum: true,
        deadtime: SECOND * 2,
        keepalive: SECOND / 5,
        ..pair()
    };
    let with_address = Config {
        groups: vec![(0, &["10.0.0.1", "db"])],
        ..pair()
    };
    #[rustfmt::skip]
    let table = [
        // configuration                                 faults                                      after ms  obstacle
        (pair(),                                         vec![],                                     1_000,    None),
        (Config { fencing: "external/sim", ..pair() },   vec![Fault::Device { fails: 1000 }, off()], 20_000,   Some("node n1 may have the group, and has not been fenced")),
        (Config { ping: true, ..pair() },                vec![broken()],                             20_000,   Some("this node is isolated")),
        (with_witness,                                   vec![Fault::WitnessOff, off(), Fault::PowerOff(1), Fault::Start(1)],
                                                                                                     90_000,   Some("the quorum protocol does not allow")),
        (pair(),                                         vec![off(), Fault::PowerOff(1), Fault::Start(1)],
                                                                                                     5_000,    Some("this node is not active yet")),
        (Config { resource_timeout: SECOND, ..pair() },  vec![start_fails, off()],                   20_000,   Some("the group has failed on every available node")),
        (with_address.clone(),                           vec![loss(100)],                            20_000,   Some("its node is silent, but still serves")),
        (with_address,                                   vec![Fault::Unplug(1)],                     20_000,   Some("interfaces of this node are down")),
    ];
    for (row, (config, faults, millis, want)) in table.into_iter().enumerate() {
        let mut sim = Sim::started(1, config);
        run(&mut sim, 90_000);
        faults.into_iter().for_each(|fault| sim.fault(fault));
        run(&mut sim, millis);
        let obstacle = sim.status(1).groups.remove(0).obstacle;
        let is_right = want.map_or(obstacle.is_none(), |want| {
            obstacle.as_ref().is_some_and(|o| o.contains(want))
        });
        assert!(is_right, "row {row}: {obstacle:?}{}", sim.state());
        assert_eq!(sim.acquisitions(1), 0, "row {row}");
    }
}
