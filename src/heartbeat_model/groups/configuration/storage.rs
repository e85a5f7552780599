//! A node never starts a line without storage that its last owner had. While the files differ, an owner therefore tells its
//! peers which storage their files lack.

use crate::groups::execution::kinds::service_name;
use crate::groups::state::cluster::Cluster;
use crate::groups::state::families;
use crate::groups::state::group::Group;
use crate::groups::state::layout::ResourceId;
use crate::groups::state::peer::{ClaimState, Peer};
use crate::groups::state::peer_file::{has_other_file, other_names};
use crate::groups::state::place::OwnersStorage;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::secret;
use ha_base::sorted::Map;
use ha_conf::ResourceSpec;
use ha_conf::haresources::Role;

/// Extension field: `KEY ID NAME SERVICE,...` for storage that these services of the sender need, and that a peer's file
/// does not list.
pub(crate) const STORAGE: &str = "hb_storage";

/// The storage that a line may need, each with the resources of the line that follow it.
fn needed_by<'a>(
    cluster: &'a Cluster,
    line: &'a Group,
) -> impl Iterator<Item = (&'a ResourceSpec, &'a [ResourceSpec])> {
    let listed = line.listed_resources();
    let providers = line.providers.iter().filter(|provider| !provider.is_for_addresses);
    let earlier = providers.flat_map(|provider| cluster.groups[provider.line].listed_resources());
    let own = listed
        .iter()
        .enumerate()
        .map(move |(at, resource)| (resource, &listed[at + 1..]));
    let all = earlier.map(move |resource| (resource, listed)).chain(own);
    all.filter(|(resource, _)| resource.is_storage())
}

/// The names have no arguments, because those often change with the storage.
fn services(resources: &[ResourceSpec]) -> impl Iterator<Item = &str> {
    let services = resources.iter().filter(|resource| Role::of(resource) == Role::Service);
    services.filter_map(service_name).filter(|name| !name.is_empty())
}

/// The value of [`STORAGE`].
pub(crate) fn write(cluster: &Cluster) -> String {
    let is_lacking = |resource: &ResourceSpec| {
        let mut peers = cluster.peers.values().filter(|peer| has_other_file(cluster, peer));
        peers.any(|peer| !peer.file.layout.listed.has(ResourceId::of(resource)))
    };
    let mut entries = Vec::new();
    for line in cluster.groups.iter().filter(|line| line.is_wanted_here()) {
        for (storage, later) in needed_by(cluster, line).filter(|(storage, _)| is_lacking(storage)) {
            let users = services(later).collect::<Vec<_>>().join(",");
            if !users.is_empty() {
                let name = secret::hide(&storage.instance()).replace(' ', "");
                entries.push(format!(
                    "{} {} {name} {users}",
                    line.key(),
                    ResourceId::of_instance(storage)
                ));
            }
        }
    }
    entries.join(" ")
}

fn is_serving(peer: &Peer, key: &ResourceName) -> bool {
    let state = peer.claims.get(key).map(|claim| &claim.state);
    matches!(state, Some(ClaimState::Starting | ClaimState::Running))
}

/// Records the field of a peer with another file, for the lines that it is serving under any name.
pub(crate) fn read(cluster: &mut Cluster, from: &NodeName, field: &str) {
    let Some(peer) = cluster.peers.get(from) else { return };
    let words: Vec<&str> = field.split_ascii_whitespace().collect();
    let mut entries: Map<&str, Vec<&[&str]>> = Map::new();
    for entry in words.chunks_exact(4) {
        entries.entry(entry[0]).or_default().push(entry);
    }
    for line in cluster.groups.iter_mut().filter(|line| line.is_stopped()) {
        let keys = other_names(peer, line).chain([line.key()]);
        let mut served = keys.filter(|key| is_serving(peer, key)).peekable();
        if served.peek().is_none() {
            continue;
        }
        let mut volumes = Vec::new();
        for entry in served.filter_map(|key| entries.get(key.as_str())).flatten() {
            if let [_, id, name, users] = entry
                && let Some(id) = ResourceId::parse(id)
                && services(&line.spec.resources).any(|own| users.split(',').any(|user| user == own))
            {
                volumes.push((id, name.escape_debug().to_string()));
            }
        }
        let digest = peer.file.digest.clone();
        line.place
            .owners_storage
            .insert(from.clone(), OwnersStorage { digest, volumes });
    }
}

/// The last owner of the line, and storage that it had for the line and that our file lacks. That no longer counts once the
/// owner has been given another file.
pub(crate) fn missing<'a>(cluster: &'a Cluster, line: &'a Group) -> Option<(&'a Peer, &'a str)> {
    if line.place.owners_storage.is_empty() {
        return None;
    }
    let is_listed = |id: ResourceId| {
        let family = families::family_of(cluster, line);
        let mut ours = families::members(cluster, &family).flat_map(Group::listed_resources);
        ours.any(|resource| resource.is_storage() && ResourceId::of_instance(resource) == id)
    };
    line.place.owners_storage.iter().find_map(|(node, known)| {
        let owner = cluster.peers.get(node)?;
        if owner.file.digest != known.digest || owner.file.has(&cluster.digest) {
            return None;
        }
        let (_, name) = known.volumes.iter().find(|(id, _)| !is_listed(*id))?;
        Some((owner, name.as_str()))
    })
}
