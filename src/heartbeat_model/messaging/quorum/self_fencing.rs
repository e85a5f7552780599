//! A node that must stop its resources: when it begins, when it is reset, and what cancels the reset.

use super::record::{Guard, Waiver};
use super::{Leaving, Quorum, QuorumAction};
use ha_base::problem::{EVENT, IN_STATE};
use ha_base::time::{Duration, Instant};

#[derive(Debug)]
pub(super) struct SelfFencing {
    pub reason: String,
    /// When the resource manager is told to stop everything.
    pub stop_at: Instant,
    /// When the machine is reset, unless that has already been ordered.
    pub reset_at: Instant,
    /// The only cause is a lack of votes.
    can_be_cancelled: bool,
}

impl Quorum {
    /// Detects an expired lease. Call this before any packet is handled, so that a late vote cannot hide the expiry.
    pub(in crate::messaging) fn check_clock(&mut self, now: Instant) {
        if self.record.guard != Guard::Protected || self.record.has_lease(now) {
            return;
        }
        let mut state = self.final_self_fencing("its quorum lease has expired");
        // The short delay for addresses does not allow for a node that changes its mind.
        state.can_be_cancelled = !self.record.is_for_addresses;
        if state.can_be_cancelled {
            // A node that was paused has not been able to ask for votes yet.
            let unasked = now - self.sent_at;
            if unasked > self.settings().lease / 2 {
                state.stop_at = now + ((state.reset_at - now) / 4).min(Duration::from_secs(1));
            }
        }
        self.self_fence(state);
    }

    /// Makes a node with resources self-fence despite its lease.
    pub fn condemn(&mut self, now: Instant, reason: &str) {
        if self.record.guard == Guard::Protected {
            self.self_fence_for(now, reason);
        } else if let Some(state) = &mut self.self_fencing {
            state.can_be_cancelled = false;
        }
    }

    pub(super) fn self_fence_for(&mut self, now: Instant, fault: &str) {
        self.record.until = now;
        self.self_fence(self.final_self_fencing(fault));
    }

    pub(super) fn final_self_fencing(&self, reason: &str) -> SelfFencing {
        let reset_at = if self.record.is_for_addresses {
            Instant::NEVER
        } else {
            self.record.until + self.settings().stop_within
        };
        SelfFencing {
            reason: reason.to_owned(),
            stop_at: Instant::default(),
            reset_at,
            can_be_cancelled: false,
        }
    }

    fn self_fence(&mut self, state: SelfFencing) {
        let reason = &state.reason;
        if self.record.is_for_addresses {
            log::error!(target: IN_STATE, "CRIT: this node is self-fencing because {reason}; releasing its addresses");
        } else {
            let seconds = self.settings().stop_within.as_secs();
            log::error!(
                target: IN_STATE,
                "CRIT: this node is self-fencing because {reason}; it will be reset unless all resources stop within {seconds} s"
            );
            self.out.push(QuorumAction::Explain(Some(reason.clone())));
        }
        self.record.guard = Guard::SelfFencing;
        self.self_fencing = Some(state);
    }

    fn can_be_cancelled(&self) -> bool {
        let is_lapse = self.self_fencing.as_ref().is_some_and(|state| state.can_be_cancelled);
        is_lapse && self.holdings.fault.is_none() && self.leaving == Leaving::No
    }

    /// A vote that cannot cancel the reset would only delay the takeover, so it is not asked for.
    pub(super) fn seeks_cancellation(&self, now: Instant) -> bool {
        self.can_be_cancelled()
            && self
                .peers
                .iter()
                .all(|peer| peer.is_heard(now) || peer.is_confirmed || peer.has_expired(now))
    }

    /// A majority is not enough, because a node outside it may already hold the statements that it needs for a takeover.
    fn has_every_vote(&self, now: Instant) -> bool {
        let has_majority = self.record.waiver != Waiver::None || now < self.majority_until(now);
        has_majority
            && self
                .peers
                .iter()
                .all(|peer| peer.vote(now).is_some() || self.is_fenced(now, peer))
    }

    pub(super) fn continue_self_fencing(&mut self, now: Instant) {
        let Some(state) = &mut self.self_fencing else { return };
        if !self.holdings.runs {
            log::warn!(target: EVENT, "self-fencing is complete: all resources have stopped");
            self.end_self_fencing(now, Guard::Idle);
        } else if now >= state.reset_at {
            state.reset_at = Instant::NEVER;
            state.can_be_cancelled = false;
            self.out.push(QuorumAction::Reset);
        } else if self.can_be_cancelled() && self.has_every_vote(now) {
            log::warn!(target: EVENT, "self-fencing is cancelled: no other node can have taken over");
            self.end_self_fencing(now, Guard::Protected);
            // The heartbeat feeds the watchdog.
            self.must_send = true;
        }
    }

    fn end_self_fencing(&mut self, now: Instant, guard: Guard) {
        self.self_fencing = None;
        self.record.guard = guard;
        self.extend_lease(now);
        self.out.push(QuorumAction::Explain(None));
    }
}
