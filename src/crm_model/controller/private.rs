//! Private attributes. They are replicated to every node in the partition, but are not in the CIB, so they trigger no
//! transition.
//!
//! The node on which an attribute is set broadcasts it. The later of two values wins, regardless of the order of
//! arrival.

use super::messages::PRIVATE;
use ha_base::msg::Message;
use std::collections::BTreeMap;

/// The limits on the total number of values, and on the size of a name with its value.
const MOST: usize = 1000;
const LONGEST: usize = 4096;

/// Ordered by age.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Value {
    /// The wall clock time, increased if necessary to exceed the previous value's stamp.
    stamp: u64,
    author: String,
    /// Deletions are kept, because a repeated message would otherwise undo them.
    text: Option<String>,
}

/// A lower-case node name, and an attribute name.
type Key = (String, String);

#[derive(Debug, Default)]
pub struct Private(BTreeMap<Key, Value>);

fn message((node, name): &Key, value: &Value) -> Message {
    let message = Message::new(PRIVATE)
        .with("attr_node", &**node)
        .with("attr_name", &**name)
        .with("attr_stamp", value.stamp.to_string())
        .with("attr_author", &*value.author);
    value.text.iter().fold(message, |m, text| m.with("attr_value", &**text))
}

impl Private {
    /// Returns the message for the other nodes.
    pub fn set(&mut self, now: u64, me: &str, node: &str, name: &str, text: Option<String>) -> Result<Message, String> {
        let key = (node.to_ascii_lowercase(), name.to_owned());
        let stamp = self.0.get(&key).map_or(now, |v| now.max(v.stamp.saturating_add(1)));
        let value = Value {
            stamp,
            author: me.to_owned(),
            text,
        };
        let message = message(&key, &value);
        self.keep(key, value).map(|()| message)
    }

    fn keep(&mut self, key: Key, value: Value) -> Result<(), String> {
        if key.1.len() + value.text.as_ref().map_or(0, String::len) > LONGEST {
            return Err(format!(
                "a private attribute is limited to {LONGEST} bytes; use an ordinary attribute"
            ));
        }
        if self.0.len() >= MOST && !self.0.contains_key(&key) {
            self.0.retain(|_, v| v.text.is_some());
            if self.0.len() >= MOST {
                return Err(format!("too many private attributes (maximum {MOST}); delete some"));
            }
        }
        if self.0.get(&key).is_none_or(|old| *old < value) {
            self.0.insert(key, value);
        }
        Ok(())
    }

    /// Handles a peer's message. Returns `None` if it cannot be parsed or stored.
    pub fn hear(&mut self, message: &Message) -> Option<()> {
        let field = |name| message.get(name).map(str::to_owned);
        let value = Value {
            stamp: message.dec("attr_stamp")?,
            author: field("attr_author")?,
            text: field("attr_value"),
        };
        self.keep((field("attr_node")?, field("attr_name")?), value).ok()
    }

    /// The values to send to nodes that have joined: those about this node, and those that were set on it.
    pub fn repeat(&self, me: &str) -> Vec<Message> {
        let own = self
            .0
            .iter()
            .filter(|((node, _), v)| node.eq_ignore_ascii_case(me) || v.author == me);
        own.map(|(key, value)| message(key, value)).collect()
    }

    pub fn node_lost(&mut self, node: &str) {
        self.0.retain(|(of, _), _| !of.eq_ignore_ascii_case(node));
    }

    /// The nodes that have or had a value of this name, and the value.
    pub fn values<'a>(&'a self, name: &'a str) -> impl Iterator<Item = (&'a str, Option<&'a str>)> {
        let all = self.0.iter().filter(move |((_, n), _)| n == name);
        all.map(|((node, _), value)| (&**node, value.text.as_deref()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_later_value_counts_in_any_order_and_with_a_clock_that_goes_back() {
        let (mut a, mut b) = (Private::default(), Private::default());
        let set = a.set(100, "a", "A", "lsn", Some("1".into())).unwrap();
        let deleted = a.set(50, "a", "a", "lsn", None).unwrap();
        b.hear(&deleted).and(b.hear(&set)).unwrap();
        assert_eq!(b.values("lsn").collect::<Vec<_>>(), [("a", None)]);
        assert_eq!((a.repeat("a").len(), b.repeat("b").len()), (1, 0));
        b.node_lost("a");
        assert_eq!(b.values("lsn").count(), 0);
    }

    #[test]
    fn number_and_length_are_bounded() {
        let mut all = Private::default();
        let mut set =
            |name: &str, length: Option<usize>| all.set(0, "a", "a", name, length.map(|l| "x".repeat(l))).is_ok();
        assert!(set("0", Some(LONGEST - 1)) && !set("0", Some(LONGEST)));
        assert!((0..MOST).all(|n| set(&n.to_string(), Some(1))));
        assert!(!set("more", Some(1)));
        assert!(set("0", None) && set("more", Some(1)));
    }
}
