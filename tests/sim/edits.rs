//! Random edits of haresources, which the nodes load in any order and with any delay. No resource may ever run twice,
//! and afterwards exactly the resources of the last file must be running. Some clusters have cut links meanwhile,
//! and in some a process is killed. The edits either regroup the resources or change their arguments.
//!
//! `SIM_COUNT` and `SIM_FIRST` select other seeds.

use crate::dependencies::with_files;
use crate::judge::tolerate;
use crate::model::evidence::Tally;
use crate::model::machine::{instance, script_of};
use crate::model::plan::{Config, Victim};
use crate::model::{Fault, Sim};
use crate::relay::cut_links;
use crate::schedules::variable;
use ha_base::time::Duration;
use ha_heartbeat_model::groups::Set;
use ha_heartbeat_model::messaging::random::Random;

const ADDRESSES: [&str; 4] = ["10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4"];
const SERVICES: [&str; 4] = ["disk", "db", "web", "mail"];
/// The first file, and the edits.
const FILES: usize = 3;

pub fn shuffled<T>(random: &mut Random, mut items: Vec<T>) -> Vec<T> {
    for i in (1..items.len()).rev() {
        items.swap(i, random.below(i as u64 + 1) as usize);
    }
    items
}

/// One to three lines. Most resources appear in most files, in any line.
fn file(random: &mut Random, nodes: usize) -> String {
    let count = 1 + random.below(3) as usize;
    let mut lines: Vec<Vec<&str>> = vec![Vec::new(); count];
    let addresses = shuffled(random, ADDRESSES.to_vec());
    for (i, resource) in addresses.into_iter().chain(SERVICES).enumerate() {
        let line = if i < count {
            i
        } else {
            random.below(count as u64) as usize
        };
        let is_spare_address = (count..ADDRESSES.len()).contains(&i);
        if random.below(6) < if is_spare_address { 1 } else { 5 } {
            lines[line].push(resource);
        }
    }
    let lines = lines.iter().filter(|line| !line.is_empty());
    lines
        .map(|line| format!("n{} {}\n", 1 + random.below(nodes as u64), line.join(" ")))
        .collect()
}

/// Gives each service one of two instances, with or without an option.
fn with_arguments(random: &mut Random, file: &str) -> String {
    let mut file = file.to_owned();
    for service in SERVICES {
        let arguments = ["old", "old", "old", "old::noatime", "new"][random.below(5) as usize];
        file = file.replace(service, &format!("{service}::{arguments}"));
    }
    file
}

/// Checks that exactly the instance that the file lists is running, if any.
fn check_script(sim: &Sim, file: &str, script: &str) -> Result<(), String> {
    let listed = file.split_whitespace().filter(|word| script_of(word) == script);
    let wanted: Vec<_> = listed.map(|word| instance(&word.parse().unwrap())).collect();
    let found = sim.instances_of(script);
    if found != wanted {
        return Err(sim.report(&format!("{found:?} are running instead of {wanted:?}")));
    }
    Ok(())
}

pub fn check_running(sim: &Sim, file: &str) -> Result<(), String> {
    let mut scripts = ADDRESSES.into_iter().chain(SERVICES);
    scripts.try_for_each(|script| check_script(sim, file, script))
}

fn edit_twice(sim: &mut Sim, random: &mut Random, with_cuts: bool) -> Result<(), String> {
    let (nodes, files) = (sim.config.nodes, sim.config.files.clone());
    let settle = Duration::from_secs(30);
    sim.fault(Fault::Weather {
        loss: random.below(2) as u8 * 5,
        repeats: 2,
        delay: Duration::from_millis(random.below(20)),
        jitter: Duration::from_millis(random.below(20)),
    });
    sim.run_for(settle)?;
    for (variant, file) in files.iter().enumerate().skip(1) {
        if with_cuts {
            cut_links(sim, random);
        }
        for node in shuffled(random, (0..nodes).collect()) {
            let other = random.below(nodes as u64) as usize;
            match random.below(8) {
                0 => sim.fault(Fault::Standby(other, Set::ALL)),
                1 => sim.fault(Fault::Takeover(other, Set::ALL)),
                _ => {}
            }
            let longest = [1, 100, 3000, 20_000][random.below(4) as usize];
            sim.run_for(Duration::from_millis(random.below(longest)))?;
            // Some administrators restart the node instead of reloading it.
            match random.below(8) {
                0 if !with_cuts => sim.fault(Fault::Stop(node)),
                1 if !with_cuts => sim.fault(Fault::PowerOff(node)),
                _ => {
                    sim.fault(Fault::ReloadOne(node, variant));
                    if !with_cuts && random.below(4) == 0 {
                        let (victim, steps) = (Victim::ALL[random.below(3) as usize], random.below(30));
                        sim.fault(Fault::Kill { node, victim, steps });
                    }
                    continue;
                }
            }
            sim.run_for(Duration::from_secs(15))?;
            sim.fault(Fault::ReloadOne(node, variant));
            sim.fault(Fault::Start(node));
        }
        // The next edit may come before this one is complete.
        if variant + 1 < files.len() && random.below(3) == 0 {
            continue;
        }
        sim.run_for(settle)?;
        // A master that dies before it has saved the files loses the reload, so the administrator repeats it.
        for node in 0..nodes {
            if !sim.has_loaded(node, variant) {
                sim.fault(Fault::ReloadOne(node, variant));
                sim.run_for(settle)?;
            }
        }
        check_running(sim, file)?;
    }
    Ok(())
}

pub fn simulate(seed: u64, keeps_trace: bool) -> (Sim, Result<(), String>) {
    let mut random = Random::new(seed);
    let nodes = [2, 2, 3, 4, 2, 3, 4, 5][seed as usize % 8];
    let mut files: Vec<String> = (0..FILES).map(|_| file(&mut random, nodes)).collect();
    if seed % 3 == 2 {
        files = (0..FILES).map(|_| with_arguments(&mut random, &files[0])).collect();
    }
    if random.below(4) == 0 {
        files[2] = files[0].clone();
    }
    let config = Config {
        auto_failback: ["on", "off"][random.below(2) as usize],
        groups: Vec::new(),
        strict: true,
        files,
        script: (Duration::from_millis(5), Duration::from_millis(600)),
        doubtful: seed.is_multiple_of(5),
        keeps_trace,
        ..Config::slow(nodes)
    };
    let mut sim = Sim::started(seed, config);
    let result = edit_twice(&mut sim, &mut random, nodes > 2 && seed % 8 >= 4);
    (sim, result)
}

#[test]
fn no_resource_runs_twice_or_is_lost_when_haresources_is_edited() {
    judge_seeds("edits", 150, |seed| simulate(seed, false));
}

/// Runs the first `count` seeds, or those that the environment selects.
pub fn judge_seeds(title: &str, count: u64, simulate: impl Fn(u64) -> (Sim, Result<(), String>)) {
    let first = variable("SIM_FIRST").unwrap_or(0);
    let mut failures = Vec::new();
    let mut tally = Tally::default();
    for seed in first..first + variable("SIM_COUNT").unwrap_or(count) {
        let (sim, result) = simulate(seed);
        tally.add(sim.evidence());
        if let Err(why) = result {
            eprintln!("FAILED: {}", why.lines().next().unwrap_or(""));
            failures.push(format!("{why}\n{}", sim.config.files.join("--\n")));
        }
    }
    tally.print(title);
    assert!(
        failures.is_empty(),
        "{} failed. The first:\n{}",
        failures.len(),
        failures[0]
    );
}

/// Two settled nodes with the first of these files. Every script takes a second.
pub fn pair(files: &[&str], fencing: &'static str) -> Sim {
    let config = Config {
        auto_failback: "off",
        groups: Vec::new(),
        strict: true,
        files: files.iter().map(|file| (*file).to_owned()).collect(),
        script: (Duration::from_secs(1), Duration::from_secs(1)),
        fencing,
        ..Config::slow(2)
    };
    let mut sim = Sim::started(1, config);
    run(&mut sim, 60_000);
    sim
}

#[track_caller]
fn run(sim: &mut Sim, millis: u64) {
    if let Err(why) = sim.run_for(Duration::from_millis(millis)) {
        panic!("{why}");
    }
}

#[track_caller]
fn assert_on(sim: &Sim, resource: &str, nodes: &[usize]) {
    assert_eq!(sim.running_on(resource), nodes, "{}", sim.report(resource));
}

fn scripts_fail(sim: &mut Sim, start_fails: u64, stop_fails: u64) {
    sim.fault(Fault::Scripts {
        start_fails,
        stop_fails,
    });
}

#[test]
fn a_resource_of_a_lost_node_is_not_added_before_that_node_is_fenced() {
    let files = ["n1 10.0.0.1 web\nn2 10.0.0.2 db\n", "n1 10.0.0.1 web db\n"];
    let mut sim = pair(&files, "external/sim");
    sim.fault(Fault::Device { fails: 1000 });
    sim.fault(Fault::ReloadOne(0, 1));
    run(&mut sim, 10_000);
    sim.fault(Fault::Freeze(1));
    run(&mut sim, 30_000);
    assert!(!sim.running_on("db").contains(&0), "{}", sim.report("db"));
}

#[test]
fn an_edit_that_is_reverted_while_it_is_applied_loses_nothing() {
    let mut sim = pair(&["n1 10.0.0.1 web db\n", "n1 10.0.0.1 db\n"], "");
    sim.fault(Fault::ReloadOne(0, 1));
    run(&mut sim, 500);
    sim.fault(Fault::ReloadOne(0, 0));
    run(&mut sim, 30_000);
    assert_on(&sim, "web", &[0]);
    assert_on(&sim, "db", &[0]);
}

#[test]
fn a_group_left_by_a_killed_daemon_can_be_edited() {
    let mut sim = pair(&["n1 10.0.0.1 web db\n", "n1 10.0.0.1 web\n"], "");
    tolerate(&mut sim, "edited-leftover-is-restarted");
    sim.fault(Fault::PowerOff(1));
    let back_after = Duration::from_secs(1_000_000);
    sim.fault(Fault::DaemonDies { node: 0, back_after });
    sim.fault(Fault::Start(0));
    sim.fault(Fault::ReloadOne(0, 1));
    run(&mut sim, 60_000);
    assert_on(&sim, "10.0.0.1", &[0]);
    assert_on(&sim, "web", &[0]);
    assert_on(&sim, "db", &[]);
}

#[test]
fn a_group_can_be_reloaded_while_it_moves_after_a_failed_addition() {
    let mut sim = pair(&["n1 10.0.0.1 web\n", "n1 10.0.0.1 web db\n"], "");
    scripts_fail(&mut sim, 1000, 0);
    sim.fault(Fault::Reload(1));
    run(&mut sim, 30_000);
    assert_on(&sim, "web", &[0]);
    scripts_fail(&mut sim, 0, 0);
    sim.fault(Fault::Standby(0, Set::ALL));
    run(&mut sim, 500);
    sim.fault(Fault::ReloadOne(0, 1));
    run(&mut sim, 30_000);
    assert_on(&sim, "db", &[1]);
}

#[test]
fn a_group_fails_over_if_a_replaced_resource_cannot_start() {
    let mut sim = pair(&["n1 10.0.0.1 disk web\n", "n1 10.0.0.1 db web\n"], "");
    scripts_fail(&mut sim, 1000, 0);
    sim.fault(Fault::Reload(1));
    // web and disk have stopped, and the start of db has begun.
    run(&mut sim, 4_500);
    scripts_fail(&mut sim, 0, 0);
    run(&mut sim, 60_000);
    assert_on(&sim, "web", &[1]);
}

#[test]
fn services_keep_running_while_their_new_dependency_is_in_use_elsewhere() {
    let files = ["n1 10.0.0.1 disk web\nn2 10.0.0.2 db\n", "n1 10.0.0.1 db web\n"];
    let mut sim = pair(&files, "");
    sim.fault(Fault::ReloadOne(0, 1));
    run(&mut sim, 30_000);
    assert_on(&sim, "web", &[0]);
    sim.fault(Fault::ReloadOne(1, 1));
    run(&mut sim, 30_000);
    check_running(&sim, files[1]).unwrap_or_else(|why| panic!("{why}"));
}

#[test]
fn a_removed_resource_that_cannot_be_stopped_leaves_the_rest_running() {
    let mut sim = pair(&["n1 10.0.0.1 web db\n", "n1 10.0.0.1 web\n"], "");
    sim.refuse_to_stop("db");
    sim.fault(Fault::Reload(1));
    run(&mut sim, 120_000);
    for resource in ["10.0.0.1", "web", "db"] {
        assert_on(&sim, resource, &[0]);
    }
}

/// Both nodes have the resource in a group of their own, and become active at about the same time.
#[test]
fn only_one_of_two_starting_nodes_with_different_files_starts_a_resource() {
    for seed in 0..20 {
        let config = Config {
            groups: Vec::new(),
            strict: true,
            files: vec!["n1 web db\n".to_owned(), "n2 mail db\n".to_owned()],
            ..Config::slow(2)
        };
        let mut sim = Sim::new(seed, crate::model::Plan::new(config, Vec::new()));
        let delay = Duration::from_millis(200);
        sim.fault(Fault::Weather {
            loss: 0,
            repeats: 0,
            delay,
            jitter: Duration::ZERO,
        });
        sim.fault(Fault::Start(0));
        run(&mut sim, 1000 + seed * 100);
        sim.fault(Fault::ReloadOne(1, 1));
        sim.fault(Fault::Start(1));
        run(&mut sim, 30_000);
        assert_eq!(sim.running_on("db").len(), 1);
    }
}

#[test]
fn an_edit_stops_nothing_until_the_dead_standby_has_been_fenced() {
    for files in [
        ["n1 10.0.0.1 db::old\n", "n1 10.0.0.1 db::new\n"],
        ["n1 db::old\n", "n1 db::new\n"],
        ["n1 10.0.0.1 db::old\n", "n1 10.0.0.1\nn1 db::new\n"],
        ["n1 10.0.0.1\nn1 db::old\n", "n1 10.0.0.1 db::new\n"],
    ] {
        let mut sim = pair(&files, "external/sim");
        sim.fault(Fault::Device { fails: 1000 });
        sim.fault(Fault::Breakdown(1));
        run(&mut sim, 30_000);
        sim.fault(Fault::ReloadOne(0, 1));
        run(&mut sim, 30_000);
        assert_on(&sim, "db::old", &[0]);
        sim.fault(Fault::Device { fails: 0 });
        run(&mut sim, 200_000);
        assert_on(&sim, "db::new", &[0]);
    }
}

/// Reloads all nodes at once, with a fault at any moment from two seconds before that to two seconds after it.
fn reload_around(nodes: usize, files: [&str; 2], faults: &[Fault]) {
    for millis in (0..4000).step_by(100) {
        let mut sim = with_files(nodes, &files);
        for fault in faults {
            sim.at(sim.now() + Duration::from_millis(millis), fault.clone());
        }
        for node in 0..nodes {
            sim.at(sim.now() + Duration::from_secs(2), Fault::ReloadOne(node, 1));
        }
        let result = sim.run_for(Duration::from_secs(90));
        if let Err(why) = result.and_then(|()| check_running(&sim, files[1])) {
            panic!("at {millis} ms: {why}");
        }
    }
}

#[test]
fn a_queued_move_does_not_block_the_reload_that_the_current_move_needs() {
    let files = [
        "n2 10.0.0.1 web::old\nn1 10.0.0.2 disk::old\nn2 10.0.0.3\n",
        "n2 10.0.0.1 web::new\nn1 10.0.0.2 disk::new\nn2 10.0.0.3\n",
    ];
    reload_around(3, files, &[Fault::Standby(1, Set::ALL), Fault::Takeover(2, Set::ALL)]);
}

#[test]
fn a_takeover_of_a_new_family_from_two_nodes_does_not_wait_for_itself() {
    let files = [
        "n1 10.0.0.2 mail\nn3 10.0.0.3 web\n",
        "n2 10.0.0.1 db\nn2 10.0.0.2 mail\nn2 10.0.0.3 web\n",
    ];
    reload_around(3, files, &[Fault::Takeover(1, Set::ALL)]);
}

#[test]
fn a_new_disk_is_not_mounted_while_the_old_line_of_its_database_is_stopping() {
    reload_around(2, ["n1 db web mail\n", "n1 disk\nn1 10.0.0.1 db web mail\n"], &[]);
}

#[test]
fn a_removed_line_does_not_restart_after_its_disk_has_been_handed_over() {
    let files = ["n2 10.0.0.1 disk db\nn2 10.0.0.2 web\n", "n3 10.0.0.1\nn2 disk web\n"];
    let mut sim = with_files(4, &files);
    // The reload waits for this node's confirmation.
    sim.fault(Fault::Freeze(3));
    for node in 0..3 {
        sim.fault(Fault::ReloadOne(node, 1));
    }
    sim.fault(Fault::Takeover(0, Set::ALL));
    sim.run_for(Duration::from_secs(60)).unwrap();
    check_running(&sim, files[1]).unwrap();
}

#[test]
fn a_database_waits_for_a_disk_that_is_moving_into_its_line() {
    let files = [
        "n1 disk\nn2 10.0.0.2 web\nn1 10.0.0.1 db\n",
        "n1 10.0.0.1 disk db web\n",
    ];
    let mut sim = with_files(2, &files);
    for node in 0..2 {
        sim.fault(Fault::ReloadOne(node, 1));
        sim.run_for(Duration::from_secs(30)).unwrap();
    }
    check_running(&sim, files[1]).unwrap();
}
