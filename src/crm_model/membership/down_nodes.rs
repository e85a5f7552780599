//! The nodes that are known to be down: they have shut down cleanly, have been fenced, or have been confirmed to be off.
//!
//! The status section records this, but it ends with the last crmd. Each node therefore also passes its knowledge on to
//! its next crmd. That knowledge can be outdated, because a node may have returned to another partition since. The DC
//! relies on it only if all members of a partition with quorum share it. Any two such partitions have a common member,
//! which would know better.

use super::machine::Membership;
use super::types::Action;
use crate::cib::Element;
use ha_base::ids::NodeName;
use std::collections::BTreeSet;

impl Membership {
    pub(super) fn is_down(&self, node: usize) -> bool {
        let name = self.nodes.name(node);
        let is_its = |state: &&Element| {
            state
                .get("uname")
                .is_some_and(|u| u.eq_ignore_ascii_case(name.as_str()))
        };
        let mut states = self.cib.status().children_named("node_state").filter(is_its).peekable();
        if states.peek().is_none() {
            // It is not enough to have seen it leave. The two have never met, so it may have a newer CIB.
            return self.remembered_down.contains(name);
        }
        self.nodes.has_left(node) || states.all(|state| state.get("expected") == Some("down"))
    }

    /// The nodes outside `members` that this node knows to be down.
    pub(super) fn down_nodes(&self, members: &[usize]) -> BTreeSet<NodeName> {
        let absent = (0..self.nodes.count()).filter(|node| !members.contains(node));
        let down = absent.filter(|node| self.is_down(*node));
        down.map(|node| self.nodes.name(node).clone()).collect()
    }

    /// Keeps the knowledge for the next crmd up to date. A node that has returned is removed from it before this one
    /// sends anything in their common view, and therefore before that node can start a resource.
    pub(super) fn remember_down_nodes(&mut self, members: &[usize]) {
        let down = self.down_nodes(members);
        if down != self.remembered_down {
            self.remembered_down.clone_from(&down);
            self.out.push(Action::RememberDown(down));
        }
    }
}
