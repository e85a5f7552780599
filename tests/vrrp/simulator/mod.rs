//! Two to four machines on a virtual network and clock, some of them keepalived, with cuts, crashes, stops, freezes and
//! switchovers.

mod network;
mod original;
mod switchovers;

use ha::base::status::vrrp::Verb;
use ha::time::{Duration, Instant};
use network::{DELAY, Fault, Network, Node, Random};
use std::collections::BTreeMap;

const SCHEDULES: u64 = 2000;
/// The time at which faults end.
const FAULTS_UNTIL: u64 = 40_000;
/// The end of the run, which leaves time for all nodes to converge.
const END: u64 = 60_000;

/// Runs one schedule, and returns a description of any failure.
fn run_schedule(seed: u64) -> Result<(), String> {
    let mut random = Random::new(seed);
    let count = 2 + random.below(3) as usize;
    let (kind, interval) = match random.below(5) {
        0 => ("version 3", 1000),
        1 => ("version 3\nadvert_int 0.25", 250),
        2 => ("authentication {\nauth_type AH\nauth_pass x\n}", 1000),
        3 => ("authentication {\nauth_pass x\n}", 1000),
        _ => ("", 1000),
    };
    let preempt = random.below(3) > 0;
    // At most one node runs the keepalived model, and at least one runs hb_vrrp.
    let original = random.below(count as u64 + 1) as usize;
    let nodes = (0..count).map(|n| {
        let priority = 100 + 50 * random.below(3);
        let more = if preempt { "" } else { "nopreempt" };
        let text = format!(
            "vrrp_instance V {{\ninterface eth0\nvirtual_router_id 1\npriority {priority}\n{kind}\n{more}\nvirtual_ipaddress {{\n10.0.0.99\n}}\n}}"
        );
        Node::new(n, &text, n != original)
    });
    let nodes: Vec<Node> = nodes.collect();
    let mut net = Network::new(random, nodes);
    for n in 0..count {
        let at = net.random.below(3000);
        net.schedule(at, Fault::Start(n));
    }
    for _ in 0..net.random.below(8) {
        let (a, at) = (
            net.random.below(count as u64) as usize,
            net.random.below(FAULTS_UNTIL - 10_000),
        );
        let b = (a + 1 + net.random.below(count as u64 - 1) as usize) % count;
        let until = at + 1 + net.random.below(9_000);
        let (begin, end) = match net.random.below(4) {
            0 => (Fault::Cut(a, b), Fault::Heal(a, b)),
            1 => (Fault::Crash(a), Fault::Start(a)),
            2 => (Fault::Stop(a), Fault::Start(a)),
            _ => (Fault::Freeze(a), Fault::Thaw(a)),
        };
        net.schedule(at, begin);
        net.schedule(until, end);
    }
    for _ in 0..net.random.below(4) {
        let (n, at) = (net.random.below(count as u64) as usize, net.random.below(FAULTS_UNTIL));
        let request = Verb::ALL[net.random.below(Verb::ALL.len() as u64) as usize];
        net.schedule(at, Fault::Request(n, request));
    }
    // Overlapping faults may not all have been undone.
    for a in 0..count {
        net.schedule(FAULTS_UNTIL, Fault::Thaw(a));
        net.schedule(FAULTS_UNTIL, Fault::Start(a));
        net.schedule(FAULTS_UNTIL, Fault::Request(a, Verb::Online));
        for b in a + 1..count {
            net.schedule(FAULTS_UNTIL, Fault::Heal(a, b));
        }
    }
    let mut since = BTreeMap::<(usize, usize), u64>::new();
    let failed = |net: &Network, what: String| Err(format!("seed {seed}: {what}\n{}", net.trace.join("\n")));
    while net.advance(END) {
        let now = net.now;
        let rivals = net.rivals();
        since.retain(|pair, _| rivals.contains(pair));
        for (a, b) in rivals {
            let begun = *since.entry((a, b)).or_insert(now);
            if now - begun > interval + 2 * DELAY + 2 {
                return failed(
                    &net,
                    format!("{a} and {b} hear each other and are both master since {begun}, now it is {now}"),
                );
            }
        }
    }
    let masters = net.masters();
    let strength = |n: &usize| (net.nodes[*n].config.instances[0].priority, net.nodes[*n].own);
    let strongest = (0..count).max_by_key(strength).expect("there are nodes");
    match masters[..] {
        // With equal priorities, the first master stays.
        [one] if !preempt || strength(&one).0 == strength(&strongest).0 => Ok(()),
        _ => failed(
            &net,
            format!("masters at the end: {masters:?}, the strongest is {strongest}"),
        ),
    }
}

fn run_all(schedule: fn(u64) -> Result<(), String>) {
    let number = |name: &str| std::env::var(name).ok().and_then(|v| v.parse().ok());
    let (first, count) = (
        number("HA_TEST_SEED").unwrap_or(1),
        number("HA_TEST_COUNT").unwrap_or(SCHEDULES),
    );
    let failed: Vec<String> = (first..first + count).filter_map(|seed| schedule(seed).err()).collect();
    assert!(
        failed.is_empty(),
        "{} of {count} schedules failed; the first: {}",
        failed.len(),
        failed[0]
    );
}

#[test]
fn one_of_two_connected_masters_yields_within_an_interval() {
    run_all(run_schedule);
}

#[test]
fn a_backup_takes_over_after_three_intervals_and_its_skew() {
    // Priority 100: 3 s + 156/256 s, in whole milliseconds.
    let text = "vrrp_instance V {\ninterface eth0\nvirtual_router_id 1\nvirtual_ipaddress {\n10.0.0.99\n}\n}";
    let mut node = Node::new(0, text, true);
    node.start(Instant::from_millis(0));
    let patience = Duration::from_secs(3) + Duration::from_secs(1) * 156 / 256;
    assert_eq!(node.deadline(), patience.as_micros().div_ceil(1000) as u64);
}
