//! Chooses which member's CIB becomes the cluster's.

use super::mark::Mark;
use crate::cib::{Element, Version};
use ha_base::ids::NodeName;
use ha_base::msg::{Message, Value};
use ha_base::time::Duration;
use std::collections::BTreeSet;

/// A member's description of its CIB when it joins a view. The member does not change that CIB until the DC has chosen
/// one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Candidate {
    pub version: Version,
    pub mark: Mark,
    pub fingerprint: String,
    /// The last view in which the member had the same CIB as the others.
    pub lineage: Option<u64>,
    /// The member's last view had quorum.
    pub quorum: bool,
    /// The number of the member's last change, if that had not been answered when the view began.
    pub unanswered: Option<u64>,
    /// Nodes outside the view, and the time since this member was last in a view with each.
    pub apart: Vec<(NodeName, Duration)>,
    /// Those of them that this member knows to be down.
    pub down: BTreeSet<NodeName>,
}

impl Candidate {
    pub fn write_to(&self, message: &mut Message) {
        message.set("version", self.version.to_string());
        message.set("mark", self.mark.to_text());
        message.set("fingerprint", self.fingerprint.as_str());
        if let Some(lineage) = self.lineage {
            message.set("lineage", Value::hex(lineage));
        }
        message.set("quorum", if self.quorum { "1" } else { "0" });
        if let Some(number) = self.unanswered {
            message.set("unanswered", number.to_string());
        }
        for (node, ago) in &self.apart {
            message.push("apart", Value::from(format!("{node} {}", ago.as_millis())));
        }
        if !self.down.is_empty() {
            let names: Vec<&str> = self.down.iter().map(NodeName::as_str).collect();
            message.set("down", names.join(" "));
        }
    }

    pub fn read(message: &Message) -> Option<Self> {
        let apart = message.fields().iter().filter(|f| f.name == "apart");
        let apart = apart.filter_map(|f| match &f.value {
            Value::Text(bytes) => {
                let (node, ago) = std::str::from_utf8(bytes).ok()?.split_once(' ')?;
                Some((node.parse().ok()?, Duration::from_millis(ago.parse().ok()?)))
            }
            Value::Binary(_) | Value::Struct(_) | Value::List(_) => None,
        });
        let down = message.get("down").unwrap_or_default().split_whitespace();
        Some(Self {
            version: message.get("version")?.parse().ok()?,
            mark: Mark::from_element(&Element::parse(message.get("mark")?).ok()?)?,
            fingerprint: message.get("fingerprint")?.to_owned(),
            lineage: message.hex("lineage"),
            quorum: message.get("quorum") == Some("1"),
            unanswered: message.dec("unanswered"),
            apart: apart.collect(),
            down: down.filter_map(|name| name.parse().ok()).collect(),
        })
    }

    /// The sort key of a candidate. A higher mark includes everything that was committed with quorum under a lower one.
    /// Between equal marks, the later version wins.
    fn rank(&self) -> ((u64, u64), Version) {
        (self.mark.commit, self.version)
    }
}

/// The candidate that becomes the cluster's CIB. Ties go to the DC, then to the first member.
pub(super) fn winner<'a>(candidates: impl Iterator<Item = (usize, &'a Candidate)> + Clone, dc: usize) -> Option<usize> {
    let highest = candidates.clone().map(|(_, c)| c.rank()).max()?;
    let mut best = candidates.filter(|(_, c)| c.rank() == highest).map(|(n, _)| n);
    let first = best.clone().next();
    best.find(|n| *n == dc).or(first)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn candidate(commit: (u64, u64), version: (u64, u64, u64)) -> Candidate {
        Candidate {
            version: Version {
                admin_epoch: version.0,
                epoch: version.1,
                num_updates: version.2,
            },
            mark: Mark {
                commit,
                ..Mark::default()
            },
            fingerprint: String::new(),
            lineage: None,
            quorum: false,
            unanswered: None,
            apart: vec![],
            down: BTreeSet::new(),
        }
    }

    #[test]
    fn the_highest_version_wins_but_never_over_what_was_committed_with_quorum() {
        let (old, new) = ((3, 5), (4, 1));
        #[rustfmt::skip]
        let table = [
            // what      minority's            majority's            DC  winner
            ("s3_04: 1 change, 2 with quorum",   candidate(old, (0, 12, 0)), candidate((4, 2), (0, 13, 0)), 0, 1),
            ("s3_04: 3 changes, 1 with quorum",  candidate(old, (0, 16, 0)), candidate(new, (0, 14, 0)), 0, 1),
            ("1 change, none with quorum",       candidate(old, (0, 12, 0)), candidate(old, (0, 11, 9)), 1, 0),
            ("the administrator's own, without", candidate(old, (1, 0, 0)),  candidate(new, (0, 14, 0)), 0, 1),
            ("none",                             candidate(old, (0, 11, 7)), candidate(old, (0, 11, 9)), 0, 1),
            ("equal, the DC's",                  candidate(old, (0, 11, 7)), candidate(old, (0, 11, 7)), 1, 1),
        ];
        for (what, minority, majority, dc, expected) in table {
            let candidates = [(0, &minority), (1, &majority)];
            assert_eq!(winner(candidates.into_iter(), dc), Some(expected), "{what}");
        }
    }

    #[test]
    fn a_claim_reads_back_as_written() {
        let mut candidate = candidate((7, 1), (0, 3, 4));
        candidate.lineage = Some(u64::MAX);
        candidate.unanswered = Some(3);
        candidate.apart = vec![("n3".parse().unwrap(), Duration::from_millis(17))];
        candidate.down = ["n3", "n4"].map(|name| name.parse().unwrap()).into();
        let mut message = Message::new("t");
        candidate.write_to(&mut message);
        assert_eq!(Candidate::read(&message), Some(candidate));
    }
}
