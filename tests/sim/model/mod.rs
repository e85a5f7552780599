//! A cluster of [`ha_heartbeat_model::Daemon`]s on a virtual clock, with seeded networks, machines, scripts and faults, and
//! the invariants that must hold after every step.
//!
//! The simulation is deterministic: the same seed gives the same trace. It serves for tests, and for trying out a
//! configuration before it is deployed.
//!
//! * `plan`: the configuration, the failure probabilities, and the faults with their times
//! * `layout`: the lines of haresources, and what each resource needs
//! * `net`: connectivity, with loss, delay, reordering, duplication and cuts
//! * `machine`: one machine with its daemon, scripts and resources; `defect`: its lasting faults; `drbd`: a mirrored disk
//! * `program`, `hb3`: the daemon on a machine, either ours or a model of heartbeat 3.0.6
//! * `cluster`: the clock and the event queue, with submodules for faults, scripts, clients, devices, leases, quorum and queries
//! * `watch`: the invariants, with `copies`, `progress`, `demand`, `harm`, `storage` and `pause`; `violation`: their names
//! * `world`, `history`: the facts that they share; `evidence`: which checks could have failed
//! * `trace`: what happened, and its hash

#![allow(
    dead_code,
    unused_imports,
    reason = "each program that simulates clusters uses only part of the model"
)]

pub mod cluster;
mod copies;
pub mod defect;
pub mod demand;
pub mod drbd;
pub mod evidence;
mod harm;
mod hb3;
mod history;
pub mod layout;
pub mod machine;
mod net;
mod pause;
pub mod plan;
mod program;
mod progress;
mod storage;
pub mod trace;
pub mod violation;
mod watch;
mod world;

pub use cluster::Sim;
pub use plan::{Config, Fault, Plan};
pub use violation::Invariant;
