//! What keeps a resource from being started, and the proof that nothing does. The gate decides between them.

use super::contact::CutOff;
use crate::groups::execution::sequencer::Wait;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::status::drbd::Bar;
use std::fmt;

/// Proof that the gate has been passed.
#[derive(Debug)]
pub struct Permit(());

impl Permit {
    /// Only the gate and tests may call this. `tests/tree/layers.rs` enforces that.
    pub(crate) fn unchecked() -> Self {
        Self(())
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Obstacle {
    HeldBy(NodeName),
    ReservedFor(NodeName),
    NotActive,
    Stopping,
    Standby,
    Paused,
    CutOff(CutOff),
    Unreported(NodeName),
    /// The status of the quorum protocol has the cause.
    Quorum,
    NotHeardBy(NodeName),
    Unfenced(NodeName),
    Contested,
    NoGrant,
    EarlierLine(ResourceName),
    Storage(ResourceName),
    Dependency(ResourceName),
    Frozen(ResourceName),
    /// A removed resource is being stopped, or a node is about to load the new file.
    Reloading,
    OtherShape(NodeName),
    MissingStorage {
        storage: String,
        owner: NodeName,
    },
    OtherDevice {
        device: String,
        node: NodeName,
        /// Otherwise it is not known which of the two has run the group last.
        was_owner: bool,
    },
    DiskPending,
    OlderDisk {
        resource: String,
        leader: NodeName,
        is_usable: bool,
    },
    BarredDisk {
        resource: String,
        bar: Bar,
    },
    FailedHere,
    InTransit,
    OtherCandidate(NodeName),
    NoCandidate,
    RetryPause,
    WouldInterrupt {
        user: ResourceName,
        group: ResourceName,
    },
    SiblingsMoving,
    Probe(Probe),
}

impl From<&Wait> for Obstacle {
    fn from(wait: &Wait) -> Self {
        match wait {
            Wait::Turn(key) => Self::EarlierLine(key.clone()),
            Wait::Dependency(resource) if resource.is_storage() => Self::Storage(resource.name.clone()),
            Wait::Dependency(resource) => Self::Dependency(resource.name.clone()),
            Wait::Frozen(key) => Self::Frozen(key.clone()),
        }
    }
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::HeldBy(node) => write!(f, "node {node} has the group"),
            Self::ReservedFor(node) => write!(f, "the group is moving to node {node}"),
            Self::NotActive => f.write_str("this node is not active yet"),
            Self::Stopping => f.write_str("heartbeat is stopping"),
            Self::Standby => f.write_str("this node is in standby; to let it take over, run hb_maintenance online"),
            Self::Paused => f.write_str("the group is paused; to let it start, run hb_maintenance resume"),
            Self::CutOff(cause) => cause.fmt(f),
            Self::Unreported(node) => write!(f, "waiting for node {node} to report its groups"),
            Self::Quorum => f.write_str("the quorum protocol does not allow this node to start anything"),
            Self::NotHeardBy(node) => write!(
                f,
                "node {node} is not receiving this node's heartbeats, and may fence it"
            ),
            Self::Unfenced(node) => write!(f, "node {node} may have the group, and has not been fenced yet"),
            Self::Contested => f.write_str("another node also has the group"),
            Self::NoGrant => f.write_str("the other nodes have not confirmed the claim"),
            Self::EarlierLine(key) => write!(f, "waiting for group {key}, which precedes it in haresources"),
            Self::Storage(name) => write!(f, "waiting for its storage {name} to be up on this node"),
            Self::Dependency(name) => write!(f, "waiting for {name}, on which it depends, to be up on this node"),
            Self::Frozen(key) => write!(f, "group {key} uses it, and is paused or blocked"),
            Self::Reloading => f.write_str("a reload is in progress"),
            Self::OtherShape(node) => write!(
                f,
                "the haresources of node {node} is in force, and differs from this node's"
            ),
            Self::MissingStorage { storage, owner } => write!(
                f,
                "its haresources lacks {storage}, which node {owner} had for the group; add that and reload, or do without it \
                 with hb_takeover --force"
            ),
            Self::OtherDevice { device, node, .. } => write!(
                f,
                "its {device} may be another disk than that of node {node}; correct haresources where it is wrong, or use \
                 hb_takeover --force"
            ),
            Self::DiskPending => f.write_str("waiting for DRBD to come up"),
            Self::OlderDisk {
                resource,
                leader,
                is_usable,
            } => {
                write!(
                    f,
                    "node {leader} has newer data on DRBD {resource}; run the group there"
                )?;
                if *is_usable {
                    f.write_str(", or abandon that data with hb_takeover --force")?;
                }
                Ok(())
            }
            Self::BarredDisk { resource, bar } => f.write_str(&bar.explain(resource, "this node")),
            Self::FailedHere => f.write_str("the group has failed on this node"),
            Self::InTransit => f.write_str("waiting in case another node is starting the group"),
            Self::OtherCandidate(node) => write!(f, "waiting for node {node} to start the group"),
            Self::NoCandidate => {
                f.write_str("the group has failed on every available node, or no node is ready for it")
            }
            Self::RetryPause => {
                f.write_str("the group will be retried on this node, which has the other groups of its preferred node")
            }
            Self::WouldInterrupt { user, group } => write!(
                f,
                "a retry would stop {user}, which depends on it; fix the cause, then run hb_monitor --clear {group}"
            ),
            Self::SiblingsMoving => f.write_str("the other groups of its preferred node are moving"),
            Self::Probe(probe) => probe.fmt(f),
        }
    }
}

/// Why the probe keeps a group from being started.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Probe {
    Needed,
    Pending,
    OwnerServes,
    InUse,
    FenceFirst,
}

impl fmt::Display for Probe {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Needed | Self::Pending => "checking whether another host answers for its addresses",
            Self::OwnerServes => {
                "its node is silent, but still serves its addresses; check what is blocking the heartbeats"
            }
            Self::InUse => "another host answers for its addresses (takeover_if_vip_answers off)",
            Self::FenceFirst => "another host answers for its addresses; fencing the previous owner first",
        })
    }
}
