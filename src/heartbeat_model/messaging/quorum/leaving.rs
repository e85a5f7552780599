//! The last step of a clean shutdown under the quorum protocol.

use ha_base::time::Instant;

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
    /// Still voting, for the nodes that are taking over.
    Lingering {
        until: Instant,
    },
    Left {
        /// A last heartbeat without the goodbye would make an older peer drop its waiver.
        after_goodbye: bool,
    },
}

impl Leaving {
    pub fn says_goodbye(self) -> bool {
        matches!(self, Self::Goodbye { .. } | Self::Left { after_goodbye: true })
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
            | Self::Lingering { until } => until,
            Self::No | Self::Left { .. } => Instant::NEVER,
        }
    }
}
