//! Changing the settings of a running node. Its peers may be counting on it to self-fence, so it obeys the old settings
//! until each of them has heard of the change.

use super::{Inherited, Quorum, Settings};
use ha_base::ids::NodeName;
use ha_base::time::Instant;

impl Quorum {
    /// Announces a change to `settings`, or cancels the announcement if they are the current ones. Returns true if
    /// they can be applied now.
    pub(in crate::messaging) fn announce(&mut self, now: Instant, settings: Option<&Settings>) -> bool {
        if settings == Some(&self.settings) {
            self.changing_since = None;
            return true;
        }
        if self.changing_since.is_none() {
            (self.changing_since, self.must_send) = (Some(now), true);
            self.peers.iter_mut().for_each(|peer| peer.knows_of_change = false);
        }
        self.may_change()
    }

    /// Whether an announced change can be applied.
    pub(in crate::messaging) fn may_change(&self) -> bool {
        self.changing_since.is_some() && (!self.is_enforced() || self.peers.iter().all(|peer| peer.knows_of_change))
    }

    /// Starts afresh if the settings have changed. No promise is shortened.
    pub(in crate::messaging) fn reconfigured(self, now: Instant, settings: Settings, me: &NodeName, life: u64) -> Self {
        if settings == self.settings {
            return self;
        }
        let inherited = Inherited {
            record: self.record,
            is_marked: self.is_marked,
            last_reset: self.last_reset,
        };
        let mut new = Self::new(now, settings, me, life, inherited);
        for peer in &mut new.peers {
            let old = self.peers.iter().find(|old| old.name == peer.name);
            peer.promise(old.map_or(now, |old| old.promised_until));
        }
        (new.holdings, new.leaving) = (self.holdings, self.leaving);
        new.switched_on()
    }

    /// After a reload, the new settings are not enforced until all peers have been heard with them.
    pub(in crate::messaging) fn switched_on(mut self) -> Self {
        self.peers.iter_mut().for_each(|peer| peer.is_different = true);
        self.must_send = true;
        self
    }
}
