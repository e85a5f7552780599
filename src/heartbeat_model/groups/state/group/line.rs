//! A group as the sequencer and the lines that depend on it see it.

use super::{Group, State};
use crate::groups::execution::members::Members;
use crate::groups::execution::sequencer::{Line, Presence};
use ha_base::ids::ResourceName;
use ha_conf::ResourceSpec;
use ha_conf::haresources::Role;

impl Group {
    /// The part of the description that does not depend on the rest of the cluster.
    pub fn as_line(&self) -> Line<'_> {
        Line {
            key: self.key(),
            presence: match self.state {
                State::Stopped => Presence::Absent,
                State::Leftover => Presence::Leftover,
                State::Acquiring => Presence::Acquiring,
                State::Running | State::Restarting => Presence::Running,
                State::Releasing(_) => Presence::Releasing,
                State::Blocked(_) => Presence::Blocked,
            },
            members: &self.members,
            ordering: self.ordering,
            family: &self.spec.node,
            old_family: &self.position.family,
            is_expected: false,
            is_frozen: self.is_frozen(),
            may_stay: false,
            is_in_script: self.is_in_script(),
            may_check: self.awaited_grant().is_none(),
            may_start: self.awaited_grant().is_none(),
            is_changing: self.change_failure.is_none() && !self.is_paused,
            awaits_retry: false,
            waived: &self.place.waived,
            has_stray: false,
        }
    }

    pub fn members(&self) -> &Members {
        &self.members
    }

    /// Whether the group is blocked, or is paused and has been here already. A pause does not cut a move or a failover short.
    pub fn is_frozen(&self) -> bool {
        let has_just_arrived = self.is_acquiring() && self.place.arrival.claimed_at.is_some();
        self.is_blocked() || (self.is_paused && self.is_wanted_here() && !has_just_arrived)
    }

    pub fn may_have(&self, resource: &ResourceSpec) -> bool {
        self.members.maybe_up().any(|other| other == resource)
    }

    pub fn has_settled(&self, resource: &ResourceSpec) -> bool {
        let mut members = self.members.all().iter();
        members.any(|member| member.spec == *resource && member.seen_at().is_some() && member.is_settled())
    }

    pub fn note_room(&mut self, resource: &ResourceName, is_full: bool) {
        if let Some(at) = self.members.position(resource) {
            self.members.at(at).is_full = is_full;
        }
    }

    pub fn drbd_resources(&self) -> impl Iterator<Item = &str> {
        self.spec.resources.iter().filter_map(ResourceSpec::drbd_resource)
    }

    /// Whether the line has storage after its last service. That is meant for the later lines.
    pub fn ends_with_storage(&self) -> bool {
        let mut roles = self.spec.resources.iter().map(Role::of);
        roles.rfind(|role| role.has_dependencies()) == Some(Role::Storage)
    }
}
