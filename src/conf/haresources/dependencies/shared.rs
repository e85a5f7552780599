//! The order of a family that has a resource on several lines. That resource follows what precedes it on each of them, and
//! the family stops in reverse.

use super::{Entry, Role};
use ha_base::ids::ResourceName;
use ha_base::sorted::Map;

/// A resource of a family that is waiting for its rank.
#[derive(Default)]
struct Unranked {
    entries: Vec<usize>,
    /// How many of its dependencies and its predecessors on a line have no rank yet.
    unranked_needs: usize,
    /// The same, but without the services of other lines.
    unranked_essentials: usize,
    /// The resources that count this one, and whether it is essential to them.
    followers: Vec<(usize, bool)>,
}

/// Ranks every resource after its needs. In `FS0 nfs` / `FS1 nfs`, FS1 must not need nfs even if that is the site's own
/// script, so the needs for the services of other lines are dropped first. A circle that remains is marked.
pub(super) fn rank(entries: &mut [Entry], family: &[usize]) {
    let mut resources: Vec<Unranked> = Vec::new();
    let mut shared: Map<&ResourceName, usize> = Map::new();
    let mut resource_of: Map<usize, usize> = Map::new();
    for &id in family {
        let entry = &entries[id];
        let mut at = resources.len();
        if entry.role.has_dependencies() {
            at = *shared.entry(&entry.resource.name).or_insert(at);
        }
        if at == resources.len() {
            resources.push(Unranked::default());
        }
        resources[at].entries.push(id);
        resource_of.insert(id, at);
        let predecessor = id.checked_sub(1).filter(|earlier| entries[*earlier].line == entry.line);
        for need in entry.needs.iter().copied().chain(predecessor) {
            let provider = *resource_of.get(&need).expect("a need precedes its user");
            let is_essential = entries[need].line == entry.line || entries[need].role == Role::Storage;
            if provider != at {
                resources[provider].followers.push((at, is_essential));
                resources[at].unranked_needs += 1;
                resources[at].unranked_essentials += usize::from(is_essential);
            }
        }
    }
    let mut waiting: Vec<usize> = (0..resources.len()).collect();
    let mut ranks = family.iter();
    while !waiting.is_empty() {
        let ready = waiting.iter().position(|at| resources[*at].unranked_needs == 0);
        let nearly_ready = || waiting.iter().position(|at| resources[*at].unranked_essentials == 0);
        let next = ready.or_else(nearly_ready);
        let at = waiting.remove(next.unwrap_or(0));
        for (id, rank) in resources[at].entries.iter().zip(&mut ranks) {
            entries[*id].rank = *rank;
            entries[*id].stop_rank = *rank;
            entries[*id].is_circular = next.is_none();
        }
        for (follower, is_essential) in std::mem::take(&mut resources[at].followers) {
            resources[follower].unranked_needs -= 1;
            resources[follower].unranked_essentials -= usize::from(is_essential);
        }
    }
    for &id in family {
        let mut needs = std::mem::take(&mut entries[id].needs);
        needs.retain(|need| entries[*need].rank < entries[id].rank && entries[*need].resource != entries[id].resource);
        entries[id].needs = needs;
    }
}
