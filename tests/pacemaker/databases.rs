//! Replicated databases under Debian's agents lose their master four times while a client is writing.
//!
//! tests/agents/servers.rs describes the files of a server. This test also uses the functions `send N`, which writes a
//! row through the virtual IP, `crash`, and `repair MASTER`, which has the administrator's steps after a crash.

use crate::bed::{self, Bed, Manager};
use crate::{ROOT, wait};
use ha::lab::CLIENT;
use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// Waits for the end of a monitor, so that every crash goes unnoticed for a whole interval.
const AFTER_MONITOR: &str = "monitors() { pgrep -f 'resource[.]d/.* monitor$'; }
    until monitors; do sleep 0.02; done; while monitors; do sleep 0.02; done";

/// crm_attribute of Pacemaker 2.1.5 takes `-INFINITY` for options, so pgsql would never start. The number means the same.
const SPELL_OUT_INFINITY: &str = "sed -i s/-INFINITY/-1000000/ /usr/lib/ocf/resource.d/heartbeat/pgsql";

/// An acknowledged write.
#[derive(Clone, Copy)]
struct Row {
    number: usize,
    sent: Instant,
    acknowledged: Instant,
}

struct Database {
    name: &'static str,
    bed: Bed,
    rows: Mutex<Vec<Row>>,
}

impl Database {
    fn call(&self, node: &str, function: &str) -> Result<String, String> {
        let script = format!("set -e; . {ROOT}/tests/agents/servers/{}.sh; {function}", self.name);
        self.bed.try_run(node, &script)
    }

    fn write_until(&self, is_over: &AtomicBool) {
        for number in (0..).take_while(|_| !is_over.load(Ordering::Relaxed)) {
            let sent = Instant::now();
            if self.call(CLIENT, &format!("send {number}")).is_ok() {
                let acknowledged = Instant::now();
                self.rows.lock().unwrap().push(Row {
                    number,
                    sent,
                    acknowledged,
                });
            }
            std::thread::sleep(Duration::from_millis(100));
        }
    }

    fn next_row(&self, since: Instant) -> Row {
        let find = || self.rows.lock().unwrap().iter().copied().find(|row| row.sent > since);
        self.bed.wait("the client can write", || find().is_some());
        find().unwrap()
    }

    fn master(&self) -> Option<&'static str> {
        let has_address = |node: &&str| !self.bed.run(node, "ip address show to 10.77.0.160").is_empty();
        self.bed.powered().into_iter().find(has_address)
    }

    /// Waits until the database replicates, and returns the acknowledged rows that either node lacks.
    fn missing_rows(&self) -> BTreeSet<usize> {
        let replicates = |master| self.call(master, "replicates").is_ok();
        self.bed.wait("it replicates", || {
            self.master().is_some_and(replicates) && self.bed.is_idle()
        });
        let last = self.next_row(Instant::now()).number;
        let mut missing = BTreeSet::new();
        for node in self.bed.nodes {
            let mut stored: BTreeSet<usize> = BTreeSet::new();
            self.bed.wait("a new row has reached both nodes", || {
                stored = self
                    .call(node, "rows")
                    .unwrap_or_default()
                    .lines()
                    .flat_map(str::parse)
                    .collect();
                stored.contains(&last)
            });
            let rows = self.rows.lock().unwrap();
            missing.extend(
                rows.iter()
                    .map(|row| row.number)
                    .filter(|n| *n < last && !stored.contains(n)),
            );
        }
        missing
    }

    /// Returns the time until the client could write again.
    fn lose_master(&self, is_power_failure: bool) -> Duration {
        let old = self.master().unwrap();
        self.bed.run(old, AFTER_MONITOR);
        if is_power_failure {
            self.bed.lab.power_off(old).unwrap();
        } else {
            self.call(old, "crash").unwrap();
        }
        let lost = Instant::now();
        let downtime = self.next_row(lost).acknowledged - lost;
        self.bed.wait("the recovery is complete", || self.bed.is_idle());
        let new = self.master().unwrap();
        if is_power_failure {
            self.bed.lab.power_on(old).unwrap();
            self.call(old, &format!("rejoin {new}")).unwrap();
            self.bed.boot(old);
        } else {
            self.call(old, &format!("repair {new}")).unwrap();
        }
        downtime
    }
}

/// Returns the number of acknowledged rows that a node has lacked at any check.
fn lost_rows(name: &'static str, manager: Manager) -> usize {
    let database = Database {
        name,
        bed: Bed::new(name, manager, 2),
        rows: Mutex::default(),
    };
    for node in database.bed.nodes {
        database.call(node, "prepare").unwrap();
        if manager == Manager::Pacemaker {
            database.bed.run(node, SPELL_OUT_INFINITY);
        }
    }
    database.call("node1", "prepared").unwrap();
    database
        .bed
        .configure(&std::fs::read_to_string(format!("{ROOT}/tests/agents/servers/{name}.crm")).unwrap());
    let is_over = AtomicBool::new(false);
    std::thread::scope(|scope| {
        let _stop = wait::SetOnDrop(&is_over);
        scope.spawn(|| database.write_until(&is_over));
        let mut lost = database.missing_rows();
        let mut downtimes = Vec::new();
        for is_power_failure in [false, false, false, true] {
            downtimes.push(database.lose_master(is_power_failure));
            lost.extend(database.missing_rows());
        }
        let written = database.rows.lock().unwrap().len();
        println!(
            "{name}, {manager:?}: down for {downtimes:.1?}; lost {} of {written} rows {lost:?}",
            lost.len()
        );
        lost.len()
    })
}

fn compare(name: &'static str) {
    if bed::is_available() {
        wait::without_retry(|| assert!(lost_rows(name, Manager::Ours) <= lost_rows(name, Manager::Pacemaker)));
    }
}

#[test]
#[ignore = "long: real servers under both managers"]
fn mariadb_loses_no_more_rows_than_with_pacemaker() {
    compare("mysql");
}

#[test]
#[ignore = "long: real servers under both managers"]
fn postgresql_loses_no_more_rows_than_with_pacemaker() {
    compare("pgsql");
}

#[test]
#[ignore = "long: real servers under both managers"]
fn redis_loses_no_more_rows_than_with_pacemaker() {
    compare("redis");
}
