//! The order in which a family stops. Lines stop in the order in which they will start, so that no service is down while it
//! waits for a slow neighbour. A later line stops first if it is a part of the same service. If it only needs storage, it stops
//! just before that storage. So does a line whose file system may be on an earlier line's volume group, array or target.

use super::{Entry, Family, Role};
use ha_base::sorted::Map;

pub(super) fn rank(entries: &mut [Entry], family: &Family) {
    let mut order = Order {
        family,
        preceding: Map::new(),
        is_begun: vec![false; family.lines.len()],
        stops: Vec::new(),
    };
    for (at, line) in family.lines.iter().enumerate() {
        let parts = family.lines[..at].iter();
        let parts = parts.filter(|earlier| !line.is_separate_from(earlier) && !line.is_instance_beside(earlier));
        let needs = entries[line.entries.clone()].iter().flat_map(|entry| &entry.needs);
        let needs = needs.copied().filter(|need| !line.entries.contains(need));
        let has_storage = entries[line.entries.clone()]
            .iter()
            .any(|entry| entry.role == Role::Storage);
        let providers = family
            .providers
            .iter()
            .filter(|(_, earlier)| has_storage && *earlier < at);
        let volumes = providers
            .map(|(id, _)| *id)
            .filter(|id| may_hold_other_storage(&entries[*id]));
        for id in parts.map(|earlier| earlier.entries.end - 1).chain(needs).chain(volumes) {
            order.preceding.entry(id).or_default().push(at);
        }
    }
    for at in 0..family.lines.len() {
        order.add_line(at);
    }
    for (id, rank) in order.stops.into_iter().zip(family.entries.iter().rev()) {
        entries[id].stop_rank = *rank;
    }
}

fn may_hold_other_storage(entry: &Entry) -> bool {
    let resource = entry.resource;
    entry.role == Role::Storage
        && resource.script != "Filesystem"
        && resource.directory().is_none()
        && resource.drbd_resource().is_none()
}

struct Order<'a> {
    family: &'a Family<'a>,
    /// The lines that have to stop before each entry.
    preceding: Map<usize, Vec<usize>>,
    is_begun: Vec<bool>,
    stops: Vec<usize>,
}

impl Order<'_> {
    fn add_line(&mut self, at: usize) {
        if std::mem::replace(&mut self.is_begun[at], true) {
            return;
        }
        for id in self.family.lines[at].entries.clone().rev() {
            for later in self.preceding.remove(&id).unwrap_or_default() {
                self.add_line(later);
            }
            self.stops.push(id);
        }
    }
}
