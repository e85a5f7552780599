//! The daemon's state for display, which clients query and `cl_status` prints.

use super::transitions::Transition;
use ha_base::ids::{LinkName, NodeName, ResourceName};
use ha_base::status::crm::Crm;
use ha_base::status::quorum::Quorum;
use ha_base::status::{GroupState, Reported};
use ha_base::time::{Duration, Instant, Wall};
use ha_conf::HaCf;
use ha_conf::ha_cf::NodeKind;
use std::sync::Arc;

/// Packet loss: how many packets a sender sent, and how many of them did not arrive.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Loss {
    pub expected: u64,
    pub missed: u64,
}

#[derive(Clone, Debug)]
pub struct LinkView {
    pub name: LinkName,
    pub up: bool,
    /// How long it has been in this state.
    pub since: Duration,
    /// The recent loss of the node's packets on this link.
    pub loss: Loss,
}

#[derive(Clone, Debug)]
pub struct NodeView {
    pub name: NodeName,
    pub kind: NodeKind,
    /// Known once the node has sent a heartbeat.
    pub uuid: Option<[u8; 16]>,
    /// Another node with the same uuid, which means that one of the two is a clone.
    pub same_uuid_as: Option<NodeName>,
    /// `init` `up` `active` `dead` `ping`
    pub status: &'static str,
    pub links: Vec<LinkView>,
    /// How long the node has had this status.
    pub since: Duration,
    /// Whether the node has responded since heartbeat started here.
    pub ever_heard: bool,
    /// Heartbeats later than warntime from this node.
    pub late_beats: u64,
    /// The longest interval between two of its heartbeats since it last died or started.
    pub longest_interval: Duration,
    /// The recent share of its packets that no link delivered without a retransmission.
    pub loss: Loss,
    pub weight: i32,
    pub site: String,
    /// The differences between its haresources and ours. Empty if they are equal or unknown.
    pub haresources_differ: Vec<String>,
    /// `None` where no STONITH device can reset it.
    pub fencing: Option<FencingView>,
}

#[derive(Clone, Debug)]
pub struct FencingView {
    /// `ready` `needed` `running` `failed` `done` `unneeded`
    pub state: &'static str,
    /// Failed attempts since the node died.
    pub failures: u32,
    /// Why the last attempt failed, or what fenced the node.
    pub last: String,
    /// What the operator must do.
    pub todo: Option<String>,
}

/// A node where a group could not be started, or did not work.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FailedView {
    pub node: NodeName,
    pub at: Wall,
    /// `None` if the node has not reported it.
    pub why: Option<String>,
    /// The node has not tried the group, because it is not ready for it.
    pub unready: bool,
}

#[derive(Clone, Debug)]
pub struct GroupView {
    pub key: ResourceName,
    /// As in haresources, key included.
    pub resources: Vec<ResourceName>,
    pub preferred: NodeName,
    /// State on this node: `stopped` `starting` `running` `stopping` `failed` `blocked`
    pub here: &'static str,
    /// Every node known to hold it (more than one is a fault).
    pub owners: Vec<NodeName>,
    /// When the first of them claimed it, by its own clock.
    pub owned_since: Option<Wall>,
    /// The nodes that will not retry until hb_takeover, a reload or a restart.
    pub failed: Vec<FailedView>,
    pub owner_state: Option<GroupState>,
    /// Why it does not work on its owner.
    pub trouble: Option<FailedView>,
    /// Why this node is not starting it, unless another node has it.
    pub obstacle: Option<String>,
    /// How long its addresses remain without a renewal. Zero means permanently, and `None` that it has no address here.
    pub lease: Option<Duration>,
    /// For a short lease, the time after which nf_tables blocks the addresses.
    pub lease_filter: Option<Duration>,
    /// How long it has been in this state here.
    pub since: Duration,
    /// How long it has not been running on any node, or `None` if it is running.
    pub unserved: Option<Duration>,
    /// The last event for the group on this node, and its reason.
    pub last: String,
}

#[derive(Clone, Debug)]
pub struct MediumView {
    /// `bcast`, `serial`, …
    pub kind: &'static str,
    pub link: LinkName,
    /// Why the medium does not work, if it does not.
    pub broken: Option<String>,
}

/// A `respawn` or `failfast` client, as reported by the master.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClientReport {
    pub user: String,
    /// Program and arguments as in ha.cf.
    pub command: String,
    pub failfast: bool,
    /// `waiting` `running` `done` (it wants no other start) `given up` `stopped`
    pub state: String,
    /// 0 when there is no process.
    pub pid: u32,
    /// When it entered this state.
    pub since: Instant,
    pub restarts: u64,
    /// How it exited, or why it could not be started.
    pub last: String,
}

/// A condition that the daemon has detected in its environment, shown while it lasts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Notice {
    /// Object, cause and remedy.
    pub text: String,
    /// A service is in danger.
    pub bad: bool,
    pub since: Option<Duration>,
}

/// The nodes that this node is waiting for at startup.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Awaited {
    pub nodes: Vec<NodeName>,
    pub at_most: Duration,
}

#[derive(Clone, Debug)]
pub struct ClientView {
    pub report: ClientReport,
    pub since: Duration,
}

#[derive(Debug)]
pub struct View<'a> {
    pub me: &'a NodeName,
    pub cf: &'a HaCf,
    pub nodes: Vec<NodeView>,
    pub media: Vec<MediumView>,
    pub groups: Vec<GroupView>,
    /// The `respawn` clients, in ha.cf order.
    pub clients: Vec<ClientView>,
    pub reported: Vec<Reported>,
    /// What crmd has reported.
    pub crm: Option<Arc<Crm>>,
    pub quorum: Option<Quorum>,
    pub noticed: Vec<Notice>,
    /// Set while this node is starting.
    pub awaited: Option<Awaited>,
    /// Unwritable files and full disks, one sentence each.
    pub file_faults: &'a [String],
    /// `none` `local` `foreign` `all` `transition`
    pub rsc_hold: &'static str,
    /// Whether this node is `active`, which is when heartbeat 3.0.6 begins serving clients.
    pub active: bool,
    /// name, value: takeovers, bad packets by cause, retransmissions, …
    pub counters: Vec<(String, u64)>,
    /// The transitions, newest last.
    pub transitions: Vec<Transition>,
    /// When this view was built.
    pub time: Wall,
}
