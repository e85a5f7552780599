//! What the next core or daemon learns about the groups, and how it continues.
//!
//! A held group is inherited with the resources that may be running, whatever haresources says by then. The difference
//! is applied like a reload.
//!
//! After all processes were killed, any time may have passed. The groups are then *leftovers*, which are claimed without
//! starting anything. If another node has taken one over, it is stopped here. Otherwise this node acquires it again.

use super::group::Group;
use super::manager::{GroupOrder, Groups};
use super::peer::Peer;
use super::set::Set;
use super::task::Task;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::record;
use ha_base::time::{Duration, Instant};
use ha_conf::{GroupSpec, Haresources, haresources};

/// This keeps the inheritance within one message. A failure that is forgotten costs one more attempt.
const MOST_FAILURES: usize = 256;

record! {
    /// What this node was doing with a held group.
    pub enum Goal {
        Run,
        /// Stopping the resources after the first `kept`, because of a reload.
        Shrink { kept: usize },
        Stop,
        /// The group is a leftover.
        Undecided,
    }
}

record! {
    pub struct HeldGroup {
        /// The resources that may be running, in order. The first is the key.
        pub resources: Vec<ResourceName>,
        pub goal: Goal,
        /// A resource that a reload could not start or stop, and why.
        pub change_failure: Option<(ResourceName, String)>,
    }
}

record! {
    /// A group that has failed on this node, and is stopped.
    pub struct FailedGroup {
        pub key: ResourceName,
        pub at: Instant,
        /// The same time in seconds since 1970.
        pub wall: u64,
        pub why: String,
        pub count: u32,
        pub forget_after: Option<Duration>,
    }
}

record! {
    #[derive(Default)]
    pub struct Inheritance {
        pub held: Vec<HeldGroup>,
        pub failed: Vec<FailedGroup>,
        /// The sets that were released for a peer that is still starting them, and cannot tell a new core.
        pub unreported: Vec<(NodeName, Set)>,
    }
}

impl HeldGroup {
    pub fn leftover(resources: Vec<ResourceName>) -> Self {
        Self {
            resources,
            goal: Goal::Undecided,
            change_failure: None,
        }
    }
}

impl Groups {
    /// Sets up the groups of a new daemon.
    pub(super) fn inherit(&mut self, inheritance: Inheritance, haresources: Haresources) {
        let now = self.scripts.now;
        for held in &inheritance.held {
            let resources = held.resources.iter().map(|name| haresources::resource(name.as_str()));
            let resources: Vec<_> = resources.flatten().collect();
            if !resources.is_empty() {
                let (node, line) = (self.me.clone(), 0);
                self.groups
                    .push(Group::leftover(GroupSpec { node, resources, line }, now));
            }
        }
        self.match_groups(haresources, Group::new);
        for held in &inheritance.held {
            if let Some(i) = self.group_index(held.resources.first().map(ResourceName::as_str)) {
                self.groups[i].resume(&mut self.scripts, held);
            }
        }
        for failed in &inheritance.failed {
            if let Some(i) = self.group_index(Some(failed.key.as_str())) {
                self.groups[i].inherit_failure(failed);
            }
        }
        for (node, set) in &inheritance.unreported {
            self.released_for_hb3(node, *set);
        }
        self.remembered = inheritance;
    }

    /// Has the master save the inheritance if it has changed. That must precede the scripts that are ordered now.
    pub(super) fn remember(&mut self) {
        let groups = Inheritance {
            held: self.groups.iter().filter_map(Group::as_held).collect(),
            failed: self
                .groups
                .iter()
                .filter_map(Group::as_failed)
                .take(MOST_FAILURES)
                .collect(),
            unreported: (self.peers.values())
                .filter_map(|p| p.unreported().map(|set| (p.name.clone(), set)))
                .collect(),
        };
        if groups != self.remembered {
            self.remembered.clone_from(&groups);
            self.orders.push(GroupOrder::Do(Task::Remember { groups }));
        }
    }

    /// Stops the leftovers that a live node holds or is handing over.
    pub(super) fn stop_leftovers(&mut self) {
        for group in self.groups.iter_mut().filter(|g| g.is_leftover()) {
            if let Some(owner) = self.peers.values().find(|p| has_taken(p, group)) {
                let why = format!(
                    "a previous heartbeat process left it running, and node {} has it",
                    owner.name
                );
                group.release(&mut self.scripts, &why);
            }
        }
    }
}

fn has_taken(peer: &Peer, group: &Group) -> bool {
    peer.alive && peer.claims.get(group.key()).is_some_and(|c| c.holds() || c.is_moving())
}
