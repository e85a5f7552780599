//! Lines with the same preferred node take turns, and stay together.

use crate::model::plan::{Config, Victim};
use crate::model::{Fault, Sim};
use crate::retries::expect;
use crate::unheard::{run, settled};
use ha_base::time::Duration;
use ha_heartbeat_model::groups::Set;
use ha_heartbeat_model::messaging::random::Random;

const ALL: [&str; 4] = ["disk", "web", "10.9.0.1", "db"];

/// Shared storage and three lines that need it. Deadtime is 10 s.
fn config(nodes: usize, auto_failback: &'static str) -> Config {
    Config {
        nets: 2,
        auto_failback,
        strict: true,
        is_chained: true,
        script: (Duration::from_millis(5), Duration::from_millis(1500)),
        groups: vec![
            (0, &["disk"]),
            (0, &["10.0.0.1", "web"]),
            (0, &["10.9.0.1"]),
            (0, &["10.0.0.3", "db"]),
        ],
        ..Config::slow(nodes)
    }
}

fn unchained(nodes: usize, auto_failback: &'static str) -> Config {
    Config {
        is_chained: false,
        ..config(nodes, auto_failback)
    }
}

#[track_caller]
fn expect_all(sim: &mut Sim, seconds: u64, node: usize) {
    run(sim, seconds * 1000);
    ALL.iter().for_each(|resource| expect(sim, 0, resource, &[node]));
}

fn side_link(node: usize, is_dark: bool) -> Fault {
    Fault::SideLink { node, is_dark }
}

fn is_said_to_be_apart(sim: &Sim, node: usize) -> bool {
    sim.status(node)
        .noticed
        .iter()
        .any(|n| n.text.contains("running apart"))
}

#[test]
fn no_line_ever_runs_without_the_storage_of_an_earlier_one() {
    for seed in 0..60 {
        let (mut random, nodes) = (Random::new(seed), 2 + seed as usize % 2);
        let config = Config {
            quorum: seed % 5 == 4,
            ..config(nodes, ["on", "off"][seed as usize / 2 % 2])
        };
        let mut sim = settled(seed, config);
        for _ in 0..6 {
            let node = random.below(nodes as u64) as usize;
            let (fault, repair) = match random.below(5) {
                0 => (Fault::Standby(node, Set::ALL), None),
                1 => (Fault::Takeover(node, Set::ALL), None),
                2 => (Fault::Stop(node), Some(Fault::Start(node))),
                3 => (Fault::PowerOff(node), Some(Fault::Start(node))),
                _ => (side_link(node, true), Some(side_link(node, false))),
            };
            for fault in [fault].into_iter().chain(repair) {
                sim.fault(fault);
                run(&mut sim, 120_000);
            }
        }
        sim.check_settled().unwrap_or_else(|why| panic!("seed {seed}: {why}"));
    }
}

#[test]
fn the_order_survives_a_core_that_dies_during_a_move() {
    for (seed, node) in (0..40).map(|seed| (seed, seed as usize % 2)) {
        let mut sim = settled(seed, config(2, "off"));
        sim.fault(Fault::Standby(0, Set::ALL));
        run(&mut sim, 100 + seed * 250);
        let (victim, steps) = (Victim::Core, 0);
        sim.fault(Fault::Kill { node, victim, steps });
        run(&mut sim, 90_000);
        sim.check_settled().unwrap_or_else(|why| panic!("seed {seed}: {why}"));
    }
}

#[test]
fn independent_groups_and_addresses_start_in_parallel() {
    let second = Duration::from_secs(1);
    for (is_independent, groups) in [
        (true, config(2, "off").groups),
        (
            false,
            vec![(0, &["10.0.0.1"][..]), (0, &["10.0.0.2"]), (0, &["10.9.0.1"])],
        ),
    ] {
        let config = Config {
            is_independent,
            groups,
            script: (second, second),
            ..unchained(2, "off")
        };
        let mut sim = settled(1, config);
        sim.fault(Fault::Standby(0, Set::ALL));
        run(&mut sim, 2500);
        expect(&mut sim, 0, "10.9.0.1", &[1]);
    }
}

#[test]
fn a_dark_link_moves_all_lines_unless_they_are_independent() {
    let mut sim = settled(1, config(2, "off"));
    sim.fault(side_link(0, true));
    expect_all(&mut sim, 30, 1);
    sim.fault(side_link(0, false));
    expect_all(&mut sim, 60, 1);

    let config = Config {
        is_independent: true,
        ..unchained(2, "off")
    };
    let mut sim = settled(1, config);
    sim.fault(side_link(0, true));
    expect(&mut sim, 30, "10.9.0.1", &[1]);
    expect(&mut sim, 0, "web", &[0]);
    assert!(!is_said_to_be_apart(&sim, 0));
}

#[test]
fn a_node_that_boots_with_a_dark_link_gets_none_of_the_lines_until_it_returns() {
    let mut sim = Sim::started(1, config(2, "on"));
    sim.fault(side_link(0, true));
    expect_all(&mut sim, 60, 1);
    sim.fault(side_link(0, false));
    expect_all(&mut sim, 60, 0);
}

#[test]
fn a_line_that_cannot_be_started_takes_its_siblings_along() {
    for (nodes, mode, broken) in [(2, "on", "web"), (2, "off", "db"), (3, "on", "db")] {
        let mut sim = Sim::started(1, config(nodes, mode));
        sim.set_unstartable(0, Some(broken));
        expect_all(&mut sim, 60, 1);
        let stops = sim.stops();
        expect_all(&mut sim, 600, 1);
        assert_eq!(sim.stops(), stops);

        // A move that fails is undone, and a node where one line has failed gets none.
        sim.fault(Fault::Standby(1, Set::ALL));
        expect_all(&mut sim, 40, nodes - 1);
        sim.fault(Fault::Takeover(0, Set::ALL));
        expect_all(&mut sim, 60, 1);
    }
}

#[test]
fn the_retries_of_a_line_that_fails_everywhere_leave_its_siblings_alone() {
    let mut sim = Sim::started(1, unchained(2, "on"));
    (0..2).for_each(|node| sim.set_unstartable(node, Some("web")));
    run(&mut sim, 120_000);
    let owner = sim.serving("disk");
    assert_eq!(owner.len(), 1);
    for _ in 0..3600 {
        expect(&mut sim, 1, "disk", &owner);
        expect(&mut sim, 0, "db", &owner);
    }
}

#[test]
fn a_line_that_is_down_is_tried_as_soon_as_the_earlier_lines_have_moved() {
    let mut sim = Sim::started(1, unchained(2, "off"));
    (0..2).for_each(|node| sim.set_unstartable(node, Some("db")));
    run(&mut sim, 3_600_000);
    let owner = sim.serving("disk")[0];
    sim.set_unstartable(1 - owner, None);
    sim.fault(Fault::Standby(owner, Set::ALL));
    expect_all(&mut sim, 20, 1 - owner);
}

#[test]
fn a_line_that_cannot_be_stopped_keeps_the_earlier_lines_until_it_has_stopped() {
    for fault in [Fault::Standby(0, Set::ALL), Fault::Stop(0)] {
        let mut sim = settled(1, unchained(2, "off"));
        sim.refuse_to_stop("web");
        sim.fault(fault);
        expect(&mut sim, 60, "db", &[0]);
        expect(&mut sim, 0, "disk", &[0]);
        assert_eq!(sim.running_on("web"), [0]);
        sim.refuse_to_stop("nothing");
        sim.fault(Fault::Standby(0, Set::ALL));
        expect_all(&mut sim, 30, 1);
    }
}

#[test]
fn a_named_move_moves_one_line_and_the_status_says_so() {
    let mut sim = settled(1, unchained(2, "off"));
    assert!(!is_said_to_be_apart(&sim, 0));
    sim.fault(Fault::ForcedMove {
        node: 0,
        group: 3,
        takes: false,
    });
    expect(&mut sim, 20, "db", &[1]);
    expect(&mut sim, 0, "web", &[0]);
    assert!(is_said_to_be_apart(&sim, 0) && is_said_to_be_apart(&sim, 1));
    sim.fault(Fault::Standby(0, Set::ALL));
    expect_all(&mut sim, 30, 1);
    assert!(!is_said_to_be_apart(&sim, 0));
}

/// After hb_standby on the preferred node, the nodes load `new` in either order and with several delays.
fn edit_after_standby(old: &str, new: &str, resource: &str) {
    for (mode, first, delay) in ["on", "off"]
        .into_iter()
        .flat_map(|mode| [0, 1].map(|first| (mode, first)))
        .flat_map(|(mode, first)| [0, 30, 1000, 60_000].map(|delay| (mode, first, delay)))
    {
        let config = Config {
            files: vec![old.to_owned(), new.to_owned()],
            groups: Vec::new(),
            ..unchained(2, mode)
        };
        let mut sim = Sim::started(1, config);
        run(&mut sim, 30_000);
        sim.fault(Fault::Standby(0, Set::ALL));
        run(&mut sim, 20_000);
        sim.fault(Fault::ReloadOne(first, 1));
        run(&mut sim, delay);
        sim.fault(Fault::ReloadOne(1 - first, 1));
        for seconds in [10, 60] {
            run(&mut sim, seconds * 1000);
            let case = format!("auto_failback {mode}, n{} first, {delay} ms", first + 1);
            assert_eq!(sim.serving(resource), [1], "{}", sim.report(&case));
        }
    }
}

#[test]
fn a_new_line_starts_where_its_siblings_are() {
    edit_after_standby("n1 disk\n", "n1 disk\nn1 10.0.0.1 web\n", "web");
    edit_after_standby("n1 10.0.0.2\n", "n1 10.0.0.1\nn1 10.0.0.2\n", "10.0.0.1");
}

#[test]
fn a_line_whose_first_resource_is_edited_stays_where_it_is() {
    edit_after_standby("n1 10.0.0.1 web\n", "n1 10.0.0.1/24 web\n", "web");
    edit_after_standby("n1 10.0.0.1 web\n", "n1 disk 10.0.0.1 web\n", "web");
}

#[test]
fn a_line_without_any_link_moves_its_siblings_to_a_node_where_one_has_failed() {
    let mut sim = settled(1, config(2, "off"));
    sim.set_unstartable(1, Some("db"));
    sim.fault(Fault::Standby(0, Set::ALL));
    expect_all(&mut sim, 60, 0);
    sim.set_unstartable(1, None);
    sim.fault(side_link(0, true));
    expect_all(&mut sim, 40, 1);
}

/// Heartbeat 3.0.6 does this with an hb_standby, 30 s after the failure.
#[test]
fn a_preferred_node_that_returns_takes_back_all_lines_if_one_has_failed() {
    for (mode, broken) in ["on", "off"]
        .into_iter()
        .flat_map(|mode| ["disk", "db"].map(|broken| (mode, broken)))
    {
        let mut sim = settled(1, unchained(2, mode));
        sim.set_unstartable(1, Some(broken));
        sim.fault(Fault::PowerOff(0));
        run(&mut sim, 100_000);
        sim.fault(Fault::Start(0));
        for _ in 0..400 {
            run(&mut sim, 100);
            let has = |resource| sim.running_on(resource).contains(&0);
            assert!(has("disk") || !(has("web") || has("db")), "{}", sim.report(mode));
        }
        expect_all(&mut sim, 0, 0);
    }
}

#[test]
fn a_dark_link_here_and_a_failure_there_do_not_keep_moving_the_family() {
    let config = Config {
        groups: vec![(0, &["10.0.0.1", "web"]), (0, &["10.9.0.1", "db"])],
        ..unchained(2, "off")
    };
    let mut sim = settled(1, config);
    sim.set_unstartable(1, Some("web"));
    sim.fault(side_link(0, true));
    run(&mut sim, 300_000);
    let owner = sim.serving("db");
    assert_eq!(owner.len(), 1);
    let stops = sim.stops_of("db");
    expect(&mut sim, 1200, "db", &owner);
    assert_eq!(sim.stops_of("db"), stops);
}

#[test]
fn a_replaced_core_does_not_take_the_lines_back_for_one_that_has_failed_here_too() {
    let mut sim = Sim::started(1, unchained(2, "off"));
    (0..2).for_each(|node| sim.set_unstartable(node, Some("web")));
    run(&mut sim, 120_000);
    sim.fault(Fault::Standby(0, Set::ALL));
    expect(&mut sim, 120, "disk", &[1]);
    let (node, victim, steps) = (0, Victim::Core, 0);
    sim.fault(Fault::Kill { node, victim, steps });
    expect(&mut sim, 900, "disk", &[1]);
}

#[test]
fn a_new_line_does_not_make_its_family_fail_back() {
    let files = ["n2 disk\n", "n1 disk\n", "n1 disk\nn1 web\n"]
        .map(str::to_owned)
        .to_vec();
    let config = Config {
        files,
        groups: Vec::new(),
        ..unchained(2, "on")
    };
    let mut sim = Sim::started(1, config);
    for variant in 0..3 {
        sim.fault(Fault::Reload(variant));
        expect(&mut sim, 30, "disk", &[1]);
    }
    expect(&mut sim, 0, "web", &[1]);
}

#[test]
fn a_family_stays_together_if_each_peer_has_failed_another_line() {
    let unstartable = |node, group, fails| Fault::Unstartable { node, group, fails };
    for seed in 0..10 {
        let config = Config {
            groups: vec![(0, &["10.0.0.1", "Filesystem"]), (0, &["10.0.0.3", "db"])],
            ..unchained(3, "off")
        };
        let mut sim = settled(seed, config);
        for (node, group) in [(1, 0), (2, 1)] {
            sim.fault(unstartable(node, group, true));
            sim.fault(Fault::Takeover(node, Set::ALL));
            run(&mut sim, 30_000);
            sim.fault(unstartable(node, group, false));
            sim.fault(Fault::Takeover(0, Set::ALL));
            run(&mut sim, 30_000);
        }
        sim.fault(Fault::Stop(0));
        run(&mut sim, 120_000);
        assert_eq!(sim.owners(0).len(), 1, "{}", sim.state());
        assert_eq!(sim.owners(0), sim.owners(1), "{}", sim.state());
    }
}
