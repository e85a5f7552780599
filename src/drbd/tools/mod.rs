//! The `drbddisk` resource script and the `drbdctl` administration tool. Both run `drbdadm` and `drbdsetup`, and leave
//! the parsing and decisions to the pure modules of [`crate`].
//!
//! * [`programs`]: running the DRBD tools with a timeout;
//! * [`inspect`]: the state and users of local devices;
//! * [`disk`]: the drbddisk program;
//! * [`ctl`]: the drbdctl program;
//! * [`survey`]: the daemon's regular query;
//! * [`perform`]: one recovery step on this node;
//! * [`answer`]: one recovery step requested by another node;
//! * [`recover`]: a complete recovery on both nodes.

pub mod answer;
pub mod ctl;
pub mod disk;
pub mod inspect;
pub mod perform;
pub mod programs;
pub mod recover;
pub mod survey;
