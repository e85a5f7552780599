//! Disturbances that must cause no needless restart, move or reset. A client's open TCP connection is the judge.

mod disturbance;
mod routers;
pub mod site;

use crate::cluster::skipped;
use crate::shortage::Group;
use crate::witness::{Mode, was_reset, writer};
use disturbance::Daemon;
use disturbance::Disturbance::{self, *};
use routers::Router;
use site::{Connection, NODES};
use std::thread;
use std::time::Duration;

/// The manager, and whether there is a witness.
const SITES: [(Mode, bool); 4] = [
    (Mode::Haresources, false),
    (Mode::Haresources, true),
    (Mode::Crm, false),
    (Mode::Crm, true),
];
/// Longer than deadtime and the interval of the checks together.
const AFTERMATH: Duration = Duration::from_secs(12);
const OWNER: &[&str] = &["a"];
const STANDBY: &[&str] = &["b"];

/// For each of the [`SITES`]: `k` if the connection is kept, and `-` if the service may be restarted or moved.
/// With `s`, the owner's service keeps running, but the standby has the address too, and may reset the connection.
/// Deadtime is 5 s. In every row with a `-`, Pacemaker 2.1.5 restarts the service too.
///
/// The last column is hb_vrrp, with the same timeout and `nopreempt`. keepalived runs beside it, and must do no better.
#[rustfmt::skip]
const TABLE: [(Disturbance, &str); 22] = [
    (Pause(OWNER, 4),       "kkkk k"),
    (Cut(&NODES, 4),        "kkkk k"),
    (Pause(&NODES, 4),      "kkkk k"),
    (Pause(OWNER, 6),       "-k-k -"),
    (Pause(&NODES, 10),     "kkkk k"),
    (Pause(STANDBY, 10),    "kkkk k"),
    (Cut(&NODES, 6),        "s--- k"),
    (Cut(&NODES, 60),       "s--- k"),
    (NoCarrier(&NODES, 15), "--k- k"),
    (SpanningTree,          "---- k"),
    (Cut(STANDBY, 30),      "sk-k k"),
    (NoCarrier(OWNER, 1),   "kkkk k"),
    (NoCarrier(OWNER, 3),   "kkkk k"),
    (DeletedAddress,        "kk-- k"),
    (FlushedAddresses,      "kk-- k"),
    (FirewallReload,        "kkkk k"),
    (FrozenDisk,            "kkkk k"),
    (FullDisk,              "kkkk k"),
    (BlockedSyslog,         "kkkk k"),
    (NoForks,               "kkkk k"),
    (HungCheck,             "kk-- -"),
    (ClockSteps,            "kkkk k"),
];

fn judge_cell(row: usize, column: usize) {
    let (disturbance, results) = TABLE[row];
    let (mode, has_witness) = SITES[column];
    let name = format!("day-{row}-{column}");
    let Some(control_group) = Group::new(&name) else {
        return skipped("ordinary days: no control group can limit processes");
    };
    let Some(c) = site::start(&name, mode, has_witness, disturbance.preparation()) else {
        return;
    };
    let connection = Connection::open(&c, "old");
    let service = writer(&c, "a", "echo");
    disturbance.cause(&c, &control_group, Daemon::HEARTBEAT);
    thread::sleep(AFTERMATH);

    let what = format!("{disturbance:?}, column {column}");
    assert!(
        !NODES.iter().any(|node| was_reset(&c, node)),
        "{what}: a reset\n{}",
        c.lab.logs()
    );
    if results.as_bytes()[column] != b'-' {
        assert_eq!(writer(&c, "a", "echo"), service, "{what}: a restart\n{}", c.lab.logs());
    }
    if results.as_bytes()[column] == b'k' {
        assert!(
            connection.is_alive(&c),
            "{what}: the connection was lost\n{}",
            c.lab.logs()
        );
    }
    Connection::open(&c, "new");
    if has_witness {
        assert!(c.turns("db").len() <= 2, "{what}: two writers\n{}", c.lab.logs());
    }
}

fn judge_row(row: usize) {
    thread::scope(|scope| {
        for column in 0..SITES.len() {
            scope.spawn(move || judge_cell(row, column));
        }
    });
}

fn judge_routers(row: usize) {
    let (disturbance, results) = TABLE[row];
    let [ours, theirs] = thread::scope(|scope| {
        let runs = [Router::HbVrrp, Router::Keepalived].map(|router| {
            scope.spawn(move || routers::run(&format!("day-{row}-r{}", router as u8), router, disturbance))
        });
        runs.map(|run| run.join().expect("no panic"))
    });
    let Some((ours, theirs)) = ours.zip(theirs) else {
        return;
    };
    println!("{disturbance:?}: hb_vrrp {ours}; keepalived {theirs}");
    assert!(
        ours.is_kept || results.ends_with('-'),
        "{disturbance:?}: {ours}\n{}",
        ours.logs
    );
    assert!(
        !ours.is_worse_than(&theirs),
        "{disturbance:?}: {ours} against {theirs}\n{}",
        ours.logs
    );
}

/// `HA_TEST_SEED` selects one row.
fn judge_rows(judge: fn(usize)) {
    match std::env::var("HA_TEST_SEED") {
        Ok(row) => judge(row.parse().expect("the number of a row")),
        Err(_) => (0..TABLE.len()).for_each(judge),
    }
}

#[test]
fn a_pause_of_both_nodes_keeps_the_connection() {
    judge_row(4);
}

#[test]
#[ignore = "long: about 40 s for each row"]
fn no_disturbance_does_needless_harm() {
    judge_rows(judge_row);
}

#[test]
#[ignore = "long: about 40 s for each row"]
fn no_disturbance_harms_hb_vrrp_more_than_keepalived() {
    judge_rows(judge_routers);
}
