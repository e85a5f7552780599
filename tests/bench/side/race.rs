//! Compares this toolkit with keepalived at millisecond resolution, and under partial network failures.

use crate::lanes::{Bench, seen};
use crate::observer::{ARP, IP, Observer};
use crate::programs::{ADDRESS, Kind, NODES, Pace, Pair, Program, fastest};
use crate::weather::Burner;
use ha::lab::{CLIENT, Watcher};
use std::io;
use std::thread::{self, sleep};
use std::time::Duration;

pub const SECTION: &str = "Compared with keepalived";
const BOTH: [Program; 2] = [Program::Ours, Program::Keepalived];
/// keepalived cannot be set to exactly 1 s. With an interval of 310 ms, it waits 997.8 ms.
const SECOND: Pace = Pace::of(998);
const BUSY: usize = 200;
const WATCHED: Duration = Duration::from_secs(10);

type Figures = io::Result<Vec<(&'static str, &'static str, f64)>>;
type Fault = fn(&Pair) -> Figures;

fn measure(
    bench: &Bench,
    what: &str,
    (program, pace): (Program, Pace),
    ha_cf: &str,
    fault: impl FnOnce(&Pair) -> Figures,
) {
    let kind = Kind {
        program,
        pace,
        media: 1,
    };
    match bench.settled_with(kind, ha_cf).and_then(|pair| fault(&pair)) {
        Ok(figures) => {
            for (row, unit, value) in figures {
                bench
                    .results
                    .add(SECTION, &format!("{what}: {row}"), unit, program, value);
            }
        }
        Err(e) => bench.results.failed(&format!("{what}, {program}: {e}")),
    }
}

/// One pair at a time.
pub fn moves(bench: &Bench) {
    for _ in 0..bench.runs {
        for program in BOTH {
            measure(bench, "idle", (program, SECOND), "", |pair| move_and_crash(pair, 0));
            measure(bench, "200 busy processes", (program, SECOND), "", |pair| {
                move_and_crash(pair, BUSY)
            });
            measure(bench, "fastest", (program, fastest(program)), "", |pair| {
                crash(pair, &Observer::of(&pair.lab, NODES[1], IP)?)
            });
        }
    }
}

fn move_and_crash(pair: &Pair, busy: usize) -> Figures {
    let lab = &pair.lab;
    let (giver, taker) = (Observer::of(lab, NODES[0], IP)?, Observer::of(lab, NODES[1], IP)?);
    let watch = lab.watch(ADDRESS)?;
    let _load = Burner::start(busy)?;
    let since = Watcher::now();
    pair.give()?;
    taker.all_came(lab, 1)?;
    let mut figures = vec![
        ("planned move, downtime", "ms", seen(&watch, since).gap),
        ("planned move, no owner", "ms", taker.longest_away(&giver)),
    ];
    giver.noted().came.clear();
    pair.take()?;
    giver.all_came(lab, 1)?;
    drop(giver);
    taker.noted().came.clear();
    figures.extend(crash(pair, &taker)?);
    Ok(figures)
}

/// 100 planned moves under CPU load. keepalived is omitted, because it stops acting on reloads during the series.
pub fn handovers(bench: &Bench) {
    let what = "100 moves among 200 busy processes";
    measure(bench, what, (Program::Ours, SECOND), "", many_moves);
}

fn many_moves(pair: &Pair) -> Figures {
    let lab = &pair.lab;
    let watch = lab.watch(ADDRESS)?;
    let _load = Burner::start(BUSY)?;
    let (mut gaps, mut two) = (Vec::new(), 0.0);
    for n in 0..100 {
        let since = Watcher::now();
        if n % 2 == 0 { pair.give() } else { pair.take() }?;
        if !watch.wait_for_owner(NODES[(n + 1) % 2], since, crate::lanes::BOUND) {
            return Err(io::Error::other(format!("move {n} timed out\n{}", lab.logs())));
        }
        let seen = seen(&watch, since);
        gaps.push(seen.gap);
        two += seen.two;
    }
    gaps.sort_by(f64::total_cmp);
    Ok(vec![
        ("downtime, median", "ms", gaps[49]),
        ("downtime, 99th percentile", "ms", gaps[98]),
        ("downtime, longest", "ms", gaps[99]),
        ("two owners in total", "ms", two),
    ])
}

fn crash(pair: &Pair, taker: &Observer) -> Figures {
    sleep(Duration::from_secs(1));
    // The other node sees this as an immediate crash. On a busy machine, killed processes take a long time to exit.
    pair.lab.cut_node(NODES[0])?;
    let took = taker.since_last_heartbeat(taker.all_came(&pair.lab, 1)?)?;
    Ok(vec![
        ("crash, last heartbeat to takeover", "ms", took),
        ("crash, end of deadtime to takeover", "ms", took - pair.kind.waits()),
    ])
}

/// Runs all pairs in parallel, because these cases take seconds.
pub fn faults(bench: &Bench) {
    let table: [(&str, Pace, &str, Fault); 6] = [
        ("kill -9 of all processes, 1 s", SECOND, "", killed),
        ("kill -9 of all processes, 200 ms", Pace::of(200), "", killed),
        ("only heartbeats lost", SECOND, "", |pair| deaf(pair, &NODES)),
        ("only heartbeats lost, no leases", SECOND, "vip_lease off\n", |pair| {
            deaf(pair, &NODES)
        }),
        ("owner's heartbeats lost", SECOND, "", |pair| deaf(pair, &NODES[1..])),
        ("one-way loss", SECOND, "", |pair| {
            watched(pair, WATCHED, || pair.lab.cut_one_way(NODES[0], NODES[1]))
        }),
    ];
    for _ in 0..bench.runs {
        thread::scope(|scope| {
            for (what, pace, ha_cf, fault) in table {
                for program in BOTH {
                    scope.spawn(move || measure(bench, what, (program, pace), ha_cf, fault));
                }
            }
        });
    }
}

fn killed(pair: &Pair) -> Figures {
    watched(pair, WATCHED, || pair.lab.kill(NODES[0]))
}

fn deaf(pair: &Pair, nodes: &[&str]) -> Figures {
    const RULES: &str = "iptables -A INPUT -p udp --dport 694 -j DROP && iptables -A INPUT -p 112 -j DROP";
    watched(pair, WATCHED, || {
        nodes.iter().try_for_each(|node| pair.shell(node, RULES))
    })
}

/// A client uses the node that announced the address last.
fn watched(pair: &Pair, time: Duration, fault: impl FnOnce() -> io::Result<()>) -> Figures {
    // Wait until the announcements that follow the start have ended.
    sleep(crate::cost::SETTLED);
    let (watch, client) = (pair.lab.watch(ADDRESS)?, Observer::of(&pair.lab, CLIENT, ARP)?);
    let since = Watcher::now();
    fault()?;
    sleep(time);
    let two = seen(&watch, since).two;
    let downtime: u64 = watch.timeline().gaps(since, 20_000).iter().map(|g| g.to - g.from).sum();
    let noted = client.noted();
    let announced = noted
        .frames
        .iter()
        .filter(|(_, f)| f[..6] == [0xff; 6] && f[28..32] == ADDRESS.octets());
    let senders = announced.filter_map(|(_, f)| pair.lab.plan.owner_of(f[6..12].try_into().ok()?));
    let mut nodes: Vec<&str> = [NODES[0]].into_iter().chain(senders).collect();
    nodes.dedup();
    Ok(vec![
        ("two owners", "ms", two),
        ("downtime (gaps over 20 ms)", "ms", downtime as f64 / 1000.0),
        ("failovers", "times", (nodes.len() - 1) as f64),
    ])
}

/// No failover should occur, either with 30 % packet loss or under CPU load.
pub fn calm(bench: &Bench) {
    for (what, time, loss, busy) in [
        ("30 % loss", bench.loss, 30, 0),
        ("200 busy processes", bench.busy, 0, BUSY / 4),
    ] {
        let fault = |pair: &Pair| {
            let mut load = None;
            watched(pair, time, || {
                load = Some(Burner::start(busy)?);
                pair.lab.loss(NODES[0], NODES[1], loss)
            })
        };
        thread::scope(|scope| {
            for program in BOTH {
                for (name, pace) in [("1 s", SECOND), ("fastest", fastest(program))] {
                    let what = format!("{what} for {} s, {name}", time.as_secs());
                    scope.spawn(move || measure(bench, &what, (program, pace), "", fault));
                }
            }
        });
    }
}
