//! Derives the virtual IP lease from the timers in ha.cf.

use super::HaCf;
use ha_base::time::Duration;

/// The kernel removes an address up to 806 ms after its lifetime expires (measured on Linux 6.18).
pub const KERNEL_LATE: Duration = Duration::from_secs(1);
/// How long before deadtime expires the addresses of a silent node are probed. The probe takes 8 ms.
pub const ASKED_BEFORE: Duration = Duration::from_millis(12);
/// How long before that probe the lease filter blocks an address.
const SHUT_BEFORE: Duration = Duration::from_millis(3);
/// With a lease filter, the address lifetime exceeds deadtime by this much, so that it rarely needs renewing.
const BEHIND_LEASE_FILTER: Duration = Duration::from_secs(3);

/// How long an address stays usable without renewal. The lease expires before a peer's deadtime does.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Lease {
    /// The address lifetime in the kernel, in whole seconds.
    pub lifetime: Duration,
    /// If that lifetime is too long, the time after which nf_tables blocks the address.
    pub lease_filter: Option<Duration>,
}

impl Lease {
    pub fn served(self) -> Duration {
        self.lease_filter.unwrap_or(self.lifetime)
    }
}

impl HaCf {
    /// Returns `None` if leases are disabled, the timers are too short, or a required lease filter is unavailable.
    pub fn lease(&self) -> Option<Lease> {
        self.wanted_lease()
            .filter(|lease| lease.lease_filter.is_none() || self.has_lease_filter)
    }

    /// Whether the lifetimes of addresses can take the watchdog's place in the quorum protocol. The crm's agents add their
    /// addresses without a lifetime, and a lease filter can be flushed. What is left of a vote must last for some heartbeats.
    pub fn can_do_without_watchdog(&self) -> bool {
        !self.crm
            && self.deadtime >= self.keepalive * 5
            && self.wanted_lease().is_some_and(|lease| lease.lease_filter.is_none())
    }

    /// Returns the lease to use if nf_tables is available.
    pub fn wanted_lease(&self) -> Option<Lease> {
        let whole = |time: Duration| Duration::from_secs(time.as_secs());
        let lifetime = whole(self.deadtime.saturating_sub(KERNEL_LATE));
        let lease_filter = self.deadtime.saturating_sub(ASKED_BEFORE + SHUT_BEFORE);
        if !self.vip_lease {
            None
        } else if !lifetime.is_zero() && lifetime >= self.keepalive * 2 {
            Some(Lease {
                lifetime,
                lease_filter: None,
            })
        } else {
            let lifetime = whole(self.deadtime + BEHIND_LEASE_FILTER);
            // The kernel may block the address one tick early, which is at most 10 ms.
            (lease_filter >= self.keepalive * 3 / 2 + Duration::from_millis(10)).then_some(Lease {
                lifetime,
                lease_filter: Some(lease_filter),
            })
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::ha_cf;
    use std::path::Path;

    #[test]
    fn a_lease_filter_is_used_where_whole_seconds_are_too_coarse() {
        #[rustfmt::skip]
        let table = [
            // keepalive, deadtime; lifetime and lease filter
            (2000, 30_000, Some((29, None))),
            (500,  2000,   Some((1, None))),
            (1000, 2500,   Some((5, Some(2485)))),
            (250,  1000,   Some((4, Some(985)))),
            (66,   200,    Some((3, Some(185)))),
            (20,   50,     None),
        ];
        for (keepalive, deadtime, want) in table {
            let text = format!("keepalive {keepalive}ms\ndeadtime {deadtime}ms\nbcast eth0\nnode a b\n");
            let mut cf = ha_cf::parse(Path::new("ha.cf"), &text, &"a".parse().unwrap())
                .value
                .expect(&text);
            assert!(
                cf.lease().is_none_or(|l| l.lease_filter.is_none()),
                "without nf_tables: {text}"
            );
            cf.has_lease_filter = true;
            assert_eq!(
                cf.lease()
                    .map(|l| (l.lifetime.as_secs(), l.lease_filter.map(|g| g.as_millis()))),
                want,
                "{text}"
            );
        }
    }
}
