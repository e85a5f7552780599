//! What this node knows about its groups and its peers. Every later layer works on this.
//!
//! * `cluster`: the groups, the peers and the orders; `pace`: when they are evaluated; `task`, `say`: what can be ordered
//! * `group`: one group; `failures`, `place`, `links`, `health`, `readiness`: what else is known about it
//! * `families`, `set`: how groups are combined; `obstacle`: why one may not start; `resource_id`: a resource in messages
//! * `peer`: a peer's claims; `peer_file`: its haresources; `hb3`: the adapter for heartbeat 3.0.6 peers
//! * `fitness`, `devices`, `disks`, `inspection`, `common_settings`, `service_files`: how the nodes compare
//! * `marks`: what all nodes store
//! * `cables`, `contact`: the interfaces of this node, and whether it is cut off; `master`: whether it can run scripts
//! * `bequest`: what the next core or daemon learns

pub mod bequest;
pub mod cables;
pub mod cluster;
pub mod common_settings;
pub mod contact;
pub mod devices;
pub mod disks;
pub mod failures;
pub mod families;
pub mod fitness;
pub mod group;
pub mod hb3;
pub mod health;
pub mod inspection;
pub mod links;
pub mod marks;
pub mod master;
pub mod obstacle;
pub mod pace;
pub mod peer;
pub mod peer_file;
pub mod place;
pub mod readiness;
pub mod resource_id;
pub mod say;
pub mod service_files;
pub mod set;
pub mod task;
