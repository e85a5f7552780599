//! A node runs out of processes, memory or file descriptors while groups move. Nothing may run twice, and no running
//! resource may be released.
//!
//! `HA_TEST_COUNT=50 HA_TEST_SEED=N` runs that many moves and takeovers. The limits apply only to the processes of the
//! lab's nodes.

use crate::cluster::{BOUND, Cluster, Setup, skipped};
use crate::crm::Crm;
use ha::lab::handle::keeper_of;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

const NODES: [&str; 2] = ["hello", "web"];
/// The default number of moves, which covers each kind of shortage twice.
const MOVES: u64 = 6;

/// A resource script like those of many sites, whose commands need to fork processes.
fn worker(file: &Path, mark: &str) -> String {
    format!(
        r#"#!/bin/sh
file={file}
runs() {{ pid=$(cat $file 2>/dev/null) && [ -n "$pid" ] && [ -d /proc/$pid ]; }}
case $1 in
start)
	runs && exit 0
	setsid sleep {mark} </dev/null >/dev/null 2>&1 &
	echo $! >$file ;;
stop)
	runs || exit 0
	kill $pid
	while [ -d /proc/$pid ]; do sleep 0.02; done
	rm $file ;;
status) if runs; then echo running; else echo stopped; exit 3; fi ;;
esac
"#,
        file = file.display()
    )
}

/// The sleep duration of a worker, which identifies it from outside the node.
fn mark(node: usize) -> String {
    format!("90000{node}.{}", std::process::id())
}

fn is_alive(node: usize) -> bool {
    let wanted = format!("sleep\0{}\0", mark(node));
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    let mut commands = entries.filter_map(|e| fs::read(e.path().join("cmdline")).ok());
    commands.any(|c| c == wanted.as_bytes())
}

/// The host PIDs of a node's processes, except the first process, which belongs to the lab.
fn processes(c: &Cluster, node: &str) -> Vec<u32> {
    let keeper = keeper_of(&c.lab.plan, node).expect("the node runs");
    let space = |pid: u32| fs::read_link(format!("/proc/{pid}/ns/pid")).ok();
    let own = space(keeper);
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    let pids = entries.filter_map(|e| e.file_name().to_str()?.parse().ok());
    pids.filter(|pid| *pid != keeper && own.is_some() && space(*pid) == own)
        .collect()
}

fn title(pid: u32) -> String {
    let text = fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
    String::from_utf8_lossy(&text).replace('\0', " ")
}

/// Why the group goes to the other node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Why {
    Standby,
    Stop,
    Death,
}

#[derive(Clone, Copy, Debug)]
pub enum Shortage {
    Processes,
    Descriptors,
    Memory,
}

/// A control group for the processes of one node.
pub struct Group(PathBuf);

impl Group {
    pub fn new(node: &str) -> Option<Self> {
        let name = format!("ha-test-{}-{node}", std::process::id());
        let places = ["/sys/fs/cgroup/pids", "/sys/fs/cgroup"];
        places.iter().find_map(|place| {
            let path = Path::new(place).join(&name);
            fs::create_dir(&path).ok()?;
            let group = Self(path);
            group.0.join("pids.max").exists().then_some(group)
        })
    }

    fn limit(&self, most: &str) {
        fs::write(self.0.join("pids.max"), most).expect("a limit");
    }

    fn count(&self) -> u64 {
        let text = fs::read_to_string(self.0.join("pids.current")).expect("a number");
        text.trim().parse().expect("a number")
    }
}

/// Must be dropped after the lab, because the kernel does not remove a control group that has processes.
impl Drop for Group {
    fn drop(&mut self) {
        let until = Instant::now() + BOUND;
        while fs::remove_dir(&self.0).is_err() && Instant::now() < until {
            thread::sleep(Duration::from_millis(20));
        }
    }
}

fn prlimit(pid: u32, limit: &str) {
    // The process may have exited.
    let _ = std::process::Command::new("prlimit")
        .args(["--pid", &pid.to_string(), limit])
        .output();
}

/// Makes a node run out of a resource for a while. `runner` is part of the title of the process that runs its scripts.
pub fn shortage(c: &Cluster, node: &str, runner: &str, group: &Group, what: Shortage, spare: u64, lasts: Duration) {
    let all = processes(c, node);
    let runner = all.iter().copied().find(|p| title(*p).contains(runner));
    let Some(runner) = runner else { return };
    match what {
        Shortage::Processes => {
            for pid in all {
                let _ = fs::write(group.0.join("cgroup.procs"), pid.to_string());
            }
            group.limit(&(group.count() + spare).to_string());
            thread::sleep(lasts);
            group.limit("max");
        }
        Shortage::Descriptors => {
            let open = fs::read_dir(format!("/proc/{runner}/fd")).map_or(0, Iterator::count) as u64;
            prlimit(runner, &format!("--nofile={}:", open + spare));
            thread::sleep(lasts);
            prlimit(runner, "--nofile=1024:");
        }
        Shortage::Memory => {
            // Less than a shell needs to start, or just enough for the shell but not for its commands.
            prlimit(runner, &format!("--as={}:", (1 + spare) * 800_000));
            thread::sleep(lasts);
            prlimit(runner, "--as=unlimited:");
        }
    }
}

/// A small deterministic random number generator.
pub struct Random(pub u64);

impl Random {
    pub fn below(&mut self, n: u64) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0 % n
    }
}

/// Watches the workers of both nodes during a scenario, which records its current step in the mutex.
fn never_twice(workers: [usize; 2], scenario: impl FnOnce(&Mutex<String>)) {
    let [one, other] = workers;
    let over = AtomicBool::new(false);
    let twice = Mutex::new(Vec::new());
    let what = Mutex::new(String::new());
    let result = thread::scope(|scope| {
        scope.spawn(|| {
            while !over.load(Ordering::Relaxed) {
                if is_alive(one) && is_alive(other) && is_alive(one) {
                    twice.lock().unwrap().push(what.lock().unwrap().clone());
                }
                thread::sleep(Duration::from_millis(2));
            }
        });
        let result = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| scenario(&what)));
        over.store(true, Ordering::Relaxed);
        result
    });
    // This comes first, so that a timeout in the scenario does not hide it.
    let twice = twice.into_inner().unwrap();
    assert!(twice.is_empty(), "two workers ran simultaneously: {twice:?}");
    result.unwrap_or_else(|why| std::panic::resume_unwind(why));
}

/// The number of moves, and their seeded generator.
fn wanted() -> (u64, Random) {
    let number = |name: &str| std::env::var(name).ok().and_then(|v| v.parse::<u64>().ok());
    let seed = number("HA_TEST_SEED").unwrap_or(1);
    println!("HA_TEST_SEED={seed}");
    let random = Random(seed.max(1).wrapping_mul(0x9E37_79B9_7F4A_7C15));
    (number("HA_TEST_COUNT").unwrap_or(MOVES), random)
}

#[test]
fn a_node_short_of_processes_memory_or_descriptors_releases_no_running_resource() {
    let (moves, mut random) = wanted();
    let groups = NODES.map(Group::new);
    let [Some(first), Some(second)] = &groups else {
        return skipped("shortage of processes: no control groups here");
    };
    let setup = Setup {
        more: "resource_timeout 20\n".into(),
        ..Setup::haresources("hello worker\n")
    };
    let Some(c) = setup.make("shortage") else { return };
    for (i, node) in NODES.iter().enumerate() {
        let file = c.lab.files(node).run().join("worker.pid");
        c.lab
            .script(node, "ha.d/resource.d/worker", &worker(&file, &mark(i)))
            .expect("a script");
    }
    for node in NODES {
        c.start(node);
    }
    c.all_active(&NODES);
    c.stable(&NODES);

    never_twice([0, 1], |what| {
        for n in 0..moves {
            let kind = [Shortage::Processes, Shortage::Descriptors, Shortage::Memory][(n % 3) as usize];
            let holder = usize::from(is_alive(1));
            let why = [Why::Standby, Why::Standby, Why::Stop, Why::Death][random.below(4) as usize];
            let hit = match why {
                Why::Standby | Why::Stop if random.below(3) != 0 => holder,
                Why::Standby | Why::Stop | Why::Death => 1 - holder,
            };
            let after = Duration::from_millis(random.below(300));
            let lasts = Duration::from_millis(200 + random.below(3000));
            let spare = random.below(4);
            let text = format!(
                "move {n}: {kind:?} + {spare} on {} after {after:?} for {lasts:?}, {why:?} of {}",
                NODES[hit], NODES[holder]
            );
            println!("{text}");
            text.clone_into(&mut what.lock().unwrap());
            thread::scope(|moving| {
                moving.spawn(|| {
                    thread::sleep(after);
                    shortage(&c, NODES[hit], "master", [first, second][hit], kind, spare, lasts);
                });
                match why {
                    Why::Standby => drop(c.run(NODES[holder], &["hb_standby"])),
                    Why::Stop => {
                        c.run(NODES[holder], &[&c.program("heartbeat"), "-k"]);
                        assert!(!is_alive(holder), "{text}: heartbeat has ended, its service has not");
                    }
                    Why::Death => {
                        c.lab.power_off(NODES[holder]).expect("off");
                        c.wait("the other node takes over", || is_alive(1 - holder));
                    }
                }
            });
            if why != Why::Standby {
                c.start(NODES[holder]);
                c.all_active(&NODES);
            }
            settled(&c, &text);
        }
    });
}

/// Waits until one node has the group and its worker is the only one.
fn settled(c: &Cluster, what: &str) {
    let mut seen = String::new();
    let is_settled = || {
        let alive = [is_alive(0), is_alive(1)];
        let here = NODES.map(|n| {
            let status = c.status(n);
            status
                .get("groups")
                .items()
                .first()
                .map(|g| g.get("here").text().to_owned())
        });
        let holds = here.each_ref().map(|h| h.as_deref() == Some("running"));
        if holds == alive && alive[0] != alive[1] {
            return true;
        }
        // The status is older than the process check, so only a group that has definitely been released counts.
        for (i, node) in NODES.iter().enumerate() {
            let gone = matches!(here[i].as_deref(), Some("stopped" | "failed"));
            assert!(
                !(gone && is_alive(i) && c.owners(node, "worker").iter().all(|o| o != node)),
                "{what}: {node} has released a running worker\n{}",
                c.log(node)
            );
        }
        seen = format!("alive {alive:?}, the group is {here:?}");
        false
    };
    if !crate::wait::holds_within(BOUND * 2, is_settled) {
        c.expired(&format!("{what}: the group settles ({seen})"), BOUND * 2, Vec::new());
    }
}

/// The same test with the crm, whose lrmd runs the scripts. Its workers have the numbers 2 and 3.
#[test]
fn a_crm_node_with_a_shortage_releases_no_running_resource() {
    let (moves, mut random) = wanted();
    let groups = ["crm-hello", "crm-web"].map(Group::new);
    let [Some(first), Some(second)] = &groups else {
        return skipped("shortage of processes: no control groups here");
    };
    let Some(crm) = Crm::make("crm-shortage", &NODES) else {
        return;
    };
    let c = &crm.c;
    for (i, node) in NODES.iter().enumerate() {
        let file = c.lab.files(node).run().join("worker.pid");
        c.lab
            .script(node, "init.d/worker", &worker(&file, &mark(i + 2)))
            .expect("a script");
    }
    for node in NODES {
        c.start(node);
    }
    crm.wait_partition(&NODES, true);
    for (name, value) in [("stonith-enabled", "false"), ("no-quorum-policy", "ignore")] {
        crm.property(NODES[0], name, value);
    }
    let resource = "<primitive id='worker' class='lsb' type='worker'><operations>\
                    <op id='worker-monitor' name='monitor' interval='1s' timeout='20s'/></operations></primitive>";
    crm.create(NODES[0], "resources", &[resource]);
    c.wait("the worker runs", || is_alive(2) != is_alive(3));
    never_twice([2, 3], |what| {
        for n in 0..moves {
            let kind = [Shortage::Processes, Shortage::Descriptors, Shortage::Memory][(n % 3) as usize];
            let holder = usize::from(is_alive(3));
            let hit = if random.below(3) == 0 { 1 - holder } else { holder };
            let after = Duration::from_millis(random.below(300));
            let lasts = Duration::from_millis(200 + random.below(3000));
            let spare = random.below(4);
            let standby = |value: &str| {
                let words = ["crm_standby", "-N", NODES[holder], "-v", value];
                c.run(NODES[1 - hit], &words);
            };
            let text = format!(
                "move {n}: {kind:?} + {spare} on {} after {after:?} for {lasts:?}, standby of {}",
                NODES[hit], NODES[holder]
            );
            println!("{text}");
            text.clone_into(&mut what.lock().unwrap());
            thread::scope(|moving| {
                moving.spawn(|| {
                    thread::sleep(after);
                    shortage(c, NODES[hit], "lrmd", [first, second][hit], kind, spare, lasts);
                });
                standby("on");
            });
            thread::sleep(Duration::from_millis(random.below(1000)));
            standby("off");
            // A failed stop or start needs a cleanup by the administrator.
            c.wait(&format!("{text}: one worker runs, and the crm knows where"), || {
                let alive = [is_alive(2), is_alive(3)];
                let known = crm.runs(NODES[0], "worker");
                let good = alive[0] != alive[1] && known == [NODES[usize::from(alive[1])]];
                if !good {
                    let _ = crm.access(NODES[0]).cleanup(Some("worker"), None);
                    thread::sleep(Duration::from_secs(1));
                }
                good
            });
        }
    });
}

#[test]
fn a_crm_monitor_that_cannot_run_does_not_restart_its_service() {
    let Some(group) = Group::new("crm-monitor") else {
        return skipped("shortage of processes: no control groups here");
    };
    let node = NODES[0];
    let Some(crm) = Crm::started("crm-starved", &[node]) else {
        return;
    };
    let c = &crm.c;
    let file = c.lab.files(node).run().join("worker.pid");
    c.lab
        .script(node, "init.d/worker", &worker(&file, &mark(4)))
        .expect("a script");
    c.shell(
        node,
        "crm -w configure primitive worker lsb:worker op monitor interval=500ms timeout=4s",
    )
    .good("crm");
    let pid = || fs::read_to_string(&file).unwrap_or_default();
    let first = pid();
    for spare in [0, 1] {
        shortage(
            c,
            node,
            "lrmd",
            &group,
            Shortage::Processes,
            spare,
            Duration::from_secs(4),
        );
        crm.wait_idle(node);
        assert_eq!(pid(), first, "{}", crm.logs());
    }
    assert!(c.run(node, &["cl_status", "status"]).out.contains("out of processes"));
    c.shell(node, &format!("kill {first}")).good("kill");
    c.wait("a real failure is still repaired", || pid() != first && is_alive(4));
}

/// The kernel does not let a locked stack grow beyond the limit, and sends SIGSEGV instead.
#[test]
fn the_stack_of_the_core_can_grow_under_the_memory_lock_limit_of_a_container() {
    let Some(c) = Setup::failback("off").make("memlock") else {
        return;
    };
    let start = "prlimit --memlock=65536 setpriv --bounding-set -sys_resource heartbeat";
    c.shell("web", start).good("heartbeat");
    let core = c.processes("web", "core")[0];
    let maps = c.shell("web", &format!("cat /proc/{core}/smaps")).good("cat");
    let is_locked = |mapping: &str| {
        let flags = maps
            .split_once(mapping)
            .unwrap()
            .1
            .lines()
            .find(|line| line.starts_with("VmFlags:"));
        flags.unwrap().contains(" lo")
    };
    assert!(is_locked("libc"));
    assert!(!is_locked("[stack]"));
}
