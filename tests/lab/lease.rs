//! The kernel keeps virtual IPs only as long as heartbeat is sending heartbeats. It removes them if all processes are
//! killed or frozen, but not if a single process dies.

use crate::cluster::{Cluster, Setup, VIP};
use ha::lab::Watcher;
use std::thread::sleep;
use std::time::Duration;

const NODES: [&str; 2] = ["hello", "web"];

/// The deadtime must allow a lease, which is one second shorter than `deadtime`.
fn setup(deadtime: &'static str, more: &str) -> Setup {
    Setup {
        deadtime,
        more: more.into(),
        ..Setup::default()
    }
}

/// The remaining lifetime of the address in whole seconds, or `None` if the address is permanent.
#[track_caller]
fn left(c: &Cluster, node: &str) -> Option<u32> {
    let text = c.run(node, &["ip", "-4", "addr", "show"]).good("ip addr");
    let after = text
        .split("10.77.0.100/")
        .nth(1)
        .unwrap_or_else(|| panic!("{node}: {text}{}", c.log(node)));
    let valid = after
        .split("valid_lft ")
        .nth(1)
        .and_then(|t| t.split_whitespace().next());
    valid?.strip_suffix("sec")?.parse().ok()
}

fn has_address(c: &Cluster, node: &str) -> bool {
    let text = c.run(node, &["ip", "-4", "addr", "show"]).good("ip addr");
    text.contains("10.77.0.100/")
}

fn label(c: &Cluster, node: &str) -> String {
    let text = c.run(node, &["ip", "-4", "addr", "show"]).good("ip addr");
    let line = text.lines().find(|l| l.contains("10.77.0.100/")).unwrap_or_default();
    line.trim().to_owned()
}

fn lease_shown(c: &Cluster, node: &str) -> u64 {
    c.status(node)
        .get("groups")
        .items()
        .first()
        .map_or(0, |g| g.get("lease_s").number())
}

#[test]
fn the_kernel_drops_the_address_of_a_node_whose_processes_are_all_killed() {
    let Some(c) = setup("5", "").started("lease-kill") else {
        return;
    };
    let watcher = c.watch(VIP);
    c.wait_owner(&watcher, "hello", 0);
    c.wait("the lease is shown", || lease_shown(&c, "hello") == 4);
    assert!(left(&c, "hello").is_some_and(|s| s <= 4));
    let since = Watcher::now();
    c.lab.kill("hello").expect("killed");
    c.wait_owner(&watcher, "web", since);
    // web has the address, and hello must lose it. Otherwise the watcher would have seen two owners.
    c.wait("the address is gone", || !has_address(&c, "hello"));
    watcher.settle();
    let both = watcher.timeline().double_time(since);
    println!("killed: both answered for {} ms", both / 1000);
    assert!(both <= 1_000_000, "{:?}", watcher.doubles(since));
}

/// The longest period with two owners and the longest period with none after `since`, in milliseconds.
fn figures(watcher: &Watcher, since: u64) -> (u64, u64) {
    let double = watcher.doubles(since).iter().map(|s| s.to - s.from).max();
    let gap = watcher.longest_gap(since).map(|g| g.to - g.from);
    (double.unwrap_or(0) / 1000, gap.unwrap_or(0) / 1000)
}

#[test]
fn s2_10_a_node_frozen_for_three_deadtimes_never_answers_alongside_the_owner() {
    for (mode, owner) in [("on", "hello"), ("off", "web")] {
        let with = Setup {
            auto_failback: mode,
            ..setup("5", "")
        };
        let Some(c) = with.started(&format!("lease-stop-{mode}")) else {
            return;
        };
        let watcher = c.watch(VIP);
        c.wait_owner(&watcher, "hello", 0);
        let stopped = Watcher::now();
        c.lab.freeze("hello").expect("stopped");
        c.wait_owner(&watcher, "web", stopped);
        let (both, _) = figures(&watcher, stopped);
        // Wait for the full three deadtimes, so that the packets queued in the sockets are that old.
        let left = Duration::from_secs(15).saturating_sub(Duration::from_micros(Watcher::now() - stopped));
        sleep(left);
        let woken = Watcher::now();
        c.lab.thaw("hello").expect("goes on");
        c.wait_log("hello", "resumed after");
        c.wait_log("hello", "resumed; serving the groups that no other node has");
        c.all_active(&NODES);
        c.stable(&NODES);
        c.wait_owner(&watcher, owner, woken);
        watcher.settle();
        let (double, gap) = figures(&watcher, woken);
        println!(
            "stopped, auto_failback {mode}: both answered {both} ms; after resuming {double} ms, neither {gap} ms"
        );
        assert!(both <= 1000, "{:?}", watcher.doubles(stopped));
        assert!(double <= 100, "{:?}\n{}", watcher.doubles(woken), c.log("hello"));
        assert_eq!(watcher.owner().as_deref(), Some(owner));
    }
}

#[test]
fn an_heir_that_was_stopped_for_long_starts_nothing_before_it_has_heard_the_owner() {
    for (mode, owner) in [("on", "hello"), ("off", "web")] {
        let with = Setup {
            auto_failback: mode,
            ..setup("5", "")
        };
        let Some(c) = with.started(&format!("lease-heir-late-{mode}")) else {
            return;
        };
        let watcher = c.watch(VIP);
        c.wait_owner(&watcher, "hello", 0);
        let stopped = Watcher::now();
        c.lab.freeze("hello").expect("stopped");
        let master = c.processes("hello", "master control process");
        assert_eq!(master.len(), 1, "{master:?}");
        c.run("hello", &["kill", "-9", &master[0].to_string()]).good("kill -9");
        c.wait_owner(&watcher, "web", stopped);
        // Claims made in the same second count as equally old, and the lower name then wins.
        sleep(Duration::from_secs(3));
        let woken = Watcher::now();
        c.lab.thaw("hello").expect("goes on");
        c.wait_log(
            "hello",
            "the master process died; the heir process is taking over with 1 held group",
        );
        c.wait_log("hello", "resumed after");
        c.wait_log("hello", "resumed; serving the groups that no other node has");
        c.all_active(&NODES);
        c.stable(&NODES);
        c.wait_owner(&watcher, owner, woken);
        watcher.settle();
        let (double, gap) = figures(&watcher, woken);
        println!("a late heir, auto_failback {mode}: both answered for {double} ms, neither for {gap} ms");
        assert!(double <= 100, "{:?}\n{}", watcher.doubles(woken), c.log("hello"));
        assert_eq!(watcher.owner().as_deref(), Some(owner));
    }
}

#[test]
fn the_lease_is_renewed_even_if_any_one_process_dies() {
    let Some(c) = setup("4", "").started("lease-heir") else {
        return;
    };
    let watcher = c.watch(VIP);
    c.wait_owner(&watcher, "hello", 0);
    let before = label(&c, "hello");
    let since = Watcher::now();
    for title in ["core process", "master control process", "heir"] {
        let old = c.processes("hello", title);
        c.run("hello", &["kill", "-9", &old[0].to_string()]).good("kill -9");
        c.wait(&format!("another {title} runs"), || {
            let new = c.processes("hello", title);
            new.len() == 1 && new != old
        });
        // Wait longer than the lease plus the kernel's expiry delay, so that only a renewal can keep the address.
        sleep(Duration::from_secs(4));
        assert!(left(&c, "hello").is_some(), "after the death of the {title}");
    }
    watcher.settle();
    assert_eq!(watcher.timeline().owners(since), ["hello"]);
    let same = |line: &str| line.split("dynamic").map(str::trim).collect::<Vec<_>>().join(" ");
    assert_eq!(
        same(&label(&c, "hello")),
        same(&before),
        "broadcast and label are as before"
    );
    assert!(!c.log("hello").contains("resources are lost"), "{}", c.log("hello"));
}

#[test]
fn an_address_that_goes_away_is_set_again() {
    let Some(c) = setup("3", "").started("lease-gone") else {
        return;
    };
    let watcher = c.watch(VIP);
    c.wait_owner(&watcher, "hello", 0);
    let line = label(&c, "hello");
    let words: Vec<&str> = line.split_whitespace().collect();
    let since = Watcher::now();
    c.run("hello", &["ip", "addr", "del", words[1], "dev", "eth0"])
        .good("ip addr del");
    c.wait_log("hello", "has disappeared from this node; restoring it");
    c.wait_owner(&watcher, "hello", since);
    // Wait longer than a lease to force a renewal. After one renewal, heartbeat knows that the lease is its own.
    sleep(Duration::from_secs(3));
    assert!(left(&c, "hello").is_some());
    // Another program makes the address permanent. It still belongs to heartbeat, which restores the lease.
    let line = label(&c, "hello");
    let words: Vec<&str> = line.split_whitespace().collect();
    let change = [
        "ip",
        "addr",
        "change",
        words[1],
        "dev",
        "eth0",
        "label",
        "eth0:0",
        "valid_lft",
        "forever",
    ];
    c.run("hello", &[&change[..], &["preferred_lft", "forever"]].concat())
        .good("ip addr change");
    c.wait_log("hello", "another program removed its lease");
    c.wait("it has a lease", || left(&c, "hello").is_some());
    c.stable(&NODES);
}

#[test]
fn ipv6_addresses_have_a_lease_too() {
    let with = Setup {
        haresources: "hello IPv6addr::fd00:0:0:0:0:0:0:64/64/eth0\n".into(),
        ..setup("5", "")
    };
    let Some(c) = with.make("lease-v6") else { return };
    for node in NODES {
        c.start(node);
    }
    c.all_active(&NODES);
    c.stable(&NODES);
    let shows = |node: &str| {
        c.run(node, &["ip", "-6", "addr", "show"])
            .good("ip addr")
            .contains("fd00::64/64")
    };
    c.wait("hello has it", || shows("hello"));
    // Wait longer than a lease, so that only renewals can keep the address.
    sleep(Duration::from_secs(6));
    assert!(shows("hello"), "{}", c.log("hello"));
    c.lab.kill("hello").expect("killed");
    c.wait("web has it", || shows("web"));
    c.wait("it is gone where all was killed", || !shows("hello"));
}

/// The pause outlasts half a lease wherever it begins, and ends two seconds before deadtime does.
#[test]
fn a_master_that_stalls_for_less_than_deadtime_keeps_the_resources() {
    let with = Setup {
        haresources: format!("hello {VIP} db\n"),
        ..setup("8", "")
    };
    let Some(c) = with.make("lease-stall") else { return };
    c.recorder("db");
    for node in NODES {
        c.start(node);
    }
    let watcher = c.watch(VIP);
    c.wait_owner(&watcher, "hello", 0);
    c.stable(&NODES);
    let calls = || NODES.map(|node| c.calls(node));
    let before = calls();
    let master = c.processes("hello", "master control process")[0];
    let pause = format!("kill -STOP {master}; sleep 6; kill -CONT {master}");
    c.shell("hello", &pause).good("the pause");
    c.wait("the lease is renewed, or a script runs", || {
        let addresses = c.run("hello", &["ip", "-4", "addr", "show"]).good("ip addr");
        addresses.contains("valid_lft 7sec") || calls() != before
    });
    c.stable(&NODES);
    assert_eq!(calls(), before, "{}", c.log("hello"));
    c.wait_owner(&watcher, "hello", Watcher::now());
}

#[test]
fn a_master_that_hangs_loses_the_resources_and_the_other_node_takes_them_alone() {
    let Some(c) = setup("4", "").started("lease-hang") else {
        return;
    };
    let watcher = c.watch(VIP);
    c.wait_owner(&watcher, "hello", 0);
    let since = Watcher::now();
    let master = c.processes("hello", "master control process")[0].to_string();
    c.run("hello", &["kill", "-STOP", &master]).good("kill -STOP");
    c.wait_owner(&watcher, "web", since);
    c.run("hello", &["kill", "-CONT", &master]).good("kill -CONT");
    // The logging thread belongs to the master process.
    c.wait_log("hello", "its resources are lost");
    c.stable(&NODES);
    watcher.settle();
    assert!(watcher.doubles(since).is_empty(), "{:?}", watcher.doubles(since));
}

#[test]
fn without_a_lease_the_address_is_permanent_even_after_a_reload() {
    let Some(c) = setup("3", "").started("lease-off") else {
        return;
    };
    assert!(left(&c, "hello").is_some());
    c.wait("the lease is shown", || lease_shown(&c, "hello") == 2);
    c.change_ha_cf("deadtime 3", "vip_lease off\ndeadtime 3");
    c.reload("hello").good("reload");
    c.wait("the address is permanent", || left(&c, "hello").is_none());
    assert_eq!(lease_shown(&c, "hello"), 0);
    c.stop("hello");
    c.start("hello");
    c.all_active(&NODES);
    c.wait("the address fails back", || has_address(&c, "hello"));
    assert_eq!(left(&c, "hello"), None);
}

/// Does what a network manager does when it reconfigures an interface, and waits until the node's own address is the
/// source of its connections again.
pub fn reconfigure(c: &Cluster, node: &str) {
    let own = c.run(
        node,
        &["sh", "-c", "ip -o -4 address show eth0 primary | awk '{ print $4 }'"],
    );
    let own = own.good("ip address").trim().to_owned();
    // The keeper learns of the virtual IP with the first renewal.
    sleep(Duration::from_secs(1));
    c.run(node, &["ip", "address", "del", &own, "dev", "eth0"])
        .good("removed");
    c.run(node, &["ip", "address", "add", &own, "brd", "+", "dev", "eth0"])
        .good("added");
    c.wait("the node's own address is primary", || {
        let primary = c.run(node, &["ip", "-o", "-4", "address", "show", "eth0", "primary"]);
        primary.good("ip address").contains(&own)
    });
    sleep(Duration::from_secs(1));
    assert!(has_address(c, node) && left(c, node).is_some());
}

#[test]
fn the_own_address_of_a_node_stays_primary_when_its_interface_is_reconfigured() {
    let Some(c) = setup("3", "").started("lease-primary") else {
        return;
    };
    c.wait_owner(&c.watch(VIP), "hello", 0);
    reconfigure(&c, "hello");
}
