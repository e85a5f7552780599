//! The messages between resource managers.
//!
//! * `announcer`, `messages`: sending and receiving claims; `changes`: incremental updates for many groups
//! * `holdings`: the sets that this node reports

pub mod announcer;
pub mod changes;
pub mod holdings;
pub mod messages;
