//! What is safe while the nodes have different haresources files.
//!
//! * `files`: the exchange of the files, and their conflicts; `additions`: stop before start

pub mod additions;
pub mod files;
