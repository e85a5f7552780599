//! Stop before start, across the cluster. A resource with other arguments may be the same disk or database, so nothing that an
//! edit adds is started or probed while a live node still runs anything that the edit has dropped.

use crate::groups::state::group::Group;
use crate::groups::state::layout::{Members, ResourceId};
use crate::groups::state::obstacle::Obstacle;
use ha_base::ids::ResourceName;
use ha_base::sorted::Set;

#[derive(Debug, Default)]
pub(crate) struct Additions {
    /// The resources that every file has had since the nodes last agreed.
    unchanged: Set<ResourceId>,
    /// This daemon has seen the nodes agree. Until then, it cannot know what preceded its file.
    has_seen_agreement: bool,
    /// The groups that have a dropped resource, and what they mean for an addition. Lasting obstacles come first.
    dropped: Vec<(ResourceName, Obstacle)>,
}

impl Additions {
    /// A node has loaded a file with these resources.
    pub fn note_file(&mut self, listed: &Members) {
        self.unchanged.retain(|id| listed.has(*id));
    }

    pub fn begin(&mut self, listed: &Members) {
        self.unchanged = listed.ids().collect();
    }

    /// All nodes have this file, and run nothing else.
    pub fn note_agreement(&mut self, listed: &Members) {
        self.begin(listed);
        self.has_seen_agreement = true;
        self.dropped.clear();
    }

    pub fn set_dropped(&mut self, dropped: Vec<(ResourceName, Obstacle)>) {
        self.dropped = dropped;
    }

    pub fn is_added(&self, id: ResourceId) -> bool {
        !self.unchanged.contains(&id)
    }

    /// Whether an addition has to wait until another node has reloaded.
    pub fn await_other_node(&self, listed: &Members) -> bool {
        matches!(self.dropped.first(), Some((_, Obstacle::FileConflict(_)))) && listed.ids().any(|id| self.is_added(id))
    }

    /// What keeps a resource from being started in `group`. A group never overlaps with its own earlier version.
    pub fn obstacle(&self, group: &Group, id: ResourceId) -> Option<&Obstacle> {
        let (_, obstacle) = self.dropped.iter().find(|(key, _)| key != group.key())?;
        let is_unproven = !self.has_seen_agreement && (group.place.server.is_none() || !group.is_stopped());
        let is_being_stopped = || {
            self.dropped
                .iter()
                .any(|(_, obstacle)| *obstacle == Obstacle::Reloading)
        };
        if self.is_added(id) {
            Some(obstacle)
        } else if is_unproven && is_being_stopped() {
            Some(&Obstacle::Reloading)
        } else {
            None
        }
    }
}
