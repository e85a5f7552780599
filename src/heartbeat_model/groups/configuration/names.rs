//! A group is named after its first resource, which each node may write differently. A peer's messages are translated on
//! arrival, so the rest of the resource manager sees only our names.

use crate::groups::state::cluster::Cluster;
use ha_base::ids::NodeName;
use ha_base::msg::Message;

/// Translates those `fields` that list groups among other words, and records the peer's names.
pub(crate) fn translate(cluster: &mut Cluster, from: &NodeName, message: &Message, fields: &[&str]) -> Message {
    let mut translated = message.clone();
    let mut names = Vec::new();
    for field in fields {
        let Some(text) = message.get(field) else { continue };
        let mut words = Vec::new();
        for word in text.split(' ') {
            let ours = cluster.listed_as(word).map(|i| cluster.groups[i].key());
            if let (Some(ours), Ok(theirs)) = (ours, word.parse()) {
                names.push((ours.clone(), theirs));
            }
            words.push(ours.map_or(word, |key| key.as_str()));
        }
        translated.set(field, words.join(" "));
    }
    if let Some(peer) = cluster.peers.get_mut(from) {
        peer.file.names.extend(names);
    }
    translated
}
