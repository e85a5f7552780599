//! Heartbeat synchronisation: a node that holds address leases sends its heartbeat when it receives a peer's. One
//! wake-up then serves both, and wake-ups account for most of a heartbeat's cost.
//!
//! Under the quorum protocol, an owner that followed would wait a whole keepalive for each vote, so its peers follow it.

use super::layer::Messaging;
use super::membership::Phase;
use ha_base::time::{Duration, Instant, Now};

/// How long beyond keepalive this node waits for the heartbeat that it follows.
const GRACE: Duration = Duration::from_millis(2);
/// With a shorter keepalive, that wait would be significant. With a longer one, the wake-ups are not.
const KEEPALIVES: std::ops::Range<Duration> = Duration::from_millis(40)..Duration::from_secs(1);
/// Synchronising requires an extra heartbeat, which is sent at most once in this many keepalive intervals.
const OUT_OF_TURN: u32 = 50;

#[derive(Debug, Default)]
pub(super) struct Step {
    follows: bool,
    out_of_turn_from: Instant,
}

impl Messaging {
    /// Only an active node follows. A follower's heartbeat timer does not fire, and the progress to `active` depends on
    /// that timer.
    pub fn follow_heartbeats(&mut self, follows: bool) {
        self.step.follows = follows && self.phase == Phase::Active;
    }

    /// Handles a heartbeat from node `i`.
    pub(super) fn keep_step(&mut self, now: Now, i: usize) {
        let keepalive = self.cf.keepalive;
        let follows = match self.quorum() {
            Some(quorum) => self.phase == Phase::Active && quorum.follows(&self.nodes[i].name),
            None => self.step.follows,
        };
        if !follows || !KEEPALIVES.contains(&keepalive) || self.nodes[i].ours != Some(true) {
            return;
        }
        let is_due = now.mono + keepalive / 8 >= self.next_heartbeat;
        if !is_due && now.mono < self.step.out_of_turn_from {
            return;
        }
        self.step.out_of_turn_from = now.mono + keepalive * OUT_OF_TURN;
        self.heartbeat(now);
        self.next_heartbeat = now.mono + keepalive + GRACE;
    }
}
