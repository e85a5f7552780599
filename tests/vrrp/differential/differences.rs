//! The intended differences from keepalived that the comparison can see. hb_vrrp(8) must list each of them.

use regex_lite::Regex;
use std::sync::LazyLock;

/// A phrase in the man page, a pattern in the observations, and its replacement.
#[rustfmt::skip]
const DIFFERENCES: &[(&str, &str, &str)] = &[
    ("is named vrrp6.ID",            r"vrrp6\.", "vrrp."),
    ("different interface settings", r"^sysctl (eth\d/(arp_announce|arp_filter|arp_ignore|accept_local)|(vrrp|mac)[\d.]+/\w+):.*", ""),
    ("is up only on the master",     r"^address (vrrp|mac)[\d.]+ inet6 fe80::ff:fe00:.*", ""),
    ("IPv6 VIPs are deprecated",     r" deprecated (.*valid_lft forever preferred_lft) 0sec", " $1 forever"),
    ("gets the STOP lines",          r"^events of .* STOP .*", ""),
    ("has the metric 512",           r"^(route -6 .* metric) 512", "$1 1024"),
    ("has no carrier",               r"^route .* linkdown.*", ""),
    ("is skipped if the state",      r"^notify .*\[BACKUP\] \[255\] .*", ""),
    ("the umask 022",                r"umask 0177", "umask 0022"),
];

/// Whether the fact is an announcement of one of the host's own addresses.
pub fn is_of_source(fact: &str) -> bool {
    static OWN: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"^announced (10\.\d\.0\.1|fd00:\d?::?1) ").expect("it is valid"));
    OWN.is_match(fact)
}

/// Removes the intended differences from the facts of keepalived and hb_vrrp, and sorts the rest.
pub fn normalize_both(both: [Vec<String>; 2], their_log: &str) -> [Vec<String>; 2] {
    let [theirs, mut ours] = both.map(normalize);
    // hb_vrrp announces its source address on more occasions.
    ours.retain(|fact| !is_of_source(fact) || theirs.contains(fact));
    // It also runs a script that only has a weight in an instance with priority 255.
    let is_skipped = their_log.contains("due to address_owner");
    ours.retain(|fact| !(is_skipped && fact.starts_with("check ")) || theirs.contains(fact));
    [theirs, ours]
}

fn normalize(facts: Vec<String>) -> Vec<String> {
    static RULES: LazyLock<Vec<(Regex, &str)>> = LazyLock::new(|| {
        let compile = |(_, pattern, new): &(_, &str, &'static str)| (Regex::new(pattern).expect("it is valid"), *new);
        DIFFERENCES.iter().map(compile).collect()
    });
    let apply = |fact: String| {
        RULES
            .iter()
            .fold(fact, |fact, (old, new)| old.replace(&fact, *new).into_owned())
    };
    let mut facts: Vec<String> = facts.into_iter().map(apply).filter(|fact| !fact.is_empty()).collect();
    facts.sort();
    facts
}

#[test]
fn the_man_page_lists_every_difference() {
    let page = include_str!("../../../man/hb_vrrp.8");
    let (_, section) = page.split_once(".Ss Differences from keepalived").expect("the section");
    let section = section.split("\n.Ss ").next().expect("its text");
    let in_code = [
        "announces its source address",
        "even with priority 255",
        "reports a priority only",
        "Every member is notified",
        "until the daemon runs again",
    ];
    for phrase in DIFFERENCES.iter().map(|(phrase, ..)| phrase).chain(&in_code) {
        assert!(section.contains(phrase), "{phrase}");
    }
}
