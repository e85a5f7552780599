//! Which nodes are entitled to run resources, according to their power and their links.

use crate::cluster::Cluster;
use crate::network::DEADTIME;
use crate::site::{Setting, node_of};

impl Cluster {
    fn are_separated(&self, one: usize, other: usize) -> bool {
        one != other && (self.links[&(one, other)].is_cut || self.links[&(other, one)].is_cut)
    }

    pub fn is_any_link_cut(&self) -> bool {
        self.links.values().any(|link| link.is_cut)
    }

    fn managing_nodes(&self) -> impl Iterator<Item = usize> {
        (0..self.site.nodes).filter(|node| self.controller(*node).is_some())
    }

    /// The sets of nodes that are in contact with each other in both directions, and to which no node can be added.
    /// They overlap if a cut is partial.
    fn partitions(&self) -> Vec<Vec<usize>> {
        let nodes: Vec<usize> = self.managing_nodes().collect();
        if !self.is_any_link_cut() {
            return vec![nodes];
        }
        let fits = |node: usize, set: &[usize]| set.iter().all(|member| !self.are_separated(node, *member));
        let mut sets = vec![Vec::new()];
        for &node in &nodes {
            for at in 0..sets.len() {
                if fits(node, &sets[at]) {
                    sets.push([&sets[at][..], &[node]].concat());
                }
            }
        }
        sets.retain(|set| nodes.iter().all(|node| set.contains(node) || !fits(*node, set)));
        sets
    }

    pub(super) fn is_complete(&self) -> bool {
        let is_working = |node: usize| self.controller(node).is_some() && !self.is_stalled(node);
        (0..self.site.nodes).all(is_working) && !self.is_any_link_cut()
    }

    /// Called when a crmd exits after a shutdown. That is not clean if it has left a resource running.
    pub fn note_clean_departure(&mut self, node: usize) {
        let has_joined = |other: usize| self.controller(other).is_some_and(|crmd| crmd.has_joined());
        let is_witnessed =
            (0..self.site.nodes).all(has_joined) && self.now > self.observer.incomplete_at + 2 * DEADTIME;
        if is_witnessed && self.world.is_empty(node) {
            self.observer.known_down.insert(node);
        }
    }

    /// Called when a node loses its power or its heartbeat. It no longer knows which other nodes are down.
    pub fn note_loss_of_memory(&mut self, node: usize) {
        self.observer.known_down.retain(|down| *down == node);
    }

    fn reaches_witness(&self, node: usize) -> bool {
        self.witness.is_some() && self.voters[node].is_running() && !self.voters[node].has_no_witness
    }

    /// Whether these nodes can obtain quorum, if necessary by winning a vote or a fencing race. A node that is shutting
    /// down has no vote.
    pub(super) fn can_have_quorum(&self, members: &[usize]) -> bool {
        let mut staying = members.iter().copied().filter(|node| !self.is_leaving(*node));
        if 2 * staying.clone().count() > self.site.nodes {
            return true;
        }
        let Some(member) = staying.next() else { return false };
        if self.site.has_witness() {
            // The protocol ends on a lone node whose ha.cf has turned it off.
            return self.voters[member].loaded != Setting::Off && self.reaches_witness(member);
        }
        if self.site.has_two_node_rule() {
            return self.observer.acquainted.contains(&member);
        }
        let is_handing_over = members.len() == 2 && self.observer.acquainted.contains(&member);
        if self.site.nodes == 2 && (is_handing_over || self.observer.known_down.contains(&(1 - member))) {
            return true;
        }
        // With this policy, nodes that are cut apart may fence each other indefinitely.
        self.site.stop_within.is_none()
            && self.site.has("no-quorum-policy", "ignore")
            && !self
                .world
                .powered
                .iter()
                .any(|other| self.are_separated(member, *other))
    }

    /// The partitions that can obtain quorum. The cluster must serve from one of them, but may choose which.
    fn candidates(&self) -> Vec<Vec<usize>> {
        let mut candidates = self.partitions();
        candidates.retain(|members| self.can_have_quorum(members));
        candidates
    }

    /// Whether these nodes have formed a partition with quorum.
    fn is_chosen(&self, members: &[usize]) -> bool {
        members
            .iter()
            .filter_map(|node| self.controller(*node))
            .all(|controller| {
                let view = controller.cluster();
                view.quorum
                    && view
                        .members
                        .iter()
                        .map(|name| node_of(name))
                        .eq(members.iter().copied())
            })
    }

    /// The nodes that must run the resources. If the cluster has chosen none of its candidates, the first one counts.
    pub fn serving_nodes(&self) -> Vec<usize> {
        let mut candidates = self.candidates();
        if candidates.len() > 1 {
            candidates.sort_by_cached_key(|members| !self.is_chosen(members));
        }
        candidates.into_iter().next().unwrap_or_default()
    }

    /// Whether the cluster may leave a resource running on this node.
    pub(super) fn may_serve(&self, node: usize) -> bool {
        self.candidates().iter().any(|members| members.contains(&node))
    }

    /// The nodes that have quorum whatever the cluster chooses. Any other node may have to stop its resources.
    pub fn secure_nodes(&self) -> Vec<usize> {
        let common = |mut all: Vec<usize>, members: Vec<usize>| {
            all.retain(|node| members.contains(node) && !self.has_voting_rival(*node));
            all
        };
        let candidates = self.candidates();
        let first = candidates.first().cloned().unwrap_or_default();
        candidates.into_iter().fold(first, common)
    }

    /// Whether the witness may vote for a peer that this node cannot reach. That peer needs no crmd to ask for the vote.
    fn has_voting_rival(&self, node: usize) -> bool {
        self.site.has_witness() && self.are_separated(0, 1) && self.reaches_witness(1 - node)
    }

    pub(super) fn is_quorum_contested(&self) -> bool {
        self.candidates().len() > 1
    }

    /// Whether the cluster has more than one partition to choose from, or a link that works in only one direction.
    pub(super) fn is_cut_ambiguous(&self) -> bool {
        let is_one_way =
            |&(from, to): &(usize, usize)| self.links[&(from, to)].is_cut && !self.links[&(to, from)].is_cut;
        self.is_quorum_contested() || self.links.keys().any(is_one_way)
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
