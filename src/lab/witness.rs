//! `hb_lab up --witness`: the lab's witness host, and the lines of ha.cf that use it.

use super::files::{NodeFiles, secret};
use super::plan::Plan;
use super::site::{is_off, words};
use std::fs;
use std::io;
use std::net::Ipv4Addr;

pub const NAME: &str = "witness";
pub const ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 199);
/// A site's own key is never used, so a lab cannot affect a real witness.
const KEY: &str = "1ab01ab01ab01ab01ab01ab01ab01ab01ab01ab01ab01ab01ab01ab01ab01ab0\n";
/// hb_witness stays in the foreground.
pub(super) const START: &str = "kill -0 \"$(cat /run/hb_witness.pid 2>/dev/null)\" 2>/dev/null && exit
setsid hb_witness </dev/null >>/var/log/hb_witness 2>&1 & echo $! >/run/hb_witness.pid";
pub(super) const STOP: &str = "kill \"$(cat /run/hb_witness.pid)\" && rm /run/hb_witness.pid";

/// The address of a witness on the network with this index.
pub(super) fn address(link: usize) -> Ipv4Addr {
    Plan::address(link, ADDRESS.octets()[3])
}

/// Whether ha.cf uses the quorum protocol.
pub(super) fn is_configured(ha_cf: &str) -> bool {
    ha_cf.lines().any(|line| match words(line)[..] {
        ["witness", ..] => true,
        ["quorum", word] => !is_off(word),
        _ => false,
    })
}

/// Returns ha.cf with the lab's witness, or with `quorum on` for more than two nodes. Line numbers are preserved.
pub(super) fn configure(ha_cf: &str, nodes: usize) -> String {
    let mut text = String::new();
    for line in ha_cf.lines() {
        if let ["witness" | "quorum" | "watchdog", ..] = words(line)[..] {
            text.push_str("# replaced by hb_lab: ");
        }
        text.push_str(line);
        text.push('\n');
    }
    match nodes {
        2 => format!("{text}witness {ADDRESS}\nwatchdog /dev/watchdog\n"),
        _ => format!("{text}quorum on\nwatchdog /dev/watchdog\n"),
    }
}

pub(super) fn give_keys(plan: &Plan) -> io::Result<()> {
    if !plan.has_witness() {
        return Ok(());
    }
    for node in plan.cluster() {
        secret(&NodeFiles::of(plan, node).ha_d().join("witness.key"), KEY)?;
    }
    let keys = NodeFiles::of(plan, NAME).ha_d().join("witness.d");
    fs::create_dir_all(&keys)?;
    secret(&keys.join("lab"), KEY)
}
