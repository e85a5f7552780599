//! Counters of group events on this node.

#[derive(Debug, Default)]
pub(crate) struct Counts {
    pub(crate) acquisitions: u64,
    pub(crate) takeovers: u64,
    pub(crate) releases: u64,
    pub(crate) failures: u64,
    pub(crate) restarts: u64,
    pub(crate) addresses_lost: u64,
    pub(crate) addresses_restored: u64,
    pub(crate) foreign_announcements: u64,
    /// Groups that were taken over although another host answered.
    pub(crate) answered_takeovers: u64,
}
