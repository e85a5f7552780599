//! The input of a simulation: the configuration, the failure rates of scripts, and the faults with their times.

use super::defect::{Defect, DiskFault};
use ha_base::time::{Duration, Instant};
use ha_conf::Repair;
use ha_heartbeat_model::groups::Set;
use std::fmt::Write;

/// The preferred node and the resources of a group.
pub type GroupLine = (usize, &'static [&'static str]);

/// The settings that stay constant during a run.
#[derive(Clone, Debug)]
pub struct Config {
    pub nodes: usize,
    pub nets: usize,
    pub keepalive: Duration,
    pub deadtime: Duration,
    pub initdead: Duration,
    /// It is written only with the quorum protocol.
    pub stop_within: Option<Duration>,
    pub auto_failback: &'static str,
    pub groups: Vec<GroupLine>,
    /// `independent_groups on`.
    pub is_independent: bool,
    /// Each group needs the storage of the earlier ones with the same preferred node on its machine, at all times.
    pub is_chained: bool,
    /// The variants of haresources, if they are not derived from `groups`.
    pub files: Vec<String>,
    /// The number of nodes in each variant of ha.cf, if that changes. A node that is removed keeps its file.
    pub members: Vec<usize>,
    /// The variants of authkeys, if it changes.
    pub keys: Vec<&'static str>,
    /// The minimum and maximum duration of a script.
    pub script: (Duration, Duration),
    /// Scripts that hang are killed after this time.
    pub resource_timeout: Duration,
    /// The failure rates of starts and of stops, per thousand. A quarter of the failures are hangs.
    pub start_fails: u64,
    pub stop_fails: u64,
    /// The `stonith_host` line of every node, or an empty string.
    pub fencing: &'static str,
    /// The failure rate of STONITH requests, per thousand.
    pub fence_fails: u64,
    /// A group must never be up on two nodes, even briefly. This holds if no daemon dies and the only fault is packet
    /// loss for less than deadtime. With fencing, it holds for any fault.
    pub strict: bool,
    /// No promotion of a fenced DRBD may lose a write. That holds with a witness, unless the administrator accepts a loss.
    pub must_keep_rows: bool,
    /// There is a ping node on the first network. It replies to every node that has a working interface there.
    pub ping: bool,
    /// Both nodes run ipfail.
    pub ipfail: bool,
    /// The `monitors` file, if hb_monitor runs.
    pub monitors: &'static str,
    /// The nodes that run heartbeat 3.0.6.
    pub hb3: &'static [usize],
    /// Every node evaluates all its groups after each event, to verify that the evaluations it would skip do nothing.
    pub doubtful: bool,
    /// The driver occasionally fires the timer early. That must be harmless, but it can hide a missing deadline.
    pub early_timers: bool,
    /// The machines have nf_tables, for short leases.
    pub has_lease_filter: bool,
    pub has_leases: bool,
    /// A witness for two nodes, and `quorum on` for more.
    pub quorum: bool,
    /// The clock drift of each node, followed by that of the witness, in parts per thousand.
    pub drift: Vec<i64>,
    /// The whole trace is kept, not only its end.
    pub keeps_trace: bool,
}

/// A version of the quorum settings in ha.cf.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QuorumEdit {
    Original,
    HalfDeadtime,
    /// Three times the deadtime, and a keepalive that is too long for the original watchdog timeout.
    SlowTimers,
    LongStop,
    /// The witness serves this key independently, so it is as good as another witness.
    OtherKey,
    /// The last node is not listed. Three nodes become two with a witness.
    WithoutLastNode,
    /// The last node takes the place of the one before it, which `WithoutLastNode` lists.
    LastNodeAsReplacement,
    Off,
}

/// A restart delay with this value means that all processes of the daemon were killed.
pub const ALL_KILLED: Duration = Duration::from_secs(100_000);

pub const CALM: Fault = Fault::Weather {
    loss: 0,
    repeats: 0,
    delay: Duration::from_millis(1),
    jitter: Duration::ZERO,
};

/// The address of the ping node.
pub const PING: &str = "10.0.0.254";

/// The `monitors` file of random plans.
pub const MONITORS: &str = "* status every=5s\n* repair restarts=1 within=100s\n";

/// Whether a virtual IP is on the side link rather than the first network.
pub fn is_on_side_link(address: &str) -> bool {
    address.starts_with("10.9.")
}

pub fn is_address(resource: &str) -> bool {
    resource.starts_with("10.")
}

impl Config {
    /// A keepalive of 100 ms, for short scenarios.
    pub fn quick(nodes: usize) -> Self {
        Self {
            nodes,
            nets: 1,
            keepalive: Duration::from_millis(100),
            deadtime: Duration::from_millis(500),
            initdead: Duration::from_secs(2),
            stop_within: None,
            auto_failback: "on",
            groups: vec![
                (0, &["10.0.0.1", "web"]),
                (1, &["10.0.0.2"]),
                (0, &["10.0.0.3", "db", "mail"]),
            ],
            is_independent: false,
            is_chained: false,
            files: Vec::new(),
            keys: Vec::new(),
            members: Vec::new(),
            script: (Duration::from_millis(5), Duration::from_millis(80)),
            resource_timeout: Duration::from_secs(20),
            start_fails: 0,
            stop_fails: 0,
            fencing: "",
            fence_fails: 0,
            strict: false,
            must_keep_rows: false,
            ping: false,
            ipfail: false,
            monitors: "",
            hb3: &[],
            doubtful: false,
            early_timers: true,
            has_lease_filter: false,
            has_leases: true,
            quorum: false,
            drift: Vec::new(),
            keeps_trace: false,
        }
    }

    /// A keepalive of 2 s, for long runs.
    pub fn slow(nodes: usize) -> Self {
        Self {
            keepalive: Duration::from_secs(2),
            deadtime: Duration::from_secs(10),
            initdead: Duration::from_secs(20),
            ..Self::quick(nodes)
        }
    }

    /// The timers that hb_setup chooses unless the nodes are physical hosts with two links.
    pub fn of_setup(nodes: usize) -> Self {
        Self {
            keepalive: Duration::from_millis(500),
            deadtime: Duration::from_secs(5),
            initdead: Duration::from_secs(30),
            stop_within: Some(Duration::from_secs(6)),
            ..Self::quick(nodes)
        }
    }

    /// Short leases and synchronized heartbeats.
    pub fn fast(nodes: usize) -> Self {
        Self {
            keepalive: Duration::from_millis(450),
            deadtime: Duration::from_millis(1900),
            early_timers: false,
            has_lease_filter: true,
            ..Self::slow(nodes)
        }
    }

    /// The time within which the cluster settles after the last fault. It covers a pending reload (`Fault::Repair`), a
    /// start without a reply from any peer, the detection of dead nodes, the retry of groups that no node could start
    /// (30 s), and scripts. With fencing, it also covers the device's delay and two boots.
    pub fn settles_within(&self) -> Duration {
        let start = self.resource_timeout * 2 + self.initdead + self.deadtime;
        let scripts = self.script.1 * 6 + Duration::from_secs(60);
        let fencing = if self.fencing.is_empty() && !self.quorum {
            0
        } else {
            200
        };
        start + scripts + Duration::from_secs(fencing) + self.hb3_restarts_within()
    }

    /// When its peer returns, a 3.0.6 node releases all resources after 2 s, or once pending work such as its 10 s wait
    /// has ended. It then sleeps for deadtime plus a second, restarts, and may wait once more.
    pub fn hb3_restarts_within(&self) -> Duration {
        match self.hb3 {
            [] => Duration::ZERO,
            _ => self.deadtime + Duration::from_secs(30) + self.script.1 * 12,
        }
    }

    pub fn has_only_addresses(&self, variant: usize) -> bool {
        let text = self.haresources(variant);
        self.has_leases && text.lines().flat_map(|line| line.split(' ').skip(1)).all(is_address)
    }

    /// The rule that the `monitors` file gives every line.
    pub fn repair_rule(&self) -> Repair {
        match self.monitors {
            MONITORS => Repair {
                restarts: 1,
                within: Duration::from_secs(100),
                ..Repair::default()
            },
            _ => Repair::default(),
        }
    }

    pub fn node_name(i: usize) -> String {
        format!("n{}", i + 1)
    }

    /// The contents of a node's ha.cf. `variant` changes with a reload.
    pub fn ha_cf(&self, node: usize, variant: usize) -> String {
        self.edited_ha_cf(node, variant, QuorumEdit::Original)
    }

    /// The values of keepalive, deadtime and initdead.
    pub fn timers(&self, edit: QuorumEdit) -> (Duration, Duration, Duration) {
        match edit {
            QuorumEdit::HalfDeadtime => (self.keepalive / 2, self.deadtime / 2, self.initdead),
            QuorumEdit::SlowTimers => (self.deadtime * 7 / 5, self.deadtime * 3, self.initdead * 3),
            _ => (self.keepalive, self.deadtime, self.initdead),
        }
    }

    pub fn omitted_node(&self, edit: QuorumEdit) -> Option<usize> {
        match edit {
            QuorumEdit::WithoutLastNode => Some(self.nodes - 1),
            QuorumEdit::LastNodeAsReplacement => Some(self.nodes - 2),
            _ => None,
        }
    }

    pub fn edited_ha_cf(&self, node: usize, variant: usize, edit: QuorumEdit) -> String {
        let (keepalive, deadtime, initdead) = self.timers(edit);
        let mut text = format!(
            "keepalive {}ms\ndeadtime {}ms\ninitdead {}ms\nresource_timeout {}ms\nauto_failback {}\nmsgfmt netstring\nbcast",
            (keepalive / (1 + variant as u32 % 2)).as_millis(),
            deadtime.as_millis(),
            initdead.as_millis(),
            self.resource_timeout.as_millis(),
            self.auto_failback
        );
        for n in 0..self.nets {
            let _ = write!(text, " eth{n}");
        }
        let members = self.members.get(variant).copied().filter(|members| node < *members);
        let omitted = self.omitted_node(edit).filter(|omitted| *omitted != node);
        for i in (0..members.unwrap_or(self.nodes)).filter(|i| Some(*i) != omitted) {
            let _ = write!(text, "\nnode {}", Self::node_name(i));
        }
        text.push('\n');
        if !self.fencing.is_empty() {
            let _ = writeln!(text, "stonith_host * {}", self.fencing);
        }
        if self.is_independent {
            text += "independent_groups on\n";
        }
        if !self.has_leases {
            text += "vip_lease off\n";
        }
        if self.quorum {
            text += match (edit, self.nodes - omitted.iter().count()) {
                (QuorumEdit::Off, _) => "",
                (_, 2) => "witness 10.0.0.253",
                _ => "quorum on",
            };
            text += "\nwatchdog /dev/watchdog\n";
        }
        if edit == QuorumEdit::LongStop {
            let _ = writeln!(text, "stop_within {}ms", (deadtime * 4).as_millis());
        } else if let Some(time) = self.stop_within
            && self.quorum
        {
            let _ = writeln!(text, "stop_within {}ms", time.as_millis());
        }
        if self.ping {
            let _ = writeln!(text, "ping {PING}");
        }
        if self.ipfail || !self.monitors.is_empty() {
            text += "apiauth ipfail uid=0\napiauth hb_monitor uid=0\n";
        }
        text
    }

    /// The contents of haresources. The variants for reloads are: unchanged, without the last group, and with an
    /// additional resource in the last group.
    pub fn haresources(&self, variant: usize) -> String {
        if !self.files.is_empty() {
            return self.files[variant % self.files.len()].clone();
        }
        let mut text = String::new();
        for (i, (node, resources)) in self.groups.iter().enumerate() {
            let last = i + 1 == self.groups.len() && i > 0;
            if last && variant % 3 == 1 {
                continue;
            }
            let more = if last && variant % 3 == 2 { " extra" } else { "" };
            let _ = writeln!(text, "{} {}{more}", Self::node_name(*node), resources.join(" "));
        }
        text
    }
}

/// One of the daemon's processes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Victim {
    Master,
    Core,
    Heir,
}

impl Victim {
    pub const ALL: [Self; 3] = [Self::Master, Self::Core, Self::Heir];
}

/// A fault, or an action of the administrator. A `group` is a position in the first variant of haresources.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// Packets from one node no longer reach another, on one network or on all.
    Cut {
        net: Option<usize>,
        from: usize,
        to: usize,
    },
    Reconnect {
        net: Option<usize>,
        from: usize,
        to: usize,
    },
    /// Sets all properties of all paths, except for cuts.
    Weather {
        loss: u8,
        repeats: u8,
        delay: Duration,
        jitter: Duration,
    },
    MediumBreaks {
        net: usize,
        node: usize,
    },
    MediumRecovers {
        net: usize,
        node: usize,
    },
    /// A node is unplugged from the first network, which has the virtual IPs.
    Unplug(usize),
    Plug(usize),
    /// A filter drops what a node receives on the first network, or what it sends there.
    Filter {
        node: usize,
        outbound: bool,
        is_cut: bool,
    },
    /// DRBD's connection is cut or restored.
    Replication {
        is_cut: bool,
    },
    /// A node's side link loses or regains its carrier.
    SideLink {
        node: usize,
        is_dark: bool,
    },
    /// Sets the percentage of a node's pings that are not answered.
    PingLoss {
        node: usize,
        loss: u8,
    },
    WitnessOff,
    WitnessOn,
    /// Cuts or restores the path of a node's requests to the witness, or that of the replies.
    WitnessCut {
        node: usize,
        requests: bool,
        is_cut: bool,
    },
    /// The daemon gets no CPU time. Scripts and addresses are not affected.
    Freeze(usize),
    Thaw(usize),
    /// The machine loses power, which stops everything on it.
    PowerOff(usize),
    /// The same, and neither a reset nor `Start` revives it before `Return` or `Repair`.
    Breakdown(usize),
    /// Starts a node, even after a `Breakdown` or an `Override`.
    Return(usize),
    /// The master neither renews addresses nor runs scripts, while the core keeps sending heartbeats.
    MasterStalls(usize),
    MasterResumes(usize),
    /// The `status` action of every service hangs or reports an unknown state.
    StatusFails(usize),
    StatusRecovers(usize),
    /// No script of a service can be run, for lack of processes.
    ForksFail(usize),
    ForksRecover(usize),
    /// `hb_maintenance standby --force`, run on the node `by`.
    EnterStandby {
        by: usize,
        node: usize,
    },
    LeaveStandby {
        by: usize,
        node: usize,
    },
    /// `hb_maintenance pause`.
    Pause {
        by: usize,
        group: usize,
    },
    Resume {
        by: usize,
        group: usize,
    },
    /// The administrator stops the last resource of a group, if that is running and paused.
    ManualStop {
        group: usize,
    },
    /// The core dies and leaves its resources running. Its replacement takes the given time to load.
    DaemonDies {
        node: usize,
        back_after: Duration,
    },
    /// Kills one process just before the given number of further steps, or immediately if that is 0. The steps of the
    /// core are its actions. Those of the other two are the supervisor's inputs and orders.
    Kill {
        node: usize,
        victim: Victim,
        steps: u64,
    },
    /// SIGTERM.
    Stop(usize),
    /// Starts the daemon unless it is running, and powers on the machine if necessary.
    Start(usize),
    Standby(usize, Set),
    /// The last resource of a group fails on a node. hb_monitor detects that and requests a repair.
    Sick {
        node: usize,
        group: usize,
        /// The number of local restarts allowed.
        restarts: u32,
    },
    /// The last resource of a group ends by itself, wherever it is running.
    Crash {
        group: usize,
    },
    /// From now on, every start of a group's last resource fails on a node, or no longer does.
    Unstartable {
        node: usize,
        group: usize,
        fails: bool,
    },
    /// A script gets a lasting defect on a node, or loses it.
    Defect {
        node: usize,
        script: String,
        defect: Defect,
        is_present: bool,
    },
    /// The disk behind a storage script gets a fault, or loses it.
    DataDisk {
        node: usize,
        script: String,
        fault: DiskFault,
        is_present: bool,
    },
    /// A service ends by itself, or a file system is unmounted, wherever it is running.
    Dies {
        script: String,
    },
    /// The same on one node.
    DiesOn {
        node: usize,
        script: String,
    },
    Takeover(usize, Set),
    /// `hb_takeover` or `hb_standby` with the name of one group.
    Move {
        node: usize,
        group: usize,
        takes: bool,
    },
    /// The same with `--force`.
    ForcedMove {
        node: usize,
        group: usize,
        takes: bool,
    },
    /// `req_resource` with the key of a group.
    Request {
        node: usize,
        group: usize,
    },
    /// A group's address is deleted from a machine that has it. The lookout process may or may not detect that.
    AddressDeleted {
        node: usize,
        group: usize,
        seen: bool,
    },
    /// All nodes get this variant of the configuration, and reload it one shortly after another.
    Reload(usize),
    ReloadOne(usize, usize),
    /// A node gets this variant of the configuration, and does not reload it.
    Edit(usize, usize),
    /// Sets the failure rates of starts and stops, per thousand.
    Scripts {
        start_fails: u64,
        stop_fails: u64,
    },
    /// Sets the failure rate of STONITH requests, per thousand.
    Device {
        fails: u64,
    },
    /// The administrator confirms on one node that another node is powered off.
    Confirm {
        by: usize,
        node: usize,
    },
    /// The same at any time. If the confirmation is accepted, the node is powered off and stays off until `Repair`.
    Override {
        by: usize,
        node: usize,
    },
    /// The quorum settings in a node's ha.cf are edited, and reloaded or not.
    Settings {
        node: usize,
        edit: QuorumEdit,
        reloads: bool,
    },
    WatchdogDies(usize),
    /// The wall clock of a node is set forward or back.
    ClockStep {
        node: usize,
        seconds: i64,
    },
    /// The state directory of a powered-off node is replaced by an empty one.
    StateLost(usize),
    /// Writes to the disk with the node's state start to fail.
    DiskFails(usize),
    DiskRecovers(usize),
    /// The administrator repairs everything: networks, machines, scripts, and groups that failed to start or stop.
    Repair,
    /// `hb_monitor --clear` on every node.
    ClearFailures,
    /// Not a fault: a written schedule demands that a script works on this node and on no other.
    Expect {
        node: usize,
        script: String,
    },
}

impl Fault {
    /// Whether the administrator asks for another attempt of whatever has failed.
    pub fn asks_for_retry(&self) -> bool {
        use Fault::*;
        matches!(
            self,
            Standby(..)
                | Takeover(..)
                | Move { .. }
                | ForcedMove { .. }
                | Request { .. }
                | Resume { .. }
                | ReloadOne(..)
                | Repair
                | ClearFailures
        )
    }
}

/// A configuration, the faults in order of time, and the times at which the cluster must have settled.
#[derive(Clone, Debug)]
pub struct Plan {
    pub config: Config,
    pub faults: Vec<(Instant, Fault)>,
}

impl Plan {
    pub fn new(config: Config, faults: Vec<(Instant, Fault)>) -> Self {
        Self { config, faults }
    }

    /// Keeps the network unreliable: applies this `Weather` from the start, and again whenever the network would
    /// recover.
    #[must_use]
    pub fn always(mut self, weather: Fault) -> Self {
        for (_, fault) in &mut self.faults {
            if *fault == CALM {
                *fault = weather.clone();
            }
        }
        self.faults.insert(0, (Instant::from_millis(0), weather));
        self
    }
}
