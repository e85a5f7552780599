//! A group of a disk and a unit under either resource manager. The disk records which processes it was taken from.

use crate::container::Container;
use crate::wait;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Manager {
    Haresources,
    Crm,
}

pub struct Node {
    pub machine: Container,
    pub manager: Manager,
}

/// Runs the test under each manager.
pub fn each_manager(test: impl Fn(Node) + Sync) {
    wait::in_parallel([Manager::Haresources, Manager::Crm], |manager| {
        if let Some(machine) = Container::boot() {
            test(Node { machine, manager });
        }
    });
}

const HA_CF: &str = "logfile /var/log/ha-log\nkeepalive 200ms\ndeadtime 30\ninitdead 60\nauto_failback on\nrealtime off\n\
    bcast eth0\nnode n1\n";

impl Node {
    /// Starts heartbeat. `resource` is a class and a name, and `processes` matches the command lines of its processes.
    /// Operations time out after `timeout` seconds.
    pub fn manage(&self, resource: &str, processes: &str, timeout: u32) {
        self.manage_checking(resource, processes, timeout, "300ms");
    }

    pub fn manage_checking(&self, resource: &str, processes: &str, timeout: u32, interval: &str) {
        let machine = &self.machine;
        let disk = format!(
            "#!/bin/sh\ncase $1 in\nstart) touch /run/disk ;;\nstatus) test -e /run/disk && echo running || exit 3 ;;\n\
             stop) rm /run/disk || exit 0; echo \"released from $(pgrep -c -r D,R,S,T -f '^{processes}') processes\" | \
             tee -a /run/released >/dev/console ;;\nesac\n"
        );
        machine.write("/etc/init.d/disk", &disk);
        let (own, groups) = match self.manager {
            Manager::Crm => ("crm on\n".to_owned(), String::new()),
            Manager::Haresources => (
                format!("resource_timeout {timeout}\nrespawn root /usr/lib/heartbeat/hb_monitor\n"),
                format!(
                    "n1 disk {}\n",
                    resource.replace("systemd:", "systemd::").replace("lsb:", "")
                ),
            ),
        };
        machine.write("/etc/ha.d/ha.cf", &format!("{HA_CF}{own}"));
        machine.write("/etc/ha.d/haresources", &groups);
        machine.write("/etc/ha.d/authkeys", "auth 1\n1 sha1 the-key-of-a-test\n");
        if self.manager == Manager::Haresources {
            machine.write(
                "/etc/ha.d/monitors",
                &format!("* status every={interval} timeout=60s\n* repair grace=100ms\n"),
            );
        }
        machine.run("ip link add eth0 up type veth; ip link set veth0 up; ip address add 10.77.0.1/24 brd + dev eth0");
        machine.run("chmod 755 /etc/init.d/disk; chmod 600 /etc/ha.d/authkeys; systemctl enable -q --now heartbeat");
        if self.manager == Manager::Crm {
            let configuration = format!(
                "property stonith-enabled=false\nprimitive disk lsb:disk\nprimitive svc {resource} \
                 op monitor interval={interval} timeout=60s op start timeout=90s op stop timeout={timeout}s\ngroup g disk svc\n"
            );
            machine.write("/run/crm.conf", &configuration);
            machine.until("crm_mon -1 | grep 'Online:.*n1'");
            machine.run("crm -F configure load update /run/crm.conf");
        }
    }

    /// Waits until the manager has finished starting the group.
    pub fn until_started(&self) {
        self.machine.until(match self.manager {
            Manager::Haresources => "grep 'group disk: acquired' /var/log/ha-log",
            Manager::Crm => "grep -F 'svc start (0 ms): 0,' /var/log/ha-log",
        });
    }

    /// Makes the manager release the group, as `systemctl stop heartbeat` does.
    pub fn stop(&self) {
        self.machine.run("systemctl stop --no-block heartbeat");
    }

    /// Waits for the release of the disk, which no process may have outlived.
    #[track_caller]
    pub fn expect_clean_release(&self) {
        self.machine.until("test -s /run/released");
        let released = self.machine.run("cat /run/released");
        assert_eq!(
            released,
            "released from 0 processes",
            "{:?}\n{}",
            self.manager,
            self.machine.logs()
        );
    }
}
