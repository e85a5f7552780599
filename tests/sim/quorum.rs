//! Scenarios with `witness` and `quorum on`, at deadtime 2. All are strict: no resource may ever run twice.

use crate::model::{Config, Fault, Sim};
use ha_base::time::Duration;
use ha_heartbeat_model::groups::Set;

pub const T: Duration = Duration::from_secs(2);
pub const D: Duration = Duration::from_secs(9);
/// The latest start of a takeover, plus the scripts.
pub const E: Duration = Duration::from_millis(9900);
pub const LONG: Duration = Duration::from_secs(60);

pub fn config(nodes: usize) -> Config {
    Config {
        keepalive: Duration::from_millis(200),
        deadtime: T,
        initdead: T * 2,
        groups: vec![(0, &["10.0.0.1", "db"])],
        quorum: true,
        strict: true,
        has_leases: false,
        ..Config::quick(nodes)
    }
}

pub fn settled(seed: u64, config: Config) -> Sim {
    let mut sim = Sim::started(seed, config);
    wait(&mut sim, D * 2);
    assert_eq!(sim.owners(0), [0], "{}", sim.state());
    sim
}

#[track_caller]
pub fn wait(sim: &mut Sim, time: Duration) {
    sim.run_for(time).unwrap_or_else(|why| panic!("{why}"));
}

pub fn cut(from: usize, to: usize) -> Fault {
    Fault::Cut { net: None, from, to }
}

pub fn isolate(node: usize) -> Vec<Fault> {
    let witness = |requests| Fault::WitnessCut {
        node,
        requests,
        is_cut: true,
    };
    vec![cut(0, 1), cut(1, 0), witness(true), witness(false)]
}

pub fn apply(sim: &mut Sim, faults: impl IntoIterator<Item = Fault>) {
    faults.into_iter().for_each(|fault| sim.fault(fault));
}

#[test]
fn a_fault_that_leaves_the_owner_a_majority_changes_nothing() {
    let table = [
        vec![Fault::WitnessOff],
        vec![Fault::WitnessOff, Fault::WitnessOn],
        vec![cut(0, 1), cut(1, 0)],
        vec![cut(0, 1)],
        vec![cut(1, 0)],
        vec![Fault::PowerOff(1)],
        vec![Fault::PowerOff(1), Fault::WitnessOff, Fault::WitnessOn],
        vec![Fault::WitnessOff, Fault::Stop(1)],
        isolate(1),
        vec![Fault::DaemonDies {
            node: 0,
            back_after: Duration::from_millis(20),
        }],
    ];
    for faults in table {
        let mut sim = settled(1, config(2));
        let stops = sim.stops();
        apply(&mut sim, faults.clone());
        wait(&mut sim, LONG);
        sim.fault(Fault::Repair);
        wait(&mut sim, LONG);
        assert_eq!(
            (sim.owners(0), sim.stops(), sim.resets()),
            (vec![0], stops, 0),
            "{faults:?}{}",
            sim.state()
        );
    }
}

#[test]
fn the_standby_takes_over_from_an_owner_without_a_majority() {
    let deaf = vec![cut(1, 0), isolate(0).remove(3)];
    let unheard = vec![cut(0, 1), isolate(0).remove(2)];
    let killed = Fault::DaemonDies {
        node: 0,
        back_after: Duration::from_secs(100_000),
    };
    #[rustfmt::skip]
    let table = [
        // faults                  within  resets
        (isolate(0),               E,      0),
        (deaf,                     E + T,  0),
        (unheard,                  E,      0),
        (vec![Fault::PowerOff(0)], E,      0),
        (vec![Fault::Freeze(0)],   E,      1),
        (vec![killed],             E,      1),
    ];
    for (faults, within, resets) in table {
        for seed in 0..5 {
            let mut sim = settled(seed, config(2));
            wait(&mut sim, Duration::from_millis(seed * 130));
            apply(&mut sim, faults.clone());
            let end = sim.now() + within;
            while sim.resets() == 0 && sim.now() < end {
                wait(&mut sim, Duration::from_millis(100));
            }
            // A node that was reset could otherwise be back in time to start the group itself.
            if sim.resets() > 0 {
                sim.fault(Fault::PowerOff(0));
            }
            let rest = end - sim.now();
            wait(&mut sim, rest);
            assert_eq!(
                (sim.owners(0), sim.resets()),
                (vec![1], resets),
                "{faults:?}{}",
                sim.state()
            );
        }
    }
}

#[test]
fn an_owner_that_cannot_stop_is_reset_even_if_its_votes_return() {
    let mut sim = settled(1, config(2));
    sim.refuse_to_stop("db");
    apply(&mut sim, isolate(0));
    wait(&mut sim, T + T / 4);
    sim.heal();
    // Ten attempts, a second apart, and then the time to stop.
    wait(&mut sim, Duration::from_secs(15));
    assert_eq!(sim.resets(), 1, "{}", sim.state());
}

/// The owner may notice the loss of the witness first, while its peer still reports that it reaches it.
#[test]
fn an_owner_that_has_just_lost_the_witness_is_not_reset_for_a_failed_stop() {
    let mut judged = 0;
    for ms in (5000..9000).step_by(70) {
        let mut sim = settled(ms, config(2));
        sim.refuse_to_stop("db");
        sim.fault(Fault::Sick {
            node: 0,
            group: 0,
            restarts: 0,
        });
        wait(&mut sim, Duration::from_millis(ms));
        sim.fault(Fault::WitnessCut {
            node: 0,
            requests: true,
            is_cut: true,
        });
        wait(&mut sim, T / 8);
        sim.fault(Fault::WitnessOff);
        let responds = |sim: &Sim| sim.status(0).quorum.and_then(|quorum| quorum.witness).unwrap().responds;
        while responds(&sim) {
            wait(&mut sim, Duration::from_millis(1));
        }
        if sim.status(0).quorum.unwrap().self_fencing.is_none() {
            judged += 1;
            wait(&mut sim, LONG);
            assert_eq!(sim.resets(), 0, "{ms} ms{}", sim.state());
        }
    }
    assert!(judged > 20, "{judged}");
}

#[test]
fn the_daemon_resets_a_machine_whose_watchdog_never_fires() {
    let mut sim = settled(1, config(2));
    sim.refuse_to_stop("db");
    sim.fault(Fault::WatchdogDies(0));
    apply(&mut sim, isolate(0));
    wait(&mut sim, E);
    assert_eq!((sim.owners(0), sim.resets()), (vec![1], 1), "{}", sim.state());
}

#[test]
fn a_confirmation_is_refused_while_any_voter_is_in_contact_with_the_node() {
    for nodes in [2, 3] {
        let mut sim = settled(1, config(nodes));
        apply(&mut sim, [cut(0, 1), cut(1, 0)]);
        wait(&mut sim, D * 2);
        sim.fault(Fault::Confirm { by: 1, node: 0 });
        wait(&mut sim, LONG);
        assert_eq!(sim.owners(0), [0], "{}", sim.state());
    }
}

#[test]
fn a_confirmation_lasts_until_the_node_returns() {
    let mut sim = settled(1, config(2));
    let stops = sim.stops();
    sim.fault(Fault::PowerOff(1));
    wait(&mut sim, T * 2);
    for fault in [
        Fault::Confirm { by: 0, node: 1 },
        Fault::WitnessOff,
        Fault::WitnessOn,
        Fault::WitnessOff,
    ] {
        sim.fault(fault);
        wait(&mut sim, D);
    }
    assert_eq!((sim.owners(0), sim.stops()), (vec![0], stops), "{}", sim.state());
    // The node returns, and only the witness notices.
    apply(&mut sim, [Fault::WitnessOn, cut(0, 1), cut(1, 0), Fault::Start(1)]);
    wait(&mut sim, D * 2);
    apply(&mut sim, isolate(0));
    wait(&mut sim, E);
    assert_eq!(sim.owners(0), [1], "{}", sim.state());
}

#[test]
fn a_confirmation_ends_on_an_empty_node_when_the_witness_reports_the_peer() {
    let mut sim = settled(1, config(2));
    let unstartable = |fails| Fault::Unstartable {
        node: 0,
        group: 0,
        fails,
    };
    sim.fault(Fault::Standby(0, Set::ALL));
    wait(&mut sim, T);
    apply(&mut sim, [unstartable(true), Fault::PowerOff(1)]);
    wait(&mut sim, T * 2);
    sim.fault(Fault::Confirm { by: 0, node: 1 });
    wait(&mut sim, T);
    apply(&mut sim, [cut(0, 1), cut(1, 0), Fault::Start(1)]);
    wait(&mut sim, T);
    assert!(sim.status(0).quorum.is_some_and(|q| !q.waiver), "{}", sim.state());
    sim.fault(unstartable(false));
    wait(&mut sim, LONG * 6);
    assert_eq!(sim.owners(0).len(), 1, "{}", sim.state());
}

#[test]
fn the_last_of_three_nodes_runs_when_both_others_are_confirmed_to_be_off() {
    let mut sim = settled(1, config(3));
    apply(&mut sim, [Fault::PowerOff(0), Fault::PowerOff(1)]);
    wait(&mut sim, T * 2);
    for (node, owners) in [(0, vec![]), (1, vec![2])] {
        sim.fault(Fault::Confirm { by: 2, node });
        wait(&mut sim, D * 2);
        assert_eq!(sim.owners(0), owners, "{}", sim.state());
    }
    let stops = sim.stops();
    for node in [0, 1] {
        sim.fault(Fault::Start(node));
        wait(&mut sim, D * 2);
    }
    assert!(
        sim.stops() <= stops + 2 && sim.owners(0) == [0],
        "only a failback{}",
        sim.state()
    );
}

#[test]
fn a_cut_at_any_step_of_a_handover_leaves_one_owner() {
    for ms in (0..400).step_by(3) {
        let mut sim = settled(ms, config(2));
        sim.fault(Fault::Standby(0, Set::ALL));
        wait(&mut sim, Duration::from_millis(ms));
        apply(&mut sim, [cut(0, 1), cut(1, 0)]);
        wait(&mut sim, E + T);
        assert_eq!(
            (sim.owners(0).len(), sim.resets()),
            (1, 0),
            "after {ms} ms{}",
            sim.state()
        );
    }
}

#[test]
fn the_only_group_of_an_unreachable_owner_fails_over() {
    let sick = Fault::Sick {
        node: 0,
        group: 0,
        restarts: 0,
    };
    for fault in [sick, Fault::Unplug(0)] {
        let mut sim = settled(1, config(2));
        apply(&mut sim, [cut(0, 1), cut(1, 0)]);
        wait(&mut sim, D * 2);
        sim.fault(fault.clone());
        wait(&mut sim, E);
        assert_eq!((sim.owners(0), sim.resets()), (vec![1], 0), "{fault:?}{}", sim.state());
    }
}

#[test]
fn a_node_that_has_shut_down_cleanly_waits_for_its_peer_or_meatclient() {
    let mut sim = settled(1, config(2));
    sim.fault(Fault::Stop(1));
    wait(&mut sim, T * 2);
    apply(&mut sim, [Fault::PowerOff(0), Fault::Start(1)]);
    wait(&mut sim, LONG);
    assert_eq!(sim.owners(0), [0; 0]);
    apply(&mut sim, [Fault::WitnessOff, Fault::Confirm { by: 1, node: 0 }]);
    wait(&mut sim, T);
    assert_eq!(sim.owners(0), [1], "{}", sim.state());
}

#[test]
fn a_waiver_survives_the_last_heartbeats_of_the_node_that_gave_it() {
    for ms in (0..200).step_by(13) {
        let mut sim = settled(ms, config(2));
        let stops = sim.stops();
        sim.fault(Fault::WitnessOff);
        wait(&mut sim, Duration::from_millis(ms));
        if ms % 2 == 0 {
            // The goodbye is not acknowledged, so it is repeated until it times out.
            sim.fault(cut(0, 1));
        }
        sim.fault(Fault::Stop(1));
        wait(&mut sim, D);
        assert_eq!((sim.owners(0), sim.stops()), (vec![0], stops), "{ms} ms{}", sim.state());
    }
}

/// Until the returning node has removed its leave marker, its peer may run without votes, and would not self-fence.
#[test]
fn the_protection_is_reported_only_when_a_takeover_is_possible() {
    for seed in 0..20 {
        let mut sim = settled(seed, config(2));
        sim.fault(Fault::Stop(1));
        wait(&mut sim, T * 2 + Duration::from_millis(seed * 11));
        sim.fault(Fault::Start(1));
        wait(&mut sim, Duration::from_millis(1));
        let deadline = sim.now() + LONG;
        while !sim.status(1).quorum.is_some_and(|quorum| quorum.in_force) {
            assert!(sim.now() < deadline, "{}", sim.state());
            wait(&mut sim, Duration::from_millis(1));
        }
        apply(&mut sim, isolate(0));
        wait(&mut sim, LONG);
        assert_eq!(sim.owners(0), [1], "seed {seed}{}", sim.state());
    }
}

#[test]
fn a_node_that_returns_only_briefly_renews_the_waiver() {
    for ms in (0..8).chain((20..600).step_by(60)) {
        let mut sim = settled(ms, config(2));
        let stops = sim.stops();
        apply(&mut sim, [Fault::WitnessOff, Fault::Stop(1)]);
        wait(&mut sim, T * 2);
        sim.fault(Fault::Start(1));
        wait(&mut sim, Duration::from_millis(ms));
        sim.fault(Fault::Stop(1));
        wait(&mut sim, D);
        assert_eq!((sim.owners(0), sim.stops()), (vec![0], stops), "{ms} ms{}", sim.state());
    }
}

#[test]
fn a_node_that_stops_just_after_a_crash_and_a_confirmation_says_goodbye() {
    for ms in 0..8 {
        let mut sim = settled(ms, config(2));
        sim.fault(Fault::PowerOff(1));
        wait(&mut sim, T * 2);
        apply(&mut sim, [Fault::Confirm { by: 0, node: 1 }, Fault::WitnessOff]);
        wait(&mut sim, T * 2);
        sim.fault(Fault::Start(1));
        wait(&mut sim, Duration::from_millis(ms));
        sim.fault(Fault::Stop(1));
        wait(&mut sim, D);
        assert_eq!(sim.owners(0), [0], "{ms} ms{}", sim.state());
    }
}

#[test]
fn a_cold_start_in_a_partition_has_one_owner() {
    for seed in 0..20 {
        let mut sim = Sim::started(seed, config(2));
        apply(&mut sim, [cut(0, 1), cut(1, 0)]);
        wait(&mut sim, T * 2 + E);
        assert_eq!(sim.owners(0).len(), 1, "{}", sim.state());
    }
}

#[test]
fn ten_minutes_of_heavy_loss_stop_nothing() {
    for (seed, nodes) in (0..12).zip([2, 2, 3].into_iter().cycle()) {
        let mut sim = settled(seed, config(nodes));
        let stops = sim.stops();
        sim.fault(Fault::Weather {
            loss: 30,
            repeats: 0,
            delay: Duration::from_millis(1),
            jitter: Duration::ZERO,
        });
        wait(&mut sim, LONG * 10);
        assert_eq!((sim.stops(), sim.resets()), (stops, 0), "seed {seed}{}", sim.state());
    }
}

#[test]
fn three_nodes_have_one_owner_wherever_two_hear_each_other() {
    let paths = [(0, 1), (1, 0), (0, 2), (2, 0), (1, 2), (2, 1)];
    for set in 0..64u64 {
        let mut sim = settled(set, config(3));
        let cuts = paths.iter().enumerate().filter(|(i, _)| set >> i & 1 == 1);
        apply(&mut sim, cuts.map(|(_, (from, to))| cut(*from, *to)));
        wait(&mut sim, E + T * 2);
        let has_pair = (0..3).any(|pair| set >> (2 * pair) & 3 == 0);
        assert!(sim.owners(0).len() == 1 || !has_pair, "cuts {set:06b}{}", sim.state());
        assert_eq!(sim.resets(), 0, "cuts {set:06b}");
    }
}

#[test]
fn a_node_that_has_shut_down_cleanly_does_not_delay_a_takeover() {
    let sick = Fault::Sick {
        node: 0,
        group: 0,
        restarts: 0,
    };
    for (nodes, fault) in [(3, Fault::Standby(0, Set::ALL)), (3, sick), (5, Fault::Stop(0))] {
        for ms in (200..10_000).step_by(700) {
            let mut sim = settled(ms, config(nodes));
            sim.fault(Fault::Stop(nodes - 1));
            wait(&mut sim, Duration::from_millis(ms));
            sim.fault(fault.clone());
            wait(&mut sim, T);
            assert_eq!(sim.owners(0), [1], "{fault:?} after {ms} ms{}", sim.state());
        }
    }
}

#[test]
fn a_node_that_has_shut_down_may_have_taken_over_while_the_lease_was_lost() {
    let config = Config {
        auto_failback: "off",
        ..config(3)
    };
    let mut sim = settled(1, config);
    sim.fault(Fault::Stop(1));
    wait(&mut sim, T);
    apply(&mut sim, [cut(0, 1), cut(1, 0), cut(0, 2), cut(2, 0), Fault::Start(1)]);
    wait(&mut sim, LONG);
    assert_eq!(sim.owners(0), [1], "{}", sim.state());
    for (from, to) in [(0, 2), (2, 0)] {
        sim.fault(Fault::Reconnect { net: None, from, to });
    }
    wait(&mut sim, LONG);
    assert_eq!(sim.owners(0), [1], "{}", sim.state());
}
