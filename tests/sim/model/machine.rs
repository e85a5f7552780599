//! One machine: its daemon, its running scripts and its resources.

use super::cluster::clients::Clients;
use super::cluster::stall::Stall;
use super::defect::{Defect, Defects};
use super::drbd;
use super::layout::{Line, Member, Role};
use super::plan::QuorumEdit;
use super::plan::{Config, Victim, is_address};
use super::program::Program;
use ha_base::ids::{Generation, JobId, MediumId, ResourceName};
use ha_base::time::{Duration, Instant};
use ha_conf::Haresources;
use ha_heartbeat_model::groups::inheritance::HeldGroup;
use ha_heartbeat_model::groups::marks::{self, Marks};
use ha_heartbeat_model::messaging::Table;
use ha_heartbeat_model::messaging::quorum::Inherited;
use ha_heartbeat_model::messaging::random::Random;
use ha_heartbeat_model::supervisor::Supervisor;
use ha_heartbeat_model::{Daemon, Event};
use ha_scripts::job::{Command, Exit, Outcome, Verb};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

/// The number of packets that a socket buffers for a program that is not reading. Further packets are lost.
const SOCKET_BUFFER: usize = 200;

/// What a script acts on. Its first argument names the instance, like a device or a data directory, and any others are
/// options. So `disk::a::noatime` finds and stops what `disk::a` has started, and `disk::b` does not.
pub fn instance(resource: &ResourceName) -> ResourceName {
    match resource.as_str().match_indices("::").nth(1) {
        Some((end, _)) => resource.as_str()[..end].parse().expect("a resource of ours"),
        None => resource.clone(),
    }
}

/// The name without its arguments. All instances of a script write to the same data.
pub fn script_of(resource: &str) -> &str {
    resource.split_once("::").map_or(resource, |(script, _)| script)
}

/// The state of one resource on one machine.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Resource {
    /// The resource may be active: from the beginning of a start until the end of a successful stop.
    pub occupied: bool,
    /// The result of `status`.
    pub runs: bool,
    /// The administrator has stopped it during a pause, and no script has started or stopped it since.
    pub is_stopped_manually: bool,
    /// It has ended by itself, and has been neither stopped nor started since.
    pub has_crashed: bool,
    /// When the lease expires, for addresses with `vip_lease`.
    pub lease: Option<Instant>,
    /// When the kernel checks the lease.
    pub checked_at: Option<Instant>,
}

impl Resource {
    pub fn vanish(&mut self) {
        (self.occupied, self.runs, self.lease) = (false, false, None);
        self.has_crashed = false;
    }
}

#[derive(Clone, Debug)]
pub struct Script {
    /// `None` once the daemon that asked for the script is gone.
    pub job: Option<JobId>,
    pub command: Command,
    pub begun: Instant,
    exit: Exit,
    /// A defect makes it hang.
    hangs: bool,
}

#[derive(Debug)]
pub struct Master {
    pub supervisor: Supervisor,
    /// The checkpoint as it was last saved.
    pub saved: Vec<u8>,
    /// The time that the next core takes to load.
    pub load_time: Duration,
    /// The deadline for which a timer has been queued.
    pub wake: Instant,
}

#[derive(Debug)]
pub struct Machine {
    pub powered: bool,
    pub frozen: bool,
    /// heartbeat 3.0.6 is installed.
    pub hb3: bool,
    pub master: Option<Master>,
    /// The checkpoint as the master last saved it, while there is a heir process to keep it.
    pub heir: Option<Vec<u8>>,
    /// The process that is killed next, and the number of its steps until then.
    pub doomed: Option<(Victim, u64)>,
    /// The core's state machine.
    pub daemon: Option<Program>,
    /// When a core last started.
    pub started_at: Instant,
    pub stall: Option<Stall>,
    pub status_fails: bool,
    pub forks_fail: bool,
    pub clients: Clients,
    /// When the daemon's timer is due.
    pub wake: Instant,
    /// The number of daemons that have run here. Replies to an earlier one are dropped.
    pub life: u64,
    /// The variant of the configuration files that it has loaded, or loads at its next start.
    pub variant: usize,
    /// The version of haresources that its core has, as a position in [`super::layout::Layouts`].
    pub loaded: usize,
    /// The variant on disk, if that has been edited since.
    pub edited: Option<usize>,
    pub packets: VecDeque<(MediumId, Arc<[u8]>)>,
    /// Events other than packets that a frozen daemon has not seen yet.
    pub waiting: Vec<Event>,
    /// The resources by their [`instance`].
    pub resources: BTreeMap<ResourceName, Resource>,
    pub scripts: BTreeMap<u64, Script>,
    /// When a script last ended, which may have given an address a new lease.
    pub script_ended_at: Instant,
    /// The active resources that the trace last recorded.
    pub traced: Vec<ResourceName>,
    /// The contents of heartbeat.held.
    pub held: Vec<HeldGroup>,
    /// The addresses that the lookout process watches.
    pub watched: Vec<String>,
    pub defects: Defects,
    /// The time that the stop of a running service takes, instead of the usual one.
    pub stop_time: Option<Duration>,
    /// DRBD refuses to make it primary.
    pub cannot_promote: bool,
    /// When one of its service interfaces lost its carrier while the others had one.
    pub dark_since: Instant,
    /// When the ping node last replied to it.
    pub echoed_at: Instant,
    /// The `generation` stored on disk, or `None` before the first start.
    pub written: Option<Generation>,
    pub disk_fails: bool,
    /// The contents of hostcache, delhostcache and hb_peers.
    pub nodes: Table,
    /// The offset of its wall clock, in seconds.
    pub skew: i64,
    /// The number of messages that it has sent.
    pub sent: u64,
    pub active: bool,
    /// When the daemon died or froze.
    pub silent: Option<Instant>,
    /// The drift of its clock, in parts per thousand.
    pub drift: i64,
    /// The files of the quorum protocol.
    pub quorum: Inherited,
    pub reset_for: Vec<ResourceName>,
    pub drbd_leads: String,
    /// The file of hb_maintenance.
    pub marks: Marks,
    pub pauses: String,
    /// The variant of haresources that the master has loaded.
    pub file: usize,
    /// The number of reloads that have asked for the edited one.
    pub reloads: u64,
    /// The quorum settings in ha.cf.
    pub settings: QuorumEdit,
    /// It has broken down, or the administrator has confirmed that it is off.
    pub is_kept_off: bool,
    /// Its watchdog accepts everything and never fires.
    pub has_dead_watchdog: bool,
    pub is_leaving: bool,
    /// The heartbeat after which the watchdog was last considered, and when it fires.
    pub fed: u64,
    /// A core that has withdrawn does not record its heartbeats for its successor.
    pub withdrawn_since: Option<Instant>,
    pub has_stopped_watchdog: bool,
    pub reset_at: Instant,
    /// The last pause, death or failed stop, each of which may justify a reset.
    pub excused_at: Option<Instant>,
}

impl Machine {
    pub fn new(hb3: bool, skew: i64) -> Self {
        Self {
            hb3,
            powered: false,
            frozen: false,
            master: None,
            heir: None,
            doomed: None,
            daemon: None,
            started_at: Instant::default(),
            stall: None,
            status_fails: false,
            forks_fail: false,
            clients: Clients::default(),
            wake: Instant::NEVER,
            life: 0,
            variant: 0,
            loaded: 0,
            edited: None,
            packets: VecDeque::new(),
            waiting: Vec::new(),
            resources: BTreeMap::new(),
            scripts: BTreeMap::new(),
            script_ended_at: Instant::default(),
            traced: Vec::new(),
            held: Vec::new(),
            watched: Vec::new(),
            defects: Defects::default(),
            stop_time: None,
            cannot_promote: false,
            dark_since: Instant::default(),
            echoed_at: Instant::default(),
            written: None,
            disk_fails: false,
            nodes: Table::default(),
            skew,
            sent: 0,
            active: false,
            silent: None,
            drift: 0,
            quorum: Inherited::default(),
            reset_for: Vec::new(),
            drbd_leads: String::new(),
            marks: Marks::default(),
            pauses: String::new(),
            file: 0,
            reloads: 0,
            settings: QuorumEdit::Original,
            is_kept_off: false,
            has_dead_watchdog: false,
            is_leaving: false,
            fed: 0,
            withdrawn_since: None,
            has_stopped_watchdog: false,
            reset_at: Instant::NEVER,
            excused_at: None,
        }
    }

    /// The daemon, unless the node runs 3.0.6.
    pub fn ours(&self) -> Option<&Daemon> {
        self.daemon.as_ref().and_then(Program::ours)
    }

    /// Whether this is a 3.0.6 node that never stops claiming the group.
    pub fn is_stuck_with(&self, key: &ResourceName) -> bool {
        let hb3 = self.daemon.as_ref().and_then(Program::hb3);
        self.listens() && hb3.is_some_and(|c| c.is_stuck() && c.claims(key) == Some(true))
    }

    /// Whether the daemon is running and gets CPU time.
    pub fn listens(&self) -> bool {
        self.daemon.is_some() && !self.frozen
    }

    pub fn occupies(&self, resource: &ResourceName) -> bool {
        self.resources.get(resource).is_some_and(|r| r.occupied)
    }

    /// Whether the resource has been started, and has not ended.
    pub fn runs(&self, resource: &ResourceName) -> bool {
        self.resources.get(resource).is_some_and(|r| r.occupied && r.runs)
    }

    /// Whether a client would find the resource working.
    pub fn works(&self, resource: &ResourceName) -> bool {
        self.runs(resource) && !self.hangs(resource)
    }

    pub fn hangs(&self, resource: &ResourceName) -> bool {
        self.defects.has(resource, &[Defect::Hangs])
    }

    pub fn serves(&self, line: &Line) -> bool {
        line.members.iter().all(|member| self.works(&member.instance))
    }

    pub fn has_part_of(&self, line: &Line) -> bool {
        line.own_members().any(|member| self.occupies(&member.instance))
    }

    /// The result of hb_monitor's `status` check.
    pub fn passes_check(&self, resource: &ResourceName) -> bool {
        self.works(&instance(resource)) && (!self.status_fails || is_address(resource.as_str()))
    }

    /// Whether only a check could show that the resource does not work.
    pub fn is_silently_broken(&self, member: &Member) -> bool {
        let state = self.resources.get(&member.instance);
        state.is_some_and(|state| state.has_crashed || (state.runs && self.hangs(&member.instance)))
    }

    pub fn has_paused(&self, key: &ResourceName) -> bool {
        marks::since(&self.marks.paused, key.as_str()).is_some()
    }

    pub fn is_stopped_manually(&self, resource: &ResourceName) -> bool {
        self.resources.get(resource).is_some_and(|r| r.is_stopped_manually)
    }

    pub fn can_run_scripts(&self) -> bool {
        self.stall.is_none() && !self.forks_fail
    }

    pub fn cannot_start(&self, resource: &ResourceName) -> bool {
        self.defects.has(resource, &[Defect::StartFails, Defect::Hangs])
    }

    pub fn cannot_stop(&self, resource: &ResourceName) -> bool {
        self.defects
            .has(resource, &[Defect::StopFails, Defect::StopHangs, Defect::Hangs])
    }

    /// Whether this action of a script fails or is slow for a lasting reason.
    pub fn has_defect(&self, resource: &ResourceName, verb: Verb) -> bool {
        let is_refused = verb == Verb::Start && self.cannot_promote && resource.as_str() == drbd::RESOURCE;
        is_refused || self.defects.of(resource).any(|defect| defect.affects(verb))
    }

    pub fn has_defect_in(&self, line: &Line) -> bool {
        let is_defective = |member: &Member| self.cannot_start(&member.instance) || self.cannot_stop(&member.instance);
        line.members.iter().any(is_defective)
    }

    /// Whether the resource is here or is about to start, and the daemon cannot stop it.
    pub fn may_keep(&self, member: &Member) -> bool {
        let is_here =
            self.occupies(&member.instance) || self.stall.as_ref().is_some_and(|stall| stall.starts(&member.name));
        // Only the master learns that a stop has succeeded, and unknown is not stopped.
        let is_held = || self.held.iter().any(|held| held.resources.contains(&member.name));
        let is_here = is_here || (self.stall.is_some() && member.role != Role::Address && is_held());
        // An address expires with its lease.
        let is_leased =
            member.role == Role::Address && self.resources.get(&member.instance).is_some_and(|r| r.lease.is_some());
        is_here && (self.cannot_stop(&member.instance) || (!self.can_run_scripts() && !is_leased))
    }

    pub fn is_in_script(&self, resource: &ResourceName) -> bool {
        let mut scripts = self.scripts.values();
        scripts.any(|script| instance(&script.command.resource.name) == *resource)
    }

    pub fn is_at_work_on(&self, line: &Line) -> bool {
        let mut scripts = self.scripts.values();
        scripts.any(|script| line.member(&script.command.resource.name).is_some())
    }

    pub fn has_slow_script(&self, now: Instant, config: &Config) -> bool {
        self.scripts.values().any(|script| now > script.begun + config.script.1)
    }

    /// Whether the daemon has been told to shut down.
    pub fn is_stopping(&self) -> bool {
        (self.master.as_ref()).is_some_and(|master| master.supervisor.checkpoint().stopping.is_some())
    }

    /// The resources that may be active.
    pub fn occupied(&self) -> impl Iterator<Item = &ResourceName> {
        self.resources.iter().filter(|(_, r)| r.occupied).map(|(name, _)| name)
    }

    /// The resources for which scripts of an earlier daemon are still running.
    pub fn disowned_scripts(&self) -> impl Iterator<Item = &ResourceName> {
        let disowned = self.scripts.values().filter(|script| script.job.is_none());
        disowned.map(|script| &script.command.resource.name)
    }

    pub fn packet(&mut self, medium: MediumId, bytes: Arc<[u8]>) {
        if self.packets.len() < SOCKET_BUFFER {
            self.packets.push_back((medium, bytes));
        }
    }

    pub fn power_off(&mut self) {
        self.daemon_gone(None);
        (self.master, self.heir, self.doomed) = (None, None, None);
        self.powered = false;
        (self.reset_at, self.quorum.record) = (Instant::NEVER, Default::default());
        self.scripts.clear();
        self.resources.clear();
        self.held.clear();
    }

    /// The daemon has died. `at` is the time of death if the machine keeps running. Its scripts and resources keep
    /// running.
    pub fn daemon_gone(&mut self, at: Option<Instant>) {
        // A frozen daemon has been silent since it froze.
        self.silent = at.map(|at| self.silent.filter(|_| self.frozen).unwrap_or(at));
        self.excused_at = at;
        self.is_leaving = false;
        self.stall = None;
        (self.daemon, self.clients) = (None, Clients::default());
        self.active = false;
        self.frozen = false;
        self.wake = Instant::NEVER;
        self.life += 1;
        self.packets.clear();
        self.waiting.clear();
        self.disown_scripts();
    }

    /// The results of the running scripts will not reach the core.
    pub fn disown_scripts(&mut self) {
        self.scripts.values_mut().for_each(|script| script.job = None);
    }

    /// Starts a script, and returns the time at which it ends.
    pub fn begin(
        &mut self,
        number: u64,
        job: JobId,
        command: Command,
        now: Instant,
        config: &Config,
        random: &mut Random,
    ) -> Instant {
        let resource = self.resources.entry(instance(&command.resource.name)).or_default();
        let fails = match command.verb {
            // Heartbeat 3.0.6 ignores script failures, so they are not modelled. See `hb3`.
            _ if self.hb3 => 0,
            Verb::Status => 0,
            Verb::Start => config.start_fails,
            Verb::Stop => config.stop_fails,
        };
        let span = (config.script.1 - config.script.0).as_millis() as u64;
        let mut took = config.script.0 + Duration::from_millis(random.below(span + 1));
        let mut exit = Exit::Code(0);
        if random.below(1000) < fails {
            exit = match random.below(4) {
                0 => {
                    took = command.limit;
                    Exit::TimedOut
                }
                _ => Exit::Code(1),
            };
        }
        // The master handles addresses itself.
        let needs_process = !is_address(command.resource.name.as_str());
        if let Some(time) = self.stop_time
            && needs_process
            && resource.occupied
            && command.verb == Verb::Stop
        {
            took = time;
            self.excused_at = Some(now);
        }
        let name = &command.resource.name;
        if self.defects.has(name, &[Defect::Hangs]) {
            // Only a start touches a disk that is not mounted.
            if resource.occupied || command.verb == Verb::Start {
                (took, exit) = (command.limit, Exit::TimedOut);
            }
        } else if command.verb == Verb::Stop && resource.runs {
            if self.defects.has(name, &[Defect::StopHangs]) {
                (took, exit) = (command.limit, Exit::TimedOut);
            } else if self.defects.has(name, &[Defect::StopIsSlow]) {
                took = command.limit * 3 / 4;
                self.excused_at = Some(now);
            }
        }
        if needs_process && self.forks_fail {
            took = Duration::from_millis(1);
            exit = Exit::NotStarted("no more processes".to_owned());
        } else if command.verb != Verb::Status {
            resource.occupied |= command.verb == Verb::Start;
            resource.is_stopped_manually = false;
        } else if needs_process && self.status_fails {
            exit = Exit::Code(4);
            if random.below(4) == 0 {
                took = command.limit;
                exit = Exit::TimedOut;
            }
        }
        if command.verb == Verb::Stop && (exit != Exit::Code(0) || self.defects.has(name, &[Defect::StopFails])) {
            self.excused_at = Some(now);
        }
        let script = Script {
            job: Some(job),
            hangs: exit == Exit::TimedOut && self.has_defect(&command.resource.name, command.verb),
            command,
            begun: now,
            exit,
        };
        self.scripts.insert(number, script);
        now + took
    }

    /// Makes a running script time out. Returns its number.
    pub fn abort(&mut self, job: JobId) -> Option<u64> {
        let (number, script) = self.scripts.iter_mut().find(|(_, script)| script.job == Some(job))?;
        if !matches!(script.exit, Exit::NotStarted(_)) {
            script.exit = Exit::TimedOut;
        }
        Some(*number)
    }

    /// Ends a script. Returns `None` if it has already been killed.
    pub fn end(&mut self, number: u64, now: Instant, random: &mut Random) -> Option<(Script, Outcome)> {
        let mut script = self.scripts.remove(&number)?;
        self.script_ended_at = now;
        let name = &script.command.resource.name;
        let is_present = self
            .resources
            .get(&instance(name))
            .is_some_and(|r| r.occupied || r.runs);
        let has_no_status = self.defects.has(name, &[Defect::HasNoStatus]);
        let refuses = match script.command.verb {
            _ if matches!(script.exit, Exit::NotStarted(_)) => false,
            Verb::Stop => is_present && self.defects.has(name, &[Defect::StopFails]),
            Verb::Start => self.has_defect(name, Verb::Start) || (has_no_status && self.runs(&instance(name))),
            Verb::Status => false,
        };
        if refuses && !script.hangs {
            script.exit = Exit::Code(1);
        }
        let resource = self.resources.entry(instance(name)).or_default();
        let mut output = String::new();
        match (script.command.verb, &script.exit) {
            _ if refuses || script.hangs => {}
            (Verb::Status, Exit::Code(0)) if has_no_status => {
                script.exit = Exit::Code(1);
                output = "Usage: script start|stop".to_owned();
            }
            (Verb::Status, Exit::Code(0)) => {
                // A stop that fails on a service which has already ended leaves nothing behind.
                if !resource.runs && self.defects.has(name, &[Defect::StopFails]) {
                    resource.vanish();
                }
                output = if resource.runs { "running" } else { "stopped" }.to_owned();
            }
            (Verb::Status, _) | (_, Exit::NotStarted(_)) => {}
            (Verb::Start, Exit::Code(0)) => {
                (resource.runs, resource.occupied, resource.has_crashed) = (true, true, false)
            }
            (Verb::Stop, Exit::Code(0)) => resource.vanish(),
            // A failed script may or may not have taken effect.
            (Verb::Start, _) => resource.runs |= random.below(2) == 0,
            (Verb::Stop, _) => resource.runs &= random.below(2) == 0,
        }
        let outcome = Outcome {
            exit: script.exit.clone(),
            output,
            took: now - script.begun,
        };
        Some((script, outcome))
    }
}
