//! With DRBD fencing and a witness, no acknowledged row is lost, and a single fault needs no administrator.

use crate::model::drbd::Drbd;
use crate::model::plan::{Config, Victim};
use crate::model::{Fault, Sim};
use crate::replication::{ONE_LINE, THREE_LINES, config, cut, drbd, expect_all_rows, force};
use crate::retries::expect;
use crate::unheard::{loss, run};
use ha_base::status::drbd::{Bar, Verdict};
use ha_heartbeat_model::groups::Set;
use ha_heartbeat_model::messaging::random::Random;

/// Longer than the fencing delay, a boot and a resynchronization together.
const RECOVERY: u64 = 200;

fn start(seed: u64, config: Config) -> Sim {
    let mut sim = Sim::started(seed, config);
    sim.enable_drbd_fencing();
    expect(&mut sim, 60, "db", &[0]);
    sim
}

/// DRBD replicates through the first of `nets` networks, which is the clients'.
fn site(nets: usize) -> Config {
    Config {
        nets,
        quorum: true,
        ..config(ONE_LINE, "off")
    }
}

fn set_path(sim: &mut Sim, from: usize, to: usize, is_cut: bool) {
    let net = None;
    if is_cut {
        sim.fault(Fault::Cut { net, from, to });
    } else {
        sim.fault(Fault::Reconnect { net, from, to });
    }
}

fn set_partition(sim: &mut Sim, is_cut: bool) {
    set_path(sim, 0, 1, is_cut);
    set_path(sim, 1, 0, is_cut);
}

fn set_witness_path(sim: &mut Sim, node: usize, requests: bool, is_cut: bool) {
    sim.fault(Fault::WitnessCut { node, requests, is_cut });
}

fn set_isolation(sim: &mut Sim, node: usize, is_cut: bool) {
    set_partition(sim, is_cut);
    set_witness_path(sim, node, true, is_cut);
    set_witness_path(sim, node, false, is_cut);
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Trouble {
    Off(usize),
    BothOff,
    Stopped(usize),
    Frozen(usize),
    Isolated(usize),
    /// The node can send, but not receive.
    Deaf(usize),
    Unplugged(usize),
    Partition,
    Replication,
    WitnessOff,
    CoreKilled(usize),
    Moved(usize),
}

impl Trouble {
    fn all(node: usize) -> [Self; 12] {
        use Trouble::*;
        [
            Off(node),
            BothOff,
            Stopped(node),
            Frozen(node),
            Isolated(node),
            Deaf(node),
            Unplugged(node),
            Partition,
            Replication,
            WitnessOff,
            CoreKilled(node),
            Moved(node),
        ]
    }

    fn set(self, sim: &mut Sim, is_on: bool) {
        let either = |on, off| if is_on { on } else { off };
        match self {
            Self::Off(node) => sim.fault(either(Fault::PowerOff(node), Fault::Start(node))),
            Self::BothOff => (0..2).for_each(|node| Self::Off(node).set(sim, is_on)),
            Self::Stopped(node) => sim.fault(either(Fault::Stop(node), Fault::Start(node))),
            Self::Frozen(node) => sim.fault(either(Fault::Freeze(node), Fault::Thaw(node))),
            Self::Isolated(node) => set_isolation(sim, node, is_on),
            Self::Deaf(node) => {
                set_path(sim, 1 - node, node, is_on);
                set_witness_path(sim, node, false, is_on);
            }
            Self::Unplugged(node) => sim.fault(either(Fault::Unplug(node), Fault::Plug(node))),
            Self::Partition => set_partition(sim, is_on),
            Self::Replication => drbd(sim).is_cut = is_on,
            Self::WitnessOff => sim.fault(either(Fault::WitnessOff, Fault::WitnessOn)),
            Self::CoreKilled(node) if is_on => sim.fault(Fault::Kill {
                node,
                victim: Victim::Core,
                steps: 0,
            }),
            Self::Moved(node) if is_on => sim.fault(Fault::Standby(node, Set::ALL)),
            Self::CoreKilled(_) | Self::Moved(_) => {}
        }
    }

    /// The nodes that may serve during the fault, if n1 did before it.
    fn servers(self) -> Vec<usize> {
        match self {
            Self::BothOff => vec![],
            // The watchdog ends this fault.
            Self::Frozen(0) => vec![0, 1],
            Self::Partition | Self::Replication | Self::WitnessOff | Self::CoreKilled(_) => vec![0],
            Self::Off(node)
            | Self::Stopped(node)
            | Self::Frozen(node)
            | Self::Isolated(node)
            | Self::Deaf(node)
            | Self::Unplugged(node)
            | Self::Moved(node) => vec![1 - node],
        }
    }
}

#[track_caller]
fn expect_writes(sim: &mut Sim, seconds: u64, node: usize) {
    expect_all_rows(sim, seconds, &[node]);
    assert!(!drbd(sim).is_frozen(node), "{}", sim.report("its writes are suspended"));
}

#[track_caller]
fn expect_recovery(sim: &mut Sim) {
    run(sim, RECOVERY * 1000);
    let owners = sim.serving("db");
    let is_whole = owners.len() == 1 && drbd(sim).is_in_sync() && drbd(sim).losses == 0;
    assert!(is_whole, "{}", sim.report("it has not recovered with all rows"));
}

#[track_caller]
fn expect_bar(sim: &mut Sim, bar: Bar) {
    expect_all_rows(sim, 600, &[]);
    let obstacle = sim.status(1).groups.remove(0).obstacle;
    assert_eq!(obstacle, Some(bar.explain("r0", "this node")));
}

#[test]
fn the_service_and_the_mirror_recover_from_each_single_fault() {
    for nets in [1, 2] {
        for (seed, trouble) in Trouble::all(0).into_iter().chain(Trouble::all(1)).enumerate() {
            println!("{trouble:?} with {nets} networks");
            let mut sim = start(seed as u64, site(nets));
            trouble.set(&mut sim, true);
            run(&mut sim, 100_000);
            let servers = trouble.servers();
            let server = servers.iter().find(|node| sim.serving("db") == [**node]);
            if let Some(node) = server.or(servers.first()) {
                expect_writes(&mut sim, 0, *node);
            }
            trouble.set(&mut sim, false);
            expect_recovery(&mut sim);
        }
    }
}

#[test]
fn writes_continue_soon_after_the_standby_is_lost() {
    // DRBD notices after 6 s, and deadtime is 10 s.
    for (trouble, seconds) in [
        (Trouble::Replication, 9),
        (Trouble::Off(1), 24),
        (Trouble::Partition, 24),
    ] {
        let mut sim = start(1, site(1));
        trouble.set(&mut sim, true);
        run(&mut sim, 5_000);
        assert!(drbd(&mut sim).is_frozen(0));
        expect_writes(&mut sim, seconds - 5, 0);
        assert_eq!(sim.stops(), 0);
    }
}

const MISSED_WRITES: [(Trouble, Bar); 4] = [
    (Trouble::Replication, Bar::PeerAlone),
    (Trouble::Partition, Bar::Unwatched),
    (Trouble::Isolated(1), Bar::Unwatched),
    (Trouble::Off(1), Bar::Unverified),
];

/// The owner dies as soon as it has written alone, and then the standby's fault ends.
fn lose_standby_and_owner(sim: &mut Sim, trouble: Trouble) {
    trouble.set(sim, true);
    run(sim, 7_000);
    while drbd(sim).is_frozen(0) {
        run(sim, 100);
    }
    sim.fault(Fault::PowerOff(0));
    trouble.set(sim, false);
}

#[test]
fn a_standby_that_has_missed_writes_waits_for_the_owner() {
    for (trouble, bar) in MISSED_WRITES {
        let mut sim = start(2, site(1));
        lose_standby_and_owner(&mut sim, trouble);
        expect_bar(&mut sim, bar);
        force(&mut sim, 1);
        sim.fault(Fault::WitnessOff);
        sim.fault(Fault::WitnessOn);
        sim.fault(Fault::Override { by: 1, node: 0 });
        expect_bar(&mut sim, bar);
        sim.fault(Fault::Return(0));
        sim.fault(Fault::Start(0));
        expect_recovery(&mut sim);
    }
}

/// The handler must refuse by itself, because the crm and the administrator do not pass the gate.
#[test]
fn the_handler_refuses_a_manual_promotion_of_such_a_standby() {
    for (trouble, _) in &MISSED_WRITES[..3] {
        for is_owner_dead in [false, true] {
            let mut sim = start(2, site(1));
            trouble.set(&mut sim, true);
            for step in 0..1000 {
                run(&mut sim, 200);
                if is_owner_dead && step > 50 && !drbd(&mut sim).is_frozen(0) {
                    sim.fault(Fault::PowerOff(0));
                }
                assert_ne!(sim.run_handler(1, "secondary"), Some(Verdict::Granted), "{trouble:?}");
            }
        }
    }
}

#[test]
fn the_same_faults_lose_rows_without_fencing() {
    for (trouble, _) in MISSED_WRITES {
        let mut sim = Sim::started(2, site(1));
        sim.drbd = Some(Drbd::default());
        expect(&mut sim, 60, "db", &[0]);
        lose_standby_and_owner(&mut sim, trouble);
        run(&mut sim, 300_000);
        // A restarted node remembers nothing, and the others forget a dead node's lead.
        assert_eq!(drbd(&mut sim).losses, 1, "{trouble:?}");
    }
}

#[test]
fn an_accepted_loss_starts_the_service_and_it_never_returns_to_the_abandoned_data() {
    for (trouble, bar) in MISSED_WRITES {
        let mut sim = start(3, site(1));
        lose_standby_and_owner(&mut sim, trouble);
        expect_bar(&mut sim, bar);
        drbd(&mut sim).continue_alone(1);
        expect(&mut sim, 10, "db", &[1]);
        sim.fault(Fault::Start(0));
        expect(&mut sim, RECOVERY, "db", &[1]);
        assert!(drbd(&mut sim).is_split());
        sim.fault(Fault::PowerOff(1));
        expect(&mut sim, RECOVERY, "db", &[]);
        sim.fault(Fault::Start(1));
        expect(&mut sim, RECOVERY, "db", &[1]);
    }
}

#[test]
fn a_loss_can_be_accepted_while_the_owner_is_stopped() {
    let mut sim = start(3, site(1));
    cut(&mut sim, 20);
    sim.fault(Fault::Stop(0));
    expect_bar(&mut sim, Bar::PeerAlone);
    drbd(&mut sim).continue_alone(1);
    expect(&mut sim, 10, "db", &[1]);
}

#[test]
fn an_owner_that_was_alone_restarts_without_its_peer() {
    for trouble in [Trouble::Off(1), Trouble::Partition] {
        let mut sim = start(4, site(1));
        trouble.set(&mut sim, true);
        run(&mut sim, 60_000);
        sim.fault(Fault::PowerOff(0));
        run(&mut sim, 120_000);
        sim.fault(Fault::Start(0));
        expect_writes(&mut sim, 100, 0);
    }
}

#[test]
fn an_owner_that_is_back_early_without_its_disk_is_replaced_unless_it_was_alone() {
    for (seconds_alone, owners) in [(0, &[1][..]), (24, &[])] {
        for seconds_off in [1, 15, 28] {
            let mut sim = start(4, site(1));
            set_partition(&mut sim, true);
            run(&mut sim, seconds_alone * 1000);
            sim.fault(Fault::PowerOff(0));
            run(&mut sim, seconds_off * 1000);
            set_partition(&mut sim, false);
            drbd(&mut sim).sides[0].is_broken = true;
            sim.fault(Fault::Start(0));
            expect_all_rows(&mut sim, 100, owners);
            let own = sim.status(1).nodes.remove(1).drbd.remove(0);
            assert_eq!(own.barred.is_some(), owners.is_empty());
        }
    }
}

#[test]
fn an_owner_that_can_only_send_is_replaced_whenever_that_begins() {
    for phase in 0..20 {
        let mut sim = start(phase, site(1));
        run(&mut sim, phase * 270);
        Trouble::Deaf(0).set(&mut sim, true);
        expect_writes(&mut sim, 100, 1);
    }
}

#[test]
fn an_owner_that_loses_the_clients_network_but_not_its_carrier_is_replaced() {
    let mut sim = start(1, site(2));
    for from in 0..2 {
        let (net, to) = (Some(0), 1 - from);
        sim.fault(Fault::Cut { net, from, to });
    }
    set_witness_path(&mut sim, 0, true, true);
    expect_writes(&mut sim, 100, 1);
}

/// n2 is primary while it is being resynchronized, and heartbeat has been stopped on n1.
fn serve_on_the_sync_target() -> Sim {
    let mut sim = start(4, site(1));
    Trouble::Moved(0).set(&mut sim, true);
    expect_writes(&mut sim, 30, 1);
    let now = sim.now();
    drbd(&mut sim).invalidate(now, 1);
    run(&mut sim, 10_000);
    sim.fault(Fault::Stop(0));
    run(&mut sim, 10_000);
    sim
}

#[test]
fn a_stopped_sync_source_does_not_keep_the_primary_frozen_once_the_connection_has_lasted() {
    let mut sim = serve_on_the_sync_target();
    run(&mut sim, 55_000);
    sim.fault(Fault::PowerOff(0));
    expect_writes(&mut sim, 10, 1);
}

#[test]
fn a_sync_source_can_be_switched_off_as_soon_as_it_has_shut_down() {
    let mut sim = start(4, site(1));
    cut(&mut sim, 20);
    drbd(&mut sim).is_cut = false;
    run(&mut sim, 35_000);
    sim.fault(Fault::Stop(0));
    expect_writes(&mut sim, 20, 1);
    sim.fault(Fault::PowerOff(0));
    expect_writes(&mut sim, 15, 1);
}

#[test]
fn a_sync_source_that_has_missed_the_end_is_not_left_behind() {
    for is_restarted in [false, true] {
        let mut sim = serve_on_the_sync_target();
        drbd(&mut sim).cut_at_the_end_of_a_resynchronization();
        Trouble::CoreKilled(1).set(&mut sim, is_restarted);
        run(&mut sim, 100_000);
        assert!(drbd(&mut sim).is_frozen(1), "{}", sim.report("n2 is writing alone"));
        drbd(&mut sim).is_cut = false;
        sim.fault(Fault::Start(0));
        expect_recovery(&mut sim);
    }
}

#[test]
fn a_forced_move_does_not_go_to_an_older_disk() {
    for (seconds, stops) in [(0, 1), (20, 0)] {
        for node in 0..2 {
            let mut sim = start(5, site(1));
            cut(&mut sim, seconds);
            force(&mut sim, node);
            expect_writes(&mut sim, 30, 0);
            assert_eq!(sim.stops_of("db"), stops);
        }
    }
}

#[test]
fn a_standby_in_maintenance_can_take_over_much_later() {
    let mut sim = start(6, site(1));
    sim.fault(Fault::EnterStandby { by: 1, node: 1 });
    run(&mut sim, 5_000);
    sim.fault(Fault::PowerOff(0));
    expect_all_rows(&mut sim, 3_600, &[]);
    sim.fault(Fault::LeaveStandby { by: 1, node: 1 });
    expect_writes(&mut sim, 10, 1);
}

#[test]
fn a_third_node_serves_as_the_witness() {
    let three = || Config { nodes: 3, ..site(1) };
    let begin = || {
        let mut sim = start(7, three());
        sim.fault(Fault::EnterStandby { by: 2, node: 2 });
        run(&mut sim, 5_000);
        sim
    };
    let mut sim = begin();
    sim.fault(Fault::PowerOff(0));
    expect_writes(&mut sim, 100, 1);

    let mut sim = begin();
    lose_standby_and_owner(&mut sim, Trouble::Off(1));
    expect_bar(&mut sim, Bar::Unverified);
}

#[test]
fn without_a_witness_the_handler_works_like_dopd_and_the_status_warns() {
    for (cut_before, owners) in [(0, &[1][..]), (20, &[])] {
        let mut sim = start(8, config(ONE_LINE, "off"));
        let problems = sim.status(0).problems;
        assert!(
            problems.iter().any(|p| p.text.contains("r0 is incomplete")),
            "{problems:?}"
        );
        cut(&mut sim, cut_before);
        sim.fault(Fault::PowerOff(0));
        expect_all_rows(&mut sim, 100, owners);
    }
}

/// Faults overlap in any order. Each round ends when all have been repaired, and nothing else is done.
fn overlapping_faults(seed: u64) {
    let mut random = Random::new(seed);
    let lines = [ONE_LINE, THREE_LINES][random.below(2) as usize];
    let mode = ["on", "off"][random.below(2) as usize];
    let drift = (0..3).map(|_| random.below(11) as i64 - 5).collect();
    let mut sim = start(
        seed,
        Config {
            nets: 1 + random.below(2) as usize,
            quorum: true,
            drift,
            ..config(lines, mode)
        },
    );
    sim.fault(loss(random.below(2) as u8 * 5));
    for _ in 0..4 {
        let mut troubles: Vec<Trouble> = Vec::new();
        for _ in 0..6 {
            if !troubles.is_empty() && random.below(3) == 0 {
                let trouble = troubles.remove(random.below(troubles.len() as u64) as usize);
                trouble.set(&mut sim, false);
            } else {
                let trouble = Trouble::all(random.below(2) as usize)[random.below(12) as usize];
                trouble.set(&mut sim, true);
                troubles.push(trouble);
            }
            let longest = [3_000, 30_000, 90_000][random.below(3) as usize];
            run(&mut sim, random.below(longest));
            assert!(drbd(&mut sim).losses == 0, "{}", sim.report("rows were lost"));
        }
        run(&mut sim, 60_000);
        troubles.iter().for_each(|trouble| trouble.set(&mut sim, false));
        run(&mut sim, 60_000);
        (0..2).for_each(|node| sim.fault(Fault::Start(node)));
        expect_recovery(&mut sim);
    }
}

#[test]
fn overlapping_faults_lose_no_rows() {
    (0..8).for_each(overlapping_faults);
}

#[test]
#[ignore = "long: more seeds"]
fn many_overlapping_faults_lose_no_rows() {
    (8..1000).for_each(overlapping_faults);
}
