//! Many groups and many nodes. Traffic must grow linearly with their number, not quadratically.

use crate::model::plan::Config;
use crate::model::{Fault, Sim};
use crate::unheard::{has, loss, run, settled};
use ha_heartbeat_model::groups::Set;

fn with_addresses(seed: u64, nodes: usize, groups: usize) -> Sim {
    let line = |n| (0, &*vec![&*format!("10.1.{}.{}", n / 200, 1 + n % 200).leak()].leak());
    settled(
        seed,
        Config {
            groups: (0..groups).map(line).collect(),
            strict: true,
            early_timers: false,
            ..Config::slow(nodes)
        },
    )
}

/// The bytes sent while the groups move. No group may ever be on two nodes, and only a few may be down at a time.
fn moved(seed: u64, nodes: usize, groups: usize, lost: u8, by: Fault) -> usize {
    let mut sim = with_addresses(seed, nodes, groups);
    sim.record();
    sim.fault(loss(lost));
    sim.fault(by);
    for _ in 0..4000 {
        run(&mut sim, 5);
        let away = (0..groups).filter(|g| sim.owners(*g).is_empty()).count();
        assert!(away <= 16, "{away} addresses are away at once");
        if (0..groups).all(|g| sim.owners(g) == [1]) {
            break;
        }
    }
    let bytes = sim.recorded().iter().map(|(_, packet)| packet.len()).sum();
    sim.fault(loss(0));
    run(&mut sim, 20_000);
    sim.check_settled().unwrap_or_else(|why| panic!("{why}"));
    assert!(
        (0..groups).all(|g| sim.owners(g) == [1]),
        "{}",
        sim.report("all have moved")
    );
    bytes
}

#[test]
fn ten_times_the_groups_move_with_less_than_twelve_times_the_traffic() {
    for by in [Fault::Standby(0, Set::ALL), Fault::Stop(0)] {
        let [few, many] = [25, 250].map(|groups| moved(1, 2, groups, 0, by.clone()));
        assert!(many < few * 12, "{by:?}: {few} and {many} bytes");
    }
}

#[test]
fn a_change_that_is_lost_gives_no_group_two_owners() {
    for seed in 0..40 {
        moved(
            seed,
            2 + seed as usize % 2,
            if seed < 4 { 120 } else { 20 },
            20,
            Fault::Standby(0, Set::ALL),
        );
    }
}

#[test]
fn a_stop_does_not_wait_row_by_row_for_a_taker_that_does_nothing() {
    let mut sim = with_addresses(1, 2, 100);
    sim.fault(Fault::Freeze(1));
    sim.fault(Fault::Stop(0));
    run(&mut sim, 3000);
    assert!(sim.daemon(0).is_none(), "{}", sim.report("it still runs"));
}

/// The number of recorded packets that contain all these strings.
fn said(sim: &Sim, words: &[&str]) -> usize {
    let is_such = |packet: &[u8]| words.iter().all(|word| has(packet, word));
    sim.recorded().iter().filter(|(_, packet)| is_such(packet)).count()
}

#[test]
fn a_move_draws_no_answer_from_nodes_that_have_no_part_in_it() {
    for nodes in [3, 8] {
        let mut sim = with_addresses(1, nodes, 1);
        sim.record();
        // The node sends this message every two seconds.
        let told = |sim: &Sim| said(sim, &["t=resource", "src=n3"]);
        while told(&sim) == 0 {
            run(&mut sim, 10);
        }
        sim.fault(Fault::Standby(0, Set::ALL));
        run(&mut sim, 1900);
        assert_eq!((sim.owners(0), told(&sim)), (vec![1], 1), "{nodes} nodes");
    }
}

#[test]
fn a_death_among_16_nodes_causes_as_few_requests_as_one_among_3() {
    let [few, many] = [3, 16].map(|nodes| {
        let mut sim = with_addresses(1, nodes, 1);
        let inquiries = sim.inquiries();
        sim.record();
        sim.fault(Fault::PowerOff(0));
        while said(&sim, &["t=stonith"]) == 0 {
            run(&mut sim, 100);
        }
        let probes = said(&sim, &["hb_unheard"]);
        run(&mut sim, 1000);
        assert_eq!(sim.owners(0), [1]);
        let once = [said(&sim, &["t=stonith"]), sim.inquiries() - inquiries];
        assert_eq!((once, probes), ([1, 1], 0), "{nodes} nodes");
        said(&sim, &["hb_late"])
    });
    assert!(many <= few, "{few} and {many} heartbeat requests");
}

#[test]
fn packet_loss_kills_no_node_when_many_nodes_leave_their_requests_to_others() {
    const NODES: usize = 8;
    let config = Config {
        early_timers: false,
        ..Config::quick(NODES)
    };
    let mut sim = settled(1, config);
    sim.fault(loss(30));
    run(&mut sim, 60_000);
    assert_eq!((0..NODES).map(|n| sim.counter(n, "deaths")).sum::<u64>(), 0);
}
