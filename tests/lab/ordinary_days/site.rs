//! Two nodes with hb_setup's timers for one link, an address, an echo service and a writer, and a client of that service.

use crate::carrier::BRIDGE;
use crate::cluster::{Cluster, Setup, VIP};
use crate::witness::{Mode, status};
use ha::lab::Inside;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

pub const NODES: [&str; 2] = ["a", "b"];
pub const ECHO: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/lab/ordinary_days/echo.py");
/// TCP's retransmissions can be a minute apart after a long cut.
const REPLY_WITHIN: Duration = Duration::from_secs(120);

/// One `status` hangs after /run/hang has been created.
pub const SERVICE: &str = r#"#!/bin/sh
running() { [ -s /run/echo.pid ] && read -r pid </run/echo.pid && kill -0 "$pid" 2>/dev/null; }
case $1 in
start) running || { setsid python3 @ECHO@ serve </dev/null >/dev/null 2>&1 & echo $! >/run/echo.pid; } ;;
stop) if running; then kill -9 "$pid"; fi; rm -f /run/echo.pid ;;
status)
	if [ -e /run/hang ]; then rm /run/hang; sleep 60; fi
	if running; then echo running; else echo stopped; exit 3; fi ;;
esac
"#;

/// Runs `preparation` on the owner, in the shell that then starts heartbeat.
pub fn start(name: &str, mode: Mode, has_witness: bool, preparation: &str) -> Option<Cluster> {
    let mut setup = Setup {
        nodes: NODES.to_vec(),
        deadtime: "5",
        auto_failback: "off",
        media: "ucast eth0 10.77.0.1\nucast eth0 10.77.0.2\n".to_owned(),
        more: "logfacility local0\n".to_owned(),
        ..Setup::haresources("")
    };
    match mode {
        Mode::Haresources => {
            setup.haresources = format!("a {VIP} echo db\n");
            setup.more += "respawn root /usr/lib/heartbeat/hb_monitor\n";
        }
        Mode::Crm => setup.more += "crm on\n",
    }
    if has_witness {
        setup.more += "witness w\nstop_within 10\n";
    }
    let c = setup.make(name)?;
    c.change_ha_cf("keepalive 100ms", "keepalive 500ms");
    c.change_ha_cf("warntime 700ms", "warntime 2500ms");
    c.change_ha_cf("ucast eth0", "ucast br0");
    c.writer("db");
    for node in NODES {
        c.lab
            .script(node, "ha.d/resource.d/echo", &SERVICE.replace("@ECHO@", ECHO))
            .expect("a script");
        if mode == Mode::Haresources {
            c.lab
                .write(node, "ha.d/monitors", "* status every=5s\n")
                .expect("written");
        }
        c.shell(node, BRIDGE).good("a bridge");
    }
    c.shell("a", &format!("set -e; {preparation}\nheartbeat"))
        .good("heartbeat");
    c.start("b");
    c.all_active(&NODES);
    if mode == Mode::Crm {
        let policy = if has_witness {
            ""
        } else {
            "property stonith-enabled=false no-quorum-policy=ignore"
        };
        configure_group(&c, &["echo", "db"], "5s", policy);
    }
    c.wait_writers("db", &["a"]);
    Some(c)
}

/// Gives the crm a group of the virtual IP and these scripts, which prefers node a.
pub fn configure_group(c: &Cluster, scripts: &[&str], interval: &str, more: &str) {
    c.wait("all nodes are online", || {
        status(c, "a")
            .crm
            .is_some_and(|crm| crm.nodes.iter().filter(|node| node.online).count() == c.lab.plan.cluster().count())
    });
    let mut text = format!("primitive vip heartbeat:IPaddr params 1={VIP} op monitor interval={interval}\n");
    for script in scripts {
        text += &format!("primitive {script} heartbeat:{script} op monitor interval={interval}\n");
    }
    text += &format!(
        "group all vip {} meta resource-stickiness=200\nlocation prefer-a all 100: a\n{more}\n",
        scripts.join(" ")
    );
    c.shell("a", &format!("printf '{text}' | crm configure load update -"))
        .good("configure");
}

pub struct Connection {
    record: PathBuf,
    _client: Inside,
}

impl Connection {
    pub fn open(c: &Cluster, name: &str) -> Self {
        let connection = Self::start(c, name);
        assert!(connection.is_alive(c), "a new connection was lost\n{}", c.lab.logs());
        connection
    }

    /// Waits until any node answers, even if the address moves again afterwards.
    pub fn first_reply(c: &Cluster, name: &str) {
        Self::start(c, name).is_alive(c);
    }

    fn start(c: &Cluster, name: &str) -> Self {
        let record = c.lab.plan.directory.join(name);
        let client = c.spawn(
            "client",
            &["python3", ECHO, &VIP.to_string(), &record.display().to_string()],
        );
        Self {
            record,
            _client: client,
        }
    }

    /// Waits for the next reply.
    pub fn is_alive(&self, c: &Cluster) -> bool {
        let read = || fs::read_to_string(&self.record).unwrap_or_default();
        let before = read();
        c.wait_within(REPLY_WITHIN, "the client gets a reply", || {
            read() != before || before.ends_with("lost")
        });
        !read().ends_with("lost")
    }
}
