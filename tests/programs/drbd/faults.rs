//! The OCF agent, drbddisk and drbdctl with tools that fail, hang or print nothing.

use crate::node::{Node, can_run};
use std::sync::Mutex;

const FAIL: &str = "echo 'it failed' >&2; exit 20";
/// drbdadm exits with this status for an unknown minor, but also for other errors.
const REFUSE: &str = "exit 10";
const HANG: &str = "exec sleep 1000";
const SILENT: &str = "exit 0";

/// Each query, and its exit status for a primary.
const QUERIES: [(&str, i32); 4] = [
    ("agent monitor", 8),
    ("drbddisk r0 status", 0),
    ("drbddisk status", 0),
    ("drbdctl status --words r0", 0),
];
const STOPS: [&str; 5] = [
    "agent stop",
    "agent demote",
    "drbddisk r0 stop",
    "drbddisk stop",
    "drbdctl secondary r0",
];

/// Every combination of a DRBD version, a tool that `line` may call, and a fault.
fn faults(line: &str) -> Vec<(u32, &'static str, &'static str)> {
    let mut all = Vec::new();
    for fault in [FAIL, HANG, SILENT] {
        all.extend([(9, "drbdsetup", fault), (9, "drbdadm", fault), (8, "drbdsetup", fault)]);
        if line.starts_with("agent") {
            all.push((9, "crm_master", fault));
        }
    }
    all.push((9, "drbdadm", REFUSE));
    if line.starts_with("agent") {
        // drbdctl limits its own waits, so the agent does not expect it to hang.
        all.extend([(9, "drbdctl", FAIL), (9, "drbdctl", SILENT)]);
    }
    all
}

/// Runs the cases on a limited number of threads, and reports all that fail.
fn check<T: Send>(cases: Vec<T>, test: impl Fn(T) -> Result<(), String> + Sync) {
    let (cases, failures) = (Mutex::new(cases), Mutex::new(Vec::new()));
    let next = || cases.lock().unwrap().pop();
    std::thread::scope(|threads| {
        for _ in 0..24 {
            threads.spawn(|| {
                while let Some(case) = next() {
                    let failure = test(case).err();
                    failures.lock().unwrap().extend(failure);
                }
            });
        }
    });
    let failures = failures.into_inner().unwrap();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn a_primary_is_never_reported_as_stopped() {
    if !can_run() {
        return;
    }
    let mut cases = Vec::new();
    for line in STOPS.into_iter().chain(QUERIES.map(|q| q.0)) {
        for (version, tool, fault) in faults(line) {
            cases.push((line, version, vec![format!("always.{tool}")], fault));
            if STOPS.contains(&line) {
                cases.push((line, version, vec![format!("once.{tool}")], fault));
            }
        }
        for fault in [FAIL, SILENT] {
            cases.push((line, 8, vec!["always.drbdsetup".into(), "always.drbdadm".into()], fault));
        }
    }
    check(cases, |(line, version, files, fault)| {
        let node = Node::new(version, "Primary");
        files.iter().for_each(|file| node.write(file, fault));
        // Only queries are limited to the operation's timeout. The resource manager has to end a change that hangs.
        let only_lists_resources = line == "drbddisk stop" && files[0] == "once.drbdadm";
        let may_hang = fault == HANG && STOPS.contains(&line) && files[0].ends_with("drbdadm") && !only_lists_resources;
        let said = node.run_until(if may_hang { 5 } else { 60 }, 2, line);
        let valid = match (QUERIES.iter().find(|q| q.0 == line), said.code) {
            (_, None) => may_hang,
            (Some((_, primary)), Some(code)) => code == *primary || code == if line.contains("disk") { 4 } else { 1 },
            (None, Some(0)) if line == "agent stop" => node.read("role") == "down",
            (None, Some(0)) => node.read("role") == "Secondary",
            (None, Some(code)) => code == 1,
        };
        valid
            .then_some(())
            .ok_or(format!("{line}, DRBD {version}, {files:?} {fault}: {said:?}"))
    });
}

#[test]
fn one_failed_query_does_not_fail_a_healthy_resource() {
    if !can_run() {
        return;
    }
    let mut cases = Vec::new();
    for (line, code) in QUERIES {
        cases.extend(faults(line).into_iter().map(|fault| (line, "Primary", code, fault)));
    }
    for fault in [FAIL, HANG, SILENT] {
        // Only drbdsetup is used solely for queries. The first call of drbdadm in a start is a query, too.
        cases.extend(STOPS.map(|line| (line, "Primary", 0, (9, "drbdsetup", fault))));
        cases
            .extend(["agent promote", "drbddisk r0 start"].map(|line| (line, "Secondary", 0, (9, "drbdsetup", fault))));
        cases.extend(["drbdadm", "drbdsetup", "crm_master"].map(|tool| ("agent start", "down", 0, (9, tool, fault))));
        cases.push(("agent stop", "Secondary", 0, (9, "crm_master", fault)));
    }
    // A hang lasts for a fraction of the timeout, so these cases go first.
    cases.sort_by_key(|(.., (_, _, fault))| *fault == HANG);
    check(cases, |(line, role, code, (version, tool, fault))| {
        let node = Node::new(version, role);
        node.write(&format!("once.{tool}"), fault);
        let said = node.run(if fault == HANG { 24 } else { 120 }, line);
        let valid = said.code == Some(code) && (!line.contains("--words") || said.text.contains("Primary"));
        valid
            .then_some(())
            .ok_or(format!("{line}, DRBD {version}, {tool} {fault}: {said:?}"))
    });
}

#[test]
fn a_promotion_that_has_no_effect_fails() {
    if !can_run() {
        return;
    }
    for line in ["agent promote", "drbdctl primary r0"] {
        let node = Node::new(9, "Secondary");
        node.write("always.drbdadm", SILENT);
        assert_eq!(node.run_until(60, 2, line).code, Some(1), "{line}");
    }
}

#[test]
fn a_node_without_the_resource_reports_it_as_stopped() {
    if !can_run() {
        return;
    }
    let tools = ["tools/drbdadm", "tools/drbdsetup"];
    for version in [8, 9] {
        for missing in [
            &["proc/drbd"][..],
            &["conf"],
            &tools,
            &["proc/drbd", tools[0], tools[1]],
        ] {
            let node = Node::new(version, "down");
            missing.iter().for_each(|file| node.remove(file));
            for (line, code) in [
                ("agent monitor", 7),
                ("agent stop", 0),
                ("drbddisk r0 status", 3),
                ("drbddisk r0 stop", 0),
                ("drbddisk status", 3),
                ("drbddisk stop", 0),
            ] {
                node.expect(line, code);
            }
            if missing != ["proc/drbd"] {
                node.expect("agent start", 5);
            }
        }
    }
}

#[test]
fn a_primary_that_is_missing_from_the_configuration_is_still_running() {
    if !can_run() {
        return;
    }
    let node = Node::new(9, "Primary");
    node.remove("conf");
    node.expect("agent monitor", 8);
    node.expect("drbddisk r0 status", 0);
    node.expect("drbddisk minor-0 status", 0);
    node.expect("drbdctl secondary r0", 1);
    node.expect("agent stop", 0);
    assert_eq!(node.read("role"), "down");
}

#[test]
fn all_resources_are_not_stopped_while_one_is_primary() {
    if !can_run() {
        return;
    }
    let node = Node::new(9, "Primary");
    node.write(
        "always.drbdadm",
        "[ $1 != sh-resources ] || exec echo r0 r1; [ $2 = r0 ] || exit 10",
    );
    node.expect("drbddisk status", 150);
    node.expect("drbddisk stop", 0);
    node.expect("drbddisk status", 3);
}

#[test]
fn the_agent_waits_for_a_device_that_is_briefly_held_open() {
    const BUSY: &str = "case $1 in secondary | down)\n\
        echo >>attempts\n\
        [ $(wc -l <attempts) -gt 2 ] || { echo '(-12) Device is held open by someone' >&2; exit 11; } ;;\nesac";
    if !can_run() {
        return;
    }
    for (line, role) in [
        ("agent demote", "Secondary"),
        ("agent stop", "down"),
        ("agent start", "Secondary"),
    ] {
        let node = Node::new(8, "Primary");
        node.write("always.drbdadm", BUSY);
        node.write("always.drbdsetup", BUSY);
        node.expect(line, 0);
        assert_eq!(node.read("role"), role, "{line}");
    }
}
