//! Acknowledged changes are never lost, whichever process is killed.

use crate::crm::{Crm, THREE, dummy, vip};
use crate::wait::{in_parallel, without_retry};
use ha::crm::cib::{Cib, Edit};
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

/// The number of kills. `tests/run long kills` has 200.
fn kills() -> u64 {
    std::env::var("CRM_KILLS")
        .ok()
        .and_then(|n| n.parse().ok())
        .unwrap_or(6)
}

/// The maximum number of kills per cluster. More kills are spread over several parallel clusters.
const KILLS_OF_ONE: u64 = 100;
/// The number of names that a writer cycles through, so that the CIB does not grow with the duration of a test.
const NAMES: u64 = 64;
/// The last acknowledged value of each name.
type Acknowledged = BTreeMap<String, u64>;

/// A small deterministic generator that selects the next victim and the delay before the kill.
fn random(seed: &mut u64) -> u64 {
    *seed ^= *seed << 13;
    *seed ^= *seed >> 7;
    *seed ^= *seed << 17;
    *seed
}

/// Commits changes on a node one after another until `done` is set, and records the acknowledged ones.
fn commit(crm: &Crm, node: &str, done: &AtomicBool, acknowledged: &Mutex<Acknowledged>, count: &AtomicU64) {
    let mut access = crm.access(node);
    for n in 1.. {
        if done.load(Ordering::Relaxed) {
            return;
        }
        let id = format!("change-{node}-{}", n % NAMES);
        let edit = Edit::Modify {
            section: "crm_config".into(),
            xml: crate::crm::xml(&format!(
                "<cluster_property_set id='changes'><nvpair id='{id}' name='{id}' value='{n}'/></cluster_property_set>"
            )),
            or_create: true,
        };
        match access.apply(&[edit]) {
            Ok(_) => {
                acknowledged.lock().expect("no one panics with it").insert(id, n);
                count.fetch_add(1, Ordering::Relaxed);
            }
            // The target is being killed, and the change was not acknowledged.
            Err(_) => {
                access.disconnect();
                std::thread::sleep(Duration::from_millis(50));
            }
        }
    }
}

/// The names whose value in the CIB is lower than the acknowledged one. Each name has one writer, and its values only
/// increase.
fn missing(cib: &Cib, acknowledged: &Acknowledged) -> Vec<String> {
    let set = cib.section("crm_config").into_iter().flat_map(|s| s.walk());
    let has: BTreeMap<&str, u64> = set
        .filter(|e| e.name == "nvpair" && e.id().starts_with("change-"))
        .map(|e| (e.id(), e.get("value").and_then(|v| v.parse().ok()).unwrap_or(0)))
        .collect();
    let lacks = |(id, n): &(&String, &u64)| has.get(id.as_str()).is_none_or(|has| has < *n);
    let said = |(id, n): (&String, &u64)| format!("{id}={n} (has {:?})", has.get(id.as_str()));
    acknowledged.iter().filter(lacks).map(said).collect()
}

fn killed(test: &str, kill: fn(&Crm, &str)) {
    let all = kills();
    let firsts = (0..all).step_by(usize::try_from(KILLS_OF_ONE).expect("a small number"));
    in_parallel(firsts, |first| {
        without_retry(|| killed_in_one(&format!("{test}-{first}"), first, KILLS_OF_ONE.min(all - first), kill));
    });
}

fn killed_in_one(test: &str, first: u64, kills: u64, kill: fn(&Crm, &str)) {
    let Some(crm) = Crm::started(test, &THREE) else { return };
    crm.create("node1", "resources", &[&dummy("a")]);
    crm.wait_idle("node1");
    let done = AtomicBool::new(false);
    let acknowledged = Mutex::new(Acknowledged::new());
    let count = AtomicU64::new(0);
    let mut seed = 0x9e37_79b9_7f4a_7c15 ^ first;
    let begun = Instant::now();
    let mut slowest = Duration::ZERO;
    std::thread::scope(|scope| {
        for node in ["node1", "node2"] {
            let (crm, done, acknowledged, count) = (&crm, &done, &acknowledged, &count);
            scope.spawn(move || commit(crm, node, done, acknowledged, count));
        }
        let _end = crate::wait::SetOnDrop(&done);
        for n in 0..kills {
            let before = count.load(Ordering::Relaxed);
            crm.c
                .wait("changes are made", || count.load(Ordering::Relaxed) > before + 2);
            std::thread::sleep(Duration::from_millis(random(&mut seed) % 40));
            let dc = THREE
                .iter()
                .find_map(|node| crm.dc(node))
                .unwrap_or_else(|| "node3".into());
            let at = Instant::now();
            kill(&crm, &dc);
            crm.wait_partition(&THREE, true);
            slowest = slowest.max(at.elapsed());
            let all = acknowledged.lock().expect("no one panics with it").clone();
            for node in THREE {
                // A crmd that has just restarted may receive another membership view before it replies.
                let mut answered = None;
                crm.c.wait("it answers", || {
                    answered = crm.cib(node);
                    answered.is_some()
                });
                let missing = missing(&answered.expect("it was waited for"), &all);
                assert!(missing.is_empty(), "kill {n}: {node} lacks {missing:?}\n{}", crm.logs());
            }
        }
    });
    crm.wait_idle("node1");
    assert_eq!(crm.runs("node1", "a").len(), 1, "{}", crm.logs());
    println!(
        "{test}: {kills} kills in {:.0} s, {} changes acknowledged, none lost; whole again after {:.1} s at most",
        begun.elapsed().as_secs_f64(),
        count.load(Ordering::Relaxed),
        slowest.as_secs_f64()
    );
}

#[test]
fn no_acknowledged_change_is_lost_when_the_crmd_of_the_dc_is_killed() {
    killed("crm-kill-crmd", |crm, dc| {
        let begun = crm.c.log(dc).matches("/crmd\" as hacluster").count();
        let given_up = crm.c.log(dc).matches("too fast; no longer restarting").count();
        crm.c.shell(dc, "kill -9 $(pidof crmd)").good("kill");
        crm.c.wait("crmd is restarted or hits the restart limit", || {
            let log = crm.c.log(dc);
            if log.matches("too fast; no longer restarting").count() > given_up {
                // After eleven consecutive exits within 30 s, the administrator has to request another restart.
                crm.c.reload(dc).good("heartbeat -r");
                return true;
            }
            log.matches("/crmd\" as hacluster").count() > begun
        });
    });
}

#[test]
fn no_acknowledged_change_is_lost_when_the_dc_loses_its_power() {
    killed("crm-kill-dc", |crm, dc| {
        crm.c.lab.power_off(dc).expect("off");
        let left: Vec<&str> = THREE.iter().copied().filter(|n| *n != dc).collect();
        crm.wait_partition(&left, true);
        crm.c.start(dc);
    });
}

/// The crm keeps running when heartbeat's own processes are killed.
#[test]
fn the_core_and_the_master_of_heartbeat_are_killed_and_nothing_moves() {
    let Some(crm) = Crm::started("crm-kill-core", &THREE) else {
        return;
    };
    crm.create("node1", "resources", &[&vip()]);
    crm.wait_holders(&["node1"]);
    crm.wait_idle("node1");
    for title in ["core process", "master control process"] {
        for node in ["node1", "node3"] {
            let before = crm.c.processes(node, title);
            assert_eq!(before.len(), 1, "{title} of {node}");
            crm.c.shell(node, &format!("kill -9 {}", before[0])).good("kill");
            crm.c.wait(&format!("the {title} of {node} is another one"), || {
                let now = crm.c.processes(node, title);
                now.len() == 1 && now != before
            });
            crm.wait_partition(&THREE, true);
            crm.wait_idle("node1");
            assert_eq!(crm.holders(), ["node1"], "{title} of {node}\n{}", crm.logs());
        }
    }
}

/// The number of changes that must be acknowledged while disks fail. `tests/run long disks` has 1000.
fn changes_on_bad_disks() -> usize {
    let set = std::env::var("CRM_DISKS").ok();
    set.and_then(|n| n.parse().ok()).unwrap_or(60)
}

/// Makes one change after another, and records the acknowledged ones outside the failing disk.
const WRITER: &str = "n=0; while [ -e $HA_VARLIB/go ]; do n=$((n+1)); name=change-$HOSTNAME_-$((n%64)); \
     crm_attribute -t crm_config -n $name -v $n >/dev/null 2>&1 && echo $name $n >>$HA_VARLIB/acknowledged; done";

/// Every node keeps its CIB on a 4 MiB disk that is full, read-only or healthy. Meanwhile, the daemons are killed.
#[test]
fn no_acknowledged_change_is_lost_while_disks_fill_and_fail() {
    without_retry(change_while_disks_fill_and_fail);
}

fn change_while_disks_fill_and_fail() {
    if !ha::sys::process::is_root() {
        return crate::cluster::skipped("disks that fail: they need root to mount them");
    }
    let Some(crm) = Crm::make("crm-disks", &THREE) else {
        return;
    };
    for node in THREE {
        let mount = "mkdir -p $HA_VARLIB/crm && mount -t tmpfs -o size=4m tmpfs $HA_VARLIB/crm";
        crm.c.shell(node, mount).good("mount");
        crm.c.start(node);
    }
    // The links to crmd's FIFOs are on that disk, so crmd must be queried from inside the node.
    let whole = || {
        THREE.iter().all(|n| {
            crm.c
                .shell(n, "crm_mon -1")
                .out
                .contains("Online: [ node1 node2 node3 ]")
        })
    };
    crm.c.wait("the partition is whole", whole);
    let acknowledged = || -> Acknowledged {
        let of = |node: &&str| {
            let file = crm.c.lab.files(node).state().join("acknowledged");
            std::fs::read_to_string(file).unwrap_or_default()
        };
        let text: String = THREE.iter().map(of).collect();
        let lines = text.lines().filter_map(|l| l.split_once(' '));
        lines
            .filter_map(|(name, n)| Some((name.to_owned(), n.parse().ok()?)))
            .collect()
    };
    let count = || {
        let of = |node: &&str| std::fs::read_to_string(crm.c.lab.files(node).state().join("acknowledged"));
        THREE
            .iter()
            .filter_map(|n| of(n).ok())
            .map(|t| t.lines().count())
            .sum::<usize>()
    };
    let repair = || {
        for node in THREE {
            let given_up = crm.c.log(node).matches("too fast; no longer restarting").count();
            crm.c
                .shell(node, "mount -o remount,rw $HA_VARLIB/crm; rm -f $HA_VARLIB/crm/fill")
                .good("repair");
            if given_up > 0 {
                crm.c.reload(node).good("heartbeat -r");
            }
        }
    };
    let mut writers = Vec::new();
    for node in &THREE[..2] {
        std::fs::write(crm.c.lab.files(node).state().join("go"), "").expect("a file");
        let writer = WRITER.replace("$HOSTNAME_", node);
        writers.push(crm.c.spawn(node, &["sh", "-c", &writer]));
    }
    let (mut seed, mut faults, mut kills) = (0x9e37_79b9_7f4a_7c15, 0, 0);
    let begun = Instant::now();
    let (wanted, bound) = (changes_on_bad_disks(), Duration::from_secs(900));
    while count() < wanted || faults + kills < wanted / 10 {
        if begun.elapsed() >= bound {
            crm.c.expired("all changes are made", bound, Vec::new());
        }
        let one = [THREE[usize::try_from(random(&mut seed) % 3).expect("small")]];
        let (on, what): (&[&str], _) = match random(&mut seed) % 7 {
            0 | 1 => (&one, "dd if=/dev/zero of=$HA_VARLIB/crm/fill bs=4k 2>/dev/null"),
            2 => (&THREE, "dd if=/dev/zero of=$HA_VARLIB/crm/fill bs=4k 2>/dev/null"),
            3 => (&one, "mount -o remount,ro $HA_VARLIB/crm"),
            4 => (&one, "kill -9 $(pidof crmd)"),
            5 => (&THREE, "kill -9 $(pidof crmd)"),
            _ => (&[], ""),
        };
        for node in on {
            crm.c.shell(node, what);
        }
        if what.starts_with("kill") {
            kills += on.len();
        } else {
            faults += on.len();
        }
        std::thread::sleep(Duration::from_millis(random(&mut seed) % 1500));
        if random(&mut seed).is_multiple_of(2) {
            repair();
            std::thread::sleep(Duration::from_millis(random(&mut seed) % 3000));
        }
    }
    for node in &THREE[..2] {
        std::fs::remove_file(crm.c.lab.files(node).state().join("go")).expect("it was there");
    }
    // Kill every crmd, so that only the state on disk survives.
    for node in THREE {
        crm.c.shell(node, "kill -9 $(pidof crmd)");
    }
    repair();
    crm.c.wait("the partition is whole again", whole);
    let all = acknowledged();
    for node in THREE {
        let text = crm.c.shell(node, "cibadmin -Q").good("cibadmin");
        let cib = Cib::parse(&text).expect("a CIB");
        let value = |name: &String| cib.property(name).and_then(|v| v.parse::<u64>().ok()).unwrap_or(0);
        let lost: Vec<_> = all.iter().filter(|(name, n)| value(name) < **n).collect();
        assert!(lost.is_empty(), "{node} lacks {lost:?}\n{}", crm.logs());
    }
    println!(
        "{} changes acknowledged, none lost; {faults} disks failed, {kills} kills, {:.0} s",
        count(),
        begun.elapsed().as_secs_f64()
    );
}
