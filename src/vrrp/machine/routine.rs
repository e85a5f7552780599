//! What a master does while nothing happens: the same advert and the same renewal, for months.
//!
//! After a second of sleep the processor's caches are cold, and each page of code or data costs. So the packets are made once
//! and lent to the driver, and what is called on this way is inlined into one loop. `tests/bench/vrrp` measures it.

use super::running::{State, renew_every};
use super::{Machine, targets};
use crate::base::time::{Duration, Instant};
use crate::vrrp::conf::{Authentication, Instance};
use crate::vrrp::packet::{self, Numbers};
use std::net::IpAddr;

#[derive(Clone, Debug)]
pub(super) struct Routine {
    /// With their targets.
    packets: Vec<(IpAddr, Vec<u8>)>,
    renew_every: Duration,
}

impl Routine {
    /// `None` with AH, where each packet has another number.
    pub fn new(i: &Instance, priority: u8, from: IpAddr, numbers: Numbers) -> Option<Self> {
        // The kernel numbers them.
        let numbers = Numbers { ip: 0, ..numbers };
        let packets = targets(i)
            .iter()
            .map(|to| (*to, packet::advert(i, priority, from, *to, numbers)));
        (!matches!(i.authentication, Authentication::Ah(_))).then(|| Self {
            packets: packets.collect(),
            renew_every: renew_every(i),
        })
    }
}

/// The driver's part.
pub trait Again {
    fn send(&mut self, interface: &str, to: IpAddr, packet: &[u8]);
    /// Gives the address the same lease as last time. False: that takes an [`Action::Serve`](super::Action::Serve).
    fn renew(&mut self, now: Instant, ip: IpAddr) -> bool;
}

impl Machine {
    /// Does the adverts and renewals that are due and the same as last time. The rest stays due for the next event.
    #[inline(always)]
    pub fn repeat(&mut self, now: Instant, driver: &mut impl Again) {
        for (i, running) in self.config.instances.iter().zip(&mut self.running) {
            let (State::Master { advert, renew, .. }, Some(routine)) = (&mut running.state, &running.routine) else {
                continue;
            };
            if now >= *renew && i.addresses.iter().chain(&i.excluded).all(|a| driver.renew(now, a.ip)) {
                *renew = now + routine.renew_every;
            }
            if now >= *advert {
                *advert = now + i.interval;
                running.counts.sent += 1;
                for (to, packet) in &routine.packets {
                    driver.send(i.speaks_on(), *to, packet);
                }
            }
        }
    }
}
