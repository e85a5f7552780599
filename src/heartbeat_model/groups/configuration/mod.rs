//! One haresources is in force. The nodes compare its *shape*, and load a new one together.
//!
//! * `files`: what the nodes report about their files; `names`: a group that has another name on a peer
//! * `edit`: when a file on disk comes into force; `removals`: what it adds waits for what it removes
//! * `storage`: what the last owner had, and our file lacks
//! * `drift`: differences between the services' own files; `comparison`: a command waits until they have been read
//!
//! [`super::selection::shapes`] decides between two shapes that are loaded at the same time.

pub mod comparison;
pub mod drift;
pub mod edit;
pub mod files;
pub mod names;
pub mod removals;
pub mod storage;
