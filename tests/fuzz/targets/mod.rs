//! The fuzz targets. Each function passes arbitrary bytes to code that handles untrusted input, and panics if that code
//! panics or violates an invariant. Used by libFuzzer (`tests/fuzz/bin`) and by `tests/programs/fuzz_corpus.rs`.

mod cluster;
mod files;
mod http;
mod messages;
mod witness;

pub use cluster::cluster;
pub use files::{authkeys, ha_cf, haresources, state};
pub use http::http;
pub use messages::{fifo, neighbour, netlink, packet, records, serial};
pub use witness::witness;

/// The name and function of a target.
pub type Target = (&'static str, fn(&[u8]));

/// All targets.
pub const ALL: &[Target] = &[
    ("packet", packet),
    ("cluster", cluster),
    ("fifo", fifo),
    ("records", records),
    ("ha_cf", ha_cf),
    ("haresources", haresources),
    ("authkeys", authkeys),
    ("netlink", netlink),
    ("neighbour", neighbour),
    ("serial", serial),
    ("state", state),
    ("http", http),
    ("witness", witness),
];
