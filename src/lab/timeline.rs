//! Turns individual probe results into owners, outages and periods with multiple owners. This module is pure.
//!
//! Each probe is a numbered broadcast, and replies echo the number. A gap is recorded only if a probe went unanswered
//! or the owner changed between two probes. Multiple owners are recorded only if they answered the same probe. A late
//! reply therefore causes neither.

use std::collections::VecDeque;
use std::fmt::Write;

/// A time in microseconds on the lab's clock.
pub type Micros = u64;

/// A period in which the same nodes answered every probe.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Span {
    /// The times of the first and last probes.
    pub from: Micros,
    pub to: Micros,
    /// The sorted node names. Empty if no node answered.
    pub owners: Vec<String>,
}

/// An outage, measured from the last answered probe to the next answered probe.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Gap {
    pub from: Micros,
    pub to: Micros,
    pub before: String,
    pub after: String,
}

impl Gap {
    pub fn millis(&self) -> f64 {
        millis(self.to - self.from)
    }
}

pub fn millis(t: Micros) -> f64 {
    t as f64 / 1000.0
}

/// The spans recorded so far.
#[derive(Clone, Debug, Default)]
pub struct Timeline {
    spans: Vec<Span>,
}

impl Timeline {
    /// Records a probe result, and returns whether the owners changed. Results must be added in the order of sending.
    pub fn push(&mut self, at: Micros, mut owners: Vec<String>) -> bool {
        owners.sort();
        owners.dedup();
        match self.spans.last_mut() {
            Some(last) if last.owners == owners => {
                last.to = at;
                false
            }
            _ => {
                self.spans.push(Span {
                    from: at,
                    to: at,
                    owners,
                });
                true
            }
        }
    }

    pub fn spans(&self) -> &[Span] {
        &self.spans
    }

    pub fn last(&self) -> Option<&Span> {
        self.spans.last()
    }

    /// Returns the gaps that ended after `since` and lasted at least `least`. A change of owner between consecutive
    /// probes also counts as a gap, because there is no evidence that the address was served in between.
    pub fn gaps(&self, since: Micros, least: Micros) -> Vec<Gap> {
        let mut out = Vec::new();
        let mut before: Option<&Span> = None;
        let mut unanswered = false;
        for after in &self.spans {
            if after.owners.is_empty() {
                unanswered = true;
                continue;
            }
            if let Some(before) = before {
                // There is no gap if one owner keeps answering while another appears or disappears, unless a probe went
                // unanswered.
                let goes_on = before.owners.iter().any(|o| after.owners.contains(o));
                if (unanswered || !goes_on) && after.from > since && after.from - before.to >= least {
                    out.push(Gap {
                        from: before.to,
                        to: after.from,
                        before: before.owners.join(","),
                        after: after.owners.join(","),
                    });
                }
            }
            before = Some(after);
            unanswered = false;
        }
        out
    }

    /// Returns the longest gap that ended after `since`.
    pub fn longest_gap(&self, since: Micros) -> Option<Gap> {
        self.gaps(since, 0).into_iter().max_by_key(|g| g.to - g.from)
    }

    /// Returns the spans after `since` in which two or more nodes answered.
    pub fn doubles(&self, since: Micros) -> Vec<Span> {
        let double = |s: &&Span| s.owners.len() > 1 && s.to >= since;
        self.spans.iter().filter(double).cloned().collect()
    }

    pub fn double_time(&self, since: Micros) -> Micros {
        // A single probe with two replies counts as one probe interval.
        let time = |s: &Span| (s.to - s.from.max(since)).max(1000);
        self.doubles(since).iter().map(time).sum()
    }

    /// Returns the sequence of owners, ignoring gaps.
    pub fn owners(&self, since: Micros) -> Vec<String> {
        let mut out: Vec<String> = Vec::new();
        for span in self.spans.iter().filter(|s| s.to >= since && !s.owners.is_empty()) {
            let name = span.owners.join(",");
            if out.last() != Some(&name) {
                out.push(name);
            }
        }
        out
    }

    /// Formats the timeline as a JSON object, with times in milliseconds since the first probe.
    pub fn json(&self, address: &str, least: Micros) -> String {
        let start = self.spans.first().map_or(0, |s| s.from);
        let end = self.spans.last().map_or(0, |s| s.to);
        let quoted = |names: &[String]| names.iter().map(|n| format!("{n:?}")).collect::<Vec<_>>().join(",");
        let spans = self.spans.iter().map(|s| {
            format!(
                "{{\"from_ms\":{:.3},\"to_ms\":{:.3},\"owners\":[{}]}}",
                millis(s.from - start),
                millis(s.to - start),
                quoted(&s.owners)
            )
        });
        let gaps = self.gaps(0, least).into_iter().map(|g| {
            format!(
                "{{\"from_ms\":{:.3},\"gap_ms\":{:.3},\"before\":{:?},\"after\":{:?}}}",
                millis(g.from - start),
                g.millis(),
                g.before,
                g.after
            )
        });
        let mut out = String::new();
        let _ = write!(
            out,
            "{{\"address\":{address:?},\"watched_ms\":{:.3},\"spans\":[{}],\"gaps\":[{}],\"double_owner_ms\":{:.3}}}",
            millis(end - start),
            spans.collect::<Vec<_>>().join(","),
            gaps.collect::<Vec<_>>().join(","),
            millis(self.double_time(0))
        );
        out
    }
}

/// Probes that may still be answered.
#[derive(Debug)]
pub struct Pending {
    next: u32,
    waiting: VecDeque<(Micros, Vec<String>)>,
    patience: Micros,
}

impl Pending {
    /// Replies that take longer than `patience` are ignored.
    pub fn new(patience: Micros) -> Self {
        Self {
            next: 0,
            waiting: VecDeque::new(),
            patience,
        }
    }

    /// Records that a probe is being sent, and returns its number.
    pub fn ask(&mut self, now: Micros) -> u32 {
        self.waiting.push_back((now, Vec::new()));
        let number = self.next;
        self.next = self.next.wrapping_add(1);
        number
    }

    pub fn answer(&mut self, number: u32, owner: &str) {
        let age = self.next.wrapping_sub(number) as usize;
        let Some(at) = self.waiting.len().checked_sub(age).filter(|_| age > 0) else {
            return;
        };
        let owners = &mut self.waiting[at].1;
        if !owners.iter().any(|o| o == owner) {
            owners.push(owner.to_owned());
        }
    }

    /// Returns the next probe whose result is final: after a short wait if it was answered, or after `patience` if it
    /// was not.
    pub fn settled(&mut self, now: Micros) -> Option<(Micros, Vec<String>)> {
        let (asked, owners) = self.waiting.front()?;
        let wait = if owners.is_empty() {
            self.patience
        } else {
            self.patience / 4
        };
        if now.saturating_sub(*asked) < wait {
            return None;
        }
        self.waiting.pop_front()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(probes: &[(Micros, &str)]) -> Timeline {
        let mut out = Timeline::default();
        for (at, owners) in probes {
            out.push(*at, owners.split_terminator(',').map(str::to_owned).collect());
        }
        out
    }

    #[test]
    fn gaps_and_doubles() {
        #[rustfmt::skip]
        type Case = (&'static [(Micros, &'static str)], &'static [Micros], Micros);
        let table: &[Case] = &[
            // probes                                                             gaps       double
            (&[(0, "a"), (1000, "a"), (2000, "a")], &[], 0),
            (&[(0, "a"), (1000, ""), (2000, ""), (3000, "b")], &[3000], 0),
            (&[(0, "a"), (90_000, "b")], &[90_000], 0),
            (&[(0, "a"), (90_000, "a"), (91_000, "a,b")], &[], 1000),
            (&[(0, ""), (1000, "a"), (2000, "")], &[], 0),
            (
                &[(0, "a"), (1000, "a,b"), (2000, "b,a"), (5000, "a,b"), (6000, "b")],
                &[],
                4000,
            ),
            (&[(0, "a"), (1000, "a,b"), (2000, "b")], &[], 1000),
            (
                &[(0, "a"), (1000, ""), (2000, "a"), (3000, ""), (9000, "a")],
                &[2000, 7000],
                0,
            ),
        ];
        for (probes, gaps, double) in table {
            let line = line(probes);
            let found: Vec<Micros> = line.gaps(0, 0).iter().map(|g| g.to - g.from).collect();
            assert_eq!(found, *gaps, "{probes:?}");
            assert_eq!(line.double_time(0), *double, "{probes:?}");
        }
    }

    #[test]
    fn owners_in_their_order() {
        let line = line(&[(0, "a"), (1, ""), (2, "a"), (3, "a,b"), (4, "b")]);
        assert_eq!(line.owners(0), ["a", "a,b", "b"]);
        assert_eq!(
            line.longest_gap(0).map(|g| (g.before, g.after)),
            Some(("a".into(), "a".into()))
        );
        assert_eq!(line.longest_gap(2), None);
    }

    #[test]
    fn an_answer_belongs_to_its_own_probe() {
        let mut pending = Pending::new(100);
        let first = pending.ask(0);
        let second = pending.ask(10);
        pending.answer(second, "b");
        pending.answer(second, "b");
        pending.answer(first, "a");
        pending.answer(77, "x");
        assert_eq!(pending.settled(24), None);
        assert_eq!(pending.settled(25), Some((0, vec!["a".into()])));
        assert_eq!(pending.settled(36), Some((10, vec!["b".into()])));
        let third = pending.ask(40);
        assert_eq!(pending.settled(139), None);
        assert_eq!(pending.settled(140), Some((40, vec![])));
        pending.answer(third, "late");
        assert_eq!(pending.settled(1000), None);
    }

    #[test]
    fn json_has_everything() {
        let text = line(&[(5000, "a"), (6000, ""), (12_000, "b")]).json("10.77.0.100", 5000);
        assert_eq!(
            text,
            "{\"address\":\"10.77.0.100\",\"watched_ms\":7.000,\"spans\":[\
             {\"from_ms\":0.000,\"to_ms\":0.000,\"owners\":[\"a\"]},\
             {\"from_ms\":1.000,\"to_ms\":1.000,\"owners\":[]},\
             {\"from_ms\":7.000,\"to_ms\":7.000,\"owners\":[\"b\"]}],\
             \"gaps\":[{\"from_ms\":0.000,\"gap_ms\":7.000,\"before\":\"a\",\"after\":\"b\"}],\"double_owner_ms\":0.000}"
        );
    }
}
