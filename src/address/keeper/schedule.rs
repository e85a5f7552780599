//! Decides what a renewal does to one address. This module is pure.

use ha_base::time::{Duration, Instant};
use ha_conf::lease::Lease;

/// This much of a renewal's delay is not deducted, or the rounding to whole seconds would always cost one.
const PROMPT: Duration = Duration::from_millis(100);

/// The state of an address in the kernel.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Presence {
    Missing,
    Permanent,
    Leased,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Step {
    /// Leave it missing. Only the owner knows whether it may be added again.
    Gone,
    LeavePermanent,
    MakePermanent,
    /// Give a permanent address a lease.
    Adopt(Lease),
    Extend(Lease),
}

pub(super) fn step(presence: Presence, lease: Option<Lease>, may_adopt: bool) -> Step {
    match (presence, lease) {
        (Presence::Missing, _) => Step::Gone,
        (Presence::Permanent, Some(lease)) if may_adopt => Step::Adopt(lease),
        (Presence::Permanent, _) => Step::LeavePermanent,
        (Presence::Leased, Some(lease)) => Step::Extend(lease),
        (Presence::Leased, None) => Step::MakePermanent,
    }
}

/// The lifetime for a renewal that runs `age` after its heartbeat. Peers count from the heartbeat.
pub(super) fn lifetime(lease: Lease, age: Duration) -> Duration {
    lease.lifetime.saturating_sub(age.saturating_sub(PROMPT))
}

/// When the two parts of a lease were last renewed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Timers {
    lease: Lease,
    lifetime: Option<Instant>,
    filter: Option<Instant>,
}

/// The parts of a lease that must be renewed now.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Due {
    pub lifetime: bool,
    pub filter: bool,
}

impl Timers {
    /// `set` is the time at which the address got this lifetime, if it is known to have it.
    pub fn new(lease: Lease, set: Option<Instant>) -> Self {
        Self {
            lease,
            lifetime: set,
            filter: None,
        }
    }

    /// Returns the parts that are due at `since`, and records them as renewed.
    pub fn advance(&mut self, lease: Lease, since: Instant) -> Due {
        if lease != self.lease {
            *self = Self::new(lease, None);
        }
        let advance = |last: &mut Option<Instant>, pause: Duration| {
            let is_due = last.is_none_or(|last| since - last >= pause);
            *last = if is_due { Some(since) } else { *last };
            is_due
        };
        // Behind the filter, the lifetime only cleans up, and renewing it is the expensive part.
        let share = if lease.lease_filter.is_some() { 4 } else { 16 };
        Due {
            lifetime: advance(&mut self.lifetime, lease.lifetime / share),
            filter: lease
                .lease_filter
                .is_some_and(|open| advance(&mut self.filter, open / 16)),
        }
    }

    /// How long ago the lease expired, or zero.
    pub fn overdue(&self, now: Instant) -> Duration {
        let from = self.lease.lease_filter.map_or(self.lifetime, |_| self.filter);
        from.map_or(Duration::ZERO, |from| now - (from + self.lease.served()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLAIN: Lease = Lease {
        lifetime: Duration::from_secs(4),
        lease_filter: None,
    };
    const FILTERED: Lease = Lease {
        lease_filter: Some(Duration::from_millis(320)),
        ..PLAIN
    };

    #[test]
    fn a_missing_address_is_never_added_and_a_foreign_one_is_never_changed() {
        use Presence::{Leased, Missing, Permanent};
        #[rustfmt::skip]
        let table = [
            (Missing,   Some(PLAIN), true,  Step::Gone),
            (Missing,   None,        true,  Step::Gone),
            (Permanent, Some(PLAIN), false, Step::LeavePermanent),
            (Permanent, Some(PLAIN), true,  Step::Adopt(PLAIN)),
            (Permanent, None,        true,  Step::LeavePermanent),
            (Leased,    Some(PLAIN), false, Step::Extend(PLAIN)),
            (Leased,    None,        false, Step::MakePermanent),
        ];
        for (presence, lease, may_adopt, want) in table {
            assert_eq!(step(presence, lease, may_adopt), want, "{presence:?} {lease:?}");
        }
    }

    #[test]
    fn a_late_renewal_gets_only_the_rest_of_the_lease() {
        for (age, want) in [(0, 4000), (100, 4000), (101, 3999), (3500, 600), (9000, 0)] {
            assert_eq!(lifetime(PLAIN, Duration::from_millis(age)).as_millis(), want);
        }
    }

    #[test]
    fn each_part_of_a_lease_is_renewed_at_its_own_pace() {
        let mut timers = Timers::new(FILTERED, Some(Instant::from_millis(0)));
        #[rustfmt::skip]
        let table = [
            // ms  lease     overdue lifetime filter
            (0,    FILTERED, 0,      false,   true),
            (19,   FILTERED, 0,      false,   false),
            (100,  FILTERED, 0,      false,   true),
            (1000, FILTERED, 580,    true,    true),
            (1001, PLAIN,    0,      true,    false),
            (1100, PLAIN,    0,      false,   false),
            (5100, PLAIN,    99,     true,    false),
        ];
        for (ms, lease, overdue, lifetime, filter) in table {
            let now = Instant::from_millis(ms);
            assert_eq!(timers.overdue(now).as_millis(), overdue, "{ms}");
            assert_eq!(timers.advance(lease, now), Due { lifetime, filter }, "{ms}");
        }
    }
}
