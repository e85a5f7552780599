//! A cluster on one machine: nodes built from namespaces that run the real programs, with fault injection and a
//! monitoring client.
//!
//! Tests and `hb_lab` use [`Lab`]. Each lab has one switch process ([`switch`]), which owns the virtual network and is
//! the parent of one keeper ([`keeper`]) per node. A keeper is PID 1 of its node, so when it exits, the kernel kills
//! the node's processes and destroys its network. The keepers exit with the switch. A crashed lab therefore leaves only
//! its directory, which the next `up` of that name removes.
//!
//! ```text
//! node1 ─ eth0 ┐
//! node2 ─ eth0 ┤ switch: hands frames on, or loses them as told (cut, loss)
//! client─ eth0 ┘
//! ```
//!
//! * [`handle`], [`options`], `verbs`, [`demo`]: the API, the `hb_lab` commands and the demo;
//! * [`plan`], [`site`], [`files`]: the topology, the requirements of a site's configuration, and the directories;
//! * [`rehearsal`]: keeping a site's configuration away from the host;
//! * [`drill`], `events`: one lab for each fault, and the record of what happened in it;
//! * [`vrrp`]: nodes that run hb_vrrp; [`witness`], `watchdog`: the quorum protocol;
//! * `control`, `machine`, `network`, `fabric`: the switch's control protocol, nodes, cables and forwarding logic;
//! * [`watch`], [`probe`], [`timeline`]: probing the owner of an address every millisecond;
//! * [`hb3`]: nodes that run heartbeat 3.0.6; [`service`]: a small TCP service and its client.
//!
//! The switch runs in user space instead of using a kernel bridge. It can therefore block one pair of nodes or one
//! direction, or drop a fraction of frames, without iptables, kernel modules or root.

#![forbid(unsafe_code)]

pub mod control;
pub mod demo;
pub mod drill;
mod events;
pub mod fabric;
pub mod files;
pub mod handle;
pub mod hb3;
pub mod keeper;
mod machine;
mod network;
pub mod options;
pub mod plan;
pub mod probe;
pub mod rehearsal;
pub mod service;
pub mod site;
pub mod switch;
pub mod timeline;
pub mod verbs;
pub mod vrrp;
pub mod watch;
mod watchdog;
pub mod witness;

pub use handle::{Inside, Lab};
pub use options::{Config, Options};
pub use timeline::{Gap, Span, Timeline};
pub use watch::Watcher;

/// The node that observes the cluster. It runs no cluster software.
pub const CLIENT: &str = "client";
