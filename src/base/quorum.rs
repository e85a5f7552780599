//! What the quorum protocol and a resource manager tell each other. The manager is either haresources, inside the daemon, or
//! crmd, which exchanges these values as JSON.
//!
//! Before a manager starts something new, it publishes its claim with a new *round*. It then waits until each other node is
//! fenced, or has reported its own holdings in a vote for that round. Of two nodes that claim at the same time, at least one
//! therefore sees the other's claim.

use crate::json_structs;

/// The time for a stop that no administrator has asked for, if a reset could end it. The clients are already waiting.
pub const UNPLANNED_STOP: crate::time::Duration = crate::time::Duration::from_secs(50);

json_structs! {
    /// The state of this node's resource manager.
    pub struct Holdings {
        /// Resources may be running, so the node must self-fence if it loses its lease.
        pub runs: bool,
        /// They will not be stopped. The node need not self-fence once its peers have seen the round that reports this.
        pub is_unmanaged: bool,
        /// The round in which a resource last became unmanaged, or 0 if no unmanaged resource is active.
        pub unmanaged_since: u64,
        /// A start is waiting for the reports of the other nodes.
        pub claims: bool,
        /// What the other nodes compare with their own knowledge: a checksum of the claims, or of the crm's view.
        pub digest: u64,
        /// Increases with each new claim.
        pub round: u64,
        /// The node would start something if its peer were fenced.
        pub is_eager: bool,
        /// Clients cannot reach this node, so the witness should prefer the other one.
        pub is_unreachable: bool,
        /// Addresses have been left to expire, and a hung master may still have orders to add them. Nothing may be granted.
        pub has_abandoned: bool,
        /// A reason to self-fence despite a valid lease.
        pub fault: Option<String>,
    }

    /// What the quorum protocol allows at this moment.
    pub struct Standing {
        /// These two repeat the holdings that this standing reflects.
        pub round: u64,
        pub runs: bool,
        pub has_lease: bool,
        /// The node has a lease, a working watchdog and no leave marker.
        pub may_start: bool,
        /// Everything must be stopped.
        pub is_self_fencing: bool,
        /// The time that this may take. With 0, the node is never reset.
        pub stop_within_ms: u64,
        /// The peer is asking the witness for a vote, and would take over if this node held nothing.
        pub has_rival: bool,
        /// The other voters would have no majority without this node.
        pub is_essential: bool,
        pub peers: Vec<PeerStanding>,
    }

    pub struct PeerStanding {
        pub name: String,
        /// The node has stopped all its resources or has been reset.
        pub is_fenced: bool,
        /// The node reports that it could start resources.
        pub is_ready: bool,
        /// Present while the node's vote is valid.
        pub report: Option<Report>,
    }

    /// A peer's holdings, at a time after it had seen the given round of this node.
    pub struct Report {
        pub round: u64,
        pub holds: bool,
        pub digest: u64,
    }
}

impl Standing {
    /// Whether a claim that is made now could be granted.
    pub fn is_ready(&self) -> bool {
        self.may_start && self.peers.iter().all(|peer| peer.is_fenced || peer.report.is_some())
    }

    /// Whether the claim of `round` is granted. `agrees` tells whether a peer's report leaves room for it.
    pub fn grants(&self, round: u64, agrees: impl Fn(&str, &Report) -> bool) -> bool {
        if !self.may_start || self.round < round {
            return false;
        }
        self.peers.iter().filter(|peer| !peer.is_fenced).all(|peer| {
            let Some(report) = &peer.report else { return false };
            report.round >= round && agrees(&peer.name, report)
        })
    }

    pub fn peer(&self, name: &str) -> Option<&PeerStanding> {
        self.peers.iter().find(|peer| peer.name == name)
    }

    /// A node that is not yet a voter cannot have had a lease.
    pub fn is_fenced(&self, name: &str) -> bool {
        self.peer(name).is_none_or(|peer| peer.is_fenced)
    }
}
