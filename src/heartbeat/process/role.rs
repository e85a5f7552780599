//! The role of a process (master, core, heir and so on), which is passed in environment variables. The process title is
//! only informative.

/// `master`, `core`, `heir`, `lookout` or `client`. Not set for a command.
pub const ROLE: &str = "HEARTBEAT_ROLE";
/// Set for a master that replaces another. It is the number of inherited descriptors: the checkpoint, the time of the
/// last heartbeat, and possibly the watchdog.
pub const RESUME: &str = "HEARTBEAT_RESUME";
/// Set, with `RESUME`, if descriptors for script outputs follow the others. It holds their titles, one per line.
pub const OUTPUTS: &str = "HEARTBEAT_OUTPUTS";
/// Set if descriptor 3 is waiting for the master's startup result.
pub const READY: &str = "HEARTBEAT_READY";
/// Set when log lines also go to standard error.
pub const FOREGROUND: &str = "HEARTBEAT_FOREGROUND";

/// What `ps` shows, in heartbeat 3.0.6's style.
pub use ha_ipc::pid_file::MASTER_TITLE;
pub const CORE_TITLE: &str = "heartbeat: core process";
pub const HEIR_TITLE: &str = "heartbeat: heir";
pub const LOOKOUT_TITLE: &str = "heartbeat: lookout";
pub const CLIENT_TITLE: &str = "heartbeat: client to be";
