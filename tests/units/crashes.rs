//! A crash is repaired as soon as it happens, but the work of administrators, packages and systemd is left alone.

use crate::container::Container;
use crate::hosts::{Hosts, VIP};
use crate::node::{Manager, Node, each_manager};

const MASTER: &str = "nginx: master";
pub const NEW_CLUSTER: &str =
    "rm -rf /etc/postgresql/*/*; pg_createcluster $(ls /usr/lib/postgresql | tail -n 1) ha -- --no-sync";
/// Logs the queries of `unit`, which finds this program first.
const SYSTEMCTL: &str = "#!/bin/sh\necho \"$1\" >>/run/systemctl.log\nexec /usr/bin/systemctl \"$@\"\n";
/// A package that stops nginx before it replaces its files, as those of databases do.
const PACKAGE: &str = "mkdir -p /run/web/DEBIAN; cd /run/web/DEBIAN
    printf '%s\\n' 'Package: web' 'Version: 1' 'Architecture: all' 'Maintainer: test' 'Description: test' >control
    printf '#!/bin/sh\\nsystemctl stop nginx\\n' >prerm
    printf '#!/bin/sh\\nsleep 1; systemctl start nginx\\n' >postinst
    chmod 755 . prerm postinst; dpkg-deb -b /run/web /run/web.deb; dpkg -i /run/web.deb; systemctl stop nginx";
const SLOW_PACKAGE: &str = "mkdir -p /run/slow/DEBIAN; cd /run/slow/DEBIAN
    printf '%s\\n' 'Package: slow' 'Version: 1' 'Architecture: all' 'Maintainer: test' 'Description: test' >control
    printf '#!/bin/sh\\ntouch /run/upgrading; while [ -e /run/upgrading ]; do sleep 0.1; done\\n' >postinst
    chmod 755 . postinst; dpkg-deb -b /run/slow /run/slow.deb";
const CHORES: [&str; 5] = [
    "systemctl restart nginx",
    "systemctl reload nginx",
    "systemctl stop nginx; sleep 1; systemctl start nginx",
    "dpkg -i /run/web.deb",
    // Debian's package replaces the running binary in this way.
    "/etc/init.d/nginx upgrade",
];

impl Node {
    fn repairs(&self) -> usize {
        let log = self.machine.run("cat /var/log/ha-log");
        log.matches(match self.manager {
            Manager::Haresources => "restarted in place\n",
            Manager::Crm => "svc stop (0 ms)",
        })
        .count()
            + usize::from(log.ends_with("restarted in place"))
    }

    /// Waits until the manager has a pidfd of this process.
    fn until_watched(&self, pattern: &str) -> String {
        self.machine.until(&watches(pattern));
        self.machine.pids(pattern)
    }
}

fn watches(pattern: &str) -> String {
    format!(
        "pid=$(pgrep -o -r D,R,S -f '^{pattern}')
         for manager in $(pgrep -x 'hb_monitor|lrmd'); do cat /proc/$manager/fdinfo/* || :; done | grep -x \"Pid:.$pid\""
    )
}

fn crash(machine: &Container, pattern: &str, signal: &str) {
    machine.until(&watches(pattern));
    let before = machine.pids(pattern);
    machine.run(&format!("kill -s {signal} {before}"));
    machine.until(&format!("! test -e /proc/{before}"));
}

#[test]
fn a_crash_is_repaired_without_waiting_for_the_next_check() {
    each_manager(|node| {
        let machine = &node.machine;
        node.manage_checking("systemd:nginx", "nginx: ", 90, "3600s");
        node.until_started();
        crash(machine, MASTER, "TERM");
        // The upgrade of another package delays nothing.
        machine.run(&format!("{SLOW_PACKAGE}; (dpkg -i /run/slow.deb >/dev/null 2>&1 &)"));
        machine.until("test -e /run/upgrading");
        crash(machine, MASTER, "KILL");
        machine.until("curl -sf http://127.0.0.1/");
        machine.run("rm /run/upgrading");
        machine.until("! pgrep -x dpkg");
        node.until_watched(MASTER);
        assert_eq!(node.repairs(), 2, "{}", machine.logs());
        // A manual stop that no start follows is repaired too.
        machine.run("systemctl stop nginx");
        machine.until("curl -sf http://127.0.0.1/");
    });
}

#[test]
fn a_healthy_unit_is_not_polled_and_the_crash_of_a_part_is_noticed() {
    let Some(machine) = Container::boot() else { return };
    let manager = Manager::Haresources;
    let node = Node { machine, manager };
    let machine = &node.machine;
    machine.write("/usr/local/sbin/systemctl", SYSTEMCTL);
    machine.run(&format!("chmod 755 /usr/local/sbin/systemctl; {NEW_CLUSTER}"));
    node.manage("systemd:postgresql", "/usr/lib/postgresql/", 90);
    node.until_watched("/usr/lib/postgresql/");
    let calls = machine
        .run("grep -q show /run/systemctl.log; : >/run/systemctl.log; sleep 3; grep -c show /run/systemctl.log || :");
    // One check may be that of the slow poll.
    assert!(calls.parse::<u32>().unwrap() <= 3, "{calls}");
    crash(machine, "/usr/lib/postgresql/", "KILL");
    machine.until("pg_isready");
}

#[test]
fn a_part_is_left_to_its_own_restart_until_that_loops() {
    each_manager(|node| {
        let machine = &node.machine;
        let part = "[Unit] | PartOf=app.target | StartLimitIntervalSec=0 | [Service] | ExecStart=/bin/sleep 1001 | \
                    Restart=always | RestartSec=2";
        machine.install(&[("app.target", "[Unit] | Wants=web.service"), ("web.service", part)]);
        node.manage_checking("systemd:app.target", "/bin/sleep 100", 90, "10s");
        node.until_started();
        for _ in 0..3 {
            crash(machine, "/bin/sleep 1001", "KILL");
        }
        node.until_watched("/bin/sleep 1001");
        assert_eq!(node.repairs(), 0, "{}", machine.logs());
        crash(machine, "/bin/sleep 1001", "KILL");
        machine.until("grep 'has exited again after [34] restarts by systemd' /var/log/ha-log");
    });
}

/// The http check runs so often that it fails during every restart.
fn do_chores(rounds: usize) {
    each_manager(|node| {
        let machine = &node.machine;
        machine.run(PACKAGE);
        node.manage_checking("systemd:nginx", "nginx: ", 90, "10s");
        node.until_started();
        if node.manager == Manager::Haresources {
            machine.write(
                "/etc/ha.d/monitors",
                "* status\n* http every=100ms http://127.0.0.1/\n* repair grace=100ms\n",
            );
            machine.until("grep 'the new check http.*has passed' /var/log/ha-log");
        }
        for chore in CHORES.iter().cycle().take(rounds * CHORES.len()) {
            node.until_watched(MASTER);
            // systemd limits the rate of starts.
            machine.run(&format!("systemctl reset-failed nginx; {chore}"));
        }
        node.until_watched(MASTER);
        assert_eq!(node.repairs(), 0, "{}", machine.logs());
        machine.run("! grep -i -e 'a repair' -e 'package manager' -e 'is failing' -e 'has failed' /var/log/ha-log");
        crash(machine, MASTER, "KILL");
        machine.until("curl -sf http://127.0.0.1/");
    });
}

#[test]
fn restarts_reloads_and_upgrades_by_others_cause_no_repair() {
    do_chores(1);
}

#[test]
#[ignore = "long: it repeats another test ten times"]
fn fifty_restarts_reloads_and_upgrades_cause_no_repair() {
    do_chores(10);
}

#[test]
#[ignore = "long: it boots three containers"]
fn a_paused_service_stays_down_and_a_crash_loop_moves_it() {
    let Some(hosts) = Hosts::with_nginx() else { return };
    let [owner, standby] = &hosts.nodes;
    owner.until(&watches(MASTER));
    owner.run("hb_maintenance pause nginx; systemctl kill -s KILL nginx; sleep 3; ! systemctl is-active nginx");
    owner.run("hb_maintenance resume nginx");
    owner.until(&watches(MASTER));
    owner.run("hb_monitor --clear");
    for _ in 0..4 {
        crash(owner, MASTER, "KILL");
    }
    standby.until(&format!("pgrep -f '^{MASTER}'"));
    hosts.third.until(&format!("curl -sf http://{VIP}/"));
    // The standby must not keep the settings of an owner.
    owner.until("! systemctl show -p Before nginx | grep heartbeat");
}

#[test]
#[ignore = "long: it boots three containers"]
fn postgresql_is_unavailable_during_its_recovery_and_is_restarted_only_if_it_hangs() {
    let Some(hosts) = Hosts::boot() else { return };
    let owner = &hosts.nodes[0];
    for node in &hosts.nodes {
        node.run(&format!(
            "{NEW_CLUSTER}; echo \"pg_ctl_options = '-t 1'\" | tee /etc/postgresql/*/ha/pg_ctl.conf
             pg_conftool set listen_addresses '*'
             pg_conftool set restore_command 'while [ -e /run/slow ]; do sleep 0.1; done; false'
             systemctl daemon-reload; systemctl restart postgresql"
        ));
    }
    let output = owner.run(&format!("hb_setup n1 n2 --vip {VIP} --service postgresql --witness n3"));
    assert!(output.contains("ALL IS WELL"), "{output}");
    owner.run("grep check.d/postgresql /etc/ha.d/monitors");
    hosts.until_all_is_well();

    owner.run("cd /var/lib/postgresql/*/ha; install -o postgres /dev/null recovery.signal; touch /run/slow");
    crash(owner, "/usr/lib/postgresql/", "KILL");
    owner.until("cl_status status | grep 'not ready yet'");
    let recovering = owner.pids("/usr/lib/postgresql/");
    owner.run("for _ in $(seq 45); do cl_status status | grep 'NOT AVAILABLE'; sleep 1; done; rm /run/slow");
    owner.until("pg_isready && cl_status status | grep 'n1  *[0-9ms]*  *n1  *postgresql'");
    assert_eq!(owner.pids("/usr/lib/postgresql/"), recovering);

    owner.run(&format!("kill -STOP {recovering}"));
    owner.until("journalctl -u heartbeat | grep 'postgresql: no answer.*requesting a repair'");
}

#[test]
#[ignore = "long: it needs MariaDB"]
fn mariadb_is_checked_with_its_own_tool() {
    if !std::path::Path::new("/usr/sbin/mariadbd").exists() {
        println!("SKIPPED: the test with MariaDB needs /usr/sbin/mariadbd");
        return;
    }
    let Some(hosts) = Hosts::boot() else { return };
    let owner = &hosts.nodes[0];
    for node in &hosts.nodes {
        node.install(&[("mariadb.service.d/container.conf", "[Service] | AmbientCapabilities=")]);
        node.write(
            "/etc/mysql/mariadb.conf.d/90-clients.cnf",
            "[mariadbd]\nbind-address=*\n",
        );
        node.run("systemctl start mariadb");
    }
    let setup = format!("hb_setup n1 n2 --vip {VIP} --service mariadb --witness n3");
    owner.run(&format!("{setup}; grep 'resource_timeout 3600' /etc/ha.d/ha.cf"));
    assert!(!owner.run(&setup).contains("update "));
    owner.until(&watches("/usr/sbin/mariadbd"));
    owner.run("systemctl restart mariadb; sleep 12; ! journalctl -u heartbeat | grep 'a repair'");
    let before = owner.pids("/usr/sbin/mariadbd");
    owner.run(
        "mariadb -e 'set global max_connections=10'
         for _ in $(seq 14); do mariadb -e 'select sleep(20)' >/dev/null 2>&1 & done
         sleep 2; ! mariadb -e 'select 1' || exit; wait",
    );
    assert_eq!(owner.pids("/usr/sbin/mariadbd"), before, "{}", owner.logs());
    owner.run(&format!("kill -STOP {before}"));
    owner.until("journalctl -u heartbeat | grep 'mysql: no answer.*requesting a repair'");
}

#[test]
fn a_server_that_was_started_outside_its_unit_is_stopped_with_its_group() {
    let Some(machine) = Container::boot() else { return };
    let manager = Manager::Haresources;
    let node = Node { machine, manager };
    let machine = &node.machine;
    machine.run(NEW_CLUSTER);
    node.manage("systemd:postgresql", "/usr/lib/postgresql/", 90);
    node.until_watched("/usr/lib/postgresql/");
    let start_manually = "hb_maintenance pause postgresql; cd /; systemctl stop postgresql 'postgresql@*'
         runuser -u postgres -- pg_ctlcluster $(ls /etc/postgresql | tail -n 1) ha start
         runuser -u postgres -- psql -c 'select pg_sleep(999)' >/dev/null 2>&1 &
         until pgrep -f '^postgres.*SELECT'; do sleep 0.1; done
         hb_maintenance resume postgresql";
    machine.run(start_manually);
    machine.until("systemctl show -P MainPID 'postgresql@*' | grep -v '^0$' && pg_isready");
    node.until_watched("/usr/lib/postgresql/");
    machine.run(&format!("rm -f /run/released; {start_manually}"));
    node.stop();
    node.expect_clean_release();
}

/// An expected failure: at shutdown, this unit should take DRBD down only after heartbeat has stopped.
#[test]
fn known_fault_the_unit_of_one_drbd_resource_is_not_ordered_before_heartbeat() {
    let Some(machine) = Container::boot() else {
        return;
    };
    let before = machine.run("systemctl show --value -p Before drbd@r0.service");
    assert!(
        before.contains("pacemaker.service") && !before.contains("heartbeat.service"),
        "{before}"
    );
}
