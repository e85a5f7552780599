//! Which nodes are entitled to run resources, according to their power and their links.

use crate::cluster::Cluster;
use crate::site::Setting;

impl Cluster {
    fn is_cut(&self, from: usize, to: usize) -> bool {
        from != to && self.links[&(from, to)].is_cut
    }

    fn managing_nodes(&self) -> impl Iterator<Item = usize> {
        (0..self.site.nodes).filter(|node| self.controller(*node).is_some())
    }

    /// The nodes that are in contact with this one. `None` if some of them are not in full contact with each other.
    fn partition_of(&self, node: usize) -> Option<Vec<usize>> {
        let members: Vec<usize> = self
            .managing_nodes()
            .filter(|other| !self.is_cut(node, *other))
            .collect();
        for &member in &members {
            for other in self.managing_nodes() {
                let is_outside = !members.contains(&other);
                if self.is_cut(member, other) != is_outside || self.is_cut(other, member) != is_outside {
                    return None;
                }
            }
        }
        Some(members)
    }

    fn reaches_witness(&self, node: usize) -> bool {
        self.witness.is_some() && self.voters[node].is_running() && !self.voters[node].has_no_witness
    }

    /// Whether a partition has quorum, and no other has.
    fn has_quorum(&self, members: &[usize]) -> bool {
        if 2 * members.len() > self.site.nodes {
            return true;
        }
        let Some(&member) = members.first() else { return false };
        let mut rivals = self
            .world
            .powered
            .iter()
            .filter(|other| self.is_cut(member, **other) || self.is_cut(**other, member));
        if self.site.has_witness() {
            // The protocol ends on a lone node whose ha.cf has turned it off.
            let is_voting = self.voters[member].loaded != Setting::Off;
            return is_voting && self.reaches_witness(member) && !rivals.any(|rival| self.reaches_witness(*rival));
        }
        if self.site.has_two_node_rule() {
            let acquainted = &self.observer.acquainted;
            return acquainted.contains(&member) && !rivals.any(|rival| acquainted.contains(rival));
        }
        self.site.stop_within.is_none() && self.site.has("no-quorum-policy", "ignore") && rivals.next().is_none()
    }

    /// The members of the partition with quorum, if there is one. A node that is shutting down has no vote.
    pub fn serving_nodes(&self) -> Vec<usize> {
        let mut partitions = self.managing_nodes().filter_map(|node| self.partition_of(node));
        partitions
            .find(|members| {
                let mut staying = members.clone();
                staying.retain(|node| !self.is_leaving(*node));
                self.has_quorum(&staying)
            })
            .unwrap_or_default()
    }

    /// Whether the other nodes may have agreed on quorum settings that this one lacks.
    pub fn has_odd_settings(&self, node: usize) -> bool {
        let powered = &self.world.powered;
        let alike = powered
            .iter()
            .filter(|other| self.voters[**other].loaded == self.voters[node].loaded);
        powered.len() > 1 && alike.count() == 1
    }

    /// Whether the serving nodes must wait for an absent one, as hb_quorum(7) describes.
    pub fn awaits_absent_node(&self, serving: &[usize]) -> bool {
        if self.site.stop_within.is_none() {
            return false;
        }
        // A node that has left the protocol no longer votes.
        if self.voters.iter().any(|voter| voter.loaded == Setting::Off) {
            return true;
        }
        if let [alone] = serving
            && self.observer.departed.contains(alone)
        {
            return true;
        }
        self.observer.unfenceable.iter().any(|node| !serving.contains(node))
    }
}
