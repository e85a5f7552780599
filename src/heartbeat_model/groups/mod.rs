//! The v1 resource manager, which decides which node holds each haresources group.
//!
//! This module does no I/O. The node that runs a group is authoritative for it. Every resource manager message carries
//! the sender's *claims* (`hb_groups`), the newest message wins, and everything else follows from the claims:
//!
//! * A group that no live node claims is an *orphan*. `placement` decides which node starts it, with the same
//!   result on every node.
//! * If two nodes claim a group (after a partition or a stall), [`place::keeper`] decides which keeps it, and the other
//!   stops it. Nothing else moves.
//! * A *handover* keeps the claim as `moving=TAKER` until the taker claims the group, so the group never becomes an
//!   orphan in transit, whichever node dies. For a taker that cannot read claims, the move itself reserves the group.
//!
//! The messages are those of heartbeat 3.0.6 (`starting`, `resource`, `ask_resources`, `shutdone`, `hb_takeover`,
//! `ip-request`). A peer that runs 3.0.6 itself sends no claims, so an adapter derives them.
//!
//! [`Groups`] receives the events and calls the parts in a fixed order. Each part works on the `cluster`. If it needs
//! another part, that is a parameter.
//!
//! * `manager`, `events`, `commands`, `starts`, `lookout`: the methods of [`Groups`]
//! * `cluster`: the groups, the peers and the orders; `pace`, `clock`: when they are evaluated
//! * `group`: one group, with its resources and their tasks; `failures`, `place`, `peer`: what is known about it elsewhere
//! * `scripts`, `task`: the orders that the master carries out
//! * `siblings`: groups with the same preferred node; `needs`: their dependencies
//! * `sequencer`: which script runs next; `sequencing`: carrying that out
//! * `gate`: whether a resource may be started now; `placement`: which node starts it
//! * `invariants`: what must hold after every event
//! * `candidates`: which node is given a group; `failover`: moving the family of a line that has failed
//! * `orphans`, `conflicts`: groups with no owner or with two; `ended`: groups that have reached their goal
//! * `report`, `health`, `holdings`: external views of the groups
//! * `announcer`, `messages`: sending and receiving claims; `changes`: incremental updates for many groups
//! * `moves`: standby, takeover and failback; `by_name`: named groups and dry runs; `legacy`: moves in legacy mode
//! * `shutdown`: a clean shutdown; `batched_release`: releasing many addresses in batches
//! * `hb3`: the adapter for heartbeat 3.0.6 peers; `set`: `local` and `foreign`
//! * `fencing`: powering off a dead node before its groups are taken over
//! * `quorum`: claims that need a grant, and self-fencing
//! * `readiness`: why this node could not serve a peer's groups; `fitness`: how the nodes compare
//! * `replication`: DRBD, and which nodes have the latest data
//! * `repair`: restarting a failing group in place, or failing it over
//! * `lease`: addresses that expire unless this node sends heartbeats and its master responds
//! * `inquiry`: probing the addresses of an unowned group
//! * `losses`, `duplicates`: addresses that have disappeared, or that another host has too
//! * `cables`: interfaces that are down or have no carrier; `carrier`: the groups on such interfaces
//! * `contact`: whether this node is cut off; `cut_off`: what it then does with its groups
//! * `reload`: applying an edited haresources; `files`, `layout`: nodes whose files differ; `additions`: stop before start
//! * `inheritance`: what the next core or daemon learns about the groups, and how it continues
//! * `inspection`: what each node finds on its own machine
//! * `strays`: services that are running here although another node has their group
//! * `marks`: what all nodes store; `maintenance`: standbys and pauses; `split_brain`: the record of conflicts
//! * `common_settings`: settings that differ between nodes
//! * `tickle`: sharing the connections to virtual IPs with the next owner

mod additions;
mod announcer;
mod barred_disks;
mod batched_release;
mod bequest;
pub mod by_name;
mod cables;
mod candidates;
mod carrier;
mod changes;
mod clock;
mod cluster;
mod commands;
pub mod common_settings;
mod conflicts;
pub mod contact;
mod counts;
mod cut_off;
mod disks;
pub mod duplicates;
mod ended;
mod events;
mod failover;
mod failures;
mod families;
pub mod fencing;
mod files;
pub mod fitness;
mod gate;
pub mod group;
mod hb3;
pub mod health;
mod holdings;
pub mod inheritance;
mod inquiry;
pub mod inspection;
mod invariants;
mod kinds;
mod layout;
pub mod lease;
mod legacy;
mod links;
pub mod lookout;
#[cfg(test)]
mod lookout_tests;
mod losses;
pub mod maintenance;
pub mod manager;
pub mod marks;
pub mod messages;
mod moves;
mod needs;
mod obstacle;
mod orphans;
mod pace;
pub mod peer;
mod peer_file;
pub mod place;
mod placement;
mod quorum;
pub mod readiness;
mod reload;
pub mod repair;
mod replication;
pub mod report;
mod resets;
mod say;
mod scripts;
mod sequencer;
mod sequencing;
pub mod set;
mod shutdown;
mod siblings;
mod split_brain;
mod starts;
mod stray_step;
pub mod strays;
pub mod task;
pub mod tickle;

#[cfg(test)]
mod tests;

pub use cluster::GroupOrder;
pub use manager::Groups;
pub(crate) use replication::NOTICED_WITHIN;
pub use set::Set;
pub use task::Task;
