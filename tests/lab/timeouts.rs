//! The harness itself: an expired wait counts as a timeout, which is retried, only if the cluster did nothing wrong.

use crate::cluster::{Cluster, Setup, VIP};
use crate::wait::MARKER;
use ha::lab::Watcher;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

const NODES: [&str; 2] = ["hello", "web"];

/// The first line of the panic message of a wait that expires.
fn failure(c: &mut Cluster, wait: impl FnOnce(&Cluster)) -> String {
    // `wait_writers` observes nothing during its first second.
    let bound = std::mem::replace(&mut c.bound, Duration::from_millis(1500));
    let panic = catch_unwind(AssertUnwindSafe(|| wait(c))).expect_err("the wait expires");
    c.bound = bound;
    let message = panic.downcast::<String>().expect("a message");
    message.lines().next().unwrap_or_default().to_owned()
}

fn never(c: &Cluster) {
    c.wait("nothing", || false);
}

#[track_caller]
fn assert_timeout(c: &mut Cluster, wait: impl FnOnce(&Cluster)) {
    let message = failure(c, wait);
    assert!(message.starts_with(MARKER), "{message}");
}

#[track_caller]
fn assert_violation(c: &mut Cluster, wait: impl FnOnce(&Cluster), evidence: &str) {
    let message = failure(c, wait);
    assert!(!message.starts_with(MARKER) && message.contains(evidence), "{message}");
}

fn run_script(c: &Cluster, node: &str, line: &str) {
    c.shell(node, &format!("$HA_DIR/resource.d/{line}")).good(line);
}

#[test]
fn an_expired_wait_is_a_timeout_unless_the_wrong_node_took_over() {
    let mut setup = Setup::haresources(&format!("hello {VIP} db\n"));
    setup.deadtime = "10";
    let Some(mut c) = setup.make("expired-move") else {
        return;
    };
    c.writer("db");
    NODES.iter().for_each(|node| c.start(node));
    let watcher = c.watch(VIP);
    c.wait_owner(&watcher, "hello", 0);
    c.wait_writers("db", &["hello"]);
    c.all_active(&NODES);
    c.stable(&NODES);
    let since = Watcher::now();
    assert_timeout(&mut c, never);
    assert_timeout(&mut c, |c| c.wait_owner(&watcher, "web", since));
    assert_timeout(&mut c, |c| c.wait_writers("db", &["web"]));

    c.run("hello", &["hb_standby"]).good("hb_standby");
    c.wait_owner(&watcher, "web", since);
    c.wait("web writes", || c.turns("db") == NODES);
    assert_timeout(&mut c, never);
    assert_violation(&mut c, |c| c.wait_owner(&watcher, "hello", since), "web acquired");
    assert_violation(&mut c, |c| c.wait_writers("db", &["hello"]), "web acquired");
}

#[test]
fn an_expired_wait_during_or_after_a_split_brain_is_a_violation() {
    let Some(mut c) = Setup::default().started("expired-split") else {
        return;
    };
    c.lab.cut("hello", "web").expect("cut");
    c.wait("both nodes have the address", || {
        let has_it = |node: &&str| c.shell(node, "ip address").out.contains(&format!(" {VIP}/"));
        NODES.iter().all(has_it)
    });
    assert_violation(&mut c, never, "have 10.77.0.100 at the same time");

    let watcher = c.watch(VIP);
    c.wait("both nodes answer", || watcher.owners() == NODES);
    c.lab.power_off("web").expect("off");
    c.wait_owner(&watcher, "hello", Watcher::now());
    assert_violation(&mut c, never, "answered for 10.77.0.100");
    drop(watcher);
    assert_violation(&mut c, never, "answered for 10.77.0.100");
}

#[test]
fn an_expired_wait_is_a_violation_after_a_crash_but_not_after_a_kill() {
    let setup = Setup {
        more: "respawn root /bin/sleep 1000\n".into(),
        ..Setup::default()
    };
    let Some(mut c) = setup.started("expired-crash") else {
        return;
    };
    let kill = |c: &Cluster, signal: u8| {
        c.wait("the client is killed", || {
            c.shell("web", &format!("kill -{signal} $(pidof sleep)")).code == Some(0)
        });
        c.wait_log("web", &format!("was killed by signal {signal}"));
    };
    kill(&c, 9);
    assert_timeout(&mut c, never);
    kill(&c, 6);
    assert_violation(&mut c, never, "a program crashed");
}

#[test]
fn a_wrong_node_is_remembered_even_if_its_wait_succeeds() {
    let Some(mut c) = Setup::default().make("expired-detour") else {
        return;
    };
    let seen = |nodes: &'static [&str]| {
        let mut nodes = nodes.iter();
        move || nodes.next().map(|node| vec![(*node).to_owned()])
    };
    c.wait_place("db", &["hello"], seen(&["web", "hello"]));
    assert_timeout(&mut c, never);
    c.wait_place("db", &["hello"], seen(&["web", "hello"]));
    assert_violation(&mut c, never, "web acquired db");
}

#[test]
fn an_expired_wait_is_a_violation_if_a_service_ran_twice() {
    let Some(mut c) = Setup::default().make("expired-writers") else {
        return;
    };
    c.recorder("mail");
    NODES.iter().for_each(|node| run_script(&c, node, "mail start"));
    assert_violation(&mut c, never, "have mail.started");
    run_script(&c, "web", "mail stop");

    c.slow_writer("db", "0");
    let turns = |c: &Cluster, count| c.wait("the next node writes", || c.turns("db").len() >= count);
    for (n, node) in ["hello", "web", "hello"].into_iter().enumerate() {
        run_script(&c, node, "db start");
        turns(&c, n + 1);
        run_script(&c, node, "db stop");
    }
    assert_timeout(&mut c, never);

    NODES.iter().for_each(|node| run_script(&c, node, "db start"));
    turns(&c, 7);
    assert_violation(&mut c, never, "wrote to db.writes");
    run_script(&c, "web", "db stop");
    assert_violation(&mut c, never, "wrote to db.writes");
}
