//! The part of the protocol's state that outlives a process, but not the machine. It is kept in /run.

use ha_base::time::{Duration, Instant};
use ha_base::words;

words! {
    /// How the watchdog relates to the lease.
    pub enum Guard {
        /// Nothing is running.
        Idle = "idle",
        /// Resources are unmanaged, or were found running before there was a lease. The peers do not take over.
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
        /// All peers are confirmed to be off.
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
    /// The nodes that are confirmed to be off, as one bit for each position.
    pub confirmed: u128,
    /// Likewise, the nodes that may not self-fence.
    pub unreliable: u128,
    /// The settings rely on the lifetimes of the addresses, and not on the watchdog.
    pub is_for_addresses: bool,
}

impl Record {
    /// All records have this length, so that a single write replaces the previous one.
    pub const LENGTH: usize = 128;

    pub fn has_lease(&self, now: Instant) -> bool {
        self.guard != Guard::SelfFencing && (self.waiver != Waiver::None || now < self.until)
    }

    /// Whether other nodes rely on the watchdog of this one.
    pub fn needs_watchdog(&self) -> bool {
        matches!(self.guard, Guard::Protected | Guard::SelfFencing) && !self.is_for_addresses
    }

    /// The lifetime that an address may be given now, in whole seconds. It is zero if the address must be left to expire.
    pub fn address_lifetime(&self, now: Instant, full: Duration) -> Duration {
        if !self.is_for_addresses {
            return full;
        }
        match self.guard {
            Guard::Idle | Guard::SelfFencing => Duration::ZERO,
            Guard::Unprotected => full,
            Guard::Protected if self.waiver != Waiver::None => full,
            Guard::Protected => {
                // The kernel's lateness uses up the margin of the fencing delay, so the drift of the clocks is deducted here.
                let left = (self.until - now).saturating_sub(full / 40);
                full.min(Duration::from_secs(left.as_secs()))
            }
        }
    }

    /// Whether a new daemon must reset the machine, because opening the watchdog would postpone the reset.
    pub fn demands_reset(&self, now: Instant, settings: Option<u64>) -> bool {
        let is_leased = self.has_lease(now) && settings == Some(self.settings);
        self.needs_watchdog() && !is_leased
    }

    pub fn to_text(&self) -> String {
        let Self {
            settings,
            guard,
            until,
            waiver,
            confirmed,
            unreliable,
            is_for_addresses,
        } = self;
        let version = if *is_for_addresses { 3 } else { 2 };
        let line = format!(
            "{version} {settings:x} {guard} {} {waiver} {confirmed:x} {unreliable:x}",
            until.as_millis()
        );
        format!("{line:<0$}\n", Self::LENGTH - 1)
    }

    /// Version 1 uses another clock, which `from_boot_time` converts, and its last word is obsolete. Version 3 is
    /// version 2 under settings for addresses.
    pub fn parse(text: &str, from_boot_time: impl Fn(Instant) -> Instant) -> Option<Self> {
        let words: Vec<&str> = text.split_ascii_whitespace().collect();
        let [version, settings, guard, until, waiver, rest @ ..] = &words[..] else {
            return None;
        };
        let mut record = Self {
            settings: u64::from_str_radix(settings, 16).ok()?,
            guard: Guard::parse(guard)?,
            until: Instant::from_millis(until.parse().ok()?),
            waiver: Waiver::parse(waiver)?,
            confirmed: 0,
            unreliable: 0,
            is_for_addresses: *version == "3",
        };
        match (*version, rest) {
            ("1", [_]) => record.until = from_boot_time(record.until),
            ("2" | "3", [confirmed, unreliable]) => {
                record.confirmed = u128::from_str_radix(confirmed, 16).ok()?;
                record.unreliable = u128::from_str_radix(unreliable, 16).ok()?;
            }
            _ => return None,
        }
        Some(record)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_of_version_1_is_converted() {
        let record = Record::parse("1 7 protected 1000 manual 1   \n", |at| at + Duration::from_secs(1));
        assert_eq!(record.unwrap().to_text().trim_end(), "2 7 protected 2000 manual 0 0");
    }

    #[test]
    fn an_address_does_not_outlive_a_lease_that_relies_on_its_lifetime() {
        #[rustfmt::skip]
        let table = [
            ("3 7 protected 5500 none 0 0",    4),
            ("3 7 protected 5050 none 0 0",    3),
            ("3 7 protected 2000 none 0 0",    0),
            ("3 7 protected 0 goodbye 0 0",    4),
            ("3 7 self-fencing 5500 none 0 0", 0),
            ("3 7 idle 5500 none 0 0",         0),
            ("2 7 protected 2000 none 0 0",    4),
        ];
        for (text, seconds) in table {
            let record = Record::parse(text, |at| at).unwrap();
            let lifetime = record.address_lifetime(Instant::from_millis(1000), Duration::from_secs(4));
            assert_eq!(lifetime, Duration::from_secs(seconds), "{text}");
        }
    }

    #[test]
    fn a_new_daemon_resets_a_machine_whose_resources_have_no_lease() {
        #[rustfmt::skip]
        let table = [
            ("2 7 protected 1001 none 0 0",       false),
            ("2 7 protected 1000 none 0 0",       true),
            ("2 8 protected 1001 none 0 0",       true),
            ("2 7 protected 0 goodbye 1 0",       false),
            ("2 7 self-fencing 1001 goodbye 1 0", true),
            ("2 7 unprotected 0 none 0 0",        false),
            ("3 7 protected 1000 none 0 0",       false),
            ("2 7 idle 0 none 0 0",               false),
        ];
        for (text, expected) in table {
            let record = Record::parse(text, |at| at).unwrap();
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
