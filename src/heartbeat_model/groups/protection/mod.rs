//! What keeps a group from running twice when nodes lose contact.
//!
//! * `fencing`: powering off a dead node before its groups are taken over
//! * `quorum`: claims that need a grant, and self-fencing; `resets`: self-fencing for a failed stop
//! * `lease`: addresses that expire unless this node sends heartbeats and its master responds
//! * `cut_off`: what a node that is cut off does with its groups

pub mod cut_off;
pub mod fencing;
pub mod lease;
pub mod quorum;
pub mod resets;
