//! Whether this node is in contact with its cluster. A node that is cut off cannot know what its peers have taken over.
//!
//! Whatever the cause, the rest of the code sees one state, [`CutOff`]. After the cause has ended, the node still counts
//! as cut off until its peers have had time to report. [`crate::groups::protection::cut_off`] has the consequences for the groups.

use crate::groups::execution::clock::Clock;
use ha_base::link_health::LISTEN_FOR;
use ha_base::time::{Duration, Instant};
use std::fmt;

/// A shorter isolation may be only a ping node that drops or limits its replies.
const INTERMITTENT: Duration = Duration::from_secs(10);
/// After the link returns, a live peer answers our probes within this time.
const ANSWERS_WITHIN: Duration = Duration::from_secs(1);

/// The ways to be cut off. The first that applies is the state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CutOff {
    /// No heartbeat was sent for a deadtime, and the sockets have not been drained since.
    Stalled,
    /// No peer is alive, and no service interface works.
    Unplugged,
    /// One of those two has ended, and the peers have been asked for their groups.
    Resuming,
    /// No peer and no ping node responds.
    NoPing,
    /// No service interface and no heartbeat interface works.
    NoCarrier,
    /// One of those two has ended.
    Listening,
}

impl fmt::Display for CutOff {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Stalled | Self::Resuming => "this node was stalled or unplugged, and is waiting for its peers",
            Self::Unplugged => "no peer is reachable, and the service interfaces are down or have no carrier",
            Self::NoPing => "this node is isolated: it can reach neither a peer nor a ping node (isolated_takeover)",
            Self::NoCarrier => "all service and heartbeat interfaces of this node are down or have no carrier",
            Self::Listening => "this node was isolated, and is waiting for its peers",
        })
    }
}

/// The evidence that this node is isolated.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Isolation {
    pub no_ping: bool,
    pub no_carrier: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Contact {
    /// Why the addresses are withdrawn, and when they are restored even if a peer has not reported.
    withdrawal: Option<(CutOff, Instant)>,
    isolation: Isolation,
    /// When the isolation last began or ended.
    changed_at: Instant,
    /// How long this node still had to listen at that time. Short interruptions do not restart the wait, or a ping node
    /// that answers only now and then would postpone a takeover indefinitely.
    left: Duration,
}

impl Contact {
    /// `None` while this node is in contact.
    pub fn state(&self, clock: &Clock) -> Option<CutOff> {
        let listening = || (!clock.has_passed(self.changed_at + self.left)).then_some(CutOff::Listening);
        self.withdrawal().or(self.isolation()).or_else(listening)
    }

    /// The state, if it is one in which the addresses are removed.
    pub fn withdrawal(&self) -> Option<CutOff> {
        self.withdrawal.map(|(cause, _)| cause)
    }

    pub fn isolation(&self) -> Option<CutOff> {
        let Isolation { no_ping, no_carrier } = self.isolation;
        (no_ping.then_some(CutOff::NoPing)).or(no_carrier.then_some(CutOff::NoCarrier))
    }

    /// Returns true if the evidence has changed.
    pub fn set_isolation(&mut self, now: Instant, evidence: Isolation) -> bool {
        let was_isolated = self.isolation().is_some();
        let before = std::mem::replace(&mut self.isolation, evidence);
        if was_isolated != self.isolation().is_some() {
            let lasted = now - std::mem::replace(&mut self.changed_at, now);
            self.left = match was_isolated {
                // A wait that ended just before the interruption may not have left time to start anything.
                false if lasted < LISTEN_FOR * 2 => self.left.saturating_sub(lasted),
                true if lasted < INTERMITTENT => self.left,
                false | true => LISTEN_FOR,
            };
        }
        if before.no_carrier {
            self.left = LISTEN_FOR;
        }
        before != evidence
    }

    /// The peer may only be cut off from this node, so the wait after the current isolation is a full one.
    pub fn peer_died(&mut self) {
        if self.isolation().is_some() {
            self.left = LISTEN_FOR;
        }
    }

    pub fn stalled(&mut self, now: Instant, deadtime: Duration) {
        self.withdrawal = Some((CutOff::Stalled, now + deadtime));
    }

    /// The sockets have been drained after a stall.
    pub fn caught_up(&mut self) {
        if let Some((cause @ CutOff::Stalled, _)) = &mut self.withdrawal {
            *cause = CutOff::Resuming;
        }
    }

    pub fn unplugged(&mut self) {
        self.withdrawal = Some((CutOff::Unplugged, Instant::NEVER));
    }

    pub fn plugged_in(&mut self, now: Instant, deadtime: Duration) {
        self.withdrawal = Some((CutOff::Resuming, now + deadtime.min(ANSWERS_WITHIN)));
    }

    /// Whether the addresses must stay withdrawn. `all_reported` is true if every peer has reported its groups again.
    pub fn must_wait(&self, clock: &Clock, all_reported: bool) -> bool {
        let is_over = |(cause, until)| (all_reported && cause != CutOff::Stalled) || clock.has_passed(until);
        !self.withdrawal.is_none_or(is_over)
    }

    /// Returns false if the addresses were not withdrawn.
    pub fn resume(&mut self) -> bool {
        self.withdrawal.take().is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::CutOff::*;
    use super::*;
    use ha_base::time::{Now, Wall};

    const DEADTIME: Duration = Duration::from_secs(5);

    /// Applies `MILLISECONDS:EVENT` words. Returns the state after the last, and when the node is in contact again.
    fn after(events: &str) -> (Option<CutOff>, Option<u128>) {
        let mut contact = Contact::default();
        let zero = Instant::from_millis(60_000);
        let mut mono = zero;
        let mut all_reported = false;
        for (ms, event) in events.split(' ').filter_map(|word| word.split_once(':')) {
            mono = zero + Duration::from_millis(ms.parse().unwrap());
            match event {
                "stall" => contact.stalled(mono, DEADTIME),
                "drained" => contact.caught_up(),
                "unplug" => contact.unplugged(),
                "plug" => contact.plugged_in(mono, DEADTIME),
                "reports" => all_reported = true,
                "death" => contact.peer_died(),
                "ping" | "carrier" | "ok" => {
                    let (no_ping, no_carrier) = (event == "ping", event == "carrier");
                    contact.set_isolation(mono, Isolation { no_ping, no_carrier });
                }
                other => panic!("{other}"),
            }
        }
        let mut states = Vec::new();
        while mono != Instant::NEVER {
            let clock = Clock::new(Now { mono, wall: Wall(0) });
            if !contact.must_wait(&clock, all_reported) {
                contact.resume();
            }
            states.push(contact.state(&clock));
            if states.last() == Some(&None) {
                return (states[0], Some((mono - zero).as_millis()));
            }
            mono = clock.next_deadline();
        }
        (states[0], None)
    }

    #[test]
    fn a_node_is_cut_off_until_its_peers_have_had_time_to_report() {
        #[rustfmt::skip]
        let table = [
            // events                                        state            in contact at
            ("",                                             None,            Some(0)),
            ("0:stall",                                      Some(Stalled),   Some(5000)),
            ("0:stall 1:reports",                            Some(Stalled),   Some(5000)),
            ("0:stall 1:drained",                            Some(Resuming),  Some(5000)),
            ("0:stall 1:drained 2:reports",                  None,            Some(2)),
            ("0:ping 1:stall",                               Some(Stalled),   None),
            ("0:unplug 0:carrier",                           Some(Unplugged), None),
            ("0:unplug 100:plug",                            Some(Resuming),  Some(1100)),
            ("0:unplug 0:carrier 100:plug 100:ok",           Some(Resuming),  Some(2100)),
            ("0:ping",                                       Some(NoPing),    None),
            ("0:carrier",                                    Some(NoCarrier), None),
            ("0:ping 100:ok",                                Some(Listening), Some(2100)),
            // An interruption only suspends the wait, unless it is long, is a loss of carrier, or a peer dies in it.
            ("0:ping 100:ok 600:ping 1000:ok",               Some(Listening), Some(2500)),
            ("0:ping 100:ok 600:ping 10600:ok",              Some(Listening), Some(12600)),
            ("0:ping 100:ok 600:carrier 1000:ok",            Some(Listening), Some(3000)),
            ("0:ping 100:ok 600:ping 700:death 1000:ok",     Some(Listening), Some(3000)),
            ("0:ping 100:ok 2100:ping 3000:ok",              None,            Some(3000)),
            ("0:ping 100:ok 4100:ping 5000:ok",              Some(Listening), Some(7000)),
        ];
        for (events, state, in_contact_at) in table {
            assert_eq!(after(events), (state, in_contact_at), "{events}");
        }
    }
}
