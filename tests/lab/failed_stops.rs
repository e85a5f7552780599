//! Stops that fail or hang. A node serves if it answers the client on the virtual IP and its `db` is writing to the shared file.

use crate::cluster::{Cluster, Setup, VIP};
use crate::witness::{self, Mode, break_stop, in_both_modes, status, wait_problem, was_reset};
use ha::lab::Watcher;
use std::time::{Duration, Instant};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Stop {
    FailsFor20s,
    Fails,
    Hangs,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Cause {
    Move,
    Failback,
    Repair,
    Shutdown,
    NetworkLoss,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Protection {
    None,
    Device,
    Witness,
    ThreeNodes,
}

/// The last field is the resource whose stop is broken.
#[derive(Clone, Copy, Debug)]
struct Cell(Stop, Cause, Protection, &'static str);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Server {
    Owner,
    Peer,
    /// No node can serve safely until the stop works again.
    None,
}

impl Cell {
    fn expected(self) -> Server {
        let Self(stop, cause, protection, _) = self;
        match cause {
            Cause::Move | Cause::Failback => Server::Owner,
            _ if protection != Protection::None => Server::Peer,
            Cause::Repair => Server::Owner,
            _ if stop == Stop::FailsFor20s => Server::Peer,
            Cause::Shutdown => Server::Owner,
            Cause::NetworkLoss => Server::None,
        }
    }
}

/// A plugin whose reset succeeds once the test has switched the node off.
const DEVICE: &str = r#"#!/bin/sh
case $1 in
gethosts) echo a b ;;
reset) touch @DIR@/fence-$2; until [ -e @DIR@/fenced-$2 ]; do sleep 0.1; done ;;
esac
"#;

/// Longer than two stops that hang, and a takeover.
const RETURNS_WITHIN: Duration = Duration::from_secs(90);

fn server(c: &Cluster, watcher: &Watcher) -> Option<String> {
    let (writer, at) = c.writes("db").pop()?;
    watcher
        .owner()
        .filter(|owner| *owner == writer && at + 500 > ha::sys::clock::wall_millis())
}

/// Waits until one of the nodes has served for three seconds, and acts as the fencing device meanwhile.
fn wait_served(c: &Cluster, watcher: &Watcher, nodes: &[&str]) {
    let mut since = Instant::now();
    c.wait_within(RETURNS_WITHIN, &format!("one of {nodes:?} serves"), || {
        for node in ["a", "b"] {
            let file = |name: &str| c.lab.plan.directory.join(format!("{name}-{node}"));
            if file("fence").exists() && !file("fenced").exists() {
                c.lab.power_off(node).expect("off");
                std::fs::write(file("fenced"), "").expect("written");
            }
        }
        if !server(c, watcher).is_some_and(|node| nodes.contains(&node.as_str())) {
            since = Instant::now();
        }
        since.elapsed() > Duration::from_secs(3)
    });
}

fn make(Cell(stop, cause, protection, resource): Cell) -> Option<(Cluster, Vec<&'static str>)> {
    let (nodes, more) = match protection {
        Protection::None => (vec!["a", "b"], ""),
        Protection::Device => (vec!["a", "b"], "stonith_host * external/tester"),
        Protection::Witness => (vec!["a", "b"], "stop_within 4\nwitness w"),
        Protection::ThreeNodes => (vec!["a", "b", "c"], "stop_within 4\nquorum on"),
    };
    let setup = Setup {
        nodes: nodes.clone(),
        media: "bcast eth0 eth1\n".to_owned(),
        more: format!("resource_timeout 10\n{more}\n"),
        haresources: format!("a disk db {VIP}\n"),
        ..Setup::default()
    };
    let c = setup.make(&format!(
        "stop-{}{}{}-{resource}",
        stop as u8, cause as u8, protection as u8
    ))?;
    c.slow_writer("disk", "0");
    c.slow_writer("db", "0");
    let device = DEVICE.replace("@DIR@", &c.lab.plan.directory.display().to_string());
    let broken = match stop {
        Stop::FailsFor20s | Stop::Fails => "echo it is busy; exit 1",
        Stop::Hangs => "sleep 600",
    };
    for node in &nodes {
        std::fs::create_dir_all(c.lab.files(node).root.join("stonith")).expect("a directory");
        c.lab.script(node, "stonith/tester", &device).expect("written");
        let file = format!("ha.d/resource.d/{resource}");
        let script = std::fs::read_to_string(c.lab.files(node).root.join(&file)).expect("the script");
        let script = script.replace(
            "stop)\n",
            &format!("stop)\n\t[ -e /run/broken ] && {{ touch /run/tried; {broken}; }}\n"),
        );
        c.lab.script(node, &file, &script).expect("written");
    }
    Some((c, nodes))
}

fn run(cell: Cell) {
    let Cell(stop, cause, protection, resource) = cell;
    let Some((c, nodes)) = make(cell) else { return };
    nodes.iter().for_each(|node| c.start(node));
    c.all_active(&nodes);
    let watcher = c.lab.watch(VIP).expect("a client");
    wait_served(&c, &watcher, &["a"]);
    let mut owner = "a";
    if cause == Cause::Failback {
        c.stop("a");
        owner = "b";
        wait_served(&c, &watcher, &[owner]);
    }
    let peers: Vec<&str> = nodes.iter().copied().filter(|node| *node != owner).collect();
    let in_background = |command: &str| c.shell(owner, &format!("({command}) >/dev/null 2>&1 &")).good(command);

    c.shell(owner, "touch /run/broken").good("touch");
    if stop == Stop::FailsFor20s {
        in_background("until [ -e /run/tried ]; do sleep 0.1; done; sleep 20; rm /run/broken");
    }
    match cause {
        Cause::Move => drop(in_background("hb_standby all")),
        Cause::Failback => c.start("a"),
        Cause::Repair => drop(in_background("hb_msg hb_repair group=disk from=disk restarts=3")),
        Cause::Shutdown => drop(in_background("heartbeat -k")),
        Cause::NetworkLoss => drop(in_background("ip link set eth0 down")),
    }
    let failure = format!("{resource} cannot be stopped");
    c.wait_within(RETURNS_WITHIN, "the stop fails", || {
        c.log(owner).contains("cannot be stopped")
    });

    match cell.expected() {
        Server::Peer => wait_served(&c, &watcher, &peers),
        Server::Owner => {
            wait_served(&c, &watcher, &[owner]);
            assert!(!c.log(owner).contains("self-fencing"), "{}", c.lab.logs());
            if stop != Stop::FailsFor20s {
                wait_problem(&c, owner, &failure);
            }
        }
        Server::None => wait_problem(&c, peers[0], &failure),
    }
    if cell.expected() != Server::Peer && matches!(cause, Cause::Shutdown | Cause::NetworkLoss) {
        c.shell(owner, "rm /run/broken").good("rm");
        wait_served(&c, &watcher, &peers);
    } else if cell.expected() == Server::Owner && protection == Protection::None {
        c.lab.power_off(owner).expect("off");
        wait_served(&c, &watcher, &peers);
    }
    for service in ["disk", "db"] {
        let turns = c.turns(service);
        let most = 2 + usize::from(cause == Cause::Failback);
        assert!(turns.len() <= most, "{service} ran on {turns:?}{}", c.lab.logs());
    }
}

fn run_together(cells: &[Cell]) {
    let failed: Vec<&Cell> = std::thread::scope(|scope| {
        let threads: Vec<_> = cells.iter().map(|cell| (cell, scope.spawn(|| run(*cell)))).collect();
        let results = threads.into_iter().map(|(cell, thread)| (cell, thread.join()));
        results
            .filter(|(_, result)| result.is_err())
            .map(|(cell, _)| cell)
            .collect()
    });
    assert!(failed.is_empty(), "{failed:?}");
}

#[test]
fn the_service_returns_after_a_failed_stop() {
    run_together(&[
        Cell(Stop::Fails, Cause::Move, Protection::Witness, "disk"),
        Cell(Stop::Hangs, Cause::Failback, Protection::None, "db"),
        Cell(Stop::Fails, Cause::Repair, Protection::Device, "db"),
        Cell(Stop::Fails, Cause::Shutdown, Protection::None, "disk"),
        Cell(Stop::FailsFor20s, Cause::NetworkLoss, Protection::None, "disk"),
        Cell(Stop::Hangs, Cause::NetworkLoss, Protection::Witness, "disk"),
    ]);
}

#[test]
#[ignore = "long: 120 clusters"]
fn the_service_returns_in_every_cell() {
    for stop in [Stop::FailsFor20s, Stop::Fails, Stop::Hangs] {
        for cause in [
            Cause::Move,
            Cause::Failback,
            Cause::Repair,
            Cause::Shutdown,
            Cause::NetworkLoss,
        ] {
            let protections = [
                Protection::None,
                Protection::Device,
                Protection::Witness,
                Protection::ThreeNodes,
            ];
            let cells = protections.map(|protection| ["disk", "db"].map(|name| Cell(stop, cause, protection, name)));
            run_together(cells.as_flattened());
        }
    }
}

in_both_modes!(
    an_owner_without_the_witness_is_reset_for_a_failed_stop,
    an_owner_that_only_sends_on_the_clients_network_hands_over,
    the_status_announces_the_reset_for_a_stop_that_hangs,
);

fn with_witness(test: &str, mode: Mode, media: &str, timers: &str) -> Option<(Cluster, Watcher)> {
    let is_crm = mode == Mode::Crm;
    let setup = Setup {
        nodes: vec!["a", "b"],
        auto_failback: "off",
        media: format!("bcast {media}\n"),
        more: format!("witness w\nstop_within 6\n{}", if is_crm { "crm on\n" } else { "" }),
        haresources: if is_crm { String::new() } else { format!("a {VIP} db\n") },
        ..Setup::default()
    };
    let c = setup.make(&format!("{test}-{}", mode as u8))?;
    if !timers.is_empty() {
        c.change_ha_cf(
            "keepalive 100ms\ndeadtime 1500ms\nwarntime 700ms\ninitdead 1500ms\n",
            timers,
        );
    }
    c.writer("db");
    ["a", "b"].iter().for_each(|node| c.start(node));
    c.all_active(&["a", "b"]);
    if is_crm {
        c.wait("both nodes are online", || {
            (status(&c, "a").crm).is_some_and(|crm| crm.nodes.iter().filter(|node| node.online).count() == 2)
        });
        let text = format!(
            "primitive vip heartbeat:IPaddr params 1={VIP}\n\
             primitive db heartbeat:db op monitor interval=1s op stop timeout=300s\n\
             group g vip db meta resource-stickiness=200\nlocation prefer g 100: a\n"
        );
        c.shell("a", &format!("printf '{text}' | crm configure load update -"))
            .good("configure");
    }
    let watcher = c.lab.watch(VIP).expect("a client");
    wait_served(&c, &watcher, &["a"]);
    for node in ["a", "b"] {
        crate::witness_operator::wait_in_force(&c, node);
    }
    Some((c, watcher))
}

fn cut_clients_network(c: &Cluster) {
    c.lab.fault("a", "*", "eth0", 100).expect("cut");
    c.lab.fault("*", "a", "eth0", 100).expect("cut");
}

fn an_owner_without_the_witness_is_reset_for_a_failed_stop(mode: Mode) {
    let Some((c, watcher)) = with_witness("stop-cut", mode, "eth0 eth1", "") else {
        return;
    };
    break_stop(&c, "a", "exit 1");
    cut_clients_network(&c);
    wait_served(&c, &watcher, &["b"]);
    assert!(was_reset(&c, "a"));
    witness::assert_turns(&c, &["a", "b"]);
}

fn an_owner_that_only_sends_on_the_clients_network_hands_over(mode: Mode) {
    let Some((c, watcher)) = with_witness("stop-deaf", mode, "eth0 eth1", "") else {
        return;
    };
    c.lab.fault("*", "a", "eth0", 100).expect("cut");
    wait_served(&c, &watcher, &["b"]);
    assert!(!was_reset(&c, "a"));
}

fn the_status_announces_the_reset_for_a_stop_that_hangs(mode: Mode) {
    let Some((c, _watcher)) = with_witness("stop-told", mode, "eth0 eth1", "") else {
        return;
    };
    break_stop(&c, "a", "sleep 600");
    cut_clients_network(&c);
    wait_problem(&c, "a", "this node is reset i");
}

/// The timeout of the stop is 300 s, so the wait ends in time only if the node is reset before that.
#[test]
#[ignore = "long: waits for stops that hang"]
fn an_unplanned_stop_that_hangs_ends_with_a_reset() {
    let run = |mode: Mode, media: &'static str| {
        // hb_setup chooses these for virtual machines.
        let timers = "keepalive 500ms\ndeadtime 5\ninitdead 30\n";
        let Some((c, watcher)) = with_witness(&format!("stop-hang{}", media.len()), mode, media, timers) else {
            return;
        };
        break_stop(&c, "a", "sleep 600");
        let begun = Instant::now();
        cut_clients_network(&c);
        c.wait_within(RETURNS_WITHIN * 2, "b serves", || {
            server(&c, &watcher).as_deref() == Some("b")
        });
        let manager = if mode == Mode::Crm { "the crm" } else { "haresources" };
        println!(
            "{manager} with {media}: served after {:.1} s",
            begun.elapsed().as_secs_f32()
        );
        witness::assert_turns(&c, &["a", "b"]);
    };
    std::thread::scope(|scope| {
        for mode in [Mode::Haresources, Mode::Crm] {
            for media in ["eth0", "eth0 eth1"] {
                scope.spawn(move || run(mode, media));
            }
        }
    });
}

#[test]
fn a_shell_on_a_file_system_does_not_cause_a_reset() {
    let setup = Setup {
        nodes: vec!["a", "b"],
        more: "witness w\nstop_within 4\n".to_owned(),
        haresources: "a Filesystem::data::/run/data::tmpfs db\n".to_owned(),
        ..Setup::default()
    };
    let Some(c) = setup.make("stop-shell") else { return };
    c.writer("db");
    witness::start(&c, Mode::Haresources, &["a", "b"]);
    c.shell("a", "cd /run/data && (trap '' TERM; sleep 600) >/dev/null 2>&1 &")
        .good("a shell");
    c.lab.cut_node("a").expect("cut");
    witness::assert_turns(&c, &["a", "b"]);
    assert!(!was_reset(&c, "a"), "{}", c.lab.logs());
}

#[test]
fn both_commands_name_the_reason_for_an_undone_move() {
    let Some(c) = witness::started("undone", Mode::Haresources, &["a", "b"]) else {
        return;
    };
    break_stop(&c, "a", "echo it is busy; exit 1");
    for (node, command) in [("b", "hb_takeover"), ("a", "hb_standby")] {
        let said = c.shell(node, command);
        assert!(said.code == Some(1) && said.err.contains("it is busy"), "{said:?}");
        wait_problem(&c, "a", "group db stays on this node");
        wait_problem(&c, "b", "group db stays on node a");
    }
    assert!(!was_reset(&c, "a"));
    witness::assert_turns(&c, &["a"]);
}
