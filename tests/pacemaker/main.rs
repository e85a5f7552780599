//! Compares our crm with a live Pacemaker. README.md describes the method.

mod bed;
mod case;
mod compare;
mod databases;
mod execution;
mod intended;
#[path = "../common/pacemaker.rs"]
mod pacemaker;
#[path = "../membership/random.rs"]
mod random;
mod transcript;
#[path = "../common/wait.rs"]
mod wait;

const ROOT: &str = env!("CARGO_MANIFEST_DIR");
