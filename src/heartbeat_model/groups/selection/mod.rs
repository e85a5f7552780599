//! Which node should run a group.
//!
//! * `placement`: which node starts an unowned group; `candidates`: which node is given one
//! * `siblings`: keeping a family together; `needs`: the dependencies between its lines
//! * `shapes`: which of two different files is in force
//! * `replication`: DRBD, and which nodes have the latest data

pub mod candidates;
pub mod needs;
pub mod placement;
pub mod replication;
pub mod shapes;
pub mod siblings;
