//! Dampening of transient attributes, which wait for further changes before they are written.

use crate::protocol::{Attribute, Delay};
use ha_base::time::{Duration, Instant};
use std::collections::BTreeMap;

/// The maximum number of pending attributes.
const MOST: usize = 10_000;

/// The newest value of each attribute, by node and name.
#[derive(Debug, Default)]
pub struct Attributes {
    waiting: BTreeMap<(String, String), (Instant, Attribute)>,
    /// The default delay for each attribute name.
    delays: BTreeMap<String, Duration>,
}

impl Attributes {
    /// Holds a value until it has been stable for its delay. Returns a value that must be written immediately, because
    /// it has no delay, its delay has changed, or the table is full.
    pub fn put(&mut self, now: Instant, node: &str, attribute: Attribute) -> Option<Attribute> {
        let key = (node.to_owned(), attribute.name.clone());
        let usual = self.delays.get(&attribute.name).copied();
        let is_new = attribute.delay != Delay::This && usual != Some(attribute.dampen);
        if is_new && (usual.is_some() || self.delays.len() < MOST) {
            self.delays.insert(attribute.name.clone(), attribute.dampen);
        }
        let before = self.waiting.remove(&key);
        if attribute.delay == Delay::Later {
            return before.map(|(_, waiting)| waiting);
        }
        let dampen = if attribute.dampen.is_zero() {
            usual.unwrap_or_default()
        } else {
            attribute.dampen
        };
        if is_new || dampen.is_zero() || self.waiting.len() >= MOST {
            return Some(attribute);
        }
        // Every monitor run repeats its value, which is not a change.
        let same = before.filter(|(_, waiting)| waiting.value == attribute.value);
        let due = same.map_or(Instant::NEVER, |(due, _)| due).min(now + dampen);
        self.waiting.insert(key, (due, attribute));
        None
    }

    /// The nodes that have a pending value of this name, with their values.
    pub fn values<'a>(&'a self, name: &'a str) -> impl Iterator<Item = (&'a str, Option<&'a str>)> {
        let all = self.waiting.iter().filter(move |((_, n), _)| n == name);
        all.map(|((node, _), (_, a))| (&**node, a.value.as_deref()))
    }

    pub fn deadline(&self) -> Instant {
        self.waiting
            .values()
            .map(|(due, _)| *due)
            .min()
            .unwrap_or(Instant::NEVER)
    }

    /// The attributes that are due.
    pub fn take(&mut self, now: Instant) -> Vec<(String, Attribute)> {
        let due = self.waiting.iter().filter(|(_, (due, _))| *due <= now);
        let due = due.map(|((node, _), (_, a))| (node.clone(), a.clone())).collect();
        self.waiting.retain(|_, (due, _)| *due > now);
        due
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
        assert!(all.put(at(0), "n1", pingd("0")).is_none());
        assert!(all.put(at(3), "n1", pingd("100")).is_none());
        assert!(all.put(at(3), "n2", pingd("7")).is_none());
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
        assert!(all.put(at(9), "n1", now).is_some(), "immediately");
    }

    #[test]
    fn neither_the_same_value_nor_another_attribute_postpones_a_value() {
        let mut all = Attributes::default();
        for second in 0..5 {
            let now = Instant::from_millis(second * 1000);
            all.put(now, "n1", pingd("0"));
            all.put(
                now,
                "n1",
                Attribute {
                    name: "load".into(),
                    ..pingd(&second.to_string())
                },
            );
        }
        assert_eq!(all.take(Instant::from_millis(5000)), [("n1".into(), pingd("0"))]);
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
            all.put(Instant::from_millis(0), "n1", attribute).and_then(|a| a.value)
        };
        assert_eq!(put("1", Delay::ThisAndLater, 5).as_deref(), Some("1"));
        assert_eq!(put("2", Delay::ThisAndLater, 5), None);
        assert_eq!(put("3", Delay::This, 0), None);
        assert_eq!(put("", Delay::Later, 0).as_deref(), Some("3"));
        assert_eq!(put("4", Delay::This, 0).as_deref(), Some("4"));
    }
}
