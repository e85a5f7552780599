//! One resource of a line on this node: what is known about it, and what the line wants done with it.

use super::stopping::{Complaint, Past};
use ha_base::time::Instant;
use ha_conf::ResourceSpec;
use ha_conf::haresources::Role;
use ha_scripts::job::Verb;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Actual {
    /// This node has not begun to start it, or has stopped it.
    Down,
    /// It may have been started, but has not been seen running.
    Tried,
    /// The same, but all its scripts have reported that one and the same program is not installed.
    NotInstalled(Complaint),
    /// This node has not started it, but its `status` has succeeded without a known word.
    Suspected,
    /// It was running, and may still be.
    Unknown,
    Up,
}

/// Why a resource is to be started. That decides what a failure means.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Cause {
    Acquire,
    Repair,
    /// Its last start has failed, and may have left a part of it running.
    Retry,
    /// It was stopped for a resource that it depends on.
    Interruption,
    /// The same, and a reload has removed that resource from its line.
    Replacement,
    /// It is storage, and a service that needs it is about to start.
    Confirmation,
    /// A reload has added it.
    Addition,
    /// It is an address that has disappeared.
    Restore,
    /// It may have been lost with an address or a link, as routes and tunnels are.
    Recheck,
    /// Another node may have had the group, and taken over what is kept outside the nodes: neighbours' ARP caches, a
    /// cloud's routes, DNS records, disk reservations.
    Reclaim,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Task {
    /// `status`, which shows whether a start is needed.
    Check(Cause),
    Start(Cause),
    /// A start of something that has been running, and whose `status` gives no clear answer. It disturbs nothing else, unless
    /// it is storage: that may be gone, and must not be mounted beneath a running service.
    Repeat(Cause),
    /// A stop, followed by a start.
    Restart(Cause),
    Stop,
}

impl Task {
    pub fn cause(self) -> Option<Cause> {
        match self {
            Self::Check(cause) | Self::Start(cause) | Self::Repeat(cause) | Self::Restart(cause) => Some(cause),
            Self::Stop => None,
        }
    }

    pub fn stops(self) -> bool {
        matches!(self, Self::Restart(_) | Self::Stop)
    }
}

/// A script that is in progress. A stop is in progress until its last attempt.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Script {
    /// A `status` that shows only whether the resource is running before its turn.
    Probe,
    Check,
    Start,
    Stop,
}

/// Why a resource of a held line may be down, although no script is due for it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fault {
    StartFailed,
    /// It follows such a resource, the administrator has stopped it, or its line is blocked.
    LeftDown,
}

/// What the scripts of a task have shown.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Finding {
    Running,
    NeedsStart,
    /// It needs a start, and its status says clearly that it is not running.
    Lost,
    Stopped,
    /// Nothing is known, and the resource is left as it is.
    Nothing,
    /// It may be down, and is left as it is: the administrator has stopped it, or its stop has failed.
    LeftDown,
    /// No script could be run, so nothing was started.
    NeverBegun,
}

#[derive(Debug)]
pub struct Member {
    pub spec: ResourceSpec,
    pub role: Role,
    pub actual: Actual,
    pub task: Option<Task>,
    pub script: Option<Script>,
    pub fault: Option<Fault>,
    /// False if it is new, or if a reload has failed to start it.
    pub is_added: bool,
    /// It may be running although this node has not started it, and no `status` has shown whether it is.
    pub needs_probe: bool,
    /// Its stop has failed, and its line has not been started or stopped since.
    pub is_stuck: bool,
    /// It is a file system that had no room left when it was last measured.
    pub is_full: bool,
    /// It is a file system, and a script has found a server beneath the mount point that no stop has ended since.
    pub is_occupied: bool,
    /// When a script last found it running.
    pub seen_at: Instant,
    pub probed_at: Instant,
}

impl Member {
    pub fn new(spec: &ResourceSpec, actual: Actual) -> Self {
        Self {
            spec: spec.clone(),
            role: Role::of(spec),
            actual,
            task: None,
            script: None,
            fault: None,
            is_added: true,
            needs_probe: false,
            is_stuck: false,
            is_full: false,
            is_occupied: false,
            seen_at: Instant::default(),
            probed_at: Instant::default(),
        }
    }

    /// A resource that a reload has added to a held line.
    pub fn addition(spec: &ResourceSpec) -> Self {
        Self {
            is_added: false,
            ..Self::new(spec, Actual::Down)
        }
    }

    pub fn may_be_up(&self) -> bool {
        self.actual != Actual::Down
    }

    pub fn has_run(&self) -> bool {
        matches!(self.actual, Actual::Unknown | Actual::Up)
    }

    /// Whether others may have been started on it.
    pub fn may_have_users(&self) -> bool {
        self.has_run() || self.actual == Actual::Suspected
    }

    /// Whether it may be using what it depends on.
    pub fn may_serve(&self) -> bool {
        match self.task {
            _ if self.script.is_some() => true,
            Some(Task::Start(_)) => false,
            Some(Task::Check(_)) => self.may_have_users(),
            Some(Task::Repeat(_) | Task::Restart(_) | Task::Stop) | None => self.may_be_up(),
        }
    }

    /// Whether it is up as far as this node knows, and is going to stay up.
    pub fn is_settled(&self) -> bool {
        let is_started = self.actual == Actual::Up || (self.is_added && self.may_be_up());
        is_started && self.task.is_none() && self.fault.is_none()
    }

    /// Whether it is down after a fault, and no script is due for it. A service that a reload could not add is not missed.
    pub fn is_missing(&self) -> bool {
        let is_unadded_storage = self.role == Role::Storage && !self.is_added && self.may_be_up() && !self.has_run();
        self.task.is_none() && (self.fault.is_some() || is_unadded_storage)
    }

    /// Whether it has been running, and has not failed since.
    pub fn is_working(&self) -> bool {
        self.may_have_users() && self.may_serve() && self.fault.is_none()
    }

    /// When a script last found it running, if it still counts as up.
    pub fn seen_at(&self) -> Option<Instant> {
        (self.actual == Actual::Up).then_some(self.seen_at)
    }

    pub fn is_added(&self) -> bool {
        self.is_added
    }

    /// False while it is down and waits for its addition. Only the reload may start it.
    pub fn is_managed(&self) -> bool {
        self.may_be_up() || self.is_added
    }

    pub fn is_in_service(&self) -> bool {
        self.may_be_up() && self.is_added && self.fault.is_none()
    }

    /// Whether it may be up, and its stop has not begun.
    pub fn is_kept(&self) -> bool {
        self.may_be_up() && self.script != Some(Script::Stop)
    }

    pub fn past(&self) -> Past {
        match self.actual {
            Actual::NotInstalled(complaint) => Past::NotInstalled(complaint),
            Actual::Unknown | Actual::Up => Past::HasRun,
            Actual::Suspected => Past::Suspected,
            Actual::Down | Actual::Tried => Past::Tried,
        }
    }

    /// From a check or a start on, the resource has to be stopped with its line.
    pub fn begin(&mut self, script: Script) {
        self.script = Some(script);
        if !self.may_be_up() && script != Script::Probe {
            self.actual = Actual::Tried;
        }
    }

    /// Plans a stop for a resource that this one depends on. Unless it was down anyway, it is started again afterwards.
    pub fn interrupt(&mut self, cause: Option<Cause>) {
        self.needs_probe = false;
        if !self.task.is_some_and(Task::stops) {
            self.task = match cause {
                Some(cause) if self.fault.is_none() => Some(Task::Restart(cause)),
                Some(_) | None => Some(Task::Stop),
            };
        }
    }

    /// Notes whether a `status` or `start` has reported a program that is not installed.
    pub fn note_complaint(&mut self, verb: Verb, complaint: Option<Complaint>) {
        self.actual = match (self.actual, complaint) {
            (Actual::Tried, Some(first)) if verb == Verb::Status => Actual::NotInstalled(first),
            (Actual::NotInstalled(first), _) if complaint != Some(first) => Actual::Tried,
            (unchanged, _) => unchanged,
        };
    }

    /// Without its storage, a stopped service often gives no clear answer, and fails to stop. So an unclear answer counts as
    /// running only if the service has been running, or if `status` has succeeded, which LSB defines as running.
    pub fn end_probe(&mut self, finding: Finding, has_succeeded: bool) {
        self.script = None;
        self.needs_probe = false;
        if finding == Finding::Running {
            self.actual = Actual::Up;
        } else if finding == Finding::Lost && self.has_run() {
            self.actual = Actual::Tried;
        } else if finding == Finding::NeedsStart && has_succeeded && !self.has_run() {
            self.actual = Actual::Suspected;
        }
        if self.task == Some(Task::Stop) && !self.may_be_up() {
            self.task = None;
        }
    }

    /// Takes the task one step further.
    pub fn note(&mut self, finding: Finding, now: Instant) {
        let task = self.task.take();
        let cause = task.and_then(Task::cause);
        self.script = None;
        self.needs_probe = false;
        match finding {
            Finding::Running => {
                self.actual = Actual::Up;
                self.is_occupied = false;
                self.fault = None;
                self.is_added = true;
                self.seen_at = now;
            }
            Finding::NeedsStart | Finding::Lost if cause == Some(Cause::Retry) => {
                self.task = Some(Task::Restart(Cause::Repair));
                if finding == Finding::Lost {
                    self.actual = Actual::Tried;
                }
            }
            Finding::NeedsStart if self.has_run() => self.task = cause.map(Task::Repeat),
            Finding::NeedsStart | Finding::Lost => {
                self.task = cause.map(Task::Start);
                if self.has_run() {
                    self.actual = Actual::Unknown;
                }
            }
            Finding::Stopped => {
                self.actual = Actual::Down;
                self.is_stuck = false;
                self.is_occupied = false;
                // Otherwise a failure to add it would become a failure of its restart.
                if self.is_added {
                    self.task = cause.map(Task::Start);
                }
            }
            Finding::LeftDown => {
                self.actual = Actual::Unknown;
                self.fault = Some(Fault::LeftDown);
            }
            Finding::NeverBegun if !self.has_run() => self.actual = Actual::Down,
            Finding::NeverBegun | Finding::Nothing => {}
        }
    }
}
