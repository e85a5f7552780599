//! The recent periods in which a group did not serve its clients, as far as this node could see.

use crate::transitions::KEPT;
use ha_base::sorted::Map;
use ha_base::status::{Group, NodeState, Outage, ServiceState, Status};

#[derive(Debug, Default)]
pub struct Outages {
    /// The oldest comes first.
    pub list: Vec<Outage>,
    /// The node of each group that was serving at the last call.
    servers: Map<String, String>,
}

impl Outages {
    pub fn follow(&mut self, status: &Status) {
        if !status.active {
            return;
        }
        let before = std::mem::take(&mut self.servers);
        for group in &status.groups {
            let server = before.get(&group.key);
            let is_served = matches!(group.state, ServiceState::Running | ServiceState::Duplicated);
            // A takeover may be complete by the first call after it.
            let lost_at = server.and_then(|node| last_heard_if_dead(status, node));
            let is_open = |outage: &Outage| outage.group == group.key && outage.until.is_none();
            if (!is_served || lost_at.is_some()) && !self.list.iter().any(is_open) {
                self.list.push(Outage {
                    group: group.key.clone(),
                    from: lost_at.unwrap_or_else(|| unserved_since(status, group)),
                    until: None,
                });
            }
            if is_served {
                (self.servers).extend(group.owners.first().map(|node| (group.key.clone(), node.clone())));
            }
        }
        for outage in self.list.iter_mut().filter(|outage| outage.until.is_none()) {
            let is_listed = status.groups.iter().any(|group| group.key == outage.group);
            if !is_listed || self.servers.get(&outage.group).is_some() {
                outage.until = Some(status.time);
            }
        }
        self.list.drain(..self.list.len().saturating_sub(KEPT));
    }
}

fn last_heard_if_dead(status: &Status, name: &str) -> Option<u64> {
    let node = status.members().find(|node| node.name == name)?;
    let is_lost = node.status == NodeState::Dead && node.stopped.is_none();
    is_lost.then(|| status.time.saturating_sub((node.since_ms + status.deadtime_ms) / 1000))
}

fn unserved_since(status: &Status, group: &Group) -> u64 {
    let since = status.time.saturating_sub(group.unserved_ms.unwrap_or(0) / 1000);
    group.trouble.as_ref().map_or(since, |trouble| trouble.time.min(since))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample::sample;

    #[test]
    fn an_outage_begins_when_a_dead_owner_was_last_heard() {
        let at = |time, owner: &str, state, dead_for: Option<u64>| {
            let mut status = sample(|status| status.groups.truncate(1));
            (status.time, status.deadtime_ms, status.active) = (time, 5000, true);
            let group = &mut status.groups[0];
            (group.owners, group.state, group.unserved_ms) = (vec![owner.to_owned()], state, None);
            let peer = &mut status.nodes[1];
            (peer.status, peer.since_ms) = dead_for.map_or((NodeState::Active, 0), |ms| (NodeState::Dead, ms));
            status
        };
        let mut outages = Outages::default();
        for status in [
            at(100, "n2", ServiceState::Running, None),
            at(200, "n1", ServiceState::Running, Some(1000)),
            at(300, "n1", ServiceState::Failing, Some(101_000)),
            at(301, "n1", ServiceState::Starting, None),
            at(302, "n1", ServiceState::Running, None),
            at(400, "n1", ServiceState::Stopping, None),
        ] {
            outages.follow(&status);
        }
        let periods: Vec<_> = outages.list.iter().map(|outage| (outage.from, outage.until)).collect();
        assert_eq!(periods, [(194, Some(200)), (300, Some(302)), (400, None)]);
    }
}
