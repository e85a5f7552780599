//! A node never starts a line without storage that its last owner had. While the files differ, an owner therefore tells its
//! peers which storage their files lack.

use crate::groups::state::cluster::Cluster;
use crate::groups::state::families;
use crate::groups::state::group::{Bond, Group};
use crate::groups::state::layout::ResourceId;
use crate::groups::state::peer::{ClaimState, Peer};
use crate::groups::state::peer_file::{has_other_file, other_names};
use crate::groups::state::place::OwnersStorage;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::secret;
use ha_base::sorted::Map;
use ha_conf::ResourceSpec;
use ha_conf::haresources::Role;

/// Extension field: `KEY ID NAME` for the storage that a line of the sender needs, and a peer's file does not list.
pub(crate) const STORAGE: &str = "hb_storage";

/// The storage on which the services of a line depend.
fn needed_by<'a>(cluster: &'a Cluster, line: &'a Group) -> impl Iterator<Item = &'a ResourceSpec> {
    let listed = line.listed_resources();
    let last_service = listed.iter().rposition(|resource| Role::of(resource) == Role::Service);
    let providers = line.providers.iter().filter(|provider| provider.bond == Bond::Storage);
    let earlier = providers.flat_map(|provider| cluster.groups[provider.line].listed_resources());
    let all = earlier.chain(&listed[..last_service.unwrap_or(0)]);
    all.filter(|resource| resource.is_storage())
}

/// The value of [`STORAGE`].
pub(crate) fn write(cluster: &Cluster) -> String {
    let is_lacking = |resource: &&ResourceSpec| {
        let mut peers = cluster.peers.values().filter(|peer| has_other_file(cluster, peer));
        peers.any(|peer| !peer.file.layout.listed.has(ResourceId::of(resource)))
    };
    let mut entries = Vec::new();
    for line in cluster.groups.iter().filter(|line| line.is_wanted_here()) {
        for storage in needed_by(cluster, line).filter(is_lacking) {
            let name = secret::hide(&storage.instance()).replace(' ', "");
            entries.push(format!("{} {} {name}", line.key(), ResourceId::of_instance(storage)));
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
    let mut entries: Map<&str, Vec<(ResourceId, String)>> = Map::new();
    for entry in words.chunks_exact(3) {
        let volume = ResourceId::parse(entry[1]).map(|id| (id, entry[2].escape_debug().to_string()));
        entries.entry(entry[0]).or_default().extend(volume);
    }
    for line in cluster.groups.iter_mut().filter(|line| line.is_stopped()) {
        let keys = other_names(peer, line).chain([line.key()]);
        let mut served = keys.filter(|key| is_serving(peer, key)).peekable();
        if served.peek().is_none() {
            continue;
        }
        let volumes = served
            .filter_map(|key| entries.get(key.as_str()))
            .flatten()
            .cloned()
            .collect();
        let digest = peer.file.digest.clone();
        line.place
            .owners_storage
            .insert(from.clone(), OwnersStorage { digest, volumes });
    }
}

/// The last owner of the line, and storage that it had for the line and that our file lacks. That no longer counts once the
/// owner has been given another file.
pub(crate) fn missing<'a>(cluster: &'a Cluster, line: &'a Group) -> Option<(&'a Peer, &'a str)> {
    if line.place.owners_storage.is_empty() || !line.spec.has_service() {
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
