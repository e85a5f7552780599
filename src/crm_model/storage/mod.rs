//! Cluster file systems. Their lock manager has its own membership, from corosync or o2cb, and relies on our fencing.
//!
//! * [`corosync`]: corosync's nodes and timers
//! * [`dlm`]: whether a failure that dlm_controld reports has been fenced
//! * [`hazards`]: the settings with which a failure would end in an outage or in corruption

pub mod corosync;
pub mod dlm;
pub mod hazards;
#[cfg(test)]
mod tests;
