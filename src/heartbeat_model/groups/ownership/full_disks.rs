//! A service that fails while its file system is full does not fail over, because the other nodes have the same data. The
//! file system stays mounted, so that the administrator can make room.
//!
//! The latest measurement counts. `Filesystem` reports one before each start of a service, and hb_monitor in between.

use crate::groups::state::cluster::Cluster;
use crate::groups::state::group::Group;
use ha_base::ids::ResourceName;
use ha_base::msg::Message;
use ha_conf::ResourceSpec;
use ha_conf::haresources::Role;
use ha_scripts::facts::{self, Fact};
use ha_scripts::job::Outcome;

/// A message from hb_monitor: the file system of `resource` is full if the message has the field `full`.
pub const ROOM: &str = "hb_room";
const RESOURCE: &str = "resource";
const FULL: &str = "full";

pub fn message(resource: &ResourceName, is_full: bool) -> Message {
    let message = Message::new(ROOM).with(RESOURCE, resource.as_str());
    if is_full { message.with(FULL, "1") } else { message }
}

pub(crate) fn reported(cluster: &mut Cluster, message: &Message) {
    if let Some(Ok(resource)) = message.get(RESOURCE).map(str::parse) {
        note(cluster, &resource, message.get(FULL).is_some());
    }
}

pub(crate) fn script_ended(cluster: &mut Cluster, resource: &ResourceSpec, outcome: &Outcome) {
    if let Some(Fact::Mount(mount)) = facts::find(&outcome.output) {
        note(cluster, &resource.name, mount.is_full_disk());
    }
}

fn note(cluster: &mut Cluster, resource: &ResourceName, is_full: bool) {
    let were_full: Vec<bool> = (cluster.groups.iter().map(|group| full_disk(cluster, group).is_some())).collect();
    for group in &mut cluster.groups {
        group.note_room(resource, is_full);
    }
    for (i, was_full) in were_full.into_iter().enumerate() {
        // The failures so far say nothing about this node.
        if was_full && full_disk(cluster, &cluster.groups[i]).is_none() {
            cluster.groups[i].failures.forget_restarts(cluster.clock.now());
        }
    }
}

fn full_disk<'a>(cluster: &'a Cluster, group: &'a Group) -> Option<&'a ResourceSpec> {
    let earlier = group.providers.iter().map(|provider| &cluster.groups[provider.line]);
    let mut members = [group].into_iter().chain(earlier).flat_map(|line| line.members().all());
    Some(&members.find(|member| member.is_full && member.may_be_up())?.spec)
}

/// The full file system that may be why this resource of the group has failed.
pub(crate) fn blamed<'a>(cluster: &'a Cluster, group: &'a Group, failed: &ResourceSpec) -> Option<&'a ResourceSpec> {
    full_disk(cluster, group).filter(|_| Role::of(failed) == Role::Service)
}

/// Puts the cause before the symptom.
pub(crate) fn explain(disk: &ResourceSpec, why: &str) -> String {
    let directory = disk.args.get(1).map_or(disk.name.as_str(), String::as_str);
    format!("{directory} is full, and stays mounted so that you can make room; {why}")
}
