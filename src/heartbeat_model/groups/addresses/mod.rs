//! What the network shows about the virtual IPs.
//!
//! * `inquiry`: probing the addresses of an unowned group
//! * `losses`, `duplicates`: addresses that have disappeared, or that another host has too
//! * `tickle`: sharing the connections to virtual IPs with the next owner

pub mod duplicates;
pub mod inquiry;
pub mod losses;
pub mod tickle;
