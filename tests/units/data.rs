//! Ordinary mistakes with real databases must not end with old data or an unusable service behind a clean status.

use crate::hosts::{Hosts, VIP, expect_failure};
use std::time::{Duration, Instant};

const NEW_CLUSTER: &str = "rm -rf /etc/postgresql/*/*; pg_createcluster 15 ha -- --no-sync; systemctl daemon-reload";
const PSQL: &str = "cd /; runuser -u postgres -- psql -Atc";

fn set_up(service: &str) -> String {
    format!("hb_setup n1 n2 --vip {VIP} --witness n3 --service {service}")
}

/// Gives the services a mirror, with a tmpfs in the place of DRBD.
fn add_mirror(hosts: &Hosts, directory: &str) {
    for node in &hosts.nodes {
        node.run(&format!(
            "mkdir -p /etc/drbd.d; cd /etc/drbd.d; n=$(ls | grep -c '^r.*res$' || :)
             echo '# hb_setup: {directory} 0a-0b' >r$n.res"
        ));
    }
    hosts.nodes[0].run(&format!(
        "sed -i 's,systemd::,Filesystem::tmpfs::{directory}::tmpfs &,' /etc/ha.d/haresources; ha_propagate"
    ));
}

#[test]
#[ignore = "long: it boots three containers"]
fn hb_setup_refuses_a_replica_and_a_database_that_clients_cannot_reach() {
    let Some(hosts) = Hosts::boot() else { return };
    let [first, second] = &hosts.nodes;
    first.run(&format!(
        "{NEW_CLUSTER}; pg_conftool set listen_addresses n1
         echo 'host replication all 10.78.0.2/32 trust' >>/etc/postgresql/15/ha/pg_hba.conf; systemctl restart postgresql"
    ));
    second.run(&format!(
        "{NEW_CLUSTER}; cd /var/lib/postgresql/15; rm -r ha
         runuser -u postgres -- pg_basebackup -h n1 -D ha -R -c fast --no-sync; systemctl restart postgresql"
    ));
    expect_failure(
        first,
        &set_up("postgresql"),
        1,
        "n2: postgresql has its own replication",
    );
    second.until(&format!(
        "{PSQL} 'select status from pg_stat_wal_receiver' | grep streaming"
    ));

    // The units of Red Hat and of the upstream RPMs name their directory.
    let unit = "[Service] | Environment=PGDATA=/unused | EnvironmentFile=/etc/default/data | ExecStart=/bin/sleep 999";
    for node in &hosts.nodes {
        node.write("/etc/default/data", "PGDATA=\"/var/lib/postgresql/15/ha\"\n");
        node.install(&[("postgresql-15.service", unit)]);
    }
    expect_failure(
        first,
        &set_up("postgresql-15"),
        1,
        "n2: postgresql-15 has its own replication",
    );

    second.run(&format!("{PSQL} 'select pg_promote()'"));
    expect_failure(first, &set_up("postgresql"), 4, "set listen_addresses = '*'");
    for node in &hosts.nodes {
        node.run("pg_conftool set listen_addresses '*'");
    }
    first.run("systemctl restart postgresql; iptables -A INPUT -p tcp --dport 5432 -j REJECT");
    expect_failure(first, &set_up("postgresql"), 4, "open the port in the firewall");
    first.run(&format!("iptables -F INPUT; {}", set_up("postgresql")));
    hosts.third.run(&format!("pg_isready -h {VIP}"));

    first.run("hb_standby");
    first.run("cd /; runuser -u postgres -- pg_ctlcluster 15 ha start </dev/null >/dev/null 2>&1");
    first.until("! pgrep -x postgres");
    first.until("hb_takeover");

    second.run("touch /var/lib/postgresql/15/ha/standby.signal; heartbeat -r");
    first.until("cl_status check | grep 'n2: postgresql has its own replication'");
    expect_failure(first, "hb_standby", 1, "has its own replication");
}

/// It keeps its rows in `$DATA`, and has a log and a lock file elsewhere.
const APP: &str = "import os, sqlite3, time
log, lock = open('/opt/app.txt', 'a'), open('/opt/app.lock', 'w+')
print('started' * 99, file=log, flush=True)
db = sqlite3.connect(os.environ['DATA'] + '/rows')
db.execute('create table if not exists rows (n)')
time.sleep(999)
";

#[test]
fn a_drop_in_that_moves_the_data_off_the_mirror_holds_back_a_move() {
    let Some(hosts) = Hosts::boot() else { return };
    let [first, second] = &hosts.nodes;
    for node in &hosts.nodes {
        node.write("/opt/app.py", APP);
        node.write("/etc/sysconfig/app", "DATA=/srv/app\n");
        node.run("mkdir -p /srv/app /srv/big");
        let unit = "[Service] | EnvironmentFile=/etc/sysconfig/app | ExecStart=/usr/bin/python3 /opt/app.py";
        node.install(&[("app.service", unit)]);
    }
    first.run(&set_up("app"));
    add_mirror(&hosts, "/srv/app");
    first.until("test -s /srv/app/rows");
    first.run("heartbeat --inspect | grep '\"unmirrored\": *\\[\\]'");
    first.run("hb_standby --dry-run");
    expect_failure(
        first,
        "echo A=1 >>/etc/sysconfig/app; hb_standby",
        1,
        "/etc/sysconfig/app",
    );
    first.run("ha_propagate /etc/sysconfig/app");

    let moved = "[Service] | ExecStart= | ExecStart=/usr/bin/env DATA=/srv/big /usr/bin/python3 /opt/app.py";
    first.install(&[("app.service.d/override.conf", moved)]);
    first.run("systemctl restart app");
    expect_failure(first, "hb_standby", 1, "/etc/systemd/system/app.service.d");
    first.until("test -s /srv/big/rows");
    first.try_run("ha_propagate /etc/systemd/system/app.service.d");
    second.run("systemctl show -P ExecStart app | grep /srv/big");
    second.until("cl_status check | grep 'n1: app keeps data in /srv/big'");
    expect_failure(first, "hb_standby", 1, "not on the mirror");
}

#[test]
#[ignore = "long: it needs Redis"]
fn redis_is_reported_once_it_has_saved_data_outside_the_mirror() {
    if !std::path::Path::new("/usr/bin/redis-server").exists() {
        println!("SKIPPED: the test with Redis needs /usr/bin/redis-server");
        return;
    }
    let Some(hosts) = Hosts::boot() else { return };
    let first = &hosts.nodes[0];
    for node in &hosts.nodes {
        node.run("mkdir -p /srv/redis /srv/big");
        let unit = "[Service] | ExecStart=/usr/bin/redis-server --dir /srv/big --save ''";
        node.install(&[("valkey.service", unit)]);
    }
    let replica = "mkdir /etc/valkey; echo 'replicaof 10.78.0.2 6379' >/etc/valkey/valkey.conf";
    expect_failure(
        first,
        &format!("{replica}; {}", set_up("valkey")),
        1,
        "has its own replication",
    );
    first.run(&format!("rm -r /etc/valkey; {}", set_up("valkey")));
    add_mirror(&hosts, "/srv/redis");
    first.until("redis-cli set key 1 | grep OK");
    first.run("heartbeat --inspect | grep '\"unmirrored\": *\\[\\]'");
    first.run("redis-cli save");
    first.until("cl_status check | grep 'valkey keeps data in /srv/big'");
    expect_failure(first, "hb_standby", 1, "not on the mirror");
}

#[test]
#[ignore = "long: it needs MariaDB"]
fn a_binary_log_that_a_failover_would_leave_behind_is_reported() {
    if !std::path::Path::new("/usr/sbin/mariadbd").exists() {
        println!("SKIPPED: the test with MariaDB needs /usr/sbin/mariadbd");
        return;
    }
    let Some(hosts) = Hosts::boot() else { return };
    let first = &hosts.nodes[0];
    let configure = |options: &str| {
        for node in &hosts.nodes {
            let text = format!("[mariadb-10.11]\nbind-address=*\n{options}\n");
            node.write("/etc/mysql/mariadb.conf.d/90-site.cnf", &text);
        }
    };
    for node in &hosts.nodes {
        let unit = "[Service] | AmbientCapabilities= | ExecStartPre=+/bin/cp -an /var/lib/first/. /var/lib/mysql";
        node.install(&[("mariadb.service.d/container.conf", unit)]);
        node.run("cp -a /var/lib/mysql /var/lib/first; rm -r /var/lib/mysql/*; install -d -o mysql /var/log/mysql");
    }
    configure("log_bin=/var/log/mysql/mysql-bin.log\nsync_binlog=1");
    let with_disk = format!("{} --disk /dev/vdb --mount /var/lib/mysql", set_up("mariadb"));
    expect_failure(
        first,
        &with_disk,
        1,
        "without its binary log /var/log/mysql/mysql-bin.log",
    );
    first.run(&set_up("mariadb"));
    first.run("sed -i 's/^stop_within.*/stop_within 20/' /etc/ha.d/ha.cf");
    add_mirror(&hosts, "/var/lib/mysql");
    first.until("cl_status status | grep 'without its binary log'");
    configure("log_bin");
    first.until("cl_status status | grep 'set sync_binlog=1'");
    configure("log_bin\nsync_binlog=1");
    first.run("systemctl restart mariadb; heartbeat --inspect | grep '\"unmirrored\": *\\[\\]'");
}

const STOCK_SETTINGS: &str = "pg_conftool set listen_addresses '*'
    printf '%s\\n' [mariadbd] 'bind-address=*' >/etc/mysql/mariadb.conf.d/90-site.cnf; install -d -o mysql /var/log/mysql
    printf '%s\\n' [share] 'path = /srv/smb' 'guest ok = yes' 'read only = no' >>/etc/samba/smb.conf; install -d -o nobody /srv/smb";
const STOCK_DATA: [&str; 4] = ["/var/lib/postgresql", "/var/lib/mysql", "/var/lib/redis", "/srv/smb"];
/// Each keeps its connection, and fails with it.
const STOCK_CLIENTS: [&str; 4] = [
    "while sleep 1; do echo 'insert into numbers values (1);'; done | runuser -u postgres -- psql -v ON_ERROR_STOP=1",
    "while sleep 1; do echo 'insert into app.numbers values (1);'; done | mariadb -n --skip-reconnect",
    "redis-cli -r -1 -i 1 incr counter",
    "while sleep 1; do echo 'put /etc/passwd copy'; done | smbclient -N //n1/share",
];
const CHORES: &str = "rm -rf /srv/backup; install -d -o postgres /srv/backup; cd /srv/backup
    runuser -u postgres -- pg_dumpall -f all.sql; runuser -u postgres -- pg_basebackup -D base -c fast -F tar
    mariadb-dump --single-transaction --all-databases >mariadb.sql
    redis-cli bgsave schedule; redis-cli --rdb redis.rdb; cp -a /srv/smb/copy .
    logrotate -f /etc/logrotate.conf";

#[test]
#[ignore = "long: it lasts for an hour"]
fn stock_services_raise_no_alarm_for_an_hour() {
    let programs = [
        "mariadbd",
        "smbd",
        "logrotate",
        "../bin/smbclient",
        "../bin/redis-server",
    ];
    if let Some(name) = programs
        .iter()
        .find(|name| !std::path::Path::new("/usr/sbin").join(name).exists())
    {
        println!("SKIPPED: the hour with stock services needs {name}");
        return;
    }
    let Some(hosts) = Hosts::boot() else { return };
    let [first, second] = &hosts.nodes;
    for node in &hosts.nodes {
        node.install(&[("mariadb.service.d/container.conf", "[Service] | AmbientCapabilities=")]);
        node.run(&format!("{NEW_CLUSTER}; {STOCK_SETTINGS}"));
    }
    for directory in STOCK_DATA {
        first.run(&format!("cp -a {directory} /original"));
        for node in &hosts.nodes {
            node.run(&format!("find {directory} -mindepth 1 -delete"));
        }
        first.run(&format!(
            "mount -t tmpfs tmpfs {directory}; cp -aT /original {directory}; rm -r /original"
        ));
    }
    first.run(&set_up(
        "postgresql --service mariadb --service redis-server --service smbd",
    ));
    first.run("sed -i 's/^stop_within.*/stop_within 60/' /etc/ha.d/ha.cf");
    for directory in STOCK_DATA {
        add_mirror(&hosts, directory);
        first.until("cl_status check");
    }
    first.run(&format!(
        "{PSQL} 'create table numbers (n int)'; mariadb -e 'create database app; create table app.numbers (n int)'"
    ));
    for (n, client) in STOCK_CLIENTS.iter().enumerate() {
        first.write(&format!("/root/client{n}"), client);
        first.run(&format!(
            "systemd-run --unit client{n} -p StandardOutput=null sh /root/client{n}"
        ));
    }

    let began = Instant::now();
    for round in 1..=12 {
        first.until("test -s /srv/smb/copy");
        first.run(CHORES);
        // A false alarm would last until the next inspection, which is 45 seconds later.
        while began.elapsed() < Duration::from_secs(300) * round {
            first.run("cl_status check; sleep 10");
            second.run("cl_status check");
        }
    }
    first.run("for n in 0 1 2 3; do systemctl is-active client$n; done; hb_standby --dry-run");
    expect_failure(
        first,
        "echo >>/etc/redis/redis.conf; hb_standby",
        1,
        "/etc/redis/redis.conf",
    );
}
