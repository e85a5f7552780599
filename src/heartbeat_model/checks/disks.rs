//! The part of a `Filesystem` resource's `status` check that writes to it, and finds out why a write does not complete.
//!
//! A write has no timeout. Only the [progress](super::progress) of the disk decides whether it is hung, and that is
//! followed for as long as the group is on this node.

use super::load::Slowdown;
use super::progress::{Delay, Progress, View};
use super::{Action, Failure, Presence};
use crate::groups::health::Symptom;
use ha_base::ids::ResourceName;
use ha_base::status::{Problem, ProblemKind};
use ha_base::time::{Duration, Instant};
use ha_conf::CheckSpec;
use ha_scripts::facts::{DeviceNumber, Mount, Room, Supply};

/// A path failover or a controller reset may stall a healthy disk for 30 s.
pub const LONGEST_STALL: Duration = Duration::from_secs(32);
/// A write that takes this long is shown in the status, and so is a standby's disk that stalls this long.
const SLOW: Duration = Duration::from_secs(8);
/// The interval at which the disk is examined during a write, a start or a stop.
const LOOK_AGAIN: Duration = Duration::from_secs(1);

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Written {
    Done,
    NoSpace,
    /// With the system's error message.
    Refused(String),
    /// The write could not be tried, or root may not write there.
    Unknown,
}

/// The block device of a file system.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Device {
    Mounted(DeviceNumber),
    /// As written in haresources.
    Path(String),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum State {
    Resting,
    /// The group is being started or stopped, and a write would keep the file system from being unmounted.
    Changing,
    /// The group is running, but `status` has yet to find the file system mounted and writable.
    Unconfirmed,
    Waiting,
    Writing {
        began: Instant,
    },
    /// The group is not running here, but DRBD may be writing to this node's disk.
    Standby,
}

#[derive(Clone, Debug)]
pub(super) struct Disk {
    /// The number of the `status` check, and that of its group.
    pub check: usize,
    pub group: usize,
    pub resource: ResourceName,
    device: String,
    directory: String,
    every: Duration,
    longest_stall: Duration,
    /// This many refused writes in a row are a failure.
    most_refusals: u32,
    state: State,
    due: Instant,
    mount: Option<Mount>,
    progress: Progress,
    /// How long the current write has been seen to take.
    waited: Duration,
    /// When the last write ended, and how long it took.
    last_write: (Instant, Duration),
    has_written: bool,
    has_no_space: bool,
    refusals: u32,
    /// When a hang is reported again.
    remind_at: Instant,
    /// Why a repair was requested, if no write has succeeded since.
    fault: Option<Symptom>,
    /// What the daemon has been told about its room, since the group last changed.
    told_full: Option<bool>,
}

impl Disk {
    pub fn of(check: usize, group: usize, spec: &CheckSpec) -> Option<Self> {
        let resource = spec.status_of("Filesystem")?;
        let [device, directory, ..] = resource.args.as_slice() else {
            return None;
        };
        Some(Self {
            check,
            group,
            resource: resource.name.clone(),
            device: device.clone(),
            directory: directory.clone(),
            every: spec.every,
            longest_stall: LONGEST_STALL.max(spec.timeout),
            most_refusals: (spec.retries + 1) * spec.fall,
            state: State::Resting,
            due: Instant::NEVER,
            mount: None,
            progress: Progress::default(),
            waited: Duration::ZERO,
            last_write: Default::default(),
            has_written: false,
            has_no_space: false,
            refusals: 0,
            remind_at: Instant::default(),
            fault: None,
            told_full: None,
        })
    }

    pub fn due(&self) -> Instant {
        self.due
    }

    pub fn is_writing(&self) -> bool {
        matches!(self.state, State::Writing { .. })
    }

    pub fn is_standby(&self) -> bool {
        self.state == State::Standby
    }

    pub fn is_failing(&self) -> bool {
        self.fault.is_some()
    }

    /// `presence` is `None` for a paused group. A stall continues through starts and stops.
    pub fn group_changed(&mut self, now: Instant, presence: Option<Presence>) -> Option<Action> {
        let cancel = self.is_writing().then_some(Action::CancelWrite { check: self.check });
        let was_here = !matches!(self.state, State::Resting | State::Standby);
        (self.state, self.due) = match presence {
            Some(Presence::Running) => (State::Unconfirmed, now + LOOK_AGAIN),
            Some(Presence::Changing) => (State::Changing, now + LOOK_AGAIN),
            Some(Presence::Absent) => (State::Standby, now),
            None => (State::Resting, Instant::NEVER),
        };
        if !was_here || matches!(self.state, State::Resting | State::Standby) {
            (self.progress, self.mount) = Default::default();
        }
        if self.is_standby() {
            self.fault = None;
        }
        self.refusals = 0;
        self.told_full = None;
        cancel
    }

    /// `status` has found the file system mounted. Returns whether it is full, unless the daemon knows that.
    pub fn found(&mut self, now: Instant, mount: Mount) -> Option<bool> {
        self.mount = Some(mount);
        if self.state == State::Unconfirmed {
            (self.state, self.due) = (State::Waiting, now);
        }
        let is_full = mount.is_full_disk();
        (self.told_full.replace(is_full) != Some(is_full)).then_some(is_full)
    }

    pub fn write_now(&mut self, now: Instant) {
        if self.state == State::Waiting {
            self.due = self.due.min(now);
        }
    }

    /// The slowdown that the disk has caused for a check that timed out at this time. It is `None` until a write has shown it.
    pub fn slowdown(&self, at: Instant) -> Option<Slowdown> {
        let (ended, took) = self.last_write;
        let is_unexplained = self.progress.delay == Delay::Unknown && self.waited >= self.longest_stall;
        match self.state {
            _ if ended >= at => Some(Slowdown::of_write(took)),
            State::Writing { .. } if is_unexplained => Some(Slowdown::default()),
            State::Waiting | State::Writing { .. } => None,
            State::Resting | State::Changing | State::Unconfirmed | State::Standby => Some(Slowdown::default()),
        }
    }

    pub fn timer(&mut self, now: Instant) -> Option<Action> {
        if now < self.due {
            return None;
        }
        let check = self.check;
        let is_probed = match self.state {
            State::Waiting => {
                (self.state, self.due) = (State::Writing { began: now }, now + LOOK_AGAIN / 10);
                self.waited = Duration::ZERO;
                let directory = self.directory.clone();
                return Some(Action::Write { check, directory });
            }
            State::Writing { began } => now - began >= LOOK_AGAIN,
            State::Changing => true,
            State::Resting | State::Unconfirmed | State::Standby => false,
        };
        self.due = Instant::NEVER;
        let device = match self.mount {
            Some(mount) => Device::Mounted(mount.device),
            None if self.device.starts_with("/dev/") => Device::Path(self.device.clone()),
            None => return None,
        };
        self.due = now + self.interval();
        Some(Action::Examine {
            check,
            device,
            is_probed,
        })
    }

    /// The time between two examinations.
    fn interval(&self) -> Duration {
        match self.state {
            State::Writing { .. } | State::Changing => LOOK_AGAIN,
            State::Resting | State::Unconfirmed | State::Waiting | State::Standby => self.every,
        }
    }

    /// Returns the failure if the owner's disk is hung, or has recovered during a start or a stop.
    pub fn examined(&mut self, now: Instant, view: View) -> Option<Failure> {
        // A disk that is not mirrored may be the owner's too.
        let is_ours = view.is_mirrored || !self.is_standby();
        (self.progress).add(now, if is_ours { view } else { View::default() }, self.interval());
        match self.state {
            State::Writing { began } => self.waited = now - began,
            // No write is going to show that a read-only file system has recovered.
            State::Unconfirmed if self.progress.stalled().is_zero() => {
                self.fault.take_if(|fault| *fault != Symptom::RefusedWrite);
            }
            State::Changing if self.progress.stalled().is_zero() && self.fault == Some(Symptom::HungDisk) => {
                return Some(self.failure(Symptom::Starting, "the disk is working again"));
            }
            State::Unconfirmed | State::Changing => {}
            State::Resting | State::Waiting | State::Standby => return None,
        }
        if now < self.remind_at {
            return None;
        }
        let stall = self.progress.stall(self.longest_stall)?;
        self.remind_at = now + self.every;
        Some(self.failure(Symptom::HungDisk, &stall))
    }

    /// Why this node should not get the group.
    pub fn standby_fault(&self) -> Option<String> {
        self.progress.stall(SLOW).filter(|_| self.is_standby())
    }

    pub fn written(&mut self, now: Instant, result: Written) -> Option<Failure> {
        let State::Writing { began } = self.state else {
            return None;
        };
        (self.state, self.due) = (State::Waiting, (began + self.every).max(now));
        self.last_write = (now, now - began);
        self.progress = Progress::default();
        self.has_no_space = result == Written::NoSpace;
        // A file server may export a directory as read-only on purpose.
        let is_writable = self.has_written || self.mount.is_some_and(|mount| mount.device.is_block_device());
        match result {
            Written::Refused(why) if is_writable => {
                self.refusals = self.refusals.saturating_add(1);
                let why = format!("a write was refused ({why}); see the kernel log");
                return (self.refusals >= self.most_refusals).then(|| self.failure(Symptom::RefusedWrite, &why));
            }
            Written::Done => self.has_written = true,
            Written::Refused(_) | Written::NoSpace | Written::Unknown => {}
        }
        self.refusals = 0;
        self.fault = None;
        None
    }

    fn failure(&mut self, symptom: Symptom, why: &str) -> Failure {
        self.fault = Some(symptom);
        Failure {
            symptom,
            why: format!("{}: {why}", self.directory),
        }
    }

    /// What is wrong with the file system of a group on this node, but needs no repair.
    pub fn problems(&self) -> impl Iterator<Item = Problem> {
        [self.slowness(), self.shortage()].into_iter().flatten()
    }

    fn problem(&self, is_bad: bool, aspect: &str, state: &str) -> Problem {
        let directory = &self.directory;
        Problem::new(
            is_bad,
            ProblemKind::Disk,
            format!("{directory} {aspect}"),
            format!("{directory} {state}"),
        )
    }

    fn slowness(&self) -> Option<Problem> {
        let is_slow = self.progress.stalled() >= SLOW || (self.is_writing() && self.waited >= SLOW);
        if !is_slow || self.is_failing() {
            return None;
        }
        let cause = match self.progress.delay {
            Delay::Disk => {
                let problem = self.problem(false, "writes", "is slow to complete writes");
                return Some(problem.remedy("check this node's disk"));
            }
            Delay::Peer => "DRBD is waiting for the peer's disk or the replication link; check those",
            Delay::SuspendedMirror => "DRBD is suspended, or the file system is frozen",
            Delay::Unknown => "the file system may be frozen, or its storage may be unreachable",
        };
        let text = format!("is not completing writes: {cause}");
        Some(self.problem(self.waited >= self.longest_stall, "writes", &text))
    }

    fn shortage(&self) -> Option<Problem> {
        let room = self.mount?.room;
        let is_full = self.has_no_space || room.is_some_and(Room::is_exhausted);
        let share = |supply: Supply, what| format!(" ({} % of its {what} free)", supply.free * 100 / supply.total);
        let detail = match room {
            Some(room) if room.is_low_on_bytes() => share(room.bytes, "space is"),
            Some(room) if room.is_low_on_inodes() => share(room.inodes, "inodes are"),
            _ if is_full => String::new(),
            _ => return None,
        };
        let state = if is_full { "full" } else { "almost full" };
        let problem = self.problem(is_full, "space", &format!("is {state}{detail}"));
        Some(problem.remedy("remove files, or enlarge it as in hb_database(7)"))
    }
}
