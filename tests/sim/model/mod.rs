//! A cluster of [`ha_heartbeat_model::Daemon`]s on a virtual clock, with seeded networks, machines, scripts and faults, and
//! the invariants that must hold after every step.
//!
//! The simulation is deterministic: the same seed gives the same trace. It serves for tests, and for trying out a
//! configuration before it is deployed.
//!
//! * `plan`: the configuration, the failure probabilities, and the faults with their times
//! * `draft`, `incident`: the sites of random plans, and their kinds of incident, each with its end
//! * `schedule`: numbered random plans, and the shrinking of failing ones; `ending`: their quiet periods
//! * `net`: connectivity, with loss, delay, reordering, duplication and cuts
//! * `machine`: one machine with its daemon, scripts and resources; `drbd`: a mirrored disk
//! * `program`, `hb3`: the daemon on a machine, either ours or a model of heartbeat 3.0.6
//! * `cluster`: the clock and the event queue, with submodules for faults, scripts, clients, devices, leases, quorum and queries
//! * `watch`, `progress`, `harm`, `storage`, `pause`: the invariants; `world`: the facts that they share
//! * `evidence`: which checks could have failed, and which known faults occurred
//! * `trace`: what happened, and its hash

#![allow(
    dead_code,
    unused_imports,
    reason = "each program that simulates clusters uses only part of the model"
)]

pub mod cluster;
pub mod draft;
pub mod drbd;
mod ending;
pub mod evidence;
mod harm;
mod hb3;
pub mod incident;
pub mod machine;
mod net;
mod pause;
pub mod plan;
mod program;
mod progress;
pub mod schedule;
pub mod storage;
pub mod trace;
mod watch;
mod world;

pub use cluster::Sim;
pub use plan::{Config, Fault, Plan};
pub use schedule::Schedule;
