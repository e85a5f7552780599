//! What a part wants sent to the peers, and the lists of names in messages and logs.

use super::fitness::Fitness;
use super::set::Set;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::msg::Message;

/// What a part wants sent. Each message carries the claims.
#[derive(PartialEq, Eq, Debug)]
pub(crate) enum Say {
    /// What this node holds, with this `info`.
    Report(Option<&'static str>),
    /// A step of a planned move.
    Standby {
        step: &'static str,
        set: Set,
        to: NodeName,
        keys: Vec<ResourceName>,
        /// See [`super::fitness::ACCEPTS`].
        accepts: Fitness,
        waives_storage: bool,
    },
    /// Ends a move whose taker is waiting for `done`, and then reports what this node holds.
    Cancel(NodeName),
    Message(Message),
}

/// Formats a list of names as the value of a field.
pub(crate) fn words<'a>(names: impl Iterator<Item = &'a str>) -> String {
    names.collect::<Vec<_>>().join(" ")
}

/// Formats group names for the log.
pub(crate) fn names<'a>(keys: impl IntoIterator<Item = &'a ResourceName>) -> String {
    const MOST: usize = 20;
    let mut keys = keys.into_iter().map(ResourceName::as_str);
    let first = keys.by_ref().take(MOST).collect::<Vec<_>>().join(", ");
    match keys.count() {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}

/// Extension field: the target of a standby request, in a cluster of more than two nodes.
pub(crate) const TO: &str = "hb_to";
