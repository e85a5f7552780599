//! A line that ends with storage, and the later lines of its family, which rely on it. Unlike other [`super::siblings`],
//! no command separates them, and a service never starts while its storage is on another node.

use super::cluster::Cluster;
use super::group::Group;
use super::placement::Candidate;
use super::siblings;
use super::turns::Ordering;

/// The lines of a family from the first one that ends with storage.
pub(super) fn bound_lines<'a>(cluster: &'a Cluster, family: &'a [usize]) -> impl Iterator<Item = &'a Group> {
    siblings::members(cluster, family).skip_while(|line| line.final_storage().is_none())
}

/// How much the other lines may rely on this one. If a family is running apart, its unowned lines join the highest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Weight {
    Addresses,
    /// Any script might provide storage.
    Service,
    Storage,
}

impl Weight {
    pub fn of(line: &Group) -> Self {
        if line.final_storage().is_some() {
            Self::Storage
        } else if line.spec.has_service() {
            Self::Service
        } else {
            Self::Addresses
        }
    }
}

/// Whether the line ends with storage, and another node has it or is to start it.
fn is_elsewhere(cluster: &Cluster, line: &Group) -> bool {
    if !line.is_stopped() || line.final_storage().is_none() || line.place.is_reserved_for(&cluster.me) {
        return false;
    }
    let is_for_peer = matches!(&line.place.candidate, Candidate::Node(node) if *node != cluster.me);
    is_for_peer || cluster.peers.values().any(|peer| peer.alive && peer.holds(line.key()))
}

/// The earlier line whose storage the group's services need, if that is not going to be on this node.
pub(super) fn absent_line<'a>(cluster: &'a Cluster, group: &Group) -> Option<&'a Group> {
    if group.ordering != Ordering::WithAll {
        return None;
    }
    let family = siblings::family_of(cluster, group);
    let lines = family.iter().map(|i| &cluster.groups[*i]);
    lines
        .take_while(|line| line.spec.line < group.spec.line)
        .find(|line| is_elsewhere(cluster, line))
}

/// Releases the lines that are waiting to start a service whose storage is elsewhere. If an edit has left the storage of
/// a family on several nodes, it joins the first as soon as a service is waiting for all of it.
pub(super) fn release_stranded_lines(cluster: &mut Cluster) {
    for f in 0..cluster.families.len() {
        let family = cluster.families[f].clone();
        let Some(first) = siblings::members(cluster, &family).position(|line| is_elsewhere(cluster, line)) else {
            continue;
        };
        let mut has_unowned_follower = false;
        for i in family[first + 1..].iter().rev() {
            let line = &cluster.groups[*i];
            if line.ordering != Ordering::WithAll {
                continue;
            }
            has_unowned_follower |= matches!(line.place.candidate, Candidate::Node(_)) && line.is_stopped();
            let is_waiting = line.needs_earlier_lines() && !line.awaits_resume();
            let is_awaited =
                has_unowned_follower && line.final_storage().is_some() && line.is_idle() && !line.is_paused;
            if is_waiting || is_awaited {
                let why = format!("it needs group {}", cluster.groups[family[first]].key());
                cluster.groups[*i].release(&mut cluster.scripts, &why);
            }
        }
    }
}
