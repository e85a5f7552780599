//! Counters of group events on this node.

#[derive(Debug, Default)]
pub(super) struct Counts {
    pub(super) acquisitions: u64,
    pub(super) takeovers: u64,
    pub(super) releases: u64,
    pub(super) failures: u64,
    pub(super) restarts: u64,
    pub(super) addresses_lost: u64,
    pub(super) addresses_restored: u64,
    pub(super) foreign_announcements: u64,
    /// Groups that were taken over although another host answered.
    pub(super) answered_takeovers: u64,
}
