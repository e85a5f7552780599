//! Dampening of transient attributes, which wait for further changes before they are written.
//!
//! All nodes hold the waiting values of all nodes, with one timer for each name. They are written in a single change,
//! so that a fault that affects every node does not favour the one that notices it last.

use super::messages::DAMPENED;
use crate::protocol::{Attribute, Delay};
use ha_base::msg::Message;
use ha_base::time::{Duration, Instant};
use std::collections::BTreeMap;

/// The maximum number of names.
const MOST: usize = 10_000;

/// An attribute that has been dampened at some time.
#[derive(Debug, Default)]
struct Dampened {
    /// The waiting values by node. `None` is a deletion.
    values: BTreeMap<String, Option<String>>,
    due: Option<Instant>,
    /// The delay for updates on this node that name none.
    usual: Option<Duration>,
}

#[derive(Debug, Default)]
pub struct Attributes(BTreeMap<String, Dampened>);

/// The result of [`Attributes::put`].
#[derive(Debug, Default)]
pub struct Update {
    /// A value that must be written immediately, because it has no delay, its delay has changed, or the table is full.
    pub write: Option<Attribute>,
    pub broadcast: Option<Message>,
}

/// A delay of zero withdraws the node's waiting value.
fn message(node: &str, attribute: &Attribute, delay: Duration) -> Message {
    let mut message = Message::new(DAMPENED)
        .with("attr_node", node)
        .with("attr_name", &*attribute.name)
        .with("attr_delay", delay.as_millis().to_string());
    if let Some(value) = &attribute.value {
        message.set("attr_value", &**value);
    }
    message
}

impl Attributes {
    fn entry(&mut self, name: &str, may_create: bool) -> Option<&mut Dampened> {
        if may_create && self.0.len() < MOST {
            return Some(self.0.entry(name.to_owned()).or_default());
        }
        self.0.get_mut(name)
    }

    /// Holds a value until the attribute has been stable on all nodes for its delay. `written` is the value in the CIB.
    pub fn put(&mut self, now: Instant, node: &str, attribute: Attribute, written: Option<String>) -> Update {
        let sets_usual = attribute.delay != Delay::This;
        let Some(entry) = self.entry(&attribute.name, sets_usual || !attribute.dampen.is_zero()) else {
            return Update {
                write: (attribute.delay != Delay::Later).then_some(attribute),
                broadcast: None,
            };
        };
        let old_delay = entry.usual.or(written.is_some().then_some(Duration::ZERO));
        let has_new_delay = sets_usual && old_delay.is_some_and(|old| old != attribute.dampen);
        if sets_usual {
            entry.usual = Some(attribute.dampen);
        }
        let delay = if attribute.dampen.is_zero() {
            entry.usual.unwrap_or_default()
        } else {
            attribute.dampen
        };
        let waiting = entry.values.remove(node);
        if attribute.delay == Delay::Later || has_new_delay || delay.is_zero() {
            let broadcast = Some(message(node, &attribute, Duration::ZERO));
            let write = match attribute.delay {
                Delay::Later => waiting.map(|value| Attribute { value, ..attribute }),
                Delay::This | Delay::ThisAndLater => Some(attribute),
            };
            return Update { write, broadcast };
        }
        // Every monitor run repeats its value, which is not a change.
        let is_change = waiting.unwrap_or(written) != attribute.value;
        if is_change || entry.due.is_none() {
            entry.due = Some(now + delay);
        }
        let broadcast = is_change.then(|| message(node, &attribute, delay));
        entry.values.insert(node.to_owned(), attribute.value);
        Update { write: None, broadcast }
    }

    /// Handles another node's broadcast.
    pub fn hear(&mut self, now: Instant, message: &Message) {
        if let Some(node) = message.get("attr_node")
            && let Some(name) = message.get("attr_name")
            && let Some(delay) = message.dec("attr_delay")
            && let Some(entry) = self.entry(name, true)
        {
            if delay == 0 {
                entry.values.remove(node);
            } else {
                entry
                    .values
                    .insert(node.to_owned(), message.get("attr_value").map(str::to_owned));
                entry.due = Some(now + Duration::from_millis(delay));
            }
        }
    }

    pub fn node_lost(&mut self, node: &str) {
        for entry in self.0.values_mut() {
            entry.values.retain(|of, _| !of.eq_ignore_ascii_case(node));
        }
    }

    /// The nodes that have a pending value of this name, with their values.
    pub fn values<'a>(&'a self, name: &'a str) -> impl Iterator<Item = (&'a str, Option<&'a str>)> {
        let all = self.0.get(name).into_iter().flat_map(|entry| &entry.values);
        all.map(|(node, value)| (&**node, value.as_deref()))
    }

    pub fn deadline(&self) -> Instant {
        self.0
            .values()
            .filter_map(|entry| entry.due)
            .min()
            .unwrap_or(Instant::NEVER)
    }

    /// The values that are due, each with its node.
    pub fn take(&mut self, now: Instant) -> Vec<(String, Attribute)> {
        let mut all = Vec::new();
        for (name, entry) in &mut self.0 {
            if entry.due.take_if(|due| *due <= now).is_none() {
                continue;
            }
            for (node, value) in std::mem::take(&mut entry.values) {
                let name = name.clone();
                all.push((
                    node,
                    Attribute {
                        name,
                        value,
                        ..Attribute::default()
                    },
                ));
            }
        }
        all
    }
}

/// As with `pingd`, a value that reverts within `dampen` counts as unchanged.
#[cfg(test)]
mod tests {
    use super::*;

    fn pingd(value: &str) -> Attribute {
        Attribute {
            name: "pingd".into(),
            value: Some(value.into()),
            dampen: Duration::from_secs(5),
            ..Attribute::default()
        }
    }

    #[test]
    fn the_newest_value_applies_after_a_quiet_period() {
        let at = |s: u64| Instant::from_millis(s * 1000);
        let mut all = Attributes::default();
        assert!(all.put(at(0), "n1", pingd("0"), None).write.is_none());
        assert!(all.put(at(3), "n1", pingd("100"), None).write.is_none());
        assert!(all.put(at(3), "n2", pingd("7"), None).write.is_none());
        assert_eq!(all.take(at(7)), []);
        assert_eq!(all.deadline(), at(8));
        let got: Vec<_> = all.take(at(8)).into_iter().map(|(n, a)| (n, a.value)).collect();
        assert_eq!(
            got,
            [("n1".into(), Some("100".into())), ("n2".into(), Some("7".into()))]
        );
        assert_eq!(all.deadline(), Instant::NEVER);
        let now = Attribute {
            dampen: Duration::ZERO,
            ..pingd("1")
        };
        assert!(all.put(at(9), "n1", now, None).write.is_some(), "immediately");
    }

    #[test]
    fn neither_the_same_value_nor_another_attribute_postpones_a_value() {
        let mut all = Attributes::default();
        for second in 0..5 {
            let now = Instant::from_millis(second * 1000);
            all.put(now, "n1", pingd("0"), None);
            all.put(
                now,
                "n1",
                Attribute {
                    name: "load".into(),
                    ..pingd(&second.to_string())
                },
                None,
            );
        }
        let due = all.take(Instant::from_millis(5000));
        assert_eq!(due.iter().map(|(_, a)| &*a.name).collect::<Vec<_>>(), ["pingd"]);
    }

    #[test]
    fn an_immediate_value_withdraws_the_one_that_other_nodes_hold() {
        let now = Instant::default();
        let mut sender = Attributes::default();
        let mut receiver = Attributes::default();
        for (seconds, held) in [(5, 1), (0, 0)] {
            let dampen = Duration::from_secs(seconds);
            let update = sender.put(now, "n1", Attribute { dampen, ..pingd("1") }, None);
            receiver.hear(now, &update.broadcast.unwrap());
            assert_eq!(receiver.values("pingd").count(), held);
        }
    }

    #[test]
    fn a_delay_can_stay_with_its_attribute() {
        let mut all = Attributes::default();
        let mut put = |value, delay, seconds| {
            let attribute = Attribute {
                delay,
                dampen: Duration::from_secs(seconds),
                ..pingd(value)
            };
            all.put(Instant::from_millis(0), "n1", attribute, None)
                .write
                .and_then(|a| a.value)
        };
        assert_eq!(put("0", Delay::ThisAndLater, 9), None);
        assert_eq!(put("1", Delay::ThisAndLater, 5).as_deref(), Some("1"));
        assert_eq!(put("2", Delay::ThisAndLater, 5), None);
        assert_eq!(put("3", Delay::This, 0), None);
        assert_eq!(put("", Delay::Later, 0).as_deref(), Some("3"));
        assert_eq!(put("4", Delay::This, 0).as_deref(), Some("4"));
    }
}
