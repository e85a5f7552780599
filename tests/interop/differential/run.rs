//! Runs a site with one version on both nodes, and measures the downtime of each line in each phase.

use super::calls;
use super::client::{COMMON_PORT, Client, OWN_PORT};
use super::commands::{self, Facts, Survey};
use super::site::{Fault, Incident, NODES, RECORDED, ROUTER, Site};
use crate::wait;
use ha::lab::{Config, Lab, handle};
use std::cell::Cell;
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

/// The length of a measured phase. It is longer than initdead.
const PHASE: Duration = Duration::from_secs(13);
/// Heartbeat 3.0.6 starts nothing for the first 12 s.
const BOOT: Duration = Duration::from_secs(20);
/// Heartbeat 3.0.6 restarts after a partition, and undoes a failed move after 30 s.
const RECOVERS_WITHIN: Duration = Duration::from_secs(45);
/// Twice the deadtime.
const NOTICED_WITHIN: Duration = Duration::from_secs(6);

/// A file system that holds the pages.
const DISK: &str = r#"name=disk
if [ $# = 2 ]; then name=disk::$1; shift; fi
record $name $1
case $1 in
start) sleep 0.4; mkdir -p /run/disk; uname -n >/run/disk/node ;;
stop) sleep 0.2; rm -rf /run/disk ;;
status) if [ -e /run/disk/node ]; then echo running; else echo stopped; exit 3; fi ;;
esac
"#;

/// Storage that an edit inserts.
const CACHE: &str = "record cache $1
case $1 in
start) : >/run/cache ;;
stop) rm -f /run/cache ;;
status) if [ -e /run/cache ]; then echo running; else echo stopped; exit 3; fi ;;
esac
";

/// A script that ignores its argument.
const RESTARTER: &str = "record restarter $1; echo '[ OK ]'\n";

/// A script without `status`, whose stop fails after a crash. It must never report "running", or 3.0.6 would reboot.
const LEGACY: &str = "record legacy $1
case $1 in
start) rm -f /run/crashed; : >/run/legacy ;;
stop) [ ! -e /run/crashed ] && rm -f /run/legacy ;;
*) echo 'Usage: legacy start|stop'; exit 1 ;;
esac
";

/// A web server that needs its address and its pages.
fn www() -> String {
    format!(
        r#"record www.$1 $3
pid=/run/www.$1
case $3 in
start)
	[ ! -e $pid ] || exit 0
	[ ! -e /run/broken ] && [ -e /run/$2/node ] && ip -o address | grep -q " $1/" || exit 1
	setsid busybox httpd -f -p $1:{OWN_PORT} -h /run/$2 </dev/null >/dev/null 2>&1 &
	echo $! >$pid ;;
stop) [ ! -e $pid ] || kill $(cat $pid); rm -f $pid ;;
status) if [ -e $pid ]; then echo running; else echo stopped; exit 3; fi ;;
esac
"#
    )
}

/// Kills the processes of either daemon. /proc shows only the node's own processes.
const KILL_DAEMON: &str = r#"for p in /proc/[0-9]*; do
	case $(readlink $p/exe) in */heartbeat | */heartbeatd | */ipfail) pids="$pids ${p#/proc/}" ;; esac
done; kill -STOP $pids; kill -KILL $pids; sleep 0.2"#;

/// Prints nothing while the daemon is starting, stopping or not responding.
const IS_RUNNING: &str =
    "cl_status hbstatus >/dev/null; case $? in 0) echo true ;; 1) heartbeat -s >/dev/null || echo false ;; esac";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Step {
    Boot,
    Fault(Fault),
    Repair(Fault),
    /// Every line is served after the last incident.
    End,
}

impl Step {
    /// Heartbeat 3.0.6 restarts some seconds after a dead peer has returned.
    fn may_restart_hb3(self) -> bool {
        use Fault::*;
        matches!(
            self,
            Self::Repair(Partition | CableOut | SideSwitchOffAndCableOut | Freeze)
        )
    }

    /// Whether the client's view shows which node holds each group. It does not with two owners, after a failed start, or
    /// after a group has left a node because of a cable.
    fn has_clear_owners(self) -> bool {
        use Fault::*;
        match self {
            Self::Boot | Self::End => true,
            Self::Fault(fault) | Self::Repair(fault) => {
                matches!(fault, PowerOff | Shutdown | Standby | Blip | PingLost)
            }
        }
    }
}

#[derive(Debug)]
pub struct Phase {
    pub step: Step,
    /// For each line: whether it was on the node that the incident struck, and its downtime.
    pub lines: Vec<(bool, Duration)>,
    pub survey: Survey,
}

#[derive(Debug)]
pub struct Outcome {
    /// The list ends early if the cluster did not recover from an incident.
    pub phases: Vec<Phase>,
    /// The rules that the script calls have broken.
    pub violations: Vec<String>,
    pub logs: String,
}

struct Run<'a> {
    site: &'a Site,
    clients: Vec<Client>,
    lab: Lab,
    is_hb3: bool,
    surveys: Cell<usize>,
}

pub fn run(site: &Site, is_hb3: bool) -> Outcome {
    let run = Run::new(site, is_hb3);
    let mut phases = vec![run.measure(Step::Boot, 0, &vec![true; site.lines.len()], || {
        (0..2).for_each(|node| run.boot(node));
    })];
    let mut violations = Vec::new();
    for Incident { fault, strikes_owner } in &site.incidents {
        let Some(servers) = run.recovered() else { break };
        let node = if *strikes_owner { servers[0] } else { 1 - servers[0] };
        let struck: Vec<bool> = servers.iter().map(|server| *server == node).collect();
        run.prepare(*fault, node);
        phases.push(run.measure(Step::Fault(*fault), node, &struck, || run.strike(*fault, node)));
        phases.push(run.measure(Step::Repair(*fault), node, &struck, || run.repair(*fault, node)));
        if RECORDED.contains(fault) && !is_hb3 {
            let records = [0, 1].map(|n| run.shell(n, "cat /run/calls"));
            violations.extend(calls::violations(*fault, node, &site.dependents(), &records));
        }
    }
    if phases.len() > site.incidents.len() * 2 && run.recovered().is_some() {
        phases.push(Phase {
            step: Step::End,
            lines: Vec::new(),
            survey: Survey::default(),
        });
    }
    let logs = run.lab.logs();
    Outcome {
        phases,
        violations,
        logs,
    }
}

/// Creates a lab with the files of a site.
pub fn lab(name: &str, site: &Site, is_hb3: bool) -> Lab {
    let config = Config::Texts {
        ha_cf: site.ha_cf(),
        haresources: site.haresources(),
        authkeys: site.authkeys(),
    };
    crate::bed::lab_of_one_version(&format!("{name}-{}", site.seed), config, vec![ROUTER.into()], is_hb3)
}

impl<'a> Run<'a> {
    fn new(site: &'a Site, is_hb3: bool) -> Self {
        let lab = lab("site", site, is_hb3);
        for node in NODES {
            for (name, body) in [
                ("disk", DISK),
                ("www", www().as_str()),
                ("cache", CACHE),
                ("restarter", RESTARTER),
                ("legacy", LEGACY),
            ] {
                let script = format!("#!/bin/sh\n{}\n{body}", calls::RECORD);
                lab.script(node, &format!("ha.d/resource.d/{name}"), &script)
                    .expect("a script");
            }
            if is_hb3 {
                crate::bed::write_messages_whole(&lab, node);
            }
        }
        let clients = site.lines.iter().map(|line| Client::start(&lab, *line)).collect();
        let run = Self {
            site,
            clients,
            lab,
            is_hb3,
            surveys: Cell::new(0),
        };
        run.heal();
        run
    }

    fn measure(&self, step: Step, node: usize, struck: &[bool], act: impl FnOnce()) -> Phase {
        let (from, length) = (Instant::now(), if step == Step::Boot { BOOT } else { PHASE });
        act();
        thread::sleep(length.saturating_sub(from.elapsed()));
        let downtimes = self.clients.iter().map(|client| client.downtime(from, from + length));
        let lines = struck.iter().copied().zip(downtimes).collect();
        let survey = self.survey(step, node);
        Phase { step, lines, survey }
    }

    fn servers(&self) -> Option<Vec<usize>> {
        self.clients.iter().map(Client::server).collect()
    }

    fn facts(&self, step: Step, struck: usize) -> Facts {
        let daemons = [0, 1].map(|node: usize| {
            // Queries to a killed 3.0.6 can also time out.
            if matches!(step, Step::Fault(Fault::Freeze | Fault::DaemonKilled)) && node == struck {
                return None;
            }
            self.shell(node, IS_RUNNING).trim().parse::<bool>().ok()
        });
        let servers = self.servers().filter(|_| step.has_clear_owners());
        Facts {
            struck,
            daemons,
            servers,
        }
    }

    /// Runs the inherited commands. A single site runs only some of them after each step.
    fn survey(&self, step: Step, struck: usize) -> Survey {
        // Heartbeat 3.0.6 lists an edit even before the reload.
        if matches!(step, Step::Fault(Fault::MountOptionAdded | Fault::StorageInserted)) {
            return Survey::default();
        }
        let number = self.surveys.replace(self.surveys.get() + 1);
        let is_short = super::seeds().count() == 1;
        let mut facts = self.facts(step, struck);
        let mut answers = Vec::new();
        for node in 0..2 {
            if facts.daemons[node].is_some() {
                let share = is_short.then_some(number + node * 3);
                answers.extend(commands::ask(node, share, |script| self.shell(node, script)));
            }
        }
        // If the state has changed meanwhile, only the answers about files count.
        if step.may_restart_hb3() || self.facts(step, struck) != facts {
            facts = Facts::default();
        }
        Survey { facts, answers }
    }

    /// Waits until every line is served and no move is in progress, and returns the servers.
    fn recovered(&self) -> Option<Vec<usize>> {
        let is_stable = |node: usize| {
            let said = self.shell(node, "cl_status rscstatus");
            ["all", "local", "foreign", "none"].contains(&said.trim())
        };
        let second = Duration::from_secs(1);
        wait::poll(RECOVERS_WITHIN, second, || {
            self.servers().filter(|_| (0..2).all(is_stable))
        })
    }

    fn shell(&self, node: usize, script: &str) -> String {
        let output = self.lab.exec(NODES[node], &["sh", "-c", script]).expect("hb_lab runs");
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    fn in_background(&self, node: usize, command: &str) {
        self.shell(node, &format!("setsid {command} </dev/null >/dev/null 2>&1 &"));
    }

    fn boot(&self, node: usize) {
        self.lab.power_on(NODES[node]).expect("on");
        let script = format!(
            "ip link del side0; ip link add side0 up type veth peer name far; ip link set far up; \
             mkdir /run/local; uname -n >/run/local/node; busybox httpd -p {COMMON_PORT} -h /run/local"
        );
        self.shell(node, &script);
        self.start(node);
    }

    fn start(&self, node: usize) {
        self.lab.start(NODES[node]).expect("hb_lab runs");
    }

    fn heal(&self) {
        self.lab.heal().expect("healed");
        for node in NODES.iter().filter(|_| self.site.ping_loss > 0) {
            let router = ROUTER.to_string();
            self.lab.loss(node, &router, self.site.ping_loss).expect("loss");
        }
    }

    /// Sets the switch's end of the node's main cable.
    fn set_cable(&self, node: usize, state: &str) {
        let keeper = handle::keeper_of(&self.lab.plan, NODES[node]).expect("the node is on");
        let status = std::fs::read_to_string(format!("/proc/{keeper}/status")).expect("its status");
        let switch = status.lines().find_map(|line| line.strip_prefix("PPid:"));
        let port = self.lab.plan.port(NODES[node], "eth0");
        let mut command = Command::new("nsenter");
        command.args(["-n", "-t", switch.expect("a parent").trim()]);
        let status = command.args(["ip", "link", "set", &port, state]).status();
        assert!(status.expect("nsenter runs").success());
    }

    /// The part of an incident that is not measured.
    fn prepare(&self, fault: Fault, node: usize) {
        (0..2).for_each(|n| drop(self.shell(n, "rm -f /run/broken")));
        if fault == Fault::SecondCopy {
            self.shell(node, "/etc/ha.d/resource.d/legacy start");
        }
        // hb_standby refuses a node on which a start has failed in an earlier incident.
        if fault == Fault::StandbyAfterCrash && !self.is_hb3 {
            self.shell(1 - node, "hb_monitor --clear");
        }
        if RECORDED.contains(&fault) {
            (0..2).for_each(|n| drop(self.shell(n, calls::BEGIN)));
        }
        match fault {
            Fault::StandbyToBrokenNode | Fault::PowerOffWithBrokenPeer => {
                return drop(self.shell(1 - node, "touch /run/broken"));
            }
            Fault::SideSwitchOffAndCableOut => (0..2).for_each(|n| drop(self.shell(n, "ip link set far down"))),
            Fault::LoneDaemonKilledAndRestarted => self.lab.power_off(NODES[1 - node]).expect("off"),
            _ => return,
        }
        thread::sleep(NOTICED_WITHIN);
    }

    /// Edits haresources on both nodes, and reloads one of them.
    fn edit(&self, node: usize, old: &str, new: &str) {
        let text = self.site.haresources().replacen(old, new, 1);
        for name in NODES {
            self.lab.write(name, "ha.d/haresources", &text).expect("a file");
        }
        self.in_background(node, "heartbeat -r");
    }

    fn strike(&self, fault: Fault, node: usize) {
        let (lab, name, other, router) = (&self.lab, NODES[node], NODES[1 - node], ROUTER.to_string());
        match fault {
            Fault::PowerOff | Fault::PowerOffWithBrokenPeer => lab.power_off(name).expect("off"),
            Fault::Shutdown => self.in_background(node, "heartbeat -k"),
            Fault::Standby | Fault::StandbyToBrokenNode => self.in_background(node, "hb_standby all"),
            Fault::Partition => lab.cut(name, other).expect("cut"),
            Fault::Blip => {
                lab.cut(name, other).expect("cut");
                thread::sleep(Duration::from_millis(1500));
                self.heal();
            }
            Fault::CableOut | Fault::SideSwitchOffAndCableOut => self.set_cable(node, "down"),
            Fault::SideCableOut => drop(self.shell(node, "ip link set far down")),
            Fault::PingLost => lab.cut(name, &router).expect("cut"),
            Fault::PingAndPeerLost => lab.cut(name, &router).and(lab.power_off(other)).expect("cut"),
            Fault::MountOptionAdded => self.edit(node, "disk", "disk::noatime"),
            Fault::StorageInserted => self.edit(node, "www", "cache www"),
            Fault::SecondCopy => {}
            Fault::StandbyAfterCrash => {
                self.shell(node, "rm -f /run/legacy; touch /run/crashed");
                self.in_background(node, "hb_standby all");
            }
            Fault::Freeze => lab.freeze(name).expect("frozen"),
            Fault::DaemonKilled => drop(self.shell(node, KILL_DAEMON)),
            Fault::DaemonKilledAndRestarted | Fault::LoneDaemonKilledAndRestarted => {
                self.shell(node, KILL_DAEMON);
                self.start(node);
            }
        }
    }

    fn repair(&self, fault: Fault, node: usize) {
        self.heal();
        match fault {
            Fault::PowerOff | Fault::PowerOffWithBrokenPeer => self.boot(node),
            Fault::PingAndPeerLost | Fault::LoneDaemonKilledAndRestarted => self.boot(1 - node),
            Fault::Shutdown | Fault::DaemonKilled => self.start(node),
            Fault::Standby => self.in_background(node, "hb_takeover local"),
            Fault::StandbyToBrokenNode => drop(self.shell(1 - node, "rm /run/broken")),
            Fault::CableOut => self.set_cable(node, "up"),
            Fault::SideCableOut => drop(self.shell(node, "ip link set far up")),
            Fault::SideSwitchOffAndCableOut => {
                (0..2).for_each(|n| drop(self.shell(n, "ip link set far up")));
                self.set_cable(node, "up");
            }
            Fault::MountOptionAdded | Fault::StorageInserted => self.in_background(1 - node, "heartbeat -r"),
            Fault::SecondCopy => {
                let restart = "record heartbeat stopping; heartbeat -k; record heartbeat stopped; heartbeat";
                self.in_background(node, &format!("sh -c '{}; {restart}'", calls::RECORD));
            }
            Fault::Freeze => self.lab.thaw(NODES[node]).expect("thawed"),
            Fault::Partition
            | Fault::Blip
            | Fault::PingLost
            | Fault::DaemonKilledAndRestarted
            | Fault::StandbyAfterCrash => {}
        }
    }
}
