//! Roles, connection states and disk states. Where DRBD 8.4 and 9 differ, the 8.4 names are displayed, because its
//! commands and most documentation use them.

use ha_base::words;

words! {
    /// A node's role, which determines whether it can open the device.
    pub enum Role {
        /// The role of a disconnected peer.
        Unknown = "Unknown",
        Primary = "Primary",
        Secondary = "Secondary",
        /// The device exists, but is not configured.
        Unconfigured = "Unconfigured",
    }
}

words! {
    /// The connection state, in the kernel's order.
    pub enum Connection {
        /// The resource has no minor in the kernel, or only an empty one.
        Unconfigured = "Unconfigured",
        StandAlone = "StandAlone",
        Disconnecting = "Disconnecting",
        Unconnected = "Unconnected",
        Timeout = "Timeout",
        BrokenPipe = "BrokenPipe",
        NetworkFailure = "NetworkFailure",
        ProtocolError = "ProtocolError",
        TearDown = "TearDown",
        WFConnection = "WFConnection",
        WFReportParams = "WFReportParams",
        Connected = "Connected",
        StartingSyncS = "StartingSyncS",
        StartingSyncT = "StartingSyncT",
        WFBitMapS = "WFBitMapS",
        WFBitMapT = "WFBitMapT",
        WFSyncUUID = "WFSyncUUID",
        SyncSource = "SyncSource",
        SyncTarget = "SyncTarget",
        VerifyS = "VerifyS",
        VerifyT = "VerifyT",
        PausedSyncS = "PausedSyncS",
        PausedSyncT = "PausedSyncT",
        Ahead = "Ahead",
        Behind = "Behind",
    }
}

impl Connection {
    /// Unlike [`Self::parse`], this also accepts the names of DRBD 9.
    pub fn parse_any_version(word: &str) -> Option<Self> {
        match word {
            "Connecting" => Some(Self::WFConnection),
            "Established" => Some(Self::Connected),
            _ => Self::parse(word),
        }
    }

    /// Whether the connection is established.
    pub fn is_up(self) -> bool {
        self >= Self::Connected
    }

    /// Whether a resynchronization is running or about to start.
    pub fn is_sync(self) -> bool {
        self > Self::Connected && !matches!(self, Self::VerifyS | Self::VerifyT)
    }
}

words! {
    /// The disk state, ordered from no data to up-to-date data.
    pub enum Disk {
        Diskless = "Diskless",
        Attaching = "Attaching",
        Detaching = "Detaching",
        Failed = "Failed",
        Negotiating = "Negotiating",
        Inconsistent = "Inconsistent",
        Outdated = "Outdated",
        /// The disk state of a disconnected peer.
        DUnknown = "DUnknown",
        Consistent = "Consistent",
        UpToDate = "UpToDate",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_of_both_versions_and_no_others() {
        assert_eq!(
            Connection::parse_any_version("Connecting"),
            Some(Connection::WFConnection)
        );
        assert_eq!(
            Connection::parse_any_version("WFConnection"),
            Some(Connection::WFConnection)
        );
        assert_eq!(
            Connection::parse_any_version("Established"),
            Some(Connection::Connected)
        );
        assert_eq!(Connection::parse_any_version("connected"), None);
        assert_eq!(Disk::parse("UpToDate"), Some(Disk::UpToDate));
        assert_eq!(Role::parse(""), None);
        for c in Connection::ALL {
            assert_eq!(Connection::parse_any_version(c.as_str()), Some(*c));
        }
    }

    #[test]
    fn connected_begins_at_connected() {
        for c in Connection::ALL {
            let up = !matches!(
                c.as_str(),
                "Unconfigured"
                    | "StandAlone"
                    | "Disconnecting"
                    | "Unconnected"
                    | "Timeout"
                    | "BrokenPipe"
                    | "NetworkFailure"
                    | "ProtocolError"
                    | "TearDown"
                    | "WFConnection"
                    | "WFReportParams"
            );
            assert_eq!(c.is_up(), up, "{c}");
        }
        assert!(
            !Connection::Connected.is_sync() && !Connection::VerifyS.is_sync() && Connection::PausedSyncT.is_sync()
        );
    }
}
