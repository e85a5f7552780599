//! Runs resource scripts, each with its own process group, closed descriptors, /dev/null as stdin, a timeout and
//! captured output.
//!
//! * [`runner`]: starts and supervises scripts and other programs;
//! * [`left`]: scripts left running by a previous master;
//! * [`fence`]: STONITH devices and their calling conventions;
//! * [`find`]: the script search path;
//! * [`output`]: logs a script's output and keeps its tail;
//! * [`environment`]: the complete environment of scripts;
//! * [`packages`]: repairs that wait for the package manager;
//! * [`mount_point`]: the files that a mount hides, and their users; [`descriptors`]: what a process has open;
//! * [`rc`]: runs rc.d scripts, one at a time;
//! * [`ocf`]: OCF agents as resource scripts; [`unit`]: systemd units as resources;
//! * [`job`]: requests and results; [`agent`]: agent names; [`surroundings`]: where agents are on this host;
//! * [`status`]: interprets the output and exit status of `status`;
//! * [`facts`]: what the supplied scripts report besides; [`exits`]: the processes that they name;
//! * [`time_limit`]: enforces timeouts with SIGTERM and SIGKILL, and finally abandons the process.
//!
//! May use `sys`. Used by the master and by the commands. No call blocks on a script, no script runs indefinitely, and
//! every requested script is reported exactly once.

#![forbid(unsafe_code)]

pub mod agent;
pub mod descriptors;
pub mod environment;
pub mod exits;
pub mod facts;
pub mod fence;
pub mod find;
pub mod job;
pub mod left;
pub mod mount_point;
pub mod ocf;
pub mod output;
pub mod packages;
pub mod rc;
pub mod runner;
pub mod status;
pub mod surroundings;
pub mod time_limit;
pub mod unit;

pub use environment::script_env;
pub use runner::{Ended, Jobs, run_to_end};
