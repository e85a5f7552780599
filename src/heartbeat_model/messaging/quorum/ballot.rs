//! The field `hb_vote` of a heartbeat: a request for votes, and the sender's votes for its peers.
//!
//! Its words are `SETTINGS FLAGS DIGEST STAMP`, followed by `FLAGS STAMP` for each node in alphabetical order. A stamp is
//! `LIFE.MILLISECONDS.ROUND`, and all numbers are hexadecimal.

use ha_base::time::Instant;
use ha_base::wire::witness::Stamp;
use std::fmt;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Flags {
    /// The sender asks for votes. Otherwise this is a probe.
    pub asks: bool,
    /// The sender wants an answer before the next regular heartbeat.
    pub is_urgent: bool,
    pub holds: bool,
    pub is_ready: bool,
    pub would_self_fence: bool,
    /// The sender has stopped everything and stored its leave marker.
    pub says_goodbye: bool,
    pub has_waiver: bool,
    pub is_shutting_down: bool,
    /// The sender holds nothing, and this daemon will start nothing again.
    pub has_retired: bool,
    /// These never count as a vote.
    pub reaches_witness: bool,
    pub misses_witness: bool,
}

/// What the sender reports about one node.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Entry {
    /// That node's latest stamp and round.
    pub stamp: Stamp,
    pub round: u64,
    pub is_vote: bool,
    /// The sender's promise to that node has expired.
    pub is_expired: bool,
    /// The sender is receiving that node's heartbeats.
    pub is_heard: bool,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Ballot {
    pub settings: u64,
    pub flags: Flags,
    pub digest: u64,
    pub stamp: Stamp,
    pub round: u64,
    pub entries: Vec<Entry>,
}

fn to_bits(flags: &[bool]) -> u64 {
    flags.iter().rev().fold(0, |bits, flag| (bits << 1) | u64::from(*flag))
}

fn parse_flags<const N: usize>(word: &str) -> Option<[bool; N]> {
    let bits = parse_number(word)?;
    Some(std::array::from_fn(|i| (bits >> i) & 1 == 1))
}

fn parse_number(word: &str) -> Option<u64> {
    u64::from_str_radix(word, 16).ok()
}

/// Returns the stamp and its round.
fn parse_stamp(word: &str) -> Option<(Stamp, u64)> {
    let mut parts = word.split('.');
    let life = parse_number(parts.next()?)?;
    let at = Instant::from_millis(parse_number(parts.next()?)?);
    let round = parse_number(parts.next()?)?;
    Some((Stamp { life, at }, round))
}

fn format_stamp(stamp: Stamp, round: u64) -> String {
    format!("{:x}.{:x}.{round:x}", stamp.life, stamp.at.as_millis())
}

impl Entry {
    fn parse(words: &[&str]) -> Option<Self> {
        let [flags, stamp] = words else { return None };
        let [is_vote, is_expired, is_heard] = parse_flags(flags)?;
        let (stamp, round) = parse_stamp(stamp)?;
        Some(Self {
            stamp,
            round,
            is_vote,
            is_expired,
            is_heard,
        })
    }
}

impl Ballot {
    pub fn parse(text: &str) -> Option<Self> {
        let words: Vec<&str> = text.split(' ').collect();
        let [settings, flags, digest, stamp, entries @ ..] = &words[..] else {
            return None;
        };
        let [
            asks,
            is_urgent,
            holds,
            is_ready,
            would_self_fence,
            says_goodbye,
            has_waiver,
            false,
            is_shutting_down,
            has_retired,
            reaches_witness,
            misses_witness,
        ] = parse_flags(flags)?
        else {
            // The eighth flag is reserved. A node that sets it is not relied on.
            return None;
        };
        let (stamp, round) = parse_stamp(stamp)?;
        Some(Self {
            settings: parse_number(settings)?,
            flags: Flags {
                asks,
                is_urgent,
                holds,
                is_ready,
                would_self_fence,
                says_goodbye,
                has_waiver,
                is_shutting_down,
                has_retired,
                reaches_witness,
                misses_witness,
            },
            digest: parse_number(digest)?,
            stamp,
            round,
            entries: entries.chunks(2).map(Entry::parse).collect::<Option<_>>()?,
        })
    }
}

impl fmt::Display for Ballot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let flags = to_bits(&[
            self.flags.asks,
            self.flags.is_urgent,
            self.flags.holds,
            self.flags.is_ready,
            self.flags.would_self_fence,
            self.flags.says_goodbye,
            self.flags.has_waiver,
            false,
            self.flags.is_shutting_down,
            self.flags.has_retired,
            self.flags.reaches_witness,
            self.flags.misses_witness,
        ]);
        let stamp = format_stamp(self.stamp, self.round);
        write!(f, "{:x} {flags:x} {:x} {stamp}", self.settings, self.digest)?;
        for entry in &self.entries {
            let flags = to_bits(&[entry.is_vote, entry.is_expired, entry.is_heard]);
            let stamp = format_stamp(entry.stamp, entry.round);
            write!(f, " {flags:x} {stamp}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn the_format_is_stable() {
        let text = "ab 45 0 7.3e8.2 0 0.0.0 1 9.7d0.1";
        let ballot = Ballot::parse(text).unwrap();
        let flags = Flags {
            asks: true,
            holds: true,
            has_waiver: true,
            ..Flags::default()
        };
        assert_eq!(
            (ballot.flags, ballot.stamp.at.as_millis(), ballot.round),
            (flags, 1000, 2)
        );
        assert!(ballot.entries[1].is_vote && !ballot.entries[1].is_expired);
        assert_eq!(ballot.to_string(), text);
    }

    proptest! {
        #[test]
        fn any_text_is_parsed_without_panic(text in "[0-9a-g. ]{0,80}") {
            let _ = Ballot::parse(&text);
        }
    }
}
