//! What the next core or daemon learns about the groups.

use super::set::Set;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::record;
use ha_base::time::{Duration, Instant};

record! {
    /// What this node was doing with a held group.
    pub enum Goal {
        Run,
        /// Starting it after a move or a failover, although it is paused.
        Arrive { claimed_at: Instant },
        /// Stopping the resources after the first `kept`, because of a reload.
        Shrink { kept: usize },
        Stop,
        /// Stopping it for a move that is undone if that fails.
        Move { is_commanded: bool },
        /// The group is a leftover.
        Undecided,
    }
}

record! {
    pub struct HeldGroup {
        /// The resources that may be running, in order. The first is the key.
        pub resources: Vec<ResourceName>,
        pub goal: Goal,
        /// The preferred node under which the group was started. It is not known for a leftover.
        pub family: Option<NodeName>,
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
    /// What this node is doing in a move.
    pub enum Stage {
        Releasing,
        Awaiting,
        Acquiring,
    }
}

record! {
    /// An accepted move with a peer that sends no claims. Nothing but its `done` messages can end such a move.
    pub struct OpenMove {
        pub peer: NodeName,
        /// As seen from the giver.
        pub set: Set,
        pub stage: Stage,
    }
}

record! {
    #[derive(Default)]
    pub struct Inheritance {
        pub held: Vec<HeldGroup>,
        pub failed: Vec<FailedGroup>,
        /// The sets that were released for a peer that is still starting them, and cannot tell a new core.
        pub unreported: Vec<(NodeName, Set)>,
        pub open_move: Option<OpenMove>,
        /// The groups that prefer this node, and that a command has moved to another.
        pub sent_away: Vec<ResourceName>,
        /// The groups for which this node has reset itself. This list also survives a boot.
        pub reset_for: Vec<ResourceName>,
        /// The text of the [`super::marks`], which survive a boot too.
        pub marks: String,
        /// So do the leads on DRBD resources.
        pub drbd_leads: String,
        /// And so do the [`crate::groups::ownership::stored_pauses`].
        pub pauses: String,
    }
}

impl HeldGroup {
    pub fn leftover(resources: Vec<ResourceName>) -> Self {
        Self {
            resources,
            goal: Goal::Undecided,
            family: None,
            change_failure: None,
        }
    }
}
