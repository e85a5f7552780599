//! Event counters with rate-limited logging: at most one line per second and cause, and fewer while the cause persists.

use ha_base::problem::IN_STATE;
use ha_base::sorted::Map;
use ha_base::time::{Duration, Instant};

/// The minimum interval between log lines for one cause. It doubles after each line while the cause persists, up to a
/// minute.
const QUIET: Duration = Duration::from_secs(1);
const LONGEST_QUIET: Duration = Duration::from_secs(60);
/// After a pause of this length, a recurrence counts as a new episode.
const OVER_AFTER: Duration = Duration::from_secs(60);

#[derive(Debug, Default)]
struct Count {
    total: u64,
    logged: Option<Instant>,
    quiet: Duration,
    /// The last occurrence, whether or not it was logged.
    seen: Instant,
    unlogged: u64,
    /// The start of the episode, its number of occurrences, and its last log line.
    since: Instant,
    times: u64,
    said: Option<(log::Level, String)>,
}

/// A cause that has occurred recently.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct GoingOn<'a> {
    pub cause: &'static str,
    pub level: log::Level,
    pub text: &'a str,
    pub since: Instant,
}

#[derive(Debug, Default)]
pub struct Counters {
    counts: Map<&'static str, Count>,
}

impl Counters {
    pub fn add(&mut self, cause: &'static str) {
        self.counts.entry(cause).or_default().total += 1;
    }

    /// Counts an occurrence, and logs `what` unless the cause was logged recently.
    pub fn complain(&mut self, now: Instant, level: log::Level, cause: &'static str, what: impl FnOnce() -> String) {
        let count = self.counts.entry(cause).or_default();
        count.total += 1;
        let pause = now - std::mem::replace(&mut count.seen, now);
        if count.times == 0 || pause >= OVER_AFTER {
            (count.since, count.times) = (now, 0);
        }
        count.times += 1;
        if count.logged.is_none() || pause >= count.quiet {
            // The first occurrence, or the first after a pause.
            count.quiet = QUIET;
        } else if count.logged.is_some_and(|at| now - at < count.quiet) {
            count.unlogged += 1;
            return;
        } else {
            count.quiet = (count.quiet * 2).min(LONGEST_QUIET);
        }
        let what = what();
        match count.unlogged {
            0 => log::log!(target: IN_STATE, level, "{what}"),
            n => log::log!(target: IN_STATE, level, "{what} ({n} similar messages suppressed)"),
        }
        count.logged = Some(now);
        count.unlogged = 0;
        count.said = Some((level, what));
    }

    /// The causes that have occurred more than once, most recently within `recent`.
    pub fn going_on(&self, now: Instant, recent: Duration) -> impl Iterator<Item = GoingOn<'_>> {
        let lasts = move |c: &Count| c.times > 1 && now - c.seen <= recent;
        self.counts
            .iter()
            .filter(move |(_, c)| lasts(c))
            .filter_map(|(cause, c)| {
                let (level, text) = c.said.as_ref()?;
                Some(GoingOn {
                    cause,
                    level: *level,
                    text,
                    since: c.since,
                })
            })
    }

    pub fn list(&self) -> impl Iterator<Item = (&'static str, u64)> + '_ {
        self.counts.iter().map(|(name, c)| (*name, c.total))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn logged(moments: impl Iterator<Item = u64>) -> Vec<u64> {
        let mut c = Counters::default();
        let mut lines = Vec::new();
        for ms in moments {
            c.complain(Instant::from_millis(ms), log::Level::Warn, "bad", || {
                lines.push(ms);
                String::new()
            });
        }
        lines
    }

    #[test]
    fn a_cause_stays_active_until_it_has_been_absent_for_a_while() {
        let at = Instant::from_millis;
        let recent = Duration::from_secs(10);
        let mut c = Counters::default();
        let text = |c: &Counters, now| {
            let all: Vec<_> = c
                .going_on(at(now), recent)
                .map(|g| (g.text.to_owned(), g.since))
                .collect();
            all
        };
        c.complain(at(1000), log::Level::Warn, "bad", || "one".to_owned());
        assert_eq!(text(&c, 1000), [], "once is an accident");
        c.complain(at(1500), log::Level::Warn, "bad", || "two".to_owned());
        assert_eq!(text(&c, 1500), [("one".to_owned(), at(1000))]);
        c.complain(at(9000), log::Level::Warn, "bad", || "three".to_owned());
        assert_eq!(text(&c, 19_000), [("three".to_owned(), at(1000))]);
        assert_eq!(text(&c, 19_001), []);
        c.complain(at(100_000), log::Level::Warn, "bad", || "four".to_owned());
        c.complain(at(100_001), log::Level::Warn, "bad", || "five".to_owned());
        assert_eq!(text(&c, 100_001), [("four".to_owned(), at(100_000))]);
    }

    #[test]
    fn everything_is_counted_but_logged_at_growing_intervals() {
        let table: &[(&[u64], &[u64])] = &[
            // occurs at                     logged at
            (&[0, 1, 999, 1000, 1001], &[0, 1000]),
            (&[0, 1000, 2000, 3000], &[0, 1000, 2000, 3000]),
            (&[0, 999, 1998, 2997, 3996], &[0, 1998]),
        ];
        for (moments, lines) in table {
            assert_eq!(logged(moments.iter().copied()), *lines, "{moments:?}");
        }
        // A persistent cause is logged at 0, 1, 3, 7, 15, 31, 63, 123 s and so on.
        let lines = logged(0..600_000);
        assert_eq!(lines[..8], [0, 1000, 3000, 7000, 15_000, 31_000, 63_000, 123_000]);
        assert_eq!(lines.len(), 7 + (600 - 63) / 60);
        let mut c = Counters::default();
        for ms in 0..5 {
            c.complain(Instant::from_millis(ms), log::Level::Warn, "bad", String::new);
        }
        assert_eq!(c.list().collect::<Vec<_>>(), [("bad", 5)]);
    }
}
