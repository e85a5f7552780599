//! The problems that log records have raised and not yet cleared. See [`crate::problem`].

use crate::problem::{Condition, Effect};
use crate::record;
use crate::record::{Record, read_text, write_text};
use crate::status::{Problem, ProblemKind, Reported};
use crate::time::{Duration, Instant, Now};

/// How long an event is shown.
const SHOWN_FOR: Duration = Duration::from_secs(300);
/// A peer on another port is looked for once a minute.
const OTHER_PORT_FOR: Duration = Duration::from_secs(90);
const MOST_ROWS: usize = 16;
/// In characters.
const LONGEST: usize = 500;

/// A condition and its object.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Subject(pub Condition, pub String);

impl Record for Subject {
    fn write(&self, out: &mut Vec<u8>) {
        write_text(self.0.as_str(), out);
        self.1.write(out);
    }

    fn read(from: &mut &[u8]) -> Option<Self> {
        Some(Self(Condition::parse(read_text(from)?)?, String::read(from)?))
    }
}

record! {
    pub struct Row {
        pub subject: Subject,
        pub text: String,
        pub since: Instant,
        pub until: Instant,
    }
}

impl Row {
    /// `client` is shown before the text.
    pub fn reported(&self, client: &str, now: Now) -> Reported {
        let Subject(condition, object) = &self.subject;
        let name = format!("{condition} {object}");
        let problem = match condition {
            Condition::PostponedRepair | Condition::AddressNotSet => {
                Problem::bad(ProblemKind::ServiceDown, object, &self.text)
            }
            Condition::Notification => Problem::warning(ProblemKind::Notification, object, &self.text),
            _ => Problem::warning(ProblemKind::Logged, name.trim_end(), &self.text),
        };
        let since = now.wall.0.saturating_sub((now.mono - self.since).as_secs());
        Reported {
            client: client.to_owned(),
            ..problem.reported(Some(since))
        }
    }
}

#[derive(Debug, Default)]
pub struct Raised {
    rows: Vec<Row>,
}

impl From<Vec<Row>> for Raised {
    fn from(rows: Vec<Row>) -> Self {
        Self { rows }
    }
}

impl Raised {
    /// Returns whether the rows have changed.
    pub fn apply(&mut self, now: Instant, effect: Effect<'_>, text: &str) -> bool {
        let before = self.rows.len();
        self.rows.retain(|row| now < row.until);
        let (condition, object) = match effect {
            Effect::Event(origin) => (Condition::Events, origin),
            Effect::Raise(condition, object) => (condition, object),
            Effect::Clear(condition, object) => {
                let is_over = |s: &Subject| s.0 == condition && (object.is_empty() || s.1 == object);
                self.rows.retain(|row| !is_over(&row.subject));
                return self.rows.len() != before;
            }
        };
        let until = match condition {
            Condition::Events => now + SHOWN_FOR,
            Condition::OtherPort => now + OTHER_PORT_FOR,
            _ => Instant::NEVER,
        };
        let subject = Subject(condition, object.chars().take(LONGEST).collect());
        let text: String = text.chars().take(LONGEST).collect();
        match self.rows.iter_mut().find(|row| row.subject == subject) {
            // Another text of an event's log statement describes another event.
            Some(row) if condition == Condition::Events && row.text != text => {
                (row.text, row.since, row.until) = (text, now, until);
            }
            Some(row) => (row.text, row.until) = (text, until),
            None => self.rows.push(Row {
                subject,
                text,
                since: now,
                until,
            }),
        }
        if self.rows.len() > MOST_ROWS {
            let ends_first = (0..self.rows.len()).min_by_key(|i| self.rows[*i].until);
            self.rows.remove(ends_first.unwrap_or(0));
        }
        true
    }

    pub fn rows(&self) -> &[Row] {
        &self.rows
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::problem::{EVENT, IN_STATE};
    use log::Level::{self, Error, Info, Warn};

    const RAISE: &str = "problem raise unknown_parameter a";

    #[test]
    fn a_problem_lasts_from_its_first_record_until_it_is_cleared_or_expires() {
        type Records = &'static [(u64, Level, &'static str, &'static str)];
        const LATER: (u64, Level, &str, &str) = (9999, Info, "problem clear no_heir ", "");
        #[rustfmt::skip]
        let table: &[(Records, &[(u64, &str)])] = &[
            (&[(1, Info, "ha", "a"), (1, Warn, "ha", "b"), (1, Error, IN_STATE, "c")], &[]),
            (&[(1, Error, "ha", "a")],                                                 &[(1, "a")]),
            (&[(1, Warn, EVENT, "a")],                                                 &[(1, "a")]),
            (&[(1, Warn, "problem event 1", "a"), (2, Warn, "problem event 2", "a")],  &[(1, "a"), (2, "a")]),
            (&[(1, Warn, "problem event 1", "a"), (9, Warn, "problem event 1", "b")],  &[(9, "b")]),
            (&[(1, Warn, "problem event 1", "a"), (9, Warn, "problem event 1", "a")],  &[(1, "a")]),
            (&[(1, Warn, RAISE, "x"), (2, Warn, RAISE, "y")],                          &[(1, "y")]),
            (&[(1, Error, "ha", "a"), LATER],                                          &[]),
            (&[(1, Warn, RAISE, "x"), LATER],                                          &[(1, "x")]),
            (&[(1, Warn, RAISE, "x"), (2, Info, "problem clear unknown_parameter ab", "")], &[(1, "x")]),
            (&[(1, Warn, RAISE, "x"), (2, Info, "problem clear unknown_parameter a", "")],  &[]),
            (&[(1, Warn, RAISE, "x"), (2, Info, "problem clear unknown_parameter ", "")],   &[]),
            (&[(1, Warn, RAISE, "x"), (2, Error, "ha", "a"), (3, Info, "problem clear events ", "")], &[(1, "x")]),
            (&[(1, Warn, "problem raise of_a_later_release a", "x"), LATER],           &[]),
        ];
        assert_eq!(Condition::UnknownParameter.raise("a"), RAISE);
        let at = |second: u64| Instant::from_millis(second * 1000);
        for (records, want) in table {
            let mut raised = Raised::default();
            for (second, level, target, text) in *records {
                let before = raised.rows.clone();
                let changed = Effect::of(*level, target).is_some_and(|e| raised.apply(at(*second), e, text));
                assert_eq!(changed, before != raised.rows, "{records:?}");
            }
            let rows = raised.rows.iter().map(|r| (r.since, r.text.as_str()));
            assert!(
                rows.eq(want.iter().map(|(s, t)| (at(*s), *t))),
                "{records:?}: {raised:?}"
            );
        }
    }

    #[test]
    fn a_flood_of_errors_does_not_push_out_a_condition() {
        let mut raised = Raised::default();
        raised.apply(Instant::default(), Effect::Raise(Condition::NoHeir, ""), "x");
        for n in 0..100 {
            let text = format!("node{n}");
            raised.apply(Instant::from_millis(n), Effect::Event(&text), &text);
        }
        assert_eq!(raised.rows.len(), MOST_ROWS);
        assert!(raised.rows[0].text == "x" && raised.rows[MOST_ROWS - 1].text == "node99");
    }
}
