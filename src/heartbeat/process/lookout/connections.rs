//! The established connections of held addresses, for the node that may take the addresses over.
//!
//! A connection counts once it has been seen twice, because short-lived ones are not worth reporting.

use super::interfaces::Interfaces;
use crate::groups::lookout::Ends;
use crate::groups::tickle::MOST;
use ha_base::sorted::Set;
use ha_base::time::{Duration, Instant};
use ha_base::wire::inet_diag::State;
use ha_sys::inet_diag::Connections;

const CHECK_EVERY: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct Watch {
    wanted: bool,
    at: Instant,
    seen: Set<Ends>,
    sent: Vec<Ends>,
    fails: bool,
}

impl Watch {
    pub fn set(&mut self, now: Instant, wanted: bool) {
        if wanted && !self.wanted {
            self.at = now;
        }
        self.wanted = wanted;
    }

    /// There is no deadline while there is nothing to watch.
    pub fn deadline(&self, interfaces: &Interfaces) -> Instant {
        let anything = interfaces.held().next().is_some() || !self.sent.is_empty();
        if self.wanted && anything {
            self.at
        } else {
            Instant::NEVER
        }
    }

    /// Returns the list if it has changed.
    pub fn tick(&mut self, now: Instant, interfaces: &Interfaces) -> Option<Vec<Ends>> {
        if now < self.deadline(interfaces) {
            return None;
        }
        self.at = now + CHECK_EVERY;
        let mut seen = Set::new();
        let held = interfaces.held().map(|(_, ip, _)| ip).collect();
        let found = Connections::open().and_then(|mut c| c.of(&held, State::Established, 4 * MOST));
        match found {
            Ok(found) => seen.extend(found.into_iter().map(|c| (c.local, c.remote))),
            Err(e) if !self.fails => {
                self.fails = true;
                log::warn!("lookout: cannot list TCP connections: {e}; tickle needs the kernel module tcp_diag");
            }
            Err(_) => {}
        }
        let mut lasting: Vec<Ends> = seen.iter().copied().filter(|ends| self.seen.contains(ends)).collect();
        lasting.truncate(MOST);
        self.seen = seen;
        if lasting == self.sent {
            return None;
        }
        self.sent.clone_from(&lasting);
        Some(lasting)
    }
}
