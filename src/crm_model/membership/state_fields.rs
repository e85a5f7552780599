//! The fields of the state message that every crmd broadcasts.

use super::partition::Set;
use ha_base::ids::NodeName;
use ha_base::msg::{Message, Value};

/// A node's own report, which other nodes relay.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Row {
    pub life: u64,
    pub seq: u64,
    pub hears: Set,
    /// The node has shut down cleanly.
    pub left: bool,
    /// Whether its view is a majority. `None` marks a version that is too old for a mixed cluster.
    pub is_incumbent: Option<bool>,
}

/// The nodes in a broadcast, in its order, each with its row.
pub(super) fn rows(message: &Message) -> Vec<(NodeName, Option<Row>)> {
    let texts = message
        .fields()
        .iter()
        .filter(|f| f.name == "row")
        .filter_map(|f| match &f.value {
            Value::Text(bytes) => std::str::from_utf8(bytes).ok(),
            Value::Binary(_) | Value::Struct(_) | Value::List(_) => None,
        });
    texts
        .take(Set::BITS as usize)
        .filter_map(|text| {
            let mut words = text.split(' ');
            let name = words.next()?.parse().ok()?;
            Some((name, read_row(words)))
        })
        .collect()
}

fn read_row<'a>(mut words: impl Iterator<Item = &'a str>) -> Option<Row> {
    Some(Row {
        life: words.next()?.parse().ok()?,
        seq: words.next()?.parse().ok()?,
        left: words.next()? == "left",
        hears: Set::from_str_radix(words.next()?, 16).ok()?,
        is_incumbent: words.next().map(|word| word == "majority"),
    })
}

pub(super) fn row_text(name: &NodeName, row: Row) -> String {
    let left = if row.left { "left" } else { "here" };
    let view = match row.is_incumbent {
        Some(true) => " majority",
        Some(false) => " minority",
        None => "",
    };
    format!("{name} {} {} {left} {:x}{view}", row.life, row.seq, row.hears)
}

pub(super) fn read_set(message: &Message, field: &str) -> Set {
    message
        .get(field)
        .and_then(|t| Set::from_str_radix(t, 16).ok())
        .unwrap_or(0)
}

pub(super) fn features() -> (u64, u64, u64) {
    read_features(crate::cib::document::FEATURE_SET).expect("three numbers")
}

pub(super) fn read_features(text: &str) -> Option<(u64, u64, u64)> {
    let mut numbers = text.split('.').map(|n| n.parse().ok());
    Some((numbers.next()??, numbers.next()??, numbers.next()??))
}
