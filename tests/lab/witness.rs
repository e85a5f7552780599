//! `witness` and `quorum on`, with haresources and with the crm. The service's shared file is the judge: two
//! simultaneous writers would alternate in it. The simulator checks the time limits.

use crate::cluster::{Cluster, Setup};
use crate::crm::stays;
use ha::base::json::Typed;
use ha::base::status::Status;
use std::time::Duration;

pub const WITNESS: &str = "witness";
/// Longer than the fencing delay of 8.5 s.
pub const LONG: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    Haresources,
    Crm,
}

/// Defines each scenario as two tests.
macro_rules! in_both_modes {
    ($($name:ident),* $(,)?) => { $(
        mod $name {
            #[test]
            fn with_haresources() {
                super::$name(super::Mode::Haresources);
            }

            #[test]
            fn with_the_crm() {
                super::$name(super::Mode::Crm);
            }
        }
    )* };
}
pub(crate) use in_both_modes;

in_both_modes!(
    the_loss_of_the_witness_alone_changes_nothing,
    a_partition_in_which_both_nodes_reach_the_witness_stops_nothing,
    an_isolated_owner_stops_before_the_standby_starts,
    an_owner_whose_stop_hangs_is_reset_even_if_the_witness_returns,
    a_frozen_or_killed_owner_is_reset,
    an_owner_whose_stop_fails_is_reset,
    maintenance_does_not_depend_on_the_witness,
    a_cold_start_in_a_partition_has_one_writer,
    the_failed_service_of_an_unreachable_owner_fails_over,
    the_death_of_one_process_does_not_end_the_lease,
    three_nodes_need_no_witness,
    a_hung_master_is_noticed_without_a_virtual_ip,
    a_standby_says_why_it_takes_nothing_over,
);

/// A cluster in which `db` prefers node a. heartbeat has not been started.
pub fn cluster(test: &str, mode: Mode, nodes: &[&'static str]) -> Option<Cluster> {
    let (suffix, crm, haresources) = match mode {
        Mode::Haresources => ("h", "", "a db\n"),
        Mode::Crm => ("c", "crm on\n", ""),
    };
    let setup = Setup {
        nodes: nodes.to_vec(),
        auto_failback: "off",
        more: format!(
            "{crm}stop_within 4\n{}\n",
            if nodes.len() == 2 { "witness w" } else { "quorum on" }
        ),
        haresources: haresources.to_owned(),
        ..Setup::default()
    };
    let c = setup.make(&format!("witness-{test}-{suffix}"))?;
    c.writer("db");
    Some(c)
}

pub fn started(test: &str, mode: Mode, nodes: &[&'static str]) -> Option<Cluster> {
    cluster(test, mode, nodes).inspect(|c| start(c, mode, nodes))
}

/// Starts these nodes, and waits until `db` is running on a and is protected.
pub fn start(c: &Cluster, mode: Mode, nodes: &[&'static str]) {
    nodes.iter().for_each(|node| c.start(node));
    c.all_active(nodes);
    if mode == Mode::Crm {
        c.wait("all nodes are online", || {
            status(c, "a")
                .crm
                .is_some_and(|crm| crm.nodes.iter().filter(|n| n.online).count() == nodes.len())
        });
        configure(c, "db", "a");
    }
    c.wait_writers("db", &["a"]);
    for node in nodes {
        c.wait("the protection is in force", || {
            status(c, node).quorum.is_some_and(|q| q.in_force && q.lease)
        });
    }
}

/// Fencing stays enabled, although there is no device.
fn configure(c: &Cluster, service: &str, node: &str) {
    let text = format!(
        "primitive {service} heartbeat:{service} op monitor interval=1s meta resource-stickiness=200\n\
         location prefer-{service} {service} 100: {node}\n"
    );
    c.shell("a", &format!("printf '{text}' | crm configure load update -"))
        .good("configure");
}

pub fn status(c: &Cluster, node: &str) -> Status {
    Status::from_json(&c.status(node))
}

#[track_caller]
pub fn wait_problem(c: &Cluster, node: &str, text: &str) {
    c.wait(&format!("{node} reports \"{text}\""), || {
        status(c, node)
            .problems
            .iter()
            .any(|problem| problem.text.contains(text))
    });
}

pub fn was_reset(c: &Cluster, node: &str) -> bool {
    c.lab.was_reset(node).expect("the lab answers")
}

/// The process of the writer, which changes with each restart.
pub fn writer(c: &Cluster, node: &str, service: &str) -> String {
    std::fs::read_to_string(c.lab.files(node).run().join(format!("{service}.pid"))).unwrap_or_default()
}

#[track_caller]
pub fn assert_undisturbed(c: &Cluster, before: &str) {
    c.wait_writers("db", &["a"]);
    assert_eq!(
        (writer(c, "a", "db").as_str(), c.turns("db")),
        (before, vec!["a".to_owned()]),
        "{}",
        c.lab.logs()
    );
}

#[track_caller]
pub fn assert_turns(c: &Cluster, turns: &[&str]) {
    c.wait_writers("db", &turns[turns.len() - 1..]);
    assert_eq!(c.turns("db"), turns, "{}", c.lab.logs());
}

/// Replaces the `stop` of the service on one node.
pub fn break_stop(c: &Cluster, node: &str, command: &str) {
    let script = std::fs::read_to_string(c.lab.files(node).ha_d().join("resource.d/db")).expect("the script");
    let script = script.replace("stop)\n", &format!("stop)\n\trunning && {{ {command}; }}\n"));
    c.lab.script(node, "ha.d/resource.d/db", &script).expect("written");
}

fn the_loss_of_the_witness_alone_changes_nothing(mode: Mode) {
    let Some(c) = started("alone", mode, &["a", "b"]) else {
        return;
    };
    let before = writer(&c, "a", "db");
    let responds = |expected: bool| {
        c.wait("the status follows the witness", || {
            status(&c, "a")
                .quorum
                .and_then(|q| q.witness)
                .is_some_and(|w| w.responds == expected)
        });
    };
    let checked = c.run("a", &["heartbeat", "-t"]);
    assert!(
        checked.out.contains("takes over after 8.5 s") && !checked.err.contains("witness 10"),
        "{checked:?}"
    );
    c.lab.power_off(WITNESS).expect("off");
    wait_problem(
        &c,
        "a",
        "is not responding: if b or this node fails now, all resources stop",
    );
    assert!(c.run("a", &["heartbeat", "-t"]).err.contains("witness 10.77.0.199: "));
    assert!(
        c.run("a", &["cl_status", "status", "--prometheus"])
            .out
            .contains("heartbeat_quorum_redundant 0")
    );
    c.lab.power_on(WITNESS).expect("on");
    responds(true);
    let reload = "kill -HUP $(cat /run/hb_witness.pid)";
    c.shell(WITNESS, &format!("sed -i s/1/2/ $HA_DIR/witness.d/lab && {reload}"))
        .good("a wrong key");
    responds(false);
    c.wait_log(WITNESS, "unknown key");
    c.shell(WITNESS, &format!("sed -i s/2/1/ $HA_DIR/witness.d/lab && {reload}"))
        .good("the right key");
    responds(true);
    c.lab.power_off("b").expect("off");
    stays("a is running", LONG, || !was_reset(&c, "a"));
    assert_undisturbed(&c, &before);
}

fn a_partition_in_which_both_nodes_reach_the_witness_stops_nothing(mode: Mode) {
    let Some(c) = started("both", mode, &["a", "b"]) else {
        return;
    };
    c.writer("web");
    if mode == Mode::Crm {
        configure(&c, "web", "b");
    } else {
        for node in ["a", "b"] {
            c.lab.write(node, "ha.d/haresources", "a db\nb web\n").expect("written");
            c.reload(node).good("reload");
        }
        c.wait("web has an owner", || !c.turns("web").is_empty());
        c.stable(&["a", "b"]);
        c.run("b", &["hb_takeover", "local"]);
    }
    c.wait_writers("web", &["b"]);
    let (before, turns) = (writer(&c, "a", "db"), c.turns("web"));
    c.lab.cut("a", "b").expect("cut");
    wait_problem(&c, "b", "node a is unreachable, but the witness is in contact with it");
    stays("no node is reset", LONG, || !was_reset(&c, "a") && !was_reset(&c, "b"));
    let crashed = writer(&c, "b", "web");
    c.shell("b", &format!("kill -9 {crashed}")).good("kill");
    if mode == Mode::Haresources {
        c.run("b", &["hb_msg", "hb_repair", "group=web", "restarts=3"])
            .good("repair");
    }
    c.wait("web is restarted", || {
        ![String::new(), crashed.clone()].contains(&writer(&c, "b", "web"))
    });
    c.wait_writers("web", &["b"]);
    c.lab.heal().expect("heal");
    c.all_active(&["a", "b"]);
    assert_undisturbed(&c, &before);
    assert_eq!(c.turns("web"), turns);
}

#[test]
fn with_the_crm_a_resource_that_stops_during_a_partition_starts_again_on_its_node() {
    let Some(c) = started("restart", Mode::Crm, &["a", "b"]) else {
        return;
    };
    for (service, node) in [("app", "a"), ("web", "b")] {
        c.writer(service);
        configure(&c, service, node);
        c.wait_writers(service, &[node]);
    }
    let before = writer(&c, "a", "db");
    c.lab.cut("a", "b").expect("cut");
    wait_problem(&c, "a", "node b is unreachable, but the witness is in contact with it");

    c.shell("a", "crm resource stop app").good("stop");
    c.wait_writers("app", &[]);
    c.shell("a", "crm resource start app").good("start");
    c.wait_writers("app", &["a"]);

    let script = std::fs::read_to_string(c.lab.files("a").ha_d().join("resource.d/app")).expect("the script");
    let install = |text: &str| c.lab.script("a", "ha.d/resource.d/app", text).expect("written");
    install(&script.replace("start)\n", "start)\n\texit 1\n"));
    c.shell("a", &format!("kill -9 {}", writer(&c, "a", "app")))
        .good("kill");
    c.wait("the start has failed", || {
        c.run("a", &["cibadmin", "-Q"]).out.contains("fail-count-app#start_0")
    });
    c.wait_writers("app", &[]);
    install(&script);
    c.shell("a", "crm resource cleanup app").good("cleanup");
    c.wait_writers("app", &["a"]);

    assert_undisturbed(&c, &before);
    assert!(c.turns("app").iter().all(|node| node == "a"));
    assert_eq!(c.turns("web"), ["b"]);
}

fn an_isolated_owner_stops_before_the_standby_starts(mode: Mode) {
    let Some(c) = started("isolated", mode, &["a", "b"]) else {
        return;
    };
    c.lab.cut_node("a").expect("cut");
    wait_problem(&c, "b", "waiting for node a to self-fence: takeover possible in");
    assert_turns(&c, &["a", "b"]);
    c.lab.heal().expect("heal");
    c.wait("a has a lease again", || {
        status(&c, "a").quorum.is_some_and(|q| q.lease)
    });
    // Now the owner is only deaf.
    c.lab.cut_one_way("*", "b").expect("cut");
    assert_turns(&c, &["a", "b", "a"]);
    c.lab.cut("*", "*").expect("cut");
    c.wait_writers("db", &[]);
    c.lab.heal().expect("heal");
    let count = c.writes("db").len();
    c.wait("one node writes again", || c.writes("db").len() > count + 10);
    assert!(
        c.turns("db").len() <= 4 && !was_reset(&c, "a") && !was_reset(&c, "b"),
        "{}",
        c.lab.logs()
    );
}

fn an_owner_whose_stop_hangs_is_reset_even_if_the_witness_returns(mode: Mode) {
    let Some(c) = started("hangs", mode, &["a", "b"]) else {
        return;
    };
    break_stop(&c, "a", "sleep 600");
    c.lab.cut("a", "b").expect("cut");
    c.shell(WITNESS, "ip route add blackhole 10.77.0.1").good("ip");
    c.wait_log("a", "this node is self-fencing");
    c.shell(WITNESS, "ip route del blackhole 10.77.0.1").good("ip");
    assert_turns(&c, &["a", "b"]);
    assert!(was_reset(&c, "a"));
    c.lab.heal().expect("heal");
    c.start("a");
    wait_problem(
        &c,
        "a",
        "this node was reset while self-fencing because its quorum lease has expired",
    );
}

fn a_frozen_or_killed_owner_is_reset(mode: Mode) {
    let Some(c) = started("frozen", mode, &["a", "b"]) else {
        return;
    };
    c.lab.freeze("a").expect("freeze");
    assert_turns(&c, &["a", "b"]);
    assert!(was_reset(&c, "a"));
    c.start("a");
    c.all_active(&["a", "b"]);
    // The service outlives heartbeat, and a new daemon must not postpone the reset.
    let daemons: Vec<String> = c.processes("b", "").iter().map(u32::to_string).collect();
    // The lease expires within deadtime.
    let script = format!("kill -STOP {0}; kill -9 {0}; sleep 1.5; heartbeat", daemons.join(" "));
    c.shell("b", &script);
    assert_turns(&c, &["a", "b", "a"]);
    assert!(!c.lab.ask("status").expect("status").contains("node b on"));
}

fn an_owner_whose_stop_fails_is_reset(mode: Mode) {
    let Some(c) = started("fails", mode, &["a", "b"]) else {
        return;
    };
    break_stop(&c, "a", "exit 1");
    let _move = match mode {
        Mode::Haresources => c.spawn("a", &["hb_msg", "hb_repair", "group=db", "restarts=0"]),
        Mode::Crm => c.spawn("b", &["crm", "node", "standby", "a"]),
    };
    c.wait("a is reset", || was_reset(&c, "a"));
    assert_turns(&c, &["a", "b"]);
}

fn maintenance_does_not_depend_on_the_witness(mode: Mode) {
    let Some(c) = started("maintenance", mode, &["a", "b"]) else {
        return;
    };
    let before = writer(&c, "a", "db");
    c.lab.power_off(WITNESS).expect("off");
    c.stop("b");
    stays("no node is reset", LONG / 2, || {
        !was_reset(&c, "a") && !was_reset(&c, "b")
    });
    c.start("b");
    c.wait("the waiver has ended", || {
        status(&c, "b").quorum.is_some_and(|q| q.lease && !q.marked)
    });
    c.all_active(&["a", "b"]);
    c.stop("b");
    assert_undisturbed(&c, &before);
    c.lab.power_off("a").expect("off");
    c.start("b");
    wait_problem(&c, "b", "if a is powered off, run meatclient -c a");
    assert_eq!(c.turns("db"), ["a"]);
    c.run("b", &["meatclient", "-c", "a", "-w"]).good("meatclient");
    assert_turns(&c, &["a", "b"]);
}

fn a_cold_start_in_a_partition_has_one_writer(mode: Mode) {
    let Some(c) = started("cold", mode, &["a", "b"]) else {
        return;
    };
    for node in ["b", "a"] {
        c.lab.power_off(node).expect("off");
    }
    let count = c.writes("db").len();
    c.lab.cut("a", "b").expect("cut");
    c.start("b");
    c.start("a");
    c.wait("one node writes", || c.writes("db").len() > count + 30);
    let mut writers: Vec<String> = c.writes("db").into_iter().skip(count).map(|(node, _)| node).collect();
    writers.dedup();
    assert_eq!(writers.len(), 1, "{}", c.lab.logs());
}

fn the_failed_service_of_an_unreachable_owner_fails_over(mode: Mode) {
    let Some(c) = started("failed", mode, &["a", "b"]) else {
        return;
    };
    c.lab.cut("a", "b").expect("cut");
    c.wait("a knows that b would take over", || {
        let is_dead = c.node_status("a", "b") == "dead";
        is_dead && status(&c, "a").quorum.is_some_and(|q| q.awaited.is_empty())
    });
    let script = "sed -i 's/^start)$/start) exit 1/' $HA_DIR/resource.d/db; kill -9 $(cat /run/db.pid)";
    c.shell("a", script).good("a broken service");
    if mode == Mode::Haresources {
        c.run("a", &["hb_msg", "hb_repair", "group=db", "restarts=0"])
            .good("repair");
    }
    assert_turns(&c, &["a", "b"]);
    assert!(!was_reset(&c, "a"));
}

fn the_death_of_one_process_does_not_end_the_lease(mode: Mode) {
    let Some(c) = started("process", mode, &["a", "b"]) else {
        return;
    };
    let before = writer(&c, "a", "db");
    for title in ["core process", "master control process", "heir"] {
        let old = c.processes("a", title);
        c.shell("a", &format!("kill -9 {}", old[0])).good("kill");
        c.wait("the process is replaced", || {
            let new = c.processes("a", title);
            new.len() == 1 && new != old && c.processes("a", "heir").len() == 1
        });
        c.all_active(&["a", "b"]);
        c.reload("a").good("reload");
    }
    c.lab.loss("*", "*", 30).expect("loss");
    stays("a is running", LONG, || !was_reset(&c, "a"));
    assert_undisturbed(&c, &before);
}

fn three_nodes_need_no_witness(mode: Mode) {
    let Some(c) = started("three", mode, &["a", "b", "c"]) else {
        return;
    };
    c.lab.cut_node("a").expect("cut");
    c.wait("another node writes", || c.turns("db").len() > 1);
    let heir = c.turns("db")[1].clone();
    assert_turns(&c, &["a", &heir]);
    assert!(!was_reset(&c, "a"));
    wait_problem(&c, &heir, "no spare vote");
    c.lab.heal().expect("heal");
    c.all_active(&["a", "b", "c"]);
    c.stop(&heir);
    c.wait("a third node writes", || c.turns("db").len() > 2);
    assert_turns(&c, &["a", &heir, &c.turns("db")[2]]);
}

fn a_hung_master_is_noticed_without_a_virtual_ip(mode: Mode) {
    let Some(c) = started("master", mode, &["a", "b"]) else {
        return;
    };
    let master = c.processes("a", "master control process")[0];
    c.shell("a", &format!("kill -STOP {master}")).good("kill");
    assert_turns(&c, &["a", "b"]);
}

#[test]
fn the_daemon_resets_its_node_if_the_watchdog_does_not() {
    let Some(c) = started("no-bark", Mode::Haresources, &["a", "b"]) else {
        return;
    };
    // This sets the timeout of the lab's watchdog.
    std::fs::write(c.lab.files("a").watchdog(), "3600\n").expect("written");
    break_stop(&c, "a", "sleep 600");
    c.lab.cut_node("a").expect("cut");
    assert_turns(&c, &["a", "b"]);
    assert!(was_reset(&c, "a"));
}

#[test]
fn a_resource_that_requires_nothing_still_needs_quorum() {
    let Some(c) = started("nothing", Mode::Crm, &["a", "b"]) else {
        return;
    };
    c.writer("web");
    configure(&c, "web", "b");
    let script = "crm configure property stonith-enabled=false && crm_resource -r db -m -p requires -v nothing";
    c.shell("a", script).good("configure");
    c.wait_writers("web", &["b"]);
    c.lab.cut("a", "b").expect("cut");
    wait_problem(&c, "b", "node a is unreachable, but the witness is in contact with it");
    stays("only a writes", LONG / 2, || c.turns("db") == ["a"]);
}

#[test]
fn the_last_node_to_stop_can_start_alone() {
    let Some(c) = started("last", Mode::Haresources, &["a", "b"]) else {
        return;
    };
    c.stop("b");
    c.stop("a");
    c.start("a");
    c.wait_writers("db", &["a"]);
}

#[test]
fn a_reload_opens_a_watchdog_that_was_missing() {
    let Some(c) = cluster("late-dog", Mode::Haresources, &["a", "b"]) else {
        return;
    };
    let device = c.lab.files("a").watchdog();
    let away = device.with_extension("away");
    std::fs::rename(&device, &away).expect("moved");
    c.start("a");
    wait_problem(&c, "a", "the watchdog is unusable");
    std::fs::rename(&away, &device).expect("moved");
    c.reload("a").good("reload");
    c.wait_writers("db", &["a"]);
}

#[test]
fn the_witness_is_reached_at_any_of_its_addresses_even_if_its_name_stops_resolving() {
    let Some(c) = cluster("addresses", Mode::Haresources, &["a", "b"]) else {
        return;
    };
    c.shell(WITNESS, "ip address add 10.77.0.198/24 dev eth0").good("ip");
    // Nothing answers at the first address, and replies from the primary one are dropped.
    let script = "printf '10.77.0.197 w.lab\\n10.77.0.198 w.lab\\n' >/run/hosts && mount --bind /run/hosts /etc/hosts &&
        echo 'multi on' >/run/host.conf && mount --bind /run/host.conf /etc/host.conf &&
        sed -i 's/^witness .*/witness w.lab/' $HA_DIR/ha.cf &&
        nft 'add table ip t; add chain ip t c { type filter hook input priority 0; }; add rule ip t c ip saddr 10.77.0.199 drop'";
    c.shell("a", script).good("setup");
    c.start("a");
    c.wait_writers("db", &["a"]);
    let before = writer(&c, "a", "db");
    let core = c.processes("a", "core")[0];
    c.shell("a", &format!(": >/run/hosts; kill -9 {core}")).good("kill");
    stays("a is not reset", LONG / 2, || !was_reset(&c, "a"));
    assert_undisturbed(&c, &before);
}

fn a_standby_says_why_it_takes_nothing_over(mode: Mode) {
    let Some(c) = started("parked", mode, &["a", "b"]) else {
        return;
    };
    c.run("b", &["hb_maintenance", "standby"]).good("standby");
    c.lab.power_off("a").expect("off");
    wait_problem(&c, "b", "because this node is in standby; run hb_maintenance online");
    c.run("b", &["hb_maintenance", "online"]).good("online");
    assert_turns(&c, &["a", "b"]);
}
