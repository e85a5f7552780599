//! What `heartbeat -t` and `heartbeat -r` find out before the daemon would.

use crate::container::Container;
use crate::node::{Manager, Node};

fn nginx_node() -> Option<Node> {
    let (machine, manager) = (Container::boot()?, Manager::Haresources);
    let node = Node { machine, manager };
    node.manage("systemd:nginx", "nginx: ", 90);
    node.until_started();
    Some(node)
}

#[test]
fn the_check_reports_what_would_fail_later_and_counts_its_warnings() {
    let Some(Node { machine, .. }) = nginx_node() else {
        return;
    };
    let service = "[Service] | ExecStart=/bin/sleep 1001 | [Install] | WantedBy=multi-user.target";
    machine.install(&[
        ("web.service", service),
        ("db.service", &format!("{service} | Alias=sql.service")),
        (
            "web.socket",
            "[Socket] | ListenStream=8080 | [Install] | WantedBy=sockets.target",
        ),
        ("late.service", &format!("[Unit] | After=heartbeat.service | {service}")),
        ("loose.target", "[Unit] | Wants=web.service"),
    ]);
    machine.run("systemctl enable -q db web.socket; ln -s /dev/null /etc/systemd/system/cron.service; cp -a /etc/ha.d /run/good");
    #[rustfmt::skip]
    let table = [
        // edit                                         warnings
        (":",                                           &[][..]),
        ("add systemd::postgresql",                     &[]),
        ("add systemd::ngnix",                          &["haresources:2: warning: systemd::ngnix: no such unit"]),
        ("add systemd::cron",                           &["cron.service is masked"]),
        ("add systemd::postgresql@",                    &["is a template"]),
        ("add systemd::sql",                            &["write db.service instead", "db.service is enabled at boot"]),
        ("add systemd::web",                            &["web.socket is enabled at boot"]),
        ("add systemd::late",                           &["late.service is ordered after heartbeat"]),
        ("add systemd::loose.target",                   &["no unit stops with loose.target"]),
        ("add Filesystem::/dev/sdb1::/data::ext4",      &[]),
        ("add Filesystem::/dev/sdb1:/data:ext4",        &["expected a device and a directory"]),
        ("add OCF::symlink::link=/a::target=/b",        &[]),
        ("add OCF::symlink::lnk=/a::target=/b",         &["did you mean link?", "requires the parameter link"]),
        ("sed -i 's/^deadtime.*/deadtime 5000/; s/^initdead.*/initdead 20000/' ha.cf", &["write 5000ms", "write 20000ms"]),
        ("mv monitors monitor",                         &["nothing to check"]),
        ("sed -i /respawn/d ha.cf",                     &["these checks are not run"]),
    ];
    for (edit, warnings) in table {
        let prepare = "cd /etc/ha.d; cp /run/good/ha* /run/good/monitors .; add() { echo \"n1 $1\" >>haresources; }";
        let said = machine.run(&format!("{prepare}; {edit}; heartbeat -t"));
        let ending = ["", ", 1 warning", ", 2 warnings"][warnings.len()];
        assert!(said.ends_with(&format!("){ending}")), "{edit}: {said}");
        assert!(warnings.iter().all(|words| said.contains(words)), "{edit}: {said}");
    }
}

#[test]
fn a_reload_does_not_replace_a_running_resource_with_one_that_cannot_start() {
    let Some(Node { machine, .. }) = nginx_node() else {
        return;
    };
    let before = machine.pids("nginx: master");
    for line in [
        "disk systemd::ngnix",
        "systemd::ngnix",
        "disk ngnix",
        "disk OCF::ngnix",
        "disk Delay::1s",
    ] {
        machine.write("/etc/ha.d/haresources", &format!("n1 {line}\n"));
        for command in ["heartbeat -t", "heartbeat -r"] {
            let (code, said) = machine.try_run(command);
            assert!(
                code == 1 && said.contains("a reload would stop systemd::nginx"),
                "{line}: {command}: {said}"
            );
        }
        assert_eq!(machine.pids("nginx: master"), before, "{line}");
    }
    machine.write("/etc/ha.d/haresources", "n1 disk systemd::ngnix\n");
    machine.try_run("heartbeat -r --force");
    machine.until("! pgrep nginx");
}

#[test]
fn the_status_shows_checks_that_nothing_runs() {
    let Some(Node { machine, .. }) = nginx_node() else {
        return;
    };
    for (edit, words) in [
        ("mv monitors monitor", "nothing to check"),
        (
            "mv monitor monitors; sed -i /respawn/d ha.cf; heartbeat -r",
            "these checks are not run",
        ),
    ] {
        machine.run(&format!("cd /etc/ha.d; {edit}"));
        machine.until(&format!("cl_status check | grep '{words}'"));
    }
}

#[test]
fn the_monitoring_plugin_has_a_timeout_and_reports_usage_errors_as_unknown() {
    let Some(Node { machine, .. }) = nginx_node() else {
        return;
    };
    for options in ["-t", "-t x", "-t 0", "-x", "extra", "--timeot 5"] {
        assert_eq!(machine.try_run(&format!("cl_status check {options}")).0, 3, "{options}");
    }
    for options in ["-t 60", "-t60", "--timeout=60"] {
        let (code, said) = machine.try_run(&format!("cl_status check {options}"));
        assert!(code < 2, "{options}: {said}");
    }
    let (code, said) = machine.try_run("kill -STOP $(pgrep -f '^heartbeat: '); cl_status check -t 200ms");
    assert!(code == 2 && said.starts_with("CRITICAL: "), "{said}");
    assert_eq!(machine.try_run("cl_status hbstatus -x").0, 11);
}
