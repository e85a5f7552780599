//! How long an HTTP client waits after a power failure, with a witness and the timers that hb_setup chooses.

#[path = "../lab/cluster.rs"]
#[allow(dead_code, reason = "shared with the lab tests")]
mod cluster;
#[path = "../common/observer.rs"]
mod observer;
#[path = "../common/wait.rs"]
mod wait;

use cluster::{Setup, VIP};
use ha::deploy::setup::timers::{FAST, TOLERANT, Timers, word};
use std::thread::sleep;
use std::time::{Duration, Instant};

const RUNS: u32 = 5;
const NODES: [&str; 2] = ["a", "b"];
const NGINX: &str = r#"#!/bin/sh
case $1 in
start)
	echo 'pid /run/nginx.pid; events {} http { access_log off; server { return 200; } }' >/run/nginx.conf
	/usr/sbin/nginx -e /dev/null -c /run/nginx.conf ;;
stop) [ ! -s /run/nginx.pid ] || kill "$(cat /run/nginx.pid)" ;;
status) if [ -s /run/nginx.pid ]; then echo running; else echo stopped; exit 3; fi ;;
esac
"#;

/// Without a service in haresources, nginx runs on both nodes.
fn downtime(timers: Timers, service: &str, run: u32) -> Option<Duration> {
    let setup = Setup {
        nodes: NODES.to_vec(),
        deadtime: "30",
        media: "bcast eth0 eth1\n".to_owned(),
        more: format!("witness w\nstop_within {}\n", word(timers.stop_within)),
        haresources: format!("a {VIP} {service}\n"),
        ..Setup::failback("off")
    };
    let ha_cf = setup
        .ha_cf()
        .replace("keepalive 100ms", &format!("keepalive {}", word(timers.keepalive)))
        .replace("deadtime 30", &format!("deadtime {}", word(timers.deadtime)));
    let config = ha::lab::Config::Texts {
        ha_cf,
        haresources: setup.haresources,
        authkeys: setup.authkeys,
    };
    let c = cluster::Cluster::of("takeover", config, false)?;
    for node in NODES {
        c.lab.script(node, "ha.d/resource.d/nginx", NGINX).expect("a script");
        if service.is_empty() {
            c.shell(node, "$HA_DIR/resource.d/nginx start >/dev/null 2>&1")
                .good("nginx");
        }
        c.start(node);
    }
    let request = format!("until curl -sf --noproxy '*' -m 0.05 http://{VIP}/; do sleep 0.01; done");
    c.shell("client", &request).good("the first request");
    // Each run has another position between two heartbeats.
    sleep(Duration::from_secs(2) + timers.keepalive * run / RUNS);
    let begun = Instant::now();
    c.lab.power_off("a").expect("off");
    c.shell("client", &request).good("the next request");
    Some(begun.elapsed())
}

fn main() {
    println!("| Site | Shortest (s) | Longest (s) |\n|---|---:|---:|");
    for (site, timers, service) in [
        ("nginx, physical hosts with two links", FAST, "nginx"),
        ("nginx, other hosts", TOLERANT, "nginx"),
        ("an address alone, `deadtime 5`", TOLERANT, ""),
    ] {
        let mut times: Vec<Duration> = (0..RUNS).filter_map(|run| downtime(timers, service, run)).collect();
        times.sort();
        if let [shortest, .., longest] = times[..] {
            println!(
                "| {site} | {:.1} | {:.1} |",
                shortest.as_secs_f64(),
                longest.as_secs_f64()
            );
        }
    }
}
