//! Real database servers under their agents. `servers/NAME.crm` is the configuration. `servers/NAME.sh` defines
//! functions that run on a node: `prepare`, `prepared` (once, after all nodes have run `prepare`), `replicates`,
//! `insert N`, `rows`, `writable`, and `rejoin` (the administrator's steps to recover a failed master).

use crate::crm::{THREE, TWO};
use crate::{ROOT, UNPACKED, have, started};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

const BOUND: Duration = Duration::from_secs(300);
const POSTGRES: &str = "/usr/lib/postgresql/15/bin/postgres";

/// `masters` is the number of promoted instances while all nodes are running.
fn survives_its_master(name: &str, needed: &[&str], nodes: &[&'static str], masters: usize) {
    let Some(crm) = have(needed).then(|| started(name, nodes)).flatten() else {
        return;
    };
    let directory = format!("{ROOT}/tests/agents/servers");
    let ask = |node: &str, what: &str| {
        crm.c.shell(
            node,
            &format!("set -e; unpacked={UNPACKED}; cd {directory}; . ./{name}.sh; cd /; {what}"),
        )
    };
    let wait = |what: &str, holds: &dyn Fn() -> bool| {
        // Poll slowly, because each poll starts processes and the servers need the CPU time.
        let slowly = || {
            std::thread::sleep(Duration::from_secs(1));
            holds()
        };
        crm.c.wait_within(BOUND, what, slowly);
    };
    let promoted = |on: &str| -> Vec<&str> {
        let places = crm.c.shell(on, "crm_resource -W -r db").out;
        nodes
            .iter()
            .copied()
            .filter(|n| places.contains(&format!("{n} Master")))
            .collect()
    };
    for node in nodes {
        ask(node, "prepare").good("prepare");
    }
    ask(nodes[0], "prepared").good("prepared");
    crm.configure(&std::fs::read_to_string(format!("{directory}/{name}.crm")).unwrap());
    let whole = || {
        let all = promoted(nodes[0]);
        all.len() == masters && ask(all[0], "replicates").code == Some(0)
    };
    wait("it is promoted, and replicates", &whole);
    crm.typed(nodes[0], "crm_resource --wait -T 300");
    let old = promoted(nodes[0])[0];
    let new = *nodes.iter().find(|n| **n != old).unwrap();
    let acknowledged = AtomicUsize::new(0);
    let count = || acknowledged.load(Ordering::SeqCst);
    std::thread::scope(|scope| {
        let writer = scope.spawn(|| {
            while count() < 10_000 && ask(old, &format!("insert {}", count())).code == Some(0) {
                acknowledged.fetch_add(1, Ordering::SeqCst);
            }
        });
        wait("rows are written", &|| count() >= 20 || writer.is_finished());
        crm.c.lab.power_off(old).unwrap();
    });
    assert!(count() >= 20, "only {} rows were taken", count());
    wait("another one serves", &|| {
        promoted(new).contains(&new) && !promoted(new).contains(&old) && ask(new, "writable").code == Some(0)
    });
    let has_all = |node| {
        let rows = ask(node, "rows").out;
        (0..count()).all(|n| rows.lines().any(|row| row == n.to_string()))
    };
    assert!(has_all(new), "of {} rows: {:?}", count(), ask(new, "rows"));
    crm.c.lab.power_on(old).unwrap();
    ask(old, &format!("rejoin {new}")).good("rejoin");
    crm.c.start(old);
    wait("it replicates again", &whole);
    ask(new, &format!("insert {}", acknowledged.fetch_add(1, Ordering::SeqCst))).good("insert");
    // Replication is ordered, so any row that is missing after the last one has arrived is lost.
    let last = (count() - 1).to_string();
    wait("the old master has the last row", &|| {
        ask(old, "rows").out.lines().any(|row| row == last)
    });
    assert!(has_all(old), "of {} rows: {:?}", count(), ask(old, "rows"));
    assert!(promoted(new).contains(&new));
    let status = crm.typed(new, "crm_mon -1");
    assert!(!status.contains("Failed"), "{status}\n{}", crm.logs());
    println!("{name}: {} rows", count());
}

#[test]
#[ignore = "a long run: tests/README.md"]
fn postgresql_with_pgsql_survives_its_master() {
    survives_its_master("pgsql", &[POSTGRES], &TWO, 1);
}

#[test]
#[ignore = "a long run: tests/README.md"]
fn postgresql_with_paf_survives_its_master() {
    survives_its_master("paf", &[POSTGRES, UNPACKED], &TWO, 1);
}

#[test]
#[ignore = "a long run: tests/README.md"]
fn redis_survives_its_master() {
    survives_its_master("redis", &["/usr/bin/redis-server"], &TWO, 1);
}

#[test]
#[ignore = "a long run: tests/README.md"]
fn mariadb_with_galera_survives_a_master() {
    survives_its_master(
        "galera",
        &["/usr/sbin/mariadbd", "/usr/lib/galera", "/usr/bin/rsync"],
        &THREE,
        3,
    );
}
