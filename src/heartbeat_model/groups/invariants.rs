//! What must hold for the state of the groups after every event. The simulator checks it, so that a violation points at the
//! step that caused it rather than at its later effects.

use super::execution::member::Script;
use super::manager::Groups;
use super::state::families;
use super::state::group::Group;
use ha_base::ids::NodeName;
use ha_conf::ResourceSpec;

impl Groups {
    /// Describes the first invariant that does not hold.
    pub fn broken_invariant(&self) -> Option<String> {
        let mut groups = self.cluster.groups.iter();
        let of_group = groups.find_map(|group| self.start_without_storage(group).or_else(|| unclaimed_resource(group)));
        of_group.or_else(|| self.family_with_two_takers())
    }

    /// *One family, one taker*: the lines of a family are reserved for one node, unless a command has named them.
    fn family_with_two_takers(&self) -> Option<String> {
        for family in self.cluster.families.iter().filter(|family| family.len() > 1) {
            let mut first: Option<(&Group, &NodeName)> = None;
            for line in families::members(&self.cluster, family) {
                if self.moves.separates(line.key()) {
                    continue;
                }
                let Some((taker, _)) = &line.place.departure.moving else {
                    continue;
                };
                let (other, other_taker) = *first.get_or_insert((line, taker));
                if other_taker != taker {
                    return Some(format!(
                        "group {} is reserved for {other_taker}, and its sibling {} for {taker}",
                        other.key(),
                        line.key()
                    ));
                }
            }
        }
        None
    }

    /// *No start without its storage*: when the start of a service begins, all the storage that it needs has been started.
    fn start_without_storage(&self, group: &Group) -> Option<String> {
        let cluster = &self.cluster;
        let service = group.current()?;
        let is_beginning = service.script == Some(Script::Start) && group.since == cluster.clock.now();
        // During a reload, it may still have the storage of the old file.
        if !is_beginning || !service.role.has_dependencies() || self.files.is_unsettled() {
            return None;
        }
        let providers = group.providers.iter().filter(|provider| !provider.is_for_addresses);
        let lines = providers.map(|provider| &cluster.groups[provider.line]);
        let lines = lines.filter(|line| !group.place.waived.contains(line.key()));
        let own = group.resources().take_while(|resource| **resource != service.spec);
        let mut needed = lines.flat_map(Group::resources).chain(own);
        let is_down = |resource: &&ResourceSpec| !cluster.groups.iter().any(|line| line.may_have(resource));
        let storage = needed.find(|resource| resource.is_storage() && is_down(resource))?;
        Some(format!(
            "{} is being started, and {} is down",
            service.spec.name, storage.name
        ))
    }
}

/// *No resource without a claim*: a stopped group has nothing that may be running.
fn unclaimed_resource(group: &Group) -> Option<String> {
    let resource = group
        .resources()
        .find(|resource| group.is_stopped() && group.may_have(resource))?;
    Some(format!(
        "group {} is stopped, but {} may be running",
        group.key(),
        resource.name
    ))
}
