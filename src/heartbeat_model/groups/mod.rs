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
//! [`Groups`] receives the events, and calls the parts in a fixed order. Each part works on the cluster state. If it needs
//! another part, that is a parameter. The parts are in layers, each of which imports only those before it:
//!
//! 1. `execution`: the resources on this node, and the choice of their scripts
//! 2. `state`: the groups and the peers
//! 3. `configuration`: the haresources that is in force
//! 4. `selection`: which node should run a group
//! 5. `protection`: fencing, quorum and leases
//! 6. `addresses`: what the network shows about the virtual IPs
//! 7. `ownership`: moves, conflicts, repairs and reloads
//! 8. `exchange`: the messages between nodes
//!
//! The other files here have the methods of [`Groups`], and what needs all its parts: the `gate`, which says whether a resource
//! may be started now, the `report` for the status, and the `invariants` that must hold after every event.

mod addresses;
mod barred_disks;
mod commands;
mod configuration;
mod events;
mod exchange;
mod execution;
mod gate;
mod invariants;
pub mod lookout;
pub mod manager;
mod ownership;
mod protection;
pub mod report;
mod selection;
mod sequencing;
mod starts;
mod state;

#[cfg(test)]
mod tests;

pub use addresses::duplicates;
pub use addresses::tickle;
pub use exchange::messages;
pub use manager::Groups;
pub use ownership::by_name;
pub use ownership::full_disks;
pub use ownership::inheritance;
pub use ownership::maintenance;
pub use ownership::repair;
pub use ownership::strays;
pub use protection::fencing;
pub use protection::lease;
pub use state::cluster::GroupOrder;
pub use state::common_settings;
pub use state::contact;
pub use state::fitness;
pub use state::group;
pub use state::health;
pub use state::inspection;
pub use state::marks;
pub use state::peer;
pub use state::place;
pub use state::readiness;
pub use state::service_files;
pub use state::set;
pub use state::set::Set;
pub use state::task;
pub use state::task::Task;
