//! Monotonic and wall clock types, and the duration syntax of ha.cf.
//!
//! This module is pure. `Instant` counts milliseconds on a clock that keeps running during suspend. Only `sys::now()`
//! reads the real clock; tests and the simulator construct their own values. Timers never use the wall clock, but it
//! dates claims and haresources files, which the nodes compare.

use std::fmt;
use std::ops::{Add, AddAssign, Sub};
pub use std::time::Duration;

/// A point in time, in milliseconds since an arbitrary epoch.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Instant(u64);

impl Instant {
    /// Later than any real instant.
    pub const NEVER: Self = Self(u64::MAX);

    pub const fn from_millis(ms: u64) -> Self {
        Self(ms)
    }

    pub const fn as_millis(self) -> u64 {
        self.0
    }
}

impl Add<Duration> for Instant {
    type Output = Self;
    /// Rounds the duration up to a whole millisecond, so that a timer never fires early.
    fn add(self, d: Duration) -> Self {
        let part = u64::from(d.subsec_nanos().div_ceil(1_000_000));
        Self(
            self.0
                .saturating_add(d.as_secs().saturating_mul(1000))
                .saturating_add(part),
        )
    }
}

impl AddAssign<Duration> for Instant {
    fn add_assign(&mut self, d: Duration) {
        *self = *self + d;
    }
}

impl Sub<Duration> for Instant {
    type Output = Self;
    /// Saturates at the beginning of time.
    fn sub(self, time: Duration) -> Self {
        Self(
            self.0
                .saturating_sub(u64::try_from(time.as_millis()).unwrap_or(u64::MAX)),
        )
    }
}

impl Sub for Instant {
    type Output = Duration;
    /// Saturates at zero if `earlier` is later than `self`.
    fn sub(self, earlier: Self) -> Duration {
        Duration::from_millis(self.0.saturating_sub(earlier.0))
    }
}

/// Seconds since 1970.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Wall(pub u64);

/// A simultaneous reading of both clocks, passed to every state machine.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Now {
    pub mono: Instant,
    pub wall: Wall,
}

/// The error for an invalid duration.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BadTime(String);

impl fmt::Display for BadTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "invalid duration \"{}\" (expected seconds, e.g. 2 or 0.5, or a unit, e.g. 500ms, 2s, 5m or 1h)",
            self.0
        )
    }
}

/// Parses an ha.cf duration: an integer or decimal number, immediately followed by `us`, `ms`, `s`, `m`, `h` or no
/// unit (seconds). heartbeat 3.0.6 accepts only the first two units.
pub fn parse_time(word: &str) -> Result<Duration, BadTime> {
    let bad = || BadTime(word.to_owned());
    let unit_at = word
        .find(|c: char| !c.is_ascii_digit() && c != '.')
        .unwrap_or(word.len());
    let (number, unit) = word.split_at(unit_at);
    let scale_ns: u128 = match unit {
        "" | "s" | "sec" => 1_000_000_000,
        "m" | "min" => 60_000_000_000,
        "h" => 3_600_000_000_000,
        "us" | "usec" => 1_000,
        u if u == "ms" || u.starts_with("msec") => 1_000_000,
        _ => return Err(bad()),
    };
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    if whole.is_empty() && fraction.is_empty() || whole.len() > 9 || fraction.len() > 9 || fraction.contains('.') {
        return Err(bad());
    }
    let digits = |s: &str| {
        if s.is_empty() {
            Ok(0u128)
        } else {
            s.parse::<u128>().map_err(|_| bad())
        }
    };
    let tenth_power = 10u128.pow(fraction.len() as u32);
    let ns = (digits(whole)? * tenth_power + digits(fraction)?) * scale_ns / tenth_power;
    // Every unit has the limit of nine digits of seconds.
    let ns = u64::try_from(ns).ok().filter(|ns| *ns < 10u64.pow(18));
    ns.map(Duration::from_nanos).ok_or_else(bad)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_words() {
        #[rustfmt::skip]
        let table = [
            ("2",       Some(2_000_000)),
            ("0.5",     Some(500_000)),
            (".5",      Some(500_000)),
            ("500ms",   Some(500_000)),
            ("1500msec",Some(1_500_000)),
            ("800us",   Some(800)),
            ("10s",     Some(10_000_000)),
            ("0",       Some(0)),
            ("",        None),
            (".",       None),
            ("-1",      None),
            ("1.2.3",   None),
            ("5m",      Some(300_000_000)),
            ("0.5h",    Some(1_800_000_000)),
            ("999999h", None),
            ("ms",      None),
            ("9999999999", None),
        ];
        for (word, us) in table {
            assert_eq!(parse_time(word).ok().map(|d| d.as_micros()), us, "{word}");
        }
    }

    #[test]
    fn timers_round_up_and_never_underflow() {
        let t = Instant::from_millis(5);
        assert_eq!(t + Duration::from_micros(1), Instant::from_millis(6));
        assert_eq!(Instant::from_millis(1) - t, Duration::ZERO);
        assert_eq!(Instant::NEVER + Duration::from_secs(1), Instant::NEVER);
    }
}
