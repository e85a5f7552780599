//! An action ends when its reason has passed.

use crate::model::{Config, Fault, Sim};
use crate::quorum::{D, E, LONG, T, apply, config, cut, isolate, settled, wait};
use ha_base::time::Duration;
use ha_heartbeat_model::Event;
use ha_heartbeat_model::groups::health::Symptom;
use ha_heartbeat_model::groups::{Set, repair};

const SLOW_STOP: Duration = Duration::from_secs(12);

/// With the default timeout for scripts.
fn patient() -> Config {
    Config {
        resource_timeout: Duration::from_secs(300),
        auto_failback: "off",
        ..config(2)
    }
}

fn cut_off_owner(sim: &mut Sim, nodes: usize) {
    apply(sim, isolate(0));
    for other in 2..nodes {
        apply(sim, [cut(0, other), cut(other, 0)]);
    }
}

#[test]
fn the_votes_of_all_live_nodes_cancel_a_reset() {
    for (nodes, dead) in [(2, None), (2, Some(1)), (3, None), (3, Some(2)), (5, None)] {
        let mut sim = settled(1, config(nodes));
        apply(&mut sim, dead.map(Fault::PowerOff));
        wait(&mut sim, D * 2);
        sim.set_stop_time(0, SLOW_STOP);
        cut_off_owner(&mut sim, nodes);
        wait(&mut sim, T * 3 / 2);
        sim.heal();
        wait(&mut sim, SLOW_STOP + T);
        assert_eq!(
            (sim.owners(0).len(), sim.resets()),
            (1, 0),
            "{nodes} nodes, {dead:?}{}",
            sim.state()
        );
    }
}

#[test]
fn the_witness_alone_neither_cancels_a_reset_nor_delays_the_takeover() {
    let mut sim = settled(1, config(2));
    sim.set_stop_time(0, SLOW_STOP);
    cut_off_owner(&mut sim, 2);
    wait(&mut sim, T * 3 / 2);
    sim.heal();
    apply(&mut sim, [cut(0, 1), cut(1, 0)]);
    wait(&mut sim, E - T * 3 / 2);
    assert_eq!((sim.owners(0), sim.resets()), (vec![1], 1), "{}", sim.state());
}

#[test]
fn a_pause_beyond_the_lease_stops_no_service_if_the_peers_vote_again() {
    for (nodes, paused) in [(2, 1), (2, 2), (3, 1), (3, 3)] {
        let mut sim = settled(1, config(nodes));
        let stops = sim.stops_of("db");
        // The watchdog of a virtual machine is paused too.
        apply(&mut sim, (0..paused).map(Fault::WatchdogDies));
        apply(&mut sim, (0..paused).map(Fault::Freeze));
        wait(&mut sim, T * 3 / 2);
        apply(&mut sim, (0..paused).map(Fault::Thaw));
        wait(&mut sim, LONG);
        assert_eq!(
            (sim.owners(0), sim.stops_of("db"), sim.resets()),
            (vec![0], stops, 0),
            "{}",
            sim.state()
        );
    }
}

#[test]
fn a_cut_or_a_pause_of_four_fifths_of_deadtime_stops_no_service() {
    for seed in 0..60 {
        let nodes = 2 + seed as usize % 2;
        let mut sim = settled(seed, config(nodes));
        wait(&mut sim, Duration::from_millis(seed * 17));
        let stops = sim.stops_of("db");
        cut_off_owner(&mut sim, nodes);
        if seed % 3 == 0 {
            sim.fault(Fault::Freeze(0));
        }
        wait(&mut sim, T * 4 / 5);
        sim.heal();
        sim.fault(Fault::Thaw(0));
        wait(&mut sim, D);
        assert_eq!(
            (sim.owners(0), sim.stops_of("db")),
            (vec![0], stops),
            "seed {seed}{}",
            sim.state()
        );
    }
}

#[test]
fn nodes_that_shut_down_together_vote_until_the_owner_has_stopped() {
    for nodes in [2, 3, 5] {
        for head_start in [Duration::ZERO, T * 3 / 4] {
            let mut sim = settled(1, config(nodes));
            sim.set_stop_time(0, SLOW_STOP);
            apply(&mut sim, (1..nodes).map(Fault::Stop));
            wait(&mut sim, head_start);
            sim.fault(Fault::Stop(0));
            wait(&mut sim, SLOW_STOP + T * 2);
            assert_eq!(sim.resets(), 0, "{nodes} nodes, {head_start:?}{}", sim.state());
            assert!((0..nodes).all(|node| sim.daemon(node).is_none()), "{}", sim.state());
        }
    }
}

#[test]
fn the_vote_of_a_node_that_has_just_left_is_not_a_spare_one() {
    let mut sim = settled(1, config(3));
    sim.fault(Fault::Stop(1));
    wait(&mut sim, T / 2);
    assert_eq!(sim.status(2).quorum.unwrap().essential, ["n1"]);
}

#[test]
fn only_a_node_with_resources_is_reset_by_its_watchdog() {
    let mut sim = settled(1, config(2));
    for (frozen, resets) in [(1, 0), (0, 0), (1, 1)] {
        sim.fault(Fault::Freeze(frozen));
        wait(&mut sim, D);
        assert_eq!(sim.resets(), resets, "{}", sim.state());
        sim.fault(Fault::Thaw(frozen));
        wait(&mut sim, D);
        sim.fault(Fault::EnterStandby { by: 0, node: 0 });
        wait(&mut sim, D);
    }
}

#[test]
fn an_owner_without_carrier_keeps_its_service_if_its_peer_is_in_standby() {
    let unprotected = Config {
        quorum: false,
        ..config(2)
    };
    let mut sim = settled(1, unprotected);
    sim.fault(Fault::EnterStandby { by: 1, node: 1 });
    wait(&mut sim, T);
    let stops = sim.stops_of("db");
    apply(&mut sim, [Fault::Unplug(0), Fault::Unplug(1)]);
    wait(&mut sim, D);
    apply(&mut sim, [Fault::Plug(0), Fault::Plug(1)]);
    wait(&mut sim, D);
    assert_eq!((sim.owners(0), sim.stops_of("db")), (vec![0], stops), "{}", sim.state());
}

#[test]
fn a_stop_that_hangs_after_a_cancelled_reset_still_ends_with_a_takeover() {
    let mut sim = settled(1, patient());
    sim.set_stop_time(0, LONG * 4);
    cut_off_owner(&mut sim, 2);
    wait(&mut sim, T * 3 / 2);
    sim.heal();
    wait(&mut sim, LONG + E);
    assert_eq!((sim.owners(0).len(), sim.resets()), (1, 1), "{}", sim.state());
}

#[test]
fn the_time_for_the_stop_of_a_repair_depends_on_the_symptom() {
    #[rustfmt::skip]
    let table = [
        // symptom          seconds to stop, seconds until the result; resets
        (Symptom::Timeout,  15,  30,  0),
        (Symptom::Timeout,  240, 30,  1),
        (Symptom::Failure,  50,  70,  0),
        (Symptom::Failure,  240, 70,  1),
        (Symptom::Overload, 240, 260, 0),
        (Symptom::HungDisk, 240, 11,  1),
    ];
    for (symptom, stop_time, within, resets) in table {
        let mut sim = settled(1, patient());
        sim.set_stop_time(0, Duration::from_secs(stop_time));
        let mut message = repair::request(
            &"10.0.0.1".parse().unwrap(),
            &"db".parse().unwrap(),
            &Default::default(),
            "test",
        );
        repair::set_symptom(&mut message, symptom);
        sim.event(0, Event::Local { message });
        wait(&mut sim, Duration::from_secs(within));
        assert_eq!((sim.owners(0).len(), sim.resets()), (1, resets), "{}", sim.state());
    }
}

#[test]
fn the_status_warns_of_a_release_that_took_longer_than_stop_within() {
    let mut sim = settled(1, config(2));
    for (stop_time, is_slow) in [(T, false), (SLOW_STOP, true), (T, false)] {
        sim.set_stop_time(0, stop_time);
        sim.fault(Fault::Standby(0, Set::ALL));
        wait(&mut sim, LONG);
        sim.fault(Fault::Takeover(0, Set::ALL));
        wait(&mut sim, LONG);
        let problems = sim.status(0).problems;
        assert_eq!(
            problems.iter().any(|problem| problem.text.contains("stop_within")),
            is_slow,
            "{problems:?}"
        );
    }
}

#[test]
fn a_line_is_not_passed_back_and_forth_between_two_failed_siblings() {
    let family = Config {
        groups: vec![(0, &["10.0.0.1", "web"]), (0, &["10.0.0.2"]), (0, &["10.0.0.3", "db"])],
        ..config(2)
    };
    let mut sim = settled(1, family);
    sim.set_unstartable(0, Some("db"));
    sim.set_unstartable(1, Some("web"));
    sim.fault(Fault::Sick {
        node: 0,
        group: 2,
        restarts: 1,
    });
    wait(&mut sim, LONG);
    assert!(sim.stops_of("10.0.0.2") < 10, "{}", sim.state());
}
