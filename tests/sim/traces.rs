//! The simulator's side of `tests/run traces`, which compares the daemon's behaviour at two commits. That command runs
//! the two tools here as each commit has them, so their variables and their output must stay compatible.

use crate::edits;
use crate::judge::number;
use crate::model::draft::Kind;
use crate::model::trace::Trace;
use crate::model::{Schedule, Sim};
use ha_base::ids::MediumId;
use ha_base::time::Instant;
use ha_heartbeat_model::Action;
use ha_heartbeat_model::groups::Task;
use ha_heartbeat_model::groups::lease::Leased;
use ha_heartbeat_model::groups::lookout::AddressRequest;
use std::collections::BTreeSet;

/// Runs case `n`, and returns its name.
fn run_case(n: u64, keeps_trace: bool) -> (String, Sim, Result<(), String>) {
    let (round, place) = (n / 13, n % 13);
    let schedule = match place {
        0..4 => Schedule::number(round * 4 + place),
        4 => Schedule::of_kind(round, Kind::Fast),
        5 => Schedule::of_kind(round, Kind::Links),
        6..8 => Schedule::of_kind(round * 2 + place - 6, Kind::Quorum),
        _ => {
            let seed = round * 5 + place - 8;
            let (sim, result) = edits::simulate(seed, keeps_trace);
            return (format!("{seed} edits"), sim, result);
        }
    };
    let (sim, result) = schedule.simulate(|config| config.keeps_trace = keeps_trace);
    (schedule.to_string(), sim, result)
}

#[test]
#[ignore = "a tool: prints the hashes of SIM_COUNT cases, beginning with SIM_FIRST"]
fn hashes() {
    let first = number("SIM_FIRST", 0);
    for n in first..first + number("SIM_COUNT", 1) {
        let (name, sim, result) = run_case(n, false);
        let verdict = if result.is_ok() { "passes" } else { "fails" };
        println!("\nHASH {n} {:016x} {verdict} {name}", sim.hash());
    }
}

#[test]
#[ignore = "a tool: prints the events of case SIM_FIRST"]
fn events() {
    let (_, sim, _) = run_case(number("SIM_FIRST", 0), true);
    println!();
    for entry in sim.trace.entries().filter(|entry| entry.line.is_hashed()) {
        println!("EVENT {:016x} {entry}", entry.hash);
    }
}

#[test]
fn keeping_the_whole_trace_does_not_change_its_hash() {
    for n in 0..13 {
        let [(name, brief, _), (_, whole, _)] = [false, true].map(|keeps_trace| run_case(n, keeps_trace));
        assert_eq!(brief.hash(), whole.hash(), "{name}");
        assert_eq!(whole.trace.entries().last().unwrap().hash, whole.hash(), "{name}");
    }
}

#[test]
fn the_hash_covers_renewals_lookout_requests_media_nodes_and_times() {
    let renew = |at, address| Task::Renew {
        number: 1,
        at: Instant::from_millis(at),
        addresses: vec![Leased::group(address)],
    };
    let addresses = |address: &str| vec![address.to_owned()];
    let watch = |held| AddressRequest::Watch {
        held,
        all: addresses("10.0.0.1"),
        connections: false,
    };
    let probe = |address| AddressRequest::Whether {
        number: 1,
        addresses: addresses(address),
    };
    let announce = AddressRequest::Announce {
        addresses: addresses("10.0.0.1"),
    };
    let send = |medium| Action::Send {
        medium: MediumId(medium),
        bytes: b"packet".as_slice().into(),
    };
    let requests = [
        watch(Vec::new()),
        watch(addresses("10.0.0.1")),
        probe("10.0.0.1"),
        probe("10.0.0.2"),
        announce,
    ];
    let tasks = [renew(1, "10.0.0.1"), renew(2, "10.0.0.1"), renew(1, "10.0.0.2")];
    let tasks = tasks.into_iter().chain(requests.map(|ask| Task::Lookout { ask }));
    let mut hashes = BTreeSet::from([Trace::new(false).hash()]);
    for action in tasks.map(Action::Do).chain([send(0), send(1)]) {
        for (at, node) in [(0, 0), (1, 0), (0, 1)] {
            let mut trace = Trace::new(false);
            trace.action(Instant::from_millis(at), node, &action);
            assert!(hashes.insert(trace.hash()), "{action:?} on node {node} at {at} ms");
        }
    }
}
