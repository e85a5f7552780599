//! The time limits. They count only *idle time*: the milliseconds in which no agent or fence device is at work.

use crate::network::{DEADTIME, KEEPALIVE};
use crate::site::{MONITOR_SECONDS, Site};

/// For a plan and its messages, including retransmissions.
pub const REACTION: u64 = 4 * KEEPALIVE;

/// Something to which the cluster may have to react.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Disturbance {
    /// A command, or a change of the configuration.
    Operator,
    /// A resource, an agent or lrmd has failed.
    Resource,
    DeviceFailure,
    /// A node, its crmd, a link or a voter has come or gone.
    Membership,
}

impl Disturbance {
    /// The idle time within which the reaction must be complete.
    pub fn limit(self, site: &Site) -> u64 {
        if self == Self::Membership {
            self.reaction_time() + fencing_delay(site)
        } else {
            self.reaction_time()
        }
    }

    /// The same, if nothing has to wait for a fencing.
    pub fn reaction_time(self) -> u64 {
        let timers = match self {
            Self::Operator => 0,
            Self::Resource => MONITOR_SECONDS * 1000,
            // The longest pause before the DC repeats a plan.
            Self::DeviceFailure => 16_000,
            // One deadtime to detect the loss, one to form a partition, and one for the other side to stop.
            Self::Membership => 3 * (DEADTIME + KEEPALIVE),
        };
        timers + REACTION
    }
}

fn fencing_delay(site: &Site) -> u64 {
    let mut delay = 0;

    if site.has("priority-fencing-delay", "5s") {
        delay += 5000;
    }
    if let Some(stop_within) = site.stop_within {
        // D in hb_quorum(7), without its margin.
        delay += DEADTIME + stop_within * 1000 + DEADTIME + 1000;
    }
    delay
}
