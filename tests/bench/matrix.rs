//! The fault matrix: for each fault and each kind of cluster, how long a service ran twice or was down.
//!
//! `cargo bench --bench matrix [-- WORD]` runs all faults, or those whose name contains `WORD`, and prints a table.

#[path = "../lab/cluster.rs"]
#[allow(dead_code, reason = "shared with the lab tests")]
mod cluster;
#[path = "../lab/crm/harness.rs"]
#[allow(dead_code, reason = "shared with the lab tests")]
mod crm;
#[path = "../common/observer.rs"]
mod observer;
#[path = "../common/wait.rs"]
mod wait;
#[path = "../lab/writers.rs"]
#[allow(dead_code, reason = "shared with the lab tests")]
mod writers;

use cluster::{Setup, VIP};
use crm::{Crm, THREE};
use ha::sys::clock::wall_millis;
use std::collections::{BTreeMap, BTreeSet};
use std::thread::sleep;
use std::time::Duration;

const OWNER: &str = "node1";
const STANDBY: &str = "node2";
const ROUTER: &str = "10.77.0.250";
/// Longer than the fencing delay of 9 s plus a lease.
const FAULT_LASTS: Duration = Duration::from_secs(13);
/// The service writes every 100 ms. Two lines that are at most this many milliseconds apart belong to one run.
const LONGEST_PAUSE: u64 = 400;
/// Milliseconds per sample.
const TICK: u64 = 20;

#[derive(Clone, Copy)]
struct Shape {
    name: &'static str,
    nodes: usize,
    ping: bool,
    crm: bool,
    /// With a witness, or with `quorum on` for three nodes.
    quorum: bool,
}

#[rustfmt::skip]
const SHAPES: [Shape; 9] = [
    Shape { name: "2 nodes",               nodes: 2, ping: false, crm: false, quorum: false },
    Shape { name: "2 nodes, ipfail",       nodes: 2, ping: true,  crm: false, quorum: false },
    Shape { name: "3 nodes",               nodes: 3, ping: false, crm: false, quorum: false },
    Shape { name: "2 nodes, crm",          nodes: 2, ping: false, crm: true,  quorum: false },
    Shape { name: "3 nodes, crm",          nodes: 3, ping: false, crm: true,  quorum: false },
    Shape { name: "2 nodes, witness",      nodes: 2, ping: false, crm: false, quorum: true },
    Shape { name: "3 nodes, quorum",       nodes: 3, ping: false, crm: false, quorum: true },
    Shape { name: "2 nodes, crm, witness", nodes: 2, ping: false, crm: true,  quorum: true },
    Shape { name: "3 nodes, crm, quorum",  nodes: 3, ping: false, crm: true,  quorum: true },
];

struct Fault {
    name: &'static str,
    min_nodes: usize,
    /// Seconds that the service takes to stop.
    stop: &'static str,
    /// Runs before the measurement begins.
    before: fn(&Crm),
    begin: fn(&Crm),
}

const fn fault(name: &'static str, begin: fn(&Crm)) -> Fault {
    Fault {
        name,
        min_nodes: 2,
        stop: "1",
        before: |_| {},
        begin,
    }
}

const FAULTS: [Fault; 16] = [
    fault("owner loses its peers, but not the clients", cut_owner),
    fault("owner is isolated", |c| c.c.lab.cut_node(OWNER).unwrap()),
    fault("passive node is isolated", |c| c.c.lab.cut_node(STANDBY).unwrap()),
    fault("all nodes are isolated", |c| c.c.lab.cut("*", "*").unwrap()),
    fault("owner cannot send to its peers", |c| mute(c, OWNER)),
    fault("passive node cannot send to its peers", |c| mute(c, STANDBY)),
    Fault {
        min_nodes: 3,
        ..fault("two of three nodes lose contact", |c| {
            c.c.lab.cut(OWNER, STANDBY).unwrap()
        })
    },
    fault("owner's service interface down", |c| {
        c.c.shell(OWNER, "ip link set eth0 down").good("ip");
    }),
    fault("owner's switch port drops everything", |c| {
        c.c.lab.fault(OWNER, "*", "eth0", 100).unwrap();
        c.c.lab.fault("*", OWNER, "eth0", 100).unwrap();
    }),
    fault("kill -9 of the owner's daemons", kill_daemons),
    Fault {
        before: |c| {
            kill_daemons(c);
            sleep(FAULT_LASTS);
        },
        ..fault("restart after that", |c| {
            c.c.lab.power_on(OWNER).unwrap();
            c.c.start(OWNER);
        })
    },
    fault("owner is frozen for 6 s", |c| {
        c.c.lab.freeze(OWNER).unwrap();
        sleep(Duration::from_secs(6));
        // The watchdog may have powered it off.
        let _ = c.c.lab.thaw(OWNER);
    }),
    Fault {
        stop: "20",
        ..fault("stop hangs in a move", |c| {
            let crm = format!("crm node standby {OWNER} || hb_standby --no-wait");
            c.c.shell(OWNER, &crm).good("standby");
        })
    },
    Fault {
        stop: "20",
        ..fault("stop hangs after the owner loses its peers", cut_owner)
    },
    fault("three partitions of 3 s, 2 s apart", |c| {
        for _ in 0..3 {
            cut_owner(c);
            sleep(Duration::from_secs(3));
            c.c.lab.heal().unwrap();
            sleep(Duration::from_secs(2));
        }
    }),
    Fault {
        before: |c| {
            cut_owner(c);
            sleep(FAULT_LASTS);
        },
        ..fault("a partition heals", |c| c.c.lab.heal().unwrap())
    },
];

fn cut_owner(c: &Crm) {
    c.nodes[1..].iter().for_each(|other| c.c.lab.cut(OWNER, other).unwrap());
}

fn mute(c: &Crm, node: &str) {
    let others = c.nodes.iter().filter(|other| **other != node);
    others.for_each(|other| c.c.lab.cut_one_way(node, other).unwrap());
}

/// Kills every process of the owner except the service.
fn kill_daemons(c: &Crm) {
    let script = "for p in /proc/[0-9]*; do case $(cat $p/comm) in heartbeat|crmd|lrmd|ipfail) \
                  all=\"$all ${p#/proc/}\";; esac; done; kill -STOP $all; kill -9 $all";
    c.c.shell(OWNER, script).good("kill");
}

/// A cluster whose service runs on the owner.
fn started(shape: Shape, name: &str, stop: &str) -> Crm {
    let nodes = THREE[..shape.nodes].to_vec();
    let mut setup = Setup {
        nodes: nodes.clone(),
        deadtime: "2s",
        media: "bcast eth0 eth1\n".into(),
        haresources: format!("{OWNER} {VIP} db\n"),
        ..Setup::failback("off")
    };
    if shape.ping {
        setup.ping = vec![ROUTER.parse().unwrap()];
        setup.more = format!("ping {ROUTER}\nrespawn hacluster /usr/lib/heartbeat/ipfail\n");
    }
    if shape.crm {
        (setup.more, setup.haresources) = ("crm on\n".into(), String::new());
    }
    if shape.quorum {
        setup.more += if shape.nodes == 2 { "witness w\n" } else { "quorum on\n" };
    }
    let c = setup.make(name).expect("the benchmark needs root");
    c.slow_writer("db", stop);
    nodes.iter().for_each(|node| c.start(node));
    c.all_active(&nodes);
    let c = Crm { c, nodes };
    if shape.crm {
        c.wait_partition(&c.nodes, true);
        c.property(OWNER, "stonith-enabled", "false");
        c.property(
            OWNER,
            "no-quorum-policy",
            if shape.nodes == 2 && !shape.quorum {
                "ignore"
            } else {
                "stop"
            },
        );
        let db = "<primitive id='db' class='heartbeat' type='db'/>";
        c.create(
            OWNER,
            "resources",
            &[&format!("<group id='g'>{}{db}</group>", crm::vip())],
        );
    }
    c.c.wait_writers("db", &[OWNER]);
    sleep(Duration::from_secs(3));
    c
}

/// The nodes that were writing in each tick.
fn writers_by_tick(writes: Vec<(String, u64)>) -> BTreeMap<u64, BTreeSet<String>> {
    let (mut ticks, mut last) = (BTreeMap::<u64, BTreeSet<String>>::new(), BTreeMap::new());
    for (node, at) in writes {
        let previous = last
            .insert(node.clone(), at)
            .filter(|previous| at <= previous + LONGEST_PAUSE);
        for tick in previous.unwrap_or(at) / TICK..=at / TICK {
            ticks.entry(tick).or_default().insert(node.clone());
        }
    }
    ticks
}

/// Seconds of the ticks that match, with `+` if the last one does. Empty if none does.
fn seconds(prefix: &str, matches: impl Iterator<Item = bool>) -> Option<String> {
    let matches: Vec<bool> = matches.collect();
    let millis = matches.iter().filter(|m| **m).count() as u64 * TICK;
    let lasts = if matches.last() == Some(&true) { "+" } else { "" };
    (millis >= 50).then(|| format!("{prefix} {:.1}{lasts} s", millis as f64 / 1000.0))
}

fn measure(shape: Shape, name: &str, fault: &Fault) -> String {
    if shape.nodes < fault.min_nodes {
        return "-".to_owned();
    }
    let c = started(shape, name, fault.stop);
    (fault.before)(&c);
    let watcher = c.c.watch(VIP);
    let (begun, watched_from) = (wall_millis(), ha::lab::Watcher::now());
    (fault.begin)(&c);
    sleep(FAULT_LASTS);
    let ended = wall_millis();
    sleep(Duration::from_millis(LONGEST_PAUSE));
    watcher.settle();
    let (timeline, writers) = (watcher.timeline(), writers_by_tick(c.c.writes("db")));
    let ticks = || begun / TICK..ended / TICK;
    let count = |tick: u64| writers.get(&tick).map_or(0, BTreeSet::len);
    let is_answered = |tick: u64| {
        let at = watched_from + (tick * TICK).saturating_sub(begun) * 1000;
        let span = timeline.spans().iter().rfind(|span| span.from <= at);
        span.is_none_or(|span| !span.owners.is_empty())
    };
    let effects = [
        seconds("twice", ticks().map(|tick| count(tick) > 1)),
        seconds("down", ticks().map(|tick| count(tick) == 0 || !is_answered(tick))),
    ];
    let cell = effects.into_iter().flatten().reduce(|a, b| format!("{a}, {b}"));
    cell.unwrap_or_else(|| "ok".to_owned())
}

fn main() {
    let only = std::env::args().skip(1).find(|arg| !arg.starts_with('-'));
    println!("| fault | {} |", SHAPES.map(|shape| shape.name).join(" | "));
    println!("|---|{}", "---|".repeat(SHAPES.len()));
    for (row, fault) in FAULTS.iter().enumerate() {
        if only.as_ref().is_some_and(|word| !fault.name.contains(word)) {
            continue;
        }
        let cells: Vec<String> = std::thread::scope(|scope| {
            let run = |(column, shape)| scope.spawn(move || measure(shape, &format!("matrix-{row}-{column}"), fault));
            let running: Vec<_> = SHAPES.into_iter().enumerate().map(run).collect();
            running
                .into_iter()
                .map(|cell| cell.join().expect("the run failed"))
                .collect()
        });
        println!("| {} | {} |", fault.name, cells.join(" | "));
    }
}
