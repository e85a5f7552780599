//! The runtime state and timers of one instance.

use super::history::History;
use super::own_interface::{LinkLoss, SourceAddress};
use super::switchover::Manual;
use super::{Role, Routine};
use crate::conf::{Announcing, Instance};
use crate::packet::Mismatch;
use crate::packet::{Heard, Numbers, Refusal};
use ha_base::sorted::Map;
use ha_base::time::{Duration, Instant};
use ha_conf::lease::{KERNEL_LATE, Lease};
use std::net::IpAddr;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum State {
    /// Waiting for the first results of the tracked objects.
    Waiting,
    Fault,
    Backup {
        /// The time at which the master is considered dead if no advert arrives.
        until: Instant,
        /// The time before which a lower-priority master is not preempted.
        preempts: Option<Instant>,
        /// The timer has expired, but another member of the sync group is still receiving adverts.
        ready: bool,
    },
    Master {
        advert: Instant,
        renew: Instant,
        announce: Series,
        /// The time of the last response to another host's claim.
        answered: Instant,
        /// The master whose silence has caused this one to take over.
        replaced: Option<IpAddr>,
    },
}

/// The pending announcements.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Series {
    /// The end of a pause that has not been followed by announcements yet.
    resumed: Option<Instant>,
    pub again: Option<(Instant, u32)>,
    pub refresh: Option<Instant>,
}

impl Series {
    pub fn begin(now: Instant, a: &Announcing) -> Self {
        Self {
            resumed: None,
            again: (!a.delay.is_zero()).then(|| (now + a.delay, a.repeat)),
            refresh: a.refresh.map(|every| now + every),
        }
    }

    /// Begins again if an advert that was `due` has missed a whole interval. A backup may have taken over meanwhile, and
    /// clients would keep its MAC address.
    #[inline(always)]
    pub fn note_advert(&mut self, now: Instant, due: Instant, i: &Instance) {
        if now >= due + i.interval {
            *self = Self {
                resumed: Some(now),
                ..Self::begin(now, &i.announcing)
            };
        }
    }

    /// Returns the number of announcements to send now.
    pub fn due(&mut self, now: Instant, a: &Announcing) -> u32 {
        let mut times = self.resumed.take().map_or(0, |_| a.repeat);
        if let Some((_, n)) = self.again.take_if(|(at, _)| now >= *at) {
            times = times.max(n);
        }
        if let (Some(at), Some(every)) = (&mut self.refresh, a.refresh)
            && now >= *at
        {
            *at = now + every;
            times = times.max(a.refresh_repeat);
        }
        times
    }

    pub fn deadline(&self) -> Instant {
        let all = [self.resumed, self.again.map(|(at, _)| at), self.refresh];
        all.into_iter().flatten().min().unwrap_or(Instant::NEVER)
    }
}

/// The interval at which a recurring problem is logged again.
const SAY_AGAIN: Duration = Duration::from_secs(60);

/// The minimum time for which the status shows a rejected advert.
const REFUSAL_SHOWN: Duration = Duration::from_secs(5);

/// Counters since startup.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Counts {
    pub received: u64,
    pub sent: u64,
    pub became_master: u64,
    pub failovers: u64,
    /// The last advert or a command invited this router to take over, so that would not be a failover.
    pub is_invited: bool,
    pub released_master: u64,
    pub zero_received: u64,
    pub zero_sent: u64,
}

#[derive(Clone, Debug)]
pub(super) struct Running {
    pub state: State,
    /// The effective priority, which is `tracked_priority` unless there is a switch.
    pub priority: u8,
    /// The priority after the tracking adjustments, and how much of it failed checks have taken away.
    pub tracked_priority: u8,
    pub loss: u8,
    /// The sum of the tracking adjustments.
    pub adjustment: i64,
    pub manual: Manual,
    pub source: SourceAddress,
    pub link_loss: LinkLoss,
    /// The advert interval of the last master seen. Version 3 bases its timeout on this value.
    pub master_interval: Duration,
    pub numbers: Numbers,
    /// The last sequence number from each authenticated sender. It is tracked per sender, because two hosts that become
    /// master at the same time use the same numbers and must still accept each other's adverts.
    pub sequences: Map<IpAddr, u32>,
    /// The address and priority of the last master seen.
    pub master: Option<(IpAddr, u8)>,
    pub refused: Option<(Refusal, Instant, u64)>,
    /// Until when the status shows the last rejected advert.
    pub refused_until: Option<Instant>,
    /// The mismatches that have been logged.
    pub mismatches: Vec<Mismatch>,
    pub faults: Vec<String>,
    /// The failing scripts that only lower the priority.
    pub failing: Vec<String>,
    pub missing: Vec<String>,
    pub counts: Counts,
    pub history: History,
    /// The cached adverts. Reset by anything that may change them.
    pub routine: Option<Routine>,
    /// The cached advert that a backup is following. Reset by anything that may change its effect.
    pub usual: Option<Vec<u8>>,
}

impl Running {
    pub fn new(i: &Instance) -> Self {
        Self {
            state: State::Waiting,
            priority: i.priority,
            tracked_priority: i.priority,
            loss: 0,
            adjustment: 0,
            manual: Manual::default(),
            source: SourceAddress::default(),
            link_loss: LinkLoss::default(),
            master_interval: i.interval,
            numbers: Numbers::default(),
            sequences: Map::new(),
            master: None,
            refused: None,
            refused_until: None,
            mismatches: Vec::new(),
            faults: Vec::new(),
            failing: Vec::new(),
            missing: Vec::new(),
            counts: Counts::default(),
            history: History::default(),
            routine: None,
            usual: None,
        }
    }

    pub fn role(&self) -> Option<Role> {
        match self.state {
            State::Waiting => None,
            State::Fault => Some(Role::Fault),
            State::Backup { .. } => Some(Role::Backup),
            State::Master { .. } => Some(Role::Master),
        }
    }

    /// Returns the skew time. A backup with a higher priority takes over sooner.
    pub fn skew(&self, i: &Instance) -> Duration {
        let unit = if i.version == 2 {
            Duration::from_secs(1)
        } else {
            self.master_interval
        };
        unit * (256 - u32::from(self.priority)) / 256
    }

    /// Returns the master down interval: how long a backup waits for an advert.
    pub fn patience(&self, i: &Instance) -> Duration {
        self.master_interval * i.down_adverts + self.skew(i)
    }

    /// Records another host as the master, and returns whether its address or priority has changed.
    pub fn follow(&mut self, i: &Instance, heard: &Heard) -> bool {
        self.manual.has_declined = false;
        let before = self.master.replace((heard.from, heard.priority));
        if i.version == 3 {
            self.master_interval = heard.interval;
        }
        before != self.master
    }

    pub fn backup(&self, i: &Instance, now: Instant) -> State {
        State::Backup {
            until: now + self.patience(i),
            preempts: None,
            ready: false,
        }
    }

    /// Logs why an advert was rejected, with rate limiting. Returns whether the status has changed.
    pub fn refuse(&mut self, now: Instant, i: &Instance, from: IpAddr, why: Refusal) -> bool {
        let (name, shown_for) = (&i.name, REFUSAL_SHOWN.max(i.interval * 3));
        let is_new = self.refused_until.replace(now + shown_for).is_none();
        let (since, count) = match &mut self.refused {
            Some((last, since, count)) if *last == why => {
                *count += 1;
                if now < *since + SAY_AGAIN {
                    return is_new;
                }
                (now, *count)
            }
            Some(_) | None => (now, 1),
        };
        log::warn!("({name}) rejected an advert from {from}: {why} ({count} so far)");
        self.refused = Some((why, since, count));
        true
    }

    pub fn deadline(&self) -> Instant {
        match self.state {
            State::Waiting | State::Fault => Instant::NEVER,
            State::Backup { until, .. } => until,
            State::Master {
                advert,
                renew,
                announce,
                ..
            } => advert.min(renew).min(announce.deadline()),
        }
    }
}

/// Returns the lease, which is renewed with every advert. It lasts until a backup may take over, and ends less than one
/// interval later. If whole seconds are too coarse for that, it needs a lease filter.
pub fn lease(i: &Instance) -> Lease {
    /// A busy host delays a process by less than this.
    const SHORTEST: Duration = Duration::from_millis(300);
    /// The kernel rounds a timeout down by up to this.
    const TICK: Duration = Duration::from_millis(10);
    let time = (i.interval * i.down_adverts.max(2)).max(SHORTEST);
    let whole = Duration::from_secs(time.as_millis().div_ceil(1000) as u64);
    match whole + KERNEL_LATE <= time + i.interval {
        true => Lease {
            lifetime: whole,
            lease_filter: None,
        },
        false => Lease {
            lifetime: whole.max(Duration::from_secs(2)),
            lease_filter: Some(time + TICK),
        },
    }
}
