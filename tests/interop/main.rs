//! Mixed clusters in the lab, with the real heartbeat 3.0.6 on one node and this version on the other.
//!
//! A scenario runs with this version as the primary, as the secondary, or as both in two labs; see `bed::either_side`.
//! Afterwards, the 3.0.6 log must have no ERROR lines except those in `bed::KNOWN` and `Setup::known`. Each
//! measured step is printed as a row for the table in result.md: `ROW | scenario | as primary | as secondary`.
//!
//! Without root or without the packages (which `tests/interop/packages` downloads), the tests print `SKIPPED: reason`
//! and pass.

mod bad_cable;
mod bed;
mod clients;
mod differential;
mod failing;
mod families;
mod ipfail;
mod keys;
mod leaving;
mod legacy;
mod media;
mod moves;
#[path = "../common/observer.rs"]
mod observer;
mod partition;
mod replacement;
mod self_test;
mod starting;
#[path = "../common/wait.rs"]
mod wait;
