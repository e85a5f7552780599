//! Mistakes and habits that leave a service working cause no restart, and a real failure is explained.

use crate::container::Container;
use crate::crashes::NEW_CLUSTER;
use crate::hosts::{Hosts, VIP};
use crate::node::{Manager, Node, each_manager};

/// Exits two seconds after its start, as a daemon with an idle timeout does.
const IDLE: [(&str, &str); 2] = [
    ("idle.socket", "[Socket] | ListenStream=/run/idle.sock"),
    (
        "idle.service",
        "[Unit] | Requires=idle.socket | After=idle.socket | [Service] | ExecStart=/bin/sh -c 'echo >>/run/starts; sleep 4'",
    ),
];

/// Waits for five minutes, in which these processes have to survive.
fn expect_no_restart(owner: &Container, processes: &str, before: &str) {
    (0..10).for_each(|_| drop(owner.run("sleep 30; ! cl_status status | grep -e 'NOT AVAILABLE' -e 'NOT WORKING'")));
    assert_eq!(owner.pids(processes), before, "{}", owner.logs());
}

#[test]
#[ignore = "long: it waits for five minutes"]
fn edits_of_postgresql_conf_that_are_not_loaded_restart_nothing() {
    const SERVER: &str = "/usr/lib/postgresql/";
    let Some(hosts) = Hosts::boot() else { return };
    let owner = &hosts.nodes[0];
    for node in &hosts.nodes {
        node.run(&format!(
            "{NEW_CLUSTER}; pg_conftool set listen_addresses '*'; systemctl daemon-reload; systemctl restart postgresql"
        ));
    }
    owner.run(&format!("hb_setup n1 n2 --vip {VIP} --service postgresql --witness n3"));
    hosts.until_all_is_well();
    let before = owner.pids(SERVER);
    owner.run("cd /etc/postgresql/*/ha; cp postgresql.conf /run; pg_conftool set port 5499");
    owner.until("cl_status status | grep 'cannot do its job.*5499 does not exist'");
    owner.run(
        "cd /etc/postgresql/*/ha; cat /run/postgresql.conf >postgresql.conf; echo 'work_mem = 64 MB' >>postgresql.conf",
    );
    expect_no_restart(owner, SERVER, &before);
    owner.run("cl_status status | grep 'cannot do its job.*work_mem'");
}

#[test]
#[ignore = "long: it needs MariaDB, and waits for five minutes"]
fn options_for_other_clients_of_mariadb_restart_nothing() {
    const SERVER: &str = "/usr/sbin/mariadbd";
    if !std::path::Path::new(SERVER).exists() {
        println!("SKIPPED: the test with MariaDB needs {SERVER}");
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
    owner.run(&format!("hb_setup n1 n2 --vip {VIP} --service mariadb --witness n3"));
    hosts.until_all_is_well();
    let before = owner.pids(SERVER);
    for node in &hosts.nodes {
        let options = "[client]\nmax_allowed_packet=64M\ndatabase=app\nlocal-infile=1\nhost=127.0.0.9\nport=9\n";
        node.write("/etc/mysql/conf.d/client.cnf", options);
    }
    expect_no_restart(owner, SERVER, &before);
    owner.run("! cl_status status | grep 'cannot do its job'");
    owner.run("rm /run/mysqld/mysqld.sock");
    owner.until("cl_status status | grep 'cannot do its job.*mysqld.sock'");
    assert_eq!(owner.pids(SERVER), before);
}

#[test]
fn a_service_that_exits_behind_its_socket_has_failed_only_if_the_socket_goes_too() {
    each_manager(|node| {
        let machine = &node.machine;
        machine.install(&IDLE);
        node.manage("systemd:idle", "sleep 4", 30);
        node.until_started();
        machine.until("! systemctl is-active idle.service");
        assert_eq!(
            machine.run("sleep 4; wc -l </run/starts").trim(),
            "1",
            "{}",
            machine.logs()
        );
        machine.run("systemctl stop idle.socket");
        machine.until("test $(wc -l </run/starts) = 2 && systemctl is-active idle.socket");
    });
}

#[test]
fn the_problem_of_a_failed_unit_has_its_result_and_its_last_error() {
    let Some(machine) = Container::boot() else { return };
    let manager = Manager::Haresources;
    let node = Node { machine, manager };
    let machine = &node.machine;
    machine.write(
        "/run/proxy",
        "until [ -e /run/typo ]; do sleep 0.1; done; echo 'proxy.cfg:12: error: unknown keyword' >&2; echo bye; exit 3\n",
    );
    machine.install(&[(
        "proxy.service",
        "[Service] | Restart=always | ExecStart=/bin/sh /run/proxy",
    )]);
    node.manage("systemd:proxy", "/bin/sh /run/proxy", 30);
    node.until_started();
    machine.run("touch /run/typo");
    machine.until(
        "cl_status status | grep -F 'proxy.service has failed (exit-code 3): proxy.cfg:12: error: unknown keyword'",
    );
}
