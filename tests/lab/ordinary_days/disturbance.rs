//! What happens to a cluster on an ordinary day, without any failure of its service.

use super::site::NODES;
use crate::cluster::{Cluster, VIP};
use crate::shortage::{Group, Shortage, shortage};
use std::thread::sleep;
use std::time::Duration;

const SMALL_DISK: &str =
    "truncate -s 16M /run/image; mkfs.ext4 -q -F /run/image; mkdir /run/disk; mount -o loop /run/image /run/disk
    cp -a $HA_VARLIB /run/disk/state; mount --bind /run/disk/state $HA_VARLIB
    mkdir /run/disk/log; mount --bind /run/disk/log /var/log";
const FAKE_CLOCK: &str = "mount -t tmpfs tmpfs /dev/shm; echo +0 >/run/clock
    export LD_PRELOAD=$(faketime -m now printenv LD_PRELOAD) FAKETIME_TIMESTAMP_FILE=/run/clock
    export FAKETIME_NO_CACHE=1 FAKETIME_DONT_FAKE_MONOTONIC=1";
/// Gives the node its own /dev, so that it can have its own /dev/log.
const OWN_SYSLOG: &str =
    "mkdir /run/dev; mount -t tmpfs tmpfs /run/dev; cp -a /dev/null /dev/zero /dev/urandom /dev/fd /run/dev
    mount --bind /run/dev /dev; busybox syslogd -n -O /dev/null >/dev/null 2>&1 & echo $! >/run/syslog.pid
    until [ -S /dev/log ]; do sleep 0.1; done";

/// What a disturbance needs to know of the daemon.
#[derive(Clone, Copy, Debug)]
pub struct Daemon {
    /// Part of the title of its process.
    pub title: &'static str,
    pub reload: &'static str,
}

impl Daemon {
    pub const HEARTBEAT: Self = Self {
        title: "master",
        reload: "heartbeat -r",
    };
}

/// Times are in seconds.
#[derive(Clone, Copy, Debug)]
pub enum Disturbance {
    /// Like a virtual machine: packets are lost, the watchdog stands still, and the clock keeps running.
    Pause(&'static [&'static str], u64),
    Cut(&'static [&'static str], u64),
    NoCarrier(&'static [&'static str], u64),
    /// The switch is off for 10 s, and then blocks its ports for 30 s.
    SpanningTree,
    DeletedAddress,
    FlushedAddresses,
    FirewallReload,
    FrozenDisk,
    FullDisk,
    BlockedSyslog,
    NoForks,
    HungCheck,
    ClockSteps,
}

fn cut(c: &Cluster, nodes: &[&str]) {
    for node in nodes {
        c.lab.cut_node(node).expect("cut");
    }
}

fn pause(c: &Cluster, nodes: &[&str], seconds: u64) {
    // Only the owner's watchdog is running.
    let watchdog = c.lab.files("a").watchdog();
    let switch_watchdog = |command| {
        if nodes.contains(&"a") && watchdog.exists() {
            std::fs::write(&watchdog, command).expect("the watchdog");
        }
    };
    switch_watchdog("D");
    nodes.iter().for_each(|node| c.lab.freeze(node).expect("freeze"));
    cut(c, nodes);
    sleep(Duration::from_secs(seconds));
    c.lab.heal().expect("heal");
    nodes.iter().for_each(|node| c.lab.thaw(node).expect("thaw"));
    switch_watchdog("E");
}

fn unplug(c: &Cluster, nodes: &[&str], seconds: u64) {
    for node in nodes {
        c.shell(node, "ip link set eth0 down").good("ip");
    }
    sleep(Duration::from_secs(seconds));
    // The kernel reports a bridge's carrier up to a second late, which would decide an election by chance.
    for node in nodes {
        let plug = "ip link set eth0 up; until ip link show br0 | grep -q 'state UP'; do sleep 0.02; done";
        c.run(node, &["timeout", "30", "sh", "-c", plug]).good("ip");
    }
}

impl Disturbance {
    pub fn preparation(self) -> &'static str {
        match self {
            Self::FrozenDisk | Self::FullDisk => SMALL_DISK,
            Self::ClockSteps => FAKE_CLOCK,
            Self::BlockedSyslog => OWN_SYSLOG,
            _ => "",
        }
    }

    /// Returns when the disturbance is over.
    pub fn cause(self, c: &Cluster, control_group: &Group, daemon: Daemon) {
        let reload = daemon.reload;
        let on_owner = |script: &str| drop(c.shell("a", &format!("set -e; {script}")).good(script));
        match self {
            Self::Pause(nodes, seconds) => pause(c, nodes, seconds),
            Self::Cut(nodes, seconds) => {
                cut(c, nodes);
                sleep(Duration::from_secs(seconds));
            }
            Self::NoCarrier(nodes, seconds) => unplug(c, nodes, seconds),
            Self::SpanningTree => {
                cut(c, &NODES);
                unplug(c, &NODES, 10);
                sleep(Duration::from_secs(30));
            }
            Self::DeletedAddress => on_owner(&format!("ip addr del {VIP}/24 dev br0")),
            Self::FlushedAddresses => on_owner("ip addr flush br0; sleep 2; ip addr add 10.77.0.1/24 brd + dev br0"),
            Self::FirewallReload => on_owner(
                "nft 'flush ruleset; table inet f { chain i { type filter hook input priority 0; policy drop; }; \
                 chain o { type filter hook output priority 0; policy drop; }; }'; sleep 2; nft flush ruleset",
            ),
            Self::FrozenDisk => on_owner("fsfreeze -f /run/disk; sleep 20; fsfreeze -u /run/disk"),
            Self::FullDisk => on_owner(&format!(
                "mv /var/log/ha-log /var/log/old; cat /dev/zero >/var/log/full || :; {reload}; sleep 15; rm /var/log/full",
            )),
            Self::BlockedSyslog => on_owner(&format!(
                "kill -STOP $(cat /run/syslog.pid); yes | timeout 1 logger || :; {reload}; sleep 17; kill -CONT $(cat /run/syslog.pid)",
            )),
            Self::NoForks => shortage(
                c,
                "a",
                daemon.title,
                control_group,
                Shortage::Processes,
                0,
                Duration::from_secs(20),
            ),
            Self::HungCheck => on_owner("touch /run/hang; sleep 30; test ! -e /run/hang"),
            Self::ClockSteps => {
                on_owner("for step in +1h -1h +0; do echo $step >/run/new; mv /run/new /run/clock; sleep 7; done")
            }
        }
        c.lab.heal().expect("heal");
    }
}
