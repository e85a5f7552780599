//! What the groups and [`crate::drbd_fencing`] tell each other.

use super::used_by;
use crate::groups::state::cluster::Cluster;
use crate::groups::state::group::Group;
use ha_base::status::drbd::{Bar, Replica};

/// The group's first resource that this node must not promote.
pub fn barred<'a>(cluster: &'a Cluster, group: &'a Group) -> Option<(&'a Replica, Bar)> {
    used_by(&cluster.disks.replicas, group).find_map(|replica| Some((replica, replica.barred?)))
}
