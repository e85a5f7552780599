//! The part of the status that crmd reports.

use crate::{json_structs, words};

/// crmd repeats its report at this interval, so that heartbeat notices when it hangs.
pub const REPORT_EVERY: crate::time::Duration = crate::time::Duration::from_secs(3);

words! {
    pub enum Role {
        Stopped = "Stopped",
        Started = "Started",
        Slave = "Slave",
        Master = "Master",
    }
}

json_structs! {
    pub struct Crm {
        /// `None` until crmd has joined a partition.
        pub dc: Option<String>,
        pub quorum: bool,
        pub maintenance: bool,
        /// Whether lost nodes are fenced. `None` until crmd has reported.
        pub fencing: Option<bool>,
        /// A partition without quorum stops its resources.
        pub needs_quorum: bool,
        pub nodes: Vec<Node>,
        /// The primitives. The instances of a clone share one entry.
        pub resources: Vec<Resource>,
        /// The number of resources that did not fit into the status.
        pub omitted: u64,
    }

    pub struct Node {
        pub name: String,
        pub online: bool,
        pub standby: bool,
        pub maintenance: bool,
    }

    pub struct Resource {
        pub id: String,
        /// False if it was stopped on purpose, or is unmanaged.
        pub wanted: bool,
        /// It is in maintenance mode.
        pub paused: bool,
        /// The DRBD resource that it manages.
        pub drbd: Option<String>,
        pub on: Vec<Place>,
        pub fail_counts: Vec<FailCount>,
        /// The longest successful start or stop in its history.
        pub slowest_ms: u64,
        /// Why it is not running.
        pub why: Option<String>,
    }

    pub struct Place {
        pub node: String,
        pub role: Role,
        pub failed: bool,
        /// An operation other than a monitor is in progress.
        pub changing: bool,
    }

    pub struct FailCount {
        pub node: String,
        pub count: u64,
    }
}
