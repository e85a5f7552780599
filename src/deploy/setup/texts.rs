//! The files that hb_setup writes for a site, except for the keys.

use super::site::{Protection, Site};
use super::timers;
use crate::mirror::definition::Definition;
use crate::protocol::WATCHDOG;
use ha_base::wire::witness::DEFAULT_PORT;
use ha_conf::saved::statements;

const MONITORS: &str = "# Restart or move a service that fails; see monitors(5).\n* status\n";
const RECOVERY_SECONDS: u32 = 3600;

pub fn all(site: &Site, node: usize, protection: &Protection, is_forced: bool) -> [(&'static str, String); 3] {
    let generated = [
        ("ha.cf", ha_cf(site, node, protection)),
        ("haresources", haresources(site)),
        ("monitors", monitors(site)),
    ];
    let neighbours = site.neighbours();
    generated.map(|(name, text)| {
        let own = Some(site.nodes[node].state.on_disk.text(name)).filter(|text| statements(text).next().is_some());
        // Each node may have its own ha.cf.
        let existing = if name == "ha.cf" {
            own.or(site.existing(name))
        } else {
            site.existing(name)
        };
        let text = match (&neighbours, existing) {
            (Some(neighbours), Some(existing)) => neighbours.merge(name, &text, &existing, is_forced),
            // A site adds its own checks, which must not keep it from replacing a node or a disk.
            (None, Some(existing)) if name == "monitors" && !is_forced => existing,
            _ => text,
        };
        (name, text)
    })
}

fn monitors(site: &Site) -> String {
    let mut text = MONITORS.to_owned();
    for (resource, check) in site.checks().filter(|(_, check)| check.fault.is_none()) {
        let starting = check.starting.map(|status| format!(" starting={status}"));
        let starting = starting.unwrap_or_default();
        text += &format!("* script from={resource} retries=2{starting} {}\n", check.command);
    }
    text
}

/// A repetition keeps the setting of the existing file, or its absence. Another service may need the setting too.
fn resource_timeout(site: &Site) -> String {
    let has_neighbours = site.neighbours().is_some();
    let is_new = has_neighbours || site.nodes.iter().all(|node| timers::existing(node, "node").is_none());
    let is_needed = site.checks().any(|(_, check)| check.recovers_in_start);
    let existing = site
        .nodes
        .iter()
        .find_map(|node| timers::existing(node, "resource_timeout"));
    let time = match existing {
        Some(time) if is_needed || has_neighbours => time,
        None if is_needed && is_new => RECOVERY_SECONDS.to_string(),
        Some(_) | None => return String::new(),
    };
    format!("# The start of the database includes its crash recovery.\nresource_timeout {time}\n")
}

pub fn ha_cf(site: &Site, node: usize, protection: &Protection) -> String {
    let names: Vec<&str> = site.nodes.iter().map(|node| &*node.state.name).collect();
    let timers = site.timers();
    let mut text =
        "# See ha.cf(5). After editing the configuration or your own scripts, run ha_propagate.\n".to_owned();
    text += &format!("node {}\n", names.join(" "));
    text += &media(site);
    text += &format!("keepalive {}\n", timers::word(timers.keepalive));
    text += &format!("deadtime {}\n", timers::word(timers.deadtime));
    text += "initdead 30\nauto_failback off\n";
    text += &resource_timeout(site);
    text += &format!("respawn root {}\n", site.nodes[node].facts.monitor);
    text + &protection_lines(site, protection)
}

pub fn media(site: &Site) -> String {
    let mut text = String::new();
    for address in site.links.iter().flatten() {
        let directive = if address.ip.contains(':') { "ucast6" } else { "ucast" };
        text += &format!("{directive} {}\n", address.ip);
    }
    text
}

fn protection_lines(site: &Site, protection: &Protection) -> String {
    let line = match protection {
        Protection::None => return "# Nothing prevents split brain; see hb_quorum(7).\n".to_owned(),
        Protection::Witness(address) if address.port() == DEFAULT_PORT => format!("witness {}", address.ip()),
        Protection::Witness(address) => format!("witness {} {}", address.ip(), address.port()),
        Protection::Quorum => "quorum on".to_owned(),
    };
    if !site.names_watchdog(protection) {
        return format!("# Add a watchdog line before you add a service; see hb_quorum(7).\n{line}\n");
    }
    format!(
        "# An isolated node stops its services in time, or is reset; see hb_quorum(7).\n{line}\nwatchdog {WATCHDOG}\nstop_within {}\n",
        timers::word(site.timers().stop_within)
    )
}

pub fn haresources(site: &Site) -> String {
    let preferred = &site.nodes[0];
    let storage: Vec<String> = site.mirror.iter().flat_map(Definition::resources).collect();
    let mut words = vec![preferred.state.name.as_str()];
    words.extend(site.vips.iter().map(|vip| vip.resource.as_str()));
    words.extend(storage.iter().map(String::as_str));
    words.extend(preferred.facts.services.iter().map(|service| service.resource.as_str()));
    format!(
        "# The preferred node, then the resources in start order; see haresources(5).\n{}\n",
        words.join(" ")
    )
}
