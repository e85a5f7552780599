//! What a commit, the status and a failover cost with more resources of the crm, on 16 nodes. Each resource is one address.

use crate::cost::sample;
use crate::lanes::{Bench, REST};
use crate::programs::{Kind, NODES, Pace, Pair, Program};
use crate::scale::SECTION;
use ha::crm::tools::client::Access;
use std::io;
use std::thread::sleep;
use std::time::{Duration, Instant};

const MANY_NODES: usize = 16;
const BOUND: Duration = Duration::from_secs(300);

pub fn run(bench: &Bench) {
    for _ in 0..bench.runs {
        for resources in [16, 100, 1000] {
            if let Err(e) = measure(bench, resources) {
                bench.results.failed(&format!("scale, {resources} resources: {e}"));
            }
        }
    }
}

fn measure(bench: &Bench, resources: usize) -> io::Result<()> {
    let add = |row: &str, unit, value| {
        let row = format!("{row}: {resources} resources");
        eprintln!("{row}: {value:.0} {unit}");
        bench.results.add(SECTION, &row, unit, Program::Ours, value);
    };
    let timed = |row: &str, what: &dyn Fn() -> io::Result<()>| {
        let begun = Instant::now();
        what().map(|()| add(row, "ms", begun.elapsed().as_secs_f64() * 1000.0))
    };
    let kind = Kind {
        program: Program::Ours,
        pace: Pace::of(5000),
        media: 1,
    };
    let names: Vec<String> = (1..=MANY_NODES).map(|n| format!("node{n}")).collect();
    let pair = Pair::with(&bench.place, kind, &names, "crm on\n")?;
    names.iter().try_for_each(|node| pair.start(node))?;
    wait_for_members(&pair, MANY_NODES)?;
    pair.lab.write(NODES[0], "ha.d/resources", &text(resources))?;
    timed("load, probe and start all", &|| {
        pair.shell(NODES[0], "crm configure load update $HA_DIR/resources")?;
        wait_until_idle(&pair)
    })?;
    all_are_set(&pair, &names, resources)?;
    sleep(REST);
    timed("crm_mon -1", &|| pair.shell(NODES[0], "crm_mon -1"))?;
    timed("commit of one change", &|| {
        pair.shell(NODES[0], "crm configure rsc_defaults resource-stickiness=200")
    })?;
    wait_until_idle(&pair)?;
    add(
        "memory of the first node",
        "kB",
        sample(&pair)?.iter().map(|p| p.pss).sum::<u64>() as f64,
    );

    let (lost, others) = names.split_last().expect("there are nodes");
    pair.lab.power_off(lost)?;
    let noticed = pair.lab.wait_for("the death is noticed", BOUND, || {
        let said = pair.lab.exec(NODES[0], &["cl_status", "nodestatus", lost]);
        said.is_ok_and(|said| said.stdout.starts_with(b"dead"))
    });
    noticed.map_err(io::Error::other)?;
    timed("failover after deadtime", &|| wait_for_members(&pair, others.len()))?;
    all_are_set(&pair, others, resources)
}

fn text(resources: usize) -> String {
    let primitive = |n| {
        let address = format!("10.78.{}.{}/16/eth0", 1 + n / 250, 1 + n % 250);
        format!("primitive a{n} heartbeat:IPaddr params 1={address} op monitor interval=60s\n")
    };
    let all: String = (0..resources).map(primitive).collect();
    format!("property stonith-enabled=false\nrsc_defaults resource-stickiness=100\n{all}")
}

fn access(pair: &Pair) -> Access {
    Access::at("side", &pair.lab.files(NODES[0]).state())
}

/// And until they have nothing more to do.
fn wait_for_members(pair: &Pair, many: usize) -> io::Result<()> {
    let are_there = || access(pair).cluster().is_ok_and(|c| c.members.len() == many);
    pair.lab
        .wait_for("the members", BOUND, are_there)
        .map_err(io::Error::other)?;
    wait_until_idle(pair)
}

fn wait_until_idle(pair: &Pair) -> io::Result<()> {
    let is_idle = || matches!(access(pair).wait_idle(BOUND), Ok(true));
    pair.lab
        .wait_for("the crm is idle", BOUND, is_idle)
        .map(drop)
        .map_err(io::Error::other)
}

fn all_are_set(pair: &Pair, nodes: &[String], resources: usize) -> io::Result<()> {
    let mut set = 0;
    for node in nodes {
        let said = pair.lab.exec(node, &["ip", "-o", "address"])?;
        set += String::from_utf8_lossy(&said.stdout).matches("inet 10.78.").count();
    }
    match set == resources {
        true => Ok(()),
        false => Err(io::Error::other(format!("{set} addresses are set\n{}", pair.logs()))),
    }
}
