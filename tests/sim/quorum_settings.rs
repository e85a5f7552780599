//! Changes of the quorum settings and of the voters. No resource may ever run twice.

use crate::model::plan::QuorumEdit::{self, *};
use crate::model::{Config, Fault, Sim};
use crate::quorum::{D, E, LONG, T, apply, config, cut, isolate, settled, wait};
use ha_base::time::Duration;

const EDITS: [QuorumEdit; 5] = [HalfDeadtime, SlowTimers, LongStop, OtherKey, Off];

fn reload(node: usize, edit: QuorumEdit) -> Fault {
    let reloads = true;
    Fault::Settings { node, edit, reloads }
}

fn without_failback(nodes: usize) -> Config {
    Config {
        auto_failback: "off",
        ..config(nodes)
    }
}

/// Whether these nodes obey their ha.cf, and have no change in progress.
fn is_complete(sim: &Sim, mut nodes: impl Iterator<Item = usize>) -> bool {
    let status = |node| sim.status(node).quorum;
    nodes.all(|node| status(node).is_none_or(|q| q.enforced && !q.outdated && q.peers.iter().all(|p| p.self_fences)))
}

#[test]
fn a_change_on_one_node_at_a_time_interrupts_nothing() {
    for (nodes, edit, loss) in [(2, 0), (2, 20), (3, 0), (5, 10)]
        .into_iter()
        .flat_map(|(n, loss)| EDITS.map(|e| (n, e, loss)))
    {
        let mut sim = settled(1, without_failback(nodes));
        let stops = sim.stops();
        let (repeats, delay, jitter) = (0, Duration::from_millis(1), Duration::ZERO);
        sim.fault(Fault::Weather {
            loss,
            repeats,
            delay,
            jitter,
        });
        let forward = (0..nodes).map(|node| (node, edit));
        for (node, edit) in forward.chain((0..nodes).rev().map(|node| (node, Original))) {
            sim.fault(reload(node, edit));
            wait(&mut sim, LONG);
            let is_last = node == if edit == Original { 0 } else { nodes - 1 };
            assert!(
                !is_last || is_complete(&sim, 0..nodes),
                "{nodes} {edit:?}{}",
                sim.state()
            );
        }
        assert_eq!(
            (sim.owners(0), sim.stops(), sim.resets()),
            (vec![0], stops, 0),
            "{nodes} {edit:?}{}",
            sim.state()
        );
    }
}

#[test]
fn the_previous_settings_protect_the_cluster_until_all_nodes_have_the_new_ones() {
    for (edit, edited, reloads) in EDITS
        .into_iter()
        .flat_map(|e| [(e, 0, true), (e, 1, true), (e, 1, false)])
    {
        let mut sim = settled(1, config(2));
        sim.fault(Fault::Settings {
            node: edited,
            edit,
            reloads,
        });
        wait(&mut sim, T);
        apply(&mut sim, [cut(0, 1), cut(1, 0), Fault::PowerOff(1), Fault::Start(1)]);
        wait(&mut sim, LONG);
        assert_eq!(sim.owners(0), [0], "{edit:?} on {edited}{}", sim.state());
        apply(&mut sim, isolate(0));
        wait(&mut sim, E + T * 3);
        assert_eq!(sim.owners(0), [1], "{edit:?} on {edited}{}", sim.state());
    }
}

#[test]
fn a_cut_or_a_crash_at_any_step_of_a_change_leaves_one_owner() {
    let dies = |node| Fault::DaemonDies {
        node,
        back_after: Duration::from_millis(1),
    };
    let faults = [
        vec![],
        vec![dies(0)],
        vec![dies(1)],
        vec![Fault::PowerOff(1), Fault::Start(1)],
    ];
    for (edit, ms) in EDITS[..4].iter().flat_map(|edit| (0..8).map(move |ms| (*edit, ms))) {
        for (faults, last) in faults.iter().flat_map(|faults| [(faults, 0), (faults, 1)]) {
            let mut sim = settled(ms, config(2));
            sim.fault(reload(1 - last, edit));
            wait(&mut sim, T);
            sim.fault(reload(last, edit));
            wait(&mut sim, Duration::from_millis(ms));
            apply(&mut sim, [cut(0, 1), cut(1, 0)].into_iter().chain(faults.clone()));
            wait(&mut sim, LONG);
            sim.heal();
            wait(&mut sim, LONG);
            assert!(
                sim.owners(0).len() == 1 && is_complete(&sim, 0..2),
                "{edit:?} {ms} ms {faults:?}{}",
                sim.state()
            );
        }
    }
}

#[test]
fn a_node_that_was_reloaded_and_then_powered_off_does_not_end_the_protection() {
    let mut sim = settled(1, config(3));
    sim.fault(reload(2, SlowTimers));
    wait(&mut sim, T);
    sim.fault(Fault::PowerOff(2));
    wait(&mut sim, LONG);
    apply(&mut sim, [cut(0, 1), cut(1, 0)]);
    wait(&mut sim, LONG);
    assert_eq!(sim.owners(0), [0; 0], "{}", sim.state());
}

#[test]
fn a_majority_changes_the_settings_and_outvotes_a_node_that_returns_with_the_old_ones() {
    let mut sim = settled(1, without_failback(3));
    apply(&mut sim, [Fault::PowerOff(2), reload(0, LongStop), reload(1, LongStop)]);
    wait(&mut sim, E);
    assert!(is_complete(&sim, 0..2), "{}", sim.state());
    sim.fault(Fault::Start(2));
    wait(&mut sim, LONG);
    sim.fault(Fault::Standby(0, ha_heartbeat_model::groups::Set::ALL));
    wait(&mut sim, T);
    assert_eq!(sim.owners(0), [1], "{}", sim.state());
    sim.fault(reload(2, LongStop));
    wait(&mut sim, T);
    assert!(is_complete(&sim, 0..3), "{}", sim.state());
}

#[test]
fn a_dead_node_is_removed_and_another_is_replaced() {
    let mut sim = settled(1, without_failback(3));
    let stops = sim.stops();
    apply(
        &mut sim,
        [
            Fault::PowerOff(2),
            reload(0, WithoutLastNode),
            reload(1, WithoutLastNode),
        ],
    );
    wait(&mut sim, E);
    assert!(is_complete(&sim, 0..2), "{}", sim.state());
    // n3 is a new machine that replaces n2. It must wait for the confirmation.
    let new = LastNodeAsReplacement;
    apply(
        &mut sim,
        [
            Fault::PowerOff(1),
            Fault::StateLost(2),
            reload(0, new),
            reload(2, new),
            Fault::Start(2),
        ],
    );
    wait(&mut sim, LONG);
    assert!(!is_complete(&sim, 0..1), "{}", sim.state());
    sim.fault(Fault::Confirm { by: 0, node: 1 });
    wait(&mut sim, D * 2);
    assert!(is_complete(&sim, [0, 2].into_iter()), "{}", sim.state());
    assert_eq!((sim.owners(0), sim.stops()), (vec![0], stops), "{}", sim.state());
    sim.fault(Fault::PowerOff(0));
    wait(&mut sim, E);
    assert_eq!(sim.owners(0), [2], "{}", sim.state());
}

#[test]
fn a_replacement_that_hears_only_the_witness_starts_nothing() {
    // The owner is n2, which comes second in its own list, as n3 does in the list of n1 and n3.
    let mut sim = settled(1, without_failback(3));
    apply(
        &mut sim,
        [
            Fault::PowerOff(2),
            reload(0, WithoutLastNode),
            reload(1, WithoutLastNode),
        ],
    );
    wait(&mut sim, E);
    sim.fault(Fault::PowerOff(0));
    wait(&mut sim, E * 2);
    apply(
        &mut sim,
        [Fault::StateLost(2), reload(2, LastNodeAsReplacement), Fault::Start(2)],
    );
    wait(&mut sim, LONG);
    assert_eq!(sim.owners(0), [1], "{}", sim.state());
    assert!(sim.status(2).quorum.and_then(|q| q.witness).is_some_and(|w| w.refuses));
}

#[test]
fn a_disk_that_cannot_store_a_change_leaves_the_resources_running() {
    for nodes in [2, 3] {
        let mut sim = settled(1, config(nodes));
        let stops = sim.stops();
        sim.fault(Fault::DiskFails(1));
        apply(&mut sim, (0..nodes).map(|node| reload(node, LongStop)));
        wait(&mut sim, LONG);
        assert!(!is_complete(&sim, 0..1));
        sim.fault(Fault::DiskRecovers(1));
        wait(&mut sim, T * 2);
        assert!(is_complete(&sim, 0..nodes) && sim.stops() == stops, "{}", sim.state());
    }
}
