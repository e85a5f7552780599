//! The tasks that groups delegate. The same type is used here, in the master process that runs them, and in the
//! simulator.

use super::bequest::Inheritance;
use ha_base::ids::{JobId, NodeName};
use ha_base::record;
use ha_base::time::{Duration, Instant};
use ha_scripts::job::{Command, FenceCommand};
use std::fmt;
use std::net::{IpAddr, SocketAddr};

record! {
    /// Work for the master process.
    pub enum Task {
        /// Run a script. It completes with a [`crate::Event::JobEnded`].
        Run { job: JobId, command: Command },
        /// Terminate this script or fence agent as if it had timed out.
        Abort { job: JobId },
        /// Run a STONITH device. It completes like a script.
        Fence { job: JobId, command: FenceCommand },
        /// Reset this machine, which cannot stop a resource. A peer then fences it, and takes over.
        Reset,
        /// Bring up some DRBD resources, and query all. It completes like a script, whose output is a JSON list of replicas.
        Survey { job: JobId, names: Vec<String>, to_bring_up: Vec<String>, with_settings: bool, limit: Duration },
        /// Save this for the process that takes over if this one dies.
        Remember { groups: Inheritance },
        /// Load the edit of haresources that has this digest. The reply is a [`crate::Event::Reload`], or a
        /// [`crate::Event::Edited`] if the file has changed again.
        LoadEdit { digest: String },
        /// From now on, each [`crate::Event::Inspected`] is to have the UUIDs of these devices.
        Identify { devices: Vec<String> },
        /// Read the services' files again. The reply is a [`crate::Event::ServiceFiles`] with this number.
        Compare { number: u64 },
        /// Renew the leases of these addresses, counting from the heartbeat at `at`. The reply is a
        /// [`crate::Event::Renewed`].
        Renew { number: u64, at: Instant, addresses: Vec<Leased> },
        /// Make these client addresses permanent. The reply is an empty [`crate::Event::Renewed`].
        Keep { number: u64, addresses: Vec<IpAddr> },
        /// Remove these addresses immediately, regardless of their scripts. The state of their groups does not change.
        Drop { addresses: Vec<String> },
        /// A request for the lookout process.
        Lookout { ask: AddressRequest },
        /// The reply is a [`crate::Event::Pong`], from the thread that runs the scripts.
        Ping,
        /// Kill this process of a `respawn` line, so that its program is started again.
        Replace { pid: u32 },
    }
}

record! {
    /// An address in a renewal.
    #[derive(PartialOrd, Ord)]
    pub enum Leased {
        /// A group's address, as written in haresources.
        Group { address: String },
        /// An address that a client program has added. It gets a lease if it has none.
        Client { ip: IpAddr },
    }
}

impl Leased {
    pub fn group(address: &str) -> Self {
        let address = address.to_owned();
        Self::Group { address }
    }
}

impl fmt::Display for Leased {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Group { address } => address.fmt(f),
            Self::Client { ip } => ip.fmt(f),
        }
    }
}

/// The two endpoints of a TCP connection, ours first.
pub type Ends = (SocketAddr, SocketAddr);

record! {
    /// A request to the lookout process. Addresses are written as in haresources.
    pub enum AddressRequest {
        /// Watch these addresses. `held` are on this node, and `all` are in haresources. With `connections`, also report
        /// the connections to the held addresses.
        Watch {
            held: Vec<String>,
            all: Vec<String>,
            connections: bool,
        },
        /// Probe whether another host answers for these addresses. The reply is an `AddressEvent::Answered`.
        Whether {
            number: u64,
            addresses: Vec<String>,
        },
        Announce {
            addresses: Vec<String>,
        },
        /// Log it when one of these nodes sends to a UDP port that is not among `ports`.
        Search {
            nodes: Vec<NodeName>,
            ports: Vec<u32>,
        },
        /// Send tickle ACKs, so that the clients notice that these connections are gone.
        Tickle {
            connections: Vec<Ends>,
        },
    }
}
