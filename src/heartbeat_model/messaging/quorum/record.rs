//! The part of the protocol's state that outlives a process, but not the machine. It is kept in /run.

use ha_base::time::Instant;
use ha_base::words;

words! {
    /// How the watchdog relates to the lease.
    pub enum Guard {
        /// Nothing is running.
        Idle = "idle",
        /// Resources were running before the protocol was enforced, and there has been no lease since.
        Unprotected = "unprotected",
        Protected = "protected",
        SelfFencing = "self-fencing",
    }
}

words! {
    /// A lease that needs no votes.
    pub enum Waiver {
        None = "none",
        Goodbye = "goodbye",
        /// From meatclient.
        Manual = "manual",
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Record {
    /// The checksum of the settings under which the lease was obtained.
    pub settings: u64,
    pub guard: Guard,
    /// The end of the lease. It does not change during self-fencing.
    pub until: Instant,
    pub waiver: Waiver,
    /// A node is silent or this one is self-fencing, so the settings must not change.
    pub is_locked: bool,
}

impl Record {
    /// All records have this length, so that a single write replaces the previous one.
    pub const LENGTH: usize = 80;

    pub fn has_lease(&self, now: Instant) -> bool {
        self.guard != Guard::SelfFencing && (self.waiver != Waiver::None || now < self.until)
    }

    /// Whether other nodes rely on the watchdog of this one.
    pub fn needs_watchdog(&self) -> bool {
        matches!(self.guard, Guard::Protected | Guard::SelfFencing)
    }

    /// Whether a new daemon must reset the machine, because opening the watchdog would postpone the reset.
    pub fn demands_reset(&self, now: Instant, settings: Option<u64>) -> bool {
        self.needs_watchdog() && !(self.has_lease(now) && settings == Some(self.settings))
    }

    pub fn to_text(&self) -> String {
        let (until, locked) = (self.until.as_millis(), u8::from(self.is_locked));
        let line = format!("1 {:x} {} {until} {} {locked}", self.settings, self.guard, self.waiver);
        format!("{line:<0$}\n", Self::LENGTH - 1)
    }

    pub fn parse(text: &str) -> Option<Self> {
        let ["1", settings, guard, until, waiver, locked] = text.split_ascii_whitespace().collect::<Vec<_>>()[..]
        else {
            return None;
        };
        Some(Self {
            settings: u64::from_str_radix(settings, 16).ok()?,
            guard: Guard::parse(guard)?,
            until: Instant::from_millis(until.parse().ok()?),
            waiver: Waiver::parse(waiver)?,
            is_locked: locked == "1",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_daemon_resets_a_machine_whose_resources_have_no_lease() {
        #[rustfmt::skip]
        let table = [
            ("1 7 protected 1001 none 0",       false),
            ("1 7 protected 1000 none 0",       true),
            ("1 8 protected 1001 none 0",       true),
            ("1 7 protected 0 goodbye 1",       false),
            ("1 7 self-fencing 1001 goodbye 1", true),
            ("1 7 unprotected 0 none 0",        false),
            ("1 7 idle 0 none 0",               false),
        ];
        for (text, expected) in table {
            let record = Record::parse(text).unwrap();
            assert_eq!(
                record.demands_reset(Instant::from_millis(1000), Some(7)),
                expected,
                "{text}"
            );
            assert_eq!(
                (record.to_text().trim_end(), record.to_text().len()),
                (text, Record::LENGTH)
            );
        }
    }
}
