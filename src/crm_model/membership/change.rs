//! A single CIB change, and the list of recent changes.

use super::mark::epochs;
use super::types::Refused;
use crate::cib::edit::Origin;
use crate::cib::version::Version;
use crate::cib::xml::Unreadable;
use crate::cib::{Cib, Edit, Element, Refusal, document, wire};
use ha_base::ids::NodeName;
use ha_base::msg::Message;
use std::collections::VecDeque;

/// The number of recent changes kept. It far exceeds the number that can be unanswered, which is
/// [`super::member::ON_THE_WAY`] per node.
const REMEMBERED: usize = 512;

/// Identifies a change by its sender and the sender's number for it. A retransmission has the same id.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct ChangeId {
    pub node: NodeName,
    pub life: u64,
    pub number: u64,
}

impl ChangeId {
    pub fn write_to(&self, message: &mut Message) {
        message.set("by", self.to_string());
    }

    pub fn of(message: &Message) -> Option<Self> {
        Self::parse(message.get("by")?)
    }

    pub fn parse(text: &str) -> Option<Self> {
        let mut words = text.split(' ');
        Some(Self {
            node: words.next()?.parse().ok()?,
            life: words.next()?.parse().ok()?,
            number: words.next()?.parse().ok()?,
        })
    }
}

impl std::fmt::Display for ChangeId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {} {}", self.node, self.life, self.number)
    }
}

/// An applied change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Done {
    pub id: ChangeId,
    pub version: Version,
    pub configuration: bool,
}

impl Done {
    pub fn to_element(&self) -> Element {
        Element::new("change")
            .with("by", &self.id)
            .with("version", self.version)
            .with("configuration", self.configuration)
    }

    pub fn from_element(element: &Element) -> Option<Self> {
        Some(Self {
            id: ChangeId::parse(element.get("by")?)?,
            version: element.get("version")?.parse().ok()?,
            configuration: element.get("configuration") == Some("true"),
        })
    }
}

/// The latest changes in the order of application. The list is identical on every member.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Recent {
    changes: VecDeque<Done>,
}

impl Recent {
    pub fn new(changes: Vec<Done>) -> Self {
        Self {
            changes: changes.into(),
        }
    }

    pub fn push(&mut self, done: Done) {
        if self.changes.len() >= REMEMBERED {
            self.changes.pop_front();
        }
        self.changes.push_back(done);
    }

    pub fn find(&self, id: &ChangeId) -> Option<&Done> {
        self.changes.iter().rev().find(|d| d.id == *id)
    }

    /// A change that the same process submitted after this one. A no-op is not recorded, but a later change shows
    /// that the DC has processed it.
    pub fn successor(&self, id: &ChangeId) -> Option<&Done> {
        let is_later = |other: &ChangeId| other.node == id.node && other.life == id.life && other.number > id.number;
        self.changes.iter().find(|d| is_later(&d.id))
    }

    pub fn of_configuration(&self, at_most: usize) -> Vec<Done> {
        let all: Vec<_> = self.changes.iter().filter(|d| d.configuration).collect();
        let first = all.len().saturating_sub(at_most);
        all[first..].iter().map(|d| (*d).clone()).collect()
    }

    pub fn to_element(&self) -> Element {
        Element {
            children: self.changes.iter().map(Done::to_element).collect(),
            ..Element::new("recent")
        }
    }

    pub fn from_element(element: &Element) -> Self {
        Self::new(element.children.iter().filter_map(Done::from_element).collect())
    }
}

/// The content of a change: edits and, in the DC's own changes, attributes of the `cib` element.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Change {
    pub edits: Vec<Edit>,
    pub origin: Origin,
    /// For cib-last-written.
    pub written: String,
    /// have-quorum and dc-uuid. The edits of such a change describe the nodes of a view.
    pub seen: Option<(bool, String)>,
}

impl Change {
    /// The changes of the membership itself have no origin.
    pub fn is_of_client(&self) -> bool {
        self.origin != Origin::default() && self.origin.client != crate::controller::NAME
    }

    /// Applies the change. The result is the same on every member. Returns whether the configuration changed.
    pub fn make(&self, cib: &mut Cib) -> Result<bool, Refusal> {
        let before = cib.version();
        if let Some((quorum, dc)) = &self.seen {
            cib.apply_unvalidated(&self.edits, &self.origin)?;
            let quorum = if *quorum { "1" } else { "0" };
            if cib.root().get("have-quorum") != Some(quorum) || cib.root().get("dc-uuid") != Some(dc) {
                cib.set("have-quorum", quorum);
                cib.set("dc-uuid", dc);
                if cib.version() == before {
                    cib.set_version(before.next_update());
                }
            }
        } else {
            cib.apply(&self.edits, &self.origin)?;
        }
        let configured = epochs(cib.version()) != epochs(before);
        if configured && !self.written.is_empty() {
            cib.set("cib-last-written", &self.written);
        }
        Ok(configured)
    }

    pub fn text(&self) -> String {
        wire::to_element(&self.edits).to_bare()
    }

    pub fn write_to(&self, message: &mut Message) {
        message.set("origin-node", self.origin.node.as_str());
        message.set("origin-client", self.origin.client.as_str());
        message.set("origin-user", self.origin.user.as_str());
        message.set("written", self.written.as_str());
        if let Some((quorum, dc)) = &self.seen {
            message.set("seen-quorum", if *quorum { "1" } else { "0" });
            message.set("seen-dc", dc.as_str());
        }
    }

    pub fn read(message: &Message, text: &str) -> Result<Self, Unreadable> {
        let field = |name: &str| message.get(name).unwrap_or_default().to_owned();
        Ok(Self {
            edits: wire::from_element(&Element::parse(text)?)?,
            origin: Origin {
                node: field("origin-node"),
                client: field("origin-client"),
                user: field("origin-user"),
            },
            written: field("written"),
            seen: message.get("seen-quorum").map(|q| (q == "1", field("seen-dc"))),
        })
    }
}

/// The checksum after a change. It covers the configuration if that changed, and otherwise the whole CIB.
pub(super) fn check_sum(cib: &Cib, configuration: bool) -> String {
    document::digest(if configuration { cib.configuration() } else { cib.root() })
}

/// Whether this status change gets a checksum. The interval grows with the number of histories, which
/// keeps the cost per change constant.
pub(super) fn is_sum_due(cib: &Cib) -> bool {
    const SHORTEST_PAUSE: usize = 64;
    let lists = cib
        .status()
        .children
        .iter()
        .filter_map(|s| s.child("lrm")?.child("lrm_resources"));
    let histories: usize = lists.map(|list| list.children.len()).sum();
    let pause = (histories / 4).next_power_of_two().max(SHORTEST_PAUSE);
    cib.version().num_updates.is_multiple_of(pause as u64)
}

/// A fingerprint of the CIB and the recent changes. Members with equal fingerprints need not exchange a copy.
pub(super) fn fingerprint(cib: &Cib, recent: &Recent) -> String {
    format!(
        "{}{}",
        document::digest(cib.root()),
        document::digest(&recent.to_element())
    )
}

impl From<Refusal> for Refused {
    fn from(refusal: Refusal) -> Self {
        Self {
            code: refusal.exit_code(),
            text: refusal.to_string(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_status_gets_fewer_sums() {
        for (histories, want) in [(10, 16), (2000, 2)] {
            let list = "<lrm_resource/>".repeat(histories);
            let text = format!(
                "<cib><status><node_state><lrm><lrm_resources>{list}</lrm_resources></lrm></node_state></status></cib>"
            );
            let mut cib = Cib::parse(&text).unwrap();
            let due = (0..1024).filter(|_| {
                cib.set_version(cib.version().next_update());
                is_sum_due(&cib)
            });
            assert_eq!(due.count(), want, "{histories}");
        }
    }
}
