//! The drivers that run the pure state machine as processes.
//!
//! * `start`: the `heartbeat` command: check, start, stop, reload, status
//! * `daemon`: the entry point of heartbeatd, which contains the following processes
//! * `master`: runs as root; opens media, runs scripts, and connects [`crate::supervisor`] to the other processes
//! * `core`: unprivileged; connects [`crate::Daemon`] to the sockets, the FIFOs and the clock
//! * `heir`: a spare master, which sleeps until the master dies
//! * `lookout`: monitors the virtual IPs locally and on the network, with only raw packet privileges
//! * `client`: the launcher for a `respawn` client
//! * `respawn_file`, `held_file`: the lists of clients and of groups, for a start after all processes were killed
//! * `watchdog`: the device that resets the machine
//! * `quorum_files`: the quorum lease in /run
//! * `lease`: the master's renewal of held addresses
//! * `link`: the messages between the master and the core
//! * `say`: how those messages are queued while the other process is not reading
//! * `access`: privileged work for API clients: `apiauth` names and signals
//! * `node_files`: hostcache, delhostcache and hb_peers on disk
//! * `role`: the role of this process
//! * `logger`: the log format and destinations; `log_problems`: errors from the log, for the list of problems
//! * `status_causes`: problems that begin and end; the search for dead nodes
//! * `status_report`, `status_file`: the status file, which cl_status reads if the daemon hangs
//! * `systemd`: keepalive notifications for heartbeat's unit
//! * `state_writer`: the thread that writes the state files, because a disk may hang
//! * `state`: the generation and uuid files, which survive a power failure
//!
//! Any one process may die. The master restarts the core, heir and lookout processes, and the heir replaces the master.
//! Held groups stay up, and the peers see a new generation.

pub mod access;
pub mod client;
pub mod core;
pub mod daemon;
pub mod file_faults;
mod heir;
pub mod held_file;
mod lease;
mod lease_thread;
pub mod link;
mod log_problems;
pub mod logger;
pub mod lookout;
pub mod master;
pub mod node_files;
mod quorum_files;
mod reload_report;
pub mod respawn_file;
pub mod role;
mod say;
pub mod start;
pub mod state;
mod state_writer;
mod status_causes;
pub mod status_file;
mod status_report;
mod systemd;
pub mod watchdog;
