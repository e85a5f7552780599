//! The fast path for the steady state, in which a master sends the same advert and a backup receives it.
//!
//! After a second of sleep, the CPU caches are cold, so every page of code or data adds to the cost. The packets are
//! therefore built once and lent to the driver, and this path is inlined into one loop. `tests/bench/vrrp` measures it.

use super::running::{Running, State};
use super::{Machine, all, targets};
use crate::conf::{Address, Authentication, Instance};
use crate::packet::{self, Heard, Numbers};
use ha_base::time::Instant;
use std::net::IpAddr;
use std::rc::Rc;

/// How many addresses are added, removed, announced or renewed before due adverts get their turn.
pub const SLICE: usize = 32;

#[derive(Clone, Debug)]
pub(super) struct Routine {
    /// The destinations and their packets.
    packets: Vec<(IpAddr, Vec<u8>)>,
    addresses: Rc<[Address]>,
}

impl Routine {
    /// Returns `None` for AH, which needs a new sequence number in each packet.
    pub fn new(i: &Instance, priority: u8, from: IpAddr, numbers: Numbers) -> Option<Self> {
        // The kernel fills in the IP identification.
        let numbers = Numbers { ip: 0, ..numbers };
        let packets = targets(i)
            .iter()
            .map(|to| (*to, packet::advert(i, priority, from, *to, numbers)));
        (!matches!(i.authentication, Authentication::Ah(_))).then(|| Self {
            packets: packets.collect(),
            addresses: all(i).collect(),
        })
    }
}

/// The operations that the driver provides for the fast path.
pub trait Again {
    fn send(&mut self, interface: &str, to: IpAddr, packet: &[u8]);
    /// Renews the addresses' previous leases. Returns false if a full [`Action::Serve`](super::Action::Serve) is needed.
    fn renew(&mut self, addresses: &[Address]) -> bool;
    /// The current time, which advances during a long round of renewals.
    fn now(&self) -> Instant;
}

/// Whether two packets are equal, apart from the IPv4 identification and header checksum. The kernel has verified the
/// checksum.
#[inline(always)]
fn are_alike(a: &[u8], b: &[u8]) -> bool {
    let varies = |at: usize| a[0] >> 4 == 4 && matches!(at, 4 | 5 | 10 | 11);
    a.len() == b.len() && (0..a.len()).all(|at| a[at] == b[at] || varies(at))
}

impl Machine {
    /// Handles a repeat of the advert that a backup last accepted. Returns false if a full
    /// [`Event::Packet`](super::Event::Packet) is needed.
    #[inline(always)]
    pub fn hear_again(&mut self, now: Instant, interface: &str, bytes: &[u8]) -> bool {
        for (i, running) in self.config.instances.iter().zip(&mut self.running) {
            let is_usual = running.usual.as_ref().is_some_and(|usual| are_alike(usual, bytes));
            if is_usual && i.interface.bytes().eq(interface.bytes()) {
                running.counts.received += 1;
                running.state = running.backup(i, now);
                return true;
            }
        }
        false
    }

    /// Caches an advert that instance `n` has just received, if a repeat of it would only reset the takeover timer.
    pub(super) fn note_usual(&mut self, n: usize, heard: &Heard, bytes: &[u8]) {
        let (i, running) = (&self.config.instances[n], &mut self.running[n]);
        let follows = heard.priority >= running.priority || (heard.priority > 0 && !i.preempt);
        let follows = follows && running.manual.standby().is_none_or(|master| heard.priority >= master);
        let is_alone = self.config.instances.iter().filter(|other| other.id == i.id).count() == 1;
        let is_usual = follows && is_alone && heard.sequence.is_none() && matches!(running.state, State::Backup { .. });
        running.usual = is_usual.then(|| bytes.to_vec());
    }

    /// Returns the earliest takeover deadline of any backup. It is the only deadline that affects client downtime.
    #[inline(always)]
    pub fn next_takeover(&self) -> Option<Instant> {
        let backups = self.running.iter().filter(|r| matches!(r.state, State::Backup { .. }));
        backups.map(Running::deadline).min()
    }

    /// Sends the unchanged adverts and renewals that are due. Any other work is left for the next event.
    #[inline(always)]
    pub fn repeat(&mut self, now: Instant, driver: &mut impl Again) {
        self.repeat_adverts(now, driver);
        // Renewals take longer, so no advert waits for more than a slice of them.
        let mut done = 0;
        for n in 0..self.running.len() {
            let is_due = matches!(self.running[n].state, State::Master { renew, .. } if now >= renew);
            let Some(routine) = self.running[n].routine.as_ref().filter(|_| is_due) else {
                continue;
            };
            let (addresses, mut is_complete) = (Rc::clone(&routine.addresses), true);
            for some in addresses.chunks(SLICE) {
                is_complete &= driver.renew(some);
                done += some.len();
                if done >= SLICE {
                    done = 0;
                    self.repeat_adverts(driver.now(), driver);
                }
            }
            if let (State::Master { renew, advert, .. }, true) = (&mut self.running[n].state, is_complete) {
                *renew = *advert;
            }
        }
    }

    #[inline(always)]
    fn repeat_adverts(&mut self, now: Instant, driver: &mut impl Again) {
        for (i, running) in self.config.instances.iter().zip(&mut self.running) {
            let (
                State::Master {
                    advert,
                    renew,
                    announce,
                    ..
                },
                Some(routine),
            ) = (&mut running.state, &running.routine)
            else {
                continue;
            };
            if now >= *advert {
                announce.note_advert(now, *advert, i);
                (*advert, *renew) = (now + i.interval, now);
                running.counts.sent += 1;
                for (to, packet) in &routine.packets {
                    driver.send(i.speaks_on(), *to, packet);
                }
            }
        }
    }
}
