//! The last step of a clean shutdown under the quorum protocol.

use super::record::{Guard, Waiver};
use super::{Quorum, QuorumAction};
use ha_base::time::{Duration, Instant};

/// How long a node that is shutting down waits for its disk, and then for its peers.
const LEAVE_WITHIN: Duration = Duration::from_secs(1);
/// How long it votes for a peer that is stopping its resources. The init system waits longer than this.
const LONGEST_STAY: Duration = Duration::from_secs(15 * 60);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Leaving {
    No,
    /// Unmanaged resources are still running, and the peers have yet to hear that.
    Abandoning {
        until: Instant,
    },
    Marking {
        until: Instant,
    },
    Goodbye {
        until: Instant,
    },
    /// Still voting, for the nodes that are taking over or stopping their resources.
    Lingering {
        since: Instant,
        until: Instant,
    },
    Left {
        /// The last heartbeats repeat the goodbye.
        after_goodbye: bool,
    },
}

impl Leaving {
    pub fn says_goodbye(self) -> bool {
        matches!(self, Self::Goodbye { .. } | Self::Left { after_goodbye: true })
    }

    pub fn is_final(self) -> bool {
        matches!(self, Self::Lingering { .. } | Self::Left { .. })
    }

    pub fn finish(&mut self) {
        let after_goodbye = self.says_goodbye();
        *self = Self::Left { after_goodbye };
    }

    pub fn ends_at(&self) -> Instant {
        match *self {
            Self::Abandoning { until }
            | Self::Marking { until }
            | Self::Goodbye { until }
            | Self::Lingering { until, .. } => until,
            Self::No | Self::Left { .. } => Instant::NEVER,
        }
    }
}

impl Quorum {
    /// Asks the peers that are shutting down too to keep voting until this node has stopped its resources.
    pub fn begin_shutdown(&mut self) {
        self.is_shutting_down = true;
        self.must_send = true;
    }

    /// Begins the last step of a clean shutdown.
    pub fn leave(&mut self, now: Instant) {
        if self.leaving != Leaving::No {
            return;
        }
        let until = now + LEAVE_WITHIN;
        // A peer whose vote has not arrived yet may already have given up its waiver.
        let is_alone = self.record.waiver != Waiver::None || !self.hears_any_peer(now);
        self.leaving = if self.holdings.is_unmanaged && self.record.guard == Guard::Protected {
            Leaving::Abandoning { until }
        } else if self.holds() || is_alone {
            Leaving::Left { after_goodbye: false }
        } else if self.has_witness() {
            self.out.push(QuorumAction::Mark(true));
            Leaving::Marking { until }
        } else {
            Leaving::Lingering { since: now, until }
        };
    }

    /// The leave marker is on disk.
    pub fn marked(&mut self, now: Instant) {
        if let Leaving::Marking { .. } = self.leaving {
            let until = now + LEAVE_WITHIN;
            self.leaving = Leaving::Goodbye { until };
            self.must_send = true;
        }
    }

    pub fn has_left(&self) -> bool {
        matches!(self.leaving, Leaving::Left { .. })
    }

    pub(super) fn continue_leaving(&mut self, now: Instant) {
        if let Leaving::Lingering { since, .. } = self.leaving {
            let until = since + self.time_to_linger(now);
            self.leaving = Leaving::Lingering { since, until };
        } else if matches!(self.leaving, Leaving::Abandoning { .. }) && self.record.guard != Guard::Protected {
            self.leaving.finish();
        }
    }

    fn time_to_linger(&self, now: Instant) -> Duration {
        let staying = self.peers.iter().filter(|peer| peer.is_heard(now) && peer.flags.asks);
        let mut owners = staying
            .clone()
            .filter(|peer| peer.flags.holds && peer.flags.would_self_fence)
            .peekable();
        if staying.count() > self.votes_needed() || owners.peek().is_none() {
            LEAVE_WITHIN
        } else if owners.any(|peer| peer.flags.is_shutting_down) {
            LONGEST_STAY
        } else {
            // The machines of a site are not all told to shut down at the same moment.
            self.settings().lease.max(LEAVE_WITHIN)
        }
    }
}
