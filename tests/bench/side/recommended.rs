//! The comparison in the project's README. heartbeat has the timers that hb_setup chooses for virtual machines, and the
//! VRRP daemons have their default interval.

use crate::gaps::event;
use crate::lanes::{Bench, calm, seen};
use crate::programs::{ADDRESS, Kind, NODES, Pace, Pair, Program};
use ha::deploy::setup::timers::TOLERANT;
use ha::lab::Watcher;
use ha::lab::timeline::Span;
use std::io;
use std::thread::sleep;
use std::time::Duration;

pub const SECTION: &str = "Recommended timers";
const HEARTBEAT: Pace = Pace {
    heartbeat: TOLERANT.keepalive.as_millis() as u32,
    dead: TOLERANT.deadtime.as_millis() as u32,
};
/// One advertisement per second.
const VRRP: Pace = Pace::of(3219);
const WATCHED: Duration = Duration::from_secs(15);

pub fn run(bench: &Bench) {
    let kinds = Program::RECOMMENDED.map(|program| Kind {
        program,
        pace: if program == Program::Ours { HEARTBEAT } else { VRRP },
        media: 1,
    });
    bench.lanes(SECTION, &kinds, bench.runs, |pair| {
        moves(bench, pair)?;
        kill(bench, pair)?;
        loss(bench, pair).map_err(|e| format!("packet loss: {e}"))?;
        calm(pair)
    });
}

fn moves(bench: &Bench, pair: &Pair) -> Result<(), String> {
    let away = |what: &'static str, action: fn(&Pair) -> io::Result<()>| {
        bench.phases.wait(pair.kind, what);
        let seen = event(bench, pair, what, NODES[1], action)?;
        let row = format!("downtime in a {what}");
        bench.results.add(SECTION, &row, "ms", pair.kind.program, seen.gap);
        Ok::<_, String>(())
    };
    away("planned move", Pair::give)?;
    event(bench, pair, "move back", NODES[0], Pair::take)?;
    calm(pair)?;
    away("clean shutdown", |pair| pair.stop(NODES[0]))?;
    restart(bench, pair)?;
    away("power failure", |pair| pair.lab.power_off(NODES[0]))?;
    restart(bench, pair)
}

fn restart(bench: &Bench, pair: &Pair) -> Result<(), String> {
    event(bench, pair, "restart", NODES[0], |pair| pair.start(NODES[0]))?;
    calm(pair)
}

fn kill(bench: &Bench, pair: &Pair) -> Result<(), String> {
    let named = |e: io::Error| format!("kill -9: {e}");
    let watch = pair.lab.watch(ADDRESS).map_err(named)?;
    bench.phases.wait(pair.kind, "kill -9");
    let since = Watcher::now();
    pair.lab.kill(NODES[0]).map_err(named)?;
    sleep(WATCHED);
    let seen = seen(&watch, since);
    drop(watch);
    let add = |row: &str, value| bench.results.add(SECTION, row, "ms", pair.kind.program, value);
    add("downtime after `kill -9` of all processes", seen.gap);
    add("two owners in the 15 s after that", seen.two);
    pair.lab.power_off(NODES[0]).map_err(named)?;
    restart(bench, pair)
}

fn loss(bench: &Bench, pair: &Pair) -> io::Result<()> {
    let watch = pair.lab.watch(ADDRESS)?;
    pair.lab.loss(NODES[0], NODES[1], 30)?;
    sleep(bench.loss);
    pair.lab.heal()?;
    watch.settle();
    let timeline = watch.timeline();
    let has_standby = |span: &Span| span.owners.iter().any(|owner| owner == NODES[1]);
    let is_takeover = |spans: &&[Span]| !has_standby(&spans[0]) && has_standby(&spans[1]);
    let takeovers = timeline.spans().windows(2).filter(is_takeover).count();
    let row = format!("needless takeovers in {} s of 30 % packet loss", bench.loss.as_secs());
    bench
        .results
        .add(SECTION, &row, "times", pair.kind.program, takeovers as f64);
    Ok(())
}
