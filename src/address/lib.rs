//! Virtual IPs: choosing an interface, adding and removing the address, and announcing it.
//!
//! This crate implements `IPaddr` and `send_arp`, and the daemons hold their addresses with a [`Keeper`]. It uses `wire` for
//! encoding and `sys` for sockets. It runs no external programs, so a takeover needs only a few milliseconds of system
//! calls.
//!
//! | Module | Purpose |
//! |---|---|
//! | [`spec`] | parsing and printing `IP[/MASK[/INTERFACE[/BROADCAST]]]` (pure) |
//! | [`place`] | deriving the interface, prefix and broadcast address (pure) |
//! | [`hold`] | adding, removing and finding addresses |
//! | `survey` | kernel dumps, cached for operations on many addresses |
//! | [`keeper`] | holding addresses and renewing their leases |
//! | [`lease_filter`] | sub-second leases with nf_tables |
//! | [`renewal_lock`] | waiting for a renewal in another process |
//! | [`resident`] | running `IPaddr` inside a daemon |
//! | `around` | restoring what the kernel deletes together with an address |
//! | `prefix_route` | keeping an IPv6 lease out of the route to its network |
//! | [`own_routes`] | restoring routes through an interface that has only virtual IPs |
//! | [`announce`] | gratuitous ARP and neighbour advertisements, with repeats |
//! | [`sockets`] | resetting the connections to an address before it is removed |
//! | [`agent`] | the `IPaddr` program: calling conventions, output and exit statuses |
//! | [`send_arp`] | the `send_arp` program |
//! | [`tickle`] | the `tickle_tcp` program |

#![forbid(unsafe_code)]

pub mod agent;
pub mod announce;
mod around;
pub mod hold;
pub mod keeper;
pub mod lease_filter;
pub mod own_routes;
pub mod place;
mod prefix_route;
pub mod renewal_lock;
pub mod resident;
pub mod send_arp;
pub mod sockets;
pub mod spec;
mod survey;
pub mod tickle;

#[cfg(test)]
mod tests;

pub use hold::{Added, Error, Held, add, add_in, as_listed, find, remove, remove_in};
pub use keeper::{Keeper, Renewal, Wanted};
pub use spec::{Spec, Style};
pub use survey::Survey;
