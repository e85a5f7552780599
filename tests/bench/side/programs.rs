//! The programs that are compared, and their equivalent configurations: two nodes, one address, a heartbeat interval
//! and a deadtime.
//!
//! All run in `hb_lab` labs. The other programs run from their unpacked Debian packages, mounted as an overlay on each
//! node.

use crate::{managers, pacemaker};
use ha::lab::{Config, Lab, Options};
use std::fmt;
use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};
use std::process::Output;
use std::sync::atomic::{AtomicU32, Ordering};

pub const ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 100);
pub const NODES: [&str; 2] = ["node1", "node2"];

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Program {
    Ours,
    HbVrrp,
    Hb3,
    Keepalived,
    Ucarp,
    /// This toolkit with `crm on`. Debian's OCF agent manages the address, as it does for Pacemaker.
    OurCrm,
    /// The same, but our own script manages the address.
    OurCrmScript,
    Pacemaker,
}

impl Program {
    pub const ALL: [Self; 4] = [Self::Ours, Self::Hb3, Self::Keepalived, Self::Ucarp];
    /// The programs with a cluster resource manager, which are measured in a separate stage.
    pub const MANAGERS: [Self; 3] = [Self::OurCrm, Self::OurCrmScript, Self::Pacemaker];

    /// The programs that are compared with the timers that their manuals recommend.
    pub const RECOMMENDED: [Self; 3] = [Self::Ours, Self::HbVrrp, Self::Keepalived];

    /// The programs that read ha.cf.
    pub fn is_heartbeat(self) -> bool {
        matches!(self, Self::Ours | Self::OurCrm | Self::OurCrmScript | Self::Hb3)
    }

    pub fn is_ours(self) -> bool {
        matches!(self, Self::Ours | Self::HbVrrp | Self::OurCrm | Self::OurCrmScript)
    }

    pub fn is_manager(self) -> bool {
        Self::MANAGERS.contains(&self)
    }
}

impl fmt::Display for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Ours => "our heartbeat",
            Self::HbVrrp => "hb_vrrp",
            Self::Hb3 => "heartbeat 3.0.6",
            Self::Keepalived => "keepalived",
            Self::Ucarp => "ucarp",
            Self::OurCrm => "our crm, IPaddr2",
            Self::OurCrmScript => "our crm, IPaddr",
            Self::Pacemaker => "Pacemaker, IPaddr2",
        })
    }
}

/// The timers of a pair, in milliseconds. README.md explains the values.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Pace {
    pub heartbeat: u32,
    pub dead: u32,
}

impl Pace {
    /// The interval at which keepalived waits about `dead`. It counts in hundredths of a second, and a backup with
    /// priority 200 waits 3 + 56/256 intervals.
    pub const fn of(dead: u32) -> Self {
        Self {
            heartbeat: dead * 256 / (3 * 256 + 56) / 10 * 10,
            dead,
        }
    }

    /// ucarp's whole seconds and 256ths.
    fn skew(millis: u32) -> (u32, u32) {
        (millis / 1000, (millis % 1000) * 256 / 1000)
    }
}

/// The fastest reasonable setting of each program. README.md explains the choice.
pub fn fastest(program: Program) -> Pace {
    match program {
        Program::Hb3 => Pace::of(250),
        Program::Ours | Program::HbVrrp | Program::Keepalived => Pace::of(129),
        Program::Ucarp => Pace::of(3000),
        // These are compared at only one setting.
        Program::OurCrm | Program::OurCrmScript | Program::Pacemaker => Pace::of(1000),
    }
}

/// A program, its timers, and the interfaces that carry its heartbeats.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Kind {
    pub program: Program,
    pub pace: Pace,
    pub media: usize,
}

impl Kind {
    /// Milliseconds from the last heartbeat until its sender counts as dead.
    pub fn waits(self) -> f64 {
        match self.program {
            Program::HbVrrp | Program::Keepalived => f64::from(self.pace.heartbeat) * (3.0 + 56.0 / 256.0),
            _ => self.pace.dead.into(),
        }
    }
}

/// File locations on this machine.
#[derive(Clone, Debug)]
pub struct Place {
    pub hb_lab: PathBuf,
    pub packages: PathBuf,
}

/// A lab, and the settings needed to run commands in it.
#[derive(Debug)]
pub struct Pair {
    pub kind: Kind,
    pub lab: Lab,
}

impl Pair {
    /// Powers on the nodes without starting anything on them.
    pub fn make(place: &Place, kind: Kind) -> io::Result<Self> {
        Self::with(place, kind, &NODES.map(str::to_owned), "")
    }

    pub fn with(place: &Place, kind: Kind, nodes: &[String], ha_cf: &str) -> io::Result<Self> {
        static LABS: AtomicU32 = AtomicU32::new(0);
        let number = LABS.fetch_add(1, Ordering::Relaxed);
        let mut options = Options::new(&format!("side-{}-{number}", std::process::id()));
        options.program = Some(place.hb_lab.clone());
        let links: Vec<String> = (0..kind.media).map(|n| format!("eth{n}")).collect();
        let Pace { heartbeat, dead } = kind.pace;
        options.config = Config::Texts {
            ha_cf: format!(
                "logfile /var/log/ha-log\nkeepalive {heartbeat}ms\nwarntime {}ms\ndeadtime {dead}ms\ninitdead {}ms\n\
                 udpport 694\nbcast {}\nauto_failback on\n{}node {}\n{ha_cf}",
                heartbeat * 2,
                dead.max(1000),
                links.join(" "),
                if kind.program.is_manager() { "crm on\n" } else { "" },
                nodes.join(" ")
            ),
            haresources: match kind.program.is_manager() {
                true => String::new(),
                false => format!("node1 {ADDRESS}\n"),
            },
            authkeys: "auth 1\n1 sha1 a-lab-is-no-secret\n".to_owned(),
        };
        if !kind.program.is_ours() {
            options.hb3 = nodes.to_vec();
            options.packages = Some(place.packages.clone());
        }
        let pair = Self {
            kind,
            lab: Lab::up(&options)?,
        };
        for node in nodes.iter().filter(|_| kind.program.is_manager()) {
            managers::configure(&pair, place, node)?;
        }
        for node in nodes
            .iter()
            .filter(|_| matches!(kind.program, Program::HbVrrp | Program::Keepalived | Program::Ucarp))
        {
            pair.lab
                .write(node, "ha.d/keepalived.conf", &pair.keepalived(node, false))?;
            pair.lab
                .write(node, "ha.d/keepalived.low", &pair.keepalived(node, true))?;
            for (script, verb) in [("up", "add"), ("down", "del")] {
                let text = format!("#!/bin/sh\nexec ip address {verb} {ADDRESS}/24 dev \"$1\"\n");
                pair.lab.script(node, &format!("ha.d/{script}"), &text)?;
            }
        }
        Ok(pair)
    }

    /// `low` sets a priority below the other node's, which makes keepalived release the address.
    fn keepalived(&self, node: &str, low: bool) -> String {
        let priority = match (node == NODES[0], low) {
            (true, false) => 250,
            (true, true) => 150,
            (false, _) => 200,
        };
        format!(
            "global_defs {{\n vrrp_version 3\n vrrp_rt_priority 1\n vrrp_no_swap\n}}\n\
             vrrp_instance side {{\n state BACKUP\n interface eth0\n\
             virtual_router_id 51\n priority {priority}\n advert_int {}\n virtual_ipaddress {{\n {ADDRESS}/24\n }}\n}}\n",
            f64::from(self.kind.pace.heartbeat) / 1000.0
        )
    }

    /// The command that starts the program on a node. It returns once the program reports that it is running.
    fn starter(&self, node: &str) -> String {
        let Pace { heartbeat, dead } = self.kind.pace;
        match self.kind.program {
            Program::Ours | Program::Hb3 => String::new(),
            Program::OurCrm | Program::OurCrmScript | Program::Pacemaker => managers::BOOT.to_owned(),
            Program::HbVrrp => "hb_vrrp --vrrp -f /etc/ha.d/keepalived.conf -p /run/k.pid -r /run/kv.pid".to_owned(),
            Program::Keepalived => {
                "keepalived --vrrp -f /etc/ha.d/keepalived.conf -p /run/k.pid -r /run/kv.pid".to_owned()
            }
            Program::Ucarp => {
                // A master advertises at an interval of advbase plus skew. A backup waits advbase times the ratio, plus
                // its own skew.
                let long = dead >= 3000;
                let ((base, skew), ratio) = match (node == NODES[0], long) {
                    (first, true) => ((1, u32::from(!first)), dead / 1000),
                    (true, false) => (Pace::skew(heartbeat), 3),
                    (false, false) => (Pace::skew(dead.min(996)), 3),
                };
                let own = self.own_address(node);
                let prefers = if node == NODES[0] { "-P" } else { "" };
                format!(
                    "ucarp -i eth0 -s {own} -v 51 -p side -a {ADDRESS} -b {base} -k {skew} -r {ratio} {prefers} -z -S \
                     -u /etc/ha.d/up -d /etc/ha.d/down </dev/null >/var/log/ucarp 2>&1 & echo $! >/run/k.pid"
                )
            }
        }
    }

    fn own_address(&self, node: &str) -> String {
        let links = self.lab.plan.node(node).map(|n| &n.links[..]).unwrap_or_default();
        let all = links.first().map(|l| &l.addresses[..]).unwrap_or_default();
        let v4 = all.iter().find(|(a, _)| matches!(a, IpAddr::V4(_)));
        v4.map_or_else(String::new, |(a, _)| a.to_string())
    }

    pub fn start(&self, node: &str) -> io::Result<()> {
        self.lab.power_on(node)?;
        let starter = self.starter(node);
        if !starter.is_empty() {
            self.shell(node, &starter)?;
        }
        match self.kind.program.is_heartbeat() {
            true => self.lab.start(node).and_then(well),
            false => Ok(()),
        }
    }

    pub fn stop(&self, node: &str) -> io::Result<()> {
        if self.kind.program.is_heartbeat() {
            return self.lab.stop(node).and_then(well);
        }
        match self.kind.program {
            Program::Pacemaker => self.shell(node, pacemaker::STOP),
            _ => self.shell(node, "kill $(cat /run/k.pid)"),
        }
    }

    /// The first node releases the address and stays in the cluster.
    pub fn give(&self) -> io::Result<()> {
        let node = NODES[0];
        match self.kind.program {
            Program::Ours | Program::Hb3 => self.lab.exec(node, &["hb_standby"]).and_then(well),
            Program::HbVrrp => self.shell(node, "hb_standby --vrrp"),
            Program::Keepalived => self.reload("low"),
            Program::Ucarp => self.shell(node, "kill -USR2 $(cat /run/k.pid)"),
            Program::OurCrm | Program::OurCrmScript | Program::Pacemaker => self.shell(node, managers::GIVE),
        }
    }

    /// Moves the address back to the first node. ucarp does this automatically.
    pub fn take(&self) -> io::Result<()> {
        match self.kind.program {
            Program::Ours | Program::Hb3 => self.lab.exec(NODES[0], &["hb_takeover"]).and_then(well),
            Program::HbVrrp => self.shell(NODES[0], "hb_standby --vrrp failback"),
            Program::Keepalived => self.reload("conf"),
            Program::Ucarp => Ok(()),
            Program::OurCrm | Program::OurCrmScript | Program::Pacemaker => self.shell(NODES[0], managers::TAKE),
        }
    }

    fn reload(&self, which: &str) -> io::Result<()> {
        if which == "conf" {
            self.lab
                .write(NODES[0], "ha.d/keepalived.conf", &self.keepalived(NODES[0], false))?;
        } else {
            self.lab
                .write(NODES[0], "ha.d/keepalived.conf", &self.keepalived(NODES[0], true))?;
        }
        self.shell(NODES[0], "kill -HUP $(cat /run/k.pid)")
    }

    pub fn shell(&self, node: &str, script: &str) -> io::Result<()> {
        self.lab.exec(node, &["sh", "-c", script]).and_then(well)
    }

    /// Whether the first node lists the second as a member. Programs that do not report membership get a delay instead.
    pub fn knows_peer(&self) -> bool {
        if self.kind.program.is_manager() {
            return managers::is_calm(self);
        }
        let asked = self.lab.exec(NODES[0], &["cl_status", "nodestatus", NODES[1]]);
        !self.kind.program.is_heartbeat() || asked.is_ok_and(|o| o.stdout.starts_with(b"active"))
    }

    /// The last log lines of both nodes, for a failed run.
    pub fn logs(&self) -> String {
        let tail = |node: &str| {
            let log = self.lab.log(node);
            let lines: Vec<&str> = log.lines().collect();
            let from = lines.len().saturating_sub(12);
            format!("--- {node}\n{}\n", lines[from..].join("\n"))
        };
        NODES.map(tail).concat()
    }
}

/// Checks that a command succeeded.
pub fn well(output: Output) -> io::Result<()> {
    if output.status.success() {
        return Ok(());
    }
    let text = [output.stdout, output.stderr].concat();
    let text = String::from_utf8_lossy(&text).trim().replace('\n', "; ");
    Err(io::Error::other(format!("{}: {text}", output.status)))
}

/// The version of a package, taken from the file name of its Debian archive.
pub fn versions(packages: &Path) -> String {
    std::fs::read_to_string(packages.join("versions"))
        .unwrap_or_default()
        .trim()
        .to_owned()
}
