//! A node never starts a service without storage that its last owner had. While the files differ, an owner therefore tells its
//! peers which storage each service needs, and they remember that after it has gone. This includes a file system that the
//! administrator has mounted manually, and has added only to the owner's file.
//!
//! A file system is named by its directory, because its device may have another name on each node. But if the owner has changed
//! to another device while a peer still has the old line, the device counts too.

use super::edit::Edit;
use crate::groups::execution::kinds::service_name;
use crate::groups::state::cluster::Cluster;
use crate::groups::state::group::Group;
use crate::groups::state::peer::Peer;
use crate::groups::state::peer_file::{Need, Version, has_other_shape, is_live};
use crate::groups::state::say::words;
use ha_base::ids::ResourceName;
use ha_base::secret;
use ha_base::sorted::{Map, Set};
use ha_conf::haresources::Role;
use ha_conf::{GroupSpec, Haresources, ResourceSpec};

/// Extension field: `SERVICE STORAGE` for each need of the lines that the sender serves.
pub(crate) const NEEDS: &str = "hb_needs";

/// The file systems that this node has moved to another device while it was serving them, each with its old line.
#[derive(Debug, Default)]
pub(crate) struct NewDevices(Vec<(ResourceSpec, GroupSpec)>);

impl NewDevices {
    /// Whether a peer's file still has one of the old lines.
    pub fn are_missing_from(&self, file: &Version) -> bool {
        self.0.iter().any(|(_, old_line)| file.has_line(old_line))
    }

    /// Call this before the groups are given the lines of `file`.
    pub fn note_edit(&mut self, cluster: &Cluster, file: &Haresources) {
        let resources = file.groups.iter().flat_map(|line| &line.resources);
        let listed: Map<String, &ResourceSpec> = resources
            .filter(|r| r.is_storage())
            .map(|r| (r.identity(), r))
            .collect();
        self.0.retain(|(old, _)| {
            listed
                .get(&old.identity())
                .is_some_and(|new| !new.has_other_device(old))
        });
        for line in cluster.groups.iter().filter(|line| line.is_wanted_here()) {
            for old in line.listed_resources().iter().filter(|resource| resource.is_storage()) {
                if let Some(new) = listed.get(&old.identity()).filter(|new| new.has_other_device(old)) {
                    self.0.push(((*new).clone(), line.spec.clone()));
                }
            }
        }
    }
}

fn in_message(name: &str) -> String {
    secret::hide(name).replace(' ', "")
}

/// Storage with other options is the same storage.
fn name(storage: &ResourceSpec) -> String {
    let identity = storage.identity();
    in_message(&if identity == storage.name.as_str() {
        storage.instance()
    } else {
        identity
    })
}

/// The names have no arguments, because those often change with the storage.
fn services(resources: &[ResourceSpec]) -> impl Iterator<Item = &str> {
    let services = resources.iter().filter(|resource| Role::of(resource) == Role::Service);
    services.filter_map(service_name).filter(|name| !name.is_empty())
}

/// The value of [`NEEDS`].
pub(crate) fn write(cluster: &Cluster, edit: Option<&Edit>, new_devices: &NewDevices) -> String {
    let mut needs = Set::new();
    if cluster.peers.values().any(|peer| has_other_shape(cluster, peer)) {
        let held = cluster.groups.iter().filter(|line| line.is_wanted_here());
        for (service, storage) in held.flat_map(|line| needs_of(cluster, line)) {
            needs.insert(format!("{service} {}", name(storage)));
        }
    }
    for (new, old_line) in &new_devices.0 {
        if cluster
            .peers
            .values()
            .any(|peer| is_live(peer) && peer.file.loaded.has_line(old_line))
        {
            let all = cluster.groups.iter().flat_map(|line| needs_of(cluster, line));
            for (service, _) in all.filter(|(_, storage)| storage.instance() == new.instance()) {
                needs.insert(format!("{service} {}", in_message(&new.instance())));
            }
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

/// An owner of the line's services, and storage that it had for them and that our file lacks. That no longer counts once the
/// owner has been given our file.
pub(crate) fn missing<'a>(cluster: &'a Cluster, line: &Group) -> Option<(&'a Peer, &'a str)> {
    let is_lacking = |need: &&Need| {
        if !services(&line.spec.resources).any(|service| service == need.service) {
            return false;
        }
        let is_named =
            |storage: &ResourceSpec| [name(storage), in_message(&storage.instance())].contains(&need.storage);
        let mut ours = cluster.groups.iter().flat_map(Group::listed_resources);
        !ours.any(|resource| resource.is_storage() && is_named(resource))
    };
    let has_been_given_ours = |peer: &Peer| {
        let is_ours = |edit: &Version| {
            edit.digest == cluster.file.digest
                || (edit.has_shape_of(&cluster.file) && !edit.has_shape_of(&peer.file.loaded))
        };
        peer.file.edit.as_ref().is_some_and(is_ours)
    };
    let mut owners = cluster.peers.values().filter(|peer| !has_been_given_ours(peer));
    owners.find_map(|owner| Some((owner, owner.file.needs.iter().find(is_lacking)?.storage.as_str())))
}

/// `hb_takeover --force` starts the line without that storage.
pub(crate) fn do_without(cluster: &mut Cluster, key: &ResourceName) {
    let Some(i) = cluster.group_index(Some(key.as_str())) else {
        return;
    };
    let resources = &cluster.groups[i].spec.resources;
    for peer in cluster.peers.values_mut() {
        let is_for_line = |need: &Need| services(resources).any(|service| service == need.service);
        peer.file.needs.retain(|need| !is_for_line(need));
    }
}
