//! A node loses the clients' network, but keeps its carrier and a second link.

use crate::model::{Config, Fault, Sim};
use crate::quorum::{LONG, T, apply, config, settled, wait};

fn lose_network(sim: &mut Sim, node: usize, nodes: usize) {
    for other in (0..nodes).filter(|other| *other != node) {
        for (from, to) in [(node, other), (other, node)] {
            sim.fault(Fault::Cut { net: Some(0), from, to });
        }
    }
    sim.fault(Fault::WitnessCut {
        node,
        requests: true,
        is_cut: true,
    });
}

#[test]
fn the_owner_hands_over_only_if_a_third_host_shows_that_the_fault_is_its_own() {
    #[rustfmt::skip]
    let table = [
        // nodes, quorum, earlier fault,  affected nodes, moves
        (2, true,  None,                     vec![0],    true),
        (3, true,  None,                     vec![0],    true),
        (3, false, None,                     vec![0],    true),
        (2, true,  None,                     vec![1],    false),
        (3, true,  None,                     vec![1],    false),
        (2, true,  None,                     vec![0, 1], false),
        (3, true,  None,                     vec![1, 2], false),
        (2, false, None,                     vec![0],    false),
        (2, true,  Some(Fault::WitnessOff),  vec![1],    false),
        (3, true,  Some(Fault::PowerOff(2)), vec![1],    false),
    ];
    for (row, (nodes, quorum, earlier, affected, moves)) in table.into_iter().enumerate() {
        let mut sim = settled(
            1,
            Config {
                nets: 2,
                quorum,
                ..config(nodes)
            },
        );
        let stops = sim.stops_of("db") + u64::from(moves);
        apply(&mut sim, earlier);
        for node in affected {
            lose_network(&mut sim, node, nodes);
        }
        for time in [T * 5 / 2, LONG] {
            wait(&mut sim, time);
            assert_eq!(sim.owners(0), [usize::from(moves)], "row {row}{}", sim.state());
        }
        assert_eq!((sim.stops_of("db"), sim.resets()), (stops, 0), "row {row}");
        sim.heal();
        wait(&mut sim, LONG);
        assert_eq!(sim.owners(0), [0], "row {row}{}", sim.state());
    }
}
