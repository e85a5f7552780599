//! Whether a disk is completing its requests.
//!
//! Three sources can show that it is not, and none of them acquits it: the kernel's counters, those of DRBD, and a probe
//! of our own. The kernel does not count flushes, and has no counters at all for some devices.

use ha_base::time::{Duration, Instant};

/// What the kernel shows about a device and those below it.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct View {
    /// The device itself or, with DRBD, this node's own disk.
    pub disk: Option<LocalDisk>,
    pub is_mirrored: bool,
    /// DRBD has writes that it has not completed.
    pub is_mirror_busy: bool,
    /// The probe of an earlier examination has not ended.
    pub is_probe_pending: bool,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct LocalDisk {
    pub name: String,
    pub reads: Requests,
    pub writes: Requests,
    /// As DRBD counts them. They are pending only if the peer owes nothing.
    pub of_mirror: Requests,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Requests {
    /// It grows as they complete.
    pub completed: u64,
    pub are_pending: bool,
}

impl LocalDisk {
    /// Reads that keep completing say nothing about a write that is held above the disk.
    fn is_stuck_since(&self, old: &Self) -> bool {
        let pairs = [
            (old.writes, self.writes),
            (old.reads, self.reads),
            (old.of_mirror, self.of_mirror),
        ];
        old.writes.completed == self.writes.completed && pairs.iter().any(|(old, new)| old == new && new.are_pending)
    }
}

/// Why a write has not completed yet.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Delay {
    /// The disk is working on requests.
    #[default]
    Disk,
    Peer,
    SuspendedMirror,
    Unknown,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Progress {
    last: Option<(Instant, LocalDisk)>,
    /// For how long the counters have shown requests that do not complete.
    stuck: Duration,
    /// For how long the probe has waited, other than behind writes that were completing.
    probed: Duration,
    pub delay: Delay,
}

impl Progress {
    /// A gap of more than twice the `interval` counts as that, because the whole machine may have been paused.
    pub fn add(&mut self, now: Instant, view: View, interval: Duration) {
        let before = self.last.take();
        let passed = (before.as_ref()).map_or(Duration::ZERO, |(at, _)| (now - *at).min(interval * 2));
        let both = before.as_ref().map(|(_, old)| old).zip(view.disk.as_ref());
        let has_progressed = both.is_some_and(|(old, new)| old.writes.completed != new.writes.completed);
        let has_writes = view.disk.as_ref().is_some_and(|disk| disk.writes.are_pending);
        let is_stuck = both.is_some_and(|(old, new)| new.is_stuck_since(old));
        self.stuck = if is_stuck { self.stuck + passed } else { Duration::ZERO };
        if !view.is_probe_pending {
            self.probed = Duration::ZERO;
        } else if !(has_progressed && has_writes) {
            self.probed += passed;
        }
        self.delay = match view {
            _ if is_stuck || has_writes || view.is_probe_pending => Delay::Disk,
            View {
                is_mirror_busy: true, ..
            } => Delay::Peer,
            _ if has_progressed => Delay::Disk,
            View { is_mirrored: true, .. } => Delay::SuspendedMirror,
            View { .. } => Delay::Unknown,
        };
        self.last = view.disk.map(|disk| (now, disk));
    }

    pub fn stalled(&self) -> Duration {
        self.stuck.max(self.probed)
    }

    /// Says that the disk has stalled, if it has for this long.
    pub fn stall(&self, limit: Duration) -> Option<String> {
        let (_, disk) = self.last.as_ref()?;
        (self.stalled() >= limit).then(|| format!("the disk {} has stopped completing writes", disk.name))
    }
}
