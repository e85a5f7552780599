//! Parsers for keyword arguments.

use super::Complaints;
use super::tree::Statement;
use ha_base::time::Duration;
use std::net::IpAddr;
use std::ops::RangeInclusive;

/// The maximum length of an interface name.
const NAME_MAX: usize = 15;

/// Parses an IP address. Like keepalived, this ignores a prefix length.
pub(super) fn host_address(word: &str) -> Option<IpAddr> {
    word.split('/').next()?.parse().ok()
}

impl Statement {
    /// Returns argument `n`, counting from 0.
    pub(super) fn word(&self, n: usize) -> Option<&str> {
        self.words.get(n + 1).map(String::as_str)
    }

    /// Parses a number in `range`. Reports an invalid value and returns `None`.
    pub(super) fn number(&self, range: RangeInclusive<i64>, complaints: &mut Complaints) -> Option<i64> {
        let number = self.word(0).and_then(|w| w.parse().ok()).filter(|n| range.contains(n));
        if number.is_none() {
            let (word, given) = (&self.words[0], self.word(0).unwrap_or(""));
            let (least, most) = (range.start(), range.end());
            complaints.warn(
                &self.place,
                format!("{word}: \"{given}\" is not a number from {least} to {most}; ignored"),
            );
        }
        number
    }

    /// Parses a possibly fractional number of seconds.
    pub(super) fn seconds(&self, least: f64, most: f64, complaints: &mut Complaints) -> Option<Duration> {
        let seconds = self.word(0).and_then(|w| w.parse::<f64>().ok());
        let seconds = seconds.filter(|s| (least..=most).contains(s));
        if seconds.is_none() {
            let (word, given) = (&self.words[0], self.word(0).unwrap_or(""));
            complaints.warn(
                &self.place,
                format!("{word}: \"{given}\" is not a duration from {least} to {most} seconds; ignored"),
            );
        }
        seconds.map(Duration::from_secs_f64)
    }

    /// Parses a boolean. A missing argument means `on`.
    pub(super) fn switch(&self, complaints: &mut Complaints) -> Option<bool> {
        match self.word(0) {
            None | Some("on" | "true" | "yes") => Some(true),
            Some("off" | "false" | "no") => Some(false),
            Some(other) => {
                let word = &self.words[0];
                complaints.warn(
                    &self.place,
                    format!("{word}: invalid value \"{other}\" (expected on or off); using on"),
                );
                Some(true)
            }
        }
    }

    /// Parses an IP address, ignoring any further arguments.
    pub(super) fn ip(&self, complaints: &mut Complaints) -> Option<IpAddr> {
        let ip = self.word(0).and_then(host_address);
        if ip.is_none() {
            let (word, given) = (&self.words[0], self.word(0).unwrap_or(""));
            complaints.warn(
                &self.place,
                format!("{word}: \"{given}\" is not an IP address; ignored"),
            );
        }
        ip
    }

    pub(super) fn interface(&self, complaints: &mut Complaints) -> Option<String> {
        let name = self.word(0).unwrap_or("");
        let good = is_interface(name);
        if !good {
            complaints.warn(
                &self.place,
                format!("{}: invalid interface name \"{name}\"; ignored", self.words[0]),
            );
        }
        good.then(|| name.to_owned())
    }

    /// Parses a name that becomes part of a path.
    pub(super) fn file_name(&self, complaints: &mut Complaints) -> Option<String> {
        let name = self.word(0).unwrap_or("");
        let is_valid = !name.contains('/') && !matches!(name, "" | "." | "..");
        if !is_valid {
            complaints.warn(
                &self.place,
                format!("{}: invalid name \"{name}\"; ignored", self.words[0]),
            );
        }
        is_valid.then(|| name.to_owned())
    }

    /// Returns the entries of a list: any arguments outside the braces, followed by the statements in the block.
    pub(super) fn entries(&self) -> Vec<Statement> {
        let mut found = Vec::new();
        if self.words.len() > 1 {
            found.push(Statement {
                place: self.place.clone(),
                words: self.words[1..].to_vec(),
                block: None,
            });
        }
        found.extend(self.block.iter().flatten().cloned());
        found
    }
}

pub(super) fn is_interface(name: &str) -> bool {
    (1..=NAME_MAX).contains(&name.len())
        && name
            .bytes()
            .all(|b| b.is_ascii_graphic() && b != b'/' && b != b'<' && b != b'>' && b != b'$')
        && !matches!(name, "." | "..")
}

/// Parses a leading decimal, octal or hexadecimal number like strtol(3), and also returns the rest of the text.
pub fn c_number(text: &str) -> Option<(i64, &str)> {
    let text = text.trim_start();
    let sign = if text.starts_with('-') { -1 } else { 1 };
    let text = text.strip_prefix(['-', '+']).unwrap_or(text);
    let (radix, digits) = match text.strip_prefix("0x").or(text.strip_prefix("0X")) {
        Some(digits) => (16, digits),
        None => (if text.starts_with('0') { 8 } else { 10 }, text),
    };
    let (number, rest) = digits.split_at(digits.find(|c: char| !c.is_digit(radix)).unwrap_or(digits.len()));
    Some((sign * i64::from_str_radix(number, radix).ok()?, rest))
}
