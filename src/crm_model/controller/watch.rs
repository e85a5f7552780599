//! Status changes since the DC's last scan.

use crate::cib::{Cib, Element, Reach};
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};

/// A change of the status.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Change {
    /// A new or changed entry in a node's history.
    Line { node: String, line: Element },
    /// A change of a node's state or of a transient attribute.
    Node { node: String, what: String },
    /// A ticket of this site was granted, revoked, or put on standby.
    Ticket(String),
    /// Something was deleted.
    Gone,
}

/// The hash of every entry and attribute, keyed by the hash of its location. Hashes are used because there may be many
/// thousands.
#[derive(Debug, Default)]
pub struct Watch {
    rest: Hashes,
    /// Keyed by the hash of the node ID. An agent can withdraw its promotion score by deleting it.
    attribute_counts: BTreeMap<u64, usize>,
    /// Keyed by the hash of the node and resource IDs.
    histories: BTreeMap<u64, Hashes>,
}

type Hashes = BTreeMap<u64, u64>;

/// One scan of part of the status.
struct StatusScan {
    /// Whatever remains here after the scan has been deleted.
    before: Hashes,
    now: Hashes,
}

impl StatusScan {
    fn after(before: Hashes) -> Self {
        Self {
            before,
            now: Hashes::new(),
        }
    }

    fn is_new(&mut self, place: impl Hash, value: impl Hash) -> bool {
        let (place, value) = (number(place), number(value));
        // If two entries share a location, the first one counts.
        let Entry::Vacant(free) = self.now.entry(place) else {
            return false;
        };
        self.before.remove(&place) != Some(*free.insert(value))
    }
}

fn number(of: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    of.hash(&mut hasher);
    hasher.finish()
}

impl Watch {
    /// Returns the changes since the last scan.
    pub fn scan(&mut self, cib: &Cib, reach: &Reach) -> Vec<Change> {
        let mut rest = StatusScan::after(std::mem::take(&mut self.rest));
        let mut before = self.take_histories(reach);
        let (mut changes, mut gone) = (Vec::new(), false);
        for state in cib.status().children_named("node_state") {
            let node = state.get("uname").unwrap_or(state.id());
            let of_node = |what: &str| Change::Node {
                node: node.to_owned(),
                what: what.to_owned(),
            };
            changes.extend(
                rest.is_new(("state", state.id()), &state.attributes)
                    .then(|| of_node("state")),
            );
            let transient = state.child("transient_attributes").into_iter();
            let pairs: Vec<&Element> = transient
                .flat_map(Element::walk)
                .filter(|e| e.name == "nvpair")
                .collect();
            if self.attribute_counts.insert(number(state.id()), pairs.len()) > Some(pairs.len()) {
                changes.push(of_node("an attribute"));
            }
            for pair in pairs {
                let name = pair.get("name").unwrap_or_default();
                changes.extend(
                    rest.is_new(("pair", node, pair.id(), name), pair.get("value"))
                        .then(|| of_node(name)),
                );
            }
            for rsc in reached(state, reach) {
                let place = number((state.id(), rsc.id()));
                let mut scan = StatusScan::after(before.remove(&place).unwrap_or_default());
                let value =
                    |line: &Element| number(["transition-magic", "call-id", "last-rc-change"].map(|a| line.get(a)));
                let new = rsc
                    .children_named("lrm_rsc_op")
                    .filter(|line| scan.is_new(line.id(), value(line)));
                changes.extend(new.map(|line| Change::Line {
                    node: node.to_owned(),
                    line: line.clone(),
                }));
                gone |= !scan.before.is_empty();
                self.histories.insert(place, scan.now);
            }
        }
        let tickets = cib
            .status()
            .child("tickets")
            .into_iter()
            .flat_map(|t| t.children_named("ticket_state"));
        let new = tickets.filter(|ticket| rest.is_new(("ticket", ticket.id()), &ticket.attributes));
        changes.extend(new.map(|ticket| Change::Ticket(ticket.id().to_owned())));
        if gone || !before.is_empty() || !rest.before.is_empty() {
            changes.push(Change::Gone);
        }
        self.rest = rest.now;
        changes
    }

    fn take_histories(&mut self, reach: &Reach) -> BTreeMap<u64, Hashes> {
        match reach {
            Reach::All => std::mem::take(&mut self.histories),
            Reach::Only(some) => some
                .iter()
                .filter_map(|ids| self.histories.remove_entry(&number(ids)))
                .collect(),
        }
    }
}

/// The histories of a node that may have changed.
fn reached<'a>(state: &'a Element, reach: &Reach) -> Vec<&'a Element> {
    let Some(list) = state.child("lrm").and_then(|l| l.child("lrm_resources")) else {
        return Vec::new();
    };
    match reach {
        Reach::All => list.children_named("lrm_resource").collect(),
        Reach::Only(some) => {
            let here = some.iter().filter(|(node, _)| node == state.id());
            let positions: BTreeSet<usize> = here
                .flat_map(|(_, rsc)| list.positions_of("lrm_resource", Some(rsc)))
                .collect();
            positions.into_iter().map(|at| &list.children[at]).collect()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cib(state: &str, pairs: &str, lines: &str) -> Cib {
        Cib::parse(&format!(
            "<cib><status><node_state id='1' uname='n1' crmd='{state}'><transient_attributes id='1'>\
             <instance_attributes id='s'>{pairs}</instance_attributes></transient_attributes>\
             <lrm id='1'><lrm_resources><lrm_resource id='a'>{lines}</lrm_resource></lrm_resources></lrm>\
             </node_state></status></cib>"
        ))
        .unwrap()
    }

    #[test]
    fn each_change_is_seen_once() {
        let line = |call: u32| format!("<lrm_rsc_op id='a_last_0' call-id='{call}' transition-magic='0:0;1:2:0:u'/>");
        let pair = "<nvpair id='p' name='pingd' value='100'/>";
        let other = pair.replace("100", "0");
        #[rustfmt::skip]
        let table = [
            // state     pairs    line      what is new
            ("online",   "",      line(1),  "Node state, Line a_last_0"),
            ("online",   "",      line(1),  ""),
            ("online",   pair,    line(1),  "Node pingd"),
            ("online",   pair,    line(2),  "Line a_last_0"),
            ("online",   &other,  line(2),  "Node pingd"),
            ("offline",  &other,  line(2),  "Node state"),
            ("offline",  "",      line(2),  "Node an attribute, Gone"),
            ("offline",  "",      "".into(), "Gone"),
            ("offline",  "",      "".into(), ""),
        ];
        let (mut watch, mut narrow) = (Watch::default(), Watch::default());
        let one = Reach::Only(vec![("1".to_owned(), "a".to_owned())]);
        for (i, (state, pairs, line, expected)) in table.iter().enumerate() {
            let got = watch.scan(&cib(state, pairs, line), &Reach::All);
            assert_eq!(narrow.scan(&cib(state, pairs, line), &one), got, "row {i}");
            let got = got.into_iter().map(|c| match c {
                Change::Line { line, .. } => format!("Line {}", line.id()),
                Change::Node { what, .. } => format!("Node {what}"),
                Change::Ticket(name) => format!("Ticket {name}"),
                Change::Gone => "Gone".to_owned(),
            });
            assert_eq!(got.collect::<Vec<_>>().join(", "), *expected, "row {i}");
        }
    }

    #[test]
    fn a_ticket_that_is_granted_or_revoked_is_a_change() {
        let mut watch = Watch::default();
        for (granted, news) in [("true", 1), ("true", 0), ("false", 1)] {
            let text =
                format!("<cib><status><tickets><ticket_state id='a' granted='{granted}'/></tickets></status></cib>");
            let got = watch.scan(&Cib::parse(&text).unwrap(), &Reach::All);
            assert_eq!(got, vec![Change::Ticket("a".to_owned()); news], "{granted}");
        }
    }
}
