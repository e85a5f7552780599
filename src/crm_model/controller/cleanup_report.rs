//! A cleanup that a tool is waiting for, and the answer that it gets.

use super::messages::PeerOrder;
use super::tools::refused;
use crate::protocol::{Answer, code};
use std::collections::BTreeMap;

/// One resource on one node.
#[derive(Debug)]
struct Part {
    /// The number of the order or CIB change that cleans it up.
    id: u64,
    rsc: String,
    node: String,
    /// The node is a member and does this itself. Otherwise the CIB is changed for it.
    is_ordered: bool,
}

#[derive(Debug, Default)]
pub(super) struct CleanupReport {
    parts: Vec<Part>,
    results: BTreeMap<u64, Result<(), &'static str>>,
}

impl CleanupReport {
    pub fn add(&mut self, id: u64, rsc: &str, node: &str, is_ordered: bool) {
        let (rsc, node) = (rsc.to_owned(), node.to_owned());
        self.parts.push(Part {
            id,
            rsc,
            node,
            is_ordered,
        });
    }

    /// The orders that have not been answered, each with its number and node.
    pub fn open_orders(&self) -> impl Iterator<Item = (u64, String, PeerOrder)> {
        let is_open = |part: &&Part| part.is_ordered && !self.results.contains_key(&part.id);
        self.parts.iter().filter(is_open).map(|part| {
            let (rsc, failures) = (part.rsc.clone(), true);
            (part.id, part.node.clone(), PeerOrder::Forget { rsc, failures })
        })
    }

    /// Records a result, unless it belongs to another request. The first result of an order counts.
    pub fn record(&mut self, id: u64, result: Result<(), &'static str>) {
        if self.parts.iter().any(|part| part.id == id) {
            self.results.entry(id).or_insert(result);
        }
    }

    /// `None` until every part has a result.
    pub fn answer(&self) -> Option<Answer> {
        let line = |Part { id, rsc, node, .. }: &Part| {
            self.results.get(id).map(|result| match result {
                Ok(()) => format!("Cleaned up {rsc} on {node}\n"),
                Err(why) => format!("cannot clean up {rsc} on {node}: {why}\n"),
            })
        };
        let text: String = self.parts.iter().map(line).collect::<Option<_>>()?;
        Some(match self.results.values().all(Result::is_ok) {
            true => Answer::Done(text),
            false => refused(code::ERROR, text.trim_end().to_owned()),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cleanup_succeeds_only_if_all_its_parts_do() {
        let done = |text: &str| Some(Answer::Done(text.to_owned()));
        let failed = |text: &str| Some(refused(code::ERROR, text.to_owned()));
        #[rustfmt::skip]
        let table = [
            // results                                  open  answer
            (vec![],                                    1,    None),
            (vec![(2, Ok(())), (9, Err("other"))],      1,    None),
            (vec![(1, Err("refused"))],                 0,    None),
            (vec![(1, Ok(())), (2, Ok(()))],            0,    done("Cleaned up web on a\nCleaned up web on b\n")),
            (vec![(1, Ok(())), (2, Err("refused"))],    0,    failed("Cleaned up web on a\ncannot clean up web on b: refused")),
            (vec![(1, Err("left")), (2, Ok(()))],       0,    failed("cannot clean up web on a: left\nCleaned up web on b")),
        ];
        for (results, open, answer) in table {
            let mut report = CleanupReport::default();
            report.add(1, "web", "a", true);
            report.add(2, "web", "b", false);
            results.iter().for_each(|(id, result)| report.record(*id, *result));
            assert_eq!(
                (report.open_orders().count(), report.answer()),
                (open, answer),
                "{results:?}"
            );
        }
    }
}
