//! Tracks the sequence numbers of one peer within one generation, to detect new, duplicate and missing messages.

use ha_base::ids::Seq;
use ha_base::sorted::Map;
use ha_base::time::Instant;
use std::ops::RangeInclusive;

/// A larger jump restarts the counting, as in heartbeat 3.0.6.
pub const MAX_GAP: u64 = 250;
/// The maximum number of missing messages tracked, as in heartbeat 3.0.6 (from source).
pub const MAX_MISSING: usize = 500;

/// After this many unanswered requests for a number, the retry interval is eight times as long.
const EAGER: u32 = 8;

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The next number, or the very first.
    Next,
    /// New, with `missing` numbers skipped before it.
    AfterGap { missing: u64 },
    /// A missing number. `complete` is set if it was the last one.
    Late { complete: bool },
    /// The newest number again, which is normal with several media.
    Again,
    /// A duplicate: older than the newest, and not missing.
    Old,
    /// A jump that is too large to repair. Counting restarts here.
    Jump { lost: u64 },
}

/// When the next request for a missing number is due.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Ask {
    pub due: Instant,
    pub asked: u32,
}

#[derive(Clone, Debug, Default)]
pub struct Window {
    last: Option<Seq>,
    missing: Map<Seq, Ask>,
}

impl Window {
    /// Classifies and records `seq`. Numbers found missing before it are first requested at `due`.
    pub fn judge(&mut self, seq: Seq, due: Instant) -> Verdict {
        let Some(last) = self.last else {
            self.last = Some(seq);
            return Verdict::Next;
        };
        if seq == last {
            return Verdict::Again;
        }
        if seq < last {
            return match self.missing.remove(&seq) {
                Some(_) => Verdict::Late {
                    complete: self.missing.is_empty(),
                },
                None => Verdict::Old,
            };
        }
        self.last = Some(seq);
        let missing = seq.0 - last.0 - 1;
        if missing == 0 {
            return Verdict::Next;
        }
        if missing > MAX_GAP {
            self.missing.clear();
            return Verdict::Jump { lost: missing };
        }
        for n in last.0 + 1..seq.0 {
            self.missing.insert(Seq(n), Ask { due, asked: 0 });
        }
        while self.missing.len() > MAX_MISSING {
            self.missing.pop_first();
        }
        Verdict::AfterGap { missing }
    }

    /// Whether [`Self::judge`] would classify `seq` as old. Records nothing.
    pub fn is_old(&self, seq: Seq) -> bool {
        self.last.is_some_and(|last| seq < last) && !self.missing.contains_key(&seq)
    }

    /// Restarts counting at `seq`. Everything up to it counts as received.
    pub fn restart_at(&mut self, seq: Seq) {
        self.last = Some(seq);
        self.missing.clear();
    }

    /// Stops requesting a number that the peer no longer has. Returns true if it was missing.
    pub fn give_up(&mut self, seq: Seq) -> bool {
        self.missing.remove(&seq).is_some()
    }

    pub fn forget_missing(&mut self) {
        self.missing.clear();
    }

    pub fn last(&self) -> Option<Seq> {
        self.last
    }

    pub fn has_gaps(&self) -> bool {
        !self.missing.is_empty()
    }

    pub fn first_missing(&self) -> Option<Seq> {
        self.missing.first().map(|(seq, _)| *seq)
    }

    /// The highest number before which nothing is missing.
    pub fn gap_free(&self) -> Option<Seq> {
        match self.missing.first() {
            Some((first, _)) => Some(Seq(first.0 - 1)),
            None => self.last,
        }
    }

    /// When the next retransmission request is due.
    pub fn deadline(&self) -> Instant {
        self.missing.values().map(|a| a.due).min().unwrap_or(Instant::NEVER)
    }

    /// The numbers that are due to be requested, at most `limit`. Adjacent ones are merged into ranges, so that a long
    /// stall causes few requests. Each is rescheduled for `again`, or later after many attempts, so that a peer that
    /// cannot receive from us is not asked four times a second indefinitely.
    pub fn due(&mut self, now: Instant, again: Instant, limit: usize) -> Vec<RangeInclusive<u64>> {
        let mut out: Vec<RangeInclusive<u64>> = Vec::new();
        for (seq, ask) in self.missing.iter_mut().filter(|(_, ask)| ask.due <= now).take(limit) {
            ask.asked += 1;
            ask.due = if ask.asked < EAGER {
                again
            } else {
                again + (again - now) * 7
            };
            match out.last_mut() {
                Some(range) if range.end() + 1 == seq.0 => *range = *range.start()..=seq.0,
                Some(_) | None => out.push(seq.0..=seq.0),
            }
        }
        out
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn verdicts() {
        #[rustfmt::skip]
        let table = [
            // seen before      next   verdict
            (vec![],            7,     Verdict::Next),
            (vec![1],           2,     Verdict::Next),
            (vec![1, 2],        2,     Verdict::Again),
            (vec![1, 2],        1,     Verdict::Old),
            (vec![1],           4,     Verdict::AfterGap { missing: 2 }),
            (vec![1, 4],        2,     Verdict::Late { complete: false }),
            (vec![1, 4, 2],     3,     Verdict::Late { complete: true }),
            (vec![1, 4, 2],     2,     Verdict::Old),
            (vec![1],           252,   Verdict::AfterGap { missing: 250 }),
            (vec![1],           253,   Verdict::Jump { lost: 251 }),
            (vec![1, 4, 300],   2,     Verdict::Old),
        ];
        for (before, next, want) in table {
            let mut w = Window::default();
            for n in &before {
                w.judge(Seq(*n), Instant::from_millis(0));
            }
            assert_eq!(
                w.judge(Seq(next), Instant::from_millis(0)),
                want,
                "{before:?} then {next}"
            );
        }
    }

    #[test]
    fn missing_numbers_are_asked_for_until_they_come() {
        let at = Instant::from_millis;
        let mut w = Window::default();
        w.judge(Seq(1), at(0));
        w.judge(Seq(4), at(50));
        w.judge(Seq(7), at(50));
        assert_eq!(w.deadline(), at(50));
        assert_eq!(w.due(at(49), at(300), 50), []);
        assert_eq!(w.due(at(50), at(300), 1), [2..=2]);
        assert_eq!(w.due(at(50), at(300), 50), [3..=3, 5..=6]);
        assert_eq!(w.due(at(300), at(550), 50), [2..=3, 5..=6]);
        assert_eq!(w.gap_free(), Some(Seq(1)));
        assert!(w.give_up(Seq(2)));
        assert!(!w.give_up(Seq(2)));
        for late in [3, 5, 6] {
            w.judge(Seq(late), at(0));
        }
        assert_eq!((w.deadline(), w.gap_free()), (Instant::NEVER, Some(Seq(7))));
    }

    #[test]
    fn a_number_that_does_not_come_is_asked_for_less_often() {
        let at = Instant::from_millis;
        let mut w = Window::default();
        w.judge(Seq(1), at(0));
        w.judge(Seq(3), at(0));
        let asked = (0..20_000).filter(|ms| w.due(at(*ms), at(ms + 250), 50) == [2..=2]);
        assert_eq!(asked.count(), 8 + (20_000 - 7 * 250 - 1) / 2000);
    }

    proptest! {
        #[test]
        fn every_number_is_accepted_at_most_once(seqs in proptest::collection::vec(1u64..400, 0..400)) {
            let mut w = Window::default();
            let mut accepted = ha_base::sorted::Set::new();
            for s in seqs {
                match w.judge(Seq(s), Instant::from_millis(0)) {
                    Verdict::Next | Verdict::AfterGap { .. } | Verdict::Late { .. } | Verdict::Jump { .. } => {
                        prop_assert!(accepted.insert(s), "{} twice", s);
                    }
                    Verdict::Again | Verdict::Old => {}
                }
            }
            prop_assert!(w.missing.len() <= MAX_MISSING);
        }
    }
}
