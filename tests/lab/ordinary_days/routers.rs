//! Two VRRP routers with the timeout of the other sites. The echo service runs on both, so nothing is restarted.

use super::AFTERMATH;
use super::disturbance::{Daemon, Disturbance};
use super::site::{Connection, ECHO, NODES, SERVICE};
use crate::carrier::BRIDGE;
use crate::cluster::{Cluster, Setup, VIP, skipped};
use crate::shortage::Group;
use std::fmt;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

const KEEPALIVED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/target/keepalived/root");
const DAEMON: Daemon = Daemon {
    title: "/etc/ha.d/keepalived.conf",
    reload: "kill -HUP $(cat /run/keepalived.pid)",
};
/// The client repeats its attempts and its ARP requests once a second.
const RESOLUTION: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug)]
pub enum Router {
    HbVrrp,
    Keepalived,
}

/// What the client has seen.
pub struct Outcome {
    pub is_kept: bool,
    /// From the end of the disturbance until a new connection was served.
    delay: Duration,
    pub logs: String,
}

impl Outcome {
    pub fn is_worse_than(&self, other: &Self) -> bool {
        (other.is_kept && !self.is_kept) || self.delay > other.delay + RESOLUTION
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let connection = if self.is_kept { "kept" } else { "lost" };
        write!(f, "{connection} the connection, and served after {:.1?}", self.delay)
    }
}

fn configuration(n: usize) -> String {
    let priority = 150 - 50 * n;
    let own = 1 + n;
    let peer = 2 - n;
    format!(
        "global_defs {{\nscript_user root\n}}\n\
         vrrp_script echo {{\nscript \"/etc/ha.d/resource.d/echo status\"\ninterval 5\n}}\n\
         vrrp_instance V {{\nversion 3\ninterface br0\nvirtual_router_id 51\npriority {priority}\nnopreempt\n\
         advert_int 0.5\ndown_timer_adverts 10\nunicast_src_ip 10.77.0.{own}\nunicast_peer {{\n10.77.0.{peer}\n}}\n\
         virtual_ipaddress {{\n{VIP}/24\n}}\ntrack_script {{\necho\n}}\n}}\n"
    )
}

fn start(name: &str, router: Router, preparation: &str) -> Option<Cluster> {
    let setup = Setup {
        nodes: NODES.to_vec(),
        ..Setup::haresources("")
    };
    let c = setup.make(name)?;
    let program = match router {
        Router::HbVrrp => concat!(env!("CARGO_BIN_EXE_hb_vrrp"), " -g /var/log/ha-log").to_owned(),
        Router::Keepalived => format!(
            "touch /var/log/ha-log; LD_LIBRARY_PATH={KEEPALIVED}/usr/lib/x86_64-linux-gnu:{KEEPALIVED}/lib/x86_64-linux-gnu \
             {KEEPALIVED}/usr/sbin/keepalived"
        ),
    };
    for (n, node) in NODES.into_iter().enumerate() {
        c.lab
            .script(node, "ha.d/resource.d/echo", &SERVICE.replace("@ECHO@", ECHO))
            .expect("a script");
        c.lab
            .write(node, "ha.d/keepalived.conf", &configuration(n))
            .expect("a file");
        c.shell(node, BRIDGE).good("a bridge");
        c.shell(node, "/etc/ha.d/resource.d/echo start").good("the service");
        let preparation = if n == 0 { preparation } else { "" };
        let script = format!("set -e; {preparation}\n{program} -P -f /etc/ha.d/keepalived.conf >/dev/null 2>&1");
        c.shell(node, &script).good("the daemon");
        c.wait("the first node is master", || {
            c.shell(NODES[0], "ip -o address").out.contains(&format!(" {VIP}/"))
        });
    }
    // The second series of announcements would repair a client's cache.
    thread::sleep(Duration::from_secs(6));
    Some(c)
}

pub fn run(name: &str, router: Router, disturbance: Disturbance) -> Option<Outcome> {
    if !Path::new(KEEPALIVED).exists() {
        skipped("ordinary days with VRRP: run tests/interop/keepalived");
        return None;
    }
    let Some(control_group) = Group::new(name) else {
        skipped("ordinary days: no control group can limit processes");
        return None;
    };
    let c = start(name, router, disturbance.preparation())?;
    let connection = Connection::open(&c, "old");
    disturbance.cause(&c, &control_group, DAEMON);
    let ended = Instant::now();
    Connection::first_reply(&c, "new");
    let delay = ended.elapsed();
    thread::sleep(AFTERMATH);
    Connection::open(&c, "last");
    Some(Outcome {
        is_kept: connection.is_alive(&c),
        delay,
        logs: c.lab.logs(),
    })
}
