//! Standbys, pauses, and what the status remembers.

use crate::model::plan::{Config, Victim};
use crate::model::{Fault, Sim};
use crate::retries::expect;
use crate::unheard::{loss, run, settled};
use ha_base::msg::{Message, fields};
use ha_base::status::ProblemKind;
use ha_base::time::Duration;
use ha_heartbeat_model::Event;
use ha_heartbeat_model::groups::Set;
use ha_heartbeat_model::messaging::random::Random;

/// One group on n1. Deadtime is 10 s.
fn config(nodes: usize) -> Config {
    Config {
        auto_failback: "on",
        strict: true,
        groups: vec![(0, &["10.0.0.1", "web"])],
        ..Config::slow(nodes)
    }
}

pub fn command(sim: &mut Sim, node: usize, verb: &str, object: &str) {
    let message = Message::new("hb_maintenance")
        .with(fields::INFO, verb)
        .with("object", object);
    sim.event(node, Event::Local { message });
}

fn restart_all(sim: &mut Sim, nodes: usize) {
    (0..nodes).for_each(|node| sim.fault(Fault::PowerOff(node)));
    (0..nodes).for_each(|node| sim.fault(Fault::Start(node)));
}

fn partition(sim: &mut Sim) {
    for (from, to) in [(0, 1), (1, 0)] {
        sim.fault(Fault::Cut { net: None, from, to });
    }
}

fn problem(sim: &Sim, node: usize, kind: ProblemKind) -> Option<String> {
    let mut all = sim.status(node).problems.into_iter();
    all.find(|p| p.kind == kind).map(|p| p.text)
}

#[test]
fn a_standby_outlasts_restarts_commands_and_the_loss_of_the_peer() {
    let mut sim = settled(1, config(2));
    command(&mut sim, 1, "standby", "n1");
    expect(&mut sim, 3, "web", &[1]);
    sim.fault(Fault::Takeover(0, Set::ALL));
    sim.fault(Fault::Standby(1, Set::ALL));
    expect(&mut sim, 60, "web", &[1]);
    restart_all(&mut sim, 2);
    expect(&mut sim, 60, "web", &[1]);
    sim.fault(Fault::PowerOff(1));
    expect(&mut sim, 600, "web", &[]);
    assert!(
        problem(&sim, 0, ProblemKind::ServiceDown)
            .unwrap()
            .contains("hb_maintenance online")
    );
    command(&mut sim, 0, "online", "n1");
    expect(&mut sim, 3, "web", &[0]);
    // Its file still has the standby.
    sim.fault(Fault::Start(1));
    expect(&mut sim, 60, "web", &[0]);
    assert_eq!(sim.status(1).problems, []);
}

#[test]
fn a_node_that_was_down_learns_of_its_standby_before_it_takes_anything() {
    let mut sim = settled(2, config(2));
    sim.fault(Fault::PowerOff(0));
    command(&mut sim, 1, "standby", "n1");
    expect(&mut sim, 15, "web", &[1]);
    restart_all(&mut sim, 2);
    expect(&mut sim, 60, "web", &[1]);
    assert_eq!(sim.acquisitions(0), 0);
    command(&mut sim, 1, "online", "n1");
    expect(&mut sim, 3, "web", &[0]);
}

#[test]
fn a_group_without_a_taker_keeps_running_until_there_is_one() {
    let mut sim = settled(3, config(2));
    sim.fault(Fault::Stop(1));
    command(&mut sim, 0, "standby", "n1");
    expect(&mut sim, 600, "web", &[0]);
    sim.fault(Fault::Start(1));
    expect(&mut sim, 30, "web", &[1]);
}

#[test]
fn a_standby_is_refused_beside_a_node_that_would_ignore_it() {
    let mut sim = settled(
        4,
        Config {
            hb3: &[1],
            strict: false,
            ..config(2)
        },
    );
    command(&mut sim, 0, "standby", "n1");
    expect(&mut sim, 60, "web", &[0]);
    assert_eq!(sim.status(0).problems, []);
}

#[test]
fn a_node_in_standby_does_not_disturb_an_unreachable_owner() {
    for (fencing, quorum) in [("", false), ("external/sim", false), ("", true)] {
        let mut sim = settled(
            5,
            Config {
                fencing,
                quorum,
                ..config(2)
            },
        );
        command(&mut sim, 0, "standby", "n2");
        run(&mut sim, 1000);
        let starts = sim.starts();
        partition(&mut sim);
        expect(&mut sim, 300, "web", &[0]);
        assert_eq!(sim.starts(), starts);
    }
}

#[test]
fn an_isolated_owner_releases_its_storage_because_the_standby_of_its_peer_may_end() {
    let mut sim = settled(
        5,
        Config {
            groups: vec![(0, &["10.0.0.1", "Filesystem", "web"])],
            ..config(2)
        },
    );
    command(&mut sim, 0, "standby", "n2");
    run(&mut sim, 1000);
    sim.fault(Fault::Unplug(0));
    run(&mut sim, 20_000);
    command(&mut sim, 1, "online", "n2");
    expect(&mut sim, 5, "web", &[1]);
}

#[test]
fn standbys_that_race_with_a_failover_never_start_a_group_twice() {
    for seed in 0..60 {
        let (mut sim, mut random) = (settled(seed, config(3)), Random::new(seed));
        sim.fault(loss(10));
        sim.fault(Fault::PowerOff(0));
        run(&mut sim, 8000);
        for _ in 0..40 {
            let mut pick = || random.below(2) as usize;
            command(
                &mut sim,
                1 + pick(),
                ["standby", "online"][pick()],
                ["n2", "n3"][pick()],
            );
            run(&mut sim, random.below(200));
        }
        run(&mut sim, 20_000);
        command(&mut sim, 1, "standby", "n2");
        command(&mut sim, 1, "online", "n3");
        expect(&mut sim, 40, "web", &[2]);
    }
}

#[test]
fn a_service_that_was_stopped_during_a_pause_stays_stopped_until_its_end() {
    let mut sim = settled(6, config(2));
    command(&mut sim, 1, "pause", "web");
    run(&mut sim, 1000);
    restart_all(&mut sim, 2);
    expect(&mut sim, 60, "web", &[0]);
    sim.lose_resource(0, "web");
    for fault in [
        Fault::Sick {
            node: 0,
            group: 0,
            restarts: 0,
        },
        Fault::AddressDeleted {
            node: 0,
            group: 0,
            seen: true,
        },
        Fault::DaemonDies {
            node: 0,
            back_after: Duration::from_millis(100),
        },
    ] {
        sim.fault(fault);
        expect(&mut sim, 60, "web", &[]);
        assert_eq!(sim.serving("10.0.0.1"), [0]);
    }
    command(&mut sim, 1, "resume", "10.0.0.1");
    expect(&mut sim, 3, "web", &[0]);
}

#[test]
fn a_paused_group_fails_over_with_one_owner_and_fails_back_afterwards() {
    let mut sim = settled(
        7,
        Config {
            quorum: true,
            ..config(2)
        },
    );
    command(&mut sim, 0, "pause", "web");
    run(&mut sim, 1000);
    partition(&mut sim);
    sim.fault(Fault::WitnessCut {
        node: 0,
        requests: true,
        is_cut: true,
    });
    expect(&mut sim, 120, "web", &[1]);
    sim.fault(Fault::Repair);
    expect(&mut sim, 120, "web", &[1]);
    command(&mut sim, 1, "resume", "web");
    expect(&mut sim, 10, "web", &[0]);
}

#[test]
fn a_healed_split_brain_is_a_problem_on_both_nodes_until_one_acknowledges_it() {
    for (seed, is_frozen) in (0..20).map(|seed| (seed, seed % 2 == 0)) {
        let mut sim = Sim::started(
            seed,
            Config {
                strict: false,
                ..config(2)
            },
        );
        sim.synchronize_clocks();
        run(&mut sim, 30_000);
        if is_frozen {
            sim.fault(Fault::Freeze(0))
        } else {
            partition(&mut sim)
        }
        run(&mut sim, 70_000);
        sim.fault(Fault::Repair);
        expect(&mut sim, 600, "web", &[0]);
        for node in 0..2 {
            let status = sim.status(node);
            let [incident] = &status.split_brains[..] else {
                panic!("{:?}", status.split_brains)
            };
            assert!(
                (58..=64).contains(&(incident.until - incident.since)),
                "{seed}: {incident}"
            );
            let owner = status.transitions.iter().rev().find_map(|t| t.owner.as_deref());
            assert_eq!((owner, sim.counter(node, "split_brains")), (Some("n1"), 1));
        }
        restart_all(&mut sim, 2);
        run(&mut sim, 60_000);
        let text = problem(&sim, 1, ProblemKind::SplitBrain).unwrap();
        assert!(
            text.starts_with("split brain: 10.0.0.1 ran on n1 and n2 at once for "),
            "{text}"
        );
        command(&mut sim, 0, "acknowledge", "");
        run(&mut sim, 1000);
        assert_eq!([sim.status(0).problems, sim.status(1).problems], [[], []]);
    }
}

#[test]
fn a_split_brain_with_heartbeat_3_is_recorded() {
    for (hb3, ours) in [(&[0], 1), (&[1], 0)] {
        let mut sim = settled(
            8,
            Config {
                hb3,
                strict: false,
                ..config(2)
            },
        );
        partition(&mut sim);
        expect(&mut sim, 70, "web", &[0, 1]);
        sim.fault(Fault::Repair);
        run(&mut sim, 120_000);
        assert!(problem(&sim, ours, ProblemKind::SplitBrain).is_some());
    }
}

#[test]
fn a_clean_stop_is_shown_at_once_and_never_as_a_death() {
    let mut sim = settled(8, config(2));
    sim.fault(Fault::Stop(1));
    for ms in [1000, 60_000] {
        run(&mut sim, ms);
        let status = sim.status(0);
        assert!(
            status.problems.iter().map(|p| p.kind).eq([ProblemKind::NodeStopped]),
            "{status:?}"
        );
        assert_eq!(status.transitions.last().unwrap().text, "was stopped");
    }
    sim.fault(Fault::Start(1));
    run(&mut sim, 60_000);
    sim.fault(Fault::PowerOff(1));
    run(&mut sim, 15_000);
    assert!(problem(&sim, 0, ProblemKind::NodeDead).is_some());
}

#[test]
fn only_moves_that_a_fault_has_caused_count_as_failovers() {
    for (fault, count) in [
        (Fault::Standby(0, Set::ALL), 0),
        (Fault::Takeover(1, Set::ALL), 0),
        (Fault::Stop(0), 0),
        (Fault::PowerOff(0), 1),
        (
            Fault::Sick {
                node: 0,
                group: 0,
                restarts: 0,
            },
            1,
        ),
        (Fault::Unplug(0), 1),
        (Fault::PingLoss { node: 0, loss: 100 }, 1),
    ] {
        let mut sim = settled(
            9,
            Config {
                nets: 2,
                ping: true,
                ipfail: true,
                ..config(2)
            },
        );
        sim.fault(fault.clone());
        expect(&mut sim, 60, "web", &[1]);
        let running = (0..2).filter(|node| sim.daemon(*node).is_some());
        assert_eq!(
            running.map(|node| sim.status(node).groups[0].failovers).sum::<u64>(),
            count,
            "{fault:?}"
        );
    }
}

/// Until its first claims arrive, a restarted peer could be running 3.0.6.
#[test]
fn a_peer_that_is_cut_off_while_it_restarts_is_no_split_brain() {
    let mut sim = settled(1, config(2));
    sim.fault(Fault::PowerOff(1));
    sim.fault(Fault::Start(1));
    run(&mut sim, 0);
    partition(&mut sim);
    run(&mut sim, 12_000);
    sim.heal();
    expect(&mut sim, 30, "web", &[0]);
    assert_eq!(sim.counter(0, "deaths"), 1);
}

/// A master that dies before it has saved the end of a release leaves its successor to repeat the stops.
#[test]
fn a_release_that_is_repeated_after_a_handover_is_no_split_brain() {
    for steps in 1..20 {
        let config = Config {
            auto_failback: "off",
            script: (Duration::from_secs(1), Duration::from_secs(2)),
            ..config(2)
        };
        let mut sim = settled(1, config);
        let victim = Victim::Master;
        sim.fault(Fault::Kill { node: 0, victim, steps });
        sim.fault(Fault::Standby(0, Set::ALL));
        run(&mut sim, 30_000);
        assert_eq!(sim.serving("web").len(), 1);
    }
}

/// The database is damaged on both nodes, and its group is paused after it has failed there.
fn paused_and_down() -> Sim {
    let config = Config {
        groups: vec![(0, &["10.0.0.1", "disk", "db"])],
        ..Config::slow(2)
    };
    let mut sim = Sim::started(1, config);
    for node in 0..2 {
        sim.set_unstartable(node, Some("db"));
    }
    run(&mut sim, 200_000);
    sim.fault(Fault::Pause { by: 0, group: 0 });
    run(&mut sim, 5_000);
    sim
}

#[test]
fn a_paused_group_that_is_down_is_not_retried_until_it_is_resumed_or_requested() {
    let request = Message::new("hb_takeover")
        .with(fields::RSC_HOLD, "all")
        .with(ha_base::msg::request::field::REQID, "1");
    for request in [None, Some(request)] {
        let mut sim = paused_and_down();
        let starts = sim.starts();
        for fault in [
            Fault::Reload(0),
            Fault::ClearFailures,
            Fault::PowerOff(1),
            Fault::Start(1),
        ] {
            sim.fault(fault);
            run(&mut sim, 400_000);
        }
        assert_eq!(sim.starts(), starts, "{}", sim.report("retried"));
        sim.set_unstartable(1, None);
        match request {
            Some(message) => sim.event(1, Event::Local { message }),
            None => sim.fault(Fault::Resume { by: 0, group: 0 }),
        }
        expect(&mut sim, 10, "db", &[1]);
    }
}

#[test]
fn a_resumed_service_is_started_even_if_its_status_cannot_be_run_at_first() {
    let config = Config {
        groups: vec![(0, &["10.0.0.1", "db"])],
        ..Config::slow(2)
    };
    let mut sim = settled(1, config);
    sim.fault(Fault::Pause { by: 0, group: 0 });
    sim.fault(Fault::ManualStop { group: 0 });
    sim.fault(Fault::ForksFail(0));
    sim.fault(Fault::Resume { by: 0, group: 0 });
    expect(&mut sim, 5, "db", &[]);
    sim.fault(Fault::ForksRecover(0));
    expect(&mut sim, 30, "db", &[0]);
}

#[test]
fn a_resume_first_stops_what_was_started_manually_while_the_group_was_down() {
    for (node, by) in [(0, 0), (0, 1), (1, 0), (1, 1)] {
        let mut sim = paused_and_down();
        sim.set_unstartable(0, None);
        sim.set_unstartable(1, None);
        sim.start_manually(node, "disk");
        sim.start_manually(node, "db");
        sim.fault(Fault::Resume { by, group: 0 });
        for _ in 0..500 {
            run(&mut sim, 20);
            assert!(
                !sim.has_copy(0, "disk") || !sim.has_copy(1, "disk"),
                "{}",
                sim.report("mounted twice")
            );
        }
        assert_eq!(sim.serving("db").len(), 1);
    }
}

#[test]
fn a_node_without_its_ping_node_gives_up_its_group_soon_after_a_long_standby_of_its_peer() {
    let config = Config {
        ping: true,
        ipfail: true,
        ..config(2)
    };
    let mut sim = settled(1, config);
    sim.fault(Fault::EnterStandby { by: 1, node: 1 });
    sim.fault(Fault::PingLoss { node: 0, loss: 100 });
    expect(&mut sim, 1000, "web", &[0]);
    sim.fault(Fault::LeaveStandby { by: 1, node: 1 });
    expect(&mut sim, 35, "web", &[1]);
}

#[test]
fn a_node_in_standby_starts_the_missing_line_of_a_family_that_cannot_leave() {
    let config = Config {
        auto_failback: "off",
        groups: vec![(0, &["web"]), (0, &["db"])],
        ..config(2)
    };
    let mut sim = settled(1, config);
    sim.set_unstartable(1, Some("web"));
    sim.fault(Fault::Takeover(1, Set::ALL));
    expect(&mut sim, 30, "web", &[0]);
    sim.fault(Fault::ForcedMove {
        node: 1,
        group: 1,
        takes: true,
    });
    sim.fault(Fault::EnterStandby { by: 0, node: 0 });
    expect(&mut sim, 30, "db", &[1]);
    sim.fault(Fault::PowerOff(1));
    expect(&mut sim, 15, "db", &[0]);
}

#[test]
fn a_paused_group_that_is_down_stays_down_after_a_restart_of_the_cluster_even_under_a_new_name() {
    for variant in 0..2 {
        let config = Config {
            files: vec!["n1 10.0.0.1 web\n".to_owned(), "n1 10.0.0.2 web\n".to_owned()],
            ..config(2)
        };
        let mut sim = settled(6, config);
        command(&mut sim, 0, "pause", "web");
        let unstartable = |node, fails| Fault::Unstartable { node, group: 0, fails };
        (0..2).for_each(|node| sim.fault(unstartable(node, true)));
        sim.fault(Fault::Standby(0, Set::ALL));
        run(&mut sim, 30_000);
        for node in 0..2 {
            sim.fault(unstartable(node, false));
            sim.fault(Fault::Edit(node, variant));
        }
        restart_all(&mut sim, 2);
        run(&mut sim, 90_000);
        assert_eq!(sim.running_on("web"), [], "{}", sim.state());
        command(&mut sim, 1, "resume", "web");
        run(&mut sim, 30_000);
        assert_eq!(sim.running_on("web").len(), 1, "{}", sim.state());
    }
}
