//! How well a node could serve a group. Nodes are compared by this, so a fault on one node bars it only while the owner is
//! better off.
//!
//! Only an owner compares, when it decides on a move. An unowned group is placed by [`crate::groups::selection::placement`], on which
//! all nodes must agree without asking each other.

use super::cluster::Cluster;
use super::group::Group;
use super::peer::Peer;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::msg::Message;
use ha_base::sorted::Map;
use std::fmt;

/// Extension field: `KEY FITNESS` for each group whose fitness on the sender is not implied by its claim.
pub(crate) const FITNESS: &str = "hb_fitness";
/// A field of a request for a move: the worst [`Fitness`] that the taker may have, however fit the owner is.
pub const ACCEPTS: &str = "hb_accepts";

/// From best to worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum Fitness {
    #[default]
    Ready,
    /// This many of the group's addresses have no link, but another one has.
    Degraded(usize),
    /// The group has failed on the node, or one of its checks is failing there.
    Doubtful,
    /// None of the group's addresses has a link.
    Dark,
    /// The node will not start the group, even for a forced move.
    Barred,
}

impl Fitness {
    pub const ANY_DEGRADED: Self = Self::Degraded(usize::MAX);

    pub(crate) fn of_links(dark: usize, addresses: usize) -> Self {
        match dark {
            0 => Self::Ready,
            _ if dark < addresses => Self::Degraded(dark),
            _ => Self::Dark,
        }
    }

    pub fn parse(word: &str) -> Option<Self> {
        let mut named = [Self::Ready, Self::Doubtful, Self::Dark, Self::Barred].into_iter();
        (word.parse().ok().map(Self::Degraded)).or_else(|| named.find(|fitness| fitness.to_string() == word))
    }

    /// The value of [`ACCEPTS`].
    pub(crate) fn accepted_by(request: &Message) -> Self {
        request.get(ACCEPTS).and_then(Self::parse).unwrap_or_default()
    }

    /// What a claim says by itself.
    fn implied(claims_failure: bool, is_unready: bool) -> Self {
        match (claims_failure, is_unready) {
            (false, _) => Self::Ready,
            (true, false) => Self::Doubtful,
            (true, true) => Self::Dark,
        }
    }

    /// The fitness of this node.
    pub(crate) fn here(group: &Group) -> Self {
        let is_failing = group.has_failed() || group.trouble.is_some();
        Self::after_clearing(group).max(if is_failing { Self::Doubtful } else { Self::Ready })
    }

    /// The same, if the record of its failure were cleared.
    pub(crate) fn after_clearing(group: &Group) -> Self {
        // Its scripts cannot be run, so it has abandoned the group without stopping it.
        if group.claims_failure() && !group.is_stopped() {
            return Self::Barred;
        }
        let unready = group.unready.as_ref().map_or(Self::Ready, |unready| unready.fitness());
        group.carrier.fitness().max(unready)
    }

    pub(crate) fn of_peer(peer: &Peer, key: &ResourceName) -> Self {
        let listed = peer.fitness.as_ref().and_then(|all| all.get(key)).copied();
        listed.unwrap_or(Self::implied(peer.failed(key), peer.unready.contains(key)))
    }
}

/// The word in messages.
impl fmt::Display for Fitness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ready => f.write_str("ready"),
            Self::Degraded(dark) => dark.fmt(f),
            Self::Doubtful => f.write_str("doubtful"),
            Self::Dark => f.write_str("dark"),
            Self::Barred => f.write_str("barred"),
        }
    }
}

/// A peer whose link has returned may be waiting for this node to take its turn. `before` is the peer's previous list.
pub(crate) fn end_pauses_if_reconnected(cluster: &mut Cluster, node: &NodeName, before: Map<ResourceName, Fitness>) {
    for (key, _) in before.iter().filter(|(_, fitness)| **fitness == Fitness::Dark) {
        let has_link = |peer| Fitness::of_peer(peer, key) < Fitness::Dark;
        if cluster.peers.get(node).is_some_and(has_link)
            && let Some(i) = cluster.group_index(Some(key.as_str()))
        {
            cluster.groups[i].failures.end_pause(cluster.clock.now());
        }
    }
}

/// The value of [`FITNESS`].
pub(crate) fn write(cluster: &Cluster) -> String {
    let pair = |group: &Group| {
        let (fitness, is_unready) = (Fitness::here(group), group.is_merely_unready());
        let is_implied = fitness == Fitness::implied(group.claims_failure(), is_unready);
        (!is_implied).then(|| format!("{} {fitness}", group.key()))
    };
    cluster.groups.iter().filter_map(pair).collect::<Vec<_>>().join(" ")
}

/// Words that a later version may add are skipped.
pub(crate) fn read(text: &str) -> Map<ResourceName, Fitness> {
    let words: Vec<&str> = text.split_ascii_whitespace().collect();
    let pair = |pair: &[&str]| Some((pair[0].parse().ok()?, Fitness::parse(pair[1])?));
    words.chunks_exact(2).filter_map(pair).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_is_read_in_order_of_fitness_without_its_unknown_words() {
        let list = read("a ready b 1 c 2 d doubtful e dark f barred g sleepy h");
        let words: Vec<String> = list.values().map(Fitness::to_string).collect();
        assert_eq!(words, ["ready", "1", "2", "doubtful", "dark", "barred"]);
        assert!(list.values().is_sorted_by(|a, b| a < b));
    }
}
