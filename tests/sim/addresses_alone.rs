//! The quorum protocol in a cluster whose resources are all leased addresses.

use crate::model::plan::ALL_KILLED;
use crate::model::{Config, Fault, Sim};
use crate::quorum::{LONG, apply, config, cut, isolate, settled, wait};
use ha_base::time::Duration;

const TAKEOVER: Duration = Duration::from_millis(6500);
/// The variant of haresources that has the service `extra`.
const WITH_SERVICE: usize = 2;

fn cluster(seed: u64, nodes: usize) -> Sim {
    let config = Config {
        keepalive: Duration::from_millis(500),
        deadtime: Duration::from_secs(5),
        initdead: Duration::from_secs(10),
        groups: vec![(0, &["10.0.0.1"]), (0, &["10.0.0.2"])],
        script: (Duration::from_millis(1), Duration::from_millis(5)),
        has_leases: true,
        ..config(nodes)
    };
    settled(seed, config)
}

fn fencing_delay(sim: &Sim) -> u64 {
    sim.status(0).quorum.unwrap().fencing_delay_ms
}

#[test]
fn a_takeover_waits_only_for_the_lease_and_needs_no_reset() {
    let killed = Fault::DaemonDies {
        node: 0,
        back_after: ALL_KILLED,
    };
    #[rustfmt::skip]
    let table = [
        (2, vec![Fault::PowerOff(0)],     TAKEOVER),
        (2, vec![Fault::Freeze(0)],       TAKEOVER),
        (2, vec![killed],                 TAKEOVER),
        (2, isolate(0),                   TAKEOVER),
        (2, vec![Fault::MasterStalls(0)], TAKEOVER * 3),
        (3, vec![Fault::Freeze(0)],       TAKEOVER + Duration::from_secs(1)),
        (5, vec![Fault::Freeze(0)],       TAKEOVER * 2),
    ];
    for (nodes, faults, within) in table {
        for seed in 0..10 {
            let mut sim = cluster(seed, nodes);
            wait(&mut sim, Duration::from_millis(seed * 130));
            apply(&mut sim, faults.clone());
            wait(&mut sim, within);
            assert_eq!(sim.owners(0), [1], "{faults:?}{}", sim.state());
            wait(&mut sim, LONG);
            assert_eq!(sim.resets(), 0, "{faults:?}");
        }
    }
}

/// The witness reports the owner as expired, and then votes for it, just before the peer's last vote ends.
#[test]
fn an_old_statement_of_the_witness_allows_no_takeover() {
    let witness = |node, is_cut| Fault::WitnessCut {
        node,
        requests: true,
        is_cut,
    };
    for ms in (1000..5000).step_by(200) {
        let mut sim = cluster(ms, 2);
        sim.fault(witness(0, true));
        wait(&mut sim, LONG);
        apply(&mut sim, [cut(0, 1), cut(1, 0)]);
        wait(&mut sim, Duration::from_millis(ms));
        apply(&mut sim, [witness(1, true), witness(0, false)]);
        wait(&mut sim, LONG);
        assert_eq!(sim.owners(0), [0], "{}", sim.state());
    }
}

#[test]
fn adding_and_removing_a_service_changes_the_settings_and_interrupts_no_address() {
    for nodes in [2, 3] {
        let mut sim = cluster(1, nodes);
        let stops = sim.stops();
        for (variant, delay, owners) in [(WITH_SERVICE, 18_000, vec![0]), (0, 6000, vec![])] {
            sim.fault(Fault::Reload(variant));
            wait(&mut sim, TAKEOVER);
            assert_eq!(
                (fencing_delay(&sim), sim.running_on("extra")),
                (delay, owners),
                "{}",
                sim.state()
            );
        }
        assert_eq!(sim.stops(), stops + 1);
    }
}

#[test]
fn a_service_is_added_without_the_peer_once_that_is_known_to_be_off() {
    for has_crashed in [false, true] {
        let mut sim = cluster(1, 2);
        sim.fault(if has_crashed {
            Fault::PowerOff(1)
        } else {
            Fault::Stop(1)
        });
        wait(&mut sim, TAKEOVER);
        sim.fault(Fault::ReloadOne(0, WITH_SERVICE));
        wait(&mut sim, TAKEOVER);
        if has_crashed {
            assert_eq!((sim.owners(0), sim.running_on("extra")), (vec![0], vec![]));
            sim.fault(Fault::Confirm { by: 0, node: 1 });
            wait(&mut sim, TAKEOVER);
        }
        assert_eq!(sim.running_on("extra"), [0], "{}", sim.state());
        let stops = sim.stops();
        apply(&mut sim, [Fault::Edit(1, WITH_SERVICE), Fault::Start(1)]);
        wait(&mut sim, LONG);
        assert_eq!((fencing_delay(&sim), sim.stops()), (18_000, stops));
        sim.fault(Fault::PowerOff(0));
        wait(&mut sim, LONG);
        assert_eq!(sim.running_on("extra"), [1], "{}", sim.state());
    }
}

#[test]
fn a_new_core_does_not_restore_addresses_that_were_lost_while_the_master_hung() {
    for step in 0..12 {
        let mut sim = cluster(1, 2);
        sim.fault(Fault::MasterStalls(0));
        wait(&mut sim, LONG + Duration::from_millis(500) * step);
        apply(&mut sim, [cut(0, 1), cut(1, 0)]);
        sim.fault(Fault::DaemonDies {
            node: 0,
            back_after: Duration::from_millis(5),
        });
        wait(&mut sim, LONG);
        assert_eq!(sim.owners(0), [1], "{}", sim.state());
    }
}

#[test]
fn a_node_whose_master_is_still_hung_gets_no_other_address() {
    let mut sim = cluster(1, 2);
    sim.fault(Fault::Move {
        node: 0,
        group: 1,
        takes: false,
    });
    wait(&mut sim, TAKEOVER);
    sim.fault(Fault::MasterStalls(1));
    wait(&mut sim, LONG);
    sim.fault(Fault::Move {
        node: 0,
        group: 0,
        takes: false,
    });
    wait(&mut sim, TAKEOVER / 4);
    assert_eq!([sim.owners(0), sim.owners(1)], [[0], [0]], "{}", sim.state());
}
