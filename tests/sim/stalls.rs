//! A master process that stalls while the core keeps running. Deadtime is 10 s.

use crate::model::{Config, Fault, Sim};
use crate::retries::expect;
use crate::unheard::{run, settled};
use ha_heartbeat_model::groups::Set;

fn fenced_pair(seed: u64, line: &'static [&'static str]) -> Sim {
    let config = Config {
        auto_failback: "off",
        groups: vec![(0, line)],
        fencing: "external/sim",
        strict: true,
        ..Config::slow(2)
    };
    settled(seed, config)
}

#[test]
fn a_stall_of_less_than_deadtime_stops_nothing() {
    for seed in 0..20 {
        let mut sim = fenced_pair(seed * 5, &["10.0.0.1", "db"]);
        sim.fault(Fault::MasterStalls(0));
        run(&mut sim, 9_900);
        sim.fault(Fault::MasterResumes(0));
        expect(&mut sim, 30, "10.0.0.1", &[0]);
        assert_eq!(sim.stops(), 0);
    }
}

#[test]
fn a_node_with_a_hung_master_is_fenced_before_its_service_is_taken_over() {
    let mut sim = fenced_pair(1, &["10.0.0.1", "db"]);
    sim.fault(Fault::MasterStalls(0));
    expect(&mut sim, 90, "db", &[1]);
}

#[test]
fn a_hung_master_that_resumes_before_it_is_fenced_keeps_its_service() {
    let mut sim = fenced_pair(1, &["10.0.0.1", "db"]);
    sim.fault(Fault::MasterStalls(0));
    run(&mut sim, 15_000);
    sim.fault(Fault::MasterResumes(0));
    expect(&mut sim, 90, "10.0.0.1", &[0]);
    assert_eq!(sim.stops(), 0);
}

#[test]
fn a_node_with_a_hung_master_is_not_fenced_for_an_address() {
    let mut sim = fenced_pair(1, &["10.0.0.1"]);
    let requests = sim.fencings();
    sim.fault(Fault::MasterStalls(0));
    expect(&mut sim, 40, "10.0.0.1", &[1]);
    assert_eq!(sim.fencings(), requests);
}

#[test]
fn two_hung_masters_that_resume_together_do_not_fence_each_other() {
    let config = Config {
        fencing: "external/sim",
        strict: true,
        groups: vec![(0, &["10.0.0.1", "db"]), (1, &["10.0.0.2", "web"])],
        ..Config::slow(2)
    };
    let mut sim = settled(1, config);
    let requests = sim.fencings();
    sim.fault(Fault::MasterStalls(0));
    sim.fault(Fault::MasterStalls(1));
    run(&mut sim, 40_000);
    sim.fault(Fault::MasterResumes(0));
    run(&mut sim, 1_000);
    sim.fault(Fault::MasterResumes(1));
    expect(&mut sim, 60, "10.0.0.1", &[0]);
    assert_eq!(sim.fencings(), requests);
    assert_eq!(sim.stops(), 0);
}

#[test]
fn a_hung_master_with_a_queued_start_is_fenced_before_the_address_is_taken_back() {
    let mut sim = fenced_pair(1, &["10.0.0.1"]);
    sim.fault(Fault::MasterStalls(1));
    sim.fault(Fault::Standby(0, Set::ALL));
    expect(&mut sim, 90, "10.0.0.1", &[0]);
    sim.fault(Fault::MasterResumes(1));
    expect(&mut sim, 10, "10.0.0.1", &[0]);
}
