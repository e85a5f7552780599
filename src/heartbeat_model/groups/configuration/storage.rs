//! A node never starts a service without storage that its last owner had. While the files differ, an owner therefore tells its
//! peers which storage each service needs, and they remember that after it has gone. This includes a file system that the
//! administrator has mounted manually, and has added only to the owner's file.
//!
//! A file system is named by its directory there. Whether the device is the owner's follows from [`crate::groups::state::devices`].

use super::edit::Edit;
use crate::groups::execution::kinds::service_name;
use crate::groups::state::cluster::Cluster;
use crate::groups::state::devices::Likeness;
use crate::groups::state::group::Group;
use crate::groups::state::obstacle::Obstacle;
use crate::groups::state::peer::Peer;
use crate::groups::state::peer_file::{Need, Version, has_other_shape, is_live};
use crate::groups::state::say::words;
use ha_base::ids::ResourceName;
use ha_base::secret;
use ha_base::sorted::Set;
use ha_conf::ResourceSpec;
use ha_conf::haresources::Role;

/// Extension field: `SERVICE STORAGE` for each need of the lines that the sender serves.
pub(crate) const NEEDS: &str = "hb_needs";

/// Storage with other options is the same storage.
fn name(storage: &ResourceSpec) -> String {
    let identity = storage.identity();
    let name = if identity == storage.name.as_str() {
        storage.instance()
    } else {
        identity
    };
    secret::hide(&name).replace(' ', "")
}

/// The names have no arguments, because those often change with the storage.
fn services(resources: &[ResourceSpec]) -> impl Iterator<Item = &str> {
    let services = resources.iter().filter(|resource| Role::of(resource) == Role::Service);
    services.filter_map(service_name).filter(|name| !name.is_empty())
}

/// The value of [`NEEDS`].
pub(crate) fn write(cluster: &Cluster, edit: Option<&Edit>) -> String {
    let mut needs = Set::new();
    if cluster.peers.values().any(|peer| has_other_shape(cluster, peer)) {
        let held = cluster.groups.iter().filter(|line| line.is_wanted_here());
        for (service, storage) in held.flat_map(|line| needs_of(cluster, line)) {
            needs.insert(format!("{service} {}", name(storage)));
        }
    }
    if let Some(edit) = edit.filter(|edit| !edit.on_disk.mounted.is_empty()) {
        add_mounted(cluster, edit, &mut needs);
    }
    words(needs.iter().map(String::as_str))
}

/// The needs of the running services, according to an edit, for its file systems that are mounted already.
fn add_mounted(cluster: &Cluster, edit: &Edit, needs: &mut Set<String>) {
    let held = cluster.groups.iter().filter(|line| line.is_wanted_here());
    let running: Set<&str> = held.flat_map(|line| services(&line.spec.resources)).collect();
    for (resource, storage) in &edit.needs {
        for service in services(std::slice::from_ref(resource)).filter(|service| running.contains(service)) {
            needs.insert(format!("{service} {}", name(storage)));
        }
    }
}

/// Each service of a line, with each storage that it needs.
fn needs_of<'a>(cluster: &'a Cluster, line: &'a Group) -> Vec<(&'a str, &'a ResourceSpec)> {
    let listed = line.listed_resources();
    let providers = line.providers.iter().filter(|provider| !provider.is_for_addresses);
    let earlier = providers.flat_map(|provider| cluster.groups[provider.line].listed_resources());
    let own = listed
        .iter()
        .enumerate()
        .map(|(at, resource)| (resource, &listed[at + 1..]));
    let mut needs = Vec::new();
    for (resource, later) in earlier.map(|resource| (resource, listed)).chain(own) {
        if resource.is_storage() {
            needs.extend(services(later).map(|service| (service, resource)));
        }
    }
    needs
}

/// Adds the needs in a field to those that are known.
pub(crate) fn read(field: &str, known: &mut Vec<Need>) {
    let words: Vec<&str> = field.split_ascii_whitespace().collect();
    for pair in words.chunks_exact(2) {
        let need = Need {
            service: pair[0].to_owned(),
            storage: pair[1].to_owned(),
        };
        if !known.contains(&need) {
            known.push(need);
        }
    }
}

/// An owner that had storage for the line which this node lacks, and what that is. This no longer counts once the owner has been
/// given our file.
pub(crate) fn missing<'a>(cluster: &'a Cluster, line: &Group) -> Option<(&'a Peer, Obstacle)> {
    unlisted(cluster, line).or_else(|| other_device(cluster, line))
}

/// The device must be that of the last owner. If none is known, as after a power failure, two devices that are known to differ
/// are both suspect.
fn other_device<'a>(cluster: &'a Cluster, line: &Group) -> Option<(&'a Peer, Obstacle)> {
    let last = line.place.noted_owner.as_ref();
    // A line may be named differently in another shape. Its owner is then known by its needs.
    let is_owner = |peer: &Peer| match last {
        Some(owner) => *owner == peer.name,
        None => peer.holds(line.key()) || !peer.file.needs.is_empty(),
    };
    let is_rival = |peer: &Peer| last.is_none() && line.is_stopped() && !peer.file.is_superseded;
    let has_ours = |peer: &Peer| (peer.file.edit.as_ref()).is_some_and(|edit| edit.digest == cluster.file.digest);
    let objection = |peer: &Peer, resource: &ResourceSpec| match cluster.devices.compare(&peer.file.devices, resource) {
        Likeness::Same => None,
        Likeness::Unknown if !is_owner(peer) => None,
        Likeness::Pending if !is_owner(peer) => is_live(peer).then_some(Obstacle::Reloading),
        Likeness::Unknown | Likeness::Pending | Likeness::Different => Some(Obstacle::OtherDevice {
            device: secret::hide(resource.device().unwrap_or(resource.name.as_str()))
                .escape_debug()
                .to_string(),
            node: peer.name.clone(),
            was_owner: is_owner(peer),
        }),
    };
    let has_owner = cluster.peers.values().any(is_owner);
    let counts = |peer: &&Peer| if has_owner { is_owner(peer) } else { is_rival(peer) };
    let mut peers = cluster.peers.values().filter(counts).filter(|peer| !has_ours(peer));
    peers.find_map(|peer| Some((peer, line.listed_resources().iter().find_map(|r| objection(peer, r))?)))
}

/// Whether this node has seen a peer use another device than its own.
pub(crate) fn is_superseded(cluster: &Cluster) -> bool {
    let has_seen_owner = |line: &Group| matches!(line.held_back, Some(Obstacle::OtherDevice { was_owner: true, .. }));
    cluster.groups.iter().any(has_seen_owner)
}

fn unlisted<'a>(cluster: &'a Cluster, line: &Group) -> Option<(&'a Peer, Obstacle)> {
    let is_lacking = |need: &&Need| {
        if !services(&line.spec.resources).any(|service| service == need.service) {
            return false;
        }
        let mut ours = cluster.groups.iter().flat_map(Group::listed_resources);
        !ours.any(|resource| resource.is_storage() && name(resource) == need.storage)
    };
    let has_been_given_ours = |peer: &Peer| {
        let is_ours = |edit: &Version| {
            edit.digest == cluster.file.digest
                || (edit.has_shape_of(&cluster.file) && !edit.has_shape_of(&peer.file.loaded))
        };
        peer.file.edit.as_ref().is_some_and(is_ours)
    };
    let mut owners = cluster.peers.values().filter(|peer| !has_been_given_ours(peer));
    let (owner, need) = owners.find_map(|owner| Some((owner, owner.file.needs.iter().find(is_lacking)?)))?;
    let obstacle = Obstacle::MissingStorage {
        storage: need.storage.escape_debug().to_string(),
        owner: owner.name.clone(),
    };
    Some((owner, obstacle))
}

/// `hb_takeover --force` starts the line without that storage.
pub(crate) fn do_without(cluster: &mut Cluster, key: &ResourceName) {
    let Some(i) = cluster.group_index(Some(key.as_str())) else {
        return;
    };
    if other_device(cluster, &cluster.groups[i]).is_some() {
        cluster.groups[i].place.noted_owner = Some(cluster.me.clone());
    }
    let resources = &cluster.groups[i].spec.resources;
    for peer in cluster.peers.values_mut() {
        let is_for_line = |need: &Need| services(resources).any(|service| service == need.service);
        peer.file.needs.retain(|need| !is_for_line(need));
    }
}
