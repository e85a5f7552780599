//! The `drbddisk` resource script and the `drbdctl` administration tool. Both run `drbdadm` and `drbdsetup`, and leave
//! the parsing and decisions to the pure modules of [`crate`].
//!
//! * [`programs`]: running the DRBD tools with a timeout;
//! * [`inspect`]: the state and users of local devices;
//! * [`disk`]: the drbddisk program;
//! * [`ctl`]: the drbdctl program;
//! * [`survey`]: the daemon's regular query; `settings`: whether fencing is configured;
//! * `fence_peer`: DRBD's handler; `accept_loss`: overriding it; `daemon`: their questions to heartbeat;
//! * [`perform`]: one recovery step on this node;
//! * [`answer`]: one recovery step requested by another node;
//! * [`recover`]: a complete recovery on both nodes.

mod accept_loss;
pub mod answer;
pub mod ctl;
mod daemon;
pub mod disk;
mod fence_peer;
pub mod inspect;
pub mod perform;
pub mod programs;
pub mod recover;
mod resync;
mod settings;
pub mod survey;
