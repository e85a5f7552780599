//! What is safe while the nodes have different haresources files.
//!
//! * `files`: the exchange of the files, and their conflicts; `additions`: stop before start
//! * `edit`: a file that has not been reloaded; `storage`: what the owner has and our file lacks

pub mod additions;
pub mod edit;
pub mod files;
pub mod storage;
