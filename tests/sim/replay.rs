//! Replay attacks. Several minutes of traffic are recorded and then replayed: to the same daemons, after a restart of
//! either node or both, during a start, and while a node is dead. Each scenario runs with and without the replay. The
//! two clusters may differ only in their counters of dropped packets.

use crate::model::plan::Config;
use crate::model::{Fault, Sim};
use ha_base::ids::{ClientId, MediumId};
use ha_base::msg::request::{self, Identity, field};
use ha_base::msg::{Message, fields};
use ha_base::time::Duration;
use ha_heartbeat_model::Event;
use ha_heartbeat_model::groups::Set;
use std::sync::Arc;

/// A keepalive of 100 ms, two networks, a ping node, and scripts with a fixed duration.
fn config() -> Config {
    let script = Duration::from_millis(20);
    Config {
        nets: 2,
        ping: true,
        script: (script, script),
        ..Config::quick(2)
    }
}

fn run(sim: &mut Sim, seconds: u64) {
    sim.run_for(Duration::from_secs(seconds))
        .unwrap_or_else(|why| panic!("{why}"));
}

/// A client signs on and sends a message to the other nodes.
fn client_says(sim: &mut Sim, node: usize) {
    let who = Identity { uid: 0, gid: 0 };
    let tell = |sim: &mut Sim, message: Message| {
        let client = ClientId(1);
        sim.event(node, Event::Request { client, who, message });
    };
    tell(
        sim,
        request::of(request::SIGNON)
            .with(fields::FROM_ID, "replayer")
            .with(field::PID, "77"),
    );
    for n in 0..20 {
        let text = Message::new("of_a_client").with(fields::INFO, n.to_string());
        tell(sim, text.with(fields::FROM_ID, "replayer"));
        run(sim, 1);
    }
    let why = "EOF";
    sim.event(
        node,
        Event::ClientGone {
            client: ClientId(1),
            why,
        },
    );
}

/// Records several minutes that include every kind of message. At the end, each group is on its preferred node.
fn record_traffic(sim: &mut Sim) {
    sim.record();
    run(sim, 20);
    sim.fault(Fault::Standby(0, Set::ALL));
    run(sim, 15);
    sim.fault(Fault::Takeover(0, Set::ALL));
    run(sim, 15);
    client_says(sim, 0);
    client_says(sim, 1);
    // n2 shuts down cleanly, returns, dies and returns again. The daemon of n1 is killed and replaced.
    for fault in [
        Fault::Stop(1),
        Fault::Start(1),
        Fault::PowerOff(1),
        Fault::Start(1),
        Fault::DaemonDies {
            node: 0,
            back_after: Duration::from_millis(50),
        },
        Fault::Standby(1, Set::ALL),
        Fault::Takeover(1, Set::LOCAL),
    ] {
        sim.fault(fault);
        run(sim, 15);
    }
    sim.check_settled().unwrap_or_else(|why| panic!("{why}"));
}

fn start() -> Sim {
    let mut sim = Sim::started(11, config());
    run(&mut sim, 5);
    record_traffic(&mut sim);
    sim
}

/// The number of packets that `node` has dropped.
fn dropped(sim: &Sim, node: usize) -> u64 {
    let causes = [
        "bad_packets_replayed",
        "stale_packets",
        "duplicates",
        "bad_packets_strange_echo",
    ];
    causes.iter().map(|cause| sim.counter(node, cause)).sum()
}

/// Replays everything to every live node on every network, and compares both clusters during and after the replay.
fn replay_changes_nothing(what: &str, prepare: impl Fn(&mut Sim)) {
    let (mut quiet, mut attacked) = (start(), start());
    prepare(&mut quiet);
    prepare(&mut attacked);
    assert_eq!(quiet.state(), attacked.state(), "{what}: both runs are identical");
    let tape: Vec<(MediumId, Arc<[u8]>)> = attacked.recorded().to_vec();
    assert!(tape.len() > 9000, "{what}: {} packets", tape.len());
    let before: Vec<u64> = (0..2).map(|node| dropped(&attacked, node)).collect();
    let starts = attacked.starts();
    let alive: Vec<usize> = (0..2).filter(|n| attacked.daemon(*n).is_some()).collect();
    // Half an hour in ten seconds.
    for piece in tape.chunks(tape.len() / 100 + 1) {
        for (medium, bytes) in piece {
            for node in &alive {
                attacked.inject(*node, *medium, bytes.clone());
            }
        }
        for sim in [&mut quiet, &mut attacked] {
            sim.run_for(Duration::from_millis(100))
                .unwrap_or_else(|why| panic!("{what}: {why}"));
        }
        assert_eq!(quiet.state(), attacked.state(), "{what}");
    }
    // Repeat the newest packets many times.
    for (medium, bytes) in tape.iter().rev().take(40).cycle().take(4000) {
        for node in &alive {
            attacked.inject(*node, *medium, bytes.clone());
        }
    }
    for _ in 0..100 {
        for sim in [&mut quiet, &mut attacked] {
            sim.run_for(Duration::from_millis(100))
                .unwrap_or_else(|why| panic!("{what}: {why}"));
        }
        assert_eq!(quiet.state(), attacked.state(), "{what}");
    }
    assert_eq!(
        (attacked.starts(), starts),
        (quiet.starts(), starts),
        "{what}: no script was run"
    );
    for node in alive {
        let count = dropped(&attacked, node) - before[node];
        assert!(count as usize > tape.len() / 2, "{what}: n{} dropped {count}", node + 1);
    }
}

#[test]
fn without_a_restart() {
    replay_changes_nothing("same life", |_| {});
}

#[test]
fn after_a_restart_of_the_peer_of_this_node_and_of_both() {
    for nodes in [&[1][..], &[0], &[0, 1]] {
        for faults in [
            [Fault::Stop as fn(usize) -> Fault, Fault::Start],
            [Fault::PowerOff, Fault::Start],
        ] {
            replay_changes_nothing(&format!("restart of {nodes:?}"), |sim| {
                for fault in faults {
                    for node in nodes {
                        sim.fault(fault(*node));
                    }
                    run(sim, 10);
                }
            });
        }
    }
}

#[test]
fn while_a_node_is_dead() {
    replay_changes_nothing("n2 is dead", |sim| {
        sim.fault(Fault::PowerOff(1));
        run(sim, 10);
    });
}

/// A node has the least information while it is starting and waiting for a dead peer.
#[test]
fn right_after_a_start_while_the_peer_is_dead() {
    for fault in [Fault::Stop as fn(usize) -> Fault, Fault::PowerOff] {
        replay_changes_nothing("n2 is dead and n1 has just started", |sim| {
            sim.fault(Fault::PowerOff(1));
            run(sim, 10);
            sim.fault(fault(0));
            run(sim, 10);
            sim.fault(Fault::Start(0));
            sim.run_for(Duration::from_millis(1))
                .unwrap_or_else(|why| panic!("{why}"));
        });
    }
}

/// The documented limit: both machines lose power at once, and one stays off. Its messages since the last save can make
/// it appear alive once, for the length of the recording plus deadtime. This recording is ten seconds long.
#[test]
fn after_both_lose_power_a_recording_is_accepted_once_and_only_for_its_duration() {
    let mut sim = start();
    let tape: Vec<(MediumId, Arc<[u8]>)> = sim.recorded().to_vec();
    for node in 0..2 {
        sim.fault(Fault::PowerOff(node));
    }
    run(&mut sim, 10);
    sim.fault(Fault::Start(0));
    sim.run_for(Duration::from_millis(1))
        .unwrap_or_else(|why| panic!("{why}"));
    // Replay repeatedly at the original rate of 40 packets per second, which is the worst case.
    let begin = sim.now();
    for piece in tape[tape.len() - 400..].chunks(4).cycle() {
        for (medium, bytes) in piece {
            sim.inject(0, *medium, bytes.clone());
        }
        sim.run_for(Duration::from_millis(100))
            .unwrap_or_else(|why| panic!("{why}"));
        if sim.now() >= begin + Duration::from_secs(250) {
            break;
        }
    }
    assert_eq!(
        [sim.owners(0), sim.owners(1), sim.owners(2)],
        [vec![0], vec![0], vec![0]]
    );
    let deaths = sim.counter(0, "deaths");
    assert!(deaths <= 2, "dead, alive once, then permanently dead: {deaths}");
}
