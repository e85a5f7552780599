//! A node's copy of a DRBD resource.

use crate::time::Duration;
use crate::{json_structs, words};

/// DRBD notices a lost connection within this time. With its default timers, it takes 11 s.
pub const NOTICED_WITHIN: Duration = Duration::from_secs(30);

/// In place of a name, this stands for every resource in drbd.conf.
pub const ALL: &str = "all";

/// The temporary resource with which hb_setup tests the fence-peer handler. It has no data.
pub const HANDLER_TEST: &str = "hb_setup_test";

/// Whether this argument of drbddisk selects the resource.
pub fn selects(name: &str, resource: &str) -> bool {
    name == ALL || name == resource
}

words! {
    pub enum State {
        Unknown = "unknown",
        /// The node has yet to query it.
        Pending = "pending",
        /// It is not in the node's drbd.conf, or the tools are not installed.
        Undefined = "undefined",
        Down = "down",
        /// It is disconnected, and will not reconnect by itself.
        StandAlone = "standalone",
        Connecting = "connecting",
        /// It is connected, but this disk is not up to date.
        Target = "target",
        /// It is connected, but the peer's disk is not up to date.
        Source = "source",
        /// It is in sync with only some of its peers.
        Partial = "partial",
        InSync = "in_sync",
    }
}

words! {
    /// Why DRBD fencing refuses to promote a disk.
    pub enum Bar {
        /// The peer may have been running while this node was not in contact with it.
        Unwatched = "unwatched",
        /// The peer has announced that it is writing alone.
        PeerAlone = "peer_alone",
        /// The disk has been attached, but has not been compared with the peer's since.
        Unverified = "unverified",
        Outdated = "outdated",
        /// The disk is inconsistent or detached.
        Incomplete = "incomplete",
    }
}

impl Bar {
    /// The reason and the remedy.
    pub fn explain(self, resource: &str, node: &str) -> String {
        let why = match self {
            Self::Unwatched => "its peer may have continued alone while they were out of contact",
            Self::PeerAlone => "its peer has continued alone",
            Self::Unverified => "it has not been connected since it was brought up",
            Self::Outdated => "it is marked as outdated",
            Self::Incomplete => {
                return format!("DRBD {resource} has no complete copy on {node}; use the other node");
            }
        };
        format!(
            "DRBD {resource} on {node} may lack acknowledged writes, because {why}; bring back the peer's disk and the \
             connection, or give up those writes with drbdctl accept-loss {resource} on {node}"
        )
    }
}

words! {
    /// The daemon's answer to the fence-peer handler.
    pub enum Verdict {
        Refused = "refused",
        Pending = "pending",
        Granted = "granted",
    }
}

impl State {
    pub fn is_connected(self) -> bool {
        matches!(self, Self::Target | Self::Source | Self::Partial | Self::InSync)
    }

    pub fn is_up(self) -> bool {
        !matches!(self, Self::Unknown | Self::Pending | Self::Undefined | Self::Down)
    }

    /// An unknown state is neither connected nor disconnected.
    pub fn is_disconnected(self) -> bool {
        matches!(self, Self::Down | Self::StandAlone | Self::Connecting)
    }
}

json_structs! {
    pub struct Replica {
        pub resource: String,
        pub state: State,
        pub primary: bool,
        /// DRBD's words for the worst volume.
        pub connection: String,
        pub disk: String,
        /// The progress of a resynchronization.
        pub done_permille: Option<u64>,
        /// Why it cannot be queried or brought up. Only the node itself has this.
        pub error: Option<String>,
        /// Not 0 if this disk may have writes that another lacks. The node that last served them has the highest value.
        pub lead: u64,
        /// Another node has newer data, which this one cannot reach.
        pub behind: bool,
        /// It has been behind, or its node has been stalled or unplugged, since it was last known to be in sync.
        pub suspect: bool,
        /// DRBD calls our fence-peer handler before it continues without its peer.
        pub fenced: bool,
        /// The handler is configured, but other settings defeat it. Only the node itself has this.
        pub fencing_incomplete: bool,
        /// DRBD would acknowledge writes without its peer, and without calling a handler. Only the node itself has this.
        pub alone: bool,
        /// Its disk has failed, and a primary is serving the data from the peer's disk. Only the node itself has this.
        pub superseded: bool,
        /// It has been resynchronized so recently that the peer may not have learned of the end. Only the node itself has this.
        pub was_target: bool,
        /// It is primary, and its writes are suspended until the handler returns.
        pub frozen: bool,
        pub barred: Option<Bar>,
        /// A verification has found differences between disks that DRBD calls up to date. Only the node itself has this.
        pub differs: bool,
    }
}

impl Replica {
    pub fn new(resource: &str, state: State) -> Self {
        Self {
            resource: resource.to_owned(),
            state,
            ..Self::default()
        }
    }

    /// DRBD also says this of a disconnected disk that has missed writes.
    pub fn is_up_to_date(&self) -> bool {
        self.disk == "UpToDate"
    }

    pub fn is_diskless(&self) -> bool {
        ["Diskless", "Attaching", "Detaching", "Failed", "Negotiating"].contains(&self.disk.as_str())
    }

    /// Whether DRBD refuses to promote it without a peer.
    pub fn is_unusable(&self) -> bool {
        self.state.is_disconnected() && !["", "UpToDate", "Consistent"].contains(&self.disk.as_str())
    }

    pub fn is_called(&self, name: &str) -> bool {
        selects(name, &self.resource)
    }
}

/// For example, `12.5%`.
pub fn percent(permille: u64) -> String {
    format!("{}.{}%", permille / 10, permille % 10)
}
