//! The leads on disk.

use crate::groups::state::cluster::Cluster;
use ha_base::status::drbd::{Replica, State};

/// The text of the file: a line `NODE RESOURCE LEAD` for each lead that is in force.
pub fn stored(cluster: &Cluster) -> String {
    let mut text = String::new();
    for (resource, history) in cluster.disks.histories.iter().filter(|(_, history)| history.lead > 0) {
        text += &format!("{} {resource} {}\n", cluster.me, history.lead);
    }
    for peer in cluster.peers.values() {
        for replica in peer.disks.replicas.iter().filter(|replica| replica.lead > 0) {
            text += &format!("{} {} {}\n", peer.name, replica.resource, replica.lead);
        }
    }
    text
}

pub fn restore(cluster: &mut Cluster, text: &str) {
    for line in text.lines().filter(|line| !line.trim().is_empty()) {
        let Some((node, resource, lead)) = parse_line(line) else {
            log::error!(
                "hb_drbd has a corrupt line, which is ignored; check that the node with the latest DRBD data is the owner"
            );
            continue;
        };
        if cluster.me == *node {
            cluster.disks.histories.entry(resource.to_owned()).or_default().lead = lead;
        } else if let Some(peer) = cluster.peers.values_mut().find(|peer| peer.name == *node) {
            peer.disks.has_left = true;
            peer.disks.replicas.push(Replica {
                lead,
                ..Replica::new(resource, State::Unknown)
            });
        }
    }
}

fn parse_line(line: &str) -> Option<(&str, &str, u64)> {
    let mut words = line.split_ascii_whitespace();
    Some((words.next()?, words.next()?, words.next()?.parse().ok()?))
}
