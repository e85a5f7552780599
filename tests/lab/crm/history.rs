//! Five nodes under changing faults, with clients on all of them. Every call is recorded, and the history is checked.

mod check;

use crate::crm::Crm;
use crate::shortage::Random;
use check::{Answer, Call, Read, broken};
use ha::crm::cib::Cib;
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

const FIVE: [&str; 5] = ["node1", "node2", "node3", "node4", "node5"];

/// How many seconds to inject faults for. `tests/run long history` takes half an hour.
fn seconds() -> u64 {
    let set = std::env::var("CRM_HISTORY").ok();
    set.and_then(|n| n.parse().ok()).unwrap_or(15)
}

fn any(random: &mut Random) -> &'static str {
    FIVE[usize::try_from(random.below(5)).expect("small")]
}

type Calls = Mutex<Vec<Call>>;

fn note(calls: &Calls, call: Call) {
    calls.lock().expect("no one panics with it").push(call);
}

/// Runs a tool as a script would. The caller knows only how the tool exited.
fn change(crm: &Crm, node: &str, command: &str) -> Answer {
    let said = crm.c.shell(node, &format!("timeout -s KILL 20 {command}"));
    match said.code {
        Some(0) => Answer::Made {
            quorum: !said.err.contains("WITHOUT quorum"),
        },
        // The exit codes for "not connected" and "rejected by the CIB".
        Some(102 | 108) => Answer::Refused,
        Some(_) | None => Answer::Unknown,
    }
}

fn write(crm: &Crm, node: &str, calls: &Calls, done: &AtomicBool) {
    let begun = Instant::now();
    let register = format!("of-{node}");
    for value in 1.. {
        if done.load(Ordering::Relaxed) {
            return;
        }
        let answer = change(
            crm,
            node,
            &format!("crm_attribute -t crm_config -n {register} -v {value}"),
        );
        let register = register.clone();
        note(
            calls,
            Call::Write {
                register,
                value,
                answer,
            },
        );
        if value % 4 == 0 {
            // All clients compete for the same lock at about the same time.
            let lock = format!("lock-{}", begun.elapsed().as_secs() / 3);
            let xml = format!(
                "<cluster_property_set id=\"{lock}\"><nvpair id=\"{lock}-by\" name=\"{lock}\" value=\"{node}\"/>\
                 </cluster_property_set>"
            );
            let answer = change(crm, node, &format!("cibadmin -C -o crm_config -X '{xml}'"));
            note(
                calls,
                Call::Lock {
                    lock,
                    by: node.to_owned(),
                    answer,
                },
            );
        }
        std::thread::sleep(Duration::from_millis(100));
    }
}

fn read_of(cib: &Cib) -> Read {
    let pairs = cib.section("crm_config").into_iter().flat_map(|s| s.walk());
    let mut read = Read {
        quorum: cib.root().get("have-quorum") == Some("1"),
        ..Read::default()
    };
    for pair in pairs.filter(|e| e.name == "nvpair") {
        let (Some(name), Some(value)) = (pair.get("name"), pair.get("value")) else {
            continue;
        };
        if name.starts_with("of-") {
            read.registers
                .insert(name.to_owned(), value.parse().expect("a number was written"));
        } else if name.starts_with("lock-") {
            read.locks.insert(name.to_owned(), value.to_owned());
        }
    }
    read
}

fn check(crm: &Crm, node: &str, calls: &Calls, done: &AtomicBool) {
    while !done.load(Ordering::Relaxed) {
        let said = crm.c.shell(node, "timeout -s KILL 10 cibadmin -Q");
        if said.code == Some(0) {
            let read = read_of(&Cib::parse(&said.out).expect("cibadmin prints a CIB"));
            note(
                calls,
                Call::Read {
                    client: node.to_owned(),
                    read,
                },
            );
        }
        if let Some(seen) = crm.seen(node) {
            let (quorum, members) = (seen.quorum, seen.members);
            note(
                calls,
                Call::Partition {
                    quorum,
                    members,
                    nodes: FIVE.len(),
                },
            );
        }
        std::thread::sleep(Duration::from_millis(300));
    }
}

/// Undoes all injected faults.
fn heal(crm: &Crm, hurt: &mut BTreeMap<&'static str, &'static str>) {
    crm.c.lab.heal().expect("healed");
    for (node, how) in std::mem::take(hurt) {
        match how {
            "frozen" => crm.c.lab.thaw(node).expect("thawed"),
            _ => crm.c.start(node),
        }
    }
}

/// Injects one more fault in addition to the existing ones.
fn harm(crm: &Crm, random: &mut Random, hurt: &mut BTreeMap<&'static str, &'static str>) {
    let (a, b) = (any(random), any(random));
    let lab = &crm.c.lab;
    let well = !hurt.contains_key(a);
    match random.below(9) {
        0 | 1 if a != b => lab.cut(a, b).expect("cut"),
        2 if a != b => lab.cut_one_way(a, b).expect("cut"),
        3 => lab.cut_node(a).expect("cut"),
        4 => {
            for other in FIVE.iter().filter(|n| **n != a) {
                lab.loss(a, other, 30).expect("lossy");
            }
        }
        5 if well => {
            lab.freeze(a).expect("frozen");
            hurt.insert(a, "frozen");
        }
        6 if well => {
            lab.power_off(a).expect("off");
            hurt.insert(a, "off");
        }
        7 if well => {
            lab.kill(a).expect("killed");
            hurt.insert(a, "killed");
        }
        8 if well => drop(crm.c.shell(a, "kill -9 $(pidof crmd)")),
        _ => {}
    }
}

#[test]
fn every_call_holds_under_changing_faults() {
    let Some(crm) = Crm::started("crm-history", &FIVE) else {
        return;
    };
    let (calls, done) = (Calls::default(), AtomicBool::new(false));
    let mut random = Random(
        std::env::var("HA_TEST_SEED")
            .ok()
            .and_then(|s| s.parse().ok())
            .unwrap_or(0x5eed_cafe),
    );
    let (mut faults, mut whole) = (0, Vec::new());
    crate::wait::without_retry(|| {
        std::thread::scope(|scope| {
            for node in FIVE {
                let (crm, calls, done) = (&crm, &calls, &done);
                scope.spawn(move || write(crm, node, calls, done));
                scope.spawn(move || check(crm, node, calls, done));
            }
            let _end = crate::wait::SetOnDrop(&done);
            let until = Instant::now() + Duration::from_secs(seconds());
            let mut hurt = BTreeMap::new();
            while Instant::now() < until {
                for _ in 0..=random.below(3) {
                    harm(&crm, &mut random, &mut hurt);
                    faults += 1;
                    std::thread::sleep(Duration::from_millis(300 + random.below(3000)));
                }
                heal(&crm, &mut hurt);
                let given_up = |n: &&str| crm.c.log(n).matches("too fast; no longer restarting").count() > 0;
                for node in FIVE.into_iter().filter(given_up) {
                    drop(crm.c.reload(node));
                }
                if random.below(3) == 0 {
                    let since = Instant::now();
                    crm.wait_partition(&FIVE, true);
                    whole.push(since.elapsed().as_millis());
                }
            }
            heal(&crm, &mut hurt);
            let since = Instant::now();
            crm.wait_partition(&FIVE, true);
            whole.push(since.elapsed().as_millis());
        });
        // Restart all nodes, so that only the state on disk survives.
        for node in FIVE {
            crm.c.stop(node);
        }
        for node in FIVE {
            crm.c.start(node);
        }
        crm.wait_partition(&FIVE, true);
    });
    let last = read_of(&crm.cib("node1").expect("it is a member"));
    let calls = calls.into_inner().expect("no one panics with it");
    let found = broken(&calls, &last);
    assert!(found.is_empty(), "{found:#?}\n{}", crm.logs());
    let made = |wanted: bool| {
        let is_it = |c: &&Call| match c {
            Call::Write { answer, .. } | Call::Lock { answer, .. } => *answer == Answer::Made { quorum: wanted },
            Call::Read { .. } | Call::Partition { .. } => false,
        };
        calls.iter().filter(is_it).count()
    };
    whole.sort_unstable();
    println!(
        "{faults} faults in {} s; {} changes acknowledged with quorum, {} without, {} reads; none lost, none twice, no read \
         went back; whole again after {} ms in the middle and {} ms at most",
        seconds(),
        made(true),
        made(false),
        calls.iter().filter(|c| matches!(c, Call::Read { .. })).count(),
        whole[whole.len() / 2],
        whole[whole.len() - 1]
    );
}
