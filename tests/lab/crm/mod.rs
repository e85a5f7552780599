//! Tests of clusters with the crm. Other test programs include `harness.rs` without these tests.

mod alerts;
mod articles;
mod cuts;
mod debian;
mod documents;
mod failures;
pub mod fencing;
mod gaps;
mod harness;
mod history;
mod invalid;
mod kills;
mod leases;
mod libvirt;
mod links;
mod loss;
mod moves;
mod once;
mod order;
mod partitions;
mod pcs;
mod quorum;
mod storage;
mod two_nodes;
mod unique;

pub use harness::{Crm, THREE, TWO, dummy, stays, vip, xml};
