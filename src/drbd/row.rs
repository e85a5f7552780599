//! The state of one device and one peer, as seen from one node. All status sources are parsed into this form.

use super::words::{Connection, Disk, Role};

/// The progress of a resynchronization or verification.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Progress {
    /// In tenths of a percent.
    pub done: u32,
    pub left_kib: Option<u64>,
    pub total_kib: Option<u64>,
    /// DRBD's estimate.
    pub finish_seconds: Option<u64>,
    pub kib_a_second: Option<u64>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Row {
    /// Empty if unknown, because `/proc/drbd` lists only minor numbers.
    pub resource: String,
    pub volume: u32,
    pub minor: Option<u32>,
    /// The peer's name. DRBD 8.4 reports only "peer". Empty if there is no connection.
    pub peer: String,
    pub connection: Connection,
    pub role: Role,
    pub peer_role: Role,
    pub disk: Disk,
    pub peer_disk: Disk,
    /// `A`, `B` or `C`. Unknown while disconnected, and not reported by `events2`.
    pub protocol: Option<char>,
    /// The six flag characters from `/proc/drbd`.
    pub flags: String,
    pub suspended: bool,
    /// The reasons for the suspension, such as `user,quorum`. Empty if DRBD reports none.
    pub suspended_by: String,
    /// Whether every request fails, as it does after a forced demotion in DRBD 9.
    pub fails_io: bool,
    /// `None` with DRBD 8.4, which has no quorum.
    pub quorum: Option<bool>,
    /// Whether this node is configured without a disk, for example as a tiebreaker.
    pub client: bool,
    pub peer_client: bool,
    pub out_of_sync_kib: Option<u64>,
    pub progress: Option<Progress>,
}

impl Row {
    /// Creates the row for a device that is not configured in the kernel.
    pub fn unconfigured(resource: &str, volume: u32, minor: Option<u32>) -> Self {
        Self {
            resource: resource.to_owned(),
            volume,
            minor,
            peer: String::new(),
            connection: Connection::Unconfigured,
            role: Role::Unconfigured,
            peer_role: Role::Unknown,
            disk: Disk::Diskless,
            peer_disk: Disk::DUnknown,
            protocol: None,
            flags: String::new(),
            suspended: false,
            suspended_by: String::new(),
            fails_io: false,
            quorum: None,
            client: false,
            peer_client: false,
            out_of_sync_kib: None,
            progress: None,
        }
    }

    pub fn is_configured(&self) -> bool {
        self.connection != Connection::Unconfigured
    }

    /// Whether writes fail, or are suspended until a peer returns. A suspension by the administrator or for fencing
    /// does not count, because it normally ends without a failover. Older tools write `no-disk` for `no-data`.
    pub fn cannot_write(&self) -> bool {
        let lacks_peers = |reason| matches!(reason, "quorum" | "no-data" | "no-disk");
        self.quorum == Some(false) || self.fails_io || self.suspended_by.split(',').any(lacks_peers)
    }

    /// Formats the roles as `local/peer`, like DRBD's commands, or as a single word for an unconfigured device.
    pub fn roles(&self) -> String {
        match self.role {
            Role::Unconfigured => Role::Unconfigured.to_string(),
            role => format!("{role}/{}", self.peer_role),
        }
    }

    pub fn disks(&self) -> String {
        match self.is_configured() {
            true => format!("{}/{}", self.disk, self.peer_disk),
            false => Connection::Unconfigured.to_string(),
        }
    }
}
