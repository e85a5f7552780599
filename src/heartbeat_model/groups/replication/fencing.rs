//! What the groups and [`crate::drbd_fencing`] tell each other.

use crate::groups::cluster::Cluster;
use crate::groups::group::Group;
use crate::groups::replication::used_by;
use ha_base::status::drbd::{Bar, Replica};

/// The group's first resource that this node must not promote.
pub fn barred<'a>(cluster: &'a Cluster, group: &'a Group) -> Option<(&'a Replica, Bar)> {
    used_by(&cluster.disks.replicas, group).find_map(|replica| Some((replica, replica.barred?)))
}
