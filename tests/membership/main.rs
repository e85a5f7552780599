//! The membership protocol of crmd on a virtual network: partitions, replication and faults.
//!
//! A failing schedule is identified by its seed. `HA_TEST_SEED=… HA_TEST_COUNT=1 HA_TEST_LOG=1` reruns it with the
//! nodes' logs, and `HA_TEST_TALK=1` prints their messages.

mod bed;
mod commits;
mod faults;
mod fencing;
mod fencing_bed;
mod partitions;
mod random;

use random::seeds;
