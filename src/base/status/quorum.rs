//! The status of the protection that `witness` or `quorum on` gives.

use crate::json_structs;

json_structs! {
    pub struct Quorum {
        /// This node obeys the protocol.
        pub enforced: bool,
        /// All nodes that are not fenced confirm that they obey it.
        pub in_force: bool,
        pub lease: bool,
        /// The reason, while this node is stopping everything.
        pub self_fencing: Option<String>,
        /// 0 if all resources are leased addresses, so that no node is ever reset.
        pub stop_within_ms: u64,
        pub fencing_delay_ms: u64,
        pub witness: Option<Witness>,
        /// The other nodes that are voters.
        pub peers: Vec<Peer>,
        /// The nodes that obey other settings or none, or have a release that lacks the protocol.
        pub different: Vec<String>,
        /// The settings in this node's ha.cf are not yet in force.
        pub outdated: bool,
        /// This node starts nothing, because it has a service and the settings are those for addresses alone.
        pub awaits_settings: bool,
        /// The nodes that are not known to have the same settings in ha.cf.
        pub pending: Vec<String>,
        /// The nodes that have not yet confirmed the protection.
        pub unconfirmed: Vec<String>,
        /// The device that is open, and its name.
        pub watchdog: Option<String>,
        pub watchdog_fault: Option<String>,
        /// This node has shut down cleanly, and has not been in contact with its peer since.
        pub marked: bool,
        /// This node needs no votes, because its peer has shut down cleanly or was confirmed to be off.
        pub waiver: bool,
        /// The nodes that neither vote for this one nor are fenced. No resource is started while there are any.
        pub awaited: Vec<Awaited>,
        /// The voters whose failure would now stop all resources.
        pub essential: Vec<String>,
        /// The unreachable nodes that would take over the unmanaged resources of this one, so that it cannot leave them running.
        pub unaware: Vec<String>,
        /// Why this node self-fenced before its last boot.
        pub last_reset: Option<String>,
    }

    pub struct Witness {
        pub host: String,
        pub responds: bool,
        pub hears_peer: bool,
        /// A node of another cluster, or one with another list of nodes, is using the same key.
        pub shared: bool,
        /// The witness serves that node, and not this one.
        pub refuses: bool,
    }

    pub struct Peer {
        pub node: String,
        /// Who knows that it is alive: this node, the witness or another node.
        pub in_contact: Option<String>,
        /// It counts as fenced after the fencing delay.
        pub self_fences: bool,
        /// meatclient has confirmed that it is off, and it has not returned.
        pub confirmed_off: bool,
    }

    pub struct Awaited {
        pub node: String,
        /// The time until it counts as fenced, or `None` if it still gets votes or the voters do not respond.
        pub fenced_in_ms: Option<u64>,
    }
}
