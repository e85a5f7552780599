//! The messages between the master and the lookout process: an initial message, then requests from the core and events
//! for it.

use ha_base::ids::NodeName;
use ha_base::record;

record! {
    /// The first message, from the master.
    pub struct Begin {
        pub me: NodeName,
        pub debug: u8,
        /// The real-time priority, if ha.cf requests one.
        pub priority: Option<u8>,
    }
}
