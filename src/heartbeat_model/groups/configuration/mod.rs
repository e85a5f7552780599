//! What is safe while the nodes have different haresources files.
//!
//! * `files`: the exchange of the files, and their conflicts; `additions`: stop before start
//! * `edit`: a file that has not been reloaded; `storage`: what the owner has and our file lacks
//! * `drift`: the same question for the services' own files

pub mod additions;
pub mod drift;
pub mod edit;
pub mod files;
pub mod storage;
