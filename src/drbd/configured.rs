//! Parses drbdadm's output about drbd.conf.

use super::dopd::DrbdName;

/// Parses `sh-resources` output. Version 8.4 prints all names on one line, and version 9 one per line. Warnings may
/// precede them.
pub fn resources(text: &str) -> Vec<DrbdName> {
    let lines: Vec<&str> = text.trim_end().lines().collect();
    let is_name = |line: &&&str| line.parse::<DrbdName>().is_ok();
    let count = lines.iter().rev().take_while(is_name).count().max(1);
    let words = lines[lines.len().saturating_sub(count)..]
        .iter()
        .flat_map(|l| l.split_whitespace());
    words.filter_map(|w| w.parse().ok()).collect()
}

/// Whether an error message means that drbd.conf was read and has no such resource for this host.
pub fn says_undefined(message: &str) -> bool {
    ["not defined in your config", "no resources defined"]
        .iter()
        .any(|words| message.contains(words))
}

/// Returns (volume, minor) pairs from `sh-minor` output. `dump-xml` lists the volume numbers in the same order for each
/// host.
pub fn volumes(minors: &str, dump: &str) -> Vec<(u32, u32)> {
    let numbers = dump
        .split("<volume vnr=\"")
        .skip(1)
        .filter_map(|rest| rest.split('"').next()?.parse().ok());
    numbers
        .chain(0..)
        .zip(minors.lines().filter_map(|m| m.trim().parse().ok()))
        .collect()
}
