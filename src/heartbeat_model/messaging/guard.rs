//! Detects a flood on a medium, and decides what the kernel's filter passes until it ends.
//!
//! Normally everything passes, so that the log can name the source of invalid packets, and the nodes' addresses are
//! learned from valid packets. Junk that has a node's address and resembles a packet still passes the filter and is
//! verified. That costs a few microseconds per packet and loses nothing.

use super::PacketVerdict;
use ha_base::time::{Duration, Instant};
use std::net::IpAddr;

/// The interval over which packets are counted.
const WINDOW: Duration = Duration::from_millis(100);
/// More bad packets than this per window are a flood. That is 1000 per second, more than any misconfiguration produces.
const FLOOD: u32 = 100;
/// Initially, one in `SHARE` unknown packets passes. The share shrinks while a window has more than `MANY` of them.
const SHARE: u32 = 8;
const MANY: u32 = 800;
const LEAST_SHARE: u32 = 4096;
/// A flood ends when no window has had more than `CALM` bad packets for this long.
const OVER: Duration = Duration::from_secs(10);
const CALM: u32 = 10;
/// Exceeds the number of addresses in any real cluster. If the table is full, source addresses are not filtered.
const MAX_SOURCES: usize = 32;
/// An address that has been silent for this long can be evicted.
const FORGOTTEN: Duration = Duration::from_secs(3600);

/// The filter setting for a medium.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum FilterOrder {
    /// Pass packets from `sources` that begin like ours, and one in `share` of the rest.
    Shut {
        sources: Option<Vec<IpAddr>>,
        share: u32,
    },
    Open,
}

#[derive(Debug)]
pub struct Guard {
    /// The addresses of the nodes, including this one, with the time of each one's last packet.
    known: Vec<(IpAddr, Instant)>,
    /// By this time, every live node has sent a packet.
    learned_at: Instant,
    window: Instant,
    bad: u32,
    /// The bad packets that came from unknown addresses or did not resemble ours.
    strange: u32,
    shut: bool,
    share: u32,
    /// The last window with many bad packets.
    busy: Instant,
    changed: bool,
    /// Whether the last filter setting listed the addresses.
    named: bool,
}

impl Guard {
    /// `seed` is an address from the configuration. `learning` is the longest time for which a live node stays silent.
    pub fn new(now: Instant, seed: Option<IpAddr>, learning: Duration) -> Self {
        Self {
            known: seed.map(|s| (s, now)).into_iter().collect(),
            learned_at: now + learning,
            window: now,
            bad: 0,
            strange: 0,
            shut: false,
            share: SHARE,
            busy: now,
            changed: false,
            named: false,
        }
    }

    /// Records the verdict on one packet.
    pub fn note(&mut self, now: Instant, from: IpAddr, verdict: PacketVerdict) {
        let known = self.known.iter_mut().find(|(a, _)| *a == from);
        match (verdict, known) {
            (PacketVerdict::Good, Some((_, heard))) => *heard = now,
            (PacketVerdict::Good, None) => {
                if self.known.len() >= MAX_SOURCES {
                    self.known.retain(|(_, heard)| now - *heard < FORGOTTEN);
                }
                if self.known.len() < MAX_SOURCES {
                    self.known.push((from, now));
                    self.changed = true;
                }
            }
            (PacketVerdict::Plain, _) => {}
            (PacketVerdict::Bad, known) => {
                self.strange += u32::from(known.is_none());
                self.bad += 1;
            }
        }
    }

    /// Returns a new filter setting if one is due. Call it after a batch of packets, and at the deadline.
    pub fn order(&mut self, now: Instant) -> Option<FilterOrder> {
        let first = self.bad > FLOOD && !self.shut;
        if now - self.window < WINDOW && !first && !(self.shut && self.changed) {
            return None;
        }
        let was = (self.shut, self.share, self.named);
        if first {
            self.shut = true;
            self.share = SHARE;
        }
        if self.bad > CALM {
            self.busy = now;
        }
        if self.strange > MANY && self.shut && !first {
            self.share = (self.share * 2).min(LEAST_SHARE);
        }
        if now - self.window >= WINDOW || first {
            (self.window, self.bad, self.strange) = (now, 0, 0);
        }
        if self.shut && now - self.busy >= OVER {
            self.shut = false;
            self.changed = false;
            return Some(FilterOrder::Open);
        }
        let sources = self.sources(now);
        self.named = sources.is_some();
        let changed = std::mem::take(&mut self.changed);
        let new = changed || was != (self.shut, self.share, self.named);
        (self.shut && new).then_some(FilterOrder::Shut {
            sources,
            share: self.share,
        })
    }

    pub fn is_shut(&self) -> bool {
        self.shut
    }

    /// When to call [`Self::order`] even if no packets arrive.
    pub fn deadline(&self) -> Instant {
        if self.shut {
            self.window + OVER / 10
        } else {
            Instant::NEVER
        }
    }

    /// The known addresses, or `None` while the list may be incomplete.
    fn sources(&self, now: Instant) -> Option<Vec<IpAddr>> {
        let sure = now >= self.learned_at && self.known.len() < MAX_SOURCES;
        sure.then(|| self.known.iter().map(|(a, _)| *a).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: u64) -> Instant {
        Instant::from_millis(ms)
    }

    fn ip(last: u8) -> IpAddr {
        [10, 0, 0, last].into()
    }

    fn guard() -> Guard {
        Guard::new(at(0), Some(ip(1)), Duration::from_secs(1))
    }

    fn junk(guard: &mut Guard, ms: u64, from: u8, count: u32) -> Option<FilterOrder> {
        for _ in 0..count {
            guard.note(at(ms), ip(from), PacketVerdict::Bad);
        }
        guard.order(at(ms))
    }

    fn shut(sources: &[u8], share: u32) -> Option<FilterOrder> {
        Some(FilterOrder::Shut {
            sources: Some(sources.iter().map(|s| ip(*s)).collect()),
            share,
        })
    }

    #[test]
    fn a_flood_is_shut_out_at_the_bound_and_let_in_when_it_is_over() {
        let mut g = guard();
        g.note(at(5), ip(2), PacketVerdict::Good);
        assert_eq!(junk(&mut g, 2000, 9, FLOOD), None);
        assert_eq!(junk(&mut g, 2050, 9, 1), None, "a new window began");
        assert_eq!(junk(&mut g, 2060, 9, FLOOD), shut(&[1, 2], SHARE));
        assert_eq!(junk(&mut g, 2070, 9, FLOOD), None, "it is shut already");
        // A node that comes up is admitted immediately.
        g.note(at(2080), ip(3), PacketVerdict::Good);
        assert_eq!(g.order(at(2080)), shut(&[1, 2, 3], SHARE));
        assert_eq!(junk(&mut g, 5000, 9, CALM + 1), None);
        assert_eq!(junk(&mut g, 14_900, 9, CALM), None);
        assert_eq!(g.order(at(14_999)), None);
        assert_eq!(g.order(at(15_001)), Some(FilterOrder::Open));
        assert_eq!((g.order(at(16_000)), g.deadline()), (None, Instant::NEVER));
    }

    #[test]
    fn addresses_are_not_filtered_until_every_live_node_has_been_heard() {
        let mut g = guard();
        let order = junk(&mut g, 100, 9, 2 * FLOOD);
        assert_eq!(
            order,
            Some(FilterOrder::Shut {
                sources: None,
                share: SHARE
            })
        );
        g.note(at(500), ip(2), PacketVerdict::Good);
        assert!(matches!(
            g.order(at(500)),
            Some(FilterOrder::Shut { sources: None, .. })
        ));
        assert_eq!(junk(&mut g, 1000, 9, 2 * FLOOD), shut(&[1, 2], SHARE));
    }

    #[test]
    fn the_share_for_unknown_sources_shrinks_while_there_are_many() {
        let mut g = guard();
        assert_eq!(junk(&mut g, 2000, 9, 5000), shut(&[1], SHARE));
        assert_eq!(junk(&mut g, 2100, 9, MANY), None);
        assert_eq!(junk(&mut g, 2200, 9, MANY + 1), shut(&[1], 2 * SHARE));
        for round in 0..20 {
            junk(&mut g, 2300 + round * 100, 9, MANY + 1);
        }
        assert_eq!(g.share, LEAST_SHARE);
        // Junk from a node's address does not reduce the share.
        let mut g = guard();
        assert_eq!(junk(&mut g, 2000, 1, 5000), shut(&[1], SHARE));
        assert_eq!(junk(&mut g, 2100, 1, 5000), None);
    }

    #[test]
    fn a_possible_replay_adds_no_address_and_the_address_list_is_bounded() {
        let mut g = guard();
        g.note(at(1), ip(7), PacketVerdict::Plain);
        assert_eq!(junk(&mut g, 2000, 9, 1000), shut(&[1], SHARE));
        for last in 0..=255 {
            g.note(at(2001), ip(last), PacketVerdict::Good);
        }
        assert_eq!(g.known.len(), MAX_SOURCES);
        assert_eq!(
            g.order(at(2002)),
            Some(FilterOrder::Shut {
                sources: None,
                share: SHARE
            })
        );
        // Hours later, the old addresses are evicted.
        let later = 2001 + FORGOTTEN.as_millis() as u64;
        g.note(at(later), ip(200), PacketVerdict::Good);
        assert_eq!(g.known, [(ip(200), at(later))]);
    }
}
