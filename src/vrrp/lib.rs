//! hb_vrrp, a VRRP daemon that reads keepalived.conf.
//!
//! * [`conf`]: the configuration parser;
//! * [`check`]: scheduling and debouncing of scripts;
//! * [`packet`]: encoding and decoding adverts;
//! * [`machine`]: the VRRP state machine;
//! * [`servers`]: the health of real servers;
//! * [`stall`]: the detection of a hung script thread;
//! * [`run`]: the program.
//!
//! Everything except `run` is pure, so the same state machine runs in the daemon and in the simulator.

#![forbid(unsafe_code)]

pub mod check;
pub mod conf;
pub mod machine;
pub mod packet;
pub mod run;
pub mod servers;
pub mod stall;
