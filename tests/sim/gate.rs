//! The gate of the group manager: what each rule keeps from starting.

use crate::model::trace::Line;
use crate::model::{Config, Fault, Sim};
use crate::unheard::{run, settled};
use ha_base::time::{Duration, Instant};
use ha_heartbeat::groups::Set;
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
    sim.fault(Fault::Standby(0, Set::ALL));
    run(&mut sim, 30_000);
    sim.fault(cut(0, 1));
    sim.fault(cut(1, 0));
    while !sim.running_on("disk").contains(&0) {
        run(&mut sim, 100);
    }
    sim.heal();
    run(&mut sim, 30_000);
    let (starts, stops) = (times(&sim, 0, Verb::Start), times(&sim, 1, Verb::Stop));
    assert_eq!((starts.len(), stops.len()), (6, 3), "{}", sim.report(""));
    assert!(starts[4] >= stops[2] + SECOND * 2, "{}", sim.report("db ran twice"));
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
