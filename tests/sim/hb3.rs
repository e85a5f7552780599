//! Validates the model of heartbeat 3.0.6 (`crate::model`, `hb3`). Two models must match the measurements of two real
//! nodes. Paired with our daemon, the model must behave as a real node did in `tests/interop`.

use crate::model::plan::Config;
use crate::model::{Fault, Sim};
use ha_base::time::{Duration, Instant};
use ha_heartbeat_model::groups::Set;

/// The configuration used for the measurements: a keepalive of one second, and one group on each node.
fn config(hb3: &'static [usize], auto_failback: &'static str) -> Config {
    Config {
        keepalive: Duration::from_secs(1),
        deadtime: Duration::from_secs(5),
        initdead: Duration::from_secs(10),
        groups: vec![(0, &["10.0.0.1"]), (1, &["10.0.0.2"])],
        script: (Duration::from_millis(30), Duration::from_millis(60)),
        auto_failback,
        hb3,
        ..Config::quick(2)
    }
}

fn run(sim: &mut Sim, time: Duration) {
    sim.run_for(time).unwrap_or_else(|why| panic!("{why}"));
}

/// Runs until the two groups are on exactly these nodes, and returns the elapsed seconds.
fn until(sim: &mut Sim, what: &str, owners: [&[usize]; 2]) -> f64 {
    let begun = sim.now();
    while [sim.owners(0), sim.owners(1)] != owners {
        run(sim, Duration::from_millis(50));
        assert!(sim.now() < begun + Duration::from_secs(120), "{}", sim.report(what));
    }
    (sim.now() - begun).as_secs_f64()
}

const PREFERRED: [&[usize]; 2] = [&[0], &[1]];

fn between(what: &str, took: f64, least: f64, most: f64) {
    assert!((least..=most).contains(&took), "{what}: {took} s");
}

#[test]
fn two_models_take_as_long_as_two_real_hb3_nodes() {
    let sim = &mut Sim::new(3, crate::model::Plan::new(config(&[0, 1], "on"), Vec::new()));
    // Alone: 11.0 to 11.2 s.
    sim.fault(Fault::Start(0));
    between("alone", until(sim, "alone", [&[0], &[0]]), 10.0, 12.0);
    run(sim, Duration::from_secs(15));
    // The second node joins and its group fails back: 2.8 to 4.1 s.
    sim.fault(Fault::Start(1));
    between("joined", until(sim, "joined", PREFERRED), 1.0, 6.0);
    run(sim, Duration::from_secs(15));
    // hb_standby: 1.1 to 1.6 s.
    sim.fault(Fault::Standby(0, Set::ALL));
    between("standby", until(sim, "standby", [&[1], &[1]]), 0.5, 3.0);
    run(sim, Duration::from_secs(5));
    sim.fault(Fault::Takeover(0, Set::ALL));
    between("takeover", until(sim, "takeover", [&[0], &[0]]), 0.5, 4.0);
    sim.fault(Fault::Takeover(1, Set::LOCAL));
    run(sim, Duration::from_secs(5));
    sim.fault(Fault::Takeover(1, Set::LOCAL));
    until(sim, "failback", PREFERRED);
    run(sim, Duration::from_secs(5));
    // A shutdown takes about 3 s, and the peer has all groups after 0.6 s. Then the node returns.
    sim.fault(Fault::Stop(0));
    between("stop", until(sim, "stop", [&[1], &[1]]), 0.1, 2.0);
    run(sim, Duration::from_secs(15));
    sim.fault(Fault::Start(0));
    between("back", until(sim, "back", PREFERRED), 1.0, 6.0);
    run(sim, Duration::from_secs(15));
    // A crash: deadtime.
    sim.fault(Fault::PowerOff(0));
    between("crash", until(sim, "crash", [&[1], &[1]]), 4.0, 7.0);
    sim.fault(Fault::Start(0));
    until(sim, "after the crash", PREFERRED);
    run(sim, Duration::from_secs(5));
    sim.check_settled().unwrap_or_else(|why| panic!("{why}"));
    // In a partition both nodes run all groups. After it heals, both release them within 3.3 s, and the address is up
    // again after 23 s.
    for (from, to) in [(0, 1), (1, 0)] {
        sim.fault(Fault::Cut { net: None, from, to });
    }
    until(sim, "partition", [&[0, 1], &[0, 1]]);
    run(sim, Duration::from_secs(20));
    for (from, to) in [(0, 1), (1, 0)] {
        sim.fault(Fault::Reconnect { net: None, from, to });
    }
    let single = until(sim, "released", [&[], &[]]);
    let failed_back = single + until(sim, "failback after the partition", PREFERRED);
    between("released", single, 2.0, 4.0);
    between("failback after the partition", failed_back, 19.0, 27.0);
}

#[test]
fn two_that_start_at_once_wait_for_each_other() {
    for mode in ["on", "off"] {
        let mut sim = Sim::started(5, config(&[0, 1], mode));
        // 12.2 to 12.8 s.
        between(mode, until(&mut sim, mode, PREFERRED), 10.0, 14.0);
    }
}

/// Our daemon compensates for this defect of 3.0.6 (`what_a_rebooted_hb3_forgets_runs_on_ours` in `tests/interop`).
#[test]
fn what_an_hb3_node_forgets_stays_down_beside_another_and_runs_beside_ours() {
    for (hb3, owners) in [(&[0, 1][..], [&[0][..], &[]]), (&[0], [&[0], &[1]])] {
        let all_there = Config {
            deadtime: Duration::from_secs(20),
            initdead: Duration::from_secs(20),
            ..config(if hb3.len() == 2 { &[0, 1] } else { &[0] }, "off")
        };
        let mut sim = Sim::started(7, all_there);
        until(&mut sim, "start", PREFERRED);
        run(&mut sim, Duration::from_secs(20));
        sim.fault(Fault::Standby(1, Set::ALL));
        until(&mut sim, "all there", [&[0], &[0]]);
        run(&mut sim, Duration::from_secs(5));
        sim.fault(Fault::PowerOff(0));
        run(&mut sim, Duration::from_millis(500));
        sim.fault(Fault::Start(0));
        run(&mut sim, Duration::from_secs(30));
        assert_eq!([sim.owners(0), sim.owners(1)], owners, "{}", sim.state());
    }
}

/// A 3.0.6 node cannot be stopped while it is in transition. Its takeover may end at any point during our shutdown.
#[test]
fn an_hb3_node_that_takes_over_from_a_stopped_peer_is_stable_before_the_peer_is_dead() {
    for script in (50..1000).step_by(50).map(Duration::from_millis) {
        let slow = Config {
            script: (script / 2, script),
            deadtime: Duration::from_secs(30),
            initdead: Duration::from_secs(30),
            ..config(&[1], "on")
        };
        let mut sim = Sim::started(script.as_millis() as u64, slow);
        until(&mut sim, "start", PREFERRED);
        run(&mut sim, Duration::from_secs(20));
        sim.fault(Fault::Stop(0));
        run(&mut sim, Duration::from_secs(20));
        assert_eq!(sim.rscstatus_of_hb3(1), Some("all"), "{script:?}{}", sim.state());
    }
}

#[test]
fn the_same_seed_gives_the_same_trace_beside_an_hb3_node() {
    let trace_hash = |seed| {
        let mut sim = Sim::started(seed, config(&[1], "on"));
        sim.at(Instant::from_millis(30_000), Fault::PowerOff(1));
        sim.at(Instant::from_millis(45_000), Fault::Start(1));
        run(&mut sim, Duration::from_secs(90));
        (sim.hash(), sim.steps())
    };
    assert_eq!(trace_hash(1), trace_hash(1));
    assert_ne!(trace_hash(1), trace_hash(2));
}
