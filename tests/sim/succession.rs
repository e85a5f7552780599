//! The master, the core or the heir process is killed at each of its steps in turn. No resource may ever run twice, the
//! change in progress must be completed, and the resources that it does not affect must keep running.

use crate::edits::check_running;
use crate::judge::tolerate;
use crate::model::plan::{ALL_KILLED, Victim};
use crate::model::trace::Line;
use crate::model::{Config, Fault, Sim};
use crate::unheard::run;
use ha_base::status::GroupState;
use ha_base::time::Duration;
use ha_heartbeat_model::groups::Set;
use ha_scripts::job::Verb;

/// The time within which every change here is complete, in milliseconds.
const CHANGE: u64 = 4000;

fn pair(files: &[&str]) -> Config {
    Config {
        auto_failback: "off",
        groups: Vec::new(),
        strict: true,
        files: files.iter().map(|file| (*file).to_owned()).collect(),
        script: (Duration::from_millis(300), Duration::from_millis(300)),
        keeps_trace: true,
        ..Config::slow(2)
    }
}

fn settled(config: &Config) -> Sim {
    let mut sim = Sim::started(1, config.clone());
    run(&mut sim, 15_000);
    sim
}

/// Begins `change`, and kills a process during it. `check` sees each cluster after it has settled again.
fn kill_at_every_step(config: &Config, change: impl Fn(&mut Sim), check: impl Fn(&mut Sim)) {
    for (node, victim) in [0, 1]
        .into_iter()
        .flat_map(|node| Victim::ALL.map(|victim| (node, victim)))
    {
        for steps in 0.. {
            let mut sim = settled(config);
            sim.fault(Fault::Kill { node, victim, steps });
            change(&mut sim);
            run(&mut sim, CHANGE);
            if !sim.has_killed() {
                break;
            }
            run(&mut sim, 25_000);
            check(&mut sim);
        }
    }
}

#[track_caller]
fn assert_running(sim: &Sim, variant: usize) {
    check_running(sim, &sim.config.files[variant]).unwrap_or_else(|why| panic!("{why}"));
}

#[track_caller]
fn assert_never_stopped(sim: &Sim, resources: &[&str]) {
    let is_stop = |line: &Line| matches!(line, Line::Run(name, Verb::Stop, _) if resources.contains(&name.as_str()));
    if let Some(stop) = sim.trace.entries().find(|entry| is_stop(&entry.line)) {
        panic!("{}", sim.report(&stop.to_string()));
    }
}

fn reload_both(sim: &mut Sim, variant: usize) {
    sim.fault(Fault::ReloadOne(0, variant));
    sim.fault(Fault::ReloadOne(1, variant));
}

/// A master that dies before it has saved the files loses the reload, so the administrator repeats it.
fn reload_is_completed(config: &Config, unaffected: &[&str]) {
    let check = |sim: &mut Sim| {
        if (0..2).any(|node| !sim.has_loaded(node, 1)) {
            reload_both(sim, 1);
            run(sim, 10_000);
        }
        assert_running(sim, 1);
        assert_never_stopped(sim, unaffected);
    };
    kill_at_every_step(config, |sim| reload_both(sim, 1), check);
}

const MOVED: [&str; 2] = ["n1 10.0.0.1 web db mail\n", "n1 10.0.0.1 web\nn2 db\n"];

#[test]
fn a_service_moves_to_another_node() {
    reload_is_completed(&pair(&MOVED), &["10.0.0.1", "web"]);
}

#[test]
fn a_service_moves_to_another_node_with_a_witness() {
    let quorum = true;
    reload_is_completed(&Config { quorum, ..pair(&MOVED) }, &["10.0.0.1", "web"]);
}

#[test]
fn a_service_is_replaced_in_the_middle_of_its_line() {
    let files = ["n1 10.0.0.1 disk web\n", "n1 10.0.0.1 db web mail\n"];
    reload_is_completed(&pair(&files), &["10.0.0.1"]);
}

#[test]
fn a_group_is_removed_and_another_gets_a_new_key() {
    let files = ["n1 10.0.0.1 web\nn1 db mail\nn2 disk\n", "n1 10.0.0.2 web\nn2 disk\n"];
    reload_is_completed(&pair(&files), &["disk"]);
}

#[test]
fn a_reload_is_reverted_while_it_is_applied() {
    let change = |sim: &mut Sim| {
        reload_both(sim, 1);
        run(sim, 450);
        reload_both(sim, 0);
    };
    kill_at_every_step(&pair(&MOVED), change, |sim| {
        if (0..2).any(|node| !sim.has_loaded(node, 0)) {
            reload_both(sim, 0);
            run(sim, 10_000);
        }
        assert_running(sim, 0);
        assert_never_stopped(sim, &["10.0.0.1", "web"]);
    });
}

#[test]
fn files_that_were_edited_take_effect_only_with_their_reload() {
    let config = Config {
        keys: vec!["auth 1\n1 sha1 old\n", "auth 1\n1 sha1 new\n"],
        ..pair(&MOVED)
    };
    let edit = |sim: &mut Sim| (0..2).for_each(|node| sim.fault(Fault::Edit(node, 1)));
    kill_at_every_step(&config, edit, |sim| {
        assert_running(sim, 0);
        assert_never_stopped(sim, &["10.0.0.1", "web", "db", "mail"]);
        reload_both(sim, 1);
        run(sim, 10_000);
        assert_running(sim, 1);
    });
}

#[test]
fn a_key_is_replaced() {
    let config = Config {
        keys: vec!["auth 1\n1 sha1 old\n", "auth 2\n2 sha1 new\n"],
        ..pair(&["n1 web\nn2 db\n"])
    };
    let change = |sim: &mut Sim| {
        reload_both(sim, 1);
        run(sim, 1000);
        (0..2).for_each(|node| {
            if !sim.has_loaded(node, 1) {
                sim.fault(Fault::ReloadOne(node, 1));
            }
        });
    };
    kill_at_every_step(&config, change, |sim| {
        assert_running(sim, 0);
        assert_never_stopped(sim, &["web", "db"]);
    });
}

#[test]
fn a_group_is_handed_over() {
    for quorum in [false, true] {
        let files = ["n1 10.0.0.1 web db\nn2 10.0.0.2 mail\n"];
        let standby = |sim: &mut Sim| sim.fault(Fault::Standby(0, Set::ALL));
        kill_at_every_step(&Config { quorum, ..pair(&files) }, standby, |sim| {
            assert_running(sim, 0);
            assert_never_stopped(sim, &["10.0.0.2", "mail"]);
        });
    }
}

#[test]
fn a_node_shuts_down() {
    let config = pair(&["n1 10.0.0.1 web db\nn2 10.0.0.2 mail\n"]);
    let stop = |sim: &mut Sim| sim.fault(Fault::Stop(0));
    kill_at_every_step(&config, stop, |sim| {
        assert_running(sim, 0);
        assert_eq!(sim.counter(1, "releases") + sim.counter(1, "restarts"), 0);
        // The node is still running only if its master died before it had saved the request.
        assert_eq!(
            sim.daemon(0).is_some(),
            sim.running_on("db") == [0],
            "{}",
            sim.report("db")
        );
    });
}

#[test]
fn a_start_after_all_processes_were_killed_stops_what_the_files_no_longer_list() {
    for (old, new) in [
        (MOVED[0], MOVED[1]),
        ("n1 10.0.0.1 web\nn1 db mail\n", "n1 10.0.0.1 web\n"),
    ] {
        // The daemon is killed before the reload, and at several moments during it.
        for millis in [None, Some(0), Some(100), Some(400)] {
            let mut sim = settled(&pair(&[old, new]));
            tolerate(&mut sim, "edited-leftover-is-restarted");
            if let Some(millis) = millis {
                reload_both(&mut sim, 1);
                run(&mut sim, millis);
            }
            let back_after = ALL_KILLED;
            sim.fault(Fault::DaemonDies { node: 0, back_after });
            reload_both(&mut sim, 1);
            sim.fault(Fault::Start(0));
            run(&mut sim, 30_000);
            assert_running(&sim, 1);
        }
    }
}

fn fail_starts(sim: &mut Sim, start_fails: u64) {
    let stop_fails = 0;
    sim.fault(Fault::Scripts {
        start_fails,
        stop_fails,
    });
}

fn replace(sim: &mut Sim, node: usize, victim: Victim) {
    sim.fault(Fault::Kill { node, victim, steps: 0 });
    run(sim, 25_000);
}

#[test]
fn a_replacement_knows_which_groups_have_failed_and_undoes_a_failed_stop() {
    for victim in [Victim::Master, Victim::Core] {
        let mut sim = settled(&pair(&["n1 db web\n"]));
        fail_starts(&mut sim, 1000);
        sim.fault(Fault::Standby(0, Set::ALL));
        while sim.running_on("db") != [1] {
            run(&mut sim, 10);
        }
        fail_starts(&mut sim, 0);
        run(&mut sim, 30_000);
        replace(&mut sim, 1, victim);
        assert_eq!(sim.status(1).groups[0].here, GroupState::Failed, "{victim:?}");
        assert_running(&sim, 0);

        sim.refuse_to_stop("db");
        sim.fault(Fault::Takeover(1, Set::ALL));
        run(&mut sim, 5000);
        replace(&mut sim, 0, victim);
        assert_running(&sim, 0);
    }
}

#[test]
fn an_added_service_that_has_failed_does_not_take_its_group_down_under_a_replacement() {
    for victim in [Victim::Master, Victim::Core] {
        let mut sim = settled(&pair(&["n1 10.0.0.1 web\n", "n1 10.0.0.1 web db\n"]));
        fail_starts(&mut sim, 1000);
        reload_both(&mut sim, 1);
        run(&mut sim, 30_000);
        sim.lose_resource(0, "db");
        replace(&mut sim, 0, victim);
        assert_never_stopped(&sim, &["10.0.0.1", "web"]);
        let notices = sim.status(0).noticed;
        assert!(notices.iter().any(|n| n.text.contains("start of db")), "{notices:?}");
        fail_starts(&mut sim, 0);
        reload_both(&mut sim, 1);
        run(&mut sim, 10_000);
        assert_running(&sim, 1);
    }
}

/// The new core is not active until it receives from its peer, or until initdead has expired.
#[test]
fn a_starting_peer_leaves_alone_the_groups_of_a_core_that_is_not_active_yet() {
    let mut sim = settled(&Config {
        initdead: Duration::from_secs(60),
        ..pair(&["n1 db web\n"])
    });
    sim.fault(Fault::Stop(0));
    run(&mut sim, 15_000);
    let net = None;
    sim.fault(Fault::Cut { net, from: 0, to: 1 });
    sim.fault(Fault::Cut { net, from: 1, to: 0 });
    run(&mut sim, 1_000);
    sim.fault(Fault::Start(0));
    run(&mut sim, 50_000);
    let back_after = Duration::from_millis(5);
    sim.fault(Fault::DaemonDies { node: 1, back_after });
    run(&mut sim, 1_000);
    sim.fault(Fault::Reconnect { net, from: 1, to: 0 });
    run(&mut sim, 40_000);
    assert!(sim.status(0).active && !sim.status(1).active, "{}", sim.state());
    assert_eq!((sim.acquisitions(0), sim.running_on("web")), (0, vec![1]));
}

/// Its first claims can be lost, or be delayed while it waits for the state of its interfaces.
#[test]
fn a_starting_peer_waits_for_the_claims_of_a_new_core() {
    for gap in (0..100).map(|n| n * 53) {
        let mut sim = settled(&pair(&["n1 10.0.0.1 web\n"]));
        let delay = Duration::from_millis(10);
        sim.fault(Fault::Weather {
            loss: 5,
            repeats: 2,
            delay,
            jitter: delay,
        });
        sim.fault(Fault::Stop(0));
        run(&mut sim, 30_000);
        let back_after = Duration::from_millis(5);
        sim.fault(Fault::DaemonDies { node: 1, back_after });
        run(&mut sim, gap);
        sim.fault(Fault::Start(0));
        run(&mut sim, 30_000);
        assert_eq!(sim.acquisitions(0), 0, "{gap}");
    }
}

/// The third node is off, so the new core is not active until initdead has expired. It yields to the node that is serving.
#[test]
fn a_core_that_is_not_active_yet_takes_part_in_a_conflict() {
    for auto_failback in ["on", "off"] {
        let mut sim = settled(&Config {
            nodes: 3,
            auto_failback,
            initdead: Duration::from_secs(120),
            ..pair(&["n1 10.0.0.1\n"])
        });
        sim.fault(Fault::PowerOff(2));
        let back_after = Duration::from_secs(25);
        sim.fault(Fault::DaemonDies { node: 0, back_after });
        run(&mut sim, 45_000);
        assert!(!sim.status(0).active && sim.acquisitions(1) == 1, "{}", sim.state());
        assert_eq!(sim.running_on("10.0.0.1"), [1], "{}", sim.state());
        assert_eq!(sim.status(1).groups[0].owners.len(), 1, "{}", sim.state());
    }
}

#[test]
fn a_killed_process_does_not_cause_a_failback_after_a_manual_move() {
    let config = Config {
        auto_failback: "on",
        ..Config::slow(2)
    };
    for command in [Fault::Standby(0, Set::ALL), Fault::Takeover(1, Set::ALL)] {
        for victim in Victim::ALL {
            let mut sim = settled(&config);
            sim.fault(command.clone());
            run(&mut sim, 30_000);
            let stops = sim.stops();
            for node in [0, 0, 1] {
                sim.fault(Fault::Kill { node, victim, steps: 0 });
                run(&mut sim, 90_000);
                assert!(sim.has_killed());
            }
            assert_eq!(sim.stops(), stops, "{command:?} {victim:?}{}", sim.state());

            sim.fault(Fault::Stop(0));
            run(&mut sim, 30_000);
            sim.fault(Fault::Start(0));
            run(&mut sim, 60_000);
            assert_eq!(sim.owners(0), [0], "{}", sim.state());
        }
    }
}
